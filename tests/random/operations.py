# SPDX-License-Identifier: GPL-2.0-or-later
"""The table of what administrators do, with storaged and beside it: when each verb applies, its commands, and its effect on the model.

A precondition only keeps an administrator from mistakes that storaged can't know of. Whatever storaged should refuse is tried.
"""
import contextlib
import dataclasses
import glob
import json
import os
import re
from collections.abc import Callable
from pathlib import Path

from tests.lib.base.harness import wait_until
from tests.random import checks, model
from tests.random.holds import ByLimit, ByManager, ByTool
from tests.random.owners import Refused, format_of
from tests.random.witness import LETTERS, OVERTAKEN
from tests.random.world import storage_of

VERBS = {}


@dataclasses.dataclass(frozen=True)
class Verb:
    act: Callable  # (world, step, hold)
    needs: tuple  # functions of (world, step)
    words: tuple  # the members of a step that matter
    hold: type | None = None  # how it is held half-way
    points: tuple = ()  # beginnings of the fault points that it passes
    takes_points_in_turn: bool = False  # `points` are whole names, and `crash=N` chooses one
    is_atomic: bool = False  # if it fails, nothing has changed
    is_fault: bool = False
    owners: tuple = ("qemu", "libvirt", "pve")
    weight: float = 1  # in seeded histories; higher if it rarely applies; 0: in none, and in pairs only if it can crash or is a fault
    routes: tuple = ()  # the ends of those that it reaches

    def applies(self, w, step):
        return w.history.owner in self.owners and all(need(w, step) for need in self.needs)

    def crash_rules(self, number):
        """The value of STORAGED_FAULTS for `crash=NUMBER`."""
        if self.takes_points_in_turn:
            return f"{self.points[(number - 1) % len(self.points)]}=kill@1"
        return ",".join(f"{point}*=kill@{number}" for point in self.points)


def verb(*needs, words="", **more):
    def register(act):
        VERBS[act.__name__.replace("_", "-")] = Verb(act, needs, tuple(words.split()), **more)
        return act
    return register


LIBVIRT = ("libvirt",)
VOLUME = "disk there alias"


# --- preconditions

def running(w, step):
    return bool(w.guest.nodes)


def stopped(w, step):
    return not w.guest.nodes and not w.guest.should_run


def unsaved(w, step):
    return not w.guest.is_saved


def unlocked(w, step):
    """A manager does one thing at a time with a guest."""
    return not w.postponed and not (w.held and w.held.verb in ("start", "migrate"))


def quiet(w, step):
    return not w.held and not w.sick


def all_healthy(w, step):
    return not w.sick


def without_ha(w, step):
    return not w.guest.has_ha


def with_ha(w, step):
    return w.guest.has_ha


def on_files(w, step):
    return not w.site.is_lab


def has_disk(w, step):
    """On another node, the name of a local volume means another volume."""
    return step.disk in w.disks and step.disk in w.guest.volumes and not (step.there and storage_of(w.guest.volumes[step.disk]) == "own")


def has_local_disk(w, step):
    return w.has_local_disk()


def no_overlay(w, step):
    """Below an overlay, the volume lacks the newest data."""
    return not w.overlays


def has_overlay(w, step):
    return bool(w.overlays)


def no_clone(w, step):
    return w.history.layout != "clone"


def has_snapshot(w, step):
    return step.name in w.disks[step.disk].snapshots


def all_have_snapshot(w, step):
    return not w.undecided and all(step.name in disk.snapshots for disk in w.disks.values())


def no_backup_job(w, step):
    """It would prune the step's backup. The removal of a job may be postponed."""
    return not w.postponed and not (w.held and w.held.verb == "backup-job")


def is_alone(w, step):
    """Nothing else can change the step's disk, so its effect can be checked."""
    return quiet(w, step) and no_overlay(w, step) and on_files(w, step) and not w.has_unfinished_work


