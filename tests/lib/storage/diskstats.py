# SPDX-License-Identifier: GPL-2.0-or-later
"""A /proc/diskstats below a daemon's root, for the devices of the recorded SAN (recorded.py)."""
import collections
import threading

from tests.lib.api.monitoring import replace

DEVICES = ("dm-0", "dm-1", *("sd" + letter for letter in "abcdefgh"))


class Traffic:
    """Until the test ends, each device reads 4 KiB about 1000 times a second. `msec` has each device's latency."""

    def __init__(self, test, root, msec=()):
        self.path, self.msec = root + "/proc/diskstats", dict.fromkeys(DEVICES, 1) | dict(msec)
        self.reads, self.waited, self.ended = 0, collections.Counter(), threading.Event()
        self.advance()
        thread = threading.Thread(target=self.run, daemon=True)
        thread.start()
        test.addCleanup(thread.join)
        test.addCleanup(self.ended.set)

    def advance(self):
        self.reads += 200
        self.waited.update({name: 200 * msec for name, msec in self.msec.items()})
        replace(self.path, "".join(f"8 0 {name} {self.reads} 0 {self.reads * 8} {msec}{' 0' * 13}\n" for name, msec in self.waited.items()))

    def run(self):
        while not self.ended.wait(0.2):
            self.advance()
