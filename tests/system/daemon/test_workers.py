#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Workers die, hang and crash: that call fails, clearly; everything else goes on."""
import concurrent.futures
import contextlib
import os
import pathlib
import signal
import statistics
import threading
import time

from tests.lib.base.harness import BUILD, DEADLINE, DaemonTest, children_of, main, run, start_time, wait_until

FAILED = tuple(range(400, 600))


class Workers(DaemonTest):
    def setUp(self):
        super().setUp()
        self.d.add_dir("good")
        for storage in ("local", "good"):
            self.d.content(storage)
        before = self.lasting(2)
        self.d.add_dir("bad")
        self.d.content("bad")
        (self.victim,) = self.lasting(3) - before

    def lasting(self, n):
        """The workers of the n storages in use, once those that only checked a definition have ended."""
        return wait_until(lambda: len(now := set(self.d.workers())) == n and now, f"{n} workers are left")

    def in_background(self, method, path, params=None):
        box = []
        t = threading.Thread(target=lambda: box.append(self.d.request(method, path, params, timeout=90)))
        t.start()
        return t, box

    def test_workers_are_children_and_end_with_it(self):
        self.assertEqual(len(self.d.workers()), 3, "one a storage in use: local, good, bad")
        pids = self.d.workers()
        self.d.stop()
        self.assertEqual([p for p in pids if start_time(p)], [])

    def test_a_killed_daemon_takes_its_workers_along(self):
        pids = self.d.workers()
        self.d.kill()
        wait_until(lambda: not [p for p in pids if start_time(p)], "no orphan stays")

    def test_kill_between_calls(self):
        pid = self.victim
        os.kill(pid, signal.SIGKILL)
        wait_until(lambda: pid not in self.d.workers(), "it is gone")
        self.assertEqual(self.d.volids("bad"), [])
        self.assertEqual(self.d.volids("good"), [])

    # Guarantee: availability
    def test_kill_during_a_call(self):
        pid = self.victim
        os.kill(pid, signal.SIGSTOP)
        thread, box = self.in_background("GET", self.d.at("bad", "/content"))
        others = [self.in_background("GET", self.d.at("good", "/content")) for _ in range(3)]
        for t, b in others:
            t.join()
            self.assertEqual(b[0].status, 200)
        os.kill(pid, signal.SIGKILL)
        thread.join(DEADLINE)
        self.refused(box[0], FAILED)
        self.assertRegex(box[0].message, "worker")
        self.assertIn("bad", box[0].message)
        wait_until(lambda: self.d.request("GET", self.d.at("bad", "/content")).status == 200, "the next call works")

    # Guarantee: availability
    def test_a_hanging_worker_is_written_off(self):
        pid = self.victim
        before = [self.timed() for _ in range(30)]
        os.kill(pid, signal.SIGSTOP)
        row = self.within(15, lambda: self.d.settled("bad", "unresponsive"))
        self.assertEqual(row["active"], 0)
        self.assertTrue(row.get("reason"))
        yard = self.yard()
        after = [self.timed() for _ in range(30)]
        self.assertLess(statistics.median(after), max(5 * statistics.median(before), yard.allows(0.25, 0.5)))
        yard, begun = self.yard(), time.monotonic()
        r = self.d.request("GET", self.d.at("bad", "/content"))
        took = time.monotonic() - begun
        if r.status != 200:
            self.refused(r, FAILED)
            self.assertIn("bad", r.message)
            self.assertLess(took, yard.allows(5.0))
        self.assertEqual(self.d.volids("good"), [])
        self.d.settled("bad", "active", deadline=60)
        self.assertEqual(self.d.volids("bad"), [])
        wait_until(lambda: start_time(pid) is None, "the frozen one is killed")

    # Guarantee: availability
    def test_a_start_waits_for_an_unresponsive_storage(self):
        volume = self.d.alloc("bad", vmid=100, size="1024")
        os.kill(self.victim, signal.SIGSTOP)
        self.d.settled("bad", "unresponsive")
        self.d.post(self.d.at("bad", "/activate"), volume=volume)
        self.assertEqual(self.d.status("bad")["state"], "active")

    # Guarantee: availability
    def test_stat_and_moves_wait_for_an_unresponsive_storage(self):
        asked, leaving, arriving = (self.d.alloc(s, vmid=100 + i, size="1024") for i, s in enumerate(("bad", "bad", "good")))
        os.kill(self.victim, signal.SIGSTOP)
        self.d.settled("bad", "unresponsive")
        with concurrent.futures.ThreadPoolExecutor(2) as clients:
            moves = [clients.submit(self.d.pvesm, "move", *move) for move in ((leaving, "good"), (arriving, "bad"))]
            self.assertEqual(self.d.get(self.d.at("bad", "/content/" + asked.replace("/", "%2F")))["size"], 1 << 20)
            for move in moves:
                move.result()

    # Guarantee: availability
    def test_a_free_that_meets_a_stall_waits_and_looks_for_overlays_again(self):
        spare, unused, base = (self.d.alloc("bad", vmid=100, size="1024") for _ in range(3))
        run("qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", self.d.path(base), self.d.path("bad:100/overlay.qcow2"))
        self.d.pvesm("free", spare)
        (helper,) = (pid for pid, name in children_of(self.d.pid) if "storaged-guest" in name)
        os.kill(helper, signal.SIGSTOP)  # the in-use check takes until the stall has been noticed
        tasks = [self.d.delete(self.d.at("bad", "/content/" + v.replace("/", "%2F"))) for v in (base, unused)]
        os.kill(self.victim, signal.SIGSTOP)
        self.d.settled("bad", "unresponsive")
        os.kill(helper, signal.SIGCONT)
        self.d.done(tasks[1])
        with self.assertRaisesRegex(AssertionError, "overlay.qcow2"):
            self.d.done(tasks[0])

    def timed(self):
        begun = time.monotonic()
        self.d.get("/nodes/n1/storage")
        self.d.content("good")
        return time.monotonic() - begun

    def test_pure_answers_need_no_worker_that_answers(self):
        os.kill(self.victim, signal.SIGSTOP)
        self.d.settled("bad", "unresponsive")
        self.assertEqual(self.d.get("/nodes/n1/info", volume="bad:100/vm-100-disk-0.raw")["vmid"], 100)
        self.assertIn("/stores/bad/images/100/", self.d.pvesm("path", "bad:100/vm-100-disk-0.raw").out)

    # Guarantee: availability
    def test_each_worker_dies_once_a_call(self):
        """However often it is killed: the daemon lives, and it works again in the end."""
        for _ in range(5):
            for pid in self.d.workers():
                os.kill(pid, signal.SIGKILL)
            self.d.request("GET", self.d.at("bad", "/content"))
            self.assertTrue(self.d.is_running())
        wait_until(lambda: self.d.request("GET", self.d.at("bad", "/content")).status == 200, "it works again", 60)
        wait_until(lambda: self.d.request("GET", self.d.at("good", "/content")).status == 200, "it works again", 60)

    def test_descriptors_and_processes_do_not_pile_up(self):
        def descriptors():
            return len(os.listdir(f"/proc/{self.d.pid}/fd"))
        for pid in self.d.workers():
            os.kill(pid, signal.SIGKILL)
        wait_until(lambda: self.d.request("GET", self.d.at("good", "/content")).status == 200, "back", 60)
        before = descriptors()
        for _ in range(4):
            for pid in self.d.workers():
                os.kill(pid, signal.SIGKILL)
            wait_until(lambda: self.d.request("GET", self.d.at("good", "/content")).status == 200, "back", 60)
        self.assertLessEqual(descriptors(), before + 3)
        self.assertLessEqual(len(self.d.workers()), 3)


