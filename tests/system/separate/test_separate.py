#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm separate: each finding of the plan, the order of the commands, abort, and the whole way."""
import contextlib
import errno
import json
import os
import pathlib
import re
import tempfile
import unittest

from tests.lib.base.harness import REPO, DaemonTest, main, needs_program, qemu_img_info, qemu_reads, qemu_write, run, tmpfs, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.separating import PATIENCE, TARGET, SeparateTest, options
from tests.lib.guests.qemuguest import QemuGuest
from tests.lib.ha.fencecase import SERVER
from tests.lib.releases.release import previous_release, too_old_release
from tests.lib.storage.hangfs import HangFs

ISO, BACKUP = "sh:iso/setup.iso", "sh:backup/vzdump-qemu-101-2026_01_01-10_00_00.vma"


class SingleNode(DaemonTest):
    def test_bad_input(self):
        for words, text in ((("plan", "n1", *options(TARGET)), "sees no other member"), (("plan", "n9", *options(TARGET)), "not a member"),
                            (("plan", "n9"), "--storage"), (("plan", "n9", "--storage", "ab", "--server", "x"), "add --type"),
                            (("plan", "n9", *options(TARGET), "--nodes", "n1"), "always restricted"),
                            (("plan", "n9", *options(TARGET), "--wwid", "3600"), "--type lvm"),
                            (("move", "n9"), "not being separated"), (("status", "n9"), "not being separated"), (("isolate", "n9"), "--confirm"),
                            (("isolate", "n9", "--confirm", "n8"), "expected the node's name"),
                            (("isolate", "n1", "--confirm", "n1"), "node that stays")):
            with self.subTest(words):
                self.cli_refused(self.d.pvesm("separate", *words, check=False), text=text)
        self.assertEqual(self.d.pvesm("separate", "status").out, "Separations: 0\n")

    def test_reservation_that_outlives_a_separation_is_reported(self):
        rows = {name: {"fenced": 1, "method": "reservation", "proof": "done", "params": {}} for name in ("ibm", "filer")}
        path = pathlib.Path(self.root, "etc/pve/priv/storaged/fencing/state.json")
        path.parent.mkdir(parents=True)
        path.write_text(json.dumps({"version": 1, "nodes": {"n3": {"state": "separated", "storages": rows}}}))
        pathlib.Path(self.d.config).write_text("lvm: ibm\n\tvgname ibm\n\tdisable\n\nnfs: filer\n\tserver 127.0.0.1\n\texport /x\n\tdisable\n")
        [row] = [r for r in self.d.get("/nodes/localhost/doctor") if r["code"] == "LUNS_RESERVED"]
        self.assertEqual((row["object"], row["severity"]), ("ibm", "warning"))
        self.assertIn("separate release n3", row["action"])
        self.cli_refused(self.d.pvesm("separate", "release", "n3", check=False), text="--confirm")
        self.assertIn("ibm", self.d.pvesm("separate", "release", "n3", "--confirm", "n3", check=False).err)  # there is no such group
        self.assertEqual(json.loads(path.read_text())["nodes"]["n3"]["storages"].keys(), rows.keys())

    def test_damaged_journal_is_reported(self):
        path = pathlib.Path(self.root, "etc/pve/priv/storaged/separate/n2.json")
        path.parent.mkdir(parents=True)
        for text in ("{", "[]", '{"version":2,"node":"n2","storage":"s"}', '{"version":1,"node":"n2","storage":"s","steps":7}'):
            path.write_text(text)
            self.cli_refused(self.d.pvesm("separate", "abort", "n2", check=False), text="is damaged")


