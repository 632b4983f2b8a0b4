#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A shared volume group while multipath holds one node's I/O back."""
import contextlib

from tests.lab.labkit import san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labthin import PATIENCE, Filler, ThinCase

LOCK = "/etc/pve/priv/lock/storage-ibm"


class Paths(ThinCase):
    KIND = "lp"
    UP = ("--nodes", "2", "--luns", "3", "--size", "1024", "--lock", "none", "--cluster", "--storaged")

    def wait_for(self, script):
        wait_until(lambda: self.on(1, script)[0] == 0, script, PATIENCE, 0.5)

    def begin(self, command):
        self.run_on(1, f"rm -f /run/result; setsid sh -c '{command}; echo $? > /run/result' > /run/said 2>&1 < /dev/null &")

    def finish(self):
        self.wait_for("test -s /run/result")
        self.assertEqual(self.run_on(1, "cat /run/result"), "0", self.run_on(1, "cat /run/said"))

    @contextlib.contextmanager
    def without_paths(self):
        self.run_on(1, "f=/etc/multipath.conf; grep -q 'retry queue' $f ||"
                       " { sed -i 's/no_path_retry .*/no_path_retry queue/' $f; multipathd reconfigure; }")
        self.wait_for("test $(multipathd show maps raw format %Q | sort -u) = on")
        for fabric in 2, 3:
            self.fault("path-down", 1, fabric)
        try:
            yield
        finally:
            for fabric in 2, 3:
                self.fault("path-up", 1, fabric)
            san.wait_paths(self.lab, 1, 4)

    def hangs_without_the_lock(self):
        san.wait_paths(self.lab, 1, 0)
        self.wait_for("pgrep -r D storaged-worker")
        self.assertNotIn("storage-ibm", self.run_on(2, "ls /etc/pve/priv/lock"))

    def test_a_change_waits_for_paths_without_the_lock(self):
        with self.without_paths():
            self.begin('pvesm alloc ibm 301 "" 8M --format raw')
            self.hangs_without_the_lock()
        self.finish()

    def test_a_change_waits_for_a_pager_without_the_lock(self):
        self.run_on(1, "lvcreate -qy -an -Zn -n paged -L 4M ibm")
        self.run_on(1, "setsid sh -c '{ head -c 65536 /dev/zero; lvdisplay ibm; } | sleep 9999 & echo $! > /run/pager'"
                       " > /dev/null 2>&1 < /dev/null")
        try:
            self.wait_for("grep \"FLOCK.* $(pidof lvdisplay) .*:$(stat -c %i /run/lock/lvm/V_ibm) \" /proc/locks")
            self.begin('pvesm alloc ibm 307 "" 8M --format raw')
            self.wait_for("grep -e '-> FLOCK' /proc/locks")
            self.assertNotIn("storage-ibm", self.run_on(2, "ls /etc/pve/priv/lock"))
            self.alloc(2, 308)
        finally:
            self.run_on(1, "pkill -F /run/pager")
        self.finish()

    def test_growth_waits_for_paths_without_the_lock(self):
        sick, healthy = self.filler(302, 32, burst=8), Filler(self, self.alloc(2, 303, "1T"), 48, burst=8)
        self.run_on(2, f"pvesm activate {healthy.volume}")
        self.restart(1, "thin.wanted=stop@1")
        sick.start(1)
        self.wait_for("pgrep -r T -x storaged")
        with self.without_paths():
            self.run_on(1, "pkill -CONT -F /run/storaged.pid")
            self.hangs_without_the_lock()
            healthy.start(2)
            healthy.wait_done()
        healthy.finish()
        sick.finish()

    def writer(self, vmid):
        """A guest for node 2 whose disk has to grow."""
        guest = Filler(self, self.alloc(2, vmid, "1T"), 40, burst=8)
        self.run_on(2, f"pvesm activate {guest.volume}")
        return guest

    def stop_with_the_lock(self, point, command):
        self.restart(1, f"{point}=stop@1")
        self.begin(command)
        self.wait_for("pgrep -r T storaged-worker > /run/stopped")

    def grows_past_the_lock(self, guest):
        before = self.device_size(2, guest.volume)
        if not guest.n:
            guest.start(2)
        wait_until(lambda: self.device_size(2, guest.volume) > before, "the disk grows", PATIENCE, 1)
        self.run_on(2, f"test -d {LOCK}")

    def test_growth_passes_a_holder_that_has_lost_its_paths(self):
        guest = self.writer(310)
        self.stop_with_the_lock("lvm.alloc.before", 'pvesm alloc ibm 311 "" 8M --format raw')
        with self.without_paths():
            self.run_on(1, "pkill -CONT -F /run/stopped")
            self.grows_past_the_lock(guest)
        self.finish()
        guest.finish()
        self.run_on(2, "vgck ibm; lvs ibm/vm-311-disk-0")

    def test_growth_passes_a_lock_that_was_left_behind(self):
        guest = self.writer(312)
        self.run_on(1, f"mkdir {LOCK}")
        self.addCleanup(self.on, 1, f"rmdir {LOCK}")
        self.grows_past_the_lock(guest)
        guest.finish()

    def test_growth_passes_only_storaged_on_proxmox_ve(self):
        guest, switch = self.writer(313), "/etc/pve/priv/storaged/managed/ibm"
        self.addCleanup(self.restart, 2)
        self.addCleanup(self.on, 2, f"rm /usr/sbin/qm {switch}")
        self.run_on(2, f"install /bin/false /usr/sbin/qm; mkdir -p $(dirname {switch}); touch {switch}")
        self.restart(2)
        self.stop_with_the_lock("lvm.alloc.before", 'pvesm alloc ibm 314 "" 8M --format raw')
        self.grows_past_the_lock(guest)
        self.run_on(1, "pkill -CONT -F /run/stopped")
        self.finish()
        guest.finish()
        guest = self.writer(315)
        self.run_on(1, f"mkdir {LOCK}")
        guest.start(2)
        self.wait_for_problem(2, "THIN_DISK_STUCK", guest.volume)
        self.assertEqual(self.extensions(2, guest), [])
        self.run_on(1, f"rmdir {LOCK}")
        guest.finish()

    def test_a_node_without_paths_stops_only_changes_of_its_own_devices(self):
        volume, mapped, layered = self.alloc(2, 316), self.alloc(2, 317), self.alloc(2, 320)
        self.run_on(2, f"pvesm snapshot add {layered} daily")
        self.run_on(1, f"pvesm activate {layered} --snapname daily")
        self.run_on(1, f"lvchange -ay -K ibm/{mapped[4:]}; udevadm settle")
        with self.without_paths():
            self.wait_for("pvesm status --storage ibm --output-format json | grep unresponsive")
            for command in f"resize {volume} 16M", f"snapshot add {volume} daily", f"free {volume}":
                self.tell("during", f"{command}: {self.timed(2, 'pvesm ' + command):.1f} s")
            for command in f"free {mapped}", f"snapshot remove {layered} daily":
                self.refused(2, "pvesm " + command, "node 'n1' may still have devices")

    def test_the_administrator_learns_of_a_mark_before_a_guest_needs_room(self):
        guest = self.writer(318)
        self.wait_for_problem(2, "THIN_FENCING_MANUAL", "fencing set --mode auto")
        guest.start(2, "-S")
        self.addCleanup(guest.end)
        self.run_on(1, "modprobe softdog")
        self.stop_with_the_lock("lvm.alloc.before", 'pvesm alloc ibm 319 "" 8M --format raw')
        # LVM waits for this second lock of the group, under the mark.
        self.run_on(1, "exec 3> /run/lock/lvm/V_ibm:aux; flock 3; setsid sleep 9999 > /dev/null 2>&1 < /dev/null & echo $! > /run/holder")
        try:
            self.run_on(1, "pkill -CONT -F /run/stopped")
            self.wait_for("grep softdog /etc/pve/priv/storaged/vg-writers/ibm@n1")
            self.wait_for_problem(2, "THIN_DISK_STUCK", "guest " + guest.name, "pvesm fence n1")
        finally:
            self.run_on(1, "pkill -F /run/holder")
        wait_until(lambda: "THIN_DISK" not in self.on(2, "pvesm doctor")[1], "no problem is left", PATIENCE, 2)

    def test_a_guest_is_paused_shortly_before_queueing_ends(self):
        guest = self.filler(320, 1)
        guest.start(1)
        guest.wait_done()
        self.run_on(1, "sed -i 's/no_path_retry .*/no_path_retry 20/' /etc/multipath.conf; multipathd reconfigure")
        self.wait_for("multipathd show maps raw format %Q | sort -u | grep -x '20 chk'")
        for fabric in 2, 3:
            self.fault("path-down", 1, fabric)
        try:
            self.wait_for("multipathd show maps raw format %Q | grep -E '^(19|2[0-9]) sec'")
            self.assertEqual(guest.state(), "running")
            self.wait_for("test $(multipathd show maps raw format %Q | sort -u) = off")
            self.restart(1)
            self.assertEqual(guest.state(), "paused")
            self.wait_for_problem(1, "GUEST_PAUSED", "has no path")
        finally:
            for fabric in 2, 3:
                self.fault("path-up", 1, fabric)
            san.wait_paths(self.lab, 1, 4)
        guest.wait_state("running")
        guest.end()

    def test_a_map_that_is_being_reloaded_is_not_missing(self):
        volume = self.alloc(1, 304)
        self.run_on(1, f"pvesm snapshot add {volume} daily")
        self.on_lun(1, (1, 2), f"pvesm vg extend {san.wwid(2)} --vgname ibm")
        self.run_on(1, f"lvcreate -qy -an -Zn -n vm-305-disk-0 -L 8M ibm {san.device(2)}")
        self.restart(1, "lvm.free.removed=stop@1")
        self.begin(f"pvesm free {volume}")
        self.wait_for("pgrep -r T storaged-worker > /run/stopped")
        self.run_on(1, f"dmsetup suspend --noflush --nolockfs {san.device(2)}; pkill -CONT -F /run/stopped")
        self.wait_for(f"test -s /run/result || ls -l /proc/$(pgrep -P $(cat /run/stopped) || cat /run/stopped)/fd |"
                      f" grep -w $(realpath {san.device(2)})")
        self.run_on(1, f"dmsetup resume {san.device(2)}")
        self.finish()
        self.run_on(2, "pvesm activate ibm:vm-305-disk-0")

    def test_the_cut_off_reaches_a_map_below_a_partition(self):
        self.run_on(1, f"dmsetup create {san.wwid(3)}p1 --uuid part1-mpath-{san.wwid(3)} --table '0 204800 linear {san.device(3)} 2048';"
                       f"vgcreate -q old {san.device(3)}p1; lvcreate -qy -n vm-306-disk-0 -L 8M old; udevadm settle")
        with self.without_paths():
            self.begin("! dd if=/dev/zero of=/dev/old/vm-306-disk-0 bs=4k count=1 oflag=direct")
            san.wait_paths(self.lab, 1, 0)
            self.run_on(1, f"timeout {PATIENCE // 3} /build/storaged-cut-off old")
            self.finish()


if __name__ == "__main__":
    main()
