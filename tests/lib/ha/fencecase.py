# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster with clusterfs and an export of Ganesha, for tests of fencing."""
import json
import os
import tempfile
import unittest
import uuid
from pathlib import Path

from tests.lib.base.harness import REPO, needs_program, run, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible

SERVER = os.path.join(REPO, "tests/lib/storage/nfs-server")


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
@needs_program("ganesha.nfsd")
class FenceCase(ClusterfsTest):
    arguments = ()
    has_watchdogs = False  # files that grow when they are fed

    def setUp(self):
        self.server = self.enterContext(tempfile.TemporaryDirectory())
        self.addCleanup(run, SERVER, "stop", "--dir", self.server)
        port = json.loads(run(SERVER, "start", "--dir", self.server).out)["port"]  # before the bridge, or it listens only on loopback
        super().setUp()
        run("ip", "addr", "add", "10.77.0.254/24", "dev", "br0")
        self.watchdog_env = self.make_watchdogs() if self.has_watchdogs else None
        self.start_all(*self.arguments, env=self.watchdog_env)
        self.n1, self.n2, self.n3 = [*self.nodes, None][:3]
        self.config = "".join(f"nfs: s{name}\n\tserver 10.77.0.254\n\texport /{name}\n\tpath /mnt/pve/{name}\n"
                              f"\toptions vers=4,port={port}\n\tdisable\n{more}\n"
                              for name, more in (("x", ""), ("y", "\tnodes n3\n")))
        self.define(self.config, "sx")
        for n in self.nodes:
            wait_until(lambda n=n: self.node_state(n.name)["addresses"] == n.ip, f"{n.name} has recorded its address")
            self.wait_reachable(n)

    def make_watchdogs(self):
        shim = os.path.join(self.tmp, "watchdog.so")
        run("cc", "-shared", "-fPIC", "-o", shim, os.path.join(REPO, "tests/lib/ha/watchdog.c"))
        for n in self.nodes:
            Path(n.root, "dev").mkdir()
            Path(n.root, "dev/watchdog").touch()
        return {"LD_PRELOAD": shim, "ASAN_OPTIONS": "verify_asan_link_order=0"}

    def configure(self, text, on=None):
        Path((on or self.n1).pve, "cluster.cfg").write_text(text)

    def define(self, text, storage):
        Path(self.n1.pve, "storage.cfg").write_text(text)
        for n in self.nodes:
            wait_until(lambda n=n: any(s["storage"] == storage for s in n.d.get("/storage")), f"{n.name} knows {storage}")

    def wait_reachable(self, n):
        wait_until(lambda: self.n1.quorate() and self.n1.d.request("GET", f"/nodes/{n.name}/clock").status == 200, f"n1 reaches {n.name}", 90)

    def hook(self, script=None, mode=0o755, on=None):
        path = Path((on or self.n1).root, "etc/storaged/export-hooks/default")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("#!/bin/sh\n" + (script or f'exec {REPO}/dist/storaged-export-ganesha --pid-file {self.server}/ganesha.pid "$@"'))
        path.chmod(mode)

    def node_state(self, name="n3", on=None):
        return next(row for row in (on or self.n1).d.get("/cluster/fence")["nodes"] if row["node"] == name)

    def problems(self, n):
        rows = json.loads(n.d.pvesm("doctor", "--output-format", "json", check=False).out)
        return {row["code"]: row["summary"] for row in rows if row["severity"] in ("warning", "error")}

    def writers(self, storage="sx"):
        return [n.name for n in self.nodes
                if not n.d.post(f"/nodes/{n.name}/fence-step", storage=storage, action="fence-try", params="{}")["refused"]]

    def denied(self, text, *words, on=None):
        r = (on or self.n1).d.pvesm(*words, check=False)
        self.assertNotEqual(r.rc, 0, r)
        self.assertIn(text, r.out + r.err)

    def restart_without_plugins(self, n):
        os.mkdir(self.tmp + "/no-plugins")
        n.d.stop()
        n.start("--plugin-dir", self.tmp + "/no-plugins")
        self.wait_reachable(n)

    def reboot(self, n):
        boot = str(uuid.uuid4())
        Path(n.root, "boot_id").write_text(boot + "\n")
        n.d.stop()
        n.start(wrapper=("unshare", "-m", "sh", "-c", f'mount --bind {n.root}/boot_id /proc/sys/kernel/random/boot_id && exec "$@"', "sh"))
        wait_until(lambda: boot in Path(self.n1.pve, f"priv/storaged/fencing/node-{n.name}.json").read_text(), "the reboot is recorded")
        self.wait_reachable(n)
