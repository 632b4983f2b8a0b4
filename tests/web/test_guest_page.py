#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The page of a guest and the page of `top`, on one node with a guest of libvirt, a guest of Proxmox VE and a recorded SAN."""
import os
from pathlib import Path

from tests.lib.api.monitoring import RecordedSan
from tests.lib.base.harness import DaemonTest, main, run
from tests.lib.guests.backups import WithBackups
from tests.lib.guests.qemuguest import QemuGuest, write_conf
from tests.lib.storage.diskstats import Traffic
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene, fill


@needs_browser
class GuestPage(WithBackups, Scene, DaemonTest):
    daemon_args = WEB_ARGS

    def do_start_pve_guest(self):
        """It writes to a loop device, for which the real kernel has counters."""
        Path(self.tmp, "image").write_bytes(bytes(1 << 20))
        device = run("losetup", "--find", "--show", self.tmp + "/image").out.strip()
        self.addCleanup(run, "losetup", "--detach", device)
        for path in "/proc/diskstats", device:
            os.makedirs(os.path.dirname(self.root + path), exist_ok=True)
            os.symlink(path, self.root + path)
        volume = self.d.alloc("two", 300, size="8M", format="qcow2")
        self.d.pvesm("snapshot", "add", volume, "friday")
        qm = Path(self.root, "usr/sbin/qm")  # marks the node as one of Proxmox VE
        qm.parent.mkdir(parents=True, exist_ok=True)
        qm.touch(0o755)
        write_conf(self.d, 300, f"name: erp\nvirtio0: {device}\nvirtio1: {volume}\n\n[friday]\nsnaptime: 1767578400\nvirtio1: {volume}\n")
        QemuGuest(self, self.d, 300, [device, self.d.path(volume)])
        for vmid, size in (300, "2M"), (301, "3M"):
            fill(f"{self.dump}/vzdump-qemu-{vmid}-2026_01_05-02_00_00.vma.zst", size)

    def do_allow_hotplug(self):
        xml = Path(self.tmp, "web.xml")
        xml.write_text(xml.read_text("utf-8").replace("</os>", "</os><features><acpi/></features>"), "utf-8")
        self.virsh("define", xml)

    def do_add_san(self):
        os.unlink(self.root + "/proc/diskstats")
        Traffic(self, self.root, {"dm-1": 30, "sdg": 90})
        RecordedSan(self.d).fail(1)

    def do_virsh(self, *words):
        return self.virsh(*words)

    def test_guest_page(self):
        self.play("guest-page")


if __name__ == "__main__":
    main(namespace=True)
