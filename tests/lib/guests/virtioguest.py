# SPDX-License-Identifier: GPL-2.0-or-later
"""Thin disks on loop devices, and a QEMU whose virtio disk is driven by virtio-load.c. None of it needs device-mapper or KVM."""
import array
import json
import os
import pathlib
import socket
import struct
import subprocess
import tempfile
import types

from tests.lib.base.harness import BUILD, die_with_parent, run, start_time
from tests.lib.guests.qemuguest import QEMU, Monitor

# What a driver does with the legacy virtio device in PCI slot 4.
DEVICE_SETUP = ("outl 0xcf8 0x80002010", "outl 0xcfc 0xc000",  # its ports
                "outl 0xcf8 0x80002004", "outw 0xcfc 5",  # allow port access and DMA
                "outb 0xc012 3", "outl 0xc004 0x200",  # the feature "flush", which turns on the write cache
                "outw 0xc00e 0", "outl 0xc008 0x100", "outb 0xc012 7")  # the ring is at 1 MiB


def thin_layout(size, cluster=0):
    """Asks the product's code for the layout of a new thin disk, or of a layer with these clusters. thin-layout.c names the fields."""
    return types.SimpleNamespace(**json.loads(run(os.path.join(BUILD, "tests/lib/guests/thin-layout"), str(size), str(cluster)).out))


class LoopDevice:
    """A loop device on a sparse file. It disappears after close(), or with this process."""

    def __init__(self, folder, size):
        self.file, self.size = tempfile.TemporaryFile(dir=folder, buffering=0), size
        self.file_path = f"/proc/{os.getpid()}/fd/{self.file.fileno()}"
        self.file.truncate(size)
        self.path = run("losetup", "--find", "--show", "--direct-io=on", self.file_path).out.strip()
        self.fd = os.open(self.path, os.O_RDWR | os.O_DIRECT)
        run("losetup", "--detach", self.path)  # takes effect at the last close
        self.number = str(os.fstat(self.fd).st_rdev)

    def counters(self):
        """The requests so far, including flushes, and their bytes."""
        fields = [int(field) for field in pathlib.Path(f"/sys/block/{self.path[5:]}/stat").read_text("ascii").split()]
        return fields[0] + fields[1] + fields[4] + fields[5], (fields[2] + fields[6]) * 512

    def resize(self, size):
        self.size = size
        self.file.truncate(size)
        run("losetup", "--set-capacity", self.path)

    def format(self, size, options, backing=None):
        """Creates a qcow2 image. This writes to the file, which is much faster than writing to the device."""
        below = ("-u", "-b", backing.path, "-F", "qcow2") if backing else ()
        run("qemu-img", "create", "-q", "-f", "qcow2", "-o", options, *below, self.file_path, str(size), timeout=600)
        self.file.truncate(self.size)

    def format_thin(self, size, backing=None, cluster=0):
        """Does what layer_format() of the LVM plugin does with the default step. The file keeps the blocks that it has."""
        layout = thin_layout(size, cluster)
        below = ("-u", "-b", backing.path, "-F", "qcow2") if backing else ()
        run("qemu-img", "create", "-q", "-f", "qcow2", "-o", layout.options, *below, self.path, str(size))
        if layout.has_tables:
            file = {"driver": "host_device", "filename": self.path, "cache": {"direct": True, "no-flush": True}}
            image = {"driver": "qcow2", "backing": None, "l2-cache-entry-size": layout.cluster, "file": file}
            subprocess.run(["qemu-io", "-d", "unmap", "json:" + json.dumps(image)], check=True, stdout=subprocess.DEVNULL, text=True,
                           input="".join(f"discard -q {at} {layout.cluster}\n" for at in range(0, size, layout.table_coverage)))
        os.fsync(self.fd)

    def close(self):
        os.close(self.fd)
        self.file.close()


def call_helper(program, op, **call):
    """Calls one of storaged's helper programs as the daemon does, and returns the result."""
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with subprocess.Popen(["sh", "-c", 'exec "$0" 3<&0', os.path.join(BUILD, program)], stdin=theirs), ours:
        theirs.close()
        body = json.dumps({"op": op, "args": call}).encode()
        ours.send(struct.pack("HHBBHII", 0x5357, 1, 1, 0, 0, 1, len(body)) + body)
        frame = ours.recv(1 << 17)
    assert frame[4] == 2, frame[16:]
    return json.loads(frame[16:])


class VirtioGuest:
    """`options` must define the drive or node "top". The guest's own processor only halts."""

    def __init__(self, folder, options, device=""):
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=folder))
        (self.folder / "bios").write_bytes(b"\xf4" * 65536)
        self.memory = os.memfd_create("guest")
        os.write(self.memory, bytes(4 << 20) + os.urandom(12 << 20))
        self.qtest, theirs = socket.socketpair()
        with theirs:
            self.process = subprocess.Popen([
                QEMU, "-M", "pc,memory-backend=ram", "-accel", "tcg,tb-size=16", "-m", "16", "-nodefaults", "-display", "none",
                "-object", f"memory-backend-file,id=ram,size=16M,share=on,mem-path=/proc/self/fd/{self.memory}", "-bios", self.folder / "bios",
                "-chardev", f"socket,id=driver,fd={theirs.fileno()}", "-object", "qtest,id=qtest,chardev=driver,log=none",
                "-qmp", f"unix:{self.folder}/storaged,server=on,wait=off", "-qmp", f"unix:{self.folder}/test,server=on,wait=off",
                *options, "-device", "virtio-blk-pci,id=disk,addr=4,queue-size=1024,drive=top" + device],
                pass_fds=(self.memory, theirs.fileno()), preexec_fn=die_with_parent)
        for command in DEVICE_SETUP:
            self.qtest.sendall(command.encode() + b"\n")
            assert self.qtest.recv(64) == b"OK\n", command
        self.qmp = Monitor(f"{self.folder}/test")

    def load(self, mode, offsets, size=4096, depth=32, seconds=0):
        """Returns the number of requests, and their seconds. virtio-load.c explains the parameters."""
        fds = self.memory, self.qtest.fileno()
        argv = [os.path.join(BUILD, "tests/lib/guests/virtio-load"), *map(str, (*fds, mode, size, depth, seconds))]
        count, took = subprocess.check_output(argv, input=array.array("Q", offsets).tobytes(), pass_fds=fds, timeout=120).split()
        return int(count), float(took)

    def tune(self, device, fingerprint=0):
        """Has storaged-guest tune the thin disk. Returns the result, or None if the tuning has to wait."""
        boot = pathlib.Path("/proc/sys/kernel/random/boot_id").read_text("ascii").strip()
        guest = {"pid": self.process.pid, "started": f"{boot}/{start_time(self.process.pid)}", "qmp": f"{self.folder}/storaged"}
        return call_helper("storaged-guest", "tune", guest=guest, args={device.number: fingerprint}).get(device.number)

    def close(self):
        self.qmp.close()
        self.process.terminate()
        self.process.wait()
        self.qtest.close()
        os.close(self.memory)
