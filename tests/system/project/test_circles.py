#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""tools/check-circles, on small trees of its own."""
import os
import pathlib
import subprocess

from tests.lib.base.harness import REPO, DaemonTest, main


class Circles(DaemonTest):
    wants_daemon = False

    def make_ring(self, folder, prefix, n):
        """Each .c file includes the next one's header; the headers alone have no circle."""
        path = pathlib.Path(self.root, folder)
        path.mkdir(parents=True)
        for i in range(n):
            (path / f"p{i}.h").write_text("#include <errno.h>\n")
            (path / f"p{i}.c").write_text(f'#include "{prefix}p{i}.h"\n#include "{prefix}p{(i + 1) % n}.h"\n')
        return path

    def check(self):
        return subprocess.run([os.path.join(REPO, "tools/check-circles"), self.root], capture_output=True, text=True, check=False)

    def test_circles_of_seven_pass_even_if_one_includes_the_other(self):
        self.make_ring("storaged/base", "base/", 7)
        (self.make_ring("storaged/core", "core/", 7) / "p0.h").write_text('#include "base/p0.h"\n')
        result = self.check()
        self.assertEqual((result.returncode, result.stdout, result.stderr), (0, "", ""))

    def test_a_circle_of_eight_fails_however_its_headers_are_named(self):
        rings = {"storaged/core/room": "core/room/", "plugins/one": "one/", "plugins/two": "", "cli": "cli/"}
        for folder, prefix in rings.items():
            self.make_ring(folder, prefix, 8)
        result = self.check()
        self.assertEqual(result.returncode, 1)
        self.assertEqual(result.stdout.count("8 file pairs include each other in a circle"), len(rings))
        for folder in rings:
            self.assertIn(f"  {folder}/p7 -> p0\n", result.stdout)


if __name__ == "__main__":
    main()
