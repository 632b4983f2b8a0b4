# SPDX-License-Identifier: GPL-2.0-or-later
"""The HTTPS port beside a bare libmicrohttpd that sends the same body, and its memory with 100 users."""
import contextlib
import os
import pathlib
import subprocess

from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.api.logins import PASSWORD, write_users
from tests.lib.base.harness import BUILD, die_with_parent, run

PROGRAM = os.path.join(BUILD, "tests/bench/https")
COUNT = 10000


def measure(pid, port, request):
    """Requests a second, and the server's CPU time for each in microseconds."""
    def cpu():
        return int(pathlib.Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1000
    before = cpu()
    return float(run(PROGRAM, "ask", port, request, COUNT).out), (cpu() - before) / COUNT


def throughput(bench, record, d, client, path):
    reply = client.request("GET", path)
    assert len(reply.data) == 10, reply
    request = f"GET /api2/json{path} HTTP/1.1\r\nHost: n1\r\nCookie: {client.headers['Cookie']}\r\n\r\n"
    pem = pathlib.Path(d.root, "var/lib/storaged/https/node.pem").read_text()
    with subprocess.Popen([PROGRAM, "serve", pem, reply.body], stdout=subprocess.PIPE, preexec_fn=die_with_parent) as server:
        try:
            port = int(server.stdout.readline())
            turns = [(measure(d.pid, client.port, request), measure(server.pid, port, request)) for _ in range(bench.runs(15))]
        finally:
            server.kill()
    name = f"HTTPS GET {path}"
    record(f"{name}, 10 storages", "/s", [ours[0] for ours, _ in turns], 15000, at_least=True, digits=0)
    record(f"{name}: bare libmicrohttpd", "/s", [bare[0] for _, bare in turns], digits=0)
    record(f"{name}: ratio", "", [bare[0] / ours[0] for ours, bare in turns], 2)
    record(f"{name}: CPU time in µs", "µs", [ours[1] for ours, _ in turns])
    record(f"{name}: ratio of CPU time", "", [ours[1] / bare[1] for ours, bare in turns])


def figures(bench, record):
    d = bench.daemon("".join(f"dir: s{i}\n\tpath %ROOT%/s{i}\n\n" for i in range(9)), HTTPS_ARGS)
    users = [f"user{i}@pve" for i in range(100)]
    write_users(d, *users, more="".join(f"acl:1:/storage:{user}:PVEDatastoreAdmin:\n" for user in users))
    client = Https(d)
    with contextlib.ExitStack() as kept:
        for user in users:
            client.login(user, PASSWORD)
            c = kept.enter_context(contextlib.closing(client.connection()))
            c.request("GET", "/api2/json/nodes/n1/storage", headers={**client.headers, "Accept-Encoding": "gzip"})
            assert c.getresponse().status == 200
        record("RSS storaged, 100 users with a connection each", "MB", [bench.rss(d.pid)], 14)
    for path in ("/storage", "/nodes/n1/storage"):
        throughput(bench, record, d, client, path)
    d.stop()
