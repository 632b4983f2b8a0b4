#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm drain and undrain: the plan, the limits, crashes, and 30 volumes with a node cut off half-way."""
import contextlib
import ctypes
import errno
import hashlib
import http.client
import os
import pathlib
import random
import shutil
import signal
import socket
import struct
import unittest

from tests.lib.base.harness import DaemonTest, KiB, is_stopped, main, needs_program, needs_root, qemu_reads, qemu_write, run, tmpfs, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.guests.qemuguest import QemuGuest, counts, damage, write_conf
from tests.lib.storage.hangfs import ForgetfulFs, HangFs

PATIENCE = 240


def fill(d, vmid, kib=256, storage="old"):
    volume = d.alloc(storage, vmid, size=str(kib))
    pathlib.Path(d.path(volume)).write_bytes(random.Random(vmid).randbytes(kib * KiB))
    return volume


def checksums(*folders):
    """(guest, SHA-256) of every file with guest data, so that leftovers and duplicates show, too."""
    return sorted((p.parent.name, hashlib.sha256(p.read_bytes()).hexdigest()) for f in folders for p in pathlib.Path(f).glob("images/*/*"))


def count_opens(path, action):
    """How often any process opens the file or directory meanwhile."""
    libc, in_open, in_close = ctypes.CDLL(None), 0x20, 0x18  # the closes keep equal events from being merged
    with open(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as events:
        assert libc.inotify_add_watch(events.fileno(), os.fsencode(path), in_open | in_close) > 0
        action()
        data, at, n = events.read(1 << 20) or b"", 0, 0
    while at < len(data):
        _, mask, _, length = struct.unpack_from("iIII", data, at)
        at, n = at + 16 + length, n + bool(mask & in_open and length == 0)
    return n


def drain(d, to="one,two", **more):
    return d.post(d.at("old", "/drain"), to=to, **more)


def running(d, kind):
    return d.get(f"/nodes/{d.node}/tasks", source="active", typefilter=kind)


def wait_drained(d):
    wait_until(lambda: d.get("/storage/old").get("disable") and not running(d, "drain"), "the drain ends", PATIENCE, 0.1)


class OneNode(DaemonTest):
    def setUp(self):
        super().setUp()
        self.old = self.d.add_dir("old", content="images,iso,backup")
        self.targets = [self.d.add_dir(name, content="images") for name in ("one", "two")]

    def plan(self, **more):
        return self.d.get(self.d.at("old", "/drain"), **more)

    def put_file(self, volume):
        path = pathlib.Path(self.d.path(volume))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(volume.split(":")[1].encode() * 100)
        return path.read_bytes()

    def wait_limits(self, *limits):
        wait_until(lambda: tuple(t.get("bwlimit") for t in running(self.d, "imgmove")) == limits, f"moves run with the limits {limits}")

    def test_all_content_moves_and_undrain_reopens(self):
        backup = "backup/vzdump-qemu-100-2026_01_01-10_00_00.vma"
        self.d.add_dir("files", content="iso,backup")
        files = {name: self.put_file("old:" + name) for name in ("iso/a.iso", backup)}
        self.d.put(self.d.at("old", "/content/old:" + backup), notes="keep", protected=1)
        conf = write_conf(self.d, 100, f"scsi0: {fill(self.d, 100)}\n")
        sums, before = checksums(self.old), self.state()
        self.assertRegex(self.d.pvesm("drain", "old", "--to", "one", "files", "--dry-run").out, r"old:iso/a.iso +900 +files")
        self.assertEqual(self.state(), before)
        self.assertIn("empty and disabled", self.d.pvesm("drain", "old", "--to", "one", "files").out)
        self.assertEqual(checksums(*self.targets), sums)
        self.assertEqual({name: pathlib.Path(self.d.path("files:" + name)).read_bytes() for name in files}, files)
        self.assertEqual([(v["notes"], v["protected"]) for v in self.d.content("files", content="backup")], [("keep", 1)])
        self.assertIn("scsi0: one:100/vm-100-disk-0.raw", pathlib.Path(conf).read_text())
        self.assertEqual(self.plan()["state"], "disabled")
        self.d.pvesm("undrain", "old")
        self.assertEqual(self.d.volids("old"), [])
        fill(self.d, 101)

    def test_snippets_follow_with_all_guests_that_share_them(self):
        for name in "old", "one":
            self.d.put("/storage/" + name, content="images,iso,snippets")
        for name in "snippets/hook.sh", "snippets/u.yaml", "iso/a.iso":
            self.put_file("old:" + name)
        os.chmod(self.d.path("old:snippets/hook.sh"), 0o755)
        text = ("#was old:snippets/hook.sh\ncicustom: user={0}:snippets/u.yaml,meta=two:snippets/u.yaml,vendor={0}:snippets/u.yaml\n"
                "hookscript: {0}:snippets/hook.sh\nide2: {0}:iso/a.iso,media=cdrom\n\n[before]\nhookscript: {0}:snippets/hook.sh\n")
        confs = [pathlib.Path(write_conf(self.d, vmid, text.format("old"))) for vmid in (100, 101, 102)]
        self.d.done(drain(self.d, "one"))
        self.assertEqual([conf.read_text() for conf in confs], [text.format("one")] * 3)
        self.assertEqual(self.d.volids("one"), ["one:iso/a.iso", "one:snippets/hook.sh", "one:snippets/u.yaml"])
        self.assertTrue(os.access(self.d.path("one:snippets/hook.sh"), os.X_OK))

    def test_linked_clones_follow_their_template(self):
        volume = self.d.alloc("old", 100, format="qcow2")
        qemu_write(self.d.path(volume), 7, 0, "128k", "qcow2")
        base = self.d.post(self.d.at("old", "/template"), volume=volume, sync=1)
        for vmid in (101, 102):
            qemu_write(self.d.path(self.d.post(self.d.at("old", "/clone"), volume=base, vmid=vmid, sync=1)), vmid, 0, "64k", "qcow2")
        self.d.done(drain(self.d, parallel=3))
        clones = [v for name in ("one", "two") for v in self.d.content(name) if v.get("parent")]
        self.assertEqual(len(clones), 2)
        for clone in clones:
            path = self.d.path(clone["volid"])
            self.assertTrue(qemu_reads(path, clone["vmid"], 0, "64k", "qcow2") and qemu_reads(path, 7, "64k", "64k", "qcow2"))
        self.assertEqual(checksums(self.old), [])

    @needs_root()
    def test_plan_counts_the_room_of_earlier_volumes(self):
        for vmid, kib in ((100, 2048), (101, 3072), (102, 5120)):
            fill(self.d, vmid, kib)
        with tmpfs(self.tmp + "/big", "6m") as big, tmpfs(self.tmp + "/small", "4m") as small:
            self.d.add_dir("big", big)
            self.d.add_dir("small", small)
            plan = self.plan(to="small,big")
        self.assertEqual([(m["vmid"], m["target"]) for m in plan["moves"]], [(102, "big"), (101, "small")])
        self.assertEqual([(b["vmid"], b["code"]) for b in plan["blocked"]], [(100, "space")])

    # Guarantee: true-copies
    def test_volumes_that_cannot_move_come_first(self):
        fill(self.d, 100)
        self.put_file("old:iso/a.iso")
        before = self.state()
        r = self.d.pvesm("drain", "old", "--to", "one", "--dry-run", check=False)
        self.assertEqual(r.rc, 1)
        self.assertRegex(r.out, r"^can't move old:iso/a.iso\n  reason: .*content 'iso'\n  remedy: .*--content.*\nVolid")
        self.cli_refused(self.d.pvesm("drain", "old", "--to", "one", check=False), text="nothing was changed")
        self.assertEqual(self.state(), before)
        self.cli_refused(self.d.pvesm("drain", "old", "--to", "one", "--partial", check=False), text="not empty")
        self.assertEqual((self.plan()["state"], self.d.volids("old")), ("stopped", ["old:iso/a.iso"]))
        self.d.put("/storage/one", content="images,iso")
        self.assertEqual(self.d.done(drain(self.d)), {"moved": 1})

    def test_snapshots_that_a_guest_refers_to_cannot_be_dropped(self):
        volume = self.d.alloc("old", 100, format="qcow2")
        run("qemu-img", "snapshot", "-c", "1", self.d.path(volume))  # a name that can't be recreated
        self.d.add_dir("chain", snapshot_as_volume_chain=1)
        write_conf(self.d, 100, f"scsi0: {volume}\n\n[before]\nscsi0: {volume}\n")
        self.assertEqual([b["remedy"] for b in self.plan(to="chain", drop_snapshots=1)["blocked"]], ["delete the guest's snapshots first"])
        write_conf(self.d, 100, f"scsi0: {volume}\n")
        self.assertEqual(self.d.done(drain(self.d, "chain", drop_snapshots=1)), {"moved": 1})

    @needs_program("qemu-system-x86_64")
    def test_guest_without_a_configuration_is_told_its_new_path(self):
        QemuGuest(self, self.d, "web", [self.d.path(fill(self.d, 100))])
        self.assertIn(f"start it with {self.targets[0]}/images/100/", self.d.pvesm("drain", "old", "--to", "one", timeout=PATIENCE).out)

    def test_what_a_guest_needs_besides_volumes_blocks_the_drain(self):
        volume = fill(self.d, 100)
        stray, outside = f"{self.old}/images/100/vm-100-disk-0.snap1", f"{self.old}/share"
        for line, text in ((f"scsi1: {stray}", f"{stray} (scsi1)"), (f"mp0: {outside},mp=/srv", f"{outside} (mp0)"),
                           ("hookscript: old:snippets/hook.sh", "hook.sh (hookscript)"), ("vmstatestorage: old", "(vmstatestorage)")):
            write_conf(self.d, 100, f"scsi0: {volume}\n{line}\n")
            r = self.d.pvesm("drain", "old", "--to", "one", "--dry-run", check=False)
            self.assertEqual(r.rc, 1, line)
            self.assertIn("needed by guest 100", r.out)
            self.assertIn(text, r.out)
        self.cli_refused(self.d.pvesm("drain", "old", "--to", "one", check=False), text="nothing was changed")
        write_conf(self.d, 100, f"scsi0: {volume}\nunused0: old:100/vm-100-disk-9.raw\nvmstatestorage: one\n")  # that disk is gone
        self.assertEqual(self.d.done(drain(self.d)), {"moved": 1})

    def test_a_template_below_a_disk_elsewhere_blocks_the_drain(self):
        base = self.d.post(self.d.at("old", "/template"), volume=fill(self.d, 100), sync=1)
        write_conf(self.d, 101, f"scsi0: {self.d.post(self.d.at('old', '/clone'), volume=base, vmid=101, sync=1)}\n")
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", self.d.path(base), self.tmp + "/top.qcow2")
        write_conf(self.d, 102, f"scsi0: {self.tmp}/top.qcow2\n")
        self.assertEqual([(b.get("guest"), b["code"]) for b in self.plan(to="one")["blocked"]], [("102", "backing")])

    def test_a_link_stays_and_blocks_only_if_a_guest_needs_it(self):
        self.d.put("/storage/one", content="images,iso")
        data, isos = self.put_file("old:iso/tools-1.iso"), pathlib.Path(self.old, "template/iso")
        (isos / "tools.iso").symlink_to("tools-1.iso")
        self.cli_refused(self.d.pvesm("move", "old:iso/tools.iso", "one", check=False), text="is a symbolic link")
        write_conf(self.d, 100, "ide2: old:iso/tools.iso,media=cdrom\n")
        self.assertEqual([b["code"] for b in self.plan(to="one")["blocked"]], ["link", "in-use"])
        write_conf(self.d, 100, "ide2: old:iso/tools-1.iso,media=cdrom\n")
        self.assertEqual(self.d.done(drain(self.d)), {"moved": 1})
        self.assertEqual(pathlib.Path(self.d.path("one:iso/tools-1.iso")).read_bytes(), data)

    def test_a_file_that_a_guest_has_through_a_link_stays(self):
        volume, link = fill(self.d, 100), pathlib.Path(self.targets[1], "images/101/vm-101-disk-0.raw")
        link.parent.mkdir(parents=True)
        link.symlink_to(self.d.path(volume))
        write_conf(self.d, 101, "scsi0: two:101/vm-101-disk-0.raw\n")
        self.cli_refused(self.d.pvesm("move", volume, "one", "--delete", "1", check=False), text="needed by guest 101 (scsi0)")
        self.cli_refused(self.d.pvesm("drain", "two", "--to", "one", check=False), text="nothing was changed")
        self.assertTrue(link.exists())

    @needs_root()
    def test_a_file_that_a_guest_has_by_a_second_way_stays(self):
        volume, mounted, linked = fill(self.d, 100), self.mount_again(), self.tmp + "/linked"
        os.symlink(self.old, linked)
        self.d.add_dir("mounted", mounted)
        self.d.add_dir("linked", linked)
        os.makedirs(self.targets[1] + "/images", exist_ok=True)
        os.symlink(self.old + "/images/100", self.targets[1] + "/images/100")
        name = volume.removeprefix("old:")
        for storage in ("two", "mounted", "linked"):
            conf = pathlib.Path(write_conf(self.d, 100, f"scsi0: {storage}:{name}\n"))
            self.assertEqual([b["code"] for b in self.plan(to="one")["blocked"]], ["in-use"], storage)
            self.cli_refused(self.d.pvesm("move", volume, "one", "--delete", "1", check=False), text=f"has it as '{storage}:{name}'")
        self.d.pvesm("remove", "mounted")
        write_conf(self.d, 101, f"scsi0: {mounted}/images/{name}\n")
        conf.unlink()
        self.assertEqual([b["code"] for b in self.plan(to="one")["blocked"]], ["in-use"])
        self.cli_refused(self.d.pvesm("move", volume, "one", "--delete", "1", check=False), text="change that to the volume id")
        write_conf(self.d, 101, f"scsi0: linked:{name}\n")
        self.d.pvesm("move", "linked:" + name, "one", "--delete", "1")
        self.assertEqual((self.d.volids("old"), self.d.volids("one")), ([], ["one:" + name]))

    def mount_again(self):
        mounted = self.tmp + "/mounted"
        os.mkdir(mounted)
        run("mount", "--bind", self.old, mounted)
        self.addCleanup(run, "umount", mounted)
        return mounted

    @needs_root()
    def test_a_file_that_an_image_has_by_a_second_way_stays(self):
        volume, overlay = fill(self.d, 100), self.d.path(self.d.alloc("two", 101, format="qcow2"))
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", self.d.path(volume).replace(self.old, self.mount_again()), overlay)
        self.assertEqual(len(self.plan(to="one")["blocked"]), 1)
        self.cli_refused(self.d.pvesm("move", volume, "one", "--delete", "1", check=False), text=overlay + " is built on it")
        write_conf(self.d, 101, "scsi0: two:101/vm-101-disk-0.qcow2\n")
        self.cli_refused(self.d.pvesm("free", volume, check=False), text="backing file of scsi0")
        run("qemu-img", "check", overlay)

    @needs_root()
    def test_a_chain_whose_snapshot_a_guest_has_by_a_second_way_stays(self):
        self.d.add_dir("chain", self.old + "/chain", **{"snapshot-as-volume-chain": 1})
        volume, overlay, mounted = self.d.alloc("chain", 100, format="qcow2"), self.tmp + "/overlay.qcow2", self.mount_again()
        self.d.pvesm("snapshot", "add", volume, "s1")
        run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", mounted + "/chain/images/100/snap-s1-vm-100-disk-0.qcow2", overlay)
        write_conf(self.d, 101, f"scsi0: {overlay}\n")
        for is_storage in (False, True):
            if is_storage:
                self.d.add_dir("mounted", mounted + "/chain")
            for command in (("move", volume, "one", "--delete", "1"), ("free", volume), ("snapshot", "remove", volume, "s1")):
                self.cli_refused(self.d.pvesm(*command, check=False), text="guest 101")
        run("qemu-img", "check", overlay)

    def test_only_the_snapshot_that_an_overlay_names_stays(self):
        self.d.add_dir("chain", **{"snapshot-as-volume-chain": 1})
        volume = self.d.alloc("chain", 100, format="qcow2")
        folder, overlay = os.path.dirname(self.d.path(volume)), self.tmp + "/overlay.qcow2"
        write_conf(self.d, 100, f"scsi0: {volume}\n")
        for name in ("s1", "s2", "s3"):
            self.d.pvesm("snapshot", "add", volume, name)
        run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", folder + "/snap-s2-vm-100-disk-0.qcow2", overlay)
        write_conf(self.d, 101, f"scsi0: {overlay}\n")
        self.cli_refused(self.d.pvesm("snapshot", "remove", volume, "s2", check=False), text="guest 101")
        for name in ("s1", "s3"):
            self.d.pvesm("snapshot", "remove", volume, name)
        os.rename(overlay, folder + "/overlay")
        self.cli_refused(self.d.pvesm("snapshot", "remove", volume, "s2", check=False), text="overlay is built on")
        run("qemu-img", "check", folder + "/overlay")

    def test_the_extents_of_a_vmdk_stay(self):
        volumes, descriptor = [fill(self.d, vmid) for vmid in (100, 102)], self.tmp + "/disk.vmdk"
        first, second = (self.d.path(v) for v in volumes)
        write_conf(self.d, 101, f"scsi0: {descriptor}\n")
        for title in ("# Disk DescriptorFile\n", ""):
            with open(descriptor, "w", encoding="utf-8") as file:
                file.write(f'{title}version=1\nCID=fffffffe\nparentCID=ffffffff\ncreateType="twoGbMaxExtentFlat"\n'
                           f'RW 8 FLAT "{os.path.relpath(first, self.tmp)}" 0\n' + "# padding\n" * 2000 + f'RW 8 FLAT "{second}" 0\n')
            for volume in volumes:
                for command in (("move", volume, "one", "--delete", "1"), ("free", volume)):
                    self.cli_refused(self.d.pvesm(*command, check=False), text="data file of scsi0")
            run("qemu-img", "info", "-f", "vmdk", descriptor)
        stray = os.path.dirname(second) + "/stray"
        os.rename(descriptor, stray)
        self.cli_refused(self.d.pvesm("move", volumes[1], "one", "--delete", "1", check=False), text="stray is built on")
        os.unlink(stray)
        self.d.pvesm("move", volumes[1], "one", "--delete", "1")

    def test_an_overlay_is_known_by_the_format_in_its_line(self):
        volume, overlay = fill(self.d, 100), self.tmp + "/overlay.img"
        write_conf(self.d, 101, f"scsi0: {overlay},format=qcow2\n")
        for protocol in ("", "file:"):
            run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", protocol + self.d.path(volume), overlay)
            self.cli_refused(self.d.pvesm("move", volume, "one", "--delete", "1", check=False), text="backing file of scsi0")

    @needs_root()
    def test_a_directory_whose_inside_a_guest_has_by_a_second_way_stays(self):
        for storage in ("old", "one"):
            self.d.put("/storage/" + storage, content="images,rootdir")
        volume = self.d.alloc("old", 100, size=0, format="subvol")
        inside = self.d.path(volume).replace(self.old, self.mount_again()) + "/data"
        os.mkdir(inside)
        write_conf(self.d, 101, f"mp0: {inside},mp=/data\n")
        self.assertEqual([b["code"] for b in self.plan(to="one")["blocked"]], ["in-use"])
        self.cli_refused(self.d.pvesm("move", volume, "one", "--delete", "1", check=False), text="needed by guest 101 (mp0)")
        self.cli_refused(self.d.pvesm("free", volume, check=False), text="is mp0 of guest 101")
        freed = self.d.pvesm("free", volume, "--force")
        self.assertIn("guest 101 on node n1 still has", freed.out + freed.err)

    @needs_root()
    def test_a_path_on_a_dead_mount_holds_up_neither_a_plan_nor_the_exit(self):
        fill(self.d, 100)
        with contextlib.closing(HangFs(self.tmp + "/dead")) as dead:
            write_conf(self.d, 101, f"scsi0: {dead.path}/vm/disk.raw\n")
            dead.hang()
            self.assertEqual(len(self.plan(to="one")["moves"]), 1)
            self.d.process.terminate()
            self.assertEqual(self.d.process.wait(30), 0)

    def test_the_key_cdrom_follows_its_image(self):
        self.d.put("/storage/one", content="images,iso")
        self.put_file("old:iso/a.iso")
        confs = [pathlib.Path(write_conf(self.d, vmid, "cdrom: old:iso/a.iso\n")) for vmid in (100, 101)]
        self.d.done(drain(self.d))
        self.assertEqual([conf.read_text() for conf in confs], ["cdrom: one:iso/a.iso\n"] * 2)

    def test_a_latin1_name_that_a_guest_has_blocks_the_drain(self):
        self.d.put("/storage/one", content="images,iso")
        self.put_file("old:iso/caf\u00e9.iso")
        write_conf(self.d, 100, "ide2: old:iso/caf\u00e9.iso,media=cdrom\n")
        pathlib.Path(self.old, os.fsdecode(b"template/iso/m\xfcll.iso")).write_bytes(bytes(512))
        pathlib.Path(write_conf(self.d, 101, "")).write_bytes(b"ide2: old:iso/m\xfcll.iso,media=cdrom\n")
        self.assertEqual([(b.get("guest"), b["code"]) for b in self.plan(to="one")["blocked"]], [("101", "unlisted")])

    @needs_root()
    def test_an_empty_listing_is_no_proof(self):
        write_conf(self.d, 100, "scsi0: old:100/vm-100-disk-0.raw\n")
        with contextlib.closing(ForgetfulFs(self.old + "/images/100", "vm-100-disk-0.raw")) as fs:
            for fs.lookup_error, text in (0, "exists, but its storage does not list it"), (errno.ENOTCONN, "may still exist"):
                blocked, = self.plan(to="one")["blocked"]
                self.assertRegex(blocked["reason"], f"vm-100-disk-0.raw' of guest 100 .*{text}")
                self.cli_refused(self.d.pvesm("drain", "old", "--to", "one", check=False), text="nothing was changed")
                unknown, = self.d.request("DELETE", "/storage/old?dry-run=1").json["data"]["unknown"]
                self.assertIn(text, unknown["reason"])
            fs.lookup_error, fs.ignores_case = 0, True
            self.assertIn("may still exist", self.plan(to="one")["blocked"][0]["reason"])
            fs.lookup_error = errno.ENOENT
            self.d.pvesm("drain", "old", "--to", "one")

    def test_another_name_of_the_same_directory_is_no_target(self):
        fill(self.d, 100)
        self.put_file("old:iso/a.iso")
        os.symlink(self.old, self.tmp + "/link")
        for name, path in ("twin", self.old), ("link", self.tmp + "/link"):
            self.d.add_dir(name, path, content="images,iso")
            self.assertEqual([b["code"] for b in self.plan(to=name)["blocked"]], ["same-place"] * 2)
            self.cli_refused(self.d.pvesm("drain", "old", "--to", name, check=False), text="nothing was changed")

    def fake_monitor(self, path):
        """A guest that has the file open, and whose monitor only counts its callers."""
        server = socket.socket(socket.AF_UNIX)
        self.addCleanup(server.close)
        guest = QemuGuest(self, self.d, os.path.basename(path), [path], more=["-S"])
        os.unlink(guest.socket)
        server.bind(guest.socket)
        server.listen(64)
        server.setblocking(False)

        def count():
            n = 0
            with contextlib.suppress(BlockingIOError):
                while True:
                    server.accept()[0].close()
                    n += 1
            return n
        return count

    @needs_program("qemu-system-x86_64")
    def test_a_plan_asks_each_guest_once_and_only_if_it_has_the_storage(self):
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "resume.look=error:5"})  # the search for paused guests would connect, too
        volumes = [fill(self.d, vmid) for vmid in range(100, 104)]
        here, elsewhere = (self.fake_monitor(self.d.path(v)) for v in (volumes[0], fill(self.d, 200, storage="one")))
        self.assertEqual(len(self.plan(to="one,two")["moves"]), 3)
        self.assertEqual((here(), elsewhere()), (1, 0))
        for name in "first", "second":  # as a drain on another node asks
            for volume in volumes:
                self.d.get(self.d.at("old", f"/content/{volume}/move"), target_storage="one", round=name)
            self.assertEqual((here(), elsewhere()), (1, 0))

    def test_a_plan_does_not_look_at_all_volumes_for_each(self):
        first = self.d.path(self.d.alloc("old", 100, format="qcow2"))
        for vmid in range(101, 130):
            os.mkdir(f"{self.old}/images/{vmid}")
            shutil.copy(first, f"{self.old}/images/{vmid}/vm-{vmid}-disk-0.qcow2")
            conf = write_conf(self.d, vmid, f"scsi0: old:{vmid}/vm-{vmid}-disk-0.qcow2\n")
        for path in conf, os.path.dirname(first):  # in this order: the configuration is cached afterwards
            n = count_opens(path, lambda: self.assertEqual(len(self.plan(to="one,two")["moves"]), 30))
            self.assertIn(n, range(1, 20), path)

    def test_invalid_requests_change_nothing(self):
        self.d.pvesm("move", fill(self.d, 100), "one")
        before = self.state()
        for words, text in [("old", "to"), ("old --to old", "itself"), ("old --to none", "'none' does not exist"),
                            ("none --to one", "'none' does not exist"), ("old --to one --parallel 0", "parallel"),
                            ("old --to one --partial", "earlier moves have kept")]:
            self.cli_refused(self.d.pvesm("drain", *words.split(), check=False), text=text)
        self.assertEqual(self.state(), before)

    def test_parallel_moves_share_a_limit_that_survives_a_crash(self):
        for vmid in (100, 101, 102):
            fill(self.d, vmid, 8192)
        sums = checksums(self.old)
        self.d.put("/storage/one", bwlimit="move=8")
        upid = drain(self.d, "one", parallel=2)
        self.wait_limits(4, 4)
        self.d.pvesm("task", "limit", upid, 6)
        self.wait_limits(3, 3)
        self.d.kill()
        self.start_daemon()
        wait_until(lambda: {t.get("bwlimit") for t in running(self.d, "imgmove")} & {3, 6}, "the drain continues", PATIENCE)
        self.d.pvesm("task", "limit", running(self.d, "drain")[0]["upid"], 0)
        wait_drained(self.d)
        self.assertEqual(checksums(self.old, *self.targets), sums)

    def test_storage_is_closed_until_undrain(self):
        fill(self.d, 100, 8192)
        other = fill(self.d, 101, storage="two")
        sums = checksums(self.old, *self.targets)
        upid = drain(self.d, bwlimit=4)
        self.wait_limits(4)
        self.assertIn("already being drained", self.d.wait_task(drain(self.d))["exitstatus"])
        self.d.delete(self.d.task(upid))
        self.d.wait_task(upid)
        self.d.stop()
        self.start_daemon()
        for command in (("alloc", "old", 102, "", 4), ("copy", other, "old"), ("move", other, "old")):
            self.cli_refused(self.d.pvesm(*command, check=False), text="being drained")
        self.assertEqual(self.plan()["state"], "stopped")
        drain(self.d, bwlimit=4)
        self.wait_limits(4)
        self.d.pvesm("undrain", "old")
        self.assertEqual(running(self.d, "drain") + running(self.d, "imgmove"), [])
        self.assertEqual(checksums(self.old, *self.targets), sums)
        fill(self.d, 102)

    def test_damaged_record_ends_with_undrain_or_removal(self):
        record = pathlib.Path(self.root, "etc/pve/priv/storaged/drains/old.json")
        record.parent.mkdir(parents=True)
        for verb in ("undrain", "remove"):
            record.write_text('{"version": 1}')
            self.assertIn("damaged", self.d.wait_task(drain(self.d))["exitstatus"])
            self.d.pvesm(verb, "old")
            self.assertFalse(record.exists())

    def test_an_unreadable_record_does_not_hold_up_the_other_drains(self):
        fill(self.d, 100, 8192)
        drain(self.d, bwlimit=4)
        self.wait_limits(4)
        self.d.kill()
        os.mkdir(os.path.join(self.root, "etc/pve/priv/storaged/drains/first.json"))
        self.start_daemon()
        wait_until(lambda: running(self.d, "drain"), "the drain continues")
        wait_until(lambda: "first.json" in self.d.log, "the record is reported")
        self.d.pvesm("undrain", "old")

    def test_failing_moves_end_the_drain(self):
        fill(self.d, 100)
        sums = checksums(self.old)
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "move.copied=error:5"})
        self.assertIn("is incomplete: moving 'old:100/vm-100-disk-0.raw' failed", self.d.wait_task(drain(self.d))["exitstatus"])
        self.assertEqual((checksums(self.old), checksums(*self.targets)), (sums, []))
        self.assertFalse(self.d.get("/storage/old").get("disable"))

    def test_drain_continues_after_a_crash_at_each_step(self):
        for i, point in enumerate(("drain.recorded", "drain.started", "move.committed", "drain.moved", "drain.emptied", "drain.disabled")):
            with self.subTest(point):
                fill(self.d, 100 + i)
                fill(self.d, 200 + i)
                sums = checksums(self.old, *self.targets)
                self.d.stop()
                self.start_daemon(env={"STORAGED_FAULTS": point + "=kill"})
                with contextlib.suppress(OSError, http.client.HTTPException):
                    drain(self.d)
                self.assertEqual(self.d.wait_dead(), -signal.SIGKILL)
                self.start_daemon()
                wait_drained(self.d)
                wait_until(lambda: self.plan()["state"] == "disabled", "the record is removed")
                self.assertEqual((checksums(self.old), checksums(*self.targets)), ([], sums))
                self.d.pvesm("undrain", "old")


