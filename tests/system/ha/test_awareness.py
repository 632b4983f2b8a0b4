#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Commands that would take a node or a disk away from an HA guest."""
import json
import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.lib.base.harness import main, run
from tests.lib.ha.hacase import HaCase


class Awareness(HaCase):
    def refuses(self, text, *words):
        r = self.n1.d.pvesm(*words, check=False)
        self.assertNotEqual(r.rc, 0, r)
        self.assertIn(text, r.out + r.err)

    def test_a_stopped_guest_keeps_its_node_and_its_disk(self):
        volume = "shared:100/vm-100-disk-0.raw"
        self.add_guests(web=self.n3)
        self.n1.d.pvesm("add", "dir", "other", "--path", os.path.join(self.tmp, "other"), "--content", "images", "--shared", "1")
        self.n1.d.pvesm("ha", "set", "unit:web", "--state", "stopped")
        self.wait(lambda: self.record("web").get("state") == "stopped" and not self.running("web"), "the guest has stopped")

        self.refuses("belongs to HA resource unit:web", "free", volume)
        self.refuses("storaged can't edit a unit", "move", volume, "other")
        self.refuses("storaged can't edit a unit", "drain", "shared", "other", "--dry-run", "1")
        conf = Path(self.n1.root, "etc/corosync/corosync.conf").read_text()
        Path(self.n1.pve, "corosync.conf").write_text(conf)
        self.refuses("add --force", "cluster", "expected", "3")
        self.refuses("node 'n3' has the HA resource unit:web", "cluster", "node", "remove", "n3", "--force", "1")
        self.assertEqual(Path(self.n1.pve, "corosync.conf").read_text(), conf)

        self.n1.d.pvesm("ha", "set", "unit:web", "--state", "started")
        self.wait_runs("web", self.n3)
        self.refuses("unit:web: move it to a node that stays", "separate", "prepare", "n3", "--storage", "local")
        for change in (("--delete", "volumes"), ("--volumes", "shared:100/vm-100-disk-1.raw")):
            self.refuses(f"may still use volume '{volume}'", "ha", "set", "unit:web", *change)
        self.n1.d.pvesm("ha", "set", "unit:web", "--volumes", volume)
        self.n1.d.pvesm("ha", "set", "unit:web", "--state", "stopped")
        self.wait(lambda: self.record("web").get("state") == "stopped" and not self.running("web"), "the guest has stopped again")
        self.n1.d.pvesm("ha", "remove", "unit:web")
        self.n1.d.pvesm("free", volume)

    def test_the_disk_of_a_domain_whose_node_is_gone(self):
        """No node that answers has the domain, so only its profile tells whose disk that is."""
        volume = self.make_unit("web")
        self.n1.d.pvesm("add", "dir", "other", "--path", os.path.join(self.tmp, "other"), "--content", "images", "--shared", "1")
        self.write_ha("resources.cfg", "vm: web\n\tstate disabled\n")
        profile = Path(self.n1.pve, "priv/storaged/ha/profiles/vm%3Aweb.json")
        profile.parent.mkdir(parents=True, exist_ok=True)
        profile.write_text(json.dumps({"version": 1, "storages": ["shared"], "volumes": [volume]}))
        self.wait(lambda: self.node_record(self.n1).get("state") == "up", "HA is in use")
        self.refuses("belongs to HA resource vm:web", "free", volume)
        self.refuses("whose node is down", "move", volume, "other")
        self.assertTrue(os.path.exists(self.guests["web"]))

    # Guarantee: one-writer
    def test_a_stopped_guest_keeps_its_storage(self):
        self.write_ha("resources.cfg", f"unit: web\n\tstate stopped\n\tvolumes {self.make_unit('web')}\n")
        self.wait(lambda: self.record("web").get("owner") == "n1", "n1 owns the guest")
        self.refuses("HA resource unit:web would lose", "remove", "shared")
        for change in (("--disable", "1"), ("--shared", "0"), ("--content", "iso"), ("--nodes", "n2,n3")):
            self.refuses("HA resource unit:web would lose", "set", "shared", *change)
        self.n1.d.pvesm("set", "shared", "--nodes", "n1,n2", "--content", "images,iso")
        self.n1.d.pvesm("set", "shared", "--shared", "0", "--force", "1")
        self.n1.d.pvesm("ha", "set", "unit:web", "--state", "ignored")
        self.n1.d.pvesm("remove", "shared")

    # Guarantee: one-writer
    def test_a_restore_keeps_the_storage_and_takes_the_lock(self):
        backup, lock = os.path.join(self.tmp, "pve.tar.gz"), Path(self.n2.pve, "priv/lock/storaged-ha")
        self.write_ha("groups.cfg", "group: old\n\tnodes n1\n")
        self.n1.d.pvesm("config", "backup", backup)
        self.write_ha("groups.cfg", "")
        lock.mkdir()
        with ThreadPoolExecutor() as pool:
            restore = pool.submit(self.n1.d.pvesm, "config", "restore", backup, "--only", "ha")
            self.wait(lambda: restore.done() or any(row["name"] == lock.name and row.get("waiting") for row in self.n1.d.get("/nodes/n1/locks")),
                      "the restore waits")
            self.assertEqual(self.n1.d.get("/cluster/ha/groups"), [])
            lock.rmdir()
            restore.result()

        self.n1.d.add_dir("late", shared=1)
        self.write_ha("resources.cfg", f"unit: web\n\tstate stopped\n\tvolumes {self.n1.d.alloc('late')}\n")
        self.wait(lambda: self.node_record(self.n1).get("state") == "up", "HA is in use")
        self.refuses("storage 'late' is in use by guest unit:web", "config", "restore", backup)

    # Guarantee: one-writer
    def test_a_removal_does_not_wait_for_a_held_lock(self):
        def take_lock():
            return run("mkdir", f"{self.n2.pve}/priv/lock/storaged-ha", check=False).rc == 0
        self.write_ha("resources.cfg", "vm: web\n\tstate disabled\n")
        self.wait(lambda: self.node_record(self.n2).get("state") == "up" and take_lock(), "n2 holds the lock")
        self.n1.d.pvesm("ha", "remove", "vm:web")
        self.assertEqual(self.n1.d.get("/cluster/ha/resources"), [])

    def test_a_node_is_not_separated_from_its_guests(self):
        def blockers(node):
            r = self.n1.d.pvesm("separate", "plan", node, "--storage", "own", "--output-format", "json", check=False)
            return [(b["code"], b["text"]) for b in json.loads(r.out)["blockers"]]
        self.add_guests(web=self.n3)
        self.assertIn(("HA", "the node has the HA resource unit:web"), blockers("n3"))
        self.assertIn(("AUTOMATIC_FENCING", "HA would fence node 'n2' when it leaves"), blockers("n2"))


if __name__ == "__main__":
    main(namespace=True)
