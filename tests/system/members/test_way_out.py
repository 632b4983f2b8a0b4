#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The removal of storaged-clusterfs, and a new host name."""
import os

from tests.lib.base.harness import REPO, DaemonTest, main, run


class Removal(DaemonTest):
    wants_daemon = False

    def put(self, path, text=""):
        run("install", "-D", "/dev/stdin", self.root + path, stdin=text.encode())

    def configure(self, n_nodes):
        self.put("/etc/corosync/corosync.conf", "nodelist {\n" + "  node {\n  }\n" * n_nodes + "  #node {\n}\n")

    def prerm(self, action, **env):
        return run("sh", REPO + "/debian/storaged-clusterfs.prerm", action, env=dict(os.environ, DPKG_ROOT=self.root, **env), check=False)

    def test_only_a_member_with_other_nodes_is_refused(self):
        self.configure(2)
        self.assertEqual(self.prerm("remove").rc, 0, "this cluster does not use clusterfs")
        self.put("/var/lib/storaged/clusterfs/clusterfs.db")
        refusal = self.prerm("remove")
        self.assertEqual(refusal.rc, 1)
        self.assertRegex(refusal.err, "(?s)pvecm delnode.*STORAGED_FORCE_REMOVE=1")
        self.assertEqual((self.prerm("upgrade").rc, self.prerm("remove", STORAGED_FORCE_REMOVE="1").rc), (0, 0))
        self.configure(1)
        self.assertEqual(self.prerm("remove").rc, 0)
        self.configure(3)
        self.put("/usr/bin/pmxcfs")
        self.assertEqual(self.prerm("remove").rc, 0)


class Renamed(DaemonTest):
    def test_local_disks_follow_the_node(self):
        self.d.add_dir("fast")
        volume = self.d.alloc("fast")
        self.d.pvesm("activate", volume)
        self.d.stop()
        self.start_daemon(node="kvm1")
        self.assertRegex(self.d.pvesm("holders", volume).out, "kvm1 +exclusive +lease")
        for command in "activate", "deactivate", "free":
            self.d.pvesm(command, volume)


if __name__ == "__main__":
    main()
