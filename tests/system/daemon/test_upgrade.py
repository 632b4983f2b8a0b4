#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: upgrades
"""A cluster of the previous release is upgraded node by node: two old nodes and a new one, one old node and two new ones, and only
new ones, each time a whole cluster."""
import concurrent.futures
import itertools
import os
import unittest

from tests.lib.base.harness import BUILD, main, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.releases.release import ReleaseNode, previous_release


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class Upgrade(ClusterfsTest):
    node_class = ReleaseNode

    def setUp(self):
        self.old = previous_release()
        super().setUp()
        for n in self.nodes:
            n.build = self.old

    def whole(self):
        for n in self.nodes:
            wait_until(lambda n=n: n.quorate() and len(n.online()) == 3, f"{n.name} sees all nodes", 60)

    def is_active(self, node, storage):
        return [r["active"] for r in node.d.get(f"/nodes/{node.name}/storage") if r["storage"] == storage] == [1]

    def check_storages(self, stage):
        """What one node adds the others use, whichever release added it."""
        for n in self.nodes:
            name = f"{stage}-{n.name}"
            os.makedirs(os.path.join(self.tmp, name))
            n.d.pvesm("add", "dir", name, "--path", os.path.join(self.tmp, name), "--shared", "1", "--content", "images")
            for other in self.nodes:
                wait_until(lambda other=other, name=name: self.is_active(other, name), f"{name} is active on {other.name}")

    def check_requests(self):
        """Each node answers for each other one."""
        for asked, about in itertools.permutations(self.nodes, 2):
            def answer(asked=asked, about=about):
                return asked.d.request("GET", f"/nodes/{about.name}/storage")
            wait_until(lambda answer=answer: answer().status == 200, f"{asked.name} passes a request on to {about.name}: {answer()!r}", 30, 0.2)
            self.assertEqual({r["storage"]: r["active"] for r in answer().data}["pool"], 1)
            volid = asked.d.post(f"/nodes/{about.name}/storage/pool/content", vmid=300, filename="", size="1024")
            self.assertIn(volid, asked.d.volids("pool"))
            about.d.pvesm("free", volid)

    def check_locks(self):
        """A lock that one node holds keeps every other out, and they go on when it is given back."""
        for holder in self.nodes:
            lock = os.path.join(holder.pve, "priv/lock/storage-pool")
            os.makedirs(os.path.dirname(lock), exist_ok=True)
            wait_until(lambda lock=lock: not os.path.exists(lock), "the lock is free")
            os.mkdir(lock)
            others = [n for n in self.nodes if n is not holder]
            with concurrent.futures.ThreadPoolExecutor(len(others)) as pool:
                calls = [pool.submit(n.d.alloc, "pool", 200) for n in others]
                for n in others:
                    with self.assertRaises(FileExistsError):
                        os.mkdir(os.path.join(n.pve, "priv/lock/storage-pool"))
                self.assertEqual([c for c in concurrent.futures.wait(calls, 1).done], [], f"allocated while {holder.name} held the lock")
                os.rmdir(lock)
                volids = [c.result() for c in calls]
            self.assertEqual(len(set(volids)), len(others))
            for volid in volids:
                holder.d.pvesm("free", volid)

    def holders(self, node):
        return [(r["node"], r["exclusive"]) for r in node.d.get(f"/nodes/{node.name}/storage/pool/holders", volume=self.volid)]

    def hand_over(self, source, target):
        source.d.pvesm("migrate", "prepare", self.volid, "--target", target.name)
        target.d.pvesm("activate", self.volid, "--mode", "shared")
        source.d.pvesm("migrate", "commit", self.volid)
        for n in self.nodes:
            wait_until(lambda n=n: self.holders(n) == [(target.name, 1)], f"{n.name} knows that {target.name} alone holds it")
        wait_until(lambda: os.listdir(os.path.join(target.pve, "priv/storaged/tickets")) == [], "the ticket is gone")
        refused = source.d.request("POST", f"/nodes/{source.name}/storage/pool/activate", {"volume": self.volid})
        self.assertIn(target.name, self.refused(refused, 409).message)

    def check(self, stage):
        self.whole()
        self.check_storages(stage)
        self.check_requests()
        self.check_locks()
        n1, n2, n3 = self.nodes
        n3.d.pvesm("cluster", "upgrade-check")
        for source, target in ((n1, n2), (n2, n3), (n3, n1)):
            self.hand_over(source, target)

    def test_node_by_node(self):
        n1, n2, n3 = self.start_all()
        path = os.path.join(self.tmp, "pool")
        os.makedirs(path)
        n1.d.pvesm("add", "dir", "pool", "--path", path, "--shared", "1", "--content", "images")
        for n in self.nodes:
            wait_until(lambda n=n: self.is_active(n, "pool"), f"pool is active on {n.name}")
        self.volid = n1.d.alloc("pool", 100)
        n1.d.pvesm("activate", self.volid)
        for node, stage in ((n3, "two-old"), (n2, "one-old"), (n1, "none-old")):
            node.restart(BUILD)
            self.check(stage)


if __name__ == "__main__":
    main(namespace=True)
