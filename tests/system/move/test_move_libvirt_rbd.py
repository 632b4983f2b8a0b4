#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest of a real libvirtd moves to a real Ceph cluster and back."""
import os
import sys
import unittest
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from ceph import CephTest
from harness import main
from libvirtd import has_libvirt
from libvirtguest import WithLibvirt


@unittest.skipUnless(has_libvirt(), "needs root, libvirtd, virsh and qemu-system-x86_64")
class Rbd(WithLibvirt, CephTest):
    def test_to_ceph_and_back(self):
        self.add_rbd()
        os.truncate(self.d.path(self.volid), len(self.data) + 512)  # no storage allocates this size
        volid = self.move(self.boot(self.volid), "kube", delete=1)
        self.domain_runs_on(volid)
        self.assertEqual(("<slice " in self.virsh("dumpxml", "web"), "<slice " in self.stored()), (True, False))
        self.power_off(volid)
        self.virsh("start", "web")
        self.domain_runs_on(volid)
        volid = self.move(volid, "two", delete=1)
        self.domain_runs_on(volid)
        self.assertNotIn("<auth", self.stored())
        self.power_off(volid)


if __name__ == "__main__":
    main()
