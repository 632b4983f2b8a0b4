# SPDX-License-Identifier: GPL-2.0-or-later
"""Makes histories: all pairs of operations, and those of a seed. Neither depends on what happens when they are played."""
import random

import faults  # noqa: F401 (adds its verbs)
import operations
from history import LAYOUTS, OWNERS, History, Step
from operations import VERBS

SERVICES = ("storaged", "storaged", "libvirtd", "libvirtd", "clusterfs", "corosync")
LASTING = ("overlay", "backup", "plug", "kill", "power-cut", "dead-mount")  # they need no hold
NEVER_SECOND = ("restart", "new-id", "wrong-clock", "tidy", "commit", "deep-commit", "fence", "take-over", "typo")  # by their preconditions
STEPS_FOR_ONE = 20  # enough steps that one applies


def world_of(rng, owners, is_lab):
    if is_lab:
        return History(rng.choice([owner for owner in owners if owner != "libvirt"]), "qcow2")
    owner = rng.choice([*owners, *(owner for owner in owners if owner == "libvirt")])  # it has the most verbs
    options = ["ha"] * (owner == "libvirt" and rng.random() < 0.4) + [f"old{rng.randint(1, 3)}"] * (rng.random() < 0.2)
    return History(owner, rng.choice(list(LAYOUTS)), tuple(options))


def random_step(rng, name):
    verb = VERBS[name]
    members = {"disk": rng.choice("aabbc"), "there": rng.random() < 0.3, "alias": rng.random() < 0.15, "name": rng.choice(("s1", "s1", "s2")),
               "to": rng.choice(("", "", "", "own", "tight")), "service": rng.choice(SERVICES)}
    hold = bool(verb.hold) and rng.random() < 0.25
    crash = str(rng.randint(1, 6)) if verb.points and not hold and rng.random() < 0.08 else ""
    return Step(name, hold=hold, crash=crash, **{key: members[key] for key in verb.words})


def seeded(seed, count, is_lab=False):
    """Half of the verbs are off, so that the others meet more often. A step that does not apply when its turn comes is skipped."""
    rng = random.Random(seed)
    world = world_of(rng, OWNERS, is_lab)
    names = [name for name, verb in VERBS.items() if world.owner in verb.owners and (rng.random() < 0.5 or name in ("start", "stop"))]
    weights = [VERBS[name].weight for name in names]
    steps = [Step("end") if rng.random() < 0.2 else random_step(rng, rng.choices(names, weights)[0]) for _ in range(count * STEPS_FOR_ONE)]
    return world.with_steps(steps)


def pair(rng, first, second, place, is_lab):
    """The seed chooses a world in which both apply; None if there is none."""
    verbs = (VERBS[first], VERBS[second])
    needs = {need for verb in verbs for need in verb.needs}
    owners = [owner for owner in OWNERS if all(owner in verb.owners for verb in verbs)]
    owners = [owner for owner in owners if owner != "libvirt" or not (is_lab or first == "start")]  # libvirt's start is one step
    if not owners or {operations.running, operations.stopped} <= needs or (first in ("start", "migrate") and operations.unlocked in verbs[1].needs):
        return None
    if first == "overlay" and operations.no_overlay in verbs[1].needs:
        return None
    world, disk = world_of(rng, owners, is_lab), "c" if first == "plug" else rng.choice("ab")
    if second == "typo":
        world = History(world.owner, world.layout, ("ha",))
    may_run = (first in LASTING or (first in ("move", "drain") and world.owner != "pve")) and operations.stopped not in needs
    is_running = operations.running in needs or first in ("migrate", "plug") or (may_run and rng.random() < 0.5)
    has_snapshots = needs & {operations.has_snapshot, operations.all_have_snapshot}
    prelude = ["stop", "snapshot a", "snapshot b", "start"] if has_snapshots else ["start"] * is_running

    def step(name, **more):
        members = {"disk": disk, "name": "s2" if name.endswith("snapshot") else "s1",
                   "service": rng.choice(SERVICES if world.owner == "libvirt" else [s for s in SERVICES if s != "libvirtd"])}
        return Step(name, **{key: value for key, value in members.items() if key in VERBS[name].words}, **more)
    layout = "qcow2" if world.layout == "raw" and (has_snapshots or first.endswith("snapshot")) else world.layout
    return History(world.owner, layout, world.options, (*map(Step.parse, prelude + ["stop"] * (not is_running)),
                                                        step(first, hold=first not in LASTING), step(second, **dict.fromkeys(place, True))))


def pairs(seed, is_lab=False):
    """Each long operation, held half-way, against each other verb: on its node, on another node, and under another storage id."""
    found = [pair(random.Random(f"{seed} {first} {second} {place}"), first, second, place, is_lab)
             for first in VERBS if VERBS[first].hold or first in LASTING
             for second in VERBS if first in LASTING or second not in NEVER_SECOND
             for place in ((), ("there",), ("alias",)) if set(place) <= set(VERBS[second].words)]
    random.Random(seed).shuffle(found)  # so that the first few are a fair sample
    return list(filter(None, found))
