#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""The helpers size the L2 cache of a real QEMU, and change nothing else (decision 0112). lab_thin_tuning.py tests when they are called."""
import concurrent.futures
import itertools
import json
import os
import pathlib
import unittest

from tests.lib.base.harness import DaemonTest, GiB, main, needs_root, run, wait_until
from tests.lib.guests.libvirtd import Libvirtd, has_libvirt
from tests.lib.guests.virtioguest import LoopDevice, VirtioGuest, call_helper, thin_layout

SIZE = 300 * GiB
LARGE, LARGE_TABLE = 1100 * GiB, 256 << 10  # a disk with large clusters, and the size of its clusters and tables
FULL, PARTIAL = 128 << 10, 4 << 10  # QEMU loads whole tables only into a cache that has room for all of them


class TuningCase(DaemonTest):
    def setUp(self):
        super().setUp()
        self.gibs = itertools.count(100, 4)  # each lies in another table

    def disk(self, backing=None, size=SIZE):
        device = LoopDevice(self.tmp, 2 * GiB)
        self.addCleanup(device.close)
        device.format_thin(size, backing)
        return device

    def huge_disk(self):
        """Its tables fit into the memory limit only because its clusters are large. It begins without them."""
        device = LoopDevice(self.tmp, GiB)
        self.addCleanup(device.close)
        device.format_thin(40 << 40)
        return device

    def loaded(self, read, *devices):
        """The bytes that QEMU loads from each device when it needs a table for the first time."""
        before = [device.counters()[1] for device in devices]
        read(next(self.gibs) * GiB + FULL)
        return [device.counters()[1] - then for device, then in zip(devices, before)]


def proxmox_layer(device, name, **more):
    common = {"cache": {"direct": True, "no-flush": False}, "discard": "unmap", "detect-zeroes": "unmap", "read-only": False}
    file = {"driver": "host_device", "node-name": "e" + name, "filename": device.path, "aio": "native", **common}
    return {"driver": "qcow2", "node-name": "f" + name, "file": file, **common, **more}


def proxmox_filter(child):
    return {"driver": "throttle", "node-name": "top", "throttle-group": "group", "file": child}


