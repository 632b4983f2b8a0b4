# SPDX-License-Identifier: GPL-2.0-or-later
"""Backup tools. Each continues its set of backups if it can, begins a new one otherwise, and restores the result."""
import contextlib
from pathlib import Path

from tests.lib.base.harness import run, wait_until
from tests.lib.guests.qemuguest import Monitor
from tests.random.owners import Refused
from tests.random.witness import LETTERS

BITMAP = "nightly"


class Tool:
    def __init__(self, w):
        self.w, self.folder = w, None
        self.era = None  # of the last backup; within one, the tracking of changes must not end

    def begin_set(self):
        self.folder = f"backups{next(self.w.numbers)}"
        Path(self.w.site.host_scratch, self.folder).mkdir()

    def on_host(self, name):
        return f"{self.w.site.host_scratch}/{self.folder}/{name}"

    def on_node(self, name):
        return f"{self.w.site.scratch}/{self.folder}/{name}"


class ByMonitor(Tool):
    """As QEMU's manual describes it: a persistent bitmap, and a push backup of what that has marked."""

    def back_up(self):
        """Returns whether it was an increment."""
        guest = self.w.guest
        with contextlib.closing(Monitor((f"10.77.0.{guest.home}", guest.port))) as qmp:
            drives = {LETTERS[int(row["device"][-1])]: row["inserted"] for row in qmp("query-block")}
            bitmaps = {drive["node-name"]: bitmap for drive in drives.values() for bitmap in drive.get("dirty-bitmaps", [])}
            is_increment = sum(not bitmap.get("inconsistent") for bitmap in bitmaps.values()) == len(drives)
            self.w.tell(f"n{guest.home} (qemu) blockdev-backup sync={'incremental' if is_increment else 'full'}")
            if not is_increment:
                self.begin_set()
                for node in bitmaps:
                    qmp("block-dirty-bitmap-remove", node=node, name=BITMAP)
            for letter, drive in drives.items():
                self.copy(qmp, letter, drive, is_increment)
        return is_increment

    def copy(self, qmp, letter, drive, is_increment):
        name, node = f"{letter}{next(self.w.numbers) if is_increment else ''}.qcow2", drive["node-name"]
        run("qemu-img", "create", "-f", "qcow2", self.on_host(name), str(drive["image"]["virtual-size"]))
        qmp("blockdev-add", driver="qcow2", node_name="backup", file={"driver": "file", "filename": self.on_node(name), "locking": "off"})
        if not is_increment:
            qmp("block-dirty-bitmap-add", node=node, name=BITMAP, persistent=True)
        qmp("blockdev-backup", job_id="backup", device=node, target="backup", auto_dismiss=False,
            **{"sync": "incremental", "bitmap": BITMAP} if is_increment else {"sync": "full"})
        job, = wait_until(lambda: [job for job in qmp("query-jobs") if job["status"] == "concluded"], "the backup", self.w.patience, 0.3)
        qmp("job-dismiss", id="backup")
        qmp("blockdev-del", node_name="backup")
        assert "error" not in job, job
        if is_increment:
            run("qemu-img", "rebase", "-u", "-F", "qcow2", "-b", f"{letter}.qcow2", self.on_host(name))
            run("qemu-img", "commit", "-d", "-t", "unsafe", self.on_host(name))
            Path(self.on_host(name)).unlink()

    def restore(self):
        """letter -> the path of its image on this machine"""
        return {letter: self.on_host(f"{letter}.qcow2") for letter in self.w.disks}


class Virtnbdbackup(Tool):
    def call(self, words):
        self.w.sh(self.w.guest.home, f"HOME=/run {words} --socketfile /run/backup{next(self.w.numbers)}", shown=words)

    def take(self, level):
        self.call(f"virtnbdbackup -d {self.w.guest.name} -l {level} --scratchdir /run -o {self.on_node('set')}")

    def back_up(self):
        with contextlib.suppress(Refused):
            if self.folder:  # this defines the checkpoints again that storaged has deleted
                self.take("inc")
                return True
        # storaged deletes spoilt checkpoints within seconds. If it doesn't, the backup will tell.
        self.w.peek(self.w.guest.home, f"timeout 30 sh -c 'while virsh checkpoint-list {self.w.guest.name} --name | grep .; do sleep 0.5; done'")
        self.begin_set()
        self.take("full")
        return False

    def restore(self):
        self.w.peek(self.w.guest.home, f"rm -rf {self.on_node('restored')}")
        self.call(f"virtnbdrestore -a restore -i {self.on_node('set')} -o {self.on_node('restored')}")
        return {letter: self.on_host(f"restored/{Path(self.w.guest.path(letter)).name}") for letter in self.w.disks}


TOOLS = {"qemu": ByMonitor, "pve": ByMonitor, "libvirt": Virtnbdbackup}
