# SPDX-License-Identifier: GPL-2.0-or-later
"""Stands in for Proxmox VE's HA manager: leaves its files in a cluster directory as pve-ha-manager 5.2 does."""
import json
import os
import time
from pathlib import Path

# The locks that HA removes from the configuration of a guest that it recovers.
REMOVED_LOCKS = "backup", "mounted", "migrate", "clone", "rollback", "snapshot", "snapshot-delete", "suspending", "suspended"


def pretend_installed(root):
    """Makes storaged take the node for one of Proxmox VE."""
    put(f"{root}/usr/bin/pveversion", "")


def put(path, text):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(f"{path}.tmp").write_text(text, encoding="utf-8")
    os.replace(f"{path}.tmp", path)


def write_resources(cluster, states):
    put(f"{cluster}/ha/resources.cfg", "".join(f"vm: {vmid}\n\tstate {state}\n\n" for vmid, state in states.items()))


def write_manager(cluster, lost, nodes_of_guests):
    nodes = {name: "unknown" if name == lost else "online" for name in ("n1", "n2", "n3")}
    services = {f"vm:{vmid}": {"node": node, "state": "started"} for vmid, node in nodes_of_guests.items()}
    put(f"{cluster}/ha/manager_status", json.dumps({"node_status": nodes, "service_status": services}))


def move_config(cluster, vmid, source, target):
    Path(cluster, f"nodes/{target}/qemu-server").mkdir(parents=True, exist_ok=True)
    os.rename(f"{cluster}/nodes/{source}/qemu-server/{vmid}.conf", f"{cluster}/nodes/{target}/qemu-server/{vmid}.conf")


def fence(cluster, lost, is_armed):
    """Takes the lost node's agent lock. An armed agent's lock has to expire first, so its status is dated back."""
    lock = Path(cluster, f"priv/lock/ha_agent_{lost}_lock")
    now = int(time.time())
    agent = {"state": "active" if is_armed else "wait_for_agent_lock", "mode": "active", "results": {}, "timestamp": now - 10}
    put(f"{cluster}/nodes/{lost}/lrm_status", json.dumps(agent))
    lock.mkdir(parents=True, exist_ok=True)
    if is_armed:
        os.utime(lock, (now + 110, now + 110))


def recover(cluster, lost, heir, vmids, is_armed):
    """Gives the lost node up, and moves these guests to the heir, without their locks."""
    fence(cluster, lost, is_armed)
    for vmid in vmids:
        conf = Path(cluster, f"nodes/{lost}/qemu-server/{vmid}.conf")
        lines = conf.read_text(encoding="utf-8").splitlines(True)
        conf.write_text("".join(line for line in lines if line.removeprefix("lock: ").strip() not in REMOVED_LOCKS), encoding="utf-8")
        move_config(cluster, vmid, lost, heir)
    write_manager(cluster, lost, dict.fromkeys(vmids, heir))
