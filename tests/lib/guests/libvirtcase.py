# SPDX-License-Identifier: GPL-2.0-or-later
"""Two nodes with a real libvirtd each, and the guest `web` on a shared directory."""
import os
import pathlib
import unittest
import zlib

from tests.lib.base.harness import IS_ASAN, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.guests.libvirtd import Libvirtd, has_libvirt
from tests.lib.storage.hangfs import LinkFs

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
# The nodes share one list of processes: this tells a storaged which QEMU is its own.
OF_NODE = "<commandline xmlns='http://libvirt.org/schemas/domain/qemu/1.0'><env name='STORAGED_ROOT' value='{root}'/></commandline>"


@unittest.skipUnless(cluster_is_possible() and has_libvirt(), "needs root, corosync, libvirtd, virsh and qemu-system-x86_64")
@unittest.skipIf(IS_ASAN, "not under a sanitizer")
class LibvirtCase(ClusterTest):
    n_nodes = 2

    def setUp(self):
        super().setUp()
        self.libvirtds = {}
        self.detour = LinkFs(self.tmp + "/mounts/detour", self.tmp)  # before the nodes, which have their own mounts
        self.addCleanup(self.detour.close)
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
            self.libvirtds[n] = Libvirtd(n.root, n.id, wrapper=("ip", "netns", "exec", n.name))
            self.addCleanup(self.libvirtds[n].end)
            self.libvirtds[n].start()

    def virsh(self, node, *words, check=True):
        return self.libvirtds[node].virsh(*words, check=check)

    def variant(self, node, name, disk, *changes):
        """The file of another guest, whose process its node can see."""
        text = DOMAIN.format(disk=disk).replace("</domain>", OF_NODE.format(root=node.root) + "</domain>")
        if name != "web":
            text = text.replace(">web<", f">{name}<").replace("9f0e0f5e", f"{zlib.crc32(name.encode()):08x}")
        for old, new in changes:
            text = text.replace(old, new)
        pathlib.Path(self.tmp, "variant.xml").write_text(text)
        return self.tmp + "/variant.xml"

    def start_defined(self):
        """Returns the file of its definition."""
        self.virsh(self.n1, "define", self.variant(self.n1, "web", self.n1.d.path(self.volid), ("</os>", "</os><features><acpi/></features>")))
        self.virsh(self.n1, "start", "web", "--paused")
        leases = pathlib.Path(self.shared, "priv/storaged/leases/pool")
        wait_until(lambda: any("followed" in p.read_text() for p in leases.glob("*raw")), "it is followed")
        return pathlib.Path(self.n1.root, "etc/libvirt/qemu/web.xml")
