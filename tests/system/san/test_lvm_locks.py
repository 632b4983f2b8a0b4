#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""Every command of a worker that changes a shared volume group has LVM's own lock on it, whatever the worker did before.

Against a real lvmlockd, whose log tells which lock was taken. lab_lvm.py has the same with DLM and three nodes; that each operation of the
storage does so is in lvm-kernel-story.py, for which this kernel may lack device-mapper.
"""
import concurrent.futures
import shutil
import subprocess
import tempfile
import unittest

from tests.lib.base.harness import main, needs_program, needs_root
from tests.lib.storage.lockd import Lockd

MAKE = "lvcreate -y -an -Zn -Wn -L 4m -n {} {}"
# What plugins/lvm, lvmthin and common-lvm have LVM do to volumes; each by itself after each kind of thing that leaves flags behind.
CHANGES = ("lvcreate -y -an -Zn -Wn -L 4m -n b {vg}", "lvchange -y --addtag x {vg}/a", "lvchange -y --deltag x {vg}/a", "lvrename {vg} a c",
           "lvrename {vg} c a", "lvextend -y -l +1 {vg}/a", "lvchange -y -pr {vg}/a", "lvchange -y -prw {vg}/a",
           "lvremove -y -f {vg}/b", "vgchange -y --setautoactivation n {vg}", "vgchange -y --setautoactivation y {vg}")
BEFORE = ("reach", "look", "lvchange -y -an {vg}/d", "vgs {vg}", "vgs --nolocking {vg}", "vgchange --lock-start {vg}", "pvs")


@needs_root()
@needs_program("unshare")
@needs_program("losetup")
class LvmLocks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.tmp = tempfile.mkdtemp(prefix="storaged-lvm-locks.")
        try:
            cls.lockd = Lockd(cls.tmp)
        except BaseException:
            shutil.rmtree(cls.tmp)
            raise

    @classmethod
    def tearDownClass(cls):
        cls.lockd.stop()
        shutil.rmtree(cls.tmp)

    def worker(self, vg):
        w = self.lockd.worker(vg, self.lockd.group(vg))
        self.addCleanup(w.stop)
        return w

    def state(self, vg, columns):
        return self.lockd.lvm("vgs", "--noheadings", "-o", columns, vg).split()

    def test_each_change_takes_the_groups_lock(self):
        w = self.worker("each")
        w.must(MAKE.format("a", "each"), MAKE.format("d", "each"))
        for before in BEFORE:
            for change in CHANGES:
                w.must(before.format(vg="each"))
                begin = self.lockd.history().last()
                w.must(change.format(vg="each"))
                taken, bare = self.lockd.history().taken("each", begin)
                self.assertEqual((taken, bare), (["ex"], []), f"'{change}' after '{before}'")

    def test_a_listing_holds_nobody_up(self):
        """It reads what is committed; the lock of the group stays with who changes it."""
        w = self.worker("listing")
        w.must("reach")
        begin = self.lockd.history().last()
        w.must("look", "look")
        self.assertEqual(self.lockd.history().taken("listing", begin), ([], []))

    def test_two_writers_lose_nothing(self):
        """A worker that has started the locks, and LVM's commands typed on another node."""
        w, count = self.worker("two"), 25
        begin = self.lockd.history().last()

        def by_hand(i):
            p = self.lockd.start([*self.lockd.argv("lvm"), *MAKE.format(f"hand{i}", "two").split()])
            out = p.communicate(timeout=120)[0]
            self.assertEqual(p.returncode, 0, out)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            w.must("reach", "look")
            others = pool.submit(lambda: [by_hand(i) for i in range(count)])
            for i in range(count):
                w.must(MAKE.format(f"worker{i}", "two"), "look")
            others.result()
        self.assertEqual(self.lockd.volumes("two"), sorted(f"{who}{i}" for who in ("hand", "worker") for i in range(count)))
        self.assertEqual(self.lockd.history().taken("two", begin)[1], [])

    def test_a_group_that_grew_elsewhere(self):
        w = self.worker("grew")
        w.must("reach", "look", "look")
        self.lockd.lvm("vgextend", "-qq", "grew", self.lockd.disk())
        w.must("look", MAKE.format("a", "grew").replace("4m", "300m"))

    # Guarantee: no-lost-write
    def test_a_change_is_repeated_with_a_device_that_was_added_after_the_report(self):
        w = self.worker("late")
        w.must("reach", MAKE.format("a", "late"))
        for number, change in enumerate(CHANGES):
            with self.subTest(change):
                w.must("look")
                added = self.lockd.disk(16)
                self.lockd.lvm("vgextend", "-qq", "late", added)
                self.lockd.lvm(*MAKE.format(f"on{number}", "late").split(), added)  # LVM forgets the mark of an unused device
                before = self.state("late", "vg_seqno")
                w.must(change.format(vg="late"))
                self.assertEqual(self.state("late", "vg_missing_pv_count"), ["0"])
                self.assertNotEqual(self.state("late", "vg_seqno"), before)

    # Guarantee: no-lost-write
    def test_a_device_that_fails_after_the_report_is_not_marked_as_missing(self):
        for vg, change in (("remove", "lvremove -y -f remove/a"), ("tag", "vgchange -y --addtag x tag"),
                           ("convert", "vgchange -y --locktype none --lockopt force convert"),
                           ("extend", "vgextend -qq extend {}"), ("lvtag", "lvchange -y --addtag x lvtag/a")):
            with self.subTest(change):
                w, second, spare = self.worker(vg), self.lockd.disk(), self.lockd.disk()
                self.lockd.lvm("vgextend", "-qq", vg, second, spare)
                w.must("reach", "look", MAKE.format("a", vg), f"{MAKE.format('b', vg)} {second}")
                self.lockd.lvm("vgreduce", "-qq", vg, spare)  # the worker's filter still admits it
                subprocess.run(["mount", "--bind", "/dev/null", second, "--namespace", str(w.p.pid)], check=True)
                before = self.state(vg, "vg_seqno")
                self.assertIn("is missing on this node", w.do(change.format(spare))[1])
                self.assertEqual(self.state(vg, "vg_missing_pv_count,vg_seqno"), ["0", *before])
                subprocess.run(["umount", second, "--namespace", str(w.p.pid)], check=True)
                w.must("look", f"lvchange -y --addtag back {vg}/b")

    def test_locks_that_were_stopped_are_started_again(self):
        w = self.worker("stopped")
        w.must("reach", MAKE.format("a", "stopped"))
        for change in ("lvchange -y --addtag x stopped/a", MAKE.format("b", "stopped"), "lvextend -y -L 8m stopped/a", "lvremove -y -f stopped/a"):
            self.lockd.lvm("vgchange", "--lock-stop", "stopped")
            w.must(change)
        self.assertEqual(self.lockd.volumes("stopped"), ["b"])


if __name__ == "__main__":
    main(namespace=True)
