#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The manager on real Corosync and clusterfs. The test writes what agents would report, so that it chooses the evidence."""
import json
from pathlib import Path

from tests.lib.base.harness import main, wait_until
from tests.lib.ha.fencecase import FenceCase


class Manager(FenceCase):
    has_watchdogs = True

    def put(self, name, **members):
        path = Path(self.n2.pve, "priv/storaged/ha", name + ".json")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.with_suffix(".new").write_text(json.dumps({"version": 1, **members}))
        path.with_suffix(".new").rename(path)

    def get(self, name):
        try:
            return json.loads(Path(self.n2.pve, "priv/storaged/ha", name + ".json").read_text())
        except FileNotFoundError:
            return {}

    def report(self, node, **row):
        self.put("reports/" + node, boot="b", storages=["sx"], resources=[{"id": "vm:web", **row}])

    # Guarantee: one-writer
    def test_a_guest_leaves_a_dead_manager_only_with_both_proofs(self):
        guest = "guests/vm%3Aweb"
        self.assertFalse(Path(self.n2.pve, "priv/storaged/ha").exists(), "without resources nothing is written")
        self.hook("exit 1", on=self.n2)
        self.configure("fencing: auto\nfence-delay: 1\nwatchdog-timeout: 30\n")
        for n in self.nodes:
            self.put("nodes/" + n.name, number=1, state="up", boot="b", boots=1, watchdog=1, **{"can-fence": ["sx"]})
            self.report(n.name, running=n is self.n1, defined=n is self.n1)
        self.put("profiles/vm%3Aweb", storages=["sx"])
        Path(self.n2.pve, "ha").mkdir(exist_ok=True)
        Path(self.n2.pve, "ha/resources.cfg").write_text("vm: web\n")
        for state in ("stopped", "started"):
            wait_until(lambda state=state: self.get(guest).get("state") == state, f"the guest is {state}", 30)
            self.report("n1", running=True, defined=True, order=self.get(guest)["order"], outcome="running")
        self.assertEqual(self.get(guest)["owner"], "n1")
        wait_until(lambda: self.node_state("n1", on=self.n2)["watchdog"], "n1 has armed its watchdog")
        self.n1.wait_unlocked()

        self.n1.lose_power()
        wait_until(lambda: self.get("nodes/n1").get("proof") == "watchdog", "the guest no longer runs", 40)
        wait_until(lambda: self.node_state("n1", on=self.n2)["state"] == "incomplete", "the fence has failed", 30)
        self.assertEqual([self.get(guest)[key] for key in ("state", "owner")], ["fence", "n1"])

        for n in (self.n2, self.n3):
            self.hook(on=n)
        wait_until(lambda: self.get(guest)["owner"] == "n2", "the guest has a new owner", 60)
        self.assertEqual(self.get(guest)["state"], "started")

    def test_a_fenced_node_is_the_manager_only_if_no_other_is_left(self):
        """It could neither fence another node nor end its own fence."""
        def managers():
            return [n for n in self.nodes if self.get("beats/" + n.name).get("manager")]
        Path(self.n2.pve, "ha").mkdir(exist_ok=True)
        Path(self.n2.pve, "ha/resources.cfg").write_text("vm: web\n")
        for n in self.n2, self.n3:
            n.d.stop()
        wait_until(lambda: self.n1 in managers(), "n1 is the manager", 60)
        for n in self.n2, self.n3:
            n.start()
        self.put("../fencing/state", nodes={"n1": {"state": "fenced", "boot": "earlier", "automatic": 1, "storages": {}}})
        wait_until(lambda: managers() in ([self.n2], [self.n3]), "another node is the manager", 60)
        for n in self.n2, self.n3:
            n.d.stop()
        wait_until(lambda: self.n1 in managers(), "n1 is the manager again", 60)


if __name__ == "__main__":
    main(namespace=True)
