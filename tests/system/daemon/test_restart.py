#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: upgrades
"""What tasks and callers notice when storaged is replaced and restarted, and the check whether a node may do that now."""
import concurrent.futures
import json
import os
import shutil
import socket
import struct
import subprocess
import threading
import unittest

from tests.lib.base.harness import BUILD, DEADLINE, REPO, Daemon, DaemonTest, MiB, UnixConnection, die_with_parent, main, run, tree, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.releases.release import previous_release

PATIENT = ("--stop-timeout", "600")
QUIESCED = "no longer accepting local connections"


class Import:
    """A `pvesm import` whose task runs until finish() sends the data."""

    def __init__(self, test, caller, vmid, node=None):
        self.test, self.volid = test, f"st:{vmid}/vm-{vmid}-disk-0.raw"
        node = node or caller.node
        self.process = subprocess.Popen([os.path.join(BUILD, "pvesm"), "import", self.volid, "raw+size", "-", "--node", node], env=caller.env,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, preexec_fn=die_with_parent)
        test.addCleanup(self.process.kill)
        self.process.stdin.write(struct.pack("<Q", MiB))
        self.process.stdin.flush()
        self.upid = wait_until(lambda: [t["upid"] for t in caller.get(f"/nodes/{node}/tasks", source="active") if f"vm-{vmid}-" in t["id"]],
                               "the import runs")[0]

    def send(self):
        self.process.stdin.write(b"x" * MiB)
        self.process.stdin.close()

    def expect(self, status, text):
        rc, out = self.process.wait(DEADLINE), self.process.stdout.read().decode()
        self.test.assertEqual(rc, status, out)
        self.test.assertIn(text, out)

    def expect_success(self):
        self.expect(0, f"successfully imported '{self.volid}'")

    def finish(self):
        self.send()
        self.expect_success()


def begin_stop(d):
    before = d.log.count("waiting up to")
    d.process.terminate()
    wait_until(lambda: d.log.count("waiting up to") > before, "storaged waits for its work")


def listen(test, path):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    s = test.enterContext(socket.socket(socket.AF_UNIX))
    s.bind(path)
    s.listen(128)
    return s


def activated(listener, wrapper=()):
    """Arguments for a Daemon that is passed its socket as by systemd."""
    fd = listener.fileno()
    return {"wrapper": [*wrapper, "bash", "-c", f'LISTEN_PID=$$ LISTEN_FDS=1 exec "$@" 3<&{fd}', "bash"], "pass_fds": [fd]}


def start_guest(d, path):
    xml = f"<domain><devices><disk><source file='{path}'/></disk></devices></domain>"
    return run(f"{REPO}/hooks/libvirt/qemu", "web", "prepare", "begin", "-", env=dict(d.env, STORAGED_NODE=d.node), stdin=xml.encode())


