#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm inflate`: under a guest that writes, after kills, in a full group, and in a cluster that loses a node. Also the manual's rescue."""
import hashlib
import json
import os
import pathlib

from tests.lab.labkit import san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labthin import MIB, NO_GROWTH, PATIENCE, ThinCase
from tests.lib.project.manual import Manual

SIZE = 256  # MiB
BY_HAND = "inflate.continue=error:5"  # a fault: storaged continues no inflation by itself
FREE_ALL = "pvesm list ibm | grep -o '^ibm:[^ ]*' | sort -r | xargs -n1 pvesm free"


class InflateCase(ThinCase):
    def disk(self, vmid, snapshots=(), size=SIZE):
        """A stopped disk whose layers each have other data. It is removed when the test ends."""
        volume = self.alloc(1, vmid, f"{size}M")
        self.addCleanup(self.on, 1, f"pvesm free {volume}")
        for i, snapshot in enumerate((*snapshots, None), 1):
            self.run_on(1, f"pvesm activate {volume}; qemu-io -c 'write -P {i} {i}M 2M' $(pvesm path {volume}); pvesm deactivate {volume}")
            if snapshot:
                self.run_on(1, f"pvesm snapshot add {volume} {snapshot}")
        return volume

    def layers(self, volume, n=1):
        """{name: its row in LVM's report}"""
        report = self.run_on(n, "lvs --reportformat json --nosuffix --units b -o lv_name,lv_size,lv_tags,lv_skip_activation ibm")
        stem = volume.split(":")[1].removesuffix(".qcow2")
        return {row["lv_name"]: row for row in json.loads(report)["report"][0]["lv"] if stem in row["lv_name"]}

    def checksums(self, names, n=1):
        """Of what a guest would read from these active layers."""
        self.run_on(n, "".join(f"qemu-img convert -U -T none /dev/ibm/{name} /share/{name}.raw;" for name in names))
        sums = {}
        for name in names:
            copy = pathlib.Path(self.lab.share, f"{name}.raw")
            sums[name] = hashlib.sha1(copy.read_bytes()).hexdigest()
            copy.unlink()
        return sums

    def stopped_checksums(self, volume):
        self.run_on(1, f"pvesm activate {volume}")
        sums = self.checksums(self.layers(volume))
        self.run_on(1, f"pvesm deactivate {volume}")
        return sums

    def seqno(self):
        return int(self.run_on(1, "vgs --noheadings -o vg_seqno ibm"))

    def work(self, n=1):
        return [row for row in json.loads(self.run_on(n, "pvesm work list --output-format json")) if row["kind"] == "inflate"]

    def plan(self, what, status, n=1):
        code, text = self.on(n, f"pvesm inflate {what} --dry-run --output-format json", timeout=PATIENCE)
        self.assertEqual(code, status, text)
        return json.loads(text)

    def assert_full_size(self, volume, n=1, is_skipped=False):
        """The layers are what Proxmox VE's own code would have made."""
        name = volume.split(":")[1]
        measured = self.run_on(n, f"qemu-img measure --output=json -O qcow2 -o cluster_size=128k,extended_l2=on --size {SIZE}M")
        for layer, row in self.layers(volume, n).items():
            self.assertGreaterEqual(int(row["lv_size"]), json.loads(measured)["fully-allocated"], layer)
            tags = {tag for tag in row["lv_tags"].split(",") if not tag.startswith("storaged-snapshot/")}
            self.assertEqual(tags, {f"pve-vm-{name.split('-')[1]}", f"pve-{name}", f"storaged-size/{SIZE * MIB}"}, layer)
            self.assertEqual(bool(row["lv_skip_activation"]), is_skipped, layer)

    def interrupt(self, volume, faults):
        self.restart(1, faults)
        self.assertNotEqual(self.on(1, f"pvesm inflate {volume}", timeout=PATIENCE)[0], 0)


