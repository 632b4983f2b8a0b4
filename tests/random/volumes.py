# SPDX-License-Identifier: GPL-2.0-or-later
"""The model of `run --model`: what each volume and snapshot must hold, and what each verb makes of that. It needs no cluster."""
import dataclasses
import random

from tests.random.history import DISKS, History, Step

BLOCK, CLUSTER = 4 << 10, 64 << 10
SNAPSHOTS = ("s1", "s2", "s3", "s4")
WEIGHTS = {"write": 9, "zero": 1, "trim": 2, "snapshot": 5, "rollback": 3, "remove-snapshot": 2.5, "resize": 0.5, "reclaim": 0.5,
           "rename": 1, "template": 1, "clone": 3, "copy": 1.5, "stream": 1, "increment": 1.5, "alloc": 1.5, "free": 1, "verify": 1}
STEPS_FOR_ONE = 8  # many don't apply when their turn comes


@dataclasses.dataclass(frozen=True)
class Volume:
    vmid: int
    blocks: bytes  # the byte that fills each block
    snapshots: tuple[tuple[str, bytes], ...] = ()  # the oldest first
    is_template: bool = False

    @property
    def names(self):
        return [name for name, _ in self.snapshots]

    def but(self, **members):
        return dataclasses.replace(self, **members)

    def filled(self, first, count, value):
        return self.but(blocks=self.blocks[:first] + bytes([value]) * count + self.blocks[first + count:])

    def keeping(self, names):
        return self.but(snapshots=tuple(snapshot for snapshot in self.snapshots if snapshot[0] in names))


def expand(blocks):
    return b"".join(bytes([value]) * BLOCK for value in blocks)


def difference(blocks, data):
    """In words; None if that is what the blocks hold."""
    if len(data) != len(blocks) * BLOCK:
        return f"has {len(data)} bytes instead of {len(blocks) * BLOCK}"
    if data == (expected := expand(blocks)):
        return None
    wrong = [i for i in range(len(blocks)) if data[i * BLOCK:(i + 1) * BLOCK] != expected[i * BLOCK:(i + 1) * BLOCK]]
    at = next(at for at in range(wrong[0] * BLOCK, len(data)) if data[at] != expected[at])
    return f"has {data[at]:#04x} instead of {expected[at]:#04x} at byte {at}; {len(wrong)} of {len(blocks)} blocks are wrong"


def after_trim(blocks, first, count, data):
    """A storage may ignore a trim, or parts of it."""
    return bytes(0 if first <= i < first + count and not any(data[i * BLOCK:(i + 1) * BLOCK]) else value for i, value in enumerate(blocks))


def range_of(step, n_blocks):
    """(first block, count, byte). Small ranges share a cluster of qcow2 with older data, and large ones span objects of RBD."""
    rng = random.Random(step.at)
    unit = CLUSTER // BLOCK if step.verb == "trim" else 1
    count = rng.randint(1, rng.choice([4, 64, n_blocks // 2]) // unit or 1) * unit
    return rng.randrange((n_blocks - count) // unit + 1) * unit, count, rng.randint(1, 255) * (step.verb == "write")


def applies(step, volumes):
    v = volumes.get(step.disk)
    if step.verb == "alloc" or not v:
        return step.verb == "alloc" and not v
    if step.verb in ("clone", "copy", "stream"):
        return step.to in DISKS and step.to not in volumes and (v.is_template or step.verb != "clone")
    if v.is_template:
        return step.verb in ("free", "verify")
    if step.verb in ("rollback", "remove-snapshot", "increment"):
        return step.name in v.names
    return step.verb != "snapshot" or step.name not in v.names


def carried_out(step, volumes, vmid, n_blocks):
    """The volumes after a step that has succeeded. `vmid` is a new one, and `n_blocks` the size of a new volume."""
    v = volumes.get(step.disk)
    change = {
        "alloc": lambda: Volume(vmid, bytes(n_blocks)),
        "write": lambda: v.filled(*range_of(step, len(v.blocks))),
        "zero": lambda: v.filled(*range_of(step, len(v.blocks))),
        "snapshot": lambda: v.but(snapshots=(*v.snapshots, (step.name, v.blocks))),
        "rollback": lambda: v.but(blocks=dict(v.snapshots)[step.name]),
        "remove-snapshot": lambda: v.keeping(set(v.names) - {step.name}),
        "resize": lambda: v.but(blocks=v.blocks + bytes(n_blocks // 2)),
        "rename": lambda: v.but(vmid=vmid),
        "template": lambda: v.but(is_template=True),
        "clone": lambda: Volume(vmid, v.blocks),
        "copy": lambda: v.but(vmid=vmid, is_template=False),
        "stream": lambda: v.but(vmid=vmid, is_template=False),
        "free": lambda: None,
    }.get(step.verb, lambda: v)
    changed = {**volumes, step.to if step.verb in ("clone", "copy", "stream") else step.disk: change()}
    return {disk: volume for disk, volume in changed.items() if volume}


def seeded(seed, count, kind):
    """Most steps are on the other node than the one before, and on one volume, so that its history grows long."""
    rng, steps, there = random.Random(seed), [], False
    for verb in rng.choices(list(WEIGHTS), list(WEIGHTS.values()), k=count * STEPS_FOR_ONE):
        there ^= rng.random() < 0.8
        members = {"disk": rng.choices(DISKS, (3, 2, 1))[0], "there": there}
        if verb in ("write", "zero", "trim"):
            members["at"] = str(rng.randrange(1000))
        elif verb not in ("alloc", "verify") and rng.random() < 0.2:
            members["crash"] = str(rng.choice([1, 1, 2, 2, 3, 4]))
        if verb in ("snapshot", "rollback", "remove-snapshot", "increment"):
            members["name"] = rng.choice(SNAPSHOTS)
        if verb in ("clone", "copy", "stream"):
            members["to"] = rng.choice(DISKS)
        steps.append(Step(verb, **members))
    return History("model", kind, (), tuple(steps))
