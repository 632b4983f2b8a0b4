#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: true-copies, availability
"""A libvirt guest that writes numbers (tests/lab/ledger.S) is lost and restored three times: from thin LVM to NFS, to RBD, and back.
Then it is cloned."""
import json
import re
import struct
import time
from pathlib import Path

from tests.lab.labkit import ceph, libvirt, nfs, san
from tests.lib.base.harness import main, run, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labthin import CLUSTER, MIB, PATIENCE

SIZE = 512 * MIB
LAST_CLUSTER = SIZE - CLUSTER
FILLING_AT, FILLING = 500 * MIB, b"\x07" * (4 * MIB)
DISK_ERROR = 0xffff
TARGET = 2  # the NFS server that has the backups
DOMAIN = """<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
<name>web</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os><devices>{disk}
<serial type='file'><source path='/share/web.numbers' append='on'/></serial>
<controller type='usb' model='none'/><memballoon model='none'/></devices>
<qemu:commandline><qemu:arg value='-trace'/><qemu:arg value='runstate_set'/></qemu:commandline>
<qemu:capabilities><qemu:del capability='cpu-unavailable-features'/></qemu:capabilities></domain>"""


def sector_of(number):
    return struct.pack("<I", number) * 128


class GuestBackup(LabCase):
    KIND = "gb"
    UP = ("--nodes", "1", "--luns", "1", "--size", "2048", "--lock", "none", "--nfs", "--ceph", "--storaged", "--memory", "1G")

    def sh(self, script):
        return self.must(1, "set -e; " + script, timeout=PATIENCE)

    def shared(self, name):
        return Path(self.lab.share, name)

    # --- the guest

    def reports(self):
        """Returns the numbers that the guest has sent since its start."""
        data = self.shared("web.numbers").read_bytes()
        numbers = struct.unpack_from(f"<{len(data) // 2}H", data)
        self.assertNotIn(DISK_ERROR, numbers)
        return numbers

    def acknowledged(self):
        return self.reports()[-1]

    def writes(self):
        enough = len(self.reports()) + 10
        wait_until(lambda: len(self.reports()) > enough, "the guest writes", PATIENCE, 0.2)

    def start(self):
        """Returns the last number that the guest finds on its disk."""
        self.shared("web.numbers").write_bytes(b"")
        self.sh("pvesm guest start web")
        self.writes()
        return self.reports()[0]

    def check_never_paused(self):
        states = re.findall(r"runstate_set .* new_state \d+ \((\S+)\)", self.sh("cat /var/log/libvirt/qemu/web.log"))
        self.assertEqual(set(states) - {"prelaunch", "shutdown"}, {"running"})

    def device(self):
        return self.sh("virsh domblklist web").split()[-1]

    def thin_size(self):
        return int(self.sh(f"blockdev --getsize64 {self.device()}"))

    def is_in_backup(self):
        return "Backup" in self.sh("virsh domjobinfo web")

    # --- its backups

    def dump(self):
        return Path(nfs.exports(self.lab, TARGET), "dump")

    def begin_backup(self):
        """Starts a backup whose copy takes some seconds. Returns the numbers that can be the last one at its instant."""
        log, before = self.shared("backup.log"), self.acknowledged()
        log.write_text("")
        limit = (before * CLUSTER + len(FILLING)) // 4 // 1024
        command = f"pvesm guest backup web --storage nas --bwlimit {limit}"
        self.sh(f"{{ {command} && echo exit 0 || echo exit 1; }} >> /share/{log.name} 2>&1 < /dev/null &")
        wait_until(lambda: re.search("copying vda|exit", log.read_text()), "the copy begins", PATIENCE, 0.05)
        possible = range(before, self.acknowledged() + 2)
        wait_until(lambda: self.backup_output() or any(file.stat().st_size > MIB for file in self.dump().glob("*.partial")),
                   "data arrives on the target", PATIENCE, 0.05)
        self.assertEqual(self.backup_output(), "")
        return possible

    def backup_output(self):
        """Returns the output of that backup, or nothing while it runs."""
        text = self.shared("backup.log").read_text()
        return text if re.search(r"^exit \d", text, re.M) else ""

    def count_numbers(self, copy):
        """Checks each byte of a raw copy of the disk, and removes it. Returns its last number."""
        found = copy.read_bytes()
        copy.unlink()
        last = next(n for n in range(1, SIZE // CLUSTER) if not any(found[n * CLUSTER:n * CLUSTER + 512])) - 1
        overwritten = found[LAST_CLUSTER:LAST_CLUSTER + 512]
        self.assertIn(overwritten, (sector_of(last), sector_of(last - 1)), "the disk's end is from another instant")
        expected = bytearray(SIZE)
        parts = {0: self.shared("ledger.img").read_bytes()[:512], FILLING_AT: FILLING, LAST_CLUSTER: overwritten}
        for offset, data in (parts | {n * CLUSTER: sector_of(n) for n in range(1, last + 1)}).items():
            expected[offset:offset + len(data)] = data
        self.assertTrue(found == expected, f"the disk has other data than the numbers up to {last}")
        return last

    def count_saved(self, output):
        """Returns the backup's volume and its last number. It is read without storaged."""
        self.assertIn("backed up guest", output)
        volume = re.search(r"'(nas:backup/(\S+)\.json)'", output)
        copy = self.shared("disk.raw")
        run("qemu-img", "convert", "-f", "qcow2", "-O", "raw", f"{self.dump()}/{volume[2]}.vda.qcow2", str(copy))
        return volume[1], self.count_numbers(copy)

    def finish_backup(self, possible):
        volume, last = self.count_saved(wait_until(self.backup_output, "the backup ends", PATIENCE, 0.5))
        self.assertIn(last, possible)
        self.assertGreater(self.acknowledged(), possible.stop, "the guest did not write during the backup")
        self.writes()
        self.check_never_paused()
        return volume, last

    def stop_and_back_up(self):
        self.sh("pvesm guest stop web")
        volume, last = self.count_saved(self.sh("pvesm guest backup web --storage nas 2>&1"))
        self.assertIn(last - self.acknowledged(), (0, 1))
        return volume, last

    def lose_and_restore(self, backup, old_storage, new_storage):
        volume, last = backup
        disk, = json.loads(self.sh(f"pvesm list {old_storage} --output-format json"))
        self.sh(f"virsh undefine web; pvesm free {disk['volid']}; pvesm guest restore {volume} --storage {new_storage}")
        self.assertEqual(self.start(), last)
        self.tell("after", f"from {old_storage} to {new_storage}: the guest has found the numbers up to {last}, and writes on")

    def longest_stall_until(self, is_over, what):
        """Returns the longest time, in seconds, in which the guest has acknowledged no number."""
        last, since, longest = self.acknowledged(), time.monotonic(), 0

        def look():
            nonlocal last, since, longest
            longest = max(longest, time.monotonic() - since)
            if self.acknowledged() != last:
                last, since = self.acknowledged(), time.monotonic()
            return is_over()
        wait_until(look, what, PATIENCE, 0.2)
        return longest

    # --- the story

    def test_the_guest_comes_back_from_each_storage(self):
        self.start_on_a_thin_disk()
        self.from_the_thin_disk_to_nfs()
        self.from_nfs_to_rbd()
        self.from_rbd_to_a_thin_disk()
        self.clone_on_thin_disks(self.lose_the_target())

    def start_on_a_thin_disk(self):
        libvirt.up(self.lab)
        ceph.make_pools(self.lab, ["kube"])
        self.sh(f"""mke2fs -q -t ext4 -O ^has_journal -N 64 /run/scratch 2G; mount -o loop /run/scratch /var/lib/libvirt/images
                    pvesm vg add {san.wwid(1)} --vgname ibm --locking none
                    pvesm add lvm ibm --vgname ibm --shared 0 --thin 1 --thin-step 16
                    pvesm add nfs filer --server {nfs.ADDRESSES[1]} --export /vm1 --options vers=4.2 --content images
                    pvesm add nfs nas --server {nfs.ADDRESSES[TARGET]} --export /vm{TARGET} --options vers=4.2 --content backup
                    pvesm add rbd kube --pool kube {ceph.RBD_LOGIN}""")
        volume = "ibm:vm-100-disk-0.qcow2"
        self.sh(f"""pvesm alloc ibm 100 '' {SIZE // MIB}M; pvesm activate {volume}
                    qemu-io -c 'write -s /share/ledger.img 0 512' -c 'write -P 7 {FILLING_AT} {len(FILLING)}' $(pvesm path {volume})
                    pvesm deactivate {volume}""")
        self.shared("web.xml").write_text(DOMAIN.format(disk=self.sh(f"pvesm guest disk-xml {volume}")))
        self.sh("virsh define /share/web.xml")
        self.assertEqual(self.start(), 0)

    def from_the_thin_disk_to_nfs(self):
        """The disk must grow during its backup. The target hangs for a while, so that the backup lasts long enough."""
        possible = self.begin_backup()
        self.fault("nfs-stop", TARGET)
        try:
            before = self.thin_size()
            wait_until(lambda: self.thin_size() > before, "the thin disk grows", PATIENCE, 3)
            self.assertTrue(self.is_in_backup())
            self.tell("during", f"the disk has grown from {before // MIB} to {self.thin_size() // MIB} MiB")
        finally:
            self.fault("nfs-resume", TARGET)
        running = self.finish_backup(possible)
        self.stop_and_back_up()
        self.lose_and_restore(running, "ibm", "filer")

    def from_nfs_to_rbd(self):
        running = self.finish_backup(self.begin_backup())
        self.stop_and_back_up()
        self.lose_and_restore(running, "filer", "kube")

    def from_rbd_to_a_thin_disk(self):
        running = self.finish_backup(self.begin_backup())
        self.stop_and_back_up()
        self.lose_and_restore(running, "kube", "ibm")
        self.assertLess(self.thin_size(), SIZE // 2)
        self.restore_as_raw_volume(running)

    def restore_as_raw_volume(self, backup):
        volume, last = backup
        output = self.sh(f"pvesm guest restore {volume} --storage ibm --disks-only --format raw 2>&1")
        raw = re.search(r"'(ibm:\S+)'", output)[1]
        self.sh(f"pvesm activate {raw}; dd if=$(pvesm path {raw}) of=/share/disk.raw bs=4M iflag=direct conv=sparse; pvesm deactivate {raw}")
        self.assertEqual(self.count_numbers(self.shared("disk.raw")), last)

    def lose_the_target(self):
        """The backup gives up by itself. The guest notices nothing, and its restored thin disk grows."""
        files, before = set(self.dump().iterdir()), self.thin_size()
        self.begin_backup()
        self.fault("nfs-stop", TARGET)
        try:
            stall = self.longest_stall_until(self.backup_output, "the backup gives up")
            self.tell("during", f"longest stall {stall:.1f} s; {self.backup_output().splitlines()[-2]}")
            self.assertRegex(self.backup_output(), "(?s)nas.*exit 1")
            self.assertLess(stall, 15)  # the hang lasts for two minutes
            self.assertFalse(self.is_in_backup())
            self.assertEqual(self.sh("find /var/lib/libvirt/images -type f"), "")
            self.assertGreater(self.thin_size(), before)
            self.check_never_paused()
        finally:
            self.fault("nfs-resume", TARGET)
        self.sh("pvesm guest stop web")
        wait_until(lambda: self.sh("pvesm work list --output-format json") == "[]", "the unfinished backup is removed", PATIENCE, 3)
        self.assertEqual(set(self.dump().iterdir()), files)
        return self.stop_and_back_up()[1]

    def clone_on_thin_disks(self, last):
        """Each clone takes the place of its original, because the helpers above know one guest."""
        def clone(options):
            output = self.sh(f"pvesm guest clone web copy {options} 2>&1; virsh undefine web; virsh domrename copy web")
            return re.search(r"vda (?:to|as) '(.*)'", output)[1]

        template = self.sh(f"pvesm template {clone('')}").strip()
        self.assertTrue(clone("--linked 1").startswith(template + "/"))
        self.shared("web.xml").write_text(self.sh("virsh dumpxml web").replace(
            "<serial type='pty'>", "<serial type='file'><source path='/share/web.numbers' append='on'/>").replace(
            "<console type='pty'>", "<console type='file'><source path='/share/web.numbers' append='on'/>"))
        self.sh("virsh define /share/web.xml")
        self.assertEqual(self.start(), last)
        self.assertLess(self.thin_size(), SIZE // 2)
        self.tell("after", f"the linked clone of a full clone has found the numbers up to {last}, and writes on")


if __name__ == "__main__":
    main()
