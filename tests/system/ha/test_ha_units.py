#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The agent with units under a real systemd: each node has a `systemd --user`, whose exit is the node's shutdown."""
import contextlib
import os
import re
import subprocess
import unittest
from pathlib import Path

from tests.lib.base.harness import BUILD, REPO, die_with_parent, main, run, wait_until
from tests.lib.guests.qemuguest import QEMU
from tests.lib.ha.hacase import PATIENCE, HaCase, HaNode

SYSTEMD = "/lib/systemd/systemd"
CGROUPS = next((Path(p) for p in ("/sys/fs/cgroup/unified", "/sys/fs/cgroup") if os.access(p + "/cgroup.controllers", os.F_OK)), None)
ROOM = """echo $$ > {cgroup}/cgroup.procs && mkdir -p /run/systemd/system && mount -t cgroup2 none /sys/fs/cgroup && exec {systemd} --user"""
# With the options that storaged gives to systemctl.
CONTROL = """#!/bin/sh
case $1 in
reboot) exec touch {root}/reboot ;;
kill) option=--signal=KILL ;;
stop) option=--job-mode=ignore-dependencies ;;
*) option=--no-ask-password ;;
esac
exec {root}/bin/systemctl $option "$@"
"""
UNIT = """[Unit]
After=storaged.service storaged-ha-leave.service
Before=storaged-ha-shutdown.service
[Service]
{gate}
ExecStart={command}
MemoryMax=64M
[Install]
WantedBy=default.target
"""
GATE = f"ExecStartPre={BUILD}/pvesm ha-gate %n"


class SystemdNode(HaNode):
    def __init__(self, lab, number):
        super().__init__(lab, number)
        self.systemd, self.cgroup = None, CGROUPS / f"storaged-test-{os.getpid()}-{number}"
        self.runtime, self.bin = Path(self.root, "run/user"), Path(self.root, "bin")
        self.files = Path(self.root, "config/systemd/user")
        for folder in (self.runtime, self.bin, self.files):
            folder.mkdir(parents=True)
        for path, text in ((Path(self.root, "etc/storaged/service-control"), CONTROL.format(root=self.root)),
                           (self.bin / "systemctl", f'#!/bin/sh\nXDG_RUNTIME_DIR={self.runtime} exec /bin/systemctl --user "$@"\n')):
            path.write_text(text)
            path.chmod(0o755)
        (self.bin / "storagectl").symlink_to(f"{BUILD}/pvesm")
        (self.bin / "storaged").symlink_to(f"{REPO}/dist")
        for name in ("storaged-ha-shutdown.service", "storaged-ha-leave.service"):
            text = Path(REPO, "dist", name).read_text().replace("@libdir@", str(self.bin))
            (self.files / name).write_text(text + f"Environment=PATH={self.bin}:/usr/bin:/bin\n")
        (self.files / "virt-guest-shutdown.target").write_text("[Unit]\nDescription=As in libvirt\n")
        (self.files / "libvirt-guests.service").write_text(
            "[Service]\nType=oneshot\nRemainAfterExit=yes\n"
            f"ExecStop=sh -c '{self.bin}/systemctl is-active web > {self.root}/seen-by-libvirt-guests; true'\n")

    def systemctl(self, *words, check=True):
        return run(self.bin / "systemctl", *words, check=check)

    def boot(self):
        super().boot()
        self.cgroup.mkdir(exist_ok=True)
        env = {"XDG_RUNTIME_DIR": str(self.runtime), "XDG_CONFIG_HOME": f"{self.root}/config", "HOME": self.root, "STORAGED_ROOT": self.root,
               "PATH": os.environ["PATH"], "SYSTEMD_LOG_TARGET": "console"}
        with open(f"{self.root}/systemd.log", "ab") as log:
            self.systemd = subprocess.Popen(["unshare", "-m", "sh", "-c", ROOM.format(cgroup=self.cgroup, systemd=SYSTEMD)], env=env,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent)
        wait_until(lambda: self.systemctl("start", "storaged-ha-shutdown", "storaged-ha-leave", "libvirt-guests", check=False).rc == 0,
                   "systemd runs", pause=0.1)

    def pid_of(self, name):
        with contextlib.suppress(OSError, IndexError):
            return int((self.cgroup / f"app.slice/{name}.service/cgroup.procs").read_text().split()[0])
        return None

    def is_frozen(self, name):
        with contextlib.suppress(OSError):
            return "frozen 1" in (self.cgroup / f"app.slice/{name}.service/cgroup.events").read_text()
        return False

    def runs(self, name):
        with contextlib.suppress(OSError):
            return super().runs(name) and not self.is_frozen(name) and Path(f"/proc/{self.pid_of(name)}/comm").read_text().startswith("qemu")
        return False

    def kill_guests(self):
        if self.cgroup.exists():
            (self.cgroup / "cgroup.kill").write_text("1")
            self.systemd.wait()
            wait_until(lambda: "populated 0" in (self.cgroup / "cgroup.events").read_text(), "all units have ended")
            for folder, _, _ in os.walk(self.cgroup, topdown=False):
                os.rmdir(folder)
            run("rm", "-rf", self.runtime / "systemd")


