#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""A volume has one lease under all its ids, holds that all nodes see, and a lock of its own."""
import concurrent.futures
import contextlib
import os
import unittest
from pathlib import Path

from tests.lib.base.harness import main, qemu_reads, qemu_write, run, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.guests.qemuguest import QemuGuest
from tests.lib.releases.release import ReleaseNode, previous_release
from tests.lib.storage.hangfs import dead_mount

NAME = "100/vm-100-disk-0.qcow2"


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class OneWriter(ClusterfsTest):
    node_class = ReleaseNode

    def setUp(self):
        super().setUp()
        self.n1, self.n2, self.n3 = self.start_all()
        self.pool = self.add("one")
        self.volid = self.n1.d.alloc("one", 100, "vm-100-disk-0.qcow2", "8192")

    def add(self, storage, path=None, *options):
        path = path or f"{self.tmp}/{storage}"
        os.makedirs(path, exist_ok=True)
        self.n1.d.pvesm("add", "dir", storage, "--path", path, "--shared", "1", "--content", "images", "--force", *options)
        self.wait_defined(storage, True)
        return path

    def wait_defined(self, storage, is_defined):
        for n in self.nodes:
            wait_until(lambda n=n: any(r["storage"] == storage for r in n.d.get("/storage")) == is_defined, f"{n.name} has the new storage.cfg")

    def denied(self, node, text, *words):
        self.cli_refused(node.d.pvesm(*words, check=False), text=text)

    def holders(self, storage):
        return [r["node"] for r in self.n2.d.get(self.n2.d.at(storage, "/holders"), volume=f"{storage}:{NAME}") if r["what"] == "lease"]

    def records(self, kind):
        return [path for path in Path(self.n2.pve, "priv/storaged", kind).rglob("*") if path.is_file()]

    def test_all_ids_have_one_lease(self):
        n1, n2, n3 = self.nodes
        os.mkdir(self.tmp + "/bound")
        run("mount", "--bind", self.pool, self.tmp + "/bound")
        os.symlink(self.pool, self.tmp + "/linked")
        n1.d.pvesm("activate", self.volid)
        for storage, path in ("twin", self.pool + "//"), ("bound", None), ("linked", None):
            self.add(storage, path)
            for verb in ("activate",), ("free",), ("resize", "+1M"):
                self.denied(n2, "is active on node 'n1'", verb[0], f"{storage}:{NAME}", *verb[1:], "--node", "n2")
            self.assertEqual(self.holders(storage), ["n1"])

        with self.subTest("a mount that is missing for a moment separates no twins"):
            run("umount", "-l", self.tmp + "/bound")
            self.add("meanwhile")
            run("mount", "--bind", self.pool, self.tmp + "/bound")
            self.denied(n2, "is active on node 'n1'", "activate", f"bound:{NAME}")

        with self.subTest("a volume of the same name elsewhere is another one"):
            for storage, *more in ("apart", None), ("beside", self.pool, "--content-dirs", "images=other"):
                self.add(storage, *more)
                other = n2.d.alloc(storage, 100, "vm-100-disk-0.qcow2")
                n2.d.pvesm("activate", other)
                n2.d.pvesm("free", other)

        with self.subTest("a migration may use a different id in each step"):
            n1.d.pvesm("migrate", "prepare", f"twin:{NAME}", "--target", "n2")
            n2.d.pvesm("activate", f"bound:{NAME}")
            self.denied(n3, "is active on node 'n1'", "activate", f"linked:{NAME}")
            n1.d.pvesm("migrate", "commit", self.volid)
            wait_until(lambda: not self.records("tickets"), "the migration has ended")
            self.assertEqual(self.holders("one"), ["n2"])
            n2.d.pvesm("deactivate", f"linked:{NAME}")
            self.assertEqual(self.records("leases"), [])

        with self.subTest("the lease outlives its storage, and is released under its old id"):
            n1.d.pvesm("activate", self.volid)
            for storage in "one", "twin", "bound", "linked":
                n1.d.pvesm("remove", storage)
            self.add("again", self.pool)
            self.denied(n2, "is active on node 'n1'", "activate", f"again:{NAME}")
            self.denied(n1, "is still active on node 'n1'", "add", "dir", "one", "--path", self.tmp + "/elsewhere", "--shared", "1")
            n1.d.pvesm("deactivate", self.volid)
            n2.d.pvesm("activate", f"again:{NAME}")
            n2.d.pvesm("deactivate", f"again:{NAME}")

        with self.subTest("what a move has left is outdated under an id that was added by hand"):
            n1.d.pvesm("move", f"again:{NAME}", "apart")
            with open(n1.pve + "/storage.cfg", "a", encoding="utf-8") as f:
                f.write(f"\ndir: hand\n\tpath {self.tmp}/bound\n\tshared 1\n\tcontent images\n")
            self.wait_defined("hand", True)
            self.denied(n2, "is outdated", "activate", f"hand:{NAME}")
            n2.d.pvesm("unmark", f"hand:{NAME}")
            n2.d.pvesm("activate", f"again:{NAME}")

    def test_an_id_that_is_added_while_the_storage_hangs_gives_no_second_writer(self):
        n1, n2, _ = self.nodes
        os.mkdir(self.tmp + "/bound")
        run("mount", "--bind", self.pool, self.tmp + "/bound")
        self.add("apart")
        namesake = n1.d.alloc("apart", 100, "vm-100-disk-0.qcow2")
        n1.d.pvesm("activate", self.volid)
        QemuGuest(self, n1.d, 100, [n1.d.path(self.volid)], more=["-S"])
        with dead_mount(self.pool):
            self.add("bound")
            for verb in "activate", "free":
                self.denied(n2, "is in use by guest 100", verb, f"bound:{NAME}")
            n2.d.pvesm("activate", namesake)

    def test_a_lease_without_a_guest_counts_until_the_storages_were_compared(self):
        n1, n2, _ = self.nodes
        os.mkdir(self.tmp + "/bound")
        run("mount", "--bind", self.pool, self.tmp + "/bound")
        n1.d.pvesm("activate", self.volid)
        with dead_mount(self.pool):
            for storage in "bound", "apart":
                self.add(storage)
            namesake = n2.d.alloc("apart", 100, "vm-100-disk-0.qcow2")
            for verb, volume in ("activate", f"bound:{NAME}"), ("free", f"bound:{NAME}"), ("activate", namesake):
                self.denied(n2, f"may be the same file as '{self.volid}'", verb, volume)
            self.assertEqual(self.holders("bound"), [])
            n2.d.pvesm("activate", n2.d.alloc("bound", 101))
        wait_until(lambda: n2.d.pvesm("activate", namesake, check=False).rc == 0, "the storages are compared", 90, 1)
        self.denied(n2, "is active on node 'n1'", "activate", f"bound:{NAME}")

    def test_the_marks_of_a_removed_storage_stay_with_its_data(self):
        d, new = self.n1.d, self.add("new")
        d.pvesm("move", self.volid, "new")
        d.pvesm("remove", "one")
        self.add("again", self.pool)
        self.denied(self.n1, "is outdated", "activate", f"again:{NAME}")
        for storage in "again", "new":
            d.pvesm("remove", storage)
        os.rename(self.pool, self.tmp + "/retired")
        os.rename(new, self.pool)
        self.add("new", self.pool)
        d.pvesm("activate", f"new:{NAME}")

    def begin_copy(self):
        d = self.n1.d
        upid = d.post(d.at("one", "/content/" + NAME), target="two", bwlimit=16)
        wait_until(lambda: "copy to" in d.task_log(upid), "the copy has begun")
        return upid

    def finish_copy(self, upid):
        self.n1.d.pvesm("task", "limit", upid, "0")
        return self.n1.d.wait_task(upid)["exitstatus"]

    def test_a_copy_is_true_or_fails(self):
        n1, n2, _ = self.nodes
        path = n1.d.path(self.volid)
        self.add("two")
        self.add("twin", self.pool)
        n1.d.pvesm("snapshot", "add", self.volid, "s1")
        qemu_write(path, 0x22, 0, 8 << 20, "qcow2")

        with self.subTest("changes wait, on every node and under every id"):
            upid = self.begin_copy()
            for n in n1, n2:
                self.denied(n, "being read by a task (copy) on node 'n1'", "snapshot", "rollback", f"twin:{NAME}", "s1")
                self.denied(n, "being read by a task", "free", self.volid)
            self.assertEqual(self.finish_copy(upid), "OK")
            self.assertTrue(qemu_reads(n1.d.path(f"two:{NAME}"), 0x22, 0, 8 << 20, "qcow2"))
            n1.d.pvesm("free", f"two:{NAME}")

        for n in n1, n2:
            with self.subTest("a guest does not wait", node=n.name):
                upid = self.begin_copy()
                n.d.pvesm("activate", self.volid)
                n.d.pvesm("deactivate", self.volid)
                self.assertIn("was activated or changed", self.finish_copy(upid))
                self.assertEqual(n1.d.volids("two"), [])

        with self.subTest("an active volume is copied if nothing writes to it"):
            n2.d.pvesm("activate", self.volid)
            self.assertEqual(self.finish_copy(self.begin_copy()), "OK")
            n2.d.pvesm("deactivate", self.volid)

        with self.subTest("a writer without a lease is noticed"):
            upid, before = self.begin_copy(), int(os.stat(path).st_ctime)
            wait_until(lambda: os.utime(path) or int(os.stat(path).st_ctime) > before, "the file has changed")
            self.assertIn("was activated or changed", self.finish_copy(upid))

        with self.subTest("a crash leaves no hold"):
            self.begin_copy()
            n1.wait_unlocked()
            n1.d.kill()
            n1.start()
            wait_until(lambda: not self.records("holds"), "the hold is released")

        with self.subTest("the hold of a dead node is void"):
            wait_until(n1.quorate, "n1 has quorum")
            self.begin_copy()
            n1.wait_unlocked()
            n1.lose_power()
            wait_until(lambda: "n1" not in n2.online() and n2.is_writable(), "n1 is offline", 60)
            n2.d.pvesm("snapshot", "rollback", self.volid, "s1")
            self.assertEqual(self.records("holds"), [])

    def test_a_writer_is_noticed_if_the_clock_of_the_storage_is_behind(self):
        self.n1.d.stop()
        self.n1.start(env=self.wrong_clock(60))
        wait_until(self.n1.quorate, "n1 has quorum")
        volid = self.n1.d.alloc("one", 101, "vm-101-disk-0.raw", "64")
        self.n1.d.pvesm("activate", volid)
        with concurrent.futures.ThreadPoolExecutor() as pool, open(self.n1.d.path(volid), "r+b", buffering=0) as disk:
            for n in range(3):  # so short an export mostly ends within the second in which it has begun
                for command in ("export", volid, "raw+size", f"{self.tmp}/export{n}"), ("copy", volid, f"one:102/vm-102-disk-{n}.raw"):
                    reader = pool.submit(self.n1.d.pvesm, *command, check=False)
                    while not concurrent.futures.wait([reader], 0.01).done:
                        os.pwrite(disk.fileno(), os.urandom(512), 0)
                    self.cli_refused(reader.result(), text="was activated or changed")
        self.assertNotIn("vm-102", self.n1.d.pvesm("list", "one").out)

    @contextlib.contextmanager
    def locked(self, name):
        self.n1.wait_unlocked()
        os.mkdir(f"{self.n1.pve}/priv/lock/{name}")
        try:
            yield
        finally:
            os.rmdir(f"{self.n1.pve}/priv/lock/{name}")

    def waits_for(self, lock, *words):
        d = self.n1.d
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            with self.locked(lock):
                command = pool.submit(d.pvesm, *words)
                wait_until(lambda: command.done() or any(r["name"] == lock and r["waiting"] for r in d.get("/nodes/n1/locks")), "it waits", 60)
                has_waited = not command.done()
            command.result()
        return has_waited

    def test_the_lock_is_the_volumes_also_beside_the_previous_release(self):
        n1, _, n3 = self.nodes
        old = previous_release()
        wait_until(lambda: not self.waits_for("storage-one", "deactivate", self.volid), "all nodes have announced themselves", 60)
        with self.locked("storage-one"):
            n1.d.pvesm("snapshot", "add", self.volid, "s1")
            n1.d.pvesm("resize", self.volid, "+1M")
            n1.d.pvesm("activate", self.volid)
            n1.d.pvesm("migrate", "prepare", self.volid, "--target", "n2")
            n1.d.pvesm("migrate", "abort", self.volid)
        self.add("twin", self.pool)
        self.assertTrue(self.waits_for("storaged-volume-twin:100:vm-100-disk-0.qcow2", "deactivate", self.volid))
        self.assertTrue(self.waits_for("storage-one", "free", n1.d.alloc("one", 101)))

        n3.d.stop()
        n3.build = old
        n3.start()
        wait_until(n3.quorate, "n3 has quorum")
        self.assertFalse(self.waits_for("storage-twin", "activate", self.volid))
        self.denied(n3, "is active on node 'n1'", "activate", f"twin:{NAME}")
        n1.d.pvesm("deactivate", self.volid)
        n3.d.pvesm("activate", f"twin:{NAME}")
        self.denied(n1, "is active on node 'n3'", "activate", self.volid)


if __name__ == "__main__":
    main(namespace=True)
