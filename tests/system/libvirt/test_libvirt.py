#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""Two real libvirtd with QEMU (TCG), the hook where an administrator puts it: it is libvirt that calls it, as guests are started,
refused, live-migrated, fail to migrate, and end."""
import contextlib
import glob
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import threading

from tests.lib.api.monitoring import Inbox
from tests.lib.base.harness import children_of, main, run, start_time, wait_until
from tests.lib.guests.libvirtcase import DOMAIN, OF_NODE, LibvirtCase
from tests.lib.storage.lockd import Lockd

# The headers of MIGRATE_FINISH3_PARAMS, the last call to a migration's target: program, version, procedure, and call or reply.
FINISH_CALL = bytes.fromhex("20008086 00000001 00000132 00000000")
FINISH_REPLY = bytes.fromhex("20008086 00000001 00000132 00000001")


class Libvirt(LibvirtCase):
    def migrate(self, source, target, path, check=True):
        """By virsh, which speaks to both; the guest's memory goes over a Unix socket of the target. libvirt takes a directory for
        another one on each machine, which it is not here: `--unsafe` says so."""
        return self.virsh(source, "migrate", "--live", "--unsafe", "--undefinesource", "web", self.libvirtds[target].uri, f"unix://{path}",
                          check=check)

    def held(self):
        """[(node, alone)]: what another node is told."""
        rows = self.n2.d.get(self.n2.d.at("pool", "/holders"), volume=self.volid)
        return [(r["node"], r["exclusive"]) for r in rows if r["what"] == "lease"]

    def wait_held(self, *expected):
        wait_until(lambda: self.held() == list(expected), f"held by {expected}", 60, 0.05)
        tickets = os.path.join(self.shared, "priv/storaged/tickets")
        wait_until(lambda: not os.listdir(tickets), "no hand-over is under way", 60, 0.05)

    def test_a_reload_finds_a_new_hook(self):
        """The package's postinst relies on it."""
        libvirtd, hook = self.libvirtds[self.n1], self.n1.root + "/etc/libvirt/hooks/qemu.d/storaged"

        def is_refused():
            started = self.virsh(self.n1, "create", self.domain, check=False)
            self.virsh(self.n1, "destroy", "web", check=False)
            return "n2" in started.err
        libvirtd.stop()
        os.rename(hook, self.tmp + "/hook")
        libvirtd.start()
        os.rename(self.tmp + "/hook", hook)
        self.n2.d.pvesm("activate", self.volid)
        self.assertFalse(is_refused())
        libvirtd.process.send_signal(signal.SIGHUP)
        wait_until(is_refused, "libvirt calls the hook", 60)

    def test_libvirt_calls_the_hook(self):
        n1, n2 = self.n1, self.n2
        self.virsh(n1, "create", self.domain)
        self.assertEqual(self.held(), [("n1", 1)])
        r = self.virsh(n2, "create", self.domain, check=False)
        self.assertNotEqual(r.rc, 0)
        self.assertIn("n1", r.err)
        self.assertEqual(self.held(), [("n1", 1)])

        self.libvirtds[n1].stop()
        self.libvirtds[n1].start()
        self.assertIn("running", self.virsh(n1, "domstate", "web").out)
        self.assertEqual(self.held(), [("n1", 1)], "reconnect")

        self.migrate(n1, n2, os.path.join(self.tmp, "memory"))
        self.wait_held(("n2", 1))
        self.assertIn("running", self.virsh(n2, "domstate", "web").out)
        self.assertNotEqual(self.virsh(n1, "domstate", "web", check=False).rc, 0)

        # The target can't listen there: it has been prepared by then, and all is taken back.
        r = self.migrate(n2, n1, os.path.join(self.tmp, "no/such/folder/memory"), check=False)
        self.assertNotEqual(r.rc, 0)
        self.wait_held(("n2", 1))
        self.assertIn("running", self.virsh(n2, "domstate", "web").out)

        self.migrate(n2, n1, os.path.join(self.tmp, "memory-back"))
        self.wait_held(("n1", 1))
        self.virsh(n1, "destroy", "web")
        self.wait_held()

    def test_an_offline_migration_opens_no_ticket(self):
        self.virsh(self.n1, "define", self.domain)
        self.virsh(self.n1, "start", "web")
        self.virsh(self.n1, "migrate", "--offline", "--persistent", "--unsafe", "web", self.libvirtds[self.n2].uri)
        self.assertEqual(self.n1.d.get("/cluster/migrate"), [])
        clone = pathlib.Path(self.tmp, "clone.xml")
        clone.write_text(pathlib.Path(self.domain).read_text().replace(">web<", ">clone<").replace("9f0e0f5e", "9f0e0f5f"))
        self.assertIn("is active on node 'n1'", self.virsh(self.n2, "create", str(clone), check=False).err)
        self.assertIn("is active on node 'n1'", self.virsh(self.n2, "start", "web", check=False).err)

    def test_a_mistake_in_storage_cfg_admits_no_second_writer(self):
        self.virsh(self.n1, "create", self.domain)
        loose = pathlib.Path(self.tmp, "pool/web01.img")
        loose.write_bytes(bytes(1 << 20))
        by_hand = self.variant(self.n1, "by-hand", loose)
        self.virsh(self.n1, "create", by_hand, "--paused")
        config = pathlib.Path(self.shared, "storage.cfg")
        good = config.read_text()
        for old, new in ("shared 1", "shared 1\n\tnodes n1"), ("shared 1", "shared 1\n\tdisable"), ("dir: p", "dri: p"), ("shared", "shard"), (good, ""):
            config.write_text(good.replace(old, new))
            for domain in self.domain, by_hand:
                self.assertIn("active on node 'n1'", self.virsh(self.n2, "create", domain, check=False).err, new)

    def test_a_reader_or_a_refused_guest_leaves_the_lease_of_a_saved_guest(self):
        n1 = self.n1
        reader = pathlib.Path(self.tmp, "reader.xml")
        reader.write_text(pathlib.Path(self.domain).read_text().replace(">web<", ">reader<").replace("9f0e0f5e", "9f0e0f5f")
                          .replace("</disk>", "<readonly/></disk>"))
        self.virsh(n1, "define", self.domain)
        self.virsh(n1, "start", "web")
        self.virsh(n1, "managedsave", "web")
        self.virsh(n1, "create", str(reader))
        self.virsh(n1, "destroy", "reader")
        held = self.n2.d.alloc("pool", 101)
        self.n2.d.pvesm("activate", held)
        second = f"<disk type='file'><source file='{n1.d.path(held)}'/><target dev='vdb'/></disk><memballoon"
        self.assertIn("n2", self.virsh(n1, "create", self.variant(n1, "rescue", n1.d.path(self.volid), ("<memballoon", second)), check=False).err)
        self.virsh(n1, "start", "web")

    def test_a_lease_lapses_with_an_undefined_managed_save(self):
        n1, n2 = self.nodes
        for words in ("define", self.domain), ("start", "web"), ("managedsave", "web"), ("undefine", "web", "--managed-save"):
            self.virsh(n1, *words)
        self.virsh(n2, "create", self.domain)

    def test_a_lease_lapses_with_its_guest(self):
        n1, n2 = self.nodes
        lease = pathlib.Path(self.shared, "priv/storaged/leases/pool", self.volid[5:].replace("/", "%2F"))
        self.virsh(n1, "define", self.domain)  # n1 can't see this QEMU among its processes, and must not conclude anything from that
        for end in ("managedsave", "managedsave-remove"), ("destroy",):
            self.virsh(n1, "start", "web")
            wait_until(lambda: "followed" in lease.read_text(), "the lease is tied to QEMU")
            self.assertIn("n1", self.virsh(n2, "create", self.domain, check=False).err)
            if len(end) > 1:
                self.virsh(n1, end[0], "web")
                self.assertIn("n1", self.virsh(n2, "create", self.domain, check=False).err)
                self.virsh(n1, end[1], "web")
            else:
                n1.d.pvesm("set", "pool", "--disable", "1")
                self.virsh(n1, end[0], "web")
                n1.d.pvesm("set", "pool", "--disable", "0")
            self.assertEqual(self.held(), [("n1", 1)])
            self.virsh(n2, "create", self.domain)
            self.virsh(n2, "destroy", "web")

    def wait_for_record(self, text):
        folder = pathlib.Path(self.shared, "priv/storaged/domains")
        wait_until(lambda: any(text in path.read_text() for path in folder.glob("*.json")), f"the guest's record has {text}")

    def test_nobody_writes_below_an_overlay(self):
        n1, n2 = self.nodes
        path = n1.d.path(self.volid)
        self.virsh(n1, "define", self.variant(n1, "web", path))
        self.virsh(n1, "start", "web")
        self.virsh(n1, "snapshot-create-as", "web", "s", "--disk-only", "--no-metadata", "--diskspec", f"vda,file={self.tmp}/pool/overlay.qcow2")
        self.virsh(n1, "destroy", "web")
        records = pathlib.Path(self.shared, "priv/storaged")
        wait_until(lambda: "backing" in (records / "definitions/n1.json").read_text(), "the overlay is published")
        self.wait_for_record("overlay.qcow2")
        self.assertIn("this definition is outdated", self.virsh(n2, "create", self.domain, check=False).err)
        self.virsh(n2, "create", self.variant(n2, "other", path))
        self.assertIn("guest other on node 'n2' is writing", self.virsh(n1, "start", "web", check=False).err)
        self.virsh(n2, "destroy", "other")
        self.virsh(n1, "start", "web")
        wait_until(lambda: self.volid in (records / "running/n1.json").read_text(), "its use is published")
        self.assertIn("runs on an overlay", self.virsh(n2, "create", self.variant(n2, "other", path), check=False).err)
        (records / "managed").mkdir(exist_ok=True)
        (records / "managed/pool").touch()
        self.assertIn("runs on an overlay", n2.d.pvesm("activate", self.volid, check=False).err)

    def test_a_definition_from_before_a_merge_is_outdated(self):
        n1, n2 = self.nodes
        path, stale = n1.d.path(self.volid), pathlib.Path(self.tmp, "stale.xml")
        record = pathlib.Path(self.shared, "priv/storaged/definitions/n1.json")
        write = "qemu-monitor-command", "web", "--hmp", 'qemu-io -d virtio-disk0/virtio-backend "write -q -f 0 1M"'
        self.virsh(n1, "define", self.domain)
        for name, merge, refused in ("a", ("blockcommit", "--active", "--pivot"), str(stale)), ("b", ("blockpull", "--wait"), self.domain):
            self.virsh(n1, "start", "web", "--paused")
            self.virsh(n1, "snapshot-create-as", "web", name, "--disk-only", "--no-metadata")
            self.virsh(n1, *write)
            stale.write_text(self.virsh(n1, "dumpxml", "web", "--inactive").out)
            wait_until(lambda: record.exists() and "backing" in record.read_text(), "the overlay is published")
            self.virsh(n1, merge[0], "web", "vda", *merge[1:])
            self.virsh(n1, *write)
            self.virsh(n1, "destroy", "web")
            wait_until(lambda: "backing" not in record.read_text(), "the merge is published")
            self.assertIn("this definition is outdated", self.virsh(n2, "create", refused, check=False).err, merge)
        self.virsh(n2, "create", self.variant(n2, "web", path.replace(".raw", ".b"), ("'raw'", "'qcow2'")))

    def test_a_disk_is_shareable_only_if_both_guests_say_so(self):
        n1, n2 = self.nodes
        path, shareable = n1.d.path(self.volid), ("</disk>", "<shareable/></disk>")
        records = pathlib.Path(self.shared, "priv/storaged")
        self.virsh(n1, "create", self.variant(n1, "web", path), "--paused")
        wait_until(lambda: any("followed" in f.read_text() for f in records.glob("leases/pool/*.raw")), "the lease is tied to QEMU")
        self.assertIn("does not share it", self.virsh(n2, "create", self.variant(n2, "other", path, shareable), check=False).err)
        self.virsh(n1, "destroy", "web")
        self.virsh(n2, "create", self.variant(n2, "other", path, shareable), "--paused")
        wait_until(lambda: self.volid in (records / "running/n2.json").read_text(), "its use is published")
        self.assertIn("in use by guest other", self.virsh(n1, "create", self.domain, check=False).err)
        n2.d.pvesm("activate", self.volid)
        self.virsh(n1, "create", self.variant(n1, "web", path, shareable), "--paused")

    def test_an_overlay_that_was_pulled_has_its_own_lease(self):
        n1, n2 = self.nodes
        base, path = self.volid, n1.d.path(self.volid)
        self.virsh(n1, "create", self.domain, "--paused")
        self.virsh(n1, "snapshot-create-as", "web", "nightly", "--disk-only", "--no-metadata")
        self.virsh(n1, "blockpull", "web", "vda", "--wait")
        wait_until(lambda: not self.held(), "the base is released")
        n2.d.pvesm("free", base)
        self.volid = base.replace(".raw", ".nightly")
        again = self.variant(n2, "web", path.replace(".raw", ".nightly"), ("'raw'", "'qcow2'"))
        self.assertIn("is active on node 'n1'", self.virsh(n2, "create", again, check=False).err)
        n1.d.pvesm("migrate", "check", "web", "--target", "n2")
        self.migrate(n1, n2, self.tmp + "/memory")
        self.wait_held(("n2", 1))
        self.virsh(n2, "destroy", "web")
        self.wait_held()
        for verb in "activate", "deactivate", "holders":
            self.assertIn("invalid volume name", n1.d.pvesm(verb, base + "w", check=False).err)

    def test_the_disks_of_an_existing_pool_have_leases_where_they_lie(self):
        n1, n2 = self.nodes
        top = pathlib.Path(self.tmp, "pool")
        pathlib.Path(self.tmp, "link").symlink_to(top)
        for name in "web01.img", "images/101/Windows 10.raw", "dump/web01", ".old guests/wéb 100%:" + "x" * 200:
            (top / name).parent.mkdir(parents=True, exist_ok=True)
            (top / name).write_bytes(bytes(1 << 20))
            self.volid = "pool:file/" + name
            self.virsh(n1, "create", self.variant(n1, "web", top / name), "--paused")
            again = self.variant(n2, "other", f"{self.tmp}/link/{name}")
            self.assertIn("is active on node 'n1'", self.virsh(n2, "create", again, check=False).err)
            self.assertIn("no guest lacks", n1.d.pvesm("doctor", check=False).out)
            for verb in "deactivate", "free":
                self.assertNotEqual(n1.d.pvesm(verb, self.volid, check=False).rc, 0)
            n1.d.pvesm("migrate", "check", "web", "--target", "n2")
            self.migrate(n1, n2, self.tmp + "/memory")
            self.wait_held(("n2", 1))
            self.virsh(n2, "destroy", "web")
            self.wait_held()
        self.assertIn("has no volume", n1.d.pvesm("activate", "pool:file/web02.img", check=False).err)
        self.assertIn("invalid volume name", n1.d.pvesm("activate", "pool:file/../web.xml", check=False).err)

    def test_a_renamed_or_linked_disk_gets_no_second_writer(self):
        n1, n2 = self.nodes
        old, new = (pathlib.Path(self.tmp, "pool", name) for name in ("web01.img", "shop.img"))
        old.write_bytes(bytes(1 << 20))
        self.volid = "pool:file/web01.img"
        n1.d.pvesm("activate", self.volid)
        new.write_bytes(bytes(1 << 20))
        new.replace(old)  # the lease outlasts its file
        self.virsh(n1, "create", self.variant(n1, "web", old), "--paused")
        for change in lambda: os.link(old, new), old.unlink:
            change()
            self.assertIn(f"is active on node 'n1' under the name '{self.volid}'",
                          self.virsh(n2, "create", self.variant(n2, "other", new), check=False).err)
        self.virsh(n1, "destroy", "web")
        self.virsh(n2, "create", self.variant(n2, "other", new), "--paused")

    def test_clones_in_an_existing_pool_share_their_base(self):
        base = self.tmp + "/pool/debian.img"
        pathlib.Path(base).write_bytes(bytes(1 << 20))
        for n in self.nodes:
            clone = base.replace(".img", "." + n.name)
            run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", base, clone)
            self.virsh(n, "define", self.variant(n, "on-" + n.name, clone, ("'raw'", "'qcow2'")))
            self.virsh(n, "start", "on-" + n.name, "--paused")
            self.volid = "pool:file/debian." + n.name
            self.assertEqual(self.held(), [(n.name, 1)])
        self.virsh(self.n2, "destroy", "on-n2")
        records = [pathlib.Path(self.shared, "priv/storaged", kind, "n1.json") for kind in ("running", "definitions")]
        wait_until(lambda: all(r.exists() and "debian.img" in r.read_text() for r in records), "its use is published")
        self.assertIn("runs on an overlay", self.virsh(self.n2, "create", self.variant(self.n2, "other", base), check=False).err)

    def test_a_stall_hides_neither_a_disk_nor_its_base(self):
        n1, n2 = self.nodes
        path = n1.d.path(self.volid)
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", path, self.tmp + "/clone.qcow2")
        self.virsh(n2, "define", self.variant(n2, "clone", self.detour.path + "/to/clone.qcow2", ("'raw'", "'qcow2'")))
        record = pathlib.Path(self.shared, "priv/storaged/definitions/n2.json")
        wait_until(lambda: record.exists() and self.volid in record.read_text(), "the base is published")
        self.detour.hang()
        self.addCleanup(self.detour.resume)
        self.assertIn("clone", n2.d.pvesm("free", self.volid, check=False, timeout=120).err)
        self.virsh(n1, "create", self.domain, "--paused")
        threading.Timer(8, self.detour.resume).start()  # longer than a lookup waits
        rival = self.variant(n2, "other", path.replace(self.tmp, self.detour.path + "/to"))
        self.assertIn("is active on node 'n1'", self.virsh(n2, "create", rival, check=False).err)

    def test_a_stall_holds_no_further_helper_for_each_start(self):
        def helpers():
            return {pid for pid, name in children_of(n1.d.pid) if "storaged-libvirt" in name}
        n1, seen, counts = self.n1, set(), []
        n1.d.post("/storage", type="dir", storage="dead", path=self.detour.path + "/to/dead", nodes="n1")
        pathlib.Path(self.tmp, "local.raw").write_bytes(bytes(1 << 20))
        self.detour.hang()
        self.addCleanup(self.detour.resume)
        for _ in range(3):
            self.virsh(n1, "create", self.variant(n1, "local", self.tmp + "/local.raw"), "--paused")
            self.virsh(n1, "destroy", "local")
            seen |= helpers()
            wait_until(lambda: not seen & helpers(), "the idle helpers are ended", 60)
            counts.append(sum(len(glob.glob(f"/proc/{pid}/task/*")) > 1 for pid in seen))
        self.assertLess(counts[-1], counts[0] + 2, counts)

    def test_an_existing_pool_may_have_a_link_for_a_disk(self):
        disk = pathlib.Path(self.n1.d.path(self.volid))
        disk.symlink_to(disk.rename(self.tmp + "/elsewhere.raw"))
        self.virsh(self.n1, "create", self.domain, "--paused")
        self.assertIn("is active on node 'n1'", self.virsh(self.n2, "create", self.domain, check=False).err)
        self.virsh(self.n1, "destroy", "web")
        self.virsh(self.n2, "create", self.domain, "--paused")

    def test_a_guest_outside_any_existing_pool_starts_without_storaged(self):
        n1, shared = self.n1, self.n1.d.path(self.volid)
        pathlib.Path(self.tmp, "local.raw").write_bytes(bytes(1 << 20))
        self.virsh(n1, "define", self.variant(n1, "firewall", self.tmp + "/local.raw"))
        wait_until(pathlib.Path(n1.root, "var/lib/storaged/unleased-guests.json").exists, "it is noted")
        n1.d.stop()
        self.virsh(n1, "start", "firewall", "--paused")
        self.virsh(n1, "destroy", "firewall")
        self.assertIn("can't be asked", self.virsh(n1, "create", self.variant(n1, "firewall", shared), check=False).err)

    def test_autoactivation_stays_for_what_no_hook_would_activate(self):
        os.mkdir(self.tmp + "/lvm")
        lockd, lv, overlay = Lockd(self.tmp + "/lvm"), "/dev/boot/vm-100-disk-0", self.tmp + "/top.qcow2"
        self.addCleanup(lockd.stop)
        lockd.group("boot", locks="none")
        lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", "vm-100-disk-0", "boot")
        run("qemu-img", "create", "-u", "-f", "qcow2", "-b", lv, "-F", "raw", overlay, "4M")
        for n in self.nodes:
            n.d.stop()
        pathlib.Path(self.shared, "storage.cfg").write_text("lvm: san\n\tvgname boot\n\tshared 1\n\tcontent images\n")
        n1, n2 = self.start_all(env=lockd.env)
        wait_until(lambda: n1.d.request("GET", "/nodes/n2/workers").status == 200, "n1 can ask n2")

        def refusal(path, *changes):
            self.virsh(n2, "define", self.variant(n2, "web", path, *changes))
            return n1.d.pvesm("repair", "san", "--dry-run", check=False).err
        hooks = [pathlib.Path(n.root, "etc/libvirt/hooks/qemu.d/storaged") for n in self.nodes]
        hooks[1].unlink()
        self.assertIn("have storaged-libvirt", refusal(lv))
        self.assertIn("have storaged-libvirt", refusal(overlay, ("'raw'", "'qcow2'")))
        hooks[0].rename(hooks[1])
        self.assertIn("shared-volume add", refusal(lv, ("</disk>", "<shareable/></disk>")))
        self.assertIn("ordinary disk", refusal(lv, ("device='disk'", "device='cdrom'"), ("'vda' bus='virtio'", "'hdc'")))
        self.assertEqual(refusal(lv), "")

    def test_a_switch_that_libvirt_could_not_save_is_saved_later(self):
        n1, stored = self.n1, self.start_defined()
        obstacle = stored.with_suffix(".xml.new")

        def is_reported():
            return "DEFINITION_NOT_SAVED" in [row["code"] for row in n1.d.get("/nodes/n1/doctor")]

        def switch(image, *words):
            obstacle.mkdir()
            self.virsh(n1, *words or ("blockcopy", "web", "vda", f"{self.tmp}/{image}", "--transient-job", "--pivot"), check=False)
            self.assertNotIn(image, stored.read_text())
            if not n1.d.is_running():
                n1.start()
            wait_until(is_reported, "the doctor reports it", 60, 0.5)
            obstacle.rmdir()
            wait_until(lambda: image in stored.read_text() and not is_reported(), "the definition names " + image, 60, 0.5)
        n1.d.stop()
        switch("first.img")
        switch("second.img")
        self.n2.kill_corosync()
        wait_until(lambda: not n1.quorate(), "the quorum is lost", 60)
        switch(".nightly", "snapshot-create-as", "web", "nightly", "--disk-only", "--no-metadata")

    def test_a_copy_that_libvirt_could_not_save_holds_the_guest_back_after_a_restart(self):
        n1, copy = self.n1, self.tmp + "/copy.img"
        records, inside = n1.root + "/var/lib/storaged/guest-runs", ("nsenter", "-m", "-t", str(n1.d.pid))
        os.makedirs(records)
        run(*inside, "mount", "-t", "tmpfs", "-o", "size=64k", "none", records)
        inbox, stored = Inbox(n1.d, self.tmp), self.start_defined()
        n1.d.pvesm("monitor", "set", "--delay", "0")
        self.assertIn("No space", run(*inside, "cp", "/dev/zero", records + "/filler", check=False).err)
        stored.with_suffix(".xml.new").mkdir()
        self.virsh(n1, "blockcopy", "web", "vda", copy, "--transient-job", "--pivot", check=False)
        inbox.expect("guest-data:web@n1", "raised", n1.d)
        self.virsh(n1, "destroy", "web")
        self.libvirtds[n1].stop()
        stored.with_suffix(".xml.new").rmdir()
        self.libvirtds[n1].start()
        self.assertIn(f"give the guest {copy}", n1.d.pvesm("guest", "migrate", "web", "n2", check=False).err)
        self.virsh(n1, "domrename", "web", "shop")
        self.assertIn(f"give the guest {copy}", self.virsh(n1, "start", "shop", "--paused", check=False).err)
        self.virsh(n1, "domrename", "shop", "web")
        self.virsh(n1, "define", self.variant(n1, "web", copy))
        self.virsh(n1, "start", "web", "--paused")

    def cut_power_after(self, stored, *words):
        """storaged is down and libvirt can't save the definition while virsh runs. Then the guest and libvirtd die."""
        n1, obstacle = self.n1, stored.with_suffix(".xml.new")
        n1.d.stop()
        obstacle.mkdir()
        self.virsh(n1, *words, check=False)
        self.libvirtds[n1].kill()
        run_dir = pathlib.Path(self.libvirtds[n1].top, "run/libvirt/qemu")
        pid = int((run_dir / "web.pid").read_text())
        os.kill(pid, signal.SIGKILL)
        wait_until(lambda: not start_time(pid), "the guest has ended")
        shutil.rmtree(run_dir)
        obstacle.rmdir()
        self.libvirtds[n1].start()
        n1.start()
        wait_until(n1.quorate, "n1 is back")

    # Guarantee: no-lost-write
    def test_a_block_job_whose_end_is_unknown_holds_the_guest_back(self):
        n1, stored, copy = self.n1, self.start_defined(), self.tmp + "/copy.img"
        record, = pathlib.Path(n1.root, "var/lib/storaged/guest-runs").iterdir()

        def begin(target, *words):
            self.virsh(n1, *words, "--wait")
            wait_until(lambda: record.exists() and f'"mirror":"{target}"' in record.read_text().replace("\\", ""), "the job is recorded", 60)

        def start():
            return self.virsh(n1, "start", "web", "--paused", check=False).err.strip()
        begin(copy, "blockcopy", "web", "vda", copy, "--transient-job")
        self.virsh(n1, "blockjob", "web", "vda", "--abort")
        wait_until(lambda: '"mirror":' not in record.read_text(), "the end is recorded", 60)
        self.cut_power_after(stored, "domstate", "web")
        self.assertEqual(start(), "")

        begin(copy, "blockcopy", "web", "vda", copy, "--transient-job", "--reuse-external")
        self.cut_power_after(stored, "blockjob", "web", "vda", "--pivot")
        self.assertIn(f"{copy} may have its last writes", start())
        self.virsh(n1, "define", self.variant(n1, "web", copy))
        self.assertEqual(start(), "")

        self.virsh(n1, "snapshot-create-as", "web", "nightly", "--disk-only", "--no-metadata")
        begin(copy, "blockcommit", "web", "vda", "--active")
        self.cut_power_after(stored, "blockjob", "web", "vda", "--pivot")
        self.assertIn(f"otherwise remove {record}", start())
        record.unlink()
        self.assertEqual(start(), "")

    def fail_to_revert(self, stored, snapshots_definition, prepare=lambda: None):
        """Returns the error. libvirt is left with the snapshot's definition in memory, and with the later one in its file."""
        if int(self.virsh(self.n1, "--version").out.split(".")[0]) >= 10:
            prepare()
            return self.virsh(self.n1, "snapshot-revert", "web", "old", check=False).err
        later = stored.read_text()  # this release can't revert to an external snapshot, so these are the steps of a newer one
        self.virsh(self.n1, "define", snapshots_definition)
        stored.write_text(later)
        prepare()
        return self.virsh(self.n1, "start", "web", check=False).err

    def test_a_refused_revert_leaves_no_outdated_definition(self):
        n1, stored, overlay = self.n1, self.start_defined(), self.tmp + "/any-name"
        base, top = shutil.copy(stored, self.tmp + "/base.xml"), self.tmp + "/top.xml"
        self.virsh(n1, "snapshot-create-as", "web", "old", "--memspec", self.tmp + "/memory", "--diskspec", f"vda,file={overlay}")
        shutil.copy(stored, top)
        self.virsh(n1, "destroy", "web")

        def wait_restored():
            wait_until(lambda: overlay in self.virsh(n1, "domblklist", "web").out, "the definition is restored", 60, 0.2)
            wait_until(lambda: not os.listdir(n1.root + "/var/lib/storaged/guest-runs"), "the note is gone")
        self.n2.d.pvesm("activate", self.volid)
        self.assertIn("active on node 'n2'", self.fail_to_revert(stored, base))
        wait_restored()
        self.n2.d.pvesm("deactivate", self.volid)

        n1.d.stop()
        self.assertIn("storaged can't be asked", self.fail_to_revert(stored, base))
        self.assertNotIn(overlay, self.virsh(n1, "domblklist", "web").out)
        n1.start()
        wait_restored()

        n1.d.stop()
        self.fail_to_revert(stored, base)
        self.virsh(n1, "desc", "web", "--config", "any change saves the wrong definition")
        n1.start()
        self.assertIn(f"give the guest {overlay}", self.virsh(n1, "start", "web", "--paused", check=False).err)
        self.virsh(n1, "define", top)
        self.virsh(n1, "start", "web", "--paused")

    def test_a_refused_revert_is_remembered_on_a_full_disk(self):
        n1, stored, overlay = self.n1, self.start_defined(), self.tmp + "/any-name"
        base, obstacle = shutil.copy(stored, self.tmp + "/base.xml"), stored.with_suffix(".xml.new")
        self.virsh(n1, "snapshot-create-as", "web", "old", "--memspec", self.tmp + "/memory", "--diskspec", f"vda,file={overlay}")
        self.virsh(n1, "destroy", "web")
        records, inside = n1.root + "/var/lib/storaged/guest-runs", ("nsenter", "-m", "-t", str(n1.d.pid))
        run(*inside, "mount", "-t", "tmpfs", "-o", "size=64k", "none", records)
        self.assertIn("No space", run(*inside, "cp", "/dev/zero", records + "/filler", check=False).err)
        self.n2.d.pvesm("activate", self.volid)
        self.assertIn("active on node 'n2'", self.fail_to_revert(stored, base, obstacle.mkdir))
        self.n2.d.pvesm("deactivate", self.volid)
        self.assertIn(f"give the guest {overlay}", self.virsh(n1, "start", "web", "--paused", check=False).err)
        obstacle.rmdir()
        wait_until(lambda: not os.listdir(n1.root + "/run/storaged/unsaved-guest-runs"), "the note is gone", 60, 0.2)
        self.virsh(n1, "start", "web", "--paused")
        self.assertIn(overlay, self.virsh(n1, "domblklist", "web").out)

    def test_a_definition_that_was_edited_by_hand_is_not_overwritten(self):
        stored = self.start_defined()
        stored.write_text(stored.read_text().replace("disk-0", "disk-9"))
        for slot in "vdb", "vdc":  # the second lease shows that the first change has been dealt with
            self.volid = self.n1.d.alloc("pool", 100, size="16M")
            self.virsh(self.n1, "attach-disk", "web", self.n1.d.path(self.volid), slot, "--live")
            wait_until(self.held, "the new disk has its lease", 60)
        self.assertIn("disk-9", stored.read_text())

    def test_what_libvirt_would_start_starts(self):
        n1, n2 = self.nodes
        path = n1.d.path(self.volid)
        self.virsh(n1, "create", self.variant(n1, "optional", path.replace("disk-0", "disk-7"), ("<source ", "<source startupPolicy='optional' ")))
        base = os.path.dirname(path) + "/ubuntu-22.04-base.qcow2"
        run("qemu-img", "create", "-f", "qcow2", base, "16M")
        for n in n1, n2:
            clone = base.replace("base.qcow2", n.name + ".img")
            run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", base, clone)
            self.virsh(n, "create", self.variant(n, "clone" + n.name, clone, ("'raw'", "'qcow2'")))

    def test_memory_is_refused_after_a_rollback(self):
        n1 = self.n1
        volid = n1.d.alloc("pool", 101, format="qcow2")
        n1.d.pvesm("snapshot", "add", volid, "old")
        self.virsh(n1, "create", self.variant(n1, "web", n1.d.path(volid), ("'raw'", "'qcow2'")))
        self.virsh(n1, "save", "web", self.tmp + "/memory")
        n1.d.pvesm("snapshot", "add", volid, "saved")
        n1.d.pvesm("snapshot", "rollback", volid, "old")
        for n in self.nodes:
            self.assertIn("written to after", self.virsh(n, "restore", self.tmp + "/memory", check=False).err)
        n1.d.pvesm("snapshot", "rollback", volid, "saved")
        self.virsh(n1, "restore", self.tmp + "/memory", "--paused")

    def state(self, node):
        return self.virsh(node, "domstate", "--reason", "web", check=False).out.strip()

    def migrate_and_break(self, *options, at=FINISH_REPLY, signum=None):
        """From n1 to n2, until the message `at` between virsh and the target. Then virsh gets the signal, or else loses that connection."""
        path, cut = tempfile.mkdtemp(dir=self.tmp) + "/relay", threading.Event()

        def pump(source, target):
            with contextlib.suppress(OSError):
                while (data := source.recv(65536)) and at not in data:
                    target.sendall(data)
                if data and signum:
                    client.send_signal(signum)
                if data:
                    cut.set()
                target.shutdown(socket.SHUT_RDWR)

        def relay(listener):
            with listener, listener.accept()[0] as near, socket.socket(socket.AF_UNIX) as far:
                far.connect(self.libvirtds[self.n2].uri.split("=")[1])
                requests = threading.Thread(target=pump, args=(near, far), daemon=True)
                requests.start()
                pump(far, near)
                requests.join()

        listener = socket.create_server(path, family=socket.AF_UNIX)
        client = subprocess.Popen(["virsh", "-c", self.libvirtds[self.n1].uri, "migrate", "--live", "--unsafe", *options, "web",
                                   f"qemu+unix:///system?socket={path}", f"unix://{path}-memory"], stderr=subprocess.DEVNULL)
        self.addCleanup(client.wait)
        self.addCleanup(client.kill)
        threading.Thread(target=relay, args=(listener,), daemon=True).start()
        self.assertTrue(cut.wait(120), "the migration reaches its last step")
        if signum != signal.SIGSTOP:
            client.wait(120)

    def wait_only_copy(self, node, state="running"):
        other = self.n2 if node is self.n1 else self.n1
        wait_until(lambda: self.state(other) in ("", "shut off (destroyed)"), f"the copy on {other.name} is ended", 60, 0.1)
        self.wait_held((node.name, 1))
        wait_until(lambda: state in self.state(node), f"the guest is {state} on {node.name}", 60, 0.1)

    def hide_file_locks(self):
        """As with a logical volume, n2 does not see the locks that QEMU takes on n1."""
        disk = self.n1.d.path(self.volid)
        run("cp", disk, f"{self.tmp}/twin")
        run("nsenter", "-t", str(self.libvirtds[self.n2].process.pid), "-m", "mount", "--bind", f"{self.tmp}/twin", disk)

    def test_one_copy_is_left_when_the_last_answer_is_lost(self):
        self.virsh(self.n1, "create", self.domain)
        self.hide_file_locks()
        inbox = Inbox(self.n2.d, self.tmp)
        self.migrate_and_break("--suspend")
        self.wait_only_copy(self.n1)
        self.migrate_and_break()
        self.wait_only_copy(self.n2)
        self.assertIn("has run on both 'n1' and 'n2'", inbox.expect("guest-data:web@n2", "raised", self.n2.d)["summary"])

    def test_an_abandoned_migration_ends_on_the_target_if_the_guest_has_run_there(self):
        self.virsh(self.n1, "create", self.domain)
        self.migrate_and_break(signum=signal.SIGKILL)
        self.wait_only_copy(self.n2)

    def test_an_abandoned_migration_ends_on_the_source_otherwise(self):
        self.virsh(self.n1, "create", self.domain)
        self.migrate_and_break("--suspend", signum=signal.SIGKILL)
        self.wait_only_copy(self.n1)
        self.migrate_and_break(at=FINISH_CALL, signum=signal.SIGKILL)
        self.wait_only_copy(self.n1)
        self.virsh(self.n1, "suspend", "web")
        self.migrate_and_break(signum=signal.SIGKILL)
        self.wait_only_copy(self.n1, "paused (user)")

    def test_an_abandoned_migration_ends_although_virsh_only_hangs(self):
        self.virsh(self.n1, "create", self.domain)
        self.migrate_and_break(signum=signal.SIGSTOP)
        self.wait_only_copy(self.n2)

    def abandon_unseen(self):
        """The storaged of the target is down from the end of the migration."""
        self.virsh(self.n1, "create", self.variant(self.n1, "web", self.n1.d.path(self.volid)))
        self.n1.d.pvesm("migrate", "prepare", self.volid, "--target", "n2")
        self.n2.d.pvesm("activate", self.volid)
        self.n2.d.stop()
        os.unlink(self.n2.root + "/etc/libvirt/hooks/qemu.d/storaged")  # it would only wait for its storaged
        self.libvirtds[self.n2].stop()
        self.libvirtds[self.n2].start()
        self.hide_file_locks()
        pathlib.Path(self.tmp, "far.xml").write_text(self.virsh(self.n1, "dumpxml", "web", "--migratable").out.replace(
            f"value='{self.n1.root}'", f"value='{self.n2.root}'"))
        self.migrate_and_break("--xml", self.tmp + "/far.xml", signum=signal.SIGKILL)

    def test_an_abandoned_copy_that_is_resumed_by_hand_is_ended(self):
        self.abandon_unseen()
        self.virsh(self.n1, "resume", "web")
        self.n2.start()
        self.wait_only_copy(self.n2)

    def test_an_abandoned_migration_is_not_undone_by_a_pause_on_the_target(self):
        self.abandon_unseen()
        self.virsh(self.n2, "qemu-monitor-command", "web", "--hmp", 'qemu-io -d virtio-disk0/virtio-backend "aio_write 0 512"')
        self.virsh(self.n2, "suspend", "web")
        self.n2.start()
        self.wait_only_copy(self.n2, "paused")

    def test_the_source_of_an_abandoned_migration_does_not_start_the_guest(self):
        self.abandon_unseen()
        self.virsh(self.n1, "destroy", "web")
        self.assertIn("n2", self.virsh(self.n1, "create", self.domain, check=False).err)
        self.n2.start()
        self.wait_only_copy(self.n2)

    def test_the_target_is_paused_while_the_source_is_silent(self):
        self.virsh(self.n1, "create", self.domain)
        self.hide_file_locks()
        self.n1.d.pvesm("migrate", "prepare", self.volid, "--target", "n2")
        self.n1.d.stop()
        os.unlink(self.n1.root + "/etc/libvirt/hooks/qemu.d/storaged")  # it would only wait for its storaged
        self.libvirtds[self.n1].stop()
        self.libvirtds[self.n1].start()
        self.migrate(self.n1, self.n2, os.path.join(self.tmp, "memory"))
        wait_until(lambda: "paused" in self.state(self.n2), "the target is paused", 60, 0.1)
        self.n1.start()
        wait_until(lambda: "running" in self.state(self.n2), "the target is resumed", 60, 0.1)
        self.wait_held(("n2", 1))

    def test_disks_that_the_definition_does_not_show_are_guarded(self):
        n1 = self.n1
        base = n1.d.alloc("pool", 101, size="1M")
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", n1.d.path(base), f"{self.tmp}/top.qcow2")
        with open(f"{self.tmp}/disk.xml", "w", encoding="utf-8") as f:
            f.write("<disk type='volume'><driver type='qcow2'/><source pool='inactive' volume='top.qcow2'/><target dev='vdb'/></disk>")
        for words in (("define", self.domain), ("start", "web", "--paused"), ("pool-define-as", "inactive", "dir", "--target", self.tmp),
                      ("pool-start", "inactive"), ("attach-device", "web", f.name, "--config"), ("pool-destroy", "inactive"),
                      ("detach-disk", "web", "vda", "--config"), ("managedsave", "web")):
            self.virsh(n1, *words)
        self.assertIn("guest web (backing file of vdb)", n1.d.pvesm("free", base, check=False).err)
        self.assertIn("its saved state refers", n1.d.pvesm("rename", self.volid, "--vmid", "300", check=False).err)
        self.libvirtds[n1].kill()
        self.assertIn("guest web (vda)", n1.d.pvesm("free", self.volid, check=False).err)

    def test_saved_memory_keeps_its_disk(self):
        n1, n2 = self.n1, self.n2
        self.virsh(n1, "define", self.domain)
        self.virsh(n1, "start", "web")
        self.virsh(n1, "managedsave", "web")
        self.assertIn("n1", n2.d.pvesm("activate", self.volid, check=False).err)
        n1.d.stop()
        self.assertIn("storaged can't be asked", self.virsh(n1, "start", "web", check=False).err)
        n1.start()
        self.virsh(n1, "start", "web")
        self.assertEqual(self.state(n1), "running (restored)")

        self.virsh(n1, "managedsave", "web")
        n1.d.pvesm("deactivate", self.volid)
        n2.d.pvesm("activate", self.volid)
        n2.d.pvesm("deactivate", self.volid)
        for _ in range(2):  # a refusal keeps both the memory and the reason
            self.assertIn("so it may have changed", self.virsh(n1, "start", "web", check=False).err)
        self.virsh(n1, "start", "web", "--force-boot")

        # A file can be restored on another node, but then no longer on the first.
        self.virsh(n1, "save", "web", f"{self.tmp}/memory")
        self.assertEqual(self.held(), [("n1", 1)])
        with open(self.domain, encoding="utf-8") as f, open(f"{self.tmp}/on-n2.xml", "w", encoding="utf-8") as out:
            out.write(f.read().replace("</domain>", OF_NODE.format(root=n2.root) + "</domain>"))
        self.virsh(n2, "restore", f"{self.tmp}/memory", "--xml", f"{self.tmp}/on-n2.xml")
        self.assertIn("guest web", self.virsh(n1, "restore", f"{self.tmp}/memory", check=False).err)
        self.assertEqual(self.held(), [("n2", 1)])
        self.virsh(n2, "destroy", "web")
        self.assertIn("so it may have changed", self.virsh(n1, "restore", f"{self.tmp}/memory", check=False).err)
        self.assertEqual(self.held(), [])

    def test_a_save_to_a_file_does_not_revive_an_outdated_managed_save(self):
        n1, again, memory = self.n1, f"{self.tmp}/again.xml", f"{self.tmp}/memory"
        self.virsh(n1, "define", self.domain)
        with open(again, "w", encoding="utf-8") as f:
            f.write(self.virsh(n1, "dumpxml", "web").out)
        self.virsh(n1, "start", "web")
        self.virsh(n1, "managedsave", "web")
        for words in ("create", again), ("destroy", "web"), ("create", again), ("save", "web", memory):
            self.virsh(n1, *words)
            self.virsh(n1, "managedsave-define", "web", again, "--paused")  # nor does rewriting it, at any time
        self.assertIn("virsh managedsave-remove", self.virsh(n1, "start", "web", check=False).err)
        self.virsh(n1, "managedsave-remove", "web")
        self.virsh(n1, "restore", memory)
        self.assertEqual((self.state(n1), self.held()), ("running (restored)", [("n1", 1)]))

    def test_an_incoming_migration_outdates_the_managed_save(self):
        """Even after a rejected restore, whose end the hook never hears of."""
        n1, n2 = self.n1, self.n2
        again, other, memory = (f"{self.tmp}/{name}" for name in ("again.xml", "other.xml", "memory"))
        self.virsh(n1, "define", self.domain)
        for path, size in (again, ">65536<"), (other, ">131072<"):
            with open(path, "w", encoding="utf-8") as f:
                f.write(self.virsh(n1, "dumpxml", "web").out.replace(">65536<", size))
        for words in ("start", "web"), ("save", "web", memory), ("restore", memory), ("managedsave", "web"):
            self.virsh(n1, *words)
        self.assertIn("does not match", self.virsh(n1, "restore", memory, "--xml", other, check=False).err)
        n1.d.pvesm("deactivate", self.volid)
        self.assertIn("does not match", self.virsh(n1, "restore", memory, "--xml", other, check=False).err)  # this one leaves a refusal behind
        self.virsh(n2, "create", again)
        self.migrate(n2, n1, f"{self.tmp}/back")
        self.wait_held(("n1", 1))
        self.virsh(n1, "managedsave-define", "web", again, "--running")
        self.virsh(n1, "save", "web", memory)
        self.assertIn("virsh managedsave-remove", self.virsh(n1, "start", "web", check=False).err)
        self.virsh(n1, "managedsave-remove", "web")
        self.virsh(n1, "restore", memory)
        self.assertEqual((self.state(n1), self.held()), ("running (restored)", [("n1", 1)]))

    def test_a_paused_guest_is_saved_and_restored_repeatedly(self):
        self.virsh(self.n1, "define", self.domain)
        self.virsh(self.n1, "start", "web", "--paused")
        for _ in range(3):
            self.virsh(self.n1, "managedsave", "web")
            self.virsh(self.n1, "start", "web")
        self.assertRegex(self.state(self.n1), "^paused")

    def test_a_boot_after_a_rejected_restore_outdates_the_file(self):
        n1, other, memory = self.n1, f"{self.tmp}/other.xml", f"{self.tmp}/memory"
        self.virsh(n1, "define", self.domain)
        with open(other, "w", encoding="utf-8") as f:
            f.write(self.virsh(n1, "dumpxml", "web").out.replace(">65536<", ">131072<"))
        self.virsh(n1, "start", "web")
        self.virsh(n1, "save", "web", memory)
        self.assertIn("does not match", self.virsh(n1, "restore", memory, "--xml", other, check=False).err)
        self.virsh(n1, "start", "web")
        self.virsh(n1, "destroy", "web")
        for n in self.nodes:
            self.assertIn("has run since its memory was saved", self.virsh(n, "restore", memory, check=False).err)
        self.virsh(n1, "start", "web")
        self.virsh(n1, "save", "web", memory)
        self.assertIn("does not match", self.virsh(self.n2, "restore", memory, "--xml", other, check=False).err)
        self.virsh(self.n2, "restore", memory)

    def test_a_file_is_restored_only_once(self):
        n1, memory = self.n1, f"{self.tmp}/memory"
        for words in ("define", self.domain), ("start", "web"), ("save", "web", memory), ("restore", memory), ("destroy", "web"):
            self.virsh(n1, *words)
        for n in self.nodes:
            self.assertIn("has run since its memory was saved", self.virsh(n, "restore", memory, check=False).err)
        for words in ("start", "web"), ("save", "web", memory), ("restore", memory):
            self.virsh(n1, *words)

    def test_leases_follow_what_the_guest_has_open(self):
        n1, first, path = self.n1, self.volid, self.n1.d.path(self.volid)
        with open(self.domain, "w", encoding="utf-8") as f:
            f.write(DOMAIN.format(disk=path).replace("</domain>", OF_NODE.format(root=n1.root) + "</domain>"))
        self.virsh(n1, "create", self.domain, "--paused")
        self.volid = n1.d.alloc("pool", 100, size="1M")
        plug = "attach-disk", "web", n1.d.path(self.volid), "sda", "--targetbus", "usb"  # unplugging it needs no help from the guest

        def expect(*holders):
            wait_until(lambda: [node for node, _ in self.held()] == list(holders), f"held by {holders}", 60, 0.05)
        self.virsh(n1, *plug)
        expect("n1")
        self.virsh(n1, "detach-disk", "web", "sda")
        expect()

        n1.d.stop()
        self.virsh(n1, *plug)
        self.virsh(n1, "snapshot-create-as", "web", "nightly", "--disk-only", "--no-metadata")
        shutil.rmtree(self.shared + "/priv/storaged/leases")
        n1.start()
        for self.volid in self.volid, first:
            expect("n1")
        self.assertIn("in use by guest web", n1.d.pvesm("deactivate", first, check=False).err)
        wait_until(lambda: n1.d.request("GET", "/nodes/n2/workers").status == 200, "n1 can ask n2")
        n1.d.pvesm("migrate", "check", "web", "--target", "n2")
        self.virsh(n1, "destroy", "web")
        expect()

    def test_the_records_of_a_silent_libvirtd_count(self):
        d, libvirtd = self.n1.d, self.libvirtds[self.n2]
        self.virsh(self.n2, "define", self.domain)
        web = {"vmid": 0, "guest": "web", "name": "web", "node": "n2", "type": "qemu", "volumes": [self.volid],
               "uuid": self.virsh(self.n2, "domuuid", "web").out.strip()}
        self.assertEqual(self.n2.d.get("/storage/pool/guests"), [web])
        wait_until(lambda: d.get("/storage/pool/guests") == [web], "it is published")

        def is_reported():
            return "LIBVIRT_SILENT" in [p["code"] for p in d.get("/cluster/problems")]
        libvirtd.process.send_signal(signal.SIGSTOP)
        try:
            self.assertIn("is needed by guest web", d.pvesm("free", self.volid, check=False).err)
            d.pvesm("free", d.alloc("pool", 101, size="1M"))
            d.add_dir("spare")
            d.pvesm("move", d.alloc("pool", 102, size="1M"), "spare", "--delete", "1")
            wait_until(is_reported, "it is a problem")
            self.assertIn("libvirtd does not answer on node 'n2'", d.pvesm("doctor", "--all", check=False, timeout=45).out)
        finally:
            libvirtd.process.send_signal(signal.SIGCONT)
        wait_until(lambda: not is_reported(), "it answers again")
        libvirtd.kill()
        self.assertIn("libvirtd does not answer on node 'n2'", self.n2.d.pvesm("doctor", check=False).out)
        self.assertEqual([guest["id"] for guest in d.get("/nodes/n2/guests", depth="visible")], ["web"])
        self.assertIn("guest web on node n2 can no longer use", d.pvesm("set", "pool", "--disable", "1").err)

    def test_a_running_backup_is_seen(self):
        d, scratch = self.n1.d, self.n1.d.add_dir("spare") + "/scratch"
        self.virsh(self.n1, "create", self.domain, "--paused")
        with open(self.tmp + "/backup.xml", "w", encoding="utf-8") as f:
            f.write(f"<domainbackup mode='pull'><server transport='unix' socket='{self.tmp}/nbd'/>"
                    f"<disks><disk name='vda' type='file'><scratch file='{scratch}'/></disk></disks></domainbackup>")
        self.virsh(self.n1, "backup-begin", "web", f.name)
        for words in ("move", self.volid, "spare", "--dry-run"), ("migrate", "check", "web", "--target", "n2"):
            said = d.pvesm(*words, check=False)
            self.assertIn("a backup is running", said.out + said.err)
        self.assertIn(scratch, str(d.get(d.at("spare", "/drain"), to="pool")["blocked"]))

    def test_a_guest_of_a_dead_node_keeps_its_disk(self):
        d, path = self.n1.d, self.n1.d.path(self.volid)
        os.mkdir(self.tmp + "/new")
        d.post("/storage", type="dir", storage="new", path=self.tmp + "/new", shared=1)
        spare = d.alloc("pool", 101, size="1M")

        def define(node):
            self.virsh(node, "define", self.domain)
            wait_until(lambda: os.path.exists(f"{self.shared}/priv/storaged/definitions/{node.name}.json"), "it is published")
        define(self.n1)  # a second definition does not make the other one obsolete
        define(self.n2)
        base, local = d.alloc("pool", 900, size="1M"), self.n2.root + "/overlay.qcow2"
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", d.path(base), local)
        self.virsh(self.n2, "attach-disk", "web", local, "vdz", "--config", "--subdriver", "qcow2")
        record = pathlib.Path(self.shared, "priv/storaged/definitions/n2.json")
        wait_until(lambda: "vm-900-" in record.read_text(), "what lies below its local disk is published")
        self.n2.d.kill()
        self.n2.kill_corosync()
        wait_until(lambda: len(self.n1.online()) == 1, "n2 is offline")
        run(*self.n1.inside("true"), "corosync-quorumtool", "-e", "1", check=False)
        wait_until(self.n1.quorate, "n1 is quorate")
        for words in ("free", self.volid), ("move", self.volid, "new"), ("template", self.volid), ("drain", "pool", "--to", "new"):
            said = d.pvesm(*words, check=False)
            self.assertIn("guest web (vda), whose node is down", said.out + said.err, words)
        self.assertTrue(os.path.exists(path))
        self.assertIn("backing file of vdz", d.pvesm("free", base, check=False).err)
        d.pvesm("free", spare)
        d.pvesm("resize", self.volid, "32M")

        self.virsh(self.n1, "undefine", "web")
        wait_until(lambda: os.listdir(f"{self.shared}/priv/storaged/definitions") == ["n2.json"], "n1 withdraws it")
        self.n2.start_corosync()
        self.n2.start()
        wait_until(lambda: d.request("GET", "/nodes/n2/workers").status == 200 and self.n2.quorate(), "n2 is back")
        self.virsh(self.n2, "detach-disk", "web", "vdz", "--config")
        os.unlink(local)
        d.pvesm("drain", "pool", "--to", "new")
        self.virsh(self.n2, "start", "web")


if __name__ == "__main__":
    main(namespace=True)
