#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""A disk that `virsh` has plugged into a guest is taken away again if it is unsafe there, and only then."""
import pathlib
import xml.etree.ElementTree as ET

from tests.lib.api.monitoring import Inbox
from tests.lib.base.harness import main, needs_program, run, wait_until
from tests.lib.guests.libvirtd import PATIENCE
from tests.lib.guests.migrating import Migrating
from tests.lib.storage.ceph import MONITOR, ceph, start_beside_nodes

ACPI_EJECT_PORT = 0xAE08
SCSI = "--targetbus", "scsi"
ALARM = "guest-data:web@n1"


class Plugging(Migrating):
    """The guest `web` runs on n1. It has no operating system, so it gives up a virtio disk only through eject()."""

    def setUp(self):
        super().setUp()
        self.add_guest(filled=1, devices="<controller type='scsi' model='virtio-scsi'/>")
        xml = pathlib.Path(self.tmp, "web.xml")
        xml.write_text(self.web("dumpxml").replace("</os>", "</os><features><acpi/></features><iothreads>1</iothreads>"))
        self.virsh(self.n1, "define", xml)
        self.web("start")
        self.pid = self.qemu_pid(self.n1)

    def web(self, verb, *words):
        return self.virsh(self.n1, verb, "web", *words).out.strip()

    def plug(self, volid, slot, *options):
        self.web("attach-disk", self.n2.d.path(volid), slot, "--persistent", *options)

    def plug_xml(self, xml):
        pathlib.Path(self.tmp, "disk.xml").write_text(xml)
        self.web("attach-device", self.tmp + "/disk.xml", "--persistent")

    def held_by_n2(self, **more):
        volid = self.n2.d.alloc("pool", 200, size="1M", **more)
        self.n2.d.pvesm("activate", volid)
        return volid

    def slots(self, *options):
        return [target.get("dev") for target in ET.fromstring(self.web("dumpxml", *options)).findall("devices/disk/target")]

    def wait_for(self, state, live, stored):
        def read():
            return self.web("domstate"), sorted(self.slots()), sorted(self.slots("--inactive"))
        wanted = state, sorted(live.split()), sorted(stored.split())
        wait_until(lambda: read() == wanted, f"the guest is {wanted}", PATIENCE, 0.1)
        self.assertEqual(self.qemu_pid(self.n1), self.pid)

    def write(self, device="virtio-disk1/virtio-backend"):
        """Writes as the guest's device does."""
        self.web("qemu-monitor-command", "--hmp", f'qemu-io -d {device} "write -P 7 0 512"')

    def eject(self, name):
        """Does what an operating system does once it has given a PCI device up."""
        slot = ET.fromstring(self.web("dumpxml")).find(f"devices/disk/target[@dev='{name}']/../address").get("slot")
        self.web("qemu-monitor-command", "--hmp", f"o /w {ACPI_EJECT_PORT} {1 << int(slot, 16)}")

    def data(self, volid):
        return pathlib.Path(self.n1.d.path(volid)).read_bytes()

    def problems(self):
        return {row["code"]: row for row in self.n1.d.get("/nodes/n1/doctor")}

    def wait_checked(self, *others):
        """Plugs in an unsafe disk. Once that is gone, storaged has judged the `others`, too."""
        self.plug(self.n1.d.alloc("pool", 300, size="1M", format="qcow2"), "sdg", *SCSI)
        self.wait_for("running", " ".join(("vda", *others)), " ".join(("vda", *others)))


