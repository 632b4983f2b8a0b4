# SPDX-License-Identifier: GPL-2.0-or-later
"""Three nodes that look like Proxmox VE, for tests in which one of them is lost."""
import json
import unittest
from pathlib import Path

from tests.lib.base.harness import needs_program, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.guests.qemuguest import QEMU, QemuGuest, counts, write_conf
from tests.lib.proxmox import pveha
from tests.lib.proxmox.pveplugin import manage


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
@needs_program(QEMU)
class LostNodeCase(ClusterfsTest):
    """The managed directories `old` and `new` are shared, and can't fence."""
    properties = ""

    def setUp(self):
        super().setUp()
        for n in self.nodes:
            pveha.pretend_installed(n.root)
        self.start_all()
        self.n1, self.n2, self.n3 = self.nodes
        manage(self.n1.pve, "old", "new")
        Path(self.n1.pve, "storage.cfg").write_text("".join(
            f"dir: {name}\n\tpath {self.tmp}/{name}\n\tcontent images\n\tshared 1\n{self.properties}\n" for name in ("old", "new")))
        for n in self.nodes:
            wait_until(lambda n=n: all(n.d.pvesm("list", name, check=False).rc == 0 for name in ("old", "new")), "the storages are active", 60)

    def path_of(self, volume):
        storage, name = volume.split(":")
        return f"{self.tmp}/{storage}/images/{name}"

    def start_guest(self, node, vmid, more_config="", fmt="raw"):
        volume = f"old:{vmid}/vm-{vmid}-disk-0.{fmt}"
        node.d.pvesm("alloc", "old", str(vmid), volume.split("/")[1], "4M")
        write_conf(node.pve, vmid, f"virtio0: {volume}\n{more_config}", node.name)
        node.d.pvesm("activate", volume)
        guest = QemuGuest(self, node.d, vmid, [self.path_of(volume)])
        counts(self.path_of(volume))
        return volume, guest

    def holders(self, volume):
        storage, name = volume.split(":")
        for path in Path(self.n1.pve, "priv/storaged/leases", storage).glob("*" + name.split("/")[1]):
            lease = json.loads(path.read_text())
            return [lease[key] for key in ("node", "partner") if lease.get(key)]
        return []

    def cut_power(self, node, *guests):
        witness = next(n for n in self.nodes if n is not node)
        witness.wait_unlocked()
        node.d.kill()
        for guest in guests:
            guest.kill()
        node.stop_network()
        wait_until(lambda: node.name not in witness.online() and witness.is_writable(), f"{node.name} is lost", 60)
