#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Failovers of real QEMU guests, with the manager, the agents and the guards. The rig fails a test if two copies ever run."""
import fcntl
import json
import errno
import os
import re
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from tests.lib.base.harness import main, run
from tests.lib.guests.qemuguest import QEMU, counts, numbers
from tests.lib.ha.hacase import PATIENCE, HaCase, HaNode, process_state
from tests.lib.storage.hangfs import FileFs


class Case(HaCase):
    def failovers(self, n):
        return n.d.get(f"/nodes/{n.name}/tasks", typefilter="hafailover", source="all")

    def read_failover(self, n):
        """The status and the log of the node's last failover task, once that has ended."""
        self.wait(lambda: self.failovers(n) and self.failovers(n)[0].get("endtime"), "the failover's task has ended")
        path = f"/nodes/{n.name}/tasks/{self.failovers(n)[0]['upid']}"
        return n.d.get(path + "/status"), "\n".join(line["t"] for line in n.d.get(path + "/log"))

    def problems(self, n):
        return {(row["code"], row["object"]): row["summary"] for row in n.d.get(f"/nodes/{n.name}/problems")}

    def alarms(self, n):
        return {(row["code"], row["object"]) for row in n.d.get("/cluster/alarms")}

    def ha(self, *words):
        return self.witness().d.pvesm("ha", *words).out

    def wait_state(self, name, state):
        self.wait(lambda: self.record(name).get("state") == state, f"{name} is in the state {state}")

    def wait_up(self, n):
        boot = Path(n.root, "boot_id").read_text().strip()
        self.wait(lambda: (self.node_record(n).get("state"), self.node_record(n).get("boot")) == ("up", boot), f"{n.name} is up")

    def last_beat(self, n):
        return next(row["timestamp"] for row in n.d.get("/cluster/ha/status/current") if row["id"] == "lrm:" + n.name)

    def others(self, n):
        return [m for m in self.nodes if m is not n]


