#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Stories on Debian as it is shipped: a new site, the tutorial, upgrades, a restore, and leaving (docs/dev/lab.md)."""
import json
import os
import re
import subprocess
import sys

from tests.lab.labkit import cluster, san, systemd  # sitecase has added its folder to the path
from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.lab.labdomain import PATIENCE, format_of
from tests.lib.lab.sitecase import ALL, CHAP_SECRET, ROOT_PASSWORD, SiteCase
from tests.lib.project.manual import Manual, blocks
from tests.lib.releases import debs

PREVIOUS_COMMIT, PREVIOUS_VERSION = "091cdfc917649a9d7cc800a62b03c9e0d0c14984", "0.6.0"
PREVIOUS_PAGES = {"start/libvirt.md": "install.md", "howto/storage.md": "install.md", "howto/thin.md": "thin.md", "howto/guests.md": "guests.md"}
VOLUME, DEVICE = "ibm:vm-100-disk-0.qcow2", "/dev/ibm/vm-100-disk-0.qcow2"


def with_link(command, n):
    """The nodes have several networks, so `pvecm` is told which one is the cluster's."""
    return f"{command.partition(' --link0')[0]} --link0 10.0.0.{n}"


class Steps(SiteCase):
    """What several stories do."""

    def install_packages(self):
        """The nodes have no repository, and the previous release has no metapackage."""
        self.everywhere(debs.INSTALL_FOR_CLUSTER)
        self.everywhere("apt-get install -y ./storaged-libvirt_*.deb")
        self.everywhere(self.manual.command("howto/storage.md", "./storaged-iscsi_"))

    def list_package_files(self, n):
        return self.sh(n, "apt list --installed 'storaged*' 2> /dev/null | sed -n 's,\\(.*\\)/.*,./\\1_*.deb,p' | xargs").strip()

    def create_cluster(self):
        self.sh(1, "chpasswd", f"root:{ROOT_PASSWORD}\n")
        self.sh(1, with_link(self.manual.command("start/libvirt.md", "pvecm create"), 1))
        self.sh(1, cluster.SLOW_TOKEN)

    def join(self, n):
        self.sh(n, with_link(self.manual.command("start/libvirt.md", "pvecm add 10.0.0.1"), n), f"{ROOT_PASSWORD}\nyes\n")

    def join_two_nodes(self):
        for n in 2, 3:
            self.join(n)

    def add_san_storage(self):
        for command in self.manual.passage("howto/storage.md", "scan iscsi", "add lvm"):
            self.sh(1, command, CHAP_SECRET + "\n")

    def create_guest(self):
        self.follow(1, "howto/thin.md", "--thin 1")
        self.start_new_guest(self.manual.passage("howto/guests.md", "virt-install", "virsh start"))

    def start_new_guest(self, commands):
        """The last command starts the guest. Before that, its thin disk gets the witness in place of an operating system."""
        *create, start = commands
        output = self.sh(1, "\n".join(create))
        self.sh(1, f"pvesm activate {VOLUME}")
        self.install_witness(1, DEVICE)
        self.sh(1, f"pvesm deactivate {VOLUME}")
        output += self.sh(1, start)
        self.domain_writes(1)
        self.assertLess(int(self.sh(1, f"blockdev --getsize64 {DEVICE}")), 4 << 30)
        return output

    def other_nodes_share_the_storage(self):
        for n in 2, 3:
            self.eventually(n, f"pvesm list ibm | grep {VOLUME}")
            status, output = self.attempt(n, f"pvesm activate {VOLUME}")
            self.assertNotEqual(status, 0, output)
            self.assertIn("n1", output)

    def doctor_finds_nothing(self):
        self.eventually(1, "pvesm doctor --all", 60)

    def take_snapshot(self):
        self.follow(1, "howto/snapshots.md", "guest snapshot add")
        self.assertIn("monday", self.follow(1, "howto/snapshots.md", "guest snapshot list"))
        self.domain_writes(1)

    def restart_guest(self):
        self.sh(1, "pvesm guest stop web")  # it has no operating system that could shut down
        self.follow(1, "howto/guests.md", "guest start")
        self.domain_writes(1)

    def migrate_guest(self):
        self.follow(1, "start/libvirt.md", "guest migrate")
        self.domain_writes(2)

    def prepare_watchdogs(self):
        self.everywhere("echo options softdog nowayout=0 > /etc/modprobe.d/softdog.conf; sync")  # User-Mode Linux has another default
        self.sh(1, "storagectl fencing set --watchdog /dev/watchdog1")  # User-Mode Linux has a /dev/watchdog that does not work

    def turn_on_ha(self):
        self.prepare_watchdogs()
        self.follow(1, "howto/ha.md", "ha-manager enable")
        self.follow(1, "howto/ha.md", "ha-manager add vm:web")
        self.eventually(1, "ha-manager status | grep -F 'vm:web (n2, started)'")

    def find_guest(self):
        """Waits until HA has started the guest on n1 or n3, and returns that node."""
        self.eventually(1, "ha-manager status | grep 'vm:web (n[13], started)'", 600)
        return 1 if "vm:web (n1" in self.follow(1, "howto/ha.md", "ha-manager status") else 3

    def failed_node_returns(self):
        self.fault("boot", 2)
        self.eventually(2, f"pvesm list ibm | grep {VOLUME}")
        self.eventually(1, "pvesm cluster upgrade-check")
        self.assertEqual(self.sh(2, "virsh list --name"), "")

    def configuration_is_still_debians(self):
        self.sh(1, "test ! -e /etc/multipath.conf")
        changed = self.attempt(1, "dpkg --verify lvm2 multipath-tools apparmor libvirt-daemon-driver-qemu libvirt-daemon-common")
        self.assertEqual(changed, (0, ""))


