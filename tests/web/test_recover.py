#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Recovering a dead node's libvirt guest in the browser."""
from pathlib import Path

from tests.lib.api.logins import PASSWORD
from tests.lib.base.harness import main
from tests.lib.ha.halibvirt import LibvirtCase
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class Recover(Scene, LibvirtCase):
    arguments = (*WEB_ARGS, "--gone-after", "1")

    def do_set_rights(self):
        self.d.pvesm("user", "add", "admin@pve", "--role", "Administrator", "--password", PASSWORD)

    def test_recover(self):
        self.d, records = self.n2.d, Path(self.n2.pve, "priv/storaged")
        self.n1.virsh("start", "web", "--paused")
        self.wait(lambda: all(any(records.glob(kind + "/*")) for kind in ("domains", "definitions")), "the guest is published")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: "n1" not in self.n2.online() and self.n2.is_writable(), "n1 is offline")
        self.play("recover", wrapper=("ip", "netns", "exec", self.n2.netns))
        self.assertTrue(self.n2.runs("web"))


if __name__ == "__main__":
    main(namespace=True)