def target_of(w, step):
    """A sparse disk would fit on the storage that is nearly full, and fill it later."""
    if step.to in w.site.storages and not (step.to == "tight" and w.has_sparse_disk):
        return step.to
    return "two" if storage_of(w.guest.volumes[step.disk]) == "one" else "one"


# --- guests

@verb(stopped, unlocked, hold=ByManager, points=("lease.", "lock."), is_atomic=True, weight=2,
      routes=("POST /activate", "POST /ha-gate", "POST /guests/hook", "PUT /{sid}"))
def start(w, step, hold):
    w.guest.start(hold.halfway)
    w.guest.should_run = True
    checks.guest_writes(w, w.guest)


@verb(running, unlocked, points=("lease.", "lock."), routes=("POST /deactivate",))
def stop(w, step, hold):
    w.guest.should_run = w.has_backup = False
    w.guest.stop()


@verb(unlocked, lambda w, step: not w.has_local_disk(), hold=ByManager, points=("ticket.", "lease.", "migration."), is_atomic=True,
      routes=("POST /migrate", "POST /handoff", "POST /migrations"))
def migrate(w, step, hold):
    w.guest.migrate(w.next_host(w.guest.home), hold.halfway, hold.options)


@verb(stopped, unsaved, quiet, lambda w, step: "namesake" not in w.history.options, owners=LIBVIRT, points=("guest.record.", "ha.rename."))
def domrename(w, step, hold):
    """Gives the stopped guest another name with virsh, and then its own again."""
    def rename(name):
        w.guest.virsh("domrename", name)
        w.guest.domain = name
        folder = "ha/links" if w.guest.has_ha else "domains"
        w.wait_for(w.guest.home, f"grep -q '\"name\": *\"{name}\"' /etc/pve/priv/storaged/{folder}/*.json",
                   "site-changes", f"the cluster knows {name}")

    try:
        rename("renamed")
    finally:
        if w.guest.domain != w.guest.name:
            w.eventually(rename, w.guest.name)


@verb(running, unlocked, with_ha, quiet, lambda w, step: not w.has_local_disk(), owners=LIBVIRT, points=("guest.record.",))
def ignored(w, step, hold):
    """HA leaves the guest alone while it migrates by hand, and then finds it on its new node."""
    def set_state(state):
        w.sh(w.healthy(), f"ha-manager set {w.guest.resource} --state {state}")

    set_state("ignored")
    try:
        w.wait_for(w.guest.home, "grep -q released /etc/pve/priv/storaged/ha/guests/*.json", "site-changes", "HA has let go")
        w.guest.migrate(w.next_host(w.guest.home), hold.halfway, "")
    finally:
        w.eventually(set_state, "started")


@verb(running, unlocked, without_ha, has_local_disk, owners=LIBVIRT, hold=ByManager, points=("ticket.", "migration."),
      is_atomic=True, weight=0)
def migrate_local(w, step, hold):
    w.guest.migrate(w.next_host(w.guest.home), hold.halfway, hold.options + " --with-local-disks")


@verb(stopped, unlocked, without_ha, words="there", owners=LIBVIRT, points=("lease.", "lock."), is_atomic=True, weight=0,
      routes=("POST /status/start",))
def guest_start(w, step, hold):
    w.sh(w.node_of(step), f"pvesm guest start {w.guest.name}")
    w.guest.should_run, w.guest.is_saved = True, False
    checks.guest_writes(w, w.guest)


@verb(running, unlocked, without_ha, words="there", owners=LIBVIRT, points=("lease.", "lock."), weight=0, routes=("POST /status/stop",))
def guest_stop(w, step, hold):
    w.guest.should_run = w.has_backup = False
    w.sh(w.node_of(step), f"pvesm guest stop {w.guest.name}")
    w.guest.wait_ended(w.guest.home)


@verb(has_disk, unsaved, lambda w, step: w.guest.nodes or not w.overlays, lambda w, step: storage_of(w.guest.volumes[step.disk]) != "own",
      words="disk alias", weight=2)
