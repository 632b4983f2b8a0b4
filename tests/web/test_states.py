#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""On one node, no page is green when storaged knows better: old copies, backups, tasks and full storages."""
import os

from tests.lib.api.monitoring import fill, run_round
from tests.lib.base.harness import DaemonTest, MiB, main
from tests.lib.guests.backups import WithBackups
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class States(WithBackups, Scene, DaemonTest):
    daemon_args = WEB_ARGS

    def do_add_dir(self, storage: str) -> None:
        self.d.add_dir(storage)

    def do_convert_boot_disk(self) -> None:
        self.d.pvesm("move", self.volid, "two", "--format", "qcow2", "--delete", "1")

    def do_snapshot_and_watch_disks(self, name: str) -> list[list[str]]:
        """Returns the lists of the guest's disks, during its snapshot, that had a disk twice."""
        upid, seen = self.d.post("/nodes/localhost/qemu/web/snapshot", snapname=name), []
        while self.d.get(self.d.task(upid) + "/status")["status"] == "running":
            seen += [[disk["key"] for disk in guest["disks"]] for guest in self.d.get("/nodes/localhost/guests", depth="visible", layers=0)]
        self.d.done(upid)
        return [keys for keys in seen if len(keys) > len(set(keys))]

    def do_restart(self) -> None:
        self.d.stop()
        self.start_daemon()

    def do_fill_storage(self) -> None:
        """Raises the alarm. No further round of checks comes while the test runs."""
        self.small = Scene.disk(self, "small", "10M")
        self.d.add_dir("small", self.small)
        self.d.put("/cluster/monitor", delay=0, interval=3600)
        fill(self.d, "small", self.small, 9 * MiB)
        run_round(self.d)

    def do_free_storage(self) -> None:
        os.unlink(self.small + "/filler")

    def do_unmount(self, storage: str) -> None:
        """Makes the storage wait for a file system that is not mounted."""
        self.d.put("/storage/" + storage, is_mountpoint=1)

    def test_states(self) -> None:
        self.play("states")


if __name__ == "__main__":
    main(namespace=True)
