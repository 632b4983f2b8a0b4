#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Guests as people have them. Each kind goes through the commands that read or rewrite a definition, and must still start with its data."""
import json
import os
import re
import shutil
import signal
import socket
import unittest
import xml.etree.ElementTree as ET
from pathlib import Path

from tests.lib.base.harness import IS_ASAN, DaemonTest, children_of, is_stopped, main, run, start_time, wait_until
from tests.lib.guests.libvirtd import PATIENCE, Libvirtd, has_libvirt

DOMAIN = """<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'><name>{name}</name><memory unit='MiB'>32</memory>
<os><type arch='x86_64' machine='{machine}'>hvm</type>{os}</os><features><acpi/></features>
<devices>{devices}<controller type='usb' model='none'/><memballoon model='none'/></devices>
<qemu:commandline><qemu:env name='STORAGED_ROOT' value='{root}'/></qemu:commandline></domain>"""
SECRET = "6a1f0c52-3b7e-4d19-8c44-0e5d2b9a7f01"
KEY = "secret,id=key,data=made-up"
ENCRYPTION = f"<encryption format='luks'><secret type='passphrase' uuid='{SECRET}'/></encryption>"


def format_of(path):
    return "qcow2" if path.endswith(".qcow2") else "raw"


def disk(path, target="dev='vda'", more="", inside=""):
    return (f"<disk type='file' device='disk'><driver type='{format_of(path)}'/><source file='{path}'>{inside}</source>{more}"
            f"<target {target}/></disk>")


def listed(path):
    return f"<backingStore type='file'><format type='{format_of(path)}'/><source file='{path}'/><backingStore/></backingStore>"


def fill(path, pattern, at="0"):
    run("qemu-io", "-f", format_of(path), "-c", f"write -P {pattern} {at} 1M", path)
    return path


def image(path, *options):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    run("qemu-img", "create", "-q", "-f", format_of(path), *options, path, "8M")
    return path


@unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")
class WithGuests(DaemonTest):
    def setUp(self):
        super().setUp()
        for name, content in (("one", "images"), ("two", "images"), ("nas", "backup")):
            self.d.add_dir(name, content=content)
        self.libvirtd = Libvirtd(self.root, 1)
        self.addCleanup(self.libvirtd.end)
        self.libvirtd.start()
        os.makedirs(self.libvirtd.top + "/lib/libvirt/images")
        self.vmid = 100

    def virsh(self, *words):
        return self.libvirtd.virsh(*words).out.strip()

    def guest(self, *words, check=True):
        r = self.d.pvesm("guest", *words, check=check, timeout=PATIENCE)
        r.text = r.out + r.err
        return r

    def refused(self, text, *words):
        r = self.guest(*words, check=False)
        self.assertNotEqual(r.rc, 0, r.text)
        self.assertIn(text, r.text)

    def define(self, name, devices, machine="pc", os_part=""):
        Path(self.tmp, "new.xml").write_text(DOMAIN.format(name=name, devices=devices, machine=machine, os=os_part, root=self.root))
        self.virsh("define", self.tmp + "/new.xml")

    def volume_path(self, fmt="qcow2"):
        self.vmid += 1
        return f"{self.d.get('/storage/one')['path']}/images/{self.vmid}/vm-{self.vmid}-disk-0.{fmt}"

    def volume(self, fmt="qcow2"):
        return fill(image(self.volume_path(fmt)), 5)

    def definition(self, name, *options):
        return ET.fromstring(self.virsh("dumpxml", *options, name))

    def disks(self, name, *options):
        return self.definition(name, *options).findall("devices/disk[@device='disk']")

    def assert_has_data(self, name):
        """Asks QEMU itself, so that the layers are those that libvirt has opened."""
        self.virsh("start", "--paused", name)
        for element in self.disks(name)[:1]:
            node = f"libvirt-{element.find('source').get('index')}-format"
            self.virsh("qemu-monitor-command", name, "--hmp", f'qemu-io {node} "read -P 5 0 1M"')
            pid = Path(self.libvirtd.top, f"run/libvirt/qemu/{name}.pid").read_text()
            log = Path(f"/proc/{pid}/root/var/log/libvirt/qemu/{name}.log")
            wait_until(lambda log=log: "read 1048576/1048576" in log.read_text().rsplit("starting up", 1)[-1], f"QEMU reads {node}", PATIENCE)
            self.assertNotIn("verification failed", log.read_text())
        self.virsh("destroy", name)

    def back_up(self, name):
        self.said = self.guest("backup", name, "--storage", "nas").text
        return self.said.split("'")[-2]

    def add_secret(self, usage):
        Path(self.tmp, "secret.xml").write_text(f"<secret private='yes'><uuid>{SECRET}</uuid>{usage}</secret>")
        Path(self.tmp, "value").write_text("made-up")
        self.virsh("secret-define", self.tmp + "/secret.xml")
        self.virsh("secret-set-value", SECRET, "--file", self.tmp + "/value", "--plain")

    def assert_no_volumes(self, storage):
        self.assertEqual(self.d.volids(storage), [])


