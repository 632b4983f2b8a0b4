#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: true-reports
"""What HA predicts, what commands say before they end a failover, and that libvirt's guests fail over as predicted."""
import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path

from tests.lib.base.harness import DaemonTest, main, needs_program, needs_root, run, wait_until
from tests.lib.cluster.cluster import Witness
from tests.lib.guests.qemuguest import counts, write_conf
from tests.lib.ha.hacase import HaCase
from tests.lib.ha.halibvirt import LibvirtCase, Published
from tests.lib.proxmox import pveha

DEBIAN_13 = os.environ.get("DEBIAN13", os.environ.get("STORAGED_LAB_CACHE", "/var/cache/storaged-lab") + "/debian-13")


class Case(LibvirtCase):
    def ha(self, *words, check=True):
        return self.witness().d.pvesm("ha", *words, check=check)

    def edit(self, n, pattern, text, name="web"):
        xml = Path(self.tmp, "edited.xml")
        xml.write_text(re.sub(pattern, text, n.virsh("dumpxml", "--inactive", name).out, flags=re.S))
        n.virsh("define", xml)

    def wait_plan(self, text):
        self.wait(lambda: text in self.ha("plan").out, "the plan says: " + text)

    def add(self):
        self.guests["web"] = self.disk
        self.ha("add", "vm:web")
        self.wait_runs("web", self.n1)
        self.wait_plan("Any one node may fail")

    def cut(self, n):
        n.wait_unlocked()
        n.lose_power()


