#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Writes docs/reference/clusterfs-posix.md: the same script (posix.py) on clusterfs, a plain directory and, where there is one, pmxcfs.

    posix_table.py          prints the document; make clusterfs-posix writes it
"""
import subprocess
import tempfile

from tests.clusterfs.test_local import Local, posix

HEAD = """# What file operations do on clusterfs

`make clusterfs-posix` writes this page. It runs the file operations in tests/clusterfs/posix.py on clusterfs, storaged's
file system for `/etc/pve`, in its single-node (local) mode. It repeats them on a plain directory ({plain}){pmxcfs}.
Each cell shows the operation's result or its error code. To *publish* written data is to make it visible to other programs.
The test tests/clusterfs/test_local.py checks that clusterfs gives the expected results, and that this table shows them.

"""


def fs_type(path):
    r = subprocess.run(["stat", "-f", "-c", "%T", path], capture_output=True, text=True, check=True)
    return r.stdout.strip()


def pmxcfs():
    """Its mount point, if this machine has one."""
    with open("/proc/self/mounts", encoding="utf-8", errors="replace") as f:
        for line in f:
            source, point, kind = line.split()[:3]
            if point == "/etc/pve" and kind.startswith("fuse") and source == "/dev/fuse":
                return point
    return None


def document():
    with Local() as l, tempfile.TemporaryDirectory(prefix="posix-") as plain:
        columns = {"clusterfs": posix.run(l.mnt), "plain directory": posix.run(plain)}
        kind = fs_type(plain)
    there = pmxcfs()
    if there:
        columns["pmxcfs"] = posix.run(there)
    absent = ".\nThe table has no column for Proxmox VE's file system, pmxcfs, because the test machine had none"
    return HEAD.format(plain=kind, pmxcfs=", and on pmxcfs" if there else absent) + posix.table(columns)


if __name__ == "__main__":
    print(document())
