#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The core runs without any module."""
import os
import shutil

from tests.lib.base.harness import BUILD, DaemonTest, main


class CoreAlone(DaemonTest):
    def setUp(self):
        super().setUp()
        self.d.stop()
        programs = os.path.join(self.tmp, "core")
        os.mkdir(programs)
        shutil.copy(f"{BUILD}/storaged-core-alone", f"{programs}/storaged")
        for name in ("storaged-worker", "storaged-login", "plugins", "pvesm"):
            os.symlink(os.path.abspath(f"{BUILD}/{name}"), f"{programs}/{name}")
        self.start_daemon(build=programs)

    def test_it_serves_storages_and_volumes(self):
        self.d.add_dir("st", content="images")
        volume = "st:100/vm-100-disk-0.qcow2"
        self.d.pvesm("alloc", "st", "100", "", "4M", "--format", "qcow2")
        self.d.pvesm("snapshot", "add", volume, "one")
        self.assertIn("one", self.d.pvesm("snapshot", "list", volume).out)
        self.assertEqual([row["volid"] for row in self.d.content("st", details="guest")], [volume])
        self.d.pvesm("free", volume)
        self.assertEqual(self.d.content("st"), [])
        self.d.pvesm("remove", "st")

    def test_it_has_no_route_of_a_module(self):
        paths = {route["path"] for route in self.d.get("/schema")["routes"]}
        self.assertIn("/storage", paths)
        self.assertEqual(paths & {"/cluster/doctor", "/cluster/fence", "/nodes/{node}/guests"}, set())


if __name__ == "__main__":
    main()
