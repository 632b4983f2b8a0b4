#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What the API adds for the web interface: guests, the age of problems, revisions, the objects of tasks."""
import os
import socket
import time

from tests.lib.api import openapi
from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.base.harness import DaemonTest, MiB, main, wait_until

WEB = {"vmid": 100, "name": "web", "node": "n1", "type": "qemu"}


class Details(DaemonTest):
    daemon_args = HTTPS_ARGS

    def setUp(self):
        super().setUp()
        openapi.watch(self.d)
        os.mkdir(self.tmp + "/st")
        self.d.add_dir("st", self.tmp + "/st", content="images", shared=1, create_base_path=0)
        self.disk = self.d.alloc("st", 100, format="qcow2")

    def guest(self, text="", place="n1/qemu-server/100"):
        path = f"{self.root}/etc/pve/nodes/{place}.conf"
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text or f"name: web\nscsi0: {self.disk},size=1M\n[old]\nname: former\n")

    def client(self, role):
        self.d.post("/access/users", userid="ann@pve")
        self.d.put("/access/acl", path="/storage", users="ann@pve", roles=role)
        token = self.d.post("/access/users/ann@pve/token/ci", privsep=0)
        return Https(self.d, f"ann@pve!ci={token['value']}")

    def test_volumes(self):
        lent, held, lost = (self.d.alloc("st", vmid) for vmid in (101, 102, 103))
        self.d.post(self.d.at("st", "/snapshot"), volume=self.disk, snapname="one", sync=1)
        self.d.post(self.d.at("st", "/activate"), volume=held)
        self.assertEqual(self.d.content("st", details="guest"), self.d.content("st"), "without any guest, nothing is an orphan")
        self.guest()
        self.guest(f"hostname: db\n[old]\nunused0: {lent}\n", "n2/lxc/200")
        rows = {r["volid"]: r for r in self.d.content("st", details="guest,holders,snapshots")}
        self.assertEqual((rows[self.disk]["guest"], rows[self.disk]["snapshots"]), (WEB, 1))
        self.assertEqual(rows[lent]["guest"], {"vmid": 200, "name": "db", "node": "n2", "type": "lxc"})
        self.assertEqual(rows[held]["holders"], self.d.get(self.d.at("st", "/holders"), volume=held))
        self.assertEqual([volid for volid, r in rows.items() if r.get("orphan")], [lost])
        page = self.d.request("GET", self.d.at("st", "/content"), {"start": 1, "limit": 2}).json
        self.assertEqual(([r["volid"] for r in page["data"]], page["total"]), ([lent, held], 4))
        self.assertEqual(self.d.content("st", start=9), [])

    def test_a_disk_that_may_be_in_use_is_not_an_orphan(self):
        def orphans():
            return [r["volid"] for r in self.d.content("st", details="guest") if r.get("orphan")]
        by_path, in_args, by_alias, base, lost = (self.d.alloc("st", vmid, format="raw") for vmid in range(101, 106))
        self.d.pvesm("template", base)
        self.guest(f"scsi0: {self.d.path(by_path)},size=1M\nargs: -drive 'file={self.d.path(in_args)}'\n"
                   f"scsi1: other-{by_alias}\nscsi2: st:104/base-104-disk-0.raw/100/vm-100-disk-1.qcow2\n")
        self.assertEqual(orphans(), [lost])
        os.mkdir(self.root + "/etc/pve/nodes/n1/qemu-server/300.conf")
        self.assertEqual(orphans(), [], "an unreadable configuration may refer to any disk")

    def test_details_follow_permissions(self):
        self.guest()
        ann = self.client("PVEAuditor")
        page = ann.request("GET", ann.at("st", "/content"), {"details": "guest"}).json
        self.assertEqual(page["total"], len(ann.content("st")))
        self.d.put("/access/acl", path="/storage", users="ann@pve", roles="PVEDatastoreAdmin")
        self.assertNotIn("name", ann.content("st", details="guest")[0]["guest"])
        self.assertNotIn("name", ann.delete("/storage/st", dry_run=1)["guests"][0])
        self.assertEqual(ann.request("DELETE", "/cluster/lun-setups/st").status, 403)
        self.d.put("/access/acl", path="/vms/100", users="ann@pve", roles="PVEAuditor")
        self.assertEqual(ann.content("st", details="guest")[0]["guest"], WEB)

    def test_dry_run_of_a_removal(self):
        self.guest()
        self.d.alloc("st", 101)
        before = self.state()
        self.assertEqual(self.d.delete("/storage/st", dry_run=1), {
            "volumes": 2, "size": 2 * MiB, "contents": {"images": 2}, "guests": [{**WEB, "volumes": [self.disk]}], "unknown": []})
        self.assertEqual(self.state(), before)
        self.d.put("/storage/st", disable=1)
        self.assertEqual(self.d.delete("/storage/st", dry_run=1)["unknown"][0]["reason_msg"]["code"], "STORAGE_DISABLED")
        self.refused(self.d.request("DELETE", "/storage/none", {"dry-run": 1}), 404)

    def test_doctor_reports_the_mark_of_a_test_cluster(self):
        def findings():
            return [(r["severity"], r["action_msg"]["code"]) for r in self.d.get("/cluster/doctor") if r["code"] == "TEST_CLUSTER"]
        self.assertEqual(findings(), [])
        os.makedirs(self.root + "/run/clusterfs/test-cluster")
        self.addCleanup(os.rmdir, self.root + "/run/clusterfs/test-cluster")
        self.assertEqual(findings(), [("error", "DO_UNMARK_TEST_CLUSTER")])

    def test_problems_have_an_age_guests_and_last_figures(self):
        def status():
            return self.d.get(self.d.at("st", "/status"), fresh=1)

        def findings():
            return {r["code"]: r for r in self.d.get("/cluster/doctor", affects=1) if r["severity"] in ("warning", "error")}
        self.guest()
        self.guest("rootfs: st:200/vm-200-disk-0.raw\n", "n2/lxc/200")
        os.makedirs(self.root + "/var/lib/storaged/clusterfs/conflicts/1")
        good, first = status(), findings()["CONFLICT"]["since"]
        os.rename(self.tmp + "/st", self.tmp + "/away")
        bad = wait_until(lambda: (row := status())["state"] == "inactive" and row, "it is inactive")
        self.assertEqual((bad["total"], bad["last"]["total"]), (0, good["total"]))
        self.assertTrue(first <= bad["since"] <= time.time())
        wait_until(lambda: time.time() > bad["since"] + 1.1, "the next second")
        found = findings()
        self.assertEqual((status()["since"], found["INACTIVE"]["since"], found["CONFLICT"]["since"]), (bad["since"], bad["since"], first))
        self.assertEqual((found["INACTIVE"]["affects"], found["INACTIVE"]["action_msg"]["code"]), ([WEB], "DO_REMOVE_CAUSE"))
        self.assertEqual({r["storage"]: r.get("affects") for r in self.d.get("/cluster/storages", affects=1)}, {"local": None, "st": [WEB]})
        os.rename(self.tmp + "/away", self.tmp + "/st")
        self.assertEqual(set(self.d.settled("st", "active")) & {"since", "last"}, set())

    def test_the_second_editor_learns_who_was_first(self):
        mine = self.d.get("/storage/st/revision")["revision"]
        self.d.add_dir("other")
        ann = self.client("PVEDatastoreAdmin")
        ann.put("/storage/st", content="iso", revision=mine)
        self.assertEqual(ann.request("PUT", "/storage/st", {"content": "iso", "revision": mine}).json["msg"]["code"], "STORAGE_CHANGED_BY")
        reply = self.d.request("PUT", "/storage/st", {"content": "backup", "revision": mine})
        self.assertEqual((reply.status, reply.json["msg"]["values"]), (409, {"storage": "st", "user": "ann@pve!ci"}))
        theirs = self.d.get("/storage/st/revision")
        self.assertEqual((theirs["user"], theirs["node"], theirs["config"]["content"]), ("ann@pve!ci", "n1", "iso"))
        self.d.put("/storage/st", content="snippets", revision=theirs["revision"])
        self.write_config(self.d.config_text().decode().replace("content snippets", "content import"))
        self.assertNotIn("user", self.d.get("/storage/st/revision"), "an editor leaves no name")
        self.d.delete("/storage/st")
        self.assertEqual(os.listdir(self.root + "/etc/pve/priv/storaged/changes"), ["other"])

    def test_open_migrations(self):
        self.guest()
        self.d.post(self.d.at("st", "/activate"), volume=self.disk)
        self.d.post("/cluster/migrate", op="prepare", volume=self.disk, target="n2", timeout=600)
        row, = self.d.get("/cluster/migrate")
        self.assertEqual(row, {"volume": self.disk, "state": "prepared", "source": "n1", "target": "n2", "vmid": 100, "guest": WEB,
                               "created": row["created"], "expires": row["created"] + 600})
        self.d.post("/cluster/migrate", op="abort", volume=self.disk)
        self.assertEqual(self.d.get("/cluster/migrate"), [])

    def test_a_task_names_its_object_and_whether_it_can_be_stopped(self):
        with socket.socket(socket.AF_UNIX) as source:
            source.bind(self.tmp + "/source")
            source.listen()
            volume = "st:101/vm-101-disk-0.raw"
            upid = self.d.post(self.d.at("st", "/import"), volume=volume, format="raw+size", **{"from": f"unix://{self.tmp}/source"})
            row, = self.d.get("/nodes/n1/tasks", source="active")
            self.assertEqual((row["object"], row["can_stop"]), ({"type": "volume", "id": volume}, 1))
            self.d.delete(self.d.task(upid))
            status = self.d.wait_task(upid)
        self.assertEqual((status["can_stop"], status["stopped"], status["exitstatus_msg"]["code"]), (0, 1, "TASK_STOPPED"))

    def test_a_stop_counts_before_the_work_has_begun(self):
        lock = self.root + "/etc/pve/priv/lock/storage-st"
        wait_until(lambda: not os.path.exists(lock), "the lock is free")
        os.mkdir(lock)
        upid = self.d.post(self.d.at("st", "/snapshot"), volume=self.disk, snapname="one")
        self.d.delete(self.d.task(upid))
        os.rmdir(lock)
        self.assertEqual(self.d.wait_task(upid).get("stopped"), 1)
        self.assertEqual(self.d.get(self.d.at("st", "/snapshot"), volume=self.disk), [])


if __name__ == "__main__":
    main()
