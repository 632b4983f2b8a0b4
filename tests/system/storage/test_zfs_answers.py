#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""ZFS storages as other tools leave them. A script stands in for `zfs`; lab_zfspool.py has the real one."""
import os

from tests.lib.base.harness import DaemonTest, main, run, wait_until

ZFS = """#!/bin/sh
case "$*" in *used,keystatus*) printf 'filesystem\\t9000000000\\t9\\t{}\\n' ;; *'mountpoint tank/data') echo /mnt/data ;; esac
"""


class Answers(DaemonTest):
    wants_daemon = False

    def wait_reason(self, text):
        wait_until(lambda: text in str(self.d.get("/nodes/n1/storage")), text, pause=0.1)

    def add_pool(self, key):
        for path, text in (self.tmp + "/bin/zfs", ZFS.format(key)), (self.root + "/proc/spl/kstat/zfs/tank/state", "ONLINE\n"):
            run("install", "-D", "/dev/stdin", path, stdin=text.encode())
        self.start_daemon(env={"PATH": f"{self.tmp}/bin:{os.environ['PATH']}"})
        self.write_config("zfspool: one\n\tpool tank/data\n")

    def test_a_locked_dataset_is_not_active(self):
        self.add_pool("unavailable")
        self.wait_reason("zfs load-key")

    def test_a_read_only_dataset_is_reported(self):
        self.add_pool("-\\ton")
        self.wait_reason("READ_ONLY: ZFS dataset")
        self.assertIn("is read-only", self.d.pvesm("doctor", check=False).out)

    def test_snapshots_of_any_name_move_between_pools(self):
        self.add_pool("-")
        rows = "".join(f"tank/data/vm-100-disk-0{at}\t{'snapshot' if at else 'volume'}\t1048576\t-\t0\t1\t-\t16384\t0\t7\t-\n"
                       for at in ("", "@syncoid_nas_2026-01-05:10:00:01-GMT01:00", "@before the upgrade"))
        with open(self.tmp + "/bin/zfs", "a", encoding="ascii") as f:
            f.write(f'case "$*" in *volsize*tank/data*) printf "{rows}" ;; esac\n')
        self.write_config("zfspool: one\n\tpool tank/data\n\nzfspool: two\n\tpool tank/two\n\tsparse 1\n")
        wait_until(lambda: self.d.pvesm("list", "two", check=False).rc == 0, "both are defined")
        self.assertIn("snapshots: 2, moved", self.d.pvesm("move", "one:vm-100-disk-0", "two", "--dry-run").out)

    def test_another_provider_is_named_and_can_be_disabled(self):
        self.start_daemon()
        self.write_config("zfs: nas\n\tblocksize 16k\n\tiscsiprovider freenas\n\tpool tank\n\tportal 127.0.0.1:1\n\ttarget iqn.2026-01.example:pve\n")
        self.wait_reason("'freenas' is not supported")
        self.d.pvesm("set", "nas", "--disable", 1)

    def test_the_mount_point_comes_from_zfs(self):
        self.add_pool("available")
        self.d.settled("one", "active")
        self.assertEqual(self.d.path("one:subvol-100-disk-0"), "/mnt/data/subvol-100-disk-0")

    def test_the_key_is_named_as_the_portal_is_written(self):
        self.start_daemon()
        said = self.d.pvesm("add", "zfs", "nas", "--blocksize", "16k", "--iscsiprovider", "LIO", "--lio_tpg", "tpg1", "--pool", "tank",
                            "--portal", "LocalHost:1", "--target", "iqn.2026-01.example:pve", "--dry-run", check=False)
        self.assertIn("LocalHost_id_rsa", said.out + said.err)

    def test_a_replication_job_keeps_its_snapshot(self):
        self.add_pool("available")
        self.d.settled("one", "active")
        run("install", "/dev/stdin", self.root + "/etc/pve/replication.cfg", stdin=b"local: 100-0\n\ttarget n2\n")
        for job, text in ("100-0", "pvesr delete 100-0"), ("100-1", "tank/data/vm-100-disk-0"):
            self.assertIn(text, self.d.pvesm("snapshot", "remove", "one:vm-100-disk-0", f"__replicate_{job}_17__", check=False).err)

    def test_a_replicated_disk_does_not_move(self):
        self.start_daemon()
        for storage in "aa", "bb":
            self.d.add_dir(storage)
        volid = self.d.alloc("aa", format="qcow2")
        run("qemu-img", "snapshot", "-c", "__replicate_100-0_17__", self.d.path(volid))
        self.assertIn("pvesr delete", self.d.pvesm("move", volid, "bb", "--format=raw", "--drop-snapshots=1", check=False).err)

    def test_a_snapshot_of_sanoid_can_be_named(self):
        self.add_pool("available")
        self.d.settled("one", "active")
        words = "one:vm-100-disk-0", "autosnap_2026-01-05_10:00:01_hourly"
        self.cli_refused(self.d.pvesm("snapshot", "add", *words, check=False), text="invalid snapshot name")
        self.assertRegex(self.d.pvesm("snapshot", "remove", *words, check=False).err, "tank/data/vm-100-disk-0", "ZFS is asked for it")


if __name__ == "__main__":
    main()
