#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""`pvesm top`, its metrics and its alarm, with a recorded SAN. tests/lab/scenarios/lab_top.py has the real one."""
import json
import os
import select
import signal
import subprocess
import termios
import time
import unittest
from pathlib import Path

from tests.lib.api import openapi
from tests.lib.api.accounts import AccessTest
from tests.lib.api.monitoring import Clock, Inbox, RecordedSan, replace, run_round
from tests.lib.base.harness import BUILD, DaemonTest, main, needs_program, needs_root, run, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.guests.migrating import Migrating
from tests.lib.guests.qemuguest import QEMU, QemuGuest, write_conf
from tests.lib.releases.release import ReleaseNode, previous_release
from tests.lib.storage.diskstats import Traffic
from tests.lib.storage.recorded import FIRST

SECOND = FIRST[:-1] + "2"


def wait_for_states(daemon, *states):
    def ask():
        answer = daemon.get("/cluster/io")
        return tuple(node["state"] for node in answer["nodes"]) == states and answer
    return wait_until(ask, f"the nodes are {states}", 90, 0.3)


def metrics(client):
    return client.request("GET", "/metrics", base="").body.decode()


def add_real_device(test, root):
    """Returns a loop device, and shows it with the real kernel's counters below the root."""
    Path(test.tmp, "image").write_bytes(bytes(1 << 20))
    device = run("losetup", "--find", "--show", test.tmp + "/image").out.strip()
    test.addCleanup(run, "losetup", "--detach", device)
    for path in "/proc/diskstats", device:
        os.makedirs(os.path.dirname(root + path), exist_ok=True)
        os.symlink(path, root + path)
    return device


