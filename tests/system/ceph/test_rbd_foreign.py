#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A pool that others use as well: an administrator's trash, clones of images in other pools, groups, mirroring, clones that were
flattened by other tools."""
import json
import os
import pathlib
import signal

from tests.lib.base.harness import MiB, main, wait_until
from tests.lib.guests.qemuguest import write_conf
from tests.lib.storage.ceph import CephTest, ceph

DAYS = 86400


class PoolCase(CephTest):
    def setUp(self):
        super().setUp()
        self.pool = self.add_rbd()
        self.d.settled("kube", "active")

    def volume(self, vmid=100):
        return self.d.alloc("kube", vmid=vmid, size="4096")

    def task(self, method, path, **params):
        return self.d.done(self.d.request(method, self.d.at("kube", path), params).data)

    def free_fails(self, volume):
        return self.fails(self.d.request("DELETE", self.d.at("kube", "/content/" + volume)))

    def parents(self):
        return {r["volid"].split(":")[1]: r.get("parent") for r in self.d.content("kube")}

    def trash(self):
        out = self.python("print(json.dumps([t['name'] for t in rbd.RBD().trash_list(io(sys.argv[1]))]))", self.pool).stdout
        return sorted(json.loads(out))


class Trash(PoolCase):
    """Only what a removal on this node has left is deleted, whatever marks an image bears."""
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        ceph.command(cls.lab, {"prefix": "config set", "who": "osd", "name": "osd_client_watch_timeout", "value": "10"})

    def interrupt_as_0_4(self, is_moved):
        """What a killed removal of 0.4.0 left: a marked image, which may already be in the trash."""
        self.python("""
ctx = io(sys.argv[1])
with rbd.Image(ctx, 'vm-100-disk-0') as image:
    image.metadata_set('storaged.freed', 'n1 ' + image.id())
if sys.argv[2] == 'True':
    rbd.RBD().trash_move(ctx, 'vm-100-disk-0', 3)
""", self.pool, is_moved)

    def images(self):
        return self.python("print(*rbd.RBD().list(io(sys.argv[1])))", self.pool).stdout.split()

    # Guarantee: other-protections
    def test_the_trash_policy_of_the_pool_keeps_a_volume_and_its_snapshots(self):
        v = self.volume()
        self.task("POST", "/snapshot", volume=v, snapname="s1")
        self.python("""
rbd.RBD().pool_metadata_set(io(sys.argv[1]), 'conf_rbd_move_to_trash_on_remove', 'true')
rbd.RBD().pool_metadata_set(io(sys.argv[1]), 'conf_rbd_move_to_trash_on_remove_expire_seconds', '604800')
""", self.pool)
        self.d.pvesm("free", v)
        self.assertIn("is kept in the trash", self.d.log)
        self.d.pvesm("free", self.d.alloc("kube", vmid=101, size="8G"))
        self.activate_anew()
        self.d.pvesm("repair", "kube", check=False)
        self.assertEqual((self.trash(), self.images()), (["vm-100-disk-0", "vm-101-disk-0", "vm-999-disk-0"], []))
        self.assertEqual(self.d.get(self.d.at("kube", "/health")), [])
        self.python("""
