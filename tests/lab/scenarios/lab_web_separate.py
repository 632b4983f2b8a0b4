#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What the pages show while node 3 leaves a cluster with a LUN. The story is web/tests/lab-separate.test.ts."""
import os

from tests.lab.labkit import cluster, nfs, san, web
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import Guest
from tests.lib.lab.labseparate import PATIENCE, SeparateWords
from tests.lib.web.browser import needs_browser, run_scenario

PASSWORD = os.urandom(8).hex()


@needs_browser
class WebSeparate(SeparateWords, LabCase):
    KIND = "ws"
    UP = ("--nodes", "3", "--luns", "1", "--size", "256", "--lock", "none", "--cluster", "--nfs", "--storaged")

    def detach(self) -> None:
        for n in 1, 2:
            self.fault("nfs-deny", 2, n)
        self.separate(f"prepare n3 --storage solo --type nfs --server {nfs.ADDRESSES[2]} --export /vm2 --options vers=4.2")
        self.separate("move n3")
        self.separate("detach n3")

    def isolate(self) -> None:
        self.separate("verify n3")
        self.separate("isolate n3 --confirm n3")
        cluster.wait_quorum(self.lab, 1, True, (1, 2))

    def is_reserved(self) -> bool:
        return "all registrants" in self.must(1, f"sg_turs -n 16 {san.device(1)}; sg_persist -n -r {san.device(1)}")

    def test_story(self) -> None:
        wait_until(lambda: self.on(1, "pvesm status --node n2 && pvesm status --node n3")[0] == 0, "n1 reaches the others", 180, 1)
        self.must(1, f"echo root:{PASSWORD} | chpasswd && pvesm vg add {san.wwid(1)} --vgname ibm && pvesm add lvm ibm --vgname ibm",
                  timeout=PATIENCE)
        wait_until(lambda: self.on(3, "pvesm list ibm", timeout=PATIENCE)[0] == 0, "n3 has the storage", 300, 1)
        Guest(self, 3, 300, "ibm")
        controls = {f.__name__: f for f in (self.detach, self.isolate, self.is_reserved)}
        run_scenario("lab-separate", web.forward(self.lab, 1), "root@pam", PASSWORD, controls)


if __name__ == "__main__":
    main()
