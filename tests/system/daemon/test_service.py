#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The service as it is installed: storaged and clusterfs under the limits of their unit files (tests/lib/base/as-unit)."""
import glob
import json
import os
import re
import shutil
import stat
import subprocess
import threading
import unittest

from tests.lib.base.harness import BUILD, DaemonTest, as_unit, children_of, main, needs_program, needs_root, run, wait_until
from tests.lib.cluster.clusterfs import HANDED, ClusterfsTest, FsNode, clusterfs_is_possible


def status_of(pid):
    """{field: value} of a process."""
    with open(f"/proc/{pid}/status", encoding="utf-8") as f:
        return dict(re.findall(r"^(\w+):\s*(.*)$", f.read(), re.M))


@needs_root()
@needs_program("systemd-analyze")
class Storaged(DaemonTest):
    def start_daemon(self, **kwargs):
        return super().start_daemon(wrapper=as_unit("storaged"), **kwargs)

    # Guarantee: upgrades
    def test_the_limits_are_there(self):
        seen = status_of(self.d.pid)
        self.assertEqual(seen["NoNewPrivs"], "1")
        self.assertEqual(seen["Seccomp"], "2")
        self.assertNotEqual(int(seen["CapEff"], 16), int(status_of("self")["CapEff"], 16))

    # Guarantee: upgrades
    @needs_program("setcap")
    def test_container_keeps_setuid_programs_capabilities_and_owners(self):
        self.d.add_dir("st", content="images,rootdir")
        volume = self.d.alloc("st", 100, "", "0", format="subvol")
        bin_dir = os.path.join(self.d.path(volume), "bin")
        os.makedirs(bin_dir)
        for name, uid, mode in (("su", 0, 0o4755), ("ping", 0, 0o755), ("mail", 100000, 0o2755)):
            path = os.path.join(bin_dir, name)
            shutil.copy("/bin/true", path)
            os.chown(path, uid, uid)
            os.chmod(path, mode)
        os.mknod(os.path.join(bin_dir, "null"), stat.S_IFCHR | 0o666, os.makedev(1, 3))
        run("setcap", "cap_net_raw+ep", os.path.join(bin_dir, "ping"))
        stream = os.path.join(self.tmp, "stream")
        self.d.pvesm("export", volume, "tar+size", stream)
        self.d.pvesm("import", "st:200/subvol-200-disk-0.subvol", "tar+size", stream)
        copy = os.path.join(self.d.path("st:200/subvol-200-disk-0.subvol"), "bin")
        for name in os.listdir(bin_dir):
            old, new = os.lstat(os.path.join(bin_dir, name)), os.lstat(os.path.join(copy, name))
            self.assertEqual((old.st_mode, old.st_uid, old.st_gid, old.st_rdev), (new.st_mode, new.st_uid, new.st_gid, new.st_rdev), name)
        self.assertIn("cap_net_raw=ep", run("getcap", os.path.join(copy, "ping")).out)


