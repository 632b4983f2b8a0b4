#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs inside the node of lvm-kernel (KERNEL_STORY=…): storaged and its pvesm on two disks in memory, /dev/ram0 with the
volume group `contract`, /dev/ram1 for a guest. Prints what it shows; each story fails by an exception.

    lvm-kernel-story.py thin guard hints bench
"""
import argparse
import contextlib
import ctypes
import http.client
import json
import os
import re
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import time
import urllib.parse

from livechain import TOP, LiveChain
from locklog import LockLog

BUILD, VG, DISK, GUEST_DISK = "/build", "contract", "/dev/ram0", "/dev/ram1"
SOCKET = "/run/storaged/api.sock"
MIB = 1 << 20


class Api(http.client.HTTPConnection):
    def __init__(self):
        super().__init__("x", timeout=300)

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(SOCKET)


def get_text(path):
    c = Api()
    c.request("GET", "/api2/json" + path)
    r = c.getresponse()
    body = r.read()
    assert r.status == 200, f"{path}: {r.status} {body[:300]}"
    return body


def get(path):
    return json.loads(get_text(path))["data"]


def run(*argv, ok=True, timeout=300):
    r = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                       timeout=timeout, check=False)
    assert (r.returncode == 0) == ok, f"{' '.join(argv)}: exit {r.returncode}: {r.stdout}"
    return r.stdout.strip()


def pvesm(*argv, ok=True):
    return run(BUILD + "/pvesm", *argv, ok=ok)


def made(*argv):
    """The volume that a command of pvesm made: the last one it names."""
    return re.findall(r"\b\w+:(?:vm|base)-[\w-]+", pvesm(*argv))[-1]


def lvs(*fields, vg=VG):
    lines = run("lvs", "--noheadings", "--separator", "|", "-a", "-o", ",".join(fields), vg).splitlines()
    return [tuple(cell.strip() for cell in line.split("|")) for line in lines if "WARNING" not in line]


def wait(what, condition, seconds=60):
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, f"{what} did not come to be within {seconds} s"
        time.sleep(0.05)


class Daemon:
    def __init__(self, faults=""):
        env = dict(os.environ, STORAGED_FAULTS=faults)
        self.log = open("/run/storaged.log", "ab")  # kept open for the daemon's life
        self.p = subprocess.Popen([BUILD + "/storaged", "--node", "n1"], env=env, stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log)
        wait("the daemon", self.answers)

    def answers(self):
        assert self.p.poll() is None, open("/run/storaged.log", encoding="utf-8", errors="replace").read()[-2000:]
        try:
            return get("/version") is not None
        except (OSError, http.client.HTTPException):
            return False

    def stop(self):
        self.p.terminate()
        self.p.wait(60)
        self.log.close()


@contextlib.contextmanager
def daemon(faults=""):
    d = Daemon(faults)
    try:
        yield d
    finally:
        d.stop()


def tell(text):
    print("      " + text, flush=True)


def put(path, byte, mib=1, at=0):
    with open(path, "r+b", buffering=0) as f:
        f.seek(at * MIB)
        f.write(bytes([byte]) * (mib * MIB))
        os.fsync(f.fileno())


def first(volume):
    pvesm("activate", volume)
    try:
        with open(pvesm("path", volume), "rb") as f:
            return f.read(1)[0]
    finally:
        pvesm("deactivate", volume)


# --- lvmthin

def thin():
    run("lvcreate", "-qq", "-y", "-T", "-L", "128m", "--poolmetadatasize", "4m", VG + "/pool")
    with daemon():
        assert pvesm("scan", "lvm") == VG
        assert pvesm("scan", "lvmthin", VG) == "pool"
        assert [row["lv"] for row in get(f"/nodes/n1/scan/lvmthin?vg={VG}")] == ["pool"]
        assert "nosuch" in pvesm("scan", "lvmthin", "nosuch", ok=False)
        assert "no thin pool" in pvesm("add", "lvmthin", "bad", "--vgname", VG, "--thinpool", "nosuch", ok=False)
        assert "nosuch" in pvesm("add", "lvmthin", "bad", "--vgname", "nosuch", "--thinpool", "pool", ok=False)
        assert "shared" in pvesm("add", "lvmthin", "bad", "--vgname", VG, "--thinpool", "pool", "--shared", "1", ok=False)
        pvesm("add", "lvmthin", "thin", "--vgname", VG, "--thinpool", "pool")
        pvesm("add", "lvm", "thick", "--vgname", VG)
        thin_zeroing()
        thin_volumes()
        thin_room()
        thin_full()
    thin_crashes()


def shows_old_data(vmid):
    """Whether a new volume's first block has data of a removed volume, after a write to only a part of it."""
    volume, path = made("alloc", "thin", str(vmid), "", "4M"), f"/dev/{VG}/vm-{vmid}-disk-0"
    pvesm("activate", volume)
    run("dd", "if=/dev/zero", f"of={path}", "bs=4k", "count=1", "oflag=direct")
    with open(path, "rb") as f:
        has_data = any(f.read(KIB64))
    pvesm("deactivate", volume)
    pvesm("free", volume)
    return has_data


def thin_zeroing():
    def is_zeroing():
        return "skip_block_zeroing" not in run("dmsetup", "table", "--target", "thin-pool")

    def leave_data():
        run("sh", "-c", f"yes | dd of=/dev/mapper/{VG}-pool_tdata bs=1M count=128 iflag=fullblock oflag=direct")

    pvesm("set", "thin", "--zero-new-space", "0")
    run("lvchange", "-qq", "--zero", "n", VG + "/pool")
    leave_data()
    assert shows_old_data(120) and "POOL_NOT_ZEROING" not in codes()
    in_use = made("alloc", "thin", "121", "", "4M")
    pvesm("activate", in_use)
    with open(f"/dev/{VG}/vm-121-disk-0", "r+b", buffering=0) as disk:
        pvesm("set", "thin", "--delete", "zero-new-space")
        wait("the storage's activation sets it", lambda: pvesm("status") and is_zeroing())
        run("lvchange", "-qq", "--zero", "n", VG + "/pool")
        assert f"lvchange --zero y {VG}/pool" in str(codes()["POOL_NOT_ZEROING"])
        assert not shows_old_data(122) and is_zeroing()
        disk.write(bytes(4096))
        os.fsync(disk.fileno())
    pvesm("deactivate", in_use)
    pvesm("free", in_use)
    tell("a pool that does not zero gets that setting under an open volume, unless the storage turns it off")


