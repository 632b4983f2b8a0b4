# SPDX-License-Identifier: GPL-2.0-or-later
"""What the tests of a node that leaves its cluster share: the keys that it keeps, and work that must go on meanwhile."""
import contextlib
import os
import shutil
import threading
import time
import unittest

from tests.lib.base.harness import run, wait_until
from tests.lib.cluster.clusterfs import clusterfs_is_possible
from tests.lib.cluster.machines import MachinesTest

OURS = "etc/pve/priv/storaged/"
KEYS = ("etc/corosync/authkey", OURS + "ca.key", "var/lib/storaged/node.key")


def kill_at(point):
    return {"STORAGED_FAULTS": f"{point}=kill"}


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class LeavingTest(MachinesTest):
    def form_cluster(self, *args, **kwargs):
        super().form_cluster(*args, **kwargs)
        for n in self.nodes:
            wait_until(lambda n=n: "confirmed" in self.identity(n), f"{n.name} has the identity", pause=0.1)
        self.old_keys = {n.path(key).read_bytes() for n in self.nodes for key in KEYS}
        return self.nodes

    @staticmethod
    def identity(node):
        path = node.path(OURS + "cluster.id")
        return path.read_text() if path.exists() else ""

    def wait_renewed(self, nodes):
        def is_renewed(n):
            with contextlib.suppress(FileNotFoundError):
                return (not self.old_keys & {n.path(key).read_bytes() for key in KEYS} and not n.path(OURS + "renewal").exists()
                        and not n.path("var/lib/storaged/corosync-key.new").exists())
            return False
        wait_until(lambda: all(map(is_renewed, nodes)), "all keys are new", 300, 0.2)
        self.assertEqual(len({n.path(n.authkey).read_bytes() for n in nodes}), 1)
        self.assertEqual(sorted(os.listdir(nodes[0].path(OURS + "nodes"))), [f"{n.name}.crt" for n in nodes])
        self.wait_cluster(nodes)

    @staticmethod
    def halt(node):
        """It may be dead, or reach its fault point while it stops."""
        node.d.process.terminate()
        assert node.d.process.wait(120) in (0, -9), node.d.log[-2000:]
        node.d.kill()

    def restart(self, node, env=None):
        self.halt(node)
        node.start(env=env)

    def keep_keys(self, node):
        kept = f"{self.tmp}/kept"
        os.mkdir(kept)
        for name in (*KEYS, node.conf, OURS + "ca.crt", f"{OURS}nodes/{node.name}.crt"):
            shutil.copyfile(node.path(name), f"{kept}/{os.path.basename(name)}")
        return kept

    @staticmethod
    def sign(kept, name):
        """A certificate in that name, signed by the authority that was kept."""
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/O=storaged/CN={name}",
            "-addext", "extendedKeyUsage=serverAuth,clientAuth", "-CA", "ca.crt", "-CAkey", "ca.key",
            "-keyout", "signed.key", "-out", "signed.crt", cwd=kept)
        return f"{kept}/signed.crt", f"{kept}/signed.key"

    @staticmethod
    def own_pair(node):
        return node.path(f"{OURS}nodes/{node.name}.crt"), node.path("var/lib/storaged/node.key")

    @staticmethod
    def ask(source, node, pair, *more):
        """The status of a request between nodes; "000": no connection."""
        return source.run("curl", "-sk", "--noproxy", "*", "--max-time", "30", "-o", os.devnull, "-w", "%{http_code}",
                          "-H", "Storaged-User: root@pam", "--cert", pair[0], "--key", pair[1], *more,
                          f"https://{node.ip}:8016/api2/json/storage", check=False).out

    @contextlib.contextmanager
    def undisturbed(self, nodes):
        """These nodes write to their tree and ask each other all the time, and nothing fails. Yields the writes' durations."""
        end, failures, seconds = threading.Event(), [], []

        def work(n):
            while not end.wait(0.05):
                try:
                    begun = time.monotonic()
                    n.path(f"etc/pve/written-by-{n.name}").write_text(str(begun))
                    seconds.append(time.monotonic() - begun)
                    for other in nodes:
                        n.d.get(f"/nodes/{other.name}/clock")
                except (OSError, AssertionError) as e:
                    failures.append(f"{time.strftime('%T')} {n.name}: {e}")

        threads = [threading.Thread(target=work, args=(n,)) for n in nodes]
        for t in threads:
            t.start()
        try:
            yield seconds
        finally:
            end.set()
            for t in threads:
                t.join()
        self.assertEqual(failures, [])
        print(f"      {len(seconds)} writes, the longest took {max(seconds):.2f} s", flush=True)

    def check_comeback(self, node, kept, members):
        """The node is switched on with its old corosync.conf and keys."""
        def rings():
            return [n.path("corosync.log").read_text().count("A new membership") for n in members]

        def datagrams():
            return int(node.run("awk", "/^Udp: [0-9]/ { print $5 }", "/proc/net/snmp").out)  # OutDatagrams

        node.power_off()
        for name in (node.conf, node.authkey, "var/lib/storaged/node.key"):
            shutil.copyfile(f"{kept}/{os.path.basename(name)}", node.path(name))
        node.enabled.add("corosync")
        node.masked.clear()
        before, sent = rings(), datagrams()
        with self.undisturbed(members):
            node.boot()
            wait_until(lambda: datagrams() > sent + 15, "its Corosync has called the members", 90, 0.3)
            self.assertFalse(node.is_writable())
            wait_until(lambda: node.online() == [node.name], "it sees only itself")
            for pair in ((f"{kept}/{node.name}.crt", f"{kept}/node.key"), self.sign(kept, members[-1].name)):
                self.assertEqual(self.ask(node, members[0], pair), "000")
                self.assertEqual(self.ask(members[-1], members[0], pair), "403", "also from a member's address")
            self.assertEqual(self.ask(members[-1], members[0], self.own_pair(members[-1])), "200")
        self.assertEqual(rings(), before, "only a new ring could stall the members")
