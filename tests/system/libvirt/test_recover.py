#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`guest recover` starts a dead node's guest as virt-install has made it, although it was never under HA."""
import json
import shutil
from pathlib import Path

from tests.lib.api.monitoring import Inbox
from tests.lib.base.harness import main, wait_until
from tests.lib.ha.halibvirt import LibvirtCase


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
        self.assertNotIn("last writes", self.n1.d.log)

    def test_the_last_definition_stays_if_the_recovery_was_undone(self):
        def published_by_n2():
            try:
                return (records / "definitions/n2.json").read_text()
            except FileNotFoundError:  # a node without guests removes its record
                return ""

        records = Path(self.n2.pve, "priv/storaged")
        self.wait(lambda: all(any(records.glob(kind + "/*")) for kind in ("domains", "definitions")), "it is published")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: self.n2.d.pvesm("guest", "recover", "web", check=False).rc == 0, "n1 counts as gone")
        self.n2.virsh("destroy", "web")
        self.n2.virsh("undefine", "web")
        self.wait(lambda: '"web"' not in published_by_n2(), "n2 has published that")
        self.n1.power_on()
        self.wait(lambda: self.n1.virsh("start", "web", check=False).rc == 0, "n1 may start its own definition", 120)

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
        shown = self.n2.d.pvesm("guest", "show", "old web")
        self.assertRegex(shown.out, r"node:? +n1")
        for said in shown.err, self.n2.d.pvesm("guest", "start", "old web", check=False).err:
            self.assertIn("`pvesm guest recover 'old web'`", said)
        self.wait(lambda: self.n2.d.pvesm("guest", "recover", "old web", check=False).rc == 0, "it starts")

    def test_a_stopped_guest_does_not_migrate_without_its_uefi_variables(self):
        xml = Path(self.tmp, "uefi.xml")
        xml.write_text(self.n1.virsh("dumpxml", "web").out.replace(
            "<os>", f"<os><loader readonly='yes' type='pflash'>/usr/share/OVMF/OVMF_CODE_4M.fd</loader><nvram>{self.tmp}/vars.fd</nvram>"))
        self.n1.virsh("define", xml)
        self.assertIn("UEFI variables are only on this node", self.n1.d.pvesm("guest", "migrate", "web", "n2", check=False).err)


class LongList(LibvirtCase):
    """A few guests with many long paths stand in for thousands of guests."""
    arguments = ("--gone-after", "1")

    def define_large(self, name, n_disks):
        folder = self.tmp + "/missing" + ("/" + "x" * 200) * 15
        disks = "".join(f"<disk type='file'><driver type='raw'/><source file='{folder}/{name}-{i}'/>"
                        f"<target dev='sd{chr(97 + i // 26)}{chr(97 + i % 26)}' bus='scsi'/></disk>" for i in range(n_disks))
        xml = Path(self.tmp, "large.xml")
        xml.write_text(f"<domain type='qemu'><name>{name}</name><memory unit='MiB'>16</memory><os><type arch='x86_64'>hvm</type></os>"
                       f"<devices>{disks}</devices></domain>")
        self.n1.virsh("define", xml)

    def read_parts(self):
        paths = Path(self.n2.pve, "priv/storaged/definitions").glob("n1*.json")
        try:
            return {path.stem: [row["name"] for row in json.loads(path.read_text())["guests"]] for path in paths}
        except FileNotFoundError:  # a part was removed meanwhile
            return self.read_parts()

    def wait_published(self, names):
        self.wait(lambda: sorted(sum(self.read_parts().values(), [])) == sorted(names), "each guest is published once")

    def test_a_list_above_one_mib_is_published_and_read_in_full(self):
        large = [f"large{i}" for i in range(8)]
        for name in large:
            self.define_large(name, 50)
        self.wait_published(["web", *large])
        self.assertEqual(sorted(self.read_parts()), ["n1", "n1@1"])

        with self.subTest("a part without guests is removed"):
            for name in self.read_parts()["n1@1"]:
                if name != "web":
                    self.n1.virsh("undefine", name)
                    large.remove(name)
            self.n1.virsh("undefine", "web")
            self.wait_published(large)
            self.assertEqual(list(self.read_parts()), ["n1"])

        # This guest is too large for the rest of the first part.
        self.define_large("last", 100)
        self.n1.virsh("attach-disk", "last", self.disk, "vda", "--config")
        self.wait(lambda: any(self.volid in path.read_text() for path in Path(self.n2.pve, "priv/storaged/definitions").glob("n1@1.json")),
                  "the volume is published in the second part")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        stranded = wait_until(lambda: self.n2.d.get("/cluster/guests/stranded"), "n1 is offline", 60, 0.2)
        self.assertEqual(sorted(row["name"] for row in stranded), sorted([*large, "last"]))
        self.assertIn("guest last", self.n2.d.pvesm("free", self.volid, check=False).err)

    def test_a_list_that_does_not_fit_raises_an_alarm(self):
        inbox = Inbox(self.n1.d, self.tmp)
        self.define_large("huge", 400)
        self.assertIn("the other nodes have an outdated one", inbox.expect("guests-unpublished:n1", "raised", *(n.d for n in self.nodes))["summary"])
        self.assertIn("GUESTS_NOT_PUBLISHED", self.n1.d.pvesm("doctor", "--output-format", "json", check=False).out)
        self.n1.virsh("undefine", "huge")
        inbox.expect("guests-unpublished:n1", "ended", *(n.d for n in self.nodes))


