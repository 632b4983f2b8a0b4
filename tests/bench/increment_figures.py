#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Incremental backups of a paused guest with one qcow2 disk, beside the full backups of the previous release and virtnbdbackup.

VIRTNBDBACKUP names that program, if the one in PATH is not the newest. Each command is timed until `sync` has ended.
CPU seconds and bytes are those of the whole machine, so that they include QEMU. Nothing else may run.
"""
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from tests.bench.copy_figures import PATIENCE, make_cold
from tests.bench.guest_backup_figures import resident_mib
from tests.lib.base.harness import BUILD, DaemonTest, MiB, main, run
from tests.lib.guests.libvirtguest import WithLibvirt
from tests.lib.releases.release import previous_release

BLOCK, EXTENT, TIB = 64 << 10, 32 * MiB, 1 << 40
DATA = int(os.environ.get("DATA_MIB", "8192")) * MiB
ROUNDS, FULL_ROUNDS = 5, 3
PEER = os.environ.get("VIRTNBDBACKUP", "virtnbdbackup")
DOMAIN = """<domain type='qemu'><name>web</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os><devices>
<disk type='file' device='disk'><driver type='qcow2' cache='none'/><source file='{path}'/><target dev='vda'/></disk>
<controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""


@dataclass
class Cost:
    seconds: float
    cpu: float
    read_from_disk: int
    read_from_target: int
    stored: int


def record(name: str, values: list[float], target: float | None = None, unit: str = "x", at_least: bool = False) -> None:
    print(json.dumps({"name": name, "unit": unit, "values": values, "target": target, "at_least": at_least, "digits": 3}), flush=True)


def read_number(path: str, key: str) -> int:
    return int(re.findall(rf"{key}:? +(\d+)", pathlib.Path(path).read_text("ascii"))[0])


