#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: access
"""Limits of the HTTPS port: silent, slow and oversized requests keep nobody else out."""
import contextlib
import os
import resource
import select
import ssl

from tests.lib.api.https import Https, HttpsTest
from tests.lib.api.logins import HASH, PASSWORD, write
from tests.lib.base.harness import IS_ASAN, KiB, MiB, main, wait_until

GET = b"GET /api2/json/version HTTP/1.1\r\nHost: n1\r\n"


def count_open(sockets):
    closed = select.poll()
    for s in sockets:
        closed.register(s, select.POLLRDHUP)
    return len(sockets) - len(closed.poll(0))


class Limits(HttpsTest):
    def setUp(self):
        super().setUp()
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 8192), hard))
        self.credentials = f"Authorization: PVEAPIToken={self.token}\r\n".encode()

    def sent(self, s, data=b""):
        self.addCleanup(s.close)
        if data:
            s.sendall(data)
        return s

    def is_served(self, s):
        s.sendall(GET.replace(b"GET", b"HEAD") + self.credentials + b"\r\n")
        return s.recv(4096).startswith(b"HTTP/1.1 200 ")

    def cpu_seconds(self):
        with open(f"/proc/{self.d.pid}/stat", encoding="ascii") as f:
            return sum(map(int, f.read().split()[13:15])) / os.sysconf("SC_CLK_TCK")

    def drip_until_closed(self, sockets, deadline):
        def drip():
            for s in sockets:
                with contextlib.suppress(OSError):
                    s.send(b"a")
            return count_open(sockets) == 0
        wait_until(drip, "slow senders are closed", deadline, 0.5)

    def test_300_silent_connections_keep_nobody_out(self):
        user = self.sent(self.c.tls())
        self.assertTrue(self.is_served(user))
        silent = [self.sent(self.c.tcp()) for _ in range(300)]
        self.c.get("/version")  # even from the same address
        self.assertLessEqual(count_open(silent), 128)
        self.assertTrue(self.is_served(user))

    def test_silent_connections_from_many_addresses(self):
        clients = [Https(self.d, source=f"127.0.1.{i + 1}") for i in range(8)]
        silent = [self.sent(c.tcp()) for c in clients for _ in range(100)]
        self.c.get("/version")
        self.assertLessEqual(count_open(silent), 512)

    def test_1000_wrong_passwords_keep_nobody_out(self):
        write(self.d, "priv/shadow.cfg", f"admin:{HASH}:\n")
        guesser, context, guesses = Https(self.d, source="127.0.0.2"), self.c.context(), []
        guess = b"POST /api2/json/access/ticket HTTP/1.1\r\nHost: n1\r\nContent-Length: 33\r\n\r\nusername=admin@pve&password=wrong"
        for _ in range(5):
            guesses += [self.sent(guesser.tls(context), guess) for _ in range(200)]
            Https(self.d).login("admin@pve", PASSWORD)
            self.c.get("/version")
            self.assertLessEqual(count_open(guesses), 128)
        self.assertRegex(guesses[-1].recv(4096), b"^HTTP/1.1 401 authentication failure")

    def test_strangers_are_closed_however_slowly_they_send(self):
        user, before = self.sent(self.c.tls()), self.cpu_seconds()
        self.assertTrue(self.is_served(user))
        silent = [self.sent(self.c.tcp()), self.sent(self.c.tls()), self.sent(self.c.tls(), b"GET / HTTP/1.1\r\nHost: n1\r\n\r\n")]
        self.drip_until_closed([self.sent(self.c.tcp(), b"\x16\x03\x01\x20\x00"),  # in the handshake
                                self.sent(self.c.tls(), b"GET /"), self.sent(self.c.tls(), GET + b"Slow: "),
                                self.sent(self.c.tls(), b"POST /api2/json/access/ticket HTTP/1.1\r\nHost: n1\r\nContent-Length: 9999\r\n\r\n")], 45)
        self.assertEqual(count_open(silent), 0)
        self.assertLess(self.cpu_seconds() - before, 1, "an incomplete handshake must not cause a busy loop")
        self.assertTrue(self.is_served(user))

    def test_a_10_gb_header_is_cut_off(self):
        self.assertEqual(self.c.request("GET", "/version", headers={"Padding": "a" * (7 * KiB)}).status, 200)
        before = self.peak_memory()
        for start, piece in ((GET + b"Long: ", b"a" * MiB), (GET, b"Many: a\r\n" * (MiB // 9)), (b"GET /", b"a" * MiB)):
            s, n = self.sent(self.c.tls(), start), 0
            with self.assertRaises((ConnectionError, ssl.SSLError)):
                for n in range(10_000):
                    s.sendall(piece)
            self.assertLess(n, 64, "more than the sockets' buffers hold")
            self.c.get("/version")
        if not IS_ASAN:
            self.assertLess(self.peak_memory() - before, MiB)

    def test_body_sizes(self):
        for client, path, size in ((Https(self.d), "/access/ticket", 17 * KiB), (self.c, "/storage", MiB + 1)):
            for body in (b"a" * size, iter([b"a" * size])):
                self.assertEqual(self.refused(client.request("POST", path, body=body), 501).json["code"], 413)

    def test_two_lengths_are_refused(self):
        s = self.sent(self.c.tls(), GET + self.credentials + b"Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n")
        self.assertRegex(s.recv(4096), b"^HTTP/1.1 400 ")

    def test_users_have_deadlines_too(self):
        sockets = [self.sent(self.c.tls()) for _ in range(3)]
        for s, start in zip(sockets, (b"GET /", GET + b"Slow: ", GET + self.credentials + b"Content-Length: 9999\r\n\r\n")):
            self.assertTrue(self.is_served(s))
            s.sendall(start)
        self.drip_until_closed(sockets, 120)

    def test_one_address_can_not_take_all_connections(self):
        context = self.c.context()
        for _ in range(1024):
            self.assertTrue(self.is_served(self.sent(self.c.tls(context))))
        self.assertRaises(OSError, self.c.tls)
        Https(self.d, self.token, source="127.0.0.2").get("/version")


if __name__ == "__main__":
    main()
