# SPDX-License-Identifier: GPL-2.0-or-later
"""Thin disks on a node of the lab: their space, a guest's speed, the delay of an extension, and the cost of watching.

Three nodes share the volume group without a lock manager, and the guests run on the first.
That node has one processor, which guests, LVM and storaged share, and its system calls are many times slower than a real one's.
What needs exact times runs inside it: thin_node.py.
"""
import contextlib
import json
import os
import re
import shutil
import statistics
import time
from typing import Any, Iterator, NamedTuple

from tests.bench.copy_figures import Record
from tests.lab.labkit import cluster, machine
from tests.lib.base.harness import wait_until
from tests.lib.lab.labthin import MIB, NO_GROWTH, ThinCase

GIB = 1 << 30
UNPACED = 0xffff
FILL_MIB = 6144
NOTICE_SECONDS = 1  # in the manual's rate, beside the time of lvextend
# Each guest of the crowd writes 3 MiB/s. With the default step, that would be 192 MiB/s for each guest.
CROWD_STEP_MIB = 16
CROWD_FILL_MIB = 96


class Crowd(NamedTuple):
    speed: float  # MiB/s of all guests together
    waits: list[float]  # for each extension, the seconds from when the disk needed it
    n_pauses: int


class Node(ThinCase):  # type: ignore[misc]
    KIND = "bt"
    UP = ("--nodes", "3", "--luns", "1", "--size", str(256 << 10), "--lock", "none", "--memory", "3072M", "--storaged")
    STEP = 1024

    def sh(self, script: str) -> str:
        return str(self.must(1, "set -e; " + script, timeout=3600))

    def inside(self, words: str) -> Any:
        return json.loads(self.sh(f"python3 /share/thin_node.py {words}"))

    def set_step(self, mib: int) -> None:
        self.sh(f"pvesm set ibm --thin 1 --thin-step {mib}")

    def delay(self, record: Record, rounds: int) -> float:
        """Returns the seconds of lvextend."""
        self.set_step(16)
        guest = self.filler(100, 1, has_events=True)
        guest.start(1, "-S -qmp unix:/run/second.qmp,server=on,wait=off")
        peer = self.filler(101, 1)
        ours, lvextend = self.inside(f"delay /run/{guest.name}.qmp {guest.disk} {peer.disk} {rounds}")
        self.doCleanups()
        record("lvextend alone", "s", lvextend)
        record("threshold to larger device, of lvextend", "", [a / b for a, b in zip(ours, lvextend)], 1)
        return float(statistics.median(lvextend))

    def recovery(self, record: Record, rounds: int) -> None:
        def at(words: str) -> float:
            return float(self.sh(f"date +%s.%N -d $(grep '{words}' /run/storaged.log | tail -1 | cut -d' ' -f1)"))
        self.sh("pvesm guest policy set --auto 0")  # only the watcher resumes it
        turns = []
        for _ in range(rounds):
            self.restart(1, NO_GROWTH)
            guest = self.filler(103, 32, clusters=8)
            guest.start(1)
            guest.wait_state("io-error")
            self.restart(1)
            guest.wait_done()
            turns.append([at("resumed after") - at(words) for words in ("from 32 to", "ready on")])
            self.doCleanups()
        record("a paused guest runs again, after the extension", "s", [turn[0] for turn in turns], 1)
        record("and after the restart of a killed storaged", "s", [turn[1] for turn in turns], 3)

    def fill(self, is_thin: bool, mib: int) -> tuple[float, int]:
        """MiB/s by which the image of a polled guest grows, and its pauses."""
        self.sh(f"pvesm set ibm --thin {int(is_thin)} --snapshot-as-volume-chain 1")
        guest = self.filler(102, mib, size="16G --format qcow2", burst=UNPACED, clusters=32)
        guest.start(1, "-S")
        guest.qmp("cont")
        begun = time.monotonic()
        guest.wait_done()
        result = mib / (time.monotonic() - begun), guest.pauses()
        self.doCleanups()
        return result

    def speed(self, record: Record, rounds: int, lvextend: float) -> None:
        self.set_step(self.STEP)
        turns = [(self.fill(False, FILL_MIB)[0], *self.fill(True, FILL_MIB)) for _ in range(rounds)]
        record("a guest fills a thin disk", "MiB/s", [thin for _, thin, _ in turns])
        record("that, of a full-size qcow2 volume", "", [thin / full for full, thin, _ in turns], 0.95, at_least=True)
        record("its pauses", "", [sum(pauses for _, _, pauses in turns)], 0)
        # The guest can't go faster, so the step shrinks until the guest has the rate that the manual allows for it.
        step = round(2 * statistics.median(thin for _, thin, _ in turns) * (lvextend + NOTICE_SECONDS))
        self.set_step(step)
        record(f"pauses at the manual's highest rate, step {step} MiB", "", [sum(self.fill(True, 4 * step)[1] for _ in range(rounds))], 0)

    def fill_together(self, is_thin: bool, count: int) -> Crowd:
        """Starts the guests at the same moment, and waits until the last one has written its data."""
        self.sh(f"pvesm set ibm --thin {int(is_thin)} --thin-step {CROWD_STEP_MIB} --snapshot-as-volume-chain 1")
        guests = [self.filler(200 + i, CROWD_FILL_MIB, size="1G --format qcow2", clusters=8, ticks=6) for i in range(count)]
        for guest in guests:
            guest.start(1, "-S")
        n_old_lines = int(self.sh("wc -l < /run/storaged.log"))
        begun = self.inside("release " + " ".join(f"/run/{guest.name}.qmp" for guest in guests))
        for guest in guests:
            guest.wait_done()
        ended = max((guest.share / f"{guest.name}.serial").stat().st_mtime for guest in guests)
        log = self.sh(f"tail -n +{n_old_lines + 1} /run/storaged.log")
        crowd = Crowd(speed=count * CROWD_FILL_MIB / (ended - begun),
                      waits=[int(ms) / 1000 for ms in re.findall(r"extended thin disk .* in (\d+) ms", log)],
                      n_pauses=int(self.sh("cat /run/filler2*.log | grep -c '(io-error)$' || true")))
        self.sh("kill $(cat /run/filler2*.pid)")
        self.doCleanups()
        return crowd

    def crowd(self, record: Record, count: int, rounds: int) -> None:
        turns = [(self.fill_together(False, count), self.fill_together(True, count)) for _ in range(rounds)]
        record(f"{count} guests fill full-size volumes, together", "MiB/s", [full.speed for full, _ in turns])
        record(f"{count} guests fill thin disks, together", "MiB/s", [thin.speed for _, thin in turns])
        record("that, of the full-size volumes", "", [thin.speed / full.speed for full, thin in turns], 0.9, at_least=True)
        record("the longest wait for an extension", "s", [max(thin.waits) for _, thin in turns])
        record("their extensions", "extensions", [len(thin.waits) for _, thin in turns])
        record("their pauses", "pauses", [thin.n_pauses for _, thin in turns])

    def space(self, record: Record) -> None:
        self.set_step(self.STEP)
        self.sh("for i in $(seq 0 99); do pvesm alloc ibm 300 '' 1T; done")
        before = sum(size for name, size in self.lv_sizes().items() if name.startswith("vm-300-"))
        record("100 empty disks of 1 TiB", "GiB", [before / GIB], 200)
        volume = "ibm:vm-300-disk-0.qcow2"
        self.sh(f"pvesm snapshot add {volume} first")
        sizes = self.lv_sizes()
        record("a snapshot adds a layer of", "GiB", [sizes[volume[4:]] / GIB], 1)
        record("and itself keeps", "MiB", [sizes["snap_vm-300-disk-0_first.qcow2"] / MIB])

    def idle(self, record: Record, count: int, seconds: int) -> None:
        self.set_step(16)
        without = self.inside(f"load {seconds // 8}")
        self.sh("for i in 0 1; do pvesm alloc ibm 300 '' 1G; done")
        self.sh("pkill -F /run/storaged.pid; pidwait -F /run/storaged.pid || true")  # it would read the group again and again
        self.inside(f"multiply 2 {count}")
        cluster.start_storaged(self.lab, 1)
        self.sh("timeout 300 sh -c 'until pvesm status | grep -q \"ibm .* active\"; do sleep 1; done'")
        self.sh("pvesm activate ibm:vm-300-disk-1.qcow2")
        self.inside(f"attach {count}")
        wait_until(lambda: int(self.sh("ls /etc/pve/priv/storaged/leases/ibm | wc -l")) == count, "the guests have their leases", 600, 5)
        self.inside("load 30")  # each image is measured once
        record("storaged and its workers, no active thin disk", "%", [without])
        record(f"{count} idle thin disks in guests add", "%", [self.inside(f"load {seconds}") - without], 1)


@contextlib.contextmanager
def running_node() -> Iterator[Node]:
    Node.setUpClass()
    try:
        node = Node()
        shutil.copy(os.path.join(os.path.dirname(__file__), "thin_node.py"), node.lab.share)
        node.setUp()
        yield node
    finally:
        Node.tearDownClass()


def figures(b: Any, record: Record) -> None:
    if machine.missing():
        print(f"no lab: {machine.missing()}")
        return
    with running_node() as node:
        lvextend = node.delay(record, 3 if b.quick else 7)
        node.recovery(record, 1 if b.quick else 3)
        node.speed(record, 1 if b.quick else 3, lvextend)
        node.crowd(record, 20, 1 if b.quick else 2)
        node.space(record)


def idle_figures(b: Any, record: Record) -> None:
    """Needs a new group, because it puts its disks at the group's end."""
    if machine.missing():
        print(f"no lab: {machine.missing()}")
        return
    with running_node() as node:
        node.idle(record, *((100, 120) if b.quick else (500, 250)))  # long enough to include one listing of the disks
