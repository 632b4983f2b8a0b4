#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A plugin that was compiled for an earlier release works in today's daemon. Each release's own `dir` plugin is the example."""
import json
import os
from pathlib import Path

from tests.lib.base.harness import DaemonTest, MiB, main, qemu_img_info, run
from tests.lib.releases.release import release

VOLUME = "old:100/vm-100-disk-0.qcow2"


class OldPlugins(DaemonTest):
    wants_daemon = False

    def check_life_of_a_volume(self, name):
        plugins = release(name) + "/plugins"
        pvesm = self.start_daemon(args=["--plugin-dir", plugins]).pvesm
        self.d.add_dir("old", content="images")

        pvesm("alloc", "old", "100", "vm-100-disk-0.qcow2", "8M")
        self.assertIn(f"{plugins}/dir.so", self.files_mapped_by_workers())
        path = pvesm("path", VOLUME).out.strip()
        pvesm("activate", VOLUME)
        run("qemu-io", "-f", "qcow2", "-c", "write -P 1 0 1M", path)
        pvesm("deactivate", VOLUME)

        pvesm("snapshot", "add", VOLUME, "before")
        run("qemu-io", "-f", "qcow2", "-c", "write -P 2 0 1M", path)
        pvesm("snapshot", "rollback", VOLUME, "before")
        run("qemu-io", "-f", "qcow2", "-c", "read -P 1 0 1M", path)
        pvesm("snapshot", "remove", VOLUME, "before")

        pvesm("resize", VOLUME, "12M")
        self.assertEqual(qemu_img_info(path)["virtual-size"], 12 * MiB)
        rows = json.loads(pvesm("list", "old", "--output-format", "json").out)
        self.assertEqual([(row["volid"], row["size"]) for row in rows], [(VOLUME, 12 * MiB)])

        pvesm("free", VOLUME)
        self.assertFalse(os.path.exists(path))

    def files_mapped_by_workers(self):
        return "".join(Path(f"/proc/{pid}/maps").read_text(encoding="utf-8") for pid in self.d.workers())

    def test_plugin_of_0_1_0(self):
        self.check_life_of_a_volume("0.1.0")

    def test_plugin_of_0_2_0(self):
        self.check_life_of_a_volume("0.2.0")

    def test_plugin_of_0_3_0(self):
        self.check_life_of_a_volume("0.3.0")

    def test_plugin_of_0_4_0(self):
        self.check_life_of_a_volume("0.4.0")

    def test_plugin_of_0_5_0(self):
        self.check_life_of_a_volume("0.5.0")


if __name__ == "__main__":
    main()
