#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A shared volume group without a lock manager: who may activate a volume, and a node whose write of the metadata is late.

The tests run in the order of their names.
"""
import shlex
import shutil

from tests.lab.labkit import cluster, san
from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL, FenceWords
from tests.lib.proxmox import pveplugin


class Leases(FenceWords, LabCase):
    KIND = "le"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "none", "--cluster", "--storaged")

    def volumes(self):
        return self.must(1, "vgck ibm && lvs --noheadings -o lv_name ibm", timeout=120).split()

    def hold_a_write(self, vmid):
        """Node 3 has read the metadata, and its write of the new version waits in its kernel."""
        self.fault("lun-slow-writes", 3, 1, 900000)
        self.must(3, f"setsid pvesm alloc ibm {vmid} '' 4M > /dev/null 2>&1 < /dev/null &")
        wait_until(lambda: self.must(3, "dmsetup status lun1").split()[4] != "0", "a delayed write on node 3", 120, 0.5)

    def test_1_it_is_the_default_and_its_storage_is_shared(self):
        self.on_lun(1, ALL, f"pvesm vg add {san.wwid(1)} --vgname ibm")
        self.assertRegex(self.must(1, "pvesm vg show ibm", timeout=120), r"Locking:? +none")
        self.fault("lun-good", 3, 1)
        self.assertIn("shared 1", self.must(1, "pvesm add lvm ibm --vgname ibm && cat /etc/pve/storage.cfg", timeout=120))
        wait_until(lambda: len(set(self.keys())) == 3, "a key of each node", 120, 1)

    def test_2_a_second_node_is_refused_and_lvm_skips_the_disk(self):
        volume = self.alloc(1, 100)
        self.must(1, "grep vm-100-disk-0 /etc/lvm/backup/ibm")
        self.must(1, f"pvesm activate {volume}", timeout=120)
        self.refused(2, f"pvesm activate {volume}", "is active on node 'n1'")
        self.must(2, "vgchange -ay ibm && lvchange -ay ibm/vm-100-disk-0 && test ! -e /dev/ibm/vm-100-disk-0", timeout=120)
        self.must(2, "lvchange -ay -K ibm/vm-100-disk-0 && test -b /dev/ibm/vm-100-disk-0 && lvchange -an ibm/vm-100-disk-0", timeout=120)

    # Guarantee: one-writer
    def test_2_a_storage_that_is_local_by_mistake_gives_no_second_holder(self):
        volume = self.alloc(1, 150)

        def edit(command, is_shared):
            self.must(1, command, timeout=120)
            for n in 1, 2:
                wait_until(lambda n=n: f'"shared":{is_shared}' in self.must(n, "pvesm status --storage ibm --output-format json"),
                           "the node has the new storage.cfg", 60, 0.5)
        self.must(1, f"cp /etc/pve/storage.cfg /run/shared.cfg && pvesm activate {volume}", timeout=120)
        holder = self.must(1, "sleep 600 < /dev/ibm/vm-150-disk-0 > /dev/null 2>&1 & echo $!").strip()
        edit("grep -v 'shared 1' /run/shared.cfg > /etc/pve/storage.cfg", 0)
        self.refused(2, f"pvesm activate {volume}", "is active on node 'n1'")
        self.must(1, f"kill {holder}; pvesm activate {volume}", timeout=120)
        self.refused(2, f"pvesm activate {volume}", "is active on node 'n1', which uses the same volume group")
        for n, command in (2, f"free {volume}"), (1, "alloc ibm 151 '' 4M"), (2, "alloc ibm 151 '' 4M"):
            self.refused(n, f"pvesm {command}", "no cluster-wide lock for changing it")
        self.must(1, f"pvesm deactivate {volume}", timeout=120)
        self.must(2, f"pvesm activate {volume}", timeout=120)
        edit("pvesm set ibm --shared 0", 0)
        self.must(1, f"pvesm activate {volume} && pvesm deactivate {volume}", timeout=120)
        self.must(2, f"pvesm deactivate {volume}", timeout=120)
        edit("cat /run/shared.cfg > /etc/pve/storage.cfg", 1)
        self.must(1, f"pvesm free {volume}", timeout=120)
        wait_until(lambda: not self.must(1, "ls /etc/pve/priv/storaged/group-users").strip(), "the nodes withdraw their records", 60, 0.5)

    def test_2_autoactivation_stays_while_a_script_relies_on_it(self):
        self.must(2, """vgchange -y --setautoactivation y ibm && lvcreate -y -L 4m -n vm-160-disk-0 ibm &&
                  qemu-system-x86_64 -name old -S -m 16 -accel tcg,tb-size=16 -nodefaults -display none -daemonize -pidfile /run/old.pid \\
                  -drive if=virtio,format=raw,file=/dev/ibm/vm-160-disk-0""", timeout=240)
        self.refused(1, "pvesm repair ibm", "nothing would activate volume 'ibm:vm-160-disk-0' for guest old")
        self.must(2, "pvesm activate ibm:vm-160-disk-0", timeout=120)
        self.assertIn("is not activated at boot", self.must(1, "pvesm repair ibm", timeout=120))
        self.must(2, "pkill -F /run/old.pid; pidwait -F /run/old.pid; true")
        self.must(2, "pvesm deactivate ibm:vm-160-disk-0 && pvesm free ibm:vm-160-disk-0", timeout=240)

    def test_2_autoactivation_stays_while_a_volume_is_mounted(self):
        conf = "/etc/pve/nodes/n2/lxc/161.conf"
        self.must(2, """vgchange -y --setautoactivation y ibm && lvcreate -y -L 4m -n vm-161-disk-0 ibm &&
                  mkfs.ext4 -q /dev/ibm/vm-161-disk-0 && mount --mkdir /dev/ibm/vm-161-disk-0 /run/data""", timeout=240)
        self.refused(1, "pvesm repair ibm", "volume 'ibm:vm-161-disk-0' for the mount at /run/data after a reboot of node n2")
        self.must(2, f"mkdir -p $(dirname {conf}) && echo rootfs: ibm:vm-161-disk-0 > {conf}")
        self.assertIn("VG_AUTOACTIVATION", self.must(1, "pvesm repair ibm --dry-run", timeout=120))
        self.must(2, f"rm {conf} && lvrename ibm vm-161-disk-0 data && pvesm repair ibm", timeout=240)
        self.must(2, "umount /run/data && lvchange -an ibm/data && vgchange -aay ibm && test -b /dev/ibm/data", timeout=120)
        self.must(2, "lvremove -y ibm/data && vgchange -y --setautoactivation n ibm", timeout=120)

    def test_2_on_proxmox_ve_a_node_without_storaged_stops_only_its_own_guests(self):
        conf, volume = "/etc/pve/nodes/n2/qemu-server/100.conf", "ibm:vm-100-disk-0"
        self.must(1, f"pvesm deactivate {volume} && install /bin/false /usr/sbin/qm", timeout=120)
        cluster.restart_storaged(self.lab, 1)
        self.must(2, "pkill -F /run/storaged.pid; pidwait -F /run/storaged.pid; true", timeout=120)
        self.must(1, "pvesm alloc ibm 100 vm-100-fleece-0 4M && pvesm free ibm:vm-100-fleece-0", timeout=240)
        self.refused(1, f"pvesm free {volume}", "n2")
        self.must(2, f"rm /etc/pve/priv/storaged/running/n2.json && mkdir -p $(dirname {conf}) && echo scsi0: {volume} > {conf}")
        self.refused(1, f"pvesm activate {volume}", "n2")
        self.must(1, f"rm {conf} && pvesm activate {volume} && rm /usr/sbin/qm", timeout=120)
        for n in 1, 2:
            cluster.restart_storaged(self.lab, n)

    def pve_error(self, *calls):
        text = self.must(1, shlex.join(pveplugin.command(*calls, top="/share/plugin")), timeout=600)
        return "".join(outcome.error for outcome in pveplugin.outcomes(text))

    def test_2_proxmox_ve_ends_a_merge_beside_a_silent_node_or_does_not_begin_it(self):
        conf, volume = "/etc/pve/nodes/n2/qemu-server/150.conf", "ibm:vm-150-disk-0.qcow2"
        switch, begin = "/etc/pve/priv/storaged/managed/ibm", ("qemu_volume_snapshot_delete", volume, "s1")
        for folder in "pve", "tests/pve":
            shutil.copytree(f"{REPO}/{folder}", f"{self.lab.share}/plugin/{folder}")
        self.must(1, f"""pvesm set ibm --snapshot-as-volume-chain 1 && pvesm alloc ibm 150 '' 4M --format qcow2 && pvesm snapshot add {volume} s1 &&
                  pvesm activate {volume} && install /bin/false /usr/sbin/qm && mkdir -p $(dirname {switch} {conf}) && touch {switch}""", timeout=240)
        cluster.restart_storaged(self.lab, 1)
        self.must(2, f"pkill -F /run/storaged.pid; pidwait -F /run/storaged.pid; echo scsi0: {volume} > {conf}", timeout=120)
        self.assertIn("node 'n2' may still have devices", self.pve_error(begin))
        self.must(1, f"rm {conf}")
        self.assertEqual(self.pve_error(begin), "")
        # After the merge, QEMU writes to the snapshot. An obstacle that has come meanwhile is gone after the second refusal.
        self.must(1, "exec 3<> /dev/ibm/snap_vm-150-disk-0_s1.qcow2; sleep infinity > /dev/null 2>&1 < /dev/null & echo $! > /run/merged")
        self.must(1, f"echo scsi0: {volume} > {conf}")
        drop = f"""BEGIN {{ *CORE::GLOBAL::sleep = sub {{ unlink '{conf}' if $::pauses++ }} }} use PVE::Storage;
            PVE::Storage::volume_snapshot_delete({{ ids => {{ ibm => {{ type => 'lvm', vgname => 'ibm' }} }} }}, '{volume}', 'current', 1)"""
        self.must(1, shlex.join(["perl", "-I/share/plugin/tests/pve/lib", "-e", drop]), timeout=600)
        self.assertEqual([lv for lv in self.volumes() if "150" in lv], ["vm-150-disk-0.qcow2"])
        self.must(1, "pkill -F /run/merged; pidwait -F /run/merged; true")
        self.assertEqual(self.pve_error(("vdisk_free", volume)), "")
        self.must(1, f"rm /usr/sbin/qm {switch} && pvesm set ibm --delete snapshot-as-volume-chain", timeout=120)
        for n in 1, 2:
            cluster.restart_storaged(self.lab, n)

    # Guarantee: one-writer
    def test_3_the_write_of_a_killed_worker_holds_the_others_back_until_it_ends(self):
        self.hold_a_write(101)
        self.must(3, "kill -9 $(cat /run/storaged.pid) && { kill -9 $(pidof storaged-worker); true; }")  # idle ones end by themselves
        cluster.start_storaged(self.lab, 3)  # releases the storage's lock
        self.refused(1, "pvesm alloc ibm 102 '' 4M", "node 'n3' has not finished a change")
        self.fault("lun-good", 3, 1)
        self.alloc(1, 102)
        self.assertEqual(self.volumes(), ["vm-100-disk-0", "vm-102-disk-0"])

    def test_4_a_thin_disk_needs_the_lock_of_its_storage_only_to_change_the_metadata(self):
        lock, volume = "/etc/pve/priv/lock/storage-ibm", "ibm:vm-110-disk-0.qcow2"
        self.must(1, "pvesm set ibm --thin 1 --thin-step 8", timeout=120)
        self.must(1, f"pvesm alloc ibm 110 '' 1G --format qcow2 && pvesm snapshot add {volume} daily", timeout=240)
        self.must(1, "lvchange --addtag storaged-loose ibm/snap_vm-110-disk-0_daily.qcow2", timeout=120)  # as after a live snapshot

        def version():
            return self.must(1, "vgs --noheadings -o vg_seqno ibm", timeout=120)
        before = version()
        self.must(3, f"mkdir {lock}")
        self.must(1, f"pvesm activate {volume} && pvesm migrate prepare {volume} --target n2", timeout=240)
        self.must(2, f"pvesm activate {volume}", timeout=120)
        self.must(1, f"pvesm migrate commit {volume}", timeout=120)
        wait_until(lambda: not self.must(2, "ls /etc/pve/priv/storaged/tickets"), "the migration has ended", 50, 0.5)
        self.must(2, f"pvesm deactivate {volume}", timeout=120)
        self.assertEqual(version(), before)
        self.must(3, f"rmdir {lock}")
        self.assertNotIn("storaged-loose", self.must(1, f"pvesm activate {volume} && pvesm deactivate {volume} && lvs -o lv_tags ibm", timeout=240))

        self.must(1, f"lvrename ibm {volume[4:]} new-{volume[4:]}", timeout=120)  # as after a crash in a snapshot
        before = version()
        self.must(3, f"mkdir {lock}")
        self.must(1, f"setsid sh -c 'pvesm activate {volume} && touch /run/active' > /dev/null 2>&1 < /dev/null &")
        wait_until(lambda: '"waiting":1' in self.must(1, "pvesm cluster lock list --output-format json"), "the activation waits", 60, 0.5)
        self.assertEqual(version(), before)
        self.must(3, f"rmdir {lock}")
        wait_until(lambda: self.on(1, "test -e /run/active")[0] == 0, "the volume is active", 120, 0.5)
        self.must(1, f"pvesm deactivate {volume} && pvesm free {volume} && pvesm set ibm --thin 0", timeout=240)

    # Guarantee: one-writer
    def test_5_a_frozen_node_holds_them_back_until_it_is_fenced(self):
        before = self.volumes()
        self.hold_a_write(103)
        self.fault("freeze", 3)
        cluster.wait_quorum(self.lab, 1, True, (1, 2))
        self.must(1, "rmdir /etc/pve/priv/lock/storage-ibm")  # as after 120 s
        with open("/proc/cpuinfo") as processors:  # the nodes run on those of the host
            self.assertEqual("virtual" in self.must(1, "cat /etc/pve/priv/storaged/vg-writers/ibm@n3"), "hypervisor" in processors.read())
        self.refused(1, "pvesm alloc ibm 104 '' 4M", "pvesm fence n3")
        self.must(1, "pvesm fence n3", timeout=240)
        self.alloc(1, 104)
        self.fault("thaw", 3)
        san.wait_paths(self.lab, 3, 4)
        self.fault("lun-good", 3, 1)
        self.must(3, "flock /run/storaged/vg-writers/ibm@n3 true", timeout=180)  # its command has ended
        self.assertEqual(self.volumes(), [*before, "vm-104-disk-0"])

    def test_6_a_silent_node_is_fenced_so_that_thin_disks_can_grow(self):
        self.fault("power-cut", 3)
        self.boot_and_unfence()
        for n in 1, 2:
            cluster.restart_storaged(self.lab, n, "--gone-after 5")
        self.must(1, "pvesm set ibm --thin 1 && echo 'fence-with-pve-ha: 1' >> /etc/pve/cluster.cfg", timeout=120)
        self.fault("lun-good", 3, 1)
        self.must(3, "rm /var/lib/storaged/vgs/ibm.json")  # it names the device below the one that delays
        cluster.restart_storaged(self.lab, 3)
        self.hold_a_write(105)
        self.fault("split", "1,2", "3")
        wait_until(lambda: self.on(1, "grep 'n3. may be running at' /run/storaged.log")[0] == 0, "n1 spares the node that answers", 180, 1)
        self.assertFalse(self.is_reserved())
        self.assertIn("VG_CHANGE_UNFINISHED", self.on(1, "pvesm doctor", timeout=180)[1])
        self.fault("power-cut", 3)
        self.fault("heal")
        wait_until(lambda: self.fencing()["n3"]["state"] == "fenced", "n3 is fenced", 180, 1)
        self.alloc(1, 106)
        self.fault("boot", 3)
        wait_until(lambda: self.fencing()["n3"]["state"] == "unfenced", "n3 is unfenced", 180, 1)
        self.alloc(3, 107)


if __name__ == "__main__":
    main()
