#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A libvirt guest on a real Ceph cluster is backed up, running and stopped, restored onto Ceph, and cloned there."""
import unittest

from tests.lib.base.harness import main
from tests.lib.guests.backups import WithBackups
from tests.lib.guests.libvirtd import has_libvirt
from tests.lib.guests.moving import LOG
from tests.lib.storage.ceph import CephTest


@unittest.skipUnless(has_libvirt(), "needs root, libvirtd, virsh and qemu-system-x86_64")
class Rbd(WithBackups, CephTest):
    def test_from_ceph_and_back(self):
        self.add_rbd()
        volid = self.move(self.volid, "kube", delete=1)
        before = self.guest.confirmed()
        running = self.back_up()
        after = self.guest.confirmed() + 1
        self.virsh("destroy", "web")
        stopped = self.back_up()
        self.same(self.read(volid), self.read_file(self.file_of(stopped, "vda.qcow2")))
        self.virsh("undefine", "web")
        first, second = self.restore(running, "kube")
        self.assertTrue(before <= self.count_numbers(self.read(first)) <= after)
        self.same(self.read(first)[LOG:], self.data[LOG:])
        self.same(self.read(second), self.second_data)
        self.virsh("start", "web")
        self.domain_runs_on(first, second)

    def test_full_and_linked_clones(self):
        self.add_rbd()
        self.virsh("destroy", "web")
        expected = [self.read(self.volid), self.second_data]
        for volid in self.clone("web", "gold", storage="kube"):
            self.d.pvesm("template", volid)
        for name, options in (("full", {}), ("linked", {"linked": 1})):
            volids = self.clone("gold", name, **options)
            self.assertEqual([volid.startswith("kube:base-") for volid in volids], [name == "linked"] * 2)
            for volid, data in zip(volids, expected):
                self.same(self.read(volid), data)
            self.virsh("start", name)


if __name__ == "__main__":
    main()
