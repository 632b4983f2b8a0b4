#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The CPU time of the work that handles all guests of a node, with 500 guests and with 5000.

Each ratio divides the time for each guest among 5000 by that among 500. It is 1 if the work grows with the guests, and
10 if it grows with their square. The time is that of storaged, of its workers and helpers, and of the command.
The turns of both sizes are paired in the order of their cost, because storaged's periodic scans of all guests add their time to some turns.
It needs namespaces of its own, so bench.py runs it as a program and reads its lines of JSON.
"""
import concurrent.futures
import json
import os
import resource
import signal
import stat
import time
import unittest
import urllib.parse
import uuid
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from tests.lib.base.harness import BUILD, main, run, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest
from tests.lib.cluster.populated import GuestNode
from tests.lib.guests.libvirtd import Libvirtd, has_libvirt
from tests.lib.ha.hacase import STOPPED_UNITS, HaCase

MANY = int(os.environ.get("GUESTS", "5000"))
FEW = MANY // 10
TARGET = 1.5
TURNS = 5
QUICK_TURNS = 15
LONG_TURNS = 3
PATIENCE_S = 600
QUIET_S = 1.5  # longer than the delay of a background task after an event
TOP_PERIOD_S = 2  # how often `pvesm top` asks
IDLE_S = 60  # the longest period of a scan of the guests
WATCH_S = 12  # includes a listing of the disks, which storaged renews every 10 s
STAND_IN = os.path.join(BUILD, "tests/bench/qemu-system-stand-in")
UNUSED_MAJOR = 240  # reserved for local use

DOMAIN = """<domain type='qemu'><name>guest{vmid}</name><uuid>{uuid}</uuid><memory unit='MiB'>16</memory>
<os><type arch='x86_64' machine='pc'>hvm</type></os><devices><controller type='usb' model='none'/><memballoon model='none'/>
<disk type='file'><driver name='qemu' type='raw'/><source file='{image}'/><target dev='vda'/></disk></devices></domain>
"""


def record(name: str, unit: str, values: list[float], target: float | None = None) -> None:
    print(json.dumps({"name": name, "unit": unit, "values": values, "target": target}), flush=True)


def read_cpu_seconds(pid: int) -> float:
    """Returns the CPU time of a process and of its descendants, whether these have ended or not."""
    try:
        seconds = time.clock_gettime(~pid << 3 | 2)
        ticks_of_ended = Path(f"/proc/{pid}/stat").read_text("ascii").rpartition(")")[2].split()[13:15]
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text("ascii").split()
    except OSError:
        return 0
    seconds += sum(map(int, ticks_of_ended)) / os.sysconf("SC_CLK_TCK")
    return seconds + sum(read_cpu_seconds(int(child)) for child in children)


def for_each(work: Callable[[int], None], vmids: Iterable[int]) -> None:
    """Works on many guests at a time, so that clusterfs stores many files with one commit."""
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(work, vmids))


def get_volume(vmid: int) -> str:
    return f"shared:{vmid}/vm-{vmid}-disk-0.raw"


class Guests:
    """What the kinds of guests have in common: a cluster of one node, with the shared directories `shared` and `other`."""
    n_nodes = 1
    kind = ""
    nodes: list[Any]
    tmp: str
    addCleanup: Callable[..., None]

    def prepare(self) -> None:
        self.node = self.nodes[0]
        self.pve = Path(self.node.pve)
        self.vmids = range(0)
        self.costs: dict[tuple[str, int], list[float]] = {}
        self.processes: list[int] = []
        self.addCleanup(self.end_processes)
        for folder in self.pve / "priv/storaged/leases/shared", Path(self.tmp, "shared"), Path(self.tmp, "other"):
            folder.mkdir(parents=True, exist_ok=True)
        self.storages = "".join(f"dir: {name}\n\tpath {self.tmp}/{name}\n\tcontent images,backup\n\tshared 1\n\n"
                                for name in ("shared", "other"))

    # --- guests
    def add_guests(self, vmids: range) -> None:
        raise NotImplementedError

    def add_image(self, vmid: int) -> str:
        image = Path(self.tmp, "shared/images", get_volume(vmid).partition(":")[2])
        image.parent.mkdir(parents=True)
        with image.open("wb") as file:
            file.truncate(1 << 20)
        return str(image)

    def add_lease(self, vmid: int) -> None:
        volume = get_volume(vmid)
        lease = {"volume": volume, "node": "n1", "mode": "exclusive", "since": 1700000000, "generation": 1700000000000000}
        name = urllib.parse.quote(volume.partition(":")[2], safe="")
        (self.pve / "priv/storaged/leases/shared" / name).write_text(json.dumps(lease), "ascii")

    def start_process(self, vmid: int, *disks: str) -> None:
        monitor = Path(self.node.root, f"run/qemu-server/{vmid}.qmp")
        monitor.parent.mkdir(parents=True, exist_ok=True)
        argv = [STAND_IN, "-qmp", f"unix:{monitor},server=on,wait=off"]
        for disk in disks:
            argv += ["-drive", f"file={disk}"]
        self.processes.append(os.posix_spawn(STAND_IN, argv, {}))

    def end_processes(self) -> None:
        for pid in self.processes:
            os.kill(pid, signal.SIGKILL)
        for pid in self.processes:
            os.waitpid(pid, 0)

    # --- measuring
    def ask(self, path: str) -> Any:
        reply = self.node.d.request("GET", path, timeout=PATIENCE_S)
        assert reply.status == 200, reply
        return reply.data

    def pvesm(self, *words: str, expected: str = "") -> None:
        result = self.node.d.pvesm(*words, check=False, timeout=PATIENCE_S)
        assert result.rc in (0, 1) and expected in result.out, result  # 1: a plan or a report has found something to say

    def run_doctor(self, expected: str) -> None:
        """Expects the code of a finding that needs all guests. A doctor that gives up early would seem to grow slowly."""
        result = self.node.d.pvesm("doctor", "--output-format", "json", check=False, timeout=PATIENCE_S)
        codes = {row["code"] for row in json.loads(result.out)}
        assert expected in codes and not codes & {"CHECK_FAILED", "LIBVIRT_SILENT"}, result.out[:20000]

    def settle(self) -> None:
        """Waits until storaged has had no job for a while."""
        deadline, busy = time.monotonic() + PATIENCE_S, time.monotonic()
        while time.monotonic() < busy + QUIET_S:
            jobs = self.ask("/nodes/n1/workers")["jobs"]
            assert time.monotonic() < deadline, jobs[:10]
            if any(not self.is_routine(job["name"]) for job in jobs):
                busy = time.monotonic()
            time.sleep(0.1)

    @staticmethod
    def is_routine(job: str) -> bool:
        return job.startswith(("sample ", "ha presence"))

    def read_cpu_ms(self) -> float:
        commands = resource.getrusage(resource.RUSAGE_CHILDREN)
        return 1000 * (read_cpu_seconds(self.node.d.pid) + commands.ru_utime + commands.ru_stime)

    def measure(self, what: str, work: Callable[[], Any], turns: int = TURNS) -> None:
        values = []
        self.settle()
        for _ in range(turns):
            before = self.read_cpu_ms()
            work()
            values.append(self.read_cpu_ms() - before)
        self.note(what, values)

    def note(self, what: str, values: list[float]) -> None:
        self.costs[what, len(self.vmids)] = values
        record(f"{self.kind}: {what}, {len(self.vmids)} guests", "CPU ms", values)
        if len(self.vmids) == MANY:
            ratios = [(many / MANY) / (few / FEW) for many, few in zip(sorted(values), sorted(self.costs[what, FEW]), strict=True)]
            record(f"{self.kind}: {what}, for each guest, {MANY} / {FEW}", "", ratios, TARGET)

    def measure_command(self, *words: str, expected: str = "", turns: int = TURNS) -> None:
        self.measure(" ".join(word for word in words if not word.startswith("-")), lambda: self.pvesm(*words, expected=expected), turns)

    def watch_top(self) -> None:
        begun = time.monotonic()
        for elapsed in range(TOP_PERIOD_S, WATCH_S + 1, TOP_PERIOD_S):
            self.pvesm("top", "--once")
            time.sleep(max(0, begun + elapsed - time.monotonic()))

    def change_config(self) -> None:
        """A change of storage.cfg wakes most background tasks."""
        (self.pve / "storage.cfg").write_text(f"# {uuid.uuid4()}\n{self.storages}", "ascii")
        self.settle()

    def wake_monitor(self) -> None:
        (self.pve / "priv/storaged/notifications.cfg").write_text(f"# {uuid.uuid4()}\n", "ascii")
        self.settle()

    def write_report(self) -> None:
        archive = Path(self.tmp, "report.tar.gz")
        self.pvesm("report", str(archive), "--timeout", "300")
        archive.unlink()

    def scrape(self) -> bytes:
        reply = self.node.d.request("GET", "/metrics", base="", timeout=PATIENCE_S)
        assert reply.status == 200, reply
        return bytes(reply.body)

    def measure_all(self) -> None:
        raise NotImplementedError

    def test_growth(self) -> None:
        (self.pve / "storage.cfg").write_text(self.storages, "ascii")
        for size in FEW, MANY:
            added = range(1000 + len(self.vmids), 1000 + size)
            self.vmids = range(1000, 1000 + size)
            self.add_guests(added)
            self.node.start()
            self.measure_all()
            self.node.d.stop()


class ProxmoxGuests(Guests, ClusterfsTest):  # type: ignore[misc]
    """Each guest runs, and has a leased image and a block device. The devices' counters are a file."""
    kind = "Proxmox VE"
    node_class = GuestNode

    def setUp(self) -> None:
        super().setUp()
        self.nodes[0].start_fs()
        wait_until(self.nodes[0].is_writable, "clusterfs is quorate", 60)
        self.prepare()
        self.storages += "lvm: san\n\tvgname bench\n\tcontent images\n"
        root = Path(self.node.root)
        for folder in self.pve / "priv/storaged/managed", self.pve / "nodes/n1/qemu-server", root / "dev/bench", root / "proc":
            folder.mkdir(parents=True, exist_ok=True)
        (self.pve / "priv/storaged/managed/shared").touch()

    def add_guest(self, vmid: int) -> None:
        device = f"/dev/bench/vm-{vmid}-disk-1"
        os.mknod(self.node.root + device, stat.S_IFBLK, os.makedev(UNUSED_MAJOR, vmid))
        (self.pve / f"nodes/n1/qemu-server/{vmid}.conf").write_text(
            f"memory: 8192\nname: guest{vmid}\nscsi0: {get_volume(vmid)},size=1M\nscsi1: san:vm-{vmid}-disk-1,size=1M\n", "ascii")
        self.add_lease(vmid)
        self.start_process(vmid, self.add_image(vmid), device)

    def add_guests(self, vmids: range) -> None:
        for_each(self.add_guest, vmids)
        lines = [f"{UNUSED_MAJOR} {vmid} dm-{vmid}{' 1' * 17}\n" for vmid in self.vmids]
        Path(self.node.root, "proc/diskstats").write_text("".join(lines), "ascii")

    def measure_all(self) -> None:
        self.measure("doctor", lambda: self.run_doctor("GUESTS"))
        self.measure(f"idle for {IDLE_S} s", lambda: time.sleep(IDLE_S), 1)
        self.measure_command("guest", "list", expected=get_volume(self.vmids[-1]))
        self.measure("a change of storage.cfg", self.change_config)
        self.measure("report", self.write_report, LONG_TURNS)
        self.measure("the plan of a drain", lambda: self.pvesm("drain", "shared", "other", "--dry-run", expected=get_volume(1000)))
        wait_until(lambda: f'guest="{self.vmids[-1]}"'.encode() in self.scrape(), "the metrics have the disks", PATIENCE_S, 1)
        self.measure("metrics", self.scrape, QUICK_TURNS)
        wait_until(lambda: sum(row["counted"] for row in self.ask("/cluster/io")["disks"]) == len(self.vmids), "top has all disks", PATIENCE_S, 1)
        self.measure(f"top for {WATCH_S} s", self.watch_top, LONG_TURNS)


