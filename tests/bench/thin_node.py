# SPDX-License-Identifier: GPL-2.0-or-later
"""thin_node.py STEP [WORD…]: the steps of thin_figures.py that run inside the node. Prints the result as JSON."""
import glob
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import time
from typing import Any, Callable

CLUSTER = 128 << 10
DISKS_IN_A_GUEST = 50
EXTENTS = 8  # of a copied disk


def run(command: str) -> None:
    subprocess.run(command.split(), check=True, stdout=subprocess.DEVNULL)


def until(probe: Callable[[], Any], pause: float) -> Any:
    deadline = time.monotonic() + 900
    while not (found := probe()):
        assert time.monotonic() < deadline, "timed out"
        time.sleep(pause)
    return found


class Monitor:
    def __init__(self, path: str) -> None:
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.connect(path)
        self.lines = self.socket.makefile("r")
        self.events: dict[str, float] = {}  # when each came last
        self.ask("qmp_capabilities")

    def ask(self, command: str, arguments: Any = None) -> Any:
        self.socket.sendall(json.dumps({"execute": command, "arguments": arguments or {}}).encode())
        while "return" not in (message := json.loads(self.lines.readline())):
            assert "error" not in message, message
            if "event" in message:
                self.events[message["event"]] = message["timestamp"]["seconds"] + message["timestamp"]["microseconds"] / 1e6
        return message["return"]

    def count_thresholds(self) -> int:
        return sum(node["write_threshold"] > 0 for node in self.ask("query-named-block-nodes", {"flat": True}))


def delay(path: str, disk: str, peer: str, rounds: str) -> tuple[list[float], list[float]]:
    """In turns: seconds from QEMU's event to the kernel's larger device, and of an lvextend by hand."""
    monitor, ours, lvextend, at = Monitor(path), [], [], 0
    sectors = os.open(f"/sys/block/{os.path.basename(os.path.realpath(disk))}/size", os.O_RDONLY)
    while len(ours) < int(rounds):
        until(monitor.count_thresholds, 0.2)
        size = os.pread(sectors, 32, 0)
        monitor.events.clear()
        while "BLOCK_WRITE_THRESHOLD" not in monitor.events and os.pread(sectors, 32, 0) == size:
            at += CLUSTER
            monitor.ask("human-monitor-command", {"command-line": f'qemu-io virtio0 "write -q {at} 4k"'})
            time.sleep(0.02)  # a steady rate, so that the threshold stays where it is
        late = time.monotonic() + 2
        until(lambda: os.pread(sectors, 32, 0) != size or (time.monotonic() > late and monitor.count_thresholds()), 0.01)
        if os.pread(sectors, 32, 0) == size:
            continue  # the rate has fallen, so storaged has only raised the threshold
        if "BLOCK_WRITE_THRESHOLD" not in monitor.events:
            continue  # polling came first
        ours.append(time.time() - monitor.events["BLOCK_WRITE_THRESHOLD"])
        until(monitor.count_thresholds, 0.2)
        run("udevadm settle")
        begun = time.monotonic()
        run(f"lvextend -L +16M {peer}")
        lvextend.append(time.monotonic() - begun)
    return ours, lvextend


def release(*paths: str) -> float:
    """Lets the paused guests run. Returns the time at which the first one began."""
    monitors = [Monitor(path) for path in paths]
    begun = time.time()
    for monitor in monitors:
        monitor.socket.sendall(b'{"execute": "cont"}')
    for monitor in monitors:
        monitor.ask("query-status")
    return begun


def multiply(first: str, count: str) -> None:
    """Copies of disk 1, made in one change of the metadata. All disks are active afterwards."""
    backup, numbers = pathlib.Path("/run/group"), range(int(first), int(count))
    run(f"vgcfgbackup -f {backup} ibm")
    text = backup.read_text()
    model = re.findall(r"(?s)\n\t\tvm-300-disk-1\.qcow2 \{.*?\n\t\t\}", text)[0]
    last = int(re.findall(r"pe_count = (\d+)", text)[0])
    copies = ""
    for i in numbers:
        copy = re.sub(r'id = "\w{6}', f'id = "{i:06d}', model.replace("disk-1.", f"disk-{i}."))
        copy = re.sub(r"extent_count = \d+", f"extent_count = {EXTENTS}", copy)
        copies += re.sub(r'"pv0", \d+', f'"pv0", {last - i * EXTENTS}', copy)
    backup.write_text(text.replace(model, model + copies))
    run(f"vgcfgrestore -y -f {backup} ibm")
    start, extent = (int(re.findall(rf"{key} = (\d+)", text)[0]) * 512 for key in ("pe_start", "extent_size"))
    with open(re.findall(r'device = "(.*?)"', text)[0], "r+b") as lun:  # a write to an active volume would make udev scan it again
        lun.seek(start + int(re.findall(r'"pv0", (\d+)', model)[0]) * extent)
        image = lun.read(8 * CLUSTER)
        for i in numbers:
            lun.seek(start + (last - i * EXTENTS) * extent)
            lun.write(image)
        lun.flush()
        os.fsync(lun.fileno())
    run("vgchange -aey -K ibm")
    run("udevadm settle --timeout 900")


def attach(count: str) -> None:
    """Returns when storaged has set a threshold on each disk."""
    firsts = range(0, int(count), DISKS_IN_A_GUEST)
    for first in firsts:
        files = f"/run/idle{first}"
        disks = " ".join(f"-drive if=none,id=d{i},format=qcow2,cache=none,file=/dev/ibm/vm-300-disk-{i}.qcow2 -device scsi-hd,drive=d{i}"
                         for i in range(first, first + DISKS_IN_A_GUEST))
        run(f"qemu-system-x86_64 -accel tcg,tb-size=16 -m 16 -nodefaults -display none -S -daemonize -device virtio-scsi {disks}"
            f" -qmp unix:{files}.ours,server=on,wait=off -qmp unix:{files}.qmp,server=on,wait=off"
            f" -chardev socket,id=storaged-events,path={files}.events,server=on,wait=off -mon storaged-events,mode=control")
    for monitor in (Monitor(f"/run/idle{first}.ours") for first in firsts):
        until(lambda: monitor.count_thresholds() == DISKS_IN_A_GUEST, 2)


def cpu_seconds() -> float:
    """Of storaged's processes, and of their children that have ended."""
    ticks = 0
    for path in glob.glob("/proc/[0-9]*/stat"):
        try:
            name, fields = pathlib.Path(path).read_text().rsplit(")", 1)
        except OSError:
            continue
        ticks += sum(map(int, fields.split()[11:15])) if "(storaged" in name else 0
    return ticks / os.sysconf("SC_CLK_TCK")


def load(seconds: str) -> float:
    """Per cent of a processor."""
    before = cpu_seconds()
    time.sleep(int(seconds))
    return 100 * (cpu_seconds() - before) / int(seconds)


if __name__ == "__main__":
    print(json.dumps(globals()[sys.argv[1]](*sys.argv[2:])))
