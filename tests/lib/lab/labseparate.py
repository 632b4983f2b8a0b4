# SPDX-License-Identifier: GPL-2.0-or-later
"""What the lab's stories of a separation share."""
import json
import pathlib
import threading

from tests.lab.labkit import ceph, nfs
from tests.lib.base.harness import wait_until

PATIENCE = 900
STOPPED = "grep -q '^State:.T' /proc/$(cat /run/storaged.pid)/status"
# The file server runs on the host: this stands in for ssh.
HOOK = """#!/bin/sh
call=$(mktemp /share/hook/XXXXXX)
echo "$@" > $call && mv $call $call.asked
until [ -e $call.answer ]; do sleep 0.3; done
{ read -r status; cat; } < $call.answer
exit $status
"""


class SeparateWords:
    def pvesm(self, n, words):
        return json.loads(self.must(n, f"pvesm {words} --output-format json", timeout=PATIENCE))

    def separate(self, words, n=1):
        return self.must(n, f"pvesm separate {words}", timeout=PATIENCE)

    def refuses(self, words, text):
        status, out = self.on(1, f"pvesm separate {words} 2>&1", timeout=PATIENCE)
        self.assertTrue(status != 0 and text in out, out)

    def serve_hook(self):
        folder, ended = pathlib.Path(self.lab.share, "hook"), threading.Event()

        def serve():
            while not ended.wait(0.1):
                for call in folder.glob("*.asked"):
                    r = nfs.hook(self.lab, 1, *call.read_text().split())
                    call.write_text(f"{r.returncode}\n{r.stdout}{r.stderr}")
                    call.rename(call.with_suffix(".answer"))
        folder.mkdir()
        (folder / "script").write_text(HOOK)
        thread = threading.Thread(target=serve)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(ended.set)

    def set_up_node(self, n):
        self.must(n, "install -D /share/hook/script /etc/storaged/export-hooks/filer &&"
                     "install -D /share/ceph/keyring /etc/ceph/ceph.client.admin.keyring")

    def make_pool(self, name):
        """Returns the options of a storage on it, with a user of its own."""
        ceph.make_pools(self.lab, [name])
        user = {"entity": f"client.{name}", "caps": ["mon", "profile rbd", "osd", f"profile rbd pool={name}"], "format": "json"}
        key = ceph.command(self.lab, {"prefix": "auth get-or-create", **user})[0][0]["key"]
        pathlib.Path(self.lab.share, f"{name}.keyring").write_text(f"[client.{name}]\n\tkey = {key}\n")
        return f"--pool {name} --monhost {ceph.NETWORK[0]} --username {name} --keyring /share/{name}.keyring --krbd 1"

    def run_until_stopped(self, words, n=1):
        """n1 runs the command, until storaged on node n stops at its fault point."""
        self.must(1, f"rm -f /run/ended; setsid sh -c 'pvesm separate {words}; touch /run/ended' > /run/separate.log 2>&1 < /dev/null &")
        wait_until(lambda: self.on(n, STOPPED)[0] == 0 or self.on(1, "test -e /run/ended")[0] == 0, f"separate {words} stops or ends", PATIENCE, 2)
        self.assertEqual(self.on(n, STOPPED)[0], 0, self.must(1, "cat /run/separate.log"))
