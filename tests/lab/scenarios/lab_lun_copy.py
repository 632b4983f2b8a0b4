#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm lun-copy`: guests come back from an array's snapshot, also from one that was taken in the middle of an operation."""
import hashlib
import json
import os
import pathlib
import struct

from tests.lab.labkit import san, web
from tests.lib.base.harness import main, run, wait_until
from tests.lib.lab.labsnapshot import Blockdev, SnapshotCase
from tests.lib.lab.labthin import CLUSTER, MIB, PATIENCE
from tests.lib.web.browser import needs_browser, run_scenario

ORIGINAL, COPY = 1, 11
WWID = san.wwid(COPY)
CONF = "/etc/pve/nodes/n1/qemu-server/{}.conf"
SEES = """--config 'devices { global_filter=["a|%s|","r|.*|"] scan_lvs=%d }'"""
STOPPED = "pgrep --session $(cat /run/storaged.pid) --runstates T"


def digest(path):
    """Of a sparse file, without reading its holes."""
    total = hashlib.sha1()
    with open(path, "rb") as f:
        for extent in run("qemu-img", "map", "-f", "raw", "--output=json", path).json:
            if extent["data"]:
                total.update(str(extent["start"]).encode() + os.pread(f.fileno(), extent["length"], extent["start"]))
    return total.hexdigest()


