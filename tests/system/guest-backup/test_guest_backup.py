#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm guest backup, verify and restore, with a libvirt guest that writes numbers."""
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import unittest

from tests.lib.api import openapi
from tests.lib.base.harness import IS_ASAN, DaemonTest, MiB, main, run, tmpfs, wait_until
from tests.lib.guests.backups import UUID, WithBackups
from tests.lib.guests.libvirtd import PATIENCE, has_libvirt
from tests.lib.guests.moving import LOG

needs_libvirt = unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")


class BackupTest(WithBackups, DaemonTest):
    def refusal(self, *words):
        done = self.d.pvesm(*words, check=False)
        self.assertNotEqual(done.rc, 0, words)
        return done.err

    def redefine(self, old, new):
        xml = pathlib.Path(self.tmp, "web.xml")
        xml.write_text(xml.read_text().replace(old, new, 1))
        self.virsh("define", xml)

    def restart(self, faults=None):
        self.d.kill()
        self.start_daemon(env={"STORAGED_FAULTS": faults} if faults else {})


@needs_libvirt
class Restores(BackupTest):
    def test_a_running_guest_comes_back_with_the_numbers_of_one_instant(self):
        before = self.guest.confirmed()
        upid = self.wait_copying(self.begin_backup(bwlimit=1))
        self.guest.writes()
        during = self.guest.confirmed()
        self.guest.writes()
        self.release(upid)
        self.d.wait_task(upid, PATIENCE)
        backup = self.d.done(upid)
        self.assertRegex(backup, rf"^nas:backup/backup-web-\d{{8}}T\d{{6}}Z-{UUID}.json$")
        self.assertEqual([name.split(".", 1)[1] for name in self.files()], ["json", "vda.qcow2", "vdb.qcow2", "xml"])
        self.assertEqual({path.stat().st_mode & 0o777 for path in self.dump.iterdir()}, {0o600})
        [row] = self.d.get(self.d.at("nas", "/content"))
        self.assertEqual((row["format"], row["size"]), ("libvirt", sum(path.stat().st_size for path in self.dump.iterdir())))
        self.assertIn("verified vdb", self.d.pvesm("guest", "verify", backup).out)
        self.assertFalse(self.is_in_backup())

        self.assertIn("guest web exists on node", self.refusal("guest", "restore", backup, "--storage", "two"))
        self.virsh("destroy", "web")
        self.virsh("undefine", "web")
        for volid in self.volid, self.second:
            self.d.pvesm("free", volid)
        self.assertIn("restored guest web", self.d.pvesm("guest", "restore", backup, "--storage", "two", "--format", "qcow2").out)
        first, second = sorted(self.d.volids("two"))
        self.assertTrue(before <= self.count_numbers(self.read(first)) <= during)
        self.same(self.read(first)[LOG:], self.data[LOG:])
        self.same(self.read(second), self.second_data)
        self.assertEqual((self.definition().findtext("uuid"), self.definition().find("devices/graphics").get("passwd")), (UUID, "secret"))
        self.d.pvesm("guest", "start", "web")
        self.domain_runs_on(first, second)
        self.d.pvesm("notes", backup, "before the upgrade")
        self.d.pvesm("free", backup)
        self.assertEqual(self.files(), [])

    def test_a_stopped_guest_comes_back_with_only_qemu_img_and_virsh(self):
        self.virsh("destroy", "web")
        plain = pathlib.Path(self.tmp, "plain.img")  # on no storage
        plain.write_bytes(os.urandom(MiB))
        disguised = self.d.alloc("one", 100, format="raw", size="4M")  # the guest sees a qcow2 image in it
        run("qemu-img", "convert", "-O", "qcow2", plain, self.d.path(disguised))
        self.virsh("attach-disk", "web", plain, "vdc", "--config")
        self.virsh("attach-disk", "web", self.d.path(disguised), "vdd", "--subdriver", "qcow2", "--config")
        expected = {"vda": self.read(self.volid), "vdb": self.second_data, "vdc": plain.read_bytes(), "vdd": plain.read_bytes()}
        self.d.pvesm("guest", "backup", "web", "--storage", "nas")
        [backup] = self.backups()
        for slot, data in expected.items():
            self.assertTrue(self.read_file(self.file_of(backup, slot + ".qcow2")) == data, slot)
        self.assertEqual(json.loads(self.file_of(backup, "json").read_text())["running"], 0)
        self.virsh("undefine", "web")
        os.unlink(self.d.path(self.volid))
        run("qemu-img", "convert", "-O", "raw", self.file_of(backup, "vda.qcow2"), self.d.path(self.volid))
        self.virsh("define", self.file_of(backup, "xml"))
        self.virsh("start", "web")
        self.guest.writes()

    def test_the_answers_about_a_backup_are_as_described(self):
        backup = self.back_up()
        openapi.watch(self.d)
        self.assertTrue(self.d.get(self.d.at("nas", f"/content/{backup}/layers")))
        self.assertIn("<name>web</name>", str(self.d.get("/nodes/n1/guests/backup-definition", volume=backup)))
        self.d.get("/nodes/n1/guests/restore", volume=backup, storage="one", name="copy")

    def test_a_copy_runs_beside_its_original(self):
        self.virsh("destroy", "web")
        self.redefine("</devices>", """<interface type='user'><mac address='52:54:00:00:00:01'/><model type='virtio'/><rom enabled='no'/>
            </interface></devices>""")
        self.virsh("start", "web")
        backup = self.back_up(**{"exclude-disks": "vdb"})
        original = self.stored()
        self.assertIn("guest web exists", self.refusal("guest", "restore", backup, "--storage", "one", "--name", "web"))
        self.assertIn("invalid name", self.refusal("guest", "restore", backup, "--storage", "one", "--name", "../x"))
        out = self.d.pvesm("guest", "restore", backup, "--storage", "one", "--name", "a <b> & c", "--vmid", "777").out
        self.assertIn("lacks its disk vdb", out)
        copy = self.definition("a <b> & c")
        self.assertNotEqual(copy.findtext("uuid"), UUID)
        self.assertNotEqual(copy.find("devices/interface/mac").get("address"), "52:54:00:00:00:01")
        [disk] = copy.findall("devices/disk[@device='disk']/source")
        self.assertRegex(disk.get("file"), r"/777/vm-777-vda-[0-9a-f]{8}.raw$")
        self.virsh("start", "a <b> & c")
        self.assertEqual(self.stored(), original)
        self.guest.writes()
        self.assertEqual(len(self.restore(backup, "two", **{"disks-only": 1})), 1)
        self.assertEqual(len(self.virsh("list", "--all", "--name").splitlines()), 2)

    def test_a_copy_does_not_write_to_the_files_of_its_original(self):
        self.virsh("destroy", "web")
        files = console, log, bound = [pathlib.Path(self.tmp, name) for name in ("console", "console.log", "serial.socket")]
        self.redefine("</devices>", f"""<serial type='file'><source path='{console}'/><log file='{log}'/></serial>
            <serial type='unix'><source mode='bind' path='{bound}'/></serial>
            <channel type='unix'><source mode='bind' path='{self.tmp}/channel'/><target type='virtio' name='a'/></channel>
            <filesystem type='mount'><source dir='{self.tmp}/pool'/><target dir='data'/></filesystem>
            <hostdev mode='subsystem' type='mdev' model='vfio-pci'><source><address uuid='{UUID}'/></source></hostdev></devices>""")
        backup = self.back_up()
        for file in files:
            file.write_text("the original's")
        out = self.d.pvesm("guest", "restore", backup, "--storage", "one", "--name", "copy").out
        self.assertIn(f"does not get the original's <serial> {console}", out)
        self.assertEqual(re.findall("has the same (.*) as the original", out), [f"<filesystem> {self.tmp}/pool", "<hostdev>", "<commandline>"])
        self.assertEqual([(c.get("type"), c.find("source")) for c in self.definition("copy").findall("devices/channel")], [("unix", None)])
        xml = pathlib.Path(self.tmp, "copy.xml")
        xml.write_text(re.sub(r"(?s)<(filesystem|hostdev) .*?</\1>", "", self.virsh("dumpxml", "copy")))
        self.virsh("define", xml)
        self.virsh("start", "copy")
        self.assertEqual([file.read_text() for file in files], ["the original's"] * 3)

        self.virsh("undefine", "web")
        self.assertNotIn("original", self.d.pvesm("guest", "restore", backup, "--storage", "one").out)
        self.assertEqual(self.definition().find("devices/serial/source").get("path"), str(console))

    def test_uefi_variables_and_tpm_state_come_back_and_replace_nothing(self):
        def variables(name):
            return pathlib.Path(self.root + self.definition(name).findtext("os/nvram"))
        self.virsh("destroy", "web")
        for name in "code", "blank":
            pathlib.Path(self.tmp, name).write_bytes(bytes(1 << 17))
        self.redefine("</os>", f"""<loader readonly='yes' type='pflash'>{self.tmp}/code</loader>
            <nvram template='{self.tmp}/blank'>/var/lib/libvirt/qemu/nvram/web_VARS.fd</nvram></os><features><acpi/></features>""")
        variables("web").write_bytes(saved := os.urandom(1 << 17))
        self.virsh("start", "web", "--paused")
        running = self.back_up()
        self.assertEqual(self.file_of(running, "nvram").read_bytes(), saved)
        self.virsh("destroy", "web")
        has_tpm = bool(shutil.which("swtpm"))
        tpm = pathlib.Path(self.root, "var/lib/libvirt/swtpm", UUID, "tpm2/tpm2-00.permall")
        if has_tpm:
            self.redefine("</devices>", "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm></devices>")
            tpm.parent.mkdir(parents=True)
            tpm.write_bytes(b"sealed keys")
        backup = self.back_up()
        original = variables("web")
        original.write_bytes(later := os.urandom(1 << 17))
        self.virsh("undefine", "web", "--keep-nvram", "--keep-tpm")
        if has_tpm:
            tpm.write_bytes(b"newer keys")
            self.assertIn("another state of the guest's TPM", self.refusal("guest", "restore", backup, "--storage", "one"))
            self.assertEqual((tpm.read_bytes(), self.d.volids("one")), (b"newer keys", [self.volid]))
            tpm.unlink()
        self.restore(backup, "one")
        self.assertEqual((variables("web").read_bytes(), original.read_bytes()), (saved, later))
        if has_tpm:
            self.assertEqual(tpm.read_bytes(), b"sealed keys")

    # Guarantee: true-copies
    def test_damage_is_found_and_nothing_is_restored_from_it(self):
        backup = self.back_up()
        image, xml = self.file_of(backup, "vdb.qcow2"), self.file_of(backup, "xml")
        good = {path: path.read_bytes() for path in (image, xml, self.file_of(backup, "json"))}
        damages = {
            "has the checksum": lambda: run("qemu-io", "-f", "qcow2", "-c", "write -P 9 5M 512", image),
            "stands alone": lambda: run("qemu-img", "rebase", "-u", "-F", "raw", "-b", self.tmp + "/data", image),
            "bytes instead of": lambda: os.truncate(image, MiB),
            "No such file": image.unlink,
            ".xml has the checksum": lambda: xml.write_text("<domain/>"),
            "not a valid manifest": lambda: self.file_of(backup, "json").write_text("{}"),
        }
        for words, damage in damages.items():
            damage()
            restore = self.d.pvesm("guest", "restore", backup, "--storage", "one", "--name", "copy", check=False)
            self.assertNotEqual(restore.rc, 0)
            self.assertIn(words, restore.err)
            self.assertNotIn("removed later", restore.out + restore.err)
            self.assertEqual((self.d.volids("one"), self.virsh("list", "--all", "--name")), ([self.volid], "web"))
            self.assertEqual([row["format"] for row in self.d.get(self.d.at("nas", "/content"))], ["invalid"], words)
            self.assertIn("the backup is damaged", self.refusal("guest", "verify", backup))
            for path, data in good.items():
                path.write_bytes(data)
            self.d.pvesm("guest", "verify", backup)
            self.assertEqual([row["format"] for row in self.d.get(self.d.at("nas", "/content"))], ["libvirt"])

    def test_refusals(self):
        self.d.add_dir("isos", content="iso")
        self.assertIn("add 'backup' to its content", self.refusal("guest", "backup", "web", "--storage", "isos"))
        self.assertIn("does not exist", self.refusal("guest", "backup", "web", "--storage", "gone"))
        self.virsh("destroy", "web")
        self.virsh("attach-disk", "web", self.d.path(self.d.alloc("one", 100, format="raw")), "vdc", "--mode", "shareable", "--config")
        self.assertIn("its disk vdc is shared", self.refusal("guest", "backup", "web", "--storage", "nas"))
        self.assertEqual(self.files(), [])
        backup = self.back_up(**{"exclude-disks": "vdc"})
        self.assertIn("is not the backup of a libvirt guest", self.refusal("guest", "restore", self.volid, "--storage", "one"))
        self.assertIn("can't take new disks", self.refusal("guest", "restore", backup, "--storage", "nas", "--name", "x"))
        self.assertIn("several files", self.refusal("export", backup, "raw+size", self.tmp + "/stream"))
        self.assertIn("can't be converted", self.refusal("move", backup, "one", "--format", "raw"))
        self.assertIn("does not hold content 'backup'", self.refusal("move", backup, "isos"))
        self.assertIn("can't be copied", self.refusal("copy", backup, "one"))
        self.d.put(self.d.at("nas", "/content/" + backup), protected=1)
        self.assertIn("is protected", self.refusal("free", backup))
        self.d.pvesm("guest", "verify", backup)


