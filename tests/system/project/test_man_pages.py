#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The pages that the build completes have all properties and codes, and the manual shows only commands and options that exist."""
import json
import re
import sys
import tempfile
import unittest
from pathlib import Path

from tests.lib.base.harness import BUILD, REPO, main, run
from tests.lib.project.manual import Manual

SCHEMA = Path(BUILD, "schema.json")
TYPES = {kind["type"]: kind for kind in json.loads(SCHEMA.read_bytes())["types"] if kind["plugin"]}
DOCS = Path(REPO, "docs")
PAGES = [str(path.relative_to(DOCS)) for path in sorted(DOCS.glob("**/*.md")) if not path.is_relative_to(DOCS / "dev")]


def complete(source, name, check=True):
    return run(sys.executable, "-B", "tools/manual/man_page.py", source, SCHEMA, name, cwd=REPO, check=check)


def options_of_commands():
    """{command: its options}, also for the other spellings of each command."""
    found = {}
    for section in run(f"{BUILD}/storagectl", "--dump-man").out.replace("\\-", "-").split(".SS ")[1:]:
        options = {"output-format", *re.findall(r"^\\fB--([\w-]+)", section, re.M)}
        found.update(dict.fromkeys([section.partition("\n")[0], *re.findall(r"^Also: \\fB(.*)\\fR", section, re.M)], options))
    properties = {prop["name"] for kind in TYPES.values() for prop in kind["properties"]}
    for name in "add", "set", "separate plan", "separate prepare":
        found[name] = found[name] | properties
    return found


class Types(unittest.TestCase):
    def test_page_of_each_type_has_all_its_properties_and_formats_without_a_warning(self):
        self.assertGreater(len(TYPES), 10)
        for name, kind in TYPES.items():
            with self.subTest(type=name):
                page = complete(f"plugins/{name}/{name}.7", name).out
                listed = re.findall(r"^\.TP\n\.B (\S+)$", page.split(".SH PROPERTIES")[1].split("\n.SH ")[0].replace("\\-", "-"), re.M)
                self.assertLessEqual({prop["name"] for prop in kind["properties"]}, set(listed))
                self.assertNotIn("\n.so ", page)
                self.assertEqual(run("groff", "-ww", "-z", "-t", "-K", "utf8", "-man", "-Tutf8", stdin=page.encode()).err, "")

    def test_note_follows_the_description_of_its_property(self):
        self.assertRegex(complete("plugins/lvm/lvm.7", "lvm").out, r"thin\\-overcommit\nRefuse new .* Values: 100 to 100000.\n.IP\nBy default")

    def test_note_on_an_unknown_property_is_refused(self):
        source = Path(self.enterContext(tempfile.TemporaryDirectory()), "dir.7")
        source.write_text(".SH PROPERTIES\n.TP\n.B colour\nBlue.\n.SH FILES\n", "ascii")
        r = complete(source, "dir", check=False)
        self.assertEqual((r.rc, r.err), (1, "man_page.py: the type dir has no property colour\n"))


class Codes(unittest.TestCase):
    def test_each_code_and_alarm_has_a_section(self):
        rows = re.findall(r"^\| (`.*?) \|", Manual().read("reference/codes.md"), re.M)
        self.assertGreater(len(rows), 200)
        built = Path(BUILD, "docs/reference/codes.md").read_text("utf-8")
        self.assertEqual(re.findall(r"^### (.*)", built, re.M), [row.replace("`", "") for row in rows])


class Commands(unittest.TestCase):
    def lines(self):
        """Each command line in a code block, without its prompt."""
        return [(page, re.sub(r"^n\d# ", "", line)) for page in PAGES for line in Manual().commands(page)]

    def test_examples_use_the_name_that_works_on_both_platforms(self):
        self.assertEqual([(page, line) for page, line in self.lines() if line.startswith("pvesm ") and not page.startswith("start/")], [])

    def test_examples_use_commands_and_options_that_exist(self):
        known = options_of_commands()
        examples = [(page, line.split(" && ")[0].split()[1:]) for page, line in self.lines() if line.startswith("storagectl ")]
        self.assertGreater(len(examples), 100)
        for page, words in examples:
            with self.subTest(page=page, command=" ".join(words)):
                names = [name for count in range(4, 0, -1) if (name := " ".join(words[:count])) in known]
                self.assertTrue(names, "there is no such command")
                self.assertEqual({word[2:] for word in words if word.startswith("--")} - known[names[0]], set())


if __name__ == "__main__":
    main()
