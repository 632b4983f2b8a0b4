#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""More storages than workers: all are usable, and one that hangs harms only itself."""
import concurrent.futures
import contextlib
import glob
import os
import shutil
import signal
import time
import unittest

from tests.lib.base.harness import BUILD, DaemonTest, MiB, children_of, main, needs_root, tmpfs, wait_until
from tests.lib.storage.hangfs import HangFs

POOL_SIZE = 8  # storaged/host/shared-pool.c


def names(n, prefix="s"):
    return [f"{prefix}{i}" for i in range(n)]


class Many(DaemonTest):
    wants_daemon = False

    def dirs(self, ids, path=None):
        return "".join(f"dir: {s}\n\tpath {path or f'{self.root}/stores/{s}'}\n\tcontent images\n\n" for s in ids)

    def start(self, config, **kwargs):
        self.write_config(config)
        self.start_daemon(**kwargs)
        wait_until(lambda: not self.unwell(), "all storages are active", 120, 0.1)

    def rows(self):
        return {r["storage"]: r for r in self.d.get("/nodes/n1/storage")}

    def unwell(self):
        return {s: r["state"] for s, r in self.rows().items() if r["state"] != "active"}

    def refreshed(self, ids):
        """The rows, once these storages have all reported again."""
        begun = time.monotonic()

        def look():
            elapsed, rows = time.monotonic() - begun, self.rows()
            return all(rows[s].get("age", elapsed) < elapsed for s in ids) and rows
        return wait_until(look, "new figures", 60, 0.1)

    def pool(self):
        return wait_until(lambda: len(pids := self.d.workers()) <= POOL_SIZE and pids, "surplus workers have ended")

    def use(self, ids):
        for s in ids:
            self.assertEqual(self.d.volids(s), [])


class Directories(Many):
    # Guarantee: availability
    def test_a_thousand_are_usable(self):
        self.start(self.dirs(names(1000)))
        self.use(names(1000))
        self.refreshed(names(1000))
        self.assertEqual(self.unwell(), {})
        self.pool()

    # Guarantee: availability
    def test_parallel_calls_reach_their_own_storage(self):
        def work(i):
            file = f"{100 + i}/vm-{100 + i}-disk-0.raw"
            self.assertEqual(self.d.alloc(f"s{i}", 100 + i), f"s{i}:{file}")
            self.assertEqual(self.unwell(), {})
            self.assertEqual(self.d.volids(f"s{i}"), [f"s{i}:{file}"])
            self.assertEqual(glob.glob(f"{self.root}/stores/s{i}/images/*/*"), [self.d.path(f"s{i}:{file}")])
        self.start(self.dirs(names(60)))
        with concurrent.futures.ThreadPoolExecutor(20) as clients:
            list(clients.map(work, range(60)))

    @needs_root()
    def test_status_notices_changes_of_storages_without_a_worker(self):
        small = self.root + "/stores/s70"
        os.makedirs(small)
        with tmpfs(small, "8M"):
            self.start(self.dirs(names(150)))
            self.use(names(3 * POOL_SIZE))
            with open(small + "/data", "wb") as f:
                f.write(bytes(MiB))
            shutil.rmtree(self.root + "/stores/s69")
            self.refreshed(names(150))  # some of these answers may have been under way already
            rows = self.refreshed(names(150))
            self.assertEqual({s: r["used"] for s, r in rows.items() if r["total"] == 8 * MiB}, {"s70": MiB})
            self.assertEqual(self.unwell(), {"s69": "inactive"})
            self.d.stop()

    def test_a_frozen_idle_worker_does_not_fail_the_next_storage(self):
        self.start(self.dirs(names(40)))
        self.use(names(40))
        for pid in self.pool():
            os.kill(pid, signal.SIGSTOP)
        self.use(["s0"])

    def test_a_crash_fails_one_call_and_is_cleaned_up(self):
        self.start(self.dirs(names(30)), env={"STORAGED_FAULTS": "dir.alloc.created=kill"})
        self.use(names(30))
        self.assertIn("s0", self.fails(self.d.request("POST", self.d.at("s0", "/content"), {"vmid": 100, "filename": "", "size": "4"})))
        self.use(reversed(names(30)))
        self.assertEqual(glob.glob(self.root + "/stores/s0/images/100/.*"), [])


