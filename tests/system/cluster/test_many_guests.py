#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: availability
"""Work on one guest does not depend on how many others there are, and what is kept in memory follows every change."""
import hashlib
import json
import pathlib
import unittest

from tests.lib.base.harness import main, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.populated import Populated, disks


@unittest.skipUnless(clusterfs_is_possible(), "needs root, corosync and /dev/fuse")
class ManyGuests(Populated):
    def count_round_trip(self):
        n1, n2, n3 = self.nodes

        def round_trip():
            n1.qm_stop(1000)
            n1.qm_start(1000)
            n1.qm_migrate(1000, n2)
            n2.qm_migrate(1000, n1)
        round_trip()  # reads the new configurations
        with self.counting(n1, n3) as counts:
            round_trip()
        self.assertLess(counts[n3]["operations"], 20, "a third node takes no part")
        return counts[n1]["operations"]

    def test_starts_and_migrations_read_no_other_guest(self):
        self.populate(3)
        few = self.count_round_trip()
        self.populate(153)
        self.assertLess(self.count_round_trip(), few + 150)

        def count_restart():
            with self.counting(self.n1) as counts:
                self.n1.qm_stop(1000)
                self.n1.qm_start(1000)
            return counts[self.n1]["operations"]
        self.assertLessEqual(min(count_restart() for _ in range(3)), 64, "14 for each disk and step, and a few if a lock was slow")

    def test_a_changed_configuration_is_seen_at_once(self):
        n1, n2 = self.n1, self.n2
        self.populate(3)
        volume = n1.d.alloc("sh", 900)
        config = pathlib.Path(n1.pve, "nodes/n1/qemu-server/1000.conf")
        before = config.read_text("ascii")
        for text, users in (before + f"scsi2: {volume}\n", [1000]), (before + f"#csi2: {volume}\n", []), (before + f"scsi3: {volume}\n", [1000]):
            config.write_text(text, "ascii")  # all of one size, and within a second
            self.assertEqual([g["vmid"] for g in n1.d.get("/storage/sh/guests") if volume in g["volumes"]], users)
        n2.take_config(1000, n1)
        self.assertEqual([g["node"] for g in n2.d.get("/storage/sh/guests") if volume in g["volumes"]], ["n2"])

    def test_a_start_sees_a_new_hold_at_once(self):
        self.populate(1)
        self.n1.qm_stop(1000)
        volume = disks(1000)[0]
        hold = pathlib.Path(self.n2.pve, "priv/storaged/holds", hashlib.sha1(volume[3:].encode()).hexdigest() + "-n3.json")
        hold.parent.mkdir(exist_ok=True)
        for _ in range(3):
            hold.write_text(json.dumps({"volume": volume, "node": "n3", "kind": "rewrite", "operation": "import"}), "ascii")
            with self.assertRaisesRegex(AssertionError, "n3"):
                self.n1.qm_start(1000)
            hold.unlink()
            self.n1.qm_start(1000)
            self.n1.qm_stop(1000)

    def test_the_volumes_of_a_dead_node_are_counted_down(self):
        n1, n2, n3 = self.nodes
        self.populate(6)
        self.lose(n3)

        def describe():
            return " ".join(p["summary"] for p in n2.d.get("/nodes/n2/problems") if p.get("storage") == "sh")
        wait_until(lambda: "holds 4 " in describe(), "n2 knows of four volumes")
        for vmid, left in (1005, lambda: "holds 2 " in describe()), (1002, lambda: not describe()):
            n1.take_config(vmid, n3)
            n1.qm_start(vmid)
            wait_until(left, f"n2 has noticed the takeover of {vmid}", 8)

    def test_scans_follow_changes_and_a_restart_of_clusterfs(self):
        n1, n2 = self.n1, self.n2
        self.populate(3)
        lease = pathlib.Path(n1.pve, "priv/storaged/leases/sh/1000%2Fvm-1000-disk-0.raw")
        text = lease.read_text("ascii")

        def strangers():
            return [row["object"] for row in n1.d.get("/nodes/n1/doctor") if row["check"] == "leases" and row["severity"] != "ok"]
        self.assertEqual(strangers(), [])
        lease.write_text(text.replace('"n1"', '"n9"'), "ascii")
        self.assertNotEqual(strangers(), [])
        lease.write_text(text, "ascii")
        wait_until(lambda: not strangers(), "the lease is right again")

        n1.d.stop()
        n1.start(wrapper=())  # it has to see the new mount
        self.assertEqual(strangers(), [])
        n1.stop_fs()
        wait_until(n2.is_writable, "n2 goes on")
        pathlib.Path(n2.pve, lease.relative_to(n1.pve)).write_text(text.replace('"n1"', '"n9"'), "ascii")
        n1.start_fs()
        wait_until(lambda: n1.is_writable() and disks(1000)[0] in strangers(), "n1 sees what has changed meanwhile", 60)


if __name__ == "__main__":
    main(namespace=True)
