# SPDX-License-Identifier: GPL-2.0-or-later
"""Calls of PVE::Storage, which reach storaged through our plugin for Proxmox VE (tests/pve/call)."""
import json
import os
import subprocess
import unittest
from types import SimpleNamespace

from tests.lib.base.harness import REPO, run


def perl_loads(module):
    return subprocess.run(["sh", "-c", f"perl -M{module} -e1"], capture_output=True, check=False).returncode == 0


def needs_perl():
    return unittest.skipUnless(perl_loads("JSON"), "needs perl and libjson-perl")


def command(*calls, top=REPO, is_real=False, has_monitor=False):
    """Each call is a function's name and its arguments. `is_real`: with Proxmox VE's own library, and the plugin that it finds.
    `has_monitor`: with a stand-in for qemu-server's client of QEMU's monitor."""
    monitor = [f"-I{top}/tests/pve/monitor", "-MPVE::QemuServer::Monitor"] if has_monitor else []
    return ["perl", "-T", *([] if is_real else [f"-I{top}/tests/pve/lib"]), *monitor, f"{top}/tests/pve/call", *map(json.dumps, calls)]


def outcomes(text):
    """For each call: result, error, warnings, seconds, tainted, and what the stand-in's built-in type was asked."""
    return [SimpleNamespace(**json.loads(line)) for line in text.splitlines() if line.startswith("{")]


def calls(root, *wanted, top=REPO, is_real=False, has_monitor=False, **env):
    return outcomes(run(*command(*wanted, top=top, is_real=is_real, has_monitor=has_monitor),
                        env=dict(os.environ, STORAGED_ROOT=root, **env), timeout=300).out)


def result_of(outcome, what):
    """Of a call that must succeed without a word."""
    assert not (outcome.error or outcome.warnings or outcome.tainted), f"{what}: {outcome}"
    return outcome.result[0] if outcome.result else None


def must(root, *call, **more):
    return result_of(calls(root, call, **more)[0], call)


def manage(cluster, *storages):
    """Sets the switch in that cluster directory, without the checks of `storagectl manage`."""
    os.makedirs(f"{cluster}/priv/storaged/managed", exist_ok=True)
    for storage in storages:
        with open(f"{cluster}/priv/storaged/managed/{storage}", "ab"):
            pass
