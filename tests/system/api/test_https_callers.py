#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Callers behind a reverse proxy, and the rate limits for each address."""
import itertools
import ssl

from tests.lib.api.https import HTTPS_ARGS, Https, HttpsTest
from tests.lib.base.harness import BUILD, DEADLINE, main, run, wait_until

PROXY, STRANGER = "127.0.1.1", "127.0.0.2"
TOO_MANY = "too many invalid API tokens"


class Callers(HttpsTest):
    daemon_args = (*HTTPS_ARGS, "--trusted-proxies", "127.0.1.0/24,2001:db8::5")

    def ask(self, source, *forwarded, token="admin@pve!test=wrong", path="/api2/json/version"):
        """The status and the body."""
        connection = Https(self.d, source=source).connection()
        self.addCleanup(connection.close)
        connection.putrequest("GET", path)
        for line in forwarded:
            connection.putheader("X-Forwarded-For", line)
        if token:
            connection.putheader("Authorization", f"PVEAPIToken={token}")
        connection.endheaders()
        response = connection.getresponse()
        return response.status, response.read().decode()

    def test_log_has_the_address_that_a_trusted_proxy_appended(self):
        for source, lines, caller in ((PROXY, ["192.0.2.1"], "192.0.2.1"), (STRANGER, ["192.0.2.1"], STRANGER), (PROXY, [], PROXY),
                                      (PROXY, ["192.0.2.9", "192.0.2.2"], "192.0.2.2"),
                                      (PROXY, ["192.0.2.9, 192.0.2.3:80, [2001:db8::5]:1"], "192.0.2.3"),
                                      (PROXY, ["192.0.2.9, unknown"], PROXY), (PROXY, ["::ffff:192.0.2.4"], "192.0.2.4")):
            self.ask(source, *lines)
            self.assertEqual(self.d.log.rsplit("rhost=", 1)[1].split()[0], caller, lines)

    def test_metrics_are_for_the_caller_behind_the_proxy(self):
        self.d.pvesm("monitor", "set", "--metrics-from", "192.0.2.7")
        for source, line, status in ((PROXY, "192.0.2.7", 200), (PROXY, "192.0.2.7, 192.0.2.8", 401), (STRANGER, "192.0.2.7", 401)):
            self.assertEqual(self.ask(source, line, token=None, path="/metrics")[0], status, (source, line))

    def test_invalid_proxy_is_named(self):
        r = run(f"{BUILD}/storaged", "--root", f"{self.tmp}/other", *HTTPS_ARGS, "--trusted-proxies", "127.0.0.1,proxy", check=False)
        self.cli_refused(r, text="not 'proxy'")

    def test_wrong_tokens_are_limited_for_their_caller(self):
        wait_until(lambda: TOO_MANY in self.ask(PROXY, "192.0.2.1")[1], "one token's name is limited", pause=0)
        self.assertIn("invalid API token\"", self.ask(PROXY, "192.0.2.1", token="admin@pve!other=wrong")[1])
        self.assertEqual(self.ask(PROXY, "192.0.2.2", token=self.token)[0], 200)
        wait_until(lambda: self.ask(PROXY, "192.0.2.1", token=self.token)[0] == 200, "the limit ends")
        names = iter(range(100000))
        wait_until(lambda: TOO_MANY in self.ask(PROXY, f"2001:db8:1::{(n := next(names)):x}", token=f"admin@pve!t{n}=wrong")[1],
                   "a network is limited", 3 * DEADLINE, pause=0)

    def test_wrong_tokens_do_not_lock_out_others_at_that_address(self):
        def wrong(token):
            return TOO_MANY in self.ask(STRANGER, token=token)[1]
        wait_until(lambda: wrong("admin@pve!test=outdated"), "the outdated token is limited", pause=0)
        self.assertEqual(self.ask(STRANGER, token=self.token)[0], 200)
        guesses = itertools.count()
        for guess in "admin@pve!test={}", "admin@pve!t{}=wrong":
            for _ in range(3):
                wait_until(lambda guess=guess: wrong(guess.format(next(guesses))), "guessing is limited", 3 * DEADLINE, pause=0)
                self.assertEqual(self.ask(STRANGER, token=self.token)[0], 200)

    def is_greeted(self, client):
        with client.tcp() as s:
            s.sendall(self.hello)
            try:
                return s.recv(1) == b"\x16"
            except ConnectionResetError:
                return False

    def test_anonymous_handshakes_are_limited(self):
        out = ssl.MemoryBIO()
        self.assertRaises(ssl.SSLWantReadError, self.c.context().wrap_bio(ssl.MemoryBIO(), out, server_hostname="n1").do_handshake)
        self.hello, stranger, proxy = out.read(), Https(self.d, source=STRANGER), Https(self.d, source=PROXY)
        count = itertools.count(1)
        wait_until(lambda: next(count) and not self.is_greeted(stranger), "handshakes are refused", 6 * DEADLINE, pause=0)
        self.c.get("/version")
        wait_until(lambda: self.is_greeted(stranger), "the limit ends")
        self.assertTrue(all(self.is_greeted(proxy) for _ in range(next(count) + 200)))


if __name__ == "__main__":
    main(namespace=True)