ctx = io(sys.argv[1])
entry, = (e for e in rbd.RBD().trash_list(ctx) if e['name'] == 'vm-100-disk-0')
assert (entry['deferment_end_time'] - entry['deletion_time']).days == 7
rbd.RBD().trash_restore(ctx, entry['id'], entry['name'])
""", self.pool)
        self.assertEqual([s["name"] for s in self.d.get(self.d.at("kube", "/snapshot"), volume=v)], ["s1"])

    def test_a_template_follows_its_clone_into_the_trash(self):
        def set_policy(value):
            self.python(f"rbd.RBD().pool_metadata_set(io(sys.argv[1]), 'conf_rbd_move_to_trash_on_remove', '{value}')", self.pool)
        self.d.pvesm("template", self.volume())
        base = "kube:base-100-disk-0"
        self.d.pvesm("clone", base, 101)
        set_policy("true")
        self.cli_refused(self.d.pvesm("free", base, check=False), text="free the clone first")
        self.d.pvesm("free", base + "/vm-101-disk-0")
        set_policy("false")
        self.cli_refused(self.d.pvesm("free", base, check=False), text="the clone is in the trash")
        set_policy("true")
        self.d.pvesm("free", base)
        self.assertEqual((self.trash(), self.images()), (["base-100-disk-0", "vm-101-disk-0"], []))

    def test_a_move_waits_for_the_figures_of_a_new_pool(self):
        self.d.add_dir("files", content="images")
        volume = self.d.alloc("files", 100, format="raw")
        with open(self.d.path(volume), "r+b") as f:
            f.write(b"x" * 4096)
        self.add_rbd("new")
        plan, = self.d.get(self.d.at("files", f"/content/{volume}/move"), target_storage="new")
        self.assertEqual((plan["possible"], plan["avail"] > 0), (1, True))

    # Guarantee: other-protections
    def test_a_rename_that_was_cut_off_is_repeated_or_finished(self):
        first, second = self.volume(100), self.volume(101)
        self.task("POST", "/snapshot", volume=second, snapname="s1")
        self.python("""
ctx = io(sys.argv[1])
def freed(name):
    with rbd.Image(ctx, name, read_only=True) as image:
        return f'storaged-freed~n1~{image.id()}~{name}'
ctx.write_full('rbd_id.' + freed('vm-100-disk-0'), ctx.read('rbd_id.vm-100-disk-0'))  # after its first step
old = ctx.read('rbd_id.vm-101-disk-0')
rbd.RBD().rename(ctx, 'vm-101-disk-0', freed('vm-101-disk-0'))
ctx.write_full('rbd_id.vm-101-disk-0', old)  # before its last step
""", self.pool)
        self.assertEqual(self.d.volids("kube"), [first])
        self.d.pvesm("free", first)
        self.assertEqual((self.images(), self.trash()), ([], []))
        self.assertEqual(self.volume(101), second)

    def activate_anew(self):
        """A new daemon activates the storage with its first change."""
        self.d.stop()
        self.d = self.start_daemon()
        self.d.settled("kube", "active")
        self.d.done(self.d.delete(self.d.at("kube", "/content/" + self.volume(999))))

    # Guarantee: other-protections
    def test_a_living_image_is_not_emptied(self):
        v = self.volume()
        self.python("rbd.Image(io(sys.argv[1]), 'vm-100-disk-0').write(b'precious', 0)", self.pool)
        self.interrupt_as_0_4(is_moved=False)
        self.activate_anew()
        self.assertIn(v, self.d.volids("kube"))
        # An administrator keeps it for 30 days, and another one that he only moved away, as `rbd trash mv` does.
        self.python("rbd.RBD().trash_move(io(sys.argv[1]), 'vm-100-disk-0', int(sys.argv[2]))", self.pool, 30 * DAYS)
        self.activate_anew()
        self.assertEqual(self.trash(), ["vm-100-disk-0"])
        out = self.python("""
ctx = io(sys.argv[1])
entry, = rbd.RBD().trash_list(ctx)
rbd.RBD().trash_restore(ctx, entry['id'], entry['name'])
print(rbd.Image(ctx, 'vm-100-disk-0', read_only=True).read(0, 8).decode())
rbd.RBD().trash_move(ctx, 'vm-100-disk-0', 0)
""", self.pool).stdout
        self.assertEqual(out.strip(), "precious")
        self.activate_anew()
        self.assertEqual(self.trash(), ["vm-100-disk-0"])

    # Guarantee: other-protections
    def test_a_clone_does_not_inherit_the_mark(self):
        v = self.volume()
        self.interrupt_as_0_4(is_moved=False)
        self.activate_anew()
        base = wait_until(lambda: (lambda s: s.get("result") if s["exitstatus"] == "OK" else None)(
            self.d.wait_task(self.d.post(self.d.at("kube", "/template"), volume=v))), "the killed client is forgotten", 60, 0.5)
        self.task("POST", "/clone", volume=base, vmid=200)
        marks = self.python("print(dict(rbd.Image(io(sys.argv[1]), 'vm-200-disk-0', read_only=True).metadata_list()))", self.pool).stdout
        self.assertIn("storaged.freed", marks, "Ceph copies an image's metadata to its clones")
        self.python("rbd.RBD().trash_move(io(sys.argv[1]), 'vm-200-disk-0', 3)", self.pool)
        self.activate_anew()
        self.assertEqual(self.trash(), ["vm-200-disk-0"])

    # Guarantee: other-protections
    def test_an_interrupted_removal_among_many_entries(self):
        self.volume()
        self.python("""
