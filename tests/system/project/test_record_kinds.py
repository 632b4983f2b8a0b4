#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Each kind of record is documented, and a new kind has a decision page."""
import unittest
from pathlib import Path

from tests.lib.base.harness import BUILD, main
from tests.lib.releases.recordkinds import all_kinds, version


class RecordKinds(unittest.TestCase):
    def test_each_kind_is_described(self):
        self.assertEqual([kind.path for kind in all_kinds() if not (kind.about and kind.owner and kind.since)], [])

    def test_a_new_kind_has_a_decision(self):
        self.assertEqual([kind.path for kind in all_kinds() if version(kind.since) > (0, 4, 0) and not kind.decision], [])

    def test_the_built_manual_has_every_kind(self):
        page = Path(BUILD, "docs/dev/records.md").read_text(encoding="utf-8")
        self.assertEqual([kind.path for kind in all_kinds() if f"| {kind.about}" not in page], [])


if __name__ == "__main__":
    main()