class Prediction(Case):
    def test_a_definition_that_libvirt_rejects_is_named(self):
        self.add()
        self.n1.d.stop()  # or it would publish the real definition again
        copy = Published(self.n2)
        copy.write_text(copy.read_text().replace("</devices>", "<watchdog model='future'/></devices>"))
        self.wait(lambda: re.search("rejects the definition.*future", self.n2.d.pvesm("ha", "plan", "--fail", "n1").out), "the plan names it")
        self.assertEqual([n.virsh("list", "--all", "--name").out.split() for n in (self.n2, self.n3)], [[], []])

    def test_a_stopped_pool_that_storaged_would_not_start_is_named(self):
        self.add()
        for n in self.n2, self.n3:
            n.virsh("pool-define-as", "vms", "logical", "--source-name", "foreign", "--target", "/dev/foreign")
            n.virsh("pool-autostart", "vms")
        self.n1.d.stop()  # or it would publish the real definition again
        copy = Published(self.n2)
        disk = "<disk type='volume'><source pool='vms' volume='data'/><target dev='vdb'/></disk>"
        copy.write_text(copy.read_text().replace("</devices>", disk + "</devices>"))
        self.wait(lambda: "no active pool 'vms'" in self.n2.d.pvesm("ha", "plan", "--fail", "n1").out, "the plan names it")

    # Guarantee: availability
    def test_commands_say_that_they_end_a_failover(self):
        d, lost = self.n1.d, "vm:web can then no longer fail over"
        self.add()
        self.assertEqual(self.ha("rules", "add", "node-affinity", "two", "--resources", "vm:web", "--nodes", "n1,n2", "--strict", "1").err, "")
        self.assertIn(f"{lost} from node 'n2'", self.ha("rules", "set", "node-affinity", "two", "--nodes", "n2", "--dry-run").err)
        self.assertIn(lost, self.ha("crm-command", "node-maintenance", "enable", "n2", "--dry-run").err)
        self.assertEqual(self.ha("crm-command", "node-maintenance", "enable", "n3", "--dry-run").err, "")
        self.assertIn(lost, d.pvesm("set", "shared", "--nodes", "n1,n3", check=False).err)
        self.assertIn("Any one node may fail", self.ha("plan").out)
        self.ha("rules", "remove", "two")
        self.ha("groupadd", "home", "--nodes", "n1", "--restricted", "1")
        self.assertIn(lost, self.ha("set", "vm:web", "--group", "home").err)
        self.ha("set", "vm:web", "--delete", "group")
        self.assertIsNone(d.put("/cluster/ha/resources/vm:web", group="home"), "older clients expect no answer")
        self.ha("set", "vm:web", "--delete", "group")

        d.post("/storage", type="dir", storage="own", path=self.tmp + "/own", content="images")
        d.post("/storage", type="dir", storage="pair", path=self.tmp + "/pair", content="images", shared=1, nodes="n1,n2")
        d.post("/storage", type="dir", storage="all", path=self.tmp + "/all", content="images", shared=1)
        plans = {row["storage"]: (row.get("local"), row.get("loses_failover"))
                 for row in d.get(d.at("shared", f"/content/{self.volid}/move"))}
        self.assertEqual([plans[name] for name in ("own", "pair", "all")], [(1, "wholly"), (None, "partly"), (None, None)])
        self.assertIn("no longer fail over", d.pvesm("guest", "move", "web", "own", "--dry-run", check=False).out)
        self.assertIn("nodes, failover", d.pvesm("drain", "shared", "--to", "own", "--dry-run", check=False).out)
        self.assertRegex(d.pvesm("move", self.volid, "own").out, r"(?s)warning: HA guest web can then no longer fail over.*moved ")

    def test_the_removal_of_a_node_says_that_it_ends_a_failover(self):
        self.add()
        conf = Path(self.n1.pve, "corosync.conf")
        nodes = "".join(f"  node {{\n    name: {n.name}\n    nodeid: {n.id}\n    ring0_addr: {n.ip}\n  }}\n" for n in self.nodes)
        conf.write_text(f"{conf.read_text()}nodelist {{\n{nodes}}}\n")
        before = conf.read_text()
        self.assertIn("vm:web can then no longer fail over", self.n1.d.pvesm("cluster", "node", "remove", "n3", "--dry-run").err)
        self.assertEqual(conf.read_text(), before)
        r = self.n1.d.pvesm("cluster", "node", "remove", "n3", check=False)
        self.assertIn("vm:web can then no longer fail over", r.out + r.err)

    def test_any_name_of_libvirt_fails_over(self):
        name = " Büro & 'PC', #18.04: 100%"
        self.n1.virsh("domrename", "web", name)
        self.ha("add", "vm:" + name)
        [resource] = self.n1.d.get("/cluster/ha/resources")
        self.assertRegex(resource["sid"], r"^vm:_B_ro_PC_18\.04_100_-\w{6}$")
        self.assertEqual(resource["domain"], name)
        self.wait(lambda: self.n1.runs(name), "it runs")
        self.wait_plan(resource["sid"] + " goes to")
        self.cut(self.n1)
        self.wait(lambda: self.running(name), "it runs on another node")
        counts(self.disk)
        self.ha("remove", name)
        self.assertEqual(self.witness().d.get("/cluster/ha/resources"), [])

    # Guarantee: one-writer
    def test_a_volume_of_libvirts_pool_starts_migrates_and_fails_over(self):
        def named(n):
            return [row["action"] for row in n.d.get(f"/nodes/{n.name}/doctor") if row["code"] == "GUEST_POOL_VOLUME"]

        for n in self.nodes:
            n.virsh("pool-define-as", "vms", "dir", "--target", str(self.images))
            n.virsh("pool-start", "vms")
        old, self.disk = self.disk, str(self.images / "web.raw")
        shutil.copy(old, self.disk)  # no pool has seen it
        self.edit(self.n1, f"type='file'( device='disk'.*?)file='{old}'", r"type='volume'\1pool='vms' volume='web.raw'")
        self.assertIn("no storage vol", self.n1.virsh("start", "web", check=False).err)
        self.assertIn(f"type='file' and <source file='{self.disk}'/>", named(self.n1)[0])
        self.n1.d.pvesm("guest", "start", "web")
        self.assertEqual(named(self.n1), [])
        self.n1.d.pvesm("guest", "migrate", "web", "n2", "--online")
        self.guests["web"] = self.disk
        self.ha("add", "vm:web")
        self.wait_runs("web", self.n2)
        self.wait_plan("vm:web goes to")
        self.cut(self.n2)
        self.wait_runs("web", self.n1, self.n3)


