# SPDX-License-Identifier: GPL-2.0-or-later
"""Listens to the guests' serial lines (firmware.c). Each QEMU has a connection of its own, whose address tells its node."""
import collections
import contextlib
import dataclasses
import re
import socket
import threading
import time

HOST = "10.77.0.254"
LETTERS = "abcz"  # the disks, by PCI slot
REPORT = re.compile(rb"[\x80-\xff][\x00-\x7f]{6}")
OVERTAKEN = 3  # the last reports of a QEMU can arrive after the first of its successor, but not this many times


def decode(report):
    """(incarnation, round)"""
    return tuple(sum(byte << 7 * i for i, byte in enumerate(report[first::2])) for first in (1, 2))


@dataclasses.dataclass(eq=False)
class Line:
    guest: str
    node: int
    socket: socket.socket
    rest: bytes = b""


class Witness:
    def __init__(self, disks):
        self.disks = disks  # letter -> model.Disk
        self.listeners, self.lines = {}, []
        self.reports = collections.Counter()  # by (guest, letter)
        self.last_node = {}  # by guest
        self.writers = collections.defaultdict(list)  # by letter: the lines, in the order of their turns
        self.complaints = []  # (check, text)
        self.lock = threading.Lock()
        threading.Thread(target=self.listen, daemon=True).start()

    def port_of(self, guest):
        with self.lock:
            if guest not in self.listeners:
                self.listeners[guest] = socket.create_server((HOST, 7200 + len(self.listeners)))
                self.listeners[guest].setblocking(False)
            return self.listeners[guest].getsockname()[1]

    def nodes_of(self, guest):
        """Where it has a QEMU, running or paused."""
        self.catch_up()
        return [line.node for line in self.lines if line.guest == guest]

    def hears(self, guest, letter, rounds, seconds):
        """Waits for that many new rounds. False if the guest does not run, or is paused."""
        self.catch_up()
        goal, end = self.reports[guest, letter] + rounds, time.monotonic() + seconds
        while self.reports[guest, letter] < goal and self.nodes_of(guest) and time.monotonic() < end:
            time.sleep(0.05)
        return self.reports[guest, letter] >= goal

    def let_keep_disks(self, guest, keeps):
        """Tells the guest to ignore requests to give a disk up, or to heed them again."""
        self.catch_up()
        for line in self.lines:
            if line.guest == guest:
                with contextlib.suppress(OSError):  # its QEMU has ended
                    line.socket.send(bytes([keeps]))

    def forget_node(self, n):
        """A node without power closes no connection."""
        self.catch_up()
        with self.lock:
            self.lines = [line for line in self.lines if line.node != n]

    def listen(self):
        while True:
            time.sleep(0.1)  # a serial line sends single bytes, and waking for each would cost more than the guest does
            self.catch_up()

    def catch_up(self):
        with self.lock:
            for guest, listener in self.listeners.items():
                try:
                    connection, (address, _) = listener.accept()
                except BlockingIOError:
                    continue
                self.lines.append(Line(guest, int(address.rpartition(".")[2]), connection))
            self.lines = [line for line in self.lines if self.read(line)]

    def read(self, line):
        """False at its end."""
        try:
            while data := line.socket.recv(65536, socket.MSG_DONTWAIT):
                data = line.rest + data
                line.rest = data[-6:]
                for report in REPORT.findall(data):
                    self.note(line, LETTERS[report[0] & 3], *decode(report), has_failed=report[0] & 0x40)
        except BlockingIOError:
            return True
        except ConnectionError:  # its node has lost its power
            pass
        line.socket.close()
        return False

    def note(self, line, letter, incarnation, number, has_failed):
        if has_failed:
            self.complaints.append(("no-io-error", f"{line.guest} on n{line.node} got an I/O error from disk {letter}"))
            return
        turns = self.writers[letter]
        if turns[-1:] != [line]:
            if turns.count(line) == OVERTAKEN:
                self.complaints.append(("one-writer", f"{line.guest} on n{line.node} and {turns[-1].guest} on n{turns[-1].node} "
                                                      f"both write to disk {letter}"))
            turns.append(line)
        if disk := self.disks.get(letter):
            disk.confirm(incarnation, number)
        self.last_node[line.guest] = line.node
        self.reports[line.guest, letter] += 1
