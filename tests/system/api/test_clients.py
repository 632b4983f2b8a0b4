#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Existing clients of Proxmox VE, unchanged, over HTTPS with a verified certificate."""
import json
import os
import pathlib
import sys
import unittest
import urllib.parse

import proxmoxer

from tests.lib.api.accounts import SECRET, account
from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.base.harness import DEADLINE, REPO, DaemonTest, MiB, main, needs_program, run, wait_until
from tests.lib.cluster.cluster import ClusterTest

CLIENTS = os.path.join(REPO, "tests/clients")
PASSWORD = "päss word+&;=1"
HOUR = 3600


class Clients(DaemonTest):
    wants_daemon = False
    wrong_clock = ClusterTest.wrong_clock

    def setUp(self):
        super().setUp()
        clock = self.wrong_clock(0)
        self.start_daemon(args=HTTPS_ARGS, env=clock)
        self.clock, self.https = clock["CLOCK_WRONG_BY"], Https(self.d)
        account(self.d, "ann", "/ Administrator")
        self.d.put("/access/password", userid="ann@pve", password=PASSWORD)
        account(self.d, "bob", "/ PVEAuditor")
        self.store, self.iso = pathlib.Path(self.tmp, "st"), pathlib.Path(self.tmp, "a.iso")
        self.iso.write_bytes(os.urandom(11 * MiB))  # above 10 MiB proxmoxer streams it
        os.environ.update(no_proxy="*", REQUESTS_CA_BUNDLE=self.https.ca, NODE_EXTRA_CA_CERTS=self.https.ca)

    def follow(self, upid, get_status):
        wait_until(lambda: get_status()["status"] == "stopped", "the task ends")
        self.assertEqual(([get_status()[key] for key in ("upid", "exitstatus")], len(upid.split(":"))), ([upid, "OK"], 9))

    def assert_uploaded(self):
        run("cmp", self.iso, self.store / "template/iso/a.iso")

    @unittest.skipUnless(os.path.isdir(f"{CLIENTS}/node_modules"), "run `npm ci` in tests/clients")
    def test_npm_proxmox_api(self):
        run("node", f"{CLIENTS}/proxmox-api.js", json.dumps({
            "host": self.https.host, "port": self.https.port, "password": PASSWORD, "token": f"bob@pve!all={SECRET}",
            "path": str(self.store), "clock": self.clock}), timeout=300)

    def proxmoxer(self, **credentials):
        return proxmoxer.ProxmoxAPI(self.https.host, port=self.https.port, timeout=DEADLINE, **credentials)

    def test_proxmoxer(self):
        api = self.proxmoxer(user="ann@pve", password=PASSWORD)
        node = api.nodes(api.nodes.get()[0]["node"])
        api.storage.post(storage="st", type="dir", path=str(self.store), content=["iso", "images"], nodes="n1", shared=1)
        api.storage("st").put(delete=["nodes", "shared"], digest=api.storage("st").get()["digest"])
        self.assertEqual([(s["content"], s.get("nodes")) for s in api.storage.get() if s["storage"] == "st"], [("images,iso", None)])
        volid = node.storage("st").content.post(vmid=100, filename="vm-100-disk-0.raw", size="1M")
        with self.iso.open("rb") as f:
            for upid in (node.storage("st").upload.post(content="iso", filename=f), node.storage("st").content(volid).delete()):
                self.follow(upid, node.tasks(upid).status.get)
                self.assertEqual(node.tasks(upid).log.get()[0]["n"], 1)
        self.assert_uploaded()
        self.assertEqual([v["volid"] for v in node.storage("st").content.get()], ["st:iso/a.iso"])
        for hours in (1.5, 3):  # the first ticket ends after two
            self.wrong_clock(hours * HOUR)
            api._backend.auth.birth_time -= 1.5 * HOUR
            api.version.get()
        api.storage("st").delete()
        self.assertRaisesRegex(proxmoxer.ResourceException, "storage 'st' does not exist", api.storage("st").get)

    def test_proxmoxer_shows_why_it_was_refused(self):
        auditor = self.proxmoxer(user="bob@pve", token_name="all", token_value=SECRET)
        self.assertRaisesRegex(proxmoxer.ResourceException, "403.*Datastore.Allocate", auditor.storage("local").put, disable=1)
        self.assertRaisesRegex(Exception, "Couldn't authenticate", self.proxmoxer, user="ann@pve", password="wrong password")

    @needs_program("ansible-playbook")
    def test_ansible(self):
        self.d.add_dir("st", content="iso,images")
        variables = {"address": f"{self.https.host}:{self.https.port}", "password": PASSWORD, "secret": SECRET,
                     "iso": str(self.iso), "ansible_python_interpreter": sys.executable}
        env = dict(os.environ, HOME=self.tmp, ANSIBLE_REMOTE_TEMP=self.tmp, ANSIBLE_PIPELINING="1")
        r = run("ansible-playbook", "-i", "localhost,", "-c", "local", "-e", json.dumps(variables), f"{CLIENTS}/playbook.yml",
                env=env, timeout=600, check=False)
        self.assertEqual(r.rc, 0, r.out + r.err)

    def curl(self, method, path, /, *options, status=200, **form):
        fields = [word for name, value in form.items() for word in ("--data-urlencode", f"{name}={value}")]
        r = run("curl", "-q", "-sS", "--compressed", "--cacert", self.https.ca, "-w", "%{http_code}", "-X", method, *options, *fields,
                f"{self.https.url}/api2/json{path}")
        self.assertEqual(int(r.out[-3:]), status, r)
        return json.loads(r.out[:-3])["data"] if r.out[:-3] else None

    def use_curl(self, *login):
        base = self.d.at("st")
        self.curl("POST", "/storage", *login, storage="st", type="dir", path=self.store)
        self.curl("PUT", "/storage/st", *login, content="iso,images")
        self.assertIn(("st", "images,iso"), [(s["storage"], s["content"]) for s in self.curl("GET", "/storage", *login)])
        volid = self.curl("POST", f"{base}/content", *login, vmid=100, filename="", size="1M")
        for upid in (self.curl("POST", f"{base}/upload", *login, "-F", "content=iso", "-F", f"filename=@{self.iso}"),
                     self.curl("DELETE", f"{base}/content/{volid}", *login)):
            for spelling in (upid, urllib.parse.quote(upid, safe="")):
                self.follow(upid, lambda: self.curl("GET", f"/nodes/n1/tasks/{spelling}/status", *login))
        self.assert_uploaded()
        self.curl("GET", f"{base}/download?volume=iso/a.iso", *login, "-o", f"{self.tmp}/back")
        run("cmp", self.iso, f"{self.tmp}/back")
        self.curl("DELETE", "/storage/st", *login)
        self.curl("GET", "/storage/st", *login, status=500)

    def test_curl_with_a_cookie(self):
        self.curl("GET", "/storage", status=401)
        login = self.curl("POST", "/access/ticket", username="ann@pve", password=PASSWORD)
        self.wrong_clock(1.5 * HOUR)
        login = self.curl("POST", "/access/ticket", username="ann@pve", password=login["ticket"])
        self.wrong_clock(3 * HOUR)
        self.use_curl("-b", f"PVEAuthCookie={login['ticket']}", "-H", f"CSRFPreventionToken: {login['CSRFPreventionToken']}")

    def test_curl_with_a_token(self):
        self.use_curl("-H", f"Authorization: PVEAPIToken=ann@pve!all={SECRET}")
        self.curl("PUT", "/storage/local", "-H", f"Authorization: PVEAPIToken=bob@pve!all={SECRET}", disable=1, status=403)


