#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Times the features of feature_table.py that need no SAN, on a small site and on a large one.

A site has two nodes with Corosync, clusterfs, storaged and libvirtd, which share directories on the machine's disk. The plain
tools work on a twin of it, which has the same files and guests, and two libvirtds without storaged's hook.
It needs namespaces of its own, so bench.py runs it as a program and reads its lines of JSON.
"""
import json
import os
import random
import re
import shlex
import shutil
import string
import subprocess
import time
import unittest
import uuid
from pathlib import Path
from typing import NamedTuple

from tests.bench import feature_table
from tests.bench.feature_page import Browser
from tests.bench.feature_timing import Site, split_request
from tests.lib.api.logins import HASH, PASSWORD
from tests.lib.base.harness import BUILD, REPO, GiB, MiB, main, make_mutable, run, wait_until
from tests.lib.cluster.cluster import timed
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.guests.libvirtd import Libvirtd, has_libvirt
from tests.lib.guests.qemuguest import counter_image
from tests.lib.proxmox import pveplugin
from tests.lib.web.browser import BUILT, CHROMIUM
from tests.lib.web.webscene import WEB_ARGS

PATIENCE_S = 900
CROWD_VMID = 10000  # and above: the volumes that only make the site large
LEFTOVERS = ("one/images/*", "two/images/*", "two/template/iso/*", "two/dump/*", "saved/dump/*", "old/*", "*.tar.gz", "exported", "../writes-*")
STORAGES = {"one": "images", "two": "images,iso,backup", "saved": "backup"}

# With --root, storaged sees only the processes that name its root. Each libvirtd has its node's host name.
EMULATOR = '#!/bin/sh\nSTORAGED_ROOT={tmp}/$(uname -n) exec qemu-system-x86_64 "$@"\n'
DOMAIN = """<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
<name>{name}</name><uuid>{uuid}</uuid><memory unit='MiB'>16</memory>
<os><type arch='x86_64' machine='pc'>hvm</type></os><features><acpi/></features>
<devices><emulator>{tmp}/qemu-system-x86_64</emulator>{disks}<controller type='usb' model='none'/><memballoon model='none'/></devices>
{more}</domain>"""
DISK = "<disk type='file'><driver name='qemu' type='{format}' cache='none'/><source file='{file}'/><target dev='{target}'/></disk>"
# QEMU logs the time at which it completes each request of the guest.
TRACE = """<qemu:commandline><qemu:arg value='-D'/><qemu:arg value='{tmp}/writes-%d'/>
<qemu:arg value='-trace'/><qemu:arg value='virtio_blk_req_complete'/></qemu:commandline>"""
BACKUP_DISK = "<disk name='{target}' type='file'><driver type='qcow2'/><target file='{file}'/></disk>"


class Input(NamedTuple):
    storages: int  # besides those of the stories
    volumes: int  # on the storage `one`
    guests: int  # stopped ones, each with one of those volumes
    users: int
    gib: int  # the size of the volume in its story
    mib: int  # the data in that volume, in the guest's disks together, and in the ISO image
    snapshots: int  # of that volume
    disks: int  # of the guest
    backups: int  # that are pruned
    drained: int  # volumes of 1 MiB


@unittest.skipUnless(clusterfs_is_possible() and has_libvirt(), "needs root, Corosync and libvirtd")
class Cluster(Site, ClusterfsTest):  # type: ignore[misc]
    n_nodes = 2
    input: Input
    turns = 1

    def setUp(self) -> None:
        super().setUp()
        self.tops = {False: Path(self.tmp, "ours"), True: Path(self.tmp, "plain")}
        self.targets = [f"vd{letter}" for letter in string.ascii_lowercase[:self.input.disks + 1]]
        self.make_files()
        self.allow_root_login()
        self.n1, self.n2 = self.start_all(*WEB_ARGS)
        self.start_libvirt()
        self.add_storages()
        if CHROMIUM and os.path.exists(BUILT) and "page" in os.environ.get("WAYS", "page"):
            self.browser = Browser("https://127.0.0.1:8006", "root@pam", PASSWORD, self.n1.in_network())
            self.addCleanup(self.browser.close)
        gib = self.input.gib
        self.names = {"gib": gib, "kib": gib << 20, "larger_gib": gib + 1, "larger_bytes": (gib + 1) * GiB, "top": self.tops[False],
                      "iso": self.data, "cluster": self.n1.pve, "targets": " ".join(self.targets), "added": self.targets[-1],
                      "other_ip": self.n2.ip, "other_uri": self.libvirtds[True][1].uri}

    # --- building the site
    def make_files(self) -> None:
        self.data = Path(self.tmp, "data.iso")
        self.data.write_bytes(random.randbytes(MiB) * self.input.mib)
        Path(self.tmp, "qemu-system-x86_64").write_text(EMULATOR.format(tmp=self.tmp), "ascii")
        Path(self.tmp, "qemu-system-x86_64").chmod(0o755)
        for top in self.tops.values():
            for folder in "two/images", "two/template/iso", "saved/dump", "old", *(f"spare/s{i}" for i in range(self.input.storages)):
                (top / folder).mkdir(parents=True)
            for vmid in range(CROWD_VMID, CROWD_VMID + self.input.volumes):
                self.add_raw(top / "one", vmid, b"")

    @staticmethod
    def add_raw(storage: Path, vmid: int, data: bytes) -> None:
        (storage / f"images/{vmid}").mkdir(parents=True)
        with (storage / f"images/{vmid}/vm-{vmid}-disk-0.raw").open("wb") as image:
            image.write(data)
            image.truncate(MiB)

    def allow_root_login(self) -> None:
        """Only root may clone and restore guests. These mounts are private to the benchmark."""
        shutil.copytree("/etc/pam.d", self.tmp + "/pam.d")
        shutil.copy(REPO + "/dist/storaged.pam", self.tmp + "/pam.d/storaged")
        Path(self.tmp, "shadow").write_text(f"root:{HASH}:1::::::\n", "ascii")
        for name in "pam.d", "shadow":
            run("mount", "--bind", f"{self.tmp}/{name}", f"/etc/{name}")
            self.addCleanup(run, "umount", "-l", f"/etc/{name}")

    def describe_guest(self, name: str, files: list[Path], more: str = "") -> str:
        disks = "".join(DISK.format(format=file.suffix[1:], file=file, target=target) for file, target in zip(files, self.targets))
        return DOMAIN.format(name=name, uuid=uuid.uuid4(), tmp=self.tmp, disks=disks, more=more)

    def start_libvirt(self) -> None:
        self.libvirtds: dict[bool, list[Libvirtd]] = {False: [], True: []}
        for number, (is_plain, node) in enumerate(((False, self.n1), (False, self.n2), (True, self.n1), (True, self.n2)), 1):
            root = Path(self.tmp, f"n{number}")
            for folder in "run/storaged", "etc/libvirt/qemu", "libvirt/lib/libvirt/images":
                (root / folder).mkdir(parents=True, exist_ok=True)
            libvirtd = Libvirtd(str(root), number, wrapper=node.in_network())
            if is_plain:
                (root / "etc/libvirt/hooks/qemu.d/storaged").unlink()
            for vmid in range(CROWD_VMID, CROWD_VMID + self.input.guests) if node is self.n1 else ():
                image = self.tops[is_plain] / f"one/images/{vmid}/vm-{vmid}-disk-0.raw"
                (root / f"etc/libvirt/qemu/guest{vmid}.xml").write_text(self.describe_guest(f"guest{vmid}", [image]), "ascii")
            self.libvirtds[is_plain].append(libvirtd)
            self.addCleanup(libvirtd.end)
            libvirtd.start()
            libvirtd.virsh("domcapabilities", "--virttype", "qemu", "--emulatorbin", f"{self.tmp}/qemu-system-x86_64")  # the first use probes QEMU

    def add_storages(self) -> None:
        top = self.tops[False]
        sections = [f"dir: {name}\n\tpath {top}/{name}\n\tcontent {content}\n\tshared 1\n\n" for name, content in STORAGES.items()]
        sections += [f"dir: s{i}\n\tpath {top}/spare/s{i}\n\tcontent iso\n\tshared 1\n\n" for i in range(self.input.storages)]
        Path(self.n1.pve, "storage.cfg").write_text("".join(sections), "ascii")
        users = (f"user:u{i}@pve:1:0::::::\nacl:1:/vms/{CROWD_VMID + i}:u{i}@pve:PVEVMUser:\n" for i in range(self.input.users))
        Path(self.n1.pve, "user.cfg").write_text("".join(users), "ascii")
        pveplugin.manage(self.n1.pve, *STORAGES, *(f"s{i}" for i in range(self.input.storages)))
        for node, other in (self.n1, self.n2), (self.n2, self.n1):
            wait_until(lambda a=node, b=other: a.d.request("GET", f"/nodes/{b.name}/storage/saved/content").status == 200, "the nodes are ready", 120)
        records = Path(self.n1.pve, "priv/storaged/domains")
        wait_until(lambda: len(list(records.glob("*"))) >= self.input.guests, "the guests are published", PATIENCE_S, 1)

    # --- the ways to carry a feature out
    def time_argv(self, argv: list[str], is_plain: bool = False) -> float:
        env = {**self.n1.d.env, "LIBVIRT_DEFAULT_URI": self.libvirtds[is_plain][0].uri}
        begun = time.perf_counter()
        result = subprocess.run(argv, env=env, cwd=self.tops[is_plain], stdin=subprocess.DEVNULL, capture_output=True, check=False)
        seconds = time.perf_counter() - begun
        is_finding = result.returncode == 1 and argv[1] == "doctor" and not result.stderr
        assert result.returncode == 0 or is_finding, f"{shlex.join(argv)}: {result.stdout[-1000:]!r} {result.stderr[-1000:]!r}"
        return seconds

    def time_plain(self, script: str) -> float:
        return self.time_argv(["sh", "-ec", script], is_plain=True)

    def time_command(self, arguments: str) -> float:
        return self.time_argv([os.path.join(BUILD, "storagectl"), *arguments.split()])

    def call(self, request: str) -> None:
        """Sends the request, and waits for the task that it may start."""
        reply = self.n1.d.request(*split_request(request), timeout=PATIENCE_S)
        assert reply.status == 200, reply
        if reply.json and isinstance(reply.data, str) and reply.data.startswith("UPID:"):
            status = self.n1.d.wait_task(reply.data, PATIENCE_S)
            assert re.match("OK|WARNINGS", status["exitstatus"]), status

    def time_api(self, request: str) -> float:
        if request.startswith("UPLOAD "):
            _, path, file = request.split()
            return self.time_argv(["curl", "-sSf", "--unix-socket", self.n1.d.socket, "-F", "content=iso", "-F", "sync=1",
                                   "-F", f"filename=@{file}", f"http://localhost/api2/json{path}"])
        return float(timed(lambda: self.call(request))[0])

    def time_plugin(self, call: str) -> float:
        """Leaves out the start of Perl, because Proxmox VE's daemons have loaded the plugin already."""
        outcome = pveplugin.calls(self.n1.root, json.loads(call))[0]
        assert not outcome.error, outcome
        return float(outcome.seconds)

    def list_writes(self) -> list[float]:
        logs = "".join(path.read_text("ascii") for path in Path(self.tmp).glob("writes-*"))
        return sorted(map(float, re.findall(r"@([\d.]+):virtio_blk_req_complete", logs)))

    def wait_for_write(self) -> None:
        now = time.time()
        wait_until(lambda: max(self.list_writes(), default=0) > now, "the guest writes", 120, 0.05)

    # --- what the features need
    def fill_volume(self, is_plain: bool) -> None:
        image = self.tops[is_plain] / "one/images" / feature_table.DISK
        model = Path(self.tmp, "model.qcow2")
        if not model.exists():
            run("cp", image, model)
            for i in range(self.input.snapshots):
                piece = self.input.mib // self.input.snapshots
                run("qemu-io", "-t", "unsafe", "-c", f"write -s {self.data} {i * self.input.gib // self.input.snapshots}G {piece}M", model)
                run("qemu-img", "snapshot", "-c", f"older{i}", model, timeout=PATIENCE_S)
        run("cp", model, image)
        run("sync", image)

    def drop_snapshots(self, is_plain: bool) -> None:
        """A template can't have any."""
        run("qemu-img", "create", "-f", "qcow2", self.tops[is_plain] / "one/images/902/vm-902-disk-0.qcow2", f"{self.input.gib}G")

    def define_guest(self, is_plain: bool) -> None:
        """The guest boots from its first disk. Its counter overwrites the first 64 sectors, so it can't be started twice."""
        top = self.tops[is_plain]
        (top / "one/images/800").mkdir()
        files = [top / f"one/images/800/vm-800-disk-{i}.qcow2" for i in range(self.input.disks)]
        for file in files:
            run("qemu-img", "create", "-f", "qcow2", file, "1G")
            run("qemu-io", "-c", f"write -s {self.data} 1M {self.input.mib // len(files)}M", "-c", f"write -s {counter_image(self.tmp)} 0 512", file)
        for name in "shop", "again":
            (top / f"{name}.xml").write_text(self.describe_guest(name, files), "ascii")
        (top / "web.xml").write_text(self.describe_guest("web", files, TRACE.format(tmp=self.tmp)), "ascii")
        self.libvirtds[is_plain][0].virsh("define", top / "web.xml")

    def describe_backup(self, is_plain: bool) -> None:
        top = self.tops[is_plain]
        disks = "".join(BACKUP_DISK.format(target=target, file=top / f"saved/dump/web-{target}") for target in self.targets)
        (top / "backup.xml").write_text(f"<domainbackup><disks>{disks}</disks></domainbackup>", "ascii")

    def migrate_back(self, is_plain: bool) -> None:
        if is_plain:
            home, other = self.libvirtds[True]
            other.virsh("migrate", "--live", "--p2p", "--unsafe", "--persistent", "--undefinesource",
                        "--migrateuri", f"tcp://{self.n1.ip}", "web", home.uri)
        else:
            self.n2.d.pvesm("guest", "migrate", "web", "n1", "--online", timeout=PATIENCE_S)

    def add_snapshot(self, is_plain: bool) -> None:
        self.time_plain("virsh snapshot-create-as web old") if is_plain else self.time_command("guest snapshot add web old")

    def remove_snapshot(self, is_plain: bool) -> None:
        self.time_plain("virsh snapshot-delete web old") if is_plain else self.time_command("guest snapshot remove web old")

    def find_backup(self, is_plain: bool) -> None:
        if not is_plain:
            self.names["backup"] = self.n1.d.volids("saved")[0]

    def add_backups(self, is_plain: bool) -> None:
        (self.tops[is_plain] / "old/dump").mkdir(exist_ok=True)
        for hour in range(self.input.backups):
            name = time.strftime("vzdump-qemu-700-%Y_%m_%d-%H_%M_%S.vma.zst", time.gmtime(1700000000 + 3600 * hour))
            (self.tops[is_plain] / "old/dump" / name).write_bytes(b"backup")

    def add_drained(self, is_plain: bool) -> None:
        for vmid in range(1000, 1000 + self.input.drained):
            self.add_raw(self.tops[is_plain] / "old", vmid, random.randbytes(MiB))

    def clean(self, is_plain: bool) -> None:
        top = self.tops[is_plain]
        for name in {"web", "shop", "again"} & set(self.libvirtds[is_plain][0].virsh("list", "--all", "--name").out.split()):
            self.libvirtds[is_plain][0].virsh("undefine", name, "--checkpoints-metadata")
        if not is_plain:
            self.n1.d.pvesm("group", "remove", "night", check=False)
            for storage in STORAGES:
                volumes = [row for row in self.n1.d.content(storage) if int(row.get("vmid", 0)) < 1000]
                for row in sorted(volumes, key=lambda row: row.get("parent") is None):  # a clone goes before its template
                    self.n1.d.pvesm("free", row["volid"])
        for pattern in LEFTOVERS:
            for path in top.glob(pattern):
                if not path.name.isdigit() or int(path.name) < CROWD_VMID:
                    make_mutable(path)
                    shutil.rmtree(path) if path.is_dir() else path.unlink()

    def test_features(self) -> None:
        """STORIES="VOLUME" in the environment limits the stories."""
        for name in os.environ.get("STORIES", "VOLUME LIBVIRT_GUEST ADMINISTRATION").split():
            self.measure(getattr(feature_table, name), int(os.environ.get("TURNS", self.turns)))


class Small(Cluster):
    size = "small"
    input = Input(storages=1, volumes=3, guests=1, users=3, gib=1, mib=8, snapshots=1, disks=1, backups=5, drained=2)
    turns = 3


class Large(Cluster):
    size = "large"
    input = Input(storages=40, volumes=3000, guests=100, users=3000, gib=50, mib=120, snapshots=10, disks=12, backups=500, drained=10)


del Cluster  # only its subclasses have an input

if __name__ == "__main__":
    main(namespace=True)
