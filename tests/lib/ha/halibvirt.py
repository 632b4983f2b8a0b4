# SPDX-License-Identifier: GPL-2.0-or-later
"""The cluster of hacase.py with a real libvirtd on each node. n1 has the guest `web`, which counts on a shared disk."""
import contextlib
import html
import json
import os
import shutil
import signal
import time
import unittest
from pathlib import Path

from tests.lib.base.harness import run, wait_until
from tests.lib.guests.libvirtd import Libvirtd, has_libvirt
from tests.lib.guests.qemuguest import QEMU, counter_image
from tests.lib.ha.hacase import HaCase, HaNode, process_state

DOMAIN = """<domain type='qemu'>
  <name>{name}</name>
  <memory unit='MiB'>16</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type><boot dev='fd'/><boot dev='hd'/></os>
  <features><acpi/></features>
  <devices>
    <emulator>{emulator}</emulator>
    <disk type='file' device='floppy'><driver type='raw'/><source file='{image}'/><target dev='fda'/><readonly/></disk>
    <disk type='file' device='disk'><driver type='raw' cache='none'/><source file='{disk}'/><target dev='vda'/></disk>
    <graphics type='vnc' passwd='secret'><listen type='none'/></graphics>
    <video><model type='none'/></video>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
</domain>"""


class LibvirtNode(HaNode):
    def __init__(self, lab, number):
        super().__init__(lab, number)
        self.libvirtd = Libvirtd(self.root, number, wrapper=self.in_network())
        self.statuses = Path(self.libvirtd.top, "run/libvirt/qemu")

    def virsh(self, *words, check=True):
        return self.libvirtd.virsh(*words, check=check)

    def call_with_token(self, token, method, path, *form):
        """Calls the API as a token's user. The node must listen on 127.0.0.1:8006."""
        return json.loads(run(*self.in_network(), "curl", "-sk", "--noproxy", "*", "-X", method, *(f"-d{pair}" for pair in form), "-H",
                              f"Authorization: PVEAPIToken={token['full-tokenid']}={token['value']}",
                              "https://127.0.0.1:8006/api2/json" + path).out)

    def has(self, name):
        return Path(self.root, f"etc/libvirt/qemu/{name}.xml").exists()

    def power_on(self, build=None):
        super().power_on(build)
        self.libvirtd.start()

    def pid_of(self, name):
        with contextlib.suppress(OSError, ValueError):
            [path] = (path for path in self.statuses.glob("*.pid") if html.unescape(path.stem) == html.unescape(name))  # libvirt escapes it
            pid = int(path.read_text())
            return pid if process_state(pid) else None
        return None

    def kill_guests(self):
        if self.libvirtd.process:
            self.libvirtd.kill()
        for pid in filter(None, (self.pid_of(path.stem) for path in self.statuses.glob("*.pid"))):
            os.kill(pid, signal.SIGKILL)
            wait_until(lambda pid=pid: not process_state(pid), "the guest has ended")
        for path in self.statuses.glob("swtpm/*.pid"):
            with contextlib.suppress(OSError):
                os.kill(int(path.read_text()), signal.SIGKILL)
        for folder in (self.statuses, *Path(self.root, "run/libvirt/storaged").iterdir()):  # the relays end with theirs
            shutil.rmtree(folder, ignore_errors=True)


@unittest.skipUnless(has_libvirt(), "needs root, libvirtd and QEMU")
class Published:
    """The cluster's definition of the HA guest vm:web, as a node sees it."""

    def __init__(self, node):
        self.link = Path(node.pve, "priv/storaged/ha/links/vm%3Aweb.json")

    def exists(self):
        return self.link.exists()

    def path(self):
        return self.link.parents[2] / "domains" / (json.loads(self.link.read_text())["uuid"] + ".json")

    def record(self):
        return json.loads(self.path().read_text())

    def read_text(self):
        return self.record()["xml"]

    def write_text(self, xml):
        self.path().write_text(json.dumps(self.record() | {"xml": xml, "time": int(time.time())}))


class LibvirtCase(HaCase):
    node_class = LibvirtNode

    def setUp(self):
        super().setUp()
        for n in self.nodes:
            n.libvirtd.start()
        self.volid = self.n1.d.alloc("shared", 100, size="1M")
        self.disk = self.n1.d.path(self.volid)
        self.floppy = self.n1.d.path(self.n1.d.alloc("shared", 999, size="1440K"))
        shutil.copyfile(counter_image(self.tmp), self.floppy)
        self.define(self.n1, "web", self.disk)

    def define(self, n, name, disk):
        xml = Path(self.tmp, name + ".xml")
        xml.write_text(DOMAIN.format(name=name, emulator=shutil.which(QEMU), image=self.floppy, disk=disk))
        n.virsh("define", xml)

    def record(self, name):
        return self.stored(f"guests/vm%3A{name}")
