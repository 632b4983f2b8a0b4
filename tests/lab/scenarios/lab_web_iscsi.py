#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""From an iSCSI portal to thin disks and a fenced node, in the browser. The story is web/tests/lab-iscsi.test.ts."""
import os

from tests.lab.labkit import net, san, web
from tests.lib.base.harness import main
from tests.lib.lab.labcase import LabCase
from tests.lib.web.browser import needs_browser, run_scenario

PASSWORD = os.urandom(8).hex()


@needs_browser
class WebIscsi(LabCase):
    KIND = "wi"
    UP = ("--nodes", "3", "--luns", "0", "--lock", "dlm", "--storaged")

    def test_story(self):
        self.must(1, f"pvesm user add admin@pve --role Administrator --password {PASSWORD}")
        for n in (1, 2, 3):
            self.must(n, "/share/node/san-up")
        san.up(self.lab)
        san.add_lun(self.lab, 1, megabytes=16384)
        san.add_lun(self.lab, 2, megabytes=256)
        controls = {"on": self.must, "fault": self.fault, "portals": lambda: net.PORTALS}
        run_scenario("lab-iscsi", web.forward(self.lab, 1), "admin@pve", PASSWORD, controls)


if __name__ == "__main__":
    main()
