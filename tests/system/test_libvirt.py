#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Two real libvirtd with QEMU (TCG), the hook where an administrator puts it: it is libvirt that calls it, as guests are started,
refused, live-migrated, fail to migrate, and end."""
import os
import sys
import unittest
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
from cluster import ClusterTest, cluster_is_possible
from harness import IS_ASAN, main, wait_until
from libvirtd import Libvirtd, has_libvirt

DOMAIN = """<domain type='qemu'>
  <name>web</name>
  <uuid>9f0e0f5e-1111-4222-8333-444455556666</uuid>
  <memory unit='MiB'>64</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type='file' device='disk'>
      <driver name='qemu' type='raw' cache='none'/><source file='{disk}'/><target dev='vda' bus='virtio'/>
    </disk>
    <memballoon model='none'/>
  </devices>
</domain>"""


@unittest.skipUnless(cluster_is_possible() and has_libvirt(), "needs root, corosync, libvirtd, virsh and qemu-system-x86_64")
@unittest.skipIf(IS_ASAN, "not under a sanitizer")
class Libvirt(ClusterTest):
    n_nodes = 2

    def setUp(self):
        super().setUp()
        self.libvirtds = {}
        self.cache = os.path.join(self.tmp, "cache")  # of what QEMU can do: found out once
        os.makedirs(self.cache)
        self.n1, self.n2 = self.start_all()
        pool = os.path.join(self.tmp, "pool")
        os.makedirs(pool)
        self.n1.d.post("/storage", type="dir", storage="pool", path=pool, shared=1)
        wait_until(lambda: "pool" in [r["storage"] for r in self.n2.d.get("/storage")], "n2 sees the storage")
        for n, m in ((self.n1, self.n2), (self.n2, self.n1)):
            wait_until(lambda n=n, m=m: n.d.request("GET", f"/nodes/{m.name}/workers").status == 200, f"{n.name} can ask {m.name}")
        self.volid = self.n1.d.alloc("pool", 100, size="16M")
        self.domain = os.path.join(self.tmp, "web.xml")
        with open(self.domain, "w", encoding="utf-8") as f:
            f.write(DOMAIN.format(disk=self.n1.d.path(self.volid)))
        for n in self.nodes:
            self.libvirtds[n] = Libvirtd(n.root, n.id, self.cache, ("ip", "netns", "exec", n.name))
            self.addCleanup(self.libvirtds[n].end)
            self.libvirtds[n].start()

    def virsh(self, node, *words, check=True):
        return self.libvirtds[node].virsh(*words, check=check)

    def migrate(self, source, target, path, check=True):
        """By virsh, which speaks to both; the guest's memory goes over a Unix socket of the target. libvirt takes a directory for
        another one on each machine, which it is not here: `--unsafe` says so."""
        return self.virsh(source, "migrate", "--live", "--unsafe", "--undefinesource", "web", self.libvirtds[target].uri, f"unix://{path}",
                          check=check)

    def held(self):
        """[(node, alone)]: what another node is told."""
        rows = self.n2.d.get(self.n2.d.at("pool", "/holders"), volume=self.volid)
        return [(r["node"], r["exclusive"]) for r in rows if r["what"] == "lease"]

    def wait_held(self, *expected):
        wait_until(lambda: self.held() == list(expected), f"held by {expected}", 60, 0.05)
        tickets = os.path.join(self.shared, "priv/storaged/tickets")
        wait_until(lambda: not os.listdir(tickets), "no hand-over is under way", 60, 0.05)

    def test_libvirt_calls_the_hook(self):
        n1, n2 = self.n1, self.n2
        self.virsh(n1, "create", self.domain)
        self.assertEqual(self.held(), [("n1", 1)])
        r = self.virsh(n2, "create", self.domain, check=False)
        self.assertNotEqual(r.rc, 0)
        self.assertIn("n1", r.err)
        self.assertEqual(self.held(), [("n1", 1)])

        self.libvirtds[n1].stop()
        self.libvirtds[n1].start()
        self.assertIn("running", self.virsh(n1, "domstate", "web").out)
        self.assertEqual(self.held(), [("n1", 1)], "reconnect")

        self.migrate(n1, n2, os.path.join(self.tmp, "memory"))
        self.wait_held(("n2", 1))
        self.assertIn("running", self.virsh(n2, "domstate", "web").out)
        self.assertNotEqual(self.virsh(n1, "domstate", "web", check=False).rc, 0)

        # The target can't listen there: it has been prepared by then, and all is taken back.
        r = self.migrate(n2, n1, os.path.join(self.tmp, "no/such/folder/memory"), check=False)
        self.assertNotEqual(r.rc, 0)
        self.wait_held(("n2", 1))
        self.assertIn("running", self.virsh(n2, "domstate", "web").out)

        self.migrate(n2, n1, os.path.join(self.tmp, "memory-back"))
        self.wait_held(("n1", 1))
        self.virsh(n1, "destroy", "web")
        self.wait_held()


if __name__ == "__main__":
    main(namespace=True)
