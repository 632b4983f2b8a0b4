#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""storaged on a node of Proxmox VE notices what goes wrong there, and tells Proxmox VE's notification system."""
import fcntl
import json
import os
import pathlib
import shlex

from tests.lib.base.harness import REPO, main, needs_program, run, wait_until
from tests.lib.guests.qemuguest import QemuGuest, write_conf
from tests.lib.proxmox import pveplugin
from tests.system.proxmox.test_manage import Pve, examine, install_plugin, leases, put

# Stands in for Proxmox VE's notification system, and writes each notification as a line of JSON.
NOTIFY = """package PVE::Notify;
use JSON;
sub notify {
    my ($severity, $template_name, $template_data, $fields) = @_;
    open(my $log, '>>', 'LOG') or die; print $log encode_json(\\@_), "\\n";
}
1;
"""


@pveplugin.needs_perl()
class Alarms(Pve):
    findings = {}

    def before_start(self):
        super().before_start()
        self.log = pathlib.Path(self.root, "notifications")
        install_plugin(self.root, **self.findings)
        put(self.root, "/lib/PVE/Notify.pm", NOTIFY.replace("LOG", str(self.log)))
        put(self.root, "/lib/PVE/Cluster.pm", "sub PVE::Cluster::cfs_update { } 1;")
        put(self.root, "/usr/share/storaged/pve-notify", f"#!/bin/sh\nexec perl -I{self.root}/lib {REPO}/pve/pve-notify\n")

    def notifications(self):
        return [json.loads(line) for line in self.log.read_text().splitlines()] if self.log.exists() else []

    def expect(self, severity, text):
        wait_until(lambda: any(sent[0] == severity and text in sent[2]["text"] for sent in self.notifications()), f"{severity}: {text}")

    def restart_with(self, **findings):
        """The restart saves the minute until the next check."""
        self.findings = findings
        self.d.stop()
        self.start_daemon()

    def test_proxmox_ve_is_a_target_without_any_setting(self):
        self.assertEqual([target["name"] for target in self.d.pvesm("notify", "list", "--output-format", "json").json], ["proxmox-ve"])
        self.d.pvesm("notify", "test", "proxmox-ve")
        ((severity, template, data, fields),) = self.notifications()
        self.assertEqual((severity, template, fields), ("warning", "storaged", {"type": "storaged", "hostname": "n1", "alarm": "test"}))
        for path in pathlib.Path(REPO, "pve/templates").glob("storaged-*.hbs"):
            self.assertLessEqual({part.split("}}")[0] for part in path.read_text().split("{{")[1:]}, set(data))

    def test_a_check_that_fails_later_raises_an_alarm(self):
        self.d.pvesm("monitor", "set", "--delay", "0", "--interval", "1")
        self.d.add_dir("san")
        self.restart_with(limits=["backups are refused"])
        self.expect("warning", "backups are refused")
        self.assertIn(("warning", "PVE_PLUGIN_LIMITED", None), examine(self.d))
        self.restart_with(problems=["starts bypass storaged"])
        self.expect("error", "starts bypass storaged")
        self.restart_with()
        self.expect("info", "ended")


class Settings(Pve):
    THEIRS = "rbd: pool\n\tpool p\n\tmonhost 127.0.0.1:1\n\tdisable 1\n"
    OURS = "\tauto-repair 0\n\nmultipath: san\n\tcontent images\n\tdisable 1\n"

    def before_start(self):
        super().before_start()
        install_plugin(self.root)

    def setUp(self):
        super().setUp()
        self.copies = pathlib.Path(self.root, "etc/pve/priv/storaged/settings")
        self.write_config(self.THEIRS + self.OURS)
        self.wait_for_copies("pool", "san")

    def wait_for_copies(self, *names):
        wait_until(lambda: self.copies.exists() and sorted(os.listdir(self.copies)) == list(names), f"copies of {names}")

    def remedies(self):
        return {row["object"]: row["action"] for row in self.d.get("/cluster/problems") if row["code"] == "SETTINGS_LOST"}

    def test_what_a_rewrite_has_deleted_comes_back_by_the_advised_commands(self):
        before = [self.d.get("/storage/" + name) | {"digest": ""} for name in ("pool", "san")]
        self.d.stop()
        self.write_config(self.THEIRS)
        self.start_daemon()
        wait_until(lambda: len(self.remedies()) == 2, "both losses are reported")
        self.assertIn(("error", "SETTINGS_LOST", "pool"), examine(self.d))
        for remedy in self.remedies().values():
            self.d.pvesm(*shlex.split(remedy.split("`")[1])[1:])
        self.assertEqual([self.d.get("/storage/" + name) | {"digest": ""} for name in ("pool", "san")], before)
        wait_until(lambda: not self.remedies(), "nothing is missing")

    def test_what_was_deleted_on_purpose_is_not_reported(self):
        self.d.pvesm("set", "pool", "--delete", "auto-repair")
        self.d.pvesm("remove", "san")
        self.wait_for_copies()
        self.assertEqual(self.remedies(), {})

    def test_another_storage_of_the_same_id_inherits_nothing(self):
        self.write_config(self.THEIRS.replace("pool p", "pool q"))
        self.wait_for_copies("san")
        wait_until(lambda: list(self.remedies()) == ["san"], "only the section is lost")
        run(*shlex.split(self.remedies()["san"].split("`")[3]))
        self.write_config(self.THEIRS)
        wait_until(lambda: not self.remedies(), "the copy is forgotten")


@needs_program("qemu-system-x86_64")
class Emergency(Pve):
    def test_a_guest_that_was_started_without_storaged_gets_its_lease(self):
        install_plugin(self.root)
        self.d.add_dir("san", shared=1)
        disk = self.d.alloc("san")
        path, marker = self.d.path(disk), pathlib.Path(self.root, "run/storaged-pve/unleased/san")
        write_conf(self.d, 100, f"virtio0: {disk}\n")
        self.d.stop()
        put(self.root, "/run/storaged-pve/unleased/san")
        put(self.root, "/run/storaged-pve/emergency/100")
        with open(self.root + "/run/storaged-pve/emergency/100", "rb") as permission:
            fcntl.flock(permission, fcntl.LOCK_EX)
            self.start_daemon()  # before the guest runs
            self.d.settled("san", "active")
            QemuGuest(self, self.d, 100, [path], more=["-S"])
            self.assertEqual((marker.exists(), leases(self.d, disk)), (True, []))
        wait_until(lambda: not marker.exists(), "the storage is settled")
        self.assertEqual(leases(self.d, disk), ["n1"])


if __name__ == "__main__":
    main(namespace=True)
