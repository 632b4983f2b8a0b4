#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The web interface in a cluster with Corosync and an NFS server. The browser is connected to n1."""
import time
from pathlib import Path

from tests.lib.api.logins import read, write
from tests.lib.base.harness import REPO, MiB, main, needs_program, needs_root, run, wait_until
from tests.lib.cluster.cluster import ClusterTest
from tests.lib.web.browser import needs_browser
from tests.lib.web.webscene import WEB_ARGS, Scene, fill


@needs_browser
@needs_root()
@needs_program("corosync")
@needs_program("ganesha.nfsd")
class ThreeNodes(Scene, ClusterTest):
    together = False

    def setUp(self):
        super().setUp()
        for node in self.nodes:
            # The browser may keep Corosync from the processor for more than a second.
            conf = Path(node.conf)
            conf.write_text(conf.read_text().replace("token: 1000", "token: 10000").replace("consensus: 1200", "consensus: 12000")
                            .replace("knet_ping_timeout: 600", "knet_ping_timeout: 5000"))
            node.start_corosync()
            self.disk(node.root + "/var/lib/vz", "100M")
            fill(node.root + "/var/lib/vz/data", 10 * node.id * MiB)
        shared = {name: self.disk(name, "40M") for name in ("backup", "images", "spare")}
        for node in self.nodes:
            node.start(*WEB_ARGS, mounts=f"mount -o remount,bind,ro {shared['spare']}" if node.name == "n3" else "")
        wait_until(lambda: all(len(node.online()) == 3 and node.quorate() for node in self.nodes), "the cluster is complete", 120)
        self.d = self.nodes[0].d
        run("mount", "--bind", self.shared, self.d.root + "/etc/pve")
        self.addCleanup(run, "umount", "--lazy", self.d.root + "/etc/pve")
        self.d.put("/storage/local", content="iso,snippets")
        for name, used in (("backup", 35), ("images", 16)):
            fill(shared[name] + "/data", used * MiB)
            self.d.add_dir(name, shared[name], shared=1, content=name)
        self.nfs_dir = self.tmp + "/filer"  # Ganesha 6 does not export a tmpfs
        self.do_nfs("start", "--port", "2049", "--exports", "vm iso")
        self.addCleanup(self.do_nfs, "stop")

    def do_nfs(self, verb, *more):
        """The server listens on the loopback interface of n1."""
        run("ip", "netns", "exec", "n1", REPO + "/tests/lib/storage/nfs-server", verb, "--dir", self.nfs_dir, *more)

    def do_define_nfs(self):
        """By the file, because this kernel may be unable to mount it."""
        text = f"\nnfs: archive\n\tserver 127.0.0.1\n\texport /iso\n\tpath {self.tmp}/archive\n\toptions vers=4,soft\n\tcontent iso\n\tnodes n1\n"
        write(self.d, "storage.cfg", read(self.d, "storage.cfg") + text)

    def do_alloc_on_n2(self, vmid):
        """Returns when it was asked for, in milliseconds."""
        begun = time.time()
        self.nodes[1].d.alloc("images", vmid)
        return begun * 1000

    def do_stop_node(self, number):
        node = self.nodes[number - 1]
        node.d.stop()
        node.corosync.terminate()

    def test_storages(self):
        self.play("storages", wrapper=("ip", "netns", "exec", "n1"))


if __name__ == "__main__":
    main(namespace=True)
