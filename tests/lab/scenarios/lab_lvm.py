#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The story of a shared LUN, with DLM: a volume group is made on it from one node, volumes are made from three, each is active
on one node only, what is left of it elsewhere goes away, a running guest moves live with its volume, and a holder that loses its power
loses its volume.

The tests are in the order of their names, on one lab and one volume group.
"""
import json
import os
import re
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from tests.lab.labkit import cluster, san
from tests.lib.base.harness import main, wait_until
from tests.lib.kernel.locklog import LockLog
from tests.lib.lab.labcase import LabCase, scaled
from tests.lib.lab.lablvm import LvmWords
from tests.lib.lab.labmigrate import Moves
from tests.lib.lab.laboracle import Oracle, finds

NODES = (1, 2, 3)
WWID = os.path.basename(san.device(1))
OTHER = os.path.basename(san.device(2))
MIB = 1 << 20
SETUPS = "/cluster/lun-setups"


class Lvm(LvmWords, Moves, LabCase):
    KIND = "lv"
    UP = ("--nodes", "3", "--luns", "2", "--size", "512", "--lock", "dlm", "--storaged")

    # --- words
    def rows(self, n):
        return {row["volid"]: row for row in json.loads(self.must(n, "pvesm list ibm --output-format json", timeout=60))}

    def on_each(self, fn, nodes=NODES):
        return super().on_each(fn, nodes)

    def api(self, n, method, path, **params):
        """The data of a call on that node; of a task, its last status."""
        return json.loads(self.must(n, f"python3 - {method} {path} '{urllib.parse.urlencode(params)}'", stdin=_API.encode(), timeout=300))

    def set_up_lun(self, n, **more):
        """Again if the busy machine has lost a path for a moment, or udev has the LUN open."""
        def attempt():
            answer = self.api(n, "POST", SETUPS, wwid=OTHER, vgname="new", **more)
            return None if re.search("of 4 paths|has it open|can't be checked", json.dumps(answer)) else answer
        return wait_until(attempt, "a setup with all paths", 300, 0.5)

    # --- the story
    def test_0_a_lun_becomes_a_storage_in_one_task(self):
        verdict = wait_until(lambda: (v := self.set_up_lun(3, **{"dry-run": 1}))["ok"] and v, "a dry run that all nodes pass", 120, 0.5)
        self.assertEqual((verdict["locking"], [row["n_active"] for row in verdict["nodes"]]), ("dlm", [4, 4, 4]))
        status = self.set_up_lun(1)
        self.assertEqual((status["exitstatus"], {step["state"] for step in status["steps"]}), ("OK", {"done"}))
        trial = self.api(2, "POST", "/storage", type="lvm", vgname="new", shared=1, **{"dry-run": 1})
        self.assertEqual([(row["ok"], row.get("identity")) for row in trial["nodes"]], [(1, "same")] * 3, trial)
        self.must(2, "pvesm list new && pvesm remove new && pvesm vg remove new", timeout=300)

    def test_0_b_a_setup_that_fails_is_undone_or_resumed_on_another_node(self):
        cluster.restart_storaged(self.lab, 3, faults="lun.setup.locks=error:5")  # only setups pass that place
        failed = self.set_up_lun(3)
        self.assertEqual([step["state"] for step in failed["steps"]], ["done", "done", "failed", "waiting"], failed)
        self.assertEqual([row["made"] for row in self.api(2, "GET", SETUPS)], [[{"type": "vg", "id": "new"}]])
        self.assertEqual(self.api(2, "DELETE", SETUPS + "/new")["exitstatus"], "OK")
        self.assertEqual(self.must(2, f"blkid -p {san.device(2)} || true"), "")
        self.assertIn("locks", self.set_up_lun(3)["exitstatus"])
        self.must(3, "lvcreate -qq -y -an -Zn -Wn -L 4M -n vm-100-disk-0 new", timeout=120)
        self.assertIn("has 1 volumes", self.api(3, "DELETE", SETUPS + "/new")["exitstatus"])
        self.assertEqual(self.api(1, "POST", SETUPS + "/new")["exitstatus"], "OK")
        self.assertEqual(self.api(1, "GET", SETUPS), [])
        self.must(2, "pvesm free new:vm-100-disk-0 && pvesm remove new && pvesm vg remove new", timeout=300)

    def check_summary_of_a_pulled_cable(self, pulled):
        """Node 2 has lost a fabric, at that time of its own clock."""
        def cell():
            return next(row for row in self.api(1, "GET", "/cluster/luns", summary=1)["luns"] if row["wwid"] == WWID)["nodes"]["n2"]
        lost = wait_until(lambda: len(paths := cell().get("lost", ())) == 2 and paths, "two lost paths in the summary", 120, 0.5)
        self.assertLess(abs(lost[0]["since"] - pulled), 600)

        def dead_links():
            return {(row["node"], link["portal"]) for row in self.api(1, "GET", "/cluster/ports") for link in row["links"] if link["n_active"] == 0}
        wait_until(lambda: dead_links() == {("n2", path["portal"]) for path in lost}, "the links of those paths to be down", 120, 0.5)
        self.tell("before", f"node 2 has lost {[path['portal'] for path in lost]}, {lost[0]['since'] - pulled} s after the cable was pulled")

    def test_1_a_volume_group_is_made_after_all_nodes_were_asked(self):
        create = f"pvesm vg add {WWID} --vgname ibm --locking dlm"
        pulled = int(self.must(2, "date +%s"))
        self.fault("path-down", 2, 2)
        self.addCleanup(self.fault, "path-up", 2, 2)
        san.wait_paths(self.lab, 2, 2, [1])
        self.check_summary_of_a_pulled_cable(pulled)
        self.tell("before", self.refused(1, create, "node n2", "2 of 4 paths").splitlines()[-1][:150])
        self.fault("path-up", 2, 2)
        self.all_paths(NODES)
        self.must(2, f"setsid sleep 1000 < {san.device(1)} > /dev/null 2>&1 & echo $! > /run/opener.pid")
        self.refused(1, create, "node n2", "has it open")
        self.must(2, "kill $(cat /run/opener.pid)")
        self.must(3, f"mkswap -q {san.device(1)} 2> /dev/null; sync")
        self.refused(1, create, "swap", "--wipe-signature")
        self.refused(1, f"{create} --force 1 --wipe-signature ext4", "swap")
        self.refused(1, f"{create} --wipe-signature swap", "--force")
        self.assertEqual([self.on(n, "vgs ibm")[0] for n in NODES], [5, 5, 5])
        yard = self.yard()
        type(self).seconds = self.on_lun(1, NODES, f"{create} --force 1 --wipe-signature swap")
        type(self).allowance = yard.allows(20)
        self.tell("during", f"vg add on three nodes took {self.seconds:.1f} s")
        for n in NODES:
            self.assertEqual(self.must(n, "vgs --noheadings -o vg_lock_type,vg_autoactivation ibm"), "dlm")
            self.must(n, "test -d /sys/kernel/dlm/lvm_ibm")
        self.refused(2, f"pvesm vg add {OTHER} --vgname ibm --locking dlm", "exists already")
        self.refused(2, create.replace("ibm", "other"), "ibm")

    def test_1_b_commands_of_lvm_take_as_long(self):
        bare = self.timed(1, f"vgcreate -q --shared --metadatasize 16m bare {san.device(2)}") + sum(self.timed(n, "vgchange --lock-start bare") for n in NODES)
        for n in (2, 3):
            self.must(n, "vgchange --lock-stop bare", timeout=60)
        self.must(1, f"vgremove -q bare; pvremove -q {san.device(2)}", timeout=60)
        self.tell("during", f"vg add took {self.seconds:.1f} s, vgcreate and lock-start on three nodes {bare:.1f} s: {self.seconds - bare:+.1f} s")
        self.assertLess(self.seconds, bare + self.allowance)  # 2 s are promised

    def convert_during_a_start(self, volume):
        """Node 1 activates it just after node 3 has found the group unused."""
        cluster.restart_storaged(self.lab, 3, faults="vg.unused=stop@1")
        wait_until(lambda: "error" not in self.must(3, "pvesm vg show two --output-format json", timeout=120), "n3 reaches all", 120, 1)
        with ThreadPoolExecutor() as pool:
            conversion = pool.submit(self.must, 3, "pvesm vg convert two --locking dlm", timeout=400)
            wait_until(lambda: self.must(3, "ps -o state= -p $(cat /run/storaged.pid)") == "T", "the check has passed", 120, 0.5)
            start = pool.submit(self.must, 1, f"pvesm activate {volume}", timeout=240)
            wait_until(lambda: start.done() or any(row["waiting"] for row in self.api(1, "GET", "/nodes/n1/locks")), "the start has come", 120, 0.5)
            self.must(3, "kill -CONT $(cat /run/storaged.pid)")
            conversion.result()
            start.result()

    def test_1_c_a_group_without_locks_becomes_shared(self):
        """As Proxmox VE makes them: leases alone stand between two nodes; then LVM's locks do."""
        self.must(1, f"pvesm vg add {OTHER} --vgname two --locking none && pvesm add lvm two --vgname two --shared 1", timeout=240)
        self.assertNotIn("VG_NOT_SHARED", self.must(2, "pvesm health two || true", timeout=60))
        volume = re.search(r"'(\S+)'", self.must(1, "pvesm alloc two 100 '' 4M", timeout=120)).group(1)
        self.must(1, f"pvesm activate {volume}", timeout=60)
        self.refused(2, f"pvesm activate {volume}", "n1")
        self.refused(1, "pvesm vg convert two --locking dlm", "is active on node n1")
        self.must(1, f"pvesm deactivate {volume}", timeout=60)
        self.convert_during_a_start(volume)
        for n in NODES:
            self.must(n, "test -d /sys/kernel/dlm/lvm_two")
        self.assertEqual(self.on(2, f"lvchange -aey -K two/{volume.split(':')[1]}", timeout=60)[0], 5, "LVM itself, now")
        self.assertIn("VG_LOCK_MANAGER", self.must(2, "pvesm health two || true", timeout=60))
        self.must(1, f"pvesm deactivate {volume} && pvesm free {volume} && pvesm remove two && pvesm vg remove two", timeout=240)
        self.tell("during", "a group without locks: leases kept node 2 out; after vg convert LVM itself refuses")

    def test_2_the_storage_is_added_and_volumes_come_from_three_nodes(self):
        self.refused(1, "pvesm add lvm nosuch --vgname nosuch --shared 1", "nosuch")
        self.must(1, "pvesm add multipath san")
        self.refused(1, f"pvesm add lvm ibm --vgname ibm --base san:{OTHER} --shared 1", f"is on {WWID}, not on LUN {OTHER}")
        self.must(1, f"pvesm add lvm ibm --vgname ibm --base san:{WWID} --shared 1", timeout=60)
        for n in NODES:
            wait_until(lambda n=n: "ibm" in self.must(n, "pvesm status"), f"storage on node {n}", 30, 0.2)
        per_node = 4
        begun = time.monotonic()
        made = self.on_each(lambda n: [self.alloc(n, 100, "4M") for _ in range(per_node)])
        names = sorted(sum(made, []))
        self.tell("during", f"{len(names)} allocs from three nodes at once in {time.monotonic() - begun:.1f} s")
        self.assertEqual(names, sorted(f"ibm:vm-100-disk-{i}" for i in range(3 * per_node)))
        for n in NODES:
            self.assertEqual(sorted(self.rows(n)), names)
            self.assertEqual(self.active(n), [])
        self.on_each(lambda n: [self.free(n, v) for v in made[n - 1]])
        self.assertEqual(self.rows(1), {})

    # Guarantee: one-writer
    def test_2_z_lvm_by_hand_on_another_node(self):
        """Two writers that have no lock of storaged's in common: only LVM's own stands between them."""
        count = min(max(scaled(50), 10), 25)
        begin = LockLog(self.must(1, "lvmlockctl --dump")).last()
        commands = {1: "pvesm alloc ibm 110 vm-110-disk-$i 4M", 2: "lvcreate -qq -y -an -Zn -Wn -L 4M -n hand-$i ibm"}
        self.on_each(lambda n: self.must(n, f"for i in $(seq {count}); do {commands[n]} > /run/made 2>&1 || {{ cat /run/made >&2; exit 1; }}; done",
                                         timeout=600), (1, 2))
        names = self.must(3, "lvs --noheadings -o lv_name ibm", timeout=60).split()
        self.assertEqual(sorted(names), sorted(f"{stem}-{i}" for stem in ("hand", "vm-110-disk") for i in range(1, count + 1)))
        modes, bare = LockLog(self.must(1, "lvmlockctl --dump")).taken("ibm", begin)
        self.assertEqual(bare, [])
        self.assertGreaterEqual(modes.count("ex"), count)
        self.must(2, "lvremove -qq -y ibm", timeout=300)
        self.tell("during", f"{count} allocs on node 1 beside {count} lvcreate by hand on node 2: all {len(names)} volumes are there")

    # Guarantee: one-writer
    def test_3_a_second_node_is_refused_and_told_who_has_it(self):
        with self.global_lock(3, asks=1):  # commands that name their group take none but its own lock
            self.a_second_node_is_refused()
        self.tell("during", "all of it while node 3 had LVM's global lock")

    def a_second_node_is_refused(self):
        volume = self.alloc(1, 101)
        self.addCleanup(self.free, 1, volume)
        self.must(1, f"pvesm activate {volume}")
        self.addCleanup(self.must, 1, f"pvesm deactivate {volume}")
        self.tell("before", f"{volume} is active on node 1")
        self.tell("during", self.refused(2, f"pvesm activate {volume}", "n1").splitlines()[-1][:150])
        name = volume.split(":")[1]
        self.must(1, f"pvesm activate {volume} --mode read-only")  # the holder stays the only one
        for how in ("-aey", "-asy"):
            self.assertEqual(self.on(3, f"lvchange {how} ibm/{name}")[0], 5, f"LVM itself, {how}")
        self.assertEqual(self.active(2) + self.active(3), [])
        self.refused(2, f"pvesm free {volume} --node n2", "n1")  # without --node, the command runs on n1
        self.assertIn("n1", self.must(3, f"pvesm holders {volume}"))

    # Guarantee: true-copies
    def test_4_stale_devices_on_other_nodes_are_removed(self):
        volume = self.alloc(1, 102)
        name = volume.split(":")[1]
        dm = "ibm-" + name.replace("-", "--")

        def leave_behind(n):
            """A device of the volume that its node never took away, as after an activation by hand."""
            uuid, table = self.must(1, f"pvesm activate {volume}; dmsetup info -c --noheadings -o uuid {dm}; dmsetup table {dm}; pvesm deactivate {volume}").split("\n")[-2:]
            table = re.sub(r"\d+:\d+", san.device(1), table)
            self.must(n, f"echo '{table}' | dmsetup create {dm} --uuid {uuid}")
            self.assertEqual(self.active(n), [name])
        leave_behind(2)
        self.must(1, f"pvesm resize {volume} 12M", timeout=60)
        self.assertEqual(self.active(2), [], "after a resize")
        leave_behind(3)
        renamed = re.search(r"ibm:\S+", self.must(1, f"pvesm rename {volume} --vmid 103")).group(0).strip("'")
        self.assertEqual(self.active(3), [], "after a rename")
        volume, name = renamed, renamed.split(":")[1]
        dm = "ibm-" + name.replace("-", "--")
        leave_behind(2)
        self.free(1, volume)
        self.assertEqual(self.active(2), [], "after a free")
        self.tell("during", "devices left on nodes 2 and 3 went with resize, rename and free on node 1")
        # One with the volume's name that is not of this group is nobody's to remove.
        self.must(2, f"dmsetup create {dm} --table '0 8 zero'")
        self.refused(2, f"pvesm alloc ibm 103 {name} 8M", "doesn't belong to that volume group")
        self.assertIn("zero", self.must(2, f"dmsetup table {dm}"))
        self.must(2, f"dmsetup remove {dm}")
        # One that appeared behind our back is no obstacle for a new volume of the same name either.
        volume = self.alloc(2, 103)
        self.assertEqual(volume.split(":")[1], name)
        self.free(2, volume)

    # Guarantee: one-writer
    def test_5_two_nodes_fight_for_one_volume(self):
        volume = self.alloc(1, 104)
        self.addCleanup(self.free, 1, volume)
        self.fight(volume, scaled(200))

    # Guarantee: no-lost-write
    def test_5_z_a_guest_moves_back_and_forth(self):
        self.back_and_forth()

    # Guarantee: one-writer
    def test_6_a_holder_without_power_loses_its_volume(self):
        cluster.restart_storaged(self.lab, 1, "--gone-after 10")
        volume = self.alloc(1, 105, "16M")
        self.must(3, f"pvesm activate {volume}")
        oracle = Oracle(self.lab, "lvm", f"/dev/ibm/{volume.split(':')[1]}", blocks=64)
        oracle.write(3)
        oracle.watch(3, seconds=1).wait()
        self.refused(1, f"pvesm activate {volume}", "n3")
        self.refused(1, f"pvesm activate {volume} --force 1 --dead-node n3", "n3")
        begun = time.monotonic()
        self.fault("power-cut", 3)
        wait_until(lambda: self.on(1, f"pvesm activate {volume} --force 1 --dead-node n3", timeout=60)[0] == 0, "takeover by node 1", 200, 0.5)
        seconds = time.monotonic() - begun
        last = oracle.verify(1)
        self.assertEqual(finds(last), {}, last)
        self.tell("during", f"node 1 took it over after {seconds:.1f} s and finds all {last['logged']} acknowledged blocks")
        self.fault("boot", 3)
        self.refused(3, f"pvesm activate {volume}", "n1")
        self.must(1, f"pvesm deactivate {volume}")
        wait_until(lambda: self.on(3, f"pvesm activate {volume}", timeout=60)[0] == 0, "node 3 gets it again", 60, 0.5)
        self.must(3, f"pvesm deactivate {volume}")
        self.free(3, volume)

    # Guarantee: one-writer
    def test_6_b_a_node_dies_in_a_removal_and_boots_with_the_guard(self):
        number, wwid = 3, san.wwid(3)
        self.guests_have_lvm()
        self.must(3, f"rm -rf /share/lvm.before; cp -a /etc/lvm /share/lvm.before; printf '{_OPEN}' > /etc/lvm/lvm.conf")
        self.addCleanup(self.on, 3, "rm -rf /etc/lvm && cp -a /share/lvm.before /etc/lvm")
        self.must(3, "vgchange -aay --sysinit")
        self.assertIn("inner2-data", self.must(3, "dmsetup ls"), "the control: without the guard it is switched on")
        self.assertEqual(self.active(3), [], "what is shared is not, whoever had it")
        self.must(3, "vgchange -q -an inner2")
        self.assertRegex(self.must(3, "pvesm vg guard", timeout=60), f"left out: /dev/\\S*{OTHER}")
        self.must(3, "mkdir -p /share/kept.3/etc /share/kept.3/var/lib; cp -a /etc/lvm /share/kept.3/etc; cp -a /var/lib/storaged /share/kept.3/var/lib")
        self.addCleanup(self.on, 1, "rm -rf /share/kept.3")
        # All nodes have written out their maps of another LUN, and none has deleted its paths, when node 3 dies for good.
        self.fault("lun-add", number, number, 64)
        self.must(1, "pvesm lun scan", timeout=120)
        self.all_paths(NODES)
        cluster.restart_storaged(self.lab, 1, faults="lun.remove.delete=kill", signal="KILL")
        self.assertNotEqual(self.on(1, f"pvesm lun remove {wwid}", timeout=180)[0], 0)
        step = lambda: json.loads(self.must(2, f"cat /etc/pve/priv/storaged/luns/{wwid}"))["step"]
        self.assertEqual(step(), "delete")
        self.fault("power-cut", 3)
        self.must(1, "/share/node/storaged-up", timeout=120)
        wait_until(lambda: step() == "unmap", "the removal to go on without node 3", 180, 0.5)
        seen = lambda n: wwid in self.must(n, "pvesm lun list --fresh --output-format json", timeout=60)
        self.assertFalse(seen(1) or seen(2))
        self.fault("lun-remove", number)
        said = self.must(2, f"pvesm lun remove {wwid}", timeout=180)
        self.assertIn("gone from all nodes but n3, which is down", said)
        self.tell("during", said.splitlines()[-1])
        self.fault("boot", 3)
        self.must(3, "test -e /run/lvm-at-boot.log")
        self.assertNotIn("inner", self.must(3, "dmsetup ls; vgs"), self.must(3, "cat /run/lvm-at-boot.log"))
        wait_until(lambda: self.state(3)[0] in ("active", "available") and not self.state(3)[1], "node 3 has the storage by itself", 120, 0.5)
        self.assertFalse(seen(3))
        self.assertEqual(self.active(3), [])
        self.tell("after", "node 3 booted: nothing that guests have on their disks is seen or active, the storage is, and the LUN is not there")
        self.must(3, "pvesm vg guard --off 1")

    def guests_have_lvm(self):
        """On a volume of the storage, and on a LUN that is a guest's as it is."""
        volume, device = self.alloc(1, 109, "16M"), san.device(2)
        name = volume.split(":")[1]
        self.addCleanup(self.free, 1, volume)
        self.addCleanup(self.on, 1, f"vgremove -qfy inner2; pvremove -qy {device}")
        guests = "--config 'devices { scan_lvs=1 global_filter=[\"a|.*|\"] } global { use_lvmlockd=0 }'"
        self.must(1, f"pvesm activate {volume}")
        for vg, disk in (("inner1", f"/dev/ibm/{name}"), ("inner2", device)):
            self.must(1, f"vgcreate -q {vg} {disk} {guests} && lvcreate -qy -an -Zn -Wn -L 4M -n data {vg} {guests}")
        self.must(1, f"pvesm deactivate {volume}")

    # Guarantee: one-writer
    def test_7_a_killed_lvmlockd_adopts_its_locks(self):
        self.kill_lockd_and_adopt("lvmlockd -g dlm -A 1; until lvmlockctl -i > /dev/null 2>&1; do sleep 0.1; done")

    # Guarantee: one-writer
    def test_7_all_paths_are_lost_and_another_node_takes_over(self):
        volume, oracle, writer, boot = self.write_and_lose(108)
        name = volume.split(":")[1]
        san.wait_paths(self.lab, 1, 0, [1])
        word, reason = wait_until(lambda: (lambda s: s if s[1] else None)(self.state(1)), "node 1 tells why", 90, 0.5)
        self.tell("before", f"all paths of node 1 gone; it says: {word}, {reason[:110]}")
        self.assertEqual(self.on(2, f"lvchange -aey ibm/{name}", timeout=60)[0], 5, "node 1 may still write: nobody else gets it")
        self.must(1, "pvesm vg cut-off ibm", timeout=120)
        self.assertEqual(self.table(1, name), "error")
        self.says_lost(1, volume)
        self.refused(1, f"pvesm deactivate {volume}", "oracle")
        self.assertNotEqual(finds(writer.end()), {}, "the writer is told")
        self.must(1, f"pvesm deactivate {volume}", timeout=60)
        self.must(2, f"pvesm activate {volume}", timeout=60)
        last = oracle.verify(2)
        self.assertEqual(finds(last), {}, last)
        self.tell("during", f"cut off from node 1, it goes on at node 2: all {last['logged']} acknowledged blocks are there")
        self.find_san(1)
        self.refused(1, f"pvesm activate {volume}", "n2")
        self.assertEqual(self.on(1, f"lvchange -aey ibm/{name}", timeout=60)[0], 5, "node 1 started without its lock")
        self.must(2, f"pvesm deactivate {volume}")
        self.must(1, f"pvesm activate {volume}", timeout=60)
        self.assertEqual(self.boot_id(1), boot)
        self.must(1, f"pvesm deactivate {volume}")
        self.free(1, volume)
        self.tell("after", "and comes back to node 1, without a reboot")

    def test_7_many_volumes_are_listed_from_the_cache(self):
        count = min(scaled(1000), 100)  # the LUN has 122 extents
        self.must(2, f"(for i in $(seq 0 {count - 1}); do echo lvcreate -an -Wn -Zn -l 1 -n vm-300-disk-$i ibm; done) | lvm > /dev/null 2>&1", timeout=600)
        self.rows(1)
        self.assertEqual(len(self.rows(1)), count)
        times = json.loads(self.must(1, "python3 - <<'P'\n" + _TIMES + "P", timeout=120))
        self.tell("during", f"list of {count}: {times['cold'] * 1000:.0f} ms when something changed, {times['warm'] * 1000:.1f} ms when nothing did")
        self.assertLess(times["warm"], times["cold"])
        self.must(2, "lvremove -qq -y ibm/vm-300-disk-0 ibm/vm-300-disk-1")
        self.assertEqual(len(self.rows(1)), count - 2)  # another node's commit is seen at once
        self.must(2, "lvremove -qq -y ibm", timeout=300)

    def test_8_the_volume_group_is_destroyed(self):
        self.must(2, "vgchange --lock-stop ibm", timeout=60)
        self.must(1, "pvesm vg start ibm", timeout=180)
        self.must(2, "test -d /sys/kernel/dlm/lvm_ibm")
        self.refused(1, "pvesm vg remove ibm", "storage 'ibm'")
        self.on_lun(1, NODES, f"pvesm vg extend {OTHER} --vgname ibm")
        self.assertEqual(self.must(2, "vgs --noheadings -o pv_count ibm"), "2")
        self.must(1, f"pvesm vg reduce {OTHER} --vgname ibm", timeout=120)
        self.must(1, "pvesm remove ibm && pvesm remove san")
        self.must(1, "pvesm vg remove ibm", timeout=180)
        self.assertEqual([self.on(n, "vgs ibm")[0] for n in NODES], [5, 5, 5])
        self.assertEqual(self.must(2, f"blkid -p {san.device(1)} || true"), "")


