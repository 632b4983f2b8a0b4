# SPDX-License-Identifier: GPL-2.0-or-later
"""Failures that do not count. Reads the lists beside this file; the top of each explains it."""
import configparser
import dataclasses
import re
from pathlib import Path

from tests.random.history import History

PATH = Path(__file__).with_name("known-failures")
OLD_NODES = ("old1", "old2", "old3")


@dataclasses.dataclass(frozen=True)
class Entry:
    name: str
    history: History
    failure: str
    after: str

    def explains(self, outcome):
        return bool(re.match(self.failure, outcome.failure, re.S) and re.search(self.after, str(outcome.played)))


def is_fault_of_previous_release(outcome, play):
    """Whether the history breaks the same check when all nodes run the previous release, and passes when none does. `play` plays a history."""
    history = outcome.played
    options = tuple(option for option in history.options if option not in OLD_NODES)
    if options == history.options or outcome.check == "harness":
        return False
    all_old = play(dataclasses.replace(history, options=options + OLD_NODES))
    all_old.discard()
    if not all_old.failure or all_old.check != outcome.check:
        return False
    all_new = play(dataclasses.replace(history, options=options))
    all_new.discard()
    return not all_new.failure


def lines_of(name):
    return lines_of_file(PATH.with_name(name))


def lines_of_file(path):
    return re.findall(r"^[^#\s].*", path.read_text(), re.M)


def load():
    sections = configparser.ConfigParser(interpolation=None, delimiters="=")
    sections.read_string(PATH.read_text())
    return [Entry(name, History.parse(sections[name]["history"]), sections[name]["failure"], sections[name]["after"]) for name in sections.sections()]
