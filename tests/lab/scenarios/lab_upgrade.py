#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: upgrades
"""The upgrade of docs/upgrade.md on three nodes with systemd: from the previous release to today's, node by node, and back. All the while,
each node writes to a volume of a shared volume group and to one on NFS, and a LUN is half removed."""
import json
import os

from tests.lab.labkit import cluster, net, nfs, node, san, systemd
from tests.lib.base.harness import BUILD, main, run, wait_until
from tests.lib.lab.labcase import LabCase, Writer, wrong_blocks
from tests.lib.lab.labthin import CLUSTER, Filler
from tests.lib.releases import debs

NODES = 1, 2, 3
PACKAGES = "storaged", "storaged-pvesm", "storaged-lvm", "storaged-nfs", "storaged-clusterfs"
USED, REMOVED = san.wwid(1), san.wwid(2)
DEADLINE = 600
RESTART = "systemctl restart storaged clusterfs"
COROSYNC = ("totem {\nversion: 2\ncluster_name: lab\ntoken: 10000\n}\nquorum {\nprovider: corosync_votequorum\n}\nnodelist {\n"
            + "".join(f"node {{\nname: n{n}\nnodeid: {n}\nring0_addr: 10.77.1.{n}\n}}\n" for n in NODES) + "}\n")
# 1 MiB, of which only the header is sent until /run/send exists.
IMPORT = r"""{ printf '\0\0\20\0\0\0\0\0'; until [ -e /run/send ]; do sleep 1; done; head -c 1M /dev/zero; } | pvesm import VOLUME raw+size -"""


