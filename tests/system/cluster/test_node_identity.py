#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Authentication between nodes, with real Corosync: a removed node is refused, whatever keys it kept."""
import contextlib
import os
import shutil
import subprocess
import sys
import threading
import time
import unittest

from tests.lib.base.harness import IS_ASAN, main, run, wait_until
from tests.lib.cluster.cluster import CONF, NODE, ClusterTest, cluster_is_possible, timed

needs_corosync = unittest.skipUnless(cluster_is_possible(), "needs root and corosync")


class Identity(ClusterTest):
    def setUp(self):
        super().setUp()
        self.keys = os.path.join(self.shared, "priv/storaged")
        self.version = 7

    def all_reach_all(self, *nodes):
        nodes = nodes or self.nodes
        for n in nodes:
            for m in nodes:
                if n != m:
                    wait_until(lambda n=n, m=m: n.d.request("GET", f"/nodes/{m.name}/workers").status == 200,
                               f"{n.name} can ask {m.name}", 60)

    def read(self, name):
        with open(os.path.join(self.keys, name), encoding="ascii") as f:
            return f.read()

    def reconfigure(self, members, at=None):
        """The usual way: the file is edited on each node, then one of them has Corosync read it."""
        self.version += 1
        text = "".join(NODE.format(ip=m.ip, name=m.name, id=m.id) for m in members)
        for n in at or members:
            with open(n.conf, "w", encoding="utf-8") as f:
                f.write(CONF.format(state=os.path.join(n.root, "corosync"), quorum="", nodes=text)
                        .replace("config_version: 7", f"config_version: {self.version}"))
        if not at:
            run("nsenter", "-t", members[0].corosync.pid, "-m", "-n", "corosync-cfgtool", "-R")

    @staticmethod
    def ask(from_node, node, pair, path=None):
        """The status; "000": not even a connection."""
        return run("ip", "netns", "exec", from_node.name, "curl", "-sk", "--max-time", "10", "-o", os.devnull, "-w", "%{http_code}",
                   "-H", "Storaged-User: root@pam", "--cert", pair[0], "--key", pair[1],
                   f"https://{node.ip}:8016/api2/json{path or f'/nodes/{node.name}/storage'}", check=False).out

    def is_signed(self, node):
        return run("openssl", "verify", "-CAfile", self.keys + "/ca.crt", self.own_pair(node)[0], check=False).rc == 0

    def forge(self, kept, name):
        """A certificate for a key of one's own, signed with the authority's key that was kept."""
        mine = os.path.join(self.tmp, f"forged-{name}")
        ext = mine + ".ext"
        with open(ext, "w", encoding="ascii") as f:
            f.write(f"subjectAltName=DNS:{name}\nextendedKeyUsage=serverAuth,clientAuth\nkeyUsage=digitalSignature\n")
        run("openssl", "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/O=storaged/CN={name}",
            "-keyout", mine + ".key", "-out", mine + ".csr")
        run("openssl", "x509", "-req", "-in", mine + ".csr", "-CA", kept + "/ca.crt", "-CAkey", kept + "/ca.key", "-CAcreateserial",
            "-days", "30", "-extfile", ext, "-out", mine + ".crt")
        return mine + ".crt", mine + ".key"

    def own_pair(self, node, kept=None):
        return os.path.join(kept or self.keys, f"nodes/{node.name}.crt"), os.path.join(node.root, "var/lib/storaged/node.key")

    @contextlib.contextmanager
    def nobody_fails(self, *nodes):
        """The nodes go on asking each other, and each request is answered."""
        end, failed, n_asked = threading.Event(), [], [0]

        def go_on(n, m):
            while not end.is_set():
                r = n.d.request("GET", f"/nodes/{m.name}/workers")
                n_asked[0] += 1
                if r.status != 200:
                    failed.append(repr(r))

        threads = [threading.Thread(target=go_on, args=(n, m)) for n in nodes for m in nodes if n != m]
        for t in threads:
            t.start()
        try:
            yield
        finally:
            end.set()
            for t in threads:
                t.join()
        self.assertEqual(failed, [])
        self.assertGreater(n_asked[0], 20)


