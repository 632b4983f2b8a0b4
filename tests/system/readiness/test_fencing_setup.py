#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`fencing prepare` against a real sshd and Ganesha. The server's files are those of sshd's own mount namespace."""
import json
import os
import runpy
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.lib.base.harness import REPO, Run, die_with_parent, main, needs_program, run, wait_until
from tests.lib.ha.fencecase import FenceCase

ADDRESS, PORT = "10.77.0.254", "2222"
SSHD = f"""set -e; cd "$1"
mount --bind root /root; mount --bind local /usr/local; mount --bind ssh /etc/ssh; mount -t tmpfs none /run
mkdir /run/sshd /run/ganesha; ln -s "$2/ganesha.pid" /run/ganesha/
exec /usr/sbin/sshd -D -e -f /dev/null -o ListenAddress={ADDRESS}:{PORT} -o HostKey=/etc/ssh/ssh_host_ed25519_key
"""


@needs_program("/usr/sbin/sshd")
class Setup(FenceCase):
    def setUp(self) -> None:
        super().setUp()
        self.filer = Path(self.tmp, "filer")
        for folder in "root/.ssh", "local", "ssh", "bin":
            (self.filer / folder).mkdir(parents=True)
        for key in "ssh/ssh_host_ed25519_key", "administrator":
            run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(self.filer / key))
        self.authorized = self.filer / "root/.ssh/authorized_keys"
        self.authorized.write_text((self.filer / "administrator.pub").read_text())
        # The administrator's ssh, with a key in place of a typed password.
        (self.filer / "bin/ssh").write_text(f'#!/bin/sh\nexec /usr/bin/ssh -F none -i {self.filer}/administrator -o BatchMode=yes '
                                            f'-o StrictHostKeyChecking=accept-new -o UserKnownHostsFile={self.filer}/known "$@"\n')
        (self.filer / "bin/ssh").chmod(0o755)
        with open(self.filer / "log", "wb") as log:
            sshd = subprocess.Popen(["unshare", "-m", "sh", "-c", SSHD, "sh", self.filer, self.server], stdin=subprocess.DEVNULL,
                                    stdout=log, stderr=log, preexec_fn=die_with_parent)
        self.addCleanup(sshd.wait)
        self.addCleanup(sshd.kill)
        wait_until(lambda: "listening" in (self.filer / "log").read_text(), "sshd listens")
        self.login = Path(self.n1.pve, "priv/storaged/fence-logins/sx.json")
        self.n1.d.pvesm("remove", "sy")

    def set_up(self, *more: str, storage: str = "sx") -> Run:
        return self.n1.d.pvesm("fencing", "prepare", storage, "--port", PORT, *more, check=False, timeout=180,
                               env={"PATH": f"{self.filer}/bin:{os.environ['PATH']}"})

    def ssh_with(self, key: str, command: str) -> Run:
        path = self.filer / "stored-key"
        path.touch(0o600)
        path.write_text(key)
        return run("ssh", "-F", "none", "-i", str(path), "-o", "IdentitiesOnly=yes", "-o", "BatchMode=yes", "-p", PORT,
                   "-o", f"UserKnownHostsFile={self.filer}/known", f"root@{ADDRESS}", command, check=False)

    def test_each_node_can_fence_afterwards(self) -> None:
        self.denied("run `pvesm fencing prepare sx`", "fence", "n3")
        self.n1.d.pvesm("unfence", "n3", "--force")
        r = self.set_up()
        self.assertEqual((r.rc, r.lines[-1:]), (0, ["These storages can fence a lost node: sx"]), r)
        self.assertIn("sx: fenced by export hook", self.n2.d.pvesm("fence", "n3", timeout=180).out)
        self.assertEqual(self.writers(), ["n1", "n2"])
        self.n1.d.pvesm("unfence", "n3", "--force", timeout=180)
        self.assertEqual(self.writers(), ["n1", "n2", "n3"])
        self.assertEqual([path for n in self.nodes for path in Path(n.root, "run/storaged").glob("fence-login*")], [])
        self.n1.d.pvesm("remove", "sx")
        self.assertFalse(self.login.exists())

    def test_the_key_runs_only_the_script_and_a_repetition_replaces_it(self) -> None:
        self.assertEqual(self.set_up().rc, 0)
        first = json.loads(self.login.read_text())["key"]
        self.assertIn("probe-export", self.ssh_with(first, f"list-verbs none 192.0.2.1 /x {ADDRESS}").out)
        self.assertIn("can only run", self.ssh_with(first, "uptime").err)
        for source in f"/y {ADDRESS}", "/x another-server":
            self.assertIn(f"this key is for {ADDRESS}:/x", self.ssh_with(first, f"probe-export n3 10.77.0.3 {source}").err)
        self.assertEqual(self.set_up().rc, 0)
        self.assertEqual(self.ssh_with(first, "list-verbs none 192.0.2.1 /x").rc, 255)
        own, ours = self.authorized.read_text().splitlines()
        self.assertEqual(own + "\n", (self.filer / "administrator.pub").read_text())
        self.assertTrue(ours.startswith("restrict,command="))

    def stored_key(self) -> str:
        return json.loads(self.login.read_text())["key"]

    def works(self, key: str) -> bool:
        return self.ssh_with(key, f"list-verbs none 192.0.2.1 /x {ADDRESS}").rc == 0

    def test_the_stored_key_works_until_the_next_one_is_stored(self) -> None:
        self.assertEqual(self.set_up().rc, 0)
        first = self.stored_key()
        # The command ends after its part on the server, as if its connection had broken.
        ssh = self.filer / "bin/ssh"
        script = ssh.read_text()
        ssh.write_text(script.replace("exec ", "").rstrip() + " > /dev/null; exit 255\n")
        self.assertNotEqual(self.set_up().rc, 0)
        self.assertEqual((self.stored_key(), self.authorized.read_text().count("restrict,command=")), (first, 2))
        self.assertTrue(self.works(first))
        ssh.write_text(script)
        self.assertEqual(self.set_up().rc, 0)
        self.assertEqual((self.works(first), self.works(self.stored_key())), (False, True))
        self.assertEqual(self.authorized.read_text().count("restrict,command="), 1)

    def test_the_removal_of_a_node_replaces_the_key(self) -> None:
        self.assertEqual(self.set_up().rc, 0)
        first, authorized = self.stored_key(), self.authorized.read_text()
        self.authorized.write_text("")  # the server refuses logins for a while
        # These nodes can't run `pvecm delnode`. test_members.py shows that it adds such a line.
        Path(self.n1.pve, "priv/storaged/removed-nodes").write_text("4 1234 n4\n")
        wait_until(lambda: any("can't replace the key for fencing yet" in n.d.log for n in self.nodes), "an attempt has failed", 60)
        self.assertIn("FENCE_KEY_OUTDATED", self.problems(self.n1))
        self.assertEqual(self.stored_key(), first)
        self.authorized.write_text(authorized)
        wait_until(lambda: any("replaced the key for fencing" in n.d.log for n in self.nodes), "the key is replaced", 120)
        self.assertEqual((self.works(first), self.authorized.read_text().count("restrict,command=")), (False, 1))
        self.assertNotIn("FENCE_KEY_OUTDATED", self.problems(self.n1))
        self.assertIn("sx: fenced by export hook", self.n2.d.pvesm("fence", "n3", timeout=180).out)
        self.assertNotIn("PRIVATE KEY", "".join(n.d.log for n in self.nodes))

    def test_the_key_of_a_former_export_proves_no_fence(self) -> None:
        self.assertEqual(self.set_up().rc, 0)
        # Proxmox VE's own pvesm, or an editor, replaces a storage without asking storaged.
        self.define(self.config.split("nfs: sy")[0].replace("export /x", "export /y"), "sx")
        for n in self.nodes:
            wait_until(lambda n=n: n.d.get("/storage/sx")["export"] == "/y", f"{n.name} knows the new export")
        self.denied(f"this key is for {ADDRESS}:/x, and not for {ADDRESS}:/y", "fence", "n3")
        self.n1.d.pvesm("unfence", "n3", "--force", timeout=180)
        self.assertEqual(self.set_up().rc, 0)
        self.n1.d.pvesm("fence", "n3", timeout=180)
        self.assertEqual(self.writers(), ["n1", "n2"])
        # The same names with another export may belong to another cluster, so that key stays.
        self.assertEqual(self.authorized.read_text().count("restrict,command="), 2)

    def test_failures_are_named(self) -> None:
        self.n1.d.add_dir("plain")
        for storage, more, text in (("plain", (), "can't fence"), ("nosuch", (), "does not exist"), ("sx", ("--host=a b",), "invalid address"),
                                    ("sx", ("--port", "2223"), "the cluster is unchanged")):
            r = self.set_up(*more, storage=storage)
            self.assertNotEqual(r.rc, 0)
            self.assertIn(text, r.err)
        self.assertFalse(self.login.exists())
        r = self.set_up("--server-path", "/elsewhere")
        self.assertEqual(r.rc, 1, r)
        self.assertRegex(r.out, "warning STORAGE_CANNOT_FENCE sx on n1, n2, n3: .*/elsewhere")
        self.assertEqual(self.set_up().rc, 0)
        self.login.write_text("{}")
        self.denied("is damaged: run `pvesm fencing prepare sx` again", "fence", "n3")


