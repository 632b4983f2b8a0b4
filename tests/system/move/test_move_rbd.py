#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm move` to, from and between pools of a real Ceph cluster."""
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from ceph import CephTest
from harness import MiB, main
from moving import SIZE, Moving


class Pools(Moving, CephTest):
    POOLS = ("one", "two")

    def setUp(self):
        super().setUp()
        self.add_dirs("files")
        for pool in self.POOLS:
            self.add_rbd(pool, pool)
            self.d.settled(pool, "active")

    def test_snapshots_cross_storage_types(self):
        volume = self.disk("files", "qcow2", vmid=200)
        states = self.snapshots(volume)
        for storage in "one", "two", "files":
            volume = self.move(volume, storage, delete=1)
            self.has_states(volume, states)
        self.assertEqual(self.marks(), {})

    def test_clone_stays_linked(self):
        base = self.d.pvesm("template", self.disk("files", vmid=300)).out.strip()
        clone = self.d.done(self.d.post(self.d.at("files", "/clone"), volume=base, vmid=301))
        self.write(clone, 0, 4096)
        data = self.read(clone)
        for storage in "one", "files":
            base, clone = self.move_all(base, storage, delete=1, **{"with": clone})
            self.assertTrue(clone.startswith(base + "/"), clone)
            self.same(self.read(clone), data)
        self.assertEqual(self.marks(), {})

    def test_running_disk_without_holes_becomes_thin(self):
        volume = self.d.alloc("files", 400, size="48M")
        pathlib.Path(self.d.path(volume)).write_bytes(bytes(48 * MiB))  # like a logical volume
        self.start_guest(volume, wrapper=self.wrapper)
        volume = self.move(volume, "one")
        self.assertLessEqual(self.d.get(self.d.at("one", "/content/" + volume))["used"], 4 * MiB)

    def test_running_guest_with_a_size_that_ceph_rounds_up(self):
        volume = self.disk("files", size=SIZE + 1024)
        data, states = self.read(volume), {}
        self.configure(volume)
        guest = self.start_guest(volume, wrapper=self.wrapper)
        for storage in "one", "two", "files":
            volume = self.move(volume, storage, delete=1)
            self.runs_on(guest, volume, data)
            self.assertEqual((self.configured(), self.marks()), ([volume], {}))
            if not states:
                self.d.pvesm("snapshot", volume, "live")
                states["live"] = self.read(volume, "live")[:len(data)]
            self.has_states(volume, states)


if __name__ == "__main__":
    main()
