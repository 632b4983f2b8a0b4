#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvmove, vgcfgrestore and the leftovers of other nodes in a shared volume group without a lock manager."""
import json
from tests.lab.labkit import san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labthin import PATIENCE, ThinCase

NO_ALLOCATION = "nothing is allocated in volume group ibm while a disk on node 'n2'"


class ByHand(ThinCase):
    KIND = "bh"
    UP = ("--nodes", "2", "--luns", "3", "--size", "512", "--lock", "none", "--cluster", "--storaged")

    def setUp(self):
        super().setUp()
        if self.run_on(1, "vgs --noheadings -o pv_count ibm").strip() == "1":
            self.on_lun(1, (1, 2), f"pvesm vg extend {san.wwid(2)} --vgname ibm; pvesm vg add {san.wwid(3)} --vgname spare")
            self.run_on(1, "pvesm add lvm spare --vgname spare; pvesm notify add script log --path /bin/true")

    def raw_volume_on_lun_2(self, vmid):
        self.run_on(1, f"lvcreate -qy -an -Zn -n vm-{vmid}-disk-0 -L 8M ibm {san.device(2)}")
        return f"ibm:vm-{vmid}-disk-0"

    def start_guest(self, name, volume, form):
        self.run_on(2, f"pvesm activate {volume}; qemu-system-x86_64 -M pc -accel tcg,tb-size=16 -m 16 -nodefaults -display none -S -name {name}"
                       f" -drive if=virtio,id=disk,format={form},cache=none,file=$(pvesm path {volume})"
                       f" -qmp unix:/run/{name}.qmp,server=on,wait=off -pidfile /run/{name}.pid -daemonize")
        self.addCleanup(self.on, 2, f"/share/node/guest end {name}")

    def write(self, name, pattern):
        line = f'{{"command-line": "qemu-io disk \\"write -P {pattern} 0 1M\\""}}'
        self.run_on(2, f"/share/node/guest qmp {name} human-monitor-command '{line}'")

    def wait_for_repair(self):
        wait_until(lambda: self.on(1, "pvesm alloc ibm 399 vm-399-disk-0 4M --format raw")[0] == 0, "allocations work again", PATIENCE, 2)
        self.run_on(1, "pvesm free ibm:vm-399-disk-0")

    # Guarantee: one-writer
    def test_a_volume_that_is_being_moved_is_activated_only_on_that_node(self):
        volume = self.raw_volume_on_lun_2(301)
        self.addCleanup(self.free, 1, volume)
        self.refused(1, f"pvesm vg reduce {san.wwid(2)} --vgname ibm", "pvesm move", "to one node", f"pvmove {san.device(2)}")
        self.run_on(1, f"setsid pvmove -i +999 {san.device(2)} > /dev/null 2>&1 < /dev/null & echo $! > /run/pvmove.pid;"
                       "until dmsetup info ibm-pvmove0 > /dev/null 2>&1; do sleep 1; done; sleep 3; pkill -F /run/pvmove.pid")
        self.refused(2, f"pvesm activate {volume}", "pvmove is moving")
        self.run_on(1, f"dmsetup info ibm-pvmove0; pvesm activate {volume}; pvesm deactivate {volume}; pvesm activate {volume}")
        self.run_on(1, "sleep 3; lvs -a ibm | grep pvmove0; pvmove -i1")
        wait_until(lambda: self.on(1, f"pvesm deactivate {volume}")[0] == 0, "the storage answers after the move", PATIENCE, 2)
        self.run_on(2, f"pvesm activate {volume}; pvesm deactivate {volume}")

    def state(self, name):
        return json.loads(self.run_on(2, f"/share/node/guest qmp {name} query-status"))["status"]

    # Guarantee: no-lost-write
    def test_a_guest_that_pvmove_has_missed_is_paused_and_keeps_its_writes(self):
        volume = self.raw_volume_on_lun_2(302)
        self.start_guest("missed", volume, "raw")
        self.run_on(2, "/share/node/guest qmp missed cont")
        self.run_on(1, f"setsid pvmove -i +999 {san.device(2)} > /dev/null 2>&1 < /dev/null & echo $! > /run/pvmove.pid;"
                       "until dmsetup status ibm-pvmove0 2>&1 | grep -E ' ([0-9]+)/\\1 '; do sleep 1; done; pkill -F /run/pvmove.pid")
        self.write("missed", 7)
        wait_until(lambda: self.state("missed") == "paused", "the guest is paused", PATIENCE, 1)
        self.refused(1, "pvesm alloc ibm 399 '' 4M --format raw", NO_ALLOCATION)
        self.wait_for_problem(2, "VOLUME_STRAY", "guest missed", "pvmove --abort")
        self.restart(2)
        self.run_on(1, "pvmove -i1")
        wait_until(lambda: self.state("missed") == "running", "the guest is resumed", PATIENCE, 1)
        self.run_on(2, f"/share/node/guest end missed; pvesm deactivate {volume}")
        self.wait_for_repair()
        self.run_on(1, f"pvesm activate {volume}; qemu-io -f raw -t none -c 'read -P 7 0 1M' /dev/ibm/vm-302-disk-0; pvesm deactivate {volume}")
        self.free(1, volume)

    def test_pvmove_repairs_no_volume_that_has_migrated_meanwhile(self):
        volume, device = self.raw_volume_on_lun_2(309), "/dev/ibm/vm-309-disk-0"
        self.start_guest("left", volume, "raw")
        self.run_on(2, "/share/node/guest qmp left cont")
        self.write("left", 7)
        self.run_on(2, f"pvesm migrate prepare {volume} --target n1")
        self.run_on(1, f"pvesm activate {volume}")
        self.run_on(1, f"setsid pvmove -i +999 {san.device(2)} > /dev/null 2>&1 < /dev/null & echo $! > /run/pvmove.pid;"
                       "until dmsetup status ibm-pvmove0 2>&1 | grep -E ' ([0-9]+)/\\1 '; do sleep 1; done; pkill -F /run/pvmove.pid")
        wait_until(lambda: self.state("left") == "paused", "the guest is paused", 90, 1)
        self.run_on(1, f"setsid sleep 600 < {device} > /dev/null 2>&1 & echo $! > /run/holder.pid")
        self.run_on(2, f"/share/node/guest end left; pvesm migrate commit {volume}; pkill -STOP -F /run/storaged.pid")
        self.run_on(1, f"pvmove -i1; qemu-io -f raw -t none -c 'write -P 9 0 1M' {device}")
        self.run_on(2, "pkill -CONT -F /run/storaged.pid")
        for _ in range(3):  # each look at the problems would begin the repair
            self.assertIn("vm-309-disk-0", self.on(2, "pvesm doctor")[1])
        self.run_on(1, f"qemu-io -f raw -t none -c 'read -P 9 0 1M' {device}; pkill -F /run/holder.pid")
        self.assertNotIn(f"'{volume}' has followed pvmove", self.run_on(2, "cat /run/storaged.log"))
        self.run_on(2, "pvesm vg abandon ibm vm-309-disk-0")
        wait_until(lambda: self.on(1, f"pvesm deactivate {volume} && pvesm free {volume}")[0] == 0, "the migration ends", PATIENCE, 2)

    def test_a_pvmove_that_was_too_quick_to_be_seen_is_repaired_too(self):
        volume = self.raw_volume_on_lun_2(308)
        self.start_guest("late", volume, "raw")
        self.run_on(2, "pkill -STOP -F /run/storaged.pid")
        self.run_on(1, f"pvmove -i1 {san.device(2)}")
        self.write("late", 8)
        self.run_on(2, "pkill -CONT -F /run/storaged.pid")
        self.wait_for_repair()
        self.run_on(2, f"/share/node/guest end late; pvesm deactivate {volume}")
        self.run_on(1, f"pvesm activate {volume}; qemu-io -f raw -t none -c 'read -P 8 0 1M' /dev/ibm/vm-308-disk-0; pvesm deactivate {volume}")
        self.free(1, volume)

    # Guarantee: no-lost-write
    def test_a_restore_that_takes_growth_back_stops_all_growth_until_it_is_undone(self):
        volume, other = self.alloc(1, 303, "1G"), self.filler(304, 48, burst=4)
        self.run_on(1, "vgcfgbackup -qf /share/before ibm")
        self.start_guest("grown", volume, "qcow2")
        self.run_on(2, f"lvextend -q -L +16M ibm/{volume[4:]}; vgcfgbackup -qf /share/after ibm")
        size = self.device_size(2, volume)
        self.run_on(1, "vgcfgrestore -qy -f /share/before ibm")
        self.refused(1, "pvesm alloc ibm 399 '' 4M --format raw", NO_ALLOCATION)
        wait_until(lambda: self.on(1, "test -e /etc/pve/priv/storaged/vg-stray/ibm@n2.json")[0] == 0, "node 2 publishes it", PATIENCE, 1)
        other.start(1)
        self.wait_for_problem(1, "THIN_DISK_STUCK", "nothing is allocated")
        self.run_on(2, f"pvesm activate {volume}")
        self.assertEqual(self.device_size(2, volume), size)
        self.wait_for_problem(2, "VOLUME_STRAY", "guest grown", volume)
        self.run_on(2, f"/share/node/guest end grown; pvesm deactivate {volume}")
        self.wait_for_problem(2, "VOLUME_STRAY", "has left data", "pvesm vg abandon")
        self.refused(1, "pvesm alloc ibm 399 '' 4M --format raw", NO_ALLOCATION)
        self.refused(2, f"pvesm activate {volume}", "lacks data that node 'n2' has written")
        self.run_on(1, "vgcfgrestore -qy -f /share/after ibm")
        self.wait_for_repair()
        other.finish()
        self.assertNotIn("VOLUME_STRAY", self.on(2, "pvesm doctor")[1])

    def test_hidden_volumes_are_shown_and_taken_only_from_a_node_that_was_removed(self):
        lvs = {"del-vm-305-disk-0": "storaged-removing/gone", "vm-306-disk-0.qcow2": "storaged-unfinished/gone/9/9",
               "vm-307-disk-0.qcow2": "storaged-unfinished/n2/1/$(cut -d' ' -f22 /proc/1/stat)"}
        self.addCleanup(self.run_on, 1, "lvremove -qy ibm/vm-307-disk-0.qcow2")
        self.run_on(2, "; ".join(f"lvcreate -qy -an -Zn -L 8M -n {name} --addtag {tag} ibm" for name, tag in lvs.items()))
        self.wait_for_problem(1, "VOLUME_UNFINISHED", "vm-307-disk-0.qcow2 takes 8 MiB", "n2")
        self.restart(1)
        wait_until(lambda: set(lvs) & set(self.lv_sizes()) == {"vm-307-disk-0.qcow2"}, "the removed node's space is free", PATIENCE, 3)


if __name__ == "__main__":
    main()
