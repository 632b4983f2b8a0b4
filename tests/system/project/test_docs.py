#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests, files and sections that the documentation refers to exist."""
import glob
import os
import re
import unittest

from tests.lib.base.harness import REPO, main

MODULES = sorted(os.path.dirname(path) for path in glob.glob("*/module.c", root_dir=os.path.join(REPO, "storaged/modules")))
READMES = {module: f"storaged/modules/{module}/README.md" for module in MODULES}
ARCHITECTURE = "docs/dev/architecture.md"
CONTENTS = "docs/README.md"
PAGES = sorted(["README.md", "CONTRIBUTING.md", "SECURITY.md", "tests/bench/README.md", *READMES.values(),
                *glob.glob("docs/**/*.md", root_dir=REPO, recursive=True)])
MAN_PAGES = [path for pattern in ("docs/man/*.*", "docs/man/include/*", "plugins/*/*.7", "pve/*.8") for path in glob.glob(pattern, root_dir=REPO)]
FOR_USERS = ["README.md", *MAN_PAGES, *(page for page in PAGES if page.startswith("docs/") and not page.startswith("docs/dev/"))]
TREES = "storaged|plugins|cli|clusterfs|tests|tools|docs|dist|hooks|udev|api|base|cluster|core|host|modules|wire"


def read(path):
    """A page without its examples, or a file."""
    with open(os.path.join(REPO, path), encoding="utf-8") as f:
        text = f.read()
    return re.sub(r"^```.*?^```$", "", text, flags=re.M | re.S) if path.endswith(".md") else text


def exists(path):
    return bool(glob.glob(os.path.join(REPO, path)))


def sections(page):
    """As a link names them: `## State, and more` is #state-and-more."""
    return [re.sub(r"[^\w\- ]", "", head.lower()).replace(" ", "-") for head in re.findall(r"^#+ +(.+)$", read(page), re.M)]


def needs(module):
    """The modules that a module's descriptor declares."""
    declared = re.search(r"MODULE_NEEDS\(([^)]*)\)", read(f"storaged/modules/{module}/module.c"))
    return re.findall(r'"([\w-]+)"', declared[1]) if declared else []


def absent_sources(folder, text):
    """The C files that the text names, but the folder lacks."""
    return [name for name in re.findall(r"`([\w/*-]+\.[ch])`", text) if not exists(f"{folder}/{name}")]


