# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest, and what its manager does with it: a script around plain QEMU, Proxmox VE's calls of our plugin, or libvirt."""
import contextlib
import json
import re
import shlex
import shutil
from pathlib import Path
from xml.etree import ElementTree

from tests.lib.base.harness import wait_until
from tests.lib.guests.qemuguest import QEMU, Monitor
from tests.lib.proxmox import pveplugin
from tests.random.model import Violation
from tests.random.witness import HOST, LETTERS

DOMAIN = """<domain type="qemu" xmlns:qemu="http://libvirt.org/schemas/domain/qemu/1.0">
  <name>{name}</name><uuid>{uuid}</uuid><memory unit="MiB">16</memory><features><acpi/></features>
  <os><type arch="x86_64" machine="pc">hvm</type><loader type="rom">{kit}/firmware</loader></os>
  <devices>
    <emulator>{emulator}</emulator>{disks}
    <serial type="tcp"><source mode="connect" host="{host}" service="{port}"/></serial>
    <controller type="usb" model="none"/><memballoon model="none"/>
  </devices>
  <qemu:commandline><qemu:env name="LD_PRELOAD" value="{libraries}"/></qemu:commandline>
</domain>"""
DISK = """<disk type="{type}"><driver type="{format}" cache="none"/><source {attribute}="{path}"/><target dev="vd{letter}"/>
  <address type="pci" slot="{slot}"/></disk>"""


class Refused(Exception):
    """A command has failed."""


def format_of(path):
    """libvirt names an overlay after its snapshot."""
    return "raw" if Path(path).suffix in ("", ".raw") else "qcow2"


def source_of(disk):
    source = disk.find("source")
    return source.get("file") or source.get("dev")


def pci_slot(letter):
    return hex(16 + LETTERS.index(letter))


class Guest:
    def __init__(self, world, vmid, name):
        self.w, self.vmid, self.name = world, vmid, name
        self.domain = name  # its name for libvirt; the witness needs a unique one
        self.port = world.witness.port_of(name)
        self.home, self.volumes = 1, {}  # as its configuration said at the last look; letter -> volume id
        self.should_run = self.is_saved = self.has_ha = self.has_autostart = False
        self.is_taken_over = False  # `take-over` has activated its disks, and it has not run since

    @property
    def nodes(self):
        return self.w.witness.nodes_of(self.name)

    def path(self, letter):
        return self.w.path_of(self.volumes[letter])

    def wait_ended(self, n):
        try:
            wait_until(lambda: n not in self.nodes, f"the end of {self.name} on n{n}", self.w.patience, 0.05)
        except AssertionError as e:
            raise Violation("no-hang", str(e)) from None


