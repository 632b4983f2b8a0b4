#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Moves and drains of the backups of libvirt guests, which may share layers."""
import contextlib
import http.client
import os
import pathlib
import signal
import unittest
from typing import Any

from tests.lib.base.harness import IS_ASAN, DaemonTest, MiB, main, tmpfs, wait_until
from tests.lib.guests.increments import WithIncrements
from tests.lib.guests.libvirtd import PATIENCE, has_libvirt

needs_libvirt = unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")


def read_files(directory: pathlib.Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in directory.glob("*")}


def spoil(path: pathlib.Path) -> None:
    """Changes the last data of a qcow2 file."""
    data = bytearray(path.read_bytes())
    data[len(data.rstrip(b"\0")) - 1] ^= 0xff
    path.write_bytes(data)


def on(storage: str, backup: str) -> str:
    return storage + backup[backup.index(":"):]


class MoveTest(WithIncrements, DaemonTest):
    def setUp(self) -> None:
        super().setUp()
        self.far = pathlib.Path(self.d.add_dir("far", content="backup"), "dump")

    def plan(self, backup: str, storage: str = "far") -> dict[str, Any]:
        return self.d.get(self.d.at(backup.split(":")[0], f"/content/{backup}/move"), **{"target-storage": storage})[0]

    def rows(self, storage: str) -> dict[str, dict[str, Any]]:
        return {row["volid"]: row for row in self.d.get(self.d.at(storage, "/content"))}

    def check_at(self, storage: str, *backups: str) -> None:
        for backup in backups:
            moved = on(storage, backup)
            self.saved[moved] = self.saved[backup]
            self.check(moved)
            self.d.pvesm("guest", "verify", moved)

    def add_small(self, name: str, size: int) -> pathlib.Path:
        os.mkdir(path := f"{self.tmp}/{name}")
        self.enterContext(tmpfs(path, str(size)))
        self.d.add_dir(name, path, content="backup")
        wait_until(lambda: self.d.get(self.d.at(name, "/status")).get("total"), "its size is known", PATIENCE)
        return pathlib.Path(path, "dump")

    def size_of(self, directory: pathlib.Path) -> int:
        return sum(path.stat().st_size for path in directory.glob("*"))


