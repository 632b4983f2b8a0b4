# SPDX-License-Identifier: GPL-2.0-or-later
"""The table of a node's deaths: each long operation of an HA guest, each of its phases, and each way to lose a node in it.

A cell is a history that holds the operation in the phase (phases.py), loses the node, and ends with a step that checks the result.
"""
import dataclasses

from tests.random.history import History

COPYING = ""  # a phase without a fault point: the copy is held half-way by its bandwidth limit
LOSSES = ("power-cut", "split")


@dataclasses.dataclass(frozen=True)
class Row:
    operation: str
    world: str
    before: str  # the steps that prepare it
    step: str
    phases: tuple[str, ...]
    end: str = "survive"  # or `heed-alarm`, where a stated limit applies

    def cells(self):
        victims = ("", " there") if self.operation == "migration" else ("",)
        for phase in self.phases:
            held = f"hold {self.step} at={phase}" if phase else f"hold {self.step}"
            for victim in victims:
                for loss in LOSSES:
                    yield History.parse(f"{self.world}: {self.before}; {held}; {loss}{victim}; {self.end}")


def phases(text):
    return tuple(text.split())


SNAPSHOTS_INSIDE = "move b to=one"  # both disks are qcow2 files that keep their snapshots inside
WRITES_AFTER_A_SNAPSHOT = "snapshot; snapshot b; start"

ON_DIRECTORIES = (
    Row("migration", "libvirt raw ha", "", "migrate", phases(
        "migration.sending.after migration.waiting.after migration.handing.before migration.handing.after migration.resuming.after "
        "migration.committing.before migration.taken.before guest.libvirt.migrated")),
    Row("move", "libvirt raw ha", "", "move", (COPYING, *phases(
        "move.recorded move.activated move.intended guest.libvirt.done.suspend guest.libvirt.done.pivot guest.libvirt.sent.switch "
        "guest.libvirt.done.resume move.settled move.released"))),
    Row("drain", "libvirt raw ha", "", "drain", phases("drain.recorded move.started guest.libvirt.done.pivot drain.moved drain.disabled")),
    Row("snapshot", "libvirt qcow2 ha", SNAPSHOTS_INSIDE, "guest-snapshot", phases("snap.paused snap.disk@2 guest.libvirt.done.stack-inside@2")),
    Row("merge", "libvirt qcow2 ha", SNAPSHOTS_INSIDE + "; guest-snapshot", "guest-merge", phases(
        "guest.libvirt.done.stack-inside guest.libvirt.done.stack-inside@2")),
    # The node of a stopped guest has no armed watchdog, and a directory can't fence.
    Row("rollback", "libvirt chain ha", "stop; guest-snapshot; start; stop", "guest-rollback", phases(
        "dir.rollback.created dir.rollback.done dir.rollback.done@2"), end="heed-alarm"),
    Row("extension", "libvirt raw ha", "", "resize b", phases("guest.libvirt.before.stack-resize guest.libvirt.done.stack-resize")),
    Row("export", "libvirt raw ha", "", "guest-export", phases(
        "guest.libvirt.done.export-prepare export.guest.begun guest.libvirt.before.export-end guest.libvirt.before.export-commit")),
    Row("removal", "libvirt chain ha", "", "free-unused", phases("dir.free.before dir.free.unlinked")),
    Row("hot plug", "libvirt qcow2 ha", "", "disk-add", phases("guest-disk.activated")),
    Row("hot unplug", "libvirt qcow2 ha", "", "disk-free b", phases("guest-disk.unplugged lease.before-remove")),

    Row("migration", "pve raw pve-ha", "start", "qm-migrate", phases(
        "qm.locked qm.activated qm.waiting qm.sending qm.sent qm.handed-over qm.resumed qm.source-ended")),
    Row("move", "pve raw pve-ha", "start", "move", (COPYING, *phases(
        "guest.pve.started move.intended guest.pve.done.suspend move.pending move.committed guest.pve.ended move.settled"))),
    Row("drain", "pve raw pve-ha", "start", "drain", phases("drain.recorded move.pending drain.moved drain.disabled")),
    Row("snapshot", "pve chain pve-ha", "start", "qm-snapshot", phases(
        "dir.snapshot.created dir.snapshot.linked qm.created-a qm.switched-a qm.continued")),
    Row("merge", "pve chain pve-ha", WRITES_AFTER_A_SNAPSHOT, "qm-merge", phases(
        "qm.ready-a qm.switched-a dir.chain.before qm.dropped-a qm.switched-b")),
    Row("rollback", "pve chain pve-ha", WRITES_AFTER_A_SNAPSHOT + "; stop", "qm-rollback", phases(
        "dir.rollback.created qm.rolled-back-a dir.rollback.created@2 qm.rolled-back-b")),
    Row("export", "pve raw pve-ha", "", "export", (COPYING,)),
    Row("removal", "pve chain pve-ha", "start", "free-unused", phases("dir.free.before dir.free.unlinked")),
)

# What only a thin disk on shared LVM has: it grows, and storaged itself changes its layers under a running guest.
ON_LVM = (
    Row("snapshot", "libvirt chain ha", "", "guest-snapshot", phases("snap.named snap.switched")),
    Row("merge", "libvirt chain ha", "guest-snapshot", "guest-merge", phases("merge.pending merge.bypassed lvm.replace.decided")),
    Row("extension", "libvirt chain ha", "", "grow", phases("lvm.thin.locked lvm.thin.extended")),
    Row("merge", "pve chain pve-ha", WRITES_AFTER_A_SNAPSHOT, "qm-merge", phases("qm.switched-a lvm.chain.removed")),
    Row("extension", "pve chain pve-ha", "start", "grow", phases("lvm.thin.locked lvm.thin.extended")),
)


def cells(is_lab):
    return [cell for row in (ON_LVM if is_lab else ON_DIRECTORIES) for cell in row.cells()]
