# SPDX-License-Identifier: GPL-2.0-or-later
"""The recorded /sys of a node with two LUNs."""
import os

from tests.lib.base.harness import REPO

DATA = os.path.join(REPO, "tests", "data", "san")
FIRST = "36000000000000000000000000ab00001"


def plant(root):
    """What tests/data/san/record has written down of a lab node."""
    with open(os.path.join(DATA, "iscsi.tree"), encoding="ascii") as f:
        for line in f:
            kind, path, *value = line.split()
            path = os.path.join(root, "sys", path)
            os.makedirs(path if kind == "D" else os.path.dirname(path), exist_ok=True)
            if kind == "L":
                os.symlink(value[0], path)
            elif kind == "F":
                with open(path, "wb") as out:
                    out.write(b"" if value[0] == "-" else bytes.fromhex(value[0]))
    os.makedirs(os.path.join(root, "run"), exist_ok=True)
