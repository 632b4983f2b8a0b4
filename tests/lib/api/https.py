# SPDX-License-Identifier: GPL-2.0-or-later
"""A client of a daemon's HTTPS port. It verifies the certificate and has the same calls as harness.Daemon."""
import http.client
import os
import socket
import ssl
import uuid

from tests.lib.base.harness import DEADLINE, Daemon, DaemonTest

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
        s = socket.create_connection((self.host, self.port), timeout, self.source)
        s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return s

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


def add_token(cluster_dir, user, role, path="/"):
    """Adds a user with one role, and returns a token with the same rights."""
    secret = uuid.uuid4()
    with open(os.path.join(cluster_dir, "user.cfg"), "a", encoding="utf-8") as f:
        f.write(f"user:{user}:1:0::::::\ntoken:{user}!test:0:0::\nacl:1:{path}:{user}:{role}:\n")
    with open(os.path.join(cluster_dir, "priv/token.cfg"), "a", encoding="utf-8") as f:
        f.write(f"{user}!test {secret}\n")
    return f"{user}!test={secret}"


FORM_TYPE = {"Content-Type": "multipart/form-data; boundary=the-boundary"}


def form_around(filename, before=None, after=None):
    """The bytes of an upload before and after its file."""
    part = "--the-boundary\r\nContent-Disposition: form-data; name="

    def fields(values):
        return "".join(f'{part}"{name}"\r\n\r\n{value}\r\n' for name, value in (values or {}).items())
    return f'{fields(before)}{part}"filename"; filename="{filename}"\r\n\r\n'.encode(), f"\r\n{fields(after)}--the-boundary--\r\n".encode()


class HttpsTest(DaemonTest):
    """self.c is an administrator's client; self.store is the directory of the storage `st`."""
    daemon_args = HTTPS_ARGS

    def setUp(self):
        super().setUp()
        self.store = self.d.add_dir("st", content="images,iso")
        self.token = add_token(self.root + "/etc/pve", "admin@pve", "Administrator")
        self.c = Https(self.d, self.token)

    def peak_memory(self, pid=None):
        with open(f"/proc/{pid or self.d.pid}/status", encoding="ascii") as f:
            return next(int(line.split()[1]) << 10 for line in f if line.startswith("VmHWM"))
