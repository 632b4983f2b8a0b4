#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""The type glusterfs against two servers. The volume vm is on both, solo only on the first."""
from tests.lab.labkit import cluster
from tests.lab.labkit.filer import Gluster
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfiler import FILE, ONE_NODE, THREE_NODES, TWO_NODES, VOLUME, FilerStory
from tests.lib.lab.labguest import GUEST
from tests.lib.lab.laboracle import Oracle, finds
from tests.lib.lab.labtarget import SLOW

FIRST, SECOND = "10.77.1.251", "10.77.1.252"
BARE = f"pvesm add glusterfs nas --server {FIRST}"


class GlusterCase(FilerStory, LabCase):
    KIND, TYPE = "gl", "glusterfs"
    ADD = f"{BARE} --server2 {SECOND} --volume vm"
    SOLO = f"--server {FIRST} --volume solo"

    def setUp(self):
        self.first, self.second = Gluster(self.lab, 1), Gluster(self.lab, 2)
        self.deny = self.first.deny
        if self.lab.is_running(self.first.name):
            return
        self.first.up()
        self.second.up()
        self.first.join(self.second)
        self.first.add_volume("vm", self.second)
        self.first.add_volume("solo")


class Alone(GlusterCase):
    UP = (*ONE_NODE, "--memory", "1G")

    def test_story(self):
        self.steps(self.scan, self.refusals, self.other_mount_is_left_alone, self.old_mount, self.second_server_is_enough,
                   self.outages_under_a_writer, self.whole_volume_is_away, self.dead_client, self.guest_with_a_url, self.names_are_fresh,
                   self.long_list, self.missing_part, self.remove, self.contract_suite)

    def findings(self):
        return self.on(1, "pvesm doctor --output-format json")[1]

    def wait_healed(self):
        wait_until(lambda: self.second.run("gluster volume heal vm || true; gluster volume heal vm info", check=False).count("entries: 0") == 2,
                   "both bricks are up to date", SLOW, 1)

    def scan(self):
        self.assertEqual(sorted(self.sh(f"pvesm scan glusterfs {FIRST}").split()), ["solo", "vm"])
        self.refused("pvesm scan glusterfs 10.77.1.254", "refuses connections on port 24007")

    def refusals(self):
        self.refused(f"{BARE} --volume none", "no such volume")
        self.refused(f"{BARE} --volume vm,ro", "invalid volume")
        self.refused(f"pvesm add glusterfs nas --server2 {SECOND} --volume vm", "'server2' needs 'server'")
        self.first.gluster("volume stop solo")
        self.refused(f"{BARE} --volume solo", "gluster volume status")
        self.first.gluster("volume start solo")
        self.sh(f"{self.ADD} --dry-run")
        self.assertEqual(self.mounts(), "")
        wait_until(lambda: self.on(1, "pgrep -x glusterfs")[0] == 1, "no client is left", SLOW, 0.5)

    def names_are_fresh(self):
        self.check_names_are_fresh(f"mount -t glusterfs {FIRST}:/vm")

    def old_mount(self):
        self.check_adoption(f"mount -t glusterfs {SECOND}:/vm", f"\tserver {FIRST}\n\tvolume vm\n\ttransport tcp\n")

    def second_server_is_enough(self):
        self.first.kill()
        self.sh(f"{self.ADD}; pvesm alloc nas 100 '' 4M")
        self.assertIn("GLUSTER_SERVER_DOWN", self.findings())
        self.first.up()
        self.wait_healed()
        self.assertNotIn("GLUSTER_", self.findings())
        self.sh("pvesm set nas --delete server2")
        self.wait_state("active")
        self.assertIn("GLUSTER_OTHER_SERVER", self.findings())
        self.sh(f"pvesm set nas --server2 {SECOND}")

    def outages_under_a_writer(self):
        oracle = Oracle(self.lab, "gluster", FILE, pause=50)
        writer, alive = oracle.write(1), self.time("pvesm status")
        self.second.freeze()
        self.wait_state("unresponsive", "does not answer")
        self.check_nothing_else_waits(alive)
        self.second.thaw()
        for event in self.first.kill, self.first.up, lambda: cluster.restart_storaged(self.lab, 1, signal="KILL"):
            event()
            self.wait_state("active")
            self.wait_for_writes(oracle)
        self.assertEqual((finds(writer.end()), finds(oracle.verify(1))), ({}, {}))
        self.wait_healed()

    def whole_volume_is_away(self):
        """The client is kept, although nothing uses its mount."""
        client, alive = self.sh("pgrep -x glusterfs"), self.time("pvesm status")
        self.first.gluster("volume stop vm")
        self.wait_state("unresponsive", "check its bricks")
        self.first.gluster("volume start vm")
        self.wait_state("active")
        self.first.kill()
        self.second.kill()
        self.wait_state("unresponsive", "refuses connections")
        self.check_nothing_else_waits(alive)
        self.first.up()
        self.second.up()
        self.wait_state("active")
        self.assertEqual(self.sh("pgrep -x glusterfs"), client)

    def missing_part(self):
        """No guest names a volume, so only the client's state shows that a clone may be missing from the listing."""
        self.first.gluster(f"volume create spread {FIRST}:{self.first.home}/spread {SECOND}:{self.second.home}/spread force")
        self.first.gluster("volume start spread")
        self.sh(f"""pvesm add glusterfs spread --server {FIRST} --volume spread
                    for id in $(seq 300 311); do pvesm alloc spread $id '' 1M; pvesm template spread:$id/vm-$id-disk-0.raw; done""")
        self.second.kill()
        wait_until(lambda: "degraded" in self.sh("pvesm status --storage spread"), "the storage is degraded", SLOW, 1)
        base = self.sh("pvesm list spread").splitlines()[1].split()[0]
        self.refused(f"pvesm free {base}", "1 of 2 parts")
        self.assertIn("1 of 2 parts", self.sh("pvesm drain spread --to nas --dry-run 2>&1 || true"))
        self.second.up()
        wait_until(lambda: " active " in self.sh("pvesm status --storage spread"), "the brick is back", SLOW, 1)
        self.sh(f"pvesm free {base}; pvesm remove spread")

    def dead_client(self):
        holder, client = self.hold(), self.sh("pgrep -f storaged-nas[.]log")
        self.sh(f"kill -KILL {client}")
        self.wait_state("inactive", "stale")
        self.sh(f"kill {holder}")
        self.wait_state("active")

    def guest_with_a_url(self):
        """As Proxmox VE 8 starts it: it has no file of the mount open, and takes no lock."""
        self.sh(f"dd if=/dev/zero of={FILE} bs=32k count=1 conv=notrunc,fsync")  # what the oracle has left would be read as a count
        self.sh(f"GUEST_PACED=1 GUEST_BUS=virtio {GUEST} start guest100 gluster://{SECOND}/vm/images/100/vm-100-disk-0.raw")
        self.refused(f"pvesm free {VOLUME}", "guest")
        self.add_local_storage()
        self.sh(f"""mkdir -p /etc/pve/nodes/n1/qemu-server; echo virtio0: {VOLUME} > /etc/pve/nodes/n1/qemu-server/100.conf
                    pvesm activate {VOLUME}; pvesm move {VOLUME} files --delete 1
                    {GUEST} counts guest100 /files/images/100/vm-100-disk-0.raw; {GUEST} end guest100
                    {GUEST} damage /files/images/100/vm-100-disk-0.raw""")

    def contract_suite(self):
        self.check_contract({"server": FIRST, "volume": "solo", "path": "/mnt/solo", "content": "images,iso,vztmpl,backup,snippets,import"},
                            "rm -rf /mnt/solo/*")


class Cluster(GlusterCase):
    UP = THREE_NODES

    def test_story(self):
        self.cluster_story()


class Libvirt(GlusterCase):
    UP = TWO_NODES

    def test_a_guest_migrates(self):
        self.libvirt_guest_migrates()


if __name__ == "__main__":
    main()