class Upgrade(LabCase):
    UP = ("--systemd", "full", "--nodes", "3", "--luns", "2", "--size", "2048", "--nfs")
    KIND = "up"

    @classmethod
    def bring_up(cls):
        old, new = debs.last(), debs.current()
        told = super().bring_up()
        cls.old, cls.new = systemd.share(cls.lab, old, "old"), systemd.share(cls.lab, new, "new")
        cls.version = run(os.path.join(BUILD, "storaged"), "--version").out.split()[1]
        return told

    def sh(self, n, script):
        return self.must(n, script, timeout=DEADLINE)

    def until(self, n, script):
        try:
            wait_until(lambda: self.on(n, script, timeout=DEADLINE)[0] == 0, f"n{n}: {script}", DEADLINE, 1)
        except AssertionError as e:
            raise AssertionError(f"{e}\n{self.on(n, script + '; journalctl -n 30 -u storaged -u clusterfs')[1]}") from None

    def begin(self, n, name, script):
        self.must(n, f"cat > /run/{name}.sh; rm -f /run/{name}.rc /run/{name}.out; "
                     f"setsid sh -c 'sh -e /run/{name}.sh; echo $? > /run/{name}.rc' > /run/{name}.out 2>&1 < /dev/null &", stdin=script.encode())

    def finish(self, n, name):
        self.until(n, f"test -s /run/{name}.rc")
        out = self.sh(n, f"cat /run/{name}.out")
        self.assertEqual(self.sh(n, f"cat /run/{name}.rc"), "0", f"{name} on n{n}: {out}")
        return out

    def set_up_node(self, n):
        self.must(n, "cat > /etc/corosync/corosync.conf; mkdir -p /etc/dlm; echo enable_fencing=0 > /etc/dlm/dlm.conf", stdin=COROSYNC.encode())
        self.sh(n, f"systemctl stop iscsid.socket multipathd.socket; /share/node/san-up {' '.join(net.PORTALS)}")
        san.wait_paths(self.lab, n, san.PATHS)
        self.sh(n, f"{systemd.APT} install --no-install-recommends nfs-common")
        systemd.install(self.lab, n, self.old, *PACKAGES)
        self.sh(n, "systemctl start corosync dlm && systemctl start lvmlockd && systemctl enable --now clusterfs && systemctl restart storaged")

    def wait_whole(self):
        for n in NODES:
            self.until(n, f"touch /etc/pve/probe{n} && rm /etc/pve/probe{n} && pvesm status --node n{n % 3 + 1}")

    def setUp(self):
        cluster.on_all(NODES, self.set_up_node)
        self.wait_whole()
        self.sh(1, f"pvesm vg add {USED} --vgname san --locking dlm")
        self.set_up_storage()
        self.start_writers()

    def set_up_storage(self):
        """On a busy host, a node can take longer to answer than the others wait: these commands can be repeated."""
        self.until(1, "pvesm add lvm san --vgname san --shared 1 --content images")
        self.until(1, f"pvesm add nfs filer --server {nfs.ADDRESSES[1]} --export /vm1 --options vers=3,nolock --content images")
        self.until(1, f"pvesm lun remove {REMOVED}; grep -q unmap /etc/pve/priv/storaged/luns/{REMOVED}")

    def start_writers(self):
        self.writers, self.file_writers, self.lvmlockd = {}, {}, {}
        for n in NODES:
            self.sh(n, f"pvesm alloc san 10{n} vm-10{n}-disk-0 8M && pvesm activate san:vm-10{n}-disk-0")
            self.until(n, f"pvesm alloc filer 10{n} '' 8M")
            self.lvmlockd[n] = self.pid(n, "lvmlockd")
        for n in NODES:
            self.writers[n] = Writer(self.lab, n, f"/dev/san/vm-10{n}-disk-0", pause=0.2)
            self.file_writers[n] = Writer(self.lab, n, f"/mnt/pve/filer/images/10{n}/vm-10{n}-disk-0.raw", pause=0.2)

    def pid(self, n, unit):
        return self.sh(n, f"systemctl show -P MainPID {unit}")

    def check_mark(self, n):
        self.sh(n, f"test -e /run/storaged/held/{REMOVED}")

    def check(self, n, version):
        """The node serves the cluster again, and its volume is still written to and protected."""
        self.wait_whole()
        other = n % 3 + 1
        running = json.loads(self.sh(n, "curl -s --unix-socket /run/storaged/api.sock http://localhost/api2/json/nodes/localhost/clock"))
        self.assertEqual(running["data"]["version"], version)
        self.sh(n, "cmp /proc/$(systemctl show -P MainPID clusterfs)/exe /usr/sbin/clusterfs")
        self.assertEqual(self.pid(n, "lvmlockd"), self.lvmlockd[n])
        status, out = self.on(other, f"pvesm activate san:vm-10{n}-disk-0 2>&1", timeout=DEADLINE)
        self.assertNotEqual(status, 0, out)
        self.assertIn(f"'n{n}'", out)
        self.sh(n, "pvesm alloc san 200 vm-200-disk-0 4M")
        self.sh(other, "pvesm free san:vm-200-disk-0")
        self.sh(n, "mountpoint /mnt/pve/filer")
        for writer in *self.writers.values(), *self.file_writers.values():
            writer.moves(f"n{n} has {version}", DEADLINE)
        self.tell("after", f"n{n} runs {version}; its writer is at block {self.writers[n].count()}")

    def check_data(self):
        for n, writer in self.writers.items():
            last, other = writer.end(), n % 3 + 1
            self.sh(n, f"pvesm deactivate san:vm-10{n}-disk-0")
            self.sh(other, f"pvesm activate san:vm-10{n}-disk-0")
            self.assertEqual(wrong_blocks(node.execute(self.lab, other, f"head -c 256K {writer.path}")[1], last), [])
        for n, writer in self.file_writers.items():
            last = writer.end()
            self.assertEqual(wrong_blocks(node.execute(self.lab, n % 3 + 1, f"head -c 256K {writer.path}")[1], last), [])


