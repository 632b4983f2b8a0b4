#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""kill -9 at each write of a restore, and a guest that migrates during a backup."""
import contextlib
import glob
import itertools
import os
import pathlib
import shutil
import signal
import tarfile
import threading

from tests.lib.base.harness import DaemonTest, is_stopped, main, wait_until

GUEST = "nodes/n1/qemu-server/100.conf"


class Restore(DaemonTest):
    may_miss_faults = True  # the last start of each story is the one whose fault comes too late

    def setUp(self):
        super().setUp()
        self.pve = pathlib.Path(self.root, "etc/pve")
        self.file = self.tmp + "/backup.tar.gz"
        self.d.add_dir("st", shared=1, content="images")
        self.put(GUEST, f"scsi0: {self.d.alloc('st', 100)}\n")

    def put(self, name, text):
        (self.pve / name).parent.mkdir(parents=True, exist_ok=True)
        (self.pve / name).write_text(text)

    def files(self):
        return {str(p.relative_to(self.pve)): p.read_bytes() for p in self.pve.rglob("*") if p.is_file()}

    def story(self, point):
        self.put("priv/storage/st.pw", "secret")
        self.put("datacenter.cfg", "keyboard: de\n")
        self.d.pvesm("config", "backup", self.file)
        self.d.stop()
        wanted = self.files()
        for name in (GUEST, "priv/storage/st.pw", "priv/storaged/changes/st"):
            (self.pve / name).unlink()
        self.put("datacenter.cfg", "keyboard: fr\n")
        self.put("storage.cfg", "")
        damaged = self.files()
        shutil.copytree(self.root, self.tmp + "/damaged", ignore=shutil.ignore_patterns("*.sock"))
        seen = set()
        for n in itertools.count(1):
            shutil.rmtree(self.root)
            shutil.copytree(self.tmp + "/damaged", self.root)
            self.start_daemon(env={"STORAGED_FAULTS": f"{point}=kill@{n}"})
            with contextlib.suppress(OSError), open(self.file, "rb") as f:
                answer = self.d.request("POST", "/cluster/config-backup", body=f.read(), headers={"Content-Type": "application/gzip"})
                self.assertEqual(answer.status, 200, answer)
                break
            self.assertEqual(self.d.wait_dead(), -signal.SIGKILL)
            with self.subTest(passing=n):
                seen.add(self.check_after_kill(damaged, wanted))
        self.d.kill()  # stopping writes files, too
        self.assertGreater(len(seen), 1, "it was killed in the middle")

    def check_after_kill(self, damaged, wanted):
        """Returns how many files were back."""
        found = self.files()
        for name, text in wanted.items():
            self.assertIn(found.get(name), (damaged.get(name), text), f"{name} is old or new")
        back = [name for name, text in wanted.items() if found.get(name) == text]
        if "storage.cfg" in back:
            self.assertEqual(back, list(wanted), "a storage appears with all that it needs")
        if "datacenter.cfg" in back:
            (previous,) = glob.glob(self.root + "/var/lib/storaged/backup/*.tar.gz")
            with tarfile.open(previous) as archive:
                self.assertEqual(archive.extractfile("datacenter.cfg").read(), damaged["datacenter.cfg"])
        self.start_daemon(env={})
        self.assertEqual(self.d.get("/cluster/work"), [])
        self.d.pvesm("config", "restore", self.file)
        self.assertEqual(self.d.volids("st"), ["st:100/vm-100-disk-0.raw"])
        self.d.stop()
        self.assertEqual(self.files(), wanted, "no temporary file is left")
        self.assertEqual(list(self.pve.glob("priv/lock/*")), [])
        return len(back)

    def test_killed_before_a_file_is_replaced(self):
        self.story("fs.write.before-rename")

    def test_killed_after_a_file_is_replaced(self):
        self.story("fs.write.after-rename")

    def test_killed_with_a_lock(self):
        self.story("lock.before-release")

    def test_a_guest_that_migrates_is_in_the_backup(self):
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "backup.listed=stop@1"})
        backup = threading.Thread(target=self.d.pvesm, args=("config", "backup", self.file))
        backup.start()
        wait_until(lambda: is_stopped(self.d.pid), "the files are listed")
        os.renames(self.pve / GUEST, self.pve / "nodes/n2/qemu-server/100.conf")
        os.kill(self.d.pid, signal.SIGCONT)
        backup.join()
        with tarfile.open(self.file) as archive:
            self.assertEqual([name for name in archive.getnames() if name.startswith("nodes/")], ["nodes/n2/qemu-server/100.conf"])


if __name__ == "__main__":
    main()
