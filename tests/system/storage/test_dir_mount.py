#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A directory on a mount of its own gets the settings that keep its volumes safe."""
import os
from pathlib import Path

from tests.lib.base.harness import DaemonTest, main, needs_root, tmpfs, wait_until


@needs_root()
class OwnMount(DaemonTest):
    def codes(self):
        return [row["code"] for row in self.d.get("/nodes/localhost/doctor")]

    def test_a_new_storage_needs_its_mount(self):
        with tmpfs(self.tmp + "/disk", "8m") as mount:
            self.d.pvesm("add", "dir", "disk", "--path", mount + "/a/b")
            self.d.pvesm("add", "dir", "free", "--path", mount + "/c", "--is_mountpoint", "no")
            self.d.pvesm("add", "dir", "root", "--path", self.tmp + "/plain")
            self.assertEqual([self.d.get("/storage/" + s).get("is_mountpoint") for s in ("disk", "free", "root")], [mount, "no", None])
            self.assertNotIn("shared", self.d.get("/storage/disk"))
            self.assertNotIn("MOUNT_NOT_CHECKED", self.codes())
            self.d.pvesm("remove", "free")
        self.cli_refused(self.d.pvesm("alloc", "disk", 100, "", "1M", check=False), text="not a mount point")
        self.assertEqual(os.listdir(mount), [])

    def test_doctor_names_an_existing_storage(self):
        with tmpfs(self.tmp + "/disk", "8m") as mount:
            self.write_config(f"dir: old\n\tpath {mount}\n\tcontent images\n")
            self.d.settled("old", "active")
            self.assertIn(f"pvesm set old --is_mountpoint '{mount}'", self.d.pvesm("doctor", check=False).out)
            self.d.pvesm("set", "old", "--is_mountpoint", mount)
            wait_until(lambda: "MOUNT_NOT_CHECKED" not in self.codes(), "the finding is gone")

    def test_local_on_a_mount_is_no_problem(self):
        with tmpfs(self.d.root + "/var/lib/vz", "8m"):
            self.d.alloc("local", 100)
            self.assertNotIn("MOUNT_NOT_CHECKED", self.codes())

    def test_local_needs_the_mount_that_fstab_has(self):
        fstab, path = Path(self.d.root, "etc/fstab"), self.d.root + "/var/lib/vz"
        fstab.write_text("/dev/pve/data /var/lib/vz/ ext4 defaults,nofail 0 2\n", "utf-8")
        self.cli_refused(self.d.pvesm("alloc", "local", 100, "", "1M", check=False), text="which is not mounted: mount it")
        self.assertFalse(os.path.exists(path + "/images/100"))
        with tmpfs(path, "8m"):
            self.d.settled("local", "active")
            self.d.alloc("local", 100)
        fstab.write_text("#/dev/a /var/lib/vz ext4 defaults\n/dev/b /var/lib/vz ext4 noauto\n/dev/c /var/lib/vz2 ext4 defaults\n", "utf-8")
        self.d.settled("local", "active")
        self.d.alloc("local", 100)

    def test_proxmox_is_told_of_the_mount(self):
        with tmpfs(self.tmp + "/disk", "8m") as mount:
            answer = self.d.post("/storage/disk/announce", type="dir", path=mount)
        self.assertEqual((answer["is_mountpoint"], answer["shared"]), (mount, 0))
        self.assertIsNone(self.d.post("/storage/root/announce", type="dir", path=self.tmp))


if __name__ == "__main__":
    main()
