#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""NFS as sites set it up, with the kernel's server on node 2: root_squash, nested exports, a new address, load, no NFS 4.0."""
from tests.lab.labkit import cluster
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase

SERVER = """modprobe nfsd; mountpoint -q /proc/fs/nfsd || mount -t nfsd nfsd /proc/fs/nfsd
mount -t tmpfs none /srv && rpcbind -w && rpc.mountd && exportfs -o ro,fsid=0,no_subtree_check 10.77.0.0/16:/srv &&
rpc.nfsd --no-udp --grace-time 10 4
"""


class Sites(LabCase):
    KIND = "ns"
    UP = ("--nodes", "2", "--luns", "0", "--lock", "none", "--cluster", "--storaged")

    def export(self, name, fsid, options="no_root_squash"):
        self.must(2, f"mkdir -p /srv/{name} && mount -t tmpfs none /srv/{name} && "
                     f"exportfs -o rw,no_subtree_check,fsid={fsid},{options} 10.77.0.0/16:/srv/{name}")

    def add(self, name, server="10.77.2.2", more="--nodes n1"):
        self.must(1, f"pvesm add nfs {name} --server {server} --export /{name} --options vers=4.2 {more}", timeout=120)
        self.addCleanup(self.on, 1, f"pvesm remove {name}")

    def wait_status(self, name, words):
        wait_until(lambda: words in self.must(1, f"pvesm status --storage {name} --output-format json"), f"the status has {words}", 90, 1)

    def wait_unmounted(self):
        wait_until(lambda: self.on(1, "grep ' nfs4 ' /proc/mounts")[0], "no mount is left", 60, 1)

    def wait_for_grace(self):
        wait_until(lambda: self.must(2, "cat /proc/fs/nfsd/v4_end_grace") == "Y", "the end of the grace period", 120, 1)

    def delay_answers(self, ms):
        """Only packets with the flag PSH wait: a busy server's kernel still accepts connections at once."""
        self.must(2, f"tc qdisc add dev vec2 root handle 1: prio bands 4 && tc qdisc add dev vec2 parent 1:4 netem delay {ms}ms && "
                     "tc filter add dev vec2 parent 1: protocol ip u32 match ip sport 2049 0xffff match u8 8 8 at 33 flowid 1:4")
        self.addCleanup(self.must, 2, "tc qdisc del dev vec2 root")

    def test_1_a_directory_that_root_cannot_read(self):
        self.must(2, SERVER, timeout=120)
        self.export("squashed", 1, "root_squash")
        self.must(2, "mkdir -m 700 /srv/squashed/dump")
        self.wait_for_grace()
        self.add("squashed")
        self.must(1, "pvesm alloc squashed 100 '' 4M")

    def test_2_a_nested_export_goes_stale(self):
        self.export("outer", 2)
        self.export("outer/images", 3)
        self.add("outer")
        self.must(1, "pvesm alloc outer 100 '' 4M")
        self.wait_status("outer", '"active":1')
        self.must(2, "exportfs -u 10.77.0.0/16:/srv/outer/images && exportfs -f")
        self.wait_status("outer", "the nested export 'images' is gone")
        self.must(2, "exportfs -o rw,no_subtree_check,no_root_squash,fsid=3 10.77.0.0/16:/srv/outer/images")
        self.must(1, "pvesm set outer --disable 1")
        self.wait_unmounted()
        self.must(1, "pvesm set outer --disable 0")
        self.wait_status("outer", '"active":1')
        self.must(1, "pvesm free outer:100/vm-100-disk-0.raw")

    def test_2_an_export_that_the_kernel_shows_by_another_path(self):
        self.export("real", 7)
        self.must(2, "mkdir /srv/real/a /srv/real/b && ln -s a /srv/real/link")
        for name, export in ("link", "/real/link"), ("slashes", "/real//b"):
            self.must(1, f"pvesm add nfs {name} --server 10.77.2.2 --export {export} --nodes n1", timeout=120)
            self.addCleanup(self.on, 1, f"pvesm remove {name}")
            self.must(1, f"pvesm alloc {name} 100 '' 4M --format qcow2 && pvesm snapshot add {name}:100/vm-100-disk-0.qcow2 first", timeout=120)
        self.must(1, "mkdir /mnt/pve/other && mount 10.77.2.2:/real/b /mnt/pve/other")
        self.addCleanup(self.must, 1, "umount /mnt/pve/other")
        self.assertIn("not NFS export", self.on(1, "pvesm add nfs other --server 10.77.2.2 --export /real --nodes n1 2>&1")[1])

    def test_2_guests_start_without_the_name_service(self):
        self.export("named", 8)
        self.must(1, "echo 10.77.2.2 nas >> /etc/hosts")
        self.add("named", "nas")
        volume = "named:100/vm-100-disk-0.raw"
        self.must(1, "pvesm alloc named 100 '' 4M && sed -i '/ nas$/d' /etc/hosts")
        self.addCleanup(self.must, 1, "echo 10.77.2.2 nas >> /etc/hosts")
        cluster.restart_storaged(self.lab, 1)
        self.wait_status("named", "only the existing mount works")
        self.must(1, f"pvesm activate {volume} && pvesm deactivate {volume}", timeout=120)

    def test_2_the_server_dies_during_an_inspection(self):
        self.must(2, "mkdir /srv/frozen && truncate -s 16M /run/frozen && mkfs.ext4 -q /run/frozen && modprobe loop; "
                     "mount /run/frozen /srv/frozen && "
                     "exportfs -o rw,no_subtree_check,fsid=9,no_root_squash 10.77.0.0/16:/srv/frozen")
        self.add("frozen")
        self.wait_status("frozen", '"active":1')
        self.addCleanup(self.wait_status, "frozen", '"active":1')
        self.must(2, "fsfreeze -f /srv/frozen")
        self.addCleanup(self.must, 2, "fsfreeze -u /srv/frozen")
        self.must(1, "mkdir -p /etc/libvirt; echo 'user = \"nobody\"' > /etc/libvirt/qemu.conf")
        self.must(1, "setsid -f pvesm health frozen > /dev/null 2>&1 < /dev/null")
        self.addCleanup(self.must, 1, "rm /etc/libvirt/qemu.conf")
        wait_until(lambda: "D" in self.must(2, "ps -C nfsd -o stat="), "the inspection waits for its trial file", 60, 0.5)
        self.fault("path-down", 2, 2)
        self.addCleanup(self.fault, "path-up", 2, 2)
        wait_until(lambda: "unresponsive" in self.must(1, "pvesm status --storage frozen"), "it is noticed before the inspection times out", 40, 1)

    def test_3_the_server_gets_a_new_address(self):
        self.wait_unmounted()  # the new mount would share its connection
        self.export("moved", 5)
        self.must(2, "ip addr add 10.77.3.99/24 dev vec3")
        self.must(1, "echo 10.77.3.99 filer >> /etc/hosts")
        self.add("moved", "filer")
        self.wait_status("moved", '"active":1')
        self.must(1, "pvesm health moved")  # it queues behind the first inspection, which would wait on the mount
        self.must(1, "sed -i s/10.77.3.99/10.77.2.2/ /etc/hosts")
        self.must(2, "ip addr del 10.77.3.99/24 dev vec3")
        self.assertNotIn("written off", self.on(1, "pvesm list moved 2>&1", timeout=120)[1])
        self.wait_status("moved", "its mount from 10.77.3.99 has been silent")
        self.must(1, "umount -l /mnt/pve/moved")
        self.wait_status("moved", '"active":1')

    def test_4_a_slow_server_is_not_dead(self):
        self.wait_unmounted()
        self.export("slow", 4)
        self.add("slow")
        volume = "slow:100/vm-100-disk-0.raw"
        self.must(1, "pvesm alloc slow 100 '' 4M")
        self.delay_answers(2700)
        self.wait_status("slow", "does not answer")
        self.must(1, f"pvesm activate {volume} && pvesm deactivate {volume}", timeout=240)
        self.wait_status("slow", '"active":1')

    def test_5_a_slow_server_is_mounted(self):
        self.wait_unmounted()
        self.export("busy", 5)
        self.add("busy")
        volume = "busy:100/vm-100-disk-0.raw"
        self.must(1, "pvesm alloc busy 100 '' 4M && pvesm set busy --disable 1")
        self.wait_unmounted()
        self.delay_answers(900)
        self.must(1, f"pvesm set busy --disable 0 && pvesm activate {volume} && pvesm deactivate {volume}", timeout=240)

    def test_6_a_server_without_4_0(self):
        self.wait_unmounted()
        self.must(2, "rpc.nfsd 0 && rpc.nfsd --no-udp --grace-time 10 -N 3 -N 4.0 4 && grep -e -4.0 /proc/fs/nfsd/versions")
        self.export("new", 6)
        self.wait_for_grace()
        self.add("new", more="--dry-run")
        self.add("new", more="")
        volume = "new:100/vm-100-disk-0.qcow2"
        self.must(1, f"pvesm alloc new 100 '' 4M --format qcow2 && pvesm snapshot add {volume} first", timeout=120)
        self.assertRegex(self.must(2, f"pvesm activate {volume} && pvesm list new && pvesm deactivate {volume}", timeout=120), f"{volume} +qcow2")
        self.must(1, f"pvesm health new && pvesm free {volume} && pvesm remove new", timeout=120)
        self.wait_unmounted()


if __name__ == "__main__":
    main()
