#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm move` between directories: stopped volumes, and the disks of a real QEMU guest."""
import concurrent.futures
import os
import pathlib
import shutil
import signal
import subprocess
import time

from tests.lib.api.accounts import AccessTest
from tests.lib.base.harness import DaemonTest, MiB, main, needs_root, run, tmpfs, wait_until
from tests.lib.cluster.nodes import Nodes
from tests.lib.guests.moving import LOG, SIZE, Moving, Writer
from tests.lib.guests.qemuguest import QemuGuest, write_conf


class Case(Moving, DaemonTest):
    def setUp(self):
        super().setUp()
        self.add_dirs("aa", "bb", shared=1)

    def is_undone(self, target="bb"):
        self.wait_settled()
        self.assertEqual((self.d.volids(target), self.marks()), ([], {}))


class Stopped(Case):
    def test_formats_are_converted_and_holes_are_kept(self):
        volume = self.disk("aa", size=SIZE + 1024)
        data = self.read(volume)
        self.configure(volume)
        for storage, fmt in ("bb", "raw"), ("aa", "qcow2"), ("bb", "vmdk"), ("aa", "raw"):
            self.assertIn("checksum", self.d.pvesm("move", volume, storage, "--format", fmt, "--delete", "1").out)
            volume = f"{storage}:100/vm-100-disk-0.{fmt}"
            self.assertEqual((self.d.volids("aa") + self.d.volids("bb"), self.configured(), self.marks()), ([volume], [volume], {}))
            self.same(self.read(volume), data)
            self.assertLess(os.stat(self.d.path(volume)).st_blocks * 512, 6 * MiB)
            self.assertFalse(self.is_leased(volume))

    def test_old_volume_is_kept_and_cannot_be_activated(self):
        old, other = self.disk("aa"), self.d.alloc("bb")
        self.d.pvesm("activate", old)
        new = self.move(old, "bb")
        self.assertEqual((self.move(old, "bb"), sorted(self.d.volids("bb"))), (new, [other, new]))
        self.assertEqual((self.is_leased(old), self.is_leased(new)), (False, True))
        self.assertEqual(self.d.pvesm("move", "list").lines[1].split(), [old, "moved", "n1", new])
        self.cli_refused(self.d.pvesm("activate", old, check=False), text=f"was moved to '{new}'")
        self.d.pvesm("unmark", old)
        self.d.pvesm("activate", old)

    def test_cloud_init_drive_is_never_renamed(self):
        volume, other = (self.d.alloc(storage, name="vm-100-cloudinit.raw") for storage in ("aa", "bb"))
        self.assertIn("cloud-init", self.failure(self.begin(volume, "bb")))
        self.assertEqual((self.d.volids("bb"), self.marks()), ([other], {}))

    # Guarantee: no-lost-write
    def test_snapshots_go_along(self):
        self.add_dirs("chain", snapshot_as_volume_chain=1)
        volume = self.disk("aa", "qcow2")
        states = self.snapshots(volume)
        for storage in "bb", "chain", "aa":
            volume = self.move(volume, storage, delete=1)
            self.has_states(volume, states)
        self.assertLess(os.stat(self.d.path(volume)).st_blocks * 512, 9 * MiB, "snapshots share what has not changed")

    # Guarantee: no-lost-write
    def test_an_internal_snapshot_that_is_larger_than_its_volume_is_not_cut_off(self):
        self.add_dirs("chain", snapshot_as_volume_chain=1)
        volume = self.disk("aa", "qcow2")
        small = self.read(volume)
        self.d.pvesm("snapshot", "add", volume, "small")
        self.d.pvesm("resize", volume, "+4M")
        self.write(volume, len(small) + MiB, 4096)
        large = self.read(volume)
        self.d.pvesm("snapshot", "add", volume, "large")
        self.d.pvesm("snapshot", "rollback", volume, "small")
        for words in ("move", volume, "chain"), ("export", volume, "raw+size", self.tmp + "/stream", "--snapshot", "large"):
            self.cli_refused(self.d.pvesm(*words, check=False), text=f"resize the volume to {len(large) // 1024} KiB")
        self.is_undone("chain")
        self.d.pvesm("resize", volume, "+4M")
        self.d.pvesm("export", volume, "raw+size", self.tmp + "/small", "--snapshot", "small")
        self.assertEqual(os.stat(self.tmp + "/small").st_size, 8 + len(small))
        grown = small + bytes(4 * MiB)
        self.has_states(self.move(volume, "chain"), {"small": grown, "large": large, None: grown})

    # Guarantee: no-lost-write
    def test_snapshots_are_dropped_only_on_request(self):
        volume = self.disk("aa", "qcow2")
        data = self.snapshots(volume)[None]
        self.cli_refused(self.d.pvesm("move", volume, "bb", "--format", "raw", check=False), text="--drop-snapshots")
        self.is_undone()
        self.same(self.read(self.move(volume, "bb", format="raw", drop_snapshots=1)), data)

    def test_linked_clones_follow_their_template(self):
        base = self.d.pvesm("template", self.disk("aa")).out.strip()
        linked, alone = (self.d.done(self.d.post(self.d.at("aa", "/clone"), volume=base, vmid=vmid)) for vmid in (101, 102))
        self.d.pvesm("resize", linked, "16M")
        self.write(linked, 14 * MiB, 4096)
        data = self.read(linked)
        self.assertEqual(self.plan(alone)["bb"]["linked"], "flattened")
        self.same(self.read(self.move(alone, "bb", delete=1)), self.read(base))
        self.assertEqual(self.d.done(self.begin(base, "bb", delete=1))[0]["source"], "kept")
        new = self.move(linked, "bb", delete=1, **{"with": base})
        self.assertEqual((new, self.d.volids("aa"), self.marks()), ("bb:100/base-100-disk-0.raw/101/vm-101-disk-0.qcow2", [], {}))
        self.same(self.read(new), data)
        self.assertLess(os.stat(self.d.path(new)).st_blocks * 512, 2 * MiB)

    def test_repeated_move_keeps_what_may_be_the_last_copy(self):
        volume = self.d.alloc("aa")
        copy = self.move(volume, "bb")
        self.d.pvesm("free", copy)
        self.assertEqual(self.d.alloc("bb"), copy)
        self.assertIn("may be the only copy", self.d.pvesm("move", volume, "bb", "--delete", "1", check=False).err)
        self.assertEqual(self.d.volids("aa"), [volume])

    # Guarantee: no-lost-write
    def test_repeated_move_keeps_a_template_whose_copy_was_replaced(self):
        base = self.d.pvesm("template", self.disk("aa")).out.strip()
        copy = self.move(base, "bb")
        made = os.stat(self.d.path(copy)).st_ctime
        self.d.pvesm("free", copy)
        wait_until(lambda: time.time() > made + 1.1, "the next second")  # the resolution of a volume's ctime
        self.assertEqual(self.d.pvesm("template", self.d.alloc("bb")).out.strip(), copy)
        said = self.d.pvesm("move", self.d.alloc("aa", 101), "bb", "--with", base, "--delete", "1", check=False)
        self.assertIn("may be the only copy", said.err)
        self.assertEqual(self.d.volids("aa"), [base, "aa:101/vm-101-disk-0.raw"])

    def test_files_keep_name_notes_and_protection(self):
        names = ["backup/vzdump-qemu-100-2026_01_01-10_00_00.vma", "iso/x.iso", "snippets/move"]
        for name in names:
            pathlib.Path(self.d.path("aa:" + name)).write_text(name)
        self.d.put(self.d.at("aa", "/content/" + names[0]), notes="two\nlines", protected=1)
        for name in names:
            self.assertEqual(pathlib.Path(self.d.path(self.move("aa:" + name, "bb", delete=1))).read_text(), name)
        row = self.d.get(self.d.at("bb", "/content/" + names[0]))
        self.assertEqual((row["notes"], row["protected"], self.d.volids("aa")), ("two\nlines", 1, []))
        self.assertIn("path", self.d.get(self.d.at("bb", "/content/snippets/move")))
        pathlib.Path(self.d.path("aa:iso/x.iso")).write_text("another")
        self.assertIn("exists already", self.failure(self.begin("aa:iso/x.iso", "bb")))

    # Guarantee: no-lost-write
    def test_overlay_and_its_backing_file_stay(self):
        below = self.disk("aa", "qcow2")
        above = below.replace("disk-0", "disk-1")
        namesake = self.d.alloc("aa", 101, format="qcow2").replace("vm-101", "vm-100")
        shutil.copy(self.d.path(below), self.d.path(namesake))
        for backing in "vm-100-disk-0.qcow2", "../100/vm-100-disk-0.qcow2", self.d.path(below):
            self.qemu("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", backing, self.d.path(above))
            self.assertEqual([self.plan(volume)["bb"].get("code") for volume in (below, above, namesake)], ["backing", "backing", None])
        self.qemu("qemu-img", "rebase", "-b", "", self.d.path(above))
        self.same(self.read(self.move(above, "bb")), self.read(self.move(below, "bb")))

    def overlay(self, path, backing, fmt="qcow2"):
        pathlib.Path(path).parent.mkdir(parents=True, exist_ok=True)
        self.qemu("qemu-img", "create", "-f", "qcow2", "-F", fmt, "-b", backing, path)
        return path

    def test_whatever_an_unlisted_image_is_built_on_stays(self):
        self.add_dirs("chain", snapshot_as_volume_chain=1)
        plain, far, data = (self.d.alloc("aa", vmid, format="raw") for vmid in (100, 101, 102))
        base = self.d.post(self.d.at("aa", "/template"), volume=self.d.alloc("aa", 103, format="qcow2"), sync=1)
        chain, iso = self.d.alloc("chain", 104, format="qcow2"), "aa:iso/cloud.img"
        self.d.pvesm("snapshot", "add", chain, "s1")
        pathlib.Path(self.d.path(iso)).write_bytes(bytes(MiB))
        aa, bb = (self.d.get("/storage/" + name)["path"] + "/images" for name in ("aa", "bb"))
        images = {plain: self.overlay(aa + "/100/vm-100-disk-0.before-upgrade", self.d.path(plain), "raw"),
                  far: self.overlay(bb + "/web.qcow2", self.d.path(far), "raw"),
                  base: self.overlay(aa + "/103/vm-103-disk-1.qcow2", "base-103-disk-0.qcow2"),
                  chain: self.overlay(self.d.path(chain).replace("disk-0", "disk-1"), "snap-s1-vm-104-disk-0.qcow2"),
                  iso: self.overlay(aa + "/105/top", self.d.path(iso), "raw"),
                  data: aa + "/102/vm-102-disk-1.qcow2"}
        self.qemu("qemu-img", "create", "-f", "qcow2", "-o", "data_file=" + self.d.path(data), images[data], "1M")
        for volume, image in images.items():
            self.assertIn(f"the image {image} is built on it", self.failure(self.begin(volume, "bb", delete=1)))
            self.qemu("qemu-img", "check", image)
        for words in ("free", plain), ("rename", plain, "--vmid", "300"), ("free", chain):
            self.assertIn("is built on volume", self.d.pvesm(*words, check=False).err)
        for volume, image in images.items():
            os.unlink(image)
            self.move(volume, "bb", delete=1)
        self.assertEqual(self.d.volids("aa") + self.d.volids("chain"), [])

    # Guarantee: no-lost-write
    def test_overlay_that_appears_during_the_move_keeps_the_old_volume(self):
        volume = self.disk("aa")
        upid = self.begin(volume, "bb", bwlimit=1, delete=1)
        wait_until(self.marks, "the move has begun")
        image = self.overlay(self.d.path(volume) + ".top", self.d.path(volume), "raw")
        self.release(upid)
        self.assertEqual([row["source"] for row in self.d.done(upid)], ["kept"])
        self.qemu("qemu-img", "check", image)

    # Guarantee: no-lost-write
    def test_guest_keeps_the_snapshot_below_its_own_overlay(self):
        self.add_dirs("chain", snapshot_as_volume_chain=1)
        volume = self.d.alloc("chain", 101, format="qcow2")
        self.d.pvesm("snapshot", "add", volume, "s1")
        self.configure(self.overlay(self.tmp + "/top.qcow2", self.d.path(volume).replace("vm-101", "snap-s1-vm-101")))
        self.assertIn("guest 100 (backing file of virtio0)", self.plan(volume)["bb"].get("reason", ""))

    # Guarantee: no-lost-write
    def test_disk_below_a_temporary_snapshot_stays(self):
        volume = self.disk("aa")
        self.configure(volume)
        QemuGuest(self, self.d, "web", [self.d.path(volume)], drive=",snapshot=on", more=["-S"])
        self.assertIn("is in use by guest 100 (backing file of", self.failure(self.begin(volume, "bb", delete=1)))
        self.assertEqual(self.configured(), [volume])

    # Guarantee: no-lost-write
    def test_guest_that_has_another_name_for_the_volume(self):
        volume = self.disk("aa")
        self.d.add_dir("alias", self.d.get("/storage/aa")["path"])
        for name, reason in (self.d.path(volume), "has the path"), ("alias" + volume[2:], "knows it as 'alias:"):
            self.configure(name)
            self.assertIn(reason, self.plan(volume)["bb"].get("reason", ""))
        self.assertEqual([self.move(name, "bb")], self.configured())

    def test_configuration_in_utf16_or_with_lone_returns(self):
        for encoding, end in ("utf-16", "\r\n"), ("utf-8", "\r"):
            volume = self.d.alloc("aa", 100)
            self.configure()
            self.conf.write_bytes(f"name: wéb{end}virtio0: {volume}{end}".encode(encoding))
            moved = self.move(volume, "bb", delete=1)
            self.assertEqual((self.conf.read_text(), self.d.volids("aa")), (f"name: wéb\nvirtio0: {moved}\n", []))

    def test_containers_and_tpm_states_stay_raw(self):
        volume = self.d.alloc("aa", 100, format="raw")
        for kind, text in (("lxc", "rootfs: {}\n"), ("lxc", "unused0: {}\n"), ("qemu-server", "tpmstate0: {}\n"),
                           ("qemu-server", "unused0: {0}\n\n[before]\ntpmstate0: {0}\n")):
            conf = write_conf(self.d, 100, text.format(volume), kind=kind)
            self.assertIn("can't use it in format 'qcow2'", self.plan(volume, format="qcow2")["bb"].get("reason", ""), text)
            os.unlink(conf)

    def test_guests_that_share_a_snippet_all_stay_if_one_cannot_follow(self):
        hook = "aa:snippets/hook.sh"
        pathlib.Path(self.d.path(hook)).write_bytes(bytes(MiB))
        confs = [pathlib.Path(write_conf(self.d, vmid, f"hookscript: {hook}\n")) for vmid in (100, 101, 102)]
        upid = self.begin(hook, "bb", bwlimit=1, delete=1)
        wait_until(self.marks, "the move has begun")
        confs[2].write_text(f"hookscript: {hook}\nlock: backup\n")
        self.release(upid)
        self.assertIn("locked (backup)", self.failure(upid))
        confs[2].write_text(f"hookscript: {hook}\n")
        upid = self.begin(hook, "bb", bwlimit=1, delete=1)
        wait_until(self.marks, "the move has begun")
        confs[0].write_text(f"hookscript: {hook}\nlock: backup\n")  # this one is switched last
        self.release(upid)
        self.assertIn("locked (backup)", self.failure(upid))
        self.is_undone()
        self.assertEqual([conf.read_text().split()[1] for conf in confs], [hook] * 3)

    def test_hookscript_of_a_running_guest_follows(self):
        volume, hook = self.disk("aa"), "aa:snippets/hook.sh"
        pathlib.Path(self.d.path(hook)).write_text("#!/bin/sh\n")
        conf = pathlib.Path(write_conf(self.d, 100, f"virtio0: {volume}\nhookscript: {hook}\n"))
        QemuGuest(self, self.d, 100, [self.d.path(volume)], more=["-S"])
        self.move(hook, "bb", delete=1)
        self.assertEqual((conf.read_text().split()[-1], self.d.volids("aa")), ("bb:snippets/hook.sh", [volume]))

    def test_tpm_state_of_a_running_guest_stays(self):
        volume, state = self.disk("aa"), self.d.alloc("aa", 100, format="raw")
        write_conf(self.d, 100, f"virtio0: {volume}\ntpmstate0: {state}\n")
        QemuGuest(self, self.d, "web", [self.d.path(volume)], more=["-S"])
        self.assertIn("is in use by guest 100 (tpmstate0)", self.failure(self.begin(state, "bb", delete=1)))

    # Guarantee: no-lost-write
    def test_snapshot_with_a_name_that_only_qemu_accepts(self):
        volume = self.disk("aa", "qcow2")
        self.qemu("qemu-img", "snapshot", "-c", "before update", self.d.path(volume))
        self.assertEqual(self.plan(volume)["bb"].get("code"), "snapshots")

    def test_old_volume_that_was_touched_is_not_taken_for_a_live_one(self):
        volume = self.disk("aa")
        path = pathlib.Path(self.d.path(volume))
        self.move(volume, "bb")
        second = int(path.stat().st_ctime)
        wait_until(lambda: path.chmod(0o600) or int(path.stat().st_ctime) != second, "the file has a new time", pause=0.1)
        self.assertEqual(self.plan(volume)["bb"].get("code"), "changed")
        self.d.pvesm("unmark", volume)
        self.assertEqual(self.move(volume, "bb"), "bb:100/vm-100-disk-1.raw")

    def test_encrypted_volume_is_refused_with_the_reason(self):
        volume = self.d.alloc("aa", format="qcow2")
        self.qemu("qemu-img", "create", "-f", "qcow2", "--object", "secret,id=s,data=x", "-o", "encrypt.format=aes,encrypt.key-secret=s",
                  self.d.path(volume), "1M")
        self.assertIn("is encrypted", self.failure(self.begin(volume, "bb")))
        self.is_undone()

    def test_directory_of_a_container(self):
        volume = self.d.alloc("aa", size="0", format="subvol")
        pathlib.Path(self.d.path(volume), "file").write_text("text")
        self.assertEqual(pathlib.Path(self.d.path(self.move(volume, "bb")), "file").read_text(), "text")

    @needs_root()
    def test_dry_run_gives_a_reason_for_each_storage(self):
        volume = self.disk("aa")
        self.d.add_dir("isos", content="iso")
        self.add_dirs("off", disable=1)
        self.add_dirs("small", path=self.enterContext(tmpfs(self.tmp + "/small", "1m")))
        self.d.settled("small", "active")
        codes = {storage: row.get("code") for storage, row in self.plan(volume).items() if storage != "local"}
        self.assertEqual(codes, {"aa": "same-storage", "bb": None, "isos": "content", "off": "unusable", "small": "space"})
        self.assertIn("bb: yes", self.d.pvesm("move", volume, "--dry-run", "--delete", "1").lines)
        self.assertEqual(self.d.pvesm("move", volume, "small", "--dry-run", check=False).rc, 1)
        for args, text in (([], "target-storage"), (["nowhere"], "does not exist"), (["bb", "--with", volume], "twice"),
                           (["bb", "--with", "aa:100/vm-100-disk-9.raw"], "disk-9")):
            self.cli_refused(self.d.pvesm("move", volume, *args, check=False), text=text)
        self.is_undone()

    def test_both_volumes_are_guarded_until_the_task_is_stopped(self):
        volume = self.disk("aa")
        upid = self.begin_slowly(volume, "bb")
        for guarded in volume, self.d.volids("bb")[0]:
            for command in ["activate"], ["free"], ["resize", "1G"], ["move", "local"], ["unmark"]:
                self.cli_refused(self.d.pvesm(command[0], guarded, *command[1:], check=False), text="move")
        self.d.delete(self.d.task(upid))
        self.assertEqual(self.failure(upid), "received interrupt")
        self.is_undone()
        self.assertFalse(self.is_leased(volume))

    def test_source_that_changes_meanwhile_stays_live(self):
        volume = self.disk("aa")
        path = pathlib.Path(self.d.path(volume))
        second = int(path.stat().st_ctime)
        upid = self.begin_slowly(volume, "bb")
        wait_until(lambda: path.touch() or int(path.stat().st_ctime) != second, "the file has a new time", pause=0.1)
        self.release(upid)
        self.assertIn("was used", self.failure(upid))
        self.is_undone()

    def test_source_that_is_open_for_writing_is_refused(self):
        volume = self.disk("aa")
        with subprocess.Popen(["qemu-io", "-f", "raw", self.d.path(volume)], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as writer:
            self.assertEqual(writer.stdout.read(8), b"qemu-io>")
            self.assertIn("open for writing", self.failure(self.begin(volume, "bb", delete=1)))
        self.is_undone()

    def test_quiet_writer_is_noticed_before_and_after_the_copy(self):
        volume = self.disk("aa")
        reason = f"is held open for writing by process {os.getpid()} ("
        with open(self.d.path(volume), "r+b"):
            self.assertIn(reason, self.plan(volume)["bb"]["reason"])
        upid = self.begin_slowly(volume, "bb")
        with open(self.d.path(volume), "r+b"):
            self.release(upid)
            self.assertIn(reason, self.failure(upid))
        self.is_undone()

    def test_nothing_is_deleted_under_a_reader(self):
        tree = self.d.alloc("aa", 101, size=0, format="subvol")
        backup = "aa:backup/vzdump-qemu-100-2026_01_01-10_00_00.vma"
        for volume, inside in (self.disk("aa"), ""), (tree, "/file"), (backup, ""):
            path = pathlib.Path(self.d.path(volume) + inside)
            path.touch()
            with path.open("rb"):
                self.assertEqual([row["source"] for row in self.d.done(self.begin(volume, "bb", delete=1))], ["kept"])
                if volume != backup:
                    self.assertIn(f"is held open by process {os.getpid()} (", self.d.pvesm("free", volume, check=False).err)
            self.d.pvesm("free", volume)

    @needs_root()
    def test_volume_of_a_loop_device_stays(self):
        volume, other = self.disk("aa"), self.tmp + "/other"
        os.mkdir(other)
        run("mount", "--bind", os.path.dirname(self.d.path(volume)), other)
        self.addCleanup(run, "umount", "-l", other)
        for path in self.d.path(volume), other + "/vm-100-disk-0.raw":
            device = run("losetup", "--find", "--show", path).out.strip()
            try:
                self.assertIn("by loop device " + device, self.failure(self.begin(volume, "bb", delete=1)))
                self.assertIn("by loop device " + device, self.d.pvesm("free", volume, check=False).err)
            finally:
                run("losetup", "--detach", device)
        self.is_undone()

    def test_recovery_keeps_both_copies_of_a_disk_that_was_detached(self):
        old, new = self.disk("aa"), "bb:100/vm-100-disk-0.raw"
        self.configure(old)
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "move.committed=kill"})
        self.d.pvesm("move", old, "bb", check=False)
        self.d.wait_dead()
        switched = self.conf.rename(self.conf.with_suffix(".saved"))
        self.conf.write_text("memory: 16\n")
        self.start_daemon()
        wait_until(lambda: "names neither" in self.d.log or "is settled" in self.d.log, "recovery has run", pause=0.05)
        self.assertEqual(self.d.volids("bb"), [new])
        switched.replace(self.conf)
        self.wait_settled()
        self.assertEqual(self.marks(), {old: "moved"})

    # Guarantee: no-lost-write
    def test_damaged_copy_is_detected(self):
        volume = self.disk("aa")
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "move.copied=stop"})
        copy = self.d.path("bb:100/vm-100-disk-0.raw")
        cli = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(self.d.pvesm, "move", volume, "bb", "--delete", "1", check=False)
        wait_until(lambda: os.waitid(os.P_PID, self.d.pid, os.WSTOPPED | os.WNOHANG), "the copy is written")
        with open(copy, "r+b") as f:
            f.write(b"\1")
        os.kill(self.d.pid, signal.SIGCONT)
        self.cli_refused(cli.result(), text="checksum")
        self.is_undone()
        self.assertEqual(self.d.volids("aa"), [volume])


