#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Managed storages, and what is refused on Proxmox VE without the plugin.

Debian has no Proxmox VE, so pve-check and systemctl are scripts that print what the test gives them. LVM, lvmlockd and QEMU are real.
lab_manage.py has what needs active logical volumes.
"""
import contextlib
import http.client
import os
import pathlib
import unittest.mock

from tests.lib.api import openapi
from tests.lib.base.harness import REPO, DaemonTest, main, needs_program, needs_root, run, wait_until
from tests.lib.cluster.cluster import ClusterTest
from tests.lib.guests.qemuguest import QemuGuest, counts, small_storage, write_conf
from tests.lib.proxmox import pveplugin
from tests.lib.proxmox.pvecheck import install_plugin, put
from tests.lib.storage.lockd import Lockd

RBD = ("--pool", "p", "--monhost", "127.0.0.1:1", "--disable", 1)


def is_managed(d, storage):
    exists = os.path.exists(f"/proc/{d.pid}/root{d.root}/etc/pve/priv/storaged/managed/{storage}")
    if d.request("GET", "/storage/" + storage).status == 200:
        assert d.get(f"/storage/{storage}/managed") == {"managed": int(exists)}
    return exists


def leases(d, volid):
    return [row["node"] for row in d.get(d.at(volid.split(":")[0], "/holders"), volume=volid) if row["what"] == "lease"]


def examine(d):
    return {(row["severity"], row["code"], row.get("object")) for row in d.get("/nodes/localhost/doctor") if row["check"] == "Proxmox VE"}


class Pve(DaemonTest):
    def before_start(self):
        put(self.root, "/usr/sbin/qm")

    def fails_with(self, text, *words):
        before = self.state()
        self.cli_refused(self.d.pvesm(*words, check=False), text=text)
        self.assertEqual(self.state(), before)


class Definitions(Pve):
    def test_a_new_storage_is_managed_until_it_is_removed(self):
        self.d.add_dir("before")
        install_plugin(self.root)
        self.d.add_dir("after")
        self.assertEqual([is_managed(self.d, s) for s in ("before", "after")], [False, True])
        self.fails_with("already", "add", "dir", "after", "--path", self.tmp)
        self.fails_with("bad", "add", "dir", "bad", "--path", "/dev/null/x")
        self.assertEqual(self.d.pvesm("add", "lvmthin", "thin", "--vgname", "vg", "--thinpool", "pool", "--disable", 1).err, "")
        self.assertFalse(is_managed(self.d, "thin"))
        self.fails_with("does not serve type 'lvmthin'", "manage", "thin")
        self.d.pvesm("remove", "after")
        self.assertFalse(is_managed(self.d, "after"))

    def test_what_proxmox_would_delete_needs_the_plugin(self):
        self.d.pvesm("add", "rbd", "ceph", *RBD)
        changes = (("add", "multipath", "mp", "--disable", 1), ("add", "rbd", "more", *RBD, "--auto-repair", 0), ("set", "ceph", "--auto-repair", 1))
        for words in changes:
            self.fails_with("install the package storaged-pve", *words, "--force")
        self.assertIn("own code deletes", self.d.post("/storage", dry_run=1, type="multipath")["errors"]["storage"])
        install_plugin(self.root, problems=["it is too old"])
        self.fails_with("it is too old", *changes[0])
        self.assertIn("is not managed", self.d.pvesm("add", "dir", "st", "--path", self.tmp + "/st").err)
        install_plugin(self.root)
        for words in changes:
            self.d.pvesm(*words)

    def test_chap_needs_the_plugin_but_the_target_stays_unmanaged(self):
        target = ("--portal", "127.0.0.1", "--target", "iqn.x", "--disable", 1)
        self.d.pvesm("add", "iscsi", "plain", *target)
        self.fails_with("deletes the property 'username'", "add", "iscsi", "chap", *target, "--username", "me")
        install_plugin(self.root)
        self.d.pvesm("add", "iscsi", "chap", *target, "--username", "me")
        self.assertFalse(is_managed(self.d, "chap"))
        self.fails_with("does not serve type 'nvme'", "add", "nvme", "fast", *target)

    def test_portals_of_zfs_need_the_plugin(self):
        words = ("add", "zfs", "nas", "--portal", "127.0.0.1", "--target", "iqn.x", "--pool", "tank", "--blocksize", "16k",
                 "--iscsiprovider", "LIO", "--lio_tpg", "tpg1", "--disable", 1, "--portals", "127.0.0.2")
        self.fails_with("deletes the property 'portals'", *words)
        install_plugin(self.root)
        self.d.pvesm(*words)
        self.assertEqual(self.d.get("/storage/nas")["portals"], "127.0.0.2")
        self.assertFalse(is_managed(self.d, "nas"))

    def test_other_nodes_are_left_alone(self):
        os.unlink(self.root + "/usr/sbin/qm")
        install_plugin(self.root)
        self.d.pvesm("add", "multipath", "mp", "--disable", 1)
        self.assertFalse(is_managed(self.d, "mp"))
        self.fails_with("does not run Proxmox VE", "manage", "mp")
        self.assertEqual(examine(self.d), set())

    def test_a_base_whose_storage_is_gone(self):
        section = "lvm: san\n\tvgname vg\n\tdisable\n\tbase mp:3600507680c80810c2000000000000001\n"
        self.assertEqual(self.d.post("/nodes/n1/config/check", text="multipath: mp\n\n" + section)["warnings"], [])
        self.write_config(section)
        wait_until(lambda: b"san" in self.d.request("GET", "/storage").body, "the file is read")
        self.assertIn(":4: storage 'san': its base is on storage 'mp'", self.d.pvesm("config", "check", check=False).out)
        self.assertIn("its base is on storage 'mp'", self.d.pvesm("doctor", check=False).out)


class Obstacles(Pve):
    def findings(self):
        return {(row["severity"], row["code"]) for row in self.d.get("/nodes/localhost/doctor") if row["code"].startswith("GUEST")}

    def test_a_disk_that_storaged_could_not_activate(self):
        self.d.add_dir("st", shared=1, content="images,iso")
        self.d.settled("st", "active")
        install_plugin(self.root)
        images = pathlib.Path(self.d.path(self.d.alloc("st", 100))).parents[1]
        put(self.tmp, "/big/vm-310-disk-0.raw", "data")
        (images / "310").symlink_to(self.tmp + "/big")
        for link in (images / "100/vm-100-disk-1.raw", self.d.path("st:iso/link.iso")):
            os.symlink(self.tmp + "/big/vm-310-disk-0.raw", link)
        for volid in ("st:310/vm-310-disk-0.raw", "st:100/vm-100-disk-1.raw"):
            write_conf(self.d, 310, f"scsi3: {volid}\n")
            r = self.d.pvesm("manage", "st", check=False)
            self.assertRegex(r.err, f"guest 310 has '{volid}' as scsi3, .*symbolic link.*replace the link")
            self.assertEqual((r.rc != 0, is_managed(self.d, "st"), self.findings()), (True, False, {("warning", "GUEST_VOLUME_UNUSABLE")}))
        write_conf(self.d, 310, "scsi0: st:100/vm-100-disk-9.raw\nide2: st:iso/link.iso,media=cdrom\n")
        self.d.pvesm("manage", "st")
        write_conf(self.d, 310, "scsi0: st:310/vm-310-disk-0.raw\n")
        self.assertEqual(self.findings(), {("error", "GUEST_VOLUME_UNUSABLE")})
        self.d.pvesm("manage", "st")  # it still has to repair leases

    def test_guests_keep_a_storage_managed_whose_type_proxmox_lacks(self):
        types = dict.fromkeys(("multipath", "glusterfs"), 1)
        install_plugin(self.root, types=types)
        self.d.pvesm("add", "multipath", "mp", "--disable", 1)
        self.d.pvesm("add", "glusterfs", "gl", "--server", "127.0.0.1", "--volume", "vm", "--disable", 1)
        for storage, kind, volname in (("mp", "multipath", "3600507680c80810c2000000000000001"), ("gl", "glusterfs", "100/vm-100-disk-0.raw")):
            write_conf(self.d, 100, "scsi0: other:100/vm-100-disk-0.raw\n", node="n2")
            self.d.pvesm("unmanage", storage)
            self.d.pvesm("manage", storage)
            write_conf(self.d, 100, f"scsi0: {storage}:{volname}\n", node="n2")
            self.fails_with(f"guest 100 has the volume '{storage}:{volname}', but Proxmox VE's own code lacks the storage type '{kind}'",
                            "unmanage", storage)
            self.assertIn("can't start without", self.d.pvesm("unmanage", storage, "--force").out)
            self.assertFalse(is_managed(self.d, storage))
        install_plugin(self.root, types=types, api=11)
        self.d.pvesm("manage", "gl")
        self.assertNotIn("warning", self.d.pvesm("unmanage", "gl").out)


@needs_root()
@needs_program("qemu-system-x86_64")
class PausedGuests(Pve):
    """A guest that a full storage has paused. The storage is not managed, and has space again."""

    def setUp(self):
        super().setUp()
        fill = small_storage(self, self.d, "one")
        volid = self.d.alloc("one")
        write_conf(self.d, 100, f"virtio0: {volid}\n")
        self.guest = QemuGuest(self, self.d, 100, [self.d.path(volid)], drive=",werror=stop", more=["-S"])
        filler = fill()
        self.guest.qmp("cont")
        self.guest.wait_state("io-error")
        os.unlink(filler)
        self.d.stop()  # so that the problem below comes from a background round, which follows the start
        self.start_daemon()
        wait_until(lambda: "storage 'one' is not managed, so" in str(self.d.get("/nodes/n1/problems")), "the guest is left paused")
        self.assertEqual(self.guest.state(), "io-error")

    def test_the_command_resumes_it(self):
        self.assertEqual(self.d.pvesm("guest", "resume", "--output-format", "json").json, [{"guest": "100", "state": "resumed"}])

    def test_it_is_resumed_once_its_storage_is_managed(self):
        install_plugin(self.root)
        self.d.pvesm("manage", "one")
        self.guest.wait_state("running")

    def test_it_is_resumed_once_the_policy_is_set(self):
        self.d.pvesm("guest", "policy", "set", "--auto", 1)
        self.guest.wait_state("running")


class Doctor(Pve):
    def test_the_plugin_is_checked_again_only_after_a_change(self):
        self.assertEqual(examine(self.d), {("info", "PVE_PLUGIN_MISSING", None)})
        install_plugin(self.root)
        self.d.add_dir("st")
        for _ in range(8):
            self.assertEqual(examine(self.d), {("ok", "PVE_PLUGIN", None), ("ok", "MANAGED", "st")})
        self.assertLessEqual(os.path.getsize(self.root + "/checks"), 2)  # it may expire once
        openapi.check("GET", "/nodes/{node}/pve", {"data": self.d.get("/nodes/n1/pve")})
        install_plugin(self.root, plugin=None)
        self.assertIn(("error", "PVE_PLUGIN_MISSING", "st"), examine(self.d))
        put(self.root, "/usr/share/storaged/pve-check", "#!/bin/sh\necho nonsense\n")
        self.assertIn(("error", "PVE_PLUGIN_MISSING", "st"), examine(self.d))

    def test_order_of_the_units(self):
        os.makedirs(self.root + "/run/systemd/system")
        for after, row in (("a.service storaged.service", ("ok", "BOOT_ORDER", None)),
                           ("a.service storaged.service.x", ("warning", "BOOT_ORDER_WRONG", "pve-storage.target"))):
            put(self.root, "/bin/systemctl", f'#!/bin/sh\ncase "$*" in *After*) echo {after};; *) echo enabled;; esac\n')
            self.assertEqual({r for r in examine(self.d) if r[1].startswith("BOOT")}, {row})


@needs_program("qemu-system-x86_64")
class Guests(Pve):
    def setUp(self):
        super().setUp()
        self.d.add_dir("st", shared=1)
        self.disks = [self.d.alloc("st", 100) for _ in range(2)]
        self.unused, self.stopped = self.d.alloc("st", 100), self.d.alloc("st", 101)
        write_conf(self.d, 100, f"virtio0: {self.disks[0]}\nvirtio1: {self.disks[1]}\nunused0: {self.unused}\n")
        write_conf(self.d, 101, f"virtio0: {self.stopped}\n")
        self.guest = QemuGuest(self, self.d, 100, [self.d.path(v) for v in self.disks], drive=",file.locking=off")

    def fails_with(self, text, *words):
        self.guest.qmp("stop")  # its disks are compared, too
        super().fails_with(text, *words)
        self.guest.qmp("cont")

    def held(self):
        return [v for v in (*self.disks, self.unused, self.stopped) if leases(self.d, v)]

    def test_both_ways_while_a_guest_runs(self):
        counts(self.d.path(self.disks[0]))
        self.fails_with("install the package storaged-pve", "manage", "st")
        self.fails_with("does not exist", "manage", "nosuch")
        install_plugin(self.root)
        for _ in range(2):
            self.d.pvesm("manage", "st")
            self.assertEqual((is_managed(self.d, "st"), self.held()), (True, self.disks))
        self.d.pvesm("activate", self.stopped)
        os.unlink(self.root + "/usr/share/storaged/pve-check")
        for _ in range(2):
            self.d.pvesm("unmanage", "st")
            self.assertEqual((is_managed(self.d, "st"), self.held()), (False, []))
        counts(self.d.path(self.disks[0]))

    def test_a_dry_run_names_the_leases_and_changes_nothing(self):
        self.fails_with("install the package storaged-pve", "manage", "st", "--dry-run", 1)
        install_plugin(self.root)
        plan = self.d.call("PUT", "/storage/st/managed", dry_run=1)
        openapi.check("PUT", "/storage/{storage}/managed", {"data": plan})
        self.assertEqual(plan, {"warnings": [], "changes": ["Proxmox VE asks storaged before it uses a volume of storage 'st'",
                                                            *(f"node n1: guest 100 gets the lease of {v}" for v in self.disks)]})
        self.assertEqual(self.d.pvesm("manage", "st", "--dry-run").out.splitlines(), ["This would change:", *("  " + c for c in plan["changes"])])
        self.assertEqual((is_managed(self.d, "st"), self.held()), (False, []))
        self.assertEqual(self.d.pvesm("manage", "st").out.count("activated st:"), 2)
        self.assertEqual(self.d.pvesm("manage", "st", "--dry-run").out, "Nothing would change.\n")
        self.assertEqual(self.held(), self.disks)

    def test_a_shared_disk_gets_no_lease(self):
        install_plugin(self.root)
        self.d.pvesm("shared-volume", "add", self.disks[1])
        self.d.pvesm("manage", "st")
        self.assertEqual(self.held(), self.disks[:1])

    def test_it_is_repeated_after_a_kill(self):
        install_plugin(self.root)
        for verb, point, left, wanted in (("manage", "switched", [], self.disks), ("unmanage", "switched", self.disks, []),
                                          ("manage", "leased", self.disks[:1], self.disks)):
            self.d.stop()
            self.start_daemon(env={"STORAGED_FAULTS": f"manage.{point}=kill"})
            with contextlib.suppress(OSError, http.client.HTTPException):  # it may die before it has answered
                self.d.request("PUT" if verb == "manage" else "DELETE", "/storage/st/managed")
            self.d.wait_dead()
            self.start_daemon()
            self.assertEqual(self.held(), left)
            self.d.pvesm(verb, "st")
            self.assertEqual(self.held(), wanted)


@needs_root()
@needs_program("losetup")
class Groups(Pve):
    wants_daemon = False

    def setUp(self):
        super().setUp()
        os.mkdir(self.tmp + "/lvm")
        self.lockd = Lockd(self.tmp + "/lvm")
        self.addCleanup(self.lockd.stop)
        self.lockd.group("ibm")
        self.start_daemon(env=self.lockd.env)
        self.local = pathlib.Path(self.root, "etc/lvm/lvmlocal.conf")

    def uses_lvmlockd(self):
        """As LVM itself reads the files."""
        env = dict(os.environ, LVM_SYSTEM_DIR=self.root + "/etc/lvm")
        return run(*self.lockd.argv("lvm"), "config", "--typeconfig", "full", "global/use_lvmlockd", env=env).out == "use_lvmlockd=1\n"

    def test_disks_have_the_skip_flag_only_while_the_storage_is_managed(self):
        def is_flagged():
            return "skip" in self.lockd.lvm("lvs", "--noheadings", "-o", "lv_skip_activation", "plain")
        record = pathlib.Path(self.root, "etc/pve/priv/storaged/activation-skip/plain")
        self.lockd.group("plain", locks="none")
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", "vm-100-disk-0", "plain")
        install_plugin(self.root)
        self.d.pvesm("add", "lvm", "plain", "--vgname", "plain", "--shared", 1)
        self.assertEqual((record.exists(), is_flagged()), (True, False))
        self.d.pvesm("vg", "protect", "plain")
        self.assertTrue(is_flagged())
        self.d.pvesm("unmanage", "plain")
        self.assertIn("is not managed", self.d.pvesm("vg", "protect", "plain", check=False).err)
        self.assertEqual((record.exists(), is_flagged()), (False, False))

    def test_locks_need_the_plugin(self):
        self.lockd.group("plain", locks="none")
        wwid = "3600507680c80810c2000000000000001"
        for words in (("add", "lvm", "ibm", "--vgname", "ibm"), ("add", "lvm", "ibm", "--vgname", "ibm", "--shared", 1, "--force"),
                      ("vg", "convert", "plain", "--locking", "dlm"), ("vg", "add", wwid, "--vgname", "new", "--locking", "sanlock")):
            self.fails_with("can't migrate guests", *words)
        self.d.pvesm("add", "lvm", "plain", "--vgname", "plain", "--shared", 1)
        self.assertFalse(self.local.exists())
        put(self.root, "/etc/lvm/lvm.conf", "global {\n\tuse_lvmlockd = 0\n}\n")
        install_plugin(self.root)
        self.assertEqual(self.d.pvesm("add", "lvm", "ibm", "--vgname", "ibm").err, "")
        self.assertEqual((is_managed(self.d, "ibm"), self.uses_lvmlockd()), (True, True))

    def add_as_proxmox(self, storage, writes=True, **more):
        config, lock = pathlib.Path(self.root, "etc/pve/storage.cfg"), pathlib.Path(self.root, "etc/pve/priv/lock/file-storage_cfg")
        wait_until(lambda: not self.d.get("/nodes/localhost/locks"), "storaged has finished the last one")
        config.touch()
        lock.mkdir(parents=True)
        said, = pveplugin.calls(self.root, ("on_add_hook", storage, {"type": "lvm", "vgname": storage, "shared": 0, **more}))
        if writes and not said.error:
            lines = "".join(f"\t{key} {value}\n" for key, value in said.result[0].items() if key != "type")
            self.write_config(f"{config.read_text()}\nlvm: {storage}\n{lines}")
        lock.rmdir()
        return said.error or said.result[0]["shared"]

    @pveplugin.needs_perl()
    def test_proxmox_adds_a_group_with_locks_or_thin_disks_as_managed(self):
        self.assertIn("can't migrate guests", self.add_as_proxmox("ibm"))
        install_plugin(self.root)
        put(self.root, "/etc/lvm/lvm.conf", "global {\n}\n")
        self.assertEqual(self.add_as_proxmox("ibm", writes=False), 1)
        wait_until(lambda: not is_managed(self.d, "ibm"), "an addition that has failed is undone")
        self.assertEqual((self.add_as_proxmox("ibm"), is_managed(self.d, "ibm")), (1, True))
        wait_until(self.uses_lvmlockd, "the node's LVM is set up")
        for group, thin in ("plain", False), ("small", True):
            self.lockd.group(group, locks="none")
            self.assertEqual((self.add_as_proxmox(group, thin=int(thin)), is_managed(self.d, group)), (0, thin))
        self.d.pvesm("set", "plain", "--saferemove_throughput=-10485760")
        self.d.pvesm("unmanage", "ibm")
        self.assertFalse(is_managed(self.d, "ibm"))

    @pveplugin.needs_perl()
    def test_proxmox_adds_a_group_that_was_made_for_a_cluster_as_shared_and_managed(self):
        install_plugin(self.root)
        self.lockd.group("san", locks="none")
        self.lockd.lvm("vgchange", "--addtag", "storaged-shared", "san")
        self.assertEqual((self.add_as_proxmox("san"), is_managed(self.d, "san")), (1, True))
        self.d.settled("san", "active")
        self.assertNotIn(("warning", "NOT_MANAGED", "san"), examine(self.d))
        self.d.pvesm("unmanage", "san")
        self.assertIn(("warning", "NOT_MANAGED", "san"), examine(self.d))
        self.d.pvesm("set", "san", "--shared", 0)
        self.assertFalse(self.local.exists())

    def test_a_storage_that_proxmox_has_added(self):
        install_plugin(self.root)
        self.write_config("lvm: ibm\n\tvgname ibm\n")
        wait_until(lambda: ("error", "NOT_MANAGED", "ibm") in examine(self.d), "the doctor reports it")
        self.assertIn(("error", "HOST_NOT_SET_UP", "ibm"), examine(self.d))
        self.fails_with("--shared 1", "manage", "ibm")
        self.d.pvesm("set", "ibm", "--shared", 1)
        self.d.pvesm("list", "ibm")  # its first activation records the group
        put(self.root, "/etc/lvm/lvm.conf", "global {\n}\n")
        put(self.root, "/etc/lvm/lvmlocal.conf", "global {\n\tuse_lvmlockd = 0\n}\n")
        self.fails_with("sets use_lvmlockd = 0", "manage", "ibm")
        self.fails_with("sets use_lvmlockd = 0", "manage", "ibm", "--dry-run")
        self.local.write_text("global {\n\tunits = \"g\"\n}")
        self.assertIn("node n1 gets use_lvmlockd = 1", self.d.pvesm("manage", "ibm", "--dry-run").out)
        self.assertEqual((self.uses_lvmlockd(), is_managed(self.d, "ibm")), (False, False))
        for _ in range(2):
            self.d.pvesm("manage", "ibm")
        self.assertEqual((self.uses_lvmlockd(), self.local.read_text().count("use_lvmlockd")), (True, 1))
        self.d.settled("ibm", "active")
        self.assertEqual({row[0] for row in examine(self.d)}, {"ok"})
        r = self.d.pvesm("unmanage", "ibm")
        self.assertIn("can no longer migrate", r.out + r.err)

    def test_thin_disks_need_a_managed_storage_and_version_9(self):
        self.lockd.group("plain", locks="none")
        add = ("add", "lvm", "plain", "--vgname", "plain", "--thin", 1)
        self.fails_with("deletes the property 'thin'", *add)
        install_plugin(self.root, api=11)
        self.fails_with("runs Proxmox VE 8", *add)
        self.assertIn("runs Proxmox VE 8", self.d.pvesm(*add, "--force").err)
        self.d.settled("plain", "active")
        self.assertIn("runs Proxmox VE 8", self.d.pvesm("doctor", check=False).out)
        install_plugin(self.root)
        self.fails_with("thin disks", "unmanage", "plain")
        self.d.pvesm("set", "plain", "--thin", 0)
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "8m", "-n", "vm-100-disk-0.qcow2", "--addtag", "storaged-thin", "plain")
        self.fails_with("thin disks", "unmanage", "plain")
        self.d.pvesm("unmanage", "plain", "--force")
        self.fails_with("is not managed", "set", "plain", "--thin", 1)
        self.d.settled("plain", "active")
        self.assertIn("THIN_NOT_MANAGED", {row["code"] for row in self.d.get("/nodes/localhost/doctor")})

    def create(self, name, *more):
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "8m", "-n", name, *more, "plain")

    def test_qcow2_disks_need_the_property_for_chains(self):
        self.lockd.group("plain", locks="none")
        install_plugin(self.root)
        self.d.pvesm("add", "lvm", "plain", "--vgname", "plain", "--thin", 1)
        self.create("vm-100-disk-0.qcow2")
        self.fails_with("set --thin 0 --snapshot-as-volume-chain 1", "unmanage", "plain")
        self.d.pvesm("set", "plain", "--thin", 0)
        self.assertNotIn("snapshot-as-volume-chain", self.d.get("/storage/plain"))
        remembered = pathlib.Path(self.root, "etc/pve/priv/storaged/settings/plain")
        wait_until(lambda: remembered.exists() and '"thin":"0"' in remembered.read_text(), "storaged has noted the new setting")
        self.fails_with("set plain --snapshot-as-volume-chain 1`", "unmanage", "plain")
        self.assertIn("the qcow2 disks on storage 'plain' need", self.d.pvesm("unmanage", "plain", "--force").out)
        put(self.root, "/etc/pve/priv/storaged/managed/plain")  # `manage` would need device-mapper
        self.d.pvesm("set", "plain", "--snapshot-as-volume-chain", 1)
        self.assertNotIn("warning", self.d.pvesm("unmanage", "plain").out)
        self.assertFalse(is_managed(self.d, "plain"))

    def test_templates_and_unknown_volumes_keep_a_storage_managed(self):
        self.lockd.group("plain", locks="none")
        install_plugin(self.root)
        self.d.pvesm("add", "lvm", "plain", "--vgname", "plain")
        self.create("base-900-disk-0.qcow2")
        self.fails_with("has the template base-900-disk-0.qcow2", "unmanage", "plain")
        self.assertIn("can no longer start", self.d.pvesm("unmanage", "plain", "--force").out)
        self.d.pvesm("add", "lvm", "away", "--vgname", "away", "--disable", 1)
        self.fails_with("no node can tell", "unmanage", "away")
        self.d.pvesm("unmanage", "away", "--force")
        self.assertEqual([is_managed(self.d, s) for s in ("plain", "away")], [False, False])

    def prerm(self, package, action, **env):
        env = dict(self.d.env, PATH=f"{self.tmp}/bin:{os.environ['PATH']}", DPKG_ROOT=self.root, **env)
        return run("sh", f"{REPO}/debian/{package}.prerm", action, env=env, check=False)

    def install_remove_check(self):
        put(self.tmp, "/bin/storagectl", f'#!/bin/sh\nexec {self.d.build}/pvesm "$@"\n')
        put(self.root, "/usr/lib/storaged/storaged-remove-check", pathlib.Path(REPO, "dist/storaged-remove-check").read_text())

    def test_the_packages_warn_while_the_cluster_directory_is_not_mounted(self):
        def warns():
            r = self.prerm("storaged-lvm", "remove")
            self.assertEqual(r.rc, 0)
            return "it is not known whether" in r.err
        self.install_remove_check()
        write_conf(self.d, 100, "memory: 64\n")
        self.assertFalse(warns())
        os.rename(self.root + "/etc/pve", self.tmp + "/pve")
        os.mkdir(self.root + "/etc/pve")
        self.assertTrue(warns())

        # Without Proxmox VE, an empty directory is a valid configuration unless the node has a cluster file system.
        os.unlink(self.root + "/usr/sbin/qm")
        for has_database in (False, True):
            self.d.stop()
            if has_database:
                put(self.root, "/var/lib/storaged/clusterfs/clusterfs.db")
            with unittest.mock.patch.object(self, "before_start"):
                self.start_daemon(env=self.lockd.env)
            self.assertEqual(warns(), has_database)

    def test_the_plugin_stays_while_a_guest_of_the_node_needs_leases(self):
        self.install_remove_check()
        put(self.root, "/etc/pve/priv/storaged/managed/filer")
        put(self.root, "/etc/pve/qemu-server/100.conf", "scsi0: other-filer:100/vm-100-disk-0.raw\n")
        self.assertEqual(self.prerm("storaged-pve", "remove").rc, 0)
        put(self.root, "/etc/pve/qemu-server/101.conf", "scsi0: filer:101/vm-101-disk-0.raw\n")
        refusal = self.prerm("storaged-pve", "remove")
        self.assertRegex(f"{refusal.rc} {refusal.err}", r"(?s)^1 .*101.conf.*storagectl unmanage filer")
        self.assertEqual(self.prerm("storaged-pve", "remove", STORAGED_FORCE_REMOVE="1").rc, 0)

    def test_the_packages_stay_while_a_guest_of_the_node_has_a_thin_disk(self):
        packages = "storaged-lvm", "storaged-pve"
        self.install_remove_check()
        self.lockd.group("plain", locks="none")
        self.create("vm-100-disk-0.qcow2")
        self.create("vm-101-disk-0.qcow2", "--addtag", "storaged-thin")
        self.d.pvesm("add", "lvm", "plain", "--vgname", "plain")
        write_conf(self.d, 100, "scsi0: plain:vm-100-disk-0.qcow2\n")
        write_conf(self.d, 102, "scsi0: plain:vm-101-disk-0.qcow2\n", node="n2")
        self.assertEqual([(r.rc, r.err) for r in (self.prerm(p, "remove") for p in packages)], [(0, "")] * 2)

        write_conf(self.d, 101, "scsi0: plain:vm-101-disk-0.qcow2\n")
        openapi.check("GET", "/nodes/{node}/thin-disks", {"data": self.d.get("/nodes/n1/thin-disks")})
        for package in packages:
            refusal, forced = self.prerm(package, "remove"), self.prerm(package, "remove", STORAGED_FORCE_REMOVE="1")
            self.assertEqual((refusal.rc, forced.rc, self.prerm(package, "upgrade").rc), (1, 0, 0))
            self.assertRegex(refusal.err, r"(?s)\n101 +plain:vm-101-disk-0.qcow2.*storagectl inflate")
            self.assertNotIn("vm-100", refusal.err)
            self.assertIn("they can't start", forced.err)

        self.d.pvesm("set", "plain", "--disable", 1, "--force")
        self.assertRegex(self.prerm("storaged-lvm", "remove").err, r"\n100 +plain:vm-100-disk-0.qcow2 .*disabled")
        self.d.stop()
        for package in packages:
            r = self.prerm(package, "remove")
            self.assertEqual((r.rc, "storaged does not answer" in r.err), (0, True))

    def test_the_wait_at_boot(self):
        put(self.tmp, "/bin/storagectl", f'#!/bin/sh\nexec {self.d.build}/pvesm "$@"\n')
        wait = ("timeout", 3, REPO + "/dist/storaged-wait-active", "lvm")
        env = dict(self.d.env, PATH=f"{self.tmp}/bin:{os.environ['PATH']}")
        self.write_config("lvm: ibm\n\tvgname ibm\n\tshared 1\n\nlvm: late\n\tvgname late\n\tshared 1\n\nlvm: off\n\tvgname off\n\tdisable\n")
        wait_until(lambda: b"late" in self.d.request("GET", "/storage").body, "the file is read")
        self.d.settled("ibm", "active")
        r = run(*wait, env=env, check=False)
        self.assertEqual((r.rc, r.out), (124, "waiting for late\n"))
        without_locks = "unshare", "-m", "sh", "-c", 'mount -t tmpfs none /run/lvm && exec "$@"', "sh"
        run(*without_locks, "timeout", 50, *wait[2:], env=env)
        self.assertTrue(os.path.exists(self.root + "/var/lib/storaged/vgs/ibm.json"), "this one would be waited for")
        self.lockd.group("late")
        run("timeout", 50, *wait[2:], env=env)


@needs_root()
@needs_program("corosync")
@needs_program("qemu-system-x86_64")
class Nodes(ClusterTest):
    def test_every_node_needs_the_plugin_and_takes_its_leases(self):
        for n in self.nodes:
            put(n.root, "/usr/sbin/qm")
        n1, n2, n3 = self.start_all()
        d = n1.d
        for n in (n1, n2):
            install_plugin(n.root)
        wait_until(lambda: all(d.request("GET", f"/nodes/{n.name}/pve").status == 200 for n in self.nodes), "all answer")
        self.assertIn("node 'n3' lacks", d.pvesm("add", "dir", "st", "--path", self.tmp + "/st", "--shared", 1).err)
        self.cli_refused(d.pvesm("manage", "st", check=False), text="node 'n3' lacks")
        self.assertFalse(is_managed(d, "st"))
        disk = d.alloc("st", 100)
        d.pvesm("activate", disk)  # a lease that the guest's node has to reclaim
        write_conf(self.shared, 100, f"virtio0: {disk}\n", node="n2")
        QemuGuest(self, n2.d, 100, [d.path(disk)], drive=",file.locking=off")
        n3.d.stop()
        n3.kill_corosync()
        wait_until(lambda: len(n1.online()) == 2 and n1.quorate() and n2.quorate(), "n3 is offline")
        self.cli_refused(d.pvesm("manage", "st", check=False), text="node 'n3' is offline")
        os.symlink(d.path(disk), d.path("st:100/vm-100-disk-5.raw"))
        write_conf(self.shared, 101, "scsi0: st:100/vm-100-disk-5.raw\n", node="n2")
        self.assertIn("node 'n2': guest 101 has", d.pvesm("manage", "st", "--force", check=False).err)
        self.assertFalse(is_managed(d, "st"))
        os.unlink(d.path("st:100/vm-100-disk-5.raw"))
        d.pvesm("manage", "st", "--force")
        self.assertEqual(leases(d, disk), ["n2"])
        d.pvesm("unmanage", "st")
        self.assertEqual(leases(d, disk), [])

    def test_a_node_that_joins_writes_no_probe_file_to_an_unmanaged_storage(self):
        for n in self.nodes:
            put(n.root, "/usr/sbin/qm")
        for storage in ("first", "second"):
            os.mkdir(f"{self.tmp}/{storage}")
        put(self.shared, "/storage.cfg", "".join(f"dir: {s}\n\tpath {self.tmp}/{s}\n\tshared 1\n\n" for s in ("first", "second")))
        put(self.shared, "/priv/storaged/managed/second")
        d = self.start_all()[0].d
        checked = wait_until(lambda: [row["storage"] for row in d.get("/nodes/n1/storage") if "identity" in row], "a storage is checked")
        self.assertEqual(checked, ["second"])  # they are checked in their order

    @needs_program("losetup")
    def test_only_management_or_fencing_has_the_nodes_try_their_keys(self):
        """A loop device has no reservations, which doctor finds out only by trying. lab_manage.py has the keys themselves."""
        os.mkdir(self.tmp + "/lvm")
        lockd = Lockd(self.tmp + "/lvm")
        self.addCleanup(lockd.stop)
        lockd.group("ibm", locks="none")
        for n in self.nodes:
            put(n.root, "/usr/sbin/qm")
            install_plugin(n.root)
        put(self.shared, "/storage.cfg", "lvm: ibm\n\tvgname ibm\n\tshared 1\n\nlvm: twin\n\tvgname ibm\n\tshared 1\n\tdisable\n")
        d = self.start_all(env=lockd.env)[0].d
        wait_until(lambda: all(d.request("GET", f"/nodes/{n.name}/pve").status == 200 for n in self.nodes), "all answer")
        wait_until(lambda: all(n.d.status("ibm")["active"] for n in self.nodes), "the storage is active")

        def expect(has_keys):
            lists = [pathlib.Path(n.root, "run/storaged/keyed-groups") for n in self.nodes]
            wait_until(lambda: all(path.exists() and (",ibm," in path.read_text()) == has_keys for path in lists), "the plugins are told")
            self.assertEqual("STORAGE_CANNOT_FENCE" in {row["code"] for row in d.get("/nodes/localhost/doctor")}, has_keys)
        expect(False)
        self.assertEqual(d.pvesm("manage", "ibm").out.count("can't register its reservation key"), 3)
        d.pvesm("manage", "twin")
        expect(True)
        self.assertIn("keys stay", d.pvesm("unmanage", "ibm").out)
        expect(True)
        self.assertEqual(d.pvesm("unmanage", "twin").out.count("has no reservation key"), 3)
        expect(False)
        put(self.shared, "/cluster.cfg", "fence-with-pve-ha: 1\n")
        expect(True)

    @needs_program("losetup")
    def test_guests_on_a_group_with_locks_migrate_only_if_it_is_managed(self):
        os.mkdir(self.tmp + "/lvm")
        lockd = Lockd(self.tmp + "/lvm")
        self.addCleanup(lockd.stop)
        lockd.group("ibm")
        lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", "vm-100-disk-0", "ibm")
        for n in self.nodes:
            put(n.root, "/usr/sbin/qm")
            install_plugin(n.root)
        put(self.shared, "/storage.cfg", "lvm: ibm\n\tvgname ibm\n\tshared 1\n")
        write_conf(self.shared, 100, "scsi0: ibm:vm-100-disk-0\n")
        d = self.start_all(env=lockd.env)[0].d
        wait_until(lambda: all(d.request("GET", f"/nodes/{n.name}/pve").status == 200 for n in self.nodes), "all answer")
        wait_until(lambda: all(n.d.status("ibm")["active"] for n in self.nodes), "the locks have started, which needs quorum")

        def verdict():
            disk, = d.pvesm("migrate", "check", 100, "--target", "n2", "--output-format", "json", check=False).json["disks"]
            return disk["possible"], disk.get("code")
        self.assertEqual(verdict(), (0, "locks"))
        put(self.shared, "/priv/storaged/managed/ibm")  # `manage` would need device-mapper
        self.assertEqual(verdict(), (1, None))


if __name__ == "__main__":
    main(namespace=True)
