#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""storaged-guard with a real Corosync, real processes and control groups. The test takes storaged's part, and a file that of the watchdog."""
import errno
import json
import os
import signal
import socket
import struct
import subprocess
import sys
import time
import unittest
from pathlib import Path

from tests.lib.base.harness import BUILD, IS_ASAN, REPO, die_with_parent, main, run, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.ha.guardcall import call, now

W = 8
COUNTER = "import os, sys, time\nf = os.open(sys.argv[1], os.O_WRONLY)\nwhile os.write(f, b'.'): time.sleep(0.05)"


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class Guard(ClusterTest):
    n_nodes = 2

    def setUp(self):
        super().setUp()
        self.node = self.nodes[0]
        self.dir = Path(self.node.root, "run/storaged-guard")
        self.device = Path(self.node.root, "dev/watchdog")
        self.device.parent.mkdir()
        self.device.touch()
        self.shim = os.path.join(self.tmp, "watchdog.so")
        run("cc", "-shared", "-fPIC", "-o", self.shim, os.path.join(REPO, "tests/lib/ha/watchdog.c"))
        self.start()

    def spawn(self, *argv, **more):
        p = subprocess.Popen(argv, stdin=subprocess.DEVNULL, preexec_fn=die_with_parent, **more)
        self.addCleanup(p.wait)
        self.addCleanup(p.kill)
        return p

    def start(self, stored=None):
        """`stored`: the watchdog, passed as systemd does it."""
        handover = "exec 3>&1 >&2; export LISTEN_PID=$$ LISTEN_FDS=1; " if stored is not None else ""
        env = {**os.environ, "NOTIFY_SOCKET": os.path.join(self.tmp, "notify"), "ASAN_OPTIONS": "verify_asan_link_order=0"}
        with open(os.path.join(self.tmp, "guard.log"), "ab") as log:
            self.guard = self.spawn("nsenter", f"--net=/run/netns/{self.node.netns}", "sh", "-c", f'{handover}LD_PRELOAD={self.shim} exec "$@"', "sh",
                                    os.path.join(BUILD, "storaged-guard"), "--root", self.node.root, env=env, stdout=stored, stderr=log)
        wait_until(lambda: self.call("ping") == 0, "the guard answers")

    def call(self, op, fds=(), **words):
        return call(op, fds, self.node.root, **words)

    def state(self):
        return json.loads((self.dir / "state.json").read_text())

    def join(self, is_fenceable=True, fds=()):
        wait_until(lambda: self.call("arm", fds, device="/dev/watchdog", timeout=W) == 0, "the watchdog is armed", 60)
        self.assertEqual(self.call("set-fenceable", fenceable=is_fenceable), 0)
        wait_until(lambda: self.call("resume", asked=now()) == 0, "the pause ends")

    def start_guest(self, name="web", is_named=True):
        path = Path(self.tmp, name)
        path.touch()
        p = self.spawn(sys.executable, "-IS", "-c", COUNTER, str(path))
        self.wait_growth(path)
        if is_named:
            self.assertEqual(self.call("name", guest={"id": name, "pid": p.pid}), 0)
        return p, path

    def wait_growth(self, path):
        size = path.stat().st_size
        wait_until(lambda: path.stat().st_size > size + 2, f"{path.name} grows")

    def assert_still(self, *paths):
        time.sleep(0.2)  # a write that was under way
        sizes = [path.stat().st_size for path in paths]
        time.sleep(1)
        self.assertEqual([path.stat().st_size for path in paths], sizes)

    def wait_pause(self):
        wait_until(lambda: self.state()["paused"], "the pause", 30)

    def last_pulse(self):
        return struct.unpack("=Q", (self.dir / "pulse").read_bytes())[0]

    def test_a_watchdog_is_armed_only_without_its_pretimeout(self):
        self.device.chmod(0o1700)  # see tests/lib/ha/watchdog.c
        wait_until(lambda: self.call("arm", device="/dev/watchdog", timeout=W) == errno.EOPNOTSUPP, "one that keeps it is refused", 60)
        self.assertEqual(self.device.read_bytes(), b"V")
        self.device.chmod(0o700)
        self.join()
        self.assertEqual(self.device.stat().st_mode & 0o777, 0o600)

    def test_hung_corosync_pauses_and_only_a_fresh_join_thaws(self):
        self.assertEqual(self.call("admit", asked=now()), errno.EPERM)
        self.join()
        self.assertTrue(IS_ASAN or "VmLck:\t       0 kB" not in Path(f"/proc/{self.guard.pid}/status").read_text())
        guest, count = self.start_guest()
        _, bystander = self.start_guest("other", is_named=False)
        yard, asked = self.yard(), now()
        self.node.corosync.send_signal(signal.SIGSTOP)
        hung = time.time()
        self.wait_pause()
        self.assert_still(count)
        self.assertAlmostEqual(count.stat().st_mtime - hung, W - 3.5, delta=yard.allows(1.5))
        self.wait_growth(self.device)
        self.wait_growth(bystander)
        guest.send_signal(signal.SIGCONT)
        time.sleep(0.5)
        self.assert_still(count)
        self.assertEqual([self.call("forget", guest={"id": "web"}), self.call("resume", asked=now())], [errno.EBUSY, errno.ESTALE])

        self.node.corosync.send_signal(signal.SIGCONT)
        wait_until(lambda: now() - self.last_pulse() < 1e6, "the pulse is back", 60)
        self.assertEqual([self.call("resume", asked=asked), self.call("admit", asked=now())], [errno.ESTALE, errno.EPERM])
        self.assert_still(count)
        self.join()
        self.wait_growth(count)

        self.assertEqual(self.call("condemn"), 0)
        self.assertEqual(guest.wait(30), -signal.SIGKILL)
        self.guard.kill()
        self.guard.wait()
        self.start()
        self.assertEqual([self.call("resume", asked=now()), self.call("arm", timeout=0), self.call("retire")], [errno.EPERM] * 3)
        self.assert_still(self.device)

    def test_reset_unless_all_is_frozen_and_can_be_fenced(self):
        self.join()
        self.assertEqual(self.call("admit", asked=now(), guest={"id": "web"}), 0)
        self.nodes[1].stop_network()
        self.wait_pause()
        self.assert_still(self.device)
        self.assertEqual(self.call("arm", device="/dev/watchdog", timeout=W), errno.EAGAIN)
        _, count = self.start_guest()
        self.wait_growth(self.device)
        self.assert_still(count)
        self.assertEqual(self.call("set-fenceable", fenceable=False), 0)
        self.assert_still(self.device)

    # Guarantee: one-writer
    def test_crash_loop_does_not_delay_the_pause(self):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(os.path.join(self.tmp, "notify"))
            systemd.settimeout(30)
            self.join(is_fenceable=False)
            text, (stored,), *_ = socket.recv_fds(systemd, 256, 1)
        self.addCleanup(os.close, stored)
        self.assertIn(b"FDSTORE=1", text)
        self.device = self.device.rename(self.device.with_name("open-only"))
        _, count = self.start_guest()
        self.guard.terminate()
        self.assertEqual(self.guard.wait(30), 0)
        self.start(stored)
        self.wait_growth(self.device)
        self.assertEqual((self.state()["paused"], b"V" in self.device.read_bytes()), (0, False))

        yard = self.yard()
        self.node.kill_corosync()
        lost = time.time()
        while not self.state()["paused"] and time.time() < lost + 30:
            self.guard.kill()
            self.guard.wait()
            self.start(stored)
            time.sleep(0.3)
        self.assert_still(count, self.device)
        self.assertLess(count.stat().st_mtime - lost, yard.allows(W - 2))
        self.assertLess(self.device.stat().st_mtime - lost, yard.allows(2))

    def stop_guard(self):
        """As `systemctl stop`, which also drops the stored descriptor. Only later writes to the watchdog remain."""
        self.guard.terminate()
        self.assertEqual(self.guard.wait(30), 0)
        self.device.write_bytes(b"")

    def test_a_new_guard_without_a_pulse_stops_the_watchdog_that_it_disarms(self):
        self.join(is_fenceable=False)
        self.stop_guard()
        self.node.corosync.send_signal(signal.SIGSTOP)
        self.addCleanup(self.node.corosync.send_signal, signal.SIGCONT)
        wait_until(lambda: now() - self.last_pulse() > 2e6, "the last pulse is too old")
        self.start()
        self.assertEqual(self.device.read_bytes(), b"")
        self.assertEqual(self.call("arm", timeout=0), 0)
        self.assertEqual(self.device.read_bytes(), b"V")

    def test_a_watchdog_that_cannot_be_opened_is_not_reported_as_disarmed(self):
        self.join()
        self.stop_guard()
        self.device.unlink()
        self.device.mkdir()
        self.start()
        self.assertEqual([self.call("arm", timeout=0), self.call("retire")], [errno.EISDIR] * 2)
        self.assertEqual((self.state()["timeout"], self.state()["in-charge"]), (W, 1))
        self.device.with_name("watchdog1").touch()
        wait_until(lambda: self.call("arm", device="/dev/watchdog1", timeout=W) == errno.EISDIR, "a change to another one is refused")
        self.device.rmdir()
        self.device.symlink_to(self.device.name)
        self.assertEqual(self.call("arm", timeout=0), errno.ELOOP)
        self.assertEqual((self.state()["timeout"], self.state()["device"]), (W, "/dev/watchdog"))
        self.device.unlink()  # as if its driver had been unloaded
        self.assertEqual(self.call("arm", timeout=0), 0)
        self.assertEqual(self.state()["timeout"], 0)

    def test_a_change_to_another_watchdog_stops_the_first(self):
        other = self.device.with_name("watchdog1")
        other.touch()
        self.join()
        self.device.chmod(0o2600)  # nowayout
        wait_until(lambda: self.call("arm", device="/dev/watchdog1", timeout=W) == errno.EBUSY, "one that can't be stopped is kept")
        self.wait_growth(self.device)
        self.device.chmod(0o600)
        wait_until(lambda: self.call("arm", device="/dev/watchdog1", timeout=W) == 0, "the other one is armed")
        self.wait_growth(other)
        self.assertEqual(self.device.read_bytes()[-1:], b"V")

    def test_a_new_guard_feeds_a_disarmed_watchdog_that_cannot_be_stopped(self):
        self.device.chmod(0o2600)  # nowayout
        self.join()
        self.assertEqual(self.call("arm", timeout=0), 0)
        self.stop_guard()
        self.start()
        self.wait_growth(self.device)

    def test_unit_is_frozen_whole(self):
        hierarchy = next((p for p in (Path("/sys/fs/cgroup/unified"), Path("/sys/fs/cgroup")) if (p / "cgroup.controllers").exists()), None)
        group = hierarchy / f"storaged-guard-test-{os.getpid()}"
        group.mkdir()
        self.addCleanup(group.rmdir)
        self.join()
        unit = {"id": "db.service", "cgroup": f"/{group.name}"}
        self.assertEqual(self.call("name", guest=unit), errno.ESRCH)
        self.assertEqual(self.call("admit", asked=now(), guest=unit), 0)
        parts = dict(self.start_guest(name, is_named=False) for name in "ab")
        for p in parts:
            (group / "cgroup.procs").write_text(str(p.pid))
        self.nodes[1].stop_network()
        self.wait_pause()
        self.assert_still(*parts.values())
        self.wait_growth(self.device)
        self.nodes[1].start_network()
        self.join()
        for count in parts.values():
            self.wait_growth(count)
        self.assertEqual(self.call("condemn"), 0)
        self.assertEqual([p.wait(30) for p in parts], [-signal.SIGKILL] * 2)

    def test_hand_over_and_bad_input(self):
        wait_until(lambda: self.call("arm", device="/dev/missing", timeout=W) == errno.ENOENT, "a missing device is refused", 60)
        self.assertFalse((self.dir / "state.json").exists())
        self.device = self.device.rename(self.device.with_name("open-only"))
        with self.device.open("ab") as f:
            self.join(fds=[f.fileno()])
        self.wait_growth(self.device)
        for guest in ({"pid": self.guard.pid}, {"cgroup": "/"}, {"cgroup": "/a/../b"}, {"cgroup": "a"}):
            self.assertEqual(self.call("name", guest={"id": "x", **guest}), errno.EINVAL, guest)
        self.assertEqual([self.call("levitate"), self.call("name"), self.call("arm", timeout=2)], [errno.EBADMSG, errno.EINVAL, errno.EINVAL])
        self.assertIn("another storaged-guard", run(os.path.join(BUILD, "storaged-guard"), "--root", self.node.root, check=False).err)
        guest, _ = self.start_guest()
        self.assertEqual(self.call("retire"), errno.EBUSY)
        guest.kill()
        guest.wait()
        self.assertEqual(self.call("retire"), 0)
        self.assertEqual((self.state()["in-charge"], self.device.read_bytes()[-1:]), (0, b"V"))
        self.assert_still(self.device)


if __name__ == "__main__":
    main(namespace=True)
