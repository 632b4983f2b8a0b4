#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster of 32 nodes in namespaces: a change of storage.cfg, `status`, a migration and a failover.

Each node runs Corosync, clusterfs, storaged and storaged-guard. All share this machine's processors, so a step's
duration includes the work of all nodes. $NODES sets another size.
It needs namespaces of its own, so bench.py runs it as a program and reads its lines of JSON.
"""
import itertools
import json
import os
import re
import time
from collections.abc import Callable
from typing import Any

from tests.lib.base.harness import main, wait_until
from tests.lib.guests.qemuguest import BLOCKS, counts
from tests.lib.ha.hacase import HaCase

NODES = int(os.environ.get("NODES", "32"))
TURNS = 9
IDLE_S, IDLE_TURNS = 5, 3
PATIENCE_S = 60


def record(name: str, unit: str, values: list[float]) -> None:
    print(json.dumps({"name": f"{NODES} nodes: {name}", "unit": unit, "values": values}), flush=True)


def read_cpu_seconds(pids: list[int]) -> float:
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


class ManyNodes(HaCase):  # type: ignore[misc]
    n_nodes = NODES
    watchdog_s, fence_delay_s = 20, 18  # with 32 nodes, Corosync needs 15 s to drop a node

    def adjust_conf(self, text: str) -> str:
        """Replaces the tests' short timeouts with those of `pvesm cluster create`."""
        return re.sub(r".*(consensus|knet_ping|knet_pong).*\n", "", text).replace("token: 1000", "token_coefficient: 125")

    def list_processes(self) -> dict[str, list[int]]:
        return {"storaged": [n.d.pid for n in self.nodes], "clusterfs": [n.fs.pid for n in self.nodes],
                "storaged-guard": [n.guard.pid for n in self.nodes], "Corosync": [n.corosync.pid for n in self.nodes]}

    def measure_idle(self, name: str) -> None:
        processes = self.list_processes()
        percents: dict[str, list[float]] = {program: [] for program in processes}
        for _ in range(IDLE_TURNS):
            before, begun = {program: read_cpu_seconds(pids) for program, pids in processes.items()}, time.monotonic()
            time.sleep(IDLE_S)
            for program, pids in processes.items():
                percents[program].append(100 * (read_cpu_seconds(pids) - before[program]) / (time.monotonic() - begun) / NODES)
        for program, values in percents.items():
            record(f"{name}, {program} on one node", "% CPU", values)

    def measure(self, name: str, work: Callable[[], Any], turns: int = TURNS) -> None:
        values = []
        for _ in range(turns):
            begun = time.monotonic()
            work()
            values.append(1000 * (time.monotonic() - begun))
            time.sleep(0.3)
        record(name, "ms", values)

    def change_config(self, limit: int) -> None:
        """Returns when every node's storaged answers with the new setting."""
        self.n1.d.pvesm("set", "shared", "--bwlimit", f"move={limit}")
        for n in self.nodes:
            wait_until(lambda n=n: n.d.get("/storage/shared").get("bwlimit") == f"move={limit}", f"{n.name} has the change", PATIENCE_S)

    def check_status(self) -> None:
        self.assertRegex(self.n1.d.pvesm("status").out, r"shared +dir +active")

    def check_status_of_all(self) -> None:
        rows = self.n1.d.get("/cluster/resources", type="storage")
        self.assertEqual(sum(row["storage"] == "shared" and row["status"] == "available" for row in rows), NODES, rows)

    def migrate(self, volume: str, source: Any, target: Any) -> None:
        """The steps with which a migration hands a disk over."""
        source.d.post("/cluster/migrate", op="prepare", volume=volume, target=target.name)
        target.d.post(target.d.at("shared", "/activate"), volume=volume, sync=1)
        for node in source, target:
            node.d.post("/cluster/migrate", op="commit", volume=volume, target=target.name)

    def measure_migration(self) -> None:
        volume = self.n1.d.alloc("shared", 900)
        self.n1.d.post(self.n1.d.at("shared", "/activate"), volume=volume, sync=1)
        hops = itertools.pairwise(itertools.cycle(self.nodes))
        self.measure("a disk's migration", lambda: self.migrate(volume, *next(hops)))

    def measure_failover(self, lost: Any) -> None:
        begun = time.monotonic()
        lost.lose_power()
        with open(self.guests["web"], "r+b") as disk:  # the guest counts from 1 again, and would first have to overtake its old numbers
            disk.write(bytes(BLOCKS * 512))
        self.wait(lambda: self.running("web"), "the guest has started again")
        counts(self.guests["web"])
        record("failover, power cut until the guest writes", "s", [time.monotonic() - begun])

    def test_cluster(self) -> None:
        limits = itertools.count(1000)
        self.measure_idle("idle without HA")
        self.measure("storage.cfg, until all nodes have a change", lambda: self.change_config(next(limits)))
        self.measure("pvesm status", self.check_status)
        self.measure("the status of all nodes' storages", self.check_status_of_all)
        self.measure("pvesm doctor --all", lambda: self.n1.d.pvesm("doctor", "--all", check=False), 3)
        self.measure_migration()
        self.add_guests(web=self.nodes[-1])
        self.measure_idle("idle with HA")
        self.measure_failover(self.nodes[-1])
        self.assertEqual(self.resets, [], "a watchdog has reset a healthy node")
        self.assertEqual(len(self.n1.online()), NODES - 1)


if __name__ == "__main__":
    main(namespace=True)
