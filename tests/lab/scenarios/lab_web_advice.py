#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Advice about the nodes' LVM is a button in the browser. The story is web/tests/lab-advice.test.ts."""
import os

from tests.lab.labkit import san, web
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.web.browser import needs_browser, run_scenario

PASSWORD = os.urandom(8).hex()


@needs_browser
class WebAdvice(LabCase):
    KIND = "wv"
    UP = ("--nodes", "2", "--luns", "2", "--size", "512", "--lock", "sanlock", "--cluster", "--storaged")

    def make_namesake(self) -> None:
        """A guest creates a group on its LUN. The LVM of n2 sees every disk; that of n1 keeps the lab's filter."""
        lun = san.device(2)
        as_guest = f"-q --nolocking --config global/use_lvmlockd=0 --devices {lun}"
        # vgcreate refuses the name while /dev/ibm exists.
        self.must(1, f"mv /dev/ibm /dev/ibm.host && vgcreate {as_guest} ibm {lun} && mv /dev/ibm.host /dev/ibm", timeout=120)
        self.must(2, "sed -i -e /global_filter/d -e /use_devicesfile/d /etc/lvm/lvm.conf && pvesm lun scan", timeout=300)

    def test_story(self) -> None:
        self.must(1, f"pvesm user add admin@pve --role Administrator --password {PASSWORD}")
        wait_until(lambda: self.on(1, "pvesm status --node n2")[0] == 0, "n1 reaches n2", 180, 1)
        self.must(1, f"pvesm vg add {san.wwid(1)} --vgname ibm --locking sanlock && pvesm add lvm ibm --vgname ibm", timeout=400)
        run_scenario("lab-advice", web.forward(self.lab, 1), "admin@pve", PASSWORD, {"on": self.must, "make_namesake": self.make_namesake})


if __name__ == "__main__":
    main()
