#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Resumable uploads, downloads of volumes, and download-url against servers of the test's own."""
import glob
import gzip
import hashlib
import http.client
import http.server
import os
import pathlib
import socket
import ssl
import threading
import time
import urllib.parse

from tests.lib.api import openapi
from tests.lib.api.accounts import account
from tests.lib.api.https import FORM_TYPE, HTTPS_ARGS, form_around
from tests.lib.base.harness import DEADLINE, DaemonTest, MiB, main, needs_root, qemu_write, run, tmpfs, wait_until

DATA = os.urandom(2 * MiB + 77)
FILE = {"content": "iso", "filename": "a.iso"}
PARTIAL = {**FILE, "key": "first"}


def checksum(data=DATA):
    return {"checksum": hashlib.sha256(data).hexdigest(), "checksum-algorithm": "sha256"}


class Transfer(DaemonTest):
    daemon_args = HTTPS_ARGS
    daemon_env = {spell(f"{name}_proxy"): "" for name in ("http", "https", "all", "no") for spell in (str.lower, str.upper)}

    def setUp(self):
        super().setUp()
        openapi.watch(self.d)
        self.store = self.d.add_dir("st", content="iso,import,images")
        self.isos = pathlib.Path(self.store, "template/iso")

    def partials(self):
        return glob.glob(f"{self.store}/**/.partial-*", recursive=True)

    def assert_stored(self, upid, data=DATA):
        self.assertEqual(self.d.done(upid), "st:iso/a.iso")
        self.assertTrue((self.isos / "a.iso").read_bytes() == data)
        self.assertEqual(self.partials(), [])

    def assert_nothing_stored(self, reply, reason):
        self.assertIn(reason, self.fails(reply))
        self.assertEqual((self.d.volids("st"), self.partials()), ([], []))


