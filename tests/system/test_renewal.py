#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""When a node is removed, the cluster replaces its keys: also after a crash, and without disturbing anybody."""
import os
import re
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
from harness import main, run, wait_until
from leaving import OURS, LeavingTest
from logins import attempt, write_users


def remove(at, node):
    at.path(OURS + "leaving").mkdir(exist_ok=True)
    at.path(OURS + "leaving/" + node.name).write_text(f"{node.id} 4711 {node.name}\n")
    conf = at.path("etc/pve/corosync.conf")
    conf.write_text(re.sub(r"node {[^}]*name: %s[^}]*}" % node.name, "", conf.read_text()).replace("version: 7", "version: 8"))


class Removal(LeavingTest):
    def test_nothing_that_the_node_kept_is_accepted(self):
        n1, n2, n3 = self.form_cluster()
        write_users(n1.d, "ann@pve")
        wait_until(lambda: attempt(n3.d).status == 200, "n3 knows the user")
        wait_until(lambda: attempt(n3.d) and n3.path(OURS + "ticket.keys").exists(), "there is a ticket key")
        ticket, identity, kept = attempt(n3.d).data["ticket"], self.identity(n1), self.keep_keys(n3)
        wait_until(lambda: attempt(n2.d, password=ticket).status == 200, "n2 accepts n3's ticket")
        former = [shutil.copyfile(path, f"{self.tmp}/{path.name}") for path in self.own_pair(n2)]
        n3.wait_unlocked()
        n3.service("stop", "corosync")
        self.wait_cluster([n1, n2])
        with self.undisturbed([n1, n2]):
            remove(n1, n3)
            self.wait_renewed([n1, n2])
        for n in n1, n2:
            self.assertEqual(attempt(n.d, password=ticket).status, 401)
            self.assertIn("crypto reconfigured", n.path("corosync.log").read_text())
            run("openssl", "verify", "-CAfile", n1.path(OURS + "ca.crt"), self.own_pair(n)[0])
        self.assertEqual(attempt(n1.d).status, 200)
        self.assertEqual(self.ask(n2, n1, former), "403")
        self.assertEqual(self.identity(n1), identity)
        self.assertRegex(n1.path(OURS + "removed-nodes").read_text(), r"^3 \d+ n3\n$")
        for cluster, status in (identity.split()[1], "200"), ("1" * 32, "403"):
            self.assertEqual(self.ask(n2, n1, self.own_pair(n2), "-H", f"Storaged-Cluster: {cluster}"), status)
        self.refused(n1.d.request("POST", "/nodes/n1/keys", {"action": "install", "key": "abc"}), 400, "key")
        self.check_comeback(n3, kept, [n1, n2])


if __name__ == "__main__":
    main(namespace=True)
