# SPDX-License-Identifier: GPL-2.0-or-later
"""Commands on a shared volume group without a lock manager, on three nodes of the lab.

Each command runs in turns with LVM's own command for the same job. That one works on a second LUN, and takes neither a
cluster lock nor a lease.

A last round counts the scans and the commits. Each command of LVM scans the group's devices, whether it is a program or
runs in a worker of storaged, which logs it at the debug level. Each commit raises the group's sequence number.
"""
from typing import Any

from tests.bench.copy_figures import Record
from tests.lab.labkit import cluster, machine, san
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL
from tests.lib.lab.lablvm import LvmWords

Commands = list[tuple[int, str]]

TARGET = 0.8
WITH_TARGET = ("allocate", "hand over", "free")
VOLUME, BARE_VOLUME = "ibm:vm-100-disk-0", "bare/disk"
# The life of a volume. Each step has storaged's commands and LVM's commands, each with the node that runs it.
STEPS = {
    "allocate": ([(1, "pvesm alloc ibm 100 '' 64M")], [(1, "lvcreate -y -L 64M -n disk bare")]),
    "list on another node": ([(2, f"pvesm list ibm | grep {VOLUME}")], [(2, "lvs bare | grep disk")]),
    "activate": ([(2, f"pvesm activate {VOLUME}")], [(2, f"lvchange -ay {BARE_VOLUME}")]),
    "hand over": ([(2, f"pvesm migrate prepare {VOLUME} --target n3"), (3, f"pvesm activate {VOLUME}"), (2, f"pvesm migrate commit {VOLUME}")],
                  [(3, f"lvchange -ay {BARE_VOLUME}"), (2, f"lvchange -an {BARE_VOLUME}")]),
    "deactivate": ([(3, f"pvesm deactivate {VOLUME}")], [(3, f"lvchange -an {BARE_VOLUME}")]),
    "free": ([(1, f"pvesm free {VOLUME}")], [(1, f"lvremove -y {BARE_VOLUME}")]),
}


class Cluster(LvmWords, LabCase):  # type: ignore[misc]
    KIND = "bl"
    UP = ("--nodes", "3", "--luns", "2", "--size", "1024", "--lock", "none", "--storaged")

    def create_groups(self, record: Record) -> None:
        record("shared LVM: vg add", "s", [self.on_lun(1, ALL, f"pvesm vg add {san.wwid(1)} --vgname ibm")])
        self.must(1, f"pvesm add lvm ibm --vgname ibm && vgcreate bare {san.device(2)}", timeout=120)

    def seconds(self, commands: Commands) -> float:
        return float(sum(self.timed(n, command) for n, command in commands))

    def run_steps(self) -> dict[str, tuple[float, float]]:
        """Returns the seconds of storaged and of LVM for each step."""
        seconds = {}
        for name, (ours, bare) in STEPS.items():
            seconds[name] = self.seconds(ours), self.seconds(bare)
            self.level(name)
        return seconds

    def level(self, step: str) -> None:
        """Unlike `pvesm alloc`, lvcreate leaves its volume active. Its removal would then have to deactivate it, too."""
        if step == "allocate":
            self.must(1, f"lvchange -an {BARE_VOLUME}")

    def read_counters(self, vg: str) -> tuple[int, int]:
        """Returns how many commands of LVM storaged has run on all nodes, and the group's sequence number."""
        n_scans = sum(int(self.must(n, "grep -c 'running LVM' /run/storaged.log || true")) for n in ALL)
        return n_scans, int(self.must(1, f"vgs --noheadings -o vg_seqno {vg}"))

    def count(self, vg: str, commands: Commands) -> tuple[int, int]:
        """Returns the scans by storaged, and the commits."""
        scans, seqno = self.read_counters(vg)
        self.seconds(commands)
        later_scans, later_seqno = self.read_counters(vg)
        return later_scans - scans, later_seqno - seqno

    def count_steps(self) -> dict[str, tuple[int, int, int, int]]:
        """Returns for each step the scans and commits of storaged, and then those of LVM."""
        for n in ALL:
            cluster.restart_storaged(self.lab, n, "--log-level debug")
        self.run_steps()  # a new worker has to find the group first
        counts = {}
        for name, (ours, bare) in STEPS.items():
            counts[name] = (*self.count("ibm", ours), len(bare), self.count("bare", bare)[1])
            self.level(name)
        return counts


def figures(b: Any, record: Record) -> None:
    if machine.missing():
        print(f"no lab: {machine.missing()}")
        return
    Cluster.setUpClass()
    try:
        lab = Cluster()
        lab.create_groups(record)
        lab.run_steps()  # starts the workers
        rounds = [lab.run_steps() for _ in range(b.runs(15))]
        counts = lab.count_steps()
    finally:
        Cluster.tearDownClass()
    for name in STEPS:
        ours, bare = zip(*(seconds[name] for seconds in rounds), strict=True)
        record(f"shared LVM: {name}", "s", list(ours))
        record("  LVM's own commands", "s", list(bare))
        record(f"  speed of {name}, relative to LVM's", "", [lvm / own for own, lvm in zip(ours, bare)],
               TARGET if name in WITH_TARGET else None, at_least=True)
        if name in WITH_TARGET:
            scans, commits, bare_scans, bare_commits = counts[name]
            record("  scans by storaged", "scans", [scans], digits=0)
            record("  scans by LVM's own commands", "scans", [bare_scans], digits=0)
            record("  commits by storaged", "commits", [commits], digits=0)
            record("  commits by LVM's own commands", "commits", [bare_commits], digits=0)
