# SPDX-License-Identifier: GPL-2.0-or-later
"""The time from a power cut until the guests write again, by part, on three nodes of the lab.

The guests are units, with their disks on shared LVM without a lock manager.
User-Mode Linux starts programs slowly, so hardware is faster in the last part.
"""
import concurrent.futures
import time

from tests.bench.copy_figures import Record
from tests.lab.labkit import cluster, machine, node
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL
from tests.lib.lab.labha import HaWords

# What ends each part, in a log of either survivor: any node may be the manager.
PARTS = (("Corosync drops the node", "/var/log/corosync.log", "Failed to receive the leave message"),
         ("the wait, until the fence begins", "/run/storaged.log", "HA: node n3 is down"),
         ("the fence, until both proofs", "/run/storaged.log", "does not run (proof"))
one_guest_s: list[float] = []


class Cluster(HaWords, LabCase):  # type: ignore[misc]
    KIND = "bf"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "none", "--storaged")

    def prepare(self, guests: int, token_ms: int, watchdog_s: int) -> None:
        """The coefficient is that of `pvecm create`."""
        for n in ALL:
            self.must(n, f"sed -i 's/^ token: .*/ token: {token_ms}\\n token_coefficient: 125/' /etc/corosync/corosync.conf")
        self.must(1, "corosync-cfgtool -R")
        cluster.on_all(ALL, lambda n: cluster.restart_storaged(self.lab, n))
        self.create_group("none")
        self.begin(watchdog_s)
        for _ in range(guests):
            self.add_guest("ibm")
        self.place(3)

    def await_line(self, n: int, log: str, text: str) -> float:
        self.must(n, f"(timeout 120 tail -n 0 -s 0.1 -F {log} 2> /dev/null &) | grep -qF '{text}'", timeout=150)
        return time.monotonic()

    def measure(self) -> list[float]:
        """The seconds of each part."""
        pool = concurrent.futures.ThreadPoolExecutor(2 * len(PARTS))
        ends = [[pool.submit(self.await_line, n, log, text) for n in (1, 2)] for _, log, text in PARTS]
        pool.shutdown(wait=False)  # the other survivor's readers end with the lab
        self.wait_writers(time.monotonic() + 2, bool)  # until the readers of the logs have started
        times = [time.monotonic()]
        node.power_cut(self.lab, 3)
        copies = self.wait_writers(times[0], lambda on: on != "n3")
        for pair in ends:
            times.append(min(end.result() for end in concurrent.futures.wait(pair, return_when="FIRST_COMPLETED").done))
        times.append(max(c.first_write for c in copies))
        return [end - begin for begin, end in zip(times, times[1:], strict=False)]


def figures(record: Record, name: str, guests: int = 1, is_tuned: bool = False) -> None:
    if machine.missing():
        print(f"no lab: {machine.missing()}")
        return
    Cluster.setUpClass()
    lab = Cluster()
    try:
        lab.prepare(guests, *((1000, 7) if is_tuned else (3000, 15)))
        parts = lab.measure()
    except Exception:
        print(f"the logs are in {lab.keep()}")
        raise
    finally:
        Cluster.tearDownClass()
    record(f"failover, {name}: power cut until all write", "s", [sum(parts)], 15 if is_tuned else 30 if guests == 1 else None)
    for part, seconds in zip([*(p[0] for p in PARTS), "takeover and start"], parts, strict=True):
        record(f"  {part}", "s", [seconds])
    if guests == 1 and not is_tuned:
        one_guest_s.append(sum(parts))
    elif guests > 1 and one_guest_s:
        record(f"failover, {name}: longer than one guest", "s", [sum(parts) - one_guest_s[-1]], 10)
