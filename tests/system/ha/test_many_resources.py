#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster with more HA resources than a node may have jobs."""
from pathlib import Path

from tests.lib.base.harness import main, wait_until
from tests.lib.ha.hacase import STOPPED_UNITS, HaCase

RESOURCES = 1100


class ManyResources(HaCase):
    n_nodes = 1

    def test_their_inspections_leave_room_for_other_jobs(self):
        Path(self.n1.root, "etc/storaged/service-control").write_text(STOPPED_UNITS)
        self.write_ha("resources.cfg", "".join(f"unit: guest{i}\n\tstate stopped\n\n" for i in range(RESOURCES)))

        def count_adopted():
            rows = self.n1.d.get("/cluster/ha/status/current")  # a job, which the limit would refuse
            return sum(row["type"] == "service" and row.get("node") == "n1" for row in rows)
        wait_until(lambda: count_adopted() == RESOURCES, "HA has all resources", 300, 1)
        self.assertNotIn("limit of", self.n1.d.log)


if __name__ == "__main__":
    main(namespace=True)
