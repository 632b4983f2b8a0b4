#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The dry run of adding a storage, and the forms that use it."""
import concurrent.futures
import os
import pathlib
import signal
import socketserver
import threading
import unittest

from tests.lib.api import openapi
from tests.lib.base.harness import DaemonTest, main, needs_root, run, start_time, tmpfs, tree, wait_until

# Forks as ceph-fuse and glusterfs do. Whoever waits for a request that it has read can't be killed.
HUNG_CLIENT = """#!/usr/bin/python3
import ctypes, os, signal, struct, sys
mounts = os.environ["HANGS"] == "mounted"
if mounts:
    fd = os.open("/dev/fuse", os.O_RDWR)
    assert ctypes.CDLL(None).mount(b"hung", sys.argv[-1].encode(), b"fuse", 0, b"fd=%d,rootmode=40000,user_id=0,group_id=0" % fd) == 0
if os.fork():
    sys.exit(0 if mounts else os.wait())
os.setsid()
if mounts:
    os.write(fd, struct.pack("Ii8sII16x", 40, 0, os.read(fd, 1 << 20)[8:16], 7, 22))
    os.read(fd, 1 << 20)
os.symlink(str(os.getpid()), sys.argv[0] + ".pid")
signal.pause()
"""


class Trial(DaemonTest):
    def trial(self, **params):
        self.d.settled("local", "active")
        before = self.state()
        verdict = self.d.post("/storage", dry_run=1, **params)
        openapi.check("POST", "/storage", {"data": verdict})
        self.assertEqual(self.state(), before)
        return verdict

    def test_a_directory_is_tried_but_not_created(self):
        top = self.tmp + "/top"
        os.mkdir(top)
        os.utime(top, (1, 1))
        verdict = self.trial(type="dir", path=top + "/a/b")
        row, = verdict["nodes"]
        self.assertEqual((verdict["ok"], row["node"], row["ok"], row["tried"]), (1, "n1", 1, "write"))
        self.assertGreater(row["avail"], 0)
        self.assertEqual(os.listdir(top), [])
        self.assertGreater(os.stat(top).st_mtime, 1, "a file was written there")
        row, = self.trial(type="dir", path=top + "/a", create_base_path=0)["nodes"]
        self.assertEqual((row["ok"], row["field"], row["reason_msg"]["values"]["reason"]["code"]), (0, "path", "DIRECTORY_UNUSABLE"))
        row, = self.trial(type="dir", path=top, is_mountpoint="yes")["nodes"]
        self.assertEqual(row["reason_msg"]["values"]["reason"]["code"], "NOT_A_MOUNT_POINT")

    def test_all_wrong_fields_at_once(self):
        verdict = self.trial(type="nfs", storage="1", server="no such", format="subvol", nodes="n9", colour="red")
        self.assertEqual((verdict["ok"], verdict["nodes"]), (0, []))
        self.assertEqual({field: m["code"] for field, m in verdict["errors_msg"].items()}, {
            "storage": "STORAGE_ID_INVALID", "server": "VALUE_INVALID", "export": "PROPERTY_MISSING", "format": "FORMAT_UNSUPPORTED",
            "nodes": "NODE_NOT_MEMBER", "colour": "PROPERTY_UNKNOWN"})
        self.assertEqual(list(self.trial(type="tape")["errors"]), ["type"])
        self.assertEqual(list(self.trial(type="nfs", server="127.0.0.1", export="/x", options="vers=9")["errors"]), ["options"])
        self.refused(self.d.request("POST", "/storage", {"type": "dir", "path": self.tmp}), 400, "storage")

    def test_the_path_of_another_storage(self):
        self.d.add_dir("st", self.tmp + "/st", content="images")
        for spelling in ("/st", "/st/", "//st"):
            self.assertEqual(self.trial(type="dir", path=self.tmp + spelling)["errors_msg"]["path"]["code"], "PATH_TAKEN")
        for other in ("/s", "/st2", "/s/t", "/st/below"):
            self.assertEqual(self.trial(type="dir", path=self.tmp + other)["errors"], {})
        self.assertEqual(self.trial(type="dir", path=self.tmp + "/st", content="iso")["ok"], 1)

    @needs_root()
    def test_pvesm_on_a_full_and_a_read_only_disk(self):
        disk = self.tmp + "/disk"
        add = ("add", "dir", "st", "--path", disk, "--dry-run")
        with tmpfs(disk, "64k"):
            self.assertRegex(self.d.pvesm(*add).out, f"n1 +ok +{disk}, device")
            run("fallocate", "-l", "64k", disk + "/all")
            before = tree(disk)
            self.assertEqual(self.trial(type="dir", path=disk)["nodes"][0]["fix_msg"]["code"], "DO_FREE_SPACE")
            self.assertEqual(tree(disk), before)
            run("mount", "-o", "remount,ro", disk)
            said = self.d.pvesm(*add, check=False)
        self.assertEqual(said.rc, 1)
        self.assertRegex(said.out, "n1 +failed +can't write a file there: Read-only")

    def test_forms(self):
        types = {t["type"]: t for t in self.d.get("/schema")["types"]}
        self.assertEqual([f["property"] for f in types["nfs"]["form"]], ["server", "export", "storage", "content", "nodes"])
        self.assertEqual(types["nfs"]["form"][1]["scan"], {"kind": "nfs", "column": "path", "params": {"server": "server"}})
        self.assertEqual([f["property"] for f in types["example"]["form"]][:2], ["path", "storage"], "it declares no form")
        for t in types.values():
            shown = {f["property"] for f in t["form"]}
            self.assertEqual({p["name"] for p in t["properties"] if not p["advanced"]} | {"storage"}, shown)
            for scan in (f["scan"] for f in t["form"] if "scan" in f):
                declared = types[scan["kind"]]["scan"]
                self.assertIn(scan["column"], declared["columns"])
                self.assertLessEqual(set(scan["params"]), {p["name"] for p in declared["params"]})
                self.assertLessEqual(set(scan["params"].values()), shown)

    def test_a_trial_does_not_activate_the_storage(self):
        """The example plugin creates its directory when it is activated, and writes nothing in a trial."""
        path = self.tmp + "/example"
        verdict = self.trial(type="example", path=path)
        row, = verdict["nodes"]
        self.assertEqual((verdict["ok"], row["ok"], row["tried"]), (1, 1, "read"))
        self.assertFalse(os.path.exists(path))
        self.d.post("/storage", storage="st", type="example", path=path)
        self.d.settled("st", "active")
        self.assertTrue(os.path.isdir(path))


