#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Files that refer to other files are refused on every way into a storage."""
import functools
import gzip
import http.server
import io
import lzma
import os
import pathlib
import shutil
import struct
import tarfile
import tempfile
import threading

from tests.lib.api import openapi
from tests.lib.api.https import FORM_TYPE, form_around
from tests.lib.base.harness import DaemonTest, MiB, main, needs_root, run

REFERS = "refers to another file"
OVF = ("a.ovf", b"<Envelope/>")

DESCRIPTION = """<?xml version="1.0"?>
<Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1" xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1"
  xmlns:vmw="http://www.vmware.com/schema/ovf"
  xmlns:r="http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_ResourceAllocationSettingData">
<References><File ovf:id="f1" ovf:href="disk one.vmdk"/><File ovf:id="f2" ovf:href="two.raw"/></References>
<DiskSection><Disk ovf:diskId="d1" ovf:fileRef="f1" ovf:capacity="40" ovf:capacityAllocationUnits="byte * 2^30"/>
  <Disk ovf:diskId="d2" ovf:fileRef="f2" ovf:capacity="4096"/></DiskSection>
<DeploymentOptionSection><Configuration ovf:id="big"/><Configuration ovf:id="s" ovf:default="true"/></DeploymentOptionSection>
<VirtualSystem ovf:id="vm"><Name>Web  server (1)</Name><OperatingSystemSection ovf:id="96"/><VirtualHardwareSection>
  <Item ovf:configuration="xs s"><r:ResourceType>3</r:ResourceType><r:VirtualQuantity>2</r:VirtualQuantity></Item>
  <Item ovf:configuration="big"><r:ResourceType>3</r:ResourceType><r:VirtualQuantity>24</r:VirtualQuantity></Item>
  <Item><r:ResourceType>4</r:ResourceType><r:VirtualQuantity>4</r:VirtualQuantity><r:AllocationUnits>byte * 2^30</r:AllocationUnits></Item>
  <Item><r:ResourceType>6</r:ResourceType><r:InstanceID>7</r:InstanceID></Item>
  <Item><r:ResourceType>20</r:ResourceType><r:InstanceID>8</r:InstanceID></Item>
  <Item><r:ResourceType>17</r:ResourceType><r:Parent>7</r:Parent><r:AddressOnParent>0</r:AddressOnParent>
    <r:HostResource>ovf:/disk/d1</r:HostResource></Item>
  <Item><r:ResourceType>17</r:ResourceType><r:Parent>8</r:Parent><r:AddressOnParent>1</r:AddressOnParent><r:HostResource>/disk/d2</r:HostResource></Item>
  <Item><r:ResourceType>10</r:ResourceType><r:ResourceSubType>VmxNet3</r:ResourceSubType></Item>
  <vmw:Config vmw:key="firmware" vmw:value="efi"/>
</VirtualHardwareSection></VirtualSystem></Envelope>"""


