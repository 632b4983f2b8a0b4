#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The order of a volume's snapshots is that of its images, whatever clocks and tags say and whoever made them.

On LVs that are not active, as this kernel may lack device-mapper; lvm-kernel-story.py deletes and rolls back such snapshots.
"""
import shutil
import tempfile
import unittest

from tests.lib.base.harness import main, needs_program, needs_root
from tests.lib.storage.lockd import Lockd

VOLUME = "vm-100-disk-0.qcow2"
HOUR = 3600 * 1000


def snap(name):
    return f"snap_vm-100-disk-0_{name}.qcow2"


@needs_root()
@needs_program("unshare")
@needs_program("losetup")
class LvmChain(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.tmp = tempfile.mkdtemp(prefix="storaged-lvm-chain.")
        try:
            cls.lockd = Lockd(cls.tmp)
        except BaseException:
            shutil.rmtree(cls.tmp)
            raise

    @classmethod
    def tearDownClass(cls):
        cls.lockd.stop()
        shutil.rmtree(cls.tmp)

    def setUp(self):
        self.vg = self.id().rsplit("_", 1)[1]
        self.worker = self.lockd.worker(self.vg, self.lockd.group(self.vg, locks="none"))
        self.addCleanup(self.worker.stop)
        self.make(VOLUME)

    def make(self, lv, backing=None):
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "8m", "-n", lv, self.vg)
        self.lockd.image(self.vg, lv, backing)

    def by_storaged(self, name, clock):
        """As lvm_snapshot() has LVM do it, at that time of the clock."""
        self.make("new-" + VOLUME, snap(name))
        self.lockd.lvm("lvchange", "-y", "--addtag", f"storaged-snapshot/{clock}", f"{self.vg}/{VOLUME}")
        self.lockd.lvm("lvrename", self.vg, VOLUME, snap(name))
        self.lockd.lvm("lvrename", self.vg, "new-" + VOLUME, VOLUME)

    def by_proxmox(self, name, backing=None):
        self.lockd.lvm("lvrename", self.vg, VOLUME, snap(name))
        self.make(VOLUME, backing or snap(name))

    def listed(self):
        code, text = self.worker.do("snapshots " + VOLUME)
        self.assertEqual(code, 0, text)
        return text

    def test_a_thin_layer_begins_in_the_middle_of_a_large_gap(self):
        self.assertRegex(self.worker.do("spread 1")[1], r"^/dev/loop\d+:32-62$")
        self.assertEqual(self.worker.do("spread 8"), (0, ""))

    # Guarantee: true-copies
    def test_a_clock_that_jumps(self):
        self.by_storaged("first", 5 * HOUR)
        self.by_storaged("second", 1 * HOUR)
        self.by_storaged("third", 3 * HOUR)
        self.assertEqual(self.listed(), "first< second<first third<second")

    # Guarantee: true-copies
    def test_snapshots_of_proxmox(self):
        """In between, and with the path that it writes when it deletes a snapshot."""
        self.by_storaged("a", 9999999999999)
        self.by_proxmox("b")
        self.by_storaged("c", 1)
        self.by_proxmox("d", f"/dev/{self.vg}/{snap('d')}")
        self.assertEqual(self.listed(), "a< b<a c<b d<c")

    def test_one_that_is_left(self):
        """Of a deletion that was interrupted after the volume had left it."""
        self.by_storaged("a", 1)
        self.by_storaged("b", 2)
        self.by_storaged("c", 3)
        self.lockd.image(self.vg, snap("c"), snap("a"))
        self.assertEqual(self.listed(), "b<a a< c<a")

    # Guarantee: other-protections
    def test_what_others_made(self):
        """LVs with the name of an overlay under way that storaged did not make stay as they are."""
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "8m", "-n", "vm-100-disk-1", self.vg)
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "8m", "-n", "new-vm-100-disk-1", self.vg)
        self.by_storaged("a", 1)
        self.make("new-" + VOLUME, snap("a"))  # set aside by hand, and it has a snapshot
        self.lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "8m", "-n", "new-vm-101-disk-0", self.vg)
        before = self.lockd.volumes(self.vg)
        self.worker.must("repair")
        self.assertEqual(self.lockd.volumes(self.vg), before)

    def test_a_crash_between_its_names(self):
        self.make("new-" + VOLUME, snap("a"))
        self.lockd.lvm("lvchange", "-y", "--addtag", "storaged-size/4194304", f"{self.vg}/new-{VOLUME}")
        self.worker.must("repair")
        self.assertEqual(self.lockd.volumes(self.vg), ["new-" + VOLUME, VOLUME], "it may be another node's that is at it")
        self.lockd.lvm("lvrename", self.vg, VOLUME, snap("a"))
        self.worker.must("repair")
        self.assertEqual(self.lockd.volumes(self.vg), [snap("a"), VOLUME])
        self.assertEqual(self.listed(), "a<")

    def test_a_volume_between_its_names_is_found(self):
        self.make("new-" + VOLUME, snap("a"))
        self.lockd.lvm("lvchange", "-y", "--addtag", "pve-" + VOLUME, f"{self.vg}/new-{VOLUME}")
        self.lockd.lvm("lvrename", self.vg, VOLUME, snap("a"))
        self.assertEqual(self.listed(), "a<")

    # Guarantee: no-lost-write
    def test_another_node_died_meanwhile(self):
        """While the storage was active here: the volume's name is nobody else's, and it is there again when it is used."""
        self.make("new-" + VOLUME, snap("a"))
        self.lockd.lvm("lvchange", "-y", "--addtag", "storaged-size/4194304", f"{self.vg}/new-{VOLUME}")
        self.lockd.lvm("lvrename", self.vg, VOLUME, snap("a"))
        self.assertEqual(self.worker.do("name 100"), (0, "vm-100-disk-1.qcow2"))
        self.worker.must("settle " + VOLUME)
        self.assertEqual(self.lockd.volumes(self.vg), [snap("a"), VOLUME])


if __name__ == "__main__":
    main(namespace=True)
