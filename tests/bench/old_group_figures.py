# SPDX-License-Identifier: GPL-2.0-or-later
"""What an extension costs among 300 thin disks that have grown in turns to 80 GiB, and among 300 fresh ones.

storaged's own code chooses their places and steps, and runs each command of LVM as a worker does, on a loop device.
It has no device-mapper and no locks, which would add the same to both figures.
"""
import ctypes
import os
import statistics
import subprocess
import tempfile
from pathlib import Path

from tests.bench.copy_figures import Record
from tests.lib.base.harness import BUILD, REPO, GiB, MiB, run
from tests.lib.storage.lockd import Worker

DISKS, DATA, EXTENT = 300, 80 * GiB, 4 * MiB
GROUP = 36 << 40  # it ends up 92% full
SERIES, SAMPLES = 5, 20  # the kernel counts the time of ended processes in steps of 10 ms, so a figure is the mean of a series
WITH_OWN_RUN = ("unshare", "-m", "sh", "-c", 'mount -t tmpfs none /run && exec "$@"', "sh")  # away from this machine's lvmlockd
RULE = """#include "modules/thin/rules.c"
#include "wire/image/layout.c"
uint64_t next_size(uint64_t size)
{
        const ThinPace pace = { .step = 1 << 30 };
        ThinFill fill = { .size = size, .limit = UINT64_C(1) << 40 };

        fill.end = thin_get_threshold(&fill, &pace);
        return thin_get_wanted(&fill, &pace);
}"""
CONFIG = """global {{ activation = 0 locking_dir = "{folder}" }}
devices {{ global_filter = [ "a|^{device}$|", "r|.*|" ] }}
"""
TAGS = "--addtag pve-vm-100 --addtag storaged-thin --addtag storaged-size/1099511627776 --addtag storaged-chain/vm-100-disk-0.qcow2"


def sizes_of_a_slow_guest(folder: str) -> list[int]:
    """In extents. A faster guest takes fewer steps."""
    run("gcc", "-shared", "-fPIC", "-D_GNU_SOURCE", f"-I{REPO}/storaged", "-xc", "-o", f"{folder}/rule.so", "-", stdin=RULE.encode())
    next_size = ctypes.CDLL(f"{folder}/rule.so").next_size
    next_size.argtypes, next_size.restype = [ctypes.c_uint64], ctypes.c_uint64
    sizes = [2 * GiB // EXTENT]
    while sizes[-1] * EXTENT < DATA:
        sizes.append(-(-next_size(sizes[-1] * EXTENT) // EXTENT))
    return sizes


def measure(worker: Worker, sizes: list[int], record: Record) -> None:
    def busy_ms() -> float:
        """Includes the worker's children, in which LVM's changes run."""
        ticks = Path(f"/proc/{worker.p.pid}/stat").read_text().rpartition(")")[2].split()[11:15]
        return 1000 * sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")

    def extend(name: str, extents: int) -> float:
        before = busy_ms()
        worker.must(f"lvextend -y -l {extents} old/{name}")
        return busy_ms() - before

    names = [f"vm-{100 + n}-disk-0.qcow2" for n in range(DISKS)]
    for name in names:
        worker.must(f"lvcreate -y -an -Zn -n {name} -l {sizes[0]} {TAGS} old {worker.do('spread 1024')[1]}")
    turns = [[extend(name, size) for name in names] for size in sizes[1:]]
    last = [extend(name, sizes[-1] + GiB // EXTENT) for name in names[::DISKS // (SERIES * SAMPLES)]]
    fresh, old = ([statistics.mean(turn[i * SAMPLES:(i + 1) * SAMPLES]) for i in range(SERIES)] for turn in (turns[0], last))
    record(f"an extension among {DISKS} fresh disks, processor time", "ms", fresh)
    record(f"after {len(turns)} turns, at 80 GiB", "ms", old)
    record("an extension in the old group, of one in the fresh group", "", [a / b for a, b in zip(old, fresh, strict=True)], 5)


def figures(record: Record) -> None:
    with tempfile.TemporaryDirectory() as folder, tempfile.NamedTemporaryFile(dir="/dev/shm") as lun:  # too large for ext4
        lun.truncate(GROUP)
        device = run("losetup", "--find", "--show", lun.name).out.strip()
        try:
            Path(folder, "lvm.conf").write_text(CONFIG.format(folder=folder, device=device))
            with subprocess.Popen([*WITH_OWN_RUN, f"{BUILD}/tests/lib/storage/lvm-commands", "old", device], stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE, text=True, env=dict(os.environ, LVM_SYSTEM_DIR=folder)) as process:
                worker = Worker(process)
                worker.must(f"vgcreate --metadatasize 16m old {device}")
                measure(worker, sizes_of_a_slow_guest(folder), record)
        finally:
            run("losetup", "--detach", device)