class OneNode(InflateCase):
    # Guarantee: no-lost-write
    def test_under_a_guest_that_writes(self):
        guest = self.filler(100, 200, size=f"{SIZE}M")
        guest.start(1)
        for snapshot in "first", "second":
            self.run_on(1, f"pvesm snapshot add {guest.volume} {snapshot}")
        snapshots = [name for name in self.layers(guest.volume) if name.startswith("snap_")]
        guest.qmp("stop")  # so that it still has work after the checksums
        before = self.checksums(snapshots)
        self.run_on(1, f"blockdev --setro /dev/ibm/{snapshots[0]}")
        guest.qmp("cont")
        self.tell("during", self.run_on(1, f"pvesm inflate {guest.volume}"))
        self.assertEqual(guest.said(), "", "the guest had finished before the inflation did")
        pauses = guest.pauses()
        guest.qmp("stop")
        self.assert_full_size(guest.volume)
        self.assertEqual(self.checksums(snapshots), before)
        self.assertEqual(self.run_on(1, f"blockdev --getro /dev/ibm/{snapshots[0]}"), "1")
        guest.qmp("cont")

        self.run_on(1, f"pvesm snapshot remove {guest.volume} first; pvesm snapshot remove {guest.volume} second")
        self.assertEqual([int(row["lv_size"]) > SIZE * MIB for row in self.layers(guest.volume).values()], [True])
        guest.wait_done()
        self.assertEqual(guest.pauses(), pauses)
        guest.finish()

    def test_a_guest_that_waits_for_space_is_resumed(self):
        self.restart(1, NO_GROWTH)
        self.run_on(1, "pvesm guest policy set --auto 0")
        self.addCleanup(self.run_on, 1, "pvesm guest policy set --auto 1")
        guest = self.filler(101, 64, size=f"{SIZE}M", burst=8)
        guest.start(1)
        guest.wait_state("io-error")
        self.run_on(1, f"pvesm inflate {guest.volume}")
        guest.finish()

    # Guarantee: no-lost-write
    def test_a_kill_after_each_command(self):
        """Each attempt gets one LVM command further. The worker dies, or the daemon does while it holds no lock."""
        volume = self.disk(102, ["first"])
        before, array = self.stopped_checksums(volume), os.stat(san.backing(self.lab, 1)).st_blocks
        self.restart(1, f"{BY_HAND} lvm.inflate.tagged=kill lvm.inflate.extended=kill lvm.inflate.finished=kill")
        for _command in "tag", "extend the top", "extend the snapshot", "finish the snapshot", "finish the top":
            seqno = self.seqno()
            self.assertNotEqual(self.on(1, f"pvesm inflate {volume}", timeout=PATIENCE)[0], 0)
            self.assertEqual(self.seqno(), seqno + 1)
            self.assertEqual([row["object"] for row in self.work()], [volume])
            self.assertEqual(self.stopped_checksums(volume), before)
        self.run_on(1, f"pvesm inflate {volume}")
        self.assert_full_size(volume)
        self.assertLess((os.stat(san.backing(self.lab, 1)).st_blocks - array) * 512, MIB, "the array has allocated the added extents")
        self.restart(1)
        wait_until(lambda: not self.work(), "no work is left", PATIENCE, 1)

    def test_a_restarted_daemon_finishes_by_itself(self):
        for vmid, fault in (103, "inflate.stepped=kill@2"), (133, "inflate.ended=kill"):
            volume = self.disk(vmid, ["first"])
            self.interrupt(volume, fault)
            self.restart(1)
            wait_until(lambda: not self.work(), "no work is left", PATIENCE, 1)
            self.assert_full_size(volume)

    def test_snapshots_wait_for_an_unfinished_inflation_or_its_abort(self):
        guest = self.filler(104, 8, size=f"{SIZE}M")
        volume = guest.volume
        self.run_on(1, f"pvesm snapshot add {volume} first; pvesm activate {volume}")
        self.interrupt(volume, f"{BY_HAND} lvm.inflate.before=error:5@3")
        sizes = self.lv_sizes()
        for command in "snapshot add {} second", "snapshot remove {} first", "snapshot rollback {} first", "reclaim {}", "resize {} 1G":
            self.refused(1, "pvesm " + command.format(volume), "is being inflated")
        guest.start(1)
        for command in "snapshot add {} second", "snapshot remove {} first":
            self.refused(1, "pvesm " + command.format(volume), "is being inflated")
        guest.finish()
        self.assertEqual(self.lv_sizes(), sizes)

        self.run_on(1, f"pvesm inflate {volume} --abort")
        self.assertEqual(self.work(), [])
        self.run_on(1, f"pvesm reclaim {volume}")
        self.assertLess(max(int(row["lv_size"]) for row in self.layers(volume).values()), SIZE * MIB / 2)

        self.interrupt(volume, f"{BY_HAND} lvm.inflate.finished=error:5@1")
        self.refused(1, f"pvesm inflate {volume} --abort", "no longer thin")
        self.restart(1, BY_HAND)
        self.run_on(1, f"pvesm inflate {volume}")
        self.assert_full_size(volume)
        self.assertEqual(self.work(), [])

    def test_an_overcommitted_group_is_left_unchanged(self):
        small, large = self.disk(105), self.disk(106, ["first"], size=1024)
        self.restart(1)  # the daemon may still be extending the disk that was written last
        seqno = self.seqno()
        plan = self.plan("ibm", 1)
        self.assertEqual([disk["volid"] for disk in plan["disks"]], [small, large])
        missing = (plan["needs"] - plan["available"]) // MIB
        self.refused(1, "pvesm inflate ibm", plan["error"], f"lacks {missing} MiB", "remove snapshots")
        self.refused(1, f"pvesm inflate {large}", "lacks")
        self.assertEqual((self.seqno(), self.work()), (seqno, []))

        self.run_on(1, f"pvesm snapshot remove {large} first")
        needs, sizes = self.plan("ibm", 0)["needs"], self.lv_sizes()
        self.run_on(1, "pvesm inflate ibm")
        self.assertEqual(sum(self.lv_sizes().values()) - sum(sizes.values()), needs)
        self.assertEqual(self.plan("ibm", 0)["disks"], [])

    def test_the_dry_run_names_a_command_for_each_obstacle(self):
        tree = self.disk(107, ["first", "second"])
        self.run_on(1, f"pvesm snapshot rollback {tree} first")
        template = self.run_on(1, f"pvesm template {self.disk(108)}").split()[-1].strip("'")
        clone = self.run_on(1, f"pvesm clone {template} 109").split()[-1].strip("'")
        self.addCleanup(self.run_on, 1, FREE_ALL)
        seqno = self.seqno()
        self.tell("before", self.on(1, "pvesm inflate ibm --dry-run --human 2>&1")[1])
        commands = {disk["volid"]: disk["remedy"] for disk in self.plan("ibm", 1)["disks"]}
        self.assertEqual(set(commands), {tree, template, clone})
        for volume, words in (tree, "(second)"), (template, "is a template"), (clone, "is a linked clone"), ("ibm", "is a template"):
            self.refused(1, f"pvesm inflate {volume}", words)
        self.assertEqual(self.seqno(), seqno)

        for volume in tree, clone, template:
            self.run_on(1, commands[volume])
        self.run_on(1, "pvesm inflate ibm")
        self.assertNotIn("storaged-thin", self.run_on(1, "lvs -o lv_tags ibm"))

    def test_a_clone_that_is_not_thin_is_an_obstacle_too(self):
        self.run_on(1, "pvesm set ibm --snapshot-as-volume-chain 1 --delete thin,thin-step,thin-overcommit")
        self.addCleanup(self.run_on, 1, f"pvesm set ibm --thin 1 --thin-step {self.STEP}")
        self.run_on(1, f"pvesm template {self.disk(112, size=16)}; pvesm clone ibm:base-112-disk-0.qcow2 113")
        self.addCleanup(self.run_on, 1, FREE_ALL)
        for disk in reversed(self.plan("ibm", 1)["disks"]):
            self.run_on(1, disk["remedy"])
        self.assertEqual(self.plan("ibm", 0)["disks"], [])
        self.assertEqual(len(self.lv_sizes()), 2)

    def test_the_rescue_of_the_manual(self):
        volume = self.disk(111, ["first", "second"])
        before = self.stopped_checksums(volume)
        self.restart(1)
        self.run_on(1, "pkill -F /run/storaged.pid; pidwait -F /run/storaged.pid || true")
        self.addCleanup(self.restart, 1)
        blocks = [Manual().block("reference/lun-format.md", words)
                  for words in ("lvchange -ay -K", "qemu-img convert", "for layer", "for layer", "lvchange -an")]
        self.run_on(1, "".join(blocks).replace("vm-100", "vm-111").replace("/srv/", "/share/"))
        rescued = pathlib.Path(self.lab.share, "rescued.raw")
        self.assertEqual(hashlib.sha1(rescued.read_bytes()).hexdigest(), before[volume.split(":")[1]])
        rescued.unlink()
        self.assert_full_size(volume)
        self.assertEqual(self.active(1), [])
        self.run_on(1, "lvchange -ay @pve-vm-111-disk-0.qcow2")
        self.assertEqual(self.checksums(before), before)
        self.run_on(1, "qemu-io -c 'write 0 256M' /dev/ibm/vm-111-disk-0.qcow2; lvchange -an @pve-vm-111-disk-0.qcow2")

    def test_other_refusals(self):
        volume = self.disk(110)
        config = "/etc/pve/nodes/n1/qemu-server/110.conf"
        self.run_on(1, f"mkdir -p {os.path.dirname(config)}; printf 'lock: snapshot\\nscsi0: {volume}\\n' > {config}")
        self.refused(1, f"pvesm inflate {volume}", "locked (snapshot)")
        self.run_on(1, f"rm {config}; pvesm activate {volume}; qemu-img snapshot -c inner $(pvesm path {volume}); pvesm deactivate {volume}")
        self.refused(1, f"pvesm inflate {volume}", "internal snapshots")
        self.refused(1, "pvesm inflate ibm:vm-999-disk-0.qcow2", "does not exist")
        self.refused(1, "pvesm inflate nowhere", "does not exist")
        self.refused(1, f"pvesm inflate {volume} --abort --dry-run", "no dry run")


