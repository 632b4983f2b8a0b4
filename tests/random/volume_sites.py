# SPDX-License-Identifier: GPL-2.0-or-later
"""The sites of `run --model`: two nodes, and the storage `one` of each kind."""
import dataclasses
import secrets

from tests.lab.labkit import ceph, san
from tests.lab.labkit.state import Lab
from tests.lib.base.harness import MiB, run
from tests.lib.lab.labcase import LAB
from tests.random.labsite import LOCKING, LabSite
from tests.random.namespaces import Namespaces

CHAIN = " --snapshot-as-volume-chain 1"


@dataclasses.dataclass(frozen=True)
class Kind:
    definition: str
    format: str = "qcow2"
    stream: str = "qcow2+size"
    size: int = 8 * MiB
    lab: str = ""  # its options, if the kind needs a kernel
    prepare: str = "true"
    is_shared: bool = True


DIR, NFS = "dir one --path {top}/one --content images --shared 1", "nfs one --server 10.77.1.253 --export /squashed --content images"
WITH_NFS = "--luns 0 --lock none --cluster --nfs"
KINDS = {
    "dir": Kind(DIR),
    "dir-chain": Kind(DIR + CHAIN, stream="raw+size"),
    "rbd": Kind("rbd one --pool one --monhost 10.77.1.250 --username guests --keyring {top}/guests.keyring", "raw", "rbd+size", 16 * MiB),
    "nfs": Kind(NFS, size=2 * MiB, lab=WITH_NFS),
    "nfs-chain": Kind(NFS + CHAIN, stream="raw+size", size=2 * MiB, lab=WITH_NFS),
    # Nothing extends a disk for qemu-io, so the step has room for all of it.
    "thin": Kind("lvm one --vgname one --shared 1 --thin 1 --thin-step 32", stream="raw+size", size=8 * MiB,
                 lab=f"--luns 1 --size 2048 --lock {LOCKING} --cluster",
                 prepare=f"pvesm vg add {san.wwid(1)} --vgname one --locking {LOCKING}"),
    "lvmthin": Kind("lvmthin one --vgname one --thinpool data --nodes n1", "raw", "raw+size", 8 * MiB, "--luns 1 --size 2048 --lock none --cluster",
                    f"vgcreate one {san.device(1)} && lvcreate --type thin-pool -L 1G -n data one", is_shared=False),
}


class OnDirectory(Namespaces):
    def stop(self, n):
        self.must(n, "p=$(cat /run/storaged.pid); kill $p; while [ -e /proc/$p/fd/0 ]; do sleep 0.05; done")


class OnCeph(OnDirectory):
    """Its cluster network is bridged to that of a Ceph cluster."""

    def up(self):
        self.lab = Lab("rm" + secrets.token_hex(3))  # all worlds have the same process id
        self.lab.own()
        ceph.up(self.lab, pools=["one"])
        run("ip", "-n", self.lab.netns, "addr", "del", "10.77.0.254/24", "dev", "br0")
        run("ip", "link", "add", "ceph", "up", "master", "br1", "type", "veth", "peer", "name", "nodes", "netns", self.lab.netns)
        run("ip", "-n", self.lab.netns, "link", "set", "nodes", "master", "br1", "up")
        run("cp", f"{self.lab.share}/ceph/guests.keyring", self.top)
        super().up()

    def down(self):
        super().down()
        run(LAB, "--name", self.lab.name, "down")


class InLab(LabSite):
    def __init__(self, top, build, history):
        super().__init__(top, build, history)
        self.lab_options = KINDS[history.layout].lab.split()

    def up(self):
        self.lab.own()
        self.command("up", "--nodes", "2", "--storaged", *self.lab_options)

    stop = OnDirectory.stop


def make_site(history, top, kit, build):
    kind = KINDS[history.layout]
    if kind.lab:
        return InLab(top, build, history)
    return (OnCeph if history.layout == "rbd" else OnDirectory)(history, top, kit, dict.fromkeys((1, 2, 3), build))
