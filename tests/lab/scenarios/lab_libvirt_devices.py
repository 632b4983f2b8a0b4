#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Logical volumes that libvirt's guests share as a base, or unplug, on two nodes under DLM's locks; and volumes of libvirt's pools."""
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labsnapshot import SnapshotCase
from tests.lib.lab.labthin import PATIENCE

RECORDS = "/etc/pve/priv/storaged"
FILE = "<disk type='file' device='{}'><driver type='raw'/><source file='{}'/><target dev='hda'/></disk>"
DEVICE = "<disk type='block'><driver type='raw' cache='none'/><source dev='{}'/><target dev='vda'/></disk>"
# labdomain.py explains this capability.
QUICK_START = "<q:capabilities xmlns:q='http://libvirt.org/schemas/domain/qemu/1.0'><q:del capability='cpu-unavailable-features'/></q:capabilities>"


class Domains(SnapshotCase):
    def define(self, n, name, disk="", more=""):
        if self.on(n, "test -S /run/libvirt/libvirt-sock")[0] != 0:
            self.assertEqual(self.command("libvirt").returncode, 0)
        xml = (f"<domain type='qemu'><name>{name}</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os>"
               f"<devices>{disk}<memballoon model='none'/></devices>{more}</domain>")
        self.run_on(n, f'echo "{xml}" > /share/{name}.xml; virsh define /share/{name}.xml')
        self.addCleanup(self.on, n, f"virsh destroy {name}")

    def wait_for(self, n, command):
        wait_until(lambda: self.on(n, command)[0] == 0, command, PATIENCE, 0.5)


class Pools(Domains):
    UP = ("--nodes", "2", "--luns", "2", "--size", "1024", "--lock", "none", "--cluster", "--storaged")
    LOCKING = "none"

    # Guarantee: one-writer
    def test_a_volume_of_libvirts_pool_starts_and_migrates(self):
        disk = "<disk type='volume'><driver type='raw' cache='none'/><source pool='vms' volume='vm-920-disk-0'/><target dev='vda'/></disk>"
        self.run_on(1, "pvesm alloc ibm 920 vm-920-disk-0 16M --format raw")
        self.define(1, "pooled", disk, QUICK_START)
        self.addCleanup(self.on, 2, "virsh destroy pooled")
        for n in 1, 2:
            self.run_on(n, "virsh pool-define-as vms logical --source-name ibm --target /dev/ibm && virsh pool-autostart vms")
            self.addCleanup(self.on, n, "virsh pool-undefine vms")
        self.run_on(1, "virsh pool-start vms")  # on n2 it is stopped, as after a restart of libvirtd without an active volume
        self.refused(1, "virsh start pooled", "no storage vol")
        self.assertIn("<source dev='/dev/ibm/vm-920-disk-0'/>", self.on(1, "pvesm doctor")[1])
        self.run_on(1, "pvesm guest start pooled && pvesm guest migrate pooled n2 --online")
        self.run_on(2, "virsh destroy pooled && virsh pool-refresh vms && pvesm guest migrate pooled n1")
        self.run_on(2, "pvesm activate ibm:vm-920-disk-0")
        self.refused(1, "pvesm guest start pooled", "n2")
        self.run_on(2, "pvesm deactivate ibm:vm-920-disk-0")
        self.run_on(1, "virsh pool-refresh vms && pvesm guest start pooled")


