# SPDX-License-Identifier: GPL-2.0-or-later
"""The commands in the manual, for tests that do what a reader would do."""
import re
from pathlib import Path

from tests.lib.base.harness import REPO, run

CODE = re.compile(r"^ *```\w*\n(.*?)^ *```|^ {4}((?:[^\n]*\\\n)*[^\n]*)", re.M | re.S)


def blocks(section, page):
    """The code blocks of a section, up to the next heading of any level."""
    text = Path(REPO, page).read_text("utf-8").split(f"## {section}\n")[1].split("\n##")[0]
    return re.findall(r"^```\w*\n(.*?)^```", text, re.M | re.S)


class Manual:
    """The pages in docs/ of this checkout, or of a commit. `moved` maps today's names of pages to their names in that commit."""

    def __init__(self, commit=None, moved=None):
        self.commit, self.moved = commit, moved or {}

    def read(self, page):
        if self.commit:
            return run("git", "show", f"{self.commit}:docs/{self.moved.get(page, page)}", cwd=REPO).out
        return Path(REPO, "docs", page).read_text("utf-8")

    def quoted(self, page, beginning):
        """The first command within a sentence that begins with these words."""
        found = re.search(f"`({re.escape(beginning)}[^`]*)`", self.read(page))
        if not found:
            raise AssertionError(f"docs/{page} does not mention `{beginning}`")
        return found[1]

    def commands(self, page):
        """The lines of the page's code blocks, without prompts and comments."""
        code = "\n".join(fenced or indented for fenced, indented in CODE.findall(self.read(page)))
        return [re.sub(r"^# | +# .*", "", line.strip()) for line in re.sub(r"\\\n *", "", code).splitlines()]

    def command(self, page, words):
        """The first command on the page that contains these words."""
        for command in self.commands(page):
            if words in command:
                return command
        raise AssertionError(f"docs/{page} has no command with '{words}'")

    def block(self, page, words):
        """The first code block on the page that contains these words, as a script."""
        for fenced, indented in CODE.findall(self.read(page)):
            if words in (fenced or indented):
                return fenced or indented
        raise AssertionError(f"docs/{page} has no code block with '{words}'")

    def passage(self, page, first, last):
        """All commands from the one that contains `first` to the next one that contains `last`."""
        commands = self.commands(page)
        commands = commands[commands.index(self.command(page, first)):]
        return commands[:1 + next(i for i, command in enumerate(commands) if last in command)]
