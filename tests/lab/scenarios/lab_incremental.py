#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: true-copies
"""Incremental backups to NFS of one guest with disks on raw LVM, thin LVM, RBD and NFS, under Debian's AppArmor profiles.

The test writes through the guest's QEMU, and keeps what each disk must have. The tests are one story, and run in the order of their names."""
import json
import random
import re
import shlex
from pathlib import Path

from tests.lab.labkit import ceph, libvirt, nfs
from tests.lib.base.harness import main, run, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labdomain import PATIENCE, DomainWords
from tests.lib.lab.labha import HaWords

MIB, SIZE = 1 << 20, 16 << 20
TARGET = 2  # the NFS server that has the backups
PLACES = {"vda": ("ibm", "raw"), "vdb": ("ibm", "qcow2"), "vdc": ("kube", "raw"), "vdd": ("filer", "qcow2")}
DOMAIN = """<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
<name>web</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os><devices>{disks}
<controller type='usb' model='none'/><memballoon model='none'/></devices>
<qemu:capabilities><qemu:del capability='cpu-unavailable-features'/></qemu:capabilities></domain>"""


class Increments(DomainWords, HaWords, LabCase):
    KIND = "in"
    UP = ("--nodes", "3", "--luns", "1", "--size", "2048", "--lock", "none", "--nfs", "--ceph", "--storaged", "--apparmor", "--memory", "1G")
    volumes, content, saved = {}, {}, {}  # by slot; by slot; by backup, and then by slot
    random = random.Random(1)

    def sh(self, n, script):
        return self.must(n, "set -e; " + script, timeout=PATIENCE)

    def dump(self):
        return Path(nfs.exports(self.lab, TARGET), "dump")

    def write(self, n, length=4096):
        """Writes to each disk, and zeroes another part of it."""
        script = []
        for index, data in enumerate(self.content.values()):
            commands = []
            for byte in self.random.randrange(1, 256), 0:
                offset = self.random.randrange((len(data) - length) // 4096) * 4096
                data[offset:offset + length] = bytes([byte]) * length
                commands.append(f"write {f'-P {byte}' if byte else '-z'} {offset} {length}")
            script += [f"qemu-monitor-command web --hmp 'qemu-io -d /machine/peripheral/virtio-disk{index}/virtio-backend \"{command}\"'"
                       for command in (*commands, "flush")]
        self.sh(n, "virsh " + shlex.quote("; ".join(script)))

    def manifest(self, backup):
        return json.loads((self.dump() / backup.split("/")[1]).read_text())

    def check(self, backup):
        copy = Path(self.lab.share, "disk.raw")
        for disk in self.manifest(backup)["disks"]:
            run("qemu-img", "convert", "-U", "-f", "qcow2", self.dump() / disk["layers"][-1]["file"], copy)
            self.assertTrue(copy.read_bytes() == self.saved[backup][disk["slot"]], f"{disk['slot']} of {backup} has other data")

    def note(self, said, method, **others):
        """Checks a new backup. `others` has the methods of single disks that differ."""
        backup = re.search(r"backed up guest web to '(\S+)'", said)[1]
        self.saved[backup] = {slot: bytes(data) for slot, data in self.content.items()}
        self.check(backup)
        self.assertEqual({disk["slot"]: disk["method"] for disk in self.manifest(backup)["disks"]}, dict.fromkeys(PLACES, method) | others, said)
        return backup

    def back_up(self, n, method, **others):
        return self.note(self.sh(n, "pvesm guest backup web --storage nas --chain 30 --compare-every 100 2>&1"), method, **others)

    def begin_slow_backup(self, n):
        self.write(n, 2 * MIB)
        Path(self.lab.share, "backup.log").write_text("")
        self.sh(n, "pvesm guest backup web --storage nas --chain 30 --compare-every 100 --bwlimit 1 > /share/backup.log 2>&1 < /dev/null &")
        wait_until(lambda: list(self.dump().glob("*.partial")), "the copy begins", PATIENCE, 0.1)

    def running_task(self, n):
        return re.search(r"UPID:\S+:qmbackup:[^\s\"]+", self.sh(n, "pvesm task list --source active --output-format json"))[0]

    def test_1_a_full_backup_and_a_tracked_one(self):
        self.create_group("none")
        self.begin(watchdog_s=30)
        libvirt.up(self.lab, (1, 2))
        ceph.make_pools(self.lab, ["kube"])
        for n in 1, 2:
            self.sh(n, "mke2fs -q -t ext4 -O ^has_journal -N 64 /run/scratch 2G; mount -o loop /run/scratch /var/lib/libvirt/images")
        self.sh(1, f"""pvesm set ibm --thin 1 --thin-step 32
                       pvesm add nfs filer --server {nfs.ADDRESSES[1]} --export /vm1 --options vers=4.2 --content images
                       pvesm add nfs nas --server {nfs.ADDRESSES[TARGET]} --export /vm{TARGET} --options vers=4.2 --content backup
                       pvesm add rbd kube --pool kube {ceph.RBD_LOGIN}""")
        disks = ""
        for slot, (storage, fmt) in PLACES.items():
            self.content[slot] = bytearray(bytes(MIB) + self.random.randbytes(12 * MIB)).ljust(SIZE, b"\0")
            Path(self.lab.share, slot + ".raw").write_bytes(self.content[slot])
            said = self.sh(1, f"pvesm move /share/{slot}.raw {storage} --format {fmt} --vmid 100 2>&1")
            self.volumes[slot] = re.search(r"moved .* to '(.*)';", said)[1]
            disks += self.sh(1, f"pvesm guest disk-xml {self.volumes[slot]} --target {slot}")
        Path(self.lab.share, "web.xml").write_text(DOMAIN.format(disks=disks))
        self.sh(1, "virsh define /share/web.xml; pvesm guest start web")
        self.check_confined(1)
        self.back_up(1, "full")
        self.write(1)
        self.back_up(1, "tracked")

    def test_2_snapshots_and_their_removal(self):
        self.write(1)
        self.sh(1, f"pvesm snapshot add {self.volumes['vdb']} monday; pvesm snapshot add {self.volumes['vdc']} monday")
        self.write(1)
        self.back_up(1, "tracked", vdb="compared")
        self.write(1)
        self.sh(1, f"pvesm snapshot remove {self.volumes['vdb']} monday; pvesm snapshot remove {self.volumes['vdc']} monday")
        self.write(1)
        self.back_up(1, "tracked", vdb="compared")

    def test_3_a_stopped_task_loses_no_change(self):
        self.begin_slow_backup(1)
        self.sh(1, f"pvesm task stop {self.running_task(1)}")
        wait_until(lambda: not list(self.dump().glob("*.claim")), "the backup's files are removed", PATIENCE, 0.5)
        self.back_up(1, "tracked")

    def test_4_a_migration_a_resize_and_a_move(self):
        self.write(1)
        self.sh(1, "pvesm guest migrate web n2 --online")
        self.write(2)
        self.back_up(2, "compared")
        self.sh(2, f"pvesm guest disk resize web vda +4M; pvesm move {self.volumes['vdd']} kube --delete 1")
        self.content["vda"] += bytes(4 * MIB)
        self.write(2)
        self.back_up(2, "tracked", vda="full", vdd="compared")

    def test_5_a_free_sees_the_fresh_claim_of_another_node(self):
        *older, parent = sorted(self.saved)
        for backup in older:
            self.sh(1, f"pvesm free {backup}")
        self.check(parent)
        self.sh(1, "ls -l /mnt/pve/nas/dump")  # n1 now has the directory in its cache
        self.begin_slow_backup(2)
        self.assertIn("stay for other backups", self.sh(1, f"pvesm free {parent} 2>&1"))
        self.sh(2, f"pvesm task limit {self.running_task(2)} 0")
        log = Path(self.lab.share, "backup.log")
        wait_until(lambda: re.search("backed up|ERROR", log.read_text()), "the backup ends", PATIENCE, 0.5)
        self.note(log.read_text(), "tracked")

    def test_6_a_stopped_guest_and_a_rollback(self):
        self.sh(2, f"pvesm snapshot add {self.volumes['vdb']} before; pvesm snapshot add {self.volumes['vdc']} before")
        before = {slot: self.content[slot].copy() for slot in ("vdb", "vdc")}
        self.write(2)
        self.sh(2, "pvesm guest stop web")
        self.back_up(2, "compared")
        self.sh(2, f"pvesm snapshot rollback {self.volumes['vdb']} before; pvesm snapshot rollback {self.volumes['vdc']} before")
        self.sh(2, "pvesm guest start web")
        self.content.update(before)
        self.back_up(2, "compared")

    def test_7_a_failover_during_a_backup(self):
        self.sh(2, "pvesm ha add vm:web --accept-softdog 1; until pvesm ha status | grep -F 'vm:web (n2, started)'; do sleep 2; done")
        self.begin_slow_backup(2)
        self.fault("power-cut", 2)
        self.sh(1, "until pvesm ha status | grep -F 'vm:web (n1, started)' && virsh domstate web | grep running; do sleep 2; done")
        self.write(1)
        last = self.back_up(1, "compared")
        said = self.sh(1, f"pvesm guest restore {last} --storage ibm --disks-only 2>&1")
        for slot, volume in re.findall(r"copying (\w+) to '(.*)'", said):
            self.sh(1, f"pvesm export {volume} raw+size /share/{slot}.stream")
            self.assertTrue(Path(self.lab.share, slot + ".stream").read_bytes()[8:] == self.content.pop(slot), slot)
        self.assertEqual(self.content, {})


if __name__ == "__main__":
    main()
