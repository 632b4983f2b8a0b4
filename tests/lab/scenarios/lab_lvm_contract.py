#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The contract suite on lvm, with volume chains and zeroing, and on lvmthin, and stories of both on one node: in a kernel that
has device-mapper (tests/lib/kernel/lvm-kernel)."""
import os
import re
import subprocess
import unittest

from tests.lib.base.harness import BUILD, REPO, main
from tests.lib.lab.labcase import SCALE, machine, scaled

STORY = os.path.join(REPO, "tests/lib/kernel/lvm-kernel-story.py")
PASSED = re.compile(r"^\[  PASSED  \] (\d+) test\(s\)", re.M)


@unittest.skipIf(machine.missing(), machine.missing())
class Contract(unittest.TestCase):
    def kernel(self, story="", suite=""):
        r = subprocess.run([os.path.join(REPO, "tests/lib/kernel/lvm-kernel"), BUILD], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True, errors="replace", timeout=540, check=False,
                           env=dict(os.environ, KERNEL_SUITE=suite, KERNEL_STORY=f"{STORY} {story}" if story else ""))
        if r.returncode == 77:
            self.skipTest(r.stdout.strip().splitlines()[-1])
        self.assertEqual(r.returncode, 0, r.stdout)
        for line in r.stdout.splitlines():
            if line.startswith("      "):
                print(line, flush=True)
        return r.stdout

    def contract(self, suite, on):
        passed = [int(n) for n in PASSED.findall(self.kernel(suite=suite))]
        self.assertEqual(len(passed), 1, suite)
        self.assertGreater(passed[0], 30, f"hardly anything was tested: {passed}")
        print(f"      {passed[0]} tests of the contract on {on}", flush=True)

    def test_contract_on_a_thin_pool(self):
        self.contract("lvmthin", "a thin pool")

    def test_contract_on_a_volume_group(self):
        self.contract("lvm", "a volume group")

    # Guarantee: true-copies
    def test_volumes_with_similar_names_are_left_alone(self):
        self.assertIn("      thin_names: ok\n", self.kernel("names thin_names"))

    # Guarantee: no-lost-write
    def test_the_chain_changes_under_a_running_guest(self):
        self.assertIn("      live: ok\n", self.kernel("live"))

    # Guarantee: access
    def test_no_image_leads_out_of_its_volume(self):
        self.assertIn("      headers: ok\n", self.kernel("headers"))

    def stories(self, names):
        told = self.kernel(f"{names} --volumes {scaled(1000)}{' --all' if SCALE >= 1 else ''}")
        for story in names.split():
            self.assertIn(f"      {story}: ok\n", told)

    # Guarantee: one-writer
    def test_lvm_of_the_host(self):
        self.stories("guard hints")

    def test_chain_of_snapshots(self):
        self.stories("chain")

    def test_lock_of_the_group(self):
        self.stories("locks")

    # Guarantee: one-writer
    def test_lost_storage(self):
        self.stories("lost")

    def test_crashes(self):
        self.stories("crash")

    def test_resize(self):
        self.stories("resize")

    # Guarantee: true-copies, availability
    def test_thin_volumes(self):
        self.stories("thin")

    def test_zeroing(self):
        self.stories("zeroing")

    def test_many_volumes(self):
        self.stories("bench")


if __name__ == "__main__":
    main()
