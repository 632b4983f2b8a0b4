# SPDX-License-Identifier: GPL-2.0-or-later
"""Fresh machines in namespaces, whose storaged starts and stops a real Corosync and clusterfs.

Each has two networks, and its own host name, /run, /etc/hosts, /etc/corosync and /var/lib/corosync. A thread of the test is
its service manager: storaged reaches it through etc/storaged/service-control. Use `main(namespace=True)`.
"""
import concurrent.futures
import contextlib
import os
import pathlib
import shlex
import socket
import subprocess
import threading

from tests.lib.base.harness import BUILD, DEADLINE, Daemon, die_with_parent, run, wait_until
from tests.lib.cluster.cluster import CONF, NODE, Witness
from tests.lib.cluster.clusterfs import ClusterfsTest, FsNode

SERVICES = ("corosync", "clusterfs", "corosync-qdevice")
# The settings of the file in Debian's package.
DEBIAN_CONF = """totem {
  version: 2
  cluster_name: debian
  crypto_cipher: none
  crypto_hash: none
}
quorum {
  provider: corosync_votequorum
}
nodelist {
  node {
    name: node1
    nodeid: 1
    ring0_addr: 127.0.0.1
  }
}
"""
CONTROL = """#!/usr/bin/python3 -S
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
s.connect(sys.argv[0] + ".sock")
s.send(" ".join(sys.argv[1:]).encode())
answer = s.recv(4096).decode()
sys.exit(0 if answer == "ok" else answer)
"""


