#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""kill -9 of each process at each named step of a move."""
import glob
import os
import pathlib
import re
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from tests.lib.base.harness import REPO, DaemonTest, children_of, main, wait_until
from tests.lib.guests.moving import Moving
from tests.lib.guests.qemuguest import PATIENCE

PREPARING = ["recorded", "allocated", "naming", "named", "activated"]
LIVE = [*PREPARING, "started", "speed", "ready", "intended", "pending", "committed", "finalized", "dismissed", "closed", "settled", "released"]
STOPPED = [*PREPARING, "copied", "intended", "committed", "settled", "released"]


class Kills(Moving, DaemonTest):
    def setUp(self):
        super().setUp()
        self.add_dirs("aa", "bb", shared=1)

    def restart(self, faults):
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": faults})

    def interrupt(self, volumes, step, victim, guest=None):
        """Holds storaged at the step and kills the victim. Returns what a killed guest had written."""
        self.restart(f"move.{step}=stop@1")
        confirmed = None
        options = [f"--with={v}" for v in volumes[1:]] + (["--bwlimit=16"] if step == "speed" else [])
        with subprocess.Popen([self.d.build + "/pvesm", "move", volumes[0], "bb", *options],
                              env=self.d.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as cli, ThreadPoolExecutor() as pool:
            if step == "speed":
                wait_until(lambda: guest.qmp("query-block-jobs"), "the copy begins", PATIENCE, 0.05)
                [task] = self.d.get("/nodes/localhost/tasks", source="active")
                pool.submit(self.release, task["upid"])  # storaged may stop before it answers
            wait_until(lambda: os.waitid(os.P_PID, self.d.pid, os.WSTOPPED | os.WNOHANG) or self.assertIsNone(cli.poll()), step, PATIENCE)
            if victim in ("guest", "node"):
                confirmed = guest.pull_plug()
            if victim in ("workers", "node"):
                for pid, _ in children_of(self.d.pid):
                    os.kill(pid, signal.SIGKILL)
            if victim in ("daemon", "node"):
                self.d.kill()
                self.start_daemon()
            else:
                os.kill(self.d.pid, signal.SIGCONT)
        self.wait_settled()
        return confirmed

    def live_copies(self, volumes):
        """Either all have moved and the old ones are marked, or nothing is left of the move."""
        for storage in "aa", "bb":
            self.d.settled(storage, "active")
        copies = sorted(self.d.volids("bb"))
        self.assertEqual(sorted(self.d.volids("aa")), volumes)
        self.assertIn(copies, ([], ["bb" + v[2:] for v in volumes]))
        self.assertEqual(self.marks(), dict.fromkeys(volumes, "moved") if copies else {})
        return copies or volumes

    def clear(self):
        for volume in self.d.volids("aa") + self.d.volids("bb"):
            self.d.pvesm("free", volume, "--force")

    def live_case(self, step, victim, has_config=True):
        volumes = [self.disk("aa"), self.disk("aa", "qcow2")]
        data = [self.read(v) for v in volumes]
        self.configure(*volumes)
        if not has_config:
            self.conf.unlink()
        guest = self.start_guest(*volumes)
        confirmed = self.interrupt(volumes, step, victim, guest)
        live = self.live_copies(volumes)
        print(f"      {victim} killed at {step}: {'undone' if live == volumes else 'moved'}", flush=True)
        if LIVE.index(step) >= LIVE.index("committed"):
            self.assertNotEqual(live, volumes)
        if confirmed is None:
            self.runs_on(guest, live[0], data[0])
            opened = {os.path.realpath(fd) for fd in glob.glob(f"/proc/{guest.process.pid}/fd/*")}
            self.assertEqual({path for path in opened if "/stores/" in path}, {self.d.path(v) for v in live})
            confirmed = guest.pull_plug()
        self.has_all(live[0], confirmed, data[0])
        self.same(self.read(live[1]), data[1])
        self.assertEqual(sorted(v for v in {*volumes, *live} if self.is_leased(v)), live)
        if has_config:
            self.assertEqual(self.configured(), live)
        self.clear()

    def stopped_case(self, step, victim):
        volume = self.disk("aa")
        data = self.read(volume)
        self.configure(volume)
        self.interrupt([volume], step, victim)
        [live] = self.live_copies([volume])
        self.assertEqual((self.configured(), self.is_leased(volume), self.is_leased(live)), ([live], False, False))
        self.same(self.read(live), data)
        self.clear()

    def test_all_steps_are_known(self):
        text = "".join(f.read_text() for f in pathlib.Path(REPO, "storaged/modules/move").glob("*.c"))
        self.assertEqual(set(re.findall(r'fault_point\("move\.([a-z]+)"', text)), {*LIVE, *STOPPED, "extending", "cloned"})  # thin targets, clones

    def test_around_the_switch(self):
        for case in ("pending", "daemon"), ("finalized", "daemon"), ("committed", "workers"), ("committed", "node", False):
            self.live_case(*case)

    def test_ide_disk_has_no_queued_write_at_the_switch(self):
        """It would crash QEMU 7.2. If somebody continues the guest too early, the move is undone."""
        for is_continued in False, True:
            volume = self.disk("aa")
            data = self.read(volume)
            self.configure(volume)
            guest = self.start_guest(volume, drive=",if=ide")
            self.restart("move.committed=kill")
            self.d.pvesm("move", volume, "bb", check=False)
            self.d.wait_dead()
            self.assertEqual(guest.state(), "paused")
            if is_continued:
                guest.qmp("cont")
            self.start_daemon()
            self.wait_settled()
            [live] = self.live_copies([volume])
            self.assertEqual((live == volume, self.configured()), (is_continued, [live]))
            self.runs_on(guest, live, data)
            guest.kill()
            self.clear()

    def test_stopped_volume(self):
        for step in "allocated", "named", "intended", "committed":
            self.stopped_case(step, "daemon")

    def test_recovery_deletes_the_old_volume_if_the_copy_is_proven(self):
        for step, left in ("intended", ["aa"]), ("committed", ["bb"]), ("released", ["bb"]):
            volume = self.disk("aa")
            data = self.read(volume)
            self.configure(volume)
            self.restart(f"move.{step}=kill")
            self.d.pvesm("move", volume, "bb", "--delete", "1", check=False)
            self.d.wait_dead()
            self.start_daemon()
            self.wait_settled()
            wait_until(lambda left=left: [storage for storage in ("aa", "bb") if self.d.volids(storage)] == left, f"volumes on {left}", PATIENCE)
            self.same(self.read(*self.configured()), data)
            self.clear()

    def test_repeated_move_deletes_an_old_volume_unless_its_copy_was_replaced(self):
        volumes = [self.disk("aa") for _ in range(3)]
        self.configure(*volumes)
        command = "move", volumes[0], "bb", *(f"--with={v}" for v in volumes[1:]), "--delete=1"
        self.restart("move.recorded=kill@3")
        self.d.pvesm(*command, check=False)
        self.d.wait_dead()
        self.start_daemon()
        copy = pathlib.Path(self.d.path(self.configured()[1]))
        wait_until(lambda: time.time() > copy.stat().st_ctime + 1.1, "the next second")  # the resolution of a volume's ctime
        copy.unlink()
        copy.write_bytes(bytes(1024))
        self.d.pvesm(*command)
        self.assertEqual(self.d.volids("aa"), [volumes[1]])

    def test_worker_dies_or_runs_out_of_space_while_writing(self):
        volume = self.disk("aa")
        for action in "kill@3", "error:28@3":
            self.restart(f"move.writing={action}")
            self.assertNotEqual(self.failure(self.begin(volume, "bb", delete=1)), "OK")
            self.wait_settled()
            self.assertEqual(self.live_copies([volume]), [volume])

    def test_linked_clone_that_was_just_created_is_removed(self):
        base = self.d.pvesm("template", self.disk("aa")).out.strip()
        clone = self.d.done(self.d.post(self.d.at("aa", "/clone"), volume=base, vmid=101))
        copy = self.move(base, "bb")
        other = self.d.done(self.d.post(self.d.at("bb", "/clone"), volume=copy, vmid=101))
        self.interrupt([clone], "cloned", "daemon")
        self.assertEqual((sorted(self.d.volids("bb")), self.marks()), ([copy, other], {base: "moved"}))

    def test_file_that_was_just_copied_is_removed(self):
        for name, point in (("iso/" + "ä" * 40 + "x.iso", "dir.import.linked"), ("backup/vzdump-qemu-100-2026_01_01-10_00_00.vma.zst", "move.named")):
            pathlib.Path(self.d.path("aa:" + name)).write_text("data")
            self.restart(f"{point}=kill")
            self.d.pvesm("move", "aa:" + name, "bb", check=False)
            if point == "move.named":
                self.d.wait_dead()
                self.start_daemon()
            self.wait_settled()
            self.assertEqual((os.listdir(os.path.dirname(self.d.path("bb:" + name))), self.marks()), ([], {}))

    def test_recovery_spares_a_file_that_took_the_name(self):
        source, other = (pathlib.Path(self.d.path(f"{storage}:iso/x.iso")) for storage in ("aa", "bb"))
        source.write_text("data")
        self.restart("move.naming=kill")
        self.d.pvesm("move", "aa:iso/x.iso", "bb", check=False)
        self.d.wait_dead()
        other.write_text("data")
        self.start_daemon()
        self.wait_settled()
        self.assertEqual((os.listdir(other.parent), self.marks()), (["x.iso"], {}))

    def test_recovery_spares_a_volume_that_took_the_name(self):
        volume, other = self.disk("aa"), "bb:100/vm-100-disk-0.raw"
        path = pathlib.Path(self.d.path(other))
        self.restart("move.naming=kill")
        self.d.pvesm("move", volume, "bb", check=False)
        self.d.wait_dead()
        path.write_bytes(bytes(1024))
        self.start_daemon()
        self.wait_settled()
        self.assertEqual((self.d.volids("bb"), self.marks()), ([other], {}))

    def test_every_process_at_every_step(self):
        for step in LIVE:
            for victim in "daemon", "workers", "guest", "node":
                self.live_case(step, victim)
                if step in ("pending", "committed", "finalized"):
                    self.live_case(step, victim, has_config=False)
        for step in STOPPED:
            for victim in "daemon", "workers":
                self.stopped_case(step, victim)


if __name__ == "__main__":
    main()