class SocketActivated(DaemonTest):
    daemon_args = PATIENT
    listener = None

    def start_daemon(self, **kwargs):
        self.listener = self.listener or listen(self, self.root + "/run/storaged/api.sock")
        return super().start_daemon(**activated(self.listener), **kwargs)

    def setUp(self):
        super().setUp()
        self.d.add_dir("st", content="images")

    def start_next(self):
        self.assertEqual(self.d.wait_dead(), 0)
        self.start_daemon()

    def test_task_finishes_and_guests_start_meanwhile(self):
        work = Import(self, self.d, 300)
        begin_stop(self.d)
        start_guest(self.d, self.d.path(self.d.alloc("st")))
        work.send()
        self.start_next()
        work.expect_success()
        self.assertEqual(self.d.done(work.upid), work.volid)
        with open(self.d.path(work.volid), "rb") as f:
            self.assertEqual(f.read(), b"x" * MiB)

    def test_later_task_finishes_while_new_callers_queue(self):
        first = Import(self, self.d, 300)
        begin_stop(self.d)
        second = Import(self, self.d, 301)
        first.send()
        wait_until(lambda: QUIESCED in self.d.log, QUIESCED)
        queued = UnixConnection(self.d.socket)
        self.addCleanup(queued.close)
        queued.request("GET", "/api2/json" + self.d.task(second.upid) + "/status")
        second.send()
        self.start_next()
        self.assertEqual(json.load(queued.getresponse())["data"]["result"], second.volid)
        first.expect_success()
        second.expect_success()

    def test_request_that_waits_for_a_lock_is_answered(self):
        self.d.add_dir("shared", content="images", shared=1)
        lock = self.root + "/etc/pve/priv/lock/storage-shared"
        os.makedirs(lock)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            call = pool.submit(self.d.alloc, "shared")
            wait_until(lambda: any(row["waiting"] for row in self.d.get("/cluster/locks")), "it waits for the lock")
            begin_stop(self.d)
            os.rmdir(lock)
            self.assertEqual(call.result(), "shared:100/vm-100-disk-0.raw")
        self.assertEqual(self.d.wait_dead(), 0)

    def test_idle_connections_do_not_hold_up_the_stop(self):
        silent, used = UnixConnection(self.d.socket), UnixConnection(self.d.socket)
        self.addCleanup(silent.close)
        self.addCleanup(used.close)
        silent.connect()
        used.request("GET", "/api2/json/version")
        used.getresponse().read()
        self.d.stop()

    def check_interrupted(self, work):
        self.start_next()
        work.expect(255, "storaged")
        self.assertIn("interrupted", self.d.wait_task(work.upid)["exitstatus"])
        self.assertIn(f"interrupting task {work.upid}", self.d.log)
        self.assertEqual(self.d.volids("st"), [])

    def test_timeout_interrupts_and_names_the_task(self):
        self.d.stop()
        work = Import(self, self.start_daemon(args=("--stop-timeout", "1")), 300)
        begin_stop(self.d)
        self.check_interrupted(work)

    def test_second_signal_ends_the_wait(self):
        work = Import(self, self.d, 300)
        begin_stop(self.d)
        self.d.process.terminate()
        self.check_interrupted(work)

    def test_busy_callers_see_no_error(self):
        done, rounds = threading.Event(), []

        def work(vmid):
            while not done.is_set():
                self.d.pvesm("free", self.d.alloc("st", vmid))
                rounds.append(vmid)

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            callers = [pool.submit(work, vmid) for vmid in range(100, 104)]
            try:
                for _ in range(5):
                    rounds.clear()
                    wait_until(lambda: len(set(rounds)) == 4 or any(c.done() for c in callers), "all callers are served")
                    self.d.stop()
                    self.start_daemon()
            finally:
                done.set()
            for caller in callers:
                caller.result()
        self.assertEqual(self.d.volids("st"), [])


class OwnSocket(DaemonTest):
    def test_hook_waits_for_the_next_daemon(self):
        self.d.add_dir("st", content="images", shared=1)
        volid = self.d.alloc("st")
        path = self.d.path(volid)
        self.d.stop()
        dying = listen(self, self.d.socket)  # shows when the hook has made its first attempt
        dying.settimeout(DEADLINE)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            hook = pool.submit(start_guest, self.d, path)
            dying.accept()[0].close()
            dying.close()
            self.start_daemon()
            hook.result()
        self.assertEqual([r["node"] for r in self.d.get(self.d.at("st", "/holders"), volume=volid)], ["n1"])

    def test_damaged_results_are_reported_and_ignored(self):
        self.d.stop()
        with open(self.root + "/run/storaged/task-results.json", "w", encoding="utf-8") as f:
            f.write('{"UPID')
        self.assertIn("can't read the results of earlier tasks", self.start_daemon().log)


