#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""Moves, merges and rollbacks under Proxmox VE whose node is lost. The guests are real QEMUs; qm and HA are stand-ins."""
import contextlib
import json
import os
import signal
from pathlib import Path

from tests.lib.base.harness import REPO, main, run, wait_until
from tests.lib.guests.qemuguest import BLOCKS, PATIENCE, QemuGuest, counts, damage, format_of, numbers, write_conf
from tests.lib.proxmox import pveha, pveplugin
from tests.lib.proxmox.lostnode import LostNodeCase


@pveplugin.needs_perl()
class LostWork(LostNodeCase):
    def allocate(self, vmid, fmt, number=0):
        name = f"vm-{vmid}-disk-{number}.{fmt}"
        self.n3.d.pvesm("alloc", "old", str(vmid), name, "4M")
        return f"old:{vmid}/{name}"

    def run_guest(self, vmid, volume):
        """Starts a guest on n3, with the block nodes that Proxmox VE gives it."""
        path = self.path_of(volume)
        write_conf(self.n3.pve, vmid, f"virtio0: {volume}\n", "n3")
        self.n3.d.pvesm("activate", volume)
        node = {"driver": "throttle", "throttle-group": "limits", "node-name": "drive-virtio0",
                "file": {"driver": format_of(path), "node-name": "top", "file": {"driver": "file", "filename": path, "locking": "off"}}}
        guest = QemuGuest(self, self.n3.d, vmid, [], more=[
            "-object", "throttle-group,id=limits", "-blockdev", json.dumps(node),
            "-device", "virtio-blk,id=virtio0,drive=drive-virtio0,write-cache=off"])
        counts(path)
        return guest

    def start_on_n1(self, volume):
        return self.n1.d.pvesm("activate", volume, "--reclaim", "1", check=False)

    def assert_starts_with(self, volume, number):
        r = self.start_on_n1(volume)
        self.assertEqual(r.rc, 0, r)
        self.assertGreaterEqual(max(numbers(self.path_of(volume))), number)
        self.assertEqual(damage(self.path_of(volume)), [])

    def marks(self):
        rows = []
        for path in Path(self.n1.pve, "priv/storaged/marks").glob("*.json"):
            with contextlib.suppress(FileNotFoundError):  # storaged has just removed it
                rows.append(json.loads(path.read_text()))
        return {row["volume"]: row["state"] for row in rows}


class Moves(LostWork):
    def kill_qm(self):
        for process in Path("/proc").glob("[0-9]*"):
            try:
                if f"STORAGED_MOVE={self.n3.root}/".encode() in (process / "environ").read_bytes():
                    os.kill(int(process.name), signal.SIGKILL)
            except OSError:
                pass  # it has ended

    def test_each_guest_starts_on_the_copy_that_has_its_data(self):
        for folder in "usr/sbin", "run/lock/qemu-server":
            Path(self.n3.root, folder).mkdir(parents=True, exist_ok=True)
        Path(self.n3.root, "usr/sbin/qm").symlink_to(REPO + "/tests/lib/proxmox/qm")
        self.addCleanup(self.kill_qm)
        self.n3.d.stop()
        self.n3.start(env={"STORAGED_FAULTS": "move.pending=kill@2"})
        wait_until(lambda: self.n3.quorate() and self.n3.d.status("old")["active"], "n3 is back", 60)
        copying, switched, switching = old = [self.allocate(vmid, "raw") for vmid in (100, 101, 102)]
        new = [volume.replace("old:", "new:") for volume in old]
        guests = [self.run_guest(100 + i, volume) for i, volume in enumerate(old)]

        def move(volume, **more):
            self.n3.d.post(self.n3.d.at("old", f"/content/{volume}/move"), target_storage="new", **more)

        move(copying, bwlimit=1)
        wait_until(lambda: self.marks() == {copying: "moving", new[0]: "incomplete"}, "the copy has begun", PATIENCE)
        hold = Path(self.n3.root, "qm-hold.switched")
        hold.touch()
        move(switched)
        wait_until(hold.read_text, "the guest has switched, and qm has not written its configuration", PATIENCE)
        counts(self.path_of(new[1]))
        move(switching)
        self.n3.d.wait_dead(PATIENCE)
        self.assertEqual(guests[2].state(), "paused")
        self.kill_qm()
        self.cut_power(self.n3, *guests)
        written = [max(numbers(self.path_of(volume))) for volume in (copying, new[1], new[2])]
        self.assertEqual(len(self.marks()), 6, "nothing is settled without a proof")

        pveha.recover(self.n1.pve, "n3", "n1", [100, 101, 102], is_armed=True)
        for vmid, volume, number in zip((100, 101, 102), (copying, new[1], switching), written):
            self.assertIn(f"virtio0: {volume}", Path(self.n1.pve, f"nodes/n1/qemu-server/{vmid}.conf").read_text())
            self.assert_starts_with(volume, number)
        wait_until(lambda: self.marks() == {switched: "moved"}, "the other copies are dropped", 60)
        self.assertEqual(self.n1.d.volids("new"), [new[1]])

        with self.subTest("the node returns, and ends its journals without undoing that"):
            self.n3.start_network()
            self.n3.start()
            wait_until(lambda: not any(Path(self.n3.root, "var/lib/storaged/moves").glob("*.json")), "the journals are gone", PATIENCE)
            self.assertEqual((self.marks(), self.n1.d.volids("new")), ({switched: "moved"}, [new[1]]))
            self.assertEqual([self.holders(volume) for volume in (copying, new[1], switching)], [["n1"]] * 3)


