# SPDX-License-Identifier: GPL-2.0-or-later
"""Verbs that change the site itself: nodes join and leave, a volume group gains a LUN, and a spare LUN is tested.

They are in the table of operations.py.
"""
from tests.random.model import Violation
from tests.random.operations import all_healthy, has_disk, quiet, verb
from tests.random.owners import Refused
from tests.random.world import storage_of


def has_spare_machine(w, step):
    return "growing" in w.history.options and len(w.site.nodes) < len(w.site.machines)


def has_spare_member(w, step):
    return len(w.site.nodes) > 3


def must_succeed(w, n, command, shown=None):
    try:
        w.sh(n, command, shown)
    except Refused as e:
        raise Violation("site-changes", f"`{shown or command}` fails on a healthy cluster: {e}") from None


@verb(all_healthy, has_spare_machine, weight=0, routes=("POST /cluster/config/join",))
def join(w, step, hold):
    """A newly installed machine joins, as cluster.md describes it."""
    n = min(set(w.site.machines) - set(w.site.nodes))
    token = w.sh(w.guest.home, "pvecm token 2> /dev/null")
    w.site.boot_new(n)
    must_succeed(w, n, f"pvecm add --token {token} --link0 10.77.1.{n}", shown="pvecm add --token ...")
    w.site.nodes = sorted([*w.site.nodes, n])
    w.wait_quorum(n)
    w.wait_linked()
    w.site.must(n, f"mkdir -p /etc/pve/nodes/n{n}/qemu-server")


@verb(quiet, has_spare_member, weight=0, routes=("DELETE /cluster/config/nodes/{member}",))
def leave(w, step, hold):
    """The node after the guest's is shut down and removed. The cluster then renews its keys under the running guest."""
    n = w.next_host(w.guest.home)
    w.tell(f"# n{n} shuts down")
    w.site.shut_down(n)
    w.site.nodes = [other for other in w.site.nodes if other != n]
    w.wait_quorum(w.guest.home)
    must_succeed(w, w.guest.home, f"pvecm delnode n{n}")
    w.wait_linked()


def has_one_lun(w, step):
    return w.site.is_lab and len(w.site.luns[storage_of(w.guest.volumes[step.disk])]) == 1


@verb(all_healthy, has_disk, has_one_lun, words="disk there", weight=0, routes=("POST /{vgname}/extend",))
def add_lun(w, step, hold):
    """The disk's volume group gains a LUN. A large volume then fills the first LUN, so that the disk soon grows onto the new one."""
    n, storage = w.node_of(step), storage_of(w.guest.volumes[step.disk])
    must_succeed(w, n, f"pvesm lun scan && pvesm vg extend {w.site.add_lun(storage)} --vgname {storage}")
    w.sh(n, f"pvesm alloc {w.ids[storage]} 700 vm-700-disk-0 {w.site.free_mib_of_first_lun(storage)}M --format raw")


@verb(quiet, lambda w, step: w.site.is_lab, words="there", weight=0, routes=("POST /cluster/lun-tests", "DELETE /cluster/lun-tests/{wwid}"))
def lun_test(w, step, hold):
    """Each node is fenced in turn on a spare LUN of the guest's array. The guest must not notice that."""
    n = w.node_of(step)
    with w.site.spare_lun() as wwid:
        must_succeed(w, n, f"pvesm lun scan && pvesm lun test {wwid} --confirm {wwid}")
        must_succeed(w, n, f"pvesm lun-test remove {wwid}")
        w.eventually(w.sh, n, f"pvesm lun remove {wwid} --force")
    w.sh(n, f"pvesm lun remove {wwid} --force")
