#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What a takeover waits for: the locks of a dead node, storages that fence at once, and proof that it can't write."""
import json
import os
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

from tests.lib.base.harness import main, run, wait_until
from tests.lib.ha.fencecase import FenceCase


class Takeover(FenceCase):
    arguments = ("--gone-after", "10")

    def locks(self):
        return set(os.listdir(self.n1.pve + "/priv/lock"))

    def lose(self, n):
        n.lose_power()
        wait_until(lambda: n.name not in self.n1.online() and self.n1.is_writable(), f"{n.name} is lost", 60)

    # Guarantee: one-writer
    def test_locks_are_broken_once_their_holder_is_out_and_fenced(self):
        self.hook()
        self.n1.wait_unlocked()
        for n, name in ((self.n3, "storage-sx"), (self.n3, "other"), (self.n2, "alive")):
            os.mkdir(f"{n.pve}/priv/lock/{name}")
        self.n1.d.pvesm("fence", "n3")
        self.assertLessEqual({"storage-sx", "other", "alive"}, self.locks(), "n3 is a member")
        self.define(f"dir: plain\n\tpath {self.tmp}/plain\n\tcontent images\n\tshared 1\n\n" + self.config, "plain")
        wait_until(lambda: "can't fence" in str(self.node_state()["storages"]), "the fence has tried the new storage", 60)
        wait_until(lambda: "storaged-fence" not in self.locks(), "it has ended", 60)
        os.mkdir(f"{self.n3.pve}/priv/lock/storaged-fence")
        self.lose(self.n3)

        self.denied("broke cluster lock storage-sx of node n3", "fence", "n3")
        self.assertEqual({"storage-sx", "other", "alive"} & self.locks(), {"other", "alive"}, "n3 may still write to plain")
        self.n1.d.pvesm("remove", "plain")
        self.assertIn("broke cluster lock other of node n3", self.n1.d.pvesm("fence", "n3").out)
        self.assertEqual({"other", "alive"} & set(os.listdir(self.n2.pve + "/priv/lock")), {"alive"})
        os.mkdir(f"{self.n1.pve}/priv/lock/other")

    def test_servers_fence_at_once_and_each_one_export_after_another(self):
        run("ip", "addr", "add", "10.77.0.253/24", "dev", "br0")
        first = self.config.split("\n\n")[0] + "\n\n"
        self.define(first + first.replace("sx", "same").replace("pve/x", "pve/same") +
                    first.replace("sx", "far").replace("pve/x", "pve/far").replace(".254", ".253"), "far")
        self.lose(self.n3)
        self.hook(f'[ $1 = fence-export ] || exec echo done\nmkdir {self.tmp}/busy-$5 || exit 1\ntouch {self.tmp}/came-$5\n'
                  f'timeout 30 sh -c "until [ -e {self.tmp}/came-10.77.0.253 -a -e {self.tmp}/came-10.77.0.254 ]; do sleep 0.1; done" || exit 1\n'
                  f'sleep 0.5; rmdir {self.tmp}/busy-$5')
        self.assertEqual(self.n1.d.pvesm("fence", "n3").out.count("fenced by export hook"), 3)

    # Guarantee: one-writer
    def test_time_proves_nothing_about_a_node_that_pauses(self):
        self.define(f"dir: plain\n\tpath {self.tmp}/plain\n\tcontent images\n\tshared 1\n\n" + self.config, "plain")
        volumes = [self.n3.d.alloc("plain") for _ in range(3)]
        for volume in volumes:
            self.n3.d.pvesm("activate", volume)
        self.n1.wait_unlocked()
        self.lose(self.n3)
        record = Path(self.n1.pve, "priv/storaged/ha/nodes/n3.json")
        record.parent.mkdir(parents=True)

        def take(volume, state, proof, storage):
            record.write_text(json.dumps({"version": 1, "number": 1, "state": state, "proof": proof, "watchdog": 15, "can-fence": [storage]}))
            return self.n1.d.pvesm("activate", volume, "--force", "--dead-node", "n3", check=False)

        wait_until(lambda: take(volumes[0], "up", "none", "sx").rc == 0, "a node that resets itself is gone", 60, 1)
        for state, proof in (("up", "none"), ("down", "watchdog")):
            self.assertIn("node 'n3' may still be running", take(volumes[1], state, proof, "plain").err)
        self.assertEqual(take(volumes[1], "down", "power", "plain").rc, 0)

    def test_a_node_that_only_pauses_keeps_its_mark_on_a_volume_group(self):
        """The group can't fence, but only a volume that the node holds makes its watchdog reset it."""
        self.define(f"dir: plain\n\tpath {self.tmp}/plain\n\tcontent images\n\tshared 1\n\nlvm: san\n\tvgname ibm\n\tshared 1\n\tdisable\n", "san")
        volume = self.n3.d.alloc("plain")
        self.n3.d.pvesm("activate", volume)
        self.n1.wait_unlocked()
        self.lose(self.n3)
        record, marks = Path(self.n1.pve, "priv/storaged/ha/nodes/n3.json"), Path(self.n1.pve, "priv/storaged/vg-writers")
        record.parent.mkdir(parents=True)
        marks.mkdir()

        def judge(proof, can_fence):
            record.write_text(json.dumps({"version": 1, "number": 1, "state": "down", "proof": proof, "watchdog": 15, "can-fence": can_fence}))

        def reported():
            for _ in range(2):
                (marks / "other@n1").touch()
                wait_until(lambda: not (marks / "other@n1").exists(), "n1 has looked at the marks")
            return {row["object"] for row in self.n1.d.get("/nodes/n1/doctor") if row["code"] == "VG_CHANGE_UNFINISHED"}

        judge("watchdog", ["plain"])
        (marks / "ibm@n3").touch()
        (marks / "nested@n3").write_text("virtual\n")
        self.assertEqual(reported(), {"ibm@n3", "nested@n3"})
        judge("none", [])
        wait_until(lambda: self.n1.d.pvesm("activate", volume, "--force", "--dead-node", "n3", check=False).rc == 0, "the takeover", 60, 1)
        judge("watchdog", [])
        wait_until(lambda: not (marks / "ibm@n3").exists(), "the reset counts, although the lease is gone")
        self.assertEqual(reported(), {"nested@n3"}, "a virtual machine may only be paused, with its watchdog")
        judge("power", [])
        wait_until(lambda: not os.listdir(marks), "it is known to be off")


