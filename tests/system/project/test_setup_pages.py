#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The setup pages stay short. tests/lab/scenarios/lab_start.py runs their commands."""
import re
import unittest
from pathlib import Path

from tests.lib.base.harness import REPO, main
from tests.lib.project.manual import blocks
from tests.lib.project.setup_pages import commands_in, steps_of

LIMITS = {"start/proxmox.md": 7, "start/libvirt.md": 15}
SHELL_SYNTAX = re.compile(r"[;|&<>`\\]|\$\(|^\s*(for|while|if|sh|bash|ssh|xargs|eval|source|\.)\s")
PROGRAM_IN_PROSE = re.compile(r"`((?:storage|pve|ha-|qm|virsh|virt-|systemctl|modprobe|apt|echo|sed|cp)\S* [^`]*)`")
EDIT = re.compile(r"\b(edit|editor|add (this|the) line)\b", re.I)


def find_uncounted(steps: str) -> list[str]:
    """What makes the reader do more than one command for each line of a shell block."""
    prose = re.sub(r"^```.*?^```", "", steps, flags=re.M | re.S)
    compound = [command.text for command in commands_in(steps) if SHELL_SYNTAX.search(command.text)]
    return compound + PROGRAM_IN_PROSE.findall(prose) + [match[0] for match in EDIT.finditer(prose)]


class SetupPages(unittest.TestCase):
    def test_each_page_keeps_its_limit_with_all_alternatives_counted(self) -> None:
        for page, limit in LIMITS.items():
            with self.subTest(page):
                distinct = {command.text for command in commands_in(steps_of(page))}
                self.assertLessEqual(len(distinct), limit, sorted(distinct))

    def test_no_command_or_edit_escapes_the_count(self) -> None:
        for page in LIMITS:
            with self.subTest(page):
                self.assertEqual(find_uncounted(steps_of(page)), [])

    def test_hidden_commands_and_edits_are_noticed(self) -> None:
        for steps in ("```sh\nqm start 100 && qm stop 100\n```", "```sh\nfor n in n1 n2\n```", "```sh\necho softdog >> /etc/modules\n```",
                      "Then run `storagectl doctor`.", "Edit `/etc/pve/cluster.cfg`."):
            with self.subTest(steps):
                self.assertEqual(len(find_uncounted(steps)), 1)

    def test_each_page_installs_its_platforms_metapackage(self) -> None:
        for page in LIMITS:
            with self.subTest(page):
                package = f"storaged-for-{Path(page).stem}"
                (install,) = blocks("Install the packages", f"docs/{page}")
                self.assertIn(package, install.split())
                self.assertIn(f"Package: {package}\n", Path(REPO, "debian/control").read_text("utf-8"))

    def test_each_page_ends_with_a_failover(self) -> None:
        for page in LIMITS:
            with self.subTest(page):
                last = commands_in(steps_of(page))[-1]
                self.assertEqual((last.section.partition(". ")[2], last.text), ("Test a failover", "ha-manager status"))


if __name__ == "__main__":
    main()
