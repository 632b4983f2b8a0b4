#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: availability
"""Thin disks that wait together grow in one batch, and a fast guest gets a lead, which it returns. New raw volumes are wiped."""
import json
import os
import re

from tests.lab.labkit import cluster, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labthin import MIB, NO_GROWTH, PATIENCE, ThinCase

FAST_MIB = 64
BOUND_MIB = (FAST_MIB + 5) * 3 // 2 + 2 * ThinCase.STEP + 4  # with the image's tables, the last write, and an extent


class Crowd(ThinCase):
    UP = ("--nodes", "2", "--luns", "1", "--size", "8192", "--lock", "none", "--cluster", "--storaged")

    def log(self, pattern):
        return re.findall(pattern, self.run_on(1, "cat /run/storaged.log"))

    def mib(self, guest):
        return self.lv_sizes()[os.path.basename(guest.disk)] // MIB

    def test_a_new_raw_volume_is_wiped_in_one_piece_or_in_several(self):
        """The first is wiped on the LUN, and the second through its device. Their neighbour keeps its data."""
        self.run_on(1, """for i in 0 1 2; do pvesm alloc ibm 180 vm-180-disk-$i 8M --format raw; pvesm activate ibm:vm-180-disk-$i
                          mkswap -q --pagesize 65536 /dev/ibm/vm-180-disk-$i; pvesm deactivate ibm:vm-180-disk-$i; done
                          pvesm free ibm:vm-180-disk-0; pvesm free ibm:vm-180-disk-2; pvesm alloc ibm 181 vm-181-whole 8M --format raw""")
        self.assertNotIn("vm-181-whole", self.active(1))
        self.assertEqual(self.signatures("vm-181-whole"), [])
        self.run_on(1, """pvesm activate ibm:vm-181-whole; mkswap -q --pagesize 65536 /dev/ibm/vm-181-whole
                          pvesm deactivate ibm:vm-181-whole; pvesm free ibm:vm-181-whole
                          pvesm alloc ibm 181 vm-181-split $(vgs --noheadings --nosuffix --units k -o vg_free ibm | cut -d. -f1) --format raw""")
        self.assertEqual(self.run_on(1, "lvs --noheadings -o seg_count ibm/vm-181-split"), "2")
        self.assertNotIn("vm-181-split", self.active(1))
        self.assertEqual((self.signatures("vm-181-split"), self.signatures("vm-180-disk-1")), ([], ["swap"]))
        self.run_on(1, "pvesm free ibm:vm-181-split; pvesm free ibm:vm-180-disk-1")

    def signatures(self, name):
        self.run_on(2, f"pvesm activate ibm:{name}")
        found = self.run_on(2, f"wipefs --noheadings -O TYPE /dev/ibm/{name}").split()
        self.run_on(2, f"pvesm deactivate ibm:{name}")
        return found

    # --- batches

    def waiting(self, vmid, count=3):
        """Guests that are paused at the end of their volumes, and need one extension each."""
        self.restart(1, NO_GROWTH)
        guests = [self.filler(vmid + i, 36, burst=16) for i in range(count)]
        for guest in guests:
            guest.start(1)
        for guest in guests:
            guest.wait_state("io-error")
        return guests

    def lock(self, name):
        """Takes a cluster lock as another program would. Returns the command that releases it."""
        self.run_on(2, f"mkdir /etc/pve/priv/lock/{name}")
        release = f"rmdir /etc/pve/priv/lock/{name}"
        self.addCleanup(self.on, 2, release)
        return release

    def begin_batch(self, faults):
        """The first disk waits 5 s for the storage's lock, and then bypasses it. By then all the disks wait."""
        self.lock("storage-ibm")
        self.restart(1, faults)

    def test_a_crash_between_the_commits_and_the_refresh(self):
        guests = self.waiting(110)
        self.begin_batch("lvm.thin.committed=stop")
        wait_until(lambda: all(self.mib(guest) > 32 for guest in guests), "all commits", PATIENCE, 1)
        wait_until(lambda: not self.run_on(2, "ls /etc/pve/priv/storaged/vg-writers"), "the writer lock is free", PATIENCE, 1)
        self.assertIn(32 * MIB, [self.device_size(1, guest.volume) for guest in guests])
        self.restart(1)
        for guest in guests:
            guest.finish()

    def test_a_refresh_that_fails_is_repeated_for_each_disk(self):
        guests = self.waiting(120)
        self.begin_batch("lvm.thin.committed=error:5@1")
        for guest in guests:
            guest.finish()
        self.assertNotEqual(self.log(r"can't extend thin disk ibm:vm-12.*lvm.thin.committed"), [])

    def test_a_crash_between_two_commits(self):
        """The worker dies with the writer lock, as its node would."""
        guests = self.waiting(160, 4)
        self.begin_batch("lvm.thin.extended=kill@2")
        for guest in guests:
            guest.finish()
        self.assertNotEqual(self.log(r"can't extend thin disk ibm:vm-16"), [])

    def test_a_disk_that_cannot_grow_does_not_fail_the_others(self):
        guests = self.waiting(170, 4)
        stuck = guests.pop()
        end = int(self.run_on(1, f"lvs --noheadings -o seg_pe_ranges {stuck.disk}").rsplit("-", 1)[1])
        self.run_on(1, f"lvchange --alloc contiguous {stuck.disk}; lvcreate -an -Zn -l 1 -n fence ibm {san.device(1)}:{end + 1}")
        self.begin_batch("")
        for guest in guests:
            guest.finish()
        self.assertEqual((stuck.state(), self.mib(stuck)), ("io-error", 32))
        self.run_on(1, "lvremove -y ibm/fence")
        stuck.finish()

    def test_a_busy_volume_does_not_hold_up_the_others(self):
        guests = self.waiting(130, 4)
        busy = guests.pop(0)
        release = self.lock(f"storaged-volume-{busy.volume}")
        n_before = len(self.log("under one lock"))
        self.restart(1)
        for guest in guests:
            guest.wait_done()
        self.assertEqual((busy.state(), self.mib(busy)), ("io-error", 32))
        self.assertGreater(len(self.log("under one lock")), n_before)
        self.run_on(2, release)
        for guest in (busy, *guests):
            guest.finish()

    # --- leads

    def fast(self, vmid, size="1T"):
        """A guest that has written its data as fast as it could, and is idle now."""
        guest = self.filler(vmid, FAST_MIB, size, clusters=8)
        guest.start(1, "-S")
        wait_until(lambda: self.log(f"asking guest {guest.name}"), "the watcher finds the guest", PATIENCE, 1)
        guest.qmp("cont")
        guest.wait_done()
        return guest

    def with_lead(self, vmid):
        guest = self.fast(vmid)
        self.assertIn(self.mib(guest), range(BOUND_MIB + 1, BOUND_MIB + 16 * self.STEP))
        return guest

    def debug(self):
        cluster.restart_storaged(self.lab, 1, "--log-level debug")
        self.addCleanup(cluster.restart_storaged, self.lab, 1)

    def wait_for_return(self, guest):
        wait_until(lambda: self.mib(guest) <= BOUND_MIB and not self.run_on(1, "ls /var/lib/storaged/loans"),
                   "the lead returns", PATIENCE, 2)

    def test_an_idle_guest_and_a_stopped_one_return_their_leads(self):
        self.debug()
        idle, stopped = self.with_lead(140), self.with_lead(141)
        stopped.end()
        self.run_on(1, f"pvesm deactivate {stopped.volume}")
        wait_until(lambda: self.mib(stopped) <= BOUND_MIB, "the stopped guest's lead returns", PATIENCE, 2)
        self.wait_for_return(idle)
        self.assertEqual(idle.state(), "running")
        idle.end()
        self.run_on(1, f"pvesm activate {stopped.volume}")
        for guest in (idle, stopped):
            check = json.loads(self.run_on(1, f"qemu-img check --output json -T none {guest.disk}"))
            self.assertEqual(check["allocated-clusters"], guest.last)

    def test_a_disk_with_a_lead_can_be_inflated_and_stays_so(self):
        self.debug()
        guest = self.fast(142, "4G")
        self.assertIn("lead", self.run_on(1, "cat /var/lib/storaged/loans/*"))
        self.run_on(1, f"pvesm inflate {guest.volume}")
        inflated = self.mib(guest)
        guest.end()
        self.run_on(1, f"pvesm deactivate {guest.volume}")
        wait_until(lambda: not self.run_on(1, "ls /var/lib/storaged/loans"), "the lead is forgotten", PATIENCE, 2)
        self.assertEqual(self.mib(guest), inflated)

    def test_no_lead_without_ample_space_or_with_saferemove(self):
        self.debug()
        free = int(self.run_on(1, "vgs --noheadings --nosuffix --units b -o vg_free ibm")) // MIB
        self.run_on(1, f"pvesm alloc ibm 999 vm-999-ballast {free - 400}M --format raw")
        try:
            self.assertLessEqual(self.mib(self.fast(150)), BOUND_MIB)
        finally:
            self.free(1, "ibm:vm-999-ballast")
        self.run_on(1, "pvesm set ibm --saferemove 1")
        try:
            self.assertLessEqual(self.mib(self.fast(151)), BOUND_MIB)
        finally:
            self.run_on(1, "pvesm set ibm --saferemove 0")


if __name__ == "__main__":
    main()
