#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The rbd storage on a real Ceph cluster."""
import json
import os

from tests.lib.base.harness import BUILD, GiB, MiB, main, wait_until
from tests.lib.storage.ceph import CephTest

# Where a worker is killed by the contract suite: between two steps that change something.
FAULTS = ["rbd.alloc.before", "rbd.alloc.created", "rbd.resize.before", "rbd.free.checked", "rbd.free.renamed"]


class Volumes(CephTest):
    def test_life_of_a_volume(self):
        pool = self.add_rbd()
        identity = self.d.post("/nodes/n1/identity", storage="kube")  # what the nodes compare before they accept it
        known = self.python("print(cluster.get_fsid(), cluster.pool_lookup(sys.argv[1]), sep='/')", pool).stdout.strip()
        self.assertEqual((identity["kind"], identity["id"]), ("ceph-pool", known))
        volid = self.d.alloc("kube", vmid=100, size="4096")
        self.assertEqual(volid, "kube:vm-100-disk-0")
        self.assertEqual(self.d.alloc("kube", vmid=100, size="4096"), "kube:vm-100-disk-1")
        rows = {r["volid"]: r for r in self.d.content("kube")}
        self.assertEqual(sorted(rows), ["kube:vm-100-disk-0", "kube:vm-100-disk-1"])
        self.assertEqual(rows[volid]["size"], 4 * MiB)
        self.assertEqual(rows[volid]["format"], "raw")
        wait_until(lambda: self.d.settled("kube", "active")["total"] > GiB, "the figures of the new pool")
        self.d.done(self.d.delete(self.d.at("kube", f"/content/{volid}")))
        self.assertEqual(self.d.volids("kube"), ["kube:vm-100-disk-1"])

    def test_a_dry_run_writes_an_image_and_keeps_nothing(self):
        pool = self.fresh_pool()

        def trial(**more):
            return self.d.post("/storage", dry_run=1, type="rbd", monhost="127.0.0.1",
                               **{"pool": pool, "keyring": self.admin_keyring(), **more})["nodes"][0]
        row = trial()
        self.assertEqual((row["ok"], row.get("tried")), (1, "write"), row)
        self.assertEqual(self.python("print(rbd.RBD().list(cluster.open_ioctx(sys.argv[1])))", pool).stdout.strip(), "[]")
        reader = self.new_key("reader", mon="profile rbd", osd=f"profile rbd-read-only pool={pool}")
        self.assertIn("permission denied", trial(username="reader", keyring=reader)["reason"])
        self.assertEqual(trial(pool="none")["reason_msg"]["code"], "CEPH_NO_POOL")
        pools = self.d.post("/nodes/n1/scan/rbd", monhost="127.0.0.1", keyring=self.admin_keyring())
        self.assertIn((pool, "rbd"), [(r["pool"], r["applications"]) for r in pools])
        self.assertFalse(os.path.exists(self.d.root + "/etc/pve/priv/ceph"))
        with self.subTest("the pool of another storage"):
            self.add_rbd(pool=pool, monhost="127.0.0.1")
            self.assertEqual(trial().get("warning_msg"), {"code": "PATH_TAKEN", "values": {"storage": "kube", "value": pool}})
        with self.subTest("a pool without an application is only read"):
            self.mon("osd pool create", pool="unknown", pg_num=1)
            self.addCleanup(self.mon, "osd pool application enable", pool="unknown", app="rgw")  # ends the health warning
            objects = "print([o.key for o in cluster.open_ioctx('unknown').list_objects()])"
            self.python(objects)  # waits until the pool is ready
            row = trial(pool="unknown")
            self.assertEqual((self.python(objects).stdout.strip(), row["ok"], row.get("tried")), ("[]", 1, "read"), row)
            self.assertNotIn("kube", row.get("warning", ""))

    def test_a_key_that_comes_later(self):
        """A change of the key alone leaves storage.cfg as it is, and reaches those who use the storage all the same."""
        pool = self.fresh_pool()
        self.d.pvesm("add", "rbd", "kube", "--monhost", "127.0.0.1", "--pool", pool, "--disable", "1")
        self.d.pvesm("set", "kube", "--disable", "0")
        wait_until(lambda: self.d.status("kube").get("reason"), "without a key it is refused")
        path = os.path.join(self.tmp, "keyring")
        with open(path, "w", encoding="utf-8") as f:
            f.write(self.admin_keyring())
        self.d.pvesm("set", "kube", "--keyring", path)
        self.d.settled("kube", "active")
        self.assertIn("keyring=", self.d.path(self.d.alloc("kube", vmid=100, size="4096")))

    def test_qemu_connects_with_a_bare_key(self):
        key = self.new_key("bare", mon="profile rbd", osd="profile rbd").split()[-1]
        self.add_rbd(username="bare", keyring=key)
        volume = self.d.alloc("kube", vmid=100, size="4096")
        self.assertIn(":keyring=", self.d.path(volume))
        self.inside("qemu-img", "info", self.d.path(volume))
        with open(os.path.join(self.d.root, "etc/pve/priv/ceph/kube.keyring"), "w", encoding="utf-8") as f:
            f.write(key + "\n")  # as 0.3.0 stored it
        self.inside("qemu-img", "info", self.d.path(volume))

    def test_keyrings_copied_into_place_by_hand(self):
        """Each works, or the error names the cause and a remedy that works. What librados accepts depends on its version."""
        text = self.admin_keyring()
        path = os.path.join(self.d.root, "etc/pve/priv/ceph/kube.keyring")
        os.makedirs(os.path.dirname(path), exist_ok=True)
        add = ("add", "rbd", "kube", "--monhost", "127.0.0.1", "--pool", self.fresh_pool())
        for data, cause in ((text.replace("\n", " \r\n").encode(), None), (text.encode("utf-8-sig"), "byte-order mark"),
                            (text.encode("utf-16"), "UTF-16"), (text.replace("\t", "\xa0").encode(), "no-break space"),
                            (text.rstrip().encode(), "final newline"), (b"# Schl\xfcssel\n" + text.encode(), "not UTF-8"),
                            (b"# \xfcbrig\n" + text.encode(), "not UTF-8")):
            with open(path, "wb") as f:
                f.write(data)
            said = self.d.pvesm(*add, check=cause is None).err
            if said:
                self.assertRegex(said, f"can't read the keyring .*{cause}.*--keyring")
                self.d.pvesm(*add, "--keyring", path)
            self.d.settled("kube", "active")
            self.d.pvesm("remove", "kube")
        with open(path, "w", encoding="ascii") as f:
            f.write("[client.admin]\n\tkey = AQxx\n")
        self.assertIn("invalid key", self.d.pvesm(*add, check=False).err)

    def test_a_flattened_clone_needs_its_template_no_more(self):
        pool = self.add_rbd()
        base = self.d.alloc("kube", vmid=100, size="4096")
        self.python("rbd.Image(io(sys.argv[1]), 'vm-100-disk-0').write(b'of the template', 0)", pool)
        base = self.d.done(self.d.post(self.d.at("kube", "/template"), volume=base))
        clone = self.d.done(self.d.post(self.d.at("kube", "/clone"), volume=base, vmid=200))
        self.assertEqual(clone, "kube:base-100-disk-0/vm-200-disk-0")
        self.fails(self.d.request("DELETE", self.d.at("kube", "/content/" + base)))
        self.d.pvesm("rbd", "flatten", "kube", "base-100-disk-0/vm-200-disk-0")
        self.d.pvesm("rbd", "flatten", "kube", "vm-200-disk-0")  # again: it is as wanted
        self.assertIn("kube:vm-200-disk-0", self.d.volids("kube"))
        self.d.done(self.d.delete(self.d.at("kube", "/content/" + base)))
        out = self.python("print(rbd.Image(io(sys.argv[1]), 'vm-200-disk-0', read_only=True).read(0, 15).decode())", pool).stdout
        self.assertEqual(out.strip(), "of the template")
        self.cli_refused(self.d.pvesm("rbd", "flatten", "kube", "vm-999-disk-0", check=False), None, "vm-999-disk-0")

    def history(self, pool, image, steps):
        """Runs Python statements on the image `i`; put() writes a letter to the start of objects."""
        self.python(f"""
def put(letter, *objects):
    for n in objects:
        i.write(letter.encode() * 8192, n << 22)
with rbd.Image(io({pool!r}), {image!r}) as i:
    {steps}
""")

    def assert_same_states(self, pool, *images):
        """All images have the same snapshots, with the same data, and the same present data."""
        lines = self.python("""
import zlib
for name in sys.argv[2:]:
    with rbd.Image(io(sys.argv[1]), name, read_only=True) as i:
        for snap in [s['name'] for s in i.list_snaps()] + [None]:
            i.set_snap(snap)
            print(snap, zlib.crc32(i.read(0, i.size())), end=' ')
    print()
""", pool, *images).stdout.splitlines()
        self.assertEqual(dict(zip(images, lines)), dict.fromkeys(images, lines[0]))

    def send(self, source, target, *options):
        path = os.path.join(self.tmp, "stream")
        self.d.pvesm("export", source, "rbd+size", path, "--with-snapshots", "1", *options)
        self.d.pvesm("import", target, "rbd+size", path, "--with-snapshots", "1", *options)
        os.unlink(path)

    # Guarantee: true-copies
    def test_copies_have_what_a_rollback_has_changed(self):
        """The rollback restores an overwritten object and a trimmed one, and removes the last, which is short."""
        pool = self.add_rbd()
        volume = self.d.alloc("kube", vmid=100, size="16M")
        self.history(pool, "vm-100-disk-0", "i.resize((12 << 20) + 8192); put('a', 0, 1, 2); i.create_snap('installed'); "
                     "put('b', 2); i.create_snap('good'); put('c', 0, 3); i.discard(1 << 22, 1 << 22); i.create_snap('broken')")
        self.send(volume, "kube:vm-101-disk-0")
        self.d.pvesm("snapshot", "rollback", volume, "good")
        self.d.pvesm("copy", volume, "kube:vm-102-disk-0")
        self.assert_same_states(pool, "vm-100-disk-0", "vm-102-disk-0")
        self.d.pvesm("snapshot", "add", volume, "again")
        self.send(volume, "kube:vm-101-disk-0", "--base", "broken")
        self.assert_same_states(pool, "vm-100-disk-0", "vm-101-disk-0")

    # Guarantee: true-copies
    def test_the_export_of_a_clone_has_what_a_rollback_has_uncovered(self):
        pool = self.add_rbd()
        base = self.d.alloc("kube", vmid=100, size="8M")
        self.history(pool, "vm-100-disk-0", "put('t', 0, 1)")
        base = self.d.done(self.d.post(self.d.at("kube", "/template"), volume=base))
        clone = self.d.done(self.d.post(self.d.at("kube", "/clone"), volume=base, vmid=200))
        self.history(pool, "vm-200-disk-0", "i.create_snap('new'); put('c', 0); i.discard(1 << 22, 1 << 22); i.create_snap('used')")
        self.d.pvesm("snapshot", "rollback", clone, "new")
        self.send(clone, "kube:vm-201-disk-0")
        self.assert_same_states(pool, "vm-200-disk-0", "vm-201-disk-0")


class Contract(CephTest):
    """The suite of every plugin, on a pool."""
    wants_daemon = False

    def run_suite(self, **config):
        keyring = os.path.join(self.tmp, "keyring")
        with open(keyring, "w", encoding="utf-8") as f:
            f.write(self.admin_keyring())
        contract = os.path.join(self.tmp, "contract.json")
        with open(contract, "w", encoding="utf-8") as f:
            json.dump({"config": dict(config, pool="rbd", monhost="127.0.0.1", keyring=keyring), "is_lasting": True,
                       "faults": FAULTS}, f)
        suite = os.path.join(BUILD, "tests/contract/test-contract")
        if not os.path.exists(suite):
            self.skipTest("the contract suite is not built: make contract-binaries")
        r = self.inside("env", f"STORAGED_WORKER={BUILD}/storaged-worker", f"CONTRACT={contract}", f"PLUGIN={BUILD}/plugins/rbd.so",
                        suite, check=False, timeout=250)
        self.assertEqual(r.rc, 0, "\n".join(line for line in (r.out + r.err).splitlines() if "OK ]" not in line and "RUN" not in line))
        self.assertIn("PASSED", r.out + r.err)

    def test_contract(self):
        self.run_suite()


if __name__ == "__main__":
    main()
