#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm guest migrate` between two real libvirtd."""
import os
import sys
import unittest
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from cluster import cluster_is_possible
from harness import IS_ASAN, main
from libvirtd import has_libvirt
from migrating import Migrating


@unittest.skipUnless(cluster_is_possible() and has_libvirt(), "needs root, corosync, libvirtd, virsh and qemu-system-x86_64")
@unittest.skipIf(IS_ASAN, "not under a sanitizer")
class GuestMigrate(Migrating):
    def test_a_guest_moves_offline_and_online(self):
        n1, n2 = self.n1, self.n2
        self.add_guest()
        self.virsh(n1, "autostart", "web")
        n1.d.pvesm("guest", "migrate", "web", "n2")
        self.assertEqual(self.states(), ["", "shut off"])
        self.virsh(n2, "start", "web")
        self.assertIn(", encrypted", n1.d.pvesm("guest", "migrate", "web", "n1", "--online").out)
        self.assert_runs_on(n1)
        self.assertIn("not encrypted", n1.d.pvesm("guest", "migrate", "web", "n2", "--online", "--migration_type", "insecure").out)
        self.assert_runs_on(n2)
        self.assertEqual(self.virsh(n2, "list", "--autostart", "--name").out.split(), ["web"])


if __name__ == "__main__":
    main()
