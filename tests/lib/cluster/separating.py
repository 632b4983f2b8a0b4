# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster in namespaces whose last node is separated.

The shared storage `sh` is a directory that is mounted on every node; unmounting it stands for revoking the access.
"""
import os
import pathlib
import re

from tests.lib.api import openapi
from tests.lib.base.harness import qemu_reads, qemu_write, run, wait_until
from tests.lib.cluster.machines import MachinesTest
from tests.lib.guests import qemuguest

TARGET = {"storage": "solo", "type": "dir", "path": "/mnt/pve/solo"}
PHASES = ("prepare", "move", "detach", "verify", "isolate")
PATIENCE = 400


def options(params):
    return [word for key, value in params.items() for word in (f"--{key}", str(value))]


class SeparateTest(MachinesTest):
    def begin(self, device=False):
        self.first, self.node, self.rest = self.nodes[0], self.nodes[-1], self.nodes[:-1]
        self.url = f"/cluster/separate/{self.node.name}"
        self.server = os.path.join(self.tmp, "server")
        os.mkdir(self.server)
        run("mount", "-t", "tmpfs", "none", self.server)
        for n in self.nodes:
            self.grant(n)
        self.form_cluster(device=device)
        self.first.d.post("/storage", storage="sh", type="dir", path="/mnt/pve/sh", shared=1, is_mountpoint="yes", content="images,iso,backup")
        self.wait_storage()
        self.patterns, self.guest = {}, None

    def wait_storage(self):
        for n in self.nodes:
            wait_until(lambda n=n: n.d.request("GET", n.d.at("sh", "/content")).status == 200, f"{n.name} uses sh", PATIENCE, 0.05)

    def grant(self, n):
        if not n.path("mnt/pve/sh").is_mount():
            run("mount", "--mkdir", "--bind", self.server, n.path("mnt/pve/sh"))

    def revoke(self):
        if self.node.path("mnt/pve/sh").is_mount():
            run("umount", "-l", self.node.path("mnt/pve/sh"))

    # --- guests
    def conf(self, vmid, n=None):
        n = n or self.node
        return pathlib.Path(n.pve, f"nodes/{n.name}/qemu-server/{vmid}.conf")

    def define(self, vmid, text, n=None):
        n = n or self.node
        qemuguest.write_conf(n.d, vmid, text, n.name)

    def disk(self, vmid):
        return re.search(r"virtio0: ([^,\s]+)", self.conf(vmid).read_text())[1]

    def add_guest(self, vmid, fmt="raw", more=""):
        volid = self.node.d.alloc("sh", vmid, format=fmt)
        self.define(vmid, f"virtio0: {volid}\n{more}")
        self.write(vmid, vmid)
        return volid

    def write(self, vmid, pattern):
        path = self.node.d.path(self.disk(vmid))
        qemu_write(path, pattern, 65536, 65536, qemuguest.format_of(path))
        self.patterns[vmid] = pattern

    def start_guest(self):
        volid = self.node.d.alloc("sh", 100)
        self.define(100, f"name: counter\nvirtio0: {volid}\n")
        self.node.d.pvesm("activate", volid)
        self.guest = qemuguest.QemuGuest(self, self.node.d, 100, [self.node.d.path(volid)])
        qemuguest.counts(self.node.d.path(volid))

    def check_guests(self, storage):
        for vmid, pattern in self.patterns.items():
            path = self.node.d.path(self.disk(vmid))
            self.assertEqual(self.disk(vmid).split(":")[0], storage)
            self.assertTrue(qemu_reads(path, pattern, 65536, 65536, qemuguest.format_of(path)), path)
        if self.guest:
            path = self.node.d.path(self.disk(100))
            self.assertEqual(self.disk(100).split(":")[0], storage)
            qemuguest.counts(path)
            self.guest.qmp("stop")
            self.assertEqual(qemuguest.damage(path), [])
            self.guest.qmp("cont")

    # --- commands
    def params(self, phase):
        return {"plan": TARGET, "prepare": TARGET, "isolate": {"confirm": self.node.name}}.get(phase, {})

    def separate(self, phase, on=None, check=True, **params):
        return (on or self.first).d.pvesm("separate", phase, self.node.name, *options(params or self.params(phase)), check=check, timeout=PATIENCE)

    def refuses(self, phase, text, **params):
        r = self.separate(phase, check=False, **params)
        self.assertNotEqual(r.rc, 0, r)
        self.assertIn(text, r.err)
        return r

    def plan(self, **params):
        reply = self.first.d.request("POST", self.url + "/plan", params or TARGET, timeout=PATIENCE)
        self.assertEqual(reply.status, 200, reply)
        openapi.check("POST", self.url + "/plan", reply.json)
        return reply.data

    def status(self, n=None):
        data = (n or self.first).d.get(self.url)
        openapi.check("GET", self.url, {"data": data})
        return data

    # --- the two ends
    def storages(self, n):
        return {row["storage"]: row.get("nodes") for row in n.d.get("/storage") if row["storage"] != "local"}

    def check_undone(self):
        self.wait_storage()
        self.check_guests("sh")
        self.assertEqual((self.first.d.get("/cluster/separate"), self.storages(self.first)), ([], {"sh": None}))
        self.assertFalse(self.node.path("var/lib/storaged/separate.json").exists())
        wait_until(lambda: all(row.get("votes", 1) == 1 for row in self.first.d.get("/cluster/status")), "all nodes have their votes")

    def check_separated(self, left=()):
        wait_until(lambda: self.status(self.node)["state"] in ("done", "failed"), "the node has run its steps", PATIENCE, 0.1)
        self.assertEqual([(s["state"], s.get("error")) for s in (self.status(), self.status(self.node))], [("done", None)] * 2)
        self.wait_cluster(self.rest)
        self.check_guests("solo")
        self.assertEqual((self.storages(self.first), self.storages(self.node)), ({"sh": None}, {"solo": self.node.name}))
        self.assertEqual(sorted(self.first.d.volids("sh")), sorted(left))
        self.assertEqual([row["node"] for row in self.first.d.get("/nodes")], [n.name for n in self.rest])
        self.assertEqual([row["node"] for row in self.node.d.get("/nodes")], [self.node.name])
        self.assertFalse(self.node.is_active("corosync") or os.path.exists(self.node.conf))
        self.first.d.alloc("sh", 999)
        self.node.d.alloc("solo", 999)
