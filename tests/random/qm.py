# SPDX-License-Identifier: GPL-2.0-or-later
"""The long operations of Proxmox VE's `qm`, step by step, and its HA. They stand in for qemu-server 9 and pve-ha-manager 5.2.

`qm` runs on the guest's node, and dies with it: nobody cleans up after it. It reaches the other node over a network that does not fail.
"""
import contextlib
import inspect
import re
import shlex
import time

from tests.lib.base.harness import wait_until
from tests.lib.proxmox import pveha
from tests.random import faults
from tests.random.model import Violation
from tests.random.operations import add_snapshots, all_have_snapshot, remove_snapshots, roll_back, running, stopped, verb
from tests.random.owners import Refused
from tests.random.witness import LETTERS

START_TRIES = 2  # on one node, with HA's defaults
RESET_SECONDS = 5  # so long a node without quorum goes on with its work


def under_pve_ha(w, step):
    return "pve-ha" in w.history.options


def qm_verb(*needs, **more):
    return verb(under_pve_ha, *needs, owners=("pve",), weight=0, **more)


class Task:
    """A task of `qm`, which has the guest's lock."""

    def __init__(self, w, lock):
        self.w, self.guest, self.node = w, w.guest, w.guest.home
        self.boot = self.read_boot()
        w.sh(self.node, self.guest.edit(f"1i lock: {lock}"))

    def read_boot(self):
        return self.w.peek(self.node, "cat /proc/sys/kernel/random/boot_id")

    def do(self, function, *args):
        if self.read_boot() != self.boot:
            raise Refused("qm has died with its node")
        return function(*args)

    def attempt(self, function, *args):
        with contextlib.suppress(Refused):
            self.do(function, *args)

    def call(self, *calls):
        self.do(self.guest.call_all, self.node, None, calls)

    def unlock(self, n=None):
        n = n or self.node
        self.attempt(self.w.sh, n, self.guest.edit("/^lock:/d", n))


def send_memory(w, source, target, hold):
    guest = w.guest
    if hold.phase == "qm.sending":
        guest.monitor(source, "migrate_set_parameter max-bandwidth 1000b")
        guest.monitor(source, "migrate_set_parameter downtime-limit 1")
    guest.monitor(source, f"migrate -d tcp:10.77.0.{target}:4444")
    hold.passes("qm.sending")
    guest.monitor(source, "migrate_set_parameter max-bandwidth 100m")
    status = wait_until(lambda: re.search("completed|failed|cancelled|^$", guest.monitor(source, "info migrate")), "the migration", w.patience, 0.3)
    if status[0] != "completed":
        raise Refused("QEMU's migration has failed")


@qm_verb(running)
def qm_migrate(w, step, hold):
    task, guest = Task(w, "migrate"), w.guest
    source, target, volumes = guest.home, w.next_host(guest.home), guest.volumes
    try:
        hold.passes("qm.locked")
        for volume in volumes.values():
            task.do(guest.activate, target, volume, source)
        hold.passes("qm.activated")
        task.do(guest.launch, target, volumes, f" -S -incoming tcp:10.77.0.{target}:4444")
        hold.passes("qm.waiting")
        task.do(send_memory, w, source, target, hold)
    except Refused:
        task.attempt(guest.end, target)
        task.attempt(guest.call, target, source, "deactivate_volumes", list(volumes.values()))
        task.unlock()
        raise
    hold.passes("qm.sent")
    task.do(w.sh, source, f"mv {guest.conf(source)} {guest.conf(target)}")
    hold.passes("qm.handed-over")
    task.attempt(guest.monitor, target, "cont")
    hold.passes("qm.resumed")
    task.attempt(guest.end, source)
    hold.passes("qm.source-ended")
    task.attempt(guest.call, source, None, "deactivate_volumes", list(volumes.values()))
    task.unlock(target)


def drive_of(letter):
    return f"drive-virtio{LETTERS.index(letter)}"