class Running(Case):
    def test_guest_writes_while_its_disk_moves(self):
        volume = self.disk("aa")
        data = self.read(volume)
        self.configure(volume)
        guest = self.start_guest(volume)
        for storage, fmt in ("bb", "qcow2"), ("aa", "raw"):
            volume = self.move(volume, storage, format=fmt, delete=1)
            self.runs_on(guest, volume, data)
            self.assertEqual((self.d.volids("aa") + self.d.volids("bb"), self.configured()), ([volume], [volume]))
            self.assertLess(os.stat(self.d.path(volume)).st_blocks * 512, 9 * MiB)

    def test_paused_guest_stays_paused(self):
        volume = self.disk("aa")
        guest = self.start_guest(volume)
        guest.qmp("stop")
        self.move(volume, "bb")
        self.assertEqual(guest.state(), "paused")

    def test_two_disks_with_named_nodes_and_a_throttle(self):
        first, second = self.disk("aa"), self.disk("aa", "qcow2")
        data = [self.read(first), self.read(second)]
        guest = Writer(self, [], more=[
            "-blockdev", f"file,node-name=f0,filename={self.d.path(first)}", "-blockdev", "raw,node-name=d0,file=f0",
            "-object", "throttle-group,id=g", "-blockdev", "throttle,node-name=t0,throttle-group=g,file=d0", "-device", "virtio-blk,drive=t0",
            "-blockdev", f"file,node-name=f1,filename={self.d.path(second)}", "-blockdev", "qcow2,node-name=d1,file=f1",
            "-device", "virtio-blk,drive=d1"])
        self.assertIn("start it with", self.d.pvesm("move", first, "bb", "--with", second, "--delete", "1").out)
        self.runs_on(guest, "bb" + first[2:], data[0])
        self.same(self.read("bb" + second[2:]), data[1])
        self.assertEqual(self.d.volids("aa"), [])
        self.assertEqual({n["node-name"] for n in guest.qmp("query-named-block-nodes")} & {"f0", "d0", "t0", "f1", "d1"}, {"t0"})

    # Guarantee: no-lost-write
    def test_snapshot_chain_of_a_running_guest(self):
        self.add_dirs("c1", "c2", snapshot_as_volume_chain=1)
        volume = self.disk("c1", "qcow2")
        states = self.snapshots(volume)
        data = states.pop(None)
        guest = self.start_guest(volume)
        for storage in "c2", "bb":
            volume = self.move(volume, storage, delete=1)
            self.runs_on(guest, volume, data)
            self.has_states(volume, states)
        self.assertEqual(self.plan(volume)["aa"]["code"], "snapshots")

    # Guarantee: no-lost-write
    def test_stopped_task_leaves_the_guest_on_its_disk(self):
        volume = self.disk("aa")
        data = self.read(volume)
        guest = self.start_guest(volume)
        upid = self.begin_slowly(volume, "bb")
        wait_until(lambda: "speed" in self.d.get(self.d.task(upid) + "/status"), "the task shows its speed", pause=0.1)
        self.d.delete(self.d.task(upid))
        self.assertEqual(self.failure(upid), "received interrupt")
        self.is_undone()
        self.runs_on(guest, volume, data)

    # Guarantee: upgrades
    def test_restart_is_not_reported_as_a_stop_by_the_user(self):
        upid = self.begin_slowly(self.disk("aa"), "bb")
        self.d.stop()
        self.start_daemon()
        self.assertEqual(self.failure(upid), "interrupted: storaged was stopped while the task ran")
        self.assertNotIn("stopped", self.d.get(self.d.task(upid) + "/status"))

    # Guarantee: no-lost-write
    def test_guest_is_switched_off_midway(self):
        volume = self.disk("aa")
        data = self.read(volume)
        guest = self.start_guest(volume)
        upid = self.begin_slowly(volume, "bb")
        confirmed = guest.confirmed()
        guest.process.terminate()
        guest.process.wait()
        self.assertNotEqual(self.failure(upid), "OK")
        self.is_undone()
        self.has_all(self.move(volume, "bb"), confirmed, data)

    # Guarantee: no-lost-write
    @needs_root()
    def test_target_fills_up(self):
        volume = self.disk("aa")
        data = self.read(volume)
        self.add_dirs("small", path=self.enterContext(tmpfs(self.tmp + "/small", "32m")))
        guest = self.start_guest(volume)
        upid = self.begin_slowly(volume, "small")
        self.assertRaises(OSError, pathlib.Path(self.tmp, "small/filler").write_bytes, bytes(32 * MiB))
        self.d.request("PUT", self.d.task(upid), {"bwlimit": 0})  # it may have failed already
        self.assertIn("No space left", self.failure(upid))
        self.is_undone("small")
        self.runs_on(guest, volume, data)

    def test_guest_that_outruns_the_mirror_is_paused_for_the_rest(self):
        volume = self.d.alloc("aa", size="8M")
        self.write(volume, LOG, 2 * MiB)  # the first read is not throttled, so it must not be the only one
        data = self.read(volume)
        guest = Writer(self, [], more=[
            "-object", "throttle-group,id=g,x-iops-read=1", "-device", "virtio-blk,drive=t0", "-blockdev",
            f"throttle,node-name=t0,throttle-group=g,file.driver=raw,file.file.driver=file,file.file.filename={self.d.path(volume)}"])
        self.assertIn("pausing it", self.d.pvesm("move", volume, "bb", timeout=300).out)
        self.runs_on(guest, "bb" + volume[2:], data)

    def test_mirror_that_is_cancelled_in_qemu(self):
        volume = self.disk("aa")
        data = self.read(volume)
        guest = self.start_guest(volume)
        upid = self.begin_slowly(volume, "bb")
        guest.qmp("block-job-cancel", device=guest.qmp("query-jobs")[0]["id"])
        self.assertIn("cancel", self.failure(upid))
        self.is_undone()
        self.runs_on(guest, volume, data)

    # Guarantee: no-lost-write
    def test_guest_that_sees_only_a_part_of_the_volume(self):
        for window in "offset=512", "size=4194304":
            volume = self.disk("aa")
            guest = Writer(self, [], more=["-device", "virtio-blk,drive=d0", "-blockdev",
                                           f"raw,node-name=d0,{window},file.driver=file,file.filename={self.d.path(volume)}"])
            self.assertIn("sees only", self.plan(volume)["bb"].get("reason", ""))
            guest.kill()

    # Guarantee: no-lost-write
    def test_snapshot_that_is_taken_meanwhile_keeps_the_source_live(self):
        volume = self.disk("aa", "qcow2")
        data = self.read(volume)
        guest = self.start_guest(volume)
        upid = self.begin_slowly(volume, "bb")
        self.assertEqual(guest.qmp("human-monitor-command", command_line="savevm keep"), "")
        self.release(upid)
        self.assertIn("has changed", self.failure(upid))
        self.is_undone()
        self.runs_on(guest, volume, data)

    def test_guest_without_a_monitor_is_refused(self):
        volume = self.disk("aa")
        self.start_guest(volume, monitor=False)
        self.assertEqual(self.plan(volume)["bb"]["code"], "in-use")


