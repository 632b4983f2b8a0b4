# SPDX-License-Identifier: GPL-2.0-or-later
"""A lab with the thin storage ibm, and a guest that fills its disk (tests/lab/filler.S)."""
import json
import os
import pathlib
import struct

from tests.lab.labkit import cluster, node, san
from tests.lib.base.harness import wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import GUEST
from tests.lib.lab.lablvm import LvmWords

MIB = 1 << 20
CLUSTER = 128 << 10
PATIENCE = 300
NO_GROWTH = "thin.wanted=error:5"  # a fault: the watcher extends nothing


class ThinCase(LvmWords, LabCase):
    """One node without locks; a subclass may set UP and LOCKING."""
    KIND = "th"
    UP = ("--nodes", "1", "--luns", "1", "--size", "2048", "--lock", "none", "--storaged")
    LOCKING = "none"
    STEP = 16  # MiB

    def setUp(self):
        if self.on(1, "grep -q 'lvm: ibm' /etc/pve/storage.cfg")[0] != 0:
            nodes = tuple(node.all_of(self.lab))
            self.on_lun(1, nodes, f"pvesm vg add {os.path.basename(san.device(1))} --vgname ibm --locking {self.LOCKING}")
            is_shared = len(nodes) > 1 or self.LOCKING != "none"
            self.run_on(1, f"pvesm add lvm ibm --vgname ibm --shared {int(is_shared)} --thin 1 --thin-step {self.STEP}")

    def run_on(self, n, script):
        return self.must(n, "set -e; " + script, timeout=PATIENCE)

    def lv_sizes(self, n=1):
        """{name: bytes}, from LVM's metadata."""
        rows = self.run_on(n, "lvs --noheadings --nosuffix --units b -o lv_name,lv_size ibm").splitlines()
        return {name: int(size) for name, size in map(str.split, rows)}

    def device_size(self, n, volume):
        return int(self.run_on(n, f"blockdev --getsize64 /dev/ibm/{volume.split(':')[1]}"))

    def restart(self, n, faults=""):
        """Kills storaged, and starts it with these faults until the test ends."""
        faulty = self.__dict__.setdefault("faulty", {})
        if n not in faulty:
            self.addCleanup(lambda: faulty[n] and self.restart(n))
        faulty[n] = faults
        cluster.restart_storaged(self.lab, n, faults=faults, signal="KILL")

    def filler(self, vmid, mib, size="1T", **options):
        """A guest whose new disk is active on node 1, and is removed when the test ends."""
        guest = Filler(self, self.alloc(1, vmid, size), mib, **options)
        self.addCleanup(lambda: self.run_on(guest.n or 1, f"{GUEST} end {guest.name}; pvesm deactivate {guest.volume}; pvesm free {guest.volume}"))
        self.run_on(1, f"pvesm activate {guest.volume}")
        return guest

    def extensions(self, n, guest):
        """What the log says of them."""
        return self.run_on(n, f"sed -n 's/.*extended thin disk {guest.volume} //p' /run/storaged.log").splitlines()

    def wait_for_problem(self, n, *words):
        def find():
            return [row for row in map(str, json.loads(self.on(n, "pvesm doctor --output-format json")[1])) if all(word in row for word in words)]
        return wait_until(find, f"a problem with {words}", PATIENCE, 2)

    def kill_at_each_step(self, vmid):
        """Each storaged finds the guest paused, or is about to. A worker that is killed is replaced at once."""
        guest = self.filler(vmid, 400, burst=2)
        self.run_on(1, "pvesm guest policy set --auto 0")  # only the watcher resumes it
        self.addCleanup(self.run_on, 1, "pvesm guest policy set --auto 1")
        self.restart(1, "lvm.thin.locked=kill")
        guest.start(1)
        guest.wait_state("io-error")
        for point in ("wanted", "resumed", "refreshed", "armed"):
            self.run_on(1, "f=/run/storaged.pid; ! pkill -KILL -F $f || pidwait -F $f || true;"
                           f"STORAGED_FAULTS=thin.{point}=kill timeout 200 /build/storaged --node n1 2>> /run/storaged.log || test $? = 137")
        before = self.device_size(1, guest.volume)
        self.restart(1, "lvm.thin.extended=kill")
        wait_until(lambda: self.device_size(1, guest.volume) > before, "an extension whose answer is lost", PATIENCE, 1)
        self.restart(1)
        guest.wait_state("running")
        reached = guest.highest_offset() // CLUSTER
        guest.end()
        self.assertIn(guest.said(), ("", "."))
        self.assertGreater(guest.numbers(), reached - 16)  # the image's tables take some clusters

    def fill_the_group(self, vmid, frees=1):
        """`frees`: the node that makes room again."""
        hungry, modest = self.filler(vmid, 128, burst=8), self.filler(vmid + 1, 4)
        free = int(self.run_on(1, "vgs --noheadings --nosuffix --units b -o vg_free ibm")) // MIB
        self.refused(1, f"pvesm alloc ibm 999 '' {free - 28}M --format raw", "32 MiB are reserved for running guests")
        self.run_on(1, f"pvesm alloc ibm 999 vm-999-ballast {free - 32}M --format raw")
        try:
            hungry.start(1)
            self.wait_for_problem(1, "THIN_DISK_STUCK", hungry.volume, "is full")
            wait_until(lambda: hungry.highest_offset() > 64 * MIB, "the guest uses the reserve up", PATIENCE, 1)
            hungry.wait_state("io-error")
            modest.start(1)
            modest.finish()
            self.assertEqual(modest.pauses(), 0)
        finally:
            self.free(frees, "ibm:vm-999-ballast")
        hungry.finish()
        wait_until(lambda: "THIN_DISK" not in self.on(1, "pvesm doctor")[1], "no problem is left", PATIENCE, 2)


