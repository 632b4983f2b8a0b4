# SPDX-License-Identifier: GPL-2.0-or-later
"""
File servers of the layer "filers", on the cluster network. Their daemons fork and leave their process group, so each server has a PID
namespace, which ends with it. Its state is in the lab's share, and is there again after kill() and up().
"""
import contextlib
import os
import pathlib
import signal

from . import server
from .state import LabError, run, wait_for

# /etc and /var of the shared root file system must stay as they are.
_PRIVATE = """
hostname {name}
for d in etc var; do
        mkdir -p {home}/$d {home}/$d.work
        mount -t overlay -o lowerdir=/$d,upperdir={home}/$d,workdir={home}/$d.work,index=off overlay /$d
done
echo "127.0.0.1 localhost\n{address} {name}" > /etc/hosts
echo "hosts: files" > /etc/nsswitch.conf
"""


class Filer:
    PORT = 0

    def __init__(self, lab, name, address):
        self.lab, self.name, self.address = lab, name, address
        self.home, self.dir = f"/share/{name}", pathlib.Path(lab.share, name)  # for the server, and on the host
        self.dir.mkdir(exist_ok=True)

    def start(self, script):
        run(["ip", "-n", self.lab.netns, "addr", "replace", f"{self.address}/24", "dev", "br1"])
        server.start(self.lab, self.name, ["unshare", "--uts", "--pid", "--kill-child", "sh", "-ec",
                                           "mount -t proc proc /proc" + _PRIVATE.format(**vars(self)) + script + "\nsleep infinity & wait"])
        wait_for(f"server {self.name}", self._is_ready, 60)

    def _listens(self):
        return run(["ip", "netns", "exec", self.lab.netns, "ss", "-Hltn", f"src {self.address}:{self.PORT}"]).stdout

    def _is_ready(self):
        if not self.lab.is_running(self.name):
            raise LabError(f"server {self.name} ended while it started; see {self.lab.logs}")
        return self._listens()

    def run(self, script, check=True):
        return run(["nsenter", "-t", str(self._children(self.lab.pid(self.name))[0]), "-m", "-n", "-p", "-u", "-r", "-w", "sh", "-ec", script],
                   check=check).stdout

    @staticmethod
    def _children(pid):
        return [int(child) for child in run(["pgrep", "-P", str(pid)], check=False).stdout.split()]

    def _signal_below(self, pid, number):
        for child in self._children(pid):
            with contextlib.suppress(ProcessLookupError):
                os.kill(child, number)
            self._signal_below(child, number)

    def freeze(self):
        self._signal_below(self.lab.pid(self.name), signal.SIGSTOP)

    def thaw(self):
        self._signal_below(self.lab.pid(self.name), signal.SIGCONT)

    def kill(self):
        self.lab.kill(self.name)
        wait_for(f"end of server {self.name}", lambda: not self._listens(), 30)


class Samba(Filer):
    """The shares vm and solo for USER, and a read-only one for guests."""
    PORT, USER, PASSWORD = 445, "cluster", "top,secret $%= \\x"
    CONFIG = """
[global]
workgroup = LAB
realm = LAB.TEST
kerberos method = system keytab
interfaces = {address}/24
bind interfaces only = yes
smb ports = 445
map to guest = bad user
load printers = no
force user = root
[vm]
path = {home}/vm
comment = Disks of guests
read only = no
include = {home}/vm.conf
[solo]
path = {home}/solo
read only = no
include = {home}/solo.conf
[iso library]
path = {home}/library
guest ok = yes
"""

    def __init__(self, lab):
        super().__init__(lab, "samba", "10.77.1.250")
        for name in "vm", "solo", "library":
            (self.dir / name).mkdir(exist_ok=True)
        (self.dir / "smb.conf").write_text(self.CONFIG.format(**vars(self)))

    def up(self, password=PASSWORD):
        (self.dir / "password").write_text(f"{password}\n" * 2, encoding="utf-8")
        self.start(f"""cp {self.home}/smb.conf /etc/samba; mkdir /run/samba
                       id {self.USER} || useradd {self.USER}
                       smbpasswd -s -a {self.USER} < {self.home}/password
                       smbd --foreground --debug-stdout &""")

    def deny(self, share, *nodes):
        """For new connections."""
        (self.dir / f"{share}.conf").write_text("hosts deny =" + "".join(f" 10.77.1.{n}" for n in nodes) + "\n")
        self.run("smbcontrol smbd reload-config; smbcontrol smbd ping")


class Gluster(Filer):
    """Server 1 or 2 of a pool."""
    PORT = 24007

    def __init__(self, lab, n):
        super().__init__(lab, f"gluster{n}", f"10.77.1.{250 + n}")

    def up(self):
        self.start(f"""mkdir /run/gluster
                       glusterd --no-daemon --xlator-option management.transport.socket.bind-address={self.address} &""")

    def gluster(self, words):
        return self.run(f"gluster --mode=script {words}")

    def join(self, other):
        self.gluster(f"peer probe {other.address}")
        wait_for("the pool", lambda: all("Peer in Cluster (Connected)" in s.gluster("peer status") for s in (self, other)), 60, 0.2)

    def add_volume(self, name, *replicas):
        bricks = " ".join(f"{s.address}:{s.home}/{name}" for s in (self, *replicas))
        self.gluster(f"volume create {name} {f'replica {1 + len(replicas)}' if replicas else ''} {bricks} force")
        self.gluster(f"volume start {name}")

    def deny(self, volume, *nodes):
        self.gluster(f"volume set {volume} auth.reject " + ",".join(f"10.77.1.{n}" for n in nodes))
