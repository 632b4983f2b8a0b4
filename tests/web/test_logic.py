#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The unit tests of the web interface: web/src/**/*.test.ts."""
import unittest

from tests.lib.base.harness import main
from tests.lib.web.browser import needs_web, vitest


@needs_web
class Logic(unittest.TestCase):
    def test_vitest(self):
        with vitest("--dir", "src") as process:
            process.wait()


if __name__ == "__main__":
    main()
