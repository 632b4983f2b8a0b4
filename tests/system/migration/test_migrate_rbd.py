#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A libvirt guest with a disk on a real Ceph cluster migrates between two nodes."""
from pathlib import Path

from tests.lib.base.harness import main, needs_program, wait_until
from tests.lib.guests.migrating import Migrating
from tests.lib.storage.ceph import MONITOR, ceph, start_beside_nodes


@needs_program("mmdebstrap")
class Rbd(Migrating):
    def login(self, user):
        command = {"prefix": "auth get-or-create", "entity": "client." + user, "caps": ["mon", "profile rbd", "osd", "profile rbd"]}
        Path(self.tmp, user).write_text(ceph.command(self.ceph, command)[0][0]["key"], "ascii")
        return "--username", user, "--keyring", f"{self.tmp}/{user}"

    def test_the_target_gets_the_new_user(self):
        """The target has never had the old user's key."""
        self.ceph = start_beside_nodes(self)
        self.n1.d.pvesm("add", "rbd", "kube", "--monhost", MONITOR, *self.login("old"))
        self.add_guest()
        disk = Path(self.tmp, "disk.xml")
        disk.write_text(self.n1.d.pvesm("guest", "disk-xml", self.n1.d.alloc("kube", 100), "--target", "vdb").out, "ascii")
        self.virsh(self.n1, "attach-device", "web", str(disk), "--config")
        self.virsh(self.n1, "start", "web")
        self.n1.d.pvesm("set", "kube", *self.login("new"))
        wait_until(lambda: "storaged-kube@new" in self.virsh(self.n1, "dumpxml", "--inactive", "web").out, "the new definition", 60, 0.5)
        self.n1.d.pvesm("guest", "migrate", "web", "n2", "--online", timeout=300)
        self.assert_runs_on(self.n2)
        self.assertIn("username='new'", self.virsh(self.n2, "dumpxml", "web").out)


if __name__ == "__main__":
    main(namespace=True)