ctx = io(sys.argv[1])
for i in range(70):
    rbd.RBD().create(ctx, f'old{i}', 1 << 20)
    rbd.RBD().trash_move(ctx, f'old{i}', 86400)
""", self.pool)
        self.interrupt_as_0_4(is_moved=True)
        self.assertIn("vm-100-disk-0", self.trash())
        self.activate_anew()
        wait_until(lambda: "vm-100-disk-0" not in self.trash(), "its space is given back", 60, 0.5)
        self.assertEqual(len(self.trash()), 70, "those of others stay")

    def test_a_removal_that_gives_no_space_back_says_so(self):
        v = self.volume()
        self.d.stop()
        self.d = self.start_daemon(env={"STORAGED_FAULTS": "rbd.free.renamed=error:5"})
        self.d.settled("kube", "active")
        self.assertRegex(self.free_fails(v), "'vm-100-disk-0' is removed, but its space is not free yet")
        self.assertEqual(self.d.volids("kube"), [])
        self.assertEqual([row["code"] for row in self.d.get(self.d.at("kube", "/health"))], ["REMOVAL_UNFINISHED"])
        self.activate_anew()
        self.assertEqual((self.images(), self.trash()), ([], []))

    def test_unfinished_removals_are_reported_and_repaired(self):
        self.python("""
ctx = io(sys.argv[1])
for name, node in (('vm-201-disk-0', 'n1'), ('vm-202-disk-0', 'n2'), ('vm-203-disk-0', None)):
    rbd.RBD().create(ctx, name, 1 << 20)
    with rbd.Image(ctx, name) as image:
        if node:
            image.metadata_set('storaged.freed', f'{node} {image.id()}')
""", self.pool)
        self.volume()  # activates the storage, which would finish the removal by itself
        self.python("for i in (201, 202, 203): rbd.RBD().trash_move(io(sys.argv[1]), f'vm-{i}-disk-0', 3)", self.pool)
        self.assertEqual([row["code"] for row in self.d.get(self.d.at("kube", "/health"))], ["REMOVAL_UNFINISHED"] * 2)
        self.assertIn("node n2 has not finished removing 'vm-202-disk-0'", self.d.pvesm("doctor", "--output-format", "json", check=False).out)
        self.d.pvesm("repair", "kube", "--dry-run", "1")
        self.assertEqual(len(self.trash()), 3)
        self.assertIn("vm-201-disk-0", self.d.pvesm("repair", "kube").out)
        self.assertEqual(self.trash(), ["vm-202-disk-0", "vm-203-disk-0"])

    # Guarantee: other-protections
    def test_an_image_that_is_being_restored_is_left_alone(self):
        """An administrator rescues what an interrupted removal left, under another name, and his command is cut off as well."""
        v = self.volume()
        self.task("POST", "/snapshot", volume=v, snapname="s1")
        self.interrupt_as_0_4(is_moved=True)
        self.python("""
import struct
ctx = io(sys.argv[1])
entry, = rbd.RBD().trash_list(ctx)
id = entry['id'].encode()
text = struct.pack('<I', len(id)) + id
ctx.execute('rbd_trash', 'rbd', 'trash_state_set', text + b'\\3\\0')
ctx.write_full('rbd_id.rescued', text)
""", self.pool)
        self.activate_anew()
        out = self.python("print([s['name'] for s in rbd.Image(io(sys.argv[1]), 'rescued', read_only=True).list_snaps()])", self.pool).stdout
        self.assertEqual(out.strip(), "['s1']")

    def half_moved(self, *gone):
        """What a client leaves that is killed in the middle of a move to the trash: an entry, and the image with part of its name."""
        self.python("""
