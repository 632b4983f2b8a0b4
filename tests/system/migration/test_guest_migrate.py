#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm guest migrate` between two real libvirtd, and the start of guests after a boot."""
import os
import pathlib
import re
import subprocess
import sys
import time

from tests.lib.api.https import Https
from tests.lib.base.harness import MiB, die_with_parent, main, run, trace_idle, wait_until
from tests.lib.cluster.cluster import timed
from tests.lib.guests.libvirtd import PATIENCE
from tests.lib.guests.migrating import Migrating
from tests.lib.releases.release import too_old_release

USB = "<hostdev mode='subsystem' type='usb'><source><address bus='9' device='9'/></source></hostdev>"

LISTENER = """
import socket, sys
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
s.setsockopt(socket.SOL_SOCKET, 33, 64 << 20)  # SO_RCVBUFFORCE
s.bind(("eth1", 3))  # all protocols
with open(sys.argv[1], "wb", 0) as f:
    print(flush=True)
    while True:
        f.write(s.recv(1 << 17))
"""


class GuestMigrate(Migrating):
    def migrate(self, *words, check=True):
        return self.n1.d.pvesm("guest", "migrate", *words, check=check, timeout=PATIENCE)

    def assert_refused(self, text, *words):
        r = self.migrate(*words, check=False)
        self.assertNotEqual(r.rc, 0, repr(r))
        self.assertIn(text, r.out + r.err)

    # Guarantee: one-writer
    def test_a_guest_moves_offline_and_online(self):
        n1, n2 = self.n1, self.n2
        self.add_guest()
        self.virsh(n1, "autostart", "web")
        self.migrate("web", "n2")
        self.assertEqual(self.states(), ["", "shut off"])
        self.virsh(n2, "start", "web")
        self.assertIn(", encrypted", self.migrate("web", "n1", "--online").out)
        self.assert_runs_on(n1)
        self.assertEqual(self.virsh(n1, "list", "--autostart", "--name").out.split(), ["web"])
        self.virsh(n1, "suspend", "web")
        self.migrate("web", "n2", "--online")
        self.assertEqual(self.states(), ["", "paused"])
        self.virsh(n2, "resume", "web")
        self.assert_runs_on(n2)
        self.assertEqual(self.boots(), 1)
        self.add_guest("brief", "create")
        self.migrate("brief", "n2", "--online")
        self.assert_runs_on(n2, "brief")
        self.assertEqual(self.virsh(n2, "list", "--transient", "--name").out.split(), ["brief"])

    def snapshots_on(self, node):
        return [self.virsh(node, verb, "web", "--name", check=False).out.split() for verb in ("snapshot-list", "snapshot-current")]

    def test_libvirts_snapshots_travel_and_survive_a_failure(self):
        n1, n2, expected = self.n1, self.n2, [["first", "second"], ["first"]]
        self.start_guest(fmt="qcow2")
        for verb, name in ("create-as", "first"), ("create-as", "second"), ("current", "first"):
            self.virsh(n1, f"snapshot-{verb}", "web", name)
        self.restart(n1, "migration-snapshots.detached=kill")
        self.assertNotEqual(self.migrate("web", "n2", "--online", check=False).rc, 0)
        self.assertEqual(self.snapshots_on(n1), [[], []])
        self.restart(n1)
        wait_until(lambda: self.snapshots_on(n1) == expected, "the snapshots are back", PATIENCE, 0.2)
        self.assert_runs_on(n1)
        self.migrate("web", "n2", "--online")
        self.assertEqual(self.snapshots_on(n2), expected)
        self.virsh(n2, "destroy", "web")
        self.migrate("web", "n1")
        self.assertEqual(self.snapshots_on(n1), expected)
        self.virsh(n1, "snapshot-revert", "web", "second")
        self.assertEqual(self.states(), ["running", ""])

    def test_only_an_open_iso_image_that_differs_keeps_a_guest(self):
        iso = pathlib.Path(self.tmp, "drivers.iso")
        iso.write_bytes(bytes(MiB))
        self.start_guest(devices=f"<disk type='file' device='cdrom'><source file='{iso}'/><target dev='sda' bus='sata'/></disk>")
        self.n1.d.pvesm("migrate", "check", "web", "--target", "n2")
        self.assertNotIn("warning", self.migrate("web", "n2", "--online").out)
        run("nsenter", "-m", "-t", self.n1.d.pid, "mount", "--bind", os.path.join(self.tmp, "memory-web"), iso)
        self.assert_refused(f"{iso} is missing or different", "web", "n1", "--online")
        self.virsh(self.n2, "change-media", "web", "sda", "--eject", "--live")
        self.assertIn("copy it before the guest's next start", self.migrate("web", "n1", "--online").out)
        self.assert_runs_on(self.n1)

    def test_a_lack_of_memory_only_warns(self):
        meminfo = pathlib.Path(self.tmp, "meminfo")
        meminfo.write_text(re.sub(r"(MemAvailable: +)\d+", r"\g<1>8192", pathlib.Path("/proc/meminfo").read_text()))
        run("nsenter", "-m", "-t", self.n2.d.pid, "mount", "--bind", meminfo, "/proc/meminfo")
        self.start_guest()
        self.assertIn("warning: node n2: it needs 32 MiB of memory, but only 8 MiB", self.migrate("web", "n2", "--online").out)
        self.assert_runs_on(self.n2)

    def test_incremental_backups_go_on(self):
        def write(node, mib):
            self.virsh(node, "qemu-monitor-command", "web", "--hmp", f'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "write {mib}M 1M"')

        def changed_since(node, checkpoint):
            return int(re.search(r"size='(\d+)'", self.virsh(node, "checkpoint-dumpxml", "web", checkpoint, "--size").out)[1]) // MiB

        self.start_guest(fmt="qcow2")
        for mib, name in enumerate(("sunday", "monday")):
            self.virsh(self.n1, "checkpoint-create-as", "web", name)
            write(self.n1, mib)
        self.migrate("web", "n2", "--online")
        write(self.n2, 5)
        self.assertEqual([changed_since(self.n2, name) for name in ("sunday", "monday")], [3, 2])
        self.virsh(self.n2, "destroy", "web", "--graceful")
        self.migrate("web", "n1")
        self.virsh(self.n1, "start", "web")
        self.assertEqual(self.virsh(self.n1, "checkpoint-parent", "web", "monday").out.strip(), "sunday")
        self.assertEqual(changed_since(self.n1, "sunday"), 3)

    def add_guest_with_snapshot(self):
        """Returns its second disk."""
        second = self.n1.d.alloc("pool", 100, size="16M", format="qcow2")
        self.add_guest(fmt="qcow2", devices=f"<disk type='file'><driver type='qcow2'/><source file='{self.n1.d.path(second)}'/>"
                                            "<target dev='vdb'/></disk>")
        self.n1.d.pvesm("guest", "snapshot", "add", "web", "before")
        return second

    # Guarantee: true-copies
    def test_checkpoints_end_on_all_disks_if_one_has_lost_its_bitmaps(self):
        second = self.add_guest_with_snapshot()
        self.virsh(self.n1, "start", "web")
        for name in "sunday", "monday":
            self.virsh(self.n1, "checkpoint-create-as", "web", name)
        self.virsh(self.n1, "checkpoint-create-as", "web", "unharmed", "--diskspec", "vda,checkpoint=bitmap", "--diskspec", "vdb,checkpoint=no")
        self.virsh(self.n1, "destroy", "web", "--graceful")
        self.n1.d.pvesm("snapshot", "rollback", second, "before")
        self.virsh(self.n1, "start", "web", "--paused")
        self.virsh(self.n1, "resume", "web")
        wait_until(lambda: "deleted the checkpoints" in self.n1.d.log, "they are deleted", PATIENCE)
        self.assertEqual(self.virsh(self.n1, "checkpoint-list", "web", "--name").out.split(), ["unharmed"])
        self.virsh(self.n1, "checkpoint-create-as", "web", "sunday")

    def test_the_next_storaged_finishes_an_interrupted_rollback(self):
        paths = [self.n1.d.path(volid) for volid in (self.add_guest_with_snapshot(), self.volids["web"])]
        for path in paths:
            run("qemu-io", "-c", "write -P 7 8M 64k", path)
        self.restart(self.n1, "dir.rollback.done=kill")
        self.assertNotEqual(self.n1.d.pvesm("guest", "snapshot", "rollback", "web", "before", check=False).rc, 0)
        self.assertIn("has not finished", self.virsh(self.n1, "start", "web", check=False).err)
        self.restart(self.n1)
        wait_until(lambda: self.n1.d.log.count("finished the interrupted rollback") == 2, "both disks are rolled back", PATIENCE)
        for path in paths:
            run("qemu-io", "-r", "-c", "read -P 0 8M 64k", path)
        self.virsh(self.n1, "start", "web")

    def migrate_and_listen(self, node, *words):
        """(what came over the second network, its log)"""
        capture = pathlib.Path(self.tmp, "capture")
        with subprocess.Popen(["ip", "netns", "exec", "n1", sys.executable, "-c", LISTENER, str(capture)], stdout=subprocess.PIPE,
                              preexec_fn=die_with_parent) as p:
            try:
                p.stdout.readline()
                log = self.migrate("web", node.name, "--online", *words).out
            finally:
                p.kill()
        self.assert_runs_on(node)
        return capture.read_bytes(), log

    # Guarantee: one-writer
    def test_datacenter_cfg_is_obeyed_and_options_override_it(self):
        run("ip", "-n", "n1", "link", "add", "eth1", "type", "veth", "peer", "name", "eth1", "netns", "n2")
        for n in self.nodes:
            run("ip", "-n", n.name, "addr", "add", f"10.78.0.{n.id}/24", "dev", "eth1")
            run("ip", "-n", n.name, "link", "set", "eth1", "up")
        self.start_guest(filled=4)
        mark = pathlib.Path(self.tmp, "memory-web").read_bytes()[:32]
        options = pathlib.Path(self.shared, "datacenter.cfg")
        options.write_text("migration: insecure,network=10.78.0.0/24\nbwlimit: migration=1024\n", "ascii")
        seconds, (wire, log) = timed(lambda: self.migrate_and_listen(self.n2))
        self.assertTrue(mark in wire)
        self.assertIn("limited to 1 MiB/s", log)
        self.assertGreater(seconds, 3.5)
        wire, log = self.migrate_and_listen(self.n1, "--migration_type", "secure", "--bwlimit", "0")
        self.assertEqual((mark in wire, len(wire) > MiB, "limited" in log), (False, True, False))
        options.write_text("migration: secure,network=10.78.0.0/24\n", "ascii")
        wire, log = self.migrate_and_listen(self.n2, "--migration_network", "10.77.0.0/24", "--migration_type", "insecure", "--bwlimit", "8192")
        self.assertLess(len(wire), MiB)
        self.assertRegex(log, r"(?s)limited to 8 MiB/s.*10\.77\.0\.2, not encrypted")
        self.assert_refused("no address in the migration network", "web", "n1", "--online", "--migration_network", "10.79.0.0/24")
        self.assert_refused("several addresses", "web", "n1", "--online", "--migration_network", "10.0.0.0/8")
        self.assert_runs_on(self.n2)

    def test_it_shows_progress_keeps_others_out_and_can_be_cancelled(self):
        self.start_guest(filled=20)
        d, upid = self.n1.d, self.begin(self.n1, bwlimit=1024)
        wait_until(lambda: "MiB are left" in d.task_log(upid), "it shows progress", PATIENCE, 0.1)
        begun = time.monotonic()
        calls, _ = trace_idle(d.pid, self.tmp + "/trace", 1.0)
        self.assertLess(sum("/web.pid" in call for call in calls) / (time.monotonic() - begun), 30, "libvirt's files are not polled")
        self.assertIn("guest-migration", d.pvesm("work", "list").out)
        self.assertIn("has not ended yet", d.wait_task(self.begin(self.n1))["exitstatus"])
        # AppArmor allows a guest's QEMU this name.
        self.assertTrue(list(pathlib.Path(self.n1.root, "run/libvirt").glob("**/*.tunnelmigrate.dest.web")))
        d.delete(d.task(upid))
        self.assertNotEqual(d.wait_task(upid)["exitstatus"], "OK")
        self.assert_runs_on(self.n1)
        d.done(self.begin(self.n1))
        self.assert_runs_on(self.n2)
        self.assertEqual(self.boots(), 1)

    def test_a_target_that_cannot_define_the_guest_fails_the_task_and_keeps_trying(self):
        self.start_guest()
        obstacle = pathlib.Path(self.n2.root, "etc/libvirt/qemu/web.xml.new")
        obstacle.mkdir(parents=True)
        self.assert_refused("It remains on node n1", "web", "n2", "--online")
        self.assert_runs_on(self.n1)
        obstacle.rmdir()
        with self.libvirtds[self.n2].hanging_in("started") as wait_hanging:
            upid = self.begin(self.n1)
            wait_hanging()
            obstacle.mkdir()
        self.assertIn("is unfinished: libvirt can't store the definition", self.n1.d.wait_task(upid, PATIENCE)["exitstatus"])
        self.assertEqual(self.states(), ["", "running"])
        obstacle.rmdir()
        self.assert_runs_on(self.n2)
        self.assertEqual(self.virsh(self.n2, "list", "--persistent", "--name").out.split(), ["web"])

    def test_all_guests_move_in_their_order(self):
        d = self.n1.d
        d.add_dir("own")
        self.start_guest("app")
        self.start_guest("db")
        self.add_guest("idle")
        self.add_guest("bound", storage="own")
        d.pvesm("guest", "policy", "set", "--order", "db,bound")
        r = d.pvesm("guest", "migrate-all", "n2", check=False, timeout=PATIENCE)
        self.assertIn("1 of 4 guests were not migrated", r.out + r.err)
        self.assertEqual(re.findall(r"migrating guest (\w+)", r.out + r.err), ["db", "bound", "app", "idle"])
        self.assertEqual((self.states("idle"), self.states("bound")), (["", "shut off"], ["shut off", ""]))
        self.assert_runs_on(self.n2, "db")
        self.n2.d.done(self.n2.d.post("/nodes/n2/migrateall", target="n1", vms="app,db", maxworkers=2))
        self.assert_runs_on(self.n1, "app")
        self.assert_runs_on(self.n1, "db")
        self.assertEqual(self.states("idle"), ["", "shut off"])

    # Guarantee: access
    def test_only_permitted_guests_move(self):
        run("ip", "addr", "add", "10.77.0.254/24", "dev", "br0")
        self.n1.d.stop()
        self.n1.start("--https-listen", "0.0.0.0:0")
        self.wait_linked()
        names = "300", "301", "302", "web"
        for name in names:
            self.add_guest(name)
        self.n1.d.pvesm("user", "add", "ann@pve")
        for path, role in ("/vms", "PVEVMAdmin"), ("/vms/300", "NoAccess"), ("/vms/301", "PVEAuditor"):
            self.n1.d.pvesm("acl", "add", path, "--users", "ann@pve", "--roles", role)
        ann = Https(self.n1.d, token=self.n1.d.pvesm("token", "add", "ann@pve", "ci", "--privsep", "0").out.strip())
        ann.host = self.n1.ip
        uuid = self.virsh(self.n1, "domuuid", "300").out.strip()
        self.refused(ann.request("POST", f"/nodes/n1/qemu/{uuid}/migrate", {"target": "n2"}), 403)
        self.assertIn("VM.Migrate", self.n1.d.wait_task(ann.post("/nodes/n1/migrateall", target="n2", vms=f"web,{uuid}"))["exitstatus"])
        self.n1.d.done(ann.post("/nodes/n1/migrateall", target="n2"))
        self.assertEqual([name for name in names if self.states(name)[0]], ["300", "301"])

    def test_what_cannot_migrate_is_refused(self):
        d = self.n1.d
        d.add_dir("own", nodes="n1")
        self.start_guest()
        self.add_guest("bound", storage="own")
        self.add_guest("usb", devices=USB)
        self.add_guest("wired", devices="<interface type='bridge'><source bridge='absent'/></interface>")
        self.assert_refused("without --online", "web", "n2")
        self.assert_refused("already on node n1", "web", "n1", "--online")
        self.assert_refused("not a member", "web", "n9", "--online")
        self.assert_refused("no guest 'none'", "none", "n2", "--node", "n1")
        self.assert_refused("invalid migration network", "web", "n2", "--online", "--migration_network", "fast")
        self.assert_refused("storage 'own' is not shared", "bound", "n2")
        self.assert_refused("uses devices of node n1", "usb", "n2")
        self.assert_refused("no bridge or interface 'absent'", "wired", "n2")
        web, bound, usb = (d.get(f"/nodes/n1/qemu/{name}/migrate") for name in ("web", "bound", "usb"))
        self.assertEqual([web[k] for k in ("running", "allowed_nodes", "not_allowed_nodes", "local_disks")], [1, ["n2"], {}, []])
        self.assertEqual(bound["not_allowed_nodes"]["n2"]["unavailable_storages"], ["own"])
        self.assertEqual([disk["volid"] for disk in bound["local_disks"]], [self.volids["bound"]])
        self.assertEqual((usb["allowed_nodes"], usb["local_resources"]), ([], ["hostdev0"]))
        self.migrate("usb", "n2", "--force")
        self.virsh(self.n2, "define", os.path.join(self.tmp, "web.xml"))
        self.assert_refused("choose one with --node", "web", "n2", "--online")
        self.assert_refused("another guest has the same name", "web", "n2", "--online", "--node", "n1")
        self.virsh(self.n2, "undefine", "web")
        with subprocess.Popen(["qemu-system-x86_64", "-name", "plain", "-S", "-m", "16", "-nodefaults", "-display", "none",
                               "-qmp", f"unix:{d.root}/plain.qmp,server=on,wait=off"], preexec_fn=die_with_parent) as p:
            try:
                wait_until(lambda: os.path.exists(d.root + "/plain.qmp"), "QEMU runs", PATIENCE)
                self.assert_refused("it is plain QEMU", "plain", "n2", "--online")
            finally:
                p.kill()
        os.makedirs(d.root + "/usr/sbin")
        pathlib.Path(d.root, "usr/sbin/qm").touch(0o755)
        self.assert_refused("use 'qm migrate'", "web", "n2", "--online", "--node", "n1")
        os.unlink(d.root + "/usr/sbin/qm")
        self.assert_runs_on(self.n1)

    def test_a_target_of_an_older_release_is_refused(self):
        self.start_guest()
        self.restart(self.n2, build=too_old_release())
        self.assert_refused("runs storaged 0.5.0, which is too old", "web", "n2", "--online", "--node", "n1")
        self.assertEqual(self.states(), ["running", ""])


