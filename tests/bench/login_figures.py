# SPDX-License-Identifier: GPL-2.0-or-later
"""The figures of `bench.py login`: a login beside its password hash, and others' requests while passwords are guessed."""
import ctypes
import os
import time
import urllib.parse
from concurrent.futures import ProcessPoolExecutor

from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.api.logins import PASSWORD, read, write_users
from tests.lib.base.harness import Daemon

TICKET = "/api2/json/access/ticket"


def milliseconds(function, *args):
    begun = time.perf_counter()
    function(*args)
    return (time.perf_counter() - begun) * 1000


def guess(client, count):
    """Sends a hundred wrong passwords at a time."""
    for _ in range(count // 100):
        connections = [client.connection() for _ in range(100)]
        for c in connections:
            c.request("POST", TICKET, "username=ann@pve&password=wrong")
        for c in connections:
            assert c.getresponse().status == 401
            c.close()


def figures(bench, record):
    d = Daemon(os.path.join(bench.top, "login"), args=HTTPS_ARGS)
    write_users(d, "ann@pve")
    d.put("/access/password", userid="ann@pve", password=PASSWORD)
    crypt, stored = ctypes.CDLL("libcrypt.so.1").crypt, read(d, "priv/shadow.cfg").split(":")[1].encode()
    client = Https(d)
    client.login("ann@pve", PASSWORD)
    connection = client.connection()

    def ask(method, path, body=None):
        connection.request(method, path, body, client.headers)
        reply = connection.getresponse()
        assert reply.read() and reply.status == 200

    def turn():
        time.sleep(0.02)
        return (milliseconds(ask, "POST", TICKET, urllib.parse.urlencode({"username": "ann@pve", "password": PASSWORD})),
                milliseconds(crypt, PASSWORD.encode(), stored), milliseconds(ask, "GET", "/api2/json/version"))

    quiet, busy = [turn() for _ in range(bench.runs(200))], []
    with ProcessPoolExecutor(1) as pool:
        guesses = pool.submit(guess, Https(d, source="127.0.0.2"), bench.runs(1000))
        while not guesses.done():
            busy.append(turn())
        guesses.result()
    record("login: yescrypt alone", "ms", [t[1] for t in quiet])
    for when, turns in (("", quiet), (", while passwords are guessed", busy)):
        record("login" + when, "ms", [t[0] for t in turns])
        record(f"login{when}: ratio", "", [t[0] / t[1] for t in turns], 1.5)
        record("GET with a ticket" + when, "ms", [t[2] for t in turns])
    connection.close()
    d.stop()
