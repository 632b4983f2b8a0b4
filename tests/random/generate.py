# SPDX-License-Identifier: GPL-2.0-or-later
"""Makes histories: all pairs of operations, and those of a seed. Neither depends on what happens when they are played."""
import heapq
import itertools
import random
from dataclasses import replace

from tests.random import faults, operations as ops
from tests.random import guest_disks, members, routine  # noqa: F401 (they add verbs)
from tests.random.history import FLAGS, LAYOUTS, OWNERS, TWO_SICK, History, Step, shapes_for
from tests.random.holds import ByTool

VERBS = {name: verb for name, verb in ops.VERBS.items() if verb.weight or verb.points or verb.is_fault}
SERVICES = ("storaged", "storaged", "libvirtd", "libvirtd", "clusterfs", "corosync")
LASTING = ("start", "plug", "new-id", "save", "autostart", "overlay", "commit", "deep-commit", "backup", "guest-backup",
           "disk-add", "disk-attach", "disk-remove", "remanage")  # they need no hold
ADDITIONS = ("plug", "disk-add", "disk-attach")  # of the disk c
PASSING = ("restart", "stall")  # faults that end with their step
PREPARATIONS = {ops.running: "start", ops.has_overlay: "overlay", faults.is_off: "power-cut", ops.stopped: "stop",
                ops.has_local_disk: "move b to=own"}
STEPS_FOR_ONE = 20  # enough steps that one applies
FIRST_SHAPED_SEED = 1000  # the seeds below, among them those of the gate, have three equal nodes
FIRST_TWO_SICK_SEED = 10 ** 10  # above the seeds that were taken from the clock


def world_of(rng, owners, is_lab):
    if is_lab:
        return History(rng.choice([owner for owner in owners if owner != "libvirt"]), "qcow2")
    owner = rng.choice([*owners, *(owner for owner in owners if owner == "libvirt")])  # it has the most verbs
    options = ["ha"] * (owner == "libvirt" and rng.random() < 0.4) + [f"old{rng.randint(1, 3)}"] * (rng.random() < 0.2)
    return History(owner, rng.choice(list(LAYOUTS)), tuple(options))


def random_step(rng, name):
    verb = VERBS[name]
    words = {"disk": rng.choice("aabbc"), "there": rng.random() < 0.3, "alias": rng.random() < 0.15, "name": rng.choice(("s1", "s1", "s2")),
             "to": rng.choice(("", "", "", "own", "tight")), "service": rng.choice(SERVICES)}
    hold = bool(verb.hold) and rng.random() < 0.25
    crash = str(rng.randint(1, 6)) if verb.points and not hold and rng.random() < 0.08 else ""
    return Step(name, hold=hold, crash=crash, **{key: words[key] for key in verb.words})


def seeded(seed, count, is_lab=False):
    """Half of the verbs are off, so that the others meet more often. A step that does not apply when its turn comes is skipped."""
    rng = random.Random(seed)
    world = world_of(rng, OWNERS, is_lab)
    names = [name for name, verb in VERBS.items() if verb.weight and world.owner in verb.owners and (rng.random() < 0.5 or name in ("start", "stop"))]
    weights = [VERBS[name].weight for name in names]
    steps = [Step("end") if rng.random() < 0.2 else random_step(rng, rng.choices(names, weights)[0]) for _ in range(count * STEPS_FOR_ONE)]
    if seed < FIRST_SHAPED_SEED:
        return world.with_steps(steps)
    history = shaped(random.Random(f"shape {seed}"), world.with_steps(steps), is_lab)
    if seed < FIRST_TWO_SICK_SEED or is_lab or history.options != world.options:
        return history
    return with_two_sick(random.Random(f"two-sick {seed}"), history)


def with_two_sick(rng, history):
    """Adds faults that hit the guest's node and the next one, in either order."""
    names = [name for name, verb in VERBS.items() if verb.is_fault and "there" in verb.words and name not in PASSING]
    steps = []
    for step in history.steps:
        if rng.random() < 0.06:
            chosen = rng.choices(names, [VERBS[name].weight for name in names], k=2)
            steps += [replace(random_step(rng, name), there=there) for name, there in zip(chosen, rng.sample((False, True), 2))]
        steps.append(step)
    return replace(history, options=(*history.options, TWO_SICK), steps=tuple(steps))


