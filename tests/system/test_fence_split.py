#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Fencing where a quorum proves nothing: daemons that hang, and splits with a quorum on both sides."""
import os
import signal
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
from fencecase import FenceCase
from harness import main, wait_until


class Watchdog(FenceCase):
    has_watchdogs = True

    def test_it_is_fed_only_while_the_cluster_answers(self):
        self.configure("fencing: auto\nfence-delay: 3600\nwatchdog-timeout: 151\n")
        self.assertIn("at most the 150 seconds", self.n1.d.pvesm("fence-status").out)
        self.configure("fencing: auto\nfence-delay: 3600\nwatchdog-timeout: 10\n")
        for process in (self.n3.fs, self.n3.corosync):
            self.wait_fed(self.n3)
            process.send_signal(signal.SIGSTOP)
            try:
                wait_until(lambda: self.starves(self.n3), "n3 starves its watchdog", 60)
                if process is self.n3.corosync:
                    wait_until(lambda: not self.n3.quorate(), "n3 stops claiming a quorum", 60)
            finally:
                process.send_signal(signal.SIGCONT)
        self.wait_fed(self.n3)

    def fed(self, n):
        return Path(n.root, "dev/watchdog").stat().st_size

    def wait_fed(self, n, times=2):
        before = self.fed(n)
        wait_until(lambda: self.fed(n) >= before + times, f"{n.name} feeds its watchdog", 90)

    def starves(self, n):
        before = self.fed(n)
        self.wait_fed(self.n1, 3)
        return self.fed(n) == before


if __name__ == "__main__":
    main(namespace=True)