class BesideProxmox(FenceCase):
    def start_all(self, *args, env=None):
        for n in self.nodes:
            Path(n.root, "usr/bin/pveversion").parent.mkdir(parents=True, exist_ok=True)
            Path(n.root, "usr/bin/pveversion").touch()
        return super().start_all(*args, env=env)

    def test_the_node_that_its_ha_recovers_is_fenced_until_it_is_back(self):
        status = Path(self.n1.pve, "ha/manager_status")
        status.parent.mkdir(exist_ok=True)
        status.write_text(json.dumps({"node_status": {"n2": "fence", "n3": "unknown"}}))
        for n in self.nodes:
            self.hook(on=n)
        self.configure("fence-with-pve-ha: 1\n")
        self.n3.stop_network()
        wait_until(lambda: "n3" not in self.n1.online() and self.n1.is_writable(), "n3 is lost", 60)
        self.assertEqual([self.node_state(n.name)["state"] for n in self.nodes], ["unfenced"] * 3)
        status.write_text(json.dumps({"node_status": {"n2": "fence", "n3": "fence"}}))
        wait_until(lambda: self.node_state()["state"] == "fenced", "n3 is fenced", 60)
        wait_until(lambda: "node-fenced" in self.n2.d.pvesm("alarm", "list").out, "the alarm is raised at once", 15)
        self.n3.start_network()
        wait_until(lambda: self.node_state()["state"] == "unfenced", "n3 is unfenced", 60)
        self.assertEqual(self.writers(), ["n1", "n2", "n3"])

    def test_a_guest_that_starts_at_boot_waits_for_the_unfence(self):
        self.define(f"dir: plain\n\tpath {self.tmp}/plain\n\tcontent images\n\tshared 1\n", "plain")
        volume = self.n3.d.alloc("plain")
        status = Path(self.n1.pve, "ha/manager_status")
        status.parent.mkdir(exist_ok=True)
        status.write_text(json.dumps({"node_status": {"n3": "fence"}}))
        self.configure("fence-with-pve-ha: 1\n")
        self.n3.stop_network()
        wait_until(lambda: self.n1.is_writable() and self.node_state()["state"] == "incomplete", "n3 is fenced", 60)
        self.n3.start_network()
        self.wait_reachable(self.n3)
        lock = self.n1.pve + "/priv/lock/storaged-fence"
        wait_until(lambda: run("mkdir", lock, check=False).rc == 0, "the unfence is held back")
        self.reboot(self.n3)
        with ThreadPoolExecutor() as pool:
            start = pool.submit(self.n3.d.pvesm, "activate", volume, "--reclaim", "1")
            self.assertFalse(wait([start], 2).done)
            os.rmdir(lock)
            start.result()


if __name__ == "__main__":
    main(namespace=True)