def archive(*members):
    """A member is a name with its bytes, or with the target of a link."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, content in members:
            info = tarfile.TarInfo(name)
            if isinstance(content, str):
                info.type, info.linkname, content = tarfile.SYMTYPE, content, b""
            info.size = len(content)
            tar.addfile(info, io.BytesIO(content))
    return out.getvalue()


class Quiet(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *args):
        pass


class Admission(DaemonTest):
    daemon_env = {spell(f"{name}_proxy"): "" for name in ("http", "all") for spell in (str.lower, str.upper)}

    def setUp(self):
        super().setUp()
        self.store = pathlib.Path(self.d.add_dir("st", content="iso,import,images"))
        self.secret, self.file = pathlib.Path(self.tmp, "secret"), pathlib.Path(self.tmp, "file")
        self.secret.write_bytes(bytes(MiB))

    def image(self, fmt, *options):
        run("qemu-img", "create", "-f", fmt, *options, self.file, "1M")
        return self.file.read_bytes()

    def overlay(self, fmt="qcow2"):
        return self.image(fmt, "-u", "-F", "raw", "-b", self.secret)

    def why(self, reply):
        return self.d.wait_task(reply.data)["exitstatus"] if reply.status == 200 else reply.message

    def upload(self, name, data):
        content, filename = name.split("/")
        before, after = form_around(filename, {"content": content})
        return self.why(self.d.request("POST", self.d.at("st", "/upload"), body=before + data + after, headers=FORM_TYPE))

    def resume(self, name, data):
        content, filename = name.split("/")
        path = self.d.at("st", f"/partial?content={content}&filename={filename}&key=k")
        self.d.request("PUT", f"{path}&offset=0", body=data, headers={"Content-Type": "application/octet-stream"})
        return self.why(self.d.request("POST", path, {"size": len(data)}))

    def download(self, name, data, **more):
        self.file.write_bytes(data)
        content, filename = name.split("/")
        with http.server.HTTPServer(("127.0.0.1", 0), functools.partial(Quiet, directory=self.tmp)) as server:
            threading.Thread(target=server.handle_request, daemon=True).start()
            params = {"url": f"http://127.0.0.1:{server.server_port}/file", "content": content, "filename": filename, **more}
            return self.why(self.d.request("POST", self.d.at("st", "/download-url"), params))

    def decompress(self, name, data):
        return self.download(name, gzip.compress(data), compression="gz")

    def command(self, *args):
        r = self.d.pvesm(*args, check=False)
        return r.out + r.err if r.rc else "OK"

    def stream(self, name, data):
        self.file.write_bytes(struct.pack("<Q", len(data)) + data)
        return self.command("import", f"st:{name}", "raw+size", str(self.file))

    def place(self, name, data):
        path = pathlib.Path(self.d.path(f"other:{name}"))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
        return f"other:{name}"

    def copy(self, name, data):
        return self.command("copy", self.place("import/any.raw", data), f"st:{name}")

    def move(self, name, data):
        return self.command("move", self.place(name, data), "st")

    def assert_refused(self, way, name, data, reason=REFERS):
        self.assertIn(reason, way(name, data), (way.__name__, name))
        self.assertEqual([p for p in self.store.rglob("*") if p.is_file()], [])

    def test_every_way_in_is_checked(self):
        self.d.add_dir("other", content="iso,import")
        ways = (self.upload, self.resume, self.download, self.decompress, self.stream, self.copy, self.move)
        overlay, plain = self.overlay(), self.image("qcow2")
        for way in ways:
            for name in ("iso/a.img", "import/a.qcow2", "import/a.raw"):
                self.assert_refused(way, name, overlay)
            self.assert_refused(way, "import/a.ova", archive(("a.txt", b"")), "no .ovf")
        for way in ways:
            self.assertEqual(way(f"iso/{way.__name__}.img", plain), "OK")
        self.assertEqual(len(self.d.volids("st")), len(ways))

    def test_every_format_that_qemu_would_follow(self):
        extent = f'version=1\nCID=1\nparentCID=ffffffff\ncreateType="monolithicFlat"\nRW 2048 FLAT "{self.secret}" 0\n'.encode()
        run("qemu-img", "create", "-f", "vmdk", f"{self.tmp}/parent.vmdk", "1M")
        for data in (self.overlay("qcow"), self.overlay("qed"), self.image("qcow2", "-o", f"data_file={self.secret}"),
                     self.image("vmdk", "-F", "vmdk", "-b", f"{self.tmp}/parent.vmdk"), extent, b"# a\0comment\n  \r\n" + extent,
                     b"COWD" + bytes(999)):
            self.assert_refused(self.upload, "iso/a.iso", data)
        self.assert_refused(self.upload, "iso/a.iso", self.overlay()[:80], "invalid header")
        for data in (*(self.image(fmt) for fmt in ("qcow", "qed", "vmdk", "vdi")), b"", b"# text\n"):
            self.assertEqual(self.upload("iso/a.iso", data), "OK")

    @needs_root()
    def test_programs_parse_without_privileges(self):
        spies = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        spies.chmod(0o777)
        for name in ("qemu-img", "tar", "gzip"):
            (spies / name).write_text(f'#!/bin/sh\necho $(id -u; id -G; grep CapEff /proc/self/status) >>{spies}/{name}.log\n'
                                      f'exec {shutil.which(name)} "$@"\n')
            (spies / name).chmod(0o755)
        self.d.stop()
        self.start_daemon(env={**self.daemon_env, "PATH": f"{spies}:{os.environ['PATH']}"})
        self.file.write_bytes(struct.pack("<Q", MiB) + self.image("qcow2"))
        self.d.pvesm("import", "st:100/vm-100-disk-0.qcow2", "qcow2+size", str(self.file))
        self.assertEqual(os.stat(self.d.path("st:100/vm-100-disk-0.qcow2")).st_gid, 0)
        self.assertEqual(self.decompress("import/a.ova", archive(OVF)), "OK")
        for name in ("qemu-img", "tar", "gzip"):
            self.assertEqual(set((spies / f"{name}.log").read_text().splitlines()), {"65533 65533 CapEff: 0000000000000000"}, name)

    def metadata(self, name):
        return self.d.request("GET", self.d.at("st", "/import-metadata"), {"volume": f"import/{name}"})

    def test_import_metadata(self):
        openapi.watch(self.d)
        self.assertEqual(self.upload("import/a.ova", archive(("a.ovf", DESCRIPTION.encode()), ("two.raw", b"x"))), "OK")
        self.assertEqual(self.metadata("a.ova").data, {
            "type": "vm", "source": "import/a.ova", "net": {"net0": {"model": "vmxnet3"}},
            "create-args": {"name": "Web-server-1", "ostype": "l26", "cores": 2, "memory": 4096, "bios": "ovmf", "boot": "order=scsi0;sata1"},
            "disks": {"scsi0": {"volid": "st:import/a.ova/disk one.vmdk", "size": 40 << 30},
                      "sata1": {"volid": "st:import/a.ova/two.raw", "size": 4096}, "efidisk0": 1},
            "warnings": [{"type": "ova-needs-extracting"}, {"type": "efi-state-lost", "key": "bios", "value": "ovmf"}]})
        plain = self.store / "import/b.ovf"
        plain.write_text(DESCRIPTION)
        self.assertEqual(self.metadata("b.ovf").data["disks"]["sata1"]["volid"], "st:import/two.raw")
        for firmware, bios in ("EFI", "ovmf"), ("EFI64", "ovmf"), ("BIOS", None):
            machine = f'<vbox:Machine xmlns:vbox="urn:vbox"><Hardware><Firmware type="{firmware}"/></Hardware></vbox:Machine>'
            plain.write_text(DESCRIPTION.replace('"efi"', '"bios"').replace("</VirtualSystem>", machine + "</VirtualSystem>"))
            self.assertEqual(self.metadata("b.ovf").data["create-args"].get("bios"), bios)
        tpm = "<Item><r:ResourceType>1</r:ResourceType><r:ResourceSubType>vmware.vtpm</r:ResourceSubType></Item><Item>"
        odd = DESCRIPTION.replace('ovf:fileRef="f2"', "").replace('ovf:fileRef', 'ovf:parentRef="d0" ovf:fileRef')
        plain.write_text(odd.replace("<Item>", tpm, 1))
        self.assertEqual([w["key"] for w in self.metadata("b.ovf").data["warnings"]], ["tpm", "parent-disk", "empty-disk", "bios"])
        entity = DESCRIPTION.replace("?>", f'?><!DOCTYPE Envelope [<!ENTITY e SYSTEM "{self.secret}">]>').replace("Web", "&e;")
        for text, reason in ((entity, "document type"), (DESCRIPTION.replace("two.raw", "../two.raw"), "plain name"),
                             (DESCRIPTION[:-3], "well-formed"), ("<Envelope/>", "virtual machine")):
            plain.write_text(text)
            self.assertIn(reason, self.fails(self.metadata("b.ovf")))
        self.refused(self.metadata("none.ova"), 404)
        self.refused(self.metadata("a.raw"), 400, "volume")

    def test_appliances(self):
        disk, overlay = ("disk one.vmdk", self.image("vmdk") + bytes(9 * MiB)), self.overlay()
        for data, reason in ((b"x" * 2000, "not a complete tar archive"), (archive(OVF, disk)[:MiB], "not a complete tar archive"),
                             (archive(OVF, disk, ("b.raw", overlay + bytes(9 * MiB))), REFERS),
                             (gzip.compress(archive(OVF, ("b.qcow2", overlay))), REFERS),
                             (archive(OVF, ("b.raw", str(self.secret))), "is a link"),
                             (archive(OVF, ("b.raw", b"x"), ("b.raw", overlay)), "used twice"),
                             (archive(OVF, ("._b.vmdk", overlay)), REFERS),
                             (lzma.compress(archive(OVF, ("b.qcow2", overlay)), preset=0), REFERS),
                             (archive(OVF, ("../b.raw", b"x")), "is invalid")):
            self.assert_refused(self.upload, "import/a.ova", data, reason)
        attributes = b"\0\5\x16\7" + bytes(200)  # as the tar of macOS adds them
        for data in (archive(OVF, disk, ("--a.mf", b"")), gzip.compress(archive(OVF, disk), 1), lzma.compress(archive(OVF, disk), preset=0),
                     archive(("._" + OVF[0], attributes), OVF, ("._" + disk[0], attributes), disk)):
            self.assertEqual(self.upload("import/a.ova", data), "OK")


if __name__ == "__main__":
    main(namespace=True)
