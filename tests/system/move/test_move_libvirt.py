#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Moves for the guests of a real libvirtd, while they write."""
import os
import pathlib
import signal
import threading
import unittest

from tests.lib.base.harness import BUILD, DaemonTest, MiB, main, run, wait_until
from tests.lib.guests.libvirtd import has_libvirt
from tests.lib.guests.libvirtguest import WithLibvirt
from tests.lib.guests.qemuguest import PATIENCE, StaleTable, small_storage


class Libraries(unittest.TestCase):
    def test_only_one_program_needs_libvirt(self):
        programs = ("storaged", "storaged-worker", "storaged-guest", "storaged-libvirt", "pvesm")
        self.assertEqual([p for p in programs if "libvirt.so" in run("ldd", f"{BUILD}/{p}").out], ["storaged-libvirt"])


@unittest.skipUnless(has_libvirt(), "needs root, libvirtd, virsh and qemu-system-x86_64")
class Libvirt(WithLibvirt, DaemonTest):
    def restart(self, faults=""):
        if self.d.is_running():
            self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": faults})

    def wait_stopped(self, what):
        wait_until(lambda: os.waitid(os.P_PID, self.d.pid, os.WSTOPPED | os.WNOHANG), what, PATIENCE)

    def crash_at(self, step, volid):
        """Kills storaged in a move to the other storage; returns the target."""
        storage = "two" if volid.startswith("one") else "one"
        self.restart(f"guest.libvirt.done.{step}=kill")
        self.begin(volid, storage)
        self.d.wait_dead(PATIENCE)
        return storage + volid[3:]

    def only_copy_is(self, volid):
        self.wait_settled()
        for old, state in self.marks().items():
            self.assertEqual(state, "moved")
            self.d.pvesm("free", old)
        self.assertEqual(self.d.volids("one") + self.d.volids("two"), [volid])
        return volid

    def refusal(self, *words):
        r = self.d.pvesm(*words, check=False)
        self.assertNotEqual(r.rc, 0, r)
        return r.err

    def test_the_guest_sees_what_lies_below_a_snapshot_after_a_move(self):
        self.d.add_dir("chain", **{"snapshot-as-volume-chain": 1})
        volume, file = self.move(self.boot(self.volid), "chain", format="qcow2"), pathlib.Path(self.tmp, "web.xml")
        self.virsh("destroy", "web")
        self.d.pvesm("snapshot", "add", volume, "s1")
        self.virsh("start", "web")
        live = self.virsh("dumpxml", "web")
        self.assertIn("snap-s1-", live)
        self.virsh("destroy", "web")
        file.write_text(live)
        self.virsh("define", str(file))
        for verb, name in (("add", "s2"), ("remove", "s1"), ("rollback", "s1")):
            self.cli_refused(self.d.pvesm("snapshot", verb, volume, name, check=False), text="<backingStore>")

    def test_a_guest_outside_all_storages_starts_without_storaged(self):
        path = self.d.path(self.boot(self.volid))
        self.virsh("destroy", "web")
        xml = pathlib.Path(self.tmp, "web.xml")
        xml.write_text(xml.read_text().replace(path, str(pathlib.Path(path).rename(self.tmp + "/outside.raw"))))
        self.virsh("define", xml)
        wait_until(pathlib.Path(self.root, "var/lib/storaged/unleased-guests.json").exists, "it is noted")
        self.d.stop()
        self.virsh("start", "web")
        self.guest.writes()

    # Guarantee: true-copies
    def test_a_stopped_guest_follows_a_rename_and_starts(self):
        self.boot(self.volid)
        self.assertIn("is in use by guest web (vda)", self.refusal("rename", self.volid, "--vmid", "300"))
        self.power_off(self.volid)
        self.d.pvesm("rename", self.volid, "--vmid", "300")
        self.virsh("start", "web")
        self.domain_runs_on("one:300/vm-300-disk-0.raw")

    # Guarantee: true-copies
    def test_a_stopped_guest_follows_an_interrupted_rename(self):
        self.boot(self.volid)
        self.power_off(self.volid)
        self.d.stop()
        self.start_daemon(env={"STORAGED_FAULTS": "rename.following=kill"})
        self.d.pvesm("rename", self.volid, "--vmid", "300", check=False)
        self.d.wait_dead()
        self.start_daemon()
        wait_until(lambda: "guest web now has" in self.d.log, "the recovery", 60)
        self.virsh("start", "web")
        self.domain_runs_on("one:300/vm-300-disk-0.raw")

    # Guarantee: availability
    def test_a_change_does_not_keep_the_lock_from_the_hook(self):
        self.boot(self.volid)
        self.virsh("destroy", "web")
        other, hold = self.d.alloc("one"), pathlib.Path(self.tmp, "hold")
        os.mkfifo(hold)
        hook = pathlib.Path(self.root, "etc/libvirt/hooks/qemu.d/00-site")
        hook.write_text(f'#!/bin/sh\n[ "$2" != prepare ] || cat {hold}\n')
        hook.chmod(0o755)
        start = threading.Thread(target=self.virsh, args=("start", "web"))
        start.start()
        with hold.open("w"):  # libvirt is in its hooks now, and does not answer about the guest
            task = self.d.delete(self.d.at("one", "/content/" + other))
            wait_until(lambda: any("looking for guests" in j["step"] for j in self.d.get("/nodes/n1/workers")["jobs"]),
                       "the guard asks libvirt", PATIENCE)
            self.assertNotIn("storage-one", [lock["name"] for lock in self.d.get("/cluster/locks")])
        start.join()
        self.d.done(task)
        self.domain_runs_on(self.volid)

    # Guarantee: true-copies
    def test_all_that_a_domain_refers_to_is_guarded(self):
        nvram, kernel, argument, rom = (self.d.alloc("one") for _ in range(4))
        shared = self.d.alloc("one", size=0, format="subvol")
        self.boot(self.volid)
        self.virsh("snapshot-create-as", "web", "--disk-only", "--no-metadata", "--diskspec", f"vda,file={self.tmp}/top.qcow2",
                   "--diskspec", "fda,snapshot=no")
        self.assertIn("is in use by guest web (backing file of vda)", self.refusal("free", self.volid))
        self.virsh("destroy", "web")
        xml = self.stored().replace("</os>", f"<loader readonly='yes' type='pflash'>{self.tmp}/code.fd</loader><nvram>{self.d.path(nvram)}</nvram>"
                                             f"<kernel>{self.d.path(kernel)}</kernel></os>")
        xml = xml.replace("</devices>", f"<filesystem><source dir='{self.d.path(shared)}/etc'/><target dir='etc'/></filesystem>"
                                        f"<interface type='user'><rom file='{self.d.path(rom)}'/></interface></devices>")
        xml = xml.replace("<qemu:commandline>", f"<qemu:commandline><qemu:arg value='file={self.d.path(argument)},if=ide'/>")
        pathlib.Path(self.tmp, "web.xml").write_text(xml.replace("<os>", "<features><acpi/></features><os>"))
        self.virsh("define", self.tmp + "/web.xml")
        needs = {n["volume"]: n["role"] for n in self.d.get("/nodes/n1/guests")[0]["needs"] if "volume" in n}
        self.assertEqual(needs, {self.volid: "backing", nvram: "nvram", kernel: "file", argument: "argument", shared: "directory", rom: "unknown"})
        for volid in needs.keys() - {nvram}:  # that one follows
            self.assertIn("is needed by guest web", self.refusal("move", volid, "two", "--delete", "1") if volid != shared
                          else self.refusal("rename", volid, "--vmid", "300"))

    def test_the_disk_below_a_snapshot_is_not_drained(self):
        self.boot(self.volid)
        self.virsh("snapshot-create-as", "web", "snap1", "--disk-only", "--diskspec", "fda,snapshot=no")
        self.virsh("destroy", "web")
        self.assertFalse(self.is_leased(self.volid))
        self.assertIn("nothing was changed", self.refusal("drain", "one", "--to", "two"))
        definition = pathlib.Path(self.tmp, "saved.xml")
        definition.write_text(self.stored())
        self.virsh("undefine", "web", "--snapshots-metadata")
        self.assertIn("vm-100-disk-0.snap1 is built on it", self.refusal("move", self.volid, "two", "--delete", "1"))
        self.virsh("define", str(definition))
        self.virsh("start", "web")
        self.assertTrue(self.is_leased(self.volid))
        self.guest.writes()

    def test_a_storage_is_drained_under_a_running_guest(self):
        self.boot(self.volid)
        self.assertIn("empty and disabled", self.d.pvesm("drain", "one", "--to", "two", timeout=PATIENCE).out)
        volid = "two" + self.volid[3:]
        self.domain_runs_on(volid)
        self.assertEqual((self.marks(), list(pathlib.Path(self.d.get("/storage/one")["path"]).glob("images/*/*"))), ({}, []))
        self.power_off(volid)
        self.virsh("start", "web")
        self.domain_runs_on(volid)

    def test_a_disk_is_not_rolled_back_under_saved_memory(self):
        volid = self.disk("one", "qcow2")
        self.d.pvesm("snapshot", "add", volid, "before")
        self.boot(volid)
        self.virsh("managedsave", "web")
        self.assertIn("saved memory", self.refusal("snapshot", "rollback", volid, "before"))
        self.virsh("managedsave-remove", "web")
        self.d.pvesm("snapshot", "rollback", volid, "before")
        self.virsh("start", "web")
        self.domain_runs_on(volid)

    def test_a_disk_that_is_named_by_a_link_elsewhere_moves(self):
        self.boot(self.volid)
        self.virsh("destroy", "web")
        os.symlink(self.d.path(self.volid), self.tmp + "/web.img")
        pathlib.Path(self.tmp, "web.xml").write_text(self.stored().replace(self.d.path(self.volid), self.tmp + "/web.img"))
        self.virsh("define", self.tmp + "/web.xml")
        volid = self.move(self.volid, "two", delete=1)
        self.virsh("start", "web")
        self.domain_runs_on(volid)

    def test_uefi_variables_follow(self):
        nvram = self.d.alloc("one", size="128")
        variables = b"ENROLLED".ljust(128 * 1024, b"\0")
        pathlib.Path(self.d.path(nvram)).write_bytes(variables)
        pathlib.Path(self.tmp, "code.fd").write_bytes(bytes(128 * 1024))
        self.boot(self.volid)
        self.virsh("destroy", "web")
        plain = self.stored().replace("<os>", "<features><acpi/></features><os>")
        for storage, form in (("two", "<nvram template='{tmp}/code.fd'>{path}</nvram>"),
                              ("one", "<nvram template='{tmp}/code.fd' type='file'><source file='{path}'/></nvram>")):
            firmware = "<loader readonly='yes' type='pflash'>{tmp}/code.fd</loader>" + form + "</os>"
            pathlib.Path(self.tmp, "web.xml").write_text(plain.replace("</os>", firmware.format(tmp=self.tmp, path=self.d.path(nvram))))
            self.virsh("define", self.tmp + "/web.xml")
            self.assertEqual(self.plan(nvram, format="qcow2")[storage].get("code"), "format")
            old = self.d.path(nvram)
            nvram = self.move(nvram, storage, delete=1)
            self.virsh("start", "web", "--paused")
            self.assertIn(self.d.path(nvram), self.virsh("dumpxml", "web"))
            self.assertEqual((pathlib.Path(self.d.path(nvram)).read_bytes(), os.path.exists(old)), (variables, False))
            self.assertIn("is in use by guest web (nvram)", self.refusal("move", nvram, "two" if storage == "one" else "one"))
            self.virsh("destroy", "web")

    def test_slices_are_refused(self):
        self.boot(self.volid)
        self.virsh("destroy", "web")
        xml, path = pathlib.Path(self.tmp, "web.xml"), self.d.path(self.volid)
        slices = f"<slices><slice type='storage' offset='0' size='{12 * MiB - 4096}'/></slices>"
        xml.write_text(xml.read_text().replace(f"{path}'/>", f"{path}'>{slices}</source>"))
        self.virsh("define", xml)
        self.assertIn("sliced", self.plan(self.volid)["two"].get("reason", ""))
        self.virsh("start", "web")
        self.assertIn("sliced", self.plan(self.volid)["two"].get("reason", ""))
        self.virsh("undefine", "web")
        self.assertIn("sees only", self.plan(self.volid)["two"].get("reason", ""))

    def test_plan_counts_what_the_copy_allocates(self):
        for settings, fmt in ("", "qcow2"), ("discard='unmap' detect_zeroes='unmap'", "qcow2"), ("", "raw"):
            volid = self.boot(self.disk("one", fmt), driver=settings)
            needed = self.plan(volid)["two"]["needed"]
            volid = self.move(volid, "two")
            self.assertAlmostEqual(os.stat(self.d.path(volid)).st_blocks * 512, needed, delta=2 * MiB)
            self.virsh("destroy", "web")

    def test_a_move_to_raw_warns_of_backups(self):
        volid = self.d.alloc("one", format="qcow2")
        self.boot(self.volid, volid)
        self.assertIn("check the next backup of guest web", self.d.pvesm("move", volid, "two", "--format", "raw", timeout=PATIENCE).out)

    # Guarantee: no-lost-write
    def test_running_paused_and_stopped_guests(self):
        second = self.d.alloc("one")
        self.boot(self.volid, second)
        self.assertEqual([(g["id"], g["owner"], g["volumes"]) for g in self.d.get("/nodes/n1/guests")], [("web", "libvirt", [self.volid, second])])
        volid, second = (r["to"] for r in self.d.done(self.begin(self.volid, "two", format="qcow2", delete=1, **{"with": second})))
        self.domain_runs_on(volid, second)

        self.virsh("suspend", "web")
        volid = self.move(volid, "one", format="raw", delete=1)
        self.assertEqual(self.virsh("domstate", "web"), "paused")
        self.power_off(volid)

        volid = self.move(volid, "two", format="qcow2", delete=1)
        self.assertIn("passwd='secret'", self.virsh("dumpxml", "--security-info", "web"))
        self.virsh("start", "web")
        self.domain_runs_on(volid, second)

        self.virsh("destroy", "web")
        self.libvirtd.stop()
        self.assertIn("can't connect to libvirt", self.fails(self.d.request("POST", self.route(volid), {"target-storage": "one"})))

    # Guarantee: no-lost-write
    def test_storaged_is_killed_at_each_step(self):
        volid = self.boot(self.volid)
        for step, has_moved in (("copy", False), ("suspend", False), ("pivot", True), ("resume", True)):
            target = self.crash_at(step, volid)
            self.restart()
            volid = self.only_copy_is(target if has_moved else volid)
            self.domain_runs_on(volid)
        self.power_off(volid)

    def test_cancel_full_target_and_io_error(self):
        fill = small_storage(self, self.d, "small", "40m")
        self.libvirtd.stop()
        self.libvirtd.start()  # it sees only the mounts from before its start
        self.boot(self.volid)
        upid = self.begin_slowly(self.volid, "two")
        self.d.delete(self.d.task(upid))
        self.assertNotEqual(self.failure(upid), "OK")
        self.domain_runs_on(self.only_copy_is(self.volid))

        self.restart("move.activated=stop@1")
        upid = self.begin(self.volid, "small")
        self.wait_stopped("the target exists")
        filler = fill()
        os.kill(self.d.pid, signal.SIGCONT)
        self.assertIn("has room", self.failure(upid))
        self.domain_runs_on(self.only_copy_is(self.volid))

        os.unlink(filler)
        volid = self.move(self.volid, "small", format="raw")
        self.virsh("suspend", "web")
        run("fallocate", "--dig-holes", self.d.path(volid))
        fill()
        self.assertEqual(self.d.post("/nodes/n1/guests/resume"), [])
        self.virsh("resume", "web")
        wait_until(lambda: [r["reason"] for r in self.d.post("/nodes/n1/guests/resume")] == ["storage 'small' is full"], "it pauses", PATIENCE, 0.2)
        os.unlink(filler)
        self.d.pvesm("guest", "resume")
        self.domain_runs_on(volid)
        self.power_off(volid)

    def fill_and_make_room(self):
        fill = small_storage(self, self.d, "small", "64m")
        self.libvirtd.kill()  # it has to see the new mount
        self.libvirtd.start()
        volid, large = self.move(self.volid, "small", format="raw"), self.d.alloc("small", format="qcow2")
        path = StaleTable.prepare(self.d.path(large))
        self.boot(volid, large)
        self.virsh("suspend", "web")
        run("fallocate", "--dig-holes", self.d.path(volid))
        filler = fill()
        table = StaleTable(self.guest.qmp, "-d /machine/peripheral/virtio-disk1/virtio-backend", path)
        self.virsh("resume", "web")
        wait_until(lambda: self.d.post("/nodes/n1/guests/resume"), "it pauses", PATIENCE, 0.2)
        os.unlink(filler)
        self.d.pvesm("guest", "resume")
        return table

    # Guarantee: no-lost-write
    def test_no_write_is_lost_after_a_full_storage(self):
        table = self.fill_and_make_room()
        self.guest.writes()
        table.check()

    # Guarantee: no-lost-write
    def test_no_write_is_lost_by_a_skipped_guest(self):
        self.d.pvesm("guest", "policy", "set", "--skip", "web")
        table = self.fill_and_make_room()
        self.assertIn("io-error", self.guest.qmp("query-status"))
        self.virsh("resume", "web")
        self.guest.writes()
        table.check()

    def test_a_copy_that_ends_between_two_calls_is_reported_as_failed(self):
        self.boot(self.volid)
        for point in ("move.speed", "move.ready", "guest.libvirt.before.pivot"):
            self.restart(f"{point}=stop@1")
            upid = self.begin_slowly(self.volid, "two")
            release = threading.Thread(target=self.release, args=(upid,))  # storaged may stop before it answers
            release.start()
            self.wait_stopped(point)
            self.virsh("blockjob", "web", "vda", "--abort")
            os.kill(self.d.pid, signal.SIGCONT)
            release.join()
            self.assertIn("failed or was cancelled", self.failure(upid), point)
            self.domain_runs_on(self.only_copy_is(self.volid))
        self.power_off(self.volid)

    def test_the_guest_is_not_switched_to_a_copy_that_has_replaced_ours(self):
        self.boot(self.volid)
        for point in ("move.ready", "guest.libvirt.done.suspend"):
            self.restart(f"{point}=stop@1")
            upid = self.begin(self.volid, "two")
            self.wait_stopped(point)
            self.virsh("blockjob", "web", "vda", "--abort")
            self.virsh("blockcopy", "web", "vda", f"{self.tmp}/{point}.raw", "--transient-job", "--wait")
            os.kill(self.d.pid, signal.SIGCONT)
            self.assertIn("failed or was cancelled", self.failure(upid), point)
            self.virsh("blockjob", "web", "vda", "--abort")  # fails if storaged has ended that job
            self.domain_runs_on(self.only_copy_is(self.volid))
        self.power_off(self.volid)

    def test_a_limit_that_libvirt_keeps_refusing_is_logged(self):
        self.boot(self.volid)
        self.restart("guest.libvirt.before.speed=error:5")
        upid = self.begin_slowly(self.volid, "two")
        self.release(upid)
        wait_until(lambda: "keeps its old bandwidth limit" in str(self.d.get(self.d.task(upid) + "/log")), "a line in the log", PATIENCE)
        self.d.delete(self.d.task(upid))
        self.domain_runs_on(self.only_copy_is(self.volid))

    def test_a_limit_that_libvirt_has_missed_is_sent_again(self):
        self.boot(self.volid)
        self.restart("guest.libvirt.before.speed=error:5@1")
        upid = self.begin_slowly(self.volid, "two")
        self.release(upid)
        self.d.wait_task(upid, PATIENCE)
        self.domain_runs_on(self.only_copy_is("two" + self.volid[3:]))

    def test_a_copy_outlasts_a_restart_of_libvirtd(self):
        upid = self.begin_slowly(self.boot(self.volid), "two")
        self.libvirtd.kill()
        self.libvirtd.start()
        self.release(upid)
        self.d.wait_task(upid, PATIENCE)
        self.domain_runs_on(self.only_copy_is("two" + self.volid[3:]))

    # Guarantee: no-lost-write
    def test_the_agent_is_killed_at_each_step(self):
        volid = self.boot(self.volid)
        for step, has_moved in (("copy", False), ("speed", False), ("suspend", False), ("pivot", True), ("switch", True), ("resume", True)):
            storage = "two" if volid.startswith("one") else "one"
            self.restart(f"guest.libvirt.sent.{step}=kill")
            self.d.wait_task(self.begin(volid, storage), PATIENCE)
            self.restart()
            volid = self.only_copy_is(storage + volid[3:] if has_moved else volid)
            self.domain_runs_on(volid)
        self.power_off(volid)

    # Guarantee: no-lost-write
    def test_libvirtd_is_killed_too(self):
        volid = self.boot(self.volid)
        for step, has_moved in (("copy", False), ("suspend", False), ("pivot", True)):
            target = self.crash_at(step, volid)
            self.libvirtd.kill()
            self.restart()
            self.libvirtd.start()
            volid = self.only_copy_is(target if has_moved else volid)
            self.domain_runs_on(volid)
        self.power_off(volid)

    # Guarantee: no-lost-write
    def test_the_whole_node_crashes(self):
        volid = self.volid
        for verb in ("create", "define"):
            for step, has_moved in (("copy", False), ("suspend", False), ("pivot", verb == "define"), ("resume", True)):
                self.qemu("qemu-io", "-f", "raw", "-c", f"write -z 0 {MiB}", self.d.path(volid))  # the guest counts anew
                self.boot(volid, verb=verb)
                target = self.crash_at(step, volid)
                confirmed = self.guest.confirmed()
                self.crash_libvirt()
                self.restart()
                self.libvirtd.start()
                volid = self.only_copy_is(target if has_moved else volid)
                self.has_all(volid, confirmed, self.data)
                if verb == "define":
                    self.assertEqual(self.sources(self.stored()), self.expected([volid]))

    def test_a_definition_that_libvirt_left_behind_gets_only_the_disk_that_has_switched(self):
        second = self.d.alloc("one")
        self.boot(self.volid, second)
        self.restart("guest.libvirt.done.pivot=kill")
        self.begin(self.volid, "two", **{"with": second})
        self.d.wait_dead(PATIENCE)
        self.virsh("define", self.tmp + "/web.xml")
        self.restart()
        self.wait_settled()
        self.domain_runs_on("two" + self.volid[3:], second)
        self.assertEqual(self.d.volids("two"), ["two" + self.volid[3:]])

    def test_a_definition_that_libvirt_left_behind_is_repaired(self):
        self.boot(self.volid)
        target = self.crash_at("pivot", self.volid)
        self.virsh("define", self.tmp + "/web.xml")
        self.restart()
        self.domain_runs_on(self.only_copy_is(target))
        self.virsh("managedsave", "web")
        self.assertIn("saved state", self.plan(target)["one"]["reason"])


if __name__ == "__main__":
    main(namespace=True)
