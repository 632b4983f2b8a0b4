#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Several nodes use one volume group through a local storage. Real LVM, Corosync and clusterfs."""
import concurrent.futures
import json
import os
import threading
import unittest
from pathlib import Path

from tests.lib.base.harness import main, needs_program, run, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.storage.lockd import Lockd

HELD, OTHER = "san:vm-100-disk-0", "san:vm-200-disk-0"
SILENT = "node 'n3' is offline, and may use volume"


@needs_program("losetup")
@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class LocalGroup(ClusterfsTest):
    """This kernel may lack device-mapper. So an activation fails after all checks, and n3 holds a volume by failing to give its lease up."""

    def start(self, more="", is_pve=False):
        os.mkdir(self.tmp + "/lvm")
        lockd = Lockd(self.tmp + "/lvm")
        self.addCleanup(lockd.stop)
        self.attach_by_iscsi(lockd.group("san", locks="none"))
        for volume in HELD, OTHER:
            lockd.lvm("lvcreate", "-y", "-an", "-Zn", "-Wn", "-L", "4m", "-n", volume[4:], "san")
        for n in self.nodes:
            if is_pve:
                run("install", "-D", "/bin/false", n.root + "/usr/bin/pveversion")
            n.start_fs()
        for n in self.nodes:
            wait_until(n.is_writable, f"{n.name}: clusterfs is quorate", 60)
        self.n1, _, self.n3 = self.nodes
        self.write_section(more)
        for n in self.nodes:
            n.start(env=dict(lockd.env, STORAGED_FAULTS="lease.before-remove=error:5") if n is self.n3 else lockd.env)
        for n in self.nodes:
            wait_until(lambda n=n: len(n.online()) == 3 and n.quorate(), f"{n.name} sees all nodes")
            n.d.settled("san", "active")
        wait_until(lambda: self.n1.d.request("GET", "/nodes/n3/storage").status == 200, "n3 answers")
        self.assertEqual(self.refusal(self.n3, HELD), "")

    def attach_by_iscsi(self, loop):
        """Makes sysfs show a session below the device."""
        slaves = f"/sys/block/{os.path.basename(loop)}/slaves"
        os.makedirs(self.tmp + "/slaves/session1")
        run("mount", "--bind", self.tmp + "/slaves", slaves)
        self.addCleanup(run, "umount", slaves)

    def write_section(self, more):
        Path(self.n1.pve, "storage.cfg").write_text("lvm: san\n\tvgname san\n\tcontent images\n" + more)

    def refusal(self, n, volume):
        """The error of an activation, or "" if it has passed the checks of other nodes."""
        result = n.d.pvesm("activate", volume, check=False)
        return "" if result.rc == 0 or result.err.startswith("the kernel's device-mapper") else result.err

    def record(self, n):
        try:
            return json.loads(Path(self.n1.pve, f"priv/storaged/group-users/san@{n.name}.json").read_text())
        except FileNotFoundError:
            return None

    def cut_off_n3(self):
        self.n3.stop_network()
        wait_until(lambda: self.n1.online() == ["n1", "n2"] and self.n1.is_writable(), "n3 is gone", 60)

    def test_activations_do_not_take_a_busy_cluster_directory_for_a_hung_one(self):
        self.start()
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            is_done = threading.Event()

            def read_the_directory():
                while not is_done.is_set():
                    self.n1.d.get("/nodes/n1/moves")

            readers = [pool.submit(read_the_directory) for _ in range(4)]
            try:
                refusals = {self.refusal(self.n1, OTHER) for _ in range(15)}
            finally:
                is_done.set()
        for reader in readers:
            reader.result()
        self.assertEqual(refusals, {""})

    # Guarantee: one-writer
    def test_a_silent_node_blocks_only_its_volumes_and_only_until_there_is_proof(self):
        self.start()
        self.assertEqual(self.record(self.n3)["volumes"], [HELD[4:]])
        self.assertIn("node 'n3'", self.refusal(self.n1, HELD))
        wait_until(lambda: self.record(self.n1)["volumes"] == [], "n1 claims nothing after the refusal")
        self.cut_off_n3()
        self.assertEqual(self.refusal(self.n1, OTHER), "")
        self.assertIn(SILENT, self.refusal(self.n1, HELD))
        wait_until(lambda: not self.n3.quorate(), "n3 has no quorum", 60)
        self.assertIn("another node may use", self.refusal(self.n3, OTHER))
        self.n1.d.pvesm("ha", "confirm-off", "n3")
        self.assertEqual(self.refusal(self.n1, HELD), "")

    # Guarantee: one-writer
    def test_sharing_the_storage_keeps_the_claim_of_a_node_that_is_cut_off(self):
        self.start()
        self.cut_off_n3()
        self.n1.d.pvesm("set", "san", "--shared", 1)
        self.n1.d.settled("san", "active")
        self.assertIn(SILENT, self.refusal(self.n1, HELD))
        self.cli_refused(self.n1.d.pvesm("free", HELD, check=False), text=SILENT)
        self.assertEqual(self.refusal(self.n1, OTHER), "")
        self.n3.start_network()
        wait_until(lambda: len(self.n1.online()) == 3 and not self.record(self.n3), "n3 withdraws its claim, as it has no device", 90)

    def test_a_node_on_a_storage_that_was_declared_local_claims_the_whole_group(self):
        self.start("\tshared 0\n")
        self.cut_off_n3()
        self.assertEqual(self.refusal(self.n1, HELD), "")
        self.n1.d.pvesm("set", "san", "--shared", 1)
        self.n1.d.settled("san", "active")
        self.assertIn(SILENT, self.refusal(self.n1, OTHER))

    def test_on_proxmox_ve_only_the_command_declares_a_storage_local(self):
        self.start("\tshared 0\n", is_pve=True)
        declaration = Path(self.n1.pve, "priv/storaged/declared-local/san")
        self.assertIn("node 'n3'", self.refusal(self.n1, HELD))
        self.n1.d.pvesm("set", "san", "--shared", 0)
        self.n1.d.pvesm("set", "san", "--nodes", "n1,n2,n3")
        self.assertEqual(self.n1.d.get("/storage/san")["shared"], 0)
        self.assertEqual(self.refusal(self.n1, HELD), "")
        self.write_section("\tshared 1\n")  # as the dialog does when its box is ticked
        wait_until(lambda: not declaration.exists(), "the declaration ends")
        self.write_section("\tshared 0\n")
        self.assertIn("is now shared", self.n1.d.pvesm("set", "san", "--nodes", "n1,n3").err)


if __name__ == "__main__":
    main(namespace=True)
