# SPDX-License-Identifier: GPL-2.0-or-later
"""What the stories of iSCSI, NVMe and the file servers share."""
import glob
import json
import pathlib
import re
import shlex
import shutil

from tests.lib.base.harness import wait_until
from tests.lib.lab.labguest import Counter

SLOW = 120
# On Debian 13, it may exit before it has answered `multipathd shutdown`.
STOP_MULTIPATHD = "cp /run/multipathd.pid /run/pid; pkill -F /run/pid; pidwait -F /run/pid || true"


class TargetStory:
    """For a LabCase whose steps build on each other."""
    STORAGE = "san"

    def steps(self, *steps):
        for step in steps:
            step()
            self.tell("ok", step.__name__.replace("_", " "))

    def sh(self, script, n=1, timeout=SLOW):
        status, text = self.on(n, f"sh -ec {shlex.quote(script)} 2>&1", timeout=timeout)
        self.assertEqual(status, 0, f"{script}: {text}")
        return text

    def refused(self, command, pattern, n=1):
        status, text = self.on(n, f"{command} 2>&1", timeout=SLOW)
        self.assertNotEqual(status, 0, f"{command}: {text}")
        self.assertRegex(text, pattern)
        self.tell("refused", text)

    def data(self, command, n=1):
        return json.loads(self.sh(f"pvesm {command} --output-format json 2> /dev/null", n))

    def wait_state(self, state, reason="", n=1, storage=None):
        row, storage = {}, storage or self.STORAGE

        def has_state():
            row.update({"reason": ""}, **self.data(f"status --storage {storage}", n)[0])
            return row["state"] == state and reason in row["reason"]

        try:
            wait_until(has_state, f"{storage} is {state} on node {n} {reason}", SLOW, 1)
        finally:
            self.tell("status", f"{row.get('state')} {row.get('reason')}")

    def time(self, command):
        """The milliseconds of the fastest of five runs."""
        stamps = [int(t) for t in self.sh(f"date +%s%3N; for i in 1 2 3 4 5; do {command} > /dev/null 2>&1; date +%s%3N; done").split()]
        return min(b - a for a, b in zip(stamps, stamps[1:]))

    def check_status_time(self, alive):
        dead = self.time("pvesm status")
        self.tell("time", f"status: {alive} ms with the server alive, {dead} ms without")
        self.assertLess(dead, 3 * alive + 500)

    def use_stock_udev_rules(self, n=1):
        """Those for disks, which the lab replaces with faster ones."""
        self.sh("cd /etc/udev/rules.d; rm -f 60-lab.* 60-persistent-storage.* 60-multipath.* 60-kpartx.* 69-lvm.*; udevadm control -R", n)

    def add_local_storage(self):
        """The node's own file systems lack direct I/O."""
        self.sh("""modprobe loop; truncate -s 200M /share/files.img; mkfs.ext4 -q /share/files.img
                   mkdir /files; mount -o loop /share/files.img /files
                   pvesm add dir files --path /files --content images --nodes n1""")

    def wait_for_writes(self, oracle):
        log = pathlib.Path(self.lab.share, f"oracle-{oracle.name}.log")
        seen = set()
        wait_until(lambda: seen.add(log.read_bytes()) or len(seen) > 4, "the writer goes on", SLOW, 0.2)

    def not_fenced(self):
        self.refused("pvesm fence n3", f"{self.TYPE} can't fence")
        self.sh("pvesm unfence n3 --force")

    def check_migration(self, volume, path):
        self.sh(f"pvesm activate {volume}")
        guest = Counter(self.lab, "counter", path)
        guest.start(1)
        self.refused(f"pvesm activate {volume}", "n1", 2)
        self.refused(f"pvesm free {volume}", "n1|support", 2)
        self.sh(f"pvesm migrate prepare {volume} --target n2")
        self.sh(f"pvesm activate {volume}", 2)
        guest.wait_incoming(2)
        guest.migrate(2)
        self.sh(f"pvesm migrate commit {volume}")
        guest.moves(2, "after the migration")
        guest.end(2)
        self.assertEqual(guest.damage(2), [])
        self.sh(f"pvesm deactivate {volume}", 2)

    def run_contract(self, plugin, config, prelude="", faults=(), **options):
        shutil.copy(glob.glob("/usr/lib/*/libcmocka.so.0")[0], self.lab.share)
        text = self.sh(f"{prelude}\necho {shlex.quote(json.dumps({'config': config, 'faults': faults, **options}))} > /run/contract.json\n"
                       f"LD_LIBRARY_PATH=/share STORAGED_WORKER=/build/storaged-worker PLUGIN=/build/plugins/{plugin}.so CONTRACT=/run/contract.json "
                       "/build/tests/contract/test-contract", timeout=15 * SLOW)
        passed = int(re.search(r"PASSED +\] (\d+)", text)[1])
        self.assertGreater(passed, 12)
        self.tell("passed", f"{passed} tests of the contract")
