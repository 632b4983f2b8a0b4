# SPDX-License-Identifier: GPL-2.0-or-later
"""Finds the fault points that a test has armed in a daemon, and that never fired. Such a test would pass without its fault."""
import os
import re
from pathlib import Path


class ArmedFaults:
    def __init__(self):
        self.names, self.fired, self.files = set(), set(), set()

    def arm(self, root, rules):
        """Returns the environment in which a daemon reports the rules that fire."""
        path = Path(root, "faults-fired")
        self.collect()
        path.touch()
        os.chmod(path, 0o666)  # a worker may have given up its privileges
        self.names |= {rule.partition("=")[0] for rule in re.split("[ ,]+", rules) if "=" in rule}
        self.files.add(path)
        return {"STORAGED_FAULTS_FIRED": str(path)}

    def collect(self):
        """Reads the files early, because a test may remove a daemon's root before it ends."""
        for path in self.files:
            if path.exists():
                self.fired |= set(path.read_text().split())

    def take_unfired(self):
        self.collect()
        unfired = sorted(self.names - self.fired)
        self.names, self.fired, self.files = set(), set(), set()
        return unfired


ARMED = ArmedFaults()
