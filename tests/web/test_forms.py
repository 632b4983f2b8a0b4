#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The defaults and words of forms, on one node. Its SAN is recorded, and the device of one LUN is an empty loop device."""
import os

from tests.lib.api.monitoring import RecordedSan
from tests.lib.base.harness import DaemonTest, main, tmpfs
from tests.lib.storage.lockd import Lockd
from tests.lib.storage.recorded import FIRST
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class Forms(Scene, DaemonTest):
    daemon_args = WEB_ARGS
    wants_daemon = False

    def do_empty_lun(self) -> str:
        return FIRST

    def test_forms(self) -> None:
        lvm = Lockd(self.tmp)
        self.addCleanup(lvm.stop)
        lvm.group("local", locks="none")  # a storage has this name, too
        disk = lvm.disk()
        self.enterContext(tmpfs("/dev/mapper", "1M"))
        os.symlink(disk, f"/dev/mapper/{FIRST}")
        RecordedSan(self.start_daemon(env=lvm.env))
        self.d.add_dir("fast", content="images,rootdir")
        self.d.alloc("fast", 100, format="raw")
        self.play("forms")


if __name__ == "__main__":
    main(namespace=True)
