#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Leases with a real Corosync, whose membership decides which node is dead."""
import os
import time
import unittest

from tests.lib.base.harness import REPO, main, run, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible

GONE_AFTER = 8


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class Proof(ClusterTest):
    def ask(self, node, **more):
        return node.d.request("POST", node.d.at("pool", "/activate"), {"volume": self.volid, **more})

    def holders(self, node):
        rows = node.d.get(node.d.at("pool", "/holders"), volume=self.volid)
        return [r["node"] for r in rows if r["what"] == "lease"]

    def hook(self, node, *words, check=True):
        xml = f"<domain><devices><disk type='file' device='disk'><source file='{node.d.path(self.volid)}'/></disk></devices></domain>"
        env = dict(os.environ, STORAGED_ROOT=node.root, STORAGED_NODE=node.name)
        return run(f"{REPO}/hooks/libvirt/qemu", "web", *words, env=env, check=check, stdin=xml.encode())

    # Guarantee: one-writer
    def test_libvirt_migrates_and_nobody_has_to_prepare(self):
        n1, n2, n3 = self.start_all()
        os.makedirs(self.tmp + "/pool")
        n1.d.post("/storage", type="dir", storage="pool", path=self.tmp + "/pool", shared=1)
        for n in (n2, n3):
            wait_until(lambda n=n: "pool" in [r["storage"] for r in n.d.get("/storage")], f"{n.name} sees the storage")
        self.volid = n1.d.alloc("pool", 100)
        for n, m in ((n2, n1), (n3, n2)):
            wait_until(lambda n=n, m=m: n.d.request("GET", f"/nodes/{m.name}/workers").status == 200, f"{n.name} can ask {m.name}")
        self.hook(n1, "prepare", "begin", "-")
        self.hook(n1, "started", "begin", "-")
        self.assertEqual(self.hook(n2, "prepare", "begin", "-", check=False).rc, 1, "no migration: a second start")

        with self.subTest("it goes well"):
            self.assertEqual(self.hook(n2, "migrate", "begin", "-").out, "", "the domain stays as it is")
            self.hook(n2, "prepare", "begin", "-")
            self.assertEqual(self.holders(n3), ["n1", "n2"])
            self.assertEqual(self.hook(n3, "prepare", "begin", "-", check=False).rc, 1, "a third node has no part in it")
            self.hook(n3, "release", "end", "failed")
            self.assertEqual([t["state"] for t in n3.d.get("/cluster/migrate")], ["prepared"])
            self.hook(n2, "started", "begin", "-")
            self.hook(n1, "release", "end", "migrated")
            wait_until(lambda: self.holders(n3) == ["n2"], "n2 has it alone")

        with self.subTest("it fails on the target"):
            self.hook(n3, "migrate", "begin", "-")
            self.hook(n3, "prepare", "begin", "-")
            self.hook(n3, "release", "end", "failed")
            wait_until(lambda: self.holders(n1) == ["n2"], "n2 has it alone again")
            self.hook(n2, "release", "end", "shutdown")
            self.assertEqual(self.holders(n1), [])

    # Guarantee: one-writer
    def test_a_lease_is_taken_only_from_a_node_that_is_proven_gone(self):
        n1, n2, n3 = self.start_all("--gone-after", str(GONE_AFTER))
        os.makedirs(self.tmp + "/pool")
        n1.d.post("/storage", type="dir", storage="pool", path=self.tmp + "/pool", shared=1)
        wait_until(lambda: "pool" in [r["storage"] for r in n3.d.get("/storage")], "n3 sees the storage")
        self.volid = n1.d.alloc("pool", 100)
        self.assertEqual(self.ask(n3).status, 200)

        with self.subTest("it lives"):
            for more in ({"force": 1}, {"force": 1, "dead-node": "n3"}):
                self.assertIn("not dead", self.refused(self.ask(n1, **more), 409).message)
            self.assertEqual(self.holders(n1), ["n3"])

        with self.subTest("cut off: too early to know"):
            n3.kill_corosync()
            wait_until(lambda: n1.online() == ["n1", "n2"] and n2.online() == ["n1", "n2"], "n3 is out")
            left = time.monotonic()
            self.assertIn("fenced", self.refused(self.ask(n1, force=1, **{"dead-node": "n3"}), 409).message)
            self.assertIn("no quorum", self.refused(self.ask(n3), 503).message)
            self.assertEqual(self.holders(n2), ["n3"])

        with self.subTest("a break in this side's quorum begins the count anew"):
            n2.kill_corosync()
            wait_until(lambda: not n1.quorate(), "n1 has no quorum")
            self.assertIn("no quorum", self.refused(self.ask(n1, force=1), 503).message)
            n2.start_corosync()
            wait_until(lambda: n1.quorate() and n1.online() == ["n1", "n2"], "n1 is quorate again")
            again = time.monotonic()

        with self.subTest("proven"):
            wait_until(lambda: self.ask(n1, force=1).status == 200, "n1 takes the lease over", 60)
            self.assertGreaterEqual(time.monotonic() - left, GONE_AFTER)
            self.assertGreater(time.monotonic() - again, GONE_AFTER - 2)
            self.assertEqual(self.holders(n2), ["n1"])
            n3.start_corosync()
            wait_until(lambda: n3.quorate() and len(n3.online()) == 3, "n3 is back")
            self.assertIn("'n1'", self.refused(self.ask(n3), 409).message)


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class Names(ClusterTest):
    n_nodes = 2
    together = False

    def test_a_member_under_another_name_is_not_taken_for_dead(self):
        n1, n2 = self.nodes
        volid = "pool:100/vm-100-disk-0.raw"
        os.makedirs(self.tmp + "/pool")

        def activate(node, **more):
            return node.d.request("POST", node.d.at("pool", "/activate"), {"volume": volid, **more})

        aside = n2.conf + ".aside"  # the lease is from the time before the cluster
        os.rename(n2.conf, aside)
        n2.start().post("/storage", type="dir", storage="pool", path=self.tmp + "/pool", shared=1)
        n2.d.alloc("pool", 100)
        self.assertEqual(activate(n2).status, 200)
        n2.d.stop()
        os.rename(aside, n2.conf)
        for n in self.nodes:
            run("sed", "-i", "s/name: n2/name: n2.example.com/", n.conf)
            n.start_corosync()
        self.start_all()
        self.assertIn("may be the member 'n2.example.com'", self.refused(activate(n1, force=1, **{"dead-node": "n2"}), 409).message)
        self.assertIn("is called 'n2.example.com' in corosync.conf", self.refused(activate(n2), 409).message)
        for n, expected in (n1, []), (n2, ["error"]):
            self.assertEqual([r["severity"] for r in n.d.get(f"/nodes/{n.name}/doctor") if r["code"] == "NODE_NAME_DIFFERS"], expected)
        n2.d.pvesm("deactivate", volid)
        self.assertEqual(activate(n1).status, 200)


if __name__ == "__main__":
    main(namespace=True)
