# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest's I/O on a thin disk, in turns with a raw volume and with Proxmox VE's full-size qcow2 volume.

Each volume has its own QEMU with a virtio disk. Loop devices stand for the logical volumes, and take 9 GiB in $TMPDIR.
storaged's own helper tunes the thin disk. The data that is read lies in the lowest layer, which is the worst case.

    GUEST_IO_GIB="1024 4096"               only these sizes
    GUEST_IO_LAYERS="1 6"                  only chains with these numbers of layers
    GUEST_IO_TRY="l2-cache-size=32M ..."   also thin disks with each of these sets of qcow2 options, instead of the tuning
"""
import contextlib
import json
import os
import random
import struct
from typing import Any, Iterable, NamedTuple

from tests.bench.copy_figures import Record
from tests.lib.base.harness import GiB
from tests.lib.guests.virtioguest import LoopDevice, VirtioGuest

MIB = 1 << 20
CLUSTER = 128 << 10
TURNS = 15
TURN_SECONDS = 0.06
SCATTERED, FLUSHED, SEQUENTIAL = 1092, 20, 20  # the first writes of each turn
DATA_BYTES = 2400 * MIB  # what all these writes allocate on a thin disk
SHAPES = {1: "plain", 2: "linked clone", 6: "five snapshots"}  # by their number of layers


class Work(NamedTuple):
    name: str
    places: str  # a key of choose_places(), with "old " before it for those of the lowest layer
    mode: str
    target: float | None
    size: int = 4096
    depth: int = 32
    is_first: bool = False


READ = Work("read", "old scattered", "verify", 0.9)
WORKS = (
    Work("first write", "scattered", "write", 0.5, is_first=True),
    Work("overwrite", "scattered", "write", 0.9),
    READ,
    Work("sequential first write", "sequential", "write", 0.9, MIB, 8, is_first=True),
    Work("sequential overwrite", "sequential", "write", 0.9, MIB, 8),
    Work("sequential read", "old sequential", "verify", 0.9, MIB, 8),
    Work("flushed first write", "flushed", "flush", None, depth=1, is_first=True),
    Work("flushed overwrite", "flushed", "flush", None, depth=1),
)


def choose_places(size: int, layer: int) -> dict[str, list[int]]:
    """The offsets that are written while this layer is on top. No two layers share a cluster."""
    clusters = random.Random(layer).sample(range(4 * GiB + layer * CLUSTER, size, MIB), TURNS * (SCATTERED + FLUSHED))
    return {"scattered": clusters[TURNS * FLUSHED:], "flushed": clusters[:TURNS * FLUSHED],
            "sequential": [(layer * 512 + i) * MIB for i in range(TURNS * SEQUENTIAL)]}


def preallocate(device: LoopDevice, offsets: Iterable[int], size: int) -> None:
    """Writes to the file behind a loop device, so that no measured request waits for that file to get its blocks."""
    for offset in offsets:
        os.pwrite(device.file.fileno(), bytes(size), offset)
    os.fsync(device.file)
    os.posix_fadvise(device.file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Volume:
    driver = "qcow2"
    guest: VirtioGuest

    def __init__(self, name: str, folder: str, size: int) -> None:
        self.name, self.folder, self.size = name, folder, size
        self.layers: list[LoopDevice] = []

    def add_layer(self, places: dict[str, list[int]] | None) -> None:
        """`places`: those that the new layer will get."""
        raise NotImplementedError

    def translate(self, offsets: list[int]) -> list[int]:
        return offsets

    def start(self) -> VirtioGuest:
        """Opens the layers with the options of `pvesm guest disk-xml`, and with native AIO as Proxmox VE has it on LVM."""
        words = []
        for i, layer in enumerate(self.layers):
            role = "node-name=top,detect-zeroes=unmap" if layer is self.layers[-1] else f"node-name=layer{i},read-only=on"
            backing = f",backing=layer{i - 1}" if i else ""
            words += ["-blockdev", f"driver={self.driver},{role}{backing},cache.direct=on,discard=unmap,file.driver=host_device,"
                                   f"file.aio=native,file.filename={layer.path}"]
        self.guest = VirtioGuest(self.folder, words)
        return self.guest

    def measure(self, work: Work, offsets: list[int], seconds: float) -> tuple[float, float, float]:
        """Returns the requests a second, and the device's requests and KiB for each of them."""
        before = self.counters()
        mode = "read" if work.mode == "verify" and self.driver == "raw" else work.mode  # see Raw.translate()
        count, took = self.guest.load(mode, self.translate(offsets), work.size, work.depth, seconds)
        requests, size = (now - then for now, then in zip(self.counters(), before))
        return count / took, requests / count, size / count / 1024

    def counters(self) -> list[int]:
        return [sum(column) for column in zip(*(layer.counters() for layer in self.layers))]

    def close(self) -> None:
        for layer in self.layers:
            layer.close()


