#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Node 3 leaves a cluster with a LUN, an NFS export and a Ceph pool, while guests on both sides write."""
import itertools

from tests.lab.labkit import ceph, cluster, nfs, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import Guest
from tests.lib.lab.lablvm import LvmWords
from tests.lib.lab.labseparate import PATIENCE, SeparateWords

ALL, SHARED = (1, 2, 3), ("ibm", "filer", "kube")
STALLS = """import os, time
longest = 0
while not os.path.exists("/run/stalls.stop"):
    begun = time.monotonic()
    with open("/etc/pve/stalls", "w") as f:
        f.write(str(begun))
    longest = max(longest, time.monotonic() - begun)
    time.sleep(0.2)
print(longest)
"""


class Story(SeparateWords, LvmWords):
    UP = ("--nodes", "3", "--luns", "1", "--size", "512", "--lock", "dlm", "--memory", "768M", "--nfs", "--ceph", "--storaged")

    def begin(self, staying=("ibm",)):
        self.serve_hook()
        cluster.on_all(ALL, self.set_up_node)
        self.on_lun(1, ALL, f"pvesm vg add {san.wwid(1)} --vgname ibm")
        self.must(1, f"pvesm add lvm ibm --vgname ibm --shared 1 && pvesm add rbd kube {self.make_pool('kube')} &&"
                     f"pvesm add nfs filer --server {nfs.ADDRESSES[1]} --export /vm1 --options vers=4.2", timeout=PATIENCE)
        cluster.on_all(ALL, self.wait_shared)
        self.leaving = [Guest(self, 3, 300 + i, storage, storage == "filer") for i, storage in enumerate(SHARED)]
        self.staying = [Guest(self, 2, 200 + i, storage, storage == "filer") for i, storage in enumerate(staying)]
        self.must(3, "mkdir /run/old && cp -r /etc/corosync /etc/pve/priv /var/lib/storaged/node.key /run/old")

    def wait_shared(self, n):
        wait_until(lambda: self.on(n, " && ".join(f"pvesm list {s}" for s in SHARED), timeout=PATIENCE)[0] == 0, f"n{n} has all storages", 300, 1)

    def own_export(self):
        for n in (1, 2):
            self.fault("nfs-deny", 2, n)
        return f"--type nfs --server {nfs.ADDRESSES[2]} --export /vm2 --options vers=4.2"

    def detach(self, target):
        self.separate(f"prepare n3 --storage solo {target}")
        self.separate("move n3")
        self.assertEqual({g.volume().split(":")[0] for g in self.leaving}, {"solo"})
        self.assertNotIn("by hand", self.separate("detach n3"))

    def verify(self):
        print(self.separate("verify n3"))
        proof = {(row["storage"], row["node"]): (row["owner"], row["ok"]) for row in self.pvesm(1, "separate status n3")["proof"]}
        self.assertEqual(proof, {(s, f"n{n}"): ((s == "solo") == (n == 3), 1) for s in (*SHARED, "solo") for n in ALL})
        left = self.must(3, "cat /proc/mounts; dmsetup ls; ls /sys/kernel/dlm; cat /sys/bus/rbd/devices/*/pool /sys/block/sd*/device/wwid; true")
        for trace in ("/mnt/pve/filer", "ibm", "kube", "lvm_global", san.wwid(1)[1:]):
            self.assertNotIn(trace, left)

    def isolate(self):
        self.assertIn("3 of 3 deleted", self.separate("isolate n3 --confirm n3"))
        wait_until(lambda: self.pvesm(3, "separate status n3")["state"] in ("done", "failed"), "n3 has run its steps", PATIENCE, 1)
        self.assertIsNone(self.pvesm(3, "separate status n3").get("error"))
        cluster.wait_quorum(self.lab, 1, True, (1, 2))
        self.assertEqual([{row["storage"] for row in self.pvesm(n, "status")} - {"local"} for n in (1, 3)], [set(SHARED), {"solo"}])
        self.assertEqual([self.must(n, "ls /etc/pve/priv/ceph; true").count(name) for n, name in ((1, "solo"), (3, "kube"))], [0, 0])

    def both_sides_write(self):
        twin = Guest(self, 1, 300, "ibm")
        counts = [guest.stop_and_check() for guest in (*self.leaving, *self.staying, twin)]
        self.tell("after", f"guest 300 ran on both sides; every byte of all disks is right, after {counts} writes")

    def finish(self):
        self.verify()
        self.isolate()
        self.both_sides_write()

    def release(self):
        lun = san.device(1)

        def reserved():
            return ["all registrants" in self.must(1, f"sg_turs -n 16 {lun}; sg_persist -n -r {lun}"),
                    "LUNS_RESERVED" in self.on(1, "pvesm doctor", timeout=PATIENCE)[1], "separate release n3" in self.separate("status n3")]
        self.assertEqual(reserved(), [True] * 3)
        self.refuses("release n3", "--confirm")
        self.separate("release n3 --confirm n3")
        self.assertEqual(reserved(), [False] * 3)
        [left] = [row for row in self.pvesm(1, "fencing list")["nodes"] if row["node"] == "n3"]
        self.assertEqual({row["storage"]: row["fenced"] for row in left["storages"]}, {"filer": 1, "kube": 1})

    def cut_power_at(self, point, words):
        """n1 runs the command, loses its power at that point, and boots again."""
        cluster.restart_storaged(self.lab, 1, faults=f"separate.{point}=stop")
        wait_until(lambda: self.on(1, "pvesm status --node n3")[0] == 0, "n1 reaches n3", 300, 1)
        self.run_until_stopped(words)
        self.fault("power-cut", 1)
        cluster.wait_quorum(self.lab, 2, True, (2, 3))
        self.assertEqual(self.pvesm(2, "separate status n3")["state"], "interrupted")
        self.fault("boot", 1)
        self.set_up_node(1)
        self.wait_shared(1)

    def old_files_are_put_back(self):
        """Returns the longest time that a write to the cluster file system took meanwhile."""
        control = "/etc/storaged/service-control"
        self.must(1, "cat > /run/stalls.py; setsid python3 /run/stalls.py > /run/stalls 2>&1 < /dev/null &", stdin=STALLS.encode())
        wait_until(lambda: self.on(1, "test -e /etc/pve/stalls")[0] == 0, "n1 writes", 120, 0.5)
        self.must(3, f"set -e; cp -r /run/old/priv/storaged /etc/pve/priv; echo x > /etc/pve/stranger; {control} stop clusterfs;"
                     "cp -r /run/old/corosync /etc; cp /run/old/node.key /var/lib/storaged;"
                     f"{control} unmask corosync; {control} start corosync; {control} start clusterfs", timeout=PATIENCE)
        cluster.restart_storaged(self.lab, 3)
        cluster.wait_quorum(self.lab, 3, False, (3,))
        self.assertNotEqual(self.on(3, "pvesm status --node n1", timeout=PATIENCE)[0], 0)
        self.must(3, "/share/node/san-rescan", timeout=PATIENCE)
        write = "for d in /dev/sd?; do dd if=/dev/zero of=$d bs=4096 seek=131071 count=1 oflag=direct 2> /dev/null; echo $?; done"
        self.assertEqual(self.must(3, write).split(), ["1"] * san.PATHS)
        self.assertEqual(cluster.quorum(self.lab, 1), (True, [1, 2]))
        self.must(1, "test ! -e /etc/pve/stranger && touch /run/stalls.stop")
        longest = float(wait_until(lambda: self.must(1, "cat /run/stalls"), "the writer on n1 ends", 120, 0.5))
        self.tell("after", f"n3 came back with its old files and was ignored; the longest write to /etc/pve took {longest:.2f} s")
        return longest


