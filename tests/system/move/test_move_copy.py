#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A moved volume is what its source was: its data, thinness, encryption, cache mode, name and attributes."""
import hashlib
import os
import pathlib
import signal
import struct

from tests.lib.base.harness import DaemonTest, MiB, children_of, main, needs_program, needs_root, run, wait_until
from tests.lib.guests.moving import LOG, Moving, Writer
from tests.lib.guests.qemuguest import PATIENCE, QEMU, write_conf

SECRET = ["-object", "secret,id=key,data=x"]
THROTTLE = ["-object", "throttle-group,id=g"]
# The owner and user 1234 may read and write, the group may read.
ACL = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in ((1, 6, -1), (2, 6, 1234), (4, 4, -1), (16, 6, -1), (32, 0, -1)))


def attributes(path):
    st = os.stat(path)
    return oct(st.st_mode), st.st_uid, st.st_gid, {name: os.getxattr(path, name) for name in os.listxattr(path)}


def stack(path, *layers):
    """QEMU's options for a disk with these nodes above its file, which is "n0"; from the bottom up."""
    words = ["-blockdev", f"file,node-name=n0,filename={path}"]
    for i, layer in enumerate(layers):
        words += ["-blockdev", f"{layer},node-name=n{i + 1},file=n{i}"]
    return [*words, "-device", f"virtio-blk,drive=n{len(layers)}"]


class Case(Moving, DaemonTest):
    def setUp(self):
        super().setUp()
        self.add_dirs("aa", "bb")

    def used(self, volume):
        return os.stat(self.d.path(volume)).st_blocks * 512

    def create_with_key(self, path, fmt, options):
        wait_until(lambda: run("qemu-img", "create", "-f", fmt, "--object", SECRET[1], "-o", options, path, "12M", check=False).rc == 0,
                   "the key is derived, which can fail on a busy machine", PATIENCE)

    def encrypt(self, path, method="aes"):
        self.create_with_key(path, "qcow2", f"encrypt.key-secret=key,encrypt.format={method}")

    def crash_at(self, step, volume, storage):
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": f"move.{step}=kill"})
        self.begin(volume, storage)
        self.d.wait_dead(PATIENCE)


