# SPDX-License-Identifier: GPL-2.0-or-later
"""The libvirt guest `web` on a thin disk. It counts on that disk, and reports each number to the host (tests/lab/witness.S)."""
import time

from tests.lib.base.harness import wait_until
from tests.lib.lab.labha import DOMAIN, HOST, PORT

PATIENCE = 600
# Without this capability, libvirt asks QEMU for all processor features at once, which saves half a minute at each start.
DEFINITION = f"""<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
<name>{{name}}</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os><devices>
<disk type='block'><driver type='{{fmt}}' cache='none' discard='unmap' detect_zeroes='unmap' error_policy='stop'/>
<source dev='{{path}}'/><target dev='vda'/></disk>
<serial type='udp'><source mode='connect' host='{HOST}' service='{{port}}'/></serial>
<controller type='usb' model='none'/><memballoon model='none'/></devices>
<qemu:capabilities><qemu:del capability='cpu-unavailable-features'/></qemu:capabilities></domain>"""


def format_of(path):
    return "qcow2" if path.endswith(".qcow2") else "raw"


class DomainWords:
    """Mixed into a LabCase whose `witness` listens to its DOMAINS."""
    DOMAINS = (DOMAIN,)

    def install_witness(self, n, path):
        """Writes the guest's boot sector to an active volume. Byte 508 makes the guest write once a second."""
        self.must(n, f"qemu-io -f {format_of(path)} -c 'write -q -s /share/witness.img 0 1k' -c 'write -q -P 18 508 1' {path}", timeout=PATIENCE)

    def define_domain(self, n, path, name=DOMAIN):
        definition = DEFINITION.format(name=name, path=path, fmt=format_of(path), port=PORT + 1 + self.DOMAINS.index(name))
        self.must(n, f"cat > /run/{name}.xml && virsh define /run/{name}.xml", stdin=definition.encode(), timeout=PATIENCE)

    def domain_writes(self, n, name=DOMAIN):
        """Waits until the guest writes on node n. Checks that it has lost no write, and that AppArmor confines it."""
        since = time.monotonic()

        def writes():
            copy = self.witness.writer(name, since)
            return copy and copy.node == f"n{n}"
        wait_until(writes, f"{name} writes on n{n}", PATIENCE, 0.2)
        self.assertEqual(self.witness.faults(), [])
        self.check_confined(n, name)

    def check_confined(self, n, name=DOMAIN):
        profile = self.must(n, f"cat /proc/$(cat /run/libvirt/qemu/{name}.pid)/attr/current", timeout=PATIENCE)
        self.assertRegex(profile, r"^libvirt-\S+ \(enforce\)$")