@needs_libvirt
class GuestComesFirst(BackupTest):
    def copying_worker(self):
        """The qemu-nbd that writes to the backup's file."""
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                words = (process / "cmdline").read_text()
            except OSError:
                continue
            if "qemu-nbd" in words and str(self.dump) in words:
                return int(process.name)
        return None

    def test_a_hanging_target(self):
        upid = self.wait_copying(self.begin_backup(bwlimit=1))
        os.kill(self.copying_worker(), signal.SIGSTOP)
        self.release(upid)
        for _ in range(3):
            self.guest.writes()
        self.assertIn("a backup is running", self.refusal("guest", "backup", "web", "--storage", "nas"))
        self.assertEqual(self.backups(), [])
        self.d.delete(self.d.task(upid))
        self.assertIn("interrupt", self.failure(upid))
        self.assertFalse(self.is_in_backup())
        self.wait_clean()
        self.assertEqual(self.files(), [])
        self.back_up()

    def test_a_full_target(self):
        with tmpfs(str(self.dump), "1m"):
            self.assertIn("No space left", self.refusal("guest", "backup", "web", "--storage", "nas"))
            self.assertEqual((self.files(), self.is_in_backup()), ([], False))
        self.guest.writes()

    def small_scratch(self):
        self.virsh("destroy", "web")
        self.libvirtd.stop()
        self.enterContext(tmpfs(self.libvirtd.top + "/lib/libvirt/images", "1056m"))
        self.libvirtd.start()
        self.addCleanup(self.crash_libvirt)
        self.write(self.volid, 0, LOG)  # holes would take no space in the scratch file
        self.boot(self.volid, self.second)
        return pathlib.Path(self.libvirtd.top, "lib/libvirt/images/filler")

    def test_the_scratch_space_runs_out(self):
        filler = self.small_scratch()
        upid = self.wait_copying(self.begin_backup(bwlimit=1))
        run("fallocate", "-l", "64M", filler)
        self.assertIn("less than 1 GiB", self.failure(upid))
        self.assertEqual((self.files(), self.is_in_backup(), self.virsh("domstate", "web")), ([], False, "running"))
        self.guest.writes()

    def test_the_scratch_space_fills_while_storaged_is_dead(self):
        self.small_scratch()
        self.wait_copying(self.begin_backup(bwlimit=1))
        self.d.kill()
        scratch = self.libvirtd.top + "/lib/libvirt/images"
        used = shutil.disk_usage(scratch).used
        run("mount", "-o", f"remount,size={used}", scratch)
        # The guest's own writes reach a new cluster of the scratch file within seconds.
        wait_until(lambda: self.virsh("domstate", "web") == "paused", "the full scratch file pauses the guest", PATIENCE, 0.2)
        self.start_daemon()
        self.guest.writes()
        self.wait_clean()
        self.assertEqual((self.files(), self.is_in_backup()), ([], False))
        self.power_off(self.volid)

    def test_a_start_cancels_the_backup_of_a_stopped_guest(self):
        self.virsh("destroy", "web")
        for slot in "vda", "vdb":
            upid = self.wait_copying(self.begin_backup(bwlimit=1, **{"exclude-disks": slot}))
            self.assertIn("is being read by a task", self.refusal("resize", self.second if slot == "vda" else self.volid, "+1M"))
            self.virsh("start", "web")
            self.assertIn("given way", self.failure(upid))
            self.guest.writes()
            self.virsh("destroy", "web")
        self.wait_clean()
        self.assertEqual(self.files(), [])

    def test_another_tools_backup_is_left_alone(self):
        xml = pathlib.Path(self.tmp, "backup.xml")
        xml.write_text(f"""<domainbackup mode='pull'><server transport='unix' socket='{self.tmp}/nbd'/>
            <disks><disk name='vdb' type='file'><scratch file='{self.tmp}/scratch'/></disk></disks></domainbackup>""")
        self.virsh("backup-begin", "web", xml)
        self.assertIn("a backup is running", self.refusal("guest", "backup", "web", "--storage", "nas"))
        self.assertTrue(self.is_in_backup())


