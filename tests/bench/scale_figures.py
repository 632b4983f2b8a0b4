#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What everyday work costs among 30 guests and among 3000, and beside a sick node; and a failover of many guests.

With $PMXCFS, the first of these runs on that program.
It needs namespaces of its own, so bench.py runs it as a program and reads its lines of JSON.
"""
import concurrent.futures
import json
import os
import statistics
import time
from collections.abc import Callable
from typing import Any

from tests.lib.base.harness import main
from tests.lib.cluster.populated import GuestNode, PmxcfsNode, Populated
from tests.lib.guests.qemuguest import BLOCKS, counts
from tests.lib.ha.hacase import HaCase

FEW, MANY = 30, int(os.environ.get("GUESTS", "3000"))
TURNS, GUEST_TURNS = 5, 9
IDLE_S = 21  # two of the longest period


def record(name: str, unit: str, value: float, target: float | None = None) -> None:
    print(json.dumps({"name": name, "unit": unit, "values": [value], "target": target}), flush=True)


class Size(Populated):  # type: ignore[misc]
    node_class = PmxcfsNode if os.environ.get("PMXCFS") else GuestNode

    def read_cpu_ms(self) -> float:
        pids = [pid for n in self.nodes for pid in (n.d.pid, n.fs.pid)]
        return 1000 * sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)

    def measure_migration(self) -> float:
        """The processor time of all storaged and their file systems."""
        turns = []
        for source, target in [(self.n1, self.n2), (self.n2, self.n1)] * TURNS:
            before = self.read_cpu_ms()
            source.qm_migrate(1000, target)
            turns.append(self.read_cpu_ms() - before)
        return statistics.median(turns)

    def count(self, what: str, target: int, work: Callable[[], Any], *nodes: GuestNode) -> None:
        with self.counting(*nodes) as counts:
            work()
        record(f"scale: {what}, {MANY} guests", "operations", sum(c["operations"] for c in counts.values()), target)

    def test_size(self) -> None:
        n1, n2, n3 = self.nodes
        self.populate(FEW)
        few = self.measure_migration()
        self.populate(MANY)
        many = self.measure_migration()
        record(f"scale: a migration, {FEW} guests", "CPU ms", few)
        record(f"scale: a migration, {MANY} guests, relative to that", "", many / few, 2)
        self.count("a stop", 10, lambda: n1.qm_stop(1000), n1)
        self.count("a start", 10, lambda: n1.qm_start(1000), n1)
        self.count("a migration", 100, lambda: n1.qm_migrate(1000, n2), n1, n2)
        self.count("a migration, on a third node", 0, lambda: n2.qm_migrate(1000, n1), n3)
        volume = n1.d.alloc("sh", 900)
        self.count("free", 30, lambda: n1.free(volume), n1)
        self.lose(n3)

        def take_over(vmids: range) -> None:
            for vmid in vmids:
                n1.take_config(vmid, n3)
                n1.qm_start(vmid)
        take_over(range(1002, 1003))  # waits until the node counts as gone
        self.count("taking over 100 volumes", 2000, lambda: take_over(range(1005, 1155, 3)), n1, n2)
        with self.counting(n1, n2) as counts:
            time.sleep(IDLE_S)
        record(f"scale: idle with a node down, {MANY} guests", "listings", sum(c["listings"] for c in counts.values()), 0)


class Sick(Populated):  # type: ignore[misc]
    def time_guest(self) -> dict[str, float]:
        """These take milliseconds, so they need many turns."""
        turns = [self.work_on_guest() for _ in range(GUEST_TURNS)]
        return {what: statistics.median(turn[what] for turn in turns) for what in turns[0]}

    def measure(self, sickness: Callable[[Populated], None]) -> None:
        self.populate(6)
        usual, usual_guest = self.work(), self.time_guest()
        sickness(self)
        sick = [self.work(), self.work()]  # while the sickness is new, and when it is known
        ratio, worst = max((s / usual_guest[what], what) for what, s in self.time_guest().items())
        name = "sick: " + sickness.__name__.replace("_", " ")
        record(f"{name}: {worst}", "times", ratio, 1.5)
        delay, worst = max((s - usual[what], what) for turn in sick for what, s in turn.items())
        record(f"{name}: {worst}", "s more", delay, 3)


class Failover(HaCase):  # type: ignore[misc]
    """Unlike the lab's nodes, these start a program as fast as hardware does."""
    seconds: dict[int, float] = {}

    def measure(self, n_guests: int) -> None:
        self.add_guests(**{f"guest{i}": self.n3 for i in range(n_guests)})
        self.n3.wait_unlocked()
        begun = time.monotonic()
        self.n3.lose_power()
        for disk in self.guests.values():  # a guest counts from 1 again, and would first have to overtake its old numbers
            with open(disk, "r+b") as f:
                f.write(bytes(BLOCKS * 512))
        self.wait(lambda: all(self.running(name) for name in self.guests), "all guests have started")
        with concurrent.futures.ThreadPoolExecutor(n_guests) as readers:
            list(readers.map(counts, self.guests.values()))
        self.seconds[n_guests] = time.monotonic() - begun
        record(f"failover in namespaces, {n_guests} QEMU: power cut until all write", "s", self.seconds[n_guests])

    def test_1_one_guest(self) -> None:
        self.measure(1)

    def test_2_twenty_guests(self) -> None:
        self.measure(20)
        record("failover in namespaces, 20 QEMU: longer than one", "s", self.seconds[20] - self.seconds[1], 10)


for one in Populated.SICKNESSES:
    setattr(Sick, f"test_{one.__name__}", lambda self, sickness=one: self.measure(sickness))

if __name__ == "__main__":
    main(namespace=True)
