#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Speed of clusterfs in each --sync mode beside its limit, and beside pmxcfs if that is installed or named with --pmxcfs.

All are up at the same time and take turns. The limit of a change in a cluster is its bare Corosync messages; that of anything
else is the same calls on tmpfs. Prints tables and writes bench-clusterfs.json to the build directory.
"""
import argparse
import contextlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from typing import Callable

from tests.bench.results import spread
from tests.clusterfs.cluster import BUILD, Cluster, Process, run, wait_until
from tests.clusterfs.clustercase import Writer, get, put
from tests.clusterfs.test_local import Local

HERE = os.path.dirname(os.path.abspath(__file__))
MODES = {mode: ["--sync", mode] for mode in ("log", "normal", "full")}
MODES["log, cached"] = ["--sync", "log", "--cache-listings"]
KIB = os.urandom(1024)
SMALL, WITH_KIB = 150, 1200  # bytes of a message
EXPIRED = 1.3  # seconds after which the kernel has dropped what it cached, of clusterfs and of pmxcfs

# pmxcfs has its paths built in: it gets an /etc and a /var/lib of its own.
PMXCFS = """
set -e
cd {dir}
mkdir -p pmxcfs/pve
cp -r /etc/corosync /etc/group /etc/passwd pmxcfs
echo 10.77.0.{id} {name} > pmxcfs/hosts
echo hosts: files > pmxcfs/nsswitch.conf
hostname {name}
mount --bind state /var/lib
mount --bind pmxcfs /etc
exec "$0" -f
"""


def write(name, data, flags=0):
    fd = os.open(name, os.O_WRONLY | flags)
    os.write(fd, data)
    os.close(fd)


def tmp_rename():
    write("renamed.tmp", KIB, os.O_CREAT | os.O_TRUNC)
    os.rename("renamed.tmp", "renamed")


def create_unlink():
    os.close(os.open("created", os.O_CREAT | os.O_EXCL | os.O_WRONLY))
    os.unlink("created")


def lock():
    os.mkdir("priv/lock/bench")
    os.rmdir("priv/lock/bench")


def read(name="small"):
    fd = os.open(name, os.O_RDONLY)
    os.read(fd, 4096)
    os.close(fd)


def each_file(directory, action):
    for name in os.listdir(directory):
        action(f"{directory}/{name}")


@dataclass
class Row:
    name: str
    action: Callable  # runs with the file system as its working directory
    repeats: int  # in each turn
    messages: tuple = ()
    target: float = 0  # for --sync log, as a share of the time of pmxcfs
    pause: float = 0  # before each turn


ROWS = [
    Row("overwrite 1 KiB in place", lambda: write("small", KIB), 60, (WITH_KIB,), 0.9),
    Row("overwrite 1 KiB with O_TRUNC", lambda: write("small", KIB, os.O_TRUNC), 60, (WITH_KIB,), 0.9),
    Row("tmp + rename, 1 KiB", tmp_rename, 40, (WITH_KIB, SMALL), 0.8),
    Row("lock: mkdir + rmdir", lock, 40, (SMALL, SMALL), 0.8),
    Row("create + unlink", create_unlink, 40, (SMALL, SMALL), 0.8),
    Row("overwrite 1 MiB", lambda: write("large", KIB * 1024), 1, (65536,) * 16),
    Row("read 1 KiB, repeated", read, 200, target=0.5),
    Row("read 1 KiB, after a pause", read, 1, pause=EXPIRED),
    Row("readdir + stat of 500, repeated", lambda: each_file("listed", os.lstat), 10, target=0.5),
    Row("readdir + stat of 500, after a pause", lambda: each_file("listed", os.lstat), 1, target=0.5, pause=EXPIRED),
    Row("readdir of 500", lambda: os.listdir("listed"), 20),
    Row("readdir + read of 500", lambda: each_file("listed", read), 1),
]


def populate(top):
    with contextlib.chdir(top):
        os.makedirs("priv/lock", exist_ok=True)
        os.mkdir("listed")
        for name in ("small", "large", *(f"listed/{i}" for i in range(500))):
            put(name, KIB)


def timed(action):
    begin = time.perf_counter()
    action()
    return time.perf_counter() - begin


def percentiles(times):
    """Median and p99 in milliseconds."""
    return [sorted(times)[int(len(times) * p)] * 1000 for p in (0.5, 0.99)]


def measure(row, tops, bare, turns):
    """Returns the percentiles of each file system, and its median in each turn."""
    times = {name: [] for name in tops}
    order = list(tops)
    for _ in range(turns):
        time.sleep(row.pause)
        for name in order:
            if name == "limit" and bare and row.messages:
                print(row.repeats, *row.messages, file=bare.stdin, flush=True)
                times[name] += map(float, bare.stdout.readline().split())
                continue
            with contextlib.chdir(tops[name]):
                times[name] += [timed(row.action) for _ in range(row.repeats)]
        order.append(order.pop(0))  # whoever comes first finds the processor's caches cold
    medians = {name: [statistics.median(t[i:i + row.repeats]) for i in range(0, len(t), row.repeats)] for name, t in times.items()}
    return {name: percentiles(t) for name, t in times.items()}, medians


def print_row(*cells):
    print("|", " | ".join(cells), "|", flush=True)


def print_head(*cells):
    print()
    print_row(*cells)
    print("|---" * len(cells) + "|")


def compare(tops, bare, args):
    """Ratios are those of the first file system in `tops`."""
    ours, results = next(iter(tops)), []
    with tempfile.TemporaryDirectory(dir="/dev/shm") as plain:
        tops = {**tops, "limit": plain}
        for top in tops.values():
            populate(top)
        others = [name for name in ("limit", "pmxcfs") if name in tops]
        has_targets = ours == "log" and "pmxcfs" in tops
        print_head("ms, p50 / p99", *tops, *(f"{ours} ÷ {name} (spread)" for name in others), *["target"] * has_targets)
        for row in ROWS:
            times, medians = measure(row, tops, bare, args.turns)
            in_turns = {name: [a / b for a, b in zip(medians[ours], medians[name], strict=True)] for name in others}
            ratios = {name: statistics.median(values) for name, values in in_turns.items()}
            spreads = {name: spread(values) or 0 for name, values in in_turns.items()}
            reached = ratios["pmxcfs"] <= row.target if has_targets and row.target else None
            verdict = "" if reached is None else f"≤ {row.target}: {'met' if reached else '**missed**'}"
            print_row(row.name, *(f"{p50:.3g} / {p99:.3g}" for p50, p99 in times.values()),
                      *(f"{ratios[name]:.2f} ({spreads[name]:.2f})" for name in others), *[verdict] * has_targets)
            results.append({"name": row.name, "unit": "ms", **times, "ratios": ratios, "spreads": spreads,
                            "target": row.target or None, "reached": reached})
    return results


def seen_elsewhere(c):
    def change(size):
        put(c[0].path("small"), "x" * size)
        wait_until("the new size", lambda: os.stat(c[1].path("small")).st_size == size, step=0)
    return percentiles([timed(lambda: change(size)) for size in range(300)])[0]


def small_beside_large(c):
    large = Writer(c[0], "beside", 1, (1 << 20) - 100)
    large.start()
    times = [timed(lambda: write(c[0].path("small"), KIB)) for _ in range(100)]
    large.end()
    return percentiles(times)[0]


def messages_per_change(c):
    """Sent by all nodes together, as Corosync counts them."""
    def sent():
        return sum(int(run(*n.enter("corosync-cmapctl", "-m", "stats", "-g", "stats.srp.mcast_tx")).split()[-1]) for n in c.nodes)
    before = sent()
    with contextlib.chdir(c[0].path()):
        for _ in range(100):
            write("small", b"x")
            lock()
            create_unlink()
    return (sent() - before) / 500


def node_loss(c):
    writer = Writer(c[0], "stall")
    writer.start()
    writer.goes_on()
    c[2].cut()
    wait_until("n3 is read-only", lambda: not c[2].is_quorate())
    writer.goes_on()
    writer.end()
    for i in range(200):
        put(c[0].path(f"rejoin{i}"), "x" * 100)
    c[2].heal()
    rejoin = timed(lambda: wait_until("n3 has rejoined", lambda: os.path.exists(c[2].path("rejoin199")), 30, 0.005))
    return {"stall when a node is cut off, s": writer.longest, "rejoin after 200 changes, s": rejoin}


def single_figures(clusters):
    figures = {mode: {"memory (RSS), MB": c[0].rss_kib() / 1024, "a write and its size on another node, ms": seen_elsewhere(c),
                      "1 KiB beside writes of 1 MiB, ms": small_beside_large(c), "messages for each change": messages_per_change(c),
                      **node_loss(c)} for mode, c in clusters.items()}
    print_head("", *figures)
    for name in next(iter(figures.values())):
        print_row(name, *(f"{f[name]:.3g}" for f in figures.values()))
    return figures


def start_pmxcfs(c, program):
    """Returns the mount of the first node."""
    for n in c.nodes:
        n.start_corosync()
        script = PMXCFS.format(dir=n.dir, id=n.id, name=n.name)
        n.clusterfs = Process(n.enter("unshare", "-mu", "sh", "-c", script, os.path.abspath(program)), n.log_path())
    tops = [f"/proc/{n.clusterfs.pid}/root/etc/pve" for n in c.nodes]
    for n, top in zip(c.nodes, tops):
        # Before the exec this path still leads to the machine's own /etc/pve.
        wait_until(f"{n.name}: pmxcfs runs", lambda: os.path.samefile(f"/proc/{n.clusterfs.pid}/exe", program))
        wait_until(f"{n.name}: pmxcfs is writable", lambda: get(f"{top}/.members") and not put(f"{top}/probe", "x"), 60)
    return tops[0]


@contextlib.contextmanager
def real_time(pids, is_wanted):
    """So that other work on the machine does not count. Corosync does this by itself."""
    for pid in (*pids, os.getpid()) if is_wanted else ():
        for task in os.listdir(f"/proc/{pid}/task"):
            os.sched_setscheduler(int(task), os.SCHED_RR, os.sched_param(1))
    yield
    os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))


def bench_cluster(modes, args):
    with contextlib.ExitStack() as stack:
        clusters = {mode: stack.enter_context(Cluster(3, MODES[mode])) for mode in modes}
        for c in clusters.values():
            c.start()
        tops = {mode: c[0].path() for mode, c in clusters.items()}
        nodes = [n for c in clusters.values() for n in c.nodes]
        if args.pmxcfs:
            peer = stack.enter_context(Cluster(3))
            tops["pmxcfs"] = start_pmxcfs(peer, args.pmxcfs)
            nodes += peer.nodes
        with subprocess.Popen(nodes[0].enter(sys.executable, os.path.join(HERE, "bare_cpg.py")), text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as bare:
            with real_time([bare.pid, *(n.clusterfs.pid for n in nodes)], args.real_time):
                rows = compare(tops, bare, args)
        return rows, single_figures(clusters)


def bench_local(modes, args):
    with contextlib.ExitStack() as stack:
        mounts = {mode: stack.enter_context(Local(("--local", *MODES[mode]))) for mode in modes}
        with real_time([m.process.pid for m in mounts.values()], args.real_time):
            return compare({mode: m.mnt for mode, m in mounts.items()}, None, args)


def main():
    p = argparse.ArgumentParser(description=__doc__)
    p.add_argument("--only", choices=["local", "cluster"])
    p.add_argument("--sync", choices=MODES)
    p.add_argument("--pmxcfs", metavar="PROGRAM", default=os.environ.get("PMXCFS") or shutil.which("pmxcfs"))
    p.add_argument("--turns", type=int, default=15)
    p.add_argument("--real-time", action="store_true", help="run the file systems and this program before other work of the machine")
    args = p.parse_args()
    modes, out = [args.sync] if args.sync else MODES, {}
    print(f"clusterfs: load average {os.getloadavg()[0]:.2f} on {os.cpu_count()} processors" + ", with real-time priority" * args.real_time)
    if args.only != "local":
        print("\n### clusterfs, three nodes, knet with encryption, token 1000")
        out["cluster"], out["single"] = bench_cluster(modes, args)
    if args.only != "cluster":
        print("\n### clusterfs, one node")
        out["local"] = bench_local(modes, args)
    with open(os.path.join(BUILD, "bench-clusterfs.json"), "w") as f:
        json.dump(out, f, indent=1)


if __name__ == "__main__":
    main()
