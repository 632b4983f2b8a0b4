#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm fence with Ceph: the blocklist, takeovers, crashes, and caps for a node that keeps another pool."""
import errno
import json
import os
import shutil
import time
from datetime import datetime
from pathlib import Path
from unittest import mock

from tests.lib.api.monitoring import Inbox
from tests.lib.base.harness import main, wait_until
from tests.lib.storage.ceph import CephNodes, mds_key
from tests.system.ceph.test_rbd_nodes import Writer

ENTRY = "10.77.1.2:0/0"


class Base(CephNodes):
    FAULTS = f"fencing.recheck=error:{errno.EIO}"  # or the entries that the tests remove would come back
    may_miss_faults = True  # a test may end before the first recheck

    def setUp(self):
        with mock.patch.dict(os.environ, STORAGED_FAULTS=self.FAULTS):
            super().setUp()
        self.addCleanup(self.mon, "osd blocklist clear")
        for name in ("n1", "n2"):
            os.makedirs(f"{self.n1.root}/etc/pve/nodes/{name}", exist_ok=True)

    def wait_recorded(self):
        wait_until(lambda: [n["addresses"] for n in self.n1.get("/cluster/fence")["nodes"]] == ["10.77.1.1", "10.77.1.2"], "the recorded addresses")

    def step(self, node, action, storage="kube", **params):
        return node.post("/nodes/localhost/fence-step", storage=storage, action=action, params=json.dumps(params))

    def trial(self, node, storage="kube"):
        return self.step(node, "fence-try", storage)["proof"]

    def denied(self, text, *words):
        r = self.n1.pvesm(*words, check=False)
        self.assertNotEqual(r.rc, 0, r)
        self.assertIn(text, r.out + r.err)