def thin_volumes():
    pvesm("alloc", "thin", "100", "", "100M")
    pvesm("alloc", "thick", "100", "", "4M")
    rows = {s: [(r["volid"], r["size"]) for r in get(f"/nodes/n1/storage/{s}/content")] for s in ("thin", "thick")}
    assert rows == {"thin": [("thin:vm-100-disk-0", 100 * MIB)], "thick": [("thick:vm-100-disk-1", 4 * MIB)]}, rows
    assert "thin" in pvesm("free", "thick:vm-100-disk-0", ok=False)  # of the other type: not there
    pvesm("free", "thick:vm-100-disk-1")
    v = "thin:vm-100-disk-0"
    used = lambda: get("/nodes/n1/storage/thin/status")["used"]
    assert used() == 0, used()
    pvesm("activate", v)
    put("/dev/contract/vm-100-disk-0", 0x11, 8)
    wait("the status shows what was written", lambda: used() == 8 * MIB)
    assert [r["used"] for r in get("/nodes/n1/storage/thin/content")] == [8 * MIB]
    for name, byte in (("one", 0x22), ("two_x", 0x33), ("three", 0x44)):
        pvesm("snapshot", "add", v, name)
        put("/dev/contract/vm-100-disk-0", byte)
    for name, byte in (("two_x", 0x22), ("three", 0x33), ("one", 0x11)):  # in any order
        pvesm("snapshot", "rollback", v, name)
        with open("/dev/contract/vm-100-disk-0", "rb") as f:
            assert f.read(1)[0] == byte, name
    pvesm("deactivate", v)
    assert "snapshot" in pvesm("template", v, ok=False) and "snapshot" in pvesm("rename", v, "--vmid", "101", ok=False)
    clone = made("clone", v, "200", "--snapname", "two_x")
    for name in ("one", "two_x", "three"):
        pvesm("snapshot", "remove", v, name)
    assert first(clone) == 0x22  # it needs nothing of what it was made of
    base = made("template", v)
    assert ("base-100-disk-0", "read-only") in lvs("lv_name", "lv_permissions")
    linked = made("clone", base, "201")
    assert "vm-201-disk-0" in pvesm("free", base, ok=False)
    for volume in (linked, base, clone):
        pvesm("free", volume)
    assert [n for n, in lvs("lv_name") if not n.startswith(("[", "pool"))] == []
    tell("lvmthin: snapshots in any order, clones that need nothing of their origin, read-only templates, nothing left")


def codes(storage=None):
    rows = json.loads(run("sh", "-c", f"{BUILD}/pvesm doctor --output-format json || true"))
    return {r["code"]: r for r in rows if storage is None or r.get("object") == storage}


def thin_room():
    v = made("alloc", "thin", "110", "", "200M")
    pvesm("activate", v)
    put("/dev/contract/vm-110-disk-0", 0x55, 110)
    pools = get("/nodes/n1/actions/lvmthin/pools")
    assert len(pools) == 1 and pools[0]["used"] == 110 * MIB and 0 < pools[0]["metadata_used"] < pools[0]["metadata_size"], pools
    found = codes()
    assert found["POOL_DATA_FULL"]["severity"] == "warning" and "POOL_OVERCOMMITTED" in found, found
    pvesm("deactivate", v)
    pvesm("free", v)
    assert "POOL_DATA_FULL" not in codes()
    tell("a pool that is 85 % full and promised more than it has is told, with data and metadata; and no more when it is not")


def guest(*words):
    return run("/share/node/guest", *words)


def thin_full():
    """A guest that needs a block which its pool has not is stopped by QEMU, and goes on where it was once there is room."""
    run("lvchange", "-qq", "--errorwhenfull", "y", VG + "/pool")  # at once, instead of after a minute
    v, filler = made("alloc", "thin", "130", "", "4M"), made("alloc", "thin", "131", "", "200M")
    disk = "/dev/contract/vm-130-disk-0"
    for volume in (v, filler):
        pvesm("activate", volume)
    guest("start", "full", disk)
    before = int(guest("counts", "full", disk))
    guest("qmp", "full", "stop")
    pvesm("snapshot", "add", v, "before")  # what the guest writes next needs a block of its own
    run("dd", "if=/dev/zero", "of=/dev/contract/vm-131-disk-0", "bs=1M", "oflag=direct", ok=False)
    found = codes()
    assert found["POOL_FULL"]["severity"] == found["POOL_DATA_FULL"]["severity"] == "error", found
    guest("qmp", "full", "cont")
    state = lambda: json.loads(guest("qmp", "full", "query-status"))["status"]
    wait("QEMU stops the guest", lambda: state() == "io-error")
    stood = int(guest("count", disk))
    pvesm("deactivate", filler)
    pvesm("free", filler)
    wait("the pool has room", lambda: "POOL_FULL" not in codes())
    guest("qmp", "full", "cont")
    assert int(guest("counts", "full", disk)) > stood >= before and state() == "running"
    guest("end", "full")
    assert json.loads(guest("damage", disk)) == []
    with open("/run/full.serial", encoding="ascii") as f:
        assert "E" not in f.read(), "the guest saw an error"
    pvesm("deactivate", v)
    pvesm("snapshot", "remove", v, "before")
    pvesm("free", v)
    tell("a pool that is full is told as an error; its guest is stopped, sees no error, and goes on once there is room: nothing lost")


def thin_crashes():
    """kill -9 within what the contract suite has no call for."""
    for point, prepare, command in (
            ("free.tagged", ("snapshot", "add", "V", "before"), ("free", "V")),
            ("template.renamed", None, ("template", "V")),
            ("free.removed", ("snapshot", "add", "V", "before"), ("free", "V")),
            ("template.before", None, ("template", "V")),
            ("clone.before", ("snapshot", "add", "V", "before"), ("clone", "V", "121", "--snapname", "before")),
            ("rename.renamed", None, ("rename", "V", "--vmid", "121")))[:None if options.all else 1]:
        with daemon():
            v = made("alloc", "thin", "120", "", "4M")
            if prepare:
                pvesm(*[v if word == "V" else word for word in prepare])
        with daemon(f"lvmthin.{point}=kill"):
            pvesm(*[v if word == "V" else word for word in command], ok=False)
        with daemon():
            after_crash(point)
    tell("kill -9 within a removal with snapshots, a template, a clone, a rename: whole or gone, and no snapshot for a later volume")


def after_crash(point):
    names = [r["volid"].split(":")[1] for r in get("/nodes/n1/storage/thin/content")]
    assert len(names) == (0 if point.startswith("free") else 1), (point, names)
    left = [n for n, in lvs("lv_name") if n.startswith("new-") or (n.startswith("snap_") and not names)]
    assert left == [], (point, left)
    if names and names[0].startswith("base-"):
        assert ("base-120-disk-0", "read-only") in lvs("lv_name", "lv_permissions"), point
    for name in names:
        pvesm("free", "thin:" + name)
    assert [n for n, in lvs("lv_name") if n.startswith(("vm-", "base-", "snap_"))] == [], point


# --- the host's own LVM and what guests have

OPEN_CONF = "global {\n\tevent_activation = 0\n\tuse_lvmpolld = 0\n}\nactivation {\n\tmonitoring = 0\n}\n"


def lvm_conf(text=OPEN_CONF):
    with open("/etc/lvm/lvm.conf", "w", encoding="ascii") as f:
        f.write(text)


