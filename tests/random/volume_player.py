# SPDX-License-Identifier: GPL-2.0-or-later
"""Plays a history of `run --model`. After each step, the other node reads what it has touched, and that is compared with the model."""
import contextlib
import itertools
import json
import re
from pathlib import Path

from tests.random import volumes
from tests.random.model import Violation
from tests.random.owners import Refused
from tests.random.volume_sites import KINDS
from tests.random.volumes import BLOCK

MAY_REFUSE = ("rollback", "remove-snapshot", "resize", "reclaim", "rename", "template", "copy", "stream", "increment", "free")
SCRATCH_VMID = 9999


class VolumePlayer:
    def __init__(self):
        self.played, self.succeeded, self.were_held, self.n_read = [], [], [], 0
        self.outage = ""
        self.volumes, self.ids, self.vmids = {}, {}, itertools.count(100)

    def play(self, w, limit):
        self.w, self.kind = w, KINDS[w.history.layout]
        self.nodes = (1, 2) if self.kind.is_shared else (1, 1)
        for n in (1, 2):
            w.wait_quorum(n)
            w.wait_for(n, f"pvesm task list --node n{3 - n}", "quorum", f"n{n} reaches the other node")
        w.site.must(1, self.kind.prepare)
        w.sh(1, "pvesm add " + self.kind.definition.format(top=w.site.top))
        for n in self.nodes:
            self.await_storage(n)
        for step in w.history.steps:
            if len(self.played) == limit:
                break
            self.n_read += 1
            if volumes.applies(step, self.volumes):
                self.played.append(step)
                w.tell(f"## {step}")
                self.take(step)
        w.tell("## the end: all volumes and snapshots must be right")
        for volume in self.volumes.values():
            self.check(self.nodes[0], volume, with_snapshots=True)

    def await_storage(self, n):
        self.w.wait_for(n, "pvesm status --storage one | grep -w active", "usable", f"the storage is active on n{n}")

    # --- steps

    def take(self, step):
        n, other = self.nodes[step.there], self.nodes[not step.there]
        before = self.volumes
        after = volumes.carried_out(step, before, next(self.vmids), self.kind.size // BLOCK)
        touched = step.to or step.disk
        try:
            with self.crashing(n, step.crash):
                self.act(n, step, after)
            self.succeeded.append(step.verb)
            self.volumes = after
        except Refused as e:
            if step.crash:
                self.volumes = self.recover(other, step, after)
            elif step.verb not in MAY_REFUSE:
                raise Violation("usable", f"{step}: {e}") from None
        if step.verb not in ("write", "zero", "trim", "verify"):
            self.compare_lists(other, touched if self.volumes is after and step.to else None)
        if volume := self.volumes.get(touched) or self.volumes.get(step.disk):
            if step.verb == "trim":
                first, count, _ = volumes.range_of(step, len(volume.blocks))
                volume = self.volumes[touched] = volume.but(blocks=volumes.after_trim(volume.blocks, first, count, self.read(n, volume)))
            self.check(other, volume, with_snapshots=step.verb == "verify" or bool(step.to or step.crash))

    def act(self, n, step, after):
        v, new = self.volumes.get(step.disk), after.get(step.to or step.disk)
        volid = v and self.ids[v.vmid]
        if step.verb in ("write", "zero", "trim"):
            first, count, value = volumes.range_of(step, len(v.blocks))
            request = {"write": f"write -P {value}", "zero": "write -z", "trim": "discard"}[step.verb]
            self.open(n, v, f"qemu-io -d unmap -f {self.kind.format} -c '{request} {first * BLOCK} {count * BLOCK}' -c flush \"$path\" >&2")
        elif step.verb == "stream":
            self.send(n, volid, new.vmid, self.kind.stream, "--with-snapshots 1" * (self.kind.stream != "raw+size"))
        elif step.verb == "increment":
            self.send_increment(n, v, step)
        elif step.verb != "verify":
            self.w.sh(n, "pvesm " + {
                "alloc": lambda: f"alloc one {new.vmid} '' {self.kind.size >> 10} --format {self.kind.format}",
                "snapshot": lambda: f"snapshot add {volid} {step.name}",
                "rollback": lambda: f"snapshot rollback {volid} {step.name}",
                "remove-snapshot": lambda: f"snapshot remove {volid} {step.name}",
                "resize": lambda: f"resize {volid} {len(new.blocks) * BLOCK >> 10}",
                "rename": lambda: f"rename {volid} --vmid {new.vmid}",
                "clone": lambda: f"clone {volid} {new.vmid}",
                "copy": lambda: f"copy {volid} {self.new_id(new.vmid)}",
            }.get(step.verb, lambda: f"{step.verb} {volid}")())

    def new_id(self, vmid):
        if re.match("dir|nfs", self.kind.definition):
            return f"one:{vmid}/vm-{vmid}-disk-0.qcow2"
        return f"one:vm-{vmid}-disk-0" + ".qcow2" * (self.kind.format == "qcow2")

    def send(self, n, volid, vmid, stream, options):
        file = f"{self.w.site.scratch}/stream"
        self.w.sh(n, f"rm -f {file}; pvesm export {volid} {stream} {file} {options} && "
                     f"pvesm import {self.new_id(vmid)} {stream} {file} {options * (stream != 'raw+size')}")

    def send_increment(self, n, v, step):
        """A replica gets the snapshot, and then the later snapshots and changes. It is compared at once, and freed."""
        if self.kind.stream != "rbd+size":
            raise Refused("this type has no incremental streams")
        try:
            self.ids[SCRATCH_VMID] = self.new_id(SCRATCH_VMID)
            self.send(n, self.ids[v.vmid], SCRATCH_VMID, "raw+size", f"--snapshot {step.name}")
            self.w.sh(n, f"pvesm snapshot add {self.ids[SCRATCH_VMID]} {step.name}")
            self.send(n, self.ids[v.vmid], SCRATCH_VMID, "rbd+size", f"--base {step.name} --with-snapshots 1")
            if not step.crash:
                self.check(n, v.but(vmid=SCRATCH_VMID).keeping(v.names[v.names.index(step.name):]), with_snapshots=True)
        finally:
            self.w.peek(n, f"pvesm free {self.new_id(SCRATCH_VMID)}")

    # --- crashes

    @contextlib.contextmanager
    def crashing(self, n, at):
        """The worker that passes the Nth fault point of its plugin is killed."""
        def restart(env):
            self.w.tell(f"n{n}$ restart storaged" + f", with a kill at fault point {at}" * bool(env))
            self.w.site.stop(n)
            self.w.site.start(n, "storaged", env)
            self.await_storage(n)
        if at:
            restart(f"STORAGED_FAULTS={self.kind.definition.split()[0]}.*=kill@{at}")
        try:
            yield
        finally:
            if at:
                restart("")

    def recover(self, n, step, after):
        """The volume must be as before or after the step, unless it can't be activated. Then the step is repeated, on the other node."""
        before = self.volumes
        if step.verb == "increment":
            self.w.wait_for(n, f"! pvesm list one | grep -q {SCRATCH_VMID} || pvesm free {self.new_id(SCRATCH_VMID)}", "usable",
                            "the replica can be freed")
        self.list_volumes(n)
        for volid in self.ids.values() if self.w.history.layout == "rbd" else ():
            self.w.wait_for(n, f"pvesm holders {volid} --output-format json | grep -qxF []", "usable", "Ceph has dropped the killed client")
        is_half_removed = step.verb == "remove-snapshot" and step.name in self.list_snapshots(n, before[step.disk])
        if is_half_removed or step.verb in ("rollback", "resize", "reclaim"):
            if step.verb == "rollback" and self.w.history.layout == "rbd" and not before[step.disk].is_template:
                self.insist(n, f"pvesm activate {self.ids[before[step.disk].vmid]}")
            with contextlib.suppress(Refused):
                data = self.read(n, before[step.disk])
                if all(reasons := [volumes.difference(state[step.disk].blocks, data) for state in (before, after)]):
                    raise Violation("half-done", f"{self.ids[before[step.disk].vmid]} can be activated, but {reasons[0]}")
            with contextlib.suppress(Refused):
                self.act(n, step, after)
                return after
            return before
        if step.verb == "free" and before[step.disk].vmid in self.ids:  # some of its snapshots may be gone
            with contextlib.suppress(Refused):
                self.act(n, step, after)
                return after
        return after if step.verb == "remove-snapshot" or self.listed() == expected_list(after) and (
            step.verb != "snapshot" or step.name in self.list_snapshots(n, after[step.disk])) else before

    # --- what the storage has

    def list_volumes(self, n):
        rows = json.loads(self.insist(n, "pvesm list one --output-format json"))
        self.ids = {int(re.findall(r"(?:vm|base)-(\d+)-", row["volid"])[-1]): row["volid"] for row in rows}
        if len(self.ids) != len(rows):
            raise Violation("true-list", f"a volume has two names: {[row['volid'] for row in rows]}")

    def listed(self):
        return {(vmid, "base-" in volid.rpartition("/")[2]) for vmid, volid in self.ids.items()}

    def list_snapshots(self, n, volume):
        volid = self.ids[volume.vmid]
        if volume.is_template and not volume.snapshots:
            return []
        return [row["name"] for row in json.loads(self.insist(n, f"pvesm snapshot list {volid} --output-format json")) if row["name"] != "current"]

    def compare_lists(self, n, copy):
        """A copy need not have the snapshots of its source."""
        self.list_volumes(n)
        if self.listed() != expected_list(self.volumes):
            raise Violation("true-list", f"it has {sorted(self.ids.values())}, but should have {sorted(expected_list(self.volumes))}")
        if copy:
            self.volumes[copy] = self.volumes[copy].keeping(self.list_snapshots(n, self.volumes[copy]))

    def insist(self, n, script):
        try:
            return self.w.sh(n, script)
        except Refused as e:
            raise Violation("usable", f"`{script}` on n{n}: {e}") from None

    def open(self, n, volume, command):
        """As a guest does."""
        volid = self.ids[volume.vmid]
        self.w.sh(n, f"pvesm activate {volid}{' --mode read-only' * volume.is_template} || exit; "
                     f"path=$(pvesm path {volid}); {command}; r=$?; pvesm deactivate {volid} && exit $r",
                  shown=f"{volid}: {command}")

    def read(self, n, volume):
        self.open(n, volume, f'qemu-img convert -f {self.kind.format} -O raw "$path" {self.w.site.scratch}/read')
        return Path(self.w.site.host_scratch, "read").read_bytes()

    def check(self, n, volume, with_snapshots):
        volid, file = self.ids[volume.vmid], f"{self.w.site.scratch}/read"
        try:
            compare(volid, volume.blocks, self.read(n, volume))
        except Refused as e:
            raise Violation("usable", f"{volid} can't be read on n{n}: {e}") from None
        if not with_snapshots:
            return
        if sorted(names := self.list_snapshots(n, volume)) != sorted(volume.names):
            raise Violation("true-list", f"{volid} has the snapshots {names} instead of {volume.names}")
        for name, blocks in volume.snapshots:
            self.insist(n, f"rm -f {file}; pvesm export {volid} raw+size {file} --snapshot {name}")
            compare(f"snapshot {name} of {volid}", blocks, Path(self.w.site.host_scratch, "read").read_bytes()[8:])


def expected_list(state):
    return {(volume.vmid, volume.is_template) for volume in state.values()}


def compare(what, blocks, data):
    if reason := volumes.difference(blocks, data):
        raise Violation("true-data", f"{what} {reason}")
