#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Incremental backups: which method they choose, what they store, and that none is wrong, whatever came between two."""
import contextlib
import http.client
import json
import os
import pathlib
import signal
import time
import unittest

from tests.lib.base.harness import IS_ASAN, DaemonTest, MiB, main, run, seed, tmpfs, wait_until
from tests.lib.guests.backups import UUID
from tests.lib.guests.increments import BLOCK, WithIncrements
from tests.lib.guests.libvirtd import PATIENCE, has_libvirt
from tests.lib.guests.libvirtguest import DISK
from tests.lib.guests.migrating import Migrating
from tests.lib.guests.moving import LOG, SIZE
from tests.lib.releases.release import previous_release

needs_libvirt = unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")
DATA = LOG // BLOCK + 2  # a block of vdb that has data at first


class IncrementTest(WithIncrements, DaemonTest):
    def use_as_second(self, volume, driver=""):
        self.virsh("destroy", "web")
        self.second = volume
        self.boot(self.volid, volume, driver=driver)

    def blocks_of(self, backup):
        return self.second_of(backup)["layers"][-1].get("blocks", 0)

    def crash(self, point, begin):
        self.restart(point)
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.assertNotEqual(self.failure(begin()), "OK", point)
        self.restart()
        self.wait_clean()
        wait_until(lambda: not self.is_in_backup(), "libvirt's backup has ended", PATIENCE)

    def needed_files(self):
        return {layer["file"] for backup in self.backups() for disk in self.manifest(backup)["disks"] for layer in disk["layers"]}

    def stored_layers(self):
        return {name for name in self.files() if name.startswith("layer-")}