def seen():
    """Volume groups that this node's LVM sees by itself."""
    return sorted(line.strip() for line in run("vgs", "--noheadings", "-o", "vg_name").splitlines() if "WARNING" not in line)


def at_boot():
    """What the rules and services of lvm2 do at boot; which devices came of it."""
    run("vgchange", "-aay")
    return [line.split()[0] for line in run("dmsetup", "ls").splitlines() if line.startswith("inner")]


def inside(device, vg):
    """A guest makes a volume group on its disk; its LVM is not the host's."""
    config = 'devices { scan_lvs=1 use_devicesfile=0 filter=["a|.*|"] global_filter=["a|.*|"] }'
    run("vgcreate", "-qq", vg, device, "--config", config)
    run("lvcreate", "-qq", "-y", "-an", "-Zn", "-Wn", "-L", "4M", "-n", "data", vg, "--config", config)


def guard():
    with daemon():
        guard_story()


def guard_story():
    pvesm("add", "lvm", "san", "--vgname", VG)
    v = made("alloc", "san", "100", "", "40M")
    pvesm("activate", v)
    inside("/dev/contract/vm-100-disk-0", "inner1")
    inside(GUEST_DISK, "inner2")
    lvm_conf()
    assert seen() == [VG, "inner2"], seen()  # what a guest has on a disk of ours is not seen; a disk that is its own is
    assert at_boot() == ["inner2-data"], "the control: without the guard it is switched on"
    run("dmsetup", "remove", "inner2-data")
    assert codes()["LVM_GUARD"]["severity"] == "info", codes()
    out = pvesm("vg", "guard")
    assert f"listed: {DISK} ({VG})" in out and f"left out: {GUEST_DISK} (inner2)" in out, out
    assert seen() == [VG] and at_boot() == [], (seen(), at_boot())
    assert codes()["LVM_GUARD"]["severity"] == "ok" and "by storaged" in codes()["LVM_GUARD"]["summary"]
    # storaged's own work is not in the way of it
    w = made("alloc", "san", "101", "", "4M")
    pvesm("free", w)
    assert [f["lv"] for f in get("/nodes/n1/scan/lvmthin?vg=" + VG)] == []
    pvesm("vg", "guard", "--off", "1")
    assert seen() == [VG, "inner2"], seen()
    by_hand("filter", OPEN_CONF + "devices {\n\tglobal_filter = [ \"r|ram1|\" ]\n}\n")
    by_hand("use_devicesfile", OPEN_CONF + "devices {\n\tuse_devicesfile = 0\n}\n")
    lvm_conf(OPEN_CONF + "devices {\n\tscan_lvs = 1\n}\n")
    found = codes()
    assert "inner1" in seen() and found["LVM_SEES_GUEST"]["severity"] == "error" and "LVM_SCANS_VOLUMES" in found, found
    lvm_conf()
    tell("a guest's volume group is neither seen nor switched on; a filter set by hand stays; doctor names what is seen all the same")


def by_hand(what, text):
    lvm_conf(text)
    before = open("/etc/lvm/lvm.conf", encoding="ascii").read()
    assert "nothing was changed" in pvesm("vg", "guard"), what
    assert open("/etc/lvm/lvm.conf", encoding="ascii").read() == before and not os.path.exists("/etc/lvm/devices/system.devices"), what


# --- what this node's LVM has written down about physical volumes

HINTS, OTHER = "/run/lvm/hints", "other"


def hinted():
    """{device: volume group}, as LVM's commands on this node take it for given."""
    with open(HINTS, encoding="ascii") as f:
        return {line.split()[0][5:]: line.rsplit("vg:", 1)[1].strip() for line in f if line.startswith("scan:")}


def wrong_hints(keep):
    """Written anew by LVM itself, all of it true, but that the other devices' lines are not there: as if another node made their groups since."""
    with contextlib.suppress(FileNotFoundError):
        os.unlink(HINTS)
    seen()
    with open(HINTS, encoding="ascii") as f:
        lines = [line for line in f if not line.startswith("scan:") or line.startswith(f"scan:{keep} ")]
    with open(HINTS, "w", encoding="ascii") as f:
        f.writelines(lines)
    assert list(hinted()) == [keep], lines


def unseen(vg):
    """The control: LVM's own commands trust what is written down."""
    assert vg not in seen(), "LVM did not trust its hints"
    assert "not found" in run("vgs", vg, ok=False)


def hints():
    lvm_conf()
    run("vgs")
    assert hinted() == {DISK: VG}, hinted()
    run("vgcreate", "-qq", OTHER, GUEST_DISK, "--config", 'devices { hints="none" }')  # by another node: nothing here is told of it
    assert hinted() == {DISK: VG}, hinted()
    with daemon():
        unseen(OTHER)
        assert sorted(pvesm("scan", "lvm").split()) == [VG, OTHER]
        pvesm("add", "lvm", "far", "--vgname", OTHER)
        v = made("alloc", "far", "100", "", "4M")
        pvesm("activate", v)
        unseen(OTHER)
        out = pvesm("vg", "guard")
        assert f"listed: {GUEST_DISK} ({OTHER})" in out, out  # else the host's LVM would lose a group that is in use
        pvesm("vg", "guard", "--off", "1")
        pvesm("deactivate", v)
        pvesm("add", "lvm", "san", "--vgname", VG)
        made("alloc", "san", "100", "", "4M")
    wrong_hints(GUEST_DISK)
    with daemon():  # knows nothing from before
        unseen(VG)
        assert [r["volid"] for r in get("/nodes/n1/storage/san/content")] == ["san:vm-100-disk-0"]
        for step in (("resize", "san:vm-100-disk-0", "8M"), ("activate", "san:vm-100-disk-0"), ("deactivate", "san:vm-100-disk-0"),
                     ("free", "san:vm-100-disk-0"), ("free", v), ("remove", "far")):
            pvesm(*step)
        unseen(VG)
        hints_follow()
    tell("LVM's hints name the wrong devices: its own commands find no such group, storaged's do, and what they change LVM sees at once")


def hints_follow():
    """What storaged itself does to groups, the host's LVM knows at once."""
    def act(action, **args):
        c = Api()
        c.request("POST", "/api2/json/nodes/n1/actions/lvm/" + action, json.dumps(args), {"Content-Type": "application/json"})
        r = c.getresponse()
        body = r.read()
        assert r.status == 200, f"{action}: {r.status} {body}"
        assert seen() == [VG] + [args["vgname"]] * (action != "vg-destroy"), (action, seen())
    wrong_hints(DISK)
    act("vg-destroy", vgname=OTHER)
    assert hinted() == {DISK: VG}, hinted()
    act("vg-create", vgname=OTHER, device=GUEST_DISK, locking="none")
    act("vg-destroy", vgname=OTHER)


# --- saferemove