class Faults(Case):
    # Guarantee: one-writer
    def test_the_guests_of_a_dead_node_start_elsewhere_with_both_proofs(self):
        self.add_guests(web=self.n3, db=self.n3, mail=self.n2)
        if self.manager() is self.n3:
            self.n3.d.stop()
            self.wait(lambda: any(self.stored(f"beats/{n.name}").get("manager") for n in (self.n1, self.n2)), "another node is the manager")
            self.n3.start()
        manager, bystander = self.manager(), self.n2.pid_of("mail")
        self.n3.lose_power()
        written = max(numbers(self.guests["web"]))
        for name in ("web", "db"):
            self.wait_runs(name, self.n1, self.n2)
        self.assertGreater(max(numbers(self.guests["web"])), written)
        self.assertEqual(self.n2.pid_of("mail"), bystander)

        status, log = self.read_failover(manager)
        self.assertEqual((status["exitstatus"], status["id"]), ("OK", "n3"), log)
        self.assertIn("unit:web: proof 1, the old copy does not run: the node's watchdog has run out", log)
        self.assertIn("unit:web: proof 2, the old copy can't write: the node's watchdog has run out", log)
        result = status["result"]
        self.assertGreaterEqual(result["down-ms"], self.fence_delay_s * 1000)
        self.assertEqual(sorted(row["sid"] for row in result["resources"]), ["unit:db", "unit:web"])
        for row in result["resources"]:
            times = [(self.watchdog_s + 2) * 1000, row["proven-ms"], row["placed-ms"], row["running-ms"]]
            self.assertEqual(times, sorted(times), log)
        self.assertIn(("HA_FAILOVER", "n3"), self.problems(self.n1))
        self.wait_within(lambda: ("ha-failover", "n3") in self.alarms(self.n1), "the alarm is raised", 20)
        os.makedirs(f"{self.n1.pve}/nodes/n3/qemu-server", exist_ok=True)
        Path(self.n1.pve, "nodes/n3/qemu-server/900.conf").write_text("name: wiki\n", "ascii")
        told = self.n1.d.pvesm("doctor", "--all", "--human", check=False).out
        self.assertRegex(told, r"(?m)^warning NODE_OFFLINE n3: .*\n  Restarted: (db, web|web, db)\n  Not restarted: wiki\n  What to do: ")
        self.assertEqual((told.count("NODE_OFFLINE"), told.count("\n  warning HA_FAILOVER"), told.count("NODE_UNREACHABLE")), (1, 1, 0), told)
        self.assertNotRegex(told, r"(?m)^warning HA_FAIL")

        self.n3.power_on()
        self.wait_up(self.n3)
        self.assertEqual((self.n3.starts_of("web"), self.resets), (1, []))

    # Guarantee: one-writer
    def test_a_dead_manager_is_replaced_and_its_locks_are_broken(self):
        self.add_guests(a=self.n1, b=self.n2, c=self.n3)
        dead = self.manager()
        locks = [Path(dead.pve, "priv/lock", name) for name in ("storaged-ha", "storage-shared")]
        for lock in locks:
            self.wait(lambda lock=lock: run("mkdir", str(lock), check=False).rc == 0, "the manager has the lock")
        dead.lose_power()
        for name in "abc":
            self.wait_runs(name, *self.others(dead))  # sooner than the locks expire
        self.assertEqual(self.read_failover(self.manager())[0]["exitstatus"], "OK")

    def test_a_manager_that_returns_leaves_its_successor_in_office(self):
        self.add_guests(web=self.n1)
        for n in self.others(self.n1):
            n.d.stop()
        self.wait(lambda: self.stored("beats/n1").get("manager"), "n1, the first in an election, is the manager")
        for n in self.others(self.n1):
            n.start()
        self.n1.lose_power()
        self.wait_runs("web", self.n2, self.n3)
        successor = self.manager()
        self.n1.power_on()
        self.wait_up(self.n1)
        self.assertIs(self.manager(), successor)

    def test_a_manager_that_hangs_loses_the_locks_of_a_failover_and_writes_nothing_later(self):
        self.add_guests(web=self.n3)
        self.n2.d.stop()  # so that n1 is the manager
        self.n1.d.stop()
        self.n3.lose_power()
        self.n1.start(env={"STORAGED_FAULTS": "ha.manager.locked=stop@1"})
        pid = self.n1.d.process.pid
        self.wait(lambda: process_state(pid) == "T", "n1 hangs under the lock")
        try:
            locks = Path(self.n1.pve, "priv/lock")
            for name in ("storaged-fence", "storage-other"):
                (locks / name).mkdir()
            self.n2.start()
            self.wait_runs("web", self.n2)  # sooner than the locks expire
            self.assertEqual([(locks / name).exists() for name in ("storaged-fence", "storage-other")], [False, True])
            record = self.node_record(self.n3)
        finally:
            os.kill(pid, signal.SIGCONT)
        self.wait(lambda: "nodes/n3.json: the cluster lock for it was lost" in self.n1.d.log, "n1's old decision is refused")
        self.assertEqual((self.node_record(self.n3), self.record("web")["owner"]), (record, "n2"))

    # Guarantee: one-writer
    def test_a_node_that_is_cut_off_is_paused_and_never_thaws_what_was_replaced(self):
        self.add_guests(has_volume=False, web=self.n3)
        old = self.n3.pid_of("web")
        self.n3.stop_network()
        self.wait_runs("web", self.n1, self.n2)
        self.assertEqual((self.n3.pid_of("web"), self.n3.runs("web"), self.resets), (old, False, []))
        lock = Path(self.n1.pve, "priv/lock/storaged-ha")
        self.wait(lambda: run("mkdir", str(lock), check=False).rc == 0, "n1 has the lock")
        self.n3.start_network()
        self.wait(lambda: self.resets == ["n3"], "n3 reboots without the lock, which it would leave behind")
        lock.rmdir()
        self.n3.power_on()
        self.wait_up(self.n3)
        self.assertEqual(self.n3.starts_of("web"), 1)

    # Guarantee: one-writer
    def test_a_node_that_is_cut_off_is_reset_if_its_storage_cannot_fence(self):
        self.add_guests(web=self.n3)
        self.n3.stop_network()
        self.wait_runs("web", self.n1, self.n2)
        self.assertEqual(self.resets, ["n3"])

    # Guarantee: one-writer
    def test_a_split_of_all_nodes_only_pauses_the_guests(self):
        self.add_guests(has_volume=False, a=self.n1, b=self.n2, c=self.n3)
        pids = [n.pid_of(name) for n, name in zip(self.nodes, "abc")]
        for n in self.nodes:
            n.stop_network()
        self.wait(lambda: not any(self.running(name) for name in "abc"), "all guests are paused")
        for n in self.nodes:
            size = n.watchdog.stat().st_size
            self.wait(lambda n=n, size=size: n.watchdog.stat().st_size > size + 12, "the watchdog is fed beyond its timeout")
        for n in self.nodes:
            n.start_network()
        for n, name in zip(self.nodes, "abc"):
            self.wait_runs(name, n)
        self.assertEqual(([n.pid_of(name) for n, name in zip(self.nodes, "abc")], self.resets), (pids, []))

    def test_a_guest_thaws_although_the_timeout_has_become_too_short_for_corosync(self):
        self.add_guests(has_volume=False, web=self.n1)
        pid = self.n1.pid_of("web")
        Path(self.n1.pve, "cluster.cfg").write_text("fencing: auto\nwatchdog-timeout: 5\n")
        self.wait_within(lambda: 5 < self.node_record(self.n1).get("watchdog", 0) < self.watchdog_s, "n1 uses the shortest that is safe", 20)
        for n in self.nodes:
            n.stop_network()
        self.wait(lambda: not self.running("web"), "the guest is paused")
        for n in self.nodes:
            n.start_network()
        self.assertEqual((self.wait_runs("web", self.n1).pid_of("web"), self.resets), (pid, []))

    # Guarantee: one-writer
    def test_storaged_may_be_killed_at_each_step_of_a_failover(self):
        self.add_guests(a=self.n3, b=self.n3)
        self.n2.d.stop()  # so that n1 is the manager each time
        self.n1.d.stop()
        self.n3.lose_power()
        for point, expected in (("locked", ["up", None, "started", "started"]), ("node-written", ["down", None, "started", "started"]),
                                ("resource-written", ["down", None, "fence", "started"]), ("node-written", ["down", "watchdog", "fence", "fence"]),
                                ("resource-written", ["down", "watchdog", "recovery", "fence"])):
            self.n1.start(env={"STORAGED_FAULTS": f"ha.manager.{point}=kill"})
            self.assertEqual(self.n1.d.wait_dead(PATIENCE), -signal.SIGKILL)
            node = self.node_record(self.n3)
            found = [node["state"], node.get("proof") if node.get("proof") != "none" else None, self.record("a")["state"], self.record("b")["state"]]
            if expected[2] == "recovery" and found[2] == "started":  # n1 had reported already
                expected[2] = "started"
            self.assertEqual(found, expected, point)
        self.n1.start()
        self.n2.start()
        for name in "ab":
            self.wait_runs(name, self.n1, self.n2)
            self.assertEqual(self.n1.starts_of(name) + self.n2.starts_of(name), 1)
        self.assertEqual(self.resets, [])

    # Guarantee: availability
    def test_a_node_that_fails_three_times_in_an_hour_stays_in_maintenance(self):
        self.add_guests(web=self.n3)
        self.write_ha("groups.cfg", "group: on-n3\n\tnodes n3\n\trestricted 1\n")  # or nobody would wait for it
        for fences in (1, 2, 3):
            self.assertFalse(self.node_record(self.n3).get("maintenance"))
            self.n3.lose_power()
            self.wait(lambda fences=fences: self.node_record(self.n3).get("fences") == fences, "n3 is down")
            self.n3.power_on()
            self.wait_up(self.n3)
        self.assertTrue(self.node_record(self.n3).get("maintenance"))
        self.assertIn(("HA_NODE_SIDELINED", "n3"), self.problems(self.n1))


