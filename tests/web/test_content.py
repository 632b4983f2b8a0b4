#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Guests' disks, backups, uploads and alarms in the browser, on one node. What the user does is in web/tests."""
import filecmp
import functools
import http.server
import os
import threading
from pathlib import Path

from tests.lib.api.logins import read
from tests.lib.api.slowlink import SlowLink
from tests.lib.base.harness import DaemonTest, MiB, main, needs_program, needs_root, run
from tests.lib.guests.qemuguest import QemuGuest, small_storage, write_conf
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import DISKS, WEB_ARGS, Scene, fill


@needs_browser
@needs_root()
class Stage(Scene, DaemonTest):
    daemon_args = WEB_ARGS
    daemon_env = {"no_proxy": "127.0.0.1"}

    def setUp(self):
        super().setUp()
        self.d.put("/storage/local", disable=1)
        self.d.add_dir("fast", self.disk("fast", "3G"), content="images,iso,backup,vztmpl")
        self.d.add_dir("tiny", self.disk("tiny", "10M"), content="iso")

    def do_conf(self, vmid):
        return read(self.d, f"nodes/n1/qemu-server/{vmid}.conf")

    def do_write_conf(self, vmid, text):
        write_conf(self.d, vmid, text)

    def do_fill(self, name, mebibytes):
        fill(f"{DISKS}/{name}", mebibytes * MiB)

    def do_unlink(self, name):
        os.unlink(f"{DISKS}/{name}")

    def do_back_up(self, day):
        self.do_fill(f"fast/dump/vzdump-qemu-104-2026_01_{day:02}-02_00_00.vma.zst", 2)

    def do_link(self, megabits, round_trip_ms):
        self.link.bytes_per_second, self.link.round_trip = megabits * 125_000, round_trip_ms / 1000

    def do_make_file(self, name, mebibytes):
        path = Path(DISKS, "files", name)
        path.write_bytes((os.urandom(MiB + 1) * mebibytes)[:mebibytes * MiB])
        return str(path)

    def do_is_stored(self, path, name):
        return filecmp.cmp(path, f"{DISKS}/fast/template/iso/{name}", shallow=False)

    def do_pause_guest(self):
        self.d.pvesm("guest", "policy", "set", "--auto", "0")
        fill_up = small_storage(self, self.d, "small")
        path = self.d.path(self.d.alloc("small", 130))
        filler = fill_up()
        QemuGuest(self, self.d, 130, [path]).wait_state("io-error")
        os.unlink(filler)

    def do_restart(self):
        self.d.kill()
        self.start_daemon()

    def do_serve_files(self):
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=f"{DISKS}/files")
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"

    def do_make_many_snapshots(self):
        image = Path(self.tmp, "image")
        run("qemu-img", "create", "-f", "qcow2", "-o", "cluster_size=512", image, "1M")
        for name in ("installed", "updated"):
            run("qemu-img", "snapshot", "-c", name, image)
        for vmid in range(100, 1100):
            names = [f"{vmid}/vm-{vmid}-disk-{disk}.qcow2" for disk in range(5)]
            os.makedirs(f"{DISKS}/fast/images/{vmid}")
            write_conf(self.d, vmid, "".join(f"scsi{slot}: fast:{name}\n" for slot, name in enumerate(names)))
            for name in names:
                Path(DISKS, "fast/images", name).write_bytes(image.read_bytes())


class Content(Stage):
    @needs_program("qemu-system-x86_64")
    def test_content(self):
        erp, build, _, _ = (self.d.alloc("fast", vmid, size="16M", format="qcow2") for vmid in (104, 117, 117, 117))
        write_conf(self.d, 104, f"name: erp\nvirtio0: {erp}\n")
        write_conf(self.d, 117, f"name: build\nscsi0: {build}\n")
        QemuGuest(self, self.d, 104, [self.d.path(erp)]).qmp("stop")
        for day in range(1, 8):
            self.do_back_up(day)
        self.play("content")

    def test_uploads(self):
        self.disk("files", "2G")
        self.link = SlowLink(self, 8006)
        self.play("uploads", url=self.link.url)

    def test_many_snapshots(self):
        self.do_make_many_snapshots()
        self.play("many-snapshots")


if __name__ == "__main__":
    main(namespace=True)
