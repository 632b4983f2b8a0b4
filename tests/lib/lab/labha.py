# SPDX-License-Identifier: GPL-2.0-or-later
"""High availability in the lab: units that run a witness (tests/lab/witness.c), and the host that listens to them."""
import concurrent.futures
import ctypes
import dataclasses
import select
import socket
import threading
import time
from pathlib import Path

from tests.lab.labkit import cluster, net
from tests.lib.base.harness import wait_until
from tests.lib.lab.labfence import ALL, DLM, FenceWords

HOST, PORT = "10.77.0.254", 7100
DOMAIN = "web"
CLONE_NEWNET = 0x40000000


@dataclasses.dataclass
class Copy:
    """One process of a guest. Times are the host's."""
    node: str
    found: int
    first: float
    last: float = 0
    acknowledged: int = 0
    foreign: int = 0
    first_write: float = 0
    last_write: float = 0
    longest_silence: float = 0
    longest_stall: float = 0


class Witness:
    """What the guests have reported: the copies of each, in the order of their starts."""

    def __init__(self):
        self.copies = {}

    def hear(self, report, now):
        name, node, copy, *numbers = report.split()
        found, acknowledged, foreign = map(int, numbers)
        c = self.copies.setdefault(name, {}).setdefault(copy, Copy(node, found, now, now, found))
        if acknowledged > c.acknowledged:
            c.longest_stall = max(c.longest_stall, now - (c.last_write or now))
            c.acknowledged, c.first_write, c.last_write = acknowledged, c.first_write or now, now
        c.longest_silence = max(c.longest_silence, now - c.last)
        c.last, c.foreign = now, foreign

    def hear_domain(self, byte, sender, now, name=DOMAIN):
        """witness.S sends only the lowest byte, and is known by its socket."""
        last = max((c.acknowledged for c in self.of(name)), default=0)
        number = last + (byte - last + 128) % 256 - 128
        self.hear(f"{name} n{sender[0].split('.')[3]} {sender[0]}:{sender[1]} {number} {number} 0", now)

    def listen(self, lab, domains=(DOMAIN,)):
        """The units report to PORT, and the domains to the ports after it."""
        def bind(port):
            with open(f"/run/netns/{lab.netns}", "rb") as f:
                if ctypes.CDLL(None, use_errno=True).setns(f.fileno(), CLONE_NEWNET) != 0:
                    raise OSError(ctypes.get_errno(), "setns")
            s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            s.bind((HOST, port))
            return s

        def receive(units, *others):
            while True:
                for s in select.select([units, *others], [], [])[0]:
                    data, sender = s.recvfrom(256)
                    if s is units:
                        self.hear(data.decode(), time.monotonic())
                    else:
                        self.hear_domain(data[-1], sender, time.monotonic(), domains[others.index(s)])
        with concurrent.futures.ThreadPoolExecutor(1) as thread:  # only this thread enters the lab's network
            threading.Thread(target=receive, args=list(thread.map(bind, range(PORT, PORT + 1 + len(domains)))), daemon=True).start()

    def of(self, name):
        return list(self.copies.get(name, {}).values())

    def writer(self, name, since):
        """The latest copy, if it has written after that time."""
        return next((c for c in self.of(name)[-1:] if c.last_write > since), None)

    def faults(self):
        found = []
        for name in list(self.copies):
            copies = self.of(name)
            found += [f"{name} on {c.node} read {c.foreign} numbers that it had not written" for c in copies if c.foreign]
            for old, new in zip(copies, copies[1:], strict=False):
                if old.last > new.first:
                    found.append(f"{name} ran on {old.node} for {old.last - new.first:.1f} s after its start on {new.node}")
                if old.acknowledged > new.found:
                    found.append(f"{name} wrote {old.acknowledged} on {old.node}, but found {new.found} on {new.node}")
        return found


