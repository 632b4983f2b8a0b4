#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A chain of snapshot files changes under a real QEMU that takes no locks and keeps writing."""
import os

from tests.lib.base.harness import DaemonTest, MiB, main, needs_program, qemu_img_info
from tests.lib.guests.qemuguest import QemuGuest, damage, numbers
from tests.lib.kernel.livechain import TOP, LiveChain

FILE = "vm-100-disk-0.qcow2"


@needs_program("qemu-system-x86_64")
class Live(DaemonTest):
    def setUp(self):
        super().setUp()
        self.d.add_dir("st", **{"snapshot-as-volume-chain": 1})
        self.volume = self.d.alloc("st", name=FILE, size="8M")
        self.path = self.d.path(self.volume)
        self.live = LiveChain(lambda: self.d.get(self.d.at("st", "/chain"), volume=self.volume), self.step)
        self.boot()

    def boot(self):
        self.d.pvesm("activate", self.volume)
        self.live.restart_count(self.path)
        self.guest = QemuGuest(self, self.d, 100, [], more=self.live.options())
        self.live.qmp = self.guest.qmp
        self.live.writes()

    def halt(self):
        self.guest.qmp("stop")
        self.guest.kill()

    def verify(self):
        self.live.writes()
        self.halt()
        self.live.check(self.path)
        self.assertGreater(max(numbers(self.path)), 2)
        self.assertEqual(damage(self.path), [])

    def request(self, **params):
        return self.d.request("POST", self.d.at("st", "/chain"), {"volume": self.volume, **params})

    def step(self, **params):
        """Twice: a caller that got no answer repeats the step."""
        for _ in range(2):
            self.d.post(self.d.at("st", "/chain"), volume=self.volume, **params)

    def files(self):
        return sorted(os.listdir(os.path.dirname(self.path)))

    def refuses(self, text, **params):
        before = self.files()
        reply = self.request(**params)
        self.assertGreaterEqual(reply.status, 400, params)
        self.assertIn(text, str(reply.message) + str(reply.errors))
        self.assertEqual(self.files(), before)

    def story(self):
        live, marks = self.live, {}
        for name in ("aa", "bb", "cc", "dd"):
            live.snapshot(name)
            marks[name] = live.marks
            if name == "aa":
                live.resize(16 * MiB)
            if name in ("bb", "dd"):
                live.lap()
        self.assertEqual([(i["name"], i.get("parent"), i["size"] // MiB) for i in live.chain()],
                         [(TOP, "dd", 16), ("dd", "cc", 16), ("cc", "bb", 16), ("bb", "aa", 16), ("aa", None, 8)])
        for name, left in (("bb", ["dd", "cc", "aa"]), ("aa", ["dd", "cc"]), ("dd", ["cc"])):
            live.delete(name)
            self.assertEqual(live.names(), [TOP, *left])
            live.check(live.image("cc")["path"], marks["cc"])
        live.delete("cc")
        self.assertEqual(live.chain(), [{"name": TOP, "path": self.path, "size": 16 * MiB}])
        self.verify()
        self.assertEqual(self.files(), [FILE])

    # Guarantee: no-lost-write
    def test_snapshots_come_and_go(self):
        self.story()

    # Guarantee: no-lost-write
    def test_the_worker_is_killed_at_each_step(self):
        points = {"add": ["snapshot.created", "snapshot.linked"], "drop": ["chain.renaming"], "rename": ["chain.renaming"], "resize": []}
        killed = set()

        def step(**params):
            for point in ("chain.before", *points[params["step"]], "chain.done"):
                self.d.stop()
                self.start_daemon(env={"STORAGED_FAULTS": f"dir.{point}=kill"})
                reply = self.request(**params)
                if reply.status != 200:
                    self.assertIn("worker", reply.message)
                    killed.add((params["step"], point))
            self.d.stop()
            self.start_daemon()
            self.step(**params)
        self.live.step = step
        self.story()
        self.assertLessEqual({(s, p) for s in points for p in ("chain.before", *points[s])} | {("add", "chain.done"), ("resize", "chain.done")},
                             killed)

    # Guarantee: no-lost-write
    def test_images_that_qemu_needs_are_kept(self):
        for name in ("aa", "bb"):
            self.live.snapshot(name)
        for name in (TOP, "aa", "bb"):
            self.refuses("is still open", step="drop", snapname=name)
        self.refuses("already has", step="add", snapname="bb")
        self.refuses("already has", step="rename", snapname="aa", target="bb")
        self.refuses("already has", step="rename", snapname="bb", target=TOP)
        self.refuses("invalid snapshot name", step="add", snapname=TOP)
        self.refuses("invalid snapshot name", step="rename", snapname="aa")
        self.refuses("be shrunk", step="resize", snapname="aa", bytes=MiB)
        self.live.lap()
        self.live.merge("bb")
        self.refuses("is still open", step="drop", snapname="bb")
        self.verify()

    # Guarantee: no-lost-write
    def test_nothing_is_dropped_without_a_guest(self):
        self.live.snapshot("aa")
        self.live.mark()
        self.verify()
        self.refuses("is based on", step="drop", snapname="aa")
        self.refuses("no process on this node", step="rename", snapname="aa", target="bb")
        with open(self.live.image("aa")["path"], "rb"):  # a reader, such as a clone of the snapshot
            self.refuses("no process on this node", step="drop", snapname=TOP)
        self.d.pvesm("deactivate", self.volume)
        self.refuses("activate it first", step="add", snapname="bb")

    def test_an_overlay_that_qemu_never_opened_can_be_dropped(self):
        self.step(step="add", snapname="aa")
        self.live.mark()
        self.refuses("the guest writes to snapshot", step="add", snapname="bb")
        self.step(step="drop", snapname=TOP)
        self.assertEqual(self.files(), [FILE])
        self.verify()

    # Guarantee: no-lost-write
    def test_a_reader_does_not_keep_a_merged_overlay(self):
        self.live.snapshot("aa")
        self.live.merge("aa")
        self.live.close(TOP)
        with open(self.path, "rb"):
            self.step(step="drop", snapname=TOP)
        self.assertEqual(self.files(), [FILE])
        self.live.mark()
        self.verify()

    def test_the_rename_follows_a_drop_by_proxmox(self):
        self.live.snapshot("aa")
        self.live.merge("aa")
        self.live.close(TOP)
        os.unlink(self.path)
        self.step(step="rename", snapname="aa", target=TOP)
        self.assertEqual(self.files(), [FILE])
        self.live.mark()
        self.verify()

    def test_a_rename_is_finished_only_after_the_guest_has_stopped(self):
        for name in ("aa", "bb"):
            self.live.snapshot(name)
        self.live.delete("aa", finish=False)
        self.d.stop()
        self.start_daemon()
        self.d.pvesm("activate", self.volume)
        self.assertIn("snap-aa-", qemu_img_info(self.path)["backing-filename"])
        self.halt()
        self.boot()
        self.assertEqual(self.files(), ["snap-bb-" + FILE, FILE])
        self.verify()

    def test_a_stopped_guest_s_chain_may_have_the_path_that_qemu_wrote(self):
        for name in ("aa", "bb"):
            self.live.snapshot(name)
        self.live.merge("aa")
        self.verify()
        self.assertEqual(self.live.names(), [TOP, "aa"])
        for name in ("bb", "aa"):
            self.d.pvesm("snapshot", "remove", self.volume, name)
        self.assertEqual(self.files(), [FILE])
        self.live.check(self.path)


if __name__ == "__main__":
    main()
