# SPDX-License-Identifier: GPL-2.0-or-later
"""A site with its storages and one guest, the model of that guest's disks, and the transcript of all commands."""
import collections
import contextlib
import itertools
import os
import re
from pathlib import Path

from tests.lib.base.harness import wait_until
from tests.random import model
from tests.random.backups import TOOLS
from tests.random.history import LAYOUTS
from tests.random.model import Violation
from tests.random.owners import GUESTS, Refused, format_of
from tests.random.witness import Witness


class Cluster:
    """Runs commands on the nodes of a site."""

    def __init__(self, site, history, tell):
        self.site, self.history, self.tell = site, history, tell
        self.patience = site.timeouts.patience * site.slowness

    def sh(self, n, script, shown=None):
        """The output of what an administrator or a manager does. Raises Refused if it fails."""
        self.tell(f"n{n}$ {shown or script}")
        status, text = self.site.sh(n, script, 2 * self.patience)
        if status is None:
            raise Violation("no-hang", f"`{shown or script}` on n{n} has not ended")
        if "Sanitizer" in text:
            raise Violation("no-crash", text)
        if status:
            reason = " ".join(text.splitlines()[-2:])
            self.tell(f"    exit {status}: {reason}")
            raise Refused(reason)
        return text

    def peek(self, n, script):
        """The output of a script that is not part of the history; None if it fails."""
        status, text = self.site.sh(n, script, self.patience)
        return text if status == 0 else None

    def wait_for(self, n, script, check, what):
        try:
            wait_until(lambda: self.peek(n, script) is not None, what, self.patience, 0.1)
        except AssertionError as e:
            raise Violation(check, str(e)) from None

    def wait_quorum(self, n):
        self.wait_for(n, f"mkdir -p /etc/pve/probe{n} && rmdir /etc/pve/probe{n}", "quorum", f"n{n} can write to /etc/pve")


