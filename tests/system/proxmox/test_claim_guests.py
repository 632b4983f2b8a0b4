#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Leases on a managed storage of Proxmox VE, with Corosync and real QEMU: those that nothing uses, and disks of two guests."""
import json
import os
import subprocess
import unittest
from pathlib import Path

from tests.lib.base.harness import die_with_parent, main, needs_program, wait_until
from tests.lib.cluster.cluster import cluster_is_possible
from tests.lib.guests.qemuguest import write_conf
from tests.system.proxmox import test_claim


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

    # Guarantee: one-writer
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
        with self.subTest("so does that of a daemon, which does not displace a task"):
            task = self.task()
            self.activate(self.n2, pid=task.pid)
            self.activate(self.n2, pid=os.getpid(), daemon=1)
            self.denied(self.n1, f"process {task.pid}")
            task.communicate()
            self.deactivate(self.n2)
            self.activate(self.n2, pid=os.getpid(), daemon=1)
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


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
@needs_program("qemu-system-x86_64")
class TwoGuests(Managed):
    def give_disk(self, vmid, options=""):
        write_conf(self.shared, vmid, f"virtio0: {self.volid},size=1M{options}\n", "n1")

    def refusal(self, vmid, **more):
        return self.refused(self.ask(self.n1, "activate", reclaim=1, guest=vmid, **more), 409).message

    def reported(self):
        rows = self.n1.d.pvesm("doctor", "--output-format", "json", check=False).json
        return [row["summary"] for row in rows if row["code"] == "DISK_OF_TWO_GUESTS"]

    # Guarantee: one-writer
    def test_a_second_guest_on_the_node_is_refused(self):
        self.upgrade(self.n1)
        wait_until(Path(self.shared, "priv/storaged/double-use/n1.json").exists, "n1 has looked at its guests")
        for vmid in 100, 101:
            self.give_disk(vmid)
        task = self.task()
        self.activate(self.n1, guest=100, pid=task.pid)
        self.assertIn("guest 100", self.refusal(101, pid=os.getpid()), "it is being started")
        guest = self.run_guest(self.n1)
        task.communicate()
        self.assertIn("guest 100 is running", self.refusal(101))
        self.activate(self.n1, guest=100)  # a hot plug
        self.activate(self.n1)  # a backup or a clone

        with self.subTest("unless both only read it, or it is a shared disk"):
            for vmid in 100, 101:
                self.give_disk(vmid, ",ro=1")
            self.activate(self.n1, guest=101)
            self.give_disk(101)
            self.assertIn("guest 100 is running", self.refusal(101))
            self.must(self.n1, "share")
            self.activate(self.n1, guest=101)
            self.assertEqual(self.reported(), [])
            self.must(self.n1, "unshare")
        guest.kill()
        self.activate(self.n1, guest=101)

    # Guarantee: one-writer
    def test_the_cleanup_of_another_task_leaves_a_starting_guest_its_lease(self):
        def has_postponed():
            return any(job["name"].startswith("deactivate") for job in self.n1.d.get("/nodes/localhost/workers")["jobs"])

        def clean_up():
            self.must(self.n1, "deactivate", settle=1, pid=os.getpid())

        self.upgrade(self.n1)
        wait_until(Path(self.shared, "priv/storaged/double-use/n1.json").exists, "n1 has looked at its guests")
        for vmid in 100, 101:
            self.give_disk(vmid)
        task = self.task()
        self.activate(self.n1, guest=100, pid=task.pid)
        for _ in range(2):
            self.assertIn("guest 100", self.refusal(101, pid=os.getpid()))
            clean_up()
            self.assertEqual(self.holders(), ["n1"])
        guest = self.run_guest(self.n1)
        task.communicate()
        wait_until(has_postponed, "the deactivation is tried")
        wait_until(lambda: not has_postponed(), "the deactivation is refused")
        self.denied(self.n2, "guest 100 is running")
        guest.kill()

        with self.subTest("without a guest, the lease ends with the task"):
            task = self.task()
            self.activate(self.n1, pid=task.pid)
            clean_up()
            self.assertEqual(self.holders(), ["n1"])
            task.communicate()
            wait_until(lambda: not self.holders(), "the lease has ended")
        with self.subTest("a task's own deactivation ends it at once"):
            self.activate(self.n1, guest=100, pid=os.getpid())
            clean_up()
            self.assertEqual(self.holders(), [])
        with self.subTest("a backup that goes on after the guest's stop does not keep it"):
            self.activate(self.n1, pid=self.task().pid)
            clean_up()
            wait_until(lambda: not self.holders(), "the lease has ended", deadline=40)

    # Guarantee: one-writer
    def test_guests_that_shared_a_disk_at_the_upgrade_keep_it(self):
        for vmid in 100, 101:
            self.give_disk(vmid)
        self.upgrade(self.n1)
        self.activate(self.n1, guest=100)
        self.run_guest(self.n1)
        self.activate(self.n1, guest=101)
        self.assertEqual(self.reported(), [f"guests 100 and 101 both have '{self.volid}', which is not marked as a shared disk"])
        self.give_disk(102)
        self.n1.d.stop()
        self.restart(self.n1)
        self.activate(self.n1, guest=101)
        self.assertIn("guest 100 is running", self.refusal(102))

    def test_a_reused_vmid_is_not_exempt(self):
        def recorded():
            return json.loads(record.read_text())["volumes"]

        record = Path(self.shared, "priv/storaged/double-use/n1.json")
        for vmid in 100, 101, 102:
            self.give_disk(vmid)
        self.upgrade(self.n1)
        wait_until(record.exists, "n1 has looked at its guests")
        self.run_guest(self.n1)
        Path(self.shared, "nodes/n1/qemu-server/102.conf").unlink()
        wait_until(lambda: recorded() == {self.volid: ["100", "101"]}, "the destroyed guest is forgotten", deadline=40)
        self.give_disk(102)
        self.assertIn("guest 100 is running", self.refusal(102))
        self.activate(self.n1, guest=101)

        write_conf(self.shared, 101, "memory: 64\n", "n1")
        self.n1.d.stop()  # or it would take another period
        self.restart(self.n1)
        wait_until(lambda: recorded() == {}, "the pair is forgotten")
        self.give_disk(101)
        self.assertIn("guest 100 is running", self.refusal(101))


if __name__ == "__main__":
    main(namespace=True)
