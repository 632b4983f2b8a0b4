#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Ceph's storages on nodes with real kernels: images as block devices (krbd), one node at a time; a file system mounted by the
kernel."""
import json
import os
import re
import shutil

from tests.lab.labkit import ceph, cluster, node
from tests.lib.base import harness
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase


FAULTS = ["cephfs.alloc.created", "cephfs.alloc.linked", "cephfs.resize.before", "cephfs.free.before", "cephfs.free.unlinked"]


class Krbd(LabCase):
    KIND = "rk"
    UP = ("--nodes", "1", "--luns", "0", "--lock", "none", "--ceph", "--mds", "1", "--storaged")

    @classmethod
    def bring_up(cls):
        """storaged runs under the limits of its unit. The node has no systemd, so it gets the host's groups of system calls."""
        told = super().bring_up()
        for path in harness.as_unit("storaged"):
            shutil.copy(path, cls.lab.share)
        node.must(cls.lab, 1, "cat > /run/syscalls; printf '#!/bin/sh\\ncat /run/syscalls' > /run/stub; install /run/stub /usr/bin/systemd-analyze;"
                              "echo /share/as-unit /share/storaged.service > /run/storaged-wrapper",
                  stdin=harness.run("systemd-analyze", "--no-pager", "syscall-filter").out.encode())
        cluster.restart_storaged(cls.lab, 1)
        node.must(cls.lab, 1, "grep 'Seccomp:.2' /proc/$(cat /run/storaged.pid)/status")
        return told

    def setUp(self):
        super().setUp()
        wait_until(lambda: self.on(1, "modprobe -r ceph rbd libceph")[0] == 0, "no Ceph modules, as after a boot", 60, 0.5)

    def test_a_module_that_does_not_load_is_reported(self):
        self.addCleanup(self.must, 1, "rm -f /etc/modprobe.d/none.conf; pvesm remove early")
        self.must(1, "printf 'install %s /bin/false\\n' rbd ceph > /etc/modprobe.d/none.conf")
        ceph.make_pools(self.lab, ["early"])
        self.must(1, f"pvesm add rbd early --pool early --krbd 1 {ceph.RBD_LOGIN} && pvesm alloc early 100 '' 4M")
        for command in "activate early:vm-100-disk-0", "doctor":
            self.assertRegex(self.on(1, f"pvesm {command} 2>&1")[1], "can't load the kernel module rbd .* krbd 0")
        self.assertRegex(self.on(1, f"pvesm add cephfs none {ceph.CEPHFS_LOGIN} 2>&1")[1], "can't load the kernel module ceph .* fuse 1")
        self.must(1, "rm /etc/modprobe.d/none.conf; pvesm activate early:vm-100-disk-0 && pvesm deactivate early:vm-100-disk-0")

    def test_an_image_is_a_block_device_while_it_is_active(self):
        ceph.make_pools(self.lab, ["kube"])
        self.must(1, f"pvesm add rbd kube --pool kube {ceph.RBD_LOGIN} --krbd 1")
        self.addCleanup(self.must, 1, "pvesm remove kube")
        self.must(1, "pvesm alloc kube 100 '' 64M")
        path = self.must(1, "pvesm path kube:vm-100-disk-0")
        self.assertRegex(path, "^/dev/rbd-pve/[0-9a-f-]{36}/kube/vm-100-disk-0$")
        self.assertEqual(self.on(1, f"test -e {path}")[0], 1, "not before it is active")
        self.must(1, "pvesm activate kube:vm-100-disk-0")
        self.must(1, "pvesm activate kube:vm-100-disk-0")
        self.tell("active", self.must(1, f"readlink {path}; ls /sys/bus/rbd/devices"))
        self.must(1, f"printf 'written through the kernel' | dd of={path} bs=512 seek=8 conv=sync,fsync 2> /dev/null")
        self.assertEqual(ceph.client(self.lab, "image-read", "kube", "vm-100-disk-0", "4096", "26").stdout, "written through the kernel")
        self.assertIn("10.77.1.1", self.must(1, "pvesm holders kube:vm-100-disk-0"))
        status, words = self.on(1, f"exec 3< {path}; pvesm deactivate kube:vm-100-disk-0")
        self.assertNotEqual(status, 0)
        self.assertIn("it is in use on this node", words)
        self.must(1, "pvesm deactivate kube:vm-100-disk-0")
        self.assertEqual(self.must(1, "ls /sys/bus/rbd/devices"), "")
        self.assertEqual(self.on(1, f"test -e {path}")[0], 1)
        for system, is_bounced in (("win11", True), ("l26", False)):
            self.must(1, "mkdir -p /etc/pve/nodes/old/qemu-server; "
                         f"printf 'name: a\\nostype: {system}\\n[before]\\nostype: other\\n' > /etc/pve/nodes/old/qemu-server/100.conf")
            self.must(1, "pvesm activate kube:vm-100-disk-0")
            self.assertEqual("rxbounce" in self.must(1, "cat /sys/bus/rbd/devices/*/config_info"), is_bounced, system)
            self.must(1, "pvesm deactivate kube:vm-100-disk-0")
        self.must(1, "rm -r /etc/pve/nodes/old; pvesm free kube:vm-100-disk-0")

    def test_mappings_that_do_not_work_are_replaced(self):
        ceph.make_pools(self.lab, ["maps"])
        self.must(1, f"pvesm add rbd maps --pool maps {ceph.RBD_LOGIN} --krbd 1")
        self.addCleanup(self.must, 1, "pvesm remove maps")
        a, b = "maps:vm-100-disk-0", "maps:vm-100-disk-1"

        def write(volume):
            self.must(1, f"pvesm activate {volume} && dd if=/dev/zero of=$(pvesm path {volume}) count=1 oflag=direct conv=nocreat")
        self.must(1, f"pvesm alloc maps 100 '' 4M && pvesm alloc maps 100 '' 4M && pvesm activate {a} --mode read-only")
        write(a)
        ceph.command(self.lab, {"prefix": "osd blocklist", "blocklistop": "add", "addr": self.must(1, "cat /sys/bus/rbd/devices/0/client_addr")})
        wait_until(lambda: "blocklisted the kernel's client of 'vm-100-disk-0'" in self.on(1, "pvesm doctor")[1], "doctor names it", 60, 1)
        write(b)
        write(a)
        self.must(1, f"pvesm set maps --krbd 0 && pvesm deactivate {a} && pvesm deactivate {b}")
        self.assertEqual(self.must(1, "ls /sys/bus/rbd/devices"), "")

    def test_a_read_only_mapping_follows_its_volume(self):
        ceph.make_pools(self.lab, ["old"])
        self.must(1, f"pvesm add rbd old --pool old {ceph.RBD_LOGIN} --krbd 1")
        volume = "old:vm-100-disk-0"
        self.addCleanup(self.must, 1, f"pvesm deactivate {volume}; pvesm remove old")
        for change, mib in (("alloc old 100 '' 4M", 4), (f"resize {volume} 8M", 8), (f"free {volume} && pvesm alloc old 100 '' 12M", 12)):
            self.must(1, f"pvesm {change} && pvesm activate {volume} --mode read-only")
            self.assertEqual(int(self.must(1, f"blockdev --getsize64 $(pvesm path {volume})")), mib << 20)

    def test_a_clone_starts_on_slow_osds(self):
        ceph.make_pools(self.lab, ["slow"])
        self.must(1, f"pvesm add rbd slow --pool slow {ceph.RBD_LOGIN} && pvesm alloc slow 100 '' 4M && "
                     "pvesm template slow:vm-100-disk-0 && pvesm clone slow:base-100-disk-0 200", timeout=120)
        volume = "slow:base-100-disk-0/vm-200-disk-0"
        self.addCleanup(self.must, 1, f"tc qdisc del dev vec1 root; pvesm deactivate {volume}; pvesm remove slow")
        self.must(1, "tc qdisc add dev vec1 root handle 1: prio bands 4 && tc qdisc add dev vec1 parent 1:4 netem delay 300ms && "
                     "tc filter add dev vec1 parent 1: protocol ip u32 match ip dport 6800 0xfff0 match u8 8 8 at 33 flowid 1:4")
        self.must(1, f"pvesm activate {volume}", timeout=180)

    def test_the_settings_of_a_site_reach_the_kernel(self):
        ceph.make_pools(self.lab, ["site"])
        login = ceph.RBD_LOGIN.replace(ceph.NETWORK[0], "mon1")
        self.must(1, f"echo {ceph.NETWORK[0]} mon1 >> /etc/hosts; pvesm add rbd site --pool site --krbd 1 {login} && pvesm alloc site 100 '' 4M")
        self.addCleanup(self.must, 1, "pvesm remove site")
        volume, device = "site:vm-100-disk-0", "/dev/rbd0"

        def mapping(conf):
            self.must(1, f"printf '[client]\\n{conf}\\n' > /etc/pve/priv/ceph/site.conf")
            cluster.restart_storaged(self.lab, 1)
            return self.must(1, f"pvesm activate {volume} && cat /sys/bus/rbd/devices/0/config_info && pvesm deactivate {volume}")
        self.assertRegex(mapping("ms_client_mode = secure"), ":3300 .*ms_mode=secure")
        self.assertRegex(mapping("rbd_default_map_options = noudev,ms_mode=legacy,exclusive,rxbounce"), ":6789 .*guests,ms_mode=legacy,rxbounce,")
        self.assertIn("STORAGED_GUEST=1", self.must(1, f"pvesm activate {volume} && udevadm settle && udevadm info {device}"))
        self.must(1, f"exec 3< {device}; sleep 2 & exec 3<&-; pvesm deactivate {volume}")  # as udev's scan
        mapping("rbd_default_features = layering,exclusive-lock,journaling")
        self.assertIn("such as journaling", self.on(1, "pvesm alloc site 101 '' 4M && pvesm activate site:vm-101-disk-0 2>&1")[1])

    def test_a_file_system_mounted_by_the_kernel(self):
        with open(f"{self.lab.share}/ceph/files.keyring", encoding="utf-8") as f:
            key = f.read().split("key = ")[1].split()[0]
        self.must(1, f"echo {key} > /tmp/secret")
        self.must(1, "pvesm add cephfs files --monhost 10.77.1.250 --username files --keyring /tmp/secret --content iso,backup")
        mount = self.must(1, "grep ' ceph ' /proc/mounts")
        self.tell("mounted", mount)
        self.assertIn("/mnt/pve/files", mount)
        self.assertNotIn(key, mount)
        self.must(1, "head -c 100000 /dev/urandom > /mnt/pve/files/template/iso/a.iso")
        self.assertRegex(self.must(1, "pvesm list files"), r"files:iso/a.iso +iso +iso +100000")
        ceph.mds_stop(self.lab, "a")
        try:
            wait_until(lambda: "unresponsive" in self.must(1, "pvesm status"), "files is unresponsive", 60)
            self.must(1, "timeout 5 pvesm status")
        finally:
            ceph.mds_resume(self.lab, "a")
        wait_until(lambda: self.on(1, "pvesm list files")[0] == 0, "it is back", 60)
        self.must(1, "pvesm free files:iso/a.iso")
        self.assertEqual(self.must(1, "ls /mnt/pve/files/template/iso"), "")
        self.must(1, "pvesm remove files")
        wait_until(lambda: self.on(1, "grep ' ceph ' /proc/mounts")[0] != 0, "unmounted", 30)

    def test_contract_over_the_kernels_mount(self):
        """The suite of every plugin, unchanged, on the file system mounted by the kernel."""
        share = self.lab.share
        with open(f"{share}/contract.json", "w", encoding="utf-8") as f:
            json.dump({"config": {"path": "@DIR@/mnt", "monhost": "10.77.1.250", "username": "files", "keyring": "/share/ceph/files.keyring",
                                  "content": "images,iso,vztmpl,backup,snippets,import"}, "is_lasting": True, "faults": FAULTS}, f)
        library = [line.split(" => ")[1] for line in harness.run("ldconfig", "-p").out.splitlines() if "libcmocka.so.0 " in line][0]
        os.makedirs(f"{share}/lib", exist_ok=True)
        shutil.copy(os.path.realpath(library), f"{share}/lib/libcmocka.so.0")
        status, told = self.on(1, "mount -t tmpfs tmpfs /mnt && cd /mnt && LD_LIBRARY_PATH=/share/lib STORAGED_WORKER=/build/storaged-worker TMPDIR=/mnt "
                               "CONTRACT=/share/contract.json PLUGIN=/build/plugins/cephfs.so /build/tests/contract/test-contract 2>&1", timeout=500)
        self.assertEqual(status, 0, "\n".join(line for line in told.splitlines() if "OK ]" not in line and "RUN" not in line))
        passed = re.search(r"\[  PASSED  \] (\d+) test", told)
        self.assertGreater(int(passed[1]), 30, told)
        self.tell("passed", f"{passed[1]} tests of the contract over the kernel's mount")


