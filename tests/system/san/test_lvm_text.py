#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What a worker does without a command of LVM: it reads changed volumes from the metadata, and wipes a new one in place.

With the real LVM on loop devices, which is also the reference for what the worker reads.
"""
import errno
import os
import shutil
import struct
import subprocess
import tempfile
import unittest

from tests.lib.base.harness import MiB, main, needs_program, needs_root
from tests.lib.storage.lockd import Lockd

CREATE = ("lvcreate", "-y", "-an", "-Zn", "-Wn")


@needs_root()
@needs_program("unshare")
@needs_program("losetup")
class WithoutLvm(unittest.TestCase):
    def setUp(self):
        self.tmp = tempfile.mkdtemp(prefix="storaged-lvm-text.")
        self.addCleanup(shutil.rmtree, self.tmp)
        self.lockd = Lockd(self.tmp)
        self.addCleanup(self.lockd.stop)
        self.disk = self.lockd.group("san", locks="none")
        self.worker = self.lockd.worker("san", self.disk)
        self.addCleanup(self.worker.stop)
        self.worker.must("look")

    def report(self):
        """The group as LVM's programs show it, in the form of the worker's `state`."""
        options = ("--noheadings", "--nosuffix", "--units", "b", "--binary", "san", "-o")
        group = self.lockd.lvm("vgs", *options, "vg_seqno,vg_size,vg_free,vg_mda_free").split()
        volumes = self.lockd.lvm("lvs", "--separator", ":", *options,
                                 "lv_name,lv_uuid,lv_size,lv_layout,lv_tags,lv_skip_activation,lv_autoactivation").split()
        return " ".join(group + volumes)

    def scans_after(self, *command):
        """Another node changes the group. Returns how many scans the worker takes to see the same as LVM."""
        if command:
            self.lockd.lvm(*command)
        before = int(self.worker.do("scans")[1])
        self.assertEqual(self.worker.do("state"), (0, self.report()), command)
        return int(self.worker.do("scans")[1]) - before

    def test_changes_of_plain_volumes_take_no_scan(self):
        for command in ((*CREATE, "-L", "8m", "-n", "vm-100-disk-0", "--addtag", "z", "--addtag", "a/b", "san"),
                        (*CREATE, "-L", "4m", "-n", "a", "--setactivationskip", "y", "--setautoactivation", "n", "san"),
                        ("lvextend", "-L", "20m", "san/vm-100-disk-0"),
                        ("lvchange", "--deltag", "z", "--addtag", "B", "san/vm-100-disk-0"),
                        ("lvrename", "san", "a", "zz"),
                        ("lvremove", "-y", "san")):
            self.assertEqual(self.scans_after(*command), 0, command)

    def test_lvm_reads_every_other_change(self):
        self.assertGreater(self.scans_after("vgchange", "--addtag", "x", "san"), 0)
        self.assertGreater(self.scans_after("vgextend", "san", self.lockd.disk()), 0)
        self.assertEqual(self.scans_after(*CREATE, "-L", "300m", "-n", "on-both", "san"), 0)
        self.assertGreater(self.scans_after("lvchange", "--alloc", "contiguous", "--addtag", "x", "-y", self.small("rule")), 0)
        self.assertGreater(self.scans_after("lvremove", "-y", "san/rule", "san/on-both"), 0)
        self.assertGreater(self.scans_after(*CREATE, "-i", "2", "-L", "8m", "-n", "striped", "san"), 0)

    def small(self, name):
        self.lockd.lvm(*CREATE, "-L", "4m", "-n", name, "san")
        return "san/" + name

    def test_a_copy_of_the_metadata_that_is_behind_is_not_believed(self):
        self.scans_after("vgextend", "san", self.lockd.disk())
        old = self.read(0, MiB)
        self.small("new")
        self.write(0, old)  # as after a commit that has reached only the second device
        before = int(self.worker.do("scans")[1])
        self.assertIn(" new:", self.worker.do("state")[1])
        self.assertGreater(int(self.worker.do("scans")[1]), before)

    def test_a_damaged_text_is_not_believed(self):
        self.small("intact")
        self.write(0, self.read(0, MiB).replace(b"intact {", b"broken {"))
        code, text = self.worker.do("state")
        self.assertLess(code, 0, text)

    def test_changes_that_share_a_handle_get_their_own_uuids(self):
        self.worker.must(*(f"lvcreate -y -an -Zn -Wn -L 4m -n lv{i} san" for i in range(3)))
        self.assertEqual(len(set(self.lockd.lvm("lvs", "--noheadings", "-o", "lv_uuid", "san").split())), 3)

    def read(self, at, n):
        """From the file beneath the loop device, so that no cache of the device answers."""
        with open(self.tmp + "/disk0", "rb") as f:
            return os.pread(f.fileno(), n, at)

    def write(self, at, data):
        """As another node would: behind the page cache of the loop device."""
        with open(self.tmp + "/disk0", "r+b") as f:
            os.pwrite(f.fileno(), data, at)

    def formatted(self, *command):
        path = self.tmp + "/volume"
        with open(path, "wb") as f:
            f.write(b"\x55" * (16 * MiB))
        subprocess.run([*command, path], capture_output=True, check=True)
        with open(path, "r+b") as f:  # and the superblock of an MD RAID of version 0.90, which is near the end
            os.pwrite(f.fileno(), struct.pack("<9I", 0xa92b4efc, 0, 90, 0, 0, 1, 0, 1, 15 * 1024).ljust(4096, b"\0"), 16 * MiB - 65536)
            return f.read()

    def signatures(self, at):
        with open(self.tmp + "/volume", "wb") as f:
            f.write(self.read(at, 16 * MiB))
        return subprocess.run(["wipefs", "--noheadings", self.tmp + "/volume"], capture_output=True, text=True, check=True).stdout

    @needs_program("mkfs.ext4")
    @needs_program("mkswap")
    def test_a_wipe_removes_all_signatures_and_spares_the_neighbours(self):
        at = 33 * MiB
        with open(self.disk, "rb", buffering=0) as held_open:  # so the device keeps its page cache, as under active volumes
            for command in (("mkfs.ext4", "-F"), ("mkswap", "--pagesize", "65536")):
                image = self.formatted(*command)
                os.pread(held_open.fileno(), 16 * MiB, at)
                self.write(at - 16 * MiB, image * 3)
                before = self.read(0, at), self.read(at + 16 * MiB, 16 * MiB)
                self.assertRegex(self.signatures(at), "(?s)raid.*(ext4|swap)|(ext4|swap).*raid")
                self.worker.must(f"wipe {at} {16 * MiB}")
                self.assertEqual(self.signatures(at), "")
                self.assertEqual(self.read(at, 4096), bytes(4096))
                self.assertTrue((self.read(0, at), self.read(at + 16 * MiB, 16 * MiB)) == before, "a neighbour has changed")
        self.assertEqual(self.worker.do(f"wipe {at + 512} {MiB}")[0], -errno.EINVAL)
        self.assertEqual(self.worker.do(f"wipe {at} 0")[0], -errno.EINVAL)


if __name__ == "__main__":
    main(namespace=True)