import struct
ctx, gone = io(sys.argv[1]), sys.argv[2:]
image = rbd.Image(ctx, 'vm-100-disk-0')
image.create_snap('s1')
image.metadata_set('storaged.freed', 'n1 ' + image.id())
id, name = image.id().encode(), b'vm-100-disk-0'
image.close()
text = lambda s: struct.pack('<I', len(s)) + s
now = int(time.time())
spec = b'\\0' + text(name) + struct.pack('<IIII', now, 0, now + 3, 0) + b'\\1'  # from a user; being moved
ctx.execute('rbd_trash', 'rbd', 'trash_add', text(id) + b'\\2\\1' + text(spec))
if gone:
    ctx.remove_object('rbd_id.vm-100-disk-0')
""", self.pool, *gone)

    # Guarantee: other-protections
    def test_a_move_that_was_cut_off_leaves_the_image_whole(self):
        v = self.volume()
        self.half_moved()
        self.assertEqual(self.trash(), ["vm-100-disk-0"])
        self.activate_anew()
        self.assertEqual([s["name"] for s in self.d.get(self.d.at("kube", "/snapshot"), volume=v)], ["s1"], "whole")
        self.assertEqual(self.trash(), [], "it is not in the trash either")
        self.python("rbd.RBD().trash_move(io(sys.argv[1]), 'vm-100-disk-0', 86400)", self.pool)
        self.activate_anew()
        self.assertEqual(self.trash(), ["vm-100-disk-0"])

    def test_a_move_that_lacked_its_last_step_is_ended(self):
        self.volume()
        self.half_moved("name")
        self.activate_anew()
        wait_until(lambda: not self.trash(), "it is gone", 60, 0.5)
        self.assertEqual(self.d.volids("kube"), [])


class Clones(PoolCase):
    def test_of_an_image_in_another_pool(self):
        other = self.fresh_pool(f"golden{os.getpid()}")
        self.python("""
cluster.conf_set('rbd_default_clone_format', '2')  # which namespaces need
a, b = io(sys.argv[1]), io(sys.argv[2])
rbd.RBD().namespace_create(a, 'old')
for place, name, clone in ((a, 'golden', 300), (a, 'base-7-disk-0', 301), (io(sys.argv[1], 'old'), 'silver', 302)):
    rbd.RBD().create(place, name, 4 << 20)
    with rbd.Image(place, name) as image:
        image.create_snap('__base__')
        image.protect_snap('__base__')
    rbd.RBD().clone(place, name, '__base__', b, f'vm-{clone}-disk-0')
""", other, self.pool)
        expected = {"vm-300-disk-0": "golden@__base__", "vm-301-disk-0": "base-7-disk-0@__base__", "vm-302-disk-0": "silver@__base__"}
        self.assertEqual(self.parents(), expected)
        for name, parent in expected.items():
            row = self.d.get(self.d.at("kube", "/content/kube:" + name))
            self.assertEqual((row["size"], row.get("parent")), (4 * MiB, parent))
        self.assertEqual(self.volume(300), "kube:vm-300-disk-1")

    def test_of_a_pool_that_this_user_may_not_read(self):
        other = self.fresh_pool(f"closed{os.getpid()}")
        self.python("""
a, b = io(sys.argv[1]), io(sys.argv[2])
rbd.RBD().create(a, 'golden', 4 << 20)
with rbd.Image(a, 'golden') as image:
    image.create_snap('s')
    image.protect_snap('s')
