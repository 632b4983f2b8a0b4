#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""Snapshots of running guests: storaged, alone or with QEMU, dies at each step, and nothing that the guest wrote is lost."""
import json

from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labsnapshot import ADDING, MERGING, Blockdev, Domain, Drive, SnapshotCase, some
from tests.lib.lab.labthin import PATIENCE


class Kills(SnapshotCase):
    def names(self, guest):
        status, out = self.on(1, f"pvesm snapshot list {guest.volume} --output-format json")
        return [row["name"] for row in json.loads(out)] if status == 0 else None

    def storaged_dies(self, guest):
        for point in some(ADDING):
            self.die_at(point, f"pvesm guest snapshot add {guest.name} lost")
            self.restart_storaged()
            self.wait_settled()
            self.assertEqual(self.chain(guest), ["lost"] if point == "snap.switched" else [], point)
            guest.writes_on()
        if not self.names(guest):
            self.snapshot(guest, "add", "lost")
        kept = "lost"
        for i, point in enumerate(some(MERGING)):
            for new, victim in (("top", "top"), (f"s{i}", kept)):
                if point == "merge.bypassed" and victim != "top":  # only a top is emptied
                    continue
                self.snapshot(guest, "add", new)
                kept = new if victim == kept else kept
                self.die_at(point, f"pvesm snapshot remove {guest.volume} {victim}")
                self.restart_storaged()
                wait_until(lambda: len(self.layers(guest)) == 2, f"the removal continues after {point}", PATIENCE, 2)
                self.wait_settled()
                self.assertEqual(self.chain(guest), [kept], point)
                guest.writes_on()
        self.stop_and_check(guest)

    def test_storaged_dies_beside_qemu(self):
        self.storaged_dies(self.guest(Blockdev))

    def test_storaged_dies_beside_libvirt(self):
        guest = self.guest(Domain)
        stored = guest.virsh("dumpxml", "--inactive")
        self.storaged_dies(guest)
        guest.assert_definition_returns(stored)

    def guest_dies(self, kind):
        for point in some(ADDING) + some(MERGING):
            guest = self.guest(kind)
            if point in MERGING:
                self.snapshot(guest, "add", "s1")
            self.die_at(point, f"pvesm snapshot {'remove' if point in MERGING else 'add'} {guest.volume} s1")
            written = guest.freeze()
            guest.kill(waits=False)
            self.restart_storaged()
            self.wait_settled()
            self.run_on(1, f"pvesm activate {guest.volume}")
            self.assertGreaterEqual(guest.count(), written, point)
            if point in MERGING:
                self.assertEqual(self.names(guest), [], point)
            guest.start(1)
            self.doCleanups()

    def test_a_snapshot_of_one_of_two_disks_is_removed(self):
        guest = self.guest(Drive, 2)
        self.die_at("snap.named", f"pvesm guest snapshot add {guest.name} half")
        written = guest.freeze()
        guest.kill()
        self.assertEqual([self.chain(guest, disk) for disk in (0, 1)], [["half"], []])
        self.restart_storaged()
        self.wait_settled()
        self.run_on(1, f"pvesm activate {guest.volume}")
        self.assertEqual(self.names(guest), [])
        self.assertGreaterEqual(guest.count(), written)
        guest.start(1)
        self.snapshot(guest, "add", "half")
        self.assertEqual([self.chain(guest, disk) for disk in (0, 1)], [["half"], ["half"]])

    def test_guest_of_qemu_dies_too(self):
        self.guest_dies(Drive)

    def test_guest_of_libvirt_dies_too(self):
        self.guest_dies(Domain)


if __name__ == "__main__":
    main()