# As a distribution has it: no filter, what is found at boot is switched on.
_OPEN = "global {\\n use_lvmlockd = 1\\n event_activation = 0\\n use_lvmpolld = 0\\n}\\nactivation {\\n monitoring = 0\\n}\\n"

_API = r"""
import json, socket, sys
def ask(method, path, query):
    s = socket.socket(socket.AF_UNIX); s.connect("/run/storaged/api.sock")
    s.sendall(f"{method} /api2/json{path}?{query} HTTP/1.0\r\nContent-Length: 0\r\n\r\n".encode())
    body = json.loads(s.makefile("rb").read().split(b"\r\n\r\n", 1)[1])
    assert "message" not in body, body
    return body["data"]
data = ask(*sys.argv[1:])
if isinstance(data, str):
    data = {"upid": data, "status": "running", "seq": 0}
    while data["status"] == "running":
        data = ask("GET", f"/nodes/localhost/tasks/{data['upid']}/status", f"wait=30&seen={data['seq']}")
print(json.dumps(data))
"""

_TIMES = r"""
import http.client, json, socket, subprocess, time
class C(http.client.HTTPConnection):
    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX); self.sock.connect("/run/storaged/api.sock")
def once():
    c = C("x"); t = time.monotonic(); c.request("GET", "/api2/json/nodes/localhost/storage/ibm/content"); n = len(c.getresponse().read())
    return time.monotonic() - t
once(); once()
warm = sorted(once() for _ in range(9))[4]
cold = []
for i in range(3):
    subprocess.run(["lvchange", "-q", "--addtag", "x%d" % i, "ibm/vm-300-disk-3"], check=True, stdout=subprocess.DEVNULL); cold.append(once()); once()
print(json.dumps({"warm": warm, "cold": sorted(cold)[1]}))
"""


if __name__ == "__main__":
    main()
