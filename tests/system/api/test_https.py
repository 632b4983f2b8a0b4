#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""HTTP on the HTTPS port, as the clients of Proxmox VE expect it."""
import gzip
import pathlib

from tests.lib.api.https import Https, HttpsTest, add_token
from tests.lib.base.harness import main

JSON = "application/json;charset=UTF-8"


class Errors(HttpsTest):
    # Guarantee: access
    def test_the_cause_is_in_phrase_errors_and_message(self):
        for method, path, params, status, code, cause in (
                ("GET", "/storage/none", None, 500, 404, "does not exist"),
                ("GET", "/nothing", None, 501, 404, "not found"),
                ("OPTIONS", "/storage", None, 501, 405, "not available"),
                ("DELETE", self.c.at("st", "/content/iso/none.iso"), {"delay": 30}, 500, 404, "has no volume"),
                ("POST", "/storage", {"storage": "x" * (2 << 20)}, 501, 413, "are allowed")):
            with self.subTest(path):
                r = self.refused(self.c.request(method, path, params), status)
                self.assertEqual((r.json["code"], r.headers["Content-Type"]), (code, JSON))
                for text in (r.reason, r.message, " ".join(r.errors.values())):
                    self.assertIn(cause, text)
                self.assertEqual(self.d.request(method, path, params).status, code, "the socket keeps the exact status")
        self.refused(self.c.request("PUT", "/storage/st", body=b"x", headers={"Content-Type": "text/xml"}), 400)
        self.refused(self.c.request("GET", "/version", base="/api2/html"), 501)
        self.assertEqual(self.refused(self.c.request("GET", "/version?x=1"), 400, "x").reason, "Parameter verification failed.")

    def test_the_phrase_is_ascii_and_marks_missing_objects(self):
        r = self.refused(self.c.request("GET", "/nodes/n1/storage/st/content/iso/%C3%A4.iso"), 500)
        self.assertIn("ä.iso", r.message)
        self.assertIn('??.iso" (no such resource)', r.reason)

    def test_extjs(self):
        self.assertEqual(self.c.request("GET", "/version", base="/api2/extjs").json["success"], 1)
        r = self.c.request("GET", "/nothing", base="/api2/extjs")
        self.assertEqual((r.status, r.json["success"], r.json["status"], r.errors), (200, 0, 501, {"request": r.message}))
        self.refused(Https(self.d).request("GET", "/version", base="/api2/extjs"), 401)

    def test_a_bad_ticket_is_named_in_the_status_line(self):
        r = Https(self.d).request("GET", "/version", headers={"Cookie": "PVEAuthCookie=PVE:admin@pve:00000001::AAAA"})
        self.assertEqual((r.status, r.reason), (401, "permission denied - invalid PVE ticket"))

    def test_headers_of_nodes_mean_nothing(self):
        headers = {"Storaged-User": "root@pam", "PVEDisableProxy": "true", "PVEClientIP": "127.0.0.1"}
        auditor = Https(self.d, add_token(self.root + "/etc/pve", "ann@pve", "PVEAuditor"))
        self.refused(Https(self.d).request("DELETE", "/storage/st", headers=headers), 401)
        self.refused(auditor.request("DELETE", "/storage/st", headers=headers), 403)
        self.assertIn("not available over HTTPS", self.refused(self.c.request("POST", self.c.at("st", "/export")), 403).message)


class Requests(HttpsTest):
    def change(self, body, query="", headers=None):
        r = self.c.request("PUT", "/storage//st" + query, body=body, headers=headers)
        self.assertEqual((r.status, r.headers["Content-Type"]), (200, JSON), r)
        return self.c.get("/storage/st")

    def test_forms(self):
        self.assertEqual(self.change(b"content=iso&content=backup;nodes=n1&storage=st", "?_dc=1")["content"], "backup,iso")
        self.assertEqual(self.change(b"shared=0&force=1", "?shared=1")["shared"], 1, "the query overrides the body")
        self.assertFalse({"nodes", "shared"} & set(self.change(b"delete=nodes&delete=shared")))
        self.change(b"nodes=n1")
        self.assertNotIn("nodes", self.change(b"nodes="))
        self.change(b"nodes=")
        self.c.post("/storage", type="dir", storage="new", path=self.tmp + "/new", nodes="")
        self.refused(self.c.request("PUT", "/storage/st", body=b"storage=local&disable=1"), 400, "storage")
        self.refused(self.c.request("PUT", "/storage/st", body=b"disable=1&disable=0"), 400, "disable")

    def test_json(self):
        row = self.change(b'{"storage": "st", "nodes": null, "disable": true, "content": ["iso"]}', headers={"Content-Type": JSON})
        self.assertEqual((repr(row["disable"]), row["content"]), ("1", "iso"))

    def test_volume_ids_and_upids_need_no_encoding(self):
        upid = self.c.delete(self.c.at("st", "/content//" + self.c.alloc("st")))
        self.assertRegex(upid, r"^UPID:n1:[0-9A-F]{8}:[0-9A-F]{8,9}:[0-9A-F]{8}:imgdel:[\w.~-]+:admin@pve!test:$")
        self.c.done(upid)
        self.assertEqual(self.c.get(f"/nodes/n1/tasks/{upid}/status")["id"], "100/vm-100-disk-0.raw")

    def test_keep_alive_does_not_keep_the_login(self):
        c = self.c.connection()
        self.addCleanup(c.close)
        c.connect()
        c.auto_open = False
        for headers, status in [(self.c.headers, 200)] * 150 + [({}, 401)]:
            c.request("GET", "/api2/json/storage", headers=headers)
            r = c.getresponse()
            self.assertEqual(r.status, status, r.read())

    def test_head_of_a_stream_does_not_break_the_next_request(self):
        c = self.c.connection()
        self.addCleanup(c.close)
        for method, path in (("HEAD", "/events"), ("GET", "/version")):
            c.request(method, "/api2/json" + path, headers=self.c.headers)
            with c.getresponse() as r:
                self.assertEqual(r.status, 200)

    def test_gzip(self):
        accept = {"Accept-Encoding": "gzip, deflate"}
        plain, packed = self.c.request("GET", "/schema"), self.c.request("GET", "/schema", headers=accept)
        self.assertEqual((packed.headers["Content-Encoding"], gzip.decompress(packed.body)), ("gzip", plain.body))
        self.assertLess(len(packed.body), len(plain.body) / 3)
        self.assertIsNone(self.c.request("GET", "/version", headers=accept).headers["Content-Encoding"])

    def test_an_unchanged_listing_is_not_sent_again(self):
        path = self.c.at("st", "/content")
        known = {"If-None-Match": self.c.request("GET", path).headers["ETag"]}
        self.assertEqual(self.c.request("GET", path, headers=known).status, 304)
        pathlib.Path(self.store, "template/iso/a.iso").write_bytes(b"x")
        self.assertEqual(len(self.c.request("GET", path, headers=known).data), 1)


if __name__ == "__main__":
    main()
