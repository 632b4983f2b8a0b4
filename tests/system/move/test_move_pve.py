#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""Moves for guests of Proxmox VE: a real QEMU with its block graph, and a stand-in for qm (tests/lib/proxmox/qm)."""
import fcntl
import json
import os
import pathlib
import signal

from tests.lib.base.harness import REPO, DaemonTest, main, needs_program, wait_until
from tests.lib.guests.moving import Moving, Writer
from tests.lib.guests.qemuguest import PATIENCE, write_conf
from tests.lib.proxmox.pveplugin import manage, needs_perl


@needs_perl()
@needs_program("qemu-system-x86_64")
class Pve(Moving, DaemonTest):
    def setUp(self):
        super().setUp()
        for folder in ("usr/sbin", "run/lock/qemu-server"):
            os.makedirs(os.path.join(self.root, folder))
        os.symlink(REPO + "/tests/lib/proxmox/qm", self.root + "/usr/sbin/qm")
        self.add_dirs("one", "two")
        manage(self.root + "/etc/pve", "one", "two")
        self.old, self.second, self.new = self.disk("one"), self.d.alloc("one"), "two:100/vm-100-disk-0.raw"
        self.data = self.read(self.old)
        self.conf = pathlib.Path(write_conf(self.d, 100, self.text(self.old)))
        argv = ["-object", "throttle-group,id=limits"]
        for i, volid in enumerate((self.old, self.second)):
            node = {"driver": "throttle", "throttle-group": "limits", "node-name": f"drive-virtio{i}",
                    "file": {"driver": "raw", "node-name": f"f{i}", "file": {"driver": "file", "filename": self.d.path(volid), "locking": "off"}}}
            argv += ["-blockdev", json.dumps(node), "-device", f"virtio-blk,id=virtio{i},drive=drive-virtio{i},write-cache=off"]
        self.guest = Writer(self, [], more=argv)

    def text(self, volid):
        return f"virtio0: {volid},size=12M\nvirtio1: {self.second}\n"

    def hold_at(self, step):
        """Begins the move; returns its task and the file that holds qm."""
        hold = pathlib.Path(self.root, "qm-hold." + step)
        hold.touch()
        upid = self.begin(self.old, "two")
        wait_until(hold.read_text, f"qm reaches '{step}'", PATIENCE, 0.05)
        return upid, hold

    def ends_on(self, volid):
        self.wait_settled()
        self.assertEqual(self.conf.read_text(), self.text(volid))
        self.assertEqual(self.guest.qmp("query-jobs"), [])
        self.assertEqual(sorted(self.d.get("/nodes/n1/guests")[0]["open"]), sorted([volid, self.second]))
        if volid == self.old:
            self.assertEqual((self.d.volids("two"), self.marks()), ([], {}))
        self.guest.writes()
        self.has_all(volid, self.guest.pull_plug(), self.data)

    def test_an_old_machine_gets_no_chain(self):
        def unbootable():
            return [row["object"] for row in self.d.get("/nodes/n1/doctor") if row["code"] == "GUEST_MACHINE_OLD"]
        for name in ("chains", "more"):
            self.d.pvesm("add", "dir", name, "--path", f"{self.tmp}/{name}", "--snapshot-as-volume-chain", "1", "--force", "1")
        for more in ("machine: pc-i440fx-9.2\n", f"[old]\nmachine: pc-i440fx-9.2\nvirtio0: {self.old}\n"):
            self.conf.write_text(self.text(self.old) + more)
            self.cli_refused(self.d.pvesm("move", self.old, "chains", "--format", "qcow2", check=False), text="below 10.0")
        stopped = write_conf(self.d, 101, f"ostype: win10\nscsi0: {self.d.alloc('chains', 101, format='qcow2')}\n")
        self.assertEqual(unbootable(), ["101"])
        self.d.pvesm("drain", "chains", "--to", "more")
        self.assertIn("more:101/vm-101-disk-0.raw", pathlib.Path(stopped).read_text())
        self.assertEqual(unbootable(), [])

    def test_two_disks_move_and_the_old_ones_are_deleted(self):
        rows = self.d.done(self.begin(self.old, "two", format="qcow2", delete=1, **{"with": self.second}))
        self.second = rows[1]["to"]
        self.ends_on("two:100/vm-100-disk-0.qcow2")
        self.assertEqual(self.d.volids("one"), [])

    def test_the_limit_changes_while_qm_runs(self):
        upid = self.begin(self.old, "two", bwlimit=1)
        wait_until(lambda: [j["speed"] for j in self.guest.qmp("query-block-jobs")] == [1024], "the copy is limited", PATIENCE, 0.05)
        self.release(upid)
        self.d.done(upid)
        self.ends_on(self.new)

    def test_a_cancelled_move_leaves_nothing(self):
        upid = self.begin(self.old, "two", bwlimit=1)
        wait_until(lambda: self.guest.qmp("query-jobs"), "the copy begins", PATIENCE, 0.05)
        self.d.delete(self.d.task(upid))
        self.assertNotEqual(self.failure(upid), "OK")
        self.ends_on(self.old)

    def test_a_stopped_guest_is_locked_while_its_disk_is_copied(self):
        confirmed = self.guest.pull_plug()
        upid = self.begin_slowly(self.old, "two")
        with open(self.root + "/run/lock/qemu-server/lock-100.conf", "ab") as lock:  # as `qm start` does
            self.assertRaises(BlockingIOError, fcntl.flock, lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            other = self.begin(self.second, "two")
            self.release(upid)
            self.d.done(upid)
            self.second = self.d.done(other)[0]["to"]
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        self.assertEqual(self.conf.read_text(), self.text(self.new))
        self.has_all(self.new, confirmed, self.data)

    def forbid_the_guard(self):
        pathlib.Path(self.root, "qm-unguarded").touch()

    def test_storaged_is_killed_in_the_switch(self):
        for point, live in ("move.intended", self.old), ("move.pending", self.new):
            self.killed_at(point)
            self.wait_settled()
            self.assertEqual(self.conf.read_text(), self.text(live))
            self.guest.writes()
        self.ends_on(self.new)

    def test_a_crash_of_the_node_after_the_switch_needs_no_decision(self):
        _, hold = self.hold_at("switched")
        self.d.kill()
        os.kill(int(hold.read_text()), signal.SIGKILL)
        self.guest.writes()
        confirmed = self.guest.pull_plug()
        self.start_daemon()
        self.wait_settled()
        self.assertEqual((self.conf.read_text(), self.marks()), (self.text(self.new), {self.old: "moved"}))
        self.has_all(self.new, confirmed, self.data)

    def test_qm_outlives_storaged(self):
        self.forbid_the_guard()
        _, hold = self.hold_at("ready")
        self.assertFalse(b"NOTIFY_SOCKET=" in pathlib.Path(f"/proc/{hold.read_text()}/environ").read_bytes(), "qm could speak for storaged")
        self.d.kill()
        self.start_daemon()
        hold.unlink()
        self.ends_on(self.new)

    def killed_at(self, point):
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": point + "=kill"})
        self.begin(self.old, "two")
        self.d.wait_dead(PATIENCE)
        self.start_daemon()

    def test_storaged_is_killed_when_qm_has_started(self):
        self.killed_at("guest.pve.started")
        self.wait_settled()
        self.ends_on(self.new if self.new in self.conf.read_text() else self.old)  # the copy is cancelled unless it has ended

    def test_storaged_is_killed_when_qm_has_ended(self):
        self.killed_at("guest.pve.ended")
        self.ends_on(self.new)

    def test_qm_is_killed_before_the_switch(self):
        upid, hold = self.hold_at("ready")
        os.kill(int(hold.read_text()), signal.SIGKILL)
        self.assertIn("qm disk move failed", self.failure(upid))
        self.ends_on(self.old)

    def test_qm_is_killed_between_the_switch_and_the_configuration(self):
        self.forbid_the_guard()
        upid, hold = self.hold_at("switched")
        os.kill(int(hold.read_text()), signal.SIGKILL)
        self.d.done(upid)
        self.ends_on(self.new)

    def test_after_a_crash_of_the_node_both_copies_are_kept_until_one_is_chosen(self):
        self.forbid_the_guard()
        _, hold = self.hold_at("switched")
        self.d.kill()
        os.kill(int(hold.read_text()), signal.SIGKILL)
        self.guest.writes()
        confirmed = self.guest.pull_plug()
        self.start_daemon()
        wait_until(lambda: f"qm set 100 --virtio0 {self.new}" in self.d.log, "storaged asks for a decision", PATIENCE, 0.05)
        self.assertEqual(self.marks(), {self.old: "switching"})
        self.conf.with_suffix(".tmp").write_text(self.text(self.new) + f"unused0: {self.old}\n")
        self.conf.with_suffix(".tmp").replace(self.conf)
        self.wait_settled()
        self.assertEqual(self.marks(), {self.old: "moved"})
        self.has_all(self.new, confirmed, self.data)


if __name__ == "__main__":
    main()