class NewSite(Steps):
    def test_from_one_node_to_three_and_back(self):
        self.play(self.install_packages, self.create_cluster, self.add_san_storage, self.create_guest, self.join_two_nodes,
                  self.other_nodes_share_the_storage, self.doctor_finds_nothing, self.take_snapshot, self.restart_guest, self.migrate_guest,
                  self.turn_on_ha, self.fail_over, self.failed_node_returns, self.empty_two_nodes, self.remove_third_node,
                  self.purge_of_a_member_is_refused, self.remove_second_node, self.purge_removed_nodes, self.last_node_works_alone,
                  self.configuration_is_still_debians)

    def fail_over(self):
        self.fault("power-cut", 2)
        self.domain_writes(self.find_guest())

    def empty_two_nodes(self):
        n = self.find_guest()
        self.sh(1, self.manual.command("howto/ha.md", "ha-manager remove").replace("vm:db", "vm:web"))
        self.sh(1, "pvesm fencing set --mode manual")
        if n != 1:
            self.sh(n, "pvesm guest migrate web n1 --online")
        self.domain_writes(1)

    def remove_third_node(self):
        systemd.power_off(self.lab, 3)
        self.follow(1, "howto/cluster.md", "pvecm delnode n3")

    def purge_of_a_member_is_refused(self):
        """Without n2's cluster file system, n1 would lose its quorum."""
        status, output = self.attempt(2, "apt-get purge -y storaged-clusterfs")
        self.assertNotEqual(status, 0, output)
        self.assertIn("pvecm delnode", output)

    def remove_second_node(self):
        self.sh(1, self.manual.command("howto/cluster.md", "pvecm delnode n3").replace("n3", "n2"))
        self.assertRegex(self.follow(1, "howto/cluster.md", "pvecm status"), r"(?s)Expected votes: +1\n.*Quorate")

    def purge_removed_nodes(self):
        def purge(n):
            self.sh(n, self.manual.quoted("reference/install.md", "systemctl disable --now clusterfs"))
            self.sh(n, self.manual.quoted("reference/install.md", "apt-get purge storaged-lvm") + " -y")
            self.follow(n, "reference/install.md", "?source-package")
            self.assertEqual(self.sh(n, "systemctl list-units --no-legend --state active 'storaged*' 'clusterfs*'"), "")
            self.sh(n, "test ! -e /usr/sbin/storaged; test ! -e /etc/libvirt/hooks/qemu.d/storaged")
        self.fault("boot", 3)
        cluster.on_all((2, 3), purge)

    def last_node_works_alone(self):
        self.domain_writes(1)
        self.follow(1, "howto/snapshots.md", "guest snapshot remove")
        self.restart_guest()
        self.doctor_finds_nothing()