@needs_root()
class Qemu(TuningCase):
    wants_daemon = False

    def guest(self, *options):
        guest = VirtioGuest(self.tmp, ("-object", "iothread,id=thread", *options), ",iothread=thread")
        self.addCleanup(guest.close)
        return guest

    def with_drive(self, device, options="", *more):
        return self.guest("-drive", f"if=none,id=top,format=qcow2,cache=none,file={device.path}{options}", *more)

    def like_proxmox(self, top, base):
        chain = proxmox_layer(top, "top", backing=proxmox_layer(base, "base"))
        return self.guest("-object", "throttle-group,id=group", "-blockdev", json.dumps(proxmox_filter(chain)))

    def caches(self, guest, *devices):
        return self.loaded(lambda offset: guest.load("read", [offset]), *devices)

    def test_each_table_of_a_chain_is_read_once_and_no_setting_changes(self):
        base = self.disk()
        top = self.disk(base)
        guest = self.with_drive(top, ",discard=unmap,detect-zeroes=unmap,aio=native")
        guest.qmp("block-dirty-bitmap-add", node="top", name="backup", persistent=True)
        guest.qmp("block-set-write-threshold", node_name=guest.qmp("query-blockstats")[0]["parent"]["node-name"], write_threshold=GiB)
        guest.load("write", [4096])
        settings = guest.qmp("query-named-block-nodes"), guest.qmp("query-block")
        self.assertEqual(self.caches(guest, top, base), [PARTIAL] * 2)
        fingerprint = guest.tune(top)["fingerprint"]
        self.assertEqual((guest.qmp("query-named-block-nodes"), guest.qmp("query-block")), settings)
        everywhere = range(FULL, SIZE, 32 << 20)
        guest.load("read", everywhere)
        before = top.counters(), base.counters()
        self.assertEqual(guest.tune(top, fingerprint), {"fingerprint": fingerprint})
        guest.load("read", everywhere)
        self.assertEqual((top.counters(), base.counters()), before)

    def test_a_writing_guest_loses_nothing(self):
        base = self.disk()
        top = self.disk(base)
        guest = self.like_proxmox(top, base)
        rounds = [range(i * FULL, SIZE, 4 * GiB) for i in range(10)]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for offsets in rounds:
                writing = pool.submit(lambda at: [guest.load("write", at, seconds=seconds) for seconds in (0, 0.1)], offsets)
                self.assertEqual(guest.tune(top)["uncached"], 0)
                writing.result()
        guest.load("verify", itertools.chain(*rounds))
        self.assertEqual(guest.qmp.events, [])
        guest.qmp("stop")
        run("qemu-img", "check", "-U", "-T", "none", top.path)

    def test_snapshots_and_merges_in_the_manner_of_proxmox(self):
        base = self.disk()
        middle = self.disk(base)
        top = self.disk(middle)
        guest = self.like_proxmox(middle, base)
        guest.tune(middle)
        guest.load("write", [0])
        guest.qmp("blockdev-add", **proxmox_layer(top, "new", backing=None))
        guest.qmp("blockdev-snapshot", node="ftop", overlay="fnew")
        guest.qmp("blockdev-reopen", options=[proxmox_filter("fnew")])
        fingerprint = guest.tune(top)["fingerprint"]
        self.assertEqual(self.caches(guest, top, middle, base), [FULL] * 3)
        guest.qmp("block-commit", job_id="job", device="top", top_node="ftop", base_node="fbase", auto_dismiss=False)
        self.assertIsNone(guest.tune(top))
        wait_until(lambda: guest.qmp("query-jobs")[0]["status"] == "concluded", "the merge ends", 300, 0.5)
        self.assertNotIn("error", guest.qmp("query-jobs")[0])
        guest.qmp("job-dismiss", id="job")
        guest.qmp("blockdev-reopen", options=[proxmox_layer(top, "new", backing="fbase")])
        self.assertEqual(self.caches(guest, top), [PARTIAL])
        guest.tune(top, fingerprint)
        self.assertEqual(self.caches(guest, top, base), [FULL] * 2)
        guest.load("verify", [0])

    def test_the_administrators_size_stays_on_its_own_disk(self):
        own, other = self.disk(), self.disk()
        guest = self.with_drive(own, ",l2-cache-size=1M", "-drive", f"if=virtio,id=other,format=qcow2,cache=none,file={other.path}")
        guest.tune(own)
        guest.tune(other)
        self.assertEqual(self.caches(guest, own), [PARTIAL])
        self.assertEqual(self.loaded(lambda at: guest.qmp("human-monitor-command", command_line=f'qemu-io other "read -q {at} 4k"'), other), [FULL])

    def test_a_layer_beyond_the_memory_limit_gets_a_small_cache_of_whole_tables(self):
        top = self.disk()
        guest = self.with_drive(top)
        fingerprint = guest.tune(top)["fingerprint"]
        guest.qmp("block_resize", device="top", size=33 << 40)
        self.assertEqual(guest.tune(top, fingerprint)["uncached"], 1)
        self.assertEqual(self.caches(guest, top), [FULL])

    def test_large_clusters_need_less_memory(self):
        top = self.huge_disk()
        self.assertEqual(self.with_drive(top).tune(top)["uncached"], 0)

    def write_after_a_full_device(self, guest, device, without_table):
        """QEMU fails to allocate a table at the end of the device. Then it gets space, and writes on without a flush (decision 0076)."""
        guest.load("flush", [0])
        end = json.loads(run("qemu-img", "check", "-U", "-T", "none", "--output=json", device.path).out)["image-end-offset"]
        device.resize(end)
        guest.qmp("human-monitor-command", command_line=f'qemu-io top "write -q {without_table} 4k"')
        self.assertGreater(guest.qmp("query-blockstats")[0]["parent"]["stats"]["wr_highest_offset"], end, "QEMU has not reached the end")
        device.resize(2 * GiB)
        block = (1 << 20) + FULL  # it lands where the second part of that table would be
        guest.load("series", [block])
        guest.load("verify", [block])

    def test_a_resume_without_a_flush_loses_nothing_after_a_resize(self):
        """The helper does not run again, as when storaged is stopped."""
        top = self.disk(size=LARGE)
        guest = self.with_drive(top)
        guest.tune(top)
        guest.qmp("block_resize", device="top", size=LARGE + 4 * GiB)
        self.write_after_a_full_device(guest, top, LARGE)
        self.assertEqual(self.caches(guest, top), [LARGE_TABLE])

    def test_a_resume_without_a_flush_loses_nothing_on_a_disk_without_tables(self):
        top = LoopDevice(self.tmp, 2 * GiB)
        self.addCleanup(top.close)
        run("qemu-img", "create", "-q", "-f", "qcow2", "-o", thin_layout(LARGE).options, top.path, str(LARGE))
        guest = self.with_drive(top)
        guest.tune(top)
        self.write_after_a_full_device(guest, top, 8 * GiB)

    def test_a_resume_without_a_flush_loses_nothing_after_an_internal_snapshot(self):
        top = self.disk(size=LARGE)
        guest = self.with_drive(top)
        guest.tune(top)
        guest.qmp("blockdev-snapshot-internal-sync", device="top", name="inside")
        self.write_after_a_full_device(guest, top, 8 * GiB)

    def test_paused_and_migrating_guests_are_left_alone(self):
        top = self.disk()
        guest = self.with_drive(top)
        guest.qmp("stop")
        self.assertIsNone(guest.tune(top))
        guest.qmp("cont")
        guest.qmp("migrate-set-parameters", max_bandwidth=100000)
        guest.qmp("migrate", uri="exec:cat >/dev/null")
        self.assertIsNone(guest.tune(top))
        guest.qmp("migrate-set-parameters", max_bandwidth=1 << 40)
        wait_until(lambda: guest.qmp("query-status")["status"] == "postmigrate", "the migration ends")
        self.assertIsNone(guest.tune(top))

    def test_a_failed_reopen_is_reported_and_the_guest_continues(self):
        top = self.disk()
        layer = proxmox_layer(top, "", **{"node-name": "top"})
        layer["file"] = {"driver": "blkdebug", "image": layer["file"], "inject-error": [{"event": "l2_update", "iotype": "write", "once": True}]}
        guest = self.guest("-blockdev", json.dumps(layer))
        guest.load("write", [FULL])
        self.assertIn("Input/output error", guest.tune(top)["failure"])
        guest.load("flush", [GiB])
        self.assertEqual(guest.tune(top)["uncached"], 0)
        guest.load("verify", [FULL, GiB])
        self.assertEqual(guest.qmp.events, [])


