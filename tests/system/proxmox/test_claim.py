#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""Leases for Proxmox VE's plugin, with Corosync and real QEMU: reclaiming, migrations that nobody commits, shared disks, and HA."""
import concurrent.futures
import json
import os
import signal
import subprocess
import threading
import time
import unittest
from pathlib import Path

from tests.lib.base.harness import die_with_parent, main, needs_program, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.guests.qemuguest import QemuGuest, write_conf
from tests.lib.storage.ceph import MONITOR, ceph, start_beside_nodes


class Claims(ClusterTest):
    storage_type = "dir"
    arguments = ()
    properties = {}

    def setUp(self):
        super().setUp()
        self.n1, self.n2, self.n3 = self.start_all(*self.arguments)
        os.makedirs(self.tmp + "/pool")
        self.n1.d.post("/storage", type=self.storage_type, storage="pool", path=self.tmp + "/pool", shared=1, **self.properties)
        for n in self.nodes:
            wait_until(lambda n=n: "pool" in [r["storage"] for r in n.d.get("/storage")], f"{n.name} sees the storage")
            for m in self.nodes:
                wait_until(lambda n=n, m=m: n.d.request("GET", f"/nodes/{m.name}/workers").status == 200, f"{n.name} can ask {m.name}")
        self.volid = self.n1.d.alloc("pool", 777)  # its guest is 100: the name must not count
        self.conf = None

    def configure(self, node, lock=None):
        path = write_conf(self.shared, 100, f"virtio0: {self.volid},size=1M\n" + (f"lock: {lock}\n" if lock else ""), node.name)
        if self.conf not in (None, path):
            os.unlink(self.conf)
        self.conf = path

    def ask(self, node, verb, **more):
        return node.d.request("POST", node.d.at("pool", "/" + verb), {"volume": self.volid, **more}, timeout=90)

    def must(self, node, verb, **more):
        r = self.ask(node, verb, **more)
        self.assertEqual(r.status, 200, repr(r))

    def activate(self, node, source=None, **more):
        self.must(node, "activate", reclaim=1, **({"migrated-from": source.name} if source else {}), **more)

    def deactivate(self, node):
        self.must(node, "deactivate", settle=1)

    def denied(self, node, text):
        self.assertIn(text, self.refused(self.ask(node, "activate", reclaim=1), 409).message)

    def holders(self):
        return [r["node"] for r in self.n1.d.get(self.n1.d.at("pool", "/holders"), volume=self.volid) if r["what"] == "lease"]

    def tickets(self):
        return self.n1.d.get("/cluster/migrate")

    def ends_with(self, *nodes):
        wait_until(lambda: not self.tickets(), "no ticket is left")
        self.assertEqual(self.holders(), [n.name for n in nodes])

    def succeeds_after(self, node, job, request, event):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            answer = pool.submit(request)
            wait_until(lambda: any(j["name"].startswith(job) for j in node.d.get("/nodes/localhost/workers")["jobs"]), "it waits")
            event()
            self.assertEqual(answer.result().status, 200, repr(answer.result()))

    def run_guest(self, node, vmid=100):
        return QemuGuest(self, node.d, vmid, [node.d.path(self.volid)], drive=",file.locking=off", more=["-S"])

    def begin_migration(self, source, target):
        self.configure(source, "migrate")
        self.activate(target, source)
        self.assertEqual(self.holders(), [source.name, target.name])


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
@needs_program("qemu-system-x86_64")
class Files(Claims):
    def test_a_command_that_changes_a_volume_runs_on_its_holder(self):
        n1, n2 = self.n1.d, self.n2.d
        volume = n1.alloc("pool", 100, format="qcow2")
        n1.pvesm("activate", volume)
        for words in ("resize", volume, "8M"), ("snapshot", "add", volume, "monday"), ("snapshot", "rollback", volume, "monday"):
            self.assertIn("run the command there", n2.pvesm(*words, "--node", "n2", check=False).err)
            n2.pvesm(*words)
        self.assertEqual(n2.get(n2.at("pool", f"/content/{volume}"))["size"], 8 << 20)
        self.assertIn("is active on node 'n1'", n2.pvesm("activate", volume, check=False).err)
        n2.pvesm("deactivate", volume, check=False)
        self.assertEqual([d.get(d.at("pool", "/holder"), volume=volume) for d in (n1, n2)], [{}, {"node": "n1"}])
        n2.pvesm("free", volume)
        self.assertNotIn(volume, n1.volids("pool"))

    def test_only_an_unused_lease_is_reclaimed(self):
        n1, n2 = self.n1, self.n2
        starter = subprocess.Popen(["cat"], stdin=subprocess.PIPE, preexec_fn=die_with_parent)
        self.activate(n1, pid=starter.pid)
        self.denied(n2, f"process {starter.pid}")
        guest = self.run_guest(n1)
        starter.communicate()
        self.denied(n2, "guest 100 is running")
        guest.kill()
        self.configure(n1)
        self.denied(n2, "configuration of guest 100")
        self.configure(n2)  # an offline migration
        self.refused(self.ask(n2, "activate"), 409)
        n2.d.pvesm("activate", self.volid, "--reclaim", "1")
        self.ends_with(n2)

        with self.subTest("a node that can't be asked keeps it"):
            n2.d.stop()
            self.denied(n1, "can't ask node 'n2'")
            self.ends_with(n2)

        with self.subTest("a guest that was moved here waits for its storaged to start"):
            self.configure(n1)
            self.succeeds_after(n1, "activate", lambda: self.ask(n1, "activate", reclaim=1), n2.start)
            self.ends_with(n1)

    def test_a_release_does_not_ask_libvirt(self):
        self.activate(self.n1)
        os.makedirs(self.n1.d.root + "/etc/libvirt/qemu")
        os.makedirs(self.n1.d.root + "/run/libvirt/qemu")
        with open(self.n1.d.root + "/etc/libvirt/qemu/web.xml", "w", encoding="ascii") as f:
            f.write("<domain>")  # a domain, and no libvirt that would answer
        self.activate(self.n2)
        self.ends_with(self.n2)

    def test_changes_reclaim(self):
        d = self.n2.d
        self.activate(self.n1)
        self.refused(d.request("PUT", d.at("pool", "/resize"), {"volume": self.volid, "size": "2M", "sync": 1}), 409)
        d.put(d.at("pool", "/resize"), volume=self.volid, size="2M", sync=1, reclaim=1)
        self.activate(self.n1)
        guest = self.run_guest(self.n1)
        content = d.at("pool", "/content/" + self.volid.replace("/", "%2F"))
        self.refused(d.request("DELETE", content, {"sync": 1, "reclaim": 1}), 409)
        guest.kill()
        d.done(d.delete(content, reclaim=1))
        self.assertEqual(d.volids("pool"), [])

    def test_a_template_takes_no_lease(self):
        self.volid = self.n1.d.post(self.n1.d.at("pool", "/template"), volume=self.volid, sync=1)
        for n in self.nodes:
            self.activate(n)
        self.assertEqual(self.holders(), [])
        self.deactivate(self.n1)

    def test_each_ending_of_a_migration_leaves_one_holder(self):
        n1, n2, n3 = self.nodes
        with self.subTest("it succeeds, for a guest that had no lease"):
            self.begin_migration(n1, n2)
            self.configure(n2, "migrate")
            self.deactivate(n1)
        with self.subTest("the target does not start; the last ticket may still be there"):
            self.begin_migration(n2, n3)
            self.deactivate(n3)
            self.ends_with(n2)
        with self.subTest("it is cancelled, and the target's QEMU takes a moment to end"):
            self.begin_migration(n2, n3)
            guest = self.run_guest(n3)
            self.configure(n2)
            ending = threading.Timer(0.5, guest.kill)
            ending.start()
            self.deactivate(n3)
            self.assertIsNotNone(guest.process.poll())
            ending.join()
            self.ends_with(n2)
        with self.subTest("the target dies after the switch"):
            for first, second in ((n2, n1), (n1, n2)):
                self.begin_migration(n2, n1)
                self.configure(n1, "migrate")
                self.deactivate(first)
                self.deactivate(second)
                self.ends_with()
        with self.subTest("a local disk is new on the target"):
            os.unlink(self.conf)
            self.activate(n3, n1)
            self.ends_with(n3)

    def test_a_killed_migration_does_not_block_the_next(self):
        n1, n2, n3 = self.nodes
        self.begin_migration(n1, n2)
        self.denied(n3, "under a migration ticket")
        self.begin_migration(n1, n3)
        self.begin_migration(n3, n2)  # the configuration had moved, but the source never deactivated
        self.configure(n1)
        self.activate(n1)
        self.ends_with(n1)

    def test_a_ticket_lives_as_long_as_the_guest_is_locked(self):
        def expire():
            folder = self.shared + "/priv/storaged/tickets/"
            path = folder + os.listdir(folder)[0]
            with open(path, encoding="ascii") as f:
                ticket = json.load(f)
            with open(self.tmp + "/ticket", "w", encoding="ascii") as f:
                json.dump({**ticket, "expires": 1}, f)
            os.replace(self.tmp + "/ticket", path)

        self.begin_migration(self.n1, self.n2)
        expire()
        wait_until(lambda: [t["state"] for t in self.tickets() if t["expires"] > time.time()] == ["prepared"], "it is renewed")
        self.configure(self.n2)
        expire()
        wait_until(lambda: not self.tickets(), "it ends, even if the slower node has just renewed it, too", 120)
        self.ends_with(self.n2)

    def test_the_next_step_waits_for_a_ticket_that_is_being_settled(self):
        n1, n2, _ = self.nodes
        requests = {"reclaim": lambda: n2.d.request("PUT", n2.d.at("pool", "/resize"), {"volume": self.volid, "size": "2M", "sync": 1}),
                    "prepare": lambda: n2.d.request("POST", "/cluster/migrate", {"op": "prepare", "volume": self.volid, "target": "n3"})}
        for job, request in requests.items():
            self.begin_migration(n1, n2)
            os.kill(n1.d.pid, signal.SIGSTOP)
            n2.d.pvesm("migrate", "commit", self.volid)
            self.succeeds_after(n2, job, request, lambda: os.kill(n1.d.pid, signal.SIGCONT))

    def test_the_holder_activates_a_disk_that_moves_under_its_guest(self):
        self.activate(self.n1)
        os.makedirs(self.shared + "/priv/storaged/marks")
        with open(f"{self.shared}/priv/storaged/marks/{self.volid.replace(':', '%3A').replace('/', '%2F')}.json", "w", encoding="ascii") as f:
            json.dump({"volume": self.volid, "state": "moving", "from": self.volid, "node": "n1", "id": "1"}, f)
        self.denied(self.n1, "unfinished move")  # a stopped guest must not start during the copy
        self.denied(self.n2, "being moved")
        self.run_guest(self.n1)
        self.activate(self.n1)
        self.must(self.n1, "activate")

    def test_a_shared_disk_takes_no_lease(self):
        n1, n2, n3 = self.nodes
        self.activate(n1)
        self.run_guest(n1)
        self.denied(n2, "share")
        n2.d.pvesm("shared-volume", "add", self.volid)
        self.assertEqual(n3.d.pvesm("shared-volume", "list", "pool").lines, [self.volid])
        self.activate(n2)
        second = self.run_guest(n2, 101)
        self.configure(n1, "migrate")
        self.activate(n3, n1)
        self.deactivate(n3)
        self.ends_with()
        self.cli_refused(n3.d.pvesm("shared-volume", "remove", self.volid, check=False), text="stop one of them")
        second.kill()
        self.configure(n1)
        n3.d.pvesm("shared-volume", "remove", self.volid)
        self.ends_with(n1)
        self.assertEqual(n3.d.pvesm("shared-volume", "list", "pool").lines, [])

    def test_only_a_disk_that_exists_is_shared(self):
        d = self.n1.d
        d.pvesm("shared-volume", "add", self.volid)
        d.pvesm("free", self.volid)
        self.refused(self.ask(self.n1, "share"), 404)
        self.assertEqual(d.pvesm("shared-volume", "list", "pool").lines, [])


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class Enforced(Claims):
    """The example plugin has locks of its own, like LVM with lvmlockd."""

    storage_type = "example"

    def modes(self):
        found = {}
        for name in os.listdir(self.tmp + "/pool"):
            if name.startswith(".access@"):
                with open(f"{self.tmp}/pool/{name}", encoding="ascii") as f:
                    found[name.split("@")[2]] = f.read(1)
        return found

    def test_a_volume_that_is_active_without_a_lease_is_reclaimed(self):
        self.activate(self.n1)
        os.unlink(f"{self.shared}/priv/storaged/leases/pool/{self.volid[5:]}")
        self.refused(self.ask(self.n2, "activate"), 409)
        self.activate(self.n2)
        self.assertEqual((self.holders(), self.modes()), (["n2"], {"n2": "x"}))

    def test_a_shared_disk_is_activated_shared(self):
        self.activate(self.n1)
        self.must(self.n2, "share")
        self.activate(self.n2)
        self.assertEqual((self.holders(), self.modes()), ([], {"n1": "s", "n2": "s"}))


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class LosingNode(Claims):
    arguments = ("--gone-after", "12")

    def lose_n3(self):
        self.configure(self.n3)
        self.activate(self.n3)
        self.n3.d.kill()
        self.n3.kill_corosync()
        wait_until(lambda: self.n1.online() == ["n1", "n2"], "n3 is out")

    def fence_by_ha(self, agent_state):
        """The files as the manager leaves them. It takes the lock 120 s after its last renewal."""
        now = int(time.time())
        lock = self.shared + "/priv/lock/ha_agent_n3_lock"
        os.makedirs(lock)
        os.utime(lock, (now + 110, now + 110))
        os.makedirs(self.shared + "/ha", exist_ok=True)
        for name, status in (("nodes/n3/lrm_status", {"state": agent_state, "mode": "active", "results": {}, "timestamp": now - 10}),
                             ("ha/manager_status", {"master_node": "n1", "node_status": {"n1": "online", "n2": "online", "n3": "unknown"}})):
            with open(f"{self.shared}/{name}", "w", encoding="ascii") as f:
                json.dump(status, f)


