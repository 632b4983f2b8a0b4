#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""With two_node, a lone node changes a shared volume group only with proof. Real LVM, Corosync and clusterfs."""
import json
import os
import unittest
from pathlib import Path

from tests.lib.base.harness import main, needs_program, run, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.storage.lockd import Lockd


@needs_program("losetup")
@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class TwoNodes(ClusterfsTest):
    n_nodes = 2
    quorum = "    two_node: 1"

    def setUp(self):
        super().setUp()
        os.mkdir(self.tmp + "/lvm")
        self.lockd = Lockd(self.tmp + "/lvm")
        self.addCleanup(self.lockd.stop)
        self.lockd.group("ibm", locks="none")
        self.n1, self.n2 = self.start_all(env=self.lockd.env)
        Path(self.n1.pve, "corosync.conf").write_text(Path(self.n1.conf).read_text())
        run("install", "-D", "/bin/true", self.n1.root + "/etc/storaged/service-control")
        wait_until(lambda: self.n1.d.request("GET", "/nodes/n2/storage").status == 200, "n2 answers")
        self.n1.d.pvesm("add", "lvm", "ibm", "--vgname", "ibm", "--shared", 1)
        self.n1.wait_unlocked()

    def link(self, is_up):
        for n in self.nodes:
            run("bridge", "link", "set", "dev", n.link, "isolated", "off" if is_up else "on")

    def wait_members(self, count, *nodes):
        for n in nodes:
            wait_until(lambda n=n: len(n.online()) == count and n.quorate() and n.is_writable(), f"{n.name} sees {count} nodes", 60)

    def may_change(self, n):
        """A repair changes the metadata, and needs no device-mapper."""
        def needs_repair():
            return "enabled" in self.lockd.lvm("vgs", "-o", "vg_autoactivation", "ibm")
        if not needs_repair():
            self.lockd.lvm("vgchange", "--setautoactivation", "y", "ibm")
        result = n.d.pvesm("repair", "ibm", check=False)
        if needs_repair():
            self.assertRegex(result.err, "has no majority.*`pvecm expected 1`")
        return not needs_repair()

    def test_a_split_has_no_writer_without_proof(self):
        self.link(False)
        self.wait_members(1, *self.nodes)
        self.assertEqual([self.may_change(n) for n in self.nodes], [False, False])
        run(*self.n1.in_network(), "corosync-quorumtool", "-e", "1")  # as pvecm of Proxmox VE does
        self.assertEqual([self.may_change(n) for n in self.nodes], [True, False])
        self.link(True)
        self.wait_members(2, *self.nodes)
        self.link(False)
        self.wait_members(1, *self.nodes)
        self.assertFalse(self.may_change(self.n1), "the administrator's word has ended with the node's return")
        self.n1.d.pvesm("cluster", "expected", 1)
        self.assertTrue(self.may_change(self.n1))

    def test_expecting_all_votes_is_no_proof(self):
        self.link(False)
        self.wait_members(1, self.n1)
        self.n1.d.pvesm("cluster", "expected", 2)
        self.assertFalse(self.may_change(self.n1))
        self.n1.d.pvesm("cluster", "expected", 1)
        self.assertTrue(self.may_change(self.n1))
        self.n1.d.pvesm("cluster", "expected", 2)
        wait_until(lambda: not self.may_change(self.n1), "the administrator's word is taken back")

    def test_a_fence_counts_only_if_the_lun_has_proved_it(self):
        self.link(False)
        self.wait_members(1, self.n1)
        for is_proven in 0, 1:
            entry = {"state": "incomplete", "storages": {"ibm": {"fenced": is_proven, "proof": "a reservation", "params": {}}}}
            Path(self.n1.pve, "priv/storaged/fencing/state.json").write_text(json.dumps({"version": 1, "nodes": {"n2": entry}}))
            self.assertEqual(self.may_change(self.n1), is_proven)

    def test_a_node_that_is_confirmed_off_does_not_count(self):
        self.link(False)
        self.wait_members(1, self.n1)
        self.n1.d.pvesm("ha", "confirm-off", "n2")
        self.assertTrue(self.may_change(self.n1))

    def test_the_survivor_of_a_clean_stop_goes_on(self):
        self.n2.d.stop()
        self.link(False)
        self.wait_members(1, self.n1)
        self.n1.d.stop()
        for n in self.nodes:
            n.start(env=self.lockd.env)
        self.wait_members(1, *self.nodes)
        self.assertEqual([self.may_change(n) for n in self.nodes], [True, False])
        self.link(True)
        self.wait_members(2, *self.nodes)
        wait_until(lambda: not os.listdir(self.n1.pve + "/priv/storaged/stopped"), "n2 withdraws its record")

    def test_two_nodes_that_have_stopped_do_not_rely_on_each_other(self):
        for n in self.nodes:
            n.d.stop()
        self.link(False)
        for n in self.nodes:
            n.start(env=self.lockd.env)
        self.wait_members(1, *self.nodes)
        self.assertEqual([self.may_change(n) for n in self.nodes], [False, False])

    def test_a_node_that_is_not_listed_does_not_rely_on_a_clean_stop(self):
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", "vm-100-disk-0", "ibm")
        self.n1.d.pvesm("set", "ibm", "--nodes", "n1")
        self.n1.wait_unlocked()
        self.n1.d.stop()
        self.link(False)
        self.n1.start(env=self.lockd.env)
        self.wait_members(1, *self.nodes)
        self.assertTrue(self.may_change(self.n1))
        with self.assertRaisesRegex(AssertionError, "has no majority"):
            self.n2.d.post("/nodes/n2/actions/lvm/skip-set", vgname="ibm")

    def test_protect_asks_fenced_and_unlisted_nodes_for_their_fstab(self):
        def protect():
            result = self.n1.d.pvesm("vg", "protect", "ibm")
            self.assertEqual(self.lockd.lvm("lvs", "--noheadings", "-o", "name", "-S", "lv_skip_activation=1", "ibm").split(), ["vm-100-disk-0"])
            return result.out + result.err
        for name in "vm-100-disk-0", "vm-200-disk-0":
            self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", name, "ibm")
        Path(self.n2.root, "etc/fstab").write_text("/dev/ibm/vm-200-disk-0 /data ext4 defaults\n")
        self.n1.d.pvesm("set", "ibm", "--nodes", "n1")
        self.assertIn("node n2 mounts it", protect())
        self.link(False)
        self.wait_members(1, self.n1)
        self.assertIn("node n2 was not checked", protect())
        self.n1.d.pvesm("set", "ibm", "--delete", "nodes")
        entry = {"state": "fenced", "storages": {"ibm": {"fenced": 1, "proof": "a reservation", "params": {}}}}
        Path(self.n1.pve, "priv/storaged/fencing/state.json").write_text(json.dumps({"version": 1, "nodes": {"n2": entry}}))
        self.assertIn("node n2 can't tell which volumes", self.n1.d.pvesm("vg", "protect", "ibm", check=False).err)

    def test_the_advice_of_a_complete_cluster(self):
        self.assertIn("thin disks stop growing", self.n1.d.pvesm("set", "ibm", "--thin", 1).err)
        wait_until(lambda: "THIN_TOO_FEW_VOTES" in self.n1.d.pvesm("doctor", check=False).out, "doctor warns")
        self.assertRegex(self.n1.d.pvesm("cluster", "expected", 1, check=False).err, "also runs on n2.*stop corosync")


if __name__ == "__main__":
    main(namespace=True)
