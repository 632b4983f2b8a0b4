#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A node leaves with guests of a real libvirt, which are linked clones of a template that the other side needs, too."""
import os
import re
import unittest
from pathlib import Path

from tests.lib.base.harness import IS_ASAN, main, qemu_reads, qemu_write, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.separating import PATIENCE, SeparateTest
from tests.lib.guests.libvirtd import Libvirtd, has_libvirt

DOMAIN = """<domain type='qemu' xmlns:q='http://libvirt.org/schemas/domain/qemu/1.0'>
<name>{}</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os><devices>
<disk type='file'><driver type='qcow2'/><source file='{}'/><target dev='vda'/></disk><memballoon model='none'/></devices>
<q:commandline><q:env name='STORAGED_ROOT' value='{}'/></q:commandline></domain>"""
BLOCK, GOLD = 1 << 16, 7


@unittest.skipUnless(clusterfs_is_possible() and has_libvirt() and not IS_ASAN, "needs root, Corosync, FUSE and libvirtd, and no sanitizer")
class WithLibvirt(SeparateTest):
    n_nodes = 2

    def setUp(self):
        super().setUp()
        self.begin()
        self.libvirtds = {n: Libvirtd(n.root, i, wrapper=n.in_network()) for i, n in enumerate(self.nodes, 1)}
        for libvirtd in self.libvirtds.values():
            self.addCleanup(libvirtd.end)
            libvirtd.start()
        self.homes = {"web": self.node, "db": self.node, "shop": self.first}
        qemu_write(self.node.d.path(volume := self.node.d.alloc("sh", 100, format="qcow2")), GOLD, 0, BLOCK, "qcow2")
        self.node.d.pvesm("template", volume)
        self.gold = volume.replace("vm-", "base-")
        for vmid, (name, n) in enumerate(self.homes.items(), 101):
            n.d.pvesm("clone", self.gold, str(vmid))
            self.define_domain(n, name, n.d.get(n.d.at("sh", f"/content?vmid={vmid}"))[0]["volid"])
            self.virsh(name, "start")
        self.put(1)
        self.node.d.pvesm("guest", "snapshot", "add", "db", "monday")
        self.put(2)

    def define_domain(self, n, name, volume):
        Path(self.tmp, "domain.xml").write_text(DOMAIN.format(name, n.d.path(volume), n.root))
        self.libvirtds[n].virsh("define", self.tmp + "/domain.xml")

    def virsh(self, name, verb, *words):
        return self.libvirtds[self.homes[name]].virsh(verb, name, *words).out.strip()

    def put(self, pattern):
        for name in self.homes:
            self.virsh(name, "qemu-monitor-command", "--hmp",
                       f'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "write -f -P {pattern} {BLOCK} {BLOCK}"')

    def check_stopped(self, name, storage, pattern):
        path = self.virsh(name, "domblklist").split()[-1]
        self.assertIn(f"/mnt/pve/{storage}/", path)
        self.assertTrue(qemu_reads(path, GOLD, 0, BLOCK, "qcow2") and qemu_reads(path, pattern, BLOCK, BLOCK, "qcow2"), name)

    def check_all(self, storage, pattern):
        for name, n in self.homes.items():
            self.virsh(name, "destroy")
            self.check_stopped(name, storage if n is self.node else "sh", pattern)
        self.node.d.pvesm("guest", "snapshot", "rollback", "db", "monday")
        self.check_stopped("db", storage, 1)
        for name in self.homes:
            self.virsh(name, "start")

    def move(self):
        self.assertEqual([row["code"] for row in self.plan()["blockers"]], ["SNAPSHOTS"])
        self.virsh("db", "destroy")
        for phase in "prepare", "move":
            self.separate(phase)
        self.virsh("db", "start")
        self.put(3)

    def try_a_target_for_root_only(self):
        conf, folder = self.node.path("etc/libvirt/qemu.conf"), self.node.path("mnt/pve/solo")
        before = conf.read_text()
        conf.write_text('user = "daemon"\n')
        folder.mkdir(0o700)
        self.assertIn("QEMU's user can't open", str(self.plan()["blockers"]))
        folder.chmod(0o755)
        self.assertNotIn("QEMU's user", str(self.plan()["blockers"]))
        conf.write_text(before)

    def lock_qemu_out(self):
        """Root can still open the copy."""
        self.virsh("db", "destroy")
        xml, file = self.virsh("db", "dumpxml"), Path(self.tmp, "db.xml")
        file.write_text(xml.replace("</devices>", "</devices><seclabel type='static' model='dac'><label>+1:+1</label></seclabel>"))
        self.libvirtds[self.node].virsh("define", str(file))
        self.node.path("mnt/pve/solo/images/102").chmod(0o700)
        self.refuses("verify", "QEMU's user 1 may not open")
        self.node.path("mnt/pve/solo/images/102").chmod(0o755)
        file.write_text(xml)
        self.libvirtds[self.node].virsh("define", str(file))
        self.virsh("db", "start")

    def add_secrets(self):
        """Of two pools of the cluster, and one of the site. A guest borrows one of the former."""
        file, libvirtd = Path(self.tmp, "secret.xml"), self.libvirtds[self.node]
        with open(self.first.d.config, "a", encoding="ascii") as f:
            f.writelines(f"\nrbd: {name}\n\tmonhost 10.77.0.1\n\tpool {name}\n\tnodes n1\n\tdisable\n" for name in ("pool", "lent"))
        for usage in "storaged-pool", "storaged-pool@vms", "storaged-lent", "site":
            file.write_text(f"<secret private='yes'><usage type='ceph'><name>{usage}</name></usage></secret>")
            libvirtd.virsh("secret-define", str(file))
        file.write_text("<disk type='network'><source protocol='rbd' name='own/data'><host name='10.77.0.1'/></source><target dev='vdb'/>"
                        "<auth username='a'><secret type='ceph' usage='storaged-lent'/></auth></disk>")
        libvirtd.virsh("attach-device", "gold", str(file), "--config")

    def test_the_guests_of_both_sides_start_with_their_data(self):
        self.define_domain(self.node, "gold", self.gold)
        self.try_a_target_for_root_only()
        self.move()
        self.separate("detach")
        self.revoke()
        self.lock_qemu_out()
        self.add_secrets()
        for phase in "verify", "isolate":
            self.separate(phase)
        wait_until(lambda: self.status(self.node)["state"] == "done", "the node has run its steps", PATIENCE, 0.1)
        self.assertEqual(sorted(re.findall(r"ceph (\S+)", self.libvirtds[self.node].virsh("secret-list").out)), ["site", "storaged-lent"])
        self.libvirtds[self.node].virsh("detach-disk", "gold", "vdb", "--config")
        self.check_all("solo", 3)
        for n in self.nodes:
            self.assertNotRegex(n.d.pvesm("doctor", check=False).out, "GUEST_|LEASE_|MISSING")
            self.assertEqual(n.d.pvesm("guest", "list").err, "")
        self.assertEqual(len(os.listdir(self.first.pve + "/priv/storaged/domains")), 1)
        self.first.d.pvesm("clone", self.gold, "101")

    def test_an_abort_brings_the_newer_data_back(self):
        self.move()
        self.refuses("abort", "snapshots")
        self.virsh("db", "destroy")
        self.separate("abort")
        self.virsh("db", "start")
        self.check_all("sh", 3)


if __name__ == "__main__":
    main(namespace=True)
