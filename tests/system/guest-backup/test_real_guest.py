#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The life of a Debian guest with an agent and a database. It must never lose a commit that it has confirmed."""
import base64
import json
import os
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.lib.base.harness import REPO, main, run, wait_until
from tests.lib.guests.guestfish import EMULATED, needs_guestfish
from tests.lib.guests.migrating import Migrating

PATIENCE = 600  # the guest is emulated
DOMAIN = """<domain type='qemu'><name>db</name><memory unit='MiB'>384</memory>
<os><type arch='x86_64' machine='pc'>hvm</type></os><features><acpi/></features><devices><emulator>{emulator}</emulator>
<disk type='file' device='disk'><driver type='qcow2' cache='none'/><source file='{disk}'/><target dev='vda'/></disk>
<serial type='file'><source path='{log}' append='on'/></serial>
<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>
<controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""


def build_image():
    return run(f"{REPO}/tests/lib/guests/debian/build", timeout=1800).out.strip()


class RealGuest(Migrating):
    def pvesm(self, *words, check=True):
        r = self.node.d.pvesm(*words, check=check, timeout=PATIENCE)
        return r.out + r.err

    def ask(self, command, **arguments):
        request = json.dumps({"execute": command, "arguments": arguments})
        r = self.virsh(self.node, "qemu-agent-command", "db", "--timeout", "60", request, check=False)
        return None if r.rc else json.loads(r.out)

    def inside(self, script):
        started = wait_until(lambda: self.ask("guest-exec", path="/bin/sh", arg=["-ec", "exec 2>&1; " + script], **{"capture-output": True}),
                             "the agent answers", PATIENCE, 1)

        def read_status():
            status = self.ask("guest-exec-status", pid=started["return"]["pid"])
            return status and status["return"]["exited"] and status["return"]
        status = wait_until(read_status, "the script ends", PATIENCE, 0.5)
        text = base64.b64decode(status.get("out-data", "")).decode()
        self.assertEqual(status.get("exitcode"), 0, text)
        return text.strip()

    def numbers(self, word):
        return [int(n) for n in re.findall(rf"{word} (\d+)\r?\n", self.log.read_text(errors="replace"))]

    def commits(self):
        """Waits for another commit, and returns its number."""
        n = len(self.numbers("ACK"))
        return wait_until(lambda: self.numbers("ACK")[n:], "the database commits", PATIENCE, 0.2)[-1]

    def boot(self):
        """Returns the last commit that the guest finds."""
        self.pvesm("guest", "start", "db")
        self.commits()
        self.inside("ledger check")
        return self.numbers("FOUND")[-1]

    def write_emulator(self):
        """The nodes share one machine, so each storaged knows its own QEMU by a variable."""
        path = Path(self.tmp, "qemu-system-x86_64")
        cases = "".join(f"[ /etc/libvirt -ef {n.root}/etc/libvirt ] && export STORAGED_ROOT={n.root}\n" for n in self.nodes)
        path.write_text(f'#!/bin/sh\n{cases}exec /usr/bin/qemu-system-x86_64 "$@"\n')
        path.chmod(0o755)
        return path

    def add_storages(self):
        for name, content in (("other", "images"), ("nas", "backup")):
            os.mkdir(path := f"{self.tmp}/{name}")
            self.pvesm("add", "dir", name, "--path", path, "--shared", "1", "--content", content)
        for libvirtd in self.libvirtds.values():
            os.makedirs(libvirtd.top + "/lib/libvirt/images", exist_ok=True)

    def add_and_enlarge_a_disk(self):
        serial = re.search(r"serial number (\w+)", self.pvesm("guest", "disk", "add", "db", "--storage", "pool", "--size", "64M"))[1]
        device = "/dev/disk/by-id/virtio-" + serial
        self.inside(f"until [ -e {device} ]; do sleep 1; done; mkfs.ext4 -q {device}; mount {device} /srv; echo kept > /srv/file")
        self.pvesm("guest", "disk", "resize", "db", "vdb", "+64M")
        self.assertEqual(self.inside(f"blockdev --getsize64 {device}"), str(128 << 20))
        self.assertRegex(self.pvesm("guest", "show", "db"), rf"vdb +{serial} +/srv")
        self.assertIn("mounted on /srv", self.pvesm("guest", "disk", "remove", "db", "vdb", check=False))
        return device

    def set_the_clock_after_a_pause(self):
        """A stopped storaged keeps the guest paused in the middle of a move."""
        self.restart(self.node, "guest.libvirt.done.suspend=stop@1")
        with ThreadPoolExecutor() as pool:
            move = pool.submit(self.pvesm, "guest", "move", "db", "other", "--delete", "1")
            wait_until(lambda: "paused" in self.states("db") or move.done(), "the guest is paused", PATIENCE, 0.1)
            time.sleep(20)
            os.kill(self.node.d.pid, signal.SIGCONT)
            move.result()
        wait_until(lambda: abs(int(self.inside("date +%s")) - time.time()) < 10, "the guest's clock is set", 60, 1)

    def back_up_with_a_hung_agent(self):
        self.inside("systemd-run --on-active=2 --timer-property=AccuracySec=1 sh -c "
                    "'systemctl kill -s STOP qemu-guest-agent; sleep 40; systemctl kill -s CONT qemu-guest-agent'")
        wait_until(lambda: self.virsh(self.node, "qemu-agent-command", "db", "--timeout", "2", '{"execute": "guest-ping"}', check=False).rc,
                   "the agent hangs", PATIENCE, 0.5)
        self.assertIn("its agent does not answer", self.pvesm("guest", "backup", "db", "--storage", "nas"))

    def define_guest(self):
        self.node, self.log = self.n1, Path(self.tmp, "serial")
        self.log.touch()
        self.add_storages()
        self.pvesm("move", build_image(), "pool", "--vmid", "100")
        disk = self.node.d.path(self.node.d.volids("pool")[0])
        Path(self.tmp, "db.xml").write_text(DOMAIN.format(disk=disk, log=self.log, emulator=self.write_emulator()))
        self.virsh(self.node, "define", self.tmp + "/db.xml")

    def test_its_story(self):
        self.define_guest()
        self.boot()
        device = self.add_and_enlarge_a_disk()
        self.assertNotIn("warning", self.pvesm("guest", "snapshot", "add", "db", "s1"))
        self.pvesm("guest", "snapshot", "remove", "db", "s1")

        before = self.commits()
        said = self.pvesm("guest", "backup", "db", "--storage", "nas")
        after = self.commits()
        self.assertNotIn("power cut", said)
        self.set_the_clock_after_a_pause()
        self.pvesm("guest", "migrate", "db", "n2", "--online", "1")
        self.node = self.n2
        self.back_up_with_a_hung_agent()

        confirmed = self.commits()
        os.kill(self.qemu_pid(self.node, "db"), signal.SIGKILL)
        wait_until(lambda: "shut off" in self.states("db"), "libvirt sees the power cut", PATIENCE)
        self.assertGreaterEqual(self.boot(), confirmed)

        self.pvesm("guest", "stop", "db")
        self.virsh(self.node, "undefine", "db")
        self.pvesm("guest", "restore", said.split("'")[-2], "--storage", "pool")
        self.assertTrue(before <= self.boot() <= after)
        self.assertEqual(self.inside(f"mount {device} /srv; cat /srv/file"), "kept")

    @needs_guestfish
    def test_the_last_of_ten_backups_after_pruning(self):
        self.define_guest()
        self.boot()
        backups, methods = [], []
        for night in range(10):
            self.inside(f"echo night {night} > /root/diary")
            before = self.commits()
            said = self.pvesm("guest", "backup", "db", "--storage", "nas", "--chain", "30")
            after = self.commits()
            self.assertNotIn("power cut", said)
            backups.append(said.split("'")[-2])
            methods += re.findall(r"vda: (\w+), because", said)
        self.assertEqual(methods, ["full"] + ["tracked"] * 6 + ["compared"] + ["tracked"] * 2)
        self.pvesm("prune-backups", "nas", "--keep-last", "5")
        self.assertEqual(sorted(self.node.d.volids("nas")), backups[5:])

        self.pvesm("guest", "stop", "db")
        self.node.d.pvesm("guest", "browse", backups[6], "copy-out", "/root/diary", self.tmp, env=EMULATED, timeout=PATIENCE)
        self.assertEqual(Path(self.tmp, "diary").read_text(), "night 6\n")

        self.virsh(self.node, "undefine", "db")
        self.pvesm("guest", "restore", backups[-1], "--storage", "pool")
        self.assertTrue(before <= self.boot() <= after)
        self.assertEqual(self.inside("cat /root/diary"), "night 9")


if __name__ == "__main__":
    build_image()  # the first build needs the Debian mirror, which the tests' own network can't reach
    main(namespace=True)
