#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest's start under Proxmox VE when a lost node holds its disk: what counts as proof that this node can't write."""
import json
import time
from pathlib import Path

from tests.lib.base.harness import main, needs_program, wait_until
from tests.lib.guests.qemuguest import QemuGuest, write_conf
from tests.lib.ha.fencecase import FenceCase
from tests.lib.proxmox import pveha
from tests.lib.proxmox.pveplugin import manage
from tests.lib.storage.ceph import MONITOR, start_beside_nodes

GONE_AFTER = 5


class LostHolder(FenceCase):
    """n3 holds the disks of guests on `plain`, which can't fence. No guest runs: the leases are what matters."""
    arguments = ("--gone-after", str(GONE_AFTER))

    def start_all(self, *args, env=None):
        for n in self.nodes:
            pveha.pretend_installed(n.root)
        return super().start_all(*args, env=env)

    def setUp(self):
        super().setUp()
        self.define(f"dir: plain\n\tpath {self.tmp}/plain\n\tcontent images\n\tshared 1\n\n" + self.config, "plain")
        manage(self.n1.pve, "plain", "sx")

    def add_guest(self, vmid, storage="plain"):
        volume = self.n3.d.alloc(storage, vmid)
        write_conf(self.n3.pve, vmid, f"virtio0: {volume}\n", "n3")
        self.n3.d.pvesm("activate", volume)
        return volume

    def cut_off_n3(self):
        self.n1.wait_unlocked()
        self.n3.stop_network()
        wait_until(lambda: "n3" not in self.n1.online() and self.n1.is_writable(), "n3 is lost", 60)

    def start(self, volume):
        return self.n1.d.pvesm("activate", volume, "--reclaim", "1", check=False)

    def assert_refused(self, volume, text):
        r = self.start(volume)
        self.assertNotEqual(r.rc, 0, r)
        self.assertIn(text, r.err)
        self.assertIn(f"activate {volume} --force", r.err)

    def blocked(self):
        return sorted(row["object"] for row in self.n1.d.get("/nodes/n1/problems") if row["code"] == "GUEST_START_BLOCKED")

    def restart_n1(self):
        self.n1.d.stop()
        self.n1.start(*self.arguments)
        wait_until(lambda: self.n1.quorate() and self.n1.d.status("plain")["active"], "n1 is back", 60)


