#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`guest recover` starts a dead node's guest as virt-install has made it, although it was never under HA."""
import json
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from halibvirt import LibvirtCase
from harness import main, wait_until


class Recover(LibvirtCase):
    arguments = ("--gone-after", "1")

    def test_it_keeps_its_uefi_variables_and_autostart_and_does_without_a_local_iso(self):
        def variables(n):
            return Path(n.root, "var/lib/libvirt/qemu/nvram/web_VARS.fd")

        def published():
            return json.loads(record.read_text()) if record.exists() else {}
        record = Path(self.n2.pve, f"priv/storaged/domains/{self.n1.virsh('domuuid', 'web').out.strip()}.json")
        seed, xml = Path(self.tmp, "seed.iso"), Path(self.tmp, "uefi.xml")
        seed.write_bytes(bytes(1 << 20))
        xml.write_text(self.n1.virsh("dumpxml", "web").out.replace("<os>", "<os firmware='efi'>"))
        self.n1.virsh("define", xml)
        self.n1.virsh("attach-disk", "web", seed, "hdc", "--type", "cdrom", "--config")
        self.wait(lambda: "seed.iso" in published().get("xml", ""), "the definition is published")
        self.n1.virsh("start", "web", "--paused")
        self.n1.virsh("autostart", "web")
        with variables(self.n1).open("r+b") as f:
            f.seek(0xd000)  # far behind the last variable
            f.write(b"boot entry")
        self.n1.d.pvesm("set", "shared", "--content", "images,iso")  # any change makes the node publish at once
        self.wait(lambda: published().get("firmware") and published().get("autostart"), "its state is published")

        self.n1.wait_unlocked()
        self.n1.lose_power()
        seed.unlink()
        self.wait(lambda: self.n2.d.pvesm("activate", self.volid, "--force", check=False).rc == 0, "n1 counts as gone")
        self.assertIn("guest web is on the offline node n1", self.n2.d.pvesm("guest", "list").err)
        self.n2.d.pvesm("guest", "recover", "web")
        self.assertTrue(self.n2.runs("web"))
        self.assertIn(b"boot entry", variables(self.n2).read_bytes())
        self.assertRegex(self.n2.virsh("dominfo", "web").out, "Autostart: +enable")

        self.n2.virsh("destroy", "web")
        seed.write_bytes(bytes(1 << 20))
        self.n1.power_on()
        self.wait(lambda: not self.n1.has("web"), "n1 has removed its old definition")
        self.assertFalse(self.n1.runs("web"))
        self.assertEqual(published()["node"], "n2")

    def test_the_last_definition_stays_if_the_recovery_was_undone(self):
        records = Path(self.n2.pve, "priv/storaged")
        self.wait(lambda: all(any(records.glob(kind + "/*")) for kind in ("domains", "definitions")), "it is published")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: self.n2.d.pvesm("guest", "recover", "web", check=False).rc == 0, "n1 counts as gone")
        self.n2.virsh("destroy", "web")
        self.n2.virsh("undefine", "web")
        self.wait(lambda: not any('"web"' in path.read_text() for path in records.glob("definitions/n2.json")), "n2 has published that")
        self.n1.power_on()
        wait_until(lambda: not any(records.glob("superseded/*")), "n1 has dropped the note", 120, 0.5)
        self.n1.virsh("start", "web")

    def test_a_missing_lease_does_not_prove_that_its_node_is_off(self):
        self.n2.d.stop()
        self.n2.start("--gone-after", "3600")
        self.wait(lambda: all(any(Path(self.n2.pve, "priv/storaged").glob(kind + "/*")) for kind in ("domains", "definitions")), "it is published")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: self.n2.d.get("/cluster/guests/stranded"), "it is listed")
        self.assertIn("Not restarted: web\n", self.n2.d.pvesm("doctor", "--human", check=False).out)
        self.assertIn("3600", self.n2.d.pvesm("guest", "recover", "web", check=False).err)
        self.assertFalse(self.n2.has("web"))

    def test_the_doctor_prints_the_command_that_starts_it(self):
        self.n1.virsh("domrename", "web", "old web")
        self.wait(lambda: all(any("old web" in path.read_text() for path in Path(self.n2.pve, "priv/storaged", kind).glob("*.json"))
                              for kind in ("domains", "definitions")), "it is published")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: self.n2.d.get("/cluster/guests/stranded"), "it is listed")
        self.assertIn("    pvesm guest recover 'old web'\n", self.n2.d.pvesm("doctor", "--human", check=False).out)
        self.assertIn("`pvesm guest recover 'old web'`", self.n2.d.pvesm("guest", "list").err)
        self.wait(lambda: self.n2.d.pvesm("guest", "recover", "old web", check=False).rc == 0, "it starts")

    def test_a_stopped_guest_does_not_migrate_without_its_uefi_variables(self):
        xml = Path(self.tmp, "uefi.xml")
        xml.write_text(self.n1.virsh("dumpxml", "web").out.replace(
            "<os>", f"<os><loader readonly='yes' type='pflash'>/usr/share/OVMF/OVMF_CODE_4M.fd</loader><nvram>{self.tmp}/vars.fd</nvram>"))
        self.n1.virsh("define", xml)
        self.assertIn("UEFI variables are only on this node", self.n1.d.pvesm("guest", "migrate", "web", "n2", check=False).err)


if __name__ == "__main__":
    main(namespace=True)
