#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The plugin below Proxmox VE's own PVE::Storage, where that is installed. Run it for each release of Proxmox VE.

The storages and daemons are the test's own; the node's storage.cfg is not touched.
"""
import filecmp
import glob
import unittest

from tests.lib.base.harness import REPO, DaemonTest, MiB, main, needs_program, run
from tests.lib.cluster.cluster import cluster_is_possible
from tests.lib.proxmox import pveplugin, pvereplay

IS_INSTALLED = pveplugin.perl_loads("PVE::Storage")
needs_pve = unittest.skipUnless(IS_INSTALLED, "Proxmox VE's PVE::Storage is not installed")


def perl(code, **more):
    return run("perl", "-T", "-MPVE::Storage", "-e", code, **more)


@needs_pve
class Loading(DaemonTest):
    def test_the_installed_plugin_is_this_one(self):
        for name in glob.glob("**/*.pm", root_dir=REPO + "/pve", recursive=True):
            self.assertTrue(filecmp.cmp(f"{REPO}/pve/{name}", f"/usr/share/perl5/PVE/Storage/Custom/{name}"), "make install-pve")

    def test_it_loads_without_a_warning_and_is_in_place(self):
        self.assertEqual(perl("").err, "")
        found = run(REPO + "/pve/pve-check").json
        self.assertEqual((found["plugin"], set(found["types"].values())), (self.d.get("/version")["version"], {1}))
        self.assertEqual(found["problems"] + found["limits"], [])

    def test_multipath_and_auto_repair_survive_a_rewrite(self):
        text = "multipath: san\n\tcontent images\n\nrbd: pool\n\tauto-repair 0\n\tpool kube\n\nlvm: ibm\n\tvgname ibm\n\tbase san:36005076\n"
        text += "\nzfs: nas\n\tblocksize 16k\n\tiscsiprovider LIO\n\tpool tank\n\tportal a\n\ttarget iqn.x\n\tportals b,c\n"
        r = perl("local $/; my $p = 'PVE::Storage::Plugin'; print $p->write_config('f', $p->parse_config('f', <STDIN>))", stdin=text.encode())
        self.assertEqual(r.err, "")
        self.assertLessEqual(set(text.splitlines()), set(r.out.splitlines()))

    def test_glusterfs_survives_a_rewrite_and_is_shared(self):
        text = "glusterfs: old\n\tpath /mnt/pve/old\n\tvolume vm\n\tcontent iso\n\tserver a\n\tserver2 b\n\ttransport tcp\n"
        r = perl("local $/; my $p = 'PVE::Storage::Plugin'; my $c = $p->parse_config('f', <STDIN>);"
                 "$c->{ids}{old}{shared} or die; print $p->write_config('f', $c)", stdin=text.encode())
        self.assertEqual(r.err, "")
        self.assertLessEqual(set(text.splitlines()), set(r.out.splitlines()))

    def test_a_thin_storage_survives_a_rewrite_and_has_qcow2(self):
        text = "lvm: ibm\n\tvgname ibm\n\tthin 1\n\tthin-overcommit 200\n\tthin-step 16\n"
        r = perl("local $/; my $p = 'PVE::Storage::Plugin'; my $c = $p->parse_config('f', <STDIN>);"
                 "print $p->write_config('f', $c), scalar PVE::Storage::storage_default_format($c, 'ibm')", stdin=text.encode())
        self.assertLessEqual(set(text.splitlines()), set(r.out.splitlines()))
        self.assertEqual(r.out.splitlines()[-1], "qcow2" if run(REPO + "/pve/pve-check").json["api"] >= 12 else "raw")

    def test_status_and_lists_equal_the_built_in_types(self):
        self.d.add_dir("st", content="images")
        self.d.settled("st", "active")
        base = self.d.post(self.d.at("st", "/template"), volume=self.d.alloc("st", 900, format="qcow2"), sync=1)
        self.d.post(self.d.at("st", "/clone"), volume=base, vmid=901, sync=1)
        self.d.alloc("st")

        def look():
            rows = pveplugin.must(self.root, "vdisk_list", "st", is_real=True)["st"]
            info = pveplugin.calls(self.root, ("storage_info",), is_real=True)[0].result[0]["st"]
            return [[str(row[key]) for key in ("volid", "vmid", "format", "size")] for row in rows], info["total"], info["active"]

        theirs = look()
        pveplugin.manage(self.root + "/etc/pve", "st")
        self.assertEqual(look(), theirs)

    def test_functions_that_take_the_lock_reach_storaged(self):
        self.d.add_dir("st", content="images", shared=1)
        pveplugin.manage(self.root + "/etc/pve", "st")
        disk, base = "st:101/vm-101-disk-0.qcow2", "st:101/base-101-disk-0.qcow2"
        steps = (("vdisk_alloc", "st", 100, "qcow2", None, 1024), ("rename_volume", disk.replace("101", "100"), 101),
                 ("activate_volumes", [disk]), ("volume_resize", disk, 2 * MiB, 0), ("volume_snapshot", disk, "s1"),
                 ("volume_snapshot_rollback", disk, "s1"), ("volume_snapshot_delete", disk, "s1"), ("deactivate_volumes", [disk]),
                 ("vdisk_create_base", disk), ("vdisk_clone", base, 102), ("vdisk_clone", base, 103),
                 ("vdisk_free", base + "/102/vm-102-disk-0.qcow2"))
        for step, outcome in zip(steps, pveplugin.calls(self.root, *steps, is_real=True), strict=True):
            pveplugin.result_of(outcome, step)
        self.assertEqual({row["volid"]: row["size"] for row in self.d.content("st")}, {base: 2 * MiB, base + "/103/vm-103-disk-0.qcow2": 2 * MiB})


@needs_pve
@needs_program("qemu-system-x86_64")
@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class Recorded(pvereplay.Replay):
    IS_REAL = True
    HAS_CHAINS = IS_INSTALLED and int(perl("print PVE::Storage::APIVER").out) >= 12

    def test_the_recorded_calls(self):
        for name in pvereplay.CHAPTERS:
            if name != "chains" or self.HAS_CHAINS:
                self.play(name)


if __name__ == "__main__":
    main(namespace=True)
