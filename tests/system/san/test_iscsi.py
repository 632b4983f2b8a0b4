#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The type iscsi on a /sys with more LUNs than the lab can have. Its portals refuse connections."""
import json
import os
import pathlib
import socket
import socketserver
import struct
import threading

from tests.lib.base.harness import DaemonTest, main, run, wait_until

TARGET = "iqn.2026-01.example:pve"


def volume(lun):
    return f"san:0.0.{lun}.scsi-36{lun:031x}"


class Luns(DaemonTest):
    def put(self, name, data):
        path = pathlib.Path(self.root, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data if isinstance(data, bytes) else f"{data}\n".encode())

    def answering(self, status, text=""):
        """The address of a portal that ends each login with that status (RFC 7143, 11.13)."""
        class Login(socketserver.StreamRequestHandler):
            def handle(self):
                asked, data = self.rfile.read(48), text.encode()
                numbers = struct.pack(">8x4s4sH10x", asked[24:28], asked[24:28], status)
                self.wfile.write(struct.pack(">B3xI", 0x23, len(data)) + asked[8:20] + numbers + data + bytes(-len(data) % 4))
                self.rfile.read()
        return self.serve(Login)

    def offering(self, names, address="TargetAddress=127.0.0.1:3260,1\0"):
        """The address of a portal that accepts each login, and lists those targets in parts of 4001 bytes."""
        text = "".join(f"TargetName={name}\0{address}" for name in names).encode()

        class Discovery(socketserver.StreamRequestHandler):
            def handle(self):
                while len(asked := self.rfile.read(48)) == 48:
                    size, at = struct.unpack(">4xI12xi24x", asked)
                    self.rfile.read(size + -size % 4)
                    head, data, tag = (0x23, 0x87), b"HeaderDigest=None\0", 0
                    if asked[0] & 0x3f == 4:
                        tag = max(at, 0) + 4001
                        head, data = (0x24, 0x40 if tag < len(text) else 0x80), text[max(at, 0):tag]
                    elif asked[0] & 0x3f == 6:  # a logout
                        head, data = (0x26, 0x80), b""
                    self.wfile.write(struct.pack(">BB2xI12sI4x4s4s12x", *head, len(data), asked[8:20], tag, asked[24:28], asked[24:28])
                                     + data + bytes(-len(data) % 4))
        return self.serve(Discovery)

    def serve(self, handler):
        server = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        self.put("etc/iscsi/initiatorname.iscsi", "InitiatorName=iqn.2026-01.example:n1")
        return server.server_address

    def plant(self, n, target, luns, address=None):
        """A session; returns its portal."""
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        address = address or closed.getsockname()
        session = f"sys/class/iscsi_session/session{n}"
        for name, value in zip(("address", "port"), address):
            self.put(f"sys/class/iscsi_connection/connection{n}:0/persistent_{name}", value)
        self.put(f"{session}/targetname", target)
        self.put(f"{session}/state", "LOGGED_IN")
        for lun in luns:
            device, disk = f"{session}/device/target{n}:0:0/{n}:0:0:{lun}", f"sd{n}x{lun}"
            self.put(f"{device}/vpd_pg83", bytes.fromhex(f"00830014010300106{lun:031x}"))
            self.put(f"{device}/block/{disk}", "")
            self.put(f"sys/block/{disk}/size", 2048)
        self.put("sys/kernel/uevent_seqnum", n)
        return "%s:%d" % address

    def add(self, luns):
        self.put("etc/iscsi/initiatorname.iscsi", "InitiatorName=iqn.2026-01.example:n1")
        self.d.pvesm("add", "iscsi", "san", "--portal", self.plant(1, TARGET, luns), "--target", TARGET)
        self.d.settled("san", "active")

    def listed(self):
        return sorted(row["volid"] for row in self.d.get(self.d.at("san", "/content")))

    def test_proxmox_ve_makes_the_sessions_that_it_can(self):
        self.put("usr/share/perl5/PVE/Multipath/Config.pm", "1;")
        self.put("sys/kernel/uevent_seqnum", 0)
        portal = "%s:%d" % self.offering([])
        said = self.d.pvesm("add", "iscsi", "san", "--portal", portal, "--portals", portal, "--target", TARGET, check=False)
        self.cli_refused(said, text="makes no sessions")
        self.d.pvesm("add", "iscsi", "san", "--portal", portal, "--target", TARGET, "--managed-multipath", 1)
        wait_until(lambda: "Proxmox VE has not connected it yet" in json.dumps(self.d.get(self.d.at("san", "/status"), fresh=1)), "the reason")
        self.plant(1, TARGET, [1], ("127.0.0.1", int(portal.partition(":")[2])))
        wait_until(lambda: self.d.get(self.d.at("san", "/status"), fresh=1)["active"], "the session to be used")
        self.assertEqual(self.listed(), [volume(1).replace("scsi-", "dm-uuid-mpath-")])

    def test_nvmeof_names_a_namespace_as_proxmox_ve_does(self):
        nqn, wwid = "nqn.2026-01.example:a", "eui.0025385b71b0c1d2"
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        port = closed.getsockname()[1]
        for name, value in (("subsysnqn", nqn), ("transport", "tcp"), ("address", f"traddr=127.0.0.1,trsvcid={port}"),
                            ("state", "live"), ("nvme0c0n1/wwid", wwid)):
            self.put(f"sys/class/nvme/nvme0/{name}", value)
        self.put("sys/block/nvme0n1/size", 2048)
        self.put("etc/nvme/hostnqn", "nqn.2026-01.example:n1")
        self.put("etc/nvme/hostid", "01234567-89ab-4def-8123-456789abcdef")
        self.d.pvesm("add", "nvmeof", "san", "--subsysnqn", nqn, "--portals", f"127.0.0.1:{port}")
        self.assertEqual(self.listed(), [f"san:nvme-{wwid}"])
        self.assertTrue(self.d.path(f"san:nvme-{wwid}").endswith(f"/dev/storaged/nvmeof/san/nvme-{wwid}"))

    def test_a_secret_is_tried_behind_a_redirect(self):
        behind = "TargetAddress=%s:%d,1\0" % self.answering(0x201)
        for redirect in 0x101, 0x102:
            portal = "%s:%d" % self.answering(redirect, behind)
            said = self.d.pvesm("add", "iscsi", "san", "--portal", portal, "--target", TARGET, "--dry-run", check=False)
            self.assertIn("wrong or missing CHAP account", said.out + said.err)

    def test_a_list_of_targets_comes_in_parts(self):
        """The parts end in the middle of a name. The transfer tag is where the next one begins."""
        names = [f"{TARGET}-{n}" for n in range(200)]
        rows = self.d.pvesm("scan", "iscsi", "%s:%d" % self.offering(names), "--output-format", "json").json
        self.assertCountEqual([row["target"] for row in rows], names)

    def test_a_target_without_an_address_is_at_the_portal_that_was_asked(self):
        for count in 2, 200:  # in one part, and in several
            names = [f"{TARGET}-{n}" for n in range(count)]
            portal = "%s:%d" % self.offering(names, address="")
            rows = self.d.pvesm("scan", "iscsi", portal, "--output-format", "json").json
            self.assertCountEqual([(row["target"], row["portal"]) for row in rows], [(name, portal) for name in names])

    def test_a_refused_discovery_is_shown(self):
        portal = self.plant(1, TARGET, [1], self.answering(0x201))
        self.d.pvesm("add", "iscsi", "san", "--portal", portal, "--target", TARGET)
        wait_until(lambda: "no other path is known" in str(self.d.get("/nodes/n1/storage")), "it is degraded", pause=0.1)
        self.d.pvesm("set", "san", "--portals", portal)
        self.assertNotIn("no other path", str(self.d.settled("san", "active")))

    def test_a_thousand_luns_are_listed_once_each(self):
        self.add(range(1000))
        self.plant(2, TARGET, range(1000))
        self.assertEqual(self.listed(), sorted(map(volume, range(1000))))

    def test_status_does_not_wait_for_the_luns_to_be_read(self):
        """A pipe stands for thousands of paths on a busy node."""
        self.put("etc/iscsi/initiatorname.iscsi", "InitiatorName=iqn.2026-01.example:n1")
        portal, size = self.plant(1, TARGET, [1]), pathlib.Path(self.root, "sys/block/sd1x1/size")
        size.unlink()
        os.mkfifo(size)
        with open(size, "r+b", buffering=0):
            self.d.pvesm("add", "iscsi", "san", "--portal", portal, "--target", TARGET)
            self.d.settled("san", "active")
            size.unlink()
        wait_until(pathlib.Path(self.root, "dev/storaged/iscsi", volume(1).replace(":", "/")).is_symlink, "the LUN has its link")

    def test_names_of_targets_are_compared_whole_and_without_case(self):
        self.add([1])
        self.assertEqual(self.listed(), [volume(1)])
        self.plant(2, TARGET + "-backup", [2])
        self.plant(3, TARGET.upper(), [3])
        self.assertEqual(self.listed(), [volume(1), volume(3)])

    def test_a_lun_has_one_name_for_its_lease(self):
        self.add([1])
        self.cli_refused(self.d.pvesm("activate", "san:0.0.1.scsi-SVENDOR_MODEL_1", check=False), text=volume(1).split(":")[1])

    def test_a_moved_lun_is_outdated_under_all_its_names(self):
        self.add([1, 2])
        self.d.pvesm("add", "multipath", "twin", "--content", "images")
        old = f"twin:36{1:031x}"
        mark = {"version": 1, "state": "moved", "volume": old, "from": old, "to": "st:100/vm-100-disk-0.raw", "node": "n1", "id": "1", "since": 1}
        self.put(f"etc/pve/priv/storaged/marks/{old.replace(':', '%3A')}.json", json.dumps(mark))
        self.cli_refused(self.d.pvesm("activate", volume(1), check=False), text=f"'{old}' was moved")
        self.cli_refused(self.d.pvesm("activate", volume(2), check=False), text="udev has not created")
        self.d.pvesm("unmark", old)
        self.cli_refused(self.d.pvesm("activate", volume(1), check=False), text="udev has not created")

    def test_storages_that_offer_one_lun_share_its_lock(self):
        self.add([1, 2])
        self.d.pvesm("add", "multipath", "twin", "--content", "images")
        lock = pathlib.Path(self.root, f"etc/pve/priv/lock/storaged-lun-36{1:031x}")
        lock.mkdir(parents=True)
        self.cli_refused(self.d.pvesm("activate", volume(2), check=False), text="udev has not created")
        self.d.pvesm("deactivate", volume(1))
        for name in volume(1), f"twin:36{1:031x}":
            self.assertEqual(run("timeout", 3, f"{self.d.build}/pvesm", "activate", name, env=self.d.env, check=False).rc, 124)
        lock.rmdir()
        self.cli_refused(self.d.pvesm("activate", volume(1), check=False), text="udev has not created")

    def test_a_storage_that_only_watches_a_lun_counts_while_it_may_have_a_lease(self):
        wwid = f"36{1:031x}"
        held = json.dumps({"volume": f"twin:{wwid}", "node": "other", "mode": "exclusive", "since": 1, "generation": 1})
        lease = f"etc/pve/priv/storaged/leases/twin/{wwid}"

        def located():
            return self.d.get("/nodes/localhost/guests/locate", file=f"/dev/disk/by-id/dm-uuid-mpath-{wwid}")

        self.d.pvesm("add", "multipath", "twin", "--content", "images")
        self.assertEqual(located(), f"twin:{wwid}")
        for change in ("--content", "none"), ("--content", "images", "--disable", 1):
            self.d.pvesm("set", "twin", *change)
            self.assertIsNone(located())
            for text in held, "damaged":
                self.put(lease, text)
                self.assertEqual(located(), f"twin:{wwid}")
            pathlib.Path(self.root, lease).unlink()

    def test_a_drain_is_refused_before_it_moves_anything(self):
        self.add([1])
        self.d.add_dir("st", content="images")
        self.cli_refused(self.d.pvesm("drain", "san", "--to", "st", check=False), text="can't remove volumes")


if __name__ == "__main__":
    main()
