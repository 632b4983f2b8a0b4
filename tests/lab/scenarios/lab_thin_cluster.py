#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Thin disks with each kind of locking: growth during a migration, without quorum, in a full group, and after kills."""
from tests.lib.base.harness import main, wait_until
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


class Dlm(Stories, ThinCase):
    LOCKING = "dlm"
    UP = ("--nodes", "2", "--luns", "1", "--size", "4096", "--lock", LOCKING, "--storaged")


class Sanlock(Stories, ThinCase):
    LOCKING = "sanlock"
    UP = ("--nodes", "2", "--luns", "1", "--size", "4096", "--lock", LOCKING, "--cluster", "--storaged")


if __name__ == "__main__":
    main()
