#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Checked changes of corosync.conf in a running cluster."""
import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import openapi
from clusterfs import clusterfs_is_possible
from harness import main, wait_until
from machines import MachinesTest


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Votes(MachinesTest):
    n_nodes = 2

    def test_node_without_a_vote_is_not_missed(self):
        n1, n2 = self.form_cluster(device=True)
        self.d = openapi.watch(n1.d)
        self.assertEqual([self.d.get("/cluster/status")[0][key] for key in ("expected_votes", "qdevice")], [3, 1])
        self.assertIn("quorum device", self.fails(self.d.request("PUT", "/cluster/config/nodes/n2", {"votes": 0})))
        self.d.done(self.d.delete("/cluster/config/qdevice"))
        self.assertFalse(n2.is_active("corosync-qdevice"))
        upid = self.d.put("/cluster/config/nodes/n2", votes=0)
        self.d.done(upid)
        self.assertIn("version 9: confirmed by n2", self.d.task_log(upid))
        self.assertEqual([row["votes"] for row in self.d.get("/cluster/status")[1:]], [1, 0])
        n2.service("stop", "corosync")
        wait_until(lambda: n1.online() == ["n1"] and n1.is_writable(), "n1 is quorate alone", pause=0.1)
        self.assertIn("lose their quorum", self.fails(self.d.request("PUT", "/cluster/config/nodes/n2", {"votes": 1})))


if __name__ == "__main__":
    main(namespace=True)
