# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster with many guests, and the requests that the plugin of Proxmox VE sends for them.

A guest is a configuration with two leased disks on the managed storage `sh`, without QEMU.
"""
import collections
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import threading
import urllib.parse

from tests.lib.base.harness import die_with_parent, is_stopped, run, wait_until
from tests.lib.cluster.cluster import timed
from tests.lib.cluster.clusterfs import ClusterfsTest, FsNode
from tests.lib.guests.qemuguest import QemuGuest

GUEST = "boot: order=scsi0\ncores: 4\nmemory: 8192\nname: guest{vmid}\nscsi0: {0},size=1M\nscsi1: {1},size=1M\n"
# pmxcfs has its paths built in. Its /etc is a shared mount, so that /etc/pve appears below the node's root, too.
PMXCFS = """
set -e
cp /etc/group /etc/passwd {root}/etc
echo {ip} {name} > {root}/etc/hosts
echo hosts: files > {root}/etc/nsswitch.conf
hostname {name}
mount -t tmpfs none /var/lib
mount -t tmpfs none /run
mount --bind {root}/etc /etc
exec "$0" -f
"""


def disks(vmid):
    return [f"sh:{vmid}/vm-{vmid}-disk-{i}.raw" for i in (0, 1)]


class GuestNode(FsNode):
    def start(self, *args, env=None, wrapper=("unshare", "-m"), deadline=120, build=None):
        """With mounts of its own, so that one of them can die here alone."""
        qm = pathlib.Path(self.root, "usr/sbin/qm")
        qm.parent.mkdir(parents=True, exist_ok=True)
        qm.write_text("#!/bin/sh\nexit 1\n", encoding="ascii")
        qm.chmod(0o755)
        return super().start(*args, env=env, wrapper=wrapper, deadline=deadline, build=build)

    def change(self, verb, volume, **params):
        return self.d.post(self.d.at("sh", "/" + verb), volume=volume, sync=1, **params)

    def qm_start(self, vmid, **params):
        for volume in disks(vmid):
            self.change("activate", volume, reclaim=1, **params)

    def qm_stop(self, vmid):
        for volume in disks(vmid):
            self.change("deactivate", volume, settle=1)

    def take_config(self, vmid, source):
        os.rename(*(f"{self.pve}/nodes/{n.name}/qemu-server/{vmid}.conf" for n in (source, self)))

    def qm_migrate(self, vmid, target):
        target.qm_start(vmid, migrated_from=self.name)
        os.rename(*(f"{self.pve}/nodes/{n.name}/qemu-server/{vmid}.conf" for n in (self, target)))
        self.qm_stop(vmid)
        wait_until(lambda: not os.listdir(f"{self.pve}/priv/storaged/tickets"), "the tickets end")

    def free(self, volume, reclaim=1):
        path = self.d.at("sh", "/content/" + urllib.parse.quote(volume[3:], safe=""))
        self.d.delete(path, reclaim=reclaim, sync=1)


class PmxcfsNode(GuestNode):
    """On the program that $PMXCFS names."""

    def start_fs(self):
        etc = os.path.join(self.root, "etc")
        run("mount", "--bind", "--make-shared", etc, etc)
        script = PMXCFS.format(root=self.root, ip=self.ip, name=self.name)
        with open(os.path.join(self.root, "clusterfs.log"), "ab") as log:
            self.fs = subprocess.Popen([*self.in_network(), "unshare", "-mu", "--propagation", "unchanged", "sh", "-c", script,
                                        os.environ["PMXCFS"]], stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent)
        wait_until(self.is_mounted, f"{self.name}: pmxcfs is mounted")


class Populated(ClusterfsTest):
    node_class = GuestNode

    def setUp(self):
        super().setUp()
        self.n1, self.n2, self.n3 = self.start_all("--gone-after", "1")
        self.n_guests = 0
        for storage in "sh", "other":
            os.makedirs(f"{self.tmp}/{storage}")
            self.n1.d.add_dir(storage, f"{self.tmp}/{storage}", shared=1)
        for folder in "priv/storaged/managed", "priv/storaged/leases/sh", *(f"nodes/{n.name}/qemu-server" for n in self.nodes):
            os.makedirs(f"{self.n1.pve}/{folder}", exist_ok=True)
        pathlib.Path(self.n1.pve, "priv/storaged/managed/sh").touch()
        for a in self.nodes:
            self.wait_reached(a)

    def wait_reached(self, node):
        for other in self.nodes:
            wait_until(lambda n=other: n.d.request("GET", f"/nodes/{node.name}/storage/other/status").status == 200,
                       f"{other.name} reaches {node.name}")

    def populate(self, n_guests):
        """Guest 1000 + i runs on node i % 3 + 1."""
        for vmid in range(1000 + self.n_guests, 1000 + n_guests):
            node = self.nodes[(vmid - 1000) % 3]
            pathlib.Path(self.n1.pve, f"nodes/{node.name}/qemu-server/{vmid}.conf").write_text(GUEST.format(*disks(vmid), vmid=vmid), "ascii")
            os.makedirs(f"{self.tmp}/sh/images/{vmid}")
            for volume in disks(vmid):
                with open(f"{self.tmp}/sh/images/{volume[3:]}", "wb") as image:
                    image.truncate(1 << 20)
                lease = {"volume": volume, "node": node.name, "mode": "exclusive", "since": 1700000000, "generation": 1700000000000000}
                pathlib.Path(self.n1.pve, "priv/storaged/leases/sh", urllib.parse.quote(volume[3:], safe="")).write_text(json.dumps(lease), "ascii")
        self.n_guests = n_guests
        last = f"nodes/n{(n_guests - 1) % 3 + 1}/qemu-server/{999 + n_guests}.conf"
        for n in self.nodes:
            wait_until(lambda n=n: os.path.exists(f"{n.pve}/{last}"), f"{n.name} has all guests")

    def lose(self, node):
        node.lose_power()
        for n in self.nodes:
            if n is not node:
                wait_until(lambda n=n: node.name not in n.online() and n.is_writable(), f"{n.name} misses {node.name}", 60)

    @contextlib.contextmanager
    def counting(self, *nodes):
        """Yields {node: Counter}, which afterwards has its storaged's "operations" on /etc/pve, and which of them are "listings"."""
        if not shutil.which("strace"):
            self.skipTest("strace is not installed")
        counts = {n: collections.Counter() for n in nodes}
        tracers = [subprocess.Popen(["strace", "-f", "-y", "-e", "trace=%file,ioctl,getdents64", "-o", f"{n.root}/trace", "-p", str(n.d.pid)],
                                    stdin=subprocess.DEVNULL, stderr=subprocess.PIPE) for n in nodes]
        try:
            if not all(b"attached" in t.stderr.readline() for t in tracers):
                self.skipTest("strace can't attach")
            yield counts
        finally:
            for t in tracers:
                t.send_signal(signal.SIGINT)
                t.communicate()
        for n in nodes:
            for line in pathlib.Path(n.root, "trace").read_text("utf-8", "replace").splitlines():
                if n.pve in line and "AT_EMPTY_PATH" not in line and not re.search(r"getdents64.*= 0$", line):
                    counts[n]["listings" if "getdents64" in line else "operations"] += 1

    # --- ways in which n3 is sick
    def is_off(self):
        self.lose(self.n3)

    def has_no_storaged(self):
        self.n3.d.stop()

    def has_frozen_storaged(self):
        os.kill(self.n3.d.pid, signal.SIGSTOP)

    def has_frozen_clusterfs(self):
        self.n3.fs.send_signal(signal.SIGSTOP)
        self.addCleanup(self.n3.fs.send_signal, signal.SIGCONT)

    def has_hung_libvirtd(self):
        os.makedirs(f"{self.n3.root}/run/libvirt")
        self.addCleanup(socket.create_server(f"{self.n3.root}/run/libvirt/libvirt-sock", family=socket.AF_UNIX).close)

    def has_dead_mount(self):
        """Like a hard NFS mount: it answers nothing, and its callers can be killed."""
        script = f"exec 3<>/dev/fuse; mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 dead {self.tmp}/sh; echo; exec sleep infinity"
        server = subprocess.Popen(["nsenter", "-m", "-t", str(self.n3.d.pid), "sh", "-ec", script], stdout=subprocess.PIPE,
                                  preexec_fn=die_with_parent)
        self.addCleanup(server.communicate)
        self.addCleanup(server.kill)
        self.assertTrue(server.stdout.readline())

    def has_dead_mount_in_a_snapshot(self):
        volume = self.n3.d.alloc("sh", 800, format="qcow2")
        self.has_dead_mount()
        self.n3.d.post(self.n3.d.at("sh", "/snapshot"), volume=volume, snapname="daily", reclaim=1)
        wait_until(lambda: any("vm-800" in name for name in os.listdir(f"{self.n1.pve}/priv/lock")), "n3 holds the volume's lock")

    def has_dead_mount_in_an_allocation(self):
        self.has_dead_mount()
        client = self.n3.d.connection()
        self.addCleanup(client.close)
        client.request("POST", "/api2/json" + self.n3.d.at("sh", "/content"), "vmid=800&filename=&size=1024",
                       {"Content-Type": "application/x-www-form-urlencoded"})

    def has_qemu_on_a_dead_mount(self):
        QemuGuest(self, self.n3.d, 1002, [f"{self.tmp}/sh/images/{disks(1002)[0][3:]}"])
        self.has_dead_mount()

    def die_at(self, step, work):
        n3 = self.n3
        n3.d.stop()
        n3.start("--gone-after", "1", env={"STORAGED_FAULTS": f"{step}=stop"})
        self.wait_reached(n3)

        def start():
            with contextlib.suppress(AssertionError, OSError, http.client.HTTPException):
                work()
        threading.Thread(target=start, daemon=True).start()
        wait_until(lambda: is_stopped(n3.d.pid), f"n3 has reached {step}")
        self.lose(n3)

    def has_died_during_a_start(self):
        self.n3.qm_stop(1002)
        self.die_at("lease.before-write", lambda: self.n3.qm_start(1002))

    def has_died_while_it_freed_a_volume(self):
        volume = self.n3.d.alloc("sh", 800)
        self.n3.change("activate", volume)
        self.die_at("lease.before-remove", lambda: self.n3.free(volume))
        self.assertIn("storage-sh", os.listdir(f"{self.n1.pve}/priv/lock"))

    SICKNESSES = (is_off, has_no_storaged, has_frozen_storaged, has_frozen_clusterfs, has_hung_libvirtd, has_dead_mount,
                  has_dead_mount_in_a_snapshot, has_dead_mount_in_an_allocation, has_qemu_on_a_dead_mount, has_died_during_a_start,
                  has_died_while_it_freed_a_volume)

    def work_on_guest(self):
        n1, n2 = self.n1, self.n2
        steps = {"stop": lambda: n1.qm_stop(1000), "start": lambda: n1.qm_start(1000), "migrate": lambda: n1.qm_migrate(1000, n2)}
        seconds = {what: timed(fn)[0] for what, fn in steps.items()}
        n2.qm_migrate(1000, n1)
        return seconds

    def work(self):
        """Everyday work on the other two nodes: {what: seconds}. It leaves everything as it was."""
        n1, seconds = self.n1, self.work_on_guest()

        def do(what, fn):
            seconds[what], result = timed(fn)
            return result
        volume = do("allocate", lambda: n1.d.alloc("sh", 900, format="qcow2"))
        do("resize", lambda: n1.d.pvesm("resize", volume, "2G"))
        do("snapshot", lambda: n1.d.pvesm("snapshot", "add", volume, "daily"))
        do("move", lambda: n1.d.pvesm("move", volume, "other"))
        do("pvesm free", lambda: n1.d.pvesm("free", "other" + volume[2:]))
        do("free", lambda: n1.free(volume))
        do("migrate check", lambda: n1.d.pvesm("migrate", "check", "1000", "--target", "n2", check=False))
        return seconds
