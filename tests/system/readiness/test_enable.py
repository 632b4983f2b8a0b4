#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`ha enable`, the options of fencing, and the report with which `add` ends."""
import json
import os
from pathlib import Path

from tests.lib.api import openapi
from tests.lib.base.harness import Run, main
from tests.lib.ha.hacase import HaCase, HaNode
from tests.lib.proxmox import pveha

# Stands in for modprobe. Only softdog finds its device.
MODPROBE = """#!/bin/sh
cd "$(dirname "$0")/.." && echo "$1" >> loaded && [ "$1" = softdog ] || exit 0
mkdir -p sys/module/softdog sys/class/watchdog/watchdog0
echo Software Watchdog > sys/class/watchdog/watchdog0/identity
[ -e dev/watchdog ] || ln dev/timer dev/watchdog
"""
BOOT_FILE = "etc/modules-load.d/storaged-watchdog.conf"


class Case(HaCase):
    fencing = "manual"

    def setUp(self) -> None:
        super().setUp()
        for n in self.nodes:
            pveha.put(f"{n.root}/sbin/modprobe", MODPROBE)
            os.chmod(f"{n.root}/sbin/modprobe", 0o755)

    def pvesm(self, line: str, check: bool = True) -> Run:
        return self.n1.d.pvesm(*line.split(), check=check, timeout=180)

    def settings(self) -> str:
        return Path(self.n1.pve, "cluster.cfg").read_text("utf-8")

    def is_refused(self, line: str, text: str) -> None:
        before = self.settings()
        r = self.pvesm(line, check=False)
        self.assertNotEqual(r.rc, 0, r)
        self.assertIn(text, r.err)
        self.assertEqual(sorted(self.settings().splitlines()), sorted(before.splitlines()))

    def remove_watchdog(self, n: HaNode) -> None:
        """The thread that plays the hardware goes on reading the file under its new name."""
        with n.power:
            n.watchdog = n.watchdog.rename(n.watchdog.with_name("timer"))


class Enable(Case):
    def test_from_a_node_without_a_watchdog_to_a_failover(self) -> None:
        self.remove_watchdog(self.n3)
        out = self.pvesm("ha enable").out
        self.assertEqual([os.path.exists(f"{n.root}/{BOOT_FILE}") for n in self.nodes], [False, False, True])
        self.assertEqual(Path(self.n3.root, BOOT_FILE).read_text("utf-8").splitlines()[1:], ["softdog"])
        fencing = self.n1.d.get("/cluster/fence")
        self.assertEqual((fencing["mode"], [row["watchdog"] for row in fencing["nodes"]]), ("auto", [1, 1, 1]))
        self.assertRegex(out, r"(?s)n3: loaded softdog.*n3 +online shared active.*STORAGE_CANNOT_FENCE shared on n1, n2, n3:"
                              r".*HA_WEAK_WATCHDOG n3.*\nNo guest is under HA.\n$")
        self.add_guests(web=self.n2)
        self.wait(lambda: self.n1.d.get("/cluster/ha/plan")["ready"], "HA is ready")
        self.assertRegex(self.pvesm("ha enable").out, r"(?s)Any one node may fail.*If n2 fails:\n\tunit:web goes to n[13]\n$")
        self.assertEqual(Path(self.n3.root, "loaded").read_text("utf-8"), "softdog\n")
        self.n2.lose_power()
        self.wait_runs("web", self.n1, self.n3)

    def test_a_refusal_leaves_fencing_as_it_was(self) -> None:
        self.is_refused("ha enable --driver ext4", "driver")
        pveha.put(f"{self.n2.root}/run/systemd/units/invocation:pacemaker.service", "")
        self.is_refused("ha enable", "node 'n2' uses Pacemaker")
        os.unlink(f"{self.n2.root}/run/systemd/units/invocation:pacemaker.service")
        self.pvesm("fencing set --watchdog-timeout 3600")
        self.is_refused("ha enable", "invalid watchdog-timeout '3600'")
        self.pvesm("fencing set --watchdog-timeout 10")
        self.remove_watchdog(self.n3)
        self.is_refused("ha enable --driver hpwdt", "node n3: /dev/watchdog does not exist after loading hpwdt")
        self.assertFalse(os.path.exists(f"{self.n3.root}/{BOOT_FILE}"))
        self.n3.lose_power()
        self.wait(lambda: any(row.get("online") == 0 for row in self.n1.d.get("/cluster/status")), "n3 is offline")
        self.is_refused("ha enable", "node 'n3' is offline")

    def test_a_watchdog_that_cannot_be_armed_turns_fencing_off_again(self) -> None:
        self.remove_watchdog(self.n3)
        os.mkdir(f"{self.n3.root}/dev/watchdog")
        self.is_refused("ha enable", "node 'n3' has not armed its watchdog")

    def test_on_proxmox_it_follows_their_ha(self) -> None:
        for n in self.nodes:
            pveha.pretend_installed(n.root)
        self.is_refused("ha enable --driver softdog", "pve-ha-manager")
        self.assertIn("Proxmox VE's HA restarts", self.pvesm("ha enable").lines[-1])
        fencing = self.n1.d.get("/cluster/fence")
        self.assertEqual((fencing["mode"], fencing["options"]["fence-with-pve-ha"]), ("manual", 1))
        self.assertFalse(os.path.exists(f"{self.n1.root}/loaded"))