class WithoutFence(LostHolder):
    # Guarantee: one-writer
    def test_only_a_move_by_hand_is_the_administrators_word(self):
        by_hand, standby, by_ha, dropped, ignored, unclear = (self.add_guest(vmid) for vmid in range(100, 106))
        pveha.write_resources(self.n1.pve, {102: "started", 103: "started", 104: "ignored"})
        self.cut_off_n3()
        write_conf(self.n1.pve, 111, f"virtio0: {standby}\n", "n1")
        pveha.recover(self.n1.pve, "n3", "n1", [102, 103], is_armed=False)
        for vmid in 100, 104, 105:
            pveha.move_config(self.n1.pve, vmid, "n3", "n1")

        with self.subTest("a guest outside HA waits for --gone-after, and then starts"):
            self.assertNotIn("100", self.blocked())
            self.assertEqual(self.start(by_hand).rc, 0)
            self.assertIn("the administrator has asked for its disk", self.n1.d.log)
            self.assertEqual(self.start(ignored).rc, 0)

        with self.subTest("a second guest never gets the disk, although --gone-after has passed"):
            self.assert_refused(standby, "a guest on the lost node 'n3' has it, too")
            self.assertNotEqual(self.n1.d.pvesm("free", standby, "--reclaim", "1", check=False).rc, 0)

        with self.subTest("HA's guest is refused, because the storage can't fence"):
            self.assert_refused(by_ha, "storage 'plain' can't fence")
            self.assertEqual(self.node_state()["state"], "unfenced")

        with self.subTest("its removal from HA does not turn the move into one by hand, not even after a restart"):
            pveha.write_resources(self.n1.pve, {102: "started"})
            pveha.write_manager(self.n1.pve, "n3", {102: "n1"})
            self.assert_refused(dropped, "no watchdog is known to have reset that node")
            self.restart_n1()
            self.assert_refused(dropped, "no watchdog is known to have reset that node")

        with self.subTest("one alarm for each guest that waits"):
            self.assertEqual(self.blocked(), ["102", "103", "111"])
            wait_until(lambda: self.n1.d.pvesm("activate", dropped, "--force", check=False).rc == 0, "the advice works", 60, 1)
            self.assertEqual(self.blocked(), ["102", "111"])

        with self.subTest("nothing counts while HA's status can't be read"):
            Path(self.n1.pve, "ha/manager_status").write_text("{")
            self.assert_refused(unclear, "no watchdog is known")
            pveha.write_manager(self.n1.pve, "n3", {102: "n1"})

        with self.subTest("nor if HA's guests have changed while storaged was down"):
            self.n1.d.stop()
            time.sleep(1)  # the file's time counts in seconds
            pveha.write_resources(self.n1.pve, {})
            self.n1.start(*self.arguments)
            wait_until(lambda: self.n1.quorate() and self.n1.d.status("plain")["active"], "n1 is back", 60)
            self.assert_refused(unclear, "no watchdog is known")

    def test_a_guest_that_was_here_before_the_loss_is_no_word(self):
        volume = self.n3.d.alloc("plain", 100)
        self.n3.d.pvesm("activate", volume)
        write_conf(self.n1.pve, 100, f"virtio0: {volume}\n", "n1")
        time.sleep(1)  # the file's time counts in seconds
        self.cut_off_n3()
        self.assert_refused(volume, "no watchdog is known to have reset that node")
        write_conf(self.n1.pve, 100, f"virtio0: {volume}\nname: edited\n", "n1")
        self.assert_refused(volume, "no watchdog is known to have reset that node")

    # Guarantee: one-writer
    def test_the_verdict_of_ha_outlasts_a_restart(self):
        volume = self.add_guest(100)
        self.cut_off_n3()
        pveha.recover(self.n1.pve, "n3", "n1", [100], is_armed=True)
        record = Path(self.n1.root, "var/lib/storaged/lost-nodes/n3.json")
        wait_until(lambda: record.exists() and "100" in json.loads(record.read_text()).get("ha-guests", []), "n1 has seen that")
        left = json.loads(record.read_text())["left"]
        time.sleep(2)
        self.restart_n1()
        self.assertEqual(self.start(volume).rc, 0)
        self.assertIn("its watchdog has reset it", self.n1.d.log)
        self.assertEqual(json.loads(record.read_text())["left"], left)

    def test_a_lease_from_before_a_reboot_is_free_unless_a_guest_has_it(self):
        unused, used = self.add_guest(100), self.add_guest(101)
        pveha.write_resources(self.n1.pve, {100: "stopped", 101: "stopped"})
        self.n3.d.stop()
        boot = Path("/proc/sys/kernel/random/boot_id").read_text("ascii").strip()
        for lease in Path(self.n1.pve, "priv/storaged/leases").glob("*/*"):
            lease.write_text(lease.read_text().replace(boot, boot[::-1]))
        running = Path(self.n1.pve, "priv/storaged/running/n3.json")
        running.write_text(json.dumps({"version": 1, "boot": boot, "guests": [{"id": "7", "needs": [{"volume": used}]}]}))
        self.cut_off_n3()
        for vmid in 100, 101:
            pveha.move_config(self.n1.pve, vmid, "n3", "n1")
        self.assertEqual(self.start(unused).rc, 0)
        self.assertIn("it has rebooted", self.n1.d.log)
        self.assertNotEqual(self.start(used).rc, 0)


class Alarm(LostHolder):
    def test_it_names_the_guests_on_every_storage_that_the_fence_covers(self):
        storages = {"rbd: pool": "pool a", "cephfs: files": f"path {self.tmp}/files", "lvm: group": "vgname one",
                    "lvm: twin": "vgname one", "lvm: apart": "vgname two"}
        with open(Path(self.n1.pve, "storage.cfg"), "a", encoding="utf-8") as f:
            f.writelines(f"\n{head}\n\t{line}\n\tdisable 1\n" for head, line in storages.items())
        for vmid, storage in enumerate(["pool", "files", "twin", "apart", "plain"], 100):
            write_conf(self.n1.pve, vmid, f"virtio0: {storage}:vm-{vmid}-disk-0\n", "n3")
        write_conf(self.n1.pve, 110, "virtio0: pool:vm-110-disk-0\n", "n3")  # it is stopped
        self.cut_off_n3()
        for vmid, storage in enumerate(["pool", "files", "twin", "apart"], 100):
            lease = Path(self.n1.pve, f"priv/storaged/leases/{storage}/vm-{vmid}-disk-0")
            lease.parent.mkdir(parents=True, exist_ok=True)
            lease.write_text(json.dumps({"volume": f"{storage}:vm-{vmid}-disk-0", "node": "n3", "since": 1, "generation": 1}))
        rows = {storage: {"fenced": 1, "method": "test", "proof": "test"} for storage in ("pool", "group")}
        record = Path(self.n1.pve, "priv/storaged/fencing/state.json")
        record.parent.mkdir(exist_ok=True)
        record.write_text(json.dumps({"version": 1, "nodes": {"n3": {"state": "fenced", "only": list(rows), "storages": rows}}}))
        alarm = wait_until(lambda: self.problems(self.n1).get("NODE_FENCED_FOR_RECOVERY"), "the alarm", 60)
        self.assertEqual(sorted(alarm.split(": ")[-1].split(", ")), ["guest 100", "guest 101", "guest 102"])