class WithoutFence(LibvirtCase):
    """The storage can't fence, and time proves nothing."""
    fencing, arguments = "manual", ("--gone-after", "3600")

    def setUp(self):
        super().setUp()
        self.copy = Path(self.n2.pve, f"priv/storaged/domains/{self.n1.virsh('domuuid', 'web').out.strip()}.json")
        self.n1.virsh("start", "web")
        self.wait(lambda: self.copy.exists() and Path(self.n2.pve, "priv/storaged/definitions/n1.json").exists(), "it is published")

    def cut_n1(self):
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: self.n2.online() == ["n2", "n3"] and self.n2.is_writable(), "n1 is lost")

    def recover(self, *options):
        return self.n2.d.pvesm("guest", "recover", "web", *options, check=False)

    def test_one_command_recovers_it_and_neither_a_refusal_nor_a_backup_is_in_the_way(self):
        backups, export = Path(self.tmp, "backups"), self.images / "monday"
        self.n1.d.pvesm("add", "dir", "backups", "--path", backups, "--content", "backup", "--shared", "1")
        Path(self.n1.root, "var/lib/libvirt/images").mkdir()
        self.n1.d.pvesm("guest", "export", "web", export)
        restored = Path(self.tmp, "restored")  # a test of the restore, on a copy of the disk
        restored.mkdir()
        for image in export.glob("*.qcow2"):
            (restored / image.name).write_bytes(image.read_bytes())
        Path(self.tmp, "restored.xml").write_text((export / "domain.xml").read_text().replace(str(export), str(restored)))
        self.n3.virsh("define", Path(self.tmp, "restored.xml"))
        self.n3.virsh("start", "web")
        self.define(self.n3, "zebra", self.n3.d.path(self.n3.d.alloc("shared", 101, size="2M")))
        self.wait(lambda: len(list(self.copy.parent.glob("*.json"))) == 2, "n3 has published its guests")
        self.cut_n1()
        shutil.copy(self.disk, backups / "web.raw")
        for image in export.glob("*.qcow2"):
            image.touch()

        definitions = Path(self.n2.root, "etc/libvirt/qemu")
        definitions.mkdir(exist_ok=True)
        before = self.copy.read_text(), definitions.stat().st_mtime_ns
        self.assertEqual(json.loads(before[0])["node"], "n1")
        self.assertIn("power it off and run `pvesm guest recover web --force`", self.recover().err)
        self.assertEqual((self.copy.read_text(), definitions.stat().st_mtime_ns), before)
        self.assertIn("already has a guest", self.n3.d.pvesm("guest", "recover", "web", "--force", check=False).err)

        shutil.copy(self.disk, self.images / "unknown.raw")
        self.assertRegex(self.recover().err, f"last recorded on {self.volid}, but .*unknown.raw .* add --force")
        self.n2.d.pvesm("guest", "recover", "web", "--force")
        self.assertTrue(self.n2.runs("web"))
        self.assertIn(self.disk, self.n2.virsh("domblklist", "web").out)

    def test_force_does_not_start_it_below_an_unpublished_overlay(self):
        xml = Path(self.tmp, "same.xml")
        xml.write_text(self.n1.virsh("dumpxml", "--inactive", "web").out)
        self.n2.virsh("define", xml)  # as on sites that define each guest everywhere
        self.n1.wait_unlocked()
        self.n1.d.stop()
        self.n1.d.kill = lambda: None
        self.n1.virsh("snapshot-create-as", "web", "night", "--disk-only", "--no-metadata")
        self.cut_n1()
        Path(self.disk).with_suffix(".night").touch()
        self.assertRegex(self.recover("--force").err, "the overlay .*night is newer .* --start 0")
        self.n2.d.pvesm("guest", "recover", "web", "--force", "--start", "0")
        self.assertEqual((bool(self.n2.runs("web")), json.loads(self.copy.read_text())["node"]), (False, "n2"))

    def test_a_switch_that_was_only_half_published_is_refused(self):
        before, image = self.copy.read_text(), f"{self.tmp}/elsewhere.raw"
        self.n1.virsh("blockcopy", "web", "vda", image, "--transient-job", "--wait", "--pivot")
        self.wait(lambda: image in self.copy.read_text(), "the definition is published")
        volumes = Path(self.n2.pve, "priv/storaged/definitions/n1.json")
        self.wait(lambda: image in (text := volumes.read_text()) and Path(self.disk).name not in text, "the list of disks is published")
        self.cut_n1()
        self.copy.write_text(before)  # as if n1 had died before its second write
        self.assertIn(f"its node has also published {image} as disk vda", self.recover("--force").err)
        self.assertFalse(self.n2.has("web"))

    def test_the_returning_node_reports_a_copy_that_nobody_knew_of(self):
        image = f"{self.tmp}/elsewhere.raw"
        self.n1.wait_unlocked()
        self.n1.d.stop()
        self.n1.d.kill = lambda: None
        self.n1.virsh("blockcopy", "web", "vda", image, "--transient-job", "--wait", "--pivot")
        self.cut_n1()
        self.n2.d.pvesm("guest", "recover", "web", "--force")
        self.n1.power_on()
        self.wait(lambda: not self.n1.has("web"), "n1 has removed its old definition")
        self.assertIn(f"from node 'n1' without {image}", self.n1.d.pvesm("doctor", check=False).out)

    def test_a_start_without_quorum_is_queued(self):
        for vmid, name in (101, "cancelled"), (102, "db"):
            self.define(self.n1, name, self.n1.d.path(self.n1.d.alloc("shared", vmid, size="1M")))
        self.n1.virsh("managedsave", "web")  # as libvirt-guests does
        self.cut_n1()
        self.n1.stop_network()
        self.n1.power_on()
        for name in "cancelled", "db", "web":
            self.assertRegex(self.n1.virsh("start", name, check=False).err, "The start is queued .* even if you asked for a paused start")
        self.n1.d.pvesm("guest", "stop", "cancelled")
        self.n1.start_network()
        self.wait(lambda: self.n1.d.log.count("started, because its start was queued") >= 2, "two guests have started")
        self.assertIn("restored", self.n1.virsh("domstate", "web", "--reason").out)
        self.assertEqual(sorted(self.n1.virsh("list", "--name").out.split()), ["db", "web"])


if __name__ == "__main__":
    main(namespace=True)
