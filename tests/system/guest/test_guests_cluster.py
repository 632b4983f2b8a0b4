#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Guests in a cluster, with real QEMU: `pvesm migrate check`, and what keeps a paused guest from being resumed."""
import os
import resource
import shutil
import unittest

from tests.lib.base.harness import main, needs_program, run, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.guests.qemuguest import PATIENCE, QemuGuest, counts, damage, write_conf


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
@needs_program("qemu-system-x86_64")
class Guests(ClusterTest):
    n_nodes = 2

    def setUp(self):
        super().setUp()
        self.n1, self.n2 = (n.d for n in self.start_all())
        for d, other in ((self.n1, "n2"), (self.n2, "n1")):
            wait_until(lambda d=d, other=other: d.request("GET", f"/nodes/{other}/workers").status == 200, f"{other} can be asked")
        self.volid = self.disk("pool", shared=1)
        self.path = self.n1.path(self.volid)

    def disk(self, storage, **props):
        self.n1.add_dir(storage, os.path.join(self.tmp, storage), **props)
        wait_until(lambda: storage in [r["storage"] for r in self.n2.get("/storage")], "n2 sees the storage")
        volid = self.n1.alloc(storage)
        self.n1.pvesm("activate", volid)
        return volid

    # Guarantee: one-writer
    def test_a_guest_that_passes_the_check_migrates(self):
        source = QemuGuest(self, self.n1, "web", [self.path])
        counts(self.path)
        source.qmp("eject", device="floppy0")
        for d in (self.n1, self.n2):
            self.assertRegex(d.pvesm("migrate", "check", "web", "--target", "n2").out, rf"{self.volid} +yes *\nguest web can migrate from n1 to n2\n")
        self.assertEqual(self.n1.get("/cluster/migrate"), [])
        for guest, node, text in (("web", "n1", "already on"), ("web", "n9", "not a member"), ("none", "n2", "no online node has")):
            self.cli_refused(self.n1.pvesm("migrate", "check", guest, "--target", node, check=False), text=text)

        self.n1.pvesm("migrate", "prepare", self.volid, "--target", "n2")
        self.n2.pvesm("activate", self.volid)
        target = QemuGuest(self, self.n2, "web", [self.path], more=["-incoming", f"unix:{self.tmp}/memory"])
        source.qmp("migrate", uri=f"unix:{self.tmp}/memory")
        target.wait_state("running")
        source.kill()
        self.n1.pvesm("migrate", "commit", self.volid)
        counts(self.path)
        target.qmp("stop")
        self.assertEqual(damage(self.path), [])
        target.qmp("eject", device="floppy0")
        wait_until(lambda: not self.n1.get("/cluster/migrate"), "the hand-over has ended", PATIENCE)
        self.assertIn("can migrate from n2 to n1", self.n1.pvesm("migrate", "check", "web", "--target", "n1").out)

    # Guarantee: one-writer
    def test_each_disk_gets_its_reason(self):
        codes = {self.volid: None, self.disk("own"): "local", self.disk("ours", shared=1, nodes="n1"): "disabled",
                 self.disk("hidden", shared=1): "unreachable", self.disk("twin", shared=1): "different", self.n1.alloc("pool"): "lease"}
        shutil.copytree(self.tmp + "/twin", self.tmp + "/copy")
        for mount in (("-t", "tmpfs", "none", self.tmp + "/hidden"), ("--bind", self.tmp + "/copy", self.tmp + "/twin")):
            run("nsenter", "-m", "-t", str(self.n2.pid), "mount", *mount)
        QemuGuest(self, self.n1, "web", [self.n1.path(v) for v in codes], more=["-S"])
        r = self.n1.pvesm("migrate", "check", "web", "--target", "n2", "--output-format", "json", check=False)
        self.assertEqual((r.rc, {d.get("volume"): d.get("code") for d in r.json["disks"]}), (1, {**codes, None: "unmanaged"}), r)

        write_conf(self.shared, 200, "name: off\n")
        self.assertEqual(self.n2.get("/cluster/migrate/check", guest="off", target="n2")["reason"], "it is not running")

    # Guarantee: availability
    def test_a_guest_whose_disk_another_node_has_used_stays_paused(self):
        def resume():
            return [row.get("reason", row["state"]) for row in self.n2.post("/nodes/n1/guests/resume")][0]
        self.n1.pvesm("guest", "policy", "set", "--auto", "0")
        guest = QemuGuest(self, self.n1, "web", [self.path], drive=",werror=stop")
        limit = resource.prlimit(guest.process.pid, resource.RLIMIT_FSIZE, (0, resource.RLIM_INFINITY))
        guest.wait_state("io-error")
        resource.prlimit(guest.process.pid, resource.RLIMIT_FSIZE, limit)
        shutil.rmtree(self.shared + "/priv/storaged/leases/pool")  # n1 does not release it under its guest
        self.n2.pvesm("activate", self.volid)
        self.assertIn("node n2 holds", resume())
        self.n2.pvesm("deactivate", self.volid)
        self.assertIn("no lease", resume())
        self.assertEqual(guest.state(), "io-error")
        self.n1.pvesm("activate", self.volid)
        self.assertEqual(resume(), "resumed")
        counts(self.path)

    def test_a_volume_is_not_moved_behind_the_back_of_a_guest(self):
        def reason():
            return self.n1.get(self.n1.at("pool", f"/content/{self.volid}/move"), target_storage="own")[0]["reason"]
        self.disk("own")
        self.n1.pvesm("deactivate", self.volid)
        guest = QemuGuest(self, self.n2, "web", [self.path], more=["-S"])
        self.assertIn("n2", reason())
        conf = write_conf(self.shared, 200, f"scsi0: {self.volid}\n")
        self.assertRegex(reason(), "guest 200 on node n1 and by guest web on node n2")
        guest.kill()
        os.unlink(conf)
        write_conf(self.shared, 200, f"scsi0: {self.volid}\n", node="gone")
        self.assertIn("on node gone, which can't be asked", reason())


if __name__ == "__main__":
    main(namespace=True)
