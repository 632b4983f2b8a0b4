#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""A linked clone with snapshots under Debian's AppArmor profiles: it starts, is exported, merges, migrates and fails over.

The tests are one story, and run in the order of their names."""
import json

from tests.lab.labkit import libvirt
from tests.lib.base.harness import main
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labdomain import PATIENCE, DomainWords
from tests.lib.lab.labha import HaWords

CLONE, DEVICE = "ibm:base-100-disk-0.qcow2/vm-101-disk-0.qcow2", "/dev/ibm/vm-101-disk-0.qcow2"
TEMPLATE = "/dev/ibm/base-100-disk-0.qcow2"
RULES = "/etc/apparmor.d/libvirt"
READ_LAYERS = "qemu-io -r -U -t none -c 'read -P 1 1M 4k' -c 'read -P 2 2M 4k'"  # of the template, and of the first snapshot


class AppArmor(DomainWords, HaWords, LabCase):
    KIND = "aa"
    UP = ("--nodes", "3", "--luns", "1", "--size", "2048", "--lock", "none", "--storaged", "--apparmor", "--memory", "768M")

    def sh(self, n, script):
        return self.must(n, "set -e; " + script, timeout=PATIENCE)

    def snapshots(self, n):
        return json.loads(self.sh(n, f"pvesm snapshot list {CLONE} --output-format json"))

    def test_1_it_starts(self):
        self.create_group("none")
        self.begin(watchdog_s=30)
        libvirt.up(self.lab, (1, 2))
        self.sh(1, "pvesm set ibm --thin 1 --thin-step 16; pvesm alloc ibm 100 '' 64M; pvesm activate ibm:vm-100-disk-0.qcow2")
        self.install_witness(1, "/dev/ibm/vm-100-disk-0.qcow2")
        self.sh(1, f"""qemu-io -c 'write -P 1 1M 4k' /dev/ibm/vm-100-disk-0.qcow2
                       pvesm deactivate ibm:vm-100-disk-0.qcow2
                       pvesm template ibm:vm-100-disk-0.qcow2
                       pvesm clone ibm:base-100-disk-0.qcow2 101
                       pvesm activate {CLONE}
                       qemu-io -c 'write -P 2 2M 4k' {DEVICE}""")
        self.define_domain(1, DEVICE)
        self.sh(1, "pvesm guest snapshot add web monday; pvesm guest snapshot add web tuesday; pvesm guest start web")
        self.domain_writes(1)
        layers = f"{TEMPLATE} /dev/ibm/snap_vm-101-*"
        self.assertEqual(self.sh(1, f"blockdev --getro {layers}").split(), ["1"] * 3)
        self.assertEqual(set(self.sh(1, f"grep -ho '/dev/dm-[^\"]*' {RULES}/*.files").split()),
                         set(self.sh(1, f"realpath {DEVICE} {layers}").split()))

    def test_2_it_is_exported(self):
        self.sh(1, "mke2fs -q -t ext4 -O ^has_journal -N 64 /run/scratch 2G; mount -o loop /run/scratch /var/lib/libvirt/images")
        self.sh(1, f"pvesm guest export web /var/lib/libvirt/images/export; {READ_LAYERS} /var/lib/libvirt/images/export/*.qcow2")
        self.domain_writes(1)

    def test_3_a_merge_is_refused_in_time_if_the_rules_are_read_only(self):
        before = self.snapshots(1)
        self.sh(1, f"mount --bind -o ro {RULES} {RULES}")
        self.addCleanup(self.sh, 1, f"umount {RULES}")
        self.refused(1, "pvesm guest snapshot remove web monday", "AppArmor rules")
        self.assertEqual(self.snapshots(1), before)
        self.domain_writes(1)

    def test_4_a_lower_layer_merges_after_the_export(self):
        self.sh(1, f"grep deny.*$(realpath /dev/ibm/snap_vm-101-disk-0_monday.qcow2) {RULES}/*.files")
        self.sh(1, "pvesm guest snapshot remove web monday; pvesm guest snapshot add web wednesday")
        self.domain_writes(1)

    def test_5_the_top_layer_merges_after_a_migration(self):
        self.sh(1, "pvesm guest migrate web n2 --online")
        self.domain_writes(2)
        self.sh(2, "pvesm guest snapshot remove web wednesday")
        self.domain_writes(2)
        self.assertEqual([row["name"] for row in self.snapshots(2)], ["tuesday"])

    def test_6_it_fails_over(self):
        self.sh(2, "pvesm ha add vm:web; until pvesm ha status | grep -F 'vm:web (n2, started)'; do sleep 2; done")
        self.fault("power-cut", 2)
        self.domain_writes(1)
        self.sh(1, f"{READ_LAYERS} {DEVICE}")


if __name__ == "__main__":
    main()