def rescue(w, step, hold):
    """Boots a second guest from the disk, on another node."""
    second = w.new_guest(300, "rescue", "qemu")
    second.home, second.volumes = w.third_host(), {step.disk: w.volume_of(step)}
    is_migrating = w.held and w.held.verb == "migrate" and second.home in (w.held_on, w.next_host(w.held_on))
    if second.home in w.guest.nodes or is_migrating:
        raise Refused("that node may rightly have the lease")
    # An overlay is missing from `w.overlays` if the node was reset while libvirt made it.
    if not w.guest.nodes and glob.glob(os.path.splitext(w.path_of(w.volume_of(step)))[0] + ".nightly*"):
        raise Refused("it would overwrite the base of an overlay")
    second.start()
    checks.guest_writes(w, second)
    for _ in range(OVERTAKEN):
        if not w.witness.hears(w.guest.name, step.disk, 2, w.site.timeouts.pause):
            break
        checks.guest_writes(w, second)
    second.stop()


def can_plug(w, step):
    """libvirt changes a stopped guest without storaged."""
    return all_healthy(w, step) or (w.history.owner == "libvirt" and not w.guest.nodes and w.cures == ["storaged"])


@verb(can_plug, lambda w, step: len(w.disks) < 3, unlocked, unsaved, no_overlay, routes=("POST /content",))
def plug(w, step, hold):
    letter = min({"a", "b", "c"} - {*w.disks, *w.undecided, *w.guest.volumes}, default=None)
    if not letter:
        raise Refused("no slot is free")
    volume = w.make_disk(w.healthy() if w.sick else w.guest.home, letter, "one", "qcow2")
    try:
        w.guest.attach(letter, volume)
    except Refused:
        del w.disks[letter]
        raise


# --- volumes

def movable(w, step):
    """Proxmox VE's `qm` has to mirror the disk, and only a world with pve-ha has a stand-in for it."""
    return w.history.owner != "pve" or not w.guest.nodes or "pve-ha" in w.history.options


@verb(has_disk, movable, words=VOLUME + " to", hold=ByLimit, points=("move.",), is_atomic=True, routes=("POST /{volume}/move", "PUT /{upid}"))
def move(w, step, hold):
    target, can_check = target_of(w, step), is_alone(w, step)
    w.sh(w.node_of(step), f"pvesm move {w.volume_of(step)} {w.id_of(target)} --delete 1{hold.options}")
    if can_check and w.guest.look():
        checks.has_effect(storage_of(w.guest.volumes[step.disk]) == target, f"the guest's disk is not on {target}")


@verb(has_disk, movable, on_files, words="disk there", hold=ByLimit, points=("drain.", "move."),
      routes=("POST /drain", "DELETE /drain"))
def drain(w, step, hold):
    n, source, target = w.node_of(step), w.volume_of(step).partition(":")[0], w.id_of(target_of(w, step))

    def use_again():
        w.sh(n, f"pvesm undrain {source}")
        w.has_unfinished_drain = False
    w.has_unfinished_drain = True
    try:
        w.sh(n, f"pvesm drain {source} --to {target}{hold.options}")
    finally:
        w.postponed.append((use_again,))


@verb(has_disk, words="disk to", owners=LIBVIRT, hold=ByLimit, points=("move.",), is_atomic=True, routes=("POST /{node}/move",))
def guest_move(w, step, hold):
    w.sh(w.guest.home, f"pvesm guest move {w.guest.name} {w.id_of(target_of(w, step))} --delete 1{hold.options}")


@verb(has_disk, running, lambda w, step: not w.site.is_lab, words="disk", owners=LIBVIRT, points=("export.guest.",), is_atomic=True,
      routes=("POST /{guest}/export",))
def guest_export(w, step, hold):
    name, check = f"export{next(w.numbers)}", checks.watch_source(w, step)
    w.sh(w.guest.home, f"pvesm guest export {w.guest.name} {w.site.scratch}/{name}")
    check(str(next(Path(w.site.host_scratch, name).glob(f"vd{step.disk}-*.qcow2"))))


