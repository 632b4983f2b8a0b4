#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: upgrades
"""A plugin that was compiled for the previous release works in today's daemon. That release's own plugins are the examples."""
import json
import os
from pathlib import Path

from tests.lib.base.harness import BUILD, REPO, DaemonTest, MiB, main, qemu_img_info, run
from tests.lib.releases.release import previous_release, too_old_release

VOLUME = "old:100/vm-100-disk-0.qcow2"


class OldPlugins(DaemonTest):
    wants_daemon = False

    def test_life_of_a_volume(self):
        plugins = previous_release() + "/plugins"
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

    def test_contract(self):
        for contract in sorted(Path(REPO).glob("plugins/*/contract.json")):
            with self.subTest(contract.parent.name):
                plugin = f"plugins/{contract.parent.name}.so"
                r = run("env", f"STORAGED_WORKER={BUILD}/storaged-worker", f"PLUGIN={previous_release(plugin)}/{plugin}", f"CONTRACT={contract}",
                        f"{BUILD}/tests/contract/test-contract", check=False, timeout=300)
                self.assertEqual(r.rc, 0, r.out + r.err)
                self.assertIn("PASSED", r.out + r.err)

    def test_an_older_plugin_is_told_to_rebuild(self):
        r = run(f"{BUILD}/storaged-worker", "--describe", too_old_release() + "/plugins/dir.so", check=False)
        self.assertNotEqual(r.rc, 0)
        self.assertIn("rebuild it with this release's headers", r.err)


if __name__ == "__main__":
    main()
