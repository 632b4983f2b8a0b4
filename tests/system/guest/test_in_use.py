#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Nothing changes, frees or releases a volume behind the back of its guest, also if QEMU takes no image locks."""
import contextlib
import errno
import json
import os
import pathlib
import signal
import socket
import subprocess
import time
import unittest
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from tests.lib.base.harness import DaemonTest, die_with_parent, is_stopped, main, needs_program, needs_root, run, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.guests.qemuguest import PATIENCE, QemuGuest, counts, damage, write_conf
from tests.lib.storage.hangfs import CaselessFs, ForgetfulFs, dead_mount


def changes(volid):
    return [("snapshot", "add", volid, "later"), ("snapshot", "rollback", volid, "before"), ("snapshot", "remove", volid, "before"),
            ("resize", volid, "8M"),
            ("rename", volid, "--vmid", "300"), ("template", volid), ("free", volid)]


def pretend_proxmox(daemon):
    os.makedirs(daemon.root + "/usr/sbin", exist_ok=True)
    pathlib.Path(daemon.root, "usr/sbin/qm").touch()


class Refusals:
    def all_refused(self, daemon, commands, text):
        for words in commands:
            with self.subTest(" ".join(words[:2])):
                r = daemon.pvesm(*words, check=False)
                self.assertNotEqual(r.rc, 0)
                self.assertIn(text, r.err)


class Spelling(DaemonTest):
    @needs_root()
    def test_a_path_in_another_case_names_the_volume(self):
        with contextlib.closing(CaselessFs(self.tmp + "/share", "VMs/images/100/Web.raw")) as fs:
            self.d.pvesm("add", "dir", "smb", "--path", fs.path + "/vms", "--content", "images", "--disable", "1")
            for path in "vms/images/100/Web.raw", "vms/images/100/web.RAW", "VMs/Images/100/WEB.raw":
                self.assertEqual(self.d.get("/nodes/n1/guests/locate", file=f"{fs.path}/{path}"), "smb:100/Web.raw")


class Copies(DaemonTest, Refusals):
    def setUp(self):
        super().setUp()
        self.d.add_dir("one")
        self.volid = self.d.alloc("one", format="qcow2")
        write_conf(self.d, 100, f"scsi0: {self.volid}\n")

    def test_the_disk_of_a_stopped_guest_is_freed_only_by_force(self):
        self.d.pvesm("add", "dir", "twin", "--path", self.d.get("/storage/one")["path"], "--content", "images")
        self.all_refused(self.d, [("free", self.volid), ("free", self.volid.replace("one:", "twin:"))], "--force")
        self.d.pvesm("free", self.volid, "--force")
        self.assertEqual(self.d.volids("one"), [])

    # Guarantee: true-copies
    def test_a_running_guests_disk_is_not_copied(self):
        QemuGuest(self, self.d, 100, [self.d.path(self.volid)])
        self.all_refused(self.d, [("export", self.volid, "qcow2+size", self.tmp + "/out", "--with-snapshots", "1"), ("copy", self.volid, "local")],
                         "--snapshot")
        self.assertFalse(os.path.exists(self.tmp + "/out"))


