#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Makes each call of the real PVE::Storage on a built-in and on a managed storage, and compares the answers and what is left."""
import json
import os
import pathlib
import re
import unittest

from tests.lib.base.harness import IS_ROOT, DaemonTest, MiB, main, qemu_img_info, run
from tests.lib.proxmox import pveplugin

FEATURES = "snapshot", "clone", "template", "copy", "sparseinit", "rename"
VOLATILE = {"ctime", "used", "timestamp", "time", "approximate-size"}


def without_intended(function, result):
    """The differences that are meant, each with its reason."""
    if function == "volume_resize":  # ours returns 1, as the built-in types do for a running guest and on LVM
        return []
    rows = next(iter(result[0].values())) if function == "vdisk_list" else []
    rows.sort(key=lambda row: row["volid"])  # theirs are in no order on LVM
    for row in rows:
        row.pop("content", None)  # Proxmox VE adds that to the rows itself
        row["parent"] = (row.get("parent") or "").removeprefix("../")  # ours is the template's volume name, as in storaged's API
    return result[:2] + result[3:4] if function == "volume_size_info" else result  # the others are its use and its time


def questions(volid):
    return [("volume_size_info", volid), ("path", volid), ("parse_volname", volid), ("vdisk_list", "ID"),
            *(("volume_has_feature", feature, volid, snapshot, running) for feature in FEATURES for snapshot in (None, "s1") for running in (0, 1))]


def story(fmt, volid):
    """Groups of calls. What is left is compared after each group."""
    disk, renamed, base, missing = map(volid, ("vm-100-disk-0", "vm-101-disk-0", "base-101-disk-0", "vm-100-disk-9"))
    taken, cloudinit = (re.sub(".*[:/]", "", v) for v in (disk, volid("vm-100-cloudinit")))
    yield [("vdisk_alloc", "ID", 100, fmt, None, 4096), ("vdisk_alloc", "ID", 100, fmt, None, 1025), ("vdisk_alloc", "ID", 100, fmt, taken, 1024),
           ("vdisk_alloc", "ID", 100, fmt, cloudinit, 4096), ("vdisk_alloc", "ID", 100, fmt, "no-extension", 1024),
           ("activate_volumes", [disk]), ("volume_resize", disk, 9 * MiB, 0), ("volume_resize", disk, MiB, 0), *questions(disk)]
    yield [("activate_volumes", [missing]), ("deactivate_volumes", [missing]), ("vdisk_free", missing), ("volume_size_info", missing),
           ("volume_snapshot", disk, "s1"), ("volume_snapshot", disk, "s2"), ("volume_rollback_is_possible", disk, "s1"),
           ("volume_snapshot_rollback", disk, "s2"), ("volume_snapshot_rollback", disk, "none"), ("volume_snapshot_info", disk), *questions(disk)]
    # Ours releases a chain after a merge. Theirs leaves it active, and can't tell the size of an inactive image on LVM.
    yield [("volume_snapshot_delete", disk, "s1"), ("volume_snapshot_delete", disk, "s2"), ("activate_volumes", [disk]),
           ("vdisk_clone", disk, 102), ("rename_volume", disk, 101), *questions(renamed), ("deactivate_volumes", [renamed])]
    if "/" not in disk:  # the built-in type for LVM has no templates
        yield [("vdisk_free", renamed), ("vdisk_list", "ID")]
        return
    clone = base + "/102/vm-102-disk-0.qcow2"
    yield [("vdisk_create_base", renamed), ("vdisk_create_base", base), ("vdisk_clone", base, 102), ("vdisk_free", base),
           *questions(base), *questions(clone)]
    yield [("vdisk_free", clone), ("vdisk_free", base), ("vdisk_list", "ID")]


def plain(value):
    """Perl has no difference between 1 and "1", nor between the ways to say no."""
    if isinstance(value, dict):
        return {key: plain(v) for key, v in value.items() if key not in VOLATILE and plain(v)}
    if isinstance(value, list):
        return [plain(v) for v in value] if any(map(plain, value)) else ""
    return str(value or "")


needs_library = unittest.skipUnless(pveplugin.perl_loads("PVE::Storage"), "Proxmox VE's PVE::Storage is not installed")


@needs_library
class Same:
    """Mixed into a DaemonTest that has add(), volid() and left()."""

    def answers(self, storage, calls):
        outcomes = pveplugin.calls(self.root, *json.loads(json.dumps(calls).replace("ID", storage)), is_real=True)
        for call, o in zip(calls, outcomes, strict=True):
            yield "fails" if o.error else plain(json.loads(json.dumps(without_intended(call[0], o.result)).replace(storage, "ID")))

    def compare(self, fmt, **options):
        for storage in "builtin", "managed":
            self.add(storage, content="images", **options)
        pveplugin.manage(self.root + "/etc/pve", "managed")
        differences = []
        for calls in story(fmt, lambda name: self.volid(name, fmt)):
            for call, theirs, ours in zip(calls, self.answers("builtin", calls), self.answers("managed", calls), strict=True):
                if theirs != ours:
                    differences.append(f"{call}: {theirs!r}, but {ours!r}")
            theirs, ours = self.left("builtin"), self.left("managed")
            differences += [f"{name} after {calls[0]}: {theirs.get(name)}, but {ours.get(name)}"
                            for name in theirs | ours if theirs.get(name) != ours.get(name)]
        self.assertEqual(differences, [])

    def test_raw(self):
        self.compare("raw")

    def test_chains(self):
        self.compare("qcow2", **{"snapshot-as-volume-chain": 1})


