#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`ha enable`, the options of fencing, and the report with which `add` ends."""
import json
import os
import time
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
        self.assertEqual((fencing["mode"], [row["watchdog"] for row in fencing["nodes"]]), ("ha", [0, 0, 0]))
        self.assertRegex(out, r"(?s)n3: loaded softdog.*n3 +online shared active.*STORAGE_CANNOT_FENCE shared on n1, n2, n3:"
                              r".*HA_WEAK_WATCHDOG n3.*\nNo guest is under HA.\n$")
        self.add_guests(web=self.n2)
        self.wait(lambda: self.n1.d.get("/cluster/ha/plan")["ready"], "HA is ready")
        self.assertRegex(self.pvesm("ha enable").out, r"(?s)Any one node may fail.*If n2 fails:\n\tunit:web goes to n[13]\n$")
        self.assertEqual(Path(self.n3.root, "loaded").read_text("utf-8"), "softdog\n")
        self.n2.lose_power()
        self.wait_runs("web", self.n1, self.n3)

    def test_a_loss_of_quorum_resets_no_node_without_an_ha_guest(self) -> None:
        def lose_quorum() -> None:
            for n in self.n2, self.n3:
                n.lose_power()
            self.wait(lambda: not self.n1.quorate(), "n1 has lost quorum")
            time.sleep(self.watchdog_s + 3)
            self.assertEqual(self.resets, [])

        def armed() -> list[str]:
            return [row["node"] for row in self.n1.d.get("/cluster/fence")["nodes"] if row["watchdog"]]

        self.pvesm("ha enable")
        self.assertTrue(self.n1.watchdog.read_bytes().endswith(b"V"), "the watchdog was tested")
        lose_quorum()
        for n in self.n2, self.n3:
            n.power_on()
        self.wait(lambda: all(n.quorate() and n.is_writable() for n in self.nodes), "the quorum is back")
        self.add_guests(web=self.n2)
        self.wait(lambda: armed() == ["n2"], "only the guest's node has its watchdog armed")
        self.pvesm("ha remove unit:web")
        self.wait(lambda: not armed(), "the last guest has left HA")
        lose_quorum()

    def test_the_mode_auto_stays(self) -> None:
        self.pvesm("fencing set --mode auto")
        self.pvesm("ha enable")
        self.assertEqual(self.n1.d.get("/cluster/fence")["mode"], "auto")

    def test_a_named_driver_must_provide_the_watchdog(self) -> None:
        def register(name: str, driver: str) -> None:
            for n in self.nodes:
                link = Path(n.root, f"sys/class/watchdog/{name}/device/driver/module")
                link.parent.mkdir(parents=True)
                Path(n.root, "sys/module", driver).mkdir(parents=True)
                link.symlink_to(Path(n.root, "sys/module", driver))

        register("watchdog0", "iTCO_wdt")
        register("watchdog1", "hpwdt")
        for driver in "hpwdt", "ipmi_watchdog":
            self.is_refused(f"ha enable --driver {driver}", f"the driver {driver} does not provide /dev/watchdog")
        self.assertFalse(os.path.exists(f"{self.n1.root}/{BOOT_FILE}"))
        self.pvesm("ha enable --driver iTCO_wdt")
        self.pvesm("ha enable --driver softdog")  # the stand-in gives it watchdog0
        self.is_refused("ha enable --driver wdat_wdt", "the driver wdat_wdt does not provide /dev/watchdog")
        self.pvesm("ha enable --driver hpwdt")  # it follows softdog at the next boot
        self.assertEqual(Path(self.n1.root, BOOT_FILE).read_text("utf-8").splitlines()[1:], ["hpwdt"])

    def test_a_refusal_leaves_fencing_as_it_was(self) -> None:
        self.is_refused("ha enable --driver ext4", "driver")
        pveha.put(f"{self.n2.root}/run/systemd/units/invocation:pacemaker.service", "")
        self.is_refused("ha enable", "node 'n2' uses Pacemaker")
        os.unlink(f"{self.n2.root}/run/systemd/units/invocation:pacemaker.service")
        self.pvesm("fencing set --watchdog-timeout 3600")
        self.is_refused("ha enable", "invalid watchdog-timeout '3600'")
        self.pvesm("fencing set --watchdog-timeout 10")
        self.remove_watchdog(self.n3)
        self.is_refused("ha enable --driver hpwdt", "the driver hpwdt does not provide /dev/watchdog")
        self.assertFalse(os.path.exists(f"{self.n3.root}/{BOOT_FILE}"))
        self.n3.lose_power()
        self.wait(lambda: any(row.get("online") == 0 for row in self.n1.d.get("/cluster/status")), "n3 is offline")
        self.is_refused("ha enable", "node 'n3' is offline")

    def test_a_watchdog_that_cannot_be_armed_leaves_fencing_off(self) -> None:
        self.remove_watchdog(self.n3)
        os.mkdir(f"{self.n3.root}/dev/watchdog")
        self.is_refused("ha enable", "node n3: can't open the watchdog")

    def test_on_proxmox_it_follows_their_ha(self) -> None:
        for n in self.nodes:
            pveha.pretend_installed(n.root)
        self.is_refused("ha enable --driver softdog", "pve-ha-manager")
        self.assertEqual(self.pvesm("ha enable").lines[-1], "Proxmox VE's HA keeps no guest running yet.")
        fencing = self.n1.d.get("/cluster/fence")
        self.assertEqual((fencing["mode"], fencing["options"]["fence-with-pve-ha"]), ("manual", 1))
        self.assertFalse(os.path.exists(f"{self.n1.root}/loaded"))

    def test_the_plan_on_proxmox_follows_disks_and_rules(self) -> None:
        for n in self.nodes:
            pveha.pretend_installed(n.root)
            n.d.stop()
            n.start()
        self.wait(lambda: all(self.n1.d.request("GET", f"/nodes/{n.name}/clock").status == 200 for n in self.nodes), "n1 reaches all")
        for vmid, node, disk in (100, "n1", "shared"), (101, "n1", "shared"), (102, "n2", "shared"), (103, "n3", "local"):
            pveha.put(f"{self.n1.pve}/nodes/{node}/qemu-server/{vmid}.conf", f"scsi0: {disk}:{vmid}/vm-{vmid}-disk-0.raw\n")
        pveha.write_resources(self.n1.pve, {100: "started", 101: "started", 102: "started", 103: "stopped"})
        pveha.put(f"{self.n1.pve}/ha/rules.cfg", "resource-affinity: apart\n\taffinity negative\n\tresources vm:101,vm:102\n")
        self.assertRegex(self.pvesm("ha enable").out, r"in about two minutes.\n\nIf n1 fails:\n\tvm:100 goes to n2 or n3\n\tvm:101 goes to n3\n"
                                                      r"\nIf n2 fails:\n\tvm:102 goes to n3\n$")
        pveha.write_resources(self.n1.pve, {100: "started", 103: "started"})
        pveha.put(f"{self.n1.pve}/ha/rules.cfg", "node-affinity: only\n\tnodes n1\n\tstrict 1\n\tresources vm:100\n")
        self.assertRegex(self.pvesm("ha enable").out, r"(?s)can't restart every HA guest.*vm:100 does not run: its HA rules allow no other node"
                                                      r".*vm:103 does not run: .* is local\n$")

    def test_the_journal_on_proxmox_names_our_command(self) -> None:
        pveha.pretend_installed(self.n1.root)
        self.n1.d.stop()
        self.n1.start()
        pveha.put(f"{self.n1.pve}/cluster.cfg", "fence-delay: never\n")
        for n, command in (self.n1, "storagectl"), (self.n2, "pvesm"):
            self.wait(lambda n=n, command=command: f"see {command} fencing list" in n.d.log, f"{n.name} names {command}")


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

    def test_the_mode_ha_is_refused_beside_a_release_that_lacks_it(self) -> None:
        self.n3.d.stop()
        record = Path(self.n1.pve, "priv/storaged/fencing/node-n3.json")
        pveha.put(str(record), json.dumps(json.loads(record.read_text("utf-8")) | {"release": "0.6.0"}))
        self.wait(lambda: "node 'n3' runs a release without" in self.pvesm("fencing set --mode ha", check=False).err, "n1 knows n3's release")
        self.pvesm("fencing set --mode auto")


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
