# SPDX-License-Identifier: GPL-2.0-or-later
"""Move, copy, export and import of a stopped volume beside nbdcopy, qemu-img convert and dd.

All take turns on the same source, with a cold cache, and end when their copy is flushed. A ratio compares storaged with the
fastest peer in each round; higher is better.
"""
import contextlib
import dataclasses
import mmap
import os
import random
import resource
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

from tests.lib.base.harness import GiB, MiB, Daemon, run

Record = Callable[..., None]
Commands = dict[str, list[str]]
Turns = dict[str, list[tuple[float, float]]]
PEERS = "nbdcopy", "qemu-img", "dd"
TARGETS = {"move --verify 0": 1.0, "move": 0.85, "copy": 1.0, "export": 1.0, "import": 1.0}
CONVERSION_TARGETS = TARGETS | {"move": 0.9}
FAST_CONVERSION_TARGETS = CONVERSION_TARGETS | {"move --verify 0": 0.9}
TMPFS = "/dev/shm"
TMPFS_FACTOR = 2  # more data, so that a turn on tmpfs lasts about a second
ROUNDS = {"disk": 5, "tmpfs": 15}
TRIES = 3  # see keep_fastest()
PEER_ROUNDS = 3  # after so many rounds, only the fastest peer goes on
EXTENT = 4 * MiB
FRAGMENT = 128 * 1024
EMPTY_SIZE = 1024 * GiB
PATIENCE = 3600


@dataclasses.dataclass(frozen=True)
class Case:
    place: str
    source: str
    target: str
    is_full: bool = True
    preallocation: str = "off"  # as with the peers, whose new qcow2 image has no tables for what was never written
    is_fragmented: bool = False

    def is_fast_conversion(self) -> bool:
        return self.place == "tmpfs" and self.source != self.target

    def targets(self) -> dict[str, float]:
        if self.source == self.target:
            return TARGETS
        return FAST_CONVERSION_TARGETS if self.is_fast_conversion() else CONVERSION_TARGETS

    def __str__(self) -> str:
        formats = self.source if self.source == self.target else f"{self.source} to {self.target}"
        if self.preallocation != "off":
            formats += f" with preallocation {self.preallocation}"
        if self.is_fragmented:
            formats = "fragmented " + formats
        return f"{self.place}, {formats}, {'full' if self.is_full else '1 TiB'}"


QUICK = [Case("disk", "raw", "raw"), Case("disk", "raw", "raw", False), Case("disk", "qcow2", "qcow2"), Case("tmpfs", "raw", "raw")]
USUAL = [*QUICK, Case("disk", "qcow2", "raw"), Case("disk", "raw", "qcow2"), Case("tmpfs", "qcow2", "raw"),
         Case("tmpfs", "qcow2", "raw", is_fragmented=True), Case("tmpfs", "raw", "qcow2", preallocation="metadata"), Case("tmpfs", "raw", "qcow2")]
ALL = [case for place in ("disk", "tmpfs") for case in (
    *(Case(place, form, form, is_full) for form in ("raw", "qcow2") for is_full in (True, False)),
    Case(place, "qcow2", "raw"), Case(place, "raw", "qcow2"), Case(place, "raw", "qcow2", preallocation="metadata"),
    Case(place, "qcow2", "raw", is_fragmented=True))]