@needs_program("mmdebstrap")
class OnCeph(LosingNode):
    def blocklist(self):
        return list(ceph.command(self.ceph, {"prefix": "osd dump"})[0]["blocklist"])

    def pretend_reboot(self, volid):
        """Makes the volume's lease one of an earlier boot."""
        boot = Path("/proc/sys/kernel/random/boot_id").read_text("ascii").strip()
        lease, = Path(self.shared).glob(f"**/leases/**/*{volid.split(':')[1]}*")
        lease.write_text(lease.read_text().replace(boot, boot[::-1]))

    def test_a_node_that_was_reset_before_the_takeover_needs_no_second_reboot(self):
        self.ceph = start_beside_nodes(self)
        self.n1.d.pvesm("add", "rbd", "kube", "--monhost", MONITOR, "--keyring", self.ceph.share + "/ceph/keyring")
        wait_until(lambda: "kube" in str(self.n3.d.get("/storage")), "n3 sees the storage")
        first, of_this_boot, by_hand, last = volids = [self.n3.d.alloc("kube", vmid) for vmid in range(101, 105)]
        for volid in volids:
            self.n3.d.pvesm("activate", volid)
        self.lose_n3()
        self.fence_by_ha("active")
        for volid in first, by_hand, last:
            self.pretend_reboot(volid)

        def recover(volid):
            write_conf(self.shared, 101, f"virtio0: {volid}\n", "n1")
            self.n1.d.post(self.n1.d.at("kube", "/activate"), volume=volid, reclaim=1)

        def assert_stays_fenced():
            self.n3.start()
            wait_until(lambda: "reboot it" in self.n3.d.status("kube").get("reason", ""), "n3 asks for a reboot")
            self.n3.d.kill()
            entry, = self.blocklist()
            ceph.command(self.ceph, {"prefix": "osd blocklist", "blocklistop": "rm", "addr": entry})

        recover(first)
        recover(of_this_boot)  # its watchdog has failed
        assert_stays_fenced()
        status = Path(self.shared, "nodes/n3/lrm_status")
        armed = status.read_text("ascii")
        # Without these two files only the administrator's word counts, which does not say that n3 was reset.
        status.unlink()
        Path(self.shared, "priv/storaged/running/n3.json").unlink(missing_ok=True)
        wait_until(lambda: self.n1.d.pvesm("activate", by_hand, "--force", check=False).rc == 0, "n3 counts as gone", 60, 1)
        assert_stays_fenced()
        status.write_text(armed, "ascii")
        recover(last)
        self.assertEqual(len(self.blocklist()), 1)
        self.n3.start()
        wait_until(lambda: self.n3.d.status("kube")["active"], "n3 has its storage again", 30, 0.2)


