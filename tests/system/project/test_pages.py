#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""docs/reference/codes.md lists every code of `pvesm doctor`, `health` and `ceph health`; the commands of operate.md and develop.md work."""
import glob
import os
import re
import shutil
import sys
import unittest

from tests.lib.base.harness import REPO, main, run, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.guests.qemuguest import QemuGuest, write_conf

PAGE = "docs/reference/codes.md"
# A code is a string in capitals, and all such strings in the daemon's core and the plugins are codes, except these.
NOT_CODES = set("""DELETE GET HEALTH_WARN KDMV KMGT LABEL LABELONE MOUNT NFS PATH_ PATH_FAILED PATH_REINSTATED POST PTTYPE PUT RUNNING STREAM TYPE
                   NFS3ERR_JUKEBOX NFS4ERR_DELAY UNMAP WRITE
                   AUTH_FAILED CHAP CHAP_ LIO LOGGED_IN NT_STATUS_ ONLINE QEMU SMB USAGE UUID LVM ZFS MINOR_VERS_MISMATCH NO_LOCKSPACES
                   NVRAM TPM GUEST NODE VOLUME WWID ID_SERIAL AVERAGE MAX STORAGED_MOVE THIN_PROVISIONING_SOFT_THRESHOLD_REACHED
                   READ VISIBLE ACTIVATION_SKIP NOAUTOACTIVATE SBMAGIC SBMAGIC_OFFSET PTMAGIC PTMAGIC_OFFSET""".split())
TOKEN = re.compile(r"""/\*.*?\*/ | //[^\n]* | '(?:\\.|[^'\\])*' | "((?:\\.|[^"\\])*)" """, re.S | re.X)


def read(path):
    with open(os.path.join(REPO, path), encoding="utf-8") as f:
        return f.read()


def codes_in_code():
    """{code: files}"""
    found = {}
    for tree in ("storaged/core", "storaged/modules", "plugins"):
        for path in sorted(glob.glob(f"{tree}/**/*.[ch]", root_dir=REPO, recursive=True)):
            for text in TOKEN.findall(read(path)):
                if re.fullmatch(r"[A-Z][A-Z0-9_]{2,}", text) and not text.startswith("CAP_") and text not in NOT_CODES:
                    found.setdefault(text, []).append(path)
    return found


def codes_in_page():
    """{code: its cells}; codes that say that all is well have none."""
    tables, _, well = read(PAGE).partition("## Alarms")[0].partition("## All is well")
    found = {code: None for code in re.findall(r"`([A-Z][A-Z_]+)`", well)}
    for line in re.findall(r"^\| (`.*) \|$", tables, re.M):
        first, *cells = re.split(r" (?<!\\)\| ", line)
        found.update({code: cells for code in re.findall(r"`([A-Z0-9_]+)`", first)})
    return found


class Codes(unittest.TestCase):
    def test_every_code_is_in_the_page(self):
        page = codes_in_page()
        missing = [f"{code} ({', '.join(files)})" for code, files in codes_in_code().items() if code not in page]
        self.assertEqual(missing, [], f"{PAGE} needs a row for each; if it is not a code, add it to NOT_CODES here")

    def test_every_code_of_the_page_exists(self):
        self.assertEqual(sorted(set(codes_in_page()) - set(codes_in_code())), [], f"{PAGE} has codes that nothing prints any more")

    def test_every_row_is_complete(self):
        rows = {code: cells for code, cells in codes_in_page().items() if cells is not None}
        self.assertGreater(len(rows), 60)
        self.assertEqual([code for code, cells in rows.items() if len(cells) != 3 or not all(c.strip() for c in cells)], [],
                         "each has a meaning, a first command and a risk")