class OneDisk(ProxmoxGuests):
    """The commands that change one disk among the running guests. BASELINE in the environment names another build to compare with."""

    def measure_commands(self, build: str) -> dict[str, list[float]]:
        volume, moved = "shared:900/vm-900-disk-0.qcow2", "other:900/vm-900-disk-0.qcow2"
        commands = {"resize": ("resize", volume, "8M"), "snapshot add": ("snapshot", "add", volume, "first"),
                    "move": ("move", volume, "other", "--delete", "1"), "free": ("free", moved)}
        costs: dict[str, list[float]] = {name: [] for name in commands}
        self.node.start(build=build, env={"STORAGED_FAULTS": "resume.look=error:5"})  # leaves out the scan for paused guests
        self.settle()
        for _ in range(LONG_TURNS):
            self.node.d.alloc("shared", 900, size="4096", format="qcow2")
            for name, words in commands.items():
                before = self.read_cpu_ms()
                self.node.d.pvesm(*words, timeout=PATIENCE_S)
                costs[name].append(self.read_cpu_ms() - before)
        self.node.d.stop(PATIENCE_S)
        return costs

    def test_growth(self) -> None:
        (self.pve / "storage.cfg").write_text(self.storages, "ascii")
        self.vmids = range(1000, 1000 + MANY)
        self.add_guests(self.vmids)
        costs = self.measure_commands(BUILD)
        baseline = self.measure_commands(os.environ["BASELINE"]) if "BASELINE" in os.environ else None
        for name, values in costs.items():
            record(f"{name} of one disk, {MANY} guests", "CPU ms", values)
            if baseline:
                record("  the baseline", "CPU ms", baseline[name])
                record(f"  {name}, relative to the baseline", "", [a / b for a, b in zip(sorted(values), sorted(baseline[name]))], 0.5)