class Tutorial(Steps):
    """Follows docs/start/libvirt.md on a new cluster, and adds a second disk and a backup.

    The guest keeps its CD drive, so that the image has to be ejected."""
    VALUES = {example: value for example, value in SiteCase.VALUES.items() if "device=cdrom" not in example}
    DISKS = {"vda": VOLUME, "vdb": "ibm:vm-100-disk-1.qcow2"}

    # Guarantee: upgrades
    def test_from_an_empty_lun_to_a_failover(self):
        self.play(self.install_packages, self.create_cluster, self.join_two_nodes, self.log_in_to_array, self.make_lun_a_storage,
                  self.create_guest, self.add_second_disk, self.back_up_guest, self.migrate_guest, self.turn_on_ha, self.fail_over,
                  self.failed_node_returns, self.remove_second_disk)

    def paste(self, page, words):
        """Runs the page's code block with these words on n1. The output is shown, for comparison with the page."""
        output = self.sh(1, self.manual.block(page, words))
        self.tell("output", f"{words}\n{output}")
        return output

    def has_both_disks(self, n):
        self.domain_writes(n)
        for target, volume in self.DISKS.items():
            self.assertRegex(self.sh(n, "virsh domblklist web"), f"{target} +/dev/.*{volume.replace(':', '[/@]')}")
            self.eventually(n, f"pvesm holders {volume} | grep -E '^n{n} +exclusive +lease'", 60)
        self.assertRegex(self.sh(n, "virsh domblkinfo web vdb"), rf"Capacity: +{6 << 30}\n")

    def log_in_to_array(self):
        self.follow(1, "start/libvirt.md", "add iscsi", CHAP_SECRET + "\n")

    def make_lun_a_storage(self):
        self.assertIn(san.wwid(1), self.paste("start/libvirt.md", "add lvm"))

    def create_guest(self):
        self.sh(1, "truncate -s 1M /srv/debian.iso")
        create, eject = blocks("3. Create a guest", "docs/start/libvirt.md")
        self.tell("output", self.start_new_guest(create.splitlines()))
        self.sh(1, eject)
        self.assertIn("n1", self.sh(1, f"storagectl holders {VOLUME}"))

    def add_second_disk(self):
        self.sh(1, "storagectl guest disk add web --storage ibm --size 4G; storagectl guest disk resize web vdb +2G")
        self.has_both_disks(1)
        status, output = self.attempt(3, f"pvesm activate {self.DISKS['vdb']}")
        self.assertNotEqual(status, 0, output)
        self.assertIn("n1", output)

    def back_up_guest(self):
        self.sh(1, "storagectl add dir backups --path /srv/backups --content backup")
        backup = re.search(r"'(backups:backup/\S+)'", self.sh(1, "storagectl guest backup web --storage backups"))[1]
        self.assertRegex(self.sh(1, f"pvesm guest verify {backup}"), "(?s)verified vda.*verified vdb")
        self.domain_writes(1)

    def migrate_guest(self):
        self.paste("start/libvirt.md", "guest migrate")
        self.has_both_disks(2)

    def turn_on_ha(self):
        self.prepare_watchdogs()
        self.paste("start/libvirt.md", "ha-manager add")
        self.eventually(1, "ha-manager status | grep -F 'vm:web (n2, started)'")
        self.eventually(1, "ha-manager plan | grep 'Any one node may fail'", 60)
        self.paste("start/libvirt.md", "ha-manager plan")

    def fail_over(self):
        self.fault("power-cut", 2)
        self.home = self.find_guest()
        self.has_both_disks(self.home)
        self.paste("start/libvirt.md", "ha-manager status")
        self.assertRegex(self.sh(1, "storagectl guest list --all"), r"running .*vm-100-disk-0.*vm-100-disk-1")

    def remove_second_disk(self):
        """The guest is stopped first, since it has no operating system that could give a disk up."""
        self.domain_writes(self.home)
        self.sh(1, "ha-manager crm-command stop vm:web 0")
        self.eventually(1, f"ha-manager status | grep -F 'vm:web (n{self.home}, stopped)'")
        self.eventually(2, "! virsh dominfo web")  # its old definition would keep the volume
        self.sh(2, self.manual.command("howto/guests.md", "guest disk remove") + " --free")
        self.assertNotIn("vdb", self.sh(self.home, "virsh domblklist web"))
        self.assertEqual(re.findall(r"ibm:\S+", self.sh(self.home, "pvesm list ibm")), [VOLUME])


