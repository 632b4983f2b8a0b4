#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Fencing where a quorum proves nothing: daemons that hang, and splits with a quorum on both sides."""
import json
import os
import re
import signal
import unittest
from pathlib import Path

from tests.lib.api.monitoring import Inbox
from tests.lib.base.harness import main, needs_program, run, wait_until
from tests.lib.cluster.cluster import ClusterTest, Witness, cluster_is_possible
from tests.lib.guests.qemuguest import QemuGuest, write_conf
from tests.lib.ha.fencecase import FenceCase


class Watchdog(FenceCase):
    has_watchdogs = True

    # Guarantee: one-writer
    def test_it_is_fed_only_while_the_cluster_answers(self):
        self.configure("fencing: auto\nfence-delay: 3600\nwatchdog-timeout: 151\n")
        self.assertIn("at most the 150 seconds", self.n1.d.pvesm("fencing", "list").out)
        self.configure("fencing: auto\nfence-delay: 3600\nwatchdog-timeout: 10\n")
        for process in (self.n3.fs, self.n3.corosync):
            self.wait_fed(self.n3)
            process.send_signal(signal.SIGSTOP)
            try:
                wait_until(lambda: self.starves(self.n3), "n3 starves its watchdog", 60)
                if process is self.n3.corosync:
                    wait_until(lambda: not self.n3.quorate(), "n3 stops claiming a quorum", 60)
            finally:
                process.send_signal(signal.SIGCONT)
        self.wait_fed(self.n3)

    # Guarantee: one-writer
    def test_a_fence_that_failed_is_announced_and_repeated(self):
        self.hook("echo Connection refused >&2; exit 1")
        self.n1.d.pvesm("monitor", "set", "--delay", "0", "--interval", "1")
        inbox = Inbox(self.n1.d, self.tmp)
        self.configure("fencing: auto\nfence-delay: 1\nwatchdog-timeout: 60\n")
        wait_until(lambda: all(self.node_state(n.name)["watchdog"] for n in self.nodes), "all watchdogs are armed", 60)
        self.assertEqual({row["code"] for row in self.n1.d.get("/nodes/n1/doctor") if "the watchdog resets" in row["summary"]}, {"LINK_SHARED"})
        self.n1.wait_unlocked()
        self.n3.stop_network()
        wait_until(lambda: self.node_state()["state"] == "incomplete", "the fence fails", 60)
        wait_until(lambda: "Connection refused" in self.problems(self.n2).get("FENCE_INCOMPLETE", ""), "the doctor says why", 60)
        wait_until(lambda: inbox.events("fence-incomplete:n3") == ["raised"], "an alarm is raised", 90)
        self.hook()
        wait_until(lambda: self.node_state()["state"] == "fenced", "it is repeated", 180, 1)
        self.assertEqual({"NODE_FENCED", "FENCE_INCOMPLETE"} & set(self.problems(self.n1)), {"NODE_FENCED"})
        wait_until(lambda: "ended" in inbox.events("fence-incomplete:n3") and inbox.events("node-fenced:n3"), "the alarms follow", 90)

    def test_a_watchdog_with_nowayout_is_fed_in_manual_mode(self):
        def set_mode(mode):
            self.n1.d.pvesm("fencing", "set", "--mode", mode)
            wait_until(lambda: all(self.node_state(n.name)["watchdog"] == (mode == "auto") for n in self.nodes), f"all nodes follow {mode}", 60)
        for n in self.n1, self.n3:
            Path(n.root, "dev/watchdog").chmod(0o2600)  # see tests/lib/ha/watchdog.c
        self.configure("fence-delay: 3600\nwatchdog-timeout: 10\n")
        set_mode("auto")
        set_mode("manual")
        self.assertEqual([self.starves(self.n2), self.starves(self.n3)], [True, False])
        self.n3.d.stop()
        self.n3.start(env=self.watchdog_env)
        self.wait_fed(self.n3)
        set_mode("auto")
        self.n3.stop_network()
        wait_until(lambda: self.starves(self.n3), "the watchdog is in use again", 60)

    def fed(self, n):
        return Path(n.root, "dev/watchdog").stat().st_size

    def wait_fed(self, n, times=2):
        before = self.fed(n)
        wait_until(lambda: self.fed(n) >= before + times, f"{n.name} feeds its watchdog", 90)

    def starves(self, n):
        before = self.fed(n)
        self.wait_fed(self.n1, 3)
        return self.fed(n) == before


