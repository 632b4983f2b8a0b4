#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""The recorded calls of Proxmox VE, through the plugin under perl -T, against three daemons: each step leaves the right holders."""
import unittest

from tests.lib.base.harness import main, needs_program
from tests.lib.cluster.cluster import cluster_is_possible
from tests.lib.proxmox import pvereplay
from tests.lib.proxmox.pveplugin import needs_perl


@needs_perl()
@needs_program("qemu-system-x86_64")
@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class Recorded(pvereplay.Replay):
    def test_live_migration_and_its_endings(self):
        self.play("migration")

    def test_migration_with_local_disks_and_backup(self):
        self.play("local-disks")

    def test_resize_move_and_offline_migration(self):
        self.play("disks")

    def test_snapshots_clones_and_containers(self):
        for name in ("snapshots", "clones", "containers"):
            self.play(name)

    def test_chain_of_a_running_guest(self):
        self.play("chains")

    def test_what_a_running_guest_has_let_go_is_freed(self):
        self.play("running")

    def test_recovery_from_a_dead_node(self):
        self.play("recovery")

    def test_a_daemon_is_killed_after_each_call(self):
        self.after_call = self.restart
        for name in ("migration", "local-disks", "chains"):
            self.play(name)


if __name__ == "__main__":
    main(namespace=True)
