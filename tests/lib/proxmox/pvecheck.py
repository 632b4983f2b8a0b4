# SPDX-License-Identifier: GPL-2.0-or-later
"""A script in the place of pve-check, so that a node passes for one whose Proxmox VE has loaded the plugin."""
import json

from tests.lib.base.harness import run

LOADED = {"api": 15, "plugin": "0.7.0", "types": dict.fromkeys(("dir", "nfs", "lvm", "rbd", "multipath"), 1), "problems": []}


def put(root, name, text=""):
    """Replaces the file, as dpkg does."""
    run("install", "-D", "/dev/stdin", root + name, stdin=text.encode())


def install_plugin(root, **changes):
    put(root, "/usr/share/storaged/pve-check", f"#!/bin/sh\necho >> {root}/checks\necho '{json.dumps(LOADED | changes)}'\n")