class ShortOutage(Case):
    fence_delay_s = watchdog_s = 60

    def test_signs_of_life_are_stored_only_for_a_node_that_cannot_hear_them(self):
        def read_files():
            return {n: Path(self.n1.pve, f"priv/storaged/ha/beats/{n}.json").read_text() for n in ("n1", "n2")}

        def is_quiet():
            before = read_files()
            time.sleep(7)  # two signs of life
            return read_files() == before
        Path(self.n1.pve, "ha").mkdir(exist_ok=True)
        Path(self.n1.pve, "ha/resources.cfg").write_text("unit: web\n\tstate ignored\n")
        self.wait(lambda: all(Path(self.n1.pve, f"priv/storaged/ha/beats/{n.name}.json").exists() for n in self.nodes), "HA is in use")
        self.wait(is_quiet, "nothing is stored")
        self.n3.d.stop()
        before = read_files()
        Path(self.n1.pve, "priv/storaged/ha/beats/n3.json").write_text('{"usec": 1, "boot": "b", "manager": 0, "version": 1}')  # as 0.3.0 does
        self.wait(lambda: all(text != before[n] for n, text in read_files().items()), "both store theirs again")

    # Guarantee: availability
    def test_a_node_releases_the_locks_that_it_has_left_behind_and_no_others(self):
        def take(n, *names):
            for name in names:
                Path(n.pve, "priv/lock", name).mkdir()

        def wait_locks(*names):
            self.wait(lambda: set(os.listdir(self.n1.pve + "/priv/lock")) == set(names), f"only {names} are left", 60)
        wait_locks()
        take(self.n2, "storaged-luns")
        take(self.n3, "storaged-ha", "storage-shared")
        self.n3.lose_power()
        self.n3.boot()
        self.wait(self.n3.is_writable, "n3 is back")
        take(self.n3, "script")
        self.n3.start()
        wait_locks("storaged-luns", "script")

        # Without a reboot the script may still run. And this storaged starts before it can write.
        take(self.n3, "storaged-vgs")
        self.n3.d.kill()
        self.n3.stop_fs()
        self.n3.stop_network()
        self.wait(lambda: self.n1.online() == ["n1", "n2"], "n3 is cut off")
        self.n3.start_fs()
        self.n3.start()
        self.n3.start_network()
        wait_locks("storaged-luns", "script")

        self.n3.d.stop()
        self.n3.start(env={"STORAGED_FAULTS": "lock.before-release=error:13"})  # as without quorum
        self.n3.d.alloc("shared", 100)
        wait_locks("storaged-luns", "script")

    def bring_n1_back(self):
        """Until it is writable, n1 shows the records from before it was cut off."""
        self.n1.start_network()
        self.wait(self.n1.is_writable, "n1 is back")
        beats = set()
        self.wait(lambda: beats.add(self.last_beat(self.n1)) or len(beats) > 2, "n1 has held an election")

    # Guarantee: one-writer
    def test_a_manager_that_was_cut_off_leaves_its_successor_in_office(self):
        self.add_guests(web=self.n3)
        for n in self.others(self.n1):
            n.d.stop()
        self.wait(lambda: self.stored("beats/n1").get("manager"), "n1 is the manager")
        for n in self.others(self.n1):
            n.start()
        self.assertIs(self.manager(), self.n1)
        self.n1.stop_network()
        self.wait(lambda: any(self.stored(f"beats/{n.name}").get("manager") for n in self.others(self.n1)), "it has a successor")
        self.bring_n1_back()
        self.assertIsNot(self.manager(), self.n1)

    # Guarantee: one-writer
    def test_a_node_that_was_cut_off_leaves_the_manager_in_office(self):
        self.add_guests(web=self.n3)
        self.n1.d.stop()
        self.wait(lambda: any(self.stored(f"beats/{n.name}").get("manager") for n in self.others(self.n1)), "n2 or n3 is the manager")
        self.n1.start()
        manager = self.manager()
        self.n1.stop_network()
        self.wait(lambda: not self.n1.quorate(), "n1 has lost the others")
        self.bring_n1_back()
        self.assertIs(self.manager(), manager)


