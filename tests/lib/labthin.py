# SPDX-License-Identifier: GPL-2.0-or-later
"""A lab with the thin storage ibm, and a guest that fills its disk (tests/lab/filler.S)."""
import json
import os
import pathlib
import struct

from harness import wait_until
from labcase import LabCase
from labguest import GUEST
from lablvm import LvmWords
from labkit import node, san

MIB = 1 << 20
CLUSTER = 128 << 10
PATIENCE = 300


class ThinCase(LvmWords, LabCase):
    """One node without locks; a subclass may set UP and LOCKING."""
    KIND = "th"
    UP = ("--nodes", "1", "--luns", "1", "--size", "2048", "--lock", "none", "--storaged")
    LOCKING = "none"
    STEP = 16  # MiB

    def setUp(self):
        if self.on(1, "grep -q 'lvm: ibm' /etc/pve/storage.cfg")[0] != 0:
            nodes = tuple(node.all_of(self.lab))
            self.on_lun(1, nodes, f"pvesm lun create-vg {os.path.basename(san.device(1))} --vgname ibm --locking {self.LOCKING}")
            self.run_on(1, f"pvesm add lvm ibm --vgname ibm --shared {int(len(nodes) > 1)} --thin 1 --thin-step {self.STEP}")

    def run_on(self, n, script):
        return self.must(n, "set -e; " + script, timeout=PATIENCE)

    def lv_sizes(self, n=1):
        """{name: bytes}, from LVM's metadata."""
        rows = self.run_on(n, "lvs --noheadings --nosuffix --units b -o lv_name,lv_size ibm").splitlines()
        return {name: int(size) for name, size in map(str.split, rows)}

    def device_size(self, n, volume):
        return int(self.run_on(n, f"blockdev --getsize64 /dev/ibm/{volume.split(':')[1]}"))


class Filler:
    """Makes its image grow by `mib`, at up to 2.25 MiB/s times `burst`. The caller activates the volume."""

    def __init__(self, test, volume, mib, burst=1, options="", has_events=False):
        self.test, self.volume, self.n = test, volume, 0
        self.name, self.disk = "filler" + volume.split("-")[1], "/dev/" + volume.replace(":", "/")
        self.last, self.options, self.has_events = mib * MIB // CLUSTER, options, has_events
        self.share = pathlib.Path(test.lab.share)
        sector = bytearray((self.share / "filler.img").read_bytes())
        struct.pack_into("<IH", sector, 502, self.last, burst)
        (self.share / f"{self.name}.img").write_bytes(sector)
        (self.share / f"{self.name}.serial").write_bytes(b"")

    def start(self, n, more=""):
        """`more`: options of QEMU, such as -S or -incoming."""
        run = f"/run/{self.name}"
        if self.has_events:
            more += f" -chardev socket,id=storaged-events,path={run}.events,server=on,wait=off -mon storaged-events,mode=control"
        self.test.run_on(n, f"qemu-system-x86_64 -M pc -accel tcg,tb-size=16 -m 16 -nodefaults -display none -boot a -name {self.name}"
                            f" -drive if=floppy,format=raw,readonly=on,file=/share/{self.name}.img"
                            f" -drive if=virtio,format=qcow2,cache=none,discard=unmap,file={self.disk}{self.options}"
                            f" -chardev file,id=line,append=on,path=/share/{self.name}.serial -serial chardev:line"
                            f" -qmp unix:{run}.qmp,server=on,wait=off -trace runstate_set -D {run}.log -pidfile {run}.pid -daemonize {more}")
        self.n = self.n or n

    def qmp(self, command, n=0, **arguments):
        return json.loads(self.test.run_on(n or self.n, f"{GUEST} qmp {self.name} {command} {node.quote(json.dumps(arguments))}"))

    def state(self):
        return self.qmp("query-status")["status"]

    def wait_state(self, state):
        wait_until(lambda: self.state() == state, f"{self.name} is {state}", PATIENCE, 0.5)

    def pauses(self):
        """How often an error of the disk has paused it on its present node."""
        return sum(line.endswith("(io-error)") for line in self.test.run_on(self.n, f"cat /run/{self.name}.log").splitlines())

    def said(self):
        return (self.share / f"{self.name}.serial").read_text()

    def wait_done(self):
        self.test.assertEqual(wait_until(self.said, f"{self.name} writes its last number", PATIENCE, 0.1), ".")

    def end(self, n=0):
        self.test.run_on(n or self.n, f"{GUEST} end {self.name}")

    def numbers(self):
        """How many the volume has, which must be 1 to N without a gap. It is active, and the guest has ended."""
        copy = self.share / f"{self.name}.raw"
        self.test.run_on(self.n, f"qemu-img check -q -T none {self.disk} || test $? = 3; qemu-img convert -T none --image-opts "
                                 f"driver=raw,size={(self.last + 1) * CLUSTER},file.driver=qcow2,file.file.filename={self.disk} /share/{copy.name}")
        with copy.open("rb") as f:
            sectors = [os.pread(f.fileno(), 512, n * CLUSTER) for n in range(1, self.last + 1)]
        copy.unlink()
        count = sum(map(any, sectors))
        self.test.assertEqual([n for n in range(1, count + 1) if sectors[n - 1] != struct.pack("<I", n) * 128], [], "lost or torn numbers")
        return count

    def finish(self):
        """Waits for its last number, ends it, and finds them all."""
        self.wait_done()
        self.end()
        self.test.assertEqual(self.numbers(), self.last)
