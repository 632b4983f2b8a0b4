#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The Add forms for Ceph and LVM, with a real Ceph cluster and a volume group on a loop device."""
from tests.lib.base.harness import main, needs_root
from tests.lib.storage.ceph import CephFsTest, mds_key
from tests.lib.storage.lockd import Lockd
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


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