class TwoVotes(Case):
    n_nodes = 2

    def test_the_survivor_keeps_its_guests_and_takes_the_others_only_after_confirm_off(self):
        self.add_guests(a=self.n1, b=self.n2)
        pid = self.n1.pid_of("a")
        failure, = self.n1.d.get("/cluster/ha/plan", fail="n2")["failures"]
        self.assertEqual([(fate["from"], fate["lost"]) for fate in failure["resources"]], [("n2", 1)])
        self.n1.wait_unlocked()
        self.n2.lose_power()
        end = time.monotonic() + self.watchdog_s + 5
        self.wait(lambda: time.monotonic() > end or not self.n1.runs("a"), "a watchdog would have expired")
        self.assertEqual((self.running("a"), self.running("b"), self.resets), ([self.n1], [], []))
        run(*self.n1.in_network(), "corosync-quorumtool", "-e", "1", check=False)
        self.wait(self.n1.is_writable, "n1 has quorum")
        self.wait(lambda: self.n1.d.pvesm("ha", "confirm-off", "n2", check=False).rc == 0, "n2 is confirmed as off")
        self.wait_runs("b", self.n1)
        self.assertEqual(self.n1.pid_of("a"), pid)


class SmallNode(HaNode):
    def __init__(self, lab, number):
        super().__init__(lab, number)
        os.makedirs(self.root + "/var", exist_ok=True)
        run("mount", "-t", "tmpfs", "-o", "size=32m", "none", self.root + "/var")
        lab.addCleanup(run, "umount", "-l", self.root + "/var")


