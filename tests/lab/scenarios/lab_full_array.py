#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The thin pool of the array runs full, while the volume group has room."""
import pathlib
import subprocess
import sys

from tests.lab.labkit import net, san
from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.lab.labthin import PATIENCE, ThinCase

FULL = "the array has no space"


class FullArray(ThinCase):
    KIND = "fa"
    UP = ("--nodes", "1", "--luns", "1", "--size", "512", "--lock", "none", "--storaged")
    STEP = 64
    relay = None

    @classmethod
    def tearDownClass(cls):
        if cls.relay:
            cls.relay.kill()
            cls.relay.wait()
        super().tearDownClass()

    def setUp(self):
        self.state = pathlib.Path(self.lab.share, "array-state")
        if not self.state.exists():
            self.state.write_text("")
            self.log_in_through_the_relay()
            self.run_on(1, "pvesm notify add script log --path /bin/true; pvesm monitor set --delay 0 --interval 2")
        super().setUp()

    def log_in_through_the_relay(self):
        target = next(row.split()[2] for row in self.command("status").stdout.splitlines() if row.split()[:1] == [san.SERVER])
        program = f"{REPO}/tests/lab/full-array.py"
        type(self).relay = subprocess.Popen(["nsenter", "-t", target, "-n", sys.executable, program, self.state, *net.PORTALS])
        each = f"for p in {' '.join(net.PORTALS)}; do node=\"iscsiadm -m node -T {san.TARGET} -p $p\";"
        self.run_on(1, f"{each} $node:3262 -o new; until $node:3262 -l; do sleep 1; done; done; udevadm settle;"
                       "until [ $(multipathd show paths | grep -c 'active *ready') = 8 ]; do sleep 1; done;"
                       f"{each} $node:3260 -u; done; udevadm settle")

    def wait_for(self, command, text, is_there=True):
        wait_until(lambda: (text in self.on(1, command)[1]) == is_there, f"{text!r} in `{command}` is {is_there}", 90, 2)

    def test_a_thin_guest_keeps_its_alarm_until_it_has_written(self):
        guest = self.filler(401, 8, has_events=True, options=",throttling.iops-write=8")
        self.addCleanup(self.state.write_text, "")
        guest.start(1, "-S")
        self.state.write_text("full")
        guest.qmp("cont")
        alarm = f"guest {guest.name} on node 'n1' is paused by a disk error: {FULL}"
        self.wait_for("pvesm alarm list", alarm)
        for _ in range(3):
            self.assertIn(alarm, " ".join(self.on(1, "pvesm doctor", timeout=PATIENCE)[1].split()))
        self.assertIn(FULL, self.run_on(1, "pvesm status --storage ibm --output-format json"))
        self.state.write_text("")
        self.wait_for("pvesm alarm list", alarm, False)
        guest.finish()

    def test_alloc_and_the_status_name_the_array(self):
        self.addCleanup(self.state.write_text, "")
        self.state.write_text("full")
        self.refused(1, "pvesm alloc ibm 402 '' 8M --format raw", FULL)
        self.wait_for("pvesm status --storage ibm --output-format json", FULL)
        self.state.write_text("")
        self.free(1, self.alloc(1, 402))
        self.wait_for("pvesm status --storage ibm --output-format json", FULL, False)

    def test_the_early_warning_raises_an_alarm_that_outlasts_a_restart(self):
        warning = f"the pool of LUN {san.wwid(1)} is nearly full"
        self.state.write_text("warn")
        self.free(1, self.alloc(1, 403))
        self.wait_for("pvesm alarm list", warning)
        self.restart(1)
        self.wait_for_problem(1, "ARRAY_NEARLY_FULL", warning)


if __name__ == "__main__":
    main()
