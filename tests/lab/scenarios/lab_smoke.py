#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The main job on three nodes with a LUN, DLM and NFS, in one boot: allocate, migrate, move, fence, take over. Every run of CI has it."""
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from harness import main, wait_until
from labcase import LabCase
from labfence import ALL, FenceWords
from labguest import PATIENCE, Counter, Guest
from labkit import cluster, nfs
from labmigrate import Moves
from laboracle import finds


class Smoke(FenceWords, Moves, LabCase):
    KIND = "sm"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "dlm", "--nfs", "--storaged")

    def volumes(self, n, storage):
        return [row["volid"] for row in json.loads(self.must(n, f"pvesm list {storage} --output-format json", timeout=PATIENCE))]

    def test_1_a_volume_is_seen_by_all_and_active_on_one(self):
        self.create_group("dlm")
        volume = self.alloc(1, 100)
        wait_until(lambda: all(self.volumes(n, "ibm") == [volume] for n in ALL), "all nodes list the volume", 120, 0.5)
        self.pvesm(1, f"activate {volume}")
        self.refused(2, f"pvesm activate {volume}", "n1")
        self.pvesm(1, f"deactivate {volume}")
        self.free(2, volume)

    def test_2_a_guest_migrates_live(self):
        volume = self.alloc(1, 200, "4M")
        guest = Counter(self.lab, "counter", f"/dev/ibm/{volume.split(':')[1]}")
        self.pvesm(1, f"activate {volume}")
        guest.start(1)
        guest.moves(1, "start")
        self.activations = []
        _, downtime = self.hand_over(guest, volume, 1, 2, 3)
        guest.moves(2, "after the migration")
        guest.end(2)
        self.assertEqual(guest.damage(2), [])
        self.tell("after", f"the guest stood still for {downtime} ms, and lost no write")

    def test_3_the_disk_of_a_running_guest_moves_to_nfs(self):
        self.pvesm(1, f"add nfs filer --server {nfs.ADDRESSES[1]} --export /vm1 --options vers=3,nolock --content images")
        self.addCleanup(self.pvesm, 1, "remove filer")  # the lab's NFS server can't fence
        guest = Guest(self, 1, 300, "ibm")
        source = guest.volume()
        guest.run(f"pvesm move {source} filer --format raw --delete 1")
        self.assertEqual(guest.volume(), "filer:300/vm-300-disk-0.raw")
        self.assertNotIn(source, self.volumes(1, "ibm"))
        self.tell("after", f"every byte is right, after {guest.stop_and_check()} writes")

    def test_4_a_lost_node_is_fenced_and_its_volume_taken_over(self):
        volume, oracle, _ = self.start_writer(3, 400)
        _, _, bystander = self.start_writer(2, 401)
        self.fault("path-down", 3, 1)
        cluster.wait_quorum(self.lab, 1, True, (1, 2))
        self.assertEqual(self.writable_paths(3), 4, "it has lost the cluster, not the SAN")
        self.pvesm(1, "fence n3")
        self.assertEqual([self.writable_paths(n) for n in ALL], [4, 4, 0])
        self.take_over(volume, oracle)
        self.assertEqual(finds(bystander.end()), {})


if __name__ == "__main__":
    main()
