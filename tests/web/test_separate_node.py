#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A whole separation in the browser, which is connected to n1."""
import os
import shutil
import unittest

from tests.lib.api.logins import HASH
from tests.lib.base.harness import REPO, main, needs_program, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.separating import PATIENCE, SeparateTest
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import Scene


@needs_browser
@needs_program("qemu-system-x86_64")
@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Separation(SeparateTest, Scene):
    do_check_undone, do_revoke, do_start_guest = SeparateTest.check_undone, SeparateTest.revoke, SeparateTest.start_guest

    def let_root_log_in(self, n):
        """With a password file and PAM services that only this machine sees."""
        shutil.copytree("/etc/pam.d", n.path("etc/pam.d"))
        shutil.copy(os.path.join(REPO, "dist/storaged.pam"), n.path("etc/pam.d/storaged"))
        n.path("etc/shadow").write_text(f"root:{HASH}:1::::::\n")
        n.own += ["etc/pam.d", "etc/shadow"]

    def do_check_moved_on_n2(self):
        n2 = self.nodes[1]
        wait_until(lambda: not n2.d.get("/nodes/n2/tasks", source="active"), "the move has ended", PATIENCE, 0.1)
        self.assertIn("virtio0: second:", self.conf(200, n2).read_text())
        self.conf(200, n2).unlink()
        self.d.delete("/storage/second")

    def do_hold_volume(self):
        self.node.d.pvesm("activate", self.node.d.alloc("sh", 300))

    def do_check_separated(self):
        wait_until(lambda: self.status()["phase"] == "isolate" and self.status()["state"] != "running", "isolate has ended", PATIENCE, 0.5)
        self.check_separated(left=["sh:300/vm-300-disk-0.raw"])

    def test_separate(self):
        self.let_root_log_in(self.nodes[0])
        self.begin()
        self.d = self.first.d
        self.d.put("/storage/local", content="iso")
        self.d.post("/storage", storage="second", type="dir", path="/mnt/pve/second", content="images", nodes="n2")
        self.define(200, f"virtio0: {self.d.alloc('sh', 200)}\n", self.nodes[1])
        self.add_guest(101, more="name: mail\n")
        self.play("separate", wrapper=("ip", "netns", "exec", self.first.netns), url="https://127.0.0.1:8006")


if __name__ == "__main__":
    main(namespace=True)
