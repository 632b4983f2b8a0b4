# SPDX-License-Identifier: GPL-2.0-or-later
"""
Two NFS servers (nfs-ganesha) on the cluster network, each with an export of its own and one, /both, that the other has by the same name
with something else in it. Server 1 speaks v3 and v4 and has the
portmapper, so it is at .254, the host's own address; server 2, at .253, speaks v4 only. It also has /squashed, where root is QEMU's user,
as storaged-nfs(7) advises.

What they export is a folder of the lab (exports(lab, n)), and so is what they remember of their v4 clients: a server
that is killed and started again has the same data, the same file handles, and lets its clients reclaim their files.
"""
import os
import signal
from pathlib import Path

from . import server
from .state import LabError, run, wait_for

ADDRESSES = {1: "10.77.1.254", 2: "10.77.1.253"}
PROTOCOLS = {1: "3, 4", 2: "4"}
PORTMAPPER = "rpcbind"
_READY = "NFS SERVER INITIALIZED"
_CONFIG = """
NFS_CORE_PARAM {{ Protocols = {protocols}; NFS_Port = 2049; MNT_Port = {mount_port}; Enable_NLM = false; Enable_RQUOTA = false;
        Enable_UDP = false; Bind_addr = {address}; mount_path_pseudo = true; fsid_device = true; NSM_Use_Caller_Name = true;
        allow_set_io_flusher_fail = true; }} # for Ganesha 6 without CAP_SYS_RESOURCE; 4.3 only warns about it
NFS_KRB5 {{ Active_krb5 = false; }}
NFSv4 {{ Graceless = false; Lease_Lifetime = 10; Grace_Period = 10; RecoveryBackend = fs; RecoveryRoot = {recovery};
        Only_Numeric_Owners = true; Minor_Versions = 0, 1, 2; }}
EXPORT_DEFAULTS {{ Access_Type = RW; Squash = No_Root_Squash; SecType = sys; Transports = TCP; Protocols = {protocols}; }}
EXPORT {{ Export_Id = {n}; Path = /share/exports/{n}; Pseudo = /vm{n}; Filesystem_id = {n}.{n}; FSAL {{ Name = VFS; }} }}
EXPORT {{ Export_Id = 1{n}; Path = /share/exports/both{n}; Pseudo = /both; Filesystem_id = {n}.1{n}; FSAL {{ Name = VFS; }} }}
LOG {{ Default_Log_Level = EVENT; }}
"""
QEMU_UID = 64055
_SQUASHED = f"""EXPORT {{ Export_Id = 22; Path = /share/exports/squashed; Pseudo = /squashed; Filesystem_id = 2.22; FSAL {{ Name = VFS; }}
        Squash = Root_Squash; Anonymous_Uid = {QEMU_UID}; Anonymous_Gid = {QEMU_UID}; }}
"""
NOBODY_UID = 65534
_NOBODY = f"""EXPORT {{ Export_Id = 21; Path = /share/exports/nobody; Pseudo = /nobody; Filesystem_id = 1.21; FSAL {{ Name = VFS; }}
        Squash = Root_Squash; Anonymous_Uid = {NOBODY_UID}; Anonymous_Gid = {NOBODY_UID}; }}
"""


def name(n):
    """The server's name in the lab's list of processes."""
    if n not in ADDRESSES:
        raise LabError(f"no NFS server {n}: 1 (v3 and v4) or 2 (v4)")
    return f"nfs{n}"


def exports(lab, n):
    """What server n exports, as a folder of the host."""
    return os.path.join(lab.share, "exports", str(n))


def both(lab, n):
    """What server n exports as /both, as a folder of the host."""
    return os.path.join(lab.share, "exports", f"both{n}")


def source(n):
    """What a node mounts: `mount -t nfs -o … SOURCE DIR`."""
    return f"{ADDRESSES[n]}:/vm{n}"


def _listens(lab, port):
    return bool(run(["ip", "netns", "exec", lab.netns, "ss", "-Hltn", f"sport = :{port}"]).stdout.strip())


def _portmapper(lab):
    """It outlives the NFS server; a new one takes over what a killed one had registered."""
    if not lab.is_running(PORTMAPPER):
        server.start(lab, PORTMAPPER, ["rpcbind", "-f", "-w"])
        wait_for(f"portmapper (see {lab.logs}/{PORTMAPPER}.log)", lambda: lab.is_running(PORTMAPPER) and _listens(lab, 111), 120)


