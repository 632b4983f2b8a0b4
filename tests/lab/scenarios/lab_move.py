#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Moves on a real kernel: between the types of storage, with and without a running guest, and while a server or a path is lost.

The guest writes each number to a block of its own, so a write that any move has lost is still missing at the end.
"""
import itertools
import json
import os
import pathlib
import random
import re
import struct

from tests.lab.labkit import ceph, cluster, nfs, node, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import GUEST
from tests.lib.lab.lablvm import LvmWords

PIECE, BLOCK = 100 << 10, 512
PATIENCE = 300
STORAGES = {  # name: (type, options, format)
    "lv": ("lvm", "--vgname lv --shared 1", "raw"),
    "librbd": ("rbd", f"--pool librbd {ceph.RBD_LOGIN}", "raw"),
    "qlv": ("lvm", "--vgname qlv --shared 1 --snapshot-as-volume-chain 1", "qcow2"),
    "nfs": ("nfs", f"--server {nfs.ADDRESSES[1]} --export /vm1 --options vers=4.2", "raw"),
    "thin": ("lvmthin", "--vgname thin --thinpool pool", "raw"),
    "qfile": ("dir", "--path /mnt/files/qfile", "qcow2"),
    "krbd": ("rbd", f"--pool krbd --krbd 1 {ceph.RBD_LOGIN}", "raw"),
    "file": ("dir", "--path /mnt/files/file", "raw"),
}
RING = [*STORAGES, "lv"]


def every_pair(names):
    """A route that goes from each name to each other one exactly once."""
    first, *others = names
    if not others:
        return [first]
    return [name for other in others[1:] for name in (first, other)] + [first, *every_pair(others), first]


class Disk:
    """A volume with known contents, wherever it has moved to."""
    vmids = itertools.count(100)

    def __init__(self, test, storage, mib):
        self.test, self.vmid, self.mib = test, next(self.vmids), mib
        kind, _, form = STORAGES[storage]
        name = f"vm-{self.vmid}-disk-0"
        self.volume = f"{storage}:{self.vmid}/{name}.{form}" if kind in ("dir", "nfs") else f"{storage}:{name}" + ".qcow2" * (form == "qcow2")
        self.guest, self.conf = f"guest{self.vmid}", f"/etc/pve/nodes/n1/qemu-server/{self.vmid}.conf"
        self.stream = pathlib.Path(test.lab.share, f"{self.vmid}.stream")
        self.stream.write_bytes(struct.pack("<Q", mib << 20) + self.contents(0))
        self.run(f"pvesm import {self.volume} raw+size /share/{self.stream.name};"
                 f"mkdir -p {os.path.dirname(self.conf)}; echo ide0: {self.volume} > {self.conf}")

    def contents(self, last):
        """The guest's numbers up to `last`, then zeroes; the last 2 MiB have data and holes."""
        numbers, dice = b"".join(struct.pack("<I", n) * (BLOCK // 4) for n in range(last + 1)), random.Random(self.vmid)
        tail = b"".join(bytes(PIECE) + dice.randbytes(2 * PIECE) for _ in range(7))
        return numbers.ljust((self.mib << 20) - len(tail), b"\0") + tail

    def run(self, script):
        return self.test.must(1, "set -e; " + script, timeout=PATIENCE)

    def start_guest(self, bus="virtio,werror=stop"):
        self.run(f"pvesm activate {self.volume}; GUEST_PACED=1 GUEST_UNWRAPPED=1 GUEST_BUS={bus} "
                 f"{GUEST} start {self.guest} \"$(pvesm path {self.volume})\"")
        self.test.addCleanup(self.run, f"{GUEST} end {self.guest}")
        self.writes()

    def writes(self):
        """Waits until the guest has written more; returns how many numbers."""
        return int(self.run(f"{GUEST} writes {self.guest}"))

    def state(self):
        return json.loads(self.run(f"{GUEST} qmp {self.guest} query-status"))["status"]

    def wait_state(self, state):
        wait_until(lambda: self.state() == state, f"{self.guest} is in the state {state}", PATIENCE, 1)

    def locate(self):
        """The storage that the guest's configuration names."""
        self.volume = self.run(f"cat {self.conf}").split()[1].split(",")[0]
        return self.volume.split(":")[0]

    def command(self, storage):
        return f"pvesm move {self.volume} {storage} --format {STORAGES[storage][2]} --delete 1"

    def move(self, storage, method):
        result = json.loads(self.run(self.command(storage) + " --output-format json"))[0]
        self.test.assertEqual((self.locate(), result["method"], result["source"]), (storage, method, "deleted"))

    def check(self):
        """Compares every byte; returns the last number that the guest wrote."""
        self.run(f"pvesm export {self.volume} raw+size - > /share/{self.stream.name}")
        found = self.stream.read_bytes()[8:]
        last = max((n for n in range(len(found) // BLOCK) if struct.unpack_from("<II", found, n * BLOCK) == (n, n)), default=0)
        expected = self.contents(last)
        wrong = [at // BLOCK for at in range(0, len(expected), BLOCK) if found[at:at + BLOCK] != expected[at:at + BLOCK]]
        self.test.assertEqual((len(found), wrong[:20]), (len(expected), []), f"{self.volume}: size and wrong blocks; the last number is {last}")
        return last

    def stop_and_check(self):
        written = self.writes()
        self.test.assertEqual(self.run(f"{GUEST} end {self.guest}; cat /run/{self.guest}.serial"), "", "the guest saw I/O errors")
        self.run(f"pvesm deactivate {self.volume}")
        self.test.assertGreaterEqual(self.check(), written)
        return written

    def remove(self):
        self.run(f"rm {self.conf}; pvesm free {self.volume}")


class Tasks(LvmWords):
    def pvesm(self, words):
        return json.loads(self.must(1, f"pvesm {words} --output-format json", timeout=PATIENCE))

    def begin(self, command, kind):
        """Returns the UPID, quoted, once the task has made progress."""
        self.must(1, f"setsid {command} > /run/task.log 2>&1 < /dev/null &")

        def look():
            return [t for t in self.pvesm("task list --source active") if t["type"] == kind and t.get("progress", {}).get("done")]
        return node.quote(wait_until(look, f"a task {kind} makes progress", PATIENCE, 0.3)[0]["upid"])

    def outcome(self, task):
        return wait_until(lambda: self.pvesm(f"task show {task}").get("exitstatus"), "the task ends", PATIENCE, 0.5)

    def wait_active(self, storage):
        wait_until(lambda: self.on(1, f"pvesm list {storage}", timeout=PATIENCE)[0] == 0, f"{storage} answers", PATIENCE, 0.5)


class Moves(Tasks, LabCase):
    KIND = "mv"
    UP = ("--nodes", "1", "--luns", "4", "--size", "256", "--lock", "dlm", "--memory", "1024M", "--nfs", "--ceph", "--storaged")

    @classmethod
    def bring_up(cls):
        told = super().bring_up()
        ceph.make_pools(cls.lab, ["librbd", "krbd"])
        lines = ["set -e"]
        for lun, group in enumerate(("lv", "qlv"), 1):  # old data shows if a move skips zeroes
            lines += [f"yes | dd of={san.device(lun)} bs=1M seek=1 count=48 iflag=fullblock oflag=direct status=none",
                      f"vgcreate -q --shared {group} {san.device(lun)}"]
        lines += [f"vgcreate -q thin {san.device(3)}", "lvcreate -q --type thin-pool -L 200M -n pool thin",
                  f"mkfs.ext4 -q {san.device(4)}", "mkdir -p /mnt/files", f"mount {san.device(4)} /mnt/files"]
        lines += [f"pvesm add {kind} {name} {options} --content images" for name, (kind, options, _) in STORAGES.items()]
        cls.script(1, "\n".join(lines), PATIENCE)
        return told

    def lose_san(self, n):
        """multipathd 0.10 and later deadlock if an active thin pool loses all paths, also without storaged: see storaged-lvmthin(7)."""
        major, minor = re.search(r"multipath-tools v(\d+)\.(\d+)", self.on(n, "multipath -h 2>&1")[1]).groups()
        if (int(major), int(minor)) >= (0, 10):
            self.addCleanup(self.must, n, "vgchange -ay thin && pvesm set thin --disable 0", timeout=PATIENCE)
            self.must(n, "pvesm set thin --disable 1 && vgchange -an thin", timeout=PATIENCE)
        super().lose_san(n)

    def assert_nothing_is_left(self):
        wait_until(lambda: not self.pvesm("move list"), "all moves are settled", PATIENCE, 1)
        self.assertEqual(self.must(1, "set -e; pvesm list librbd --output-format json; pvesm list krbd --output-format json; ls /sys/bus/rbd/devices;"
                                      "lvs --noheadings -o lv_name lv qlv thin; find /mnt/files /mnt/pve/nfs /etc/pve/priv -type f -name '*vm-*'",
                                   timeout=PATIENCE).split(), ["[]", "[]", "pool"])

    def travel_running(self, route, mib, bus):
        disk = Disk(self, route[0], mib)
        disk.start_guest(bus)
        for storage in route[1:]:
            disk.move(storage, "mirror")
        self.tell("after", f"{len(route) - 1} moves of a running guest: all {disk.stop_and_check()} numbers and all other bytes are there")
        disk.remove()
        self.assert_nothing_is_left()

    def travel_stopped(self, route):
        disk = Disk(self, route[0], 4)
        for storage in route[1:]:
            disk.move(storage, "copy")
        self.assertEqual(disk.check(), 0)
        self.tell("after", f"{len(route) - 1} moves of a stopped volume: all bytes are there")
        disk.remove()
        self.assert_nothing_is_left()

    # Guarantee: no-lost-write
    def test_ring_running(self):
        self.travel_running(RING, 16, "ide")

    def test_mirror_must_fit_into_a_thin_pool(self):
        disk = Disk(self, "file", 8)
        disk.run(f"pvesm resize {disk.volume} 1G")
        disk.start_guest()
        self.refused(1, disk.command("thin"), "needs 1024 MiB")
        disk.run(f"{GUEST} end {disk.guest}; pvesm deactivate {disk.volume}")
        disk.remove()

    def test_ring_stopped(self):
        self.travel_stopped(RING[::-1])

    def test_copies_and_imports_leave_no_old_data(self):
        """The volume ends within an extent of LVM."""
        disk = Disk(self, "lv", 5)
        for storage in "lv", "thin", "nfs", "librbd":
            copy = self.pvesm(f"copy {disk.volume} {storage}")
            disk.run(f"pvesm export {copy} raw+size /run/copy; pvesm free {copy};"
                     f"cat /share/{disk.stream.name} /dev/zero | cmp -i 8 -n {8 << 20} /run/copy -; rm /run/copy")
        disk.remove()
        self.assert_nothing_is_left()

    def test_damaged_copy_is_detected(self):
        disk = Disk(self, "file", 4)
        cluster.restart_storaged(self.lab, 1, faults="move.copied=stop")
        self.addCleanup(cluster.restart_storaged, self.lab, 1)
        for storage, name in ("lv", "vm-{0}-disk-0"), ("thin", "vm-{0}-disk-0"), ("nfs", "{0}/vm-{0}-disk-0.raw"), ("krbd", "vm-{0}-disk-0"):
            self.wait_active(storage)
            said = disk.run(f"copy=$(pvesm path {storage}:{name.format(disk.vmid)}); daemon=$(cat /run/storaged.pid);"
                            f"{disk.command(storage)} > /run/said 2>&1 & "
                            "until grep -q '^State:.T' /proc/$daemon/status; do sleep 0.2; done;"
                            "printf x | dd of=$copy bs=1 seek=1000000 conv=notrunc,fsync status=none; kill -CONT $daemon; wait; cat /run/said")
            self.assertIn("has checksum", said)
        disk.remove()
        self.assert_nothing_is_left()

    def test_nfs_server_copies_itself(self):
        """The kernel's server can. The lab's other one can't, and then the log must not claim it."""
        self.script(1, """set -e; mkdir -p /mnt/files/served; modprobe nfsd; mountpoint -q /proc/fs/nfsd || mount -t nfsd nfsd /proc/fs/nfsd
            pidof rpcbind || rpcbind -w; exportfs -i -o rw,no_root_squash,fsid=0,no_subtree_check,insecure 10.77.0.1:/mnt/files/served
            rpc.mountd; rpc.nfsd --no-udp --grace-time 10 --lease-time 10 4
            pvesm add nfs served --server 10.77.0.1 --export / --options vers=4.2 --content images""", PATIENCE)
        disk = Disk(self, "file", 4)
        for storage, is_offloaded in ("served", True), ("nfs", False):
            first = self.pvesm(f"copy {disk.volume} {storage}")
            said = disk.run(f"pvesm copy {first} {storage}:{disk.vmid}/second.raw")
            self.assertEqual("the storage has copied" in said, is_offloaded, said)
            disk.run(f"cmp $(pvesm path {disk.volume}) $(pvesm path {storage}:{disk.vmid}/second.raw);"
                     f"pvesm free {first}; pvesm free {storage}:{disk.vmid}/second.raw")
        disk.run("pvesm remove served")
        disk.remove()

    # Guarantee: no-lost-write
    def test_every_pair_running(self):
        route = every_pair(STORAGES)
        self.assertEqual(sorted(itertools.pairwise(route)), sorted(itertools.permutations(STORAGES, 2)))
        self.travel_running(route, 32, "virtio")

    def test_snapshots_go_along(self):
        route = ["thin", "qlv", "krbd", "thin"]
        disk = Disk(self, route[0], 4)
        disk.run(f"pvesm snapshot add {disk.volume} empty")
        disk.start_guest()
        disk.stop_and_check()
        last = disk.check()
        disk.run(f"pvesm snapshot add {disk.volume} counted")
        for storage in route[1:]:
            disk.move(storage, "copy")
        self.assertEqual(disk.check(), last)
        for name, expected in (("counted", last), ("empty", 0)):
            disk.run(f"pvesm snapshot rollback {disk.volume} {name}; pvesm snapshot remove {disk.volume} {name}")
            self.assertEqual(disk.check(), expected)
        disk.remove()
        self.assert_nothing_is_left()

    def begin_slowly(self, source, target, is_running):
        disk = Disk(self, source, 32)
        if is_running:
            disk.start_guest()
        return disk, self.begin(disk.command(target) + " --bwlimit 32", "imgmove")

    def finish(self, disk, storage, is_running):
        self.assertEqual(disk.locate(), storage)
        if is_running:
            disk.stop_and_check()
        else:
            disk.check()
        disk.remove()
        self.assert_nothing_is_left()

    def lose_server(self, is_running, is_cancelled):
        disk, task = self.begin_slowly("lv", "nfs", is_running)
        self.fault("nfs-kill", 1)
        try:
            self.must(1, f"pvesm task limit {task} 0")
            wait_until(lambda: not self.pvesm("status --storage nfs")[0]["active"], "the server is missed", PATIENCE, 0.5)
            if is_running:
                said = wait_until(lambda: re.search("not catching up|pausing it", self.must(1, "cat /run/task.log")), "a warning", PATIENCE, 2)
                self.assertEqual(said[0], "not catching up")
                disk.writes()
            if is_cancelled:
                self.must(1, f"pvesm task stop {task}")
            self.assertEqual(disk.locate(), "lv")
        finally:
            self.fault("nfs-start", 1)
        outcome = self.outcome(task)
        self.tell("after", f"the server is back; the task: {outcome}")
        self.wait_active("nfs")
        self.assertFalse(is_cancelled and outcome == "OK")
        self.finish(disk, "nfs" if outcome == "OK" else "lv", is_running)

    # Guarantee: no-lost-write
    def test_server_of_the_target_is_gone(self):
        self.lose_server(is_running=True, is_cancelled=False)
        self.lose_server(is_running=False, is_cancelled=True)

    # Guarantee: no-lost-write
    def test_source_loses_a_fabric(self):
        disk, task = self.begin_slowly("lv", "nfs", True)
        self.addCleanup(self.find_san, 1)
        self.fault("path-down", 1, 2)
        san.wait_paths(self.lab, 1, 2)
        self.must(1, f"pvesm task limit {task} 0")
        self.assertEqual(self.outcome(task), "OK")
        self.finish(disk, "nfs", True)

    def lose_paths(self, is_running):
        disk, task = self.begin_slowly("lv", "nfs", is_running)
        self.lose_san(1)
        self.must(1, f"pvesm task limit {task} 0")
        outcome = self.outcome(task)
        self.tell("during", f"no path is left; the task: {outcome}")
        self.assertNotEqual(outcome, "OK")
        self.find_san(1)
        self.wait_active("lv")
        wait_until(lambda: not self.pvesm("move list"), "the move is rolled back", PATIENCE, 1)
        if is_running:
            disk.wait_state("running")
        self.finish(disk, "lv", is_running)

    # Guarantee: no-lost-write
    def test_source_loses_all_paths(self):
        self.lose_paths(False)
        self.lose_paths(True)

    # Guarantee: availability
    def test_guests_resume_when_the_san_is_back(self):
        stopped, paused = Disk(self, "lv", 32), Disk(self, "lv", 32)
        for disk in stopped, paused:
            disk.start_guest()
        paused.run(f"{GUEST} qmp {paused.guest} stop")
        self.lose_san(1)
        stopped.wait_state("io-error")
        self.find_san(1)
        stopped.wait_state("running")
        self.assertEqual(paused.state(), "paused")
        paused.run(f"{GUEST} qmp {paused.guest} cont")
        self.tell("after", f"storaged resumed only the guest that the outage had paused; all {stopped.stop_and_check()} numbers are there")
        stopped.remove()
        self.finish(paused, "lv", True)


if __name__ == "__main__":
    main()
