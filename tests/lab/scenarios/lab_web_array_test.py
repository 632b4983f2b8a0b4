#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The test of an array in the browser. The story is web/tests/lab-array-test.test.ts."""
import os

from tests.lab.labkit import web
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.web.browser import needs_browser, run_scenario

PASSWORD = os.urandom(8).hex()


@needs_browser
class WebArrayTest(LabCase):
    KIND = "wa"
    UP = ("--nodes", "2", "--luns", "2", "--size", "128", "--lock", "none", "--cluster", "--storaged")

    def test_story(self):
        self.must(1, f"pvesm user add admin@pve --role Administrator --password {PASSWORD}")
        wait_until(lambda: self.on(1, "pvesm status --node n2")[0] == 0, "n1 reaches n2", 180, 1)
        run_scenario("lab-array-test", web.forward(self.lab, 1), "admin@pve", PASSWORD, {"on": self.must})


if __name__ == "__main__":
    main()
