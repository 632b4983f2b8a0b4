#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvecm on fresh machines, with real Corosync and clusterfs. Crashes are in tests/fault/test_join.py."""
import hashlib
import os
import time
import unittest

from tests.lib.api import openapi
from tests.lib.api.logins import SANDBOX
from tests.lib.base.harness import BUILD, DaemonTest, main, run, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.machines import DEBIAN_CONF, MachinesTest, writing
from tests.lib.releases.release import previous_release, too_old_release

# As Proxmox VE writes it.
CREATED = """logging {
  debug: off
  to_syslog: yes
}

nodelist {
  node {
    name: n1
    nodeid: 1
    quorum_votes: 1
    ring0_addr: 10.77.0.1
  }
}

quorum {
  provider: corosync_votequorum
}

totem {
  cluster_name: depot
  config_version: 1
  interface {
    linknumber: 0
  }
  ip_version: ipv4-6
  link_mode: passive
  secauth: on
  token_coefficient: 125
  version: 2
}

"""


class WithoutServices(DaemonTest):
    def pvecm(self, *args):
        return run(f"{BUILD}/pvecm", *args, env=self.d.env, check=False)

    def test_invalid_parameters_change_nothing(self):
        before = self.state()
        for args, text in ((("create", "a b"), "invalid cluster name"), (("create", "a" * 16), "clustername"),
                           (("create", "a", "-link0", "x}"), "invalid link"), (("create", "a", "--link7", "x,priority=256"), "invalid priority"),
                           (("create", "a", "--votes", "0"), "votes"), (("add",), "--token"), (("add", "--token", "e30="), "invalid token"),
                           (("addnode", "a.b"), "invalid node name"), (("expected", "0"), "expected"), (("link", "remove", "8"), "link")):
            self.cli_refused(self.pvecm(*args), 2, text)
        self.assertEqual(self.state(), before)

    def test_single_node_has_no_cluster(self):
        self.assertEqual(self.pvecm("apiver").out, "1\n")
        self.cli_refused(self.pvecm("status"), 255, "not in a cluster")
        self.cli_refused(self.pvecm("status"), 255, "is this node part of a cluster?")
        self.cli_refused(self.pvecm("token"), 255, "service-control")
        self.refused(self.d.request("GET", "/cluster/config/join"), 424)
        run("install", "-D", "/dev/null", f"{self.root}/usr/bin/pmxcfs")
        self.cli_refused(self.pvecm("token"), 255, "Proxmox VE manages")
        self.assertIn("Proxmox VE manages", self.fails(self.d.request("POST", "/nodes/n1/keys", {"action": "install", "key": "a" * 256})))

    def test_keygen_never_replaces_a_key(self):
        path = f"{self.tmp}/new/key"
        self.assertEqual(self.pvecm("keygen", path).rc, 0)
        self.assertEqual((os.path.getsize(path), os.stat(path).st_mode & 0o777), (256, 0o400))
        self.cli_refused(self.pvecm("keygen", path), 255, "exists")


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Growing(MachinesTest):
    def setUp(self):
        super().setUp()
        for n in self.nodes:
            openapi.watch(n.boot(wrapper=SANDBOX))
            n.d.add_dir(f"of-{n.name}")

    def test_one_to_three_nodes(self):
        n1, n2, n3 = self.nodes
        self.pvecm_refused(n1, "create depot --link0 10.77.0.2", "not a network address of node 'n1'")
        with n1.lockspace(n1):
            self.pvecm_refused(n1, "create depot", "DLM lockspace 'lvm_san'")
        former_key = n2.path("var/lib/storaged/corosync-key.new")  # of a renewal in a former cluster
        former_key.write_text("a" * 256)
        n1.pvecm("create", "depot")
        self.assertEqual(n1.path("etc/pve/corosync.conf").read_text(), CREATED)
        self.pvecm_refused(n1, "create depot", "already in a cluster")
        token, fingerprint = n1.token(), n1.d.get("/cluster/config/join")["nodelist"][0]["pve_fp"]
        self.pvecm_refused(n2, f"add --token {token} --link1 {n2.ip2}", "the cluster has a link 0")
        self.pvecm_refused(n2, f"add --token {token} --nodeid 1", "same nodeid")
        n2.run("ip", "addr", "add", "fd00::2/64", "dev", "eth0", "nodad")
        self.pvecm_refused(n2, f"add --token {token} --link0 fd00::2", "different IP families")
        self.pvecm_refused(n2, f"add --token {token} --fingerprint 00", "nothing was sent")
        n1.set_password("right")
        with writing(n1):
            report = n2.d.pvesm("cluster", "join", "--token", token, "--human", timeout=400).out
            self.assertRegex(report, r"(?s)\nn1 +online -\nn2 +online -\n.*info HA_TOO_FEW_VOTES: ")
            self.assertNotIn("ALARMS_REACH_NOBODY", report)  # it prevents neither a start nor a failover
            self.assertFalse(former_key.exists())
            self.assertNotEqual(n1.path(n1.authkey).read_bytes(), b"a" * 256)
            self.pvecm_refused(n3, f"add --token {token}", "unknown, used or expired")
            piped = n3.pvecm("add", "n1", stdin=b"right\nyes\n")
            self.assertIn(fingerprint, piped.err)
            self.assertNotIn("Storages", piped.out)
        for n in self.nodes:
            wait_until(lambda n=n: n.storages() == ["local", "of-n1"], f"{n.name} has the cluster's storages")
            self.assertEqual(n.enabled, {"corosync", "clusterfs"})
            self.assertEqual(n.path(n.authkey).read_bytes(), n1.path(n1.authkey).read_bytes())
            self.assertEqual(n.d.get("/cluster/conflicts"), [])
        self.assertRegex(n3.pvecm("status").out, r"(?s)^Cluster information\n-+\nName: {13}depot\nConfig Version:   5\nTransport: +knet\n"
                                                 r"Secure auth: +on\n\nQuorum information.*Total votes: +3\n.*0x00000003 +1 10.77.0.3 \(local\)")
        self.assertRegex(n3.pvecm("nodes").out, r" 2 +1 n2\n")
        self.assertEqual([(r["node"], r["quorum_votes"]) for r in n3.d.get("/cluster/config/nodes")], [(n.name, "1") for n in self.nodes])
        self.assertEqual(n3.d.get("/cluster/config/totem")["interface"], {"0": {"linknumber": "0"}})
        self.assertEqual(n3.d.get("/cluster/config/join")["config_digest"], hashlib.sha1(n3.path(n3.conf).read_bytes()).hexdigest())
        with n1.lockspace(n1, n3):
            self.pvecm_refused(n1, "delnode n3", "node 'n3' is in the DLM lockspace")
        n3.d.add_dir("late", shared=1)
        n3.d.pvesm("activate", n3.d.alloc("late"))
        self.pvecm_refused(n1, "delnode n3", "is active there")
        wait_until(lambda: "late" in n1.storages(), "n1 follows the cluster's changes")

    def test_refused_and_failed_joins_leave_the_node_as_it_was(self):
        n1, n2, n3 = self.nodes
        n1.path("etc/pve/link").symlink_to("storage.cfg")
        self.pvecm_refused(n1, "create depot", "etc/pve/link elsewhere")
        n1.path("etc/pve/link").unlink()
        n1.path("etc/hosts").write_text("127.0.1.1 n1\n")  # as on Debian
        self.pvecm_refused(n1, "create depot", "--link0 with one of: 10.77.0.1, 10.78.0.1")
        n1.run("ip", "addr", "del", f"{n1.ip2}/24", "dev", "eth0")
        n1.pvecm("create", "depot")
        n1.set_password("right")
        self.pvecm_refused(n2, "add n1", "status 401", stdin=b"wrong\nyes\n")
        self.pvecm_refused(n2, "add n1", "not confirmed", stdin=b"right\nno\n")
        before, token = int(time.time()), n1.token()
        stored, = n1.path("etc/pve/priv/storaged/join-tokens").iterdir()
        self.assertTrue(before <= int(stored.read_text()) - 900 <= time.time())
        stored.write_text(str(before))
        self.pvecm_refused(n2, f"add --token {token}", "expired")
        self.pvecm_refused(n2, f"add --token {token}", "the join replaces it", cwd=n2.pve)
        disk = n2.d.add_dir("solo") + "/images/100/vm-100-disk-0.raw"
        domain = n2.path("etc/libvirt/qemu/web.xml")
        for folder in domain.parent, n2.path("run/libvirt/qemu"):
            folder.mkdir(parents=True)
        domain.write_text(f"<domain><name>web</name><devices><disk><source file='{disk}'/></disk></devices></domain>")
        self.pvecm_refused(n2, f"add --token {n1.token()}", "would lose storage 'solo'")
        domain.unlink()
        n2.d.alloc("solo", 100)
        self.pvecm_refused(n2, f"add --token {n1.token()}", "would lose storage 'solo'")
        n2.d.pvesm("remove", "solo")
        guest = n2.path("etc/pve/nodes/n2/qemu-server/100.conf")
        run("install", "-D", "/dev/null", guest)
        self.pvecm_refused(n2, f"add --token {n1.token()}", "it has guests")
        self.assertFalse(n2.is_active("clusterfs"))

        with writing(n1):  # n1 is not in the second network
            self.pvecm_refused(n2, f"add --token {n1.token()} --force --timeout 3 --link0 {n2.ip2}", "reaches no member")
        self.assertEqual((guest.exists(), n2.path(n2.conf).read_text(), n2.path(n2.authkey).exists()), (True, DEBIAN_CONF, False))
        n2.d.add_dir("alone")
        self.assertEqual(n2.storages(), ["alone", "local", "of-n2"])
        self.pvecm_refused(n3, f"add --token {n1.token()}", "node 'n2' is offline")
        n2.pvecm("add", "n1", "--use_ssh", "--force", env=n1.as_ssh_server())
        self.assertEqual((guest.exists(), n2.storages()), (False, ["local", "of-n1"]))
        self.pvecm_refused(n2, f"add --token {n1.token()} --force", "already in a cluster")
        self.pvecm_refused(n1, f"addnode n3 --link0 {n2.ip}", "both use the address", rc=2)
        self.pvecm_refused(n1, "addnode n2 --force", "is online")

    def test_removed_and_reinstalled_nodes_join_again(self):
        n1, n2, n3 = self.nodes
        n1.pvecm("create", "depot", "--link0", n1.ip, "--link1", f"{n1.ip2},priority=5")

        def join(n, *args):
            return n.pvecm("add", "--token", n1.token(), "--link0", n.ip, "--link1", n.ip2, *args)

        join(n2)
        join(n3)
        n1.d.pvesm("fence-device", "add", "n3", "--agent", "fence_missing")
        self.pvecm_refused(n1, "delnode n1", "can't remove itself")
        self.pvecm_refused(n1, "delnode n9", "no such node")
        with writing(n1):
            n1.pvecm("delnode", n3.ip2)
        self.assertNotEqual(n1.path(n1.authkey).read_bytes(), n3.path(n3.authkey).read_bytes())
        self.assertFalse(n3.is_writable())
        self.wait_cluster([n1, n2])
        self.pvecm_refused(n3, f"add --token {n1.token()}", "authkey exists")
        record = n1.path("etc/pve/priv/storaged/ha/nodes/n3.json")
        record.parent.mkdir(parents=True)
        record.write_text('{"version": 1, "number": 2, "state": "down", "proof": "confirmed"}')
        self.assertIn("fence device of a former node", join(n3, "--force").out)
        self.assertFalse(record.exists())
        self.assertEqual(n1.d.get("/cluster/ha/fence-devices"), [])

        n2.power_off()
        run("rm", "-r", n2.path("var/lib/storaged"), n2.authkey)
        n2.path(n2.conf).write_text(DEBIAN_CONF)
        n2.enabled = {"corosync"}
        n2.boot()
        self.wait_cluster([n1, n3])
        self.assertRaisesRegex(AssertionError, "already has a node", join, n2)
        join(n2, "--force")
        self.assertEqual([(r["nodeid"], r["quorum_votes"]) for r in n2.d.get("/cluster/config/nodes")], [("1", "1"), ("2", "1"), ("4", "1")])
        key = n2.path("var/lib/storaged/node.key").read_bytes()
        n2.pvecm("updatecerts", "--force")
        self.assertNotEqual(n2.path("var/lib/storaged/node.key").read_bytes(), key)
        self.wait_cluster(self.nodes)
        self.assertIsNone(n1.d.request("DELETE", "/cluster/config/nodes/n3", timeout=300).data)
        n1.pvecm("delnode", "n2")
        self.wait_cluster([n1])


