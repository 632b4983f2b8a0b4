#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The HTML manual in a browser: from the daemon, and from its files."""
from tests.lib.base.harness import DaemonTest, main
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class HtmlManual(Scene, DaemonTest):
    daemon_args = WEB_ARGS

    def test_manual(self):
        self.play("manual")


if __name__ == "__main__":
    main(namespace=True)
