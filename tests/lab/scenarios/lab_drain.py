#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""An NFS export with 30 volumes is drained onto another export and a Ceph pool. Guests write on all nodes, and node 3 is cut off half-way."""
import json
import pathlib
import random
import struct

from tests.lab.labkit import ceph, cluster, nfs
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import PATIENCE, Guest

ALL = (1, 2, 3)
STOPPED = {vmid: vmid % 3 + 1 for vmid in range(102, 129)}  # and their nodes


def stream(vmid):
    return struct.pack("<Q", 1 << 20) + random.Random(vmid).randbytes(1 << 20)


class Drain(LabCase):
    KIND = "dr"
    UP = ("--nodes", "3", "--luns", "0", "--lock", "none", "--cluster", "--memory", "768M", "--nfs", "--ceph", "--storaged")

    def sh(self, n, script):
        return self.must(n, "set -e; " + script, timeout=PATIENCE)

    def volumes(self, *storages):
        return sorted(row["volid"] for s in storages for row in json.loads(self.sh(1, f"pvesm list {s} --output-format json")))

    def add_storages(self):
        """The target has no locks: NFSv4 would take those of n3 while it is cut off, and its guest could never write again."""
        ceph.make_pools(self.lab, ["kube"])
        self.sh(1, f"pvesm add nfs old --server {nfs.ADDRESSES[2]} --export /vm2 --options vers=4.2 --content images;"
                   f"pvesm add nfs new --server {nfs.ADDRESSES[1]} --export /vm1 --options vers=3,nolock --content images;"
                   f"pvesm add rbd kube --pool kube {ceph.RBD_LOGIN}")
        for n in ALL:
            wait_until(lambda n=n: self.on(n, "pvesm list old && pvesm list new && pvesm list kube")[0] == 0, f"n{n} has all storages", PATIENCE, 1)

    def add_stopped_guests(self):
        for vmid, n in STOPPED.items():
            volume, folder = f"old:{vmid}/vm-{vmid}-disk-0.raw", f"/etc/pve/nodes/n{n}/qemu-server"
            pathlib.Path(self.lab.share, f"{vmid}.stream").write_bytes(stream(vmid))
            self.sh(1, f"pvesm import {volume} raw+size /share/{vmid}.stream; mkdir -p {folder}; echo scsi0: {volume} > {folder}/{vmid}.conf")

    def cut_off_during_a_move(self):
        """Its storaged has stopped itself after a copy."""
        pid = self.sh(3, "cat /run/storaged.pid")
        wait_until(lambda: self.on(3, f"grep -q '^State:.T' /proc/{pid}/status")[0] == 0, "n3 is in the middle of a move", PATIENCE, 1)
        self.fault("path-down", 3, 1)
        cluster.wait_quorum(self.lab, 1, True, (1, 2))
        self.sh(3, f"kill -CONT {pid}")

    def test_30_volumes_with_a_node_cut_off_half_way(self):
        cluster.restart_storaged(self.lab, 3, faults="move.copied=stop@4")
        self.add_storages()
        self.add_stopped_guests()
        guests = [Guest(self, n, 200 + n, "old", is_file=True) for n in ALL]
        self.assertEqual(len(self.volumes("old")), 30)

        self.must(1, "setsid sh -c 'pvesm drain old --to new kube --parallel 2; echo $? > /run/drained' > /run/drain.log 2>&1 < /dev/null &")
        self.cut_off_during_a_move()
        wait_until(lambda: "waiting: " in self.sh(1, "cat /run/drain.log"), "the drain waits for n3", PATIENCE, 2)
        left = [int(volume.split("-")[1]) for volume in self.volumes("old")]
        self.tell("during", f"n3 is cut off, and the volumes of guests {left} wait for it")
        self.assertEqual({STOPPED[vmid] for vmid in left}, {3})
        self.fault("path-up", 3, 1)
        status = wait_until(lambda: self.sh(1, "cat /run/drained 2> /dev/null || true"), "the drain ends", PATIENCE, 2)
        self.assertEqual(status, "0", self.sh(1, "cat /run/drain.log"))

        named = {vmid: self.sh(1, f"cat /etc/pve/nodes/n{n}/qemu-server/{vmid}.conf").split()[1].split(",")[0] for vmid, n in STOPPED.items()}
        self.assertEqual(sorted([*named.values(), *(guest.volume() for guest in guests)]), self.volumes("new", "kube"))
        self.assertEqual(self.sh(1, "pvesm move list --output-format json"), "[]")
        for vmid, volume in named.items():
            self.sh(1, f"pvesm export {volume} raw+size - > /share/{vmid}.stream")
            self.assertTrue(pathlib.Path(self.lab.share, f"{vmid}.stream").read_bytes() == stream(vmid), f"{volume} has changed")
        self.sh(1, "pvesm undrain old")
        self.assertEqual(self.volumes("old"), [])
        self.tell("after", f"every byte of all 30 disks is right, after {[guest.stop_and_check() for guest in guests]} writes")


if __name__ == "__main__":
    main()
