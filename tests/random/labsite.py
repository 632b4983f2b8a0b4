# SPDX-License-Identifier: GPL-2.0-or-later
"""A site in the lab: three kernels, and a thin LVM storage on each of two LUNs. It has the methods of namespaces.py.

The checks read the array's files and find the volumes by LVM's metadata, so they take no lock and activate nothing.
"""
import contextlib
import os
import re
import shutil
import struct
import threading
from pathlib import Path

from tests.lab.labkit import agent, cluster, libvirt, net, node, san
from tests.lab.labkit.state import Lab
from tests.lib.base.harness import libc, run
from tests.lib.lab.labcase import LAB
from tests.random import kit
from tests.random.model import SECTOR
from tests.random.namespaces import NODES
from tests.random.timeouts import Timeouts

LUNS = {"one": 1, "two": 2}
SPARE_LUN, SNAPSHOT_LUN = 8, 9
LOCKING = os.environ.get("LOCKING", "none")
LUN_MIB = 4096
SPARE = "vm-200-disk-0"
METADATA_AREA = 4096
WATCHDOG_SECONDS = 30  # a busy host stops a whole node for seconds
BOOT_NOTE = "/var/lib/storaged/locks/.boot"
LAYER_LINK = re.compile(r"(?:/\.)*/dev/storaged/layers/([^@/]+)@([^@/]+)@[^/]+/[^/]+")  # a running guest's path to a volume, see layer-link.h
INSTALL_QM = "ln -sf /bin/false /usr/sbin/qm"