def add_backup_storage(w):
    """Defines the storage `vault` when the first step needs it."""
    n = w.guest.home
    if w.peek(n, "grep -qx 'dir: vault' /etc/pve/storage.cfg") is None:
        Path(w.site.host_scratch, "vault").mkdir(exist_ok=True)
        w.sh(n, f"pvesm add dir vault --path {w.site.scratch}/vault --content backup --shared 1")


def make_backup(w, options=""):
    """Returns the volume of a new backup of the guest."""
    add_backup_storage(w)
    log = w.sh(w.guest.home, f"pvesm guest backup {w.guest.name} --storage vault --node n{w.guest.home}{options}")
    return re.search(r"backed up .* to '(.*)'", log)[1]


def file_of_backup(w, volume, disk):
    """The disk's own file, which is the top layer in an incremental backup."""
    manifest = Path(w.site.host_scratch, "vault/dump", Path(volume).name)
    layers = {row["slot"]: row.get("layers") for row in json.loads(manifest.read_text())["disks"]}.get(f"vd{disk}")
    return str(manifest.with_name(layers[-1]["file"] if layers else f"{manifest.stem}.vd{disk}.qcow2"))


@verb(has_disk, on_files, no_backup_job, words="disk", owners=LIBVIRT, hold=ByLimit, points=("backup.", "export.guest."), is_atomic=True,
      weight=0.5, routes=("POST /{guest}/backup", "POST /content/{volume}/verify"))
def guest_backup(w, step, hold):
    check = checks.watch_source(w, step)
    volume = make_backup(w, " --chain 30" + hold.options)
    check(file_of_backup(w, volume, step.disk))
    w.sh(w.guest.home, f"pvesm guest verify {volume}")


@verb(has_disk, on_files, no_backup_job, words="disk to", owners=LIBVIRT, points=("restore.", "import."), weight=0.5,
      routes=("POST /guests/restore",))
def guest_restore(w, step, hold):
    """Restores the disks of a new backup beside the guest."""
    n, check = w.guest.home, checks.watch_source(w, step)
    volume = make_backup(w, " --chain 30")
    log = w.sh(n, f"pvesm guest restore {volume} --storage {w.id_of(target_of(w, step))} --disks-only --vmid 800")
    volumes = dict(re.findall(r"copying vd(\w) to '(.*)'", log))
    check(w.site.host_path(n, w.path_of(volumes[step.disk])))
    for volume in volumes.values():
        w.eventually(w.sh, n, f"pvesm free {volume}")


@verb(has_disk, on_files, stopped, words="disk to", owners=LIBVIRT, points=("clone.", "restore.imported", "import."), weight=0.5,
      routes=("POST /{guest}/clone",))
def guest_clone(w, step, hold):
    n, check, name = w.guest.home, checks.watch_source(w, step), f"clone{next(w.numbers)}"
    log = w.sh(n, f"pvesm guest clone {w.guest.name} {name} --node n{n} --storage {w.id_of(target_of(w, step))} --vmid 800")
    volumes = dict(re.findall(r"copying vd(\w) to '(.*)'", log))
    check(w.site.host_path(n, w.path_of(volumes[step.disk])))
    w.eventually(w.sh, n, f"virsh undefine {name}")
    for volume in volumes.values():
        w.eventually(w.sh, n, f"pvesm free {volume}")


@verb(has_disk, stopped, is_alone, words="disk to", hold=ByLimit, points=("move.",), is_atomic=True, weight=0)
def move_file(w, step, hold):
    """Makes a volume of a foreign image with the disk's data."""
    n, check, file = w.guest.home, checks.watch_source(w, step), f"{w.site.scratch}/image{next(w.numbers)}.vmdk"
    w.sh(n, f"qemu-img convert -O vmdk {w.guest.path(step.disk)} {file}")
    volume = re.search(r"moved .* to '(.*)';", w.sh(n, f"pvesm move {file} {w.id_of(target_of(w, step))} --vmid 800{hold.options}"))[1]
    check(w.site.host_path(n, w.path_of(volume)))
    w.eventually(w.sh, n, f"pvesm free {volume}")


