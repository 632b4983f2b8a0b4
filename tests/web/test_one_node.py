#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The web interface on a single node. What the user does is in web/tests."""
import os
import time
from pathlib import Path

from tests.lib.api.logins import KEY, totp, write
from tests.lib.base.harness import REPO, DaemonTest, MiB, main, needs_program, needs_root, qemu_reads, qemu_write, run
from tests.lib.guests.qemuguest import QemuGuest, counts, damage, write_conf
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import DISKS, WEB_ARGS, Scene, fill

PERIOD = 600  # of the second factor: its codes outlast a slow test


@needs_browser
@needs_root()
class OneNode(Scene, DaemonTest):
    daemon_args = WEB_ARGS

    def setUp(self):
        super().setUp()
        self.d.put("/storage/local", disable=1)
        self.d.add_dir("fast", self.disk("fast", "200M"), content="images,iso")

    def do_stop(self):
        self.d.stop()

    def do_start(self):
        self.start_daemon()

    def do_enrol(self):
        """Returns the next code and a recovery key."""
        now = time.time()
        self.d.post("/access/tfa/tfa@pve", type="totp", totp=f"otpauth://totp/a?secret={KEY}&period={PERIOD}", value=totp(now, period=PERIOD))
        return totp(now + PERIOD, period=PERIOD), self.d.post("/access/tfa/tfa@pve", type="recovery")["recovery"][0]

    def do_write_pattern(self, volid, pattern, size=MiB):
        qemu_write(self.d.path(volid), pattern, 0, size, "qcow2")

    def do_has_pattern(self, volid, pattern):
        return qemu_reads(self.d.path(volid), pattern, 0, MiB, "qcow2")

    def do_start_guest(self, volid):
        self.d.pvesm("activate", volid)
        self.guest = QemuGuest(self, self.d, 100, [self.d.path(volid)])
        counts(self.d.path(volid))

    def do_check_guest(self, volid):
        counts(self.d.path(volid))
        self.guest.qmp("stop")
        self.assertEqual(damage(self.d.path(volid)), [])

    def grow_for_days(self, days):
        """Gives `fast` a history, with a daemon whose clock runs through the past."""
        shim, offset = Path(self.tmp, "clock.so"), Path(self.tmp, "clock")
        run("cc", "-shared", "-fPIC", "-o", shim, REPO + "/tests/lib/base/clock.c")
        offset.write_text(str(-days * 86400))
        self.d.stop()
        run("rm", "-rf", self.root + "/var/lib/storaged/history")
        self.start_daemon(args=(), env={"LD_PRELOAD": str(shim), "CLOCK_WRONG_BY": str(offset), "ASAN_OPTIONS": "verify_asan_link_order=0"})
        for minutes_ago in (*range(days * 1440, 60, -180), *range(60, 0, -3)):
            offset.with_suffix(".new").write_text(str(-60 * minutes_ago))
            offset.with_suffix(".new").replace(offset)
            fill(f"{DISKS}/fast/growing", MiB + (days * 1440 - minutes_ago) * 6 * MiB // 1440)
            self.d.get(self.d.at("fast", "/status"), fresh=1)
        self.d.stop()
        self.start_daemon()

    def test_session(self):
        self.d.alloc("fast")
        self.d.add_dir("private", self.disk("private", "10M"))
        self.play("session")

    def test_volumes(self):
        os.makedirs(self.root + "/etc/pve/nodes/n1", exist_ok=True)
        for vmid, name, used in ((101, "mail", 12), (104, "erp", 30), (117, "build", 7), (130, None, 3)):
            volid = self.d.alloc("fast", vmid, size="64M", format="qcow2")
            self.do_write_pattern(volid, 1, used * MiB)
            if name:
                write(self.d, f"nodes/n1/qemu-server/{vmid}.conf", f"name: {name}\nscsi0: {volid}\n")
        for name in ("installed", "before-upgrade"):
            self.d.pvesm("snapshot", "add", "fast:101/vm-101-disk-0.qcow2", name)
        self.grow_for_days(6)
        self.d.add_dir("tiny", self.disk("tiny", "1M"), content="iso")
        self.play("volumes")

    @needs_program("qemu-system-x86_64")
    def test_move(self):
        for name, size, content in (("large", "500M", "images"), ("small", "1M", "images"), ("media", "80M", "iso")):
            self.d.add_dir(name, self.disk(name, size), content=content)
            self.d.get(self.d.at(name, "/status"), fresh=1)
        for vmid in (100, 101, 102):
            volid = self.d.alloc("fast", vmid, size="16M", format="qcow2")
            self.do_write_pattern(volid, int(vmid != 100), 8 * MiB)
            write_conf(self.d, vmid, f"virtio0: {volid}\n")
            self.d.pvesm("snapshot", "add", volid, "installed")
        self.play("move")

    def test_long_lists(self):
        for vmid in range(100, 1100):
            os.makedirs(f"{DISKS}/fast/images/{vmid}")
            for disk in range(10):
                Path(f"{DISKS}/fast/images/{vmid}/vm-{vmid}-disk-{disk}.raw").touch()
        self.write_config(self.d.config_text().decode() + "".join(f"\ndir: s{i}\n\tpath {DISKS}/fast/s{i}\n\tcontent iso\n" for i in range(1, 999)))
        self.play("long-lists")


if __name__ == "__main__":
    main(namespace=True)
