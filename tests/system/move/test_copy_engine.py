#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What move, copy, export and import have in common: holes, reflinks, the page cache, verification, and failing storages."""
import concurrent.futures
import fcntl
import mmap
import os
import pathlib
import random
import signal
import struct
import subprocess

from tests.lib.base.harness import DaemonTest, GiB, MiB, main, needs_program, needs_root, run, wait_until
from tests.lib.guests.moving import LOG, Moving
from tests.lib.guests.qemuguest import PATIENCE

TiB = 1024 * GiB


def cached(path):
    return int(run("fincore", "--bytes", "--noheadings", "--output", "RES", path).out)


def drop(path):
    with open(path, "rb") as f:
        os.fsync(f.fileno())
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Case(Moving, DaemonTest):
    def setUp(self):
        super().setUp()
        self.add_dirs("aa", "bb", preallocation="off")
        self.stream = self.tmp + "/stream"
        self.mounts = []

    def tearDown(self):
        try:
            super().tearDown()
        finally:
            for path in self.mounts:
                run("umount", "--lazy", path)

    def mount(self, *words):
        path = f"{self.tmp}/mount{len(self.mounts)}"
        os.mkdir(path)
        run("mount", *words, path)
        self.mounts.append(path)
        return path

    def file_system(self, *mkfs):
        """Returns its mount and its image."""
        image = self.tmp + "/image"
        run("truncate", "-s", "320M", image)
        run(*mkfs, "-q", image)
        if run("losetup", "--find", check=False).rc != 0:
            self.skipTest("no loop device")
        return self.mount("-o", "loop", image), image

    def copy(self, volume, storage):
        return self.d.done(self.d.post(self.d.at(volume.split(":")[0], "/content/" + volume), target=storage))

    def filled(self, storage, mib):
        volume = self.d.alloc(storage, size=f"{mib}M")
        pathlib.Path(self.d.path(volume)).write_bytes(random.Random(0).randbytes(MiB) * mib)
        return volume

    def ways(self, volume, storage):
        """Yields the result of each way to that storage, and frees it afterwards."""
        def imported():
            name = storage + ":" + volume.split(":")[1]
            self.d.pvesm("export", volume, "raw+size", self.stream)
            self.d.pvesm("import", name, "raw+size", self.stream)
            return name
        for way in lambda: self.copy(volume, storage), imported, lambda: self.move(volume, storage):
            copy = way()
            yield copy
            self.d.pvesm("free", copy)


