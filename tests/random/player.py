# SPDX-License-Identifier: GPL-2.0-or-later
"""Plays a history in a world, and runs the checks between its steps and at its end."""
import concurrent.futures
import contextlib
import dataclasses
import threading
import time

from tests.random import checks, faults, qm
from tests.random import guest_disks, members, routine  # noqa: F401 (they add verbs)
from tests.random.history import SURVIVALS
from tests.random.holds import Unheld
from tests.random.model import Violation
from tests.random.namespaces import HAS_ALL_VOTES
from tests.random.operations import VERBS
from tests.random.owners import Refused
from tests.random.phases import AtPhase


class Client:
    """Carries out one step in the background."""

    def __init__(self, w, step, hold):
        self.step, self.hold, self.future = step, hold, concurrent.futures.Future()
        threading.Thread(target=self.run, args=(w,), daemon=True).start()

    def run(self, w):
        try:
            VERBS[self.step.verb].act(w, self.step, self.hold)
            self.future.set_result(True)
        except Refused:
            self.future.set_result(False)
        except Exception as e:
            self.future.set_exception(e)

    def ends_within(self, seconds):
        return bool(concurrent.futures.wait([self.future], seconds).done)


class Player:
    def __init__(self, overlap):
        """A step may rightly wait for one that is held, or for a sick node. After `overlap` seconds, the player ends those."""
        self.w, self.overlap = None, overlap
        self.held = None
        self.played, self.succeeded, self.were_held = [], [], []
        self.n_read = 0  # steps of the history, with those that did not apply
        self.outage = ""  # the check of availability that has ended the history, after two nodes were sick

    def play(self, w, limit):
        self.w = w
        try:
            self.play_steps(limit)
        except Violation as e:
            is_excused = w.had_two_sick and e.check in checks.ALIVE
            if not is_excused and not (e.check in checks.GUEST_RUNS and checks.may_wait_with_alarm(w)):
                raise
            self.outage = str(e)
            self.finish_after_outage()

    def play_steps(self, limit):
        w = self.w
        stopwatch = w.site.stopwatch
        stopwatch.begin("populate")
        self.w.populate()
        if "pve-ha" in w.history.options:
            qm.add_to_ha(w)
        stopwatch.begin("checks")
        self.check()
        for step in self.w.history.steps:
            if len(self.played) == limit:
                break
            self.n_read += 1
            self.w.guest.look()
            self.w.forget_moved_overlays()
            if step := self.fitted(step):
                self.played.append(step)
                self.w.tell(f"## {step}")
                with stopwatch.phase("faults" if step.verb in VERBS and VERBS[step.verb].is_fault else "operations"):
                    self.take(step)
                self.check()
        stopwatch.begin("end")
        self.finish()

    def fitted(self, step):
        """The step as it can be played now, or None."""
        w = self.w
        if step.verb == "end":
            return step if w.held or w.sick else None
        if step.verb in SURVIVALS:
            return step if w.held and w.sick else None
        verb, is_busy = VERBS[step.verb], w.held or w.sick
        if not verb.applies(w, step):
            return None
        hold = step.hold and bool(verb.hold or step.at) and not is_busy
        return dataclasses.replace(step, hold=hold, crash=step.crash if verb.points and not is_busy and not hold else "")

    def take(self, step):
        w = self.w
        if step.verb == "end":
            self.end_disturbances()
        elif step.verb in SURVIVALS:
            self.survive(step)
        elif step.hold:
            self.hold(step)
        elif VERBS[step.verb].is_fault:
            self.collect(Client(w, step, Unheld()))
            if not w.cures:
                self.end_disturbances()
        elif w.held or w.sick or step.crash:
            if step.crash:
                faults.arm_crash(w, step)
            client = Client(w, step, Unheld())
            if self.ends_or_crashes(client) if step.crash else client.ends_within(self.overlap):
                self.collect(client)
            else:
                self.end_disturbances(client)
        else:
            before = checks.appearance(w)
            if not self.collect(Client(w, step, Unheld())) and VERBS[step.verb].is_atomic and not w.has_unfinished_work:
                checks.insist(30, checks.nothing_has_changed, w, before)

    def ends_or_crashes(self, client):
        """False if it has not ended. Under HA a command only makes a request, so the step may be waiting for a storaged that has died."""
        w, end = self.w, time.monotonic() + self.w.patience
        while not client.ends_within(1):
            if time.monotonic() > end or w.peek(w.sick, "[ -e /proc/$(cat /run/storaged.pid)/fd/0 ]") is None:
                return client.ends_within(min(self.overlap, w.patience / 5))
        return True

    def collect(self, client):
        """Waits for it. False if it has failed."""
        if is_done := client.future.result():
            self.succeeded.append(client.step.verb)
        elif self.w.sick and client.step.verb in ("move", "drain", "rename"):
            self.w.has_unfinished_work = True
        return is_done

    def hold(self, step):
        w = self.w
        w.held, w.held_on = step, w.node_of(step)
        self.held = Client(w, step, AtPhase(w, w.held_on, step) if step.at else VERBS[step.verb].hold(w, w.held_on))
        pause = 2 * w.site.slowness if step.at else min(w.site.timeouts.pause, self.overlap)  # a storaged that stays stopped is another fault
        end = time.monotonic() + max(30 * w.site.slowness, self.overlap)
        interval = 2 if w.site.is_lab else 0.2  # each look slows a node of the lab down
        while not self.held.ends_within(interval) and time.monotonic() < end:
            if self.held.hold.is_reached():
                w.tell("# it is held half-way")
                self.were_held.append(step.verb)
                w.witness.hears(w.guest.name, step.disk, 4, pause)  # so that the two halves see different data
                return
        self.end_disturbances()

    def survive(self, step):
        """The held step continues, and the node stays lost. The guest must run without it: by itself, or else after the command of its alarm."""
        w = self.w
        w.tell(f"# {self.held.step.verb} continues")
        self.held.hold.release()
        if "pve-ha" in w.history.options:
            qm.recover(w, self.held)
        elif not w.guest.should_run:  # the step needed a stopped guest
            w.sh(w.healthy(), f"ha-manager set {w.guest.resource} --state started")
        w.guest.should_run = True
        if step.verb == "heed-alarm":
            checks.alarm_leads_to_a_start(w)
        checks.guest_survives(w)
        self.succeeded.append(step.verb)

    def end_disturbances(self, *clients):
        with self.w.site.stopwatch.phase("recovery"):
            self.recover(clients)

    def recover(self, clients):
        """Heals the sick nodes, lets the held step continue, and waits for all steps."""
        w = self.w
        if w.has_two_sick:
            checks.ha_has_time_to_err(w)
        elif w.cures:
            checks.guest_fails_over(w, is_idle=not (w.held or clients or w.has_unfinished_work))
            checks.unrelated_guest_starts(w, w.healthy(), "others-start", f"n{w.sick} is sick ({', '.join(w.cures)})"
                                          + (f" and {w.held.verb} is held" if w.held else ""))
        had_typo_and_more = "typo" in w.cures and len(w.cures) > 1
        self.end_faults()
        w.has_unseen_switch = False
        if w.sick:
            self.wait_for_the_cluster()
        if had_typo_and_more and faults.unfence_after_typo(w):
            self.wait_for_the_cluster()
        if self.held:
            w.tell(f"# {self.held.step.verb} continues")
            self.held.hold.release()
            while not self.held.ends_within(1):
                self.held.hold.release()  # a drain begins new tasks
            self.collect(self.held)
        for client in clients:
            self.collect(client)
        self.held = w.held = None
        w.ailments = {}

    def wait_for_the_cluster(self):
        w = self.w
        for n in w.site.nodes:
            w.wait_quorum(n)
            if "qdevice" in w.history.options:
                w.wait_for(n, HAS_ALL_VOTES, "quorum", f"n{n} has the quorum device's vote")  # a fenced node reboots meanwhile
        w.wait_linked()

    def end_faults(self):
        w = self.w
        if w.cures:
            w.tell("# the faults end")
        for name in ["full-disk", "dead-mount", "split", "power-cut", *w.site.services, "typo", "fence"]:
            for cures in w.ailments.values():
                if name in cures:
                    with w.site.power:
                        cures.pop(name)()

    @property
    def grace(self):
        """How long storaged may take to put things right. Without a fault it has no reason to."""
        return self.w.patience if self.w.n_faults else 2

    def check(self):
        w = self.w
        checks.witness_is_content(w)
        if w.held or w.sick:
            return
        while w.postponed:
            w.eventually(*w.postponed.pop(0))
        w.guest.look()
        w.forget_moved_overlays()
        checks.a_lost_overlay_holds_the_guest_back(w)
        checks.namesake_is_untouched(w)
        checks.guest_writes(w, w.guest)
        checks.insist(min(self.grace, 20), checks.no_write_is_lost, w, w.site.timeouts.is_scaled)

    def finish(self):
        w = self.w
        w.tell("## the end: the guest must run, and start again")
        if w.held or w.sick:
            self.end_disturbances()
            self.check()
        checks.insist(w.patience, checks.no_work_is_left, w)
        self.stop_guest()
        checks.insist(self.grace, checks.guest_starts, w)
        checks.guest_writes(w, w.guest, "starts-again")
        self.stop_guest()
        if not w.n_faults:
            checks.insist(w.patience, checks.no_lease_is_left, w)
        checks.no_write_is_lost(w)
        checks.snapshots_are_unchanged(w)
        checks.insist(self.grace, checks.healthy_nodes_stay_up, w)

    def finish_after_outage(self):
        """After two faults the guest may wait for the administrator, so the history can't go on. Its data must be safe all the same."""
        w = self.w
        w.tell(f"## the end: only safety is promised, after {self.outage}")
        try:
            self.end_faults()
        except Violation as e:
            if e.check not in checks.ALIVE:
                raise
        else:
            checks.insist(w.patience, checks.healthy_nodes_stay_up, w)
        if self.held and self.held.ends_within(0):
            if (error := self.held.future.exception()) and getattr(error, "check", "") not in checks.ALIVE:
                raise error
        checks.insist(20, checks.no_write_is_lost, w)
        checks.witness_is_content(w)
        if not w.held:
            checks.snapshots_are_unchanged(w)

    def stop_guest(self):
        self.w.guest.look()
        if self.w.guest.nodes:
            with contextlib.suppress(Refused):
                self.w.guest.stop()
