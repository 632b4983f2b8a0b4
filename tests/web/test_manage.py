#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A storage of Proxmox VE becomes managed in the browser, and is given back."""
from tests.lib.base.harness import DaemonTest, main
from tests.lib.proxmox.pvecheck import install_plugin, put
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class Manage(Scene, DaemonTest):
    daemon_args = WEB_ARGS

    def before_start(self):
        put(self.root, "/usr/sbin/qm")

    def do_install_plugin(self):
        install_plugin(self.root)

    def test_manage(self):
        self.d.add_dir("fast")
        self.play("manage")


if __name__ == "__main__":
    main(namespace=True)