class Raw(Volume):
    driver = "raw"

    def add_layer(self, places: dict[str, list[int]] | None) -> None:
        if not self.layers:
            self.layers.append(LoopDevice(self.folder, DATA_BYTES + MIB))
        if places:
            preallocate(self.layers[0], self.translate(places["scattered"] + places["flushed"]), 4096)
            preallocate(self.layers[0], self.translate(places["sequential"]), MIB)

    def translate(self, offsets: list[int]) -> list[int]:
        """Folds the offsets into as much space as the thin disk's data takes. Some of them then overlap."""
        return [offset % (DATA_BYTES - CLUSTER) for offset in offsets]


class Thin(Volume):
    def __init__(self, name: str, folder: str, size: int, options: str = "") -> None:
        super().__init__(name, folder, size)
        self.options = options

    def add_layer(self, places: dict[str, list[int]] | None) -> None:
        tables = self.size // 8192 + MIB  # with the header
        layer = LoopDevice(self.folder, tables + DATA_BYTES + GiB)
        layer.format_thin(self.size, self.layers[-1] if self.layers else None)
        if places:  # QEMU allocates the clusters in the order of WORKS
            sequential = tables - MIB + len(places["scattered"]) * CLUSTER
            preallocate(layer, range(tables, tables + DATA_BYTES, CLUSTER), 4096)
            preallocate(layer, range(sequential, sequential + (len(places["sequential"]) + 1) * MIB, MIB), MIB)
        self.layers.append(layer)

    def start(self) -> VirtioGuest:
        guest = super().start()
        if self.options:
            for node in "top", *(f"layer{i}" for i in range(len(self.layers) - 1)):
                refusal = guest.qmp("human-monitor-command", command_line=f'qemu-io {node} "reopen -o {self.options}"')
                assert not refusal, refusal
        else:
            result = guest.tune(self.layers[-1])
            assert result.get("uncached") == 0, f"the tuning has failed, or this machine has too little memory: {json.dumps(result)}"
        return guest


