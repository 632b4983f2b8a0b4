#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Makes each call of the real PVE::Storage on a built-in and on a managed directory, and compares the answers and the files."""
import json
import os
import pathlib
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
import pveplugin
from harness import DaemonTest, MiB, main, qemu_img_info

FEATURES = "snapshot", "clone", "template", "copy", "sparseinit", "rename"
VOLATILE = {"ctime", "used", "timestamp", "time", "approximate-size"}


def without_intended(function, result):
    """The differences that are meant, each with its reason."""
    if function == "volume_resize":  # ours returns 1, as the built-in types do for a running guest and on LVM
        return []
    for row in next(iter(result[0].values())) if function == "vdisk_list" else ():
        row.pop("content", None)  # Proxmox VE adds that to the rows itself
        row["parent"] = (row.get("parent") or "").removeprefix("../")  # ours is the template's volume name, as in storaged's API
    return result[:2] + result[3:4] if function == "volume_size_info" else result  # the others are its use and its time


def questions(volid):
    return [("volume_size_info", volid), ("path", volid), ("parse_volname", volid), ("vdisk_list", "ID"),
            *(("volume_has_feature", feature, volid, snapshot, running) for feature in FEATURES for snapshot in (None, "s1") for running in (0, 1))]


def story(fmt):
    """Groups of calls. The files are compared after each group."""
    disk, renamed, base = (f"ID:{name}.{fmt}" for name in ("100/vm-100-disk-0", "101/vm-101-disk-0", "101/base-101-disk-0"))
    clone, missing = base + "/102/vm-102-disk-0.qcow2", f"ID:100/vm-100-disk-9.{fmt}"
    yield [("vdisk_alloc", "ID", 100, fmt, None, 1024), ("vdisk_alloc", "ID", 100, fmt, None, 1025), ("vdisk_alloc", "ID", 100, fmt, disk[7:], 1024),
           ("vdisk_alloc", "ID", 100, fmt, f"vm-100-cloudinit.{fmt}", 4096), ("vdisk_alloc", "ID", 100, fmt, "no-extension", 1024),
           ("activate_volumes", [disk]), ("volume_resize", disk, 2 * MiB, 0), ("volume_resize", disk, MiB, 0), *questions(disk)]
    yield [("activate_volumes", [missing]), ("deactivate_volumes", [missing]), ("vdisk_free", missing), ("volume_size_info", missing),
           ("volume_snapshot", disk, "s1"), ("volume_snapshot", disk, "s2"), ("volume_rollback_is_possible", disk, "s1"),
           ("volume_snapshot_rollback", disk, "s2"), ("volume_snapshot_rollback", disk, "none"), ("volume_snapshot_info", disk), *questions(disk)]
    yield [("volume_snapshot_delete", disk, "s1"), ("volume_snapshot_delete", disk, "s2"), ("deactivate_volumes", [disk]), ("vdisk_clone", disk, 102),
           ("rename_volume", disk, 101), ("vdisk_create_base", renamed), ("vdisk_create_base", base), ("vdisk_clone", base, 102),
           ("vdisk_free", base), *questions(base), *questions(clone)]
    yield [("vdisk_free", clone), ("vdisk_free", base), ("vdisk_list", "ID")]


def plain(value):
    """Perl has no difference between 1 and "1", nor between the ways to say no."""
    if isinstance(value, dict):
        return {key: plain(v) for key, v in value.items() if key not in VOLATILE and plain(v)}
    if isinstance(value, list):
        return [plain(v) for v in value] if any(map(plain, value)) else ""
    return str(value or "")


@unittest.skipUnless(pveplugin.perl_loads("PVE::Storage"), "Proxmox VE's PVE::Storage is not installed")
class Same(DaemonTest):
    maxDiff = None

    def answers(self, storage, calls):
        outcomes = pveplugin.calls(self.root, *json.loads(json.dumps(calls).replace("ID", storage)), is_real=True)
        for call, o in zip(calls, outcomes, strict=True):
            yield "fails" if o.error else plain(json.loads(json.dumps(without_intended(call[0], o.result)).replace(storage, "ID")))

    def files(self, storage):
        top = pathlib.Path(self.tmp, storage, "images")
        found = {}
        for path in top.rglob("*"):
            info = qemu_img_info(str(path)) if path.is_file() else {}
            found[str(path.relative_to(top))] = (bool(path.stat().st_mode & 0o200), [s["name"] for s in info.get("snapshots", ())],
                                                 *map(info.get, ("format", "virtual-size", "backing-filename", "cluster-size")))
        return found

    def compare(self, fmt, **options):
        os.makedirs("/run/lock", exist_ok=True)  # the test has a /run of its own
        for storage in "builtin", "managed":
            os.mkdir(f"{self.tmp}/{storage}")
            self.d.add_dir(storage, f"{self.tmp}/{storage}", content="images", **options)
        pveplugin.manage(self.root + "/etc/pve", "managed")
        differences = []
        for calls in story(fmt):
            for call, theirs, ours in zip(calls, self.answers("builtin", calls), self.answers("managed", calls), strict=True):
                if theirs != ours:
                    differences.append(f"{call}: {theirs!r}, but {ours!r}")
            if self.files("builtin") != self.files("managed"):
                differences.append(f"{self.files('builtin')} \n  but {self.files('managed')}")
        self.assertEqual(differences, [])

    def test_raw(self):
        self.compare("raw")

    def test_qcow2(self):
        self.compare("qcow2")

    def test_chains(self):
        self.compare("qcow2", **{"snapshot-as-volume-chain": 1})


if __name__ == "__main__":
    main(namespace=True)