class OntoExport(Story, LabCase):
    KIND = "se"

    # Guarantee: no-lost-write
    def test_onto_an_export(self):
        self.begin()
        self.detach(self.own_export())
        self.finish()
        wait_until(lambda: "fence 3 " not in self.must(1, "dlm_tool status"), "DLM waits for no fence", 120, 1)
        self.old_files_are_put_back()
        self.release()


class OntoPool(Story, LabCase):
    KIND = "sp"

    # Guarantee: no-lost-write
    def test_onto_a_pool_of_the_same_ceph_cluster(self):
        self.begin(staying=SHARED)
        target = f"--type rbd {self.make_pool('solo')}"
        self.refuses(f"prepare n3 --storage solo {target}", "with 'network' in its osd caps")
        ceph.command(self.lab, {"prefix": "auth caps", "entity": "client.solo",
                                "caps": ["mon", "profile rbd", "osd", "profile rbd pool=solo network 10.77.1.3/32"]})
        self.detach(target)
        self.finish()
        self.assertLess(self.old_files_are_put_back(), 4)


class OntoLun(Story, LabCase):
    KIND = "sl"

    # Guarantee: no-lost-write
    def test_onto_a_lun_after_a_power_cut_and_an_abort(self):
        self.begin()
        self.refuses(f"plan n3 --storage solo --type lvm --wwid {san.wwid(1)}", "node 'n1' sees LUN")
        self.refuses(f"plan n3 --storage solo --type lvm --wwid {san.wwid(9)}", "does not see LUN")
        san.add_private_lun(self.lab, 3, 9, 256)
        target = f"--type lvm --wwid {san.wwid(9)}"
        self.separate(f"prepare n3 --storage solo {target}")
        self.separate("move n3")
        self.cut_power_at("release.after", "detach n3")
        self.separate("detach n3", n=2)
        self.separate("abort n3")
        self.assertEqual(tuple(g.volume().split(":")[0] for g in self.leaving), SHARED)
        self.detach(target)
        self.finish()


