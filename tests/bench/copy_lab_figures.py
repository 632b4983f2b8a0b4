# SPDX-License-Identifier: GPL-2.0-or-later
"""The comparison of copy_figures.py between LVM, NFS and RBD, on a node of the lab.

Everything is many times slower in User-Mode Linux, above all starting a program, so only the ratios mean something. A
peer's time includes allocating and activating its target, as that of storaged does. CPU time is that of the whole node.

    COPY_LAB_SOURCES="rbd nfs"      only the moves from these storages
"""
import os
import shlex
import shutil
from typing import Any

from tests.bench.copy_figures import Record, peer_commands, report
from tests.lab.labkit import ceph, machine, nfs, san
from tests.lib.base.harness import MiB
from tests.lib.lab.labcase import LabCase

PATIENCE = 900
NAMES = {"lvm": "lvm:vm-{0}-disk-0", "nfs": "nfs:{0}/vm-{0}-disk-0.raw", "rbd": "rbd:vm-{0}-disk-0"}
PAIRS = ("lvm", "nfs"), ("nfs", "rbd"), ("rbd", "lvm")
TURN = """set -e; sync; echo 3 > /proc/sys/vm/drop_caches
now() {{ echo $(date +%s.%N) $(awk '/^cpu / {{ print ($2 + $3 + $4 + $7 + $8) / 100 }}' /proc/stat); }}
now; {{ {command}; }} > /dev/null; now
"""


class Node(LabCase):  # type: ignore[misc]
    KIND = "bc"
    UP = ("--nodes", "1", "--luns", "1", "--size", "1024", "--lock", "none", "--memory", "1024M", "--nfs", "--ceph", "--storaged")

    def run_script(self, script: str) -> str:
        return str(self.must(1, "set -e; PATH=$PATH:/share; " + script, timeout=PATIENCE))

    def prepare(self) -> None:
        ceph.make_pools(self.lab, ["rbd"])
        if program := shutil.which("nbdcopy"):
            shutil.copy(program, self.lab.share)
        self.run_script(f"vgcreate -q lvm {san.device(1)}; pvesm add lvm lvm --vgname lvm --content images;"
                        f"pvesm add nfs nfs --server {nfs.ADDRESSES[1]} --export /vm1 --options vers=4.2 --content images;"
                        "pvesm add rbd rbd --pool rbd --monhost 10.77.1.250 --keyring /share/ceph/keyring --content images")

    def turn(self, command: str) -> tuple[float, float]:
        """Seconds, and CPU seconds."""
        begun, cpu_before, ended, cpu = map(float, self.run_script(TURN.format(command=command)).split())
        return ended - begun, cpu - cpu_before

    def commands(self, source: str, target: str, size: int) -> dict[str, tuple[str, str]]:
        """What is timed, and what cleans up."""
        volume, copy = NAMES[source].format(100), NAMES[target].format(100)
        paths = [self.run_script(f"pvesm path {v}") for v in (volume, copy)]
        commands = {}
        for name, argv in peer_commands(paths[0], "raw", paths[1], "raw", True, True).items():
            if name == "qemu-img":
                argv[2:2] = ["-n"] if target == "lvm" else ["-n", "--target-is-zero"]
            commands[name] = (f"pvesm alloc {target} 100 {os.path.basename(copy.split(':')[1])} {size // 1024}; pvesm activate {volume};"
                              f"pvesm activate {copy}; {shlex.join(argv)}; pvesm deactivate {volume}; pvesm deactivate {copy}", f"pvesm free {copy}")
        for name in "move --verify 0", "move", "copy":
            commands[name] = f"pvesm {name} {volume} {target}", f"pvesm free {copy}" + f"; pvesm unmark {volume}" * (name != "copy")
        return commands

    def measure(self, record: Record, size: int, rounds: int) -> None:
        with open(os.path.join(self.lab.share, "stream"), "wb") as f:
            f.write(size.to_bytes(8, "little") + os.urandom(size))
        sources = os.environ.get("COPY_LAB_SOURCES", " ".join(NAMES)).split()
        for source, target in (pair for pair in PAIRS if pair[0] in sources):
            self.run_script(f"pvesm import {NAMES[source].format(100)} raw+size /share/stream")
            commands = self.commands(source, target, size)
            turns: dict[str, list[tuple[float, float]]] = {name: [] for name in commands}
            for name in list(commands) * rounds:
                timed, cleanup = commands[name]
                turns[name].append(self.turn(timed))
                self.run_script(cleanup)
            report(record, f"lab, {source} to {target}", size, turns)
            self.run_script(f"pvesm free {NAMES[source].format(100)}")


def figures(b: Any, record: Record) -> None:
    if machine.missing():
        print(f"no lab: {machine.missing()}")
        return
    Node.setUpClass()
    try:
        node = Node()
        node.prepare()
        node.measure(record, 512 * MiB, 1 if b.quick else 3)
    finally:
        Node.tearDownClass()
