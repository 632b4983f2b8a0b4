#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""High availability with a witness: no acknowledged write is lost, and two copies never run.

The tests of a class run in the order of their names.
"""
import errno
import json
import shutil
import time
from pathlib import Path

from tests.lab.labkit import ceph, cluster, libvirt, nfs, node
from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL, KNFSD
from tests.lib.lab.labha import DOMAIN, HaWords

SPLIT_S = 60
LOCK_EXPIRY_S = 120


class Sanlock(HaWords, LabCase):
    """Unlike DLM, sanlock outlasts a split. The file server can't fence, so a lost node that uses it has to reset itself."""
    KIND = "hs"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "sanlock", "--nfs", "--storaged")

    def test_1_guest_starts(self):
        self.create_group("sanlock")
        self.begin()
        self.add_guest("ibm")
        self.place(3)

    def test_2_all_nodes_split(self):
        copies = self.wait_writers(time.monotonic(), bool)
        self.fault("split", *ALL)
        end = time.monotonic() + SPLIT_S
        wait_until(lambda: time.monotonic() > end or not all(self.lab.is_running(f"node{n}") for n in ALL), "the split", 2 * SPLIT_S, 1)
        self.assertEqual([self.lab.is_running(f"node{n}") for n in ALL], [True] * 3)
        self.fault("heal")
        self.assertEqual(self.wait_writers(time.monotonic(), bool), copies)
        self.assertGreater(min(c.longest_silence for c in copies), SPLIT_S - 15)
        self.tell("after", f"nobody was reset; the guests continued after a pause of {copies[0].longest_silence:.0f} s")

    # Guarantee: one-writer
    def test_3_power_cut(self):
        self.must(1, f"pvesm add nfs filer --server {nfs.ADDRESSES[1]} --export /vm1 --options vers=4.2 --content images", timeout=240)
        self.add_guest("filer")
        self.place(3)
        self.fail_over(3, lambda: node.power_cut(self.lab, 3))
        self.bring_back(3)

    # Guarantee: one-writer
    def test_4_cable(self):
        self.fail_over(3, lambda: self.fault("split", "1,2", "3"))
        self.assertFalse(self.lab.is_running("node3"))


class Dlm(HaWords, LabCase):
    """Each fault hits guests on a LUN, on RBD and on NFS, which node 1 serves."""
    KIND = "hd"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "dlm", "--ceph", "--storaged")

    def test_1_guests_start(self):
        self.create_dlm_group()
        ceph.make_pools(self.lab, ["pool"])
        shutil.copy(f"{REPO}/dist/storaged-export-knfsd", self.lab.share)
        self.must(1, KNFSD + "setsid /share/node/remote-hook serve > /dev/null 2>&1 < /dev/null &", timeout=120)
        for n in (2, 3):
            hook = Path(self.lab.share, f"kept.{n}/etc/storaged/export-hooks/four")
            hook.parent.mkdir(parents=True)
            shutil.copy(f"{REPO}/tests/lab/node/remote-hook", hook)
            self.must(n, f"cp -a /share/kept.{n}/. /")
        self.begin()
        wait_until(lambda: self.must(1, "cat /proc/fs/nfsd/v4_end_grace") == "Y", "the end of the grace period", 120, 1)
        self.must(1, "pvesm add nfs four --server 10.77.2.1 --export / --options vers=4.2 --content images --force && "
                     f"pvesm add rbd pool --pool pool --krbd 1 {ceph.RBD_LOGIN}", timeout=240)
        for storage in ("ibm", "four", "pool"):
            self.add_guest(storage)
        self.place(3)

    # Guarantee: one-writer
    def test_2_power_cut(self):
        # As an LVM command does that waits in DLM: it has the group's local lock until the node is fenced.
        self.must(2, "setsid flock /run/lock/lvm/V_ibm sh -c 'until pvesm fencing list | grep -q \"^n3 *fenced\"; do sleep 2; done' "
                     "> /dev/null 2>&1 < /dev/null &")
        self.fail_over(3, lambda: node.power_cut(self.lab, 3))
        self.bring_back(3)

    # Guarantee: one-writer
    def test_3_cable(self):
        """The node relies on its watchdog only while its storages are too slow to confirm that they can fence."""
        def would_only_pause():
            return json.loads(self.must(3, "cat /run/storaged-guard/state.json")).get("fenceable")
        wait_until(would_only_pause, "the guard would only pause", 60, 1)
        cluster.restart_storaged(self.lab, 3, faults=f"fencing.probe=error:{errno.ETIMEDOUT}")
        wait_until(lambda: self.must(3, "cat /run/storaged.log").count("'pool' has not said") > 1, "n3 asks again", 120, 2)
        self.assertFalse(would_only_pause())
        cluster.restart_storaged(self.lab, 3)
        wait_until(would_only_pause, "the guard would only pause again", 180, 1)
        self.fail_over(3, lambda: self.fault("split", "1,2", "3"))
        self.assertTrue(self.lab.is_running("node3"), "n3 pauses, and reboots only when it learns that it is fenced")
        self.fault("heal")
        self.bring_back(3)

    def test_4_hung_corosync(self):
        self.fail_over(3, lambda: self.must(3, "pkill -STOP -x corosync"))
        self.fault("power-cut", 3)
        self.bring_back(3)

    # Guarantee: one-writer
    def test_5_stopped_guard(self):
        self.fail_over(3, lambda: self.must(3, "kill -STOP $(cat /run/storaged-guard.pid)"))
        self.bring_back(3)

    def test_6_frozen_node_that_holds_a_lock(self):
        self.must(3, "mkdir /etc/pve/priv/lock/storage-ibm")
        yard = self.yard()
        seconds = self.fail_over(3, lambda: self.fault("freeze", 3))
        self.assertLess(seconds, min(yard.allows(100), LOCK_EXPIRY_S), "the recovery waited for the lock to expire")
        self.fault("power-cut", 3)  # as a hardware watchdog would: softdog is frozen, too
        self.bring_back(3)

    def test_7_manager_loses_power(self):
        cluster.on_all((1, 2), lambda n: self.must(n, "f=/run/storaged.pid; kill $(cat $f); pidwait -F $f || true"))
        wait_until(lambda: "master n3" in self.must(3, "pvesm ha status"), "n3 is the manager", 120, 1)
        cluster.on_all((1, 2), lambda n: cluster.start_storaged(self.lab, n))
        wait_until(lambda: self.must(3, "pvesm ha status").count("(active, watchdog ") == 3, "all agents are back", 120, 1)
        self.assertIn("master n3", self.must(3, "pvesm ha status"))
        self.fail_over(3, lambda: node.power_cut(self.lab, 3))
        self.bring_back(3)

    def test_8_restarts_move_nothing(self):
        copies = self.wait_writers(time.monotonic(), bool)
        for n in ALL:
            self.must(n, "f=/run/storaged-guard.pid; kill $(cat $f); pidwait -F $f; "
                         "setsid /build/storaged-guard >> /run/storaged-guard.log 2>&1 < /dev/null & echo $! > $f")
            cluster.restart_storaged(self.lab, n)
        self.assertEqual(self.wait_writers(time.monotonic(), bool), copies)


