# SPDX-License-Identifier: GPL-2.0-or-later
"""What goes wrong. Until the step `end`, all faults hit one node, or two in a `two-sick` world. They are verbs in the table of operations.py."""
import contextlib
import json
import re
import threading
from pathlib import Path

from tests.lib.base.harness import wait_until
from tests.random import checks
from tests.random.history import TWO_SICK
from tests.random.kit import HERE
from tests.random.model import Violation
from tests.random.operations import LIBVIRT, VERBS, all_healthy, on_files, quiet, stopped, unlocked, verb, with_ha, without_ha
from tests.random.owners import Refused
from tests.random.world import storage_of


def victim(w, step):
    """A fault that has no place, such as a fence, concerns the node that fell sick first."""
    n = w.node_of(step)
    may_be_second = TWO_SICK in w.history.options and "there" in VERBS[step.verb].words and (n in w.ailments or not w.has_two_sick)
    return n if may_be_second else w.sick or n


def faults_of_victim(w, step):
    return w.ailments.get(victim(w, step), {})


def has_quorum(w, step):
    """It is not promised while two nodes are sick."""
    return not w.has_two_sick


def is_on(w, step):
    return w.site.is_on(victim(w, step))


def is_off(w, step):
    return not is_on(w, step)


def can_run_guests(w, step):
    return w.node_of(step) in w.site.hosts


def is_new(w, step):
    return step.verb not in faults_of_victim(w, step)


def is_serving(w, step):
    return step.service in w.site.services_of(victim(w, step)) and step.service not in faults_of_victim(w, step)


def fault(*needs, words="there", weight=0.5, **more):
    return verb(*needs, words=words, weight=weight, is_fault=True, **more)


def sicken(w, step, name, cure):
    """Returns the node. `cure` is called with it."""
    n = victim(w, step)
    w.were_sick.add(n)
    w.n_faults += 1
    w.ailments.setdefault(n, {})[name] = lambda: cure(n)
    w.had_two_sick |= w.has_two_sick
    w.had_two_faults |= len(w.ailments[n]) > 1
    return n


def wait_for_the_others(w, step):
    if has_quorum(w, step):
        w.wait_quorum(w.healthy())


def end_service(w, n, service, signal):
    w.sh(n, f"p=$(cat /run/{service}.pid); kill -{signal} $p; while [ -e /proc/$p/fd/0 ]; do sleep 0.05; done", shown=f"killall -{signal} {service}")


def start_service(w, n, service, env=""):
    w.tell(f"n{n}$ {env} {service} &".replace("  ", " "))
    if w.peek(n, f"[ -e /proc/$(cat /run/{service}.pid)/fd/0 ]") is None:  # or a watchdog has reset the node
        w.site.start(n, service, env)


def restart_storaged(w, n, env=""):
    end_service(w, n, "storaged", "TERM")
    start_service(w, n, "storaged", env)


def arm_crash(w, step):
    """`crash=N` kills the process that passes the verb's fault points for the Nth time."""
    n = sicken(w, step, "storaged", lambda n: restart_storaged(w, n))
    restart_storaged(w, n, "STORAGED_FAULTS=" + VERBS[step.verb].crash_rules(int(step.crash)))
    w.peek(n, "timeout 10 sh -c 'until pvesm task list --node n$0; do sleep 0.1; done' " + str(w.healthy()))


@fault(all_healthy, is_serving, words="there service")
def restart(w, step, hold):
    """As the upgrade of a package does."""
    n = sicken(w, step, step.service, lambda n: start_service(w, n, step.service))
    end_service(w, n, step.service, "TERM")
    w.ailments[n].pop(step.service)()


@fault(is_on, is_serving, words="there service", weight=1.5)
def kill(w, step, hold):
    end_service(w, sicken(w, step, step.service, lambda n: start_service(w, n, step.service)), step.service, "KILL")


@fault(is_on, is_serving, words="there service")
def freeze(w, step, hold):
    pid = f"$(cat /run/{step.service}.pid)"
    w.sh(sicken(w, step, step.service, lambda n: w.sh(n, f"kill -CONT {pid}")), f"kill -STOP {pid}")


def can_split(w, step):
    return on_files(w, step) or bool({"ha", "pve-ha"} & set(w.history.options))


@fault(is_on, is_new, can_split)
def split(w, step, hold):
    def connect(n):
        w.site.connect(n, True)
        if w.site.is_lab:
            w.witness.forget_node(n)

    n = sicken(w, step, "split", connect)
    w.tell(f"# n{n} loses the cluster's network")
    w.site.connect(n, False)
    wait_for_the_others(w, step)


@fault(is_on, weight=1.5)
def power_cut(w, step, hold):
    def boot(n):
        w.tell(f"# n{n} boots")
        w.site.boot(n)
        w.guest.look()
        w.guest.should_run |= w.guest.has_autostart and w.guest.home == n

    n = sicken(w, step, "power-cut", boot)
    w.ailments[n] = {name: cure for name, cure in w.ailments[n].items() if name in ("power-cut", "split", "typo", "full-disk")}
    w.tell(f"# n{n} loses its power")
    if n in w.guest.nodes:
        w.guest.should_run &= w.guest.has_ha
        w.has_backup = False
    w.site.power_cut(n)
    w.witness.forget_node(n)
    wait_for_the_others(w, step)


@fault(is_on, is_new, on_files)
def dead_mount(w, step, hold):
    """A FUSE mount without a server covers the storage. Files that are open stay usable."""
    folder = f"{w.site.top}/{storage_of(min(w.guest.volumes.items())[1])}"
    n = sicken(w, step, "dead-mount", lambda n: w.peek(n, f"umount -c -l {folder} && kill $(cat /run/dead-mount.pid)"))
    w.sh(n, f"exec 3<> /dev/fuse && mount -i -c -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 dead {folder} && "
            "{ sleep infinity & echo $! > /run/dead-mount.pid; }", shown=f"# {folder} hangs")


