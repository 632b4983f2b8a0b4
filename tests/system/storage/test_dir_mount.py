#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A directory on a mount of its own gets the settings that keep its volumes safe."""
import os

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

    def test_proxmox_is_told_of_the_mount(self):
        with tmpfs(self.tmp + "/disk", "8m") as mount:
            answer = self.d.post("/storage/disk/announce", type="dir", path=mount)
        self.assertEqual((answer["is_mountpoint"], answer["shared"]), (mount, 0))
        self.assertIsNone(self.d.post("/storage/root/announce", type="dir", path=self.tmp))


if __name__ == "__main__":
    main()
