# SPDX-License-Identifier: GPL-2.0-or-later
"""What a disk may hold, computed from what its guests have reported (firmware.c). It does no I/O."""
import dataclasses
import functools
import struct

LANES, SLOTS, SECTOR = 4, 8192, 512
BLOCK = 128  # slots that fill whole clusters
UNREPORTED = 8  # rounds that may be on the disk while their reports are still on the way
ZEROES, GARBAGE = (0, 0), (-1, -1)
EMPTY = dict.fromkeys(range(SLOTS), ZEROES)


class Violation(Exception):
    """A promise is broken. `check` names it."""

    def __init__(self, check, text):
        super().__init__(f"{check}: {text}")
        self.check = check


@dataclasses.dataclass(frozen=True)
class Run:
    """The writes of one incarnation: all rounds up to `least`, and none after `most`. Without bounds: whatever it has confirmed."""
    incarnation: int
    least: int | None = None
    most: int | None = None


@dataclasses.dataclass(frozen=True)
class Trim:
    """These slots were discarded while that incarnation was at that round, and far from them."""
    slots: frozenset
    incarnation: int
    round: int


def slots_behind(incarnation, number):
    """For each lane, the first slot of a block that it has passed, and won't reach again for long."""
    return [slot // BLOCK * BLOCK for slot in slots_of(incarnation, number - 2 * BLOCK)]


def slots_of(incarnation, number):
    """The lanes begin at unrelated places, so that the next writer does not cover a lost round in all of them before it is noticed."""
    length = SLOTS // LANES
    return [lane * length + ((incarnation >> 3 * lane) + number) % length for lane in range(LANES)]


def sector_of(stamp):
    return struct.pack("<II", *stamp) * (SECTOR // 8)


@functools.lru_cache(4 * SLOTS)
def stamp_of(sector):
    """(incarnation, round)"""
    return struct.unpack_from("<II", sector) if len(sector) == SECTOR and sector == sector[:8] * (SECTOR // 8) else GARBAGE


def describe(stamp):
    return {ZEROES: "zeroes", GARBAGE: "garbage"}.get(stamp, f"round {stamp[1]} of writer {stamp[0]:x}")


@functools.lru_cache(64)
def writes_of(incarnation, first, last):
    """slot -> stamp"""
    return {slot: (incarnation, number) for number in range(first, last + 1) for slot in slots_of(incarnation, number)}


def mismatch(state, stamps, is_instant=True):
    """Why a disk with these stamps is not in that state, a list of trims and of runs with bounds; None if it is.

    At one instant, a round on the disk implies all earlier ones. That is not so for a disk that is read while its guest writes."""
    newest = dict(sorted(set(stamps)))
    expected = dict(EMPTY)
    for run in state:
        if isinstance(run, Trim):
            expected |= {slot: ZEROES for slot in run.slots if expected[slot][0] != run.incarnation or expected[slot][1] <= run.round}
            continue
        last = min(newest.get(run.incarnation, 0), run.most)
        complete = max(run.least, last - 1) if is_instant else run.least
        expected |= writes_of(run.incarnation, 1, complete)
        expected |= {slot: stamp for slot, stamp in writes_of(run.incarnation, complete + 1, last).items() if stamps[slot] == stamp}
    if list(expected.values()) == stamps:
        return None
    wrong = [slot for slot in range(SLOTS) if stamps[slot] != expected[slot]]
    return f"{len(wrong)} sectors are wrong; slot {wrong[0]} has {describe(stamps[wrong[0]])} instead of {describe(expected[wrong[0]])}"


class Disk:
    """It is in one of `states`. There are several if nobody knows whether a rollback was carried out."""

    def __init__(self, first):
        self.states = [[first]]
        self.confirmed = {}  # incarnation -> round
        self.snapshots = {}  # name -> states
        self.pending = []  # the states that unfinished rollbacks lead to

    def confirm(self, incarnation, number):
        if incarnation not in self.confirmed:
            for state in self.states:
                state.append(Run(incarnation))
        self.confirmed[incarnation] = max(number, self.confirmed.get(incarnation, 0))

    def watch(self):
        """Returns a function that gives the states which the disk has had since this call."""
        before, states = dict(self.confirmed), list(self.states)

        def bounded(run):
            if isinstance(run, Trim) or run.least is not None:
                return run
            return Run(run.incarnation, before.get(run.incarnation, 0), self.confirmed.get(run.incarnation, 0) + UNREPORTED)
        return lambda: list(dict.fromkeys(tuple(map(bounded, state)) for state in states + self.states))

    def begin_rollback(self, name):
        """Returns the function to call at its end, with True (done), False (refused) or None (unknown)."""
        snapshot = self.snapshots[name]
        old, new = without(self.states, self.pending), [list(state) for state in snapshot]
        self.states, self.pending = self.states + new, self.pending + new

        def end(is_done, is_in_use=False):
            self.pending = without(self.pending, new)
            if is_done is not None:
                self.states = without(self.states, old if is_done else new)
            if is_done is not False and not is_in_use:  # a guest may have come and gone before the rollback took effect
                self.states += [list(state) for state in snapshot]
        return end


def without(states, others):
    return [state for state in states if not any(state is other for other in others)]
