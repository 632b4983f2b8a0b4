# SPDX-License-Identifier: GPL-2.0-or-later
"""For tests of guests' backups: the writing guest of libvirtguest.py with two disks, and a storage `nas` for its backups."""
import os
import pathlib
import struct
import xml.etree.ElementTree as ET

from tests.lib.base.harness import run, wait_until
from tests.lib.guests.libvirtd import PATIENCE
from tests.lib.guests.libvirtguest import WithLibvirt
from tests.lib.guests.moving import LOG

UUID = "9f0e0f5e-1111-4222-8333-444455556666"


class WithBackups(WithLibvirt):
    """Mixed into a DaemonTest."""

    def setUp(self) -> None:
        super().setUp()
        self.addCleanup(self.end_other_guests)
        os.makedirs(self.libvirtd.top + "/lib/libvirt/images")
        self.d.add_dir("nas", content="backup")
        self.dump = pathlib.Path(self.d.get("/storage/nas")["path"], "dump")
        self.second = self.disk("two", "qcow2")
        self.second_data = self.read(self.second)
        self.boot(self.volid, self.second)

    def end_other_guests(self) -> None:
        for name in self.libvirtd.virsh("list", "--name", check=False).out.splitlines():
            if name not in ("", "web"):
                self.virsh("destroy", name)

    def backups(self) -> list[str]:
        return sorted(row["volid"] for row in self.d.get(self.d.at("nas", "/content")))

    def files(self) -> list[str]:
        return sorted(path.name for path in self.dump.iterdir())

    def file_of(self, backup: str, ending: str) -> pathlib.Path:
        return self.dump / (backup.split("/")[1].removesuffix("json") + ending)

    def begin_backup(self, **params: object) -> str:
        return self.d.post("/nodes/localhost/qemu/web/backup", storage="nas", **params)

    def back_up(self, **params: object) -> str:
        upid = self.begin_backup(**params)
        self.d.wait_task(upid, PATIENCE)
        return self.d.done(upid)

    def wait_copying(self, upid: str) -> str:
        wait_until(lambda: (s := self.d.get(self.d.task(upid) + "/status")).get("progress") or self.assertEqual(s["status"], "running", s),
                   "the copy begins", PATIENCE, 0.05)
        return upid

    def restore(self, backup: str, storage: str, **params: object) -> list[str]:
        upid = self.d.post("/nodes/localhost/guests/restore", volume=backup, storage=storage, **params)
        self.d.wait_task(upid, PATIENCE)
        return [disk["volid"] for disk in self.d.done(upid)["disks"]]

    def begin_clone(self, original: str, name: str, **params: object) -> str:
        return self.d.post(f"/nodes/localhost/qemu/{original}/clone", name=name, **params)

    def clone(self, original: str, name: str, **params: object) -> list[str]:
        upid = self.begin_clone(original, name, **params)
        self.d.wait_task(upid, PATIENCE)
        return [disk["volid"] for disk in self.d.done(upid)["disks"]]

    def is_in_backup(self) -> bool:
        return "Backup" in self.virsh("domjobinfo", "web")

    def wait_clean(self) -> None:
        wait_until(lambda: not self.d.get("/cluster/work"), "the leftovers are removed", PATIENCE, 0.1)

    def definition(self, name: str = "web") -> ET.Element:
        return ET.fromstring(self.virsh("dumpxml", "--inactive", "--security-info", name))

    def count_numbers(self, data: bytes) -> int:
        """How many numbers the guest had written. They must be 1, 2, 3 and so on, and nothing else."""
        n = 0
        while data[512 * (n + 1):512 * (n + 2)] == struct.pack("<I", n + 1) * 128:
            n += 1
        self.assertFalse(any(data[512 * (n + 1):LOG]), f"the disk has writes after a gap at {n + 1}")
        return n

    def read_file(self, path: os.PathLike[str]) -> bytes:
        run("qemu-img", "convert", "-f", "qcow2", path, self.tmp + "/read")
        return pathlib.Path(self.tmp, "read").read_bytes()
