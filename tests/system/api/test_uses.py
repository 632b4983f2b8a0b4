#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Which guests have a volume, and a removal that respects them."""
from tests.lib.api import openapi
from tests.lib.api.accounts import AccessTest
from tests.lib.base.harness import main
from tests.lib.guests.qemuguest import write_conf


class Uses(AccessTest):
    def setUp(self):
        super().setUp()
        openapi.watch(self.d)
        self.d.add_dir("vm", content="images", shared=1)
        self.boot, self.old, self.spare, self.far = (self.d.alloc("vm", vmid) for vmid in (100, 100, 100, 101))
        write_conf(self.d, 100, f"name: erp\nscsi0: {self.boot}\n\n[before]\nscsi1: {self.old}\n")
        write_conf(self.d, 101, f"virtio0: {self.far}\n", node="gone")

    def uses(self, client, *members):
        return {use["volid"]: tuple(map(use.get, members)) for use in client.get(self.d.at("vm", "/uses"))}

    def test_slots_and_states(self):
        self.assertEqual(self.uses(self.d, "guest", "slot", "section", "state", "open"), {
            self.boot: ("100", "scsi0", None, "stopped", 0), self.old: ("100", "scsi1", "before", "stopped", 0),
            self.far: ("101", "virtio0", None, "unknown", 1)})

    def test_guests_are_named_only_to_who_may_see_them(self):
        self.assertEqual(self.uses(self.account("ann", "/storage PVEDatastoreAdmin"), "guest", "name", "slot")[self.boot], (None, None, "scsi0"))
        self.assertEqual(self.uses(self.account("bob", "/storage PVEDatastoreUser")), {})

    def test_a_template_only_if_unused(self):
        def unbootable():
            return [row["object"] for row in self.d.get("/nodes/n1/doctor") if row["code"] == "GUEST_DISK_TEMPLATE"]
        route = self.d.at("vm", "/template")
        self.assertIn("scsi0 of guest 100", self.fails(self.d.request("POST", route, {"volume": self.boot, "if-unused": 1})))
        self.d.post(route, volume=self.spare, if_unused=1, sync=1)
        self.assertEqual(unbootable(), [])
        done = self.d.pvesm("template", self.boot)
        self.assertIn("can't be written", done.err)
        self.assertEqual(unbootable(), ["100"])
        write_conf(self.d, 100, f"template: 1\nscsi0: {done.out.strip()}\n")
        self.assertEqual(unbootable(), [])

    def test_removal_only_if_unused(self):
        def remove(volid):
            return self.d.request("DELETE", self.d.at("vm", f"/content/{volid}"), {"if-unused": 1})
        self.assertIn("scsi0 of guest 100", self.fails(remove(self.boot)))
        self.assertIn("guest 100", self.fails(remove(self.old)))
        self.d.done(remove(self.spare).data)
        self.assertCountEqual(self.d.volids("vm"), [self.boot, self.old, self.far])


if __name__ == "__main__":
    main()
