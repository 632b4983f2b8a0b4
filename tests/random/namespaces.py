# SPDX-License-Identifier: GPL-2.0-or-later
"""A site of two to four nodes, each with network, mount and process namespaces of its own, and directories as storages.

Network 0 leads to the witness, and network 1 is the cluster's. The caller is in namespaces of its own, so all ends with it.
"""
import concurrent.futures
import contextlib
import os
import shlex
import signal
import subprocess
import tempfile
import threading
import time
from pathlib import Path

from tests.lib.base.harness import REPO, children_of, run
from tests.lib.cluster import cluster
from tests.lib.guests import libvirtd
from tests.random.kit import HERE, SPACING
from tests.random.model import LANES, SECTOR, SLOTS
from tests.random.timeouts import Timeouts

NODES = (1, 2, 3)
VOTER = 3  # in a world with that shape, this node has neither storages nor libvirt
QUORUM_SERVER = "10.77.1.254"  # on the cluster's network, so a node that is cut off loses it, too
HAS_ALL_VOTES = "corosync-quorumtool -s | grep -q 'Total votes: *3'"  # without the quorum device's vote, a split is a second fault
SERVICES = {  # in the order of their start: the command, and a test of whether it serves. Corosync gives itself real-time priority.
    "corosync": ("LD_PRELOAD=$THRIFT corosync -f", "grep -q @cpg /proc/net/unix"),
    "clusterfs": ("clusterfs -f $CLUSTERFS_OPTIONS", "[ -L /etc/pve/local ]"),
    "qdevice": ("sh -c 'mkdir /run/corosync-qdevice; while :; do corosync-qdevice -f; sleep 1; done'", "true"),  # it ends with Corosync
    "guard": ("LD_PRELOAD=$KIT/watchdog.so storaged-guard", "true"),
    "storaged": ("LD_PRELOAD=$KIT/watchdog.so$CLOCK storaged $STORAGED_OPTIONS",
                 "[ -S /run/storaged/api.sock ] && pvesm apiinfo"),
    "libvirtd": ("libvirtd -p /run/libvirtd.lock", "[ -S /run/libvirt/libvirt-sock ] && virsh version"),
}


def start_script(service):
    command, is_ready = SERVICES[service]
    unmount = "umount -l /etc/pve;" if service == "clusterfs" else ""
    return (f"{unmount} setsid env {command} >> /var/log/{service}.log 2>&1 & echo $! > /run/{service}.pid; "
            f"until {is_ready} || ! kill -0 $!; do sleep 0.05; done")


def stop_script(service):
    return f"p=$(cat /run/{service}.pid) && kill $p && while [ -e /proc/$p/fd/0 ]; do sleep 0.05; done; true"


def service_control(home, environment):
    """The script through which storaged reaches the service manager of a node."""
    cases = "".join(f'"start {name}") [ -e "/proc/$(cat /run/{name}.pid)/fd/0" ] || {{ {start_script(name)}; }} ;;\n'
                    f'"stop {name}") {stop_script(name)} ;;\n' for name in ("corosync", "clusterfs"))
    exports = "".join(f"export {name}={shlex.quote(value)}\n" for name, value in environment.items())
    return (f'#!/bin/sh\n{exports}case "$*" in\n{cases}reboot*) : > {home}/reboot ;;\n'
            'enable* | disable* | *mask* | stop*) ;;\n*) exit 1 ;;\nesac\n')