@verb(has_disk, no_overlay, words=VOLUME + " to", hold=ByLimit, points=("import.",), is_atomic=True, routes=("POST /content/{volume}",))
def copy(w, step, hold):
    n, volume, check = w.node_of(step), w.volume_of(step), checks.watch_source(w, step)
    target = w.new_name(target_of(w, step), 800, format_of(volume))
    w.sh(n, f"pvesm copy {volume} {target}{hold.options}")
    check(w.site.host_path(n, w.path_of(target)))
    w.eventually(w.sh, n, f"pvesm free {target}")


@verb(has_disk, no_overlay, words=VOLUME, hold=ByLimit, is_atomic=True, routes=("POST /export",))
def export(w, step, hold):
    volume, check = w.volume_of(step), checks.watch_source(w, step)
    fmt = format_of(volume) if storage_of(volume) != "two" and w.disks[step.disk].snapshots and not w.site.is_lab else "raw"
    stream = Path(w.site.host_scratch, f"export{next(w.numbers)}.{fmt}")
    w.sh(w.node_of(step), f"pvesm export {volume} {fmt}+size {w.site.scratch}/{stream.name} --with-snapshots {int(fmt != 'raw')}{hold.options}")
    stream.write_bytes(stream.read_bytes()[8:])
    check(str(stream))
    stream.unlink()


def enlarge(w, step, command, can_check):
    before = can_check and checks.size_of(w, step.disk)
    w.sh(w.node_of(step), command)
    checks.has_effect(not before or checks.size_of(w, step.disk) == before + (4 << 20), "the disk has not grown by 4 MiB")


@verb(has_disk, unsaved, words=VOLUME, hold=ByTool, points=("lock.",), is_atomic=True, routes=("PUT /resize",))
def resize(w, step, hold):
    can_check = quiet(w, step) if w.site.is_lab else is_alone(w, step) and stopped(w, step)
    enlarge(w, step, f"pvesm resize {w.volume_of(step)} +4M", can_check)


@verb(has_disk, words=VOLUME, points=("lock.", "fs.write."), is_atomic=True, routes=("POST /rename",))
def rename(w, step, hold):
    volume = w.volume_of(step)
    w.sh(w.node_of(step), f"pvesm rename {volume} --vmid 100 --name vm-100-disk-{next(w.numbers)}{os.path.splitext(volume)[1]}")


@verb(has_disk, unsaved, lambda w, step: len(w.disks) > 1 and not (w.sick and not w.guest.nodes), words=VOLUME, is_atomic=True,
      routes=("DELETE /content/{volume}",))
def free(w, step, hold):
    """The disk of a stopped guest may be freed. If it was in use, the model keeps it, and the next check misses it."""
    path = is_alone(w, step) and w.guest.path(step.disk)
    w.sh(w.node_of(step), f"pvesm free {w.volume_of(step)} --force")
    checks.has_effect(not path or path not in w.site.images(), "the image is still there")
    if not w.guest.nodes and step.disk not in w.overlays:
        del w.disks[step.disk]
        w.eventually(w.guest.detach, step.disk)


@verb(weight=0)
def free_unused(w, step, hold):
    """Frees a volume of the guest that it does not use, with a snapshot, on the storage of its first disk."""
    n = w.guest.home
    volume = w.alloc(n, storage_of(w.guest.volumes["a"]), 100, "qcow2")
    w.sh(n, f"pvesm snapshot add {volume} s1")
    w.eventually(w.sh, n, f"pvesm free {volume}")


@verb(lambda w, step: not w.held and not w.has_unfinished_work, words="there")
def tidy(w, step, hold):
    """Frees each volume that no guest's configuration names."""
    for path in sorted(set(w.site.images()) - set(map(w.guest.path, w.guest.volumes))):
        if Path(path).name.startswith(("vm-100", "vm-800", "vm-900", "base-")):
            with contextlib.suppress(Refused):
                w.sh(w.node_of(step), f"pvesm free {w.volume_at(path)}")


