#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Where the HTTPS port listens, its TLS versions and its certificates."""
import hashlib
import os
import pathlib
import socket
import ssl
import unittest

from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.base.harness import BUILD, REPO, DaemonTest, main, run, tree, wait_until


def fingerprint(client):
    with client.tls() as s:
        return hashlib.sha256(s.getpeercert(True)).digest().hex(":").upper()


class Listening(DaemonTest):
    wants_daemon = False

    def test_it_is_off_under_a_private_root(self):
        self.start_daemon()
        self.assertNotIn(f"pid={self.d.pid},", run("ss", "-Hltnp").out)
        self.assertFalse(os.path.exists(self.root + "/var/lib/storaged/https"))

    def test_a_bad_or_busy_address_is_an_error(self):
        argv = [BUILD + "/storaged", "--root", self.root, "--https-listen"]
        for value in ("", "65536", "127.0.0.1", ":80", "::1:80", "[127.0.0.1]:80", "name:80", "[::1", "-1"):
            self.cli_refused(run(*argv, value, check=False), 2, "--https-listen takes")
        with socket.create_server(("127.0.0.1", 0)) as busy:
            self.cli_refused(run(*argv, f"127.0.0.1:{busy.getsockname()[1]}", check=False), 1, "Address already in use")

    def start_as_system(self, *args, prepare="true"):
        """Without --root, but with a private /etc, /run and /var/lib, in this file's network namespace."""
        if os.environ.get("STORAGED_TEST_NAMESPACE") != "1":
            raise unittest.SkipTest("needs root, for namespaces")
        mounts = "".join(f"mkdir -p {self.root}{d} && mount -n --bind {self.root}{d} {d} && " for d in ("/run", "/var/lib", "/etc"))
        return self.start_daemon(args=["--root", "/", *args], wrapper=["unshare", "-m", "sh", "-c", f'{mounts}{prepare} && exec "$@"', "sh"])

    # Guarantee: access
    def test_default_ports(self):
        beside_pve = "mount -n -t tmpfs none /usr/bin && : >/usr/bin/pveproxy"
        for port, prepare in ((8006, "true"), (8026, beside_pve)):
            c = Https(self.start_as_system(prepare=prepare))
            self.assertEqual(c.port, port)
            self.assertIn(c.host, ("::", "0.0.0.0"))
            c.host = "127.0.0.1"
            self.refused(c.request("GET", "/version"), 401)
            self.d.stop()
        self.start_as_system("--https-listen", "off")
        self.assertEqual(run("ss", "-Hltn").out, "")
        self.d.stop()
        with socket.create_server(("127.0.0.1", 8006)):
            self.start_as_system().get("/version")
        self.assertIn("running without HTTPS", self.d.log)

    def test_the_default_port_obeys_the_limits_of_pveproxy(self):
        file = pathlib.Path(self.root, "etc/default/pveproxy")
        file.parent.mkdir(parents=True)

        def admitted(port, to="127.0.0.1"):
            def is_admitted(source):
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
                try:
                    with socket.create_connection((to, port), source_address=(source, 0)) as s, context.wrap_socket(s):
                        return True
                except OSError:
                    return False
            return [n for n in (1, 2, 3, 4) if is_admitted(f"127.0.0.{n}")]

        self.start_as_system()
        for text, expected in (('ALLOW_FROM="127.0.0.2-127.0.0.3,::/0"\nDENY_FROM=all\nPOLICY=allow', [2, 3]), ("DENY_FROM=127.0.0.2/31", [1, 4]),
                               ("NET=127/8\nALLOW_FROM=$NET DENY_FROM=127.0.0.4 POLICY=deny", [1, 2, 3]), ("ALLOW_FROM=office", []),
                               ("POLICY=maybe", []), ("LISTEN_IP=127.0.0.9", []), ("# nothing", [1, 2, 3, 4])):
            file.write_text(text + "\n")
            self.assertEqual(admitted(8006), expected, text)
        self.assertIn("ALLOW_FROM has 'office'", self.d.log)
        self.d.stop()
        file.write_text("LISTEN_IP=127.0.0.9\nDENY_FROM=127.0.0.1\n")
        self.assertEqual(Https(self.start_as_system()).host, "127.0.0.9")
        self.assertEqual(admitted(8006, "127.0.0.9"), [2, 3, 4])
        self.d.stop()
        self.start_as_system("--https-listen", "8006")
        self.assertEqual(admitted(8006), [1, 2, 3, 4])


