#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The plugin for Proxmox VE steps in before a task of Proxmox VE would stop a guest or hand out wrong data."""
import os
import pathlib
import select
import socket
import sys
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
import pveplugin
from harness import REPO, DaemonTest, main, run

# The calls of vzdump. Each question to the guest's monitor is a connection, which the test answers.
BACKUP = """use IO::Socket::UNIX;
sub PVE::QemuServer::register_qmeventd_handle { IO::Socket::UNIX->new(Peer => 'qmeventd') }
sub PVE::QemuServer::Helpers::vm_running_locally { 4711 }
sub PVE::QemuServer::Monitor::mon_cmd { +{ status => scalar readline IO::Socket::UNIX->new(Peer => 'monitor') } }
$types->{dir}->activate_volume('one', {}, '100/vm-100-disk-0.raw');
close PVE::QemuServer::register_qmeventd_handle(100);"""


@pveplugin.needs_perl()
class Guards(DaemonTest):
    def setUp(self):
        super().setUp()
        self.d.add_dir("one", shared=1)
        self.d.settled("one", "active")
        pveplugin.manage(self.root + "/etc/pve", "one", "ibm")
        self.disk = self.d.alloc("one")

    def error_of(self, script):
        return run("perl", "-T", f"-I{REPO}/tests/pve/lib", "-MPVE::Storage", "-e", "my $types = PVE::Storage::Plugin->private->{plugins};",
                   "-e", script, env=dict(os.environ, STORAGED_ROOT=self.root), cwd=self.tmp, check=False).err

    def listen(self, name):
        server = self.enterContext(socket.create_server(str(pathlib.Path(self.tmp, name)), family=socket.AF_UNIX))
        server.settimeout(60)
        return server

    def test_qmeventd_learns_of_the_end_of_a_backup_when_the_guest_runs_again(self):
        qmeventd, monitor = self.listen("qmeventd"), self.listen("monitor")
        self.assertEqual(self.error_of(BACKUP), "")
        handle = self.enterContext(qmeventd.accept()[0])
        for state in b"io-error", b"running":
            self.assertEqual(select.select([handle, monitor], [], [], 60)[0], [monitor])
            with monitor.accept()[0] as question:
                question.sendall(state)
        self.assertEqual(select.select([handle, monitor], [], [], 60)[0], [handle])

    def test_without_storaged_a_rollback_is_refused_before_the_guest_is_stopped(self):
        question = ("volume_rollback_is_possible", self.disk, "s1")
        pveplugin.must(self.root, *question)
        self.d.stop()
        self.assertIn("storaged can't be asked", pveplugin.calls(self.root, question)[0].error)

    def test_directories_that_would_make_the_storage_inactive_are_refused(self):
        def error(storage, folder):
            return self.error_of(f"$types->{{dir}}->on_update_hook('{storage}', {{ 'content-dirs' => {{ iso => '{folder}' }} }})")
        for folder in "/", "/isos", "./isos", "my//isos":
            self.assertIn("use a plain relative path", error("one", folder))
        self.assertEqual(error("one", "my/.isos/") + error("theirs", "/isos"), "")

    def test_qcow2_on_lvm_is_not_exported_as_raw_data(self):
        def error(volume):
            return self.error_of(f"$types->{{lvm}}->volume_export({{}}, 'ibm', undef, '{volume}', 'raw+size')")
        self.assertIn("use storagectl export", error("vm-100-disk-0.qcow2"))
        self.assertEqual(error("vm-100-disk-0"), "")


if __name__ == "__main__":
    main()