def stopped():
    """Workers that stand at a fault point."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as f:
                name, rest = f.read().split("(", 1)[1].rsplit(")", 1)
            if name.startswith("storaged-worker"[:15]) and rest.split()[0] == "T":
                found.append(int(pid))
    return found


def zeroing():
    with daemon("lvm.wipe.before=stop"):
        pvesm("add", "lvm", "san", "--vgname", VG, "--saferemove", "1", "--saferemove_throughput", "64M", "--saferemove-stepsize", "1")
        assert "is on /dev/ram0" in pvesm("add", "lvm", "other", "--vgname", VG, "--base", "mp:3600507680c80810c2000000000000001", ok=False)
        assert "is not a LUN" in pvesm("add", "lvm", "other", "--vgname", VG, "--base", "mp:x", ok=False)
        zeroing_in_the_middle()
    for point in ("wipe.zeroed", "free.renamed", "wipe.before")[:None if options.all else 1]:
        with daemon(f"lvm.{point}=kill"):
            pvesm("free", made("alloc", "san", "110", "", "4M"), ok=False)
        assert ("del-vm-110-disk-0",) in lvs("lv_name"), point
        with daemon():
            assert not [r for r in get("/nodes/n1/storage/san/content") if r["vmid"] == 110], point
            pvesm("free", made("alloc", "san", "111", "", "4M"))
            wait(f"the removal to be finished after {point}", lambda: not any(n.startswith("del-") for n, in lvs("lv_name")))
    tell("kill -9 in a removal: nobody sees the volume, and the next removal finishes it")


def zeroing_in_the_middle():
    """A removal that stands still between its name and its bytes keeps nobody waiting, and its blocks from everybody."""
    v, other = made("alloc", "san", "100", "", "16M"), made("alloc", "san", "101", "", "4M")
    pvesm("add", "lvm", "tagged", "--vgname", VG, "--tagged_only", "1")
    run("lvcreate", "-qq", "-y", "-an", "-Wn", "-Zn", "-L", "4M", "-n", "vm-109-disk-0", VG)  # by hand, without a tag
    names = {s: {r["volid"].split(":")[1] for r in get(f"/nodes/n1/storage/{s}/content")} for s in ("san", "tagged")}
    assert names["san"] - names["tagged"] == {"vm-109-disk-0"} and len(names["tagged"]) == 2, names
    run("lvremove", "-qq", "-y", VG + "/vm-109-disk-0")
    pvesm("activate", v)
    put("/dev/contract/vm-100-disk-0", 0x77, 16)
    pvesm("deactivate", v)
    p = subprocess.Popen([BUILD + "/pvesm", "free", v], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait("the removal to stand before its zeroing", stopped)
    assert ("del-vm-100-disk-0",) in lvs("lv_name")
    made("alloc", "san", "102", "", "4M")
    pvesm("resize", other, "8M")
    assert made("alloc", "san", "100", "", "4M") == v  # the name is free, its blocks are not
    assert p.poll() is None and ("del-vm-100-disk-0",) in lvs("lv_name")
    for pid in stopped():
        os.kill(pid, signal.SIGCONT)
    assert p.wait(120) == 0
    assert not any(n.startswith("del-") for n, in lvs("lv_name"))
    tell("alloc and resize on the storage while a removal stands before its zeroing; its space is free when it is done")


# --- snapshots as a chain

CHAIN = "san:vm-140-disk-0.qcow2"
KIB64 = 64 << 10


def lv_of(volume):
    return f"{VG}/{volume.split(':')[1]}"


def turn_clock(seconds):
    time.clock_settime(time.CLOCK_REALTIME, time.time() + seconds)


def chain_write(number):
    """A block of its own for each state."""
    pvesm("activate", CHAIN)
    run("qemu-io", "-f", "qcow2", "-c", f"write -P {number} {number * KIB64} {KIB64}", "/dev/" + lv_of(CHAIN))
    pvesm("deactivate", CHAIN)


def chain_holds(*numbers):
    pvesm("activate", CHAIN)
    for number in numbers:
        out = run("qemu-io", "-r", "-f", "qcow2", "-c", f"read -P {number} {number * KIB64} {KIB64}", "/dev/" + lv_of(CHAIN))
        assert "verification failed" not in out, (number, out)
    pvesm("deactivate", CHAIN)


def assert_zero(number):
    pvesm("activate", CHAIN)
    out = run("qemu-io", "-r", "-f", "qcow2", "-c", f"read -P 0 {number * KIB64} {KIB64}", "/dev/" + lv_of(CHAIN))
    assert "verification failed" not in out, out
    pvesm("deactivate", CHAIN)


def chain_names():
    return [row["name"] for row in json.loads(pvesm("snapshot", "list", CHAIN, "--output-format", "json"))]


def proxmox_snapshot(name):
    """What Proxmox VE runs for it (PVE/Storage/LVMPlugin.pm, volume_snapshot)."""
    lv = CHAIN.split(":")[1]
    snap = f"snap_{lv.removesuffix('.qcow2')}_{name}.qcow2"
    run("lvrename", VG, lv, snap)
    run("lvcreate", "-aly", "-Wy", "--yes", "--size", "12M", "--name", lv, "--setautoactivation", "n", "--addtag", "pve-vm-140",
        "--addtag", "@pve-" + lv, VG)
    run("lvchange", "-aey", "@pve-" + lv)
    run("qemu-img", "create", "-F", "qcow2", "-b", snap, "-f", "qcow2", f"/dev/{VG}/{lv}", "-o", "extended_l2=on,cluster_size=128k")
    run("lvchange", "-aln", "@pve-" + lv)


def proxmox_activates(count):
    """By its tag, as Proxmox VE does: the volume and what it stands on."""
    tag = "@pve-" + CHAIN.split(":")[1]
    run("lvchange", "-aey", tag)
    active = [line for line in run("dmsetup", "ls").splitlines() if "disk--0" in line]
    assert len(active) == count, active
    run("lvchange", "-aln", tag)


def chain():
    with daemon():
        pvesm("add", "lvm", "san", "--vgname", VG, "--snapshot-as-volume-chain", "1")
    for order in (("second", "first", "third"), ("third", "first", "second"), ("first", "second", "third"))[:None if options.all else 1]:
        with daemon():
            chain_in_order(order)
    tell("snapshots by storaged and Proxmox VE in turn, the clock an hour ahead at the first: deleted in any order, nothing is lost")


def chain_in_order(order):
    """Makes three snapshots, the clock an hour ahead at the first, as before NTP has set it; deletes them in that order."""
    pvesm("alloc", "san", "140", CHAIN.split(":")[1], "8M", "--format", "qcow2")
    chain_write(1)
    turn_clock(3600)
    pvesm("snapshot", "add", CHAIN, "first")
    turn_clock(-3600)
    chain_write(2)
    proxmox_snapshot("second")
    chain_write(3)
    pvesm("snapshot", "add", CHAIN, "third")
    proxmox_activates(4)
    chain_write(4)
    assert chain_names() == ["first", "second", "third"], chain_names()
    assert "delete newer snapshots first" in pvesm("snapshot", "rollback", CHAIN, "second", ok=False)
    for name in order:
        pvesm("snapshot", "remove", CHAIN, name)
        chain_holds(1, 2, 3, 4)
    assert chain_names() == []
    pvesm("snapshot", "add", CHAIN, "last")
    chain_write(5)
    pvesm("snapshot", "rollback", CHAIN, "last")
    chain_holds(1, 2, 3, 4)
    assert_zero(5)
    assert lvs("lv_name") == [("snap_vm-140-disk-0_last.qcow2",), ("vm-140-disk-0.qcow2",)], lvs("lv_name")
    pvesm("free", CHAIN)
    assert lvs("lv_name") == [], lvs("lv_name")


def visible():
    return {name for name, in lvs("lv_name") if not name.startswith(("[", "pool"))}


def names():
    """The name snap_vm-150-data_old_s1 fits the volumes vm-150-data and vm-150-data_old."""
    short, long, snap = "vm-150-data.qcow2", "vm-150-data_old.qcow2", "snap_vm-150-data_old_s1.qcow2"
    with daemon():
        pvesm("add", "lvm", "san", "--vgname", VG, "--snapshot-as-volume-chain", "1")
        for name in (short, long):
            pvesm("alloc", "san", "150", name, "4M", "--format", "qcow2")
        pvesm("snapshot", "add", "san:" + long, "s1")
        pvesm("free", "san:" + short)
        assert visible() == {long, snap}, visible()
        pvesm("alloc", "san", "150", short, "4M", "--format", "qcow2")
        assert "has no snapshot" in pvesm("snapshot", "remove", "san:" + short, "old_s1", ok=False)
        run("lvchange", "--deltag", "pve-" + long, f"{VG}/{snap}")
        for command in (("free", "san:" + short), ("snapshot", "remove", "san:" + short, "old_s1")):
            assert f"lvchange --addtag pve-VOLUME {VG}/{snap}" in pvesm(*command, ok=False)
        run("lvchange", "--addtag", "pve-" + long, f"{VG}/{snap}")
        pvesm("free", "san:" + long)
        assert visible() == {short}, visible()


def thin_names():
    """The same with snapshots as Proxmox VE makes them, without a tag; and LVs with the name that a rollback uses."""
    short, long, snap = "vm-150-data", "vm-150-data_old", "snap_vm-150-data_old_s1"
    foreign = {"new-" + long, "new-vm-151-disk-0"}
    run("lvcreate", "-qq", "-y", "-T", "-L", "32m", "--poolmetadatasize", "4m", VG + "/pool")
    for name in (short, long, *foreign):
        run("lvcreate", "-qq", "-an", "-V", "4m", "-n", name, "--thinpool", VG + "/pool")
    run("lvcreate", "-qq", "-n", snap, "-pr", "-s", f"{VG}/{long}")
    with daemon():
        pvesm("add", "lvmthin", "thin", "--vgname", VG, "--thinpool", "pool")
        refusal = pvesm("snapshot", "rollback", "thin:" + long, "s1", ok=False)
        pvesm("free", "thin:" + short)
        assert visible() == {long, snap, *foreign}, visible()
        assert "temporarily needs the name" in refusal, refusal
        run("lvremove", "-qq", "-y", *(f"{VG}/{name}" for name in foreign))
        pvesm("snapshot", "rollback", "thin:" + long, "s1")  # the snapshot loses its origin
        pvesm("alloc", "thin", "150", short, "4M")
        for command in (("free", "thin:" + short), ("snapshot", "rollback", "thin:" + short, "old_s1")):
            assert "lvchange --addtag storaged-snapshot-of/VOLUME" in pvesm(*command, ok=False)
        run("lvchange", "--addtag", "storaged-snapshot-of/" + long, f"{VG}/{snap}")
        pvesm("free", "thin:" + long)
        assert visible() == {short}, visible()


def set_header(lv, *how):
    run("lvchange", "-ay", lv)
    run("qemu-img", "create", "-q", "-u", "-f", "qcow2", *how, "/dev/" + lv, "1M")
    run("lvchange", "-an", lv)


def headers():
    """Images that were copied onto an LV and refer to a file of the node, or to another guest's volume."""
    outside = "/run/outside"
    with open(outside, "wb") as f:
        f.write(b"x" * MIB)
    export = ("export", CHAIN, "raw+size", "/run/exported")
    with daemon():
        pvesm("add", "lvm", "san", "--vgname", VG, "--snapshot-as-volume-chain", "1")
        pvesm("alloc", "san", "140", CHAIN.split(":")[1], "1M", "--format", "qcow2")
        run("lvcreate", "-qq", "-y", "-L", "4m", "-n", "vm-141-disk-0", VG)
        for how, named in ((("-F", "raw", "-b", outside), outside), (("-F", "raw", "-b", "vm-141-disk-0"), "vm-141-disk-0"),
                           (("-o", "data_file=" + outside), "data file")):
            set_header(lv_of(CHAIN), *how)
            for command in (export, ("resize", CHAIN, "2M"), ("snapshot", "add", CHAIN, "s1")):
                said = pvesm(*command, ok=False)
                assert named in said, said
        set_header(lv_of(CHAIN))
        pvesm("snapshot", "add", CHAIN, "s1")
        set_header(lv_of(CHAIN), "-F", "raw", "-b", outside)
        pvesm(*export, "--snapshot", "s1")
        os.unlink(export[-1])
        set_header(VG + "/snap_vm-140-disk-0_s1.qcow2", "-F", "raw", "-b", outside)
        assert "not part of this volume" in pvesm(*export, "--snapshot", "s1", ok=False)


