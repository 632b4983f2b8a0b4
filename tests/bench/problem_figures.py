#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The time from the command that ends a problem until its alarm has ended on another node. Needs root and Corosync."""
import time

from tests.bench.bench import record
from tests.lib.base.harness import main, wait_until
from tests.lib.cluster.full import FullStorage

RUNS = 5


class Figures(FullStorage):
    def test_end_of_a_problem(self) -> None:
        seconds = []
        for _ in range(RUNS):
            volid = self.raise_alarm()
            begun = time.monotonic()
            self.n2.d.pvesm("free", volid)
            wait_until(lambda: not self.alarms(), "the alarm has ended", pause=0.05)
            seconds.append(time.monotonic() - begun)
        record("end the alarm of a full storage on three nodes", "s", seconds, 5)


if __name__ == "__main__":
    main(namespace=True)
