#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What pvesm lun test and lun-test do without a SAN: refusals because of the nodes, and damaged results."""
import unittest
from pathlib import Path

from tests.lib.base.harness import DaemonTest, main, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.releases.release import too_old_release

WWID = "36000000000000000000000000ab00001"


def refusal(daemon, *words):
    result = daemon.pvesm(*words, check=False)
    assert result.rc != 0, result.out
    return result.err


@unittest.skipUnless(cluster_is_possible(), "needs root and Corosync")
class Nodes(ClusterTest):
    # Guarantee: upgrades
    def test_old_and_missing_nodes_are_refused(self):
        n1, n2, n3 = self.nodes
        for n in self.nodes:
            n.start(build=too_old_release() if n is n2 else None)
        for n in self.nodes:
            wait_until(lambda n=n: n1.d.request("GET", f"/nodes/{n.name}/version").status == 200, f"n1 reaches {n.name}")
        test = ("lun", "test", WWID, "--confirm", WWID)
        self.assertIn("node 'n2' runs storaged 0.5.0, which is too old", refusal(n1.d, *test))
        self.assertIn("no node sees it", refusal(n1.d, *test, "--nodes", "n1,n3"))
        n3.kill_corosync()
        wait_until(lambda: "node 'n3' is offline" in refusal(n1.d, *test, "--nodes", "n1,n3"), "n3 is offline", 60)
        n2.kill_corosync()
        wait_until(lambda: not n1.quorate(), "n1 loses the quorum", 60)
        self.assertIn("no quorum", refusal(n1.d, *test, "--nodes", "n1"))
        self.assertEqual(list(Path(n1.d.config).parent.glob("priv/storaged/lun-tests/*")), [])


class Results(DaemonTest):
    def test_a_damaged_result_is_named_and_can_be_removed(self):
        record = Path(self.d.config).parent / f"priv/storaged/array-results/{WWID}.json"
        record.parent.mkdir(parents=True)
        record.write_text(f'{{"wwid": "{WWID}", "verdict": "sound"}}')
        self.assertIn(f"pvesm lun-test remove {WWID}", refusal(self.d, "lun-test", "list"))
        self.assertIn(f"pvesm lun-test remove {WWID}", refusal(self.d, "lun", "test", WWID, "--confirm", WWID))
        self.assertIn(f"pvesm lun-test remove {WWID}", self.d.pvesm("doctor", check=False).out)
        self.d.pvesm("lun-test", "remove", WWID)
        self.assertEqual(self.d.get("/cluster/lun-tests"), [])
        for action in ("remove", "show"):
            self.assertIn("there is no test result", refusal(self.d, "lun-test", action, WWID))

    def test_options_of_a_new_test_are_refused_for_one_that_has_begun(self):
        self.assertIn("either --continue or --abort", refusal(self.d, "lun", "test", WWID, "--continue", "--abort"))
        self.assertIn("leave it out with --abort", refusal(self.d, "lun", "test", WWID, "--abort", "--hold"))


if __name__ == "__main__":
    main(namespace=True)
