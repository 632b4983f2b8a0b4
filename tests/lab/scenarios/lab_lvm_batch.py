#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Activations that wait at the same time share one command of LVM, and each keeps its own checks and its own result."""
import json
import shutil

from tests.lab.labkit import cluster, node
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labfence import LUN
from tests.lib.lab.labthin import PATIENCE, ThinCase
from tests.lib.releases.release import previous_release

LEASES = "/etc/pve/priv/storaged/leases/ibm"
FIRST = "vm-100-disk-0"
PLAIN = [f"vm-{vmid}-disk-0" for vmid in range(101, 107)]

LIST_JOBS = r"""
import socket
s = socket.socket(socket.AF_UNIX)
s.connect("/run/storaged/api.sock")
s.sendall(b"GET /api2/json/nodes/localhost/workers HTTP/1.0\r\n\r\n")
print(s.makefile().read())
"""
# Counts the calls that tell multipathd a reservation key.
MULTIPATHD = """#!/bin/sh
[ "$1" != setprkey ] || echo >> /run/registrations
exec /usr/sbin/multipathd "$@"
"""
# Makes two commands slow: the worker stops at a fault point after each, and is continued 38 s later.
# One such delay is shorter than an activation's timeout of 70 s, but the two together are longer.
DELAY_TWICE = "for i in 1 2; do until pgrep -r T storaged-worker > /run/stopped; do sleep 0.5; done; sleep 38; pkill -CONT -F /run/stopped; done"


