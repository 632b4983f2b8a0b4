#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: true-reports
"""Problems and alarms name their objects, each object has one state, and changes are announced."""
import os
import unittest

from tests.lib.api import openapi
from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.api.monitoring import grant, run_round
from tests.lib.api.sse import Listener
from tests.lib.base.harness import IS_ASAN, DaemonTest, main, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.full import FullStorage
from tests.lib.guests.backups import WithBackups
from tests.lib.guests.libvirtd import PATIENCE, has_libvirt


def checked(daemon, path):
    reply = daemon.request("GET", path)
    openapi.check("GET", path, reply.json)
    return reply.json["data"]


@unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")
class FailingBackup(WithBackups, DaemonTest):
    daemon_args = HTTPS_ARGS

    def setUp(self):
        super().setUp()
        self.d.pvesm("monitor", "set", "--delay", "0")
        self.d.pvesm("option", "set", "--backup-scratch", self.tmp + "/missing")
        self.d.pvesm("backup-job", "add", "night", "--schedule", "yearly", "--storage", "nas", "--all", "1")
        wait_until(lambda: self.of_job(self.d, "/cluster/problems"), "the backup has failed", PATIENCE, 0.1)
        run_round(self.d)

    @staticmethod
    def of_job(client, path):
        return [(row["code"], row.get("guest")) for row in client.get(path) if row.get("job") == "night"]

    def test_the_alarm_of_a_hidden_guest_is_hidden(self):
        for role, guest in ("PVEAuditor", "web"), ("NoAccess", None):
            ann = Https(self.d, token=grant(self.root, {"/": "PVEAuditor", "/vms/web": role}))
            for path, code in ("/cluster/alarms", "backup-overdue"), ("/cluster/problems", "BACKUP_OVERDUE"), ("/cluster/doctor", "BACKUP_OVERDUE"):
                self.assertEqual(self.of_job(ann, path), [(code, guest)] if guest else [], path)
                self.assertEqual("backup-overdue:web" in repr(ann.get(path)), bool(guest), path)

    def test_the_job_and_its_guest_have_the_problem(self):
        job = checked(self.d, "/cluster/backup")[0]
        self.assertEqual((job["state"], [p["code"] for p in job["problems"]]), ("failing", ["BACKUP_OVERDUE"]))
        self.assertIn("the job 'night' is failing: the backup of guest web", self.d.pvesm("backup-job", "list").err)
        guest = checked(self.d, "/cluster/guests")["guests"][0]
        self.assertEqual((guest["status"], [p["code"] for p in guest["problems"]]), ("running", ["BACKUP_OVERDUE"]))
        ann = Https(self.d, token=grant(self.root, {"/vms/web": "PVEAuditor"}))
        own, = ann.get("/cluster/guests")["guests"]
        self.assertEqual((own["id"], own["volumes"]), ("web", []))
        self.assertEqual([p["summary"] for p in own["problems"]], ["guest web has the problem BACKUP_OVERDUE: ask an administrator"])
        self.assertNotRegex(repr(own["problems"]), "night|missing")
        ann = Https(self.d, token=grant(self.root, {"/vms/other": "PVEAuditor"}))
        self.assertEqual(ann.get("/cluster/guests")["guests"], [])


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class Announcements(FullStorage):
    def listen(self):
        events = Listener(self.n3.d)
        self.addCleanup(events.close)
        return events

    def test_an_alarm_ends_on_all_nodes_with_its_cause(self):
        """Nobody follows the events, and no round of checks comes."""
        self.n2.d.pvesm("free", self.raise_alarm())
        wait_until(lambda: not self.alarms(), "the alarm has ended")

    def test_the_end_of_a_problem_is_announced(self):
        events = self.listen()
        path = self.n1.d.path(self.raise_alarm())
        events.expect("alarm")
        os.unlink(path)
        events.expect("alarm", lambda _: not self.alarms())
        events.expect("change", topic="problems", where=lambda _: not self.problems())

    def test_changes_of_the_cluster_are_announced(self):
        events = self.listen()
        self.n1.d.pvesm("fencing", "set", "--mode", "manual")
        events.expect("change", topic="fencing")
        self.n2.d.post("/cluster/ha/groups", group="near", nodes="n1")
        events.expect("change", topic="ha")
        self.assertEqual([(row["node"], row["state"]) for row in checked(self.n1.d, "/cluster/node-states")],
                         [("n1", "online"), ("n2", "online"), ("n3", "online")])


if __name__ == "__main__":
    main(namespace=True)
