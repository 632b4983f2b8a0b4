#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The setup pages, from their first step to the failover. The guest is a boot sector that counts on its disk (tests/lab/witness.S)."""
import os
import re
import time
import unittest
from pathlib import Path

from tests.lab.labkit import cluster, libvirt, nfs, proxmox, san
from tests.lib.base.harness import main, run, wait_until
from tests.lib.lab.labdomain import PATIENCE, DomainWords
from tests.lib.lab.labfence import ALL
from tests.lib.lab.labha import HOST, PORT
from tests.lib.lab.pagecase import SAN_VALUES, PageCase

ROOT_PASSWORD = "lab-password"


class LibvirtPage(DomainWords, PageCase):
    KIND, PAGE = "st", "start/libvirt.md"
    UP = ("--nodes", "3", "--defaults", "--storaged", "--memory", "1G", "--layer", "virtinst")
    VALUES = {
        r"10\.0\.0\.1$": "10.77.1.1 --human",  # in place of a terminal
        r"bridge=br0": "none",
        # The least hardware. labdomain.py explains the capability; virt-install declares its XML namespace only along with an option for QEMU.
        r"--memory 2048":
            "--memory 32 --machine pc --cpu qemu64 --graphics none --controller usb,model=none --memballoon none --rng none --channel none "
            f"--serial udp,host={HOST}:{PORT + 1} --qemu-commandline=-no-user-config "
            "--xml ./qemu:capabilities/qemu:del/@capability=cpu-unavailable-features",
    }

    def install(self) -> None:
        libvirt.up(self.lab)
        cluster.on_all(ALL, lambda n: self.must(n, "ln -s /build/pvesm /usr/local/bin/ha-manager && mount -t cgroup2 none /sys/fs/cgroup"))

    def create_cluster(self) -> None:
        self.must(1, f"echo root:{ROOT_PASSWORD} | chpasswd && truncate -s 1M /srv/debian.iso")
        self.follow(1, "pvecm create")
        self.must(1, cluster.SLOW_TOKEN, timeout=PATIENCE)
        join = self.take("pvecm add")
        for n in 2, 3:
            self.assertEqual(len(re.findall(r"(?m)^n\d +online", self.enter(n, join, f"{ROOT_PASSWORD}\nyes\n"))), n)

    def create_guest(self) -> None:
        self.follow(1, "virt-install")
        (self.volume,) = re.findall(r"created volume '(.*)'", self.follow(1, "guest disk add"))
        self.must(1, f"storagectl activate {self.volume}", timeout=PATIENCE)
        self.install_witness(1, self.must(1, f"storagectl path {self.volume}", timeout=PATIENCE))
        self.must(1, f"storagectl deactivate {self.volume}", timeout=PATIENCE)
        self.follow(1, "guest start")
        self.domain_writes(1)
        self.follow(1, "virsh change-media")
        self.follow(1, "guest migrate")
        self.domain_writes(2)

    def turn_on_ha(self) -> str:
        """User-Mode Linux has a /dev/watchdog that does not work, and another default for softdog."""
        cluster.on_all(ALL, lambda n: self.must(n, "echo options softdog nowayout=0 > /etc/modprobe.d/softdog.conf"))
        self.must(1, "storagectl fencing set --watchdog /dev/watchdog1 --watchdog-timeout 30 --fence-delay 28", timeout=PATIENCE)
        report = self.follow(1, "ha-manager enable")
        self.assertNotIn("armed", self.enter(1, "storagectl fencing list"))
        self.follow(1, "ha-manager add")
        self.repeat(1, "ha-manager plan", r"(?s)Any one node may fail.*If n2 fails:\s+vm:web goes to")
        return report

    def fail_over(self) -> None:
        self.fault("power-cut", 2)
        self.domain_writes(int(self.repeat(1, "ha-manager status", r"vm:web \(n([13]), started\)")[1]))
        self.assert_page_is_done()


class LibvirtOnLun(LibvirtPage):
    UP = (*LibvirtPage.UP, "--luns", "2", "--size", "20480")
    OTHER_ALTERNATIVE = "An NFS export"
    VALUES = LibvirtPage.VALUES | SAN_VALUES

    def add_storage(self) -> None:
        """The reader mistypes the WWID first."""
        self.connect_array()
        command = self.take("add lvm")
        status, output = self.attempt(1, command.replace(san.wwid(1), san.wwid(9)))
        self.assertNotEqual(status, 0, output)
        self.assertIn(san.wwid(1), output)
        output = self.enter(1, command)
        for n in ALL:
            self.assertRegex(output, rf"n{n} +online +ibm active")

    def a_lun_in_use_is_refused(self) -> None:
        """The second LUN gets a reservation key, and then data without a signature, as from a machine outside the cluster."""
        wwid = san.wwid(2)
        create, extend = f"storagectl vg add {wwid} --vgname other", f"storagectl vg extend {wwid} --vgname ibm"
        path = "/dev/" + self.must(3, f"grep -l {wwid[1:]} /sys/block/sd*/device/wwid").split("/")[3]

        def refused(command: str, reason: str) -> None:
            status, output = self.attempt(1, command)
            self.tell("n1#", f"{command}\n{output}")
            self.assertNotEqual(status, 0, output)
            self.assertIn(reason, output)

        self.must(3, f"sg_turs -n 8 {path}; sg_persist --out --register --param-sark=abc {path}")
        refused(f"storagectl add lvm other --lun {wwid} --dry-run", "reservation key 0x0000000000000abc")
        self.must(3, f"sg_persist --out --register --param-rk=abc {path}")
        self.must(3, f"echo a database | dd of={path} bs=1M seek=20479 conv=fsync status=none")
        for command in f"storagectl add lvm other --lun {wwid} --test-array 0", create, extend:
            refused(command, "data of an unknown type at 20479 MiB")
        self.enter(1, f"{create} --force --wipe-signature unknown")
        # A LUN whose group was removed needs no --force, although it keeps its data.
        self.enter(1, "storagectl vg remove other")
        self.enter(1, create)

    # Guarantee: upgrades
    def test_from_three_machines_to_a_failover(self) -> None:
        self.install()
        self.create_cluster()
        self.add_storage()
        self.a_lun_in_use_is_refused()
        self.create_guest()
        self.assertNotIn("STORAGE_CANNOT_FENCE", self.turn_on_ha())
        self.fail_over()


