#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm fence and unfence on three nodes with an export of Ganesha: proofs, refusals, and the hook's contract."""
import os
import re
import subprocess
from pathlib import Path

from tests.lib.base.harness import BUILD, REPO, main, run, wait_until
from tests.lib.ha.fencecase import FenceCase


class Fence(FenceCase):
    def fence_on_terminal(self, answer, *options):
        ours, theirs = os.openpty()
        with open(ours, "wb", 0) as keyboard, open(theirs, "rb", 0) as terminal:
            keyboard.write(answer.encode())
            return subprocess.run([f"{BUILD}/pvesm", "--root", self.n1.root, "fence", "n3", *options], stdin=terminal, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True, timeout=120, check=False).stdout

    # Guarantee: one-writer
    def test_fenced_until_it_has_rebooted(self):
        before = Path(self.server, "ganesha.conf").read_text()
        self.hook()
        for n, address in ((self.n3, "10.77.9.3"), (self.n3, "10.77.8.1"), (self.n2, "10.77.8.1")):  # the second: like libvirt's bridge
            run("ip", "-n", n.netns, "addr", "add", address + "/32", "dev", "lo")
            wait_until(lambda n=n, a=address: a in self.node_state(n.name)["addresses"], "a new address is recorded")
        self.assertEqual(self.writers(), ["n1", "n2", "n3"])
        for answer in ("\n", "no\n", "n2\n"):
            self.assertRegex(self.fence_on_terminal(answer), r"Node n3 is online\..*nothing was changed")
        self.assertEqual(self.node_state()["state"], "unfenced")
        for said in (self.fence_on_terminal("y\n"), self.fence_on_terminal("\n", "--yes"), self.n1.d.pvesm("fence", "n3").out):
            self.assertRegex(said, "sx: fenced by export hook: .* 10.77.0.3, 10.77.9.3; n1 writes; n3: the server does not let")
            self.assertIn("must wait for the node's locks: Ganesha releases them 10 s after the node has stopped", said)
        self.assertEqual((self.writers(), self.writers("sy")), (["n1", "n2"], ["n1", "n2", "n3"]))
        self.assertRegex(self.n1.d.pvesm("fencing", "list").out, r"(?s)n3 +fenced +off.*\nsx +export hook +Ganesha")
        self.denied("is fenced itself", "fence", "n1", on=self.n3)
        self.denied("has not reported a reboot", "unfence", "n3")
        self.assertIn("NODE_FENCED", self.problems(self.n3))
        self.reboot(self.n3)
        self.assertIn("NODE_STILL_FENCED", self.problems(self.n1))
        self.assertEqual(self.writers(), ["n1", "n2"])
        self.n1.d.pvesm("unfence", "n3")
        self.assertEqual((self.writers(), self.node_state()["state"]), (["n1", "n2", "n3"], "unfenced"))
        self.assertEqual(Path(self.server, "ganesha.conf").read_text(), before)
        self.assertEqual(os.listdir(self.server + "/x/x"), [])

    def test_a_reboot_ends_a_fence_that_no_storage_could_make(self):
        self.define(f"dir: plain\n\tpath {self.tmp}/plain\n\tcontent images\n\tshared 1\n", "plain")
        self.denied("plain: NOT FENCED", "fence", "n3")
        self.denied("has not reported a reboot", "unfence", "n3")
        self.reboot(self.n3)
        self.assertIn("pvesm unfence n3", self.n1.d.pvesm("doctor", check=False).out)
        self.n1.d.pvesm("unfence", "n3")
        self.n3.d.pvesm("activate", self.n3.d.alloc("plain"))

    def test_the_task_names_the_node_and_not_localhost(self):
        upid = self.n1.d.delete("/cluster/fence/localhost", force=1)
        self.assertEqual(self.n1.d.wait_task(upid)["id"], "n1")

    def test_a_node_without_the_plugin_unfences_through_another_one(self):
        self.hook()
        self.n1.d.pvesm("fence", "n3")
        self.restart_without_plugins(self.n2)
        self.denied("sx: NOT UNFENCED: storage 'sx': no plugin", "unfence", "n3", "--force", on=self.n2)
        self.n1.d.pvesm("set", "sx", "--nodes", "n1,n3")
        self.n2.d.pvesm("unfence", "n3", "--force")
        self.assertFalse(self.n3.d.post("/nodes/n3/fence-step", storage="sx", action="fence-try", params="{}")["refused"])

    def test_a_node_without_the_plugin_repeats_its_fence_and_releases_the_locks(self):
        self.n1.d.pvesm("set", "sx", "--nodes", "n1,n3")
        self.restart_without_plugins(self.n2)
        self.n1.wait_unlocked()
        self.n3.stop_network()
        wait_until(lambda: len(self.n2.online()) == 2 and self.n2.is_writable(), "n3 has left", 60)
        self.hook("echo Connection refused >&2; exit 1")
        self.denied("Connection refused", "fence", "n3", on=self.n2)
        calls = Path(self.tmp, "calls")
        self.hook(f'echo "$1" >> {calls}; exec {REPO}/dist/storaged-export-ganesha --pid-file {self.server}/ganesha.pid "$@"')
        wait_until(lambda: self.node_state()["state"] == "fenced", "the fence is repeated", 90, 1)
        wait_until(lambda: "expire-client" in calls.read_text(), "the locks are released", 60)

    def test_a_node_without_the_plugin_checks_its_lockspaces(self):
        def check(groups):
            self.n1.d.post("/nodes/n2/fence-step", storage="-", action="fence-lockspaces", params=f'{{"groups":"{groups}"}}')
        self.restart_without_plugins(self.n2)
        check("")
        for space in "lvm_global", "lvm_ibm":
            Path(self.n2.root, "sys/kernel/dlm", space).mkdir(parents=True)
        check("other,ibm")
        with self.assertRaisesRegex(AssertionError, "also has the lockspace lvm_ibm"):
            check("other")

    def test_read_only_export(self):
        conf = Path(self.server, "ganesha.conf")
        conf.write_text(conf.read_text().replace("Access_Type = RW", "Access_Type = RO"))
        run(f"{REPO}/dist/storaged-export-ganesha", "--pid-file", f"{self.server}/ganesha.pid", "unfence-export", "n3", self.n3.ip, "/x")  # reloads
        self.denied("sx: NOT FENCED: node 'n1' can't write to storage 'sx' (Read-only file system)", "fence", "n3")
        self.n1.d.pvesm("set", "sx", "--content", "iso")
        self.assertIn("sx: fenced by read-only export: nothing was changed; n1 reads; n3: Read-only", self.n1.d.pvesm("fence", "n3").out)
        self.hook()
        self.assertRegex(self.n1.d.pvesm("fence", "n3").out, "sx: fenced by export hook: .*; n1 reads; n3: the server does not let")

    def test_squashed_root_is_no_read_only_export(self):
        conf = Path(self.server, "ganesha.conf")
        conf.write_text(conf.read_text().replace("No_Root_Squash", "Root_Squash"))
        for export in re.findall(r'Path = "?([^";]+)', conf.read_text()):
            os.chmod(export, 0o755)
        run(f"{REPO}/dist/storaged-export-ganesha", "--pid-file", f"{self.server}/ganesha.pid", "unfence-export", "n3", self.n3.ip, "/x")  # reloads
        self.n1.d.pvesm("set", "sx", "--content", "backup")
        self.denied("sx: NOT FENCED: node 'n1' has no export hook", "fence", "n3")
        self.hook()
        self.assertRegex(self.n1.d.pvesm("fence", "n3").out, "sx: fenced by export hook: .*; n1 reads")

    def test_disks_in_an_export_of_their_own(self):
        os.makedirs(self.server + "/x/x/fast/vms")
        with Path(self.server, "ganesha.conf").open("a", encoding="utf-8") as conf:
            conf.write(f"EXPORT {{ Export_Id = 9; Path = {self.server}/x/x/fast; Pseudo = /x/fast; FSAL {{ Name = VFS; }} }}\n")
        self.hook()
        self.n1.d.pvesm("fence", "n3")
        self.n1.d.pvesm("set", "sx", "--content-dirs", "images=fast/vms")
        self.denied(f"through the export of {self.server}/x/x/fast", "fence", "n3")
        self.hook("[ $# = 5 ] || exit 2; echo done")  # as the hooks of 0.2.0 do
        self.assertIn("sx: fenced by export hook: done", self.n1.d.pvesm("fence", "n3").out)

    # Guarantee: one-writer
    def test_without_proof_it_is_not_fenced(self):
        for name, text in (("n1", "is this node"), ("n9", "no such node"), ("n 3", "invalid node name")):
            self.denied(text, "fence", name)
            self.denied(text, "unfence", name)
        self.denied("sx: NOT FENCED: node 'n1' has no export hook", "fence", "n3")
        self.n1.d.pvesm("unfence", "n3", "--force")
        for script, mode, text in (("echo done", 0o777, "writable only by root"), ("echo no route >&2; exit 3", 0o755, "status 3: no route"),
                                   ("true", 0o755, "printed no proof"), ("echo done", 0o755, "node 'n3' can still write")):
            self.hook(script, mode)
            self.denied(text, "fence", "n3")
            self.assertEqual((self.node_state()["state"], self.node_state()["storages"][0]["fenced"]), ("incomplete", 0))
        self.n1.d.pvesm("unfence", "n3", "--force")

        self.hook()
        self.define(f"dir: plain\n\tpath {self.tmp}/plain\n\tcontent images\n\tshared 1\n\n" + self.config, "plain")
        volume = self.n3.d.alloc("plain")
        self.n3.d.pvesm("activate", volume)
        self.denied("plain: NOT FENCED: storages of type dir", "fence", "n3")
        self.assertEqual(self.writers(), ["n1", "n2"], "the other storages are fenced all the same")
        self.denied("is an online member", "activate", volume, "--force")
        self.denied("node 'n3' is fenced", "activate", volume, on=self.n3)
        self.n1.d.pvesm("set", "plain", "--nodes", "n1,n2")
        self.denied("plain: NOT FENCED", "fence", "n3")  # n3 still holds the volume
        self.denied("sy: skipped, because no other node has it", "fence", "n3")

        for line in ("fencing: yes", "fence-delay: 0", "watchdog-timeout: 1x", "watchdog: /dev/null"):
            Path(self.n1.pve, "cluster.cfg").write_text(f"fencing: auto\n{line}\n")
            self.assertIn("Fencing: manual\ncluster.cfg: invalid {} '{}'".format(*line.split(": ")), self.n1.d.pvesm("fencing", "list").out)
        Path(self.n1.pve, "priv/storaged/fencing/state.json").write_text('{"version": 1, "nodes": {"n3": 7}}')
        self.denied("state.json is damaged", "unfence", "n3", "--force")


if __name__ == "__main__":
    main(namespace=True)