class OneNode(AccessTest):
    def add_san(self):
        Traffic(self, self.root, {"dm-1": 30, "sdg": 90})
        RecordedSan(self.d).fail(1)
        return wait_for_states(openapi.watch(self.d), "ok")

    def test_luns_and_paths(self):
        self.d.add_dir("files", content="images")
        answer = self.add_san()
        self.assertEqual([(row["wwid"], row["latency"]) for row in answer["luns"]], [(SECOND, 0.03), (FIRST, 0.001)])
        self.assertAlmostEqual(answer["luns"][0]["read_throughput"] / answer["luns"][0]["iops"], 4096, delta=5)
        self.assertNotIn("write_latency", answer["luns"][0])
        self.assertEqual([row["dev"] for row in answer["paths"] if row["state"] == "failed"], ["sda"])
        self.assertEqual(self.d.get(f"/nodes/n1/luns/{SECOND}/io")[-1]["latency"], 0.03)
        self.assertEqual(self.d.pvesm("top", "--sort", "iops", "--output-format", "json").json["luns"][0]["wwid"], FIRST)

        printed = self.d.pvesm("top", "paths")
        self.assertEqual(len(printed.lines), 9)
        self.assertRegex(printed.lines[1], rf"^n1 +{SECOND} sdg +\d+ +\d+ +0 +90.00 +0 ok +10.77.(\d).1 10.77.\1.20\d:3260$")
        printed = self.d.pvesm("top", "--storage", "files")
        self.assertEqual((printed.out, printed.err), ("", "The kernel has no I/O counters for the disks on: files\n"))
        for words in ["nonsense"], ["--sort", "nonsense"], ["--node", "nonsense"], ["--storage", "nonsense"]:
            self.cli_refused(self.d.pvesm("top", *words, check=False), text="nonsense")

        values = dict(line.split() for line in metrics(self.d).splitlines() if line.startswith("storaged_lun_io"))
        seconds, size, count = (float(values[f'storaged_lun_io_{name}_total{{node="n1",direction="read",wwid="{SECOND}"}}'])
                                for name in ("seconds", "bytes", "requests"))
        self.assertEqual((round(seconds / count, 6), size / count), (0.03, 4096))

        for name, acl, n_rows in ("ann", "/nodes/n1 PVEAuditor", 10), ("bob", "/storage PVEAuditor", 0):
            answer = self.account(name, acl).get("/cluster/io")
            self.assertEqual(len(answer["luns"] + answer["paths"]), n_rows)

    def test_missing_counters_are_reported(self):
        wait_for_states(self.d, "failed")
        self.assertIn("Figures of node 'n1' are missing: can't read /proc/diskstats", self.d.pvesm("top").err)

    def test_a_terminal_is_refreshed_and_restored(self):
        self.add_san()
        for ending, status in ("q", 0), (signal.SIGTERM, -signal.SIGTERM):
            ours, theirs = os.openpty()
            self.addCleanup(os.close, ours)
            self.addCleanup(os.close, theirs)
            termios.tcsetwinsize(theirs, (14, 80))
            usual, text = termios.tcgetattr(theirs), b""
            top = self.enterContext(subprocess.Popen([BUILD + "/pvesm", "--root", self.root, "top"], stdin=theirs, stdout=theirs,
                                                     env=dict(os.environ, TERM="xterm")))
            self.addCleanup(top.kill)
            while text.count(b"\033[H") < 2:
                self.assertTrue(select.select([ours], [], [], 60)[0], text)
                text += os.read(ours, 4096)
            screen = text.decode().split("\033[H")[1]
            self.assertEqual(screen.count("\n"), 13, screen)
            self.assertRegex(screen, r"(?s)\.\.0ab00002 .*iB.* 30\.00 .*\(\d more; ")
            wait_until(lambda: termios.tcgetattr(theirs) != usual, "top waits for a key")
            if ending == "q":
                os.write(ours, b"q")
            else:
                top.send_signal(ending)
            self.assertEqual((top.wait(60), termios.tcgetattr(theirs)), (status, usual))

    @needs_root()
    @needs_program(QEMU)
    def test_guests_and_rights(self):
        device = add_real_device(self, self.root)
        self.d.add_dir("files", content="images")
        volume = self.d.alloc("files", 101)
        for vmid, disk, path in (100, device, device), (101, volume, self.d.path(volume)):
            write_conf(self.d, vmid, f"virtio0: {disk}\n")
            QemuGuest(self, self.d, vmid, [path])
        openapi.watch(self.d)
        wait_until(lambda: any(row.get("write_iops") for row in self.d.get("/cluster/io", guest=100)["disks"]), "writes show", 90, 0.5)
        self.assertRegex(self.d.pvesm("top", "--guest", "101").out, rf"Volume\nn1 +101 +virtio0 +- +- +- no-counters +- {volume}\n$")

        def seen(client):
            answer = client.get("/cluster/io")
            return [(row["guest"], row.get("volid")) for row in answer["disks"]], "files" in json.dumps(answer)
        self.assertEqual(seen(self.d), ([("100", None), ("101", volume)], True))
        self.assertEqual(seen(self.account("nobody")), ([], False))
        owner = self.account("owner", "/vms/101 PVEAuditor")
        self.assertEqual(seen(owner), ([("101", None)], False))
        self.fails(owner.request("GET", "/cluster/io", {"storage": "files"}))
        ann = self.account("ann", "/ PVEAuditor", "/storage/files NoAccess")
        bob = self.account("bob", "/ PVEAuditor", "/vms/100 NoAccess")
        self.assertEqual((seen(ann), seen(bob)), (([("100", None)], False), ([("101", volume)], True)))
        self.assertEqual(['guest="100",disk="virtio0"' in metrics(client) for client in (ann, bob)], [True, False])
        self.assertNotIn('guest="101"', metrics(self.d))


class Libvirt(Migrating):
    def test_a_domain_on_another_node(self):
        device = add_real_device(self, self.n1.root)
        self.start_guest(devices=f"<disk type='block'><source dev='{device}'/><target dev='vdb' bus='virtio'/></disk>")
        disks = wait_until(lambda: self.n2.d.get("/cluster/io", guest="web")["disks"], "the disks show", 90, 0.5)
        self.assertEqual([(row["node"], row["disk"], row["counted"]) for row in disks], [("n1", "vdb", 1), ("n1", "vda", 0)])

    def test_only_the_guests_own_requests_count(self):
        device = add_real_device(self, self.n1.root)
        self.start_guest(devices=f"<disk type='block'><driver cache='none'/><source dev='{device}'/><target dev='vdb' bus='virtio'/></disk>")

        def disk_after_a_read_by_the_node():
            run("dd", "if=" + device, "of=/dev/null", "bs=64k", "iflag=direct")
            answer = self.n1.d.get("/cluster/io", guest="web")
            return answer["nodes"][0]["state"] == "ok" and next(row for row in answer["disks"] if row["disk"] == "vdb")
        self.assertEqual(wait_until(disk_after_a_read_by_the_node, "the figures come", 90, 0.2)["read_iops"], 0)
        as_guest = "qemu-monitor-command", "web", "--hmp", 'qemu-io -d /machine/peripheral/virtio-disk1/virtio-backend "aio_read -q 0 8k"'

        def own_reads():
            self.virsh(self.n1, *as_guest)
            found = disk_after_a_read_by_the_node()
            return found and found["read_iops"] > 0 and found
        row = wait_until(own_reads, "the guest's reads show", 90, 0.2)
        self.assertAlmostEqual(row["read_throughput"] / row["read_iops"], 8192, delta=1000)


