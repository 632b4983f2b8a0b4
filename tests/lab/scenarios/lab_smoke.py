#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The main job on three nodes with Debian's defaults, a LUN and NFS, in one boot: set up, allocate, activate, move.

Then a thin disk grows, takes a snapshot, migrates, starts under AppArmor and fails over. This lab is part of the gate,
so it repeats nothing: lab_lvm.py migrates by commands, and lab_fence.py fences by hand."""
import json
import shlex
import shutil
from pathlib import Path

from tests.lab.labkit import cluster, libvirt, net, nfs, san
from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labdomain import DomainWords
from tests.lib.lab.labfence import ALL
from tests.lib.lab.labguest import GUEST, PATIENCE, Counter, Guest
from tests.lib.lab.labha import HaWords
from tests.lib.lab.labmigrate import Moves
from tests.lib.proxmox import pveplugin

THIN, DEVICE = "ibm:vm-500-disk-0.qcow2", "/dev/ibm/vm-500-disk-0.qcow2"
# The guest begins again at its first number, so the unit counts what is on the disk before that.
UNIT = f"{GUEST} count {DEVICE} > /run/found && {GUEST} start thin {DEVICE}\n"


class Smoke(DomainWords, HaWords, Moves, LabCase):
    KIND = "sm"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--defaults", "--nfs", "--storaged", "--memory", "768M")

    def volumes(self, n, storage):
        return [row["volid"] for row in json.loads(self.must(n, f"pvesm list {storage} --output-format json", timeout=PATIENCE))]

    def test_0_the_nodes_become_a_cluster_with_a_san_storage(self):
        self.must(1, f"set -e; pvecm create lab; {cluster.SLOW_TOKEN}", timeout=PATIENCE)
        for n in 2, 3:
            self.must(n, f"pvecm add --token {self.must(1, 'pvecm token')}", timeout=PATIENCE)
        self.pvesm(1, f"add iscsi array --portal {net.PORTALS[0]} --portals {net.PORTALS[2]} --target {san.TARGET} --content none")
        self.pvesm(1, "lun scan")
        self.assertEqual(san.paths(self.lab, 1), {}, "Debian's multipathd maps no LUN by itself")
        self.pvesm(1, f"vg add {san.wwid(1)} --vgname ibm")
        self.pvesm(1, "add lvm ibm --vgname ibm")
        wait_until(lambda: len(set(self.keys())) == 3 and len(self.keys()) >= 6, "a key on both paths of each node", PATIENCE, 1)
        self.assertFalse(self.is_reserved())

    def test_1_a_volume_is_seen_by_all_and_active_on_one(self):
        volume = self.alloc(1, 100)
        wait_until(lambda: all(self.volumes(n, "ibm") == [volume] for n in ALL), "all nodes list the volume", 120, 0.5)
        self.must(3, "mkdir /etc/pve/priv/lock/storage-ibm")  # as if n3 had died in an allocation
        self.pvesm(1, f"activate {volume}")
        self.refused(2, f"pvesm activate {volume}", "n1")
        self.pvesm(1, f"deactivate {volume}")
        self.must(3, "rmdir /etc/pve/priv/lock/storage-ibm")
        self.free(2, volume)

    def test_2_the_disk_of_a_running_guest_moves_to_nfs(self):
        self.pvesm(1, f"add nfs filer --server {nfs.ADDRESSES[1]} --export /vm1 --options vers=3,nolock --content images")
        self.addCleanup(self.pvesm, 1, "remove filer")  # the lab's NFS server can't fence
        guest = Guest(self, 1, 300, "ibm")
        source = guest.volume()
        guest.run(f"pvesm move {source} filer --format raw --delete 1")
        self.assertEqual(guest.volume(), "filer:300/vm-300-disk-0.raw")
        self.assertNotIn(source, self.volumes(1, "ibm"))
        self.tell("after", f"every byte is right, after {guest.stop_and_check()} writes")

    def test_2_what_one_node_writes_on_nfs_4_another_reads(self):
        self.pvesm(1, f"add nfs filer4 --server {nfs.ADDRESSES[2]} --export /vm2 --options vers=4.2 --content images")
        self.addCleanup(self.pvesm, 1, "remove filer4")
        self.pvesm(1, "alloc filer4 400 vm-400-disk-0.raw 1M")
        path = "$(pvesm path filer4:400/vm-400-disk-0.raw)"
        self.must(1, f"echo shared | dd of={path} conv=notrunc,fsync status=none", timeout=PATIENCE)
        self.assertEqual(self.volumes(2, "filer4"), ["filer4:400/vm-400-disk-0.raw"])
        self.pvesm(2, "activate filer4:400/vm-400-disk-0.raw")
        self.assertEqual(self.must(2, f"head -n 1 {path} && findmnt -no FSTYPE -T {path}", timeout=PATIENCE).split(), ["shared", "nfs4"])
        self.pvesm(2, "deactivate filer4:400/vm-400-disk-0.raw")

    def wait_growth(self, n):
        def size():
            return int(self.must(n, f"blockdev --getsize64 {DEVICE}"))
        before = size()
        wait_until(lambda: size() > before, f"the thin disk grows on n{n}", PATIENCE, 1)

    def plugin(self, n, function, env=""):
        call = (function, [THIN])
        said = self.must(n, f"{env} {shlex.join(pveplugin.command(call, top='/share/plugin'))}", timeout=PATIENCE)
        pveplugin.result_of(pveplugin.outcomes(said)[0], call)

    def test_3_a_thin_disk_grows_takes_a_snapshot_and_migrates_by_the_plugin(self):
        for folder in ("pve", "tests/pve"):
            shutil.copytree(f"{REPO}/{folder}", f"{self.lab.share}/plugin/{folder}")
        self.refused(1, "pvesm set ibm --thin 1 && pvesm alloc ibm 500 '' 1T", "lower thin-step")
        self.pvesm(1, "set ibm --thin-step 16")
        self.assertEqual(self.alloc(1, 500, "1T"), THIN)
        source, target = (f"/etc/pve/nodes/n{n}/qemu-server/500.conf" for n in (1, 3))
        self.must(1, f"cd /etc/pve && mkdir -p priv/storaged/managed nodes/n1/qemu-server nodes/n3/qemu-server && : > priv/storaged/managed/ibm && "
                     f"echo virtio0: {THIN} > {source}")
        guest = Counter(self.lab, "thin", DEVICE)
        self.plugin(1, "activate_volumes")
        guest.start(1)
        self.wait_growth(1)
        self.must(1, "pvesm guest snapshot add 500 monday", timeout=PATIENCE)
        in_snapshot = int(self.must(1, f"{GUEST} count /dev/ibm/snap_vm-500-disk-0_monday.qcow2"))
        self.must(1, f"pvesm guest snapshot remove 500 monday && echo lock: migrate >> {source}", timeout=PATIENCE)
        self.plugin(3, "activate_volumes", "PVE_MIGRATED_FROM=n1")
        guest.wait_incoming(3)
        guest.migrate(3)
        self.assertEqual(self.must(1, f"mv {source} {target} && cat /run/thin.serial"), "")
        self.plugin(1, "deactivate_volumes")
        self.must(3, f"echo virtio0: {THIN} > {target} && {GUEST} writes thin", timeout=PATIENCE)
        guest.end(3)
        self.assertEqual(self.must(3, f"rm {target} && cat /run/thin.serial"), "")
        self.assertTrue(0 < in_snapshot < guest.count(3))
        self.plugin(3, "deactivate_volumes")

    def test_4_libvirt_starts_a_thin_disk_with_a_snapshot_under_apparmor(self):
        libvirt.up(self.lab, [2])
        self.define_domain(2, DEVICE)
        self.must(2, "pvesm guest snapshot add web tuesday && virsh start web --paused", timeout=PATIENCE)
        self.check_confined(2)
        self.must(2, "virsh destroy web && virsh undefine web", timeout=PATIENCE)

    def test_5_ha_restarts_its_guest_after_a_power_cut(self):
        def runs(n):
            return self.on(n, "test -S /run/thin.qmp")[0] == 0
        self.begin(watchdog_s=30)
        Path(self.lab.share, "units/thin.service").write_text(UNIT)
        self.must(1, "mkdir -p /etc/pve/ha")
        self.put("ha/groups.cfg", "group: home\n\tnodes n3:2,n1:1\n\trestricted 1\n")
        self.put("ha/resources.cfg", f"unit: thin.service\n\tgroup home\n\tvolumes {THIN}\n")
        wait_until(lambda: runs(3), "the guest runs on n3", PATIENCE, 2)
        self.must(3, f"{GUEST} writes thin")
        before = int(self.must(3, "cat /run/found"))
        self.fault("power-cut", 3)
        wait_until(lambda: runs(1), "the guest runs on n1", PATIENCE, 2)
        self.assertGreaterEqual(int(self.must(1, "cat /run/found")), before)
        self.assertEqual(self.must(1, f"{GUEST} writes thin > /dev/null && cat /run/thin.serial"), "")
        self.assertTrue(self.is_reserved())


if __name__ == "__main__":
    main()
