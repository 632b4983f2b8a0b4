#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The volume that a move has left behind: it passes no outdated data on, and nobody is told to remove a disk's only copy."""
import os

from tests.lib.base.harness import DaemonTest, main, wait_until


class OnlyCopy(DaemonTest):
    def setUp(self):
        super().setUp()
        for name in "d1", "d2", "d3":
            self.d.add_dir(name, content="images")
        self.old = self.d.alloc("d1", format="qcow2")
        self.d.pvesm("move", self.old, "d2")
        [self.new] = self.d.volids("d2")

    def advice(self):
        """What a move, the plan of a drain and the drain itself say about the old volume."""
        commands = ("move", self.old, "d3"), ("drain", "d1", "d3", "--dry-run"), ("drain", "d1", "d3")
        return [r.out + r.err for r in (self.d.pvesm(*words, check=False) for words in commands)]

    def is_told_to_keep_it(self):
        for text in self.advice():
            self.assertIn("pvesm unmark", text)
            self.assertNotRegex(text, "pvesm free|remove")
        self.assertEqual(self.d.volids("d1"), [self.old])

    def test_it_may_go_while_its_copy_exists(self):
        for text in self.advice():
            self.assertRegex(text, "pvesm free|remove them")

    def test_it_is_not_changed_until_it_is_used_again(self):
        changes = ("resize", self.old, "+1M"), ("snapshot", "add", self.old, "monday")
        before = os.stat(self.d.path(self.old)).st_ctime_ns
        for words in changes:
            self.assertRegex(self.d.pvesm(*words, check=False).err, f"was moved to '{self.new}' and is outdated: .* `pvesm unmark`")
        self.assertEqual(os.stat(self.d.path(self.old)).st_ctime_ns, before)
        self.d.pvesm("unmark", self.old)
        for words in changes:
            self.d.pvesm(*words)

    def test_the_copy_was_freed_and_its_name_reused(self):
        self.d.pvesm("free", self.new)
        self.is_told_to_keep_it()
        self.assertEqual(self.d.alloc("d2", format="qcow2"), self.new)
        wait_until(lambda: self.d.get("/nodes/n1/moves")[0].get("lost_copy"), "the mark says that the copy is gone")
        self.d.stop()
        self.start_daemon()
        self.is_told_to_keep_it()
        self.cli_refused(self.d.pvesm("move", self.old, "d2", "--delete", "1", check=False), text="may be the only copy")
        self.d.pvesm("unmark", self.old)
        self.d.pvesm("drain", "d1", "d3")
        self.assertEqual(len(self.d.volids("d3")), 1)

    def test_the_copy_was_deleted_by_hand(self):
        os.unlink(self.d.path(self.new))
        self.is_told_to_keep_it()

    def test_the_storage_of_the_copy_is_gone(self):
        self.d.pvesm("set", "d2", "--disable", "1")
        self.is_told_to_keep_it()
        self.d.pvesm("remove", "d2")
        self.is_told_to_keep_it()


if __name__ == "__main__":
    main()
