# SPDX-License-Identifier: GPL-2.0-or-later
"""The daemon's table of record kinds."""
import collections
import fnmatch
import os

from tests.lib.base.harness import BUILD, run

PROGRAM = os.path.join(BUILD, "record-kinds")
Kind = collections.namedtuple("Kind", "number path about owner format since restored decision settled_by settlement")


def version(release):
    return tuple(map(int, release.split(".")))


def all_kinds():
    return [Kind(number, *line.split("\t")) for number, line in enumerate(run(PROGRAM).lines)]


def kinds_of(release):
    return [kind for kind in all_kinds() if version(kind.since) <= version(release)]


def find_records(root, kinds):
    """{kind: its files below a node's root}, without the kinds that have none. A cluster lock is a directory."""
    names = []
    for folder, directories, files in os.walk(root):
        names += [os.path.join(folder, name) for name in (directories if folder.endswith("/priv/lock") else files)]
    names = [name for name in names if not fnmatch.fnmatch(os.path.basename(name), "*.tmp.*") and not name.endswith("/.boot")]
    found = {kind: fnmatch.filter(names, f"{root}/{kind.path}") for kind in kinds}
    return {kind: files for kind, files in found.items() if files}