class Devices(Domains):
    UP = ("--nodes", "2", "--luns", "2", "--size", "1024", "--lock", "dlm", "--storaged")
    LOCKING = "dlm"

    def test_clones_of_one_volume_run_on_two_nodes(self):
        self.run_on(1, "pvesm alloc ibm 900 vm-900-disk-0 16M --format raw")
        for n in 1, 2:
            self.run_on(n, f"qemu-img create -f qcow2 -u -F raw -b /dev/ibm/vm-900-disk-0 /share/clone{n}.qcow2 16M")
            self.define(n, f"clone{n}", f"<disk type='file'><driver type='qcow2'/><source file='/share/clone{n}.qcow2'/><target dev='vda'/></disk>")
            self.wait_for(1, f"grep -q vm-900 {RECORDS}/definitions/n{n}.json")
        for n in 1, 2:
            self.run_on(n, f"virsh start clone{n} --paused")
        self.run_on(1, "virsh dumpxml --inactive clone1 > /share/again.xml")
        self.wait_for(2, f"grep -q vm-900 {RECORDS}/running/n1.json")
        self.refused(2, "virsh create /share/again.xml", "already runs on node 'n1'")
        self.refused(2, "pvesm activate ibm:vm-900-disk-0", "runs on an overlay")
        for n in 1, 2:
            self.run_on(n, f"virsh destroy clone{n}")
        self.run_on(2, "pvesm activate ibm:vm-900-disk-0")

    def test_a_volume_that_was_named_by_hand(self):
        self.run_on(1, "lvcreate -y -L 16M -n web01 ibm && lvchange -an ibm/web01")
        for n, name in (1, "web01"), (2, "twin"):
            self.define(n, name, DEVICE.format("/dev/ibm/web01"))
        self.addCleanup(self.on, 2, "virsh destroy web01")
        self.run_on(1, "virsh start web01 --paused")
        self.refused(2, "virsh start twin", "n1")
        self.refused(2, "pvesm activate ibm:web02", "invalid volume name")
        self.run_on(2, "virsh undefine twin")
        self.run_on(1, "pvesm guest migrate web01 n2 --online")
        self.refused(1, "pvesm activate ibm:web01", "n2")
        self.run_on(2, "virsh destroy web01 && test -b /dev/ibm/web01")
        self.run_on(1, "pvesm activate ibm:web01 && pvesm deactivate ibm:web01")
        self.run_on(2, "echo ledger | dd of=/dev/ibm/web01 conv=fsync; lvchange -an ibm/web01; pvesm move ibm:web01 ibm --vmid 903 --format raw")
        self.assertEqual(self.run_on(2, "virsh -q start web01 --paused; head -1 /dev/ibm/vm-903-disk-0"), "ledger")

    def test_qemu_must_be_able_to_open_the_target_of_a_move(self):
        label = "<seclabel type='static' model='dac' relabel='no'><label>libvirt-qemu:+64055</label></seclabel>"
        self.run_on(1, "pvesm alloc ibm 902 vm-902-disk-0 4M --format raw && pvesm add dir own --path /run/own --content images --nodes n1")
        self.addCleanup(self.on, 1, "virsh undefine plain; pvesm remove own")
        self.define(1, "plain", DEVICE.format("/dev/ibm/vm-902-disk-0"), label)
        self.run_on(1, "pvesm guest move plain own --delete 1 && [ $(stat -c %u /run/own/images/902/*) = 64055 ]")
        self.refused(1, "pvesm guest move plain ibm", "dynamic_ownership")
        self.run_on(1, "virsh domblklist plain | grep /run/own && ! pvesm list ibm | grep 902")

    def test_a_lun_that_another_nodes_guest_writes_to_does_not_move(self):
        spare = "$(for m in /sys/block/dm-*; do grep -q ^mpath $m/dm/uuid && ! pvs /dev/${m##*/} > /dev/null 2>&1 && echo /dev/${m##*/}; done)"
        self.run_on(2, f"ln -s {spare} /dev/ledger")
        self.define(2, "ledger", DEVICE.format("/dev/ledger"))
        self.run_on(2, "virsh start ledger --paused")
        self.refused(1, f"pvesm move {spare} ibm", "used on node 'n2'")

    def test_a_local_medium_must_be_the_same_on_the_target(self):
        command, make = "pvesm guest migrate setup n2 --online --with-local-disks", "echo {} > /run/setup.iso; truncate -s 1M /run/setup.iso"
        self.define(1, "setup", FILE.format("cdrom", "/run/setup.iso"))
        self.addCleanup(self.on, 2, "virsh destroy setup")
        self.run_on(1, make.format("new") + "; virsh start setup --paused")
        for content in "old", "new":
            self.refused(1, command, "virsh change-media setup hda --eject")
            self.run_on(2, make.format(content))
        self.run_on(1, command)

    def test_an_unplugged_volume_goes_to_the_node_that_asks(self):
        volume, lease = "ibm:vm-901-disk-0", f"{RECORDS}/leases/ibm/vm-901-disk-0"
        self.define(1, "web")
        self.run_on(1, f"pvesm alloc ibm 901 vm-901-disk-0 16M --format raw; pvesm activate {volume}; virsh start web --paused")
        for _ in range(2):
            self.run_on(1, "virsh attach-disk web /dev/ibm/vm-901-disk-0 sda --targetbus usb")
            self.wait_for(1, f"grep followed {lease} | grep -q pid")
            self.refused(2, f"pvesm activate {volume}", "n1")
            self.run_on(1, "virsh detach-disk web sda")
            self.wait_for(1, f"! grep -q pid {lease}")
        self.run_on(2, f"pvesm activate {volume}")


if __name__ == "__main__":
    main()