def crash():
    with daemon("lvm.snapshot.detached=kill"):
        pvesm("add", "lvm", "san", "--vgname", VG, "--snapshot-as-volume-chain", "1")
        pvesm("alloc", "san", "140", CHAIN.split(":")[1], "8M", "--format", "qcow2")
        for number, name in enumerate(("aa", "bb"), 1):
            chain_write(number)
            pvesm("snapshot", "add", CHAIN, name)
        pvesm("snapshot", "remove", CHAIN, "bb", ok=False)
    with daemon():
        chain_holds(1, 2)
        assert sorted(chain_names()) == ["aa", "bb"]
        assert "delete it again" in pvesm("snapshot", "rollback", CHAIN, "bb", ok=False)
        pvesm("snapshot", "remove", CHAIN, "bb")
        assert chain_names() == ["aa"]
        chain_holds(1, 2)
        damaged = f"/dev/{VG}/snap_vm-140-disk-0_aa.qcow2"
        run("lvchange", "-ay", damaged)
        with open(damaged, "r+b", buffering=0) as f:
            head = f.read(4096)
            f.seek(0)
            f.write(bytes(4096))
            os.fsync(f.fileno())
        for words in (("snapshot", "remove", CHAIN, "aa"), ("snapshot", "rollback", CHAIN, "aa"), ("snapshot", "add", CHAIN, "cc"), ("resize", CHAIN, "64M")):
            assert "has no valid qcow2 image" in pvesm(*words, ok=False), words
        with open(damaged, "r+b", buffering=0) as f:
            f.write(head)
            os.fsync(f.fileno())
        run("lvchange", "-an", damaged)
        chain_holds(1, 2)
        pvesm("free", CHAIN)
    tell("a deletion killed in the middle is done again; of a chain with a damaged image nothing is changed")


