#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""GET /events: what is reported, to whom, and what happens when a listener or a node fails."""
import os
import resource
import signal
import socket
import struct
import time
import unittest

from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.api.monitoring import Clock, RecordedSan, grant, memory, replace
from tests.lib.api.sse import Listener
from tests.lib.base.harness import IS_ASAN, DaemonTest, MiB, main, needs_root, tmpfs, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.releases.release import ReleaseNode, previous_release
from tests.lib.storage.recorded import FIRST


def listen(test, client, **params):
    listener = Listener(client, **params)
    test.addCleanup(listener.close)
    return listener


class OneNode(DaemonTest):
    def test_definitions_and_states(self):
        events = listen(self, self.d)
        self.assertEqual(events.response.headers["Content-Type"], "text/event-stream")
        self.d.add_dir("st")
        events.expect("storage", storage="st", action="added", node="n1")
        self.assertGreater(events.expect("status", storage="st", state="active")["total"], 0)
        self.d.put("/storage/st", disable=1)
        events.expect("storage", storage="st", action="changed")
        events.expect("status", storage="st", state="disabled")
        self.write_config(f"dir: gone\n\tpath {self.tmp}\n\tis_mountpoint 1\n")
        events.expect("storage", storage="st", action="removed")
        self.assertIn("mount", events.expect("status", storage="gone", state="inactive")["reason"])

    def test_volumes_and_locks(self):
        self.d.add_dir("st")
        self.d.add_dir("other")
        events = listen(self, self.d)
        volid = self.d.alloc("st", 100)
        events.expect("volume", storage="st", action="alloc", volid=volid, vmid=100, content="images")
        events.expect("locks", node="n1")
        self.d.volids("st")
        self.refused(self.d.request("POST", self.d.at("st", "/content"), {"vmid": 100, "filename": "vm-100-disk-0.raw", "size": "1M"}), 400)
        self.d.pvesm("resize", volid, "2M")
        copy = self.d.done(self.d.post(self.d.at("st", "/content/" + volid), target="other"))
        self.d.pvesm("free", volid)
        events.expect("volume", action="free")
        self.assertEqual([(data["action"], data["volid"]) for kind, data in events.seen if kind == "volume"],
                         [("alloc", volid), ("resize", volid), ("copy", copy), ("free", volid)])

    @needs_root()
    def test_task_with_progress_and_the_new_usage(self):
        with tmpfs(self.tmp + "/fs", "200M") as path, socket.create_server(self.tmp + "/in", family=socket.AF_UNIX) as server:
            self.d.add_dir("st", path)
            events = listen(self, self.d)
            upid = self.d.post(self.d.at("st", "/import"), volume="100/vm-100-disk-0.raw", format="raw+size", **{"from": f"unix://{self.tmp}/in"})
            events.expect("task", upid=upid, status="running", user="root@pam")
            with server.accept()[0] as stream:
                stream.sendall(struct.pack("<Q", 32 * MiB) + b"x" * 16 * MiB)
                self.assertEqual(events.expect("task", lambda task: task.get("progress", {}).get("total"), upid=upid)["progress"]["total"], 32 * MiB)
                stream.sendall(b"x" * 16 * MiB)
            events.expect("task", upid=upid, status="stopped", exitstatus="OK")
            events.expect("status", storage="st", used=32 * MiB)

    def test_paths_of_luns(self):
        san = RecordedSan(self.d)
        events = listen(self, self.d, types="lun")
        self.d.add_dir("st")
        san.fail(1)
        events.expect("lun", wwid=FIRST, state="degraded", n_paths=4, n_active=3)
        san.reread()
        san.fail(0)
        events.expect("lun", wwid=FIRST, state="ok", n_active=4)
        self.assertEqual([kind for kind, _ in events.seen if kind != "ping"], ["hello", "lun", "lun"])
        self.refused(self.d.request("GET", "/events", {"types": "lun,weather"}), 400, "types")

    def test_health_and_alarms(self):
        image = self.d.add_dir("st") + "/images/100/vm-100-disk-0.qcow2"
        replace(image, "damaged")
        self.d.put("/cluster/monitor", interval=1, delay=0)
        events = listen(self, self.d)
        self.assertEqual([check["code"] for check in events.expect("health", storage="st")["checks"]], ["IMAGE_HEADER_INVALID"])
        events.expect("alarm")
        os.unlink(image)
        events.expect("health", storage="st", checks=[])

    def test_resumes_without_loss_or_repetition(self):
        self.d.add_dir("st")
        first = listen(self, self.d)
        first.expect("volume", volid=self.d.alloc("st", 100))
        first.close()
        missed = [self.d.alloc("st", vmid) for vmid in (101, 102)]
        for params in ({"last_id": first.last_id}, {"last-event-id": first.last_id}):
            second = listen(self, self.d, **params)
            self.assertEqual(second.hello["resumed"], 1)
            self.assertEqual([second.expect("volume")["volid"] for _ in missed], missed)

    def test_a_stop_does_not_wait_and_old_ids_get_a_reset(self):
        self.d.stop()
        self.start_daemon(args=("--stop-timeout", "600"))
        old = listen(self, self.d)
        self.d.stop()
        self.assertNotIn("waiting up to", self.d.log)
        self.start_daemon()
        for last_id in (old.last_id, "nonsense", listen(self, self.d).last_id + "999"):
            events = listen(self, self.d, last_id=last_id)
            self.assertEqual(events.hello["resumed"], 0)
            events.expect("reset", reason="unknown-id")

    def test_a_slow_listener_gets_a_reset_and_costs_no_memory(self):
        stalled, quick = listen(self, self.d), listen(self, self.d, types="storage")
        sizes = []
        for turn in range(40):
            self.write_config("".join(f"dir: s{i}\n\tpath /nowhere/{turn}\n\tdisable\n\n" for i in range(300)))
            quick.expect("storage", storage="s299")
            quick.unclaimed.clear()
            sizes.append(memory(self.d.pid))
        self.assertEqual(sum(kind == "storage" for kind, _ in quick.seen), 40 * 300)
        if not IS_ASAN:
            self.assertLess(sizes[-1] - sizes[15], MiB, "the later turns have made over 2 MiB of events")
        stalled.expect("reset", reason="overflow")
        self.write_config("")
        stalled.expect("storage", storage="s0", action="removed")


