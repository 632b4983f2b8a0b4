#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm top` on one node shows a slow LUN of another, and a slow path raises its alarm."""
import json
import time

from tests.lab.labkit import net, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import GUEST, PATIENCE

THIN = "ibm:vm-100-disk-0.qcow2"
IDLE_QEMU = "qemu-system-x86_64 -M pc -m 16 -accel tcg,tb-size=8 -nodefaults -display none -daemonize"
READER = """import mmap, os, sys, time
fd, block = os.open(sys.argv[1], os.O_RDONLY | os.O_DIRECT), mmap.mmap(-1, 4096)
while os.preadv(fd, [block], 0):
    time.sleep(0.05)
"""


class Top(LabCase):
    KIND = "tp"
    UP = ("--nodes", "2", "--luns", "2", "--size", "256", "--lock", "none", "--cluster", "--storaged")

    def setUp(self):
        for n, other in (1, "n2"), (2, "n1"):
            wait_until(lambda: self.on(n, f"pvesm status --node {other}")[0] == 0, f"node {n} reaches {other}", 120, 1)

    def run_on(self, n, script):
        return self.must(n, "set -e; " + script, timeout=PATIENCE)

    def wait_for(self, what, condition):
        answer = {}

        def is_there():
            answer.update(json.loads(self.run_on(1, "pvesm top --output-format json")))
            return condition(answer)
        try:
            wait_until(is_there, what, 300, 2)
        except AssertionError as e:
            raise AssertionError(f"{e}; it is {answer}") from None
        return answer

    def show(self, when, words=""):
        self.wait_for("all nodes answer", lambda top: all(node["state"] == "ok" for node in top["nodes"]))
        self.tell(when, f"pvesm top {words}\n" + self.run_on(1, f"pvesm top {words} --human 2>&1"))

    def start_qemu(self, name, options):
        self.run_on(2, f"{IDLE_QEMU} -name {name} -pidfile /run/{name}.pid -qmp unix:/run/{name}.qmp,server=on,wait=off {options}")
        self.addCleanup(self.run_on, 2, f"kill $(cat /run/{name}.pid)")

    def keep_reading(self, device):
        pid = self.run_on(2, f"python3 -c '{READER}' {device} > /dev/null 2>&1 < /dev/null & echo $!")
        self.addCleanup(self.run_on, 2, f"kill {pid}")

    def delay(self, portals, msec):
        """Delays what node 2 sends to these ports of the array. The fault lun-slow acts above the LUN's counters."""
        script = "modprobe -a sch_prio sch_netem cls_u32"
        for device in "vec2", "vec3":
            script += f"; tc qdisc del dev {device} root 2> /dev/null || true; tc qdisc add dev {device} root handle 1: prio bands 4"
            script += f"; tc qdisc add dev {device} parent 1:4 netem delay {msec}ms"
            script += "".join(f"; tc filter add dev {device} parent 1: protocol ip u32 match ip dst {portal} flowid 1:4" for portal in portals)
        self.run_on(2, script)

    def test_1_a_slow_lun(self):
        def slower_than(seconds):
            return lambda top: all(top[table] and top[table][0].get("latency", 0) > seconds for table in ("disks", "luns", "paths"))

        self.run_on(2, f"pvesm vg add {san.wwid(1)} --vgname ibm; pvesm add lvm ibm --vgname ibm --thin 1 --thin-step 16;"
                       f"pvesm alloc ibm 100 {THIN[4:]} 32M; pvesm activate {THIN};"
                       "pvesm alloc ibm 101 vm-101-disk-0 8M --format raw; pvesm activate ibm:vm-101-disk-0;"
                       "mkdir -p /etc/pve/nodes/n2/qemu-server; cd /etc/pve/nodes/n2/qemu-server;"
                       f"echo virtio0: {THIN} > 100.conf; echo virtio0: ibm:vm-101-disk-0 > 101.conf; cd /;"
                       f"GUEST_PACED=1 GUEST_BUS=virtio {GUEST} start db /dev/ibm/vm-101-disk-0; {GUEST} writes db")
        self.addCleanup(self.run_on, 2, f"{GUEST} end db")
        self.wait_for("the guest writes quickly", lambda top: any(row.get("write_latency", 1) < 0.05 for row in top["disks"]))
        self.show("before", "luns")
        self.addCleanup(self.delay, [], 0)
        self.delay(net.PORTALS, 100)
        top = self.wait_for("the LUN is slow", slower_than(0.05))
        self.show("during")
        self.assertEqual([top["luns"][0][key] for key in ("node", "wwid", "storages")], ["n2", san.wwid(1), ["ibm"]])
        self.assertEqual([top["disks"][0][key] for key in ("guest", "disk", "volid")], ["101", "virtio0", "ibm:vm-101-disk-0"])
        self.wait_for("node 1 has noticed the group that node 2 created",
                      lambda top: [row["node"] for row in top["luns"] if row["storages"] == ["ibm"]] == ["n2", "n1"])
        self.delay([], 0)
        self.wait_for("the LUN is fast again", lambda top: top["luns"] and top["luns"][0].get("latency", 1) < 0.05)

        with self.subTest("reads from a snapshot's layer count for the disk"):
            self.start_qemu("web", f"-drive if=virtio,id=drive-virtio0,format=qcow2,cache=none,file=/dev/ibm/{THIN[4:]}")
            self.run_on(2, "pvesm guest snapshot add 100 monday")
            self.keep_reading("/dev/ibm/snap_vm-100-disk-0_monday.qcow2")
            self.wait_for("the reads show", lambda top: [row.get("read_iops", 0) > 5 for row in top["disks"] if row["guest"] == "100"] == [True])
            self.show("after", "disks")

    def test_2_a_slow_path(self):
        def alarms():
            return [row for row in json.loads(self.run_on(1, "pvesm alarm list --output-format json")) if row["code"] == "path-slow"]

        self.run_on(1, "pvesm monitor set --delay 0")
        self.keep_reading(san.device(2))
        self.addCleanup(self.delay, [], 0)
        self.delay(["10.77.3.202"], 150)
        begin = time.monotonic()
        found = wait_until(alarms, "the alarm is raised", 420, 10)
        self.tell("during", f"after {time.monotonic() - begin:.0f} s: {found[0]['summary']}")
        self.assertEqual([row["id"] for row in found], ["path-slow:n2:10.77.3.2-10.77.3.202:3260"])
        self.assertGreater(time.monotonic() - begin, 110)
        self.show("during", "paths --node n2")


if __name__ == "__main__":
    main()
