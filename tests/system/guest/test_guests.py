#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Which guests a node has and which volumes they use, with real QEMU."""
import json
import os
import socket

from tests.lib.base.harness import DaemonTest, main, needs_program, run
from tests.lib.guests.qemuguest import QemuGuest, counts, write_conf


@needs_program("qemu-system-x86_64")
class Inventory(DaemonTest):
    def setUp(self):
        super().setUp()
        self.d.add_dir("st")
        self.volid = self.d.alloc("st", 100)
        self.path = self.d.path(self.volid)

    def guests(self):
        return {g["id"]: g for g in self.d.get("/nodes/localhost/guests")}

    def disks(self, guest):
        return {d["key"]: d["volume"] for d in self.guests()[guest]["disks"] if "volume" in d}

    def test_plain_qemu_is_found_by_its_disks_not_by_their_names(self):
        write_conf(self.d, 100, "name: other\n")
        guest = QemuGuest(self, self.d, "web", [self.path])
        counts(self.path)
        self.assertEqual({k: (g["owner"], g.get("state"), g["volumes"]) for k, g in self.guests().items()},
                         {"web": ("qemu", "running", [self.volid]), "100": ("qemu", None, [])})
        self.assertRegex(self.d.pvesm("guest", "list").out, rf"web +qemu +running +{self.volid}\n")
        guest.kill()
        self.assertEqual(list(self.guests()), ["100"])

    def test_a_process_is_joined_with_its_configuration(self):
        write_conf(self.d, 200, f"scsi3: {self.volid},size=1M\nunused0: st:200/vm-200-disk-1.raw\n[old]\nvmstate: st:200/vm-200-state-old.raw\n")
        QemuGuest(self, self.d, "web", [self.path], more=["-S"])
        self.assertEqual([(g["vmid"], g["running"], len(g["volumes"])) for g in self.guests().values()], [(200, 1, 3)])
        self.assertEqual(self.disks("200"), {"scsi3": self.volid})

    def test_a_disk_that_is_only_read_joins_no_configuration(self):
        own = self.d.alloc("st", 101)
        write_conf(self.d, 100, f"scsi0: {self.volid},ro=1\n")
        write_conf(self.d, 101, f"scsi0: {self.volid},ro=1\nscsi1: {own}\n")
        QemuGuest(self, self.d, "web", [self.d.path(own)], more=["-S", "-drive", f"if=virtio,format=raw,readonly=on,file={self.path}"])
        self.assertEqual({k: g["running"] for k, g in self.guests().items()}, {"100": 0, "101": 1})

    def test_links_filters_and_hot_plugged_disks_are_resolved(self):
        second = self.d.alloc("st", 100, format="qcow2")
        os.symlink(self.path, self.tmp + "/a,link")
        guest = QemuGuest(self, self.d, "web", [self.tmp + "/a,link"], more=["-S"])
        guest.qmp("blockdev-add", node_name="n", driver="raw", size=65536,
                  file={"driver": "qcow2", "file": {"driver": "file", "filename": self.d.path(second)}})
        guest.qmp("device_add", driver="virtio-blk", drive="n", id="late")
        self.assertEqual(self.disks("web"), {"drive-virtio0": self.volid, "late": second})

    def test_a_chain_whose_name_qemu_cuts_off_is_resolved_below_a_filter(self):
        top = self.d.alloc("st", 100, format="qcow2")
        guest = QemuGuest(self, self.d, "web", [self.path], more=["-S", "-object", "throttle-group,id=group"])
        node, layer = None, self.tmp + "/layer.qcow2"
        run("qemu-img", "create", "-f", "qcow2", layer, "1M")
        for path in [layer] * 60 + [self.d.path(top)]:
            node = {"driver": "qcow2", "backing": node, "file": {"driver": "file", "filename": path}}
        guest.qmp("blockdev-add", node_name="n", driver="throttle", throttle_group="group", file=node)
        guest.qmp("device_add", driver="virtio-blk", drive="n", id="deep")
        self.assertTrue(guest.qmp("query-block")[-1]["inserted"]["file"].endswith("..."))
        self.assertEqual(self.disks("web"), {"drive-virtio0": self.volid, "deep": top})

    def test_a_guest_without_a_monitor_still_shows_its_volumes(self):
        QemuGuest(self, self.d, "mute", [self.path], more=["-S"], monitor=False)
        guest = self.guests()["mute"]
        self.assertEqual(guest["volumes"], [self.volid])
        self.assertIn("no QMP socket", guest["problem"])

    def test_a_socket_that_another_guest_has_taken_is_not_believed(self):
        first = QemuGuest(self, self.d, "first", [self.path], more=["-S"])
        QemuGuest(self, self.d, "second", [], more=["-S", "-qmp-pretty", f"unix:{first.socket},server=on,wait=off"], monitor=False)
        guests = self.guests()
        self.assertIn("belongs to process", guests["first"]["problem"])
        self.assertEqual(guests["second"]["state"], "prelaunch", json.dumps(guests))

    def test_a_container_runs_while_its_command_socket_exists(self):
        write_conf(self.d, 100, f"rootfs: {self.volid}\n", kind="lxc")
        self.assertEqual(self.guests()["100"]["running"], 0)
        with socket.socket(socket.AF_UNIX) as s:
            s.bind(f"\0{self.root}/var/lib/lxc/100/command")
            self.assertEqual(self.guests()["100"]["running"], 1)
            s.listen()
            client = self.enterContext(socket.socket(socket.AF_UNIX))
            client.connect(s.getsockname())
            self.enterContext(s.accept()[0])
            self.assertEqual(self.guests()["100"]["running"], 1)
        self.assertEqual(self.guests()["100"]["running"], 0, "the connection of `pct stop` is still there")


if __name__ == "__main__":
    main()