class ColdStart(Migrating):
    # Guarantee: availability
    def test_guests_start_once_in_order_with_quorum_and_storage(self):
        n1, n2, libvirtd = self.n1, self.n2, self.libvirtds[self.n1]
        late = os.path.join(self.tmp, "late")
        os.makedirs(late)
        n1.d.post("/storage", type="dir", storage="late", path=late, shared=1, mkdir=0, **{"create-base-path": 0})
        names = ["db", "web", "app"]
        for name in (*names, "manual"):
            self.add_guest(name, storage="late" if name == "web" else "pool")
        n1.d.add_dir("own", nodes="n1")
        self.add_guest("firewall", storage="own")
        for name in (*names, "firewall"):
            self.virsh(n1, "autostart", name)
        n1.d.pvesm("guest", "policy", "set", "--order", "db,web")
        libvirtd.stop()
        for n in self.nodes:
            n.d.stop()
        n2.kill_corosync()
        os.rename(late, late + ".away")
        for path in (n1.root + "/run/storaged/autostart.json", libvirtd.top + "/run/libvirt/qemu/autostarted"):
            os.unlink(path)

        n1.start()
        wait_until(lambda: not n1.quorate(), "n1 has no quorum")
        libvirtd.start()
        self.assertEqual(self.virsh(n1, "list", "--name").out.split(), ["firewall"])
        self.virsh(n1, "destroy", "firewall")
        n2.start_corosync()
        n2.start()
        wait_until(lambda: "can't start all guests with autostart yet: guest web" in n1.d.log, "web waits for its storage", PATIENCE, 0.1)
        self.assertEqual(self.virsh(n1, "list", "--name").out.split(), ["db"])
        self.virsh(n1, "destroy", "db")
        n1.d.kill()
        os.rename(late + ".away", late)
        n1.start()
        wait_until(lambda: "guest app: started" in n1.d.log, "the last one starts", PATIENCE, 0.1)
        self.assertEqual(sorted(names, key=self.runs), names)
        self.virsh(n1, "destroy", "web")
        libvirtd.stop()
        libvirtd.start()
        self.restart(n1)
        self.assertEqual([self.boots(name) for name in (*names, "manual")], [1, 1, 1, 0])
        self.virsh(n1, "start", "web")

    def test_guests_without_an_order_start_together_and_none_holds_up_the_others(self):
        """libvirt hangs in the start of `a-hanging`, and refuses that of `b-broken`."""
        n1, libvirtd = self.n1, self.libvirtds[self.n1]
        pipe = os.path.join(self.tmp, "pipe")
        os.mkfifo(pipe)
        self.add_guest("a-hanging", devices=f"<serial type='file'><source path='{pipe}'/></serial>")
        self.add_guest("b-broken", devices="<interface type='bridge'><source bridge='missing0'/></interface>")
        for name in ("c", "d", "z-first"):
            self.add_guest(name)
        for name in self.volids:
            self.virsh(n1, "autostart", name)
        n1.d.pvesm("guest", "policy", "set", "--order", "z-first")
        n1.d.stop()
        libvirtd.stop()
        os.unlink(n1.root + "/run/storaged/autostart.json")
        libvirtd.start()
        n1.start()
        wait_until(lambda: self.runs("c") and self.runs("d"), "the guests after the one that hangs run", PATIENCE, 0.1)
        wait_until(lambda: "autostart: guest b-broken" in n1.d.log, "the failure is logged", PATIENCE, 0.1)
        self.assertNotIn("guest a-hanging", n1.d.log)
        self.assertEqual(min(("c", "d", "z-first"), key=self.runs), "z-first")
        self.addCleanup(os.close, os.open(pipe, os.O_RDWR))
        wait_until(lambda: "guest a-hanging: started" in n1.d.log, "the last one starts", PATIENCE, 0.1)
        self.assertEqual([self.boots(name) for name in self.volids], [1, 0, 1, 1, 1])
        self.assertEqual([self.held(name) for name in ("b-broken", "c")], [[], [("n1", 1)]])


if __name__ == "__main__":
    main(namespace=True)