class Return(LostHolder):
    def fence_n3_for_ha(self):
        for n in self.nodes:
            self.hook(on=n)
        self.configure("fence-with-pve-ha: 1\n")
        self.cut_off_n3()
        status = Path(self.n1.pve, "ha/manager_status")
        status.parent.mkdir(exist_ok=True)
        status.write_text(json.dumps({"node_status": {"n3": "fence"}}))
        wait_until(self.is_n3_fenced, "n3 is fenced", 60)

    def is_n3_fenced(self):
        return any(row["storage"] == "sx" and row["fenced"] for row in self.node_state()["storages"]) and self.node_state()["state"] != "fencing"

    def test_only_the_guest_that_was_taken_over_is_ended(self):
        volumes = self.add_guest(100), self.add_guest(101)
        taken, kept = (QemuGuest(self, self.n3.d, vmid, [self.n3.d.path(volume)]) for vmid, volume in enumerate(volumes, 100))
        self.fence_n3_for_ha()
        pveha.move_config(self.n1.pve, 100, "n3", "n1")
        wait_until(lambda: self.start(volumes[0]).rc == 0, "n1 takes the volume over", 60, 1)
        self.n1.d.pvesm("deactivate", volumes[0])
        self.n3.start_network()
        wait_until(lambda: self.node_state()["state"] == "unfenced", "n3 is unfenced", 90)
        self.assertEqual((taken.process.poll(), kept.state()), (-9, "running"))
        self.assertEqual(self.writers(), ["n1", "n2", "n3"])


class WithoutMajority(LostHolder):
    n_nodes = 2
    quorum = "    two_node: 1"

    def test_a_guest_that_was_moved_by_hand_raises_the_alarm(self):
        volume = self.n2.d.alloc("plain", 100)
        write_conf(self.n2.pve, 100, f"virtio0: {volume}\n", "n2")
        self.n2.d.pvesm("activate", volume)
        self.n1.wait_unlocked()
        self.n2.stop_network()
        wait_until(lambda: self.n1.online() == ["n1"] and self.n1.quorate() and self.n1.is_writable(), "n1 goes on alone", 60)
        self.assertEqual(self.blocked(), [])
        pveha.move_config(self.n1.pve, 100, "n2", "n1")
        self.assert_refused(volume, "may be running with a quorum of its own")
        self.assertEqual(self.blocked(), ["100"])
        self.assertIn(f"activate {volume} --force --dead-node n2", self.problems(self.n1)["GUEST_START_BLOCKED"])
        self.n1.d.pvesm("activate", volume, "--force", "--dead-node", "n2")
        self.assertEqual(self.blocked(), [])


@needs_program("mmdebstrap")
class OnCeph(LostHolder):
    # Guarantee: one-writer
    def test_an_unarmed_node_is_fenced_on_the_guests_storages_until_it_is_back(self):
        lab = start_beside_nodes(self)
        self.n1.d.pvesm("add", "rbd", "kube", "--monhost", MONITOR, "--keyring", lab.share + "/ceph/keyring")
        manage(self.n1.pve, "kube")
        wait_until(lambda: "kube" in str(self.n3.d.get("/storage")), "n3 sees the storage")
        for n in self.nodes:
            self.hook(on=n)
        volume, _, _ = self.add_guest(100, "kube"), self.add_guest(101, "kube"), self.add_guest(102)
        self.cut_off_n3()
        pveha.recover(self.n1.pve, "n3", "n1", [100], is_armed=False)

        self.assertEqual(self.start(volume).rc, 0)
        self.assertEqual([row["storage"] for row in self.node_state()["storages"]], ["kube"])
        self.assertRegex(self.problems(self.n2)["NODE_FENCED_FOR_RECOVERY"], "until it is unfenced: guest 101$")
        self.n3.start_network()
        wait_until(lambda: self.node_state()["state"] == "unfenced", "n3 is unfenced", 60)
        wait_until(lambda: self.writers("kube") == ["n1", "n2", "n3"], "n3 writes again", 60, 1)


if __name__ == "__main__":
    main(namespace=True)
