#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Programs that write to a disk on LVM without a guest: qemu-img, qemu-io, qemu-nbd and dd."""
import itertools

from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labthin import MIB, PATIENCE, Filler, ThinCase

VMIDS = itertools.count(100)


class Writers(ThinCase):
    KIND = "wr"
    UP = ("--nodes", "1", "--luns", "1", "--size", "4096", "--lock", "none", "--memory", "1024M", "--storaged")

    def setUp(self):
        super().setUp()
        self.vmid = next(VMIDS)
        self.volume, self.device = f"ibm:vm-{self.vmid}-disk-0.qcow2", f"/dev/ibm/vm-{self.vmid}-disk-0.qcow2"
        self.addCleanup(self.sh, "for v in $(pvesm list ibm | grep -o '^ibm:[^ ]*'); do pvesm deactivate $v; pvesm free $v; done")

    def sh(self, script):
        return self.run_on(1, script)

    def new_disk(self, step=128):
        self.sh(f"pvesm set ibm --thin-step {step}; pvesm alloc ibm {self.vmid} '' 8G; pvesm activate {self.volume}")

    def mib(self):
        return self.lv_sizes()[self.volume.split(":")[1]] // MIB

    def wait_returned(self, most_mib):
        wait_until(lambda: self.mib() <= most_mib and not self.sh("ls /var/lib/storaged/loans"), "the room is returned", PATIENCE, 1)

    def hold_open(self, options=""):
        self.sh(f"qemu-nbd --fork --persistent --pid-file /run/nbd.pid --socket /run/nbd.sock -f qcow2 {options} {self.device}")
        self.addCleanup(self.close)

    def close(self):
        self.sh("if [ -e /run/nbd.pid ]; then pkill -F /run/nbd.pid; pidwait -F /run/nbd.pid; rm -f /run/nbd.pid; fi || true")

    def copy(self, mib, target):
        source = f'json:{{"driver":"null-co","size":{mib * MIB},"read-zeroes":true}}'
        return f"qemu-img convert -n -S 0 '{source}' {target}"

    def test_qemu_img_at_full_speed_through_the_page_cache(self):
        self.new_disk()
        self.sh(self.copy(1200, f"-O qcow2 {self.device}"))
        self.wait_returned(1200 + 4 * 128)
        self.assertIn("9600/", self.sh(f"qemu-img check {self.device}"))

    def test_qemu_nbd_and_then_qemu_io(self):
        self.new_disk()
        self.hold_open("--cache none")
        self.sh(self.copy(600, "-O raw nbd:unix:/run/nbd.sock"))
        self.close()
        writes = " ".join(f"-c 'write -q -P 7 {at}M 50M'" for at in range(1000, 1600, 50))
        self.sh(f"qemu-io {writes} {self.device}")
        self.wait_returned(1200 + 4 * 128)
        self.sh(f"qemu-io -r {writes.replace('write', 'read')} {self.device}")

    def test_dd_of_a_qcow2_file(self):
        self.new_disk(32)
        self.sh("qemu-img create -f qcow2 -o cluster_size=4096 /run/disk.qcow2 1G; qemu-io -c 'write -P 3 0 250M' /run/disk.qcow2")
        self.addCleanup(self.sh, "rm /run/disk.qcow2")
        self.sh("for i in $(seq 0 25); do dd if=/run/disk.qcow2 bs=10M skip=$i count=1 status=none; sleep 0.7; done | "
                f"dd of={self.device} bs=1M iflag=fullblock oflag=direct status=none")
        self.sh(f"qemu-io -r -c 'read -P 3 0 250M' {self.device}")

    def test_one_process_for_each_chunk(self):
        self.new_disk(32)
        self.sh(f"for at in $(seq 0 4 200); do qemu-io -c \"write -q ${{at}}M 4M\" {self.device}; sleep 0.2; done")
        self.wait_returned(210 + 4 * 32)

    def test_a_reader_gets_nothing_and_an_idle_writer_little(self):
        self.new_disk()
        self.hold_open("--read-only")
        self.sh("qemu-io -r -f raw " + "-c 'read -q 0 4M' -c 'sleep 1000' " * 5 + "nbd:unix:/run/nbd.sock")
        self.assertEqual(self.mib(), 256)
        self.close()
        self.hold_open()
        wait_until(lambda: self.mib() > 256, "a loan", PATIENCE, 1)
        self.assertLess(self.mib(), 530)

    def test_a_program_that_opens_the_disk_while_it_shrinks_loses_nothing(self):
        self.new_disk(32)
        for point in ("thin.trim", "thin.shortened"):
            self.restart(1, f"lvm.{point}=stop@1")
            self.hold_open()
            wait_until(lambda: self.mib() > 128, "a loan", PATIENCE, 1)
            self.sh("qemu-io -f raw -c 'write -P 1 0 40M' nbd:unix:/run/nbd.sock")
            wait_until(lambda: self.mib() > 260, "a second loan", PATIENCE, 1)
            self.close()
            worker = self.sh("until pgrep --parent $(cat /run/storaged.pid) --runstates T; do sleep 1; done")
            mib = 100 if point == "thin.trim" else 50  # beyond the place of the cut, and up to it
            self.sh(f"qemu-io -c 'write -P 2 1G {mib}M' {self.device}; kill -CONT {worker}")
            self.restart(1)
            self.wait_returned(300)
            self.sh(f"qemu-img check {self.device}; qemu-io -r -c 'read -P 1 0 40M' -c 'read -P 2 1G {mib}M' {self.device}")
            self.sh(f"pvesm deactivate {self.volume}; pvesm free {self.volume}")
            self.new_disk(32)

    def test_saferemove_zeroes_what_a_writer_has_given_up(self):
        self.sh("pvesm set ibm --saferemove 1")
        self.addCleanup(self.sh, "pvesm set ibm --saferemove 0")
        self.new_disk(16)
        self.hold_open()
        wait_until(lambda: self.mib() >= 64, "a loan", PATIENCE, 1)
        self.sh(f"yes SECRETSECRET | dd of={self.device} bs=1M seek=60 count=1 iflag=fullblock oflag=direct status=none")
        self.sh("qemu-io -f raw -c 'write 0 12M' nbd:unix:/run/nbd.sock")
        wait_until(lambda: self.mib() >= 100, "a second loan", PATIENCE, 1)
        left = "dd if=$(pvs --noheadings -o pv_name | xargs) bs=1M count=96 iflag=direct status=none | grep -ac SECRETSECRET || true"
        self.assertNotEqual(self.sh(left), "0")
        self.close()
        self.wait_returned(52)
        self.assertEqual(self.sh(left), "0")

    def test_a_full_group_fails_the_copy_with_an_alarm_and_guests_keep_their_reserve(self):
        self.new_disk(32)
        other = f"ibm:vm-{self.vmid + 500}-disk-0.qcow2"
        self.sh(f"pvesm alloc ibm {self.vmid + 500} '' 1G; pvesm activate {other}")
        free = int(self.sh("vgs --noheadings --nosuffix --units b -o vg_free ibm")) // MIB
        self.sh(f"lvcreate -qy -an -Zn -n rest -L {free - 200}M ibm")
        self.addCleanup(self.sh, "lvremove -qy ibm/rest")
        self.refused(1, self.copy(400, f"-r 8M -t none -O qcow2 {self.device}"), "No space left")
        self.assertGreater(self.mib(), 190)
        self.wait_for_problem(1, "THIN_COPY_LACKS_SPACE", f"(qemu-img) wrote to thin disk {self.volume}")
        guest = Filler(self, other, 70)
        self.addCleanup(guest.end, 1)
        guest.start(1)
        guest.finish()

    def test_a_copy_to_an_inactive_volume_is_kept(self):
        self.new_disk()
        volume = f"ibm:vm-{self.vmid}-disk-1"
        self.sh(f"pvesm alloc ibm {self.vmid} vm-{self.vmid}-disk-1 8M; lvchange -ky ibm/vm-{self.vmid}-disk-1")
        for path in (f"/dev/ibm/vm-{self.vmid}-disk-1", f"/dev/mapper/ibm-vm--{self.vmid}--disk--1"):
            self.sh(f"lvchange -ay ibm/vm-{self.vmid}-disk-1; echo RESTORED > {path}")
            for _ in range(2):
                self.refused(1, f"pvesm activate {volume}", f"{path} on node n1 is a file in memory")
            self.wait_for_problem(1, "COPY_MISSED_DISK", path)
            self.sh(f"mv {path} /run/copy; pvesm activate {volume}; qemu-img convert -n -O raw /run/copy $(pvesm path {volume})")
            self.sh(f"grep -qa RESTORED $(pvesm path {volume}); pvesm deactivate {volume}")

    def test_a_raw_image_over_a_qcow2_volume_is_called_that(self):
        self.new_disk()
        self.sh(f"yes | dd of={self.device} bs=1M count=4 iflag=fullblock conv=fsync status=none; pvesm deactivate {self.volume}")
        self.refused(1, f"pvesm snapshot add {self.volume} s1", "a raw image was written over it")


if __name__ == "__main__":
    main()