class Kinds(WithGuests):
    def go_through(self, devices, refuses_move=None, **more):
        self.define("web", devices, **more)
        self.assert_has_data("web")
        stopped = self.back_up("web")
        self.assertIn("<name>web</name>", self.d.pvesm("extractconfig", stopped).out)
        self.virsh("start", "web")
        running = self.back_up("web")
        if self.disks("web"):
            self.guest("export", "web", self.tmp + "/export")
        self.virsh("destroy", "web")
        for name, backup in (("stopped", stopped), ("running", running)):
            self.assertIn("restored guest", self.guest("restore", backup, "--storage", "two", "--name", name).text)
            self.assert_has_data(name)
        self.guest("clone", "web", "clone", "--storage", "two")
        self.assert_has_data("clone")
        if self.disks("web"):
            move = "move", "web", "two", "--format", "raw"
            if refuses_move:
                self.refused(refuses_move, *move)
            else:
                self.guest(*move)
            self.assert_has_data("web")
            self.guest("disk", "add", "web", "--storage", "one", "--size", "8M")
            added = self.disks("web")[-1].find("target")
            self.assertEqual(added.get("bus"), self.disks("web")[0].find("target").get("bus"))
            self.guest("disk", "resize", "web", added.get("dev"), "+8M")
            self.assert_has_data("web")
            self.guest("disk", "remove", "web", added.get("dev"), "--free")
        self.assert_has_data("web")

    def test_a_volume_whose_base_is_only_in_the_definition(self):
        base = fill(image(self.tmp + "/base.raw"), 5)
        self.go_through(disk(image(self.volume_path()), more=listed(base)), "only the running guest knows")
        self.assertIn("whose data a copy would lack", self.d.pvesm("copy", self.d.volids("one")[0], "two", check=False).err)

    def test_a_file_whose_header_names_another_base(self):
        right, wrong = fill(image(self.tmp + "/right.raw"), 5), fill(image(self.tmp + "/wrong.raw"), 6)
        self.go_through(disk(image(self.tmp + "/top.qcow2", "-b", wrong, "-F", "raw"), more=listed(right)), "only the running guest knows")

    def test_a_file_whose_base_is_only_in_the_definition(self):
        base = fill(image(self.tmp + "/base.qcow2"), 5)
        self.go_through(disk(image(self.tmp + "/top.qcow2"), more=listed(base)), "only the running guest knows")

    def test_an_overlay_of_a_cloud_image(self):
        base = fill(image(self.tmp + "/base-debian.qcow2"), 5)
        self.go_through(disk(image(self.volume_path(), "-b", base, "-F", "qcow2")), "qemu-img")

    def test_an_external_data_file(self):
        self.go_through(disk(fill(image(self.volume_path(), "-o", f"data_file={self.tmp}/data"), 5)), "keeps its data in another file")

    def test_sata_on_q35(self):
        self.go_through(disk(self.volume(), "dev='sda' bus='sata'"), machine="q35")

    def test_ide(self):
        self.go_through(disk(self.volume("raw"), "dev='hda' bus='ide'"))

    def test_scsi_with_options_of_qcow2(self):
        element = disk(self.volume(), "dev='sda' bus='scsi'").replace(
            "<driver type='qcow2'/>", "<driver type='qcow2'><metadata_cache><max_size>1048576</max_size></metadata_cache></driver>")
        self.go_through(element + "<controller type='scsi' model='virtio-scsi'/>")

    def test_no_disk(self):
        self.go_through("")