def peak_of_retention(overlay_share: float) -> float:
    """The most full copies that keep-daily=7,keep-weekly=4 stores with chains of 30, as a share of the 11 of full backups."""
    def stored(today: int) -> float:
        daily = range(today - 6, today + 1)
        kept = [*daily, *[day for day in range(daily[0] - daily[0] % 7) if day % 7 == 6][-4:]]
        return sum(1 + overlay_share * max(day % 30 for day in kept if day // 30 == chain) for chain in {day // 30 for day in kept})
    return max(map(stored, range(60, 270))) / 11


class Figures(WithLibvirt, DaemonTest):
    def setUp(self) -> None:
        super().setUp()
        os.makedirs(self.libvirtd.top + "/lib/libvirt/images")
        self.d.add_dir("nas", content="backup")
        self.target = pathlib.Path(self.d.get("/storage/nas")["path"])
        self.random = random.Random(1)

    def start_guest_with(self, data: int, size: int) -> None:
        """The data is random, in extents that are spread evenly."""
        self.data, self.stride = data, size // (data // EXTENT)
        self.path = self.d.path(self.d.alloc("one", 101, size=str(size // 1024), format="qcow2"))
        pathlib.Path(extent := self.tmp + "/extent").write_bytes(self.random.randbytes(EXTENT))
        subprocess.run(["qemu-io", "-t", "unsafe", "-f", "qcow2", self.path], text=True, check=True, stdout=subprocess.DEVNULL,
                       input="".join(f"write -q -s {extent} {at} {EXTENT}\n" for at in range(0, size, self.stride)))
        make_cold(self.path)
        pathlib.Path(self.tmp, "web.xml").write_text(DOMAIN.format(path=self.path))
        self.virsh("define", self.tmp + "/web.xml")
        self.virsh("start", "web", "--paused")

    def end_guest(self) -> None:
        self.virsh("destroy", "web")
        self.virsh("undefine", "web", "--checkpoints-metadata")
        os.unlink(self.path)
        self.free_all()

    def free_all(self) -> None:
        for folder in self.target.iterdir():
            shutil.rmtree(folder)

    def change(self, length: int) -> int:
        """Overwrites a hundredth of the data in scattered pieces of that length, and returns the bytes."""
        places = [divmod(n * length, EXTENT) for n in self.random.sample(range(self.data // length), self.data // length // 100)]
        commands = [f"write -q -P {self.random.randrange(1, 256)} {extent * self.stride + at} {length}" for extent, at in places]
        lines = [f"qemu-monitor-command web --hmp 'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend \"{c}\"'" for c in (*commands, "flush")]
        for at in range(0, len(lines), 500):
            self.virsh("; ".join(lines[at:at + 500]))
        return len(places) * length

    def measure(self, work: Callable[[], object]) -> Cost:
        qemu = pathlib.Path(self.libvirtd.top, "run/libvirt/qemu/web.pid").read_text("ascii").strip()

        def read_counters() -> list[float]:
            user, nice, system = map(int, pathlib.Path("/proc/stat").read_text("ascii").split()[1:4])
            by_qemu = read_number(f"/proc/{qemu}/io", "read_bytes")
            return [time.perf_counter(), (user + nice + system) / os.sysconf("SC_CLK_TCK"), by_qemu,
                    read_number("/proc/vmstat", "pgpgin") * 1024 - by_qemu, sum(f.stat().st_size for f in self.target.rglob("*") if f.is_file())]
        time.sleep(1)  # a node gives no two backups the same second
        os.sync()
        before = read_counters()
        work()
        os.sync()
        seconds, cpu, *sizes = (b - a for a, b in zip(before, read_counters()))
        return Cost(seconds, cpu, *map(int, sizes))

    def back_up(self, *options: str) -> str:
        return self.d.pvesm("guest", "backup", "web", "--storage", "nas", *options, timeout=PATIENCE).out

    def ours(self, method: str, *options: str) -> Cost:
        return self.measure(lambda: self.assertIn(f"vda: {method},", self.back_up("--chain", "30", "--compare-every", "100", *options)))

    def theirs(self, level: str) -> Cost:
        return self.measure(lambda: run(PEER, "-U", self.libvirtd.uri, "-d", "web", "-l", level, "-o", self.target / "peer", "--scratchdir", self.tmp,
                                        "--socketfile", self.tmp + "/nbd", timeout=PATIENCE))

    def use_build(self, build: str) -> None:
        self.d.stop()
        self.start_daemon(build=build)

    def time_full_backups(self) -> tuple[list[Cost], list[Cost]]:
        old, new = [], []
        for _ in range(FULL_ROUNDS):
            self.free_all()
            self.use_build(previous_release("storaged-guest", "storaged-libvirt"))
            old.append(self.measure(self.back_up))
            self.free_all()
            self.use_build(BUILD)
            new.append(self.ours("full"))
        return old, new

    def time_increments(self, length: int, rounds: int) -> tuple[int, list[Cost], list[Cost]]:
        ours, theirs = [], []
        for n in range(rounds):
            changed = self.change(length)
            turns = [lambda: ours.append(self.ours("tracked")), lambda: theirs.append(self.theirs("inc"))]
            for turn in turns[::-1] if n % 2 else turns:
                turn()
        return changed, ours, theirs

    def measure_memory(self) -> float:
        """The most MiB that storaged and its helpers use during a tracked backup."""
        self.change(BLOCK)
        peak = 0.0
        with ThreadPoolExecutor() as pool:
            backup = pool.submit(self.ours, "tracked")
            while not backup.done():
                peak = max(peak, resident_mib(self.d.pid))
                time.sleep(0.005)
            backup.result()
        return peak

    def test_backups(self) -> None:
        print(run(PEER, "--version").out.strip(), "is the version of virtnbdbackup", flush=True)
        self.start_guest_with(DATA, DATA)
        old, new = self.time_full_backups()
        full = sorted(old, key=lambda cost: cost.seconds)[len(old) // 2]
        record("full backup of the previous release", [cost.seconds for cost in old], unit="s")
        record("full backup: time, of the previous release", [a.seconds / b.seconds for a, b in zip(new, old)], 1)
        record("full backup of virtnbdbackup", [self.theirs("full").seconds], unit="s")
        changed, ours, theirs = self.time_increments(BLOCK, ROUNDS)
        record("tracked", [cost.seconds for cost in ours], unit="s")
        record("tracked: time, of the previous release's full", [cost.seconds / full.seconds for cost in ours], 0.1)
        record("tracked: speedup over virtnbdbackup", [b.seconds / a.seconds for a, b in zip(ours, theirs)], 2, at_least=True)
        record("tracked: CPU, of the previous release's full", [cost.cpu / full.cpu for cost in ours], 0.1)
        record("tracked: CPU, of virtnbdbackup", [a.cpu / b.cpu for a, b in zip(ours, theirs)], 1.5)
        record("tracked: read from the disk, of what has changed", [cost.read_from_disk / changed for cost in ours], 1.1)
        record("tracked: read from the target, of what has changed", [cost.read_from_target / changed for cost in ours], 2.2)
        record("tracked: stored, of what has changed", [cost.stored / changed for cost in ours], 1.1)
        record("peak of a retention, of the previous release; calculated", [peak_of_retention(ours[0].stored / new[0].stored)], 0.35)
        memory = [self.measure_memory() for _ in range(FULL_ROUNDS)]
        record("tracked: memory with all helpers", memory, unit="MiB")
        self.change(BLOCK)
        compared = self.ours("compared", "--compare-every", "2")
        record("compared: time, of the previous release's full", [compared.seconds / full.seconds])
        record("compared: CPU, of the previous release's full", [compared.cpu / full.cpu], 0.7)
        record("compared: stored, of what has changed", [compared.stored / changed], 1.1)
        self.theirs("inc")
        changed, small, their_small = self.time_increments(4096, 2)
        record("tracked, writes of 4 KiB", [cost.seconds for cost in small], unit="s")
        record("tracked, writes of 4 KiB: speedup over virtnbdbackup", [b.seconds / a.seconds for a, b in zip(small, their_small)])
        record("tracked, writes of 4 KiB: CPU, of virtnbdbackup", [a.cpu / b.cpu for a, b in zip(small, their_small)], 2.5)
        record("tracked, writes of 4 KiB: stored, of what has changed", [cost.stored / changed for cost in small])
        self.end_guest()
        self.compare_with_large_disk(ours, memory)

    def compare_with_large_disk(self, small: list[Cost], memory: list[float]) -> None:
        self.start_guest_with(DATA, TIB)
        self.ours("full")
        ratios = []
        for cost in small:
            self.change(BLOCK)
            ratios.append(self.ours("tracked").seconds / cost.seconds)
        record("tracked on 1 TiB: time, of the small disk", ratios, 1.5)
        record("tracked on 1 TiB: memory, of the small disk", [self.measure_memory() / mib for mib in memory], 1.5)

    def time_restore(self) -> float:
        backup = max(self.d.volids("nas"))
        cost = self.measure(lambda: self.d.pvesm("guest", "restore", backup, "--storage", "two", "--disks-only", "--format", "raw", timeout=PATIENCE))
        self.d.pvesm("free", self.d.volids("two")[0])
        return cost.cpu

    def test_restores(self) -> None:
        self.start_guest_with(512 * MiB, 512 * MiB)
        self.ours("full")
        one = [self.time_restore() for _ in range(FULL_ROUNDS)]
        for _ in range(29):
            self.change(BLOCK)
            self.ours("tracked")
        record("restore of 30 layers: CPU, of one layer", [self.time_restore() / cpu for cpu in one], 2)


if __name__ == "__main__":
    main(namespace=True)
