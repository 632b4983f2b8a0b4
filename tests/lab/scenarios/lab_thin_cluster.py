#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""Thin disks with each kind of locking: growth during a migration, without quorum, in a full group, and after kills."""
import shlex

from tests.lab.labkit import cluster
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labfence import FenceWords
from tests.lib.lab.labthin import MIB, PATIENCE, ThinCase


class Migrations:
    def prepare(self, guest):
        """Both QEMUs have the device open at its first size."""
        guest.start(1, "-S")
        self.run_on(1, f"pvesm migrate prepare {guest.volume} --target n2")
        self.run_on(2, f"pvesm activate {guest.volume}")
        guest.start(2, "-incoming tcp:0:4444")
        guest.qmp("cont")

    def migrate(self, guest):
        guest.qmp("migrate", uri="tcp:10.77.1.2:4444")
        guest.wait_state("postmigrate")
        guest.end()
        guest.n = 2
        self.assertEqual(guest.said(), "", "the guest had finished before it migrated")
        self.run_on(1, f"pvesm migrate commit {guest.volume}")

    def test_growth_during_a_migration(self):
        guest = self.filler(100, 160)
        self.prepare(guest)
        wait_until(lambda: guest.highest_offset() > 40 * MIB, "writes beyond the first size", PATIENCE, 2)
        self.assertLessEqual(self.device_size(1, guest.volume), self.device_size(2, guest.volume))
        self.migrate(guest)
        guest.finish()
        self.tell("after", f"source: {self.extensions(1, guest)}; target: {self.extensions(2, guest)}")

    def test_the_source_does_not_grow_if_the_target_cannot(self):
        self.restart(2, "lvm.thin.locked=error:5")
        guest = self.filler(101, 64, burst=8)
        self.prepare(guest)
        guest.wait_state("io-error")
        self.wait_for_problem(1, "THIN_DISK_STUCK", "lvm.thin.locked")
        self.assertEqual([self.device_size(n, guest.volume) for n in (1, 2)], [32 * MIB] * 2)
        self.migrate(guest)
        self.restart(2)
        guest.finish()


class Stories(Migrations):
    def test_a_short_device_that_was_left_behind_is_refreshed_before_a_start(self):
        guest = self.filler(102, 64, burst=8)
        self.run_on(2, f"lvchange -ay -K --lockopt skiplv {guest.disk}")
        guest.start(1)
        guest.finish()
        self.assertEqual(self.device_size(2, guest.volume), 32 * MIB)
        self.run_on(1, f"pvesm deactivate {guest.volume}")
        guest.n = 2
        self.run_on(2, f"pvesm activate {guest.volume}")
        self.assertEqual(guest.numbers(), guest.last)

    def test_a_kill_at_each_step(self):
        self.kill_at_each_step(103)

    def test_a_full_group(self):
        self.fill_the_group(110, frees=2)

    def test_without_quorum_the_guest_waits(self):
        guest = self.filler(104, 64, burst=8)
        guest.start(1, "-S")
        self.run_on(1, "corosync-cmapctl -s quorum.expected_votes u32 5")
        try:
            wait_until(lambda: self.on(1, "corosync-quorumtool -s | grep -q 'Quorate: *No'")[0] == 0, "the quorum is lost", 60, 0.5)
            guest.qmp("cont")
            guest.wait_state("io-error")
            self.wait_for_problem(1, "THIN_DISK_STUCK", "quor")
            self.assertEqual(self.device_size(1, guest.volume), 32 * MIB)
        finally:
            self.run_on(1, "corosync-cmapctl -s quorum.expected_votes u32 2; corosync-quorumtool -e 2")
        guest.finish()


class Leases(Migrations, ThinCase):
    UP = ("--nodes", "2", "--luns", "1", "--size", "4096", "--lock", "none", "--cluster", "--storaged")


class LostNode(FenceWords, ThinCase):
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "none", "--cluster", "--storaged")

    def post_as_plugin(self, route):
        """Calls a route on node 3 that only the plugin for Proxmox VE uses."""
        script = f"""import socket; s = socket.socket(socket.AF_UNIX); s.connect("/run/storaged/api.sock")
s.sendall(b"POST /api2/json/nodes/n3/storage/ibm/{route} HTTP/1.0\\r\\n\\r\\n")
answer = s.recv(4096); assert b" 200 " in answer, answer"""
        self.run_on(3, shlex.join(["python3", "-c", script]))

    def test_the_administrator_finishes_an_unwatched_merge(self):
        volume, top, snapshot = "ibm:vm-100-disk-0.qcow2", "/dev/ibm/vm-100-disk-0.qcow2", "/dev/ibm/snap_vm-100-disk-0_s1.qcow2"
        wait_until(lambda: len(set(self.keys())) == 3 and len(self.keys()) >= 12, "a key on each path of each node", PATIENCE, 1)
        self.run_on(3, f"pvesm alloc ibm 100 '' 64M --format qcow2; pvesm snapshot add {volume} s1; pvesm activate {volume}")
        self.run_on(3, f"qemu-io -t none -c 'write -P 1 0 64k' {top}")
        self.post_as_plugin(f"prepare-merge?volume={volume}&snapname=s1&sync=1")
        self.post_as_plugin(f"announce-change?volume={volume}&snapname=s1&step=merging")
        self.run_on(3, f"qemu-io -t none -c 'write -P 2 0 64k' {snapshot}")  # as the guest does after the switch
        self.fault("power-cut", 3)
        cluster.wait_quorum(self.lab, 1, True, (1, 2))
        self.run_on(1, "pvesm fence n3")
        self.refused(1, f"pvesm activate {volume} --force", "pvesm snapshot finish-merge")
        self.run_on(1, f"pvesm snapshot finish-merge {volume}; pvesm activate {volume}")
        self.run_on(1, f"qemu-io -r -t none -c 'read -P 2 0 64k' {top}")
        self.run_on(1, f"pvesm deactivate {volume}")


class Dlm(Stories, ThinCase):
    LOCKING = "dlm"
    UP = ("--nodes", "2", "--luns", "1", "--size", "4096", "--lock", LOCKING, "--storaged")


class Sanlock(Stories, ThinCase):
    LOCKING = "sanlock"
    UP = ("--nodes", "2", "--luns", "1", "--size", "4096", "--lock", LOCKING, "--cluster", "--storaged")


if __name__ == "__main__":
    main()
