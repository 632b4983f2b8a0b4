#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What needs no cluster: the files below ha/, the options, privileges, and the doctor beside Proxmox VE."""
import json
import os
from pathlib import Path

from tests.lib.api import openapi
from tests.lib.api.accounts import AccessTest
from tests.lib.base.harness import BUILD, REPO, main, run, wait_until

HA = "/cluster/ha"
RESOURCES = "# ours\nvm: 100\n\tdomain web\n\nvm: 101\n\tstate stopped\n\nunit: db.service\n"


class Configure(AccessTest):
    def setUp(self):
        super().setUp()
        openapi.watch(self.d)
        self.pve = Path(self.root, "etc/pve")
        (self.pve / "ha").mkdir()
        (self.pve / "ha/resources.cfg").write_text(RESOURCES)

    def ha(self, *words, check=True):
        return run(os.path.join(BUILD, "ha-manager"), *words, env=self.d.env, check=check)

    def files(self):
        return {path.name: path.read_text() for path in (self.pve / "ha").iterdir()}

    def doctor(self, code):
        return [row for row in self.d.get("/nodes/n1/doctor") if row["code"] == code and row["severity"] != "ok"]

    def test_a_guarded_resource_keeps_its_domain(self):
        guests = self.pve / "priv/storaged/ha/guests"
        guests.mkdir(parents=True, exist_ok=True)
        self.d.stop()
        (guests / "vm%3A100.xml").write_text("<domain type='qemu'><name>r&amp;d</name></domain>")
        (guests / "vm%3A100.json").write_text('{"version":1,"number":1,"order":1,"state":"stopped","owner":"n1","stop-timeout":-1,"guarded":1}')
        self.start_daemon()
        for line in "domain d&r", "domian r&d", "domain r&d":
            (self.pve / "ha/new").write_text(f"vm: 100\n\t{line}\n\tstate stopped\n")
            (self.pve / "ha/new").rename(self.pve / "ha/resources.cfg")
            wait_until(lambda line=line: any("vm:100 stays 'r&d'" in row["summary"] for row in self.doctor("CONFIG")) == (line != "domain r&d"),
                       "doctor reports only a wrong line")
            self.assertIn("vm:100", self.d.request("POST", "/nodes/n1/ha-gate", {"domain": "r&d"}).message)
            self.d.post("/nodes/n1/ha-gate", domain="d&r")

    def test_commands_write_the_files_of_proxmox(self):
        self.ha("groupadd", "near", "--nodes", "n1:2", "--restricted", "1", "--comment", "café: 100%")
        self.ha("set", "100", "--group", "near", "--max_restart", "3", "--state", "enabled", "--failback", "0")
        self.ha("rules", "add", "node-affinity", "home", "--resources", "vm:101,unit:db.service", "--nodes", "n1", "--strict", "1")
        self.assertEqual(self.files()["groups.cfg"].strip(), "group: near\n\tnodes n1:2\n\trestricted 1\n\tcomment caf%C3%A9%3A 100%25")
        self.assertIn("# ours\nvm: 100\n\tdomain web\n", self.files()["resources.cfg"])
        self.assertIn("vm:100\n\tdomain web\n\tfailback 0\n\tgroup near\n\tmax_restart 3\n\tstate started\n", self.ha("config").out)
        self.assertEqual(self.ha("config", "--type", "unit").out, "unit:db.service\n\n")
        self.assertEqual(self.ha("groupconfig").out, "group: near\n\tcomment café: 100%\n\tnodes n1:2\n\trestricted 1\n\n")
        self.assertRegex(self.ha("rules", "config").out, r"1 +in use +home +node-affinity +vm:101,unit:db.service")
        self.assertEqual(self.d.pvesm("ha", "rules", "list").out, self.ha("rules", "list").out)
        self.assertEqual(json.loads(self.ha("rules", "list", "--resource", "100", "--output-format", "json").out), [])

        self.ha("rules", "set", "node-affinity", "home", "--disable", "1", "--delete", "strict")
        self.assertEqual({k: v for k, v in self.d.get(f"{HA}/rules/home").items() if k != "digest"},
                         {"rule": "home", "type": "node-affinity", "resources": "vm:101,unit:db.service", "nodes": "n1", "disable": 1, "order": 1})
        self.ha("remove", "vm:101")
        self.assertEqual(self.d.get(f"{HA}/rules/home")["resources"], "unit:db.service")
        self.ha("rules", "remove", "home")
        self.ha("set", "vm:100", "--delete", "group,failback")
        self.ha("groupset", "near", "--nofailback", "1")
        self.assertEqual(self.d.get(f"{HA}/groups/near")["nofailback"], 1)
        self.ha("groupremove", "near")
        self.assertEqual([self.d.get(f"{HA}/{what}") for what in ("groups", "rules")], [[], []])
        self.assertEqual([row["sid"] for row in self.d.get(f"{HA}/resources")], ["unit:db.service", "vm:100"])

    # Guarantee: one-writer
    def test_bad_input_changes_nothing(self):
        self.ha("groupadd", "near", "--nodes", "n1")
        self.ha("set", "100", "--group", "near")
        before = self.files()
        for line, text in (("add vm:100", "already defined"),
                           ("add web", "already the HA resource vm:100"),
                           ("add unit:db", "already the HA resource unit:db.service"),
                           ("add ct:102", "invalid resource 'ct:102'"),
                           ("add vm:../x", "invalid resource"),
                           ("add vm:102", "not in a cluster"),
                           ("set 100 --group far", "far"),
                           ("set 100 --state paused", "state"),
                           ("set 100 --max_restart 1001", "max_restart"),
                           ("set 100 --delete max-restart", "no such option 'max-restart'"),
                           ("set 100 --delete domain", "is fixed"),
                           ("set 100 --delete state --state stopped", "set and deleted"),
                           ("set 100 --state stopped --digest 00", "modified configuration"),
                           ("set 100 --type unit", "has the type vm"),
                           ("groupadd far --nodes n9", "n9"),
                           ("groupadd far", "nodes"),
                           ("groupremove near", "used by service 'vm:100'"),
                           ("rules add node-affinity r --resources vm:999 --nodes n1", "vm:999"),
                           ("rules add resource-affinity r --resources vm:100 --affinity positive", "resources"),
                           ("rules add resource-affinity r --resources vm:100,vm:101 --affinity negative", "node"),
                           ("migrate 999 n1", "not HA managed"),
                           ("relocate 100 n9", "no such cluster node 'n9'"),
                           ("confirm-off n1", "is not off"),
                           ("plan --fail n9", "no such cluster node 'n9'")):
            with self.subTest(line):
                r = self.ha(*line.split(), check=False)
                self.assertNotEqual(r.rc, 0)
                self.assertIn(text, r.err)
        self.refused(self.d.request("PUT", f"{HA}/groups/near", {"nodes": "n1\n\ngroup: other\n\tnodes n1"}), 400, "nodes")
        self.assertEqual(self.files(), before)

    def test_a_unit_cannot_get_a_local_volume_later(self):
        Path(self.root, "units").mkdir()
        Path(self.root, "units/db").touch(0o755)
        control = Path(self.root, "etc/storaged/service-control")
        control.parent.mkdir(exist_ok=True)
        control.write_text(f'#!/bin/sh\nSTORAGED_ROOT={self.root} exec {REPO}/tests/lib/ha/unit-control "$@"\n')
        control.chmod(0o755)
        self.d.add_dir("all", shared=1)
        self.assertIn("storage 'local' is local", self.ha("set", "unit:db.service", "--volumes", "local:100/vm-100-disk-0.raw", check=False).err)
        self.assertEqual(self.files(), {"resources.cfg": RESOURCES})
        self.ha("set", "unit:db.service", "--volumes", "all:100/vm-100-disk-0.raw")

    def test_clients_recognize_what_is_gone(self):
        """Terraform's provider drops an object from its state only for status 500 with one of these texts."""
        client = self.account("ad", "/ Administrator")
        for path, text in (("resources/vm%3A999", "no such resource"), ("groups/far", "no such ha"), ("rules/far", "no such ha")):
            for method in ("GET", "PUT", "DELETE"):
                self.assertIn(text, self.refused(client.request(method, f"{HA}/{path}"), 500).message)

    # Guarantee: one-writer
    def test_a_damaged_record_does_not_prevent_a_removal(self):
        record = self.pve / "priv/storaged/ha/nodes/n1.json"
        record.parent.mkdir(parents=True, exist_ok=True)
        record.write_text("{")
        self.assertIn("n1.json", self.ha("set", "100", "--state", "stopped", check=False).err)
        self.ha("remove", "100")
        self.assertNotIn("vm: 100", self.files()["resources.cfg"])

    # Guarantee: one-writer
    def test_reading_needs_audit_and_changing_console(self):
        nobody, auditor, admin = self.account("nn", "/storage PVEAdmin"), self.account("au", "/ PVEAuditor"), self.account("ad", "/ PVESysAdmin")
        admin.post(f"{HA}/groups", group="g", nodes="n1")
        admin.post(f"{HA}/rules", rule="r", type="node-affinity", resources="vm:100", nodes="n1")
        for path in ("", "/status/current", "/status/manager_status", "/plan", "/resources", "/resources/100",
                     "/groups", "/groups/g", "/rules", "/rules/r"):
            self.denied(nobody, "GET", HA + path, text="Sys.Audit")
            openapi.watch(auditor).get(HA + path)
        before = self.files()
        changes = [(method, path, {}) for method in ("PUT", "DELETE") for path in ("resources/100", "groups/g", "rules/r")]
        for method, path, params in (*changes, ("POST", "resources", {"sid": "102"}), ("POST", "groups", {"group": "h"}),
                                     ("POST", "rules", {"rule": "s", "type": "node-affinity"}),
                                     ("POST", "resources/100/migrate", {"node": "n1"}), ("POST", "resources/100/relocate", {"node": "n1"}),
                                     ("POST", "resources/100/stop", {"timeout": 0}), ("PUT", "nodes/n1", {"maintenance": 1}),
                                     ("POST", "nodes/n1/confirm-off", {}), ("POST", "status/arm-ha", {}),
                                     ("POST", "status/disarm-ha", {"resource-mode": "freeze"})):
            self.denied(auditor, method, f"{HA}/{path}", params, "Sys.Console")
        self.denied(admin, "PUT", "/cluster/options", {"migration": "insecure"}, "Sys.Modify")
        self.assertEqual(self.files(), before)

    def test_options_replace_only_their_lines(self):
        path = self.pve / "datacenter.cfg"
        path.write_text("# ours\nkeyboard: de\n migration: insecure\nmigration_unsecure: 0\nbwlimit: move=1\nmigration: insecure")
        self.d.pvesm("option", "set", "--ha", "shutdown_policy=migrate", "--migration", "secure,network=10.0.0.0/24", "--delete", "bwlimit")
        text = "# ours\nkeyboard: de\nmigration_unsecure: 0\nha: shutdown_policy=migrate\nmigration: secure,network=10.0.0.0/24\n"
        self.assertEqual(path.read_text(), text)
        self.assertIn("ha: shutdown_policy=migrate\nmigration: type=secure,network=10.0.0.0/24\n", self.d.pvesm("option", "list").out)
        for key, value in (("ha", "migrate"), ("ha", "shutdown_policy=never"), ("migration", "secure,netwrok=10.0.0.0/24"),
                           ("migration", "network=10.0.0.1"),
                           ("migration", "secure,insecure"), ("bwlimit", "fast"), ("bwlimit", "move=1\nkeyboard: fr"),
                           ("max_workers", 0), ("delete", "keyboard")):
            self.refused(self.d.request("PUT", "/cluster/options", {key: value}), 400, key)
        self.assertEqual(path.read_text(), text)
        self.d.pvesm("option", "set", "--bwlimit", "migration=1024", "--max_workers", "4", "--delete", "ha,migration")
        self.assertEqual(self.d.get("/cluster/options"), {"keyboard": "de", "migration_unsecure": "0", "bwlimit": "migration=1024", "max_workers": 4})

    def test_fencing_mode_replaces_only_its_line(self):
        path = self.pve / "cluster.cfg"
        path.write_text("# ours\nfencing: auto\nfence-delay: 9")
        self.d.pvesm("fencing", "set", "--mode", "manual")
        self.refused(self.d.request("PUT", "/cluster/fence", {"mode": "auto\nfence-delay: 1"}), 400, "mode")
        self.denied(self.account("auditor", "/ PVEAuditor"), "PUT", "/cluster/fence", {"mode": "auto"}, "Sys.Modify")
        self.assertEqual(path.read_text(), "# ours\nfence-delay: 9\nfencing: manual\n")

    def test_doctor_names_lines_without_effect(self):
        (self.pve / "ha/rules.cfg").write_text("resource-affinity: a\n\tresources vm:100,vm:101\n\taffinity positive\n\n"
                                               "resource-affinity: b\n\tresources vm:100,vm:101\n\taffinity negative\n")
        self.assertEqual([row["object"] for row in self.doctor("CONFIG")], ["ha/rules.cfg:5"])
        self.assertRegex(self.ha("rules", "list").out, r"ignored \(conflicts\) +b ")
        self.ha("rules", "remove", "b")
        self.assertEqual(self.doctor("CONFIG"), [])

    def test_a_rule_with_a_former_node_is_still_in_use(self):
        (self.pve / "ha/rules.cfg").write_text("".join(f"node-affinity: {name}\n\tresources vm:100\n\tnodes n1,n9\n\n" for name in "ab"))
        self.assertRegex(self.ha("rules", "list").out, r"partly in use +a .*\n.*ignored \(conflicts\) +b ")

    # Guarantee: one-writer
    def test_beside_proxmox_nothing_is_written(self):
        self.d.stop()
        Path(self.root, "usr/bin").mkdir(parents=True, exist_ok=True)
        Path(self.root, "usr/bin/pveversion").touch()
        self.start_daemon()
        for line in ("status", "add 102", "remove 100", "groupadd g --nodes n1", "crm-command disarm-ha freeze"):
            self.assertIn("use its own ha-manager", self.ha(*line.split(), check=False).err)
        self.assertIn("would not use a fence device", self.d.pvesm("fence-device", "add", "n1", "--agent", "fence_ilo4", check=False).err)
        self.assertEqual(self.files(), {"resources.cfg": RESOURCES})


if __name__ == "__main__":
    main(namespace=True)
