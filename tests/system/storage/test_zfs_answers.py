#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""ZFS storages as other tools leave them. A script stands in for `zfs`; lab_zfspool.py has the real one."""
import os
import sys
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from harness import DaemonTest, main, run, wait_until

ZFS = """#!/bin/sh
case "$*" in *used,keystatus*) printf 'filesystem\\t9\\t9\\t{}\\n' ;; esac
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

    def test_another_provider_is_named_and_can_be_disabled(self):
        self.start_daemon()
        self.write_config("zfs: nas\n\tblocksize 16k\n\tiscsiprovider freenas\n\tpool tank\n\tportal 127.0.0.1:1\n\ttarget iqn.2026-01.example:pve\n")
        self.wait_reason("'freenas' is not supported")
        self.d.pvesm("set", "nas", "--disable", 1)

    def test_a_snapshot_of_sanoid_can_be_named(self):
        self.add_pool("available")
        self.d.settled("one", "active")
        words = "one:vm-100-disk-0", "autosnap_2026-01-05_10:00:01_hourly"
        self.cli_refused(self.d.pvesm("snapshot", "add", *words, check=False), text="invalid snapshot name")
        self.assertRegex(self.d.pvesm("snapshot", "remove", *words, check=False).err, "tank/data/vm-100-disk-0", "ZFS is asked for it")


if __name__ == "__main__":
    main()
