#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A guest has one state in the browser, also during a migration or a failover: three nodes with HA and libvirt."""
import time

from tests.lib.base.harness import main, wait_until
from tests.lib.ha.hacase import PATIENCE
from tests.lib.ha.halibvirt import LibvirtCase
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
class GuestStates(Scene, LibvirtCase):
    arguments = WEB_ARGS

    def do_api_on_n2(self, method: str, path: str, params: dict[str, object]) -> None:
        self.n2.d.call(method, path, **params)

    def do_migrate(self) -> list[str]:
        """Returns the different answers of `guest list --all` while both nodes had a process of the guest."""
        upid, answers = self.n1.d.post("/nodes/n1/qemu/web/migrate", target="n2", online=1, bwlimit=1), set()
        while self.n1.d.get(self.n1.d.task(upid) + "/status")["status"] == "running":
            had_both = self.n2.pid_of("web")
            lines = self.n3.d.pvesm("guest", "list", "--all").lines[1:]
            if had_both and self.n1.pid_of("web"):
                answers.add("; ".join(" ".join(line.split()[1:4]) for line in lines))
            time.sleep(0.2)
        self.n1.d.done(upid)
        return sorted(answers)

    def do_cut_power_of_n2(self) -> None:
        wait_until(lambda: (self.record("web") or {}).get("state") == "started", "HA manages the guest", PATIENCE)
        self.n2.lose_power()

    def test_guest_states(self) -> None:
        self.d = self.n1.d
        self.n1.virsh("start", "web")
        self.play("guest-states", wrapper=("ip", "netns", "exec", self.n1.netns))


if __name__ == "__main__":
    main(namespace=True)
