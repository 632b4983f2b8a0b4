#!/usr/bin/python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""guest - a QEMU guest on this node that counts on its disk all the time (tests/lab/counter.S) and moves live to other nodes

  guest start NAME DISK [PORT]  DISK: a block device that is active here; with PORT it waits there for a guest to move here
  guest move NAME ADDRESS PORT  moves the running guest; ends what it leaves here; prints {"downtime": MS, "seconds": S}
  guest counts NAME DISK        waits until it has written some more; prints how far it is
  guest writes NAME             like counts, for any kind of disk; prints how many writes QEMU has completed
  guest count DISK              prints how far it is
  guest damage DISK             of a guest that has ended: prints a JSON list of numbers that are lost or torn; exit 1 if there are any
  guest qmp NAME COMMAND [JSON] a command of QEMU's monitor; prints its answer
  guest end NAME

A guest's files are /run/NAME.{pid,qmp,serial,log}. With GUEST_PACED=1 it counts 18 times a second, not as fast as it can.
An error of the disk is an E on its serial line.
If it also has GUEST_UNWRAPPED=1, number N goes to block N and is never overwritten. GUEST_BUS=virtio replaces the IDE disk.
GUEST_IOPS limits its writes a second, so that a mirror to an emulated machine catches up.
A DISK that ends in .qcow2 gets a guest that slowly fills it (tests/lab/filler.S); `count` then also checks all its numbers.
"""
import _thread
import json
import mmap
import os
import signal
import socket
import struct
import sys
import time

BLOCKS, BLOCK = 64, 512
CLUSTERS, CLUSTER = 8192, 128 << 10
RESIDENT = ("127.0.0.1", 7001)
IMAGE = "/share/counter.img"
PACE = 509  # where counter.S has it
WRAP = bytes.fromhex("6683e03f")  # and eax, 63
# Under emulation, QEMU before 9.0 can miss changed pages in a migration if the memory is a multiple of 256 KiB.
MEMORY = "16392k"
QEMU = ["qemu-system-x86_64", "-M", "pc", "-accel", "tcg,tb-size=16", "-m", MEMORY, "-nodefaults", "-display", "none", "-no-reboot", "-boot", "a"]


def fail(words):
    sys.exit(f"guest: {words}")


def wait_for(what, probe, seconds=60):
    end = time.monotonic() + seconds
    while True:
        found = probe()
        if found:
            return found
        if time.monotonic() > end:
            fail(f"{what}: not within {seconds} s")
        time.sleep(0.05)


def file_of(name, kind):
    return f"/run/{name}.{kind}"


def content(path):
    try:
        with open(path, encoding="utf-8", errors="replace") as f:
            return f.read().strip()
    except (FileNotFoundError, ProcessLookupError):  # of /proc: it may end between the opening and the reading
        return ""


def pid_of(name):
    """The guest's QEMU while it runs, or 0."""
    text = content(file_of(name, "pid"))
    if not text or name not in content(f"/proc/{text}/cmdline").split("\0"):
        return 0
    return int(text)


def qmp(name, command, words=None):
    with socket.socket(socket.AF_UNIX) as s:
        # With Python's own timeout, connect() would fail at once while storaged waits at the same monitor.
        s.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, struct.pack("ll", 30, 0))
        s.connect(file_of(name, "qmp"))
        s.settimeout(30)
        lines = s.makefile("rw")
        lines.readline()  # the greeting
        for verb, arguments in (("qmp_capabilities", {}), (command, words or {})):
            lines.write(json.dumps({"execute": verb, "arguments": arguments}) + "\n")
            lines.flush()
            while True:  # events come in between
                line = lines.readline()
                reply = json.loads(line) if line else fail(f"{name}: QEMU hung up: {content(file_of(name, 'log'))}")
                if "return" in reply or "error" in reply:
                    break
    if "error" in reply:
        fail(f"{name}: {command}: {reply['error'].get('desc')}")
    return reply["return"]


def start(name, disk, port=None):
    import subprocess  # which costs a node more than the rest of most verbs
    if pid_of(name):
        fail(f"{name} runs here already")
    for kind in ("qmp", "serial"):
        if os.path.exists(file_of(name, kind)):
            os.unlink(file_of(name, kind))
    image = IMAGE
    if os.environ.get("GUEST_PACED"):
        image = file_of(name, "img")
        with open(IMAGE, "rb") as f:
            sector = bytearray(f.read())
        sector[PACE] = 1
        if os.environ.get("GUEST_UNWRAPPED"):
            sector[sector.index(WRAP) + 3] = 0xff
        with open(image, "wb") as f:
            f.write(sector)
    disk_options = f"if={os.environ.get('GUEST_BUS', 'ide')},format=raw,cache=none,file={disk}"
    if os.environ.get("GUEST_IOPS"):
        disk_options += f",throttling.iops-write={os.environ['GUEST_IOPS']}"
    if disk.endswith(".qcow2"):
        image, disk_options = "/share/filler.img", f"if=virtio,format=qcow2,cache=none,throttling.iops-write=8,file={disk}"
    argv = [*QEMU, "-drive", f"if=floppy,format=raw,readonly=on,file={image}", "-name", name, "-serial", "file:" + file_of(name, "serial"),
            "-drive", disk_options, "-qmp", f"unix:{file_of(name, 'qmp')},server=on,wait=off", *(["-incoming", f"tcp:0:{port}"] if port else [])]
    with open(file_of(name, "log"), "wb") as log:
        p = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
    with open(file_of(name, "pid"), "w", encoding="ascii") as f:
        f.write(f"{p.pid}\n")

    def probe():
        if p.poll() is not None:
            fail(f"{name}: QEMU ended: {content(file_of(name, 'log'))}")
        try:
            return qmp(name, "query-status")
        except OSError:
            return None
    wait_for(f"QEMU of {name}", probe)


