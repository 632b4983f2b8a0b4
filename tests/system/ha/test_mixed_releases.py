#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A libvirt guest fails over between this release and the previous one, with its latest definition."""
from pathlib import Path

from tests.lib.base.harness import main
from tests.lib.ha.halibvirt import LibvirtCase, Published
from tests.lib.releases.release import previous_release


class Mixed(LibvirtCase):
    def setUp(self):
        self.previous = previous_release("storaged-guest", "storaged-libvirt")
        super().setUp()
        self.copy = Path(self.n3.pve, "priv/storaged/ha/guests/vm%3Aweb.xml")

    def run_release(self, build, *nodes):
        for node in nodes:
            node.d.stop()
            node.start(*self.arguments, build=build)
        for node in self.nodes:
            self.wait(lambda: all(node.d.request("GET", f"/nodes/{other.name}/status").status == 200 for other in self.nodes), "the nodes answer")

    def add_and_edit(self):
        self.n1.d.pvesm("ha", "add", "vm:web", "--state", "started")
        self.wait(lambda: self.n1.pid_of("web") and self.record("web").get("guarded"), "the guest runs")
        self.n1.virsh("desc", "web", "--config", "the last edit")

    def wait_for_copy(self):
        self.wait(lambda: self.copy.exists() and "the last edit" in self.copy.read_text(), "the separate copy has the edit")

    def fail_over(self):
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: self.n2.pid_of("web") or self.n3.pid_of("web"), "the guest runs again")
        owner = self.n2 if self.n2.pid_of("web") else self.n3
        self.assertIn("the last edit", owner.virsh("desc", "web", "--config").out)

    def test_from_the_previous_release(self):
        self.run_release(self.previous, self.n1)
        self.add_and_edit()
        self.wait_for_copy()
        self.fail_over()

    def test_to_nodes_that_have_gone_back(self):
        self.add_and_edit()
        self.wait(lambda: "the last edit" in Published(self.n3).read_text(), "the record has the edit")
        self.assertFalse(self.copy.exists())
        self.run_release(self.previous, self.n2, self.n3)
        self.wait_for_copy()
        self.fail_over()

    def test_an_upgrade_under_the_running_guest_imports_its_definition(self):
        self.run_release(self.previous, *self.nodes)
        self.add_and_edit()
        self.wait_for_copy()
        pid = self.n1.pid_of("web")
        self.run_release(None, *self.nodes)
        self.wait(lambda: not self.copy.exists(), "the separate copy is gone")
        self.assertEqual((Published(self.n3).record()["owner"], self.n1.pid_of("web")), ("n1", pid))
        self.fail_over()

    def test_the_previous_release_drops_a_guest_that_was_recovered_from_it(self):
        self.arguments = (*self.arguments, "--gone-after", "1")
        self.run_release(None, self.n2, self.n3)
        self.run_release(self.previous, self.n1)
        records = Path(self.n2.pve, "priv/storaged")
        self.wait(lambda: all(any(records.glob(kind + "/*")) for kind in ("domains", "definitions")), "the guest is published")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: self.n2.d.pvesm("guest", "recover", "web", check=False).rc == 0, "n1 counts as gone")
        self.n1.power_on(build=self.previous)
        self.wait(lambda: not self.n1.has("web"), "n1 has removed its old definition")
        self.assertTrue(self.n2.runs("web"))


class SeveralDefinitions(LibvirtCase):
    def test_ha_does_not_adopt_an_outdated_definition(self):
        xml = Path(self.tmp, "web.xml")
        xml.write_text(self.n1.virsh("dumpxml", "web").out)
        self.n1.virsh("start", "web")
        self.n2.virsh("define", xml)
        self.n1.virsh("snapshot-create-as", "web", "nightly", "--disk-only", "--no-metadata")
        self.n1.virsh("destroy", "web")
        self.wait(lambda: any(".nightly" in path.read_text() for path in Path(self.n2.pve, "priv/storaged/domains").glob("*.json")),
                  "it is published")
        self.n1.virsh("undefine", "web")
        self.cli_refused(self.n2.d.pvesm("ha", "add", "vm:web", check=False), text="this definition is outdated")


if __name__ == "__main__":
    main(namespace=True)