@needs_program("qemu-system-x86_64")
@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Plan(SeparateTest):
    """The cases share one cluster, and leave it as they found it."""

    # Guarantee: true-copies
    def test_each_finding(self):
        self.begin()
        self.volid, self.seen = self.add_guest(101, "qcow2"), set()
        for case in (self.managers, self.guests, self.other_names, self.running_guests, self.volumes, self.shared_storages, self.targets,
                     self.other_work, self.members):
            with self.subTest(case.__name__):
                wait_until(lambda: not self.plan()["blockers"], "the plan has no blockers", 60, 0.2)
                case()
        table = pathlib.Path(REPO, "storaged/modules/separate/findings.c").read_text()
        blockers = re.findall(r'{ "([A-Z_]+)",(?:\s+(?:\w*MSG\(\w+,|"[^"]*"\)?))+ }', table)
        self.assertEqual(self.seen, set(blockers))

    def blocks(self, code, text, **params):
        def found():
            return [b for b in self.plan(**params)["blockers"] if b["code"] == code and text in b["text"] and b["remedy"]]
        try:
            wait_until(found, code, 60, 0.2)
        except AssertionError:
            self.fail(f"no {code} with '{text}': {self.plan(**params)['blockers']}")
        self.assertNotEqual(self.separate("prepare", check=False, **params).rc, 0)
        self.assertEqual(self.first.d.request("GET", self.url).status, 404)
        self.assertNotIn("solo", self.storages(self.first))
        self.seen.add(code)

    @contextlib.contextmanager
    def file(self, path, text):
        path = pathlib.Path(self.first.pve, path)
        path.parent.mkdir(parents=True, exist_ok=True)
        before = path.read_text() if path.exists() else None
        path.write_text((before or "") + text)
        try:
            yield
        finally:
            path.unlink() if before is None else path.write_text(before)

    def managers(self):
        with self.file("ha/resources.cfg", "vm: 101\n\tgroup a\n\nvm: 1010\n"), self.file("ha/rules.cfg", "node-affinity: a\n\tnodes n1,n3:2\n"):
            self.blocks("HA", "vm: 101")
            self.assertEqual(self.plan()["ha"], ["vm: 101", "node-affinity: a"])
            r = self.separate("plan", check=False)
            self.assertEqual((r.rc, r.out.count("BLOCKER: ")), (1, 2))
        with self.file("replication.cfg", "local: 101-0\n\ttarget n1\n\nlocal: 200-0\n\ttarget n3\n\nlocal: 201-0\n\ttarget n2\n"):
            self.blocks("REPLICATION", "200-0")
            self.assertEqual(self.plan()["replication"], ["local: 101-0", "local: 200-0"])
        with self.file(self.node.path("var/lib/ceph/osd/ceph-4"), ""):
            self.blocks("CEPH_DAEMON", "ceph-4")
        with self.file(self.node.path("var/lib/ceph/3f6a1c2e-8d54-11ef-9a77-525400123456/mgr.n3.qxlhzd"), ""):
            self.blocks("CEPH_DAEMON", "mgr.n3.qxlhzd")
        self.assertFalse(os.path.exists("/dev/watchdog99"))
        with self.file("storage.cfg", "\nnfs: filer\n\tserver 10.77.0.1\n\texport /vm\n\tpath /mnt/pve/filer\n\tdisable\n"):
            with self.file("cluster.cfg", "watchdog: /dev/watchdog99\nfencing: auto\n"):
                wait_until(lambda: "FENCING_IS_ON" in str(self.plan()["warnings"]), "fencing is automatic", 60, 0.2)
                for phase in "prepare", "move":
                    self.separate(phase)
                self.refuses("detach", "automatic fencing would reset node 'n3'")
                self.seen.add("AUTOMATIC_FENCING")
                self.abort_under_a_guest_with_snapshots()
            wait_until(lambda: "FENCING_IS_ON" not in str(self.plan()["warnings"]), "fencing is manual again", 60, 0.2)
            self.assertIn("NOT_VERIFIED", [w["code"] for w in self.plan()["warnings"]])

    def abort_under_a_guest_with_snapshots(self):
        d = self.node.d
        d.pvesm("snapshot", "add", self.disk(101), "later")
        guest = QemuGuest(self, d, 101, [d.path(self.disk(101))], more=("-S",))
        self.refuses("abort", "stop the guest, or delete them")
        self.assertEqual((d.volids("sh"), self.status()["next"]), ([self.volid], "detach"))
        guest.kill()
        self.separate("abort")

    def guests(self):
        with self.file(self.conf(101), "lock: backup\n"):
            self.blocks("GUEST_LOCKED", "101")
        with self.file(self.conf(101), "unused0: sh:101/vm-101-disk-9.raw\n"):
            self.blocks("VOLUME_MISSING", "disk-9")
        with self.file(self.conf(200, self.first), f"scsi0: {self.volid},shared=1\n"):
            self.blocks("VOLUME_SHARED", "guest 200 on node 'n1'")
        d, share = self.node.d, self.node.path("mnt/pve/sh")
        with self.file(self.conf(101), f"scsi1: {self.server}/web.img\n"):  # through another mount
            self.blocks("GUEST_FILE", "web.img")
        for line, text in ((f"args: -kernel {share}/boot/kernel.img", "kernel.img"), ("hookscript: sh:snippets/gone.sh", "gone.sh"),
                           (f"scsi1: {d.path(d.alloc('sh', 555))}", "change that to the volume id")):
            with self.file(self.conf(101), line + "\n"):
                self.blocks("GUEST_FILE", text)
        with self.file(f"nodes/{self.node.name}/lxc/102.conf", f"mp0: {share}/data,mp=/data\n"):
            self.blocks("GUEST_FILE", "/data' (mp0)")
        self.node.path("linked").symlink_to(share)
        with self.file(f"nodes/{self.node.name}/lxc/102.conf", f"mp0: {self.node.path('linked')},mp=/data\n"):
            self.blocks("GUEST_FILE", "/linked' (mp0)")
        overlay = d.alloc("local", 101, format="qcow2")
        run("qemu-img", "rebase", "-u", "-F", "raw", "-b", d.path("sh:555/vm-555-disk-0.raw"), d.path(overlay))
        with self.file(self.conf(101), f"scsi1: {overlay}\n"):
            self.blocks("GUEST_FILE", "sh:555/vm-555-disk-0.raw")

    def other_names(self):
        d = self.node.d
        d.pvesm("add", "dir", "mine", "--path", self.server + "/n3", "--nodes", "n3", "--content", "images")
        volid = d.alloc("mine", 400)
        self.node.path("var/lib/vz/images/400").symlink_to(self.server + "/n3/images/400")
        for name in volid, volid.replace("mine", "local"):
            with self.file(self.conf(101), f"scsi1: {name}\n"):
                self.blocks("GUEST_FILE", f"may lose '{name}' when the node is cut off from storage 'sh'")
        d.pvesm("remove", "mine")
        with self.file(self.conf(101), "scsi1: /dev/rbd/site/web\n"):
            self.assertEqual(self.plan()["blockers"], [])
            with self.file("storage.cfg", "\nrbd: pool\n\tmonhost 10.77.0.1\n\tpool vms\n\tnodes n2\n"):
                self.blocks("GUEST_FILE", "cut off from storage 'pool'")
        with self.file(self.conf(101), "vmstatestorage: sh\n"):
            self.blocks("GUEST_FILE", "saves its memory")
        with self.file(d.path(ISO), "x"), self.file(d.path("local:iso/setup.iso"), "y"), self.file(self.conf(101), f"ide2: {ISO},media=cdrom\n"):
            self.blocks("GUEST_FILE", "'local:iso/setup.iso' exists already", storage="local")

    def running_guests(self):
        d = self.node.d
        d.pvesm("snapshot", "add", self.volid, "before")
        with self.file(d.path(ISO), "x" * 4096):
            guest = QemuGuest(self, d, 101, [d.path(self.volid)], more=("-S", "-cdrom", d.path(ISO)))
            self.blocks("SNAPSHOTS", self.volid)
            self.blocks("MEDIA", ISO)
            guest.kill()
        guest = QemuGuest(self, d, "mute", [d.path(self.volid)], more=("-S",), monitor=False)
        self.blocks("GUEST_NOT_MOVABLE", "guest")
        guest.kill()

    def volumes(self):
        volid = self.node.d.alloc("sh", 300)
        self.node.d.pvesm("activate", volid)
        self.blocks("VOLUME_HELD", volid)
        self.node.d.pvesm("deactivate", volid)
        self.first.d.pvesm("activate", volid)
        self.first.d.pvesm("migrate", "prepare", volid, "--target", "n3")
        self.blocks("MIGRATION", volid)
        self.first.d.pvesm("migrate", "abort", volid)

    def shared_storages(self):
        with self.file("storage.cfg", "\niscsidirect: direct\n\tportal 10.77.0.1\n\ttarget iqn.2026-01.lab:vm\n"):
            self.blocks("STORAGE_UNPROVABLE", "'direct'")
        with self.file("storage.cfg", "\ndir: gone\n\tpath /mnt/pve/gone\n\tshared 1\n\tis_mountpoint yes\n"):
            self.blocks("STORAGE_UNAVAILABLE", "gone")
        os.mkdir(self.tmp + "/common")
        with self.file("storage.cfg", f"\ndir: common\n\tpath {self.tmp}/common\n"):
            self.blocks("STORAGE_UNMARKED", "'common'")

    def targets(self):
        self.blocks("TARGET_INVALID", "does not exist", storage="solo")
        self.blocks("TARGET_INVALID", "export", storage="solo", type="nfs", server="10.77.0.1")
        self.blocks("TARGET_INVALID", "sh", **dict(TARGET, storage="sh"))
        self.blocks("TARGET_UNREACHABLE", "mount point", **TARGET, is_mountpoint="yes")
        self.blocks("TARGET_SHARED", "other nodes", storage="sh")
        self.blocks("TARGET_SHARED", "overlaps with storage 'sh'", **dict(TARGET, path="/mnt/pve/sh/solo"))
        self.blocks("TARGET_CONTENT", "images", **TARGET, content="iso")
        sparse = self.node.d.alloc("sh", 101, size="1T")
        with tmpfs(str(self.node.path("mnt/pve/solo")), "4m"), self.file(self.conf(101), f"scsi1: {sparse}\n"):
            self.assertEqual(self.plan()["blockers"], [])  # it is empty
            qemu_write(self.node.d.path(sparse), 1, 0, 8 << 20, "raw")
            self.blocks("TARGET_FULL", "solo")

    def other_work(self):
        self.first.d.pvesm("separate", "prepare", "n2", "--storage", "local", timeout=PATIENCE)
        self.blocks("OTHER_SEPARATION", "n2")
        self.first.d.pvesm("separate", "abort", "n2", timeout=PATIENCE)

    def members(self):
        for name in "n1", "n2":
            self.node.pvecm("votes", name, "0")
        self.blocks("NODE_NOT_READY", "only node 'n3' has a vote")
        for name in "n1", "n2":
            self.node.pvecm("votes", name, "1")
        self.nodes[1].d.stop()
        self.blocks("NODE_NOT_READY", "n2")
        self.nodes[1].service("stop", "corosync")
        self.blocks("NODE_OFFLINE", "n2")
        self.node.service("stop", "corosync")
        self.blocks("NO_QUORUM", "quorum")


