#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Pulled cables show on the storage of their LUN, on a node that nobody monitors."""
import json

from tests.lab.labkit import net, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase

WWID = san.wwid(1)


class Paths(LabCase):
    KIND = "pb"
    UP = ("--nodes", "1", "--luns", "1", "--size", "64", "--lock", "none", "--storaged")

    def wait_for(self, what, condition):
        rows = []

        def is_there():
            rows[:] = json.loads(self.must(1, "pvesm status --storage ibm --output-format json 2> /dev/null"))
            return condition(rows[0])
        try:
            wait_until(is_there, what, 150, 1)
        except AssertionError as e:
            raise AssertionError(f"{e}; it is {rows}") from None
        return rows[0]

    def test_two_cables(self):
        self.must(1, f"vgcreate ibm {san.device(1)} && pvesm add lvm ibm --vgname ibm --shared 1", timeout=120)
        row = self.wait_for("it names its LUN", lambda row: row.get("luns") and row["state"] == "active")
        self.assertEqual(row["luns"], [{"wwid": WWID, "state": "ok", "n_paths": 4, "n_active": 4}])

        self.fault("path-down", 1, net.FABRIC_A)
        lost = f"node n1 has 2 of 4 paths to LUN {WWID}"
        self.wait_for("it is degraded", lambda row: (row["state"], row.get("reason")) == ("degraded", lost))
        self.assertIn(lost, self.must(1, "pvesm health ibm", timeout=120))
        self.assertIn(lost, self.on(1, "pvesm doctor", timeout=120)[1])

        self.fault("path-down", 1, net.FABRIC_B)
        self.wait_for("it gives the SAN's cause", lambda row: not row["active"] and row.get("reason", "").startswith(f"LUN {WWID}: "))

        for fabric in (net.FABRIC_A, net.FABRIC_B):
            self.fault("path-up", 1, fabric)
        self.wait_for("it is back", lambda row: row["state"] == "active" and "problems" not in row)


if __name__ == "__main__":
    main()
