#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The type zfspool on OpenZFS. The pool is a mirror of two devices that can fail and stand still."""
import os

from tests.lab.labkit import cluster, web
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import Guest
from tests.lib.lab.laboracle import Oracle, finds
from tests.lib.lab.labzfs import DISK, FAULTS, SLOW, ZfsStory
from tests.lib.web.browser import needs_browser, run_scenario

LEGS = "for d in vdb vdc; do dmsetup create $d --table \"0 2097152 linear /dev/$d 0\"; done"
ROOT, ROOT_DIR = "tank:subvol-200-disk-0", "/tank/data/subvol-200-disk-0"


class Pool(ZfsStory, LabCase):
    KIND, SERVER = "zp", 1
    UP = ("--nodes", "1", "--luns", "0", "--lock", "none", "--storaged", "--nfs", "--zfs", "node")

    def setUp(self):
        self.sh(f"zpool list tank || {{ {LEGS}; zpool create -O compression=on tank mirror /dev/mapper/vdb /dev/mapper/vdc; }}")

    def test_contract(self):
        self.run_contract("zfspool", {"pool": "tank/contract", "sparse": "1"}, "zfs create -p tank/contract", FAULTS, is_lasting=True)
        self.assertNotIn("storaged-tmp", self.sh("zfs list -t all"))

    @needs_browser
    def test_form(self):
        password = os.urandom(8).hex()
        self.sh(f"zfs create -p tank/web; pvesm user add admin@pve --role Administrator --password {password}")
        run_scenario("lab-zfspool", web.forward(self.lab, 1), "admin@pve", password, {})
        self.sh("pvesm remove web")

    def test_story(self):
        self.steps(self.existing_pool, self.snapshots, self.nothing_needed_is_destroyed, self.template_and_clone, self.streams, self.container,
                   self.container_moves, self.snapshots_move, self.guest_moves, self.interrupted_import, self.failing_devices, self.power_cut,
                   self.hung_device_check, self.guests_group_stays_inactive, self.long_list)

    def existing_pool(self):
        self.sh("""for d in data other data/notes data/subvol-7000-disk-0; do zfs create tank/$d; done
                   zfs create -V 1M tank/data/base-7001-disk-0; zfs snapshot tank/data/base-7001-disk-0@__base__
                   zfs clone tank/data/base-7001-disk-0@__base__ tank/data/vm-7002-disk-0""")
        history = self.sh("zpool history")
        self.assertEqual(self.sh("pvesm scan zfs | grep data").split(), ["tank/data", "tank/data/notes"])
        self.refused("pvesm add zfspool tank --pool tnak", "not imported")
        self.refused("pvesm add zfspool tank --pool tank/dada", "no dataset")
        self.refused("pvesm add zfspool tank --pool tank --blocksize 3k", "power of two")
        self.sh("pvesm add zfspool tank --pool tank/data --blocksize 16k; pvesm add zfspool other --pool tank/other --sparse 1; pvesm health tank")
        self.assertCountEqual([row["volid"] for row in self.data("list tank")],
                              ["tank:base-7001-disk-0", "tank:base-7001-disk-0/vm-7002-disk-0", "tank:subvol-7000-disk-0"])
        self.assertEqual(self.sh("zpool history"), history)
        self.refused("pvesm alloc tank 100 '' 10G", "out of space")
        self.sh("""zfs destroy -R tank/data; zfs create tank/data; mkfs.ext4 -q /dev/vdd; mkdir /local; mount /dev/vdd /local
                   pvesm add dir plain --path /local --content images,rootdir
                   pvesm add nfs files --server 10.77.1.253 --export /vm2 --content images""")

    def streams(self):
        copy = "other:vm-100-disk-0"
        self.sh("pvesm alloc tank 100 '' 4M")
        for word in "one", "two":
            self.write(DISK, word)
            self.sh(f"pvesm snapshot add {DISK} {word}")
        self.sh(f"zfs send -Rp tank/data/vm-100-disk-0@one > /run/full; pvesm export {DISK} zfs /run/more --base one --snapshot two")
        self.refused(f"head -c 3000 /run/full | pvesm import {copy} zfs -", "zfs receive")
        self.refused("pvesm import other:subvol-100-disk-0 zfs /run/full", "format subvol")
        self.sh(f"pvesm import {copy} zfs /run/full --with-snapshots 1")
        self.write(copy, "changed")
        self.refused(f"pvesm import {copy} zfs /run/more --base one", "changed since|modified")
        self.sh(f"pvesm snapshot rollback {copy} one; pvesm import {copy} zfs /run/more --base one")
        self.assertEqual(self.read(copy), "two")
        self.write(DISK, "three")
        self.sh(f"pvesm free {copy}; pvesm move {DISK} other --delete 1 --bwlimit 10000")
        self.assertEqual(self.read(copy), "three")
        self.assertEqual(self.sh("zfs list -Hro name -t all tank/other | cut -d/ -sf3").split(), [f"vm-100-disk-0{s}" for s in ("", "@one", "@two")])
        self.sh(f"pvesm free {copy}")

    def container(self):
        self.sh(f"""pvesm alloc tank 200 '' 8M --format subvol; echo one > $(pvesm path {ROOT})/file; chown 100000 {ROOT_DIR}/file
                    pvesm snapshot add {ROOT} one; echo two > {ROOT_DIR}/file; pvesm resize {ROOT} 16M; pvesm snapshot rollback {ROOT} one""")
        self.assertEqual((self.sh(f"cat {ROOT_DIR}/file"), self.data("list tank")[0]["size"]), ("one", 8 << 20))
        self.refused(self.while_open(ROOT, f"pvesm free {ROOT}"), "open or mounted")
        self.refused(f"unshare --mount pvesm free {ROOT}", "open or mounted")
        self.sh(f"zfs create {ROOT_DIR[1:]}/inner")
        self.refused(f"pvesm free {ROOT}", "another dataset")
        self.sh(f"""zfs destroy {ROOT_DIR[1:]}/inner; zfs list {ROOT_DIR[1:]}@one
                    zfs create -o mountpoint=/elsewhere tank/sent; zfs snapshot tank/sent@s
                    zfs send -R tank/sent@s | pvesm import other:subvol-201-disk-0 zfs -; mountpoint /tank/other/subvol-201-disk-0""")

    def container_moves(self):
        self.sh(f"""echo three > {ROOT_DIR}/file; pvesm move {ROOT} other --delete 1; zfs list tank/other/subvol-200-disk-0@one
                    pvesm move other:subvol-200-disk-0 plain --delete 1 --drop-snapshots 1
                    pvesm move plain:200/subvol-200-disk-0.subvol tank --delete 1
                    pvesm template {ROOT}; pvesm clone tank:basevol-200-disk-0 202""")
        self.assertEqual(self.sh("cd /tank/data/subvol-202-disk-0; cat file; stat -c %u file").split(), ["three", "100000"])
        self.assertIn("other:subvol-200-disk-0", self.sh("pvesm copy tank:basevol-200-disk-0 other; pvesm list other"))
        self.sh("pvesm free tank:basevol-200-disk-0/subvol-202-disk-0; pvesm free tank:basevol-200-disk-0")
        self.check_empty()

    def interrupted_import(self):
        cluster.restart_storaged(self.lab, 1, faults="zfs.import.written=kill")
        self.refused(f"pvesm import {DISK} raw+size /share/random", "worker")
        self.assertEqual(self.data("list tank"), [])
        cluster.restart_storaged(self.lab, 1)
        self.sh("pvesm list tank")
        self.check_empty()

    def set_leg(self, name, works):
        self.sh(f"dmsetup load {name} --table '0 2097152 {f'linear /dev/{name} 0' if works else 'error'}'; dmsetup resume --nolockfs {name}")

    def start_writer(self, name):
        oracle = Oracle(self.lab, name, "/dev/zvol/tank/data/vm-100-disk-0", pause=300)
        return oracle, oracle.write(1)

    def failing_devices(self):
        self.sh("pvesm alloc tank 100 '' 4M")
        oracle, writer = self.start_writer("legs")
        alive = self.time("pvesm status")
        self.sh("dmsetup suspend --nolockfs vdb vdc")
        self.check_status_time(alive)
        self.sh("pvesm list plain; dmsetup resume vdb vdc")
        self.set_leg("vdb", False)
        wait_until(lambda: "DEGRADED" in self.data("status --storage tank")[0].get("reason", ""), "a degraded pool", SLOW, 1)
        wait_until(lambda: "device vdb" in self.on(1, "pvesm health tank")[1], "the failed device", SLOW, 1)
        self.hung_device_check(is_degraded=True)
        self.set_leg("vdc", False)
        self.wait_state("inactive", "SUSPENDED")
        self.check_status_time(alive)
        for leg in "vdb", "vdc":
            self.set_leg(leg, True)
        self.sh("zpool clear tank")
        self.wait_state("active")
        self.wait_for_writes(oracle)
        self.assertEqual((finds(writer.end()), finds(oracle.verify(1))), ({}, {}))
        self.sh(f"pvesm free {DISK}")

    def hung_device_check(self, is_degraded=False):
        zpool = self.sh("command -v zpool")
        self.sh(f"printf '#!/bin/sh\\nexec sleep 10\\n' > /tmp/slow; chmod 755 /tmp/slow; mount --bind /tmp/slow {zpool}")
        try:
            quota = self.data("status --storage tank")[0]["total"] // 2**21 * 2**20
            self.sh(f"zfs set quota={quota} tank/data")
            wait_until(lambda: self.data("status --storage tank")[0]["total"] == quota, "new figures without `zpool status`", SLOW, 1)
            self.assertEqual("DEGRADED" in self.data("status --storage tank")[0].get("reason", ""), is_degraded)
        finally:
            self.sh(f"umount -l {zpool}; zfs set quota=none tank/data")

    def power_cut(self):
        self.sh("pvesm alloc tank 100 '' 4M; mkdir -p /share/kept.1/etc/pve; cp /etc/pve/storage.cfg /share/kept.1/etc/pve")
        self.sh("zfs set sync=always tank/data/vm-100-disk-0")  # the oracle never flushes
        oracle, _ = self.start_writer("power")
        self.wait_for_writes(oracle)
        self.fault("power-cut", 1)
        self.fault("boot", 1)
        self.wait_state("inactive", "not imported")
        self.sh(f"{LEGS}; zpool import -d /dev/mapper tank")
        self.wait_state("active")
        self.sh(f"pvesm activate {DISK}")
        self.assertEqual(finds(oracle.verify(1)), {})
        self.sh(f"pvesm free {DISK}")


class Cluster(ZfsStory, LabCase):
    KIND, SERVER = "zs", 1
    UP = ("--nodes", "3", "--cluster", *Pool.UP[2:])

    def test_a_node_is_separated_onto_its_pool(self):
        self.sh(f"{LEGS}; zpool create -O compression=on tank /dev/mapper/vdb")
        self.sh("pvesm add nfs files --server 10.77.1.253 --export /vm2 --content images")
        self.sh("pvesm add zfspool early --pool tank; pvesm remove early")  # the other nodes need not have it
        guest = Guest(self, 1, 101, "files", is_file=True, iops=2)
        self.sh("pvesm separate prepare n1 --storage solo --type zfspool --pool tank; pvesm separate move n1; pvesm separate detach n1", 2)
        self.assertEqual(guest.volume(), "solo:vm-101-disk-0")
        self.tell("wrote", f"{guest.stop_and_check()} blocks, none lost")


if __name__ == "__main__":
    main()