class PlainGuest(Guest):
    """As docs/howto/qemu.md runs it, with a VMID.conf."""

    @property
    def id(self):
        return self.vmid

    def conf(self, n=None):
        return f"/etc/pve/nodes/n{n or self.home}/qemu-server/{self.vmid}.conf"

    def look(self):
        """Reads its configuration. False if there is none."""
        found = re.findall(r"/n(\d)/.*:virtio(\d): ([^,\s]+)", self.w.peek(self.w.healthy(), f"grep -H ^virtio {self.conf('?')}") or "")
        if found:
            self.home, self.volumes = int(found[0][0]), {LETTERS[int(index)]: volume for _, index, volume in found}
        return bool(found)

    def define(self, n, volumes):
        self.home, self.volumes = n, volumes
        lines = "".join(f"virtio{LETTERS.index(letter)}: {volume}\\n" for letter, volume in volumes.items())
        self.w.sh(n, f"printf '{lines}' > {self.conf()}")

    def undefine(self):
        self.w.sh(self.home, f"rm {self.conf()}")

    def edit(self, script, n=None):
        return f"flock /run/lock/qemu-server/lock-{self.vmid}.conf sh -c " + shlex.quote(
            f'f={self.conf(n)}; sed "{script}" $f > $f.tmp && mv $f.tmp $f')

    def activate(self, n, volume, source=None):
        self.w.sh(n, f"pvesm activate {volume}")

    def deactivate(self, n, volume, source=None):
        self.w.sh(n, f"pvesm deactivate {volume}")

    def release(self, n, volumes, source=None):
        for volume in volumes:
            self.w.eventually(self.deactivate, n, volume, source)

    def drive(self, letter, volume):
        """The options of -drive and -device."""
        path, name = self.w.path_of(volume), f"virtio{LETTERS.index(letter)}"
        return (f"if=none,id=drive-{name},format={format_of(path)},cache=none,discard=unmap,file={path},file.locking=off",
                f"virtio-blk-pci,id={name},drive=drive-{name},addr={pci_slot(letter)}")

    def disk_options(self, letter, volume):
        return "-drive {} -device {}".format(*self.drive(letter, volume))

    def launch(self, n, volumes, more=""):
        drives = " ".join(self.disk_options(*item) for item in volumes.items())
        files = f"/run/qemu-server/{self.vmid}"
        self.w.sh(n, f"{QEMU} -name {self.vmid} {drives}{more} -M pc -accel tcg,tb-size=16 -m 16 -nodefaults -display none -daemonize "
                     f"-bios {self.w.site.kit}/firmware -serial tcp:{HOST}:{self.port} -pidfile {files}.pid "
                     f"-qmp unix:{files}.qmp,server=on,wait=off -qmp tcp:10.77.0.{n}:{self.port},server=on,wait=off",
                  shown=f"{QEMU} -name {self.vmid} {drives}{more} ...")

    def end(self, n):
        if n in self.nodes:
            self.w.sh(n, f"p=$(cat /run/qemu-server/{self.vmid}.pid) && kill $p && while [ -e /proc/$p/fd/0 ]; do sleep 0.02; done",
                      shown=f"kill $(cat /run/qemu-server/{self.vmid}.pid)")
            self.wait_ended(n)

    def monitor(self, n, line):
        self.w.tell(f"n{n} (qemu) {line}")
        try:
            with contextlib.closing(Monitor((f"10.77.0.{n}", self.port))) as qmp:
                return qmp("human-monitor-command", command_line=line)
        except OSError as e:
            raise Refused(str(e)) from e

    def start(self, halfway=lambda: None):
        n, volumes, active = self.home, self.volumes, []
        try:
            for volume in volumes.values():
                self.activate(n, volume)
                active.append(volume)
            halfway()
            self.launch(n, volumes)
            self.is_taken_over = False
        except Refused:
            self.release(n, volumes.values() if n in self.w.ailments else active)
            raise

    def stop(self):
        self.end(self.home)
        self.release(self.home, self.volumes.values())

    def attach(self, letter, volume):
        if self.nodes:
            self.activate(self.home, volume)
        self.w.sh(self.home, self.edit(f"1i virtio{LETTERS.index(letter)}: {volume}"))
        if self.nodes:
            drive, device = self.drive(letter, volume)
            self.monitor(self.home, f"drive_add 0 {drive}")
            self.monitor(self.home, f"device_add {device}")

    def detach(self, letter):
        self.w.sh(self.home, self.edit(f"/^virtio{LETTERS.index(letter)}:/d"))

    def follow_storage(self, old, new):
        self.w.sh(self.home, self.edit(f"s/ {old}:/ {new}:/"))

    def move_conf(self, source, target):
        self.w.sh(target, f"mv {self.conf(source)} {self.conf(target)}")

    def migrate(self, target, halfway, options):
        source, volumes = self.home, self.volumes
        if not self.nodes:
            if self.is_taken_over:
                self.release(source, volumes.values())
                self.is_taken_over = False
            self.move_conf(source, target)
            return
        try:
            self.prepare(source, target)
            for volume in volumes.values():
                self.activate(target, volume, source)
            self.launch(target, volumes, f" -incoming tcp:10.77.0.{target}:4444")
            halfway()
            self.monitor(source, f"migrate -d tcp:10.77.0.{target}:4444")
            if wait_until(lambda: re.search("completed|failed|^$", self.monitor(source, "info migrate")), "the migration",
                          self.w.patience, 0.3)[0] != "completed":
                raise Refused("QEMU's migration has failed")
        except Refused:
            self.end(target)
            self.abort(source, target, volumes.values())
            raise
        self.w.eventually(self.move_conf, source, target)
        self.end(source)
        self.commit(source, target, volumes.values())

    def prepare(self, source, target):
        self.w.sh(source, f"pvesm migrate prepare {self.vmid} --target n{target}")

    def commit(self, source, target, volumes):
        self.w.eventually(self.w.sh, source, f"pvesm migrate commit {self.vmid}")

    def abort(self, source, target, volumes):
        self.w.eventually(self.w.sh, source, f"pvesm migrate abort {self.vmid}")