class Stopped(Case):
    def test_dry_run_sees_encryption_and_data_files(self):
        encrypted, external = (self.d.alloc("aa", format="qcow2") for _ in range(2))
        self.encrypt(self.d.path(encrypted))
        self.qemu("qemu-img", "create", "-f", "qcow2", "-o", f"data_file={self.tmp}/data", self.d.path(external), "1M")
        self.assertIn("is encrypted", self.plan(encrypted)["bb"].get("reason", ""))
        self.assertIn("another file", self.plan(external)["bb"].get("reason", ""))

    def test_snapshots_inside_a_chain_are_dropped_only_on_request(self):
        self.add_dirs("c1", "c2", snapshot_as_volume_chain=1)
        volume = self.disk("c1", "qcow2")
        self.d.pvesm("snapshot", "add", volume, "outer")
        self.qemu("qemu-img", "snapshot", "-c", "inner", self.d.path(volume))
        self.assertEqual(self.plan(volume)["c2"].get("code"), "snapshots")
        self.d.pvesm("snapshot", "add", volume, "later")  # now it is in a lower file
        self.assertEqual(self.plan(volume)["c2"].get("code"), "snapshots")
        self.same(self.read(self.move(volume, "c2", drop_snapshots=1)), self.read(volume))

    def test_a_chain_is_read_by_its_layers(self):
        self.reads_only_changes(is_chain=1)

    def test_internal_snapshots_are_read_by_their_differences(self):
        self.reads_only_changes(is_chain=0)

    def test_internal_snapshots_of_any_layout_size_and_branch_arrive_whole(self):
        self.add_dirs("c2", snapshot_as_volume_chain=1)
        for layout in "cluster_size=512", "cluster_size=1M,extended_l2=on":
            volume, states = self.d.alloc("aa", format="qcow2"), {}
            path = self.d.path(volume)
            self.qemu("qemu-img", "create", "-f", "qcow2", "-o", layout, path, "4100k")
            for name, *changes in (("base", "write -P 1 0 3M", "write -c -P 2 3M 1M"), ("zeroed", "write -z 1056k 32k"),
                                   ("branch", "truncate 8M", "write -P 3 4M 2M")):
                if name == "branch":
                    self.d.pvesm("snapshot", "rollback", volume, "base")
                self.qemu("qemu-io", *(f"-c{change}" for change in changes), path)
                self.d.pvesm("snapshot", "add", volume, name)
                states[name] = self.read(volume)
            self.qemu("qemu-io", "-c", "write -P 4 2M 512", path)
            states[None], moved = self.read(volume), self.move(volume, "c2")
            for name, data in states.items():
                self.same(self.read(moved, name).rstrip(b"\0"), data.rstrip(b"\0"))

    def reads_only_changes(self, is_chain):
        self.add_dirs("c1", snapshot_as_volume_chain=is_chain, preallocation="off")
        self.add_dirs("c2", snapshot_as_volume_chain=1, preallocation="off")
        volume = self.d.alloc("c1", size="64M", format="qcow2")
        states, changes = {}, ("write -P 7 0 48M", "write -P 1 1M 4k", "write -z 2M 8M", "discard 16M 4M", "write -P 2 63M 1M", "flush")
        for i, change in enumerate(changes):
            self.qemu("qemu-io", "-f", "qcow2", "-d", "unmap", "-c", change, self.d.path(volume))
            states[f"day{i}"] = hashlib.sha1(self.read(volume)).digest()
            self.d.pvesm("snapshot", "add", volume, f"day{i}")

        def count_read():
            pids = [self.d.pid, *(pid for pid, *_ in children_of(self.d.pid))]
            try:
                return sum(int(pathlib.Path(f"/proc/{pid}/io").read_text().split("read_bytes:")[1].split()[0]) for pid in pids)
            except (FileNotFoundError, ProcessLookupError):  # that worker's reads now count as the daemon's
                return count_read()
        before = count_read()
        moved = self.move(volume, "c2")
        wait_until(lambda: count_read() - before >= 48 * MiB, "the workers' reads are counted")
        self.assertLess(count_read() - before, 2.5 * 48 * MiB, "twice the data, and the images' tables")
        self.assertEqual({name: hashlib.sha1(self.read(moved, name)).digest() for name in states}, states)

    def test_a_layer_that_was_shrunk_hides_what_lay_behind_its_end(self):
        self.add_dirs("c1", "c2", snapshot_as_volume_chain=1, preallocation="off")
        volume = self.d.alloc("c1", size="8M", format="qcow2")
        self.qemu("qemu-io", "-c", "write -P 7 0 8M", self.d.path(volume))
        for name, size in ("large", 4 * MiB + 4096), ("small", 8 * MiB):
            self.d.pvesm("snapshot", "add", volume, name)
            self.qemu("qemu-img", "resize", "--shrink", self.d.path(volume), str(size))
        self.same(self.read(self.move(volume, "c2")), self.read(volume))

    def test_plan_counts_chains_templates_and_preallocation(self):
        self.add_dirs("c1", "c2", snapshot_as_volume_chain=1)
        self.add_dirs("full", preallocation="falloc")
        chain = self.disk("c1", "qcow2", vmid=101)
        self.d.pvesm("snapshot", "add", chain, "s1")
        base = self.d.pvesm("template", self.disk("aa")).out.strip()
        clone = self.d.done(self.d.post(self.d.at("aa", "/clone"), volume=base, vmid=102))
        for volume, storage in (chain, "c2"), (clone, "bb"), (self.disk("aa", vmid=103), "full"):
            needed = self.plan(volume)[storage]["needed"]
            folder = pathlib.Path(self.d.path(self.move(volume, storage))).parent
            self.assertAlmostEqual(needed, sum(f.stat().st_blocks * 512 for f in folder.iterdir()), delta=MiB)

    def test_disks_keep_their_names_and_take_no_others(self):
        names = ["vm-100-disk-0.bak.raw", "vm-100-disk-0.raw", "vm-100-disk-2.raw", "vm-100-disk-1.raw", "windows10.raw", "vm-7-data.v2.raw"]
        volumes = [self.d.alloc("aa", name=name) for name in names]
        self.d.alloc("bb", name="vm-100-disk-0.raw")
        names[1] = "vm-100-disk-3.raw"
        self.assertEqual([self.move(volume, "bb", delete=1) for volume in volumes], ["bb:100/" + name for name in names])

    def test_linked_clones_keep_their_names(self):
        base = self.d.pvesm("template", self.d.alloc("aa", name="vm-100-debian-12.5.raw")).out.strip()
        first, second = (self.d.done(self.d.post(self.d.at("aa", "/clone"), volume=base, vmid=101)) for _ in range(2))
        self.assertEqual([self.move(v, "bb") for v in (base, second, first)], ["bb" + v[2:] for v in (base, second, first)])

    @needs_root()
    def test_files_keep_owner_mode_and_attributes(self):
        script = pathlib.Path(self.d.path("aa:snippets/hook.sh"))
        script.write_text("#!/bin/sh\n")
        os.utime(script, (1e9, 1e9))
        for volume, mode in (self.disk("aa"), 0o660), ("aa:snippets/hook.sh", 0o755):
            path = self.d.path(volume)
            os.setxattr(path, "user.comment", b"text")
            os.setxattr(path, "system.posix_acl_access", ACL)
            os.chown(path, 1000, 1001)
            os.chmod(path, mode)
            self.assertEqual(attributes(self.d.path(self.move(volume, "bb"))), attributes(path))
        self.assertEqual(os.stat(self.d.path("bb:snippets/hook.sh")).st_mtime, 1e9)

    @needs_root()
    def test_a_disk_stays_if_its_guest_could_not_open_the_copy(self):
        volume = self.disk("aa")
        path = self.d.path(volume)
        write_conf(self.d, 100, f"virtio0: {volume}\n")
        run("chmod", "-R", "a+X", self.tmp)
        os.chown(path, 1000, 1000)
        os.chmod(path, 0o640)
        self.d.stop()
        self.start_daemon(wrapper=("setpriv", "--bounding-set", "-chown"))  # as with root_squash
        self.cli_refused(self.d.pvesm("move", volume, "bb", "--delete", 1, check=False), text="anonuid=1000")
        self.assertEqual((self.d.volids("aa"), self.d.volids("bb")), ([volume], []))
        os.chmod(path, 0o666)
        self.move(volume, "bb")

    def test_backup_keeps_its_log(self):
        name = "backup/vzdump-qemu-100-2026_01_01-10_00_00.vma.zst"
        old, new = (pathlib.Path(self.d.path(f"{storage}:{name}").replace(".vma.zst", ".log")) for storage in ("aa", "bb"))
        pathlib.Path(self.d.path("aa:" + name)).write_text("archive")
        old.write_text("INFO: done\n")
        self.move("aa:" + name, "bb", delete=1)
        self.assertEqual((old.exists(), new.read_text()), (False, "INFO: done\n"))

    @needs_root()
    def test_container_keeps_all_attributes_or_stays(self):
        volume = self.d.alloc("aa", size="0", format="subvol")
        top = pathlib.Path(self.d.path(volume))
        (top / "a/b").mkdir(parents=True)
        (top / "a/b/file").write_text("text")
        entries = ".", "a/b", "a/b/file"
        for entry in entries:
            for name in "user.comment", "security.NTACL", "trusted.overlay.opaque":
                os.setxattr(top / entry, name, b"y\0" + entry.encode())
            os.setxattr(top / entry, "system.posix_acl_access", ACL)
        os.setxattr(top / "a/b", "system.posix_acl_default", ACL)
        volume = self.move(volume, "bb")
        self.assertEqual([attributes(pathlib.Path(self.d.path(volume), e)) for e in entries], [attributes(top / e) for e in entries])

        os.mkdir(bare := self.tmp + "/bare")
        run("mount", "-t", "ramfs", "none", bare)  # it has no extended attributes
        self.addCleanup(run, "umount", "-l", bare)
        self.add_dirs("bare", path=bare)
        self.assertIn("can't copy attribute", self.failure(self.begin(volume, "bare", delete=1, verify=0)))
        self.assertEqual((self.d.volids("bb"), self.d.volids("bare")), ([volume], []))


