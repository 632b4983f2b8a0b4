#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Quotas, dead addresses in monhost and a directory that was replaced, on a real Ceph cluster."""
import os

from tests.lib.base.harness import MiB, main, run, wait_until
from tests.lib.storage.ceph import CephFsTest

DEAD = [f"127.0.0.{n}" for n in range(20, 29)]  # nothing listens there in the cluster's network namespace


class Problems(CephFsTest):
    def on_mount(self, script):
        return run("nsenter", "-t", self.d.pid, "-m", "sh", "-ec", f"cd {self.tmp}/mnt; {script}")

    def set_quota(self, pool, size):
        self.mon("osd pool set-quota", pool=pool, field="max_bytes", val=str(size))

    def codes(self, storage):
        return {row["code"] for row in self.d.get("/nodes/n1/doctor") if row.get("object") == storage and row["severity"] != "ok"}

    def wait_for(self, storage, what, condition):
        try:
            wait_until(lambda: condition(self.d.status(storage)), what, 60, 0.2)
        except AssertionError as e:
            raise AssertionError(f"{e}; it is {self.d.status(storage)}") from None

    def reason_while_paused(self, storage):
        self.mon("osd set", key="pause")
        try:
            self.wait_for(storage, "it does not answer", lambda row: not row["active"])
            return self.d.status(storage)["reason"]
        finally:
            self.mon("osd unset", key="pause")

    def test_a_pool_at_its_quota(self):
        pool = self.add_rbd("quota")
        volid = self.d.alloc("quota", 400)
        self.set_quota(pool, 20 * MiB)
        self.addCleanup(self.set_quota, pool, 0)
        self.wait_for("quota", "the quota is its size", lambda row: row["total"] == 20 * MiB)
        self.python("io(sys.argv[1]).write_full('filler', bytes(24 << 20))", pool)
        self.wait_for("quota", "it is full", lambda row: "POOL_FULL" in row.get("reason", "") and row["avail"] == 0)
        self.assertLessEqual({"POOL_FULL", "STORAGE_FULL"}, self.codes("quota"))
        self.assertIn("--quota-bytes", self.d.pvesm("health", "quota").out)
        self.assertIn(f"pvesm ceph pool set {pool} --quota-bytes", self.d.pvesm("free", volid, check=False).err)  # Ceph 16 can't create the trash
        self.assertEqual(self.d.volids("quota"), [volid])

        with self.subTest("another pool that hangs is not called full"):
            self.add_rbd("other", self.fresh_pool("other"))
            self.assertIn("paused", self.reason_while_paused("other"))

    def test_removals_make_room_in_a_full_pool(self):
        pool = self.add_rbd("quota")
        self.d.pvesm("free", self.d.alloc("quota", 400))  # Ceph 16 creates the trash only now, and needs it for a removal
        volids = [self.d.alloc("quota", 400, size=size) for size in ("8M", "2G")]
        for volid in volids:
            self.inside("qemu-io", "-f", "raw", "-c", "write 0 4M", self.d.path(volid))
            self.d.pvesm("snapshot", "add", volid, "night")
        self.set_quota(pool, MiB)
        self.addCleanup(self.set_quota, pool, 0)
        self.wait_for("quota", "it is full", lambda row: "POOL_FULL" in row.get("reason", ""))
        self.d.pvesm("snapshot", "remove", volids[0], "night")
        for volid in volids:
            self.d.pvesm("free", volid)
        self.wait_for("quota", "it has room again", lambda row: row["active"] and "POOL_FULL" not in row.get("reason", ""))
        self.python("ctx = io(sys.argv[1]); assert not rbd.RBD().list(ctx) + list(rbd.RBD().trash_list(ctx))", pool)

    def test_dead_addresses_in_monhost(self):
        self.add_rbd()
        self.assertNotIn("MONHOST_UNKNOWN", self.codes("kube"))
        for n in (9, 8, 7, 6):
            self.d.pvesm("set", "kube", "--monhost", " ".join([*DEAD[:n], self.ADDRESSES[0]]))
            self.d.pvesm("list", "kube")
        finding, = [row for row in self.d.get(self.d.at("kube", "/health")) if row["code"] == "MONHOST_UNKNOWN"]
        self.assertTrue(finding["summary"].endswith(": " + ", ".join(DEAD[:6])), finding)
        self.add_cephfs(monhost=f"{DEAD[0]} {self.ADDRESSES[0]}")
        self.assertIn("MONHOST_UNKNOWN", self.codes("files"))

        with self.subTest("monhost is not taken for the monitor map"):
            self.assertIn("paused", self.reason_while_paused("kube"))

    def test_quotas_of_cephfs(self):
        self.add_cephfs()
        pool = self.mon("fs ls")[0]["data_pools"][0]
        self.set_quota(pool, 200 * MiB)
        self.addCleanup(self.set_quota, pool, 0)
        self.wait_for("files", "the pool's quota limits it", lambda row: 0 < row["avail"] <= 200 * MiB)
        self.on_mount("mkdir files/small; python3 -c \"import os; os.setxattr('files/small', 'ceph.quota.max_bytes', b'8388608')\"")
        self.add_cephfs("small", subdir="/small")
        self.on_mount("dd if=/dev/zero of=small/filler bs=1M count=8 conv=fsync")
        self.wait_for("small", "the directory's quota is used up", lambda row: row["state"] == "degraded" and row["avail"] == 0)
        self.assertIn("STORAGE_FULL", self.codes("small"))

    def test_a_directory_of_cephfs_that_was_replaced(self):
        self.add_cephfs()
        self.on_mount("mkdir files/site")
        self.add_cephfs("site", subdir="/site")
        self.d.settled("site", "active")
        self.on_mount("mv files/site files/old; cp -a files/old files/site; rm -r files/old; echo new > files/site/template/iso/new.iso")
        wait_until(lambda: self.d.status("site")["active"] and os.path.exists(f"/proc/{self.d.pid}/root{self.tmp}/mnt/site/template/iso/new.iso"),
                   "it is mounted again", 40, 0.2)
        self.assertEqual(self.d.volids("site"), ["site:iso/new.iso"])


if __name__ == "__main__":
    main()
