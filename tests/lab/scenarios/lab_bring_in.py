#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""docs/guests.md, "Bring a libvirt host in": three running guests on local disks move to a LUN, and survive their node."""
import os
import shutil
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from harness import main, wait_until
from labcase import LabCase
from labha import DOMAIN, HOST, PORT, HaWords
from labkit import libvirt, node

IMAGES = "/var/lib/libvirt/images"
XML = """<domain type='qemu'><name>{}</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type>{}</os>
<features><acpi/></features><devices>{}<controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""
FILE = "<disk type='file'><driver type='qcow2'/><source file='" + IMAGES + "/{}'/><target dev='vda'/></disk>"
GUESTS = {
    DOMAIN: ("", FILE.format("web.qcow2") + f"<serial type='udp'><source mode='connect' host='{HOST}' service='{PORT + 1}'/></serial>"),
    "uefi": ("<loader readonly='yes' type='pflash'>/usr/share/OVMF_CODE.fd</loader><nvram template='/usr/share/OVMF_VARS.fd'/>",
             FILE.format("uefi.qcow2")),
    "db": ("", "<disk type='block'><driver type='raw' cache='none'/><source dev='/dev/host/db'/><target dev='vda'/></disk>"),
}
LOCAL_DISKS = f"""set -e; cd {IMAGES}
cp /share/witness.img cloud.img; truncate -s 4M cloud.img
qemu-img create -q -f qcow2 -F raw -b $PWD/cloud.img web.qcow2
qemu-img create -q -f qcow2 uefi.qcow2 4M
truncate -s 12M pv; sed -i 's,global_filter = .,& "a|loop|"\\,,' /etc/lvm/lvm.conf
vgcreate host $(losetup -f --show pv); lvcreate -y -L 4M -n db host; echo ledger | dd of=/dev/host/db conv=fsync"""


class BringIn(HaWords, LabCase):
    KIND = "bi"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "dlm", "--memory", "768M", "--storaged")

    def running(self):
        return {name: n for n in (1, 2) for name in self.must(n, "virsh list --name", timeout=120).split()}

    def test_guests_move_and_fail_over(self):
        self.create_dlm_group()
        self.begin()
        os.makedirs(firmware := self.lab.share + "/libvirt/usr/share")
        for part in "CODE", "VARS":
            shutil.copy(f"/usr/share/OVMF/OVMF_{part}.fd", firmware)
        libvirt.up(self.lab)
        self.must(3, LOCAL_DISKS, timeout=120)
        for name, parts in GUESTS.items():
            Path(self.lab.share, name + ".xml").write_text(XML.format(name, *parts))
            self.must(3, f"virsh define /share/{name}.xml && virsh start {name}", timeout=300)
        self.guests[DOMAIN] = None
        copies = self.wait_writers(time.monotonic(), bool)

        self.must(3, "pvesm guest move --all ibm --dry-run && pvesm guest move --all ibm", timeout=600)
        for name in GUESTS:
            self.must(3, f"pvesm ha add vm:{name}", timeout=300)
        wait_until(lambda: self.must(1, "pvesm ha status").count("(n3, started)") == 3, "the guests are managed", 180, 2)
        self.assertEqual(self.wait_writers(time.monotonic(), bool), copies)

        self.fail_over(3, lambda: node.power_cut(self.lab, 3))
        wait_until(lambda: self.running().keys() == GUESTS.keys(), "all three run elsewhere", 180, 2)
        self.assertEqual(self.must(self.running()["db"], "head -1 $(virsh domblklist db | grep -o '/dev/ibm.*')"), "ledger")


if __name__ == "__main__":
    main()
