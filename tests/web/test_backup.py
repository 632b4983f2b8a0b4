#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A libvirt guest gets a backup job in the browser, and is restored there."""
import shutil
from pathlib import Path

from tests.lib.api.logins import HASH
from tests.lib.base.harness import REPO, DaemonTest, main, run
from tests.lib.guests.backups import WithBackups
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class Backup(WithBackups, Scene, DaemonTest):
    daemon_args = WEB_ARGS

    def before_start(self):
        """Gives root a password, in files that only this test sees."""
        super().before_start()
        shutil.copytree("/etc/pam.d", self.tmp + "/pam.d")
        shutil.copy(REPO + "/dist/storaged.pam", self.tmp + "/pam.d/storaged")
        Path(self.tmp, "shadow").write_text(f"root:{HASH}:1::::::\n")
        for name in ("pam.d", "shadow"):
            run("mount", "--bind", f"{self.tmp}/{name}", "/etc/" + name)
            self.addCleanup(run, "umount", "/etc/" + name)

    def do_damage(self):
        self.file_of(self.backups()[0], "xml").write_text("<domain/>")

    def do_virsh(self, *words):
        return self.virsh(*words)

    def test_backup(self):
        self.play("backup")


if __name__ == "__main__":
    main(namespace=True)
