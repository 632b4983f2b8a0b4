# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest's I/O on a thin disk, in turns with a raw volume: first in memory, and then on a real disk.

The volumes alternate several times within a turn, because a machine's speed drifts within a second (decision 0112).
On a real disk, a series of writes is not divided, because one volume's flush would also pay for the other volume's writes.
Each volume has its own QEMU with a virtio disk. Loop devices stand for the logical volumes, and take up to 5 GiB.
The thin disk's layout, its options in QEMU and its tuning all come from storaged's own code.

    GUEST_IO_MEMORY=/dev/shm GUEST_IO_DISK=/var/tmp     where the volumes are
    GUEST_IO_CASES="disk, 4 TiB;workloads"              only the cases whose names contain one of these texts
    GUEST_IO_LAYOUTS="256/16 1024/1024"                 also thin disks with clusters and cache entries of so many KiB
"""
import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import statistics
import tempfile
import time
from typing import Any, Callable, Iterator, NamedTuple

from tests.bench import guest_workloads
from tests.bench.copy_figures import Record
from tests.bench.guest_workloads import Request
from tests.lib.base.harness import REPO, GiB, run
from tests.lib.guests.virtioguest import LoopDevice, VirtioGuest, thin_layout

MIB, TIB = 1 << 20, 1 << 40
ROUNDS = 4  # each has new QEMU processes, because the speed of a process depends on where its memory happens to lie
TURN_SECONDS = 0.5
OF_1_TIB = 0.7  # the target for a larger disk's speed, relative to that of 1 TiB
OF_OLD_LAYOUT = 2  # the target for flushed first writes, relative to 0.6.0
PLACES = {"scattered": 16384, "flushed": 8192, "sequential": 1024, "snapshot": 1024}  # how many, each in a MiB of its own
OLD_NAME = "thin of 0.6.0"
OLD_CLUSTER_KIB = {4 * TIB: 512, 16 * TIB: 1024}  # of the disks that 0.6.0 has created


class Work(NamedTuple):
    name: str
    places: str  # a key of PLACES; "" for a replay
    mode: str  # see virtio-load.c
    target: float | None
    size: int = 4096
    depth: int = 32
    turns: int = 2  # in each round
    slices: int = 10  # in each turn
    seconds: float = TURN_SECONDS  # if 0, a turn ends when it has passed its places once
    is_first: bool = False  # each slice writes to places of its own
    script: Callable[[int], list[Request]] | None = None  # returns the requests of a replay for a disk of that size


def replay(name: str, script: Callable[[int], list[Request]], slices: int) -> Work:
    return Work(name, "", "replay", None, guest_workloads.WRITE_MAX, turns=1, slices=slices, seconds=0, is_first=True, script=script)


FIRST_WRITE = Work("first write", "scattered", "series", 0.5, turns=1, slices=4, seconds=0, is_first=True)
OVERWRITE = Work("overwrite", "scattered", "series", 0.9)
READ = Work("read", "scattered", "verify", 0.9)
FLUSHED = Work("flushed first write", "flushed", "flush", None, depth=1, turns=1, is_first=True)
SEQUENTIAL = Work("sequential first write", "sequential", "series", 0.9, MIB, 8, turns=1, slices=16, seconds=0, is_first=True)
ON_1_TIB = (FIRST_WRITE, OVERWRITE, READ, FLUSHED)
ON_LARGE = (FIRST_WRITE, OVERWRITE._replace(target=0.85), READ._replace(target=0.85), FLUSHED)
THROUGH_SNAPSHOTS = (READ._replace(target=0.8), FIRST_WRITE)
OF_GUESTS = (replay("log", guest_workloads.append_to_log, 8), replay("small files", guest_workloads.write_small_files, 8),
             replay("mkfs", guest_workloads.make_file_system, 1))  # mkfs is the last, because it discards the whole disk


def on_one_disk(works: tuple[Work, ...]) -> tuple[Work, ...]:
    """Lets each volume end its series of writes before the next one begins. More turns make up for the coarser alternation."""
    undivided = []
    for work in works:
        if work.mode == "series":
            work = work._replace(slices=1, turns=work.turns if work.is_first else 2 * work.turns)
        undivided.append(work)
    return tuple(undivided)


class Case(NamedTuple):
    medium: str
    size: int
    works: tuple[Work, ...]
    snapshots: int = 0
    has_full_size: bool = False  # Proxmox VE's full-size volume is measured too
    has_old_layout: bool = False  # the layout and the cache of 0.6.0 are measured too

    @property
    def name(self) -> str:
        kind = ", workloads" if self.works == OF_GUESTS else ""
        return f"{self.medium}{kind}, {self.size // TIB} TiB" + (f" with {self.snapshots} snapshots" if self.snapshots else "")


CASES = (Case("memory", TIB, ON_1_TIB, has_full_size=True),
         Case("memory", 4 * TIB, ON_LARGE, has_old_layout=True),
         Case("memory", 16 * TIB, (*ON_LARGE, SEQUENTIAL), has_old_layout=True),
         Case("memory", TIB, THROUGH_SNAPSHOTS, snapshots=5),
         Case("memory", 16 * TIB, THROUGH_SNAPSHOTS, snapshots=5),
         Case("disk", TIB, on_one_disk(ON_1_TIB)),
         Case("disk", 4 * TIB, on_one_disk(ON_LARGE), has_old_layout=True),
         Case("disk", 16 * TIB, on_one_disk(ON_LARGE), has_old_layout=True),
         Case("disk", TIB, on_one_disk(THROUGH_SNAPSHOTS), snapshots=5),
         *(Case(medium, size, OF_GUESTS, snapshots) for medium in ("memory", "disk") for snapshots in (0, 1) for size in (TIB, 4 * TIB, 16 * TIB)))


class Cost(NamedTuple):
    """What a number of the guest's requests have taken."""
    requests: float
    seconds: float
    cpu_usec: float
    device_requests: float
    device_kib: float

    @property
    def speed(self) -> float:
        return self.requests / self.seconds


