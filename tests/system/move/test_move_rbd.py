#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm move` to, from and between pools of a real Ceph cluster."""
import concurrent.futures
import os
import pathlib
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from ceph import CephTest
from harness import MiB, main, run, wait_until
from moving import SIZE, Moving
from qemuguest import PATIENCE


class Pools(Moving, CephTest):
    POOLS = ("one", "two")

    def setUp(self):
        super().setUp()
        self.add_dirs("files")
        for pool in self.POOLS:
            self.add_rbd(pool, pool)
            self.d.settled(pool, "active")

    def test_snapshots_cross_storage_types(self):
        volume = self.disk("files", "qcow2", vmid=200)
        states = self.snapshots(volume)
        for storage in "one", "two", "files":
            volume = self.move(volume, storage, delete=1)
            self.has_states(volume, states)
        self.assertEqual(self.marks(), {})

    def test_settings_that_stay_behind_are_named(self):
        pool = self.add_rbd("mirrored")
        volume = self.d.alloc("mirrored", 900, size="4M")
        self.python("""
ctx = io(sys.argv[1])
rbd.RBD().mirror_mode_set(ctx, rbd.RBD_MIRROR_MODE_IMAGE)
with rbd.Image(ctx, 'vm-900-disk-0') as image:
    image.mirror_image_enable(rbd.RBD_MIRROR_IMAGE_MODE_SNAPSHOT)
    image.metadata_set('conf_rbd_qos_iops_limit', '500')
""", pool)
        self.assertIn("mirroring to another Ceph cluster, rbd_qos_iops_limit=500", self.d.pvesm("move", volume, "files").out)

    def test_ceph_copies_a_full_image_itself(self):
        volume = self.d.alloc("one", 500, size="64M")
        self.write(volume, 512, 63 * MiB)
        data = self.read(volume)
        upid = self.d.post(self.d.at("one", "/content/" + volume), target="two", bwlimit=1)
        wait_until(lambda: self.d.get(self.d.task(upid) + "/status").get("progress", {}).get("done"), "the copy begins", PATIENCE, 0.05)
        self.d.delete(self.d.task(upid))
        self.assertEqual((self.failure(upid), self.d.volids("two")), ("received interrupt", []))
        self.assertIn("Ceph has copied", self.d.pvesm("copy", volume, "two").out)
        self.assertIn("Ceph has copied", self.d.pvesm("move", volume, "two", "--verify", "0", "--delete", "1").out)
        self.assertEqual([self.read(copy) == data for copy in self.d.volids("two")], [True, True])
        for copy in self.d.volids("two"):
            self.d.pvesm("free", copy)

    def test_a_tebibyte_of_holes_is_skipped(self):
        volume = self.d.alloc("files", 600, size="1024G")
        self.write(volume, 700 * 1024 * MiB + 512, MiB)
        moved = self.move(self.move(self.move(volume, "one"), "two", delete=1, verify=0), "files", delete=1)
        self.qemu("qemu-img", "compare", self.d.path(volume), self.d.path(moved))

    def test_a_large_copy_with_holes_is_verified_without_qemu(self):
        volume = self.d.alloc("files", 800, size="1G")
        for offset in 512, 301 * MiB, 900 * MiB:
            self.write(volume, offset, 45 * MiB, offset)
        task = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(self.move, volume, "one", bwlimit=100 * 1024)
        children = set()
        while not concurrent.futures.wait([task], 0.05).done:
            children.update(run("ps", "-o", "comm=", "--ppid", ",".join(map(str, self.d.workers())), check=False).out.split())
        self.assertNotIn("qemu-nbd", children)
        self.qemu("qemu-img", "compare", self.d.path(volume), self.d.path(task.result()))
        self.assertLess(self.d.get(self.d.at("one", "/content/" + task.result()))["used"], 160 * MiB)
        self.d.pvesm("free", task.result())

    def detects_damage(self, volume, target, *options):
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "move.copied=stop"})
        copy = self.d.path(target)
        threads = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        cli = threads.submit(self.d.pvesm, "move", volume, target.split(":")[0], *options, check=False)
        wait_until(lambda: os.waitid(os.P_PID, self.d.pid, os.WSTOPPED | os.WNOHANG), "the copy is written", PATIENCE)
        try:
            self.qemu("qemu-io", "-f", "raw", "-c", "write -P 1 5 1", copy)
        finally:
            os.kill(self.d.pid, signal.SIGCONT)
        self.cli_refused(cli.result(), text="has checksum")

    def test_damaged_copy_is_detected(self):
        self.detects_damage(self.disk("files", vmid=700), "one:vm-700-disk-0")

    def test_a_pool_that_turns_the_cache_on_is_verified_afterwards(self):
        pool = self.add_rbd("cached")
        for key, value in ("cache", "true"), ("cache_policy", "writeback"):
            self.python(f"rbd.RBD().pool_metadata_set(io('{pool}'), 'conf_rbd_{key}', '{value}')")
        volume = self.d.alloc("files", 900, size="100M")
        self.write(volume, 0, 100 * MiB)
        self.detects_damage(volume, "cached:vm-900-disk-0", "--bwlimit", str(30 * 1024))

    def test_clone_stays_linked(self):
        base = self.d.pvesm("template", self.disk("files", vmid=300)).out.strip()
        clone = self.d.done(self.d.post(self.d.at("files", "/clone"), volume=base, vmid=301))
        self.write(clone, 0, 4096)
        self.qemu("qemu-io", "-c", "write -z -u 4M 4M", self.d.path(clone))  # the template's data must not show there
        data = self.read(clone)
        for storage in "one", "files":
            base, clone = self.move_all(base, storage, delete=1, **{"with": clone})
            self.assertTrue(clone.startswith(base + "/"), clone)
            self.same(self.read(clone), data)
        self.assertEqual(self.marks(), {})

    def test_running_disk_without_holes_becomes_thin(self):
        volume = self.d.alloc("files", 400, size="48M")
        pathlib.Path(self.d.path(volume)).write_bytes(bytes(48 * MiB))  # like a logical volume
        self.start_guest(volume, wrapper=self.wrapper)
        volume = self.move(volume, "one")
        self.assertLessEqual(self.d.get(self.d.at("one", "/content/" + volume))["used"], 4 * MiB)

    def test_running_guest_with_a_size_that_ceph_rounds_up(self):
        volume = self.disk("files", size=SIZE + 1024)
        data, states = self.read(volume), {}
        self.configure(volume)
        guest = self.start_guest(volume, wrapper=self.wrapper)
        for storage in "one", "two", "files":
            volume = self.move(volume, storage, delete=1)
            self.runs_on(guest, volume, data)
            self.assertEqual((self.configured(), self.marks()), ([volume], {}))
            if not states:
                self.d.pvesm("snapshot", volume, "live")
                states["live"] = self.read(volume, "live")[:len(data)]
            self.has_states(volume, states)


if __name__ == "__main__":
    main()
