#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""pvesm fence on the Fibre Channel array: the node's writes fail, also over paths that come back, and the other's go on.

These machines have no IP network, so they share the cluster directory as a plain one, and each sees the other as offline.
"""
import re
import shutil
from pathlib import Path

from tests.lab.labkit import fc
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.fccase import FcCase

NODES = ("n1", "n2")
KEYS = {"n1": "0x1000000000010001", "n2": "0x1000000000010002"}
LUN = fc.device(1)
PATHS = f"$(ls /sys/block/$(basename $(realpath {LUN}))/slaves)"
WRITE = "dd if=/dev/zero bs=4096 seek=2048 count=1 oflag=direct conv=nocreat status=none"  # in the group's free space
TRIAL = r"""python3 -c '
import socket
s = socket.socket(socket.AF_UNIX)
s.connect("/run/storaged/api.sock")
s.sendall(b"POST /api2/json/nodes/localhost/actions/lvm/fence-try?storage=ibm HTTP/1.0\r\nContent-Length: 0\r\n\r\n")
print(s.makefile().read())'"""


class FibreChannelFence(FcCase):
    KIND = "ff"

    def must(self, name, script):
        """An emulated machine on a busy host may take longer to start a worker than storaged waits."""
        def attempt():
            status, out, _ = fc.machine(self.lab, name).execute(f"exec 2>&1; {script}", timeout=240)
            return None if b"was not ready after" in out else (status, out.decode(errors="replace").strip())
        status, text = wait_until(attempt, f"a worker for: {script}", 300, 1)
        self.assertEqual(status, 0, f"{name}: {script}: {text}")
        return text

    def keys(self):
        return sorted(re.findall(r"^\s+(0x\w+)$", self.must("n1", f"sg_persist -n -k {LUN} || true"), re.M))

    def writable_paths(self, name):
        return self.must(name, f"for d in {PATHS}; do ! {WRITE} of=/dev/$d || echo written; done").count("written")

    def start(self, name, paths=4):
        """With only one plugin. On a busy host, loading it may still take longer than storaged waits."""
        self.must(name, "rm -rf /etc/pve; ln -s /share/pve /etc/pve && cp /share/libdlmcontrol.so.3 /usr/lib && mkdir -p /opt/plugins && "
                        "cp /build/plugins/lvm.so /opt/plugins")
        self.must(name, "while /share/node/storaged-up --plugin-dir /opt/plugins && grep 'plugin.*timed out' /run/storaged.log; do "
                        "kill $(cat /run/storaged.pid); pidwait -F /run/storaged.pid; rm /run/storaged.log; done")
        wait_until(lambda: self.keys().count(KEYS[name]) == paths, f"{name} registers", 240, 2)

    def cable(self, name, is_up):
        fc.link(self.lab, f"{name}.0", is_up)
        fc.wait_paths(self.lab, name, 4 if is_up else 2)

    def test_fenced_on_all_paths(self):
        shutil.copy(next(Path("/usr/lib").glob("*/libdlmcontrol.so.3")), self.lab.share)  # the machines have no DLM
        pve = Path(self.lab.share, "pve")
        for folder in ("nodes/n1", "nodes/n2", "priv/storaged"):
            (pve / folder).mkdir(parents=True, exist_ok=True)
        (pve / "priv/storaged/host-ids").write_text('{"n1": 1, "n2": 2, "n3": 3}')
        (pve / "storage.cfg").write_text("lvm: ibm\n\tvgname ibm\n\tshared 1\n")
        self.must("n1", f"vgcreate -q ibm {LUN}")
        self.start("n2")
        fc.at_once(NODES, lambda name: self.cable(name, False))
        self.start("n1", paths=2)
        self.tell("before", "each node has lost two paths; those of n2 have a key, those of n1 have none")

        (pve / "nodes/n3").mkdir()
        self.assertIn("would also lock out node 'n3'", self.must("n1", "! pvesm fence n2"))
        self.must("n2", f"{WRITE} of={LUN}")
        (pve / "nodes/n3").rmdir()

        self.must("n1", f"rm -f /run/stop; (while [ ! -e /run/stop ]; do {WRITE} of={LUN}; echo status $?; sleep 0.5; done) "
                        "> /run/writes 2>&1 < /dev/null &")
        self.tell("during", self.must("n1", "pvesm fence n2"))
        self.tell("during", "n2: " + self.must("n2", f"! {WRITE} of={LUN}"))
        fc.at_once(NODES, lambda name: self.cable(name, True))
        wait_until(lambda: self.keys() == [KEYS["n1"]] * 4, "n1 registers the paths that came back", 240, 2)
        self.assertEqual([self.writable_paths(name) for name in NODES], [4, 0])
        self.assertIn("reservation conflict on 4 of 4 paths", self.must("n2", TRIAL))
        writes = self.must("n1", "touch /run/stop; cat /run/writes").splitlines()
        self.assertEqual(set(writes), {"status 0"})
        self.tell("during", f"all paths are back: n2 writes on none, n1 on all, and none of its {len(writes)} writes failed")

        self.must("n1", "pvesm unfence n2 --force")
        self.assertEqual(self.writable_paths("n2"), 4)
        self.tell("after", "n2 writes on all paths")


if __name__ == "__main__":
    main()
