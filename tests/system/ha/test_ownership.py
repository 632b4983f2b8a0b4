#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A node that hangs while it publishes an HA guest, and continues after the failover, writes nothing."""
import base64
import json
import os
import re
import signal
import zlib
from pathlib import Path

from tests.lib.base.harness import is_stopped, main, wait_until
from tests.lib.ha.halibvirt import LibvirtCase, Published


class FormerOwner(LibvirtCase):
    def add(self):
        self.uuid = self.n1.virsh("domuuid", "web").out.strip()
        self.n1.d.pvesm("ha", "add", "vm:web", "--state", "stopped")
        self.wait(lambda: self.record("web").get("guarded") and self.domain_record(), "HA has adopted the guest")

    def definition(self):
        return Published(self.n3).read_text()

    def domain_record(self):
        path = Path(self.n3.pve, f"priv/storaged/domains/{self.uuid}.json")
        return json.loads(path.read_text()) if path.exists() else {}

    def hang_at(self, point, change):
        """n1 finds the change, and hangs at the point. Returns the node that gets the guest meanwhile."""
        self.n1.d.stop()
        change()
        self.n1.start(env={"STORAGED_FAULTS": f"{point}=stop@1"})
        wait_until(lambda: is_stopped(self.n1.d.pid), "n1 hangs", 60)
        self.n1.stop_network()
        self.wait(lambda: self.record("web").get("owner") in ("n2", "n3") and self.record("web")["state"] == "stopped",
                  "the guest has another owner")
        owner = self.n2 if self.record("web")["owner"] == "n2" else self.n3
        self.wait(lambda: owner.has("web") and self.domain_record()["node"] == owner.name, "the new owner has published it")
        return owner

    def come_back(self):
        self.n1.start_network()
        wait_until(self.n1.is_writable, "n1 is back", 60)
        os.kill(self.n1.d.pid, signal.SIGCONT)
        # n1 has one job for the guest at a time, so the job that hung has ended when the next one removes the definition.
        # If its watchdog was armed, it reboots instead.
        self.wait(lambda: "and rebooting" in self.n1.d.log or not (self.n1.has("web") or self.n1.has("store")), "n1 has given the guest up")

    def check_edit(self, point):
        self.add()
        owner = self.hang_at(point, lambda: self.n1.virsh("desc", "web", "--config", "the old edit"))
        owner.virsh("desc", "web", "--config", "the new edit")
        self.wait(lambda: "the new edit" in self.definition(), "the new edit is published")
        self.come_back()
        self.assertIn("the new edit", self.definition())
        self.assertEqual(self.domain_record()["node"], owner.name)

    def test_an_edit_before_the_lock(self):
        self.check_edit("guest.record.before-lock")

    def test_an_edit_under_the_lock(self):
        self.check_edit("guest.record.locked")

    def test_uefi_variables(self):
        def variables(n):
            return Path(n.root, "var/lib/libvirt/qemu/nvram/web_VARS.fd")

        def published():
            return [zlib.decompress(base64.b64decode(text)) for text in self.domain_record().get("firmware", {}).values()]

        xml = Path(self.tmp, "uefi.xml")
        xml.write_text(re.sub("<os>", "<os firmware='efi'>", self.n1.virsh("dumpxml", "web").out))
        self.n1.virsh("define", xml)
        variables(self.n1).parent.mkdir(parents=True, exist_ok=True)
        variables(self.n1).write_bytes(b"first")
        self.add()
        self.wait(lambda: published() == [b"first"], "the variables are published")
        owner = self.hang_at("guest.record.before-lock", lambda: variables(self.n1).write_bytes(b"old"))
        variables(owner).write_bytes(b"new")
        self.wait(lambda: published() == [b"new"], "the new owner's variables are published")
        self.come_back()
        self.assertEqual(published(), [b"new"])

    def test_a_rename(self):
        self.add()
        self.hang_at("ha.rename.found", lambda: self.n1.virsh("domrename", "web", "store"))
        self.come_back()
        self.assertIn("<name>web</name>", self.definition())
        self.assertNotIn("store", self.n3.d.pvesm("ha", "config").out)


if __name__ == "__main__":
    main(namespace=True)
