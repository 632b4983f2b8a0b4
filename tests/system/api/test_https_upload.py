#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: true-copies
"""Uploads go to the storage while they arrive, and only complete ones are kept."""
import contextlib
import hashlib
import itertools
import json
import os
import pathlib
import select
import signal
import socket
from concurrent.futures import ThreadPoolExecutor, wait

from tests.lib.api.https import FORM_TYPE, HTTPS_ARGS, Https, HttpsTest, add_token, form_around
from tests.lib.base.harness import IS_ASAN, GiB, KiB, MiB, main, wait_until

ISO = {"content": "iso"}
DATA = os.urandom(MiB)


class Uploads(HttpsTest):
    daemon_args = (*HTTPS_ARGS, "--stop-timeout", "600")

    def setUp(self):
        super().setUp()
        self.d.content("st")
        self.file = pathlib.Path(self.store, "template/iso/a.iso")
        self.file.write_bytes(b"old")
        self.head, self.tail = form_around("a.iso", ISO)

    def upload(self, data, before=ISO, after=None, client=None, name="a.iso"):
        return (client or self.c).request("POST", self.c.at("st", "/upload"), body=data.join(form_around(name, before, after)), headers=FORM_TYPE)

    def temporaries(self):
        return [p for p in pathlib.Path(self.store).rglob("*") if p.is_file() and p != self.file]

    def begin(self, size, client=None):
        """Sends the first MiB and waits until it reaches the storage. Returns the connection."""
        c = (client or self.c).connection(300)
        self.addCleanup(c.close)
        c.request("POST", "/api2/json" + self.c.at("st", "/upload"), self.head + DATA,
                  {**self.c.headers, **FORM_TYPE, "Content-Length": len(self.head + self.tail) + size})
        wait_until(lambda: any(p.stat().st_size for p in self.temporaries()), "data on the storage")
        return c

    def writer(self):
        for pid in self.d.workers():
            with contextlib.suppress(OSError):  # another worker may be starting or ending
                if self.temporaries()[0] in [p.resolve() for p in pathlib.Path(f"/proc/{pid}/fd").iterdir()]:
                    return pid
        self.fail("no worker has the temporary file open")

    def assert_nothing_stored(self):
        if self.d.is_running():
            wait_until(lambda: not self.d.get("/nodes/n1/tasks", source="active"), "the task ends")
        wait_until(lambda: not self.temporaries(), "the temporary file is removed")
        self.assertEqual(self.file.read_bytes(), b"old")

    def test_one_gib_in_bounded_memory_without_a_second_copy(self):
        c = self.begin(GiB)
        inode, worker = self.temporaries()[0].stat().st_ino, self.writer()
        before = self.peak_memory() + self.peak_memory(worker)
        pieces = [DATA if i % 64 == 0 else bytes(MiB) for i in range(64)] * 16  # mostly holes, to spare the disk
        for piece in pieces[1:]:
            c.send(piece)
        if not IS_ASAN:
            self.assertLess(self.peak_memory() + self.peak_memory(worker) - before, 2 * MiB)
        c.send(self.tail)
        self.assertEqual(self.c.done(json.load(c.getresponse())["data"]), "st:iso/a.iso")
        self.assertEqual((self.file.stat().st_ino, self.file.stat().st_size), (inode, GiB))
        self.assertFalse(os.path.exists(self.root + "/var/lib/storaged/upload"))
        with open(self.file, "rb") as f:
            self.assertTrue(all(f.read(MiB) == piece for piece in pieces))

    def test_a_stalled_storage_holds_up_only_the_sender(self):
        c = self.begin(64 * MiB)
        worker, rest, sent = self.writer(), memoryview(DATA * 63), 0
        os.kill(worker, signal.SIGSTOP)
        try:
            while sent < len(rest) and select.select([], [c.sock], [], 0.5)[1]:
                sent += c.sock.send(rest[sent:sent + 4096])
            self.assertLess(sent, len(rest))
            self.c.get("/version")
        finally:
            os.kill(worker, signal.SIGCONT)
        c.send(bytes(rest[sent:]) + self.tail)
        self.c.done(json.load(c.getresponse())["data"])
        self.assertTrue(self.file.read_bytes() == DATA * 64)

    def test_chunked_empty_and_with_the_file_first(self):
        for data in (b"", DATA * 3 + b"end"):
            head, tail = form_around("a.iso", after=ISO)
            chunks = itertools.chain([head], (data[i:i + 1000] for i in range(0, len(data), 1000)), [tail])
            self.c.done(self.c.request("POST", self.c.at("st", "/upload"), body=chunks, headers=FORM_TYPE).data)
            self.assertTrue(self.file.read_bytes() == data)

    def test_a_refusal_after_the_file_keeps_the_old_one(self):
        wrong = {"checksum": hashlib.sha256(b"other").hexdigest()}
        self.refused(self.upload(DATA, {**ISO, "checksum-algorithm": "sha256"}, wrong), 400, "checksum")
        self.refused(self.upload(DATA, None, {"content": "vztmpl"}), 400, "content")
        self.refused(self.c.request("POST", self.c.at("st", "/upload"), body=self.head + DATA, headers=FORM_TYPE), 400)
        self.assert_nothing_stored()

    def test_a_refusal_comes_before_the_body_and_is_not_lost(self):
        auditor = Https(self.d, add_token(self.root + "/etc/pve", "ann@pve", "PVEAuditor"))
        for more in ({}, {"Expect": "100-continue"}):
            self.refused(auditor.request("POST", self.c.at("st", "/upload"), headers={**FORM_TYPE, "Content-Length": GiB, **more}), 403)
        self.refused(self.upload(DATA * 8, client=auditor), 403)
        self.refused(self.upload(DATA * 8, name="a.exe"), 400, "filename")
        self.assertEqual(self.d.get("/nodes/n1/tasks", source="all", typefilter="imgupload"), [])

    def test_a_local_client_may_close_its_direction_while_the_storage_is_busy(self):
        for size in range(192 * KiB, 352 * KiB, 8 * KiB):  # around what fits into the worker's socket
            c = self.begin(MiB + size, self.d)
            worker = self.writer()
            os.kill(worker, signal.SIGSTOP)
            with ThreadPoolExecutor() as pool:
                sent = pool.submit(lambda: (c.send(DATA[:size] + self.tail), c.sock.shutdown(socket.SHUT_WR)))
                try:
                    wait([sent], 0.2)  # it may not fit
                    for _ in range(10):  # turns of the daemon's loop
                        self.d.get("/version")
                finally:
                    os.kill(worker, signal.SIGCONT)
            r = c.getresponse()
            self.assertEqual(r.status, 200, size)
            self.d.done(json.load(r)["data"])

    def test_a_lost_client_leaves_nothing(self):
        self.begin(2 * MiB).close()
        self.assert_nothing_stored()

    def test_a_stopped_task_leaves_nothing(self):
        c = self.begin(2 * MiB)
        self.d.delete(self.d.task(self.d.get("/nodes/n1/tasks", source="active")[0]["upid"]))
        self.assert_nothing_stored()
        c.send(DATA + self.tail)
        self.assertNotEqual(self.c.wait_task(json.load(c.getresponse())["data"])["exitstatus"], "OK")

    def test_sync_answers_with_the_result(self):
        for client in (self.c, self.d):
            self.assertEqual(self.upload(DATA, {**ISO, "sync": 1}, client=client).data, "st:iso/a.iso")
            self.assertTrue(self.file.read_bytes() == DATA)
            self.assertEqual(self.upload(b"new", after={"sync": 1}, client=client).data, "st:iso/a.iso")
            self.assertEqual(self.file.read_bytes(), b"new")

    def test_sync_reports_failures_before_and_after_the_last_byte(self):
        self.head, self.tail = form_around("a.iso", {**ISO, "sync": 1})
        c = self.begin(2 * MiB)
        self.d.delete(self.d.task(self.d.get("/nodes/n1/tasks", source="active")[0]["upid"]))
        self.assert_nothing_stored()
        c.send(DATA + self.tail)
        self.assertEqual(c.getresponse().status, 500)
        self.d.put("/storage/st", content="iso,import")
        self.refused(self.upload(DATA, {"content": "import", "sync": 1}, name="invalid.qcow2"), 400)

    def test_a_killed_daemon_leaves_nothing(self):
        self.begin(2 * MiB)
        self.d.kill()
        self.start_daemon().content("st")
        self.assert_nothing_stored()

    def test_the_stop_timeout_interrupts_an_upload(self):
        self.d.stop()
        self.c = Https(self.start_daemon(args=[*HTTPS_ARGS, "--stop-timeout", "1"]), self.token)
        self.begin(2 * MiB)
        self.d.stop()
        self.start_daemon().content("st")
        self.assert_nothing_stored()

    def test_a_stop_waits_for_an_upload_but_not_for_strangers(self):
        c = self.begin(2 * MiB)
        with self.c.tcp() as stranger:
            stranger.sendall(b"\x16\x03")
            self.d.process.terminate()
            wait_until(lambda: "1 task(s) and 1 request(s)" in self.d.log, "the stop begins")
            c.send(DATA + self.tail)
            self.assertEqual(c.getresponse().status, 200)
            self.assertEqual(self.d.wait_dead(), 0)
        self.assertTrue(self.file.read_bytes() == DATA * 2)


if __name__ == "__main__":
    main()