class Rollback(DaemonTest):
    def prepare(self, *options):
        """A guest whose two disks have changed since its snapshot. `options`: of the second one's storage."""
        self.d.add_dir("one")
        self.d.pvesm("add", "dir", "two", "--path", self.tmp + "/two", *options)
        self.volids = [self.d.alloc(storage, format="qcow2") for storage in ("one", "two")]
        self.paths = [self.d.path(volid) for volid in self.volids]
        write_conf(self.d, 100, "scsi0: {}\nscsi1: {}\n".format(*self.volids))
        self.d.pvesm("guest", "snapshot", "add", "100", "before")
        self.on_both("-c", "write -P 7 0 64k")

    def on_both(self, *options):
        for path in self.paths:
            run("qemu-io", *options, path)

    def is_refused_until(self, text, remedy):
        command = ("guest", "snapshot", "rollback", "100", "before")
        self.cli_refused(self.d.pvesm(*command, check=False), 255, text)
        self.on_both("-r", "-c", "read -P 7 0 64k")
        remedy()
        self.d.pvesm(*command)
        self.on_both("-r", "-c", "read -P 0 0 64k")

    # Guarantee: true-copies
    def test_no_disk_changes_if_one_has_a_newer_snapshot(self):
        self.prepare("--snapshot-as-volume-chain", "1")
        self.d.pvesm("snapshot", "add", self.volids[1], "later")
        self.is_refused_until("first delete: later", lambda: self.d.pvesm("snapshot", "remove", self.volids[1], "later"))

    # Guarantee: true-copies
    def test_no_disk_changes_if_one_is_on_no_storage(self):
        self.prepare()
        conf = "scsi0: {}\nscsi1: {}\n".format(*self.volids)
        write_conf(self.d, 100, conf + "scsi2: /dev/sdz\n")
        self.is_refused_until("would keep its newer data", lambda: write_conf(self.d, 100, conf))

    def test_a_description_is_accepted(self):
        self.prepare()
        self.d.done(self.d.post("/nodes/n1/qemu/100/snapshot", snapname="noted", description="Before the\nupgrade"))

    def crash(self, point, *command):
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": f"dir.{point}=kill"})
        self.assertNotEqual(self.d.pvesm(*command, check=False).rc, 0)
        self.d.stop()

    def test_a_start_waits_for_the_end_of_an_interrupted_rollback(self):
        self.prepare("--snapshot-as-volume-chain", "1")
        self.crash("rollback.created", "guest", "snapshot", "rollback", "100", "before")
        self.start_daemon()
        self.d.pvesm("activate", self.volids[1])
        self.on_both("-r", "-c", "read -P 0 0 64k")

    def crash_between_snapshots(self):
        self.prepare()
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "snap.disk=kill@2"})
        self.d.pvesm("guest", "snapshot", "add", "100", "half", check=False)
        self.d.wait_dead()
        self.assertEqual(self.have("half"), [True, False])

    def have(self, name):
        return [name in run("qemu-img", "snapshot", "-l", path).out for path in self.paths]

    def recover(self):
        self.start_daemon()
        for folder in "snapshots", "removals":
            wait_until(lambda f=folder: not list(pathlib.Path(self.d.root, "var/lib/storaged", f).glob("*.json")), "the recovery", 60)

    def test_a_partial_snapshot_is_removed_after_a_crash(self):
        self.crash_between_snapshots()
        self.recover()
        self.assertEqual((self.have("half"), self.have("before")), ([False, False], [True, True]))
        self.on_both("-r", "-c", "read -P 7 0 64k")

    def test_a_partial_snapshot_stays_if_it_was_completed(self):
        self.crash_between_snapshots()
        run("qemu-img", "snapshot", "-c", "half", self.paths[1])
        self.recover()
        self.assertEqual(self.have("half"), [True, True])

    def test_a_start_waits_for_the_end_of_an_interrupted_merge(self):
        self.prepare("--snapshot-as-volume-chain", "1")
        self.crash("delete-snapshot.merged", "guest", "snapshot", "remove", "100", "before")
        self.start_daemon()
        self.d.pvesm("activate", self.volids[1])
        self.assertEqual(os.listdir(os.path.dirname(self.paths[1])), [os.path.basename(self.paths[1])])
        self.on_both("-r", "-c", "read -P 7 0 64k")

    def test_a_start_stops_the_task_that_repeats_a_merge(self):
        self.prepare("--snapshot-as-volume-chain", "1")
        self.crash("delete-snapshot.merged", "snapshot", "remove", self.volids[1], "before")
        slow = pathlib.Path(self.tmp, "qemu-img")
        slow.write_text(f'#!/bin/sh\n[ $1 = commit ] && mkdir {self.tmp}/once && exec sleep 600\nexec /usr/bin/qemu-img "$@"\n')
        slow.chmod(0o755)
        self.start_daemon(env={"PATH": f"{self.tmp}:{os.environ['PATH']}"})
        wait_until(lambda: os.path.exists(self.tmp + "/once"), "the merge is repeated")
        self.assertIn(self.volids[1], self.d.pvesm("work", "list").out)
        self.d.pvesm("activate", self.volids[1])
        self.assertEqual(os.listdir(os.path.dirname(self.paths[1])), [os.path.basename(self.paths[1])])
        self.assertNotIn("can't finish the removal", self.d.log.rpartition("ready on")[2])

    def test_a_removal_that_fails_at_its_second_disk_says_so(self):
        self.prepare("--snapshot-as-volume-chain", "1")
        write_conf(self.d, 100, "scsi0: {1}\nscsi1: {0}\n".format(*self.volids))  # the chain comes first
        failing = pathlib.Path(self.tmp, "qemu-img")
        failing.write_text(f'#!/bin/sh\n[ $1 = snapshot ] && mkdir {self.tmp}/failed && exit 1\nexec /usr/bin/qemu-img "$@"\n')
        failing.chmod(0o755)
        self.d.stop()
        self.start_daemon(env={"PATH": f"{self.tmp}:{os.environ['PATH']}"})
        command = ("guest", "snapshot", "remove", "100", "before")
        self.assertIn("'before' was removed from only some of the disks, so repeat", self.d.pvesm(*command, check=False).err)
        self.d.pvesm(*command)
        self.assertNotIn("before", self.d.pvesm("guest", "snapshot", "list", "100").out)

    def test_no_second_command_stops_a_removal_between_two_disks(self):
        self.prepare("--snapshot-as-volume-chain", "1")
        write_conf(self.d, 100, "scsi0: {1}\nscsi1: {0}\n".format(*self.volids))  # the chain comes first
        self.d.pvesm("guest", "snapshot", "add", "100", "kept")
        slow, hold = pathlib.Path(self.tmp, "qemu-img"), pathlib.Path(self.tmp, "hold")
        slow.write_text(f'#!/bin/sh\n[ $1 = commit ] && mkdir {hold}ing && touch {hold}\n'
                        f'while [ $1 = commit ] && [ -e {hold} ]; do sleep 0.1; done\nexec /usr/bin/qemu-img "$@"\n')
        slow.chmod(0o755)
        self.d.stop()
        self.start_daemon(env={"PATH": f"{self.tmp}:{os.environ['PATH']}"})
        command = ("guest", "snapshot", "remove", "100", "before")
        with ThreadPoolExecutor() as pool:
            first = pool.submit(self.d.pvesm, *command)
            wait_until(hold.exists, "the first disk is being merged")
            try:
                others = [self.d.pvesm("guest", "snapshot", verb, "100", name, check=False, timeout=10)
                          for verb, name in (("remove", "before"), ("add", "later"), ("rollback", "kept"))]
            finally:
                hold.unlink()
            first.result()
        for other in others:
            self.cli_refused(other, text="its snapshots are being changed")
        self.assertEqual([self.d.pvesm("snapshot", "list", volid).out.count("before") for volid in self.volids], [0, 0])

    def test_an_interrupted_removal_spares_a_newer_snapshot_of_that_name(self):
        self.prepare()
        self.d.stop()
        folder = self.d.root + "/var/lib/storaged/removals"
        os.makedirs(folder)
        for volid, since in zip(self.volids, (1, 1 << 40)):
            with open(f"{folder}/{urllib.parse.quote(volid, safe='')}.json", "w", encoding="ascii") as f:
                json.dump({"volume": volid, "snapshot": "before", "since": since}, f)
        self.start_daemon()
        wait_until(lambda: not os.listdir(folder), "both records are settled")
        self.assertEqual(["before" in self.d.pvesm("snapshot", "list", volid).out for volid in self.volids], [True, False])

    def test_a_guest_that_has_written_after_half_a_rollback_is_left_to_the_administrator(self):
        command = ("guest", "snapshot", "rollback", "100", "before")
        self.prepare("--snapshot-as-volume-chain", "1", "--shared", "1")
        self.crash("rollback.created", *command)
        self.on_both("-c", "write -P 8 0 64k")
        self.start_daemon()
        self.cli_refused(self.d.pvesm("activate", self.volids[1], check=False), 255, "has not finished")
        self.assertIn(f"pvesm snapshot rollback {self.volids[1]} before", self.d.pvesm("work", "list").out)
        self.d.pvesm(*command)
        self.on_both("-r", "-c", "read -P 0 0 64k")
        for volid in self.volids:
            self.d.pvesm("activate", volid)

    def test_a_bitmap_ends_with_the_rollback(self):
        self.prepare()
        run("qemu-img", "bitmap", "--add", self.paths[1], "nightly")
        self.assertNotEqual(self.d.pvesm("snapshot", "rollback", self.volids[1], "unknown", check=False).rc, 0)
        self.assertIn("nightly", run("qemu-img", "info", self.paths[1]).out)
        self.assertIn("take a full backup", self.d.pvesm("guest", "snapshot", "rollback", "100", "before").out)
        self.on_both("-r", "-c", "read -P 0 0 64k")
        self.assertNotIn("nightly", run("qemu-img", "info", self.paths[1]).out)

    # Guarantee: true-copies
    def test_no_disk_changes_if_one_is_marked_corrupt(self):
        self.prepare()
        with open(self.paths[1], "r+b") as f:
            f.seek(79)  # the incompatible features
            f.write(b"\2")
        self.is_refused_until("corrupt", lambda: run("qemu-img", "check", "-r", "all", self.paths[1]))

    # Guarantee: true-copies
    @needs_program("qemu-system-x86_64")
    def test_no_disk_changes_if_another_guest_has_one(self):
        self.prepare()
        self.is_refused_until("guest 200", QemuGuest(self, self.d, 200, self.paths[1:], more=["-S"]).kill)


