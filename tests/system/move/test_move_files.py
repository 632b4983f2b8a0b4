#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm move FILE and pvesm guest move: images and guests' disks that are no volumes."""
import json
import os
import pathlib
import shutil
import unittest

from tests.lib.base.harness import IS_ASAN, DaemonTest, main, qemu_img_info, qemu_write, run, wait_until
from tests.lib.guests.libvirtd import has_libvirt
from tests.lib.guests.libvirtguest import WithLibvirt


class Images(DaemonTest):
    def setUp(self):
        super().setUp()
        self.d.add_dir("st", content="images,import")
        self.raw = self.tmp + "/data.img"
        run("truncate", "-s", "16M", self.raw)
        qemu_write(self.raw, 7, 1 << 20, 1 << 20, "raw")

    def convert(self, name, *options):
        run("qemu-img", "convert", "-O", name.split(".")[-1], *options, self.raw, f"{self.tmp}/{name}")
        return f"{self.tmp}/{name}"

    def has_copies(self, *names):
        self.assertEqual(sorted(v for v in self.d.volids("st") if "import/" not in v), [f"st:{n.split('-')[1]}/{n}" for n in names])
        for name in names:
            run("qemu-img", "compare", self.raw, self.d.path(f"st:{name.split('-')[1]}/{name}"))

    def test_each_format_gets_a_number_that_nobody_has(self):
        self.d.pvesm("user", "add", "ann@pve")
        self.d.pvesm("acl", "add", "/vms/101", "--users", "ann@pve", "--roles", "PVEVMAdmin")
        files = [self.raw, *map(self.convert, ("my web, 1:a.qcow2", "b.vmdk", "c.vhdx"))]
        for file in files:
            self.d.pvesm("move", file, "st", "--delete", str(int(file.endswith("vhdx"))))
        self.has_copies("vm-100-disk-0.raw", "vm-102-disk-0.qcow2", "vm-103-disk-0.qcow2", "vm-104-disk-0.qcow2")
        self.assertEqual([os.path.exists(file) for file in files], [True, True, True, False])

    def test_a_file_on_a_storage_moves_by_its_id_for_root(self):
        self.d.add_dir("pool", content="images", shared=1)
        shutil.copy(self.raw, self.d.get("/storage/pool")["path"])
        self.assertIn("pvesm move", self.d.pvesm("resize", "pool:file/data.img", "1G", check=False).err)
        self.d.pvesm("move", "pool:file/data.img", "st")
        self.has_copies("vm-100-disk-0.raw")

    def test_the_disks_of_an_uploaded_appliance(self):
        for name in "a 1.vmdk", "a2.vmdk":
            self.convert(name, "-o", "subformat=streamOptimized")
        pathlib.Path(self.tmp, "a.ovf").write_text("<Envelope/>")

        def move(second, digest):
            shutil.copy(self.tmp + "/a2.vmdk", f"{self.tmp}/{second}")
            pathlib.Path(self.tmp, "a.mf").write_text(f"SHA256(a.ovf)= 00\r\nSHA256 (a 1.vmdk) = {digest}\r\n")
            run("tar", "--format=pax", "-cf", self.d.path("st:import/a.ova"), "-C", self.tmp, "a.ovf", "a.mf", "a 1.vmdk", second)
            return self.d.pvesm("move", "st:import/a.ova", "st", "--vmid", "200", check=False).err
        digest = run("sha256sum", self.tmp + "/a 1.vmdk").out.split()[0]
        self.assertIn("does not match the manifest", move("A2.VMDK", digest[::-1]))
        self.assertIn("tar -xf", move("a2.vmdk.000000000", digest))
        move("A2.VMDK", digest)
        self.has_copies("vm-200-disk-0.qcow2", "vm-200-disk-1.qcow2")

    def test_bad_input_changes_nothing(self):
        os.truncate(cut := self.convert("cut.qcow2"), 600 << 10)
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", self.raw, overlay := self.tmp + "/overlay.img")
        run("qemu-img", "snapshot", "-c", "monday", old := self.convert("old.qcow2"))
        run("tar", "-czf", packed := self.tmp + "/packed.ova", "-C", self.tmp, "old.qcow2")
        os.truncate(vdi := self.convert("cut.vdi"), 600 << 10)
        run("qemu-img", "convert", "-O", "vpc", "-o", "subformat=fixed", self.raw, vhd := self.tmp + "/fixed.vhd")
        pathlib.Path(page := self.tmp + "/jammy.img").write_text("404 Not Found")
        with open(self.raw, "r+b"):
            for file, text in ((cut, "can't read"), (overlay, "refers to other files"), (old, "--drop-snapshots"), (packed, "tar -xf"),
                               (self.tmp, "neither a file"), (self.tmp + "/none", "No such file"), (self.raw, "open for writing"), (vdi, "truncated"),
                               (vhd, "-f vpc"), (page, "not a disk image"), (shutil.copy(old, self.tmp + "/q.raw"), "-f qcow2"),
                               *((shutil.copy(packed, f"{self.tmp}/{name}"), "not a disk image") for name in ("a.box", "a.qcow2"))):
                with self.subTest(file):
                    self.assertIn(text, self.d.pvesm("move", file, "st", check=False).err)
        self.has_copies()
        self.assertIn("another image needs it", self.d.pvesm("move", self.raw, "st", "--delete", "1").out)
        self.has_copies("vm-100-disk-0.raw")
        os.mkdir(self.tmp + "/gold")
        gold = shutil.copy(self.raw, self.tmp + "/gold")
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", gold, self.d.path(self.d.alloc("st", 300, format="qcow2")))
        self.assertIn("another image needs it", self.d.pvesm("move", gold, "st", "--delete", "1").out)


@unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")
class Guests(WithLibvirt, DaemonTest):
    def define(self):
        """On a cloud image, and with a disk as virt-install makes it."""
        second = self.d.alloc("one", 100, format="qcow2")
        self.boot(self.volid, second)
        self.virsh("destroy", "web")
        self.base, self.top, self.empty = (f"{self.tmp}/{name}" for name in ("cloud.img", "web01.img", "data"))
        xml = pathlib.Path(self.tmp, "web.xml")
        xml.write_text(xml.read_text().replace("'raw' cache", "'qcow2' cache").replace(self.d.path(self.volid), self.top)
                       .replace(self.d.path(second), self.empty))
        pathlib.Path(self.base).write_bytes(self.data)
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", self.base, self.top)
        run("qemu-img", "create", "-f", "qcow2", "-o", "preallocation=metadata", self.empty, str((256 << 20) + 512))
        self.virsh("define", xml)
        self.new = "two:101/vm-101-disk-0.qcow2", "two:101/vm-101-disk-1.qcow2"  # storage one has volumes of 100

    def test_a_running_guest_comes_in_and_stays_thin(self):
        self.define()
        self.virsh("start", "web")
        self.guest.writes()
        self.assertIn(f"{self.top}: yes\n  guest: web\n  method: mirror", self.d.pvesm("guest", "move", "--all", "two", "--dry-run").out)
        self.assertIn("only a backing file of guest web", self.d.pvesm("move", self.base, "one", "--vmid", "300").out)
        self.d.pvesm("guest", "move", "web", "two", "--delete", "1")
        self.domain_runs_on(*self.new)
        self.assertEqual([os.path.exists(file) for file in (self.base, self.top, self.empty)], [True, False, False])
        os.unlink(self.base)
        self.power_off(self.new[0])
        self.assertLess(qemu_img_info(self.d.path(self.new[1]))["actual-size"], 16 << 20)

    def test_a_sparse_raw_file_stays_thin_without_discards(self):
        self.boot(self.volid)
        run("truncate", "-s", "256M", file := self.tmp + "/data.img")
        self.virsh("attach-disk", "web", file, "vdb", "--config")
        self.virsh("destroy", "web")
        self.virsh("start", "web")
        self.d.pvesm("move", file, "two")
        (copy,) = self.d.get("/nodes/localhost/storage/two/content")
        self.assertLess(os.stat(self.d.path(copy["volid"])).st_blocks * 512, 16 << 20)
        self.virsh("destroy", "web")
        self.virsh("start", "web")
        self.guest.writes()

    def test_the_plan_for_all_guests_goes_on_after_a_missing_file(self):
        self.define()
        os.unlink(self.top)
        plans = self.d.pvesm("guest", "move", "--all", "two", "--dry-run", "--output-format", "json", check=False).out
        self.assertEqual([(p["source"], p["type"], p["possible"]) for p in json.loads(plans)], [(self.top, "dir", 0), (self.empty, "dir", 1)])

    def test_an_old_definition_does_not_start_on_the_old_file(self):
        self.define()
        self.virsh("start", "web")
        self.d.pvesm("guest", "move", "web", "two")
        self.virsh("destroy", "web")
        self.virsh("define", self.tmp + "/web.xml")
        with self.assertRaisesRegex(AssertionError, f"{self.top} was moved to '{self.new[0]}'"):
            self.virsh("start", "web")
        for file in self.top, self.empty:  # as when they are restored
            os.utime(file)
        self.virsh("start", "web")

    def test_a_stopped_guest_is_switched_despite_a_crash(self):
        self.define()
        os.symlink(self.top, self.tmp + "/link")
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "move.committed=kill"})
        self.assertNotEqual(self.d.pvesm("move", self.tmp + "/link", "two", check=False).rc, 0)
        self.d.kill()
        self.start_daemon()
        wait_until(lambda: not self.d.get("/nodes/localhost/moves"), "the move is settled")
        self.d.pvesm("guest", "move", "two", "--all")
        self.assertEqual(self.d.pvesm("guest", "move", "two", "--all", "--dry-run").out, "There are no disks to move.\n")
        self.virsh("start", "web")
        self.domain_runs_on(*self.new)
        self.power_off(self.new[0])

    def test_a_raw_file_ends_with_a_whole_sector_of_4_kib(self):
        def added(volid):
            return os.path.getsize(self.d.path(volid)) - len(self.data)
        os.truncate(self.d.path(self.volid), len(self.data) + 512)
        volid = self.move(self.move(self.boot(self.volid), "two", delete=1), "one", delete=1)
        self.assertEqual(added(volid), 4096)
        self.virsh("destroy", "web")
        self.d.pvesm("resize", volid, "+1")
        self.assertEqual(added(volid), 2 * 4096)
        self.virsh("start", "web")
        self.d.pvesm("resize", volid, "+1")
        self.assertEqual(added(volid), 3 * 4096)

    def test_a_copy_does_not_become_the_disk_of_another_guest(self):
        freed = self.d.alloc("two", 100, format="raw")
        self.boot(self.volid)
        old = self.stored().replace(">web<", ">old<").replace("-1111-", "-2222-").replace(self.d.path(self.volid), self.d.path(freed))
        pathlib.Path(self.tmp, "old.xml").write_text(old)
        self.virsh("define", self.tmp + "/old.xml")
        self.d.pvesm("free", freed, "--force")
        self.assertNotEqual(self.move(self.volid, "two"), freed)

    def test_a_disk_with_copy_on_read_moves_only_while_it_is_stopped(self):
        self.boot(self.volid, driver="copy_on_read='on'")
        self.assertIn("copy_on_read", self.d.pvesm("guest", "move", "web", "two", check=False).err)
        self.power_off(self.volid)
        self.move(self.volid, "two")

    def test_the_definition_says_what_format_it_is(self):
        self.define()
        xml = pathlib.Path(self.tmp, "web.xml")
        xml.write_text(xml.read_text().replace("'qcow2'", "'raw'", 1))
        self.virsh("define", xml)
        self.d.pvesm("move", self.top, "two")
        run("qemu-img", "compare", "-f", "raw", "-F", "raw", self.top, self.d.path("two:101/vm-101-disk-0.raw"))


if __name__ == "__main__":
    main(namespace=True)
