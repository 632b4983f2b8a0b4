# SPDX-License-Identifier: GPL-2.0-or-later
"""Verbs that must leave the guest alone: scheduled backups, the check of a backup, reports, and the management of a storage.

They are in the table of operations.py.
"""
import calendar
import itertools
import json
import re
import tarfile
import time
from pathlib import Path

from tests.lib.base.harness import run
from tests.random import checks
from tests.random.holds import ByLimit
from tests.random.model import Violation
from tests.random.operations import LIBVIRT, add_backup_storage, file_of_backup, has_disk, make_backup, no_backup_job, on_files, quiet, verb
from tests.random.owners import Refused
from tests.random.world import storage_of

TWO_YEARS = 2 * 365 * 86400
TIME_IN_NAME = "%Y%m%dT%H%M%SZ"
PLUGIN_IS_LOADED = json.dumps({"api": 15, "plugin": "0.7.0", "types": {"dir": 1}, "problems": []})


# --- backups

def list_backups(w):
    return set(Path(w.site.host_scratch, "vault/dump").glob("backup-*.json"))


def age_backups(w, job):
    """Turns the backups into old ones of that job, so that it is due, and prunes them."""
    def age_stamp(match):
        return time.strftime(TIME_IN_NAME, time.gmtime(calendar.timegm(time.strptime(match[0], TIME_IN_NAME)) - TWO_YEARS))

    def age(text):
        return re.sub(r"\d{8}T\d{6}Z", age_stamp, text)

    def rename(files):
        for file in list(files):
            file.rename(file.with_name(age(file.name)))

    parents = {}
    for path in list_backups(w):
        manifest = json.loads(age(path.read_text()))
        manifest["time"] -= TWO_YEARS
        manifest["job"] = job
        path.write_text(json.dumps(manifest))
        for disk in manifest["disks"]:
            parents.update((upper["file"], lower["file"]) for lower, upper in itertools.pairwise(disk.get("layers", [])))
        rename(path.parent.glob(f"{path.stem}.*"))
    dump = Path(w.site.host_scratch, "vault/dump")
    rename(dump.glob("layer-*"))
    for upper, lower in parents.items():
        run("qemu-img", "rebase", "-u", "-F", "qcow2", "-b", lower, dump / upper)


def no_backup_is_held(w, step):
    return not (w.held and w.held.verb in ("guest-backup", "guest-restore"))


def wait_for_job(w, n, before, is_calm):
    """Returns the manifest of the job's backup. Raises Refused if the job says why there is none."""
    end = time.monotonic() + w.patience
    while not (made := list_backups(w) - before):
        rows = json.loads(w.peek(n, "pvesm backup-job check --output-format json 2> /dev/null; true") or "[]")
        if reasons := [row["reason"] for row in rows if row["node"] == f"n{n}" and row.get("reason")]:
            w.tell(f"    {reasons[0]}")
            raise Refused(reasons[0])
        if time.monotonic() > end:
            checks.has_effect(not is_calm(), "the job has made no backup, and gives no reason")
            raise Refused("the job has made no backup")
        time.sleep(0.5)
    return min(made)


@verb(has_disk, on_files, no_backup_job, no_backup_is_held, words="disk", owners=LIBVIRT, hold=ByLimit, points=("backup.",), weight=0.5,
      routes=("POST /cluster/backup", "PUT /cluster/backup/{id}", "DELETE /cluster/backup/{id}"))
def backup_job(w, step, hold):
    """A job makes the backup that is due, and prunes all earlier ones. Then it is removed, so that it does not meet later steps."""
    n, job, mark, is_beside_other = w.guest.home, f"job{next(w.numbers)}", w.faults_mark(), bool(w.held)

    def is_calm():
        return not (is_beside_other or w.was_disturbed(mark))

    def only_the_new_one_stays():
        others = [file.name for file in made.parent.iterdir() if file.name.startswith("backup-") and not file.name.startswith(made.stem)]
        checks.has_effect(not others, f"the job has not pruned {others}")

    add_backup_storage(w)
    age_backups(w, job)
    before, check = list_backups(w), checks.watch_source(w, step)
    try:
        w.sh(n, f"pvesm backup-job add {job} --schedule yearly --storage vault --vmid {w.guest.uuid} --prune-backups keep-last=1 --enabled 0")
        w.sh(n, f"pvesm backup-job set {job} --enabled 1{hold.options}")
        made = wait_for_job(w, n, before, is_calm)
        check(file_of_backup(w, made.name, step.disk))
        if is_calm():
            checks.insist(w.patience, only_the_new_one_stays)
    finally:
        w.eventually(w.sh, n, f"pvesm backup-job remove {job}")
    if before and not list_backups(w):
        raise Violation("true-backup", "the job has pruned all backups")