class TwoVotes(FenceCase):
    n_nodes = 2
    has_watchdogs = True

    def test_no_watchdog_would_reset_the_survivor(self):
        self.assertNotIn("FENCING_TWO_VOTES", self.problems(self.n1))
        self.configure("fencing: auto\nfence-delay: 3600\n")
        wait_until(lambda: "FENCING_TWO_VOTES" in self.problems(self.n1), "n1 has read the option", 60)
        self.assertNotIn("is armed", self.n1.d.log)
        self.assertFalse(self.node_state("n1")["watchdog"])


class Split(FenceCase):
    arguments = ("--gone-after", "10")

    def split(self, *nodes, isolated="on"):
        """Isolated ports of a bridge reach the server, but not each other."""
        for n in nodes:
            run("bridge", "link", "set", "dev", n.link, "isolated", isolated)

    def hold_volume(self, n):
        self.define(f"dir: plain\n\tpath {self.tmp}/plain\n\tcontent images\n\tshared 1\n\n" + self.config, "plain")
        volume = n.d.alloc("plain")
        n.d.pvesm("activate", volume)
        self.n1.wait_unlocked()
        return volume


class TwoNodes(Split):
    n_nodes = 2
    quorum = "    two_node: 1"
    has_watchdogs = True

    # Guarantee: one-writer
    def test_the_storage_decides_between_two_quorums(self):
        n1, n2 = self.nodes
        self.hook(on=n1)
        self.hook(on=n2)
        self.configure("fencing: auto\nfence-delay: 1\nwatchdog-timeout: 10\n")
        self.assertRegex(n1.d.pvesm("fencing", "list").out, "Fencing: manual\n.* with two_node in")
        volume = self.hold_volume(n2)
        self.split(n1, n2)
        for n in self.nodes:
            wait_until(lambda n=n: n.online() == [n.name] and n.quorate() and n.is_writable(), f"{n.name} has a quorum of its own", 60)
        self.assertLessEqual({"NO_MAJORITY", "FENCING_NOT_AUTOMATIC"}, set(self.problems(n1)))
        self.denied("may be running with a quorum of its own (two_node)", "activate", volume, "--force", "--dead-node", "n2")
        self.denied("power it off and remove it with `pvecm delnode --force`", "fence", "n2")
        self.denied("sx: fenced by export hook", "fence", "n2")
        self.denied("may be fenced itself", "fence", "n1", on=n2)
        self.denied("may be fenced itself", "unfence", "n1", "--force", on=n2)
        self.assertEqual(self.writers(), ["n1"])

        for i in range(100):  # the side with more changes wins
            Path(n2.pve, "notes").write_text(str(i))
        self.split(n1, n2, isolated="off")
        wait_until(Path(n1.pve, "notes").exists, "n1 takes the files of n2", 60)
        wait_until(lambda: self.node_state("n2", on=n2)["state"] == "incomplete", "n2 learns that it is fenced", 60)
        self.assertEqual((self.writers(), Path(n1.root, "dev/watchdog").stat().st_size), (["n1"], 0))

    def manage(self, storage):
        """On a managed storage, storaged relies on the leases, and does not ask the missing node about its guests."""
        record = Path(self.n1.pve, "priv/storaged/managed", storage)
        record.parent.mkdir(parents=True, exist_ok=True)
        record.touch()

    # Guarantee: one-writer
    def test_a_lone_node_takes_no_new_lease_without_proof(self):
        n1, n2 = self.nodes
        Path(n1.pve, "corosync.conf").write_text(Path(n1.conf).read_text())
        run("install", "-D", "/bin/true", n1.root + "/etc/storaged/service-control")
        held = self.hold_volume(n1)
        self.manage("plain")
        n1.d.add_dir("own", self.tmp + "/own", nodes="n1")
        disks = {n: n1.d.alloc("plain", vmid) for n, vmid in ((n1, 101), (n2, 102))}
        unused, local = n1.d.alloc("plain", 103), n1.d.alloc("own", 104)
        for n, vmid in (n1, 101), (n2, 102):
            write_conf(n1.pve, vmid, f"scsi0: {disks[n]}\n", node=n.name)
        n1.wait_unlocked()
        self.split(n1, n2)
        for n in self.nodes:
            wait_until(lambda n=n: n.online() == [n.name] and n.quorate() and n.is_writable(), f"{n.name} has a quorum of its own", 60)
        for n, other in (n1, n2), (n2, n1):
            for volume in *disks.values(), unused:
                self.denied(f"node '{other.name}' may be running with a quorum of its own, and could activate volume '{volume}', too: "
                            "make sure that the missing nodes are off, then run `pvecm expected 1`", "activate", volume, on=n)
        for volume in held, local:
            n1.d.pvesm("activate", volume)
        n1.d.pvesm("cluster", "expected", 1)
        for volume in *disks.values(), unused:
            n1.d.pvesm("activate", volume)

    # Guarantee: one-writer
    def test_after_a_clean_stop_only_the_survivor_moves_disks_and_takes_unused_volumes(self):
        n1, n2 = self.nodes
        self.hold_volume(n1)
        n1.d.add_dir("other", self.tmp + "/other", shared=1)
        unused, disk = (n1.d.alloc("plain", vmid) for vmid in (101, 102))
        n1.wait_unlocked()
        n2.d.stop()
        self.split(n1, n2)
        n2.start(*self.arguments)
        for n in self.nodes:
            wait_until(lambda n=n: n.online() == [n.name] and n.quorate() and n.is_writable(), f"{n.name} has a quorum of its own", 60)
        for words in ("activate", unused), ("move", disk, "other"):
            self.denied("`pvecm expected 1`", *words, on=n2)
            n1.d.pvesm(*words)

    # Guarantee: one-writer
    def test_after_a_clean_stop_the_survivor_takes_the_disks_of_a_node_unless_that_runs_0_6_0(self):
        n1, n2 = self.nodes
        self.hold_volume(n1)
        self.manage("plain")
        disks = [n1.d.alloc("plain", vmid) for vmid in (101, 102)]
        for vmid, disk in enumerate(disks, 101):
            write_conf(n1.pve, vmid, f"scsi0: {disk}\n", node="n2")
        n1.wait_unlocked()
        n2.d.stop()
        self.split(n1, n2)
        n2.start(*self.arguments)
        for n in self.nodes:
            wait_until(lambda n=n: n.online() == [n.name] and n.quorate() and n.is_writable(), f"{n.name} has a quorum of its own", 60)
        self.denied("`pvecm expected 1`", "activate", disks[0], on=n2)
        n1.d.pvesm("activate", disks[0])
        record = Path(n1.pve, "priv/storaged/fencing/node-n2.json")
        record.write_text(json.dumps(json.loads(record.read_text()) | {"release": "0.6.0"}))
        n1.d.stop()
        n1.start(*self.arguments)
        wait_until(n1.quorate, "n1 is back")
        self.denied("is a disk of guest 102 on node 'n2'", "activate", disks[1])

    def test_no_side_switches_a_guest_to_another_volume(self):
        """The other side's cluster directory may be the one that is kept, and has the old volume."""
        n1, n2 = self.nodes
        Path(n1.pve, "corosync.conf").write_text(Path(n1.conf).read_text())
        run("install", "-D", "/bin/true", n1.root + "/etc/storaged/service-control")
        self.hold_volume(n1)
        n1.d.add_dir("other", self.tmp + "/other", shared=1)
        stopped, running = (n1.d.alloc("plain", vmid, size="8192", format="raw") for vmid in (101, 102))
        confs = {volume: Path(write_conf(n1.pve, vmid, f"virtio0: {volume}\n", node="n1")) for vmid, volume in ((101, stopped), (102, running))}
        for volume in confs:
            Path(n1.d.path(volume)).write_bytes(b"x" * (8 << 20))
        QemuGuest(self, n1.d, 102, [n1.d.path(running)], more=["-S"])
        moves = [n1.d.post(n1.d.at("plain", f"/content/{volume}/move"), target_storage="other", bwlimit=16) for volume in confs]
        wait_until(lambda: len(list(Path(self.tmp, "other/images").glob("*/*"))) >= 2, "both copies have begun")
        n1.wait_unlocked()
        self.split(n1, n2)
        wait_until(lambda: n1.online() == ["n1"] and n1.quorate() and n1.is_writable(), "n1 has a quorum of its own", 60)

        refusal = "node 'n2' may be running with a quorum of its own, and could undo this change"
        for upid in moves:
            n1.d.pvesm("task", "limit", upid, "0")
            self.assertIn(refusal, n1.d.wait_task(upid)["exitstatus"])
        for words in ("move", stopped, "other"), ("move", running, "other"), ("rename", stopped, "--name", "vm-101-disk-7.raw"):
            self.denied(refusal, *words, on=n1)
        with self.subTest("a fenced node can still win the merge of the cluster directory"):
            record = Path(n1.pve, "priv/storaged/fencing/state.json")
            rows = {storage: {"fenced": 1, "method": "export hook", "proof": "refused", "params": {}} for storage in ("plain", "other")}
            record.write_text(json.dumps({"version": 1, "nodes": {"n2": {"state": "fenced", "boot": "b", "storages": rows}}}))
            self.assertEqual(n1.d.get("/cluster/fence")["nodes"][1]["state"], "fenced")
            self.denied(refusal, "move", stopped, "other", on=n1)
            record.unlink()
        for volume, conf in confs.items():
            self.assertIn(volume, conf.read_text())
        n1.d.pvesm("cluster", "expected", 1)
        for volume, conf in confs.items():
            n1.d.pvesm("move", volume, "other")
            self.assertIn("other:", conf.read_text())

    def test_on_proxmox_ve_the_administrator_vouches_for_a_node_that_is_off(self):
        n1, n2 = self.nodes
        volume = self.hold_volume(n2)
        n1.d.stop()
        Path(n1.root, "usr/bin").mkdir(parents=True, exist_ok=True)
        Path(n1.root, "usr/bin/pveversion").touch()
        n1.start(*self.arguments)
        vouch = "activate", volume, "--force", "--dead-node", "n2"
        wait_until(lambda: "is an online member" in n1.d.pvesm(*vouch, check=False).err, "a node that runs is not dead")
        n1.wait_unlocked()
        self.split(n1, n2)
        wait_until(lambda: n1.online() == ["n1"] and n1.quorate() and n1.is_writable(), "n1 has a quorum of its own", 60)
        self.denied(" ".join(vouch), "activate", volume, "--force")
        n1.d.pvesm(*vouch)

    def test_the_last_node_unfences_itself(self):
        n1, n2 = self.nodes
        self.hook(on=n1)
        self.hook(on=n2)
        n1.d.pvesm("fence", "n2")
        rescue = ("unfence", "n2", "--force", "--dead-node", "n1")
        self.denied("run this on another node", *rescue, on=n2)
        self.reboot(n2)
        n1.wait_unlocked()
        n1.lose_power()
        wait_until(lambda: n2.online() == ["n2"] and n2.is_writable(), "n2 is alone", 60)
        for words in (("fence", "n1"), rescue[:3]):
            self.denied("run `pvesm unfence n2 --force --dead-node n1`", *words, on=n2)
        self.configure("fence-delay: 1\n", on=n2)
        n2.d.pvesm(*rescue)
        self.assertRegex(n2.d.pvesm("fence", "n1").out, "(?s)waiting 1 s, in case node n1 fences first.*n2 writes")

    def test_the_last_node_has_no_record_of_its_fence(self):
        n1, n2 = self.nodes
        rescue = ("unfence", "n1", "--force", "--dead-node", "n2")
        self.hook(on=n2)
        self.configure("fence-delay: 1\n")
        self.denied("is this node", *rescue)
        self.split(n1, n2)
        for n in self.nodes:
            wait_until(lambda n=n: n.online() == [n.name] and n.quorate() and n.is_writable(), f"{n.name} has a quorum of its own", 60)
        self.assertIn("nothing was changed", n1.d.pvesm(*rescue).out)
        n2.d.pvesm("fence", "n1")
        n2.lose_power()
        self.denied("run `pvesm unfence n1 --force`", "fence", "n2")
        self.denied("run `pvesm unfence n1 --force --dead-node n2`", *rescue[:3])
        for _ in range(2):
            self.denied("reboot it first", *rescue)
        self.reboot(n1)
        self.denied("check the storage and this node's hook", *rescue)
        self.hook()
        n1.d.pvesm(*rescue)
        self.assertRegex(n1.d.pvesm("fence", "n2").out, "sx: fenced by export hook: .*n1 writes")

    def test_unfence_ends_a_fence_whose_record_is_lost(self):
        self.hook()
        self.n1.d.pvesm("fence", "n2")
        Path(self.n1.pve, "priv/storaged/fencing/state.json").unlink()
        self.hook("exit 1")
        self.denied("still refuse node 'n2'", "unfence", "n2", "--force")
        self.hook()
        self.assertIn("sx: no fence is left", self.n1.d.pvesm("unfence", "n2", "--force").out)
        self.assertEqual(self.writers(), ["n1", "n2"])

    def test_unfence_after_a_rescue_was_refused(self):
        n1, n2 = self.nodes
        self.hook()
        self.split(n1, n2)
        for n in self.nodes:
            wait_until(lambda n=n: n.online() == [n.name] and n.quorate() and n.is_writable(), f"{n.name} has a quorum of its own", 60)
        n1.d.pvesm("fence", "n2")
        self.denied("reboot it first", "unfence", "n2", "--force", "--dead-node", "n1", on=n2)
        for i in range(100):  # the side with more changes wins
            Path(n2.pve, "notes").write_text(str(i))
        self.split(n1, n2, isolated="off")
        wait_until(Path(n1.pve, "notes").exists, "n1 takes the files of n2", 60)
        self.reboot(n2)
        self.hook("exit 1")
        self.denied("sx: NOT UNFENCED", "unfence", "n2")
        self.hook()
        n1.d.pvesm("unfence", "n2")
        self.assertEqual((self.writers(), self.node_state("n2")["state"]), (["n1", "n2"], "unfenced"))