@unittest.skipUnless(has_libvirt(), "needs root and libvirt")
class Libvirt(TuningCase):
    UUID = "00000000-0000-4000-8000-000000000112"

    def setUp(self):
        super().setUp()
        self.libvirtd = Libvirtd(self.root, 1)
        self.libvirtd.start()
        self.virsh = self.libvirtd.virsh

    def tearDown(self):
        self.libvirtd.end()
        super().tearDown()

    def call(self, op, **args):
        return call_helper("storaged-libvirt", op, root=self.root, guest={"uuid": self.UUID}, args=args)

    def start(self, disk, more=""):
        path = pathlib.Path(self.tmp, "guest.xml")
        path.write_text(f"""<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
            <name>g</name><uuid>{self.UUID}</uuid><memory unit='MiB'>16</memory>
            <os><type arch='x86_64' machine='pc'>hvm</type><boot dev='fd'/></os>
            <devices>{disk}<controller type='usb' model='none'/><memballoon model='none'/></devices>{more}</domain>""", "ascii")
        self.virsh("create", str(path))

    def test_a_large_file_gets_whole_tables_by_itself(self):
        def loaded():
            def count():
                return int(pathlib.Path(f"/proc/{pid}/io").read_text("ascii").split()[1])
            before = count()
            self.virsh("qemu-monitor-command", "g", "--hmp", f'qemu-io -d virtio-disk0/virtio-backend "read -q {next(gibs) * GiB + FULL} 4k"')
            return count() - before

        self.d.add_dir("files", content="images", preallocation="off")
        volid = self.d.alloc("files", 100, format="qcow2", size="300G")
        path, gibs = self.d.path(volid), iter(range(1, 100))
        run("qemu-io", *(f"-cwrite -q {gib}G 4k" for gib in range(1, 100)), path)
        # A storaged with --root sees only the QEMU processes that name that root.
        own = f"<qemu:commandline><qemu:env name='STORAGED_ROOT' value='{self.root}'/></qemu:commandline>"
        self.start(f"<disk type='file'><driver type='qcow2'/><source file='{path}'/><target dev='vda'/></disk>", own)
        pid = int(pathlib.Path(self.libvirtd.top, "run/libvirt/qemu/g.pid").read_text("ascii"))
        self.assertLess(loaded(), 32 << 10)
        self.d.pvesm("activate", volid)
        wait_until(lambda: loaded() >= 64 << 10, "QEMU loads whole tables", 60, 1)

    def start_on(self, device, cache=""):
        self.start(f"<disk type='block'><driver type='qcow2' cache='none'>{cache}</driver><source dev='{device.path}'/><target dev='vda'/></disk>")

    def tune(self, device, fingerprint=0):
        return self.call("tune", **{device.number: fingerprint}).get(device.number)

    def caches(self, *devices):
        def read(offset):
            self.virsh("qemu-monitor-command", "g", "--hmp", f'qemu-io -d virtio-disk0/virtio-backend "read -q {offset} 4k"')
        read(FULL)  # the firmware may need the first table at any time
        return self.loaded(read, *devices)

    def is_tainted(self):
        return "custom monitor" in self.virsh("dominfo", "g").out

    def test_our_disk_xml_needs_no_monitor_until_the_disk_is_enlarged(self):
        top = self.disk()
        self.start(self.call("new-disk", path=top.path, format="qcow2", disk="vda", size=SIZE))
        fingerprint = self.tune(top)["fingerprint"]
        self.assertFalse(self.is_tainted())
        self.assertEqual(self.caches(top), [FULL])
        self.assertTrue(self.is_tainted())
        self.virsh("blockresize", "g", "vda", "400G")
        self.assertEqual(self.caches(top), [PARTIAL])
        self.tune(top, fingerprint)
        self.assertEqual(self.caches(top), [FULL])

    def test_an_existing_guest_is_tuned_and_libvirts_jobs_still_work(self):
        base = self.disk()
        top = self.disk(base)
        self.start_on(top)
        self.virsh("checkpoint-create-as", "g", "first")
        self.assertEqual(self.caches(top, base), [PARTIAL] * 2)
        self.tune(top)
        self.assertEqual(self.caches(top, base), [FULL] * 2)
        self.virsh("snapshot-create-as", "g", "--disk-only", "--no-metadata", "--diskspec", f"vda,file={self.tmp}/overlay")
        fingerprint = self.tune(top)["fingerprint"]
        self.virsh("checkpoint-delete", "g", "first")  # libvirt reopens the layer with its own options
        self.assertEqual(self.caches(top), [PARTIAL])
        self.virsh("blockcommit", "g", "vda", "--active", "--shallow", "--wait")
        self.assertIsNone(self.tune(top))
        self.virsh("blockjob", "g", "vda", "--pivot")
        self.tune(top, fingerprint)
        self.assertEqual(self.caches(top, base), [FULL] * 2)

    def test_large_clusters_need_less_memory(self):
        top = self.huge_disk()
        self.start_on(top)
        self.assertEqual(self.tune(top)["uncached"], 0)

    def pin(self, *devices):
        """Has libvirt open the layers again, as at the beginning and the end of a live snapshot."""
        os.makedirs(self.root + "/var/lib/libvirt/images", exist_ok=True)
        self.call("stack-pin", disk="vda", links={device.path: device.path for device in devices})

    def test_a_size_that_qemu_forgets_in_a_snapshot_is_set_again(self):
        base = self.disk()
        top = self.disk(base)
        self.start_on(base)
        self.pin(base)
        self.assertEqual(self.caches(base), [FULL])
        self.call("stack-push", disk="vda", disks=[{"disk": "vda", "path": top.path}])
        self.pin(top, base)
        self.assertEqual(self.caches(top, base), [FULL] * 2)
        self.virsh("destroy", "g")

        self.start(self.call("new-disk", path=base.path, format="qcow2", disk="vda", size=SIZE))
        fingerprint = self.tune(base)["fingerprint"]
        self.virsh("snapshot-create-as", "g", "--disk-only", "--no-metadata", "--diskspec", f"vda,file={self.tmp}/overlay")
        self.assertEqual(self.caches(base), [PARTIAL])
        self.tune(base, fingerprint)
        self.virsh("blockcommit", "g", "vda", "--active", "--shallow", "--pivot")
        self.assertEqual(self.caches(base), [FULL])

    def test_the_administrators_size_outlasts_a_snapshot(self):
        base = self.disk()
        top = self.disk(base)
        self.start_on(base, "<metadata_cache><max_size unit='MiB'>2</max_size></metadata_cache>")
        self.tune(base)
        self.call("stack-push", disk="vda", disks=[{"disk": "vda", "path": top.path}])
        self.tune(top)
        self.assertFalse(self.is_tainted())
        self.pin(top, base)
        self.assertEqual(self.caches(top, base), [PARTIAL] * 2)


if __name__ == "__main__":
    main()
