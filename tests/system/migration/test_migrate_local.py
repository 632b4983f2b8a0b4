#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm guest migrate --with-local-disks` between two real libvirtd."""
import contextlib
import json
import os
from pathlib import Path

from tests.lib.base.harness import main, run, wait_until
from tests.lib.guests.libvirtd import PATIENCE
from tests.lib.guests.migrating import Migrating

DISK = "<disk type='file'><driver type='{}'/><source file='{}'/><target dev='vd{}'/></disk>"


class LocalDisks(Migrating):
    def setUp(self):
        super().setUp()
        self.n1.d.pvesm("set", "local", "--content", "images")
        self.local = [self.n1.d.alloc("local", 100, size="16M", format=fmt) for fmt in ("raw", "qcow2")]
        self.add_guest(devices="".join(DISK.format(v.split(".")[1], self.n1.d.path(v), c) for v, c in zip(self.local, "bc")))
        wait_until(lambda: self.n2.d.get("/storage/local")["content"] == "images", "n2 has the change")

    def migrate(self, target, *words):
        r = self.n1.d.pvesm("guest", "migrate", "web", target, "--online", *words, check=False, timeout=PATIENCE)
        return r.err + r.out if r.rc else ""

    def volumes(self, node):
        return sorted(row["volid"] for row in node.d.get("/nodes/localhost/storage/local/content"))

    def write(self, node, mib):
        for n in 1, 2:
            self.virsh(node, "qemu-monitor-command", "web", "--hmp",
                       f'qemu-io -d /machine/peripheral/virtio-disk{n}/virtio-backend "write -f -P {n} {mib}M 1M"')

    def assert_has(self, node, *mibs):
        """The guest starts there from its definition, whose disks have these writes."""
        self.assert_runs_on(node)
        self.virsh(node, "destroy", "web")
        for n, path in enumerate(self.virsh(node, "domblklist", "web").out.split()[-3::2], 1):
            self.assertTrue(path.startswith(node.root), path)
            run("qemu-io", "-r", *(f"-cread -P {n} {mib}M 1M" for mib in mibs), path)
        self.virsh(node, "start", "web")

    def test_there_and_back(self):
        n1, n2 = self.nodes
        namesake = n2.d.alloc("local", 100, format="raw")
        self.assertIn("only a running guest", self.migrate("n2", "--with-local-disks"))
        n1.d.pvesm("snapshot", "add", self.local[1], "old")
        self.virsh(n1, "start", "web")
        self.assertIn("is not shared", self.migrate("n2"))
        self.assertIn("its snapshots can't go along", self.migrate("n2", "--with-local-disks"))
        self.virsh(n1, "destroy", "web")
        n1.d.pvesm("snapshot", "remove", self.local[1], "old")
        self.virsh(n1, "start", "web")
        self.write(n1, 1)
        self.assertEqual(self.migrate("n2", "--with-local-disks"), "")
        self.assert_runs_on(n2)
        self.assertEqual((self.volumes(n1), len(self.volumes(n2))), ([], 3))
        self.assertLess(sum(os.stat(n2.d.path(v)).st_blocks * 512 for v in self.volumes(n2)), 6 << 20)
        self.write(n2, 5)
        self.assertEqual(self.migrate("n1", "--with-local-disks", "--migration_type", "insecure"), "")
        self.assertEqual((self.volumes(n2), self.boots()), ([namesake], 2))
        self.assert_has(n1, 1, 5)

    def test_files_outside_the_storages(self):
        raw, base, top = (f"{self.tmp}/{name}" for name in ("data.img", "cloud.img", "web.qcow2"))
        for n, file in enumerate((raw, base), 1):
            run("truncate", "-s", "16M", file)
            run("qemu-io", "-f", "raw", f"-cwrite -P {n} 5M 1M", file)
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", base, top)
        xml = self.virsh(self.n1, "dumpxml", "web").out
        Path(self.tmp, "web.xml").write_text(xml.replace(self.n1.d.path(self.local[0]), raw).replace(self.n1.d.path(self.local[1]), top))
        self.virsh(self.n1, "define", self.tmp + "/web.xml")
        self.virsh(self.n1, "start", "web")
        self.write(self.n1, 1)
        self.assertEqual(self.migrate("n2", "--with-local-disks"), "")
        self.assertNotIn(base, self.virsh(self.n2, "dumpxml", "web").out)
        for file in raw, base, top:
            os.unlink(file)
        self.assert_has(self.n2, 1, 5)

    def test_no_node_starts_on_a_shared_file_that_the_guest_has_left(self):
        run("truncate", "-s", "4M", file := self.tmp + "/pool/old.img")
        self.add_guest("old", devices=DISK.format("raw", file, "b"))
        self.n1.d.pvesm("guest", "move", "old", "pool")
        self.assertIn("is outdated", self.virsh(self.n2, "create", self.tmp + "/old.xml", check=False).err)

    def test_a_second_definition_does_not_take_the_clusters_copy(self):
        def owners():
            paths = Path(self.n1.lab.shared, "priv/storaged/domains").glob("*.json")
            with contextlib.suppress(FileNotFoundError):
                return {record["name"]: record["node"] for record in (json.loads(path.read_text()) for path in paths)}
            return {}

        def define_on_n2(name, xml):
            Path(self.tmp, "second.xml").write_text(xml.replace(">web<", f">{name}<"))
            self.virsh(self.n2, "define", self.tmp + "/second.xml")
            wait_until(lambda: name in owners(), f"{name} is published", PATIENCE)
        without_uuid = Path(self.tmp, "web.xml").read_text()
        wait_until(lambda: "web" in owners(), "n1 has published it", PATIENCE)
        for name in "first", "web", "later", "last":
            define_on_n2(name, self.virsh(self.n1, "dumpxml", "web").out if name == "web" else without_uuid)
        self.assertEqual(owners()["web"], "n1")
        self.virsh(self.n1, "undefine", "web")
        wait_until(lambda: owners().get("web") == "n2", "n2 has published it", PATIENCE)

        second = Path(self.tmp, "second.xml")
        second.write_text(self.virsh(self.n2, "dumpxml", "web").out)
        self.virsh(self.n1, "define", second)
        self.add_guest("witness")
        wait_until(lambda: "witness" in owners(), "n1 has seen its copy", PATIENCE)
        self.virsh(self.n1, "start", "web")
        wait_until(lambda: owners().get("web") == "n1", "a start takes it over", PATIENCE)
        second.write_text(second.read_text().replace(self.n1.root, self.n2.root))
        self.virsh(self.n2, "define", second)
        wait_until(lambda: owners().get("web") == "n2", "so do other disks", PATIENCE)

    def test_a_shared_disk_migrates_only_to_an_equal_local_base(self):
        self.add_guest("cloud", fmt="qcow2")
        run("truncate", "-s", "16M", base := self.tmp + "/jammy.img")
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", base, self.n1.d.path(self.volids["cloud"]))
        Path(other := self.tmp + "/newer.img").write_bytes(bytes((16 << 20) - 1) + b"x")
        on_n2 = "nsenter", "-m", "-t", str(self.n2.d.pid)
        migrate = "guest", "migrate", "cloud", "n2", "--online"
        run(*on_n2, "mount", "--bind", other, base)
        self.assertIn(f"it is built on {base}", self.n1.d.pvesm("guest", "move", "cloud", "pool", check=False).err)
        self.assertIn(f"{base} is missing or different", self.n1.d.pvesm(*migrate, check=False).err)
        self.virsh(self.n1, "start", "cloud")
        self.assertIn(f"{base} is missing or different", self.n1.d.pvesm(*migrate, check=False).err)
        self.assertIn(f"{base} is missing or different", self.n1.d.pvesm(*migrate, "--force", check=False).err)
        Path(other).write_bytes(bytes(16 << 20))
        self.n1.d.pvesm(*migrate, timeout=PATIENCE)

    def test_a_copy_does_not_become_the_disk_of_another_guest(self):
        xml = Path(self.tmp, "web.xml")
        xml.write_text(xml.read_text().replace(">web<", ">old<").replace(self.n1.root, self.n2.root).replace("/pool/", "/gone/"))
        self.virsh(self.n2, "define", str(xml))
        self.virsh(self.n1, "start", "web")
        self.assertIn("guest old still has the missing disk", self.migrate("n2", "--with-local-disks"))
        self.assert_runs_on(self.n1)
        self.assertEqual(self.volumes(self.n2), [])
        self.add_guest("rescue", devices=DISK.format("raw", self.n1.d.path(self.local[0]), "b"))
        self.assertIn("remove it from one of them", self.migrate("n2", "--with-local-disks"))

    def test_the_target_fails_and_then_the_source(self):
        n1, n2 = self.nodes
        self.virsh(n1, "start", "web")
        self.write(n1, 1)
        self.begin(n1, bwlimit=1024, **{"with-local-disks": 1})
        self.wait_copying(n1)
        self.assertNotEqual(n1.d.pvesm("activate", self.local[0], check=False).rc, 0)
        self.kill_qemu(n2)
        self.assert_runs_on(n1)
        wait_until(lambda: not self.volumes(n2), "the copies are gone")
        self.assertEqual(self.volumes(n1), self.local)

        self.begin(n1, bwlimit=4096, **{"with-local-disks": 1})
        self.wait_copying(n1)
        self.restart(n1)
        wait_until(lambda: not self.volumes(n1), "the next storaged completes it", PATIENCE, 0.2)
        self.assert_has(n2, 1)


if __name__ == "__main__":
    main(namespace=True)
