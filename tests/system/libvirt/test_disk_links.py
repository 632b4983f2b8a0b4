#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""storaged changes the links to layers in stored definitions. That is no edit, and loses no overlay.

The links lead to loop devices here; tests/lab/scenarios/lab_snapshot.py has the real ones."""
import os
import pathlib

from tests.lib.base.harness import main, run, wait_until
from tests.lib.guests.libvirtcase import LibvirtCase

PLAIN = "/dev/storaged/vm-1-disk-0.qcow2"
LINK = "/dev/storaged/layers/storaged@vm-1-disk-0.qcow2@start/vm-1-disk-0.qcow2"
DISK = "<disk type='block' device='disk'><driver name='qemu' type='qcow2'/><source dev='{}'/><target dev='vdb' bus='virtio'/></disk>"


class Links(LibvirtCase):
    def setUp(self):
        if not os.path.exists("/dev/storaged"):
            os.mkdir("/dev/storaged")
            self.addCleanup(os.rmdir, "/dev/storaged")
        run("mount", "-t", "tmpfs", "links", "/dev/storaged")  # before the nodes, which have their own mounts
        self.addCleanup(run, "umount", "-l", "/dev/storaged")
        super().setUp()

    def start_on_link(self):
        """Returns the file of its definition."""
        image, disk = self.tmp + "/b.qcow2", pathlib.Path(self.tmp, "disk.xml")
        run("qemu-img", "create", "-f", "qcow2", image, "16M")
        os.truncate(image, 32 << 20)
        loop = run("losetup", "-f", "--show", image).out.strip()
        self.addCleanup(run, "losetup", "-d", loop)
        os.makedirs(os.path.dirname(LINK))
        for path in LINK, PLAIN:
            os.symlink(loop, path)
        stored = self.start_defined()
        disk.write_text(DISK.format(LINK), "utf-8")
        self.virsh(self.n1, "attach-device", "web", disk, "--live", "--config")
        return stored

    def overlay_after_define(self, stored):
        plain, overlay = pathlib.Path(self.tmp, "plain.xml"), self.tmp + "/pool/overlay.qcow2"
        plain.write_text(stored.read_text("utf-8").replace(LINK, PLAIN), "utf-8")
        self.n1.d.stop()
        self.virsh(self.n1, "define", plain)
        self.virsh(self.n1, "snapshot-create-as", "web", "--disk-only", "--no-metadata", "--diskspec", "vda,snapshot=no",
                   "--diskspec", f"vdb,file={overlay}")
        self.assertNotIn(overlay, stored.read_text("utf-8"))
        return overlay

    def test_the_plain_path_returns_with_the_time_of_the_last_edit(self):
        stored = self.start_on_link()
        edited = stored.stat().st_mtime_ns
        self.virsh(self.n1, "destroy", "web")
        wait_until(lambda: LINK not in stored.read_text("utf-8") and not stored.with_suffix(".xml.storaged").exists(), "the plain path", 60)
        self.assertEqual(stored.stat().st_mtime_ns, edited)

    def test_the_time_also_returns_after_a_crash(self):
        stored = self.start_on_link()
        edited, kept = stored.stat().st_mtime_ns, stored.with_suffix(".xml.storaged")
        self.n1.d.stop()
        os.link(stored, kept)
        self.virsh(self.n1, "define", stored)
        self.assertGreater(stored.stat().st_mtime_ns, edited)
        self.n1.start()
        wait_until(lambda: not kept.exists(), "the old file is removed", 60)
        self.assertEqual(stored.stat().st_mtime_ns, edited)

    def test_an_overlay_that_libvirt_has_missed_gets_into_the_definition(self):
        stored = self.start_on_link()
        overlay = self.overlay_after_define(stored)
        self.n1.start()
        wait_until(lambda: overlay in stored.read_text("utf-8"), "the definition has the overlay", 60)

    def test_a_guest_that_has_ended_on_such_an_overlay_does_not_start_without_it(self):
        overlay = self.overlay_after_define(self.start_on_link())
        self.virsh(self.n1, "destroy", "web")
        self.n1.start()
        wait_until(self.n1.quorate, "n1 is back")
        self.assertIn(f"give the guest {overlay}", self.virsh(self.n1, "start", "web", check=False).err)


if __name__ == "__main__":
    main(namespace=True)
