#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""docs/howto/guests.md, "Bring a libvirt host in": a host joins; its three running guests move to a LUN, and survive it."""
import re
import shutil
import time
from pathlib import Path

from tests.lab.labkit import ceph, cluster, libvirt, nfs, node, san
from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL
from tests.lib.lab.labha import DOMAIN, HOST, PORT, HaWords

IMAGES = "/var/lib/libvirt/images"
# tests/data/virt-install has them from `virt-install --print-xml --import --osinfo debian11`, version 4.1, without network and graphics.
GUESTS = {DOMAIN, "uefi", "db"}
ALONE = """set -e; /share/node/service-control stop corosync; rm -r /etc/corosync/* /var/lib/corosync/*
mkdir -p /etc/pve; ln -s /build/pvesm /usr/local/bin/pvecm"""
GUARD = "setsid /build/storaged-guard >> /run/storaged-guard.log 2>&1 < /dev/null & echo $! > /run/storaged-guard.pid"
BY_HAND = f"""<domain type='qemu'><name>{DOMAIN}</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os><devices>
<disk type='block'><driver type='raw' cache='none'/><source dev='/dev/ibm/web01'/><target dev='vda'/></disk>
<disk type='file'><driver type='raw' cache='none'/><source file='/run/boot.raw'/><target dev='vdb'/></disk>
<disk type='file'><driver type='raw' cache='none'/><source file='/mnt/pve/filer/web01.img'/><target dev='vdc'/></disk>
<serial type='udp'><source mode='connect' host='{HOST}' service='{PORT + 1}'/></serial>
<controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""
# A move gives the definition its login to Ceph.
NAME_BY_HAND = f"""set -e
pvesm add rbd kube --pool kube {ceph.RBD_LOGIN}
pvesm add nfs filer --server {nfs.ADDRESSES[1]} --export /vm1 --content images
cp /share/witness.img /run/boot.raw; truncate -s 4M /run/boot.raw
lvcreate -y -L 4M -n web01 ibm; dd if=/run/boot.raw of=/dev/ibm/web01 bs=1M conv=fsync; cp /run/boot.raw /mnt/pve/filer/web01.img
virsh define /share/web.xml; pvesm move /run/boot.raw kube --vmid 100
qemu-img convert /run/boot.raw "$(pvesm path kube:vm-100-disk-0 | sed s/vm-100-disk-0/data01/)"
virsh dumpxml {DOMAIN} | sed s/vm-100-disk-0/data01/ > /run/web.xml; virsh define /run/web.xml
mke2fs -q -t ext4 -O ^has_journal -N 64 /run/scratch 2G; mount -o loop /run/scratch {IMAGES}
virsh start {DOMAIN}"""
LOCAL_DISKS = f"""set -e; cd {IMAGES}
cp /share/witness.img cloud.img; truncate -s 4M cloud.img
qemu-img create -q -f qcow2 -F raw -b $PWD/cloud.img web.qcow2
qemu-img create -q -f qcow2 uefi.qcow2 4M
truncate -s 12M pv; sed -i 's,global_filter = .,& "a|loop|"\\,,' /etc/lvm/lvm.conf
vgcreate host $(losetup -f --show pv); lvcreate -y -L 4M -n db host; echo ledger | dd of=/dev/host/db conv=fsync"""


class BringIn(HaWords, LabCase):
    KIND = "bi"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "none", "--memory", "1024M")

    def running(self):
        return {name: n for n in (1, 2) for name in self.must(n, "virsh list --name", timeout=120).split()}

    def join(self, n):
        self.must(n, f"pvecm add --link0 10.77.1.{n} --token {self.must(1, 'pvecm token')}", timeout=600)

    def test_guests_move_and_fail_over(self):
        cluster.on_all(ALL, lambda n: (self.must(n, ALONE, timeout=120), cluster.start_storaged(self.lab, n)))
        self.must(1, "pvecm create lab --link0 10.77.1.1", timeout=300)
        self.must(1, cluster.SLOW_TOKEN, timeout=300)
        self.join(2)
        self.on_lun(1, (1, 2), f"pvesm vg add {san.wwid(1)} --vgname ibm")
        self.must(1, "pvesm add lvm ibm --vgname ibm --shared 1", timeout=120)
        self.begin(watchdog_s=30)  # for that token
        for folder in "OVMF", "qemu/firmware":
            shutil.copytree(f"/usr/share/{folder}", f"{self.lab.share}/libvirt/usr/share/{folder}")
        libvirt.up(self.lab)
        self.must(3, LOCAL_DISKS, timeout=120)
        for name in sorted(GUESTS):
            shutil.copy(f"{REPO}/tests/data/virt-install/{name}.xml", self.lab.share)
            self.must(3, f"virsh define /share/{name}.xml && virsh start {name}", timeout=300)
            if name != DOMAIN:  # without a system, its firmware spins on the node's only processor
                self.must(3, f"busybox renice 19 -p $(ls /proc/$(cat /run/libvirt/qemu/{name}.pid)/task)", timeout=120)
        self.guests[DOMAIN] = None
        copies = self.wait_writers(time.monotonic(), bool)

        self.join(3)
        cluster.on_all(ALL, lambda n: self.must(n, GUARD))  # systemd would have
        self.must(3, "pvesm guest move --all ibm --dry-run && pvesm guest move --all ibm", timeout=600)
        for name in GUESTS:
            self.must(3, f"pvesm ha add vm:{name}", timeout=300)
        wait_until(lambda: self.must(1, "pvesm ha status").count("(n3, started)") == 3, "the guests are managed", 180, 2)
        self.assertEqual(self.wait_writers(time.monotonic(), bool), copies)

        self.fail_over(3, lambda: node.power_cut(self.lab, 3))
        wait_until(lambda: self.running().keys() == GUESTS, "all three run elsewhere", 180, 2)
        self.assertEqual(self.must(self.running()["db"], "head -1 $(virsh domblklist db | grep -o '/dev/ibm.*')"), "ledger")


class NamedByHand(HaWords, LabCase):
    KIND = "bh"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "none", "--memory", "768M", "--nfs", "--ceph", "--storaged")

    def test_1_an_export_from_lvm_rbd_and_nfs_boots(self):
        self.create_group("none")
        ceph.make_pools(self.lab, ["kube"])
        self.begin()
        libvirt.up(self.lab)
        Path(self.lab.share, "web.xml").write_text(BY_HAND)
        self.must(3, NAME_BY_HAND, timeout=600)
        self.guests[DOMAIN] = None
        self.wait_writers(time.monotonic(), bool)
        self.must(3, f"pvesm guest export {DOMAIN} {IMAGES}/export; mv {IMAGES}/export/domain.xml {IMAGES}", timeout=300)
        for disk in "vda", "vdb", "vdc":
            xml = self.must(3, f"cat {IMAGES}/domain.xml").replace(f">{DOMAIN}<", ">restored<")
            xml = re.sub(r"<uuid>.*?</uuid>|<boot .*?>|<console .*?</console>", "", xml, flags=re.S)
            xml = re.sub(r"<serial .*?</serial>", f"<serial type='file'><source path='/run/{disk}'/></serial>", xml, flags=re.S)
            Path(self.lab.share, "restored.xml").write_text(xml.replace(f'<target dev="{disk}"', f'<boot order="1"/><target dev="{disk}"'))
            self.must(3, f"""set -e; grep -q 'boot order' /share/restored.xml; virsh create /share/restored.xml
                      until [ $(stat -c %s /run/{disk}) -gt 9 ]; do sleep 1; done; virsh destroy restored""", timeout=300)

    def test_2_a_logical_volume_and_an_rbd_image_fail_over(self):
        self.must(3, f"virsh destroy {DOMAIN} && virsh detach-disk {DOMAIN} vdc --config && virsh start {DOMAIN} && pvesm ha add vm:{DOMAIN}",
                  timeout=300)
        wait_until(lambda: "(n3, started)" in self.must(1, "pvesm ha status"), "the guest is managed", 180, 2)
        self.fail_over(3, lambda: node.power_cut(self.lab, 3))
        for volume in "ibm:web01", "kube:data01":
            self.assertIn(self.witness.of(DOMAIN)[-1].node, self.must(1, f"pvesm holders {volume}"))


if __name__ == "__main__":
    main()
