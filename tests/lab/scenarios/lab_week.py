#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A LUN's life in the browser, on two nodes with a SAN and NFS. The story is web/tests/lab-week.test.ts."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from browser import needs_browser, run_scenario
from harness import main
from labcase import LabCase
from labkit import web

ADMIN = "admin@pve"
PASSWORD = os.urandom(8).hex()
DISK = "ibm:vm-100-disk-0"


@needs_browser
class Week(LabCase):
    KIND = "wk"
    UP = ("--nodes", "2", "--luns", "2", "--size", "512", "--lock", "dlm", "--nfs", "--storaged")

    def make_disk(self):
        self.must(1, f"pvesm alloc ibm 100 vm-100-disk-0 8M --format raw && pvesm activate {DISK} && "
                     f"qemu-io -f raw -c 'write -P 7 0 1M' $(pvesm path {DISK}) && pvesm deactivate {DISK}", timeout=120)

    def test_week(self):
        self.must(1, f"pvesm user add {ADMIN} --password {PASSWORD} && pvesm acl add / --users {ADMIN} --roles Administrator")
        self.must(1, "pvesm monitor set --delay 0 --interval 10")
        run_scenario("lab-week", web.forward(self.lab, 1), ADMIN, PASSWORD, {"on": self.must, "fault": self.fault, "make_disk": self.make_disk})


if __name__ == "__main__":
    main()