@needs_root()
@unittest.skipUnless(os.path.exists("/dev/fuse"), "needs /dev/fuse")
class Hanging(Many):
    def hang(self, bad, args=()):
        good = names(100)
        with contextlib.closing(HangFs(self.tmp + "/fuse")) as fs:
            self.start(self.dirs(good[:30]) + self.dirs(bad, fs.path) + self.dirs(good[30:]), args=args)
            self.use(good)  # now the bad ones have no worker, and are surveyed with the others
            fs.hang()

            def is_written_off():
                unwell = self.unwell()
                self.assertLessEqual(set(unwell), set(bad))
                return unwell == dict.fromkeys(bad, "unresponsive")
            wait_until(is_written_off, "the hanging storages are unresponsive", 60, 0.1)
            wait_until(lambda: self.d.get("/nodes/n1/workers")["abandoned"] >= len(bad), "their workers can't be killed", 60, 0.1)
            self.use(good)
            self.refreshed(good)
            self.assertEqual(self.d.alloc("s1"), "s1:100/vm-100-disk-0.raw")
            if "--max-abandoned" in args:
                wait_until(lambda: any("--max-abandoned" in r.get("reason", "") for r in self.rows().values()), "a retry is refused", 90, 0.1)
            self.assertEqual(self.unwell(), dict.fromkeys(bad, "unresponsive"))
            fs.resume()
            wait_until(lambda: not self.unwell(), "they recover", 90, 0.1)
            self.use(bad)
            self.pool()

    # Guarantee: availability
    def test_one_directory_hangs(self):
        self.hang(["bad"])

    # Guarantee: availability
    def test_more_hang_than_may_be_abandoned(self):
        self.hang(names(2 * POOL_SIZE, "bad"), ("--max-abandoned", "1"))

    def test_the_status_after_a_change_waits_for_new_figures(self):
        with contextlib.closing(HangFs(self.tmp + "/fuse")) as fs:
            fs.df_seconds = 0.1
            self.start(self.dirs(["slow"], fs.path))
            self.d.pvesm("alloc", "slow", "100", "vm-100-disk-0.raw", "1M", check=False)  # a failure may use space, too
            self.assertIn("age", self.rows()["slow"])  # outdated figures have none

    def test_a_storage_that_stays_slow_is_active_again(self):
        with contextlib.closing(HangFs(self.tmp + "/fuse")) as fs:
            self.start(self.dirs(["slow"], fs.path))
            fs.df_seconds = 4
            self.d.settled("slow", "unresponsive")
            self.d.settled("slow", "active", 90)

    def test_a_start_that_waits_leaves_few_workers_behind(self):
        with contextlib.closing(HangFs(self.tmp + "/fuse")) as fs:
            self.start(self.dirs(["bad"], fs.path), args=("--stall-wait", "90"))
            fs.hang()
            self.d.settled("bad", "unresponsive")
            self.assertIn("unresponsive", self.d.pvesm("activate", "bad:100/vm-100-disk-0.raw", check=False, timeout=150).err)
            self.assertLessEqual(self.d.get("/nodes/n1/workers")["abandoned"], 7)
            fs.resume()
            self.d.settled("bad", "active", 60)

    # Guarantee: availability
    def test_a_start_waits_for_a_storage_that_has_hung_since_the_boot(self):
        top = self.tmp + "/fuse"
        with concurrent.futures.ThreadPoolExecutor(1) as client:
            with contextlib.closing(HangFs(top)) as fs:
                fs.hang()
                self.write_config(self.dirs(["late"], top))
                self.start_daemon()
                self.d.settled("late", "unresponsive", 60)
                start = client.submit(self.d.pvesm, "activate", "late:100/vm-100-disk-0.raw", check=False, timeout=150)
                wait_until(lambda: start.done() or "activate_volume" in str(self.d.get("/nodes/n1/workers")["jobs"]), "it has arrived")
                self.assertFalse(start.done() and start.result().err)
            self.assertIn("has no volume", start.result().err, "the storage itself has answered")

    def test_definitions_are_removed_while_their_status_hangs(self):
        with contextlib.closing(HangFs(self.tmp + "/fuse")) as fs:
            self.start(self.dirs(["bad"], fs.path) + self.dirs(names(100)))
            self.use(names(20))
            fs.hang()
            wait_until(lambda: self.rows() and fs.held, "a status hangs")
            self.write_config(self.dirs(names(20, "new")))
            wait_until(lambda: len(self.rows()) == 21 and not self.unwell(), "only the new ones are left")
            fs.resume()
            self.use(names(20, "new"))
            self.refreshed(names(20, "new"))

    def test_path_of_a_busy_directory_at_the_limit_on_abandoned_workers(self):
        with (concurrent.futures.ThreadPoolExecutor(2) as clients, contextlib.closing(HangFs(self.tmp + "/dead")) as dead,
              contextlib.closing(HangFs(self.tmp + "/busy")) as busy):
            self.start(self.dirs(["dead"], dead.path) + self.dirs(["busy"], busy.path), args=("--max-abandoned", "1"))
            dead.hang()
            self.d.settled("dead", "unresponsive")
            wait_until(lambda: self.d.get("/nodes/n1/workers")["abandoned"], "the limit is reached")
            busy.hang()
            clients.submit(self.d.volids, "busy")
            wait_until(lambda: busy.held, "a call is running")
            path = clients.submit(self.d.path, "busy:100/vm-100-disk-0.raw")
            self.use(["local"] * 20)
            busy.resume()
            self.assertEqual(path.result(), busy.path + "/images/100/vm-100-disk-0.raw")

    def test_hanging_refreshes_leave_room_for_requests(self):
        with contextlib.closing(HangFs(self.tmp + "/fuse")) as fs:
            self.start(self.dirs(names(40), fs.path), args=("--max-workers", "40"))
            fs.hang()

            def is_noticed():
                running = self.d.get("/nodes/n1/workers")["running"]
                return self.unwell() or self.assertLess(running, 30)
            wait_until(is_noticed, "the first ones are unresponsive", 60, 0.1)
            self.use(["local"])

    # Guarantee: availability
    def test_nobody_waits_behind_hanging_calls(self):
        bad = names(3 * POOL_SIZE, "bad")
        with concurrent.futures.ThreadPoolExecutor(len(bad)) as clients, contextlib.closing(HangFs(self.tmp + "/fuse")) as fs:
            self.start(self.dirs(bad, fs.path) + self.dirs(names(20)))
            self.use(bad + names(20))
            fs.hang()
            calls = [clients.submit(self.d.volids, s) for s in bad]
            wait_until(lambda: len(fs.held) >= len(bad), "all calls hang")
            self.use(names(20))
            self.assertFalse([c for c in calls if c.done()])
            fs.resume()
            self.assertEqual([c.result() for c in calls], [[]] * len(bad))


