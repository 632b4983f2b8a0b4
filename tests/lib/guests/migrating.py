# SPDX-License-Identifier: GPL-2.0-or-later
"""Two nodes, each with a real libvirtd, and a guest on a shared directory."""
import contextlib
import glob
import os
import pathlib
import random
import re
import signal
import time
import unittest
from tests.lib.base.harness import IS_ASAN, MiB, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.guests.libvirtd import PATIENCE, Libvirtd, has_libvirt

# QEMU logs each change of its run state, with the time. Random bytes in its memory make a migration last.
DOMAIN = """<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
  <name>{name}</name>
  <memory unit='MiB'>{mib}</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type='file' device='disk'>
      <driver name='qemu' type='{format}' cache='none'/><source file='{disk}'/><target dev='vda' bus='virtio'/>
    </disk>
    <memballoon model='none'/>{devices}
  </devices>
  <qemu:commandline>
    <qemu:arg value='-D'/><qemu:arg value='{tmp}/states-{name}-%d'/>
    <qemu:arg value='-trace'/><qemu:arg value='runstate_set'/>
    <qemu:arg value='-device'/><qemu:arg value='loader,file={tmp}/memory-{name},addr=0x800000,force-raw=on'/>
  </qemu:commandline>
</domain>"""


@unittest.skipUnless(cluster_is_possible() and has_libvirt(), "needs root, corosync, libvirtd, virsh and qemu-system-x86_64")
@unittest.skipIf(IS_ASAN, "not under a sanitizer")
class Migrating(ClusterTest):
    n_nodes = 2

    def setUp(self):
        super().setUp()
        self.libvirtds, self.volids, self.killed = {}, {}, {}
        self.n1, self.n2 = self.start_all()
        os.makedirs(pool := os.path.join(self.tmp, "pool"))
        self.n1.d.post("/storage", type="dir", storage="pool", path=pool, shared=1)
        wait_until(lambda: "pool" in [r["storage"] for r in self.n2.d.get("/storage")], "n2 sees the storage")
        self.wait_linked()
        for n in self.nodes:
            self.libvirtds[n] = Libvirtd(n.root, n.id, wrapper=("ip", "netns", "exec", n.name))
            self.addCleanup(self.libvirtds[n].end)
            self.libvirtds[n].start()

    def wait_linked(self):
        for n, m in ((self.n1, self.n2), (self.n2, self.n1)):
            wait_until(lambda n=n, m=m: n.d.request("GET", f"/nodes/{m.name}/workers").status == 200, f"{n.name} can ask {m.name}")

    def virsh(self, node, *words, check=True):
        return self.libvirtds[node].virsh(*words, check=check)

    def restart(self, node, faults="", build=None):
        node.d.stop() if node.d.is_running() else node.d.close()
        node.start(env={"STORAGED_FAULTS": faults}, build=build)
        wait_until(lambda: len(node.online()) == 2 and node.quorate(), f"{node.name} is back")
        self.wait_linked()

    def other(self, node):
        return self.n2 if node is self.n1 else self.n1

    def add_guest(self, name="web", verb="define", mib=32, filled=3, devices="", storage="pool", fmt="raw"):
        self.volids[name] = self.n1.d.alloc(storage, 100 + len(self.volids), size="16M", format=fmt)
        pathlib.Path(self.tmp, "memory-" + name).write_bytes(random.randbytes(MiB) * filled)
        xml = pathlib.Path(self.tmp, name + ".xml")
        xml.write_text(DOMAIN.format(name=name, mib=mib, disk=self.n1.d.path(self.volids[name]), format=fmt, devices=devices, tmp=self.tmp),
                       "utf-8")
        self.virsh(self.n1, verb, str(xml))

    def start_guest(self, name="web", **more):
        self.add_guest(name, **more)
        self.virsh(self.n1, "start", name)

    def begin(self, source, name="web", **params):
        r = source.d.request("POST", f"/nodes/localhost/qemu/{name}/migrate", {"target": self.other(source).name, "online": 1, **params})
        self.assertEqual(r.status, 200, repr(r))
        return r.data

    def wait_copying(self, source, name="web"):
        wait_until(lambda: re.search(r"Data processed: +[1-9]", self.virsh(source, "domjobinfo", name).out), "memory is copied", PATIENCE, 0.1)

    def qemu_pid(self, node, name="web"):
        return int(pathlib.Path(self.libvirtds[node].top, f"run/libvirt/qemu/{name}.pid").read_text("ascii"))

    def kill_qemu(self, node, name="web"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            pid = self.qemu_pid(node, name)
            os.kill(pid, signal.SIGKILL)
            self.killed[pid] = time.time()

    def relays(self, node):
        found = []
        for link in glob.glob("/proc/[0-9]*/cwd"):
            with contextlib.suppress(OSError):
                if os.readlink(link).startswith(node.root + "/run/libvirt/storaged/"):
                    found.append(int(link.split("/")[2]))
        return found

    def runs(self, name="web"):
        """[(from, until, was it booted)] for each time that a QEMU has run the guest, in order."""
        found = []
        for path in pathlib.Path(self.tmp).glob(f"states-{name}-*"):
            changes = re.findall(r"(\d+)@([\d.]+):runstate_set current_run_state \d+ \((\S+)\) new_state \d+ \((\S+)\)", path.read_text("ascii"))
            for i, (pid, when, _, new) in enumerate(changes):
                if new == "running":
                    until = float(changes[i + 1][1]) if changes[i + 1:] else self.killed.get(int(pid), float("inf"))
                    is_first = "running" not in [c[3] for c in changes[:i]]
                    found.append((float(when), until, is_first and "inmigrate" not in [s for c in changes for s in c[2:]]))
        return sorted(found)

    def boots(self, name="web"):
        return sum(is_boot for _, _, is_boot in self.runs(name))

    def states(self, name="web"):
        return [self.virsh(n, "domstate", name, check=False).out.strip() for n in self.nodes]

    def held(self, name="web"):
        rows = self.n2.d.get(self.n2.d.at("pool", "/holders"), volume=self.volids[name])
        return [(r["node"], r["exclusive"]) for r in rows if r["what"] == "lease"]

    def wait_settled(self):
        for n in self.nodes:
            wait_until(lambda n=n: not n.d.get("/nodes/localhost/guests/migrations"), f"{n.name} has no journal", 90, 0.1)
        wait_until(lambda: not self.n1.d.get("/cluster/migrate"), "no ticket is left", 60, 0.1)
        wait_until(lambda: not self.relays(self.n1) + self.relays(self.n2), "no relay is left", pause=0.1)

    def assert_runs_on(self, node, name="web"):
        """It runs there, is not even defined on the other node, and only that node holds its disk. It has never run twice."""
        self.wait_settled()
        self.assertEqual(self.states(name), ["running" if n is node else "" for n in self.nodes])
        self.assertEqual(self.held(name), [(node.name, 1)])
        runs = self.runs(name)
        self.assertEqual(runs[-1][1], float("inf"))
        self.assertEqual([(a, b) for a, b in zip(runs, runs[1:]) if a[1] > b[0]], [])
