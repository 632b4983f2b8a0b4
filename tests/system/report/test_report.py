#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm report on one node: its file, who gets it, and what it has while something hangs."""
import json
import os
import signal
import stat

from tests.lib.api.accounts import AccessTest
from tests.lib.api.report import Report, journal_stand_in
from tests.lib.base.harness import BUILD, DaemonTest, main, needs_program, needs_root, run
from tests.lib.storage.hangfs import HangFs


class Archive(DaemonTest):
    @needs_root("reads the journal")
    @needs_program("journalctl")
    def test_a_healthy_node_gives_a_complete_report(self):
        self.d.add_dir("st", content="images")
        volume = self.d.alloc("st")
        self.d.pvesm("activate", volume)
        self.d.pvesm("free", self.d.alloc("st"))
        report = Report(self.d)
        self.assertEqual(report.out, f"Wrote {report.path}.\nNothing is missing.\n")
        self.assertEqual(stat.S_IMODE(os.stat(report.path).st_mode), 0o600)
        self.assertEqual(json.loads(report.files["nodes/n1/version.json"]), self.d.get("/nodes/n1/version"))
        self.assertIn(f"dir: st\n\tcontent images\n\tpath {self.root}/stores/st\n", report.files["nodes/n1/storage.cfg"])
        self.assertIn(volume.split("/")[-1], report.files["nodes/n1/records.json"])
        self.assertIn(os.uname().release, report.files["nodes/n1/kernel.txt"])
        self.assertTrue([text for name, text in report.files.items() if "/tasks/" in name and "status: OK" in text])
        for name in report.files.keys() - {"README.txt"}:
            if "/tasks/" not in name:
                self.assertIn(f"  {name.replace('/n1/', '/*/')} ", report.files["README.txt"])

    def test_nothing_is_overwritten(self):
        old, link, target = (os.path.join(self.tmp, name) for name in ("old", "link", "target"))
        with open(old, "w", encoding="utf-8") as f:
            f.write("mine")
        os.symlink(target, link)
        for path in old, link, self.tmp:
            self.cli_refused(self.d.pvesm("report", path, check=False), 2, "already exists")
        self.cli_refused(self.d.pvesm("report", target + "/report", check=False), 2, "No such file")
        self.cli_refused(self.d.pvesm("report", target, "--timeout", "0", check=False), 2, "1 to 300")
        self.assertEqual(os.path.getsize(old), len("mine"))
        self.assertFalse(os.path.exists(target))

    def test_a_file_that_appears_meanwhile_is_kept(self):
        path = os.path.join(self.tmp, "report")
        self.d.stop()
        self.start_daemon(env=journal_stand_in(self.tmp, f"printf mine > {path}"))
        self.cli_refused(self.d.pvesm("report", path, check=False), 255, "File exists")
        self.assertEqual(os.path.getsize(path), len("mine"))

    def test_no_partial_file_stays(self):
        path = os.path.join(self.tmp, "report")
        r = run("prlimit", "--fsize=100", "--core=0", os.path.join(BUILD, "pvesm"), "report", path, env=self.d.env, check=False)
        self.assertEqual(r.rc, -signal.SIGXFSZ, r)
        self.assertFalse(os.path.exists(path))


class Rights(AccessTest):
    def test_only_root_gets_it(self):
        for client in self.account("admin", "/ Administrator"), self.token("root@pam", "all", privsep=0):
            for path in "/cluster/support-report", "/nodes/n1/support-report":
                self.assertEqual(client.request("GET", path).status, 403)


class Faults(DaemonTest):
    wants_daemon = False

    def test_a_program_that_hangs_or_fails_is_named(self):
        script = 'case "$*" in *kernel*) exec sleep 600;; *iscsid*) echo broken >&2; exit 1;; esac; echo a line'
        self.start_daemon(env=journal_stand_in(self.tmp, script))
        report = Report(self.d, "--timeout", "6")
        self.assertIn("journalctl", report.gaps["nodes/n1/journal-kernel.txt"])
        self.assertIn("exit status 1: broken", report.gaps["nodes/n1/journal-san.txt"])
        self.assertIn("nodes/n1/journal-san.txt: ", report.out)
        self.assertEqual(report.files["nodes/n1/journal-storaged.txt"], "a line\n")

    @needs_root()
    def test_a_storage_that_hangs_costs_only_its_sources(self):
        self.start_daemon()
        fs = HangFs(os.path.join(self.tmp, "hang"))
        try:
            self.d.post("/storage", type="dir", storage="stuck", path=fs.path, create_subdirs=0)
            fs.hang()
            hurried = {file["name"]: file for file in self.d.get("/cluster/support-report", timeout=1)["files"]}
            report = self.within(20, lambda: Report(self.d), "the report")
        finally:
            fs.resume()
            fs.close()
        self.assertEqual(hurried["nodes/n1/doctor.json"]["error"], "no answer within 1 s")
        self.assertIn("text", hurried["nodes/n1/version.json"])
        self.assertIn("stuck", report.files["nodes/n1/doctor.json"])
        self.assertIn("stuck", report.files["nodes/n1/storage.cfg"])
        self.assertIn("nodes/n1/workers.json", report.files)

    def test_without_the_daemon_it_has_the_journal_and_the_storages(self):
        self.start_daemon(env=journal_stand_in(self.tmp, "echo refused hunter22"))
        self.d.post("/storage", type="cifs", storage="smb", server="127.0.0.1", share="s", username="u", password="hunter22", disable=1)
        os.kill(self.d.pid, signal.SIGSTOP)
        try:
            frozen = Report(self.d, "--timeout", "1")
        finally:
            os.kill(self.d.pid, signal.SIGCONT)
        self.d.stop()
        for report, reason in (frozen, "no answer within 1 s"), (Report(self.d), "can't connect"):
            files = {os.path.basename(name): text for name, text in report.files.items()}
            self.assertIn(f"storaged does not answer: {reason}", report.gaps["all other files"])
            self.assertEqual(files["journal-storaged.txt"], "refused [removed]\n")
            self.assertIn("cifs: smb\n", files["storage.cfg"])

    def test_secrets_that_can_not_be_read_give_a_warning(self):
        self.start_daemon()
        os.makedirs(self.root + "/etc/pve/priv/storage", exist_ok=True)
        os.symlink("loop.pw", self.root + "/etc/pve/priv/storage/loop.pw")
        report = Report(self.d)
        for text in report.out, report.files["README.txt"]:
            self.assertEqual(text.count("Warning: node 'n1' could not search the report for its stored secrets"), 1, text)


if __name__ == "__main__":
    main(namespace=True)
