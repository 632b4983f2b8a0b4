#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""What was answered with yes is kept: random calls on clusterfs and on a plain directory (twins.py), and shells beside a full tree.

COUNT_SCALE of 10000 calls are made on one node, and of 5000 in a cluster. TWINS_SEED=N chooses others.
"""
import os
import random
import signal
import subprocess
import tempfile
import unittest

from tests.clusterfs.clustercase import SCALE, ClusterCase, cluster_why_not, get, put, scaled
from tests.clusterfs.test_local import Local
from tests.clusterfs.twins import Twins
from tests.lib.base.harness import main, seed as seed_of

SEED = seed_of("TWINS_SEED")
STEPS = 500  # on one pair of directories


def rounds(count):
    """Seeds: the one that was asked for, or some."""
    return [SEED] if "TWINS_SEED" in os.environ else range(SEED, SEED + max(1, count // STEPS))


def twins(seed, top):
    """A pair with a directory of its own on clusterfs."""
    ours = os.path.join(top, f"twin{seed}")
    os.mkdir(ours)
    plain = tempfile.TemporaryDirectory(prefix="clusterfs-twin-")
    return Twins(random.Random(seed), (ours, plain.name)), plain


class OneNode(unittest.TestCase):
    @unittest.skipIf(cluster_why_not(), cluster_why_not())
    def test_same_as_a_plain_directory(self):
        print(f"      COUNT_SCALE={SCALE:g}, TWINS_SEED={SEED}", flush=True)
        with Local(("--local", "--sync", "normal")) as fs:
            for seed in rounds(scaled(10000)):
                pair, plain = twins(seed, fs.mnt)
                with self.subTest(seed=seed), plain:
                    pair.run(STEPS)
                    fs.stop(signal.SIGKILL)
                    fs.start()
                    pair.compare_all()

    @unittest.skipIf(cluster_why_not(), cluster_why_not())
    def test_exit_status_beside_a_full_tree(self):
        """0: the new content is there. Else the old one is, or for a new file nothing."""
        rng, counts = random.Random(SEED), [0, 0]
        with Local(("--local", "--max-size", "1")) as fs:
            put(fs.p("fill"), b"x" * ((1 << 20) - 300))
            for i in range(scaled(1000, 60)):
                name, text = f"f{rng.randrange(3)}", f"{i} " + "y" * rng.choice((1, 50, 150, 290, 400))
                before = get(fs.p(name)) if os.path.exists(fs.p(name)) else ""
                shell, how = rng.choice(("dash", "bash")), rng.choice(("printf %s '{}' > {}", "printf %s '{}' >> {}", "printf %s '{}' | cat > {}"))
                r = subprocess.run([shell, "-c", how.format(text, name)], cwd=fs.mnt, stderr=subprocess.DEVNULL, check=False)
                want = (before if ">>" in how else "") + text if r.returncode == 0 else before
                self.assertEqual(get(fs.p(name)), want, f"TWINS_SEED={SEED}: {shell}: {how}, exit status {r.returncode}")
                counts[r.returncode == 0] += 1
                if rng.random() < 0.1:
                    os.unlink(fs.p(name))
        self.assertTrue(all(counts), counts)


class ThreeNodes(ClusterCase):
    OPTIONS = ("--sync", "normal")

    def test_same_as_a_plain_directory_in_a_cluster(self):
        self.tell(f"COUNT_SCALE={SCALE:g}, TWINS_SEED={SEED}")
        for seed in rounds(scaled(5000)):
            pair, plain = twins(seed, self.c[0].path())
            with self.subTest(seed=seed), plain:
                pair.run(STEPS)
                self.c.wait_same()


if __name__ == "__main__":
    main(namespace=True)
