# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes that boot systemd from a disk of their own (`lab up --systemd`), and packages on them."""
import os
import shutil

from . import node
from .state import HERE, run, wait_for

DISKS = ("fresh", "full", "site", "site-12")
APT = "DEBIAN_FRONTEND=noninteractive apt-get -y -q -o Dpkg::Use-Pty=0"


def disks(disk="full"):
    """The directory that has the image of this disk; the first call makes it."""
    return run([os.path.join(HERE, "systemd", "disks"), disk if disk.startswith("site") else "systemd"]).stdout.strip()


def wait_booted(lab, n):
    """Waits until systemd has no jobs left; returns "running", or "degraded" if a unit failed."""
    return node.execute(lab, n, "systemctl is-system-running --wait", timeout=600)[1].decode().strip()


def power_off(lab, n, verb="poweroff"):
    """An orderly shutdown. The node also stays off after the verb "reboot"."""
    node.must(lab, n, f"systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl {verb}")
    wait_for(f"shutdown of node {n}", lambda: not node.is_up(lab, n), 600, 0.1)
    lab.kill(node.name(n))


def share(lab, directory, name):
    """Copies a directory of the host to where all nodes see it; returns its path on them."""
    shutil.copytree(directory, os.path.join(lab.share, name))
    return f"/share/{name}"


def install(lab, n, directory, *packages):
    """Installs, upgrades or downgrades packages from a directory of share(); returns what apt printed."""
    files = " ".join(f"{directory}/{name}_*.deb" for name in packages)
    return node.must(lab, n, f"{APT} install --allow-downgrades --no-install-recommends {files} 2>&1", timeout=1800)
