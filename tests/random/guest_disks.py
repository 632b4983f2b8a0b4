# SPDX-License-Identifier: GPL-2.0-or-later
"""The verbs for `pvesm guest disk`. They are in the table of operations.py.

While a command adds or removes a disk, the guest may or may not have that disk.
Its model then waits in `w.undecided`, where it still follows the writes.
"""
import json
from pathlib import Path

from tests.random import checks, model
from tests.random.history import Step
from tests.random.holds import ByGuest, ByTool
from tests.random.model import Violation
from tests.random.operations import LIBVIRT, all_healthy, enlarge, has_disk, is_alone, verb
from tests.random.owners import Refused

ADDED = "c"
ADDING = ("guest-disk.activated", "lease.after-write", "task.before-end")
REMOVING = ("guest-disk.unplugged", "lease.before-remove", "lease.after-remove")
RESIZING = ("guest.libvirt.done.stack-resize", "guest.libvirt.before.stack-resize", "lock.acquired")


def disk_verb(*needs, points, **more):
    return verb(lambda w, step: not w.undecided, *needs, owners=LIBVIRT, points=points, takes_points_in_turn=True, is_atomic=True, **more)


def has_free_name(w, step):
    """storaged chooses the name after the highest one in use."""
    return max(w.guest.volumes) == "b" and ADDED not in w.disks


def has_other_disk(w, step):
    return len(w.disks) > 1


def command_for(w, step, action, words):
    """On another node, storaged has to find the guest. That is refused while two nodes have it, as in a migration."""
    return f"pvesm guest disk {action} {w.guest.name} {words}" + f" --node n{w.guest.home}" * (not step.there)


def runs_on(w, letter):
    return w.witness.hears(w.guest.name, letter, 2, 2)


def wait_for_tasks(w):
    """A task outlives a client that has lost its connection."""
    def none_is_active():
        for n in w.site.hosts:
            tasks = json.loads(w.peek(n, "pvesm task list --source active --output-format json 2> /dev/null") or "[]")
            if any(task["type"] in ("qmadddisk", "qmremovedisk") for task in tasks):
                raise Violation("no-hang", f"n{n} still changes the guest's disks")

    checks.insist(w.patience, none_is_active)
    checks.guest_writes(w, w.guest)
    w.guest.look()


def keep(w, letter):
    w.disks[letter] = w.undecided[letter]
    del w.undecided[letter]


def forget(w, letter):
    w.witness.catch_up()
    w.removed.add(letter)
    del w.undecided[letter]


# --- adding

def settle_addition(w):
    """After a fault, either result is right. A disk that only the running guest has stays undecided."""
    wait_for_tasks(w)
    if ADDED in w.guest.volumes:
        w.guest.wait_published(f"dev=.vd{ADDED}.")
        keep(w, ADDED)
    elif not runs_on(w, ADDED):
        del w.undecided[ADDED]


def add(w, step, disk, options):
    mark = w.faults_mark()
    w.removed.discard(ADDED)
    w.undecided[ADDED] = disk
    try:
        log = w.sh(w.node_of(step), command_for(w, step, "add", options))
    except Refused:
        if w.was_disturbed(mark):
            w.postponed.append((settle_addition, w))
        else:
            forget(w, ADDED)
        raise
    if w.was_disturbed(mark) and "the other nodes don't know the new disk yet" in log:
        w.postponed.append((settle_addition, w))
    else:
        keep(w, ADDED)


@disk_verb(has_free_name, words="there to", hold=ByTool, points=ADDING, weight=2, routes=("POST /{guest}/disks",))
def disk_add(w, step, hold):
    """Gives the guest a new, empty disk."""
    storage = w.id_of(step.to if step.to in ("two", "own") else "one")
    fmt = "raw" if w.history.layout == "raw" else "qcow2"
    w.has_sparse_disk = True
    add(w, step, model.Disk(model.Run(0, 0, 0)), f"--storage {storage} --size {w.disk_size >> 20}M --format {fmt}")


