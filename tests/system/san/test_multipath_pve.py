#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: other-protections
"""Multipath on nodes where Proxmox VE manages it. lab_lun.py compares the same handover with the real multipath."""
import json
import os
import re
import shutil
import time
import unittest
from pathlib import Path

from tests.lib.base.harness import DaemonTest, main, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.proxmox.pvecheck import install_plugin
from tests.lib.proxmox.pvemultipath import MODULE, OLD_FILE, generate, read_entries
from tests.lib.storage.recorded import DATA, FIRST, plant

A, B, C = (f"3600a098000000000000000000000ab0{i}" for i in "123")
OLD = OLD_FILE.format(a=A, b=B)


class Node:
    """The files of a node below its root."""

    def __init__(self, root, cluster=None):
        self.root = Path(root)
        self.cluster = Path(cluster or self.root / "etc/pve")
        self.cfg = self.cluster / "multipath.cfg"
        self.extras = self.cluster / "multipath-storaged.cfg"
        self.drop_ins = self.root / "etc/multipath/conf.d"

    def put(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.with_suffix(".new").write_text(text, "ascii")
        path.with_suffix(".new").replace(path)

    def upgrade(self):
        self.put(MODULE[1:], "1;\n")

    def run_pvestatd(self):
        self.put(self.drop_ins / "pve-aliases.conf", generate(self.cfg.read_text("ascii")))

    def settings(self, pattern="*.conf"):
        """{(WWID, or "" for a default, keyword): value}, as multipath merges the drop-ins."""
        found, wwid = {}, ""
        for path in sorted(self.drop_ins.glob(pattern)):
            for key, value in re.findall(r'^\s*(\w+|}) ?"?([^"\n{]*)', path.read_text("ascii"), re.M):
                if key in ("wwid", "}"):
                    wwid = value
                elif value:
                    found[wwid, key] = value
        return found


class OneNode(DaemonTest):
    def setUp(self):
        super().setUp()
        self.node = Node(self.root)

    def state(self):
        state = self.d.get("/nodes/localhost/multipath")
        self.assertEqual(state.get("error"), None)
        return state

    def begin_with_old_file(self):
        self.node.put(self.node.cfg, OLD)
        self.state()
        return self.node.settings()

    def wait_for_conversion(self):
        self.state()
        wait_until(lambda: "defaults" not in self.node.cfg.read_text("ascii"), "the conversion")
        self.state()

    def test_each_lun_keeps_its_settings_at_every_step(self):
        before = self.begin_with_old_file()
        self.node.upgrade()
        self.wait_for_conversion()
        self.assertEqual(self.node.settings(), before, "Proxmox VE has not generated anything yet")
        self.assertEqual(read_entries(self.node.cfg.read_text("ascii")),
                         {A: {"alias": "db", "no-path-retry": "40"}, B: {"alias": "logs", "no-path-retry": "7"}})
        self.node.run_pvestatd()
        self.assertNotRegex(json.dumps(self.state()["kept"]), "alias|no_path_retry")
        self.assertEqual(self.node.settings(), before)
        self.assertEqual(sorted(os.listdir(self.node.drop_ins)), ["previous-storaged.conf", "pve-aliases.conf"])
        self.assertIn(f"kept for {A}: prio alua", self.d.pvesm("lun", "multipath").out)

        self.node.put(self.node.cfg, f"wwid: {A}\n\n")
        self.node.run_pvestatd()
        self.node.put(self.node.extras, f"wwid: {A}\n\tfailback manual\n")
        self.state()
        self.assertEqual({key: value for key, value in self.node.settings().items() if key[0]},
                         {(A, "failback"): "manual", (A, "skip_kpartx"): "yes"}, "what is deleted in either file is gone")

    def test_settings_survive_a_rewrite_while_storaged_is_down(self):
        before = self.begin_with_old_file()
        self.d.stop()
        self.node.upgrade()
        self.node.put(self.node.cfg, f"wwid: {A}\n\talias new\n\tno-path-retry queue\n\nwwid: {B}\n\talias logs\n\tno-path-retry 7\n\n")
        self.node.run_pvestatd()
        self.d = self.start_daemon()
        self.state()
        self.assertEqual(self.node.settings(), before | {(A, "alias"): "new", (A, "no_path_retry"): "queue"})

    def test_a_value_that_proxmox_ve_has_misread_does_not_replace_ours(self):
        """Without an empty line before the second entry, Proxmox VE gives its no-path-retry to the first."""
        before = self.begin_with_old_file()
        self.d.stop()
        self.node.upgrade()
        self.node.put(self.node.drop_ins / "pve-aliases.conf", generate(f"wwid: {A}\n\tno-path-retry 7\n"))
        self.d = self.start_daemon()
        self.wait_for_conversion()
        self.node.run_pvestatd()
        self.state()
        self.assertEqual(self.node.settings(), before)

    def test_entries_of_proxmox_ve_are_left_alone(self):
        text = f"wwid: {C}\n\ta-later-key 1\n"
        self.node.upgrade()
        self.node.put(self.node.cfg, text)
        self.node.put("etc/pve/multipath-overrides.conf", "defaults {\n\tauto_resize never\n}\n")
        self.assertEqual(self.state().get("added"), None)
        self.assertEqual(os.listdir(self.node.drop_ins), [])
        self.d.pvesm("lun", "allow", A, "--alias", "db")
        self.assertEqual(self.node.cfg.read_text("ascii"), f"{text}\nwwid: {A}\n\talias db\n\tno-path-retry 24\n\n")
        self.d.pvesm("lun", "allow", C, "--alias", "theirs")
        self.assertEqual(self.node.settings(), {("", "recheck_wwid"): "yes", (A, "skip_kpartx"): "yes"}, "only for the entry that we have added")

    def test_the_protections_of_an_allowed_lun_give_way_to_the_site(self):
        self.node.upgrade()
        self.d.pvesm("lun", "allow", A)
        self.assertEqual(self.node.settings(), {("", "recheck_wwid"): "yes", (A, "skip_kpartx"): "yes"})
        self.node.put(self.node.drop_ins / "pve-overrides.conf", "defaults {\n\trecheck_wwid no\n\tskip_kpartx no\n}\n")
        self.state()
        self.assertEqual(os.listdir(self.node.drop_ins), ["pve-overrides.conf"])

    def test_lun_allow_respects_the_site_and_the_grammar(self):
        self.node.upgrade()
        self.node.put("etc/multipath.conf", "overrides {\n no_path_retry queue\n}\n")
        self.d.pvesm("lun", "allow", A, "--alias", "db")
        self.cli_refused(self.d.pvesm("lun", "allow", B, "--alias", "db", check=False), text=f"already used by LUN {A}")
        self.cli_refused(self.d.pvesm("lun", "allow", "uuid.1234", check=False), text="does not accept the WWID")
        self.assertEqual(read_entries(self.node.cfg.read_text("ascii")), {A: {"alias": "db"}})

    def test_overrides_stay_until_proxmox_ve_has_them(self):
        text = "overrides {\n\tno_path_retry 9\n}\n"
        self.node.put("etc/pve/multipath-overrides.conf", text)
        self.state()
        self.node.upgrade()
        self.state()
        self.assertIn(text, (self.node.drop_ins / "previous-storaged-overrides.conf").read_text("ascii"))
        self.node.put(self.node.drop_ins / "pve-overrides.conf", text)
        wait_until(lambda: os.listdir(self.node.drop_ins) == ["pve-overrides.conf"], "our copy to go, without any request")

    def test_a_disallowed_lun_loses_its_old_keys(self):
        self.begin_with_old_file()
        self.node.upgrade()
        self.wait_for_conversion()
        self.d.pvesm("lun", "disallow", A)
        self.d.pvesm("lun", "allow", A)
        self.assertEqual([key for wwid, key in self.node.settings() if wwid == A], ["skip_kpartx"], "as for any new LUN")
        self.assertEqual(read_entries(self.node.cfg.read_text("ascii"))[A], {"no-path-retry": "40"})


class WithLuns(DaemonTest):
    """A node with recorded maps, one of which has a plain entry of Proxmox VE."""
    wants_daemon = False

    def setUp(self):
        super().setUp()
        self.node = Node(self.root)
        plant(self.root)
        shutil.copy(os.path.join(DATA, "iscsi.json"), os.path.join(self.root, "run/multipath-maps.json"))
        self.node.upgrade()
        self.node.put(self.node.cfg, f"wwid: {FIRST}\n")
        self.start_daemon()


class Recheck(WithLuns):
    def setUp(self):
        super().setUp()
        self.node.put("run/multipathd.pid", "1\n")

    def wait_for_recheck(self):
        wait_until(lambda: self.node.settings() == {("", "recheck_wwid"): "yes"}, "recheck_wwid, and nothing else")

    def test_a_storage_of_whole_luns_turns_it_on(self):
        self.write_config("multipath: san\n\tcontent images\n")
        self.wait_for_recheck()

    def test_a_group_turns_it_on_only_if_it_is_on_a_map(self):
        local = f"lvm: data\n\tvgname data\n\nlvm: far\n\tvgname far\n\tbase san:{FIRST}\n\tnodes n9\n\n"
        self.write_config(local)
        self.d.get("/storage/data")
        time.sleep(1)  # nothing shows that the node has decided against it
        self.assertEqual(self.node.settings(), {})
        self.d.stop()
        self.write_config(f"{local}lvm: ibm\n\tvgname ibm\n\tbase san:{FIRST}\n")
        self.start_daemon()
        self.wait_for_recheck()

    def test_proxmox_gets_it_only_for_a_managed_storage(self):
        self.d.stop()
        self.node.put("usr/sbin/qm", "")
        self.write_config("multipath: san\n\tcontent images\n")
        self.start_daemon()
        time.sleep(2)  # nothing shows that the node has decided against it
        self.assertEqual(self.node.settings(), {})
        install_plugin(self.root)
        self.d.pvesm("manage", "san")
        self.wait_for_recheck()


class Removal(WithLuns):
    def remove(self):
        return self.d.wait_task(self.d.delete(f"/cluster/luns/{FIRST}"))["exitstatus"]

    def test_a_lun_that_would_get_a_new_map_is_refused(self):
        self.assertIn(f"run `pvesm lun disallow {FIRST}` first", self.remove())
        self.d.pvesm("lun", "disallow", FIRST)
        self.assertIn("are a recording", self.remove())

    def test_managed_multipath_keeps_a_lun_too(self):
        (row,) = (row for row in self.d.get("/nodes/localhost/san/luns") if row["wwid"] == FIRST)
        self.assertEqual([row[key] for key in ("multipath", "state", "paths-active", "paths-total")], ["manual", "optimal", 4, 4])
        self.d.pvesm("lun", "disallow", FIRST)
        self.node.put("etc/pve/storage.cfg", f"iscsi: san\n\tportal 127.0.0.1:1\n\ttarget {row['iscsi-target']}\n\tmanaged-multipath 1\n")
        self.assertRegex(self.d.pvesm("scan", "san-luns").out, f"{FIRST} .* storage ")
        self.assertIn("storage 'san' has managed-multipath", self.remove())

    def test_work_on_a_lun_waits_for_the_lock_of_proxmox_ve(self):
        lock = self.node.cluster / f"priv/lock/domain-san-{FIRST}"
        for begin in (lambda: self.d.delete(f"/cluster/luns/{FIRST}"), lambda: self.d.post("/cluster/vgs", wwid=FIRST, vgname="new")):
            lock.mkdir(parents=True)
            upid = begin()
            wait_until(lambda: any(row["name"] == lock.name and row["waiting"] for row in self.d.get("/nodes/localhost/locks")), "the task to wait")
            lock.rmdir()
            self.d.wait_task(upid)
            wait_until(lambda: not lock.exists(), "the task to release it")


@unittest.skipUnless(cluster_is_possible(), "needs root and Corosync")
class Cluster(ClusterTest):
    n_nodes = 2

    def test_no_key_goes_before_all_nodes_have_the_feature(self):
        members = self.start_all()
        n1, n2 = nodes = [Node(member.root, self.shared) for member in members]

        def apply():
            for member in members:
                wait_until(lambda m=member: m.d.get("/nodes/localhost/multipath")["applied"], "the application")

        wait_until(lambda: members[0].d.request("GET", "/nodes/n2/workers").status == 200, "n1 can ask n2")
        n2.put("etc/multipath.conf", "defaults {\n no_path_retry 99\n}\n")
        n1.cfg.write_text(OLD, "ascii")
        for node in nodes:
            wait_until(lambda n=node: (B, "alias") in n.settings(), "the drop-in")
        before = [node.settings() for node in nodes]
        n1.upgrade()
        apply()
        wait_until(lambda: f"wwid: {B}" in n1.cfg.read_text("ascii"), "the repair of the layout")
        for line in ("defaults: all", "polling-interval 3", "prio alua"):
            self.assertIn(line, n1.cfg.read_text("ascii"))
            self.assertIn(line, n1.extras.read_text("ascii"))

        n2.upgrade()
        apply()
        wait_until(lambda: "defaults" not in n1.cfg.read_text("ascii"), "the conversion", 60)
        self.assertEqual(read_entries(n1.cfg.read_text("ascii"))[A], {"alias": "db"}, "the nodes disagree about its no_path_retry")
        for node in nodes:
            node.run_pvestatd()
        apply()
        self.assertEqual([node.settings() for node in nodes], before)


if __name__ == "__main__":
    main(namespace=True)
