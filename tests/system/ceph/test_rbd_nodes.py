#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Two nodes and one rbd storage: exclusive access, fencing of dead nodes, and live migration."""
import contextlib
import json
import os
import signal
import subprocess
from pathlib import Path

from tests.lib.base.harness import main, needs_program, wait_until
from tests.lib.storage.ceph import CephNodes, Qemu, scaled


class Writer:
    """A program of a node that has an image open and writes on command."""

    def __init__(self, wrapper, path, *options):
        self.process = subprocess.Popen([*wrapper, "qemu-io", "-f", "raw", "-n", *options, path], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT, text=True)

    def say(self, command):
        """The answer's last line; qemu-io prompts after it."""
        self.process.stdin.write(command + "\n")
        self.process.stdin.flush()
        text = ""
        while not text.endswith("qemu-io> ") or len(text) < 12:
            piece = self.process.stdout.read(1)
            if not piece:
                raise AssertionError(f"qemu-io ended: {text}")
            text += piece
        return text

    def quit(self):
        self.process.communicate("quit\n", timeout=30)

    def end(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()
        self.process.stdout.close()


class Nodes(CephNodes):
    def setUp(self):
        super().setUp()
        self.frozen = set()
        self.clean_blocklist()
        self.pool = self.add_rbd()
        wait_until(lambda: any(r["storage"] == "kube" for r in self.n2.get("/nodes/n2/storage")), "n2 knows the storage")
        self.volid = self.n1.alloc("kube", vmid=100, size="8192")

    def tearDown(self):
        for pid in self.frozen:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)
        self.clean_blocklist()
        super().tearDown()

    def freeze(self, pid):
        os.kill(pid, signal.SIGSTOP)
        self.frozen.add(pid)

    def activate(self, node, **more):
        node.post(node.at("kube", "/activate"), volume=self.volid, **more)

    def fails_to_activate(self, node, **more):
        reply = node.request("POST", node.at("kube", "/activate"), dict(volume=self.volid, **more))
        return self.fails(reply)

    def writer(self, n):
        w = Writer(self.on(n), (self.n1 if n == 1 else self.n2).path(self.volid))
        self.addCleanup(w.end)
        return w

    def blocklist(self):
        return sorted(self.mon("osd dump")["blocklist"])

    def clean_blocklist(self):
        for address in self.blocklist():
            self.mon("osd blocklist", blocklistop="rm", addr=address)

    # --- who may
    # Guarantee: one-writer
    def test_open_elsewhere_is_named_and_not_disturbed(self):
        w = self.writer(2)
        w.say("write -P 7 0 4096")
        reason = self.fails_to_activate(self.n1)
        self.assertIn("client 10.77.1.2:0/", reason)
        self.assertIn(self.volid.split(":")[1], reason)
        self.assertIn("ops", w.say("write -P 7 4096 4096"), "it was not thrown out")
        self.assertEqual(self.blocklist(), [])
        w.quit()
        wait_until(lambda: not self.n1.get(self.n1.at("kube", "/holders"), volume=self.volid), "the image is closed")
        self.activate(self.n1)
        self.assertIn("n1", self.fails_to_activate(self.n2), "the lease")

    def test_a_renamed_image_gets_no_second_writer(self):
        self.python("for name in 'web01', 'other': rbd.RBD().create(io(sys.argv[1]), name, 1 << 20)", self.pool)
        self.n1.pvesm("activate", "kube:web01")
        self.python("rbd.RBD().rename(io(sys.argv[1]), 'web01', 'shop')", self.pool)
        self.assertIn("on node 'n1' under the name 'kube:web01'", self.n2.pvesm("activate", "kube:shop", check=False).err)
        self.n2.pvesm("activate", "kube:other")
        self.n1.pvesm("deactivate", "kube:web01")
        self.n2.pvesm("activate", "kube:shop")

    def test_a_renamed_volume_gets_no_second_writer(self):
        self.activate(self.n1)
        self.activate(self.n1)
        names = "vm-100-disk-0", "shop", "vm-200-disk-0", "vm-100-disk-7"
        for old, new in zip(names, names[1:]):
            with self.subTest(new):
                self.python("rbd.RBD().rename(io(sys.argv[1]), *sys.argv[2:])", self.pool, old, new)
                self.assertIn(f"on node 'n1' under the name '{self.volid}'", self.n2.pvesm("activate", "kube:" + new, check=False).err)
        self.n2.pvesm("activate", self.n2.alloc("kube", vmid=300, size="4096"))
        self.n1.pvesm("deactivate", self.volid)
        self.n2.pvesm("activate", "kube:" + names[-1])

    def test_a_reader_of_a_snapshot_blocks_no_guest(self):
        self.n1.pvesm("snapshot", "add", self.volid, "nightly")
        reader = Writer(self.on(2), self.n2.pvesm("path", self.volid, "--snapshot", "nightly").out.strip(), "-r")
        self.addCleanup(reader.end)
        self.assertIn("ops", reader.say("read 0 4096"))
        for node in self.n2, self.n1:
            self.activate(node)
            node.pvesm("deactivate", self.volid)
        self.python("rbd.Image(io(sys.argv[1]), 'vm-100-disk-0').update_features("
                    "rbd.RBD_FEATURE_EXCLUSIVE_LOCK | rbd.RBD_FEATURE_OBJECT_MAP | rbd.RBD_FEATURE_FAST_DIFF, False)", self.pool)
        self.assertIn("client 10.77.1.2:0/", self.fails_to_activate(self.n1), "without a lock, it may be a writer")

    # Guarantee: one-writer
    def test_holders_are_the_watchers(self):
        self.activate(self.n1)
        w = self.writer(1)
        self.assertIn("ops", w.say("write -P 7 0 4096"))
        rows = [r for r in self.n1.get(self.n1.at("kube", "/holders"), volume=self.volid) if "client" in r["what"]]
        self.assertEqual([(r["node"], r["exclusive"], r["what"].split(":")[0]) for r in rows], [("n1", 1, "client 10.77.1.1")])
        self.assertIn("on this node", self.deactivate_reason(self.n1))
        w.quit()
        self.n1.post(self.n1.at("kube", "/deactivate"), volume=self.volid)

    def deactivate_reason(self, node):
        reply = node.request("POST", node.at("kube", "/deactivate"), {"volume": self.volid})
        return self.fails(reply)

    # --- fencing
    def take_over(self):
        self.activate(self.n2, force=1, dead_node="n1")

    def frozen_writer(self):
        """A guest's client on n1, which then freezes with the node's storaged."""
        w = self.writer(1)
        self.assertIn("ops", w.say("write -P 7 0 4096"))
        self.freeze(w.process.pid)
        self.freeze(self.n1.pid)
        return w

    def assert_harmless(self, w):
        """The new holder writes; the old one wakes up, writes, and fails; the new holder's data stay."""
        new = self.writer(2)
        self.assertIn("ops", new.say("write -P 9 0 8192"))
        os.kill(w.process.pid, signal.SIGCONT)
        answer = w.say("write -P 7 0 8192")
        self.assertIn("failed", answer)
        self.assertIn("shutdown", answer.lower())
        self.assertIn("ops", new.say("read -P 9 0 8192"))
        self.assertNotIn("verification failed", new.say("read -P 9 0 8192"))

    # Guarantee: one-writer
    def test_a_frozen_client_is_fenced_and_writes_nothing_when_it_comes_back(self):
        self.activate(self.n1)
        w = self.frozen_writer()
        self.take_over()
        self.assertIn("10.77.1.1:0/0", self.blocklist(), "all of the node: its client was opened after the record")
        self.assert_harmless(w)
        self.assertNotIn("10.77.1.2:0/0", self.blocklist())

    def use_plain_user(self):
        """With the capabilities that the manual asks for, and no more."""
        keyring = self.new_key("plain", mon="profile rbd", osd="profile rbd")
        with open(os.path.join(self.tmp, "plain.keyring"), "w", encoding="utf-8") as f:
            f.write(keyring)
        self.n1.pvesm("set", "kube", "--username", "plain", "--keyring", f.name)
        wait_until(lambda: "id=plain" in self.n2.path(self.volid), "n2 knows the user")

    # Guarantee: one-writer
    def test_with_profile_rbd_alone_a_node_without_recorded_clients_is_fenced(self):
        self.use_plain_user()
        self.activate(self.n1)
        w = self.frozen_writer()
        self.take_over()
        address, client = self.blocklist()
        self.assertEqual(address, "10.77.1.1:0/0")
        self.assertRegex(client, r"^10\.77\.1\.1:0/[1-9]")
        self.mon("osd blocklist", blocklistop="rm", addr=address)  # as after a day
        self.assert_harmless(w)

    # Guarantee: one-writer
    def test_without_the_right_to_undo_the_recorded_client_alone_is_fenced(self):
        self.use_plain_user()
        self.activate(self.n1)
        w = self.frozen_writer()
        os.kill(self.n1.pid, signal.SIGCONT)
        self.activate(self.n1)  # as the hook does when the guest runs: now its client is recorded
        client, = [r["what"].split()[1] for r in self.n1.get(self.n1.at("kube", "/holders"), volume=self.volid) if "client" in r["what"]]
        self.freeze(self.n1.pid)
        self.take_over()
        self.assertEqual(self.blocklist(), [client])
        self.assert_harmless(w)

    # Guarantee: one-writer
    def test_a_client_that_came_after_the_recorded_one_is_fenced_too(self):
        """The guest was stopped and started again, and nobody activated its volume anew."""
        self.use_plain_user()
        self.activate(self.n1)
        first = self.writer(1)
        self.assertIn("ops", first.say("write -P 7 0 4096"))
        self.activate(self.n1)
        first.quit()
        w = self.frozen_writer()
        self.take_over()
        self.assertEqual(len(self.blocklist()), 2)
        self.assertNotIn("10.77.1.1:0/0", self.blocklist())
        self.assert_harmless(w)

    def fence_n1(self):
        """n2 takes the volume over. n1 then runs on, and finds itself blocklisted."""
        self.activate(self.n1)
        self.freeze(self.n1.pid)
        self.take_over()
        os.kill(self.n1.pid, signal.SIGCONT)

    def pretend_reboot(self):
        """Dates the record of the takeover back to before this machine's boot."""
        path, = Path(self.n1.root, "etc/pve/priv/storaged/blocklist").iterdir()
        record = json.loads(path.read_text())
        record["made"] -= int(float(Path("/proc/uptime").read_text("ascii").split()[0])) + 600
        path.write_text(json.dumps(record))

    def wait_reason(self, words):
        wait_until(lambda: words in self.n1.status("kube").get("reason", ""), words)

    # Guarantee: one-writer
    def test_the_fenced_node_comes_back_only_by_a_reboot(self):
        self.fence_n1()
        self.wait_reason("took over from it; reboot it")
        self.n2.settled("kube", "active")
        self.assertIn("10.77.1.1:0/0", self.blocklist())
        self.pretend_reboot()
        wait_until(lambda: "10.77.1.1:0/0" not in self.blocklist(), "n1 takes its old entry away", 60, 0.2)
        self.n1.settled("kube", "active")

    # Guarantee: other-protections
    def test_an_entry_of_the_administrator_outlasts_a_takeover_and_a_reboot(self):
        self.activate(self.n1)
        uptime = float(Path("/proc/uptime").read_text("ascii").split()[0])
        # It looks like that of a takeover from before this machine's boot.
        self.mon("osd blocklist", blocklistop="add", addr="10.77.1.1:0/0", expire=365 * 86400 - uptime - 600)
        entries = self.mon("osd dump")["blocklist"]
        self.wait_reason("storaged has no record of that entry")
        self.take_over()
        self.n1.stop()
        self.n1 = self.start_node(1)
        self.wait_reason("storaged has no record of that entry")
        self.assertEqual(self.mon("osd dump")["blocklist"], entries)

    def test_a_fenced_node_whose_user_may_not_undo_it_says_who_has_to(self):
        self.use_plain_user()
        self.fence_n1()
        self.wait_reason("reboot it, then an administrator must run `ceph osd blocklist rm 10.77.1.1:0/0`")
        self.pretend_reboot()
        self.wait_reason("took over from it; an administrator must run `ceph osd blocklist rm 10.77.1.1:0/0`")
        self.mon("osd blocklist", blocklistop="rm", addr="10.77.1.1:0/0")
        self.n1.settled("kube", "active")

    def test_a_rebooted_node_lifts_its_entry_with_the_key_of_the_administrator(self):
        self.use_plain_user()
        Path(self.n1.root, "etc/pve/priv/ceph.client.admin.keyring").write_text(self.admin_keyring(), "utf-8")
        self.fence_n1()
        self.wait_reason("reboot it, then it is unfenced automatically")
        self.assertEqual(self.blocklist(), ["10.77.1.1:0/0"])
        self.pretend_reboot()
        wait_until(lambda: not self.blocklist(), "n1 takes its old entry away", 60, 0.2)
        self.n1.settled("kube", "active")

    # Guarantee: one-writer
    def test_a_fenced_node_is_repaired_after_its_boot_only(self):
        there = ("--check", "STORAGED_BLOCKLISTED", "--monhost", self.ADDRESSES[0], "--keyring", os.path.join(self.tmp, "kube.keyring"))
        self.fence_n1()
        self.n1.pvesm("set", "kube", "--disable", "1")  # an active one comes back by itself
        self.assertIn("10.77.1.1:0/0", self.n1.pvesm("ceph", "health", *there[2:]).out)
        r = self.n1.pvesm("ceph", "repair", *there, check=False)
        self.assertNotEqual(r.rc, 0)
        self.assertIn("reboot", r.out + r.err)
        self.pretend_reboot()
        self.n1.pvesm("ceph", "repair", *there, "--dry-run", "1")
        self.assertIn("10.77.1.1:0/0", self.blocklist())
        self.n1.pvesm("ceph", "repair", *there)
        self.assertEqual(self.blocklist(), [])
        self.n1.pvesm("set", "kube", "--disable", "0")
        self.n1.settled("kube", "active")

    # --- a guest that moves
    # Guarantee: one-writer
    @needs_program("qemu-system-x86_64")
    def test_a_guest_migrates(self):
        self.activate(self.n1)
        nodes, times = {1: self.n1, 2: self.n2}, []
        guest = Qemu(self.on(1), self.tmp, "guest0", self.n1.path(self.volid))
        self.addCleanup(lambda: guest.end())  # pylint: disable=unnecessary-lambda
        guest.qmp("cont")
        guest.io("write -P 1 0 4k")
        here = 1
        for number in range(1, scaled(20) + 1):
            there = 3 - here
            nodes[here].pvesm("migrate", "prepare", self.volid, "--target", f"n{there}")
            self.activate(nodes[there], mode="shared")
            address = f"tcp:{self.address(there)}:4444"
            target = Qemu(self.on(there), self.tmp, f"guest{number}", nodes[there].path(self.volid), incoming=address)
            self.addCleanup(target.end)
            times.append(guest.migrate_to(address))
            target.qmp("cont")
            self.assertNotIn("failed", target.io(f"read -P {number} 0 4k"))
            target.io(f"write -P {number + 1} 0 4k")
            guest.quit()
            nodes[here].pvesm("migrate", "commit", self.volid)
            wait_until(lambda h=here, t=there: f"n{h}" not in [r.get("node") for r in nodes[t].get(nodes[t].at("kube", "/holders"),
                                                                                                volume=self.volid)], "the source is out")
            guest, here = target, there
        self.assertEqual(self.blocklist(), [], "moving fences nobody")
        print(f"      {len(times)} migrations, {min(t for t, _ in times)}-{max(t for t, _ in times)} ms, downtime at most "
              f"{max(d for _, d in times)} ms", flush=True)


if __name__ == "__main__":
    main()
