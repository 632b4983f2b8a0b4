#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""When a node is removed, the cluster replaces its keys: also after a crash, and without disturbing anybody."""
import re
import shutil

from tests.lib.api.logins import attempt, write_users
from tests.lib.base.harness import main, run, wait_until
from tests.lib.cluster.leaving import OURS, LeavingTest, kill_at


def remove(at, node):
    """What delnode has done when it is killed before the renewal."""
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
            n1.pvecm("delnode", "n3")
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

    def test_stray_file_is_no_unfinished_renewal(self):
        n1, _, _ = self.form_cluster()
        n1.path(OURS + "leaving").mkdir()
        for name in ".n4.swp", "n4.tmp.17":
            n1.path(OURS + "leaving/" + name).touch()
        self.assertNotIn("KEYS_NOT_RENEWED", [row["code"] for row in n1.d.get("/nodes/n1/doctor")])


class Interrupted(LeavingTest):
    def begin(self):
        *rest, last = self.form_cluster()
        last.wait_unlocked()
        last.power_off()
        self.wait_cluster(rest)
        return self.nodes

    def test_both_members_are_killed_at_each_point(self):
        n1, n2, n3 = self.begin()
        points = ["recorded", "ticket-key", "authority", "corosync-key.received", "corosync-key.installed", "corosync-key.reloaded",
                  "corosync-key", "node-key.announced", "node-key.switched", "node-keys"]
        for point in points:
            for n in n1, n2:
                self.halt(n)
            for n in n1, n2:
                n.start(env=kill_at("rotate." + point))
            if point == points[0]:
                remove(n1, n3)
            wait_until(lambda: not (n1.d.is_running() and n2.d.is_running()), point, 200, 0.1)
        for n in n1, n2:
            self.restart(n)
        self.wait_renewed([n1, n2])
        self.assertEqual(n1.path(OURS + "removed-nodes").read_text(), "3 4711 n3\n")

    def test_power_cut_while_the_members_have_different_keys(self):
        n1, n2, n3 = self.begin()
        self.restart(n2, kill_at("rotate.corosync-key.received"))
        self.wait_cluster([n1, n2])
        self.assertIn("keeps trying", n1.pvecm("delnode", "n3").out)
        self.assertNotEqual(n1.path(n1.authkey).read_bytes(), n2.path(n2.authkey).read_bytes())
        self.assertTrue(n2.is_writable(), "without its storaged, n2 is not locked out")
        n1.d.stop()
        for n in n1, n2:
            n.power_off()
        for n in n1, n2:
            n.start_services()
        self.assertFalse(n1.is_writable())
        for n in n1, n2:
            n.start()
        self.wait_renewed([n1, n2])


class Offline(LeavingTest):
    n_nodes = 5

    def test_it_waits_for_an_offline_member(self):
        n1, n2, n3, n4, n5 = self.form_cluster()
        n5.wait_unlocked()
        n4.stop_network()
        n5.power_off()
        self.wait_cluster([n1, n2, n3])
        self.assertIn("node 'n4' is offline", n1.pvecm("delnode", "n5").out)
        self.assertIn(n1.path(n1.authkey).read_bytes(), self.old_keys)
        n4.start_network()
        self.wait_renewed([n1, n2, n3, n4])


if __name__ == "__main__":
    main(namespace=True)
