# SPDX-License-Identifier: GPL-2.0-or-later
"""What the stories of iSCSI, NVMe and the file servers share."""
import glob
import json
import re
import shlex
import shutil

from harness import wait_until

SLOW = 120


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

    def run_contract(self, plugin, config, prelude="", faults=(), **options):
        shutil.copy(glob.glob("/usr/lib/*/libcmocka.so.0")[0], self.lab.share)
        text = self.sh(f"{prelude}\necho {shlex.quote(json.dumps({'config': config, 'faults': faults, **options}))} > /run/contract.json\n"
                       f"LD_LIBRARY_PATH=/share STORAGED_WORKER=/build/storaged-worker PLUGIN=/build/plugins/{plugin}.so CONTRACT=/run/contract.json "
                       "/build/tests/contract/test-contract", timeout=15 * SLOW)
        passed = int(re.search(r"PASSED +\] (\d+)", text)[1])
        self.assertGreater(passed, 12)
        self.tell("passed", f"{passed} tests of the contract")