class HaWords(FenceWords):
    """Mixed into a LabCase with three nodes."""

    def create_dlm_group(self):
        """DLM waits for fences, also after a boot."""
        Path(self.lab.share, "dlm.conf").write_text("enable_fencing=1\nenable_startup_fencing=0\nprotocol=tcp\nfence_all /bin/false\n")
        cluster.on_all(ALL, lambda n: self.must(n, DLM, timeout=120))
        self.create_group("dlm")

    def begin(self, watchdog_s=15):
        type(self).witness, type(self).guests = Witness(), {}
        self.witness.listen(self.lab)
        Path(self.lab.share, "units").mkdir()
        for n in ALL:
            self.must(n, "/share/node/ha-up")
        self.put("cluster.cfg", f"fencing: auto\nwatchdog: /dev/watchdog1\nwatchdog-timeout: {watchdog_s}\nfence-delay: {watchdog_s - 2}\n")

    def put(self, name, text):
        self.must(1, f"cat > /etc/pve/{name}", stdin=text.encode())

    def add_domain(self, n):
        volume = self.alloc(n, 200)
        self.must(n, f"/share/node/domain {DOMAIN} {volume} && virsh start {DOMAIN} && pvesm ha add vm:{DOMAIN}", timeout=300)
        self.guests[DOMAIN] = volume

    def add_guest(self, storage):
        vmid = 100 + len(self.guests)
        said = self.must(1, f"""v=$(pvesm alloc {storage} {vmid} '' 4M | cut -d"'" -f2) && echo $v && pvesm path $v""", timeout=120)
        name, (volume, path) = f"w{vmid}.service", said.split()
        Path(self.lab.share, "units", name).write_text(f"exec /share/bin/witness {name} {path} {HOST} {PORT}\n")
        self.guests[name] = volume

    def place(self, n):
        """All guests run on that node, and may run on any."""
        self.must(1, "mkdir -p /etc/pve/ha")
        self.put("ha/groups.cfg", "group: home\n\tnodes " + ",".join(f"n{m}:{1 + (m == n)}" for m in ALL) + "\n")
        self.put("ha/resources.cfg", "".join(f"unit: {name}\n\tgroup home\n\tvolumes {volume}\n\n" for name, volume in self.guests.items()))
        self.wait_writers(time.monotonic(), lambda node: node == f"n{n}")

    def wait_writers(self, since, is_right, seconds=180):
        def find():
            copies = [self.witness.writer(name, since) for name in self.guests]
            return all(c and is_right(c.node) for c in copies) and copies
        try:
            copies = wait_until(find, "all guests write", seconds, 0.1)
        except AssertionError as e:
            self.fail(f"{e}, counted from {since:.1f}; heard so far: {self.witness.copies}")
        self.assertEqual(self.witness.faults(), [])
        return copies

    def fail_over(self, n, fault):
        """Seconds from the fault on node n until the last guest writes on another."""
        old = self.wait_writers(time.monotonic(), lambda node: node == f"n{n}")
        begun = time.monotonic()
        fault()
        new = self.wait_writers(begun, lambda node: node != f"n{n}")
        seconds = max(c.first_write for c in new) - begun
        self.tell("during", f"the old copies were last heard after {max(c.last for c in old) - begun:.1f} s; "
                            f"all write on {sorted({c.node for c in new})} after {seconds:.1f} s")
        return seconds

    def bring_back(self, n):
        """The node's guests return to it once it has booted and is unfenced."""
        wait_until(lambda: not self.lab.is_running(f"node{n}"), f"n{n} is reset", 120, 0.5)
        net.heal(self.lab)
        self.fault("boot", n)
        wait_until(lambda: '"state":"up"' in self.must(1, f"cat /etc/pve/priv/storaged/ha/nodes/n{n}.json"), f"n{n} is up", 180, 1)
        self.must(1, f"pvesm ha crm-command node-maintenance disable n{n}")  # where it stays after three fences
        self.wait_writers(time.monotonic(), lambda node: node == f"n{n}", 300)