@needs_root()
@unittest.skipUnless(os.access("/dev/fuse", os.W_OK), "needs /dev/fuse")
class HungClient(DaemonTest):
    wants_daemon = False

    def setUp(self):
        super().setUp()
        self.enterContext(tmpfs("/var/log", "1M"))
        socketserver.TCPServer.allow_reuse_address = True
        glusterd = self.enterContext(socketserver.TCPServer(("127.0.0.1", 24007), socketserver.BaseRequestHandler))
        threading.Thread(target=glusterd.serve_forever).start()
        self.addCleanup(glusterd.shutdown)
        run("install", "-D", "/dev/stdin", self.tmp + "/bin/glusterfs", stdin=HUNG_CLIENT.encode())

    def check(self, hangs, end):
        d = self.start_daemon(env={"PATH": f"{self.tmp}/bin:{os.environ['PATH']}", "HANGS": hangs})
        note = pathlib.Path(self.tmp, "bin/glusterfs.pid")
        with concurrent.futures.ThreadPoolExecutor() as clients:
            clients.submit(d.post, "/storage", dry_run=1, type="glusterfs", server="127.0.0.1", volume="vm")
            wait_until(note.is_symlink, "the client hangs")
            pids = [int(os.readlink(note)), *d.workers()]
            for place in pathlib.Path(self.root, "run/storaged").glob("trial-*"):
                self.addCleanup(run, "umount", "--lazy", "--no-canonicalize", place, check=False)
            self.addCleanup(lambda: start_time(pids[0]) and os.kill(pids[0], signal.SIGKILL))
            d.process.send_signal(end)
            d.process.wait(120)
        wait_until(lambda: not any(map(start_time, pids)), "the client and the workers have ended")
        d.kill()

    def test_one_that_never_mounts_ends_with_storaged(self):
        self.check("starting", signal.SIGKILL)

    def test_one_that_holds_the_worker_ends_with_a_killed_storaged(self):
        self.check("mounted", signal.SIGKILL)

    def test_one_that_holds_the_worker_ends_with_a_stopped_storaged(self):
        self.check("mounted", signal.SIGTERM)


if __name__ == "__main__":
    main(namespace=True)