class Pool(Base):
    # Guarantee: one-writer
    def test_volume_of_a_fenced_node_is_taken_over(self):
        self.add_rbd(pool="rbd")
        self.wait_recorded()
        volume = self.n2.alloc("kube", size="8192")
        self.n2.pvesm("activate", volume)
        self.denied("--force needs --dead-node", "activate", volume, "--force")
        self.assertIn("kube: fenced by Ceph blocklist: the OSD map lists 10.77.1.2; n1 writes", self.n1.pvesm("fence", "n2").out)
        self.mon("osd blocklist", blocklistop="rm", addr=ENTRY)
        self.denied("the storage does not confirm the fence", "activate", volume, "--force")

        wait_until(lambda: self.trial(self.n2) == "accepted", "the OSD has the new map")
        writer = Writer(self.on(2), self.n2.path(volume))
        self.addCleanup(writer.end)
        self.assertIn("ops", writer.say("write -P 7 0 4096"))
        self.n1.pvesm("fence", "n2")
        until = self.mon("osd dump")["blocklist"][ENTRY]
        self.n1.pvesm("activate", volume, "--force")
        self.assertIn("failed", writer.say("write -P 8 0 4096"))
        self.inside("qemu-io", "-f", "raw", "-r", "-c", "read -P 7 0 4096", self.n1.path(volume))
        self.assertEqual(self.trial(self.n2), "blocklisted")
        self.assertEqual(self.mon("osd dump")["blocklist"][ENTRY], until, "a takeover's own entry would end with a reboot")
        wait_until(lambda: "pvesm unfence n2" in self.n2.status("kube").get("reason", ""), "n2 says what to do")
        self.n1.pvesm("unfence", "n2", "--force")
        wait_until(lambda: self.trial(self.n2) == "accepted", "n2 writes")

    # Guarantee: other-protections
    def test_unfence_lifts_only_the_entry_of_the_fence(self):
        def add(days):
            self.mon("osd blocklist", blocklistop="rm", addr=ENTRY)
            self.mon("osd blocklist", blocklistop="add", addr=ENTRY, expire=days * 86400.0)

        def days_left():
            until = self.mon("osd dump")["blocklist"].get(ENTRY)
            return until and round((datetime.fromisoformat(until).timestamp() - time.time()) / 86400)

        self.add_rbd(pool="rbd")
        self.wait_recorded()
        with self.subTest("the administrator's earlier entry stays, and is too short if it ends within a day"):
            add(0.1)
            with self.assertRaisesRegex(AssertionError, "Ceph does not prolong an entry"):
                self.step(self.n1, "fence-probe", addresses="10.77.1.2")
            refusal = self.n1.pvesm("fence", "n2", check=False)
            self.assertIn("Ceph does not prolong an entry", refusal.out + refusal.err)
            for days in 3650, 7:  # the first is as long as a fence
                add(days)
                self.n1.pvesm("fence", "n2")
                self.n1.pvesm("unfence", "n2", "--force")
                self.assertEqual(days_left(), days)
        with self.subTest("one that has replaced the fence's entry stays"):
            self.mon("osd blocklist", blocklistop="rm", addr=ENTRY)
            self.n1.pvesm("fence", "n2")
            self.assertEqual(days_left(), 3650)
            add(30)
            self.assertIn("somebody else has blocklisted", self.n1.pvesm("unfence", "n2", "--force").out)
            self.assertEqual(days_left(), 30)
        with self.subTest("0.4.0 recorded only the fenced node"):
            self.mon("osd blocklist", blocklistop="rm", addr=ENTRY)
            self.n1.pvesm("fence", "n2")
            shutil.rmtree(Path(self.n1.root, "etc/pve/priv/storaged/blocklist"))
            self.n1.pvesm("unfence", "n2", "--force")
            self.assertIsNone(days_left())

    # Guarantee: one-writer
    def test_a_fence_is_confirmed_once_for_each_storage(self):
        self.add_rbd(pool="rbd")
        self.add_rbd("other")
        self.wait_recorded()
        first, second, other = (self.n2.alloc(storage, size="8192") for storage in ("kube", "kube", "other"))
        for volume in (first, second, other):
            self.n2.pvesm("activate", volume)
        self.n1.pvesm("fence", "n2")
        self.n1.pvesm("activate", first, "--force")
        self.mon("osd blocklist", blocklistop="rm", addr=ENTRY)  # from now on, a takeover fails if it asks
        self.n1.pvesm("activate", second, "--force")
        for _ in range(2):  # a refusal is not kept as a confirmation
            self.denied("the storage does not confirm the fence", "activate", other, "--force")

    # Guarantee: one-writer
    def test_a_crash_leaves_no_false_proof_and_can_be_undone(self):
        self.add_rbd(pool="rbd")
        self.wait_recorded()
        for point, words, is_listed in (("noted", ["fence"], False), ("fenced", ["fence"], True), ("reverted", ["unfence", "--force=1"], False)):
            self.n1.stop()
            with mock.patch.dict(os.environ, STORAGED_FAULTS=f"cutoff.{point}=kill"):
                self.n1 = self.start_node(1)
            self.n1.pvesm(*words, "n2", check=False)
            self.n1.wait_dead()
            self.n1 = self.start_node(1)
            self.assertEqual([row["fenced"] for row in self.n1.get("/cluster/fence")["nodes"][1]["storages"]], [0], point)
            self.assertEqual(ENTRY in self.mon("osd dump")["blocklist"], is_listed, point)
        self.n1.pvesm("unfence", "n2", "--force")
        self.assertEqual(self.n1.get("/cluster/fence")["nodes"][1]["state"], "unfenced")

    def test_user_with_profile_rbd(self):
        caps = {"mon": "profile rbd", "osd": "profile rbd pool=site, profile rbd pool=rbd"}
        self.add_rbd("own", pool="rbd", nodes="n1")
        self.add_rbd(pool="rbd", username="kube", keyring=self.new_key("kube", **caps))
        self.wait_recorded()
        admin = Path(self.n1.root, "etc/pve/priv/ceph.client.admin.keyring")
        admin.write_text(self.admin_keyring())
        params = {"keep-ceph": "1", "addresses": "10.77.1.2", "other-addresses": "10.77.1.1,fd00::1"}
        for _ in range(2):
            self.assertEqual(self.step(self.n1, "fence", **params)["method"], "Ceph caps")
        self.assertEqual((self.trial(self.n1), self.trial(self.n2), self.trial(self.n2, "own")), ("accepted", "permission denied", "accepted"))
        self.assertIn("pool=site, ", self.mon("auth get", entity="client.kube")[0]["caps"]["osd"])
        self.step(self.n1, "unfence", last="1", **params)
        self.assertEqual(self.mon("auth get", entity="client.kube")[0]["caps"], caps)
        self.n1.pvesm("remove", "own")  # its key could unfence

        self.n1.pvesm("fence", "n2")
        self.n1.pvesm("unfence", "n2", "--force")
        self.assertNotIn(ENTRY, self.mon("osd dump")["blocklist"])
        admin.unlink()
        self.n1.pvesm("fence", "n2")
        self.denied(f"run `ceph osd blocklist rm {ENTRY}`", "unfence", "n2", "--force")
        self.mon("osd blocklist", blocklistop="rm", addr=ENTRY)
        self.n1.pvesm("unfence", "n2", "--force")

    def test_user_who_may_not_blocklist_is_reported(self):
        self.add_rbd(pool="rbd", username="old", keyring=self.new_key("old", mon="allow r", osd="allow rwx pool=rbd"))
        self.assertIn("client.old may not add to Ceph's blocklist", self.n1.pvesm("doctor", check=False).out)

    def test_user_who_may_not_unfence_is_reported(self):
        def findings():
            return [row for row in self.n1.get("/nodes/n1/doctor") if row["code"] == "CANNOT_UNFENCE"]
        self.add_rbd(pool="rbd", username="narrow", keyring=self.new_key("narrow", mon="profile rbd", osd="profile rbd"))
        row, = findings()
        self.assertEqual(row["severity"], "warning")
        self.assertIn('allow command "osd blocklist"', row["summary"])
        admin = Path(self.n1.root, "etc/pve/priv/ceph.client.admin.keyring")
        admin.write_text(self.admin_keyring())
        self.assertEqual(findings(), [])
        admin.unlink()
        self.mon("auth caps", entity="client.narrow", caps=["mon", 'profile rbd, allow command "osd blocklist"', "osd", "profile rbd"])
        self.assertEqual(findings(), [])