@needs_root()
class Workers(DaemonTest):
    """Started by a root that has everything."""

    def plugins(self):
        """A plugin directory of this test's own, with a plugin that declares nothing."""
        old = os.path.join(BUILD, "tests/contract/minimal-plugin.so")
        if not os.path.exists(old):
            self.skipTest(f"{old} is not built: make contract-binaries")
        folder = os.path.join(self.tmp, "plugins")
        os.makedirs(folder)
        for path in (old, os.path.join(BUILD, "plugins/dir.so")):
            shutil.copy(path, folder)
        return ("--plugin-dir", folder)

    def worker_with(self, plugin):
        """What the kernel says of a worker that has loaded it."""
        return status_of(next(pid for pid, command in children_of(self.d.pid) if f"/{plugin}.so " in command))

    def test_they_keep_what_their_plugin_declares(self):
        declared = json.loads(run(os.path.join(BUILD, "storaged-worker"), "--describe", os.path.join(BUILD, "plugins/dir.so")).out)["capabilities"]
        self.assertIn("CAP_SETFCAP", declared)
        self.assertNotIn("CAP_SYS_ADMIN", declared)
        self.d.add_dir("st")
        self.d.content("st")
        seen = self.worker_with("dir")
        self.assertEqual(bin(int(seen["CapPrm"], 16)).count("1"), len(declared), seen["CapPrm"])
        self.assertEqual((seen["CapEff"], seen["NoNewPrivs"]), (seen["CapPrm"], "1"))

    def test_all_that_come_with_it_declare(self):
        for plugin in glob.glob(os.path.join(BUILD, "plugins/*.so")):
            with self.subTest(os.path.basename(plugin)):
                self.assertIsInstance(json.loads(run(os.path.join(BUILD, "storaged-worker"), "--describe", plugin).out).get("capabilities"), list)

    def test_a_plugin_that_declares_nothing_keeps_everything(self):
        self.d.stop()
        self.start_daemon(args=self.plugins())
        self.d.post("/storage", type="old", storage="old")
        self.d.add_dir("st")
        self.d.content("st")
        self.assertEqual(len(self.d.content("old")), 2)
        seen, own = self.worker_with("minimal-plugin"), status_of(self.d.pid)
        self.assertEqual((seen["CapEff"], seen["NoNewPrivs"]), (own["CapEff"], own["NoNewPrivs"]))
        self.assertNotEqual(self.worker_with("dir")["CapEff"], own["CapEff"])


class UnitNode(FsNode):
    unit = "storaged"

    def in_network(self):
        return [*super().in_network(), *as_unit(self.unit)]

    def start_fs(self):
        self.unit = "clusterfs"
        try:
            super().start_fs()
        finally:
            self.unit = "storaged"


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
@needs_program("systemd-analyze")
class Cluster(ClusterfsTest):
    node_class = UnitNode

    def reads_while_written(self, writer, reader):
        """What `reader` finds in a file that shells on `writer` replace by `echo > file`: the number of reads, and of empty ones."""
        seen, over, path = [], threading.Event(), os.path.join(reader.pve, "x")

        def read():
            while not over.is_set():
                with open(path, encoding="ascii") as f:
                    seen.append(f.read())
        with open(os.path.join(writer.pve, "x"), "w", encoding="ascii") as f:
            f.write("0\n")
        wait_until(lambda: os.path.exists(path), "the file is on the other node")
        thread = threading.Thread(target=read)
        thread.start()
        for i in range(60):
            subprocess.run(["sh", "-c", f"echo {i} > {writer.pve}/x"], check=True)
        over.set()
        thread.join()
        return len(seen), seen.count("")

    # Guarantee: upgrades
    def test_cluster_of_three(self):
        n1, n2, n3 = self.start_all()
        for n in self.nodes:
            self.assertEqual((status_of(n.fs.pid)["Seccomp"], status_of(n.fs.pid)["NoNewPrivs"]), ("2", "1"))
        path = os.path.join(self.tmp, "pool")
        os.makedirs(path)
        n1.d.pvesm("add", "dir", "pool", "--path", path, "--shared", "1")
        volume = n2.d.alloc("pool", 100)
        n2.d.pvesm("activate", volume)
        n2.d.pvesm("migrate", "prepare", volume, "--target", "n3")
        n3.d.pvesm("activate", volume, "--mode", "shared")
        n2.d.pvesm("migrate", "commit", volume)
        self.assertIn("n3", n1.d.pvesm("holders", volume).out)
        reads, empty = self.reads_while_written(n1, n2)
        self.assertGreater(reads, 60)
        self.assertEqual(empty, 0, f"of {reads} reads")
        with open(os.path.join(n1.pve, "corosync.conf"), "w", encoding="ascii") as f:
            f.write(HANDED.replace("config_version: 7", "config_version: 8"))
        for n in self.nodes:
            wait_until(lambda n=n: "config_version: 8" in open(n.handed, encoding="ascii").read(), f"Corosync of {n.name} is handed the file")
        for n in self.nodes:  # SIGTERM: unmounted, and no mount that answers with errors is left
            n.d.stop()
            fs = n.fs
            n.stop_fs()
            self.assertEqual(fs.returncode, 0)


if __name__ == "__main__":
    main(namespace=True)