@needs_root()
class LastingLocks(DaemonTest):
    def setUp(self):
        super().setUp()
        for name in "old", "filer", "spare":
            self.d.post("/storage", type="dir", storage=name, path=f"{self.tmp}/{name}", content="images", shared=1)
            self.d.settled(name, "active")
        self.volid = self.d.alloc("old", 100, size="1M")
        write_conf(self.d, 100, f"virtio0: {self.volid}\n")
        pveha.pretend_installed(self.root)  # so that storaged's own HA leaves the guest alone
        pveha.write_resources(self.root + "/etc/pve", {100: "stopped"})
        # An NFS mount needs the lab, so the daemon gets a table of mounts with the line that the kernel would show.
        self.table, shown = Path(self.tmp, "mountinfo"), f"/proc/{self.d.pid}/mountinfo"
        self.table.write_text(Path(shown).read_text() + f"999 1 0:99 / {self.tmp}/filer rw - nfs filer:/vms rw,vers=3,local_lock=none\n")
        run("mount", "--bind", str(self.table), shown)
        self.addCleanup(run, "umount", "--lazy", shown, check=False)

    def dry_run(self):
        return self.d.pvesm("move", self.volid, "filer", "--dry-run").out

    def drain_plan(self, targets):
        return self.d.pvesm("drain", "old", "--to", targets, "--dry-run", check=False).out

    def test_a_move_and_a_drain_warn_beforehand(self):
        self.assertRegex(self.dry_run(), "no longer fail over.*NFS 3")
        self.assertRegex(self.drain_plan("filer"), "filer.*failover")
        self.assertRegex(self.drain_plan("filer,spare"), re.escape(self.volid) + ".*spare")
        self.assertRegex(self.d.pvesm("move", self.volid, "filer").out, "(?s)HA guest 100 can then no longer fail over.*NFS 3.*moved ")

    def test_no_warning_without_a_lasting_lock(self):
        with self.subTest("the QEMU of Proxmox VE takes no locks"):
            pveha.put(self.root + "/usr/sbin/qm", "")
            self.assertNotIn("fail over", self.dry_run())
            os.unlink(self.root + "/usr/sbin/qm")
        self.assertIn("fail over", self.dry_run())
        with self.subTest("NFS 4 drops them"):
            self.table.write_text(self.table.read_text().replace("vers=3", "vers=4.2"))
            self.assertNotIn("fail over", self.dry_run())


@needs_program("corosync-qnetd")
@needs_program("corosync-qdevice")
class WithDevice(HaCase):
    watchdog_s = 60

    def setUp(self):
        super().setUp()
        self.device = Witness(self)
        self.addCleanup(self.device.end)
        self.device.start()
        for n in self.nodes:
            self.device.serve(n)
        votes = 2 * self.n_nodes - 1
        for n in self.nodes:
            wait_until(lambda n=n: re.search(f"Total votes: +{votes}", run(*n.in_network(), "corosync-quorumtool", check=False).out),
                       f"the device votes on {n.name}", 60)
        self.conf = Path(self.n1.pve, "corosync.conf")
        self.conf.write_text(Path(self.n1.conf).read_text())
        self.add_guests(web=self.n1)

    def assert_warns(self, *words):
        self.wait(lambda: "unit:web goes to" in self.n1.d.pvesm("ha", "plan", "--fail", "n1", check=False).out, "the guest can fail over")
        before = self.conf.read_text()
        self.assertIn("unit:web can then no longer fail over", self.n1.d.pvesm("cluster", *words, "--dry-run").err)
        self.assertEqual(self.conf.read_text(), before)


class TwoNodes(WithDevice):
    n_nodes = 2
    quorum = Witness.CONF

    def test_the_removal_of_the_device_warns(self):
        self.assert_warns("qdevice", "remove")


