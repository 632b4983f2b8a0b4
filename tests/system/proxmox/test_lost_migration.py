#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: availability
"""Live migrations under Proxmox VE of which one node is lost. The guests are real QEMUs; the test acts as `qm migrate` and as HA."""
from tests.lib.base.harness import main, wait_until
from tests.lib.guests.qemuguest import QemuGuest, counts
from tests.lib.proxmox import pveha
from tests.lib.proxmox.lostnode import LostNodeCase


class Migration:
    """Has started the guest on the source, and a QEMU that waits for it on the target."""

    def __init__(self, test, vmid, source, target):
        self.test, self.vmid, self.nodes = test, vmid, (source.name, target.name)
        self.volume, self.source = test.start_guest(source, vmid, "lock: migrate\n")
        self.path, self.uri = test.path_of(self.volume), f"unix:{test.tmp}/migrate-{vmid}"
        source.d.pvesm("migrate", "prepare", self.volume, "--target", target.name)
        target.d.pvesm("activate", self.volume)
        self.target = QemuGuest(test, target.d, vmid, [self.path], more=("-S", "-incoming", self.uri))

    def send_slowly(self):
        self.source.qmp("migrate-set-parameters", max_bandwidth=1000, downtime_limit=1)
        self.source.qmp("migrate", uri=self.uri)

    def send(self):
        self.source.qmp("migrate", uri=self.uri)
        self.source.wait_state("postmigrate")
        self.target.wait_state("paused")

    def switch(self):
        self.send()
        pveha.move_config(self.test.n1.pve, self.vmid, *self.nodes)


def wait_ended(guest):
    wait_until(lambda: guest.process.poll() is not None, "the copy has ended", 60)


class LostMigration(LostNodeCase):
    def test_the_source_is_lost(self):
        waiting, waiting_on_heir, received, switched = all_four = [Migration(self, vmid, self.n3, self.n2) for vmid in range(100, 104)]
        received.send()
        switched.switch()
        self.cut_power(self.n3, *(m.source for m in all_four))

        with self.subTest("a guest that was handed over is resumed at once"):
            switched.target.wait_state("running")
            counts(switched.path)

        with self.subTest("without a proof, nothing is taken from the lost node"):
            self.assertEqual([self.holders(m.volume) for m in all_four], [["n3", "n2"]] * 4)
            self.assertEqual((waiting.target.state(), received.target.state()), ("inmigrate", "paused"))

        pveha.recover(self.n1.pve, "n3", "n1", [100, 102], is_armed=True)
        pveha.recover(self.n1.pve, "n3", "n2", [101], is_armed=True)
        for m, heir in (waiting, self.n1), (received, self.n1), (waiting_on_heir, self.n2):
            with self.subTest("the copy that has never run is ended, and the guest starts", vmid=m.vmid):
                heir.d.pvesm("activate", m.volume, "--reclaim", "1")
                wait_ended(m.target)
                self.assertEqual(self.holders(m.volume), [heir.name])

        wait_until(lambda: self.holders(switched.volume) == ["n2"], "the switched guest has its disk alone")
        self.assertEqual(switched.target.state(), "running")
        wait_until(lambda: not self.n1.d.get("/cluster/migrate"), "no ticket is left")

    def test_the_target_is_lost(self):
        unbegun, sending, switched = all_three = [Migration(self, vmid, self.n2, self.n3) for vmid in range(100, 103)]
        sending.send_slowly()
        switched.switch()
        for m in all_three:
            m.target.freeze()  # as after a power cut, the connection is not closed
        self.cut_power(self.n3)
        wait_until(lambda: "committing its migration" in self.n2.d.log, "the switched migration is committed")
        self.assertEqual(sending.source.qmp("query-migrate")["status"], "active")

        pveha.recover(self.n1.pve, "n3", "n2", [102], is_armed=True)
        for m in unbegun, sending:
            with self.subTest("the guest runs on, and has its disk alone", vmid=m.vmid):
                wait_until(lambda m=m: self.holders(m.volume) == ["n2"], "the target has left the lease")
                counts(m.path)
        wait_until(lambda: sending.source.qmp("query-migrate")["status"] == "cancelled", "QEMU's migration has ended")

        with self.subTest("the memory that was sent is never resumed, although HA brings the guest back"):
            wait_ended(switched.source)
            self.n2.d.pvesm("activate", switched.volume, "--reclaim", "1")
            self.assertEqual(self.holders(switched.volume), ["n2"])
        wait_until(lambda: not self.n1.d.get("/cluster/migrate"), "no ticket is left")


if __name__ == "__main__":
    main(namespace=True)
