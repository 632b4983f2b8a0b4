#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A libvirt guest gets a backup job in the browser, and is restored there."""
import shutil
import xml.etree.ElementTree as ET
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

    def do_layers(self) -> list[str]:
        return [name for name in self.files() if name.startswith("layer-")]

    def do_old_job(self) -> None:
        """A job as 0.6.0 wrote it."""
        Path(self.d.config).with_name("jobs.cfg").write_text("vzdump: old\n\tschedule yearly\n\tstorage nas\n\tall 1\n\tenabled 0\n")

    def do_backup_without_kernel(self) -> None:
        """Backs up the guest with a kernel that is a file of its node, and deletes that file."""
        kernel, xml = Path(self.tmp, "kernel"), Path(self.tmp, "web.xml")
        kernel.touch()
        self.virsh("destroy", "web")
        domain = self.definition()
        ET.SubElement(domain.find("os"), "kernel").text = str(kernel)
        xml.write_bytes(ET.tostring(domain))
        self.virsh("define", str(xml))
        self.back_up()
        kernel.unlink()

    def do_virsh(self, *words):
        return self.virsh(*words)

    def test_backup(self):
        self.play("backup")


if __name__ == "__main__":
    main(namespace=True)
