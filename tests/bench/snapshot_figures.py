# SPDX-License-Identifier: GPL-2.0-or-later
"""Snapshots of a running guest with two thin disks, beside `lvcreate` and `virsh` on a second LUN.

Only the guest that is being measured runs. It writes 18 times a second, and QEMU's trace has the time at which each
write ended, and at which the guest was paused and resumed.
"""
import re
import statistics
from typing import Any, Callable, NamedTuple

from tests.bench.copy_figures import Record
from tests.lab.labkit import machine, san
from tests.lib.lab.labsnapshot import Domain, Drive, SnapshotCase, Started
from tests.lib.lab.labthin import GUEST, Filler

EVENTS = ("virtio_blk_req_complete", "runstate_set")
LUNS = ("--nodes", "1", "--luns", "2", "--size", "51200", "--lock", "none", "--storaged", "--memory", "1024M")
MARGIN_SECONDS = 0.5  # the guest writes for this long before and after a command


class Turn(NamedTuple):
    seconds: float
    paused: float  # the longest pause
    stall: float  # the longest time between the ends of two writes


class Peer:
    """A libvirt guest on plain logical volumes, whose overlays are created and merged by hand."""

    def __init__(self, node: "Node", model: Domain) -> None:
        self.node, self.layers, self.count = node, [0], 0
        xml = (model.share / f"{model.name}.xml").read_text().replace(model.name, "peer")
        node.run_on(1, f"vgcreate -q plain {san.device(2)}")
        for letter, disk in zip("ab", model.disks):
            node.run_on(1, f"lvcreate -qy -L 2g -n {letter}0 plain; qemu-img create -q -f qcow2 /dev/plain/{letter}0 1G")
            xml = xml.replace(disk, f"/dev/plain/{letter}0")
        (model.share / "peer.xml").write_text(xml)
        node.run_on(1, f"qemu-io -c 'write -s /share/{model.name}.img 0 512' /dev/plain/a0; virsh create --paused /share/peer.xml")

    def add(self) -> str:
        self.count += 1
        self.layers.append(self.count)
        create = "".join(f"lvcreate -qy -L 256m -n {letter}{self.count} plain; " for letter in "ab")
        disks = " ".join(f"--diskspec vd{letter},stype=block,file=/dev/plain/{letter}{self.count}" for letter in "ab")
        return f"{create} virsh snapshot-create-as peer --disk-only --no-metadata --atomic {disks}"

    def remove_newest(self) -> str:
        return self.merge(self.layers.pop(), "--active --shallow --pivot")

    def remove_oldest(self) -> str:
        child = self.layers.pop(1)
        return self.merge(child, f"--top /dev/plain/LETTER{child} --shallow")

    @staticmethod
    def merge(layer: int, options: str) -> str:
        return "; ".join(f"virsh blockcommit peer vd{letter} {options.replace('LETTER', letter)} --wait; lvremove -qy plain/{letter}{layer}"
                         for letter in "ab")


class Node(SnapshotCase):  # type: ignore[misc]
    KIND = "bs"
    UP: tuple[str, ...] = LUNS
    STEP = 1024

    def traced_guest(self, kind: type) -> Any:
        """Returns a guest that writes as often as it can, and is paused."""
        if issubclass(kind, Domain) and self.on(1, "test -S /run/libvirt/libvirt-sock")[0] != 0:
            self.assertEqual(self.command("libvirt").returncode, 0)
        SnapshotCase.vmid += 1
        guest = kind(self, [self.alloc(1, self.vmid, "1G") for _ in range(2)], ticks=1, traces=EVENTS)
        guest.start(1)
        guest.freeze()
        return guest

    def measure(self, log: str, resume: str, pause: str, command: str) -> Turn:
        times = self.run_on(1, f"{resume} > /dev/null; sleep {MARGIN_SECONDS}; date +%s.%N; {{ {command}; }} > /dev/null; date +%s.%N;"
                               f" sleep {MARGIN_SECONDS}; {pause} > /dev/null; cp {log} /share/trace").split()
        begun, ended = float(times[0]), float(times[-1])
        with open(f"{self.lab.share}/trace", encoding="utf-8") as file:
            events = [(float(time), text) for time, text in re.findall(r"@(\d+\.\d+):(.*)", file.read())]
        events = [(time, text) for time, text in events if begun - MARGIN_SECONDS < time < ended + MARGIN_SECONDS]
        writes = [time for time, text in events if text.startswith(EVENTS[0])]
        states = [(time, text) for time, text in events if text.startswith(EVENTS[1]) and begun < time < ended]
        pauses = [after[0] - before[0] for before, after in zip(states, states[1:]) if before[1].endswith("(paused)")]
        return Turn(ended - begun, max(pauses, default=0), max(after - before for before, after in zip(writes, writes[1:])))

    def measure_domain(self, name: str, command: str) -> Turn:
        return self.measure(f"/var/log/libvirt/qemu/{name}.log", f"virsh resume {name}", f"virsh suspend {name}", command)

    def measure_ours(self, guest: Filler, action: str, snapshot: str) -> Turn:
        command = f"pvesm guest snapshot {action} {guest.name} {snapshot}"
        if isinstance(guest, Domain):
            return self.measure_domain(guest.name, command)
        monitor = f"{GUEST} qmp {guest.name}"
        return self.measure(f"/run/{guest.name}.trace", f"{monitor} cont", f"{monitor} stop", command)


