#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""Whatever changes a volume group waits for the cluster locks of the storages on it.

An import runs for hours without the storage's cluster lock, but has it whenever it changes the volume group: in a group without locks of
LVM's own nothing else keeps two nodes from writing the metadata at once.

As far as a kernel without device-mapper goes; with one lvm-kernel-story.py imports volumes.
"""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.lib.base.harness import BUILD, Daemon, MiB, NODE, main, needs_program, needs_root, wait_until
from tests.lib.storage.lockd import Lockd

VOLUME = "vm-100-disk-0"


@needs_root()
@needs_program("unshare")
@needs_program("losetup")
class LvmImport(unittest.TestCase):
    def setUp(self):
        self.tmp = tempfile.mkdtemp(prefix="storaged-lvm-import.")
        self.addCleanup(shutil.rmtree, self.tmp)
        self.lockd = Lockd(self.tmp)
        self.addCleanup(self.lockd.stop)
        self.lockd.group("import", locks="none")
        self.root = self.tmp + "/root"
        os.makedirs(self.root + "/etc/pve")
        with open(self.root + "/etc/pve/storage.cfg", "w", encoding="ascii") as f:
            f.write("lvm: san\n\tvgname import\n\tshared 1\n\tcontent images\n")
        self.daemon = Daemon(self.root, env=self.lockd.env)
        self.addCleanup(self.daemon.close)
        self.addCleanup(lambda: self.daemon.stop())  # it would change files while they are removed

    def is_waiting(self):
        return any(r["name"] == "storage-san" and r["waiting"] for r in self.daemon.get("/nodes/localhost/locks"))

    def test_import_waits_for_the_lock(self):
        lock = self.root + "/etc/pve/priv/lock/storage-san"
        os.makedirs(lock)  # another node's
        with open(self.tmp + "/stream", "wb") as f:
            f.write(MiB.to_bytes(8, "little") + bytes(MiB))
        p = subprocess.Popen([BUILD + "/pvesm", "import", "san:" + VOLUME, "raw+size", f.name], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                             text=True, env=self.daemon.env)
        self.addCleanup(p.kill)
        wait_until(lambda: p.poll() is not None or self.is_waiting(), "it waits")
        self.assertIsNone(p.poll(), p.returncode is not None and p.communicate()[0])
        self.assertEqual(self.lockd.volumes("import"), [])
        os.rmdir(lock)
        out = p.communicate(timeout=100)[0]
        self.assertTrue(p.returncode == 0 or "device-mapper" in out, out)
        self.assertFalse(os.path.exists(lock), "it is given back")

    def test_leftovers_are_removed_under_the_lock(self):
        """Not by a listing that activates the storage."""
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "8m", "-n", VOLUME, "--addtag", f"storaged-unfinished/{NODE}/1/1", "import")
        self.daemon.stop()
        self.daemon = Daemon(self.root, env=self.lockd.env)
        self.addCleanup(self.daemon.close)
        self.daemon.pvesm("list", "san")
        self.assertEqual(self.lockd.volumes("import"), [VOLUME])
        self.daemon.pvesm("alloc", "san", 101, "vm-101-disk-0", "8M", check=False)  # without device-mapper it fails in the end
        self.assertNotIn(VOLUME, self.lockd.volumes("import"))

    def test_a_change_of_the_group_waits_for_the_lock(self):
        lock = self.root + "/etc/pve/priv/lock/storage-san"
        os.makedirs(lock)
        p = subprocess.Popen([BUILD + "/pvesm", "vg", "convert", "import", "--locking", "none"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                             text=True, env=self.daemon.env)
        self.addCleanup(p.kill)
        wait_until(lambda: p.poll() is not None or self.is_waiting(), "it waits")
        self.assertIsNone(p.poll(), p.returncode is not None and p.communicate()[0])
        os.rmdir(lock)
        out = p.communicate(timeout=100)[0]
        self.assertTrue(p.returncode == 0 or "device-mapper" in out, out)
        self.assertFalse(os.path.exists(lock), "it is given back")

    def test_a_change_waits_until_another_node_has_finished_its_own(self):
        """That node's lock on the storage has expired. A mark that this node has left is removed."""
        marks = pathlib.Path(self.root, "etc/pve/priv/storaged/vg-writers")
        self.daemon.stop()
        marks.mkdir(parents=True, exist_ok=True)
        for name in "import@other", f"import@{NODE}", "import2@other":
            (marks / name).touch()
        self.daemon = Daemon(self.root, env=self.lockd.env)
        self.addCleanup(self.daemon.close)
        wait_until(lambda: not (marks / f"import@{NODE}").exists(), "its own mark is removed")
        self.assertIn("node 'other' has not finished a change", self.daemon.pvesm("repair", "san", check=False).err)
        self.assertIn("enabled", self.lockd.lvm("vgs", "-o", "vg_autoactivation", "import"))
        (marks / "import@other").unlink()
        self.daemon.pvesm("repair", "san")
        self.assertNotIn("enabled", self.lockd.lvm("vgs", "-o", "vg_autoactivation", "import"))
        self.assertEqual(os.listdir(marks), ["import2@other"])

    def test_lvs_made_by_hand_are_still_activated_at_boot_after_a_repair(self):
        for name in "data", "vm-backups", VOLUME, "snap_vm-101-disk-0_a.qcow2":
            self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", name, "import")
        self.assertIn("VG_AUTOACTIVATION", self.daemon.pvesm("doctor", check=False).out)
        self.daemon.pvesm("repair", "san")
        at_boot = self.lockd.lvm("lvs", "--noheadings", "-o", "name", "-S", "lv_autoactivation=1 && vg_autoactivation=1", "import")
        self.assertEqual(at_boot.split(), ["data", "vm-backups"])
        self.assertNotIn("VG_AUTOACTIVATION", self.daemon.pvesm("doctor", check=False).out)

    def test_a_repair_is_refused_while_a_guest_relies_on_the_activation_at_boot(self):
        for name in "data", VOLUME:
            self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", name, "import")
        for file, line in ((f"{NODE}/qemu-server/100.conf", f"scsi0: /dev/import/{VOLUME}"),
                           ("other/lxc/100.conf", "mp0: /dev/mapper/import-vm--100--disk--0,mp=/srv"),
                           (f"{NODE}/qemu-server/100.conf", f"args: -drive file=/dev/import/{VOLUME},if=virtio")):
            conf = pathlib.Path(self.root, "etc/pve/nodes", file)
            conf.parent.mkdir(parents=True, exist_ok=True)
            conf.write_text(line + "\n")
            self.assertIn(f"nothing would activate volume 'san:{VOLUME}' for guest 100", self.daemon.pvesm("repair", "san", check=False).err, line)
            self.assertIn("VG_AUTOACTIVATION", self.daemon.pvesm("doctor", check=False).out)
            conf.unlink()
        conf.write_text(f"scsi0: san:{VOLUME}\nscsi1: /dev/import/data\n")
        self.daemon.pvesm("repair", "san")
        self.assertNotIn("VG_AUTOACTIVATION", self.daemon.pvesm("doctor", check=False).out)
        conf.write_text(f"scsi0: /dev/import/{VOLUME}\n")
        self.daemon.pvesm("repair", "san")  # nothing is left to change

    def test_doctor_reports_two_storages_on_one_group(self):
        def reported():
            return sorted(r["object"] for r in self.daemon.get("/nodes/localhost/doctor") if r["code"] == "VG_USED_TWICE")
        self.daemon.settled("san", "active")
        self.assertEqual(reported(), [])
        self.daemon.pvesm("add", "lvm", "again", "--vgname", "import", "--shared", "1")
        wait_until(lambda: reported() == ["again", "san"], "both are reported")
        self.daemon.pvesm("set", "again", "--disable", "1")
        self.assertEqual(reported(), [])


if __name__ == "__main__":
    main(namespace=True)