class Upgrade(Steps):
    def test_from_the_previous_release(self):
        self.manual, self.packages = Manual(PREVIOUS_COMMIT, PREVIOUS_PAGES), systemd.share(self.lab, debs.last(), "previous")
        self.play(self.install_packages, self.create_cluster, self.join_two_nodes, self.add_san_storage, self.create_guest)
        self.manual, self.packages = Manual(), "/share/current"
        self.play(self.upgrade_one_by_one, self.other_nodes_share_the_storage, self.doctor_finds_nothing, self.take_snapshot,
                  self.restart_guest, self.migrate_guest, self.configuration_is_still_debians)

    def version(self, n):
        return json.loads(self.sh(n, "pvesm version --output-format json"))["version"]

    def upgrade_one_by_one(self):
        for n in ALL:
            self.assertEqual(self.version(n), PREVIOUS_VERSION)
            self.eventually(n, self.manual.command("upgrade.md", "upgrade-check"))
            files = self.list_package_files(n)
            for command in self.manual.passage("upgrade.md", "apt install", "systemctl restart"):
                self.sh(n, command.replace("./PACKAGE.deb…", f"-y {files}"))
            self.assertEqual(self.version(n), debs.version())
            self.domain_writes(1)
        self.assertEqual(len(self.witness.of("web")), 1, "the guest was restarted")


class FromDebian12(Steps):
    UP = ("--systemd", "site-12", *SiteCase.UP[2:])
    # Debian 13's libvirt gives a q35 guest a watchdog that Debian 12's does not know.
    VALUES = {example: value.replace("--machine pc", "--machine q35") for example, value in SiteCase.VALUES.items()}

    def test_node_by_node_with_a_failover_half_way(self):
        self.packages = systemd.share(self.lab, f"{REPO}/build-debian12/build/deb-test", "debian-12")
        self.play(self.install_packages, self.create_cluster, self.join_two_nodes, self.add_san_storage, self.create_guest,
                  self.migrate_guest, self.turn_on_ha)
        self.packages = "/share/current"
        self.play(self.upgrade_first_node, self.migrate_to_debian_13_and_back, self.fail_over_to_debian_12, self.upgrade_other_nodes,
                  self.take_snapshot)

    def release(self, n):
        return self.sh(n, ". /etc/os-release; echo $VERSION_ID").strip()

    def await_guest(self, nodes):
        """Waits until HA has started the guest on one of these nodes, such as "23", and returns that node."""
        self.eventually(3, f"ha-manager status | grep 'vm:web (n[{nodes}], started)'", 600)
        n = int(self.sh(3, "ha-manager status").partition("vm:web (n")[2][0])
        self.domain_writes(n)
        return n

    def await_ready(self):
        self.eventually(3, self.manual.command("upgrade.md", "ha-manager plan") + " | grep 'Any one node may fail'", 600)

    def upgrade(self, n):
        def command(words):
            return self.manual.command("upgrade.md", words).replace(" n1", f" n{n}")

        self.assertEqual(self.release(n), "12")
        self.sh(n, command("node-maintenance enable"))
        self.await_guest("123".replace(str(n), ""))
        files = self.list_package_files(n)
        self.sh(n, "echo 'deb [trusted=yes] file:/mirror/next ./' > /etc/apt/sources.list; apt-get -q update")
        options = "-y --no-install-recommends -o Dpkg::Options::=--force-confold"
        self.sh(n, command("apt full-upgrade").replace("./PACKAGE.deb…", f"{options} {files}"), timeout=3600)
        systemd.power_off(self.lab, n, "reboot")
        self.fault("boot", n)
        self.assertEqual(self.release(n), "13")
        self.eventually(n, "pvesm cluster upgrade-check", 600)
        self.sh(n, command("node-maintenance disable"))
        self.await_ready()

    def upgrade_first_node(self):
        self.upgrade(1)

    def migrate_to_debian_13_and_back(self):
        for n in 1, 2, 1:
            self.sh(3, f"ha-manager migrate vm:web n{n}")
            self.await_guest(str(n))
        self.assertIn("itco", self.sh(1, "virsh dumpxml --inactive web"))

    def fail_over_to_debian_12(self):
        self.await_ready()
        self.fault("power-cut", 1)
        self.assertEqual(self.release(self.await_guest("23")), "12")
        self.fault("boot", 1)
        self.eventually(1, "pvesm cluster upgrade-check", 600)
        self.await_ready()

    def upgrade_other_nodes(self):
        for n in 2, 3:
            self.upgrade(n)
        if self.await_guest("123") != 1:
            self.sh(3, "ha-manager migrate vm:web n1")
            self.await_guest("1")


