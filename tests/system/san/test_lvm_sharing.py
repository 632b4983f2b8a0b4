#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""A storage on a volume group with locks, or on disks that two nodes see, is shared. Real LVM and lvmlockd; all nodes see the same disks."""
import os
import subprocess

from tests.lib.api import openapi
from tests.lib.base.harness import DaemonTest, main, needs_program, needs_root, wait_until
from tests.lib.cluster.cluster import ClusterTest
from tests.lib.storage.lockd import Lockd


def make_groups(test):
    os.mkdir(test.tmp + "/lvm")
    lockd = Lockd(test.tmp + "/lvm")
    test.addCleanup(lockd.stop)
    lockd.group("ibm")
    lockd.group("plain", locks="none")
    return lockd


def findings(d, code, path="/nodes/localhost/doctor"):
    return [row for row in d.get(path) if row["code"] == code]


@needs_root()
@needs_program("losetup")
class OneNode(DaemonTest):
    wants_daemon = False

    def setUp(self):
        super().setUp()
        self.lockd = make_groups(self)
        self.start_daemon(env=self.lockd.env)

    def test_doctor_names_the_risk_of_a_lock_manager(self):
        self.d.pvesm("add", "lvm", "ibm", "--vgname", "ibm")
        self.d.settled("ibm", "active")
        (row,) = (r for r in self.d.get("/nodes/localhost/doctor") if r["code"] == "VG_LOCK_MANAGER")
        self.assertRegex(f"{row['summary']} {row['action']}", "uses DLM.*pvesm vg convert ibm --locking none")

    def test_the_recommended_setup_gets_no_remark(self):
        self.d.pvesm("add", "lvm", "plain", "--vgname", "plain")
        self.assertEqual(len(findings(self.d, "VG_NOT_SHARED")), 1)
        self.d.pvesm("set", "plain", "--shared", 1)
        self.d.settled("plain", "active")
        self.assertEqual(findings(self.d, "VG_NOT_SHARED"), [])

    def test_status_knows_a_storage_right_after_add(self):
        self.d.pvesm("add", "lvm", "plain", "--vgname", "plain")
        row, = (r for r in self.d.get("/cluster/resources", type="storage") if r["storage"] == "plain")  # it waits for nothing
        self.assertEqual(row["status"], "available")

    def test_locks_make_it_shared(self):
        self.assertEqual(self.d.pvesm("add", "lvm", "ibm", "--vgname", "ibm").err, "")
        self.d.post("/storage", type="lvm", storage="off", vgname="ibm", disable=1, force=1)
        self.assertEqual(self.d.pvesm("add", "lvm", "plain", "--vgname", "plain").err, "")
        self.assertEqual([self.d.get("/storage/" + s).get("shared") for s in ("ibm", "off", "plain")], [1, 1, None])

    def test_proxmox_ve_is_told_when_shared_is_inferred(self):
        self.lockd.lvm("vgchange", "--addtag", "storaged-shared", "plain")
        for storage, group, reason in ("one", "ibm", "has dlm locks"), ("two", "plain", "`storagectl set two --shared 0`"):
            (line,) = self.d.post(f"/storage/{storage}/announce", type="lvm", vgname=group)["warnings"]
            self.assertRegex(line, f"^storage '{storage}' is added as shared, because .*{reason}")
        self.assertNotIn("warnings", self.d.post("/storage/three/announce", type="lvm", vgname="plain", shared=1))

    def test_not_shared_is_refused(self):
        self.cli_refused(self.d.pvesm("add", "lvm", "ibm", "--vgname", "ibm", "--shared", 0, check=False), text="with dlm locks")
        self.assertNotIn(b"ibm", self.d.config_text())
        self.d.pvesm("add", "lvm", "ibm", "--vgname", "ibm")
        before = self.d.config_text()
        for change in ({"shared": 0}, {"shared": "no", "force": 1}, {"delete": "shared"}):
            self.refused(self.d.request("PUT", "/storage/ibm", change), 400, "shared")
        self.assertEqual(self.d.config_text(), before)
        self.d.pvesm("add", "lvm", "plain", "--vgname", "plain", "--shared", 1)
        self.d.pvesm("set", "plain", "--shared", 0)

    def test_the_dry_run_of_the_form(self):
        verdict = self.d.post("/storage", dry_run=1, type="lvm", vgname="ibm")
        openapi.check("POST", "/storage", {"data": verdict})
        self.assertEqual((verdict["ok"], verdict["locking"]), (1, "dlm"))
        self.assertEqual(list(self.d.post("/storage", dry_run=1, type="lvm", vgname="ibm", shared=0)["errors"]), ["shared"])
        self.assertNotIn("locking", self.d.post("/storage", dry_run=1, type="lvm", vgname="plain"))

    def test_the_settings_for_removals(self):
        self.d.pvesm("add", "lvm", "plain", "--vgname", "plain")
        accepted = {"on-volume-remove": ("discard=1", "discard=off,"),
                    "saferemove_throughput": ("0", "-0k", "-10485760", "9" * 30 + "G", "1.5G", "10MB")}
        refused = {"on-volume-remove": (",", "discard", "discard=2", "zero=1", "discard=1,discard=1"),
                   "saferemove_throughput": ("-", "inf", "--1", "1X")}
        for key, values in accepted.items():
            for value in values:
                self.d.pvesm("set", "plain", f"--{key}={value}")
                self.assertEqual(self.d.get("/storage/plain")[key], value)
            for value in refused[key]:
                self.refused(self.d.request("PUT", "/storage/plain", {key: value}), 400, key)

    def test_discard_is_refused_if_a_device_lacks_it(self):
        os.mkdir("/run/ramfs")
        subprocess.run(["mount", "-t", "ramfs", "none", "/run/ramfs"], check=True)  # its files can't have holes punched
        os.symlink("/run/ramfs/disk", f"{self.lockd.dir}/disk{len(self.lockd.loops)}")
        unable = self.lockd.disk(16)
        self.d.pvesm("add", "lvm", "plain", "--vgname", "plain", "--on-volume-remove", "discard=1")
        self.lockd.lvm("vgextend", "-qq", "plain", unable)
        self.d.pvesm("set", "plain", "--content", "images,rootdir")
        self.d.pvesm("set", "plain", "--on-volume-remove", "discard=0")
        for command in ("set", "plain"), ("add", "lvm", "other", "--vgname", "plain"):
            self.cli_refused(self.d.pvesm(*command, "--on-volume-remove", "discard=1", check=False), text=f"{unable} on node 'n1' does not support")
        verdict = self.d.post("/storage", dry_run=1, type="lvm", vgname="plain", **{"on-volume-remove": "discard=1"})
        self.assertEqual(list(verdict["errors"]), ["on-volume-remove"])

    def test_doctor_reports_an_old_section(self):
        self.write_config("lvm: ibm\n\tvgname ibm\n\nlvm: plain\n\tvgname plain\n")
        row, = wait_until(lambda: findings(self.d, "STORAGE_NOT_SHARED"), "the doctor reports it")
        self.assertEqual((row["severity"], row["object"]), ("error", "ibm"))
        self.d.pvesm("set", "ibm", "--content", "images,rootdir")
        self.d.pvesm(*row["action"].split("`")[1].split()[1:])
        self.d.settled("ibm", "active")
        self.assertEqual(findings(self.d, "STORAGE_NOT_SHARED"), [])