class Example(unittest.TestCase):
    def test_example_of_a_test_passes(self):
        text = re.search(r"^```python\n(.*?)^```", read("docs/dev/develop.md"), re.M | re.S).group(1)
        self.assertIn("1 passed, 0 failed", run(sys.executable, "-c", text, cwd=f"{REPO}/tests/system/volume").out)


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class Backup(ClusterfsTest):
    n_nodes = 2

    def as_printed(self, pattern, node):
        """Runs the command of the page that matches, on this node."""
        line = re.search(rf"^storagectl (config {pattern}.*)$", read("docs/howto/operate.md"), re.M).group(1).partition("#")[0]
        node.d.pvesm(*line.replace("/root/", self.tmp + "/").replace("$(date +%F)", "2026-12-20").split())

    def lose_all_databases(self):
        for n in self.nodes:
            n.d.stop()
            n.stop_fs()
            shutil.rmtree(os.path.join(n.root, "var/lib/clusterfs"))
        for n in self.nodes:
            n.start_fs()
        wait_until(self.nodes[0].is_writable, "clusterfs is quorate", 60)
        self.assertFalse(os.path.exists(os.path.join(self.nodes[1].pve, "storage.cfg")))
        for n in self.nodes:
            n.start()

    # Guarantee: no-lost-write
    def test_restore_with_running_guests(self):
        n1, n2 = self.start_all()
        file, folder = self.tmp + "/backup.tar.gz", f"nodes/{n1.name}/qemu-server"
        for storage in ("pool", "other"):
            n1.d.add_dir(storage, os.path.join(self.tmp, storage), shared=1)
        os.makedirs(f"{n1.pve}/{folder}", exist_ok=True)
        disks = {vmid: n1.d.alloc("pool", vmid) for vmid in (100, 101, 102, 103)}
        for vmid, disk in disks.items():
            with open(f"{n1.pve}/{folder}/{vmid}.conf", "w", encoding="utf-8") as f:
                f.write(f"virtio0: {disk}\n")
        n1.d.pvesm("config", "backup", file)
        # 100 is as it was, 101 has migrated, the disk of 102 has moved, and 103 is stopped.
        guests = [QemuGuest(self, node.d, vmid, [n1.d.path(disk)], more=["-S"])
                  for node, vmid, disk in ((n1, 100, disks[100]), (n2, 101, disks[101]), (n1, 102, n1.d.alloc("other", 102)))]
        self.lose_all_databases()
        wait_until(lambda: n1.d.get("/cluster/work") == [] == n2.d.get("/cluster/work"), "the nodes answer each other", 60)
        for args in (["--dry-run"], []):
            rows = n2.d.pvesm("config", "restore", file, *args, "--output-format", "json").json["files"]
            self.assertEqual([row.get("reason", "").split(": ")[0] for row in rows if row["path"].startswith(folder)],
                             ["", f"it runs on node '{n2.name}' now", f"it runs, but not with volume '{disks[102]}'", ""])
        self.assertEqual(sorted(os.listdir(f"{n1.pve}/{folder}")), ["100.conf", "103.conf"])
        self.assertEqual([guest.state() for guest in guests], ["prelaunch"] * 3)
        os.unlink(f"{n1.pve}/{folder}/103.conf")
        n2.d.stop()
        self.assertIn("may be running elsewhere", n1.d.pvesm("config", "restore", file).out)
        self.assertEqual(os.listdir(f"{n1.pve}/{folder}"), ["100.conf"])
        n1.d.pvesm("config", "restore", file, "--only", f"{folder}/")
        self.assertIn("103.conf", os.listdir(f"{n1.pve}/{folder}"))

    # Guarantee: no-lost-write
    def test_restore_of_local_disks_and_running_guests(self):
        n1, n2 = self.start_all()
        file = self.tmp + "/backup.tar.gz"
        for storage in ("old", "new"):
            n1.d.add_dir(storage, os.path.join(self.tmp, storage))
        with open(n1.pve + "/storage.cfg", "a", encoding="utf-8") as f:
            f.write("\ndrbd: far\n\tresourcegroup tank\n")
        wait_until(lambda: "far" in [s["storage"] for s in n2.d.get("/storage")], "the other node has the storages")
        moved, live, grown = n2.d.alloc("old", 100), n1.d.alloc("old", 101), n1.d.alloc("old", 103)
        confs = [write_conf(n.pve, vmid, f"virtio0: {disk}\n", n.name)
                 for n, vmid, disk in ((n1, 101, live), (n1, 102, "far:vm-102-disk-0"), (n1, 103, grown), (n2, 100, moved))]
        n2.d.pvesm("config", "backup", file)
        n2.d.pvesm("move", moved, "new")
        run("truncate", "-s", "1M", self.tmp + "/zvol")
        QemuGuest(self, n1.d, 101, [n1.d.path(live)], more=["-S"])
        QemuGuest(self, n1.d, 102, [self.tmp + "/zvol"], more=["-S"])
        QemuGuest(self, n1.d, 103, [n1.d.path(grown), n1.d.path(n1.d.alloc("new", 103))], more=["-S"])
        for conf in confs:
            os.unlink(conf.replace(n2.pve, n1.pve))

        def left_out(*args):
            rows = n1.d.pvesm("config", "restore", file, "--dry-run", *args, "--output-format", "json").json["files"]
            return {os.path.basename(row["path"]): row["reason"] for row in rows if "qemu-server" in row["path"] and "reason" in row}

        self.assertRegex(left_out().get("100.conf", ""), "has moved", "only its own node has the mark")
        self.assertRegex(left_out()["102.conf"], "can't tell .* --only nodes")
        self.assertEqual(list(left_out("--only", "nodes")), ["103.conf", "100.conf"])
        self.assertRegex(left_out()["103.conf"], "runs with volume 'new:.* lacks")
        os.unlink(n1.pve + "/storage.cfg")
        n2.d.stop()
        self.assertNotIn("101.conf", left_out("--only", "nodes"), "what the other nodes say still counts")

    def test_restore_after_all_databases_are_lost(self):
        n1, n2 = self.start_all()
        n1.d.add_dir("pool", os.path.join(self.tmp, "pool"), shared=1)
        wait_until(lambda: "pool" in [s["storage"] for s in n2.d.get("/storage")], "n2 has the storage")
        n1.d.pvesm("activate", n1.d.alloc("pool", 100))
        n1.d.add_dir("other", os.path.join(self.tmp, "other"), shared=1)
        with open(n1.d.path(n1.d.alloc("pool", 101, size="4M")), "wb") as f:
            f.write(b"x" * (4 << 20))
        n1.d.post(n1.d.at("pool", "/drain"), to="other", bwlimit=1)
        wait_until(lambda: glob.glob(n2.pve + "/priv/storaged/drains/*"), "the drain has begun", 60)
        self.as_printed("backup", n2)
        self.lose_all_databases()
        self.as_printed(r"restore \S+ --dry-run", n1)
        self.assertFalse(os.path.exists(os.path.join(n1.pve, "storage.cfg")))
        self.as_printed(r"restore \S+$", n1)
        self.assertEqual(glob.glob(n1.pve + "/priv/storaged/drains/*"), [])
        for n in self.nodes:
            n.d.settled("pool", "active")
        self.assertEqual(n2.d.get(n2.d.at("pool", "/holders"), volume="pool:100/vm-100-disk-0.raw"), [])
        n2.d.pvesm("activate", "pool:100/vm-100-disk-0.raw")
        wait_until(lambda: n1.d.get("/cluster/work") == [], "the nodes answer each other, and have no work")

    def test_restore_one_file(self):
        n1, n2 = self.start_all()
        n1.d.add_dir("pool", os.path.join(self.tmp, "pool"), shared=1)
        self.as_printed("backup", n1)
        n1.d.delete("/storage/pool")
        self.as_printed(r"restore \S+ --only", n2)
        for n in self.nodes:
            n.d.settled("pool", "active")

    def test_without_quorum_only_a_backup_works(self):
        n1, n2 = self.start_all()
        n1.d.add_dir("pool", os.path.join(self.tmp, "pool"), shared=1)
        n2.d.stop()
        self.assertEqual([(w["kind"], w["object"], w["state"]) for w in n1.d.get("/cluster/work")], [("node", n2.name, "unknown")])
        n2.lose_power()
        wait_until(lambda: not n1.is_writable(), "the quorum is lost", 60)
        self.as_printed("backup", n1)
        r = n1.d.pvesm("config", "restore", self.tmp + "/pve-2026-12-20.tar.gz", check=False)
        self.assertNotEqual(r.rc, 0)
        self.assertIn("quorum", r.err)


if __name__ == "__main__":
    main(namespace=True)