class Snapshots(LostWork):
    properties = "\tsnapshot-as-volume-chain 1\n"

    def begin_merge(self, vmid, *more_calls, has_monitor=True):
        """Returns the volume, the path of its snapshot, and the guest."""
        volume = self.allocate(vmid, "qcow2")
        self.n3.d.pvesm("snapshot", "add", volume, "monday")
        guest = self.run_guest(vmid, volume)
        calls = [("qemu_volume_snapshot_delete", volume, "monday")]
        if has_monitor:
            calls += [("monitor", vmid, "block-commit", {"job-id": "commit", "device": "drive-virtio0", "top-node": "top"}),
                      ("await_job", vmid, "ready"), *more_calls]
        for outcome in pveplugin.calls(self.n3.root, *calls, has_monitor=has_monitor):
            self.assertEqual((outcome.error, outcome.warnings), ("", []))
        return volume, f"{self.tmp}/old/images/{vmid}/snap-monday-vm-{vmid}-disk-0.qcow2", guest

    # Guarantee: exceptions
    def test_a_merge_is_finished_if_the_guest_had_switched(self):
        copying, _, first = self.begin_merge(100)
        switched, snapshot, second = self.begin_merge(101, ("monitor", 101, "job-complete", {"id": "commit"}))
        unknown, _, third = self.begin_merge(102, has_monitor=False)
        wait_until(lambda: numbers(snapshot)[1] > BLOCKS, "the guest has overwritten its first blocks", PATIENCE)
        self.assertEqual(self.marks(), {switched: "merged", unknown: "merging"})
        self.cut_power(self.n3, first, second, third)
        written = max(numbers(self.path_of(copying))), max(numbers(snapshot))
        self.assertNotEqual(numbers(self.path_of(switched)), numbers(snapshot), "the top image is outdated")

        pveha.recover(self.n1.pve, "n3", "n1", [100, 101, 102], is_armed=True)
        self.assert_starts_with(copying, written[0])
        self.assert_starts_with(switched, written[1])

        with self.subTest("a switch that could not be watched is left to the administrator"):
            self.assertIn("was being merged into its snapshot 'monday'", self.start_on_n1(unknown).err)
            problems = self.n1.d.get("/nodes/n1/problems")
            self.assertEqual([row["object"] for row in problems if row["code"] == "GUEST_START_BLOCKED"], ["102"])
            self.n1.d.pvesm("unmark", unknown)
            self.assert_starts_with(unknown, 1)

    def switch_unwatched(self, vmid):
        """Like begin_merge(), but the guest then switches to the snapshot, and storaged is not told."""
        volume, snapshot, guest = self.begin_merge(vmid, has_monitor=False)
        guest.qmp("block-commit", **{"job-id": "commit", "device": "drive-virtio0", "top-node": "top"})
        wait_until(lambda: guest.qmp("query-block-jobs")[0]["ready"], "the merge has caught up", PATIENCE)
        guest.qmp("job-complete", id="commit")
        wait_until(lambda: numbers(snapshot)[1] > max(numbers(self.path_of(volume))), "the top image is outdated", PATIENCE)
        return volume, snapshot, guest

    def test_the_administrator_finishes_an_unwatched_merge(self):
        def finish(node, volume):
            return node.d.pvesm("snapshot", "finish-merge", volume, check=False)

        volume, snapshot, guest = self.switch_unwatched(100)
        self.assertIn("has no interrupted merge", finish(self.n3, volume).err)
        self.assertIn("node 'n3', which is online", finish(self.n1, volume).err)
        self.assertEqual(self.marks(), {volume: "merging"})
        self.cut_power(self.n3, guest)
        written = max(numbers(snapshot))
        self.assertLess(max(numbers(self.path_of(volume))), written)

        pveha.recover(self.n1.pve, "n3", "n1", [100], is_armed=True)
        self.assertIn("run `storagectl snapshot finish-merge`", self.start_on_n1(volume).err)
        [problem] = (row for row in self.n1.d.get("/nodes/n1/problems") if row["code"] == "GUEST_START_BLOCKED")
        self.assertIn(f" snapshot finish-merge {volume}`", problem["action"])
        self.assertEqual(finish(self.n1, volume).err, "")
        self.assertEqual(self.marks(), {})
        self.assert_starts_with(volume, written)
        self.assertIn("has no interrupted merge", finish(self.n1, volume).err)

    def test_a_guest_that_crashes_in_an_unwatched_merge_does_not_start_on_the_old_image(self):
        volume, snapshot, guest = self.switch_unwatched(100)
        guest.kill()
        written = max(numbers(snapshot))
        self.n3.d.pvesm("deactivate", volume)
        self.assertIn("snapshot finish-merge", self.n3.d.pvesm("activate", volume, check=False).err)
        self.n3.d.pvesm("snapshot", "finish-merge", volume)
        self.assertEqual((self.marks(), max(numbers(self.path_of(volume)))), ({}, written))

    def test_an_unwatched_merge_is_finished_after_a_reboot(self):
        volume, snapshot, guest = self.switch_unwatched(100)
        guest.kill()
        [mark] = Path(self.n1.pve, "priv/storaged/marks").glob("*.json")
        mark.write_text(json.dumps(json.loads(mark.read_text()) | {"boot": "an earlier boot"}))
        written = max(numbers(snapshot))
        self.n3.d.pvesm("snapshot", "finish-merge", volume)
        self.assertEqual((self.marks(), max(numbers(self.path_of(volume)))), ({}, written))

    def test_a_merge_on_a_node_that_stays(self):
        finished, _, guest = self.begin_merge(100, ("monitor", 100, "job-complete", {"id": "commit"}))
        self.assertEqual(self.marks(), {finished: "merged"})
        self.assertIn("was merged into its snapshot", self.n3.d.pvesm("migrate", "prepare", finished, "--target", "n1", check=False).err)
        pveplugin.must(self.n3.root, "volume_snapshot_delete", finished, "current", 1)
        self.assertEqual((self.marks(), guest.state()), ({}, "running"))

        with self.subTest("the task is killed after the switch, and the guest is stopped later"):
            killed, snapshot, guest = self.begin_merge(101, ("monitor", 101, "job-complete", {"id": "commit"}))
            wait_until(lambda: "can't finish an interrupted merge yet" in self.n3.d.log, "storaged waits for the guest", 60)
            counts(snapshot)
            guest.kill()
            written = max(numbers(snapshot))
            wait_until(lambda: not self.marks(), "the merge is finished", 60)
            self.assertEqual(max(numbers(self.path_of(killed))), written)

    def prepare_rollback(self, vmid):
        volumes = [self.allocate(vmid, "qcow2", number) for number in range(3)]
        write_conf(self.n3.pve, vmid, "".join(f"virtio{i}: {volume}\n" for i, volume in enumerate(volumes)) + "lock: rollback\n", "n3")
        for volume in volumes:
            self.n3.d.pvesm("snapshot", "add", volume, "monday")
            run("qemu-io", "-c", "write -P 1 0 512", self.path_of(volume))
        return volumes

    def are_rolled_back(self, volumes):
        return [numbers(self.path_of(volume))[0] == 0 for volume in volumes]

    def test_a_guest_starts_with_all_disks_rolled_back_or_none(self):
        begun, announced, refused = (self.prepare_rollback(vmid) for vmid in (100, 101, 102))

        def roll_first_disk_back(volumes):
            questions = [("volume_rollback_is_possible", volume, "monday") for volume in volumes]
            return pveplugin.calls(self.n3.root, *questions, ("volume_snapshot_rollback", volumes[0], "monday"))[-1]

        with self.subTest("a refusal leaves no marks"):
            guest = QemuGuest(self, self.n3.d, 102, [self.path_of(refused[0])])
            self.assertNotEqual(roll_first_disk_back(refused).error, "")
            self.assertEqual(self.marks(), {})
            guest.kill()

        self.assertEqual(roll_first_disk_back(begun).error, "")
        self.n3.d.post(self.n3.d.at("old", "/announce-change"), volume=announced[0], step="rollback", snapname="monday", last=announced[2])
        self.cut_power(self.n3)
        self.assertEqual(self.are_rolled_back(begun), [True, False, False])

        pveha.recover(self.n1.pve, "n3", "n1", [100, 101], is_armed=True)
        for volume in begun + announced:
            self.assertEqual(self.start_on_n1(volume).rc, 0)
        self.assertEqual((self.are_rolled_back(begun), self.are_rolled_back(announced)), ([True] * 3, [False] * 3))


if __name__ == "__main__":
    main(namespace=True)
