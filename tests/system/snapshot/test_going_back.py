#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A libvirt guest that goes back in time gets a new generation ID, and the UEFI variables of its snapshot."""
import json
import re
from pathlib import Path

from tests.lib.base.harness import main, wait_until
from tests.lib.ha.halibvirt import LibvirtCase


class GoingBack(LibvirtCase):
    def setUp(self):
        super().setUp()
        disk = self.n1.d.path(self.n1.d.alloc("shared", 101, size="2M", format="qcow2"))
        self.xml = Path(self.tmp, "dc.xml")
        self.xml.write_text("<domain type='qemu'><name>dc</name><genid/><memory unit='MiB'>64</memory>"
                            "<os firmware='efi'><type arch='x86_64' machine='q35'>hvm</type></os><features><acpi/></features>"
                            f"<devices><disk type='file'><driver type='qcow2'/><source file='{disk}'/><target dev='vda'/></disk></devices></domain>")
        self.n1.virsh("define", self.xml)
        self.variables(self.n1).write_bytes(b"monday")
        self.states = Path(self.n1.pve, "priv/storaged/snapshot-firmware")

    def variables(self, node):
        path = Path(node.root, "var/lib/libvirt/qemu/nvram/dc_VARS.fd")
        path.parent.mkdir(parents=True, exist_ok=True)
        return path

    def generation(self, node):
        return re.search("<genid>(.*)</genid>", node.virsh("dumpxml", "dc").out)[1]

    def snapshot(self, node, verb, **more):
        return node.d.pvesm("guest", "snapshot", verb, "dc", "monday", **more)

    def test_a_rollback_on_another_node(self):
        self.snapshot(self.n1, "add")
        self.xml.write_text(self.n1.virsh("dumpxml", "dc").out.replace(self.n1.root, self.n2.root))
        old = self.generation(self.n1)
        self.n1.virsh("undefine", "--nvram", "dc")
        self.n2.virsh("define", self.xml)
        self.variables(self.n2).write_bytes(b"tuesday")
        self.snapshot(self.n2, "rollback")
        self.assertEqual(self.variables(self.n2).read_bytes(), b"monday")
        self.assertNotEqual(self.generation(self.n2), old)
        self.assertEqual([path.stat().st_mode & 0o077 for path in self.states.iterdir()], [0])
        self.snapshot(self.n2, "remove")
        wait_until(lambda: not list(self.states.iterdir()), "the state is removed")

    def test_a_snapshot_without_its_own_state_still_rolls_back(self):
        self.snapshot(self.n1, "add")
        self.variables(self.n1).write_bytes(b"tuesday")
        state, = self.states.iterdir()
        for spoil in lambda: state.write_text(json.dumps(json.loads(state.read_text()) | {"time": 1})), state.unlink:
            spoil()
            old = self.generation(self.n1)
            said = self.snapshot(self.n1, "rollback")
            self.assertIn("has only the disks", said.out + said.err)
            self.assertEqual(self.variables(self.n1).read_bytes(), b"tuesday")
            self.assertNotEqual(self.generation(self.n1), old)

    def test_an_export_renews_only_its_own_id(self):
        old = self.generation(self.n1)
        self.xml.write_text(self.n1.virsh("dumpxml", "web").out.replace("</uuid>", f"</uuid><genid>{old}</genid>"))
        self.n1.virsh("define", self.xml)
        self.n1.virsh("start", "web")
        Path(self.n1.root, "var/lib/libvirt/images").mkdir()
        self.n1.d.pvesm("guest", "export", "web", self.images / "monday")
        self.assertIn("<genid/>", (self.images / "monday/domain.xml").read_text())
        self.assertIn(old, self.n1.virsh("dumpxml", "--inactive", "web").out)


if __name__ == "__main__":
    main(namespace=True)