class ReplacedFiles(DaemonTest):
    """Between unpacking a package and the restart."""
    wants_daemon = False

    def install(self, build):
        os.makedirs(self.tmp + "/lib/plugins", exist_ok=True)
        for name in ("storaged", "storaged-worker", "pvesm", "plugins/dir.so"):
            shutil.copy(os.path.join(build, name) if build else "/bin/false", self.tmp + "/new")
            os.replace(self.tmp + "/new", f"{self.tmp}/lib/{name}")

    def check(self, running, unpacked):
        self.install(running)
        self.start_daemon(build=self.tmp + "/lib")
        self.install(unpacked)
        self.d.add_dir("st", content="images")
        volid = self.d.alloc("st")
        work = Import(self, self.d, 300)
        work.finish()
        self.assertCountEqual(self.d.volids("st"), [volid, work.volid])

    def test_daemon_keeps_using_its_own_files(self):
        self.check(BUILD, None)

    def test_previous_release_works_with_the_new_files(self):
        self.check(previous_release(), BUILD)


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class Cluster(ClusterfsTest):
    def setUp(self):
        super().setUp()
        self.start_all(*PATIENT)
        self.wait_ready()
        self.nodes[0].d.add_dir("st", self.tmp + "/st", content="images", shared=1)
        for n in self.nodes:
            wait_until(lambda n=n: [s for s in n.d.get("/storage") if s["storage"] == "st"], f"{n.name} knows the storage")

    def problems(self):
        r = self.nodes[0].d.pvesm("cluster", "upgrade-check", "--output-format", "json", check=False)
        found = {(row["node"], row["code"], row.get("object")) for row in r.json if row["severity"] in ("warning", "error")}
        self.assertEqual(r.rc, 1 if found else 0, r)
        return found

    def wait_ready(self):
        wait_until(lambda: not self.problems(), "n1 may be upgraded", 60, 0.1)

    def test_upgrade_check(self):
        n1, n2, n3 = self.nodes
        self.assertEqual(n1.d.pvesm("cluster", "upgrade-check").lines[-1], "This node may be upgraded now.")
        for node, vmid in ((n1, 300), (n2, 301)):
            work = Import(self, node.d, vmid)
            self.assertEqual(self.problems(), {(node.name, "TASK_RUNNING", work.upid)})
            work.finish()
        n1.d.pvesm("activate", work.volid)
        n1.d.pvesm("migrate", "prepare", work.volid, "--target", "n2")
        self.assertEqual(self.problems(), {("n1", "MIGRATION_RUNNING", work.volid)})
        self.assertEqual(n1.d.pvesm("cluster", "upgrade-check", check=False).lines[-1], "Do not upgrade this node now.")
        n1.d.pvesm("migrate", "abort", work.volid)
        self.wait_ready()
        n3.stop_fs()
        os.makedirs(n3.pve + "/priv", exist_ok=True)  # left by a storaged that ran before the cluster was set up
        self.assertIn(("n3", "CLUSTER_DIRECTORY_READ_ONLY", n3.pve), self.problems())
        n3.d.stop()
        self.assertIn(("n3", "NODE_UNREACHABLE", None), self.problems())
        n3.kill_corosync()
        wait_until(lambda: ("n1", "NODE_OFFLINE", "n3") in self.problems(), "n3 is reported offline", 60, 0.2)

    def test_queued_caller_waits_until_clusterfs_is_writable(self):
        n1, n2, n3 = self.nodes
        n1.d.stop()
        n2.stop_fs()
        n3.stop_fs()
        wait_until(lambda: not n1.is_writable(), "n1 is read-only")
        n1.d = Daemon(n1.root, node="n1", ready=False, **activated(listen(self, n1.d.socket), n1.in_network()))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            call = pool.submit(n1.d.alloc, "st")
            wait_until(lambda: call.done() or "waiting for quorum" in n1.d.log, "storaged waits")
            n2.start_fs()
            self.assertEqual(call.result(), "st:100/vm-100-disk-0.raw")

    def test_bare_mount_point_is_not_taken_for_the_configuration(self):
        n1 = self.nodes[0]
        volid = n1.d.alloc("st")
        wait_until(lambda: not os.path.exists(n1.pve + "/priv/lock/storage-st"), "the lock is released")
        n1.stop_fs()
        self.refused(n1.d.request("POST", n1.d.at("st", "/activate"), {"volume": volid}), 503)
        n1.d.stop()
        os.symlink(n1.root + "/var/lib/clusterfs", n1.root + "/var/lib/storaged/clusterfs")  # its default place
        before = tree(n1.pve)
        n1.start()
        self.refused(n1.d.request("GET", "/storage"), 504)
        self.assertIn(("n1", "CHECK_FAILED", None), self.problems())
        self.assertEqual(tree(n1.pve), before)
        n1.start_fs()
        self.wait_ready()
        n1.d.pvesm("activate", volid)

    def test_import_from_another_node_survives_a_restart_of_either(self):
        n1, n2, _ = self.nodes
        for node, vmid in ((n2, 300), (n1, 301)):
            self.wait_ready()
            work = Import(self, n1.d, vmid, "n2")
            begin_stop(node.d)
            work.send()
            self.assertEqual(node.d.wait_dead(), 0)
            node.start(*PATIENT)
            work.expect_success()


if __name__ == "__main__":
    main(namespace=True)