def chain_size():
    """Of the image, from its header."""
    pvesm("activate", CHAIN)
    size = json.loads(run("qemu-img", "info", "--output", "json", "/dev/" + lv_of(CHAIN)))["virtual-size"]
    pvesm("deactivate", CHAIN)
    return size


def lv_active(name):
    return os.path.exists(f"/dev/{VG}/{name}")


def resize():
    """A volume with snapshots: killed when its LV is larger already and its image is not, and again; then a snapshot alone is read."""
    def listed():
        return [(row["size"], row.get("approximate-size", 0)) for row in get("/nodes/n1/storage/san/content")]
    with daemon("lvm.resize.extended=kill"):
        pvesm("add", "lvm", "san", "--vgname", VG, "--snapshot-as-volume-chain", "1")
        pvesm("alloc", "san", "140", CHAIN.split(":")[1], "8M", "--format", "qcow2")
        for number, name in enumerate(("aa", "bb"), 1):
            chain_write(number)
            pvesm("snapshot", "add", CHAIN, name)
        pvesm("resize", CHAIN, "16M", ok=False)
        assert chain_size() == 8 * MIB
    with daemon():
        pvesm("resize", CHAIN, "16M")
        assert chain_size() == 16 * MIB and listed()[0][0] == 16 * MIB, listed()
        assert not lv_active("vm-140-disk-0.qcow2") and not lv_active("snap_vm-140-disk-0_aa.qcow2")
        pvesm("activate", CHAIN)
        pvesm("resize", CHAIN, "24M")
        assert lv_active("vm-140-disk-0.qcow2") and lv_active("snap_vm-140-disk-0_aa.qcow2"), "what was active stays so"
        pvesm("activate", CHAIN, "--snapname", "bb")
        pvesm("deactivate", CHAIN, "--snapname", "bb")
        assert lv_active("snap_vm-140-disk-0_bb.qcow2"), "the volume stands on it"
        pvesm("deactivate", CHAIN)
        chain_holds(1, 2)
        pvesm("activate", CHAIN, "--snapname", "bb")  # its image stands on that of aa
        out = run("qemu-io", "-r", "-f", "qcow2", "-c", f"read -P 1 {KIB64} {KIB64}", f"/dev/{VG}/snap_vm-140-disk-0_bb.qcow2")
        assert "verification failed" not in out, out
        pvesm("deactivate", CHAIN, "--snapname", "bb")
        assert not any(lv_active(f"snap_vm-140-disk-0_{name}.qcow2") for name in ("aa", "bb"))
        pvesm("snapshot", "rollback", CHAIN, "bb")
        assert chain_size() == 8 * MIB and listed()[0] != (24 * MIB, 0), listed()
    tell("a resize killed between the LV and its image is done again; a snapshot is read with those below it")


# --- the group's own lock

@contextlib.contextmanager
def shared_group():
    """lvmlockd runs without a lock manager. Afterwards the group can't be used without it: such a story is the last of its boot."""
    lvm_conf("global {\n use_lvmlockd = 1\n event_activation = 0\n use_lvmpolld = 0\n}\ndevices {\n use_devicesfile = 0\n"
             f" global_filter = [ \"a|^{DISK}$|\", \"r|.*|\" ]\n}}\nactivation {{\n monitoring = 0\n}}\n")
    with open("/run/lvmlockd.log", "wb") as log, subprocess.Popen(["lvmlockd", "--test", "-f", "-g", "dlm"], stdout=log, stderr=log) as lockd:
        try:
            wait("lvmlockd", lambda: subprocess.run(["lvmlockctl", "--info"], capture_output=True, check=False).returncode == 0)
            run("vgchange", "-y", "--locktype", "dlm", VG)
            yield
        finally:
            lockd.kill()


class LiveGuest:
    """A QEMU that counts on a chain of LVs."""

    def __init__(self, chain):
        self.chain = chain
        pvesm("activate", CHAIN)
        chain.restart_count(chain.image(TOP)["path"])
        ours, theirs = socket.socketpair()
        with ours, theirs:
            self.p = subprocess.Popen(["qemu-system-x86_64", "-accel", "tcg,tb-size=16", "-m", "16", "-nodefaults", "-display", "none", "-boot", "a",
                                       "-drive", "if=floppy,format=raw,readonly=on,file=/run/counter.img", *chain.options(),
                                       "-chardev", f"socket,id=qmp,fd={theirs.fileno()}", "-mon", "qmp,mode=control"],
                                      stdin=subprocess.DEVNULL, pass_fds=[theirs.fileno()])
            self.file = ours.makefile("rwb")
        chain.qmp = self.qmp
        self.qmp("qmp_capabilities")

    def qmp(self, command, **arguments):
        self.file.write(json.dumps({"execute": command, "arguments": {k.replace("_", "-"): v for k, v in arguments.items()}}).encode())
        self.file.flush()
        reply = next(r for r in map(json.loads, self.file) if "return" in r or "error" in r)
        assert "return" in reply, (command, reply)
        return reply["return"]

    def end(self):
        self.chain.writes()
        self.qmp("stop")
        self.p.kill()
        self.p.wait()


def post_step(**params):
    c = Api()
    c.request("POST", "/api2/json/nodes/n1/storage/san/chain", urllib.parse.urlencode({"volume": CHAIN, **params}),
              {"Content-Type": "application/x-www-form-urlencoded"})
    r = c.getresponse()
    return r.status, r.read().decode()


def live():
    """The chain of a running guest, in a shared group. The first step of each kind is killed at every point, and then repeated."""
    points = {("add", False): ["snapshot.prepared", "snapshot.renamed", "chain.done"], ("rename", False): ["chain.tagged", "chain.done"],
              ("drop", True): ["chain.tagged", "chain.removed", "chain.promoted"], ("drop", False): ["chain.before", "chain.done"]}
    running = []

    def restart(faults=""):
        if running:
            running.pop().stop()
        running.append(Daemon(faults))

    def step(**params):
        kills = points.pop((params["step"], params["snapname"] == TOP), [])
        for point in kills:
            restart(f"lvm.{point}=kill")
            assert post_step(**params)[0] != 200, (point, params)
        if kills:
            restart()
        answer = post_step(**params)
        assert answer[0] == 200, (params, answer)

    with open("/share/counter.img", "rb") as f, open("/run/counter.img", "wb") as paced:
        paced.write(f.read(509) + b"\1" + f.read()[1:])
    with shared_group():
        restart()
        try:
            live_steps(LiveChain(lambda: get(f"/nodes/n1/storage/san/chain?volume={CHAIN}"), step, "host_device"))
        finally:
            running.pop().stop()
    assert not points, points
    tell("snapshots taken and deleted under a guest, the worker killed at each point: nothing is lost, nothing left")


