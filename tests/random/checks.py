# SPDX-License-Identifier: GPL-2.0-or-later
"""The promises. No check asks storaged: they read images and files, and listen to the guests."""
import contextlib
import json
import os
import re
import tempfile
import time
from pathlib import Path

from tests.lib.base.harness import run, wait_until
from tests.random import image_reader, model
from tests.random.model import Violation
from tests.random.owners import Refused, format_of
from tests.random.world import storage_of

CLUSTER = 128 << 10  # of a thin disk
LEAD_STEPS = 16  # the most that a fast guest gets beyond the usual size
HA_MARGIN = 8  # seconds in which Corosync drops a node, and HA starts a guest after the watchdog's timeout
ALARM_SECONDS = 150  # until an alarm names an HA guest that is down; --scale does not shorten that
ALIVE = ("others-start", "start-waits", "site-changes", "reports", "fails-over", "keeps-running", "starts-again",
         "quorum", "no-hang", "no-reset", "nothing-left")
GUEST_RUNS = ("fails-over", "starts-again")
UNFINISHED = ("/etc/pve/priv/lock /etc/pve/priv/storaged/tickets /var/lib/storaged/migrations /var/lib/storaged/moves /var/lib/storaged/snapshots "
              "/var/lib/storaged/guest-backups /var/lib/storaged/guest-restores")


def insist(seconds, check, *args, longest_pause=None):
    """For what storaged repairs by itself: the check must pass within that time. The pauses grow with the wait, up to an eighth of it."""
    end, pause, longest_pause = time.monotonic() + seconds, 0.05, longest_pause or seconds / 8
    while True:
        is_last = time.monotonic() >= end
        try:
            return check(*args)
        except Violation:
            if is_last:
                raise
        time.sleep(pause)
        pause = min(2 * pause, longest_pause)


# --- safe

def witness_is_content(w):
    if w.witness.complaints:
        raise Violation(*w.witness.complaints[0])


def read_stamps(w, check, what, path, options):
    with tempfile.NamedTemporaryFile(dir="/dev/shm") as raw:
        done = run("qemu-img", "convert", "-U", "-f", format_of(path), *options, path, raw.name, check=False, timeout=w.patience)
        stamps = [model.stamp_of(os.pread(raw.fileno(), model.SECTOR, slot * model.SECTOR * w.site.spacing)) for slot in range(model.SLOTS)]
    if done.rc:
        raise Violation(check, f"{what} can't be read: {done.err.strip()}")
    return stamps


def passes_without_qemu(w, path, states, is_instant):
    """A shortcut for the checks between the steps. It only passes images: whatever looks wrong is read again by qemu-img, which decides."""
    try:
        stamps = list(map(model.stamp_of, image_reader.read_sectors(path, format_of(path), model.SLOTS, w.site.spacing)))
    except image_reader.Unreadable:
        return False
    w.witness.catch_up()
    return not all(model.mismatch(state, stamps, is_instant) for state in states())


def image_holds(w, check, what, path, states, is_instant=True, options=()):
    """`path` is one on this machine. `states` is called after the reading, so that it includes what was written meanwhile."""
    stamps = read_stamps(w, check, what, path, options)
    if not is_instant and not w.site.is_lab and model.ZEROES in stamps:  # qemu-img sees zeroes in what was appended after it opened the file
        stamps = [later if stamp == model.ZEROES else stamp for stamp, later in zip(stamps, read_stamps(w, check, what, path, options))]
    w.witness.catch_up()
    reasons = [model.mismatch(state, stamps, is_instant) for state in states()]
    if all(reasons):
        raise Violation(check, f"{what}: {reasons[0]}")


def watch_source(w, step):
    """Before a copy or export. Returns the check of its result, a function of the path."""
    disk = w.disks[step.disk]
    before, states = dict(disk.confirmed), disk.watch()

    def check(path):
        w.witness.catch_up()
        image_holds(w, "true-copy", f"the {step.verb} of {'idle' if disk.confirmed == before else 'busy'} disk {step.disk}", path, states)
    return check


def no_write_is_lost(w, may_skip_qemu=False):
    """On the images that the guest's next start would open."""
    guest = w.guest
    if not guest.look():
        raise Violation("still-defined", "the guest is defined on no node")
    if returned := w.removed & set(guest.volumes):
        raise Violation("still-defined", f"the configuration has disk {min(returned)}, which was removed or refused")
    for letter, disk in list(w.disks.items()):
        if letter not in guest.volumes:
            raise Violation("still-defined", f"the configuration lacks disk {letter}")
        is_stopped, states = not guest.nodes, disk.watch()
        path = w.site.host_path(guest.home, guest.path(letter))
        if not (may_skip_qemu and passes_without_qemu(w, path, states, is_stopped)):
            image_holds(w, "no-write-lost", f"disk {letter}", path, states, is_stopped)
        if w.site.is_lab and guest.volumes[letter] not in w.inflated:
            layers_are_thin(w, letter, path)


