#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""Whatever is lost at whichever step of `pvesm guest migrate`, one copy runs and one node holds the disk."""
import contextlib
import ctypes
import os
import pathlib
import re
import signal
import socket

from tests.lib.base.harness import is_stopped, main, run, wait_until
from tests.lib.guests.libvirtd import PATIENCE
from tests.lib.guests.migrating import Migrating


def around(*states):
    return [f"migration.{state}.{when}" for state in states for when in ("before", "after")]


def cut(pid, fd):
    process = os.pidfd_open(pid)
    with socket.socket(fileno=ctypes.CDLL(None).syscall(438, process, fd, 0)) as s:  # pidfd_getfd
        s.shutdown(socket.SHUT_RDWR)
    os.close(process)


# Where a storaged waits while something else is lost. None: in the middle of the memory.
STEPS = (("target", "migration.waiting.after"), ("source", None), ("source", "migration.handing.before"),
         ("target", "migration.resuming.after"), ("target", "migration.committing.before"))


class Faulty(Migrating):
    def setUp(self):
        super().setUp()
        self.start_guest()
        self.source, self.target = self.n1, self.n2

    def check(self, what, has_moved=None, boots=1):
        """Then the next migration starts where the guest is."""
        try:
            self.wait_settled()
            if self.states()[self.target.id - 1] if has_moved is None else has_moved:
                self.source, self.target = self.target, self.source
            self.assert_runs_on(self.source)
            self.assertEqual(self.boots(), boots)
        except AssertionError as e:
            raise AssertionError(f"{what}: {e}") from e

    def finish(self, upid):
        """Also if its storaged was restarted."""
        return self.source.d.wait_task(upid, PATIENCE).get("exitstatus")


class Storaged(Faulty):
    def crash(self, node, point, is_cancelled=False):
        self.restart(node, point + "=kill")
        upid = self.begin(self.source, bwlimit=1024 if is_cancelled else 0)
        if is_cancelled:
            self.wait_copying(self.source)
            self.source.d.delete(self.source.d.task(upid))
        self.assertEqual(node.d.wait_dead(PATIENCE), -signal.SIGKILL)
        self.restart(node)
        self.finish(upid)

    def test_the_source_is_killed(self):
        for point in (*around("sending", "handing"), "migration.forget"):
            self.crash(self.source, point)
            self.check(point, "sending" not in point)

    def test_the_source_is_killed_while_it_cancels(self):
        for point in (*around("aborting", "restoring"), "migration.forget"):
            self.crash(self.source, point, is_cancelled=True)
            self.check(point, False)

    def test_the_target_is_killed(self):
        for point in (*around("waiting", "resuming", "committing", "settling", "taken"), "migration.answer", "migration.forget"):
            self.crash(self.target, point)
            self.check(point, "waiting" not in point)

    def test_a_guest_that_ends_unseen_keeps_its_last_snapshot(self):
        self.restart(self.target, "migration.committing.before=kill")
        self.begin(self.source)
        self.target.d.wait_dead(PATIENCE)
        self.virsh(self.target, "snapshot-create-as", "web", "nightly", "--disk-only", "--no-metadata")
        self.virsh(self.target, "destroy", "web")
        self.restart(self.target)
        self.wait_settled()
        home, = (n for n, state in zip(self.nodes, self.states()) if state)
        self.assertIn(".nightly", self.virsh(home, "domblklist", "web").out)

    def test_the_copy_outlives_both(self):
        for end in ("kill", "stop"):
            self.begin(self.source, bwlimit=1024)
            self.wait_copying(self.source)
            for n in self.nodes:
                getattr(n.d, end)()
            self.start_all()
            self.check(end, True)

    def test_a_journal_cannot_be_written(self):
        for side, state in (("source", "sending"), ("target", "waiting"), ("source", "handing"), ("target", "resuming"), ("target", "committing")):
            self.restart(getattr(self, side), f"migration.{state}.before=error:28@1")
            status = self.finish(self.begin(self.source))
            is_early = state in ("sending", "waiting")
            self.assertIn("No space left" if is_early else "OK", status)
            self.check(state, not is_early)

    def test_the_answer_of_libvirt_is_lost(self):
        self.restart(self.source, "guest.libvirt.migrated=kill")
        self.assertEqual(self.finish(self.begin(self.source)), "OK")
        self.check("storaged-libvirt", True)

    def test_the_answers_of_the_target_are_lost(self):
        """Without the one to `finish`, libvirt resumes the source although the target has the memory."""
        for call, number in (("open", 1), ("prepare", 303), ("finish", 306)):
            self.restart(self.target, f"migration.relay.call.{number}=kill")
            self.assertIn("It remains on node", self.finish(self.begin(self.source)))
            self.check(call, False)

    def test_an_offline_migration_leaves_one_definition(self):
        self.virsh(self.source, "destroy", "web")
        for side, point in [("source", p) for p in around("handing")] + [("target", p) for p in around("resuming", "committing")]:
            self.crash(getattr(self, side), point)
            self.wait_settled()
            if point != "migration.handing.before":
                self.source, self.target = self.target, self.source
            self.assertEqual(self.states(), ["shut off" if n is self.source else "" for n in self.nodes], point)


