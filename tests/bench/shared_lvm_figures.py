# SPDX-License-Identifier: GPL-2.0-or-later
"""Commands on a shared volume group without a lock manager, on three nodes of the lab.

Each command runs in turns with LVM's own command for the same job. That one works on a second LUN, and takes neither a
cluster lock nor a lease.
"""
from typing import Any

from tests.bench.copy_figures import Record
from tests.lab.labkit import machine, san
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL
from tests.lib.lab.lablvm import LvmWords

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

    def seconds(self, commands: list[tuple[int, str]]) -> float:
        return float(sum(self.timed(n, command) for n, command in commands))

    def run_steps(self) -> dict[str, tuple[float, float]]:
        """Returns the seconds of storaged and of LVM for each step."""
        return {name: (self.seconds(ours), self.seconds(bare)) for name, (ours, bare) in STEPS.items()}


def figures(b: Any, record: Record) -> None:
    if machine.missing():
        print(f"no lab: {machine.missing()}")
        return
    Cluster.setUpClass()
    try:
        lab = Cluster()
        lab.create_groups(record)
        rounds = [lab.run_steps() for _ in range(b.runs(15))]
    finally:
        Cluster.tearDownClass()
    for name in STEPS:
        ours, bare = zip(*(seconds[name] for seconds in rounds), strict=True)
        record(f"shared LVM: {name}", "s", list(ours))
        record("  LVM's own commands", "s", list(bare))
