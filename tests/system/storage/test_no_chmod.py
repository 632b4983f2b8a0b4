#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A share whose ACLs forbid chmod, as those of ZFS with aclmode=restricted do. bindfs stands for it."""
import os

from tests.lib.base.harness import DaemonTest, main, needs_program, needs_root, run


@needs_root()
@needs_program("bindfs")
class NoChmod(DaemonTest):
    def test_disks_snapshots_and_clones_are_created(self):
        server, share = self.tmp + "/server", self.tmp + "/share"
        run("mkdir", server, share)
        run("bindfs", "--chmod-deny", server, share)
        try:
            self.d.pvesm("add", "dir", "nas", "--path", share, "--content", "images", "--snapshot-as-volume-chain", "1")
            raw, qcow2 = self.d.alloc("nas", 100, format="raw"), self.d.alloc("nas", 101, format="qcow2")
            self.assertRaises(PermissionError, os.chmod, self.d.path(raw), 0o600)
            for verb in "add", "rollback", "remove":
                self.d.pvesm("snapshot", verb, qcow2, "monday")
            self.d.pvesm("template", raw)
            self.d.pvesm("clone", raw.replace("vm-", "base-"), "102")
            self.d.add_dir("other")
            self.d.pvesm("move", self.d.alloc("other", 103), "nas")
            self.assertEqual(len(self.d.volids("nas")), 4)
        finally:
            run("umount", "-l", share)


if __name__ == "__main__":
    main(namespace=True)