class Dlm(InflateCase):
    LOCKING = "dlm"
    UP = ("--nodes", "2", "--luns", "1", "--size", "2048", "--lock", LOCKING, "--storaged")

    def test_active_and_inactive_disks_in_a_group_with_locks(self):
        active, inactive = self.disk(100, ["first"]), self.disk(101, ["first"])
        self.run_on(1, f"pvesm activate {active}")
        self.run_on(2, "pvesm inflate ibm")
        self.assertGreater(self.device_size(1, active), SIZE * MIB)
        for volume in active, inactive:
            self.assert_full_size(volume)


class Cluster(InflateCase):
    UP = ("--nodes", "3", "--luns", "1", "--size", "2048", "--lock", "none", "--cluster", "--storaged")

    def test_the_holder_does_the_work(self):
        guest = self.filler(100, 64, size=f"{SIZE}M", burst=8)
        guest.start(1, "-S")
        self.run_on(2, "pvesm inflate ibm")
        self.assert_full_size(guest.volume, is_skipped=True)
        self.assertGreater(self.device_size(1, guest.volume), SIZE * MIB)
        guest.qmp("cont")
        guest.wait_done()
        self.assertEqual(guest.pauses(), 0)
        guest.finish()

    # Guarantee: no-lost-write
    def test_the_next_holder_finishes_after_a_power_cut(self):
        volume = self.alloc(3, 101, f"{SIZE}M")
        self.run_on(3, f"pvesm activate {volume}; qemu-io -c 'write -P 7 0 4M' $(pvesm path {volume}); pvesm snapshot add {volume} first;"
                       f"pvesm activate {volume}")
        self.restart(3, "inflate.stepped=kill@2")
        self.faulty[3] = ""
        self.assertNotEqual(self.on(3, f"pvesm inflate {volume}", timeout=PATIENCE)[0], 0)
        self.fault("power-cut", 3)
        wait_until(lambda: "offline" in self.on(1, f"pvesm inflate {volume} 2>&1", timeout=PATIENCE)[1], "n3 is offline", PATIENCE, 2)
        self.assertEqual([(row["object"], row["node"]) for row in self.work()], [(volume, "n3")])

        self.run_on(1, f"pvesm fence n3; pvesm activate {volume} --force")
        wait_until(lambda: not self.work(), "no work is left", PATIENCE, 2)
        self.assert_full_size(volume, is_skipped=True)
        self.assertGreater(self.device_size(1, volume), SIZE * MIB)
        self.run_on(1, f"qemu-io -c 'read -P 7 0 4M' $(pvesm path {volume})")


if __name__ == "__main__":
    main()