def disks_are_of_one_time(w):
    """After a rollback that was interrupted, either all disks have the writes of a boot of the guest, or none has."""
    if not w.n_rollbacks:
        return
    boots = {}
    for letter, disk in w.disks.items():
        stamps = read_stamps(w, "no-write-lost", f"disk {letter}", w.site.host_path(w.guest.home, w.guest.path(letter)), ())
        boots[letter] = len({incarnation for incarnation, _ in stamps if incarnation in disk.confirmed})
    if len(set(boots.values())) > 1:
        raise Violation("whole-rollback", f"only some disks were rolled back; the number of boots that each has seen: {boots}")


def a_lost_overlay_holds_the_guest_back(w):
    """After a full disk and a second fault, the definition may lack an overlay. The start must then be refused, and name that overlay."""
    guest = w.guest
    if w.n_faults < 2 or not w.are_overlays_unsaved or guest.nodes or guest.has_ha:
        return
    for _ in [letter for letter, base in w.overlays.items() if guest.volumes.get(letter) == base]:
        try:
            guest.start()
            raise Violation("no-write-lost", "the guest has started below its overlay")
        except Refused as e:
            if not (advice := re.search(r"the overlay \S+(\.\w+) is newer than disk vd(\w)", str(e))):
                raise Violation("starts-again", str(e)) from None
        suffix, letter = advice.groups()
        guest.define(guest.home, guest.volumes | {letter: os.path.splitext(w.overlays[letter])[0] + suffix})


def namesake_is_untouched(w):
    """No step is meant for the other guest of the same name."""
    if not w.namesake:
        return
    if not w.namesake.look() or w.namesake.home != 3 or w.namesake.volumes:
        raise Violation("right-guest", "the definition of the other guest of that name has changed")
    if 3 not in w.were_sick and w.namesake.nodes != [3]:
        raise Violation("right-guest", "the other guest of that name was stopped")


def measure_layers(path):
    """For the copy of a logical volume and those beside it: name -> (its size, the end of its image, its data)."""
    reports = {layer: run("qemu-img", "check", "--output=json", str(layer), check=False) for layer in Path(path).parent.glob("*.qcow2")}
    return {layer.name: (layer.stat().st_size, done.json["image-end-offset"], done.json.get("allocated-clusters", 0) * CLUSTER)
            for layer, done in reports.items() if done.out}


def has_recorded_lead(w, letter, size):
    """storaged records a lead on the guest's node before it gives it. After a migration or a power cut, the volume may keep that size."""
    records = w.peek(w.guest.home, "cat /var/lib/storaged/loans/*.json") or ""
    if any(record.get("lead") and record["volume"] == w.guest.volumes[letter] for record in map(json.loads, records.splitlines())):
        w.tell(f"# disk {letter} has a lead, and takes {size >> 20} MiB")
        w.leads[letter] = size
    return size <= w.leads.get(letter, 0)


def layers_are_thin(w, letter, path):
    """Only the layer that the guest writes to can have a lead."""
    for name, (size, end, _) in measure_layers(path).items():
        excess = size - (1.5 * end + 2 * w.site.step + w.site.extent)
        may_be_lead = name == Path(path).name and excess <= LEAD_STEPS * w.site.step
        if excess > 0 and not (may_be_lead and has_recorded_lead(w, letter, size)):
            raise Violation("stays-thin", f"{name} takes {size >> 20} MiB for an image of {end >> 20} MiB")


def space_is_back(w, letter):
    layers = measure_layers(w.site.host_path(w.guest.home, w.guest.path(letter)))
    size, _, data = map(sum, zip(*layers.values()))
    w.tell(f"# disk {letter} takes {size >> 20} MiB for {data >> 20} MiB of data")
    if len(layers) != 1 + len(w.disks[letter].snapshots) or size > 1.05 * data + w.site.step + 2 * len(layers) * w.site.extent:
        raise Violation("stays-thin", f"{', '.join(layers)} take {size >> 20} MiB for {data >> 20} MiB of data")


def layers_have_full_size(w, letter):
    path = w.site.host_path(w.guest.home, w.guest.path(letter))
    for layer in Path(path).parent.glob("*.qcow2"):
        if layer.stat().st_size <= int.from_bytes(layer.read_bytes()[24:32], "big"):  # the virtual size in the header
            raise Violation("full-size", f"{layer.name} takes only {layer.stat().st_size >> 20} MiB after its inflation")