def shaped(rng, history, is_lab):
    """Gives two of three histories another shape of cluster, and adds the steps that change the site."""
    if is_lab:
        changes = [Step("add-lun", disk, there=there) for disk in "ab" for there in (False, True)] + [Step("lun-test")]
    elif rng.random() < 1 / 3:
        return history
    else:
        shape = rng.choice(shapes_for(history.owner, history.options))
        history = replace(history, options=(*history.options, shape))
        changes = [Step("join"), Step("leave")] * (shape == "growing")
    return history.with_steps(rng.choice(changes) if changes and rng.random() < 0.1 else step for step in history.steps)


def year(seed, weeks, is_lab):
    """Ordinary use, in which every step must succeed. Chains of files change only while their guest is stopped."""
    rng, steps, kept = random.Random(seed), ["start"], []
    scope = "" if is_lab else "guest-"  # the lab has time for one disk a month

    def change(*texts):
        return texts if is_lab else ("stop", *texts, "start")

    for week in range(1, weeks + 1):
        steps += [f"trim {rng.choice('ab')}"] if is_lab else ["overlay", "commit"]
        if week % 4 == 1:
            kept.append(f"{rng.choice('aab') if is_lab else ''} name=w{week}")
            steps += change(f"{scope}snapshot {kept[-1]}")
        if week % 4 == 3 and len(kept) > 2:
            steps += change(f"{scope}merge {kept.pop(rng.choice((0, 0, 1, 2)))}")
        if week % 4 == 2:
            steps += ["migrate"]
        if week % 4 == 0:
            steps += change(f"resize {rng.choice('ab')}")
        if week % 13 == 7:
            steps += ["power-cut", *["take-over"] * (is_lab and week % 52 == 33), "end", "start"]
        if week % 26 == 10:
            steps += ["stop", f"{scope}rollback {rng.choice(kept) if is_lab else kept[-1]}", "start"]
        steps += ["increment"]
    steps += [*change(*(f"{scope}merge {name}" for name in kept)), "increment", *["trim a", "trim b", "stop", "reclaim a", "reclaim b"] * is_lab]
    steps += ["start", "array-restore b", "inflate a there"] * is_lab
    return History.parse(f"{'qemu qcow2' if is_lab else 'libvirt chain'}: {'; '.join(steps)}")


def variants(name, places=()):
    """The steps of that verb for each service, and for each of these flags that it has."""
    words = VERBS[name].words
    return [Step(name, service=service, **dict.fromkeys(place, True))
            for service in dict.fromkeys(SERVICES if "service" in words else SERVICES[:1])
            for place in [(), *((place,) for place in places if place in words)]]


def firsts():
    """Whatever leaves a state for the next step to meet: a held or crashed operation, a fault, or a lasting change."""
    for name, verb in VERBS.items():
        if verb.hold:
            yield Step(name, hold=True)
        if verb.points:
            yield Step(name, crash="1")
        if name in LASTING or (verb.is_fault and name not in PASSING):
            yield from variants(name)


def sickens(step):
    return bool(step.crash) or (VERBS[step.verb].is_fault and step.verb not in PASSING)


def can_follow(first, second):
    """False if the second would be skipped, would find nobody to ask, or would repeat another pair."""
    verb, needs = VERBS[second.verb], set(VERBS[second.verb].needs)
    if first.crash:
        return second.verb == first.verb  # the administrator tries again
    if first.hold:
        return not (ops.quiet in needs or second.verb == "tidy" or (first.verb in ("start", "migrate") and ops.unlocked in needs))
    if not sickens(first):
        return not needs & {{"overlay": ops.no_overlay, "save": ops.unsaved}.get(first.verb)}
    if needs & {ops.quiet, ops.all_healthy} or second == first or (verb.is_fault and second.there):
        return False
    if first.verb == "power-cut" or faults.is_off in VERBS[first.verb].needs:
        return faults.is_on not in needs if verb.is_fault else second.there or second.verb == "rescue"
    return True


