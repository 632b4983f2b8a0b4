#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Access, notifications, certificates and options in the browser, on a single node."""
import http.server
import socket
import threading
import time

from tests.lib.api.https import Https
from tests.lib.api.logins import attempt, totp
from tests.lib.api.ranged import RangedDirectory
from tests.lib.base.harness import DaemonTest, main, needs_root, run
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


class Webhook(http.server.BaseHTTPRequestHandler):
    received = []

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.received.append(self.headers["Authorization"])
        self.send_response_only(204)
        self.end_headers()


@needs_browser
@needs_root()
class Administration(Scene, DaemonTest):
    daemon_args = WEB_ARGS

    def do_totp(self, key):
        return totp(time.time(), key)

    def do_lock_out(self, user, password):
        for _ in range(9):
            attempt(self.d, user, password, otp="totp:000000")

    def do_status_with(self, header):
        return Https(self.d, token=header.removeprefix("PVEAPIToken=")).request("GET", "/version").status

    def do_directory_port(self):
        return str(self.enterContext(RangedDirectory(3)).server_address[1])

    def do_closed_port(self):
        bound = self.enterContext(socket.socket())
        bound.bind(("127.0.0.1", 0))
        return str(bound.getsockname()[1])

    def do_webhook(self):
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Webhook))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}/alarms"

    def do_received(self):
        return Webhook.received

    def do_make_certificate(self, name):
        files = self.tmp + "/cert.pem", self.tmp + "/key.pem"
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "5", "-subj", f"/CN={name}",
            "-addext", f"subjectAltName=DNS:{name}", "-out", files[0], "-keyout", files[1])
        return files

    def test_administration(self):
        self.d.put("/storage/local", disable=1)
        self.d.add_dir("fast", self.disk("fast", "200M"))
        self.play("administration")


if __name__ == "__main__":
    main(namespace=True)
