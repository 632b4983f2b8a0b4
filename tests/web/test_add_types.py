#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The Add forms for Ceph and LVM, with a real Ceph cluster and a volume group on a loop device."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
from browser import needs_browser
from ceph import CephFsTest, mds_key
from harness import main, needs_root
from lockd import Lockd
from webscene import WEB_ARGS, Scene


@needs_browser
@needs_root()
class AddTypes(Scene, CephFsTest):
    POOLS = ("vm",)
    daemon_args = WEB_ARGS
    wants_daemon = False

    def do_ceph(self):
        return {"monitor": self.ADDRESSES[0], "keyring": self.admin_keyring(), "key": mds_key(self.admin_keyring()), "path": "/srv/files"}

    def test_forms(self):
        lvm = Lockd(self.tmp)
        self.addCleanup(lvm.stop)
        lvm.group("guests", locks="none")
        self.start_daemon(env=lvm.env)
        self.play("add-types", wrapper=self.wrapper)


if __name__ == "__main__":
    main(namespace=True)