class AfterDlm(LvmWords, LabCase):
    KIND = "sa"
    UP = ("--nodes", "1", "--luns", "2", "--size", "512", "--lock", "dlm", "--storaged")

    def test_a_node_that_has_left_dlm_makes_groups_without_locks(self):
        self.must(1, "/share/node/service-control stop dlm_controld")
        self.refused(1, f"pvcreate {san.device(1)}", "Global lock failed")
        for words in f"add {san.wwid(1)} --vgname own --locking none", f"extend {san.wwid(2)} --vgname own":
            self.on_lun(1, (1,), f"pvesm vg {words}")
        self.assertEqual(self.must(1, "vgs --nolocking --noheadings -o pv_count own"), "2")


class PowerCuts(Story):
    """Up to the change of corosync.conf, which a lab node would lose with its power. test_separate_crash.py goes on from there.

    Each power cut takes a minute, so they are spread over three labs."""
    EARLY = 6  # steps

    def interrupt(self, point, words):
        self.cut_power_at(point, words)
        # n1 may have died with these locks. OntoLun waits the two minutes until they expire.
        self.must(2, "cd /etc/pve/priv/lock && rm -rf storaged-separate file-storage_cfg")
        self.tell("during", f"n1 lost its power at {point}")

    def interrupt_steps(self, which):
        """Cuts the power after each step in this slice of the plan."""
        self.begin()
        options = f"n3 --storage solo {self.own_export()}"
        arguments = {"prepare": options, "isolate": "n3 --confirm n3"}
        steps = list(itertools.takewhile(lambda step: step["name"] != "vote", self.pvesm(1, f"separate plan {options}")["steps"]))
        self.assertTrue(steps[which])
        for phase, group in itertools.groupby(steps[:which.stop], lambda step: step["phase"]):
            words = f"{phase} {arguments.get(phase, 'n3')}"
            for step in group:
                if step in steps[which]:
                    self.interrupt(step["name"] + ".after", words)
            if phase != "isolate":
                self.separate(words, n=2)

    def abort(self):
        self.separate("abort n3")
        self.assertEqual(tuple(g.volume().split(":")[0] for g in self.leaving), SHARED)
        self.tell("after", f"every byte is right, after {[guest.stop_and_check() for guest in (*self.leaving, *self.staying)]} writes")


class EarlyPowerCuts(PowerCuts, LabCase):
    KIND = "sc"

    def test_power_cut_at_each_early_step_then_abort(self):
        self.interrupt_steps(slice(self.EARLY))
        self.abort()


class LatePowerCuts(PowerCuts, LabCase):
    KIND = "sc"

    def test_power_cut_at_each_late_step_then_abort(self):
        self.interrupt_steps(slice(self.EARLY, None))
        self.abort()


class AbortPowerCuts(PowerCuts, LabCase):
    KIND = "sc"

    def test_power_cut_at_each_step_of_an_abort(self):
        self.interrupt_steps(slice(-1, None))
        for name in ("qdevice", "cut-off", "release", "nodes", "move", "storage"):
            self.interrupt(name + ".undo", "abort n3")
        self.abort()


if __name__ == "__main__":
    main()