Turn = dict[str, Cost]  # by the names of the volumes


def choose_places(size: int) -> dict[str, list[int]]:
    """Returns the offsets for each kind of work. No two of them share a cluster."""
    unused = iter(random.Random(size).sample(range(GiB, size, MIB), sum(PLACES.values())))
    places = {kind: [next(unused) for _ in range(count)] for kind, count in PLACES.items()}
    return places | {"sequential": [i * MIB for i in range(PLACES["sequential"])]}


def get_share(offsets: list[Any], i: int, count: int) -> list[Any]:
    return offsets[len(offsets) * i // count:len(offsets) * (i + 1) // count]


def read_options() -> tuple[str, str]:
    """Returns QEMU's options for a disk that `pvesm guest disk add` attaches: those of each layer, and those of the top layer."""
    source = pathlib.Path(REPO, "storaged/helpers/guest/libvirt/disk-xml.c").read_text("utf-8")
    (driver,) = re.findall(r"<driver [^>]*/>", source)  # the helper itself would need a running libvirt
    options = dict(re.findall(r"(\w+)='(\w+)'", driver))
    direct = "on" if options["cache"] in ("none", "directsync") else "off"
    aio = options.get("io", "native")  # storaged leaves this open, and Proxmox VE chooses native AIO on LVM
    # The devices ignore discards, because their cost depends on the array, and they would take the blocks of a loop device's file away.
    return f"cache.direct={direct},discard={options['discard']},file.discard=ignore,file.aio={aio}", f"detect-zeroes={options['detect_zeroes']}"


class Volume:
    driver = "qcow2"
    guest: VirtioGuest

    def __init__(self, name: str, folder: str, size: int) -> None:
        self.name, self.folder, self.size = name, folder, size
        self.layers: list[LoopDevice] = []

    def snapshot(self) -> None:
        """Puts an empty layer on top, if the volume has layers."""

    def empty(self) -> None:
        """Undoes the writes to the top layer, if they have allocated anything in it."""

    def translate(self, offsets: list[int]) -> list[int]:
        return offsets

    def translate_requests(self, requests: list[Request]) -> list[Request]:
        return requests

    def start(self) -> None:
        words = []
        common, of_top = read_options()
        for i, layer in enumerate(self.layers):
            role = f"node-name=top,{of_top}" if layer is self.layers[-1] else f"node-name=layer{i},read-only=on"
            backing = f",backing=layer{i - 1}" if i else ""
            words += ["-blockdev", f"driver={self.driver},{role}{backing},{common},file.driver=host_device,file.filename={layer.path}"]
        self.guest = VirtioGuest(self.folder, words)

    def prepare(self) -> None:
        """Brings a started guest into the state that it has after some minutes."""

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        self.start()
        with contextlib.closing(self.guest):
            self.prepare()
            yield

    def counters(self) -> list[float]:
        """Returns QEMU's processor time in µs, and the requests and KiB of the devices."""
        process_clock = ~self.guest.process.pid << 3 | 2  # what clock_getcpuclockid() returns
        requests, size = (sum(column) for column in zip(*(layer.counters() for layer in self.layers)))
        return [time.clock_gettime(process_clock) * 1e6, requests, size / 1024]

    def measure(self, work: Work, items: list[Any], ends_turn: bool = True) -> Cost:
        """Runs one slice, whose items are offsets or the requests of a replay. Only the last slice of a series of writes ends with the flush."""
        mode = "write" if work.mode == "series" and not ends_turn else work.mode
        numbers = itertools.chain(*self.translate_requests(items)) if work.script else self.translate(items)
        before = self.counters()
        count, took = self.guest.load(mode, numbers, work.size, work.depth, work.seconds / work.slices)
        return Cost(count, took, *(now - then for now, then in zip(self.counters(), before)))

    def close(self) -> None:
        for layer in self.layers:
            layer.close()


class Raw(Volume):
    """Has its data as far apart as the thin disk's device has it, because a loop device's file can't have 16 TiB."""
    driver = "raw"

    def __init__(self, folder: str, size: int, places: dict[str, list[int]], scripts: list[Request]) -> None:
        super().__init__("raw", folder, size)
        cluster, end = thin_layout(size).cluster, 0
        self.locations: dict[int, int] = {}
        for kind, offsets in places.items():
            for offset in offsets:
                self.locations[offset] = end
                end += MIB if kind == "sequential" else cluster
        written = sorted({request.offset // MIB for request in scripts if request.kind == guest_workloads.WRITE})
        self.mebibytes = {index: end + i * MIB for i, index in enumerate(written)}
        self.layers.append(LoopDevice(folder, end + len(written) * MIB))

    def translate(self, offsets: list[int]) -> list[int]:
        return [self.locations[offset] for offset in offsets]

    def translate_requests(self, requests: list[Request]) -> list[Request]:
        def locate(request: Request) -> int:
            return self.mebibytes[request.offset // MIB] + request.offset % MIB if request.kind == guest_workloads.WRITE else 0
        return [request._replace(offset=locate(request)) for request in requests]


class Thin(Volume):
    """Has storaged's layout and cache entries, unless others are given."""

    def __init__(self, name: str, folder: str, size: int, cluster_kib: int = 0, entry_kib: int = 0) -> None:
        super().__init__(name, folder, size)
        self.entry_kib = entry_kib
        self.layout = thin_layout(size, cluster_kib << 10)
        self.snapshot()

    def snapshot(self) -> None:
        self.layers.append(LoopDevice(self.folder, self.layout.full_size - self.size + sum(PLACES.values()) * MIB))
        self.empty()

    def empty(self) -> None:
        self.layers[-1].format_thin(self.size, self.layers[-2] if len(self.layers) > 1 else None, self.layout.cluster)

    def prepare(self) -> None:
        result = self.guest.tune(self.layers[-1])
        assert result.get("uncached") == 0, f"the tuning has failed, or this machine has too little memory: {json.dumps(result)}"
        if self.entry_kib:
            refusal = self.guest.qmp("human-monitor-command", command_line=f'qemu-io top "reopen -o l2-cache-entry-size={self.entry_kib}k"')
            assert not refusal, refusal
        entries = self.layout.cluster // (self.entry_kib << 10 or self.layout.cluster)
        for first in range(entries):  # loads the tables
            self.guest.load("read", range(first * self.layout.table_coverage // entries, self.size, self.layout.table_coverage))


class FullSize(Volume):
    """Has the options of Proxmox VE's lvm_qcow2_format(), and QEMU's default cache. All its clusters are allocated from the start."""

    def __init__(self, folder: str, size: int) -> None:
        super().__init__("full-size", folder, size)
        self.layers.append(LoopDevice(folder, size + GiB))
        self.layers[0].format(size, "preallocation=metadata")


@contextlib.contextmanager
def processors_apart(volumes: list[Volume]) -> Iterator[None]:
    """Gives QEMU's main threads one processor and the guest's driver another. The kernel's own choice changes from turn to turn."""
    allowed = os.sched_getaffinity(0)
    for volume in volumes:
        os.sched_setaffinity(volume.guest.process.pid, {max(allowed)})
    os.sched_setaffinity(0, {min(allowed)})
    try:
        yield
    finally:
        os.sched_setaffinity(0, allowed)


def get_items(work: Work, size: int, places: dict[str, list[int]]) -> list[Any]:
    return work.script(size) if work.script else places[work.places]


def take_snapshots(volume: Volume, case: Case, places: dict[str, list[int]]) -> None:
    """Puts the data that will be read or replaced into the lowest layer, which is the worst case. Each later snapshot gets other data."""
    count = case.snapshots
    for i in range(count):
        if i > 0 and len(volume.layers) == 1:
            return
        volume.start()
        with contextlib.closing(volume.guest):
            if case.works == OF_GUESTS:
                for work in case.works:
                    volume.measure(work, [request for request in get_items(work, case.size, places) if request.kind == guest_workloads.WRITE])
            else:
                volume.measure(FIRST_WRITE, places["snapshot"][i::count] if i else places["scattered"])
        volume.snapshot()


def run_turn(volumes: list[Volume], work: Work, offsets: list[Any], chance: random.Random) -> Turn:
    """Returns the cost of all slices for each volume. The volumes' order is reversed after each slice."""
    slices: dict[str, list[Cost]] = {volume.name: [] for volume in volumes}
    order = chance.sample(volumes, len(volumes))
    for i in range(work.slices):
        # Shuffled, because the order of the first writes is sequential on a thin disk's device.
        chosen = get_share(offsets, i, work.slices) if work.is_first else chance.sample(offsets, len(offsets))
        for volume in order:
            slices[volume.name].append(volume.measure(work, chosen, i == work.slices - 1))
        order.reverse()
    return {name: Cost(*map(sum, zip(*costs))) for name, costs in slices.items()}


def run_round(volumes: list[Volume], works: tuple[Work, ...], places: dict[str, list[int]], chance: random.Random) -> dict[Work, list[Turn]]:
    """Starts the guests on empty top layers, and returns the turns of each work."""
    turns: dict[Work, list[Turn]] = {work: [] for work in works}
    with contextlib.ExitStack() as stack:
        for volume in volumes:
            volume.empty()
            stack.enter_context(volume.running())
        stack.enter_context(processors_apart(volumes))
        for work in works:
            for i in range(work.turns):
                items = get_items(work, volumes[0].size, places)
                offsets = get_share(items, i, work.turns) if work.is_first else items
                turns[work].append(run_turn(volumes, work, offsets, chance))
    return turns


def report(record: Record, label: str, work: Work, turns: list[Turn]) -> None:
    record(f"{label} raw", "1/s", [turn["raw"].speed for turn in turns], digits=0)
    for name in turns[0]:
        costs = [turn[name] for turn in turns]
        if name != "raw":
            ratios = [turn[name].speed / turn["raw"].speed for turn in turns]
            record(f"{label} {name}, of raw", "", ratios, work.target if name == "thin" else None, at_least=True)
        record(f"{label} {name}, QEMU's CPU µs a request", "µs", [cost.cpu_usec / cost.requests for cost in costs], digits=1)
        record(f"{label} {name}, device requests", "requests", [cost.device_requests / cost.requests for cost in costs])
        record(f"{label} {name}, device KiB", "KiB", [cost.device_kib / cost.requests for cost in costs], digits=0)
    if OLD_NAME in turns[0]:
        speedups = [turn["thin"].speed / turn[OLD_NAME].speed for turn in turns]
        record(f"{label} thin, of {OLD_NAME}", "", speedups, OF_OLD_LAYOUT if work == FLUSHED else None, at_least=True)


def make_volumes(case: Case, folder: str, places: dict[str, list[int]]) -> Iterator[Volume]:
    yield Raw(folder, case.size, places, [request for work in case.works if work.script for request in work.script(case.size)])
    yield Thin("thin", folder, case.size)
    if case.has_full_size:
        yield FullSize(folder, case.size)
    if case.has_old_layout:
        kib = OLD_CLUSTER_KIB[case.size]
        yield Thin(OLD_NAME, folder, case.size, kib, kib)
    for layout in os.environ.get("GUEST_IO_LAYOUTS", "").split():
        yield Thin(f"layout {layout}", folder, case.size, *map(int, layout.split("/")))


def measure_case(record: Record, case: Case, parent: str, rounds: int) -> dict[str, list[float]]:
    """Returns for each work the thin disk's speeds, as fractions of the raw volume's."""
    places, chance = choose_places(case.size), random.Random(case.name)
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="storaged-bench-", dir=parent))
        volumes = [stack.enter_context(contextlib.closing(volume)) for volume in make_volumes(case, folder, places)]
        for volume in volumes:
            take_snapshots(volume, case, places)
        # This round is not counted. It gives the loop devices' files their blocks, which a logical volume has anyway.
        run_round(volumes, tuple(work for work in case.works if work.is_first), places, chance)
        results = [run_round(volumes, case.works, places, chance) for _ in range(rounds)]
    fractions = {}
    for work in case.works:
        turns = [turn for result in results for turn in result[work]]
        report(record, f"{case.name}, {work.name}:", work, turns)
        fractions[work.name] = [turn["thin"].speed / turn["raw"].speed for turn in turns]
    return fractions


def figures(bench: Any, record: Record) -> None:
    media = {"memory": os.environ.get("GUEST_IO_MEMORY", "/dev/shm"), "disk": os.environ.get("GUEST_IO_DISK", "/var/tmp")}
    for medium, parent in media.items():
        kind = run("stat", "--file-system", "--format=%T", parent).out.strip()
        if (kind == "tmpfs") != (medium == "memory"):
            raise ValueError(f"{parent} is on {kind}, so it can't stand for {medium}: name another directory in GUEST_IO_{medium.upper()}")
    measured: dict[str, dict[str, list[float]]] = {}
    for case in CASES:
        if not any(text in case.name + "," for text in os.environ.get("GUEST_IO_CASES", "").split(";")):
            continue
        small = measured.get(case._replace(size=TIB).name, {})
        measured[case.name] = measure_case(record, case, media[case.medium], 1 if bench.quick else ROUNDS)
        for work, fractions in measured[case.name].items():
            if work in small:
                ratios = [fraction / statistics.median(small[work]) for fraction in fractions]
                record(f"{case.name}, {work}: thin, of 1 TiB", "", ratios, OF_1_TIB, at_least=True)
