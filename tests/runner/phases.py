# SPDX-License-Identifier: GPL-2.0-or-later
"""How long each phase of a run takes, and how well it uses the processors."""
import os
import time


def idle_seconds() -> float:
    """Of the processors that we may use, since the boot. Waiting for the disk does not count: more jobs would only wait longer."""
    ours = {f"cpu{n}" for n in os.sched_getaffinity(0)}
    with open("/proc/stat", encoding="ascii") as f:
        return sum(int(words[4]) for words in map(str.split, f) if words[0] in ours) / os.sysconf("SC_CLK_TCK")


class Phases:
    def __init__(self, earlier: dict[str, float]) -> None:
        self.lines = [f"{seconds:7.0f} s  {name}" for name, seconds in earlier.items()]
        self.total = sum(earlier.values())
        self.begun, self.idle = time.monotonic(), idle_seconds()

    def end(self, name: str) -> str:
        """The next phase begins. Returns the line of this one."""
        seconds, idle = time.monotonic() - self.begun, idle_seconds() - self.idle
        self.lines.append(f"{seconds:7.0f} s  {name} ({idle:.0f} CPU s unused)")
        self.total += seconds
        self.begun += seconds
        self.idle += idle
        return self.lines[-1]

    def table(self) -> str:
        return "\n".join(["", f"{self.total:.0f} s in all:", *self.lines])