# --- snapshots

SNAPSHOT = {"hold": ByTool, "points": ("snapshot.", "chain.", "lock."), "is_atomic": True, "weight": 2}


def carry_out(w, step, command):
    """`command` is a script or a function."""
    if callable(command):
        command()
    else:
        w.sh(w.node_of(step), command)


def add_snapshots(w, step, disks, command):
    watches = [disk.watch() for disk in disks]
    carry_out(w, step, command)
    w.witness.catch_up()
    for disk, states in zip(disks, watches):
        disk.snapshots[step.name] = states()


def roll_back(w, step, disks, command):
    ends, mark, is_done = [disk.begin_rollback(step.name) for disk in disks], w.faults_mark(), True
    w.n_rollbacks += 1
    try:
        carry_out(w, step, command)
    except Refused:
        is_done = None if w.was_disturbed(mark) else False
        raise
    finally:
        for end in ends:
            end(is_done, bool(w.guest.nodes))


def remove_snapshots(w, step, disks, command):
    before, mark, is_gone = [disk.snapshots[step.name] for disk in disks], w.faults_mark(), True
    try:
        carry_out(w, step, command)
    except Refused as refusal:
        # A guest that starts while the removal is held stops it between two disks.
        is_gone = w.was_disturbed(mark) or (step.hold and "was removed from only some of the disks" in str(refusal))
        raise
    finally:
        for disk, states in zip(disks, before):
            if is_gone and disk.snapshots.get(step.name) is states:
                del disk.snapshots[step.name]


@verb(has_disk, no_overlay, words=VOLUME + " name", routes=("POST /{storage}/snapshot",), **SNAPSHOT)
def snapshot(w, step, hold):
    add_snapshots(w, step, [w.disks[step.disk]], f"pvesm snapshot add {w.volume_of(step)} {step.name}")


@verb(has_disk, has_snapshot, no_overlay, words=VOLUME + " name", routes=("POST /{storage}/rollback",), **SNAPSHOT)
def rollback(w, step, hold):
    roll_back(w, step, [w.disks[step.disk]], f"pvesm snapshot rollback {w.volume_of(step)} {step.name}")


@verb(has_disk, has_snapshot, words=VOLUME + " name", routes=("DELETE /{storage}/snapshot",), **SNAPSHOT)
def merge(w, step, hold):
    remove_snapshots(w, step, [w.disks[step.disk]], f"pvesm snapshot remove {w.volume_of(step)} {step.name}")


@verb(no_overlay, words="there name", owners=("qemu", "libvirt"), routes=("POST /{guest}/snapshot",), **SNAPSHOT)
def guest_snapshot(w, step, hold):
    add_snapshots(w, step, list(w.disks.values()), f"pvesm guest snapshot add {w.guest.id} {step.name}")


@verb(all_have_snapshot, no_overlay, words="there name", owners=("qemu", "libvirt"), routes=("POST /{snapname}/rollback",), **SNAPSHOT)
def guest_rollback(w, step, hold):
    roll_back(w, step, list(w.disks.values()), f"pvesm guest snapshot rollback {w.guest.id} {step.name}")


@verb(all_have_snapshot, words="there name", owners=("qemu", "libvirt"), routes=("DELETE /{snapname}",), **SNAPSHOT)
def guest_merge(w, step, hold):
    remove_snapshots(w, step, list(w.disks.values()), f"pvesm guest snapshot remove {w.guest.id} {step.name}")


# --- the chores of a year

def all_qcow2(w, step):
    return all(format_of(volume) == "qcow2" for volume in w.guest.volumes.values())


