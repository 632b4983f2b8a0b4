#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: availability
"""Two nodes beside a quorum device: one daemon continues without the other, and an outdated one never does."""
import os
import signal
import stat
import unittest
from pathlib import Path

from tests.lib.base.harness import main, needs_program, run, wait_until
from tests.lib.cluster.cluster import NODE, Witness
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible


def log_of(node):
    return Path(node.root, "clusterfs.log").read_text()


def has_vote_of_device(node):
    return "Total votes:      3" in run(*node.in_network(), "corosync-quorumtool", "-s", check=False).out


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
@needs_program("corosync-qnetd")
class Pair(ClusterfsTest):
    n_nodes = 2
    quorum = Witness.CONF

    def setUp(self):
        super().setUp()
        self.witness = Witness(self)
        self.addCleanup(self.witness.end)
        self.witness.start()
        for n in self.nodes:
            wait_until(lambda: run(*n.in_network(), "corosync-quorumtool", "-s", check=False).rc == 0, "Corosync has quorum", 60, 0.2)
            self.witness.serve(n)
            n.start_fs()
        self.wait_writable(*self.nodes)
        wait_until(lambda: all(has_vote_of_device(n) for n in self.nodes), "both nodes have the device's vote", 60, 0.2)

    def wait_writable(self, *nodes):
        for n in nodes:
            wait_until(n.is_writable, f"{n.name} can write", 60)

    def outdate_n2(self):
        """n1 writes alone and is then cut off, so the device votes for n2."""
        n1, n2 = self.nodes
        n2.stop_fs(signal.SIGKILL)
        Path(n1.pve, "lease").write_text("n1")
        self.witness.leave(n1)
        n1.stop_network()
        wait_until(lambda: not os.stat(n1.pve).st_mode & stat.S_IWUSR, "n1 loses its quorum", 60)
        n2.start_fs()
        wait_until(lambda: "may have a newer tree" in log_of(n2), "n2 says why it waits", 60)
        self.assertFalse(n2.is_writable())
        return n1, n2

    def test_either_daemon_continues_without_the_other(self):
        for stays, leaves in self.nodes, reversed(self.nodes):
            for sig in signal.SIGKILL, signal.SIGTERM:
                text = f"{stays.name} after signal {sig}"
                leaves.stop_fs(sig)
                Path(stays.pve, "lease").write_text(text)
                leaves.start_fs()
                self.wait_writable(leaves)
                self.assertEqual(Path(leaves.pve, "lease").read_text(), text)

    def test_an_outdated_node_waits_despite_the_vote_of_the_device(self):
        n1, n2 = self.outdate_n2()
        n1.stop_fs(signal.SIGKILL)
        n1.start_network()
        n1.start_fs()
        self.wait_writable(n1, n2)
        self.assertEqual(Path(n2.pve, "lease").read_text(), "n1")

    def test_the_loser_of_a_split_waits_when_the_vote_changes_sides(self):
        n1, n2 = self.nodes
        self.witness.leave(n2)
        n2.stop_network()
        wait_until(lambda: "quorum is lost" in log_of(n2), "n2 loses its quorum", 60)
        self.wait_writable(n1)
        Path(n1.pve, "lease").write_text("n1")
        self.witness.leave(n1)
        n1.stop_network()
        n2.start_network()
        self.witness.serve(n2)
        wait_until(lambda: "may have a newer tree" in log_of(n2) or n2.is_writable(), "the device votes for n2", 60)
        self.assertFalse(n2.is_writable())
        n1.start_network()
        self.wait_writable(n1, n2)
        self.assertEqual(Path(n2.pve, "lease").read_text(), "n1")

    def test_a_node_that_has_hung_does_not_discard_its_partners_changes(self):
        n1, n2 = self.nodes
        self.witness.leave(n1)
        for process in n1.corosync, n1.fs:
            process.send_signal(signal.SIGSTOP)
        try:
            Path(n2.pve, "lease").write_text("n2")
            self.witness.leave(n2)
            n2.stop_network()
        finally:
            for process in n1.corosync, n1.fs:
                process.send_signal(signal.SIGCONT)
        self.witness.serve(n1)
        wait_until(lambda: has_vote_of_device(n1) or "may have a newer tree" in log_of(n1), "the device votes for n1", 60)
        wait_until(lambda: "may have a newer tree" in log_of(n1), "n1 says why it waits", 60)
        self.assertFalse(n1.is_writable())
        n2.start_network()
        self.wait_writable(n1, n2)
        self.assertEqual(Path(n1.pve, "lease").read_text(), "n2")

    def test_either_node_continues_when_the_other_falls_silent(self):
        for stays, leaves in self.nodes, reversed(self.nodes):
            leaves.stop_network()
            Path(stays.pve, "lease").write_text(stays.name)
            self.witness.leave(leaves)
            leaves.start_network()
            self.witness.serve(leaves)
            self.wait_writable(leaves)
            wait_until(lambda: all(has_vote_of_device(n) for n in self.nodes), "both nodes have the device's vote", 60, 0.2)

    def test_the_administrator_can_end_the_wait(self):
        _, n2 = self.outdate_n2()
        Path(n2.root, "var/lib/clusterfs/wait-for-partner").unlink()
        n2.stop_fs()
        n2.start_fs()
        self.wait_writable(n2)

    def test_the_last_writer_starts_alone(self):
        n1, n2 = self.nodes
        self.witness.leave(n2)
        n2.kill_corosync()
        self.wait_writable(n1)
        n1.stop_fs(signal.SIGKILL)
        n1.start_fs()
        self.wait_writable(n1)


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
@needs_program("corosync-qnetd")
class ShrunkToPair(ClusterfsTest):
    def test_a_daemon_continues_alone_without_a_restart_in_between(self):
        n1, n2, n3 = self.nodes
        for n in self.nodes:
            n.start_fs()
        wait_until(lambda: all(n.is_writable() for n in self.nodes), "all nodes can write", 60)
        n3.stop_fs()
        n3.kill_corosync()
        Path(n1.pve, "lease").write_text("both")
        for n in n1, n2:
            text = Path(n.conf).read_text().replace(NODE.format(ip=n3.ip, name=n3.name, id=n3.id), "")
            text = text.replace("config_version: 7", "config_version: 8")
            Path(n.conf).write_text(text.replace("corosync_votequorum", "corosync_votequorum\n" + Witness.CONF))
        run(*n1.in_network(), "corosync-cfgtool", "-R")
        witness = Witness(self)
        self.addCleanup(witness.end)
        witness.start()
        for n in n1, n2:
            witness.serve(n)
        wait_until(lambda: has_vote_of_device(n1), "the device votes", 60, 0.2)
        n2.stop_fs(signal.SIGKILL)
        Path(n1.pve, "lease").write_text("n1")
        n2.start_fs()
        wait_until(n2.is_writable, "n2 is back", 60)
        self.assertEqual(Path(n2.pve, "lease").read_text(), "n1")


if __name__ == "__main__":
    main(namespace=True)