class Outages(Case):
    node_class = SmallNode
    fence_delay_s = 8

    def wait_fenceable(self, n):
        self.wait(lambda: json.loads(Path(n.root, "run/storaged-guard/state.json").read_text())["fenceable"], "the guard would only pause")

    def test_the_last_node_pauses_despite_a_forced_quorum_and_recovers_all_after_confirm_off(self):
        self.add_guests(has_volume=False, web=self.n1, db=self.n3)
        self.wait_fenceable(self.n3)
        pid = self.n3.pid_of("db")
        self.n3.wait_unlocked()
        self.n1.lose_power()
        self.n2.lose_power()
        self.wait(lambda: not self.n3.quorate(), "the quorum is lost")
        run(*self.n3.in_network(), "corosync-quorumtool", "-e", "1", check=False)
        self.wait(self.n3.is_writable, "n3 has quorum")
        self.ha("confirm-off", "n1")
        self.wait(lambda: not self.n3.runs("db"), "one of two nodes is no majority")
        self.ha("confirm-off", "n2")
        self.wait_runs("web", self.n3)
        self.assertEqual((self.wait_runs("db", self.n3).pid_of("db"), self.resets), (pid, []))

    def wait_standby(self, *nodes):
        self.wait(lambda: all(self.node_record(n).get("standby") and n.watchdog.read_bytes().endswith(b"V") for n in nodes), "they are disarmed")

    def test_the_watchdog_follows_the_third_vote(self):
        self.add_guests(web=self.n1)
        plain = {n: Path(n.conf).read_text() for n in self.nodes}
        for votes in 0, 1:
            for n, text in plain.items():
                Path(n.conf).write_text(text.replace("nodeid: 3", f"nodeid: 3\n quorum_votes: {votes}"))
            run(*self.n1.in_network(), "corosync-cfgtool", "-R")
            self.wait(lambda votes=votes: self.n1.watchdog.read_bytes().endswith(b"V") == (votes == 0), f"n1 follows n3's {votes} votes")
        self.wait_runs("web", self.n1)

    def test_a_lost_node_without_ha_guests_is_left_alone_and_keeps_its_volumes(self):
        self.add_guests(web=self.n1)
        volume = self.n3.d.alloc("shared", 200, size="1M")
        self.n3.d.pvesm("activate", volume)
        self.n2.d.stop()
        self.n2.start("--gone-after", str(self.watchdog_s))
        self.wait_standby(self.n2, self.n3)
        self.n3.wait_unlocked()
        self.n3.stop_network()
        self.wait(lambda: self.n1.online() == ["n1", "n2"], "n3 is lost")
        size = self.n1.watchdog.stat().st_size
        self.wait(lambda: self.n1.watchdog.stat().st_size > size + 4 * (self.watchdog_s + 4), "the time of a failover has passed")
        self.cli_refused(self.n2.d.pvesm("activate", volume, "--force", check=False), text="does not reset a node without HA guests")
        self.n3.start_network()
        self.wait(lambda: self.n1.d.pvesm("ha", "relocate", "unit:web", "n3", check=False).rc == 0, "n3 is back")
        self.wait_runs("web", self.n3)
        self.assertEqual((self.node_record(self.n3)["watchdog"], self.n3.watchdog.read_bytes()[-1:]), (self.watchdog_s, b"k"))
        self.wait_standby(self.n1)
        self.assertEqual((self.node_record(self.n3).get("fences"), self.resets), (None, []))

    def test_a_node_that_cannot_arm_its_watchdog_again_is_passed_over(self):
        self.add_guests(web=self.n1)
        self.ha("set", "unit:web", "--max_restart", "0", "--max_relocate", "0")
        self.wait_standby(self.n2, self.n3)
        self.n2.watchdog.chmod(0o4600)
        self.n1.lose_power()
        self.wait_runs("web", self.n3)
        self.assertIn("resource busy", str(self.stored("reports/n2")))
        self.n2.watchdog.chmod(0o600)
        self.write_ha("groups.cfg", "group: on-n1\n\tnodes n2\n")
        self.wait_runs("web", self.n2)

    def test_a_damaged_lease_may_be_that_of_any_node(self):
        lease = Path(self.n1.pve, "priv/storaged/leases/shared/damaged")
        lease.parent.mkdir(parents=True)
        lease.write_text("{")
        self.add_guests(has_volume=False, web=self.n3)
        self.n3.stop_network()
        self.wait_runs("web", self.n1, self.n2)
        self.assertEqual(self.resets, ["n3"])

    def test_a_node_with_a_full_disk_thaws_its_guests(self):
        self.add_guests(has_volume=False, web=self.n3)
        self.wait_fenceable(self.n3)
        pid = self.n3.pid_of("web")
        run("dd", "if=/dev/zero", f"of={self.n3.root}/var/filler", "bs=4096", check=False)
        self.wait(lambda: not self.n3.is_writable(), "n3 can't write")
        for n in self.nodes:
            n.stop_network()
        self.wait(lambda: not self.running("web"), "the guest is paused")
        for n in self.nodes:
            n.start_network()
        self.assertEqual((self.wait_runs("web", self.n3).pid_of("web"), self.resets), (pid, []))

    def test_a_busy_watchdog_and_manual_fencing_are_refused(self):
        self.make_unit("web", False)
        self.n2.watchdog.chmod(0o4600)
        self.n2.d.stop()
        self.n2.start()
        self.wait(lambda: "another program uses the watchdog of node 'n2'" in str(self.n1.d.get("/cluster/ha/plan")), "it is noticed")
        self.cli_refused(self.n1.d.pvesm("ha", "add", "unit:web", check=False), text="another program")
        self.n2.watchdog.chmod(0o600)
        self.wait(lambda: self.n1.d.pvesm("ha", "add", "unit:web", check=False).rc == 0, "it is free again")
        self.wait_runs("web", *self.nodes)
        self.cli_refused(self.n1.d.pvesm("fencing", "set", "--mode", "manual", check=False), text="disarm-ha")
        owner, = self.running("web")
        other = self.others(owner)[0].d
        owner.d.stop()
        other.pvesm("ha", "crm-command", "disarm-ha", "freeze")
        self.assertIn("fencing disarming, node", other.pvesm("ha", "status").out)
        other.pvesm("fencing", "set", "--mode", "manual")

    # Guarantee: one-writer
    def test_a_silent_node_and_disarmed_ha_are_one_problem_each(self):
        def told():
            return self.n1.d.pvesm("doctor", "--all", "--human", check=False).out
        self.add_guests(web=self.n1)
        self.n3.d.kill()
        self.wait(lambda: ("HA_NODE_SILENT", "n3") in self.problems(self.n1), "n3 is missed")
        self.n1.d.pvesm("ha", "crm-command", "disarm-ha", "freeze")
        self.wait(lambda: "HA_DISARMED" in told(), "it is disarmed")
        self.assertIn("NODE_UNREACHABLE on n3", told())
        self.assertNotRegex(told(), "HA_NODE_SILENT|HA_FAILURE_NOT_ABSORBED")

    def test_all_nodes_shut_down_together_and_return_with_the_same_boot_id(self):
        self.add_guests(web=self.n3)
        other = self.enterContext(subprocess.Popen([QEMU, "-M", "none", "-nodefaults", "-display", "none", "-pidfile", self.n1.root + "/other.pid"],
                                                   env=dict(os.environ, STORAGED_ROOT=self.n1.root)))
        self.addCleanup(other.kill)
        self.wait(Path(self.n1.root, "other.pid").exists, "a guest outside HA runs")
        for n in (self.n1, self.n2):
            n.d.pvesm("ha-shutdown", "reboot")
        task = "/nodes/n1/tasks/" + self.n1.d.post("/nodes/n1/ha-shutdown", phase="leave") + "/status"
        self.n2.d.post("/nodes/n2/ha-shutdown", phase="leave")
        self.wait(lambda: all(self.node_record(n)["state"] == "left" and n.watchdog.read_bytes().endswith(b"V") for n in (self.n1, self.n2)),
                  "both are disarmed")
        counts(self.guests["web"])
        self.n3.d.pvesm("ha-shutdown", "reboot")
        self.assertEqual(self.n1.d.get(task)["status"], "running", "n3 needs its vote")
        self.n3.d.pvesm("ha-shutdown", "leave")
        self.wait(lambda: self.n1.d.get(task).get("exitstatus") == "OK", "n1 goes on")
        for n in self.nodes:
            n.d.stop()
            n.start()
        self.wait_runs("web", self.n3)
        self.assertEqual(([self.node_record(n).get("fences") for n in self.nodes], self.resets), ([None] * 3, []))

    def test_a_guest_that_stays_down_for_any_reason_raises_an_alarm(self):
        self.add_guests(web=self.n3)
        self.n3.d.pvesm("ha-shutdown", "reboot")
        self.n3.d.pvesm("ha-shutdown", "leave")
        self.n3.lose_power()
        self.assertNotIn(("HA_RESOURCE_WAITS", "unit:web"), self.problems(self.n1))
        self.wait(lambda: ("ha-resource", "unit:web") in self.alarms(self.n1), "the alarm is raised", 240)
        self.assertIn("should run, and does not", self.problems(self.n1)["HA_RESOURCE_WAITS", "unit:web"])
        self.write_ha("resources.cfg", "unit: web\n\tstate: stopped\n")
        self.wait(lambda: re.search(r"ignored\)\s+its section .* has a mistake", self.ha("status")), "a mistake is shown")

    def test_a_node_without_quorum_disarms_its_watchdog_at_the_end_of_a_shutdown(self):
        self.add_guests(has_volume=False, web=self.n3)
        self.n3.d.pvesm("ha-shutdown", "reboot")
        self.n3.stop_network()
        self.wait(lambda: not self.n3.quorate(), "the quorum is lost")
        self.n3.d.pvesm("ha-shutdown", "leave")
        self.assertTrue(self.n3.watchdog.read_bytes().endswith(b"V"))


