#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Two fresh machines become a cluster in the browser."""
import unittest

from tests.lib.base.harness import main, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.machines import MachinesTest
from tests.lib.web.browser import needs_browser, run_scenario

PASSWORD = "of-root"


@needs_browser
@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Join(MachinesTest):
    n_nodes = 2

    def wait_for(self, nodes):
        self.wait_cluster(nodes)
        wait_until(lambda: not nodes[-1].d.get("/nodes/localhost/tasks", source="active"), "its task has ended", 120, 0.2)

    def test_join(self):
        n1, n2 = self.nodes
        for n in self.nodes:
            n.set_password(PASSWORD)
            n.boot()
        controls = {"wait_joined": lambda: self.wait_for([n1, n2]), "wait_removed": lambda: self.wait_for([n1]),
                    "conf_of_n2": n2.path(n2.conf).read_text, "pvesm": lambda *words: n1.d.pvesm(*words).out}
        run_scenario("join", "https://127.0.0.1:8006", "root@pam", PASSWORD, controls, wrapper=("ip", "netns", "exec", n1.netns))


if __name__ == "__main__":
    main(namespace=True)
