#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: true-copies
"""The dirty bitmaps of a backup tool stay whole, or end whole. They are read as the tools read those of a stopped guest."""
import subprocess

from tests.lib.base.harness import DaemonTest, MiB, main, qemu_img_info, run, wait_until
from tests.lib.guests.qemuguest import QemuGuest


class Bitmaps(DaemonTest):
    def setUp(self):
        super().setUp()
        self.d.add_dir("st", snapshot_as_volume_chain=1)
        self.volume = self.d.alloc("st", size="16M", format="qcow2")
        self.path = self.d.path(self.volume)
        self.write(0)
        run("qemu-img", "bitmap", "--add", self.path, "nightly")
        self.write(1)

    def write(self, mib):
        run("qemu-io", "-f", "qcow2", "-c", f"write {mib}M 1M", self.path)

    def snapshot(self, verb, name):
        return self.d.pvesm("snapshot", verb, self.volume, name)

    def dirty(self):
        """The MiB that an increment would have; None if no layer has the bitmap."""
        socket = self.tmp + "/nbd"
        server = subprocess.run(["qemu-nbd", "--fork", "-r", "-f", "qcow2", "-B", "nightly", "-k", socket, self.path], check=False,
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        if server.returncode:
            return None
        extents = run("qemu-img", "map", "--output=json", "--image-opts",  # the server ends with its only client
                      f"driver=nbd,server.type=unix,server.path={socket},x-dirty-bitmap=qemu:dirty-bitmap:nightly").json
        self.wait_unlocked()
        return [mib for e in extents if not e["data"] for mib in range(e["start"] // MiB, (e["start"] + e["length"]) // MiB)]

    def wait_unlocked(self):
        wait_until(lambda: run("qemu-io", "-f", "qcow2", "-c", "quit", self.path, check=False).rc == 0, "the server has ended")

    def bitmaps(self, path):
        return {b["name"]: b["flags"] for b in qemu_img_info(path)["format-specific"]["data"].get("bitmaps", [])}

    def crash(self):
        run("qemu-io", "-f", "qcow2", "-c", "write 9M 1M", "-c", "sigraise 9", self.path, check=False)
        self.assertIn("in-use", self.bitmaps(self.path)["nightly"])

    def test_a_month_of_them_is_carried_over(self):
        guest = QemuGuest(self, self.d, "web", [self.path], more=["-S"])
        for day in range(31):
            guest.qmp("block-dirty-bitmap-add", node="drive-virtio0", name=f"day{day}", persistent=True)
        guest.process.terminate()
        guest.process.wait()
        before = self.bitmaps(self.path)
        self.snapshot("add", "s1")
        self.assertEqual((len(before), self.bitmaps(self.path)), (32, before))

    def test_a_copy_has_none(self):
        self.d.add_dir("other")
        self.d.pvesm("copy", self.volume, "other")
        copy = self.d.path(self.volume.replace("st:", "other:"))
        run("qemu-img", "compare", self.path, copy)
        self.assertEqual(self.bitmaps(copy), {})

    def test_a_move_says_that_it_ends_them(self):
        self.d.add_dir("other")
        self.assertIn("full one", self.d.pvesm("move", self.volume, "other", "--dry-run").out)
        self.assertIn("take a full backup", self.d.pvesm("move", self.volume, "other").out)

    def test_snapshots_and_their_removal_keep_them_whole(self):
        run("qemu-img", "bitmap", "--add", "--disable", "--", self.path, "-old one")
        self.snapshot("add", "first")
        self.write(3)
        self.assertEqual(self.dirty(), [1, 3])
        self.assertEqual(self.bitmaps(self.path.replace("/vm-", "/snap-first-vm-")), {})
        self.snapshot("add", "second")
        self.write(5)
        for name in "first", "second":
            self.snapshot("remove", name)
            self.assertEqual(self.dirty(), [1, 3, 5])
        self.assertEqual(self.bitmaps(self.path), {"nightly": ["auto"], "-old one": []})

    def test_a_rollback_ends_them_and_says_so(self):
        self.snapshot("add", "first")
        run("qemu-img", "bitmap", "--add", self.path.replace("/vm-", "/snap-first-vm-"), "nightly")  # as an earlier release leaves it
        self.assertIn("take a full backup", self.snapshot("rollback", "first").out)
        self.assertIsNone(self.dirty())

    def test_one_that_a_crash_has_broken_stops_nothing(self):
        self.crash()
        self.snapshot("add", "first")
        self.assertIsNone(self.dirty())
        for layer in self.path.replace("/vm-", "/snap-first-vm-"), self.path:
            run("qemu-img", "bitmap", "--add", layer, "nightly")
        self.crash()
        self.d.pvesm("resize", self.volume, "32M")
        self.assertIsNone(self.dirty())
        self.snapshot("remove", "first")
        self.assertEqual((qemu_img_info(self.path)["virtual-size"], self.bitmaps(self.path)), (32 * MiB, {}))

    def test_a_template_has_none(self):
        self.d.pvesm("template", self.volume)
        bitmaps = self.bitmaps(self.path.replace("/vm-", "/base-"))
        self.d.pvesm("free", self.volume.replace("/vm-", "/base-"))  # its file is immutable
        self.assertEqual(bitmaps, {})


if __name__ == "__main__":
    main()
