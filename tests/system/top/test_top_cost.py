#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What measuring costs with 500 disks of running guests. The disks are partitions of loop devices, with the real kernel's counters."""
import os
import subprocess
import time
import unittest
from pathlib import Path

from tests.lib.api.monitoring import RecordedSan
from tests.lib.base.harness import IS_ASAN, DaemonTest, MiB, children_of, die_with_parent, main, needs_program, needs_root, run, wait_until
from tests.lib.guests.qemuguest import QEMU

GUESTS, DISKS_EACH = 5, 100


def cpu_seconds(pid):
    """The processor time of a process and of its children, whether they have ended or not."""
    try:
        ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]
    except OSError:
        return 0
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + sum(map(cpu_seconds, children_of(pid)))


@needs_root()
@needs_program(QEMU)
@unittest.skipIf(IS_ASAN, "not under a sanitizer")
class Cost(DaemonTest):
    def start_guest(self, name):
        image = Path(self.tmp, name)
        image.write_bytes(bytes(MiB))
        device = run("losetup", "--find", "--show", "--partscan", image).out.strip()
        self.addCleanup(run, "losetup", "--detach", device)
        run("sh", "-ec", f"for i in $(seq {DISKS_EACH}); do addpart {device} $i $((8 * i)) 8; done")
        argv = [QEMU, "-M", "none", "-nodefaults", "-display", "none", "-name", name, "-qmp", f"unix:{self.root}/{name}.qmp,server=on,wait=off"]
        for i in range(1, DISKS_EACH + 1):
            argv += ["-drive", f"if=none,format=raw,file={device}p{i}"]
            os.symlink(f"{device}p{i}", f"{self.root}{device}p{i}")
        self.addCleanup(self.enterContext(subprocess.Popen(argv, preexec_fn=die_with_parent)).kill)

    def percent(self, what, count, pause, request=lambda: None):
        used, begin = cpu_seconds(self.d.pid), time.monotonic()
        for _ in range(count):
            request()
            time.sleep(pause)
        percent = 100 * (cpu_seconds(self.d.pid) - used) / (time.monotonic() - begin)
        print(f"      {what}: {percent:.2f} % of a processor", flush=True)
        return percent

    def test_500_disks(self):
        for folder in "/dev", "/proc":
            os.makedirs(self.root + folder, exist_ok=True)
        os.symlink("/proc/diskstats", self.root + "/proc/diskstats")
        RecordedSan(self.d)  # a node without a SAN would take no samples at all
        for n in range(GUESTS):
            self.start_guest(f"guest{n}")
        wait_until(lambda: sum(row["counted"] for row in self.d.get("/cluster/io")["disks"]) == 500, "all disks show", 120, 2)
        self.percent("during top", 10, 2, lambda: self.d.get("/cluster/io"))
        time.sleep(12)  # a node counts as watched for 10 s
        self.assertLessEqual(self.percent("while nobody watches", 1, 60), 1)
        self.percent("with a scrape every 15 s", 8, 15, lambda: self.d.request("GET", "/metrics", base=""))


if __name__ == "__main__":
    main(namespace=True)