class CsiPlugin(DaemonTest):
    """The requests of proxmox-csi-plugin's controller, in its order. Like it, this knows errors only by their text."""
    daemon_args = HTTPS_ARGS

    def before_start(self):
        pam = pathlib.Path(self.root, "etc/pam.d")
        pam.mkdir(parents=True)
        (pam / "storaged").write_text("auth required pam_permit.so\naccount required pam_permit.so\n")

    def send(self, method, path, **params):
        return self.c.request(method, path, body=json.dumps(params) if params else None, headers={"Content-Type": "application/json"})

    def size_of(self, disk):
        self.assertIn("n1", [node["node"] for node in self.c.get("/cluster/resources", type="node")])
        status = self.send("GET", "/nodes/n1/storage/st/status")
        if status.status != 200:
            self.assertIn("No such storage", status.reason if status.status == 500 else str(status.errors))
            return None
        return next((v["size"] for v in self.c.content("st") if v["volid"] == f"st:{disk}"), None)

    def change(self, method, disk, **params):
        self.assertEqual(self.c.wait_task(self.send(method, f"/nodes/n1/storage/st/content/{disk}", **params).data)["exitstatus"], "OK")

    def test_create_snapshot_clone_and_delete(self):
        self.d.add_dir("st", content="images")
        self.d.settled("st", "active")
        self.c = Https(self.d)
        self.c.login("root@pam", PASSWORD)
        self.assertIn(("st", "dir", "available"),
                      [(s["storage"], s["plugintype"], s["status"]) for s in self.c.get("/cluster/resources", type="storage")])
        volume, snapshot, restored, clone = disks = [f"9999/vm-9999-{name}.raw" for name in ("pvc-1", "snapshot-1", "pvc-2", "pvc-3")]
        self.assertIsNone(self.size_of(volume))
        made = self.send("POST", "/nodes/n1/storage/st/content", vmid=9999, node="n1", storage="st", filename="vm-9999-pvc-1.raw", size="1024")
        self.assertEqual(made.data, f"st:{volume}")
        data = os.urandom(MiB)
        pathlib.Path(self.d.path(made.data)).write_bytes(data)
        for source, target, more in ((volume, snapshot, {}), (snapshot, restored, {"target_node": "n1"}), (volume, clone, {})):
            self.assertIsNone(self.size_of(target))
            self.change("POST", source, target=target, **more)
            self.assertEqual(self.size_of(target), MiB)
            self.assertTrue(pathlib.Path(self.d.path(f"st:{target}")).read_bytes() == data)
        for disk in disks[1:]:
            self.change("DELETE", disk)
            self.assertIsNone(self.size_of(disk))
        self.d.delete("/storage/st")
        self.assertIsNone(self.size_of(volume))


if __name__ == "__main__":
    main(namespace=True)