class Hangs(Faulty):
    def test_the_guest_runs_while_the_source_cleans_up(self):
        for operation in ("stopped", "release"):
            with self.libvirtds[self.source].hanging_in(operation) as wait_hanging:
                upid = self.begin(self.source, bwlimit=1024)
                self.wait_copying(self.source)
                xml = pathlib.Path(self.tmp, "edited.xml")
                old = self.virsh(self.source, "dumpxml", "--inactive", "web").out
                xml.write_text(old.replace("</name>", f"</name><title>{operation}</title>", 1), "utf-8")
                self.virsh(self.source, "define", str(xml))
                wait_hanging()
                wait_until(lambda: "running" in self.virsh(self.target, "domstate", "web").out, "the target runs", 30, 0.2)
            self.assertEqual(self.finish(upid), "OK")
            self.check(operation, True)
            self.assertIn(operation, self.virsh(self.source, "desc", "web", "--config", "--title").out)

    def test_libvirt_forgets_why_the_source_has_ended(self):
        libvirtd = self.libvirtds[self.source]
        with libvirtd.hanging_in("release") as wait_hanging:
            self.begin(self.source, bwlimit=1024)
            self.wait_copying(self.source)
            self.source.d.kill()
            wait_hanging()
            libvirtd.kill()
        libvirtd.start()
        self.restart(self.source)
        self.check("forgotten", True)

    def test_a_target_that_hangs_does_not_prevent_a_cancel(self):
        with self.libvirtds[self.target].hanging_in("migrate") as wait_hanging:
            upid = self.begin(self.source)
            wait_hanging()
            self.source.d.delete(self.source.d.task(upid))
            self.assertNotEqual(self.source.d.wait_task(upid, 40)["exitstatus"], "OK")
        log = pathlib.Path(self.libvirtds[self.target].top, "libvirtd.log")
        wait_until(lambda: f"is active on node '{self.source.name}'" in log.read_text(), "the target's late copy is refused", PATIENCE, 0.2)
        wait_until(lambda: not self.states()[1], "libvirt has forgotten it", PATIENCE, 0.2)
        self.assertEqual(len(list(pathlib.Path(self.tmp).glob("states-web-*"))), 1)
        self.check("cancelled", False)

    def test_a_target_that_hangs_at_the_end_does_not_keep_the_guest_paused(self):
        """Its libvirtd answers keepalives, but waits for QEMU."""
        self.restart(self.target, "migration.relay.before.306=stop")
        upid = self.begin(self.source)
        wait_until(lambda: any(map(is_stopped, self.relays(self.target))), "the memory is copied", PATIENCE, 0.2)
        os.kill(self.qemu_pid(self.target), signal.SIGSTOP)
        os.kill(self.relays(self.target)[0], signal.SIGCONT)
        wait_until(lambda: len(self.runs()) == 2, "the guest runs again", 90, 0.5)
        self.kill_qemu(self.target)
        self.assertIn("paused for a minute", self.finish(upid))
        self.check("stalled", False)


class Others(Faulty):
    def at_each_step(self, lose, moves, reboots=()):
        """`moves` has, for each step, whether the guest gets to the target; `reboots` the steps that cost it its memory."""
        boots = 1
        for i, (side, point) in enumerate(STEPS):
            node = getattr(self, side)
            if point:
                self.restart(node, point + "=stop@1")
            upid = self.begin(self.source, bwlimit=0 if point else 1024)
            if point:
                wait_until(lambda node=node: is_stopped(node.d.pid), f"storaged is at {point}", PATIENCE)
            else:
                self.wait_copying(self.source)
            lose()
            os.kill(node.d.pid, signal.SIGCONT)
            self.finish(upid)
            boots += i in reboots
            self.check(point or "copying", moves[i], boots)

    def kill_libvirtd(self, node):
        self.libvirtds[node].kill()
        self.libvirtds[node].start()

    def kill_relay(self, node):
        for pid in self.relays(node):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def test_the_relay_of_the_source(self):
        self.at_each_step(lambda: self.kill_relay(self.source), (1, 0, 1, 1, 1))

    def test_the_relay_of_the_target(self):
        self.at_each_step(lambda: self.kill_relay(self.target), (1, 0, 1, 1, 1))

    def test_libvirtd_of_the_source(self):
        self.at_each_step(lambda: self.kill_libvirtd(self.source), (None, 0, 1, 1, 1))

    def test_libvirtd_of_the_target(self):
        self.at_each_step(lambda: self.kill_libvirtd(self.target), (None, 0, 1, 1, 1))

    def test_qemu_of_the_source(self):
        self.at_each_step(lambda: self.kill_qemu(self.source), (0, 0, 1, 1, 1), reboots=(0, 1))

    def test_qemu_of_the_target(self):
        def kill():
            self.kill_qemu(self.target)
            pid = pathlib.Path(self.libvirtds[self.target].top, "run/libvirt/qemu/web.pid")
            wait_until(lambda: not pid.exists(), "libvirt has seen it end", PATIENCE)
        self.at_each_step(kill, (1, 0, 0, 0, 1), reboots=(2, 3, 4))

    def test_either_stream_is_cut(self):
        for kind, which in (("secure", min), ("secure", max), ("insecure", min), ("insecure", max)):
            upid = self.begin(self.source, bwlimit=1024, migration_type=kind)
            self.wait_copying(self.source)
            # The connection that has sent less is libvirt's, the other one has the memory.
            text = run("ss", "-N", self.source.name, "-Htnip", "state", "established", "dport", ">=", ":49152", "and", "sport", "!=", ":8016").out
            streams = [(int(sent), int(pid), int(fd)) for pid, fd, sent in re.findall(r"(?s)pid=(\d+),fd=(\d+).*?bytes_sent:(\d+)", text)]
            self.assertEqual(len(streams), 2, text)
            cut(*which(streams)[1:])
            self.assertIn("It remains on node", self.finish(upid))
            self.check(f"{kind}, {which.__name__}", False)

    def test_the_cable_is_pulled(self):
        def pull():
            self.target.stop_network()
            wait_until(lambda: [n for n in self.nodes if not is_stopped(n.d.pid) and not n.quorate()], "quorum is lost")
            self.target.start_network()
        self.at_each_step(pull, (None, None, 1, 1, 1))


if __name__ == "__main__":
    main(namespace=True)
