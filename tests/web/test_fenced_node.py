#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A node that hangs, or that has rebooted and is still fenced, in the browser: three nodes with an NFS export."""
import signal

from tests.lib.api.logins import PASSWORD
from tests.lib.api.monitoring import run_round
from tests.lib.base.harness import main, wait_until
from tests.lib.ha.fencecase import FenceCase
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class FencedNode(Scene, FenceCase):
    arguments = WEB_ARGS

    def do_set_rights(self) -> None:
        self.d.pvesm("user", "add", "admin@pve", "--role", "Administrator", "--password", PASSWORD)

    def do_hang_n3(self, hangs: bool) -> None:
        self.n3.d.process.send_signal(signal.SIGSTOP if hangs else signal.SIGCONT)

    def do_fence_and_reboot(self) -> None:
        self.d.pvesm("fence", "n3")
        self.reboot(self.n3)
        for n in self.nodes:
            run_round(n.d)

    def test_fenced_node(self) -> None:
        """No periodic round of checks comes while the test runs."""
        self.d = self.n1.d
        self.hook()
        self.define(self.config.replace("\tdisable\n", "", 1), "sx")
        self.d.put("/cluster/monitor", interval=3600)
        wait_until(lambda: self.n3.d.status("sx")["enabled"], "n3 uses the storage")
        self.play("fenced-node", wrapper=("ip", "netns", "exec", self.n1.netns))


if __name__ == "__main__":
    main(namespace=True)
