#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Thin disks grow under real guests on one node: in time, late, after a kill at each step, and in a full group."""
import json
import os

from tests.lab.labkit import libvirt, node
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labthin import MIB, NO_GROWTH, PATIENCE, Filler, ThinCase

NO_POLLING = "thin.poll=error:1"
PREPARE_MERGE = """import socket; s = socket.socket(socket.AF_UNIX); s.connect("/run/storaged/api.sock")
s.sendall(b"POST /api2/json/nodes/n1/storage/ibm/prepare-merge?volume={}&snapname=first&sync=1 HTTP/1.0\\r\\n\\r\\n")
answer = s.recv(4096); assert b" 200 " in answer, answer"""  # as the plugin for Proxmox VE does; pvesm has no such command


class Growth(ThinCase):
    def test_a_polled_guest_writes_four_times_the_first_size(self):
        guest = self.filler(100, 128, burst=2)
        self.assertEqual(self.device_size(1, guest.volume), 32 * MIB)
        guest.start(1)
        guest.finish()
        self.assertLess(self.device_size(1, guest.volume), 400 * MIB)
        self.tell("after", f"paused {guest.pauses()} times; {self.extensions(1, guest)}")

    def grows_before_it_is_full(self, guest):
        """The guest passes the threshold and stops short of the end, so no error of its disk can be the cause."""
        guest.wait_done()
        wait_until(lambda: self.device_size(1, guest.volume) > 32 * MIB, "the disk grows", 60, 0.5)

    # Guarantee: availability
    def test_polling_alone_is_enough(self):
        guest = self.filler(101, 28, burst=4)
        guest.start(1)
        self.grows_before_it_is_full(guest)

    def test_polling_sees_writes_that_are_still_in_the_page_cache(self):
        self.stop_writeback()
        guest = self.filler(115, 28, options=",cache.direct=off,cache.no-flush=on")
        guest.start(1)
        self.grows_before_it_is_full(guest)

    # Guarantee: true-copies
    def test_without_qmp_only_new_data_takes_space_also_if_it_is_never_flushed(self):
        self.grows_without_qmp(138, "none", rewrites=40, last_mib=160)  # beyond what the kernel's first trace covers

    # Guarantee: true-copies
    def test_without_qmp_writes_in_the_page_cache_count(self):
        self.stop_writeback()
        self.grows_without_qmp(139, "writeback", rewrites=1, last_mib=48)

    def stop_writeback(self):
        self.run_on(1, "echo 0 > /proc/sys/vm/dirty_writeback_centisecs; echo 19 > /proc/sys/vm/dirty_background_ratio")
        self.addCleanup(self.run_on, 1, "echo 500 > /proc/sys/vm/dirty_writeback_centisecs; echo 10 > /proc/sys/vm/dirty_background_ratio")

    def grows_without_qmp(self, vmid, cache, rewrites, last_mib):
        guest = self.filler(vmid, 1)
        run = f"/run/{guest.name}"
        self.run_on(1, f"mkfifo {run}.in; : > {run}.out; qemu-system-x86_64 -accel tcg,tb-size=16 -m 16 -nodefaults -display none -S"
                       f" -drive if=virtio,format=qcow2,cache={cache},file={guest.disk} -monitor pipe:{run} -pidfile {run}.pid -daemonize")
        self.wait_for_problem(1, "THIN_DISK_UNWATCHED", guest.volume)

        def write(mib):
            self.run_on(1, f"""n=$(grep -c 'VM status' {run}.out || true); printf 'qemu-io virtio0 "write -q {mib}M 4M"\\ninfo status\\n' > {run}.in
                               while test $(grep -c 'VM status' {run}.out) = $n; do sleep 0.2; done""")
        for _ in range(rewrites):
            write(0)
        self.assertLessEqual(self.device_size(1, guest.volume), 64 * MIB)
        for mib in range(4, last_mib, 4):
            wait_until(lambda end=mib + 6: self.device_size(1, guest.volume) >= end * MIB, "the disk grows ahead", 60, 0.2)
            write(mib)
        self.run_on(1, f"pid=$(cat {run}.pid); echo quit > {run}.in; while test -e /proc/$pid/fd/0; do sleep 0.1; done;"
                       f" qemu-io -c 'read -P 0xcd 0 {last_mib // 2}M' -c 'read -P 0xcd {last_mib // 2}M {last_mib // 2}M' {guest.disk}")

    # Guarantee: availability
    def test_qemus_event_alone_is_enough(self):
        self.restart(1, NO_POLLING)
        guest = self.filler(102, 28, burst=4, has_events=True)
        guest.start(1, "-S")
        wait_until(lambda: any(n["write_threshold"] == 24 * MIB for n in guest.qmp("query-named-block-nodes")), "a threshold", 60, 0.5)
        guest.qmp("cont")
        self.grows_before_it_is_full(guest)

    # Guarantee: availability
    def test_libvirt_sends_events_and_its_guest_is_resumed(self):
        libvirt.up(self.lab)
        self.restart(1, NO_POLLING)
        guest = self.filler(103, 28, burst=4)
        self.run_on(1, f"virsh -q create --paused {guest.domain()}")
        wait_until(lambda: f"threshold={24 * MIB}" in self.run_on(1, f"virsh domstats --block {guest.name}"), "a threshold", 60, 1)
        self.run_on(1, f"virsh resume {guest.name}")
        self.grows_before_it_is_full(guest)
        self.run_on(1, f"virsh destroy {guest.name}")

        self.restart(1, NO_GROWTH)
        guest = self.filler(104, 64, burst=8)
        self.run_on(1, f"virsh -q create {guest.domain()}")
        wait_until(lambda: "I/O error" in self.run_on(1, f"virsh domstate --reason {guest.name}"), "a pause", PATIENCE, 1)
        self.restart(1)
        guest.wait_done()
        self.run_on(1, f"virsh destroy {guest.name}; pvesm activate {guest.volume}")
        self.assertEqual(guest.numbers(1), guest.last)

    # Guarantee: availability
    def test_a_guest_that_somebody_has_paused_stays_paused(self):
        self.restart(1, NO_GROWTH)
        paused, full = self.filler(105, 28, burst=8), self.filler(106, 96, burst=8)
        paused.start(1)
        full.start(1)
        paused.wait_done()
        paused.qmp("stop")
        full.wait_state("io-error")
        self.assertIn("has not grown yet", self.run_on(1, "pvesm guest resume || true"))  # its flush would fail
        self.restart(1)
        self.grows_before_it_is_full(paused)
        full.finish()
        self.assertEqual(paused.state(), "paused")

    def test_a_skipped_guest_is_flushed_after_the_growth(self):
        self.restart(1, NO_GROWTH)
        guest = self.filler(131, 96, burst=8)
        self.run_on(1, f"pvesm guest policy set --skip {guest.name}")
        self.addCleanup(self.run_on, 1, "pvesm guest policy set --skip ''")
        guest.start(1)
        guest.wait_state("io-error")
        guest.qmp("trace-event-set-state", name="qcow2_cache_flush", enable=True)
        self.restart(1)
        wait_until(lambda: "qcow2_cache_flush" in self.run_on(1, f"cat /run/{guest.name}.log"), "the flush", 60, 0.5)
        self.assertEqual(guest.state(), "io-error")
        self.run_on(1, "pvesm guest policy set --skip ''")
        guest.finish()

    def test_a_guest_that_would_see_errors_is_refused(self):
        guest = self.filler(112, 28, options=",werror=report,rerror=stop")
        guest.start(1)
        guest.wait_state("paused")
        self.restart(1, NO_GROWTH)
        guest.qmp("cont")
        self.wait_for_problem(1, "THIN_DISK_STUCK", guest.volume)
        self.wait_for_problem(1, "THIN_DISK_UNSAFE", guest.volume)
        guest.finish()

        libvirt.up(self.lab)
        self.refused(1, "virsh create " + guest.domain("error_policy='report'"), "remove that attribute")
        self.refused(1, f"sed -i \"s/type='qcow2'/type='raw'/\" {guest.domain()} && virsh create {guest.domain()}", "set type='qcow2'")
        self.run_on(1, "virsh create --paused " + guest.domain("error_policy='stop'"))
        plugged, as_raw = self.filler(113, 1), self.filler(135, 1)
        self.addCleanup(self.run_on, 1, f"virsh destroy {guest.name}")
        (guest.share / "disk.xml").write_text(f"<disk type='block'><driver type='qcow2' cache='none' error_policy='ignore'/>"
                                              f"<source dev='{plugged.disk}'/><target dev='sda' bus='scsi'/></disk>")
        self.run_on(1, f"virsh attach-device {guest.name} /share/disk.xml")
        self.wait_for_problem(1, "THIN_DISK_UNSAFE", plugged.volume)
        self.run_on(1, f"virsh attach-disk {guest.name} {as_raw.disk} sdb --targetbus scsi")
        self.wait_for_problem(1, "GUEST_DISK_REMOVED", as_raw.volume)
        full_size = self.run_on(1, "pvesm set ibm --thin 0 && pvesm alloc ibm 136 '' 8M --format qcow2 && pvesm set ibm --thin 1").split("'")[1]
        self.run_on(1, f"pvesm activate {full_size} && virsh attach-disk {guest.name} $(pvesm path {full_size}) sdc --targetbus scsi")
        self.wait_for_problem(1, "GUEST_DISK_REMOVED", full_size)
        self.assertNotRegex(self.run_on(1, f"virsh domblklist {guest.name}"), "sdb|sdc")

    # Guarantee: availability
    def test_the_target_of_a_merge_grows_with_the_guests_layer(self):
        guest = self.filler(114, 100, size="1G", burst=8)
        self.run_on(1, f"V={guest.volume}; pvesm snapshot add $V first; pvesm snapshot add $V spoiled; pvesm snapshot rollback $V first;"
                       " pvesm activate $V")
        self.run_on(1, "lvchange --addtag storaged-deleting --addtag storaged-loose ibm/snap_vm-114-disk-0_spoiled.qcow2")  # by a failed merge
        guest.start(1, "-S")
        self.run_on(1, f"python3 -c {node.quote(PREPARE_MERGE.format(guest.volume))}")
        guest.qmp("block-commit", device="virtio0", base="/dev/ibm/snap_vm-114-disk-0_first.qcow2")
        guest.qmp("cont")
        guest.wait_done()
        wait_until(lambda: all(job["offset"] == job["len"] for job in guest.qmp("query-block-jobs")), "the merge catches up", PATIENCE, 1)
        self.assertEqual([job["status"] for job in guest.qmp("query-block-jobs")], ["ready"])
        self.assertGreater(self.lv_sizes()["snap_vm-114-disk-0_first.qcow2"], 100 * MIB)
        guest.finish()

    def test_a_kill_at_each_step(self):
        self.kill_at_each_step(107)

    def test_a_device_that_a_killed_lvextend_has_left_suspended_is_resumed(self):
        guest = self.filler(108, 48, burst=4)
        guest.start(1, "-S")
        # storaged dies with its lvextend. A living one could be tuning the new guest, whose monitor would then wait for the device.
        self.run_on(1, "pkill -KILL -F /run/storaged.pid; pidwait -F /run/storaged.pid || true")
        self.addCleanup(self.restart, 1)
        guest.qmp("query-status")
        self.run_on(1, f"dmsetup suspend {guest.disk}")
        guest.qmp("cont")
        self.restart(1)
        guest.finish()

    def test_a_full_group_pauses_only_those_that_need_a_block(self):
        self.fill_the_group(110)

    def test_a_disk_stops_at_its_full_size_and_grows_again_after_a_resize(self):
        guest = self.filler(109, 47, burst=8, size="48M")
        guest.start(1)
        guest.finish()
        self.assertEqual(self.device_size(1, guest.volume), 52 * MIB)
        self.run_on(1, f"pvesm resize {guest.volume} 1G; pvesm set ibm --thin 0")
        self.addCleanup(self.run_on, 1, "pvesm set ibm --thin 1")
        self.assertEqual(self.device_size(1, guest.volume), 52 * MIB)
        again = Filler(self, guest.volume, 80, burst=8)
        again.start(1)
        again.finish()

    def test_a_full_disk_grows_again_when_its_manager_enlarges_it_or_takes_a_snapshot_inside(self):
        guest = self.filler(132, 1, size="8M")
        guest.start(1, "-S")

        def write(pattern, start, end):
            """A write from the monitor fails where a guest's would wait, so it is repeated once there is room."""
            for mib in range(start, end, 8):
                line = {"command-line": f'qemu-io virtio0 "write -q -P {pattern} {mib}M 8M"'}
                guest.qmp("human-monitor-command", **line)
                wait_until(lambda: self.device_size(1, guest.volume) > guest.highest_offset(), "the disk has room", 60, 0.5)
                guest.qmp("human-monitor-command", **line)
        write(1, 0, 8)
        guest.qmp("blockdev-snapshot-internal-sync", device="virtio0", name="inside")
        write(2, 0, 8)
        guest.qmp("blockdev-snapshot-delete-internal-sync", device="virtio0", name="inside")
        guest.qmp("block_resize", device="virtio0", size=64 * MIB)
        write(2, 8, 64)
        guest.end()
        self.run_on(1, f"qemu-io -f qcow2 -c 'read -P 2 0 64M' {guest.disk}")
        self.assertEqual([row["size"] for row in json.loads(self.run_on(1, "pvesm list ibm --vmid 132 --output-format json"))], [64 * MIB])

    def test_a_copy_has_the_size_that_qemu_has_given_the_disk(self):
        guest = self.filler(133, 1, size="8M")
        guest.start(1, "-S")
        guest.qmp("block_resize", device="virtio0", size=64 * MIB)
        guest.end()
        self.run_on(1, f"pvesm deactivate {guest.volume}; pvesm copy {guest.volume} ibm:vm-134-disk-0")
        self.assertEqual(self.run_on(1, "lvs --noheadings --units m -o lv_size ibm/vm-134-disk-0").strip(), "64.00m")
        self.run_on(1, "pvesm free ibm:vm-134-disk-0")

    def test_a_full_image_that_is_defined_as_raw_is_refused(self):
        libvirt.up(self.lab)
        self.addCleanup(self.run_on, 1, "pvesm set ibm --thin 1; pvesm free ibm:vm-137-disk-0.qcow2")
        self.run_on(1, """pvesm set ibm --thin 0 --snapshot-as-volume-chain 1; pvesm alloc ibm 137 vm-137-disk-0.qcow2 8M --format qcow2
            echo "<domain type='qemu'><name>full</name><memory unit='MiB'>16</memory><os><type>hvm</type></os><devices><disk type='block'>
                  <driver type='raw'/><source dev='/dev/ibm/vm-137-disk-0.qcow2'/><target dev='vda'/></disk></devices></domain>" > /run/full.xml""")
        self.refused(1, "virsh create /run/full.xml", "set type='qcow2'")
        self.assertNotIn("lease", self.run_on(1, "pvesm holders ibm:vm-137-disk-0.qcow2"))

    def test_a_move_keeps_the_size_of_a_full_image_that_was_enlarged(self):
        self.addCleanup(self.run_on, 1, "pvesm set ibm --thin 1; pvesm remove files")
        self.run_on(1, """pvesm set ibm --thin 0 --snapshot-as-volume-chain 1; V=ibm:vm-142-disk-0.qcow2
            mkdir /run/files; pvesm add dir files --path /run/files --content images
            pvesm alloc ibm 142 vm-142-disk-0.qcow2 8M --format qcow2; pvesm activate $V; qemu-img resize /dev/ibm/vm-142-disk-0.qcow2 64M
            pvesm deactivate $V; pvesm move $V files --delete 1""")
        self.assertEqual([row["size"] for row in json.loads(self.run_on(1, "pvesm list files --output-format json"))], [64 * MIB])


