#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A shared volume group without a lock manager, and what other nodes and LVM's own commands leave behind."""
import contextlib

from tests.lab.labkit import cluster, libvirt, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.laboracle import Oracle, finds
from tests.lib.lab.labthin import MIB, PATIENCE, ThinCase


class Others(ThinCase):
    KIND = "lo"
    UP = ("--nodes", "3", "--luns", "2", "--size", "2048", "--lock", "none", "--cluster", "--storaged")

    @contextlib.contextmanager
    def opened(self, n, lv):
        self.run_on(n, f"exec 3< /dev/ibm/{lv}; setsid sleep 9999 > /dev/null 2>&1 < /dev/null & echo $! > /run/opener")
        try:
            yield
        finally:
            self.run_on(n, "pkill -F /run/opener; pidwait -F /run/opener || true")

    def test_a_renamed_lv_gets_no_second_writer(self):
        self.run_on(1, "lvcreate -qy -n wiki -L 8M ibm; lvcreate -qy -an -Zn -n mail -L 8M ibm; pvesm activate ibm:wiki")
        self.run_on(2, "lvrename ibm wiki blog; pvesm activate ibm:mail")
        self.refused(2, "pvesm activate ibm:blog", "node 'n1' under the name 'ibm:wiki'")
        self.run_on(2, "lvrename ibm blog vm-200-disk-0")
        for verb in "activate", "free":
            self.refused(2, f"pvesm {verb} ibm:vm-200-disk-0", "node 'n1' under the name 'ibm:wiki'")
        self.run_on(1, "pvesm deactivate ibm:wiki")
        self.run_on(2, "pvesm activate ibm:vm-200-disk-0; pvesm deactivate ibm:mail")

    def test_a_renamed_volume_is_refused_only_while_its_old_name_is_open(self):
        self.run_on(1, "for i in 210 211 212; do pvesm alloc ibm $i vm-$i-disk-0 8M --format raw; done; "
                       "pvesm activate ibm:vm-210-disk-0; lvchange -ay -K ibm/vm-211-disk-0")
        for old, new in ("vm-210-disk-0", "vm-220-disk-0"), ("vm-211-disk-0", "shop"):
            with self.opened(1, old):
                self.run_on(2, f"lvrename ibm {old} {new}; pvesm activate ibm:vm-212-disk-0")
                commands = ["activate {}", "activate {} --force"] + (["free {}", "resize {} 16M"] if new != "shop" else [])
                for command in commands:
                    self.refused(2, "pvesm " + command.format("ibm:" + new), f"node 'n1' under its old name '{old}'")
            self.run_on(2, f"pvesm activate ibm:{new}; pvesm deactivate ibm:{new}")
        self.run_on(1, "pvesm deactivate ibm:vm-210-disk-0; dmsetup remove ibm-vm--211--disk--0")
        self.run_on(2, "pvesm deactivate ibm:vm-212-disk-0")

    def snapshot_on_node_2(self, vmid):
        volume, lv = self.alloc(1, vmid, "1G"), f"snap_vm-{vmid}-disk-0_daily.qcow2"
        self.run_on(1, f"pvesm snapshot add {volume} daily")
        self.run_on(2, f"pvesm activate {volume} --snapname daily")
        return volume, lv

    def test_a_snapshot_stays_while_another_node_reads_it(self):
        volume, lv = self.snapshot_on_node_2(201)
        with self.opened(2, lv):
            self.refused(1, f"pvesm snapshot remove {volume} daily", "is open on node n2")
            self.refused(1, f"pvesm free {volume}", "is open on node n2")
            self.run_on(1, f"pvesm resize {volume} 2G")
        self.free(1, volume)

    def test_the_device_of_a_merged_snapshot_becomes_a_writable_disk(self):
        volume, _ = self.snapshot_on_node_2(202)
        self.run_on(1, f"pvesm snapshot remove {volume} daily")
        self.run_on(2, f"pvesm activate {volume}; qemu-io -c 'write 0 1M' /dev/ibm/{volume[4:]}")

    def test_the_device_of_a_removed_snapshot_makes_way_for_the_next(self):
        volume, _ = self.snapshot_on_node_2(203)
        self.free(1, volume)
        self.assertEqual(self.alloc(1, 203, "1G"), volume)
        self.run_on(2, f"pvesm activate {volume}; pvesm snapshot add {volume} daily")

    def test_a_lun_stays_under_a_guest_that_pvmove_has_missed(self):
        self.on_lun(1, (1, 2, 3), f"pvesm vg extend {san.wwid(2)} --vgname ibm")
        self.run_on(1, f"lvcreate -qy -an -Zn -n vm-204-disk-0 -L 8M ibm {san.device(2)}")
        self.run_on(3, "pvesm activate ibm:vm-204-disk-0")
        with self.opened(3, "vm-204-disk-0"):
            self.run_on(1, f"pvmove -i1 {san.device(2)}")
            self.refused(1, f"pvesm vg reduce {san.wwid(2)} --vgname ibm", "n3", "vm-204-disk-0")
        self.run_on(1, f"pvesm vg reduce {san.wwid(2)} --vgname ibm")

    def remove_filter_of_node_2(self):
        self.addCleanup(self.run_on, 2, "pvesm vg guard --off 1; cp /run/lvm.conf /etc/lvm/lvm.conf")
        self.run_on(2, "cp /etc/lvm/lvm.conf /run; sed -i -e /global_filter/d -e /use_devicesfile/d /etc/lvm/lvm.conf")

    def test_a_guarded_node_keeps_its_own_groups(self):
        self.remove_filter_of_node_2()
        for name, offset in ("spare", 204800), ("vm-1-own", 409600), ("vm-2-guest", 614400):
            self.addCleanup(self.run_on, 2, f"dmsetup remove --retry {name}")
            self.run_on(2, f"dmsetup create {name} --table '0 65536 linear {san.device(2)} {offset}'; vgcreate -q {name} /dev/mapper/{name}")
        self.addCleanup(self.run_on, 2, "dmsetup remove --retry vm--1--own-data")
        self.run_on(2, "lvcreate -qy -n data -L 8M vm-1-own; exec 3< /dev/vm-1-own/data; pvesm vg guard --vgname spare; pvesm vg guard")
        self.assertEqual(self.run_on(2, "vgs --noheadings -o name 2> /dev/null").split(), ["ibm", "spare", "vm-1-own"])

    def test_a_guarded_node_sees_the_luns_that_another_node_adds(self):
        def group_on_node_2():
            return self.on(2, f"pvs --noheadings -o vg_name {san.device(2)} 2> /dev/null")[1].strip()
        self.remove_filter_of_node_2()
        self.run_on(2, "pvesm vg guard; test -e /etc/lvm/devices/system.devices")
        self.on_lun(1, (1, 2, 3), f"pvesm vg extend {san.wwid(2)} --vgname ibm --force --wipe-signature unknown")  # other tests write to it
        self.assertEqual(group_on_node_2(), "ibm")
        self.run_on(1, f"pvesm vg reduce {san.wwid(2)} --vgname ibm")
        self.run_on(2, "pvesm vg guard")
        self.run_on(1, f"pvesm vg add {san.wwid(2)} --vgname more --locking none; pvesm add lvm more --vgname more")
        wait_until(lambda: group_on_node_2() == "more", "node 2's own LVM sees the new group", 30, 1)
        self.run_on(1, "pvesm remove more; pvesm vg remove more")

    def test_tags_are_read_with_any_separator_in_lvm_conf(self):
        self.addCleanup(self.run_on, 1, "sed -i /list_item_separator/d /etc/lvm/lvmlocal.conf")
        self.run_on(1, """echo 'report { list_item_separator=";" }' >> /etc/lvm/lvmlocal.conf""")
        self.alloc(1, 205, "1G")
        self.assertIn(f" {1024 * MIB} ", self.run_on(1, "pvesm list ibm --vmid 205"))

    def test_a_disk_grows_after_the_target_of_its_migration_has_died(self):
        guest = self.filler(206, 64, burst=8)
        guest.start(1, "-S")
        self.run_on(1, f"pvesm migrate prepare {guest.volume} --target n3")
        self.run_on(3, f"pvesm activate {guest.volume}")
        self.fault("power-cut", 3)
        self.addCleanup(self.boot_and_settle)
        cluster.wait_quorum(self.lab, 1, True, (1, 2))
        guest.qmp("cont")
        guest.wait_state("io-error")
        self.assertEqual(self.device_size(1, guest.volume), 32 * MIB)
        self.run_on(1, f"pvesm migrate abort {guest.volume}")
        guest.finish()

    def test_storaged_finishes_an_extension_before_it_stops(self):
        marks = "ls /etc/pve/priv/storaged/vg-writers"
        cluster.restart_storaged(self.lab, 1, f"--stop-timeout {PATIENCE}", "lvm.thin.locked=stop@1")  # its unit has that option
        guest = self.filler(209, 64, burst=8)
        guest.start(1)
        wait_until(lambda: self.on(1, "pgrep -r T storaged-worker > /run/stopped")[0] == 0, "an extension begins", PATIENCE, 1)
        self.run_on(1, "exec 3> /run/lock/lvm/V_ibm:aux; flock 3; setsid sleep 9999 > /dev/null 2>&1 < /dev/null & echo $! > /run/locker")
        self.run_on(1, "pkill -CONT -F /run/stopped")
        wait_until(lambda: self.run_on(2, marks), "lvextend waits for its lock", PATIENCE, 1)
        self.run_on(1, ": > /run/storaged.log; pkill -F /run/storaged.pid; until grep -q stopping /run/storaged.log; do sleep 0.2; done;"
                       "pkill -F /run/locker; pidwait -F /run/storaged.pid || true")
        left = self.run_on(2, marks)
        cluster.start_storaged(self.lab, 1)
        self.assertEqual(left, "")
        guest.finish()

    def boot_and_settle(self):
        self.fault("boot", 3)
        wait_until(lambda: not self.run_on(1, "ls /etc/pve/priv/storaged/tickets"), "the migration has ended", PATIENCE, 1)

    def test_under_libvirt_it_grows_although_nobody_aborts_the_ticket(self):
        libvirt.up(self.lab)
        guest = self.filler(207, 64, burst=8)
        self.run_on(1, f"virsh -q create --paused {guest.domain()}; pvesm migrate prepare {guest.volume} --target n3")
        self.run_on(3, f"pvesm activate {guest.volume}; lvchange -an {guest.disk}")  # as after a reboot
        self.run_on(1, f"virsh resume {guest.name}")
        guest.wait_done()
        self.run_on(1, f"pvesm migrate abort {guest.volume}")
        wait_until(lambda: not self.run_on(1, "ls /etc/pve/priv/storaged/tickets"), "the migration has ended", PATIENCE, 1)
        self.run_on(1, f"virsh destroy {guest.name}; pvesm activate {guest.volume}")
        self.assertEqual(guest.numbers(1), guest.last)

    def test_while_a_node_is_fenced_new_paths_fail_no_write(self):
        """It runs last."""
        self.run_on(1, "pvesm alloc ibm 208 '' 8M --format raw; pvesm activate ibm:vm-208-disk-0; pvesm fence n3 --yes")
        self.fault("power-cut", 3)
        wait_until(lambda: "0x1" in self.on(1, f"multipathd getprkey map {san.wwid(1)}")[1], "multipathd has the key", PATIENCE, 1)
        writer = Oracle(self.lab, "paths", "/dev/ibm/vm-208-disk-0", blocks=64, pause=20).write(1)
        self.fault("path-down", 1, 2)
        san.wait_paths(self.lab, 1, 2)
        self.fault("path-up", 1, 2)
        san.wait_paths(self.lab, 1, 4)
        self.run_on(1, "iscsiadm -m node -p 10.77.3.201 -u; udevadm settle; iscsiadm -m node -p 10.77.3.201 -l")
        san.wait_paths(self.lab, 1, 4)
        self.assertEqual(finds(writer.end()), {})


if __name__ == "__main__":
    main()