@needs_corosync
class Removed(Identity):
    n_nodes = 4

    # Guarantee: access
    def test_private_keys_stay_on_their_nodes(self):
        self.start_all()
        self.all_reach_all()
        self.assertEqual(sorted(os.listdir(os.path.join(self.keys, "nodes"))), [f"n{i}.crt" for i in (1, 2, 3, 4)])
        for n in self.nodes:
            self.assertEqual(os.stat(self.own_pair(n)[1]).st_mode & 0o777, 0o600)

    # Guarantee: access
    def test_node_that_was_off_is_refused_at_its_first_request(self):
        """libquorum says nothing then: nobody came or went."""
        n1, n2, n3, n4 = self.start_all()
        self.all_reach_all()
        kept = os.path.join(self.tmp, "kept-by-n4")
        shutil.copytree(self.keys, kept)
        self.assertEqual(self.ask(n2, n1, self.own_pair(n4, kept)), "200", "a member's certificate is the way in")
        n4.d.stop()
        n4.kill_corosync()
        wait_until(lambda: n1.online() == ["n1", "n2", "n3"], "n4 is gone")
        self.reconfigure([n1, n2, n3])
        time.sleep(1)  # nothing may ask n1 before: the first request is the one that counts
        self.assertEqual(self.ask(n2, n1, self.own_pair(n4, kept)), "403")
        self.assertEqual([r["node"] for r in n1.d.get("/nodes")], ["n1", "n2", "n3"])

    # Guarantee: access
    def test_removed_node_is_refused_despite_its_keys(self):
        n1, n2, n3, n4 = self.start_all()
        self.all_reach_all()
        kept = os.path.join(self.tmp, "kept-by-n4")  # a copy of the cluster file system is on each node
        shutil.copytree(self.keys, kept)
        own, forged = self.own_pair(n4, kept), [self.forge(kept, n) for n in ("n1", "n2", "n4")]
        self.assertEqual(self.ask(n4, n1, own), "200", "a member's certificate is the way in")
        n3.d.stop()  # off while n4 is removed
        n4.d.stop()
        n4.kill_corosync()
        wait_until(lambda: n1.online() == ["n1", "n2", "n3"], "n4 is gone")
        with self.nobody_fails(n1, n2):
            self.reconfigure([n1, n2, n3])
            wait_until(lambda: [r["node"] for r in n1.d.get("/nodes")] == ["n1", "n2", "n3"], "n4 is removed")
            for where in (n2, n4):  # what comes from n4's address is not even heard
                for pair in (own, *forged):
                    self.assertIn(self.ask(where, n1, pair), ("403", "000"), f"from {where.name} with {pair}")
            wait_until(lambda: self.read("ca.crt") != open(kept + "/ca.crt", encoding="ascii").read(), "there is a new authority")
            for n in (n1, n2):
                wait_until(lambda n=n: self.is_signed(n), f"{n.name} has a certificate of the new authority")
        self.assertNotIn("n4.crt", os.listdir(os.path.join(self.keys, "nodes")))
        for pair in (own, *forged):
            self.assertEqual(self.ask(n2, n1, pair), "403")
        self.assertEqual(self.ask(n2, n1, self.own_pair(n2)), "200")
        n3.start()
        self.all_reach_all(n1, n2, n3)
        wait_until(lambda: self.is_signed(n3), "n3 has a certificate of the new authority")

    # Guarantee: access
    def test_node_that_comes_back_is_accepted(self):
        n1, n2, n3, n4 = self.start_all()
        self.all_reach_all()
        n4.kill_corosync()
        wait_until(lambda: n1.online() == ["n1", "n2", "n3"], "n4 is gone")
        before = self.read("ca.crt")
        self.reconfigure([n1, n2, n3])
        wait_until(lambda: self.read("ca.crt") != before, "there is a new authority")
        self.reconfigure(self.nodes, at=[n4])
        self.reconfigure(self.nodes)
        n4.start_corosync()
        self.all_reach_all()


# Opens connections, says nothing, and tells when the other end has closed them all: its seconds, and how many there were.
SILENT = """
import select, socket, sys, time
s = [socket.create_connection((sys.argv[1], 8016), 5) for _ in range(int(sys.argv[2]))]
print("open", flush=True)
begun, p = time.monotonic(), select.epoll()
for c in s:
    p.register(c, select.EPOLLIN | select.EPOLLRDHUP)
left = len(s)
while left:
    for fd, _ in p.poll():
        p.unregister(fd)
        left -= 1
print(time.monotonic() - begun, flush=True)
"""


