#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: availability, upgrades
"""The packages on nodes that boot systemd. The commands are taken from the README and from the manual's pages on installing."""
import json
import os
import re
import shlex
import tempfile

from tests.lab.labkit import cluster, net, node, san, systemd
from tests.lib.base.harness import REPO, main, run, wait_until
from tests.lib.lab.labcase import LabCase, Writer, wrong_blocks
from tests.lib.lab.labguest import GUEST, Counter
from tests.lib.project.manual import blocks
from tests.lib.releases import debs

DEBS = "/share/build/deb"
VOLUME = "fast:100/vm-100-disk-0.raw"
IMAGE = "/srv/fast/images/100/vm-100-disk-0.raw"
SLOW = 1800


class InstallCase(LabCase):
    """Each class is one story: its steps build on each other."""
    KIND = "in"
    UP = ("--systemd", "fresh", "--nodes", "1", "--luns", "0")

    def setUp(self):
        systemd.share(self.lab, debs.current(), "build/deb")

    def steps(self, *steps):
        for step in steps:
            step()
            self.tell("ok", step.__name__.replace("_", " "))

    def sh(self, script, n=1, cwd=DEBS):
        return self.must(n, f"cd {cwd} && DEBIAN_FRONTEND=noninteractive bash -ec {shlex.quote(script)} 2>&1", timeout=SLOW)

    def refused(self, script):
        status, text = self.on(1, f"cd {DEBS} && {script} 2>&1", timeout=SLOW)
        self.assertNotEqual(status, 0, text)
        return text

    def data(self, command, n=1):
        return json.loads(self.must(n, f"storagectl {command} --output-format json", timeout=SLOW))

    def unit(self, name, key):
        return self.sh(f"systemctl show --value -p {key} {name}")

    def installed(self):
        return set(re.findall(r"^installed (.*)$", self.sh("dpkg-query -W -f '${db:Status-Status} ${Package}\\n'"), re.M))

    def wait_active(self, storage, n=1):
        def is_active():
            status, text = self.on(n, f"storagectl status --storage {storage} --output-format json", timeout=SLOW)
            return status == 0 and any(row["active"] for row in json.loads(text))

        wait_until(is_active, f"{storage} is active on node {n}", 600, 0.5)

    def volumes(self, storage, n=1):
        self.wait_active(storage, n)
        return sorted(v["volid"] for v in self.data(f"list {storage}", n))