class Files(Plugging):
    """No QEMU has the disks open on n2, so no file lock refuses them, as on SMB or on NFS with nolock."""

    def test_a_virtio_disk_of_another_node_is_cut_off_and_removed(self):
        inbox, volid = Inbox(self.n1.d, self.tmp), self.held_by_n2()
        before = self.data(volid)
        self.plug(volid, "vdb", "--iothread", "1")
        self.wait_for("running", "vda vdb", "vda")
        self.write()
        self.assertEqual(self.data(volid), before)
        self.eject("vdb")
        self.wait_for("running", "vda", "vda")
        self.assertIn(f"has taken disk vdb away from guest web, because node 'n2' holds volume '{volid}'",
                      inbox.expect(ALARM, "raised", self.n1.d)["summary"])
        wait_until(lambda: "storaged-empty" not in self.web("qemu-monitor-command", "query-named-block-nodes"), "nothing is left in QEMU")

        self.n2.d.pvesm("deactivate", volid)
        self.plug(volid, "vdb")
        self.wait_checked("vdb")
        self.write()
        self.assertEqual(self.data(volid)[:512], b"\7" * 512)

    def test_a_guest_that_keeps_the_device_stays_paused(self):
        inbox, volid = Inbox(self.n1.d, self.tmp), self.held_by_n2()
        before = self.data(volid)
        self.plug(volid, "vdb")
        self.wait_for("running", "vda vdb", "vda")
        self.wait_for("paused", "vda vdb", "vda")
        self.restart(self.n1)
        wait_until(lambda: "GUEST_DISK_UNSAFE" in self.problems(), "the next storaged knows of the disk", PATIENCE, 0.2)
        self.assertIn("has not given up disk vdb", inbox.expect(ALARM, "raised", self.n1.d)["summary"])
        self.wait_for("paused", "vda vdb", "vda")
        self.web("resume")
        self.write()
        self.assertEqual(self.data(volid), before)
        self.eject("vdb")
        self.wait_for("running", "vda", "vda")
        inbox.expect(ALARM, "ended", self.n1.d)

    def test_a_qcow2_volume_is_taken_away_if_it_is_raw(self):
        volid = self.n1.d.alloc("pool", 100, size="1M", format="qcow2")
        self.plug(volid, "vdb")
        self.wait_for("running", "vda vdb", "vda")
        self.write()
        self.eject("vdb")
        self.wait_for("running", "vda", "vda")
        run("qemu-img", "check", "-f", "qcow2", self.n1.d.path(volid))
        self.assertIn(f"the qcow2 volume '{volid}' was attached as raw", self.problems()["GUEST_DISK_REMOVED"]["summary"])

        self.web("destroy")
        self.web("attach-disk", self.n1.d.path(volid), "vdb", "--config")
        self.assertIn("set type='qcow2'", self.virsh(self.n1, "start", "web", check=False).err)

    def test_a_paused_guest_loses_scsi_and_usb_disks_and_stays_paused(self):
        self.web("suspend")
        self.plug(self.held_by_n2(), "sda", *SCSI)
        self.plug(self.held_by_n2(format="qcow2"), "sdb", "--targetbus", "usb", "--subdriver", "qcow2")
        self.wait_for("paused", "vda", "vda")
        wait_until(lambda: not list(pathlib.Path(self.n1.root, "run/storaged/disk-removals").iterdir()), "the work is done")
        self.assertEqual(self.web("domstate"), "paused")

    def test_the_next_storaged_does_what_is_left(self):
        volid = self.held_by_n2()
        self.restart(self.n1, "hot-plug.paused=kill")
        self.plug(volid, "sda", *SCSI)
        wait_until(lambda: not self.n1.d.is_running(), "storaged dies", PATIENCE)
        self.wait_for("paused", "vda sda", "vda sda")
        self.plug(self.held_by_n2(), "sdb", *SCSI)
        self.restart(self.n1)
        self.wait_for("running", "vda", "vda")

    def test_a_guest_stays_paused_while_its_definition_cannot_be_changed(self):
        volid = self.held_by_n2()
        self.n1.d.stop()
        self.plug(volid, "sda", *SCSI)
        obstacle = pathlib.Path(self.n1.root, "etc/libvirt/qemu/web.xml.new")
        obstacle.mkdir()
        self.restart(self.n1)
        wait_until(lambda: "GUEST_DISK_UNSAFE" in self.problems(), "the failure is reported", PATIENCE, 0.2)
        self.wait_for("paused", "vda", "vda sda")
        obstacle.rmdir()
        self.wait_for("running", "vda", "vda")

    def test_safe_disks_are_left_alone(self):
        shared, headless = self.n1.d.alloc("pool", 201, size="1M"), self.n1.d.alloc("pool", 100, size="1M", format="qcow2")
        self.n1.d.pvesm("shared-volume", "add", shared)
        self.n2.d.pvesm("activate", shared)
        run("qemu-io", "-f", "raw", "-c", "write 0 512", self.n1.d.path(headless))
        self.plug(shared, "sda", *SCSI)
        self.plug(self.held_by_n2(), "sdb", *SCSI, "--mode", "readonly")
        self.plug(self.held_by_n2(), "sdc", *SCSI, "--mode", "shareable")
        self.plug(self.n1.d.alloc("pool", 100, size="1M", format="qcow2"), "sdd", *SCSI, "--mode", "readonly")
        self.plug(self.n1.d.alloc("pool", 100, size="1M", format="qcow2"), "sde", *SCSI, "--subdriver", "qcow2")
        self.plug(headless, "sdf", *SCSI)
        self.wait_checked("sda", "sdb", "sdc", "sdd", "sde", "sdf")
        self.assertIn(headless, self.problems()["GUEST_DISK_NOT_QCOW2"]["summary"])

    def test_a_migration_is_left_alone(self):
        self.plug(self.n1.d.alloc("pool", 100, size="1M"), "sda", *SCSI, "--cache", "none")
        self.web("migrate", "--live", "--unsafe", "--persistent", self.libvirtds[self.n2].uri, f"unix://{self.tmp}/there")
        self.wait_settled()
        self.virsh(self.n2, "migrate", "web", "--live", "--unsafe", self.libvirtds[self.n1].uri, f"unix://{self.tmp}/back")
        self.pid = self.qemu_pid(self.n1)
        self.wait_checked("sda")

    def test_a_guest_whose_first_disk_another_node_holds_is_only_reported(self):
        """That is how a node finds its guest after a takeover."""
        inbox, second = Inbox(self.n1.d, self.tmp), self.n1.d.alloc("pool", 100, size="1M")
        self.plug(second, "sda", *SCSI)
        self.wait_checked("sda")
        self.n1.d.stop()
        for lease in pathlib.Path(self.shared, "priv/storaged/leases/pool").glob("*100*"):
            lease.write_text(lease.read_text().replace('"n1"', '"n2"').replace('"followed"', '"unused"'))
        self.restart(self.n1)
        self.assertIn("which node 'n2' holds", inbox.expect(ALARM, "raised", self.n1.d)["summary"])
        self.wait_checked("sda")


