# SPDX-License-Identifier: GPL-2.0-or-later
"""For tests of incremental backups. The guest writes numbers to vda, and the test changes vdb through the guest's QEMU."""
import json
import pathlib
import random
import re
from typing import Any

from tests.lib.guests.backups import WithBackups
from tests.lib.guests.libvirtd import PATIENCE

BLOCK = 64 << 10


class WithIncrements(WithBackups):
    """Mixed into a DaemonTest."""

    def setUp(self) -> None:
        super().setUp()
        self.saved: dict[str, bytes] = {}  # what vdb had at each backup
        self.said = ""  # the log of the last backup
        self.random = random.Random(1)

    def monitor(self, command: str, **arguments: object) -> Any:
        return json.loads(self.virsh("qemu-monitor-command", "web", json.dumps({"execute": command, "arguments": arguments})))["return"]

    def io(self, *commands: str) -> None:
        """Runs commands of qemu-io on vdb, as the guest's own requests."""
        for command in commands:
            self.monitor("human-monitor-command", **{"command-line": f'qemu-io -d /machine/peripheral/virtio-disk1/virtio-backend "{command}"'})

    def change(self, *blocks: int) -> None:
        self.io(*(f"write -P {self.random.randrange(1, 256)} {block * BLOCK + self.random.randrange(120) * 512} 4k" for block in blocks))

    def bitmaps(self) -> list[str]:
        return [bitmap["name"] for node in self.monitor("query-named-block-nodes") for bitmap in node.get("dirty-bitmaps", [])]

    def read_second(self) -> bytes:
        """What the guest has on vdb now, wherever that is."""
        if self.virsh("domstate", "web") != "shut off":
            self.io("flush")
        path = re.search(r"vdb +(\S+)", self.virsh("domblklist", "web"))[1]
        self.qemu("qemu-img", "convert", "-U", "-f", "raw" if path.endswith(".raw") else "qcow2", path, self.tmp + "/read")
        return pathlib.Path(self.tmp, "read").read_bytes()

    def manifest(self, backup: str) -> dict[str, Any]:
        return json.loads(pathlib.Path(self.d.path(backup)).read_text())

    def second_of(self, backup: str) -> dict[str, Any]:
        return next(disk for disk in self.manifest(backup)["disks"] if disk["slot"] == "vdb")

    def layers(self, backup: str) -> list[pathlib.Path]:
        return [pathlib.Path(self.d.path(backup)).with_name(layer["file"]) for layer in self.second_of(backup)["layers"]]

    def check(self, backup: str) -> None:
        """The backup has what the guest had, for a reader with only qemu-img."""
        self.assertTrue(self.read_file(self.layers(backup)[-1]) == self.saved[backup], f"{backup} has other data")

    def increment(self, method: str | None = None, reason: str | None = None, storage: str = "nas", **params: object) -> str:
        """Makes an incremental backup, and checks its data, and how it has saved vdb."""
        data = self.read_second()
        upid = self.d.post("/nodes/localhost/qemu/web/backup", storage=storage, **{"chain": 30, **params})
        self.d.wait_task(upid, PATIENCE)
        backup = self.d.done(upid)
        self.said = "\n".join(line["t"] for line in self.d.get(self.d.task(upid) + "/log", limit=500))
        self.saved[backup] = data
        disk = self.second_of(backup)
        self.assertEqual((disk["method"], disk["reason"]), (method or disk["method"], reason or disk["reason"]), self.said)
        self.assertIn(f"vdb: {disk['method']}, because ", self.said)
        self.check(backup)
        return backup

    def chain(self, length: int) -> list[str]:
        backups = [self.increment("full")]
        for block in range(1, length):
            self.change(block, 70 + block)
            backups.append(self.increment("tracked"))
        return backups

    def formats(self) -> list[str]:
        """Of the backups, the oldest first."""
        return [row["format"] for row in sorted(self.d.get(self.d.at("nas", "/content")), key=lambda row: row["volid"])]

    def refusal(self, *words: str) -> str:
        done = self.d.pvesm(*words, check=False)
        self.assertNotEqual(done.rc, 0, words)
        return done.err

    def restart(self, faults: str | None = None) -> None:
        self.d.kill()
        self.start_daemon(env={"STORAGED_FAULTS": faults} if faults else {})