class FullSize(Volume):
    """Has the options of Proxmox VE's lvm_qcow2_format(), and QEMU's default cache."""

    def add_layer(self, places: dict[str, list[int]] | None) -> None:
        layer = LoopDevice(self.folder, self.size + GiB)
        if self.layers:
            layer.format(self.size, "preallocation=metadata,extended_l2=on,cluster_size=128k", self.layers[-1])
        else:
            layer.format(self.size, "preallocation=metadata")
        self.layers.append(layer)
        if places:
            preallocate(layer, self.locate(places["scattered"] + places["flushed"]), 4096)
            preallocate(layer, self.locate(at + part for at in places["sequential"] for part in range(0, MIB, 65536)), 65536)

    def locate(self, offsets: Iterable[int]) -> list[int]:
        """Looks up where the top layer has preallocated these offsets."""
        cluster, entry = (CLUSTER, 16) if len(self.layers) > 1 else (64 << 10, 8)
        with open(self.layers[-1].file_path, "rb", buffering=0) as image:
            def follow(at: int) -> int:
                return int(struct.unpack(">Q", os.pread(image.fileno(), 8, at))[0]) & 0x00fffffffffffe00

            l1_table, found = follow(40), []
            for offset in offsets:
                table, index = divmod(offset // cluster, cluster // entry)
                found.append(follow(follow(l1_table + 8 * table) + entry * index) + offset % cluster)
        return found


def compare(record: Record, label: str, volumes: list[Volume], work: Work, offsets: list[int]) -> None:
    turns: dict[str, list[tuple[float, float, float]]] = {volume.name: [] for volume in volumes}
    order, share = random.Random(work.name), len(offsets) // TURNS
    for turn in range(TURNS):
        if work.is_first:
            chosen, seconds = offsets[turn * share:][:share], 0.0
        else:  # shuffled, because the order of the first writes is sequential on a thin disk's device
            chosen, seconds = offsets if work.size == MIB else order.sample(offsets, len(offsets)), TURN_SECONDS
        for volume in order.sample(volumes, len(volumes)):
            turns[volume.name].append(volume.measure(work, chosen, seconds))

    def ratios(name: str, peer: str) -> list[float]:
        return [ours[0] / theirs[0] for ours, theirs in zip(turns[name], turns[peer])]

    label += f", {work.name}:"
    record(f"{label} raw", "1/s", [turn[0] for turn in turns["raw"]], digits=0)
    record(f"{label} thin, of full-size", "", ratios("thin", "full-size"), 1, at_least=True)
    for volume in volumes:
        name = volume.name
        if name != "raw":
            record(f"{label} {name}, of raw", "", ratios(name, "raw"), work.target if name == "thin" else None, at_least=True)
        record(f"{label} {name}, device requests", "", [turn[1] for turn in turns[name]])
        record(f"{label} {name}, device KiB", "KiB", [turn[2] for turn in turns[name]], digits=0)
        if work.mode == "write":  # QEMU writes its changed tables only now
            record(f"{label} {name}, the next flush", "ms", [1000 / volume.measure(work._replace(mode="flush"), offsets[:1], 0)[0]])


def measure_chain(record: Record, volumes: list[Volume], size: int, layers: int, is_wanted: bool) -> None:
    """Adds a layer to each volume, and measures the chains if they are wanted."""
    label = f"{size // GiB} GiB, " + SHAPES.get(layers, f"{layers} layers")
    places = choose_places(size, layers) | {"old " + key: offsets for key, offsets in choose_places(size, 1).items()}
    for volume in volumes:
        volume.add_layer(places if layers in SHAPES else None)
        os.fsync(volume.layers[-1].fd)
        if layers == 1 and not is_wanted:
            with contextlib.closing(volume.start()):
                for work in (work for work in WORKS if work.is_first):
                    volume.measure(work, places[work.places], 0)
    if not is_wanted:
        return
    with contextlib.ExitStack() as guests:
        for volume in volumes:
            guests.callback(volume.start().close)
            if volume.driver == "qcow2":
                took = volume.guest.load("read", range(0, size, GiB // 2))[1]
                record(f"{label}, first pass over the tables: {volume.name}", "s", [took])
        for work in WORKS if layers in SHAPES else (READ,):
            compare(record, label, volumes, work, places[work.places])


def figures(bench: Any, record: Record) -> None:
    wanted = [int(word) for word in os.environ.get("GUEST_IO_LAYERS", "1 2 3 4 5 6").split()]
    for gib in os.environ.get("GUEST_IO_GIB", "1024" if bench.quick else "128 1024 4096").split():
        size = int(gib) * GiB
        volumes = [Raw("raw", bench.top, size), Thin("thin", bench.top, size), FullSize("full-size", bench.top, size)]
        volumes += [Thin(options, bench.top, size, options) for options in os.environ.get("GUEST_IO_TRY", "").split()]
        with contextlib.ExitStack() as devices:
            for volume in volumes:
                devices.callback(volume.close)
            for layers in range(1, max(wanted) + 1):
                measure_chain(record, volumes, size, layers, layers in wanted)