@needs_corosync
class HttpsPort(Identity):
    """Port 8016 of a node, and who else reaches it."""

    # Guarantee: access
    def test_silent_connections_cost_the_other_nodes_nothing(self):
        n1, n2, n3 = self.start_all()
        self.all_reach_all()
        yard = self.yard()
        with subprocess.Popen(["ip", "netns", "exec", n3.name, sys.executable, "-c", SILENT, n1.ip, "400"],
                              stdout=subprocess.PIPE) as p:
            p.stdout.readline()
            took = [timed(lambda: self.assertEqual(n2.d.request("GET", "/nodes/n1/workers").status, 200))[0] for _ in range(50)]
            self.assertLess(max(took), yard.allows(0.5))
            self.assertLess(float(p.stdout.readline()), yard.allows(5))
        self.assertEqual(n3.d.request("GET", "/nodes/n1/workers").status, 200)

    # Guarantee: access
    def test_only_addresses_of_members_are_accepted(self):
        n1, _, n3 = self.start_all()
        self.all_reach_all()
        run("ip", "-n", n3.netns, "addr", "add", "10.77.0.99/24", "dev", "eth0")
        run("ip", "-n", n3.netns, "route", "replace", "10.77.0.0/24", "dev", "eth0", "src", "10.77.0.99")
        self.assertEqual(self.ask(n3, n1, self.own_pair(n3)), "000")
        self.assertIn("refused a connection from 10.77.0.99", n1.d.log)
        self.assertEqual(n3.d.request("GET", "/nodes/n1/workers").status, 200, "a node uses the address that it is known by")


@needs_corosync
class Mishap(Identity):
    """What administrators do to the files."""

    # Guarantee: access
    def test_files_removed_by_hand_are_made_again(self):
        n1, n2, n3 = self.start_all()
        self.all_reach_all()
        with self.nobody_fails(*self.nodes):
            for i in range(4):
                os.rename(self.keys, f"{self.keys}.{i}")
                wait_until(lambda: all(os.path.exists(self.own_pair(n)[0]) for n in self.nodes), "each node has a certificate again", 60)
        n1.d.stop()  # it does not remember the others when it comes back
        os.rename(self.keys, self.keys + ".last")
        n1.start()
        self.all_reach_all()

    # Guarantee: access
    def test_two_nodes_never_keep_one_key(self):
        """A node was made from a copy of another one's disk, or got the backup of its /var/lib/storaged."""
        n1, n2, _ = self.start_all()
        self.all_reach_all()
        n2.d.stop()
        shutil.copyfile(self.own_pair(n1)[1], self.own_pair(n2)[1])
        n2.start()
        self.all_reach_all()
        wait_until(lambda: len({self.public_key(n) for n in self.nodes}) == 3, "each node has a key of its own")
        self.all_reach_all()

    def test_full_disk_is_reported_to_the_caller(self):
        n1, _, n3 = self.nodes
        for n in self.nodes[:2]:
            n.start()
        lib = os.path.join(n3.root, "var/lib/storaged")
        os.makedirs(lib)
        n3.start(mounts=f"mount -t tmpfs -o size=4k none {lib} && head -c 4096 /dev/zero > {lib}/fill")
        wait_until(lambda: "node.key: No space left on device" in n3.d.request("GET", "/nodes/n1/workers").message, "n3 says why it can't ask")
        wait_until(lambda: n1.d.request("GET", "/nodes/n2/workers").status == 200, "the others can")

    def public_key(self, node):
        return run("openssl", "x509", "-in", self.own_pair(node)[0], "-noout", "-pubkey", check=False).out


@needs_corosync
@unittest.skipIf(IS_ASAN, "its library has to come before any other")
class Clock(Identity):
    """The hardware clock is wrong at boot, and right a moment later."""

    # Guarantee: access
    def test_wrong_clock_cuts_nobody_off(self):
        n1, n2, n3 = self.nodes
        for days in (-800, 800, 20000):
            with self.subTest(f"wrong by {days} days, at the node's first start and later"):
                if not n1.d:
                    n3.start(env=self.wrong_clock(days * 86400))  # its certificate, and perhaps the authority, are made by this clock
                    n1.start()
                    n2.start()
                else:
                    n3.d.stop()
                    n3.start(env=self.wrong_clock(days * 86400))
                self.all_reach_all()
                year = time.gmtime(time.time() + days * 86400).tm_year
                self.assertEqual(time.gmtime(n3.d.get("/nodes/n3/clock")["time"]).tm_year, year, "the clock of n3 is wrong")
                made = n3.d.log.count("created a certificate")
                with self.nobody_fails(*self.nodes):
                    time.sleep(1)
                    self.wrong_clock(0)
                    time.sleep(1)
                self.assertEqual(n3.d.log.count("created a certificate"), made)


if __name__ == "__main__":
    main(namespace=True)