class Data(Case):
    def test_a_tebibyte_of_holes_takes_no_time_or_space(self):
        """Reading or sending the holes would take far longer than any command may."""
        for fmt in "raw", "qcow2":
            volume = self.d.alloc("aa", size="1024G", format=fmt)
            for offset in 0, 300 * GiB + 512, TiB - MiB:
                self.write(volume, offset, MiB, offset)

            def check(copy):
                self.assertLess(os.stat(self.d.path(copy)).st_blocks * 512, 8 * MiB, copy)
                run("qemu-img", "compare", self.d.path(volume), self.d.path(copy))
            for copy in self.ways(volume, "bb"):
                check(copy)
            self.assertLess(os.stat(self.stream).st_blocks * 512, 4 * MiB)
            self.d.pvesm("unmark", volume)
            check(self.move(volume, "bb", format="raw" if fmt == "qcow2" else "qcow2"))

    def test_only_a_large_and_mostly_empty_disk_gets_no_tables_for_its_holes(self):
        self.add_dirs("cc")
        for size, has_tables in ("1024G", False), ("1G", True):
            volume = self.d.alloc("aa", size=size)
            self.write(volume, 700 * MiB, MiB)
            copy = self.d.path(self.move(volume, "cc", format="qcow2"))
            run("qemu-img", "compare", self.d.path(volume), copy)
            self.assertEqual(os.path.getsize(copy) > GiB, has_tables, size)

    def test_odd_sizes_and_the_stream_is_the_same_in_a_file_and_a_pipe(self):
        for size in 1, 4097, 2 * MiB - 8, 5 * MiB + 513:
            volume, data = f"aa:iso/{size}.iso", random.Random(size).randbytes(size // 2 + 1).ljust(size, b"\0")
            pathlib.Path(self.d.path(volume)).write_bytes(data)
            for copy in self.ways(volume, "bb"):
                self.assertTrue(pathlib.Path(self.d.path(copy)).read_bytes() == data, (copy, size))
            self.d.pvesm("unmark", volume)
            piped = subprocess.check_output([self.d.build + "/pvesm", "export", volume, "raw+size", "-"], env=self.d.env, stderr=subprocess.DEVNULL)
            self.assertTrue(piped == pathlib.Path(self.stream).read_bytes() == struct.pack("<Q", size) + data, size)

    def test_streams_in_the_middle_of_a_file(self):
        volume, pvesm = self.disk("aa"), self.d.build + "/pvesm"
        run("sh", "-ec", f"(echo head; {pvesm} export {volume} raw+size -; echo tail) > {self.stream}", env=self.d.env)
        self.assertTrue(pathlib.Path(self.stream).read_bytes() == b"head\n" + struct.pack("<Q", 12 * MiB) + self.read(volume) + b"tail\n")
        run("sh", "-ec", f"(read line; {pvesm} import bb{volume[2:]} raw+size -) < {self.stream}", env=self.d.env)
        self.same(self.read("bb" + volume[2:]), self.read(volume))

    def test_a_stream_from_outside_cannot_make_an_offer(self):
        pathlib.Path(self.stream).write_bytes(b"\xff" * 8 + bytes(4096))
        self.cli_refused(self.d.pvesm("import", "bb:100/vm-100-disk-0.raw", "raw+size", self.stream, check=False), text="announces a size")

    def test_qcow2_with_wrong_reference_counts_is_rebuilt(self):
        volume = self.d.alloc("aa", size="12M", format="qcow2")
        path = self.d.path(volume)
        run("qemu-img", "create", "-f", "qcow2", "-o", "lazy_refcounts=on", path, "12M")
        run("qemu-io", "-c", "write -P 7 0 1M", "-c", "flush", "-c", "sigraise 9", path, check=False)
        self.assertEqual(run("qemu-img", "check", path, check=False).rc, 2)
        copy = self.move(volume, "bb")
        self.same(self.read(copy), b"\7" * MiB)
        run("qemu-img", "check", self.d.path(copy))
        self.assertEqual(os.listdir(os.path.dirname(self.d.path(copy))), [os.path.basename(path)])

    def test_move_heeds_the_locks_of_qemu(self):
        """Nothing else shows a writer on an NFS client outside the cluster."""
        for fmt in "raw", "qcow2":
            volume = self.disk("aa", fmt)
            with open(self.d.path(volume), "rb") as f:
                fcntl.fcntl(f, fcntl.F_OFD_SETLK, struct.pack("hhqqi4x", fcntl.F_RDLCK, os.SEEK_SET, 101, 1, 0))
                self.cli_refused(self.d.pvesm("move", volume, "bb", check=False), text="open for writing")
            self.wait_settled()
            upid = self.begin_slowly(volume, "bb")
            self.assertIn("lock", run("qemu-io", "-f", fmt, "-c", "quit", self.d.path(volume), check=False).err)
            self.release(upid)
            self.d.done(upid)

    def test_source_that_ends_meanwhile(self):
        for begin in (lambda v: self.begin(v, "bb", bwlimit=1),
                      lambda v: self.d.post(self.d.at("aa", "/content/" + v), target="bb", bwlimit=1)):
            volume = self.filled("aa", 40)
            upid = begin(volume)
            wait_until(lambda upid=upid: self.d.get(self.d.task(upid) + "/status").get("progress"), "the copy begins", PATIENCE, 0.05)
            os.truncate(self.d.path(volume), 0)
            self.release(upid)
            self.assertRegex(self.failure(upid), f"can't read .*{volume[3:]} at byte")
            self.wait_settled()
            self.assertEqual(self.d.volids("bb"), [])

    def test_export_stops_with_its_command_and_keeps_the_earlier_file(self):
        def exports():
            return [t["upid"] for t in self.d.get("/nodes/localhost/tasks", source="all") if "export" in t["type"]]
        volume = self.filled("aa", 40)
        pathlib.Path(self.stream).write_text("last night")
        before = os.listdir(self.tmp)
        with subprocess.Popen([self.d.build + "/pvesm", "export", volume, "raw+size", self.stream, "--bwlimit", "1"], env=self.d.env,
                              stdout=subprocess.DEVNULL) as cli:
            [upid] = wait_until(exports, "the task begins", PATIENCE)
            wait_until(lambda: any(os.path.isfile(fd) and os.path.getsize(fd) > 8 for fd in pathlib.Path(f"/proc/{cli.pid}/fd").iterdir()
                                   if int(fd.name) > 2), "data arrives", PATIENCE, 0.05)
            cli.kill()
        self.assertIn("stopped after", self.failure(upid))
        self.assertEqual((os.listdir(self.tmp), pathlib.Path(self.stream).read_text()), (before, "last night"))


@needs_root()
class FileSystems(Case):
    def test_without_direct_io(self):
        self.add_dirs("ram", path=self.mount("-t", "ramfs", "none"))
        self.add_dirs("tmp", path=self.mount("-t", "tmpfs", "none"))
        for fmt in "raw", "qcow2":
            volume = self.disk("ram", fmt)
            data = self.read(volume)
            self.d.pvesm("export", volume, "raw+size", self.stream)
            self.d.pvesm("import", f"ram:101/vm-101-disk-0.{fmt}", "raw+size", self.stream)
            self.same(self.read(f"ram:101/vm-101-disk-0.{fmt}"), data)
            self.same(self.read(self.move(self.copy(volume, "ram"), "tmp", format="qcow2")), data)

    def test_full_target(self):
        small = self.mount("-t", "tmpfs", "-o", "size=3m", "none")
        self.add_dirs("small", path=small)
        volume = self.disk("aa")
        for command in ("copy", volume, "small"), ("export", volume, "raw+size", small + "/stream"):
            self.cli_refused(self.d.pvesm(*command, check=False), text="o space left")
            self.assertEqual([names for _, _, names in os.walk(small) if names], [])

    @needs_program("mkfs.xfs")
    def test_reflinks_take_no_space_but_preallocation_stays(self):
        top, _ = self.file_system("mkfs.xfs")
        for name, mode in ("one", "off"), ("two", "off"), ("thick", "falloc"):
            self.add_dirs(name, path=f"{top}/{name}", preallocation=mode)
        for fmt in "raw", "qcow2":
            volume = self.disk("one", fmt, 48 * MiB)
            self.write(volume, 10 * MiB, 30 * MiB)
            drop(self.d.path(volume))
            data, free = self.read(volume), os.statvfs(top).f_bfree
            copies = [self.copy(volume, "one")]
            copies.append(self.move(self.copy(volume, "one"), "two", verify=0))
            self.assertIn("the storage has copied", self.d.pvesm("move", volume, "two").out)
            self.assertLess((free - os.statvfs(top).f_bfree) * 4096, 4 * MiB)
            self.assertNotIn("the storage has copied", self.d.pvesm("move", copies[0], "thick").out)
            for copy in self.d.volids("two") + self.d.volids("thick"):
                self.same(self.read(copy), data)
                self.d.pvesm("free", copy)

    def test_page_cache_stays_empty(self):
        top, _ = self.file_system("mkfs.ext4")
        for name in "one", "two":
            self.add_dirs(name, path=f"{top}/{name}")
        self.stream = top + "/stream"
        volume = self.filled("one", 40)
        drop(self.d.path(volume))
        for copy in self.ways(volume, "two"):
            for path in filter(os.path.exists, (self.d.path(volume), self.d.path(copy), self.stream)):
                self.assertLess(cached(path), MiB, path)

    @needs_program("mkfs.xfs")
    def test_verification_reads_the_storage_on_every_path(self):
        """The byte changes below the file system, while the page cache has the right one."""
        top, image = self.file_system("mkfs.xfs")
        for name in "one", "two":
            self.add_dirs(name, path=f"{top}/{name}", preallocation="off")
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "move.copied=stop"})
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        for storage, fmt, options in (("aa", "raw", ()), ("aa", "raw", ("--format", "qcow2")), ("aa", "qcow2", ("--format", "raw")),
                                      ("aa", "qcow2", ()), ("aa", "iso", ()), ("one", "raw", ()), ("one", "qcow2", ())):
            seed = f"{storage} {fmt} {options}"
            mark = random.Random(seed).randbytes(4096)
            if fmt == "iso":
                volume = "aa:iso/a.iso"
                pathlib.Path(self.d.path(volume)).write_bytes(mark[:1001])
            else:
                volume = self.d.alloc(storage, size="12M", format=fmt)
                self.write(volume, LOG, 4096, seed)
            cli = pool.submit(self.d.pvesm, "move", volume, "two", *options, check=False)
            wait_until(lambda: os.waitid(os.P_PID, self.d.pid, os.WSTOPPED | os.WNOHANG), "the copy is written", PATIENCE)
            try:
                self.assertTrue(any(mark[:1001] in f.read_bytes() for f in pathlib.Path(top, "two").rglob("*") if f.is_file()))
                with open(image, "r+b") as f, mmap.mmap(f.fileno(), 0) as below:
                    below[below.find(mark[:1001]) + 1000] ^= 1
            finally:
                os.kill(self.d.pid, signal.SIGCONT)
            self.cli_refused(cli.result(), text="has checksum")
            self.wait_settled()
            self.assertEqual(self.d.volids("two"), [], seed)


if __name__ == "__main__":
    main()