def snapshots_are_unchanged(w):
    for letter, disk in w.disks.items():
        path = w.path_of(w.overlays.get(letter) or w.guest.volumes[letter])
        for name, states in disk.snapshots.items():
            layer = w.site.host_path(w.guest.home, w.site.snapshot_path(path, name))
            image, options = (layer, ()) if os.path.exists(layer) else (w.site.host_path(w.guest.home, path), ("-l", f"snapshot.name={name}"))
            image_holds(w, "true-copy", f"snapshot {name} of disk {letter}", image, lambda states=states: states, options=options)


def size_of(w, letter):
    path = w.site.host_path(w.guest.home, w.guest.path(letter))
    return run("qemu-img", "info", "-U", "--output=json", "-f", format_of(path), path).json["virtual-size"]


def has_effect(is_true, text):
    if not is_true:
        raise Violation("has-effect", f"the command has succeeded, but {text}")


def appearance(w):
    """What a refusal must leave as it was. The model covers the data."""
    w.guest.look()
    return {f"the guest's home n{w.guest.home}", *(f"disk {letter} on {volume}" for letter, volume in w.guest.volumes.items()),
            *(f"QEMU on n{n}" for n in w.guest.nodes), *w.site.images()}


def nothing_has_changed(w, before):
    if (after := appearance(w)) != before:
        raise Violation("clean-refusal", f"gone: {sorted(before - after)}; new: {sorted(after - before)}")


def nothing_has_crashed(site):
    if found := re.search(r"^.*(ERROR: \w+Sanitizer|runtime error:|Assertion .* failed|broken invariant: ).*(\n.*){0,12}", site.logs(), re.M):
        raise Violation("no-crash", found[0])


# --- alive

def guest_writes(w, guest, check="keeps-running"):
    w.witness.catch_up()
    before, end = w.witness.reports.copy(), time.monotonic() + w.patience

    def is_silent(letter):
        return letter not in {*w.undecided, *w.removed} and w.witness.reports[guest.name, letter] < before[guest.name, letter] + 2

    while silent := list(filter(is_silent, guest.volumes)):
        witness_is_content(w)
        if not guest.nodes and not guest.should_run and check == "keeps-running":
            return
        if time.monotonic() > end:
            raise Violation(check, f"{guest.name} does not write to disk {silent[0]}" if guest.nodes else f"{guest.name} does not run")
        time.sleep(0.05)
    witness_is_content(w)


def unrelated_guest_starts(w, n, check, circumstance, surround=contextlib.nullcontext):
    """At the first try, on a storage that the guest uses. `surround` is called with that storage, for the context of the start."""
    guest = w.new_guest(200, "bystander")
    w.wait_quorum(n)
    storage = next((name for name in map(storage_of, w.guest.volumes.values()) if name in ("one", "two")), None)
    if not storage or w.has_unfinished_drain:
        return
    try:
        with w.site.spare_volume(storage) as name:
            guest.define(n, {"z": f"{w.ids[storage]}:{name}"})
            with surround(storage):
                guest.start()
            guest_writes(w, guest, check)
            guest.stop()
            guest.undefine()
    except Refused as e:
        if "two-node" in w.history.options and w.cures and "`pvecm expected 1`" in str(e):  # a lone node needs proof
            w.eventually(guest.undefine)
            return
        raise Violation(check, f"while {circumstance}, an unrelated guest fails on n{n}: {e}") from None


def guest_fails_over(w, is_idle):
    """If no command is at work on its disks, they are read at once: soon the guest would have overwritten what it has lost."""
    guest = w.guest
    if not guest.has_ha or not guest.should_run or "typo" in w.cures or w.has_local_disk():
        return
    if w.has_unseen_switch and (not w.site.is_on(w.sick) or "split" in w.cures):
        guest_runs_or_alarm_explains(w)
        return
    if is_idle and set(w.cures) == {"split"}:  # a shorter split would never show whether HA waits until the node is reset
        try:
            wait_until(lambda: guest.look() and set(guest.nodes) - {w.sick}, "the failover", w.patience, 0.5)
        except AssertionError:
            raise Violation("fails-over", f"{guest.name} does not run while n{w.sick} is cut off") from None
    if not w.site.is_on(w.sick):
        guest_writes(w, guest, "fails-over")
        if is_idle:
            insist(2, no_write_is_lost, w)


