# SPDX-License-Identifier: GPL-2.0-or-later
"""A real lvmlockd without a lock manager (`lvmlockd --test`), volume groups on loop devices, and what was locked, as lvmlockd logs it.

For tests in a mount namespace of their own (`main(namespace=True)`), whose /run is theirs. Needs no device-mapper: volumes are made, not
activated. LVM's programs are this machine's or those of the lab's nodes.
"""
import json
import os
import shutil
import subprocess
import unittest

from tests.lib.base.harness import BUILD, MiB, REPO, die_with_parent, wait_until
from tests.lib.kernel.locklog import LockLog

_CONF = """global {{ activation = 0 use_lvmlockd = 1 }}
devices {{ use_devicesfile = 0 global_filter = [ {}, "r|.*|" ] }}
"""


def find_programs():
    """Gives argv of a program of LVM's by its name."""
    if shutil.which("lvmlockd") and shutil.which("lvm"):
        return lambda name: [name]
    rootfs = os.path.join(REPO, "tests/lab/rootfs")
    root = subprocess.run([rootfs, "--print"], capture_output=True, text=True, check=False).stdout.strip()
    if not os.path.exists(root + "/.complete"):
        r = subprocess.run([rootfs], capture_output=True, text=True, timeout=800, check=False)
        if r.returncode != 0:
            raise unittest.SkipTest(f"no lvmlockd (lvm2-lockd), and no node of the lab: {r.stderr.strip()[-200:]}")
    return lambda name: [root + "/lib64/ld-linux-x86-64.so.2", "--library-path", root + "/usr/lib/x86_64-linux-gnu", f"{root}/usr/sbin/{name}"]


class Lockd:
    """The cluster: one lock manager, one directory for disks; nodes differ in LVM's local lock files alone."""

    def __init__(self, directory):
        self.dir, self.argv, self.loops = directory, find_programs(), []
        os.makedirs("/run/lvm", exist_ok=True)
        os.makedirs("/run/lock/lvm", exist_ok=True)
        self.env = dict(os.environ, LVM_SYSTEM_DIR=directory + "/etc", LVM_SUPPRESS_FD_WARNINGS="1")
        os.makedirs(directory + "/etc")
        self.log = open(directory + "/lvmlockd.log", "wb")  # kept open for the daemon's life
        self.daemon = subprocess.Popen([*self.argv("lvmlockd"), "--test", "-f", "-g", "dlm"], stdin=subprocess.DEVNULL, stdout=self.log,
                                       stderr=self.log, env=self.env, preexec_fn=die_with_parent)
        wait_until(lambda: subprocess.run([*self.argv("lvmlockctl"), "--info"], capture_output=True, check=False).returncode == 0, "lvmlockd")

    def stop(self):
        self.daemon.kill()  # it does not end while locks are started
        self.daemon.wait()
        self.log.close()
        for loop in self.loops:
            subprocess.run(["losetup", "-d", loop], check=True)

    def disk(self, mib=256):
        path = f"{self.dir}/disk{len(self.loops)}"
        with open(path, "wb") as f:
            f.truncate(mib * MiB)
        loop = subprocess.run(["losetup", "-f", "--show", path], capture_output=True, text=True, check=True).stdout.strip()
        self.loops.append(loop)
        with open(self.dir + "/etc/lvm.conf", "w", encoding="ascii") as f:  # nothing else of this machine is looked at
            f.write(_CONF.format(", ".join(f'"a|^{one}$|"' for one in self.loops)))
        return loop

    def lvm(self, *words):
        """A command typed by hand."""
        r = subprocess.run([*self.argv("lvm"), *words], capture_output=True, text=True, env=self.env, timeout=120, check=False)
        assert r.returncode == 0, f"{' '.join(words)}: {r.stdout}{r.stderr}"
        return r.stdout

    def group(self, name, locks="dlm"):
        """A volume group on a disk of its own; its locks are started."""
        disk = self.disk()
        self.lvm("vgcreate", "-qq", "--locktype", locks, name, disk)
        return disk

    def image(self, vg, lv, backing=None):
        """A qcow2 image on the LV, as qemu-img makes it on an active one; it is not looked for what it stands on."""
        rows = json.loads(self.lvm("lvs", "--reportformat", "json", "--units", "b", "--nosuffix", "-o", "seg_pe_ranges,vg_extent_size,lv_size",
                                   "-S", "seg_start=0", f"{vg}/{lv}"))["report"][0]["lv"]
        disk, extents = rows[0]["seg_pe_ranges"].rsplit(":", 1)
        pvs = json.loads(self.lvm("pvs", "--reportformat", "json", "--units", "b", "--nosuffix", "-o", "pe_start", disk))["report"][0]["pv"]
        offset = int(pvs[0]["pe_start"]) + int(extents.split("-")[0]) * int(rows[0]["vg_extent_size"])
        loop = subprocess.run(["losetup", "-f", "--show", "-o", str(offset), "--sizelimit", rows[0]["lv_size"], disk], capture_output=True, text=True,
                              check=True).stdout.strip()
        try:
            subprocess.run(["qemu-img", "create", "-q", "-u", "-f", "qcow2", *(["-b", backing, "-F", "qcow2"] if backing else []),
                            "-o", "cluster_size=128k,extended_l2=on", loop, "4M"], check=True)
        finally:
            subprocess.run(["losetup", "-d", loop], check=True)

    def volumes(self, vg):
        return sorted(self.lvm("lvs", "--noheadings", "-o", "lv_name", vg).split())

    def start(self, argv):
        """A program on another node."""
        return subprocess.Popen(["unshare", "-m", "sh", "-c", 'mount -t tmpfs none /run/lock/lvm && exec "$@"', "sh", *argv], stdin=subprocess.PIPE,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=self.env, preexec_fn=die_with_parent)

    def worker(self, vg, disk):
        return Worker(self.start([BUILD + "/tests/lib/storage/lvm-commands", vg, disk]))

    def history(self):
        return LockLog(subprocess.run([*self.argv("lvmlockctl"), "--dump"], capture_output=True, text=True, errors="replace", check=True).stdout)


class Worker:
    """lvm-commands: what a worker of storaged says to LVM, in one process."""

    def __init__(self, process):
        self.p = process

    def do(self, command):
        """(code, text)"""
        self.p.stdin.write(command + "\n")
        self.p.stdin.flush()
        line = self.p.stdout.readline()
        assert line, f"the worker ended at '{command}': {self.p.wait()}"
        code, _, text = line.strip().partition(" ")
        return int(code), text

    def must(self, *commands):
        for command in commands:
            code, text = self.do(command)
            assert code == 0, f"{command}: {code} {text}"

    def stop(self):
        self.p.stdin.close()
        self.p.wait(60)
        self.p.stdout.close()
