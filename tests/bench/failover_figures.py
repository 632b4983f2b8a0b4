# SPDX-License-Identifier: GPL-2.0-or-later
"""The time from a power cut until the guests write again, and from a node's boot until they do, on three nodes of the lab.

The guests are units, with their disks on shared LVM without a lock manager. Rounds with one guest and with twenty alternate in one lab.
User-Mode Linux starts programs slowly, so hardware is faster in the last part.
"""
import concurrent.futures
import contextlib
import time
from collections.abc import Iterator
from typing import Any

from tests.bench.copy_figures import Record
from tests.lab.labkit import cluster, machine, node
from tests.lib.base.harness import wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL
from tests.lib.lab.labha import HaWords

MANY = 20
ROUNDS = 2
# What ends each part, in a log of either survivor: any node may be the manager.
PARTS = (("Corosync drops the node", "/var/log/corosync.log", "Failed to receive the leave message"),
         ("the wait, until the fence begins", "/run/storaged.log", "HA: node n3 is down"),
         ("the fence, until both proofs", "/run/storaged.log", "does not run (proof"))


class Cluster(HaWords, LabCase):  # type: ignore[misc]
    KIND = "bf"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "none", "--storaged")

    def prepare(self, guests: int, token_ms: int, watchdog_s: int) -> None:
        """Starts one guest on node 3, and makes the disks of the others. The coefficient is that of `pvecm create`."""
        for n in ALL:
            self.must(n, f"sed -i 's/^ token: .*/ token: {token_ms}\\n token_coefficient: 125/' /etc/corosync/corosync.conf")
        self.must(1, "corosync-cfgtool -R")
        cluster.on_all(ALL, lambda n: cluster.restart_storaged(self.lab, n))
        self.create_group("none")
        self.begin(watchdog_s)
        for _ in range(guests):
            self.add_guest("ibm")
        self.volumes = dict(self.guests)
        self.choose(1)
        self.place(3)

    def choose(self, count: int) -> None:
        self.guests = dict(list(self.volumes.items())[:count])

    def request(self, state: str) -> None:
        """Makes the chosen guests HA's only resources."""
        self.put("ha/resources.cfg", "".join(f"unit: {name}\n\tgroup home\n\tstate {state}\n\tvolumes {volume}\n\n"
                                             for name, volume in self.guests.items()))

    def stop_guests(self) -> None:
        def have_stopped() -> bool:
            states = self.must(1, "cat /etc/pve/priv/storaged/ha/guests/*.json 2> /dev/null || true").count('"state":"stopped"')
            return states == len(self.guests) and not self.must(1, "ls /etc/pve/priv/storaged/leases/ibm 2> /dev/null || true")
        self.request("stopped")
        wait_until(have_stopped, "the guests have stopped, and have released their disks", 180, 1)

    def measure_boot(self, count: int) -> float:
        """Boots node 3, for which that many guests wait. Returns the seconds from the start of its storaged until all write."""
        self.stop_guests()
        self.choose(count)
        self.stop_guests()
        self.put("ha/groups.cfg", "group: home\n\tnodes n3\n\trestricted 1\n")
        self.request("started")
        self.must(1, "pvesm ha crm-command node-maintenance disable n3")  # where it stays after three fences
        node.boot(self.lab, 3)
        node.wait_ready(self.lab, 3)
        cluster.start_node(self.lab, 3)
        begun = time.monotonic()
        cluster.start_storaged(self.lab, 3)
        seconds = max(c.first_write for c in self.wait_writers(begun, lambda on: on == "n3")) - begun
        self.place(3)
        return float(seconds)

    def await_line(self, n: int, log: str, text: str) -> float:
        self.must(n, f"(timeout 120 tail -n 0 -s 0.1 --pid=$$ -F {log} 2> /dev/null &) | grep -qF '{text}'", timeout=150)
        return time.monotonic()

    def measure_failover(self) -> list[float]:
        """The seconds of each part."""
        pool = concurrent.futures.ThreadPoolExecutor(2 * len(PARTS))
        ends = [[pool.submit(self.await_line, n, log, text) for n in (1, 2)] for _, log, text in PARTS]
        pool.shutdown(wait=False)  # the other survivor's readers end with the lab, or after their timeout
        self.wait_writers(time.monotonic() + 2, bool)  # until the readers of the logs have started
        times = [time.monotonic()]
        node.power_cut(self.lab, 3)
        copies = self.wait_writers(times[0], lambda on: on != "n3")
        for pair in ends:
            times.append(min(end.result() for end in concurrent.futures.wait(pair, return_when="FIRST_COMPLETED").done))
        times.append(max(c.first_write for c in copies))
        return [end - begin for begin, end in zip(times, times[1:], strict=False)]


@contextlib.contextmanager
def running_cluster(guests: int, token_ms: int, watchdog_s: int) -> Iterator[Cluster]:
    Cluster.setUpClass()
    lab = Cluster()
    try:
        lab.prepare(guests, token_ms, watchdog_s)
        yield lab
    except Exception:
        print(f"the logs are in {lab.keep()}")
        raise
    finally:
        Cluster.tearDownClass()


def record_failovers(record: Record, name: str, rounds: list[list[float]], target: float | None = None) -> None:
    record(f"failover, {name}: power cut until all write", "s", [sum(parts) for parts in rounds], target)
    for i, part in enumerate([*(p[0] for p in PARTS), "takeover and start"]):
        record(f"  {part}", "s", [parts[i] for parts in rounds])


def figures(b: Any, record: Record) -> None:
    if machine.missing():
        print(f"no lab: {machine.missing()}")
        return
    failovers: dict[int, list[list[float]]] = {1: [], MANY: []}
    boots: dict[int, list[float]] = {1: [], MANY: []}
    with running_cluster(MANY, 3000, 15) as lab:
        for _ in range(1 if b.quick else ROUNDS):
            failovers[1].append(lab.measure_failover())
            boots[MANY].append(lab.measure_boot(MANY))
            failovers[MANY].append(lab.measure_failover())
            boots[1].append(lab.measure_boot(1))
    record_failovers(record, "one guest", failovers[1], 30)
    record_failovers(record, f"{MANY} guests", failovers[MANY])
    record(f"failover: {MANY} guests against one", "x", [sum(many) / sum(one) for one, many in zip(failovers[1], failovers[MANY], strict=True)], 1.4)
    record("boot, one guest: storaged's start until it writes", "s", boots[1])
    record(f"boot, {MANY} guests: storaged's start until all write", "s", boots[MANY])


def tuned_figures(record: Record) -> None:
    if machine.missing():
        print(f"no lab: {machine.missing()}")
        return
    with running_cluster(1, 1000, 7) as lab:
        parts = lab.measure_failover()
    record_failovers(record, "token 1000 ms, watchdog 7 s", [parts], 15)
