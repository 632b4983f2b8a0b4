#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The plugin for Proxmox VE beside releases whose code differs from what it expects."""
import json
import os
import pathlib
import socketserver
import sys
import tempfile
import threading
import unittest
from http.server import BaseHTTPRequestHandler
from urllib.parse import parse_qsl, urlsplit
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
import pveplugin
from harness import REPO, main, run

THIN = "ibm:vm-100-disk-0.qcow2"


class ThinGroup(BaseHTTPRequestHandler):
    """Answers for a thin disk with two snapshots, which a real storaged could only have in the lab. Records the changes."""
    ANSWERS = {
        "version": {"storaged": "0.5.0"},
        "storage": [{"storage": "ibm", "state": "active", "active": 1}],
        "vm-100-disk-0.qcow2": {"size": 1 << 30, "format": "qcow2", "space": {"used": 1}},
        "snapshot": [{"name": name, "space": {"used": 1}} for name in ("monday", "tuesday")],
        "chain": [{"name": "current", "path": "/dev/ibm/vm-100-disk-0.qcow2", "size": 1 << 30, "parent": "tuesday"},
                  {"name": "tuesday", "path": "/dev/ibm/snap_vm-100-disk-0_tuesday.qcow2", "size": 1 << 30, "parent": "monday"},
                  {"name": "monday", "path": "/dev/ibm/snap_vm-100-disk-0_monday.qcow2", "size": 1 << 30}],
    }

    def answer(self, data):
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps({"data": data}).encode())

    def do_GET(self):
        self.answer(self.ANSWERS[urlsplit(self.path).path.rsplit("/", 1)[1]])

    def do_POST(self):
        verb = self.path.rsplit("/", 1)[1]
        self.server.changes.append((verb, dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))))
        self.answer(THIN if verb == "content" else {})


@pveplugin.needs_perl()
class Release(unittest.TestCase):
    def setUp(self):
        self.root = self.enterContext(tempfile.TemporaryDirectory())
        self.write("etc/pve/storage.cfg", "lvm: ibm\n\tvgname ibm\n\tthin 1\n\tshared 1\n")
        pveplugin.manage(self.root + "/etc/pve", "ibm")
        os.makedirs(self.root + "/run/storaged")
        self.server = self.enterContext(socketserver.UnixStreamServer(self.root + "/run/storaged/api.sock", ThinGroup))
        self.server.changes = []
        threading.Thread(target=self.server.serve_forever, args=(0.01,)).start()
        self.addCleanup(self.server.shutdown)

    def write(self, name, text):
        path = pathlib.Path(self.root, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def perl(self, *arguments, **env):
        return run("perl", "-T", f"-I{self.root}/lib", f"-I{REPO}/tests/pve/lib", *arguments, check=False,
                   env=dict(os.environ, STORAGED_ROOT=self.root, **env))

    def prepared_merges(self):
        merges = [params["snapname"] for verb, params in self.server.changes if verb == "prepare-merge"]
        self.server.changes.clear()
        return merges


class SnapshotDeletion(Release):
    def test_the_merge_is_prepared_with_the_arguments_of_each_release(self):
        for api in "15", "17":
            pveplugin.must(self.root, "qemu_volume_snapshot_delete", THIN, "monday", PVE_APIVER=api)
            self.assertEqual(self.prepared_merges(), ["monday"])


class Loading(Release):
    def test_the_plugin_can_be_registered_again(self):
        script = """my $types = PVE::Storage::Plugin->private->{plugins}; my %before = %$types; delete $types->{multipath};
            PVE::Storage::Custom::StoragedPlugin->register(); print grep { $types->{$_} ne $before{$_} } keys %before"""
        r = self.perl("-MPVE::Storage", "-e", script)
        self.assertEqual((r.out, r.err), ("", ""))


if __name__ == "__main__":
    main()