@needs_program("qemu-system-x86_64")
class OneNode(Refusals, DaemonTest):
    def setUp(self):
        super().setUp()
        self.d.add_dir("st", content="images,rootdir,iso,snippets")
        self.volid = self.d.alloc("st", 100, format="qcow2")
        self.path = self.d.path(self.volid)
        pretend_proxmox(self.d)

    def conf(self, text, vmid=100, **more):
        return pathlib.Path(write_conf(self.d, vmid, text, **more))

    def file(self, volid):
        path = pathlib.Path(self.d.path(volid))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(bytes(2048))
        return str(path)

    # Guarantee: true-copies
    def test_a_running_guest_keeps_its_disk(self):
        self.d.pvesm("snapshot", "add", self.volid, "before")
        self.d.pvesm("activate", self.volid)
        self.conf(f"virtio0: {self.volid}\n")
        guest = QemuGuest(self, self.d, 100, [self.path])
        counts(self.path)
        self.all_refused(self.d, [*changes(self.volid), ("deactivate", self.volid)], "is in use by guest 100 (virtio0) on node n1")
        r = self.d.request("POST", self.d.at("st", "/deactivate"), {"volume": self.volid})
        self.assertEqual((r.status, r.json["msg"]["code"]), (409, "VOLUME_IN_USE"))
        counts(self.path)
        guest.qmp("stop")
        self.all_refused(self.d, [("free", self.volid)], "is in use by guest 100")
        guest.kill()
        self.assertEqual(damage(self.path), [])
        run("qemu-img", "check", "-r", "leaks", self.path)
        self.d.pvesm("snapshot", "rollback", self.volid, "before")
        self.d.pvesm("deactivate", self.volid)

    def test_a_guest_without_monitor_or_configuration_counts(self):
        QemuGuest(self, self.d, 100, [self.path], more=["-S"], monitor=False)
        self.all_refused(self.d, changes(self.volid), "is in use by guest 100 (open file)")

    # Guarantee: availability
    def test_a_hung_guest_does_not_delay_the_volumes_of_others(self):
        self.d.stop()
        self.start_daemon(env={**(self.daemon_env or {}), "STORAGED_FAULTS": "resume.look=error:5"})  # the search for paused guests connects, too
        other = self.d.alloc("st", 101)
        guest = QemuGuest(self, self.d, 100, [self.path], more=["-S"])
        guest.process.send_signal(signal.SIGSTOP)
        self.assertEqual(self.d.get("/nodes/n1/guests", volume=other), [])
        self.d.pvesm("free", other)
        waiting = run("ss", "-Hxl", "src", guest.socket).out.split()[2]
        self.assertEqual(waiting, "0", "nobody has connected to its monitor")

    # Guarantee: true-copies
    def test_all_that_a_running_guest_has_is_guarded(self):
        base, data, state, unused, unplugged = (self.d.alloc("st", 100, format="raw") for _ in range(5))
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", os.path.basename(self.d.path(base)),
            "-o", "data_file=" + self.d.path(data), self.path)
        iso, hook = self.file("st:iso/a.iso"), self.file("st:snippets/hook.sh")
        self.conf(f"virtio0: {self.volid}\nide2: st:iso/a.iso,media=cdrom\ntpmstate0: {state}\nhookscript: st:snippets/hook.sh\n"
                  f"unused0: {unused}\nscsi1: {unplugged}\n")
        QemuGuest(self, self.d, 100, [self.path], more=["-S", "-drive", f"if=ide,media=cdrom,file.locking=off,file={iso}"])
        for volid, slot in ((base, "backing file of virtio0"), (data, "data file of virtio0"), (state, "tpmstate0"),
                            ("st:iso/a.iso", "ide2"), ("st:snippets/hook.sh", "hookscript")):
            self.all_refused(self.d, [("free", volid)], f"is in use by guest 100 ({slot})")
        self.assertTrue(os.path.exists(hook))
        for volid, slot in ((unused, "unused0"), (unplugged, "scsi1")):  # as Proxmox VE does while the guest runs
            self.assertIn(f"as {slot}", self.d.pvesm("free", volid, "--force").err)

    def test_a_shared_disk_does_not_confuse_guests(self):
        os.unlink(self.root + "/usr/sbin/qm")
        shared, own = self.d.alloc("st", 199, format="raw"), self.d.alloc("st", 101, format="raw")
        self.conf(f"virtio0: {shared}\nvirtio1: {self.volid}\n")
        self.conf(f"virtio0: {shared}\nvirtio1: {own}\n", 101)
        QemuGuest(self, self.d, "web", [self.d.path(shared), self.d.path(own)], more=["-S"])
        self.assertEqual({g["id"]: g["running"] for g in self.d.get("/nodes/n1/guests")}, {"100": 0, "101": 1})

    # Guarantee: true-copies
    def test_a_running_container_keeps_its_volumes(self):
        raw, bound = self.d.alloc("st", 200, format="raw"), self.d.alloc("st", 201, size=0, format="subvol")
        self.conf(f"rootfs: {raw}\nmp0: {self.d.path(bound)}/data,mp=/data\n", 200, kind="lxc")
        with socket.socket(socket.AF_UNIX) as s:
            s.bind(f"\0{self.root}/var/lib/lxc/200/command")
            self.all_refused(self.d, [("free", raw), ("resize", raw, "8M"), ("deactivate", raw)], "is in use by guest 200 (rootfs)")
            self.all_refused(self.d, [("free", bound)], "is in use by guest 200 (mp0)")
        self.d.pvesm("free", raw, "--force")

    def test_another_storage_on_the_same_directory_is_no_way_around(self):
        self.d.add_dir("twin", self.path.split("/images/")[0])
        alias = self.volid.replace("st:", "twin:")
        self.conf(f"virtio0: {self.volid}\n")
        self.all_refused(self.d, [("rename", alias, "--vmid", "300")], f"(virtio0) on node n1: it knows it as '{self.volid}'")
        QemuGuest(self, self.d, 100, [self.path], more=["-S"])
        self.all_refused(self.d, changes(alias), "is in use by guest 100 (virtio0)")

    # Guarantee: true-copies
    def test_a_disk_is_known_by_its_inode(self):
        top = self.path.split("/images/")[0]
        for name in ("first", "second"):
            os.mkdir(f"{self.tmp}/{name}")
            run("mount", "--bind", top, f"{self.tmp}/{name}")
            self.addCleanup(run, "umount", "-l", f"{self.tmp}/{name}")
            self.d.add_dir(name, f"{self.tmp}/{name}")
        first, second = (self.volid.replace("st:", name + ":") for name in ("first", "second"))
        QemuGuest(self, self.d, 100, [self.d.path(first)], more=["-S"], monitor=False)
        self.all_refused(self.d, [("free", second), ("snapshot", "add", self.volid, "one")], "is in use by guest 100")
        run("umount", "-l", self.tmp + "/first")  # as for a stale NFS mount
        run("mount", "--bind", top, self.tmp + "/first")
        self.all_refused(self.d, [("free", first), ("deactivate", first)], "is in use by guest 100")

    # Guarantee: availability
    def test_a_storage_that_hangs_does_not_stop_the_others(self):
        nas = self.d.add_dir("nas", content="backup")
        other = self.d.alloc("st", 101)
        self.conf(f"mp0: {nas}/media,mp=/media\n", 200, kind="lxc")
        QemuGuest(self, self.d, 100, [self.path], more=["-S"])
        with dead_mount(nas):
            self.d.pvesm("deactivate", other)
            self.d.pvesm("free", other)

    def test_a_disk_on_a_hanging_mount_is_known_under_another_mount(self):
        top, second = self.path.split("/images/")[0], self.tmp + "/second"
        os.mkdir(second)
        run("mount", "--bind", top, second)
        self.addCleanup(run, "umount", "-l", second)
        self.d.add_dir("second", second)
        self.d.add_dir("apart")
        alias, namesake = self.volid.replace("st:", "second:"), self.d.alloc("apart", 100, format="qcow2")
        QemuGuest(self, self.d, 100, [self.path], more=["-S"])
        with dead_mount(top):
            self.all_refused(self.d, [("resize", alias, "+4M"), ("snapshot", "add", alias, "one"), ("free", alias)], "is in use by guest 100")
            self.d.pvesm("free", namesake)

    def test_a_mounted_logical_volume_is_seen(self):
        with open(self.root + "/etc/pve/storage.cfg", "a", encoding="utf-8") as f:
            f.write("\nlvm: san\n\tvgname my-vg\n\tdisable\n")
        wait_until(lambda: self.d.request("GET", "/storage/san").status == 200, "it has the storage")
        os.mkdir(self.tmp + "/mnt")
        run("mount", "-t", "tmpfs", "/dev/mapper/my--vg-vm--100--disk--0", self.tmp + "/mnt")  # only the name of its source counts
        self.addCleanup(run, "umount", self.tmp + "/mnt")
        self.assertEqual([(g["id"], g["volumes"]) for g in self.d.get("/nodes/n1/guests", others=1)],
                         [(f"the mount at {self.tmp}/mnt", ["san:vm-100-disk-0"])])
        self.assertEqual(self.d.get("/nodes/n1/guests"), [])

    def test_an_upload_does_not_replace_the_image_in_a_drive(self):
        iso = self.file("st:iso/a.iso")
        pathlib.Path(self.tmp, "a.iso").write_bytes(bytes(4096))
        upload = ("upload", "st", self.tmp + "/a.iso", "--content", "iso")
        guest = QemuGuest(self, self.d, 100, [], more=["-S", "-drive", f"if=ide,media=cdrom,file.locking=off,file={iso}"])
        self.all_refused(self.d, [upload], "is in use by guest 100")
        guest.kill()
        self.d.pvesm(*upload)
        self.assertEqual(os.path.getsize(iso), 4096)

    def test_a_container_counts_wherever_its_configuration_is(self):
        raw, inside = self.d.alloc("st", 200, format="raw"), self.d.alloc("st", 201, size=0, format="subvol")
        self.conf(f"rootfs: {raw}\nmp0: {os.path.dirname(self.d.path(inside))},mp=/data\n", 200, kind="lxc", node="n2")
        with socket.socket(socket.AF_UNIX) as s:
            s.bind(f"\0{self.root}/var/lib/lxc/200/command")
            self.all_refused(self.d, [("deactivate", raw), ("free", inside)], "is in use by guest 200")
        self.conf(f"rootfs: {raw}\nlock: mounted\n", 202, kind="lxc")
        self.all_refused(self.d, [("free", raw)], "is in use by guest 202")

    def test_a_template_is_freed_after_its_clone_and_before_the_line(self):
        self.d.pvesm("template", self.volid)
        base = self.volid.replace("vm-", "base-")
        clone = self.d.post(self.d.at("st", "/clone"), volume=base, vmid=101, sync=1)
        self.conf(f"scsi0: {clone}\n", 101)
        self.all_refused(self.d, [("free", base, "--force")], "linked clone")
        self.d.pvesm("free", clone, "--force")
        self.d.pvesm("free", base, "--force")

    def test_a_template_stays_while_an_unlisted_disk_may_exist(self):
        self.d.pvesm("template", self.volid)
        base = self.volid.replace("vm-", "base-")
        self.d.add_dir("other", content="images")
        self.conf("scsi0: st:101/vm-101-disk-0.raw\nscsi1: st:101/vm-101-disk-1.raw\n", 101)
        folder = os.path.dirname(self.d.path("st:101/vm-101-disk-0.raw"))
        with contextlib.closing(ForgetfulFs(folder, "vm-101-disk-0.raw")) as fs:
            self.all_refused(self.d, [("free", base), ("rename", base, "--vmid", 102)], "of guest 101 exists, but its storage does not list it")
            fs.lookup_error = errno.ENOTCONN
            self.all_refused(self.d, [("free", base)], "of guest 101 is not listed, and may still exist")
            moved = self.d.pvesm("move", base, "other", "--delete", 1, check=False)
            self.assertIn("may still exist", moved.out + moved.err)
            self.assertTrue(os.path.exists(self.d.path(base)))
            fs.lookup_error = errno.ENOENT
            self.d.pvesm("free", base)

    # Guarantee: true-copies
    def test_a_stopped_guest_follows_a_rename_and_a_template(self):
        conf = self.conf(f"name: web\nvirtio0: {self.volid},size=1M\n\n[old]\nvirtio0: {self.volid},size=1M\n")
        self.d.pvesm("rename", self.volid, "--vmid", "100", "--name", "vm-100-boot.qcow2")
        renamed = "st:100/vm-100-boot.qcow2"
        self.assertEqual(conf.read_text(), f"name: web\nvirtio0: {renamed},size=1M\n\n[old]\nvirtio0: {renamed},size=1M\n")
        guest = QemuGuest(self, self.d, 100, [self.d.path(renamed)])
        counts(self.d.path(renamed))
        guest.kill()
        task = self.d.post(self.d.at("st", "/template"), volume=renamed)
        self.d.done(task)
        self.assertIn("can't be written", self.d.pvesm("task", "log", task).out)
        self.assertEqual(conf.read_text().count("virtio0: st:100/base-100-boot.qcow2,"), 2)

    def interrupt_rename(self, point, *command, meanwhile=lambda: None):
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": point + "=kill"})
        self.assertNotEqual(self.d.pvesm(*command, check=False).rc, 0)
        if point == "rename.following":
            self.d.wait_dead()
            meanwhile()
            self.start_daemon()
        wait_until(lambda: not list(pathlib.Path(self.d.root).glob("var/lib/storaged/renames/*")), "the recovery", 60)

    # Guarantee: true-copies
    def test_a_stopped_guest_follows_an_interrupted_rename(self):
        conf = self.conf(f"virtio0: {self.volid}\n")
        self.d.alloc("st", 300, format="qcow2")
        self.interrupt_rename("dir.rename.done", "rename", self.volid, "--vmid", "300")
        self.assertEqual(conf.read_text(), "virtio0: st:300/vm-300-disk-1.qcow2\n")
        self.interrupt_rename("rename.following", "template", "st:300/vm-300-disk-1.qcow2")
        self.assertEqual(conf.read_text(), "virtio0: st:300/base-300-disk-1.qcow2\n")

    def test_an_interrupted_rename_takes_no_disk_of_another_guest(self):
        conf = self.conf(f"virtio0: {self.volid}\n")
        self.interrupt_rename("rename.following", "rename", self.volid, "--vmid", "300",
                              meanwhile=lambda: self.conf("virtio0: st:300/vm-300-disk-0.qcow2\n", 300))
        self.assertEqual(conf.read_text(), f"virtio0: {self.volid}\n")

    # Guarantee: true-copies
    def test_a_stopped_guest_follows_the_size(self):
        text = f"virtio0: {self.volid},size=%s,ssd=1\nvirtio1: st:100/vm-100-disk-9.raw,size=1M\n\n[old]\nvirtio0: {self.volid},size=1M\n"
        conf = self.conf(text % "1M")
        self.d.pvesm("resize", self.volid, "1G")
        self.assertEqual(conf.read_text(), text % "1G")
        self.d.pvesm("snapshot", "add", self.volid, "small")
        self.d.pvesm("resize", self.volid, "+1M")
        self.assertEqual(conf.read_text(), text % "1025M")
        self.d.pvesm("snapshot", "rollback", self.volid, "small")
        self.assertEqual(conf.read_text(), text % "1G")
        for params in {"update_guest": 0}, {"reclaim": 1}:
            self.d.put(self.d.at("st", "/resize"), volume=self.volid, size="+1M", sync=1, **params)
            self.assertEqual(conf.read_text(), text % "1G")

    # Guarantee: true-copies
    def test_a_size_that_cannot_follow_warns_or_refuses(self):
        text = f"lock: backup\nvirtio0: {self.volid},size=1M\n"
        conf = self.conf(text)
        strict = self.d.request("PUT", self.d.at("st", "/resize"), {"volume": self.volid, "size": "2G", "update-guest": 1})
        self.assertIn("the guest is locked (backup)", self.fails(strict))
        self.assertIn("is not updated", self.d.pvesm("resize", self.volid, "1G").err)
        self.assertEqual(conf.read_text(), text)

    def test_proxmox_changes_its_configuration_itself(self):
        text = f"lock: clone\nvirtio0: {self.volid}\n"
        conf = self.conf(text)
        self.all_refused(self.d, [("template", self.volid)], "the guest is locked (clone)")
        self.d.post(self.d.at("st", "/template"), volume=self.volid, update_guest=0, sync=1)
        self.assertEqual(conf.read_text(), text)

    def test_the_removals_of_proxmox_ve_get_no_warning(self):
        self.conf(f"scsi3: {self.volid}\n")
        self.d.request("DELETE", self.d.at("st", "/content/" + self.volid.replace("/", "%2F")) + "?reclaim=1&sync=1")
        self.assertNotIn(self.volid, self.d.pvesm("list", "st").out)
        self.assertNotIn("still has volume", self.d.log)

    def test_a_forced_free_warns_of_a_stopped_guest(self):
        self.conf(f"scsi3: {self.volid}\n")
        r = self.d.pvesm("free", self.volid, "--force")
        self.assertEqual(r.out, f"Removed volume '{self.volid}'\n")
        self.assertIn(f"guest 100 on node n1 still has volume '{self.volid}' as scsi3", r.err)

    def test_withdrawing_a_storage_warns_of_its_guests(self):
        self.conf(f"scsi0: {self.volid}\n")
        self.conf("ide2: st:iso/a.iso,media=cdrom\n", 101, node="n2")
        here = f"warning: guest 100 on node n1 can no longer use {self.volid}\n"
        there = "warning: guest 101 on node n2 can no longer use st:iso/a.iso\n"
        for words, warnings in ((("set", "st", "--disable", "0"), []), (("set", "st", "--nodes", "n1"), [there]),
                                (("set", "st", "--disable"), [here, there]), (("remove", "st"), [here, there])):
            self.assertEqual(self.d.pvesm(*words).err, "".join(warnings), words)

    # Guarantee: true-copies
    def test_what_cannot_follow_refuses(self):
        self.d.add_dir("other")
        renames = [("rename", self.volid, "--vmid", "300"), ("template", self.volid), ("move", self.volid, "other")]
        for text, reason in ((f"scsi0: {self.path}\n", "(scsi0) on node n1: its configuration has the path"),
                             (f"args: -drive 'file={self.path},if=ide'\n", "(args) on node n1: storaged can't change that reference")):
            self.conf(text)
            self.all_refused(self.d, renames, reason)
        for text in (f"future0: {self.volid},size=1M\n", "args: -hda vm-100-disk-0.qcow2\n", "scsi0: vm-100-disk-0.qcow2\n",
                     "args: -hda nfs://filer/export/images/100/vm-100-disk-0.qcow2\n"):
            self.conf(text)
            self.all_refused(self.d, [*renames, ("free", self.volid)], "in a way that storaged does not understand")
        self.conf("ide2: st:100/vm-100-cloudinit.raw,media=cdrom\n")
        self.all_refused(self.d, [("rename", self.d.alloc("st", 100, "vm-100-cloudinit.raw"), "--vmid", "300")], "known by its name")
        self.conf("name: vm-100-disk-0.qcow2\n#was vm-100-disk-0.qcow2\nnet0: virtio=BC:24:11:00:00:01\n")
        self.d.pvesm(*renames[0])

    # Guarantee: true-copies
    def test_a_layer_of_a_stopped_guest_stays(self):
        self.d.pvesm("snapshot", "add", self.volid, "before")
        self.d.add_dir("other")
        middle, top = self.tmp + "/middle.qcow2", self.d.alloc("other", 100, format="qcow2")
        run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", self.path, middle)
        run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", middle, self.d.path(top))
        self.conf(f"scsi0: {top}\n")
        self.all_refused(self.d, [("free", self.volid), ("snapshot", "rollback", self.volid, "before"), ("rename", self.volid, "--vmid", "300"),
                                  ("move", self.volid, "other")], "is needed by guest 100 (backing file of scsi0)")
        run("qemu-img", "check", self.d.path(top))

    def test_a_volume_does_not_change_under_an_unmerged_overlay(self):
        """The change would make the volume the newer file, so that a guest's start would take the overlay for merged."""
        self.d.pvesm("snapshot", "add", self.volid, "before")
        raw = self.d.alloc("st", 101, format="raw")
        of_qcow2 = [("resize", self.volid, "+4M"), ("snapshot", "add", self.volid, "after"), ("snapshot", "remove", self.volid, "before")]
        for path, format_, commands in (self.path, "qcow2", of_qcow2), (self.d.path(raw), "raw", [("resize", raw, "+4M")]):
            overlay = os.path.splitext(path)[0] + ".nightly"
            run("qemu-img", "create", "-f", "qcow2", "-F", format_, "-b", path, overlay)
            written = os.stat(path).st_mtime
            for seconds_after_volume in 60, -1:  # QEMU flushes the volume just after it has made the overlay
                os.utime(overlay, (written, written + seconds_after_volume))
                self.all_refused(self.d, commands, f"the overlay {overlay} is built on volume")
            self.assertEqual(os.stat(path).st_mtime, written)
            os.utime(overlay, (written, written - 60))  # a leftover: the guest has written to the volume since the merge
            for command in commands:
                self.d.pvesm(*command)

    @needs_root()
    def test_an_unmerged_overlay_is_found_through_another_mount(self):
        bound, overlay = self.tmp + "/bound", os.path.splitext(self.path)[0] + ".nightly"
        os.mkdir(bound)
        run("mount", "--bind", self.path.partition("/images/")[0], bound)
        self.addCleanup(run, "umount", "--lazy", bound)
        self.d.add_dir("second", bound)
        run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", self.path, overlay)
        volid = self.volid.replace("st:", "second:")
        self.all_refused(self.d, [("resize", volid, "+4M"), ("snapshot", "add", volid, "after")], ".nightly is built on volume")
        os.unlink(overlay)
        self.d.pvesm("resize", volid, "+4M")

    # Guarantee: true-copies
    def test_the_guests_of_a_stopped_libvirtd_keep_their_volumes(self):
        def store(name, text):
            path = pathlib.Path(self.root, name + ".xml")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, "ascii")
            return path

        def domain(source):
            return f"<domain><name>db</name><devices><disk><driver type='qcow2'/><source {source}/><target dev='vda'/></disk></devices></domain>"

        store("etc/libvirt/qemu/db", "<domain>")
        self.d.pvesm("free", self.d.alloc("st", 105))  # libvirt is not installed
        os.makedirs(self.root + "/usr/sbin", exist_ok=True)
        pathlib.Path(self.root, "usr/sbin/libvirtd").touch()
        store("etc/libvirt/qemu/empty", "")
        store("var/lib/libvirt/qemu/snapshot/db/empty", "")
        top, past, spare, last = (self.d.alloc("st", vmid, format="qcow2") for vmid in range(101, 105))
        self.d.pvesm("snapshot", "add", self.volid, "before")
        disk = pathlib.Path(self.d.path(top))
        run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", self.path, disk)
        store("etc/libvirt/storage/disks", f"<pool type='dir'><target><path>{disk.parent}</path></target></pool>")
        store("var/lib/libvirt/qemu/snapshot/db/old", f"<domainsnapshot><name>old</name>{domain(f'file={self.d.path(past)!r}')}</domainsnapshot>")
        store("run/libvirt/storage/transient", f"<poolstate><pool type='dir'><target><path>{disk.parent}</path></target></pool></poolstate>")
        for source in f"file='{disk}'", f"pool='disks' volume='{disk.name}'", f"pool='transient' volume='{disk.name}'":
            store("etc/libvirt/qemu/db", domain(source))
            self.all_refused(self.d, [("free", self.volid), ("snapshot", "rollback", self.volid, "before"), ("free", top), ("free", past)],
                             "is needed by guest db")
        self.refused(self.d.request("DELETE", self.d.at("st", f"/content/{top}"), {"if-unused": 1, "sync": 1}), 409)
        self.d.pvesm("free", spare)
        self.d.pvesm("activate", top)

        damaged = store("etc/libvirt/qemu/db", "<domain>")
        self.all_refused(self.d, [("free", last)], "db.xml can't be read")
        self.d.pvesm("resize", last, "64M")
        damaged.unlink()
        self.d.pvesm("free", last)

    def findings(self):
        return [(r["code"], r["severity"], r["summary"]) for r in self.d.get("/nodes/n1/doctor") if r["check"] == "guests"]

    # Guarantee: no-lost-write
    def test_a_guest_on_the_file_of_a_snapshot_keeps_it(self):
        self.d.add_dir("chain", snapshot_as_volume_chain=1)
        volid = self.d.alloc("chain", 101, format="qcow2")
        for name in "before", "newer":
            self.d.pvesm("snapshot", "add", volid, name)
        layer, file = (text.replace("/vm-101", "/snap-before-vm-101") for text in (volid, self.d.path(volid)))
        run("qemu-io", "-c", "write -P 5 0 4k", file)
        for text in f"scsi0: {file}\n", f"scsi0: {layer}\nunused0: {volid}\n":
            self.conf(text)
            self.all_refused(self.d, [*changes(volid), ("move", volid, "st", "--drop-snapshots", "1")], "its disk is the snapshot")
            self.all_refused(self.d, [("copy", volid, "st"), ("export", volid, "raw+size", self.tmp + "/stream")], "its disk is the snapshot")
            self.assertEqual([row[:2] for row in self.findings()], [("GUEST_DISK_SNAPSHOT", "error")])
        self.assertIn(volid, [row["volid"] for row in self.d.get(self.d.at("chain", "/drain"), to="st")["blocked"]])

        self.conf(f"scsi0: {layer},ro=1\n")
        self.all_refused(self.d, [("free", volid), ("snapshot", "remove", volid, "before")], "is needed by guest 100 (scsi0)")
        self.d.pvesm("snapshot", "remove", volid, "newer")
        self.conf(f"scsi0: {volid}\n")
        self.d.pvesm("snapshot", "rollback", volid, "before")
        run("qemu-io", "-c", "read -P 5 0 4k", self.d.path(volid))

    def test_an_overlay_is_not_taken_for_a_snapshot(self):
        for name in "snap-1.qcow2", "snap-before-upgrade.qcow2":
            overlay = pathlib.Path(self.path).with_name(name)
            run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", self.path, overlay)
            self.conf(f"scsi0: {overlay}\n")
            self.assertNotIn("GUEST_DISK_SNAPSHOT", [row[0] for row in self.findings()])

    def test_a_snapshot_as_a_disk_keeps_a_volume_of_any_name(self):
        self.d.add_dir("chain", snapshot_as_volume_chain=1)
        self.d.pvesm("alloc", "chain", "101", "data.qcow2", "4M")
        self.d.pvesm("snapshot", "add", "chain:101/data.qcow2", "before")
        self.conf("scsi0: chain:101/snap-before-data.qcow2\n")
        self.all_refused(self.d, [("free", "chain:101/data.qcow2")], "its disk is the snapshot")

    def test_doctor_reports_a_missing_volume(self):
        self.conf(f"scsi0: {self.volid}\nunused0: gone:vm-100-disk-0\n")
        self.d.pvesm("status")
        self.d.pvesm("free", self.volid, "--force")
        self.assertEqual(self.findings(), [
            ("GUEST_VOLUME_MISSING", "error", f"guest 100 has '{self.volid}' as scsi0, but there is no such volume"),
            ("GUEST_VOLUME_MISSING", "warning", "guest 100 has 'gone:vm-100-disk-0' as unused0, but there is no such volume")])

    # Guarantee: true-copies
    def test_doctor_reports_a_running_guest_without_its_lease(self):
        self.d.pvesm("set", "st", "--shared", "1")
        QemuGuest(self, self.d, "web", [self.path], more=["-S"])
        self.assertEqual([f[:2] for f in self.findings()], [("GUEST_WITHOUT_LEASE", "warning")])
        self.d.pvesm("activate", self.volid)
        self.assertEqual([f[:2] for f in self.findings()], [("GUESTS", "ok")])

    def test_an_edit_within_the_same_second_is_seen(self):
        other = self.d.alloc("st", 100, format="qcow2")
        conf = self.conf(f"scsi0: {other}\n")
        before = conf.stat()
        self.assertEqual(self.d.get("/nodes/n1/guests", volume=self.volid), [])
        conf.write_text(f"scsi0: {self.volid}\n")
        os.utime(conf, ns=(before.st_atime_ns, before.st_mtime_ns))
        self.assertEqual([g["id"] for g in self.d.get("/nodes/n1/guests", volume=self.volid)], ["100"])


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
@needs_program("qemu-system-x86_64")
class Cluster(Refusals, ClusterTest):
    n_nodes = 3

    def setUp(self):
        super().setUp()
        self.members = self.start_all()
        self.n1, self.n2, self.n3 = (n.d for n in self.members)
        self.n1.add_dir("pool", os.path.join(self.tmp, "pool"), shared=1)
        for d in (self.n1, self.n2):
            for other in ("n1", "n2", "n3"):
                wait_until(lambda d=d, other=other: d.request("GET", f"/nodes/{other}/storage/pool/content").status == 200,
                           f"{other} has the storage")
        self.volid = self.n1.alloc("pool", 100, format="qcow2")
        self.path = self.n1.path(self.volid)

    # Guarantee: true-copies
    def test_a_guest_on_another_node_needs_no_lease(self):
        self.n1.pvesm("snapshot", "add", self.volid, "before")
        write_conf(self.shared, 100, f"virtio0: {self.volid}\n", node="n2")
        guest = QemuGuest(self, self.n2, 100, [self.path])
        counts(self.path)
        self.all_refused(self.n1, [*changes(self.volid), ("activate", self.volid)], "n2")
        lease = pathlib.Path(self.shared, "priv/storaged/leases/pool", self.volid[5:].replace("/", "%2F"))
        wait_until(lease.exists, "a lease follows the guest", 90)
        self.n1.pvesm("set", "pool", "--nodes", "n1")
        self.all_refused(self.n1, [("free", self.volid)], "n2")
        time.sleep(7)  # n2 looks at its guests every five seconds
        self.assertTrue(lease.exists())
        guest.kill()
        wait_until(lambda: not lease.exists(), "it ends with the guest, also without the storage", 90)
        self.assertEqual(damage(self.path), [])
        self.all_refused(self.n1, [("rename", self.volid, "--vmid", "300")], "on node n2: run the command there")
        self.n1.pvesm("activate", self.volid)
        self.n1.pvesm("snapshot", "rollback", self.volid, "before")

    # Guarantee: true-copies
    def test_a_node_that_cannot_be_asked_means_no(self):
        other, state = self.n1.alloc("pool", 101), self.n1.alloc("pool", 102)
        write_conf(self.shared, 100, f"virtio0: {self.volid}\n", node="n3")
        self.n3.stop()
        pathlib.Path(self.shared, "priv/storaged/running/n3.json").unlink(missing_ok=True)  # as with an older release
        self.all_refused(self.n1, [("free", other), ("free", self.volid)], "can't list the guests of node n3")
        os.makedirs(self.shared + "/priv/storaged/managed")
        pathlib.Path(self.shared, "priv/storaged/managed/pool").touch()
        self.n1.delete(self.n1.at("pool", "/content/" + state), reclaim=1, sync=1)  # as Proxmox VE does
        self.assertEqual(self.n1.request("DELETE", self.n1.at("pool", "/content/" + self.volid), {"reclaim": 1, "sync": 1}).status, 409)
        os.unlink(self.shared + "/priv/storaged/managed/pool")
        self.members[2].kill_corosync()
        wait_until(lambda: [n["status"] for n in self.n1.get("/nodes") if n["node"] == "n3"] == ["offline"], "n3 is offline", PATIENCE)
        self.all_refused(self.n1, [*changes(self.volid), ("activate", self.volid)], "guest 100 (virtio0) on node n3, which can't be asked")
        self.n1.pvesm("free", other)
        base = self.n1.alloc("pool", 103, format="raw")
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", self.n1.path(base), self.path)
        self.all_refused(self.n1, [("free", base)], "guest 100 (backing file of virtio0) on node n3")

    # Guarantee: availability
    def test_the_record_of_a_silent_node_answers_for_it(self):
        self.n1.pvesm("snapshot", "add", self.volid, "before")
        free = [self.n1.alloc("pool", 101), self.n1.alloc("pool", 102)]
        QemuGuest(self, self.n3, "by-hand", [self.path], drive=",file.locking=off")
        mounted = self.n1.alloc("pool", 103)
        with open(self.n3.path(mounted), "r+b") as f:
            reader = subprocess.Popen(["sleep", "600"], stdin=f, env=self.n3.env, preexec_fn=die_with_parent)
        self.addCleanup(reader.wait)
        self.addCleanup(reader.kill)
        self.n1.pvesm("set", "pool", "--content", "images")  # QEMU's program is not below the node's root, so its start wakes nobody
        record = pathlib.Path(self.shared, "priv/storaged/running/n3.json")
        # These nodes share /proc, so a refusal would prove nothing.
        wait_until(lambda: record.exists() and all(v in record.read_text().replace("\\/", "/") for v in (self.volid, mounted)),
                   "n3 has published both")
        self.all_refused(self.n1, [("activate", self.volid)], "is in use by guest by-hand")

        def only_its_volumes_are_refused():
            self.n1.pvesm("free", free.pop())
            self.all_refused(self.n1, [*changes(self.volid), ("activate", self.volid)], "on node n3, which can't be asked")
        os.kill(self.n3.pid, signal.SIGSTOP)
        try:
            only_its_volumes_are_refused()
        finally:
            os.kill(self.n3.pid, signal.SIGCONT)
        self.n3.stop()
        only_its_volumes_are_refused()
        record.write_text(json.dumps({**json.loads(record.read_text()), "boot": "an-earlier-one"}))
        self.all_refused(self.n1, [("free", self.n1.alloc("pool", 104))], "can't list the guests of node n3")

    # Guarantee: true-copies
    def test_leases_follow_a_guest_without_a_hook(self):
        def holders():
            return [r["node"] for r in self.n1.get(self.n1.at("pool", "/holders"), volume=self.volid) if r["what"] == "lease"]
        guest = QemuGuest(self, self.n2, "web", [self.path])
        wait_until(lambda: holders() == ["n2"], "it has its lease", 90)
        self.all_refused(self.n1, [("activate", self.volid), ("free", self.volid)], "n2")
        guest.kill()
        self.n1.pvesm("snapshot", "add", self.volid, "at-once")
        guest = QemuGuest(self, self.n2, "web", [self.path])
        wait_until(lambda: holders() == ["n2"], "it has its lease again", 90)
        guest.kill()
        wait_until(lambda: holders() == [], "the lease ends with it", 30)

    def test_a_lease_from_an_earlier_boot_stays_only_for_saved_memory(self):
        other = self.n1.alloc("pool", 101)
        for volume in self.volid, other:
            self.n3.pvesm("activate", volume)
        for lease in pathlib.Path(self.shared, "priv/storaged/leases/pool").iterdir():
            lease.write_text(json.dumps({**json.loads(lease.read_text()), "boot": "an-earlier-one"}))
        wait_until(lambda: self.n1.pvesm("activate", other, check=False).rc == 0, "n1 has learned the boot of n3")
        note = pathlib.Path(self.n3.root, "var/lib/storaged/saved/web.json")
        note.parent.mkdir(exist_ok=True)
        since = self.n1.get(self.n1.at("pool", "/holders"), volume=self.volid)[0]["since"]
        for saved in {"leases": {self.volid: since}}, {"leases": {}, "time": since + 1}:
            note.write_text(json.dumps(saved))
            self.all_refused(self.n1, [("activate", self.volid)], "is active on node 'n3'")
        note.write_text(json.dumps({"leases": {self.volid: since}, "has-run": True}))
        self.n1.pvesm("activate", self.volid)

    # Guarantee: true-copies
    def test_a_migration_is_not_ended_under_the_running_guest(self):
        self.n1.pvesm("activate", self.volid)
        guest = QemuGuest(self, self.n1, 100, [self.path], monitor=False)
        self.n1.pvesm("migrate", "prepare", self.volid, "--target", "n2")
        self.n2.pvesm("activate", self.volid)
        self.all_refused(self.n1, [("migrate", "commit", self.volid)], "is in use by guest 100")
        guest.kill()
        self.n1.pvesm("migrate", "commit", self.volid)

    def test_a_ticket_does_not_expire_while_the_target_waits_for_the_guest(self):
        def holders():
            return sorted(row["node"] for row in self.n1.pvesm("holders", self.volid, "--output-format", "json").json)

        def ticket_expiry():
            return self.n1.get("/cluster/migrate")[0]["expires"]

        self.n1.pvesm("activate", self.volid)
        self.n1.pvesm("migrate", "prepare", self.volid, "--target", "n2")
        self.n2.pvesm("activate", self.volid)
        incoming = QemuGuest(self, self.n2, 100, [self.path], more=["-incoming", "defer"])
        self.n1.pvesm("migrate", "prepare", self.volid, "--target", "n2", "--timeout", "10")
        first_expiry = ticket_expiry()
        wait_until(lambda: ticket_expiry() > first_expiry, "the ticket is renewed", 30)
        self.assertEqual(holders(), ["n1", "n2"])
        incoming.kill()
        self.n1.pvesm("migrate", "prepare", self.volid, "--target", "n2", "--timeout", "10")
        wait_until(lambda: holders() == ["n1"], "the ticket expires", 30)

    def test_what_a_node_saw_under_an_earlier_ticket_renews_nothing(self):
        def holders():
            return sorted(row["node"] for row in self.n1.pvesm("holders", self.volid, "--output-format", "json").json)

        # n1 never acts on what it has seen, and n2 stops between looking for the guest and acting.
        for node, action in zip(self.members, ("error:5", "stop@1")):
            node.d.stop()
            node.start(env={"STORAGED_FAULTS": f"ticket.located={action}"})
        n1, n2 = self.n1, self.n2 = [node.d for node in self.members[:2]]
        for d, other in (n1, "n2"), (n2, "n1"):
            wait_until(lambda d=d, other=other: d.request("GET", f"/nodes/{other}/storage/pool/content").status == 200,
                       f"{other} answers again")
        n1.pvesm("activate", self.volid)
        n1.pvesm("migrate", "prepare", self.volid, "--target", "n2")
        n2.pvesm("activate", self.volid)
        incoming = QemuGuest(self, n2, 100, [self.path], more=["-incoming", "defer"])
        n1.pvesm("migrate", "prepare", self.volid, "--target", "n2", "--timeout", "10")
        wait_until(lambda: is_stopped(n2.pid), "n2 has seen the waiting QEMU", 30)
        try:
            incoming.kill()
            n1.pvesm("migrate", "prepare", self.volid, "--target", "n2", "--timeout", "10")
        finally:
            os.kill(n2.pid, signal.SIGCONT)
        wait_until(lambda: holders() == ["n1"], "the ticket expires", 30)


if __name__ == "__main__":
    main(namespace=True)