def worlds_for(rng, steps, needs, is_lab):
    """One in which the steps apply, if there is any. With and without HA if it has a fault to handle."""
    owners = set(OWNERS).intersection(*(VERBS[step.verb].owners for step in steps))
    services = {step.service for step in steps}
    if "libvirtd" in services:
        owners &= {"libvirt"}
    if is_lab or steps[0] == Step("start", hold=True):  # libvirt's start is one step
        owners -= {"libvirt"}
    needs_files = ops.on_files in needs or faults.can_split in needs
    if not owners or (is_lab and (needs_files or services != {"storaged"})):
        return []
    world = world_of(rng, sorted(owners), is_lab)
    has_snapshots = any("name" in VERBS[step.verb].words for step in steps)
    while (world.layout == "raw" and has_snapshots) or (world.layout == "clone" and ops.no_clone in needs):
        world = world_of(rng, sorted(owners), is_lab)
    others = tuple(option for option in world.options if option != "ha")
    choices = [others] * (ops.with_ha not in needs) + [("ha", *others)] * (world.owner == "libvirt" and ops.without_ha not in needs)
    return [replace(world, options=options) for options in choices if len(choices) == 1 or options == world.options or any(map(sickens, steps))]


def pair(rng, world, first, second, needs):
    """The guest gets a past, and each step what it needs. The probes at the end are those that show a forgotten lease, user or definition."""
    disk = "c" if first.verb in ADDITIONS and not first.crash and not first.hold else rng.choice("ab")

    def prepared(step):
        verb = VERBS[step.verb]
        step = replace(step, disk=disk if "disk" in verb.words else "a", name="s3" if step.verb.endswith("snapshot") else "s1",
                       crash=step.crash and str(rng.randint(1, 3)))
        return [name for need, name in PREPARATIONS.items() if need in verb.needs] + [str(step)]

    n_snapshots = 0 if world.layout == "raw" else rng.choice((1, 2) if needs & {ops.has_snapshot, ops.all_have_snapshot} else (0, 1))
    past = ["stop", "snapshot a", "snapshot b", *[f"snapshot {disk} name=s2"] * (n_snapshots - 1), "start"] if n_snapshots else []
    may_run = VERBS[first.verb].hold is not ByTool and first.verb not in ("copy", "export", "rename")
    may_run |= first.verb == "disk-add"  # only a new volume waits for the tool
    may_run &= ops.stopped not in VERBS[first.verb].needs
    may_run &= world.owner != "pve" or ops.movable not in needs
    is_running = may_run and (ops.running in needs or first.verb in ("migrate", "disk-free", *LASTING) or rng.random() < 0.6)
    probes = ["end"] * first.hold + ["tidy", "start", f"rescue {disk}{' alias' * (rng.random() < 0.15)}"]
    increment = [f"guest-backup {disk}"] * (first.verb == "guest-backup")  # it must have whatever the second step has changed
    probes += increment + ["power-cut"] * ("ha" in world.options) + ["end", *increment, "stop", "tidy"]
    steps = [*past, "start" if is_running else "stop", *prepared(first), *["end"] * bool(first.crash), *prepared(second), *probes]
    return world.with_steps(Step.parse(text) for text, before in zip(steps, [None, *steps]) if text != before or text not in PREPARATIONS.values())


def traits(history, first, second):
    """What a pair covers, in sets of falling importance."""
    world = ((history.owner, "ha" in history.options), history.layout)
    return ({("first", first.verb, first.hold, first.service) if not first.crash else "crash", second.verb, *world, *history.options},
            {first, ("second", second), *itertools.product((first.verb, second.verb), world)},
            {(first.verb, second.verb)})


def most_new_first(candidates):
    """Yields the items of (item, traits). A gain only falls, so only that of the best candidate has to be counted again."""
    seen, queue = set(), [((), index) for index in range(len(candidates))]
    while queue:
        before, index = heapq.heappop(queue)
        item, groups = candidates[index]
        if (rank := tuple(-len(group - seen) for group in groups)) == before:
            seen.update(*groups)
            yield item
        else:
            heapq.heappush(queue, (rank, index))


def pairs(seed, is_lab=False):
    """Each of firsts() against each verb: on its node, on another node, and under another storage id. The first few cover the most."""
    found = []
    for first, second in itertools.product(firsts(), [step for name in VERBS for step in variants(name, FLAGS)]):
        if can_follow(first, second):
            rng, needs = random.Random(f"{seed} {first} {second}"), {*VERBS[first.verb].needs, *VERBS[second.verb].needs}
            found += [(pair(rng, world, first, second, needs), traits(world, first, second))
                      for world in worlds_for(rng, (first, second), needs, is_lab)]
    random.Random(seed).shuffle(found)
    return list(most_new_first(found))