def _write_config(lab, n):
    for d in (exports(lab, n), both(lab, n), os.path.join(lab.share, "nfs", f"recovery{n}")):
        os.makedirs(d, exist_ok=True)
    with open(os.path.join(lab.share, "nfs", f"ganesha{n}.conf"), "w", encoding="ascii") as f:
        f.write(_CONFIG.format(n=n, address=ADDRESSES[n], mount_port=20048 + n, protocols=PROTOCOLS[n], recovery=f"/share/nfs/recovery{n}"))
        if n == 2:
            os.makedirs(exports(lab, "squashed"), exist_ok=True)
            os.chown(exports(lab, "squashed"), QEMU_UID, QEMU_UID)
            f.write(_SQUASHED)


def up(lab, n):
    """Starts server n, also again after kill(); ready to be mounted when this returns."""
    log = os.path.join(lab.logs, name(n) + ".log")
    if n == 1:
        _portmapper(lab)
    else:
        run(["ip", "-n", lab.netns, "addr", "replace", f"{ADDRESSES[n]}/24", "dev", "br1"])
    _write_config(lab, n)
    before = os.path.getsize(log) if os.path.exists(log) else 0
    server.start(lab, name(n), ["ganesha.nfsd", "-F", "-f", f"/share/nfs/ganesha{n}.conf", "-L", "STDOUT", "-p", f"/run/ganesha/{n}.pid"])

    def ready():
        if not lab.is_running(name(n)):
            raise LabError(f"NFS server {n} ended while it started; see {log}")
        with open(log, "rb") as f:
            f.seek(before)
            return _READY.encode() in f.read()
    wait_for(f"NFS server {n} (see {log})", ready, 120)


def export_for_nobody(lab):
    """Adds the export /nobody to server 1. It squashes root to the user nobody, as servers do by default."""
    os.makedirs(exports(lab, "nobody"))
    os.chown(exports(lab, "nobody"), NOBODY_UID, NOBODY_UID)
    with open(os.path.join(lab.share, "nfs", "ganesha1.conf"), "a", encoding="ascii") as f:
        f.write(_NOBODY)
    os.kill(lab.pid(name(1)), signal.SIGHUP)
    log = Path(lab.logs, name(1) + ".log")
    wait_for(f"the export /nobody (see {log})", lambda: b"Reread exports complete" in log.read_bytes(), 120)


def start_sshd(lab, n, public_key):
    """Lets root log in to server n with the key in that file. Needs the layer "virtinst". What root installs there ends with the lab."""
    script = f"""set -e
        mount -t tmpfs -o mode=700 tmpfs /root
        mount -t tmpfs -o mode=755 tmpfs /usr/local
        install -D {public_key} /root/.ssh/authorized_keys
        mkdir /run/sshd
        echo {lab.pid(name(n))} > /run/ganesha/ganesha.pid
        exec /usr/sbin/sshd -D -e -o ListenAddress={ADDRESSES[n]}"""
    server.start(lab, "sshd", ["sh", "-c", script])
    wait_for(f"sshd (see {lab.logs}/sshd.log)", lambda: _listens(lab, 22), 120)


def stop(lab, n):
    """The server hangs: the kernel accepts for it and nobody answers."""
    lab.signal_main(name(n), signal.SIGSTOP)


def resume(lab, n):
    lab.signal_main(name(n), signal.SIGCONT)


def kill(lab, n):
    """The server is gone at once, its port refuses. Its portmapper goes on."""
    lab.kill(name(n))


def hook(lab, n, *words):
    """Runs storaged's export hook on server n; returns its completed process."""
    pid_file = os.path.join(lab.share, "nfs", f"ganesha{n}.pid")
    with open(pid_file, "w", encoding="ascii") as f:
        f.write(str(lab.pid(name(n))))
    return run([os.path.join(os.path.dirname(__file__), "../../../dist/storaged-export-ganesha"), "--pid-file", pid_file, *words], check=False)


def deny(lab, n, node):
    """The server's administrator takes a node out of its own export."""
    result = hook(lab, int(n), "fence-export", f"n{node}", f"10.77.1.{node}", f"/vm{n}")
    if result.returncode != 0:
        raise LabError(f"NFS server {n}: {result.stderr.strip()}")
