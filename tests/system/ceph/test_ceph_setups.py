#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A running guest on a Ceph cluster as sites have it: three monitors, three OSDs, and Proxmox VE's own ceph.conf."""
import re
import unittest
from pathlib import Path

from tests.lib.api import openapi
from tests.lib.base.harness import main, wait_until
from tests.lib.guests.libvirtd import has_libvirt
from tests.lib.guests.libvirtguest import WithLibvirt
from tests.lib.storage.ceph import CephTest, ceph

CEPH = "/nodes/localhost/ceph"


@unittest.skipUnless(has_libvirt(), "needs root, libvirtd, virsh and qemu-system-x86_64")
class Site(WithLibvirt, CephTest):
    CEPH = {"mons": 3, "osds": 3, "store": "bluestore"}

    def setUp(self) -> None:
        super().setUp()
        openapi.watch(self.d)
        pve = Path(self.d.root, "etc/pve")
        (pve / "priv").mkdir(exist_ok=True)
        (pve / "priv/ceph.client.admin.keyring").write_text(self.admin_keyring())
        conf = re.sub(r"keyring = .*\n", "", Path(ceph.host_conf(self.lab)).read_text("utf-8"))
        (pve / "ceph.conf").write_text(conf + f"keyring = {pve}/priv/$cluster.$name.keyring\n")

    def add_pool(self, name: str, *options: str) -> None:
        self.d.pvesm("ceph", "pool", "add", name, "--add_storages", "1", *options, timeout=180)

    def wait_check(self, code: str, storage: str) -> None:
        wait_until(lambda: any(row["code"] == code and storage in row["storages"] for row in self.d.get(CEPH + "/health")["checks"]),
                   f"{code} is reported for {storage}", 120, 0.5)

    def test_one_cluster_is_known_under_any_of_its_monitors(self) -> None:
        pool = self.add_rbd("first", monhost=self.ADDRESSES[0])
        self.add_rbd("second", "rbd", self.new_key("small", mon="profile rbd", osd="profile rbd"), self.ADDRESSES[1], username="small")
        self.assertEqual(self.d.get(CEPH + "/clusters"),
                         [{"fsid": self.mon("fsid")["fsid"], "own": 1, "enabled": 1, "admin": 1, "storages": ["first", "second"]}])
        elsewhere = ("--monhost", self.ADDRESSES[2], "--keyring", self.lab.share + "/ceph/keyring")
        self.assertIn("used by storage first", self.d.pvesm("ceph", "pool", "remove", pool, *elsewhere, check=False).err)
        self.d.pvesm("ceph", "pool", "remove", pool, "--storage", "first", "--remove_storages")
        self.assertNotIn(pool, str(self.mon("osd lspools")))
        self.assertEqual(self.d.get(CEPH + "/clusters")[0]["storages"], ["second"])

    def test_a_guest_moves_through_an_erasure_coded_pool(self) -> None:
        self.add_pool("ec", "--erasure-coding", "k=2,m=1,failure-domain=osd")
        volid = self.move(self.boot(self.volid), "ec", delete=1)
        self.domain_runs_on(volid)
        refusal = self.d.pvesm("ceph", "pool", "remove", "ec-data", "--remove_storages", check=False).err
        self.assertIn("data of images", refusal)
        self.assertEqual(self.d.volids("ec"), [volid])
        volid = self.move(volid, "two", delete=1)
        self.domain_runs_on(volid)
        self.power_off(volid)

    def test_a_guest_runs_and_moves_while_an_osd_and_a_monitor_are_down(self) -> None:
        self.add_pool("vms", "--size", "3", "--min_size", "2")
        volid = self.move(self.boot(self.volid), "vms", delete=1)
        ceph.osd_kill(self.lab, 2)
        ceph.mon_kill(self.lab, "c")
        try:
            self.wait_check("OSD_DOWN", "vms")
            self.wait_check("MON_DOWN", "vms")
            self.domain_runs_on(volid)
            volid = self.move(volid, "two", delete=1)
        finally:
            ceph.mon_start(self.lab, "c")
            ceph.osd_start(self.lab, 2)
            ceph.wait_checks(self.lab, lacks=["OSD_DOWN", "MON_DOWN"], timeout=120)
        self.domain_runs_on(volid)
        self.power_off(volid)

    def test_a_guest_loses_no_write_when_the_monitors_lose_their_quorum(self) -> None:
        self.add_pool("kept")
        volid = self.move(self.boot(self.volid), "kept", delete=1)
        known = self.d.get(CEPH + "/clusters")
        for name in "bc":
            ceph.mon_kill(self.lab, name)
        try:
            ceph.wait_quorum(self.lab, "", 60)
            wait_until(lambda: "no quorum" in self.d.status("kept").get("reason", ""), "the storage tells the cause", 60, 0.2)
            self.guest.writes()  # a client that is connected needs no monitor
            self.assertNotEqual(self.d.pvesm("move", volid, "two", "--delete", check=False, timeout=120).rc, 0)
            self.assertEqual(self.d.get(CEPH + "/clusters"), known)
        finally:
            for name in "bc":
                ceph.mon_start(self.lab, name)
            ceph.wait_quorum(self.lab, "abc", 60)
        wait_until(lambda: self.d.status("kept")["active"], "the storage is back", 120, 0.2)
        self.domain_runs_on(volid)
        self.power_off(volid)


if __name__ == "__main__":
    main(namespace=True)
