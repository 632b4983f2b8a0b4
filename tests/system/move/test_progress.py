#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""The progress of moves, drains and separations names its phase, and keeps its total."""
import contextlib
import itertools
import os
import pathlib
import re
import subprocess
import unittest

from tests.lib.base.harness import DaemonTest, MiB, main, needs_program
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.separating import SeparateTest
from tests.lib.guests.moving import SIZE, Moving

PHASES = {"preparing", "copying", "verifying", "switching", "finishing"}
SLOW = 8192  # KiB/s: each pass over a disk takes several reports


def watch(test, d, upid, total, on_progress=lambda _: None):
    """Follows the task as pvesm does, checks what must always hold, and returns each progress that it saw."""
    seen, status = [], {"seq": 0, "status": "running"}
    while status["status"] == "running":
        status = d.get(d.task(upid) + "/status", wait=5, seen=status["seq"])
        if "progress" in status:
            seen.append(status["progress"])
            on_progress(seen[-1])
    test.assertEqual(status["exitstatus"], "OK")
    test.assertEqual(({p["total"] for p in seen}, seen[-1]["done"]), ({total}, total))
    test.assertLessEqual({p.get("phase") for p in seen}, PHASES)
    test.assertTrue([p for p in seen if p["phase"] == "copying" and 0 < p["done"] < total], seen)
    return seen


def steps_back(seen):
    """The phases in which the bar began again."""
    return {b["phase"] for a, b in itertools.pairwise(seen) if b["done"] < a["done"]}


class Moves(Moving, DaemonTest):
    def setUp(self):
        super().setUp()
        self.add_dirs("aa", "bb")

    def test_stopped_volumes_share_one_total(self):
        plain, whole = self.disk("aa"), self.disk("aa", "qcow2", 2 * SIZE)
        self.d.pvesm("snapshot", "add", whole, "s1")
        seen = watch(self, self.d, self.begin(plain, "bb", bwlimit=SLOW, **{"with": whole}), 3 * SIZE)
        self.assertIn("verifying", {p["phase"] for p in seen})
        self.assertLessEqual(steps_back(seen), {"verifying"})

    def test_snapshots_that_are_copied_one_by_one(self):
        self.d.add_dir("chain", **{"snapshot-as-volume-chain": 1})
        volume = self.disk("aa", "qcow2")
        self.d.pvesm("snapshot", "add", volume, "s1")
        self.assertEqual(steps_back(watch(self, self.d, self.begin(volume, "chain", bwlimit=SLOW, verify=0), SIZE)), set())

    @needs_program("qemu-system-x86_64")
    def test_writes_of_a_running_guest_do_not_add_to_it(self):
        volumes = [self.disk("aa"), self.disk("aa")]
        self.start_guest(*volumes)
        seen = watch(self, self.d, self.begin(volumes[0], "bb", bwlimit=SLOW, **{"with": volumes[1]}), 2 * SIZE)
        self.assertEqual(steps_back(seen), set())

    def test_drain_that_runs_moves_in_parallel(self):
        for vmid in 101, 102, 103:
            self.disk("aa", vmid=vmid)
        upid = self.d.post(self.d.at("aa", "/drain"), to="bb", parallel=2, bwlimit=SLOW)
        self.assertEqual(steps_back(watch(self, self.d, upid, 3 * SIZE)), set())

    def test_drain_counts_a_volume_that_has_to_wait(self):
        self.add_dirs("cc")
        busy = self.disk("aa", vmid=101)
        self.disk("aa", vmid=102)
        other = self.begin_slowly(busy, "cc")
        upid = self.d.post(self.d.at("aa", "/drain"), to="bb", bwlimit=SLOW, partial=1)
        watch(self, self.d, upid, 2 * SIZE, lambda _: self.d.delete(self.d.task(other)))

    def test_bar_on_a_terminal(self):
        ours, theirs = os.openpty()
        with open(ours, "rb", 0) as screen:
            with open(theirs, "wb", 0) as terminal:
                cli = subprocess.Popen([self.d.build + "/pvesm", "move", self.disk("aa"), "bb", "--bwlimit", str(SLOW)], env=self.d.env,
                                       stdout=subprocess.DEVNULL, stderr=terminal)
            text = b""
            with cli, contextlib.suppress(OSError):  # EIO: it has ended
                while data := screen.read(4096):
                    text += data
        bars = re.findall(r"\r(\w+) +\d+% \[[=.]+\] [\d.]+ \w+ of ([\d.]+ \w+)", text.decode())
        self.assertEqual((cli.returncode, len(bars), {total for _, total in bars}), (0, text.count(b"%"), {"12.0 MiB"}), text)
        self.assertIn("copying", dict(bars))


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Separation(SeparateTest):
    n_nodes = 2

    def test_separation_has_one_total_for_all_disks(self):
        self.begin()
        for vmid in 101, 102:
            volid = self.node.d.alloc("sh", vmid, size="8192")
            pathlib.Path(self.node.d.path(volid)).write_bytes(b"x" * 8 * MiB)
            self.define(vmid, f"virtio0: {volid}\n")
        self.separate("prepare")
        upid = self.first.d.post(self.url + "/move", bwlimit=2 * SLOW)
        self.assertEqual(steps_back(watch(self, self.first.d, upid, 16 * MiB)), set())


if __name__ == "__main__":
    main(namespace=True)
