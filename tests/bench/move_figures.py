# SPDX-License-Identifier: GPL-2.0-or-later
"""Figures of `pvesm move` between two directories: its speed beside `qemu-img convert`, and a guest's write latency meanwhile."""
import contextlib
import os
import random
import time
import types

from harness import GiB, MiB, run
from qemuguest import BLOCKS, QemuGuest, counts

ROUNDS = 3
BASELINE_SECONDS = 4


def full_disk(d, size):
    volume = d.alloc("aa", size=str(size // 1024), format="raw")
    data = random.Random(0).randbytes(16 * MiB)
    with open(d.path(volume), "r+b") as f:
        for _ in range(size // len(data)):
            f.write(data)
        os.pwrite(f.fileno(), bytes(BLOCKS * 512), 0)  # where the guest counts
        os.fsync(f.fileno())
    return volume


def speed(d, volume, *argv):
    """MiB/s, with a cold cache."""
    with open(d.path(volume), "rb") as f:
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    begun = time.perf_counter()
    run(*argv, env=d.env, timeout=3600)
    result = os.path.getsize(d.path(volume)) / MiB / (time.perf_counter() - begun)
    d.pvesm("free", *d.volids("bb"), timeout=600)
    d.pvesm("unmark", volume, check=False)
    return result


def stopped(record, d, volume, title):
    move = [d.build + "/pvesm", "move", volume, "bb"]
    copy = d.path("bb:100/vm-100-disk-0.raw")
    rounds = []
    for _ in range(ROUNDS):
        os.makedirs(os.path.dirname(copy), exist_ok=True)
        # With its default cache mode, qemu-img would end before the data is on the disk.
        convert = ["qemu-img", "convert", "-T", "none", "-t", "none", "-f", "raw", d.path(volume), copy]
        rounds.append([speed(d, volume, *argv) for argv in (convert, move, [*move, "--verify", "0"])])
    record(f"move: qemu-img convert, {title}", "MiB/s", [r[0] for r in rounds], digits=0)
    for i, name in (1, "verified"), (2, "--verify 0"):
        record(f"move: {name}, of qemu-img's speed", "", [r[i] / r[0] for r in rounds], 0.9, at_least=True)


def latency(guest, work, *args, **more):
    """The mean time of the guest's writes during the work, in milliseconds, as QEMU counts it."""
    def totals():
        stats = next(row["stats"] for row in guest.qmp("query-blockstats") if row["device"] == "drive-virtio0")
        return stats["wr_total_time_ns"], stats["wr_operations"]

    before = totals()
    work(*args, **more)
    after = totals()
    return (after[0] - before[0]) / (after[1] - before[1]) / 1e6


def running(record, d, volume):
    with contextlib.ExitStack() as stack:
        guest = QemuGuest(types.SimpleNamespace(tmp=d.root, addCleanup=stack.callback), d, 100, [d.path(volume)], ",cache.direct=on")
        counts(d.path(volume))
        for name, options, target in ("by default", [], 2), ("--bwlimit 0", ["--bwlimit", "0"], None):
            idle, moving = [latency(guest, time.sleep, BASELINE_SECONDS)], []
            for storage in "bb", "aa":
                moving.append(latency(guest, d.pvesm, "move", volume, storage, *options, timeout=3600))
                idle.append(latency(guest, time.sleep, BASELINE_SECONDS))
                d.pvesm("free", volume, timeout=600)
                [volume] = d.volids(storage)
            record("move: a guest's write, without a move", "ms", idle)
            record(f"move: the same, {name}, of the slower storage's", "", [ms / max(idle[i:i + 2]) for i, ms in enumerate(moving)], target)


def figures(b, record):
    size = (1 if b.quick else 10) * GiB
    d = b.daemon("".join(f"dir: {name}\n\tpath %ROOT%/{name}\n\tcontent images\n\n" for name in ("aa", "bb")))
    try:
        volume = full_disk(d, size)
        stopped(record, d, volume, f"{size // GiB} GiB raw")
        d.pvesm("free", volume, timeout=600)
        running(record, d, full_disk(d, GiB))
    finally:
        d.stop()
