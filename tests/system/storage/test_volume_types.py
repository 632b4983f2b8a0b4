#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The content types, keys and parameters that came with Proxmox VE 9.3."""
import os
from pathlib import Path

from tests.lib.base.harness import DaemonTest, main


class VolumeTypes(DaemonTest):
    def test_content_is_stored_as_proxmox_ve_does(self):
        self.d.add_dir("st", content="vm-vol,iso")
        for given, stored in (("vm-state,ct-vol", "ct-vol,vm-state"), ("vm-vol,images,ct-vol", "ct-vol,images")):
            self.d.pvesm("set", "st", "--content", given)
            self.assertIn(f"\tcontent {stored}\n", Path(self.root, "etc/pve/storage.cfg").read_text("utf-8"))
            self.assertEqual(self.d.get("/storage/st")["content"], stored)
        self.assertIn("0 warnings", self.d.pvesm("config", "check").out)

    def test_status_filters_by_volume_type(self):
        for name, content in (("all", "images"), ("disks", "vm-vol"), ("states", "vm-state"), ("cts", "ct-vol")):
            self.d.add_dir(name, content=content)
        for content, wanted in (("images", "all disks states"), ("vm-vol", "all disks"), ("vm-state", "all states"),
                                ("ct-vol", "cts"), ("rootdir", "cts")):
            found = {row["storage"] for row in self.d.get("/nodes/localhost/storage", content=content)}
            self.assertEqual(found - {"local"}, set(wanted.split()), content)

    def test_lists_have_the_type_and_filter_by_it(self):
        self.d.add_dir("st", content="vm-vol,ct-vol,iso")
        self.d.pvesm("alloc", "st", "100", "vm-100-disk-0.raw", "1M")
        self.d.pvesm("alloc", "st", "100", "vm-100-state-s1.raw", "1M")
        os.makedirs(self.d.path("st:300/subvol-300-disk-0.subvol"))
        Path(self.d.path("st:iso/a.iso")).touch()
        types = {"st:100/vm-100-disk-0.raw": "vm-vol", "st:100/vm-100-state-s1.raw": "vm-state",
                 "st:300/subvol-300-disk-0.subvol": "ct-vol", "st:iso/a.iso": "iso"}
        self.assertEqual({row["volid"]: row["vtype"] for row in self.d.get("/nodes/localhost/storage/st/content")}, types)
        for content in ("vm-vol", "vm-state", "ct-vol", "iso,vm-state"):
            rows = self.d.get("/nodes/localhost/storage/st/content", content=content)
            self.assertEqual(sorted(row["vtype"] for row in rows), content.split(","))

    def test_a_disk_is_not_moved_to_a_storage_for_states(self):
        self.d.add_dir("st", content="vm-vol")
        self.d.add_dir("states", content="vm-state")
        self.d.pvesm("alloc", "st", "100", "vm-100-disk-0.raw", "1M")
        said = self.d.pvesm("move", "st:100/vm-100-disk-0.raw", "states", check=False)
        self.assertIn("does not hold content 'vm-vol'", said.err + said.out)


class Keys(DaemonTest):
    def test_a_change_may_name_the_type_and_a_removal_the_digest(self):
        self.d.add_dir("st", content="iso")
        stale = self.d.get("/storage/st")["digest"]
        self.d.pvesm("set", "st", "--type", "dir", "--content", "images")
        self.cli_refused(self.d.pvesm("set", "st", "--type", "nfs", check=False), text="is of type 'dir', not 'nfs'")
        self.cli_refused(self.d.pvesm("remove", "st", "--digest", stale, check=False), text="detected modified configuration")
        self.d.pvesm("remove", "st", "--digest", self.d.get("/storage/st")["digest"])
        self.assertEqual(self.d.request("GET", "/storage/st").status, 404)

    def test_nvmeof_is_checked_as_in_proxmox_ve(self):
        def add(name, portals="127.0.0.1,[::1]:4421", nqn="nqn.2026-11.example:a"):
            return self.d.pvesm("add", "nvmeof", name, "--subsysnqn", nqn, "--portals", portals, "--fast-io-fail-tmo=-1",
                                "--content", "vm-vol", "--disable", 1, check=False)

        self.cli_refused(add("fabric", portals="localhost"), text="use its IP address")
        self.assertEqual(add("fabric").err, "")
        self.assertEqual(self.d.get("/storage/fabric")["fast-io-fail-tmo"], -1)
        self.cli_refused(add("second"), text="storage 'fabric' already uses this subsystem")
        old = Path(self.root, "usr/share/perl5/PVE/Storage/Plugin.pm")
        old.parent.mkdir(parents=True)
        old.touch()
        self.cli_refused(add("second", nqn="nqn.2026-11.example:b"), text="does not know the type 'nvmeof'")

    def test_an_unknown_key_beside_proxmox_ve_counts_only_if_managed(self):
        self.d.stop()
        for name in ("usr/bin/pveversion", "etc/pve/priv/storaged/managed/ours"):
            Path(self.root, name).parent.mkdir(parents=True, exist_ok=True)
            Path(self.root, name).touch()
        text = "".join(f"dir: {name}\n\tpath /{name}\n\tdisable\n\tlater-key 1\n\n" for name in ("ours", "theirs"))
        Path(self.root, "etc/pve/storage.cfg").write_text(text, "utf-8")
        self.d = self.start_daemon()
        self.assertIn("0 warnings", self.d.pvesm("config", "check").out)
        rows = [row for row in self.d.get("/nodes/localhost/doctor") if "later-key" in row["summary"]]
        self.assertEqual([(row["code"], row["object"]) for row in rows], [("UNKNOWN_PROPERTY", "ours")])


if __name__ == "__main__":
    main()