@unittest.skipUnless(has_libvirt(), "needs root and libvirtd")
class LibvirtGuests(Guests, ClusterfsTest):  # type: ignore[misc]
    """Each guest is defined in a real libvirtd, and is stopped. It has an image, and the manifest of a recent backup."""
    kind = "libvirt"

    def setUp(self) -> None:
        super().setUp()
        self.nodes[0].start_fs()
        wait_until(self.nodes[0].is_writable, "clusterfs is quorate", 60)
        self.prepare()
        self.libvirtd = Libvirtd(self.node.root, 1)
        self.addCleanup(self.stop_libvirtd)
        Path(self.node.root, "etc/libvirt/qemu").mkdir()
        Path(self.node.root, "proc").mkdir()
        Path(self.node.root, "proc/diskstats").touch()

    def stop_libvirtd(self) -> None:
        if self.libvirtd.process:
            self.libvirtd.stop()

    def add_guests(self, vmids: range) -> None:
        self.stop_libvirtd()
        Path(self.tmp, "other/dump").mkdir(exist_ok=True)
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        for vmid in vmids:
            Path(self.tmp, f"other/dump/backup-guest{vmid}-{now}-{uuid.UUID(int=vmid)}.json").write_text("{}", "ascii")
            definition = DOMAIN.format(vmid=vmid, uuid=uuid.UUID(int=vmid), image=self.add_image(vmid))
            Path(self.node.root, f"etc/libvirt/qemu/guest{vmid}.xml").write_text(definition, "ascii")
        Path(self.node.root, "run/storaged").mkdir(exist_ok=True)
        self.libvirtd.start()

    def measure_all(self) -> None:
        self.measure("doctor", lambda: self.run_doctor("GUESTS"))
        self.measure_command("guest", "list", expected=get_volume(self.vmids[-1]))
        self.measure("a change of storage.cfg", self.change_config)
        self.pvesm("backup-job", "add", "year", "--schedule", "*-01-01", "--storage", "other", "--all", "1")
        self.measure("a round of the backup schedule", self.wake_scheduler)
        assert [row["state"] for row in self.ask("/cluster/backup-info/guests")] == ["current"] * len(self.vmids)
        self.pvesm("backup-job", "remove", "year")
        self.measure(f"top for {WATCH_S} s", self.watch_top, LONG_TURNS)

    def wake_scheduler(self) -> None:
        self.pvesm("backup-job", "set", "year", "--comment", str(uuid.uuid4()))
        self.settle()