@needs_root()
@needs_program("losetup")
@needs_program("corosync")
class TwoNodes(ClusterTest):
    n_nodes = 2

    def test_what_the_other_node_sees(self):
        d = self.start_all(env=make_groups(self).env)[0].d
        wait_until(lambda: d.request("GET", "/nodes/n2/storage").status == 200, "n2 answers")
        d.pvesm("add", "lvm", "ibm", "--vgname", "ibm", "--nodes", "n2")
        self.assertEqual(d.get("/storage/ibm")["shared"], 1)
        self.assertEqual(d.pvesm("add", "lvm", "plain", "--vgname", "plain", "--nodes", "n1").err, "")
        self.assertIn("is now shared", d.pvesm("set", "plain", "--delete", "nodes").err)
        self.assertEqual(d.get("/storage/plain")["shared"], 1)
        for change in ("--shared", 0), ("--nodes", "n1,n2"):
            self.assertIn("no cluster-wide lease", d.pvesm("set", "plain", *change).err)
        for path in "/cluster/doctor", "/nodes/n1/doctor":
            row, = findings(d, "SAME_DATA_NOT_SHARED", path)
            self.assertRegex(row["summary"], "^storage 'plain' .* no cluster-wide lease")
        d.pvesm("set", "plain", "--delete", "shared")
        self.assertEqual([row["object"] for row in findings(d, "SAME_DATA_NOT_SHARED", "/cluster/doctor")], ["plain"])
        d.pvesm("remove", "plain")
        self.assertIn("reach the same data", d.pvesm("add", "lvm", "plain", "--vgname", "plain", "--shared", 0).err)
        self.assertEqual(d.get("/storage/plain")["shared"], 0)
        d.pvesm("remove", "plain")
        self.assertEqual(d.post("/storage/plain/announce", type="lvm", vgname="plain")["shared"], 1)
        self.assertEqual(d.pvesm("add", "lvm", "again", "--vgname", "plain").err, "")
        self.assertEqual(d.get("/storage/again")["shared"], 1)

    def test_automatic_fencing_is_advised_only_with_a_third_vote(self):
        d = self.start_all(env=make_groups(self).env)[0].d
        wait_until(lambda: d.request("GET", "/nodes/n2/storage").status == 200, "n2 answers")
        d.pvesm("add", "lvm", "plain", "--vgname", "plain", "--shared", 1, "--thin", 1)
        row, = wait_until(lambda: findings(d, "THIN_FENCING_MANUAL"), "the doctor notes it")
        self.assertRegex(row["action"], "^first add a third node or a quorum device")


if __name__ == "__main__":
    main(namespace=True)
