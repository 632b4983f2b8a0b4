# SPDX-License-Identifier: GPL-2.0-or-later
"""A client of a daemon's HTTPS port. It verifies the certificate and has the same calls as harness.Daemon."""
import http.client
import os
import socket
import ssl

from harness import DEADLINE, Daemon

HTTPS_ARGS = ("--https-listen", "127.0.0.1:0")


class Https:
    def __init__(self, daemon, token=None, source=None, ca=None):
        with open(os.path.join(daemon.root, "run/storaged/https"), encoding="ascii") as f:
            self.host, port = f.read().split()
        self.node, self.port, self.source = daemon.node, int(port), source and (source, 0)
        self.url = f"https://{self.host}:{self.port}"
        self.ca = ca or os.path.join(daemon.root, "var/lib/storaged/https/ca.crt")
        self.headers = {"Authorization": f"PVEAPIToken={token}"} if token else {}

    def context(self):
        context = ssl.create_default_context(cafile=self.ca)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    def tcp(self, timeout=DEADLINE):
        return socket.create_connection((self.host, self.port), timeout, self.source)

    def tls(self, context=None, timeout=DEADLINE):
        return (context or self.context()).wrap_socket(self.tcp(timeout), server_hostname=self.host)

    def connection(self, timeout=DEADLINE):
        return http.client.HTTPSConnection(self.host, self.port, timeout=timeout, source_address=self.source, context=self.context())

    def request(self, method, path, params=None, body=None, headers=None, **more):
        return Daemon.request(self, method, path, params, body, {**self.headers, **(headers or {})}, **more)

    def login(self, username, password, **more):
        data = self.post("/access/ticket", username=username, password=password, **more)
        self.headers = {"Cookie": "PVEAuthCookie=" + data["ticket"], "CSRFPreventionToken": data["CSRFPreventionToken"]}
        return data

    call, get, post, put, delete = Daemon.call, Daemon.get, Daemon.post, Daemon.put, Daemon.delete
    at, content, volids, alloc = Daemon.at, Daemon.content, Daemon.volids, Daemon.alloc
    task, wait_task, task_log, done = Daemon.task, Daemon.wait_task, Daemon.task_log, Daemon.done
