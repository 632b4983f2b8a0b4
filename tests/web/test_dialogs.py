#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Dialogs show the warnings and results of their tasks, on two nodes with a stopped libvirt guest."""
from tests.lib.api.logins import PASSWORD
from tests.lib.base.harness import main
from tests.lib.guests.migrating import Migrating
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class Dialogs(Scene, Migrating):
    def start_all(self) -> list:
        return super().start_all(*WEB_ARGS)

    def do_set_rights(self) -> None:
        self.d.pvesm("user", "add", "admin@pve", "--role", "Administrator", "--password", PASSWORD)

    def do_virsh(self, *words: str) -> str:
        return self.virsh(self.n1, *words).out

    def do_activate_on_n2(self, volid: str) -> None:
        self.n2.d.pvesm("activate", volid)

    def test_dialogs(self) -> None:
        self.d = self.n1.d
        self.d.pvesm("set", "local", "--content", "images,backup")
        self.add_guest(fmt="qcow2")
        self.play("dialogs", wrapper=("ip", "netns", "exec", self.n1.netns))


if __name__ == "__main__":
    main(namespace=True)
