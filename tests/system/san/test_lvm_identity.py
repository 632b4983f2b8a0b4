#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""A volume group is known by its UUID and its disks. Real LVM on loop devices, whose files stand for WWIDs."""
import concurrent.futures
import contextlib
import glob
import json
import os
import pathlib
import subprocess

from tests.lib.api.monitoring import RecordedSan
from tests.lib.base.harness import DaemonTest, MiB, main, needs_program, needs_root, tmpfs, wait_until
from tests.lib.cluster.cluster import ClusterTest
from tests.lib.storage.lockd import Lockd
from tests.lib.storage.recorded import FIRST

HEAD = 4 * MiB  # the label and the metadata


class Disks:
    """Mixed into a test."""

    def make_disks(self):
        os.mkdir(self.tmp + "/lvm")
        self.lockd = Lockd(self.tmp + "/lvm")
        self.addCleanup(self.lockd.stop)
        self.lun = self.group("vm-100-disk-0")

    def group(self, volume, disk=None):
        disk = disk or self.lockd.disk()
        self.lockd.lvm("vgcreate", "-qq", "--locktype", "none", "--devices", disk, "ibm", disk)
        self.volume(volume, disk)
        return disk

    def volume(self, name, disk):
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", name, "--devices", disk, "ibm")

    @staticmethod
    def read(disk):
        return subprocess.run(["dd", f"if={disk}", f"bs={HEAD}", "count=1", "iflag=direct"], capture_output=True, check=True).stdout

    @staticmethod
    def write(disk, data):
        subprocess.run(["dd", f"of={disk}", f"bs={HEAD}", "iflag=fullblock", "oflag=direct"], input=data, capture_output=True, check=True)

    def snapshot(self, disk):
        copy = self.lockd.disk()
        self.write(copy, self.read(disk))
        return copy

    @contextlib.contextmanager
    def away(self, disk):
        data = self.read(disk)
        self.write(disk, bytes(HEAD))
        yield
        self.write(disk, data)

    def file_of(self, disk):
        return f"disk{self.lockd.loops.index(disk)}"

    def guests(self, d):
        return sorted(row["vmid"] for row in d.get("/nodes/localhost/storage/ibm/content"))

    def inactive(self, d, *words):
        result = d.pvesm("list", "ibm", check=False)
        self.assertEqual(result.out.count("vm-"), 0, result.out)
        for word in words:
            self.assertIn(word, result.err)