class Leave(Steps):
    """Follows docs/howto/leave.md. The guest `web` has a thin disk with snapshots, `plain` a raw disk, and `copy` a linked clone."""
    UP = ("--systemd", "site", "--nodes", "2", *SiteCase.UP[4:])
    NODES = (1, 2)
    DOMAINS = ("web", "plain", "copy")
    HOMES = {"web": 1, "plain": 2, "copy": 2}
    SNAPSHOTS = "/dev/ibm/snap_vm-100-disk-0_*.qcow2"

    def test_guests_outlive_storaged(self):
        self.play(self.install_packages, self.create_cluster, self.join_second_node, self.add_san_storage, self.create_disks,
                  self.start_guests, self.take_two_snapshots, self.removal_is_refused, self.reinstallation_is_not_refused,
                  self.make_disks_independent, self.end_what_needs_storaged, self.purge_all_nodes, self.prepare_next_boot,
                  self.remove_reservation_keys, self.guests_never_stopped, self.reboot_all_nodes, self.start_guests,
                  self.snapshots_are_unchanged)

    def run_block(self, n, words):
        return self.sh(n, self.manual.block("howto/leave.md", words))

    def guests_write(self):
        for name, n in self.HOMES.items():
            self.domain_writes(n, name)

    def join_second_node(self):
        self.join(2)

    def create_disks(self):
        self.sh(1, "pvesm set ibm --thin 1 --thin-step 32")
        for vmid, name, size in (100, "vm-100-disk-0.qcow2", "1G"), (101, "vm-101-disk-0", "64M"), (900, "vm-900-disk-0.qcow2", "128M"):
            self.sh(1, f"pvesm alloc ibm {vmid} {name} {size} --format {format_of(name)}; pvesm activate ibm:{name}")
            self.install_witness(1, f"/dev/ibm/{name}")
            self.sh(1, f"pvesm deactivate ibm:{name}")
        self.sh(1, "pvesm template ibm:vm-900-disk-0.qcow2; pvesm clone ibm:base-900-disk-0.qcow2 102")
        for name, path in ("web", DEVICE), ("plain", "/dev/ibm/vm-101-disk-0"), ("copy", "/dev/ibm/vm-102-disk-0.qcow2"):
            self.define_domain(self.HOMES[name], path, name)

    def start_guests(self):
        cluster.on_all(self.NODES, lambda n: [self.sh(n, f"virsh start {name}") for name, home in self.HOMES.items() if home == n])
        self.guests_write()

    def sum_snapshots(self):
        one = "qemu-img dd -U -f qcow2 bs=64k count=16 if=$snapshot of=/run/sum; sha1sum < /run/sum"
        return self.sh(1, f"for snapshot in {self.SNAPSHOTS}; do {one}; done").splitlines()

    def take_two_snapshots(self):
        for name in "monday", "tuesday":
            self.sh(1, f"pvesm guest snapshot add web {name}")
            self.domain_writes(1)
        self.checksums = self.sum_snapshots()
        self.assertEqual(len(set(self.checksums)), 2)

    def removal_is_refused(self):
        status, output = self.attempt(1, self.manual.command("howto/leave.md", "purge -y storaged-lvm"))
        self.assertNotEqual(status, 0, output)
        self.assertRegex(output, f"(?s)guests of this node have thin disks.*web +{VOLUME}")
        self.assertRegex(self.sh(1, "dpkg-query -W -f '${Status}' storaged-lvm"), "ok installed$")
        self.eventually(1, f"pvesm list ibm | grep {VOLUME}")

    def reinstallation_is_not_refused(self):
        """dpkg calls the package's scripts as it does for an upgrade."""
        self.assertIn("Setting up storaged-lvm", self.sh(1, "apt-get install -y --reinstall ./storaged-lvm_*.deb"))
        self.eventually(1, f"pvesm thin-disk list | grep {VOLUME}")

    def make_disks_independent(self):
        check = self.manual.command("howto/leave.md", "--dry-run")
        status, plan = self.attempt(1, check)
        self.assertEqual(status, 1, plan)
        self.follow(1, "howto/leave.md", "--thin 0")
        for words in "storagectl move", "storagectl copy":
            self.assertIn(self.manual.command("howto/leave.md", words), plan.replace("pvesm ", "storagectl "))
            self.follow(1, "howto/leave.md", words)
        self.sh(2, check)
        self.sh(2, self.manual.block("howto/leave.md", "storagectl inflate ibm\n"))
        self.guests_write()

    def end_what_needs_storaged(self):
        self.sh(1, self.manual.quoted("howto/leave.md", "storagectl fencing set"))
        self.assertEqual(self.sh(1, self.manual.quoted("howto/leave.md", "storagectl work list") + " --output-format json"), "[]")
        self.follow(1, "howto/leave.md", "vg protect")

    def purge_all_nodes(self):
        self.follow(1, "howto/leave.md", "cp -r /etc/pve")
        for words in "purge -y storaged-lvm", "systemctl disable", "?source-package":
            self.everywhere(self.manual.command("howto/leave.md", words))
        self.everywhere("test ! -e /usr/sbin/storaged; test ! -e /etc/libvirt/hooks/qemu.d/storaged; ! pgrep -x storaged")
        self.sh(1, "grep 'lvm: ibm' /root/storaged-configuration/storage.cfg")
        self.guests_write()

    def prepare_next_boot(self):
        self.VALUES = {r"iqn\.\S+": san.TARGET}
        self.everywhere(self.manual.block("howto/leave.md", "iscsiadm"))
        self.run_block(1, "--setautoactivation")
        self.run_block(1, "virsh dumpxml")
        for n in self.NODES:  # step 11 finds nothing left to replace
            self.assertEqual(self.attempt(n, self.manual.command("howto/leave.md", "grep -E")), (1, ""))

    def remove_reservation_keys(self):
        path = "/dev/" + self.sh(1, f"ls /sys/block/$(basename $(realpath /dev/mapper/{san.wwid(1)}))/slaves").split()[0]
        self.assertIn("registered reservation keys follow", self.sh(1, f"sg_persist --read-keys {path}"))
        self.sh(1, self.manual.block("howto/leave.md", "sg_persist").replace("/dev/sdb", path))
        self.assertIn("NO registered reservation keys", self.sh(1, f"sg_persist --read-keys {path}"))

    def guests_never_stopped(self):
        self.guests_write()
        self.assertEqual([len(self.witness.of(name)) for name in self.DOMAINS], [1, 1, 1])

    def reboot_all_nodes(self):
        def reboot(n):
            for name in self.sh(n, "virsh list --name").split():
                self.sh(n, f"virsh destroy {name}")  # it has no operating system that could shut down
            systemd.power_off(self.lab, n, "reboot")
            self.fault("boot", n)
            self.eventually(n, f"test -b {DEVICE}")
        cluster.on_all(self.NODES, reboot)

    def snapshots_are_unchanged(self):
        self.assertEqual(self.sum_snapshots(), self.checksums)
        self.assertEqual([len(self.witness.of(name)) for name in self.DOMAINS], [2, 2, 2])


