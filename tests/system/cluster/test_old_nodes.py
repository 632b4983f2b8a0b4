#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: upgrades
"""A node that runs a release before the previous one is reported, and whatever needs its cooperation is refused.
A node whose release is not known is in nobody's way."""
import concurrent.futures
import os
import unittest

from tests.lib.base.harness import BUILD, main, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.releases.release import ReleaseNode, previous_release, too_old_release

NAME = "100/vm-100-disk-0.qcow2"
VOLUME = "pool:" + NAME
TOO_OLD = "node 'n3' runs storaged 0.5.0, which is too old for this cluster: upgrade it to 0.6.0 or newer"


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class OldNodes(ClusterfsTest):
    node_class = ReleaseNode

    def begin(self, build):
        """Starts the cluster with a shared storage and a volume. With `build` None, n3 only votes."""
        self.n1, self.n2, self.n3 = self.nodes
        for n in self.nodes:
            n.start_fs()
        for n in self.nodes:
            wait_until(n.is_writable, f"{n.name}: clusterfs is quorate", 60)
        self.n3.build = build
        for n in self.nodes if build else self.nodes[:2]:
            n.start()
        os.mkdir(self.tmp + "/pool")
        self.add("pool", *(() if build else ("--nodes", "n1,n2")))
        self.n1.d.alloc("pool", 100, "vm-100-disk-0.qcow2", "8192")

    def add(self, storage, *options):
        def add():
            words = "add", "dir", storage, "--path", self.tmp + "/pool", "--shared", "1", "--content", "images", "--force", *options
            return self.n1.d.pvesm(*words, check=False).rc == 0
        wait_until(add, f"{storage} is added", 60, 0.5)
        for n in self.nodes:
            if n.build:
                wait_until(lambda n=n: storage in [row["storage"] for row in n.d.get("/storage")], f"{n.name} knows {storage}")

    def run_on_n3(self, build):
        self.n3.d.stop()
        self.n3.build = build
        self.n3.start()
        wait_until(self.n3.quorate, "n3 has quorum")

    def reported(self, path="/nodes/n1/problems"):
        return [row["summary"] for row in self.n1.d.get(path) if row["code"] == "NODE_TOO_OLD"]

    def wait_reported(self, *summaries):
        wait_until(lambda: self.reported() == list(summaries), f"n1 reports {summaries}", 60, 0.2)

    def denied(self, node, text, *words):
        self.cli_refused(node.d.pvesm(*words, check=False), text=text)

    def assert_takes_the_storages_lock(self):
        """That is the only lock which an old storaged would respect, if one started now."""
        d, lock = self.n1.d, os.path.join(self.n2.pve, "priv/lock/storage-pool")
        self.n2.wait_unlocked()
        os.mkdir(lock)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            command = pool.submit(d.pvesm, "resize", VOLUME, "+1M")
            try:
                wait_until(lambda: command.done() or any(r["name"] == "storage-pool" and r["waiting"] for r in d.get("/nodes/n1/locks")), "it waits")
                self.assertFalse(command.done())
            finally:
                os.rmdir(lock)
            command.result()

    def assert_all_works(self):
        d = self.n1.d
        d.pvesm("activate", VOLUME)
        d.pvesm("deactivate", VOLUME)
        d.pvesm("snapshot", "add", VOLUME, "s1")
        d.pvesm("snapshot", "remove", VOLUME, "s1")
        d.pvesm("free", d.alloc("pool", 101))
        self.assertEqual(self.reported(), [])

    def test_an_old_node_is_reported_until_it_is_upgraded(self):
        self.begin(BUILD)
        n1, n3 = self.n1, self.n3
        self.add("twin")
        self.run_on_n3(too_old_release())
        self.wait_reported(TOO_OLD)
        self.assertIn(TOO_OLD, self.reported("/cluster/doctor"))
        self.assertIn(TOO_OLD, n1.d.pvesm("cluster", "upgrade-check", check=False).out)

        with self.subTest("shared volumes are neither changed nor copied"):
            for words in (("alloc", "pool", "101", "", "1M"), ("free", VOLUME), ("resize", VOLUME, "+1M"), ("snapshot", "add", VOLUME, "s1"),
                          ("export", VOLUME, "qcow2+size", self.tmp + "/stream")):
                self.denied(n1, TOO_OLD, *words)
            self.assertEqual(n1.d.volids("pool"), [VOLUME])

        with self.subTest("local storages work"):
            n1.d.add_dir("own", content="images", nodes="n1")
            n1.d.pvesm("free", n1.d.alloc("own"))

        with self.subTest("guests start and stop, under leases that both sides respect"):
            n1.d.pvesm("activate", VOLUME)
            self.denied(n3, "'n1'", "activate", VOLUME)
            n1.d.pvesm("deactivate", VOLUME)
            n3.d.pvesm("activate", "twin:" + NAME)
            self.denied(n1, "is active on node 'n3'", "activate", VOLUME)
            n3.d.pvesm("deactivate", "twin:" + NAME)

        self.run_on_n3(previous_release())
        self.wait_reported()
        self.assert_all_works()

    def test_an_offline_old_node_is_in_nobodys_way(self):
        self.begin(BUILD)
        self.run_on_n3(too_old_release())
        self.wait_reported(TOO_OLD)
        self.n3.d.stop()
        self.n3.kill_corosync()
        wait_until(lambda: self.n1.quorate() and len(self.n1.online()) == 2 and self.n1.is_writable(), "n3 is offline", 60)
        self.assert_all_works()
        self.assert_takes_the_storages_lock()

    def test_a_node_that_only_votes_is_in_nobodys_way_until_an_old_release_starts_there(self):
        self.begin(None)
        self.assert_all_works()
        self.assert_takes_the_storages_lock()
        self.n3.build = too_old_release()
        self.n3.start()
        self.wait_reported(TOO_OLD)
        self.n3.d.stop()
        self.wait_reported()
        self.assert_all_works()


if __name__ == "__main__":
    main(namespace=True)