@needs_root()
@needs_program("losetup")
class OneNode(Disks, DaemonTest):
    wants_daemon = False

    def setUp(self):
        super().setUp()
        self.make_disks()
        self.start_daemon(env=self.lockd.env)

    def add(self, *more):
        self.d.pvesm("add", "lvm", "ibm", "--vgname", "ibm", *more)

    def restart(self):
        self.d.stop()
        self.start_daemon(env=self.lockd.env)

    def records(self):
        return sorted(glob.glob(self.d.root + "/**/vgs/*", recursive=True))

    def recorded(self):
        with open(self.records()[0], encoding="utf-8") as f:
            return sorted(os.path.basename(pv["lun"]) for pv in json.load(f)["pvs"])

    def test_a_snapshot_never_stands_in(self):
        self.add("--shared", 1)
        copy = self.snapshot(self.lun)
        self.volume("vm-101-disk-0", self.lun)
        self.assertEqual(self.guests(self.d), [100, 101])
        with self.away(self.lun):
            self.inactive(self.d, self.file_of(self.lun), self.file_of(copy) + " has a copy", "pvesm vg accept ibm")
            self.restart()
            self.inactive(self.d, "has a copy")
        self.assertEqual(self.guests(self.d), [100, 101])

    def test_a_namesake_neither_stops_nor_replaces_it(self):
        self.add()
        guests = self.group("vm-666-disk-0")
        self.restart()
        self.assertEqual(self.guests(self.d), [100])
        with self.away(self.lun):
            self.inactive(self.d, self.file_of(guests) + " has another group of that name")
        self.assertEqual(self.guests(self.d), [100])

    def test_a_namesake_is_a_problem_only_while_the_nodes_lvm_sees_it(self) -> None:
        """No round of checks comes in this time."""
        def namesakes() -> list[str]:
            return [p["lun"] for p in self.d.get("/cluster/problems") if p["code"] == "VG_NAMESAKE"]
        self.d.pvesm("monitor", "set", "--interval", "3600")
        etc = pathlib.Path(self.d.root, "etc/lvm")
        (etc / "devices").mkdir(parents=True)
        (etc / "lvmlocal.conf").touch()
        for name in "devices", "lvmlocal.conf":
            pathlib.Path(self.lockd.env["LVM_SYSTEM_DIR"], name).symlink_to(etc / name)
        self.add()
        self.guests(self.d)
        self.enterContext(tmpfs("/dev/mapper", "1M"))
        os.symlink(self.group("vm-666-disk-0"), "/dev/mapper/" + FIRST)
        RecordedSan(self.d)
        wait_until(lambda: namesakes() == [FIRST], "the problem is listed")
        self.d.pvesm("vg", "guard")
        wait_until(lambda: not namesakes(), "the problem has ended")
        self.assertNotIn("VG_NAMESAKE", self.d.pvesm("health", "ibm", "--output-format", "json", check=False).out)
        self.d.pvesm("vg", "guard", "--off", "1")
        wait_until(lambda: namesakes() == [FIRST], "the problem is back")

    def test_commands_on_the_group_follow_the_record(self):
        self.add()
        guests, more = self.group("vm-666-disk-0"), self.lockd.disk()
        before = self.read(guests)
        self.d.post("/nodes/localhost/actions/lvm/vg-extend", vgname="ibm", device=more)
        self.guests(self.d)
        self.assertEqual(self.recorded(), sorted(map(self.file_of, (self.lun, more))))
        with self.away(self.lun), self.away(more):
            reply = self.d.request("POST", "/nodes/localhost/actions/lvm/vg-extend", {"vgname": "ibm", "device": self.lockd.disk()})
            self.assertIn("another group of that name", json.dumps(reply.json))
        self.assertEqual(self.read(guests), before)

    # Guarantee: no-lost-write
    def test_a_group_that_lacks_a_lun_is_not_changed(self):
        second, spare = self.lockd.disk(), self.lockd.disk()
        both = ("--devices", f"{self.lun},{second}")
        self.lockd.lvm("vgextend", *both, "ibm", second)
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", "vm-101-disk-0", *both, "ibm", second)
        before = self.read(self.lun)

        def refused(action, **args):
            reply = self.d.request("POST", f"/nodes/localhost/actions/lvm/{action}", {"vgname": "ibm", **args})
            self.assertIn("is missing on this node", json.dumps(reply.json))
        with self.away(second):
            refused("vg-extend", device=spare)
        self.add()
        with self.away(second):
            refused("vg-extend", device=spare)
            refused("vg-convert", locking="none")
        self.assertTrue(self.read(self.lun) == before, "the metadata is unchanged")
        self.d.post("/nodes/localhost/actions/lvm/vg-extend", vgname="ibm", device=spare)

    def test_without_a_record_the_hosts_filter_decides(self):
        self.group("vm-666-disk-0")
        self.assertIn("different volume groups", self.d.pvesm("add", "lvm", "ibm", "--vgname", "ibm", check=False).err)
        with open(self.lockd.dir + "/etc/lvmlocal.conf", "w", encoding="ascii") as f:
            f.write(f'devices {{ filter = [ "a|^{self.lun}$|", "r|.*|" ] }}\n')
        self.add()
        self.assertEqual(self.guests(self.d), [100])

    def test_an_old_storage_is_recorded_only_when_all_is_well(self):
        copy = self.snapshot(self.lun)
        self.volume("vm-101-disk-0", self.lun)
        self.write_config("lvm: ibm\n\tvgname ibm\n")
        wait_until(lambda: self.d.request("GET", "/storage/ibm").status == 200, "the storage")
        self.inactive(self.d, self.file_of(self.lun), self.file_of(copy), "copies of volume group")
        self.assertEqual(self.records(), [])
        self.write(copy, bytes(HEAD))
        self.assertEqual(self.guests(self.d), [100, 101])
        self.assertEqual(self.recorded(), [self.file_of(self.lun)])

    def test_the_record_follows_changes_by_hand(self):
        self.lockd.lvm("lvremove", "-y", "ibm/vm-100-disk-0")
        self.add("--shared", 1)
        old, second, third = self.snapshot(self.lun), self.lockd.disk(), self.lockd.disk()
        devices = ("--devices", f"{self.lun},{second},{third}")
        self.lockd.lvm("vgextend", *devices, "ibm", second)
        self.guests(self.d)
        self.assertEqual(self.recorded(), sorted(map(self.file_of, (self.lun, second))))
        self.d.stop()  # it sees none of the steps in between
        self.lockd.lvm("vgextend", *devices, "ibm", third)
        self.lockd.lvm("vgreduce", *devices, "ibm", self.lun, second)
        self.volume("vm-102-disk-0", third)
        self.write(self.lun, bytes(HEAD))
        self.write(old, bytes(HEAD))
        self.start_daemon(env=self.lockd.env)
        self.assertEqual(self.guests(self.d), [102])
        self.assertEqual(self.recorded(), [self.file_of(third)])

    def test_a_snapshot_of_a_former_lun_does_not_stand_in(self):
        self.lockd.lvm("lvremove", "-y", "ibm/vm-100-disk-0")
        self.add()
        former, second = self.read(self.lun), self.lockd.disk()
        self.lockd.lvm("vgextend", "ibm", second)
        self.lockd.lvm("vgreduce", "ibm", self.lun)
        self.guests(self.d)
        self.write(self.lun, former)
        with self.away(second):
            self.inactive(self.d, "an old copy")

    def test_accept_a_migrated_lun(self):
        self.add("--shared", 1)
        copy = self.snapshot(self.lun)
        self.volume("vm-101-disk-0", copy)
        self.assertIn("--wwid", self.d.pvesm("vg", "accept", "ibm", check=False).err)
        self.assertIn("no storage", self.d.pvesm("vg", "accept", "other", check=False).err)
        self.assertEqual(self.guests(self.d), [100])
        self.d.pvesm("vg", "accept", "ibm", "--wwid", copy)
        self.assertEqual(self.guests(self.d), [100, 101])
        self.assertEqual(self.recorded(), [self.file_of(copy)])

    def test_a_second_storage_on_the_group_does_not_take_the_snapshot(self):
        self.add("--shared", 1)
        self.snapshot(self.lun)
        self.volume("vm-101-disk-0", self.lun)
        add = ("add", "lvm", "too", "--vgname", "ibm", "--shared", 1)
        with self.away(self.lun):
            self.assertIn("only a copy", self.d.pvesm(*add, check=False).err)
        self.d.pvesm(*add)
        self.assertIn("too:vm-101-disk-0", self.d.pvesm("list", "too").out)

    def test_a_storage_that_is_added_again_does_not_take_the_snapshot(self):
        self.add("--shared", 1)
        copy = self.snapshot(self.lun)
        self.volume("vm-101-disk-0", self.lun)
        with self.away(self.lun):
            self.d.pvesm("remove", "ibm")
            said = self.d.pvesm("add", "lvm", "again", "--vgname", "ibm", check=False).err
            self.assertRegex(said, f"{self.file_of(copy)} has a copy .*{self.file_of(self.lun)} before")
            self.add("--disable", 1)
            self.d.pvesm("vg", "accept", "ibm")
            self.d.pvesm("set", "ibm", "--disable", 0)
            self.assertEqual(self.guests(self.d), [100])

    def test_a_restored_record_does_not_lead_back_to_the_old_lun(self):
        self.add("--shared", 1)
        shared = pathlib.Path(self.d.root + "/etc/pve/priv/storaged/vgs/ibm.json")
        backup, new = shared.read_bytes(), self.snapshot(self.lun)
        self.d.pvesm("vg", "accept", "ibm", "--wwid", new)
        self.volume("vm-101-disk-0", new)
        shared.write_bytes(backup)
        self.restart()
        self.inactive(self.d, "restore", self.file_of(new), "pvesm vg accept ibm")
        self.d.pvesm("vg", "accept", "ibm", "--wwid", new)
        self.assertEqual(self.guests(self.d), [100, 101])

    def test_accept_a_new_group_on_the_same_lun(self):
        self.add()
        self.write(self.lun, bytes(HEAD))
        self.group("vm-200-disk-0", self.lun)
        self.inactive(self.d, "another group of that name")
        self.assertIn("/dev/null", self.d.pvesm("vg", "accept", "ibm", "--wwid", "/dev/null", check=False).err)
        self.d.pvesm("vg", "accept", "ibm")
        self.assertEqual(self.guests(self.d), [200])

    def test_write_protection_is_reported(self):
        def codes():
            return [row["code"] for row in self.d.get("/nodes/localhost/doctor") if row["severity"] == "error"]
        self.add()
        self.d.settled("ibm", "active")
        subprocess.run(["blockdev", "--setro", self.lun], check=True)
        self.addCleanup(subprocess.run, ["blockdev", "--setrw", self.lun], check=True)
        self.assertIn("LUN_WRITE_PROTECTED", codes())
        subprocess.run(["blockdev", "--setrw", self.lun], check=True)
        wait_until(lambda: "LUN_WRITE_PROTECTED" not in codes(), "it can be written again")

    def test_two_storages_on_one_group_exclude_each_other(self):
        self.add("--shared", 1)
        self.d.pvesm("add", "lvm", "too", "--vgname", "ibm", "--shared", 1)
        priv = self.d.root + "/etc/pve/priv"
        os.makedirs(priv + "/storaged/leases/too")
        with open(priv + "/storaged/leases/too/vm-100-disk-0", "w", encoding="ascii") as f:
            json.dump({"volume": "too:vm-100-disk-0", "node": "other", "mode": "exclusive", "since": 1, "generation": 1}, f)
        for command in (("activate",), ("free",), ("resize", "8M")):
            self.assertIn("active on node 'other'", self.d.pvesm(command[0], "ibm:vm-100-disk-0", *command[1:], check=False).err)

        os.mkdir(priv + "/lock/storaged-vg-ibm")  # as another node that works through the other storage
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            done = pool.submit(self.d.pvesm, "repair", "ibm")
            wait_until(lambda: any(row["name"] == "storaged-vg-ibm" and row["waiting"] for row in self.d.get("/nodes/localhost/locks")),
                       "it waits for the group's lock")
            self.assertFalse(done.done())
            os.rmdir(priv + "/lock/storaged-vg-ibm")
            done.result()
        wait_until(lambda: os.listdir(priv + "/lock") == [], "both locks are released")

    def test_many_tags(self):
        tags = [word for i in range(27) for word in ("--addtag", f"t{i:02}" + "x" * 900)]
        self.volume("vm-101-disk-0", self.lun)
        self.volume("vm-102-disk-0", self.lun)
        self.lockd.lvm("vgchange", *tags, "ibm")
        self.lockd.lvm("lvchange", *tags, "--addtag", "pve-vm-100", "ibm/vm-100-disk-0", "ibm/vm-102-disk-0")
        self.add()
        self.assertEqual(self.guests(self.d), [100, 101, 102])

    def test_a_failed_activation_keeps_no_lease(self):
        self.add("--shared", 1)  # this LVM is configured to activate nothing
        self.assertIn("device", self.d.pvesm("activate", "ibm:vm-100-disk-0", check=False).err)
        self.assertEqual(glob.glob(self.d.root + "/etc/pve/priv/storaged/leases/*/*"), [])

    def test_a_damaged_record_is_not_ignored(self):
        self.add()
        with open(self.records()[0], "w", encoding="ascii") as f:
            f.write("{")
        self.restart()
        self.inactive(self.d, "is damaged")
        self.d.pvesm("vg", "accept", "ibm")
        self.assertEqual(self.guests(self.d), [100])

    def test_the_record_ends_with_the_storage(self):
        self.d.post("/storage", dry_run=1, type="lvm", storage="ibm", vgname="ibm")
        self.assertEqual(self.records(), [])
        self.add("--shared", 1)
        self.assertEqual(len(self.records()), 2)
        self.d.pvesm("remove", "ibm")
        self.assertEqual(self.records(), [])
        self.add("--shared", 1)
        self.write_config("")  # as another tool removes it
        wait_until(lambda: not self.records(), "the records are gone")


@needs_root()
@needs_program("losetup")
@needs_program("corosync")
class TwoNodes(Disks, ClusterTest):
    n_nodes = 2

    def test_one_record_for_all_nodes(self):
        self.make_disks()
        one, two = (node.d for node in self.start_all(env=self.lockd.env))
        wait_until(lambda: one.request("GET", "/nodes/n2/storage").status == 200, "n2 answers")
        one.pvesm("add", "lvm", "ibm", "--vgname", "ibm", "--shared", 1, "--nodes", "n1")
        copy = self.snapshot(self.lun)
        self.volume("vm-101-disk-0", copy)
        with self.away(self.lun):  # n2 has never seen the group
            one.pvesm("set", "ibm", "--delete", "nodes", "--force", 1)
            wait_until(lambda: "has a copy" in two.pvesm("list", "ibm", check=False).err, "n2 refuses the copy")
        self.assertEqual(self.guests(two), [100])
        one.pvesm("vg", "accept", "ibm", "--wwid", copy)
        self.assertEqual((self.guests(one), self.guests(two)), ([100, 101], [100, 101]))


if __name__ == "__main__":
    main(namespace=True)
