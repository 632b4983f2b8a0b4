# SPDX-License-Identifier: GPL-2.0-or-later
"""The site lab: three machines with Debian as it is shipped, and an array. The commands for them come from the manual."""
import re
import shlex
import time
from pathlib import Path

from tests.lab.labkit import cluster, net, san, systemd
from tests.lib.base.harness import REPO, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labdomain import PATIENCE, DomainWords
from tests.lib.lab.labha import HOST, PORT, Witness
from tests.lib.project.manual import Manual
from tests.lib.releases import debs

ALL = (1, 2, 3)
KNOWN_FAILURES = Path(REPO, "tests/lab/site-known-failures")
ROOT_PASSWORD, CHAP_SECRET = "lab-password", "cluster-secret"
# The manual's examples, and what this site has in their place.
SITE_VALUES = {
    r"10\.0\.0\.201": net.PORTALS[0],
    r"10\.0\.0\.": "10.77.1.",
    r"iqn\.\S+": f"{san.TARGET} --portals {net.PORTALS[2]}",  # this array does not announce its other portals
    r"\b3[0-9a-f]{32}\b": san.wwid(1),
    r"\bsan\b": "ibm",
    # The guest is one boot sector, on the least hardware. labdomain.py explains the capability;
    # virt-install declares its XML namespace only along with an option for QEMU.
    r" --network bridge=br0": "",
    r"--cdrom \S+": "--import --noautoconsole",
    r"--disk \S+,device=cdrom": "--disk none",
    r"--memory 2048":
        "--memory 32 --machine pc --cpu qemu64 --network none --graphics none --controller usb,model=none "
        f"--memballoon none --rng none --channel none --serial udp,host={HOST}:{PORT + 1} --qemu-commandline=-no-user-config "
        "--xml ./qemu:capabilities/qemu:del/@capability=cpu-unavailable-features",
}


def read_known_failures():
    lines = KNOWN_FAILURES.read_text("utf-8").splitlines()
    return dict(line.split(None, 1) for line in lines if line and not line.startswith("#"))


class SiteCase(DomainWords, LabCase):
    KIND = "si"
    VALUES = SITE_VALUES
    NODES = ALL
    UP = ("--systemd", "site", "--nodes", "3", "--luns", "1", "--size", "20480", "--memory", "1536M")

    @classmethod
    def bring_up(cls):
        report = super().bring_up()
        san.add_account(cls.lab, "cluster", CHAP_SECRET)
        systemd.share(cls.lab, debs.current(), "current")
        cls.witness = Witness()
        cls.witness.listen(cls.lab, cls.DOMAINS)
        return report

    def setUp(self):
        self.manual, self.packages = Manual(), "/share/current"

    def play(self, *steps):
        known = read_known_failures()
        for step in steps:
            name, begun = f"{type(self).__name__}.{step.__name__}", time.monotonic()
            try:
                step()
            except AssertionError as failure:
                if name not in known or not re.search(known[name], str(failure)):
                    raise
                self.tell("known", f"{name}: {failure}")
                continue
            self.assertNotIn(name, known, f"this step passes now: remove it from {KNOWN_FAILURES.name}")
            self.tell("ok", f"{name} ({time.monotonic() - begun:.0f} s)")

    def attempt(self, n, command, answers="", timeout=PATIENCE):
        """Returns the exit status and output of a command, with this site's values. `answers` are for its questions."""
        for example, value in self.VALUES.items():
            command = re.sub(example, value, command)
        script = f"cd {self.packages} && DEBIAN_FRONTEND=noninteractive setsid -w bash -ec {shlex.quote(command)} 2>&1"
        return self.on(n, script, stdin=answers.encode(), timeout=timeout)

    def sh(self, n, command, answers="", timeout=PATIENCE):
        status, output = self.attempt(n, command, answers, timeout)
        if status != 0:
            self.fail(f"n{n}: {command}: exit {status}: {output[-3000:]}")
        return output

    def follow(self, n, page, words, answers=""):
        """Runs the page's command that contains these words."""
        return self.sh(n, self.manual.command(page, words), answers)

    def eventually(self, n, command, seconds=180):
        """For a command that only looks, at something that the nodes do by themselves."""
        try:
            wait_until(lambda: self.attempt(n, command)[0] == 0, command, seconds, 5)
        except AssertionError:
            self.sh(n, command)

    def everywhere(self, command):
        cluster.on_all(self.NODES, lambda n: self.sh(n, command))
