# SPDX-License-Identifier: GPL-2.0-or-later
"""Starts a daemon on a sample of the state that an earlier release has stored (docs/dev/records.md).

A sample is a folder. Its file `root` names the node's root, and has the time of the sample. The node's files and storages are below
var/tmp/storaged-samples, and are put back at that path, because records name paths.
"""
import contextlib
import os
import pathlib
import re
import time

from tests.lib.base.harness import REPO, Daemon, run, tmpfs

DATA = pathlib.Path(REPO, "tests/data/state")
PLACE = "/var/tmp/storaged-samples"


def root_of(sample):
    return (sample / "root").read_text().strip()


def stored_root_of(sample):
    return f"{sample}{root_of(sample)}"


def build_clock(folder):
    """A library that sets the clock of a program."""
    library = os.path.join(folder, "clock.so")
    run("cc", "-O2", "-shared", "-fPIC", "-o", library, os.path.join(REPO, "tests/lib/base/clock.c"))
    return library


@contextlib.contextmanager
def opened(sample, clock, build=None, seconds_later=5):
    """A daemon that runs as a single node on the sample, soon after the sample was taken. It needs namespaces of its own."""
    root = root_of(sample)
    node = os.path.basename(root) if re.fullmatch(r".*/n\d", root) else "n1"
    with tmpfs(PLACE, "4G"):
        run("cp", "-a", f"{sample}{PLACE}/.", PLACE)
        offset = pathlib.Path(PLACE, "clock")
        offset.write_text(str(int((sample / "root").stat().st_mtime + seconds_later - time.time())))
        env = {"LD_PRELOAD": clock, "CLOCK_WRONG_BY": str(offset), "ASAN_OPTIONS": "verify_asan_link_order=0"}
        daemon = Daemon(root, node=node, env=env, build=build)
        try:
            yield daemon
        finally:
            daemon.kill()


def contains(answer, expected):
    """Whether an answer has all that is expected. An object may have more members, and a list more rows, in any order."""
    if isinstance(expected, dict):
        return isinstance(answer, dict) and all(key in answer and contains(answer[key], value) for key, value in expected.items())
    if isinstance(expected, list):
        return isinstance(answer, list) and all(any(contains(row, wanted) for row in answer) for wanted in expected)
    return answer == expected
