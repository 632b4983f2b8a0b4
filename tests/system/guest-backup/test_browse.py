#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm guest inspect`, and `pvesm guest browse` on a disk without an operating system. test_real_guest.py has one with."""
import json
import pathlib
import unittest

from tests.lib.base.harness import IS_ASAN, DaemonTest, main, run
from tests.lib.guests.guestfish import EMULATED, needs_guestfish
from tests.lib.guests.increments import WithIncrements
from tests.lib.guests.libvirtd import has_libvirt
from tests.lib.guests.moving import SIZE

PATIENCE = 600  # guestfish emulates its machine


@unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")
class Browse(WithIncrements, DaemonTest):
    def test_the_layers_of_a_backup(self) -> None:
        self.increment(compress=1)
        self.change(1)
        backup = self.increment(compress=1)
        shown = self.d.get(self.d.at("nas", f"/content/{backup}/layers"))
        disk = shown["disks"][1]
        self.assertEqual((disk["disk"], disk["method"], disk["reason"], disk["compressed"], shown["invalid"]), ("vdb", "tracked", "recorded", 1, 0))
        self.assertEqual([(layer["path"], layer["size"]) for layer in disk["layers"]], [(str(p), p.stat().st_size) for p in self.layers(backup)])
        self.assertRegex(self.d.pvesm("guest", "inspect", backup).out,
                         rf"vdb: tracked, because .*; compressed\nWritten +Size +File\n.* {self.layers(backup)[0]}\n")
        paths = self.d.pvesm("guest", "inspect", backup, "--paths").out.splitlines()
        self.assertEqual(paths[0], self.d.path(backup))
        self.assertEqual(set(paths[1:]), {str(self.file_of(backup, "xml")), *map(str, self.dump.glob("layer-*"))})

        plain = self.back_up()
        self.file_of(plain, "vda.qcow2").unlink()
        shown = self.d.get(self.d.at("nas", f"/content/{plain}/layers"))
        self.assertEqual([(d["method"], [layer.get("missing") for layer in d["layers"]]) for d in shown["disks"]],
                         [("plain", [1]), ("plain", [None])])
        self.assertIn("the backup is invalid", self.d.pvesm("guest", "inspect", plain).err)
        self.assertIn("is not the backup of a libvirt guest", self.refusal("guest", "inspect", self.volid))

    def test_refusals(self) -> None:
        _, backup = self.chain(2)
        self.assertIn("apt install guestfish", self.d.pvesm("guest", "browse", backup, env={"PATH": self.tmp}, check=False).err)
        self.assertIn("has no disk 'vdz'", self.refusal("guest", "browse", backup, "--include-disks", "vdz"))
        self.assertIn("Unknown option: node", self.refusal("guest", "browse", backup, "--node", "other"))

        manifest = self.manifest(backup)
        manifest["disks"][1]["encrypted"] = 1
        self.file_of(backup, "json").write_text(json.dumps(manifest))
        self.assertIn("disk vdb is encrypted", self.refusal("guest", "browse", backup))

        run("qemu-img", "rebase", "-u", "-f", "qcow2", "-F", "raw", "-b", self.d.path(self.volid), self.layers(backup)[-1])
        self.assertIn("is not a qcow2 image", self.refusal("guest", "browse", backup, "--include-disks", "vda"))

    @needs_guestfish
    def test_a_disk_without_an_operating_system(self) -> None:
        self.virsh("destroy", "web")
        self.increment("full")
        tree, image = pathlib.Path(self.tmp, "tree"), self.tmp + "/image"
        tree.mkdir()
        (tree / "one, two").write_text("kept\n")
        run("mkfs.ext4", "-q", "-d", tree, image, f"{SIZE >> 10}k")
        run("qemu-img", "convert", "-n", "-O", "qcow2", image, self.d.path(self.second))
        backup = self.increment("compared")

        def browse(*words: str) -> str:
            return self.d.pvesm("guest", "browse", backup, *words, env=EMULATED, timeout=PATIENCE).out
        self.assertIn("/dev/sdb: ext4", browse("--mount", "none", "list-filesystems"))
        browse("--include-disks", "vdb", "--mount", "/dev/sda", "copy-out", "/one, two", self.tmp)
        self.assertEqual(pathlib.Path(self.tmp, "one, two").read_text(), "kept\n")
        self.d.pvesm("guest", "verify", backup)


if __name__ == "__main__":
    main(namespace=True)
