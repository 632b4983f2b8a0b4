#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Volume groups become managed. The nodes pass for Proxmox VE with the plugin; LVM's commands stand for its own code."""
import json
import os
import re

from tests.lab.labkit import cluster, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.lablvm import LvmWords

LOADED = json.dumps({"api": 15, "plugin": "0.7.0", "types": {"lvm": 1}, "problems": []})
CHECK = "/usr/share/storaged/pve-check"
NODES = (1, 2)


def install_plugin(case, n):
    case.must(n, f"mkdir -p {os.path.dirname(CHECK)} && cat > {CHECK} && chmod +x {CHECK}", stdin=f"#!/bin/sh\necho '{LOADED}'\n".encode())


class Keys(LvmWords, LabCase):
    """A group that Proxmox VE had before storaged came. The tests run in the order of their names."""
    KIND = "mk"
    UP = ("--nodes", "2", "--luns", "1", "--size", "256", "--lock", "none", "--cluster", "--storaged")
    LUN = san.device(1)

    def count_keys(self):
        return len(set(re.findall(r"^\s+(0x\w+)$", self.must(1, f"sg_turs -n 16 {self.LUN}; sg_persist -n -k {self.LUN}"), re.M)))

    def rechecks(self, n):
        return self.on(n, "test -e /etc/multipath/conf.d/storaged-recheck.conf")[0] == 0

    def restart(self, n):
        self.must(n, "f=/run/storaged.pid; kill $(cat $f); pidwait -F $f || true", timeout=120)
        cluster.start_storaged(self.lab, n)
        wait_until(lambda: self.on(n, f"pvesm list ibm && pvesm status --node n{3 - n}")[0] == 0, "the storage is active", 180, 1)

    def footprint(self):
        files = "find /etc/multipath /etc/lvm/*.conf -type f | sort | xargs md5sum"
        data = f"dd if={self.LUN} bs=1M count=8 iflag=direct status=none | md5sum"
        return self.count_keys(), [self.must(n, files) for n in NODES], self.must(1, data)

    def test_1_an_unmanaged_group_is_only_watched(self):
        self.must(1, f"vgcreate -qq ibm {self.LUN} && lvcreate -qq -y -an -Zn -L 4M -n vm-100-disk-0 ibm", timeout=120)
        for n in NODES:
            self.must(n, "touch /usr/sbin/qm")
            install_plugin(self, n)
        before = self.footprint()
        self.must(1, r"printf '\nlvm: ibm\n\tvgname ibm\n\tshared 1\n' >> /etc/pve/storage.cfg")
        for n in NODES:
            self.restart(n)
            self.must(n, "pvesm doctor; pvesm lun list; pvesm fencing list; pvesm guest list", timeout=240)
        plan = self.must(1, "pvesm manage ibm --dry-run", timeout=120)
        self.assertEqual(re.findall(r"node (\w+) registers", plan), ["n1", "n2"])
        self.assertEqual(self.footprint(), before)
        self.assertEqual(before[0], 0)

    def test_2_the_keys_come_and_go_with_the_management(self):
        self.must(1, "pvesm manage ibm", timeout=120)
        self.assertEqual(self.count_keys(), 2)
        wait_until(lambda: all(self.rechecks(n) for n in NODES), "recheck_wwid is on", 120, 1)
        self.as_node(1, "--clear")
        self.assertEqual(self.count_keys(), 0)
        self.restart(2)
        self.assertEqual(self.count_keys(), 1, "a node registers by itself")
        self.must(1, "pvesm unmanage ibm", timeout=120)
        self.assertEqual(self.count_keys(), 0)
        self.restart(2)
        self.assertEqual(self.count_keys(), 0)

    def as_node(self, n, change):
        self.must(n, f"""k=$(cat /run/storaged/reservation-key); d=/dev/$(ls /sys/block/$(basename $(realpath {self.LUN}))/slaves | head -n 1)
                         sg_turs -n 16 $d; sg_persist -n -o {change} --param-rk=$k $d""")

    def test_3_fencing_and_reservations_keep_the_keys(self):
        self.must(1, "echo 'fence-with-pve-ha: 1' > /etc/pve/cluster.cfg")
        wait_until(lambda: self.count_keys() == 2, "both nodes have registered", 120, 1)
        self.assertIn("keys stay", self.must(1, "pvesm unmanage ibm", timeout=120))
        self.must(1, "rm /etc/pve/cluster.cfg")
        self.as_node(1, "--reserve --prout-type=7")
        self.assertIn("so the node needs its key", self.must(1, "pvesm unmanage ibm 2>&1", timeout=120))
        self.assertEqual(self.count_keys(), 2)
        self.as_node(1, "--release --prout-type=7")
        self.must(1, "pvesm unmanage ibm", timeout=120)
        self.assertEqual(self.count_keys(), 0)

    def test_4_a_fence_by_hand_needs_no_earlier_keys(self):
        write = f"dd if=/dev/zero of={self.LUN} bs=4096 seek=65535 count=1 oflag=direct"
        self.must(1, "pvesm fence n2", timeout=300)
        self.assertEqual([self.on(n, write)[0] == 0 for n in NODES], [True, False])


class Manage(LvmWords, LabCase):
    KIND = "mg"
    UP = ("--nodes", "2", "--luns", "2", "--size", "512", "--lock", "dlm", "--storaged")

    def test_groups_with_locks(self):
        first, second = (os.path.basename(san.device(i)) for i in (1, 2))
        for n in NODES:
            self.must(n, "touch /usr/sbin/qm; sed -i /use_lvmlockd/d /etc/lvm/lvm*.conf")
            install_plugin(self, n)
        self.on_lun(1, NODES, f"pvesm vg add {first} --vgname ibm --locking dlm")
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

        self.on_lun(1, NODES, f"pvesm vg add {second} --vgname old --locking none")
        self.must(1, "pvesm add lvm old --vgname old && pvesm unmanage old && pvesm vg convert old --locking dlm", timeout=240)
        self.assertRegex(self.must(2, "cat /etc/pve/storage.cfg"), r"lvm: old\n(\t.*\n)*\tshared 1")
        self.assertEqual(self.must(2, "ls /etc/pve/priv/storaged/managed").split(), ["ibm", "old"])


if __name__ == "__main__":
    main()
