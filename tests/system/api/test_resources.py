#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What clients of Proxmox VE ask about the cluster and its nodes, with the types that they insist on."""
import json
import os
import pathlib
import signal
import unittest

from tests.lib.api import openapi
from tests.lib.api.accounts import account
from tests.lib.api.https import FORM_TYPE, HTTPS_ARGS, Https, form_around
from tests.lib.base.harness import DaemonTest, MiB, main, run, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.releases.release import previous_release, too_old_release


def resources(client, **params):
    return {row["id"]: row for row in client.get("/cluster/resources", **params)}


def remove_a_volume(client, storage="st"):
    upid = client.delete(client.at(storage, "/content/" + client.alloc(storage)))
    client.done(upid)
    return upid


class OneNode(DaemonTest):
    daemon_args = HTTPS_ARGS

    def setUp(self):
        super().setUp()
        openapi.watch(self.d)
        self.d.add_dir("st", content="iso,images")

    def write(self, name, text=""):
        path = pathlib.Path(self.root, "etc/pve", name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def test_resources(self):
        self.d.add_dir("off", disable=1)
        self.d.post("/pools", poolid="lab")
        total = self.d.settled("st", "active")["total"]
        self.assertEqual(set(resources(self.d)), {"node/n1", "storage/n1/local", "storage/n1/st", "/pool/lab"})
        self.assertEqual([len(resources(self.d, type=t)) for t in ("node", "storage", "pool", "vm", "sdn")], [1, 2, 1, 0, 0])
        wait_until(lambda: resources(self.d)["storage/n1/st"].items() >= {
            "status": "available", "plugintype": "dir", "content": "images,iso", "maxdisk": total, "shared": 0}.items(), "its row")

    def test_answers_are_filtered_by_rights(self):
        self.d.post("/pools", poolid="lab")
        self.write("datacenter.cfg", "keyboard: de\nconsole: html5\nhttp_proxy: http://ann:secret@proxy.example\n")
        ann = openapi.watch(account(self.d, "ann", "/storage/st PVEDatastoreAdmin"))
        auditor = openapi.watch(account(self.d, "bob", "/ PVEAuditor"))
        own, other = remove_a_volume(ann), remove_a_volume(self.d)
        self.assertEqual(set(resources(ann)), {"node/n1", "storage/n1/st"})
        self.assertEqual([t["upid"] for t in ann.get("/cluster/tasks")], [own])
        self.assertEqual([t["upid"] for t in auditor.get("/cluster/tasks")], [other, own])
        for path in ("/nodes", "/cluster/resources"):
            self.assertEqual(["maxmem" in c.get(path)[0] for c in (ann, auditor)], [False, True])
        self.assertEqual([sorted(c.get("/cluster/options")) for c in (ann, auditor, self.d)],
                         [["console"], ["console", "keyboard"], ["console", "http_proxy", "keyboard"]])

    def test_what_the_prometheus_exporter_reads(self):
        self.assertLessEqual({"id", "name", "nodeid", "level", "online", "local"}, set(self.d.get("/cluster/status")[0]))
        for path in ("/cluster/backup-info/not-backed-up", "/nodes/n1/qemu", "/nodes/n1/lxc", "/nodes/n1/replication"):
            self.assertEqual(self.d.get(path), [])
        self.assertEqual(self.d.get("/nodes/n1/subscription"), {})

    def test_version_over_https_enables_the_features_of_clients(self):
        ours, ann = self.d.get("/version"), account(self.d, "ann")
        self.assertEqual(ours["version"], run(f"{self.d.build}/storaged", "--version").out.split()[1])
        for theirs in (ann.get("/version"), ann.get("/nodes/n1/version")):
            self.assertGreaterEqual([int(n) for n in theirs["version"].split(".")], [9, 1])
            self.assertEqual(theirs["storaged"], ours["version"])

    def test_next_id(self):
        self.assertEqual(self.d.get("/cluster/nextid"), "100")
        for name in ("n1/qemu-server/100", "n2/lxc/101", "n2/lxc/103"):
            self.write(f"nodes/{name}.conf")
        self.assertEqual((self.d.get("/cluster/nextid"), self.d.get("/cluster/nextid", vmid=500)), ("102", "500"))
        self.assertIn("already exists", self.fails(self.d.request("GET", "/cluster/nextid?vmid=101"), 400))
        self.write("datacenter.cfg", "next-id: lower=103,upper=105\n")
        self.assertEqual(self.d.get("/cluster/nextid"), "104")
        self.write("nodes/n1/lxc/104.conf")
        self.refused(self.d.request("GET", "/cluster/nextid"), 409)

    def test_next_id_for_a_volume(self):
        self.write("nodes/n1/qemu-server/100.conf")
        self.d.add_dir("elsewhere")
        self.d.alloc("elsewhere", 101)
        self.assertEqual(self.d.get(self.d.at("local", "/nextid")), 102)

    def test_options(self):
        self.assertEqual(self.d.get("/cluster/options"), {})
        self.write("datacenter.cfg", "\ufeffmax_workers: 4\r\n# a: b\nnonsense\nmigration: secure,network=10.0.0.0/8\nregistered-tags: a;b")
        self.assertEqual(self.d.get("/cluster/options"),
                         {"max_workers": 4, "migration": {"type": "secure", "network": "10.0.0.0/8"}, "registered-tags": ["a", "b"]})

    def test_node_status(self):
        status, root = self.d.get("/nodes/n1/status"), os.statvfs("/")
        self.assertEqual(status["memory"]["total"], int(pathlib.Path("/proc/meminfo").read_text().split()[1]) * 1024)
        self.assertEqual((status["cpuinfo"]["cpus"], status["rootfs"]["total"]), (os.cpu_count(), root.f_blocks * root.f_frsize))
        self.assertEqual(len([float(load) for load in status["loadavg"]]), 3)
        self.assertTrue(0 <= status["cpu"] <= 1)

    def test_disks_of_this_machine(self):
        disks = self.d.get("/nodes/n1/disks/list", skipsmart=1)
        for disk in disks:
            self.assertEqual(disk["size"], int(pathlib.Path("/sys/block", os.path.basename(disk["devpath"]), "size").read_text()) * 512)

    def test_use_of_disks(self):
        report = {"blockdevices": [
            {"name": "/dev/sda", "type": "disk", "pttype": "gpt", "children": [{"name": "/dev/sda1", "type": "part", "fstype": "LVM2_member"}]},
            {"name": "/dev/sdb", "type": "disk", "children": [{"name": "/dev/mapper/a", "type": "mpath"}]}, {"name": "/dev/sr0", "type": "rom"}]}
        lsblk = pathlib.Path(self.tmp, "lsblk")
        lsblk.write_text(f"#!/bin/sh\necho '{json.dumps(report)}'\n")
        lsblk.chmod(0o755)
        self.d.stop()
        openapi.watch(self.start_daemon(env={"PATH": f"{self.tmp}:{os.environ['PATH']}"}))
        self.assertEqual([d["used"] for d in self.d.get("/nodes/n1/disks/list", include_partitions=1)], ["partitions", "LVM", "Device Mapper"])
        self.assertEqual([len(self.d.get("/nodes/n1/disks/list", type=t)) for t in ("unused", "journal_disks")], [0, 1])

    def test_identity_tells_storages_apart(self):
        self.d.settled("local", "active")
        first, second = (self.d.get(self.d.at(storage, "/identity")) for storage in ("st", "local"))
        self.assertEqual(first["type"], "dir")
        self.assertNotEqual(first["id"], second["id"])

    def test_status_filter_and_log_as_a_file(self):
        good, bad = remove_a_volume(self.d), self.d.post(self.d.at("st", "/template"), volume="100/vm-100-disk-9.raw")
        self.d.wait_task(bad)
        for wanted, upids in (("ok", [good]), ("error", [bad]), ("ok,error", [bad, good]), ("warning", [])):
            self.assertEqual([t["upid"] for t in self.d.get("/nodes/n1/tasks", statusfilter=wanted)], upids)
        r = self.d.request("GET", self.d.task(bad) + "/log?download=1")
        self.assertEqual((r.headers.get_content_type(), r.headers.get_content_disposition()), ("text/plain", "attachment"))
        self.assertEqual(r.body.decode(), self.d.task_log(bad) + "\n")


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class TwoNodes(ClusterTest):
    n_nodes = 2

    def setUp(self):
        super().setUp()
        self.n1, self.n2 = self.nodes
        run("ip", "address", "add", self.n1.ip.rpartition(".")[0] + ".250/24", "dev", "br0")
        self.n1.start("--https-listen", f"{self.n1.ip}:0")
        self.n2.start()
        wait_until(lambda: self.n1.quorate() and self.n1.d.request("GET", "/nodes/n2/status").status == 200, "n1 reaches n2")
        self.n1.d.add_dir("st", content="iso,images", nodes="n2")
        self.n1.d.post("/access/users", userid="ann@pve")
        self.n1.d.put("/access/acl", path="/", roles="PVEAdmin", users="ann@pve")
        secret = self.n1.d.post("/access/users/ann@pve/token/all", privsep=0)["value"]
        self.d = openapi.watch(Https(self.n1.d, token=f"ann@pve!all={secret}"))
        self.d.node = "n2"
        wait_until(self.is_available, "n2 has the storage")

    def is_available(self):
        return resources(self.d)["storage/n2/st"]["status"] == "available"

    def test_dead_node_delays_nothing(self):
        upid = remove_a_volume(self.d)
        wait_until(lambda: [t for t in self.d.get("/cluster/tasks") if t["upid"] == upid], "n1 lists the task of n2")
        os.kill(self.n2.d.pid, signal.SIGSTOP)
        try:
            self.assertFalse(self.is_available())
            self.assertEqual([t["upid"] for t in self.d.get("/cluster/tasks")], [upid])
            rows = self.within(3, lambda: [resources(self.n1.d) for _ in range(20)])[-1]  # waiting for n2 each time would take 14 s
            self.assertEqual(["uptime" in rows[f"node/{n}"] for n in ("n1", "n2")], [True, False])
        finally:
            os.kill(self.n2.d.pid, signal.SIGCONT)
        wait_until(self.is_available, "n2 is back")
        self.n2.kill_corosync()
        wait_until(lambda: resources(self.d)["node/n2"]["status"] == "offline", "n2 is offline")
        self.assertFalse(self.is_available())
        self.assertEqual([(row["name"], row["online"]) for row in self.d.get("/cluster/status")[1:]], [("n1", 1), ("n2", 0)])

    def test_transfers_through_another_node(self):
        data, partial = os.urandom(3 * MiB), self.d.at("st", "/partial?content=iso&filename=a.iso&key=k")
        for at in range(0, len(data), MiB):
            r = self.d.request("PUT", f"{partial}&offset={at}", body=data[at:at + MiB], headers={"Content-Type": "application/octet-stream"})
            self.assertEqual(r.status, 200, r)
        upid = self.d.post(partial, size=len(data))
        r = self.d.request("GET", self.d.at("st", "/download"), {"volume": self.d.done(upid)})
        self.assertTrue(r.body == data, r)
        r = self.d.request("POST", self.d.at("st", f"/partial-rest?content=iso&key=k&offset=0&size={len(data)}"),
                           body=data.join(form_around("b.iso")), headers=FORM_TYPE)
        self.assertTrue(self.d.request("GET", self.d.at("st", "/download"), {"volume": r.data}).body == data)
        self.assertIn("none.iso", self.fails(self.d.request("GET", self.d.at("st", "/download?volume=iso/none.iso"))))
        self.assertEqual({t["upid"].split(":")[7] for t in self.n2.d.get("/nodes/n2/tasks")}, {"ann@pve!all"})
        self.assertEqual(self.d.request("GET", self.d.task(upid) + "/log?download=1").headers.get_content_type(), "text/plain")


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class MixedReleases(ClusterTest):
    n_nodes = 2

    def test_node_of_the_previous_release_is_listed(self):
        new, old = (node.start(build=previous_release()) for node in self.nodes)
        wait_until(lambda: new.request("GET", "/nodes/n2/workers").status == 200, "n1 reaches n2")
        upid = remove_a_volume(old, "local")
        new.stop()
        new = openapi.watch(self.nodes[0].start())
        wait_until(lambda: resources(new).get("storage/n2/local", {}).get("status") == "available", "n1 lists the storage of n2")
        wait_until(lambda: [t["upid"] for t in new.get("/cluster/tasks")] == [upid], "n1 lists the task of n2")
        self.assertEqual(resources(new)["node/n2"]["status"], "online")

    def test_node_that_is_too_old_is_in_the_way_of_a_thin_storage(self):
        self.nodes[1].start(build=too_old_release())
        new = self.nodes[0].start()
        wait_until(lambda: "NODE_TOO_OLD" in [row["code"] for row in new.get("/nodes/n1/problems")], "n1 reports n2", 60)
        add, text = ("add", "lvm", "ibm", "--vgname", "ibm", "--thin", 1, "--disable", 1), "node 'n2' runs storaged 0.5.0"
        self.assertIn(text, new.pvesm(*add, check=False).err)
        new.pvesm(*add, "--nodes", "n1")
        self.assertIn(text, new.pvesm("set", "ibm", "--nodes", "n1,n2", "--force").err)


if __name__ == "__main__":
    main(namespace=True)
