# SPDX-License-Identifier: GPL-2.0-or-later
"""A QEMU guest on a lab's node that counts on its disk all the time, and can migrate live (tests/lab/node/guest)."""
import json
import os
import pathlib
import random
import struct

from tests.lab.labkit import node

GUEST = "/share/node/guest"
SIZE, BLOCK = 32 << 20, 512
PATIENCE = 900


class Counter:
    """The guest; its disk is a block device that the caller has made active on the node."""

    def __init__(self, lab, name, disk, port=4444):
        self.lab, self.name, self.disk, self.port = lab, name, disk, port
        self.n = 0  # the node it runs on

    def _guest(self, n, *words, seconds=120):
        return node.must(self.lab, n, f"GUEST_PACED=1 {GUEST} {' '.join(map(node.quote, words))}", timeout=seconds).strip()

    def start(self, n):
        self._guest(n, "start", self.name, self.disk)
        self.n = n

    def wait_incoming(self, n):
        """QEMU on the target, waiting for the guest."""
        self._guest(n, "start", self.name, self.disk, self.port)

    def qmp(self, n, command, **arguments):
        return json.loads(self._guest(n, "qmp", self.name, command, json.dumps(arguments)))

    def migrate(self, to, seconds=180):
        """Moves the running guest; gives the milliseconds it stood still. The source's QEMU is ended afterwards."""
        moved = json.loads(self._guest(self.n, "move", self.name, f"10.77.1.{to}", self.port, seconds=seconds))
        self.n = to
        return moved["downtime"]

    def is_running(self, n):
        status, out, _err = node.execute(self.lab, n, f"{GUEST} qmp {self.name} query-status")
        return status == 0 and json.loads(out).get("status") == "running"

    def end(self, n):
        """Ends QEMU there and waits until it is gone."""
        self._guest(n, "end", self.name)

    def count(self, n):
        return int(self._guest(n, "count", self.disk))

    def moves(self, n, _when):
        """Waits until it has written some more."""
        self._guest(n, "counts", self.name, self.disk)

    def damage(self, n):
        """What is wrong on the disk of a guest that has ended: the last 64 numbers must be there, each whole, each in its place."""
        return json.loads(node.execute(self.lab, n, f"{GUEST} damage {self.disk}", timeout=60)[1])


class Guest:
    """A guest with a configuration and a volume. It writes each number to a block of its own, so a write that was ever lost is missing at the end."""

    def __init__(self, test, n, vmid, storage, is_file=False, iops=""):
        self.test, self.n, self.name = test, n, f"guest{vmid}"
        self.stream = pathlib.Path(test.lab.share, f"{vmid}-on-{n}.stream")
        self.stream.write_bytes(struct.pack("<Q", SIZE) + self.contents(0))
        self.conf = f"/etc/pve/nodes/n{n}/qemu-server/{vmid}.conf"
        volume = f"{storage}:{vmid}/vm-{vmid}-disk-0.raw" if is_file else f"{storage}:vm-{vmid}-disk-0"
        self.run(f"pvesm import {volume} raw+size /share/{self.stream.name};"
                 f"mkdir -p {os.path.dirname(self.conf)}; echo virtio0: {volume} > {self.conf}; pvesm activate {volume};"
                 f"GUEST_PACED=1 GUEST_UNWRAPPED=1 GUEST_BUS=virtio GUEST_IOPS={iops} {GUEST} start {self.name} \"$(pvesm path {volume})\";"
                 f"{GUEST} writes {self.name}")

    def contents(self, last):
        """The numbers up to `last`, then zeroes, then data that no other disk has."""
        own = random.Random(self.stream.name).randbytes(256 << 10)
        return b"".join(struct.pack("<I", n) * (BLOCK // 4) for n in range(last + 1)).ljust(SIZE - len(own), b"\0") + own

    def run(self, script):
        return self.test.must(self.n, "set -e; " + script, timeout=PATIENCE)

    def volume(self):
        return self.run(f"cat {self.conf}").split()[1].split(",")[0]

    def stop_and_check(self):
        written, *errors = self.run(f"{GUEST} writes {self.name}; {GUEST} end {self.name}; cat /run/{self.name}.serial").split()
        self.test.assertEqual(errors, [], f"{self.name} saw I/O errors")
        volume = self.volume()
        self.stream.unlink()
        self.run(f"pvesm deactivate {volume}; pvesm export {volume} raw+size /share/{self.stream.name}")
        found = self.stream.read_bytes()[8:]
        last = max(n for n in range(SIZE // BLOCK) if struct.unpack_from("<II", found, n * BLOCK) == (n, n))
        self.test.assertGreaterEqual(last, int(written))
        self.test.assertTrue(found == self.contents(last), f"{volume} has lost, torn or foreign blocks")
        return last
