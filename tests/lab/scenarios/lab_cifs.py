#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""The type cifs against Samba."""
import shlex

from tests.lab.labkit import cluster
from tests.lab.labkit.filer import Samba
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfiler import FILE, ONE_NODE, PATH, THREE_NODES, TWO_NODES, FilerStory
from tests.lib.lab.laboracle import Oracle, finds
from tests.lib.lab.labtarget import SLOW

SERVER = "10.77.1.250"
LOGIN = f"--username {Samba.USER} --domain LAB --password {shlex.quote(Samba.PASSWORD)}"
BARE = f"pvesm add cifs nas --server {SERVER}"
CHAIN, IMAGE = "nas:200/vm-200-disk-0.qcow2", f"{PATH}/images/200/vm-200-disk-0.qcow2"
KRB5_CONF = f"[libdefaults]\ndefault_realm = LAB.TEST\nrdns = false\ndns_lookup_kdc = false\n[realms]\nLAB.TEST = {{\nkdc = {SERVER}\n}}"


class CifsCase(FilerStory, LabCase):
    KIND, TYPE = "sm", "cifs"
    ADD = f"{BARE} --share vm {LOGIN}"
    SOLO = f"--server {SERVER} --share solo {LOGIN}"

    def setUp(self):
        self.samba = Samba(self.lab)
        self.deny = self.samba.deny
        if not self.lab.is_running(self.samba.name):
            self.samba.up()