class Restores(WithGuests):
    def test_a_lost_guest_comes_back_as_it_was(self):
        self.define("web", disk(self.volume()))
        self.virsh("autostart", "web")
        uuid, backup = self.virsh("domuuid", "web"), self.back_up("web")
        self.guest("restore", backup, "--storage", "two", "--name", "copy")
        self.virsh("undefine", "web")
        self.guest("restore", backup, "--storage", "two", "--name", "web")
        self.assertEqual(self.virsh("domuuid", "web"), uuid)
        self.assertEqual(self.virsh("list", "--all", "--autostart", "--name"), "web")
        self.guest("snapshot", "add", "web", "s1")
        self.virsh("domrename", "web", "broken")
        self.guest("restore", backup, "--storage", "two", "--name", "web")
        self.assertNotEqual(self.virsh("domuuid", "web"), uuid)

    def test_a_long_list_of_excluded_disks_becomes_a_digest(self):
        slots = [f"vd{letter}" for letter in "abcdefghijklmnop"]
        self.define("web", "".join(disk(image(f"{self.tmp}/{slot}.raw"), f"dev='{slot}'") for slot in slots))
        self.d.pvesm("backup-job", "add", "night", "--schedule", "yearly", "--storage", "nas", "--all", "1",
                     "--exclude-disks", ",".join(f"web:{slot}" for slot in slots[1:]))
        wait_until(lambda: "current" in self.d.pvesm("backup-job", "check").out, "the backup counts", PATIENCE, 0.2)
        [backup] = self.d.get(self.d.at("nas", "/content"))
        self.assertRegex(backup["volid"], r"-without-[0-9a-f]{40}.json$")

    def test_a_backup_without_disks_displaces_none_with_data(self):
        self.define("web", disk(self.volume()))
        backup = self.back_up("web")
        self.guest("disk", "remove", "web", "vda", "--free")
        self.back_up("web")
        self.d.pvesm("prune-backups", "nas", "--keep-last", "1")
        self.guest("verify", backup)

    # Guarantee: true-reports
    def test_what_the_node_lacks_is_named_before_the_copy(self):
        Path(self.tmp, "kernel").touch()
        self.define("web", disk(self.volume()), os_part=f"<kernel>{self.tmp}/kernel</kernel>")
        backup = self.back_up("web")
        os.unlink(self.tmp + "/kernel")
        said = self.guest("restore", backup, "--storage", "two", "--name", "copy").text
        self.assertIn("can't start yet: there is no file", said)
        self.assertNotIn("restored guest", said)

    def test_a_copy_runs_beside_its_original(self):
        seed = "<disk type='volume' device='cdrom'><source pool='gone' volume='seed.iso'/><target dev='hdc'/></disk>"
        self.define("web", disk(self.volume()) + seed + "<graphics type='vnc' websocket='5731' listen='127.0.0.1'/>")
        self.guest("restore", self.back_up("web"), "--storage", "two", "--name", "copy")
        self.assertEqual(self.definition("copy").find("devices/graphics").get("websocket"), "-1")
        self.assert_has_data("copy")

    def test_a_tap_device_of_the_original_is_named(self):
        self.define("web", disk(self.volume()) + "<interface type='ethernet'><target dev='tap7' managed='no'/></interface>")
        said = self.guest("restore", self.back_up("web"), "--storage", "two", "--name", "copy").text
        self.assertIn("the same <interface> tap7 as the original", said)

    def test_stateless_uefi_has_no_variables_to_save(self):
        loader = image(self.tmp + "/code.raw")
        self.define("web", disk(self.volume()), "q35", f"<loader readonly='yes' type='pflash' stateless='yes'>{loader}</loader>")
        self.virsh("start", "--paused", "web")
        self.back_up("web")

    @unittest.skipUnless(shutil.which("swtpm"), "needs swtpm")
    def test_the_secret_of_a_tpm_is_named_and_needed(self):
        self.add_secret("<usage type='vtpm'><name>tpm</name></usage>")
        self.define("web", disk(self.volume()) + f"<tpm><backend type='emulator' version='2.0'><encryption secret='{SECRET}'/></backend></tpm>")
        backup = self.back_up("web")
        self.assertIn(f"needs libvirt's secret '{SECRET}'", self.said)
        self.d.pvesm("backup-job", "add", "night", "--schedule", "yearly", "--storage", "nas", "--all", "1")
        wait_until(lambda: SECRET in self.d.pvesm("doctor", check=False).out, "doctor names the secret", PATIENCE, 0.3)
        self.virsh("secret-undefine", SECRET)
        self.refused(f"no secret '{SECRET}'", "restore", backup, "--storage", "two", "--name", "copy")
        self.assert_no_volumes("two")
        self.guest("restore", backup, "--storage", "two", "--disks-only")

    def test_luks_stays_encrypted(self):
        self.add_secret("")
        plain = fill(image(self.tmp + "/plain.raw"), 5)
        for fmt, options in (("raw", ("-O", "luks", "-o", "key-secret=key,iter-time=10")),
                             ("qcow2", ("-O", "qcow2", "-o", "encrypt.format=luks,encrypt.key-secret=key,encrypt.iter-time=10"))):
            path = image(self.volume_path(fmt))
            # QEMU's measurement of the key's strength fails if the processor's time has not advanced.
            wait_until(lambda: run("qemu-img", "convert", "--object", KEY, *options, plain, path, check=False).rc == 0, "it is encrypted", PATIENCE)
            self.define(fmt, disk(path, inside=ENCRYPTION))
            backup = self.back_up(fmt)
            stem = self.d.path(backup).removesuffix("json")
            self.assertNotIn(b"\5" * 512, Path(stem + "vda.qcow2").read_bytes())
            self.assertEqual(json.loads(Path(stem + "json").read_text())["version"], 2)
            self.guest("restore", backup, "--storage", "two", "--name", "copy-" + fmt)
            self.assert_has_data("copy-" + fmt)
            self.guest("clone", fmt, "clone-" + fmt)
            self.assert_has_data("clone-" + fmt)
            self.assertNotIn(b"\5" * 512, Path(self.disks("clone-" + fmt)[0].find("source").get("file")).read_bytes())
            self.guest("backup", fmt, "--storage", "nas", "--chain", "30")
            run("qemu-io", "--object", KEY, "--image-opts", "-c", "write -P 6 0 4k",
                f"file.filename={path}," + ("driver=luks,key-secret=key" if fmt == "raw" else "driver=qcow2,encrypt.key-secret=key"))
            self.guest("backup", fmt, "--storage", "nas", "--chain", "30")
            [saved] = json.loads(max(Path(stem).parent.glob(f"backup-{fmt}-*.json")).read_text())["disks"]
            self.assertEqual((saved["method"], saved["layers"][-1].get("blocks")), ("compared", 1))
            if fmt == "qcow2":
                self.refused("inside the raw volume", "disk", "resize", "copy-qcow2", "vda", "+8M")
            self.virsh("start", "--paused", fmt)
            self.refused("would be plain text", "backup", fmt, "--storage", "nas")

    def test_disks_that_do_not_fit_together_are_refused_before_the_copy(self):
        self.mount_small("small", "images", "12m")
        self.define("web", "".join(disk(self.full_volume(), f"dev='vd{letter}'") for letter in "ab"))
        self.refused("the disks need 16 MiB", "restore", self.back_up("web"), "--storage", "small", "--name", "copy")

    # Guarantee: availability
    def test_a_backup_leaves_a_reserve_on_its_target(self):
        self.mount_small("small", "backup", "17m")
        self.define("web", "".join(disk(self.full_volume(), f"dev='vd{letter}'") for letter in "ab"))
        self.refused("which a backup keeps free for guests", "backup", "web", "--storage", "small")
        wait_until(lambda: not os.listdir(self.tmp + "/small/dump"), "its files are gone", PATIENCE)

    def mount_small(self, name, content, size):
        os.mkdir(path := f"{self.tmp}/{name}")
        run("mount", "-t", "tmpfs", "-o", f"size={size}", "none", path)
        self.addCleanup(run, "umount", "--lazy", path)
        self.d.add_dir(name, path, content=content)
        wait_until(lambda: self.d.get(self.d.at(name, "/status")).get("total"), "its size is known", PATIENCE)

    def full_volume(self):
        Path(path := image(self.volume_path("raw"))).write_bytes(os.urandom(8 << 20))
        return path

    def test_scratch_files_have_small_clusters_and_a_directory_of_choice(self):
        path = image(self.volume_path(), "-o", "cluster_size=1M")
        run("qemu-io", "-c", "write -P 5 0 8M", path)
        self.define("web", disk(path))
        self.virsh("start", "web")
        self.d.pvesm("option", "set", "--backup-scratch", self.tmp + "/scratch")
        self.refused("create it, or choose another directory", "backup", "web", "--storage", "nas")
        os.mkdir(self.tmp + "/scratch")
        upid = self.d.post("/nodes/localhost/qemu/web/backup", storage="nas", bwlimit=64)
        wait_until(lambda: "Backup" in self.virsh("domjobinfo", "web"), "the backup runs", PATIENCE)
        [scratch] = Path(self.tmp, "scratch").iterdir()
        self.assertEqual(json.loads(run("qemu-img", "info", "-U", "--output=json", scratch).out)["cluster-size"], 65536)
        self.d.request("DELETE", self.d.task(upid))
        wait_until(lambda: not scratch.exists(), "the scratch file is removed", PATIENCE)

    # Guarantee: availability
    def test_a_backup_that_is_stopped_during_a_handshake_does_not_hang_its_guest(self):
        self.define("web", disk(self.full_volume(), "dev='vda'"))
        self.virsh("start", "web")
        upid = self.d.post("/nodes/localhost/qemu/web/backup", storage="nas", bwlimit=64)
        wait_until(lambda: "copying vda" in str(self.d.task_log(upid)), "the backup runs", PATIENCE)
        [server] = Path(self.libvirtd.top).glob("lib/libvirt/qemu/domain-*-web/nbd")
        with socket.socket(socket.AF_UNIX) as client:
            client.connect(str(server))
            self.assertEqual(client.recv(8), b"NBDMAGIC")
            self.d.delete(self.d.task(upid))
            wait_until(lambda: not server.exists(), "no further client can connect", PATIENCE, 0.01)
        self.assertEqual(self.d.wait_task(upid)["exitstatus"], "received interrupt")
        self.assertIn('"running":true', self.virsh("qemu-monitor-command", "web", '{"execute":"query-status"}'))

    def test_a_manifest_that_is_a_pipe_is_refused(self):
        self.define("web", disk(self.volume()))
        path = self.d.path(backup := self.back_up("web"))
        os.unlink(path)
        os.mkfifo(path)
        self.refused("not a valid manifest", "verify", backup)