class LibvirtOnNfs(LibvirtPage):
    UP = (*LibvirtPage.UP, "--luns", "0", "--nfs")
    OTHER_ALTERNATIVE = "A LUN"
    VALUES = LibvirtPage.VALUES | {r"10\.0\.0\.9": nfs.ADDRESSES[2], r"/vm ": "/vm2 ", r"\bibm\b": "filer"}

    def wrong_exports_are_named(self) -> None:
        nfs.export_for_nobody(self.lab)
        for n in 1, 2:  # NFS 3 needs these for its locks
            self.must(n, "(rpcbind && rpc.statd) < /dev/null > /run/statd.log 2>&1", timeout=PATIENCE)
        for options, problems in (("--export /vm1 --options vers=3 --nodes n1,n2", ("mounted with NFS 3", "fencing prepare wrong")),
                                  ("--export /nobody --options vers=4.2 --nodes n1", ("no_root_squash",))):
            report = self.enter(1, f"storagectl add nfs wrong --server {nfs.ADDRESSES[1]} {options} --content images --human")
            for problem in problems:
                self.assertIn(problem, report)
            self.must(1, "storagectl remove wrong", timeout=PATIENCE)

    def add_storage(self) -> None:
        """The reader's key stands in for a typed password."""
        key = Path(self.lab.share, "administrator")
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(key))
        nfs.start_sshd(self.lab, 2, "/share/administrator.pub")
        self.must(1, "install -D -m 0600 /share/administrator /root/.ssh/id_ed25519 && echo StrictHostKeyChecking accept-new > /root/.ssh/config")
        self.follow(1, "add nfs")
        self.follow(1, "fencing prepare")

    # Guarantee: upgrades
    def test_from_three_machines_to_a_failover(self) -> None:
        self.install()
        self.create_cluster()
        self.wrong_exports_are_named()
        self.add_storage()
        self.create_guest()
        self.assertNotIn("STORAGE_CANNOT_FENCE", self.turn_on_ha())
        self.fail_over()
        self.assertIn("storaged fences", Path(self.lab.share, "nfs/ganesha2.conf").read_text("ascii"))


@unittest.skipUnless("PVE_SOURCES" in os.environ, "needs Proxmox VE's sources in PVE_SOURCES (docs/dev/proxmox-tests.md)")
class ProxmoxPage(DomainWords, PageCase):
    KIND, PAGE = "sp", "start/proxmox.md"
    UP = ("--nodes", "3", "--luns", "1", "--size", "20480", "--defaults", "--memory", "2G", "--layer", "proxmox")
    # The guest keeps its display. Without one, its firmware would write to the serial line of the witness.
    VALUES = SAN_VALUES | {
        r"--memory 2048": "--memory 32 --kvm 0 --cpu qemu64 --tablet 0 --balloon 0 "
                          f"--args '-chardev udp,id=witness,host={HOST},port={PORT + 1} -device isa-serial,chardev=witness'",
    }
    VOLUME = "ibm:vm-100-disk-0.qcow2"

    def guest_writes(self, n: int) -> None:
        since = time.monotonic()
        wait_until(lambda: (copy := self.witness.writer("web", since)) and copy.node == f"n{n}", f"the guest writes on n{n}", PATIENCE, 1)
        self.assertEqual(self.witness.faults(), [])
        self.assertRegex(self.must(n, f"storagectl holders {self.VOLUME}", timeout=PATIENCE), rf"n{n} +exclusive +lease")

    def create_guest(self) -> None:
        self.assertIn(self.VOLUME, self.follow(2, "qm create"))
        self.must(2, f"storagectl activate {self.VOLUME}", timeout=PATIENCE)
        self.install_witness(2, self.must(2, f"storagectl path {self.VOLUME}", timeout=PATIENCE))
        self.must(2, f"storagectl deactivate {self.VOLUME}", timeout=PATIENCE)
        self.follow(2, "ha-manager add")
        self.repeat(1, "ha-manager status", r"service vm:100 \(n2, started\)$")
        self.guest_writes(2)

    # Guarantee: upgrades
    def test_from_an_empty_lun_to_a_failover(self) -> None:
        proxmox.up(self.lab, os.environ["PVE_SOURCES"])
        self.connect_array()
        self.follow(1, "add lvm")
        self.take("storaged-pve-trial")  # its backup needs Proxmox VE's own QEMU; test_pve_trial.py runs this command
        self.follow(1, "ha enable")
        self.create_guest()
        self.fault("power-cut", 2)
        self.guest_writes(int(self.repeat(1, "ha-manager status", r"service vm:100 \(n([13]), started\)")[1]))
        self.assertRegex(self.enter(1, "storagectl fencing list"), r"n2 .*fenced")
        self.assert_page_is_done()


if __name__ == "__main__":
    main()