class World(Cluster):
    def __init__(self, site, history, tell):
        super().__init__(site, history, tell)
        self.disks = {}  # letter -> model.Disk
        self.undecided = {}  # the same for a disk that is being added or removed; see guest_disks.py
        self.removed = set()  # the letters of disks that the guest must not have
        self.has_sparse_disk = False  # a disk was added empty, so it still grows
        self.leads = {}  # letter -> the size of the thin disk when storaged had last recorded a lead for it
        self.witness = Witness(collections.ChainMap(self.disks, self.undecided))
        self.guest = self.new_guest(100, "web")
        self.namesake = None  # another guest of that name
        self.ids, self.aliases = {}, {}  # storage -> its id; and its second id
        self.numbers = itertools.count(1)
        self.overlays = {}  # letter -> the volume below the overlay of a backup script
        self.are_overlays_unsaved = False  # they were made while the root disk was full
        self.has_unseen_switch = False  # libvirt has switched a disk's image while storaged was down
        self.has_backup = False
        self.tool, self.n_rollbacks = TOOLS[history.owner](self), 0
        self.held = self.held_on = None  # the step that is held half-way, and its node
        self.ailments = {}  # sick node -> name of a fault -> the function that ends it
        self.had_two_faults = False  # on one node at one time; from then on, the guest may wait with an alarm
        self.had_two_sick = False  # from then on, only safety is promised
        self.n_faults, self.were_sick = 0, set()
        self.inflated = set()  # volumes that need not stay thin
        self.has_unfinished_drain = False  # the storage may be disabled
        self.has_unfinished_work = False  # a move was interrupted, and may change the guest's configuration later
        self.postponed = []

    def new_guest(self, vmid, name, owner=None):
        return GUESTS[owner or self.history.owner](self, vmid, name)

    def populate(self):
        for n in self.site.nodes:
            self.wait_quorum(n)
        self.wait_linked()
        self.site.must(1, "mkdir -p /etc/pve/priv/storaged/managed " + " ".join(f"/etc/pve/nodes/n{n}/qemu-server" for n in self.site.nodes))
        self.guest.define(1, {letter: self.make_disk(1, letter, *kind) for letter, kind in zip("ab", LAYOUTS[self.history.layout])})
        if "ha" in self.history.options:
            self.sh(1, "ha-manager add vm:web")
            self.guest.has_ha = self.guest.should_run = True
        if "namesake" in self.history.options:
            self.namesake = self.new_guest(400, "namesake")
            self.namesake.domain = self.guest.name
            self.namesake.define(3, {})
            self.namesake.start()

    # --- commands

    def eventually(self, function, *args):
        """For a script's cleanup. If a fault or another operation is in its way, it is repeated when they have ended."""
        try:
            function(*args)
        except Refused:
            if self.sick or self.held:
                self.postponed.append((function, *args))

    @contextlib.contextmanager
    def holding(self, n, path):
        """The file lock of that path."""
        holder = self.sh(n, f"exec 9>> {path} && flock 9 && {{ setsid sleep infinity > /dev/null 2>&1 & echo $!; }}", shown=f"flock {path} ...")
        try:
            yield
        finally:
            self.peek(n, f"[ /proc/{holder}/fd/9 -ef {path} ] && kill {holder}")  # the node may have rebooted

    def put(self, name, text):
        """Returns the file's path on the nodes."""
        Path(self.site.host_scratch, name).write_text(text)
        return f"{self.site.scratch}/{name}"

    # --- nodes

    @property
    def sick(self):
        """The node that fell sick first, or None."""
        return next(iter(self.ailments), None)

    @property
    def cures(self):
        """The names of the faults that have not ended, on any node."""
        return [name for cures in list(self.ailments.values()) for name in list(cures)]

    @property
    def has_two_sick(self):
        return len(self.ailments) > 1

    def node_of(self, step):
        return following(self.site.nodes, self.guest.home) if step.there else self.guest.home

    def next_host(self, n):
        return following(self.site.hosts, n)

    def third_host(self):
        """Neither the guest's node nor its next, unless there are only two."""
        second = self.next_host(self.guest.home)
        return self.next_host(second) if len(self.site.hosts) > 2 else second

    def healthy(self):
        """A node that can take the guest."""
        taken = self.namesake and self.namesake.home
        return max(n for n in self.site.hosts if n not in (*self.ailments, taken))

    def faults_mark(self):
        return None if self.sick else self.n_faults

    def was_disturbed(self, mark):
        """Whether a node was sick since faults_mark(). A command that has failed may then have been carried out."""
        return mark != self.n_faults

    def wait_linked(self):
        """Until then, most commands would be refused, and test nothing."""
        for n in self.site.nodes:
            calls = " && ".join(f"pvesm task list --node n{m}" for m in self.site.nodes if m != n)
            self.wait_for(n, calls, "quorum", f"n{n} reaches the other nodes")

    # --- storages and volumes

    def add_storage(self, storage, storage_id, is_alias=False):
        n = self.healthy()
        self.sh(n, "pvesm add " + self.site.definition(storage, storage_id, is_alias))
        if self.history.owner == "pve":
            self.sh(n, f": > /etc/pve/priv/storaged/managed/{storage_id}")  # `manage` would look for the real Proxmox VE
        return storage_id

    def id_of(self, storage, is_alias=False):
        """A storage is added when it is first needed."""
        ids = self.aliases if is_alias else self.ids
        if storage not in ids:
            ids[storage] = self.add_storage(storage, f"{storage}-alias" if is_alias else storage, is_alias)
        return ids[storage]

    def volume_of(self, step):
        """The id by which a step names its disk."""
        volume = self.overlays.get(step.disk) or self.guest.volumes[step.disk]
        return f"{self.id_of(storage_of(volume), step.alias)}:{volume.partition(':')[2]}"

    def forget_moved_overlays(self):
        """`guest-move` copies an overlay and its base into one new volume. The base keeps its snapshots, but is no longer the guest's disk."""
        for letter, base in list(self.overlays.items()):
            volume = self.guest.volumes.get(letter, base)
            if self.path_of(volume) != self.path_of(base) and ".nightly" not in volume:
                del self.overlays[letter]
                if disk := self.disks.get(letter):
                    disk.snapshots.clear()

    def has_local_disk(self):
        return "own" in map(storage_of, self.guest.volumes.values())

    def path_of(self, volume):
        return self.site.path_of(storage_of(volume), volume.partition(":")[2])

    def volume_at(self, path):
        storage, name = self.site.volume_at(path)
        return f"{self.ids[storage]}:{name}"

    def new_name(self, storage, vmid, fmt):
        return f"{self.id_of(storage)}:{self.site.name_of(vmid, f'vm-{vmid}-disk-{next(self.numbers)}.{fmt}')}"

    @property
    def disk_size(self):
        return model.SLOTS * model.SECTOR * self.site.spacing

    def alloc(self, n, storage, vmid, fmt):
        volume = self.new_name(storage, vmid, fmt)
        self.sh(n, f"pvesm alloc {self.ids[storage]} {vmid} {re.split('[:/]', volume)[-1]} {self.disk_size >> 20}M")
        return volume

    def make_disk(self, n, letter, storage, kind):
        """A volume with data. A `clone` is linked to a template; a `backed` image was put on another volume with qemu-img."""
        volume = self.alloc(n, storage, 900 if kind in ("clone", "backed") else 100, "raw" if kind == "raw" else "qcow2")
        disk = self.fill(n, volume)
        if kind == "clone":
            self.sh(n, f"pvesm template {volume}")
            volume = re.search(r"[\w-]+:\S*vm-100-[\w.-]+", self.sh(n, f"pvesm clone {volume.replace('vm-900', 'base-900')} 100"))[0]
        elif kind == "backed":
            base, volume = volume, self.alloc(n, storage, 100, "qcow2")
            self.sh(n, f"qemu-img create -f qcow2 -F qcow2 -b {self.path_of(base)} {self.path_of(volume)}")
        self.disks[letter] = disk
        self.removed.discard(letter)
        return volume

    def fill(self, n, volume):
        run, path = model.Run((1 << 24) + next(self.numbers), self.site.first_rounds, self.site.first_rounds), self.path_of(volume)
        with open(f"{self.site.host_scratch}/data", "wb") as f:
            f.truncate(self.disk_size)
            for number in range(1, run.least + 1):
                for slot in model.slots_of(run.incarnation, number):
                    os.pwrite(f.fileno(), model.sector_of((run.incarnation, number)), slot * model.SECTOR * self.site.spacing)
        self.sh(n, f"pvesm activate {volume} && qemu-img convert -n --target-is-zero -t none -O {format_of(path)} {self.site.scratch}/data {path}"
                   f" && pvesm deactivate {volume}")
        return model.Disk(run)


def following(nodes, n):
    return min((other for other in nodes if other > n), default=min(nodes))


def storage_of(volume):
    """All ids of a storage begin with its name."""
    return re.match("[a-z]+", volume)[0]
