#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A special case for an earlier release is deleted when a cluster may no longer have that release."""
import pathlib
import re
import unittest

from tests.lib.base.harness import REPO, main
from tests.lib.releases.release import CURRENT, PREVIOUS

QUESTION = re.compile(r"\b(?:releases_find_before|release_is_before|release_is_supported_before|have_all_nodes_release)\(((?:[^()]|\([^()]*\))*)\)")
# These pass the release on, or compare with this release in a way that holds for every release.
GENERAL = {"storaged/core/nodes/releases.c", "storaged/core/daemon.c", "storaged/host/worker/services.c", "storaged/modules/members/admit.c"}


def find_outdated(text, current):
    """The arguments of each question that does not name the release `current`."""
    return [arguments for arguments in QUESTION.findall(text) if not arguments.endswith(f'"{current}"')]


class ReleaseCases(unittest.TestCase):
    def test_each_case_is_for_the_previous_release(self):
        top = pathlib.Path(REPO)
        for path in [*top.glob("storaged/**/*.c"), *top.glob("plugins/**/*.c")]:
            if str(path.relative_to(top)) not in GENERAL:
                self.assertEqual(find_outdated(path.read_text(encoding="utf-8"), CURRENT), [], f"delete these cases from {path}")

    def test_an_outdated_case_is_found(self):
        text = 'if (releases_find_before(job_get_core(j), "0.6.0"))\n x = release_is_before(c, node, "0.7.0") && y;\n'
        self.assertEqual(find_outdated(text, "0.7.0"), ['job_get_core(j), "0.6.0"'])
        self.assertEqual(len(find_outdated(text, "0.8.0")), 2)

    def test_all_places_name_the_same_previous_release(self):
        self.assertIn(f'#define RELEASE_PREVIOUS "{PREVIOUS}"', pathlib.Path(REPO, "storaged/core/nodes/releases.h").read_text(encoding="utf-8"))
        self.assertIn(f"previous | {PREVIOUS})", pathlib.Path(REPO, "tests/upgrade/release").read_text(encoding="utf-8"))


if __name__ == "__main__":
    main()