class Requests(Case):
    # Guarantee: one-writer
    def test_failed_starts_end_in_the_state_error_and_fence_nobody(self):
        self.add_guests(web=self.n1)
        self.write_ha("groups.cfg", "group: on-n1\n\tnodes n1,n2\n\trestricted 1\n")
        for n in self.nodes:
            (n.units / "web.fails").touch()
        os.kill(self.n1.pid_of("web"), signal.SIGKILL)
        self.wait_state("web", "error")
        self.assertEqual([n.starts_of("web") for n in self.nodes], [2, 2, 0])
        self.assertEqual(([self.node_record(n)["state"] for n in self.nodes], self.resets), (["up"] * 3, []))
        self.assertIn("all tries to start it have failed", self.problems(self.n3)["HA_RESOURCE_ERROR", "unit:web"])

        for n in self.nodes:
            (n.units / "web.fails").unlink()
        self.ha("set", "unit:web", "--state", "disabled")
        self.wait_state("web", "stopped")
        self.ha("set", "unit:web", "--state", "started")
        self.wait_runs("web", self.n1, self.n2)
        self.assertNotIn(("HA_RESOURCE_ERROR", "unit:web"), self.problems(self.n3))

    def test_starts_take_turns_where_the_volumes_are_and_a_timeout_uses_no_try(self):
        names, gate = [f"u{i}" for i in range(10)], Path(self.tmp, "gate")
        volumes = [self.n2.d.alloc("shared", 100 + i, size="1M") for i in range(11)]
        for name, volume in zip(names, volumes):
            self.n2.d.pvesm("activate", volume)
            (self.n2.units / name).write_text(f'#!/bin/sh\nflock {gate} true\nsleep 999 &\necho $! > "$0.pid"\n')
            (self.n2.units / name).chmod(0o755)
        volumes[0] += "," + volumes.pop()  # its lease is the first to be written
        self.n2.d.stop()
        self.n2.start(env={"STORAGED_FAULTS": "lease.before-write=error:110@1"})
        with gate.open("w") as f:
            fcntl.flock(f, fcntl.LOCK_EX)
            self.write_ha("resources.cfg", "".join(f"unit: {name}\n\tvolumes {volume}\n\tmax_restart 0\n\tmax_relocate 0\n\n"
                                                   for name, volume in zip(names, volumes)))
            self.wait(lambda: sum(map(self.n2.starts_of, names)) >= 8 and all(self.record(name)["state"] == "started" for name in names),
                      "all are due")
            self.assertEqual(len(self.n2.d.get("/nodes/n2/tasks", typefilter="hastart", source="active")), 8)
        self.wait(lambda: all(map(self.n2.runs, names)), "all run")
        self.assertRegex(self.n2.d.log, "unit:u0: .*(timed out|not answer)")

    def test_a_guest_leaves_a_node_in_maintenance_and_returns(self):
        self.add_guests(web=self.n2)
        self.write_ha("groups.cfg", "group: on-n2\n\tnodes n1,n2,n3\n")
        self.ha("crm-command", "node-maintenance", "enable", "n2")
        self.wait_runs("web", self.n1, self.n3)
        self.ha("crm-command", "node-maintenance", "disable", "n2")
        self.wait_runs("web", self.n2)

    # Guarantee: one-writer
    def test_nothing_is_recovered_or_reset_while_ha_is_disarmed(self):
        self.add_guests(web=self.n3)
        pid = self.n3.pid_of("web")
        self.ha("crm-command", "disarm-ha", "freeze")
        self.wait(lambda: all(not self.node_record(n).get("watchdog") and n.watchdog.read_bytes().endswith(b"V") for n in self.nodes),
                  "all are disarmed")
        self.wait_state("web", "freeze")
        self.assertIn(("HA_DISARMED", "ha"), self.problems(self.n1))
        self.n3.stop_network()
        end = self.last_beat(self.n1) + self.watchdog_s + 8
        self.wait(lambda: self.last_beat(self.n1) > end, "the time of a failover has passed")
        counts(self.guests["web"])
        self.n3.start_network()
        self.wait(lambda: len(self.n1.online()) == 3 and self.n3.is_writable(), "n3 is back")
        self.ha("crm-command", "arm-ha")
        self.wait_runs("web", self.n3)
        self.assertEqual((self.n3.pid_of("web"), self.resets, self.node_record(self.n3).get("fences")), (pid, [], None))

    def test_a_watchdog_with_nowayout_is_fed_after_ha_has_ended(self):
        self.n3.watchdog.chmod(0o2600)  # see tests/lib/ha/watchdog.c
        self.add_guests(web=self.n3)
        self.ha("remove", "unit:web")
        Path(self.n1.pve, "cluster.cfg").write_text("fencing: manual\n")
        self.wait(lambda: "has nowayout" in self.n3.d.log and self.n1.watchdog.read_bytes().endswith(b"V"), "no watchdog is needed")
        size = self.n3.watchdog.stat().st_size
        self.wait(lambda: self.n3.watchdog.stat().st_size > size + self.watchdog_s, "the watchdog is fed beyond its timeout")
        self.assertEqual(self.resets, [])

    # Guarantee: one-writer
    def test_a_resource_can_be_removed_in_any_state(self):
        self.add_guests(runs=self.n1, stopped=self.n1, broken=self.n2, lost=self.n3)
        pid = self.n1.pid_of("runs")
        self.ha("set", "unit:stopped", "--state", "stopped")
        self.ha("set", "unit:broken", "--max_restart", "0", "--max_relocate", "0")
        (self.n2.units / "broken.fails").touch()
        os.kill(self.n2.pid_of("broken"), signal.SIGKILL)
        self.wait_state("stopped", "stopped")
        self.wait_state("broken", "error")
        self.n3.lose_power()
        for name, state in (("lost", "fence"), ("broken", "error"), ("stopped", "stopped"), ("runs", "started")):
            self.wait_state(name, state)
            self.ha("remove", f"unit:{name}")
            self.assertEqual(self.record(name), {})
        for n in (self.n1, self.n2):
            self.wait(lambda n=n: not json.loads(Path(n.root, "run/storaged-guard/state.json").read_text()).get("guests"), "the guard has no guests")
            self.wait(lambda n=n: all(task.get("endtime") for task in self.failovers(n)), "no failover is left open")
        self.assertEqual((self.n1.pid_of("runs"), self.running("lost"), self.resets), (pid, [], []))
        counts(self.guests["runs"])

    def test_emptying_the_file_by_hand_leaves_no_owner_behind(self):
        self.add_guests(web=self.n2)
        self.write_ha("resources.cfg", "")
        self.wait(lambda: not self.record("web"), "the record is gone")
        counts(self.guests["web"])

    def test_guests_start_in_their_order_where_there_is_memory(self):
        self.add_guests(a=self.n3, b=self.n3, huge=self.n3)
        for n in self.nodes:
            (n.units / "huge.memory").write_text(str(1 << 50))
        self.ha("set", "unit:huge", "--state", "stopped")
        self.wait_state("huge", "stopped")
        self.wait(lambda: self.stored("profiles/unit%3Ahuge").get("memory") == 1 << 50, "the cluster knows its size")
        self.ha("set", "unit:huge", "--state", "started")
        self.n1.d.pvesm("guest", "policy", "set", "--order", "b,a")
        self.n3.lose_power()
        on = {name: self.wait_runs(name, self.n1, self.n2) for name in "ab"}
        self.assertGreater((on["a"].units / "a.starts").stat().st_mtime_ns, (on["b"].units / "b.pid").stat().st_mtime_ns)
        self.assertIn("not enough free memory", self.problems(self.n1)["HA_RESOURCE_WAITS", "unit:huge"])
        self.assertEqual(self.n1.starts_of("huge") + self.n2.starts_of("huge"), 0)
        self.n1.d.pvesm("option", "set", "--ha", "overcommit=1")
        self.wait_runs("huge", self.n1, self.n2)


