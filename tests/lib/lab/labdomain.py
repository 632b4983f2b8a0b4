# SPDX-License-Identifier: GPL-2.0-or-later
"""The libvirt guest `web` on a thin disk. It counts on that disk, and reports each number to the host (tests/lab/witness.S)."""
import time

from tests.lib.base.harness import wait_until
from tests.lib.lab.labha import DOMAIN, HOST, PORT

PATIENCE = 600
# Without this capability, libvirt asks QEMU for all processor features at once, which saves half a minute at each start.
DEFINITION = f"""<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
<name>{DOMAIN}</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os><devices>
<disk type='block'><driver type='qcow2' cache='none' discard='unmap' detect_zeroes='unmap' error_policy='stop'/>
<source dev='{{path}}'/><target dev='vda'/></disk>
<serial type='udp'><source mode='connect' host='{HOST}' service='{PORT + 1}'/></serial>
<controller type='usb' model='none'/><memballoon model='none'/></devices>
<qemu:capabilities><qemu:del capability='cpu-unavailable-features'/></qemu:capabilities></domain>"""


class DomainWords:
    """Mixed into a LabCase whose `witness` listens."""

    def install_witness(self, n, path):
        """Writes the guest's boot sector to an active volume. Byte 508 makes the guest write once a second."""
        self.must(n, f"qemu-io -f qcow2 -c 'write -q -s /share/witness.img 0 1k' -c 'write -q -P 18 508 1' {path}", timeout=PATIENCE)

    def define_domain(self, n, path):
        self.must(n, "cat > /run/web.xml && virsh define /run/web.xml", stdin=DEFINITION.format(path=path).encode(), timeout=PATIENCE)

    def domain_writes(self, n):
        """Waits until the guest writes on node n. Checks that it has lost no write, and that AppArmor confines it."""
        since = time.monotonic()

        def writes():
            copy = self.witness.writer(DOMAIN, since)
            return copy and copy.node == f"n{n}"
        wait_until(writes, f"{DOMAIN} writes on n{n}", PATIENCE, 0.2)
        self.assertEqual(self.witness.faults(), [])
        self.check_confined(n)

    def check_confined(self, n):
        profile = self.must(n, f"cat /proc/$(cat /run/libvirt/qemu/{DOMAIN}.pid)/attr/current", timeout=PATIENCE)
        self.assertRegex(profile, r"^libvirt-\S+ \(enforce\)$")
