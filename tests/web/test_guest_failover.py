#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest's page says whether the guest can fail over: three nodes with HA and libvirt."""
from tests.lib.base.harness import main
from tests.lib.ha.halibvirt import LibvirtCase
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class GuestFailover(Scene, LibvirtCase):
    arguments = WEB_ARGS

    def test_guest_failover(self):
        self.d = self.n1.d
        self.n1.virsh("start", "web")
        self.play("guest-failover", wrapper=("ip", "netns", "exec", self.n1.netns))


if __name__ == "__main__":
    main(namespace=True)