class Dead(LosingNode):
    def test_fencing_by_ha_ends_the_wait(self):
        self.lose_n3()
        self.fence_by_ha("active")
        self.denied(self.n1, "active on node 'n3'")  # its guest is not here
        self.configure(self.n1)
        self.activate(self.n1)
        self.ends_with(self.n1)
        self.assertIn("its watchdog has reset it", self.n1.d.log)

    def test_dlm_is_told_without_an_activation(self):
        """No DLM runs here, so this ends with the plugin's attempt to reach it."""
        with open(self.shared + "/storage.cfg", "a", encoding="ascii") as f:
            f.write("\nlvm: group\n\tvgname group\n\tshared 1\n\tdisable 1\n")
        wait_until(lambda: "group" in [r["storage"] for r in self.n1.d.get("/storage")], "n1 sees the storage")
        os.makedirs(self.shared + "/ha")
        with open(self.shared + "/ha/manager_status", "w", encoding="ascii") as f:
            f.write("{}")

        def is_watching():
            return any(j["name"] == "await-ha n3" for j in self.n1.d.get("/nodes/n1/workers")["jobs"])

        self.lose_n3()
        wait_until(Path(self.n1.root, "var/lib/storaged/lost-nodes/n3.json").exists, "n1 waits for HA")
        self.assertNotIn("DLM", self.n1.d.log)
        self.fence_by_ha("active")
        wait_until(lambda: "DLM no longer has to wait" in self.n1.d.log, "DLM is told")
        wait_until(lambda: not is_watching(), "the attempt has ended")
        self.assertNotIn("can't tell DLM", self.n1.d.log)


if __name__ == "__main__":
    main(namespace=True)