@needs_libvirt
class Methods(IncrementTest):
    def test_a_backup_stores_only_what_differs(self):
        self.use_as_second(self.disk("two", "raw"), "discard='unmap'")
        full = self.increment("full", "no-parent")
        self.change(1, DATA, SIZE // BLOCK - 2)
        self.io(f"write -z {(DATA + 2) * BLOCK} 128k", f"discard {(DATA + 8) * BLOCK} 1M", "write -z 1M 1M")
        before = self.guest.confirmed()
        tracked = self.increment("tracked")
        after = self.guest.confirmed()
        self.assertEqual(self.blocks_of(tracked), 3 + 2 + 16)
        self.assertEqual(self.layers(tracked)[:-1], self.layers(full))
        self.assertEqual(self.blocks_of(self.increment("tracked")), 0)
        self.assertEqual({path.stat().st_mode & 0o777 for path in self.dump.iterdir()}, {0o600})

        rows = {row["volid"]: row["size"] for row in self.d.get(self.d.at("nas", "/content"))}
        self.assertEqual(sum(rows.values()), sum(path.stat().st_size for path in self.dump.iterdir()))
        self.assertLess(rows[tracked], rows[full] / 3)
        self.assertEqual(self.d.get(self.d.at("nas", "/content/" + tracked))["size"], rows[tracked])
        self.assertIn("verified vdb", self.d.pvesm("guest", "verify", tracked).out)
        first, second = self.restore(tracked, "one", **{"disks-only": 1})
        self.assertTrue(before <= self.count_numbers(self.read(first)) <= after)
        self.same(self.read(second), self.saved[tracked])

    def test_the_limits_of_a_chain(self):
        options = {"chain": 5, "compare-every": 3}
        for method, reason in (("full", "no-parent"), ("tracked", None), ("tracked", None), ("compared", "comparison-due"), ("tracked", None),
                               ("full", "chain-at-limit")):
            self.change(DATA)
            self.increment(method, reason, **options)
        self.assertLessEqual(len(self.bitmaps()), 2 * 3)
        self.io("write -P 3 0 8M")
        self.increment("tracked")
        self.increment("full", "chain-outgrown")

    def test_without_bitmaps_the_monitor_is_not_used(self):
        self.increment("full", **{"compare-every": 1})
        self.change(1)
        self.assertEqual(self.blocks_of(self.increment("compared", "comparison-due", **{"compare-every": 1})), 1)
        self.assertEqual(self.bitmaps(), [])

    def test_a_backup_by_hand_stands_alone_and_is_no_parent(self):
        plain = self.back_up()
        self.assertEqual((self.manifest(plain)["version"], self.stored_layers(), self.bitmaps()), (1, set(), []))
        self.increment("full", "no-parent")
        self.change(1)
        self.back_up()
        self.increment("tracked")

    def test_a_stopped_guest_and_a_restart(self):
        self.increment("full")
        self.change(1)
        self.io("flush")
        self.virsh("destroy", "web")
        self.qemu("qemu-io", "-f", "qcow2", "-c", f"write -z {DATA * BLOCK} 64k", self.d.path(self.second))
        self.assertEqual(self.blocks_of(self.increment("compared", "stopped")), 2)
        self.virsh("start", "web")
        self.change(2)
        self.increment("compared", "no-bitmap")
        self.change(3)
        self.virsh("managedsave", "web")
        self.virsh("start", "web")
        self.increment("compared", "no-bitmap")

    def test_a_snapshot_a_rollback_and_a_move(self):
        self.use_as_second(self.second)
        self.increment("full")
        self.change(1)
        self.virsh("snapshot-create-as", "web", "s", "--disk-only", "--no-metadata", "--diskspec", "vda,snapshot=no", "--diskspec",
                   f"vdb,file={self.tmp}/overlay.qcow2")
        self.change(2)
        self.increment("compared", "no-bitmap")
        self.change(3)
        self.virsh("blockcommit", "web", "vdb", "--active", "--pivot", "--wait")
        self.increment("compared", "no-bitmap")
        self.change(4)
        self.second = self.move(self.second, "one", delete=1)
        self.change(5)
        self.increment("compared", "no-bitmap")
        self.virsh("destroy", "web")
        self.d.pvesm("snapshot", "add", self.second, "before")
        self.virsh("start", "web")
        self.change(6)
        self.increment()
        self.virsh("destroy", "web")
        self.d.pvesm("snapshot", "rollback", self.second, "before")
        self.virsh("start", "web")
        self.assertEqual(self.blocks_of(self.increment("compared", "no-bitmap")), 1)

    def test_resizes(self):
        for fmt in "raw", "qcow2":
            self.use_as_second(self.disk("two", fmt))
            self.increment()
            self.virsh("blockresize", "web", "vdb", f"{6 * MiB}B")
            self.virsh("blockresize", "web", "vdb", f"{SIZE}B")
            self.io(f"write -P 1 {SIZE - BLOCK} 64k")
            self.increment("compared", "bitmap-contradicted")
            self.d.pvesm("guest", "disk", "resize", "web", "vdb", "+4M")
            self.increment("full", "resized")
            self.change(SIZE // BLOCK + 3)
            self.increment("tracked")

    def test_a_disk_of_more_than_4_gib(self):
        self.use_as_second(self.disk("two", "qcow2", (9 << 30) + 4096))
        for n, method in enumerate(("full", "tracked", "compared")):
            self.io(f"write -P 7 {3 * n + 2}G 64k", "flush")
            backup = self.back_up(**{"chain": 30, "compare-every": 2, "compress": int(n < 2)})
            self.assertEqual((self.second_of(backup)["method"], self.blocks_of(backup)), (method, min(n, 1)))
            run("qemu-img", "compare", "-U", self.d.path(self.second), self.layers(backup)[-1])
        self.d.pvesm("guest", "verify", backup)

    def test_a_disk_with_a_filter_survives_a_resize(self):
        self.use_as_second(self.second, "copy_on_read='on'")
        self.chain(2)
        self.virsh("blockresize", "web", "vdb", "256M")
        self.io("write -P 1 200M 64k")
        self.guest.writes()

    def test_a_restore_counts_the_data_of_all_layers(self):
        self.io("write -P 7 0 4M")
        self.increment("full", compress=1)
        self.io("write -z 0 1M", "write -P 8 1M 1M", "write -P 9 10M 64k")
        backup = self.increment("tracked")
        data = self.saved[backup]
        self.assertEqual(self.second_of(backup)["data-size"], BLOCK * sum(any(data[at:at + BLOCK]) for at in range(0, SIZE, BLOCK)))
        os.mkdir(small := self.tmp + "/small")
        with tmpfs(small, "4m"):
            self.d.add_dir("small", small)
            self.assertIn("the disks need", self.refusal("guest", "restore", backup, "--storage", "small", "--disks-only", "--include-disks", "vdb"))
            self.d.pvesm("remove", "small")

    def test_a_failed_backup_and_other_series_lose_no_change(self):
        self.add_dirs("offsite")
        self.increment("full")
        self.change(1)
        self.increment("full", storage="offsite")
        self.change(2)
        self.increment("full", **{"exclude-disks": "vda"})
        self.change(3)
        upid = self.wait_copying(self.begin_backup(chain=30, bwlimit=1))
        self.change(4)
        self.d.delete(self.d.task(upid))
        self.assertIn("interrupt", self.failure(upid))
        self.assertEqual(self.blocks_of(self.increment("tracked")), 4)
        self.assertEqual(self.blocks_of(self.increment("tracked", storage="offsite")), 3)
        self.assertEqual(self.blocks_of(self.increment("tracked", **{"exclude-disks": "vda"})), 2)

    def test_writes_during_a_backup_are_in_the_next(self):
        self.increment("full")
        self.io("write -P 5 0 3M")
        before = self.read_second()
        upid = self.wait_copying(self.begin_backup(chain=30, bwlimit=1))
        self.change(1, DATA)
        self.release(upid)
        self.d.wait_task(upid, PATIENCE)
        self.saved[self.d.done(upid)] = before
        self.check(self.d.done(upid))
        self.assertEqual(self.blocks_of(self.increment("tracked")), 2)

    def test_a_failed_monitor_command_means_comparing(self):
        self.increment("full")
        for step in "export", "begin":
            self.change(1)
            self.restart(f"guest.libvirt.before.bitmap-{step}=error:5")
            self.increment("compared", "bitmap-unreadable")
        self.restart()
        self.increment("compared", "no-bitmap")
        for node in self.monitor("query-named-block-nodes"):
            for bitmap in node.get("dirty-bitmaps", []):
                self.monitor("block-dirty-bitmap-disable", node=node["node-name"], name=bitmap["name"])
        self.change(2)
        self.increment("compared", "no-bitmap")

    def test_compressed_layers_of_a_disk_with_a_partial_block(self):
        size = SIZE + 4096
        self.use_as_second(self.disk("two", "raw", size))
        self.io("write -P 7 0 4M")
        full = self.increment("full", compress=1)
        self.assertLess(self.layers(full)[0].stat().st_size, 7 * MiB)
        for compress, command in (1, f"write -P 8 {size - 512} 512"), (0, f"write -P 9 {size - 512} 512"), (1, f"write -z {SIZE} 4096"):
            self.io(command, "write -P 6 0 2M" if compress else "write -P 5 0 2M")
            backup = self.increment("tracked", compress=compress)
            self.assertEqual(self.layers(backup)[-1].stat().st_size < MiB, bool(compress))
            self.d.pvesm("guest", "verify", backup)
        self.virsh("destroy", "web")
        self.qemu("qemu-io", "-f", "raw", "-c", f"write -P 4 {size - 512} 512", self.d.path(self.second))
        backup = self.increment("compared", compress=1)
        self.same(self.read(self.restore(backup, "one", **{"disks-only": 1})[1]), self.saved[backup])
        plain = self.back_up(compress=1)
        self.assertTrue(self.read_file(self.file_of(plain, "vdb.qcow2")) == self.saved[backup])

    # Guarantee: true-copies
    def test_a_crash_at_any_step_loses_no_change(self):
        self.increment("full")
        for block, point in enumerate(("backup.claimed=kill", "guest.libvirt.before.export-begin=kill", "guest.libvirt.before.bitmap-export=kill",
                                       "backup.writing=kill", "backup.copied=kill", "backup.renamed=kill@2", "backup.renamed=kill@3")):
            self.change(block)
            self.crash(point, lambda: self.begin_backup(chain=30))
            self.assertEqual((len(self.backups()), self.stored_layers()), (1, self.needed_files()), point)
        self.assertEqual(self.blocks_of(self.increment("tracked")), 7)
        self.assertLessEqual(len(self.bitmaps()), 2 * 3)


@needs_libvirt
class Freeing(IncrementTest):
    # Guarantee: true-copies
    def test_any_backup_can_be_freed(self):
        backups = self.chain(4)
        published = {path: path.read_bytes() for path in self.dump.glob("layer-*")}
        for index, stays in (0, True), (3, False), (1, True), (2, False):
            freed = self.d.pvesm("free", backups[index])
            self.assertEqual(freed.out, f"Removed volume '{backups[index]}'\n")
            self.assertEqual("MiB of its data stay for other backups" in freed.err, stays)
            self.assertEqual(self.stored_layers(), self.needed_files())
            self.assertTrue(all(path.read_bytes() == published[path] for path in self.dump.glob("layer-*")))
            for backup in self.backups():
                self.check(backup)
                self.d.pvesm("guest", "verify", backup)
        self.assertEqual(self.files(), [])

    def test_a_guest_that_is_named_after_the_uuid_of_another(self):
        path = self.d.path(self.disk("two", "qcow2", vmid=101))
        pathlib.Path(self.tmp, "other.xml").write_text(f"""<domain type='qemu'><name>of-{UUID}</name><memory>16384</memory>
            <os><type arch='x86_64'>hvm</type></os><devices>{DISK.format("qcow2", "", path, "b")}</devices></domain>""")
        self.virsh("define", self.tmp + "/other.xml")
        first, second = (self.d.pvesm("guest", "backup", "of-" + UUID, "--storage", "nas", "--chain", "30").out.split("'")[-2]
                         for _ in range(2))
        self.d.pvesm("free", first)
        self.d.pvesm("free", self.increment("full", "no-parent"))
        self.d.pvesm("guest", "verify", second)

    # Guarantee: true-copies
    def test_the_parent_is_freed_during_a_backup(self):
        [parent] = self.chain(1)
        self.io("write -P 5 0 3M")
        data = self.read_second()
        upid = self.wait_copying(self.begin_backup(chain=30, bwlimit=1))
        self.assertIn("stay for other backups", self.d.pvesm("free", parent).err)
        self.release(upid)
        self.d.wait_task(upid, PATIENCE)
        self.saved[backup := self.d.done(upid)] = data
        self.check(backup)

    def stopped_worker(self):
        def find():
            for status in pathlib.Path("/proc").glob("[0-9]*/status"):
                with contextlib.suppress(OSError):
                    if "storaged-worker" in (text := status.read_text()) and "T (stopped)" in text:
                        return int(status.parent.name)
            return None
        return wait_until(find, "the worker has stopped", PATIENCE, 0.05)

    def test_the_parent_goes_just_before_the_claim(self):
        self.chain(1)
        self.restart("backup.parent-found=stop@1")
        upid = self.begin_backup(chain=30)
        worker = self.stopped_worker()
        for path in self.dump.iterdir():
            path.unlink()
        os.kill(worker, signal.SIGCONT)
        self.d.wait_task(upid, PATIENCE)
        self.assertEqual(self.second_of(self.d.done(upid))["reason"], "no-parent")

    def test_a_claim_that_appears_during_a_free_keeps_its_layers(self):
        [parent] = self.chain(1)
        layer = self.layers(parent)[0]
        claim = self.dump / self.file_of(parent, "claim").name.replace("-web-20", "-web-21")
        self.restart("backup.sweep-decided=stop@1")
        upid = self.d.delete(self.d.at("nas", "/content/" + parent))
        worker = self.stopped_worker()
        claim.write_text(f"other-node\n{layer.name}")
        os.kill(worker, signal.SIGCONT)
        self.d.wait_task(upid, PATIENCE)
        self.assertEqual(self.files(), [claim.name, layer.name])

    def test_an_unreadable_manifest_keeps_the_layers(self):
        first, second = self.chain(2)
        layers, manifest = self.stored_layers(), self.file_of(second, "json")
        manifest.write_text(manifest.read_text().replace('"version":2', '"version":3'))
        self.assertIn("is from a later release", self.d.pvesm("free", first).err)
        self.assertEqual(self.stored_layers(), layers)
        self.d.pvesm("free", second)
        self.assertEqual(self.files(), [])

    def test_the_next_backup_removes_what_a_crash_has_left(self):
        [backup] = self.chain(1)
        self.crash("backup.layer-removed=kill", lambda: self.d.delete(self.d.at("nas", "/content/" + backup)))
        self.assertEqual((self.backups(), len(self.stored_layers())), ([], 1))
        self.add_dirs("far")
        other = self.increment("full", storage="far")
        self.assertIn("is removing this guest's spare layers", self.refusal("move", other, "nas"))  # the worker might only hang
        self.increment("full")
        self.assertEqual(self.stored_layers(), self.needed_files())


@needs_libvirt
class Damage(IncrementTest):
    def spoil(self, layer, command):
        """Changes what a layer has, but not its length."""
        length = layer.stat().st_size
        run("qemu-io", "-f", "qcow2", "-c", command, layer)
        self.assertEqual(layer.stat().st_size, length)

    # Guarantee: true-copies
    def test_damage_to_a_layer_marks_all_that_need_it(self):
        backups = self.chain(4)
        layer = self.layers(backups[1])[-1]
        good = layer.read_bytes()
        damages = {
            "has the checksum": lambda: self.spoil(layer, f"write -P 1 {BLOCK} 512"),
            "instead of": lambda: self.spoil(layer, f"write -z {DATA * BLOCK} 64k"),
            "on top of": lambda: run("qemu-img", "rebase", "-u", "-F", "raw", "-b", self.tmp + "/data", layer),
            "No such file": layer.unlink,
        }
        for words, damage in damages.items():
            damage()
            self.assertIn(words, self.refusal("guest", "restore", backups[2], "--storage", "one", "--disks-only"))
            self.assertEqual(self.formats(), ["libvirt", "invalid", "invalid", "invalid"], words)
            layer.write_bytes(good)
            for backup in backups:
                self.d.pvesm("guest", "verify", backup)
            self.assertEqual(self.formats(), ["libvirt"] * 4)
        layer.unlink()
        self.refusal("guest", "verify", backups[3])
        self.increment("full", "chain-damaged")

    def test_a_backup_marks_those_that_have_lost_a_layer(self):
        backups = self.chain(3)
        self.layers(backups[1])[-1].unlink()
        self.increment("full", "chain-damaged")
        self.assertIn("earlier backups lack a file", self.said)
        self.assertEqual(self.formats(), ["libvirt", "invalid", "invalid", "libvirt"])

    def test_damage_that_is_found_during_a_backup_fails_it(self):
        [parent] = self.chain(1)
        self.spoil(self.layers(parent)[0], f"write -P 1 {DATA * BLOCK} 512")
        self.io("write -P 5 0 3M")
        upid = self.wait_copying(self.begin_backup(chain=30, bwlimit=1))
        self.refusal("guest", "verify", parent)
        self.release(upid)
        self.assertIn("has just been found damaged", self.failure(upid))
        self.assertEqual(self.formats(), ["invalid"] * 2)

    def test_a_comparison_finds_a_damaged_parent(self):
        backups = self.chain(2)
        self.spoil(self.layers(backups[0])[0], f"write -P 1 {DATA * BLOCK} 512")
        self.virsh("destroy", "web")
        self.increment("full", "parent-unreadable")
        self.assertEqual(self.formats(), ["invalid", "invalid", "libvirt"])

    def test_a_parent_that_qemu_cannot_open(self):
        backups = self.chain(2)
        with self.layers(backups[0])[0].open("r+b") as base:
            base.seek(3 * BLOCK)
            base.write(b"\x80" + bytes(6) + b"\x01")  # the first table is at an odd offset
            base.seek(3 * BLOCK + 6)
            base.write(b"\x02\x00")
        self.increment("full", "parent-unreadable")
        self.assertEqual(self.formats(), ["invalid", "invalid", "libvirt"])

    def test_a_write_that_bypasses_qemu(self):
        """It also shows that a tracked backup does not read the blocks that the guest has left alone."""
        self.use_as_second(self.disk("two", "raw"))
        self.increment("full")
        with open(self.d.path(self.second), "r+b") as disk:
            disk.seek(DATA * BLOCK)
            disk.write(b"by dd")
        tracked = self.back_up(chain=30)
        self.assertEqual((self.second_of(tracked)["method"], self.blocks_of(tracked)), ("tracked", 0))
        compared = self.increment("compared", "comparison-due", **{"compare-every": 2})
        self.assertIn("changes that its QEMU has not made", self.said)
        self.assertIn("may lack writes", self.refusal("guest", "verify", tracked))
        self.assertIn("may lack writes", self.d.pvesm("guest", "restore", tracked, "--storage", "one", "--disks-only").out)
        self.d.pvesm("guest", "verify", compared)
        self.assertEqual(self.formats(), ["libvirt", "invalid", "libvirt"])
        self.increment("compared", "earlier-bypass")
        self.increment("tracked")


@needs_libvirt
class Histories(IncrementTest):
    """Random events between the backups. In the end, each backup that is left is restored."""

    def write_somewhere(self):
        size = len(self.read_second())
        for _ in range(self.random.randrange(1, 5)):
            offset = self.random.randrange(size // 512) * 512
            length = min(self.random.choice((512, 4096, BLOCK, 700 << 10)), size - offset)
            self.io(f"{self.random.choice(('write -z', 'discard', f'write -P {self.random.randrange(256)}'))} {offset} {length}")

    def restart_guest(self):
        self.io("flush")
        self.virsh("destroy", "web")
        if self.random.random() < 0.5:
            self.increment()
        self.virsh("start", "web")

    def shrink_and_regrow(self):
        size = len(self.read_second())
        for new in self.random.randrange(1, size // 4096) * 4096, size:
            self.virsh("blockresize", "web", "vdb", f"{new}B")

    def move_disk(self):
        self.second = self.move(self.second, "one" if self.second.startswith("two") else "two", delete=1, format=self.random.choice(("raw", "qcow2")))

    def fail_a_backup(self):
        self.crash(self.random.choice(("backup.claimed", "backup.writing", "backup.copied")) + "=kill", lambda: self.begin_backup(chain=30))

    def free_one(self):
        if self.backups():
            self.d.pvesm("free", self.random.choice(self.backups()))

    # Guarantee: true-copies
    def test_no_backup_is_wrong(self):
        self.random.seed(seed())
        self.use_as_second(self.second, "discard='unmap'")
        events = [self.restart_guest, self.shrink_and_regrow, self.move_disk, self.fail_a_backup, self.free_one, self.free_one,
                  lambda: self.d.pvesm("guest", "disk", "resize", "web", "vdb", "+1M"), *[self.write_somewhere] * 5]
        self.increment("full")
        for event in self.random.sample(events, len(events)):
            self.write_somewhere()
            event()
            self.write_somewhere()
            self.increment(compress=self.random.randrange(2))
        self.assertEqual(self.stored_layers(), self.needed_files())
        self.assertIn("tracked", {self.second_of(backup)["method"] for backup in self.backups()})
        for backup in self.backups():
            [volume] = self.restore(backup, "one", **{"disks-only": 1, "include-disks": "vdb"})
            self.same(self.read(volume), self.saved[backup])


class PreviousRelease(Migrating):
    def back_up(self, node, *options):
        second = int(time.time())  # a restarted daemon does not know the time in its last backup's name
        wait_until(lambda: int(time.time()) > second, "the next second begins", PATIENCE, 0.05)
        said = node.d.pvesm("guest", "backup", "web", "--storage", "pool", *options).out
        backup = said.split("'")[-2]
        return backup, json.loads(pathlib.Path(node.d.path(backup)).read_text())["version"], said

    def test_its_format_is_written_while_a_member_runs_it(self):
        previous = previous_release("storaged-guest", "storaged-libvirt")
        self.n1.d.pvesm("set", "pool", "--content", "images,backup")
        self.add_guest()
        disk = pathlib.Path(self.n1.d.path(self.volids["web"]))
        data = os.urandom(MiB) + bytes(disk.stat().st_size - MiB)
        disk.write_bytes(data)
        self.restart(self.n1, build=previous)
        old, _, _ = self.back_up(self.n1)
        self.restart(self.n1)
        wait_until(lambda: self.back_up(self.n1, "--chain", "30")[1] == 2, "backups are incremental", PATIENCE)
        self.n1.d.pvesm("guest", "verify", old)
        self.n1.d.pvesm("guest", "restore", old, "--storage", "pool", "--name", "copy", "--format", "raw")
        [restored] = (path for path in disk.parent.parent.glob("*/*.raw") if path != disk)
        self.assertTrue(restored.read_bytes() == data, "the restored disk has other data")
        first, second = (self.back_up(self.n1, "--chain", "30")[0] for _ in range(2))

        self.restart(self.n2, build=previous)
        self.restart(self.n1)  # this cluster's directory announces no changes
        wait_until(lambda: "neither incremental nor compressed" in self.back_up(self.n1, "--chain", "30")[2], "n1 knows n2's release", PATIENCE)
        backup, version, _ = self.back_up(self.n1, "--chain", "30", "--compress", "1")
        self.assertEqual(version, 1)
        self.n2.d.pvesm("guest", "verify", backup)
        self.assertIn("is from a later release", self.n2.d.pvesm("guest", "verify", second, check=False).err)
        self.n2.d.pvesm("free", first)
        self.n1.d.pvesm("guest", "verify", second)


if __name__ == "__main__":
    main(namespace=True)
