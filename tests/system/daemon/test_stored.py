#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: upgrades
"""Two nodes start from the disks of two nodes of an earlier release whose power had failed (tests/upgrade/record): its database, tasks,
leases, ticket, certificates, locks and journal are understood."""
import os
import time
import unittest
import uuid
from pathlib import Path

from tests.lib.base.harness import MiB, REPO, main, run, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.releases.recordkinds import version

DATA = os.path.join(REPO, "tests/data/state")
POOL = "/run/pool"  # as it was there: /run is the test's own
LUN = "36000000000000000000000000ab00002"
HELD, MOVING, LOCKED = (f"pool:{vmid}/vm-{vmid}-disk-0.raw" for vmid in (100, 101, 102))
BOOT_ID = "/proc/sys/kernel/random/boot_id"

INTERRUPTED = "interrupted: storaged was stopped while the task ran"


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class Stored(ClusterfsTest):
    flavour = "0.1.0"
    n_nodes = 2

    def set_boot_id(self, boot):
        """Replaces this machine's boot id for all nodes. The mount is in the test's own namespace."""
        Path(self.tmp, "boot_id").write_text(f"{boot}\n")
        run("mount", "--bind", Path(self.tmp, "boot_id"), BOOT_ID)
        self.addCleanup(run, "umount", "--lazy", BOOT_ID)

    def start_all(self, *args, has_rebooted=False):
        for volume in (HELD, MOVING, LOCKED):
            path = os.path.join(POOL, "images", volume.split(":")[1])
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "wb") as f:
                f.truncate(MiB)
        for n in self.nodes:
            run("tar", "-xf", os.path.join(DATA, self.flavour, f"{n.name}.tar.xz"), "-C", n.root)
        if has_rebooted or version(self.flavour) < version("0.4.0"):  # older releases stored no boot id
            self.set_boot_id(uuid.uuid4())
        else:
            self.set_boot_id(Path(self.nodes[0].root, "var/lib/storaged/locks/.boot").read_text("ascii").strip())
        # The nodes come back right after the power failure: by today's date, the ticket would have expired.
        failed_at = os.path.getmtime(os.path.join(self.nodes[0].root, "var/lib/clusterfs/clusterfs.db-wal"))
        return super().start_all(*args, env=self.wrong_clock(failed_at + 10 - time.time()))

    def holders(self, node, volume):
        return [(r["node"], r["exclusive"]) for r in node.d.get(f"/nodes/{node.name}/storage/pool/holders", volume=volume)]

    def ends(self, node):
        """{(type, id): how it ended} of a node's tasks, asked of the other one: their certificates are from that release, too."""
        other = next(n for n in self.nodes if n is not node)
        return {(t["type"], t["id"]): t.get("status") for t in other.d.get(f"/nodes/{node.name}/tasks")}

    def test_a_lease_of_an_earlier_boot(self):
        """Since 0.4.0, a lease has its holder's boot id. After a reboot, the holder gives such a lease up if no guest uses the volume."""
        _, n2 = self.start_all(has_rebooted=True)
        reply = n2.d.request("POST", "/nodes/n2/storage/pool/activate", {"volume": HELD})
        if version(self.flavour) < version("0.4.0"):
            self.assertIn("n1", self.refused(reply, 409).message)
        else:
            self.assertEqual((reply.status, self.holders(n2, HELD)), (200, [("n2", 1)]))

    def test_what_the_release_stored_is_understood(self):
        n1, n2 = self.start_all()
        definitions = {s["storage"]: s for s in n1.d.get("/storage")}
        self.assertEqual((definitions["pool"]["path"], definitions["pool"]["shared"]), (POOL, 1))
        self.assertEqual((definitions["off"]["disable"], definitions["off"]["nodes"], definitions["off"]["content"]), (1, "n2", "backup"))
        # The lock that n2 died with is given back at its start, long before it is too old.
        n2.d.pvesm("activate", LOCKED, timeout=60)
        self.assertEqual(self.holders(n1, LOCKED), [("n2", 1)])
        self.assertEqual(self.holders(n2, HELD), [("n1", 1)])
        refused = n2.d.request("POST", "/nodes/n2/storage/pool/activate", {"volume": HELD})
        self.assertIn("n1", self.refused(refused, 409).message)
        self.assertEqual(self.holders(n2, MOVING), [("n1", 0), ("n2", 0)])
        n1.d.pvesm("migrate", "commit", MOVING)
        wait_until(lambda: self.holders(n1, MOVING) == [("n2", 1)], "n2 alone holds what was being moved to it")
        self.assertEqual(self.ends(n1), {("export", "100/vm-100-disk-0.raw"): "OK", ("import", "202/vm-202-disk-0.raw"): INTERRUPTED,
                                         ("lunremove", LUN): INTERRUPTED})
        ends = self.ends(n2)
        self.assertRegex(ends.pop(("import", "201/vm-201-disk-0.raw")),
                         '^storage "pool": the stream ends within its first 8 bytes, which (tell|contain) the size$')
        self.assertEqual(ends, {("import", "200/vm-200-disk-0.raw"): "OK"})
        wait_until(lambda: f"lunremove:{LUN}" in n1.d.log, "the removal of the LUN goes on from its journal")


for release in sorted(set(os.listdir(DATA)) - {Stored.flavour}):
    globals()[release] = type(release, (Stored,), {"flavour": release})

if __name__ == "__main__":
    main(namespace=True)