rbd.RBD().clone(a, 'golden', 's', b, 'vm-300-disk-0')
""", other, self.pool)
        keyring = self.new_key("narrow", mon="profile rbd", osd=f"profile rbd pool={self.pool}")
        self.add_rbd("narrow", pool=self.pool, username="narrow", keyring=keyring)
        self.assertEqual(self.d.volids("narrow"), ["narrow:vm-300-disk-0"])
        v = self.d.alloc("narrow", vmid=300, size="4096")
        self.d.post(self.d.at("narrow", "/activate"), volume=v)
        self.d.post(self.d.at("narrow", "/deactivate"), volume=v)
        self.d.done(self.d.delete(self.d.at("narrow", "/content/" + v)))
        self.assertEqual((self.d.volids("narrow"), self.trash()), (["narrow:vm-300-disk-0"], []))

    def test_caps_that_are_cut_later_are_reported(self):
        data = self.fresh_pool("cut-data")
        self.add_rbd("cut", pool=self.pool, data_pool=data, username="cut", keyring=self.new_key("cut", mon="profile rbd", osd="profile rbd"))
        self.assertNotIn("READ_ONLY", self.d.pvesm("health", "cut").out)
        for kept, lost in (self.pool, data), (data, self.pool):
            self.mon("auth caps", entity="client.cut", caps=["mon", "profile rbd", "osd", f"profile rbd-read-only, profile rbd pool={kept}"])
            self.assertIn(f"may not write to pool '{lost}'", self.d.pvesm("health", "cut", "--output-format", "json", check=False).out)

    def test_a_storage_whose_user_may_not_write_is_degraded(self):
        self.add_rbd("ro", pool=self.pool, username="ro", keyring=self.new_key("ro", mon="profile rbd", osd="profile rbd"))
        volume = self.d.alloc("ro", vmid=100, size="4096")
        self.mon("auth caps", entity="client.ro", caps=["mon", "profile rbd", "osd", "profile rbd-read-only"])
        self.d.stop()
        d = self.start_daemon()
        d.settled("ro", "degraded")
        self.assertIn("READ_ONLY: client.ro may not write", d.status("ro")["reason"])
        self.mon("auth caps", entity="client.ro", caps=["mon", "profile rbd", "osd", "profile rbd"])
        d.pvesm("activate", volume)  # the state is out of date
        d.pvesm("health", "ro")
        d.settled("ro", "active")

    def test_flattened_but_for_its_snapshots(self):
        """Without the feature deep-flatten, which Proxmox VE took away for kernels before 5.3."""
        self.python("""
ctx = io(sys.argv[1])
rbd.RBD().create(ctx, 'base-500-disk-0', 4 << 20)
with rbd.Image(ctx, 'base-500-disk-0') as image:
    image.create_snap('__base__')
    image.protect_snap('__base__')
for n in (501, 502):
    rbd.RBD().clone(ctx, 'base-500-disk-0', '__base__', ctx, f'vm-{n}-disk-0', features=rbd.RBD_FEATURE_LAYERING)
with rbd.Image(ctx, 'vm-501-disk-0') as image:
    image.create_snap('s1')
    image.flatten()
