#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""After a live snapshot under DLM's locks, a guest still migrates, and starts elsewhere when its node dies."""
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labsnapshot import ADDING, MERGING, Domain, Drive, SnapshotCase, some
from tests.lib.lab.labthin import GUEST, PATIENCE


class Cluster(SnapshotCase):
    UP = ("--nodes", "3", "--luns", "1", "--size", "4096", "--lock", "dlm", "--storaged")
    LOCKING = "dlm"

    def test_1_qemu_migrates(self):
        guest = self.guest(Drive)
        self.snapshot(guest, "add", "s1")
        self.run_on(1, f"pvesm migrate prepare {guest.volume} --target n2")
        self.refused(1, f"pvesm snapshot add {guest.volume} s2", "is being migrated")
        guest.launch(2, "-incoming tcp:0:4444")
        self.run_on(1, f"{GUEST} move {guest.name} 10.77.1.2 4444; pvesm migrate commit {guest.volume}")
        guest.n = 2
        self.snapshot(guest, "remove", "s1")
        self.stop_and_check(guest)

    def test_2_libvirt_migrates(self):
        guest = self.guest(Domain)
        stored = guest.virsh("dumpxml", "--inactive")
        for action, name in (("add", "s1"), ("add", "s2"), ("remove", "s1")):
            self.snapshot(guest, action, name)
        self.run_on(1, f"pvesm guest migrate {guest.name} n2 --online")
        guest.n = 2
        self.snapshot(guest, "remove", "s2")
        self.stop_and_check(guest)
        guest.assert_definition_returns(stored)

    def test_3_the_node_dies(self):
        for point in some(ADDING + MERGING):
            guest = self.guest(Drive, n=3)
            if point in MERGING:
                self.snapshot(guest, "add", "s1")
            self.stop_at(point, f"pvesm snapshot {'remove' if point in MERGING else 'add'} {guest.volume} s1", 3)
            written = guest.freeze()
            self.fault("power-cut", 3)
            take_over = f"pvesm activate {guest.volume} --force 1 --dead-node n3"
            wait_until(lambda command=take_over: self.on(1, command, timeout=PATIENCE)[0] == 0, "takeover by node 1", PATIENCE, 2)
            guest.n = 1
            self.assertGreaterEqual(guest.count(), written, point)
            guest.start(1)
            self.tell("after", f"power cut at {point}: node 1 has all {written} numbers")
            self.fault("boot", 3)
            wait_until(lambda: self.on(3, "pvesm list ibm", timeout=PATIENCE)[0] == 0, "node 3 has the storage again", PATIENCE, 1)
            if point in MERGING:
                wait_until(lambda guest=guest: len(self.layers(guest)) == 1, "node 1 finishes the removal", PATIENCE, 2)
                self.wait_settled()
            self.doCleanups()


if __name__ == "__main__":
    main()
