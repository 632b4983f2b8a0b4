#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""The recorded calls of Proxmox VE, through the plugin, on LVM with each locking, on NFS and on RBD. A daemon is killed after each
call. Each step must leave the right holders: in the leases, and in the nodes' kernels.

Each lab plays live migration and one chapter of its own, and a share of the others: all at the full count. CHAPTERS=NAME,NAME selects them.
"""
import os
import random
import re
import shlex
import shutil
import time

from tests.lab.labkit import ceph, cluster, nfs, san
from tests.lib.base.harness import REPO, main, seed, wait_until
from tests.lib.lab.labcase import LabCase, scaled
from tests.lib.lab.lablvm import LvmWords
from tests.lib.proxmox.pvereplay import CHAPTERS, GONE_AFTER, NODES, PATIENCE, Player, where_pve_has


def number(node):
    return int(node[1:])


class LabPlayer(Player):
    """Mixed into a LabCase with three nodes. CAN: which needs of a chapter its storages meet. OWN: the chapter that it always plays."""
    TOP = "/share/plugin"

    def sh(self, node, script):
        return self.must(number(node), script, timeout=4 * PATIENCE)

    def start_qemu(self, node, vmid, argv):
        self.sh(node, "mkdir -p /run/qemu-server; " + shlex.join([*argv, *where_pve_has("", vmid), "-daemonize"]))

    def end_qemu(self, node, vmid):
        self.sh(node, f"f=/run/qemu-server/{vmid}.pid; [ ! -e $f ] || {{ cp $f /run/ending; pkill -F /run/ending; pidwait -F /run/ending; true; }}")

    def after_call(self, node):
        """Mostly the caller's daemon, else that of any node: it may be settling a ticket."""
        living = [n for n in NODES if n not in self.dead]
        victim = self.rng.choice([node, self.rng.choice(living)])
        cluster.restart_storaged(self.lab, number(victim), signal="KILL")
        self.kills += 1

    def wait_ready(self, node):
        script = "pvesm status" + "".join(f" && pvesm status --storage {s} | grep -q ' active '" for s in set(self.STORAGES.values()))
        wait_until(lambda: self.on(number(node), script, timeout=PATIENCE)[0] == 0, f"{node} has its storages", PATIENCE, 0.2)

    def do_die(self, node):
        self.dead.add(node)
        self.fault("power-cut", number(node))

    def chapters(self):
        if "CHAPTERS" in os.environ:
            return os.environ["CHAPTERS"].split(",")
        others = [c.name for c in CHAPTERS.values() if c.name not in ("migration", self.OWN) and c.needs <= self.CAN]
        return sorted(["migration", self.OWN, *self.rng.sample(others, scaled(len(others) + 1) - 1)], key=list(CHAPTERS).index)

    def test_recorded_calls(self):
        self.rng = random.Random(f"{seed()}-{self.KIND}")
        for folder in ("pve", "tests/pve"):
            shutil.copytree(f"{REPO}/{folder}", f"{self.lab.share}/plugin/{folder}")
        self.must(1, f"echo --gone-after {GONE_AFTER} > /share/storaged-options")
        cluster.on_all((1, 2, 3), lambda n: cluster.restart_storaged(self.lab, n))
        self.add_storages()
        self.must(1, f"mkdir -p /etc/pve/priv/storaged/managed && cd /etc/pve/priv/storaged/managed && touch {' '.join(self.STORAGES.values())}")
        for node in NODES:
            self.wait_ready(node)
        for name in self.chapters():
            begin, self.kills = time.monotonic(), 0
            self.tell("before", name)
            self.play(name)
            self.tell("after", f"{self.kills} calls, each followed by a kill, in {time.monotonic() - begin:.0f} s")


class LvmPlayer(LabPlayer, LvmWords):
    STORAGES = dict.fromkeys(("sa", "sb", "sc"), "ibm")
    ALLOC_ACTIVATES = True
    CAN = {"snapshots", "chains", "death"}

    def add_storages(self):
        self.on_lun(1, (1, 2, 3), f"pvesm vg add {os.path.basename(san.device(1))} --vgname ibm --locking {self.LOCKING}")
        self.sh("n1", "pvesm add lvm ibm --vgname ibm --content images,rootdir --snapshot-as-volume-chain 1")

    def format_for(self, recorded):
        return recorded if self.chapter.needs & {"snapshots", "chains"} else "raw"

    def is_device(self, volid):
        return True

    def devices(self, node):
        return {re.sub(r"^snap_(.*)_\w+", r"\1", name) for name in self.active(number(node))}

    def do_import(self, node, letter, storage, vmid, fmt, kib, name):
        self.named(letter, self.call(node, "volume_import", int(kib), f"ibm:vm-{vmid}-disk-0"), name)


class Leases(LvmPlayer, LabCase):
    KIND, LOCKING, OWN = "pl", "none", "recovery"
    UP = ("--nodes", "3", "--luns", "1", "--size", "512", "--lock", "none", "--cluster", "--storaged")

    def do_die(self, node):
        super().do_die(node)
        self.unannounced.append(node)


class Dlm(LvmPlayer, LabCase):
    KIND, LOCKING, OWN = "pd", "dlm", "recovery"
    UP = ("--nodes", "3", "--luns", "1", "--size", "512", "--lock", "dlm", "--storaged")


class Sanlock(LvmPlayer, LabCase):
    KIND, LOCKING, OWN = "ps", "sanlock", "disks"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "sanlock", "--storaged")


class Nfs(LabPlayer, LabCase):
    KIND, OWN = "pn", "chains"
    UP = ("--nodes", "3", "--luns", "0", "--lock", "none", "--cluster", "--nfs", "--storaged")
    STORAGES = {"sa": "one", "sb": "one", "sc": "two"}
    CAN = {"snapshots", "templates", "chains", "death"}

    def add_storages(self):
        for storage, n in (("one", 1), ("two", 2)):
            self.sh("n1", f"pvesm add nfs {storage} --server {nfs.ADDRESSES[n]} --export /vm{n} --path /mnt/pve/{storage} "
                          f"--content images,rootdir --options vers=4.2 --snapshot-as-volume-chain {n - 1}")


class Rbd(LabPlayer, LabCase):
    """The kernel maps the images of one storage; QEMU opens those of the other itself."""
    KIND, OWN = "pr", "clones"
    UP = ("--nodes", "3", "--luns", "0", "--lock", "none", "--cluster", "--ceph", "--storaged")
    STORAGES = {"sa": "mapped", "sb": "direct", "sc": "direct"}
    CAN = {"snapshots", "templates", "death"}

    def add_storages(self):
        ceph.make_pools(self.lab, ["mapped", "direct"])
        for pool, krbd in (("mapped", 1), ("direct", 0)):
            self.sh("n1", f"pvesm add rbd {pool} --pool {pool} {ceph.RBD_LOGIN} "
                          f"--content images,rootdir --krbd {krbd}")

    def format_for(self, recorded):
        return "raw"

    def is_device(self, volid):
        return volid.startswith("mapped:")

    def devices(self, node):
        return set(self.sh(node, "cat /sys/bus/rbd/devices/*/name 2> /dev/null; true").split())


if __name__ == "__main__":
    main()
