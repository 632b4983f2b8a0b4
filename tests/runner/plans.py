# SPDX-License-Identifier: GPL-2.0-or-later
"""Which parts a run consists of."""
import dataclasses
import os

from .parts import ALWAYS, MARKS, Part, closeness, slices, unlisted

COMMIT_BUDGET = 150  # CPU seconds of tests before a commit; building and lint take the rest of three minutes
CHEAP = 2  # CPU seconds; closer but expensive tests must not crowd these out
QUICK_UNIT_TEST = 3  # CPU seconds with sanitizers; the simulators and the slow-server tests take longer


@dataclasses.dataclass
class Plan:
    parts: list[Part]
    left_out: list[Part] = dataclasses.field(default_factory=list)
    advice: str = ""  # how to run what is left out


def of_tiers(table: list[Part], tiers: set[str]) -> Plan:
    unknown = tiers - {ALWAYS, *map(str, slices(table))}
    if unknown:
        raise ValueError(f"there is no slice {min(unknown)}: use 1 to {len(slices(table))}")
    return Plan([part for part in table if part.tier in tiers])


def quick(table: list[Part]) -> Plan:
    """The unit tests and the parts that are marked as quick. They need only the group `unit` of tools/packages."""
    return Plan([part for part in table if "quick" in part.needs or (part.is_c and part.tier == ALWAYS and part.seconds <= QUICK_UNIT_TEST)])


def covering(table: list[Part], changed: list[str]) -> list[Part]:
    """The closest first; among those, the cheapest."""
    ranks = {part: closeness(part, changed) for part in table}
    return sorted((part for part in table if ranks[part]), key=lambda part: (-ranks[part], part.seconds))


def before_commit(table: list[Part], changed: list[str]) -> Plan:
    """The project-wide checks. Then what covers the change and needs nothing but a build, as far as the budget goes."""
    plan = Plan([part for part in table if "wide" in part.needs], advice="`make check-changed` runs them")
    seconds = sum(part.seconds for part in plan.parts)
    for part in sorted(covering(table, changed), key=lambda part: part.seconds > CHEAP and part.source not in changed):
        if part.name.startswith("lint/") or part.name in (taken.name for taken in plan.parts):
            continue
        if part.is_lab or part.needs - MARKS or seconds + part.seconds > COMMIT_BUDGET:
            plan.left_out.append(part)
        else:
            plan.parts.append(part)
            seconds += part.seconds
    return plan


def rest_of_change(table: list[Part], changed: list[str]) -> Plan:
    """All heavy parts that cover the change, and what the check before a commit had no time for."""
    left_out = before_commit(table, changed).left_out
    return Plan([part for part in covering(table, changed) if part in left_out or part.tier != ALWAYS])


def by_name(table: list[Part], what: str) -> list[Part]:
    """A folder, a line of the table, or all lines of a file."""
    file = os.path.relpath(what)
    name = file.partition("tests/")[2]  # of a compiled test
    lines = table + unlisted(table)
    if what == "lab":
        found = [part for part in lines if part.is_lab]
    else:
        found = [part for part in lines if what == part.name or file == part.source or (part.is_c and name == part.name)
                 or (part.name.startswith(what + "/") and not part.is_lab)]
    if not found:
        raise ValueError(f"unknown test '{what}': `tests/run --list` shows the names")
    return found