def live_steps(chain):
    name = CHAIN.split(":")[1]
    pvesm("add", "lvm", "san", "--vgname", VG, "--snapshot-as-volume-chain", "1", "--saferemove", "1")
    pvesm("alloc", "san", "140", name, "8M", "--format", "qcow2")
    qemu = LiveGuest(chain)
    chain.snapshot("aa")
    chain.resize(32 * MIB)
    chain.snapshot("bb")
    chain.snapshot("cc")
    for image in (TOP, "aa"):
        assert "is still open" in post_step(step="drop", snapname=image)[1]
    assert [(i["name"], i["size"] // MIB) for i in chain.chain()] == [(TOP, 32), ("cc", 32), ("bb", 32), ("aa", 8)], chain.chain()
    assert {row[0] for row in lvs("lv_active_exclusively")} == {"active exclusively"}
    chain.lap()
    chain.delete("cc")
    chain.delete("aa", finish=False)
    pvesm("activate", CHAIN)
    assert "_aa.qcow2" in run("qemu-img", "info", "-U", f"/dev/{VG}/{name}"), "the header was changed under the guest"
    qemu.end()
    pvesm("deactivate", CHAIN)
    qemu = LiveGuest(chain)
    assert chain.names() == [TOP, "bb"], chain.names()
    chain.delete("bb")
    qemu.end()
    chain.check(f"/dev/{VG}/{name}")
    run("qemu-img", "dd", "-f", "qcow2", "bs=32k", "count=1", f"if=/dev/{VG}/{name}", f"of={GUEST_DISK}")
    assert json.loads(guest("damage", GUEST_DISK)) == [] and int(guest("count", GUEST_DISK)) > 2
    assert [(lv, set(tags.split(","))) for lv, tags in lvs("lv_name", "lv_tags")] == \
        [(name, {"pve-vm-140", "pve-" + name, f"storaged-size/{32 * MIB}"})], lvs("lv_name", "lv_tags")
    pvesm("snapshot", "add", CHAIN, "dd")
    pvesm("activate", CHAIN)
    pvesm("snapshot", "remove", CHAIN, "dd")  # under the lease, so without the storage's lock
    chain.check(f"/dev/{VG}/{name}")
    assert [row[0] for row in lvs("lv_name")] == [name], lvs("lv_name")


def locks():
    """What the storage does to a shared group; lvmlockd says who had the lock."""
    with shared_group(), daemon():
        pvesm("add", "lvm", "san", "--vgname", VG, "--snapshot-as-volume-chain", "1", "--saferemove", "1")
        locked_operations()
    tell("each operation on a volume had the group's lock, whatever its worker had done before")


def locked_operations():
    def history():
        return LockLog(run("lvmlockctl", "--dump"))
    raw, moved = "san:vm-150-disk-0", "san:vm-151-disk-0"
    for words, is_change in (
            (("alloc", "san", "150", "vm-150-disk-0", "4M", "--format", "raw"), True), (("list", "san"), False), (("resize", raw, "8M"), True),
            (("activate", raw), False), (("deactivate", raw), False), (("rename", raw, "--vmid", "151"), True), (("free", moved), True),
            (("alloc", "san", "140", "vm-140-disk-0.qcow2", "8M", "--format", "qcow2"), True), (("snapshot", "add", CHAIN, "aa"), True),
            (("snapshot", "list", CHAIN), False), (("snapshot", "rollback", CHAIN, "aa"), True), (("snapshot", "add", CHAIN, "bb"), True), (("snapshot", "remove", CHAIN, "aa"), True),
            (("resize", CHAIN, "12M"), True), (("free", CHAIN), True)):
        begin = history().last()
        pvesm(*words)
        modes, bare = history().taken(VG, begin)
        assert bare == [] and ("ex" in modes) == is_change, (words, modes, bare)
    reader_beside_a_writer()


def reader_beside_a_writer():
    """Who has a volume exclusively keeps it so when it, or a snapshot of it, is activated for reading as well."""
    pvesm("alloc", "san", "140", "vm-140-disk-0.qcow2", "8M", "--format", "qcow2")
    pvesm("snapshot", "add", CHAIN, "aa")

    def held():
        return re.findall(r"^LK LV (\w+) ", run("lvmlockctl", "--info"), re.M)
    pvesm("activate", CHAIN)
    assert held().count("ex") == 2, held()
    pvesm("activate", CHAIN, "--mode", "read-only")
    pvesm("activate", CHAIN, "--snapname", "aa")
    assert held().count("ex") == 2 and "sh" not in held(), held()
    pvesm("deactivate", CHAIN)
    pvesm("activate", CHAIN, "--mode", "read-only")
    assert "ex" not in held() and "sh" in held(), held()
    pvesm("deactivate", CHAIN)
    pvesm("free", CHAIN)


# --- a storage that is lost

def lost():
    """No path is left, guests write on, and the map below is told to queue again and again, as multipathd does with `no_path_retry queue`."""
    lvm_conf('devices { use_devicesfile = 0 global_filter = [ "a|^/dev/mapper/lun$|", "r|.*|" ] }\nactivation { monitoring = 0 }\n')
    run("modprobe", "-a", "dm-multipath", "dm-round-robin")
    s = os.stat(GUEST_DISK)
    path = f"{os.major(s.st_rdev)}:{os.minor(s.st_rdev)}"
    sectors = run("blockdev", "--getsz", GUEST_DISK)
    run("dmsetup", "create", "lun", "--table", f"0 {sectors} multipath 3 queue_if_no_path queue_mode bio 0 1 1 round-robin 0 1 1 {path} 1")
    run("vgcreate", "-qq", "lost", "/dev/mapper/lun")
    names = [f"vm-{i}-disk-0" for i in range(160, 168)]
    for name in names:
        run("lvcreate", "-qq", "-y", "-L", "4M", "-n", name, "lost")
    write = "while [ ! -e /run/stop ]; do dd if=/dev/zero of=/dev/lost/{} bs=4k count=64 oflag=direct 2> /dev/null; done"
    guests = [subprocess.Popen(["sh", "-c", write.format(name)]) for name in names]
    queues = subprocess.Popen(["sh", "-c", "while [ ! -e /run/stop ]; do dmsetup message lun 0 queue_if_no_path; done"])
    try:
        run("dmsetup", "message", "lun", "0", f"fail_path {path}")
        begun = time.monotonic()
        run(BUILD + "/storaged-cut-off", "lost", timeout=100)
        seconds = time.monotonic() - begun
    finally:
        open("/run/stop", "w", encoding="ascii").close()
        queues.wait()
        run("dmsetup", "message", "lun", "0", f"reinstate_path {path}")
        for p in guests:
            p.wait()
    tables = [run("dmsetup", "table", "lost-" + name.replace("-", "--")).split()[2] for name in names]
    assert tables == ["error"] * len(names), tables
    for name in names:
        run("dmsetup", "remove", "lost-" + name.replace("-", "--"))
    run("dmsetup", "remove", "lun")
    tell(f"{len(names)} volumes with writers cut off in {seconds:.1f} s from a LUN without paths that was told to queue all the while")


# --- speed

class InProcess:
    """LVM within this process, as a worker has it."""

    def __init__(self):
        self.lib = ctypes.CDLL("liblvm2cmd.so.2.03")
        self.lib.lvm2_init.restype = ctypes.c_void_p
        self.handle = ctypes.c_void_p(self.lib.lvm2_init())
        self.lib.lvm2_run.argtypes = (ctypes.c_void_p, ctypes.c_char_p)
        self.lib.lvm2_exit.argtypes = (ctypes.c_void_p,)
        self.null = os.open("/dev/null", os.O_WRONLY)

    def __call__(self, command):
        sys.stdout.flush()
        kept = os.dup(1)
        os.dup2(self.null, 1)
        try:
            begun = time.perf_counter()
            r = self.lib.lvm2_run(self.handle, command.encode())
            seconds = time.perf_counter() - begun
        finally:
            os.dup2(kept, 1)
            os.close(kept)
        assert r == 1, f"{command}: {r}"
        return seconds * 1000

    def end(self):
        self.lib.lvm2_exit(self.handle)


def many(count):
    """That many volumes in one commit: LVM's own backup with them written in, restored."""
    path = "/run/many"
    run("vgcfgbackup", "-qq", "-f", path, VG)
    text = open(path, encoding="ascii").read()
    rows = []
    for i in range(count):
        number = f"{i:032d}"
        uuid = "-".join((number[:6], number[6:10], number[10:14], number[14:18], number[18:22], number[22:26], number[26:]))
        rows.append(f"""vm-300-disk-{i} {{
id = "{uuid}"
status = ["READ", "WRITE", "VISIBLE"]
flags = []
tags = ["pve-vm-300"]
creation_time = 1700000000
creation_host = "n1"
segment_count = 1
segment1 {{
start_extent = 0
extent_count = 1
type = "striped"
stripe_count = 1
stripes = ["pv0", {i}]
}}
}}""")
    assert "logical_volumes" not in text, "the group is empty at the begin"
    at = text.rindex("}")  # the group's own
    with open(path, "w", encoding="ascii") as f:
        f.write(text[:at] + "logical_volumes {\n" + "\n".join(rows) + "\n}\n" + text[at:])
    run("vgcfgrestore", "-qq", "-f", path, VG)


def median(values):
    return statistics.median(values)


def listing():
    begun = time.perf_counter()
    text = get_text("/nodes/n1/storage/san/content")
    return (time.perf_counter() - begun) * 1000, len(json.loads(text)["data"])  # what this script then makes of it is no part of it


def bench():
    count, rounds = options.volumes, options.rounds
    many(count)
    figures = {"volumes": count}
    with daemon():
        pvesm("add", "lvm", "san", "--vgname", VG)
        listing()
        assert listing()[1] == count, listing()
        report = InProcess()
        fields = "lv_name,lv_uuid,lv_size,lv_tags,lv_time,lv_layout,pool_lv,origin"
        lvs_command = f"lvs --reportformat json --units b --nosuffix -o {fields} {VG}"
        report(lvs_command)
        cold, warm, reports, commands = [], [], [], []
        for i in range(rounds):  # in turns, so that the machine's load is shared
            run("lvchange", "-qq", "--addtag", f"x{i}", f"{VG}/vm-300-disk-1")
            cold.append(listing()[0])
            warm += [listing()[0] for _ in range(5)]
            reports.append(report(lvs_command))
            begun = time.perf_counter()
            pvesm("list", "san")
            commands.append((time.perf_counter() - begun) * 1000)
        figures.update(list_cold=cold, list_warm=warm, report=reports, list_command=commands)
        allocs, creates, inside_creates = [], [], []
        for i in range(rounds):
            begun = time.perf_counter()
            run("lvcreate", "-qq", "-y", "-Wy", "-Zy", "-L", "512k", "-n", f"vm-301-disk-{i}", VG)
            creates.append((time.perf_counter() - begun) * 1000)
            inside_creates.append(report(f"lvcreate -qq -y -Wy -Zy -L 512k -n vm-302-disk-{i} {VG}"))
            c = Api()
            begun = time.perf_counter()
            c.request("POST", "/api2/json/nodes/n1/storage/san/content", "vmid=303&filename=&size=512",
                      {"Content-Type": "application/x-www-form-urlencoded"})
            r = c.getresponse()
            body = r.read()
            allocs.append((time.perf_counter() - begun) * 1000)
            assert r.status == 200, body
        report.end()
        figures.update(alloc=allocs, lvcreate=creates, lvcreate_in_process=inside_creates)
    print("FIGURES " + json.dumps(figures), flush=True)
    m = {key: median(value) for key, value in figures.items() if key != "volumes"}
    tell(f"{count} volumes: list {m['list_cold']:.0f} ms after a change ({m['list_cold'] / m['report']:.2f} of LVM's report), "
         f"{m['list_warm']:.1f} ms without; alloc {m['alloc']:.0f} ms ({m['alloc'] / m['lvcreate']:.2f} of lvcreate, "
         f"{m['alloc'] / m['lvcreate_in_process']:.2f} of one in process)")


options = None


def clean(conf):
    """As at the begin: no storage, no volume, LVM as the node has it."""
    lvm_conf(conf)
    for path in ("/etc/pve", "/var/lib/storaged", "/etc/lvm/devices"):
        shutil.rmtree(path, ignore_errors=True)
    os.makedirs("/etc/pve", exist_ok=True)
    run("lvremove", "-qq", "-y", "-f", VG)
    run("wipefs", "-qq", "-a", GUEST_DISK)


def main():
    global options
    a = argparse.ArgumentParser()
    a.add_argument("names", nargs="+", choices=["thin", "guard", "hints", "zeroing", "chain", "crash", "resize", "locks", "lost", "bench",
                                                "names", "thin_names", "headers", "live"])
    a.add_argument("--volumes", type=int, default=100)
    a.add_argument("--rounds", type=int, default=5)
    a.add_argument("--all", action="store_true", help="each point of a crash, not only the worst")
    options = a.parse_args()
    conf = open("/etc/lvm/lvm.conf", encoding="ascii").read()
    for name in options.names:
        clean(conf)
        globals()[name]()
        tell(f"{name}: ok")


if __name__ == "__main__":
    main()
