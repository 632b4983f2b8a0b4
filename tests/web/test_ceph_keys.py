#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Ceph's keys, pools and outages in the browser, on a real cluster that several storages reach in different ways."""
import re
from pathlib import Path

from tests.lib.base.harness import MiB, main, wait_until
from tests.lib.guests.qemuguest import write_conf
from tests.lib.storage.ceph import CephFsTest, ceph, mds_key
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class CephKeys(Scene, CephFsTest):
    POOLS = ("vm",)
    daemon_args = WEB_ARGS

    def do_keys(self) -> dict[str, str]:
        other = self.new_key("other", mon="profile rbd", osd="profile rbd")
        return {"monitor": self.ADDRESSES[0], "admin": mds_key(self.admin_keyring()), "other": mds_key(other)}

    def do_mon(self, prefix: str, params: dict[str, object] | None = None) -> object:
        return self.mon(prefix, **(params or {}))

    def do_add_limited_cephfs(self) -> None:
        key = self.new_key("files", mon="allow r", mds="allow rw", osd="allow rw tag cephfs data=cephfs")
        self.add_cephfs(secret=mds_key(key) + "\n", username="files")

    def do_add_admin_rbd(self) -> None:
        """It spells the monitor's address in another way."""
        self.add_rbd("kube", "vm", monhost=self.ADDRESSES[0] + ":6789")

    def do_add_untagged_pool(self) -> None:
        self.mon("osd pool create", pool="old")
        self.python("io('old').write_full('rbd_data.1.0', b'x')")
        ceph.wait_checks(self.lab, has=["POOL_APP_NOT_ENABLED"], timeout=120)

    def do_add_own_cluster(self) -> None:
        """Sets the cluster up as Proxmox VE does."""
        pve = Path(self.d.root, "etc/pve")
        (pve / "priv/ceph.client.admin.keyring").write_text(self.admin_keyring())
        conf = re.sub(r"keyring = .*\n", "", Path(ceph.host_conf(self.lab)).read_text("utf-8"))
        (pve / "ceph.conf").write_text(conf + f"keyring = {pve}/priv/$cluster.$name.keyring\n")

    def do_add_stopped_guest(self) -> None:
        write_conf(self.d, 100, f"scsi0: {self.d.alloc('kube', 100)}\n")

    def do_fill(self, pool: str) -> None:
        self.python("io(sys.argv[1]).write_full('filler', bytes(int(sys.argv[2])))", pool, 24 * MiB)

    def do_pause_monitor(self) -> None:
        ceph.mon_stop(self.lab, "a")
        self.addCleanup(ceph.mon_resume, self.lab, "a")

    def do_resume_monitor(self) -> None:
        """No answer of the storage may speak of a crash, and an active storage lists its volumes at once."""
        def is_back() -> bool:
            is_active = self.d.status("kube")["active"]
            answer = self.d.request("GET", self.d.at("kube", "/content"))
            self.assertNotIn("crashing", repr(answer))
            return is_active and answer.status == 200
        ceph.mon_resume(self.lab, "a")
        wait_until(is_back, "kube works again", 120, 0.5)

    def test_pages(self) -> None:
        self.play("ceph-keys", wrapper=self.wrapper)


if __name__ == "__main__":
    main(namespace=True)