class LostStorage(Case):
    def setUp(self):
        self.fs = FileFs(self.enterContext(tempfile.TemporaryDirectory()) + "/fs", "disk")  # before the nodes, which have their own mounts
        self.addCleanup(self.fs.close)
        super().setUp()
        self.addCleanup(self.fs.resume)
        self.add_guests(web=self.n3, db=self.n3)
        run("nsenter", "-t", str(self.n3.d.process.pid), "-m", "mount", "--bind", self.fs.path, str(self.images))

    def make_unit(self, name, has_volume=True):
        """The mount covers the storage on n3. Only `web` has a file open in it; the disk of `db` keeps working."""
        volume, unit = super().make_unit(name, has_volume), self.n3.units / name
        if name == "web":
            unit.write_text(unit.read_text().rstrip() + f" 9<> {self.fs.path}/disk\n")
        return volume

    def wait_restarted(self):
        self.wait(lambda: self.record("web").get("owner") in ("n1", "n2"), "it is given up", 2 * PATIENCE)
        with open(self.guests["web"], "r+b") as f:  # the new copy counts from 0
            f.write(bytes(1 << 20))
        self.wait_runs("web", self.n1, self.n2)

    def test_only_the_guest_whose_disk_fails_is_restarted(self):
        pid = self.n3.pid_of("db")
        self.fs.error = errno.EIO
        self.wait(lambda: "has lost its disks on node 'n3'" in self.ha("status"), "it is noticed")
        self.wait_restarted()
        self.assertEqual((self.n3.pid_of("db"), self.resets), (pid, []))

    def test_a_guest_whose_open_file_stays_dead_is_restarted_after_the_storage_has_returned(self):
        self.fs.n_stale, self.fs.error = self.fs.n_opened, errno.EIO  # as when an NFSv4 server has dropped its lock
        self.wait(lambda: "has lost its disks on node 'n3'" in self.ha("status"), "it is noticed")
        self.fs.error = 0
        self.wait_restarted()

    def test_a_node_on_which_a_disk_hangs_reboots_when_no_other_guest_needs_it(self):
        self.ha("remove", "unit:db")
        self.fs.hang()
        self.wait(lambda: "its disks are stuck on node 'n3'" in self.manager().d.pvesm("ha", "status").out, "db holds it up", 3 * PATIENCE)
        counts(self.guests["db"])
        self.assertEqual(self.node_record(self.n3)["state"], "up")
        os.kill(self.n3.pid_of("db"), signal.SIGKILL)
        self.wait_restarted()
        self.assertEqual(self.resets, ["n3"])


if __name__ == "__main__":
    main(namespace=True)
