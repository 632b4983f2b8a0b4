#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""storaged-pve-trial with real daemons, the plugin and QEMU. Proxmox VE's commands are stand-ins (tests/lib/proxmox/guest-programs)."""
import os
import pathlib
import re
import signal
import subprocess
import unittest

from tests.lib.base.harness import BUILD, REPO, main, needs_program, run, wait_until
from tests.lib.cluster.cluster import cluster_is_possible
from tests.lib.project.manual import Manual
from tests.lib.proxmox import pvereplay
from tests.lib.proxmox.pveplugin import needs_perl

TRIAL = REPO + "/pve/storaged-pve-trial"
FIRST_ID = 999999900


@needs_perl()
@needs_program("qemu-system-x86_64")
@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class Trial(pvereplay.Replay):
    def setUp(self):
        super().setUp()
        self.n1, self.top = self.by_name["n1"], pathlib.Path(self.tmp)
        programs = self.top / "bin"
        programs.mkdir()
        for name in ("qm", "pvesm", "vzdump", "qmrestore"):
            (programs / name).write_text(f'#!/bin/sh\nexec {REPO}/tests/lib/proxmox/guest-programs {name} "$@"\n')
            (programs / name).chmod(0o755)
        (programs / "storagectl").symlink_to(BUILD + "/pvesm")
        self.env = dict(os.environ, STORAGED_ROOT=self.n1.root, PERL5LIB=REPO + "/tests/pve/nodes", PATH=f"{programs}:{os.environ['PATH']}")
        (self.top / "dumps").mkdir()
        self.n1.d.post("/storage", type="dir", storage="dumps", path=f"{self.tmp}/dumps", shared=1, content="backup")
        wait_until(lambda: (self.top / "dumps/dump").exists(), "the storage for backups")

    def trial(self, *words):
        return run(TRIAL, *words, env=self.env, check=False, timeout=600)

    def trial_of_sa(self, *words):
        return self.trial("sa", "--backup-storage", "dumps", *words)

    def results(self, done):
        return dict(re.findall(r"(?m)^([a-z ]+?) +(passed|skipped|FAILED) ", done.out))

    def files(self):
        """The guests' configurations, disks, backups, leases and processes."""
        folders = (self.top / "sa", self.top / "dumps", pathlib.Path(self.shared, "priv/storaged/leases"))
        found = [*(path for folder in folders for path in folder.rglob("*") if path.is_file() and "/." not in str(path)),
                 *pathlib.Path(self.shared).glob("nodes/*/qemu-server/*"), *self.top.glob("*/run/qemu-server/*.pid")]
        return sorted(map(str, found))

    def record_used_ids(self, next_id):
        pathlib.Path(self.shared, "datacenter.cfg").write_text(f"next-id: {next_id}\n")
        pathlib.Path(self.shared, "virtual-guest").mkdir(exist_ok=True)
        pathlib.Path(self.shared, "virtual-guest/used-guest-ids").write_text(f"100-120\n{FIRST_ID}-{FIRST_ID + 1}\n{FIRST_ID + 3}\n")

    def test_ids_that_must_not_be_used_again_are_skipped(self):
        self.record_used_ids("enforce=1,unique=1")
        (self.top / "start-fails").touch()  # ends the trial early
        done = self.trial_of_sa()
        self.assertEqual(re.findall(r"guest (\d+) is removed", done.out), [str(FIRST_ID + 4), str(FIRST_ID + 2)], done.out + done.err)

    def test_all_steps_pass_and_only_its_own_things_are_removed(self):
        """The site has a guest, a forgotten volume and an old backup with the first ids that the trial would choose."""
        os.makedirs(self.shared + "/nodes/n1/qemu-server", exist_ok=True)
        pathlib.Path(self.shared, f"nodes/n1/qemu-server/{FIRST_ID}.conf").write_text("name: storaged-trial\n")
        self.n1.d.pvesm("alloc", "sa", str(FIRST_ID + 1), "", "1M")
        (self.top / f"dumps/dump/vzdump-qemu-{FIRST_ID + 2}-2025_01_01-00_00_00.vma").touch()
        before = self.files()
        done = self.trial_of_sa("--target", "n3")
        self.assertEqual(done.rc, 0, done.out + done.err)
        steps = "start,second writer,resize,snapshot,migration,migration back,rollback,snapshot deletion,backup,restore,other program".split(",")
        self.assertEqual(self.results(done), {**dict.fromkeys(steps, "passed"), "thin growth": "skipped"})
        self.assertIn(f"guest {FIRST_ID + 4} was refused the disk on n3", done.out)
        self.assertIn("Storage 'sa' has passed 11 steps; 1 did not apply.", done.out)
        self.assertEqual((self.files(), done.err), (before, ""))

    def test_the_command_of_the_setup_page_passes(self):
        self.n1.d.pvesm("set", "local", "--content", "iso,vztmpl,backup")  # as Proxmox VE's installer leaves it
        wait_until(lambda: "local" in self.sh("n1", "pvesm status --content backup"), "local takes backups")
        _program, *words = Manual().command("start/proxmox.md", "storaged-pve-trial").replace("ibm", "sa").split()
        done = self.trial(*words)
        self.assertEqual(done.rc, 0, done.out + done.err)
        self.assertIn("Storage 'sa' has passed", done.out.splitlines()[-1])

    def test_a_node_without_the_storage_and_a_backup_that_must_stay(self):
        self.n1.d.pvesm("set", "sa", "--nodes", "n1,n3")
        wait_until(lambda: not re.search(r"(?m)^sa .* active", self.sh("n2", "pvesm status")), "n2 has dropped the storage")
        (self.top / "keeps-backups").touch()
        self.record_used_ids("unique=1")
        done = self.trial_of_sa()
        self.assertEqual(done.rc, 0, done.out + done.err)
        self.assertIn("the guest runs on n3", done.out)
        self.assertIn(f"remove its backup yourself: dumps:backup/vzdump-qemu-{FIRST_ID}-", done.out)
        self.assertEqual([path for path in self.files() if "/dumps/" not in path], [])

    def test_each_fault_fails_its_step(self):
        before = self.files()
        for fault, step, words in (("loses-writes", "migration", "does not have the data that the guest has written, at MiB 2\n"),
                                   ("start-fails", "second writer", "but not because storaged refused it"),
                                   ("no-plugin", "second writer", "has started on node n2")):
            with self.subTest(fault):
                (self.top / fault).touch()
                done = self.trial_of_sa()
                (self.top / fault).unlink()
                self.assertEqual((done.rc, list(self.results(done).items())[-1]), (1, (step, "FAILED")), done.out + done.err)
                self.assertIn(words, done.out)
                self.assertEqual(self.files(), before)

    def test_clean_after_a_crash_in_the_restore_spares_a_clone_and_another_restore(self):
        before, hold = self.files(), self.top / "hold-restore"
        hold.touch()
        with subprocess.Popen([TRIAL, "sa", "--backup-storage", "dumps"], env=self.env, stdout=subprocess.DEVNULL) as trial:
            wait_until(lambda: hold.read_text() or trial.poll() is not None, "the restore has allocated its volume", 600, 0.1)
            self.assertIn("a trial is running on this node", self.trial("--clean").err)
            trial.kill()
        os.kill(int(hold.read_text()), signal.SIGKILL)
        self.assertIn("run `storaged-pve-trial --clean`", self.trial_of_sa().err)
        guests = pathlib.Path(self.shared, "nodes/n1/qemu-server")
        (guests / "101.conf").write_text((guests / f"{FIRST_ID}.conf").read_text().partition("scsi0")[0])
        (guests / "102.conf").write_text((guests / f"{FIRST_ID + 2}.conf").read_text())
        self.env["STORAGED_ROOT"] = self.by_name["n2"].root
        done = self.trial("--clean")
        self.assertEqual(done.rc, 0, done.out + done.err)
        self.assertEqual(self.files(), sorted([*before, f"{guests}/101.conf", f"{guests}/102.conf"]))

    def test_clean_takes_each_stage_of_a_restore_but_no_guest_of_the_site(self):
        guests = pathlib.Path(self.shared, "nodes/n1/qemu-server")
        guests.mkdir(parents=True, exist_ok=True)
        marker = f"#storaged-pve-trial guests={FIRST_ID},{FIRST_ID + 1},{FIRST_ID + 2} storage=sa backup=dumps\n"
        copy = guests / f"{FIRST_ID + 2}.conf"
        for text, stays in (("lock: create\n", False), ("memory: 128\n", False), ("memory: 128\nname: web\n", True), ("memory: 2048\n", True)):
            with self.subTest(text):
                (guests / f"{FIRST_ID}.conf").write_text(marker)
                copy.write_text(text)
                done = self.trial("--clean")
                self.assertEqual((done.rc, list(guests.iterdir())), (0, [copy] if stays else []), done.out + done.err)

    def test_refusals_change_nothing(self):
        os.unlink(self.shared + "/priv/storaged/managed/sb")
        (self.top / "small").mkdir()
        run("nsenter", "--mount", "--target", str(self.n1.d.pid), "mount", "-t", "tmpfs", "-o", "size=1g", "small", f"{self.tmp}/small")
        self.n1.d.post("/storage", type="dir", storage="small", path=f"{self.tmp}/small", content="images")
        pathlib.Path(self.shared, "priv/storaged/managed/small").touch()
        before = self.files()
        for words, expected in ((["sb"], "storage 'sb' is not managed"),
                                (["nowhere"], "'nowhere' does not exist"),
                                (["sa; id"], "invalid storage 'sa; id'"),
                                (["small"], "GiB free, but the trial needs 6 GiB"),
                                (["sa", "--backup-storage", "sc"], "storage 'sc' is not active, or does not take backups"),
                                (["sa", "--backup-storage", "dumps", "--target", "n1"], "'n1' is not one of the other nodes"),
                                (["sa", "--clean"], "usage: ")):
            with self.subTest(words):
                done = self.trial(*words)
                self.assertEqual((done.rc, done.out), (2, ""))
                self.assertIn(expected, done.err)
        self.assertEqual(self.files(), before)


if __name__ == "__main__":
    main(namespace=True)
