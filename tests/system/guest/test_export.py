#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm guest export, start and stop, with a libvirt guest that writes."""
import os
import pathlib
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from harness import IS_ASAN, DaemonTest, main, run, tmpfs, wait_until
from libvirtd import has_libvirt
from libvirtguest import WithLibvirt


@unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")
class Export(WithLibvirt, DaemonTest):
    def setUp(self):
        super().setUp()
        os.makedirs(self.libvirtd.top + "/lib/libvirt/images")
        self.backup = self.tmp + "/my backup"
        self.boot(self.volid, self.d.alloc("two", 100, format="qcow2"))

    def refusal(self, directory):
        return self.d.pvesm("guest", "export", "web", directory, check=False).err

    def is_in_backup(self):
        return "Backup" in self.virsh("domjobinfo", "web")

    def test_it_boots_without_storaged(self):
        confirmed = self.guest.confirmed()
        self.d.pvesm("guest", "export", "web", self.backup)
        self.assertEqual(sorted(os.listdir(self.backup)), ["domain.xml", "vda.qcow2", "vdb.qcow2"])
        self.assertIn("not empty", self.refusal(self.backup))
        self.d.pvesm("guest", "stop", "web")
        self.assertIn("not running", self.refusal(self.tmp + "/other"))
        run("qemu-img", "convert", self.backup + "/vda.qcow2", self.d.path(self.volid))
        self.has_all(self.volid, confirmed, self.data)
        self.d.pvesm("guest", "start", "web")
        self.virsh("destroy", "web")
        self.d.pvesm("free", self.volid)
        self.virsh("define", self.backup + "/domain.xml")
        self.virsh("start", "web")
        self.guest.writes()

    def test_a_failure_leaves_no_backup_behind(self):
        with tmpfs(self.backup, "256k"):
            self.assertIn("No space left", self.refusal(self.backup))
            self.assertEqual(os.listdir(self.backup), [])
        with tmpfs(str(pathlib.Path(self.root, "var/lib/libvirt/images").resolve()), "1m"):
            self.assertIn("less than 1 GiB", self.refusal(self.backup))
        wait_until(lambda: not self.is_in_backup(), "the backup has ended")
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "export.guest.begun=kill"})
        self.refusal(self.backup)
        self.assertTrue(self.is_in_backup())
        self.d.kill()
        self.start_daemon()
        wait_until(lambda: not self.is_in_backup(), "the next storaged has ended the backup")
        self.assertEqual({os.path.splitext(name)[1] for name in os.listdir(self.backup)}, {".partial"})
        self.guest.writes()


if __name__ == "__main__":
    main(namespace=True)
