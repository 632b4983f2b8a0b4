#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks guest-record.pml with Spin, for each mix of releases."""
import os
import re
import shutil
import tempfile
import unittest

from tests.lib.base.harness import REPO, main, run


class GuestRecord(unittest.TestCase):
    def finds_outdated_start(self, *definitions):
        with tempfile.TemporaryDirectory() as folder:
            shutil.copy(os.path.join(REPO, "tests/model/guest-record.pml"), folder)
            options = " ".join("-D" + text for text in definitions)
            report = run("sh", "-c", f"cd {folder} && spin {options} -a guest-record.pml && cc -w -DSAFETY -o pan pan.c && ./pan -m1000000").out
        self.assertNotIn("max search depth too small", report)
        self.assertEqual(re.search(r"errors: (\d+)", report)[1] != "0", "assertion violated" in report, report)
        return "assertion violated" in report

    def test_a_returning_node_of_0_6_0_overwrites_the_definition(self):
        self.assertTrue(self.finds_outdated_start("OLD_NODES=3", "OLD_HANGS=1"))

    def test_no_guest_starts_on_an_outdated_definition(self):
        self.assertFalse(self.finds_outdated_start("OLD_NODES=0", "OLD_HANGS=1"))

    def test_the_lock_alone_is_not_enough(self):
        self.assertTrue(self.finds_outdated_start("OLD_NODES=0", "OLD_HANGS=1", "NO_EPOCH"))

    def test_beside_0_6_0_only_that_nodes_own_race_is_left(self):
        for old in "OLD_NODES=1", "OLD_NODES=2":
            with self.subTest(old):
                self.assertFalse(self.finds_outdated_start(old, "OLD_HANGS=0"))
                self.assertTrue(self.finds_outdated_start(old, "OLD_HANGS=1"))


if __name__ == "__main__":
    main()
