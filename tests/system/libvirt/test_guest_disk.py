#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm guest disk add, remove and resize, with a real libvirtd."""
import concurrent.futures
import pathlib
import unittest
import xml.etree.ElementTree as ET

from tests.lib.base.harness import IS_ASAN, DaemonTest, MiB, main, wait_until
from tests.lib.guests.libvirtd import PATIENCE, has_libvirt
from tests.lib.guests.libvirtguest import WithLibvirt
from tests.lib.ha.halibvirt import LibvirtCase

ACPI_EJECT_PORT = 0xAE08
NEW = "two:100/vm-100-disk-0.raw"


@unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")
class OneNode(WithLibvirt, DaemonTest):
    def setUp(self):
        super().setUp()
        self.boot(self.volid)
        self.virsh("destroy", "web")
        self.redefine("</os>", "</os><features><acpi/></features>")

    def redefine(self, old, new):
        xml = pathlib.Path(self.tmp, "web.xml")
        xml.write_text(xml.read_text().replace(old, new, 1))
        self.virsh("define", xml)

    def start(self):
        self.virsh("start", "web")
        self.guest.writes()

    def command(self, verb, *words):
        return self.d.pvesm("guest", "disk", verb, "web", *words).out

    def refusal(self, verb, *words):
        done = self.d.pvesm("guest", "disk", verb, "web", *words, check=False)
        self.assertNotEqual(done.rc, 0, words)
        return done.err

    def element(self, name):
        return ET.fromstring(self.virsh("dumpxml", "web")).find(f"devices/disk/target[@dev='{name}']/..")

    def eject(self, name):
        """Does what a guest's operating system does once it has given a PCI device up."""
        slot = int(self.element(name).find("address").get("slot"), 16)
        self.virsh("qemu-monitor-command", "web", "--hmp", f"o /w {ACPI_EJECT_PORT} {1 << slot}")

    def capacity(self, name):
        return int(self.virsh("domblkinfo", "web", name).split()[1])

    def test_each_listing_shows_what_libvirt_has_now(self):
        """A stopped guest without snapshots and saved memory is read in a shorter way than the others."""
        def read(**query):
            guests = self.d.get("/nodes/n1/guests", **query)
            return [(g["name"], g["running"], g.get("pinned", ""), [n["volume"] for n in g["needs"] if "volume" in n]) for g in guests]
        stopped = [("web", 0, "", [self.volid])]
        self.assertEqual([read(), read(name="web", only_named=1), read(name="other", only_named=1)], [stopped, stopped, []])
        self.start()
        self.assertEqual(read(), [("web", 1, "", [self.volid])])
        self.virsh("managedsave", "web")
        self.assertIn("save", read()[0][2])
        self.virsh("managedsave-remove", "web")
        self.assertEqual(read(), stopped)
        self.virsh("snapshot-create-as", "web", "first", "--disk-only", "--diskspec", f"vda,file={self.tmp}/overlay")
        self.assertIn("snapshots", read()[0][2])

    def test_a_running_guest_gets_a_disk_that_grows_and_is_released_only_after_the_guest_gave_it_up(self):
        self.start()
        self.assertIn(f"attached volume '{NEW}' to guest web as vdb", self.command("add", "--storage", "two", "--size", "8M"))
        self.domain_runs_on(self.volid, NEW)
        driver = self.element("vdb").find("driver")
        self.assertEqual([driver.get(key) for key in ("cache", "discard", "error_policy")], ["none", "unmap", "stop"])
        self.command("resize", "vdb", "+4M")
        self.assertEqual(self.capacity("vdb"), 12 * MiB)
        self.refusal("resize", NEW, "4M")
        self.assertEqual(self.capacity("vdb"), 12 * MiB)

        self.assertIn("has not given disk vdb up", self.refusal("remove", "vdb", "--free", "--timeout", "1"))
        self.domain_runs_on(self.volid, NEW)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            removal = pool.submit(self.command, "remove", "vdb")
            wait_until(lambda: self.d.get("/nodes/localhost/tasks", source="active"), "the removal begins", PATIENCE)
            self.eject("vdb")
            self.assertIn(f"kept volume '{NEW}'", removal.result())
        self.domain_runs_on(self.volid)
        self.assertEqual((self.d.volids("two"), self.is_leased(NEW)), ([NEW], False))

        self.command("add", "--volume", NEW)
        self.domain_runs_on(self.volid, NEW)
        self.power_off(self.volid)

    def test_a_guest_with_scsi_disks_gets_another_one(self):
        self.redefine("<target dev='vda'/></disk>", "<target dev='sda' bus='scsi'/></disk><controller type='scsi' model='virtio-scsi'/>")
        self.start()
        self.assertIn("as sdb", self.command("add", "--storage", "two", "--size", "8M", "--format", "qcow2"))
        self.domain_runs_on(self.volid, NEW.replace("raw", "qcow2"))
        self.command("resize", "sdb", "16M")
        self.assertEqual(self.capacity("sdb"), 16 * MiB)
        self.virsh("suspend", "web")
        self.assertIn("is paused", self.refusal("remove", "sdb"))
        self.virsh("resume", "web")
        self.command("remove", "sdb", "--free")
        self.domain_runs_on(self.volid)
        self.assertEqual(self.d.volids("two"), [])

    def test_a_stopped_guest_keeps_no_lease_and_its_first_disk_gets_a_free_vmid(self):
        data = self.read(self.volid)
        self.command("remove", self.volid)
        self.assertEqual(self.sources(self.stored()), [])
        self.same(self.read(self.volid), data)
        self.command("add", "--storage", "two", "--size", "8M")
        self.command("add", "--storage", "two", "--size", "4M")
        volids = ["two:101/vm-101-disk-0.qcow2", "two:101/vm-101-disk-1.qcow2"]
        self.assertEqual(self.sources(self.stored()), self.expected(volids))
        self.assertFalse(any(map(self.is_leased, volids)))
        self.command("resize", "vdb", "+1M")
        self.assertEqual(self.capacity("vdb"), 5 * MiB)
        self.assertIn("passwd='secret'", self.stored())
        self.start()
        self.domain_runs_on(*volids)

    def test_refusals_change_nothing(self):
        other = self.disk("two", vmid=200)
        self.virsh("attach-disk", "web", pathlib.Path(self.tmp, "web.xml"), "vdc", "--config")
        pathlib.Path(self.tmp, "db.xml").write_text(
            "<domain type='qemu'><name>db</name><memory>16384</memory><os><type>hvm</type></os><devices>"
            f"<disk type='file'><source file='{self.d.path(other)}'/><target dev='vda'/></disk></devices></domain>")
        self.virsh("define", self.tmp + "/db.xml")
        self.virsh("attach-disk", "db", self.d.path(self.disk("one")), "vdb", "--config")
        self.assertIn("one:101/", self.command("add", "--storage", "one", "--size", "1M"), "db has a disk with the VMID 100, too")
        template = self.d.pvesm("template", self.disk("two", "qcow2", vmid=300)).out.strip()
        before = self.stored(), self.d.volids("one"), self.d.volids("two")
        for words, expected in {
            ("add",): "give --storage and --size",
            ("add", "--storage", "two"): "give --storage and --size",
            ("add", "--volume", other, "--size", "1M"): "or only --volume",
            ("add", "--storage", "two", "--size", "0"): "size",
            ("add", "--storage", "three", "--size", "1M"): "three",
            ("add", "--volume", other): "is vda of guest db",
            ("add", "--volume", self.volid): "is vda of guest web",
            ("add", "--volume", template): "not a writable disk",
            ("add", "--volume", "two:100/vm-100-disk-7.raw"): "vm-100-disk-7",
            ("remove", "vdb"): "has no disk 'vdb'",
            ("remove", other, "--free"): "has no disk",
            ("remove", "vdc", "--free"): "not a volume of a storage",
            ("resize", "vdc", "+1M"): "not a volume of a storage",
            ("resize", "vda", "+0"): "grow by 0",
        }.items():
            with self.subTest(words):
                self.assertIn(expected, self.refusal(*words))
        self.assertEqual((self.stored(), self.d.volids("one"), self.d.volids("two")), before)

    def test_a_volume_that_a_process_writes_to_is_refused(self):
        volid = self.disk("two")
        with open(self.d.path(volid), "r+b"):
            self.assertIn("held open for writing", self.refusal("add", "--volume", volid))
        self.command("add", "--volume", volid)

    def test_a_new_disk_comes_after_the_others_and_stays_on_their_controller(self):
        self.redefine("<target dev='vda'/></disk>", "<target dev='sdg' bus='scsi'/></disk><controller type='scsi' model='virtio-scsi'/>")
        self.assertIn("as sdh", self.command("add", "--storage", "two", "--size", "1M"))
        controllers = ET.fromstring(self.stored()).findall("devices/controller[@type='scsi']")
        self.assertEqual([c.get("model") for c in controllers], ["virtio-scsi"])
        self.start()
        self.domain_runs_on(self.volid, NEW)

    def test_a_removal_can_be_undone_although_a_snapshot_of_libvirt_has_the_volume(self):
        self.command("remove", "vda")
        self.command("add", "--storage", "two", "--size", "1M", "--format", "qcow2")
        [volid] = self.d.volids("two")
        self.virsh("snapshot-create-as", "web", "monday")
        self.assertIn("vda in snapshot monday", self.refusal("remove", "vda", "--free"))
        self.command("add", "--volume", volid)
        self.assertEqual(self.sources(self.stored()), self.expected([volid]))

    def test_a_disk_that_libvirt_refuses_leaves_nothing(self):
        self.redefine("<features><acpi/></features>", "")  # without ACPI, QEMU can't plug a PCI device in
        self.start()
        self.assertIn("attach the disk", self.refusal("add", "--storage", "two", "--size", "8M"))
        self.assertEqual(self.d.volids("two"), [])
        existing = self.disk("two")
        self.refusal("add", "--volume", existing)
        self.assertEqual((self.d.volids("two"), self.is_leased(existing)), ([existing], False))
        self.domain_runs_on(self.volid)

    def test_a_guest_with_saved_memory_keeps_its_disks(self):
        self.start()
        self.virsh("managedsave", "web")
        self.assertIn("has saved memory", self.refusal("remove", "vda", "--free"))
        self.start()
        self.domain_runs_on(self.volid)

    # Guarantee: one-writer
    def test_the_lease_comes_first_and_a_crash_loses_no_data(self):
        def crash_at(point, *words):
            self.d.kill()
            self.start_daemon(env={"STORAGED_FAULTS": point + "=kill"})
            self.refusal(*words)
            self.d.kill()
            self.start_daemon()

        self.redefine("<target dev='vda'/></disk>", "<target dev='sda' bus='scsi'/></disk><controller type='scsi' model='virtio-scsi'/>")
        self.start()
        crash_at("guest-disk.activated", "add", "--storage", "two", "--size", "8M")
        self.domain_runs_on(self.volid)
        self.assertTrue(self.is_leased(NEW))
        self.command("add", "--volume", NEW)
        crash_at("guest-disk.unplugged", "remove", "sdb", "--free")
        self.assertEqual(self.d.volids("two"), [NEW])
        self.command("remove", "sdb", "--free")
        self.domain_runs_on(self.volid)
        self.assertEqual(self.d.volids("two"), [])

    def test_the_abbreviations_of_disk_xml_keep_their_meaning(self):
        for word in "d", "dis", "disk", "disk-":
            self.assertIn(self.d.path(self.volid), self.d.pvesm("guest", word, self.volid).out)