class OneNode(InstallCase):
    # Guarantee: no-lost-write
    def test_from_installation_to_removal(self):
        self.steps(self.first_commands, self.volumes_under_the_limits_of_the_unit, self.restart_and_crash, self.power_cut,
                   self.plugin_from_a_signed_repository, self.upgrade_under_a_writer, self.removal)

    def first_commands(self):
        install, use = blocks("One node", "docs/start/packages.md")
        self.assertNotIn("qemu-utils", self.installed())
        self.sh(install.replace("storagectl user add", "echo long-enough | storagectl user add"))
        self.assertIn('"ticket"', self.sh("curl -sSfk -d username=admin@pve -d password=long-enough https://localhost:8006/api2/json/access/ticket"))
        self.assertIn(f"successfully created '{VOLUME}'", self.sh(use))
        self.assertNotIn("librados2", self.installed())
        self.sh("pvesm doctor")

    def volumes_under_the_limits_of_the_unit(self):
        status = self.sh(f"cat /proc/{self.unit('storaged', 'MainPID')}/status")
        self.assertIn("NoNewPrivs:\t1\nSeccomp:\t2", status)
        self.sh("""v=fast:101/vm-101-disk-0.qcow2
                   pvesm alloc fast 101 '' 4M --format qcow2
                   qemu-io -c 'write -P 7 0 1M' $(pvesm path $v)
                   pvesm snapshot add $v before
                   qemu-io -c 'write -P 8 0 1M' $(pvesm path $v)
                   pvesm snapshot rollback $v before
                   pvesm export $v raw+size /tmp/stream
                   pvesm import fast:102/vm-102-disk-0.raw raw+size /tmp/stream
                   qemu-io -f raw -c 'read -P 7 0 1M' /srv/fast/images/102/vm-102-disk-0.raw
                   pvesm free $v
                   pvesm free fast:102/vm-102-disk-0.raw""")

    def restart_and_crash(self):
        for command in ("restart", "kill --signal KILL --kill-whom main"):
            before = self.unit("storaged", "MainPID")
            self.sh(f"systemctl {command} storaged")
            wait_until(lambda: self.unit("storaged", "MainPID") not in ("0", before), "a new daemon", 300, 0.2)
            self.assertEqual(self.volumes("fast"), [VOLUME])

    def power_cut(self):
        """What storaged acknowledged after the last sync must be there, without the help of ext4's periodic commit."""
        self.sh("mount -o remount,commit=600 /; sync; pvesm add dir late --path /var/lib/storaged/late --content images; pvesm alloc late 103 '' 1G")
        node.power_cut(self.lab, 1)
        self.fault("boot", 1)
        self.assertEqual(self.unit("storaged", "ActiveState"), "active")
        self.assertEqual(self.volumes("late"), ["late:103/vm-103-disk-0.raw"])
        self.assertEqual(self.data("list late")[0]["size"], 1 << 30)

    def plugin_from_a_signed_repository(self):
        def has_nfs():
            return next(t["plugin"] for t in self.data("schema")["types"] if t["type"] == "nfs")

        make, use = blocks("Add the repository to each node", "docs/start/packages.md")
        with debs.signing_key() as env:
            run("sh", "-c", make.replace("/srv/apt", self.lab.share + "/apt"), env=dict(env, DEBS=debs.current(), URL="file:/srv/apt"),
                cwd=REPO, timeout=SLOW)
        self.assertFalse(has_nfs())
        self.sh("ln -s /share/apt /srv/apt\n" + use + "apt-get install -y --no-install-recommends storaged-nfs")
        self.assertTrue(has_nfs())

    def upgrade_under_a_writer(self):
        """dpkg runs the same scripts for the same version as for a newer one."""
        daemon, socket = self.unit("storaged", "InvocationID"), self.unit("storaged.socket", "InvocationID")
        self.sh(f"pvesm activate {VOLUME}; mkfifo /run/guest")
        self.sh(f"systemd-run --unit guest sh -c 'exec 3<> {IMAGE}; printf before >&3; cat /run/guest >&3'")
        self.sh("apt-get install -y --reinstall storaged storaged-nfs")
        self.assertNotEqual(self.unit("storaged", "InvocationID"), daemon)
        self.assertEqual(self.unit("storaged.socket", "InvocationID"), socket)
        self.assertEqual(self.volumes("fast"), [VOLUME])
        self.assertEqual(self.unit("guest", "ActiveState"), "active")
        self.sh("printf ,after > /run/guest")

    def removal(self):
        config = self.sh("cat /etc/pve/storage.cfg")
        self.sh("test -s /var/lib/storaged/history/fast\n" + blocks("Upgrade and removal", "docs/reference/install.md")[0])
        self.refused("pgrep storaged")
        self.assertEqual(self.sh("systemctl list-units --no-legend 'storaged*'"), "")
        self.assertEqual(self.sh("find /etc/systemd /usr/sbin /usr/lib /var/lib/systemd -maxdepth 4 -name '*storaged*' -o -name pvesm"), "")
        self.assertEqual(self.sh("cat /etc/pve/storage.cfg"), config)
        self.sh("cd /var/lib/storaged; test ! -e tasks; test ! -e history; test -f late/images/103/vm-103-disk-0.raw")
        self.assertEqual(self.sh(f"head -c 12 {IMAGE}"), "before,after")


