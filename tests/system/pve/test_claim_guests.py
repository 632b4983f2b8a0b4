#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Leases on a managed storage of Proxmox VE, with Corosync and real QEMU: those that nothing uses, and disks of two guests."""
import os
import subprocess
import sys
import unittest
from pathlib import Path
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from cluster import cluster_is_possible
from harness import die_with_parent, main, needs_program, wait_until
import test_claim


class Managed(test_claim.Claims):
    def setUp(self):
        super().setUp()
        switch = Path(self.shared, "priv/storaged/managed/pool")
        switch.parent.mkdir(parents=True, exist_ok=True)
        switch.touch()

    def upgrade(self, node):
        """From now on, its storaged runs beside Proxmox VE."""
        node.d.stop()
        Path(node.d.root, "usr/bin").mkdir(parents=True, exist_ok=True)
        Path(node.d.root, "usr/bin/pveversion").touch()
        self.restart(node)

    def restart(self, node):
        node.start()
        wait_until(lambda: node.d.get("/cluster/status")[0].get("quorate"), "it has quorum")
        node.d.settled("pool", "active")

    def task(self):
        process = subprocess.Popen(["cat"], stdin=subprocess.PIPE, preexec_fn=die_with_parent)
        self.addCleanup(lambda: process.returncode is None and process.communicate())
        return process


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
@needs_program("qemu-system-x86_64")
class Idle(Managed):
    def activate_in_task(self):
        task = self.task()
        self.activate(self.n2, pid=task.pid)
        task.communicate()

    def holders_after_stop(self):
        self.n2.d.stop()
        holders = self.holders()
        self.restart(self.n2)
        return holders

    def test_a_node_gives_up_the_leases_that_nothing_uses(self):
        self.upgrade(self.n2)
        self.configure(self.n2)
        with self.subTest("a task that runs, and a running guest, keep theirs"):
            task = self.task()
            self.activate(self.n2, pid=task.pid)
            self.assertEqual(self.holders_after_stop(), ["n2"])
            guest = self.run_guest(self.n2)
            task.communicate()
            self.n2.d.pvesm("ha-shutdown", "poweroff")
            self.assertEqual(self.holders_after_stop(), ["n2"])
            guest.kill()
        with self.subTest("that of a task that has ended goes when storaged stops"):
            self.activate_in_task()
            self.assertEqual(self.holders_after_stop(), [])
        with self.subTest("one that was taken by hand outlasts a restart, but no shutdown"):
            self.activate(self.n2)
            self.assertEqual(self.holders_after_stop(), ["n2"])
            self.n2.d.pvesm("ha-shutdown", "poweroff")
            self.assertEqual(self.holders_after_stop(), [])
        with self.subTest("after an offline migration it goes without a stop"):
            self.activate_in_task()
            self.configure(self.n1)
            self.n1.d.pvesm("set", "pool", "--content", "images,iso")  # or it would take a minute
            wait_until(lambda: not self.holders(), "the lease has ended")


if __name__ == "__main__":
    main(namespace=True)
