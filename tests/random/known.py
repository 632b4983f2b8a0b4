# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads the lists beside this file. The top of each explains it."""
import configparser
import dataclasses
import re
from pathlib import Path

from history import History

PATH = Path(__file__).with_name("known-failures")


@dataclasses.dataclass(frozen=True)
class Entry:
    name: str
    history: History
    failure: str
    after: str

    def explains(self, outcome):
        return bool(re.match(self.failure, outcome.failure, re.S) and re.search(self.after, str(outcome.played)))


def lines_of(name):
    return re.findall(r"^[^#\s].*", PATH.with_name(name).read_text(), re.M)


def load():
    sections = configparser.ConfigParser(interpolation=None, delimiters="=")
    sections.read_string(PATH.read_text())
    return [Entry(name, History.parse(sections[name]["history"]), sections[name]["failure"], sections[name]["after"]) for name in sections.sections()]
