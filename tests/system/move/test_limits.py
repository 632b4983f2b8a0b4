#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Bandwidth limits: which one applies, that transfers obey it, and that it changes while they run.

Only minimum durations are asserted. At a few KiB/s a task would run for an hour, so its end proves that the limit was lifted.
"""
import pathlib
import time
import unittest

from tests.lib.api.accounts import AccessTest
from tests.lib.base.harness import MiB, main, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible

DATA = bytes(range(256)) * (8 * MiB // 256)


def filled(d, storage):
    volume = d.alloc(storage, size="8M")
    pathlib.Path(d.path(volume)).write_bytes(DATA)
    return volume


def wait_limit(d, upid, kib):
    wait_until(lambda: d.get(d.task(upid) + "/status").get("bwlimit") == kib, f"the limit is {kib} KiB/s")


class Limits(AccessTest):
    def setUp(self):
        super().setUp()
        self.d.add_dir("one")
        self.d.add_dir("two")
        self.volume = filled(self.d, "one")

    def datacenter(self, limits):
        new = pathlib.Path(self.root, "etc/pve/datacenter.new")
        new.write_text(f"bwlimit: {limits}\n")
        new.replace(new.with_suffix(".cfg"))

    def copy(self, **more):
        return self.d.post(self.d.at("one", "/content/" + self.volume), target="two", **more)

    def stop(self, upid):
        self.d.delete(self.d.task(upid))
        self.assertEqual(self.d.wait_task(upid)["exitstatus"], "received interrupt")

    def takes_half_a_second(self, *command):
        begun = time.monotonic()
        self.d.pvesm(*command)
        self.assertGreater(time.monotonic() - begun, 0.48, command)

    def test_copy_export_and_import_are_paced(self):
        stream = self.tmp + "/stream"
        self.takes_half_a_second("copy", self.volume, "two", "--bwlimit", 16384)
        self.d.put("/storage/one", bwlimit="migration=16384")
        self.takes_half_a_second("export", self.volume, "raw+size", stream)
        self.datacenter("default=16384")
        self.takes_half_a_second("import", "two:101/vm-101-disk-0.raw", "raw+size", stream)
        self.assertEqual([pathlib.Path(self.d.path(v)).read_bytes() == DATA for v in self.d.volids("two")], [True, True])

    def test_tar_streams_are_paced(self):
        stream, copy = self.tmp + "/stream", "two:101/subvol-101-disk-0.subvol"
        volume = self.d.alloc("one", 101, size="0", format="subvol")
        pathlib.Path(self.d.path(volume), "file").write_bytes(DATA)
        self.takes_half_a_second("export", volume, "tar+size", stream, "--bwlimit", 16000)
        self.takes_half_a_second("import", copy, "tar+size", stream, "--bwlimit", 16000)
        self.assertTrue(pathlib.Path(self.d.path(copy), "file").read_bytes() == DATA)

    def test_which_limit_applies(self):
        for one, two, cluster, asked, expected in [
                ("move=1", "move=1", "default=7", None, 7),
                ("move=1", "move=1", "default=2,clone=7", None, 7),
                ("clone=5,default=1", "default=6", "default=2", None, 5),
                ("clone=5", "move=1", "default=2", None, 2),
                ("clone=5", "clone=0", "default=2", None, 5),
                ("clone=0.5", "move=1", "fast", None, 1),
                ("clone=5", "move=1", "default=2", 9, 9)]:
            with self.subTest(one=one, two=two, cluster=cluster, asked=asked):
                self.d.put("/storage/one", bwlimit=one)
                self.d.put("/storage/two", bwlimit=two)
                self.datacenter(cluster)
                upid = self.copy(**({"bwlimit": asked} if asked else {}))
                wait_limit(self.d, upid, expected)
                self.assertEqual("invalid bwlimit 'fast'" in self.d.task_log(upid), cluster == "fast")
                self.stop(upid)
        self.assertEqual(self.d.volids("two"), [])

    def test_running_task_follows_changes(self):
        self.datacenter("default=4")
        upid = self.copy()
        wait_limit(self.d, upid, 4)
        self.datacenter("default=3")
        wait_limit(self.d, upid, 3)
        self.d.put("/storage/two", bwlimit="clone=2")
        wait_limit(self.d, upid, 2)
        self.d.pvesm("task", "limit", upid, 0)
        self.assertTrue(pathlib.Path(self.d.path(self.d.done(upid))).read_bytes() == DATA)
        self.cli_refused(self.d.pvesm("task", "limit", upid, 5, check=False), text="has ended")

    # Guarantee: access
    def test_exceeding_a_limit_takes_the_privilege_to_change_it(self):
        self.d.put("/storage/one", bwlimit="default=5")
        self.datacenter("default=3")
        upid = self.copy()
        wait_limit(self.d, upid, 3)
        self.d.post("/access/roles", roleid="Modify", privs="Sys.Modify")
        self.denied(self.account("eve", "/ PVEAuditor"), "PUT", self.d.task(upid), {"bwlimit": 1})
        for name, acls, asked, expected in [("ann", ["/nodes Modify"], 0, 3), ("bob", ["/nodes Modify"], 2, 2), ("cat", ["/ Modify"], 9, 5),
                                            ("dan", ["/nodes Modify", "/storage PVEDatastoreAdmin"], 9, 9)]:
            self.assertEqual(self.account(name, *acls).request("PUT", self.d.task(upid), {"bwlimit": asked}).data, {"bwlimit": expected}, name)
        self.refused(self.d.request("PUT", self.d.task(upid), {"bwlimit": -1}), 400, "bwlimit")
        self.stop(upid)


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class TwoNodes(ClusterTest):
    n_nodes = 2

    def test_copy_to_another_node_has_one_limit(self):
        self.start_all()
        d, far = (n.d for n in self.nodes)
        wait_until(lambda: d.request("GET", "/nodes/n2/workers").status == 200, "n1 can ask n2")
        d.add_dir("one", nodes="n1")
        d.add_dir("two", nodes="n2", bwlimit="migration=2,clone=1")
        wait_until(lambda: far.request("GET", far.at("two", "/status")).status == 200, "n2 has the storage")
        upid = d.post(d.at("one", "/content/" + filled(d, "one")), target="two", target_node="n2")
        wait_limit(d, upid, 2)
        d.put(d.task(upid), bwlimit=0)
        self.assertTrue(pathlib.Path(far.path(d.done(upid))).read_bytes() == DATA)


if __name__ == "__main__":
    main(namespace=True)
