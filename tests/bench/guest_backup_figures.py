# SPDX-License-Identifier: GPL-2.0-or-later
"""The speed of `pvesm guest backup` until its verification begins, in turns with qemu-img convert, and its memory.

It measures in a namespace, as a test. The source's cache is cold, and both copies are flushed.
"""
import contextlib
import itertools
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import time
from typing import Any

from tests.bench.copy_figures import PATIENCE, Case, Record, make_cold, make_source, peer_commands
from tests.lib.base.harness import DaemonTest, MiB, main, run, wait_until
from tests.lib.guests.backups import WithBackups

ROUNDS = 3
JOB_BACKUPS = 15
SMALL = """<domain type='qemu'><name>small{n}</name><uuid>00000000-0000-4000-8000-{n:012}</uuid><memory>16384</memory>
<os><type arch='x86_64' machine='pc'>hvm</type></os><devices><disk type='file' device='disk'><driver type='raw'/>
<source file='{disk}'/><target dev='vda'/></disk></devices></domain>"""


def resident_mib(pid: int) -> float:
    """Of the process and its descendants, without mapped files."""
    with contextlib.suppress(OSError, IndexError):
        own = int(re.findall(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text("ascii"))[0]) / 1024
        return own + sum(resident_mib(int(child)) for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text("ascii").split())
    return 0


class Figures(WithBackups, DaemonTest):
    def time_backup(self, source: str) -> tuple[float, float]:
        """Seconds until the verification, and the most MiB in use until the end."""
        make_cold(source)
        begun, copied, peak = time.perf_counter(), 0.0, 0.0
        upid = self.begin_backup(**{"exclude-disks": "vda"})
        while (status := self.d.get(self.d.task(upid) + "/status"))["status"] == "running":
            if not copied and status.get("phase") == "verifying":
                copied = time.perf_counter()
            peak = max(peak, resident_mib(self.d.pid))
            time.sleep(0.01)
        seconds = (copied or time.perf_counter()) - begun
        self.d.pvesm("free", self.d.done(upid), timeout=PATIENCE)
        return seconds, peak

    def time_convert(self, source: str) -> float:
        target = self.dump / "peer"
        make_cold(source)
        begun = time.perf_counter()
        run(*peer_commands(source, "raw", str(target), "qcow2", True, True)["qemu-img"], "-U", timeout=PATIENCE)
        seconds = time.perf_counter() - begun
        target.unlink()
        return seconds

    def time_job(self) -> float:
        """Median seconds from one backup of a job to its next, with pruning. The job is removed after a few."""
        def starts() -> list[float]:
            return sorted(path.stat().st_mtime for path in self.dump.glob("backup-small*.json") if path.stat().st_mtime > begun)
        begun, before = time.time(), self.d.log.count("task ends")
        self.d.pvesm("backup-job", "add", f"job{begun:.0f}", "--schedule", "yearly", "--storage", "nas", "--all", "1", "--exclude", "web",
                     "--prune-backups", "keep-last=1")
        wait_until(lambda: self.d.log.count("task ends") > before + JOB_BACKUPS, "the job has made some backups", PATIENCE, 1)
        self.d.pvesm("backup-job", "remove", f"job{begun:.0f}")
        return statistics.median(b - a for a, b in itertools.pairwise(starts()))

    def add_guests(self, numbers: range) -> None:
        """They are defined by their files, which is much faster than one call each."""
        self.libvirtd.stop()
        for n in numbers:
            pathlib.Path(disk := f"{self.tmp}/small{n}.raw").write_bytes(os.urandom(MiB))
            pathlib.Path(self.root, f"etc/libvirt/qemu/small{n}.xml").write_text(SMALL.format(n=n, disk=disk))
        self.libvirtd.start()

    def add_backups(self, numbers: range) -> None:
        for n in numbers:
            for ending in "json", "xml", "vda.qcow2":
                (self.dump / f"backup-old{n % 300}-{2000 + n // 300:04}0101T000000Z-11111111-0000-4000-8000-{n % 300:012}.{ending}").touch()

    def time_crowds(self) -> dict[str, float]:
        self.add_guests(range(30))
        self.add_backups(range(200))
        few = self.time_job()
        self.add_backups(range(200, 20000))
        many_backups = self.time_job()
        self.add_guests(range(30, 300))
        return {"20 000 backups": many_backups / few, "20 000 backups and 300 guests": self.time_job() / few}

    def test_backups(self) -> None:
        self.d.add_dir("aa")
        self.virsh("destroy", "web")
        results = {}
        for is_full in True, False:
            volume = make_source(self.d, Case("disk", "raw", "raw", is_full), int(os.environ["DATA_MIB"]) * MiB)
            source = self.d.path(volume)
            self.boot(self.volid, volume)
            for state in "running", "stopped":
                if state == "stopped":
                    self.virsh("destroy", "web")
                title = f"{state}, {'full' if is_full else '1 TiB'}"
                results[title] = [(*self.time_backup(source), self.time_convert(source)) for _ in range(ROUNDS)]
        print(json.dumps({"copies": results, "crowds": self.time_crowds()}))


def figures(bench: Any, record: Record) -> None:
    mib = 256 if bench.quick else 2048
    env = dict(os.environ, DATA_MIB=str(mib), TMPDIR=bench.top)
    out = subprocess.run([sys.executable, __file__], env=env, stdout=subprocess.PIPE, text=True, check=False).stdout
    if not out.startswith("{"):
        print(f"guest backup: not measured\n{out}")
        return
    results = json.loads(out.splitlines()[0])
    for title, ratio in results["crowds"].items():
        record(f"a job's backup of 1 MiB among {title}: of one among 200 backups and 30 guests", "x", [ratio], 2)
    for title, rounds in results["copies"].items():
        record(f"guest backup, {title}", "MiB/s", [mib / ours for ours, _, _ in rounds], digits=0)
        record(f"guest backup, {title}: of qemu-img convert", "x", [theirs / ours for ours, _, theirs in rounds], 0.9, at_least=True)
        record(f"guest backup, {title}: memory with all helpers", "MiB", [peak for _, peak, _ in rounds], digits=0)


if __name__ == "__main__":
    main(namespace=True)
