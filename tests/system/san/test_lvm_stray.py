#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What vgcfgrestore and pvmove leave behind when no device is open any more. Real LVM; lab_lvm_by_hand.py has the open devices."""
import json
import os
import re
from pathlib import Path

from tests.lib.api.monitoring import Inbox
from tests.lib.base.harness import main, needs_program, needs_root, wait_until
from tests.lib.cluster.cluster import ClusterTest
from tests.lib.guests.qemuguest import write_conf
from tests.lib.ha.hacase import HaCase
from tests.lib.storage.lockd import Lockd

LV = "vm-100-disk-0"
EXTENT = 8192  # sectors
NO_ALLOCATION = "nothing is allocated in volume group san while a disk on node 'n2'"


def lock_as_pvmove_does(lockd, folder):
    """pvmove needs device-mapper, so only its lock on the volumes is made here."""
    metadata = Path(folder, "moving")
    lockd.lvm("vgcfgbackup", "-f", str(metadata), "san")
    head, volumes = metadata.read_text().split("logical_volumes")
    metadata.write_text(head + "logical_volumes" + re.sub(r'"VISIBLE"', '"VISIBLE", "LOCKED"', volumes))
    lockd.lvm("vgcfgrestore", "-y", "-f", str(metadata), "san")


@needs_root()
@needs_program("losetup")
@needs_program("corosync")
class TwoNodes(ClusterTest):
    n_nodes = 2

    def setUp(self):
        super().setUp()
        os.mkdir(self.tmp + "/lvm")
        self.lockd = Lockd(self.tmp + "/lvm")
        self.addCleanup(self.lockd.stop)
        self.lockd.group("san", locks="none")
        self.back_up("empty")
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", LV, "san")
        self.n1, self.n2 = self.start_all(env=self.lockd.env)
        wait_until(lambda: self.n1.d.request("GET", "/nodes/n2/storage").status == 200, "n2 answers")
        self.n1.d.pvesm("add", "lvm", "san", "--vgname", "san", "--shared", 1)
        self.n1.d.pvesm("monitor", "set", "--delay", "0", "--interval", "1")
        Inbox(self.n1.d, self.tmp)  # without a target, there are no alarms
        write_conf(self.shared, 100, f"scsi0: san:{LV}\n", node="n2")

    def back_up(self, name):
        self.lockd.lvm("vgcfgbackup", "-f", f"{self.tmp}/{name}", "san")

    def restore(self, name):
        self.lockd.lvm("vgcfgrestore", "-y", "-f", f"{self.tmp}/{name}", "san")

    def field(self, command, name):
        return self.lockd.lvm(command, "--noheadings", "--nosuffix", "--units", "s", "-o", name).strip()

    def alarms(self, code):
        return [row["summary"] for row in self.n1.d.get("/cluster/alarms") if row["code"] == code]

    def error(self, n, *words):
        return n.d.pvesm(*words, check=False).err

    def is_allocation_refused(self):
        return NO_ALLOCATION in self.error(self.n1, "alloc", "san", 200, "", "4M")

    def lose_growth(self):
        """A restore takes the volume's second extent back. n2 has recorded its device, and has rebooted since."""
        self.back_up("before")
        self.lockd.lvm("lvextend", "-L", "8m", "san/" + LV)
        self.back_up("after")
        self.restore("before")
        mapped = {"start": 0, "length": 2 * EXTENT, "pv": self.field("pvs", "pv_uuid"), "offset": int(self.field("pvs", "pe_start"))}
        row = {"lv": LV, "uuid": self.field("lvs", "lv_uuid").replace("-", ""), "group": self.field("vgs", "vg_uuid"),
               "seqno": int(self.field("vgs", "vg_seqno")), "ranges": [mapped]}
        self.n2.d.stop()
        self.record = Path(self.n2.root, "var/lib/storaged/vg-stray/san.json")
        self.record.parent.mkdir()
        self.record.write_text(json.dumps({"stray": [row]}))
        self.n2.start(env=self.lockd.env)
        alarm, = wait_until(lambda: self.alarms("stray-disk"), "the alarm", 60)
        self.assertRegex(alarm, f"^guest 100 on node 'n2' has left data of volume san:{LV} .*`pvesm vg abandon san {LV} --node n2`")

    def wait_for_the_end(self):
        wait_until(lambda: not self.alarms("stray-disk"), "the alarm ends", 60)
        self.assertFalse(self.record.exists())
        self.assertFalse(self.is_allocation_refused())

    # Guarantee: no-lost-write
    def test_the_protection_outlasts_the_guest_until_the_restore_is_undone(self):
        self.lose_growth()
        self.assertTrue(self.is_allocation_refused())
        for n in self.nodes:
            self.assertIn("lacks data that node 'n2' has written", self.error(n, "activate", "san:" + LV))
        self.assertIn("lacks data that node 'n2' has written", self.error(self.n2, "export", "san:" + LV, "raw+size", self.tmp + "/copy"))
        self.restore("empty")
        self.assertTrue(self.is_allocation_refused())
        self.restore("after")
        self.wait_for_the_end()

    def test_the_administrator_gives_the_data_up(self):
        self.lose_growth()
        self.assertIn("node 'n1' has written no data outside", self.error(self.n1, "vg", "abandon", "san", LV))
        self.n1.d.pvesm("vg", "abandon", "san", LV, "--node", "n2")
        self.wait_for_the_end()

    def test_removing_the_volume_ends_the_protection(self):
        self.lose_growth()
        self.lockd.lvm("lvremove", "-y", "san/" + LV)
        self.wait_for_the_end()

    # Guarantee: exceptions
    def test_one_alarm_names_the_guests_of_a_pvmove_whose_node_is_lost(self):
        self.back_up("before")
        lock_as_pvmove_does(self.lockd, self.tmp)
        self.n2.d.kill()
        self.n2.kill_corosync()
        wait_until(lambda: self.n1.online() == ["n1"], "n2 is gone", 60)
        self.n2.start_corosync()
        self.n2.start(env=self.lockd.env)
        alarm, = wait_until(lambda: self.alarms("pvmove-interrupted"), "the alarm", 60)
        self.assertRegex(alarm, "storage 'san' .* blocks: guest 100; .*`pvmove --abort`")
        self.assertIn("PVMOVE_INTERRUPTED", [row["code"] for row in self.n2.d.get("/nodes/n2/doctor")])
        self.restore("before")
        wait_until(lambda: not self.alarms("pvmove-interrupted"), "the alarm ends", 60)


