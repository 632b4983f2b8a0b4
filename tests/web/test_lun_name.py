#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Renaming a LUN in the browser. The SAN is recorded, and the first LUN's device is a loop device with a volume group."""
import os
from pathlib import Path

from tests.lib.api.monitoring import RecordedSan
from tests.lib.base.harness import DaemonTest, main, tmpfs
from tests.lib.storage.lockd import Lockd
from tests.lib.storage.recorded import FIRST
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class LunName(Scene, DaemonTest):
    daemon_args = WEB_ARGS
    wants_daemon = False

    def do_set_filter(self, file: str, pattern: str) -> None:
        path = Path(self.root, "etc/lvm", file)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f'devices {{\n\tglobal_filter = [ "a|{pattern}|", "r|.*|" ]\n}}\n', "ascii")

    def do_read_aliases(self) -> str:
        path = Path(self.root, "etc/pve/multipath.cfg")
        return path.read_text("ascii") if path.exists() else ""

    def test_rename(self) -> None:
        lvm = Lockd(self.tmp)
        self.addCleanup(lvm.stop)
        disk = lvm.group("ibm", locks="none")
        self.enterContext(tmpfs("/dev/mapper", "1M"))
        os.symlink(disk, f"/dev/mapper/{FIRST}")
        RecordedSan(self.start_daemon())
        self.assertEqual(self.d.get(f"/nodes/localhost/luns/{FIRST}").get("vg"), "ibm")
        self.play("lun-name")


if __name__ == "__main__":
    main(namespace=True)
