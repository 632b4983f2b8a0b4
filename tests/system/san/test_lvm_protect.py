#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The activation-skip flag of existing disks, and the host's settings for LVM. Real LVM on loop devices, without device-mapper."""
import fcntl
import os
import signal
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.lib.base.harness import DaemonTest, MiB, main, needs_program, needs_root, run, wait_until
from tests.lib.guests.libvirtd import Libvirtd, has_libvirt
from tests.lib.storage.lockd import Lockd


@needs_root()
@needs_program("losetup")
class Protect(DaemonTest):
    wants_daemon = False

    def setUp(self):
        super().setUp()
        os.mkdir(self.tmp + "/lvm")
        self.lockd = Lockd(self.tmp + "/lvm")
        self.addCleanup(self.lockd.stop)
        self.disk = self.lockd.group("my-vg", locks="none")
        self.start_daemon(env=self.lockd.env)
        self.write_config("lvm: san\n\tvgname my-vg\n\tshared 1\n")
        self.d.settled("san", "active")

    def create(self, name, *options):
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", name, *options, "my-vg")

    def flagged(self):
        return self.lockd.lvm("lvs", "--noheadings", "-o", "name", "-S", "lv_skip_activation=1", "my-vg").split()

    def advice(self, code):
        return [row["action"] for row in self.d.get("/nodes/localhost/doctor") if row["code"] == code]

    def test_only_the_disks_of_guests_get_the_flag(self):
        disks, thin = ["snap_vm-100-disk-0_a.qcow2", "vm-100-disk-0.qcow2", "vm-101-disk-0"], "vm-102-disk-0.qcow2"
        for name in "vm-200-disk-0", "vm-201-disk-0", "vm-202-disk-0", "data", *disks:
            self.create(name)
        self.create(thin, "-ky", "--addtag", "storaged-thin")
        run("mkfs.ext4", "-qF", "-L", "my data", self.tmp + "/ext4", "4M")
        with open(self.disk, "r+b") as disk:
            disk.seek(MiB)  # the first LV
            disk.write(Path(self.tmp, "ext4").read_bytes())
        Path(self.root, "etc/fstab").write_text('LABEL="my\\040data" /a ext4 noauto\n/dev/my-vg/vm-201-disk-0 /b ext4 defaults\n'
                                                "/dev/mapper/my--vg-vm--202--disk--0 none swap sw\n#/dev/my-vg/vm-101-disk-0 /c ext4\n")
        self.assertEqual(self.advice("VG_UNPROTECTED"), ["run `pvesm vg protect my-vg`"])
        self.d.pvesm("vg", "protect", "my-vg")
        self.assertEqual((self.flagged(), self.advice("VG_UNPROTECTED")), ([*disks, thin], []))
        self.create("vm-103-disk-0")  # as a node of 0.4.0 does
        self.assertTrue(self.advice("VG_UNPROTECTED"))
        self.d.pvesm("remove", "san")
        self.d.pvesm("vg", "protect", "my-vg", "--off", 1)
        self.assertEqual(self.flagged(), [thin])

    def test_a_guest_that_nothing_would_activate_keeps_its_disk(self):
        self.create("vm-100-disk-0")
        conf = Path(self.root, "etc/pve/nodes/n1/qemu-server/100.conf")
        conf.parent.mkdir(parents=True, exist_ok=True)
        conf.write_text("scsi0: /dev/my-vg/vm-100-disk-0\n")
        self.assertIn("nothing would activate", self.d.pvesm("vg", "protect", "my-vg", check=False).err)
        self.assertEqual(self.flagged(), [])

    def define_guest_in_pool(self, vg):
        """The guest `web` has its disk in libvirt's pool `vms`, which is stopped and has autostart."""
        libvirtd = Libvirtd(self.root, 1)
        self.addCleanup(libvirtd.end)
        libvirtd.start()
        libvirtd.virsh("pool-define-as", "vms", "logical", "--source-name", vg, "--target", f"/dev/{vg}")
        libvirtd.virsh("pool-autostart", "vms")
        xml = Path(self.tmp, "web.xml")
        xml.write_text("<domain type='qemu'><name>web</name><memory unit='MiB'>16</memory><os><type arch='x86_64'>hvm</type></os><devices>"
                       "<disk type='volume'><source pool='vms' volume='vm-100-disk-0'/><target dev='vda'/></disk></devices></domain>")
        libvirtd.virsh("define", xml)

    def start_error(self):
        """Without device-mapper, a start that gets past the pool's check fails at the activation."""
        return self.d.pvesm("guest", "start", "web", check=False).err

    @unittest.skipUnless(has_libvirt(), "needs libvirt")
    def test_libvirts_pool_is_not_started_before_the_disks_have_the_flag(self):
        self.create("vm-100-disk-0")
        self.define_guest_in_pool("my-vg")
        self.assertRegex(self.start_error(), "<source dev='/dev/my-vg/vm-100-disk-0'/>.*pvesm vg protect my-vg")
        self.lockd.lvm("lvchange", "-ky", "my-vg/vm-100-disk-0")
        self.assertNotIn("pool 'vms'", self.start_error())

    @unittest.skipUnless(has_libvirt(), "needs libvirt")
    def test_libvirts_pool_is_not_started_on_a_group_with_locks(self):
        self.lockd.group("locked")
        self.write_config("lvm: locked\n\tvgname locked\n\tshared 1\n")
        self.d.settled("locked", "active")
        self.define_guest_in_pool("locked")
        self.assertIn("would take the locks of other guests' disks", self.start_error())

    @unittest.skipUnless(has_libvirt(), "needs libvirt")
    def test_libvirts_pool_is_started_on_a_local_storage_only_if_no_other_node_uses_the_group(self):
        self.create("vm-100-disk-0")
        self.write_config("lvm: own\n\tvgname my-vg\n\tshared 0\n")
        self.d.settled("own", "active")
        self.define_guest_in_pool("my-vg")
        self.assertNotIn("pool 'vms'", self.start_error())
        self.lockd.lvm("vgchange", "--addtag", "storaged-shared", "my-vg")
        self.assertRegex(self.start_error(), "is stopped.*other nodes can reach its volume group")

    def test_an_interrupted_pvmove_is_reported(self):
        for name in "vm-100-disk-0", "vm-101-disk-0":
            self.create(name)
        self.assertEqual(self.advice("VG_PVMOVE"), [])
        backup = Path(self.tmp, "backup")  # pvmove needs device-mapper, so only its lock on the volume is made here
        self.lockd.lvm("vgcfgbackup", "-f", str(backup), "my-vg")
        backup.write_text(backup.read_text().replace('"VISIBLE"]', '"VISIBLE", "LOCKED"]', 1))
        self.lockd.lvm("vgcfgrestore", "-f", str(backup), "my-vg")
        self.assertRegex(self.d.pvesm("health", "san", check=False).out, "VG_PVMOVE.*: vm-100-disk-0 ")

    def test_doctor_names_the_discards_that_are_left_out(self):
        self.assertEqual(self.advice("LVM_DISCARDS_IGNORED"), [])
        run("install", "-D", "/dev/stdin", self.root + "/etc/lvm/lvm.conf", stdin=b"devices { issue_discards = 1 }\n")
        (advice,) = self.advice("LVM_DISCARDS_IGNORED")
        self.d.pvesm(*advice.split("`")[1].split()[1:])
        self.d.settled("san", "active")
        self.assertEqual(self.advice("LVM_DISCARDS_IGNORED"), [])

    def test_the_status_waits_until_a_changed_group_is_read(self):
        self.d.get(self.d.at("san", "/status"), fresh=1)  # a quick answer, from the worker's cache
        self.d.pvesm("free", "san:vm-999-disk-0", check=False)  # counts as a change, and needs no device-mapper
        self.create("vm-100-disk-0")
        for worker in self.d.workers():
            os.kill(worker, signal.SIGSTOP)  # as slow as a large group
            threading.Timer(0.1, os.kill, (worker, signal.SIGCONT)).start()
        self.assertEqual(self.d.get("/nodes/n1/storage", storage="san")[0]["used"], 4 * MiB)

    def test_the_status_waits_for_a_group_whose_settings_have_changed(self):
        self.check_active_after("set", "san", "--saferemove", "1")

    def test_the_status_waits_for_a_group_that_was_just_added(self):
        self.d.pvesm("remove", "san")
        self.check_active_after("add", "lvm", "san", "--vgname", "my-vg")

    def check_active_after(self, *command):
        begun = time.monotonic()
        self.d.pvesm(*command)
        state = self.d.get("/nodes/n1/storage", storage="san")[0]["state"]
        has_given_up = time.monotonic() - begun >= 1  # only on a very busy machine
        self.assertTrue(state == "active" or has_given_up, state)

    def test_the_mark_is_given_up_while_lvm_waits_for_a_local_lock(self):
        """Another command takes LVM's lock just after this one has seen it free."""
        self.create("vm-100-disk-0")
        marks = Path(self.root, "etc/pve/priv/storaged/vg-writers")
        marks.mkdir(exist_ok=True)
        (marks / "my-vg@other").touch()
        with ThreadPoolExecutor() as pool:
            change = pool.submit(self.d.pvesm, "vg", "protect", "my-vg")
            wait_until(Path(self.root, "run/storaged/vg-writers/my-vg@n1").exists, "the change waits for the other node")
            with open("/run/lock/lvm/V_my-vg:aux", "w", encoding="ascii") as queue:
                fcntl.flock(queue, fcntl.LOCK_EX)
                (marks / "my-vg@other").unlink()
                wait_until(lambda: os.listdir(marks), "it takes the mark")
                wait_until(lambda: not os.listdir(marks), "it gives the mark up")
                self.assertFalse(change.done())
            change.result()
        self.assertEqual(self.flagged(), ["vm-100-disk-0"])


if __name__ == "__main__":
    main(namespace=True)