class MinimalPlugin(Many):
    """A plugin that declares no traits."""

    def start_old(self, n, *args):
        old = os.path.join(BUILD, "tests/contract/minimal-plugin.so")
        if not os.path.exists(old):
            self.skipTest(f"{old} is not built: make contract-binaries")
        os.makedirs(self.tmp + "/plugins")
        for path in (old, os.path.join(BUILD, "plugins/dir.so")):
            shutil.copy(path, self.tmp + "/plugins")
        self.start("".join(f"old: {s}\n\n" for s in names(n)), args=("--plugin-dir", self.tmp + "/plugins", *args))

    def processes(self):
        return {pid for pid, command in children_of(self.d.pid) if "/minimal-plugin.so " in command}

    # Guarantee: availability
    def test_each_storage_keeps_its_own_process(self):
        self.start_old(20)
        before = self.processes()
        self.refreshed(names(20))
        self.assertEqual((len(before), self.processes()), (20, before))

    # Guarantee: availability
    def test_idle_workers_make_room(self):
        self.start_old(12, "--max-workers", "4")
        seen = set()
        for s in names(12):
            self.assertEqual(self.d.volids(s), [f"{s}:vm-100-disk-0", f"{s}:vm-100-disk-1"])
            self.assertLessEqual(self.d.get("/nodes/n1/workers")["running"], 4)
            seen |= self.processes()
        self.assertGreater(len(seen), 4, "processes are replaced, not reused")
        self.use(["local"])


if __name__ == "__main__":
    main(namespace=True)
