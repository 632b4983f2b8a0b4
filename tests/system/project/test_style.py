#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""tools/check-style, on single statements."""
import os
import pathlib
import subprocess

from tests.lib.base.harness import REPO, DaemonTest, main


class Style(DaemonTest):
    wants_daemon = False

    def check(self, statement):
        path = pathlib.Path(self.root, "sample.c")
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"int f(void)\n{{\n{statement}\n}}\n")
        return subprocess.run([os.path.join(REPO, "tools/check-style"), path], capture_output=True, text=True, check=False)

    def test_each_rule_names_the_line(self):
        for statement in ("return first() ?: second();", "r = r ?: 1;", "return r < 0 ? r : second();", "return a ? 1 : b ? 2 : 3;",
                          "if (a && b && (c || d)) g();", "x" * 120 + ";"):
            with self.subTest(statement):
                result = self.check(statement)
                self.assertEqual(result.returncode, 1)
                self.assertIn("sample.c:3: ", result.stdout)

    def test_plain_code_passes(self):
        for statement in ("TRY(first());", 'name = get_name() ?: "";', "g(a ? 1 : 2, b ? 3 : 4);", "if (a && b && c) g();",
                          "bool is_ready = a && b && c && d;", 'g("a ? b : c ? d : e"); /* first() ?: second() */', "x" * 119 + ";",
                          'g(why() ?: MSG(NO_REASON, "no reason"));'):
            with self.subTest(statement):
                result = self.check(statement)
                self.assertEqual((result.returncode, result.stdout), (0, ""))


if __name__ == "__main__":
    main()
