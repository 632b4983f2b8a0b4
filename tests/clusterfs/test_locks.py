#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""A cluster lock has one holder, whatever restarts or rejoins.

Clients on three nodes take, renew, release and abandon locks (locks.py) while clusterfs is restarted, killed and cut off, the node
with the lowest id, which decides what has expired, first and most often. LOCK_SEED=N repeats a run; COUNT_SCALE of 60 faults are
made. `make soak` makes all, with a new seed.
"""
import errno
import os
import random
import signal
import time

from tests.clusterfs.cluster import is_errno, wait_until
from tests.clusterfs.clustercase import SCALE, ClusterCase, scaled
from tests.clusterfs.locks import LockRecorder
from tests.lib.base.harness import main, seed

SEED = seed("LOCK_SEED")
LIFE = 3


def restarted(node):
    node.stop_fs()
    node.start_fs()


def killed(node):
    node.stop_fs(signal.SIGKILL)
    node.start_fs()


def cut_off(node):
    node.cut()
    wait_until(f"{node.name} is read-only", lambda: not node.is_quorate(), 30)
    time.sleep(LIFE)  # so that what it knew of the locks is older than they may be
    node.heal()


class Locks(ClusterCase):
    OPTIONS = ("--lock-timeout", str(LIFE))

    def test_one_holder_whatever_restarts(self):
        rng = random.Random(SEED)
        self.tell(f"COUNT_SCALE={SCALE:g}, LOCK_SEED={SEED}")
        faults = [restarted, killed, cut_off]
        with LockRecorder(self.c.nodes, LIFE, SEED) as locks:
            for i in range(scaled(60, 4)):
                node = self.c[0] if i < len(faults) or i % 2 == 0 else rng.choice(self.c.nodes)
                locks.wait_for_turns()
                (faults[i] if i < len(faults) else rng.choice(faults))(node)
                node.wait_writable(60)
            locks.wait_for_turns()
        self.tell(locks.check())


class Young(ClusterCase):
    """Locks that live 120 s, as they do."""

    def test_age_begins_anew_with_the_node_that_decides(self):
        n1, n2, n3 = self.c.nodes
        os.makedirs(n2.path("priv/lock"))
        os.mkdir(n2.path("priv/lock/young"))
        wait_until("it is everywhere", lambda: all(os.path.isdir(n.path("priv/lock/young")) for n in self.c.nodes))
        for fault in (restarted, killed):
            fault(n1)
            n1.wait_writable(60)
            for n in (n1, n3):
                self.assertTrue(is_errno(lambda n=n: os.utime(n.path("priv/lock/young"), (0, 0)), errno.EACCES), n.name)
                n.wait_writable()
            n1.wait_writable()  # behind what n1 would have ordered on being asked
            self.assertTrue(is_errno(lambda: os.mkdir(n3.path("priv/lock/young")), errno.EEXIST), "n2 has it")


if __name__ == "__main__":
    main(namespace=True)
