#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The defaults and words of forms, on one node. Its SAN is recorded, and the device of one LUN is an empty loop device."""
import json
import os
from pathlib import Path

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

    def do_record_weak_array(self) -> None:
        """Stores the result of a test, which needs a real array."""
        lun = self.d.get(f"/nodes/localhost/luns/{FIRST}")
        array = {"vendor": lun["vendor"], "model": lun["product"], "transport": lun["transport"],
                 "ports": sorted({path["target"] for path in lun["paths"]})}
        check = {"id": "power-loss", "title": "the fence can survive a power loss", "result": "lacking", "detail": "it lacks APTPL"}
        record = Path(self.root, f"etc/pve/priv/storaged/array-results/{FIRST}.json")
        record.parent.mkdir(parents=True)
        record.write_text(json.dumps({"wwid": FIRST, "time": 1, "verdict": "weak", "array": array, "nodes": ["n1"], "checks": [check]}), "ascii")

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