class Certificates(DaemonTest):
    daemon_args = HTTPS_ARGS

    def setUp(self):
        super().setUp()
        self.c = Https(self.d)
        self.dir = pathlib.Path(self.root, "var/lib/storaged/https")

    def make(self, name, issuer=None, key=("ec", "-pkeyopt", "ec_paramgen_curve:P-256"), env=None):
        files = pathlib.Path(self.tmp, name + ".crt"), pathlib.Path(self.tmp, name + ".key")
        run("openssl", "req", "-x509", "-newkey", *key, "-nodes", "-days", "9", "-subj", f"/CN={name}", "-out", files[0], "-keyout", files[1],
            "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "keyUsage=keyCertSign,digitalSignature,keyEncipherment",
            *(("-CA", issuer[0], "-CAkey", issuer[1]) if issuer else ()), env=env)
        return files

    def clock(self, days):
        shim, offset = self.tmp + "/clock.so", pathlib.Path(self.tmp, "clock")
        run("cc", "-shared", "-fPIC", "-o", shim, REPO + "/tests/lib/base/clock.c")
        offset.write_text(str(days * 86400))
        return {"LD_PRELOAD": shim, "CLOCK_WRONG_BY": str(offset), "ASAN_OPTIONS": "verify_asan_link_order=0"}

    def active(self):
        return next(row for row in self.d.get("/nodes/n1/certificates/info") if row["active"])

    def test_tls_versions_and_alpn(self):
        for version, name in ((ssl.TLSVersion.TLSv1_2, "TLSv1.2"), (ssl.TLSVersion.TLSv1_3, "TLSv1.3")):
            context = self.c.context()
            context.minimum_version = context.maximum_version = version
            context.set_alpn_protocols(["h2", "http/1.1"])
            with self.c.tls(context) as s:
                self.assertEqual((s.version(), s.selected_alpn_protocol()), (name, "http/1.1"))
        self.d.pvesm("cert", "set", *self.make("rsa", key=["rsa:2048"]))  # it would allow more kinds of key exchange
        for option, works in (("-tls1_1", False), ("-tls1_2", True), ("-tls1_2 -cipher kRSA", False)):
            r = run("openssl", "s_client", "-cipher", "ALL:@SECLEVEL=0", *option.split(), "-connect", f"127.0.0.1:{self.c.port}", check=False)
            self.assertEqual("BEGIN CERTIFICATE" in r.out, works, r)

    def test_plain_http_is_redirected(self):
        for method, status in ((b"GET", b"301"), (b"POST", b"308")):
            with self.c.tcp() as s:
                s.sendall(method + b" /a?b=c HTTP/1.1\r\nhost: n1:8006\r\n\r\n")
                self.assertRegex(s.recv(4096), b"^HTTP/1.1 " + status + rb" .*\r\nLocation: https://n1:8006/a\?b=c\r\n")

    def test_the_fingerprint_is_shown_and_survives_a_restart(self):
        first = fingerprint(self.c)
        self.assertIn(first, self.d.pvesm("cluster", "status").out)
        self.assertIn(first, self.d.pvesm("cert", "show").out)
        self.assertEqual(self.d.get("/nodes")[0]["ssl_fingerprint"], first)
        self.assertLessEqual({"n1", "localhost", "127.0.0.1"}, set(self.active()["san"]))
        with self.c.tls():
            self.d.stop()
            self.start_daemon(args=["--https-listen", f"127.0.0.1:{self.c.port}"])
        self.assertEqual(fingerprint(self.c), first)

    # Guarantee: access
    def test_it_is_renewed_by_the_same_authority(self):
        first, authority = self.active(), (self.dir / "ca.crt").read_text()
        (self.dir / "node.pem").unlink()
        wait_until(lambda: fingerprint(self.c) != first["fingerprint"], "a new certificate")
        self.d.stop()
        self.start_daemon(env=self.clock(700))
        wait_until(lambda: self.active()["notafter"] > first["notafter"] + 600 * 86400, "the renewal")
        self.assertEqual((self.dir / "ca.crt").read_text(), authority)

    # Guarantee: access
    def test_set_replace_and_remove_without_a_restart(self):
        own, root = fingerprint(self.c), self.make("root")
        middle = self.make("middle", root)
        chain, key = self.make("leaf", middle, ["rsa:2048"])
        chain.write_text(chain.read_text() + middle[0].read_text())
        trusting = Https(self.d, ca=root[0])
        self.assertIn("CN=leaf", self.d.pvesm("cert", "set", chain, key).out)
        self.assertIn(fingerprint(trusting), self.d.pvesm("cluster", "status").out)
        self.assertNotIn("PRIVATE", self.d.pvesm("cert", "show", "--output-format", "json").out + self.d.log)
        self.assertEqual((self.dir / "custom.pem").stat().st_mode & 0o777, 0o600)
        self.cli_refused(self.d.pvesm("cert", "set", *middle, check=False), text="already exists")
        self.d.pvesm("cert", "set", *middle, "--force")
        self.assertEqual((self.active()["subject"], self.active()["fingerprint"]), ("CN=middle", fingerprint(trusting)))
        self.d.pvesm("cert", "remove")
        self.assertEqual(fingerprint(self.c), own)

    def test_one_file_may_hold_key_and_chain(self):
        root = self.make("root")
        issuer = self.make("issuer", root)
        cert, key = self.make("leaf", issuer)
        both = pathlib.Path(self.tmp, "both.pem")
        both.write_text(key.read_text() + cert.read_text() + issuer[0].read_text())
        self.d.pvesm("cert", "set", both, both)
        Https(self.d, ca=root[0]).get("/access/domains")

    # Guarantee: access
    def test_a_replaced_file_is_used_unless_it_is_damaged(self):
        cert, key = self.make("mine")
        (self.dir / "custom.pem").write_text(cert.read_text() + key.read_text())
        wait_until(lambda: self.active()["subject"] == "CN=mine", "the file is read")
        mine = self.active()["fingerprint"]
        (self.dir / "custom.pem").write_text("damaged")
        wait_until(lambda: "ignoring" in self.d.log, "the warning")
        self.assertEqual(fingerprint(Https(self.d, ca=cert)), mine)
        self.d.stop()
        self.assertEqual(fingerprint(Https(self.start_daemon())), self.active()["fingerprint"])

    # Guarantee: access
    def test_unusable_certificates_change_nothing(self):
        a, b, before = self.make("a"), self.make("b"), tree(self.dir)
        mixed, locked = pathlib.Path(self.tmp, "mixed"), self.tmp + "/locked"
        mixed.write_text(a[0].read_text() + b[0].read_text())
        run("openssl", "pkey", "-in", a[1], "-aes128", "-passout", "pass:secret", "-out", locked)
        for files, text in (((a[0], b[1]), "does not belong"), ((a[1], a[1]), "PEM format"), ((a[0], locked), "passphrase"),
                            ((mixed, a[1]), "followed by its issuer"), (self.make("weak", key=["rsa:1024"]), "2048"),
                            (self.make("old", env=self.clock(-30)), "expired")):
            self.cli_refused(self.d.pvesm("cert", "set", *files, check=False), text=text)
        self.assertEqual(tree(self.dir), before)


if __name__ == "__main__":
    main(namespace=True)