@needs_program("mmdebstrap")
class Rbd(Plugging):
    def test_only_the_image_of_another_nodes_guest_is_taken_away(self):
        lab = start_beside_nodes(self)
        command = {"prefix": "auth get-or-create", "entity": "client.kube", "caps": ["mon", "profile rbd", "osd", "profile rbd"]}
        pathlib.Path(self.tmp, "key").write_text(ceph.command(lab, command)[0][0]["key"], "ascii")
        self.n1.d.pvesm("add", "rbd", "kube", "--monhost", MONITOR, "--username", "kube", "--keyring", self.tmp + "/key")
        volid = self.n1.d.alloc("kube", 200, size="4M")
        wait_until(lambda: self.n2.d.request("GET", self.n2.d.at("kube", "/content")).status == 200, "n2 has the storage")
        other = pathlib.Path(self.tmp, "other.xml")
        other.write_text("<domain type='qemu'><name>other</name><memory unit='MiB'>16</memory><os><type>hvm</type></os><devices>"
                         + self.n2.d.pvesm("guest", "disk-xml", volid, "--target", "vda").out + "</devices></domain>")
        self.virsh(self.n2, "create", other)
        self.virsh(self.n2, "qemu-monitor-command", "other", "--hmp", 'qemu-io -d virtio-disk0/virtio-backend "write -P 9 0 512"')

        self.plug_xml(self.n1.d.pvesm("guest", "disk-xml", volid, "--target", "vdb").out)
        self.wait_for("running", "vda vdb", "vda")
        self.write()
        self.eject("vdb")
        self.wait_for("running", "vda", "vda")
        self.assertEqual(self.virsh(self.n2, "domstate", "other").out.strip(), "running")
        self.virsh(self.n2, "destroy", "other")
        self.n2.d.pvesm("export", volid, "raw+size", self.tmp + "/export")
        self.assertEqual(pathlib.Path(self.tmp, "export").read_bytes()[8:520], b"\x09" * 512)


if __name__ == "__main__":
    main(namespace=True)
