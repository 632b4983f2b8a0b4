#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The files of the web interface on the HTTPS port."""
import os
import pathlib

from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.base.harness import DaemonTest, main

INDEX = b"<!DOCTYPE html>index"


class Files(DaemonTest):
    wants_daemon = False

    def setUp(self):
        super().setUp()
        self.web = pathlib.Path(self.tmp, "web")
        (self.web / "assets").mkdir(parents=True)
        (self.web / "index.html").write_bytes(INDEX)
        self.c = Https(self.start_daemon(args=[*HTTPS_ARGS, "--web-dir", self.web]))

    def get(self, path, headers=None):
        return self.c.request("GET", path, base="", headers=headers)

    def test_views_get_the_index_with_security_headers(self):
        for path in ("/", "/?lang=de", "/storage/fast:iso%2Fa.iso", "/assets", "/api2x"):
            r = self.get(path)
            self.assertEqual((r.status, r.body, r.headers["Content-Type"]), (200, INDEX, "text/html;charset=UTF-8"))
            self.assertIn("default-src 'none'", r.headers["Content-Security-Policy"])
            self.assertNotIn("unsafe", r.headers["Content-Security-Policy"])
            self.assertEqual((r.headers["X-Content-Type-Options"], r.headers["X-Frame-Options"]), ("nosniff", "DENY"))
        self.assertEqual(self.get("/assets/gone.js").status, 404)
        self.assertEqual(self.refused(self.get("//api2/json/version"), 401).reason, "No ticket")
        self.refused(self.c.request("POST", "/", base=""), 501)
        self.assertEqual(self.c.request("HEAD", "/", base="").headers["Content-Length"], str(len(INDEX)))

    def test_precompressed_variants(self):
        files = {None: os.urandom(300000), "gzip": b"for gzip", "br": b"for brotli"}
        for coding, suffix in ((None, ""), ("gzip", ".gz"), ("br", ".br")):
            (self.web / f"assets/app-1.js{suffix}").write_bytes(files[coding])
        for accepted, coding in (("identity", None), ("gzip, br", "br"), ("br;q=0, GZIP;q=0.01", "gzip"), ("gzip; q=0.0,brx", None)):
            r = self.get("/assets/app-1.js", {"Accept-Encoding": accepted})
            self.assertEqual((r.headers["Content-Encoding"], r.body), (coding, files[coding]))
            self.assertEqual((r.headers["Content-Type"], r.headers["Vary"]), ("text/javascript;charset=UTF-8", "Accept-Encoding"))
            self.assertEqual(r.headers.get_all("Cache-Control"), ["public, max-age=31536000, immutable"])

    def test_the_index_is_revalidated(self):
        first = self.get("/")
        known = {"If-None-Match": first.headers["ETag"]}
        self.assertEqual((first.headers["Cache-Control"], self.get("/", known).status), ("no-cache", 304))
        (self.web / "index.html").write_bytes(b"upgraded")
        self.assertEqual(self.get("/", known).body, b"upgraded")

    # Guarantee: access
    def test_nothing_outside_the_directory_is_served(self):
        for name in ("../secret", ".hidden", "../web-old"):
            (self.web / name).write_bytes(b"private")
        (self.web / "link").symlink_to("../secret")
        os.mkfifo(self.web / "fifo")
        for path in ("/../secret", "/%2e%2e/secret", "/assets/../../secret", "/..%2fsecret", "/.hidden", "/link", "/fifo", "-old"):
            self.assertNotIn(b"private", self.get(path).body, path)

    def test_a_page_explains_missing_files(self):
        (self.web / "index.html").unlink()
        self.assertIn(b"web interface is not installed", self.get("/").body)


if __name__ == "__main__":
    main()
