# SPDX-License-Identifier: GPL-2.0-or-later
"""Two nodes, each with a real libvirtd, and a guest on a shared directory."""
import os
import pathlib
import shutil
import tempfile
from cluster import ClusterTest
from harness import wait_until
from libvirtd import Libvirtd

DOMAIN = """<domain type='qemu'>
  <name>{name}</name>
  <memory unit='MiB'>{mib}</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type='file' device='disk'>
      <driver name='qemu' type='raw' cache='none'/><source file='{disk}'/><target dev='vda' bus='virtio'/>
    </disk>
    <memballoon model='none'/>{devices}
  </devices>{more}
</domain>"""


class Migrating(ClusterTest):
    n_nodes = 2

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cache = tempfile.mkdtemp(prefix="storaged-libvirt-")
        cls.addClassCleanup(shutil.rmtree, cls.cache)

    def setUp(self):
        super().setUp()
        self.libvirtds, self.volids = {}, {}
        self.n1, self.n2 = self.start_all()
        os.makedirs(pool := os.path.join(self.tmp, "pool"))
        self.n1.d.post("/storage", type="dir", storage="pool", path=pool, shared=1)
        wait_until(lambda: "pool" in [r["storage"] for r in self.n2.d.get("/storage")], "n2 sees the storage")
        self.wait_linked()
        for n in self.nodes:
            self.libvirtds[n] = Libvirtd(n.root, n.id, self.cache, ("ip", "netns", "exec", n.name))
            self.addCleanup(self.libvirtds[n].end)
            self.libvirtds[n].start()

    def wait_linked(self):
        for n, m in ((self.n1, self.n2), (self.n2, self.n1)):
            wait_until(lambda n=n, m=m: n.d.request("GET", f"/nodes/{m.name}/workers").status == 200, f"{n.name} can ask {m.name}")

    def virsh(self, node, *words, check=True):
        return self.libvirtds[node].virsh(*words, check=check)

    def add_guest(self, name="web", verb="define", mib=32, devices="", more=""):
        self.volids[name] = self.n1.d.alloc("pool", 100 + len(self.volids), size="16M")
        xml = pathlib.Path(self.tmp, name + ".xml")
        xml.write_text(DOMAIN.format(name=name, mib=mib, disk=self.n1.d.path(self.volids[name]), devices=devices, more=more))
        self.virsh(self.n1, verb, str(xml))

    def states(self, name="web"):
        return [self.virsh(n, "domstate", name, check=False).out.strip() for n in self.nodes]

    def held(self, name="web"):
        rows = self.n2.d.get(self.n2.d.at("pool", "/holders"), volume=self.volids[name])
        return [(r["node"], r["exclusive"]) for r in rows if r["what"] == "lease"]

    def wait_settled(self):
        for n in self.nodes:
            wait_until(lambda n=n: not n.d.get("/nodes/localhost/guests/migrations"), f"{n.name} has no journal", 90, 0.1)
        wait_until(lambda: not self.n1.d.get("/cluster/migrate"), "no ticket is left", 60, 0.1)

    def assert_runs_on(self, node, name="web"):
        """It runs there, is not even defined on the other node, and only that node holds its disk."""
        self.wait_settled()
        self.assertEqual(self.states(name), ["running" if n is node else "" for n in self.nodes])
        self.assertEqual(self.held(name), [(node.name, 1)])
