#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: availability
"""Real QEMU guests that a storage has paused continue when it is back."""
import os
import resource

from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.api.monitoring import Inbox, grant, run_round
from tests.lib.base.harness import DaemonTest, main, needs_program, needs_root, run, wait_until
from tests.lib.guests.qemuguest import QemuGuest, StaleTable, counts, damage, small_storage, write_conf
from tests.lib.guests.virtioguest import LoopDevice


@needs_root()
@needs_program("qemu-system-x86_64")
class Resume(DaemonTest):
    daemon_args = HTTPS_ARGS

    def guest(self, name, storage):
        path = self.d.path(self.d.alloc(storage))
        guest = QemuGuest(self, self.d, name, [path], drive=",werror=stop", more=["-S"])
        guest.path = path
        return guest

    def report(self, *options):
        return [(r["guest"], r.get("reason", r["state"])) for r in self.d.pvesm("guest", "resume", *options, "--output-format", "json").json]

    def test_exactly_the_guests_of_that_storage_continue_in_order(self):
        fill, fill_other = small_storage(self, self.d, "one"), small_storage(self, self.d, "two")
        write_conf(self.d, 300, "startup: order=1,up=5\n")
        guests = {name: self.guest(name, "one") for name in ("200", "300", "db", "skipped", "web")}
        other, paused = self.guest("other", "two"), self.guest("paused", "one")
        paused.qmp("cont")
        counts(paused.path)
        paused.qmp("stop")
        self.d.pvesm("guest", "policy", "set", "--order", "web,db", "--skip", "skipped")
        filler = fill()
        fill_other()
        for guest in (*guests.values(), other):
            guest.qmp("cont")
            guest.wait_state("io-error")
        rest = [("other", "storage 'two' is full"), ("skipped", "the policy skips it")]
        order = ["web", "db", "300", "200"]
        self.assertEqual(self.report(), [(name, "storage 'one' is full") for name in order] + rest)

        self.d.kill()  # nothing has to be remembered
        self.start_daemon().settled("one", "degraded")
        os.unlink(filler)
        times = []
        for name in order:
            guests[name].wait_state("running")
            _, resumed = (e["timestamp"] for e in guests[name].qmp.events if e["event"] == "RESUME")
            times.append((resumed["seconds"], resumed["microseconds"]))
        self.assertEqual(times, sorted(times))
        self.assertEqual(self.report(), rest)
        self.assertEqual([g.state() for g in (paused, other, guests["skipped"])], ["paused", "io-error", "io-error"])
        counts(guests["web"].path)
        guests["web"].qmp("stop")
        self.assertEqual(damage(guests["web"].path), [])

    @needs_program("losetup")
    def test_a_guest_that_has_only_block_devices_is_seen_with_its_failed_disk(self):
        """The periodic check asks such a guest for its disks only once it is paused."""
        device = LoopDevice(self.tmp, 1 << 20)
        self.addCleanup(device.close)
        guest = QemuGuest(self, self.d, "db", [device.path], drive=",werror=stop")
        counts(device.path)
        guest.qmp("eject", device="floppy0", force=True)
        self.assertEqual(self.report(), [])
        self.addCleanup(run, "blockdev", "--setrw", device.path)
        run("blockdev", "--setro", device.path)
        guest.wait_state("io-error")
        self.assertEqual(self.report(), [("db", "its failed disk drive-virtio0 is on none of the storages")])

    def loses_no_write(self, name, resume):
        fill = small_storage(self, self.d, "one")
        paths = [self.d.path(self.d.alloc("one")), StaleTable.prepare(self.d.path(self.d.alloc("one", format="qcow2")))]
        guest = QemuGuest(self, self.d, name, paths, more=["-S"])
        filler = fill()
        table = StaleTable(guest.qmp, "drive-virtio1", paths[1])
        guest.qmp("cont")
        guest.wait_state("io-error")
        size = os.stat(paths[1]).st_blocks
        os.unlink(filler)
        resume(guest, lambda: os.stat(paths[1]).st_blocks > size)
        counts(paths[0])
        table.check()

    def resume_by_hand(self, guest, is_flushed):
        self.d.stop()
        self.start_daemon().settled("one", "active")  # a new daemon looks at once
        wait_until(is_flushed, "the flush", 60)
        self.assertEqual(guest.state(), "io-error")
        guest.qmp("cont")

    # Guarantee: no-lost-write
    def test_no_write_is_lost_after_a_full_storage(self):
        self.loses_no_write("web", lambda *_: self.report())

    # Guarantee: no-lost-write
    def test_no_write_is_lost_by_a_skipped_guest(self):
        self.d.pvesm("guest", "policy", "set", "--skip", "web")
        self.loses_no_write("web", self.resume_by_hand)

    # Guarantee: no-lost-write
    def test_no_write_is_lost_without_auto(self):
        self.d.pvesm("guest", "policy", "set", "--auto", "0")
        write_conf(self.d, 300, "name: db\n")
        self.loses_no_write("300", self.resume_by_hand)

    def outage(self):
        """The storage loses its mount, and the kernel fails the guest's writes. Returns the guest and what ends the outage."""
        real, path = self.tmp + "/real", self.tmp + "/mount"
        os.mkdir(real)
        os.mkdir(path)
        run("mount", "--bind", real, path)
        self.d.pvesm("add", "dir", "one", "--path", path, "--is_mountpoint", "1")
        guest = self.guest("web", "one")
        guest.qmp("cont")
        counts(guest.path)
        run("umount", "--lazy", path)
        self.d.settled("one", "inactive")
        limit = resource.prlimit(guest.process.pid, resource.RLIMIT_FSIZE, (0, resource.RLIM_INFINITY))
        guest.wait_state("io-error")
        self.assertEqual(self.report(), [("web", "storage 'one' is inactive")])
        return guest, lambda: (resource.prlimit(guest.process.pid, resource.RLIMIT_FSIZE, limit), run("mount", "--bind", real, path))

    def test_a_guest_continues_after_an_outage(self):
        guest, repair = self.outage()
        repair()
        counts(guest.path)
        guest.qmp("stop")
        self.assertEqual(damage(guest.path), [])

    def test_without_auto_only_the_command_resumes(self):
        self.d.pvesm("guest", "policy", "set", "--auto", "0")
        guest, repair = self.outage()
        repair()
        self.d.stop()
        self.start_daemon().settled("one", "active")  # a new daemon looks at once
        self.assertEqual(self.report("--dry-run"), [("web", "ready")])
        self.assertEqual(guest.state(), "io-error")
        self.assertEqual(self.report(), [("web", "resumed")])
        counts(guest.path)

    def test_a_guest_that_stays_paused_is_a_problem_and_an_alarm(self):
        def paused(view):
            return [(p["severity"], p["storage"], p["summary"]) for p in self.d.get(f"/cluster/{view}") if p["code"] == "GUEST_PAUSED"]
        self.d.pvesm("guest", "policy", "set", "--auto", "0")
        self.d.pvesm("monitor", "set", "--delay", "0", "--interval", "1")
        inbox, alarm = Inbox(self.d, self.tmp), "guest-paused:web@n1"
        fill = small_storage(self, self.d, "one")
        guest, _ = self.guest("web", "one"), self.guest("idle", "one")
        filler = fill()
        guest.qmp("cont")
        guest.wait_state("io-error")
        os.unlink(filler)
        self.d.settled("one", "active")
        expected = [("error", "one", "guest web on node 'n1' is paused by a disk error: automatic resuming is off")]
        self.assertEqual(paused("doctor"), expected)
        inbox.expect(alarm, "raised", self.d)
        self.d.stop()
        self.start_daemon()
        wait_until(lambda: paused("problems") == expected, "the problem")
        for path, codes in ("/storage/one", ["GUEST_PAUSED"]), ("/storage/other", []):
            colleague = Https(self.d, token=grant(self.root, {path: "PVEDatastoreUser"}))
            seen = colleague.get("/cluster/problems")
            self.assertEqual([p["code"] for p in seen], codes)
            self.assertNotIn("web", str(seen))
            self.assertEqual(colleague.request("GET", "/cluster/problems", {"node": "n1"}).status, 400)
        for hidden in "web", "idle":
            auditor = Https(self.d, token=grant(self.root, {"/": "PVEAuditor", f"/vms/{hidden}": "NoAccess"}))
            self.assertEqual("web" in str(auditor.get("/cluster/alarms")), hidden != "web")
        run_round(self.d)
        self.assertEqual((inbox.events(alarm), guest.state()), (["raised"], "io-error"))
        self.report()
        inbox.expect(alarm, "ended", self.d)
        self.assertEqual(paused("problems") + paused("doctor"), [])

    def test_nobody_is_told_to_stop_a_guest_for_the_snapshot_of_a_raw_file(self):
        self.d.add_dir("one")
        self.guest("web", "one")
        self.cli_refused(self.d.pvesm("guest", "snapshot", "add", "web", "monday", check=False), text="is raw")

    def test_the_policy_keeps_what_is_not_given(self):
        self.d.pvesm("guest", "policy", "set", "--order", "a,b", "--skip", "c", "--delay", "3")
        self.d.pvesm("guest", "policy", "set", "--skip", "")
        self.refused(self.d.request("PUT", "/cluster/guests/policy", {"delay": -1}), 400, "delay")
        self.assertEqual(self.d.get("/cluster/guests/policy"), {"auto": 1, "order": "a,b", "skip": "", "delay": 3})


if __name__ == "__main__":
    main(namespace=True)
