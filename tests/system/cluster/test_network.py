#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What the doctor says about the network between two nodes."""
import json
import os
import subprocess
import sys
import unittest
from pathlib import Path

from tests.lib.base.harness import main, run, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible

LISTENER = "import select, socket; s = socket.create_server(('', 21064)); print(flush=True); input(); print(len(select.select([s], [], [], 0)[0]))"


def put(path, text=""):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text)


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class Network(ClusterTest):
    n_nodes = 2

    def found(self, code):
        return [row["summary"] for row in self.nodes[0].d.get("/nodes/n1/doctor") if row["code"] == code]

    def test_a_blocked_port_is_found_without_a_connection_to_it(self):
        n1, n2 = self.start_all()
        self.check_ports(n1, n2)

    def test_ports_are_tried_with_the_capabilities_of_the_unit(self):
        n1, n2 = self.start_all()
        n1.d.stop()
        n1.start(mounts='set -- setpriv --bounding-set -net_admin "$@"')
        wait_until(lambda: n1.quorate() and n1.online() == ["n1", "n2"], "n1 is back")
        self.check_ports(n1, n2)

    def check_ports(self, n1, n2):
        os.makedirs(n1.root + "/sys/kernel/dlm")
        self.assertEqual(self.found("PORT_BLOCKED"), [], "nothing has to listen")
        with subprocess.Popen([*n2.inside("true"), sys.executable, "-c", LISTENER], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as dlm:
            dlm.stdout.readline()
            self.assertEqual(self.found("PORT_BLOCKED"), [])
            self.assertEqual(dlm.communicate(b"\n")[0], b"0\n")
        run("ip", "-n", n2.netns, "rule", "add", "ipproto", "tcp", "sport", "21064", "blackhole")
        self.assertEqual(self.found("PORT_BLOCKED"), ["TCP port 21064 of node 'n2' can't be reached; it is needed for DLM's locks"])

    def test_other_traffic_on_the_only_link_is_named(self):
        n1, n2 = self.start_all()
        n1.d.pvesm("option", "set", "--migration", "secure,network=10.78.0.0/24")
        self.assertEqual(self.found("LINK_SHARED"), [])
        n1.d.pvesm("option", "set", "--migration", "secure,network=10.77.0.0/24")
        with open(self.shared + "/storage.cfg", "a", encoding="utf-8") as f:
            f.write("".join(f"\npbs: {name}\n\tdatastore d\n\tserver {ip}\n" for name, ip in (("near", n2.ip), ("apart", "127.0.0.1"))))
        wanted = [f"Corosync's only link also carries {what}" for what in ("migrations", "storage 'near'")]
        wait_until(lambda: self.found("LINK_SHARED") == wanted, "both are reported")

    def test_the_port_for_migrations_is_tried_in_their_network(self):
        n1, n2 = self.start_all()
        put(n1.root + "/etc/libvirt/hooks/qemu.d/storaged")
        os.chmod(n1.root + "/etc/libvirt/hooks/qemu.d/storaged", 0o755)
        run("ip", "-n", n2.netns, "addr", "add", "10.78.0.2/32", "dev", "eth0")
        n1.d.pvesm("add", "dir", "both", "--path", self.tmp + "/both", "--shared", "1")
        n1.d.pvesm("option", "set", "--migration", "secure,network=10.78.0.0/24")
        wait_until(lambda: self.found("PORT_BLOCKED") == ["TCP port 60000 of node 'n2' can't be reached; it is needed for migrations"], "no route")
        run("ip", "-n", n1.netns, "route", "add", "10.78.0.2", "via", n2.ip)
        self.assertEqual(self.found("PORT_BLOCKED"), [])

    def test_proxmox_ve_migrates_over_the_address_of_the_name_and_its_ha_resets(self):
        n1, _ = self.start_all()
        put(n1.root + "/usr/bin/pveversion")
        for ip, state, wanted in ("10.78.0.1", "wait_for_agent_lock", "^$"), (n1.ip, "active", "resets this node.*carries migrations"):
            put(self.shared + "/.members", json.dumps({"nodelist": {"n1": {"ip": ip}}}))
            put(self.shared + "/nodes/n1/lrm_status", json.dumps({"state": state}))
            self.assertRegex(" ".join(self.found("LINK_SHARED")), wanted)


if __name__ == "__main__":
    main(namespace=True)
