# SPDX-License-Identifier: GPL-2.0-or-later
"""A real QEMU guest that writes 18 numbers a second to its first disk (tests/lab/counter.S)."""
import json
import os
import signal
import socket
import struct
import subprocess
from tests.lib.base.harness import NODE, REPO, die_with_parent, run, wait_until

QEMU = os.environ.get("QEMU", "qemu-system-x86_64")
PATIENCE = 120.0
BLOCKS, PACE = 64, 509


def counter_image(folder, ticks=1):
    """The diskette that the guest boots from. It rests for that many 18ths of a second after each write, which costs QEMU 6 ms."""
    image = os.path.join(folder, f"counter{ticks}.img")
    if not os.path.exists(image):
        run("as", "--32", "-o", image + ".o", f"{REPO}/tests/lab/counter.S")
        run("ld", "-m", "elf_i386", "--oformat", "binary", "-Ttext", "0x7c00", "-o", image, image + ".o")
        with open(image, "r+b") as f:
            f.seek(PACE)
            f.write(bytes([ticks]))
            f.truncate(2880 * 512)
    return image


def format_of(path):
    return "qcow2" if path.endswith(".qcow2") else "raw"


def numbers(path):
    """The number in each block of a disk."""
    if path.startswith("/") and format_of(path) == "raw":
        with open(path, "rb") as f:
            data = f.read(BLOCKS * 512)
    else:
        with open(os.memfd_create("blocks"), "rb") as f:
            run("qemu-img", "dd", "-U", "-f", format_of(path), f"bs={BLOCKS * 512}", "count=1", "if=" + path,
                f"of=/proc/{os.getpid()}/fd/{f.fileno()}")
            data = f.read()
    return [struct.unpack_from("<I", data, 512 * i)[0] for i in range(BLOCKS)]


def counts(path):
    """Waits until a guest has written more to this disk."""
    before = max(numbers(path))
    wait_until(lambda: max(numbers(path)) > before + 1, f"the guest writes to {path}", PATIENCE, 0.05)


def damage(path):
    """Which of the last 64 numbers are missing. The guest must not be writing."""
    found = numbers(path)
    return [n for n in range(max(1, max(found) - BLOCKS + 1), max(found) + 1) if found[n % BLOCKS] != n]


def write_conf(daemon, vmid, text, node=NODE, kind="qemu-server"):
    """`daemon` may also be a cluster directory."""
    top = daemon if isinstance(daemon, str) else daemon.root + "/etc/pve"
    path = f"{top}/nodes/{node}/{kind}/{vmid}.conf"
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    return path


def small_storage(test, daemon, name, size="8m"):
    """Adds a storage on a tmpfs. Returns a function that fills it, and returns the file to remove."""
    path = os.path.join(test.tmp, name)
    os.mkdir(path)
    run("mount", "-t", "tmpfs", "-o", "size=" + size, "none", path)
    daemon.add_dir(name, path)

    def fill():
        run("dd", "if=/dev/zero", f"of={path}/filler", "bs=4096", check=False)
        return path + "/filler"
    return fill


class StaleTable:
    """Makes QEMU fail to write a new L2 table of an idle disk of 1 TiB, whose storage is full (decision 0076)."""

    def __init__(self, qmp, device, path):
        self.io = lambda command: qmp("human-monitor-command", **{"command-line": f'qemu-io {device} "{command}"'})
        self.path = path
        self.io("write -q 5G 64k")

    @staticmethod
    def prepare(path):
        run("qemu-img", "create", "-q", "-f", "qcow2", path, "1T")
        run("qemu-io", "-c", "write 0 64k", path)
        return path

    def check(self):
        """Fails if the table overwrites the data that gets its cluster."""
        self.io("write -q -P 7 1M 64k")
        self.io("flush")
        run("qemu-io", "-r", "-U", "-c", "read -P 0 5G 64k", "-c", "read -P 7 1M 64k", self.path)


class Monitor:
    """A connection to a QMP socket: a path, or (host, port)."""

    def __init__(self, path):
        self.events = []
        with socket.socket(socket.AF_INET if isinstance(path, tuple) else socket.AF_UNIX) as s:
            s.connect(path)
            s.settimeout(PATIENCE)
            self.file = s.makefile("rwb")  # in text mode, a write would drop the events that were read ahead
        self("qmp_capabilities")

    def __call__(self, command, **arguments):
        arguments = {k.replace("_", "-"): v for k, v in arguments.items()}
        self.file.write(json.dumps({"execute": command, "id": "test", "arguments": arguments}).encode())
        self.file.flush()
        for line in self.file:
            reply = json.loads(line)
            if "event" in reply:
                self.events.append(reply)
            if reply.get("id") == "test":
                assert "return" in reply, reply
                return reply["return"]
        raise ConnectionResetError(command)

    def close(self):
        self.file.close()


class QemuGuest:
    """Ends with the test. `qmp` is a monitor that storaged can't see. With a VMID as its name, it is like a guest of Proxmox VE:
    its socket is in the same place, and it takes no image locks."""

    def __init__(self, test, daemon, name, paths, drive="", more=(), monitor=True, wrapper=()):
        folder = f"{daemon.root}/run/qemu-server"
        os.makedirs(folder, exist_ok=True)
        self.socket = f"{folder}/{name}.qmp"
        argv = [QEMU, "-M", "pc", "-accel", "tcg,tb-size=16", "-m", "16", "-nodefaults", "-display", "none", "-boot", "a",
                "-name", str(name), "-pidfile", f"{folder}/{name}.pid", *more,
                "-drive", f"if=floppy,format=raw,readonly=on,file={counter_image(test.tmp)}"]
        for i, path in enumerate(paths):
            locking = ",file.locking=off" if str(name).isdigit() and path.startswith("/") else ""
            argv += ["-drive", f"if=virtio,id=drive-virtio{i},format={format_of(path)},cache=writethrough,"
                               f"file={path.replace(',', ',,')}{locking}{drive}"]
        if monitor:
            argv += ["-qmp", f"unix:{self.socket},server=on,wait=off"]
        with socket.socket(socket.AF_UNIX) as private:
            private.bind("")
            private.listen()
            address = private.getsockname()
            argv += ["-chardev", f"socket,id=test,fd={private.fileno()},server=on,wait=off", "-mon", "test,mode=control"]
            self.process = subprocess.Popen([*wrapper, *argv], stdin=subprocess.DEVNULL, pass_fds=[private.fileno()], preexec_fn=die_with_parent)
        test.addCleanup(self.kill)
        self.qmp = Monitor(address)
        test.addCleanup(self.qmp.close)

    def state(self):
        return self.qmp("query-status")["status"]

    def wait_state(self, state):
        wait_until(lambda: self.state() == state, f"the guest is {state}", PATIENCE, 0.05)

    def freeze(self):
        self.process.send_signal(signal.SIGSTOP)

    def kill(self):
        self.process.kill()
        self.process.wait()