class HaGuests(Guests, HaCase):  # type: ignore[misc]
    """Each guest is a stopped unit under HA, and has an image."""
    kind = "HA"
    watchdog_s = 60

    def setUp(self) -> None:
        super().setUp()
        self.prepare()
        self.node.d.stop()
        Path(self.node.root, "etc/storaged/service-control").write_text(STOPPED_UNITS, "ascii")

    def add_guests(self, vmids: range) -> None:
        for vmid in vmids:
            self.add_image(vmid)
        sections = [f"unit: guest{vmid}\n\tstate stopped\n\tvolumes {get_volume(vmid)}\n\n" for vmid in self.vmids]
        self.write_ha("resources.cfg", "".join(sections))

    def are_all_adopted(self) -> bool:
        rows = self.ask("/cluster/ha/status/current")
        return sum(row["type"] == "service" and row.get("node") == "n1" for row in rows) == len(self.vmids)

    def wake_manager(self) -> None:
        (self.pve / "datacenter.cfg").write_text(f"# {uuid.uuid4()}\n", "ascii")
        self.settle()

    def ha_manager(self, command: str) -> None:
        result = run(os.path.join(BUILD, "ha-manager"), command, check=False, env=self.node.d.env, timeout=PATIENCE_S)
        assert f"unit:guest{self.vmids[-1]}" in result.out, result

    def measure_all(self) -> None:
        wait_until(self.are_all_adopted, "HA has all guests", PATIENCE_S, 3)
        self.measure("ha-manager status", lambda: self.ha_manager("status"), QUICK_TURNS)
        self.measure("ha-manager plan", lambda: self.ha_manager("plan"), QUICK_TURNS)
        self.measure("a round of the manager", self.wake_manager)
        self.measure("a change of storage.cfg", self.change_config)
        self.measure("doctor", lambda: self.run_doctor("HA_READY"))
        self.measure("a round of the health checks", self.wake_monitor)
        self.measure("metrics", self.scrape, QUICK_TURNS)


if __name__ == "__main__":
    main(namespace=True)
