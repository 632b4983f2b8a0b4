#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The README's first command, and its fallback. The chapters check their own results."""
import json
import os
import re
import ssl
import sys
import unittest
import urllib.parse
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from harness import REPO, main, needs_root, run
from labcase import machine


class Demo(unittest.TestCase):
    @unittest.skipIf(machine.missing(), machine.missing())
    def test_the_story_ends_in_a_login(self):
        name = f"de{os.getpid()}"
        self.addCleanup(run, f"{REPO}/tests/lab/lab", "--name", name, "down", timeout=300)
        out = run(f"{REPO}/tools/demo", env=dict(os.environ, DEMO_LAB=name), timeout=3000).out
        address, user, password = re.search(r"address +(\S+)\n +user +(\S+)\n +password +(\S+)\n$", out).groups()
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl._create_unverified_context()))
        form = urllib.parse.urlencode({"username": user, "password": password}).encode()
        with opener.open(urllib.parse.urljoin(address, "/api2/json/access/ticket"), form, timeout=120) as answer:
            self.assertEqual(json.load(answer)["data"]["username"], user)
        self.assertLess(out.index(f"address   {address}"), out.index("pvesm add lvm ibm"))
        self.assertLess(out[:out.index(address)].count("\n"), 40)
        run(f"{REPO}/tools/demo", "--chapter", "60-separate", env=dict(os.environ, DEMO_LAB=name), timeout=3000)

    @needs_root()
    def test_on_one_machine(self):
        self.assertIn("storaged ended with 0.", run(f"{REPO}/tools/demo-one-machine", timeout=900).out)


if __name__ == "__main__":
    main()
