#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The plugin for Proxmox VE steps in before a task of Proxmox VE would stop a guest or hand out wrong data."""
import json
import os
import pathlib
import select
import signal
import socket

from tests.lib.base.harness import REPO, DaemonTest, main, needs_program, needs_root, run, wait_until
from tests.lib.guests.qemuguest import QemuGuest, counts, small_storage, write_conf
from tests.lib.proxmox import pveha, pveplugin
from tests.system.proxmox.test_claim import Claims
from tests.system.proxmox.test_manage import Pve, install_plugin, is_managed

# The calls of vzdump. Each question to the guest's monitor is a connection, which the test answers.
BACKUP = """use IO::Socket::UNIX;
sub PVE::QemuServer::register_qmeventd_handle { IO::Socket::UNIX->new(Peer => 'qmeventd') }
sub PVE::QemuServer::Helpers::vm_running_locally { 4711 }
sub PVE::QemuServer::Monitor::mon_cmd { +{ status => scalar readline IO::Socket::UNIX->new(Peer => 'monitor') } }
$types->{dir}->activate_volume('one', {}, '100/vm-100-disk-0.raw');
close PVE::QemuServer::register_qmeventd_handle(100);"""

# The end of `qm delsnapshot`, which fails. The second disk is on another storage.
REOPEN = r"""sub PVE::QemuServer::MODULE::blockdev_replace { print STDERR 'replace '; die "failed\n" }
sub PVE::QemuServer::Monitor::mon_cmd {
    return { status => $state } if $_[1] eq 'query-status';
    die 'VM snapshot already started' if $_[1] eq 'savevm-start' && $is_saved;
    $state = 'paused' if $_[1] eq 'stop';
    print STDERR "$_[1] ";
}
$types->{dir}->rename_snapshot({ path => 'two' }, 'two', '100/vm-100-disk-0.qcow2', 's1', 'current');
eval { PVE::QemuServer::MODULE::blockdev_replace(undef, $peer) } or print STDERR $@ for 1, 2;"""


def rollback_error(d, volid):
    return pveplugin.calls(d.root, ("volume_rollback_is_possible", volid, "s1"))[0].error or ""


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

    def test_a_guest_is_paused_while_its_image_is_open_twice(self):
        self.d.add_dir("two", self.tmp + "/two", **{"snapshot-as-volume-chain": 1})
        pveplugin.manage(self.root + "/etc/pve", "two")
        self.d.alloc("two", 100, format="qcow2")
        for module, peer, state, is_saved, expected in (
                ("VolumeChain", "{ type => 'qmp', id => 100 }", "running", 1, "stop replace cont"),
                ("VolumeChain", "{ type => 'qmp', id => 100 }", "suspended", 0, "replace"),
                ("VolumeChain", "{ type => 'qsd', id => 100 }", "running", 0, "replace"),
                ("Blockdev", "100", "io-error", 0, "savevm-start replace savevm-end")):
            script = f"my ($peer, $state, $is_saved) = ({peer}, '{state}', {is_saved});" + REOPEN.replace("MODULE", module)
            self.assertEqual(self.error_of(script), f"{expected} failed\nreplace failed\n")

    def test_without_storaged_a_rollback_is_refused_before_the_guest_is_stopped(self):
        question = ("volume_rollback_is_possible", self.disk, "s1")
        pveplugin.must(self.root, *question)
        self.d.stop()
        self.assertIn("storaged can't be asked", pveplugin.calls(self.root, question)[0].error)

    def test_a_move_refuses_a_rollback_before_the_guest_is_stopped(self):
        mark = pathlib.Path(self.root, "etc/pve/priv/storaged/marks", self.disk.replace(":", "%3A").replace("/", "%2F") + ".json")
        mark.parent.mkdir(exist_ok=True)
        mark.write_text(json.dumps({"volume": self.disk, "state": "moving", "from": self.disk, "node": "n1", "id": "1"}), "ascii")
        self.assertIn("unfinished move", rollback_error(self.d, self.disk))

    def test_the_list_before_a_merge_or_rollback_waits_through_a_stall(self):
        volname = self.d.post(self.d.at("one", "/content"), vmid=100, filename="vm-100-disk-1.qcow2", size="1M").split(":")[1]
        for pid in self.d.workers():
            os.kill(pid, signal.SIGSTOP)
        script = f"Storaged::Chain::thin_snapshots({{ vgname => 1 }}, 'one', '{volname}'); warn 'it is listed'"
        self.assertIn("it is listed", self.error_of(script))

    def test_mount_options_that_would_make_the_storage_inactive_are_refused(self):
        def error(kind, options):
            return self.error_of(f"sub PVE::Storage::Plugin::type {{ '{kind}' }} "
                                 f"$types->{{{kind}}}->on_update_hook('one', {{ options => '{options}' }})")
        for options in "hard,vers=4.3", "v2", "nfsvers=", "port=nfs", "mountport=65536":
            self.assertIn("options: invalid", error("nfs", options))
        self.assertEqual(error("nfs", "vers=4.2,v3,mountvers=1,port=0,noresvport") + error("cifs", "vers=3.1.1"), "")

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


