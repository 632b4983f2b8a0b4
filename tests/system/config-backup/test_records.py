#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What follows from the table of records: backup and restore, the list of unfinished work, the doctor's checks."""
import io
import os
import shutil
import tarfile
import time

from tests.lib.base.harness import NODE, DaemonTest, main, needs_root, run, tmpfs, wait_until

OURS = "priv/storaged/"


class RecordTest(DaemonTest):
    def setUp(self):
        super().setUp()
        self.pve = os.path.join(self.root, "etc/pve")
        self.file = os.path.join(self.tmp, "backup.tar.gz")
        for storage in ("old", "new"):
            self.d.add_dir(storage, shared=1, content="images")

    def put(self, name, text):
        os.makedirs(os.path.dirname(f"{self.pve}/{name}"), exist_ok=True)
        with open(f"{self.pve}/{name}", "w", encoding="utf-8") as f:
            f.write(text)

    def text(self, name):
        with open(f"{self.pve}/{name}", encoding="utf-8") as f:
            return f.read()

    def has(self, name):
        return os.path.lexists(f"{self.pve}/{name}")

    def begin_drain(self):
        with open(self.d.path(self.d.alloc("old", 100, size="4M")), "wb") as f:
            f.write(b"x" * (4 << 20))
        upid = self.d.post(self.d.at("old", "/drain"), to="new", bwlimit=1)
        wait_until(lambda: [w["state"] for w in self.d.get("/cluster/work") if w["kind"] == "move"] == ["running"], "the move has begun")
        return upid


