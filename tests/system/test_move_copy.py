#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A moved volume is what its source was: its data, thinness, encryption, cache mode, name and attributes."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
from harness import DaemonTest, main, needs_program
from moving import Moving
from qemuguest import PATIENCE, QEMU


class Case(Moving, DaemonTest):
    def setUp(self):
        super().setUp()
        self.add_dirs("aa", "bb")

    def crash_at(self, step, volume, storage):
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": f"move.{step}=kill"})
        self.begin(volume, storage)
        self.d.wait_dead(PATIENCE)


@needs_program(QEMU)
class Running(Case):
    def open_files(self, guest):
        return {n["file"] for n in guest.qmp("query-named-block-nodes", flat=True) if n["drv"] == "file" and "/images/" in n["file"]}

    def test_snapshot_does_not_show_through_zeroes(self):
        self.add_dirs("c1", "c2", snapshot_as_volume_chain=1)
        volume = self.disk("c1", "qcow2")
        data = self.snapshots(volume)[None]
        guest = self.start_guest(volume)
        before = self.open_files(guest)
        self.crash_at("started", volume, "c2")
        self.assertEqual(self.open_files(guest) - before, {f.replace("/c1/", "/c2/") for f in before}, "QEMU sees the target's whole chain")
        self.start_daemon()
        self.wait_settled()
        self.assertEqual((self.open_files(guest), self.d.volids("c2")), (before, []))
        self.runs_on(guest, self.move(volume, "c2", delete=1), data)


if __name__ == "__main__":
    main()
