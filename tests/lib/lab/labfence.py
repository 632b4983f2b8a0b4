# SPDX-License-Identifier: GPL-2.0-or-later
"""Helpers for scenarios that fence node 3 from the shared volume group ibm."""
import json
import re

from tests.lab.labkit import san
from tests.lib.base.harness import wait_until
from tests.lib.lab.lablvm import LvmWords
from tests.lib.lab.laboracle import Oracle, finds

ALL = (1, 2, 3)
LUN = san.device(1)
KNFSD = """mkdir -p /srv/a /srv/b /etc/storaged/export-hooks && mount -t tmpfs none /srv/a && mount -t tmpfs none /srv/b
o=rw,no_root_squash,no_subtree_check
printf '%s\\n' "/srv/a 10.77.0.0/16($o,fsid=0)" "/srv/b 10.77.2.1($o,fsid=2) 10.77.2.2($o,fsid=2) 10.77.2.3($o,fsid=2) # by host" > /etc/exports
modprobe nfsd; mountpoint -q /proc/fs/nfsd || mount -t nfsd nfsd /proc/fs/nfsd
rpcbind -w; exportfs -r && rpc.mountd && rpc.nfsd --no-udp --grace-time 10 4
cd /etc/storaged/export-hooks && install /share/storaged-export-knfsd default
printf '#!/bin/sh\\nexec /etc/storaged/export-hooks/default "$1" "$2" "$3" /srv/a\\n' > four && chmod 755 four
"""
# dlm_controld misses a signal that comes while it is busy. It may leave its helper a zombie, which pidof does not list.
STOP_DLM = "for d in lvmlockd dlm_controld; do while p=$(pidof $d); do kill $p 2> /dev/null || true; sleep 0.2; done; done\n"
START_DLM = """dlm_controld; until dlm_tool status > /dev/null 2>&1; do sleep 0.2; done
lvmlockd -g dlm -A 1; until lvmlockctl -i > /dev/null 2>&1; do sleep 0.2; done
"""
# As on a real node, DLM waits until a lost node is fenced. Its own agent never succeeds.
DLM = STOP_DLM + "printf 'enable_fencing=1\\nenable_startup_fencing=0\\nprotocol=tcp\\nfence_all /bin/false\\n' > /etc/dlm/dlm.conf\n" + START_DLM


class FenceWords(LvmWords):
    def create_group(self, locking):
        self.on_lun(1, ALL, f"pvesm vg add {san.wwid(1)} --vgname ibm --locking {locking}")
        self.must(1, "pvesm add lvm ibm --vgname ibm --shared 1", timeout=120)
        wait_until(lambda: len(set(self.keys())) == 3 and len(self.keys()) >= 12, "a key on each path of each node", 120, 1)
        self.assertFalse(self.is_reserved())
        self.tell("before", f"keys {sorted(set(self.keys()))}, no reservation")

    def keys(self, lun=LUN):
        return re.findall(r"^\s+(0x\w+)$", self.must(1, f"sg_turs -n 16 {lun}; sg_persist -n -k {lun}"), re.M)

    def is_reserved(self, lun=LUN):
        return "all registrants" in self.must(1, f"sg_turs -n 16 {lun}; sg_persist -n -r {lun}")

    def writable_paths(self, n):
        """Writes to the unused end of the LUN."""
        write = "dd if=/dev/zero of=$d bs=4096 seek=262143 count=1 oflag=direct 2> /dev/null"
        return self.on(n, f"for d in /dev/sd?; do {write} && echo ok; done")[1].count("ok")

    def fencing(self):
        return {row["node"]: row for row in json.loads(self.must(1, "pvesm fencing list --output-format json"))["nodes"]}

    def start_writer(self, n, vmid):
        volume = self.alloc(n, vmid)
        self.must(n, f"pvesm activate {volume}", timeout=120)
        oracle = Oracle(self.lab, f"v{vmid}", f"/dev/ibm/{volume.split(':')[1]}", blocks=64, pause=100)
        return volume, oracle, oracle.write(n)

    def take_over(self, volume, oracle):
        self.tell("during", f"activate --force took {self.timed(1, f'pvesm activate {volume} --force'):.1f} s")
        self.assertEqual(finds(oracle.verify(1)), {})

    def boot_and_unfence(self):
        self.fault("boot", 3)
        boot = self.boot_id(3)
        wait_until(lambda: boot in self.must(1, "cat /etc/pve/priv/storaged/fencing/node-n3.json"), "the reboot is recorded", 120, 1)
        self.state(3)  # activates the storage, which would register
        self.assertEqual(self.writable_paths(3), 0)
        self.must(1, "pvesm unfence n3", timeout=180)
        self.assertEqual((self.writable_paths(3), self.is_reserved()), (4, False))
        wait_until(lambda: len(set(self.keys())) == 3 and self.state(3)[0] == "active", "n3 registers and uses the storage", 240, 2)
        self.tell("after", "n3 could not write after its reboot, and can after unfence")