class ShortEntry(Base):
    FAULTS = ""

    # Guarantee: one-writer
    def test_the_end_of_an_entry_is_announced_and_the_fence_restored(self):
        def row():
            return self.n1.get("/cluster/fence")["nodes"][1]["storages"][0]

        def findings():
            return {row["code"]: row["summary"] for row in self.n1.get("/nodes/n1/doctor")}
        self.add_rbd(pool="rbd")
        self.wait_recorded()
        volume = self.n2.alloc("kube", size="8192")
        self.n2.pvesm("activate", volume)
        self.n1.pvesm("monitor", "set", "--delay", "0", "--interval", "1")
        inbox = Inbox(self.n1, self.tmp)
        self.mon("osd blocklist", blocklistop="add", addr=ENTRY, expire=2 * 86400.0)
        until = self.mon("osd dump")["blocklist"][ENTRY]
        self.assertIn(f"but only until {until}", self.n1.pvesm("fence", "n2").out)
        self.assertEqual(row()["ends"], int(datetime.fromisoformat(until).timestamp()))
        self.assertIn("can't be prolonged", findings()["FENCE_ENDS"])
        wait_until(lambda: inbox.events("fence-ends:n2:kube") == ["raised"], "the alarm comes beforehand", 90)
        self.n1.pvesm("activate", volume, "--force")
        self.assertIn("all clients of address 10.77.1.2 are fenced", self.n1.log, "a short entry is no proof for a takeover")
        self.assertEqual(self.mon("osd dump")["blocklist"][ENTRY], until)

        self.mon("osd blocklist", blocklistop="rm", addr=ENTRY)  # as the monitors do when the time has come
        wait_until(lambda: row().get("restored"), "the fence is restored", 120, 1)
        self.assertGreater(datetime.fromisoformat(self.mon("osd dump")["blocklist"][ENTRY]).timestamp(), time.time() + 3000 * 86400)
        self.assertEqual({"FENCE_ENDS", "FENCE_RESTORED"} & set(findings()), {"FENCE_RESTORED"})


class FileSystem(Base):
    CEPH = {"mds": 1}
    POOLS = ()

    def test_nobody_is_advised_to_limit_the_administrator(self):
        self.n1.pvesm("add", "cephfs", "files", "--monhost", self.ADDRESSES[0], "--disable", "1")
        reply = self.n1.request("POST", "/nodes/localhost/fence-step", dict(storage="files", action="fence", params='{"keep-ceph": "1"}'))
        self.assertIn("give it a user of its own", self.fails(reply))

    def test_file_system_is_fenced(self):
        os.makedirs(f"{self.n1.root}/etc/pve/priv/ceph", exist_ok=True)
        keyring = self.new_key("files", mon="allow r", mds="allow rw", osd="allow rw tag cephfs data=cephfs")
        Path(self.n1.root, "etc/pve/priv/ceph/files.secret").write_text(mds_key(keyring) + "\n")
        Path(self.n1.root, "etc/pve/storage.cfg").write_text(
            f"cephfs: files\n\tpath /mnt/pve/files\n\tmonhost {self.ADDRESSES[0]}\n\tusername files\n\tdisable\n")
        self.wait_recorded()
        self.assertEqual(self.trial(self.n2, "files"), "accepted")
        probe = self.n1.request("POST", "/nodes/localhost/fence-step",
                                dict(storage="files", action="fence-probe", params='{"addresses": "10.77.1.2"}'))
        self.assertIn("client.files may not add to Ceph's blocklist", self.fails(probe))
        self.add_rbd(username="kube", keyring=self.new_key("kube", mon="profile rbd", osd="profile rbd"))
        self.step(self.n1, "fence-probe", "files", addresses="10.77.1.2")
        self.assertEqual(self.mon("osd dump")["blocklist"], {})
        self.assertIn("files: fenced by Ceph blocklist", self.n1.pvesm("fence", "n2").out)
        self.assertIn(self.trial(self.n2, "files"), ("blocklisted", "permission denied"))
        Path(self.n1.root, "etc/pve/priv/ceph.client.admin.keyring").write_text(self.admin_keyring())
        self.n1.pvesm("unfence", "n2", "--force")
        wait_until(lambda: self.trial(self.n2, "files") == "accepted", "n2 writes")
        self.limit_by_caps()

    def limit_by_caps(self):
        """As a separation asks for, if the node keeps a pool."""
        def trial(mds):
            self.mon("auth caps", entity="client.files", caps=["mon", "allow r", "mds", mds, "osd", "allow rw tag cephfs data=cephfs" + only_n1])
            answer = self.step(self.n2, "fence-try", "files")
            return answer["refused"], answer.get("readable", 0)
        only_n1 = " network 10.77.1.1/32"
        self.assertEqual([trial(mds) for mds in ("allow rw", "allow rw root_squash", "allow rw" + only_n1)], [(0, 0), (1, 1), (1, 0)])
        self.assertEqual(self.trial(self.n1, "files"), "accepted")


if __name__ == "__main__":
    main()
