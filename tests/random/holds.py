# SPDX-License-Identifier: GPL-2.0-or-later
"""Ways to hold an operation half-way while its node stays healthy."""
import json
import threading

# The first qemu-img that would change an image waits while the folder exists.
SLOW_TOOL = """#!/bin/sh
case $1 in info | check | measure | map | --*) ;; *) ! mkdir /run/hold/reached 2> /dev/null || while [ -d /run/hold ]; do sleep 0.1; done ;; esac
exec /run/qemu-img "$@"
"""


class Unheld:
    options = ""  # for the command
    phase = ""  # see phases.py

    def passes(self, phase):
        """Called by the stand-in for `qm` between its steps."""

    def calls_for(self, phase):
        """What that stand-in inserts between two calls of tests/pve/call."""
        return []

    def halfway(self):
        """Called by a manager between its steps."""


class ByLimit(Unheld):
    """A task that copies slowly, and hardly at all once it is past the first tables of an image."""

    def __init__(self, w, n):
        self.w, self.n, self.options = w, n, " --bwlimit 256"

    def tasks_on(self, n):
        return json.loads(self.w.peek(n, "pvesm task list --source active --output-format json 2> /dev/null") or "[]")

    def tasks(self):
        """A command runs on the node that holds its volume, so the guest's node is asked if the step's node has no task."""
        home = self.w.guest.home
        found = [(self.n, task) for task in self.tasks_on(self.n)]
        if found or home == self.n or home in self.w.ailments:
            return found
        return [(home, task) for task in self.tasks_on(home)]

    def limit(self, kib):
        for n, task in self.tasks():
            self.w.peek(n, f"pvesm task limit {task['upid']} {kib}")

    def is_reached(self):
        if is_reached := any(task.get("progress", {}).get("done", 0) >= 512 << 10 for _, task in self.tasks()):
            self.limit(32)
        return is_reached

    def release(self):
        self.limit(0)


class ByManager(ByLimit):
    """The guest's manager waits between two steps. For libvirt's guests, storaged migrates with a limit instead."""

    def __init__(self, w, n):
        super().__init__(w, n)
        self.reached, self.released = threading.Event(), threading.Event()

    def halfway(self):
        self.reached.set()
        self.released.wait()

    def is_reached(self):
        return self.reached.is_set() or (self.w.history.owner == "libvirt" and super().is_reached())

    def release(self):
        self.released.set()
        super().release()


class ByGuest(ByLimit):
    """The guest takes its time to give a disk up."""

    def __init__(self, w, n):
        super().__init__(w, n)
        self.options = ""
        w.witness.let_keep_disks(w.guest.name, True)

    def is_reached(self):
        return bool(self.w.guest.nodes) and any(task["type"] == "qmremovedisk" for _, task in self.tasks())

    def release(self):
        self.w.witness.let_keep_disks(self.w.guest.name, False)


class ByTool(Unheld):
    """qemu-img takes long, as on a large image."""

    def __init__(self, w, n):
        self.w, self.n = w, n
        w.site.must(n, f"mkdir -m 777 /run/hold && install {w.put('slow-tool', SLOW_TOOL)} /run && cp -n /usr/bin/qemu-img /run; "
                       "mount --bind /run/slow-tool /usr/bin/qemu-img")

    def is_reached(self):
        return self.w.peek(self.n, "[ -d /run/hold/reached ]") is not None

    def release(self):
        self.w.peek(self.n, "[ -d /run/hold ] && umount -l /usr/bin/qemu-img; rm -rf /run/hold")
