#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm guest export, snapshot, start and stop, with a libvirt guest that writes."""
import concurrent.futures
import os
import pathlib
import re
import shutil
import unittest

from tests.lib.base.harness import IS_ASAN, DaemonTest, main, run, tmpfs, wait_until
from tests.lib.guests.libvirtd import PATIENCE, has_libvirt
from tests.lib.guests.libvirtguest import WithLibvirt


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
        self.assertIn("fda is not in the export", self.d.pvesm("guest", "export", "web", self.backup).out)
        names = sorted(os.listdir(self.backup))
        self.assertRegex(" ".join(names), r"^domain.xml vda-(\d{8}-\d{6}).qcow2 vdb-\1.qcow2$")
        self.assertIn("not empty", self.refusal(self.backup))
        self.d.pvesm("guest", "stop", "web")
        self.assertIn("not running", self.refusal(self.tmp + "/other"))
        run("qemu-img", "convert", f"{self.backup}/{names[1]}", self.d.path(self.volid))
        self.has_all(self.volid, confirmed, self.data)
        self.d.pvesm("guest", "start", "web")
        self.virsh("destroy", "web")
        self.d.pvesm("free", self.volid, "--force")
        self.virsh("define", self.backup + "/domain.xml")
        self.assertIn("part of an export", self.libvirtd.virsh("start", "web", check=False).err)
        self.d.pvesm("guest", "move", "web", "two")
        self.virsh("start", "web")
        self.guest.writes()

    def test_a_restored_guest_leaves_the_export_with_its_uefi_variables(self):
        def variables():
            return pathlib.Path(self.root + re.search(r">(.*)</nvram>", self.stored())[1])
        self.virsh("destroy", "web")
        for name in "code", "blank":
            pathlib.Path(self.tmp, name).write_bytes(bytes(1 << 17))
        pathlib.Path(self.tmp, "vars").write_bytes(data := b"v" * (1 << 17))
        xml = pathlib.Path(self.tmp, "web.xml")
        xml.write_text(xml.read_text().replace("</os>", f"""<loader readonly='yes' type='pflash'>{self.tmp}/code</loader>
            <nvram template='{self.tmp}/blank'>{self.tmp}/vars</nvram></os><features><acpi/></features>"""))
        self.virsh("define", xml)
        self.virsh("start", "web", "--paused")
        self.assertIn("UEFI variables of a running guest", self.d.pvesm("guest", "move", "web", "two", check=False).err)
        self.d.pvesm("guest", "export", "web", self.backup)
        self.virsh("destroy", "web")
        self.virsh("define", self.backup + "/domain.xml")
        self.d.pvesm("guest", "move", "web", "two")
        shutil.rmtree(self.backup)
        self.virsh("start", "web", "--paused")
        self.assertEqual(variables().read_bytes(), data)

    def test_a_restored_guest_has_its_read_only_disk(self):
        self.virsh("destroy", "web")
        run("truncate", "-s", "1M", seed := self.tmp + "/seed.img")
        self.virsh("attach-disk", "web", seed, "vdc", "--mode", "readonly", "--config")
        self.virsh("start", "web", "--paused")
        self.d.pvesm("guest", "export", "web", self.backup)
        self.virsh("destroy", "web")
        os.unlink(seed)
        shutil.move(self.backup + "/domain.xml", self.tmp)  # what is left is no export
        self.virsh("create", self.tmp + "/domain.xml", "--paused")

    def test_one_large_write_does_not_fill_the_scratch(self):
        self.virsh("destroy", "web")
        self.libvirtd.stop()
        self.enterContext(tmpfs(self.libvirtd.top + "/lib/libvirt/images", "1056m"))
        self.libvirtd.start()
        large = self.d.alloc("two", 100, format="raw", size="1536M")
        run("qemu-io", "-f", "raw", "-t", "unsafe", *(f"-cwrite -P 7 {mib}M 32M" for mib in range(0, 1536, 32)), self.d.path(large))
        self.boot(self.volid, large)
        tool = pathlib.Path(self.tmp, "qemu-img")  # a target that hangs until the backup is over
        real = shutil.copy("/usr/bin/qemu-img", self.tmp + "/real-qemu-img")
        tool.write_text(f'#!/bin/sh\n[ "$1" = convert ] || exec {real} "$@"\n'
                        f": > {self.tmp}/copying; while [ -e {self.tmp}/copying ]; do sleep 0.1; done; exit 1\n")
        tool.chmod(0o755)
        self.d.stop()
        self.start_daemon(wrapper=("unshare", "-m", "--propagation", "slave", "sh", "-c", f'mount --bind {tool} /usr/bin/qemu-img; exec "$@"', "sh"))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            refusal = pool.submit(self.refusal, self.backup)
            wait_until(pathlib.Path(self.tmp, "copying").exists, "the copy has begun", PATIENCE)
            self.virsh("qemu-monitor-command", "web", "--hmp", 'qemu-io -d /machine/peripheral/virtio-disk1/virtio-backend "write -z 0 1536M"')
            os.unlink(self.tmp + "/copying")
            self.assertIn("less than 1 GiB", refusal.result())
        run("qemu-io", "-f", "raw", "-rU", "-cread -P 0 1535M 1M", self.d.path(large))
        self.assertEqual(os.listdir(self.backup), [])
        self.guest.writes()

    def test_a_guest_with_an_io_thread_survives(self):
        xml = pathlib.Path(self.tmp, "web.xml")
        plain = xml.read_text().replace("<devices>", "<iothreads>1</iothreads><devices>")
        scsi = "<controller type='scsi' model='virtio-scsi'><driver iothread='1'/></controller></devices>"
        for n, text in enumerate((plain.replace(" cache=", " iothread='1' cache="), plain.replace("'vdb'", "'sdb'").replace("</devices>", scsi))):
            self.virsh("destroy", "web")
            xml.write_text(text)
            self.virsh("create", xml, "--paused")
            self.assertRegex(self.refusal(self.backup + str(n)), "^$|has an I/O thread")
            self.virsh("qemu-monitor-command", "web", "--hmp", "info status")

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


@unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")
class InPlace(WithLibvirt, DaemonTest):
    def setUp(self):
        super().setUp()
        self.d.pvesm("move", self.volid, "two", "--format", "qcow2")
        self.volid, self.second = self.d.volids("two")[0], self.d.alloc("two", 100, format="qcow2", size="16M")
        self.boot(self.volid, self.second)

    def snapshot(self, verb, *name, check=True):
        return self.d.pvesm("guest", "snapshot", verb, "web", *name, check=check)

    def test_a_long_pause_is_refused(self):
        self.virsh("destroy", "web")
        self.boot(self.volid, self.d.alloc("two", 100, format="qcow2", size="130G"))
        self.assertIn("too large for a short pause", self.snapshot("add", "new", check=False).err)

    def test_a_crash_leaves_no_partial_snapshot(self):
        for survives in True, False:
            self.d.stop()
            self.start_daemon(env={"STORAGED_FAULTS": "snap.disk=kill@2"})
            self.snapshot("add", "half", check=False)
            self.d.wait_dead()
            if not survives:
                self.virsh("destroy", "web")
            self.start_daemon()
            wait_until(lambda: not self.snapshot("list", "--output-format", "json").json, "it is removed", 60, 0.5)
            if survives:
                self.guest.writes()

    def test_the_files_of_snapshots_are_read_only_and_can_still_be_merged(self):
        def modes():
            return [os.stat(path).st_mode & 0o222 for path in sorted(folder.glob("snap-*"))]

        pathlib.Path(self.root, "etc/libvirt/qemu.conf").write_text('user = "nobody"\n')
        self.d.pvesm("add", "dir", "chain", "--path", self.tmp + "/chain", "--content", "images", "--snapshot-as-volume-chain", "1")
        volid = self.d.alloc("chain", 200, format="qcow2")
        folder = pathlib.Path(self.d.path(volid)).parent
        for name in "aa", "bb", "cc":
            self.d.pvesm("snapshot", "add", volid, name)
        self.assertEqual(modes(), [0, 0, 0])
        for name in "aa", "bb", "cc":
            self.d.pvesm("snapshot", "remove", volid, name)
            self.assertNotIn(0o200, modes())
        self.assertTrue(os.stat(self.d.path(volid)).st_mode & 0o200)

    def test_a_chain_gets_no_inner_snapshot(self):
        self.virsh("destroy", "web")
        path = self.d.get("/storage/two")["path"]
        for has_chains in "10":
            self.d.pvesm("remove", "two")
            self.d.pvesm("add", "dir", "two", "--path", path, "--content", "images", "--snapshot-as-volume-chain", has_chains)
            self.snapshot("add", "old" + has_chains)
        self.virsh("start", "web")
        self.assertIn("stop the guest", self.snapshot("add", "new", check=False).err)

    def test_libvirts_own_snapshots_are_not_removed(self):
        self.virsh("destroy", "web")
        self.snapshot("add", "ours")
        for name in "monday", "tuesday":
            self.virsh("snapshot-create-as", "web", name)
        for name in "monday", "tuesday":
            self.assertIn("virsh snapshot-delete", self.snapshot("remove", name, check=False).err)
            self.assertIn("virsh snapshot-delete", self.d.pvesm("snapshot", "remove", self.second, name, check=False).err)
        self.snapshot("remove", "ours")
        for name in "monday", "tuesday":
            self.virsh("snapshot-revert", "web", name)
            self.virsh("snapshot-delete", "web", name)

    def test_refusals_name_the_real_obstacle(self):
        self.virsh("suspend", "web")
        self.assertIn("but paused", self.d.pvesm("guest", "start", "web", check=False).err)
        self.virsh("backup-begin", "web", self.describe_backup())
        self.assertIn("a backup is running", self.d.pvesm("resize", self.second, "+16M", check=False).err)
        self.virsh("domjobabort", "web")
        wait_until(lambda: "Backup" not in self.virsh("domjobinfo", "web"), "the backup ends")
        later = self.d.path(self.d.alloc("two", 100, format="qcow2"))
        self.virsh("attach-disk", "web", later, "vdc", "--subdriver", "qcow2", "--config")
        self.assertIn("attached only at the next start", self.snapshot("add", "first", check=False).err)

    def describe_backup(self):
        xml = pathlib.Path(self.tmp, "backup.xml")
        xml.write_text(f"""<domainbackup mode='pull'><server transport='unix' socket='{self.tmp}/nbd'/>
            <disks><disk name='vdb' type='file'><scratch file='{self.tmp}/scratch'/></disk></disks></domainbackup>""")
        return xml

    def test_a_disk_with_snapshots_of_libvirt_grows(self):
        self.virsh("snapshot-create-as", "web", "old")
        self.d.pvesm("resize", self.second, "+16M")
        self.assertIn(str(32 << 20), self.virsh("domblkinfo", "web", "vdb"))
        self.guest.writes()

    def test_snapshots_and_a_larger_disk(self):
        self.d.pvesm("resize", self.second, "+16M")
        self.assertIn(str(32 << 20), self.virsh("domblkinfo", "web", "vdb"))
        self.assertIn("can't be shrunk", self.d.pvesm("resize", self.second, "8M", check=False).err)
        confirmed = self.guest.confirmed()
        for verb, name in ("add", "first"), ("add", "second"), ("remove", "second"):
            self.snapshot(verb, name)
            self.guest.writes()
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "snap.paused=kill"})
        self.snapshot("add", "third", check=False)
        self.assertEqual(self.virsh("domstate", "web"), "paused")
        self.d.kill()
        self.start_daemon()
        self.guest.writes()
        self.assertEqual([(s["name"], s["complete"]) for s in self.snapshot("list", "--output-format", "json").json], [("first", 1)])
        self.d.pvesm("guest", "stop", "web")
        latest = self.read(self.volid)
        self.snapshot("rollback", "first")
        self.assertNotEqual(self.read(self.volid), latest)
        self.has_all(self.volid, confirmed, self.data)
        self.d.pvesm("guest", "start", "web")
        self.guest.writes()


if __name__ == "__main__":
    main(namespace=True)
