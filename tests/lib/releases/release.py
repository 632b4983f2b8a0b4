# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes of a cluster that run the programs of an older release, and are upgraded while the others go on."""
import os
import pathlib
import re
import subprocess
import unittest

from tests.lib.base.harness import BUILD, DEADLINE, REPO, Daemon, die_with_parent, wait_until
from tests.lib.cluster.clusterfs import FsNode

# The versions of this release and of the one before it.
CURRENT, PREVIOUS = re.findall(r"^storaged \((.*?)\)", pathlib.Path(REPO, "debian/changelog").read_text(encoding="utf-8"), re.M)[:2]


def first_release(*more):
    return release("first", *more)


def previous_release(*more):
    """The only other release that a cluster may run."""
    return release("previous", *more)


def too_old_release(*more):
    """The newest release that a cluster refuses."""
    return release("0.5.0", *more)


def release(name, *more):
    """The folder with its programs, those named too; skips the test where they can't be had."""
    argv = [os.path.join(REPO, "tests/upgrade/release"), name, *more]
    r = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if r.returncode == 77:
        raise unittest.SkipTest((r.stderr.strip().splitlines() or [f"the release {name} can't be built"])[-1])
    if r.returncode:
        raise AssertionError(f"tests/upgrade/release ended with {r.returncode}: {r.stderr[-2000:]}")
    return r.stdout.strip()


class ReleaseNode(FsNode):
    """`build` is where its programs are from. Set it, then restart() it: its state stays."""
    build = BUILD

    def start_fs(self):
        if self.build == BUILD:
            super().start_fs()
            return
        # The options that every release knows, whatever today's clusterfs is started with.
        argv = [os.path.join(self.build, "clusterfs"), "-f", "--mount", self.pve, "--state", os.path.join(self.root, "var/lib/clusterfs"),
                "--run", os.path.join(self.root, self.run_dir), "--node", self.name, "--corosync-conf", self.handed]
        with open(os.path.join(self.root, "clusterfs.log"), "ab") as log:
            self.fs = subprocess.Popen([*self.in_network(), *argv], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       preexec_fn=die_with_parent)
        wait_until(self.is_mounted, f"{self.name}: clusterfs of the older release is mounted")

    def start(self, *args, env=None, wrapper=(), deadline=DEADLINE):
        self.d = Daemon(self.root, args=args, wrapper=[*self.in_network(), *wrapper], node=self.name, env=env, deadline=deadline,
                        build=self.build)
        return self.d

    def restart(self, build):
        """As a package's upgrade does it: both daemons stop, and start again from the new programs."""
        self.d.stop()
        self.stop_fs()
        self.build = build
        self.start_fs()
        wait_until(self.is_writable, f"{self.name}: clusterfs is quorate", 60)
        self.start()
