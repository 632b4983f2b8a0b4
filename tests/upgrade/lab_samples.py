#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Makes an old release write the records that need a SAN. record-samples runs this with that release's build."""
import os

from tests.lab.labkit import san
from tests.lab.scenarios import lab_full_array, lab_lvm_by_hand
from tests.lib.base.harness import main, run, wait_until
from tests.lib.lab.labthin import Filler, ThinCase

CAPTURE = os.environ["STORAGED_CAPTURE"]
WANTED = " ".join(os.readlink(link) for link in os.scandir(f"{CAPTURE}/wanted"))
POST = """python3 -c '
import http.client, socket, sys
api = http.client.HTTPConnection("localhost")
api.sock = socket.socket(socket.AF_UNIX)
api.sock.connect("/run/storaged/api.sock")
api.request("POST", sys.argv[1], "&".join(sys.argv[2:]), {"Content-Type": "application/x-www-form-urlencoded"})
answer = api.getresponse()
sys.exit(0 if answer.status == 200 else answer.read())
' /api2/json"""


def capture_on_nodes(test):
    """Shows the capture folder to the lab's nodes, and fetches their copies when the test ends."""
    run("cp", "-a", CAPTURE, f"{test.lab.share}/capture")
    test.addCleanup(run, "cp", "-a", f"{test.lab.share}/capture/copies", CAPTURE)


class San(ThinCase):
    KIND = "sa"
    UP = ("--nodes", "1", "--luns", "2", "--size", "1024", "--lock", "sanlock" if "host-ids" in WANTED else "none", "--cluster")

    def setUp(self):
        capture_on_nodes(self)
        self.run_on(1, "sed 's/ --node-grace 20//' /share/node/storaged-up | sh")  # 0.1.0 lacks that option

    def use_thin_disk(self):
        self.run_on(1, "pvesm set ibm --thin 1 --thin-step 16")
        guest = Filler(self, self.alloc(1, 100, "64M"), 1)
        self.run_on(1, f"{POST}/nodes/n1/storage/ibm/activate volume={guest.volume} pid=$$ sync=1; "
                       f"{POST}/nodes/n1/storage/ibm/room volume={guest.volume}")
        guest.start(1)
        self.run_on(1, f"pvesm guest snapshot add {guest.name} first")

    def test_story(self):
        self.run_on(1, f"pvesm lun allow {san.wwid(1)}")
        if "lib/storaged/leases" in WANTED:
            self.run_on(1, "pvesm alloc local 101 vm-101-disk-0.raw 1M; pvesm activate local:101/vm-101-disk-0.raw")
        if "host-ids" in WANTED:
            self.on_lun(1, (1,), f"pvesm vg add {san.wwid(1)} --vgname locked --locking sanlock")
        if any(word in WANTED for word in ("setups", "vg-writers", "loans", "snapshots")):
            self.run_on(1, f"{POST}/cluster/lun-setups wwid={san.wwid(2)} vgname=ibm locking=none; "
                           "timeout 200 sh -c 'until pvesm status --storage ibm | grep -qw active; do sleep 5; done'")
        if "loans" in WANTED or "snapshots" in WANTED:
            self.use_thin_disk()
        self.run_on(1, "sed -i '/global_filter\\|use_devicesfile/d' /etc/lvm/lvm.conf; pvesm vg guard; "
                       "sh /share/capture/copy-state guarded /etc/pve/storage.cfg")


class FullArray(lab_full_array.FullArray):
    def test_warning_and_inflation(self):
        capture_on_nodes(self)
        self.state.write_text("warn")
        self.run_on(1, f"pvesm inflate {self.alloc(1, 100, '128M')}")
        self.wait_for_problem(1, "ARRAY_NEARLY_FULL")


class TwoNodes(ThinCase):
    KIND = "sb"
    UP = ("--nodes", "2", "--luns", "2", "--size", "256", "--lock", "none", "--cluster", "--storaged")

    def test_spare_lun(self):
        capture_on_nodes(self)
        wait_until(lambda: self.on(1, "pvesm status --node n2")[0] == 0, "n1 reaches n2", 180, 1)
        self.run_on(1, f"pvesm lun test {san.wwid(2)} --confirm {san.wwid(2)}")

    def test_a_guests_lun(self):
        capture_on_nodes(self)
        volume = f"luns:{san.wwid(2)}"
        wait_until(lambda: self.on(1, "pvesm status --node n2")[0] == 0, "n1 reaches n2", 180, 1)
        self.run_on(1, f"pvesm add multipath luns --content images; pvesm activate {volume}; mkdir -p /etc/pve/nodes/n1/qemu-server;"
                       f" echo 'scsi0: {volume}' > /etc/pve/nodes/n1/qemu-server/900.conf; pvesm lun scan")
        for folder in "/var/lib/storaged/guest-luns", "/run/storaged/read-only-luns":
            wait_until(lambda folder=folder: self.on(2, f"test -e {folder}/{san.wwid(2)}")[0] == 0, f"n2 has a mark in {folder}", 180, 1)


class Pvmove(lab_lvm_by_hand.ByHand):
    def setUp(self):
        super().setUp()
        capture_on_nodes(self)


if __name__ == "__main__":
    main()
