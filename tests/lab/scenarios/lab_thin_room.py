#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: availability
"""Thin disks and those who write to them without being their guest: moves, copies, imports and the jobs of Proxmox VE.
Also the nodes that would not grow them."""
import itertools
import json
import os
import pathlib
import shlex
import shutil

from tests.lab.labkit import libvirt
from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.lab.labthin import MIB, NO_GROWTH, PATIENCE, Filler, ThinCase
from tests.lib.proxmox import pveplugin
from tests.lib.releases.release import first_release

VMIDS = itertools.count(100)
DOMAIN = """<domain type='qemu'><name>{name}</name><memory unit='MiB'>16</memory>
<os><type arch='x86_64' machine='pc'>hvm</type><boot dev='fd'/><boot dev='hd'/></os><devices><emulator>/usr/bin/qemu-system-x86_64</emulator>
<disk type='file' device='floppy'><driver type='raw'/><source file='/share/{name}.img'/><target dev='fda'/><readonly/></disk>
<disk type='block' device='disk'><driver type='raw' cache='none' {options}/><source dev='{disk}'/>
<target dev='vda'/></disk><serial type='file'><source path='/share/{name}.serial' append='on'/></serial>
<controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""
BACKUP = """<domainbackup mode='pull'><server transport='unix' socket='/run/backup.sock'/>
<disks><disk name='vda' type='block'><scratch dev='{scratch}'/></disk></disks></domainbackup>"""


class RoomCase(ThinCase):
    KIND = "ro"
    UP = ("--nodes", "1", "--luns", "1", "--size", "1024", "--lock", "none", "--memory", "768M", "--storaged")

    def setUp(self):
        super().setUp()
        self.vmid = next(VMIDS)
        self.name = f"vm-{self.vmid}-disk-0"
        self.thin = f"ibm:{self.name}.qcow2"
        self.sh("grep -q files /etc/pve/storage.cfg || pvesm add dir files --path /run/files --content images")
        self.addCleanup(self.sh, "for v in $( (pvesm list ibm; pvesm list files) | grep -o '^[a-z]*:[^ ]*' | sort -r); do "
                                 "pvesm deactivate $v; pvesm free $v; done")

    def sh(self, script):
        return self.run_on(1, script)

    def io(self, volume, *commands):
        """With qemu-io, which fails if it reads another pattern."""
        form = "qcow2" if volume.endswith(".qcow2") else "raw"
        self.sh(f"pvesm activate {volume}; qemu-io -f {form} {' '.join(f'-c {c!r}' for c in commands)} $(pvesm path {volume}); "
                f"pvesm deactivate {volume}")

    def file(self, size, *commands, form="qcow2"):
        volume = f"files:{self.vmid}/{self.name}.{form}"
        self.sh(f"mkdir -p /run/files/images/{self.vmid}; qemu-img create -q -f {form} $(pvesm path {volume}) {size}")
        self.io(volume, *commands)
        return volume

    def raw(self, mib):
        """A raw volume of 256 MiB, with that much data from 100 MiB on."""
        volume = f"ibm:{self.name}"
        self.sh(f"pvesm alloc ibm {self.vmid} {self.name} 256M")
        self.io(volume, "write -z 0 256M", f"write -P 7 100M {mib}M")
        return volume

    def move(self, volume, options="ibm"):
        """Returns the new volume; self.log has what the task said."""
        self.log = self.sh(f"pvesm move {volume} {options} --delete 1 2>&1")
        return self.log.split(f"moved '{volume}' to '")[1].split("'")[0]

    def begin_move(self, volume, options=""):
        self.sh(f"setsid sh -c 'pvesm move {volume} ibm {options} --delete 1; echo status $?' > /run/move.log 2>&1 < /dev/null &")

    def wait_moved(self):
        log = wait_until(lambda: self.sh("! grep -q ^status /run/move.log || cat /run/move.log"), "the move ends", PATIENCE, 1)
        self.assertIn("status 0", log)
        return log

    def mib(self, volume):
        return self.lv_sizes()[volume.split(":")[1]] // MIB

    def leave_free(self, mib):
        free = int(self.sh("vgs --noheadings --nosuffix --units b -o vg_free ibm")) // MIB
        self.sh(f"pvesm alloc ibm 999 vm-999-ballast {free - mib}M")

    def guest(self, volume, mib, **more):
        guest = Filler(self, volume, mib, **more)
        self.sh(f"pvesm activate {volume}")
        self.addCleanup(guest.end, 1)
        guest.start(1)
        return guest


class Stopped(RoomCase):
    def test_a_mostly_empty_tebibyte_moves_onto_a_small_group_and_back(self):
        pieces = ("-P 1 0 40M", "-P 2 500G 4k", "-P 3 1023G 20M")
        self.assertEqual(self.move(self.file("1T", *(f"write {p}" for p in pieces))), self.thin)
        self.assertLess(self.mib(self.thin), 250)
        self.io(self.move(self.thin, "files"), *(f"read {p}" for p in pieces))

    def test_conversions_within_one_storage(self):
        volume = self.move(self.raw(60))
        self.assertEqual((volume, self.mib(volume) < 100), (self.thin, True))
        self.refused(1, f"pvesm move {volume} ibm", "already")
        self.addCleanup(self.sh, "pvesm set ibm --thin 1")
        self.sh("pvesm set ibm --thin 0 --snapshot-as-volume-chain 1")
        volume = self.move(volume)
        self.assertGreater(self.mib(volume), 256)
        self.sh("pvesm set ibm --thin 1")
        volume = self.move(volume)
        self.assertLess(self.mib(volume), 100)
        self.io(self.move(volume, "ibm --format raw"), "read -P 0 0 100M", "read -P 7 100M 60M", "read -P 0 160M 96M")

    def test_snapshots_arrive_as_thin_layers(self):
        volume = self.file("8G", "write -P 1 0 40M")
        self.sh(f"pvesm snapshot add {volume} first")
        self.io(volume, "write -P 2 20M 40M")
        self.move(volume)
        self.assertLess(sum(self.lv_sizes().values()), 160 * MIB)
        self.io(self.thin, "read -P 1 0 20M", "read -P 2 20M 40M")
        self.sh(f"pvesm snapshot rollback {self.thin} first")
        self.io(self.thin, "read -P 1 0 40M", "read -P 0 40M 20M")

    def test_a_snapshot_that_is_larger_than_its_disk(self):
        self.sh(f"V={self.thin}; pvesm alloc ibm {self.vmid} '' 64M; pvesm snapshot add $V small; pvesm resize $V 128M")
        self.io(self.thin, "write -P 2 100M 1M")
        self.sh(f"pvesm snapshot add {self.thin} large; pvesm snapshot rollback {self.thin} small")
        self.refused(1, f"pvesm move {self.thin} files --format qcow2", "enlarge the disk first")
        self.sh(f"pvesm resize {self.thin} 128M")
        volume = self.move(self.thin, "files --format qcow2")
        self.io(volume, "read -P 0 100M 1M")
        self.sh(f"pvesm snapshot rollback {volume} large")
        self.io(volume, "read -P 2 100M 1M")

    def test_copy_import_and_drain(self):
        volume, imported = self.file("2G", "write -P 5 1G 50M", form="raw"), f"ibm:vm-{self.vmid}-imported.qcow2"
        self.sh(f"pvesm copy {volume} ibm; pvesm export {volume} raw+size /run/stream; pvesm import {imported} raw+size /run/stream; rm /run/stream")
        self.addCleanup(self.sh, "pvesm undrain files")
        self.sh("pvesm drain files --to ibm")
        for copy in (self.thin, imported, f"ibm:vm-{self.vmid}-disk-1.qcow2"):
            self.assertLess(self.mib(copy), 90)
            self.io(copy, "read -P 5 1G 50M")

    def test_saferemove_zeroes_what_a_failed_or_killed_import_has_received(self):
        left = "dd if=$(pvs --noheadings -o pv_name | xargs) bs=1M count=96 iflag=direct status=none | grep -ac SECRETSECRET || true"
        start = f"pvesm import {self.thin} raw+size -"
        self.sh(r"pvesm set ibm --saferemove 1; { printf '\0\0\0\2\0\0\0\0'; yes SECRETSECRET | head -c 20M; } > /run/part")
        self.addCleanup(self.sh, "pvesm set ibm --saferemove 0")
        self.refused(1, f"cat /run/part | {start}", "nothing was created")
        self.assertEqual(self.sh(left), "0")
        self.sh(f"setsid sh -c 'echo $$ > /run/import.pid; tail -c +1 -f /run/part | {start}' > /dev/null 2>&1 < /dev/null &")
        wait_until(lambda: self.sh(left) != "0", "the data arrives", PATIENCE, 2)
        self.sh("kill -9 $(lvs -o lv_tags ibm | sed -n 's|.*storaged-unfinished/n1/\\([0-9]*\\)/.*|\\1|p') -$(cat /run/import.pid)")
        self.restart(1)
        self.sh("pvesm alloc ibm 997 vm-997-next 4M; pvesm free ibm:vm-997-next")
        self.assertEqual(self.sh(left), "0")

    def test_a_snapshot_is_removed_with_nothing_left_but_the_reserve(self):
        self.sh(f"pvesm alloc ibm {self.vmid} '' 1G")
        self.io(self.thin, "write -P 1 0 20M")
        self.sh(f"pvesm snapshot add {self.thin} first")
        self.io(self.thin, "write -P 2 16M 10M")
        self.leave_free(self.STEP)
        self.sh(f"pvesm snapshot remove {self.thin} first")
        self.io(self.thin, "read -P 1 0 16M", "read -P 2 16M 10M")

    def test_a_snapshot_that_was_rewritten_is_removed_without_a_free_extent(self):
        for mib in 7, 15:  # only the snapshot has room for both; only the disk has
            self.sh(f"pvesm alloc ibm {self.vmid} '' 1G")
            self.io(self.thin, f"write -P 1 0 {23 if mib == 7 else 11}M")
            self.sh(f"pvesm snapshot add {self.thin} first")
            self.io(self.thin, f"write -P 2 0 {mib}M")
            self.sh(f"lvcreate -qy -an -Zn -n rest -l 100%FREE ibm; trap 'lvremove -qy ibm/rest' EXIT; pvesm snapshot remove {self.thin} first")
            self.io(self.thin, f"read -P 2 0 {mib}M", f"read -P {int(mib == 7)} {mib}M 16M")
            self.sh(f"pvesm free {self.thin}")

    def test_a_paused_guest_gets_the_space_of_another_branch(self):
        self.sh(f"V={self.thin}; pvesm alloc ibm {self.vmid} '' 1G; pvesm snapshot add $V first")
        self.io(self.thin, "write 0 14M")
        self.sh(f"V={self.thin}; pvesm snapshot add $V leaf; pvesm snapshot rollback $V first; pvesm activate $V;"
                " lvcreate -qy -an -Zn -n rest -l 100%FREE ibm")
        self.addCleanup(self.sh, "lvremove -qy ibm/rest")
        guest = Filler(self, self.thin, 18, burst=8)
        self.addCleanup(guest.end, 1)
        guest.start(1)
        guest.wait_state("io-error")
        self.sh(f"pvesm snapshot remove {self.thin} leaf")
        guest.finish()

    def test_a_disk_whose_configuration_reports_errors_stays_raw(self):
        volume, conf = self.raw(1), f"/etc/pve/nodes/n1/qemu-server/{self.vmid}.conf"
        self.sh(f"mkdir -p $(dirname {conf}); echo 'scsi0: {volume},werror=report' > {conf}")
        self.addCleanup(self.sh, f"rm {conf}")
        self.refused(1, f"pvesm move {volume} ibm", "werror")

    def test_a_group_that_fills_up_keeps_nothing_of_the_copy(self):
        volume = self.raw(100)
        self.leave_free(80)
        before = self.lv_sizes()
        for command in ("move", "copy"):
            self.refused(1, f"pvesm {command} {volume} ibm", "reserved for running guests")
            self.assertEqual(self.lv_sizes(), before)
        self.guest(volume, 1, options=",format=raw")
        self.refused(1, f"pvesm move {volume} ibm", "reserved for running guests")
        self.assertEqual(self.lv_sizes(), before)


class Running(RoomCase):
    # Guarantee: no-lost-write
    def test_a_target_that_is_full_five_times(self):
        self.restart(1, NO_GROWTH)  # or the watcher would be in time
        volume = self.raw(120)
        guest = self.guest(volume, 40, options=",format=raw")
        for event in ("qmp_enter_query_block_jobs", "qcow2_cache_flush", "qmp_job_resume"):
            guest.qmp("trace-event-set-state", name=event, enable=True)
        self.assertEqual(self.move(volume), self.thin)
        self.assertGreaterEqual(self.log.count("extended"), 6)
        events = self.sh(f"grep -Eo 'qmp_[a-z_]+|qcow2_cache_flush' /run/{guest.name}.log | uniq").split()
        self.assertEqual({a for a, b in itertools.pairwise(events) if b == "qmp_job_resume"}, {"qcow2_cache_flush"})
        self.assertEqual(guest.pauses(), 0)
        self.assertLess(self.mib(self.thin), 256)
        self.restart(1)
        guest.disk += ".qcow2"
        guest.finish()
        self.io(self.thin, "read -P 7 100M 120M")

    def test_the_source_grows_during_its_move(self):
        self.sh(f"pvesm alloc ibm {self.vmid} '' 256M")
        guest = self.guest(self.thin, 60, burst=2)
        self.begin_move(self.thin, "--format raw --bwlimit 1")
        guest.wait_done()
        self.assertGreater(self.mib(self.thin), 60)
        task, = (t["upid"] for t in json.loads(self.sh("pvesm task list --source active --output-format json")))
        self.sh(f"pvesm task limit {task} 0")
        self.wait_moved()
        self.assertEqual(self.move(f"ibm:{self.name}"), self.thin)
        guest.finish()

    def test_a_kill_while_the_mirror_waits_for_room(self):
        volume = self.raw(60)
        guest = self.guest(volume, 10, options=",format=raw")
        self.restart(1, f"{NO_GROWTH} move.extending=kill")
        self.refused(1, f"pvesm move {volume} ibm")
        self.assertEqual(([job["io-status"] for job in guest.qmp("query-block-jobs")], guest.state()), (["nospace"], "running"))
        self.restart(1)
        self.assertEqual(self.move(volume), self.thin)
        guest.disk += ".qcow2"
        guest.finish()

    def test_a_guest_that_would_see_errors_is_refused(self):
        volume = self.raw(1)
        self.guest(volume, 1, options=",format=raw,werror=report")
        self.refused(1, f"pvesm move {volume} ibm", "werror")


class Libvirt(RoomCase):
    def domain(self, volume, options="discard='unmap' detect_zeroes='unmap'", mib=16, start=""):
        libvirt.up(self.lab)
        guest = Filler(self, volume, mib)
        xml = DOMAIN.format(name=guest.name, disk=self.sh(f"pvesm path {volume}"), options=options)
        if volume.startswith("files:"):
            xml = xml.replace("type='block'", "type='file'").replace("source dev", "source file").replace(" cache='none'", "")
        pathlib.Path(self.lab.share, "domain.xml").write_text(xml)
        self.addCleanup(self.sh, f"virsh destroy {guest.name} || true; virsh undefine {guest.name}")
        self.sh(f"virsh define /share/domain.xml; virsh start {guest.name} {start}")
        return guest

    def finish(self, guest):
        guest.wait_done()
        self.sh(f"virsh destroy {guest.name}; pvesm activate {self.thin}")
        guest.n, guest.disk = 1, guest.disk + ".qcow2"
        self.assertEqual(guest.numbers(), guest.last)
        self.io(self.thin, "read -P 7 100M 110M")

    def test_room_stays_ahead_of_the_copy(self):
        self.restart(1, NO_GROWTH)
        volume = self.raw(110)
        self.addCleanup(self.sh, f"pvesm set ibm --thin-step {self.STEP}")
        self.sh(f"pvesm resize {volume} 512M; pvesm set ibm --thin-step 64")
        self.io(volume, "write -z 256M 256M")
        guest = self.domain(volume)
        self.assertEqual(self.move(volume, "ibm --bwlimit 16384"), self.thin)
        self.assertNotIn("begins again", self.log)
        self.assertLess(self.mib(self.thin), 420)
        self.assertGreaterEqual(self.log.count("extended"), 3)  # before, during and after the copy
        self.finish(guest)

    def test_a_disk_with_the_default_settings_arrives_thin(self):
        volume = self.raw(110)
        guest = self.domain(volume, options="")
        self.assertEqual(self.move(volume), self.thin)
        self.finish(guest)
        disk, = json.loads(self.sh("pvesm list ibm --output-format json"))
        self.assertLess(disk["space"]["used"], 140 * MIB)

    def test_the_copy_of_a_sparse_file_stays_small(self):
        volume = self.file("4G", "write -P 7 100M 40M", form="raw")
        self.domain(volume, mib=1)
        self.assertEqual(self.move(volume, "ibm --bwlimit 4096"), self.thin)
        self.assertLess(self.mib(self.thin), 600)

    def test_a_copy_leaves_the_reserve(self):
        volume = self.raw(150)
        self.domain(volume)
        self.leave_free(150)
        self.refused(1, f"pvesm move {volume} ibm --bwlimit 8192", "reserved for running guests")
        sizes = self.sh(f"sed -n 's/.*extended thin disk {self.thin} .* to \\([0-9]*\\) MiB.*/\\1/p' /run/storaged.log")
        self.assertEqual([mib for mib in map(int, sizes.split()) if mib > 150 - self.STEP], [])

    def test_a_guest_that_waits_for_its_backups_scratch_gets_the_reserve(self):
        guest = self.domain(self.raw(1), mib=2 * self.STEP + 4, start="--paused")
        self.sh(f"pvesm alloc ibm {self.vmid} {self.name}.qcow2 256M; pvesm activate {self.thin}")
        self.leave_free(self.STEP)
        pathlib.Path(self.lab.share, "backup.xml").write_text(BACKUP.format(scratch=guest.disk + ".qcow2"))
        self.sh(f"virsh backup-begin {guest.name} /share/backup.xml --reuse-external; virsh resume {guest.name}")
        guest.wait_done()
        self.assertGreater(self.mib(self.thin), 2 * self.STEP)

    def test_a_copy_that_was_faster_begins_again(self):
        volume = self.raw(110)
        guest = self.domain(volume)
        self.restart(1, f"{NO_GROWTH} guest.libvirt.done.copy=stop@1")
        self.begin_move(volume)
        failed = f"grep -q stopped /proc/$(cat /run/storaged.pid)/status && ! virsh dumpxml {guest.name} | grep -q '<mirror'"
        wait_until(lambda: self.on(1, failed)[0] == 0, "the copy fails", PATIENCE, 1)
        self.sh("kill -CONT $(cat /run/storaged.pid)")
        self.assertIn("begins again", self.wait_moved())
        self.finish(guest)

    def test_a_guest_that_would_see_errors_is_refused(self):
        volume = self.raw(1)
        self.domain(volume, "error_policy='report'")
        self.refused(1, f"pvesm move {volume} ibm", "error_policy")


class Proxmox(RoomCase):
    def setUp(self):
        super().setUp()
        for folder in ("pve", "tests/pve"):
            shutil.copytree(f"{REPO}/{folder}", f"{self.lab.share}/plugin/{folder}", dirs_exist_ok=True)
        self.sh("mkdir -p /etc/pve/priv/storaged/managed; touch /etc/pve/priv/storaged/managed/ibm")
        self.device = f"/dev/ibm/{self.name}.qcow2"

    def pve(self, *calls):
        return pveplugin.outcomes(self.sh(shlex.join(pveplugin.command(*calls, top="/share/plugin"))))

    def job(self, mib, *calls, name=None):
        """One task of Proxmox VE, which begins by allocating its target. Returns its warnings."""
        outcomes = self.pve(("vdisk_alloc", "ibm", self.vmid, "qcow2", name, mib << 10), *calls)
        self.assertEqual("".join(o.error for o in outcomes), "")
        return "".join(w for o in outcomes for w in o.warnings)

    def wait_returned(self):
        wait_until(lambda: not self.sh("ls /var/lib/storaged/loans"), "the room is returned", PATIENCE, 0.5)

    def test_an_import_has_its_room_and_returns_the_rest(self):
        source = self.sh(f"pvesm path {self.file('1T', 'write -P 4 900G 80M')}")
        warning = self.job(1 << 20, ("activate_volumes", [self.thin]), ("run_job", f"qemu-img convert -n -O qcow2 {source} {self.device}"),
                           ("deactivate_volumes", [self.thin]), ("run_job", "test -z \"$(ls /var/lib/storaged/loans)\""))
        self.assertIn("this task fails if the storage fills up", warning)
        self.assertLess(self.mib(self.thin), 280)
        self.io(self.thin, "read -P 4 900G 80M")

    def test_a_copy_whose_data_does_not_fit_is_refused_before_it_begins(self):
        clone = "clone_disk", {"drive": {"file": self.file("1G", "write 0 100M")}}, {"storage": "ibm", "vmid": self.vmid}
        self.leave_free(80)
        self.assertRegex(self.pve(clone)[0].error, "has 10[01] MiB of data, but storage 'ibm' has only 80 MiB free")
        self.assertNotIn(self.name, self.sh("pvesm list ibm"))
        self.sh("pvesm free ibm:vm-999-ballast")
        self.assertEqual(self.pve(clone)[0].error, "")
        self.wait_returned()

    def slow_copy(self, mib, device=None):
        source = f'json:{{"driver":"null-co","size":{mib * MIB},"read-zeroes":true}}'
        return f"qemu-img convert -n -S 0 -r 2M -t none -O qcow2 '{source}' {device or self.device}"

    def test_a_loan_that_is_too_small_grows_with_its_job(self):
        self.leave_free(200)
        pathlib.Path(self.lab.share, "copy").write_text(self.slow_copy(110))
        self.job(4096, ("activate_volumes", [self.thin]), ("run_job", f"test $(blockdev --getsize64 {self.device}) -lt {100 * MIB}"),
                 ("run_job", "sh /share/copy"))
        self.wait_returned()

    def test_an_import_inside_pvedaemon_returns_its_room_when_the_disk_is_closed(self):
        calls = ("vdisk_alloc", "ibm", self.vmid, "qcow2", None, 4096 << 10), ("do_import", self.thin)
        self.sh("PVE_PROGRAM=pvedaemon " + shlex.join(pveplugin.command(*calls, top="/share/plugin")))
        self.sh(f"qemu-io -c 'write 0 80M' {self.device}")
        self.wait_returned()
        self.assertLess(self.mib(self.thin), 120)

    def test_a_name_without_a_format_gives_a_raw_volume(self):
        name = f"vm-{self.vmid}-pvc-1"
        self.assertIn("qcow2", self.pve(("vdisk_alloc", "ibm", self.vmid, "qcow2", name, 8192))[0].error)
        self.assertEqual(self.pve(("vdisk_alloc", "ibm", self.vmid, None, name, 8192))[0].error, "")
        self.assertRegex(self.sh("pvesm list ibm"), f"ibm:{name} +raw")

    def test_a_template_that_cannot_be_made_converts_no_disk(self):
        template, guest = f"ibm:base-{self.vmid}-disk-0.qcow2", self.vmid + 5000
        self.sh(f"pvesm alloc ibm {self.vmid} '' 64M; pvesm template {self.thin}; pvesm clone {template} {guest}; pvesm alloc ibm {guest} '' 4M")
        config = {"efidisk0": f"ibm:vm-{guest}-disk-1.qcow2", "scsi0": f"{template}/vm-{guest}-disk-0.qcow2"}
        result, = self.pve(("make_template", guest, config))[0].result
        self.assertIn("it is a linked clone", result["error"])
        self.assertEqual(result["config"], config)
        result, = self.pve(("make_template", guest, {"efidisk0": config["efidisk0"]}))[0].result
        self.assertEqual(result["config"], {"efidisk0": f"ibm:base-{guest}-disk-1.qcow2", "template": 1})

    def test_the_loan_of_a_guest_that_arrives_grows_too(self):
        self.leave_free(200)
        guest = Filler(self, self.thin, 1)
        self.addCleanup(guest.end, 1)
        run = f"/run/{guest.name}"
        self.job(4096, ("activate_volumes", [self.thin]),
                 ("run_job", f"qemu-system-x86_64 -accel tcg,tb-size=16 -m 16 -nodefaults -display none -name {guest.name} -incoming defer -daemonize"
                             f" -drive if=virtio,format=qcow2,cache=none,file={self.device}"
                             f" -qmp unix:{run}.qmp,server=on,wait=off -pidfile {run}.pid"))
        guest.qmp("nbd-server-start", 1, addr={"type": "unix", "data": {"path": f"{run}.nbd"}})
        guest.qmp("nbd-server-add", 1, device="virtio0", writable=True)
        self.sh(f"qemu-io -f raw -c 'write 0 40M' nbd:unix:{run}.nbd:exportname=virtio0")
        wait_until(lambda: self.mib(self.thin) > 100, "a second loan", PATIENCE, 1)
        guest.end(1)
        self.wait_returned()

    def test_a_clone_keeps_its_room_over_a_restart_of_storaged(self):
        restart = "kill -9 $(cat /run/storaged.pid); PATH=/usr/local/bin:$PATH /share/node/storaged-up"
        self.assertEqual(self.job(512, ("activate_volumes", [self.thin]), ("run_job", restart),
                                  ("run_job", f"qemu-io -c 'write -P 4 0 80M' {self.device}")), "")
        self.wait_returned()
        self.assertLess(self.mib(self.thin), 120)
        self.io(self.thin, "read -P 4 0 80M")

    def borrow_under_guest(self):
        """The task ends when /run/job is written."""
        calls = ("vdisk_alloc", "ibm", self.vmid, "qcow2", None, 512 << 10), ("activate_volumes", [self.thin]), ("run_job", "cat /run/job")
        self.sh(f"rm -f /run/job; : > /run/job.log; mkfifo /run/job;"
                f" setsid {shlex.join(pveplugin.command(*calls, top='/share/plugin'))} > /run/job.log 2>&1 < /dev/null &")
        wait_until(lambda: self.sh("wc -l < /run/job.log") == "2", "the job has begun", PATIENCE, 0.5)
        guest = Filler(self, self.thin, 28)
        self.addCleanup(guest.end, 1)
        guest.start(1)
        return guest

    def test_a_task_that_locks_the_guest_meanwhile_keeps_its_monitor(self):
        conf, lock = f"/etc/pve/nodes/n1/qemu-server/{self.vmid}.conf", f"/run/lock/qemu-server/lock-{self.vmid}.conf"
        waits = f"ls -l /proc/$(cat /run/storaged.pid)/fd | grep -q {lock}"
        self.borrow_under_guest()
        self.addCleanup(self.sh, f"rm -f {conf}")
        self.sh(f"mkdir -p $(dirname {conf} {lock}); echo 'virtio0: {self.thin}' > {conf}")
        self.sh(f"(flock 9; : > /run/job; until {waits}; do sleep 0.2; done; echo 'lock: snapshot' >> {conf}) 9> {lock}")
        self.sh(f"while {waits}; do sleep 0.2; done")
        self.assertGreater(self.mib(self.thin), 200)
        self.sh(f"sed -i /^lock/d {conf}")
        self.wait_returned()
        self.assertLess(self.mib(self.thin), 200)

    def test_the_guest_stays_unlocked_while_another_task_has_the_storage(self):
        conf, lock = f"/etc/pve/nodes/n1/qemu-server/{self.vmid}.conf", f"/run/lock/qemu-server/lock-{self.vmid}.conf"
        busy = "/etc/pve/priv/lock/storage-ibm"
        self.sh(f"pvesm set ibm --shared 1; mkdir -p $(dirname {conf} {lock} {busy}); echo 'virtio0: {self.thin}' > {conf}")
        self.addCleanup(self.sh, f"rm -f {conf}; pvesm set ibm --shared 0")
        self.borrow_under_guest()
        self.sh(f"until mkdir {busy} 2> /dev/null; do sleep 1; done; : > /run/job")
        try:
            self.sh(f"while flock -n {lock} true; do sleep 0.1; done")  # storaged tries to take the room back
            self.sh(f"flock -w 10 {lock} true")  # as long as Proxmox VE waits
            self.assertGreater(self.mib(self.thin), 200)
        finally:
            self.sh(f"rmdir {busy}")
        self.wait_returned()
        self.assertLess(self.mib(self.thin), 200)

    def test_a_running_guest_returns_it_too_and_survives_a_kill(self):
        self.restart(1, "loan.paused=kill")
        guest = self.borrow_under_guest()
        self.sh(": > /run/job")
        guest.wait_state("paused")
        self.assertGreater(self.mib(self.thin), 200)
        self.restart(1, "lvm.thin.fit=stop")
        worker = self.sh("until pgrep --parent $(cat /run/storaged.pid) --runstates T; do sleep 1; done")
        self.assertEqual(guest.state(), "running")  # before LVM is asked to reduce the volume
        self.assertGreater(self.mib(self.thin), 200)
        self.sh(f"kill -CONT {worker}")
        self.wait_returned()
        self.assertLess(self.mib(self.thin), 200)
        guest.finish()
        self.tell("after", self.sh("grep 'was paused for' /run/storaged.log"))

    def test_room_that_nobody_has_written_to_returns_without_being_cleared(self):
        self.sh("pvesm set ibm --saferemove 1")
        self.addCleanup(self.sh, "pvesm set ibm --saferemove 0")
        self.job(512, ("activate_volumes", [self.thin]))
        self.wait_returned()
        self.assertLess(self.mib(self.thin), 40)
        counters = self.sh(f"cat /sys/block/$(basename $(realpath {self.device}))/stat").split()
        self.assertEqual((counters[6], counters[13]), ("0", "0"), "sectors that were written, and discarded")

    def test_a_fleecing_image_borrows_only_ahead_of_its_data(self):
        name = f"vm-{self.vmid}-fleece-0"
        size = f"$(blockdev --getsize64 /dev/ibm/{name}.qcow2)"
        check = "run_job", f"test {size} -le {32 * self.STEP * MIB}"
        self.assertEqual(self.job(800, ("activate_volumes", [f"ibm:{name}.qcow2"]), check, name=name), "")
        self.wait_returned()

    def test_a_new_volume_has_its_device(self):
        self.pve(("vdisk_alloc", "ibm", self.vmid, "raw", self.name, 8192))
        self.sh(f"test -b /dev/ibm/{self.name}")

    def test_an_emergency_start_activates_a_linked_clone_with_its_snapshot(self):
        self.sh(f"pvesm alloc ibm {self.vmid} '' 1G")
        self.io(self.thin, "write -P 5 0 1M")
        template, guest = f"ibm:base-{self.vmid}-disk-0.qcow2", self.vmid + 5000
        clone, conf = f"{template}/vm-{guest}-disk-0.qcow2", f"/etc/pve/nodes/n1/qemu-server/{guest}.conf"
        self.sh(f"pvesm template {self.thin} && pvesm clone {template} {guest} && pvesm snapshot add {clone} one")
        start = shlex.join(pveplugin.command(("activate_volumes", [clone]), top="/share/plugin"))
        qm = f'#!/bin/sh\nif [ "$1" = start ]; then {start}; else echo running; fi'
        self.sh(f"mkdir -p /run/bin $(dirname {conf}); echo scsi0: {clone} > {conf}; printf %s {shlex.quote(qm)} > /run/bin/qm; chmod +x /run/bin/qm")
        self.addCleanup(self.sh, f"rm -r {conf} /run/storaged-pve; pvesm deactivate {clone}; pvesm free {clone} && pvesm free {template}")
        self.addCleanup(self.restart, 1)
        self.sh("pkill -F /run/storaged.pid; pidwait -F /run/storaged.pid || true")
        command = f"PATH=/run/bin:$PATH /share/plugin/pve/storaged-emergency-start {guest}"
        self.sh(f"lvchange --addtag storaged-rollback ibm/vm-{guest}-disk-0.qcow2")
        self.assertIn("was interrupted", pveplugin.outcomes(self.sh(command))[0].error)
        self.sh(f"lvchange --deltag storaged-rollback ibm/vm-{guest}-disk-0.qcow2")
        for _ in "inactive", "left active":
            self.assertEqual(pveplugin.outcomes(self.sh(command))[0].error, "")
            self.sh(f"qemu-io -f qcow2 -c 'read -P 5 0 1M' /dev/ibm/vm-{guest}-disk-0.qcow2")

    def test_empty_disks_borrow_nothing(self):
        self.job(512, ("vmconfig_update_disk", {}, 1, self.vmid, "scsi1", self.thin),
                 ("run_job", f"test $(blockdev --getsize64 {self.device}) = {32 * MIB}"))

    def test_a_guest_that_would_see_errors_does_not_start(self):
        self.sh(f"pvesm alloc ibm {self.vmid} '' 1G")
        start, plug, stops, move = self.pve(("vm_start_nolock", self.vmid, {"scsi0": f"{self.thin},size=1G,werror=report"}),
                                            ("vmconfig_update_disk", {}, 1, self.vmid, "scsi1", f"{self.thin},werror=ignore"),
                                            ("vm_start_nolock", self.vmid, {"scsi0": f"{self.thin},rerror=report,werror=stop"}),
                                            ("activate_volumes", [self.thin]))
        self.assertIn("has werror=report", start.error)
        self.assertIn("has werror=ignore", plug.error)
        self.assertEqual((stops.error, move.error), ("", ""))
        self.assertIn("has werror=report", self.pve(("clone_disk", {"drive": {"werror": "report"}}, {"storage": "ibm", "vmid": self.vmid}))[0].error)

    def test_cloud_init_and_fleecing_images_can_be_filled(self):
        for kind, mib in (("cloudinit", 4), ("fleece-0", 64)):
            name = f"vm-{self.vmid}-{kind}"
            self.job(mib, ("activate_volumes", [f"ibm:{name}.qcow2"]), ("run_job", f"qemu-io -c 'write 0 {mib}M' /dev/ibm/{name}.qcow2"), name=name)
        self.wait_returned()

    def test_its_own_code_gets_no_device(self):
        self.sh(f"pvesm alloc ibm {self.vmid} '' 1G; pvesm snapshot add {self.thin} first; rm /etc/pve/priv/storaged/managed/ibm")
        self.sh(f"lvchange -aey {self.device}; vgchange -ay ibm")
        self.assertNotIn(str(self.vmid), self.sh("dmsetup ls"))
        self.assertIn("storagectl manage ibm", self.pve(("activate_volumes", [self.thin]))[0].error)


class OldRelease(RoomCase):
    def test_it_neither_uses_nor_changes_a_thin_disk(self):
        build = os.environ.get("OLD_BUILD") or first_release("plugins/lvm.so")
        os.makedirs(f"{self.lab.share}/old/plugins")
        for name in ("storaged", "storaged-worker", "pvesm", "plugins/lvm.so", "plugins/dir.so"):
            shutil.copy(f"{build}/{name}", f"{self.lab.share}/old/{name}")
        self.sh(f"pvesm alloc ibm {self.vmid} '' 1G; pvesm snapshot add {self.thin} first; pvesm alloc ibm 998 vm-998-raw 8M")
        old, metadata = "/share/old/pvesm --root /run/old", "vgs -o vg_seqno ibm"
        before = self.sh(metadata)
        self.sh("install -D /etc/pve/storage.cfg /run/old/etc/pve/storage.cfg; "
                "setsid /share/old/storaged --root /run/old --node n1 > /run/old.log 2>&1 < /dev/null & echo $! > /run/old.pid")
        self.addCleanup(self.sh, "kill $(cat /run/old.pid)")
        wait_until(lambda: self.on(1, f"{old} status")[0] == 0, "the old release answers", PATIENCE, 0.5)
        self.sh(f"{old} set ibm --snapshot-as-volume-chain 1; grep -q 'thin 1' /run/old/etc/pve/storage.cfg")
        self.sh(f"{old} activate ibm:vm-998-raw; {old} deactivate ibm:vm-998-raw")
        for words in ("activate {}", "snapshot {} second", "rollback {} first", "delsnapshot {} first", "resize {} 2G", "free {}"):
            self.refused(1, f"{old} {words.format(self.thin)}", "does not exist")
        self.refused(1, f"{old} alloc ibm {self.vmid} {self.name}.qcow2 8M", "exist")
        self.assertEqual(self.sh(metadata), before)


class Dlm(RoomCase):
    UP = ("--nodes", "2", "--luns", "1", "--size", "1024", "--lock", "dlm", "--memory", "768M", "--storaged")
    LOCKING = "dlm"
    test_stopped = Stopped.test_snapshots_arrive_as_thin_layers
    test_running = Running.test_a_target_that_is_full_five_times


if __name__ == "__main__":
    main()
