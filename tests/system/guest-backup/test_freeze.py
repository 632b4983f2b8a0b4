#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Backups, exports and snapshots leave no guest frozen. libvirtd is real, and talks to a stand-in for the guest's agent."""
import contextlib
import json
import os
import pathlib
import socket
import threading
import unittest

from tests.lib.api.monitoring import Inbox
from tests.lib.base.harness import IS_ASAN, DaemonTest, main, wait_until
from tests.lib.guests.backups import WithBackups
from tests.lib.guests.libvirtd import PATIENCE, has_libvirt

# The test's guest has no driver for the channel. QEMU reports the port of a console as open even so.
CHANNEL = """<channel type='unix'><source mode='bind' path='{path}'/><target type='virtio' name='org.qemu.guest_agent.0'/>
    <alias name='ua-agent'/></channel></devices><qemu:override><qemu:device alias='ua-agent'><qemu:frontend>
    <qemu:property name='driver' type='string' value='virtconsole'/></qemu:frontend></qemu:device></qemu:override>"""


class Agent:
    """Runs one command at a time, as QEMU's guest agent does."""

    def __init__(self, path):
        self.listener = socket.create_server(path, family=socket.AF_UNIX)
        self.commands = []  # the freezes and thaws that it has carried out
        self.hangs_in = self.refuses = None
        self.is_hanging = False
        self.may_continue = threading.Event()
        threading.Thread(target=self.serve, daemon=True).start()

    def answer(self, request):
        command = request["execute"]
        if command == self.hangs_in:
            self.is_hanging = True
            self.may_continue.wait()
        if command == self.refuses:
            return {"error": {"class": "CommandNotFound", "desc": "disabled"}}
        if command.startswith("guest-fsfreeze-"):
            self.commands.append(command.removeprefix("guest-fsfreeze-"))
        return {"return": request.get("arguments", {}).get("id", 1)}

    def serve(self):
        with contextlib.suppress(OSError), self.listener, self.listener.accept()[0] as peer:
            for line in peer.makefile("rb"):
                peer.sendall(json.dumps(self.answer(json.loads(line.lstrip(b"\xff")))).encode() + b"\n")


@unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")
class Freezes(WithBackups, DaemonTest):
    def setUp(self):
        super().setUp()
        self.virsh("destroy", "web")
        xml, path = pathlib.Path(self.tmp, "web.xml"), self.tmp + "/agent"
        xml.write_text(xml.read_text().replace("</devices>", CHANNEL.format(path=path)))
        self.virsh("define", xml)
        self.virsh("detach-disk", "web", "vda", "--config")  # a raw file can't have snapshots
        self.virsh("start", "web")
        self.start_agent()

    def edit_status(self, old, new):
        status = pathlib.Path(self.root, "run/libvirt/qemu/web.xml")
        status.write_text(status.read_text().replace(old, new))

    def start_agent(self):
        self.libvirtd.stop()
        self.edit_status("<alias name='ua-gone'", "<alias name='ua-agent'")
        os.unlink(self.tmp + "/agent")
        self.agent = Agent(self.tmp + "/agent")
        self.addCleanup(self.agent.may_continue.set)
        self.libvirtd.start()
        self.virsh("guest-agent-timeout", "web", "--timeout", "1")

    def end_agent(self):
        """A console never closes. But libvirtd keeps the stored state of a channel whose alias QEMU does not know."""
        self.libvirtd.stop()
        self.edit_status("<alias name='ua-agent'", "<alias name='ua-gone'")
        self.edit_status("state='connected'", "state='disconnected'")
        self.libvirtd.start()
        self.assertIn("state='disconnected'", self.virsh("dumpxml", "web"))

    def crash_agent_in(self, command, words):
        """Also restarts storaged, so that all its later attempts to thaw meet a disconnected agent."""
        self.agent.hangs_in = command
        self.assertNotEqual(self.d.pvesm(*words, check=False).rc, 0)
        self.d.stop()
        self.end_agent()
        self.start_daemon()

    def find_frozen(self):
        return [row["object"] for row in self.d.get("/nodes/localhost/problems") if row["code"] == "GUEST_FROZEN"]

    def was_frozen(self):
        return json.loads(self.file_of(self.back_up(), "json").read_text())["frozen"]

    # Guarantee: availability
    def test_a_late_freeze_is_thawed(self):
        self.agent.hangs_in = "guest-fsfreeze-freeze"
        for words in (("guest", "backup", "web", "--storage", "nas"), ("guest", "export", "web", self.tmp + "/export"),
                      ("guest", "snapshot", "add", "web", "s1")):
            self.agent.commands.clear()
            self.agent.may_continue.clear()
            self.assertIn("has not confirmed the freeze", self.d.pvesm(*words, check=False).err, words)
            self.assertFalse(self.is_in_backup())
            self.agent.may_continue.set()
            wait_until(lambda: self.agent.commands[:2] == ["freeze", "thaw"], "the guest is thawed", PATIENCE, 0.1)
            wait_until(lambda words=words: self.d.pvesm(*words, check=False).rc == 0, "the command works again", PATIENCE, 0.2)
            self.assertEqual(self.agent.commands[-2:], ["freeze", "thaw"])

    # Guarantee: availability
    def test_a_guest_is_thawed_when_its_crashed_agent_is_back(self):
        inbox = Inbox(self.d, self.tmp)
        alarm = "guest-frozen:web@" + self.d.get("/nodes")[0]["node"]
        for command, words in (("guest-fsfreeze-thaw", ("guest", "backup", "web", "--storage", "nas")),
                               ("guest-fsfreeze-freeze", ("guest", "snapshot", "add", "web", "s1"))):
            self.crash_agent_in(command, words)
            self.assertIn("`virsh destroy web`", inbox.expect(alarm, "raised", self.d)["summary"])
            self.start_agent()
            inbox.expect(alarm, "ended", self.d)
            self.assertEqual(self.agent.commands, ["thaw"])
            wait_until(lambda words=words: self.d.pvesm(*words, check=False).rc == 0, "the command works again", PATIENCE, 0.2)

    # Guarantee: availability
    def test_a_crashed_agent_is_not_awaited_in_the_next_run_of_its_guest(self):
        backup = "guest", "backup", "web", "--storage", "nas"
        self.crash_agent_in("guest-fsfreeze-thaw", backup)
        wait_until(self.find_frozen, "the guest is reported", PATIENCE, 0.1)
        self.d.stop()
        self.virsh("destroy", "web")
        self.start_daemon(env={"STORAGED_FAULTS": "export.guest.begun=kill"})
        self.virsh("start", "web")
        self.end_agent()
        self.assertEqual(self.find_frozen(), [])

        with self.subTest("nor is an agent that was never there, after a crash of storaged"):
            wait_until(lambda: "still ending" not in self.d.pvesm(*backup, check=False).err, "a backup begins", PATIENCE, 0.2)
            self.d.wait_dead(PATIENCE)
            self.start_daemon()
            wait_until(lambda: self.d.pvesm(*backup, check=False).rc == 0, "backups work again", PATIENCE, 0.2)

    def test_an_agent_that_hangs_or_refuses_does_not_prevent_backups(self):
        self.virsh("guest-agent-timeout", "web", "--timeout", "-2")  # libvirt's default, which is no limit
        self.agent.refuses = "guest-fsfreeze-freeze"
        self.assertFalse(self.was_frozen())
        self.assertRegex(self.d.get(self.d.at("nas", "/content"))[0]["notes"], "not frozen: .*disabled")
        for words in (("backup", "web", "--storage", "nas"), ("snapshot", "add", "web", "s1")):
            said = self.d.pvesm("guest", *words)
            self.assertRegex(said.out + said.err, "the freeze has failed: .*disabled")
        self.agent.refuses = "guest-ping"
        self.assertTrue(self.was_frozen())
        self.agent.hangs_in = "guest-ping"
        for _ in range(2):
            self.assertFalse(self.was_frozen())
        self.assertEqual(self.agent.commands, ["freeze", "thaw"])

    def test_a_backup_that_waits_for_the_freeze_can_be_stopped(self):
        self.virsh("guest-agent-timeout", "web", "--timeout", "-2")
        self.agent.hangs_in = "guest-fsfreeze-freeze"
        upid = self.begin_backup()
        wait_until(lambda: self.agent.is_hanging, "the agent hangs", PATIENCE, 0.1)
        self.d.request("DELETE", self.d.task(upid))
        wait_until(lambda: self.d.get(self.d.task(upid) + "/status")["status"] != "running", "the task ends", PATIENCE, 0.2)
        self.agent.may_continue.set()
        wait_until(lambda: self.agent.commands[:2] == ["freeze", "thaw"], "the guest is thawed", PATIENCE, 0.1)

    def test_a_backup_that_fails_before_its_freeze_does_not_thaw(self):
        self.virsh("domfsfreeze", "web")
        self.d.pvesm("option", "set", "--backup-scratch", self.tmp + "/missing")
        self.assertNotEqual(self.d.pvesm("guest", "backup", "web", "--storage", "nas", check=False).rc, 0)
        self.assertEqual(self.agent.commands, ["freeze"])

    def test_the_freeze_has_a_switch(self):
        self.d.pvesm("guest", "set", "web", "--freeze", "0")
        self.assertFalse(self.was_frozen())
        self.d.pvesm("guest", "snapshot", "add", "web", "s1")
        self.assertEqual(self.agent.commands, [])
        self.assertIn("no-freeze", self.stored())
        self.d.pvesm("guest", "set", "web", "--freeze", "1")
        self.assertTrue(self.was_frozen())


if __name__ == "__main__":
    main(namespace=True)