@qm_verb(running, words="name")
def qm_snapshot(w, step, hold):
    def snapshot():
        task, guest = Task(w, "snapshot"), w.guest
        task.call(("monitor", guest.vmid, "stop"))
        for letter, volume in guest.volumes.items():
            name = f"{step.name}-{letter}"
            task.call(("blockdev_external_snapshot", volume, step.name), *hold.calls_for(f"qm.created-{letter}"),
                      ("monitor", guest.vmid, "blockdev-add", guest.image_node(name, volume)),
                      ("monitor", guest.vmid, "blockdev-reopen", {"options": [guest.top_node(letter, name)]}),
                      *hold.calls_for(f"qm.switched-{letter}"))
        task.call(("monitor", guest.vmid, "cont"), *hold.calls_for("qm.continued"))
        task.unlock()
    add_snapshots(w, step, list(w.disks.values()), snapshot)


@qm_verb(running, all_have_snapshot, words="name", routes=("POST /announce-change",))
def qm_merge(w, step, hold):
    """Deletes the guest's only snapshot."""
    def merge():
        task, vmid = Task(w, "snapshot-delete"), w.guest.vmid
        for letter, volume in w.guest.volumes.items():
            task.call(("qemu_volume_snapshot_delete", volume, step.name),
                      ("monitor", vmid, "block-commit", {"job-id": "commit", "device": drive_of(letter), "top-node": f"image-{letter}"}),
                      ("await_job", vmid, "ready"), *hold.calls_for(f"qm.ready-{letter}"),
                      ("monitor", vmid, "job-complete", {"id": "commit"}),
                      ("await_job", vmid, ""), *hold.calls_for(f"qm.switched-{letter}"),
                      ("volume_snapshot_delete", volume, "current", 1), *hold.calls_for(f"qm.dropped-{letter}"),
                      ("rename_snapshot", volume, step.name, "current"))
        task.unlock()
    remove_snapshots(w, step, list(w.disks.values()), merge)


@qm_verb(stopped, all_have_snapshot, words="name")
def qm_rollback(w, step, hold):
    def rollback():
        calls = [("volume_rollback_is_possible", volume, step.name) for volume in w.guest.volumes.values()]
        for letter, volume in w.guest.volumes.items():
            calls += [("volume_snapshot_rollback", volume, step.name), *hold.calls_for(f"qm.rolled-back-{letter}")]
        task = Task(w, "rollback")
        task.call(*calls)
        task.unlock()
    roll_back(w, step, list(w.disks.values()), rollback)


# --- HA

def ha(w, function, *args):
    """Calls a function of tests/lib/proxmox/pveha.py on a healthy node."""
    n = w.healthy()
    program = f"{inspect.getsource(pveha)}\n{function}('/etc/pve', *{args!r})"  # a node of the lab has no checkout
    w.sh(n, f"python3 -c {shlex.quote(program)}", shown=f"# Proxmox VE's HA: {function} {' '.join(map(str, args))}")


def add_to_ha(w):
    if w.site.is_lab:
        w.site.install_qm()
        for n in w.site.nodes:  # storaged looks for Proxmox VE when it starts
            faults.restart_storaged(w, n)
        w.wait_linked()
    ha(w, "write_resources", {w.guest.vmid: "started"})


def recover(w, task):
    """The sick node's watchdog was armed. HA moves the guest if its configuration is on that node, and tries to start it."""
    lost, guest = w.sick, w.guest
    if w.site.is_on(lost):
        task.ends_within(RESET_SECONDS * w.site.slowness)
        time.sleep(1)  # the guest writes on
        w.tell(f"# n{lost} is reset by its watchdog")
        w.site.reset(lost)
        w.witness.forget_node(lost)
    task.ends_within(w.patience)
    guest.look()
    if guest.home != lost:
        return
    ha(w, "recover", f"n{lost}", f"n{w.healthy()}", [guest.vmid], True)
    for tries_left in reversed(range(START_TRIES)):
        try:
            guest.look()
            guest.start()
            return
        except Refused as e:
            if not tries_left:
                raise Violation("fails-over", f"HA gives the guest up: {e}") from None
