#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: availability
"""From one node to three, while the new node or a member is killed at every step of the create and of both joins."""
import os
import pathlib
import shutil
import signal
import unittest

from tests.lib.base.harness import main, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.machines import DEBIAN_CONF, Machine, MachinesTest, writing

CREATE = [f"join.{step}" for step in ("adopt", "stop", "install", "start", "sync", "publish", "certify")]
WITHOUT_VOTE = [f"join.{step}" for step in ("admitted", "adopt", "stop", "backup", "install", "start", "sync", "certify")]
CHANGE = ["member.conf.verified", "member.conf.written"]
JOIN = [*WITHOUT_VOTE, "join.announced", *CHANGE, "join.vote"]
PATIENCE = 400  # the lock of a node that lost power may have to expire


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Killed(MachinesTest):
    def boot(self, n, faults=""):
        n.boot(env={"STORAGED_FAULTS": faults}).add_dir(f"of-{n.name}")

    def begin(self, n):
        n1 = self.nodes[0]
        return n.d.post("/cluster/config", clustername="depot") if n is n1 else n.d.post("/cluster/config/join", token=n1.token(), timeout=300)

    def outcome(self, n):
        """Of the last create or join."""
        return n.d.wait_task(next(t["upid"] for t in n.d.get(f"/nodes/{n.name}/tasks", source="all") if t["type"].startswith("cluster")),
                             PATIENCE)["exitstatus"]

    def wait_held(self, n, point):
        wait_until(lambda: "State:\tT" in pathlib.Path(f"/proc/{n.d.pid}/status").read_text(), f"{n.name} is at {point}", PATIENCE, 0.05)

    def assert_entered(self, n):
        self.assertEqual(self.outcome(n), "OK")
        members = self.nodes[:n.id]
        self.wait_cluster(members)
        self.assertFalse(n.path("var/lib/storaged/join.json").exists())
        for m in members:
            self.assertRegex(m.pvecm("status").out, rf"(?s)Expected votes: +{n.id}\n.*Total votes: +{n.id}\n")
            self.assertEqual([row["quorum_votes"] for row in m.d.get("/cluster/config/nodes")], ["1"] * n.id)
            self.assertEqual(m.storages(), ["local", "of-n1"])

    def grow_with_new_node_killed(self, kill, restart):
        for n in self.nodes:
            points = CREATE if n.id == 1 else JOIN
            self.boot(n, f"{points[0]}=stop")
            self.begin(n)
            for point, following in zip(points, [*points[1:], None]):
                self.wait_held(n, point)
                kill(n)
                if n.id > 1 and point in WITHOUT_VOTE:
                    self.assertTrue(self.nodes[0].is_writable(), point)
                faults = {"STORAGED_FAULTS": f"{following}=stop"} if following else None
                restart(n, env=faults, ready=False)  # it may reach that point before it is ready
                if point in ("join.admitted", points[-1]):
                    n.d.wait_ready()
                if point == "join.admitted":  # it had not begun to change anything
                    self.begin(n)
            self.assert_entered(n)

    def test_storaged_of_the_new_node_crashes_at_every_step(self):
        self.grow_with_new_node_killed(lambda n: n.d.kill(), Machine.start)

    def test_new_node_loses_power_at_every_step(self):
        # Takes 10 to 20 minutes: each cluster lock that the node held when it lost power has to expire, in 120 s.
        self.grow_with_new_node_killed(Machine.power_off, Machine.boot)

    def grow_with_member_killed(self, member):
        for n in self.nodes:
            points = JOIN if n.id > member.id else []
            self.boot(n, " ".join(f"{point}=stop@1" for point in points))
            self.begin(n)
            for point in points:
                self.wait_held(n, point)
                member.power_off()
                os.kill(n.d.pid, signal.SIGCONT)
                if point == JOIN[-1]:  # it may have been off during the last change: the manual's remedy
                    shutil.copy(n.conf, member.conf)
                member.boot()
            self.assert_entered(n)

    def test_first_member_loses_power_at_every_step(self):
        self.grow_with_member_killed(self.nodes[0])

    def test_second_member_loses_power_at_every_step(self):
        self.grow_with_member_killed(self.nodes[1])

    def test_member_loses_power_while_it_admits_a_node(self):
        n1 = self.nodes[0]
        for n in self.nodes:
            self.boot(n)
            for point in CHANGE if n is not n1 else []:
                n1.d.stop()
                n1.start(env={"STORAGED_FAULTS": f"{point}=stop"})
                self.wait_cluster(self.nodes[:n.id - 1])
                self.begin(n)
                self.wait_held(n1, point)
                n1.power_off()
                self.assertIn("no answer", self.outcome(n))
                n1.boot()
                self.wait_cluster(self.nodes[:n.id - 1])
            self.begin(n)
            self.assert_entered(n)

    def undo(self, point, failing):
        """The join fails, and the node loses power while it goes back."""
        n1, n2, _ = self.nodes
        self.boot(n1)
        n1.pvecm("create", "depot")
        self.boot(n2, f"{failing}=error:5 {point}=stop")
        with writing(n1):
            self.begin(n2)
            self.wait_held(n2, point)
            n2.power_off()
            n2.boot()
            self.assertIn("has its previous configuration", self.outcome(n2))
        n2.d.add_dir("alone")
        self.assertEqual((n2.storages(), n2.path(n2.conf).read_text()), (["alone", "local", "of-n2"], DEBIAN_CONF))

    def test_old_tree_returns_despite_a_power_cut(self):
        self.undo("join.undo.removed", "join.install")

    def test_old_tree_returns_after_the_node_had_the_new_one(self):
        self.undo("join.undo.restored", "join.certify")


if __name__ == "__main__":
    main(namespace=True)
