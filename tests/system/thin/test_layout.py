#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""QEMU agrees with what storaged computes for each layout of a thin disk (decision 0112). lab_thin_layout.py tests the disks' lives."""
import json
import unittest

from tests.lib.base.harness import DaemonTest, GiB, main, needs_root, run
from tests.lib.guests.virtioguest import LoopDevice, VirtioGuest, thin_layout

MIB, TIB = 1 << 20, 1 << 40


def measure(size, *options):
    return json.loads(run("qemu-img", "measure", "--output=json", "-O", "qcow2", "--size", str(size), *options).out)["fully-allocated"]


class Sizes(unittest.TestCase):
    def test_a_full_image_fits_into_our_volume_and_into_that_of_proxmox(self):
        """Proxmox VE sizes a volume for QEMU's default layout when it enlarges a disk, and for 128 KiB when it takes a snapshot."""
        for size in TIB + 512, 2 * TIB + 512, 4 * TIB, 8 * TIB + 512, 16 * TIB, 100 * TIB:
            layout = thin_layout(size)
            needed = measure(size, "-o", layout.options)
            self.assertLessEqual(needed, layout.full_size, size)
            self.assertLessEqual(layout.full_size, needed + 8 * layout.cluster, size)
            self.assertLessEqual(layout.full_size, measure(size), size)
            self.assertLessEqual(layout.full_size, measure(size, "-o", "extended_l2=on,cluster_size=128k"), size)


@needs_root()
class Guest(DaemonTest):
    wants_daemon = False

    def disk(self, size, backing=None, cluster=0):
        device = LoopDevice(self.tmp, GiB)
        self.addCleanup(device.close)
        device.format_thin(size, backing, cluster)
        return device

    def write(self, device, offsets, expected=()):
        guest = VirtioGuest(self.tmp, ("-drive", f"if=none,id=top,format=qcow2,cache=none,file={device.path}"))
        try:
            guest.load("series", offsets)
            guest.load("verify", [*offsets, *expected])
        finally:
            guest.close()

    @staticmethod
    def end(device):
        return json.loads(run("qemu-img", "check", "--output=json", "-T", "none", device.path).out)["image-end-offset"]

    def test_a_scattered_write_takes_one_cluster_and_no_table(self):
        device = self.disk(4 * TIB)
        before, offsets = self.end(device), range(4096, 4 * TIB, 16 * GiB)
        self.write(device, offsets)
        self.assertEqual(self.end(device) - before, len(offsets) * 256 << 10)

    def test_a_layer_of_proxmox_above_large_clusters_can_be_merged(self):
        base = self.disk(4 * TIB)
        top = LoopDevice(self.tmp, GiB)
        self.addCleanup(top.close)
        top.format(4 * TIB, "extended_l2=on,cluster_size=128k", base)
        old, new = range(0, 4 * TIB, 256 * GiB), range(4096, 4 * TIB, 128 * GiB)  # these share subclusters
        self.write(base, old)
        self.write(top, new, old)
        run("qemu-img", "commit", "-d", "-t", "none", top.path, timeout=300)
        self.write(base, [MIB], [*old, *new])
        self.assertLess(self.end(base), (256 + 32) * MIB)  # its tables, and the data


if __name__ == "__main__":
    main()
