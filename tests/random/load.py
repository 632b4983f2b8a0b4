# SPDX-License-Identifier: GPL-2.0-or-later
"""Lets worlds begin while the processors have room for them: `run --jobs auto`."""
import contextlib
import os
import re
import threading
import time
from collections.abc import Iterator
from pathlib import Path

PROCESSORS = len(os.sched_getaffinity(0))
MOST_WORLDS = 6 * PROCESSORS
RUNNABLE_PER_PROCESSOR = 3  # with fewer, processors are often idle; many more delay the daemons until their timeouts expire
FREE_KIB = 1 << 20  # a world needs about half of that


def has_room() -> bool:
    return count_runnable() < RUNNABLE_PER_PROCESSOR * PROCESSORS and read_free_kib() > FREE_KIB


def count_runnable() -> float:
    """The mean of a second. The kernel's load average would show a new world too late."""
    counts = []
    for _ in range(20):
        time.sleep(0.05)
        counts.append(int(Path("/proc/loadavg").read_text().split()[3].partition("/")[0]) - 1)
    return sum(counts) / len(counts)


def read_free_kib() -> int:
    return int(re.search(r"MemAvailable: *(\d+)", Path("/proc/meminfo").read_text())[1])


class Turnstile:
    def __init__(self) -> None:
        self.queue, self.inside = threading.Lock(), set()

    @contextlib.contextmanager
    def passed(self) -> Iterator[None]:
        with self.queue:
            while self.inside and not has_room():  # on a machine that is busy with other work, the run still has one world
                pass
            self.inside.add(threading.get_ident())
        try:
            yield
        finally:
            self.inside.remove(threading.get_ident())