class Docs(unittest.TestCase):
    def test_decisions_that_the_code_cites_exist(self):
        numbers = {os.path.basename(page)[:4] for page in PAGES if page.startswith("docs/dev/decisions/0")}
        tops = ("storaged", "plugins", "cli", "clusterfs")
        sources = [path for top in tops for path in glob.glob(f"{top}/**/*.[ch]", root_dir=REPO, recursive=True)]
        cited = {(path, number) for path in sources for number in re.findall(r"[Dd]ecisions?[ /\n*]+(\d{4})", read(path))}
        self.assertGreater(len(cited), 30)
        self.assertEqual({(path, number) for path, number in cited if number not in numbers}, set())

    def test_links_lead_somewhere(self):
        broken = []
        for page in PAGES:
            for link in re.findall(r"\]\(([^)\s:]+)\)", read(page)):
                path, _, section = link.partition("#")
                target = os.path.normpath(os.path.join(os.path.dirname(page), path)) if path else page
                if not exists(target) or (section and section not in sections(target)):
                    broken.append(f"{page}: {link}")
        self.assertEqual(broken, [])

    def test_help_links_of_the_web_interface_lead_somewhere(self):
        sources = glob.glob("web/src/views/*/page.ts", root_dir=REPO)
        links = [link for source in sources for link in re.findall(r"'([\w/-]+)\.html#?([\w-]*)'", read(source))]
        self.assertGreater(len(links), 10)
        self.assertEqual([(page, section) for page, section in links if section not in ("", *sections(f"docs/{page}.md"))], [])

    def test_files_that_are_named_exist(self):
        absent = []
        for page in PAGES:
            for path in re.findall(rf"`((?:{TREES})/[\w./*-]+)`", read(page)):
                if not any(exists(top + re.sub("NAME|AREA|TYPE", "*", path)) for top in ("", "storaged/", "tests/")):
                    absent.append(f"{page}: {path}")
        self.assertEqual(absent, [])

    def test_architecture_lists_every_part_of_the_core_and_every_module(self):
        parts = dict(re.findall(r"^\| `(core/\w+)` \|.*\|(.*)\|$", read(ARCHITECTURE), re.M))
        self.assertCountEqual([f"{part}/" for part in parts], glob.glob("core/*/", root_dir=os.path.join(REPO, "storaged")))
        for part, files in parts.items():
            self.assertEqual(absent_sources(f"storaged/{part}", files), [], part)
        self.assertCountEqual(re.findall(r"^\| \[([\w-]+)\]\(\S+/modules/\1/README.md\)", read(ARCHITECTURE), re.M), MODULES)

    def test_diagram_shows_each_module_above_those_that_it_needs(self):
        with open(os.path.join(REPO, ARCHITECTURE), encoding="utf-8") as f:
            box = f.read().partition("┌")[2].partition("└")[0]
        rows = {module: row for row, line in enumerate(box.splitlines()[1:]) for module in line.strip("│").split()}
        self.assertCountEqual(list(rows), MODULES)
        self.assertEqual([(module, need) for module in MODULES for need in needs(module) if rows[need] <= rows[module]], [])

    def test_readme_of_each_module_names_its_files_and_needs(self):
        self.assertTrue(READMES)
        for module, page in READMES.items():
            files, _, uses = read(page).partition("## What it may use")
            self.assertCountEqual(re.findall(r"^\| `([\w-]+)` \|", uses, re.M), needs(module), page)
            self.assertEqual(absent_sources(os.path.dirname(page), files), [], page)

    def test_every_page_is_in_the_contents(self):
        listed = [CONTENTS, *(f"docs/{page}" for page in re.findall(r"^\* \[.+?\]\((\S+)\)", read(CONTENTS), re.M))]
        self.assertEqual([page for page in PAGES if re.fullmatch(r"docs/(\w+/)?[^/]+", page) and page not in listed], [])

    def test_every_decision_has_its_own_number_and_is_in_the_index(self):
        pages = [page for page in PAGES if page.startswith("docs/dev/decisions/0")]
        numbers = [os.path.basename(page)[:4] for page in pages]
        self.assertEqual(len(numbers), len(set(numbers)))
        for page, number in zip(pages, numbers):
            title = read(page).partition("\n")[0].removeprefix(f"# {number} ")
            self.assertTrue(f"| [{number}]({os.path.basename(page)}) | {title} |" in read("docs/dev/decisions/README.md"), page)

    def test_rules_about_older_releases_stand_only_on_the_upgrade_page(self):
        old = re.compile(r"(?<![\d.])0\.\d\.0(?!\.?\d)|(?:release|storaged) 0\.\d\b|\b(?:earlier|older|old|first) releases?\b")
        # The guarantees say how far back an upgrade and the stored data reach.
        allowed = ("docs/upgrade.md", "docs/reference/guarantees.md")
        self.assertEqual([f"{page}: {found}" for page in FOR_USERS if page not in allowed for found in old.findall(read(page))], [])

    def test_pages_for_developers_name_the_first_releases_only_for_stored_data(self):
        allowed = (*FOR_USERS, "docs/dev/decisions/", "docs/dev/records.md", "docs/dev/develop.md")
        old = re.compile(r"(?<![\d.])0\.[12]\.0(?![\d.]\d)|(?:release|[Vv]ersion) 0\.[12]\b|first release")
        self.assertEqual([page for page in PAGES if not page.startswith(allowed) and old.search(read(page))], [])


if __name__ == "__main__":
    main()
