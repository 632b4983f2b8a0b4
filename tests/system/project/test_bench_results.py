#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The spread of a benchmark's figure, and `bench.py --compare`."""
import json
import os
import subprocess
import sys
import tempfile
import unittest

from tests.bench import results
from tests.lib.base.harness import REPO, main


class Results(unittest.TestCase):
    def compare(self, *runs):
        """Each run is a list of (name, unit, median). Returns the exit status and the printed lines."""
        with tempfile.TemporaryDirectory() as folder:
            for name, rows in zip("ab", runs):
                with open(f"{folder}/{name}", "w", encoding="utf-8") as file:
                    json.dump({"figures": [dict(zip(("name", "unit", "p50"), row)) for row in rows]}, file)
            done = subprocess.run([sys.executable, os.path.join(REPO, "tests/bench/bench.py"), "--compare", "a", "b"],
                                  cwd=folder, capture_output=True, text=True, check=False)
        return done.returncode, (done.stdout + done.stderr).splitlines()

    def test_the_spread_ignores_outliers(self):
        self.assertEqual(results.spread([0.1, 0.8, 0.9, 1.0, 7]), 0.2)
        self.assertIsNone(results.spread([3]))

    def test_runs_agree_within_a_tenth_whatever_their_times(self):
        self.assertEqual(self.compare([("read", "", 0.7), ("list", "ms", 5)], [("read", "", 0.8), ("list", "ms", 9)]),
                         (0, ["0 of 1 common ratios differ by more than 0.1"]))

    def test_each_differing_or_missing_ratio_is_named(self):
        first = [("ratio", "", 1), ("ratio", "", 0.95), ("move", "x", 0.5), ("old", "", 1)]
        second = [("ratio", "", 1), ("ratio", "", 0.84), ("move", "x", 0.7)]
        self.assertEqual(self.compare(first, second),
                         (1, ["only in a: old", "differs: ratio (2): 0.95 and 0.84", "differs: move: 0.50 and 0.70",
                              "2 of 3 common ratios differ by more than 0.1"]))

    def test_runs_without_common_ratios_do_not_agree(self):
        self.assertEqual(self.compare([("read", "", 1)], [])[0], 1)

    def test_a_missing_file_is_named(self):
        status, lines = self.compare([])
        self.assertEqual(status, 2)
        self.assertIn("No such file or directory: 'b'", lines[-1])


if __name__ == "__main__":
    main()