@verb(has_disk, running, quiet, all_qcow2, words="disk", owners=("qemu", "pve"), weight=0)
def trim(w, step, hold):
    """Discards a sixteenth of the disk, while the guest writes elsewhere."""
    disk, unit = w.disks[step.disk], model.SECTOR * w.site.spacing
    incarnation, number = list(disk.confirmed.items())[-1]
    firsts = model.slots_behind(incarnation, number)
    for command in [*(f"discard -q {first * unit} {model.BLOCK * unit}" for first in firsts), "flush"]:
        w.guest.monitor(w.guest.home, f'qemu-io drive-virtio{LETTERS.index(step.disk)} "{command}"')
    for state in disk.states:
        state.append(model.Trim(frozenset(first + i for first in firsts for i in range(model.BLOCK)), incarnation, number))


@verb(running, quiet, no_overlay, all_qcow2, lambda w, step: not w.has_backup, weight=0)
def increment(w, step, hold):
    """Takes a backup, restores it and compares it. Only a rollback, a fault or another volume may call for a full one."""
    era, watches = (w.n_rollbacks, w.n_faults, w.guest.volumes), {letter: disk.watch() for letter, disk in w.disks.items()}
    try:
        if not w.tool.back_up() and era == w.tool.era:
            raise model.Violation("true-backup", "the tracking of changes has ended without a reason")
        images = w.tool.restore()
    except Refused as e:
        raise model.Violation("true-backup", str(e)) from None
    w.tool.era = era
    for letter, path in images.items():
        checks.image_holds(w, "true-backup", f"the restored disk {letter}", path, watches[letter])


@verb(has_disk, running, lambda w, step: w.site.is_lab, words="disk", weight=0)
def grow(w, step, hold):
    """Waits until the guest has written so much that storaged extends its thin disk."""
    def size():
        volume = w.guest.volumes[step.disk]
        return sum(size for _, _, size in w.site.volumes(storage_of(volume))[volume.partition(":")[2]])

    before = size()
    is_held = bool(step.at)  # the disk may then grow before the step is seen to be held, and only a fault ends the step
    wait_until(lambda: w.sick or (not is_held and size() > before), "the disk has grown", w.patience, 1)


@verb(has_disk, stopped, quiet, lambda w, step: w.site.is_lab, words="disk", weight=0, routes=("POST /reclaim",))
def reclaim(w, step, hold):
    w.sh(w.guest.home, f"pvesm reclaim {w.volume_of(step)}")
    checks.space_is_back(w, step.disk)


def on_one_lun(w, step):
    return w.site.is_lab and len(w.site.luns[storage_of(w.guest.volumes[step.disk])]) == 1


@verb(has_disk, quiet, on_one_lun, words="disk to", weight=0, routes=("POST /lun-copies/{luns}/restore",))
def array_restore(w, step, hold):
    """Restores the disk beside the guest, from a snapshot that the array takes now."""
    n, volume, check = w.guest.home, w.guest.volumes[step.disk], checks.watch_source(w, step)
    with w.site.array_snapshot(storage_of(volume)) as wwid:
        w.sh(n, f"pvesm lun scan --on n{n}")
        w.eventually(w.sh, n, f"pvesm lun-copy show {wwid}")
        log = w.sh(n, f"pvesm lun-copy restore {wwid} --volume {volume} --storage {w.id_of(target_of(w, step))} --vmid 800")
        w.eventually(w.sh, n, f"pvesm lun remove {wwid} --force")
    w.sh(n, f"pvesm lun remove {wwid} --force")
    restored = re.search(r"restored .* to '(.*)'", log)[1]
    check(w.site.host_path(n, w.path_of(restored)))
    w.sh(n, f"pvesm free {restored}")


@verb(has_disk, quiet, lambda w, step: w.site.is_lab, words="disk there", weight=0, routes=("POST /inflate",))
def inflate(w, step, hold):
    w.inflated.add(w.guest.volumes[step.disk])
    w.sh(w.node_of(step), f"pvesm inflate {w.volume_of(step)}")
    checks.layers_have_full_size(w, step.disk)


# --- storages

