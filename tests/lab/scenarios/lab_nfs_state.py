#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The caches, open files and locks of NFS, with the kernel's server on node 1. At the end, node 2 leaves onto NFS 4.2."""
from tests.lib.base.harness import MiB, main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import GUEST, Guest
from tests.lib.lab.labseparate import PATIENCE, SeparateWords

SERVER = "10.77.2.1"
ALL = "10.77.0.0/16"
OPEN_CONFIRM = 20  # an operation of NFS 4.0, which here only libnfs speaks
TRIAL = r"""
import socket
s = socket.socket(socket.AF_UNIX)
s.connect("/run/storaged/api.sock")
s.sendall(b"POST /api2/json/nodes/localhost/fence-step?storage=shut&action=fence-try&params=%7B%7D HTTP/1.0\r\nContent-Length: 0\r\n\r\n")
print(s.makefile().read())
"""


class State(SeparateWords, LabCase):
    KIND = "nt"
    UP = ("--nodes", "2", "--luns", "0", "--lock", "none", "--cluster", "--storaged")

    def sh(self, n, script):
        return self.must(n, "set -e; " + script, timeout=PATIENCE)

    def wait_for(self, n, script):
        wait_until(lambda: self.on(n, script, timeout=PATIENCE)[0] == 0, f"n{n}: {script}", 180, 2)

    def wait_unmounted(self):
        for n in 1, 2:
            self.wait_for(n, "! grep -E ' nfs4? ' /proc/mounts")

    def export(self, name, fsid, clients=ALL):
        self.sh(1, f"mkdir -p /srv/{name}; mountpoint -q /srv/{name} || mount -t tmpfs -o mode=755 none /srv/{name};"
                   f"exportfs -o rw,no_subtree_check,no_root_squash,fsid={fsid} {clients}:/srv/{name}")

    def serve(self, versions=""):
        self.sh(1, f"rpc.nfsd --no-udp --grace-time 10 --lease-time 20 {versions} 4")
        self.wait_for(1, "grep Y /proc/fs/nfsd/v4_end_grace")

    def setUp(self):
        if self.on(1, "mountpoint -q /srv")[0] != 0:
            self.sh(1, "modprobe nfsd; mountpoint -q /proc/fs/nfsd || mount -t nfsd nfsd /proc/fs/nfsd; mount -t tmpfs none /srv;"
                       f"rpcbind -w; rpc.statd; rpc.mountd; exportfs -o ro,fsid=0,no_subtree_check {ALL}:/srv")
            self.serve()

    def add(self, name, options):
        self.sh(1, f"pvesm add nfs {name} --server {SERVER} {options}")
        self.addCleanup(self.on, 1, f"pvesm remove {name}")
        self.wait_for(2, f"pvesm status --storage {name} | grep -w active")

    def test_1_a_listing_is_fresh_and_leaves_no_state(self):
        def sizes():
            return [row["size"] // MiB for row in self.pvesm(2, "list fresh --vmid 100")]
        self.export("fresh", 1)
        self.add("fresh", "--export /fresh --options vers=4.2,actimeo=600")
        self.assertEqual(sizes(), [])
        self.sh(1, "pvesm alloc fresh 100 '' 4M --format raw; pvesm alloc fresh 100 '' 4M --format qcow2")
        self.assertEqual(sizes(), [4, 4])
        self.sh(1, "for format in raw qcow2; do pvesm resize fresh:100/vm-100-disk-0.$format 8M; done")
        self.assertEqual(sizes(), [8, 8])
        self.assertEqual(self.sh(1, "grep proc4ops /proc/net/rpc/nfsd").split()[2 + OPEN_CONFIRM], "0")

    def test_2_a_lost_lock_is_named(self):
        self.export("lost", 2)
        self.add("lost", "--export /lost --options vers=4.2")
        guest = Guest(self, 2, 101, "lost", is_file=True, iops=20)
        self.addCleanup(self.on, 2, f"{GUEST} end {guest.name}; pvesm deactivate {guest.volume()}; rm {guest.conf}")
        self.assertNotIn("NFS lock", self.on(2, "pvesm doctor", timeout=PATIENCE)[1])
        self.sh(1, "for client in /proc/fs/nfsd/clients/*; do echo expire > $client/ctl || true; done")
        self.wait_for(2, "pvesm doctor | grep 'has lost its NFS lock'")
        self.tell("during", self.on(2, "pvesm doctor | grep LOCK_LOST", timeout=PATIENCE)[1])
        guest.run(f"{GUEST} end {guest.name}; GUEST_PACED=1 {GUEST} start {guest.name} $(pvesm path {guest.volume()}); {GUEST} writes {guest.name}")
        self.assertNotIn("NFS lock", self.on(2, "pvesm doctor", timeout=PATIENCE)[1])

    def test_3_a_server_without_a_lock_service(self):
        self.export("old", 3)
        self.sh(2, "rpcbind -w; rpc.statd")
        self.add("old", "--export /srv/old --options vers=3 --nodes n2")
        self.assertNotIn("NO_LOCK_SERVICE", self.sh(2, "pvesm health old"))
        self.sh(1, "for version in 1 3 4; do rpcinfo -d 100021 $version; done")
        self.wait_for(2, "pvesm status --storage old | grep -w degraded")
        for command in "doctor", "alloc old 100 '' 4M --format qcow2":
            self.assertIn("has no lock service", self.on(2, f"pvesm {command} 2>&1", timeout=PATIENCE)[1])

    def test_3_a_server_that_rejects_all_calls(self):
        """Linux does so if a client has no export at all. libnfs can't tell that from a fault."""
        self.sh(2, f"pvesm add nfs shut --server {SERVER} --export /shut --options vers=4.2 --disable 1")
        self.addCleanup(self.sh, 2, "pvesm remove shut")
        self.wait_unmounted()
        self.sh(1, "exportfs -au; exportfs -f")
        self.addCleanup(self.sh, 1, f"exportfs -o ro,fsid=0,no_subtree_check {ALL}:/srv")
        self.assertIn("does not let it mount", self.must(2, "python3 -", stdin=TRIAL.encode(), timeout=PATIENCE))

    def test_4_a_separation_onto_nfs_4_2(self):
        """The commands of docs/howto/separate.md. Both storages are on a server that libnfs can't talk to."""
        self.wait_unmounted()
        self.sh(1, "rpc.nfsd 0")
        self.serve("-N 3 -N 4.0 -N 4.1 -V 4.2")
        self.assertRegex(self.sh(1, "cat /proc/fs/nfsd/versions"), r"-3 .*-4\.0 -4\.1 \+4\.2")
        self.export("filer", 4)
        self.export("solo", 5, "10.77.2.2")
        self.add("filer", "--export /filer")
        guest = Guest(self, 2, 102, "filer", is_file=True, iops=5)
        options = f"n2 --storage solo --type nfs --server {SERVER} --export /solo"
        self.assertIn("No blockers", self.separate("plan " + options))
        self.separate("prepare " + options)
        self.separate("move n2")
        self.assertIn("by hand", self.separate("detach n2"))
        self.refuses("verify n2", "FAILED")
        self.export("filer", 4, SERVER)
        self.sh(1, f"exportfs -u {ALL}:/srv/filer; exportfs -f")
        self.tell("during", self.separate("verify n2"))
        self.separate("isolate n2 --confirm n2")
        for n in 1, 2:
            self.wait_for(n, "pvesm separate status n2 | grep 'onto storage solo: done'")
        self.assertEqual(guest.volume().split(":")[0], "solo")
        self.tell("after", f"both sides are done, and the guest has all its {guest.stop_and_check()} writes")


if __name__ == "__main__":
    main()
