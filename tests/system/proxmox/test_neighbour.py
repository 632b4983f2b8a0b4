#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Beside Proxmox VE: its storages are no errors, its locks are respected, and our command is called storagectl."""
import concurrent.futures
import fcntl
import json
import os
import pathlib
import re

from tests.lib.base.harness import DaemonTest, main, wait_until

THEIRS = "btrfs: tank\n\tpath /tank\n\tnew-in-10 1\n\ndrbd: linstor\n\tresourcegroup rg\n\n"


class Site(DaemonTest):
    def before_start(self):
        self.write_config(f"{THEIRS}dir: st\n\tpath {self.tmp}/st\n\tcontent images,backup\n")

    def findings(self):
        rows = json.loads(self.d.pvesm("doctor", "--output-format", "json", check=False).out)
        return {(row["object"], row["severity"], row["code"]) for row in rows if row.get("object") in ("tank", "linstor")}

    def duplicate(self):
        return self.d.pvesm("add", "dir", "st", "--path", self.tmp + "/other", check=False).err


class Alone(Site):
    def test_nothing_changes_without_proxmox(self):
        self.assertEqual(self.findings(), {("tank", "info", "NO_PLUGIN"), ("linstor", "error", "NO_PLUGIN")})
        self.assertEqual(len(self.d.pvesm("config", "check", "--output-format", "json", check=False).json["warnings"]), 2)
        self.assertIn("`pvesm set st`", self.duplicate())
        self.assertEqual(self.d.get("/version")["command"], "pvesm")


class Beside(Site):
    def before_start(self):
        super().before_start()
        os.makedirs(self.root + "/usr/sbin")
        os.symlink("/bin/false", self.root + "/usr/sbin/qm")

    def test_its_storages_are_no_errors(self):
        for storage in ("tank", "linstor"):
            self.assertEqual(self.d.status(storage)["reason"], "served by Proxmox VE")
            self.assertIn("is served by Proxmox VE", self.d.pvesm("list", storage, check=False).err)
            health = self.d.pvesm("health", storage)
            self.assertIn("served by Proxmox VE", health.out)
        self.assertEqual(self.findings(), {("tank", "ok", "SERVED_BY_PVE"), ("linstor", "ok", "SERVED_BY_PVE")})
        self.assertEqual(self.d.pvesm("config", "check", "--output-format", "json").json["warnings"], [])
        self.assertNotRegex(self.d.pvesm("alarm", "list").out, "tank|linstor")

    def test_a_managed_storage_needs_its_plugin(self):
        mark = pathlib.Path(self.root, "etc/pve/priv/storaged/managed/tank")
        mark.parent.mkdir(parents=True, exist_ok=True)
        mark.touch()
        self.assertIn(("tank", "error", "NO_PLUGIN"), self.findings())

    def test_messages_name_storagectl(self):
        self.assertIn("`storagectl set st`", self.duplicate())
        self.assertEqual(self.d.get("/version")["command"], "storagectl")
        self.assertEqual(re.findall(r".{20}(?<!VE's )(?<!own )pvesm .{20}", json.dumps(self.d.get("/schema"))), [])

    def test_notes_stay(self):
        backup = "st:backup/vzdump-qemu-100-2026_01_01-10_00_00.vma"
        self.d.content("st")
        pathlib.Path(self.d.path(backup)).touch()
        self.d.pvesm("notes", backup, "run pvesm status")
        self.assertEqual(self.d.content("st")[0]["notes"], "run pvesm status")

    def test_its_lock_of_a_local_storage_is_waited_for(self):
        os.makedirs(self.root + "/var/lock/pve-manager", exist_ok=True)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            with open(self.root + "/var/lock/pve-manager/pve-storage-st", "ab") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                volume = pool.submit(self.d.alloc, "st")
                wait_until(lambda: [row for row in self.d.get("/cluster/locks") if row["waiting"]], "the alloc waits")
                self.assertEqual(self.d.content("st"), [])
            self.assertEqual([volume.result()], self.d.volids("st"))


if __name__ == "__main__":
    main()