class UnderCallers(Upgrade):
    def install_during_import(self, n, directory, is_waiting):
        """The import ends only after the command `is_waiting` has shown that the installation waits for it."""
        volume, clusterfs = "san:vm-300-disk-0", self.pid(n, "clusterfs")
        self.begin(n, "import", "rm -f /run/send\n" + IMPORT.replace("VOLUME", volume))
        self.until(n, "pvesm task list --source active | grep -q import")
        self.begin(n, "apt", f"{systemd.APT} install --reinstall --allow-downgrades --no-install-recommends "
                   + " ".join(f"{directory}/{name}_*.deb" for name in PACKAGES))
        self.until(n, is_waiting + " && touch /run/send")
        self.finish(n, "apt")
        self.assertIn(f"successfully imported '{volume}'", self.finish(n, "import"))
        self.assertEqual(self.pid(n, "clusterfs"), clusterfs)
        self.sh(n, f"pvesm free {volume}")

    def upgrade(self, n, version):
        if n > 1:
            self.until(1, "pvesm cluster upgrade-check")
        self.install_during_import(n, self.new, "systemctl show -P StatusText storaged | grep -q waiting")
        self.sh(n, f"systemctl is-enabled storaged.socket && systemctl is-active storaged.socket && {RESTART}")
        self.check_mark(n)
        self.check(n, version)

    def reinstall_under_callers(self, n, version):
        """As every upgrade from this release on: no call fails."""
        self.begin(n, "caller", f"until [ -e /run/enough ]; do pvesm activate san:vm-10{n}-disk-0; echo served; done")
        self.install_during_import(n, self.new, "systemctl show -P StatusText storaged | grep -q waiting")
        self.sh(n, f"{RESTART} && touch /run/enough")
        calls = self.finish(n, "caller").count("served")
        self.assertGreater(calls, 0)
        self.tell("during", f"{calls} calls on n{n}, none failed")
        self.check_mark(n)
        self.check(n, version)

    def downgrade(self, n):
        self.until(n, "pvesm cluster upgrade-check")
        systemd.install(self.lab, n, self.old, *PACKAGES)
        self.check_mark(n)
        self.sh(n, f"systemctl is-active storaged && systemctl is-active storaged.socket && {RESTART}")
        self.check(n, "0.6.0")

    def test_node_by_node_and_back(self):
        for n in NODES:
            self.upgrade(n, self.version)
        self.reinstall_under_callers(1, self.version)
        for n in NODES:
            self.downgrade(n)
        self.check_data()


class FromLastRelease(Upgrade):
    """Also with QEMU on each node. Its thin disk keeps growing, and has a snapshot that the old release took."""

    def run_on(self, n, script):
        return self.sh(n, "set -e; " + script)

    def start_guest(self, n):
        guest = Filler(self, f"san:vm-40{n}-disk-0.qcow2", 500, ticks=18)
        self.run_on(n, f"pvesm alloc san 40{n} '' 8G --format qcow2; pvesm activate {guest.volume}")
        guest.start(n)
        self.run_on(n, f"pvesm snapshot add {guest.volume} old")
        return guest

    def grows(self, guest):
        size = f"blockdev --getsize64 {guest.disk}"
        self.run_on(guest.n, f"before=$({size}); until [ $({size}) -gt $before ]; do sleep 3; done")
        guest.wait_state("running")

    def change(self, guest, directory, version):
        self.until(guest.n, "pvesm cluster upgrade-check")
        systemd.install(self.lab, guest.n, directory, *PACKAGES)
        self.sh(guest.n, RESTART)
        self.check_mark(guest.n)
        self.check(guest.n, version)
        self.grows(guest)

    def test_under_running_guests(self):
        self.until(1, "pvesm set san --thin 1 --thin-step 8")
        guests = [self.start_guest(n) for n in NODES]
        for guest in guests:
            self.change(guest, self.new, self.version)
        self.run_on(1, f"pvesm snapshot remove {guests[0].volume} old; pvesm snapshot add {guests[0].volume} new")
        self.change(guests[0], self.old, "0.6.0")
        self.check_data()
        for guest in guests:
            guest.qmp("stop")
            written = max(drive["stats"]["wr_highest_offset"] for drive in guest.qmp("query-blockstats")) // CLUSTER
            guest.end()
            self.run_on(guest.n, f"pvesm deactivate {guest.volume}")
            guest.n = guest.n % 3 + 1
            self.run_on(guest.n, f"pvesm activate {guest.volume}")
            self.assertGreaterEqual(guest.numbers(), max(written - 1, 1))
            guest.start(guest.n)
            wait_until(guest.highest_offset, f"{guest.name} writes on the next node", DEADLINE, 2)
            guest.end()
            self.assertEqual(guest.said(), "", "errors of its disk")


if __name__ == "__main__":
    main()
