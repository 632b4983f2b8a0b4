#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: true-copies
"""Trees of snapshots, linked clones and the space of thin disks. Most stories run inside the node: tests/lib/kernel/tree-story.py."""
import json
import os
import shutil

from tests.lab.labkit import node, san
from tests.lib.base.harness import REPO, main, seed, wait_until
from tests.lib.lab.labcase import scaled
from tests.lib.lab.labthin import MIB, PATIENCE, Filler, ThinCase


class TreeCase(ThinCase):
    KIND = "tr"
    STEP = 8

    def setUp(self):
        super().setUp()
        for folder in ("pve", "tests/pve"):
            shutil.copytree(f"{REPO}/{folder}", f"{self.lab.share}/plugin/{folder}", dirs_exist_ok=True)
        for name in ("tree-story.py", "livechain.py"):
            shutil.copy(f"{REPO}/tests/lib/kernel/{name}", self.lab.share)
        self.addCleanup(self.on, 1, "lvremove -f ibm")

    def story(self, words):
        status, out, err = node.execute(self.lab, 1, f"python3 /share/tree-story.py {words}", timeout=12 * PATIENCE)
        self.assertEqual(status, 0, out.decode() + err.decode()[-3000:])
        if out:
            self.tell("after", out.decode().strip())

    def ask(self, command, n=1):
        return json.loads(self.run_on(n, f"pvesm {command} --output-format json"))

    def io(self, n, volume, command):
        self.run_on(n, f"qemu-io -f qcow2 -t none -d unmap -c '{command}' $(pvesm path {volume})")


class OneNode(TreeCase):
    UP = (*ThinCase.UP, "--unmap")

    def test_random_operations_match_a_model(self):
        self.story(f"at_random {scaled(500)} {seed()}")

    def test_a_kill_loses_nothing(self):
        self.story(f"kills {scaled(30)} {seed()}")

    def test_a_merge_needs_room_and_keeps_its_limit(self):
        self.story("limits")

    def test_reclaim_closes_gaps(self):
        self.story("reclaim")

    def test_proxmox_changes_a_tree_under_a_running_guest(self):
        self.story("under_pve")

    def test_a_snapshot_of_proxmox_returns_its_room_while_the_guest_runs(self):
        self.story("pve_snapshot_room")

    def test_discards_reach_the_array(self):
        def on_array():
            return os.stat(san.backing(self.lab, 1)).st_blocks * 512 / MIB
        volume = self.alloc(1, 100, "1G")
        self.run_on(1, f"pvesm activate {volume}")
        self.io(1, volume, "write 0 14M")
        full = on_array()
        self.io(1, volume, "discard 1M 8M")
        self.assertAlmostEqual(full - on_array(), 8, delta=0.5)
        self.assertRegex(self.run_on(1, f"pvesm reclaim {volume}"), r"Reclaimed \d+ MiB")
        self.assertGreater(full - on_array(), 7, "the old copy is discarded")

    def get(self, path):
        return self.run_on(1, f"python3 /share/tree-story.py show {path}")

    def severity(self):
        return [p["severity"] for p in self.ask("status --storage ibm")[0].get("problems", []) if p["code"] == "STORAGE_FULL"]

    def test_figures_warnings_and_overcommitment(self):
        volume = self.alloc(1, 100, "3G")
        self.run_on(1, f"pvesm activate {volume}")
        self.io(1, volume, "write 0 5M")
        self.run_on(1, f"pvesm deactivate {volume}")
        space = {"promised": 3072 * MIB, "allocated": 16 * MIB, "used": 5 * MIB + 5 * (128 << 10)}
        self.assertEqual(self.ask("list ibm")[0]["space"], space)
        wait_until(lambda: self.ask("status --storage ibm")[0].get("space") == space, "the storage's figures", PATIENCE, 0.5)
        self.assertRegex(self.run_on(1, "pvesm list ibm"), r"3221225472 100$")
        self.assertRegex(self.run_on(1, "script -qc 'pvesm list ibm; pvesm status' /dev/null"),
                         r"(?s)5\.6 MiB of data.*Promised.* 3\.0 GiB +5\.6 MiB")
        for name, value in space.items():
            self.assertRegex(self.get("/metrics"), f'storage_thin_{name}_bytes.*"ibm"}} {value}\n')
        forecast = json.loads(self.get("/api2/json/nodes/localhost/storage/ibm/forecast"))["data"]
        self.assertEqual(forecast["shortfall"], space["promised"] - self.ask("status --storage ibm")[0]["total"])

        self.run_on(1, "pvesm set ibm --thin-overcommit 200")
        for command in ("alloc ibm 101 '' 1G", "alloc ibm 101 '' 1G --format raw", f"resize {volume} +1G"):
            self.refused(1, f"pvesm {command}", "thin-overcommit")
        self.run_on(1, f"pvesm resize {volume} +512M; pvesm set ibm --delete thin-overcommit")

        self.assertEqual(self.severity(), [])
        for percent, severity in ((75, "warning"), (15, "error")):
            self.run_on(1, f"lvcreate -an -Zn -l {percent}%VG ibm")
            wait_until(lambda s=severity: self.severity() == [s], severity, PATIENCE, 0.5)


class Dlm(TreeCase):
    UP = ("--nodes", "2", "--luns", "1", "--size", "2048", "--lock", "dlm", "--storaged")
    LOCKING = "dlm"

    def test_branches(self):
        self.story("branches")

    def test_a_clone_has_its_own_tree(self):
        self.story("clones")

    def test_two_nodes_share_a_template(self):
        volume = self.alloc(1, 100, "1G")
        self.run_on(1, f"pvesm activate {volume}")
        self.io(1, volume, "write -P 7 100M 8M")
        base = self.run_on(1, f"pvesm deactivate {volume}; pvesm template {volume}")
        clones, guests = {}, {}
        for n in (1, 2):
            clones[n] = self.ask(f"clone {base} {100 + n}", n)
            self.run_on(n, f"pvesm activate {clones[n]}")
            guests[n] = Filler(self, "ibm:" + os.path.basename(clones[n]), 4)
            guests[n].start(n)
        self.refused(1, f"lvchange -aey -K ibm/{base[4:]}", "lock")
        for n in (1, 2):
            guests[n].finish()
            self.io(n, clones[n], "read -P 7 100M 8M")
        self.refused(2, f"pvesm activate {clones[1]}", "n1")
        self.run_on(1, f"pvesm deactivate {clones[1]}")
        self.run_on(2, f"pvesm activate {clones[1]}; pvesm deactivate {clones[2]}")
        self.assertEqual([self.active(1), self.active(2)], [[], clones[1][4:].split("/")])
        self.run_on(2, f"pvesm free {clones[1]}; pvesm free {clones[2]}")
        self.free(1, base)
        self.assertEqual(self.lv_sizes(), {})


if __name__ == "__main__":
    main()
