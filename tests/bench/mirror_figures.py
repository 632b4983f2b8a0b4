# SPDX-License-Identifier: GPL-2.0-or-later
"""Figures of `pvesm move` for a running guest: its speed beside a plain `blockdev-mirror`, and the guest's write latency meanwhile."""
import contextlib
import json
import os
import random
import time
import types
from collections.abc import Callable
from typing import Any, NamedTuple

from tests.lib.base.harness import Daemon, GiB, MiB, wait_until
from tests.lib.guests.qemuguest import PATIENCE, QemuGuest

ROUNDS = 5
IDLE_SECONDS = 2.2  # after two, storaged takes a guest without requests for idle
DRIVE = "drive-virtio0"


class Sample(NamedTuple):
    speed: float  # MiB/s
    write_ms: float  # the mean time of the guest's writes, as QEMU counts it


class Disk:
    """A full raw volume that goes back and forth between two directories."""

    def __init__(self, d: Daemon, vmid: int, size: int) -> None:
        self.d, self.vmid, self.size = d, vmid, size
        self.volume = d.alloc("aa", vmid, size=str(size // 1024), format="raw")
        data = random.Random(0).randbytes(16 * MiB)
        with open(d.path(self.volume), "r+b") as f:
            for _ in range(size // len(data)):
                f.write(data)

    def get_other_storage(self) -> str:
        return "bb" if self.volume.startswith("aa:") else "aa"

    def move(self, *options: str) -> None:
        self.d.pvesm("move", self.volume, self.get_other_storage(), *options, timeout=3600)

    def drop_old(self) -> None:
        self.d.pvesm("free", self.volume, timeout=600)
        self.volume = self.get_other_storage() + self.volume[2:]


class Guest:
    """Writes 18 blocks a second, each with a flush and without the page cache, unless it is paused."""

    def __init__(self, stack: contextlib.ExitStack, disk: Disk) -> None:
        self.disk = disk
        os.sync()  # earlier copies are not part of the measurement
        test = types.SimpleNamespace(tmp=disk.d.root, addCleanup=stack.callback)
        self.qmp = QemuGuest(test, disk.d, disk.vmid, [disk.d.path(disk.volume)], ",cache.direct=on").qmp
        wait_until(lambda: self.count_writes()[1], "the guest writes", PATIENCE, 0.05)

    def count_writes(self) -> tuple[int, int]:
        stats = next(row["stats"] for row in self.qmp("query-blockstats") if row["device"] == DRIVE)
        return stats["wr_total_time_ns"], stats["wr_operations"]

    def measure(self, work: Callable[[], object]) -> Sample:
        before, begun = self.count_writes(), time.perf_counter()
        work()
        seconds, after = time.perf_counter() - begun, self.count_writes()
        return Sample(self.disk.size / MiB / seconds, (after[0] - before[0]) / max(1, after[1] - before[1]) / 1e6)

    def rest(self) -> Sample:
        return self.measure(lambda: time.sleep(IDLE_SECONDS))

    def wait_for(self, event: str) -> None:
        while not any(e.get("event") == event for e in self.qmp.events):
            self.qmp.events.append(json.loads(self.qmp.file.readline()))

    def plain_mirror(self) -> Sample:
        """With QEMU's defaults, until the copy is equal and flushed. The guest stays where it is."""
        path = f"{self.disk.d.root}/plain.raw"

        def work() -> None:
            with open(path, "wb") as f:
                f.truncate(self.disk.size)
            self.qmp("blockdev-add", driver="raw", node_name="plain", discard="unmap", cache={"direct": True},
                     file={"driver": "file", "filename": path})
            self.qmp("blockdev-mirror", job_id="plain", device=DRIVE, target="plain", sync="full")
            self.wait_for("BLOCK_JOB_READY")
            self.qmp("block-job-cancel", device="plain")
            self.wait_for("BLOCK_JOB_COMPLETED")
            self.qmp("blockdev-del", node_name="plain")

        self.qmp.events.clear()
        sample = self.measure(work)
        os.unlink(path)
        os.sync()
        return sample

    def move(self, *options: str) -> Sample:
        """The whole command, with its plan and its switch."""
        sample = self.measure(lambda: self.disk.move(*options))
        self.disk.drop_old()
        os.sync()
        return sample


def one_round(disk: Disk) -> dict[str, Sample]:
    with contextlib.ExitStack() as stack:
        guest = Guest(stack, disk)
        samples = {"rest": guest.rest(), "default": guest.move(), "unlimited": guest.move("--bwlimit", "0"), "plain": guest.plain_mirror()}
        guest.qmp("stop")
        guest.rest()
        return samples | {"idle": guest.move()}


def figures(b: Any, record: Callable[..., None]) -> None:
    size = GiB // 4 if b.quick else 3 * GiB // 2
    d = b.daemon("".join(f"dir: {name}\n\tpath %ROOT%/{name}\n\tcontent images\n\n" for name in ("aa", "bb")))
    try:
        disk = Disk(d, 100, size)
        rounds = [one_round(disk) for _ in range(ROUNDS)]
    finally:
        d.stop()
    record(f"mirror: blockdev-mirror, {size // MiB} MiB raw", "MiB/s", [r["plain"].speed for r in rounds], digits=0)
    for key, name, target in ("idle", "idle guest", 0.9), ("unlimited", "--bwlimit 0", 0.9), ("default", "by default", 0.7):
        record(f"mirror: move, {name}, of that speed", "", [r[key].speed / r["plain"].speed for r in rounds], target, at_least=True)
    record("mirror: a guest's write, without a move", "ms", [r["rest"].write_ms for r in rounds])
    for key, name, target in ("plain", "blockdev-mirror", None), ("unlimited", "--bwlimit 0", None), ("default", "by default", 10):
        record(f"mirror: that write, {name}, takes longer by", "ms", [r[key].write_ms - r["rest"].write_ms for r in rounds], target)
