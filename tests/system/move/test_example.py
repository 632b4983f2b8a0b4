#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Types that the core has never heard of: their volumes are found in guests, moved and drained."""
import os
import pathlib
import shutil
import stat

from tests.lib.base.harness import BUILD, REPO, DaemonTest, main, needs_root, run
from tests.lib.guests.moving import Moving, Writer
from tests.lib.guests.qemuguest import write_conf


class Example(Moving, DaemonTest):
    def setUp(self):
        super().setUp()
        self.add_dirs("files", shared=1)
        for name in "ex", "ex2":
            os.mkdir(f"{self.tmp}/{name}")
            self.d.post("/storage", type="example", storage=name, path=f"{self.tmp}/{name}", shared=1)

    def starts(self, volume, data):
        """The guest starts with what its configuration says, and finds its data."""
        self.assertEqual(self.configured(), [volume])
        self.same(self.read(volume), data)
        self.runs_on(self.start_guest(volume), volume, data)

    def locate(self, file):
        return self.d.get("/nodes/localhost/guests/locate", file=file)

    def test_a_stopped_guest_follows_its_volume(self):
        volume = self.disk("ex")
        data = self.read(volume)
        self.configure(volume)
        for storage in "files", "ex2", "ex":
            volume = self.move(volume, storage, delete=1)
            self.assertEqual([v for s in ("ex", "ex2", "files") for v in self.d.volids(s)], [volume])
        self.starts(volume, data)

    def test_a_running_guest_writes_while_its_volume_moves(self):
        volume = self.disk("ex")
        data = self.read(volume)
        self.configure(volume)
        guest = self.start_guest(volume)
        for storage in "files", "ex2", "ex":
            volume = self.move(volume, storage, delete=1)
            self.runs_on(guest, volume, data)
            self.assertEqual(([v for s in ("ex", "ex2", "files") for v in self.d.volids(s)], self.configured()), ([volume], [volume]))

    def test_the_storage_is_drained(self):
        volume, other = self.disk("ex"), self.disk("ex", vmid=101)
        data = [self.read(volume), self.read(other)]
        self.configure(volume)
        self.assertIn("empty and disabled", self.d.pvesm("drain", "ex", "--to", "ex2").out)
        self.assertEqual(list(pathlib.Path(self.tmp, "ex").glob("vm-*")), [])
        self.same(self.read("ex2:vm-101-disk-0"), data[1])
        self.starts("ex2:vm-100-disk-0", data[0])

    def test_a_guest_that_has_only_the_path_keeps_its_volume(self):
        volume = self.disk("ex")
        os.symlink(f"{self.tmp}/ex", f"{self.tmp}/link")
        Writer(self, [f"{self.tmp}/link/vm-100-disk-0"])
        self.cli_refused(self.d.pvesm("free", volume, check=False), text="guest 100")
        self.assertEqual([self.locate(f"{self.tmp}/ex/{name}") for name in ("vm-100-disk-0", "100/vm-100-disk-0")], [volume, None])

    @needs_root
    def test_a_device_is_known_by_its_link_in_the_storage(self):
        for minor in 1, 2:  # of a major number that is reserved for examples; they are never opened
            os.mknod(f"{self.tmp}/device{minor}", stat.S_IFBLK, os.makedev(60, minor))
        os.symlink("../device1", f"{self.tmp}/ex2/vm-100-disk-7")
        self.assertEqual([self.locate(f"{self.tmp}/device{minor}") for minor in (1, 2)], ["ex2:vm-100-disk-7", None])


class WithoutTraits(DaemonTest):
    def add_storage(self, old="", new="", **properties):
        """Of a plugin that declares no traits, in whose source `old` is replaced."""
        plugins = shutil.copytree(f"{BUILD}/plugins", f"{self.tmp}/plugins")
        source = pathlib.Path(REPO, "tests/abi/minimal-plugin.c").read_text()
        self.assertIn(old, source)
        pathlib.Path(self.tmp, "old.c").write_text(source.replace(old, new))
        run("cc", "-D_GNU_SOURCE", "-shared", "-fPIC", f"-I{REPO}/storaged/include", "-o", f"{plugins}/old.so", f"{self.tmp}/old.c")
        self.d.stop()
        self.start_daemon(args=["--plugin-dir", plugins])
        self.d.post("/storage", type="old", storage="old", **properties)

    def users(self):
        return [[guest["id"] for guest in self.d.get("/nodes/localhost/guests", volume=f"old:vm-100-disk-{n}")] for n in (0, 1)]

    def test_the_plugin_is_asked_where_its_volumes_are(self):
        self.add_storage()
        write_conf(self.d, 200, "scsi0: /dev/old/vm-100-disk-0\n")
        self.assertEqual(self.users(), [["200"], []])

    def test_a_volume_that_has_no_path_yet_blocks_nothing(self):
        self.add_storage("(void) snap;", "return -ENODEV;")
        write_conf(self.d, 200, "scsi0: old:vm-100-disk-0\n")
        self.assertEqual(self.users(), [["200"], []])

    def test_its_directory_may_have_either_layout(self):
        self.add_storage('{ .name = "content" }', '{ .name = "content" }, { .name = "path" }', path=f"{self.tmp}/old")
        write_conf(self.d, 200, f"scsi0: {self.tmp}/old/images/vm-100-disk-0\n")
        write_conf(self.d, 201, f"scsi0: {self.tmp}/old/vm-100-disk-1\n")
        self.assertEqual(self.users(), [["200"], ["201"]])


if __name__ == "__main__":
    main(namespace=True)
