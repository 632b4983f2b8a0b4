#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""ha-manager in a cluster with running guests: each command of the manual's HA pages as it is printed, with units for its libvirt guests."""
import os
import re
import shlex
import signal
from pathlib import Path

from tests.lib.api import openapi
from tests.lib.base.harness import BUILD, main, run, wait_until
from tests.lib.ha.hacase import PATIENCE, HaCase
from tests.lib.project.manual import Manual

OUTAGE = Manual().read("troubleshooting.md").partition("## An HA guest is down")[2].partition("\n## ")[0]
PAGES = Manual().read("howto/ha.md") + OUTAGE + Manual().read("reference/ha.md")
LINES = {line.partition("#")[0].strip() for line in re.findall(r"^(?:ha-manager|storagectl) .*", PAGES, re.M)}


class Commands(HaCase):
    def setUp(self):
        super().setUp()
        self.d, self.done = openapi.watch(self.n1.d), set()

    def ha(self, *words, check=True):
        return run(os.path.join(BUILD, "ha-manager"), *words, env=self.d.env, check=check)

    def as_printed(self, part, *more, check=True):
        line = min((line for line in LINES if part in line), key=len)
        self.done.add(line)
        program, *words = shlex.split(line.replace("vm:", "unit:"))
        return run(os.path.join(BUILD, program), *words, *more, env=self.d.env, check=check)

    def wait_status(self, pattern):
        try:
            wait_until(lambda: re.search(pattern, self.ha("status").out, re.M), f"status shows {pattern}", PATIENCE, 0.5)
        except AssertionError as e:
            raise AssertionError(f"{e}\n{self.ha('status').out}") from None

    def wait_started(self, name, node):
        self.wait(lambda: node.runs(name), f"{name} runs on {node.name}")
        self.wait_status(rf"^service unit:{name} \({node.name}, started\)$")

    def make_idle_unit(self, name):
        """It need not boot."""
        volume = self.make_unit(name)
        for n in self.nodes:
            (n.units / name).write_text('#!/bin/sh\n[ ! -e "$0.fails" ] || exit 1\nsleep 900 &\necho $! > "$0.pid"\n')
        return volume

    def doctor(self):
        return {row["code"]: row["summary"] for row in self.d.get("/nodes/n1/doctor") if row["code"].startswith("HA_")}

    def node_states(self):
        return [row.get("hastate") for row in self.d.get("/cluster/resources", type="node")]

    def set_up(self):
        self.assertEqual((self.node_states(), self.doctor()), ([None] * 3, {}))
        self.as_printed("ha-manager enable")
        self.assertIn("install it on all nodes", self.ha("add", "unit:web", check=False).err)
        for name, node in (("web", self.n1), ("db", self.n2)):
            self.as_printed(f"add vm:{name}", "--volumes", self.make_idle_unit(name))
            self.wait_status(rf"^service unit:{name} \(n\d, started\)$")
            if self.running(name) != [node]:
                self.ha("relocate", f"unit:{name}", node.name)
            self.wait_started(name, node)
        self.wait_status(r"\Aquorum OK\nmaster n\d \(active, .*\)\nfencing armed\n(lrm n\d \(active, watchdog active, .*\)\n){2}"
                         r"lrm n3 \(active, watchdog standby, .*\)\n(service .*\n){2}\Z")
        self.assertIn("service unit:web (n1, started)", self.as_printed("status").out)
        self.assertIn('"master_node"', self.ha("status", "--verbose").out)
        self.assertIn("Any one node may fail; its guests restart in about 18 s.\n", self.as_printed("plan").out)
        self.assertEqual((list(self.doctor()), self.node_states()), (["HA_READY"], ["online"] * 3))

    def move_and_stop(self):
        self.as_printed("--max_restart 2")
        self.assertIn("\tcomment the shop\n\tmax_restart 2\n", self.as_printed("config").out)
        self.as_printed("migrate vm:web n2")
        self.wait_started("web", self.n2)
        self.as_printed("relocate vm:web n3")
        self.wait_started("web", self.n3)
        self.assertIn("already on node 'n3'", self.as_printed("relocate", check=False).err)
        self.as_printed("stop vm:web")
        self.wait_status(r"^service unit:web \(n3, stopped\)")
        self.assertEqual((self.running("web"), self.d.get("/cluster/ha/resources/unit:web")["state"]), ([], "stopped"))
        self.as_printed("--state started")
        self.wait_started("web", self.n3)

    def clear_an_error(self):
        for n in self.nodes:
            (n.units / "web.fails").touch()
        self.ha("set", "unit:web", "--max_restart", "0", "--max_relocate", "0")
        os.kill(self.n3.pid_of("web"), signal.SIGKILL)
        self.wait_status(r"^service unit:web \(n3, error\)\n\tall tries to start it have failed")
        self.assertIn("must be disabled", self.as_printed("--state started", check=False).err)
        for n in self.nodes:
            (n.units / "web.fails").unlink()
        self.as_printed("--state disabled")
        self.wait_status(r"^service unit:web \(n3, disabled\)")
        self.as_printed("--state started")
        self.wait_started("web", self.n3)

    def maintain(self):
        self.as_printed("node-maintenance enable")
        self.wait_started("db", self.n1)
        self.assertEqual(self.node_states(), ["online", "maintenance", "online"])
        self.as_printed("node-maintenance disable")
        self.wait_started("db", self.n2)
        self.as_printed("disarm-ha")
        self.wait_status("^fencing disarmed, resource mode: freeze")
        self.assertIn("HA is disarmed", self.as_printed("migrate vm:web", check=False).err)
        self.as_printed("crm-command arm-ha")
        self.wait_started("db", self.n2)
        self.as_printed("option set")
        self.assertEqual(self.n2.d.get("/cluster/options")["ha"], {"shutdown_policy": "migrate"})

    def place(self):
        self.as_printed("add resource-affinity")
        self.assertIn("keeps it apart from unit:db", self.as_printed("migrate vm:web n2", check=False).err)
        self.as_printed("add node-affinity")
        self.wait_started("db", self.n1)
        self.assertIn("If n1 fails:\n\tunit:db goes to n2\n", self.as_printed("plan --fail").out)
        self.assertIn("the other nodes would have no quorum", self.ha("plan", "--fail", "n1,n2").out)
        self.ha("rules", "set", "node-affinity", "fast", "--nodes", "n1")
        self.assertEqual(self.doctor(),
                         {"HA_FAILURE_NOT_ABSORBED": "if node 'n1' failed, unit:db would not restart: 'fast' restricts it to other nodes"})
        self.as_printed("--disable 1")
        self.as_printed("groupadd")
        self.as_printed("--group front")
        self.assertEqual(list(self.doctor()), ["HA_READY"])

    def test_softdog_alone_needs_consent(self):
        self.as_printed("ha-manager enable")
        Path(self.n2.root, "sys/module/softdog").mkdir(parents=True)
        add = "add", "unit:weak", "--volumes", self.make_idle_unit("weak")
        self.cli_refused(self.ha(*add, check=False), text="only softdog would stop node 'n2'")
        self.ha(*add, "--accept-softdog")

    def meet_later_hazards(self):
        softdog = Path(self.n1.root, "sys/module/softdog")
        softdog.mkdir(parents=True)
        rows = self.as_printed("doctor --all", "--output-format", "json", check=False).json
        self.assertLessEqual({("HA_WEAK_WATCHDOG", "n1"), ("LINK_SHARED", "ha")},
                             {(row["code"], row.get("object")) for row in rows if row["severity"] == "warning"})
        softdog.rmdir()
        sign = Path(self.n2.root, "run/systemd/units/invocation:pacemaker.service")
        sign.parent.mkdir(parents=True)
        sign.touch()
        r = self.as_printed("doctor", check=False)
        self.assertEqual((r.rc != 0, "HA_PACEMAKER" in r.out, "HA_READY" in r.out), (True, True, False), r)
        self.assertIn("HA is not safe: node 'n2' uses Pacemaker", self.as_printed("plan").out)
        sign.unlink()
        self.d.pvesm("set", "shared", "--shared", "0", "--force", "1")
        self.assertIn("its storage 'shared' is not shared", self.doctor().get("HA_FAILURE_NOT_ABSORBED", ""))
        self.d.pvesm("set", "shared", "--shared", "1")

    def lose_a_node(self):
        self.assertIn("is not off", self.as_printed("confirm-off", check=False).err)
        self.n3.lose_power()
        self.wait_status(r"^service unit:web \(n3, \w+\)\n\t.*node 'n3'.* \(\d+ s left\)")
        self.as_printed("confirm-off")
        self.wait_started("web", self.n2)
        self.assertEqual(self.node_states(), ["online", "online", "fence"])
        self.d = self.manager().d
        self.assertIn("hafailover", self.as_printed("task list").out)
        pid = self.n1.pid_of("db")
        self.as_printed("remove")
        self.assertEqual((self.d.get("/cluster/ha/rules"), self.n1.pid_of("db"), self.resets), ([], pid, []))
        self.d = self.n1.d
        self.n2.lose_power()
        self.wait(lambda: re.match(r"quorum No quorum .*\nfencing armed\n", self.ha("status", check=False).out), "it is armed without quorum")

    def test_the_commands_of_the_manual(self):
        for step in (self.set_up, self.move_and_stop, self.clear_an_error, self.maintain, self.place, self.meet_later_hazards, self.lose_a_node):
            step()
        self.assertEqual(LINES - self.done, set())


if __name__ == "__main__":
    main(namespace=True)