class Filler:
    """Makes its image grow by `mib`, at up to 2.25 MiB/s times `burst`. The caller activates the volume."""

    def __init__(self, test, volume, mib, burst=1, options="", has_events=False, clusters=0, ticks=1):
        self.test, self.volume, self.n = test, volume, 0
        self.name, self.disk = "filler" + volume.split("-")[1], "/dev/" + volume.replace(":", "/")
        self.last, self.options, self.has_events = mib * MIB // CLUSTER, options, has_events
        self.share = pathlib.Path(test.lab.share)
        sector = bytearray((self.share / "filler.img").read_bytes())
        struct.pack_into("<IHBB", sector, 502, self.last, burst, clusters, ticks)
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

    def domain(self, driver="", cache=""):
        """The same guest for libvirt: the path of its definition. `driver` has more attributes of its disk, and `cache` its <metadata_cache>."""
        (self.share / f"{self.name}.xml").write_text(f"""<domain type='qemu'>
            <name>{self.name}</name><memory unit='MiB'>16</memory>
            <os><type arch='x86_64' machine='pc'>hvm</type><boot dev='fd'/><boot dev='hd'/></os>
            <devices>
              <disk type='file' device='floppy'><driver type='raw'/><source file='/share/{self.name}.img'/><target dev='fda'/><readonly/></disk>
              <disk type='block'><driver type='qcow2' cache='none' {driver}>{cache}</driver><source dev='{self.disk}'/><target dev='vda'/></disk>
              <serial type='file'><source path='/share/{self.name}.serial' append='on'/></serial>
              <controller type='scsi' model='virtio-scsi'/><controller type='usb' model='none'/><memballoon model='none'/>
            </devices></domain>""")
        return f"/share/{self.name}.xml"

    def highest_offset(self):
        return max(drive["parent"]["stats"]["wr_highest_offset"] for drive in self.qmp("query-blockstats"))

    def qmp(self, command, n=0, **arguments):
        return json.loads(self.test.run_on(n or self.n, f"{GUEST} qmp {self.name} {command} {node.quote(json.dumps(arguments))}"))

    def state(self):
        return self.qmp("query-status")["status"]

    def wait_state(self, state):
        wait_until(lambda: self.state() == state, f"{self.name} is {state}", PATIENCE, 1.5)

    def pauses(self):
        """How often an error of the disk has paused it on its present node."""
        return sum(line.endswith("(io-error)") for line in self.test.run_on(self.n, f"cat /run/{self.name}.log").splitlines())

    def said(self):
        return (self.share / f"{self.name}.serial").read_text()

    def wait_done(self):
        self.test.assertEqual(wait_until(self.said, f"{self.name} writes its last number", PATIENCE, 0.1), ".")

    def end(self, n=0):
        self.test.run_on(n or self.n, f"{GUEST} end {self.name}")

    def numbers(self, n=0):
        """How many the volume has, which must be 1 to N without a gap. It is active, and the guest has ended."""
        copy = self.share / f"{self.name}.raw"
        self.test.run_on(n or self.n, f"qemu-img check -q -T none {self.disk} || test $? = 3; qemu-img convert -T none --image-opts "
                                      f"driver=raw,size={(self.last + 1) * CLUSTER},file.driver=qcow2,"
                                      f"file.file.filename={self.disk} /share/{copy.name}")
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