@verb(has_disk, quiet, words="disk", routes=("POST /storage", "DELETE /storage/{storage}"))
def new_id(w, step, hold):
    """A storage can't be renamed, so people add it again and remove the old definition."""
    storage = storage_of(w.guest.volumes[step.disk])
    old, new = w.ids[storage], w.add_storage(storage, f"{storage}{next(w.numbers)}")
    w.sh(w.guest.home, f"pvesm remove {old}")
    w.ids[storage] = new
    w.guest.follow_storage(old, new)


@verb(all_healthy, lambda w, step: not w.has_unfinished_drain, words="there")
def edit(w, step, hold):
    """An editor truncates the file, and then writes it."""
    w.sh(w.node_of(step), 'f=/etc/pve/storage.cfg; text=$(cat $f) && printf "# edited\\n%s\\n" "$text" > $f')


# --- beside storaged, with libvirt's own commands

@verb(running, unlocked, without_ha, owners=LIBVIRT)
def save(w, step, hold):
    w.guest.virsh("managedsave")
    w.guest.should_run, w.guest.is_saved = False, True
    w.guest.wait_ended(w.guest.home)


@verb(without_ha, lambda w, step: not w.guest.has_autostart, owners=LIBVIRT)
def autostart(w, step, hold):
    w.guest.virsh("autostart")
    w.guest.has_autostart = True


@verb(running, no_overlay, unlocked, lambda w, step: not w.has_local_disk() and not w.undecided, owners=LIBVIRT, weight=2)
def overlay(w, step, hold):
    """The first half of the usual backup script. The checks can't follow an overlay on a node's own storage."""
    below = w.guest.volumes
    name = f"nightly{next(w.numbers)}"
    try:
        w.guest.virsh("snapshot-create-as", f"{name} --disk-only --atomic --no-metadata")
    except Refused:
        if "full-disk" not in w.cures or name not in w.guest.virsh("domblklist"):  # it fails only after the switch
            raise
    w.overlays, w.are_overlays_unsaved = dict(below), "full-disk" in w.cures
    if not w.sick:
        w.guest.wait_published(name)
    if not w.held and not set(w.cures) - {"storaged", "full-disk"}:  # else a guard may have paused it
        checks.guest_writes(w, w.guest)


def commit_overlays(w, options):
    for letter in list(w.overlays):
        path = w.guest.virsh("domblklist").partition(f" vd{letter} ")[2].split()[0]  # on a full disk, the stored definition lags
        w.guest.virsh("blockcommit", f"vd{letter} --active --pivot{options}")
        del w.overlays[letter]
        w.has_unseen_switch |= "storaged" in w.cures
        w.sh(w.guest.home, f"rm {path}")


@verb(running, unlocked, has_overlay, owners=LIBVIRT, weight=2)
def commit(w, step, hold):
    commit_overlays(w, " --shallow")


@verb(running, unlocked, has_overlay, no_clone, owners=LIBVIRT, weight=2)
def deep_commit(w, step, hold):
    """As most scripts do it. It merges into the oldest file of a chain, so the snapshots are lost, but the disk must not be."""
    for disk in w.disks.values():
        disk.snapshots.clear()
    commit_overlays(w, "")


@verb(running, unlocked, owners=LIBVIRT)
def backup(w, step, hold):
    """Begins a pull backup with a checkpoint, or ends the one that runs."""
    if w.has_backup:
        w.has_backup = False
        w.guest.virsh("domjobabort")
        return
    number = next(w.numbers)
    disks = "".join(f'<disk name="vd{letter}"/>' for letter, volume in w.guest.volumes.items() if format_of(volume) == "qcow2")
    job = w.put("backup.xml", f'<domainbackup mode="pull"><server transport="unix" socket="/run/backup{number}"/></domainbackup>')
    checkpoint = w.put("checkpoint.xml", f"<domaincheckpoint><name>c{number}</name><disks>{disks}</disks></domaincheckpoint>")
    w.guest.virsh("backup-begin", f"{job} {checkpoint}")
    w.has_backup = True
