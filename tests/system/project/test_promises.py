#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""tools/promises-docs lists the tests of each guarantee from their marks."""
from pathlib import Path

from tests.lib.base.harness import BUILD, REPO, DaemonTest, Run, main, run

PAGE = "## First (first)\n\n| file | tests |\n|---|---|\n\n## Second (second)\n\nText.\n\n| file | tests |\n|---|---|\n"
LICENCE = "# SPDX-License-" + "Identifier: GPL-2.0-or-later\n"


class Promises(DaemonTest):
    wants_daemon = False

    def generate(self, source: str) -> Run:
        Path(self.tmp, "page.md").write_text(PAGE)
        Path(self.tmp, "t.py").write_text(LICENCE + source)
        return run(REPO + "/tools/promises-docs", "page.md", "t.py", cwd=self.tmp, check=False)

    def test_marks_of_files_and_of_tests_become_rows(self) -> None:
        page = self.generate("# Guarantee: first\nclass T:\n    # Guarantee: second\n    @needs_root()\n    def test_it_holds(self): pass\n"
                             "    def test_unmarked(self): pass\n    # Guarantee: second\n    def test_again(self): pass\n").out
        self.assertEqual(page, PAGE.replace("|\n\n## Second", "|\n| `t.py` | all |\n\n## Second") + "| `t.py` | it holds; again |\n")

    def test_mistakes_fail_the_build(self) -> None:
        for source, text in (("# Guarantee: first, third\n", "t.py:2: unknown guarantee 'third'"), ("# Guarantee: first\n", "guarantee 'second'"),
                             ("\n# Guarantee: first\ndef helper(): pass\n", "t.py:3: this mark is neither above a test")):
            done = self.generate(source)
            self.assertEqual((done.rc, text in done.err), (1, True), done)

    def test_the_built_page_has_every_marked_file(self) -> None:
        marked = run("grep", "-rlE", r"^ *(#|/\*) Guarantee: ", "--include=*.py", "--include=*.c", "tests", cwd=REPO).lines
        page = Path(BUILD, "docs/dev/promises.md").read_text(encoding="utf-8")
        self.assertGreater(len(marked), 100)
        self.assertEqual([path for path in marked if f"| `{path}` |" not in page], [])


if __name__ == "__main__":
    main()