class Machine(FsNode):
    def __init__(self, lab, number):
        super().__init__(lab, number)
        self.ip2 = f"10.78.0.{number}"
        run("ip", "-n", self.netns, "addr", "add", f"{self.ip2}/24", "dev", "eth0")
        self.authkey = os.path.join(self.root, "etc/corosync/authkey")
        self.running, self.enabled, self.masked = {}, {"corosync"}, set()
        self.own = ["run", "etc/hosts", "etc/corosync", "var/lib/corosync"]  # bound over the real ones
        for part in ("run/corosync-qdevice", "var/lib/corosync", "etc/storaged"):
            self.path(part).mkdir(parents=True)
        self.path("etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(f"10.77.0.{i} n{i}\n" for i in range(1, 10)))
        control = self.path("etc/storaged/service-control")
        control.write_text(CONTROL)
        control.chmod(0o755)
        self.manager = concurrent.futures.ThreadPoolExecutor(1)  # services die with the thread that started them
        self.listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.listener.bind(f"{control}.sock")
        self.listener.listen()
        threading.Thread(target=self.serve, daemon=True).start()

    def path(self, name):
        return pathlib.Path(self.root, name)

    def in_network(self):
        """Mounts below the test's directory are shared with the test; the others are private."""
        setup = " && ".join([f"hostname {self.name}", *(f"mount -n --bind {self.root}/{part} /{part}" for part in self.own), 'exec "$@"'])
        return [*super().in_network(), "unshare", "-m", "-u", "--propagation", "unchanged", "sh", "-c", setup, "sh"]

    def run(self, *argv, **kwargs):
        return run(*self.in_network(), *argv, **kwargs)

    def pvecm(self, *args, env=None, **kwargs):
        return self.run("setsid", "-w", f"{BUILD}/pvecm", *args, env=dict(self.d.env, **(env or {})), timeout=400, **kwargs)

    def token(self):
        return self.pvecm("token").out.strip()

    def storages(self):
        return sorted(row["storage"] for row in self.d.get("/storage"))

    def set_password(self, password):
        """Of root@pam, in the node's own PAM directory."""
        self.path("etc/pam.d").mkdir()
        self.path("etc/pam.d/storaged").write_text(f"auth required pam_exec.so expose_authtok quiet /bin/grep -qzxF {password}\n"
                                                   "account required pam_permit.so\n")

    @contextlib.contextmanager
    def lockspace(self, *members):
        """What configfs shows of a DLM lockspace: these machines have no DLM."""
        space = self.path("sys/kernel/config/dlm/cluster/spaces/lvm_san")
        for n in members:
            (space / f"nodes/{n.id}").mkdir(parents=True)
        yield
        run("rm", "-r", space)

    def as_ssh_server(self):
        """An environment whose `ssh` is a stand-in that runs its command on this machine."""
        ssh = self.path("bin/ssh")
        ssh.parent.mkdir()
        ssh.with_name("storagectl").symlink_to(f"{BUILD}/pvesm")
        inside = shlex.join(["nsenter", f"--mount=/proc/{os.getpid()}/ns/mnt", *self.in_network()])  # out of the caller's machine first
        ssh.write_text(f'#!/bin/bash\nSTORAGED_ROOT={self.root} exec {inside} sh -c "${{@: -1}}"\n')
        ssh.chmod(0o755)
        return {"PATH": f"{ssh.parent}:{os.environ['PATH']}"}

    # --- the service manager
    def serve(self):
        with self.listener, contextlib.suppress(OSError):
            while True:
                with self.listener.accept()[0] as caller, contextlib.suppress(OSError):
                    error = self.manager.submit(self.control, *caller.recv(4096).decode().split()).exception()
                    caller.send(str(error or "ok").encode())

    def service(self, verb, name):
        self.manager.submit(self.control, verb, name).result()

    def control(self, verb, name):
        if verb in ("start", "enable") and name in self.masked:
            raise AssertionError(f"{name} is masked")
        {"start": self.start_service, "stop": self.stop_service, "kill": lambda name: self.stop_service(name, kill=True),
         "enable": self.enabled.add, "disable": self.enabled.discard, "mask": self.masked.add, "unmask": self.masked.discard}[verb](name)

    def is_active(self, name):
        return name in self.running and self.running[name].poll() is None

    def start_service(self, name):
        argv = [name, "-f"]
        if name == "corosync":  # no real-time priority and no locked memory on the machine that runs the tests
            argv = ["setpriv", "--bounding-set", "-sys_nice,-sys_resource,-ipc_lock", *argv]
        if name == "clusterfs":
            with contextlib.suppress(AssertionError):  # Wants= of its unit
                self.control("start", "corosync")
            argv = [f"{BUILD}/clusterfs", "-f", "--mount", self.pve, "--state", self.path("var/lib/storaged/clusterfs"),
                    "--run", self.path(self.run_dir), "--corosync-conf", self.conf]
        if self.is_active(name):
            return
        address, log = self.path(f"{name}.sock"), self.path(f"{name}.log")
        address.unlink(missing_ok=True)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as ready, open(log, "ab") as f:
            ready.bind(str(address))
            ready.settimeout(0.1)
            self.running[name] = subprocess.Popen([*self.in_network(), *argv], stdin=subprocess.DEVNULL, stdout=f, stderr=f,
                                                  env=dict(os.environ, NOTIFY_SOCKET=str(address)), preexec_fn=die_with_parent)

            def is_ready():
                with contextlib.suppress(TimeoutError):
                    return b"READY=1" in ready.recv(4096)
                assert self.is_active(name), f"{name} ended: {log.read_text()[-300:].strip()}"
                return False
            wait_until(is_ready, f"{self.name}: {name} is ready", 90)

    def stop_service(self, name, kill=False):
        if name == "corosync":  # Requires= of its unit
            self.stop_service("corosync-qdevice", kill)
        process = self.running.pop(name, None)
        if not process:
            return
        if not kill:
            process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(DEADLINE)
        process.kill()
        process.wait()
        if name == "clusterfs":
            run("umount", "-l", self.pve, check=False)
            self.check_sanitizers()

    # --- power
    def start(self, *args, env=None, wrapper=(), deadline=DEADLINE, ready=True, build=None):
        self.d = Daemon(self.root, args=("--https-listen", "8006", "--node-grace", "20", *args), wrapper=[*self.in_network(), *wrapper],
                        node=self.name, env=env, deadline=deadline, ready=ready, build=build)
        return self.d

    def start_services(self):
        for name in SERVICES:
            if name in self.enabled - self.masked:
                with contextlib.suppress(AssertionError):  # a machine boots even if a service fails
                    self.service("start", name)

    def boot(self, *args, **kwargs):
        self.start_services()
        return self.start(*args, **kwargs)

    def power_off(self):
        if self.d:
            self.d.process.kill()
        for name in (*SERVICES, "corosync-qnetd"):
            self.service("kill", name)
        if self.d:
            self.d.kill()

    def end(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.power_off()
        self.manager.shutdown()

    def is_writable(self):
        return self.is_active("clusterfs") and super().is_writable()

    def reaches(self, other):
        return self.d.request("GET", f"/nodes/{other.name}/clock").status == 200


@contextlib.contextmanager
def writing(node):
    """Meanwhile, every change of the node's /etc/pve must succeed."""
    script = "import os, select\nwhile not select.select([0], [], [], 0.02)[0]:\n os.mkdir('busy'); os.rmdir('busy')"
    with subprocess.Popen(["python3", "-S", "-c", script], cwd=node.pve, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as writer:
        yield
        error = writer.communicate()[1]
        assert writer.returncode == 0, f"{node.name} could not write: {error}"


class MachinesTest(ClusterfsTest):
    node_class = Machine
    together = False

    def setUp(self):
        super().setUp()
        run("mount", "--bind", "--make-shared", self.tmp, self.tmp)
        for n in self.nodes:
            n.path(n.conf).write_text(DEBIAN_CONF)

    def take_down(self):
        with contextlib.ExitStack() as stack:
            stack.callback(run, "umount", "-l", self.tmp, check=False)
            for n in self.nodes:
                stack.callback(n.end)
            super().take_down()

    def pvecm_refused(self, node, line, text, rc=255, **kwargs):
        return self.cli_refused(node.pvecm(*line.split(), check=False, **kwargs), rc, text)

    def form_cluster(self, *args, env=None, device=False):
        """Faster than pvecm create and add."""
        text = CONF.format(state="/var/lib/corosync", quorum=Witness.CONF if device else "",
                           nodes="".join(NODE.format(ip=n.ip, name=n.name, id=n.id) for n in self.nodes))
        # With short timeouts, the nodes of a busy machine lose each other.
        text = text.replace("crypto_cipher: none\n    crypto_hash: none\n    token: 1000\n    consensus: 1200", "secauth: on")
        text = text.replace("knet_ping_timeout: 600", "knet_ping_timeout: 2000")
        key = os.urandom(256)
        if device:
            self.witness = Witness(self)
            self.addCleanup(self.witness.end)
            self.witness.start()
        for n in self.nodes:
            n.path(n.conf).write_text(text)
            n.path(n.authkey).write_bytes(key)
            n.enabled = set(SERVICES[:2])
            n.start_services()
        for n in self.nodes:
            wait_until(n.is_writable, f"{n.name}: clusterfs is quorate", 90, 0.1)
        for n in self.nodes:
            if device:  # not earlier: Corosync 3.1.7 aborts if a node's device registers while they first meet
                n.service("enable", "corosync-qdevice")
                n.service("start", "corosync-qdevice")
            n.start(*args, env=env)
        self.wait_cluster(self.nodes)
        return self.nodes

    def wait_cluster(self, nodes):
        """Exactly these nodes are online, can write, and reach each other."""
        names = sorted(n.name for n in nodes)
        for n in nodes:
            wait_until(lambda n=n: n.online() == names and n.quorate() and n.is_writable() and all(map(n.reaches, nodes)),
                       f"{n.name} works with {names}", 120, 0.1)