class TwoVotes(Case):
    n_nodes = 2

    def test_two_votes_are_too_few(self) -> None:
        self.is_refused("ha enable", "add a third node or a quorum device")
        self.assertIn("HA_TOO_FEW_VOTES", [row["code"] for row in self.n1.d.post("/cluster/readiness")["findings"]])


class Options(Case):
    def test_each_option_of_fencing_has_a_command(self) -> None:
        openapi.watch(self.n1.d)
        self.pvesm("fencing set --fence-delay 7 --watchdog /dev/watchdog1 --watchdog-timeout 30 --fence-with-pve-ha 0")
        self.assertEqual(self.n1.d.get("/cluster/fence")["options"],
                         {"fence-delay": 7, "watchdog": "/dev/watchdog1", "watchdog-timeout": 30, "fence-with-pve-ha": 0})
        self.pvesm("fencing set --delete fence-delay,watchdog,fence-with-pve-ha")
        self.assertEqual(self.settings(), "fencing: manual\nwatchdog-timeout: 30\n")
        for line, text in (("", "mode"), ("--watchdog /dev/sda", "/dev/watchdogN"), ("--fence-delay 0", "1 to 3600"),
                           ("--delete colour", "no such option"), ("--fence-delay 5 --delete fence-delay", "at once"),
                           ("--mode auto --watchdog-timeout 3600", "--gone-after")):
            self.is_refused(f"fencing set {line}", text)


class Report(Case):
    def test_add_ends_with_the_state_of_all_nodes_but_not_in_a_pipe(self) -> None:
        openapi.watch(self.n1.d)
        self.assertEqual(self.pvesm(f"add dir piped --path {self.tmp}/piped --shared 1").out, "")
        self.assertRegex(self.pvesm(f"add dir two --path {self.tmp}/two --shared 1 --nodes n1,n2 --human").out,
                         r"\nn1 +online two active\nn2 +online two active\nn3 +online -\n\ninfo STORAGE_CANNOT_FENCE two on n1, n2: ")
        self.assertEqual(json.loads(self.pvesm(f"add dir data --path {self.tmp}/data --human --output-format json").out)["storage"], "data")
        self.n3.d.stop()
        out = self.pvesm(f"add dir late --path {self.tmp}/late --nodes n1 --human").out
        self.assertRegex(out, r"(?s)\nn3 +silent -\n.*warning NODE_UNREACHABLE on n3")
        self.assertNotIn("CANNOT_FENCE", out)

    def test_it_names_the_nodes_on_which_the_storage_does_not_work(self) -> None:
        self.pvesm(f"add dir gone --path {self.tmp}/gone --is_mountpoint 1 --shared 0 --disable 1")
        self.pvesm("set gone --disable 0 --force")
        report = self.n1.d.post("/cluster/readiness", storage="gone")
        self.assertEqual([node["storages"] for node in report["nodes"]], [[{"storage": "gone", "state": "inactive"}]] * 3)
        self.assertEqual({row["node"] for row in report["findings"] if row["severity"] == "error"}, {n.name for n in self.nodes})


if __name__ == "__main__":
    main(namespace=True)