class Confined(Node):
    UP = (*LUNS, "--apparmor")


def report(record: Record, name: str, turns: list[tuple[Turn, Turn]], pause_target: float) -> None:
    ours, peer = zip(*turns)
    record(f"{name}", "s", [turn.seconds for turn in ours])
    record(f"{name}: plain tools", "s", [turn.seconds for turn in peer])
    record(f"{name}: ratio", "", [a.seconds / b.seconds for a, b in turns], 2)
    record(f"{name}: longest pause", "s", [turn.paused for turn in ours], round(pause_target, 2))
    record(f"{name}: longest stall", "s", [turn.stall for turn in ours])
    record(f"{name}: longest stall, plain tools", "s", [turn.stall for turn in peer])


class Series:
    """Changes one guest's snapshots in turns with the peer's."""

    def __init__(self, node: Node, record: Record, guest: Filler, peer: Peer) -> None:
        self.node, self.record, self.guest, self.peer = node, record, guest, peer
        self.names: list[str] = []
        self.lvcreate = self.time_lvcreate()

    def time_lvcreate(self) -> float:
        script = "date +%s.%N; lvcreate -qqy -an -Zn -L4m -n probe plain 2> /dev/null; date +%s.%N; lvremove -qqy plain/probe"
        times = [self.node.run_on(1, script).split() for _ in range(3)]
        return statistics.median(float(ended) - float(begun) for begun, ended in times)

    def turn(self, action: str, snapshot: str, plain: Callable[[], str]) -> tuple[Turn, Turn]:
        return self.node.measure_ours(self.guest, action, snapshot), self.node.measure_domain("peer", plain())

    def add(self) -> tuple[Turn, Turn]:
        self.names.append(f"s{self.peer.count}")
        return self.turn("add", self.names[-1], self.peer.add)

    def add_and_remove(self, name: str, rounds: int) -> None:
        turns = [(self.add(), self.turn("remove", self.names.pop(), self.peer.remove_newest)) for _ in range(rounds)]
        report(self.record, f"{name}, add", [turn[0] for turn in turns], 0)
        report(self.record, f"{name}, remove", [turn[1] for turn in turns], self.lvcreate)

    def with_ten_layers(self, rounds: int) -> None:
        for _ in range(8):
            self.add()
        self.add_and_remove("ten layers", rounds)
        turns = [self.turn("remove", self.names.pop(0), self.peer.remove_oldest) for _ in range(rounds)]
        report(self.record, "ten layers, remove the oldest", turns, self.lvcreate)

    def first_and_later(self, name: str, rounds: int) -> None:
        report(self.record, f"{name}, first add", [self.add()], 0)
        self.turn("remove", self.names.pop(), self.peer.remove_newest)
        if rounds > 0:
            self.add_and_remove(name, rounds)


def measure_plain_node(node: Node, record: Record, rounds: int) -> None:
    guest = node.traced_guest(Started)
    peer = Peer(node, guest)
    series = Series(node, record, guest, peer)
    record("lvcreate", "s", [series.lvcreate])
    series.add_and_remove("libvirt", rounds)
    Series(node, record, node.traced_guest(Domain), peer).first_and_later("started by virsh", 0)
    Series(node, record, node.traced_guest(Drive), peer).first_and_later("plain QEMU", rounds)
    series.with_ten_layers(rounds)


def measure_confined_node(node: Node, record: Record, rounds: int) -> None:
    guest = node.traced_guest(Started)
    Series(node, record, guest, Peer(node, guest)).add_and_remove("AppArmor", rounds)


def figures(b: Any, record: Record) -> None:
    if machine.missing():
        print(f"no lab: {machine.missing()}")
        return
    for kind, measure in (Node, measure_plain_node), (Confined, measure_confined_node):
        kind.setUpClass()
        try:
            node = kind()
            node.setUp()
            measure(node, record, 1 if b.quick else 3)
        finally:
            kind.tearDownClass()
