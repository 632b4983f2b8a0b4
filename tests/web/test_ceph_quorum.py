#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Ceph's pools in the browser, on a node that has lost the quorum of its own cluster."""
from tests.lib.api.logins import PASSWORD
from tests.lib.base.harness import main, needs_program, needs_root, wait_until
from tests.lib.cluster.cluster import ClusterTest
from tests.lib.storage.ceph import MONITOR, start_beside_nodes
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene


@needs_browser
@needs_root()
@needs_program("corosync")
@needs_program("mmdebstrap")
class NoQuorum(Scene, ClusterTest):
    n_nodes = 2

    def do_set_rights(self) -> None:
        self.d.pvesm("user", "add", "admin@pve", "--role", "Administrator", "--password", PASSWORD)

    def do_lose_quorum(self) -> None:
        self.nodes[1].kill_corosync()
        wait_until(lambda: not self.nodes[0].quorate(), "n1 has no quorum", 60)

    def test_pools(self) -> None:
        self.d = self.start_all(*WEB_ARGS)[0].d
        lab = start_beside_nodes(self)
        self.d.pvesm("add", "rbd", "kube", "--monhost", MONITOR, "--keyring", lab.share + "/ceph/keyring")
        self.d.pvesm("ceph", "pool", "add", "spare", "--storage", "kube")
        self.play("ceph-quorum", wrapper=("ip", "netns", "exec", self.nodes[0].netns))
        for words in ("pool", "add", "new"), ("pool", "set", "spare", "--quota-bytes", "1G"), ("pool", "remove", "spare"), ("repair",):
            self.assertIn("no quorum", self.d.pvesm("ceph", *words, "--storage", "kube", check=False).err, words)
        self.assertIn("spare", self.d.pvesm("ceph", "pool", "list", "--storage", "kube").out)


if __name__ == "__main__":
    main(namespace=True)
