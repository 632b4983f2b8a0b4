#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""LUNs that can't fence or that forget a fence: a foreign key, a second head, an unmapped path, a retired array.

The tests run in the order of their names.
"""
import json

from tests.lab.labkit import cluster, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL, LUN
from tests.lib.lab.labha import HaWords

ARRAY = "iscsiadm -m node -T iqn.2026-01.lab:array -p 10.77.2.201:3260 -I other"
# Another machine is one more initiator name, which logs in, runs sg_persist, and leaves.
STRANGER = f"""iscsiadm -m iface -I other > /dev/null 2>&1 || {{ iscsiadm -m iface -I other -o new
    iscsiadm -m iface -I other -o update -n iface.initiatorname -v iqn.2026-01.lab:backup; }}
{ARRAY} -o new && {ARRAY} -l || exit
s=$(dirname $(grep -l lab:backup /sys/class/iscsi_session/*/initiatorname))
until d=/dev/$(ls $s/device/target*/*:1/block) && [ -b $d ]; do sleep 0.5; done
sg_turs -n 16 $d; sg_persist -n -o --register-ignore --param-sark=0x123abc $d && {ARRAY} -u && {ARRAY} -o delete"""


class Luns(HaWords, LabCase):
    KIND = "fl"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "none", "--cluster", "--storaged")

    def finding(self, code, n=1):
        rows = json.loads(self.on(n, "pvesm doctor --output-format json 2> /dev/null", timeout=240)[1])
        return next((row["summary"] for row in rows if row["code"] == code), None)

    def clear_lun(self):
        """As an array without APTPL does when it restarts."""
        self.must(1, f"""k=$(cat /run/storaged/reservation-key); d=/dev/$(ls /sys/block/$(basename $(realpath {LUN}))/slaves | head -n 1)
                         sg_turs -n 16 $d; sg_persist -n -o --clear --param-rk=$k $d""")

    def test_1_a_good_lun_can_fence(self):
        wait_until(lambda: all(self.on(1, f"pvesm status --node n{n}")[0] == 0 for n in ALL), "n1 reaches all nodes", 180, 1)
        self.on_lun(1, ALL, f"pvesm vg add {san.wwid(1)} --vgname ibm")
        self.must(1, "pvesm add lvm ibm --vgname ibm", timeout=300)
        wait_until(lambda: len(set(self.keys())) == 3, "all nodes have a key", 120, 1)
        self.assertIsNone(self.finding("STORAGE_CANNOT_FENCE"))
        self.clear_lun()
        self.assertIsNone(self.finding("STORAGE_CANNOT_FENCE"), "a fence would have the nodes register again")
        self.must(2, "f=/run/storaged.pid; kill $(cat $f); pidwait -F $f || true", timeout=120)
        self.assertIn("would also lock out node 'n2'", self.finding("STORAGE_CANNOT_FENCE"))
        cluster.start_storaged(self.lab, 2)
        wait_until(lambda: self.finding("STORAGE_CANNOT_FENCE") is None, "n2 can register again", 180, 2)

    # Guarantee: one-writer
    def test_2_a_reservation_that_has_gone_is_restored(self):
        self.must(1, "pvesm fence n3", timeout=240)
        self.clear_lun()
        wait_until(lambda: self.fencing()["n3"]["storages"][0].get("restored"), "the fence is restored", 240, 2)
        self.assertEqual([self.writable_paths(n) for n in ALL], [4, 4, 0])
        self.assertIn("had lost the fence", self.finding("FENCE_RESTORED", 2))

    def test_3_unfence_admits_a_node_while_another_stays_fenced(self):
        self.must(1, "pvesm fence n2 && pvesm unfence n3 --force", timeout=240)
        self.assertEqual([self.writable_paths(n) for n in ALL], [4, 0, 4])
        key = self.must(3, "until cat /run/storaged/reservation-key; do sleep 1; done 2> /dev/null", timeout=120)
        wait_until(lambda: key in self.must(1, "cat /etc/pve/priv/storaged/fencing/state.json"), "the record expects the key of n3", 120, 2)
        self.assertEqual([(row["fenced"], "restored" in row) for row in self.fencing()["n2"]["storages"]], [(1, False)])

    # Guarantee: one-writer
    def test_4_a_retired_storage_and_an_unmapped_path_do_not_hold_up_unfence(self):
        self.must(1, r"printf '\nlvm: old\n\tvgname old\n\tshared 1\n\tdisable\n' >> /etc/pve/storage.cfg")
        wait_until(lambda: "old" in str(self.fencing()["n2"]["storages"]), "the fence tries the new storage", 120, 2)
        san.second_head(self.lab, 1, 1)
        self.addCleanup(san.late_port_ends, self.lab, 1)
        san.wait_paths(self.lab, 1, 5)
        san.unmap_second_head(self.lab)
        self.must(1, "pvesm unfence n2 --force && pvesm remove old", timeout=240)
        self.assertEqual((self.writable_paths(2), self.is_reserved()), (4, False))

    # Guarantee: one-writer
    def test_5_a_second_head_is_noticed(self):
        san.second_head(self.lab, 1, *ALL)
        for n in ALL:
            self.addCleanup(san.late_port_ends, self.lab, n)
            san.wait_paths(self.lab, n, 5)
        self.refused(1, "pvesm fence n3", "don't share their reservations")
        self.must(1, "pvesm unfence n3 --force", timeout=240)
        for n in ALL:  # now both heads have the same keys
            self.assertIn("don't share their reservations", self.finding("STORAGE_CANNOT_FENCE", n))

    # Guarantee: one-writer
    def test_6_with_a_foreign_key_all_nodes_rely_on_the_watchdog(self):
        def listing_nodes():
            return self.on(1, "grep -l '\"ibm\"' /etc/pve/priv/storaged/ha/nodes/*")[1].count("/nodes/")
        self.begin(watchdog_s=30)
        self.add_guest("ibm")
        self.place(3)
        wait_until(lambda: listing_nodes() == 3, "the LUN can fence all nodes", 180, 2)
        self.must(2, STRANGER, timeout=120)
        wait_until(lambda: listing_nodes() == 0, "no node relies on the LUN", 180, 2)
        self.assertIn("123abc", self.finding("STORAGE_CANNOT_FENCE"))
        self.fault("power-cut", 3)
        wait_until(lambda: self.on(1, "pvesm ha status | grep 'service (n[12], started'")[0] == 0, "the guest restarts", 240, 2)


if __name__ == "__main__":
    main()
