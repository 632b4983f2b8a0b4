# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixtures for the tests of events, metrics and alarms."""
import json
import os
import time

from tests.lib.base.harness import REPO, run, wait_until
from tests.lib.storage.recorded import DATA, plant

SECRET = "6f1c1d0e-8a0b-4c57-9d53-2b1f6f0c7a11"


def replace(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path + ".new", "w", encoding="utf-8") as f:
        f.write(text)
    os.replace(path + ".new", path)


def grant(root, acls):
    """Gives ann@pve exactly these {path: role}, and returns her API token."""
    replace(root + "/etc/pve/priv/token.cfg", f"ann@pve!test {SECRET}\n")
    replace(root + "/etc/pve/user.cfg", "user:ann@pve:1:0::::::\ntoken:ann@pve!test:0:0::\n"
            + "".join(f"acl:1:{path}:ann@pve:{role}:\n" for path, role in acls.items()))
    return f"ann@pve!test={SECRET}"


class Clock:
    """The time of day of daemons that are started with `env`."""

    def __init__(self, folder):
        self.file = folder + "/clock"
        run("cc", "-shared", "-fPIC", "-o", self.file + ".so", REPO + "/tests/lib/base/clock.c")
        self.env = {"LD_PRELOAD": self.file + ".so", "CLOCK_WRONG_BY": self.file, "ASAN_OPTIONS": "verify_asan_link_order=0"}

    def set(self, when):
        replace(self.file, str(int(when - time.time()) + 1))


class RecordedSan:
    """Two LUNs with four paths each, below the root of a daemon."""

    def __init__(self, daemon):
        self.d, self.maps = daemon, daemon.root + "/run/multipath-maps.json"
        plant(daemon.root)
        self.fail(0)

    def fail(self, count):
        """That many paths of the first LUN are down. Returns their devices."""
        with open(DATA + "/iscsi.json", encoding="ascii") as f:
            maps = json.load(f)
        paths = [path for group in maps["maps"][0]["path_groups"] for path in group["paths"]][:count]
        for path in paths:
            path.update(dm_st="failed", chk_st="faulty")
        replace(self.maps, json.dumps(maps))
        self.reread()
        return [path["dev"] for path in paths]

    def reread(self):
        """No kernel announces changes of a recording."""
        self.d.get("/nodes/localhost/luns", fresh=1)


def fill(daemon, storage, folder, size):
    """Makes a storage on an otherwise empty tmpfs use that many bytes, and waits until the daemon knows."""
    with open(folder + "/filler", "ab") as f:
        f.truncate(size)
        os.posix_fallocate(f.fileno(), 0, size)
    wait_until(lambda: daemon.status(storage)["used"] == size, f"{storage} uses {size} bytes", pause=0.03)


def memory(pid):
    """Resident bytes."""
    with open(f"/proc/{pid}/smaps_rollup", encoding="ascii") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("Rss:")) * 1024


def run_round(daemon):
    """Returns when a round of checks that began after the call is over, with all its notifications."""
    def is_idle():
        return not any(job["name"].startswith("monitor ") for job in daemon.get("/nodes/localhost/workers")["jobs"])
    wait_until(is_idle, "the last round ends")
    daemon.post("/nodes/localhost/monitor/check")
    wait_until(is_idle, "the round ends")


class Inbox:
    """A script target that collects its messages."""

    def __init__(self, daemon, folder, name="inbox", **properties):
        self.file = f"{folder}/{name}.json"
        replace(self.file, "")
        replace(f"{folder}/{name}", f"#!/bin/sh\nexec cat >> {self.file}\n")
        os.chmod(f"{folder}/{name}", 0o755)
        daemon.post("/cluster/monitor/targets", type="script", name=name, path=f"{folder}/{name}", **properties)

    def messages(self, alarm=None):
        with open(self.file, encoding="utf-8") as f:
            messages = [json.loads(line) for line in f if line.endswith("\n")]
        return [m for m in messages if alarm in (None, m["id"])]

    def events(self, alarm=None):
        return [m["event"] for m in self.messages(alarm)]

    def expect(self, alarm, event, *daemons):
        """Makes rounds until the last message about that alarm is this event, and returns it."""
        def has_arrived():
            for daemon in daemons:
                run_round(daemon)
            return self.events(alarm)[-1:] == [event]
        try:
            wait_until(has_arrived, f"{alarm} is {event}", 60, 0.05)
        except AssertionError as e:
            raise AssertionError(f"{e}; there are {[(m['id'], m['event']) for m in self.messages()]}") from None
        for daemon in daemons:
            run_round(daemon)  # the sender has recorded it, and had the chance to send it twice
        return self.messages(alarm)[-1]