@needs_program("qemu-system-x86_64")
@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Story(SeparateTest):
    def add_template(self, vmid, owner, clones):
        d = self.node.d
        self.add_guest(vmid, "qcow2")
        base = d.pvesm("template", self.disk(vmid), "--output-format", "json").json
        self.conf(vmid).unlink()
        del self.patterns[vmid]
        self.define(vmid, f"template: 1\nvirtio0: {base}\n", owner)
        volids = [base]
        for clone, n in clones.items():
            volids.append(d.pvesm("clone", base, str(clone), "--output-format", "json").json)
            self.define(clone, f"virtio0: {volids[-1]}\n", n)
            if n is self.node:
                self.patterns[clone] = vmid
        return volids

    def test_there_and_back_and_there(self):
        self.begin()
        for volid in (ISO, BACKUP):
            pathlib.Path(self.node.d.path(volid)).write_bytes(b"x" * 4096)
        self.start_guest()
        self.node.d.pvesm("snapshot", "add", self.add_guest(101, "qcow2", f"ide2: {ISO},media=cdrom\n"), "before")
        self.add_template(110, self.node, {111: self.node})
        foreign, _ = self.add_template(120, self.first, {121: self.node})
        self.plan_changes_nothing(foreign)
        self.storage_must_be_exclusive()
        self.abort_brings_all_back()
        base, clone = self.add_template(130, self.node, {131: self.first})
        self.commands_keep_their_order()
        original = self.lose_a_copy()
        self.separate("isolate")
        self.check_separated(left=[ISO, BACKUP, foreign, base, clone, original])
        self.first.d.pvesm("activate", clone)
        self.assertIn("solo:iso/setup.iso", self.conf(101).read_text())
        self.assertIn("before", self.node.d.pvesm("snapshot", "list", self.disk(101)).out)
        self.assertIn("base-110", qemu_img_info(self.node.d.path(self.disk(111)))["backing-filename"])
        self.refuses("abort", "can't be undone")

    def lose_a_copy(self):
        copy = self.disk(102)
        os.unlink(self.node.d.path(copy))
        self.refuses("isolate", f"guest 102 can't open '{copy}'")
        self.conf(102).unlink()
        del self.patterns[102]
        return copy.replace("solo:", "sh:")

    def plan_changes_nothing(self, foreign):
        before, plan = self.first.d.config_text(), self.plan(**TARGET, bwlimit=1024)
        rows = {row["volid"]: row for row in plan["volumes"]}
        self.assertEqual((plan["blockers"], {w["code"] for w in plan["warnings"]}), ([], {"NO_SPARE_VOTE", "FULL_CLONE", "LEFT_BEHIND"}))
        self.assertEqual({g["vmid"]: g["running"] for g in plan["guests"]}, {100: 1, 101: 0, 110: 0, 111: 0, 121: 0})
        self.assertEqual({v: r["action"] for v, r in rows.items() if r["action"] != "move"}, {ISO: "copy", BACKUP: "stay", foreign: "stay"})
        self.assertEqual((rows[self.disk(100)]["live"], rows[self.disk(101)]["snapshots"], rows[self.disk(121)]["base"]), (1, 1, foreign))
        self.assertEqual((rows[foreign]["shared_with"], plan["bytes"], plan["seconds"]), ([120], (5 << 20) + 4096, 6))
        self.assertEqual(plan["votes"], {"before": 3, "after": 2, "quorum": 2, "spare": 0, "qdevice": 0})
        self.assertIn("No blockers", self.separate("plan", on=self.node).out)
        self.assertEqual((self.first.d.config_text(), self.node.path("mnt/pve/solo").exists()), (before, False))

    def storage_must_be_exclusive(self):
        self.assertRegex(self.refuses("prepare", "on node 'n1'", **dict(TARGET, path=f"{self.tmp}/common")).out, r"solo +cluster +n2 +FAILED")
        self.refuses("move", "separate prepare n3 first")
        self.refuses("prepare", "with other options")
        self.separate("abort")
        self.node.path("mnt/pve/alias").symlink_to("sh")
        self.refuses("prepare", "reach it as storage 'sh'", **dict(TARGET, path="/mnt/pve/alias", content="images,iso"))
        self.separate("abort")
        self.check_undone()

    def abort_brings_all_back(self):
        before = self.conf(101).read_text(), len(self.first.d.volids("sh"))
        for phase in ("prepare", "move", "detach"):
            self.separate(phase, on=self.node)
        self.check_guests("solo")
        self.assertEqual([m["state"] for m in self.first.d.get("/nodes/n1/moves")], ["moved"] * 5)
        self.assertEqual(self.storages(self.first), {"sh": "n1,n2", "solo": "n3"})
        self.write(101, 7)
        self.separate("abort")
        self.check_undone()
        self.assertEqual((self.conf(101).read_text(), len(self.first.d.volids("sh"))), before)

    def commands_keep_their_order(self):
        self.separate("prepare")
        self.refuses("detach", "separate move n3 first")
        self.separate("move")
        self.refuses("detach", self.add_guest(102))
        self.assertEqual(self.status()["next"], "move")
        self.separate("move")
        self.separate("detach")
        self.assertRegex(self.refuses("verify", "unmount it on that node").out, r"sh +node +n3 +FAILED")
        self.refuses("isolate", "separate verify n3 first")
        self.revoke()
        self.assertRegex(self.separate("verify").out, r"sh +node +n3 +refused")
        self.assertIn("Next: pvesm separate isolate n3", self.separate("status").out)
        self.refuses("isolate", "node that stays", on=self.node)
        self.refuses("release", "has not left the cluster", confirm="n3")
        before = self.first.d.config_text()
        self.first.d.add_dir("late", shared=1)
        self.refuses("isolate", "detach again")
        self.assertIn("Next: pvesm separate detach n3", self.separate("status").out)
        self.separate("detach")
        self.first.d.pvesm("remove", "late")
        self.assertEqual(self.first.d.config_text(), before)
        self.separate("verify")
        self.grant(self.node)
        self.refuses("isolate", "storage 'sh' failed the check")
        self.assertEqual((self.status()["can_isolate"], self.status()["can_abort"]), (0, 1))
        self.revoke()
        with self.first.lockspace(*self.nodes):
            self.refuses("isolate", "DLM lockspace")


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class ProxmoxVe(SeparateTest):
    """clusterfs stands for pmxcfs, and the test takes the administrator's steps."""

    def leave_by_hand(self):
        n, local = self.node, self.node.path("var/lib/storaged/clusterfs/local")
        for verb, name in ("mask", "corosync"), ("stop", "clusterfs"), ("stop", "corosync"):
            n.service(verb, name)
        local.touch()
        n.service("start", "clusterfs")
        for path in f"{n.pve}/corosync.conf", n.conf:
            os.unlink(path)
        n.service("stop", "clusterfs")
        local.unlink()
        n.service("start", "clusterfs")

    def test_ha_is_stopped_where_the_quorum_will_be_lost(self):
        self.begin()
        self.first.pvecm("votes", "n3", "2")
        for n in self.nodes:
            run("install", "-D", "/dev/null", n.path("usr/bin/pmxcfs"))
        for phase in "prepare", "move", "detach":
            self.separate(phase)
        self.revoke()
        self.separate("verify")
        self.assertRegex(self.separate("isolate").out, r"(?s)stop pve-ha-lrm.*On node n3.*pvecm expected 2.*start pve-ha-crm")
        self.grant(self.node)
        for side in self.node, self.first:
            self.separate("abort", on=side)
        self.assertEqual((self.first.d.get("/cluster/separate"), self.storages(self.first)), ([], {"sh": None}))

    def test_ha_must_not_recover_guests_on_the_node(self):
        def set_state(state):
            status.write_text(json.dumps({"node_status": {"n1": "online", "n3": state}, "service_status": {"vm:200": {"node": "n1"}}}))
        self.begin()
        for n in self.nodes:
            run("install", "-D", "/dev/null", n.path("usr/bin/pmxcfs"))
        status = pathlib.Path(self.first.pve, "ha/manager_status")
        status.parent.mkdir(exist_ok=True)
        for phase in "prepare", "move", "detach":
            set_state("online")
            self.refuses(phase, "node-maintenance enable n3")
            set_state("maintenance")
            self.separate(phase)

    def test_its_steps_are_printed_and_checked(self):
        self.begin()
        self.add_guest(101)
        self.first.d.pvesm("user", "add", "ann@pve")
        for vmid in 101, 102:
            self.first.d.pvesm("acl", "add", f"/vms/{vmid}", "--users", "ann@pve", "--roles", "PVEVMAdmin")
        for n in self.nodes:
            run("install", "-D", "/dev/null", n.path("usr/bin/pmxcfs"))
        conf = pathlib.Path(self.first.pve, "corosync.conf")
        before = conf.read_text()
        for phase in "prepare", "move", "detach":
            self.separate(phase)
        self.revoke()
        self.separate("verify")
        self.assertRegex(self.separate("isolate").out, r"(?s)On node n3.*pmxcfs -l.*authkey.key.*updatecerts.*on node n1:\s+pvecm delnode n3")
        for side in self.first, self.node:
            self.refuses("isolate", "according to /etc/pve/corosync.conf", on=side)
        self.assertEqual((conf.read_text(), len(self.first.d.volids("sh"))), (before, 1))
        self.leave_by_hand()
        self.refuses("isolate", "according to /etc/corosync/authkey", on=self.node)
        os.unlink(self.node.authkey)
        self.separate("isolate", on=self.node)
        conf.write_text(re.sub(r"node {[^}]*name: n3[^}]*}", "", before).replace("config_version: ", "config_version: 1"))
        wait_until(lambda: all(len(n.d.get("/nodes")) == 2 for n in self.rest), "n3 is no member", 60, 0.1)
        self.assertRegex(self.separate("isolate").out, r"(?s)replaced the certificate authority.*pve-root-ca.key.*authorized_keys")
        self.check_separated()
        self.assertEqual([row["path"] for row in self.first.d.get("/access/acl")], ["/vms/102"])


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Snippets(SeparateTest):
    n_nodes = 2

    def test_hook_script_and_snippets_go_along(self):
        self.begin()
        self.first.d.pvesm("set", "sh", "--content", "images,snippets")
        text = "hookscript: sh:snippets/hook.sh\ncicustom: user=sh:snippets/user.yaml,vendor=sh:snippets/user.yaml\n"
        self.add_guest(101, more=text)
        os.makedirs(self.server + "/snippets", exist_ok=True)
        for name, mode in ("hook.sh", 0o755), ("user.yaml", 0o600):
            pathlib.Path(self.server, "snippets", name).write_text(f"#!/bin/sh\necho {name}\n")
            os.chmod(f"{self.server}/snippets/{name}", mode)
        self.assertEqual([b["code"] for b in self.plan(**TARGET, content="images")["blockers"]], ["GUEST_FILE"] * 2)
        for phase in "prepare", "move", "abort":
            self.separate(phase)
        self.assertIn(text, self.conf(101).read_text())
        for phase in "prepare", "move", "detach":
            self.separate(phase)
        self.revoke()
        for phase in "verify", "isolate":
            self.separate(phase)
        self.check_separated(left=["sh:snippets/hook.sh", "sh:snippets/user.yaml"])
        self.assertIn(text.replace("sh:", "solo:"), self.conf(101).read_text())
        self.assertEqual(run(self.node.d.path("solo:snippets/hook.sh")).out, "hook.sh\n")
        self.assertEqual(os.stat(self.node.d.path("solo:snippets/user.yaml")).st_mode & 0o777, 0o600)