class Disks(WithGuests):
    def copy_of(self, name, slot):
        before = set(self.d.volids("two"))
        self.guest("restore", self.back_up(name), "--storage", "two", "--disks-only", "--include-disks", slot)
        [volid] = set(self.d.volids("two")) - before
        return volid

    def test_one_disk_goes_back_to_its_place(self):
        system = self.volume()
        self.define("web", disk(system, more="<boot order='1'/><serial>system</serial>") + disk(self.volume(), "dev='vdb'"))
        copy = self.copy_of("web", "vda")
        fill(system, 6)
        self.refused("give --replace vda", "disk", "add", "web", "--volume", copy)
        self.guest("disk", "add", "web", "--volume", copy, "--replace", "vda")
        first = self.disks("web")[0]
        self.assertEqual((first.find("source").get("file"), first.findtext("serial"), first.find("boot").get("order")),
                         (self.d.path(copy), "system", "1"))
        self.assert_has_data("web")
        self.refused("is a copy of the guest's disk vda", "disk", "add", "web", "--volume", self.d.volids("one")[0])
        self.assertNotIn("warning", self.guest("disk", "remove", "web", "vdb").text)
        self.assertIn("has booted from that disk", self.guest("disk", "remove", "web", "vda").text)

    def test_a_copy_of_its_own_disk_is_read_only_until_the_guest_stops(self):
        self.define("web", disk(self.volume()))
        copy = self.copy_of("web", "vda")
        self.virsh("start", "web")
        self.guest("disk", "add", "web", "--volume", copy)
        self.assertIsNotNone(self.disks("web")[1].find("readonly"))
        self.assertNotIn("vdb", self.d.pvesm("extractconfig", self.back_up("web")).out + self.said)
        self.virsh("destroy", "web")
        self.assertEqual(len(self.disks("web")), 1)
        self.guest("disk", "add", "web", "--volume", copy, "--force")
        self.assertIsNone(self.disks("web")[1].find("readonly"))

    def test_a_serial_number_stays_with_its_volume_and_not_with_its_name(self):
        def add(*words):
            self.guest("disk", "add", "web", *words)
            return self.disks("web")[1].findtext("serial"), self.d.volids("two")
        self.define("web", disk(self.volume()))
        serial, [volid] = add("--storage", "two", "--size", "8M")
        self.assertIn(serial, self.guest("show", "web").out)
        self.guest("disk", "remove", "web", "vdb")
        self.assertEqual(add("--volume", volid), (serial, [volid]))
        self.guest("disk", "remove", "web", "vdb", "--free")
        self.d.alloc("two", self.vmid, size="8M", format="qcow2")
        other, volids = add("--volume", volid)
        self.assertEqual(volids, [volid])
        self.assertNotEqual(other, serial)

    def test_a_new_disk_keeps_snapshots_possible_and_a_volume_changes_its_format_in_place(self):
        self.define("web", disk(self.volume("raw")))
        self.guest("move", "web", "one", "--format", "qcow2", "--delete", "1")
        self.guest("disk", "add", "web", "--storage", "one", "--size", "8M")
        self.guest("snapshot", "add", "web", "s1")
        self.assert_has_data("web")

    def test_a_bus_without_hot_plug(self):
        self.define("web", disk(self.volume(), "dev='sda' bus='sata'") + "<controller type='pci' index='1' model='pcie-root-port'/>", machine="q35")
        self.virsh("start", "web")
        self.refused("has no hot plug: stop guest web first", "disk", "remove", "web", "sda")
        self.assertIn("is on virtio, for which the guest needs a driver", self.guest("disk", "add", "web", "--storage", "one", "--size", "8M").text)
        self.refused("has no free PCI port: stop it", "disk", "add", "web", "--storage", "one", "--size", "8M")

    def test_a_guest_does_not_start_on_a_template(self):
        self.volume()
        self.d.pvesm("template", self.d.volids("one")[0])
        self.define("web", disk(self.d.path(self.d.volids("one")[0])))
        self.assertIn("is a template, which can't be written", self.libvirtd.virsh("start", "web", check=False).err)

    def test_the_removal_of_a_snapshot_is_finished_under_the_running_guest(self):
        self.define("web", disk(self.volume()) + disk(self.volume(), "dev='vdb'"))
        self.virsh("start", "web")
        self.guest("snapshot", "add", "web", "s1")
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "guest.libvirt.done.stack-inside=kill@1"})
        self.guest("snapshot", "remove", "web", "s1", check=False)
        self.d.wait_dead(PATIENCE)
        self.start_daemon(env={})
        wait_until(lambda: "s1" not in self.guest("snapshot", "list", "web").text, "the snapshot is gone", PATIENCE, 0.3)
        wait_until(lambda: not self.d.get("/cluster/work"), "no work is left", PATIENCE, 0.3)
        self.assertEqual(self.virsh("domstate", "web"), "running")

    def test_a_move_that_fails_at_its_second_disk_deletes_the_first_old_volume(self):
        self.define("web", disk(self.volume("raw")) + disk(self.volume("raw"), "dev='vdb'"))
        second = self.d.volids("one")[1]
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "move.copied=error:5@2"})
        self.assertNotEqual(self.guest("move", "web", "two", "--format", "qcow2", "--delete", "1", check=False).rc, 0)
        self.assertEqual(self.d.volids("one"), [second])
        self.assert_has_data("web")

    def test_qemu_nbd_ends_with_storaged_although_it_has_another_client(self):
        def find_server():
            return [pid for worker, _ in children_of(self.d.pid) for pid, command in children_of(worker) if "qemu-nbd" in command]
        self.define("web", disk(fill(image(self.tmp + "/web.qcow2"), 5)))
        self.d.post("/nodes/localhost/qemu/web/backup", storage="nas", bwlimit=1)
        pid = wait_until(find_server, "qemu-nbd runs", PATIENCE, 0.1)[0]
        path = wait_until(lambda: re.search(rf"(/\S+) .*pid={pid},", run("ss", "-xlp").out), "it listens", PATIENCE, 0.1)[1]
        with socket.socket(socket.AF_UNIX) as client:
            client.connect(path)
            client.recv(18)
            self.d.kill()
            wait_until(lambda: not start_time(pid), "qemu-nbd ends", 8, 0.1)  # it drops a silent client after ten seconds
        self.start_daemon()

    def test_a_snapshot_that_meets_a_backup_gets_a_plain_refusal(self):
        self.define("web", disk(self.volume()))
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "guest.libvirt.before.stack-inside=stop@1"})
        self.virsh("start", "web")
        upid = self.d.post("/nodes/localhost/qemu/web/snapshot", snapname="s1")
        wait_until(lambda: is_stopped(self.d.pid), "the snapshot is about to be taken", PATIENCE)
        Path(self.tmp, "backup.xml").write_text(f"<domainbackup mode='pull'><server transport='unix' socket='{self.tmp}/nbd'/></domainbackup>")
        self.virsh("backup-begin", "web", self.tmp + "/backup.xml")
        os.kill(self.d.pid, signal.SIGCONT)
        status = wait_until(lambda: self.d.get(self.d.task(upid) + "/status").get("exitstatus"), "the task ends", PATIENCE)
        self.assertIn("is being backed up or moved", status)

    def test_a_job_finds_a_guest_whose_name_begins_with_a_dot(self):
        self.define(".old", disk(self.volume()))
        self.d.pvesm("backup-job", "add", "night", "--schedule", "yearly", "--storage", "nas", "--all", "1")
        self.assertIn(".old", self.d.pvesm("backup-job", "check").out)
        wait_until(lambda: self.d.get(self.d.at("nas", "/content")), "it is backed up", PATIENCE)


if __name__ == "__main__":
    main(namespace=True)
