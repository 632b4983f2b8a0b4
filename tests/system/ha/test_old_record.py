#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What HA has recorded about a node's death is no proof against a later boot of that node."""
import time
from pathlib import Path

from tests.lib.base.harness import main, wait_until
from tests.lib.ha.hacase import HaCase


class OldRecord(HaCase):
    def test_a_node_that_has_not_joined_again_keeps_its_write_lock(self):
        n1, n2, n3 = self.nodes
        self.add_guests(web=n3)
        n3.lose_power()
        self.wait_runs("web", n1, n2)
        for words in ("ha", "confirm-off", "n3"), ("ha", "remove", "unit:web"), ("fencing", "set", "--mode", "manual"):
            n1.d.pvesm(*words)
        self.wait(lambda: not self.record("web"), "HA has no guest left")
        n1.d.pvesm("unfence", "n3", "--force")

        n3.power_on()
        boot = Path(n3.root, "boot_id").read_text().strip()
        records = Path(n1.pve, "priv/storaged")
        self.wait(lambda: any(boot in path.read_text() for path in records.glob("*/n3.json")), "n3 has published its boot")
        with open(Path(n1.pve, "storage.cfg"), "a") as f:
            f.write("\nlvm: san\n\tvgname ibm\n\tshared 1\n\tdisable\n")
        self.assertEqual(self.node_record(n3)["state"], "down")

        n3.stop_network()
        wait_until(lambda: "n3" not in n1.online() and n1.is_writable(), "n3 is lost", 60)
        lock = records / "vg-writers/ibm@n3"
        lock.parent.mkdir(exist_ok=True)
        lock.touch()
        time.sleep(10)  # with a proof, the other nodes remove it within seconds
        self.assertTrue(lock.exists())


if __name__ == "__main__":
    main(namespace=True)
