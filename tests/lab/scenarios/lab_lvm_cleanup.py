#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What is cleaned up in a volume group without a lock manager, also after a crash."""
import os
import time

from tests.lab.labkit import san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labthin import MIB, PATIENCE, ThinCase

DELETE = """import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect("/run/storaged/api.sock")
s.sendall(f"DELETE {sys.argv[1]} HTTP/1.0\\r\\n\\r\\n".encode())
reply = s.makefile().read()
assert reply.split()[1] == "200", reply"""


class Cleanup(ThinCase):
    KIND = "cu"
    UP = ("--nodes", "1", "--luns", "1", "--size", "512", "--lock", "none", "--storaged", "--unmap")

    def setUp(self):
        if self.on(1, "grep -q 'lvm: ibm' /etc/pve/storage.cfg")[0] != 0:
            self.sh(f"vgcreate -q ibm {san.device(1)}; pvesm add lvm ibm --vgname ibm")

    def sh(self, script):
        return self.run_on(1, script)

    def active_volume(self, vmid):
        """Returns the volume and the name of its device."""
        volume = self.alloc(1, vmid)
        self.addCleanup(self.sh, f"pvesm deactivate {volume}; pvesm free {volume}")
        self.sh(f"pvesm activate {volume}")
        return volume, f"ibm-vm--{vmid}--disk--0"

    def wait_resumed(self, device):
        wait_until(lambda: self.sh(f"dmsetup info -c --noheadings -o suspended {device}") == "Active", f"{device} is resumed", PATIENCE, 1)

    # Guarantee: one-writer
    def test_a_group_of_plain_vgcreate_is_shared_from_the_first_node(self):
        self.assertRegex(self.sh("pvesm show ibm"), r"shared: +1")

    # Guarantee: one-writer
    def test_a_group_of_plain_vgcreate_turns_on_recheck_wwid(self):
        wait_until(lambda: 'recheck_wwid "yes"' in self.on(1, "multipathd show config local")[1], "multipathd has it", PATIENCE, 1)

    def test_a_storage_that_is_limited_to_one_node_stays_local(self):
        self.addCleanup(self.sh, "pvesm remove own")
        self.sh("pvesm add lvm own --vgname ibm --nodes $(hostname) --disable 1")
        self.assertNotRegex(self.sh("pvesm show own"), r"shared: +1")

    # Guarantee: availability
    def test_a_device_that_was_suspended_before_the_commit_keeps_its_size(self):
        volume, device = self.active_volume(100)
        self.sh(f"dmsetup table {device} | sed 's/^0 16384 /0 32768 /' | dmsetup load {device}; dmsetup suspend {device}")
        self.restart(1)
        self.wait_resumed(device)
        self.assertEqual(self.device_size(1, volume), 8 * MIB)

    # Guarantee: availability
    def test_a_suspended_device_is_reported_and_resumed_when_a_leftover_mark_goes(self):
        _, device = self.active_volume(101)
        self.sh(f"dmsetup suspend {device}")
        self.wait_for_problem(1, "VOLUME_SUSPENDED", "lvchange --refresh ibm/vm-101-disk-0")
        self.sh("touch /etc/pve/priv/storaged/vg-writers/ibm@n1; pvesm set ibm --content images,rootdir")  # a plain directory reports no marks
        self.wait_resumed(device)
        self.assertNotIn("VOLUME_SUSPENDED", self.on(1, "pvesm doctor", timeout=PATIENCE)[1])

    def on_array(self):
        """The MiB that the array has allocated for the LUN."""
        return os.stat(san.backing(self.lab, 1)).st_blocks * 512 / MIB

    def set_until_the_end(self, key, value):
        self.sh(f"pvesm set ibm --{key} {value}")
        self.addCleanup(self.sh, f"pvesm set ibm --delete {key}")

    def write(self, volume):
        form = "qcow2" if volume.endswith(".qcow2") else "raw"
        self.sh(f"pvesm activate {volume}; qemu-io -f {form} -t none -c 'write 0 16M' $(pvesm path {volume}); pvesm deactivate {volume}")

    def written_volume(self, vmid):
        volume = self.alloc(1, vmid, "16M")
        self.write(volume)
        return volume

    def freed_by(self, command):
        before = self.on_array()
        self.sh(command)
        return before - self.on_array()

    def test_discard_returns_a_removed_volume_to_the_array(self):
        self.set_until_the_end("on-volume-remove", "discard=0")
        self.assertLess(self.freed_by(f"pvesm free {self.written_volume(110)}"), 1)
        self.sh("pvesm set ibm --on-volume-remove discard=1")
        self.assertGreater(self.freed_by(f"pvesm free {self.written_volume(111)}"), 15)
        self.set_until_the_end("saferemove", 1)
        self.assertGreater(self.freed_by(f"pvesm free {self.written_volume(112)}"), 15)
        self.assertEqual(self.lv_sizes(), {})

    def test_new_space_is_zeroed_by_unmapping(self):
        self.free(1, self.written_volume(119))
        self.assertGreater(self.freed_by("pvesm alloc ibm 119 vm-119-disk-0 8M --format raw; pvesm resize ibm:vm-119-disk-0 16M"), 15)
        self.free(1, "ibm:vm-119-disk-0")
        self.free(1, self.written_volume(119))
        stream = "python3 -c 'import sys; sys.stdout.buffer.write((16 << 20).to_bytes(8, \"little\") + bytes(16 << 20))'"
        self.assertGreater(self.freed_by(f"{stream} | pvesm import ibm:vm-119-disk-0 raw+size -"), 15)
        self.free(1, "ibm:vm-119-disk-0")

    def test_discard_returns_snapshots_to_the_array(self):
        self.set_until_the_end("on-volume-remove", "discard=1")
        self.set_until_the_end("snapshot-as-volume-chain", 1)
        volume = self.written_volume(113)
        for name in "one", "two":
            self.sh(f"pvesm snapshot add {volume} {name}")
            self.write(volume)
        self.assertGreater(self.freed_by(f"pvesm snapshot remove {volume} one"), 15)
        self.assertGreater(self.freed_by(f"pvesm free {volume}"), 30)
        self.assertEqual(self.lv_sizes(), {})

    def test_a_removal_by_proxmox_ve_is_wiped_in_the_background(self):
        self.set_until_the_end("on-volume-remove", "discard=1")
        volume = self.written_volume(116)
        before = self.on_array()
        path = f"/api2/json/nodes/localhost/storage/ibm/content/{volume}?reclaim=1&sync=1"
        self.assertIn("del-vm-116-disk-0", self.sh(f"python3 -c '{DELETE}' '{path}' && lvs ibm"))
        wait_until(lambda: not self.lv_sizes(), "the space is free", PATIENCE, 3)
        self.assertGreater(before - self.on_array(), 15)

    def test_discard_holds_no_lock_and_is_finished_after_a_crash(self):
        self.set_until_the_end("on-volume-remove", "discard=1")
        volume = self.written_volume(114)
        self.restart(1, "lvm.wipe.before=stop")
        self.sh(f"setsid pvesm free {volume} > /dev/null 2>&1 < /dev/null & until grep -q del-vm-114 /etc/lvm/backup/ibm; do sleep 1; done")
        other = self.alloc(1, 115)
        self.assertIn("del-vm-114-disk-0", self.lv_sizes())
        before = self.on_array()
        self.restart(1)
        wait_until(lambda: "del-vm-114-disk-0" not in self.lv_sizes(), "the removal is finished", PATIENCE, 3)
        self.assertGreater(before - self.on_array(), 15)
        self.free(1, other)

    def test_discards_keep_to_the_throughput(self):
        self.set_until_the_end("on-volume-remove", "discard=1")
        self.set_until_the_end("saferemove_throughput", "1M")
        volume = self.alloc(1, 117, "16M")
        begin = time.monotonic()
        self.free(1, volume)
        self.assertGreaterEqual(time.monotonic() - begin, 16)

    def test_a_thin_disk_whose_creation_got_no_answer_is_removed(self):
        self.set_until_the_end("thin", 1)
        self.set_until_the_end("thin-step", 16)
        self.restart(1, "lvm.alloc.created=kill")
        self.assertNotEqual(self.on(1, "pvesm alloc ibm 118 '' 1G", timeout=PATIENCE)[0], 0)
        wait_until(lambda: not self.lv_sizes(), "the space is free", PATIENCE, 3)
        self.sh("grep 'removed ibm/vm-118-disk-0.qcow2, left by' /run/storaged.log")


if __name__ == "__main__":
    main()
