#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Moves, backups, restores and restores from an array's snapshot, to and from a directory, raw and thin LVM, and RBD."""
import itertools
import json
import re
from pathlib import Path

from tests.lab.labkit import ceph, libvirt, san
from tests.lib.base.harness import main
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labthin import PATIENCE

PLACES = (("files", "qcow2"), ("ibm", "raw"), ("ibm", "qcow2"), ("kube", "raw"))
DOMAIN = """<domain type='qemu'><name>{name}</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os>
<devices>{disk}<controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""


class CopyMatrix(LabCase):
    KIND = "cm"
    UP = ("--nodes", "1", "--luns", "2", "--size", "1024", "--lock", "none", "--ceph", "--storaged", "--memory", "1G")
    vmids = itertools.count(100)

    def sh(self, script):
        return self.must(1, "set -e; " + script, timeout=PATIENCE).strip()

    def digest(self, volume):
        return self.sh(f"pvesm export {volume} raw+size - 2> /dev/null | tail -c +9 | md5sum")

    def volumes(self, storage):
        return {row["volid"] for row in json.loads(self.sh(f"pvesm list {storage} --output-format json"))}

    def make(self, storage, command):
        """Runs a command that makes one volume on the storage, checks its data, and returns it."""
        before = self.volumes(storage)
        self.sh(command + " 2>&1")
        [volume] = self.volumes(storage) - before
        self.assertEqual(self.digest(volume), self.wanted, command)
        return volume

    def make_and_free(self, storage, command):
        self.sh("pvesm free " + self.make(storage, command))

    def back_up(self, volume):
        name = f"guest{next(self.vmids)}"
        Path(self.lab.share, "guest.xml").write_text(DOMAIN.format(name=name, disk=self.sh(f"pvesm guest disk-xml {volume}")))
        said = self.sh(f"virsh define /share/guest.xml; pvesm guest backup {name} --storage nas 2>&1; virsh undefine {name}")
        return re.search(r"'(nas:backup/\S+)'", said)[1]

    def test_each_command_between_all_storages(self):
        libvirt.up(self.lab)
        ceph.make_pools(self.lab, ["kube"])
        self.sh(f"""pvesm vg add {san.wwid(1)} --vgname ibm --locking none
                    pvesm add lvm ibm --vgname ibm --shared 0 --thin 1 --thin-step 16
                    mkdir /share/files /share/nas
                    pvesm add dir files --path /share/files --content images
                    pvesm add dir nas --path /share/nas --content backup
                    pvesm add rbd kube --pool kube {ceph.RBD_LOGIN}
                    head -c 3M /dev/urandom > /share/disk.raw; truncate -s 8M /share/disk.raw""")
        self.wanted = self.sh("md5sum < /share/disk.raw")
        sources = {(storage, fmt): self.make(storage, f"pvesm move /share/disk.raw {storage} --format {fmt} --vmid {next(self.vmids)}")
                   for storage, fmt in PLACES}
        for place, source in sources.items():
            backup = self.back_up(source)
            for storage, fmt in PLACES:
                with self.subTest(source=place, target=(storage, fmt)):
                    self.make_and_free(storage, f"pvesm guest restore {backup} --storage {storage} --format {fmt} --disks-only")
                    if (storage, fmt) != place:
                        moved = self.make(storage, f"pvesm move {source} {storage} --format {fmt} --delete 1")
                        source = sources[place] = self.make(place[0], f"pvesm move {moved} {place[0]} --format {place[1]} --delete 1")
        self.sh(f"""dd if={san.device(1)} of={san.device(2)} bs=4M iflag=direct oflag=direct conv=sparse status=none
                    udevadm trigger --settle --action=change --subsystem-match=block; pvesm lun scan""")
        for source, (storage, fmt) in itertools.product((sources["ibm", "raw"], sources["ibm", "qcow2"]), PLACES):
            with self.subTest(copy_of=source, target=(storage, fmt)):
                self.make_and_free(storage, f"pvesm lun-copy restore {san.wwid(2)} --volume {source.split(':')[1]} --storage {storage} "
                                            f"--format {fmt} --vmid {next(self.vmids)}")


if __name__ == "__main__":
    main()
