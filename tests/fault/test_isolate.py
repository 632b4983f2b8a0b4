#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm separate isolate with real Corosync and clusterfs: votes, keys, both trees, and crashes inside its steps."""
import json
import os
import pathlib
import re
import tarfile

from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.cluster.leaving import KEYS, OURS, LeavingTest, kill_at
from tests.lib.cluster.separating import PATIENCE, SeparateTest

CEPH_ADMIN = "etc/pve/priv/ceph.client.admin.keyring"
WAY_OUT = re.findall(r'{ "(isolate\.[a-z-]+)"', pathlib.Path(REPO, "storaged/modules/separate/isolate/leave.c").read_text())
ON_NODE = ["isolate.kept", *WAY_OUT, "isolate.node-cleaned", "isolate.identity", "rotate.node-key.announced", "rotate.node-key.switched"]


class Isolate(LeavingTest, SeparateTest):
    def prepare(self, device=False):
        self.begin(device)
        self.first.path("etc/pve/firewall").mkdir()
        self.first.path(CEPH_ADMIN).write_text("key")
        for n in self.nodes:
            self.first.path(f"etc/pve/firewall/{100 + n.id}.fw").write_text("[RULES]")
            self.define(100 + n.id, "name: guest\n", n)
            self.first.d.pvesm("fence-device", "add", n.name, "--agent", f"fence_missing{n.id}")
        self.first.path("etc/pve/priv/authorized_keys").write_text("".join(f"key root@{n.name}\n" for n in self.nodes) + "key ann@desk\n")
        self.add_guest(100 + self.node.id)
        for phase in "prepare", "move", "detach":
            self.separate(phase)
        self.revoke()
        self.separate("verify")
        self.assertTrue(list(self.node.path(OURS).glob("marks/*")))
        self.kept, self.old_identity = self.keep_keys(self.node), self.identity(self.node)

    def votes(self):
        keys = self.first.run("corosync-quorumtool", "-s").out
        return [int(re.search(name + r":\s+(\d+)", keys)[1]) for name in ("Expected votes", "Total votes")]

    def check_both_sides(self):
        self.check_separated()
        self.assertEqual(list(self.node.path(OURS).glob("marks/*")), [])
        self.assertEqual([len(n.d.get("/cluster/ha/fence-devices")) for n in (self.first, self.node)], [len(self.rest), 0])
        self.wait_renewed(self.rest)
        self.assertEqual(self.votes(), [len(self.rest)] * 2)
        self.assertEqual(self.identity(self.first), self.old_identity)
        self.assertNotIn(self.identity(self.node), ("", self.old_identity))
        self.assertFalse(self.old_keys & {self.node.path(key).read_bytes() for key in KEYS[1:]})
        self.assertEqual([n.path(CEPH_ADMIN).exists() for n in (self.first, self.node)], [True, False])
        self.assertFalse(self.first.path(f"{OURS}/running/{self.node.name}.json").exists())
        for side in self.rest, [self.node]:
            self.assertEqual(sorted(os.listdir(side[0].path("etc/pve/firewall"))), [f"{100 + n.id}.fw" for n in side])
            self.assertEqual(sorted(os.listdir(side[0].path("etc/pve/nodes"))), [n.name for n in side])
            self.assertEqual(side[0].path("etc/pve/priv/authorized_keys").read_text().split()[1::2],
                             [f"root@{n.name}" for n in side] + ["ann@desk"])
            with tarfile.open(side[0].path(f"var/lib/storaged/backup/before-separating-{self.node.name}.tar.gz")) as archive:
                self.assertEqual(sum("/qemu-server/" in name for name in archive.getnames()), len(self.nodes))
                self.assertNotRegex(" ".join(archive.getnames()), r"priv/|\.key")
                self.assertEqual(os.stat(archive.name).st_mode & 0o777, 0o600)
        self.node.power_off()
        self.node.boot()
        self.assertTrue(self.node.is_writable())
        self.assertEqual((self.node.is_active("corosync"), self.node.enabled, self.node.masked), (False, {"clusterfs"}, set()))
        self.assertEqual(os.listdir(self.node.path("etc/corosync")) + os.listdir(self.node.path("var/lib/corosync")), [])

    def whole_way(self, device=False):
        self.prepare(device)
        with self.undisturbed(self.rest):
            self.separate("isolate")
        self.check_both_sides()
        self.check_comeback(self.node, self.kept, self.rest)

    def check_never_half(self):
        """After a boot, before storaged runs: its tree is its own only if it is out of the ring."""
        if self.node.is_active("clusterfs") and "cluster" not in json.loads(self.node.path("etc/pve/.members").read_text()):
            self.assertFalse(self.node.is_active("corosync"))
        elif not self.node.is_active("corosync"):
            self.assertFalse(self.node.is_writable())

    def crash_node(self, cuts_power):
        self.prepare()
        self.restart(self.node, kill_at(ON_NODE[0]))
        self.wait_cluster(self.nodes)
        upid = self.first.d.post(self.url + "/isolate", confirm=self.node.name)
        for point, following in zip(ON_NODE, [*ON_NODE[1:], None]):
            wait_until(lambda: not self.node.d.is_running(), f"the node reaches {point}", PATIENCE, 0.05)
            self.assertEqual(self.node.d.process.returncode, -9)
            self.node.d.kill()
            if cuts_power:
                self.node.power_off()
                self.node.start_services()
            self.check_never_half()
            self.node.start(env=kill_at(following) if following else None, ready=not following)
        self.assertEqual(self.first.d.wait_task(upid, PATIENCE)["exitstatus"], "OK")
        self.check_both_sides()
        print(f"      {len(ON_NODE)} crashes")

    def crash_first(self, point, members):
        self.restart(self.first, kill_at(point))
        self.wait_cluster(members)
        self.assertNotEqual(self.separate("isolate", check=False).rc, 0)
        self.first.d.wait_dead()