@needs_program("qemu-system-x86_64")
@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class UnknownType(SeparateTest):
    """The core knows nothing about plugins/example. Each machine has its own /run, where a link stands for a mount."""
    n_nodes = 2

    def test_volume_of_the_example_plugin_goes_along_with_its_guest(self):
        self.begin()
        self.revoke()
        self.first.d.pvesm("remove", "sh")
        for n in self.nodes:
            n.path("run/ex").symlink_to(self.server)
        self.node.path("run/solo").mkdir()
        self.first.d.post("/storage", storage="ex", type="example", path="/run/ex", shared=1)
        wait_until(lambda: "ex" in self.storages(self.node), "n2 knows the storage")
        volid = self.node.d.alloc("ex", 101)
        self.define(101, f"virtio0: {volid}\n")
        qemu_write(f"{self.server}/vm-101-disk-0", 7, 65536, 65536, "raw")
        target = {"storage": "solo", "type": "example", "path": "/run/solo"}
        self.assertEqual([(v["volid"], v["action"]) for v in self.plan(**target)["volumes"]], [(volid, "move")])
        self.assertIn("storage 'solo' overlaps with storage 'ex'", [b["text"] for b in self.plan(**dict(target, path="/run/ex"))["blockers"]])
        self.separate("prepare", **target)
        for phase in "move", "detach":
            self.separate(phase)
        self.refuses("verify", "unmount the storage's directory on that node")  # the plugin's words
        self.node.path("run/ex").unlink()
        for phase in "verify", "isolate":
            self.separate(phase)
        wait_until(lambda: self.status(self.node)["state"] == "done", "the node has run its steps", PATIENCE, 0.1)
        self.assertEqual((self.storages(self.first), self.storages(self.node)), ({"ex": None}, {"solo": "n2"}))
        self.assertEqual((self.disk(101), self.first.d.volids("ex")), ("solo:vm-101-disk-0", []))
        self.assertTrue(qemu_reads(str(self.node.path("run/solo/vm-101-disk-0")), 7, 65536, 65536, "raw"))


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class MixedReleases(SeparateTest):
    n_nodes = 2

    def test_a_node_of_the_previous_release_may_stay_but_an_older_one_blocks(self):
        old = too_old_release()
        self.begin()
        self.add_guest(101)
        self.first.d.stop()
        self.first.start(build=old)
        self.wait_cluster(self.nodes)
        self.assertIn("node 'n1' runs storaged 0.5.0", self.node.d.pvesm("separate", "plan", "n1", *options(TARGET), check=False).out)
        self.first.d.stop()
        self.first.start(build=previous_release())
        self.wait_cluster(self.nodes)
        for phase in "prepare", "move", "detach":
            self.separate(phase)
        self.revoke()
        self.separate("verify")
        os.unlink(self.node.d.path(self.disk(101)))
        self.refuses("isolate", "guest 101 can't open")


