#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""--sync log: a change is in the database before it is answered."""
import errno
import os
import signal

from tests.clusterfs.cluster import is_errno, wait_until
from tests.clusterfs.clustercase import ClusterCase, get, put, scaled
from tests.clusterfs.recorder import Recorder
from tests.lib.base.harness import main


class SyncLog(ClusterCase):
    OPTIONS = ("--sync", "log")

    def kill_all_and_restart(self, *order):
        """The first two form a quorum before the third returns."""
        for sig in (signal.SIGSTOP, signal.SIGKILL):  # no daemon may react to the death of another
            for n in order:
                n.clusterfs.p.send_signal(sig)
        for n in order:
            n.stop_fs(signal.SIGKILL)
        order[0].start_fs()
        order[1].start_fs()
        order[1].wait_writable(60)
        order[2].start_fs()
        self.whole()

    def test_change_survives_the_death_of_all_daemons(self):
        for i in range(scaled(10, 3)):
            order = self.c.nodes[i % 3:] + self.c.nodes[:i % 3]
            put(order[0].path(f"kept{i}"), "acknowledged")
            self.kill_all_and_restart(*order)
            self.assertEqual([get(n.path(f"kept{i}")) for n in order], ["acknowledged"] * 3)

    def test_lock_that_another_node_has_seen_survives_without_its_holder(self):
        holder, other, third = self.c.nodes
        os.makedirs(holder.path("priv/lock/held"))
        wait_until("n2 sees the lock", lambda: os.path.exists(other.path("priv/lock/held")), step=0)
        self.kill_all_and_restart(other, third, holder)
        self.assertTrue(is_errno(lambda: os.mkdir(third.path("priv/lock/held")), errno.EEXIST))

    def test_modes_work_in_one_cluster(self):
        def restart(*modes):
            for n, mode in zip(self.c.nodes, modes):
                n.stop_fs()
                n.start_fs("--sync", mode)
                self.whole()
        restart("full", "normal")
        with Recorder(self.c.nodes) as recorder:
            recorder.wait_for_writes(100)
        self.tell(recorder.check(self.c.nodes))
        restart("log", "log")


if __name__ == "__main__":
    main(namespace=True)