class LabSite:
    is_lab = True
    has_qm = False
    spacing, first_rounds = 32, 16  # a guest takes 0.2 MiB of new room a second on each disk
    slowness, timeouts = 3, Timeouts()
    step, extent = 16 << 20, 4 << 20
    storages, services = tuple(LUNS), ("storaged",)
    nodes = hosts = NODES
    scratch = kit = "/share"

    def __init__(self, top, build, history):
        self.owner, self.options = history.owner, history.options
        os.environ["STORAGED_BUILD"] = build
        self.top, self.build, self.lab = top, build, Lab(f"ra{os.getpid()}")
        self.host_scratch, self.resets, self.power = self.lab.share, [], threading.RLock()
        self.outside = os.open("/proc/self/ns/net", os.O_RDONLY)
        self.luns = {storage: [lun] for storage, lun in LUNS.items()}  # in the order of the group's physical volumes

    def services_of(self, n):
        return self.services

    def command(self, *words):
        run(LAB, "--name", self.lab.name, *words, timeout=900)

    def up(self):
        self.lab.own()
        self.command("up", "--nodes", "3", "--luns", "2", "--size", LUN_MIB, "--lock", LOCKING, "--cluster", "--storaged")
        with open(f"/run/netns/{self.lab.netns}", "rb") as network:  # for the witness and QEMU's monitors
            assert libc.setns(network.fileno(), 0) == 0
        kit.make_firmware(self.lab.share, self.spacing, ticks=3)  # a faster guest would leave its node no time
        for folder in ("pve", "tests/pve"):
            shutil.copytree(f"{self.build}/../{folder}", f"{self.lab.share}/plugin/{folder}")
        if self.owner == "libvirt":
            kit.make_library(self.lab.share, "random/no-locks")
            libvirt.up(self.lab)
        if "ha" in self.options:
            self.enable_ha()
        for n in NODES:
            self.prepare(n)
        for name, lun in LUNS.items():
            self.must(1, f"pvesm vg add {san.wwid(lun)} --vgname {name} --locking {LOCKING} && lvcreate -an -Zn -L 128M -n {SPARE} {name}")

    def enable_ha(self):
        os.mkdir(f"{self.lab.share}/units")  # a node that boots then loads its watchdog
        for n in NODES:
            self.must(n, "/share/node/ha-up")
        settings = f"fencing: auto\\nwatchdog: /dev/watchdog1\\nwatchdog-timeout: {WATCHDOG_SECONDS}\\nfence-delay: {WATCHDOG_SECONDS - 2}\\n"
        self.must(1, f"mkdir -p /etc/pve/ha && printf '{settings}' > /etc/pve/cluster.cfg")

    def prepare(self, n):
        self.must(n, f"mkdir -p /run/lock/qemu-server /run/qemu-server; cat /proc/sys/kernel/random/boot_id > /share/boot-n{n}")
        if "ha" in self.options:
            self.must(n, "ln -sf /build/ha-manager /usr/local/bin/")

    def install_qm(self):
        """Only after the storages were added: storaged refuses a thin one where Proxmox VE can't load its plugin."""
        self.has_qm = True
        for n in NODES:
            self.must(n, INSTALL_QM)

    def down(self):
        assert libc.setns(self.outside, 0) == 0
        self.command("down")

    def sources_of(self, n):
        return "/share/plugin"

    def sh(self, n, script, seconds):
        if not self.is_on(n):
            return 255, f"n{n} is off"
        try:
            status, out, err = node.execute(self.lab, n, script, timeout=seconds)
        except agent.AgentError as e:
            return None if "not ended within" in str(e) and n not in self.resets else 255, str(e)
        return status, (out + err).decode(errors="replace").strip()

    def must(self, n, script):
        return node.must(self.lab, n, script, timeout=600)

    def start(self, n, service, env=""):
        self.sh(n, f"{env} /share/node/storaged-up", 600)  # a fault point may kill it at once

    def boot(self, n):
        """The node has no disk, so it gets back the note by which storaged sees a reboot, and releases the locks that it had."""
        node.boot(self.lab, n)
        node.wait_ready(self.lab, n)
        self.must(n, f"install -D -m 600 /share/boot-n{n} {BOOT_NOTE}")
        if self.has_qm:
            self.must(n, INSTALL_QM)
        cluster.start_node(self.lab, n)
        cluster.start_storaged(self.lab, n)
        self.prepare(n)

    def power_cut(self, n):
        self.resets.append(n)
        if self.is_on(n):
            node.power_cut(self.lab, n)
        run("ss", "--kill", "dst", f"10.77.0.{n}", check=False)  # or its clients would wait until their deadlines

    def reset(self, n):
        """A node can't boot without the cluster's network here, so it stays off until it has that again."""
        self.power_cut(n)

    def connect(self, n, is_connected):
        """Only worlds with HA lose the network, so the node has been reset by the time that it returns."""
        if is_connected:
            self.power_cut(n)
        net.link(self.lab, n, net.CLUSTER, "up" if is_connected else "down")
        if is_connected:
            self.boot(n)

    def read_domain(self, n, name):
        status, text = self.sh(n, f"cat /etc/libvirt/qemu/{name}.xml", 60)
        return text if status == 0 else None

    def is_on(self, n):
        return node.is_up(self.lab, n)

    def logs(self):
        for n in NODES:
            Path(self.top, f"storaged-n{n}.log").write_text(self.sh(n, "cat /run/storaged.log", 60)[1])
        return "".join(path.read_text() for path in Path(self.top).glob("*.log"))

    # --- storages

    def definition(self, storage, storage_id, is_alias=False):
        return f"lvm {storage_id} --vgname {storage} --shared 1 --thin 1 --thin-step {self.step >> 20}"

    def name_of(self, vmid, file):
        return file

    def path_of(self, storage, name):
        return f"/dev/{storage}/{name.rpartition('/')[2]}"

    def volume_at(self, path):
        link = LAYER_LINK.fullmatch(path)
        return link.groups() if link else tuple(path.split("/")[2:])

    def snapshot_path(self, path, name):
        return f"{os.path.dirname(path)}/snap_{Path(path).stem}_{name}.qcow2"

    def add_lun(self, storage):
        """The array gets a LUN for that storage. Returns its WWID."""
        lun = LUNS[storage] + len(LUNS)
        self.command("fault", "lun-add", lun, lun, LUN_MIB // 2)
        self.luns[storage].append(lun)
        return san.wwid(lun)

    @contextlib.contextmanager
    def array_snapshot(self, storage):
        """The array maps a read-only snapshot of the storage's only LUN meanwhile. Gives its WWID."""
        san.snapshot_lun(self.lab, LUNS[storage], san.backing(self.lab, SNAPSHOT_LUN))
        self.command("fault", "lun-add", SNAPSHOT_LUN)
        san.protect_lun(self.lab, SNAPSHOT_LUN, True)
        try:
            yield san.wwid(SNAPSHOT_LUN)
        finally:
            self.command("fault", "lun-remove", SNAPSHOT_LUN)

    @contextlib.contextmanager
    def spare_lun(self):
        """The array maps an empty LUN meanwhile. Gives its WWID."""
        self.command("fault", "lun-add", SPARE_LUN, SPARE_LUN, 64)
        try:
            yield san.wwid(SPARE_LUN)
        finally:
            self.command("fault", "lun-remove", SPARE_LUN)

    def free_mib_of_first_lun(self, storage):
        used = sum(size for segments in self.volumes(storage).values() for lun, _, size in segments if lun == LUNS[storage])
        return LUN_MIB - (used + 2 * self.extent >> 20)

    def read_segment(self, lun, offset, size):
        with open(san.backing(self.lab, lun), "rb") as backing:
            return os.pread(backing.fileno(), size, offset)

    def volumes(self, storage):
        """name -> the (LUN, offset, size) of each segment"""
        with open(san.backing(self.lab, LUNS[storage]), "rb") as lun:
            area_size, at, size = struct.unpack_from("<32xQQQ", os.pread(lun.fileno(), SECTOR, METADATA_AREA))
            data = os.pread(lun.fileno(), min(size, area_size - at), METADATA_AREA + at)
            text = (data + os.pread(lun.fileno(), size - len(data), METADATA_AREA + SECTOR)).decode()  # the area is a ring
        extent, first = (int(re.search(rf"{key} = (\d+)", text)[1]) * SECTOR for key in ("extent_size", "pe_start"))
        _, *parts = re.split(r"^(\S+) \{\nid = ", text.partition("logical_volumes")[2], flags=re.M)
        return {name: [(self.luns[storage][int(pv)], first + int(start) * extent, int(count) * extent)
                       for count, pv, start in re.findall(r'extent_count = (\d+).*?"pv(\d)", (\d+)', body, re.S)]
                for name, body in zip(parts[::2], parts[1::2])}

    def host_path(self, n, path):
        """A copy of the volume, with those of its snapshots beside it."""
        storage, name = self.volume_at(path)
        folder, disk = Path(self.top, f"copies{threading.get_ident()}"), re.search(r"vm-\d+-disk-\d+", name)[0]
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        for layer, segments in self.volumes(storage).items():
            if disk in layer:
                (folder / layer).write_bytes(b"".join(self.read_segment(*segment) for segment in segments))
        return str(folder / name)

    @contextlib.contextmanager
    def spare_volume(self, storage):
        yield SPARE

    def images(self):
        return sorted(self.path_of(storage, name) for storage in LUNS for name in self.volumes(storage))