@verb(has_disk, on_files, quiet, no_backup_job, words="disk there", owners=LIBVIRT, weight=0.3)
def guest_verify(w, step, hold):
    """One wrong byte in a backup must fail its verification and its restore. With the right byte, the backup is good again."""
    n, volume = w.node_of(step), make_backup(w)
    image = file_of_backup(w, volume, step.disk)
    w.sh(n, f"pvesm guest verify {volume}")
    w.sh(n, f"cp {image} {w.site.scratch}/intact && qemu-io -c 'write -P 0x5a 1001 1' {image}")
    for command in f"verify {volume}", f"restore {volume} --storage {w.id_of('one')} --disks-only --vmid 800":
        before = checks.appearance(w)
        try:
            w.sh(n, f"pvesm guest {command}")
        except Refused:
            if not w.has_unfinished_work:
                checks.insist(30, checks.nothing_has_changed, w, before)
        else:
            raise Violation("true-backup", f"`pvesm guest {command}` accepts a damaged backup")
    w.sh(n, f"cat {w.site.scratch}/intact > {image} && pvesm guest verify {volume}")


# --- reports

def is_up(w, step):
    return w.site.is_on(w.node_of(step))


@verb(is_up, lambda w, step: f"old{w.node_of(step)}" not in w.history.options, words="there", weight=0.5)
def report(w, step, hold):
    """It must work during any fault that leaves its own node running."""
    n, name, n_resets = w.node_of(step), f"report{next(w.numbers)}.tar.gz", len(w.site.resets)
    try:
        w.sh(n, f"pvesm report {w.site.scratch}/{name} --timeout 10")
    except Refused as e:
        if not w.site.is_on(n) or n in w.site.resets[n_resets:]:
            raise
        raise Violation("reports", f"no report on n{n}: {e}") from None
    with tarfile.open(Path(w.site.host_scratch, name)) as archive:
        checks.has_effect(any(f"nodes/n{n}/" in member for member in archive.getnames()), f"the report has nothing about n{n}")


# --- Proxmox VE

def list_leases(w, storage_id):
    return set((w.peek(w.guest.home, f"ls /etc/pve/priv/storaged/leases/{storage_id}") or "").split())


def pretend_plugin(w, n):
    """storaged asks this program whether Proxmox VE has loaded the plugin."""
    program = w.put("pve-check", f"#!/bin/sh\necho '{PLUGIN_IS_LOADED}'\n")
    w.site.must(n, f"install -D {program} /run/share/storaged/pve-check && mount -t overlay -o lowerdir=/run/share:/usr/share none /usr/share")


def is_shared(w, step):
    return storage_of(w.guest.volumes[step.disk]) != "own"


@verb(has_disk, is_shared, quiet, on_files, words="disk there", owners=("pve",), points=("manage.",), weight=0.5,
      routes=("PUT /managed", "DELETE /managed", "POST /managed"))
def remanage(w, step, hold):
    """Unmanages the disk's storage, and manages it again. Nothing is promised in between, so the step lasts until it is managed."""
    n, volume, mark = w.node_of(step), w.guest.volumes[step.disk], w.faults_mark()
    storage_id = volume.partition(":")[0]

    def has_lease():
        return any(name.endswith(Path(volume).name) for name in list_leases(w, storage_id))

    def manage():
        try:
            w.sh(n, f"pvesm manage {storage_id}")
        except Refused as e:
            raise Violation("site-changes", f"the storage can't be managed again: {e}") from None

    for node in w.site.nodes:
        pretend_plugin(w, node)
    try:
        w.sh(n, f"pvesm manage {storage_id} --dry-run")
        try:
            w.sh(n, f"pvesm unmanage {storage_id}")
            checks.has_effect(w.was_disturbed(mark) or not has_lease(), "the lease stays")
        finally:
            checks.insist(2 * w.patience if w.was_disturbed(mark) else 0, manage)
        checks.has_effect(has_lease() or not w.guest.nodes, "the running guest has no lease")
    finally:
        for node in w.site.nodes:
            w.peek(node, "umount -l /usr/share")
