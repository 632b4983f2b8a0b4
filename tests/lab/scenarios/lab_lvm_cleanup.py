#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What is cleaned up in a volume group without a lock manager, also after a crash."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from harness import main, wait_until
from labthin import MIB, PATIENCE, ThinCase
from labkit import san


class Cleanup(ThinCase):
    KIND = "cu"
    UP = ("--nodes", "1", "--luns", "1", "--size", "512", "--lock", "none", "--storaged", "--unmap")

    def setUp(self):
        if self.on(1, "grep -q 'lvm: ibm' /etc/pve/storage.cfg")[0] != 0:
            self.sh(f"vgcreate -q ibm {san.device(1)}; pvesm add lvm ibm --vgname ibm --shared 1")

    def sh(self, script):
        return self.run_on(1, script)

    def active_volume(self, vmid):
        """Returns the volume and the name of its device."""
        volume = self.alloc(1, vmid)
        self.addCleanup(self.sh, f"pvesm deactivate {volume}; pvesm free {volume}")
        self.sh(f"pvesm activate {volume}")
        return volume, f"ibm-vm--{vmid}--disk--0"

    def wait_resumed(self, device):
        wait_until(lambda: self.sh(f"dmsetup info -c --noheadings -o suspended {device}") == "Active", f"{device} is resumed", PATIENCE, 1)

    def test_a_device_that_was_suspended_before_the_commit_keeps_its_size(self):
        volume, device = self.active_volume(100)
        self.sh(f"dmsetup table {device} | sed 's/^0 16384 /0 32768 /' | dmsetup load {device}; dmsetup suspend {device}")
        self.restart(1)
        self.wait_resumed(device)
        self.assertEqual(self.device_size(1, volume), 8 * MIB)

    def test_a_suspended_device_is_reported_and_resumed_when_a_leftover_mark_goes(self):
        _, device = self.active_volume(101)
        self.sh(f"dmsetup suspend {device}")
        self.wait_for_problem(1, "VOLUME_SUSPENDED", "lvchange --refresh ibm/vm-101-disk-0")
        self.sh("touch /etc/pve/priv/storaged/vg-writers/ibm@n1; pvesm set ibm --content images,rootdir")  # a plain directory reports no marks
        self.wait_resumed(device)
        self.assertNotIn("VOLUME_SUSPENDED", self.on(1, "pvesm doctor", timeout=PATIENCE)[1])


if __name__ == "__main__":
    main()
