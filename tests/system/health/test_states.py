#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Problems and alarms name their objects, and each object has one state."""
import unittest

from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.api.monitoring import grant, run_round
from tests.lib.base.harness import IS_ASAN, DaemonTest, main, wait_until
from tests.lib.guests.backups import WithBackups
from tests.lib.guests.libvirtd import PATIENCE, has_libvirt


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


if __name__ == "__main__":
    main(namespace=True)