class FormerMember(FenceCase):
    def test_it_can_still_be_fenced(self):
        self.hook()
        self.n1.wait_unlocked()
        self.n3.lose_power()
        Path(self.n1.pve, "priv/storaged/removed-nodes").write_text("3 1 n3\n")
        for n in (self.n1, self.n2):
            Path(n.conf).write_text(re.sub(r"node \{[^}]*name: n3[^}]*\}", "", Path(n.conf).read_text()))
        wait_until(lambda: self.n1.online() == ["n1", "n2"] and self.n1.is_writable(), "n3 is out", 60)
        run(*self.n1.in_network(), "corosync-cfgtool", "-R")
        wait_until(lambda: len(self.n1.d.get("/nodes")) == 2, "n3 is no member", 60)
        self.assertRegex(self.n1.d.pvesm("fence", "n3").out, "sx: fenced by export hook: .* 10.77.0.3;")
        self.n1.d.pvesm("unfence", "n3", "--force")


class LoweredVotes(Split):
    # Guarantee: one-writer
    def test_a_minority_takes_nothing_over(self):
        volume = self.hold_volume(self.n1)
        self.n3.stop_network()
        wait_until(lambda: not self.n3.quorate(), "n3 has no quorum", 60)
        run(*self.n3.in_network(), "corosync-quorumtool", "-e", "1", check=False)
        wait_until(lambda: self.n3.quorate() and self.n3.is_writable(), "n3 has a quorum of its own", 60)
        self.denied("this side has no majority", "activate", volume, "--force", on=self.n3)

    def test_the_advice_names_all_lost_nodes(self):
        self.hook()
        self.n1.d.pvesm("fence", "n3")
        self.n3.wait_unlocked()
        self.n3.stop_network()
        wait_until(lambda: not self.n3.quorate(), "n3 has no quorum", 60)
        run(*self.n3.in_network(), "corosync-quorumtool", "-e", "1", check=False)
        wait_until(lambda: self.n3.quorate() and self.n3.is_writable(), "n3 has a quorum of its own", 60)
        self.denied("--force --dead-node n1,n2`", "unfence", "n3", "--force", "--dead-node", "n1", on=self.n3)


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class Options(ClusterTest):
    together = False

    # Guarantee: one-writer
    def test_each_option_that_allows_two_quorums_is_recognized(self):
        n1 = self.nodes[0]
        plain = Path(n1.conf).read_text()
        Path(self.shared, "cluster.cfg").write_text("fencing: auto\n")
        n1.start()
        for line in ("last_man_standing: 1", "expected_votes: 1", "allow_downscale: 1", "expected_votes: 3"):
            Path(n1.conf).write_text(plain.replace("votequorum\n", f"votequorum\n    {line}\n"))
            n1.start_corosync()
            text = "Fencing: auto" if line.endswith("3") else f"with {line.partition(':')[0]} in corosync.conf"
            wait_until(lambda text=text: text in n1.d.pvesm("fencing", "list").out, line, 60)
            self.assertEqual("QUORUM_ON_BOTH_SIDES" in n1.d.pvesm("doctor", "--output-format", "json", check=False).out, not line.endswith("3"))
            n1.kill_corosync()


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
@needs_program("corosync-qnetd")
class QuorumDevice(ClusterTest):
    n_nodes = 2
    quorum = Witness.CONF

    def test_its_vote_makes_a_majority(self):
        n1, n2 = self.nodes
        witness = Witness(self)
        self.addCleanup(witness.end)
        witness.start()
        self.start_all("--gone-after", "3")
        for n in self.nodes:
            witness.serve(n)
            wait_until(lambda n=n: re.search(r"Total votes: +3", run("ip", "netns", "exec", n.netns, "corosync-quorumtool", check=False).out),
                       f"the device votes on {n.name}", 60)
        os.mkdir(self.tmp + "/pool")
        n2.d.post("/storage", type="dir", storage="pool", path=self.tmp + "/pool", shared=1, force=1)
        volume = n2.d.alloc("pool")
        n2.d.pvesm("activate", volume)
        witness.leave(n2)
        n2.kill_corosync()
        wait_until(lambda: n1.d.pvesm("activate", volume, "--force", check=False).rc == 0, "n1 takes the volume over", 90, 0.5)


if __name__ == "__main__":
    main(namespace=True)
