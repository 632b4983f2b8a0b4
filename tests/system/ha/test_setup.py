#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The setups in which high availability is refused, and what the doctor says of those that arise later."""
import unittest
from pathlib import Path

from tests.lab.labkit import ceph
from tests.lib.api import openapi
from tests.lib.base.harness import main, needs_program, run, wait_until
from tests.lib.cluster.cluster import ClusterTest, Witness, cluster_is_possible
from tests.lib.releases.release import too_old_release
from tests.lib.storage.ceph import MONITOR, start_beside_nodes


def touch(node, name):
    path = Path(node.root, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()
    return path


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class SetupCase(ClusterTest):
    def write(self, name, text):
        path = Path(self.shared, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def wait_reachable(self, *nodes):
        self.d = openapi.watch(self.nodes[0].d)
        for n in nodes:
            wait_until(lambda n=n: self.d.request("GET", f"/nodes/{n.name}/clock").status == 200, f"n1 reaches {n.name}", 60)

    def hazards(self):
        return [(row["code"], row.get("object")) for row in self.d.get("/cluster/ha/plan")["problems"]]

    def assert_refused(self, text, *hazards):
        r = self.d.pvesm("ha", "add", "unit:web", check=False)
        self.assertEqual(r.rc, 255, r)
        self.assertIn(text, r.err)
        self.assertEqual(self.hazards(), list(hazards))
        self.assertFalse(Path(self.shared, "ha/resources.cfg").exists())


class ThreeNodes(SetupCase):
    # Guarantee: one-writer
    def test_each_hazard_is_refused_with_its_reason(self):
        _, n2, n3 = self.start_all()
        self.wait_reachable(*self.nodes)
        watchdogs = [touch(n, "dev/watchdog") for n in self.nodes]
        self.assert_refused("ha-manager enable", ("HA_FENCING_MANUAL", "cluster.cfg"))
        self.write("cluster.cfg", "fencing: auto\nwatchdog-timeout: 6\n")  # enough without HA
        self.assert_refused("use at least 7 seconds", ("HA_FENCING_MANUAL", "cluster.cfg"))
        watchdogs[1].unlink()
        self.write("cluster.cfg", "fencing: auto\n")
        self.assert_refused("node 'n2' has no watchdog", ("HA_NO_WATCHDOG", "n2"))
        watchdogs[1].touch()
        for name in ("run/systemd/units/invocation:pacemaker.service", "etc/systemd/system/multi-user.target.wants/pacemaker.service"):
            sign = touch(n2, name)
            self.assert_refused("node 'n2' uses Pacemaker", ("HA_PACEMAKER", "n2"))
            sign.unlink()
        sign = touch(n2, "usr/bin/pveversion")
        self.assert_refused("node 'n2' runs Proxmox VE", ("HA_ON_PROXMOX", "n2"))
        sign.unlink()
        self.assertEqual(self.hazards(), [])
        n3.d.stop()
        self.assert_refused("node 'n3' does not answer", ("HA_NODE_UNKNOWN", "n3"))

    # Guarantee: one-writer
    def test_an_older_release_is_refused(self):
        old = too_old_release()
        self.write("cluster.cfg", "fencing: auto\n")
        for n in self.nodes:
            touch(n, "dev/watchdog")
            n.start(build=old if n.name == "n3" else None)
        self.wait_reachable(*self.nodes)
        self.assert_refused("node 'n3' runs an older release", ("HA_OLD_RELEASE", "n3"))

    def test_doctor_names_disks_that_the_ha_of_proxmox_would_miss(self):
        self.write("storage.cfg", "".join(f"dir: {name}\n\tpath {self.tmp}/{name}\n\tcontent images,rootdir\n{more}\n" for name, more in (
            ("all", "\tshared 1\n"), ("two", "\tshared 1\n\tnodes n1,n2\n"), ("own", ""))))
        disks = {100: "all", 101: "two", 102: "two", 103: "own", 104: "own", 105: "own", 106: "own"}
        for vmid, storage in disks.items():
            self.write(f"nodes/n1/qemu-server/{vmid}.conf",
                       f"scsi0: {storage}:{vmid}/vm-{vmid}-disk-0.raw\nide2: none,media=cdrom\nunused0: own:{vmid}/vm-{vmid}-disk-1.raw\n")
        self.write("nodes/n1/qemu-server/107.conf", "scsi0: /dev/disk/by-id/a,shared=1\nscsi1: /dev/disk/by-id/b\n")
        self.write("nodes/n1/lxc/108.conf", "rootfs: own:108/vm-108-disk-0.raw,size=1G\n")
        self.write("ha/resources.cfg",
                   "vm: 100\n\nvm: 101\n\nvm: 102\n\tgroup pair\n\nvm: 103\n\nvm: 104\n\nvm: 105\n\tstate ignored\n\nvm: 107\n\nct: 108\n")
        self.write("ha/groups.cfg", "group: pair\n\tnodes n1,n2\n\trestricted 1\n")
        self.write("ha/rules.cfg", "node-affinity: far\n\tresources vm:104,ct:108\n\tnodes n1,n3\n\tstrict 1\n")
        self.write("replication.cfg", "local: 104-0\n\ttarget n3\n")
        for n in self.nodes:
            touch(n, "usr/bin/pveversion")
        n1, n2, _ = self.start_all()
        self.assertEqual([row["summary"] for row in n1.d.get("/nodes/n1/doctor") if row["code"].startswith("HA_")], [
            "HA guest 101 can't start on node 'n3': 'two:101/vm-101-disk-0.raw' (scsi0) is on a storage that is not enabled there",
            "HA guest 103 can't start on node 'n2': 'own:103/vm-103-disk-0.raw' (scsi0) is local",
            "HA guest 107 can't start on node 'n2': '/dev/disk/by-id/b' (scsi1) is on no storage",
            "HA guest 108 can't start on node 'n3': 'own:108/vm-108-disk-0.raw' (rootfs) is local"])
        self.assertEqual([row for row in n2.d.get("/nodes/n2/doctor") if row["code"].startswith("HA_")], [])
        self.assertFalse(Path(self.shared, "priv/storaged/ha").exists())


class TwoNodes(SetupCase):
    n_nodes = 2
    quorum = "    two_node: 1"

    # Guarantee: one-writer
    def test_two_node_is_refused(self):
        self.write("cluster.cfg", "fencing: auto\n")
        for n in self.nodes:
            touch(n, "dev/watchdog")
        self.wait_reachable(*self.start_all())
        self.assert_refused("add a third node or a quorum device", ("HA_SPLIT_QUORUM", "two_node"))


@needs_program("corosync-qnetd")
@needs_program("corosync-qdevice")
class QuorumDevice(SetupCase):
    n_nodes = 2
    quorum = Witness.CONF

    # Guarantee: one-writer
    def test_the_watchdog_must_outlast_the_device(self):
        witness = Witness(self)
        self.addCleanup(witness.end)
        witness.start()
        for n in self.nodes:
            touch(n, "dev/watchdog")
            wait_until(lambda n=n: run("ip", "netns", "exec", n.netns, "corosync-cmapctl", "-g", "quorum.provider", check=False).rc == 0,
                       "Corosync runs")
            witness.serve(n)
        self.wait_reachable(*self.start_all())
        self.write("cluster.cfg", "fencing: auto\nwatchdog-timeout: 7\n")  # enough without the device
        self.assert_refused("invalid watchdog-timeout '7'", ("HA_FENCING_MANUAL", "cluster.cfg"))
        self.write("cluster.cfg", "fencing: auto\n")
        self.assertEqual(self.hazards(), [])


@needs_program("mmdebstrap")
class OnCeph(SetupCase):
    def test_a_user_that_could_not_unfence_is_refused(self):
        self.start_all()
        self.wait_reachable(*self.nodes)
        for n in self.nodes:
            touch(n, "dev/watchdog")
        self.write("cluster.cfg", "fencing: auto\n")
        lab = start_beside_nodes(self)
        user = {"entity": "client.kube", "caps": ["mon", "profile rbd", "osd", "profile rbd"]}
        Path(self.tmp, "key").write_text(ceph.command(lab, {"prefix": "auth get-or-create", **user})[0][0]["key"], "ascii")
        self.d.pvesm("add", "rbd", "kube", "--monhost", MONITOR, "--username", "kube", "--keyring", f"{self.tmp}/key")
        self.assert_refused("""add 'allow command "osd blocklist"' to its mon caps""")
        user["caps"][1] += ', allow command "osd blocklist"'
        ceph.command(lab, {"prefix": "auth caps", **user})
        self.assertNotIn("blocklist", self.d.pvesm("ha", "add", "unit:web", check=False).err)


if __name__ == "__main__":
    main(namespace=True)