class Directory(Same, DaemonTest):
    def add(self, storage, **options):
        self.d.add_dir(storage, f"{self.tmp}/{storage}", **options)

    def volid(self, name, fmt):
        return f"ID:{name.split('-')[1]}/{name}.{fmt}"

    def left(self, storage):
        top = pathlib.Path(self.tmp, storage, "images")
        found = {}
        for path in top.rglob("*"):
            info = qemu_img_info(str(path)) if path.is_file() else {}
            found[str(path.relative_to(top))] = (bool(path.stat().st_mode & 0o200), [s["name"] for s in info.get("snapshots", ())],
                                                 *map(info.get, ("format", "virtual-size", "backing-filename", "cluster-size")))
        return found

    def test_qcow2(self):
        self.compare("qcow2")


@needs_library
@unittest.skipUnless(IS_ROOT and os.path.exists("/sys/class/misc/device-mapper"), "needs root and device-mapper")
class Lvm(Same, DaemonTest):
    def group(self, storage):
        return f"{os.path.basename(self.tmp)}-{storage}"

    def add(self, storage, **options):
        run("truncate", "--size", "256M", f"{self.tmp}/{storage}")
        device = run("losetup", "--find", "--show", f"{self.tmp}/{storage}").out.strip()
        self.addCleanup(run, "losetup", "--detach", device)
        run("vgcreate", self.group(storage), device)
        self.addCleanup(run, "vgremove", "--force", self.group(storage))
        self.d.post("/storage", type="lvm", storage=storage, vgname=self.group(storage), **options)

    def volid(self, name, fmt):
        return f"ID:{name}" + ".qcow2" * (fmt == "qcow2")

    def answers(self, storage, calls):
        for call, answer in zip(calls, super().answers(storage, calls), strict=True):
            if call[0] != "volume_size_info":
                yield answer
            elif answer in ("", "fails"):  # theirs fails for a missing raw volume, ours for any
                yield "missing"
            else:  # ours names no snapshot as the parent, which Proxmox VE reads only of files
                yield answer[:2]

    def left(self, storage):
        """Without our own tags, and without the cluster size: ours gives all images that of their overlays."""
        report = run("lvs", "--reportformat", "json", "-o", "name,size,active,permissions,autoactivation,tags", self.group(storage)).json
        found = {}
        for row in report["report"][0]["lv"]:
            name = row.pop("lv_name")
            path = f"/dev/{self.group(storage)}/{name}"
            info = qemu_img_info(path) if os.path.exists(path) else {}
            row["lv_tags"] = re.sub(",storaged-[^,]*", "", row["lv_tags"])
            found[name] = (*row.values(), *map(info.get, ("format", "virtual-size", "backing-filename")))
        return found

    def test_the_builtin_type_can_use_an_inflated_disk(self):
        self.add("left", content="images", thin=1, **{"thin-step": 8})
        disk, device = "left:vm-100-disk-0.qcow2", f"/dev/{self.group('left')}/vm-100-disk-0.qcow2"
        self.d.pvesm("alloc", "left", "100", "", "32M")
        for i, snapshot in enumerate(("s1", "s2")):
            self.d.pvesm("activate", disk)
            run("qemu-io", "-c", f"write -P {i + 1} {i}M 1M", device)
            self.d.pvesm("deactivate", disk)
            self.d.pvesm("snapshot", "add", disk, snapshot)
        self.d.pvesm("set", "left", "--snapshot-as-volume-chain", "1", "--delete", "thin,thin-step")
        self.d.pvesm("inflate", "left")
        self.d.stop()

        def must(*calls):
            outcomes = pveplugin.calls(self.root, *calls, is_real=True)
            self.assertEqual([o.error for o in outcomes if o.error], [])
            return outcomes[-1].result

        self.assertEqual([row["volid"] for row in must(("vdisk_list", "left"))[0]["left"]], [disk])
        must(("activate_volumes", [disk]))
        run("qemu-io", "-c", "write -P 3 2M 30M", device)  # the merges have to carry more than a thin layer would hold
        must(("volume_snapshot", disk, "s3"), ("volume_snapshot_rollback", disk, "s3"),
             *(("volume_snapshot_delete", disk, snapshot) for snapshot in ("s2", "s1", "s3")),
             ("activate_volumes", [disk]), ("volume_resize", disk, 64 * MiB, 0))
        run("qemu-io", "-c", "read -P 1 0 1M", "-c", "read -P 2 1M 1M", "-c", "read -P 3 2M 30M", "-c", "write 32M 32M", device)


if __name__ == "__main__":
    main()  # with the machine's /run, or LVM would not wait for udev
