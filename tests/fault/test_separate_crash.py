#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A separation is interrupted before and after each step of its journal; then it is continued, or aborted."""
import os
import signal
import unittest
import urllib.parse

from tests.lib.base.harness import is_stopped, main, needs_program, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.separating import PATIENCE, PHASES, SeparateTest

UNDONE = ("vote", "qdevice", "cut-off", "release", "nodes", "move", "storage")


class Crashes(SeparateTest):
    """The daemon stops itself at the fault point, and the test decides who dies."""
    cuts_power = False

    def begin(self, device=False):
        super().begin(device)
        self.add_guest(101)
        self.add_guest(102, "qcow2")
        if not self.cuts_power:
            self.start_guest()
        self.steps, self.count = self.plan()["steps"], 0
        self.addCleanup(lambda: print(f"      {self.count} crashes"))

    def points(self, undoable, side=None):
        for step in self.steps:
            if step["undoable"] == undoable and side in (None, step["side"]):
                yield step["phase"], step["name"] + ".before"
                if step["name"] == "move":
                    yield from (("move", "volume.begun"), ("move", "volume.moved"))
                yield step["phase"], step["name"] + ".after"

    def restart(self, n, point=None, members=None):
        if n.d.is_running():
            n.d.stop()
        env = {"STORAGED_FAULTS": f"separate.{point}=stop" if point else ""}
        n.boot(env=env, ready=members != [] or not point)
        self.wait_cluster(self.nodes if members is None else members)

    def send(self, phase):
        if phase == "verify":
            self.revoke()
        if phase == "abort":
            self.grant(self.node)
        connection = self.first.d.connection()  # the daemon may stop before it has answered
        self.addCleanup(connection.close)
        connection.request("POST", f"/api2/json{self.url}/{phase}", urllib.parse.urlencode(self.params(phase)),
                           {"Content-Type": "application/x-www-form-urlencoded"})

    def crash(self, n, point):
        wait_until(lambda: is_stopped(n.d.pid), f"{n.name} reaches {point}", PATIENCE)
        n.power_off() if self.cuts_power else n.d.kill()
        self.count += 1

    def interrupt(self, phase, point, members=None):
        self.restart(self.first, point, members)
        if phase != "abort":
            self.run_until(phase)
        self.send(phase)
        self.crash(self.first, point)
        if self.cuts_power and members is None:
            for n in self.nodes:
                n.power_off()
            for n in self.nodes:
                n.start_services()
            for n in self.nodes[1:]:
                n.start()

    def run_until(self, phase):
        while True:
            due = (self.first.d.get("/cluster/separate") or [{"next": "prepare"}])[0]["next"]
            if PHASES.index(due) >= PHASES.index(phase):
                return
            if due == "verify":
                self.revoke()
            self.separate(due)

    def abort(self):
        self.restart(self.first)
        self.assertEqual(self.status()["state"], "interrupted")
        self.grant(self.node)
        self.separate("abort")
        self.check_undone()
        self.assertEqual(len(self.first.d.volids("sh")), len(self.patterns) + bool(self.guest))

    def continue_then_abort(self):
        for phase, point in self.points(undoable=1):
            self.interrupt(phase, point)
        self.restart(self.first)
        self.write(101, 9)
        for name in UNDONE:
            for point in ("volume.begun", "volume.moved") * (name == "move") + (f"{name}.undo",):
                self.interrupt("abort", point)
        self.abort()

    def continue_to_the_end(self):
        own = [point for _, point in self.points(undoable=0, side="node")]
        self.interrupt("isolate", "leave.before")
        self.restart(self.first, "leave.after")
        self.refuses("abort", "can't be undone")
        self.restart(self.node, own[0])
        self.send("isolate")
        for point, following in zip(own, own[1:] + [None]):
            self.crash(self.node, point)
            self.restart(self.node, following, members=[])
        self.crash(self.first, "leave.after")
        for phase, point in list(self.points(undoable=0, side="cluster"))[2:]:
            self.interrupt(phase, point, self.rest)
        self.restart(self.first, members=self.rest)
        self.separate("isolate")
        self.check_separated()

    def abort_at_each_step(self):
        for phase, point in self.points(undoable=1):
            self.interrupt(phase, point)
            self.abort()


@needs_program("qemu-system-x86_64")
@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Killed(Crashes):
    n_nodes = 2

    def test_continue_after_each_step(self):
        self.begin()
        self.continue_then_abort()
        self.continue_to_the_end()

    def test_abort_after_each_step(self):
        self.begin()
        self.abort_at_each_step()

    def with_late_node(self, phase):
        """The node's cluster file system stands still while storage.cfg is written."""
        self.first.d.stop()
        self.first.boot(env={"STORAGED_FAULTS": "config.before-write=stop@1"})
        self.wait_cluster(self.nodes)
        d, clusterfs = self.first.d, self.node.running["clusterfs"]
        upid = d.post(f"{self.url}/{phase}", **self.params(phase))
        wait_until(lambda: is_stopped(d.pid), "the write of storage.cfg", PATIENCE)
        clusterfs.send_signal(signal.SIGSTOP)
        try:
            os.kill(d.pid, signal.SIGCONT)
            wait_until(lambda: any("waiting for node" in row["t"] or "TASK " in row["t"] for row in d.get(d.task(upid) + "/log")),
                       "the task waits or ends", PATIENCE, 0.1)
        finally:
            clusterfs.send_signal(signal.SIGCONT)
        self.assertEqual(d.wait_task(upid, PATIENCE)["exitstatus"], "OK")

    def test_the_node_reads_storage_cfg_late(self):
        self.begin()
        self.with_late_node("prepare")
        self.run_until("verify")
        self.with_late_node("abort")
        self.check_undone()

    def test_with_a_quorum_device(self):
        self.begin(device=True)
        self.continue_then_abort()
        self.assertEqual(self.plan()["votes"]["qdevice"], 1)
        self.continue_to_the_end()


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class PowerCut(Crashes):
    """All processes of all nodes die at once; after the point of no return, those of one node."""
    cuts_power = True

    def test_continue_after_each_power_cut(self):
        self.begin()
        self.continue_then_abort()
        self.continue_to_the_end()

    def test_abort_after_each_power_cut(self):
        self.begin()
        self.abort_at_each_step()

    def test_node_misses_the_order_to_leave(self):
        self.begin()
        self.interrupt("isolate", "leave.before")
        self.node.power_off()
        self.restart(self.first, members=self.rest)
        self.assertIn("run isolate there", self.separate("isolate", on=self.rest[1]).out)
        self.node.boot()
        self.assertFalse(self.node.is_writable())
        self.separate("isolate", on=self.node)
        self.check_separated()


if __name__ == "__main__":
    main(namespace=True)