@needs_program("ganesha.nfsd")
@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Exports(SeparateTest):
    n_nodes = 2

    def setUp(self):
        filer = self.enterContext(tempfile.TemporaryDirectory())
        self.addCleanup(run, SERVER, "stop", "--dir", filer)
        self.port = json.loads(run(SERVER, "start", "--dir", filer).out)["port"]
        super().setUp()
        run("ip", "addr", "add", "10.77.0.254/24", "dev", "br0")
        self.filer = pathlib.Path(filer)

    def detach_from(self, export, old, new):
        conf = self.filer / "ganesha.conf"
        conf.write_text(conf.read_text().replace(old, new))
        run(f"{REPO}/dist/storaged-export-ganesha", "--pid-file", self.filer / "ganesha.pid", "unfence-export", "n2", "10.77.0.2", "/x")  # reloads
        self.begin()
        for phase in "prepare", "move", "detach":
            self.separate(phase)
        self.revoke()
        with open(self.first.d.config, "a", encoding="ascii") as f:
            f.write(f"nfs: isos\n\tserver 10.77.0.254\n\texport {export}\n\tpath /mnt/pve/isos\n\toptions vers=4,port={self.port}\n\tnodes n1\n")
        wait_until(lambda: "isos" in self.storages(self.node), "n2 knows the storage")

    def test_a_squashed_root_proves_nothing(self):
        """Only QEMU's user gets as far as the storage's directory."""
        run("install", "-d", "-o", "daemon", "-m", "700", self.filer / "x/x", self.filer / "x/x/vms")
        self.detach_from("/x/vms", "No_Root_Squash", "Root_Squash")
        for n in self.nodes:
            n.path("etc/libvirt").mkdir()
            n.path("etc/libvirt/qemu.conf").write_text('user = "daemon"\n')
        self.assertRegex(self.refuses("verify", "accepted from QEMU's user").out, r"(?s)isos +cluster +n1 +works.*isos +node +n2 +FAILED")
        self.first.d.pvesm("set", "isos", "--disable", "1", "--force")
        self.node.path("mnt/pve/sh").rmdir()
        with contextlib.closing(HangFs(str(self.node.path("mnt/pve/sh")))) as mount:
            mount.error = errno.EACCES
            self.refuses("verify", "only root was refused")
            self.first.d.pvesm("set", "sh", "--shared", "0", "--delete", "nodes", "--force")
            self.refuses("verify", "Permission denied")

    def test_owners_of_a_read_only_library_only_have_to_read(self):
        self.detach_from("/x", "Access_Type = RW", "Access_Type = RO")
        self.refuses("verify", "--disable 1")  # it is meant for disks
        self.first.d.pvesm("set", "isos", "--content", "iso", "--force")
        self.assertRegex(self.separate("verify").out, r"(?s)isos +cluster +n1 +works +read.*isos +node +n2 +refused")


if __name__ == "__main__":
    main(namespace=True)
