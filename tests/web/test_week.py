#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""An administrator's week in the browser: three nodes with Corosync, clusterfs, watchdogs and libvirt."""
import os
from pathlib import Path

from tests.lib.base.harness import MiB, main, needs_program, qemu_reads, qemu_write
from tests.lib.guests.qemuguest import numbers
from tests.lib.ha.bmc import ADDRESS, PASSWORD, Bmc
from tests.lib.ha.halibvirt import LibvirtCase
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene, fill


@needs_browser
@needs_program("fence_ipmilan")
@needs_program("ipmi_sim")
class Week(Scene, Bmc, LibvirtCase):
    arguments = WEB_ARGS
    fencing, watchdog_s, fence_delay_s = "manual", 20, 18

    def do_wait_writes(self, *names):
        self.wait(lambda: [n.name in names for n in self.running("web")] == [True], f"web runs on one of {names}")
        before = numbers(self.disk)  # after a restart it counts from zero
        self.wait(lambda: numbers(self.disk) != before, "web writes to its disk")

    def do_power_off(self, number):
        self.nodes[number - 1].lose_power()

    def do_define_wiki(self):
        self.floppy = self.d.path(self.d.alloc("shared", 400, size="1440K"))
        self.define(self.n3, "wiki", self.d.path(self.d.alloc("shared", 400, size="1M")))
        for kind in "domains", "definitions":
            folder = Path(self.n1.pve, "priv/storaged", kind)
            self.wait(lambda folder=folder: any("wiki" in path.read_text() for path in folder.glob("*.json")), "wiki is published")

    def do_power_on(self, number):
        self.nodes[number - 1].power_on()

    def do_wait_idle(self):
        self.wait(lambda: all("endtime" in task for task in self.d.get("/cluster/tasks")), "no task runs")

    def do_check_drained(self):
        moved = "shared:300/vm-300-disk-0.qcow2"
        self.assertTrue(qemu_reads(self.d.path(moved), 7, 0, 8 * MiB, "qcow2"))
        self.assertIn("monday", self.d.pvesm("snapshot", "list", moved).out)
        self.assertEqual(os.path.getsize(self.d.path("media:iso/tools.iso")), 3 * MiB)
        self.assertEqual([path for path in Path(self.tmp, "old").rglob("*") if path.suffix in (".iso", ".qcow2")], [])

    def do_start_bmc(self):
        self.start_bmc()
        return {"Address": ADDRESS, "Port": "9623", "User name": "admin", "Password": PASSWORD}

    def test_week(self):
        self.d = self.n1.d
        self.d.put("/cluster/monitor", delay=0, interval=10)
        self.d.add_dir("old", self.tmp + "/old", shared=1, content="images,iso")
        self.d.add_dir("media", self.tmp + "/media", shared=1, content="iso")
        self.d.add_dir("scratch", nodes="n1", content="images")
        fill(self.tmp + "/old/template/iso/tools.iso", "3M")
        qemu_write(self.d.path(self.d.alloc("old", 300, size="32M", format="qcow2")), 7, 0, 8 * MiB, "qcow2")
        self.floppy = self.d.path(self.d.alloc("shared", 200, size="1440K"))
        self.define(self.n1, "build", self.d.path(self.d.alloc("scratch", 200, size="1M")))
        self.n1.virsh("start", "web")
        self.play("week", wrapper=("ip", "netns", "exec", self.n1.netns))


if __name__ == "__main__":
    main(namespace=True)
