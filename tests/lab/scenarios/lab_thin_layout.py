#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""Large thin disks get larger clusters once all nodes are upgraded, and keep their layout and their data (decision 0112)."""
import json
import os

from tests.lab.labkit import san
from tests.lib.base.harness import main, run, wait_until
from tests.lib.lab.labguest import GUEST
from tests.lib.lab.labthin import MIB, PATIENCE, Filler, ThinCase


class Layout(ThinCase):
    KIND = "tl"
    # QEMU's mirror of 4 TiB caches all tables of its target, which take 256 MiB.
    UP = ("--nodes", "2", "--luns", "2", "--size", "2048", "--lock", "none", "--memory", "768M", "--cluster", "--storaged")

    def clusters(self, volume):
        """The cluster size in KiB of each layer, from the top down."""
        chain = self.run_on(1, f"pvesm activate {volume} >&2; qemu-img info -U --backing-chain --output=json $(pvesm path {volume})")
        return [layer["cluster-size"] >> 10 for layer in json.loads(chain[chain.index("["):])]

    def stopped_clusters(self, volume):
        found = self.clusters(volume)
        self.run_on(1, f"pvesm deactivate {volume}")
        return found

    def add_second_storage(self):
        if self.on(1, "pvesm status --storage two")[0] == 0:
            return
        self.on_lun(2, (1, 2), f"pvesm vg add {os.path.basename(san.device(2))} --vgname two --locking none")
        self.run_on(1, f"pvesm add lvm two --vgname two --shared 1 --thin 1 --thin-step {self.STEP}")

    def free_at_the_end(self, vmid):
        listed = f"(pvesm list ibm; pvesm list two) 2>/dev/null | grep -o '^[^ ]*-{vmid}-disk[^ ]*'"
        self.addCleanup(self.on, 1, f"for v in $( {listed} ); do pvesm deactivate $v; pvesm free $v; done")

    def test_a_running_guest_keeps_its_data_through_growth_snapshots_merges_and_a_move(self):
        self.add_second_storage()
        self.free_at_the_end(100)
        guest = Filler(self, self.alloc(1, 100, "4T"), 300)
        self.addCleanup(self.on, 1, f"{GUEST} end {guest.name}")
        self.assertEqual(self.clusters(guest.volume), [256])
        guest.start(1)
        wait_until(lambda: self.extensions(1, guest), "the disk grows", PATIENCE, 1)
        for name in "first", "second":
            self.run_on(1, f"pvesm snapshot add {guest.volume} {name}")
        self.assertEqual(self.clusters(guest.volume), [256] * 3)
        for name in "second", "first":  # QEMU merges a lower layer in steps of 512 KiB, which would take a lab node too long
            self.run_on(1, f"pvesm snapshot remove {guest.volume} {name}")
        self.assertEqual(guest.said(), "", "the guest had finished before the merges did")
        self.run_on(1, f"pvesm move {guest.volume} two --delete 1")
        guest.volume, guest.disk = guest.volume.replace("ibm", "two"), guest.disk.replace("ibm", "two")
        self.assertEqual(self.clusters(guest.volume), [256])
        guest.finish()

    def scattered_file(self, name):
        path = f"{self.lab.share}/{name}"
        run("qemu-img", "create", "-f", "qcow2", path, "9T")
        run("qemu-io", *(f"-cwrite -P 7 {i}M 4k" for i in range(300)), path)
        return path

    def test_a_copy_gets_no_larger_clusters_than_its_source(self):
        self.add_second_storage()
        self.scattered_file("small.qcow2")
        self.free_at_the_end(106)
        self.run_on(1, "pvesm move /share/small.qcow2 ibm --vmid 106")
        self.assertEqual(self.stopped_clusters("ibm:vm-106-disk-0.qcow2"), [128])
        self.run_on(1, "pvesm move ibm:vm-106-disk-0.qcow2 two --delete 1")
        self.assertEqual(self.clusters("two:vm-106-disk-0.qcow2"), [128])
        self.run_on(1, "qemu-img compare -U /share/small.qcow2 $(pvesm path two:vm-106-disk-0.qcow2)")

    def test_a_stopped_disk_keeps_scattered_data_through_a_move_merges_and_a_reclaim(self):
        """Each write takes a cluster of 512 KiB, which is four blocks of the copy engine."""
        self.add_second_storage()
        source, first, volume = self.scattered_file("scattered.qcow2"), "two:vm-101-disk-0.qcow2", "ibm:vm-101-disk-0.qcow2"
        self.free_at_the_end(101)
        self.run_on(1, f"pvesm set two --thin-step 272; pvesm alloc two 101 '' 9T; pvesm set two --thin-step {self.STEP}")
        writes = " ".join(f"-c 'write -q -P 7 {i}M 4k'" for i in range(300))
        self.run_on(1, f"set -e; pvesm activate {first}; qemu-io {writes} $(pvesm path {first}); pvesm deactivate {first}")
        self.run_on(1, f"pvesm move {first} ibm --delete 1")
        self.assertEqual(self.stopped_clusters(volume), [512])

        def change(command):
            run("qemu-io", "-c", command, source)
            self.run_on(1, f"pvesm activate {volume}; qemu-io -d unmap -c '{command}' $(pvesm path {volume}); pvesm deactivate {volume}")

        self.run_on(1, f"pvesm snapshot add {volume} first; pvesm snapshot rollback {volume} first")
        self.assertEqual(self.stopped_clusters(volume), [512] * 2)
        change("write -P 8 2k 4k")
        self.run_on(1, f"pvesm snapshot remove {volume} first")
        change("write -zu 1M 200M")
        self.run_on(1, f"pvesm reclaim {volume}")
        self.assertLess(self.lv_sizes()[volume[4:]], 150 * MIB)
        self.assertEqual(self.clusters(volume), [512])
        self.run_on(1, f"qemu-img compare -U /share/scattered.qcow2 $(pvesm path {volume})")

    def test_a_new_disk_gets_all_its_large_tables(self):
        self.run_on(1, "pvesm set ibm --thin-step 272")
        self.addCleanup(self.run_on, 1, f"pvesm set ibm --thin-step {self.STEP}")
        self.free_at_the_end(102)
        volume = self.alloc(1, 102, "2T")
        self.assertEqual(self.clusters(volume), [256])
        report = json.loads(self.run_on(1, f"qemu-img check --output=json $(pvesm path {volume})"))
        self.assertEqual(report["image-end-offset"], (4 + 512) * 256 << 10)

    def test_an_enlarged_disk_keeps_its_layout(self):
        for vmid in 105, 104:
            self.free_at_the_end(vmid)
        enlarged = self.alloc(1, 104, "1T")
        self.run_on(1, f"pvesm resize {enlarged} 3T; pvesm template {enlarged}")
        clone = self.run_on(1, "pvesm clone ibm:base-104-disk-0.qcow2 105 | grep -o 'ibm:[^ ]*105-disk-0.qcow2'")
        self.addCleanup(self.on, 1, f"pvesm free {clone}")
        self.assertEqual(self.stopped_clusters(clone), [128, 128])


if __name__ == "__main__":
    main()