def on_each(nodes, function, *args):
    """Calls it for all nodes at the same time."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda n: function(n, *args), nodes))


class Namespaces:
    is_lab = False
    spacing, first_rounds = SPACING, SLOTS // LANES  # a new disk is full of data
    slowness = 1
    storages = ("one", "two", "own", "tight")
    stopwatch = None  # set by the stage

    def __init__(self, history, top, kit, builds, timeouts=Timeouts()):
        self.top, self.kit, self.builds = top, kit, builds
        self.timeouts, self.gone_after = timeouts, timeouts.watchdog
        self.scratch = self.host_scratch = top
        self.has_ha = "ha" in history.options
        self.owner, self.options = history.owner, history.options
        self.nodes = [1, 2] if {"two-node", "qdevice"} & set(self.options) else list(NODES)  # the members of the cluster
        self.machines = self.nodes + [4] * ("growing" in self.options)
        is_used = {"guard": self.has_ha, "libvirtd": self.owner == "libvirt", "qdevice": "qdevice" in self.options}
        self.services = [name for name in SERVICES if is_used.get(name, True)]
        self.corosync_key = os.urandom(128).hex()
        self.inits, self.holders, self.resets, self.power = {}, {}, [], threading.RLock()
        self.make_networks()
        self.make_storages()
        for n in self.nodes:
            self.install(n)

    @property
    def hosts(self):
        """The members that can run guests."""
        return [n for n in self.nodes if not self.is_voter(n)]

    def is_voter(self, n):
        return n == VOTER and "voter" in self.options

    def services_of(self, n):
        return [name for name in self.services if not (name == "libvirtd" and self.is_voter(n))]

    def make_networks(self):
        # A bridge without a MAC address of its own takes the lowest one of its ports. Disconnecting that node would change the address
        # of the servers on the bridge, and the other nodes would lose those servers for a moment: a second fault.
        lines = [f"link add br{net} address 02:00:0a:4d:0{net}:fe up type bridge" for net in (0, 1)]
        lines.append("addr add 10.77.0.254/24 dev br0")
        for n in self.machines:
            lines += [f"netns add n{n}", *(f"link add v{net}{n} up master br{net} type veth peer name eth{net} netns n{n}" for net in (0, 1))]
        run("ip", "-batch", "-", stdin="\n".join(lines).encode())
        for n in self.machines:
            lines = ["link set lo up", *(f"addr add 10.77.{net}.{n}/24 dev eth{net}\nlink set eth{net} up" for net in (0, 1))]
            run("ip", "-n", f"n{n}", "-batch", "-", stdin="\n".join(lines).encode())

    def make_storages(self):
        for name in (*self.storages, "bound"):
            os.mkdir(f"{self.top}/{name}")
        run("mount", "--bind", f"{self.top}/two", f"{self.top}/bound")
        run("mount", "-t", "tmpfs", "-o", "size=36m", "none", f"{self.top}/tight")  # room for one disk

    def corosync_files(self):
        quorums = {"two-node": "    two_node: 1", "qdevice": cluster.Witness.CONF.replace(cluster.Witness.IP, QUORUM_SERVER)}
        text = cluster.CONF.format(state="/var/lib/corosync", quorum="".join(quorums.get(option, "") for option in self.options),
                                   nodes="".join(cluster.NODE.format(ip=f"10.77.1.{n}", name=f"n{n}", id=n) for n in self.nodes))
        text = text.replace("to_syslog: no", "to_syslog: no\n    blackbox: off")
        if "growing" not in self.options:
            return {"disk/etc/corosync/corosync.conf": text}
        return {"disk/etc/corosync/corosync.conf": text.replace("crypto_cipher: none\n    crypto_hash: none", "secauth: on"),
                "disk/etc/corosync/authkey": self.corosync_key}

    def install(self, n):
        """Gives the machine a new disk."""
        home, owner = Path(self.top, f"n{n}"), self.owner
        for name in ("disk", "log", "own"):
            (home / name).mkdir(parents=True, exist_ok=True)
        run("mount", "-t", "tmpfs", "-o", "size=64m", "none", home / "disk")
        qm = home / "qm" if "pve-ha" in self.options else "/bin/false"
        at_boot = [f"printf '{lines}' >> /etc/{name}" for name, lines in libvirtd.USERS] + [f"ln -sf {qm} /usr/sbin/qm"] * (owner == "pve")
        at_boot += ["mkdir /run/clusterfs", ": > /run/clusterfs/test-cluster"] * self.timeouts.is_scaled
        hook, has_hook = Path(self.sources_of(n), "hooks/libvirt/qemu"), "libvirtd" in self.services_of(n)
        has_hook_server = has_hook and self.timeouts.is_scaled
        at_boot += [f"cp {hook} /run/hook", f"{HERE}/hook-server > /var/log/hook-server.log 2>&1 &"] * has_hook_server
        files = {"qm": f'#!/bin/sh\nSTORAGED_ROOT= STORAGED_BUILD={self.builds[n]} exec {REPO}/tests/lib/proxmox/qm "$@"\n',
                 "rc.local": "\n".join(at_boot), "disk/etc/storaged/service-control": service_control(home, self.environment(n))}
        if n in self.nodes:
            files |= self.corosync_files()
        if has_hook:
            client = f'#!/bin/sh\nexec {self.kit}/hook-client "$@"\n'
            files |= {"disk/etc/libvirt/qemu.conf": libvirtd.QEMU,
                      "disk/etc/libvirt/libvirtd.conf": f'auth_unix_rw = "none"\nhost_uuid = "00000000-0000-4000-8000-00000000000{n}"\n',
                      "disk/etc/libvirt/hooks/qemu.d/storaged": client if has_hook_server else hook.read_text()}
        for name, text in files.items():
            (home / name).parent.mkdir(parents=True, exist_ok=True)
            (home / name).write_text(text)
            (home / name).chmod(0o755)

    def sources_of(self, n):
        """The hook and the Perl plugin belong to the build."""
        return os.path.dirname(self.builds[n])

    def up(self):
        if "qdevice" in self.services:
            self.start_quorum_server()
        on_each(self.nodes, self.switch_on)
        for name in self.services:
            on_each([n for n in self.nodes if name in self.services_of(n)], self.start, name)
            if name == "qdevice":
                self.must(1, f"until {HAS_ALL_VOTES}; do sleep 0.1; done")
            if name == "clusterfs":
                self.must(1, f"until grep -c 'online\": *1' /etc/pve/.members | grep -qx {len(self.nodes)} && mkdir -p /etc/pve/ha; "
                             "do sleep 0.1; done")
            if name == "guard":
                settings = f"fencing: auto\\nfence-delay: {self.timeouts.fence_delay}\\nwatchdog-timeout: {self.timeouts.watchdog}\\n"
                self.must(1, f"printf '{settings}' > /etc/pve/cluster.cfg")
                threading.Thread(target=self.be_watchdogs, daemon=True).start()

    def start_quorum_server(self):
        run("ip", "addr", "add", f"{QUORUM_SERVER}/24", "dev", "br1")
        os.mkdir("/run/corosync-qnetd")
        run("corosync-qnetd", "-s", "off", "-l", QUORUM_SERVER)

    def down(self):
        with self.power:
            for n in list(self.inits):
                self.power_cut(n)

    # --- commands

    def environment(self, n):
        storaged = f"--gone-after {self.gone_after}" + " --https-listen 8006" * ("growing" in self.options)
        found = {"PATH": f"{self.builds[n]}:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8", "KIT": self.kit, "STORAGED_OPTIONS": storaged,
                 "ASAN_OPTIONS": "verify_asan_link_order=0", "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1", "STORAGED_ABORT_ON_BUG": "1"}
        if self.timeouts.is_scaled:
            found |= {"THRIFT": f"{self.kit}/thrift.so", "LIBVIRT_DRIVER_DIR": f"{self.kit}/drivers"}
            found["STORAGED_OPTIONS"] += f" --lock-life {self.timeouts.lock_life}"
            found["CLUSTERFS_OPTIONS"] = f"--lock-timeout {self.timeouts.lock_life}"
        return found

    def sh(self, n, script, seconds):
        """(exit status, output). The status is None if the script has not ended in time."""
        if not (init := self.inits.get(n)):
            return 255, f"n{n} is off"
        env = self.environment(n)
        with tempfile.TemporaryFile(dir="/run") as out:  # a daemon would keep a pipe open
            try:
                status = subprocess.run(["nsenter", "-t", str(init), "-m", "-n", "-p", "-u", "sh", "-c", script], env=env, timeout=seconds,
                                        stdin=subprocess.DEVNULL, stdout=out, stderr=out, check=False).returncode
            except subprocess.TimeoutExpired:
                status = None
            out.seek(0)
            return status, out.read().decode(errors="replace").strip()

    def must(self, n, script):
        status, text = self.sh(n, script, 180)
        assert status == 0, f"n{n}: {script}: {text[-1000:]}"
        return text

    def start(self, n, service, env=""):
        self.must(n, f"{env and f'export {env};'} {start_script(service)}")

    # --- hardware

    def switch_on(self, n):
        argv = ["nsenter", f"--net=/run/netns/n{n}", "unshare", "-m", "-u", "-p", "-f", "--mount-proc",
                f"{HERE}/node-init", self.top, f"n{n}", self.kit]
        holder = self.holders[n] = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        said = holder.stdout.readline()
        assert said == "up\n", f"n{n} does not boot: {said}"
        self.inits[n] = children_of(holder.pid)[0][0]

    def boot(self, n):
        with self.power:
            self.switch_on(n)
            for name in self.services_of(n):
                self.start(n, name)

    def boot_new(self, n):
        """Installs and boots a machine that is no member."""
        with self.power:
            self.install(n)
            self.switch_on(n)
        self.must(n, "umount /etc/pve")  # a join sets the plain directory aside
        for name in self.services_of(n):
            if name not in ("corosync", "clusterfs"):
                self.start(n, name)

    def shut_down(self, n):
        for name in reversed(self.services_of(n)):
            self.must(n, stop_script(name))
        self.power_cut(n)

    def power_cut(self, n):
        with self.power, self.stopwatch.keeping_cpu():
            os.kill(self.inits.pop(n), signal.SIGKILL)
            self.holders.pop(n).communicate()

    def reset(self, n):
        with self.power:
            self.resets.append(n)
            self.power_cut(n)
            self.boot(n)

    def is_on(self, n):
        with self.power:
            return n in self.inits

    def connect(self, n, is_connected):
        run("ip", "link", "set", f"v1{n}", *(["master", "br1"] if is_connected else ["nomaster"]))

    def be_watchdogs(self):
        """A watchdog is a file that grows when it is fed, and ends in V when it is disarmed (tests/lib/ha/watchdog.c)."""
        fed = dict.fromkeys(self.machines, (b"", 0))
        while True:
            time.sleep(0.2)
            with self.power:
                for n in list(self.inits):
                    food, reboot = Path(self.top, f"n{n}/watchdog").read_bytes(), Path(self.top, f"n{n}/reboot")
                    if food != fed[n][0] or food[-1:] in (b"", b"V"):
                        fed[n] = (food, time.monotonic())
                    if reboot.exists() or time.monotonic() > fed[n][1] + self.timeouts.watchdog:
                        reboot.unlink(missing_ok=True)
                        self.reset(n)

    def read_domain(self, n, name):
        """libvirt's definition of that guest, or None. The node may be off."""
        with contextlib.suppress(FileNotFoundError):
            return Path(self.top, f"n{n}/disk/etc/libvirt/qemu/{name}.xml").read_text()
        return None

    def logs(self, service="*"):
        return "".join(path.read_text(errors="replace") for path in Path(self.top).glob(f"n?/log/{service}.log"))

    # --- storages

    def definition(self, storage, storage_id, is_alias=False):
        folder = "bound" if is_alias and storage == "two" else storage
        return (f"dir {storage_id} --path {self.top}/{folder} --content images --shared {int(storage != 'own')}"
                + " --snapshot-as-volume-chain 1" * (storage == "two") + " --nodes n1,n2" * ("voter" in self.options))

    def name_of(self, vmid, file):
        return f"{vmid}/{file}"

    def path_of(self, storage, name):
        return "/".join([self.top, storage, "images", *name.split("/")[-2:]])  # a clone's name begins with that of its template

    def volume_at(self, path):
        """(storage, name)"""
        folder, _, name = path.removeprefix(self.top + "/").partition("/images/")
        return "two" if folder == "bound" else folder, name

    def host_path(self, n, path):
        """Where the checks read an image of that node."""
        return path.replace(f"{self.top}/own/", f"{self.top}/n{n}/own/")

    def snapshot_path(self, path, name):
        return f"{os.path.dirname(path)}/snap-{name}-{os.path.basename(path)}"

    @contextlib.contextmanager
    def spare_volume(self, storage):
        """Yields the name of a volume that is there as if it had always been."""
        path = Path(self.path_of(storage, name := "200/vm-200-disk-0.raw"))
        path.parent.mkdir(exist_ok=True)
        path.touch()
        os.truncate(path, SLOTS * SECTOR * SPACING)
        yield name
        path.unlink()

    def images(self):
        """The paths of all on the shared storages."""
        return sorted(str(path) for storage in self.storages for path in Path(self.top, storage).glob("images/*/[!.]*"))
