#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm move` to, from and between pools of a real Ceph cluster."""
import concurrent.futures
import os
import pathlib
import re
import signal

from tests.lib.base.harness import MiB, main, run, wait_until
from tests.lib.guests.moving import SIZE, Moving
from tests.lib.guests.qemuguest import PATIENCE
from tests.lib.storage.ceph import CephTest, ceph


class Case(Moving, CephTest):
    def sparse_disk(self):
        """With the default layout, the first object has a hole, the second ends early, and the third is missing."""
        volume = self.d.alloc("files", 700, size="13M")
        for offset, length in (0, MiB), (3 * MiB, 2 * MiB), (12 * MiB, MiB):
            self.write(volume, offset, length, offset)
        return volume

    def hashed_by_osds(self, volume, storage, *options):
        """Moves the volume and compares the copy. Returns how many MiB the OSDs have hashed."""
        wait_until(lambda: self.d.get(self.d.at(storage, "/status"), fresh=1)["avail"] > 0, "Ceph reports the new pool's space", PATIENCE)
        log = self.d.pvesm("move", volume, storage, *options).out
        [copy] = self.d.volids(storage)
        self.assertIn("verified the data", log)
        self.qemu("qemu-img", "compare", self.d.path(volume), self.d.path(copy))
        self.d.pvesm("free", copy)
        self.d.pvesm("unmark", volume)
        return sum(map(int, re.findall(r"computed the checksums of (\d+) MiB", log)))


class Pools(Case):
    POOLS = ("one", "two")

    def setUp(self):
        super().setUp()
        self.add_dirs("files")
        for pool in self.POOLS:
            self.add_rbd(pool, pool)
            self.d.settled(pool, "active")

    # Guarantee: no-lost-write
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

    def test_a_copy_to_another_type_of_storage_can_be_cancelled_and_repeated(self):
        volume = self.d.alloc("one", 550, size="64M")
        for offset in 512, 30 * MiB:
            self.write(volume, offset, 21 * MiB, offset)
        upid = self.d.post(self.d.at("one", "/content/" + volume), target="files", bwlimit=1)
        wait_until(lambda: self.d.get(self.d.task(upid) + "/status").get("progress", {}).get("done"), "the copy begins", PATIENCE, 0.05)
        self.d.delete(self.d.task(upid))
        self.assertEqual((self.failure(upid), self.d.volids("files")), ("received interrupt", []))
        self.d.pvesm("copy", volume, "files")
        [copy] = self.d.volids("files")
        self.qemu("qemu-img", "compare", self.d.path(volume), self.d.path(copy))
        self.assertLess(os.stat(self.d.path(copy)).st_blocks * 512, 44 * MiB)
        self.d.pvesm("free", volume)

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

    def detects_damage(self, volume, target, *options, script=None):
        """Changes one byte of the copy, or runs the script instead."""
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "move.copied=stop"})
        copy = self.d.path(target)
        threads = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        cli = threads.submit(self.d.pvesm, "move", volume, target.split(":")[0], *options, check=False)
        wait_until(lambda: os.waitid(os.P_PID, self.d.pid, os.WSTOPPED | os.WNOHANG), "the copy is written", PATIENCE)
        try:
            if script:
                self.python(script)
            else:
                self.qemu("qemu-io", "-f", "raw", "-c", "write -P 1 5 1", copy)
        finally:
            os.kill(self.d.pid, signal.SIGCONT)
        self.cli_refused(cli.result(), text="has checksum")

    def test_damaged_copy_is_detected(self):
        self.detects_damage(self.disk("files", vmid=700), "one:vm-700-disk-0")

    def test_damaged_objects_are_detected(self):
        pool = self.add_rbd("damaged")
        volume = self.d.alloc("files", 700, size="8M")
        self.write(volume, 0, 7 * MiB)
        find_objects = f"""
ctx = io('{pool}')
with rbd.Image(ctx, 'vm-700-disk-0', read_only=True) as image:
    first, second = (image.block_name_prefix() + '.%016x' % n for n in (0, 1))
    object_map = 'rbd_object_map.' + image.id()
"""
        empty_the_object_map = """
rbd.RBD().create(ctx, 'empty', 8 << 20)
with rbd.Image(ctx, 'empty', read_only=True) as image:
    ctx.write_full(object_map, ctx.read('rbd_object_map.' + image.id()))
"""
        for damage in ("ctx.write(first, bytes([ctx.read(first, 1, 3000000)[0] ^ 1]), 3000000)", "ctx.remove_object(second)",
                       "ctx.trunc(first, 1 << 20)", "ctx.append(second, b'x')", empty_the_object_map):
            self.detects_damage(volume, "damaged:vm-700-disk-0", script=find_objects + damage)
            self.wait_settled()
            self.assertEqual(self.d.volids("damaged"), [], damage)

    def test_osds_hash_for_a_restricted_user_with_a_namespace_and_a_data_pool(self):
        pool, data = self.fresh_pool("headers"), self.fresh_pool("objects")
        self.python(f"rbd.RBD().namespace_create(io('{pool}'), 'tenant')")
        self.python(f"rbd.RBD().create(io('{pool}'), 'first', 4096, data_pool='{data}')")  # initializes both pools
        key = self.new_key("tenant", mon="profile rbd", osd=", ".join(f"profile rbd pool={p} namespace=tenant" for p in (pool, data)))
        self.add_rbd("tenant", pool, key, username="tenant", namespace="tenant", data_pool=data)
        volume = self.d.alloc("files", 700, size="100M")
        self.write(volume, 0, 100 * MiB)
        self.assertEqual(self.hashed_by_osds(volume, "tenant", "--bwlimit", str(50 * 1024)), 100)

    def test_osds_hash_only_plain_layouts(self):
        volume = self.sparse_disk()
        for name, settings, mib in (("plain", {}, 6), ("large", {"order": 23}, 10), ("nomap", {"features": 1}, 6), ("small", {"order": 20}, 0),
                                    ("striped", {"stripe_unit": 65536, "stripe_count": 2}, 0)):
            self.add_rbd(name, self.fresh_pool(name))
            self.python(f"for k, v in {settings}.items(): rbd.RBD().pool_metadata_set(io('{name}'), 'conf_rbd_default_' + k, str(v))")
            self.assertEqual(self.hashed_by_osds(volume, name), mib, name)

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
                self.d.pvesm("snapshot", "add", volume, "live")
                states["live"] = self.read(volume, "live")[:len(data)]
            self.has_states(volume, states)


class ErasureCoding(Case):
    CEPH = {"osds": 3, "store": "bluestore"}

    def test_osds_hash_an_erasure_coded_pool(self):
        self.mon("osd erasure-code-profile set", name="small", profile=["k=2", "m=1", "crush-failure-domain=osd"])
        self.mon("osd pool create", pool="coded", pg_num=4, pool_type="erasure", erasure_code_profile="small")
        self.mon("osd pool set", pool="coded", var="allow_ec_overwrites", val="true")
        self.mon("osd pool application enable", pool="coded", app="rbd")
        ceph.wait_healthy(self.lab)
        self.add_dirs("files")
        self.add_rbd("coded", "rbd", data_pool="coded")
        self.assertEqual(self.hashed_by_osds(self.sparse_disk(), "coded"), 6)


if __name__ == "__main__":
    main()
