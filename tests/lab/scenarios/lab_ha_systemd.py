#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""High availability with the packages, systemd, Debian's libvirt and the kernel's softdog: reboots, a UPS, and a lost NFS server.

A unit with a witness and a domain have their disks on NFS. The tests run in the order of their names.
"""
import json
import time

from tests.lab.labkit import cluster, nfs, node, systemd
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL
from tests.lib.lab.labha import HOST, PORT, HaWords, Witness
from tests.lib.releases import debs

SLOW = 900
FILER = nfs.ADDRESSES[1]
COROSYNC = ("totem {\nversion: 2\ncluster_name: lab\ntoken: 10000\n}\nquorum {\nprovider: corosync_votequorum\n}\nnodelist {\n"
            + "".join(f"node {{\nname: n{n}\nnodeid: {n}\nring0_addr: 10.77.1.{n}\n}}\n" for n in ALL) + "}\n")
SET_UP = f"""set -e
cat > /etc/corosync/corosync.conf
echo force-unsafe-io > /etc/dpkg/dpkg.cfg.d/lab
echo options softdog nowayout=0 > /etc/modprobe.d/softdog.conf
echo softdog >> /etc/modules
modprobe softdog
rm -f /usr/bin/qemu-system-i386
mkdir -p /var/log/journal
{systemd.APT} install --no-install-recommends nfs-common libvirt-daemon-system systemd-container /share/debs/storaged_*.deb \\
    /share/debs/storaged-pvesm_*.deb /share/debs/storaged-nfs_*.deb /share/debs/storaged-clusterfs_*.deb /share/debs/storaged-libvirt_*.deb
printf '%s\\n' 'user = "root"' 'group = "root"' 'remember_owner = 0' 'cgroup_controllers = [ ]' 'namespaces = [ ]' >> /etc/libvirt/qemu.conf
systemctl disable --now libvirt-guests
echo SHUTDOWN_TIMEOUT=60 >> /etc/default/libvirt-guests
systemctl enable --now corosync clusterfs
systemctl restart storaged libvirtd
virsh domcapabilities --virttype qemu
"""
UNIT = f"""[Unit]
After=storaged.service storaged-ha-leave.service
Before=storaged-ha-shutdown.service

[Service]
ExecStartPre=/usr/sbin/pvesm ha-gate %n
ExecStart=/share/bin/witness %n /mnt/pve/filer/images/100/vm-100-disk-0.raw {HOST} {PORT}
"""
# It ignores the power button, so its shutdown takes the whole minute.
DOMAIN = """<domain type='qemu'><name>slow</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os><devices>
<disk><driver type='raw' cache='none'/><source file='/mnt/pve/filer/images/101/vm-101-disk-0.raw'/><target dev='vda'/></disk>
<controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""


class Systemd(HaWords, LabCase):
    KIND = "ha"
    UP = ("--systemd", "full", "--nodes", "3", "--luns", "0", "--nfs", "--memory", "768M")
    guests = ("db.service",)

    @classmethod
    def bring_up(cls):
        packages, told = debs.current(), super().bring_up()
        systemd.share(cls.lab, packages, "debs")
        cls.witness = Witness()
        cls.witness.listen(cls.lab)
        return told

    def until(self, n, script):
        wait_until(lambda: self.on(n, script, timeout=SLOW)[0] == 0, f"n{n}: {script}", SLOW, 3)

    def wait_guests(self, n):
        self.wait_writers(time.monotonic(), lambda on: on == f"n{n}", SLOW)
        self.until(n, f"ha-manager status | grep 'vm:slow (n{n}, started)' && pidof qemu-system-x86_64")

    def fences(self):
        return [json.loads(self.must(1, f"cat /etc/pve/priv/storaged/ha/nodes/n{n}.json")).get("fences", 0) for n in ALL]

    def shut_down(self, n, verb):
        self.must(n, f"systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl {verb}")
        self.wait_off(n)

    def wait_off(self, n):
        wait_until(lambda: not node.is_up(self.lab, n), f"n{n} is off", SLOW, 0.5)
        self.lab.kill(node.name(n))

    def check_last_shutdown(self, n):
        log = self.must(n, "journalctl -b -1 -o cat", timeout=SLOW)
        self.assertRegex(log, r"(?s)this node shuts down.*Stopped storaged-ha-leave.*Reached target shutdown")
        self.assertNotRegex(log, r"its HA guests are paused|storaged[\w-]*\.service: Failed|Stopping machine-qemu")

    def test_1_installation(self):
        cluster.on_all(ALL, lambda n: self.must(n, "cat > /etc/systemd/system/db.service", stdin=UNIT.encode()))
        cluster.on_all(ALL, lambda n: self.must(n, SET_UP, stdin=COROSYNC.encode(), timeout=SLOW))

    def test_2_only_the_node_with_the_guests_is_armed(self):
        self.until(1, f"pvesm add nfs filer --server {FILER} --export /vm1 --options vers=3,nolock --content images")
        self.put("cluster.cfg", "fencing: auto\nwatchdog: /dev/watchdog1\nwatchdog-timeout: 40\n")
        self.must(3, "pvesm alloc filer 100 '' 4M && pvesm alloc filer 101 '' 4M && virsh define /dev/stdin", stdin=DOMAIN.encode(), timeout=SLOW)
        self.must(1, "ha-manager groupadd home --nodes n3:2,n2:1", timeout=SLOW)
        self.until(1, "ha-manager add unit:db.service --accept-softdog --group home --volumes filer:100/vm-100-disk-0.raw")
        self.until(1, "ha-manager add vm:slow --accept-softdog --group home")
        self.wait_guests(3)
        for n in ALL:
            self.until(n, f"[ $(systemctl show -P NFileDescriptorStore storaged-guard) = {int(n == 3)} ]")

    def test_3_reboot_of_one_node(self):
        self.shut_down(3, "reboot")
        self.assertEqual(self.must(1, "ha-manager status").count("(n3, freeze)"), 2)
        cluster.boot(self.lab, 3)
        self.wait_guests(3)
        self.check_last_shutdown(3)
        self.assertEqual(self.fences(), [0, 0, 0])

    def test_4_all_nodes_power_off_and_the_busy_one_begins_last(self):
        def power_off(n):
            if n == 3:
                self.until(3, "[ $(ha-manager status | grep -c 'shutdown mode') = 2 ]")
            self.shut_down(n, "poweroff")
        cluster.on_all(ALL, power_off)
        cluster.on_all(ALL, lambda n: cluster.boot(self.lab, n))
        self.wait_guests(3)
        cluster.on_all(ALL, self.check_last_shutdown)
        self.assertEqual(self.fences(), [0, 0, 0])

    def test_5_one_node_loses_the_file_server(self):
        self.must(3, f"ip neighbour replace {FILER} lladdr 02:00:00:00:00:01 dev vec1 nud permanent")
        begun = time.monotonic()
        self.wait_guests(2)
        self.tell("after", f"the guests run on n2 after {time.monotonic() - begun:.0f} s")
        self.assertEqual((self.fences(), node.is_up(self.lab, 3)), ([0, 0, 1], False))


if __name__ == "__main__":
    main()