def move(name, address, port):
    begun = time.monotonic()
    qmp(name, "migrate", {"uri": f"tcp:{address}:{port}"})

    def probe():
        status = qmp(name, "query-migrate")
        if status.get("status") == "failed":
            fail(f"{name} did not get to {address}: {status.get('error-desc')}")
        return status if status.get("status") == "completed" else None
    status = wait_for(f"{name} on its way to {address}", probe, 120)
    seconds = time.monotonic() - begun
    end(name)
    return {"downtime": status.get("downtime", 0), "seconds": round(seconds, 2)}


def end(name):
    pid = pid_of(name)
    if pid:
        os.kill(pid, signal.SIGTERM)
        wait_for(f"end of {name}", lambda: not pid_of(name))


def blocks_of(disk):
    """The blocks as tuples of their 128 words, past all caches."""
    buffer = mmap.mmap(-1, BLOCKS * BLOCK)  # in whole pages, as O_DIRECT wants it
    try:
        fd = os.open(disk, os.O_RDONLY | os.O_DIRECT)
        try:
            n = os.preadv(fd, [buffer], 0)
        finally:
            os.close(fd)
    except OSError as e:
        fail(f"{disk}: {e.strerror}")
    if n != BLOCKS * BLOCK:
        fail(f"{disk}: {n} bytes")
    return [struct.unpack_from("<128I", buffer, BLOCK * i) for i in range(BLOCKS)]


def count_filled(disk):
    import subprocess
    copy = f"/run/filled{_thread.get_native_id()}.raw"
    subprocess.run(["qemu-img", "convert", "-U", "-T", "none", "--image-opts",
                    f"driver=raw,size={CLUSTERS * CLUSTER},file.driver=qcow2,file.file.filename={disk}", copy], check=True)
    with open(copy, "rb") as f:
        os.unlink(copy)
        sectors = [os.pread(f.fileno(), BLOCK, n * CLUSTER) for n in range(CLUSTERS)]
    last = sum(sector != bytes(BLOCK) for sector in sectors)
    if wrong := [n for n in range(last + 1) if sectors[n] != struct.pack("<I", n) * 128]:
        fail(f"{disk}: lost or torn: {wrong}")
    return last


def count(disk):
    if disk.endswith(".qcow2"):
        return count_filled(disk)
    return max(block[0] for block in blocks_of(disk))


def counts(name, disk):
    before = count(disk)

    def probe():
        if not pid_of(name):
            fail(f"{name} does not run here: {content(file_of(name, 'log'))}")
        now = count(disk)
        return now if now > before + 2 else 0
    return wait_for(f"{name} counts on after {before}", probe)


def writes(name):
    def completed():
        return max(disk["stats"]["wr_operations"] for disk in qmp(name, "query-blockstats"))
    before = completed()
    wait_for(f"{name} writes on after {before}", lambda: completed() > before + 2)
    return completed()


def damage(disk):
    """The last 64 numbers must be there, each whole, each in its place."""
    blocks = blocks_of(disk)
    wrong = [f"block {i} is torn: {block[0]}..{block[127]}" for i, block in enumerate(blocks) if len(set(block)) != 1]
    top = max(block[0] for block in blocks)
    for number in range(max(1, top - BLOCKS + 1), top + 1):
        found = blocks[number % BLOCKS][0]
        if found != number:
            wrong.append(f"number {number} is lost: block {number % BLOCKS} has {found}, the last is {top}")
    return wrong


VERBS = {"start": (start, (2, 3)), "move": (move, (3,)), "counts": (counts, (2,)), "count": (count, (1,)),
         "damage": (damage, (1,)), "end": (end, (1,)), "writes": (writes, (1,)),
         "qmp": (lambda name, command, words="{}": qmp(name, command, json.loads(words)), (2, 3))}


def carry_out(verb="", *words):
    """(exit status, stdout, stderr)"""
    work, numbers = VERBS.get(verb, (None, ()))
    if len(words) not in numbers:
        return 1, "", __doc__.strip()
    try:
        result = work(*words)
    except (SystemExit, Exception) as e:
        return 1, "", str(e)
    return int(verb == "damage" and bool(result)), "" if result is None else json.dumps(result), ""


def answer(connection):
    with connection, connection.makefile() as lines:
        words = [lines.readline()[:-1] for _ in range(int(lines.readline()))]
        connection.sendall("\x1f".join(map(str, carry_out(*words))).encode() + b"\0")


def stay_resident():
    """Leaves a process behind that answers the script `guest`, unless there is one."""
    try:
        listener = socket.create_server(RESIDENT)
    except OSError:
        return
    if os.fork():
        return
    os.setsid()
    os.chdir("/")
    null = os.open(os.devnull, os.O_RDWR)
    for fd in {*map(int, os.listdir("/proc/self/fd"))} - {null, listener.fileno()}:  # the caller waits for its pipes to close
        os.dup2(null, fd)
    while True:
        _thread.start_new_thread(answer, (listener.accept()[0],))


def main():
    status, out, err = carry_out(*sys.argv[1:])
    if out or err:
        print(out or err, file=sys.stderr if err else sys.stdout, flush=True)
    if sys.argv[1:2] != ["start"]:
        stay_resident()
    return status


if __name__ == "__main__":
    sys.exit(main())
