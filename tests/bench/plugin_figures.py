# SPDX-License-Identifier: GPL-2.0-or-later
"""Calls of the real PVE::Storage on LVM and on directories, in turns through storaged's plugin and through Proxmox VE's own code.

The lab has three nodes and no lock manager. The project has none of Proxmox VE's code, so PVE_LIB must name a directory
with PVE/Storage.pm and the Perl modules that it needs.
"""
import os
import shlex
import shutil
from typing import Any

from tests.bench.copy_figures import Record
from tests.lab.labkit import machine, san
from tests.lib.base.harness import REPO
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL
from tests.lib.lab.lablvm import LvmWords
from tests.lib.proxmox import pveplugin

# PVE::Storage can limit a status only by the content type, so each storage has a type of its own.
CONTENT = {"ibm": "images", "builtin": "rootdir"}
DIRECTORIES = "files", "builtinfiles"
VOLUMES = 10


class Cluster(LvmWords, LabCase):  # type: ignore[misc]
    KIND = "bp"
    UP = ("--nodes", "3", "--luns", "2", "--size", "1024", "--lock", "none", "--storaged")

    def install(self, library: str) -> None:
        shutil.copytree(library, f"{self.lab.share}/perl5")
        shutil.copytree(f"{REPO}/pve", f"{self.lab.share}/perl5/PVE/Storage/Custom")
        shutil.copytree(f"{REPO}/tests/pve", f"{self.lab.share}/tests/pve")
        self.must(1, "cp -r /share/perl5 /usr/share", timeout=120)

    def create_storages(self) -> None:
        self.on_lun(1, ALL, f"pvesm vg add {san.wwid(1)} --vgname ibm")
        self.must(1, f"set -e; vgcreate builtin {san.device(2)}; pvesm add lvm ibm --vgname ibm --content {CONTENT['ibm']};"
                     f"pvesm add lvm builtin --vgname builtin --shared 0 --content {CONTENT['builtin']};"
                     "mkdir -p /etc/pve/priv/storaged/managed; touch /etc/pve/priv/storaged/managed/ibm", timeout=120)
        for storage in CONTENT:
            self.call([("vdisk_alloc", storage, 200, "raw", None, 4096)] * (VOLUMES - 1))

    def create_directories(self) -> None:
        for storage in DIRECTORIES:
            self.must(1, f"mkdir /run/{storage} && pvesm add dir {storage} --path /run/{storage} --content images --shared 1 --nodes n1")
        self.must(1, f"touch /etc/pve/priv/storaged/managed/{DIRECTORIES[0]}")
        for storage in DIRECTORIES:
            self.call([("vdisk_alloc", storage, 200, "raw", None, 4096)] * VOLUMES)

    def call(self, calls: list[tuple[Any, ...]]) -> list[Any]:
        """Makes the calls in one process, and returns their outcomes."""
        command = shlex.join(pveplugin.command(*calls, top="/share", is_real=True))
        outcomes = list(pveplugin.outcomes(self.must(1, command, timeout=600)))
        assert len(outcomes) == len(calls) and not any(outcome.error for outcome in outcomes), outcomes
        return outcomes

    def measure(self, storage: str) -> dict[str, float]:
        """Returns the seconds of each step in the life of a volume."""
        volume = f"{storage}:vm-100-disk-0"
        steps = {"first status": ("storage_info", CONTENT[storage]),
                 "allocate": ("vdisk_alloc", storage, 100, "raw", None, 65536),
                 "status after that": ("storage_info", CONTENT[storage]),
                 f"list of {VOLUMES} volumes": ("vdisk_list", storage),
                 "first deactivation": ("deactivate_volumes", [volume]),  # a new volume is active
                 "activate": ("activate_volumes", [volume]),
                 "deactivate": ("deactivate_volumes", [volume]),
                 "free": ("vdisk_free", volume)}
        outcomes = dict(zip(steps, self.call(list(steps.values())), strict=True))
        del outcomes["first deactivation"]
        before = outcomes.pop("first status").result[0][storage]["used"]
        assert outcomes["status after that"].result[0][storage]["used"] > before, "the status is not current"
        assert len(outcomes[f"list of {VOLUMES} volumes"].result[0][storage]) == VOLUMES, "the list is not current"
        return {name: outcome.seconds for name, outcome in outcomes.items()}

    def measure_directory(self, storage: str) -> dict[str, float]:
        volume = f"{storage}:200/vm-200-disk-0.raw"
        steps = {"first list": ("vdisk_list", storage),  # loads the libraries
                 f"list of {VOLUMES} images": ("vdisk_list", storage),
                 "activate an image": ("activate_volumes", [volume]),
                 "deactivate an image": ("deactivate_volumes", [volume])}
        outcomes = dict(zip(steps, self.call(list(steps.values())), strict=True))
        assert len(outcomes.pop("first list").result[0][storage]) == VOLUMES, "the list is not complete"
        return {name: outcome.seconds for name, outcome in outcomes.items()}


def report(record: Record, rounds: list[list[dict[str, float]]]) -> None:
    """Each round has the seconds of a managed storage, and then those of an unmanaged one."""
    for name in rounds[0][0]:
        record(f"plugin: {name}", "ms", [1000 * ours[name] for ours, _ in rounds])
        record("  Proxmox VE's own code", "ms", [1000 * theirs[name] for _, theirs in rounds])
        record(f"  speed of {name}, relative to that code's", "", [theirs[name] / ours[name] for ours, theirs in rounds])


def figures(b: Any, record: Record) -> None:
    if machine.missing():
        print(f"no lab: {machine.missing()}")
        return
    if "PVE_LIB" not in os.environ:
        print("no PVE::Storage: set PVE_LIB")
        return
    Cluster.setUpClass()
    try:
        lab = Cluster()
        lab.install(os.environ["PVE_LIB"])
        lab.create_storages()
        on_lvm = [[lab.measure(storage) for storage in CONTENT] for _ in range(b.runs(15))]
        lab.create_directories()  # only now, because a status on LVM would include them
        on_directories = [[lab.measure_directory(storage) for storage in DIRECTORIES] for _ in range(b.runs(15))]
    finally:
        Cluster.tearDownClass()
    report(record, on_lvm)
    report(record, on_directories)