class ResumableUpload(Transfer):
    def put(self, offset, data=DATA, client=None, **more):
        query = urllib.parse.urlencode({**PARTIAL, "offset": offset, **more})
        return (client or self.d).request("PUT", self.d.at("st", f"/partial?{query}"), body=data[offset:offset + MiB],
                                          headers={"Content-Type": "application/octet-stream"})

    def offset(self, client=None, **more):
        return (client or self.d).get(self.d.at("st", "/partial"), **{**PARTIAL, **more})["offset"]

    def send_rest(self):
        for offset in range(self.offset(), len(DATA), MiB):
            self.assertEqual(self.put(offset).data, {"offset": min(offset + MiB, len(DATA)), "piece": MiB, "checkpoint": 0})

    def finish(self, **more):
        return self.d.request("POST", self.d.at("st", "/partial"), {**PARTIAL, "size": len(DATA), **more})

    def test_upload_resumes_after_the_daemon_was_killed(self):
        self.put(0)
        self.d.kill()
        self.start_daemon()
        self.assertEqual((self.offset(), self.offset(key="other"), self.d.volids("st")), (MiB, 0, []))
        inode = os.stat(*self.partials()).st_ino
        self.send_rest()
        self.assert_stored(self.finish(**checksum()).data)
        self.assertEqual((self.isos / "a.iso").stat().st_ino, inode, "no second copy")

    @needs_root()
    def test_upload_resumes_after_the_storage_was_full(self):
        with tmpfs(str(self.isos), "3m"):
            (self.isos / "filler").write_bytes(bytes(3 * MiB // 2))
            self.put(0)
            self.assertIn("No space", self.refused(self.put(MiB), 507).message)
            self.assertEqual(self.offset(), MiB)
            (self.isos / "filler").unlink()
            self.send_rest()
            self.assert_stored(self.finish().data)

    def stream(self, data, offset=0, fields=None, **more):
        """The target and the body of a request that sends the rest."""
        query = urllib.parse.urlencode({"content": "iso", "key": "first", "offset": offset, "size": len(data), **more})
        return self.d.at("st", f"/partial-rest?{query}"), data[offset:].join(form_around("a.iso", fields))

    def post_rest(self, *args, **more):
        target, body = self.stream(*args, **more)
        return self.d.request("POST", target, body=body, headers=FORM_TYPE)

    def test_broken_stream_resumes_at_its_checkpoint(self):
        data = DATA * 10
        target, body = self.stream(data)
        with socket.socket(socket.AF_UNIX) as client:
            client.connect(self.root + "/run/storaged/api.sock")
            client.sendall(f"POST /api2/json{target} HTTP/1.1\r\nHost: n1\r\nContent-Type: {FORM_TYPE['Content-Type']}\r\n"
                           f"Content-Length: {len(body)}\r\n\r\n".encode() + body[:19 * MiB])
        wait_until(lambda: [t["status"] for t in self.d.get("/cluster/tasks")] == ["received interrupt"], "the task has ended")
        self.assertEqual((self.d.get(self.d.at("st", "/partial"), **PARTIAL)["checkpoint"], self.d.volids("st")), (16 * MiB, []))
        with open(*self.partials(), "r+b") as f:  # what a power cut may leave
            f.seek(16 * MiB)
            f.write(bytes(MiB))
        self.assertIn("continue from there", self.fails(self.post_rest(data, 20 * MiB)))
        self.assertEqual(self.post_rest(data, 16 * MiB, **checksum(data)).data, "st:iso/a.iso")
        self.assertTrue((self.isos / "a.iso").read_bytes() == data)
        self.assertEqual(self.partials(), [])

    def test_wrong_stream_makes_no_volume(self):
        for more, reason in ((checksum(b"other"), "checksum mismatch"), ({"size": MiB}, "more than"), ({"size": 3 * MiB}, "have arrived"),
                             ({"size": "x"}, "size"), ({"content": "import"}, "extension"), ({"size": 1 << 60}, "MiB short"),
                             ({"fields": checksum(b"other")}, "only the file")):
            reply = self.post_rest(DATA, **more)
            self.assertIn(reason, reply.body.decode())
            self.assertEqual(self.d.volids("st"), [])

    def test_gaps_repeats_and_early_ends_are_refused(self):
        self.assert_nothing_stored(self.put(MiB), "0 bytes")
        self.assert_nothing_stored(self.finish(), "send the file first")
        self.put(0)
        for offset in (0, 2 * MiB):
            self.refused(self.put(offset), 409, "offset")
        self.assertIn(f"{MiB} bytes", self.fails(self.finish()))
        self.send_rest()
        self.assert_stored(self.finish().data)

    def test_wrong_checksum_keeps_the_existing_volume(self):
        self.send_rest()
        (self.isos / "a.iso").write_bytes(b"old")
        self.refused(self.finish(**checksum() | {"checksum": "abc"}), 400, "checksum")
        self.assertIn("checksum mismatch", self.fails(self.finish(**checksum(b"other"))))
        self.assertEqual(((self.isos / "a.iso").read_bytes(), self.partials()), (b"old", []))

    def test_image_with_a_backing_file_is_refused(self):
        image, name = pathlib.Path(self.tmp, "a.qcow2"), {"content": "import", "filename": "a.qcow2"}
        run("qemu-img", "create", "-f", "qcow2", "-u", "-F", "raw", "-b", f"{self.tmp}/base", image, "1M")
        size = self.put(0, image.read_bytes(), **name).data["offset"]
        self.assert_nothing_stored(self.finish(size=size, **name), "refers to another file")

    def test_uploads_are_discarded_on_request_and_after_a_day(self):
        self.put(0, key="old")
        os.utime(*self.partials(), (0, time.time() - 25 * 3600))
        self.put(0)
        self.d.stop()
        self.start_daemon()
        self.assertEqual((self.offset(key="old"), self.offset()), (0, MiB))
        self.d.delete(self.d.at("st", "/partial"), **PARTIAL)
        self.assertEqual(self.partials(), [])

    @needs_root()
    def test_upload_that_cannot_fit_is_refused_before_its_first_byte(self):
        with tmpfs(str(self.isos), "3m"):
            self.assertIn("2 MiB short", self.refused(self.put(0, size=9 * MiB // 2), 507).message)
            self.assertEqual(os.listdir(self.isos), [])
            self.put(0, size=len(DATA))
            self.assertIn("unfinished uploads", self.refused(self.put(0, key="second", size=3 * MiB // 2), 507).message)
            self.refused(self.put(0, key="second"), 507)
            before, after = form_around("b.iso", {"content": "iso"})
            whole = self.d.request("POST", self.d.at("st", "/upload"), body=before + b"x" * (3 * MiB // 2) + after, headers=FORM_TYPE)
            self.assertIn("1 MiB short", self.refused(whole, 507).message)
            self.send_rest()
            self.assert_stored(self.finish().data)
            self.assertEqual(os.listdir(self.isos), ["a.iso"])

    def test_a_refused_size_claims_no_space(self):
        with tmpfs(str(self.isos), "8m"):
            for key, size in ("sized", {"size": len(DATA)}), ("unsized", {}):
                self.assertEqual(self.put(0, key=key, **size).status, 200)
                self.refused(self.put(MiB, key=key, size=1 << 40), 507)
            self.assertEqual({row.get("size") for row in self.d.get(self.d.at("st", "/uploads"))}, {len(DATA), None})
            self.assertEqual(self.put(0, size=len(DATA)).status, 200)

    def test_unfinished_uploads_are_listed_and_can_be_removed(self):
        ann, bob = account(self.d, "ann", "/storage/st PVEDatastoreAdmin"), account(self.d, "bob", "/storage/st PVEAuditor")
        self.put(0, client=ann, size=len(DATA))
        self.refused(self.put(MiB, client=ann, size=MiB + 1), 400, "size")
        (row,) = bob.get(self.d.at("st", "/uploads"))
        self.assertEqual([row[key] for key in ("volid", "node", "offset", "size")], ["st:iso/a.iso", "n1", MiB, len(DATA)])
        self.assertRegex(self.d.pvesm("transfer", "list", "st").out, rf"{row['id']} +st:iso/a.iso +{MiB} +{len(DATA)} +ann@pve")
        self.assertEqual([(f["code"], f["severity"]) for f in self.d.pvesm("health", "st", "--output-format", "json").json],
                         [("UPLOAD_UNFINISHED", "info")])
        os.utime(*self.partials(), (0, time.time() - 2 * 3600))
        self.assertIn(f"pvesm transfer remove st {row['id']}", self.d.pvesm("doctor", check=False).out)
        self.fails(bob.request("DELETE", self.d.at("st", f"/uploads/{row['id']}")), 403)
        self.d.pvesm("transfer", "remove", "st", row["id"])
        self.assertEqual(os.listdir(self.isos), [])
        self.cli_refused(self.d.pvesm("transfer", "remove", "st", row["id"], check=False), text="no unfinished upload")
        (self.isos / f".partial-{'0' * 40}").write_bytes(b"of 0.2.0")
        self.assertEqual([(r["id"], r["offset"]) for r in self.d.get(self.d.at("st", "/uploads"))], [("0" * 40, 8)])

    def test_users_do_not_share_uploads(self):
        ann = account(self.d, "ann", "/storage/st PVEDatastoreAdmin")
        self.put(0, client=ann)
        self.assertEqual((self.offset(ann), self.offset()), (MiB, 0))


class FormUpload(Transfer):
    def upload(self, filename, headers, **fields):
        before, after = form_around(filename, fields)
        return self.d.request("POST", self.d.at("st", "/upload"), body=before + DATA + after, headers=headers)

    def test_boundary_among_other_parameters(self):
        for parameters in ("boundary=the-boundary; charset=UTF-8", 'charset=UTF-8;BOUNDARY="the-boundary" ;a=b',
                           'a="; boundary=x"; boundary=the-boundary'):
            self.assert_stored(self.upload("a.iso", {"Content-Type": f"multipart/form-data; {parameters}"}, content="iso").data)

    def test_wrong_extension_names_the_right_ones(self):
        self.assert_nothing_stored(self.upload("a.qcow2", FORM_TYPE, content="iso"), "content 'iso': use .iso, .img")
        self.assert_nothing_stored(self.upload("a.vdi", FORM_TYPE), ".tar.bz2, .ova, .qcow2")


class VolumeDownload(Transfer):
    def begin(self):
        self.volid = self.d.alloc("st", size="1G")
        connection = self.d.connection()
        self.addCleanup(connection.close)
        connection.request("GET", "/api2/json" + self.d.at("st", f"/download?volume={self.volid}"))
        return connection, connection.getresponse(), self.d.get("/cluster/tasks")[0]["upid"]

    def test_files_are_sent_unchanged_and_disks_as_raw_images(self):
        disk = self.d.alloc("st", format="qcow2")
        qemu_write(self.d.path(disk), 7, 0, 512, "qcow2")
        (self.isos / 'a "b".iso').write_bytes(DATA)
        (self.isos / "empty.iso").touch()
        for volid, name, data in (('st:iso/a "b".iso', "a__b_.iso", DATA), ("st:iso/empty.iso", "empty.iso", b""),
                                  (disk, "vm-100-disk-0.raw", b"\7" * 512 + bytes(MiB - 512))):
            r = self.d.request("GET", self.d.at("st", "/download"), {"volume": volid})
            self.assertEqual(r.headers["Content-Disposition"], f'attachment; filename="{name}"', r)
            self.assertTrue(r.body == data, volid)

    def test_failures_before_the_first_byte_are_errors(self):
        for params, status in (({"volume": "iso/none.iso"}, 404), ({"volume": "iso/../a.iso"}, 400), ({"volume": "iso/a.iso", "stream": "a"}, 400)):
            self.refused(self.d.request("GET", self.d.at("st", "/download"), params), status)

    def test_client_notices_a_stopped_export(self):
        _, response, upid = self.begin()
        self.d.delete(self.d.task(upid))
        self.d.wait_task(upid)
        self.assertRaises(http.client.IncompleteRead, response.read)

    def test_volume_is_protected_until_the_client_leaves(self):
        connection, _, upid = self.begin()
        self.fails(self.d.request("DELETE", self.d.at("st", f"/content/{self.volid}")))
        connection.close()
        self.assertNotEqual(self.d.wait_task(upid)["exitstatus"], "OK")
        self.d.done(self.d.delete(self.d.at("st", f"/content/{self.volid}")))

    def test_daemon_stops_during_a_download(self):
        _, response, _ = self.begin()
        self.d.stop()
        self.assertRaises(http.client.IncompleteRead, response.read)


class Mirror(http.server.BaseHTTPRequestHandler):
    """Answers each request as the next item of the server's `script` says."""

    def do_GET(self):
        self.server.requests.append((self.path, self.headers["Range"]))
        self.answer(**self.server.script.pop(0))

    def do_HEAD(self):
        self.server.requests.append((self.path, "HEAD"))
        self.answer(**self.server.script.pop(0), cut=0)

    def answer(self, data=DATA, status=200, etag=None, location=None, cut=None, hold=None, shift=0, if_range=True, more=None):
        headers = {"ETag": etag, "Location": location, **(more or {})}
        if status == 200 and self.headers["Range"] and (not if_range or self.headers.get("If-Range", etag) == etag):
            first = int(self.headers["Range"][len("bytes="):-1]) + shift
            headers["Content-Range"] = f"bytes {first}-{len(data) - 1}/{len(data)}"
            status, data = 206, data[first:]
        self.send_response(status)
        for name, value in {**headers, "Content-Length": str(len(data))}.items():
            if value:
                self.send_header(name, value)
        self.end_headers()
        try:
            self.wfile.write(data[:cut])
        except ConnectionError:
            return
        if hold:
            hold.wait(2 * DEADLINE)

    def log_message(self, *args):
        pass


class UrlDownload(Transfer):
    def serve(self, *script, context=None):
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Mirror)
        self.server.script, self.server.requests = list(script), []
        if context:
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)
        self.url = f"{'https' if context else 'http'}://127.0.0.1:{self.server.server_port}/"

    def fetch(self, client=None, **more):
        return (client or self.d).request("POST", self.d.at("st", "/download-url"), {"url": self.url, **FILE, **more})

    def ranges(self):
        return [wanted for _, wanted in self.server.requests]

    def stall(self):
        hold = threading.Event()
        self.addCleanup(hold.set)
        self.serve({"cut": MiB, "hold": hold}, {})
        upid = self.fetch(**checksum()).data
        wait_until(lambda: [os.path.getsize(p) for p in self.partials()] == [MiB], "the first part has arrived")
        return upid

    def test_redirect_is_followed_and_an_existing_file_is_kept(self):
        self.serve({"status": 302, "location": "/real"}, {})
        for _ in range(2):
            self.assert_stored(self.fetch(**checksum()).data)
        for more in ({}, checksum(b"other")):
            self.assertIn("refusing to override existing file", self.fails(self.fetch(**more)))
        self.assertEqual(self.server.requests, [("/", None), ("/real", None)])

    def test_failures_leave_nothing(self):
        self.serve({}, {"status": 404}, {"status": 302}, {})
        self.assert_nothing_stored(self.fetch(**checksum(b"other")), "checksum mismatch")
        self.assert_nothing_stored(self.fetch(), "404")
        self.assert_nothing_stored(self.fetch(), "302")
        self.assert_nothing_stored(self.fetch(compression="gz"), "can't decompress")
        self.assert_nothing_stored(self.fetch(filename="a.exe"), "extension")

    @needs_root()
    def test_full_storage_gets_its_space_back(self):
        self.serve({})
        with tmpfs(str(self.isos), "1m"):
            self.assert_nothing_stored(self.fetch(**checksum()), "No space")

    @needs_root()
    def test_download_counts_as_an_unfinished_upload(self):
        with tmpfs(str(self.isos), "4m"):
            upid = self.stall()
            row = wait_until(lambda: next((r for r in self.d.get(self.d.at("st", "/uploads")) if "size" in r), None), "the size is known")
            self.assertIn("1 MiB short", self.fails(self.fetch(filename="b.iso")))
            self.refused(self.d.request("DELETE", self.d.at("st", f"/uploads/{row['id']}")), 409)
            self.d.delete(self.d.task(upid))
            self.d.wait_task(upid)
            self.assertEqual(os.listdir(self.isos), [])

    def test_only_http_and_https(self):
        local = pathlib.Path(self.tmp, "local.iso")
        local.write_bytes(DATA)
        with socket.create_server(("127.0.0.1", 0)) as ftp:
            for url in (local.as_uri(), f"ftp://127.0.0.1:{ftp.getsockname()[1]}/a.iso"):
                self.serve({"status": 302, "location": url})
                self.refused(self.fetch(url=url), 400, "url")
                self.assert_nothing_stored(self.fetch(), "only http and https")
            ftp.setblocking(False)
            self.assertRaises(BlockingIOError, ftp.accept)

    def test_broken_transfer_is_resumed(self):
        self.serve({"etag": '"1"', "cut": 1000}, {"etag": '"1"', "cut": 1000}, {"etag": '"1"'})
        self.assert_stored(self.fetch().data)
        self.assertEqual(self.ranges(), [None, "bytes=1000-", "bytes=2000-"])

    def test_two_versions_are_never_joined(self):
        for old, new in (('"1"', '"2"'), (None, None), ('W/"1"', 'W/"1"')):
            self.serve({"etag": old, "data": bytes(MiB), "cut": 1000}, {"etag": new})
            self.assert_stored(self.fetch().data)
            (self.isos / "a.iso").unlink()

    def test_two_versions_are_not_joined_by_a_server_that_ignores_if_range(self):
        for size, etag in ((len(DATA), '"2"'), (2000, None)):
            self.serve({"etag": '"1"', "data": bytes(size), "cut": 1000}, {"etag": etag, "if_range": False}, {})
            self.assert_stored(self.fetch().data)
            (self.isos / "a.iso").unlink()

    def test_wrong_range_starts_again(self):
        self.serve({"etag": '"1"', "cut": 1000}, {"etag": '"1"', "shift": 1}, {})
        self.assert_stored(self.fetch().data)

    def test_download_resumes_after_a_failed_task(self):
        self.serve({"cut": 1000}, {"status": 403}, {})
        self.fails(self.fetch(**checksum()))
        self.assert_stored(self.fetch(**checksum()).data)
        self.assertEqual(self.ranges()[-1], "bytes=1000-")

    def test_download_resumes_after_the_daemon_was_killed(self):
        self.stall()
        self.d.kill()
        self.start_daemon()
        self.assert_stored(self.fetch(**checksum()).data)
        self.assertEqual(self.ranges(), [None, f"bytes={MiB}-"])

    def test_running_download_shows_progress_and_can_be_stopped(self):
        upid = self.stall()
        self.assertEqual(wait_until(lambda: self.d.get(self.d.task(upid) + "/status").get("progress"), "progress")["total"], len(DATA))
        self.assertIn("another task", self.fails(self.fetch(**checksum())))
        self.assertNotIn("libcurl", pathlib.Path(f"/proc/{self.d.pid}/maps").read_text())
        self.d.delete(self.d.task(upid))
        self.assertNotEqual(self.d.wait_task(upid)["exitstatus"], "OK")
        self.assertEqual(self.partials(), [])

    def test_decompression(self):
        packed = gzip.compress(DATA, 1)
        self.serve({"data": packed})
        self.assert_stored(self.fetch(compression="gz", **checksum(packed)).data)

    def test_proxy_of_the_cluster_is_used(self):
        self.serve()
        origin = self.url + "a.iso"
        self.serve({})
        pathlib.Path(self.root, "etc/pve/datacenter.cfg").write_text(f"http_proxy: {self.url}\n")
        self.assert_stored(self.fetch(url=origin).data)
        self.assertEqual(self.server.requests, [(origin, None)])

    def test_certificate_is_verified_by_default(self):
        cert, key = f"{self.tmp}/cert", f"{self.tmp}/key"
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=mirror", "-out", cert, "-keyout", key)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(cert, key)
        self.serve({}, context=context)
        self.assert_nothing_stored(self.fetch(), "certificate")
        self.assert_stored(self.fetch(**{"verify-certificates": 0}).data)

    def query(self, url, client=None):
        return (client or self.d).request("GET", "/nodes/n1/query-url-metadata", {"url": url, "verify-certificates": 1})

    def test_terraform_queries_the_url_and_downloads_it(self):
        self.serve({"status": 302, "location": "/x7"}, {"more": {"Content-Type": "application/x-iso9660-image; a=b"}}, {})
        found = self.query(self.url + "d/%61.iso?b=/c").data
        self.assertEqual(found, {"filename": "a.iso", "size": len(DATA), "mimetype": "application/x-iso9660-image"})
        self.assert_stored(self.fetch(filename=found["filename"]).data)
        self.assertEqual(self.d.get(self.d.at("st", "/content/st:iso/a.iso"))["size"], found["size"])
        self.serve({"status": 403}, {"more": {"Content-Disposition": 'attachment; filename="b; c.img"'}})
        self.assertEqual(self.query(self.url).data, {"filename": "b; c.img", "size": len(DATA)})

    def test_query_has_the_rules_of_a_download(self):
        local = pathlib.Path(self.tmp, "local.iso")
        local.write_bytes(DATA)
        self.serve({"status": 302, "location": local.as_uri()}, {"status": 404}, {"status": 404}, {})
        self.assertIn("Sys.AccessNetwork", self.fails(self.query(self.url, account(self.d, "ann", "/ PVEAdmin")), 403))
        self.refused(self.query(local.as_uri()), 400, "url")
        self.assertIn("only http and https", self.fails(self.query(self.url)))
        self.assertIn("404", self.fails(self.query(self.url)))
        pathlib.Path(self.root, "etc/pve/datacenter.cfg").write_text(f"http_proxy: {self.url}\n")
        self.query(self.url + "a.iso")
        self.assertEqual(self.server.requests[-1], (self.url + "a.iso", "HEAD"), "a proxy gets the whole URL")

    def test_needs_the_right_to_use_the_network(self):
        self.serve({})
        ann = account(self.d, "ann", "/ PVEAdmin")
        self.assertIn("Sys.AccessNetwork", self.fails(self.fetch(ann), 403))
        self.d.post("/access/roles", roleid="Network", privs="Sys.AccessNetwork")
        self.d.put("/access/acl", path="/nodes/n1", roles="Network", users="ann@pve")
        self.assert_stored(self.fetch(ann, node="n1", storage="st").data)  # Terraform's providers repeat the path in the body


if __name__ == "__main__":
    main(namespace=True)
