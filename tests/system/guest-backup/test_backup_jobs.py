#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Backup jobs: when they run, what they keep, their alarms, and how they give way to the guest."""
import json
import os
import pathlib
import re
import shutil
import signal
import unittest

from tests.lib.api.monitoring import Inbox
from tests.lib.base.harness import IS_ASAN, DaemonTest, main, wait_until
from tests.lib.guests.backups import WithBackups
from tests.lib.guests.libvirtd import PATIENCE, has_libvirt
from tests.lib.guests.migrating import Migrating


def watch_alarms(daemon, folder):
    daemon.pvesm("monitor", "set", "--delay", "0", "--interval", "1")
    Inbox(daemon, folder)


def wait_alarms(daemon, *kinds):
    """Waits until the open alarms about backups are of these kinds, and returns their text."""
    def read():
        alarms = [alarm for alarm in daemon.get("/cluster/alarms") if alarm["id"].startswith("backup-")]
        return sorted(re.match("[a-z-]+", alarm["id"])[0] for alarm in alarms) == sorted(kinds) and repr(alarms)
    return wait_until(read, f"the alarms are {kinds}", PATIENCE, 0.2)


def wait_state(daemon, state):
    return wait_until(lambda: [d for d in daemon.get("/cluster/backup-info/guests") if d["state"] == state], f"a backup is {state}", PATIENCE, 0.1)[0]


def wait_backup_copying(daemon):
    def find():
        tasks = [t["upid"] for t in daemon.get("/nodes/localhost/tasks", source="active") if t["type"] == "qmbackup"]
        return tasks and daemon.get(daemon.task(tasks[0]) + "/status").get("progress") and tasks[0]
    return wait_until(find, "a scheduled backup copies", PATIENCE, 0.05)


@unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")
class Jobs(WithBackups, DaemonTest):
    def add_job(self, *options, schedule="yearly", check=True):
        return self.d.pvesm("backup-job", "add", "night", "--schedule", schedule, "--storage", "nas", *options, check=check)

    def copy_to_year(self, backup, year, job="night"):
        """Makes an older backup of that job. One of 0.6.0 has no job."""
        def redate(name):
            return re.sub(r"-\d{8}T", f"-{year}0601T", name)
        for path in self.dump.glob(self.file_of(backup, "*").name):
            shutil.copy(path, self.dump / redate(path.name))
        file = self.file_of(redate(backup), "json")
        file.write_text(json.dumps({key: value for key, value in {**json.loads(file.read_text()), "job": job}.items() if value is not None}))
        return redate(backup)

    def make_old_backups(self, *jobs):
        made = self.back_up()
        old = [self.copy_to_year(made, 2001 + i, job) for i, job in enumerate(jobs)]
        self.d.pvesm("free", made)
        return old

    def wait_backed_up(self, n_before):
        """Waits until a job has made one backup, and is done with pruning."""
        def ended():
            return [t for t in self.d.get("/nodes/localhost/tasks") if t["type"] == "qmbackup" and t.get("status") == "OK"]
        wait_until(lambda: len(ended()) > n_before, "the job has run", PATIENCE, 0.1)

    def findings(self):
        return self.d.pvesm("doctor", check=False).out

    def test_a_job_backs_up_at_once_and_then_on_schedule(self):
        self.assertEqual([g["name"] for g in self.d.get("/cluster/backup-info/not-backed-up")], ["web"])
        self.add_job("--all", "1", "--exclude-disks", "web:vdb")
        wait_state(self.d, "current")
        [first] = self.backups()
        self.assertEqual([name.split(".", 1)[1] for name in self.files()], ["json", "xml", "vda.qcow2"])
        self.assertEqual(self.d.get("/cluster/backup-info/not-backed-up"), [])
        self.assertRegex(self.d.pvesm("backup-job", "list").out, r"night +yearly +nas +\d{4}-01-01 00:00 +all")
        self.assertRegex(self.d.pvesm("backup-job", "check").out, r"web .* night .* current")

        self.d.kill()
        self.start_daemon()
        wait_state(self.d, "current")
        self.assertEqual(self.backups(), [first])

        self.d.pvesm("backup-job", "set", "night", "--schedule", "*:*:*", "--prune-backups", "keep-last=1")
        wait_until(lambda: first not in self.backups(), "the next backup replaces the first", PATIENCE, 0.1)
        self.d.pvesm("backup-job", "remove", "night")
        self.wait_clean()
        self.d.pvesm("guest", "verify", self.backups()[-1])

    def test_a_backup_without_a_disk_does_not_replace_one_that_has_it(self):
        def add(name, *options):
            self.d.pvesm("backup-job", "add", name, "--schedule", "yearly", "--storage", "nas", "--all", "1", *options)
            wait_until(lambda: (name, "current") in [(d["job"], d["state"]) for d in self.d.get("/cluster/backup-info/guests")],
                       f"{name} is current", PATIENCE, 0.1)
        add("system", "--exclude-disks", "web:vdc,web:vdb,web:vdb")
        add("full")
        partial, full = self.backups()
        self.assertRegex(partial, r"-without-vdb.json$")
        self.assertIn("verified vdb", self.d.pvesm("guest", "verify", full).out)

        newer = self.back_up(**{"exclude-disks": "vdb,vdc"})
        self.d.pvesm("prune-backups", "nas", "--keep-daily", "1")
        self.assertEqual(self.backups(), [full, newer])
        self.assertIn("invalid disk '../x'", self.d.pvesm("guest", "backup", "web", "--storage", "nas", "--exclude-disks", "../x", check=False).err)

    def test_a_job_prunes_only_backups_with_its_own_disks(self):
        made = self.back_up()
        full = [self.copy_to_year(made, year) for year in (2001, 2002)]
        self.d.pvesm("free", made)
        made = self.back_up(**{"exclude-disks": "vdb"})
        partial = self.copy_to_year(made, 2003)
        self.d.pvesm("free", made)
        self.add_job("--all", "1", "--exclude-disks", "web:vdb", "--prune-backups", "keep-last=1")
        wait_until(lambda: partial not in self.backups(), "the job has pruned", PATIENCE, 0.1)
        self.assertEqual(self.backups()[:-1], full)

    def test_a_job_prunes_and_counts_only_its_own_backups(self):
        own, *others = self.make_old_backups("night", "monthly", None, "by hand")
        by_hand = self.back_up()
        self.add_job("--all", "1", "--prune-backups", "keep-last=1")
        self.wait_backed_up(2)
        self.assertEqual(self.backups()[:-1], [*others, by_hand])
        self.assertNotIn(own, self.backups())

    def test_a_backup_of_the_previous_release_counts(self):
        made = self.back_up()
        file = self.file_of(made, "json")
        file.write_text(file.read_text().replace('"job"', '"unknown"'))
        self.add_job("--all", "1")
        wait_state(self.d, "current")
        self.assertEqual(self.backups(), [made])

    # Guarantee: true-copies
    def test_a_job_that_does_not_do_what_it_says_prunes_nothing(self):
        old = self.make_old_backups("night", "night")
        self.d.pvesm("set", "nas", "--prune-backups", "keep-last=1")
        job = "vzdump: night\n\tschedule yearly\n\tstorage nas\n\tvmid web\n"
        lines = {"\n\tprune-backups keep-last=30\n": "line 6", "prune-backups keep-last=30\n": "line 5",
                 "\tprune-backups: keep-last=30\n": "line 5",
                 "\tprotected 1\n": "'protected'", "\tscript /bin/true\n": "'script'", "\tmode stop\n": "'mode'",
                 "\tvmid web\n": "replaces an earlier",
                 "\nvzdump: db # the database\n": "second word", "\nvzdmp: db\n": "'vzdmp'", "\texclude-disks web:sdb\n": "no disk web:sdb",
                 "\tremove 0\n\tmailto root\n\tmode snapshot\n": None}
        for n, (line, finding) in enumerate(lines.items(), 1):
            with self.subTest(line):
                pathlib.Path(self.root, "etc/pve/new").write_text(job + line)
                os.rename(self.root + "/etc/pve/new", self.root + "/etc/pve/jobs.cfg")
                self.wait_backed_up(n)
                self.assertEqual(self.backups()[:-1], old)
                if finding:
                    self.assertIn(finding, self.findings())
                self.assertEqual("prunes nothing" in self.d.pvesm("backup-job", "list").err, bool(finding))
                self.d.pvesm("backup-job", "remove", "night")
                self.d.pvesm("backup-job", "check")
                self.d.pvesm("free", self.backups()[-1])

    def test_a_job_for_a_node_that_does_not_exist_is_reported(self):
        pathlib.Path(self.root, "etc/pve/jobs.cfg").write_text("vzdump: night\n\tschedule yearly\n\tstorage nas\n\tall 1\n\tnode n1,n2\n")
        wait_until(lambda: "'n1,n2' is not a node" in self.findings(), "the job is reported", PATIENCE, 0.2)

    def test_a_new_disk_does_not_inherit_an_exclusion_in_silence(self):
        self.virsh("destroy", "web")
        self.add_job("--all", "1", "--exclude-disks", "web:vdb")
        self.wait_backed_up(0)
        self.d.pvesm("guest", "disk", "remove", "web", "vdb", "--free")
        self.d.pvesm("guest", "disk", "add", "web", "--storage", "two", "--size", "8M", "--format", "qcow2")
        self.assertEqual(self.d.volids("two"), [self.second])
        wait_until(lambda: f"leaves out web:vdb, which was '{self.second}'" in self.findings(), "the job is reported", PATIENCE, 0.2)
        self.d.pvesm("backup-job", "set", "night", "--exclude-disks", "web:vdb")
        self.assertEqual(self.d.pvesm("backup-job", "list").err, "")

    def test_a_backup_that_lacks_a_file_is_due_again(self):
        self.add_job("--all", "1")
        self.wait_backed_up(0)
        [first] = self.backups()
        next(self.dump.glob("layer-*.vdb.qcow2")).unlink()
        self.d.pvesm("backup-job", "set", "night", "--comment", "updates the plan")
        self.wait_backed_up(1)
        self.assertEqual(len(self.backups()), 2)

    def test_the_backups_of_an_earlier_guest_are_reported(self):
        made = self.back_up()
        for path in list(self.dump.iterdir()):
            path.rename(path.with_name(path.name.replace("9f0e0f5e", "00000000")))
        self.add_job("--all", "1")
        wait_until(lambda: made.replace("9f0e0f5e", "00000000") in self.findings(), "they are reported", PATIENCE, 0.2)

    def disks_of(self, backup):
        return json.loads(self.file_of(backup, "json").read_text())["disks"]

    def run_job_once_more(self, *options):
        """Returns the disks of the backup that the job makes next."""
        before = set(self.backups())
        self.d.pvesm("backup-job", "set", "night", "--schedule", "*:*:*", *options)
        made = wait_until(lambda: set(self.backups()) - before, "the job has run", PATIENCE, 0.05)
        self.d.pvesm("backup-job", "set", "night", "--schedule", "yearly")
        wait_until(lambda: not self.d.get("/nodes/localhost/tasks", source="active"), "the job is idle", PATIENCE, 0.1)
        return self.disks_of(min(made))

    def test_only_a_new_job_is_incremental_by_default(self):
        self.add_job("--all", "1", "--prune-backups", "keep-last=1")
        self.wait_backed_up(0)
        self.assertEqual([disk["method"] for disk in self.run_job_once_more()], ["tracked"] * 2)
        [last] = self.backups()
        self.d.pvesm("guest", "verify", last)
        jobs = pathlib.Path(self.root, "etc/pve/jobs.cfg")
        jobs.write_text(jobs.read_text().replace("\tchain 30\n", ""))  # as 0.6.0 has written it
        self.assertEqual([disk.get("layers") for disk in self.run_job_once_more("--comment", "edited")], [None] * 2)
        self.assertEqual([name for name in self.files() if name.startswith("layer-")], [])
        disks = self.run_job_once_more("--chain", "5", "--compress", "1")
        self.assertEqual([(disk["method"], disk["compressed"]) for disk in disks], [("full", 1)] * 2)
        jobs.write_text(jobs.read_text().replace("chain 5", "chain 0"))
        self.assertIn("invalid value '0' for chain: use a number from 1 to 100", self.d.get("/cluster/backup/night")["error"])

    def test_a_write_that_bypasses_qemu_raises_an_alarm(self):
        watch_alarms(self.d, self.tmp)
        self.add_job("--all", "1", "--compare-every", "2")
        self.wait_backed_up(0)
        with open(self.d.path(self.volid), "r+b") as disk:
            disk.seek(5 << 20)
            disk.write(b"by dd")
        self.back_up(chain=30)
        self.back_up(chain=30, **{"compare-every": 2})
        made = self.file_of(self.backups()[-1], "json")  # it becomes the job's, whose next backup would end the alarm
        made.write_text(made.read_text().replace('"by hand"', '"night"'))
        self.d.pvesm("backup-job", "set", "night", "--comment", "look again")
        self.assertIn("disk vda of guest web was changed without its QEMU", wait_alarms(self.d, "backup-bypassed"))
        self.assertEqual(self.run_job_once_more()[0]["reason"], "earlier-bypass")
        wait_alarms(self.d)

    def test_a_wrong_job_is_refused(self):
        for options, schedule, text in ((("--all", "1"), "25:00", "invalid schedule"), ((), "daily", "either a list of guests"),
                                        (("--all", "1", "--node", "n9"), "daily", "not a member"),
                                        (("--all", "1", "--prune-backups", "keep-most=1"), "daily", "keep-most"),
                                        (("--vmid", "web", "--exclude-disks", "vdb"), "daily", "GUEST:DISK")):
            self.assertIn(text, self.add_job(*options, schedule=schedule, check=False).err)
        r = self.d.request("POST", "/cluster/backup", {"id": "a", "schedule": "daily", "storage": "nas", "all": 1, "comment": "a\n\tenabled 0"})
        self.assertEqual(r.status, 400, r)
        self.assertEqual(self.d.get("/cluster/backup"), [])

    # Guarantee: true-copies
    def test_pruning_keeps_the_last_good_backup(self):
        made = self.back_up()
        old, good, incomplete, damaged, future = (self.copy_to_year(made, year) for year in (2001, 2002, 2003, 2004, 2190))
        self.d.pvesm("free", made)
        self.file_of(incomplete, "vda.qcow2").unlink()
        self.file_of(damaged, "xml").write_text("<domain/>")
        self.assertNotEqual(self.d.pvesm("guest", "verify", damaged, check=False).rc, 0)
        self.d.pvesm("prune-backups", "nas", "--keep-last", "1")
        self.assertEqual({old, good, future} & set(self.backups()), {good, future})

        spare = self.copy_to_year(good, 2000)
        for backup in (spare, good):
            self.file_of(backup, "vda.qcow2").unlink()
        before = self.backups()
        self.d.pvesm("prune-backups", "nas", "--keep-last", "1")
        self.assertEqual(self.backups(), before)

    # Guarantee: true-copies
    def test_a_failure_raises_the_alarm_and_prunes_nothing(self):
        made = self.back_up()
        kept = [self.copy_to_year(made, year) for year in (2001, 2002)]
        self.d.pvesm("free", made)
        watch_alarms(self.d, self.tmp)
        self.d.pvesm("option", "set", "--backup-scratch", self.tmp + "/missing")
        self.add_job("--vmid", "web,gone", "--prune-backups", "keep-last=1")
        wait_until(lambda: wait_state(self.d, "overdue").get("reason"), "the attempt has failed", PATIENCE, 0.1)
        self.assertIn("finds no libvirt guest 'gone'", wait_alarms(self.d, "backup-job", "backup-overdue"))
        self.assertIn("BACKUP_OVERDUE", self.d.pvesm("doctor", "--output-format", "json", check=False).out)
        self.assertEqual(self.backups(), kept)
        os.mkdir(self.tmp + "/missing")
        self.d.pvesm("backup-job", "set", "night", "--vmid", "web")
        wait_alarms(self.d)
        wait_until(lambda: not set(kept) & set(self.backups()), "the old backups are pruned", PATIENCE, 0.1)

    def test_a_scheduled_backup_gives_way_to_a_stop(self):
        self.add_job("--all", "1", "--bwlimit", "1")
        upid = wait_backup_copying(self.d)
        self.d.pvesm("guest", "stop", "web")
        self.assertIn("given way", self.failure(upid))
        self.assertEqual(self.virsh("domstate", "web").strip(), "shut off")
        self.d.pvesm("backup-job", "set", "night", "--delete", "bwlimit")
        wait_state(self.d, "current")

    def test_a_scheduled_backup_does_not_delay_the_end_of_the_daemon(self):
        self.d.stop()
        self.start_daemon(args=("--stop-timeout", "600"))
        self.add_job("--all", "1", "--bwlimit", "1")
        wait_backup_copying(self.d)
        self.d.stop()
        self.assertFalse(self.is_in_backup())
        self.guest.writes()
        self.start_daemon()
        wait_backup_copying(self.d)


