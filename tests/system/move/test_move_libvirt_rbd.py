#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest of a real libvirtd moves to a real Ceph cluster and back."""
import os
import pathlib
import shutil
import unittest

from tests.lib.base.harness import BUILD, main, run, wait_until
from tests.lib.guests.libvirtd import has_libvirt
from tests.lib.guests.libvirtguest import WithLibvirt
from tests.lib.storage.ceph import CephTest, ceph


@unittest.skipUnless(has_libvirt(), "needs root, libvirtd, virsh and qemu-system-x86_64")
class Rbd(WithLibvirt, CephTest):
    def test_to_ceph_and_back(self):
        self.add_rbd()
        os.truncate(self.d.path(self.volid), len(self.data) + 512)  # no storage allocates this size
        volid = self.move(self.boot(self.volid), "kube", delete=1)
        self.domain_runs_on(volid)
        self.assertEqual(("<slice " in self.virsh("dumpxml", "web"), "<slice " in self.stored()), (True, False))
        self.power_off(volid)
        self.virsh("start", "web")
        self.domain_runs_on(volid)
        volid = self.move(volid, "two", delete=1)
        self.domain_runs_on(volid)
        self.assertNotIn("<auth", self.stored())
        self.power_off(volid)

    def test_krbd_stays_while_a_definition_names_its_device(self):
        self.add_rbd()
        self.power_off(self.boot(self.volid))
        self.move(self.volid, "kube")
        self.assertIn("guest web needs volume", self.d.pvesm("set", "kube", "--pool", "rbd", check=False).err)
        for value in "101":  # QEMU opens this disk itself
            self.d.pvesm("set", "kube", "--krbd", value)
        device = self.d.path(self.d.alloc("kube", 100))
        self.virsh("attach-disk", "web", device, "vdb", "--config", "--sourcetype", "block")
        for change in ("--krbd", "0"), ("--delete", "krbd"):
            self.assertIn("its definition names " + device, self.d.pvesm("set", "kube", *change, check=False).err)
        self.d.pvesm("set", "kube", "--krbd", "0", "--force")

    def test_an_image_that_was_named_by_hand(self):
        self.add_rbd(pool="rbd")
        self.power_off(self.boot(self.volid))
        name = self.move(self.volid, "kube", delete=1).split(":")[1]
        self.python(f"rbd.RBD().rename(io('rbd'), '{name}', 'web01')")
        pathlib.Path(self.tmp, "web.xml").write_text(self.stored().replace(name, "web01"))
        self.assertIn("no guest has it", self.d.pvesm("move", "kube:web01", "one", check=False).err)
        self.virsh("define", self.tmp + "/web.xml")
        self.virsh("start", "web")
        self.guest.writes()
        self.assertIn('"client"', pathlib.Path(self.root, "etc/pve/priv/storaged/leases/kube/web01").read_text())
        self.assertIn("kube:web01", self.d.pvesm("guest", "list").out)
        self.assertEqual([(use["volid"], use["loose"]) for use in self.d.get("/nodes/n1/storage/kube/uses")], [("kube:web01", 1)])
        self.assertIn("invalid volume name", self.d.pvesm("activate", "kube:web02", check=False).err)
        self.assertNotEqual(self.d.pvesm("deactivate", "kube:web01", check=False).rc, 0)
        self.virsh("destroy", "web")
        self.assertFalse(self.is_leased("kube:web01"))
        listing = run("script", "-qec", f"{BUILD}/pvesm --root {self.root} list kube", "/dev/null").out
        self.assertIn("kube:web01  vda of guest web on node n1", listing)

        self.d.pvesm("move", "kube:web01", "one")
        self.assertEqual(self.sources(self.stored()), self.expected(self.d.volids("one")))
        self.virsh("define", self.tmp + "/web.xml")
        self.assertRaisesRegex(AssertionError, "is outdated", self.virsh, "start", "web")
        self.d.pvesm("unmark", "kube:web01")
        self.virsh("start", "web")
        self.assertIn("the old volume is deleted", self.d.pvesm("guest", "move", "web", "two", "--delete", "1").out)
        self.domain_runs_on(*self.d.volids("two"))
        self.power_off(*self.d.volids("two"))

    def test_a_running_guest_is_enlarged_snapshotted_and_exported(self):
        self.add_rbd()
        volid = self.move(self.boot(self.volid), "kube")
        self.d.pvesm("resize", volid, "64M")
        self.assertIn(str(64 << 20), self.virsh("domblkinfo", "web", "vda"))
        self.d.pvesm("guest", "snapshot", "add", "web", "monday")
        self.assertIn("monday", self.d.pvesm("snapshot", "list", volid).out)
        self.guest.writes()
        pathlib.Path(self.root, "var/lib/libvirt/images").mkdir()
        self.d.pvesm("guest", "export", "web", self.tmp + "/backup")
        self.virsh("destroy", "web")
        self.virsh("create", pathlib.Path(self.tmp, "backup/domain.xml").rename(self.tmp + "/exported.xml"))
        self.guest.writes()

    def test_changes_wait_for_a_client_that_has_died(self):
        pool = self.add_rbd()
        volid = self.move(self.boot(self.volid), "kube")
        self.guest.writes()
        for command in f"resize {volid} 64M", "guest snapshot add web monday":
            self.python(f"image = rbd.Image(io('{pool}'), '{volid[5:]}')")  # it ends without closing that
            self.d.pvesm(*command.split())
        self.assertIn(str(64 << 20), self.virsh("domblkinfo", "web", "vda"))
        self.assertIn("monday", self.d.pvesm("snapshot", "list", volid).out)
        self.guest.writes()

    def test_preallocated_clusters_take_no_space(self):
        self.add_rbd()
        self.boot(self.volid, empty := self.d.alloc("two", 100, format="qcow2", size="65537K"))
        volid = self.move(empty, "kube")
        self.assertLess(self.d.get(self.d.at("kube", f"/content/{volid}"))["used"], 16 << 20)
        self.assertRegex(self.virsh("domblkinfo", "web", "vdb"), f"Capacity: +{65537 << 10}")

    def test_written_zeroes_take_no_space_with_or_without_a_slice(self):
        self.add_rbd()
        os.truncate(self.d.path(self.volid), len(self.data) + 512)  # its copy needs a slice
        zeroes = self.d.alloc("two", 100, size="32M", format="raw")
        pathlib.Path(self.d.path(zeroes)).write_bytes(bytes(32 << 20))
        self.boot(self.volid, zeroes)
        for volid in zeroes, self.volid:
            moved = self.d.pvesm("move", volid, "kube")
            self.assertNotIn("will take space", moved.out + moved.err)
            if volid == zeroes:
                self.assertLess(self.d.get(self.d.at("kube", f"/content/{self.d.volids('kube')[0]}"))["used"], 20 << 20)

    def test_a_target_that_libvirt_cannot_open_is_refused(self):
        self.python("rbd.RBD().namespace_create(io('rbd'), 'site')")
        self.add_rbd("space", "rbd", namespace="site")
        keyring = pathlib.Path(self.tmp, "site.keyring")
        keyring.write_text(self.new_key("site", mon="profile rbd", osd="profile rbd"))
        with open(shutil.copy(ceph.host_conf(self.lab), self.root + "/etc/pve/ceph.conf"), "a", encoding="utf-8") as f:
            f.write(f"[client.site]\nkeyring = {keyring}\n")
        self.d.pvesm("add", "rbd", "near", "--username", "site")
        self.power_off(self.boot(self.volid))
        self.assertIn("namespace of storage 'space'", self.d.pvesm("move", self.volid, "space", check=False).err)
        self.assertIn("a --keyring of its own", self.d.pvesm("move", self.volid, "near", check=False).err)
        self.d.pvesm("set", "near", "--keyring", str(keyring))
        volid = self.move(self.volid, "near", delete=1)
        self.virsh("start", "web")
        self.domain_runs_on(volid)

    def test_a_node_without_the_secret_gets_it(self):
        self.add_rbd()
        self.power_off(self.boot(self.volid))
        volid = self.move(self.volid, "kube", delete=1)
        secret, = pathlib.Path(self.root, "etc/libvirt/secrets").glob("*.xml")
        definition = shutil.copy(secret, self.tmp)
        self.virsh("secret-undefine", secret.stem)
        self.virsh("secret-define", definition)  # another start has not given it its value yet
        self.virsh("start", "web")
        self.virsh("destroy", "web")
        self.virsh("secret-undefine", secret.stem)
        self.virsh("start", "web")
        self.domain_runs_on(volid)

    def test_a_new_key_and_new_monitors_reach_libvirt(self):
        caps = {"mon": "profile rbd", "osd": "profile rbd"}
        self.add_rbd(username="web", keyring=self.new_key("web", **caps))
        self.power_off(self.boot(self.volid))
        volid = self.move(self.volid, "kube", delete=1)
        secret, = pathlib.Path(self.root, "etc/libvirt/secrets").glob("*.base64")
        self.mon("auth del", entity="client.web")
        keyring = pathlib.Path(self.tmp, "new.keyring")
        keyring.write_text(self.new_key("web", **caps))
        self.d.pvesm("set", "kube", "--keyring", str(keyring))
        wait_until(lambda: secret.read_text() in keyring.read_text(), "libvirt has the new key")
        self.d.pvesm("set", "kube", "--monhost", "127.0.0.1:3300")
        wait_until(lambda: "port='3300'" in self.stored(), "the definition has the new monitor")
        self.virsh("start", "web")
        self.domain_runs_on(volid)

    def test_a_guest_keeps_its_secret_when_the_user_changes(self):
        self.add_rbd()
        self.power_off(self.boot(self.volid))
        volid = self.move(self.volid, "kube", delete=1)
        file = pathlib.Path(self.tmp, "file")
        file.write_text(self.stored().replace("storaged-kube@admin", "storaged-kube"))  # as 0.4.0 named it
        self.virsh("define", str(file))
        for old, new in ("admin", "second"), ("second", "third"):
            self.virsh("start", "web")
            file.write_text(self.new_key(new, mon="profile rbd", osd="profile rbd"))
            self.d.pvesm("set", "kube", "--username", new, "--keyring", str(file))
            wait_until(lambda: f"storaged-kube@{new}" in self.stored(), "the definition has the new user", 60)
            self.virsh("managedsave", "web")
            self.virsh("start", "web")
            self.assertIn(f"username='{old}'", self.virsh("dumpxml", "web"))
            self.domain_runs_on(volid)
            self.virsh("destroy", "web")

    def test_new_disks_by_their_xml(self):
        self.add_rbd()
        self.power_off(self.boot(self.volid))
        self.virsh("detach-disk", "web", "vda", "--config")
        volids = self.d.alloc("kube", 100, size="16M"), self.d.alloc("two", 100, format="qcow2")
        file = pathlib.Path(self.tmp, "disk.xml")
        for words in (volids[0],), (volids[1], "--target", "vdb"):
            file.write_text(self.d.pvesm("guest", "disk-xml", *words).out)
            self.virsh("attach-device", "web", str(file), "--config")
        self.virsh("start", "web")
        self.domain_runs_on(*volids)
        self.cli_refused(self.d.pvesm("guest", "disk-xml", "kube:vm-100-disk-9", check=False), text="vm-100-disk-9")
        self.cli_refused(self.d.pvesm("guest", "disk-xml", volids[0], "--target", "vd1", check=False), text="invalid target")


if __name__ == "__main__":
    main()