class KernelServer(unittest.TestCase):
    """The kernel's server can't run here, so the script reads a table of exports that the test writes."""

    def find(self, table: str, export: str, server_path: str | None = None) -> tuple[str, str]:
        find_export = runpy.run_path(f"{REPO}/dist/storaged-export-login")["find_export"]
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "etab").write_text(table)
        find_export.__globals__.update(KERNEL_TABLE=folder / "etab", GANESHA_PID=folder / "none")
        return find_export(export, server_path)

    def test_the_directory_of_an_export_is_found_or_asked_for(self) -> None:
        root, below, top = "/srv\t*(ro,fsid=0)\n", "/srv/vm\t10.0.0.0/24(rw,sync)\n", "/vm\t*(rw)\n"
        self.assertEqual(self.find(below, "/srv/vm/"), ("knfsd", "/srv/vm"))
        self.assertEqual(self.find(root + below, "/vm"), ("knfsd", "/srv/vm"))
        self.assertEqual(self.find(root + below, "/"), ("knfsd", "/srv"))
        self.assertEqual(self.find("/my\\040disks\t*(rw)\n", "/my disks"), ("knfsd", "/my disks"))
        self.assertEqual(self.find(root + below + top, "/vm", "/srv/vm"), ("knfsd", "/srv/vm"))
        for table in root + below + top, below:
            with self.assertRaisesRegex(ValueError, "--server-path"):
                self.find(table, "/vm")


if __name__ == "__main__":
    main(namespace=True)
