# SPDX-License-Identifier: GPL-2.0-or-later
"""
Which processor a node runs on. User-Mode Linux uses only one at a time, but each system call and page fault in it passes
back and forth between two host processes. That is much cheaper if both are on the same processor.
"""
import contextlib
import os

from .state import process_state


def _pinned_nodes():
    """(processor, command line) of each node on this machine, of whichever lab."""
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        found = process_state(pid)
        if not found or found[1] != pid:
            continue
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", encoding="ascii", errors="replace") as f:
            words, cpus = f.read().replace("\0", " ").split(), os.sched_getaffinity(pid)
            if "linux.uml" in words and len(cpus) == 1:
                yield cpus.pop(), words


def choose(n):
    """The processor with the fewest nodes. On a tie, avoid another lab's node with the same number: node 1 is usually the busiest."""
    nodes = list(_pinned_nodes())

    def load(cpu):
        here = [words for where, words in nodes if where == cpu]
        return len(here), sum(f"node={n}" in words for words in here)
    return min(sorted(os.sched_getaffinity(0)), key=load)