def make_source(d: Daemon, case: Case, data: int) -> str:
    """A volume with that much random data, in extents that are spread evenly. A fragmented one gets small extents in random order."""
    size = data if case.is_full else EMPTY_SIZE
    length = FRAGMENT if case.is_fragmented else EXTENT
    offsets = list(range(0, size, size // (data // length)))
    if case.is_fragmented:
        random.Random(0).shuffle(offsets)
    volume: str = d.alloc("aa", size=str(size // 1024), format=case.source)
    with tempfile.NamedTemporaryFile() as extent:
        extent.write(random.Random(0).randbytes(length))
        extent.flush()
        writes = "".join(f"write -q -s {extent.name} {at} {length}\n" for at in offsets)
        subprocess.run(["qemu-io", "-t", "writeback", "-f", case.source, d.path(volume)], input=writes, text=True,
                       stdout=subprocess.DEVNULL, check=True, timeout=PATIENCE)
    return volume


def peer_commands(source: str, source_format: str, target: str, target_format: str, is_direct: bool, is_full: bool) -> Commands:
    """Each copies the file itself if the format stays. dd can't convert, and would read every hole."""
    cache = "none" if is_direct else "writeback"

    def served(path: str, form: str, *options: str) -> list[str]:
        is_plain = path.startswith("/") and (form == "raw" or source_format == target_format)
        return [path] if is_plain else ["[", "qemu-nbd", "-f", form, f"--cache={cache}", *options, path, "]"]

    commands = {"qemu-img": ["qemu-img", "convert", "-W", "-m", "16", "-t", cache, "-T", cache,
                             "-f", source_format, "-O", target_format, source, target]}
    if shutil.which("nbdcopy"):
        commands["nbdcopy"] = ["nbdcopy", "--flush", "--", *served(source, source_format, "-r"), *served(target, target_format)]
    if is_full and source_format == target_format and source.startswith("/") and target.startswith("/"):
        commands["dd"] = ["dd", f"if={source}", f"of={target}", "conv=fsync", "status=none",
                          *(["bs=16M", "iflag=direct", "oflag=direct"] if is_direct else ["bs=1M"])]
    return commands


def our_commands(d: Daemon, case: Case, volume: str, top: str) -> Commands:
    pvesm = os.path.join(d.build, "pvesm")
    move = [pvesm, "move", volume, "bb", *(["--format", case.target] if case.source != case.target else [])]
    commands = {"move --verify 0": [*move, "--verify", "0"], "move": move}
    if case.source == case.target:
        stream = [case.source + "+size"]
        snapshots = ["--with-snapshots", "1"] if case.source == "qcow2" else []
        commands["copy"] = [pvesm, "copy", volume, "bb"]
        commands["export"] = [pvesm, "export", volume, *stream, top + "/out", *snapshots]
        commands["import"] = [pvesm, "import", "bb:" + volume.split(":")[1], *stream, top + "/stream", *snapshots]
        run(*[top + "/stream" if word == top + "/out" else word for word in commands["export"]], env=d.env, timeout=PATIENCE)
    return commands


def cpu_seconds(d: Daemon) -> float:
    """Of our children that have ended, and of the daemon with its own. The kernel's threads are not included."""
    with open(f"/proc/{d.pid}/stat", encoding="ascii") as f:
        ticks = sum(map(int, f.read().rsplit(")", 1)[1].split()[11:15]))
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime + ticks / os.sysconf("SC_CLK_TCK")


def make_cold(*paths: str) -> None:
    for path in filter(os.path.exists, paths):
        with open(path, "rb") as f:
            os.fsync(f.fileno())
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def touch_free_memory(size: int) -> None:
    """A virtual machine may have returned its free memory to its host. This takes it back before the measurement begins."""
    mmap.mmap(-1, size, mmap.MAP_PRIVATE | mmap.MAP_POPULATE).close()


def take_turn(d: Daemon, volume: str, top: str, argv: list[str]) -> tuple[float, float]:
    """Seconds, and CPU seconds."""
    if argv[-2:] == [top + "/out", "]"]:  # qemu-nbd does not create its image
        run("qemu-img", "create", "-q", "-f", "qcow2", top + "/out", str(os.path.getsize(d.path(volume))))
    make_cold(d.path(volume), top + "/stream")
    if top.startswith(TMPFS):
        touch_free_memory(os.stat(d.path(volume)).st_blocks * 512)
    workers, cpu, begun = set(d.workers()), cpu_seconds(d), time.perf_counter()
    run(*argv, env=d.env, timeout=PATIENCE)
    took = time.perf_counter() - begun
    for _ in range(100):  # a task's worker counts once it is reaped; a new one of the pool stays
        if set(d.workers()) <= workers:
            break
        time.sleep(0.001)
    cpu = cpu_seconds(d) - cpu
    with contextlib.suppress(FileNotFoundError):
        os.unlink(top + "/out")
    for copy in d.volids("bb"):
        d.pvesm("free", copy, timeout=PATIENCE)
    d.pvesm("unmark", volume, check=False)
    with open(top + "/settled", "wb") as f:  # the file system frees the blocks with its next commit
        f.write(b"x")
        f.flush()
        os.fsync(f.fileno())
    return took, cpu


def find_fastest_peer(turns: Turns) -> str:
    """Compares the rounds in which all peers have taken part."""
    return min((name for name in turns if name in PEERS), key=lambda name: statistics.median(took for took, _ in turns[name][:PEER_ROUNDS]))


def take_turns(d: Daemon, volume: str, top: str, commands: Commands, rounds: int) -> Turns:
    turns: Turns = {name: [] for name in commands}
    names = list(commands)
    for i in range(rounds):
        if i == PEER_ROUNDS:
            names = [name for name in names if name not in PEERS] + [find_fastest_peer(turns)]
        for name in random.Random(i).sample(names, len(names)):  # nobody always follows the same one
            turns[name].append(take_turn(d, volume, top, commands[name]))
    return turns


def keep_fastest(turns: Turns) -> Turns:
    """
    Keeps the fastest of each three turns. On tmpfs, most turns of a command agree within a few percent, but a turn takes
    up to twice as long if a virtual machine's host has to provide the memory for it.
    """
    return {name: [min(runs[i:i + TRIES]) for i in range(0, len(runs), TRIES)] for name, runs in turns.items()}


def report(record: Record, title: str, data: int, turns: Turns, targets: dict[str, float] = TARGETS) -> dict[str, float]:
    """Returns the median of each one's seconds."""
    seconds = {name: statistics.median(took for took, _ in runs) for name, runs in turns.items()}
    fastest = find_fastest_peer(turns)
    for name, runs in turns.items():
        record(f"{title}: {name}", "MiB/s", [data / MiB / took for took, _ in runs], digits=0)
        record(f"{title}: {name}, CPU s/GiB", "s", [cpu * GiB / data for _, cpu in runs])
        if name in targets:
            ratios = [peer[0] / ours[0] for peer, ours in zip(turns[fastest], runs, strict=True)]
            record(f"{title}: {name}, of {fastest}", "", ratios, targets[name], at_least=True)
    return seconds


@contextlib.contextmanager
def two_storages(b: Any, place: str, preallocation: str = "off") -> Iterator[tuple[Daemon, str]]:
    with tempfile.TemporaryDirectory(dir=TMPFS if place == "tmpfs" else b.top) as top:
        for name in "aa", "bb":
            os.mkdir(f"{top}/{name}")
        d = b.daemon("".join(f"dir: {name}\n\tpath {top}/{name}\n\tcontent images\n\tpreallocation {preallocation}\n\n"
                             for name in ("aa", "bb")))
        try:
            yield d, top
        finally:
            d.stop()


def measure(b: Any, record: Record, case: Case) -> dict[str, float]:
    data, rounds = (GiB // 2, PEER_ROUNDS) if b.quick else (GiB, ROUNDS[case.place])
    if case.place == "tmpfs":
        data *= TMPFS_FACTOR
    with two_storages(b, case.place, case.preallocation) as (d, top):
        volume = make_source(d, case, data)
        commands = peer_commands(d.path(volume), case.source, top + "/out", case.target, case.place != "tmpfs", case.is_full)
        commands |= our_commands(d, case, volume, top)
        turns = take_turns(d, volume, top, commands, rounds)
    if case.place == "tmpfs":
        turns = keep_fastest(turns)
    return report(record, str(case), data, turns, case.targets())


def choose_cases(is_quick: bool) -> list[Case]:
    """COPY_CASES=TEXT chooses the cases with that text in their title, also among those that don't run otherwise."""
    if wanted := os.environ.get("COPY_CASES"):
        return [case for case in ALL if wanted in str(case)]
    return QUICK if is_quick else USUAL


def figures(b: Any, record: Record) -> None:
    if not shutil.which("nbdcopy"):
        print("nbdcopy is not installed (libnbd-bin), so the fastest peer may be missing")
    seconds = {}
    for case in choose_cases(b.quick):
        seconds[case] = measure(b, record, case)
        full = seconds.get(dataclasses.replace(case, is_full=True))
        if full and not case.is_full:
            for name in "move --verify 0", "move":
                record(f"{case}: {name}, time of the full one's", "", [seconds[case][name] / full[name]], 1.5)
