#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The cluster's identity, against nodes that Corosync lets in: they have its key and an address of its list."""
import contextlib
import errno
import itertools
import json
import os
import shutil
import sqlite3

from tests.clusterfs.cluster import is_errno, run, wait_until
from tests.clusterfs.clustercase import ClusterCase, Writer, get, put
from tests.lib.base.harness import main

ID = "priv/storaged/cluster.id"
NUMBERS = itertools.count(1)


class Identity(ClusterCase):
    def repair(self):
        self.c[2].stop_fs()
        shutil.rmtree(self.c[2].state)
        super().repair()

    def make_authority(self):
        for folder in ("priv/lock", "priv/storaged"):
            os.makedirs(self.c[0].path(folder), exist_ok=True)
        put(self.c[0].path("priv/storaged/ca.crt"), "as storaged does")

    def confirmed(self):
        for n in self.c.nodes:
            wait_until(f"{n.name} has the identity", lambda n=n: get(n.path(ID)).endswith(" confirmed\n"), 60)
        return get(self.c[0].path(ID))

    def change_alone(self, node, name, text):
        node.stop_fs()
        node.start_fs("--local")
        put(node.path(name), text)
        node.stop_fs()

    def make_newest(self, node):
        """Its tree would win against the others'."""
        with contextlib.closing(sqlite3.connect(os.path.join(node.state, "clusterfs.db"))) as db, db:
            self.assertEqual(db.execute("UPDATE term SET term = term + 1000 WHERE term = (SELECT max(term) FROM term)").rowcount, 1)

    def is_refused(self, reason):
        a, b, stranger = self.c.nodes
        writer, before, seen = Writer(a, f"w{next(NUMBERS)}-"), len(stranger.log()), len(a.log())
        writer.start()
        self.addCleanup(writer.end)
        stranger.start_fs()
        wait_until("it is refused twice", lambda: stranger.log()[before:].count(f"this node {reason}") >= 2, 60)
        self.assertTrue(is_errno(lambda: os.mkdir(stranger.path("priv/lock/storage-x")), errno.EACCES))
        self.assertTrue(is_errno(lambda: put(stranger.path("storage.cfg"), "x"), errno.EACCES))
        writer.goes_on()
        writer.end()
        self.assertIn(f"node id 3 {reason}: refused", a.log()[seen:])
        self.assertEqual(writer.errors, [])
        self.tell(f"longest write beside the stranger: {writer.longest:.2f} s")
        self.assertNotIn(writer.prefix + "0", os.listdir(stranger.path()))
        self.c.wait_same([a, b])
        writer.check(b)
        self.assertEqual(os.listdir(a.path("priv/lock")), [])
        # With a new database it is a new node, also after its next start.
        stranger.stop_fs()
        shutil.rmtree(stranger.state)
        stranger.start_fs()
        self.whole()
        stranger.stop_fs()
        stranger.start_fs()
        self.whole()

    def test_1_it_is_confirmed_only_when_all_nodes_have_it(self):
        a, _, c = self.c.nodes
        c.stop_fs()
        self.make_authority()
        proposed = wait_until("there is a proposal", lambda: get(a.path(ID)))
        a.wait_writable()
        self.assertRegex(get(a.path(ID)), r"^v1 [0-9a-f]{32} proposed\n$")
        c.start_fs()
        self.assertEqual(self.confirmed(), proposed.replace("proposed", "confirmed"))

    def test_a_node_of_another_cluster_is_refused(self):
        self.make_authority()
        identity = self.confirmed()
        self.change_alone(self.c[2], ID, f"v1 {'1' * 32} confirmed\n")
        self.make_newest(self.c[2])
        self.is_refused("has the tree of another cluster")
        self.assertEqual(self.confirmed(), identity)

    def test_a_removed_node_is_refused(self):
        self.make_authority()
        self.confirmed()
        self.c[2].stop_fs()
        put(self.c[0].path("priv/storaged/removed-nodes"), f"3 {next(NUMBERS)} n3\n")
        self.is_refused("was removed from the cluster")


class Votes(ClusterCase):
    N = 2

    def test_no_write_fails_while_one_of_two_loses_its_vote_and_leaves(self):
        a, b = self.c.nodes
        writer = Writer(a, "w")
        writer.start()
        self.addCleanup(writer.end)
        put(a.path("corosync.conf"), self.c.conf(2).replace("name: n2", "name: n2\n    quorum_votes: 0"))
        wait_until("both have the file", lambda: all("quorum_votes" in get(f"{n.dir}/etc/corosync.conf") for n in (a, b)))
        run(*a.enter("corosync-cfgtool", "-R"))
        wait_until("clusterfs knows it", lambda: json.loads(get(a.path(".members")))["cluster"]["version"] == 2)
        writer.goes_on()
        b.stop_fs()
        writer.goes_on()
        b.start_fs()
        b.wait_writable()
        b.cut()
        wait_until("the node without a vote is read-only", lambda: not b.is_quorate(), 60)
        writer.goes_on()
        writer.end()
        self.assertEqual(writer.errors, [])


if __name__ == "__main__":
    main(namespace=True)