class Crash(DaemonTest):
    """A plugin that dies in the middle of a call."""
    daemon_env = {"STORAGED_FAULTS": "dir.alloc.created=kill"}

    # Guarantee: availability
    def test_only_that_call_fails(self):
        self.d.add_dir("st")
        r = self.refused(self.d.request("POST", self.d.at("st", "/content"), {"vmid": 100, "filename": "", "size": "4"}), FAILED)
        self.assertIn("st", r.message)
        self.assertTrue(self.d.is_running())
        self.assertEqual(self.d.get("/version")["apiver"], 17)
        wait_until(lambda: self.d.request("GET", self.d.at("st", "/content")).status == 200, "the next call works", 60)
        self.assertEqual(self.d.volids("st"), [])

    def test_pvesm_says_so(self):
        self.d.add_dir("st")
        self.cli_refused(self.d.pvesm("alloc", "st", "100", "", "4", check=False), None, "st")


class Limits(DaemonTest):
    daemon_args = ("--max-workers", "4")
    daemon_env = {"STORAGED_FAULTS": "dir.alloc.created=stop"}

    def before_start(self):
        self.write_config("".join(f"dir: s{i}\n\tpath {self.root}/stores/s{i}\n\n" for i in range(8)))

    def stopped(self):
        def state(pid):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", encoding="ascii") as f:
                return f.read().rpartition(")")[2].split()[0]
        return [pid for pid in self.d.workers() if state(pid) == "T"]

    # Guarantee: availability
    def test_too_many_workers_is_said(self):
        """Eight storages, four workers, of which one is kept for tasks: a call is refused only while three are busy."""
        for i in range(8):
            self.assertEqual(self.d.volids(f"s{i}"), [])
        with concurrent.futures.ThreadPoolExecutor(3) as clients:
            calls = [clients.submit(self.d.alloc, f"s{i}") for i in range(3)]
            wait_until(lambda: len(self.stopped()) == 3, "three workers are busy")
            refused = self.refused(self.d.request("GET", self.d.at("s7", "/content")), 503)
            self.assertRegex(refused.message, r"worker.*\b4\b")
            counts = self.d.get("/nodes/n1/workers")
            self.assertEqual((counts["max_workers"], counts["abandoned"]), (4, 0))
            self.assertLessEqual(counts["running"], 4)
            self.assertLessEqual(len(self.d.workers()), 4)
            self.assertEqual(len(self.d.get("/nodes/n1/storage")), 9, "status names them all")
            for pid in self.stopped():
                os.kill(pid, signal.SIGCONT)
            for call in calls:
                call.result()
        self.assertEqual(self.d.volids("s7"), [])