class Batch(ThinCase):
    KIND = "ba"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "none", "--storaged")

    def setUp(self):
        super().setUp()
        if FIRST not in self.lv_sizes():
            self.create(FIRST, *PLAIN)
        self.addCleanup(self.deactivate_all, 1)

    def create(self, *names, options=""):
        self.run_on(1, "; ".join(f"lvcreate -qy -an -Zn -L 4M -n {name} {options} ibm" for name in names))

    def leases(self, n):
        """The volumes that the node holds."""
        text = self.run_on(1, f"for f in {LEASES}/*; do [ ! -e $f ] || {{ tr -d '\\n' < $f; echo; }}; done")
        return sorted(lease["volume"][4:] for lease in map(json.loads, text.splitlines()) if lease["node"] == f"n{n}")

    def deactivate_all(self, n):
        self.run_on(n, "; ".join([*(f"pvesm deactivate ibm:{name}" for name in self.leases(n)), "true"]))
        self.assertEqual(self.active(n), [])

    def start(self, name, command):
        """Runs the command in the background on node 1."""
        script = node.quote(f"{command}; echo $? > /run/{name}.status")
        self.run_on(1, f"rm -f /run/{name}.*; setsid sh -c {script} > /run/{name}.out 2>&1 < /dev/null &")

    def count_commands(self, work):
        """Counts LVM's commands that load tables on node 1 during the work. Each has its own cookie for udev."""
        self.start("events", "echo $$ > /run/events.pid; exec udevadm monitor --kernel --property")
        self.addCleanup(self.on, 1, "pkill -F /run/events.pid")
        wait_until(lambda: "KERNEL" in self.run_on(1, "cat /run/events.out"), "udevadm listens")
        work()
        self.run_on(1, "echo change > /sys/class/mem/null/uevent")
        wait_until(lambda: "DEVNAME=/dev/null" in self.run_on(1, "cat /run/events.out"), "udevadm has printed all events")
        return int(self.run_on(1, "pkill -F /run/events.pid; grep ^DM_COOKIE= /run/events.out | sort -u | wc -l"))

    def activate_together(self, names):
        """
        Activates the volumes on node 1, and returns the errors by volume. They all wait behind the activation of FIRST,
        which waits for LVM's lock of the group.
        """
        def count_waiting():
            return self.must(1, "python3", stdin=LIST_JOBS.encode()).count("running 'activate_volume' on storage")
        # The worker has to know the group's current state. Otherwise its next status would wait for the lock, and time out.
        self.run_on(1, "pvesm list ibm; pvesm list ibm; pvesm status --storage ibm")
        self.start("holder", "flock /run/lock/lvm/V_ibm sh -c 'touch /run/holder.locked; until [ -e /run/holder.end ]; do sleep 0.2; done'")
        try:
            wait_until(lambda: self.on(1, "test -e /run/holder.locked")[0] == 0, "LVM's lock is taken")
            self.start(FIRST, f"pvesm activate ibm:{FIRST}")
            wait_until(lambda: count_waiting() == 1, "the first activation has reached the worker", 30, 0.2)
            for name in names:
                self.start(name, f"pvesm activate ibm:{name}")
            wait_until(lambda: count_waiting() == 1 + len(names), "the other activations wait", 50, 0.2)
        finally:
            self.run_on(1, "touch /run/holder.end")
        files = " ".join(f"/run/{name}.status" for name in (FIRST, *names))
        wait_until(lambda: self.on(1, f"ls {files}")[0] == 0, "all activations have ended", PATIENCE, 0.5)
        return {name: self.run_on(1, f"cat /run/{name}.out") for name in (FIRST, *names) if self.run_on(1, f"cat /run/{name}.status") != "0"}

    def assert_only_active(self, names):
        self.assertEqual(self.active(1), sorted(names))
        self.assertEqual(self.leases(1), sorted(name for name in names if not name.startswith("snap_")))
        self.run_on(1, "; ".join(f"dd if=/dev/ibm/{name} of=/dev/null bs=4k count=1 iflag=direct status=none" for name in names))

    def test_1_waiting_volumes_and_their_snapshots_share_one_command(self):
        volume = self.alloc(1, 110, "64M")
        self.run_on(1, f"pvesm activate {volume}; qemu-io -c 'write -P 7 0 64k' /dev/ibm/{volume[4:]}; pvesm deactivate {volume};"
                       f"pvesm snapshot add {volume} one; pvesm snapshot add {volume} two")
        layers = [volume[4:], "snap_vm-110-disk-0_one.qcow2", "snap_vm-110-disk-0_two.qcow2"]
        self.assertEqual(self.count_commands(lambda: self.run_on(1, f"pvesm activate {volume}")), 1)
        self.assert_only_active(layers)
        self.deactivate_all(1)
        self.assertEqual(self.count_commands(lambda: self.assertEqual(self.activate_together([*PLAIN, volume[4:]]), {})), 2)
        self.assert_only_active([FIRST, *PLAIN, *layers])
        self.run_on(1, f"qemu-io -r -c 'read -P 7 0 64k' /dev/ibm/{volume[4:]}")

    def test_2_a_refused_volume_keeps_no_device_and_fails_no_other(self):
        """The batch activates the clone, because only the clone's own call misses its template."""
        missing, clone = "vm-120-disk-0", "vm-121-disk-0"
        self.create(clone, options="--addtag storaged-clone-of/base-9-disk-0.qcow2")
        errors = self.activate_together([missing, PLAIN[0], clone, PLAIN[1]])
        self.assertEqual(sorted(errors), [missing, clone])
        self.assertIn(f"{missing} does not exist", errors[missing])
        self.assertIn("base-9-disk-0.qcow2 does not exist", errors[clone])
        self.assert_only_active([FIRST, *PLAIN[:2]])

    def test_3_a_volume_on_which_lvm_fails_fails_no_other(self):
        allowed = ",".join(f'"ibm/{name}"' for name in (FIRST, PLAIN[0], PLAIN[2]))
        self.addCleanup(self.run_on, 1, "sed -i /volume_list/d /etc/lvm/lvmlocal.conf")
        self.run_on(1, f"echo 'activation {{ volume_list = [{allowed}] }}' >> /etc/lvm/lvmlocal.conf")
        self.assertEqual(list(self.activate_together(PLAIN[:3])), [PLAIN[1]])
        self.assert_only_active([FIRST, PLAIN[0], PLAIN[2]])

    def test_4_the_worker_dies_in_a_batch(self):
        self.restart(1, "lvm.batch.activated=kill")
        self.assertEqual(self.activate_together(PLAIN[:3]), {})
        self.assertIn("activating volumes one by one", self.run_on(1, "tail -20 /run/storaged.log"))
        self.assert_only_active([FIRST, *PLAIN[:3]])

    def test_4_each_command_of_a_large_batch_has_its_own_timeout(self):
        names = [f"vm-{vmid}-disk-0" for vmid in range(200, 250)]  # one command takes 48
        self.create(*names)
        self.restart(1, "lvm.batch.command=stop")
        self.start("delay", DELAY_TWICE)
        self.assertEqual(self.activate_together(names), {})
        self.assertEqual(self.run_on(1, "cat /run/delay.status"), "0")
        self.assert_only_active([FIRST, *names])

    def test_5_a_node_of_the_previous_release_respects_the_batch_and_is_respected(self):
        shutil.copytree(previous_release("plugins/lvm.so"), f"{self.lab.share}/old", ignore=shutil.ignore_patterns("obj", "*.a", "tests"))
        self.run_on(2, "f=/run/storaged.pid; kill $(cat $f); pidwait -F $f || true;"
                       "setsid /share/old/storaged --node n2 >> /run/storaged.log 2>&1 < /dev/null & echo $! > $f")
        self.addCleanup(cluster.restart_storaged, self.lab, 2)
        self.addCleanup(self.deactivate_all, 2)
        wait_until(lambda: self.on(1, f"pvesm activate ibm:{PLAIN[0]} --node n2")[0] == 0, "the old node has a volume", 90, 1)
        self.refused(1, f"pvesm activate ibm:{PLAIN[0]}", "'n2'")
        self.assertEqual(self.activate_together(PLAIN[1:4]), {})
        self.assert_only_active([FIRST, *PLAIN[1:4]])
        self.refused(2, f"pvesm activate ibm:{PLAIN[2]}", "'n1'")

    def test_6_beside_a_fenced_node_a_map_makes_a_node_register_its_key_but_a_volume_does_not(self):
        def count():
            return int(self.run_on(1, "wc -l < /run/registrations"))
        self.must(1, ": > /run/registrations; f=/usr/local/sbin/multipathd; cat > $f; chmod +x $f", stdin=MULTIPATHD.encode())
        node.power_cut(self.lab, 3)
        cluster.wait_quorum(self.lab, 1, True, [1, 2])
        self.run_on(1, "pvesm fence n3")
        wait_until(lambda: self.on(1, "find /run/registrations -newermt '-5 seconds' | grep .")[0] != 0, "the registrations end", PATIENCE, 1)
        before = count()
        for name in PLAIN:
            self.run_on(1, f"pvesm activate ibm:{name}")
        self.assertEqual(count(), before)
        self.run_on(1, f"echo change > /sys/block/$(basename $(realpath {LUN}))/uevent")
        wait_until(lambda: count() > before, "a registration after the map has changed", 60, 0.5)


if __name__ == "__main__":
    main()
