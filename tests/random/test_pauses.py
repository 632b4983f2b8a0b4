#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest with 32 random writes in flight on a disk of 1 TiB loses none in 200 pauses at the end of its device (decision 0076).

The device is a loop device that the test extends, so that `QEMU=` can choose any version. storaged resumes the guest.
"""
import os
import random
from pathlib import Path

from tests.lib.base.harness import DaemonTest, MiB, main, needs_root, run, seed
from tests.lib.guests.qemuguest import QemuGuest
from tests.random import kit, model
from tests.random.witness import REPORT, decode

LANES, CLUSTERS = 32, 1 << 23
DISKS, PAUSES = 4, 50  # QEMU's fault needs writes both to new tables and to old ones


def offset_of(incarnation, number, lane):
    """As in firmware.c."""
    n = (incarnation + number * LANES + lane) * 0x9e3779b1 % CLUSTERS
    return ((n ^ n >> 11) * 0x85ebca6b % CLUSTERS * 256 + 128) * model.SECTOR


@needs_root()
class Pauses(DaemonTest):
    def extend(self, size):
        os.truncate(self.lun, size)
        run("losetup", "--set-capacity", self.device)

    def write_with_pauses(self, path, rng):
        """Returns the guest's last report."""
        serial = Path(self.tmp, "serial")
        guest = QemuGuest(self, self.d, "web", [], more=[
            "-bios", f"{self.tmp}/firmware", "-serial", f"file:{serial}",
            "-device", "virtio-blk-pci,drive=disk,addr=0x10,ioeventfd=off",
            "-drive", f"if=none,id=disk,format=qcow2,cache=none,file.driver=host_device,file.filename={path}"])
        for pause in range(PAUSES, 0, -1):
            guest.wait_state("io-error")
            end = max(disk["parent"]["stats"]["wr_highest_offset"] for disk in guest.qmp("query-blockstats")) // MiB
            self.extend((end + (rng.randint(4, 12) if pause > 1 else 40)) * MiB)
            self.assertIn("resumed", self.d.pvesm("guest", "resume").out)
        guest.wait_state("io-error")
        guest.kill()
        reports = REPORT.findall(serial.read_bytes())
        self.assertFalse([report for report in reports if report[0] & 0x40], "the guest saw an error")
        return decode(reports[-1])

    def find_lost(self, incarnation, rounds):
        parts = run("qemu-img", "map", "--output=json", "-f", "qcow2", self.lun).json
        places = {part["start"]: part["offset"] for part in parts if part["data"]}
        with open(self.lun, "rb") as f:
            return [(number, lane) for number in range(1, rounds + 1) for lane in range(LANES)
                    if os.pread(f.fileno(), model.SECTOR, places.get(offset_of(incarnation, number, lane), 0))
                    != model.sector_of((incarnation, number))]

    def test_no_confirmed_write_is_lost(self):
        kit.make_firmware(self.tmp)
        self.d.add_dir("st")
        self.d.pvesm("guest", "policy", "set", "--auto", "0")  # it would resume the guest before the extension
        self.lun, path = "/run/lun", self.d.path(self.d.alloc("st", format="qcow2"))
        Path(self.lun).write_bytes(bytes(MiB))
        self.device = run("losetup", "--find", "--show", self.lun).out.strip()
        self.addCleanup(run, "losetup", "--detach", self.device)
        run("mount", "--bind", self.device, path)
        self.addCleanup(run, "umount", "--lazy", path)
        rng, lost, n_writes = random.Random(seed()), [], 0
        for _ in range(DISKS):
            run("qemu-img", "create", "-f", "qcow2", "-o", "extended_l2=on,cluster_size=128k", self.lun, "1T")
            self.extend(4 * MiB)
            incarnation, rounds = self.write_with_pauses(path, rng)
            self.assertGreater(rounds, PAUSES // 2)
            lost += self.find_lost(incarnation, rounds)
            n_writes += rounds * LANES
        print(f"      {len(lost)} of {n_writes} writes lost in {DISKS * PAUSES} pauses")
        self.assertEqual(lost, [])


if __name__ == "__main__":
    main(namespace=True)