class ProxmoxGuest(PlainGuest):
    """With the calls that qemu-server makes, in the order of tests/pve/calls.txt."""

    def call(self, n, source, *call):
        self.call_all(n, source, [call])

    def call_all(self, n, source, calls):
        """In one process, which ends at the first error."""
        env = f"PVE_MIGRATED_FROM=n{source} " if source else ""
        command = pveplugin.command(*calls, top=self.w.site.sources_of(n), has_monitor="pve-ha" in self.w.history.options)
        shown = "; ".join(f"{env}PVE::Storage::{' '.join(map(str, call[:2]))}" for call in calls)
        said = self.w.sh(n, f"STOP_AT_ERROR=1 {env}{shlex.join(command)}", shown=shown)
        if error := pveplugin.outcomes(said)[-1].error.strip():
            self.w.tell(f"    {error}")
            raise Refused(error)

    def image_node(self, name, volume):
        path = self.w.path_of(volume)
        file = {"driver": "host_device" if self.w.site.is_lab else "file", "filename": path, "locking": "off"}
        return {"driver": format_of(path), "node-name": name, "cache": {"direct": True}, "file": file}

    def top_node(self, letter, image):
        return {"driver": "throttle", "node-name": f"drive-virtio{LETTERS.index(letter)}", "throttle-group": f"limits-{letter}", "file": image}

    def disk_options(self, letter, volume):
        """For the stand-in for `qm`, a disk has the block nodes of qemu-server 9, whose filter lets the image below it be exchanged."""
        if "pve-ha" not in self.w.history.options:
            return super().disk_options(letter, volume)
        top = self.top_node(letter, self.image_node(f"image-{letter}", volume))
        return f"-object throttle-group,id=limits-{letter} -blockdev {shlex.quote(json.dumps(top))} -device {self.drive(letter, volume)[1]}"

    def activate(self, n, volume, source=None):
        self.call(n, source, "activate_volumes", [volume])

    def deactivate(self, n, volume, source=None):
        self.call(n, source, "deactivate_volumes", [volume])

    def start(self, halfway=lambda: None):
        with self.w.holding(self.home, f"/run/lock/qemu-server/lock-{self.vmid}.conf"):
            self.look()
            super().start(halfway)

    def prepare(self, source, target):
        self.w.sh(source, self.edit("1i lock: migrate", source))

    def commit(self, source, target, volumes):
        self.release(source, volumes)
        self.w.eventually(self.w.sh, target, self.edit("/^lock:/d", target))

    def abort(self, source, target, volumes):
        self.w.eventually(self.w.sh, source, self.edit("/^lock:/d", source))
        self.release(target, volumes, source)


