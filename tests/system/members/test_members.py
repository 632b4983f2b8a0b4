#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Checked changes of corosync.conf in a running cluster."""
import unittest

from tests.lib.api import openapi
from tests.lib.base.harness import as_unit, main, run, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.machines import Machine, MachinesTest, writing


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Votes(MachinesTest):
    n_nodes = 2

    def test_node_without_a_vote_is_not_missed(self):
        n1, n2 = self.form_cluster(device=True)
        self.d = openapi.watch(n1.d)
        wait_until(lambda: [self.d.get("/cluster/status")[0].get(key) for key in ("expected_votes", "qdevice")] == [3, 1], "the device counts")
        self.assertIn("quorum device", self.fails(self.d.request("PUT", "/cluster/config/nodes/n2", {"votes": 0})))
        self.d.done(self.d.delete("/cluster/config/qdevice"))
        self.assertFalse(n2.is_active("corosync-qdevice"))
        upid = self.d.put("/cluster/config/nodes/n2", votes=0)
        self.d.done(upid)
        self.assertIn("version 9: confirmed by n2", self.d.task_log(upid))
        wait_until(lambda: [row["votes"] for row in self.d.get("/cluster/status")[1:]] == [1, 0], "n2 has no vote")
        n2.service("stop", "corosync")
        wait_until(lambda: n1.online() == ["n1"] and n1.is_writable(), "n1 is quorate alone", pause=0.1)
        self.assertIn("lose their quorum", self.fails(self.d.request("PUT", "/cluster/config/nodes/n2", {"votes": 1})))

    def test_cold_start_without_a_majority_is_explained(self):
        n1, n2 = self.form_cluster()
        n1.wait_unlocked()
        n2.power_off()
        n1.power_off()
        n1.boot()
        wait_until(lambda: len(n1.d.get("/nodes")) == 2, "n1 knows the members")
        self.assertIn("pvecm expected 1", self.pvecm_refused(n1, "status", "Missing nodes: n2", rc=2).err)
        self.pvecm_refused(n1, "delnode n2", "no quorum")
        n1.pvecm("expected", "1")
        self.wait_cluster([n1])
        n1.pvecm("delnode", "n2")
        n1.service("stop", "corosync")
        self.pvecm_refused(n1, "status", "Corosync does not answer", rc=1)

    # Guarantee: availability
    def test_lost_node_is_removed_with_the_quorum_device(self):
        n1, n2 = self.form_cluster(device=True)
        wait_until(lambda: n1.d.get("/cluster/status")[0].get("qdevice") == 1, "the device counts")
        n1.wait_unlocked()
        n2.power_off()
        self.wait_cluster([n1])
        self.pvecm_refused(n1, "qdevice remove", "pvecm delnode --force")
        self.assertIn("reinstall them", n1.pvecm("delnode", "n2", "--force").out)
        self.assertFalse(n1.is_active("corosync-qdevice"))
        self.wait_cluster([n1])
        self.assertRegex(n1.pvecm("status").out, r"Expected votes: +1\n")
        self.pvecm_refused(n1, f"addnode n2 --link0 {n2.ip}", "run pvecm add there")
        self.assertTrue(n1.is_writable())

    # Guarantee: availability
    def test_quorum_device_with_certificates(self):
        n1, n2 = self.form_cluster()
        n1.d.stop()
        openapi.watch(n1.start(wrapper=as_unit("storaged")))
        self.wait_cluster(self.nodes)
        server = Machine(self, 9)
        self.nodes.append(server)
        server.path("run/corosync-qnetd").mkdir()
        ssh = server.as_ssh_server()
        self.pvecm_refused(n1, f"qdevice setup {server.ip}", "does not work and was removed", env=ssh)
        self.assertRegex(n1.pvecm("status").out, r"Expected votes: +2\n")
        server.service("start", "corosync-qnetd")
        with writing(n1):
            n1.pvecm("qdevice", "setup", server.ip, env=ssh)
            self.pvecm_refused(n1, f"qdevice setup {server.ip}", "already has", env=ssh)
            n2.pvecm("qdevice", "setup", server.ip, "--force", env=ssh)
        self.assertEqual(server.run("corosync-qnetd-tool", "-lv").out.count("client certificate verified"), 2)
        self.assertEqual(n1.d.get("/cluster/config/qdevice")["State"], "Connected")
        self.pvecm_refused(n1, "delnode n2", "qdevice remove first")
        n2.wait_unlocked()
        n2.power_off()
        self.wait_cluster([n1])
        self.pvecm_refused(n1, "qdevice remove", "node 'n2' is offline")
        n2.boot()
        self.wait_cluster([n1, n2])
        self.assertNotIn("QDEVICE_DOWN", n1.d.pvesm("doctor", check=False).out)
        server.service("stop", "corosync-qnetd")
        wait_until(lambda: "QDEVICE_DOWN" in n1.d.pvesm("doctor", check=False).out, "the doctor misses the device", pause=0.3)
        n1.pvecm("qdevice", "remove")
        self.assertRegex(n1.pvecm("status").out, r"Expected votes: +2\n")
        self.assertFalse(n2.path("etc/corosync/qdevice/net/nssdb").exists())


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Changes(MachinesTest):
    def test_links_change_while_the_cluster_works(self):
        n1, n2, n3 = self.form_cluster()
        openapi.watch(n2.d)
        second = ",".join(f"{n.name}={n.ip2}" for n in self.nodes)
        for address in ("10.77.0.33/24", "10.79.0.3/24"):
            n3.run("ip", "addr", "add", address, "dev", "eth0")
        self.pvecm_refused(n1, "link remove 0", "the only one")
        self.pvecm_refused(n1, f"link add 1 --addresses n1={n1.ip2}", "all nodes need the same links")
        self.pvecm_refused(n1, f"link add 1 --addresses {second}3", "not a network address of node 'n3'")
        with writing(n2):
            n1.pvecm("link", "add", "1", "--addresses", second)
            n1.pvecm("link", "set", "1", "--priority", "9")
            n1.pvecm("link", "set", "0", "--addresses", "n3=10.77.0.33")
            self.pvecm_refused(n1, "link set 1 --addresses n3=10.79.0.3", "the change was undone")
            wait_until(lambda: all(row["connected"] for n in self.nodes for row in n.d.get("/cluster/config/links")), "both links", pause=0.3)
            self.assertRegex(n2.pvecm("link", "list").out, r"(?s) 0 +0 connected +n3 +10.77.0.33\n.* 1 +9 connected +n3 +10.78.0.3\n")
        n3.run("ip", "route", "add", "blackhole", n2.ip2)
        wait_until(lambda: "disconnected" in n2.pvecm("link", "list").out, "the link is down", pause=0.3)
        self.wait_cluster(self.nodes)
        self.assertEqual([row["object"] for row in n2.d.get("/nodes/n2/doctor") if row["code"] == "LINK_DOWN"], ["n3"])
        self.pvecm_refused(n1, "link remove 0", "still needed")
        n3.run("ip", "route", "del", "blackhole", n2.ip2)
        wait_until(lambda: all(row["connected"] for n in self.nodes for row in n.d.get("/cluster/config/links")), "both links", pause=0.3)
        with writing(n2):
            n1.pvecm("link", "remove", "0")
        n1.pvecm("votes", "n2", "2")
        n3.power_off()
        n3.boot()
        self.wait_cluster(self.nodes)

    def test_two_of_three_nodes_are_lost(self):
        n1, n2, n3 = self.form_cluster()
        n1.wait_unlocked()
        n2.power_off()
        n3.power_off()
        wait_until(lambda: n1.online() == ["n1"], "n1 is alone", 60)
        n1.pvecm("expected", "1")
        self.wait_cluster([n1])
        self.pvecm_refused(n1, "delnode n2", "pvecm delnode --force")
        self.assertIn("n3 is offline, too", n1.pvecm("delnode", "n2", "--force").out)
        n1.pvecm("delnode", "n3")
        n1.power_off()
        n1.boot()
        self.wait_cluster([n1])

    def test_move_is_undone_when_its_lost_node_is_removed(self):
        n1, n2, n3 = self.form_cluster()
        for storage in "aa", "bb":
            n3.d.add_dir(storage, shared=1)
        volid = n3.d.alloc("aa", size="8M")
        run("qemu-io", "-f", "raw", "-c", "write 0 8M", n3.d.path(volid))
        upid = n3.d.post(n3.d.at("aa", f"/content/{volid}/move"), target_storage="bb", bwlimit=1)
        wait_until(lambda: n3.d.get(n3.d.task(upid) + "/status").get("progress"), "the copy begins", 60)
        n3.wait_unlocked()
        n3.power_off()
        self.wait_cluster([n1, n2])
        self.assertEqual(len(n1.d.get("/nodes/n1/moves")), 2)
        n1.pvecm("delnode", "n3", "--force")
        wait_until(lambda: not n1.d.get("/nodes/n1/moves") and not n1.d.volids("bb"), "the move is undone", 60)
        self.assertEqual(n1.d.volids("aa"), [volid])

    def test_node_with_volumes_is_not_removed_because_it_is_offline(self):
        n1, n2, n3 = self.form_cluster()
        n3.d.add_dir("pool", shared=1)
        volid, second = (n3.d.alloc("pool", vmid) for vmid in (100, 101))
        for volume in volid, second:
            n3.d.pvesm("activate", volume)
        n3.wait_unlocked()
        n3.service("stop", "corosync")
        self.wait_cluster([n1, n2])
        self.pvecm_refused(n1, "delnode n3", f"offline but not fenced, and may still write to volume '{volid}'")
        self.assertIn("if that node is dead, fence it", n1.d.pvesm("free", volid, check=False).err)
        n1.d.pvesm("fence", "n3", check=False)  # a directory can't fence
        self.pvecm_refused(n1, "delnode n3", "not fenced")
        n1.pvecm("delnode", "n3", "--force")
        self.wait_cluster([n1, n2])
        wait_until(lambda: len(n1.d.get("/nodes")) == 2, "n1 has forgotten n3")
        # `delnode --force` has declared n3 dead, so it need not be named again.
        wait_until(lambda: n1.d.pvesm("activate", volid, "--force", check=False).rc == 0, "n2 is not taken for n3")
        self.assertIn(f"volume '{volid}': taken over from node 'n3'", n1.d.log)
        n1.pvecm("delnode", "n2")
        self.assertRegex(n1.path("etc/pve/priv/storaged/removed-nodes").read_text(), r"^3 \d+ n3\n2 \d+ n2 clean\n$")
        self.wait_cluster([n1])
        n1.d.pvesm("activate", second, "--force", "--dead-node", "n3")

    def test_node_that_missed_a_change_is_named(self):
        n1, _, n3 = self.form_cluster()
        n3.service("stop", "clusterfs")
        self.pvecm_refused(n1, "reload", "not in use on n3.")
        n3.service("start", "clusterfs")
        self.wait_cluster(self.nodes)
        self.assertIn("version 9: confirmed by n3", n1.pvecm("reload").out)
        n3.power_off()
        self.wait_cluster(self.nodes[:2])
        self.assertIn("n3 is offline", n1.pvecm("reload").out)
        run("cp", n1.conf, n3.conf)
        n3.boot()
        self.wait_cluster(self.nodes)
        shared = n1.path("etc/pve/corosync.conf")
        broken = shared.read_text().replace("secauth: on", "crypto_cipher: rot13")
        shared.write_text(broken)
        self.pvecm_refused(n1, "votes n2 2", "Corosync rejects")
        self.assertEqual(shared.read_text(), broken)


if __name__ == "__main__":
    main(namespace=True)
