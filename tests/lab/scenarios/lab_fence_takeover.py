#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A takeover with --force from a node that has only lost the cluster's network, with default settings."""
from tests.lab.labkit import cluster
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL, FenceWords


class Takeover(FenceWords, LabCase):
    KIND = "ft"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "none", "--cluster", "--storaged")

    def start_guest(self, name, volume):
        self.must(3, f"pvesm activate {volume} && qemu-system-x86_64 -M pc -accel tcg,tb-size=16 -m 16 -nodefaults -display none -S -name {name}"
                     f" -drive if=virtio,id=disk,format=raw,cache=none,file=$(pvesm path {volume})"
                     f" -qmp unix:/run/{name}.qmp,server=on,wait=off -pidfile /run/{name}.pid -daemonize", timeout=180)

    def test_the_node_is_fenced_first_and_unfenced_when_it_has_ended_its_old_guest(self):
        self.create_group("none")
        cluster.restart_storaged(self.lab, 1, "--gone-after 5", "cutoff.noted=stop@1")
        cluster.restart_storaged(self.lab, 2, "--gone-after 5")
        taken, kept, second = self.alloc(3, 100), self.alloc(3, 101), self.alloc(3, 102)
        self.must(3, f"pvesm activate {second} && pvesm add dir nas --path /run/nas --content images --shared 1 --force")
        self.start_guest("taken", taken)
        self.start_guest("kept", kept)
        self.fault("path-down", 3, 1)
        cluster.wait_quorum(self.lab, 1, True, (1, 2))
        self.must(1, f"setsid sh -c 'until pvesm activate {taken} --force; do sleep 2; done; touch /run/taken' > /dev/null 2>&1 < /dev/null &")
        wait_until(lambda: self.on(2, "grep 'not finished' /etc/pve/priv/storaged/fencing/state.json")[0] == 0, "the fence begins", 180, 1)
        self.assertEqual(self.on(2, f"timeout 15 pvesm activate {second} --force")[0], 124, "a second takeover waits for the fence")
        self.must(1, "pkill -CONT -F /run/storaged.pid; until test -e /run/taken; do sleep 1; done", timeout=180)
        self.assertEqual([self.writable_paths(n) for n in ALL], [4, 4, 0])
        wait_until(lambda: "node-fenced" in self.must(2, "pvesm alarm list"), "the alarm", 30, 1)

        self.must(3, "sleep 600 < /dev/ibm/vm-100-disk-0 > /dev/null 2>&1 & echo $! > /run/reader.pid")
        self.fault("path-up", 3, 1)
        wait_until(lambda: self.on(3, "pgrep -f 'name [t]aken'")[0] != 0, "n3 ends its old instance", 180, 1)
        wait_until(lambda: "this node is fenced" in self.on(3, "pvesm status 2>&1")[1], "n3 shows the fence", 60, 1)
        self.assertEqual(self.writable_paths(3), 0)
        self.must(3, "pvesm alloc nas 103 '' 1M && pvesm activate nas:103/vm-103-disk-0.raw")  # the fence is limited to ibm
        self.must(3, "pkill -F /run/reader.pid")
        wait_until(lambda: self.fencing()["n3"]["state"] == "unfenced", "n3 is unfenced", 180, 2)
        self.assertEqual(self.writable_paths(3), 4)
        self.must(3, "pgrep -F /run/kept.pid && test ! -e /dev/ibm/vm-100-disk-0")
        wait_until(lambda: self.state(3)[0] == "active", "n3 uses the storage again", 120, 2)


if __name__ == "__main__":
    main()
