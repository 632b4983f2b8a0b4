#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Ceph's health, its repair and its pools in the browser, on a real cluster."""
from tests.lib.api.https import Https
from tests.lib.api.logins import PASSWORD, write_users
from tests.lib.base.harness import main, wait_until
from tests.lib.storage.ceph import CephTest, ceph
from tests.lib.web.browser import needs_browser, run_scenario
from tests.lib.web.webscene import WEB_ARGS

UNTAGGED = {"vm-old": ["rbd_data.1.0", "rbd_data.1.1"], "exports": ["rbd_data.2.0", "lock.7f"]}


@needs_browser
class Ceph(CephTest):
    daemon_args = WEB_ARGS

    def pools(self):
        """{name: applications}, from the monitors."""
        return {pool["pool_name"]: list(pool["application_metadata"]) for pool in self.mon("osd dump")["pools"]}

    def count_untagged(self):
        lines = self.mon("health", detail="detail")["checks"].get("POOL_APP_NOT_ENABLED", {}).get("detail", [])
        return sum(f"'{pool}'" in line["message"] for line in lines for pool in UNTAGGED)

    def kill_monitor(self):
        ceph.mon_kill(self.lab, "a")

    def test_views(self):
        write_users(self.d, "admin@pve", more="acl:1:/:admin@pve:Administrator:\n")
        self.add_rbd("ceph-vm", "rbd")
        for pool, objects in UNTAGGED.items():
            self.mon("osd pool create", pool=pool)
            self.python("ctx = io(sys.argv[1])\nfor name in sys.argv[2:]: ctx.write_full(name, b'x')", pool, *objects)
        wait_until(lambda: self.count_untagged() == len(UNTAGGED), "Ceph reports both pools", 120, 0.5)
        run_scenario("ceph", Https(self.d).url, "admin@pve", PASSWORD, {"pools": self.pools, "kill_monitor": self.kill_monitor}, self.wrapper)


if __name__ == "__main__":
    main()