""", self.pool)
        self.assertEqual(self.parents(), {"base-500-disk-0": None, "vm-501-disk-0": None,
                                          "base-500-disk-0/vm-502-disk-0": "base-500-disk-0@__base__"})
        self.assertNotIn("parent", self.d.get(self.d.at("kube", "/content/kube:vm-501-disk-0")))

    def test_a_template_that_was_renamed_back_and_updated(self):
        d, volume, base = self.d, self.d.alloc("kube", vmid=100, size="4096"), "kube:base-100-disk-0"
        d.pvesm("template", volume)
        d.done(d.post(d.at("kube", "/clone"), volume=base, vmid=200))
        self.python("rbd.RBD().rename(io(sys.argv[1]), 'base-100-disk-0', 'vm-100-disk-0')", self.pool)
        self.inside("qemu-io", "-f", "raw", "-c", "write -P 7 0 512", d.path(volume))
        self.assertIn("linked clones of its old data", d.pvesm("template", volume, check=False).err)
        d.pvesm("free", "kube:vm-200-disk-0")
        d.pvesm("template", volume)
        self.inside("qemu-io", "-f", "raw", "-c", "read -P 7 0 512", d.path(d.done(d.post(d.at("kube", "/clone"), volume=base, vmid=200))))

    def test_a_linked_clone_becomes_a_template(self):
        base = self.task("POST", "/template", volume=self.volume())
        clone = self.task("POST", "/clone", volume=base, vmid=200)
        second = self.task("POST", "/template", volume=clone)
        self.assertEqual(second, "kube:base-100-disk-0/base-200-disk-0")
        self.assertIn(second, self.d.volids("kube"))
        third = self.task("POST", "/clone", volume=second, vmid=300)
        self.assertEqual(third, "kube:base-200-disk-0/vm-300-disk-0")
        self.assertIn("linked clone", self.free_fails(second))
        for volume in (third, second, base):
            self.d.done(self.d.delete(self.d.at("kube", "/content/" + volume)))
        self.assertEqual(self.d.volids("kube"), [])


class Companions(PoolCase):
    def snapshots(self, volume):
        return [s["name"] for s in self.d.get(self.d.at("kube", "/snapshot"), volume=volume)]

    def exports(self, volume):
        """With its snapshots, and what comes back has the user's alone."""
        out = os.path.join(self.tmp, "stream")
        self.d.pvesm("export", volume, "rbd+size", out, "--with-snapshots", "1")
        self.d.pvesm("import", "kube:vm-900-disk-0", "rbd+size", out, "--with-snapshots", "1")
        self.assertEqual(self.snapshots("kube:vm-900-disk-0"), self.snapshots(volume))

    def test_snapshots_are_not_exported_while_ceph_migrates_the_image(self):
        volume = self.volume()
        self.d.pvesm("snapshot", "add", volume, "monday")
        words = "export", "kube:vm-101-disk-0", "rbd+size", self.tmp + "/stream", "--with-snapshots", "1"
        self.python("p = io(sys.argv[1]); rbd.RBD().migration_prepare(p, 'vm-100-disk-0', p, 'vm-101-disk-0')", self.pool)
        self.assertIn("rbd migration commit", self.d.pvesm(*words, check=False).err)
        self.python("for step in rbd.RBD().migration_execute, rbd.RBD().migration_commit: step(io(sys.argv[1]), 'vm-101-disk-0')", self.pool)
        self.d.pvesm(*words)

    def test_groups(self):
        v = self.volume()
        self.task("POST", "/snapshot", volume=v, snapname="mine")
        self.python("""
ctx = io(sys.argv[1])
rbd.RBD().group_create(ctx, 'nightly')
group = rbd.Group(ctx, 'nightly')
group.add_image(ctx, 'vm-100-disk-0')
group.create_snap('monday')
""", self.pool)
        self.assertEqual(self.snapshots(v), ["mine"])
        self.exports(v)
        self.assertIn("group 'nightly'", self.free_fails(v))
        self.python("rbd.Group(io(sys.argv[1]), 'nightly').remove_image(io(sys.argv[1]), 'vm-100-disk-0')", self.pool)
        self.assertIn("snapshot 'monday' of the RBD group 'nightly'", self.free_fails(v))
        self.assertIn(v, self.d.volids("kube"), "what is refused is still there")
        self.assertEqual(self.trash(), [])

    def enable_mirroring(self, image):
        self.python("""
ctx = io(sys.argv[1])
rbd.RBD().mirror_mode_set(ctx, rbd.RBD_MIRROR_MODE_IMAGE)
rbd.RBD().mirror_peer_add(ctx, 'remote', 'client.rbd-mirror-peer')
with rbd.Image(ctx, sys.argv[2]) as image:
    image.mirror_image_enable(rbd.RBD_MIRROR_IMAGE_MODE_SNAPSHOT)
""", self.pool, image)

    def opened(self, image, is_mirrored):
        """A client that has it open for writing; rbd-mirror watches the pool's object for mirroring as well."""
        self.python_beside(f"open-{image}", f"""
ctx = io({self.pool!r})
image = rbd.Image(ctx, {image!r})
watch = ctx.watch('rbd_mirroring', lambda *args: None) if {is_mirrored} else None
""")

    def test_mirrored_images(self):
        v = self.volume()
        self.task("POST", "/snapshot", volume=v, snapname="mine")
        self.enable_mirroring("vm-100-disk-0")
        self.assertEqual(self.snapshots(v), ["mine"])
        self.exports(v)
        self.opened("vm-100-disk-0", True)
        self.assertEqual([r for r in self.d.get(self.d.at("kube", "/holders"), volume=v) if "client" in r["what"]], [])
        for sig in (signal.SIGSTOP, signal.SIGCONT):  # also one that is silent
            self.lab.signal_main("open-vm-100-disk-0", sig)
            self.d.post(self.d.at("kube", "/activate"), volume=v)
            self.d.post(self.d.at("kube", "/deactivate"), volume=v)
        self.task("POST", "/rollback", volume=v, snapname="mine")
        self.d.done(self.d.delete(self.d.at("kube", "/content/" + v)))
        self.assertEqual(self.trash(), [])

    def test_the_copy_of_a_mirrored_image(self):
        v = self.volume()
        self.enable_mirroring("vm-100-disk-0")
        self.python("rbd.Image(io(sys.argv[1]), 'vm-100-disk-0').mirror_image_demote()", self.pool)
        self.assertIn("promote it first", self.free_fails(v))
        self.assertIn("promote it first", self.fails(self.d.request("POST", self.d.at("kube", "/snapshot"), {"volume": v, "snapname": "s1"})))
        self.assertEqual((self.d.volids("kube"), self.trash()), ([v], []))

    def test_a_guest_beside_rbd_mirror_still_counts(self):
        v = self.volume()
        self.volume(101)
        self.enable_mirroring("vm-101-disk-0")
        self.opened("vm-101-disk-0", True)
        self.opened("vm-100-disk-0", False)
        self.assertIn("has it open", self.free_fails(v))


