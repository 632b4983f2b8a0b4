#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What `pvesm export` and `pvesm config backup` do to the file that they are told to write."""
import os
import pathlib
import stat
import struct
from concurrent.futures import ThreadPoolExecutor

from tests.lib.base.harness import DaemonTest, MiB, main, needs_root, run, tmpfs

MISSING = "st:999/vm-999-disk-0.raw"


class Targets(DaemonTest):
    def setUp(self):
        super().setUp()
        self.d.add_dir("st", content="images", snapshot_as_volume_chain=1)
        self.volume = self.d.alloc("st", 100, "vm-100-disk-0.raw", "1M")
        self.file = pathlib.Path(self.d.path(self.volume))
        self.file.write_bytes(os.urandom(MiB))
        self.stream = struct.pack("<Q", MiB) + self.file.read_bytes()
        self.folder = pathlib.Path(self.tmp, "exports")
        self.folder.mkdir()
        self.target = self.folder / "nightly"

    def export(self, target, volume=None, check=True):
        return self.d.pvesm("export", volume or self.volume, "raw+size", target, check=check)

    def in_shell(self, script, check=True):
        return run("sh", "-c", script, env=dict(self.d.env, PATH=f"{self.d.build}:{os.environ['PATH']}"), check=check)

    def test_only_its_owner_can_read_an_export(self):
        for is_new in True, False:
            self.in_shell(f"umask 0; pvesm export {self.volume} raw+size {self.target}")
            self.assertEqual((stat.S_IMODE(self.target.stat().st_mode), self.target.read_bytes()), (0o600, self.stream), is_new)
            self.target.write_bytes(bytes(2 * MiB))
            self.target.chmod(0o666)
        self.assertEqual(os.listdir(self.folder), ["nightly"])

    def test_a_refused_export_keeps_the_earlier_one(self):
        self.target.write_text("last night")
        self.cli_refused(self.export(self.target, MISSING, check=False), 255, "vm-999-disk-0.raw")
        self.cli_refused(self.d.pvesm("export", self.volume, "zfs", self.target, check=False))
        self.d.stop()
        self.cli_refused(self.export(self.target, check=False), 255)
        self.assertEqual((os.listdir(self.folder), self.target.read_text()), (["nightly"], "last night"))

    @needs_root()
    def test_an_export_that_does_not_fit_keeps_the_earlier_one(self):
        with tmpfs(str(self.folder), "256k"):
            self.target.write_text("last night")
            self.cli_refused(self.export(self.target, check=False), 255, "o space left")
            self.assertEqual((os.listdir(self.folder), self.target.read_text()), (["nightly"], "last night"))

    def test_a_symbolic_link_stays_and_leads_to_the_export(self):
        link = pathlib.Path(self.tmp, "latest")
        link.symlink_to("exports/nightly")
        for _ in "missing", "existing":
            self.export(link)
            self.assertEqual((link.is_symlink(), self.target.read_bytes()), (True, self.stream))
            self.target.write_text("last night")

    def test_pipes_and_descriptors_are_written_in_place(self):
        os.mkfifo(self.target)
        with ThreadPoolExecutor() as pool:
            read = pool.submit(self.target.read_bytes)
            self.export(self.target)
            self.assertEqual((read.result(), self.target.is_fifo()), (self.stream, True))
        with open(self.folder / "open", "w+b") as f:
            f.write(bytes(2 * MiB))
            f.flush()
            self.export(f"/proc/{os.getpid()}/fd/{f.fileno()}")
            f.seek(0)
            self.assertEqual(f.read(), self.stream)

    def test_another_volume_keeps_its_file_and_survives_a_refusal(self):
        other = pathlib.Path(self.d.path(self.d.alloc("st", 101, "vm-101-disk-0.raw", "2M")))
        before = other.stat()
        self.cli_refused(self.export(other, MISSING, check=False), 255)
        self.assertEqual(other.stat().st_size, 2 * MiB)
        self.export(other)
        self.assertEqual((other.stat().st_ino, other.stat().st_mode, other.read_bytes()), (before.st_ino, before.st_mode, self.stream))

    def test_the_source_is_never_overwritten(self):
        os.symlink(self.file, self.folder / "soft")
        os.link(self.file, self.folder / "hard")
        base = self.d.pvesm("template", self.d.alloc("st", 102, "vm-102-disk-0.qcow2", "1M")).lines[-1]
        clone = self.d.done(self.d.post(self.d.at("st", "/clone"), volume=base, vmid=103))
        chain = self.d.alloc("st", 104, "vm-104-disk-0.qcow2", "1M")
        self.d.pvesm("snapshot", "add", chain, "first")
        snapshot = self.d.pvesm("path", chain, "--snapshot", "first").lines[0]
        before = self.state()
        for volume, target in ((self.volume, self.file), (self.volume, self.folder / "soft"), (self.volume, self.folder / "hard"),
                               (chain, snapshot), (clone, self.d.path(base))):
            with self.subTest(str(target)):
                self.assertRegex(self.cli_refused(self.export(target, volume, check=False), 2).err,
                                 "holds data of volume .* itself|Operation not permitted|Permission denied")
        self.cli_refused(self.in_shell(f"pvesm export {self.volume} raw+size - >> {self.file}", check=False), 2, "itself")
        self.assertEqual(self.state(), before)

    def test_a_backup_of_the_configuration_does_not_replace_the_configuration(self):
        before = self.d.config_text()
        self.cli_refused(self.d.pvesm("config", "backup", self.d.config, check=False), 2, "is a part of the configuration")
        self.assertEqual(self.d.config_text(), before)


if __name__ == "__main__":
    main()
