#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The plugin for Proxmox VE on one node, under perl -T: which calls go to storaged, and what happens when it is dead or hangs."""
import json
import os
import pathlib
import shlex
import shutil
import signal
import socket
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from tests.lib.base.harness import REPO, DaemonTest, MiB, is_stopped, main, needs_program, needs_root, run, tmpfs, wait_until
from tests.lib.guests.qemuguest import QemuGuest, write_conf
from tests.lib.proxmox import pveplugin
from tests.lib.proxmox.pveplugin import needs_perl

STAND_IN = ["perl", "-T", f"-I{REPO}/tests/pve/lib"]
MANAGED = ("one", "two", "three")
ISO = "one:iso/a.iso"


@needs_perl()
class Plugin(DaemonTest):
    def setUp(self):
        super().setUp()
        for storage in (*MANAGED, "theirs"):
            self.d.add_dir(storage, shared=1, content="images,rootdir,iso")
            self.d.settled(storage, "active")
        pveplugin.manage(self.root + "/etc/pve", *MANAGED)
        self.disk = self.d.alloc("one")

    def calls(self, *calls, **env):
        return pveplugin.calls(self.root, *calls, **env)

    def must(self, *call):
        return pveplugin.must(self.root, *call)

    def leases(self, volid):
        return [row["node"] for row in self.d.get(self.d.at("one", "/holders"), volume=volid) if row["what"] == "lease"]

    def calls_while_frozen(self, *calls, **env):
        os.kill(self.d.pid, signal.SIGSTOP)
        try:
            wait_until(lambda: is_stopped(self.d.pid), "storaged stands still")
            return self.calls(*calls, **env)
        finally:
            os.kill(self.d.pid, signal.SIGCONT)

    def test_other_storages_stay_with_proxmox_ve(self):
        volid = self.d.alloc("theirs")
        alloc, activate = self.calls(("vdisk_alloc", "theirs", 100, "raw", None, 1024), ("activate_volumes", [volid]))
        self.assertEqual(alloc.builtin, ["check_connection", "activate_storage", "lock", "alloc_image"])
        self.assertEqual(activate.builtin[-1], "activate_volume")
        self.assertEqual(self.d.volids("theirs"), [volid])
        self.assertEqual(self.d.get(self.d.at("theirs", "/holders"), volume=volid), [])

    def test_a_disk_takes_a_lease_whatever_its_type_is_called(self):
        for release in {"PVE_APIVER": "17"}, {"PVE_APIVER": "18", "PVE_DISK_TYPE": "guest-disk"}:
            (start,) = self.calls(("activate_volumes", [self.disk]), **release)
            self.assertEqual((start.error, start.builtin, self.leases(self.disk)), ("", [], ["n1"]))
            (stop,) = self.calls(("deactivate_volumes", [self.disk]), **release)
            self.assertEqual((stop.error, stop.builtin, self.leases(self.disk)), ("", [], []))

    def test_a_storage_stays_managed_while_pmxcfs_restarts(self):
        """The files are back as soon as the plugin waits for them."""
        self.d.stop()
        top = self.root + "/etc/pve"
        os.rename(top, top + ".away")
        os.mkdir(top)
        script = f"""BEGIN {{ *CORE::GLOBAL::sleep = sub {{ rename '{top}.away', '{top}' }} }} use PVE::Storage;
            print map {{ Storaged::Switch::is_managed($_) }} qw(one theirs)"""
        self.assertEqual(run(*STAND_IN, "-e", script, env=dict(os.environ, STORAGED_ROOT=self.root)).out, "10")

    def test_a_node_that_has_rebooted_waits_for_its_unfence(self):
        self.d.stop()
        record = pathlib.Path(self.root, "etc/pve/priv/storaged/fencing/state.json")
        record.parent.mkdir(exist_ok=True)
        script = f"""BEGIN {{ *CORE::GLOBAL::sleep = sub {{ unlink '{record}' }} }} use PVE::Storage;
            PVE::Storage::Plugin->private()->{{plugins}}{{dir}}->activate_storage('theirs', {{ shared => 1 }}, {{}})"""
        this_boot = pathlib.Path("/proc/sys/kernel/random/boot_id").read_text().strip()
        for automatic, boot, waits in (0, "old", False), (1, this_boot, False), (1, "old", True):
            record.write_text(json.dumps({"nodes": {socket.gethostname().split(".")[0]: {"automatic": automatic, "boot": boot}}}))
            run(*STAND_IN, "-e", script, env=dict(os.environ, STORAGED_ROOT=self.root))
            self.assertEqual(record.exists(), not waits)

    def test_a_guest_on_a_disabled_storage_stops(self):
        self.must("activate_volumes", [self.disk])
        self.d.pvesm("set", "one", "--disable", 1)
        self.assertFalse(self.calls(("deactivate_volumes", [self.disk]))[0].error)

    def test_an_unknown_holder_of_the_lock_is_refused(self):
        ours, unknown = self.calls(*((name, "one", 100, "raw", None, 1024) for name in ("vdisk_alloc", "other_allocator")))
        self.assertEqual((ours.result, ours.builtin), (["one:100/vm-100-disk-1.raw"], []))
        self.assertEqual(unknown.builtin, ["lock"])
        self.assertIn("PVE::Storage::other_allocator calls alloc_image while it holds the storage's lock", unknown.error)
        self.assertEqual(self.calls(("other_allocator", "theirs", 100, "raw", None, 1024))[0].result, ["theirs:builtin"])

    def test_its_own_code_keeps_out_of_the_growth_of_a_thin_disk(self):
        os.makedirs(self.root + "/etc/pve/priv/lock/storage-one:bypass")
        script = """use PVE::Storage; my $lvm = PVE::Storage::Plugin->private->{plugins}{lvm};
            print eval { $lvm->cluster_lock_storage($_, 1, undef, sub { 1 }) } // 0 for qw(one two theirs)"""
        self.assertEqual(run(*STAND_IN, "-e", script, env=dict(os.environ, STORAGED_ROOT=self.root)).out, "011")

    def test_status_and_lists_are_storageds(self):
        other = self.d.alloc("one", 101)
        pathlib.Path(self.d.path(ISO)).touch()
        info = self.must("storage_info")
        self.assertEqual((info["one"]["total"], info["one"]["active"], info["theirs"]["total"]), (self.d.status("one")["total"], 1, 3))
        for vmid, volids, wanted in ((None, None, [self.disk, other]), (101, None, [other]), (101, [self.disk], [self.disk])):
            rows = self.must("vdisk_list", "one", vmid, volids)["one"]
            self.assertEqual([(row["volid"], row["size"], row["format"]) for row in rows], [(v, MiB, "raw") for v in wanted])

    def test_an_inactive_storage_tells_why(self):
        self.write_config(self.d.config_text().decode() + f"\ndir: lost\n\tpath {self.tmp}\n\tis_mountpoint {self.tmp}/none\n")
        pveplugin.manage(self.root + "/etc/pve", "lost")
        reason = self.d.settled("lost", "inactive")["reason"]
        self.assertEqual(self.calls(("vdisk_list", "lost"))[0].error, f"storage 'lost' is inactive: {reason}\n")

    def test_a_storage_that_has_just_come_back_is_used(self):
        self.write_config(self.d.config_text().decode() + f"\ndir: late\n\tpath {self.tmp}/late\n\tcreate-base-path 0\n")
        pveplugin.manage(self.root + "/etc/pve", "late")
        self.d.settled("late", "inactive")
        before, _, after = self.calls(("vdisk_list", "late"), ("run_job", f"mkdir {self.tmp}/late"), ("vdisk_list", "late"))
        self.assertIn("is inactive", before.error)
        self.assertEqual(after.error, "")

    def test_the_first_guest_on_an_external_pool_gets_the_keyring(self):
        self.write_config("rbd: far\n\tmonhost 127.0.0.1\n\tdisable 1\n\nrbd: near\n\tdisable 1\n")
        far, near = (("blockdev_options", f"{storage}:vm-100-disk-0") for storage in ("far", "near"))
        self.assertEqual(self.calls(far)[0].builtin, ["ceph_create_configuration", "qemu_blockdev_options"])
        os.makedirs(self.root + "/etc/pve/priv/ceph", exist_ok=True)
        pathlib.Path(self.root, "etc/pve/priv/ceph/far.conf").touch()
        self.assertEqual([o.builtin for o in self.calls(far, near)], [["qemu_blockdev_options"]] * 2)

    def test_errors_are_storageds_sentences(self):
        for name in ("vm-100-disk-0.raw", "a&b=c %41.raw"):
            reply = self.d.request("POST", self.d.at("one", "/content"), {"vmid": 100, "filename": name, "size": 1, "format": "raw"})
            error = self.calls(("vdisk_alloc", "one", 100, "raw", name, 1))[0].error
            self.assertEqual(error.strip(), "; ".join((reply.errors or {}).values()) or reply.message.strip())
            self.assertIn(name, error)

    def test_a_size_is_rounded_to_sectors_as_by_qemu_img(self):
        for fmt, kib, size in (("raw", 8192.5, 8 * MiB + 512), ("qcow2", 8192.5, 8 * MiB + 512), ("raw", 0.5, 512), ("raw", 4.1, 4608),
                               ("raw", 4.6, 5120), ("raw", 4.0001, 4096)):
            path = self.d.path(self.must("vdisk_alloc", "one", 100, fmt, None, kib))
            self.assertEqual(run("qemu-img", "info", "--output=json", path).json["virtual-size"], size)
        before = self.d.volids("one")
        for wrong in (0, 3072, 4000, 4608):
            reply = self.d.request("POST", self.d.at("one", "/content"), {"vmid": 100, "filename": "", "size": 4, "bytes": wrong})
            self.assertEqual((reply.status, list(reply.errors)), (400, ["bytes"]))
        self.assertEqual(self.d.volids("one"), before)

    def test_saved_memory_that_is_left_behind_only_warns(self):
        state, freed = (self.must("vdisk_alloc", "one", 100, "raw", f"vm-100-state-{name}.raw", 4) for name in ("suspend-2026-01-01", "s1"))
        self.must("vdisk_free", freed)
        self.d.stop()
        for outcome in self.calls(("deactivate_volumes", [state]), ("vdisk_free", state)):
            self.assertEqual(outcome.error, "")
            self.assertRegex(outcome.warnings[-1], f"storaged can't be asked.*\n'{state}' is left behind: free it later")
        self.start_daemon()
        self.assertEqual(self.d.volids("one"), [self.disk, state])

    def test_saved_memory_on_a_storage_that_is_away_only_warns(self):
        self.write_config(self.d.config_text().decode() + f"\ndir: lost\n\tpath {self.tmp}\n\tis_mountpoint {self.tmp}/none\n")
        pveplugin.manage(self.root + "/etc/pve", "lost")
        self.d.settled("lost", "inactive")
        state = "lost:100/vm-100-state-suspend.raw"
        memory, disk = self.calls(("vdisk_free", state), ("vdisk_free", "lost:100/vm-100-disk-0.raw"))
        self.assertEqual(memory.error, "")
        self.assertIn(f"'{state}' is left behind", memory.warnings[-1])
        self.assertIn("is inactive", disk.error)
        self.d.stop()
        (memory,) = self.calls(("vdisk_free", state))
        self.assertEqual((memory.error, memory.builtin), ("", []))  # Proxmox VE's own activation could fail, too

    @needs_root()
    def test_a_rollback_without_room_is_refused_before_the_guest_is_locked(self):
        top = self.enterContext(tmpfs(self.tmp + "/small", "4M"))
        self.d.add_dir("small", top, content="images", **{"snapshot-as-volume-chain": 1})
        pveplugin.manage(self.root + "/etc/pve", "small")
        disk = self.must("vdisk_alloc", "small", 100, "qcow2", None, 1024)
        self.must("volume_snapshot", disk, "s1")
        files, filler = sorted(os.listdir(top + "/images/100")), pathlib.Path(top, "filler")
        size = filler.write_bytes(bytes(shutil.disk_usage(top).free))
        self.assertIn("the storage is full; free 1 MiB", self.calls(("volume_rollback_is_possible", disk, "s1"))[0].error)
        os.truncate(filler, size - MiB)
        self.must("volume_rollback_is_possible", disk, "s1")
        self.must("volume_snapshot_rollback", disk, "s1")
        self.assertEqual(sorted(os.listdir(top + "/images/100")), files)

    def test_a_link_to_an_iso_image_is_removed_by_proxmox_ve(self):
        iso = pathlib.Path(self.d.path(ISO))
        iso.touch()
        iso.with_name("link.iso").symlink_to(iso)
        outcomes = self.calls(("vdisk_free", "one:iso/link.iso"), ("vdisk_free", ISO))
        self.assertEqual([(o.error, o.builtin) for o in outcomes], [("", ["lock", "free_image"]), ("", [])])
        self.assertFalse(iso.exists())

    def test_freeing_a_missing_volume_only_warns(self):
        (outcome,) = self.calls(("vdisk_free", "one:100/vm-100-disk-7.raw"))
        self.assertEqual(outcome.error, "")
        self.assertIn("vm-100-disk-7.raw", "".join(outcome.warnings))

    def test_template_and_rename_leave_the_configuration_to_proxmox_ve(self):
        second = self.d.alloc("one")
        conf = pathlib.Path(write_conf(self.d, 100, f"scsi0: {self.disk}\nscsi1: {second}\n"))
        before = conf.read_text()
        self.assertEqual(self.must("vdisk_create_base", self.disk), "one:100/base-100-disk-0.raw")
        self.assertEqual(self.must("rename_volume", second, 101), "one:101/vm-101-disk-0.raw")
        self.assertEqual(conf.read_text(), before)

    @needs_program("qemu-system-x86_64")
    def test_under_a_running_guest_only_a_raw_file_may_grow(self):
        qcow2 = self.d.alloc("one", format="qcow2")
        write_conf(self.d, 100, f"virtio0: {self.disk}\nvirtio1: {qcow2}\n")
        self.must("activate_volumes", [self.disk, qcow2])
        QemuGuest(self, self.d, 100, [self.d.path(self.disk), self.d.path(qcow2)], more=["-S"])
        grown, *refused = self.calls(("volume_resize", self.disk, 2 * MiB, 0),  # as pct does it
                                     ("volume_resize", qcow2, 2 * MiB, 0), ("volume_snapshot", qcow2, "s1"), ("vdisk_free", self.disk))
        self.assertEqual((grown.error, grown.builtin), ("", ["volume_resize"]))
        for outcome in refused:
            self.assertIn("100", outcome.error)
            self.assertEqual(outcome.builtin, [])
        self.assertIn("100", self.calls(("deactivate_volumes", [self.disk]))[0].error)
        self.assertEqual((self.d.volids("one"), self.leases(self.disk)), ([self.disk, qcow2], ["n1"]))

    # Guarantee: availability
    def test_without_storaged_reading_falls_back_and_changes_fail(self):
        self.d.stop()
        info, listed, iso, *changes = self.calls(
            ("storage_info",), ("vdisk_list", "one"), ("activate_volumes", [ISO]), ("activate_volumes", [self.disk]),
            ("vdisk_alloc", "one", 100, "raw", None, 4), ("vdisk_free", self.disk), ("volume_resize", self.disk, 2 * MiB, 0))
        self.assertEqual((info.builtin.count("status"), len(info.warnings)), (4, 1))
        self.assertEqual((listed.error, listed.builtin[-1], iso.error), ("", "list_images", ""))
        for outcome in changes:
            self.assertIn("storaged can't be asked", outcome.error)
            self.assertLessEqual(set(outcome.builtin), {"check_connection", "activate_storage"})

    def test_the_snapshot_of_a_running_guest_tries_no_task(self):
        self.d.add_dir("chain", shared=1, **{"snapshot-as-volume-chain": 1})
        pveplugin.manage(self.root + "/etc/pve", "chain")
        volid = self.d.alloc("chain", format="qcow2")
        self.must("activate_volumes", [volid])
        with open(self.d.path(volid), "r+b"):  # as QEMU has it
            self.must("blockdev_external_snapshot", volid, "s1")
        self.assertIn("s1", self.must("volume_snapshot_info", volid))
        self.assertNotIn("snapshot", self.d.pvesm("task", "list").out)

    def merged_chain(self, *names):
        """The calls with which Proxmox VE ends the deletion of a running guest's only snapshot."""
        self.d.add_dir("chain", shared=1, **{"snapshot-as-volume-chain": 1})
        pveplugin.manage(self.root + "/etc/pve", "chain")
        volid = self.d.alloc("chain", format="qcow2")
        for name in names or ["s1"]:
            self.must("volume_snapshot", volid, name)
        self.must("activate_volumes", [volid])
        self.images = self.must("volume_snapshot_info", volid)
        self.written = self.enterContext(open(self.images["s1"]["file"], "r+b"))  # as QEMU has it
        return ("volume_snapshot_delete", volid, "current", 1), ("rename_snapshot", volid, "s1", "current")

    def assert_the_guest_has_the_volume(self):
        self.assertTrue(os.path.samestat(os.fstat(self.written.fileno()), os.stat(self.images["current"]["file"])))
        self.assertFalse(os.path.exists(self.images["s1"]["file"]))

    # Guarantee: availability
    def test_without_storaged_proxmox_ve_ends_a_merge_itself(self):
        steps = self.merged_chain()
        self.d.stop()
        drop, rename = self.calls(*steps)
        self.assertEqual((drop.error, drop.builtin), ("", ["volume_snapshot_delete"]))
        self.assertEqual((rename.error, rename.builtin[-2:]), ("", ["lock", "rename_snapshot"]))

    def test_a_merge_that_storaged_has_ended_is_not_ended_again(self):
        drop, rename = self.merged_chain()
        self.must(*drop)
        self.d.stop()
        (outcome,) = self.calls(rename)
        self.assertEqual((outcome.error, outcome.builtin), ("", ["check_connection", "activate_storage"]))

    def test_a_merge_that_storaged_has_begun_to_end_stays_with_it(self):
        drop, _ = self.merged_chain()
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "lock.before-release=kill"})
        (outcome,) = self.calls(drop)
        self.d.wait_dead()
        self.assertEqual((outcome.error, outcome.builtin), ("", []))
        self.assert_the_guest_has_the_volume()

    # Guarantee: no-lost-write
    def test_a_merge_is_ended_although_storaged_refuses(self):
        steps = self.merged_chain()
        self.must("deactivate_volumes", [steps[0][1]])
        self.assertEqual([(o.error, o.warnings) for o in self.calls(*steps)], [("", [])] * 2)
        self.assert_the_guest_has_the_volume()

    # Guarantee: no-lost-write
    def test_a_merge_is_ended_although_the_worker_always_dies(self):
        steps = self.merged_chain()
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "dir.chain.before=kill"})
        self.assertEqual([o.error for o in self.calls(*steps)], [""] * 2)
        self.assert_the_guest_has_the_volume()

    # Guarantee: no-lost-write
    def test_a_merge_into_an_older_snapshot_is_ended_despite_a_reader(self):
        volid = self.merged_chain("s1", "s2")[0][1]
        s1, s2, top = (self.images[name]["file"] for name in ("s1", "s2", "current"))
        run("qemu-img", "rebase", "-u", "-F", "qcow2", "-b", s1, top)
        with open(s2, "rb"):
            self.must("volume_snapshot_delete", volid, "s2", 1)
        self.assertFalse(os.path.exists(s2))

    def test_a_step_that_can_t_be_taken_names_the_danger(self):
        drop, _ = self.merged_chain("s1", "s2")
        top, s2 = self.calls(drop, ("volume_snapshot_delete", drop[1], "s2", 1))
        self.assertRegex(top.error, "no process on this node.*\nDANGER.*OLD DATA.*lvrename")
        self.assertIn("is based on", s2.error)
        self.assertTrue(all(os.path.exists(image["file"]) for image in self.images.values()))

    def during_a_merge(self, action):
        """Deletes a stopped guest's snapshot, and calls `action` with the volume while qemu-img has not ended."""
        gate, programs = pathlib.Path(self.tmp, "gate"), pathlib.Path(self.tmp, "bin")
        os.mkfifo(gate)
        programs.mkdir()
        (programs / "qemu-img").write_text(f'#!/bin/sh\ncase " $* " in *" commit "*) cat {gate};; esac\nexec {shutil.which("qemu-img")} "$@"\n')
        (programs / "qemu-img").chmod(0o755)
        self.d.stop()
        self.start_daemon(env={"PATH": f"{programs}:{os.environ['PATH']}"})
        self.d.add_dir("chain", shared=1, **{"snapshot-as-volume-chain": 1})
        pveplugin.manage(self.root + "/etc/pve", "chain")
        volid = self.d.alloc("chain", format="qcow2")
        self.must("volume_snapshot", volid, "s1")
        with ThreadPoolExecutor() as pool:
            deletion = pool.submit(self.calls, ("volume_snapshot_delete", volid, "s1"))
            with open(gate, "wb"):
                action(volid)
        return deletion.result()[0], volid

    # Guarantee: no-lost-write
    def test_a_long_merge_holds_up_only_its_own_volume(self):
        def action(volid):
            self.assertFalse(os.path.exists(self.root + "/etc/pve/priv/lock/storage-chain"))
            other = self.must("vdisk_alloc", "chain", 101, "raw", None, 4)
            self.must("activate_volumes", [other])
            self.must("deactivate_volumes", [other])
            for outcome in self.calls(("activate_volumes", [volid]), ("vdisk_free", volid), ("volume_snapshot", volid, "s2")):
                self.assertIn("deleting one of its snapshots", outcome.error)
            self.assertNotEqual(self.calls(("deactivate_volumes", [volid]))[0].error, "")
        outcome, volid = self.during_a_merge(action)
        self.assertEqual((outcome.error, outcome.warnings), ("", []))
        self.assertEqual(list(self.must("volume_snapshot_info", volid)), ["current"])
        self.assertEqual(self.d.get(self.d.at("chain", "/holders"), volume=volid), [])

    # Guarantee: no-lost-write
    def test_a_long_merge_that_loses_its_lease_replaces_nothing(self):
        def take_over(_):
            (path,) = pathlib.Path(self.root, "etc/pve/priv/storaged/leases/chain").iterdir()
            path.write_text(path.read_text().replace('"n1"', '"n2"'))
        outcome, volid = self.during_a_merge(take_over)
        self.assertIn("lost its lease", outcome.error)
        self.assertEqual(sorted(self.must("volume_snapshot_info", volid)), ["current", "s1"])

    # Guarantee: availability
    def test_a_hung_storaged_costs_pvestatd_one_timeout(self):
        yard = self.yard()
        first, *others = self.calls_while_frozen(("storage_info",), *(("vdisk_list", s) for s in MANAGED), ("storage_info",))
        self.assertEqual((first.builtin.count("status"), len(first.warnings)), (4, 1))
        self.assertIn("no answer within 2 s", first.warnings[0])
        self.assertEqual([(o.error, o.warnings, o.builtin[-1]) for o in others], [("", [], "list_images")] * 3 + [("", [], "status")])
        self.assertLess(first.seconds + sum(o.seconds for o in others), yard.allows(4))

    # Guarantee: availability
    def test_a_hung_storaged_does_not_free_a_volume_when_it_resumes(self):
        free, stop = self.calls_while_frozen(("vdisk_free", self.disk), ("deactivate_volumes", [self.disk]), PVE_IMPATIENT="1")
        self.assertIn("no answer within 1 s", free.error)
        self.assertIn("did not answer a moment ago", stop.error)
        second = self.must("vdisk_alloc", "one", 100, "raw", None, 4)  # behind any other change in the queue of the lock
        self.assertEqual(self.d.volids("one"), [self.disk, second])

    def test_an_unreadable_switch_is_not_taken_for_unmanaged(self):
        switch = pathlib.Path(self.root, "etc/pve/priv/storaged/managed/one")
        switch.unlink()
        switch.symlink_to("one")
        (outcome,) = self.calls(("activate_volumes", [self.disk]))
        self.assertIn("can't tell whether storaged manages storage 'one'", outcome.error)
        self.assertEqual(outcome.builtin, [])

    def test_a_removed_storage_loses_its_switch(self):
        self.assertEqual([o.builtin for o in self.calls(("on_delete_hook", "two"), ("on_delete_hook", "theirs"))], [["on_delete_hook"]] * 2)
        self.assertEqual(sorted(os.listdir(self.root + "/etc/pve/priv/storaged/managed")), ["one", "three"])

    def test_a_lease_names_its_process_and_tells_a_daemon_from_a_task(self):
        for program, is_daemon in (("pvedaemon worker", True), ("task UPID:n1:", False)):
            pveplugin.must(self.root, "activate_volumes", [self.disk], PVE_PROGRAM=program)
            (path,) = pathlib.Path(self.root, "etc/pve/priv/storaged/leases/one").iterdir()
            lease = json.loads(path.read_text())
            self.assertGreater(lease["pid"], 0)
            self.assertEqual(lease["started"] == "daemon", is_daemon, program)
            self.must("deactivate_volumes", [self.disk])

    def test_a_relative_root_is_refused(self):
        r = run(*pveplugin.command(("vdisk_free", self.disk)), env=dict(os.environ, STORAGED_ROOT="root"), cwd=self.tmp)
        self.assertIn("use an absolute path", pveplugin.outcomes(r.out)[0].error)

    def test_glusterfs_is_defined_and_needs_its_mount(self):
        self.write_config(f"glusterfs: old\n\tpath {self.tmp}\n\tvolume vm\n\tdisable\n")
        self.assertIn("'old' is not mounted", pveplugin.calls(self.root, ("vdisk_list", "old"))[0].error)

    def test_the_plugin_has_the_version_of_storaged(self):
        self.assertEqual(run(*STAND_IN, f"{REPO}/pve/pve-check").json["plugin"], self.d.get("/version")["version"])

    def test_a_deliberate_removal_is_not_restored(self):
        copies = pathlib.Path(self.root, "etc/pve/priv/storaged/settings")
        copies.mkdir(exist_ok=True)
        self.d.stop()
        self.add_thin()
        for storage in "ibm", "thick":
            (copies / storage).touch()
        self.calls(("on_update_hook_full", "ibm", {}, ["nodes"], {}))
        self.assertEqual(sorted(os.listdir(copies)), ["ibm", "thick"])
        self.calls(("on_update_hook_full", "ibm", {}, ["thin"], {}), ("on_delete_hook", "thick"))
        self.assertEqual(os.listdir(copies), [])

    @needs_root()
    def test_a_start_on_a_degraded_storage_warns_once(self):
        top = self.enterContext(tmpfs(self.tmp + "/small", "4M"))
        self.d.add_dir("small", top, content="images")
        pveplugin.manage(self.root + "/etc/pve", "small")
        start = ("activate_volumes", [self.d.alloc("small")])
        pathlib.Path(top, "filler").write_bytes(bytes(shutil.disk_usage(top).free))
        wait_until(lambda: self.d.get(self.d.at("small", "/status"), fresh=1)["state"] == "degraded", "the storage is full")
        first, second = self.calls(start, start)
        self.assertEqual((first.error, second.warnings), ("", []))
        self.assertRegex(*first.warnings, "^storage 'small' is degraded: .*full")
        self.assertEqual(self.calls(("storage_info",), PVE_PROGRAM="pvestatd")[0].warnings, [])

    def emergency_start(self, vmid, *volids):
        """Its `qm start` activates the volumes. Returns the command's result, and the outcome for each volume."""
        qm, log = pathlib.Path(self.tmp, "bin/qm"), pathlib.Path(self.tmp, "qm.log")
        qm.parent.mkdir(exist_ok=True)
        start = shlex.join(pveplugin.command(*(("activate_volumes", [volid]) for volid in volids)))
        qm.write_text(f'#!/bin/sh\nif [ "$1" = start ]; then {start} > {log}; else echo status: running; fi\n')
        qm.chmod(0o755)
        log.write_text("")
        r = run(f"{REPO}/pve/storaged-emergency-start", vmid, check=False,
                env=dict(os.environ, STORAGED_ROOT=self.root, PATH=f"{qm.parent}:{os.environ['PATH']}"))
        return r, pveplugin.outcomes(log.read_text())

    def test_an_emergency_start_frees_one_guest_for_one_start(self):
        other = self.d.alloc("one", 101)
        write_conf(self.d, 100, f"scsi0: {self.disk},size=1M\n")
        write_conf(self.d, 101, f"scsi0: {other}\n")
        self.d.stop()
        r, (own, foreign) = self.emergency_start(100, self.disk, other)
        self.assertIn("Guest 100 is running", r.out)
        self.assertEqual((own.error, own.builtin[-1]), ("", "activate_volume"))
        self.assertIn(f"'{self.disk}' is activated without a lease", own.warnings[-1])
        for refused in foreign, self.calls(("activate_volumes", [self.disk]))[0]:
            self.assertRegex(refused.error, "storaged can't be asked.*run storaged-emergency-start VMID")
        for wrong, message in (102, "there is no guest 102"), ("100; true", "usage:"):
            self.assertIn(message, self.emergency_start(wrong)[0].err)

    def test_an_emergency_start_refuses_a_disk_that_was_being_moved(self):
        write_conf(self.d, 100, f"scsi0: {self.disk}\n")
        self.d.stop()
        mark = pathlib.Path(self.root, "etc/pve/priv/storaged/marks", self.disk.replace(":", "%3A").replace("/", "%2F") + ".json")
        mark.parent.mkdir(exist_ok=True)
        mark.write_text(json.dumps({"volume": self.disk, "state": "moved", "from": self.disk, "node": "n1", "id": "1"}))
        (start,) = self.emergency_start(100, self.disk)[1]
        self.assertIn("is marked as moved", start.error)
        self.assertNotIn("activate_volume", start.builtin)

    def test_an_emergency_start_takes_and_obeys_leases_if_storaged_answers(self):
        write_conf(self.d, 100, f"scsi0: {self.disk}\n")
        (start,) = self.emergency_start(100, self.disk)[1]
        self.assertEqual((start.error, start.builtin, self.leases(self.disk)), ("", [], ["n1"]))
        (path,) = pathlib.Path(self.root, "etc/pve/priv/storaged/leases/one").iterdir()
        path.write_text(path.read_text().replace('"n1"', '"n2"'))
        (start,) = self.emergency_start(100, self.disk)[1]
        self.assertIn("'n2'", start.error)
        self.assertEqual(start.builtin, [])

    def add_thin(self):
        self.write_config("lvm: ibm\n\tvgname ibm\n\tthin 1\n\nlvm: thick\n\tvgname thick\n\tsnapshot-as-volume-chain 1\n")
        pveplugin.manage(self.root + "/etc/pve", "ibm", "thick")

    def test_a_restore_makes_raw_disks_thin_if_their_guest_can_start_on_them(self):
        def thin(conf, storage="ibm", **options):
            formats = self.calls(("restore_vma_archive", storage, conf, options))[0].result[0]
            return sorted(name for name, form in formats.items() if form == "qcow2")
        self.add_thin()
        drives = "efidisk0: a:x\nsata0: a:x,werror=report\nscsi0: a:x,size=1G\nscsi1: a:x,shared=1\ntpmstate0: a:x\nvirtio0: a:x,werror=stop\n"
        for machine in "", "machine: q35\n", "ostype: win11\nmachine: pc-q35-10.0+pve1\n", "ostype: win11\nmeta: creation-qemu=10.1.2,ctime=1\n":
            self.assertEqual(thin(drives + machine), ["scsi0", "virtio0"], machine)
        for machine in "machine: pc-i440fx-9.2+pve1\n", "ostype: win10\n", "ostype: win11\nmeta: creation-qemu=9.2.0,ctime=1\n":
            self.assertEqual(thin(drives + machine), [], machine)
        self.assertEqual(thin(drives, override_conf={"machine": "pc-q35-9.0"}), [])
        self.assertEqual(thin(drives, "thick"), [])

    def test_so_does_a_clone_or_move_without_a_format(self):
        def chosen(machine=None, **target):
            source = {"vmid": 100, "drivename": "scsi0", "running": machine}
            return self.calls(("format_of_copy", source, {"storage": "ibm", **target}), PVE_MACHINE=machine or "")[0].result
        self.add_thin()
        conf = pathlib.Path(self.root, "etc/pve/nodes/n1/qemu-server/100.conf")
        self.assertEqual(chosen(), ["raw"])
        conf.parent.mkdir(parents=True, exist_ok=True)
        conf.write_text(f"scsi0: {self.disk}\n")
        self.assertEqual(chosen() + chosen("pc-q35-10.0+pve0"), ["qcow2", "qcow2"])
        self.assertEqual(chosen(format="raw") + chosen("pc-q35-9.2+pve1"), ["raw", "raw"])
        conf.write_text(f"scsi0: {self.disk}\n\n[monday]\nrunningmachine: pc-i440fx-8.1+pve0\n")
        self.assertEqual(chosen(), ["raw"])
        self.assertEqual(self.must("resolve_format_hint", "ibm", "raw"), "raw")

    def test_removing_the_package_warns_of_managed_storages(self):
        def warnings(action):
            return run("sh", REPO + "/debian/storaged-pve.prerm", action, env=dict(os.environ, DPKG_ROOT=self.root)).err

        self.assertEqual(warnings("upgrade"), "")
        self.assertEqual([line.split()[-1] for line in warnings("remove").splitlines()], sorted(MANAGED))
        self.write_config("multipath: san\n")
        self.assertIn("will delete the multipath and glusterfs storages", warnings("remove"))


class PluginOnApi17(Plugin):
    def setUp(self):
        self.enterContext(mock.patch.dict(os.environ, PVE_APIVER="17"))
        super().setUp()


if __name__ == "__main__":
    main()
