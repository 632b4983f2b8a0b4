#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Today's daemon understands every kind of record that an earlier release could write (docs/dev/records.md)."""
import contextlib
import json
import os
import pathlib

from tests.lib.base.harness import DaemonTest, main, needs_root, run, wait_until
from tests.lib.releases.recordkinds import PROGRAM, all_kinds, find_records, kinds_of
from tests.lib.releases.samples import DATA, build_clock, contains, opened, stored_root_of


@needs_root()
class Samples:
    wants_daemon = False

    def unpack(self):
        run("tar", "-xf", DATA / self.flavour / "samples.tar.xz", "-C", self.tmp)
        return sorted(pathlib.Path(self.tmp).iterdir())

    def test_each_kind_has_a_sample_that_parses(self):
        kinds, records = all_kinds(), {}
        for sample in self.unpack():
            for kind, files in find_records(stored_root_of(sample), kinds).items():
                records.setdefault(kind, []).extend(files)
        self.assertEqual({kind.path for kind in records}, {kind.path for kind in kinds_of(self.flavour)})
        for kind, files in records.items():
            if kind.format.startswith("JSON"):
                run(PROGRAM, kind.number, *files)

    def check_answer(self, daemon, route, expected):
        try:
            wait_until(lambda: contains(daemon.request("GET", route).data, expected), route, pause=0.2)
        except AssertionError:
            self.fail(f"{self.flavour} answers {route} with\n{json.dumps(expected)}\nand today's daemon with\n{daemon.request('GET', route)}")

    def check_work(self, daemon):
        """A storage and a volume come and go, and the stored definitions survive the rewriting of storage.cfg."""
        for lock in pathlib.Path(daemon.root, "etc/pve/priv/lock").glob("*"):
            with contextlib.suppress(FileNotFoundError):
                os.utime(lock, (1, 1))  # a copied lock has another inode, so the daemon would wait until it expires
        before = [{**storage, "digest": None} for storage in daemon.get("/storage")]
        daemon.add_dir("today", content="images")
        volume = daemon.alloc("today", 987)
        for command in ("activate", "deactivate", "free"):
            daemon.pvesm(command, volume)
        daemon.pvesm("remove", "today")
        self.assertCountEqual([{**storage, "digest": None} for storage in daemon.get("/storage")], before)

    def test_the_daemon_answers_as_that_release_did_and_works(self):
        samples, clock = self.unpack(), build_clock(self.tmp)
        for sample in samples:
            with self.subTest(sample.name), opened(sample, clock) as daemon:
                for route, expected in json.loads((sample / "answers.json").read_text()).items():
                    self.check_answer(daemon, route, expected)
                self.assertNotIn("RECORD_DAMAGED", json.dumps(daemon.get(f"/nodes/{daemon.node}/doctor")))
                if not os.path.exists(f"{stored_root_of(sample)}/var/lib/storaged/join.json"):  # in a join, /etc/pve is not mounted
                    self.check_work(daemon)
                self.assertNotRegex(daemon.log, "damaged|Sanitizer|runtime error")


for folder in sorted(DATA.iterdir()):
    globals()[folder.name] = type(folder.name, (Samples, DaemonTest), {"flavour": folder.name})

if __name__ == "__main__":
    main(namespace=True)
