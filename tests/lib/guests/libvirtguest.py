# SPDX-License-Identifier: GPL-2.0-or-later
"""The writing guest of moving.py as a domain of a real libvirtd."""
import json
import os
import pathlib
import shutil
import signal
import xml.etree.ElementTree as ET
from tests.lib.base.harness import start_time, wait_until
from tests.lib.guests.libvirtd import Libvirtd
from tests.lib.guests.moving import Moving, Writer, writer_image
from tests.lib.guests.qemuguest import PATIENCE, QEMU, format_of

DOMAIN = """<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
  <name>web</name>
  <uuid>9f0e0f5e-1111-4222-8333-444455556666</uuid>
  <memory unit='MiB'>16</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type><boot dev='fd'/><boot dev='hd'/></os>
  <devices>
    <emulator>{emulator}</emulator>
    <disk type='file' device='floppy'><driver type='raw'/><source file='{image}'/><target dev='fda'/><readonly/></disk>
    {disks}
    <graphics type='vnc' passwd='secret'><listen type='none'/></graphics>
    <video><model type='none'/></video>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
  <qemu:commandline><qemu:env name='STORAGED_ROOT' value='{root}'/></qemu:commandline>
</domain>"""
DISK = "<disk type='file' device='disk'><driver type='{}' cache='writethrough' {}/><source file='{}'/><target dev='vd{}'/></disk>"


class Domain(Writer):
    def __init__(self, test):
        self.memory = os.path.join(test.tmp, "memory")
        self.qmp = lambda command, **arguments: test.virsh("qemu-monitor-command", "web", json.dumps({"execute": command, "arguments": arguments}))


class WithLibvirt(Moving):
    """Mixed into a DaemonTest: storages `one` and `two`, and self.volid with self.data."""

    def setUp(self):
        super().setUp()
        self.add_dirs("one", "two")
        self.volid = self.disk("one")
        self.data = self.read(self.volid)
        self.guest = Domain(self)
        self.libvirtd = Libvirtd(self.root, 1, wrapper=getattr(self, "wrapper", ()))
        self.addCleanup(self.crash_libvirt)
        self.libvirtd.start()

    def crash_libvirt(self):
        """Kills libvirtd and its guest."""
        self.libvirtd.kill()
        file = pathlib.Path(self.libvirtd.top, "run/libvirt/qemu/web.pid")
        if file.exists() and start_time(pid := int(file.read_text())):
            os.kill(pid, signal.SIGKILL)
            wait_until(lambda: not start_time(pid), "the guest has ended", PATIENCE)
        shutil.rmtree(file.parent, ignore_errors=True)  # as a reboot would

    def virsh(self, *words):
        return self.libvirtd.virsh(*words).out.strip()

    def boot(self, *volids, verb="define", driver=""):
        disks = "".join(DISK.format(format_of(v), driver, self.d.path(v), letter) for v, letter in zip(volids, "ab"))
        xml = DOMAIN.format(emulator=shutil.which(QEMU), image=writer_image(self.tmp), disks=disks, root=self.root)
        pathlib.Path(self.tmp, "web.xml").write_text(xml)
        self.virsh(verb, self.tmp + "/web.xml")
        if verb == "define":
            self.virsh("start", "web")
        self.guest.writes()
        return volids[0]

    def stored(self):
        return pathlib.Path(self.root, "etc/libvirt/qemu/web.xml").read_text()

    def sources(self, xml):
        self.assertNotIn("<mirror", xml)
        return [(d.find("source").get("file") or d.find("source").get("name"), d.find("driver").get("type"))
                for d in ET.fromstring(xml).findall("devices/disk[@device='disk']")]

    def expected(self, volids):
        return [(self.d.path(v).removeprefix("rbd:").split(":")[0], format_of(v)) for v in volids]

    def domain_runs_on(self, *volids):
        """The guest, its definition on the disk and the leases agree."""
        self.assertEqual([self.sources(self.virsh("dumpxml", "web")), self.sources(self.stored())], [self.expected(volids)] * 2)
        self.assertTrue(all(self.is_leased(v) for v in volids))
        self.guest.writes()

    def power_off(self, volid):
        confirmed = self.guest.confirmed()
        self.virsh("destroy", "web")
        self.has_all(volid, confirmed, self.data)
        self.assertFalse(self.is_leased(volid))