class OverMakeInstall(InstallCase):
    UP = ("--systemd", "full", "--nodes", "1", "--luns", "0")

    def test_packages_replace_a_running_first_release(self):
        old = systemd.share(self.lab, debs.first(), "old")
        self.sh(f"""for deb in {old}/*.deb; do dpkg-deb --fsys-tarfile $deb | tar -C / -x --keep-directory-symlink --exclude=./etc; done
                    mkdir -p /etc/libvirt/hooks/qemu.d
                    ln -s /usr/lib/storaged/hooks/libvirt-qemu /etc/libvirt/hooks/qemu.d/storaged
                    systemctl enable --now storaged
                    pvesm add dir fast --path /srv/fast --content images
                    pvesm alloc fast 100 '' 1M""")
        self.assertEqual(self.data("apiinfo")["version"], "0.1.0")
        writer = Writer(self.lab, 1, IMAGE)
        self.assertIn("lvm.so belongs to no package", systemd.install(self.lab, 1, DEBS, "storaged", "storaged-pvesm"))
        last = writer.end()
        self.assertEqual(self.data("version")["version"], debs.version())
        self.sh("apt-get install -y ./storaged-libvirt_*.deb")
        self.sh("test ! -L /etc/libvirt/hooks/qemu.d/storaged && test -z \"$(dpkg --verify storaged-libvirt)\"")
        hook = "echo invalid | /etc/libvirt/hooks/qemu.d/storaged guest prepare begin -"
        self.assertIn("storaged: guest", self.refused(hook))
        self.sh("dpkg --remove storaged-libvirt; " + hook)

        systemd.power_off(self.lab, 1)
        self.fault("boot", 1)
        self.assertEqual(self.volumes("fast"), [VOLUME])
        self.assertEqual(wrong_blocks(node.execute(self.lab, 1, f"cat {IMAGE}")[1], last), [])


class OneNodeCluster(InstallCase):
    UP = OverMakeInstall.UP

    def test_clusterfs_comes_and_goes(self):
        self.steps(self.cluster_of_one, self.upgrade_names_the_tasks, self.purge_and_installation, self.back_to_a_plain_directory)

    def names(self):
        return {s["storage"] for s in self.data("status")}, {u["userid"] for u in self.data("user list")}

    def cluster_of_one(self):
        self.sh("apt-get install -y --no-install-recommends ./storaged{,-pvesm,-clusterfs}_*.deb")
        self.sh("""pvesm user add early@pve; pvesm add dir early --path /srv/early
                   pvecm create storage --link0 10.77.1.1
                   pvesm user delete early@pve; pvesm remove early
                   pvesm user add late@pve; pvesm add dir fast --path /srv/fast --content images
                   pvesm alloc fast 100 '' 1M""")
        self.current = {"local", "fast"}, {"root@pam", "late@pve"}
        self.assertEqual(self.names(), self.current)

    def upgrade_names_the_tasks(self):
        """The import gets its size, but never its data. A new plugin restarts storaged, too."""
        self.sh(r"printf '\0\0\20\0\0\0\0\0' > /run/size")
        for vmid, package in (101, "storaged"), (102, "storaged-nfs"):
            self.sh(f"systemd-run sh -c 'tail -f /run/size | pvesm import fast:{vmid}/vm-{vmid}-disk-0.raw raw+size -'")
            upid = wait_until(lambda: self.data("task list --source active"), "the import runs", 300, 0.5)[0]["upid"]
            said = self.sh(f"apt-get install -y --reinstall --no-install-recommends ./{package}_*.deb")
            self.assertRegex(said, f"(?s)the restart interrupts those.*vm-{vmid}-disk-0")
            self.assertIn("interrupted", self.data(f"task show {shlex.quote(upid)}")["exitstatus"])

    def purge_and_installation(self):
        self.assertIn("stay in /var/lib/storaged/clusterfs", self.sh(blocks("Upgrade and removal", "docs/reference/install.md")[0]))
        self.sh("apt-get install -y --no-install-recommends ./storaged{,-pvesm}_*.deb")
        self.assertIn("install storaged-clusterfs again", self.refused("pvesm status"))
        self.sh(re.search(r"^  (systemctl [\w -]+)", self.sh("apt-get install -y ./storaged-clusterfs_*.deb"), re.M)[1])
        self.assertEqual(self.volumes("fast"), [VOLUME])

    def back_to_a_plain_directory(self):
        (commands,) = blocks("Without clusterfs", "docs/reference/install.md")
        self.sh("systemctl stop clusterfs")
        self.assertIn("not a mountpoint", self.refused(f"bash -c {shlex.quote(commands)}"))
        self.sh("systemctl start clusterfs\n" + commands)
        self.sh("apt-get autoremove -y storaged-clusterfs; rm -r /etc/pve.old /var/lib/storaged/clusterfs.old")
        self.assertEqual(self.unit("corosync", "ActiveState"), "inactive")
        self.refused("mountpoint /etc/pve")
        self.assertEqual(self.volumes("fast"), [VOLUME])
        self.assertEqual(self.names(), self.current)
        self.sh("pvesm add dir plain --path /srv/plain; pvesm doctor")