@needs_program("losetup")
class UnderHa(HaCase):
    # Guarantee: exceptions
    def test_the_plan_of_a_failure_knows_of_a_pvmove(self):
        def plan():
            return self.n1.d.pvesm("ha", "plan", "--fail", "n1", check=False).out

        os.mkdir(self.tmp + "/lvm")
        lockd = Lockd(self.tmp + "/lvm")
        self.addCleanup(lockd.stop)
        lockd.group("san", locks="none")
        lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", LV, "san")
        self.env.update(lockd.env)
        with open(Path(self.n1.pve, "storage.cfg"), "a") as f:
            f.write("\nlvm: san\n\tvgname san\n\tcontent images\n\tshared 1\n")
        for n in self.nodes:
            n.d.stop()
            n.start()
            n.d.settled("san", "active")
        self.add_guests(has_volume=False, web=self.n1)
        self.write_ha("resources.cfg", f"unit: web\n\tvolumes san:{LV}\n")  # no start follows, which would need device-mapper
        self.wait(lambda: "unit:web goes to" in plan(), "the guest can fail over")
        lock_as_pvmove_does(lockd, self.tmp)
        self.wait(lambda: f"pvmove is moving volume 'san:{LV}'" in plan(), "the plan names the move")
        self.assertNotIn("may fail", plan())


if __name__ == "__main__":
    main(namespace=True)
