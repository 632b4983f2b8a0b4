#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""One node's trouble, habits and settings don't reach the other nodes of a shared volume group. Node 3 only votes.

The tests run in the order of their names.
"""
from tests.lab.labkit import net, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.laboracle import Oracle, finds
from tests.lib.lab.labthin import MIB, PATIENCE, ThinCase

MARKS = "ls /etc/pve/priv/storaged/vg-writers"


class Trouble(ThinCase):
    KIND = "tr"
    UP = ("--nodes", "3", "--luns", "2", "--size", "1024", "--lock", "none", "--cluster", "--storaged")

    def setUp(self):
        """The first test makes the storage."""

    def until(self, n, script):
        wait_until(lambda: self.on(n, script, timeout=PATIENCE)[0] == 0, f"n{n}: {script}", PATIENCE, 2)

    def wait_paths(self, n, lun, count):
        self.until(n, f"test $(multipathd show paths raw format '%m %t' | grep -c '{san.wwid(lun)} active') = {count}")

    def test_1_a_group_for_two_of_three_nodes_has_no_system_id(self):
        self.until(3, "multipath -F; iscsiadm -m node -U all; udevadm settle; multipath -F; ! ls /dev/mapper/3*")
        self.run_on(3, "mkdir -p /run/plugins; cp /build/plugins/dir.so /build/plugins/multipath.so /run/plugins; pkill -F /run/storaged.pid;"
                       "pidwait -F /run/storaged.pid || true; /share/node/storaged-up --plugin-dir /run/plugins")
        self.run_on(1, """echo 'global { system_id_source = "uname" } backup { archive = 1 }' >> /etc/lvm/lvmlocal.conf""")
        self.refused(1, f"pvesm vg add {san.wwid(1)} --vgname ibm", "n3")
        self.on_lun(1, (1, 2), f"pvesm vg add {san.wwid(1)} --vgname ibm --nodes n1,n2")
        self.run_on(1, "pvesm add lvm ibm --vgname ibm --nodes n1,n2 --thin 1 --thin-step 8")
        self.assertEqual(self.run_on(2, "vgs --noheadings -o vg_name,vg_systemid ibm"), "ibm")

    def test_2_vgchange_activates_only_what_a_host_mounts(self):
        self.run_on(1, "pvesm alloc ibm 100 '' 8M --format raw")
        self.run_on(2, "vgchange -ay ibm")
        self.assertEqual(self.active(2), [])
        self.run_on(2, "for n in 101 102; do lvcreate -y -L 8m -n vm-$n-disk-0 ibm; done; lvchange -an ibm/vm-101-disk-0;"
                       "mkfs.ext4 -q /dev/ibm/vm-102-disk-0; mount --mkdir /dev/ibm/vm-102-disk-0 /run/data")
        self.run_on(1, "pvesm vg protect ibm")
        self.run_on(2, "umount /run/data; vgchange -an ibm; vgchange -ay ibm")
        self.assertEqual(self.active(2), ["vm-102-disk-0"])
        self.run_on(2, "vgchange -an ibm")

    def test_3_a_removal_is_archived_and_a_new_volume_has_no_old_signature(self):
        place = "lvs --noheadings -o seg_pe_ranges ibm/vm-102-disk-0"
        before = self.run_on(1, place)
        self.run_on(1, "pvesm free ibm:vm-102-disk-0; grep -q 'before.*lvremove.*vm-102-disk-0' /etc/lvm/archive/*")
        self.run_on(1, "pvesm alloc ibm 102 '' 8M --format raw; pvesm activate ibm:vm-102-disk-0")
        self.assertEqual((self.run_on(1, place), self.run_on(1, "wipefs /dev/ibm/vm-102-disk-0")), (before, ""))
        self.run_on(1, "pvesm deactivate ibm:vm-102-disk-0")

    def grow_while_udev_hangs(self, vmid, script, device):
        """The last command of the script activates the device on node 2, and then waits for udev."""
        guest = self.filler(vmid, 24)
        self.run_on(2, "pvesm activate ibm:vm-100-disk-0; udevadm control --stop-exec-queue")
        try:
            self.run_on(2, script + " > /dev/null 2>&1 < /dev/null &")
            self.until(2, f"dmsetup ls | grep {device}")
            self.assertEqual(self.run_on(1, MARKS), "")
            guest.start(1)
            guest.finish()
        finally:
            self.run_on(2, "udevadm control --start-exec-queue")
        self.until(2, "! pgrep -x pvesm")

    def test_4_a_disk_grows_while_udev_hangs_on_another_node(self):
        self.run_on(2, "pvesm set ibm --zero-new-space 0")  # then an enlargement needs no new device
        self.addCleanup(self.run_on, 2, "pvesm set ibm --delete zero-new-space")
        self.grow_while_udev_hangs(110, "pvesm resize ibm:vm-100-disk-0 16M; setsid pvesm alloc ibm 111 '' 4M --format qcow2", "ibm-vm--111--disk--0")

    def test_4_a_disk_grows_while_udev_holds_up_the_zeroing_on_another_node(self):
        self.grow_while_udev_hangs(114, "setsid pvesm resize ibm:vm-100-disk-0 20M", "ibm-zero--vm--100--disk--0")

    def test_4_a_disk_grows_while_the_lock_is_held_and_a_voter_has_never_run_storaged(self):
        lock = "/etc/pve/priv/lock/storage-ibm"
        guest = self.filler(113, 24)
        self.run_on(3, "pkill -F /run/storaged.pid; pidwait -F /run/storaged.pid || true; rm /etc/pve/priv/storaged/fencing/node-n3.json")
        self.addCleanup(self.run_on, 3, "/share/node/storaged-up --plugin-dir /run/plugins")
        self.until(2, f"mkdir {lock}")
        self.addCleanup(self.run_on, 2, f"rmdir {lock}")
        self.run_on(2, f"setsid sh -c 'while sleep 10 && test -d {lock}; do touch -c {lock}; done' > /dev/null 2>&1 < /dev/null &")
        guest.start(1)
        guest.finish()

    def test_5_a_disk_with_leaked_clusters_grows_beyond_its_full_size(self):
        guest = self.filler(112, 20, size="24M", burst=4)
        image = ('json:{"driver":"qcow2","file":{"driver":"blkdebug","inject-error":[{"event":"l2_update"}],'
                 '"image":{"driver":"host_device","filename":"' + guest.disk + '"}}}')
        self.run_on(1, f"qemu-io -f qcow2 -c 'write -P 0 0 4k' {guest.disk};"
                       f"qemu-io -t writeback -c 'write 1M 12M' -c flush -c 'sigraise 9' '{image}' || true")
        guest.start(1)
        guest.finish()
        self.assertGreater(self.device_size(1, guest.volume), 32 * MIB)

    def test_6_the_group_grows_while_a_node_has_lost_a_fabric(self):
        writer = Oracle(self.lab, "fabric", "/dev/ibm/vm-100-disk-0").write(2)
        self.fault("path-down", 2, net.FABRIC_B)
        self.addCleanup(self.fault, "path-up", 2, net.FABRIC_B)
        for lun in 1, 2:
            self.wait_paths(2, lun, 2)
        self.run_on(2, "vgs")  # writes LVM's hints
        self.run_on(1, f"pvesm vg extend {san.wwid(2)} --vgname ibm")
        self.assertEqual(self.run_on(2, "vgs --noheadings -o pv_count,vg_missing_pv_count ibm").split(), ["2", "0"])
        self.fault("lun-resize", 1, 2048)
        self.wait_paths(2, 1, 2)  # the lab's array removes the LUN for a moment, and a write in that moment fails its paths
        self.run_on(1, f"pvesm lun resize {san.wwid(1)}")
        self.assertGreater(int(self.run_on(2, "vgs --noheadings --nosuffix --units b -o vg_size ibm")), 3000 * MIB)
        self.fault("path-up", 2, net.FABRIC_B)
        self.wait_paths(2, 1, 4)
        self.assertEqual(finds(writer.end()), {})
        self.run_on(1, f"pvesm vg reduce {san.wwid(2)} --vgname ibm")

    def test_7_a_node_without_the_plugin_blocks_no_fence(self):
        self.fault("power-cut", 2)
        self.until(1, "! corosync-quorumtool -l | grep -w n2")
        self.assertIn("ibm: fenced by", self.run_on(1, "pvesm fence n2 --yes 2>&1"))

    def test_8_a_node_without_the_plugin_extends_and_ends_the_fence(self):
        def reserved():
            return ["Key=" in self.run_on(1, f"sg_persist -r /dev/mapper/{san.wwid(lun)}") for lun in (1, 2)]
        self.run_on(3, f"pvesm vg extend {san.wwid(2)} --vgname ibm")
        self.assertEqual(reserved(), [True, True])
        self.run_on(3, "pvesm unfence n2 --force")
        self.assertEqual(reserved(), [False, False])


if __name__ == "__main__":
    main()