@needs_libvirt
class Crashes(BackupTest):
    def crash(self, point, begin):
        """Begins a task that kills storaged or one of its workers, and then restarts storaged."""
        self.restart(point)
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.assertNotEqual(self.failure(begin()), "OK", point)
        self.restart()
        self.wait_clean()

    # Guarantee: true-copies
    def test_a_backup_is_whole_or_gone(self):
        complete = 0
        points = ["backup.claimed=kill", "guest.libvirt.before.export-begin=kill", "export.guest.begun=kill", "backup.writing=kill",
                  "guest.libvirt.before.export-end=kill", "backup.copied=kill", "backup.verified=kill",
                  *(f"backup.renamed=kill@{n}" for n in (1, 3, 4)), "backup.published=kill"]
        for point in points:
            self.crash(point, self.begin_backup)
            wait_until(lambda: not self.is_in_backup(), "libvirt's backup has ended", PATIENCE)
            complete += point in ("backup.renamed=kill@4", "backup.published=kill")
            self.assertEqual((len(self.backups()), len(self.files())), (complete, 4 * complete), point)
            self.guest.writes()
        for backup in self.backups():
            self.d.pvesm("guest", "verify", backup)

    def test_the_node_dies_during_a_backup(self):
        self.wait_copying(self.begin_backup(bwlimit=1))
        self.d.kill()
        self.crash_libvirt()
        self.assertEqual({os.path.splitext(name)[1] for name in self.files()}, {".claim", ".partial"})
        self.libvirtd.start()
        self.start_daemon()
        self.wait_clean()
        self.assertEqual(self.files(), [])
        self.virsh("start", "web")
        self.back_up()

    # Guarantee: true-copies
    def test_a_restore_is_whole_or_gone(self):
        def begin():
            return self.d.post("/nodes/localhost/guests/restore", volume=backup, storage="one", name="copy")
        backup = self.back_up()
        for point in "dir.import.written=kill", "restore.imported=kill", "restore.imported=kill@2":
            self.crash(point, begin)
            self.assertEqual((self.d.volids("one"), self.virsh("list", "--all", "--name")), ([self.volid], "web"), point)
        self.crash("restore.defined=kill", begin)
        self.assertEqual(len(self.d.volids("one")), 3)
        self.virsh("start", "copy")

    def test_a_half_removed_backup_does_not_look_complete(self):
        backup = self.back_up()
        self.crash("dir.free.backup-file=kill", lambda: self.d.delete(self.d.at("nas", "/content/" + backup)))
        self.assertEqual([row["format"] for row in self.d.get(self.d.at("nas", "/content"))], ["invalid"])
        self.d.pvesm("free", backup)
        self.assertEqual(self.files(), [])


if __name__ == "__main__":
    main(namespace=True)
