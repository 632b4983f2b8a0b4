#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""SAN, tasks, cluster and node in the browser: three daemons with Corosync, each with the recorded /sys of a lab node."""
import json
import os
import socket
import struct
import unittest
from pathlib import Path

from tests.lib.api.https import Https
from tests.lib.api.logins import HASH, PASSWORD
from tests.lib.api.monitoring import replace
from tests.lib.base.harness import main, tmpfs
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.storage.diskstats import Traffic
from tests.lib.storage.recorded import DATA, plant
from tests.lib.web.browser import needs_browser, run_scenario
from tests.lib.web.webscene import WEB_ARGS

MIB = 1 << 20
ACLS = "acl:1:/:admin@pve:Administrator:\nacl:1:/:auditor@pve:PVEAuditor:\n"


@needs_browser
@unittest.skipUnless(cluster_is_possible(), "needs root and Corosync")
class Datacenter(ClusterTest):
    def write_maps(self, node, lost_adapter=None):
        """multipathd's answer, with all paths from that address failed."""
        maps = json.loads(Path(DATA, "iscsi.json").read_text())
        for number, lun in enumerate(maps["maps"], 1):
            lun["name"] = f"prod-{number}"
            replace(f"{node.root}/sys/block/{lun['sysfs']}/dm/name", lun["name"] + "\n")
            for path in (path for group in lun["path_groups"] for path in group["paths"]):
                if path["host_adapter"] == lost_adapter:
                    path.update(dm_st="failed", chk_st="faulty")
        replace(node.root + "/run/multipath-maps.json", json.dumps(maps))

    def set_fabric(self, n, is_up):
        self.write_maps(self.nodes[n - 1], None if is_up else "10.77.2.1")
        self.nodes[n - 1].d.get("/nodes/localhost/luns", fresh=1)  # no kernel announces changes of a recording

    def pvesm(self, n, *words):
        return self.nodes[n - 1].d.pvesm(*words).out

    def begin_import(self, n, volume):
        """It waits for `feed`."""
        d, address = self.nodes[n - 1].d, f"{self.tmp}/{os.path.basename(volume)}"
        with socket.create_server(address, family=socket.AF_UNIX) as server:
            server.settimeout(90)
            d.post(d.at("vm", "/import"), volume=volume, format="raw+size", **{"from": "unix://" + address})
            self.stream = self.enterContext(server.accept()[0])
        self.stream.sendall(struct.pack("<Q", 3 * MIB))

    def feed(self, mebibytes):
        self.stream.sendall(bytes(mebibytes * MIB))

    def power_off(self, n):
        self.nodes[n - 1].d.kill()
        self.nodes[n - 1].kill_corosync()

    def mount(self, path):
        """A file system whose figures are the same on every machine."""
        return self.enterContext(tmpfs(path, "2G"))

    def test_views(self):
        shared = self.mount(self.tmp + "/vm")
        for node in self.nodes:
            plant(node.root)
            Traffic(self, node.root, {"dm-0": 12, "dm-1": 12})
            self.write_maps(node)
            self.mount(node.root + "/var/lib/vz")
        first = self.start_all(*WEB_ARGS, "--node-grace", "20")[0]
        replace(self.shared + "/priv/shadow.cfg", f"admin:{HASH}:\nauditor:{HASH}:\n")
        replace(self.shared + "/user.cfg", "user:admin@pve:1:0::::::\nuser:auditor@pve:1:0::::::\n" + ACLS)
        first.d.add_dir("vm", shared, shared=1, content="images")
        first.d.alloc("vm", 100, format="qcow2")
        controls = {f.__name__: f for f in (self.set_fabric, self.pvesm, self.begin_import, self.feed, self.power_off)}
        run_scenario("datacenter", Https(first.d).url, "admin@pve", PASSWORD, controls, wrapper=("ip", "netns", "exec", first.netns))


if __name__ == "__main__":
    main(namespace=True)
