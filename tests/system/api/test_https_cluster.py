#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: access
"""Requests over HTTPS for another node run there with the caller's own rights."""
import os
import pathlib
import sys
import time
import unittest

from tests.lib.api.https import FORM_TYPE, Https, add_token, form_around
from tests.lib.base.harness import MiB, main, run, tmpfs, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible

# A slow handshake and an endless header for the port between nodes. Ends when the daemon has closed both.
UNRULY = r"""
import contextlib, select, socket, ssl, sys
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
with contextlib.suppress(ConnectionError, ssl.SSLError), context.wrap_socket(socket.create_connection((sys.argv[1], 8016))) as s:
    s.sendall(b"GET / HTTP/1.1\r\nLong: " + b"a" * (64 << 20))
    sys.exit("the header was read")
with socket.create_connection((sys.argv[1], 8016)) as s, contextlib.suppress(ConnectionError):
    s.sendall(b"\x16\x03\x01\x20\x00")
    while not select.select([s], [], [], 0.3)[0]:
        s.send(b"a")
"""


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class TwoNodes(ClusterTest):
    n_nodes = 2

    def begin(self, old_build=None):
        """A client of n1 who may use only one of two storages on n2."""
        n1, n2 = self.nodes
        run("ip", "addr", "add", "10.77.0.200/24", "dev", "br0")
        pathlib.Path(self.shared, "storage.cfg").write_text(
            "".join(f"dir: {name}\n\tpath {self.tmp}/{name}\n\tcontent images,iso\n\tnodes n2\n\n" for name in ("mine", "other")))
        token = add_token(self.shared, "ann@pve", "PVEDatastoreAdmin", "/storage/mine")
        n2.start(*(() if old_build else ("--https-listen", f"{n2.ip}:8006")), build=old_build)
        n1.start("--https-listen", f"{n1.ip}:8006")
        wait_until(lambda: n1.d.request("GET", "/nodes/n2/workers").status == 200, "n1 can ask n2", 90)
        c = Https(n1.d, token, ca=self.shared + "/priv/storaged/ca.crt")
        wait_until(lambda: run("curl", "-s", "--noproxy", "*", "--cacert", c.ca, c.url, check=False).rc == 0, "the cluster's authority has signed")
        c.node = "n2"
        return c

    def test_the_other_node_applies_the_callers_rights(self):
        c, (n1, n2) = self.begin(), self.nodes
        rows = c.get("/nodes//n2/storage?_dc=1&content=iso&content=images;node=n2")
        self.assertEqual([row["storage"] for row in rows], ["mine"])
        self.refused(c.request("GET", c.at("other", "/content")), 403)
        self.assertEqual(c.request("HEAD", c.at("mine", "/content")).status, 200)
        self.assertIn("no such resource", self.refused(c.request("GET", c.at("mine", "/content/iso/none.iso")), 500).reason)

        data = os.urandom(4 * MiB)
        head, tail = form_around("a.iso", {"content": "iso", "node": "n2", "storage": "mine"})
        upid = c.request("POST", c.at("mine", "/upload?_dc=1"), body=head + data + tail, headers=FORM_TYPE).data
        self.assertRegex(upid, "^UPID:n2:.*:ann@pve!test:$")
        c.done(upid)
        self.assertTrue(pathlib.Path(self.tmp, "mine/template/iso/a.iso").read_bytes() == data)
        self.refused(c.request("POST", c.at("other", "/upload"), body=head + data + tail, headers=FORM_TYPE), 403)

        wait_until(lambda: all(n.d.get("/nodes")[i]["ssl_fingerprint"] in n1.d.pvesm("cluster", "status").out for i, n in enumerate(self.nodes)),
                   "n1 shows both fingerprints")
        n2.d.stop()
        self.assertEqual(self.refused(c.request("GET", "/nodes/n2/storage"), 500).json["code"], 595)

    def test_an_upload_for_the_other_node_may_pause(self):
        c, data = self.begin(), os.urandom(MiB)
        head, tail = form_around("a.iso", {"content": "iso", "sync": 1})

        def body():
            yield head + data
            wait_until(lambda: self.nodes[1].d.get("/nodes/n2/tasks", source="active"), "the upload has begun")
            time.sleep(12)  # longer than a connection between nodes may be idle
            yield data + tail
        r = c.request("POST", c.at("mine", "/upload"), body=body(), headers=FORM_TYPE)
        self.assertEqual(r.data, "mine:iso/a.iso", r.reason)
        self.assertTrue(pathlib.Path(self.tmp, "mine/template/iso/a.iso").read_bytes() == data * 2)

    def test_the_other_node_refuses_an_upload_that_cannot_fit(self):
        os.mkdir(f"{self.tmp}/mine")
        with tmpfs(f"{self.tmp}/mine", "1m"):
            c, (head, tail) = self.begin(), form_around("a.iso", {"content": "iso"})
            self.assertIn("2 MiB short",
                          self.fails(c.request("POST", c.at("mine", "/upload"), body=head + b"x" * (5 * MiB // 2) + tail, headers=FORM_TYPE)))

    def test_the_port_between_nodes_has_limits_too(self):
        c = self.begin()
        run("ip", "netns", "exec", self.nodes[0].netns, sys.executable, "-c", UNRULY, self.nodes[1].ip)
        self.assertEqual(c.volids("mine"), [])


if __name__ == "__main__":
    main(namespace=True)