class TwoNodes(Migrating):
    def setUp(self):
        super().setUp()
        for node in self.nodes:
            os.makedirs(self.libvirtds[node].top + "/lib/libvirt/images")
        self.n1.d.put("/storage/pool", content="images,backup")

    def refusal(self, name):
        upid = self.n1.d.post(f"/nodes/localhost/qemu/{name}/backup", storage="pool")
        self.n1.d.wait_task(upid, PATIENCE)
        return self.n1.d.get(self.n1.d.task(upid) + "/status")["exitstatus"]

    def test_a_guest_that_runs_elsewhere_is_not_backed_up_as_stopped(self):
        one = self.n1.d
        self.start_guest()
        self.add_guest("local")
        xml, disk = pathlib.Path(self.tmp, "local.xml"), pathlib.Path(self.tmp, "local.img")  # on no storage
        disk.write_bytes(bytes(1 << 20))
        xml.write_text(self.virsh(self.n1, "dumpxml", "local").out.replace(one.path(self.volids["local"]), str(disk)))
        self.virsh(self.n1, "define", str(xml))
        self.assertEqual(self.refusal("local"), "OK")
        self.virsh(self.n1, "start", "local")
        for name in "web", "local":
            self.virsh(self.n1, "migrate", "--live", "--unsafe", name, self.libvirtds[self.n2].uri, f"unix://{self.tmp}/{name}.socket")
        text = f"runs on node '{self.n2.name}', but is defined on '{self.n1.name}'"
        self.assertIn(text, self.refusal("local"))
        one.post("/cluster/backup", id="night", schedule="yearly", storage="pool", vmid="web")
        self.assertIn(text, wait_until(lambda: wait_state(one, "overdue").get("reason"), "the attempt has failed", PATIENCE, 0.1))
        self.assertEqual(len(one.get(one.at("pool", "/content"), content="backup")), 1)

        xml.write_text(self.virsh(self.n2, "dumpxml", "--migratable", "--security-info", "web").out)
        self.virsh(self.n2, "define", str(xml))
        self.virsh(self.n1, "undefine", "web")
        self.assertEqual(wait_state(self.n2.d, "current")["node"], self.n2.name)
        self.n2.d.kill()
        self.assertIn(f"may run on node '{self.n2.name}'", self.refusal("local"))

    def begin_backup_of_twin(self):
        """Defines the guest on both nodes, and lets the first one back it up slowly."""
        self.add_guest()
        xml = pathlib.Path(self.tmp, "twin.xml")
        xml.write_text(self.virsh(self.n1, "dumpxml", "web").out)
        self.virsh(self.n2, "define", str(xml))
        with open(self.n1.d.path(self.volids["web"]), "r+b") as disk:
            disk.write(os.urandom(16 << 20))
        self.n1.d.post("/nodes/localhost/qemu/web/backup", storage="pool", bwlimit=1)
        return wait_backup_copying(self.n1.d)

    def test_a_start_cancels_the_backup_on_another_node(self):
        upid = self.begin_backup_of_twin()
        self.virsh(self.n2, "start", "web")
        self.assertIn("given way", self.n1.d.get(self.n1.d.task(upid) + "/status")["exitstatus"])
        self.assertIn(f"runs on node '{self.n2.name}': back it up there", self.refusal("web"))

    def test_a_start_does_not_need_the_answer_of_the_node_with_the_backup(self):
        self.begin_backup_of_twin()
        os.kill(self.n1.d.pid, signal.SIGSTOP)
        self.addCleanup(os.kill, self.n1.d.pid, signal.SIGCONT)
        # storaged admits the start. Only QEMU refuses, because the silent node still has the file open.
        self.assertIn('Failed to get "write" lock', self.virsh(self.n2, "start", "web", check=False).err)

    def test_the_job_follows_its_guest_and_a_dead_node_raises_the_alarm(self):
        one, two = self.n1.d, self.n2.d
        self.start_guest()
        with open(one.path(self.volids["web"]), "r+b") as disk:
            disk.write(os.urandom(8 << 20))
        watch_alarms(one, self.tmp)
        one.post("/cluster/backup", id="night", schedule="yearly", storage="pool", all=1, bwlimit=1)
        upid = wait_backup_copying(one)
        one.wait_task(migration := self.begin(self.n1), PATIENCE)
        one.done(migration)
        self.assertIn("given way", one.get(one.task(upid) + "/status")["exitstatus"])
        one.put("/cluster/backup/night", delete="bwlimit")
        self.assertEqual(wait_state(two, "current")["node"], self.n2.name)
        self.assert_runs_on(self.n2)
        self.assertEqual(len(one.get(one.at("pool", "/content"), content="backup")), 1)

        two.kill()
        one.put("/cluster/backup/night", schedule="*:*:*", **{"overdue-after": 0})
        self.assertIn("guest web", wait_alarms(one, "backup-overdue"))


if __name__ == "__main__":
    main(namespace=True)
