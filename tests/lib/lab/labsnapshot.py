# SPDX-License-Identifier: GPL-2.0-or-later
"""Guests that write to thin disks while their snapshots change, and read back what they wrote (tests/lab/filler.S)."""
import json
import os
import random
import re
import struct

from tests.lib.base.harness import seed, wait_until
from tests.lib.lab.labcase import scaled
from tests.lib.lab.labthin import CLUSTER, PATIENCE, Filler, ThinCase

ADDING = ["snap.parked", "lvm.snapshot.prepared", "lvm.snapshot.renamed", "snap.named", "snap.added", "snap.switched"]
MERGING = ["merge.extended", "merge.started", "merge.pending", "merge.dismissed", "merge.bypassed", "lvm.replace.decided", "merge.removed"]


def some(points):
    """All of them in a soak run."""
    return sorted(random.Random(seed()).sample(points, scaled(len(points))), key=points.index)


class Drive(Filler):
    """Plain QEMU with -drive. It writes to its first disk until it is ended."""

    def __init__(self, test, volumes, ticks=5, traces=()):
        """`traces`: the events of QEMU that go into its log."""
        super().__init__(test, volumes[0], 1000, ticks=ticks)
        self.trace_options = [word for event in traces for word in ("-trace", event)]
        self.volumes, self.disks = volumes, ["/dev/" + v.replace(":", "/") for v in volumes]

    def describe(self, i, disk):
        return f"-drive if=virtio,index={i},format=qcow2,cache=none,file={disk}"

    def launch(self, n, more=""):
        disks = " ".join(self.describe(i, disk) for i, disk in enumerate(self.disks))
        if self.trace_options:
            more += f" -msg timestamp=on -D /run/{self.name}.trace " + " ".join(self.trace_options)
        self.test.run_on(n, "".join(f"pvesm activate {v}; " for v in self.volumes) +
                         f"qemu-system-x86_64 -M pc -accel tcg,tb-size=16 -m 16 -nodefaults -display none -boot a -name {self.name} {disks}"
                         f" -drive if=floppy,format=raw,readonly=on,file=/share/{self.name}.img"
                         f" -chardev file,id=line,append=on,path=/share/{self.name}.serial -serial chardev:line"
                         f" -qmp unix:/run/{self.name}.qmp,server=on,wait=off -qmp unix:/run/{self.name}.storaged,server=on,wait=off"
                         f" -pidfile /run/{self.name}.pid -daemonize {more}")

    def start(self, n, more=""):
        self.launch(n, more)
        self.n = n
        self.writes_on()

    def written(self):
        return max(disk["stats"]["wr_operations"] for disk in self.qmp("query-blockstats"))

    def writes_on(self):
        before = self.written()
        wait_until(lambda: self.written() > before, f"{self.name} writes", PATIENCE, 0.2)
        self.test.assertEqual(self.said(), "", "the guest saw errors or wrong data")
        return before

    def freeze(self):
        """Pauses it, which flushes its disks. Returns its last number."""
        self.qmp("stop")
        return self.written()

    def kill(self, waits=True):
        self.test.on(self.n, f"pid=$(cat /run/{self.name}.pid) && kill -9 $pid && while test -e /proc/$pid/fd/0; do sleep 0.1; done")

    def count(self, snapshot=None):
        """The numbers in the first disk, or in its snapshot, which must be 1 to N."""
        path = self.disk.replace("/vm-", "/snap_vm-").replace(".qcow2", f"_{snapshot}.qcow2") if snapshot else self.disk
        copy = self.share / f"{self.name}.raw"
        self.test.run_on(self.n, f"qemu-img convert -U -T none {path} /share/{copy.name}")
        with copy.open("rb") as f:
            sectors = [os.pread(f.fileno(), 512, n * CLUSTER) for n in range(1, self.last + 1)]
        copy.unlink()
        count = sum(map(any, sectors))
        self.test.assertEqual([n for n in range(1, count + 1) if sectors[n - 1] != struct.pack("<I", n) * 128], [], f"lost numbers in {path}")
        return count


class Blockdev(Drive):
    def describe(self, i, disk):
        return (f"-blockdev host_device,node-name=file{i},cache.direct=on,filename={disk} -blockdev qcow2,node-name=disk{i},file=file{i}"
                f" -device virtio-blk,drive=disk{i}")


