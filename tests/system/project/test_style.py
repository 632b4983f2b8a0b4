#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""tools/check-style and tools/check-old-forms, on single statements."""
import os
import pathlib
import subprocess

from tests.lib.base.harness import REPO, DaemonTest, main


class Style(DaemonTest):
    wants_daemon = False

    def check(self, statement, tool="check-style"):
        path = pathlib.Path(self.root, "sample.c")
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"int f(void)\n{{\n{statement}\n}}\n")
        return subprocess.run([os.path.join(REPO, "tools", tool), path], capture_output=True, text=True, check=False)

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

    def test_a_loop_must_not_overwrite_an_error(self):
        for statement, status in (("  for (i = 0; i < n; i++)\n    r = g(i);", 1), ("  VEC_EACH (v, &all)\n    if (v->a)\n      r = g(v);", 1),
                                  ("  for (i = 0; r >= 0 && i < n; i++)\n    r = g(i);", 0), ("  for (i = 0; i < n; i++)\n    r = TRY(g(i));", 0),
                                  ("  VEC_EACH (v, &all)\n    if (r >= 0)\n      r = g(v);", 0)):
            with self.subTest(statement):
                result = self.check(statement)
                self.assertEqual((result.returncode, result.stdout.count("overwrites an error")), (status, status))

    def test_old_forms_are_refused(self):
        for statement in ('json_add_string(o, "a", b);', 'o = TEXTS("a", b);', "o = json_object_new_object();", "s = strdup(t);",
                          'r = str_printf(&s, "%s", t);', "p = calloc(1, sizeof(*p));", "  r = g();\n  if (r < 0)\n    return r;",
                          "  if (r >= 0)\n    r = g();\n  return r;", "for (const Member *m = members; m < members + n; m++)",
                          'doctor_row(d, "ok", "A", NULL, NULL, "a");',
                          'S s = { .a = request_get(r, "a"), .b = request_get(r, "b"), .c = params_get_int(p, "c", 0) };'):
            with self.subTest(statement):
                result = self.check(statement, "check-old-forms")
                self.assertEqual(result.returncode, 1)
                self.assertIn("sample.c:3: ", result.stdout)

    def test_new_forms_and_sizes_from_input_pass(self):
        for statement in ('JSON_SET(o, J_STRING("a", b));', "s = xstrdup(t); /* not strdup(t) */", "p = calloc(n, sizeof(*p));",
                          "  r = g();\n  if (r < 0)\n    return explain(r);"):
            with self.subTest(statement):
                result = self.check(statement, "check-old-forms")
                self.assertEqual((result.returncode, result.stdout), (0, ""))


if __name__ == "__main__":
    main()