class LibvirtGuest(Guest):
    @property
    def id(self):
        return self.name

    @property
    def uuid(self):
        return f"00000000-0000-4000-8000-{self.vmid:012}"

    @property
    def resource(self):
        return f"vm:{self.name}"

    def virsh(self, verb, words=""):
        return self.w.sh(self.home, f"virsh {verb} {self.domain} {words}".strip())

    def look(self):
        nodes = self.nodes
        for n in sorted(self.w.site.nodes, key=lambda n: (n not in nodes, n != self.w.witness.last_node.get(self.name))):
            if text := self.w.site.read_domain(n, self.domain):
                domain = ElementTree.fromstring(text)
                if domain.findtext("uuid") == self.uuid:
                    self.home = n
                    self.volumes = {disk.find("target").get("dev")[-1]: self.w.volume_at(source_of(disk))
                                    for disk in domain.findall("devices/disk[@device='disk']")}
                    return True
        return False

    def disk(self, letter, volume):
        path = self.w.path_of(volume)
        kind, attribute = ("block", "dev") if self.w.site.is_lab else ("file", "file")
        return DISK.format(type=kind, attribute=attribute, format=format_of(path), path=path, letter=letter, slot=pci_slot(letter))

    def define(self, n, volumes):
        self.home, self.volumes = n, volumes
        kit = self.w.site.kit
        libraries = f"{kit}/no-locks.so" + f":{kit}/thrift.so" * self.w.site.timeouts.is_scaled
        text = DOMAIN.format(name=self.domain, uuid=self.uuid, kit=kit, libraries=libraries, emulator=shutil.which(QEMU), host=HOST, port=self.port,
                             disks="".join(self.disk(*item) for item in volumes.items()))
        self.w.sh(n, f"virsh define {self.w.put(f'{self.vmid}.xml', text)}")

    def undefine(self):
        self.virsh("undefine")

    def start(self, halfway=None):
        if self.has_ha:
            self.w.sh(self.home, f"ha-manager set vm:{self.name} --state started")
        else:
            self.virsh("start")
        self.is_saved = False

    def stop(self):
        if self.has_ha:
            self.w.sh(self.home, f"ha-manager set vm:{self.name} --state stopped")
        else:
            self.virsh("destroy")
        self.wait_ended(self.home)

    def attach(self, letter, volume):
        self.virsh("attach-device", f"{self.w.put(f'vd{letter}.xml', self.disk(letter, volume))} --persistent")
        if self.nodes:  # libvirt has no hook for this, so the lease comes a moment later. If it doesn't, the checks will tell.
            self.w.peek(self.home, f"timeout 30 sh -c 'until ls /etc/pve/priv/storaged/leases/*/*{Path(volume).name}; do sleep 0.2; done'")

    def detach(self, letter):
        self.virsh("detach-disk", f"vd{letter} --config")

    def wait_published(self, pattern, is_present=True):
        """Waits until HA has the definition with or without that text. Otherwise the result of a power cut would depend on the timing."""
        if self.has_ha:
            loop = "until" if is_present else "while"
            self.w.peek(self.home, f"timeout 60 sh -c '{loop} grep -q {pattern} /etc/pve/priv/storaged/domains/*.json; do sleep 0.2; done'")

    def follow_storage(self, old, new):
        """Its definition has paths."""

    def migrate(self, target, halfway, options):
        self.w.sh(self.home, f"pvesm guest migrate {self.name} n{target} --online{'' if self.has_ha else options}")
        if self.has_ha and self.w.held and self.w.held.at:
            wait_until(lambda: self.w.sick, "the loss of a node", self.w.patience, 0.1)
            raise Refused("a node is lost")
        try:  # under HA, that command only makes a request
            wait_until(lambda: not self.has_ha or (self.look() and {self.home, *self.nodes} == {target}), "the migration",
                       self.w.patience, 0.1)
        except AssertionError as e:
            raise Refused(str(e)) from e


GUESTS = {"qemu": PlainGuest, "pve": ProxmoxGuest, "libvirt": LibvirtGuest}
