# SPDX-License-Identifier: GPL-2.0-or-later
"""Holds an operation in a named phase: `hold move at=move.pending`.

A phase is a fault point of storaged, at which the process stops itself, or a step of Proxmox VE's `qm` (qm.py), whose names begin with `qm.`.
`@2` after a fault point means its second pass.
"""
import threading

from tests.random import faults
from tests.random.holds import Unheld

# Only these are continued. The guard stops QEMUs on purpose.
FIND_STOPPED = "pgrep --runstates T '^(storaged|perl)'"


class AtPhase(Unheld):
    def __init__(self, w, n, step):
        self.w, self.phase = w, step.at
        self.nodes = [n, w.next_host(n)] if step.verb.endswith("migrate") else [n]
        self.reached, self.released = threading.Event(), threading.Event()
        point, _, count = self.phase.partition("@")
        self.stops_to_skip = int(count or 1) - 1  # counted here, because each pass can be in another process
        if not point.startswith("qm."):
            for node in self.nodes:
                faults.restart_storaged(w, node, f"STORAGED_FAULTS={point}=stop")
            w.wait_linked()

    def passes(self, phase):
        if phase == self.phase:
            self.reached.set()
            self.released.wait()

    def calls_for(self, phase):
        return [("stop_self",)] if phase == self.phase else []

    def is_reached(self):
        for n in self.nodes:
            if stopped := self.w.peek(n, FIND_STOPPED):
                if not self.stops_to_skip:
                    return True
                self.stops_to_skip -= 1
                self.w.peek(n, f"kill -CONT {' '.join(stopped.split())}")
        return self.reached.is_set()

    def release(self):
        if not self.released.is_set():
            self.released.set()
            for n in self.nodes:  # each later pass stops a process again
                self.w.peek(n, f"setsid sh -c \"while :; do kill -CONT \\$({FIND_STOPPED}); sleep 0.5; done\" > /dev/null 2>&1 &")
