#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Guests cache all tables of a large thin disk without a setting: after their start, a snapshot and a migration (decision 0112)."""
import itertools
import re

from tests.lab.labkit import libvirt
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labthin import CLUSTER, PATIENCE, ThinCase

BEFORE_THE_NEXT_CHECK = 20  # seconds; the routine check of a disk's cache comes once a minute
FULL, PARTIAL = 128, 4  # KiB: QEMU loads whole tables only into a cache that has room for all of them


class Tuning(ThinCase):
    KIND = "tt"
    UP = ("--nodes", "2", "--luns", "1", "--size", "2048", "--lock", "none", "--cluster", "--storaged")
    STEP = 96  # large enough that each layer gets its tables at once

    def setUp(self):
        super().setUp()
        self.gibs = itertools.count(1)

    def wait_for_caches(self, guest, expected, is_libvirt=False):
        """Waits until a read of a new place loads so many KiB of tables from each layer."""
        def count():
            devices = f"/dev/ibm/*{guest.volume.split(':')[1].removesuffix('.qcow2')}*"
            sectors = self.run_on(guest.n or 1, f"for d in {devices}; do awk '{{ print $3 }}' /sys/block/$(basename $(realpath $d))/stat; done")
            return [int(word) // 2 for word in sectors.split()]

        def load_table():
            before, read = count(), f'"read -q {(next(self.gibs) << 30) + CLUSTER} 4k"'
            if is_libvirt:
                self.run_on(1, f"virsh qemu-monitor-command {guest.name} --hmp 'qemu-io -d virtio-disk0/virtio-backend {read}'")
            else:
                guest.qmp("human-monitor-command", **{"command-line": "qemu-io virtio0 " + read})
            return [now - then for now, then in zip(count(), before)]

        wait_until(lambda: load_table() == expected, f"tables are loaded in pieces of {expected} KiB", PATIENCE, 2)

    def test_after_an_upgrade_a_snapshot_and_a_migration(self):
        self.restart(1, "thin.tune=error:5")
        guest = self.filler(100, 1, size="260G")
        guest.start(1)
        self.wait_for_caches(guest, [PARTIAL])
        self.restart(1)
        self.wait_for_caches(guest, [FULL])
        self.run_on(1, f"pvesm snapshot add {guest.volume} first")
        self.wait_for_caches(guest, [FULL] * 2)
        self.run_on(1, f"pvesm migrate prepare {guest.volume} --target n2")
        self.run_on(2, f"pvesm activate {guest.volume}")
        guest.start(2, "-incoming tcp:0:4444")
        guest.qmp("migrate", uri="tcp:10.77.1.2:4444")
        guest.wait_state("postmigrate")
        guest.end()
        guest.n = 2
        self.run_on(1, f"pvesm migrate commit {guest.volume}")
        self.wait_for_caches(guest, [FULL] * 2)
        guest.finish()

    def test_the_administrators_size_outlasts_a_snapshot(self):
        guest = self.filler(101, 1, size="260G", options=",l2-cache-size=1M")
        guest.start(1)
        guest.wait_done()
        self.run_on(1, f"pvesm snapshot add {guest.volume} first")
        self.wait_for_caches(guest, [PARTIAL] * 2)
        guest.finish()

    def test_under_libvirt(self):
        libvirt.up(self.lab)
        guest = self.filler(102, 1, size="260G")
        self.run_on(1, f"virsh -q create {guest.domain()}")
        self.addCleanup(self.run_on, 1, f"virsh destroy {guest.name}")
        self.wait_for_caches(guest, [FULL], is_libvirt=True)
        self.run_on(1, f"pvesm snapshot add {guest.volume} first")
        self.wait_for_caches(guest, [FULL] * 2, is_libvirt=True)
        self.run_on(1, f"pvesm snapshot remove {guest.volume} first")
        self.wait_for_caches(guest, [FULL], is_libvirt=True)

    def test_a_disk_that_outgrows_the_cache_of_its_xml_is_tuned_at_once(self):
        libvirt.up(self.lab)
        guest = self.filler(103, 1, size="260G")
        cache = re.search("<metadata_cache>.*</metadata_cache>", self.run_on(1, f"pvesm guest disk-xml {guest.volume}"), re.S)[0]
        self.run_on(1, f"virsh -q create {guest.domain(cache=cache)}")
        self.addCleanup(self.run_on, 1, f"virsh destroy {guest.name}")
        self.wait_for_caches(guest, [FULL], is_libvirt=True)
        self.run_on(1, f"pvesm resize {guest.volume} 400G")
        self.within(BEFORE_THE_NEXT_CHECK, lambda: self.wait_for_caches(guest, [FULL], is_libvirt=True), "whole tables")


if __name__ == "__main__":
    main()
