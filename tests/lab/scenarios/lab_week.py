#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A LUN's life in the browser, on two nodes with a SAN and NFS. The story is web/tests/lab-week.test.ts."""
import os

from tests.lab.labkit import web
from tests.lib.base.harness import main
from tests.lib.lab.labcase import LabCase
from tests.lib.web.browser import needs_browser, run_scenario

ADMIN = "admin@pve"
PASSWORD = os.urandom(8).hex()
DISK = "ibm:vm-100-disk-0"
GUEST_DISK = "ibm:vm-200-disk-0.qcow2"


@needs_browser
class Week(LabCase):
    KIND = "wk"
    UP = ("--nodes", "2", "--luns", "2", "--size", "512", "--lock", "dlm", "--nfs", "--storaged")

    def make_disk(self):
        self.must(1, f"pvesm alloc ibm 100 vm-100-disk-0 8M --format raw && pvesm activate {DISK} && "
                     f"qemu-io -f raw -c 'write -P 7 0 1M' $(pvesm path {DISK}) && pvesm deactivate {DISK}", timeout=120)

    def start_guest(self):
        """On the node that does not serve the page."""
        self.must(2, "pvesm set ibm --snapshot-as-volume-chain 1 && pvesm alloc ibm 200 vm-200-disk-0.qcow2 8M && "
                     f"pvesm activate {GUEST_DISK} && qemu-system-x86_64 -accel tcg,tb-size=16 -m 16 -nodefaults -display none -name shop "
                     f"-drive if=virtio,format=qcow2,cache=none,file=$(pvesm path {GUEST_DISK}) "
                     "-qmp unix:/run/shop.qmp,server=on,wait=off -pidfile /run/shop.pid -daemonize", timeout=240)

    def open_layers(self):
        return self.must(2, "lvs --noheadings -o lv_name -S lv_device_open=1 ibm").split()

    def remove_guest(self):
        self.must(2, "pid=$(cat /run/shop.pid) && kill $pid && while test -e /proc/$pid/fd/0; do sleep 0.1; done && "
                     f"pvesm deactivate {GUEST_DISK} && pvesm free {GUEST_DISK}", timeout=120)

    def test_week(self):
        self.must(1, f"pvesm user add {ADMIN} --password {PASSWORD} && pvesm acl add / --users {ADMIN} --roles Administrator")
        self.must(1, "pvesm monitor set --delay 0 --interval 10")
        controls = {f.__name__: f for f in (self.fault, self.make_disk, self.start_guest, self.open_layers, self.remove_guest)}
        run_scenario("lab-week", web.forward(self.lab, 1), ADMIN, PASSWORD, {"on": self.must, **controls})


if __name__ == "__main__":
    main()
