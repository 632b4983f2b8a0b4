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
        self.may_continue = threading.Event()
        threading.Thread(target=self.serve, daemon=True).start()

    def answer(self, request):
        command = request["execute"]
        if command == self.hangs_in:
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
        self.libvirtd.stop()
        os.unlink(path)
        self.agent = Agent(path)
        self.addCleanup(self.agent.may_continue.set)
        self.libvirtd.start()
        self.virsh("guest-agent-timeout", "web", "--timeout", "1")

    def was_frozen(self):
        return json.loads(self.file_of(self.back_up(), "json").read_text())["frozen"]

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

    def test_an_agent_that_hangs_or_refuses_does_not_prevent_backups(self):
        self.agent.refuses = "guest-fsfreeze-freeze"
        self.assertFalse(self.was_frozen())
        self.agent.refuses = "guest-get-time"
        self.assertTrue(self.was_frozen())
        self.agent.hangs_in = "guest-get-time"
        for _ in range(2):
            self.assertFalse(self.was_frozen())
        self.assertEqual(self.agent.commands, ["freeze", "thaw"])


if __name__ == "__main__":
    main(namespace=True)
