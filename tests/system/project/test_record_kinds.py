#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Each kind of record is documented, and a new kind has a decision page."""
import os
import unittest

from tests.lib.base.harness import BUILD, REPO, main, run
from tests.lib.releases.recordkinds import all_kinds, version


class RecordKinds(unittest.TestCase):
    def test_each_kind_is_described(self):
        self.assertEqual([kind.path for kind in all_kinds() if not (kind.about and kind.owner and kind.since)], [])

    def test_a_new_kind_has_a_decision(self):
        self.assertEqual([kind.path for kind in all_kinds() if version(kind.since) > (0, 4, 0) and not kind.decision], [])

    def test_the_manual_has_the_current_table(self):
        with open(os.path.join(REPO, "docs/internals/records.md"), encoding="utf-8") as page:
            self.assertEqual(page.read(), run(os.path.join(REPO, "tools/records-docs"), BUILD).out, "run `make records-docs`")


if __name__ == "__main__":
    main()
