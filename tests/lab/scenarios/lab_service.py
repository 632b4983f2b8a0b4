#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: upgrades
"""A volume group of the first release under today's storaged, with the capabilities that dist/storaged.service allows: in a kernel with device-mapper
(tests/lib/kernel/lvm-kernel)."""
import os
import re
import subprocess
import unittest

from tests.lib.base.harness import BUILD, REPO, main
from tests.lib.lab.labcase import machine
from tests.lib.releases.release import first_release


def capabilities():
    with open(os.path.join(REPO, "dist/storaged.service"), encoding="utf-8") as f:
        return re.search(r"^CapabilityBoundingSet=(.*)$", f.read().replace("\\\n", " "), re.M).group(1).split()


@unittest.skipIf(machine.missing(), machine.missing())
class Service(unittest.TestCase):
    def test_volume_group_of_the_first_release(self):
        old = first_release("plugins/lvm.so", "plugins/lvmthin.so")
        story = " ".join([os.path.join(REPO, "tests/lib/kernel/release-story.py"), old, *capabilities()])
        r = subprocess.run([os.path.join(REPO, "tests/lib/kernel/lvm-kernel"), BUILD], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True, errors="replace", timeout=540, check=False, env=dict(os.environ, KERNEL_STORY=story))
        if r.returncode == 77:
            self.skipTest(r.stdout.strip().splitlines()[-1])
        self.assertEqual(r.returncode, 0, r.stdout)
        for line in ("      upgrade: ok\n", "      holders: ok\n"):
            self.assertIn(line, r.stdout)


if __name__ == "__main__":
    main()
