#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Fencing a lost node in the browser, on three nodes with an NFS export that has no hook."""
from tests.lib.api.logins import PASSWORD
from tests.lib.base.harness import main, wait_until
from tests.lib.ha.fencecase import FenceCase
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class Fence(Scene, FenceCase):
    arguments = WEB_ARGS

    def do_set_rights(self) -> None:
        self.d.pvesm("user", "add", "admin@pve", "--role", "Administrator", "--password", PASSWORD)

    def do_add_hook(self) -> None:
        """Returns when a retry has completed the fence."""
        self.hook()
        wait_until(lambda: self.node_state()["state"] == "fenced", "the fence is repeated", 120, 0.5)

    def test_fence(self) -> None:
        self.d = self.n1.d
        self.n1.wait_unlocked()
        self.n3.stop_network()
        wait_until(lambda: len(self.n1.online()) == 2 and self.n1.is_writable(), "n3 has left", 60)
        self.play("fence", wrapper=("ip", "netns", "exec", self.n1.netns))


if __name__ == "__main__":
    main(namespace=True)