class BesideProxmox(InstallCase):
    """Debian does not have Proxmox VE. Three stand-ins have the names, relations and files of its packages that ours could collide with."""
    UP = OverMakeInstall.UP
    THEIRS = {"libpve-storage-perl": ("usr/sbin/pvesm usr/share/man/man1/pvesm.1.gz usr/share/bash-completion/completions/pvesm", ""),
              "pve-cluster": ("usr/bin/pmxcfs", ""),
              "pve-qemu-kvm": ("usr/bin/qemu-img", "Provides: qemu-utils\nConflicts: qemu-utils\nReplaces: qemu-utils\n")}

    def stand_in(self, name, files, relations):
        control = f"Package: {name}\nVersion: 9\nArchitecture: all\nMaintainer: nobody\nDescription: stand-in\n{relations}"
        with tempfile.TemporaryDirectory() as tree:
            for path in ["DEBIAN/control", *files.split()]:
                run("install", "-D", "-m", "644", "/dev/stdin", os.path.join(tree, path), stdin=control.encode())
            run("dpkg-deb", "--build", tree, self.lab.share)

    def test_nothing_of_proxmox_is_taken_away(self):
        for name, (files, relations) in self.THEIRS.items():
            self.stand_in(name, files, relations)
        self.sh("dpkg --install /share/*.deb")
        before = self.installed()
        self.sh("apt-get install -y --no-install-recommends ./storaged_*.deb ./storaged-{pve,nfs,lvm,ceph}_*.deb; storagectl status")
        served = {t["type"] for t in self.data("schema")["types"] if t["plugin"]}
        self.assertLessEqual({"dir", "nfs", "lvm", "lvmthin", "rbd", "cephfs"}, served)
        self.sh("apt-get install -y ./storaged-clusterfs_*.deb; systemctl start clusterfs")
        self.assertEqual(self.unit("clusterfs", "ActiveState"), "inactive")
        self.assertIn("use storagectl", self.refused("apt-get install -y ./storaged-pvesm_*.deb"))
        self.sh(blocks("Upgrade and removal", "docs/reference/install.md")[0])
        self.assertLessEqual(before, self.installed())
        self.assertEqual(self.sh("dpkg --verify " + " ".join(self.THEIRS)), "")


