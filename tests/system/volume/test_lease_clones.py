#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A linked clone has one lease and one ticket, whichever of its two ids is used, and whatever 0.2.0 does to the records."""
import json
import os

from tests.lib.base.harness import main, needs_program, wait_until
from tests.lib.cluster.nodes import Nodes

LONG = "sh:900/base-900-disk-0.qcow2/901/vm-901-disk-0.qcow2"
SHORT = "sh:901/vm-901-disk-0.qcow2"


@needs_program("qemu-img")
class Clones(Nodes):
    volumes = ()

    def setUp(self):
        super().setUp()
        self.begin()
        d = self.nodes["n1"]
        d.pvesm("template", d.alloc("sh", 900, "vm-900-disk-0.qcow2"))
        d.pvesm("clone", "sh:900/base-900-disk-0.qcow2", "901")

    def file(self, volume):
        return f"{self.cluster}/priv/storaged/leases/sh/" + volume[3:].replace("/", "%2F")

    def write_as_before(self, volume, node, **more):
        """As 0.2.0 writes a lease: under the id that it was given, and only the members that it knows."""
        os.makedirs(os.path.dirname(self.file(volume)), exist_ok=True)
        with open(self.file(volume), "w", encoding="ascii") as f:
            json.dump({"volume": volume, "node": node, "mode": "exclusive", "since": 1, "generation": 7, **more}, f)

    def stored(self):
        return {r["volume"]: r["node"] for r in self.records("leases")}

    def test_both_ids_are_one_lease(self):
        for first, second in ((LONG, SHORT), (SHORT, LONG)):
            with self.subTest(first):
                self.must("n1", "activate", first)
                self.assertIn("'n1'", self.refused(self.ask("n2", "activate", second), 409).message)
                self.assertIn("'n1'", self.nodes["n2"].pvesm("free", second, check=False).err)
                self.assertEqual(self.holders("n2", second), {"n1": "exclusive"})
                listed = {r["volid"]: r.get("holders", []) for r in self.nodes["n2"].content("sh", details="holders")}
                self.assertEqual([h["node"] for h in listed[LONG]], ["n1"])
                self.must("n1", "deactivate", second)
                self.assertEqual(self.stored(), {})

    def test_both_ids_are_one_ticket(self):
        self.must("n1", "activate", SHORT)
        self.hand("n1", "prepare", LONG, target="n2")
        self.assertEqual(len(self.nodes["n1"].get("/cluster/migrate")), 1)
        self.must("n2", "activate", SHORT)
        self.hand("n1", "commit", SHORT)
        self.volumes = (SHORT,)
        self.assertEqual(self.settles(), {"n2": "exclusive"})
        self.assertEqual(self.stored(), {SHORT: "n2", LONG: "n2"})

    def test_an_old_record_is_respected_and_only_its_holder_carries_it_over(self):
        self.write_as_before(LONG, "n1")
        self.assertEqual(self.holders("n2", SHORT), {"n1": "exclusive"})
        self.refused(self.ask("n2", "activate", SHORT), 409)
        self.assertEqual(self.stored(), {LONG: "n1"})  # 0.2.0 would leave a copy behind
        self.must("n1", "activate", SHORT)
        self.assertEqual(self.stored(), {SHORT: "n1", LONG: "n1"})
        self.must("n1", "deactivate", SHORT)
        self.assertEqual(self.stored(), {})

    def test_one_file_alone_is_a_lease(self):
        for removed in (LONG, SHORT):
            with self.subTest(removed):
                self.must("n2", "activate", LONG)
                os.unlink(self.file(removed))  # 0.2.0 on n2 would take the other one for its lease
                for volume in (LONG, SHORT):
                    self.assertEqual(self.holders("n1", volume), {"n2": "exclusive"})
                    self.refused(self.ask("n1", "activate", volume), 409)
                self.must("n2", "deactivate", removed)
                self.assertEqual(self.stored(), {})

    def test_a_takeover_by_an_older_node_leaves_the_other_file_in_force(self):
        for changed, other in ((LONG, SHORT), (SHORT, LONG)):
            with self.subTest(changed):
                self.must("n1", "activate", LONG)
                self.write_as_before(changed, "n3")
                self.assertIn("'n3'", self.refused(self.ask("n1", "activate", other), 409).message)
                self.must("n1", "deactivate", other)
                self.assertEqual(self.stored(), {changed: "n3"})
                os.unlink(self.file(changed))  # n3 deactivates it
                self.must("n2", "activate", other)
                self.must("n2", "deactivate", other)
                self.assertEqual(self.stored(), {})

    def test_an_older_target_stays_under_the_id_that_it_used(self):
        self.must("n1", "activate", LONG)
        self.hand("n1", "prepare", LONG, target="n2")
        self.nodes["n2"].stop()
        self.write_as_before(LONG, "n1", partner="n2", mode="shared", generation=self.records("leases")[0]["generation"])
        ticket = f"{self.cluster}/priv/storaged/tickets/" + LONG.replace(":", "%3A").replace("/", "%2F")
        with open(ticket, encoding="ascii") as f:
            decided = {**json.load(f), "state": "committing"}
        with open(self.tmp + "/ticket", "w", encoding="ascii") as f:
            json.dump(decided, f)
        os.rename(self.tmp + "/ticket", ticket)  # n2 commits, in the one file that it knows
        wait_until(lambda: self.stored() == {LONG: "n2"}, "the source has left")

    def test_two_leases_of_one_node_become_one(self):
        self.write_as_before(LONG, "n1")
        self.write_as_before(SHORT, "n1", generation=8)
        self.must("n1", "deactivate", LONG)
        self.assertEqual(self.stored(), {})

    def test_two_leases_that_disagree_block_the_volume_until_one_is_released(self):
        self.write_as_before(LONG, "n1")
        self.write_as_before(SHORT, "n2")
        self.assertEqual(self.holders("n1", LONG), {"n1": "exclusive", "n2": "exclusive"})
        for node in ("n1", "n2"):
            self.assertIn("active on both", self.refused(self.ask(node, "activate", LONG), 409).message)
            self.assertIn("active on both", self.nodes[node].pvesm("free", SHORT, check=False).err)
            self.refused(self.migrate(node, "prepare", SHORT, target="n3"), 409)
        self.must("n2", "deactivate", LONG)
        self.assertEqual(self.stored(), {LONG: "n1"})
        self.must("n1", "activate", SHORT)
        self.assertEqual(self.stored(), {SHORT: "n1", LONG: "n1"})

    def test_a_damaged_old_record_is_not_a_free_lease(self):
        self.write_as_before(LONG, "n1")
        os.truncate(self.file(LONG), 5)
        self.assertIn(os.path.basename(self.file(LONG)), self.fails(self.ask("n2", "activate", SHORT)))


if __name__ == "__main__":
    main()
