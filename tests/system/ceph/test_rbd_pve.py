#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""RBD storages on Proxmox VE's own Ceph cluster, whose guests look for the key in two files."""
import base64
import json
import os
import re
import struct
from pathlib import Path

from tests.lib.base.harness import main, needs_program, wait_until
from tests.lib.proxmox.pvecheck import put
from tests.lib.storage.ceph import CephTest, ceph


@needs_program("qemu-img")
class OwnCluster(CephTest):
    def setUp(self):
        super().setUp()
        self.pve = Path(self.d.root, "etc/pve")
        self.priv = self.pve / "priv"
        self.priv.mkdir(exist_ok=True)
        (self.priv / "ceph.client.admin.keyring").write_text(self.admin_keyring())
        conf = re.sub(r"keyring = .*\n", "", Path(ceph.host_conf(self.lab)).read_text("utf-8"))
        (self.pve / "ceph.conf").write_text(conf + f"keyring = {self.priv}/$cluster.$name.keyring\n")

    def assert_guests_can_log_in(self, storage, user):
        """Proxmox VE gives QEMU only the user and ceph.conf, and gives its own commands the storage's keyring."""
        config = self.d.get("/storage/" + storage)
        self.assertEqual(config.get("username", "admin"), user)
        image = self.d.alloc(storage, 100, "", "4M").split(":")[1]
        options = {"driver": "rbd", "pool": config["pool"], "image": image, "conf": f"{self.pve}/ceph.conf", "user": user}
        self.inside("qemu-img", "info", "json:" + json.dumps({"driver": "raw", "file": options}))
        self.assertIn(self.mon("auth get", entity="client." + user)[0]["key"], (self.priv / f"ceph/{storage}.keyring").read_text())

    def test_a_new_pool_and_an_existing_one_use_the_administrator(self):
        self.d.pvesm("ceph", "pool", "add", "vms", "--add_storages", "1", timeout=120)
        self.assert_guests_can_log_in("vms", "admin")
        self.d.pvesm("add", "rbd", "old", "--pool", "rbd")
        self.assert_guests_can_log_in("old", "admin")
        self.d.pvesm("remove", "old")
        self.assertEqual(os.listdir(self.priv / "ceph"), ["vms.keyring"])

    def test_storages_of_0_4_get_the_keyring_that_they_lack(self):
        self.d.pvesm("ceph", "pool", "add", "own", "--add_storages", "1", "--client", "own", timeout=120)
        self.assert_guests_can_log_in("own", "own")
        self.d.pvesm("add", "rbd", "plain", "--pool", "rbd")
        self.d.stop()
        files = self.priv / "ceph.client.own.keyring", self.priv / "ceph/plain.keyring"
        for path in files:
            path.unlink()
        self.d = self.start_daemon()
        wait_until(lambda: all(path.exists() for path in files), "both keyrings are written")
        self.assert_guests_can_log_in("own", "own")
        self.assert_guests_can_log_in("plain", "admin")

    def test_proxmox_gets_a_keyring_only_for_a_managed_storage(self):
        for storage in "watched", "ours":
            self.d.pvesm("add", "rbd", storage, "--pool", "rbd", "--disable", 1)
        self.d.stop()
        watched, ours = self.priv / "ceph/watched.keyring", self.priv / "ceph/ours.keyring"
        watched.unlink()
        ours.unlink()
        put(self.root, "/usr/sbin/qm")
        put(self.root, "/etc/pve/priv/storaged/managed/ours")
        self.d = self.start_daemon()
        wait_until(ours.exists, "the keyring of the managed storage, which comes last, is written")
        self.assertFalse(watched.exists())

    def test_a_new_key_reaches_the_guests(self):
        (self.priv / "ceph.client.kube.keyring").write_text(self.admin_keyring().replace("client.admin", "client.kube"))
        keyring = Path(self.tmp, "kube.keyring")
        keyring.write_text(self.new_key("kube", mon="profile rbd", osd="profile rbd"), "utf-8")
        self.d.pvesm("add", "rbd", "kube", "--pool", "rbd")
        self.d.pvesm("set", "kube", "--username", "kube", "--keyring", str(keyring))
        self.assert_guests_can_log_in("kube", "kube")

    def test_the_login_of_qemu_is_tried(self):
        """storaged has the storage's keyring, but ceph.conf does not lead QEMU to the user's."""
        conf, keyring = self.pve / "ceph.conf", self.priv / "ceph.client.admin.keyring"
        right = conf.read_text()
        conf.write_text(right.replace("$cluster.$name", "missing"))
        words = "Proxmox VE's QEMU can't log in"
        self.assertIn(words, self.d.pvesm("add", "rbd", "kube", "--pool", "rbd", "--keyring", str(keyring)).err)
        self.assertIn(words, self.d.pvesm("set", "kube", "--username", "admin").err)
        wait_until(lambda: self.d.status("kube")["active"], "the storage is active")
        self.assertIn(words, self.d.pvesm("doctor", check=False).out)
        conf.write_text(right)
        self.assertEqual(self.d.pvesm("set", "kube", "--username", "admin").err, "")
        self.assertNotIn("GUEST_LOGIN_FAILS", self.d.pvesm("health", "kube", check=False).out)

    def test_a_login_that_fails_replaces_none(self):
        self.d.pvesm("add", "rbd", "kube", "--pool", "rbd")
        self.cli_refused(self.d.pvesm("set", "kube", "--username", "nobody", check=False), text="nothing was changed")
        key = base64.b64encode(struct.pack("<H8xH32x", 9, 32)).decode()
        keyring = Path(self.tmp, "future.keyring")
        keyring.write_text(f"[client.admin]\n\tkey = {key}\n", "utf-8")
        self.cli_refused(self.d.pvesm("set", "kube", "--keyring", str(keyring), check=False), text="does not know the key type 9")
        self.assert_guests_can_log_in("kube", "admin")


if __name__ == "__main__":
    main()