class SlowStart(DaemonTest):
    def before_start(self):
        self.prelude = pathlib.Path(self.tmp, "prelude")
        self.prelude.touch()

    def add_after(self, prelude):
        """Each new worker first runs these commands."""
        worker = pathlib.Path(self.tmp, "worker")
        worker.write_text(f'#!/bin/sh\n. {self.prelude}\nexec {BUILD}/storaged-worker "$@"\n', "ascii")
        worker.chmod(0o755)
        self.d.stop()
        self.start_daemon(args=("--worker", str(worker)))
        self.prelude.write_text(prelude, "ascii")
        return self.d.pvesm("add", "dir", "st", "--path", self.tmp + "/st", "--disable", "1", check=False, timeout=120)

    def test_a_worker_that_starts_slowly_is_waited_for(self):
        r = self.add_after("for step in $(seq 24); do sleep 0.5; done")
        self.assertEqual(r.rc, 0, r.err)

    def test_a_worker_that_stands_still_at_its_start_is_not(self):
        self.assertRegex(self.add_after("kill -STOP $$").err, r"not ready after 1\d\.")

    def test_a_plugin_that_hangs_is_waited_for_once(self):
        folder = self.tmp + "/plugins"
        run("install", "-D", "-t", folder, BUILD + "/plugins/dir.so")
        run("cc", "-shared", "-fPIC", "-o", folder + "/a.so", "-xc", "-",
            stdin=b"#include <unistd.h>\n__attribute__((constructor)) void f(void) { pause(); }")
        self.d.stop()
        d = self.within(15, lambda: self.start_daemon(args=["--plugin-dir", folder]))
        self.assertIn("a.so can't be used", d.log)
        d.settled("local", "active")


if __name__ == "__main__":
    main()