class CopyCase(SnapshotCase):
    KIND = "lc"
    UP = ("--nodes", "1", "--luns", "1", "--size", "2048", "--lock", "none", "--storaged")
    STEP = 16
    has_faults = False

    def setUp(self):
        super().setUp()
        self.share = pathlib.Path(self.lab.share)
        if not (self.share / "restored").exists():
            (self.share / "restored").mkdir()
            self.run_on(1, "pvesm add dir files --path /share/restored --content images")
            self.map_copy(ORIGINAL, COPY)
        san.protect_lun(self.lab, COPY, True)

    def lv_sizes(self, n=1):
        rows = self.run_on(n, f"lvs --devices {san.device(ORIGINAL)} --noheadings --nosuffix --units b -o lv_name,lv_size ibm").splitlines()
        return {name: int(size) for name, size in map(str.split, rows)}

    def restart_storaged(self, faults="", n=1):
        """The faults end with the test at the latest, even if storaged has stopped at one."""
        super().restart_storaged(faults, n)
        if faults and not self.has_faults:
            self.addCleanup(lambda: self.has_faults and self.restart_storaged())
        self.has_faults = bool(faults)

    def map_copy(self, original, copy):
        san.snapshot_lun(self.lab, original, san.backing(self.lab, copy))
        self.fault("lun-add", copy)
        self.fault("rescan", 1)
        san.wait_paths(self.lab, 1, 4, [copy])

    def refresh_copy(self):
        """The array takes a new snapshot, and shows it as the same LUN."""
        san.snapshot_lun(self.lab, ORIGINAL, san.backing(self.lab, COPY))

    def restore(self, options, luns=WWID):
        """Returns the new volumes."""
        out = self.run_on(1, f"pvesm lun-copy restore {luns} {options}")
        return [line.split("'")[3] for line in out.splitlines() if line.startswith("restored ")]

    def try_restore(self, volume, options=""):
        """Returns the disk's content as a file on the host, or the refusal."""
        run("rm", "-rf", str(self.share / "restored/images/999"))
        status, out = self.on(1, f"pvesm lun-copy restore {WWID} --volume {volume} --vmid 999 --storage files --format raw {options} 2>&1",
                              timeout=PATIENCE)
        return self.share / "restored/images/999/vm-999-disk-0.raw" if status == 0 else out

    def write(self, volume, pattern, offset):
        kind = "qcow2" if volume.endswith("qcow2") else "raw"
        self.run_on(1, f"pvesm activate {volume}; qemu-io -f {kind} -c 'write -P {pattern} {offset}M 1M' $(pvesm path {volume});"
                       f" pvesm deactivate {volume}")

    def disk(self, vmid, snapshots=(), kind="qcow2"):
        """Its MiB number N has the pattern N, and was written after N - 1 snapshots."""
        volume = self.run_on(1, f"pvesm alloc ibm {vmid} '' 8M --format {kind}").split("'")[1]
        self.addCleanup(self.free_all, vmid)
        if kind == "raw":
            self.run_on(1, f"pvesm activate {volume}; qemu-io -f raw -c 'write -P 0 0 8M' $(pvesm path {volume})")
        for number, snapshot in enumerate((*snapshots, None), 1):
            self.write(volume, number, number)
            if snapshot:
                self.run_on(1, f"pvesm snapshot add {volume} {snapshot}")
        return volume

    def free_all(self, vmid):
        self.run_on(1, f"rm -f {CONF.format(vmid)}; pvesm list ibm --vmid {vmid} | grep -o '^ibm:[^ ]*' | xargs -rn1 pvesm free")

    def patterns(self, path):
        """The byte with which each of the first 8 MiB is filled, without the zeroes at the end."""
        with path.open("rb") as f:
            pieces = [f.read(MIB) for _ in range(8)]
        self.assertEqual([i for i, piece in enumerate(pieces) if piece != piece[:1] * MIB], [], "a mix of patterns")
        return list(bytes(piece[0] for piece in pieces).rstrip(b"\0"))

    def read(self, volume):
        """Returns a volume's content as a file on the host."""
        kind = "qcow2" if volume.endswith("qcow2") else "raw"
        self.run_on(1, f"pvesm activate {volume}; qemu-img convert -f {kind} $(pvesm path {volume}) /share/read.raw; pvesm deactivate {volume}")
        return self.share / "read.raw"

    def numbers(self, path):
        """How many numbers of a guest the file has, which must be 1 to N."""
        with path.open("rb") as f:
            sectors = [os.pread(f.fileno(), 512, n * CLUSTER) for n in range(1, path.stat().st_size // CLUSTER)]
        count = sum(map(any, sectors))
        self.assertEqual([n for n in range(1, count + 1) if sectors[n - 1] != struct.pack("<I", n) * 128], [], "lost numbers")
        return count

    def flush(self, guest):
        """Pauses the guest, and returns how many numbers its disk has."""
        guest.freeze()
        self.run_on(1, f"qemu-img convert -U -T none {guest.disk} /share/read.raw")
        return self.numbers(self.share / "read.raw")

    def devices(self):
        return self.run_on(1, "dmsetup ls | grep storaged-lun-copy || true")

    def in_background(self, command):
        self.run_on(1, f"rm -f /run/command.end; setsid sh -c '{command}; echo $? > /run/command.end' > /run/command.log 2>&1 < /dev/null &")

    def await_stop(self):
        """Returns the processes of storaged that have stopped at a fault point, or "" once the command has ended."""
        return self.run_on(1, f"until {STOPPED} || test -s /run/command.end; do sleep 0.3; done").replace("\n", " ")

    def command_result(self):
        return int(self.run_on(1, "cat /run/command.end")), self.run_on(1, "cat /run/command.log")


class Restore(CopyCase):
    # Guarantee: true-copies
    def test_a_running_guest_comes_back_with_the_numbers_that_it_had(self):
        guest = self.guest(Blockdev)
        states = {}
        for name in "monday", "tuesday":
            guest.writes_on()
            states[name] = self.flush(guest)
            self.snapshot(guest, "add", name)
            guest.qmp("cont")
        guest.writes_on()
        count = self.flush(guest)
        self.refresh_copy()
        guest.qmp("cont")
        san.protect_lun(self.lab, COPY, False)
        before, backups = digest(san.backing(self.lab, COPY)), self.run_on(1, "cat /etc/lvm/backup/ibm | grep seqno")

        self.tell("before", self.run_on(1, f"pvesm lun-copy list; pvesm lun-copy show {WWID} --human"))
        self.assertEqual(self.numbers(self.try_restore(guest.volume)), count)
        for name, expected in states.items():
            self.assertEqual(self.numbers(self.try_restore(guest.volume, f"--snapname {name}")), expected)
        self.assertGreaterEqual(int(self.run_on(1, "grep seqno /etc/lvm/backup/ibm").split()[-1]), int(backups.split()[-1]))
        (new,) = self.restore(f"--volume {guest.volume} --vmid 200")
        self.assertEqual((new, self.numbers(self.read(new))), ("ibm:vm-200-disk-0.qcow2", count))
        self.assertEqual((digest(san.backing(self.lab, COPY)), self.devices()), (before, ""))
        self.assertNotIn("incomplete", self.run_on(1, f"lvs --devices {san.device(ORIGINAL)} -o lv_tags ibm"))
        self.stop_and_check(guest)

        again = Blockdev(self, [new])
        self.addCleanup(self.remove_guest, again)
        again.start(1)
        self.stop_and_check(again)

    def test_a_guest_is_switched_to_its_old_raw_thin_and_cloned_disks(self):
        self.addCleanup(self.free_all, 900)
        template = self.run_on(1, f"pvesm template {self.disk(900)}").split()[-1].strip("'")
        raw, thin = self.disk(300, kind="raw"), self.disk(300, ["first", "second"])
        clone = self.run_on(1, f"pvesm clone {template} 300").split()[-1].strip("'")
        self.write(clone, 7, 2)
        conf = f"scsi0: {raw},size=8M\nscsi1: {thin},size=16M\nscsi2: {clone},size=8M\nide2: none,media=cdrom\n"
        self.run_on(1, f"mkdir -p {os.path.dirname(CONF)}; printf '{conf}' > {CONF.format(300)}")
        self.refresh_copy()
        self.run_on(1, f"pvesm resize {thin} 16M")
        for volume in raw, thin, clone:
            self.write(volume, 9, 1)

        self.tell("before", self.run_on(1, f"pvesm lun-copy restore {WWID} --guest 300 --replace --dry-run --human"))
        self.assertEqual((self.run_on(1, f"cat {CONF.format(300)}") + "\n", len(self.lv_sizes())), (conf, 6))
        self.tell("during", self.run_on(1, f"pvesm lun-copy restore {WWID} --guest 300 --replace"))
        disks = [line.split()[1].split(",") for line in self.run_on(1, f"grep ^scsi {CONF.format(300)}").splitlines()]
        self.assertEqual([volume for volume, _size in disks], ["ibm:vm-300-disk-3", "ibm:vm-300-disk-4.qcow2", "ibm:vm-300-disk-5.qcow2"])
        self.assertEqual([(self.patterns(self.read(volume)), size) for volume, size in disks],
                         [([0, 1], "size=8M"), ([0, 1, 2, 3], "size=8M"), ([0, 1, 7], "size=8M")])
        self.assertEqual([self.patterns(self.read(volume))[1] for volume in (raw, thin, clone)], [9, 9, 9])

    def test_a_deleted_disk_does_not_get_a_name_that_a_configuration_has(self):
        first, second = self.disk(301), self.disk(301, ["first"])
        self.refresh_copy()
        self.run_on(1, f"pvesm free {first}; pvesm free {second}; mkdir -p {os.path.dirname(CONF)}; echo scsi0: {first} > {CONF.format(301)}")
        rows = json.loads(self.run_on(1, f"pvesm lun-copy show {WWID} --output-format json"))["volumes"]
        self.assertEqual([(row["volume"], row["snapshots"], row["exists"]) for row in rows], [(first[4:], [], 0), (second[4:], ["first"], 0)])
        self.assertEqual(self.restore(f"--volume {second[4:]}"), [second])

    def test_a_disk_that_has_only_the_name_of_the_copied_one_is_pointed_out(self):
        volume = self.disk(307)
        self.run_on(1, f"mkdir -p {os.path.dirname(CONF)}; echo scsi0: {volume} > {CONF.format(307)}")
        self.refresh_copy()
        dry_run = f"pvesm lun-copy restore {WWID} --guest 307 --replace --dry-run 2>&1"
        self.assertNotIn("warning", self.run_on(1, f"pvesm snapshot add {volume} later; {dry_run}"))
        self.assertIn("and not an earlier one with that name",
                      self.run_on(1, f"pvesm free {volume} --force > /dev/null 2>&1; pvesm alloc ibm 307 '' 8M; {dry_run} --force"))
        self.assertIn("not replaced without --force", self.run_on(1, f"! pvesm lun-copy restore {WWID} --guest 307 --replace 2>&1"))
        rows = json.loads(self.run_on(1, f"pvesm lun-copy show {WWID} --output-format json"))["volumes"]
        self.assertEqual([row["exists"] for row in rows if row["volume"] == volume[4:]], [0])
        self.assertIn(volume[4:], self.run_on(1, "cat /etc/pve/priv/storaged/freed-names.json"))

    def test_the_hosts_lvm_does_not_look_into_a_guests_disk(self):
        volume = self.disk(308, kind="raw")
        self.run_on(1, f"pvesm activate {volume}; pvcreate -q {SEES % ('308', 1)} $(pvesm path {volume});"
                       f" pvesm deactivate {volume}")
        self.refresh_copy()
        self.restart_storaged("lun-copy.mapped=stop")
        self.in_background(f"pvesm lun-copy restore {WWID} --volume {volume} --storage files")
        stopped = self.await_stop()
        self.run_on(1, f"dmsetup table {self.devices().split()[0]} | dmsetup create --readonly plain-lun-copy")
        seen = self.run_on(1, f"pvs --noheadings -o pv_name {SEES % ('lun-copy', 0)} 2>&1")
        self.run_on(1, "dmsetup remove --retry plain-lun-copy")
        self.assertEqual(seen, "/dev/mapper/plain-lun-copy", "an ordinary device with the same content is seen, but not ours")
        self.run_on(1, f"kill -CONT {stopped}")
        self.await_stop()

    def test_headers_that_a_guest_has_written_lead_nowhere(self):
        raw, thin = self.disk(302, kind="raw"), self.disk(302)
        self.run_on(1, f"pvesm activate {raw}; pvesm activate {thin}; qemu-img create -q -f qcow2 -u -b /etc/passwd -F raw /share/header 8M;"
                       f" dd if=/share/header of=$(pvesm path {raw}) conv=fsync status=none; cat $(pvesm path {raw}) > /share/whole;"
                       f" qemu-img rebase -u -f qcow2 -b /dev/{raw.replace(':', '/')} -F raw $(pvesm path {thin})")
        self.refresh_copy()
        self.run_on(1, f"qemu-img rebase -u -f qcow2 -b '' $(pvesm path {thin})")
        self.assertEqual(self.try_restore(raw).read_bytes(), (self.share / "whole").read_bytes())
        self.assertIn(f"its layer '/dev/{raw.replace(':', '/')}' is missing, or is not part of this disk", self.try_restore(thin))

    def test_refusals_change_nothing(self):
        volume = self.disk(303)
        self.refresh_copy()
        later = self.disk(303)
        conf, sizes = CONF.format(303), self.lv_sizes()
        self.run_on(1, f"mkdir -p {os.path.dirname(CONF)}")
        for text, options, words in (
                ("", f"{san.wwid(ORIGINAL)} --volume {volume}", "is no copy, but the original of storage 'ibm'"),
                ("", f"{san.wwid(77)} --volume {volume}", "does not see LUN"),
                ("", f"{WWID},{WWID} --volume {volume}", "are copies of the same LUN"),
                ("", WWID, "give either --volume or --guest"),
                ("", f"{WWID} --volume {later}", "this copy has no volume"),
                ("", f"{WWID} --volume {volume} --snapname never", "has no snapshot 'never'"),
                ("", f"{WWID} --volume {volume} --storage nowhere", "'nowhere' does not exist"),
                ("", f"{WWID} --guest 999", "there is no guest '999'"),
                (f"scsi0: {volume}\nscsi1: {later}\n", f"{WWID} --guest 303 --replace", f"disk '{later}' of guest 303 is not in this copy"),
                (f"lock: suspended\nscsi0: {volume}\n", f"{WWID} --guest 303 --replace", "locked or hibernated"),
                (f"scsi0: {volume}\n\n[old]\nscsi0: {volume}\n", f"{WWID} --guest 303 --replace", "its snapshots")):
            self.run_on(1, f"printf '{text}' > {conf}")
            self.refused(1, f"pvesm lun-copy restore {options}", words)
        self.assertEqual((self.lv_sizes(), self.devices()), (sizes, ""))

    # Guarantee: true-copies
    def test_a_copy_that_changes_or_goes_away_leaves_nothing(self):
        volume = self.disk(304, ["first"])
        self.run_on(1, f"pvesm activate {volume}; dmsetup table {WWID} > /run/table")
        self.addCleanup(self.run_on, 1, f"dmsetup load {WWID} < /run/table; dmsetup resume {WWID}")
        for change, words in ((f"qemu-io -c 'write -P 9 2M 1M' /dev/ibm/{volume[4:]}", "has changed while it was being copied"),
                              (f"vgchange -q --devices {san.device(ORIGINAL)} --addtag new ibm", "the array has changed LUN"),
                              (f"dmsetup wipe_table --noflush --nolockfs {WWID}", "Input/output error")):
            self.refresh_copy()
            self.restart_storaged("move.copied=stop")
            self.in_background(f"pvesm lun-copy restore {WWID} --volume {volume} --storage files --vmid 304")
            stopped = self.await_stop()
            self.assertIn("storaged-lun-copy", self.devices())
            self.run_on(1, change)
            self.refresh_copy()
            self.run_on(1, f"kill -CONT {stopped}")
            self.assertEqual(self.await_stop(), "")
            status, said = self.command_result()
            self.assertNotEqual(status, 0, said)
            self.assertIn(words, said)
            self.assertEqual((self.run_on(1, "find /share/restored -name 'vm-304*'"), self.devices()), ("", ""))

    def test_after_a_crash_the_guest_has_all_its_old_disks(self):
        conf = f"scsi0: {self.disk(305)}\nscsi1: {self.disk(305, kind='raw')}"
        self.run_on(1, f"mkdir -p {os.path.dirname(CONF)}; printf '{conf}\n' > {CONF.format(305)}")
        self.refresh_copy()
        for point, kept in ("lun-copy.mapped", 0), ("move.copied@1", 0), ("move.naming@2", 1), ("lun-copy.switching", 2):
            n_before = len(self.lv_sizes())
            self.restart_storaged(point.replace("@", "=kill@") if "@" in point else point + "=kill")
            self.assertNotEqual(self.on(1, f"pvesm lun-copy restore {WWID} --guest 305 --replace", timeout=PATIENCE)[0], 0)
            self.restart_storaged()
            wait_until(lambda n=n_before + kept: not self.devices() and len(self.lv_sizes()) == n, f"the clean-up after {point}", PATIENCE, 1)
            self.assertEqual(self.run_on(1, f"cat {CONF.format(305)}"), conf)

    def test_z_a_group_of_two_luns(self):
        self.fault("lun-add", 2, 2, 64)
        self.fault("rescan", 1)
        san.wait_paths(self.lab, 1, 4, [2])
        self.on_lun(1, (1,), f"pvesm vg extend {san.wwid(2)} --vgname ibm")
        volume = self.disk(306, kind="raw")
        self.run_on(1, f"lvextend -q --devices {san.device(ORIGINAL)},{san.device(2)} -L +4M ibm/{volume[4:]} {san.device(2)}")
        self.write(volume, 5, 9)
        self.refresh_copy()
        self.map_copy(2, 12)
        both = f"{WWID},{san.wwid(12)}"
        self.assertEqual(self.run_on(1, "pvesm lun-copy list").count("1 of 2 LUNs"), 2)
        self.refused(1, f"pvesm lun-copy show {WWID}", "give the copies of all its 2 LUNs")
        (new,) = self.restore(f"--volume {volume} --storage files", both)
        self.assertEqual((self.share / "restored/images" / new[6:]).read_bytes(), self.read(volume).read_bytes())
        self.disk(306)
        self.refresh_copy()
        self.refused(1, f"pvesm lun-copy show {both}", "were copied at different times")


class AtEachFaultPoint(CopyCase):
    """The array takes a snapshot whenever storaged or a worker passes a fault point."""
    POINTS = "lvm.* snap.* merge.* move.* thin.wanted thin.refreshed"

    def copies_during(self, command, guest=None):
        """Runs the command. Yields once for each snapshot, while that is mapped, with the numbers that the guest had flushed."""
        self.restart_storaged(" ".join(point + "=stop" for point in self.POINTS.split()))
        self.in_background(command)
        copies = {}
        while stopped := self.await_stop():
            is_running = guest and guest.state() == "running"
            written = guest.freeze() if is_running else guest and guest.written()
            path = str(self.share / f"luns/at{len(copies)}")
            san.snapshot_lun(self.lab, ORIGINAL, path + ".new")
            if (key := digest(path + ".new")) not in copies:
                os.rename(path + ".new", path)
                copies[key] = path, written
            if is_running:
                guest.qmp("cont")
            self.run_on(1, f"kill -CONT {stopped}")
        self.assertEqual(self.command_result()[0], 0, self.command_result()[1])
        self.restart_storaged()
        if guest:
            guest.freeze()
        self.tell("during", f"{len(copies)} different snapshots of the array: {command}")
        self.assertTrue(copies)
        for path, written in copies.values():
            run("cp", "--sparse=always", path, san.backing(self.lab, COPY))
            os.unlink(path)
            yield written
        if guest:
            guest.qmp("cont")

    def outcomes(self, command, volume, options=""):
        """The patterns that a restore gives at each point, or the refusal."""
        results = []
        for _ in self.copies_during(command):
            found = self.try_restore(volume, options)
            results.append(found if isinstance(found, str) else self.patterns(found))
        return results

    def test_snapshots_and_merges_of_a_running_guest(self):
        guest = self.guest(Blockdev)
        self.snapshot(guest, "add", "first")
        for action, name in ("add", "second"), ("remove", "first"), ("remove", "second"):
            guest.writes_on()
            for written in self.copies_during(f"pvesm snapshot {action} {guest.volume} {name}", guest):
                found = self.try_restore(guest.volume)
                self.assertIsInstance(found, pathlib.Path)
                self.assertGreaterEqual(self.numbers(found), written, f"{action} {name}")
        self.stop_and_check(guest)

    def test_the_growth_of_a_running_guest(self):
        guest = self.guest(Blockdev)
        extensions = f"$(grep -c extended.thin.disk.{guest.volume} /run/storaged.log)"
        command = f"before={extensions}; while [ {extensions} = $before ]; do sleep 1; done"
        found = [self.numbers(self.try_restore(guest.volume)) - written for written in self.copies_during(command, guest)]
        self.assertGreater(len(found), 2)
        self.assertGreaterEqual(min(found), 0, "flushed numbers are missing")
        self.stop_and_check(guest)

    def test_snapshots_merges_and_extension_of_a_stopped_disk(self):
        volume = self.disk(401, ["first", "second"])
        for command in "snapshot add {} third", "snapshot remove {} second", "snapshot remove {} third", "resize {} 16M":
            for found in self.outcomes("pvesm " + command.format(volume), volume):
                self.assertEqual(found, [0, 1, 2, 3], command)

    def test_a_snapshot_that_is_being_removed(self):
        volume = self.disk(402, ["first", "second"])
        found = self.outcomes(f"pvesm snapshot remove {volume} first", volume, "--snapname first")
        self.assertEqual([x for x in found if x != [0, 1] and "was being deleted" not in x and "has no snapshot" not in x], [])
        self.assertIn([0, 1], found)

    def test_a_rollback(self):
        volume = self.disk(403, ["first", "second"])
        found = self.outcomes(f"pvesm snapshot rollback {volume} first", volume)
        self.assertEqual([x for x in found if x not in ([0, 1, 2, 3], [0, 1])], [])
        self.assertIn([0, 1], found)

    def test_the_target_of_a_move(self):
        volume = self.disk(404, kind="raw")
        found = self.outcomes(f"pvesm move {volume} ibm --format qcow2", volume + ".qcow2")
        self.assertEqual([x for x in found if x != [0, 1] and "a move was still filling it" not in x and "has no volume" not in x], [])
        self.assertTrue([x for x in found if "a move was still filling it" in x])
        self.refresh_copy()
        self.assertEqual(self.patterns(self.try_restore(volume + ".qcow2")), [0, 1])

    def test_a_full_size_chain(self):
        self.run_on(1, "pvesm set ibm --thin 0 --snapshot-as-volume-chain 1")
        self.addCleanup(self.run_on, 1, "pvesm set ibm --thin 1")
        volume = self.disk(407, ["first", "second"])
        for command, states in (("snapshot rollback {} second", ([0, 1, 2, 3], [0, 1, 2])), ("snapshot remove {} first", ([0, 1, 2],)),
                                ("resize {} 32M", ([0, 1, 2],))):
            found = self.outcomes("pvesm " + command.format(volume), volume)
            self.assertEqual([x for x in found if x not in states], [], command)

    def test_a_removal_that_wipes(self):
        self.run_on(1, "pvesm set ibm --saferemove 1")
        self.addCleanup(self.run_on, 1, "pvesm set ibm --saferemove 0")
        for volume, state in (self.disk(405, ["first"]), [0, 1, 2]), (self.disk(406, kind="raw"), [0, 1]):
            found = self.outcomes(f"pvesm free {volume}", volume)
            self.assertEqual([x for x in found if x != state and "being created or removed" not in x and "has no volume" not in x], [])


@needs_browser
class InTheBrowser(CopyCase):
    def test_story(self):
        volume, password = self.disk(500, ["monday"]), os.urandom(8).hex()
        self.refresh_copy()
        self.run_on(1, f"pvesm free {volume}; echo root:{password} | chpasswd")

        def restored():
            is_complete = self.on(1, "pvesm activate ibm:vm-501-disk-0.qcow2")[0] == 0
            return self.patterns(self.read("ibm:vm-501-disk-0.qcow2")) if is_complete else []
        run_scenario("lab-lun-copy", web.forward(self.lab, 1), "root@pam", password, {"copy": lambda: WWID, "restored": restored})


if __name__ == "__main__":
    main()
