#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Conversions that read or write the clusters of a qcow2 file directly. QEMU's own view of the data decides."""
import os
import pathlib
import random
import re
import struct

from tests.lib.base.harness import DaemonTest, MiB, main, run, wait_until
from tests.lib.guests.moving import Moving
from tests.lib.guests.qemuguest import PATIENCE

KiB = 1024
SIZE = 16 * MiB
LAYOUTS = ("cluster_size=64k", "cluster_size=512", "cluster_size=4k", "cluster_size=2M", "compat=0.10", "preallocation=metadata",
           "extended_l2=on,cluster_size=128k", "extended_l2=on,cluster_size=1M,preallocation=metadata")
OFFSET_MASK = 0x00fffffffffffe00


def direct_mib(output):
    return sum(map(int, re.findall(r"(\d+) MiB were read or written directly", output)))


class Conversions(Moving, DaemonTest):
    def setUp(self):
        super().setUp()
        self.add_dirs("aa", "plain", preallocation="off")
        self.add_dirs("tables")
        self.noise = pathlib.Path(self.tmp, "noise")
        self.noise.write_bytes(random.Random(0).randbytes(SIZE))

    def image(self, layout, size=SIZE):
        volume = self.d.alloc("aa", size=str(size // KiB), format="qcow2")
        run("qemu-img", "create", "-q", "-f", "qcow2", "-o", layout, self.d.path(volume), str(size))
        return volume

    def qemu_io(self, volume, commands):
        run("qemu-io", "-f", "qcow2", *(word for command in commands for word in ("-c", command)), self.d.path(volume))

    def scribble(self, volume, seed):
        """Leaves long pieces of data, with zeroed, discarded and partly written clusters between and within them."""
        rng = random.Random(seed)
        commands = []
        for kind in rng.choices(("data", "zeroes", "unmapped", "discard"), (5, 1, 1, 1), k=14):
            unit = rng.choice((512, 4 * KiB, 64 * KiB))
            length = rng.randrange(unit, 3 * MiB if kind == "data" else MiB, unit)
            command = {"data": f"write -s {self.noise}", "zeroes": "write -z", "unmapped": "write -z -u", "discard": "discard"}[kind]
            commands.append(f"{command} -q {rng.randrange(0, SIZE - length, unit)} {length}")
        self.qemu_io(volume, commands)

    def convert(self, volume, storage, fmt):
        """Moves the volume without verification, and compares the data. Returns the MiB that did not pass through QEMU."""
        expected = self.read(volume)
        output = self.d.pvesm("move", volume, storage, "--format", fmt, "--verify", "0").out
        [copy] = self.d.volids(storage)
        self.same(self.read(copy), expected)
        if fmt == "qcow2":
            run("qemu-img", "check", self.d.path(copy))
        self.d.pvesm("free", copy)
        return direct_mib(output)

    def test_every_layout_is_read_as_qemu_reads_it(self):
        for layout in LAYOUTS:
            with self.subTest(layout):
                volume = self.image(layout)
                self.scribble(volume, layout)
                has_long_pieces = layout != "cluster_size=512"  # there, a table follows each 32 KiB of data
                self.assertEqual(self.convert(volume, "plain", "raw") > 0, has_long_pieces)

    def test_compressed_clusters_are_left_to_qemu(self):
        volume = self.image("cluster_size=64k")
        self.qemu_io(volume, [f"write -q -s {self.noise} 0 2M", "write -q -c -P 7 2M 2M", f"write -q -s {self.noise} 4M 1M"])
        self.assertEqual(self.convert(volume, "plain", "raw"), 3)

    def test_a_short_piece_does_not_send_the_long_ones_after_it_through_qemu(self):
        volume = self.image("cluster_size=64k")
        self.qemu_io(volume, [*(f"write -q -P 1 {i}M 64k" for i in range(16)), f"write -q -s {self.noise} 0 {SIZE}"])
        self.assertEqual(self.convert(volume, "plain", "raw"), 15)

    def test_a_snapshot_and_the_present_state_keep_their_own_data(self):
        volume = self.image("cluster_size=64k")
        self.scribble(volume, 1)
        old = self.read(volume)
        self.d.pvesm("snapshot", "add", volume, "old")
        self.scribble(volume, 2)
        stream = pathlib.Path(self.tmp, "stream")
        for options, expected in ((), self.read(volume)), (("--snapshot", "old"), old):
            stream.unlink(missing_ok=True)
            self.d.pvesm("export", volume, "raw+size", str(stream), *options)
            self.same(stream.read_bytes()[8:], expected)

    def test_a_linked_clone_gets_the_data_of_its_template(self):
        volume = self.image("cluster_size=64k")
        self.qemu_io(volume, [f"write -q -s {self.noise} 0 {SIZE}"])
        self.d.pvesm("template", volume)
        self.d.pvesm("clone", volume.replace("/vm-", "/base-"), "101")
        [clone] = [name for name in self.d.volids("aa") if "vm-101" in name]
        self.scribble(clone, 3)
        stream = pathlib.Path(self.tmp, "stream")
        self.d.pvesm("export", clone, "raw+size", str(stream))
        self.same(stream.read_bytes()[8:], self.read(clone))

    def test_only_clusters_that_exist_are_written_directly(self):
        for storage, expected_mib in ("tables", 9), ("plain", 0):
            volume = self.d.alloc("aa", size=str(SIZE // KiB))
            self.write(volume, MiB, 9 * MiB)
            self.write(volume, SIZE - 512, 512)
            self.assertEqual(self.convert(volume, storage, "qcow2"), expected_mib, storage)

    def test_the_move_fails_if_qemu_finds_other_data_than_the_tables_lead_to(self):
        """The table changes on the disk after QEMU has cached it. That stands for any mistake in reading the tables."""
        volume = self.image("cluster_size=64k", 4 * SIZE)
        self.write(volume, 0, 4 * SIZE)
        upid = self.begin(volume, "plain", format="raw", verify=0, bwlimit=1)
        wait_until(lambda: self.d.get(self.d.task(upid) + "/status").get("progress", {}).get("done"), "data is copied", PATIENCE, 0.05)
        with open(self.d.path(volume), "r+b") as f:
            [l1] = struct.unpack(">Q", os.pread(f.fileno(), 8, 40))
            l2 = struct.unpack(">Q", os.pread(f.fileno(), 8, l1))[0] & OFFSET_MASK
            os.pwrite(f.fileno(), os.pread(f.fileno(), 4 * KiB, l2), l2 + 4 * KiB)
            os.fsync(f.fileno())
        self.release(upid)
        self.assertRegex(self.failure(upid), f"can't read .*{volume[3:]} at byte")
        self.wait_settled()
        self.assertEqual(self.d.volids("plain"), [])


if __name__ == "__main__":
    main()
