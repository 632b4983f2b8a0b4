#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""A linked clone has one lease and one ticket, whichever of its two ids is used, and whichever files earlier releases have left."""
import json
import os

from tests.lib.base.harness import main, needs_program
from tests.lib.cluster.nodes import Nodes
from tests.lib.releases.release import previous_release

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
        self.assertEqual(self.stored(), {SHORT: "n2"})

    def test_a_lease_is_one_file_that_names_the_alias(self):
        self.must("n1", "activate", LONG)
        self.assertEqual([(r["volume"], r["alias"]) for r in self.records("leases")], [(SHORT, LONG)])

    def test_each_file_of_an_earlier_release_is_a_lease(self):
        for files in ([LONG], [SHORT], [SHORT, LONG]):
            with self.subTest(files):
                for volume in files:
                    self.write_as_before(volume, "n2")
                for volume in (LONG, SHORT):
                    self.assertEqual(self.holders("n1", volume), {"n2": "exclusive"})
                    self.refused(self.ask("n1", "activate", volume), 409)
                self.must("n2", "deactivate", SHORT)
                self.assertEqual(self.stored(), {})

    def test_a_clone_migrates_between_this_release_and_the_previous_one(self):
        self.nodes["n2"].stop()
        self.node("n2", build=previous_release())
        self.volumes = (SHORT,)
        self.must("n1", "activate", LONG)
        for source, target in ("n1", "n2"), ("n2", "n1"):
            for volume in (LONG, SHORT):
                self.refused(self.ask(target, "activate", volume), 409)
            self.hand(source, "prepare", LONG, target=target)
            self.must(target, "activate", SHORT)
            self.hand(source, "commit", LONG)
            self.assertEqual(self.settles(), {target: "exclusive"})
        self.must("n1", "deactivate", SHORT)
        self.assertEqual((self.stored(), self.records("tickets")), ({}, []))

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
        self.assertEqual(self.stored(), {SHORT: "n1"})
        self.must("n1", "activate", SHORT)

    def test_a_damaged_old_record_is_not_a_free_lease(self):
        self.write_as_before(LONG, "n1")
        os.truncate(self.file(LONG), 5)
        self.assertIn(os.path.basename(self.file(LONG)), self.fails(self.ask("n2", "activate", SHORT)))


if __name__ == "__main__":
    main()
