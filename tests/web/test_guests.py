#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Daily work with a libvirt guest in the browser, as root, on two nodes."""
import shutil
from pathlib import Path

from tests.lib.api.logins import HASH, PASSWORD
from tests.lib.base.harness import REPO, main, run, wait_until
from tests.lib.guests.migrating import Migrating
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class Guests(Scene, Migrating):
    def start_all(self):
        """With a password file and PAM services that only this test sees."""
        shutil.copytree("/etc/pam.d", self.tmp + "/pam.d")
        shutil.copy(REPO + "/dist/storaged.pam", self.tmp + "/pam.d/storaged")
        Path(self.tmp, "shadow").write_text(f"root:{HASH}:1::::::\n")
        for n in self.nodes:
            n.start(*WEB_ARGS, mounts=f"mount --bind {self.tmp}/pam.d /etc/pam.d && mount --bind {self.tmp}/shadow /etc/shadow")
        wait_until(lambda: all(len(n.online()) == 2 and n.quorate() for n in self.nodes), "the nodes see each other")
        return self.nodes

    def do_set_rights(self):
        self.d.pvesm("user", "add", "admin@pve", "--role", "Administrator", "--password", PASSWORD)

    def do_make_image(self):
        run("qemu-img", "create", "-f", "vmdk", path := self.tmp + "/appliance.vmdk", "8M")
        return path

    def do_show_process(self):
        """With --root, storaged sees only the processes that name it."""
        xml = self.do_virsh("dumpxml", "web", "--inactive")
        Path(self.tmp, "web.xml").write_text(xml.replace("</qemu:c", f"<qemu:env name='STORAGED_ROOT' value='{self.n2.root}'/></qemu:c"))
        for words in ("destroy", "web"), ("define", self.tmp + "/web.xml"), ("start", "web"):
            self.do_virsh(*words)

    def do_virsh(self, *words):
        return self.virsh(self.n2, *words).out

    def test_guests(self):
        self.d = self.n1.d
        self.d.pvesm("set", "local", "--content", "images")
        self.start_guest(storage="local", fmt="qcow2")
        self.play("guests", wrapper=("ip", "netns", "exec", self.n1.netns))


if __name__ == "__main__":
    main(namespace=True)