class Rights(DaemonTest):
    daemon_args = HTTPS_ARGS

    # Guarantee: access
    def test_only_what_the_user_may_see(self):
        self.refused(Https(self.d).request("GET", "/events"), 401)
        rights = {"/storage/mine": "PVEDatastoreUser", "/vms/100": "PVEVMAdmin", "/storage/last": "PVEAuditor"}
        events = listen(self, Https(self.d, token=grant(self.root, rights)))
        everything = listen(self, self.d)
        for storage in ("mine", "secret"):
            self.d.add_dir(storage)
            self.d.pvesm("free", self.d.alloc(storage, 999))
        RecordedSan(self.d)
        for kind in ("task", "locks", "lun"):
            everything.expect(kind)
        events.expect("volume", volid=self.d.alloc("mine", 100))
        self.assertEqual({(kind, data.get("storage"), data.get("vmid")) for kind, data in events.seen if kind not in ("hello", "ping", "reset")},
                         {("storage", "mine", None), ("status", "mine", None), ("volume", "mine", 100)})

        events.unclaimed.clear()
        grant(self.root, {"/storage/last": "PVEAuditor"})
        events.expect("reset", reason="rights")
        events.seen.clear()
        self.d.alloc("mine", 100)
        self.d.add_dir("last")
        events.expect("storage", storage="last")
        self.assertNotIn("mine", str(events.seen))

        replace(self.root + "/etc/pve/user.cfg", "user:ann@pve:1:0::::::\n")
        events.expect("bye", reason="unauthorized")
        self.assertIsNone(events.read())

    # Guarantee: access
    def test_the_stream_ends_with_its_ticket(self):
        clock = Clock(self.tmp)
        self.d.stop()
        self.start_daemon(env=clock.env)
        grant(self.root, {"/": "PVEAuditor"})
        self.d.put("/access/password", userid="ann@pve", password="correct horse")
        ann = Https(self.d)
        ann.login("ann@pve", "correct horse")
        events = listen(self, ann)
        self.d.add_dir("early")
        events.expect("storage", storage="early")
        clock.set(time.time() + 7300)
        self.d.add_dir("late")
        events.expect("bye", reason="unauthorized")
        self.assertNotIn("late", [data.get("storage") for _, data in events.seen])
        ann.login("ann@pve", "correct horse")
        listen(self, ann, last_id=events.last_id).expect("storage", storage="late")

    def test_500_idle_listeners_over_tls(self):
        ann = Https(self.d, token=grant(self.root, {"/": "PVEAuditor"}))
        ann.get("/version")
        before = memory(self.d.pid)
        listeners = [listen(self, ann) for _ in range(500)]
        self.d.add_dir("st")
        for events in listeners:
            events.expect("storage", storage="st")
        cost = memory(self.d.pid) - before
        print(f"      500 listeners: {cost / 1e6:.1f} MB")
        if not IS_ASAN:
            self.assertLessEqual(cost, 10e6)
        listeners += [listen(self, ann) for _ in range(100)]
        self.assertIn("user 'ann@pve' already has 600", ann.request("HEAD", "/events").reason)
        listeners.append(listen(self, self.d))  # the rest is kept for other users
        for events in listeners:
            events.close()
        wait_until(lambda: b'storaged_event_listeners{node="n1"} 0\n' in self.d.request("GET", "/metrics").body, "the streams are freed", 60, 0.1)


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class Cluster(ClusterfsTest):
    node_class = ReleaseNode

    def check_reaches(self, events, node):
        volid = node.d.alloc("own")
        self.within(1, lambda: events.expect("volume", node=node.name, volid=volid))

    def test_changes_reach_other_nodes_whatever_a_third_does(self):
        n1, n2, n3 = self.start_all()
        events = listen(self, n1.d)
        for node in (n2, n3):
            events.expect("reset", node=node.name, reason="node-connected")
        n2.d.add_dir("own")
        events.expect("storage", storage="own", action="added")
        for node in self.nodes:
            events.expect("status", node=node.name, storage="own", state="active")
        self.check_reaches(events, n3)

        listen(self, n3.d).expect("reset", node="n2", reason="node-connected")
        os.kill(n3.d.pid, signal.SIGSTOP)
        self.check_reaches(events, n2)
        self.check_reaches(events, n2)

        n2.d.kill()
        events.unclaimed.clear()
        n2.start()
        events.expect("reset", node="n2", reason="node-connected")
        self.check_reaches(events, n2)

        n3.lose_power()
        self.check_reaches(events, n2)
        events.expect("cluster", lambda cluster: [node["online"] for node in cluster["nodes"]] == [1, 1, 0], quorate=1)
        self.check_reaches(events, n2)
        self.assertEqual([sum(kind == wanted for kind, _ in events.seen) for wanted in ("storage", "volume")], [1, 6])
        n2.kill_corosync()
        events.expect("cluster", quorate=0)

    def test_a_node_of_the_previous_release_harms_nothing(self):
        self.nodes[2].build = previous_release()
        n1, n2, n3 = self.start_all()
        wait_until(lambda: n1.d.request("GET", "/nodes/n3/workers").status == 200, "n1 can ask n3", 60)
        events = listen(self, n1.d)
        events.expect("reset", node="n2", reason="node-connected")
        n3.d.add_dir("own")
        events.expect("storage", storage="own", action="added")
        events.expect("status", node="n2", storage="own", state="active")
        self.check_reaches(events, n2)
        n1.d.put("/cluster/monitor", always=1)
        n3.d.alloc("own")


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(8192, resource.getrlimit(resource.RLIMIT_NOFILE)[1]),) * 2)
    main(namespace=True)