@disk_verb(has_free_name, all_healthy, words="there", points=ADDING[:1])
def disk_attach(w, step, hold):
    """Gives the guest a volume that has data."""
    n, mark = w.guest.home, w.faults_mark()
    volume = w.alloc(n, "one", 100, "qcow2")
    disk = w.fill(n, volume)
    try:
        add(w, step, disk, f"--volume {volume}")
    except Refused:
        if not w.was_disturbed(mark):  # the volume is this step's own work, and would count as a change by the refused command
            w.sh(n, f"pvesm free {volume}")
        raise


# --- removing

def repeat_removal(w, letter, words):
    """As the manual says. The command may be refused, but only if the guest still has the use of the disk."""
    def attempt():
        try:
            w.sh(w.guest.home, command_for(w, Step("disk-remove"), "remove", words))
        except Refused as e:
            w.guest.look()
            if letter in w.guest.volumes and w.guest.nodes and not runs_on(w, letter):
                raise Violation("nothing-left", f"the guest has given disk {letter} up, but it can't be removed: {e}") from None

    wait_for_tasks(w)
    if letter in w.guest.volumes:
        checks.insist(w.patience, attempt)
        w.guest.look()
    if letter in w.guest.volumes:
        keep(w, letter)
    else:
        w.guest.wait_published(f"dev=.vd{letter}.", is_present=False)
        forget(w, letter)


def remove(w, step, options=""):
    """Returns the error if the disk is detached but its volume could not be freed, and otherwise an empty text."""
    error = ""
    letter, mark, words = step.disk, w.faults_mark(), f"vd{step.disk}{options}"
    w.undecided[letter] = w.disks[letter]
    del w.disks[letter]
    try:
        w.sh(w.node_of(step), command_for(w, step, "remove", words))
    except Refused as e:
        if w.was_disturbed(mark) or "repeat the command" in str(e):
            w.postponed.append((repeat_removal, w, letter, words))
            raise
        if "the disk is detached, but its volume stays" not in str(e):
            keep(w, letter)
            raise
        error = str(e)
    w.overlays.pop(letter, None)
    forget(w, letter)
    return error


def is_no_overlay(w, step):
    """A backup script would be left with an overlay that it can't commit."""
    return step.disk not in w.overlays


REMOVAL = {"words": "disk there", "hold": ByGuest, "points": REMOVING, "weight": 0.5}


@disk_verb(has_disk, has_other_disk, is_no_overlay, routes=("DELETE /disks/{disk}",), **REMOVAL)
def disk_remove(w, step, hold):
    """The volume stays, with all that the guest has flushed."""
    disk, volume, can_check = w.disks[step.disk], w.guest.volumes[step.disk], is_alone(w, step)
    remove(w, step)
    if can_check:
        checks.has_effect(not w.witness.hears(w.guest.name, step.disk, 1, 0.5), "the guest still writes to the disk")
        checks.has_effect(w.n_faults or not w.peek(w.guest.home, f"ls /etc/pve/priv/storaged/leases/*/*{Path(volume).name}"), "its lease stays")
        checks.image_holds(w, "no-write-lost", f"the removed disk {step.disk}", w.site.host_path(w.guest.home, w.path_of(volume)), disk.watch())


@disk_verb(has_disk, has_other_disk, is_no_overlay, **REMOVAL)
def disk_free(w, step, hold):
    path = is_alone(w, step) and w.guest.path(step.disk)
    error = remove(w, step, " --free")
    if not path:
        return
    images = w.site.images()
    # If a node dies during libvirt's backup, its scratch file stays. That file is built on the volume, which must then stay, too.
    if any(f"the image {image} is built on volume" in error for image in images if image.startswith(f"{path}.")):
        checks.has_effect(path in images, "the image is gone, although another one is built on it")
    else:
        checks.has_effect(path not in images, "the image is still there")


@disk_verb(has_disk, words="disk there", hold=ByTool, points=RESIZING, routes=("PUT /disks/{disk}",))
def disk_resize(w, step, hold):
    enlarge(w, step, command_for(w, step, "resize", f"vd{step.disk} +4M"), is_alone(w, step))
