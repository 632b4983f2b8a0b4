#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A node dies while it moves a stopped volume. Its removal from the cluster proves that it is off, so the others settle the move."""
import re
from pathlib import Path

from tests.lib.base.harness import main, run, wait_until
from tests.lib.guests.qemuguest import PATIENCE, write_conf
from tests.lib.proxmox.lostnode import LostNodeCase

SOURCE, TARGET = "old:100/vm-100-disk-0.raw", "new:100/vm-100-disk-0.raw"


class RemovedNode(LostNodeCase):
    def setUp(self):
        super().setUp()
        self.n3.d.pvesm("alloc", "old", "100", "vm-100-disk-0.raw", "4M")

    def configure(self):
        write_conf(self.n1.pve, 100, f"virtio0: {SOURCE}\n", "n3")

    def marks(self):
        return {row["volume"]: row["state"] for row in self.n1.d.get("/nodes/n1/moves")}

    def wait_for_log(self, words):
        wait_until(lambda: words in self.n1.d.log + self.n2.d.log, "the move is judged", PATIENCE)

    def remove_n3_after(self, step, meanwhile=lambda: None):
        self.n3.d.stop()
        self.n3.start(env={"STORAGED_FAULTS": f"move.{step}=kill"})
        wait_until(lambda: self.n3.quorate() and self.n3.d.status("old")["active"], "n3 is back", 60)
        self.n3.d.pvesm("move", SOURCE, "new", check=False)
        self.n3.d.wait_dead()
        self.n3.stop_network()
        wait_until(lambda: self.n1.online() == ["n1", "n2"] and self.n1.is_writable(), "n3 is lost", 60)
        meanwhile()
        self.assertEqual(len(self.marks()), 2, "nothing is settled without a proof")
        Path(self.n1.pve, "priv/storaged/removed-nodes").write_text("3 1 n3\n")
        for n in self.n1, self.n2:
            Path(n.conf).write_text(re.sub(r"node \{[^}]*name: n3[^}]*\}", "", Path(n.conf).read_text()))
        run(*self.n1.in_network(), "corosync-cfgtool", "-R")
        wait_until(lambda: len(self.n1.d.get("/nodes")) == 2, "n3 is no member", 60)

    def test_an_unfinished_copy_is_deleted(self):
        self.remove_n3_after("copied")
        wait_until(lambda: not self.marks(), "the move is undone", PATIENCE)
        self.assertEqual(self.n1.d.volids("new"), [])
        self.n1.d.pvesm("activate", SOURCE, "--force")

    def test_a_copy_outlives_its_source(self):
        self.remove_n3_after("copied", Path(self.path_of(SOURCE)).unlink)
        self.wait_for_log("is settled")
        self.n1.d.stop()  # a starting storaged looks at the move again
        self.n1.start()
        wait_until(lambda: self.n1.d.status("new")["active"], "n1 is back", 60)
        self.assertEqual((self.n1.d.volids("new"), self.marks()), ([TARGET], {TARGET: "incomplete"}))

    def test_a_copy_outlives_a_restored_configuration(self):
        self.configure()
        self.remove_n3_after("settled", self.configure)
        self.wait_for_log("unmark the one to keep")
        self.assertEqual((self.n1.d.volids("new"), len(self.marks())), ([TARGET], 2))

    def test_a_switch_is_finished(self):
        self.configure()
        self.remove_n3_after("committed")
        wait_until(lambda: self.marks() == {SOURCE: "moved"}, "the move is finished", PATIENCE)
        self.n1.d.pvesm("activate", TARGET, "--force")
        self.n1.d.pvesm("free", SOURCE)


if __name__ == "__main__":
    main(namespace=True)