@fault(quiet, on_files, can_run_guests, weight=0.3)
def stall(w, step, hold):
    """The storage answers late on one node. A start that begins meanwhile must wait for it."""
    @contextlib.contextmanager
    def stalled(storage):
        folder = f"{w.site.top}/{storage}"
        w.sh(n, f"{HERE}/stall {folder} & until [ -e /run/stalled ]; do kill -0 $! || exit; sleep 0.05; done", shown=f"# {folder} stalls")
        w.wait_for(n, f"! pvesm status --storage {w.ids[storage]} | grep -w active", "harness", "a late status")
        end = threading.Timer(w.site.timeouts.stall, w.peek, (n, "rmdir /run/stalled"))
        end.start()
        yield
        end.join()

    n = w.node_of(step)
    w.n_faults += 1
    checks.unrelated_guest_starts(w, n, "start-waits", "its storage stalls", stalled)


@fault(is_on, is_new, on_files)
def full_disk(w, step, hold):
    filler = f"{w.site.top}/n{victim(w, step)}/disk/filler"
    # The harness itself removes the file, because the node may be off by then, and older nodes don't see the disk of one that has joined.
    n = sicken(w, step, "full-disk", lambda n: Path(filler).unlink(missing_ok=True))
    w.sh(n, f"! cat /dev/zero > {filler}", shown="# its root disk is full")


@fault(all_healthy, on_files)
def wrong_clock(w, step, hold):
    n = sicken(w, step, "storaged", lambda n: restart_storaged(w, n))
    restart_storaged(w, n, f"CLOCK=:$KIT/clock.so CLOCK_WRONG_BY={w.put('clock', '7200')}")


@fault(with_ha, is_new, has_quorum, words="", owners=LIBVIRT)
def typo(w, step, hold):
    """In HA's list of resources."""
    def replace(old, new):
        w.wait_quorum(w.healthy())
        w.sh(w.healthy(), f"f=/etc/pve/ha/resources.cfg; sed 's/^{old}/{new}/' $f > $f.tmp && mv $f.tmp $f")
    sicken(w, step, "typo", lambda n: replace("vm ", "vm: "))
    replace("vm: ", "vm ")


# --- what administrators do about a dead node

def unfence_after_typo(w):
    """Ends the fences that HA has not made, and returns their nodes.

    With the typo, HA has no resource. So `fencing: auto` fences a node that is lost meanwhile, and only a command ends that fence.
    These are two independent faults, after which a guest may wait for the administrator.
    """
    record = json.loads(w.peek(w.healthy(), "cat /etc/pve/priv/storaged/fencing/state.json") or "{}")
    fenced = [name for name, fence in record.get("nodes", {}).items() if not fence.get("automatic")]
    for name in fenced:
        other = next(n for n in w.site.hosts if f"n{n}" not in fenced)
        w.tell(f"n{other}$ pvesm unfence {name}")
        w.wait_for(other, f"pvesm unfence {name}", "starts-again", f"pvesm unfence {name}")
    return fenced


@fault(is_off, is_new, without_ha, words="", weight=6,
       routes=("POST /fence/{member}", "DELETE /fence/{member}", "POST /fence-step", "POST /fence-return"))
def fence(w, step, hold):
    def autostart_reports():
        return len(re.findall("autostart(: |.* is fenced)|because it has autostart", w.site.logs("storaged")))

    def unfence(n):
        w.wait_linked()
        if w.guest.has_autostart and w.guest.home == n:  # an administrator comes later than the node's first try
            with contextlib.suppress(AssertionError):
                wait_until(lambda: autostart_reports() > before, "autostart", w.patience, 0.5)
        w.tell(f"n{w.healthy()}$ pvesm unfence n{n}")
        w.wait_for(w.healthy(), f"pvesm unfence n{n}", "starts-again", f"pvesm unfence n{n}")

    n, before = sicken(w, step, "fence", unfence), autostart_reports()
    with contextlib.suppress(Refused):  # a directory can't fence, but the node is barred all the same
        w.sh(w.healthy(), f"pvesm fence n{n}")


def is_stranded(w, step):
    """With two votes, the survivor has no majority for a takeover."""
    return w.guest.home == w.sick and not w.has_local_disk() and "two-node" not in w.history.options


@fault(is_off, stopped, unlocked, is_stranded, words="", owners=("qemu", "pve"), weight=6)
def take_over(w, step, hold):
    w.guest.move_conf(w.sick, w.healthy())
    w.guest.is_taken_over = True
    take_disks(w, w.healthy(), w.sick)


@fault(is_off, unlocked, without_ha, is_stranded, words="", owners=LIBVIRT, weight=0, routes=("POST /status/recover",))
def recover(w, step, hold):
    take_disks(w, w.healthy(), w.sick)
    w.sh(w.healthy(), f"pvesm guest recover {w.guest.name}")
    w.guest.home, w.guest.should_run, w.guest.is_saved = w.healthy(), True, False


def take_disks(w, n, dead):
    seconds = w.site.gone_after + 5 if w.has_two_sick else 2 * w.patience - 10
    try:
        for volume in w.guest.volumes.values():
            command = f"pvesm activate {volume} --force 1 --dead-node n{dead}"
            w.sh(n, f"timeout {seconds} sh -c 'until {command}; do sleep 3; done'", shown=command)  # until it counts as gone
    except Refused as e:
        if w.has_two_sick:
            raise
        raise Violation("starts-again", f"the disks of dead n{dead} can't be taken over: {e}") from None