def guest_runs_or_alarm_explains(w):
    """After an unrecorded switch, the files may not show which image is current. That is a stated limit, if an alarm says what to do."""
    def is_settled():
        w.guest.look()
        rows = json.loads(w.peek(w.healthy(), "pvesm alarm list --output-format json") or "[]")
        alarms = [row["summary"] for row in rows if row["id"] == f"ha-resource:vm:{w.guest.name}"]
        if alarms and "may have its last writes" not in alarms[0]:
            raise Violation("fails-over", f"the alarm does not say why the guest waits: {alarms[0]}")
        return alarms or set(w.guest.nodes) - {w.sick}

    try:
        wait_until(is_settled, "a failover or an alarm", w.patience + ALARM_SECONDS, 2)
    except AssertionError as e:
        raise Violation("fails-over", str(e)) from None


def may_wait_with_alarm(w):
    """After two independent faults, a guest may wait for the administrator, but not in silence."""
    def is_named():
        rows = (json.loads(w.peek(n, "pvesm alarm list --output-format json") or "[]") for n in w.site.nodes if w.site.is_on(n))
        return any(w.guest.name in row["id"] + row["summary"] for of_node in rows for row in of_node)

    if not w.had_two_faults:
        return False
    try:
        return wait_until(is_named, "an alarm names the guest", ALARM_SECONDS, 2)
    except AssertionError:
        return False


def ha_has_time_to_err(w):
    """With two sick nodes HA need not start the guest. But faults that end at once would never show whether it starts a second copy."""
    if w.guest.has_ha and w.guest.should_run:
        time.sleep(w.site.gone_after + HA_MARGIN)
        witness_is_content(w)


def alarm_leads_to_a_start(w):
    """Where nothing proves that the lost node has stopped, the guest waits. One alarm names it, and a command that ends the wait."""
    def find_alarm():
        rows = json.loads(w.peek(w.healthy(), "pvesm alarm list --output-format json") or "[]")
        return [row for row in rows if row["id"].startswith("start-blocked")]

    try:
        alarms = wait_until(find_alarm, "the alarm start-blocked", w.patience, 2)
    except AssertionError as e:
        raise Violation("fails-over", str(e)) from None
    advice = re.search(rf"guest {w.guest.name} can't start.* power that node off and run `([^`]+)`", alarms[0]["summary"])
    if len(alarms) > 1 or not advice or w.guest.nodes:
        raise Violation("fails-over", f"the guest is on {w.guest.nodes}, and the alarms are {alarms}")
    if w.site.is_on(w.sick):
        w.site.reset(w.sick)
    w.sh(int(alarms[0]["nodes"][0][1:]), advice[1])


def guest_survives(w):
    """A migration can still reach a node that has only lost the cluster's network, so the guest is watched until storaged has given that up."""
    def writes_elsewhere():
        w.guest.look()
        guest_writes(w, w.guest, "fails-over")
        if w.witness.last_node[w.guest.name] == w.sick:
            raise Violation("fails-over", f"{w.guest.name} still runs on the lost n{w.sick}")

    if w.sick != w.held_on:
        time.sleep(2 * w.site.gone_after)
    insist(w.patience, writes_elsewhere, longest_pause=1)
    insist(20, no_write_is_lost, w)
    disks_are_of_one_time(w)


def guest_starts(w):
    w.guest.look()
    try:
        if not w.guest.nodes:
            w.guest.start()
    except Refused as e:
        raise Violation("starts-again", str(e)) from None


def healthy_nodes_stay_up(w):
    """A node that has lost both others has no quorum, so its watchdog may rightly reset it."""
    if (innocent := set(w.site.resets) - w.were_sick) and not w.had_two_sick:
        raise Violation("no-reset", f"n{min(innocent)} was reset without a fault")
    for n in w.site.nodes:
        if w.peek(n, "kill -0 $(cat /run/storaged.pid)") is None:
            raise Violation("no-crash", f"storaged has ended on n{n}")


def no_work_is_left(w):
    for n in w.site.nodes:
        if left := w.peek(n, f"find {UNFINISHED} -mindepth 1 '(' -type f -o -path '*/lock/*' ')' ! -path '*/lock/*ha[-_]*' 2> /dev/null; true"):
            raise Violation("nothing-left", f"n{n} has {' '.join(left.split())}")


def no_lease_is_left(w):
    """After a guest has stopped. A lease that stayed would keep it from starting on another node."""
    if left := w.peek(w.healthy(), "find /etc/pve/priv/storaged/leases -type f -name '*vm-*' 2> /dev/null; true"):
        raise Violation("nothing-left", f"the stopped guest has {' '.join(left.split())}")
