#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""notifications.cfg, and its targets against HTTP and SMTP servers on loopback."""
import email
import email.policy
import http.server
import json
import logging
import os
import pathlib
import socket
import ssl
import threading
import warnings

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

from tests.lib.api import openapi
from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.api.monitoring import Inbox, grant, replace, run_round
from tests.lib.base.harness import BUILD, DEADLINE, DaemonTest, main, needs_root, run, wait_until

TARGETS = "/cluster/monitor/targets"


class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        status = self.server.status
        self.server.requests.append((status, self.path, self.headers, json.loads(self.rfile.read(int(self.headers["Content-Length"])))))
        self.send_response(status)
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *args):
        pass


class Mailbox(list):
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("gone@"):
            return "550 no such user"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        self.greeting = session.host_name
        self.append((envelope.rcpt_tos, email.message_from_bytes(envelope.content, policy=email.policy.strict)))
        return "250 OK"


class Notify(DaemonTest):
    daemon_args = HTTPS_ARGS
    daemon_env = {"no_proxy": "*"}

    def setUp(self):
        super().setUp()
        self.file = self.root + "/etc/pve/priv/storaged/notifications.cfg"
        self.write_config("dir: local\n\tpath /var/lib/vz\n\tdisable\n")

    def text(self):
        with open(self.file, encoding="utf-8") as f:
            return f.read()

    def tls(self):
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=test",
            "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", self.tmp + "/key", "-out", self.tmp + "/ca")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.tmp + "/ca", self.tmp + "/key")
        return context

    def webhook(self, *options, tls=None):
        server = http.server.HTTPServer(("127.0.0.1", 0), Hook)
        server.status, server.requests = 204, []
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.d.pvesm("notify", "add", "webhook", "hook", "--url", f"http{'s' if tls else ''}://127.0.0.1:{server.server_port}/in?a=b", *options)
        return server

    def smtp(self, name, *options, **settings):
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        server = Controller(Mailbox(), "127.0.0.1", port, server_hostname="test", ready_timeout=DEADLINE, **settings)
        server.start()
        self.addCleanup(server.stop)
        self.d.pvesm("notify", "add", "smtp", name, "--server", "127.0.0.1", "--port", port, "--from-address", "storaged@example.org",
                     "--mailto", "a@example.org", "--mailto", "b@example.org", *options)
        return server.handler

    def assert_fails(self, name, text):
        self.cli_refused(self.d.pvesm("notify", "test", name, check=False), text=text)

    def raise_alarm(self, folder="disk"):
        os.mkdir(f"{self.tmp}/{folder}")
        self.write_config(self.d.config_text().decode() + f"\ndir: st\n\tpath {self.tmp}/{folder}\n\tis_mountpoint 1\n")
        self.d.settled("st", "inactive")
        self.d.put("/cluster/monitor", delay=0)

    def test_webhook_over_verified_tls(self):
        server = self.webhook("--authorization", "Bearer s3cret", tls=self.tls())
        self.assert_fails("hook", "certificate")
        self.d.pvesm("notify", "set", "hook", "--ca-file", self.tmp + "/ca")
        self.d.pvesm("notify", "test", "hook")
        (_, path, headers, message), = server.requests
        self.assertEqual((path, headers["Authorization"], headers["Content-Type"]), ("/in?a=b", "Bearer s3cret", "application/json"))
        self.assertEqual((message["event"], message["sender"]), ("test", "n1"))
        server.status = 307
        self.assert_fails("hook", "status 307")
        self.assertEqual(len(server.requests), 2)
        self.assertNotIn("s3cret", self.d.log + str(self.d.get(TARGETS)))
        with open(f"/proc/{self.d.pid}/maps", encoding="utf-8") as f:
            self.assertNotIn("libcurl", f.read())

    def test_webhook_uses_the_proxy_of_the_cluster(self):
        self.d.stop()
        self.start_daemon(env={"no_proxy": "", "NO_PROXY": ""})
        server = self.webhook()
        pathlib.Path(self.root, "etc/pve/datacenter.cfg").write_text(f"http_proxy: http://127.0.0.1:{server.server_port}\n")
        self.d.pvesm("notify", "test", "hook")
        self.assertEqual(server.requests[0][1], f"http://127.0.0.1:{server.server_port}/in?a=b", "a proxy gets the whole URL")

    def restart_in_namespace(self, script):
        self.d.stop()
        self.start_daemon(wrapper=["unshare", "-mu", "sh", "-c", f'{script} && exec "$@"', "sh"])

    @needs_root()
    def test_ca_file_replaces_the_authorities_of_the_system(self):
        server, system = self.webhook(tls=self.tls()), pathlib.Path(self.tmp, "certs")
        system.mkdir()
        os.rename(f"{self.tmp}/ca", system / "ca-certificates.crt")
        run("openssl", "rehash", system)
        self.restart_in_namespace(f"mount --bind {system} /etc/ssl/certs")
        self.d.pvesm("notify", "test", "hook")
        self.tls()
        self.d.pvesm("notify", "set", "hook", "--ca-file", f"{self.tmp}/ca")
        self.assert_fails("hook", "certificate")
        self.assertEqual(len(server.requests), 1)

    @needs_root()
    def test_mail_and_certificate_have_the_full_name(self):
        mailbox = self.smtp("mail", "--mode", "insecure")
        for host, hosts, full in (("n1.a.test", "", "n1.a.test"), ("n1", "192.0.2.1 n10.c.test\n192.0.2.2 n1.b.test n1\n", "n1.b.test"),
                                  ("n1", "", "n1.d.test")):
            pathlib.Path(self.tmp, "hosts").write_text(hosts)
            pathlib.Path(self.tmp, "resolv").write_text("nameserver 127.0.0.1\nsearch d.test e.test\n")
            self.d.stop()
            os.unlink(f"{self.root}/var/lib/storaged/https/node.pem")
            self.restart_in_namespace(f"hostname {host} && mount --bind {self.tmp}/hosts /etc/hosts "
                                      f"&& mount --bind {self.tmp}/resolv /etc/resolv.conf")
            self.d.pvesm("notify", "test", "mail")
            self.assertEqual(mailbox.greeting, full)
            with Https(self.d).tls() as s:
                self.assertIn(("DNS", full), s.getpeercert()["subjectAltName"])

    def test_a_failed_target_is_retried_and_others_are_not(self):
        server, inbox, off = self.webhook(), Inbox(self.d, self.tmp), Inbox(self.d, self.tmp, "off", disable=1)
        server.status = 503
        self.raise_alarm()
        run_round(self.d)
        self.assertIn("can't notify 'hook': the server answered with status 503", self.d.log)
        self.d.stop()
        server.status = 200
        self.start_daemon().settled("st", "inactive")
        run_round(self.d)
        run_round(self.d)
        self.assertEqual([message["event"] for status, _, _, message in server.requests if status == 200], ["raised"])
        self.assertEqual((inbox.events(), off.events()), (["raised"], []))

    def test_a_silent_server_blocks_neither_requests_nor_the_stop(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            server.settimeout(DEADLINE)
            self.d.post(TARGETS, type="webhook", name="hook", url=f"http://127.0.0.1:{server.getsockname()[1]}/")
            self.raise_alarm()
            with server.accept()[0]:
                self.assertEqual(len(self.d.get("/cluster/alarms")), 1)
                self.d.stop()
        self.assertIn("stopped while notifying 'hook'", self.d.log)

    def test_mail_of_an_alarm(self):
        mails = self.smtp("mail", "--mode", "insecure")
        self.raise_alarm()
        recipients, mail = wait_until(lambda: mails, "the mail arrives")[0]
        self.assertEqual((recipients, mail["To"]), (["a@example.org", "b@example.org"], "a@example.org, b@example.org"))
        self.assertIn("[n1] error: storage 'st' can't be used", mail["Subject"])
        self.assertIn("pvesm alarm ack storage-unusable:st@n1", mail.get_content())
        self.assertTrue(mail["Date"].datetime and mail["Message-ID"])

    def test_a_rejected_recipient_does_not_block_the_others(self):
        mails = self.smtp("mail", "--mode", "insecure", "--mailto", "gone@example.org")
        self.assert_fails("mail", "550")
        self.raise_alarm()
        run_round(self.d)
        run_round(self.d)
        self.assertEqual([recipients for recipients, _ in mails], [["a@example.org", "b@example.org"]])

    def test_any_text_stays_text_in_a_mail(self):
        mails = self.smtp("mail", "--mode", "insecure")
        target = {key: str(value) for key, value in self.d.get(TARGETS)[0].items()}
        text = "Größe 存储" * 6 + "\r\nBcc: c@example.org\r\n.\r\n"
        run(BUILD + "/storaged-notify", stdin=json.dumps({"target": target, "message": {"text": text}}).encode(), env=self.d.env)
        (_, mail), = mails
        self.assertEqual((mail["Subject"], mail["Bcc"]), (text.replace("\r\n", "??"), None))
        self.assertIn(text, mail.get_content())

    def test_mail_with_tls_and_a_password(self):
        def check(server, session, envelope, mechanism, data):
            return AuthResult(success=(data.login, data.password) == (b"ann", b"s3 cret"), handled=False)
        tls = self.tls()
        for mode, settings in {"tls": {"ssl_context": tls, "auth_require_tls": False}, "starttls": {"tls_context": tls}}.items():
            mails = self.smtp(mode, "--mode", mode, "--username", "ann", "--password", "wrong", authenticator=check, auth_required=True, **settings)
            self.assert_fails(mode, "certificate")
            self.d.pvesm("notify", "set", mode, "--ca-file", self.tmp + "/ca")
            self.assert_fails(mode, "Login denied")
            self.d.pvesm("notify", "set", mode, "--password", "s3 cret")
            self.d.pvesm("notify", "test", mode)
            self.assertEqual(len(mails), 1)
        mails = self.smtp("plain", "--mode", "starttls")
        self.assert_fails("plain", "STARTTLS")
        self.assertEqual(mails, [])
        self.assertNotIn("s3 cret", self.d.log + str(self.d.get(TARGETS)))
        self.assertEqual(os.stat(self.file).st_mode & 0o777, 0o600)
        for path in (TARGETS, "/cluster/monitor"):
            openapi.check("GET", path, self.d.request("GET", path).json)

    def test_a_password_without_a_value_is_asked_for(self):
        def enter(password, *words):
            """In a session of its own, pvesm has no terminal and reads standard input."""
            run("setsid", "--wait", BUILD + "/pvesm", "notify", *words, env=self.d.env, stdin=f"{password}\n".encode())
            self.assertIn(f"\tpassword {password}\n", self.text())
        enter("first one", "add", "smtp", "mail", "--server", "127.0.0.1", "--username", "ann", "--password",
              "--from-address", "storaged@example.org", "--mailto", "a@example.org")
        enter("second one", "set", "mail", "--password")

    def test_a_script_reports_its_failure(self):
        self.d.post(TARGETS, type="script", name="sms", path=self.tmp + "/sms")
        self.assert_fails("sms", self.tmp + "/sms")
        replace(self.tmp + "/sms", "#!/bin/sh\necho 'no modem' >&2; exit 3\n")
        os.chmod(self.tmp + "/sms", 0o755)
        self.assert_fails("sms", "no modem")
        self.assert_fails("none", "does not exist")

    def test_only_root_changes_scripts(self):
        Inbox(self.d, self.tmp)
        self.webhook()
        ann = Https(self.d, token=grant(self.root, {"/": "Administrator"}))
        self.refused(ann.request("POST", TARGETS, {"type": "script", "name": "mine", "path": self.tmp + "/inbox"}), 403)
        self.refused(ann.request("PUT", TARGETS + "/inbox", {"disable": 0}), 403)
        ann.delete(TARGETS + "/hook")

    def test_bad_input_changes_nothing(self):
        self.smtp("mail")
        before = self.text()
        for key, value in (("server", "a/b"), ("port", 70000), ("mode", "ssl"), ("mailto", "a@example.org,b"), ("from-address", "<a@b>"),
                           ("path", self.tmp), ("comment", "a\nb"), ("password", " a"), ("ca-file", "ca"), ("severity", "high")):
            self.refused(self.d.request("PUT", TARGETS + "/mail", {key: value}), 400, key)
        self.refused(self.d.request("PUT", TARGETS + "/mail", {"delete": "server"}), 400, "server")
        self.refused(self.d.request("PUT", TARGETS + "/mail", {"username": "ann"}), 400, "password")
        self.refused(self.d.request("POST", TARGETS, {"type": "webhook", "name": "hook", "url": f"file://{self.tmp}/out"}), 400, "url")
        for name in ("mail", "two words"):
            self.refused(self.d.request("POST", TARGETS, {"type": "script", "name": name, "path": self.tmp}), 400, "name")
        self.refused(self.d.request("PUT", "/cluster/monitor", {"interval": 0}), 400, "interval")
        self.refused(self.d.request("DELETE", TARGETS + "/none"), 404, "name")
        self.assertEqual(self.text(), before)

    def test_foreign_lines_and_the_files_of_proxmox_ve_stay(self):
        replace(self.root + "/etc/pve/notifications.cfg", "matcher: default-matcher\n\tmode all\n\ttarget mail-to-root\n")
        replace(self.root + "/etc/pve/priv/notifications.cfg", "smtp: relay\n\tpassword theirs\n")
        text = "# by hand\npigeon: later\n\tloft 3\n\nsmtp: relay\n\tmailto a@example.org\n\tmailto b@example.org\n\tauthor Us\npassword s3cret\n"
        replace(self.file, text)
        os.chmod(self.file, 0o600)
        before = self.state()
        self.assertRegex(self.d.pvesm("notify", "list").out, r"relay +smtp +broken .*needs 'server'")
        self.assertEqual(self.d.get(TARGETS)[0]["mailto"], "a@example.org,b@example.org")
        self.assert_fails("relay", "needs 'server'")
        Inbox(self.d, self.tmp, comment="old")
        self.d.pvesm("notify", "set", "inbox", "--delete", "comment", "--disable")
        self.assertEqual(self.text(), text + f"\nscript: inbox\n\tpath {self.tmp}/inbox\n\tdisable 1\n")
        self.d.pvesm("notify", "remove", "inbox")
        self.assertEqual(*({name: what for name, what in state.items() if "notifications" in name} for state in (self.state(), before)))
        self.assertIn("notifications.cfg:9: ", self.d.log)
        self.assertNotIn("s3cret", self.d.log)


if __name__ == "__main__":
    logging.disable()  # aiosmtpd logs the handshakes that are meant to fail
    warnings.filterwarnings("ignore", module="aiosmtpd")
    main(namespace=True)