class Libvirt(HaWords, LabCase):
    KIND = "hl"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "dlm", "--memory", "768M", "--storaged")

    def test_1_guest_migrates(self):
        self.create_dlm_group()
        self.begin()
        libvirt.up(self.lab)
        self.add_domain(2)
        self.wait_writers(time.monotonic(), lambda on: on == "n2")
        wait_until(lambda: "(n2, started)" in self.must(1, "pvesm ha status"), "the guest is managed", 180, 2)
        self.must(2, f"pvesm guest migrate {DOMAIN} n3 --online", timeout=300)
        self.wait_writers(time.monotonic(), lambda on: on == "n3")
        wait_until(lambda: "(n3, started)" in self.must(1, "pvesm ha status"), "the migration has ended", 180, 2)

    # Guarantee: one-writer
    def test_2_power_cut(self):
        self.fail_over(3, lambda: node.power_cut(self.lab, 3))
        self.boot(3)

    def test_3_source_is_cut_during_a_migration(self):
        source, _ = self.begin_migration()
        self.fail_over(source, lambda: node.power_cut(self.lab, source))
        self.boot(source)

    def test_4_target_is_cut_during_a_migration(self):
        copies = self.wait_writers(time.monotonic(), bool)
        source, target = self.begin_migration()
        node.power_cut(self.lab, target)
        wait_until(lambda: not self.must(source, "ls /etc/pve/priv/storaged/tickets"), "the ticket has ended", 300, 2)
        self.assertNotIn(f"n{target}", self.must(source, f"pvesm holders {self.guests[DOMAIN]}", timeout=120))
        self.assertIn("LK LV ex", self.must(source, "lvmlockctl -i"))
        self.assertEqual(self.wait_writers(time.monotonic(), bool), copies)

    def boot(self, n):
        self.fault("boot", n)
        wait_until(lambda: self.fencing()[f"n{n}"]["state"] != "fenced" and self.state(n)[0] == "active", f"n{n} is back", 300, 2)

    def begin_migration(self):
        """(source, target), once the target has a QEMU."""
        source = int(self.witness.of(DOMAIN)[-1].node[1:])
        target = 2 if source == 3 else 3
        self.must(source, "pvesm option set --bwlimit migration=1024")
        wait_until(lambda: self.on(source, f"pvesm guest migrate {DOMAIN} n{target} --online", timeout=120)[0] == 0, "the target is ready", 180, 2)
        wait_until(lambda: self.on(target, "pidof qemu-system-x86_64")[0] == 0, "the copy on the target", 180, 0.5)
        return source, target


if __name__ == "__main__":
    main()
