#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Whatever one node suffers, the guests and volumes of the others don't wait for it."""
import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from clusterfs import clusterfs_is_possible
from harness import main, wait_until
from populated import Populated, disks

NO_TIMEOUT = 20  # seconds: less than any wait for a lock or a node. tests/bench/scale_figures.py measures the times


@unittest.skipUnless(clusterfs_is_possible(), "needs root, corosync and /dev/fuse")
class SickNode(Populated):
    def check(self, sickness):
        self.populate(6)
        sickness(self)
        self.assertEqual({what: s for what, s in self.work().items() if s > NO_TIMEOUT}, {})
        self.assertIn("n3", self.n1.d.pvesm("free", disks(1005)[0], check=False).err, "what may be in use there stays")

    def test_a_guest_leaves_a_node_with_a_dead_mount(self):
        self.populate(3)
        self.has_dead_mount()
        wait_until(lambda: self.n3.d.status("sh").get("state") == "unresponsive", "n3 has noticed", 60, 0.5)
        self.n3.qm_stop(1002)
        self.n1.take_config(1002, self.n3)
        self.n1.qm_start(1002)


for one in Populated.SICKNESSES:
    setattr(SickNode, f"test_a_node_that_{one.__name__}", lambda self, sickness=one: self.check(sickness))

if __name__ == "__main__":
    main(namespace=True)
