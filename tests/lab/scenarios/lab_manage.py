#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Volume groups with DLM locks become managed. The nodes pass for Proxmox VE with the plugin; LVM's commands stand for its own code."""
import json
import os

from tests.lab.labkit import san
from tests.lib.base.harness import main
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.lablvm import LvmWords

LOADED = json.dumps({"api": 15, "plugin": "0.6.0", "types": {"lvm": 1}, "problems": []})
CHECK = "/usr/share/storaged/pve-check"
NODES = (1, 2)


class Manage(LvmWords, LabCase):
    KIND = "mg"
    UP = ("--nodes", "2", "--luns", "2", "--size", "512", "--lock", "dlm", "--storaged")

    def test_groups_with_locks(self):
        first, second = (os.path.basename(san.device(i)) for i in (1, 2))
        for n in NODES:
            self.must(n, "touch /usr/sbin/qm; sed -i /use_lvmlockd/d /etc/lvm/lvm*.conf")
            self.must(n, f"mkdir -p {os.path.dirname(CHECK)} && cat > {CHECK} && chmod +x {CHECK}", stdin=f"#!/bin/sh\necho '{LOADED}'\n".encode())
        self.on_lun(1, NODES, f"pvesm lun create-vg {first} --vgname ibm --locking dlm")
        self.must(2, "lvcreate -qq -y -L 4M -n vm-100-disk-0 ibm", timeout=120)
        self.assertEqual(self.active(2), ["vm-100-disk-0"])
        self.must(1, "pvesm add lvm ibm --vgname ibm", timeout=120)
        self.assertEqual(self.active(2), [])

        self.must(1, "pvesm activate ibm:vm-100-disk-0 && pvesm unmanage ibm", timeout=120)
        self.assertEqual(self.active(1), [])
        self.must(2, "for i in 1 2; do lvcreate -qq -y -L 4M -n vm-100-disk-$i ibm; done; pvesm activate ibm:vm-100-disk-0", timeout=120)
        self.refused(1, "pvesm activate ibm:vm-100-disk-1", "active on another node")
        said = self.must(2, "pvesm manage ibm 2>&1 3< /dev/ibm/vm-100-disk-2", timeout=120)
        self.assertIn("ibm:vm-100-disk-2 stays active", said)
        self.assertEqual(self.active(2), ["vm-100-disk-0", "vm-100-disk-2"])
        self.must(1, "pvesm activate ibm:vm-100-disk-1", timeout=120)

        self.on_lun(1, NODES, f"pvesm lun create-vg {second} --vgname old --locking none")
        self.must(1, "pvesm add lvm old --vgname old && pvesm unmanage old && pvesm vg convert old --locking dlm", timeout=240)
        self.assertRegex(self.must(2, "cat /etc/pve/storage.cfg"), r"lvm: old\n(\t.*\n)*\tshared 1")
        self.assertEqual(self.must(2, "ls /etc/pve/priv/storaged/managed").split(), ["ibm", "old"])


if __name__ == "__main__":
    main()
