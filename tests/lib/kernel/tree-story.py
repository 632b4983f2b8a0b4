#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""tree-story.py STORY [NUMBER…]: changes trees of snapshots and compares them with a model. Runs in a node of lab_thin_tree.py."""
import collections
import functools
import http.client
import itertools
import json
import os
import random
import socket
import subprocess
import sys
import time
import urllib.parse

from livechain import TOP, LiveChain

MIB = 1 << 20
BLOCK = 32 << 10  # a quarter of a cluster
STEP = 8 * MIB
PROMPT = b"qemu-io> "
PLUGIN = "/share/plugin/tests/pve"


class Refused(Exception):
    pass


def run(*argv):
    r = subprocess.run(argv, capture_output=True, text=True, check=False)
    if r.returncode != 0:
        raise Refused(f"{argv[0]} {argv[-1]}: {r.stdout}{r.stderr}")
    return r.stdout


@functools.cache
def qemu_io():
    """One process that keeps its memory: starting a program and touching new pages are slow in a node."""
    env = dict(os.environ, MALLOC_MMAP_MAX_="0", MALLOC_TRIM_THRESHOLD_=str(256 * MIB))
    return subprocess.Popen(["qemu-io"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0, env=env)


def io(image, *commands):
    """What qemu-io prints. It takes one line at a time, and prompts before each."""
    said, first = b"", qemu_io.cache_info().currsize == 0
    for n, command in enumerate((f"open -t none -d unmap -o driver=qcow2 {image}", *commands, "close"), 1 + first):
        qemu_io().stdin.write(command.encode() + b"\n")
        while said.count(PROMPT) < n:
            said += qemu_io().stdout.read(4096) or sys.exit(f"qemu-io has ended: {said}")
    return said.replace(PROMPT, b"").decode()


def connect(path):
    s = socket.socket(socket.AF_UNIX)
    s.connect(path)
    return s


def fetch(method, path):
    c = http.client.HTTPConnection("localhost")
    c.sock = connect("/run/storaged/api.sock")
    c.request(method, path)
    answer = c.getresponse()
    body = answer.read().decode()
    c.close()
    if answer.status != 200:
        raise Refused(f"{path}: {body}")
    return body


def api(method, verb, **parameters):
    return json.loads(fetch(method, f"/api2/json/nodes/localhost/storage/ibm/{verb}?{urllib.parse.urlencode(parameters)}"))["data"]


def refused(words, fn, *arguments, **more):
    try:
        fn(*arguments, **more)
    except Refused as e:
        assert words in str(e), e
    else:
        raise AssertionError(f"not refused with '{words}': {arguments}")


def same(found, wanted):
    assert found == wanted, f"{found} is not {wanted}"


def lvs():
    return dict(map(str.split, run("lvs", "--noheadings", "-o", "lv_name,lv_tags", "ibm").splitlines()))


def restart(faults=""):
    run("sh", "-c", f"pkill -F /run/storaged.pid; pidwait -F /run/storaged.pid; STORAGED_FAULTS='{faults}' /share/node/storaged-up")


class Disk:
    """A volume, and its model: for each image its parent, and the byte that fills each block."""

    def __init__(self, mib=32):
        self.volid = api("POST", "content", vmid=100, filename="", size=f"{mib}M")
        self.content, self.parent = {TOP: bytearray(mib * MIB // BLOCK)}, {TOP: None}
        self.do("activate")

    def do(self, verb, method="POST", **parameters):
        return api(method, verb, volume=self.volid, sync=1, **parameters)

    def path(self, name=TOP):
        own = os.path.basename(self.volid[4:])
        return "/dev/ibm/" + (own if name == TOP else f"snap_{own[:-6]}_{name}.qcow2")

    def space(self):
        return api("GET", "content/" + urllib.parse.quote(self.volid, safe=""))["space"]

    def snapshots(self):
        return {row["name"]: row for row in api("GET", "snapshot", volume=self.volid)}

    def write(self, mib, length, byte=0, command=None):
        """No guest runs, so nobody else extends the volume."""
        at, n = int(mib * MIB), int(length * MIB)
        while said := io(self.path(), f"{command or f'write -P {byte}'} -q {at} {n}"):
            assert "No space left" in said, said
            run("lvextend", "-L", f"+{n}b", self.path())
        self.content[TOP][at // BLOCK:(at + n) // BLOCK] = bytes([byte]) * (n // BLOCK)

    def took(self, name):
        self.content[name], self.parent[name], self.parent[TOP] = self.content[TOP][:], self.parent[TOP], name

    def rolled_back(self, name):
        self.content[TOP], self.parent[TOP] = self.content[name][:], name

    def deleted(self, name):
        children = [child for child, parent in self.parent.items() if parent == name]
        self.parent.update(dict.fromkeys(children, self.parent.pop(name)))
        del self.content[name]
        return children

    def snapshot(self, name):
        self.do("snapshot", snapname=name)
        self.do("activate")
        self.took(name)

    def rollback(self, name):
        self.do("rollback", snapname=name)
        self.rolled_back(name)

    def delete(self, name):
        self.do("snapshot", "DELETE", snapname=name)
        return self.deleted(name)

    def grow(self):
        self.content[TOP] += bytes(MIB // BLOCK)
        self.do("resize", "PUT", size=len(self.content[TOP]) * BLOCK // 1024)

    def become_clone(self):
        self.do("deactivate")
        base = self.volid = self.do("template")
        self.volid = self.do("clone", vmid=101)
        self.do("activate")
        return base

    def check(self, names=None):
        rows = self.snapshots()
        current = next((name for name, row in rows.items() if row.get("current")), None)
        same({TOP: current, **{name: row.get("parent") for name, row in rows.items()}}, self.parent)
        for name in self.content if names is None else names:
            if rows.get(name, {}).get("deleting"):
                refused("delete it again", self.do, "rollback", snapname=name)
                continue
            reads, at = [], 0
            for byte, blocks in itertools.groupby(self.content[name]):
                n = len(list(blocks)) * BLOCK
                reads += [f"read -q -P {byte} {at + k} {min(2 * MIB, n - k)}" for k in range(0, n, 2 * MIB)]
                at += n
            same(io("-r " + self.path(name), *reads, "length"), f"{at // MIB} MiB\n")

    def check_group(self):
        """There is one thin LV for each image, and no trace of unfinished work."""
        found = {name: tags for name, tags in lvs().items() if not name.startswith("base-")}
        same(sorted(found), sorted(os.path.basename(self.path(name)) for name in self.content))
        for name, content in self.content.items():
            tags = found[os.path.basename(self.path(name))]
            assert {"storaged-thin", f"storaged-size/{len(content) * BLOCK}"} <= set(tags.split(",")), (name, tags)
            assert not any(f",storaged-{word}" in tags for word in ("becomes", "deleting", "rollback", "unfinished")), (name, tags)

    def free(self):
        self.check()
        self.check_group()
        for name in self.content:
            run("sh", "-c", f"qemu-img check -q {self.path(name)} || test $? = 3")
        run("pvesm", "free", self.volid)


def branches():
    d = Disk(64 << 10)
    d.write(0, 10, 1)
    d.snapshot("aa")
    d.write(8, 1, 2)
    d.snapshot("bb")
    same([row["space"]["allocated"] for row in d.snapshots().values()], [12 * MIB, 4 * MIB])
    d.write(0, 12, 3)
    d.rollback("aa")
    same(d.space()["allocated"], 16 * MIB + STEP)
    d.delete("bb")
    d.delete("aa")
    run("pvesm", "free", d.volid)

    d = Disk()
    d.write(0, 20, 1)
    d.snapshot("aa")
    d.write(2, 12, command="discard")
    d.write(20, 6, 2)
    d.snapshot("bb")
    for byte, name in enumerate(("cc", "dd"), 3):
        d.grow()
        d.write(19 + byte, 2, byte)
        d.snapshot(name)
        d.rollback("bb")
    for name in ("bb", "aa", "dd"):
        d.check()
        d.delete(name)
    d.free()


def random_step(d, rng, i):
    names, changed = [name for name in d.content if name != TOP], [TOP]
    weights = {"write": 6, "zero": 1, "discard": 2, "snapshot": 5 * (len(names) < 7), "rollback": 3 * bool(names),
               "delete": 0.8 * len(names), "grow": 0.5, "reclaim": 1}
    (what,) = rng.choices(list(weights), weights.values())
    unit = 8 if what == "discard" else 32  # parts of a MiB: only whole clusters can be discarded
    n = rng.randint(1, unit * rng.choice((1, 8)))
    at = rng.randint(0, len(d.content[TOP]) * BLOCK * unit // MIB - n)
    print(i, what, d.parent, file=sys.stderr)
    if what == "write":
        d.write(at / unit, n / unit, rng.randint(1, 255))
    elif what in ("zero", "discard"):
        d.write(at / unit, n / unit, command="write -z" if what == "zero" else what)
    elif what == "snapshot":
        d.snapshot(f"s{i}")
    elif what == "rollback":
        d.rollback(rng.choice(names))
    elif what == "delete":
        changed = d.delete(rng.choice(names))
        what += f" with {min(len(changed), 2)}{'+' * (len(changed) > 1)} children"
    elif what == "grow":
        d.grow()
    else:
        d.do("reclaim")
        d.check_group()
        changed = None
    d.check(changed)
    return what


def at_random(count, seed):
    rng, d = random.Random(seed), Disk(16)
    done = collections.Counter(random_step(d, rng, i) for i in range(count))
    d.free()
    print(dict(sorted(done.items())))


REPLACING = ("replace.before", "replace.tagged", "replace.decided", "replace.renamed", "replace.purge")
KILLS = {"snapshot": ("snapshot.prepared", "snapshot.renamed", "thin.trim"), "rollback": ("rollback.tagged", "rollback.emptied"),
         "fork": ("merge.extended", "merge.pulled", "snapshot.detached"), "top": ("merge.tagged", *REPLACING), "middle": REPLACING[1:4],
         "reclaim": ("reclaim.made", *REPLACING[1:4])}


def kill_at(what, point):
    d = Disk(16)
    d.write(0, 0.25 if what == "fork" else 3, 1)
    d.snapshot("aa")
    d.write(2, 2, 2)
    if what in ("rollback", "fork", "middle"):
        d.snapshot("bb")
    if what == "fork":
        d.rollback("aa")
        d.write(1, 2, 3)
    if what == "reclaim":
        d.write(4, 10, 3)
        d.write(3, 9, command="discard")
    work = {"snapshot": lambda: d.snapshot("cc"), "rollback": lambda: d.rollback("aa"),
            "reclaim": lambda: d.do("reclaim")}.get(what, lambda: d.delete("aa"))
    restart(f"lvm.{point}=kill")
    refused("worker", work)
    restart()
    assert d.volid in [row["volid"] for row in api("GET", "content")]
    d.do("activate")
    rows = d.snapshots()
    if "cc" in rows:
        d.took("cc")
    if what == "rollback":
        d.rolled_back("aa")
    if what in ("fork", "top", "middle"):
        assert "aa" not in rows, "the activation has not waited for the removal"
        d.deleted("aa")
    d.write(1.5, 1, 9)
    d.check()
    if "aa" in rows and "cc" not in rows:
        work()
    d.free()


def kills(count, seed):
    cases = [(what, point) for what, points in KILLS.items() for point in points]
    for case in random.Random(seed).sample(cases, min(count, len(cases))):
        print(*case, end="; ", flush=True)
        kill_at(*case)


def limits():
    d = Disk(64)
    d.write(0, 24, 1)
    d.snapshot("aa")
    d.snapshot("bb")
    d.rollback("aa")
    run("lvcreate", "-an", "-Zn", "-l", "100%FREE", "-n", "filler", "ibm")
    refused("free", d.delete, "aa")
    run("lvremove", "-y", "ibm/filler")
    d.check()
    d.do("deactivate")
    run("pvesm", "set", "ibm", "--bwlimit", "move=2048")
    begin = time.monotonic()
    with subprocess.Popen(["pvesm", "snapshot", "remove", d.volid, "aa"], stdout=subprocess.DEVNULL) as merge:
        while subprocess.run(["pgrep", "-f", "^qemu-img rebase -p"], capture_output=True, check=False).returncode:
            assert merge.poll() is None
            time.sleep(0.1)
        refused("wait for it", d.do, "activate")  # so the storage's lock is free
    same(merge.returncode, 0)
    print(f"24 MiB at 2 MiB/s: {time.monotonic() - begin:.1f} s")
    assert time.monotonic() - begin > 10
    run("pvesm", "set", "ibm", "--delete", "bwlimit")
    same(api("GET", "holders", volume=d.volid), [])
    d.deleted("aa")
    d.do("activate")
    d.free()


def reclaim():
    d = Disk(128)
    d.write(0, 40, 1)
    d.write(8, 24, command="discard")
    d.snapshot("aa")
    d.write(36, 40, 2)
    d.write(2, 2, command="discard")
    d.write(44, 24, command="discard")
    before = d.space()
    same(before["used"] // MIB, 33)
    with open(d.path(), "rb"):
        refused(d.volid, d.do, "reclaim")
    freed = d.do("reclaim")["reclaimed"]
    after = d.space()
    same((after["allocated"], after["promised"], freed), (40 * MIB + STEP, 148 * MIB, before["allocated"] - after["allocated"]))
    same(d.do("reclaim"), {"reclaimed": 0})
    print(f"{before['allocated'] // MIB} MiB became {after['allocated'] // MIB}")
    d.free()


def clones():
    d = Disk()
    d.write(0, 20, 1)
    base = d.become_clone()
    same(d.volid, "ibm:base-100-disk-0.qcow2/vm-101-disk-0.qcow2")
    same([row["volid"] for row in api("GET", "content")], [base, d.volid])
    d.write(1, 12, 2)
    d.write(2, 10, command="discard")
    assert d.do("reclaim")["reclaimed"] > 0
    d.snapshot("aa")
    d.write(0, 2, 3)
    d.snapshot("bb")
    d.rollback("aa")
    d.delete("aa")
    d.check()
    d.do("deactivate")
    run("pvesm", "export", d.volid, "raw+size", "/tmp/clone")
    with open("/tmp/clone", "rb") as f:
        same(f.read()[8::BLOCK], d.content[TOP])
    os.unlink("/tmp/clone")
    assert not os.path.exists("/dev/ibm/" + base[4:])
    refused("linked clones", run, "pvesm", "free", base)
    for words in (("resize", base, "1G"), ("snapshot", "add", base, "aa"), ("rename", base, "--vmid", "200"), ("reclaim", base)):
        refused("is a template", run, "pvesm", *words)
    refused("vm-VMID-NAME", run, "pvesm", "alloc", "ibm", "100", "base-100-x.qcow2", "8M")
    d.do("activate")
    same(run("blockdev", "--getro", "/dev/ibm/" + base[4:]), "1\n")
    d.free()
    run("pvesm", "free", base)


def pve(*call):
    outcome = json.loads(run("perl", "-T", f"-I{PLUGIN}/lib", f"{PLUGIN}/call", json.dumps(call)))
    same((outcome["error"], outcome["warnings"]), ("", []))
    return outcome["result"][0] if outcome["result"] else None


class PveGuest(LiveChain):
    """A QEMU without a program, whose disk is written through the monitor."""
    FILE, MONITOR = {}, "/run/tree.qmp"

    def __init__(self, d):
        super().__init__(lambda: api("GET", "chain", volume=d.volid), lambda **p: api("POST", "chain", volume=d.volid, **p), "host_device")
        self.d, self.qmp = d, self.ask
        run("qemu-system-x86_64", "-accel", "tcg,tb-size=16", "-m", "16", "-nodefaults", "-display", "none", *self.options(),
            "-qmp", f"unix:{self.MONITOR},server=on,wait=off", "-pidfile", "/run/tree.pid", "-daemonize")

    def node(self, name, path, backing):
        """The oldest image finds its template by itself."""
        node = super().node(name, path, backing)
        node["file"].update(self.FILE)
        if not backing and (name != TOP or len(self.nodes) == 1):
            del node["backing"]
        return node

    def ask(self, command, **arguments):
        arguments = {key.replace("_", "-"): value for key, value in arguments.items()}
        with connect(self.MONITOR) as s, s.makefile("rw") as f:
            for request in ({"execute": "qmp_capabilities"}, {"execute": command, "arguments": arguments}):
                print(json.dumps(request), file=f, flush=True)
                reply = next(line for line in map(json.loads, f) if "return" in line or "error" in line)
        assert "return" in reply, (command, reply)
        return reply["return"]

    def mark(self):
        self.marks += 1
        line = f'qemu-io -d disk/virtio-backend "write -q -P {self.marks} {self.marks * 4 * BLOCK} 128k"'
        same(self.qmp("human-monitor-command", command_line=line), "")
        self.d.content[TOP][self.marks * 4:self.marks * 4 + 4] = [self.marks] * 4

    def remove(self, name):
        if pve("qemu_volume_snapshot_delete", self.d.volid, name):
            self.delete(name)
        self.d.deleted(name)


def under_pve():
    run("sh", "-c", "mkdir -p /etc/pve/priv/storaged/managed; : > /etc/pve/priv/storaged/managed/ibm")
    d = Disk(40)
    d.write(0, 4, 100)
    same([pve("volume_has_feature", what, d.volid) for what in ("template", "clone", "sparseinit")], [1, None, 1])
    base = d.become_clone()
    same([pve("volume_has_feature", what, base) for what in ("template", "clone")], [None, 1])
    same(pve("volume_has_feature", "sparseinit", d.volid), None)  # a linked clone has its template's data
    for i, name in enumerate(("aa", "a1", "bb", "b1")):
        d.write(2 + 8 * i, 10, 101 + i)
        d.snapshot(name)
        if parent := {"a1": "aa", "b1": "bb"}.get(name):
            pve("volume_rollback_is_possible", d.volid, parent)
            d.rollback(parent)
    same(pve("volume_snapshot_info", d.volid)["aa"]["child"], "several branches")
    guest = PveGuest(d)
    try:
        guest.snapshot("ee")
        d.took("ee")
        guest.resize(44 * MIB)
        d.content[TOP] += bytes(4 * MIB // BLOCK)
        assert int(run("blockdev", "--getsize64", d.path())) <= 4 * STEP
        for name in ("aa", "ee", "a1", "bb", "b1"):  # a commit with branches, a stream, another branch, a commit of the top, the last branch
            print(name, file=sys.stderr)
            guest.remove(name)
        guest.snapshot("ff")
        d.took("ff")
    finally:
        run("sh", "-c", "cp /run/tree.pid /run/ending; pkill -F /run/ending; pidwait -F /run/ending; rm /etc/pve/priv/storaged/managed/ibm")
    loose = d.space()["allocated"]
    d.do("activate")
    assert d.space()["allocated"] < loose
    d.free()
    run("pvesm", "free", base)


class WritableFiles(PveGuest):
    FILE = {"read-only": False}  # as in Proxmox VE, where the device of a snapshot stays open for writing
    MONITOR = "/run/qemu-server/100.qmp"


def pve_snapshot_room():
    d, conf = Disk(40), "/etc/pve/nodes/n1/qemu-server/100.conf"
    d.write(0, 4, 100)
    run("mkdir", "-p", "/run/qemu-server", os.path.dirname(conf))
    guest = WritableFiles(d)
    try:
        run("sh", "-ec", f"""cp /run/tree.pid /run/qemu-server/100.pid; touch /usr/sbin/qm
            printf 'lock: snapshot\\nscsi0: {d.volid}\\n' > {conf}""")
        guest.snapshot("aa")
        d.took("aa")
        device, deadline = guest.image("aa")["path"], time.monotonic() + 180
        same(int(run("blockdev", "--getsize64", device)), 2 * STEP)
        run("sed", "-i", "/^lock/d", conf)
        while "storaged-loose" in lvs()[os.path.basename(device)]:
            assert time.monotonic() < deadline, "the snapshot keeps its room"
            time.sleep(1)
        same(int(run("blockdev", "--getsize64", device)), 8 * MIB)  # its 4 MiB and its tables, in whole extents
        guest.mark()
    finally:
        run("sh", "-c", f"f=/run/qemu-server/100.pid; pkill -F $f; pidwait -F $f; rm $f {conf} /usr/sbin/qm")
    d.free()


if __name__ == "__main__":
    if sys.argv[1] == "show":
        print(fetch("GET", sys.argv[2]))
    else:
        globals()[sys.argv[1]](*map(int, sys.argv[2:]))
        same(lvs(), {})