class Domain(Drive):
    DRIVER = ""

    def __init__(self, test, volumes, **options):
        super().__init__(test, volumes, **options)
        arguments = "".join(f"<qemu:arg value='{word}'/>" for word in self.trace_options)
        disks = "".join(f"<disk type='block'><driver type='qcow2' cache='none' {self.DRIVER}/>"
                        f"<source dev='{disk}'/><target dev='vd{letter}'/></disk>"
                        for letter, disk in zip("ab", self.disks))
        (self.share / f"{self.name}.xml").write_text(
            f"<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'><name>{self.name}</name><memory unit='MiB'>16</memory>"
            f"<os><type arch='x86_64' machine='pc'>hvm</type><boot dev='hd'/></os><features><acpi/></features><devices>{disks}"
            f"<serial type='file'><source path='/share/{self.name}.serial' append='on'/></serial>"
            f"<controller type='usb' model='none'/><memballoon model='none'/></devices><qemu:commandline>{arguments}</qemu:commandline></domain>")
        test.run_on(1, f"pvesm activate {self.volume}; qemu-io -c 'write -s /share/{self.name}.img 0 512' {self.disk};"
                       f" virsh define /share/{self.name}.xml")

    def virsh(self, command, more=""):
        return self.test.run_on(self.n or 1, f"virsh {command} {self.name} {more}")

    def launch(self, n, more=""):
        self.test.run_on(n, f"virsh start {self.name}")

    def said(self):
        """It finds its boot sector in the place of number 0, which it reads three times after a start."""
        return super().said().removeprefix("X" * 3)

    def start(self, n, more=""):
        (self.share / f"{self.name}.serial").write_bytes(b"")
        super().start(n, more)

    def written(self):
        return int(self.virsh("domblkstat", "vda | grep wr_req").split()[-1])

    def state(self):
        return {"running": "running", "paused (I/O error)": "io-error"}.get(re.sub(r" \((unpaused|booted)\)", "", self.virsh("domstate", "--reason")))

    def source(self, more=""):
        """The path of its first disk; with `--inactive`, in the stored definition."""
        return self.virsh("domblklist", more).partition(" vda ")[2].split()[0]

    def assert_on_its_volume(self):
        """It runs on the volume's top layer, and libvirt would record an overlay in its definition."""
        self.test.run_on(self.n, f"test {self.source()} -ef {self.disk}")
        wait_until(lambda: self.source("--inactive") == self.source(), "the definition follows the guest", PATIENCE, 1)

    def assert_definition_returns(self, stored):
        wait_until(lambda: self.virsh("dumpxml", "--inactive") == stored, "the stopped guest has its old definition", PATIENCE, 1)

    def freeze(self):
        self.virsh("suspend")
        return self.written()

    def kill(self, waits=True):
        self.test.on(self.n, f"kill -9 $(cat /run/libvirt/qemu/{self.name}.pid)")
        wait_until(lambda: not waits or self.virsh("domstate") == "shut off", f"{self.name} has ended", PATIENCE, 0.2)


class Started(Domain):
    """storaged starts it, and so on links."""

    def launch(self, n, more=""):
        self.test.run_on(n, f"pvesm guest start {self.name}")


class SnapshotCase(ThinCase):
    KIND = "sn"
    UP = ("--nodes", "1", "--luns", "1", "--size", "8192", "--lock", "none", "--storaged")
    STEP = 256
    vmid = 100

    def guest(self, kind, disks=1, n=1):
        if issubclass(kind, Domain) and self.on(1, "test -S /run/libvirt/libvirt-sock")[0] != 0:
            self.assertEqual(self.command("libvirt").returncode, 0)
        SnapshotCase.vmid += 1
        guest = kind(self, [self.alloc(1, self.vmid, "1G") for _ in range(disks)])
        self.addCleanup(self.remove_guest, guest)
        guest.start(n)
        return guest

    def remove_guest(self, guest):
        guest.kill()
        self.on(guest.n, f"virsh undefine {guest.name}")
        self.wait_settled(guest.n)
        self.run_on(guest.n, "; ".join(f"pvesm free {v} --force" for v in guest.volumes))

    def add_files(self):
        self.run_on(1, "test -d /mnt/files || { lvcreate -qy -n files -L 1G ibm; mke2fs -qt ext4 /dev/ibm/files; mkdir /mnt/files;"
                       " mount /dev/ibm/files /mnt/files; pvesm add dir files --path /mnt/files --content images; }")
        return "files"

    def snapshot(self, guest, action, name):
        return self.run_on(1, f"pvesm guest snapshot {action} {guest.name} {name}")

    def chain(self, guest, disk=0):
        """The snapshots that the headers name, newest first. Anything but a bare name shows."""
        images = json.loads(self.run_on(guest.n, f"qemu-img info -U --backing-chain --output=json {guest.disks[disk]}"))
        prefix = "snap_" + os.path.basename(guest.disks[disk]).removesuffix(".qcow2") + "_"
        return [image["backing-filename"].removeprefix(prefix).removesuffix(".qcow2") for image in images[:-1]]

    def layers(self, guest):
        return [name for name in self.lv_sizes(guest.n) if f"vm-{guest.name.removeprefix('filler')}-" in name]

    def wait_settled(self, n=1):
        wait_until(lambda: self.on(n, "ls /var/lib/storaged/snapshots/*.json")[0] != 0, "the journal is gone", PATIENCE, 1)

    def stop_and_check(self, guest):
        guest.writes_on()
        written = guest.freeze()
        guest.kill()
        self.run_on(guest.n, f"pvesm activate {guest.volume}; qemu-img check -q {guest.disk} || test $? = 3")
        self.assertGreaterEqual(guest.count(), written)

    def restart_storaged(self, faults="", n=1):
        self.on(n, "pid=$(cat /run/storaged.pid); kill -9 $pid; while test -e /proc/$pid/fd/0; do sleep 0.1; done")
        self.run_on(n, f"STORAGED_FAULTS='{faults}' /share/node/storaged-up")

    def stop_at(self, point, command, n=1):
        """Returns the process that has stopped there: storaged, or one of its children."""
        self.restart_storaged(f"{point}=stop", n)
        self.run_on(n, f"setsid {command} > /run/command.log 2>&1 < /dev/null &")
        return self.run_on(n, "pid=$(cat /run/storaged.pid); until pgrep --session $pid --runstates T || pgrep --parent $pid --runstates T;"
                              " do sleep 1.5; done")

    def die_at(self, point, command):
        self.run_on(1, f"kill -9 $(cat /run/storaged.pid) {self.stop_at(point, command)} || true")
        self.tell("during", f"killed at {point}")
