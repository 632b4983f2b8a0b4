#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The programs that must outlive a shortage of memory link no allocation that aborts (base/alloc.h)."""
import pathlib
import subprocess

from tests.lib.base.harness import BUILD, DaemonTest, main


class Allocation(DaemonTest):
    wants_daemon = False

    def symbols(self, program):
        return subprocess.run(["nm", pathlib.Path(BUILD, program)], capture_output=True, text=True, check=True).stdout.split()

    def test_only_programs_that_may_crash_can_abort(self):
        aborts = {program: "alloc_abort" in self.symbols(program) for program in ("storaged", "clusterfs", "storaged-guard")}
        self.assertEqual(aborts, {"storaged": True, "clusterfs": False, "storaged-guard": False})


if __name__ == "__main__":
    main()