class Alone(CifsCase):
    UP = ONE_NODE

    def test_story(self):
        self.steps(self.scan, self.refusals, self.other_mount_is_left_alone, self.old_mount, self.library_for_guests, self.kerberos,
                   self.replaced_directory, self.chains, self.open_files_are_replaced, self.names_in_another_case, self.interrupted_replacements,
                   self.owner_of_files, self.interrupted_mount, self.outages_under_a_writer, self.names_are_fresh, self.new_password, self.long_list,
                   self.remove, self.contract_suite)

    def scan(self):
        self.assertRegex(self.sh(f"pvesm scan cifs {SERVER} {LOGIN}"), r"(?m)^vm +Disks of guests$")
        self.assertEqual(sorted(row["share"] for row in self.data(f"scan cifs {SERVER}")), ["iso library", "solo", "vm"])
        self.refused(f"pvesm scan cifs {SERVER} {LOGIN}x", "LOGON_FAILURE.*check username")
        self.refused("pvesm scan cifs 10.77.1.254", "refuses connections on port 445")

    def refusals(self):
        self.refused(f"{self.ADD}x", "refuses access")
        self.refused(f"{BARE} --share vm", "refuses access")
        self.refused(f"{BARE} --share vm --password x", "'password' needs 'username'")
        self.refused(f"{BARE} --share none {LOGIN}", "no such share")
        self.refused(f"{self.ADD} --subdir /none", "no such share or directory")
        self.refused(f"{self.ADD} --options nonsense", "option is invalid")
        self.refused(f"{self.ADD} --options password=x", "use --password")
        for words in "--share vm,ro", "--share vm --subdir /a,ro", "--share vm --username a,ro", "--share vm --domain a,ro":
            self.refused(f"{BARE} {words}", "comma")
        self.assertIn("mount is soft", self.sh(f"{self.ADD} --dry-run"))
        self.assertEqual((self.mounts(), self.on(1, f"ls -d {PATH} /etc/pve/priv/storage/* 2> /dev/null")[1]), ("", ""))

    def old_mount(self):
        """By another name of the server, and with a password that storaged does not have."""
        self.sh(f"echo {SERVER} samba >> /etc/hosts")
        self.check_adoption(f"PASSWD={shlex.quote(Samba.PASSWORD)} mount -t cifs -o username={Samba.USER} //samba/VM/",
                            f"\tserver {SERVER}\n\tshare vm\n", "degraded", "lacks nobrl")

    def names_are_fresh(self):
        self.check_names_are_fresh(f"PASSWD={shlex.quote(Samba.PASSWORD)} mount -t cifs -o nosharesock,username={Samba.USER} //{SERVER}/vm")

    def library_for_guests(self):
        self.samba.run(f"cd {self.samba.home}/library; mkdir -p template/iso; echo > template/iso/a.iso")
        self.sh(f"{BARE} --share 'iso library' --content iso --options ro --smbversion 2.1")
        self.assertEqual([v["volid"] for v in self.data("list nas")], ["nas:iso/a.iso"])
        self.assertIn("vers=2.1", self.mounts())
        self.remove()

    def kerberos(self):
        add = "pvesm add cifs nas --server samba --share vm --options sec=krb5"
        self.samba.run(f"""echo '{KRB5_CONF}' > /etc/krb5.conf; kdb5_util create -s -P master
                           kadmin.local addprinc -randkey +no_auth_data_required cifs/samba; kadmin.local ktadd cifs/samba
                           kadmin.local addprinc -pw ticket {Samba.USER}; krb5kdc > /dev/null 2>&1""")
        self.sh(f"echo '{KRB5_CONF}' > /etc/krb5.conf")
        self.refused(add, "no Kerberos ticket")
        self.sh(f"echo ticket | kinit {Samba.USER}; {add}")
        self.assertIn("sec=krb5", self.mounts())
        self.remove()

    def replaced_directory(self):
        directory = self.samba.dir / "vm" / "site a"
        directory.mkdir()
        self.sh(f"{self.ADD} --subdir '/site a' --options soft; pvesm alloc nas 100 '' 1M")
        self.assertIn("SOFT_MOUNT", self.on(1, "pvesm doctor --output-format json")[1])
        holder = self.hold()
        directory.rename(directory.with_name("old"))
        self.wait_state("inactive", "stale")
        self.samba.run(f"cd {self.samba.home}/vm; cp -a old 'site a'")
        self.sh(f"kill {holder}")
        self.wait_state("active")
        self.assertEqual(len(self.data("list nas")), 1)
        self.remove()

    def chains(self):
        self.sh(f"{self.ADD} --snapshot-as-volume-chain 1; pvesm alloc nas 200 '' 4M --format qcow2")
        self.sh(f"pvesm snapshot add {CHAIN} open 3< {IMAGE}; pvesm snapshot remove {CHAIN} open")  # SMB can't replace an open file
        self.sh(f"""for i in 1 2 3; do qemu-io -c "write -P $i ${{i}}M 4k" {IMAGE}; pvesm snapshot add {CHAIN} s$i; done
                    qemu-io -c 'write -P 9 1M 3M' {IMAGE}; pvesm snapshot rollback {CHAIN} s3
                    for i in 2 1 3; do pvesm snapshot remove {CHAIN} s$i; done
                    for i in 1 2 3; do qemu-io -c "read -P $i ${{i}}M 4k" {IMAGE}; done; pvesm free {CHAIN}""")
        self.remove()

    def open_files_are_replaced(self):
        self.sh(f"""{self.ADD} --snapshot-as-volume-chain 1 --content images,iso; pvesm alloc nas 200 '' 4M --format qcow2
                    qemu-io -c 'write -P 1 0 4k' {IMAGE}; pvesm snapshot add {CHAIN} one; qemu-io -c 'write -P 2 0 4k' {IMAGE}
                    mkdir -p /backup; PASSWD={shlex.quote(Samba.PASSWORD)} mount -t cifs -o username={Samba.USER},nosharesock //{SERVER}/vm /backup
                    pvesm snapshot rollback {CHAIN} one 3< {IMAGE.replace(PATH, "/backup")}; umount /backup; qemu-io -c 'read -P 1 0 4k' {IMAGE}""")
        iso = f"{PATH}/template/iso/a.iso"
        self.sh(f"echo old > {iso}; echo new > /run/a.iso; pvesm upload nas /run/a.iso --content iso 3< {iso}")
        self.assertEqual(self.sh(f"cat {iso}"), "new")

    def names_in_another_case(self):
        other = CHAIN.replace("disk", "Disk")
        for words in f"snapshot remove {CHAIN} One", f"snapshot rollback {CHAIN} ONE", f"export {CHAIN} raw+size /run/one --snapshot onE":
            self.refused(f"pvesm {words}", "has no snapshot")
        self.refused(f"pvesm snapshot add {CHAIN} One", "exists")
        self.sh("echo other > /run/A.iso")
        for words in (f"free {other}", f"activate {other}", f"resize {other} 8M", f"snapshot remove {other} one", f"rename {other} --vmid 201",
                      "free nas:iso/A.iso", "upload nas /run/A.iso --content iso"):
            self.refused(f"pvesm {words}", "has no volume .* differs only in case")
        self.sh(f"qemu-io -c 'read -P 1 0 4k' {IMAGE}; grep new {PATH}/template/iso/a.iso")

    def interrupted_replacements(self):
        for step in f"add {CHAIN} two", f"rollback {CHAIN} two", f"remove {CHAIN} one":
            cluster.restart_storaged(self.lab, 1, faults="cifs.replace.aside=kill")
            self.refused(f"pvesm snapshot {step}", "worker|process")
            self.sh(f"pvesm activate {CHAIN}; qemu-io -c 'read -P 1 0 4k' {IMAGE}; pvesm deactivate {CHAIN}")
        self.assertEqual(self.sh(f"cd {PATH}/images/200; echo *"), "snap-two-vm-200-disk-0.qcow2 vm-200-disk-0.qcow2")  # finished, not undone
        cluster.restart_storaged(self.lab, 1)

    def owner_of_files(self):
        self.refused(f"setpriv --reuid nobody --regid nogroup --clear-groups cat {IMAGE}", "Permission denied")
        self.sh("useradd libvirt-qemu")
        self.assertIn("SMB_OPTION_MISSING", self.on(1, "pvesm doctor --output-format json")[1])
        wait_until(lambda: self.on(1, f"umount {PATH}")[0] == 0, "it is unmounted", SLOW, 0.5)
        wait_until(self.mounts, "the new mount", SLOW, 0.5)
        self.sh(f"setpriv --reuid libvirt-qemu --regid nogroup --clear-groups qemu-io -c 'write 0 4k' {IMAGE}")
        self.assertNotIn("SMB_OPTION_MISSING", self.on(1, "pvesm doctor --output-format json")[1])
        self.sh(f"pvesm free {CHAIN}")
        self.remove()

    def interrupted_mount(self):
        """The worker dies while it holds the lock of the mount, which the next step needs."""
        cluster.restart_storaged(self.lab, 1, faults="cifs.activate.before-mount=kill")
        self.refused(self.ADD, "worker|process")
        self.assertEqual((self.mounts(), self.sh("ls /etc/pve/priv/storage")), ("", ""))
        self.assertNotIn("nas", self.sh("cat /etc/pve/storage.cfg"))
        cluster.restart_storaged(self.lab, 1)

    def outages_under_a_writer(self):
        self.sh(f"{self.ADD}; pvesm alloc nas 100 '' 4M")
        self.assertNotIn("SOFT_MOUNT", self.on(1, "pvesm doctor --output-format json")[1])
        oracle = Oracle(self.lab, "smb", FILE, pause=50)
        writer, alive = oracle.write(1), self.time("pvesm status")
        for fault, reason, repair in (self.samba.freeze, "does not answer", self.samba.thaw), (self.samba.kill, "refuses connections", self.samba.up):
            fault()
            self.wait_state("unresponsive", reason)
            self.check_nothing_else_waits(alive)
            repair()
            self.wait_state("active")
            self.wait_for_writes(oracle)
        self.assertEqual((finds(writer.end()), finds(oracle.verify(1))), ({}, {}))
        self.assertNotIn("top,", self.sh("cat /etc/pve/storage.cfg /run/storaged.log /proc/mounts"))

    def new_password(self):
        """The kernel would go on trying the old one."""
        self.samba.kill()
        self.samba.up("another")
        self.wait_state("inactive", "refuses access")
        self.sh("pvesm set nas --password another")
        self.wait_state("active")

    def contract_suite(self):
        self.sh("echo password=another > /run/password")
        self.check_contract({"server": SERVER, "share": "vm", "subdir": "@DIR@", "path": "/mnt@DIR@", "username": Samba.USER,
                             "password": "/run/password", "content": "images,rootdir,iso,vztmpl,backup,snippets,import"},
                            f"umount -a -t cifs; mkdir -p {self.samba.home}/vm$1")


class Cluster(CifsCase):
    UP = THREE_NODES

    def test_story(self):
        self.cluster_story()
        self.refused("pvesm set nas --password mistyped", "refuses access.*nothing was changed")


class Libvirt(CifsCase):
    UP = TWO_NODES

    def test_a_guest_migrates(self):
        self.libvirt_guest_migrates()


if __name__ == "__main__":
    main()