class OtherClusters(LabCase):
    KIND = "ro"
    UP = ("--nodes", "1", "--luns", "0", "--lock", "none", "--storaged")

    def add(self, login, **cluster_options):
        self.addCleanup(ceph.down, self.lab)
        ceph.up(self.lab, pools=["rbd"], **cluster_options)
        self.must(1, f"install -D /share/ceph/ceph.conf /etc/ceph/ceph.conf; pvesm add rbd kube --krbd 1 {login} && pvesm alloc kube 100 '' 4M")
        self.addCleanup(self.must, 1, "pvesm remove kube")

    def use(self):
        self.must(1, "pvesm activate kube:vm-100-disk-0 && pvesm deactivate kube:vm-100-disk-0", timeout=120)

    def test_a_mapping_waits_for_a_monitor_that_answers(self):
        """The kernel begins with a random one."""
        self.add(ceph.RBD_LOGIN, mons=3)
        ceph.mon_stop(self.lab, "c")
        ceph.wait_quorum(self.lab, "ab")
        for _ in range(8):
            self.use()

    def test_without_cephx(self):
        self.add("", auth="none")
        self.use()
        self.must(1, f"pvesm set kube --monhost {ceph.NETWORK[0]}")
        self.use()


if __name__ == "__main__":
    main()