class Definition(CephTest):
    def test_active_volumes_keep_their_place(self):
        self.add_rbd(pool="rbd")
        self.d.pvesm("add", "dir", "files", "--path", self.tmp + "/files", "--shared", "1", "--content", "images")
        volumes = [self.d.alloc(storage, vmid=100, size="4096") for storage in ("kube", "files")]
        for volume in volumes:
            self.d.pvesm("activate", volume)
        changes = f"kube --pool {self.fresh_pool()}", "kube --namespace site", "files --content-dirs images=disks"
        for change in changes:
            with self.subTest(change):
                self.assertIn("is active on node 'n1'", self.d.pvesm("set", *change.split(), check=False).err)
        for change in ("kube --delete pool", "kube --monhost 127.0.0.1:3300", "files --content-dirs iso=cds",
                       changes[0] + " --force", "kube --pool rbd --force"):
            self.d.pvesm("set", *change.split())
        for volume in volumes:
            self.d.pvesm("deactivate", volume)
        for change in changes:
            self.d.pvesm("set", *change.split())

    def test_the_volumes_of_stopped_guests_keep_their_place(self):
        pool = self.add_rbd(username="own", keyring=self.new_key("own", mon="profile rbd", osd="profile rbd pool=own, profile rbd pool=empty"),
                            pool=self.fresh_pool("own"))
        pathlib.Path(self.d.add_dir("files", content="images,iso"), "template/iso/a.iso").touch()
        disks = [self.d.alloc(storage, vmid=100, size="4096") for storage in ("kube", "files")]
        write_conf(self.d, 100, f"scsi0: {disks[0]}\nscsi1: {disks[1]}\nide2: files:iso/a.iso,media=cdrom\n")
        others = self.fresh_pool("empty"), self.fresh_pool("denied"), "mistyped"
        for change, back in (*((f"kube --pool {other}", f"kube --pool {pool}") for other in others),
                             ("kube --namespace site", "kube --delete namespace"),
                             ("files --content-dirs images=disks", "files --delete content-dirs"),
                             ("files --content-dirs iso=cds", "files --delete content-dirs")):
            with self.subTest(change):
                said = self.d.pvesm("set", *change.split(), check=False).err
                self.d.pvesm("set", *change.split(), "--force")
                self.d.pvesm("set", *back.split())
                self.assertIn("guest 100 needs volume", said)
        self.d.pvesm("set", "files", "--content-dirs", "backup=saved,images=images")
        write_conf(self.d, 101, "hookscript: files:snippets/hook\n", node="n2")
        self.assertIn("guest 101 needs volume", self.d.pvesm("set", "files", "--content-dirs", "snippets=hooks", check=False).err)
        self.d.pvesm("set", "kube", "--disable", "1")
        self.assertIn("guest 100 needs volume", self.d.pvesm("set", "kube", "--pool", "rbd", check=False).err)


if __name__ == "__main__":
    main()
