# SPDX-License-Identifier: GPL-2.0-or-later
"""A real libvirtd beside a storaged, with our hook installed."""
import atexit
import contextlib
import fcntl
import functools
import os
import pathlib
import shutil
import subprocess
import tempfile
from tests.lib.base.harness import REPO, die_with_parent, run, wait_until

PATIENCE = 120.0  # QEMU by software emulation, on a machine that is busy
# In a mount and UTS namespace of its own: the node's /etc/libvirt, /run and state; storaged's socket where the hook looks.
ROOM = """
set -e
mount --make-rprivate /
mount --bind {top}/run /run
mount --bind {root}/run/storaged /run/storaged
mount --bind {root}/run/libvirt/storaged /run/libvirt/storaged
mount --bind {root}/etc/libvirt /etc/libvirt
mount --bind {top}/lib /var/lib
mount --bind {root}/var/lib/storaged /var/lib/storaged
mount --bind {top}/passwd /etc/passwd
mount --bind {top}/group /etc/group
mount -t tmpfs tmpfs /var/log
mount --bind {cache} /var/cache
hostname {name}
exec "$@"
"""
# Whom libvirt asks for by name while it starts; libvirt-daemon-system would make them.
USERS = (("passwd", "libvirt-qemu:x:64055:64055::/:/usr/sbin/nologin\n"), ("group", "libvirt-qemu:x:64055:\nkvm:x:64056:\nlibvirt:x:64057:\n"))
DAEMON = """unix_sock_dir = "{root}/run/libvirt"
auth_unix_rw = "none"
host_uuid = "00000000-0000-4000-8000-00000000000{id}"
log_outputs = "2:file:{top}/libvirtd.log"
ovs_timeout = 5
"""
QEMU = """user = "root"
group = "root"
dynamic_ownership = 0
remember_owner = 0
security_driver = "none"
cgroup_controllers = [ ]
namespaces = [ ]
stdio_handler = "file"
"""


def has_libvirt():
    return os.geteuid() == 0 and all(shutil.which(p) for p in ("libvirtd", "virsh", "qemu-system-x86_64"))


@functools.cache
def capabilities():
    """A folder for what QEMU can do. That takes libvirt seconds to find out, so the tests of a file share it."""
    folder = tempfile.mkdtemp(prefix="storaged-libvirt-")
    atexit.register(shutil.rmtree, folder)
    return folder


class Libvirtd:
    def __init__(self, root, number, cache=None, wrapper=()):
        self.top, self.process = os.path.join(root, "libvirt"), None
        self.uri = f"qemu+unix:///system?socket={root}/run/libvirt/libvirt-sock"
        words = {"top": self.top, "root": root, "id": number, "name": f"n{number}", "cache": cache or capabilities()}
        self.argv = [*wrapper, "unshare", "-m", "--uts", "sh", "-c", ROOM.format(**words), "sh", "libvirtd", "-f", "/etc/libvirt/libvirtd.conf"]
        for folder in ("etc/libvirt/hooks/qemu.d", "run/libvirt/storaged", "var/lib/storaged", "libvirt/lib/storaged", "libvirt/run/storaged",
                       "libvirt/run/libvirt/storaged"):
            os.makedirs(os.path.join(root, folder), exist_ok=True)
        for name, text in (("libvirtd.conf", DAEMON), ("qemu.conf", QEMU)):
            with open(f"{root}/etc/libvirt/{name}", "w", encoding="utf-8") as f:
                f.write(text.format(**words))
        for name, lines in USERS:
            shutil.copy("/etc/" + name, self.top)
            with open(os.path.join(self.top, name), "a", encoding="utf-8") as f:
                f.write(lines)
        os.symlink(self.top + "/run/libvirt/qemu", root + "/run/libvirt/qemu")
        if not os.path.lexists(root + "/var/lib/libvirt"):
            os.symlink(self.top + "/lib/libvirt", root + "/var/lib/libvirt")
        os.symlink(f"{REPO}/hooks/libvirt/qemu", root + "/etc/libvirt/hooks/qemu.d/storaged")

    def start(self):
        with open(self.top + "/out", "ab") as out:
            self.process = subprocess.Popen(self.argv, stdin=subprocess.DEVNULL, stdout=out, stderr=out, preexec_fn=die_with_parent)
        wait_until(self.answers, "libvirtd answers", PATIENCE, 0.1)

    def answers(self):
        if self.process.poll() is not None:
            with open(self.top + "/out", encoding="utf-8", errors="replace") as f:
                raise AssertionError(f"libvirtd ended:\n{f.read()[-1500:]}")
        return self.virsh("version", check=False).rc == 0

    def virsh(self, *words, check=True):
        return run("virsh", "-c", self.uri, *words, check=check, timeout=PATIENCE)

    @contextlib.contextmanager
    def hanging_in(self, operation):
        """Another hook, which runs before ours, hangs in that operation. Yields a function that waits until it does."""
        hook, mark = pathlib.Path(self.top, "../etc/libvirt/hooks/qemu.d/slow"), pathlib.Path(self.top, "hanging")
        hook.write_text(f'#!/bin/sh\ncat > /dev/null\n[ "$2" != {operation} ] || flock "$0" true > {mark}\n', "ascii")
        hook.chmod(0o755)
        mark.unlink(missing_ok=True)
        with hook.open("rb") as f:
            fcntl.flock(f, fcntl.LOCK_EX)
            yield lambda: wait_until(mark.exists, f"libvirt hangs in {operation}", PATIENCE)

    def stop(self):
        self.process.terminate()
        self.process.wait(60)

    def kill(self):
        self.process.kill()
        self.process.wait(60)

    def end(self):
        """Its guests would outlive it."""
        if self.process.poll() is not None:
            self.start()
        for name in self.virsh("list", "--name").out.split():
            self.virsh("destroy", name, check=False)
        self.stop()
