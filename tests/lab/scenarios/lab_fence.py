#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Fencing on three nodes with a shared LUN: takeovers with sanlock and DLM, the kernel's NFS server, and the watchdog.

The tests of a class run in the order of their names.
"""
import shutil
import time

from tests.lab.labkit import cluster, san
from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL, DLM, KNFSD, FenceWords
from tests.lib.lab.laboracle import Oracle, finds
from tests.lib.releases.release import first_release


class Sanlock(FenceWords, LabCase):
    KIND = "fs"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "sanlock", "--storaged")

    def test_1_keys_are_registered(self):
        self.create_group("sanlock")
        self.assertIn("SANLOCK_NO_WATCHDOG", self.on(1, "pvesm doctor --output-format json", timeout=120)[1])

    # Guarantee: upgrades
    def test_2_node_that_cannot_register_is_not_locked_out(self):
        shutil.copytree(first_release(), f"{self.lab.share}/old", ignore=shutil.ignore_patterns("obj", "*.a", "tests"), dirs_exist_ok=True)
        self.must(2, "f=/run/storaged.pid; kill $(cat $f); pidwait -F $f; "
                     "setsid /share/old/storaged --node n2 >> /run/storaged.log 2>&1 < /dev/null & echo $! > $f", timeout=120)
        self.addCleanup(wait_until, lambda: self.on(1, "pvesm status --node n2")[0] == 0, "n1 reaches n2", 180, 1)
        self.addCleanup(cluster.restart_storaged, self.lab, 2)
        wait_until(lambda: self.on(1, "pvesm status --node n2")[0] == 0, "n1 reaches n2", 180, 1)
        self.tell("during", self.refused(1, "pvesm fence n3", "would also lock out node 'n2'").splitlines()[0])
        self.assertFalse(self.is_reserved())
        self.must(1, "pvesm unfence n3 --force", timeout=120)

    # Guarantee: one-writer
    def test_3_node_outside_the_cluster_is_fenced_while_it_writes(self):
        volume, oracle, _ = self.start_writer(3, 103)
        _, _, bystander = self.start_writer(2, 102)
        self.fault("path-down", 3, 1)
        cluster.wait_quorum(self.lab, 1, True, (1, 2))
        self.refused(1, f"pvesm activate {volume} --force", "pvesm fence n3")
        self.tell("during", f"fence took {self.timed(1, 'pvesm fence n3'):.1f} s: {self.must(1, 'cat /run/timed')}")
        self.take_over(volume, oracle)
        self.assertEqual([self.writable_paths(n) for n in ALL], [4, 4, 0])
        self.assertEqual(finds(bystander.end()), {})

    # Guarantee: one-writer
    def test_4_new_sessions_get_the_key_only_on_nodes_that_stay(self):
        for n in (3, 2):
            self.must(n, "iscsiadm -m node -p 10.77.2.201 -u && iscsiadm -m node -p 10.77.2.201 -l", timeout=120)
            san.wait_paths(self.lab, n, 4)
        wait_until(lambda: self.writable_paths(2) == 4, "n2 registers its new path", 120, 1)
        self.assertEqual(self.writable_paths(3), 0)

    # Guarantee: one-writer
    def test_5_unfence(self):
        self.refused(1, "pvesm unfence n3", "has not reported a reboot")
        self.fault("power-cut", 3)
        self.fault("path-up", 3, 1)
        self.boot_and_unfence()


class Dlm(FenceWords, LabCase):
    KIND = "fd"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "dlm", "--storaged")

    # Guarantee: one-writer
    def test_1_kernel_nfs_server(self):
        def writers(storage):
            return [n for n in (2, 3) if self.on(n, f"dd if=/dev/zero of=/mnt/pve/{storage}/n{n} bs=4096 count=1 oflag=direct conv=notrunc")[0] == 0]
        shutil.copy(f"{REPO}/dist/storaged-export-knfsd", self.lab.share)
        self.must(1, KNFSD, timeout=120)
        exports = self.must(1, "cat /etc/exports")
        wait_until(lambda: self.must(1, "cat /proc/fs/nfsd/v4_end_grace") == "Y", "the end of the grace period", 120, 1)
        self.must(1, "pvesm add nfs four --server 10.77.2.1 --export / --options vers=4.2 && "
                     "pvesm add nfs three --server 10.77.2.1 --export /srv/b --options vers=3,nolock", timeout=240)
        wait_until(lambda: all(self.on(n, "mountpoint /mnt/pve/four && mountpoint /mnt/pve/three")[0] == 0 for n in ALL), "the mounts", 120, 1)
        wait_until(lambda: all(n["addresses"] for n in self.fencing().values()), "the addresses are recorded", 120, 1)
        self.must(3, "pvesm alloc four 100 '' 4M && pvesm activate four:100/vm-100-disk-0.raw", timeout=120)
        oracle = Oracle(self.lab, "nfs", "/mnt/pve/four/images/100/vm-100-disk-0.raw", blocks=64, pause=100)
        writer = oracle.write(3)
        self.must(3, f"setsid flock {oracle.device} sleep 600 > /dev/null 2>&1 < /dev/null &")
        wait_until(lambda: self.on(2, f"flock -n {oracle.device} true")[0] == 1, "n3 has locked the image", 60, 0.5)
        self.assertEqual((writers("four"), writers("three")), ([2, 3], [2, 3]))
        self.tell("during", self.must(1, "pvesm fence n3 2>&1", timeout=240))
        self.must(1, "exportfs -r")
        self.assertEqual((writers("four"), writers("three")), ([2], [2]))
        self.must(2, f"flock -n {oracle.device} true")
        self.assertNotEqual(finds(writer.end()), {}, "writes to a file that was already open")
        self.take_over("four:100/vm-100-disk-0.raw", oracle)
        self.must(1, "pvesm unfence n3 --force", timeout=240)
        self.assertEqual(self.must(1, "cat /etc/exports; ls /etc/exports.d"), exports)
        self.must(3, "echo 2 > /proc/sys/vm/drop_caches")  # without a reboot, the NFS client remembers that access was denied
        wait_until(lambda: writers("four") == writers("three") == [2, 3], "n3 writes", 120, 1)
        self.must(1, "pvesm deactivate four:100/vm-100-disk-0.raw && pvesm remove four && pvesm remove three", timeout=120)
        self.must(1, "mkdir /srv/a/sub && echo '/srv/a/sub 10.77.0.0/16(ro,no_subtree_check,fsid=3)' >> /etc/exports && exportfs -r")
        self.must(3, "mount -t nfs4 10.77.2.1:/sub /media && touch /media/file && umount /media", timeout=120)
        self.refused(1, "/etc/storaged/export-hooks/default check-export n3 10.77.2.3 /srv/a/sub", "as client 10.77.0.0/16 of /srv/a")

    # Guarantee: one-writer
    def test_1_parent_with_crossmnt_and_read_only_export(self):
        def can_write():
            return self.on(3, "dd if=/dev/zero of=/mnt/vm/file bs=4096 count=1 oflag=direct conv=notrunc")[0] == 0
        hook, o = "/etc/storaged/export-hooks/default", "no_root_squash,no_subtree_check"
        self.must(1, "for d in /srv/tank /srv/tank/vm /srv/iso; do mkdir $d && mount -t tmpfs none $d; done; printf '%s\\n' "
                     f"'/srv/tank 10.77.0.0/16(rw,crossmnt,{o},fsid=4)' '/srv/tank/vm 10.77.2.99(ro,{o},fsid=5)' "
                     f"'/srv/iso 10.77.0.0/16(ro,{o},fsid=6)' >> /etc/exports && exportfs -r")
        self.must(1, "pvesm add nfs isos --server 10.77.2.1 --export /srv/iso --content iso --options vers=3,nolock", timeout=240)
        self.assertIn("n1 reads; n3: Read-only file system", self.must(1, "pvesm fence n3 2>&1", timeout=240))
        self.must(1, "pvesm unfence n3 --force && pvesm remove isos", timeout=240)
        self.must(3, "mkdir -p /mnt/vm && mount -t nfs -o vers=3,nolock 10.77.2.1:/srv/tank/vm /mnt/vm", timeout=120)
        self.assertTrue(can_write())
        self.refused(1, f"{hook} check-export n3 10.77.2.3 /srv/tank/vm", "of /srv/tank")
        self.must(1, f"for verb in fence check; do {hook} $verb-export n3 10.77.2.3 /srv/tank/vm || exit; done", timeout=120)
        self.assertFalse(can_write())
        self.must(3, "umount /mnt/vm", timeout=120)

    def test_2_keys_are_registered(self):
        for n in ALL:
            self.must(n, DLM, timeout=120)
        self.create_group("dlm")

    def test_3_member_that_still_answers(self):
        volume, oracle, writer = self.start_writer(3, 101)
        said = self.must(1, "pvesm fence n3 2>&1", timeout=240)
        self.tell("during", said)
        self.assertIn("n3: reservation conflict on 4 of 4 paths", said)
        self.take_over(volume, oracle)
        self.assertNotEqual(finds(writer.end()), {})
        self.must(1, "pvesm unfence n3 --force", timeout=120)

    # Guarantee: one-writer
    def test_4_lost_node_is_fenced_and_reset(self):
        for n in ALL:
            self.must(n, "modprobe softdog nowayout=0")
        self.must(1, r"printf 'fencing: auto\nfence-delay: 5\nwatchdog: /dev/watchdog1\nwatchdog-timeout: 40\n' > /etc/pve/cluster.cfg")
        wait_until(lambda: all(n["watchdog"] for n in self.fencing().values()), "all watchdogs are armed", 120, 1)
        self.must(2, "kill $(cat /run/storaged.pid)")
        wait_until(lambda: not self.fencing()["n2"]["watchdog"], "a storaged that stops says so", 120, 1)
        cluster.restart_storaged(self.lab, 2)
        volume, oracle, _ = self.start_writer(3, 103)
        _, _, bystander = self.start_writer(2, 102)
        self.must(2, "dlm_tool join other", timeout=120)
        begun = time.monotonic()
        self.fault("path-down", 3, 1)
        wait_until(lambda: self.fencing()["n3"]["state"] == "fenced", "n3 is fenced", 180, 1)
        self.tell("during", f"n3 was fenced {time.monotonic() - begun:.0f} s after its cable was pulled")
        cluster.restart_storaged(self.lab, 3)  # disarms the watchdog, and must arm it again without quorum
        self.assertIn("wait fencing", self.must(1, "dlm_tool ls"), "n3 is not fenced from the lockspace of n2")
        self.must(2, "dlm_tool leave other", timeout=120)
        self.must(1, "pvesm fence n3", timeout=240)
        self.take_over(volume, oracle)
        wait_until(lambda: not self.lab.is_running("node3"), "the watchdog resets n3", 180, 0.5)
        self.tell("during", f"and reset after {time.monotonic() - begun:.0f} s")
        self.assertEqual(finds(bystander.end()), {})
        self.fault("path-up", 3, 1)
        self.boot_and_unfence()


class DlmIsTold(FenceWords, LabCase):
    KIND = "ft"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "dlm", "--storaged")

    def is_awaited(self):
        return "\nfence 3 " in self.must(1, "dlm_tool status")

    # Guarantee: one-writer
    def test_1_node_that_is_fenced_first_and_goes_down_afterwards(self):
        for n in ALL:
            self.must(n, DLM, timeout=120)
        self.create_group("dlm")
        volume, oracle, _ = self.start_writer(3, 101)
        self.must(3, "f=/run/storaged.pid; kill $(cat $f); pidwait -F $f || true", timeout=120)  # so that it keeps its locks
        self.must(1, "pvesm fence n3", timeout=240)
        self.fault("power-cut", 3)
        cluster.wait_quorum(self.lab, 1, True, (1, 2))
        self.take_over(volume, oracle)
        self.assertFalse(self.is_awaited())
        self.boot_and_unfence()

    # Guarantee: one-writer
    def test_2_node_that_is_removed_while_it_runs(self):
        self.must(1, "pvesm set ibm --nodes n1,n2", timeout=120)
        self.must(3, "vgchange --lock-stop; lvmlockctl --stop-lockspaces", timeout=120)
        wait_until(lambda: not self.must(3, "dlm_tool ls").strip(), "n3 has left its lockspaces", 120, 1)
        self.must(1, "pvesm cluster node remove n3", timeout=300)
        self.must(1, "timeout 100 dlm_tool join later && dlm_tool leave later", timeout=240)
        self.assertFalse(self.is_awaited())

    def test_3_any_other_wait_is_reported(self):
        self.fault("power-cut", 2)
        wait_until(lambda: "DLM_FENCE_PENDING" in self.on(1, "pvesm doctor --output-format json", timeout=120)[1], "the doctor's row", 180, 2)


if __name__ == "__main__":
    main()
