#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm fence and unfence on three nodes with an export of Ganesha: proofs, refusals, and the hook's contract."""
import json
import os
import sys
import tempfile
import unittest
import uuid
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
from clusterfs import ClusterfsTest, clusterfs_is_possible
from harness import REPO, main, needs_program, run, wait_until

SERVER = os.path.join(REPO, "tests/lib/nfs-server")


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
@needs_program("ganesha.nfsd")
class Fence(ClusterfsTest):
    def setUp(self):
        self.server = self.enterContext(tempfile.TemporaryDirectory())
        self.addCleanup(run, SERVER, "stop", "--dir", self.server)
        port = json.loads(run(SERVER, "start", "--dir", self.server).out)["port"]  # before the bridge, or it listens only on loopback
        super().setUp()
        run("ip", "addr", "add", "10.77.0.254/24", "dev", "br0")
        self.n1, self.n2, self.n3 = self.start_all()
        self.config = "".join(f"nfs: s{name}\n\tserver 10.77.0.254\n\texport /{name}\n\tpath /mnt/pve/{name}\n"
                              f"\toptions vers=4,port={port}\n\tdisable\n{more}\n"
                              for name, more in (("x", ""), ("y", "\tnodes n3\n")))
        self.define(self.config, "sx")
        for n in self.nodes:
            wait_until(lambda n=n: self.node_state(n.name)["addresses"] == n.ip, f"{n.name} has recorded its address")
            self.wait_reachable(n)

    def define(self, text, storage):
        Path(self.n1.pve, "storage.cfg").write_text(text)
        for n in self.nodes:
            wait_until(lambda n=n: any(s["storage"] == storage for s in n.d.get("/storage")), f"{n.name} knows {storage}")

    def wait_reachable(self, n):
        wait_until(lambda: self.n1.quorate() and self.n1.d.request("GET", f"/nodes/{n.name}/clock").status == 200, f"n1 reaches {n.name}", 90)

    def hook(self, script=None, mode=0o755):
        path = Path(self.n1.root, "etc/storaged/export-hooks/default")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("#!/bin/sh\n" + (script or f'exec {REPO}/dist/storaged-export-ganesha --pid-file {self.server}/ganesha.pid "$@"'))
        path.chmod(mode)

    def node_state(self, name="n3"):
        return next(row for row in self.n1.d.get("/cluster/fence")["nodes"] if row["node"] == name)

    def writers(self, storage="sx"):
        return [n.name for n in self.nodes
                if not n.d.post(f"/nodes/{n.name}/fence-step", storage=storage, action="fence-try", params="{}")["refused"]]

    def denied(self, text, *words, on=None):
        r = (on or self.n1).d.pvesm(*words, check=False)
        self.assertNotEqual(r.rc, 0, r)
        self.assertIn(text, r.out + r.err)

    def reboot(self, n):
        boot = str(uuid.uuid4())
        Path(n.root, "boot_id").write_text(boot + "\n")
        n.d.stop()
        n.start(wrapper=("unshare", "-m", "sh", "-c", f'mount --bind {n.root}/boot_id /proc/sys/kernel/random/boot_id && exec "$@"', "sh"))
        wait_until(lambda: boot in Path(self.n1.pve, f"priv/storaged/fencing/node-{n.name}.json").read_text(), "the reboot is recorded")
        self.wait_reachable(n)

    def test_fenced_until_it_has_rebooted(self):
        before = Path(self.server, "ganesha.conf").read_text()
        self.hook()
        for n, address in ((self.n3, "10.77.9.3"), (self.n3, "10.77.8.1"), (self.n2, "10.77.8.1")):  # the second: like libvirt's bridge
            run("ip", "-n", n.netns, "addr", "add", address + "/32", "dev", "lo")
            wait_until(lambda n=n, a=address: a in self.node_state(n.name)["addresses"], "a new address is recorded")
        self.assertEqual(self.writers(), ["n1", "n2", "n3"])
        for _ in range(2):
            self.assertRegex(self.n1.d.pvesm("fence", "n3").out,
                             "sx: fenced by export hook: .* 10.77.0.3, 10.77.9.3; n1 writes; n3: the server does not let")
        self.assertEqual((self.writers(), self.writers("sy")), (["n1", "n2"], ["n1", "n2", "n3"]))
        self.assertRegex(self.n1.d.pvesm("fence-status").out, r"(?s)n3 +fenced +off.*\nsx +export hook +Ganesha")
        self.denied("is fenced itself", "fence", "n1", on=self.n3)
        self.denied("has not reported a reboot", "unfence", "n3")
        self.reboot(self.n3)
        self.assertEqual(self.writers(), ["n1", "n2"])
        self.n1.d.pvesm("unfence", "n3")
        self.assertEqual((self.writers(), self.node_state()["state"]), (["n1", "n2", "n3"], "unfenced"))
        self.assertEqual(Path(self.server, "ganesha.conf").read_text(), before)
        self.assertEqual(os.listdir(self.server + "/x/x"), [])

    def test_without_proof_it_is_not_fenced(self):
        for name, text in (("n1", "is this node"), ("n9", "no such node"), ("n 3", "invalid node name")):
            self.denied(text, "fence", name)
            self.denied(text, "unfence", name)
        self.denied("sx: NOT FENCED: node 'n1' has no export hook", "fence", "n3")
        self.n1.d.pvesm("unfence", "n3", "--force")
        for script, mode, text in (("echo done", 0o777, "writable only by root"), ("echo no route >&2; exit 3", 0o755, "status 3: no route"),
                                   ("true", 0o755, "printed no proof"), ("echo done", 0o755, "node 'n3' can still write")):
            self.hook(script, mode)
            self.denied(text, "fence", "n3")
            self.assertEqual((self.node_state()["state"], self.node_state()["storages"][0]["fenced"]), ("incomplete", 0))
        self.n1.d.pvesm("unfence", "n3", "--force")

        self.hook()
        self.define(f"dir: plain\n\tpath {self.tmp}/plain\n\tcontent images\n\tshared 1\n\n" + self.config, "plain")
        volume = self.n3.d.alloc("plain")
        self.n3.d.pvesm("activate", volume)
        self.denied("plain: NOT FENCED: storages of type dir", "fence", "n3")
        self.assertEqual(self.writers(), ["n1", "n2"], "the other storages are fenced all the same")
        self.denied("is an online member", "activate", volume, "--force")
        self.denied("node 'n3' is fenced", "activate", volume, on=self.n3)
        self.n1.d.pvesm("set", "plain", "--nodes", "n1,n2")
        self.denied("plain: NOT FENCED", "fence", "n3")  # n3 still holds the volume
        self.denied("sy: skipped, because no other node has it", "fence", "n3")

        for line in ("fencing: yes", "fence-delay: 0", "watchdog-timeout: 1x", "watchdog: /dev/null"):
            Path(self.n1.pve, "cluster.cfg").write_text(f"fencing: auto\n{line}\n")
            self.assertIn("Fencing: manual\ncluster.cfg: invalid {} '{}'".format(*line.split(": ")), self.n1.d.pvesm("fence-status").out)
        Path(self.n1.pve, "priv/storaged/fencing/state.json").write_text('{"version": 1, "nodes": {"n3": 7}}')
        self.denied("state.json is damaged", "unfence", "n3", "--force")


if __name__ == "__main__":
    main(namespace=True)
