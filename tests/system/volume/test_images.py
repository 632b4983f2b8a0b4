#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: access
"""An image can't give access to other files, whatever its header refers to."""
import os
import shutil
import struct

from tests.lib.base.harness import DaemonTest, MiB, main, make_mutable, qemu_img_info, run
from tests.lib.guests.images import CORPUS, Secret, overlay


class Images(DaemonTest):
    def setUp(self):
        super().setUp()
        self.path = self.d.add_dir("st", content="images,import")
        self.at = self.d.at("st")
        self.secret = Secret(self.tmp + "/secret")
        self.addCleanup(self.secret.close)
        self.guest = self.path + "/images/100"
        os.makedirs(self.guest)

    def each(self, check):
        """check(name, format, path) for each image of the corpus, a file outside of the storage."""
        for name, (fmt, make) in CORPUS.items():
            with self.subTest(name):
                path = f"{self.tmp}/{name}.{fmt}"
                make(path, self.secret.path)
                self.secret.was_opened()
                check(name, fmt, path)

    def untouched(self, what):
        self.assertFalse(self.secret.was_opened(), f"{what}: the file that the image names was opened")

    def test_qemu_follows_the_test_images_references(self):
        """Else the rest of this file shows nothing."""
        def check(name, fmt, path):
            out = f"{self.tmp}/{name}.out"
            run("qemu-img", "convert", "-f", fmt, "-O", "raw", path, out)
            with open(out, "rb") as f:
                self.assertIn(Secret.TEXT, f.read())
            self.assertTrue(self.secret.was_opened())
        self.each(check)

    def test_upload(self):
        def check(name, fmt, path):
            r = run("curl", "-s", "--unix-socket", self.root + "/run/storaged/api.sock", "-F", "content=import", "-F",
                    f"filename=@{path}", "http://localhost/api2/json" + self.at + "/upload").json
            task = self.d.wait_task(r["data"])
            self.assertIn("other file", task["exitstatus"])
            self.assertEqual(self.d.volids("st"), [])
            self.untouched("upload")
        self.each(check)

    def test_import(self):
        def check(name, fmt, path):
            stream = f"{self.tmp}/{name}.stream"
            with open(stream, "wb") as out, open(path, "rb") as f:
                out.write(struct.pack("<Q", 1 << 16) + f.read())
            r = self.d.pvesm("import", f"st:100/vm-100-disk-0.{fmt}", fmt + "+size", stream, "--with-snapshots", "1",
                             check=False)
            self.cli_refused(r, text="other file")
            self.assertEqual(os.listdir(self.guest), [])
            self.untouched("import")
        self.each(check)

    def test_list_and_export(self):
        def check(name, fmt, path):
            shutil.copy(path, f"{self.guest}/vm-100-disk-0.{fmt}")
            volid = f"st:100/vm-100-disk-0.{fmt}"
            self.assertEqual(self.d.volids("st"), [volid])
            self.untouched("list")
            for stream in ("raw+size", fmt + "+size"):
                out = f"{self.tmp}/{name}.{stream}"
                r = self.d.pvesm("export", volid, stream, out, "--with-snapshots", str(int(stream[0] != "r")), check=False)
                self.cli_refused(r, text="vm-100-disk-0")
                self.untouched("export as " + stream)
                if os.path.exists(out):
                    with open(out, "rb") as f:
                        self.assertEqual(f.read(), b"")
            os.unlink(f"{self.guest}/vm-100-disk-0.{fmt}")
        self.each(check)

    def test_other_operations(self):
        """Some of it succeeds, as a snapshot concerns the image alone; nothing follows the header."""
        self.d.add_dir("other", content="images")

        def check(name, fmt, path):
            vol, base = f"vm-100-disk-0.{fmt}", f"base-100-disk-1.{fmt}"
            for file in (vol, base):
                shutil.copy(path, f"{self.guest}/{file}")
            for method, what, params in (
                    ("PUT", "resize", {"volume": "st:100/" + vol, "size": "1M"}),
                    ("POST", "snapshot", {"volume": "st:100/" + vol, "snapname": "one"}),
                    ("POST", "rollback", {"volume": "st:100/" + vol, "snapname": "one"}),
                    ("DELETE", "snapshot", {"volume": "st:100/" + vol, "snapname": "one"}),
                    ("POST", "clone", {"volume": "st:100/" + base, "vmid": 200}),
                    ("POST", "template", {"volume": "st:100/" + vol})):
                r = self.d.request(method, f"{self.at}/{what}", {**params, "sync": 1})
                self.assertNotIn("Path", r.message)
                if what in ("resize", "clone"):
                    self.fails(r)
                self.untouched(what)
            r = self.d.request("POST", self.d.at("st", "/content/st:100/" + base), {"target": "other"})
            self.fails(r)
            self.untouched("copy")
            self.assertEqual(self.d.volids("other"), [])
            make_mutable(self.path)
            shutil.rmtree(self.path + "/images")
            os.makedirs(self.guest)
        self.each(check)

    def test_external_data_files(self):
        """Such images are in order, and guests use them: QEMU finds the other file beside them."""
        for name, fmt, option in (("flat", "vmdk", "subformat=monolithicFlat"), ("data", "qcow2", "data_file=" + self.guest + "/data")):
            with self.subTest(name):
                path = f"{self.guest}/{name}.{fmt}"
                run("qemu-img", "create", "-q", "-f", fmt, "-o", option, path, "1M")
                volid = f"st:100/{name}.{fmt}"
                row = {r["volid"]: r for r in self.d.content("st")}[volid]
                self.assertEqual((row["format"], row["size"]), (fmt, MiB))
                self.assertEqual(self.d.path(volid), path)
                r = self.d.pvesm("export", volid, "raw+size", self.tmp + "/out", check=False)
                self.cli_refused(r, text="keeps its data in other files")
        self.assertEqual(self.d.get(self.at + "/health"), [])

    def test_formats_in_disguise(self):
        """QEMU knows more formats than a storage has; by its name none of them is what it is."""
        for fmt in ("qcow", "qed", "vdi", "vhdx", "vpc", "parallels"):
            path = f"{self.tmp}/{fmt}"
            backing = ["-u", "-b", self.secret.path, "-F", "raw"] if fmt in ("qcow", "qed") else []
            run("qemu-img", "create", "-q", "-f", fmt, *backing, path, "1M")
            with open(path, "rb") as f:
                data = f.read()
            self.secret.was_opened()
            for ext in ("raw", "qcow2", "vmdk"):
                with self.subTest(fmt + " as " + ext):
                    file, out = f"{self.guest}/vm-100-disk-0.{ext}", f"{self.tmp}/{fmt}.{ext}"
                    shutil.copy(path, file)
                    r = self.d.pvesm("export", f"st:100/vm-100-disk-0.{ext}", "raw+size", out, check=False)
                    if ext == "raw":
                        with open(out, "rb") as f:
                            self.assertEqual(f.read(), struct.pack("<Q", len(data)) + data)
                    else:
                        self.cli_refused(r, text="vm-100-disk-0")
                        self.assertEqual(self.d.content("st")[0]["format"], "invalid")
                    self.untouched("export")
                    os.unlink(file)

    def test_a_chain_is_not_merged_over_its_end(self):
        """Deleting a snapshot has qemu-img open all files of the chain."""
        self.d.add_dir("chain", snapshot_as_volume_chain=1)
        vol = self.d.alloc("chain", 100, "vm-100-disk-0.qcow2", "1M")
        snapshots = self.d.at("chain", "/snapshot")
        for name in ("one", "two"):
            self.d.post(snapshots, volume=vol, snapname=name, sync=1)
        oldest = os.path.dirname(self.d.path(vol)) + "/snap-one-vm-100-disk-0.qcow2"
        run("qemu-img", "rebase", "-u", "-f", "qcow2", "-b", self.secret.path, "-F", "raw", oldest)
        self.secret.was_opened()
        for name in ("one", "two"):
            r = self.d.request("DELETE", snapshots, {"volume": vol, "snapname": name, "sync": 1})
            self.assertIn("isn't a template of this storage", self.fails(r))
            self.untouched("deletion of " + name)

    def test_the_advice_for_a_missing_backing_format_can_be_pasted(self):
        self.d.add_dir("chain", snapshot_as_volume_chain=1)
        vol = self.d.alloc("chain", 100, "vm-100-bob's$(false).qcow2", "1M")
        self.d.pvesm("snapshot", "add", vol, "one")
        with open(self.d.path(vol), "r+b") as f:
            f.seek(f.read(4096).index(bytes.fromhex("e2792aca")))
            f.write(b"none")  # an extension of the header that nobody knows
        run("sh", "-c", self.d.pvesm("snapshot", "remove", vol, "one", check=False).err.split("`")[1])
        self.d.pvesm("snapshot", "remove", vol, "one")

    def test_a_template_is_not_taken_for_another_format(self):
        """A guest wrote a VMDK descriptor into its raw disk, and an old linked clone does not tell the template's format."""
        raw = self.guest + "/base-100-disk-0.raw"
        CORPUS["descriptor"][1](raw, self.secret.path)
        with open(raw, "rb") as f:
            content = f.read().ljust(MiB, b"\0")
        os.truncate(raw, MiB)
        clone = self.path + "/images/200/vm-200-disk-0.qcow2"
        os.makedirs(os.path.dirname(clone))
        overlay(clone, "../100/base-100-disk-0.raw", "raw", "1M")
        with open(clone, "r+b") as f:
            head = bytearray(f.read(4096))
            at = head.index(struct.pack(">II", 0xe2792aca, 3))
            head[at:at + 4] = struct.pack(">I", 0x7fffffff)  # an extension that nobody knows
            f.seek(0)
            f.write(head)
        self.assertNotIn("backing-filename-format", qemu_img_info(clone))
        self.secret.was_opened()
        volid = "st:100/base-100-disk-0.raw/200/vm-200-disk-0.qcow2"
        self.assertIn(volid, self.d.volids("st"))
        self.d.pvesm("export", volid, "raw+size", self.tmp + "/out")
        with open(self.tmp + "/out", "rb") as f:
            self.assertEqual(f.read(), struct.pack("<Q", MiB) + content)
        self.d.put(self.at + "/resize", volume=volid, size="2M", sync=1)
        self.d.post(self.at + "/snapshot", volume=volid, snapname="one", sync=1)
        self.untouched("the clone")
        info = qemu_img_info(clone)
        self.assertEqual((info["virtual-size"], info["backing-filename"]), (2 * MiB, "../100/base-100-disk-0.raw"))


if __name__ == "__main__":
    main()