class Two(Isolate):
    n_nodes = 2

    def test_two_nodes(self):
        self.whole_way()

    def test_node_keeps_only_the_ceph_keys_of_its_own_storages(self):
        self.prepare()
        for user, node in ("vms", "n1"), ("own", "n2"):
            self.first.d.pvesm("add", "rbd", user, "--username", user, "--nodes", node, "--disable", "1")
            self.first.path(f"etc/pve/priv/ceph.client.{user}.keyring").write_text("key")
        self.separate("isolate")
        wait_until(lambda: self.status(self.node)["state"] == "done", "the node has run its steps", PATIENCE, 0.1)
        self.assertEqual([path.name for path in self.node.path("etc/pve/priv").glob("*.keyring")], ["ceph.client.own.keyring"])
        self.assertTrue(self.first.path("etc/pve/priv/ceph.client.vms.keyring").exists())

    def test_a_record_that_appears_while_its_directory_is_removed(self):
        """The stand-in for rm fails once, as the real one does when storaged has just published a record again."""
        self.prepare()
        rm = self.node.path("racing/rm")
        rm.parent.mkdir()
        rm.write_text(f'#!/bin/sh\ncase "$*" in */storaged/fencing) mkdir {rm}.failed && exit 1 ;; esac\nexec /bin/rm "$@"\n')
        rm.chmod(0o755)
        self.restart(self.node, {"PATH": f"{rm.parent}:{os.environ['PATH']}"})
        self.wait_cluster(self.nodes)
        self.separate("isolate")
        self.check_both_sides()
        self.assertTrue(os.path.exists(f"{rm}.failed"))

    def test_two_nodes_with_a_device(self):
        self.whole_way(device=True)

    def test_node_is_killed_at_each_point(self):
        self.crash_node(cuts_power=False)

    def test_node_loses_power_at_each_point(self):
        self.crash_node(cuts_power=True)

    def test_cluster_is_killed_at_each_point(self):
        self.prepare(device=True)
        for point in "device-removed", "vote-taken", "announced":
            self.crash_first("isolate." + point, self.nodes)
        for point in "removed", "cluster-cleaned":
            self.crash_first("isolate." + point, self.rest)
        self.restart(self.first)
        self.wait_cluster(self.rest)
        self.separate("isolate")
        self.check_both_sides()

    def fail_to_leave(self):
        self.restart(self.node, {"STORAGED_FAULTS": "isolate.unmasked=error:5@1"})
        self.crash_first("isolate.announced", self.nodes)
        self.restart(self.first)
        wait_until(lambda: self.status(self.node)["state"] == "failed", "the node's step has failed", PATIENCE, 0.1)
        self.wait_cluster(self.rest)

    def test_node_rejoins_and_gets_vote_and_device_back(self):
        self.prepare(device=True)
        self.fail_to_leave()
        self.refuses("abort", "can't be undone")
        self.node.path("etc/pve/written-alone").write_text("x")
        self.separate("abort", on=self.node)
        self.wait_cluster(self.nodes)
        self.grant(self.node)
        self.separate("abort")
        self.check_undone()
        wait_until(lambda: self.votes() == [3, 3], "both nodes and the device vote", PATIENCE, 0.2)
        self.assertEqual([n.path("etc/pve/written-alone").exists() for n in self.nodes], [False, False])
        self.assertEqual((self.node.enabled, self.node.masked), (self.first.enabled, set()))

    def test_node_joins_again_before_its_last_step(self):
        self.prepare()
        self.first.path(OURS + "fencing/state.json").write_text('{"version": 1, "nodes": {"n2": {"state": "separated", "storages": {}}}}')
        self.cli_refused(self.first.d.pvesm("unfence", "n2", check=False), text="is being separated")
        self.restart(self.node, {"STORAGED_FAULTS": "separate.node-storages.before=error:5"})
        self.wait_cluster(self.nodes)
        self.separate("isolate")
        wait_until(lambda: self.status(self.node)["state"] == "failed", "the node's step has failed", PATIENCE, 0.1)
        self.cli_refused(self.first.d.pvesm("unfence", "n2", check=False), text="cut off by a separation")
        journal, disk = self.node.path("var/lib/storaged/separate.json"), self.disk(102)
        unfinished = journal.read_text()
        self.conf(102).unlink()
        self.wait_renewed(self.rest)
        self.first.d.pvesm("add", "dir", "solo", "--path", "/mnt/pve/other", "--nodes", "n2")
        self.pvecm_refused(self.node, f"add --token {self.first.token()}", "would lose storage 'solo'")
        self.first.d.pvesm("remove", "solo")
        self.first.d.pvesm("add", "dir", "solo", "--path", "/mnt/pve/solo", "--nodes", "n2")
        self.node.pvecm("add", "--token", self.first.token())
        self.assertEqual((journal.exists(), self.node.d.volids("solo")), (False, [disk]))
        self.first.d.pvesm("unfence", "n2")
        journal.write_text(unfinished)  # as after a join by Proxmox VE
        self.restart(self.node)
        wait_until(lambda: json.loads(journal.read_text())["state"] == "done", "the node has run its step", PATIENCE, 0.1)
        self.assertEqual(self.storages(self.node), {"sh": None, "solo": "n2"})

    def test_removed_node_cannot_rejoin(self):
        self.prepare()
        self.fail_to_leave()
        self.separate("isolate")
        self.cli_refused(self.separate("abort", on=self.node, check=False), text="runs alone again")
        self.separate("isolate", on=self.node)
        self.check_both_sides()


class Three(Isolate):
    def test_three_nodes(self):
        self.whole_way()

    def test_three_nodes_with_a_device(self):
        self.whole_way(device=True)


if __name__ == "__main__":
    main(namespace=True)