@needs_libvirt
class Moves(MoveTest):
    def test_a_plain_backup_keeps_all_that_it_has(self) -> None:
        backup = self.back_up()
        needed = self.size_of(self.dump)
        self.d.put(self.d.at("nas", "/content/" + backup), protected=1, notes="before the upgrade")
        os.utime(self.file_of(backup, "xml"), (1000, 1000))
        files, row = read_files(self.dump), self.rows("nas")[backup]
        self.assertEqual((self.plan(backup)["needed"], read_files(self.far)), (needed, {}))

        moved = self.move(backup, "far")
        self.assertEqual((moved, self.marks()), (on("far", backup), {backup: "moved"}))
        self.assertTrue(read_files(self.far) == files == read_files(self.dump))
        for key in "ctime", "notes", "protected", "size", "format":
            self.assertEqual(self.rows("far")[moved][key], row[key])
        copy = (self.far / self.file_of(backup, "xml").name).stat()
        self.assertEqual((copy.st_mtime, copy.st_mode & 0o777), (1000, 0o600))
        self.assertIn("exists already", self.refusal("move", moved, "nas"))

        self.move(moved, "one", delete=1)
        self.assertEqual(read_files(self.far), {})
        self.assertTrue(self.read(self.restore(on("one", backup), "one", **{"disks-only": 1})[1]) == self.second_data)

    def test_shared_layers_are_copied_once_and_stay_for_the_others(self) -> None:
        first, second, third = self.chain(3)
        self.move(second, "far", delete=1)
        self.check_at("nas", first, third)
        self.check_at("far", second)
        inodes, before = {path: path.stat().st_ino for path in self.far.iterdir()}, self.size_of(self.far)
        needed = self.plan(third)["needed"]
        self.assertEqual(needed, self.rows("nas")[third]["size"])
        self.move(third, "far", delete=1)
        self.assertEqual(self.size_of(self.far), before + needed)
        self.assertEqual({path: path.stat().st_ino for path in inodes}, inodes)
        self.assertEqual(self.size_of(self.dump), self.rows("nas")[first]["size"])
        self.change(5)
        self.assertEqual(len(self.layers(self.increment("compared", storage="far"))), 4)

    def test_a_damaged_layer_at_the_target_is_replaced_before_the_source_goes(self) -> None:
        first, second, _ = self.chain(3)
        base = self.layers(first)[0].name
        self.move(first, "far", delete=1)
        spoil(self.far / base)
        self.assertIn("is copied again", self.d.pvesm("move", second, "far", "--delete", "1").out)
        self.check_at("far", first, second)

    def test_a_wrong_copy_is_found(self) -> None:
        backup = self.increment()
        self.restart("backup.fetched=stop@1")
        upid = self.begin(backup, "far", delete=1)
        worker = wait_until(self.find_stopped_worker, "the first file is copied", PATIENCE)
        spoil(next(self.far.glob("*.partial")))
        os.kill(worker, signal.SIGCONT)
        self.assertIn("check storage 'far'", self.failure(upid))
        self.assertEqual((read_files(self.far), self.marks(), self.formats()), ({}, {}, ["libvirt"]))

    def find_stopped_worker(self) -> int | None:
        for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
            with contextlib.suppress(OSError):
                state, parent = stat.read_text().rpartition(")")[2].split()[:2]
                if state == "T" and int(parent) == self.d.pid:
                    return int(stat.parent.name)
        return None

    def test_a_damaged_backup_moves_with_its_mark_and_harms_no_other(self) -> None:
        first, second, third = self.chain(3)
        self.move(first, "far", delete=1)
        spoil(self.layers(second)[0])
        spoil(self.layers(second)[1])
        self.assertIn("the backup is damaged", self.refusal("move", second, "far", "--delete", "1"))
        self.assertEqual((self.formats(), list(self.rows("far"))), (["invalid"] * 2, [on("far", first)]))
        self.file_of(third, "json.damaged").write_text("may lack writes that bypassed QEMU\n")
        self.file_of(third, "xml").unlink()
        files = read_files(self.dump)
        del files[self.layers(second)[0].name]
        for backup in second, third:
            moved = self.move(backup, "far", delete=1)
            self.assertEqual(self.rows("far")[moved]["format"], "invalid")
        self.assertTrue(files.items() <= read_files(self.far).items())
        self.assertEqual(self.files(), [])
        self.check_at("far", first)

    def test_a_backup_that_lacks_a_file_is_refused_until_it_is_marked(self) -> None:
        backup = self.back_up()
        self.file_of(backup, "vda.qcow2").unlink()
        self.assertIn("pvesm guest verify", self.refusal("move", backup, "far"))
        self.file_of(backup, "json").write_text("{")
        self.assertIn("not a valid manifest", self.refusal("move", backup, "far"))
        self.assertEqual(read_files(self.far), {})

    def test_the_reserve_stays_and_the_limit_holds(self) -> None:
        backup = self.increment()
        needed = self.plan(backup)["needed"]
        self.add_small("tight", needed + needed // 20)
        self.assertIn("that backups leave to guests", self.refusal("move", backup, "tight"))

        dump = self.add_small("small", 100 * MiB)
        upid = self.begin(backup, "small", bwlimit=1)
        wait_until(lambda: list(dump.glob("*.partial")), "the copy begins", PATIENCE)
        self.assertIn("move", self.refusal("free", backup))
        dump.with_name("filler").write_bytes(bytes(90 * MiB - needed // 2))
        self.release(upid)
        self.assertIn("keeps free for guests", self.failure(upid))
        self.assertEqual((read_files(dump), self.marks()), ({}, {}))

        upid = self.begin(backup, "far", bwlimit=1)
        wait_until(lambda: list(self.far.glob("*.partial")), "the copy begins", PATIENCE)
        self.d.delete(self.d.task(upid))
        self.assertIn("interrupt", self.failure(upid))
        self.wait_clean()
        self.assertEqual((read_files(self.far), self.marks()), ({}, {}))

    def test_freeing_the_other_backup_at_the_target_takes_no_layer(self) -> None:
        first, second = self.chain(2)
        moved = self.move(first, "far", delete=1)
        upid = self.begin(second, "far", bwlimit=1, delete=1)
        wait_until(lambda: list(self.far.glob("*.claim")), "the move has claimed its layers", PATIENCE)
        self.d.pvesm("free", moved)
        self.release(upid)
        self.d.done(upid)
        self.check_at("far", second)

    def test_a_crash_at_each_step(self) -> None:
        first, second = self.chain(2)
        self.virsh("destroy", "web")
        self.d.pvesm("free", first)
        files = read_files(self.dump)
        for point in ("backup.claimed", "backup.verified", "move.named", "backup.published", "move.intended"):
            self.restart(point + "=kill")
            with contextlib.suppress(OSError, http.client.HTTPException):
                self.assertNotEqual(self.failure(self.begin(second, "far", delete=1)), "OK", point)
            self.restart()
            self.wait_clean()
            self.assertEqual((sorted(read_files(self.far)), self.marks()), ([], {}), point)
            self.assertTrue(read_files(self.dump) == files, point)
        self.restart("backup.layer-removed=kill")  # the worker dies when the source has lost its manifest and one layer
        self.failure(self.begin(second, "far", delete=1))
        self.restart()
        self.wait_clean()
        self.assertEqual(self.files(), [])
        self.assertTrue(read_files(self.far) == files)


@needs_libvirt
class Drains(MoveTest):
    def test_a_pruned_chain_needs_its_layers_once_and_leaves_none(self) -> None:
        backups = self.chain(5)
        plain = self.back_up()
        for backup in backups[:2]:
            self.d.pvesm("free", backup)
        files, size = read_files(self.dump), self.size_of(self.dump)
        self.add_small("tight", size)
        self.assertIn("the other volumes leave only", self.d.get("/nodes/localhost/storage/nas/drain", to="tight")["blocked"][0]["reason"])
        dump = self.add_small("small", size + size // 4)
        self.d.pvesm("drain", "nas", "--to", "small", "--parallel", "3", timeout=5 * PATIENCE)
        self.assertEqual(self.files(), [])
        self.assertTrue(read_files(dump) == files)
        self.check_at("small", *backups[2:])
        self.d.pvesm("guest", "verify", on("small", plain))

    def test_a_chain_stays_together(self) -> None:
        self.chain(3)
        self.add_small("left", 200 * MiB)
        self.add_small("right", 200 * MiB)
        moves = self.d.get("/nodes/localhost/storage/nas/drain", to="left,right")["moves"]
        self.assertEqual((len(moves), len({move["target"] for move in moves})), (3, 1))


if __name__ == "__main__":
    main(namespace=True)
