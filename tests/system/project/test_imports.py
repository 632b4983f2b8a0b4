#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Python tests import each other through the package `tests`, and in no other way (tests/package.py)."""
import re
import sys
import tempfile
import unittest
from pathlib import Path

from tests.lib.base.harness import REPO, main, run

TESTS = Path(REPO, "tests")
SEARCH_PATH = re.compile(r"\bsys\.path\b|from sys import .*\bpath\b|addsitedir|PYTHONPATH")
# The runner has a package of its own. A story is copied to a node, together with the modules that it imports.
STANDALONE = ("tests/run", "-story.py")


def sources(top):
    """The text of each Python file below this folder."""
    for path in sorted(top.rglob("*")):
        if path.is_file() and not path.is_symlink() and path.suffix in ("", ".py") and not {"corpus", "data"} & set(path.relative_to(top).parts):
            text = path.read_text(errors="replace")
            if path.suffix or re.match(r"#!.*python", text):
                yield path, text


def problems(path, text):
    if SEARCH_PATH.search(text):
        yield f"{path} changes where Python looks for modules: import from the package `tests` instead"
    names = set(re.findall(r"^ *(?:from|import) (\w+)", text, re.M))
    is_program = text.startswith("#!") or '__name__ == "__main__"' in text
    if is_program and "tests" in names and path.with_name("tests.py").resolve() != TESTS / "package.py":
        yield f"{path} can't find the package `tests`: run `ln -sr tests/package.py {path.parent}/tests.py`"
    if path.is_relative_to(Path(REPO, "tools")) or str(path).endswith(STANDALONE):
        return
    for name in sorted(names - {"tests"}):
        if path.with_name(f"{name}.py").exists() or (path.parent / name / "__init__.py").exists():
            yield f"{path} imports its neighbour {name} by a second name, which loads it twice: import it from the package `tests`"


class Imports(unittest.TestCase):
    def test_all_files_follow_the_rules(self):
        files = {path: text for top in (TESTS, Path(REPO, "tools")) for path, text in sources(top) if not path.samefile(__file__)}
        self.assertGreater(len(files), 400)
        self.assertEqual([problem for path, text in files.items() for problem in problems(path, text)], [])

    def test_each_mistake_is_found(self):
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "helper.py").touch()
            for text, words in (("sys.path.insert(0, '..')", "changes where"), ("sys.path[:0] = ['..']", "changes where"),
                                ("from helper import x", "loads it twice"), ("#!/usr/bin/python3\nfrom tests.lib import x", "ln -sr")):
                self.assertIn(words, "".join(problems(Path(folder, "test_new.py"), text)), text)

    def test_a_program_needs_no_environment_and_ignores_other_checkouts(self):
        with tempfile.TemporaryDirectory() as other:
            Path(other, "tests").mkdir()
            Path(other, "tests/__init__.py").write_text("raise SystemExit('the wrong checkout')")
            for env in {}, {"PYTHONPATH": other}:
                self.assertIn("usage:", run(sys.executable, "-B", TESTS / "lab/lab", "--help", cwd=other, env=env).out)


if __name__ == "__main__":
    main()
