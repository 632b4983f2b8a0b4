#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: availability
"""Whatever one node suffers, the guests and volumes of the others don't wait for it."""
import os
import pathlib
import signal
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.lib.base.harness import is_stopped, main, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.populated import Populated, disks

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

    def test_a_worker_that_hangs_under_the_storages_lock_delays_nobody(self):
        def hung():
            return [int(pid) for path in pathlib.Path(f"/proc/{n3.d.pid}/task").glob("*/children")
                    for pid in path.read_text().split() if is_stopped(int(pid))]

        self.populate(3)
        n1, n3 = self.n1, self.n3
        n3.d.stop()
        n3.start(env={"STORAGED_FAULTS": "dir.alloc.created=stop,dir.free.before=stop"})
        self.wait_reached(n3)
        made = []
        for call in lambda: made.append(n3.d.alloc("sh", 800)), lambda: n3.d.pvesm("free", made.pop()):
            with ThreadPoolExecutor() as pool:
                late = pool.submit(call)
                (worker,) = wait_until(hung, "the worker hangs")
                made.append(n1.d.alloc("sh", 800))
                self.assertFalse(late.done())
                os.kill(worker, signal.SIGCONT)
                late.result()
            self.assertEqual(sorted(row["volid"] for row in n1.d.get(n1.d.at("sh", "/content?vmid=800"))), sorted(made))


for one in Populated.SICKNESSES:
    setattr(SickNode, f"test_a_node_that_{one.__name__}", lambda self, sickness=one: self.check(sickness))

if __name__ == "__main__":
    main(namespace=True)