class TwoNodes(Moving, Nodes):
    def setUp(self):
        super().setUp()
        Nodes.begin(self, "n1", "n2")
        self.d = self.nodes["n1"]
        self.add_dirs("bb", shared=1)

    def crash_at(self, step):
        self.d.stop()
        self.d = self.node("n1", f"move.{step}=kill")
        self.d.pvesm("move", self.volumes[0], "bb", check=False)
        self.d.wait_dead()

    def take_over(self):
        return self.ask("n2", "activate", force=1, **{"dead-node": "n1"})

    def test_volume_of_another_node_moves_only_there(self):
        self.must("n2", "activate")
        row = self.plan(self.volumes[0])["bb"]
        self.assertEqual((row["code"], row["node"]), ("elsewhere", "n2"))

    def test_source_can_be_taken_over_from_a_failed_node(self):
        self.crash_at("copied")
        self.refused(self.ask("n2", "activate"), 409)
        self.assertEqual(self.take_over().status, 200)
        self.d = self.node("n1")
        self.wait_settled()
        self.assertEqual((self.d.volids("bb"), self.marks(), self.lease()), ([], {}, {"n2": "exclusive"}))

    def test_outdated_source_cannot_be_taken_over(self):
        self.crash_at("settled")
        self.assertIn("switching", self.refused(self.take_over(), 409).message)
        self.d = self.node("n1")
        self.wait_settled()
        self.assertIn("outdated", self.refused(self.take_over(), 409).message)

    def unmark_on_n2(self, live, other):
        n2 = self.nodes["n2"]
        self.assertIn(f"'{live}' has the current data", n2.pvesm("unmark", other, check=False).err)
        for volume in live, other:
            n2.pvesm("unmark", volume)

    def test_unfinished_copy_of_a_lost_node_is_not_unmarked_first(self):
        self.crash_at("copied")
        self.unmark_on_n2(self.volumes[0], *self.nodes["n2"].volids("bb"))

    def test_outdated_source_of_a_lost_node_is_not_unmarked_first(self):
        self.configure(self.volumes[0])
        self.crash_at("committed")
        self.unmark_on_n2(*self.nodes["n2"].volids("bb"), self.volumes[0])


class Privileges(Moving, AccessTest):
    def test_each_storage_needs_its_privilege(self):
        self.add_dirs("aa", "bb", "cc")
        volume, hidden = self.d.alloc("aa"), self.d.alloc("cc")
        ann = self.logged_in("ann", "/storage/aa PVEDatastoreAdmin", "/storage/bb PVEDatastoreUser")
        self.assertEqual([row["storage"] for row in ann.get(self.route(volume))], ["aa", "bb"])
        for params in {"target-storage": "cc"}, {"target-storage": "bb", "with": hidden}:
            self.refused(ann.request("POST", self.route(volume), params), 403)
        self.refused(ann.request("DELETE", "/nodes/n1/moves", {"volume": hidden}), 403)
        self.d.done(ann.request("POST", self.route(volume), {"target-storage": "bb"}).data)


if __name__ == "__main__":
    main()
