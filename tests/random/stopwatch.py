# SPDX-License-Identifier: GPL-2.0-or-later
"""Measures the wall time and the CPU time of each phase of a history."""
import contextlib
import os
import time
from collections.abc import Iterator

PHASES = ("boot", "populate", "operations", "faults", "recovery", "checks", "end")
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
Times = dict[str, list[float]]  # phase -> [wall seconds, CPU seconds]


def cpu_of_all_processes() -> float:
    """The CPU seconds of this process namespace, including those of the children that were waited for."""
    ticks = 0
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", "rb", buffering=0) as f:
            ticks += sum(map(int, f.read(1024).rpartition(b")")[2].split()[11:15]))
    return ticks / TICKS_PER_SECOND


class Stopwatch:
    def __init__(self, has_namespace: bool) -> None:
        """A lab has no process namespace of its own, so the CPU time of its nodes is not counted."""
        self.has_namespace = has_namespace
        self.times: Times = {phase: [0.0, 0.0] for phase in PHASES}
        self.current, self.wall, self.cpu = PHASES[0], time.monotonic(), 0.0
        self.lost_cpu = 0.0

    def read_cpu(self) -> float:
        return cpu_of_all_processes() + self.lost_cpu if self.has_namespace else sum(os.times()[:4])

    def begin(self, phase: str) -> None:
        wall, cpu = time.monotonic(), self.read_cpu()
        self.times[self.current][0] += wall - self.wall
        self.times[self.current][1] += cpu - self.cpu
        self.current, self.wall, self.cpu = phase, wall, cpu

    @contextlib.contextmanager
    def phase(self, phase: str) -> Iterator[None]:
        """A phase inside another one."""
        outer = self.current
        self.begin(phase)
        try:
            yield
        finally:
            self.begin(outer)

    @contextlib.contextmanager
    def keeping_cpu(self) -> Iterator[None]:
        """For a power cut. The kernel forgets the CPU time of the processes that it ends with their namespace."""
        before = self.read_cpu()
        yield
        self.lost_cpu += max(before - self.read_cpu(), 0)


def table(histories: list[Times]) -> list[str]:
    """The mean of each phase, and the sum."""
    means = {phase: [sum(times[phase][i] for times in histories) / len(histories) for i in (0, 1)] for phase in PHASES}
    means["all"] = [sum(column) for column in zip(*means.values())]
    return [f"{'seconds per world':<18}" + "".join(f"{phase:>11}" for phase in means),
            *(f"{title:<18}" + "".join(f"{mean[i]:11.1f}" for mean in means.values()) for i, title in enumerate(("wall", "CPU")))]
