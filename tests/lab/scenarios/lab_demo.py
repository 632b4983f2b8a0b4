#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The README's first command, and its fallback. The chapters check their own results."""
import json
import os
import re
import shutil
import ssl
import tempfile
import unittest
import urllib.parse
import urllib.request
from pathlib import Path

from tests.lib.base.harness import REPO, main, needs_root, run
from tests.lib.lab.labcase import machine

ARRAY_ANSWERS = "ping -c 1 -w {} 10.77.2.201"
CHAPTER = f"CHAPTER=fine\nstep_1() {{ on 1 {ARRAY_ANSWERS.format(60)}; }}\n"
FAILING_CHAPTER = f"""CHAPTER=failing
clean_up() {{ touch cleaned; }}
step_1() {{ fault path-down 1 2; on 1 {ARRAY_ANSWERS.format(1)}; fault path-up 1 2; }}
"""


def readme_commands():
    """The commands that the README quotes from the demo, with their prompts. The demo calls the program by its other name."""
    commands = re.findall(r"^n\d# .*", Path(REPO, "README.md").read_text(encoding="utf-8").replace("# storagectl", "# pvesm"), re.M)
    assert "n1# pvesm add lvm ibm --vgname ibm" in commands, commands
    return commands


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
        self.assertNotRegex(out, "dlm|sanlock|migrate prepare")
        self.assertEqual([line for line in readme_commands() if line not in out.splitlines()], [])

        listed = run(f"{REPO}/tools/demo", "--help").out
        for chapter in re.findall(r"^    (\d\d-\S+)", listed, re.M):  # the first one boots a new lab, because node 3 has left
            run(f"{REPO}/tools/demo", "--chapter", chapter, env=dict(os.environ, DEMO_LAB=name), timeout=3000)

    @unittest.skipIf(machine.missing(), machine.missing())
    def test_a_failed_chapter_ends_no_other_and_leaves_no_cable_pulled(self):
        """The real script and a real node, with short chapters and nothing to install or build."""
        top, name = Path(self.enterContext(tempfile.TemporaryDirectory())), f"df{os.getpid()}"
        shutil.copytree(f"{REPO}/tools", top / "tools")
        (top / "tests/lab").mkdir(parents=True)
        (top / "tests/lab/rootfs").symlink_to(top / "tools/deps")
        (top / "Makefile").write_text("all web build/web/index.html:\n")
        (top / "build").mkdir()
        (top / "build/storaged").touch()  # a clone that was built before
        (top / "tools/deps").write_text("#!/bin/sh\n")
        with open(top / "tools/demo.d/lib", "a", encoding="ascii") as f:
            f.write(f'LAB_UP="--nodes 1 --luns 1 --lock none"\nlab() {{ {REPO}/tests/lab/lab --name {name} "$@"; }}\n')
        for path in top.glob("tools/demo.d/[0-9]*"):
            path.write_text(FAILING_CHAPTER if path.name == "20-lvm" else CHAPTER)
        self.addCleanup(run, f"{REPO}/tests/lab/lab", "--name", name, "down", timeout=300)
        r = run(top / "tools/demo", check=False, timeout=1200)
        self.assertEqual((r.rc, re.findall("Chapters that failed: (.*) ==", r.out)), (1, ["20-lvm"]), r)
        self.assertRegex(r.out, r"(?s)20-lvm has failed.*Chapter 25-.* bytes from .*Chapter 60-.* bytes from .*password +\w+\n$")
        self.assertTrue((top / "cleaned").exists())

    def test_an_unknown_chapter_is_refused(self):
        for name in "99-nosuch", "lib", "../demo":
            r = run(f"{REPO}/tools/demo", "--chapter", name, check=False)
            self.assertEqual((r.rc, r.out, r.err), (2, "", f"tools/demo: there is no chapter '{name}'; tools/demo --help lists them\n"))

    @needs_root()
    def test_on_one_machine(self):
        self.assertIn("storaged ended with 0.", run(f"{REPO}/tools/demo-one-machine", timeout=900).out)


if __name__ == "__main__":
    main()
