#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: upgrades
"""The commands of docs/howto/qemu.md, on three nodes with an empty LUN. The guest counts on its disk, so a lost write shows."""
import os
import re

from tests.lab.labkit import san
from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import GUEST, PATIENCE

VOLUME, DEVICE = "ibm:vm-100-disk-0", "/dev/ibm/vm-100-disk-0"
# The lab has no KVM, little memory and a small LUN.
IN_THE_LAB = {"-accel kvm -m 1024": "-accel tcg,tb-size=16 -m 16 -name vm100 -pidfile /run/vm100.pid -serial file:/run/vm100.serial "
                                    "-boot a -drive if=floppy,format=raw,readonly=on,file=/share/counter.img",
              " 8G": " 4M", "10.0.0.": "10.77.1."}


def blocks():
    with open(os.path.join(REPO, "docs/howto/qemu.md"), encoding="utf-8") as f:
        text = f.read()
    for old, new in IN_THE_LAB.items():
        text = text.replace(old, new)
    return re.findall(r"^```\w*\n(.*?)^```", text, re.M | re.S)


class PlainQemu(LabCase):
    KIND = "tu"
    UP = ("--nodes", "3", "--luns", "1", "--size", "1024", "--lock", "none", "--storaged")

    def paste(self, n, block):
        return self.must(n, f"set -e\n{block}", timeout=PATIENCE)

    def paste_with_qemu(self, n, block):
        """QEMU's prompt reads from a pipe, which stands for its terminal."""
        before, qemu, options = block.rstrip().partition("qemu-system-x86_64")
        self.paste(n, f"{before}mkfifo /run/prompt\nsetsid {qemu}{options} <> /run/prompt > /run/screen 2>&1 &")
        self.type(n, "info status")  # its prompt comes before it listens, this answer after
        wait_until(lambda: "VM status" in self.must(n, "cat /run/screen"), f"QEMU has started on node {n}", 120, 0.5)

    def type(self, n, lines):
        self.must(n, f"printf '%s\\n' '{lines}' > /run/prompt")

    def test_from_an_empty_lun_to_a_migrated_guest(self):
        disk, start, prepare, incoming, migrate, commit = blocks()
        wait_until(lambda: self.on(1, "pvesm lun list")[0] == 0, "the nodes have their certificates", 120, 0.5)
        self.paste(1, f"pvesm lun scan; pvesm vg add {san.wwid(1)} --vgname ibm; pvesm add lvm ibm --vgname ibm")
        self.assertIn("n1", self.paste(1, disk))
        status, refusal = self.on(3, f"pvesm activate {VOLUME}", timeout=PATIENCE)
        self.assertTrue(status != 0 and "n1" in refusal, refusal)
        self.paste_with_qemu(1, start)
        self.must(1, f"{GUEST} counts vm100 {DEVICE}", timeout=PATIENCE)
        self.assertIn(VOLUME, self.must(1, "pvesm guest list", timeout=PATIENCE))
        self.paste(1, prepare)
        self.paste_with_qemu(2, incoming)
        self.type(1, migrate)
        wait_until(lambda: re.search("completed|failed", self.must(1, "cat /run/screen")), "the migration has ended", 300, 0.5)
        self.assertIn("completed", self.must(1, "grep -aE 'completed|failed' /run/screen"))
        self.type(1, "quit")
        wait_until(lambda: self.on(1, "pgrep qemu-system")[0] != 0, "QEMU has ended on n1", 120, 0.5)
        self.assertIn("0 problems", self.paste(1, commit))
        wait_until(lambda: re.findall(r"\bn\d\b", self.must(2, f"pvesm holders {VOLUME}"))[:1] == ["n2"], "n2 holds the volume", 120, 0.5)
        self.must(2, f"{GUEST} counts vm100 {DEVICE}", timeout=PATIENCE)
        self.type(2, "quit")
        wait_until(lambda: self.on(2, "pgrep qemu-system")[0] != 0, "QEMU has ended on n2", 120, 0.5)
        self.assertEqual(self.must(2, f"{GUEST} damage {DEVICE}"), "[]")


if __name__ == "__main__":
    main()
