#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: access
"""Access control on two nodes with Corosync and clusterfs."""
import os
import signal
import unittest

from tests.lib.api.accounts import append
from tests.lib.api.https import Https
from tests.lib.base.harness import main, run, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class TwoNodes(ClusterfsTest):
    n_nodes = 2

    def test_rights_are_shared_and_outlast_a_hang_and_the_quorum(self):
        run("ip", "addr", "add", "10.77.0.254/24", "dev", "br0")
        n1, n2 = self.start_all("--https-listen", "0.0.0.0:0")
        n1.d.add_dir("st", os.path.join(self.tmp, "st"))
        n1.d.pvesm("user", "add", "ann@pve")
        token = n2.d.pvesm("token", "add", "ann@pve", "ci", "--privsep", "0").out.strip()
        n1.d.pvesm("acl", "modify", "/storage/st", "--users", "ann@pve", "--roles", "PVEDatastoreAdmin")
        ann = Https(n2.d, token=token)
        ann.host = n2.ip

        def storages(node):
            return [row["storage"] for row in ann.request("GET", f"/nodes/{node}/storage").data or []]

        wait_until(lambda: storages("n2") == storages("n1") == ["st"], "both nodes apply the ACL")
        volid = ann.post("/nodes/n1/storage/st/content", vmid=100, filename="", size="1M")
        self.assertEqual(n1.d.wait_task(ann.delete(f"/nodes/n1/storage/st/content/{volid}"))["tokenid"], "ci")

        append(n1.d, "user.cfg", "unknown:line:\n")
        wait_until(lambda: "invalid or unknown line" in n2.d.log, "n2 reads the file without a request")

        n2.fs.send_signal(signal.SIGSTOP)
        self.assertEqual(storages("n2"), ["st"])
        self.refused(ann.request("GET", "/storage/local"), 403)
        n2.fs.send_signal(signal.SIGCONT)

        n1.stop_network()
        wait_until(lambda: not n2.quorate(), "n2 has lost the quorum", 60)
        self.assertEqual(storages("n2"), ["st"])
        self.assertIn("ann@pve", n2.d.pvesm("acl", "list").out)
        self.assertIn("no quorum", self.refused(n2.d.request("POST", "/access/groups", {"groupid": "ops"}), 503).message)


if __name__ == "__main__":
    main(namespace=True)