class TwoNodes(LibvirtCase):
    n_nodes, fencing, arguments = 2, "manual", ("--https-listen", "127.0.0.1:8006")

    # Guarantee: one-writer
    def test_the_commands_find_the_guests_node_and_refuse_a_volume_that_another_node_holds(self):
        n1, n2 = self.nodes
        n1.virsh("start", "web")
        held = n2.d.alloc("shared", 200, size="1M")
        n2.d.pvesm("activate", held)
        self.assertIn("n2", n2.d.pvesm("guest", "disk", "add", "web", "--volume", held, check=False).err)
        self.assertNotIn(n1.d.path(held), n1.virsh("domblklist", "web").out)
        n2.d.pvesm("guest", "disk", "add", "web", "--storage", "shared", "--size", "1M")
        self.assertIn("n1", n2.d.pvesm("activate", "shared:100/vm-100-disk-1.raw", check=False).err)
        n1.virsh("destroy", "web")
        n2.d.pvesm("guest", "disk", "resize", "web", "vdb", "2M")
        self.assertIn(str(2 * MiB), n1.virsh("domblkinfo", "web", "vdb").out)

    def test_a_migration_takes_a_disk_along_that_is_being_added(self):
        n1, n2 = self.nodes
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for source, target in [(n1, n2), (n2, n1)] * 4:
                migration = pool.submit(source.d.pvesm, "guest", "migrate", "web", target.name)
                added = source.d.pvesm("guest", "disk", "add", "web", "--storage", "shared", "--size", "1M", check=False)
                migration.result()
                disks = target.virsh("domblklist", "web").out
                self.assertEqual([v for v in n1.d.volids("shared") if n1.d.path(v) not in disks], [], added)

    # Guarantee: access
    def test_a_user_needs_rights_on_the_guest_and_on_the_storage(self):
        def ann(method, path, *form):
            return self.n1.call_with_token(token, method, "/nodes/n1/qemu/web/disks" + path, *form)

        def succeeds(method, path, *form):
            self.assertEqual(d.wait_task(ann(method, path, *form)["data"], PATIENCE)["exitstatus"], "OK")

        def grant(path, role):
            d.pvesm("acl", "add", path, "--users", "ann@pve", "--roles", role)

        d, new = self.n1.d, ("storage=shared", "size=1M")
        d.pvesm("user", "add", "ann@pve")
        token = d.pvesm("token", "add", "ann@pve", "test", "--privsep", "0", "--output-format", "json").json
        grant("/storage/shared", "PVEDatastoreUser")
        for call in ("POST", "", *new), ("PUT", "/vda", "size=2M"), ("DELETE", "/vda"):
            self.assertIn("VM.Config.Disk", ann(*call)["message"])
        grant("/vms/web", "PVEVMAdmin")
        self.assertIn("Datastore.Allocate)", ann("POST", "", "volume=" + d.alloc("shared", 200, size="1M"))["message"])
        succeeds("POST", "", *new)
        succeeds("PUT", "/vdb", "size=2M")
        succeeds("DELETE", "/vdb?free=1")
        template = d.pvesm("template", d.alloc("shared", 300, size="1M")).out.strip()
        for name, volid in ("vdx", template), ("vdy", d.alloc("shared", 301, size="1M")):
            self.n1.virsh("attach-disk", "web", d.path(volid), name, "--config", "--mode", "readonly")
            for call in ("PUT", "/" + name, "size=2M"), ("DELETE", f"/{name}?free=1"):
                self.assertIn("Datastore.Allocate)", ann(*call)["message"])
        d.pvesm("acl", "remove", "/storage/shared", "--users", "ann@pve", "--roles", "PVEDatastoreUser")
        for call in ("POST", "", *new), ("PUT", "/vda", "size=2M"), ("DELETE", "/vda?free=1"):
            self.assertIn("Datastore.AllocateSpace", ann(*call)["message"])
        succeeds("DELETE", "/vda")
        self.assertIn(self.volid, d.volids("shared"))


if __name__ == "__main__":
    main(namespace=True)