def wait_connected(nodes):
    for n in nodes:
        for m in nodes:
            wait_until(lambda n=n, m=m: n.d.request("GET", f"/nodes/{m.name}/workers").status == 200, f"{n.name} can ask {m.name}", PATIENCE)


def wait_known(nodes, storage):
    for n in nodes:
        wait_until(lambda n=n: n.d.request("GET", n.d.at(storage, "/content")).status == 200, f"{n.name} has {storage}")


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class TwoNodes(ClusterTest):
    n_nodes = 2

    def test_local_storage_is_emptied_on_every_node(self):
        os.mkdir(self.tmp + "/old")
        for n in self.nodes:
            image = pathlib.Path(n.root, f"disk/images/10{n.id}/vm-10{n.id}-disk-0.raw")
            image.parent.mkdir(parents=True)
            image.write_bytes(random.Random(n.id).randbytes(64 * KiB))
            n.start(mounts=f"mount --bind {n.root}/disk {self.tmp}/old")
        wait_connected(self.nodes)
        d, disks = self.nodes[0].d, [n.root + "/disk" for n in self.nodes]
        wait_until(lambda: all(n.quorate() for n in self.nodes), "quorum")
        targets = [d.add_dir("one", nodes="n1"), d.add_dir("two", nodes="n2")]
        d.add_dir("old", self.tmp + "/old")
        wait_known(self.nodes, "old")
        sums = [checksums(disk) for disk in disks]
        self.assertEqual([b["reason"] for b in d.get(d.at("old", "/drain"), to="one")["blocked"]], ["storage 'one' is not enabled on node 'n2'"])
        self.assertIn("not empty", d.wait_task(drain(d, "one", partial=1), PATIENCE)["exitstatus"])
        far, kept = self.nodes[1].d, "old:102/vm-102-disk-0.raw"
        far.pvesm("move", kept, "two")
        conf = write_conf(self.shared, 102, f"scsi0: {kept}\n", "n2")
        self.assertIn("guest 102 still refers", d.wait_task(drain(d), PATIENCE)["exitstatus"])
        os.unlink(conf)
        d.done(drain(d))
        self.assertEqual(([checksums(t) for t in targets], checksums(*disks)), (sums, []))

    def test_a_second_way_of_another_nodes_guest_is_seen(self):
        for n in self.nodes:
            n.start()
        wait_connected(self.nodes)
        wait_until(lambda: all(n.quorate() for n in self.nodes), "quorum")
        d = self.nodes[0].d
        d.add_dir("one", shared=1)
        os.symlink(d.add_dir("old", shared=1), self.tmp + "/linked")
        d.add_dir("linked", self.tmp + "/linked", shared=1)
        wait_known(self.nodes, "linked")
        volume = fill(d, 100)
        conf = write_conf(self.shared, 100, "scsi0: linked:100/vm-100-disk-0.raw\n", "n2")
        self.assertIn("through another mount or a link", d.pvesm("move", volume, "one", "--delete", "1", check=False).err)
        write_conf(self.shared, 100, "scsi0: linked:100/vm-100-disk-0.raw\n", "gone")
        os.unlink(conf)
        self.assertIn("belongs to guest 100", d.pvesm("move", volume, "one", "--delete", "1", check=False).err)


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class ThreeNodes(ClusterfsTest):
    def begin(self, victim, copies):
        """The victim's storaged stops itself when it has made that many copies."""
        self.start_all()
        victim.d.stop()
        victim.start(env={"STORAGED_FAULTS": f"move.copied=stop@{copies}"})
        wait_connected(self.nodes)
        self.old, *self.targets = (self.nodes[0].d.add_dir(name, f"{self.tmp}/{name}", shared=1) for name in ("old", "one", "two"))
        wait_known(self.nodes, "two")

    def cut_off(self, victim):
        self.addCleanup(victim.d.process.send_signal, signal.SIGCONT)
        wait_until(lambda: is_stopped(victim.d.pid), f"{victim.name} is in the middle of a move", PATIENCE, 0.05)
        victim.stop_network()
        wait_until(lambda: victim.name not in self.nodes[1].online(), "the others notice", PATIENCE, 0.1)
        victim.d.process.send_signal(signal.SIGCONT)

    @needs_program("qemu-system-x86_64")
    def test_30_volumes_with_a_node_cut_off_half_way(self):
        n1, n2, n3 = self.nodes
        self.begin(n3, 5)
        confs = {vmid: write_conf(n1.d, vmid, f"scsi0: {fill(n1.d, vmid)}\n", f"n{vmid % 3 + 1}") for vmid in range(102, 131)}
        sums = checksums(self.old)
        live = n2.d.alloc("old", 200, size="128")
        n2.d.pvesm("activate", live)
        confs[200] = write_conf(n1.d, 200, f"virtio0: {live}\n", "n2")
        guest = QemuGuest(self, n2.d, 200, [n2.d.path(live)])
        counts(n2.d.path(live))

        upid = drain(n1.d)
        self.cut_off(n3)
        wait_until(lambda: "waiting: " in n1.d.task_log(upid), "the drain waits for n3", PATIENCE, 0.2)
        self.assertEqual(sorted(v["vmid"] for v in n1.d.content("old")), [116, 119, 122, 125, 128])
        n3.start_network()
        self.assertEqual(n1.d.wait_task(upid, PATIENCE)["exitstatus"], "OK", n1.d.task_log(upid))

        named = {vmid: pathlib.Path(conf).read_text().split()[1].split(",")[0] for vmid, conf in confs.items()}
        self.assertEqual(sorted(named.values()), sorted(n1.d.volids("one") + n1.d.volids("two")))
        self.assertEqual(([s for s in checksums(*self.targets) if s[0] != "200"], checksums(self.old)), (sums, []))
        counts(n2.d.path(named[200]))
        guest.qmp("stop")
        self.assertEqual(damage(n2.d.path(named[200])), [])

    def test_another_node_takes_over_from_one_that_is_cut_off(self):
        n1, n2, _ = self.nodes
        self.begin(n1, 2)
        for vmid in range(100, 104):
            fill(n1.d, vmid)
        sums = checksums(self.old)
        first = drain(n1.d)
        self.cut_off(n1)
        second = drain(n2.d, partial=1)
        wait_until(lambda: "waiting: " in n2.d.task_log(second), "n2 waits for the move that n1 has begun", PATIENCE, 0.2)
        n1.start_network()
        self.assertEqual(n2.d.wait_task(second, PATIENCE)["exitstatus"], "OK", n2.d.task_log(second))
        self.assertRegex(n1.d.wait_task(first, PATIENCE)["exitstatus"], "now belongs to|ended by another command")
        self.assertEqual((checksums(self.old), checksums(*self.targets)), ([], sums))


if __name__ == "__main__":
    main(namespace=True)