class Trims(ThinCase):
    TRIM = "discard -q 100M 60M"

    def filled(self, vmid):
        """The guest will rewrite the beginning of an image of 68 MiB, on a volume of 128."""
        guest = self.filler(vmid, 6, size="1G")
        self.run_on(1, f"lvextend -L 128M {guest.disk}; qemu-io -t none -c 'write -P 0 0 7M' -c 'write 100M 60M' {guest.disk}")
        self.restart(1)
        return guest

    def mib(self, guest):
        return self.lv_sizes()[os.path.basename(guest.disk)] // MIB

    def wait_reduced(self, guest):
        wait_until(lambda: self.mib(guest) == 44 and not self.run_on(1, "ls /var/lib/storaged/loans"), "the room returns", PATIENCE, 1)

    def test_a_busy_monitor_is_not_taken_for_a_trim(self):
        guest = self.filler(190, 170, burst=2)
        guest.start(1)
        hold = f"import socket, time; s = socket.socket(socket.AF_UNIX); s.connect('/run/{guest.name}.qmp'); time.sleep({PATIENCE})"
        client = self.run_on(1, f'python3 -c "{hold}" > /dev/null 2>&1 < /dev/null & echo $!')
        self.run_on(1, f"until [ $(blockdev --getsize64 {guest.disk}) -gt {160 * MIB} ]; do sleep 1; done; kill {client}")
        guest.wait_done()
        self.assertNotIn(f"unused room of '{guest.volume}'", self.run_on(1, "cat /run/storaged.log"))
        guest.finish()

    def test_a_trim_returns_room_under_a_running_guest(self):
        guest = self.filled(140)
        guest.start(1)
        guest.wait_done()
        self.assertEqual(self.mib(guest), 128)
        for command in (self.TRIM, "flush"):
            guest.qmp("human-monitor-command", **{"command-line": f'qemu-io virtio0 "{command}"'})
        self.wait_reduced(guest)
        self.assertEqual(guest.state(), "running")
        guest.finish()
        self.tell("after", self.run_on(1, "grep 'was paused for' /run/storaged.log"))

    def test_room_from_an_earlier_trim_returns_under_libvirt_in_spite_of_a_kill(self):
        libvirt.up(self.lab)
        guest = self.filled(141)
        self.run_on(1, f"qemu-io -t none -d unmap -c '{self.TRIM}' {guest.disk}")
        self.restart(1, "loan.paused=kill")
        self.run_on(1, f"virsh -q create {guest.domain()}; pidwait -F /run/storaged.pid || true")
        self.assertEqual(self.run_on(1, f"virsh domstate {guest.name}"), "paused")
        self.restart(1)
        self.wait_reduced(guest)
        self.assertEqual(self.run_on(1, f"virsh domstate {guest.name}"), "running")
        guest.wait_done()
        self.run_on(1, f"virsh destroy {guest.name}; pvesm activate {guest.volume}")
        self.assertEqual(guest.numbers(1), guest.last)


if __name__ == "__main__":
    main()
