#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm report in a cluster: with a frozen node, a stopped one, one of the previous release, and a frozen /etc/pve."""
import json
import os
import signal
import unittest

from tests.lib.api.report import Report, journal_stand_in
from tests.lib.base.harness import main, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.cluster.clusterfs import ClusterfsTest
from tests.lib.releases.release import PREVIOUS, previous_release

NOT_HERE = {"cluster/links.json"}  # this cluster has no /etc/pve/corosync.conf


@unittest.skipUnless(cluster_is_possible(), "needs root and Corosync")
class Nodes(ClusterTest):
    def wait_for_links(self):
        for n in self.nodes:
            wait_until(lambda n=n: self.nodes[0].d.request("GET", f"/nodes/{n.name}/version").status == 200, f"n1 reaches {n.name}")

    def test_a_node_that_hangs_or_is_down_is_one_line(self):
        n1, _, n3 = self.start_all(env=journal_stand_in(self.tmp, 'echo "log of $STORAGED_ROOT"'))
        self.wait_for_links()
        self.assertEqual(Report(n1.d).gaps.keys() - NOT_HERE, set())

        os.kill(n3.d.pid, signal.SIGSTOP)
        frozen = self.within(20, lambda: Report(n1.d, "--timeout", "5"), "the report")
        n3.d.kill()
        down = Report(n1.d)
        self.assertRegex(frozen.gaps["nodes/n3/*"], "no answer within 5 s|'n3' does not answer")
        self.assertIn("n3", down.gaps["nodes/n3/*"])
        for report in frozen, down:
            self.assertEqual([name for name in [*report.gaps, *report.files] if name.startswith("nodes/n3")], ["nodes/n3/*"])
            self.assertIn("cluster/status.json", report.files)
            for n in self.nodes[:2]:
                self.assertEqual(report.files[f"nodes/{n.name}/journal-storaged.txt"], f"log of {n.root}\n")

    def test_the_previous_release_is_reported_in_full(self):
        for n in self.nodes:
            n.start(build=previous_release() if n.name == "n2" else None, env=journal_stand_in(self.tmp, "true"))
        self.wait_for_links()
        old = self.nodes[1].d
        old.add_dir("st", content="images")
        old.pvesm("free", old.alloc("st"))
        report = Report(self.nodes[0].d)
        of_san = {"nodes/n2/luns.json", "nodes/n2/ports.json", "nodes/n2/lun-facts.json"}  # it is built without the SAN's plugin
        self.assertEqual(report.gaps.keys() - NOT_HERE - of_san, set())
        self.assertEqual(json.loads(report.files["nodes/n2/version.json"])["storaged"], PREVIOUS)
        self.assertTrue([name for name in report.files if name.startswith("nodes/n2/tasks/")])


@unittest.skipUnless(cluster_is_possible(), "needs root and Corosync")
class ClusterDirectory(ClusterfsTest):
    n_nodes = 2

    def test_the_journal_is_included_with_a_warning_while_etc_pve_hangs(self):
        n1, _ = self.start_all(env=journal_stand_in(self.tmp, "echo a line"))
        n1.fs.send_signal(signal.SIGSTOP)
        try:
            report = self.within(20, lambda: Report(n1.d, "--timeout", "5"), "the report")
        finally:
            n1.fs.send_signal(signal.SIGCONT)
        self.assertEqual(report.files["nodes/n1/journal-storaged.txt"], "a line\n")
        self.assertIn("cluster/records.json", report.gaps)
        self.assertIn("Warning: node 'n1' could not search the report", report.out)


if __name__ == "__main__":
    main(namespace=True)