class Alarm(DaemonTest):
    wants_daemon = False

    def pass_minutes(self, count):
        def is_sampled():
            self.d.get("/nodes/n1/io")
            return any(point["time"] >= self.minute for point in self.d.get(f"/nodes/n1/luns/{FIRST}/io"))
        for _ in range(count):
            self.minute += 60
            self.clock.set(self.minute)
            wait_until(is_sampled, "the new minute has a sample", 50, 0.3)
            run_round(self.d)

    def test_a_slow_path_raises_one_alarm_which_outlasts_a_restart(self):
        self.clock, self.minute = Clock(self.tmp), int(time.time()) // 60 * 60
        self.clock.set(self.minute)
        self.daemon_env = self.clock.env
        traffic = Traffic(self, self.root, {"sda": 25, "sdb": 25, "sdc": 25})  # sda and sdb have the same ports
        san = RecordedSan(self.start_daemon())
        maps = json.loads(Path(san.maps).read_text())
        next(path for path in maps["maps"][0]["path_groups"][0]["paths"] if path["dev"] == "sdc")["chk_st"] = "ghost"
        replace(san.maps, json.dumps(maps))
        san.reread()
        self.d.pvesm("monitor", "set", "--delay", "0")
        inbox = Inbox(self.d, self.tmp)

        def alarms():
            return [row["id"] for row in self.d.get("/cluster/alarms") if row["code"] == "path-slow"]
        self.pass_minutes(2)
        self.assertEqual(alarms(), [])
        self.pass_minutes(2)
        paths = {row["dev"]: row for row in self.d.get("/cluster/io")["paths"]}
        self.assertEqual([paths[dev]["state"] for dev in ("sda", "sdb", "sdc", "sdd")], ["slow", "slow", "standby", "ok"])
        near, far = paths["sda"]["node_port"], paths["sda"]["array_port"]
        alarm = f"path-slow:n1:{near}-{far}"
        self.assertEqual(inbox.expect(alarm, "raised", self.d)["summary"], f"the path from port {near} of node 'n1' to array port {far} is slow: "
                         f"a request to LUN {FIRST} takes 25.0 ms, but 1.0 ms on the other paths")
        self.d.pvesm("alarm", "ack", alarm)

        self.d.stop()
        traffic.msec.update(sda=1, sdb=1)
        self.start_daemon()
        self.pass_minutes(1)
        self.assertEqual(alarms(), [alarm])
        self.pass_minutes(4)
        self.assertEqual(alarms(), [])


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class Cluster(ClusterfsTest):
    node_class = ReleaseNode

    def test_old_hung_and_offline_nodes_are_named(self):
        n1, n2, n3 = self.nodes
        for n in self.nodes:
            n.start_fs()
        for n in self.nodes:
            wait_until(n.is_writable, f"{n.name}: clusterfs is quorate", 60)
        n3.build = previous_release()
        for n in self.nodes:
            Traffic(self, n.root, {"dm-0": 10 * n.id})
            n.start()
        for n in n1, n2:
            RecordedSan(n.d)
        answer = wait_for_states(n1.d, "ok", "ok", "ok")
        self.assertEqual([(row["node"], row["latency"]) for row in answer["luns"][:2]], [("n2", 0.02), ("n1", 0.01)])
        self.assertEqual({row["node"] for row in n1.d.get("/cluster/io", node="n2")["paths"]}, {"n2"})

        n3.d.kill()
        n3.kill_corosync()
        os.kill(n2.d.pid, signal.SIGSTOP)
        try:
            self.within(2, lambda: n1.d.get("/cluster/io"))
            answer = wait_for_states(n1.d, "ok", "failed", "offline")
        finally:
            os.kill(n2.d.pid, signal.SIGCONT)
        self.assertEqual({row["node"] for row in answer["luns"]}, {"n1"})
        wait_for_states(n1.d, "ok", "ok", "offline")


if __name__ == "__main__":
    main(namespace=True)
