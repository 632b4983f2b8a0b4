# SPDX-License-Identifier: GPL-2.0-or-later
"""Users and disks for the scenarios of the web interface. For use under `main(namespace=True)`, where mounts are private."""
import os

from tests.lib.api.https import Https
from tests.lib.api.logins import PASSWORD, write_users
from tests.lib.base.harness import REPO, run, tmpfs
from tests.lib.web.browser import BUILT, run_scenario

DISKS = "/srv"
WEB_ARGS = ("--https-listen", "127.0.0.1:8006", "--web-dir", BUILT)
RIGHTS = "acl:1:/:admin@pve,tfa@pve:Administrator:\nacl:1:/storage/fast:tenant@pve:PVEDatastoreUser:\n"


def fill(path, size):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    run("fallocate", "-l", size, path)


class Scene:
    """A mixin for tests with a daemon in self.d. A scenario calls the method do_NAME with control('NAME')."""

    def setUp(self):
        if REPO.startswith(DISKS + "/"):
            self.skipTest(f"the test's disks would hide the sources in {DISKS}")
        self.enterContext(tmpfs(DISKS, "1M"))
        super().setUp()

    def disk(self, name, size):
        """Its path and size are the same on every machine, so that screenshots are."""
        return self.enterContext(tmpfs(os.path.join(DISKS, name), size))

    def play(self, scenario, wrapper=(), url=None):
        self.do_set_rights()
        controls = {name[3:]: getattr(self, name) for name in dir(self) if name.startswith("do_")}
        run_scenario(scenario, url or Https(self.d).url, "admin@pve", PASSWORD, controls, wrapper)

    def do_set_rights(self, more=""):
        write_users(self.d, "admin@pve", "tfa@pve", "tenant@pve", "nobody@pve", more=RIGHTS + more)

    def do_pvesm(self, *words):
        return self.d.pvesm(*words).out

    def do_api(self, method, path, params=None):
        """As root, on the Unix socket."""
        return self.d.call(method, path, **(params or {}))
