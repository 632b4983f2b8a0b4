# SPDX-License-Identifier: GPL-2.0-or-later
"""Proxmox VE's own programs on the nodes of the layer "proxmox", with storaged and its plugin beside them."""
import os
import re
import shutil
from pathlib import Path

from . import cluster, node
from .state import HERE, Lab, run

REPO = os.path.join(HERE, "../..")


def _leave_out_systemd(module: Path) -> None:
    """Each call to systemd succeeds without effect, and no unit is active. Guests thus run outside a scope."""
    code = module.read_text("utf-8")
    for function, result in ("systemd_call", 1), ("is_unit_active", 0):
        code = re.sub(rf"(?m)^sub {function}\b.*", rf"\g<0> return {result};", code)
    module.write_text(code, "utf-8")


def up(lab: Lab, sources: str) -> None:
    """Makes a Proxmox VE cluster of nodes that `lab up --defaults` has started. `sources` is the argument of tests/lab/proxmox."""
    top = os.path.join(lab.share, "proxmox")
    shutil.copytree(run([os.path.join(HERE, "proxmox"), sources], timeout=1800).stdout.strip(), top, symlinks=True)
    shutil.copytree(os.path.join(HERE, "proxmox-stand-ins"), top, dirs_exist_ok=True)
    _leave_out_systemd(Path(top, "usr/share/perl5/PVE/Systemd.pm"))
    run(["make", "-s", "-C", REPO, "-o", "pve/Storaged/AddedProperties.pm", "install-pve", f"DESTDIR={top}"])
    nodes = node.all_of(lab)
    cluster.on_all(nodes, lambda n: node.must(lab, n, f"/share/node/proxmox-up cluster {len(nodes)}", timeout=600))
    for n in nodes:  # the first makes the cluster's certificate authority
        node.must(lab, n, "/usr/bin/pvecm updatecerts", timeout=600)
    cluster.on_all(nodes, lambda n: node.must(lab, n, "/share/node/proxmox-up services", timeout=600))
