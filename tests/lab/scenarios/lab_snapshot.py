#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Snapshots of guests of plain QEMU and libvirt, taken and removed while they write."""
import json
import os
import re

from tests.lab.labkit import san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labsnapshot import Blockdev, Domain, Drive, SnapshotCase, Started
from tests.lib.lab.labthin import GUEST, PATIENCE


class Sparse(Domain):
    DRIVER = "discard='unmap' detect_zeroes='unmap'"


class Live(SnapshotCase):
    def in_any_order(self, guest, order=("s2", "s1", "s3")):
        counts = {}
        for name in ("s1", "s2", "s3"):
            before = guest.writes_on()
            self.run_on(1, f"pvesm snapshot add {guest.volume} {name}")
            counts[name] = guest.count(name)
            self.assertTrue(before <= counts[name] <= guest.written())
        for name in order:
            self.run_on(1, f"pvesm snapshot remove {guest.volume} {name}")
            del counts[name]
            self.assertEqual(self.chain(guest), sorted(counts, reverse=True))
            for kept in counts:
                self.assertEqual(self.run_on(1, f"blockdev --getro /dev/ibm/snap_vm-{self.vmid}-disk-0_{kept}.qcow2"), "1", kept)
            self.assertEqual({kept: guest.count(kept) for kept in counts}, counts)
        self.assertEqual(len(self.layers(guest)), 1)
        self.stop_and_check(guest)

    def test_any_order_with_drive(self):
        self.in_any_order(self.guest(Drive))

    def test_any_order_with_blockdev(self):
        self.in_any_order(self.guest(Blockdev))

    def test_any_order_with_libvirt(self):
        guest = self.guest(Domain)
        stored = guest.virsh("dumpxml", "--inactive")
        self.in_any_order(guest)
        guest.assert_definition_returns(stored)

    def test_any_order_on_links(self):
        self.in_any_order(self.guest(Started))

    def oldest_first(self, kind):
        """The header above the merged layer is then a snapshot's, whose device is read-only."""
        self.in_any_order(self.guest(kind), ("s1", "s2", "s3"))

    def test_oldest_first_on_links(self):
        self.oldest_first(Started)

    def test_oldest_first_with_libvirt(self):
        self.oldest_first(Domain)

    def test_oldest_first_with_drive(self):
        self.oldest_first(Drive)

    def trimmed(self, guest):
        """The guest starts on the trimmed layer, so its merge is the first change."""
        guest.kill()
        self.run_on(1, f"V={guest.volume}; pvesm snapshot add $V s1; pvesm activate $V; qemu-io -d unmap -c 'discard 512M 512M' {guest.disk};"
                       " pvesm snapshot add $V s2")
        guest.start(1)
        self.snapshot(guest, "remove", "s1")
        self.assertLess(self.lv_sizes()[f"snap_vm-{self.vmid}-disk-0_s2.qcow2"], 64 << 20)
        self.stop_and_check(guest)

    def test_a_trimmed_layer_is_merged_thin_with_qemu(self):
        self.trimmed(self.guest(Drive))

    def test_a_trimmed_layer_is_merged_thin_with_libvirt(self):
        self.trimmed(self.guest(Domain))

    def test_a_running_disk_is_enlarged(self):
        for kind in Drive, Domain:
            guest = self.guest(kind)
            self.run_on(1, f"pvesm resize {guest.volume} 2G; pvesm resize {guest.volume} +1G")
            self.refused(1, f"pvesm resize {guest.volume} 1G", "can't be shrunk")
            self.assertIn("virtual size: 3 GiB", self.run_on(1, f"qemu-img info -U {guest.disk}"))
            self.assertIn(str(3 << 30), self.run_on(1, f"pvesm list ibm --vmid {self.vmid}"))
            self.stop_and_check(guest)

    def test_a_large_disk_of_libvirt_gets_a_cache_for_all_its_tables(self):
        guest = self.guest(Domain)
        self.run_on(1, f"pvesm resize {guest.volume} 512G")
        cache = (65 << 20) + 77  # the 77 bytes mark the size as storaged's (decision 0112)
        for action in "add", "remove":
            self.snapshot(guest, action, "s1")
            self.assertIn(f"<max_size unit='bytes'>{cache}<", guest.virsh("dumpxml").split("<backingStore")[0])
            guest.writes_on()

    def test_a_merged_top_of_libvirt_returns_its_room_and_still_detects_zeroes(self):
        guest = self.guest(Sparse)
        for action in "add", "remove":
            self.snapshot(guest, action, "s1")
        self.assertIn('"detect_zeroes":"unmap"', guest.virsh("qemu-monitor-command", "query-block"))
        self.assertLess(self.lv_sizes()[guest.volume[4:]], (2 * self.STEP + 8 + guest.written() // 8) << 20)
        self.stop_and_check(guest)

    def test_the_bitmaps_of_plain_qemu_follow_the_disk_and_end_with_a_crash(self):
        guest = self.guest(Drive)

        def dirty():
            return [bitmap["count"] for drive in guest.qmp("query-block") for bitmap in drive["inserted"].get("dirty-bitmaps", [])]
        guest.qmp("stop")
        guest.qmp("block-dirty-bitmap-add", node="virtio0", name="nightly", persistent=True)
        for mib, action in enumerate(("add", "remove"), 1):
            guest.qmp("human-monitor-command", **{"command-line": f'qemu-io virtio0 "write -q {1010 + mib}M 1M"'})
            self.snapshot(guest, action, "s1")
            self.assertEqual(dirty(), [mib << 20])
        guest.end()
        guest.start(1)
        guest.kill()
        guest.start(1)
        self.assertEqual(dirty(), [])

    def test_only_a_removal_that_all_disks_accept_writes_to_a_snapshot(self):
        guest = self.guest(Drive, disks=2)
        self.snapshot(guest, "add", "s1")
        self.refused(1, f"""{GUEST} qmp {guest.name} block-commit '{{"device": "virtio0"}}'""", "not writable")
        guest.kill()
        self.run_on(1, f"pvesm deactivate {guest.volume}; pvesm activate {guest.volume}; qemu-img snapshot -c inner {guest.disks[1]}")
        self.refused(1, f"qemu-img commit {guest.disk}", "not writable")
        guest.start(1)
        self.refused(1, f"pvesm guest snapshot remove {guest.name} s1", "no disk was changed")
        self.run_on(1, f"pvesm snapshot remove {guest.volume} s1")
        self.stop_and_check(guest)

    def test_full_size_snapshots_are_read_only_too(self):
        self.addCleanup(self.run_on, 1, "pvesm set ibm --thin 1")
        self.run_on(1, "pvesm set ibm --thin 0 --snapshot-as-volume-chain 1; pvesm alloc ibm 955 vm-955-disk-0.qcow2 256M --format qcow2")
        guest = Drive(self, ["ibm:vm-955-disk-0.qcow2"])
        self.addCleanup(self.remove_guest, guest)
        guest.start(1)
        for name in "s1", "s2", "s3":
            self.snapshot(guest, "add", name)
        self.refused(1, f"""{GUEST} qmp {guest.name} block-commit '{{"device": "virtio0"}}'""", "not writable")
        self.snapshot(guest, "remove", "s1")
        guest.writes_on()
        guest.kill()
        self.refused(1, f"qemu-img commit {guest.disk}", "not writable")
        self.run_on(1, f"pvesm snapshot remove {guest.volume} s2; pvesm snapshot rollback {guest.volume} s3; qemu-io -c 'write 0 4k' {guest.disk}")

    def test_the_guest_runs_while_lvm_replaces_its_merged_top(self):
        guest = self.guest(Drive)
        self.snapshot(guest, "add", "s1")

        def write(pattern):
            guest.qmp("human-monitor-command", **{"command-line": f'qemu-io virtio0 "write -q -P {pattern} 1010M 1M"'})
        write(1)
        self.addCleanup(self.restart_storaged)
        self.die_at("lvm.replace.before", f"pvesm snapshot remove {guest.volume} s1")
        guest.writes_on()
        write(2)
        written = guest.freeze()
        guest.kill()
        self.run_on(1, f"qemu-io -r -c 'read -P 2 1010M 1M' {guest.disk}")
        self.restart_storaged()
        self.wait_settled()
        self.run_on(1, f"pvesm activate {guest.volume}; qemu-io -r -c 'read -P 2 1010M 1M' {guest.disk}")
        self.assertEqual(self.chain(guest), [])
        self.assertGreaterEqual(guest.count(), written)

    def test_qemu_that_is_not_root_needs_access_to_the_devices(self):
        guest = self.guest(Drive)
        guest.kill()
        guest.start(1, "-runas 65534:65534")
        self.refused(1, f"pvesm snapshot add {guest.volume} s1", "give that user access")
        guest.writes_on()
        guest.kill()
        guest.start(1, f"-runas 65534:$(stat -Lc %g {guest.disk})")
        self.snapshot(guest, "add", "s1")
        self.snapshot(guest, "remove", "s1")
        self.stop_and_check(guest)

    def branches(self, guest):
        """The guest starts on a branch, so it opens the snapshots by their names."""
        self.snapshot(guest, "add", "root")
        guest.writes_on()
        self.snapshot(guest, "add", "side")
        root, side = guest.count("root"), guest.count("side")
        self.refused(1, f"pvesm guest snapshot rollback {guest.name} root", "is running")
        self.refused(1, f"pvesm guest snapshot add {guest.name} root", "already has")
        guest.kill()
        self.snapshot(guest, "rollback", "root")
        self.snapshot(guest, "add", "cold")
        guest.start(1)
        self.snapshot(guest, "remove", "root")
        self.assertEqual((guest.count("cold"), guest.count("side")), (root, side))
        rows = json.loads(self.snapshot(guest, "list", "--output-format json"))
        self.assertEqual({row["name"]: row["volumes"] for row in rows}, {"cold": guest.volumes, "side": guest.volumes})
        self.snapshot(guest, "remove", "side")
        self.snapshot(guest, "remove", "cold")
        self.assertEqual(len(self.layers(guest)), 2)
        self.stop_and_check(guest)

    def test_branches_of_two_disks_with_qemu(self):
        guest = self.guest(Blockdev, 2)
        conf = f"/etc/pve/nodes/n1/qemu-server/{self.vmid}.conf"
        self.run_on(1, f"mkdir -p {os.path.dirname(conf)};"
                       f" printf 'name: %s\\nvirtio0: %s\\nvirtio1: %s\\n' {guest.name} {' '.join(guest.volumes)} > {conf}")
        self.branches(guest)

    def test_branches_of_two_disks_with_libvirt(self):
        self.branches(self.guest(Domain, 2))

    def test_a_slow_merge_holds_the_volume_and_can_be_stopped(self):
        guest = self.guest(Drive)
        self.snapshot(guest, "add", "s1")
        self.run_on(1, f"setsid pvesm guest snapshot remove {guest.name} s1 --bwlimit 1 > /run/command.log 2>&1 < /dev/null &")
        jobs = wait_until(lambda: guest.qmp("query-block-jobs"), "the merge begins", PATIENCE, 1)
        self.assertEqual(jobs[0]["speed"], 1024)
        self.run_on(1, f"""python3 -c 'import socket, time; s = socket.socket(socket.AF_UNIX); s.connect("/run/{guest.name}.storaged")
s.recv(1); time.sleep(13)'""")  # longer than storaged waits for one answer
        self.refused(1, f"pvesm snapshot add {guest.volume} s2", "still being changed")
        self.refused(1, f"pvesm move {guest.volume} {self.add_files()}", "snapshots are being changed")
        self.assertNotIn("can only be removed", self.run_on(1, "cat /run/command.log"))
        tasks = json.loads(self.run_on(1, "pvesm task list --output-format json"))
        self.run_on(1, "pvesm task stop " + next(t["upid"] for t in tasks if t["type"] == "qmdelsnapshot" and t["id"] == guest.name))
        self.wait_settled()
        self.assertEqual(self.chain(guest), ["s1"])
        self.snapshot(guest, "remove", "s1")
        self.stop_and_check(guest)

    def moves(self, guest):
        self.snapshot(guest, "add", "s1")
        self.run_on(1, f"pvesm move {guest.volume} {self.add_files()} --format qcow2 --delete 1 --drop-snapshots 1")
        guest.volume = guest.volumes[0] = f"files:{self.vmid}/vm-{self.vmid}-disk-0.qcow2"
        guest.disk = self.run_on(1, f"pvesm path {guest.volume}")
        self.assertEqual(self.layers(guest), [])
        self.stop_and_check(guest)

    def test_qemu_moves_afterwards(self):
        self.moves(self.guest(Drive))

    def test_libvirt_is_saved_and_moves_afterwards(self):
        guest = self.guest(Domain)
        self.snapshot(guest, "add", "s0")
        guest.virsh("managedsave")
        guest.virsh("start")
        self.moves(guest)
        self.assertIn(guest.disk, guest.virsh("dumpxml"))


class Links(SnapshotCase):
    """libvirt's guests open their layers through links, so that a snapshot does not pause them."""

    def count_pauses(self, guest, *changes):
        watch = f"virsh event --domain {guest.name} --event lifecycle --loop > /run/events & watcher=$!; sleep 2"
        commands = "; ".join(f"pvesm guest snapshot {action} {guest.name} {name}" for action, name in map(str.split, changes))
        # The last pause is the test's own, and shows that all events have arrived.
        self.run_on(1, f"{watch}; {commands}; virsh suspend {guest.name}; virsh resume {guest.name}; sleep 2; kill $watcher")
        return self.run_on(1, "cat /run/events").count("Suspended") - 1

    def test_a_snapshot_of_two_disks_needs_no_pause(self):
        guest = self.guest(Started, 2)
        self.assertEqual(self.count_pauses(guest, "add s1", "add s2"), 0)
        guest.assert_on_its_volume()
        self.assertNotIn("backingStore", guest.virsh("dumpxml", "--inactive"))
        self.assertEqual(self.run_on(1, f"qemu-img info -U --backing-chain {guest.source()}").count("virtual size"), 3)
        self.assertEqual(self.count_pauses(guest, "remove s2"), 2)
        self.assertEqual([self.chain(guest, disk) for disk in (0, 1)], [["s1"], ["s1"]])
        self.stop_and_check(guest)
        wait_until(lambda: guest.source() == guest.disk, "the stopped guest has its plain path", PATIENCE, 1)

    def test_a_guest_that_virsh_has_started_is_paused_once(self):
        guest = self.guest(Domain)
        self.assertEqual([self.count_pauses(guest, f"add {name}") for name in ("s1", "s2")], [1, 0])
        self.run_on(1, f"sed 's|<name>|<uuid>{guest.virsh('domuuid')}</uuid>&|' /share/{guest.name}.xml > /run/plain.xml;"
                       " virsh define /run/plain.xml")
        guest.assert_on_its_volume()
        self.stop_and_check(guest)

    # Guarantee: no-lost-write
    def test_an_old_link_stands_for_the_volume(self):
        guest = self.guest(Started)
        self.snapshot(guest, "add", "s1")
        self.run_on(1, f"virsh dumpxml --inactive {guest.name} > /run/old.xml")
        self.snapshot(guest, "add", "s2")
        written = guest.freeze()
        guest.kill()
        self.run_on(1, f"virsh undefine {guest.name}; virsh create --paused /run/old.xml")
        self.run_on(1, f"test {guest.source()} -ef {guest.disk}")
        self.assertGreaterEqual(guest.count(), written)
        self.snapshot(guest, "add", "s3")
        self.assertEqual(self.chain(guest), ["s3", "s2", "s1"])
        self.run_on(1, f"virsh dumpxml {guest.name} > /run/listed.xml; virsh destroy {guest.name}; virsh define /run/old.xml")
        self.run_on(1, f"virsh create --paused /run/listed.xml; virsh destroy {guest.name}")
        self.snapshot(guest, "add", "s4")
        self.refused(1, "virsh create /run/listed.xml", "can't stand for volume")

    def test_libvirt_reverts_and_deletes_its_own_snapshots(self):
        guest = self.guest(Started)
        self.snapshot(guest, "add", "s1")
        guest.virsh("snapshot-create-as", "inside")
        guest.virsh("snapshot-revert", "inside --force")
        guest.writes_on()
        guest.assert_on_its_volume()
        guest.virsh("snapshot-delete", "inside")
        guest.virsh("snapshot-create-as", f"outside --disk-only --diskspec vda,file=/var/lib/libvirt/images/{guest.name}.overlay")
        guest.virsh("destroy")
        guest.start(1)
        self.assertNotIn("/dev/storaged", guest.virsh("snapshot-dumpxml", "outside") + guest.virsh("dumpxml"))
        guest.virsh("snapshot-delete", "outside")
        self.stop_and_check(guest)

    def test_a_link_with_the_name_of_a_new_snapshot_is_refused(self):
        guest = self.guest(Started)
        guest.kill()
        self.snapshot(guest, "add", "s1")
        guest.start(1)
        self.snapshot(guest, "remove", "s1")
        self.run_on(1, f"virsh dumpxml --inactive {guest.name} > /run/old.xml")
        guest.kill()
        self.snapshot(guest, "add", "s1")
        self.refused(1, "virsh create /run/old.xml", "can't stand for volume")
        guest.start(1)

    # Guarantee: no-lost-write
    def test_a_guest_that_was_resumed_by_hand_and_dies_loses_nothing(self):
        guest = self.guest(Started)
        self.snapshot(guest, "add", "s1")
        self.addCleanup(self.restart_storaged)
        pid = self.stop_at("merge.paused-again=kill,merge.pending", f"pvesm snapshot remove {guest.volume} s1")
        guest.virsh("resume")
        guest.writes_on()
        self.run_on(1, f"kill -CONT {pid}; while test -e /proc/{pid}/fd/0; do sleep 0.5; done")
        self.assertIn("paused", guest.virsh("domstate"))
        written = guest.written()
        guest.kill(waits=False)
        self.restart_storaged()
        self.wait_settled()
        wait_until(lambda: self.on(1, f"pvesm activate {guest.volume}")[0] == 0, "the merge is finished", PATIENCE, 1)
        self.assertGreaterEqual(guest.count(), written)

    def test_a_guest_that_was_resumed_by_hand_loses_nothing(self):
        guest = self.guest(Started)
        self.snapshot(guest, "add", "s1")
        self.addCleanup(self.restart_storaged)
        pid = self.stop_at("merge.pending", f"pvesm snapshot remove {guest.volume} s1")
        guest.virsh("resume")
        guest.writes_on()
        self.run_on(1, f"kill -CONT {pid}")
        self.wait_settled()
        self.assertEqual(self.chain(guest), [])
        self.stop_and_check(guest)
        guest.start(1)


class Full(SnapshotCase):
    """A guest has filled the group and waits for space. Only the removal of its own snapshots can help."""
    STEP = 16

    def setUp(self):
        super().setUp()
        self.run_on(1, "lvs ibm | grep -q vm-998 || for i in 0 1; do pvesm alloc ibm 998 '' 1G; done")  # for a reserve of three steps

    def free_mib(self):
        return int(self.run_on(1, "vgs --noheadings --nosuffix --units b -o vg_free ibm")) >> 20

    def stalled(self, kind, *snapshots, is_by_hand=False, size="1G"):
        """Each layer holds the same 41 MiB, so a merge frees as much. `is_by_hand`: LVM's own command has taken the reserve."""
        guest = self.guest(kind)
        guest.kill()
        guest.last = 3000  # its numbers end before that data
        fill = f"pvesm activate $V; lvextend -L 44M {guest.disk}; qemu-io -c 'write -P 7 500M 41M' {guest.disk}; "
        self.run_on(1, f"V={guest.volume}; pvesm resize $V {size}; {fill}" + "".join(f"pvesm snapshot add $V {name}; {fill}" for name in snapshots))
        self.run_on(1, f"lvcreate -qy -an -Zn -n rest -L {self.free_mib() - (0 if is_by_hand else 28)}M ibm")
        self.addCleanup(self.on, 1, "lvremove -qy ibm/rest")
        guest.start(1)
        self.wait_for_problem(1, "THIN_DISK_STUCK", "is full" if is_by_hand else "24 MiB are kept for removing snapshots")
        guest.wait_state("io-error")
        return guest

    def continues(self, guest, chain):
        guest.wait_state("running")
        self.assertEqual(self.chain(guest), chain)
        self.stop_and_check(guest)
        self.run_on(1, f"qemu-io -r -c 'read -P 7 500M 41M' {guest.disk}")

    def removes(self, kind, *snapshots, **more):
        guest = self.stalled(kind, *snapshots, **more)
        self.run_on(1, f"pvesm snapshot remove {guest.volume} s1")
        self.continues(guest, list(snapshots[1:]))

    def test_a_guest_leaves_the_reserve_that_the_last_report_does_not_show(self):
        guest = self.filler(940, 200, size="1G", burst=4)
        self.run_on(1, f"pvesm snapshot add {guest.volume} s1; pvesm activate {guest.volume}")
        guest.start(1)
        wait_until(lambda: self.extensions(1, guest), "an extension in the empty group", PATIENCE, 1)
        guest.qmp("stop")
        self.run_on(1, "lvcreate -qy -an -Zn -n rest -l 100%FREE ibm; lvreduce -qyf -L -60M ibm/rest")
        self.addCleanup(self.on, 1, "lvremove -qy ibm/rest")
        guest.qmp("cont")
        self.wait_for_problem(1, "THIN_DISK_STUCK", "are kept for removing snapshots")
        self.assertEqual(self.free_mib(), 24)

    # Guarantee: availability
    def test_libvirt_merges_its_top(self):
        self.removes(Domain, "s1")

    def test_libvirt_merges_a_lower_layer(self):
        self.removes(Domain, "s1", "s2")

    # Guarantee: availability
    def test_without_a_free_extent_only_what_was_rewritten_is_merged(self):
        guest = self.stalled(Blockdev, "s1", "s2", is_by_hand=True)
        self.run_on(1, f"pvesm snapshot remove {guest.volume} s1")
        self.continues(guest, ["s2"])

    # Guarantee: availability
    def test_qemu_merges_a_top_that_it_cannot_flush(self):
        guest = self.stalled(Drive, "s1", size="512G")
        guest.qmp("human-monitor-command", **{"command-line": 'qemu-io virtio0 "write -q 5G 64k"'})  # its table does not fit
        self.run_on(1, f"pvesm snapshot remove {guest.volume} s1")
        self.continues(guest, [])

    def test_the_next_storaged_does_not_resume_it_half_way(self):
        guest = self.stalled(Drive, "s1")
        self.addCleanup(self.restart_storaged)
        pid = self.stop_at("merge.pending=kill,merge.extended", f"pvesm snapshot remove {guest.volume} s1")
        guest.qmp("cont")  # it must use up the room that it got for its flush, or it may be running again at the switch
        guest.wait_state("io-error")
        self.run_on(1, f"kill -CONT {pid}; while test -e /proc/{pid}/fd/0; do sleep 0.5; done")
        self.assertEqual(guest.state(), "io-error")
        self.restart_storaged("merge.dismissed=error:5")
        self.assertIn("waiting", self.run_on(1, "lvremove -qy ibm/rest; pvesm guest resume || true"))
        self.assertEqual(guest.state(), "io-error")
        self.restart_storaged()
        self.wait_settled()
        self.continues(guest, [])


class Backups(SnapshotCase):
    """libvirt's own overlays and block jobs, on a disk with snapshots."""

    def overlay(self, guest, folder="/var/lib/libvirt/images", is_preallocated=False):
        path = f"{folder}/{guest.name}.backup"
        self.run_on(1, f"rm -f {path}")
        if is_preallocated:
            self.run_on(1, f"qemu-img create -f qcow2 -o preallocation=metadata,extended_l2=on -b {guest.disk} -F qcow2 {path}")
        guest.virsh("snapshot-create-as", f"backup --disk-only --no-metadata --diskspec vda,file={path}" + " --reuse-external" * is_preallocated)
        return path

    def back_up(self, guest):
        self.assertIn(self.overlay(guest), guest.virsh("domblklist", "--inactive"))
        guest.writes_on()
        self.refused(1, f"virsh blockcommit {guest.name} vda --active --pivot", "not writable")
        guest.virsh("blockcommit", "vda --active --shallow --pivot")
        guest.assert_on_its_volume()

    def test_a_backup_cannot_overwrite_a_snapshot(self):
        guest = self.guest(Domain)
        self.snapshot(guest, "add", "s1")
        count = guest.count("s1")
        self.back_up(guest)
        guest.virsh("managedsave")
        guest.virsh("start")
        self.back_up(guest)
        self.assertEqual(guest.count("s1"), count)
        self.snapshot(guest, "remove", "s1")
        self.stop_and_check(guest)

    # Guarantee: true-copies
    def test_checkpoints_stay_whole_and_can_be_deleted(self):
        guest = self.guest(Domain)
        guest.freeze()
        for name in "old", "kept":
            guest.virsh("checkpoint-create-as", name)
        for n, change in enumerate(("add s1", "add s2", "remove s1", "remove s2"), 1):
            guest.virsh("qemu-monitor-command", f"""--hmp 'qemu-io -d virtio-disk0/virtio-backend "write -q {1000 + n}M 1M"'""")
            self.snapshot(guest, *change.split())
            self.assertIn(f"size='{n << 20}'", guest.virsh("checkpoint-dumpxml", "kept --size --no-domain"), change)
            if change == "add s2":
                guest.virsh("checkpoint-delete", "old")
        guest.virsh("checkpoint-delete", "kept")

    def test_a_guest_that_dies_in_a_backup_starts_on_its_overlay(self):
        guest = self.guest(Started)
        self.snapshot(guest, "add", "s1")
        path = self.overlay(guest)
        guest.kill()
        guest.start(1)
        self.assertIn(path, guest.virsh("domblklist"))
        guest.virsh("blockcommit", "vda --active --shallow --pivot")
        self.stop_and_check(guest)

    def test_a_disk_has_room_before_its_overlay_is_merged(self):
        self.merges_after(["512M 64M"])

    def test_a_disk_has_room_for_an_overlay_with_scattered_writes(self):
        self.merges_after([f"{(512 << 10) + i * 256 - 4}k 8k" for i in range(256)])

    def test_a_disk_has_room_for_the_overlay_that_its_guest_started_on(self):
        self.merges_after([f"{(512 << 10) + i * 256}k 4k" for i in range(512)], restarts=True)

    def test_a_preallocated_overlay_counts_only_by_its_data(self):
        self.merges_after(["512M 64M"], is_preallocated=True)

    def merges_after(self, writes, restarts=False, is_preallocated=False):
        self.run_on(1, "pvesm set ibm --thin-step 16")
        self.addCleanup(self.run_on, 1, f"pvesm set ibm --thin-step {self.STEP}")
        guest = self.guest(Domain)
        guest.freeze()
        overlay = self.overlay(guest, "/mnt/" + self.add_files(), is_preallocated)
        if restarts:
            guest.virsh("destroy")
            (guest.share / "writes").write_text("".join(f"write -q {w}\n" for w in writes))
            self.run_on(1, f"""qemu-io 'json:{{"driver": "qcow2", "backing": null, "file.filename": "{overlay}"}}' < /share/writes""")
            guest.virsh("start")
        else:
            (guest.share / "writes").write_text("".join(
                f"""qemu-monitor-command {guest.name} --hmp 'qemu-io -d virtio-disk0/virtio-backend "write -q {w}"';""" for w in writes))
            self.run_on(1, 'virsh "$(cat /share/writes)"')
        wait_until(lambda: self.lv_sizes()[os.path.basename(guest.disk)] > 72 << 20, "the volume grows", PATIENCE, 2)
        self.assertLess(self.lv_sizes()[os.path.basename(guest.disk)], 256 << 20)
        guest.virsh("blockcommit", "vda --active --shallow --pivot")
        guest.assert_on_its_volume()

    def test_the_snapshots_of_a_hot_plugged_disk_are_protected(self):
        guest, volume = self.guest(Domain), self.alloc(1, 901, "1G")
        guest.freeze()
        guest.volumes.append(volume)
        self.run_on(1, f"pvesm snapshot add {volume} s1; pvesm activate {volume}")
        guest.virsh("attach-disk", "/dev/ibm/vm-901-disk-0.qcow2 vdb --subdriver qcow2")
        wait_until(lambda: self.run_on(1, "blockdev --getro /dev/ibm/snap_vm-901-disk-0_s1.qcow2") == "1", "read-only", PATIENCE, 1)

    def test_a_cancelled_merge_returns_the_guest_to_its_paths(self):
        guest = self.guest(Domain)
        self.snapshot(guest, "add", "s1")
        self.die_at("merge.started", f"pvesm snapshot remove {guest.volume} s1")
        self.restart_storaged()
        wait_until(lambda: len(self.layers(guest)) == 1, "the removal continues", PATIENCE, 2)
        self.wait_settled()
        guest.assert_on_its_volume()
        self.stop_and_check(guest)

    def replace_the_merge(self, command, options):
        guest = self.guest(Domain)
        for name in "s1", "s2":
            self.snapshot(guest, "add", name)
        pid = self.stop_at("merge.started", f"pvesm snapshot remove {guest.volume} s2")
        self.addCleanup(self.restart_storaged)
        guest.virsh("blockjob", "vda --abort")
        self.run_on(1, f"lvextend -L +128M ibm/snap_vm-{self.vmid}-disk-0_s1.qcow2")  # room for a commit into it
        guest.virsh(command, f"vda {options} --wait")
        self.run_on(1, f"kill -CONT {pid}")
        wait_until(lambda: "it was cancelled" in self.run_on(1, "cat /run/command.log"), "the removal fails", PATIENCE, 1)
        self.wait_settled()
        guest.assert_on_its_volume()
        self.stop_and_check(guest)

    def test_the_guest_is_not_switched_to_a_copy_that_has_replaced_the_merge(self):
        self.add_files()
        self.replace_the_merge("blockcopy", "/mnt/files/copy.qcow2 --transient-job")

    def test_the_guest_is_not_switched_by_a_commit_that_has_replaced_the_merge(self):
        self.replace_the_merge("blockcommit", "--active")

    def test_a_change_waits_for_a_backup_that_began_in_its_middle(self):
        guest = self.guest(Domain)
        self.die_at("snap.switched", f"pvesm snapshot add {guest.volume} s1")
        path = self.overlay(guest)
        self.restart_storaged()
        wait_until(lambda: self.on(1, f"grep 'added the overlay {path}' /run/storaged.log")[0] == 0, "the warning", PATIENCE, 1)
        guest.virsh("blockcommit", "vda --active --shallow --pivot")
        self.wait_settled()
        guest.assert_on_its_volume()
        self.stop_and_check(guest)


class Stopped(SnapshotCase):
    def test_a_saved_guest_resumes_on_the_new_layers(self):
        guest = self.guest(Domain)
        for action in ("add", "remove"):
            guest.virsh("managedsave")
            self.snapshot(guest, action, "s1")
            guest.virsh("start")
            self.assertEqual("_s1.qcow2" in guest.virsh("dumpxml"), action == "add")
            guest.writes_on()
        self.stop_and_check(guest)

    def test_a_definition_that_would_miss_the_snapshot_is_refused(self):
        guest = self.guest(Domain)
        guest.kill()
        xml, add = f"/share/{guest.name}.xml", f"pvesm snapshot add {guest.volume} s1"
        self.run_on(1, f"sed 's|{guest.disk}|/dev/mapper/ibm-vm--{self.vmid}--disk--0.qcow2|' {xml} > /run/mapper.xml;"
                       f" sed 's|<target|<backingStore/>&|' {xml} > /run/fixed.xml; pvesm set ibm --thin 0")
        self.addCleanup(self.run_on, 1, "pvesm set ibm --thin 1")
        for name, words in (("mapper", f"change its disk to {guest.disk}"), ("fixed", "<backingStore>")):
            self.run_on(1, f"virsh undefine {guest.name}; virsh define /run/{name}.xml")
            self.refused(1, add, words)
        self.run_on(1, f"virsh undefine {guest.name}; {add}")
        self.refused(1, "virsh create /run/fixed.xml", "does not match its snapshots")
        self.run_on(1, f"virsh define {xml}")

    def test_a_clone_does_not_start_without_its_template(self):
        guest = self.guest(Domain)
        guest.kill()
        self.run_on(1, f"virsh undefine {guest.name}; pvesm template {guest.volume}; pvesm clone ibm:base-{self.vmid}-disk-0.qcow2 {self.vmid};"
                       f" sed 's|<target|<backingStore/>&|; s|disk-0|disk-1|' /share/{guest.name}.xml > /run/fixed.xml;"
                       f" virsh define /run/fixed.xml")
        guest.volumes = [guest.volume.replace("disk-0", "disk-1")]
        self.refused(1, f"virsh start {guest.name}", "does not match its snapshots or template")

    # Guarantee: true-copies
    def test_dirty_bitmaps_stay_in_the_layer_that_is_written(self):
        volume = self.alloc(1, 950, "1G")
        disk = "/dev/" + volume.replace(":", "/")
        self.addCleanup(self.run_on, 1, f"pvesm deactivate {volume}; pvesm free {volume}")

        def after(*commands):
            script = "; ".join((f"V={volume}; pvesm activate $V", *commands, f"pvesm activate $V; qemu-img info {disk}"))
            return "nightly" in self.run_on(1, script)
        add, write = f"qemu-img bitmap --add {disk} nightly", f"qemu-io -c 'write 0 8M' {disk}"
        self.assertTrue(after(write, add, "pvesm snapshot add $V first"))
        self.assertEqual(self.run_on(1, f"qemu-img info --backing-chain {disk}").count("name: nightly"), 1)
        self.assertFalse(after("pvesm snapshot rollback $V first"))
        self.assertNotIn("nightly", self.run_on(1, f"qemu-img info --backing-chain {disk}"))
        self.assertTrue(after(add, "pvesm snapshot remove $V first"))
        self.assertFalse(after(f"qemu-io -c 'write 0 1M' -c 'sigraise 9' {disk} || true", "pvesm resize $V 2G"))

    def test_a_full_size_volume_has_room_for_a_month_of_bitmaps(self):
        volume, disk = "ibm:vm-954-disk-0.qcow2", "/dev/ibm/vm-954-disk-0.qcow2"
        self.addCleanup(self.run_on, 1, f"pvesm deactivate {volume}; pvesm free {volume}; pvesm set ibm --thin 1")
        info = self.run_on(1, f"""pvesm set ibm --thin 0 --snapshot-as-volume-chain 1; pvesm alloc ibm 954 vm-954-disk-0.qcow2 1G --format qcow2
            pvesm activate {volume}; qemu-img create -q -f qcow2 -o cluster_size=128k,extended_l2=on,preallocation=metadata {disk} 1G
            for day in $(seq 31); do qemu-img bitmap --add {disk} day$day; done
            qemu-io -c 'write 0 4k' {disk}; qemu-io -c 'write 1M 4k' {disk}; qemu-img info {disk}""")
        self.assertEqual((info.count("name: day"), "in-use" in info), (31, False))
        self.assertEqual([row["size"] for row in json.loads(self.run_on(1, "pvesm list ibm --vmid 954 --output-format json"))], [1 << 30])

    def dirty_mib(self, disk, bitmap):
        extents = json.loads(self.run_on(1, f"""qemu-nbd --fork -r -f qcow2 -B {bitmap} -k /run/nbd {disk}
            qemu-img map --output=json --image-opts driver=nbd,server.type=unix,server.path=/run/nbd,x-dirty-bitmap=qemu:dirty-bitmap:{bitmap}
            while [ -e /run/nbd ]; do sleep 0.1; done"""))
        return [e["start"] >> 20 for e in extents if not e["data"]]

    def test_a_rebase_keeps_the_snapshots_part_of_a_bitmap(self):
        volume, disk, lower = "ibm:vm-953-disk-0.qcow2", "/dev/ibm/vm-953-disk-0.qcow2", "/dev/ibm/snap_vm-953-disk-0_first.qcow2"
        self.addCleanup(self.run_on, 1, f"pvesm deactivate {volume}; pvesm free {volume}; pvesm set ibm --thin 1")
        self.run_on(1, f"""V={volume}; pvesm set ibm --thin 0 --snapshot-as-volume-chain 1; pvesm alloc ibm 953 vm-953-disk-0.qcow2 16M --format qcow2
            pvesm snapshot add $V first; pvesm activate $V
            dmsetup table {lower} | dmsetup create writable  # to leave it as a live snapshot does
            qemu-img bitmap --add /dev/mapper/writable nightly; qemu-io -c 'write -P 0 1M 1M' /dev/mapper/writable
            dmsetup remove --retry writable; qemu-img bitmap --add {disk} nightly
            pvesm deactivate $V; pvesm snapshot remove $V first; pvesm activate $V""")
        self.assertEqual(self.dirty_mib(disk, "nightly"), [1])

    def test_a_merge_makes_room_for_the_bitmaps(self):
        volume, disk = self.alloc(1, 952, "1T"), "/dev/ibm/vm-952-disk-0.qcow2"
        self.addCleanup(self.run_on, 1, f"pvesm deactivate {volume}; pvesm free {volume}")
        info = self.run_on(1, f"""V={volume}; pvesm snapshot add $V first; pvesm activate $V
            for name in a b c; do qemu-img bitmap --add {disk} $name; done
            qemu-io -c 'write 0 4k' -c 'write 600G 4k' {disk}; pvesm snapshot remove $V first; pvesm activate $V; qemu-img info {disk}""")
        self.assertEqual((sorted(re.findall(r"^ *name: (\w+)", info, re.M)), "in-use" in info), (["a", "b", "c"], False))
        self.run_on(1, f"for name in $(seq 9); do qemu-img bitmap --add {disk} $name; done")
        info = self.run_on(1, f"pvesm snapshot add {volume} second; pvesm activate {volume}; qemu-img info {disk}")
        self.assertEqual((len(re.findall(r"^ *name: ", info, re.M)), "in-use" in info), (12, False))

    def test_a_merge_reads_whole_tables(self):
        """A layer has 1024 of them, or 32768 pieces of QEMU's default size."""
        volume, disk = self.alloc(1, 956, "1T"), "/dev/ibm/vm-956-disk-0.qcow2"
        self.addCleanup(self.run_on, 1, f"pvesm deactivate {volume}; pvesm free {volume}")
        self.run_on(1, f"V={volume}; pvesm snapshot add $V first; pvesm activate $V; qemu-io -c 'write -P 3 600G 4k' {disk}")
        reads = f"cat /sys/block/$(basename $(realpath {san.device(1)}))/stat"
        before, after = (int(self.run_on(1, f"{command} > /dev/null; {reads}").split()[0])
                         for command in ("true", f"pvesm snapshot remove {volume} first"))
        self.tell("after", f"{after - before} reads")
        self.assertIn(after - before, range(1024, 16384))
        self.run_on(1, f"pvesm activate {volume}; qemu-io -r -c 'read -P 3 600G 4k' {disk}")

    def test_an_activation_gathers_the_bitmaps_that_a_live_snapshot_has_left(self):
        volume, disk, lower = self.alloc(1, 951, "64M"), "/dev/ibm/vm-951-disk-0.qcow2", "/dev/ibm/snap_vm-951-disk-0_first.qcow2"
        self.addCleanup(self.run_on, 1, f"pvesm deactivate {volume}; pvesm free {volume}")
        self.run_on(1, f"""set -e; pvesm snapshot add {volume} first; pvesm activate {volume}; blockdev --setrw {lower}
            qemu-img bitmap --add {lower} continued; qemu-img bitmap --add {lower} frozen; qemu-io -c 'write 1M 1M' {lower}
            qemu-img bitmap --add {disk} continued; qemu-io -c 'write 5M 1M' {disk}; pvesm activate {volume}""")
        self.assertEqual(re.findall(r"^ *name: (\w+)", self.run_on(1, f"qemu-img info --backing-chain {disk}"), re.M), ["continued"])
        self.assertEqual(self.dirty_mib(disk, "continued"), [1, 5])

    # Guarantee: no-lost-write
    def test_no_write_to_a_large_disk_needs_a_new_table(self):
        """So QEMU's bug of decision 0076 can't strike, whoever resumes the guest."""
        volume, disk = self.alloc(1, 955, "1T"), "/dev/ibm/vm-955-disk-0.qcow2"
        self.addCleanup(self.run_on, 1, f"pvesm deactivate {volume}; pvesm free {volume}")
        image = json.dumps({"driver": "qcow2", "file": {"driver": "blkdebug", "inject-error": [{"event": "l2_alloc_write", "errno": 28}],
                                                        "image": {"driver": "host_device", "filename": disk}}})
        changes = "true", "pvesm snapshot add $V first", "pvesm snapshot rollback $V first"
        for n, change in enumerate(changes, 1):
            self.run_on(1, f"V={volume}; {change}; pvesm activate $V; qemu-img check -q {disk};"
                           f" qemu-io -c 'write -P {n} {n}G 4k' -c 'write {(1 << 40) - 4096} 4k' 'json:{image}'")
        self.run_on(1, f"V={volume}; qemu-io -d unmap -c 'write 9G 64M' -c 'write 10G 4k' -c 'discard 9G 64M' {disk};"
                       " pvesm snapshot add $V second; pvesm reclaim $V; pvesm activate $V")
        self.assertLess(self.lv_sizes()["snap_vm-955-disk-0_second.qcow2"], 140 << 20)
        self.run_on(1, f"qemu-io -r -c 'read -P 1 1G 4k' -c 'read -P 0 2G 4k' -c 'read -P 3 3G 4k' {disk}")

    def test_internal_snapshots_are_neither_hidden_nor_lost(self):
        volume, disk = self.alloc(1, 900, "64M"), "/dev/ibm/vm-900-disk-0.qcow2"
        self.run_on(1, f"pvesm snapshot add {volume} s1; pvesm activate {volume}; qemu-img snapshot -c inner {disk}")
        self.refused(1, f"pvesm snapshot add {volume} s2", "internal snapshots")
        self.refused(1, f"pvesm snapshot remove {volume} s1", "internal snapshots")
        self.run_on(1, f"pvesm activate {volume}; qemu-img snapshot -d inner {disk}; pvesm snapshot remove {volume} s1; pvesm free {volume}")


if __name__ == "__main__":
    main()
