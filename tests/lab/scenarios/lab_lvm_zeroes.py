#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: access
"""New space reads as zeroes, on an array that has to write every block."""
import json
import os
import shlex
import shutil

from tests.lab.labkit import san
from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.lab.labthin import MIB, PATIENCE, ThinCase
from tests.lib.proxmox import pveplugin

SECRET = b"SECRET7\n"


class Zeroes(ThinCase):
    KIND = "ze"
    UP = ("--nodes", "2", "--luns", "2", "--size", "128", "--lock", "none", "--cluster", "--storaged")

    def setUp(self):
        if self.on(1, "grep -q 'lvm: ibm' /etc/pve/storage.cfg")[0] != 0:
            self.on_lun(1, (1, 2), f"pvesm vg add {san.wwid(1)} --vgname ibm; pvesm vg extend {san.wwid(2)} --vgname ibm")
            self.sh("pvesm add lvm ibm --vgname ibm; pvesm add dir files --path /run/files --content images")
            for folder in ("pve", "tests/pve"):
                shutil.copytree(f"{REPO}/{folder}", f"{self.lab.share}/plugin/{folder}")
        self.addCleanup(self.remove_volumes)
        self.leave_secrets()

    def sh(self, script, n=1):
        return self.run_on(n, script)

    def leave_secrets(self):
        """Fills all extents on the array, as guests would whose disks were then removed."""
        for row in self.sh("vgs --noheadings --nosuffix --units b -o pv_name,pe_start,pv_size ibm").splitlines():
            device, begin, size = row.split()
            with open(san.backing(self.lab, int(device[-1])), "r+b") as lun:
                lun.seek(int(begin))
                lun.write(SECRET * (int(size) // len(SECRET)))

    def remove_volumes(self):
        for name in self.lv_sizes():
            self.on(2, f"pvesm deactivate ibm:{name}")
            self.sh(f"pvesm deactivate ibm:{name}; pvesm free ibm:{name}")

    def count_nonzero(self, volume, n=1):
        """The bytes of the volume's whole device that are not zero."""
        script = f"pvesm activate {volume}; dd if=$(pvesm path {volume}) bs=1M iflag=direct status=none | tr -d '\\0' | wc -c"
        return int(self.sh(script, n))

    def count_written(self, script):
        """Runs the script on node 1, and returns the MiB that it has written or zeroed on the LUNs."""
        def read_counters():
            stats = self.sh(f"for d in {san.device(1)} {san.device(2)}; do cat /sys/block/$(basename $(realpath $d))/stat; done")
            return sum(int(line.split()[6]) for line in stats.splitlines()) * 512 / MIB
        before = read_counters()
        self.sh(script)
        return read_counters() - before

    def start_and_stop_at(self, point, command):
        """Starts the command on node 1. Returns the process id of its worker, once that stands still at the fault point."""
        self.restart(1, f"lvm.{point}=stop")
        self.sh(f"rm -f /run/status; setsid sh -c '{command}; echo $? > /run/status' > /run/said 2>&1 < /dev/null &")
        find = "ps -eo pid,stat,comm | awk '$2 ~ /^T/ && $3 ~ /storaged-worker/ { print $1 }'"
        return wait_until(lambda: self.sh(find), f"the worker is at {point}", PATIENCE, 0.5)

    def await_command(self):
        """Returns the exit status and the output of the command that start_and_stop_at() has started."""
        status = wait_until(lambda: self.on(1, "cat /run/status 2> /dev/null")[1].strip(), "the command ends", PATIENCE, 0.5)
        return int(status), self.sh("cat /run/said")

    def wait_for_volumes(self, sizes):
        wait_until(lambda: self.lv_sizes() == sizes, f"the group has only {sizes}", PATIENCE, 2)

    def test_new_and_enlarged_volumes_have_only_zeroes_up_to_their_last_extent(self):
        volume = self.alloc(1, 100, "5M")
        self.alloc(1, 101, "4M")  # the first one can't grow in one piece
        self.assertEqual(self.count_nonzero(volume), 0)
        self.sh(f"exec 3< $(pvesm path {volume}); echo data | dd of=$(pvesm path {volume}) conv=fsync status=none; pvesm resize {volume} 21M")
        self.assertEqual((self.device_size(1, volume), self.count_nonzero(volume)), (24 * MIB, len("data\n")))
        self.assertEqual(len(set(self.sh("lvs --noheadings -o devices ibm/vm-100-disk-0 | cut -d'(' -f1").split())), 1)
        self.sh(f"pvesm deactivate {volume}; pvesm resize {volume} 100M")  # more than its LUN has
        self.assertEqual(self.count_nonzero(volume, 2), len("data\n"))
        self.assertEqual(self.lv_sizes(), {"vm-100-disk-0": 100 * MIB, "vm-101-disk-0": 4 * MIB})

    def test_a_striped_volume_grows_by_zeroed_stripes_and_a_mirror_is_refused(self):
        self.sh("lvcreate -qy -i 2 -L 8M -n vm-100-disk-0 ibm; blkdiscard -fz /dev/ibm/vm-100-disk-0; lvchange -an ibm/vm-100-disk-0")
        self.sh("pvesm resize ibm:vm-100-disk-0 20M")
        self.assertEqual(self.count_nonzero("ibm:vm-100-disk-0"), 0)
        self.assertEqual(self.sh("lvs --noheadings -o lv_size,stripes ibm/vm-100-disk-0").split(), ["24.00m", "2"])
        self.sh("lvcreate -qy -an -Zn --type mirror -m 1 --mirrorlog core -L 4M -n vm-101-disk-0 ibm")
        self.refused(1, "pvesm resize ibm:vm-101-disk-0 8M", "can't be zeroed beforehand", "--zero-new-space 0")

    def test_a_qcow2_volume_shows_no_old_data_without_being_zeroed(self):
        self.assertLess(self.count_written("pvesm alloc ibm 100 vm-100-disk-0.qcow2 32M; pvesm resize ibm:vm-100-disk-0.qcow2 64M"), 8)
        said = self.sh("pvesm activate ibm:vm-100-disk-0.qcow2; qemu-io -f qcow2 -t none -c 'write 0 512' -c 'write 40M 512'"
                       " -c 'read -P 0 512 39M' -c 'read -P 0 40961k 23M' /dev/ibm/vm-100-disk-0.qcow2")
        self.assertNotIn("failed", said)

    def test_a_site_can_turn_it_off(self):
        self.sh("pvesm set ibm --zero-new-space 0")
        self.addCleanup(self.sh, "pvesm set ibm --delete zero-new-space")
        self.assertLess(self.count_written("pvesm alloc ibm 100 '' 32M; pvesm resize ibm:vm-100-disk-0 64M"), 2)
        self.assertGreater(self.count_nonzero("ibm:vm-100-disk-0"), 60 * MIB)

    def test_nobody_gets_a_new_volume_or_waits_while_it_is_zeroed(self):
        worker = self.start_and_stop_at("zero.before", "pvesm alloc ibm 100 \"\" 16M")
        self.assertNotIn("vm-100", self.sh("pvesm list ibm", 2))
        self.sh("vgchange -qay ibm", 2)
        self.assertEqual(self.active(2), [])
        self.refused(2, "pvesm activate ibm:zero-vm-100-disk-0")
        self.assertEqual(self.sh("ls /etc/pve/priv/lock /etc/pve/priv/storaged/vg-writers | grep ibm || true"), "")
        self.assertEqual(self.alloc(2, 100), "ibm:vm-100-disk-0")
        self.sh(f"kill -CONT {worker}")
        self.assertEqual(self.await_command(), (0, "successfully created 'ibm:vm-100-disk-1'"))
        self.assertEqual(self.count_nonzero("ibm:vm-100-disk-1", 2), 0)

    def test_a_volume_keeps_its_size_while_it_is_zeroed_and_may_go_to_another_node(self):
        volume = self.alloc(1, 100)
        worker = self.start_and_stop_at("zero.before", f"pvesm resize {volume} 32M")
        self.assertEqual((self.count_nonzero(volume, 2), self.device_size(2, volume)), (0, 8 * MIB))
        self.sh(f"kill -CONT {worker}")
        status, said = self.await_command()
        self.assertTrue(status != 0 and "node 'n2'" in said, said)
        self.wait_for_volumes({"vm-100-disk-0": 8 * MIB})

    def test_of_two_enlargements_the_slower_one_fails(self):
        volume = self.alloc(1, 100)
        worker = self.start_and_stop_at("zero.written", f"pvesm resize {volume} +8M")
        self.sh(f"pvesm resize {volume} +4M", 2)
        self.sh(f"kill -CONT {worker}")
        self.assertIn("was resized, renamed or removed", self.await_command()[1])
        self.assertEqual(self.lv_sizes(), {"vm-100-disk-0": 12 * MIB})

    def test_a_crash_at_any_step_hands_out_nothing(self):
        volume = self.alloc(1, 100)
        allocate, enlarge = "pvesm alloc ibm 101 '' 16M", f"pvesm resize {volume} 32M"
        for point, command in ("before", allocate), ("renamed", allocate), ("before", enlarge), ("removed", enlarge):
            self.restart(1, f"lvm.zero.{point}=kill")
            self.refused(1, command)
            rows = json.loads(self.sh("pvesm list ibm --output-format json", 2))
            self.assertEqual([(row["volid"], row["size"]) for row in rows], [(volume, 8 * MIB)], (point, command))
        self.wait_for_volumes({"vm-100-disk-0": 8 * MIB})

    def test_imports_and_moves_write_each_byte_once(self):
        self.sh("pvesm alloc files 100 vm-100-disk-0.raw 61M; f=$(pvesm path files:100/vm-100-disk-0.raw);"
                "yes | dd of=$f bs=1M seek=8 count=24 iflag=fullblock conv=notrunc status=none")
        self.addCleanup(self.sh, "pvesm free files:100/vm-100-disk-0.raw")
        for volume, command in (("ibm:vm-101-disk-0", "pvesm copy files:100/vm-100-disk-0.raw ibm:vm-101-disk-0"),
                                ("ibm:vm-100-disk-0", "pvesm move files:100/vm-100-disk-0.raw ibm --format raw")):
            self.assertAlmostEqual(self.count_written(command), 65, delta=1)  # 64 MiB, and LVM's metadata
            self.assertEqual(self.count_nonzero(volume), 24 * MIB)

    def test_nobody_gets_the_target_of_a_move_that_has_crashed(self):
        self.sh("pvesm alloc files 100 vm-100-disk-0.raw 8M")
        self.addCleanup(self.sh, "pvesm free files:100/vm-100-disk-0.raw")
        for point in "move.allocated", "move.named", "move.activated":
            self.restart(1, f"{point}=kill")
            self.refused(1, "pvesm move files:100/vm-100-disk-0.raw ibm --format raw")
            name, = self.lv_sizes()
            self.assertRegex(self.refused(2, f"pvesm export ibm:{name} raw+size /run/exported"), "has not filled it|unfinished move|may write to it")
            self.refused(2, f"pvesm activate ibm:{name} --mode read-only")
            self.restart(1)
            self.wait_for_volumes({})

    def test_an_array_that_unmaps_only_whole_units_is_found_out(self):
        """scsi_debug promises zeroes after WRITE SAME with UNMAP, but ignores the parts of its units of 3 MiB."""
        self.sh("modprobe scsi_debug dev_size_mb=48 lbpws=1 lbprz=1 unmap_granularity=6144; udevadm settle")
        self.addCleanup(self.sh, "pvesm remove lying")
        disk = self.sh("ls /sys/bus/pseudo/drivers/scsi_debug/adapter0/host*/target*/*/block")
        wwid = self.sh(f"/lib/udev/scsi_id -g /dev/{disk}")
        self.sh(f"pvesm lun scan; until test -e /dev/mapper/{wwid}; do sleep 1; dmsetup mknodes; done")
        said = self.on(1, f"pvesm lun test {wwid} --confirm {wwid} --nodes n1 2>&1", timeout=PATIENCE)[1]
        self.assertRegex(said, "zeroed blocks read as zeroes +FAILED +a zeroed block still has data")
        self.sh(f"pvesm lun-test remove {wwid}; d=/dev/mapper/{wwid};"
                "yes | dd of=$d bs=1M count=48 iflag=fullblock oflag=direct status=none; vgcreate -qy lying $d;"
                "pvesm add lvm lying --vgname lying --nodes n1; pvesm alloc lying 100 '' 32M")
        self.addCleanup(self.sh, "pvesm deactivate lying:vm-100-disk-0")
        self.assertEqual(self.count_nonzero("lying:vm-100-disk-0"), 0)

    def call_as_proxmox_ve(self, *calls):
        return pveplugin.outcomes(self.sh(shlex.join(pveplugin.command(*calls, top="/share/plugin"))))

    def test_proxmox_ve_gets_zeroes_on_any_storage(self):
        for vmid, is_managed in (100, False), (101, True):
            if is_managed:
                self.sh("mkdir -p /etc/pve/priv/storaged/managed; touch /etc/pve/priv/storaged/managed/ibm")
                self.addCleanup(self.sh, "rm /etc/pve/priv/storaged/managed/ibm")
            volume = f"ibm:vm-{vmid}-disk-0"
            calls = ("vdisk_alloc", "ibm", vmid, "raw", None, 4096), ("volume_resize", volume, 16 * MIB, 1), ("volume_import", 528, volume)
            outcomes = self.call_as_proxmox_ve(*calls)
            self.assertEqual([(one.error, one.result, "lock" in one.builtin) for one in outcomes],
                             [("", [result], False) for result in (volume, 1, f"ibm:vm-{vmid}-disk-1")])
            self.assertEqual([self.count_nonzero(f"ibm:vm-{vmid}-disk-{i}") for i in (0, 1)], [0, 0])
            self.assertEqual(self.device_size(1, volume), 16 * MIB)

    def test_proxmox_ve_waits_for_the_task_and_stops_it_with_its_own(self):
        script = """use PVE::Storage; $SIG{TERM} = sub { die "received interrupt\\n" }; open my $f, ">", "/run/qm.pid"; print $f $$; close $f;
            PVE::Storage::vdisk_alloc({ ids => { ibm => { type => "lvm", vgname => "ibm", shared => 1 } } }, "ibm", 100, "raw", undef, 8192)"""
        with open(os.path.join(self.lab.share, "qm"), "w", encoding="utf-8") as file:
            file.write(script)
        worker = self.start_and_stop_at("zero.before", "perl -I/share/plugin/tests/pve/lib /share/qm")
        wait_until(lambda: "alloc" in self.sh("pvesm task list"), "the task shows", PATIENCE, 1)
        self.sh("sleep 2; test ! -e /run/status; kill $(cat /run/qm.pid)")
        self.assertIn("received interrupt", self.await_command()[1])
        self.on(1, f"kill -CONT {worker}")
        self.wait_for_volumes({})


if __name__ == "__main__":
    main()