@needs_program(QEMU)
class Running(Case):
    def open_files(self, guest):
        return {n["file"] for n in guest.qmp("query-named-block-nodes", flat=True) if n["drv"] == "file" and "/images/" in n["file"]}

    def test_snapshot_does_not_show_through_zeroes(self):
        self.add_dirs("c1", "c2", snapshot_as_volume_chain=1)
        volume = self.disk("c1", "qcow2")
        data = self.snapshots(volume)[None]
        guest = self.start_guest(volume)
        before = self.open_files(guest)
        self.crash_at("started", volume, "c2")
        self.assertEqual(self.open_files(guest) - before, {f.replace("/c1/", "/c2/") for f in before}, "QEMU sees the target's whole chain")
        self.start_daemon()
        self.wait_settled()
        self.assertEqual((self.open_files(guest), self.d.volids("c2")), (before, []))
        volume = self.move(volume, "c2", delete=1)
        self.runs_on(guest, volume, data)
        self.assertLess(self.used(volume), 2 * MiB, "the top shares its data with the snapshots")

    def test_zeroes_take_no_space(self):
        preallocated, written = self.disk("aa", "qcow2", size=64 * MiB), self.d.alloc("aa", size="32M")
        pathlib.Path(self.d.path(written)).write_bytes(bytes(32 * MiB))  # like a logical volume, it has no holes
        data = self.read(preallocated)
        guest = self.start_guest(preallocated, written)
        needed = self.plan(preallocated)["bb"]["needed"]
        preallocated, written = self.move_all(preallocated, "bb", **{"with": written})
        self.runs_on(guest, preallocated, data)
        self.assertLess(self.used(preallocated), needed + 2 * MiB)
        self.assertLess(self.used(written), MiB)

    @needs_program("strace")
    def test_target_without_hole_punching(self):
        raw, qcow2 = self.disk("aa", size=32 * MiB), self.disk("aa", "qcow2")
        data = self.read(raw)
        guest = self.start_guest(raw, qcow2, wrapper="strace -D -f -qq --seccomp-bpf -o /dev/null -e trace=fallocate "
                                                     "-e inject=fallocate:error=EOPNOTSUPP".split())
        for is_stopped in True, False:
            upid = self.begin_slowly(raw, "bb")
            guest.writes()  # where the copy has been already
            self.assertLess(self.used("bb" + raw[2:]), 8 * MiB)
            if is_stopped:
                self.d.delete(self.d.task(upid))
                self.assertEqual(self.failure(upid), "received interrupt")
                self.runs_on(guest, raw, data)
        self.release(upid)
        self.assertEqual(self.failure(upid), "OK")
        self.runs_on(guest, "bb" + raw[2:], data)
        self.assertLess(self.used("bb" + raw[2:]), 8 * MiB)
        self.assertIn("can't punch holes", self.d.pvesm("move", qcow2, "bb", "--format", "raw").out)

    def test_encryption_below_other_nodes_is_refused(self):
        volume = self.d.alloc("aa", size="12M")
        path = self.d.path(volume)
        self.create_with_key(path, "luks", "key-secret=key,iter-time=10")
        for above in ["throttle,throttle-group=g"], ["copy-on-read", "throttle,throttle-group=g"], ["raw"]:
            guest = Writer(self, [], more=[*SECRET, *THROTTLE, *stack(path, "luks,key-secret=key", *above)])
            self.assertIn("clear text", self.plan(volume)["bb"].get("reason", ""))
            self.assertIn("clear text", self.failure(self.begin(volume, "bb")))
            guest.kill()

    def test_encrypted_qcow2_below_a_throttle_stays(self):
        volume = self.d.alloc("aa", format="qcow2")
        self.encrypt(self.d.path(volume), "luks,encrypt.iter-time=10")
        Writer(self, [], more=[*SECRET, *THROTTLE, *stack(self.d.path(volume), "qcow2,encrypt.format=luks,encrypt.key-secret=key",
                                                          "throttle,throttle-group=g")])
        self.assertIn("encrypted", self.failure(self.begin(volume, "bb", delete=1)))
        self.assertEqual((self.d.volids("aa"), self.d.volids("bb")), ([volume], []))

    def test_filters_and_the_cache_mode_stay(self):
        volume = self.disk("aa", "qcow2")
        data = self.read(volume)
        words = stack(self.d.path(volume), "qcow2", "throttle,throttle-group=g", "throttle,throttle-group=g")
        words[1] += ",cache.direct=on,cache.no-flush=on,aio=native"
        guest = Writer(self, [], more=[*THROTTLE, *words])
        self.assertIn("replaces the named nodes", self.d.pvesm("move", volume, "bb", "--delete", "1").out)
        self.runs_on(guest, "bb" + volume[2:], data)
        nodes = guest.qmp("query-named-block-nodes", flat=True)
        [cache] = [n["cache"] for n in nodes if n["drv"] == "file" and "/bb/" in n["file"]]
        self.assertEqual((cache["direct"], cache["no-flush"]), (True, True))
        self.assertEqual({n["node-name"] for n in nodes} & {"n0", "n1", "n2", "n3"}, {"n2", "n3"})

    def test_volume_with_two_paths_is_refused(self):
        volume = self.disk("aa")
        os.symlink(self.d.path(volume), link := self.tmp + "/link")
        self.start_guest(volume, more=["-drive", f"if=none,id=b,format=raw,file.locking=off,file={link}", "-device", "virtio-blk,drive=b,addr=9"])
        self.assertIn("attached twice", self.plan(volume)["bb"].get("reason", ""))

    def test_rounded_target_is_cleared_and_reported(self):
        volume, size = self.d.alloc("aa"), LOG + 512
        os.truncate(self.d.path(volume), size)
        self.start_guest(volume)
        target = pathlib.Path(self.d.path("bb" + volume[2:]))
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "move.activated=stop"})
        upid = self.begin(volume, "bb")
        wait_until(lambda: os.waitid(os.P_PID, self.d.pid, os.WSTOPPED | os.WNOHANG), "the target exists", PATIENCE)
        with target.open("r+b") as f:  # as a thick logical volume would have
            f.seek(size)
            f.write(b"old data")
        os.kill(self.d.pid, signal.SIGCONT)
        self.assertEqual((self.failure(upid), target.read_bytes()[size:]), ("OK", bytes(4096 - 512)))
        self.assertIn("can't resize it until", self.d.task_log(upid))
        self.assertIsNone(self.plan("bb" + volume[2:])["aa"].get("code"))


if __name__ == "__main__":
    main(namespace=True)
