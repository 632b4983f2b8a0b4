#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs inside the test's Debian guest: a workload on SQLite whose rows form a chain of hashes.

ledger write   commits for ever, and prints "ACK n" on the serial port after each commit
ledger check   checks the database and the chain, and prints the last number
"""
import hashlib
import os
import sqlite3
import sys
import time


def write(db):
    db.executescript("""pragma journal_mode=wal; pragma synchronous=full;
        create table if not exists entry(n integer primary key, data blob, sum blob);""")
    n, last = db.execute("select n, sum from entry order by n desc limit 1").fetchone() or (0, b"")
    with open("/dev/ttyS0", "w", buffering=1) as port:
        print(f"FOUND {n}", file=port)
        while True:
            n, data = n + 1, os.urandom(1500)
            last = hashlib.sha1(last + data).digest()
            db.execute("insert into entry values(?, ?, ?)", (n, data, last))
            print(f"ACK {n}", file=port)
            time.sleep(0.25)


def check(db):
    db.execute("begin")
    assert db.execute("pragma integrity_check").fetchone()[0] == "ok"
    count, last = 0, b""
    for n, data, digest in db.execute("select * from entry order by n"):
        count += 1
        assert (n, digest) == (count, hashlib.sha1(last + data).digest())
        last = digest
    print(count)


{"write": write, "check": check}[sys.argv[1]](sqlite3.connect("/var/lib/ledger/db", timeout=120, isolation_level=None))
