#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""storaged-guard in its unit, with systemd's store of descriptors and the kernel's softdog. The test takes storaged's part."""
import shutil
import time

from tests.lib.base.harness import BUILD, REPO, main, wait_until
from tests.lib.lab.labcase import LabCase

W = 15
SET_UP = """set -e
install /share/storaged-guard /usr/sbin
sed s,@sbindir@,/usr/sbin, /share/storaged-guard.service > /etc/systemd/system/storaged-guard.service
echo 'totem {;version: 2;cluster_name: lab;};quorum {;provider: corosync_votequorum;};'\
'nodelist {;node {;name: n1;nodeid: 1;ring0_addr: 10.77.1.1;};}' |
    tr ';' '\\n' > /etc/corosync/corosync.conf
modprobe softdog nowayout=0
systemctl daemon-reload
systemctl start corosync storaged-guard
systemd-run --unit web sh -c 'while echo >> /run/count; do sleep 0.2; done'
"""
JOIN = f"""
while call("arm", device="/dev/watchdog1", timeout={W}): time.sleep(0.1)
while call("resume", asked=now()): time.sleep(0.1)
assert not call("name", guest={{"id": "web", "cgroup": "/system.slice/web.service"}})
"""


class Guard(LabCase):
    KIND = "gu"
    UP = ("--nodes", "1", "--luns", "0", "--systemd", "full")

    def ask(self, script):
        self.must(1, "cd /share && python3 -B", stdin=f"from guardcall import *\n{script}".encode())

    def stays_up(self, seconds):
        end = time.monotonic() + seconds
        wait_until(lambda: time.monotonic() > end or not self.lab.is_running("node1"), "the time passes", 2 * seconds, 0.1)
        return self.lab.is_running("node1")

    def is_counting(self):
        return len(set(self.must(1, "wc -l < /run/count; sleep 2; wc -l < /run/count").split())) == 2

    def test_1_starts_in_its_unit(self):
        for path in (f"{BUILD}/storaged-guard", f"{REPO}/dist/storaged-guard.service", f"{REPO}/tests/lib/ha/guardcall.py"):
            shutil.copy(path, self.lab.share)
        self.must(1, SET_UP, timeout=120)
        self.ask(JOIN + 'assert not call("set-fenceable", fenceable=1)')
        said = self.must(1, "p=$(systemctl show -P MainPID storaged-guard); chrt -p $p; grep -E 'VmLck|VmRSS' /proc/$p/status")
        self.tell("before", " ".join(said.split()))
        self.assertRegex(said, r"SCHED_RR(.|\n)*VmLck:\s+[1-9]")

    def test_2_restart_keeps_the_watchdog(self):
        self.must(1, "systemctl restart storaged-guard")
        self.assertEqual(self.must(1, "systemctl show -P NFileDescriptorStore storaged-guard"), "1")
        self.assertTrue(self.stays_up(W + 3))
        self.assertTrue(self.is_counting())

    def test_3_pause_instead_of_a_reset(self):
        self.must(1, "pkill -STOP -x corosync")
        self.assertTrue(self.stays_up(W + 5))
        self.assertFalse(self.is_counting())
        self.must(1, "pkill -CONT -x corosync")
        self.assertFalse(self.is_counting())
        self.ask(JOIN)
        self.assertTrue(self.is_counting())

    def test_4_disarmed(self):
        self.ask('assert not call("arm", timeout=0)')
        self.must(1, "systemctl stop storaged-guard")
        self.assertTrue(self.stays_up(W + 3))
        self.must(1, "systemctl start storaged-guard")

    def test_5_disarmed_after_a_stop_and_start_without_a_pulse(self):
        self.ask(JOIN + 'assert not call("set-fenceable", fenceable=0)')
        # After 2 s the last pulse is older than HA_QUORUM_CHECK_AGE_MAX_USEC, so the new guard does not open the watchdog to feed it.
        self.must(1, "pkill -STOP -x corosync; systemctl stop storaged-guard; sleep 2; systemctl start storaged-guard")
        self.assertEqual(self.must(1, "systemctl show -P NFileDescriptorStore storaged-guard"), "0")
        self.ask('assert not call("arm", timeout=0)')
        self.must(1, "pkill -CONT -x corosync")
        self.assertTrue(self.stays_up(W + 3))

    # Guarantee: one-writer
    def test_6_crash_loop_does_not_delay_the_reset(self):
        self.ask(JOIN + 'assert not call("set-fenceable", fenceable=0)')
        self.must(1, "systemd-run sh -c 'while sleep 2; do pkill -KILL -x storaged-guard; done'")

        def restarts():
            return int(self.must(1, "systemctl show -P NRestarts storaged-guard"))

        before = restarts()
        wait_until(lambda: restarts() >= before + 2, "the guard crashes and restarts in a loop", 30, 0.5)
        self.must(1, "pkill -STOP -x corosync")
        begun = time.monotonic()
        self.assertFalse(self.stays_up(W + 2))
        self.tell("after", f"reset after {time.monotonic() - begun:.1f} s")


if __name__ == "__main__":
    main()