class Restore(RecordTest):
    def back_up(self):
        self.d.pvesm("config", "backup", self.file)

    def restore(self, *args):
        result = self.d.pvesm("config", "restore", self.file, *args, "--output-format", "json").json
        return {row["path"]: row["action"] for row in result["files"]}

    def restore_refused(self, text, *args):
        before = self.state()
        r = self.d.pvesm("config", "restore", self.file, *args, check=False)
        self.assertNotEqual(r.rc, 0)
        self.assertIn(text, r.err)
        self.assertEqual(self.state(), before)

    def pack(self, *members, fmt=tarfile.PAX_FORMAT):
        with tarfile.open(self.file, "w:gz", format=fmt) as archive:
            for name, data in members:
                info = tarfile.TarInfo(name)
                if isinstance(data, str):
                    info.type, info.linkname, data = tarfile.SYMTYPE, data, b""
                info.size = len(data)
                archive.addfile(info, io.BytesIO(data))

    def lose_everything(self):
        self.d.stop()
        shutil.rmtree(self.pve)
        self.start_daemon()

    def test_a_backup_is_private_and_has_only_configuration(self):
        self.d.pvesm("activate", self.d.alloc("old", 100))
        long_name = "firewall/" + "x" * 120
        for name in ("priv/storage/old.pw", long_name, "corosync.conf", "priv/lock/x/y", OURS + "ca.key", "storage.cfg.tmp.n2"):
            self.put(name, name)
        with open(self.file, "w", encoding="utf-8"):
            os.chmod(self.file, 0o644)
        self.back_up()
        self.assertEqual(os.stat(self.file).st_mode & 0o777, 0o600)
        self.assertEqual(run("tar", "-tzf", self.file).lines,
                         ["corosync.conf", long_name, "priv/storage/old.pw", OURS + "changes/new", OURS + "changes/old", "storage.cfg"])
        self.assertNotEqual(self.d.pvesm("config", "backup", self.tmp, check=False).rc, 0)

    def test_everything_comes_back_into_an_empty_directory(self):
        disk = self.d.alloc("old", 100)
        self.d.pvesm("shared-volume", "add", disk)
        self.d.post("/access/users", userid="ann@pve")
        self.put("priv/storage/old.pw", "secret")
        self.put("nodes/n9/qemu-server/100.conf", "name: a\nlock: backup\nmemory: 1\n")
        self.put("ha/resources.cfg", "vm: 100\n")
        self.put("corosync.conf", "totem {}\n")
        self.back_up()
        self.lose_everything()
        before = self.state()
        planned = self.restore("--dry-run")
        self.assertEqual(self.state(), before)
        self.assertEqual(self.restore(), planned)
        self.assertEqual([name for name, action in planned.items() if action != "add"], ["corosync.conf", "ha/resources.cfg"])
        self.assertEqual(self.d.volids("old"), [disk])
        self.assertIn(disk, self.d.pvesm("shared-volume", "list", "old").out)
        self.assertIn("ann@pve", [u["userid"] for u in self.d.get("/access/users")])
        self.assertEqual(os.stat(self.pve + "/priv/storage/old.pw").st_mode & 0o777, 0o600)
        self.assertEqual(self.text("nodes/n9/qemu-server/100.conf"), "name: a\nmemory: 1\n")
        self.assertFalse(self.has("corosync.conf") or self.has("ha"))
        self.assertEqual(self.restore("--only", "ha"), {"ha/resources.cfg": "add"})

    def test_access_files_and_jobs_are_replaced_only_by_name(self):
        names = ["domains.cfg", "jobs.cfg", "priv/realm/office.pw", "priv/shadow.cfg", "priv/token.cfg", "user.cfg"]
        for name in names:
            self.put(name, "# old\n")
        self.back_up()
        for name in names:
            self.put(name, "# new\n")
        done = self.restore()
        self.assertEqual([(done[name], self.text(name)) for name in names], [("keep", "# new\n")] * len(names))
        self.assertEqual(self.restore("--only", "user.cfg,jobs.cfg"), {"user.cfg": "replace", "jobs.cfg": "replace"})

    def test_an_archive_of_tar_starts_no_drain(self):
        self.d.pvesm("activate", self.d.alloc("new", 300))
        upid = self.begin_drain()
        self.put(OURS + "of-a-newer-release", "")
        run("sh", "-c", f"cd {self.pve} && find * -type f | tar -czf {self.file} -T -", check=False)  # temporary files may vanish meanwhile
        self.d.pvesm("undrain", "old")
        self.d.wait_task(upid)
        self.lose_everything()
        done = self.restore()
        self.assertEqual(done[OURS + "drains/old.json"], "skip")
        self.assertEqual(sorted(name for name, action in done.items() if action != "skip"),
                         [OURS + "changes/new", OURS + "changes/old", "storage.cfg"])
        self.d.stop()
        self.start_daemon()
        self.assertEqual(self.d.get(self.d.at("old", "/drain"))["state"], "open")
        self.assertEqual(self.d.get(self.d.at("new", "/holders"), volume="new:300/vm-300-disk-0.raw"), [])

    def test_what_is_live_stays(self):
        disk = self.d.alloc("new", 300)
        self.d.pvesm("shared-volume", "add", disk)
        for name in ("priv/storage/old.pw", "nodes/a/qemu-server/1.conf", "nodes/a/qemu-server/2.conf", "nodes/gone/lxc/3.conf"):
            self.put(name, "then")
        self.back_up()
        self.d.pvesm("shared-volume", "remove", disk)
        self.d.pvesm("activate", disk)
        self.d.put("/storage/new", content="images,iso")
        shutil.rmtree(self.pve + "/nodes")
        for name in ("priv/storage/old.pw", "nodes/a/qemu-server/1.conf", "nodes/b/qemu-server/2.conf"):
            self.put(name, "now")
        self.put(OURS + "removed-nodes", "7 1 gone\n")
        upid = self.begin_drain()
        result = self.d.pvesm("config", "restore", self.file, "--output-format", "json").json
        self.assertEqual([row["path"] for row in result["files"] if "reason" not in row], ["storage.cfg"])
        self.assertEqual(self.d.get("/storage/new")["content"], "images")
        self.assertEqual([self.text("priv/storage/old.pw"), self.text("nodes/a/qemu-server/1.conf")], ["now", "now"])
        self.assertFalse(self.has("nodes/a/qemu-server/2.conf") or self.has("nodes/gone"))
        self.assertEqual([h["what"] for h in self.d.get(self.d.at("new", "/holders"), volume=disk)], ["lease"])
        self.assertEqual(self.d.get(self.d.task(upid) + "/status")["status"], "running")
        self.file = result["previous"]
        self.assertEqual({name: action for name, action in self.restore().items() if (action, "/marks/" in name) != ("skip", True)},
                         {"storage.cfg": "replace"})
        self.assertIn("iso", self.d.get("/storage/new")["content"])

    def test_a_storage_in_use_is_not_lost(self):
        self.back_up()
        self.d.add_dir("later", shared=1, content="images")
        disk = self.d.alloc("later", 100)
        self.d.pvesm("activate", disk)
        self.restore_refused("storage 'later' is in use")
        self.d.pvesm("deactivate", disk)
        self.put(OURS + "separate/n2.json", '{"version":1,"node":"n2","storage":"x","state":"waiting"}')
        self.restore_refused("node 'n2' is being separated")
        os.unlink(f"{self.pve}/{OURS}separate/n2.json")
        self.assertEqual(self.restore(), {"storage.cfg": "replace"})

    def test_a_stopped_guest_keeps_the_storage_that_it_has_moved_to(self):
        guest = f"nodes/{NODE}/qemu-server/100.conf"
        disk = self.d.alloc("old", 100)
        self.put(guest, f"scsi0: {disk}\n")
        self.back_up()
        self.d.add_dir("later", shared=1, content="images")
        self.d.pvesm("move", disk, "later", "--delete")
        self.assertIn("later:", self.text(guest))
        self.restore_refused("storage 'later' is in use by guest 100, but the backup lacks it", "--dry-run")
        self.restore_refused("storage 'later' is in use by guest 100, but the backup lacks it")

    def test_a_storage_in_use_stays_where_it_is(self):
        self.back_up()
        self.d.delete("/storage/old")
        self.d.add_dir("old", path=self.tmp + "/elsewhere", shared=1, content="images")
        disk = self.d.alloc("old", 100)
        self.d.pvesm("activate", disk)
        self.restore_refused("storage 'old' is in use, but the backup gives it another value of 'path'")
        self.put("storage.cfg", self.text("storage.cfg").replace(f"path {self.tmp}/elsewhere", "paht /typo"))
        broken = self.text("storage.cfg")
        self.put("storage.cfg", broken.replace("paht /typo", f"paht /typo\n\tnodes {NODE}"))
        self.restore_refused("another value of 'nodes'")
        self.put("storage.cfg", broken)
        self.assertEqual(self.restore()["storage.cfg"], "replace", "a broken definition may be repaired")

    def test_a_node_that_is_leaving_gets_no_storages_back(self):
        self.back_up()
        self.d.delete("/storage/old")
        with open(self.root + "/var/lib/storaged/separate.json", "w", encoding="utf-8") as f:
            f.write(f'{{"version":1,"node":"{NODE}","storage":"new","state":"failed"}}')
        self.restore_refused(f"node '{NODE}' is being separated")

    def test_a_backup_from_before_a_separation_is_refused(self):
        guest = f"nodes/{NODE}/qemu-server/100.conf"
        self.put(guest, "memory: 1\n")
        self.back_up()
        self.d.delete("/storage/old")
        os.unlink(f"{self.pve}/{guest}")
        now = int(time.time())
        for path, node in ((self.root + "/var/lib/storaged/separate.json", NODE), (f"{self.pve}/{OURS}separate/n2.json", "n2")):
            os.makedirs(os.path.dirname(path), exist_ok=True)
            for left in (now + 1, now - 600):
                with open(path, "w", encoding="utf-8") as f:
                    f.write(f'{{"version":1,"node":"{node}","storage":"x","state":"done","time":{now + 9},'
                            f'"steps":{{"leave":{{"state":"done","time":{left}}}}}}}')
                if left > now:
                    self.restore_refused(f"from before node '{node}' was separated")
                    self.assertEqual(self.restore("--only", "nodes"), {guest: "skip"})
            self.assertEqual(self.restore("--dry-run")["storage.cfg"], "replace")

    # Guarantee: no-lost-write
    def test_a_guest_with_an_outdated_disk_stays_out(self):
        guest = f"nodes/{NODE}/qemu-server/100.conf"
        disk = self.d.alloc("old", 100)
        self.put(guest, f"scsi0: {disk}\n")
        self.back_up()
        self.d.pvesm("move", disk, "new")
        os.unlink(f"{self.pve}/{guest}")
        self.assertEqual(self.restore()[guest], "skip")
        self.assertEqual(self.restore("--only", guest), {guest: "add"})
        self.back_up()  # the old disk and its mark, as during a move
        self.lose_everything()
        self.assertEqual(self.restore()[guest], "skip")
        self.assertFalse(self.has(OURS + "marks"))

    # Guarantee: no-lost-write
    def test_a_destroyed_guest_gets_no_disk_of_another_guest(self):
        disk, folder = self.d.alloc("old", 100), f"nodes/{NODE}/qemu-server/"
        image = "ide2: old:iso/a.iso,media=cdrom\n"
        self.put(folder + "100.conf", f"unused0: {disk}\n")
        self.put(folder + "101.conf", image)
        self.back_up()
        shutil.rmtree(self.pve + "/nodes")
        self.put(folder + "200.conf", f"{image}scsi0: {disk}\n")
        self.assertEqual(self.restore("--only", "nodes"), {folder + "100.conf": "skip", folder + "101.conf": "add"})

    def test_a_disk_that_guests_share_keeps_none_of_them_out(self):
        disk, folder = self.d.alloc("old", 100), f"nodes/{NODE}/qemu-server/"
        self.d.pvesm("shared-volume", "add", disk)
        for vmid in (100, 101):
            self.put(f"{folder}{vmid}.conf", f"scsi1: {disk}\n")
        self.back_up()
        os.unlink(f"{self.pve}/{folder}101.conf")
        self.assertEqual(self.restore(), {folder + "101.conf": "add"})

    def test_a_clone_comes_back_although_its_template_has_moved(self):
        base, guest = "old:100/base-100-disk-0.raw", f"nodes/{NODE}/qemu-server/101.conf"
        self.put(guest, f"scsi0: {base}/101/vm-101-disk-0.qcow2\n")
        self.put(OURS + "marks/old%3A100%2Fbase-100-disk-0.raw.json",
                 f'{{"volume":"{base}","state":"moved","from":"{base}","node":"{NODE}","id":"x"}}')
        self.back_up()
        os.unlink(f"{self.pve}/{guest}")
        self.assertEqual(self.restore()[guest], "add")

    def test_a_storage_in_use_stays_shared(self):
        self.d.put("/storage/old", shared=0)
        self.back_up()
        self.d.put("/storage/old", shared=1)
        self.d.pvesm("activate", self.d.alloc("old", 100))
        self.restore_refused("storage 'old' is in use, but the backup gives it another value of 'shared'")

    def test_a_storage_in_use_gets_only_harmless_changes(self):
        now = ("rbd: ceph\n\tpool b\n\tnodes n8,n9\n\tcontent images,rootdir\n\niscsi: san\n\tportal 127.0.0.1\n\ttarget iqn.b\n\tnodes n9\n\n"
               "lvm: vg\n\tvgname g1\n\tbase san:0.0.0.scsi-1\n\tnodes n9\n\nunheard: odd\n\tplace b\n")
        self.put("storage.cfg", now)
        self.put("nodes/n9/qemu-server/100.conf", "scsi0: ceph:vm-100-disk-0\nscsi1: vg:vm-100-disk-0\nscsi2: odd:vm-100-disk-0\n"
                 "ide2: local:iso/a.iso,media=cdrom\n")
        local = "dir: local\n\tpath /var/lib/vz\n\tshared 0\n\tcontent %s\n\nrbd:"
        for key, a, b in (("pool", "pool b", "pool a"), ("namespace", "pool b", "pool b\n\tnamespace a"), ("nodes", "n8,n9", "n8"),
                          ("disable", "pool b", "pool b\n\tdisable"), ("content", "images,", ""),
                          ("place", "place b", "place a"), ("shared", "vgname g1", "vgname g1\n\tshared 1"), ("content", "rbd:", local % "backup")):
            with self.subTest(b):
                self.pack(("storage.cfg", now.replace(a, b).encode()))
                self.restore_refused(f"in use by guest 100, but the backup gives it another value of '{key}'", "--dry-run")
        self.pack(("storage.cfg", now.replace("iqn.b", "iqn.a").encode()))
        self.restore_refused("'vg' is in use by guest 100, but the backup lacks or changes the storage of its 'base'", "--dry-run")
        for a, b in (("pool b", "pool b\n\tbwlimit default=1\n\tkrbd 0"), (",rootdir", ""), ("n8,n9", "n9,n8"), ("rbd:", local % "iso")):
            self.pack(("storage.cfg", now.replace(a, b).encode()))
            self.assertEqual(self.restore("--dry-run"), {"storage.cfg": "replace"})
        os.unlink(self.pve + "/storage.cfg")
        self.pack(("storage.cfg", now.replace("rbd:", local % "backup").encode()))
        self.assertEqual(self.restore("--dry-run"), {"storage.cfg": "add"})

    def test_a_default_that_is_spelled_out_is_no_change(self):
        self.d.pvesm("activate", self.d.alloc("old", 100))
        now = self.text("storage.cfg")
        self.pack(("storage.cfg", now.replace("dir: old\n", "dir: old\n\tcreate-subdirs 1\n").encode()))
        self.assertEqual(self.restore("--dry-run"), {"storage.cfg": "replace"})
        self.pack(("storage.cfg", now.replace("dir: old\n", "dir: old\n\tcreate-subdirs 0\n").encode()))
        self.restore_refused("another value of 'create-subdirs'")

    def test_old_definitions_come_back_with_a_warning(self):
        def warning(*args):
            return self.d.pvesm("config", "restore", self.file, *args, "--output-format", "json").json.get("warning")

        self.d.pvesm("set", "new", "--prune-backups", "keep-last=3")
        self.back_up()
        self.d.pvesm("set", "old", "--prune-backups", "keep-last=1")
        self.assertIsNone(warning("--dry-run"), "the backup keeps all")
        self.d.pvesm("set", "new", "--prune-backups", "keep-last=30")
        self.assertRegex(warning("--dry-run"), "^these storages get their old prune-backups[^']*: 'new'$")
        self.d.delete("/storage/old")
        self.assertRegex(warning(), "old definition[^']*: 'old'. Also, .* prune-backups[^']*: 'new'$")
        self.assertIsNone(warning())
        os.unlink(self.pve + "/storage.cfg")
        self.assertRegex(warning(), "old definition[^']*: 'old', 'new'$")

    def test_a_guest_comes_back_with_a_warning(self):
        guest = f"nodes/{NODE}/qemu-server/100.conf"
        self.pack((guest, b"memory: 1\n"))
        for args in (["--dry-run"], ["--dry-run", "--only", guest], []):
            self.assertRegex(self.d.pvesm("config", "restore", self.file, *args).out, "warning: .* outdated copy")
        self.assertNotIn("warning", self.d.pvesm("config", "restore", self.file).out)

    def test_odd_names_do_not_spoil_a_backup(self):
        latin1 = os.fsdecode(b"Gr\xfc\xdfe.txt")
        for name in (latin1, "storage.cfg\r", "authkey.pub.old"):
            self.put(name, "x")
        self.back_up()
        self.assertIn("the backup leaves out 'storage.cfg", self.d.log)
        self.lose_everything()
        self.assertEqual(set(self.restore().values()), {"add"})
        self.assertEqual(self.text(latin1), "x")
        self.assertFalse(self.has("authkey.pub.old"), "a key that was replaced")

    def test_an_archive_of_the_host_stays_out(self):
        for root in ("", "./", "/"):
            self.pack((root + "etc/hosts", b"x"), (root + "etc/pve/user.cfg", b""))
            self.restore_refused(f"invalid path '{root}etc/hosts'")
            self.pack((root + "etc/pve/user.cfg", b""))
            self.assertEqual(self.restore("--dry-run"), {"user.cfg": "add"})

    # Guarantee: true-copies
    def test_a_bad_archive_changes_nothing(self):
        good = ("user.cfg", b"user:ann@pve:1:0::::::\n")
        for name in ("../escaped", self.tmp + "/escaped", "a/../../escaped", "a//b", "a\nb", "x" * 200 + "/../../escaped"):
            for fmt in (tarfile.PAX_FORMAT, tarfile.GNU_FORMAT):
                self.pack(good, (name, b"x"), fmt=fmt)
                self.restore_refused("invalid path")
        for members in ((good, good), (good, ("out", self.tmp), ("out/escaped", b"x"))):
            self.pack(*members)
            self.restore_refused("collides")
        self.pack(("README", b"x"))
        self.restore_refused("not a backup")
        self.pack(good, ("notes", os.urandom(2 << 20)))
        self.restore_refused("has no 'user'", "--only", "user")
        with open(self.file, "rb") as f:
            whole = f.read()
        for data in (whole[:-3], whole[:len(whole) // 2], whole[:9999] + b"?!" + whole[10001:], b"", b"text" * 500):
            with open(self.file, "wb") as f:
                f.write(data)
            self.restore_refused("incomplete or damaged")
        self.pack(good, ("link", "/"), (OURS + "resume.json", b"{"))
        self.assertEqual(self.restore(), {"user.cfg": "add", "link": "skip", OURS + "resume.json": "skip"})
        self.assertFalse(self.has("link") or os.path.exists(self.tmp + "/escaped"))

    # Guarantee: true-copies
    @needs_root()
    def test_a_full_disk_keeps_the_old_files(self):
        self.put("notes/large", os.urandom(1 << 17).hex())
        self.back_up()
        with tmpfs(self.tmp + "/small", "64k") as small:
            with open(small + "/backup", "w", encoding="utf-8") as f:
                f.write("last night")
            r = self.d.pvesm("config", "backup", small + "/backup", check=False)
            self.assertIn("No space left", r.err)
            self.assertEqual([(name, os.path.getsize(f"{small}/{name}")) for name in os.listdir(small)], [("backup", 10)])
        self.lose_everything()
        with tmpfs(self.pve + "/notes", "64k"):
            self.assertIn("0 of 4 files were restored", self.d.pvesm("config", "restore", self.file, check=False).err)
            self.assertEqual(os.listdir(self.pve + "/notes"), [])
        self.assertEqual(set(self.restore().values()), {"add"})


class Work(RecordTest):
    def findings(self, path, *codes):
        return [(row["code"], row.get("object")) for row in self.d.get(path) if row["code"] in codes]

    def test_a_stopped_drain_is_listed_and_its_commands_work(self):
        self.assertEqual(self.d.pvesm("work", "list").out, "There is no unfinished work.\n")
        upid = self.begin_drain()
        self.assertIn(("drain", "old", "running", upid), [(w["kind"], w["object"], w["state"], w.get("upid")) for w in self.d.get("/cluster/work")])
        self.assertEqual(self.findings("/cluster/doctor", "WORK_STOPPED"), [])
        self.d.pvesm("task", "stop", upid)
        self.d.wait_task(upid)
        (work,) = wait_until(lambda: (rows := self.d.get("/cluster/work")) and len(rows) == 1 and rows, "the move is settled")
        self.assertEqual(work["state"], "stopped")
        self.assertIn("  continue: pvesm drain old --to new\n  undo:     pvesm undrain old\n", self.d.pvesm("work", "list").out)
        self.assertEqual(self.findings("/cluster/doctor", "WORK_STOPPED"), [("WORK_STOPPED", "old")])
        self.assertEqual(self.findings("/cluster/problems", "WORK_STOPPED"), [("WORK_STOPPED", "old")])
        self.assertEqual(self.findings("/cluster/upgrade-check", "WORK_UNFINISHED"), [("WORK_UNFINISHED", "old")])
        self.d.pvesm("cluster", "upgrade-check")
        self.d.pvesm(*work["resume"].split()[1:])
        self.assertEqual(self.d.get("/cluster/work"), [])

    def test_a_setup_whose_task_is_gone_has_stopped(self):
        node = self.d.get("/nodes")[0]["node"]
        self.put(OURS + "setups/san.json", '{"storage":"san","wwid":"36001405aaaaaaaaaaaaaaaaaaaaaaaaa","vgname":"g","step":"create",'
                 f'"properties":{{}},"node":"{node}","upid":"UPID:{node}:00000001:00000001:00000001:x:san:root@pam:"}}')
        (work,) = self.d.get("/cluster/work")
        self.assertEqual((work["state"], work["since"]), ("stopped", 1))
        self.d.pvesm(*work["undo"].split()[1:], "--keep")
        self.assertEqual(self.d.get("/cluster/work"), [])

    def test_work_that_has_just_succeeded_has_not_stopped(self):
        upid = self.d.delete(self.d.at("old", "/content/" + self.d.alloc("old", 100)))
        self.d.done(upid)
        self.put(OURS + "drains/old.json", f'{{"version":1,"storage":"old","to":["new"],"user":"root@pam","node":"{NODE}",'
                 f'"upid":"{upid}","state":"running"}}')  # as it was read a moment before the end
        self.assertEqual(self.findings("/cluster/doctor", "WORK_STOPPED"), [])

    def test_a_join_without_progress_is_stuck(self):
        journal = os.path.join(self.root, "var/lib/storaged/join.json")
        with open(journal, "w", encoding="utf-8") as f:
            f.write('{"corosync_conf":"","step":"start"}')
        self.assertEqual(self.findings("/cluster/doctor", "WORK_STOPPED"), [])
        os.utime(journal, (1, 1))
        self.assertEqual(len(self.findings("/cluster/doctor", "WORK_STOPPED")), 1)

    def test_the_doctor_names_damaged_records(self):
        self.assertEqual(self.findings("/cluster/doctor", "RECORDS", "RECORD_DAMAGED"), [("RECORDS", None)])
        damaged = [OURS + name for name in ("leases/old/x", "resume.json", "host-ids", "drains/old.json")]
        for name in damaged + [OURS + "changes/old", OURS + "leases/old/x.tmp.n2"]:
            self.put(name, "{}" if "leases" in name else "{")
        self.assertEqual(self.findings("/cluster/doctor", "RECORDS", "RECORD_DAMAGED"),
                         [("RECORD_DAMAGED", f"{self.pve}/{name}") for name in damaged])
        self.assertEqual([(w["object"], w["state"]) for w in self.d.get("/cluster/work")], [("old", "damaged")])


if __name__ == "__main__":
    main(namespace=True)