class ThreeNodes(WithDevice):
    quorum = Witness.CONF.replace("        votes: 1\n", "").replace("ffsplit", "lms")

    def test_the_removal_of_a_lost_node_counts_the_device_that_goes_with_it(self):
        self.n3.wait_unlocked()
        self.device.leave(self.n3)
        self.n3.lose_power()
        self.wait(lambda: "n3" not in self.n1.online() and self.n1.is_writable(), "n3 is lost")
        self.assert_warns("node", "remove", "n3", "--force")


@unittest.skipUnless(os.path.exists(DEBIAN_13 + "/usr/sbin/libvirtd"), "needs the root that `tools/in-debian 13 true` makes")
class MixedReleases(Case):
    """n1 has the libvirt and QEMU of Debian 13, and the other nodes those of this machine's Debian 12."""

    def setUp(self):
        if not run("virsh", "--version").out.startswith("9.0."):
            self.skipTest("needs Debian 12")
        cache = self.enterContext(tempfile.TemporaryDirectory())
        super().setUp()
        self.n1.virsh("undefine", "web")
        libvirtd = self.n1.libvirtd
        libvirtd.stop()
        script = libvirtd.argv.index("-c") + 1
        # Its /usr is mounted before the node's /var/cache, which would hide it.
        text = re.sub(r"mount --bind \S+ /var/cache\n", "", libvirtd.argv[script])
        libvirtd.argv[script] = text.replace('exec "$@"', f'mount --bind {DEBIAN_13}/usr /usr\nmount --bind {cache} /var/cache\nexec "$@"')
        libvirtd.start()

    def define_q35(self, n):
        """libvirt 11.3 adds a watchdog to this guest, which 9.0 does not know."""
        xml = Path(self.tmp, "web.xml")
        text = re.sub(r"<disk type='file' device='floppy'>.*", "", xml.read_text()).replace("'pc'", "'pc-q35-7.2'")
        self.disk = self.n1.d.path(self.n1.d.alloc("shared", 101, size="1M", format="qcow2"))
        xml.write_text(re.sub(r"type='raw' (cache='none'/><source file=)'[^']*'", rf"type='qcow2' \1'{self.disk}'", text))
        n.virsh("define", xml)

    # Guarantee: one-writer
    def test_a_guest_migrates_in_both_directions_with_its_snapshots(self):
        self.define_q35(self.n1)
        self.assertIn("itco", self.n1.virsh("dumpxml", "web").out)
        self.n1.virsh("snapshot-create-as", "web", "first")
        self.n1.d.pvesm("guest", "migrate", "web", "n2")
        self.assertEqual(self.n2.virsh("snapshot-list", "web", "--name").out.split(), ["first"])
        self.n2.virsh("start", "web")
        self.n2.d.pvesm("guest", "migrate", "web", "n1", "--online")
        self.n1.d.pvesm("guest", "migrate", "web", "n3", "--online")
        self.assertEqual([n.name for n in self.nodes if n.has("web")], ["n3"])
        self.assertEqual(self.n1.d.get("/nodes/n1/guests/migrations"), [])

    # Guarantee: one-writer, availability
    def test_a_guest_fails_over_unless_the_plan_says_otherwise(self):
        self.define_q35(self.n1)
        self.ha("add", "vm:web")
        self.wait(lambda: self.n1.runs("web"), "it runs")
        self.edit(self.n1, "model='itco' action='reset'", "model='itco' action='none'")
        self.wait_plan("its libvirt rejects the definition")
        self.assertIn("rejects the definition", self.n1.d.get("/nodes/n1/qemu/web/migrate")["not_allowed_nodes"]["n2"]["reason"])
        self.edit(self.n1, "model='itco' action='none'", "model='itco' action='reset'")
        self.wait_plan("Any one node may fail")
        self.cut(self.n1)
        self.wait(lambda: self.running("web"), "it runs on Debian 12")


if __name__ == "__main__":
    main(namespace=True)
