#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The life of a shared volume group: another lock manager, an outage, an upgrade, more LUNs, and a dead node.

The tests are in the order of their names, on one lab and one volume group.
"""
import re

from tests.lab.labkit import cluster, san
from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL, STOP_DLM, FenceWords

VOLUME = "ibm:vm-100-disk-0"
# As on a real node, lvmlockd is not told which lock manager has the global lock.
BOTH_MANAGERS = STOP_DLM + """modprobe dlm; mountpoint -q /sys/kernel/config || mount -t configfs configfs /sys/kernel/config
printf 'enable_fencing=0\\nprotocol=tcp\\n' > /etc/dlm/dlm.conf; udevadm settle
dlm_controld; until dlm_tool status > /dev/null 2>&1; do sleep 0.2; done
lvmlockd -o 2 -A 1; until lvmlockctl -i > /dev/null 2>&1; do sleep 0.2; done
"""


class Life(FenceWords, LabCase):
    KIND = "li"
    UP = ("--nodes", "3", "--luns", "3", "--size", "512", "--lock", "sanlock", "--storaged")

    def use(self, n):
        self.must(n, f"pvesm activate {VOLUME} && pvesm deactivate {VOLUME}", timeout=180)

    def test_1_from_dlm_to_sanlock(self):
        self.on_each(lambda n: self.must(n, BOTH_MANAGERS, timeout=120), ALL)
        self.create_group("dlm")
        self.assertIn('recheck_wwid "yes"', self.must(3, "multipathd show config local"))
        self.alloc(1, 100)
        self.refused(1, f"pvesm vg add {san.wwid(2)} --vgname other --locking sanlock", "has another lock manager")
        self.must(1, "pvesm vg convert ibm --locking sanlock", timeout=300)
        for n in ALL:
            self.must(n, f"pvresize {san.device(1)}")  # needs the global lock
            self.assertEqual(self.must(n, "ls /sys/kernel/dlm"), "")
        self.use(2)

    def test_2_an_idle_node_joins_again_after_an_outage(self):
        for fabric in 2, 3:
            self.fault("path-down", 2, fabric)
        wait_until(lambda: "lvm_ibm" not in self.must(2, "sanlock client gets"), "sanlock leaves the lockspace", 120, 1)
        self.find_san(2)
        wait_until(lambda: self.state(2)[0] == "active" and "lvm_ibm" in self.must(2, "sanlock client gets"), "it is back by itself", 180, 1)
        self.use(2)

    def test_3_lvmlocks_stops_the_locks_only_at_shutdown(self):
        """The nodes have no systemd, so a function says in which state it is."""
        with open(f"{REPO}/dist/lvmlocks-wait.conf", encoding="utf-8") as f:
            stop = re.findall(r"^ExecStop=/bin/sh -c '(.*)'$", f.read(), re.M)[-1].replace("$$", "$")
        for state, is_joined in ("running", True), ("stopping", False):
            self.must(3, f"systemctl() {{ echo {state}; }}; {stop}", timeout=120)
            self.assertEqual("lvm_ibm" in self.must(3, "sanlock client gets"), is_joined)

    def test_4_a_slow_start_says_so(self):
        self.must(3, "while p=$(pidof lvmlockd); do kill $p; sleep 0.2; done; lvmlockd -g sanlock -o 20", timeout=60)
        self.must(3, "vgchange --lock-start ibm && lvmlockctl --stop-lockspaces --wait 1", timeout=120)  # the last timeout counts for a start
        cluster.restart_storaged(self.lab, 3)
        wait_until(lambda: "are starting" in (self.state(3)[1] or ""), "the reason", 90, 1)
        wait_until(lambda: self.state(3)[0] == "active", "the start goes on in the background", 120, 1)
        self.use(3)

    def test_5_new_luns_get_the_keys_and_the_fence(self):
        self.on_lun(1, ALL, f"pvesm vg extend {san.wwid(2)} --vgname ibm")
        self.assertEqual(len(set(self.keys(san.device(2)))), 3)
        self.fault("power-cut", 3)
        cluster.wait_quorum(self.lab, 1, True, (1, 2))
        self.refused(1, f"pvesm lun resize {san.wwid(1)}", "or fence it")
        self.refused(1, f"pvesm vg extend {san.wwid(3)} --vgname ibm", "or fence it")
        self.must(1, "pvesm fence n3", timeout=240)
        self.on_lun(1, (1, 2), f"pvesm vg extend {san.wwid(3)} --vgname ibm")
        self.assertEqual((len(set(self.keys(san.device(3)))), self.is_reserved(san.device(3))), (2, True))
        self.fault("lun-resize", 3, 768)  # tgtd forgets its reservation
        self.must(1, f"pvesm lun resize {san.wwid(3)} && pvesm vg start ibm", timeout=240)
        self.alloc(2, 101, "1400M")

    def test_6_the_fenced_node_is_active_only_with_its_locks(self):
        self.fault("boot", 3)
        wait_until(lambda: "did not start" in (self.state(3)[1] or ""), "the reason", 180, 1)
        wait_until(lambda: self.on(1, "pvesm unfence n3", timeout=180)[0] == 0, "its reboot is recorded", 120, 1)
        self.use(3)


if __name__ == "__main__":
    main()
