#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""tests/run and the scripts around it, in a small project of their own."""
import os
import pathlib
import shutil
import subprocess
import sys

from tests.lib.base.harness import REPO, DaemonTest, main, needs_root, run, wait_until

PARTS = """
system/test_quick        ~1  always  -     quick/
system/test_heavy       ~10  1       -     heavy/ quick/part
system/test_heavy:long ~200  2       once  heavy/
"""
# Tells how it was started, and does what a file beside it says.
TEST = """import os, sys  # test_short, test_long
name = os.path.basename(sys.argv[0])[5:-3]
print("ran", name, *sys.argv[1:], "on", os.environ["STORAGED_BUILD"], "at", os.environ.get("COUNT_SCALE", "default"))
if os.path.exists(f"build/{name}"):
    exec(open(f"build/{name}").read())
print("1 passed, 0 failed, 0 skipped")
"""
QUICK, HEAVY, LONG = "ran quick on build-asan at default", "ran heavy -long on build at default", "ran heavy long on build at 0"


class Project(DaemonTest):
    wants_daemon = False

    def setUp(self):
        super().setUp()
        self.top = pathlib.Path(self.tmp, "project")
        shutil.copytree(f"{REPO}/tests/runner", self.top / "tests/runner")
        shutil.copytree(f"{REPO}/tools", self.top / "tools")
        shutil.copy(f"{REPO}/tests/run", self.top / "tests")
        for name, text in {"tests/parts": PARTS, "tests/expected-skips": "quick: a: expected\n", "tests/system/test_quick.py": TEST,
                           "tests/system/test_heavy.py": TEST, ".gitignore": "build/\n__pycache__/\n",
                           "tools/first-release-files": "# This project has none.\n",
                           "Makefile": "all contract-binaries asan-programs:\n\t@test ! -e build/broken\n"}.items():
            self.write(name, text)
        self.env = {key: value for key, value in os.environ.items() if key not in ("CI", "COUNT_SCALE", "STORAGED_BUILD") and key[:4] != "GIT_"}
        self.git("init", "-q")
        self.commit("first")

    def write(self, name, text):
        (self.top / name).parent.mkdir(parents=True, exist_ok=True)
        (self.top / name).write_text(text)

    def git(self, *words):
        return run("git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words, cwd=self.top, env=self.env).out

    def commit(self, message):
        self.git("add", "-A")
        self.git("commit", "-q", "--allow-empty", "-m", message)

    def call(self, program, *words, rc=0, **env):
        r = run(self.top / program, *words, check=False, env=dict(self.env, **env))
        self.assertEqual(r.rc, rc, repr(r))
        return r

    def ran(self, *words, rc=0):
        return {line for line in self.call("tests/run", *words, rc=rc).lines if line.startswith("ran ")}

    def test_ci_runs_the_gate_and_ends_with_its_result(self):
        self.assertEqual(self.ran("ci", "--slice", "2"), {QUICK, HEAVY, LONG})
        r = self.call("tests/run", "ci")
        self.assertNotIn("slice 2", r.out)
        self.assertEqual(r.lines[-1], "2 passed, 0 failed, 0 skipped")
        self.assertIn("there is no slice 3: use 1 to 2", self.call("tests/run", "--slice", "3", rc=1).err)

    def test_quick_runs_the_marked_parts_on_one_build(self):
        self.write("tests/parts", PARTS.replace("always  -    ", "always  quick"))
        self.assertEqual(self.ran("quick"), {"ran quick on build-quick at default"})
        self.assertEqual(self.call("tests/run", "quick", "--packages").lines, ["unit"])

    def test_project_wide_checks_run_before_every_commit(self):
        self.write("elsewhere.txt", "")
        self.assertNotIn("system/test_quick", self.call("tests/run", "commit", "--list").out)
        self.write("tests/parts", PARTS.replace("always  -    ", "always  wide "))
        self.assertIn("system/test_quick", self.call("tests/run", "commit", "--list").out)

    def test_the_time_of_each_phase_is_shown(self):
        self.assertRegex(self.call("tests/run", "ci", "--after", "packages", "5000").out,
                         r"50\d\d s in all:\n +5000 s  packages\n +\d+ s  builds.*\n +\d+ s  tests")

    def test_idle_processors_get_more_parts(self):
        """None can end before all three have begun."""
        with open(self.top / "tests/runner/phases.py", "a", encoding="ascii") as f:
            f.write("idle_seconds = time.monotonic\n")  # whatever else this machine does
        self.write("build/begun/none", "")
        for name in "quick", "heavy":
            self.write("build/" + name, "import time; os.mkdir(f'build/begun/{os.getpid()}')\n"
                                        "while len(os.listdir('build/begun')) < 4: time.sleep(0.1)")
        self.assertEqual(self.ran("all", "--jobs", "2"), {QUICK, HEAVY, LONG})

    def test_the_gate_is_the_same_for_every_commit(self):
        for message in ("more", "more\n\nTest-Slice: 2"):
            self.commit(message)
            self.assertEqual(self.ran("ci"), {QUICK, HEAVY})

    def test_the_soak_tier_runs_by_name_or_for_a_change(self):
        self.write("tests/parts", PARTS.replace("~200  2", "~200  soak"))
        self.assertEqual(self.ran("all"), {QUICK, HEAVY})
        self.assertIn(LONG, self.ran("system"))
        self.write("heavy/new.c", "")
        self.assertIn(LONG, self.ran("changed"))

    def test_only_an_expected_skip_passes_in_ci(self):
        for reason, rc in ("expected", 0), ("no tun", 1):
            self.write("build/quick", f"print('skip  quick: a: {reason}\\n1 passed, 0 failed, 1 skipped'); sys.exit()")
            self.assertEqual(self.call("tests/run", "always", rc=rc, CI="true").lines[-1], f"1 passed, {rc} failed, 1 skipped")
        self.call("tests/run", "always")

    def test_a_crash_an_empty_file_and_a_broken_build_fail(self):
        for name, text in (("quick", "os.abort()"), ("quick", "sys.exit()"), ("quick", "print('0 passed, 0 failed, 0 skipped'); sys.exit()"),
                           ("broken", "")):
            self.write("build/" + name, text)
            self.assertEqual(self.call("tests/run", "always", rc=1).lines[-1], "0 passed, 1 failed, 0 skipped")

    def test_the_table_must_match_the_files(self):
        self.write("tests/system/test_new.py", TEST)
        self.write("tests/parts", PARTS + "system/test_gone 1 1 -\nsystem/test_quick:renamed,import 1 1 -\n")
        self.write("web/tests/new.test.ts", "")
        out = self.call("tests/run", "ci", rc=1).out
        for words in ("test_new.py has no line", "test_gone.py, which does not exist", "has no test 'renamed'", "has no test 'import'",
                      "no test runs web/tests/new.test.ts"):
            self.assertIn(words, out)

    def test_all_resumes_until_the_sources_change(self):
        self.write("build/quick", "sys.exit(1)")
        self.assertEqual(self.ran("all", rc=1), {QUICK, HEAVY, LONG})
        self.assertEqual(self.ran("all", rc=1), {QUICK})
        self.write("heavy/new.c", "")
        self.assertEqual(self.ran("all", "--keep", rc=1), {QUICK})
        self.assertEqual(self.ran("all", rc=1), {QUICK, HEAVY, LONG})
        self.write("build/quick", "")
        self.assertEqual(self.call("tests/run", "all").lines[-1], "3 passed, 0 failed, 0 skipped")
        self.assertEqual(self.ran("all"), {QUICK, HEAVY, LONG})

    def test_all_does_not_resume_past_a_failed_line_that_was_removed(self):
        self.write("build/heavy", "assert '-long' in sys.argv")
        self.ran("all", rc=1)
        self.write("tests/parts", PARTS.partition("system/test_heavy:long")[0])
        self.assertIn("ran heavy on build at default", self.ran("all", rc=1))
        self.assertIn("ran heavy on build at default", self.ran("all", "--keep", rc=1))

    def test_a_failure_replaces_an_earlier_pass(self):
        self.write("build/quick", "sys.exit(1)")
        self.ran("all", rc=1)
        self.write("build/quick", "")
        self.write("build/heavy", "sys.exit(1)")
        self.write("heavy/new.c", "")
        self.ran("all", rc=1)
        self.assertEqual(self.ran("all", "--keep", rc=1), {HEAVY, LONG})

    def test_a_failure_in_another_plan_replaces_it_too(self):
        self.write("build/quick", "sys.exit(1)")
        self.ran("all", rc=1)
        self.write("build/heavy", "sys.exit(1)")
        self.ran("--slice", "1", rc=1)
        self.assertEqual(self.ran("all", "--keep", rc=1), {QUICK, HEAVY})

    def test_a_failure_replaces_the_pass_of_a_run_beside_it(self):
        self.write("build/quick", "sys.exit(1)")
        self.write("build/heavy", "import subprocess; open('build/heavy', 'w').close(); subprocess.run(['tests/run', 'all']); sys.exit(1)")
        self.ran("--slice", "1", rc=1)
        self.assertEqual(self.ran("all", rc=1), {QUICK, HEAVY})

    def test_only_all_notes_a_pass(self):
        self.write("build/quick", "sys.exit(1)")
        self.ran("all", rc=1)
        self.ran("--slice", "1")
        self.assertEqual(self.ran("all", rc=1), {QUICK, HEAVY})

    def test_only_the_part_that_was_stopped_loses_its_pass(self):
        self.write("build/quick", "sys.exit(1)")
        self.ran("all", rc=1)
        self.write("heavy/new.c", "")
        for plan, stopped in ("all", LONG), ("--slice=1", HEAVY):
            self.write("build/heavy", f"import signal; open('build/{plan}', 'w'); signal.pause()")
            with subprocess.Popen([self.top / "tests/run", plan, "--jobs=1"], env=self.env, stdout=subprocess.DEVNULL, stderr=subprocess.STDOUT) as p:
                try:
                    wait_until((self.top / "build" / plan).exists, "the part hangs")
                finally:
                    p.terminate()
            self.write("build/heavy", "")
            self.assertEqual(self.ran("all", "--keep", rc=1), {QUICK, stopped})

    def test_a_pass_does_not_count_at_another_scale(self):
        self.write("build/quick", "sys.exit(1)")
        self.ran("all", rc=1)
        self.assertIn("ran heavy -long on build at 1", self.call("tests/run", "all", "--keep", rc=1, COUNT_SCALE="1").lines)

    def test_all_repeats_only_the_lines_that_now_run_differently(self):
        self.write("build/quick", "sys.exit(1)")
        self.ran("all", rc=1)
        for table, repeated in ((PARTS.replace("~200", "300"), set()),
                                (PARTS.replace("once", "-"), {"ran heavy long on build at default"}),
                                (PARTS.replace(":long", ":short"), {"ran heavy -short on build at default", "ran heavy short on build at 0"})):
            self.write("tests/parts", table)
            self.assertEqual(self.ran("all", "--keep", rc=1), {QUICK, *repeated})

    def test_a_failure_shows_both_ends_of_long_output(self):
        (self.top / "tests.py").symlink_to(f"{REPO}/tests/package.py")
        for command in "seq 9999", "seq 9999 >&2", "seq 3; head -c 9999 /dev/zero; echo 9999":
            self.write("failing.py", "import unittest\nfrom tests.lib.base.harness import main, run\n"
                                     "class Failing(unittest.TestCase):\n"
                                     f"    def test_it(self): run('sh', '-c', '{command}; false')\nmain()\n")
            r = run(sys.executable, self.top / "failing.py", check=False, env=self.env)
            self.assertRegex(r.out, r"std(out|err): '1\\n2.{,2000}9999\\n'")

    def test_a_change_runs_what_covers_it(self):
        self.write("storaged/heavy/new.txt", "")
        self.assertEqual((self.ran("commit"), self.ran("changed")), ({HEAVY}, {HEAVY, LONG}))
        self.commit("second")
        self.assertEqual(self.ran("commit"), {HEAVY})
        self.write("quick/other.txt", "")
        self.assertEqual((self.ran("commit"), self.ran("changed")), ({QUICK}, set()))
        self.assertEqual(self.ran("commit", "--base", "HEAD~"), {QUICK, HEAVY})

    def test_an_idle_part_takes_no_lane(self):
        """Neither can end before the other has begun."""
        self.write("tests/parts", PARTS.replace("1       -   ", "1       idle"))
        self.write("build/quick", "open('build/pipe').read()")
        self.write("build/heavy", "open('build/pipe', 'w').close()")
        os.mkfifo(self.top / "build/pipe")
        self.assertEqual(self.ran("ci", "--jobs", "1"), {QUICK, HEAVY})

    @needs_root()
    def test_a_unit_test_sees_no_other_process(self):
        self.write("tests/unit/base/test-alone.c", "")
        self.write("build/tests/unit/base/test-alone", "#!/bin/sh\nset -- /proc/[0-9]*\ntest $# = 2 # itself and process 1\n")
        (self.top / "build/tests/unit/base/test-alone").chmod(0o755)
        (self.top / "tests/lib").symlink_to(f"{REPO}/tests/lib")
        self.assertEqual(self.call("tests/run", "unit").lines[-1], "1 passed, 0 failed, 0 skipped")

    def test_a_changed_helper_runs_the_tests_that_use_it(self):
        self.write("tests/system/test_quick.py", TEST + 'SERVER = "lib/shop/server"\n')
        self.write("tests/lib/shop/server", 'exec "$lib/story.py"\n')
        self.commit("second")
        self.write("tests/lib/shop/story.py", "")
        self.assertEqual(self.ran("commit"), {QUICK})

    def test_a_changed_module_runs_the_tests_that_import_it(self):
        self.write("tests/system/test_quick.py", TEST + 'UNUSED = """\nfrom tests.lib.shop.cart import total\n"""\n')
        self.write("tests/lib/shop/cart.py", "from tests.lib.shop import (prices,\n                            taxes as rates)\n")
        for name, expected in (("prices", {QUICK}), ("taxes", {QUICK}), ("stock", set())):
            self.commit(f"before {name}")
            self.write(f"tests/lib/shop/{name}.py", "")
            self.assertEqual(self.ran("commit"), expected, name)

    def test_costs_are_recorded_with_those_of_daemons(self):
        self.write("build/quick", "import time\nread, write = os.pipe()\n"
                                  "if not os.fork():\n"
                                  "    if not os.fork():\n"
                                  "        os.write(write, b'%d' % os.getpid())\n"
                                  "        while time.process_time() < 0.6: pass\n"
                                  "    os._exit(0)\n"
                                  "daemon = int(os.read(read, 20))\n"
                                  "while os.path.exists(f'/proc/{daemon}'): time.sleep(0.01)\n")
        self.call("tests/run", "always", "--record")
        quick, heavy, _ = (line.split()[1] for line in (self.top / "tests/parts").read_text().strip().splitlines())
        self.assertGreaterEqual(float(quick), 0.6)
        self.assertEqual(heavy, "~10")

    def test_a_tier_over_its_budget_says_so(self):
        self.assertNotIn("over budget", self.call("tests/run", "--list").out)
        for old, new, words in (("~10", "3000", "the gate takes 3001"), ("~200", "20000", "make check takes 20011")):
            self.write("tests/parts", PARTS.replace(old, new))
            self.assertIn(f"over budget: {words} CPU seconds", self.call("tests/run", "--list").out)

    def programs(self, *names):
        """A PATH with only these, and stand-ins that do nothing for those that end in !."""
        folder = pathlib.Path(self.tmp, "bin")
        folder.mkdir()
        for name in names:
            (folder / name.rstrip("!")).symlink_to(shutil.which("true" if name.endswith("!") else name))
        return str(folder)

    def test_a_missing_linter_fails(self):
        self.write("new.c", "")
        r = self.call("tools/lint", "--changed", "c", rc=1, PATH=self.programs("git", "grep", "dirname", "sort"))
        self.assertIn("clang-format-19 is not installed", r.out)

    def test_large_packages_are_installed_only_for_tests_that_need_them(self):
        def wanted(*groups):
            return set(self.call("tools/deps", *groups, rc=1, PATH=f"{self.tmp}:{os.environ['PATH']}").err.split())
        for program, answer in ("dpkg-query", "unknown"), ("id", "1000"):
            pathlib.Path(self.tmp, program).write_text(f"#!/bin/sh\necho {answer}\n")
            pathlib.Path(self.tmp, program).chmod(0o755)
        always, every = (wanted(*run(f"{REPO}/tests/run", "--packages", plan).out.split()) for plan in ("always", "all"))
        self.assertEqual(every, wanted())
        self.assertLessEqual({"ansible", "lintian", "prometheus", "chromium-headless-shell"}, every - always)
        self.assertEqual(len([name for name in always if name.startswith("fence-agents")]), 1)
        self.assertIn("corosync", always - wanted("web"))
        self.assertIn("unknown group 'webb': use build, web,", self.call("tools/deps", "webb", rc=2).err)

    def test_the_scripts_refuse_on_proxmox_ve(self):
        path = self.programs("qm!", "apt-get!") + ":" + os.environ["PATH"]
        for script in "deps", "test", "demo", "demo-one-machine":
            self.assertRegex(self.call("tools/" + script, rc=1, PATH=path).err, "this is a Proxmox VE node" if os.geteuid() == 0 else "Proxmox|root")


if __name__ == "__main__":
    main()
