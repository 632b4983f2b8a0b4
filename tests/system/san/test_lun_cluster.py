#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The LUNs of two nodes, from a recorded tree of /sys, as one list."""
import os
import shutil
import unittest

from tests.lib.base.harness import main, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.storage.recorded import DATA, FIRST, plant


@unittest.skipUnless(cluster_is_possible(), "needs root and Corosync")
class TwoNodes(ClusterTest):
    n_nodes = 2

    def test_lists_have_the_views_of_both(self):
        for node in self.nodes:
            plant(node.root)
            shutil.copy(os.path.join(DATA, "iscsi.json"), os.path.join(node.root, "run/multipath-maps.json"))
        n1, n2 = self.start_all()
        wait_until(lambda: n1.d.request("GET", "/nodes/n2/workers").status == 200, "n1 can ask n2")
        whole, summary = n1.d.get("/cluster/luns"), n1.d.get("/cluster/luns", summary=1)
        self.assertEqual([[list(row["nodes"]) for row in answer["luns"]] for answer in (whole, summary)], [[["n1", "n2"]] * 2] * 2)
        self.assertEqual(whole["luns"][0]["nodes"]["n2"], n2.d.get(f"/nodes/n2/luns/{FIRST}"))
        self.assertEqual(summary["luns"][0]["nodes"]["n2"], summary["luns"][0]["nodes"]["n1"])
        self.assertEqual(n1.d.get(f"/cluster/luns/{FIRST}"), whole["luns"][0])
        self.assertEqual(n1.d.get("/cluster/luns", transport="fc")["luns"], [])
        n2.d.stop()
        self.assertEqual([row["online"] for row in n1.d.get("/cluster/luns", summary=1)["nodes"]], [1, 0])


if __name__ == "__main__":
    main(namespace=True)
