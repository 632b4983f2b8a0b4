# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster with high availability on one machine: Corosync, clusterfs, storaged and storaged-guard on each node.

Its guests are units that run QEMU (qemuguest.py), without image locks, on the shared directory storage `shared`. A thread
is the hardware: it cuts the power of a node whose watchdog has run out or that reboots, and notes if two copies of a guest run.
"""
import contextlib
import json
import os
import shlex
import shutil
import signal
import subprocess
import threading
import time
import unittest
import urllib.parse
import uuid
from pathlib import Path

from tests.lib.base.harness import BUILD, REPO, die_with_parent, needs_program, run, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, FsNode, clusterfs_is_possible
from tests.lib.guests.qemuguest import QEMU, counter_image, counts

PATIENCE = 90
# A cheap service-control for thousands of resources: every unit exists, and is stopped.
STOPPED_UNITS = """#!/bin/sh
[ "$1" = show ] || exit 1
printf '%s\\n' LoadState=loaded ActiveState=inactive UnitFileState=disabled MainPID=0 "ExecStartPre=pvesm ha-gate $2" MemoryMax=infinity
"""


def process_state(pid):
    """R, S, T and so on; None if it has ended."""
    try:
        state = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    except OSError:
        return None
    return None if state in "ZX" else state


def process_can_run(pid):
    """Not while it is stopped, nor after SIGKILL: that wakes a stopped process into the state R, but only to exit."""
    try:
        status = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
    except OSError:
        return False
    is_killed = int(status["ShdPnd"], 16) & 1 << (signal.SIGKILL - 1)
    return status["State"].split()[0] not in "TZX" and not is_killed


class HaNode(FsNode):
    def __init__(self, lab, number):
        super().__init__(lab, number)
        self.guard, self.is_on, self.fed, self.power = None, False, (0, 0), threading.RLock()
        self.units, self.watchdog = Path(self.root, "units"), Path(self.root, "dev/watchdog")
        for folder in (self.units, self.watchdog.parent, Path(self.root, "etc/storaged")):
            folder.mkdir(parents=True, exist_ok=True)
        Path(self.root, "etc/storaged/service-control").write_text(
            f'#!/bin/sh\nSTORAGED_ROOT={self.root} PVESM={BUILD}/pvesm exec {REPO}/tests/lib/ha/unit-control "$@"\n')
        Path(self.root, "etc/storaged/service-control").chmod(0o755)

    def boot(self):
        """All but storaged."""
        Path(self.root, "boot_id").write_text(f"{uuid.uuid4()}\n")
        Path(self.root, "reboot").unlink(missing_ok=True)
        for folder in ("run/storaged-guard", "run/storaged"):
            shutil.rmtree(Path(self.root, folder), ignore_errors=True)
        self.watchdog.write_bytes(b"")
        self.fed = (0, 0)
        if not self.corosync:
            self.start_corosync()
        self.start_fs()
        with open(os.path.join(self.root, "guard.log"), "ab") as log:
            self.guard = subprocess.Popen([*self.in_network(), os.path.join(BUILD, "storaged-guard"), "--root", self.root],
                                          env={**os.environ, **self.lab.env},
                                          stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent)
        self.is_on = True

    def start(self, *args, env=None, wrapper=(), **more):
        boot = ("unshare", "-m", "sh", "-c", f'mount --bind {self.root}/boot_id /proc/sys/kernel/random/boot_id && exec "$@"', "sh")
        return super().start(*args, env={**self.lab.env, **(env or {})}, wrapper=(*boot, *wrapper), **more)

    def power_on(self, build=None):
        with self.power:
            self.boot()
        self.start(*self.lab.arguments, build=build)

    def kill_guests(self):
        for path in self.units.glob("*.pid"):
            with contextlib.suppress(OSError, ValueError):
                os.kill(int(path.read_text()), signal.SIGKILL)
            path.unlink(missing_ok=True)

    def lose_power(self):
        with self.power:
            if self.is_on:
                self.stop_network()  # the others must not see its processes end one by one
                self.guard.kill()
                self.guard.wait()
                super().lose_power()
                self.kill_guests()
                self.is_on = False

    def pid_of(self, name):
        with contextlib.suppress(OSError, ValueError):
            pid = int((self.units / f"{name}.pid").read_text())
            return pid if process_state(pid) else None
        return None

    def runs(self, name):
        return process_can_run(self.pid_of(name))

    def starts_of(self, name):
        path = self.units / f"{name}.starts"
        return path.stat().st_size if path.exists() else 0

    def must_reset(self, timeout):
        """A watchdog is armed from its first feeding until a V is written."""
        written = self.watchdog.read_bytes()  # only once, or a node that arms it just now would look starved
        size = len(written)
        if size != self.fed[0]:
            self.fed = (size, time.monotonic())
        is_starved = size > 0 and time.monotonic() > self.fed[1] + timeout and not written.endswith(b"V")
        return is_starved or Path(self.root, "reboot").exists()


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
@needs_program(QEMU)
class HaCase(ClusterfsTest):
    node_class = HaNode
    arguments = ()
    fencing, watchdog_s, fence_delay_s = "auto", 10, 3

    def setUp(self):
        super().setUp()
        shim = os.path.join(self.tmp, "watchdog.so")
        run("cc", "-shared", "-fPIC", "-o", shim, os.path.join(REPO, "tests/lib/ha/watchdog.c"))
        self.env = {"LD_PRELOAD": shim, "ASAN_OPTIONS": "verify_asan_link_order=0"}
        self.n1, self.n2, self.n3 = [*self.nodes, None, None][:3]
        self.guests, self.resets, self.doubles = {}, [], set()
        self.images = Path(self.tmp, "images")
        self.images.mkdir()
        self.ending = threading.Event()
        hardware = threading.Thread(target=self.be_hardware)
        hardware.start()
        self.addCleanup(self.end_hardware, hardware)
        for n in self.nodes:
            n.boot()
        for n in self.nodes:
            wait_until(n.is_writable, f"{n.name}: clusterfs is quorate", 60)
        Path(self.n1.pve, "cluster.cfg").write_text(
            f"fencing: {self.fencing}\nfence-delay: {self.fence_delay_s}\nwatchdog-timeout: {self.watchdog_s}\n")
        Path(self.n1.pve, "storage.cfg").write_text(f"dir: shared\n\tpath {self.images}\n\tcontent images\n\tshared 1\n")
        for n in self.nodes:
            n.start(*self.arguments)
        for n in self.nodes:
            wait_until(lambda n=n: all(n.d.request("GET", f"/nodes/{m.name}/clock").status == 200 for m in self.nodes),
                       f"{n.name} reaches all", PATIENCE)

    def be_hardware(self):
        while not self.ending.wait(0.1):
            for name in list(self.guests):
                if len(self.running(name)) > 1 and len(self.running(name)) > 1:  # one look is not atomic
                    self.doubles.add(name)
            for n in self.nodes:
                with n.power:
                    if n.is_on and n.must_reset(self.watchdog_s):
                        n.lose_power()
                        self.resets.append(n.name)

    def end_hardware(self, thread):
        self.ending.set()
        thread.join()
        for n in self.nodes:
            if n.is_on and n.d and n.d.is_running():
                n.d.stop()
        for n in self.nodes:
            if n.guard:
                n.guard.kill()
                n.guard.wait()
            n.kill_guests()
        self.assertEqual(self.doubles, set(), "two copies have run at once")

    # --- guests
    def make_unit(self, name, has_volume=True):
        """Installs it on all nodes, and returns its volume. Without one, its node is paused instead of reset, as if the storage could fence."""
        volume = None
        if has_volume:
            vmid = 100 + len(self.guests)
            volume = f"shared:{vmid}/vm-{vmid}-disk-0.raw"
            self.n1.d.pvesm("alloc", "shared", str(vmid), f"vm-{vmid}-disk-0.raw", "1M", "--format", "raw")
            disk = self.images / f"images/{vmid}/vm-{vmid}-disk-0.raw"
        else:
            disk = Path(self.tmp, f"{name}.raw")
            disk.write_bytes(bytes(1 << 20))
        floppy = counter_image(self.tmp, ticks=5)
        for n in self.nodes:
            argv = [QEMU, "-M", "pc", "-accel", "tcg,tb-size=16", "-m", "16", "-nodefaults", "-display", "none", "-boot", "a", "-name", name,
                    "-daemonize", "-pidfile", f"{n.units}/{name}.pid", "-drive", f"if=floppy,format=raw,readonly=on,file={floppy}",
                    "-drive", f"if=virtio,format=raw,cache=writethrough,file={disk},file.locking=off"]
            (n.units / name).write_text(f'#!/bin/sh\n[ ! -e "$0.fails" ] && unset LD_PRELOAD && exec {shlex.join(argv)}\n')
            (n.units / name).chmod(0o755)
        self.guests[name] = str(disk)
        return volume

    def write_ha(self, file, text):
        folder = Path(self.witness().pve, "ha")
        folder.mkdir(exist_ok=True)
        (folder / "new").write_text(text)
        (folder / "new").rename(folder / file)

    def add_guests(self, has_volume=True, **nodes):
        """Puts guests under HA, and waits until each writes on the node that is given for it. None goes back there later."""
        self.write_ha("groups.cfg", "".join(f"group: on-{n.name}\n\tnodes {n.name}\n\trestricted 1\n\n" for n in self.nodes))
        volumes = {name: self.make_unit(name, has_volume) for name in nodes}
        self.write_ha("resources.cfg", "".join(f"unit: {name}\n\tgroup on-{n.name}\n" + (f"\tvolumes {volumes[name]}\n" if has_volume else "") + "\n"
                                               for name, n in nodes.items()))
        for name, n in nodes.items():
            self.wait_runs(name, n)
        self.write_ha("groups.cfg", "".join(f"group: on-{n.name}\n\tnodes {n.name}\n\tnofailback 1\n\n" for n in self.nodes))

    def running(self, name):
        return [n for n in self.nodes if n.runs(name)]

    def wait_runs(self, name, *nodes):
        """Until the guest writes on one of these nodes, and the cluster knows it. Returns the node."""
        def is_there():
            found = self.running(name)
            record = self.record(name)
            return found and found[0] in nodes and (record.get("state"), record.get("owner")) == ("started", found[0].name)
        self.wait(is_there, f"{name} runs on {' or '.join(n.name for n in nodes)}")
        counts(self.guests[name])
        return self.running(name)[0]

    # --- what the cluster says
    def witness(self):
        """A node whose cluster directory is current."""
        return next(n for n in self.nodes if n.is_on and n.is_writable())

    def stored(self, name):
        for n in self.nodes:
            with contextlib.suppress(OSError, ValueError):
                if n.is_on and json.loads(Path(n.pve, ".members").read_text())["cluster"]["quorate"]:
                    return json.loads(Path(n.pve, f"priv/storaged/ha/{name}.json").read_text())
        return {}

    def record(self, name):
        return self.stored("guests/" + urllib.parse.quote(f"unit:{name}"))

    def node_record(self, n):
        return self.stored(f"nodes/{n.name}")

    def manager(self):
        def find():
            return [n for n in self.nodes if n.is_on and self.stored(f"beats/{n.name}").get("manager")]
        self.wait(lambda: len(find()) == 1, "there is one manager")
        return find()[0]

    def wait(self, condition, what, patience=PATIENCE):
        try:
            wait_until(condition, what, patience, 0.1)
        except AssertionError as e:
            logs = "".join(f"\n--- {n.name}: {self.node_record(n)}\n" + "\n".join(n.d.log.splitlines()[-20:]) for n in self.nodes)
            records = {name: self.record(name) for name in self.guests}
            raise AssertionError(f"{e}\n{records}{logs}") from None