class TwoReleases(MachinesTest):
    # Guarantee: upgrades
    def test_a_node_that_is_older_than_all_members_is_refused(self):
        n1, n2, _ = self.nodes
        n1.boot()
        n2.boot(build=previous_release())
        n1.pvecm("create", "depot")
        token = n1.token()
        self.pvecm_refused(n2, f"add --token {token}", "node 'n2' runs an older release than all members: upgrade storaged")
        self.assertEqual(n1.path("etc/pve/corosync.conf").read_text(), CREATED)
        n2.d.stop()
        n2.start()
        n2.pvecm("add", "--token", token)
        self.wait_cluster([n1, n2])

    def test_a_node_that_is_too_old_neither_joins_nor_is_joined(self):
        n1, n2, n3 = self.nodes
        n1.boot()
        n2.boot(build=too_old_release())
        n3.boot()
        refusal = "runs storaged 0.5.0 or older, which is too old for this cluster: upgrade it to 0.6.0 or newer"
        n1.pvecm("create", "depot")
        self.pvecm_refused(n2, f"add --token {n1.token()}", refusal)
        n2.pvecm("create", "old")
        self.pvecm_refused(n3, f"add --token {n2.token()}", refusal)

    # Guarantee: upgrades
    def test_both_releases_join_while_a_member_has_the_older_one(self):
        n1, n2, n3 = self.nodes
        n1.boot(build=previous_release())
        n2.boot()
        n3.boot(build=previous_release())
        n1.pvecm("create", "depot")
        n2.pvecm("add", "--token", n1.token())
        self.wait_cluster([n1, n2])
        n3.pvecm("add", "--token", n2.token())
        self.wait_cluster(self.nodes)


if __name__ == "__main__":
    main(namespace=True)