@unittest.skipUnless(os.path.exists(SYSTEMD) and CGROUPS and os.access(CGROUPS, os.W_OK), "needs systemd and cgroup2")
class Units(HaCase):
    node_class = SystemdNode

    def make_unit(self, name, has_volume=True):
        """The same QEMU, in the foreground and with image locks."""
        volume = super().make_unit(name, has_volume)
        for n in self.nodes:
            command = (n.units / name).read_text().partition(" exec ")[2].strip()
            self.install(n, name, re.sub(r" -daemonize -pidfile \S+|,file.locking=off", "", command))
        return volume

    def install(self, n, name, command, gate=GATE):
        (n.files / f"{name}.service").write_text(UNIT.format(command=command, gate=gate))
        n.systemctl("daemon-reload")

    def ha(self, *words, check=True):
        return self.witness().d.pvesm("ha", *words, check=check)

    def shut_down(self, n):
        n.systemctl("exit")
        n.systemd.wait(PATIENCE)
        self.assertEqual(self.node_record(n)["state"], "left")
        self.assertEqual(Path(n.root, "seen-by-libvirt-guests").read_text(), "inactive\n")
        n.lose_power()

    def test_only_the_owner_starts_a_unit_and_a_dead_nodes_image_lock_is_no_failed_start(self):
        for n in self.nodes:
            self.install(n, "open", "sleep infinity", gate="")
            self.install(n, "early", "sleep infinity")
        self.n3.systemctl("enable", "early")
        for name, text in (("open", "would start unasked"), ("early", "on node 'n3' is enabled"), ("missing", "is missing")):
            self.cli_refused(self.ha("add", "unit:" + name, check=False), text=text)

        self.add_guests(web=self.n1)
        self.assertEqual(self.stored("profiles/unit%3Aweb")["memory"], 64 << 20)
        self.cli_refused(self.n2.systemctl("start", "web", check=False))
        pid = self.n1.pid_of("web")
        self.n1.systemctl("restart", "storaged-ha-shutdown", "storaged-ha-leave")  # as an upgrade might
        self.assertEqual([self.n1.pid_of("web"), self.node_record(self.n1)["shutdown"]], [pid, "none"])
        self.n1.systemctl("stop", "web")
        self.wait(lambda: self.n1.runs("web"), "it is started again")
        self.wait_runs("web", self.n1)

        self.n1.wait_unlocked()
        self.n1.lose_power()
        # qemu-io would share the right to write; only a guest's disk has the lock that a dead node leaves.
        locker = subprocess.Popen([QEMU, "-S", "-m", "16", "-nodefaults", "-display", "none",
                                   "-drive", f"if=virtio,format=raw,file={self.guests['web']}"])
        with locker, contextlib.ExitStack() as stack:
            stack.callback(locker.kill)

            def is_blocked():
                row = self.stored("reports/" + self.record("web")["owner"]).get("resources", [{}])[0]
                return row.get("outcome") == "blocked" and "image lock" in row["error"] and row["order"]
            self.wait(is_blocked, "the start waits")
            first = self.record("web")
            self.wait(lambda: is_blocked() > first["order"] + 1, "it is tried again and again")
            self.assertEqual([self.record("web").get(key, 0) for key in ("owner", "restarts", "relocations")], [first["owner"], 0, 0])
        self.wait_runs("web", self.n2, self.n3)

    def test_a_node_that_is_cut_off_pauses_its_unit_unless_it_holds_a_volume_that_cannot_be_fenced(self):
        self.add_guests(has_volume=False, web=self.n1)
        state = Path(self.n1.root, "run/storaged-guard/state.json")
        self.wait(lambda: re.search(r'"fenceable": ?(1|true)', state.read_text()), "the guard would pause")
        volume = self.n1.d.alloc("shared", 200, size="1M")
        self.n1.d.pvesm("activate", volume)
        self.assertRegex(state.read_text(), r'"fenceable": ?(0|false)')
        self.n1.d.pvesm("deactivate", volume)
        self.wait(lambda: re.search(r'"fenceable": ?(1|true)', state.read_text()), "the guard would pause again")

        pid = self.n1.pid_of("web")
        for n in self.nodes:
            n.stop_network()
        self.wait(lambda: self.n1.is_frozen("web"), "the unit is frozen")
        for n in self.nodes:
            n.start_network()
        self.assertEqual([self.wait_runs("web", self.n1).pid_of("web"), self.resets], [pid, []])

    def test_a_unit_without_a_main_process_is_not_taken_for_ended(self):
        for n in self.nodes:
            self.install(n, "pair", "sh -c 'sleep infinity & sleep infinity &'", gate=GATE + "\nType=forking")
        self.ha("add", "unit:pair")

        def outcomes():
            rows = self.stored(f"reports/{self.record('pair').get('owner')}").get("resources", [])
            return {row.get("outcome") for row in rows} & {"running", "failed"}
        self.wait(outcomes, "the start is answered")
        self.assertEqual(outcomes(), {"running"})
        owner, = (n for n in self.nodes if n.pid_of("pair"))
        self.assertEqual(owner.systemctl("show", "-P", "MainPID", "pair").out, "0\n")
        self.assertIn("pair.service", Path(owner.root, "run/storaged-guard/state.json").read_text())
        self.ha("set", "unit:pair", "--state", "stopped")
        self.wait(lambda: self.record("pair")["state"] == "stopped", "it is stopped")
        self.assertIsNone(owner.pid_of("pair"))

    def test_shutdown_policies(self):
        self.add_guests(web=self.n1)
        # Ordered like the scope of a libvirt guest. Here libvirt-guests does not start that target, as if it were disabled.
        seen = Path(self.n1.root, "seen-by-scope")
        (self.n1.files / "scope.service").write_text(
            "[Unit]\nBefore=virt-guest-shutdown.target\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"
            f"ExecStop=sh -c '{self.n1.bin}/systemctl is-active storaged-ha-shutdown > {seen}; true'\n")
        self.n1.systemctl("start", "scope")
        self.shut_down(self.n1)  # conditional, and no reboot
        self.assertEqual(seen.read_text(), "inactive\n")
        heir = self.wait_runs("web", self.n2, self.n3)
        self.n1.power_on()

        Path(heir.pve, "datacenter.cfg").write_text("ha: shutdown_policy=freeze\n")
        self.wait(lambda: self.node_record(self.n1)["state"] == "up", "n1 is back")
        self.shut_down(heir)
        self.wait(lambda: self.record("web")["state"] == "freeze", "the guest is frozen")
        heir.power_on()
        self.wait_runs("web", heir)

        Path(heir.pve, "datacenter.cfg").write_text("ha: shutdown_policy=migrate\n")
        self.shut_down(heir)
        self.wait_runs("web", *(n for n in self.nodes if n is not heir))
        self.assertEqual([self.node_record(n).get("fences", 0) for n in self.nodes] + self.resets, [0, 0, 0])


if __name__ == "__main__":
    main(namespace=True)