class Restore(Steps):
    """Follows docs/howto/backup.md on one node. The guest has a thin disk with a snapshot, and the backups go to a directory."""
    UP = ("--systemd", "site", "--nodes", "1", *SiteCase.UP[4:])
    NODES = (1,)

    # Guarantee: true-copies
    def test_a_lost_guest_comes_back(self):
        self.play(self.install_packages, self.create_cluster, self.add_san_storage, self.create_guest, self.take_snapshot,
                  self.back_up_guest, self.verify_backup, self.lose_guest, self.restore_guest, self.back_up_on_a_schedule,
                  self.doctor_finds_nothing, self.configuration_is_still_debians)

    def last_copy(self):
        return self.witness.of("web")[-1]

    def back_up_guest(self):
        self.sh(1, "pvesm add dir nas --path /srv/nas --content backup")
        before = self.last_copy().acknowledged
        backup = re.search(r"'(nas:backup/\S+)'", self.follow(1, "howto/backup.md", "guest backup"))[1]
        self.VALUES = self.VALUES | {r"nas:backup/\S+": backup}
        after = self.last_copy().acknowledged
        self.sh(1, "qemu-img dd -f qcow2 bs=512 count=2 if=$(echo /srv/nas/dump/*.vda.qcow2) of=/run/saved")
        self.saved = int(self.sh(1, "od -An -tu4 -j512 -N4 /run/saved"))
        self.assertIn(self.saved, range(before, after + 2))
        wait_until(lambda: self.last_copy().acknowledged > self.saved + 2, "the guest writes on", PATIENCE, 0.2)
        self.domain_writes(1)

    def verify_backup(self):
        self.assertIn("verified vda", self.follow(1, "howto/backup.md", "guest verify"))

    def lose_guest(self):
        self.sh(1, f"pvesm guest stop web; pvesm guest snapshot remove web monday; virsh undefine web; pvesm free {VOLUME}")
        self.last_copy().acknowledged = self.saved  # the later numbers are lost with the disk

    def restore_guest(self):
        self.follow(1, "howto/backup.md", "guest restore")
        self.follow(1, "howto/guests.md", "guest start")
        self.domain_writes(1)
        self.assertEqual([copy.found for copy in self.witness.of("web")], [0, self.saved])

    def back_up_on_a_schedule(self):
        """Without any backup, the new job begins at once."""
        self.sh(1, "pvesm free nas:backup/BACKUP")
        self.follow(1, "howto/backup.md", "backup-job add")
        self.eventually(1, "pvesm list nas | grep backup-web")
        self.follow(1, "howto/backup.md", "backup-job check")
        self.domain_writes(1)


def run_in_debian_13():
    """Runs this file again in the root of Debian 13, which has that release's kernel and our packages for it."""
    needs_debian_12 = "-FromDebian12" not in sys.argv and not {"NewSite", "Tutorial", "Upgrade", "Leave", "Restore"} & set(sys.argv)
    status = subprocess.run([f"{REPO}/tests/lab/site-prepare", *["12"] * needs_debian_12], check=False).returncode
    if status == 77:
        print("skip  lab_site: no root of Debian 13\n0 passed, 0 failed, 1 skipped")
        return 0
    if status != 0:
        return status
    argv = [f"{REPO}/tools/in-debian", "--deps", "site", "13", os.path.abspath(__file__), *sys.argv[1:]]
    return os.execve(argv[0], argv, dict(os.environ, STORAGED_TEST_SITE="1"))


if __name__ == "__main__":
    if "STORAGED_TEST_SITE" not in os.environ:
        sys.exit(run_in_debian_13())
    main()
