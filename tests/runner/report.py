# SPDX-License-Identifier: GPL-2.0-or-later
"""What tests/run prints."""
import base64
import collections
import os
import re
import textwrap
from pathlib import Path

from .jobs import TOTALS, Job
from .parts import ALWAYS, SOAK, Part, overruns, slices, tier_title

EXPECTED_SKIPS = Path("tests/expected-skips")
COSTLIEST = 20  # parts that the summary names with their times
REASON_LINES = 14  # of each part's first failure, repeated at the end
INPUT_BYTES = 4096  # an input that a fuzzer failed on is printed up to this size


def unexpected_skips(job: Job) -> list[str]:
    patterns = [line for line in EXPECTED_SKIPS.read_text().splitlines() if line.strip() and not line.startswith("#")]
    return [skip for skip in job.skips() if not any(re.fullmatch(pattern, skip) for pattern in patterns)]


def show(job: Job) -> None:
    body = TOTALS.sub("", job.output).strip()
    if body and (job.failed or not job.is_brief):
        print(body)
    if job.failed:
        print(f"FAIL  {job.name}: {job.passed} passed, {job.failed} failed ({job.seconds:.1f} s)")
    elif job.is_brief and job.passed:
        print(f"ok    {job.name}: {job.passed} ({job.seconds:.1f} s)")


def fuzzer_failure(output: str, path: str) -> list[str]:
    """libFuzzer prints the reason above a long stack trace, and the input only if it has at most 256 bytes."""
    lines = re.findall(r"^.*(?:Assertion |runtime error: |SUMMARY: ).*$", output, re.M)
    data = Path(path).read_bytes()
    if len(data) > INPUT_BYTES:
        return [*lines, f"Input: {path}"]
    return [*lines, f"Input: {path}, in base64:", *base64.encodebytes(data).decode().splitlines()]


def first_failure(job: Job) -> list[str]:
    """For the end of the run: CI may keep nothing else, and later failures of a file often follow from the first."""
    inputs = re.findall(r"(?:Test unit written to|^Replaying) (.*)", job.output, re.M)
    if inputs and os.path.exists(inputs[-1]):
        return fuzzer_failure(job.output, inputs[-1])
    told = re.search(r"^FAIL  .*\n(?: {6}.*\n)+", job.output, re.M)
    return [line[:400] for line in (told[0].splitlines()[:REASON_LINES] if told else job.output.strip().splitlines()[-REASON_LINES:])]


def names(title: str, parts: list[Part]) -> None:
    words = (part.file + (":..." if part.words else "") for part in parts)
    print(textwrap.fill(f"{title}: {' '.join(dict.fromkeys(words))}", 150, subsequent_indent="      ", break_on_hyphens=False))


def tiers(parts: list[Part]) -> None:
    """Each tier of these parts, with its cost on record."""
    seconds = {}
    for tier in (ALWAYS, *map(str, slices(parts)), SOAK):
        members = [part for part in parts if part.tier == tier]
        if members:
            seconds[tier] = sum(part.seconds for part in members)
            estimates = sum(part.is_estimate for part in members)
            names(f"{tier_title(tier)} ({seconds[tier]:.0f} CPU s{f', {estimates} of {len(members)} parts estimated' if estimates else ''})", members)
    for line in overruns(seconds):
        print(line)


def costs(jobs: list[Job]) -> None:
    print(f"\n{len(jobs)} parts in {sum(job.cpu_seconds for job in jobs):.0f} CPU s; the most expensive:")
    for job in sorted(jobs, key=lambda job: -job.cpu_seconds)[:COSTLIEST]:
        print(f"{job.cpu_seconds:7.0f} CPU s {job.seconds:6.0f} s  {job.name}")
    used: dict[str, float] = collections.defaultdict(float)
    for job in jobs:
        used[job.part.tier] += job.cpu_seconds * job.is_typical
    for line in overruns(used):
        print(line)


def verdict(jobs: list[Job]) -> int:
    """The skipped and the failed tests again, and the closing line. Returns the exit status."""
    for skip in dict.fromkeys(skip for job in jobs for skip in job.skips()):
        print(f"skip  {skip}")
    failed = [job for job in jobs if job.failed]
    for job in failed:
        print(*dict.fromkeys(re.findall(r"^FAIL  .*$", job.output, re.M) or [f"FAIL  {job.name}"]), sep="\n")
    for job in failed:
        print(f"\nThe first failure in {job.name}:", *first_failure(job), sep="\n")
    passed = sum(job.passed for job in jobs)
    print(f"{passed} passed, {sum(job.failed for job in jobs)} failed, {sum(job.skipped for job in jobs)} skipped")
    return 0 if passed and not failed else 1
