#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""The export hooks prove a fence only if the server's entries explain the node's access, and leave it no other way in.

The kernel's server can't run here, so exportfs is a script that writes its table. lab_fence.py has the real one.
"""
import ast
import itertools
import json
import os
import tempfile
import unittest
from pathlib import Path

from tests.lib.base.harness import REPO, main, needs_program, run

KNFSD = """set -e; cd "$1"; shift
cp /etc/ld.so.cache etc; mount --bind etc /etc; mount -t tmpfs none /var/lib; mkdir /var/lib/nfs
for d in /srv /srv/tank /srv/tank/vm; do mkdir -p $d; mount -t tmpfs none $d; done; mkdir /srv/tank/dir
mkdir /srv/tank/vm/images; ln -s ../pool/7 /srv/tank/vm/images/7
mkdir /srv/tank/vm/images/8; ln -s ../../ssd/8.raw /srv/tank/vm/images/8/vm-8-disk-0.raw
mkdir /srv/tank/vm/nvme; touch /srv/tank/vm/nvme/8.raw; ln -s /mnt/pve/nas/nvme/8.raw /srv/tank/vm/images/8/vm-8-disk-1.raw
for d in images/9 homes; do mkdir /srv/tank/vm/$d; mount -t tmpfs none /srv/tank/vm/$d; done
for d in vm vm/images/9; do b=/srv/bound-${d##*/}; mkdir $b; ! grep -q $b /etc/exports || mount --bind /srv/tank/$d $b; done
if grep -q '^# hung' /etc/exports; then
    mkdir /srv/hung; exec 9<> /dev/fuse; mount -cin -t fuse -o fd=9,rootmode=40000,user_id=0,group_id=0 none /srv/hung
    set -- timeout -s KILL 20 "$@"
fi
PATH=$PWD:$PATH; exportfs -r
state() { ls -R /etc; cat /etc/exports /var/lib/nfs/etab; }
before=$(state); "$@" probe-export n3 10.0.0.3,10.9.9.3 "$EXPORT" nas $FOLDERS 2> probe.err && touch probe.ok
[ "$(state)" = "$before" ] || echo the dry run has changed something > probe.err
"$@" fence-export n3 10.0.0.3,10.9.9.3 "$EXPORT"; "$@" check-export n3 10.0.0.3,10.9.9.3 "$EXPORT" nas $FOLDERS
cat /etc/exports.d/*
"""
EXPORTFS = r"""#!/bin/sh
for f in /etc/exports /etc/exports.d/*.exports; do
    [ ! -e "$f" ] || grep -v '^#' "$f" | while read -r path clients; do set -f; for c in $clients; do echo "$path $c"; done; done
done > /var/lib/nfs/etab
"""


class Hooks(unittest.TestCase):
    def setUp(self):
        self.tmp = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def knfsd(self, exports, export, folders=""):
        top = Path(tempfile.mkdtemp(dir=self.tmp))
        (top / "etc").mkdir()
        (top / "etc/exports").write_text(exports + "\n")
        (top / "exportfs").write_text(EXPORTFS)
        (top / "exportfs").chmod(0o755)
        r = run("env", f"EXPORT={export}", f"FOLDERS={folders}", "unshare", "-m", "sh", "-c", KNFSD, "sh", str(top),
                f"{REPO}/dist/storaged-export-knfsd", check=False)
        self.assertEqual(((top / "probe.ok").exists(), (top / "probe.err").read_text().strip()), (r.rc == 0, r.err.strip()),
                         "the dry run predicts the fence")
        return r.rc == 0, r.out + r.err

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_knfsd(self):
        parent, entry = "/srv/tank 10.0.0.0/24(rw,crossmnt,fsid=0)\n", "/srv/tank/vm 10.0.0.3(ro,ro,crossmnt)\n"
        for exports, is_fenced, text in (
                (parent + "/srv/tank/vm 10.0.0.99(ro)", True, entry),
                (parent + "/srv/tank/vm @backup(ro)", True, entry),
                ("/srv 10.0.0.3(rw,crossmnt)\n/srv/tank/vm 10.0.0.99(ro)", True, entry),
                ("/srv/tank/vm 10.0.0.0/24(rw,fsid=7)", True, "/srv/tank/vm 10.0.0.3(ro,ro,fsid=7)\n"),
                ("/srv/tank/vm *.example.com(ro)", True, "no write access"),
                ("/srv/tank/vm 192.168.0.1(rw)", False, "no entry of /srv/tank/vm is for 10.0.0.3"),
                ("/srv/tank/vm 192.168.0.1(rw) @backup(ro)", False, "no entry of"),
                ("/srv/tank 10.0.0.0/24(rw)\n/srv/tank/vm 10.0.0.99(ro)", False, "no entry of"),
                ("/srv/tank/vm/images *(rw)\n/srv/tank/vm *(rw,crossmnt)", False, "as client * of /srv/tank/vm/images"),
                ("/srv/tank/vm/private/100 *(rw)\n/srv/tank/vm *(rw)", False, "as client * of /srv/tank/vm/private/100"),
                ("/srv/tank/vm/pool *(rw)\n/srv/tank/vm *(rw)", False, "as client * of /srv/tank/vm/pool"),
                ("/srv/tank/vm/ssd *(rw)\n/srv/tank/vm *(rw)", False, "as client * of /srv/tank/vm/ssd"),
                ("/srv/tank/vm/nvme *(rw)\n/srv/tank/vm *(rw)", False, "as client * of /srv/tank/vm/nvme"),
                (parent + "/srv/tank/vm *(rw)", False, "to /srv/tank/vm/images/9 as client 10.0.0.0/24 of /srv/tank\n"),
                (parent + "/srv/tank/vm *(rw,crossmnt)", True, "no write access"),
                (parent + "/srv/tank/vm/images/9 *(ro)\n/srv/tank/vm *(rw)", True, "no write access"),
                ("/srv/tank/vm 10.0.0.3(rw) 10.0.0.0/24(rw,crossmnt)", False, "to /srv/tank/vm/images/9 as client 10.0.0.0/24"),
                ("/srv/tank/vm/images *(ro)\n/srv/tank/vm/homes *(rw)\n/srv/tank/vm *(rw)", True, "no write access"),
                ("/srv/tank/vm 10.0.0.3(rw)\n/srv/bound-vm *(rw)", False, "as client 10.0.0.3 of /srv/tank/vm\n"),
                ("/srv/tank 10.0.0.3(rw,crossmnt)\n/srv/bound-vm *(rw)", False, "as client 10.0.0.3 of /srv/tank\n"),
                ("/srv/bound-9 10.0.0.3(rw)\n/srv/tank/vm *(rw,crossmnt)", False, "as client 10.0.0.3 of /srv/bound-9\n"),
                ("/srv/bound-9 *(rw)\n/srv/tank/vm/images/9 *(ro)\n/srv/tank/vm *(rw)", False, "as client * of /srv/bound-9\n"),
                ("/srv/tank/vm 10.0.0.3(rw,fsid=7)\n/srv/bound-vm *(rw)", False, "as client 10.0.0.3 of /srv/tank/vm\n"),
                ("/srv/tank/vm 10.0.0.3(rw)\n/srv/bound-vm 10.0.0.0/24(rw,fsid=7)", True, "no write access"),
                ("/srv/tank/vm 10.0.0.0/24(rw)\n/srv/bound-vm 10.0.0.0/24(rw)", True, "no write access"),
                ("# hung: a mount whose server never answers\n/srv *(ro,fsid=0)\n/srv/tank/vm *(rw)", True, "no write access"),
                ("/srv *(rw,crossmnt)\n/srv/tank/dir 10.0.0.0/24(rw)", False, "as client * of /srv")):
            with self.subTest(exports):
                result = self.knfsd(exports, exports.splitlines()[-1].split()[0])
                self.assertEqual(result[0], is_fenced, result[1])
                self.assertIn(text, result[1])
        for child in ("-a", "-a/vms", "-a/vms/100"):
            result = self.knfsd(f"/srv/tank/vm/{child} *(rw)\n/srv/tank/vm *(rw)", "/srv/tank/vm", "./-a/vms ./private")
            self.assertIn(f"as client * of /srv/tank/vm/{child}\n", result[1])

    def test_they_load_in_python_3_9(self):
        for path in Path(REPO, "dist").glob("storaged-export-*"):
            text = path.read_text()
            nodes = ast.walk(ast.parse(text, feature_version=(3, 9)))
            types = [ast.unparse(t) for node in nodes for key in ("annotation", "returns") if (t := getattr(node, key, None))]
            if "from __future__ import annotations" not in text:
                self.assertEqual([t for t in types if "|" in t], [], path.name)

    @needs_program("ganesha.nfsd")
    def test_ganesha(self):
        server = [os.path.join(REPO, "tests/lib/storage/nfs-server")]
        self.addCleanup(run, *server, "stop", "--dir", str(self.tmp))
        path = json.loads(run(*server, "start", "--dir", str(self.tmp), "--clients", "10.0.0.0/24").out)["exports"]["/x"]
        conf = self.tmp / "ganesha.conf"
        before, numbers = conf.read_text(), itertools.count(9)

        def hook(verb, address, export="/x"):
            return run(f"{REPO}/dist/storaged-export-ganesha", "--pid-file", f"{self.tmp}/ganesha.pid", verb, "n3", address, export, check=False)

        def export(directory, access=""):
            number = next(numbers)  # a reload can't change the path of an export
            return f"EXPORT {{ Export_Id = {number}; Path = {directory}; Pseudo = /e{number}; {access} FSAL {{ Name = VFS; }} }}\n"

        self.assertEqual((hook("probe-export", "10.1.0.3,10.0.0.3").rc, conf.read_text()), (0, before))
        self.assertIn("has no export /none", hook("probe-export", "10.0.0.3", "/none").err)
        for verb in ("probe-export", "fence-export", "check-export"):
            self.assertIn("admits none of 10.1.0.3", hook(verb, "10.1.0.3").err)
        for verb in ("fence-export", "fence-export", "check-export"):
            self.assertEqual(hook(verb, "10.1.0.3,10.0.0.3").rc, 0)
        fenced = conf.read_text()
        for name in ("images/100", "pool", "ssd", "nvme/101", "homes"):
            Path(path, name).mkdir(parents=True)
        Path(path, "images/7").symlink_to("../pool/7")
        Path(path, "images/100/vm-100-disk-0.raw").symlink_to("../../ssd/100.raw")
        Path(path, "images/101").symlink_to("/mnt/pve/nas/nvme/101")
        for other, access, is_open in ((path, "", True), (os.path.dirname(path), "", True), (path, "Access_Type = RO;", False),
                                       (path + "/images/100", "", True), (path + "/pool", "", True), (path + "/homes", "", False),
                                       (path + "/ssd", "", True), (path + "/nvme", "", True),
                                       (path, "Access_Type = None; CLIENT { Clients = 10.5.0.1, @all; Access_Type = RW; }", True)):
            conf.write_text(before + export(other, access))
            self.assertEqual(hook("probe-export", "10.1.0.3,10.0.0.3").rc != 0, is_open, (other, access))
            conf.write_text(fenced + export(other, access))
            self.assertEqual("through the export of" in hook("check-export", "10.1.0.3,10.0.0.3").err, is_open, (other, access))
        conf.write_text(before + export(path))
        second = conf.read_text().rpartition("Pseudo = ")[2].partition(";")[0]
        self.assertEqual([hook("fence-export", "10.0.0.3", name).rc for name in ("/x", second, "/x")], [1, 0, 0])
        conf.write_text(fenced)
        self.assertEqual((hook("unfence-export", "10.1.0.3,10.0.0.3").rc, conf.read_text()), (0, before))


if __name__ == "__main__":
    main(namespace=True)
