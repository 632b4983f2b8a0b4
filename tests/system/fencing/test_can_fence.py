#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""With HA, a node lists an export of Ganesha as able to fence it only while the dry runs of all nodes succeed."""
import json
import os
import signal
import tempfile
from pathlib import Path

from tests.lib.base.harness import REPO, main, needs_program, run
from tests.lib.ha.fencecase import SERVER
from tests.lib.ha.hacase import HaCase


@needs_program("ganesha.nfsd")
class CanFence(HaCase):
    def setUp(self):
        self.server = self.enterContext(tempfile.TemporaryDirectory())
        self.addCleanup(run, SERVER, "stop", "--dir", self.server)
        port = json.loads(run(SERVER, "start", "--dir", self.server).out)["port"]  # before the bridge, or it listens only on loopback
        super().setUp()
        run("ip", "addr", "add", "10.77.0.254/24", "dev", "br0")
        self.real_hook = f"{REPO}/dist/storaged-export-ganesha --pid-file {self.server}/ganesha.pid"
        for n in self.nodes:
            self.hook(n)
        self.config = f"nfs: sx\n\tserver 10.77.0.254\n\texport /x\n\tpath {self.tmp}/x\n\toptions vers=4,port={port}\n\tcontent images\n\n"
        self.n_changes = 0
        self.ask_again()
        self.write_ha("resources.cfg", "unit: idle\n\tstate stopped\n")
        self.wait_listed(True)

    def hook(self, n, script=None):
        path = Path(n.root, "etc/storaged/export-hooks/default")
        path.parent.mkdir(exist_ok=True)
        path.with_name("new").write_text("#!/bin/sh\n" + (script or f'exec {self.real_hook} "$@"'))
        path.with_name("new").chmod(0o755)
        path.with_name("new").rename(path)

    def ask_again(self):
        """A change of storage.cfg brings the next dry run forward."""
        self.n_changes += 1
        Path(self.n1.pve, "storage.cfg").write_text(self.config + f"dir: mark{self.n_changes}\n\tpath /none\n\tdisable\n")

    def wait_listed(self, is_listed):
        self.wait(lambda: all(("sx" in self.node_record(n).get("can-fence", [])) == is_listed for n in self.nodes),
                  "all nodes rely on the fence" if is_listed else "no node relies on the fence", 60)

    def findings(self, n):
        return [row["summary"] for row in n.d.get(f"/nodes/{n.name}/doctor") if row["code"] == "STORAGE_CANNOT_FENCE"]

    def change_server(self, change):
        conf = Path(self.server, "ganesha.conf")
        conf.write_text(change(conf.read_text()))
        os.kill(int(Path(self.server, "ganesha.pid").read_text()), signal.SIGHUP)

    def test_one_node_whose_hook_gets_no_answer_decides_for_all(self):
        self.hook(self.n2, "echo Connection timed out >&2; exit 255")
        self.ask_again()
        self.wait_listed(False)
        self.assertIn("Connection timed out", self.findings(self.n2)[0])
        self.assertIn("the dry run on node 'n2' had no clear result", self.findings(self.n1)[0])
        self.hook(self.n2)
        self.wait_listed(True)
        self.assertEqual(self.findings(self.n1), [])

    def test_a_hook_without_a_dry_run_is_not_relied_on_but_still_fences(self):
        calls = Path(self.tmp, "calls")
        self.hook(self.n1, f'echo "$1 $3" >> {calls}; case $1 in list-verbs | probe-export) exit 0;; esac; exec {self.real_hook} "$@"')
        self.ask_again()
        self.wait_listed(False)
        self.assertIn("has no dry run", self.findings(self.n1)[0])
        self.assertEqual(set(calls.read_text().splitlines()), {"list-verbs 192.0.2.1"}, "it might take an unknown verb for a fence")
        self.assertIn("sx: fenced by export hook", self.n1.d.pvesm("fence", "n3").out)

    def test_a_second_way_to_the_disks_is_found_without_a_change_of_the_server(self):
        second = (f"EXPORT {{ Export_Id = 9; Path = {self.server}/x/x; Pseudo = /other; Access_Type = None; FSAL {{ Name = VFS; }}\n"
                  f"CLIENT {{ Clients = {self.n3.ip}; Access_Type = RW; }} }}\n")
        conf = Path(self.server, "ganesha.conf")
        conf.write_text(text := conf.read_text() + second)
        self.ask_again()
        self.wait_listed(False)
        self.assertIn("through the export of", self.findings(self.n3)[0])
        self.assertEqual(conf.read_text(), text)

    def test_a_fence_that_no_trial_write_could_confirm_is_not_relied_on(self):
        self.change_server(lambda text: text.replace("Access_Type = RW", "Access_Type = RO"))
        self.wait(lambda: self.n1.d.post("/nodes/n1/fence-step", storage="sx", action="fence-try", params="{}")["refused"], "the reload")
        self.ask_again()
        self.wait_listed(False)
        self.assertIn("node 'n1' can't write to the storage itself: Read-only", self.findings(self.n1)[0])


if __name__ == "__main__":
    main(namespace=True)
