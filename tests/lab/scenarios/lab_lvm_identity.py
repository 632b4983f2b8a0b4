#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""A SAN that a site already has: groups made by hand and without locks, running guests, the array's snapshots, partitions.

The tests are in the order of their names, on one lab and one volume group.
"""
import json
import os
import struct

from tests.lab.labkit import cluster, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.lablvm import LvmWords

NODES = (1, 2)
OURS, SNAPSHOT, GUESTS, PARTITIONED = 1, 2, 3, 4
USED, IDLE = "ibm:vm-100-disk-1", "ibm:vm-101-disk-1"
MIB = 1 << 20


class Identity(LvmWords, LabCase):
    KIND = "id"
    UP = ("--nodes", "2", "--luns", "4", "--size", "64", "--lock", "none", "--cluster", "--storaged")

    def findings(self, n, code):
        return [row for row in json.loads(self.on(n, "pvesm doctor --output-format json", timeout=120)[1]) if row["code"] == code]

    def shows(self, n, code):
        """In the storage's health and status, with the alarm that it raises."""
        health = json.loads(self.on(n, "pvesm health ibm --output-format json", timeout=120)[1])
        status, = json.loads(self.must(n, "pvesm status --storage ibm --output-format json", timeout=120))
        alarms = [row["alarm"] for row in status.get("problems", []) if row["code"] == code]
        self.assertEqual(alarms, [f"health-check:ibm:{code}" for row in health if row["code"] == code])
        return bool(alarms)

    def lun(self, number):
        return json.loads(self.must(1, f"pvesm lun show {san.wwid(number)} --fresh 1 --output-format json", timeout=120))

    def hold_open(self, n, volume, lun=None):
        """As a guest that was started without storaged; gives its process id."""
        path = "/dev/" + volume.replace(":", "/")
        self.must(n, f"lvchange -ay -K --devices {san.device(lun)} {path}" if lun else f"test -e {path} || lvchange -ay -K {path}")
        pid = self.must(n, f"exec 3<> {path}; setsid sleep 1000 > /dev/null 2>&1 < /dev/null & echo $!")
        self.addCleanup(self.on, n, f"kill {pid}")
        return pid

    def wait_readable(self, number, is_readable):
        for n in NODES:
            wait_until(lambda n=n: (self.on(n, f"dd if={san.device(number)} of=/dev/null count=1 iflag=direct", timeout=120)[0] == 0) == is_readable,
                       f"LUN {number} on node {n}: readable {is_readable}", 120, 0.5)

    def outage(self, *words):
        """Our LUN is away, and the storage says why it uses no other."""
        self.fault("lun-remove", OURS)
        self.wait_readable(OURS, False)
        for n in NODES:
            said = wait_until(lambda n=n: (lambda text: "sees no" in text and text)(self.on(n, "pvesm list ibm 2>&1", timeout=120)[1]),
                              f"node {n} misses the group", 120, 0.5)
            for word in (san.wwid(OURS), *words):
                self.assertIn(word, said)
        self.tell("during", said)
        self.fault("lun-add", OURS, OURS)
        self.wait_readable(OURS, True)

    def day(self, n, write=None):
        """What the idle volume begins with."""
        wait_until(lambda: self.on(n, f"pvesm activate {IDLE}", timeout=120)[0] == 0, f"node {n} activates it", 120, 0.5)
        if write:
            self.must(n, f"echo {write} | dd of=$(pvesm path {IDLE}) conv=fsync status=none")
        return self.must(n, f"head -c 6 $(pvesm path {IDLE}) && pvesm deactivate {IDLE}", timeout=120)

    def test_1_a_group_with_running_guests_is_adopted(self):
        self.must(1, f"vgcreate -q ibm {san.device(OURS)} && for v in 100 101; do lvcreate -qy -L 8M -n vm-$v-disk-1 ibm; done", timeout=120)
        self.hold_open(2, USED)
        self.must(1, "pvesm add lvm ibm --vgname ibm --shared 1", timeout=120)
        holders = json.loads(self.must(1, f"pvesm holders {USED} --output-format json"))
        self.assertEqual([row["node"] for row in holders if row["what"] == "lease"], ["n2"])
        self.refused(1, f"pvesm activate {USED}", "n2")
        self.assertEqual(self.findings(2, "VOLUME_OPEN_TWICE"), [])
        self.assertRegex(self.must(1, "pvesm vg show ibm", timeout=120), r"n1 +vm-10.-disk-1, vm-10.-disk-1\nn2 +vm-100-disk-1 \(open\)")
        self.must(2, f"pvesm activate {USED}", timeout=120)
        self.hold_open(1, USED)
        for n in NODES:
            self.assertEqual([(row["severity"], row["object"]) for row in self.findings(n, "VOLUME_OPEN_TWICE")], [("error", USED)])
        self.assertTrue(self.shows(1, "VOLUME_OPEN_TWICE"))
        self.doCleanups()
        wait_until(lambda: not self.state(1)[1], "the storage is well again, unasked", 60, 0.5)
        self.must(2, f"pvesm deactivate {USED}", timeout=120)
        self.must(1, "lvcreate -qy -L 4M -n web01 ibm", timeout=120)
        for n in NODES:
            self.hold_open(n, "ibm:web01")
        row, = self.findings(1, "VOLUME_OPEN_TWICE")
        self.assertIn("`pvesm shared-volume add ibm:web01`", row["action"])
        self.must(1, "pvesm shared-volume add ibm:web01", timeout=120)
        self.assertEqual(self.findings(1, "VOLUME_OPEN_TWICE"), [])
        self.doCleanups()
        self.must(2, "lvchange -an ibm/web01")
        self.must(1, "pvesm shared-volume remove ibm:web01 && lvremove -qy ibm/web01", timeout=120)
        self.must(1, "vgchange -an ibm")

        pid = self.hold_open(2, IDLE)  # after the storage was added, so it has no lease
        self.tell("during", self.refused(1, f"pvesm activate {IDLE}", "n2", f"process {pid}"))
        self.refused(1, f"pvesm activate {IDLE} --force 1", f"process {pid}")
        self.doCleanups()
        self.must(1, f"pvesm activate {IDLE}", timeout=120)
        pid = self.hold_open(2, IDLE)  # node 1 has the lease, but no guest
        self.refused(1, f"pvesm activate {IDLE}", "n2", f"process {pid}")
        self.doCleanups()
        self.assertEqual(self.day(1, "monday"), "monday")
        self.assertEqual(self.active(2), [])

    def test_2_the_arrays_snapshot_is_never_used(self):
        self.must(1, f"dd if={san.device(OURS)} of=/run/snapshot bs=1M count=20 iflag=direct")
        self.day(1, "friday")
        self.must(1, f"dd if=/run/snapshot of={san.device(SNAPSHOT)} bs=1M oflag=direct && rm /run/snapshot && udevadm settle")
        self.outage(san.wwid(SNAPSHOT), "a copy")
        self.assertEqual([self.day(n) for n in NODES], ["friday", "friday"])
        self.assertEqual((self.lun(OURS)["storages"], self.lun(SNAPSHOT)["storages"]), (["ibm"], []))
        self.must(2, f"lvchange -ay -K --devices {san.device(SNAPSHOT)} ibm/vm-101-disk-1")  # as the host may do at boot
        self.hold_open(2, IDLE)
        self.refused(2, f"pvesm activate {IDLE}", "not its group's")
        self.doCleanups()
        self.must(2, f"pvesm export {IDLE} raw+size /run/export", timeout=120)
        self.assertEqual(self.must(2, "tail -c +9 /run/export | head -c 6"), "friday")
        self.must(1, f"pvesm activate {IDLE}", timeout=120)
        self.refused(2, f"pvesm export {IDLE} raw+size /run/torn", "is active on node")
        self.must(1, f"pvesm deactivate {IDLE}", timeout=120)
        self.assertRegex(self.must(1, "pvesm lun list", timeout=120), san.wwid(SNAPSHOT) + " .* copy of VG ibm")
        row, = self.findings(2, "VG_COPY")
        self.assertIn(san.wwid(SNAPSHOT), row["summary"])
        self.assertTrue(self.shows(2, "VG_COPY"))

        self.hold_open(2, IDLE, OURS)  # without a record, an open volume shows which LUN is the original
        self.must(1, "pvesm remove ibm", timeout=120)
        self.refused(2, f"pvesm add lvm ibm --vgname ibm --shared 1 --base san:{san.wwid(SNAPSHOT)}", "is open on a LUN")
        self.doCleanups()
        self.must(1, f"pvesm add lvm ibm --vgname ibm --shared 1 --disable 1 && pvesm vg accept ibm --wwid {san.wwid(OURS)} && "
                     "pvesm set ibm --disable 0", timeout=120)

        self.must(2, f"pvesm activate {IDLE}", timeout=120)
        self.refused(1, f"pvesm vg accept ibm --wwid {san.wwid(SNAPSHOT)}", "active volumes", san.wwid(OURS))
        self.must(2, f"pvesm deactivate {IDLE}", timeout=120)
        for number, day in ((SNAPSHOT, "monday"), (OURS, "friday")):
            self.must(1, f"pvesm vg accept ibm --wwid {san.wwid(number)}", timeout=120)
            self.assertEqual(self.day(2), day)

        self.refused(1, f"pvesm lun remove {san.wwid(OURS)} --force", "storage 'ibm' uses")
        self.assertIn("now unmap", self.must(1, row["action"].split("`")[-2], timeout=300))
        self.assertIn("removing it from the nodes again", self.must(1, "pvesm lun scan", timeout=300))  # it is still mapped
        self.assertEqual([self.on(n, f"dmsetup info {san.wwid(SNAPSHOT)}")[0] != 0 for n in NODES], [True, True])

    def test_3_a_guests_group_of_the_same_name(self):
        lun = san.device(GUESTS)
        self.day(1, "friday")
        self.must(1, f"vgcreate -q --devices {lun} ibm {lun} && lvcreate -qy --devices {lun} -an -Zn -L 4M -n root ibm", timeout=120)
        cluster.restart_storaged(self.lab, 2)
        self.assertEqual(self.day(2), "friday")
        self.outage(san.wwid(GUESTS), "another group")
        self.assertEqual(self.day(1), "friday")
        self.assertEqual(self.lun(GUESTS)["storages"], [])
        self.assertIn(san.wwid(GUESTS), self.findings(2, "VG_NAMESAKE")[0]["summary"])
        self.assertTrue(self.shows(2, "VG_NAMESAKE"))
        self.assertEqual(json.loads(self.must(2, "pvesm vg show ibm --output-format json", timeout=120))["pvs"], [san.device(OURS)])

        self.must(2, "cp /etc/lvm/lvm.conf /run/lvm.conf && sed -i -e /global_filter/d -e /use_devicesfile/d /etc/lvm/lvm.conf")
        self.addCleanup(self.must, 2, "pvesm vg guard --off 1; cp /run/lvm.conf /etc/lvm/lvm.conf")
        guard = json.loads(self.must(2, "pvesm vg guard --vgname ibm --output-format json", timeout=120))
        self.assertEqual([[os.path.basename(row["device"]) for row in guard[key]] for key in ("devices", "left-out")],
                         [[san.wwid(OURS)], [san.wwid(GUESTS)]])
        self.must(2, "pvesm remove ibm && pvesm add lvm ibm --vgname ibm --shared 1", timeout=120)  # without a record, the list decides
        self.assertEqual([self.day(n) for n in NODES], ["friday", "friday"])
        self.assertIn("now unmap", self.must(1, f"pvesm lun remove {san.wwid(GUESTS)} --force", timeout=300))

    def test_4_a_physical_volume_on_a_partition(self):
        lun, wwid = san.device(PARTITIONED), san.wwid(PARTITIONED)
        table = bytes(446) + struct.pack("<4xB3xII", 0x8e, 2048, 60 * MIB // 512) + bytes(48) + b"\x55\xaa"
        self.must(1, f"dd of={lun} conv=fsync status=none && kpartx -as -p -part {lun} && udevadm settle && vgcreate -q old {lun}-part1 && "
                     "pvesm add lvm old --vgname old --shared 1 --nodes n1", stdin=table, timeout=120)
        row = self.lun(PARTITIONED)
        self.assertEqual((row["storages"], [(p["number"], p["vg"]) for p in row["partitions"]]), (["old"], [(1, "old")]))
        self.refused(2, f"pvesm lun remove {wwid} --force", "storage 'old' uses")
        self.refused(2, f"pvesm vg add {wwid} --vgname new --locking none --force --wipe-signature dos", 'volume group "old"')
        self.fault("lun-resize", PARTITIONED, 128)
        self.all_paths_of(PARTITIONED)
        self.assertIn("partition 1 (volume group old) did not grow", self.must(1, f"pvesm lun resize {wwid}", timeout=300))
        self.must(1, "pvesm list old && pvesm remove old", timeout=120)
        self.refused(2, f"pvesm lun remove {wwid}", "volume group old")

    def test_5_write_protection(self):
        san.protect_lun(self.lab, OURS, True)
        self.refused(1, "pvesm alloc ibm 102 '' 4M", f"LUN {san.wwid(OURS)} is write-protected")
        wait_until(lambda: "write-protected" in (self.state(1)[1] or ""), "the status tells", 60, 0.5)
        self.assertEqual({row["severity"] for row in self.findings(2, "LUN_WRITE_PROTECTED")}, {"error"})
        self.assertEqual([view.get("read_only") for view in self.lun(OURS)["nodes"].values()], [1, 1])
        san.protect_lun(self.lab, OURS, False)
        self.assertEqual([view.get("read_only") for view in self.lun(OURS)["nodes"].values()], [None, None])
        self.free(1, self.alloc(1, 102))
        wait_until(lambda: not self.state(1)[1], "the storage is well again", 60, 0.5)

    def test_6_an_interrupted_free_leaves_no_snapshots(self):
        def left():
            return [name for name in self.must(1, f"lvs --devices {san.device(OURS)} --noheadings -o lv_name ibm").split() if "vm-103" in name]
        self.must(1, "pvesm set ibm --snapshot-as-volume-chain 1 --saferemove 1", timeout=120)
        volume = self.alloc(1, 103, "1M")
        self.must(1, f"pvesm snapshot add {volume} one && pvesm snapshot add {volume} two", timeout=240)
        cluster.restart_storaged(self.lab, 1, faults="lvm.free.removed=kill")
        self.assertNotEqual(self.on(1, f"pvesm free {volume}", timeout=120)[0], 0)
        self.assertEqual(len([name for name in left() if not name.startswith("del-")]), 2)
        cluster.restart_storaged(self.lab, 1)
        self.assertNotIn(volume, self.must(1, "pvesm list ibm", timeout=120))
        self.free(1, self.alloc(1, 104, "1M"))
        self.assertEqual(left(), [])

    def all_paths_of(self, number):
        for n in NODES:
            san.wait_paths(self.lab, n, 4, serials=[number])


if __name__ == "__main__":
    main()
