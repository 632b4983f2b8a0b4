# SPDX-License-Identifier: GPL-2.0-or-later
"""Clients on all nodes that take, renew, release and abandon a few cluster locks, and note when they held which.

A client believes what every user of a lock may believe: it holds it from the answer to mkdir() until it gives it up, or until
the life of a lock has passed since it called mkdir(), or the last utime() that was answered in time. What it does later it does
not know to be its own any more. `two_holders()` looks whether two ever held one lock at once.
"""
import os
import random
import threading
import time

from tests.clusterfs.cluster import wait_until
from tests.clusterfs.history import Holding, Removal, two_holders
from tests.clusterfs.recorder import Recording


class LockClient(threading.Thread):
    def __init__(self, recorder, node, number):
        super().__init__(daemon=True)
        self.recorder, self.node, self.name = recorder, node, f"{node.name}.{number}"
        self.rng = random.Random(f"{recorder.seed} {self.name}")
        self.holdings, self.removals = {n: [] for n in recorder.names}, {n: [] for n in recorder.names}
        self.renewed = self.abandoned = 0

    def take(self, path):
        """How long it holds it then; None: it has not got it."""
        begin = time.monotonic()
        try:
            os.mkdir(path)
            return begin + self.recorder.life
        except FileExistsError:
            pass
        except OSError:
            time.sleep(0.05)  # a daemon that is restarted
            return None
        try:
            os.utime(path, (0, 0))
        except OSError:
            pass
        time.sleep(0.02)
        return None

    def renew(self, path, until):
        begin = time.monotonic()
        try:
            os.utime(path)
        except OSError:
            return until
        if time.monotonic() > until:  # it may have been another one's by then
            return until
        self.renewed += 1
        return begin + self.recorder.life

    def release(self, name, until):
        begin = time.monotonic()
        try:
            os.rmdir(self.node.path("priv/lock", name))
        except OSError:
            pass  # not known to be done: if it was not, the lock expires
        if time.monotonic() > until:
            self.removals[name].append(Removal(self.name, begin, time.monotonic()))

    def hold(self, name, until):
        path, begin = self.node.path("priv/lock", name), time.monotonic()
        while True:
            time.sleep(self.rng.random() * self.recorder.life / 5)
            now = time.monotonic()
            step = self.rng.random()
            if now >= until or step < 0.3:
                self.holdings[name].append(Holding(self.name, begin, min(now, until)))
                if now < until and step < 0.2:
                    self.release(name, until)
                else:
                    self.abandoned += 1
                return
            until = self.renew(path, until)

    def run(self):
        while not self.recorder.stopping:
            name = self.rng.choice(self.recorder.names)
            until = self.take(self.node.path("priv/lock", name))
            if until is not None and time.monotonic() < until:
                self.hold(name, until)


class LockRecorder(Recording):
    """with LockRecorder(nodes, life, seed) as r: …faults…; after it r.check()"""

    def __init__(self, nodes, life, seed, locks=3, clients=2):
        self.life, self.seed = life, seed
        self.names = [f"held{i}" for i in range(locks)]
        self.clients = [LockClient(self, n, i) for n in nodes for i in range(clients)]
        self.nodes = nodes

    def __enter__(self):
        os.makedirs(self.nodes[0].path("priv/lock"), exist_ok=True)
        self.nodes[0].cluster.wait_same(timeout=60)
        for c in self.clients:
            c.start()
        return self

    def n_taken(self):
        return sum(len(h) for c in self.clients for h in c.holdings.values())

    def wait_for_turns(self, more=3):
        """Until so many more were held and given up: a fault that nobody meets tests nothing."""
        enough = self.n_taken() + more
        wait_until("locks change hands", lambda: self.n_taken() >= enough, 60)

    def check(self):
        for name in self.names:
            why = two_holders([h for c in self.clients for h in c.holdings[name]], [r for c in self.clients for r in c.removals[name]])
            if why:
                raise AssertionError(f"{name}: {why}")
        renewed, abandoned = (sum(getattr(c, what) for c in self.clients) for what in ("renewed", "abandoned"))
        if not renewed or not abandoned:
            raise AssertionError(f"{renewed} renewals, {abandoned} abandoned locks: nothing was tested")
        return f"{self.n_taken()} times held, {renewed} times renewed, {abandoned} times abandoned"
