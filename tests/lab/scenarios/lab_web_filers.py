#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The Add forms of SMB and GlusterFS, with their scans. The story is web/tests/lab-filers.test.ts."""
import os

from tests.lab.labkit import filer, web
from tests.lib.base.harness import main
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfiler import ONE_NODE
from tests.lib.web.browser import needs_browser, run_scenario


@needs_browser
class WebFilers(LabCase):
    KIND, UP = "wf", ONE_NODE

    def test_forms(self):
        samba, gluster, password = filer.Samba(self.lab), filer.Gluster(self.lab, 1), os.urandom(8).hex()
        samba.up()
        gluster.up()
        gluster.add_volume("disks")
        self.must(1, f"pvesm user add admin@pve --role Administrator --password {password}")
        facts = {"samba": samba.address, "user": samba.USER, "password": samba.PASSWORD, "gluster": gluster.address}
        run_scenario("lab-filers", web.forward(self.lab, 1), "admin@pve", password, {"facts": lambda: facts})


if __name__ == "__main__":
    main()