class ThreeNodes(InstallCase):
    """On the disk "full" Debian's own packages are installed already. The story enables their units, as their installation would."""
    UP = ("--systemd", "full", "--nodes", "3", "--luns", "1", "--size", "10240", "--nfs")

    def test_cluster_with_nfs_and_san(self):
        self.steps(self.new_cluster, self.nfs, self.volume_group, self.guest_migrates, self.power_cut_of_all, self.lock_manager,
                   self.reboot, self.upgrade_leaves_the_cluster_alone, self.removal)

    def everywhere(self, script):
        cluster.on_all((1, 2, 3), lambda n: self.sh(script, n))

    def new_cluster(self):
        first, join = (block.strip().replace("10.0.0.", "10.77.1.") for block in blocks("1. Create the cluster", "docs/start/libvirt.md"))
        self.everywhere(debs.INSTALL_FOR_CLUSTER + "; systemctl enable --now corosync")
        self.assertEqual(self.unit("clusterfs", "UnitFileState"), "disabled")
        create, second, third = (f"{command} --link0 10.77.1.{n}" for n, command in enumerate((first, join, join), 1))
        self.sh("echo root:lab-password | chpasswd; pvesm add dir early --path /srv/early --nodes n1; " + create)
        # The lab's nodes are slow.
        self.sh(r'''conf=$(sed 's/^totem {/&\n  token: 20000/' /etc/pve/corosync.conf); echo "$conf" > /etc/pve/corosync.conf; pvecm reload''')
        self.sh(rf"printf 'lab-password\nyes\n' | setsid -w {second} --timeout 600", 2)
        self.sh(f"{third} --timeout 600 --token {self.sh('pvecm token')}", 3)
        self.assertRegex(self.sh("pvecm status; cat /etc/pve/storage.cfg", 3), r"(?s)Total votes: +3\n.*dir: early")
        wait_until(lambda: self.on(1, "pvesm doctor --all", timeout=SLOW)[0] == 0, "the nodes reach each other", 600, 1)
        self.sh("storagectl cluster status; storagectl doctor")

    def nfs(self):
        (nfs,) = blocks("An NFS export", "docs/howto/storage.md")
        self.sh(nfs.replace("10.0.0.9", "10.77.1.254").replace("/vm ", "/vm1 "))
        self.sh("pvesm alloc filer 100 '' 8G")  # these nodes have no libvirt guest to give a disk to
        self.assertEqual(self.volumes("filer", 3), ["filer:100/vm-100-disk-0.raw"])

    def volume_group(self):
        install, login, create = blocks("A volume group on a SAN", "docs/howto/storage.md")
        self.everywhere("echo InitiatorName=$(iscsi-iname) > /etc/iscsi/initiatorname.iscsi\n"
                        "systemctl enable --now multipathd iscsid.socket open-iscsi")
        self.everywhere(install)
        san.add_account(self.lab, "cluster", "cluster-secret")
        login = re.sub(r"iqn\S+", f"{san.TARGET} --portals {net.PORTALS[2]}", login)  # tgt does not announce its other portals
        self.sh(login.replace("10.0.0.201", net.PORTALS[0]).replace("storagectl", "echo cluster-secret | setsid -w storagectl"))
        self.sh(re.sub(r"\b3[0-9a-f]{32}\b", san.wwid(1), create))
        self.assertEqual(self.volumes("san", 2), ["san:vm-100-disk-0"])

    def guest_migrates(self, source=1, target=2):
        volume, guest = "san:vm-100-disk-0", Counter(self.lab, "counter", "/dev/san/vm-100-disk-0")
        self.sh(f"pvesm activate {volume}", source)
        guest.start(source)
        self.sh(f"pvesm migrate prepare {volume} --target n{target}", source)
        self.sh(f"pvesm activate {volume}", target)
        guest.wait_incoming(target)
        guest.migrate(target)
        self.sh(f"pvesm migrate commit {volume}", source)
        guest.moves(target, "after the migration")
        return guest

    def power_cut_of_all(self):
        """While the guest writes on node 2. Node 1 has the target that Proxmox VE's guests wait for."""
        self.sh("echo [Unit] > /etc/systemd/system/pve-storage.target; systemctl add-wants multi-user.target pve-storage.target")
        self.everywhere("sync")  # what the lab has set up by hand
        cluster.on_all((1, 2, 3), lambda n: node.power_cut(self.lab, n))
        cluster.on_all((1, 2, 3), lambda n: cluster.boot(self.lab, n))
        self.guest_resumes()
        self.assertRegex(self.sh("journalctl -b -o cat _PID=1"),
                         r"(?s)Started storaged\.service.*Starting storaged-sessions.*Finished storaged-sessions"
                         r".*Finished storaged-lockspaces.*Reached target pve-storage")
        self.sh("systemctl restart storaged-sessions storaged-lockspaces")
        self.assertEqual(re.findall(r"status=(\d+)", self.unit("storaged-sessions storaged-lockspaces", "ExecStart")), ["0"] * 3)

    def guest_resumes(self):
        for n in 1, 2, 3:
            san.wait_paths(self.lab, n, 2)
            self.wait_active("san", n)
        self.sh(f"pvesm activate san:vm-100-disk-0; {GUEST} damage /dev/san/vm-100-disk-0", 2)
        self.guest_migrates(2, 3).end(3)
        self.sh("pvesm deactivate san:vm-100-disk-0", 3)

    def lock_manager(self):
        self.assertEqual(self.data("vg show san")["locking"], "none")
        self.everywhere("echo 'global { use_lvmlockd = 1 }' >> /etc/lvm/lvmlocal.conf; systemctl enable --now dlm lvmlockd lvmlocks")
        self.sh("pvesm vg convert san --locking dlm")

    def reboot(self):
        """The locks outlast storaged, even if it is slow to stop. They start again only when the node has found the others."""
        self.wait_active("san", 3)
        self.sh("systemd-run --unit guests --remain-after-exit -p After=storaged.service -p ExecStop='/bin/sleep 5' true", 3)
        systemd.power_off(self.lab, 3)
        self.fault("split", "1,2", "3")
        node.boot(self.lab, 3)
        node.wait_ready(self.lab, 3)  # systemd finishes only with quorum, because lvmlocks waits for it
        wait_until(lambda: "without quorum" in self.on(3, "pvesm status --storage san --output-format json", timeout=SLOW)[1],
                   "the locks wait for quorum", 600, 1)
        self.assertNotIn("lvm_", self.sh("ls /sys/kernel/dlm", 3))
        self.fault("heal")
        self.assertRegex(self.sh("journalctl -b -1 -o cat", 3), r"(?s)Stopping lvmlocks.*Stopped storaged\.service.*lvm_san: leaving the lockspace")
        self.assertEqual(self.volumes("filer", 3), ["filer:100/vm-100-disk-0.raw"])
        self.assertEqual(self.volumes("san", 3), ["san:vm-100-disk-0"])

    def upgrade_leaves_the_cluster_alone(self):
        before = self.unit("clusterfs lvmlockd", "InvocationID")
        self.assertIn("systemctl restart storaged clusterfs", self.sh("dpkg --install storaged{,-lvm,-clusterfs}_*.deb"))
        self.assertEqual(self.unit("clusterfs lvmlockd", "InvocationID"), before)

    def removal(self):
        purge = blocks("Upgrade and removal", "docs/reference/install.md")[0].strip()
        before = self.installed()
        text = self.refused("apt-get purge -y storaged-lvm")
        self.assertIn("in use on this node: san", text)
        self.assertEqual(self.installed(), before)
        self.sh("pvesm set san --nodes n2,n3; " + re.search(r"vgchange .*san", text)[0])
        self.sh(purge)
        self.assertEqual(self.sh("systemctl list-units --no-legend 'storaged*'"), "")
        self.sh("ls /var/lib/storaged/clusterfs/* && mountpoint /mnt/pve/filer")
        self.assertEqual(self.volumes("san", 2), ["san:vm-100-disk-0"])


if __name__ == "__main__":
    main()