@needs_root()
@needs_program("qemu-system-x86_64")
class Stalled(DaemonTest):
    def test_a_guest_whose_memory_was_sent_is_named_and_resumed_only_if_storaged_sent_it(self):
        def report():
            return str(self.d.pvesm("guest", "resume", "--output-format", "json").json)
        self.d.pvesm("guest", "policy", "set", "--auto", "0")
        fill = small_storage(self, self.d, "one")
        volid = self.d.alloc("one")
        os.makedirs(self.root + "/usr/sbin", exist_ok=True)
        pathlib.Path(self.root, "usr/sbin/qm").touch(0o755)
        write_conf(self.d, 4711, f"virtio0: {volid}\n")
        guest = QemuGuest(self, self.d, 4711, [self.d.path(volid)], more=["-S"])
        filler = fill()
        guest.qmp("cont")
        guest.wait_state("io-error")
        os.unlink(filler)
        guest.qmp("migrate", uri="exec:cat >/dev/null")
        guest.wait_state("postmigrate")
        wait_until(lambda: "run `qm resume`" in report(), "only the migration is in the way")
        self.assertIn("GUEST_PAUSED", [p["code"] for p in self.d.get("/cluster/doctor")])
        guest.qmp("migrate-set-parameters", max_bandwidth=(1 << 40) + 1)  # as storaged has left it before a crash
        write_conf(self.d, 4711, f"virtio0: {volid}\nlock: suspending\n")
        self.assertIn("qm unlock", report())
        write_conf(self.d, 4711, f"virtio0: {volid}\nlock: snapshot\n")
        self.assertIn("resumed", report())
        counts(self.d.path(volid))


class Rollback(Claims):
    def test_what_other_nodes_hold_is_cleared_or_reported(self):
        self.configure(self.n1)
        self.activate(self.n2)
        self.must(self.n1, "prepare-rollback")
        self.ends_with()
        self.activate(self.n3, self.n1)
        self.must(self.n1, "prepare-rollback")
        self.ends_with(self.n1)
        self.activate(self.n3, self.n1)
        self.n3.d.kill()
        self.n3.kill_corosync()
        wait_until(lambda: self.n1.online() == ["n1", "n2"], "n3 is out")
        self.assertIn("interrupted migration", self.refused(self.ask(self.n1, "prepare-rollback"), 409).message)
        self.assertEqual(self.holders(), ["n1", "n3"])


class LostPartner(Claims):
    properties = {"snapshot-as-volume-chain": 1}

    def test_a_proof_ends_a_migration_whose_other_node_is_gone(self):
        n1, n3 = self.n1, self.n3
        aborted, prepared, arrived, left = volumes = [n1.d.alloc("pool", vmid, format="qcow2") for vmid in range(101, 105)]
        for vmid, self.volid in enumerate(volumes, 101):
            source, target = (n3, n1) if self.volid == arrived else (n1, n3)
            conf = write_conf(self.shared, vmid, f"virtio0: {self.volid}\n", source.name)
            self.activate(target, source)
            if self.volid in (arrived, left):
                os.unlink(conf)
                write_conf(self.shared, vmid, f"virtio0: {self.volid}\n", target.name)
            self.run_guest(n1, vmid)
            self.refused(self.ask(n1, "chain", step="add", snapname="s1"), 409)
        n3.d.kill()
        n3.kill_corosync()
        wait_until(lambda: n1.online() == ["n1", "n2"], "n3 is out")
        n1.d.pvesm("migrate", "abort", aborted)
        for self.volid in volumes:
            self.refused(self.ask(n1, "chain", step="add", snapname="s1"), 409)
        pveha.fence(self.shared, "n3", is_armed=True)
        pveha.write_manager(self.shared, "n3", {})
        for self.volid in aborted, prepared, arrived:
            wait_until(lambda: self.holders() == ["n1"] and self.volid not in str(n1.d.get("/cluster/migrate")), "n3 has left the lease")
            self.must(n1, "chain", step="add", snapname="s1")


class Manage(Pve):
    def test_a_definition_that_only_proxmox_takes_is_not_managed(self):
        install_plugin(self.root)
        self.write_config(f"dir: dumps\n\tpath {self.tmp}\n\tcontent backup\n\tcontent-dirs backup=/dumps\n")
        wait_until(lambda: b"dumps" in self.d.request("GET", "/storage").body, "the file is read")
        for _ in range(4):  # also while its worker waits to be restarted
            self.assertIn("content-dirs", self.d.pvesm("manage", "dumps", check=False).err)
        self.assertFalse(is_managed(self.d, "dumps"))


if __name__ == "__main__":
    main(namespace=True)
