#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: availability
"""Leases and migration tickets: three storaged on one cluster directory and one shared storage, killed at every step.

Each node is a root of its own whose etc/pve is a link to the same directory. After each death: never two exclusive
holders, never a third node, and once all run again the records come back to one owner by themselves.
"""
import http.client
import json
import os
import re
import time

from tests.lib.base.harness import REPO, main, wait_until
from tests.lib.cluster.nodes import SECOND, VOLUME, Nodes


def named_steps():
    found = set()
    for name in ("lease", "ticket", "handover"):
        with open(f"{REPO}/storaged/core/volume/{name}.c", encoding="utf-8") as f:
            found |= set(re.findall(r'\bfault_point\("([^"]+)"\)', f.read()))
    return sorted(found)


class Leases(Nodes):
    # Guarantee: one-writer
    def test_one_exclusive_holder(self):
        self.begin()
        self.must("n1", "activate")
        self.must("n1", "activate")
        self.assertEqual(self.holders("n2"), {"n1": "exclusive"})
        r = self.refused(self.ask("n2", "activate"), 409)
        self.assertIn("on node 'n1' since " + time.strftime("%Y-"), r.message)
        self.refused(self.ask("n2", "activate", mode="shared"), 409)
        self.must("n2", "deactivate")  # not its lease: nothing is taken away
        self.assertEqual(self.lease(), {"n1": "exclusive"})
        self.must("n1", "deactivate")
        self.must("n1", "deactivate")
        self.assertEqual(self.holders(), {})
        self.must("n2", "activate")
        self.assertEqual(self.lease(), {"n2": "exclusive"})

    def test_shared_needs_a_ticket_and_an_existing_volume(self):
        self.begin()
        self.refused(self.ask("n1", "activate", mode="shared"), 400, "mode")
        self.refused(self.ask("n1", "activate", volume="sh:100/vm-100-disk-9.raw"), 404)
        self.assertEqual(self.records("leases"), [])
        self.must("n2", "activate", mode="read-only")
        self.assertEqual(self.records("leases"), [], "reading has no lease")
        self.must("n1", "activate")
        self.refused(self.ask("n2", "activate", mode="read-only"), 409)

    def test_a_lease_of_a_local_storage_is_local(self):
        self.begin()
        for n in ("n1", "n2"):
            d = self.nodes[n]
            if n == "n1":
                d.add_dir("own", self.tmp + "/own")
                d.alloc("own", 100, "vm-100-disk-0.raw")
            self.must(n, "activate", "own:100/vm-100-disk-0.raw")
        self.assertEqual(self.records("leases"), [])
        self.refused(self.migrate("n1", "prepare", "own:100/vm-100-disk-0.raw", target="n2"), 400)

    # Guarantee: one-writer
    def test_what_another_node_holds_is_not_changed(self):
        self.begin()
        self.must("n2", "activate")
        d = self.d = self.nodes["n1"]
        self.assertIn("'n2'", self.fails(d.request("DELETE", d.at("sh", "/content/" + VOLUME.split(":")[1]))))
        self.assertIn("'n2'", self.fails(d.request("PUT", d.at("sh", "/resize"), {"volume": VOLUME, "size": "2M"})))
        d = self.nodes["n2"]
        d.done(d.delete(d.at("sh", "/content/" + VOLUME.split(":")[1])))
        self.assertEqual(self.records("leases"), [], "a volume that is gone has no lease")

    def test_take_over_from_a_dead_node(self):
        self.begin()
        self.must("n1", "activate")
        self.nodes["n1"].kill()
        self.refused(self.ask("n2", "activate"), 409)
        self.refused(self.ask("n2", "activate", force=1), 400, "dead-node")
        self.refused(self.ask("n2", "activate", force=1, **{"dead-node": "n3"}), 409, "dead-node")
        self.assertEqual(self.lease(), {"n1": "exclusive"})
        self.must("n2", "activate", force=1, **{"dead-node": "n1"})
        self.assertEqual(self.lease(), {"n2": "exclusive"})
        self.assertIn("taken over from node 'n1'", self.nodes["n2"].log)

    def test_takeover_of_unfinished_migration(self):
        self.begin("n1", "n2", "n3")
        self.must("n1", "activate")
        self.hand("n1", "prepare", target="n2")
        self.must("n2", "activate")
        self.nodes["n1"].kill()
        self.refused(self.ask("n3", "activate", force=1, **{"dead-node": "n1"}), 409, "dead-node")
        self.must("n2", "activate", force=1, **{"dead-node": "n1"})
        self.assertEqual(self.settles(), {"n2": "exclusive"})

    def test_unreadable_record_blocks_the_volume(self):
        self.begin()
        self.must("n1", "activate")
        folder = f"{self.cluster}/priv/storaged/leases/sh"
        path = os.path.join(folder, os.listdir(folder)[0])
        for text in ("", "{", "[]", '{"volume": "sh:other", "node": "n1", "mode": "exclusive", "generation": 1}'):
            with open(path, "w", encoding="ascii") as f:
                f.write(text)
            r = self.ask("n2", "activate")
            self.assertGreaterEqual(r.status, 400, repr(r))
            self.assertIn("remove", r.message, repr(r))


class Migration(Nodes):
    # Guarantee: one-writer
    def test_commit(self):
        self.begin("n1", "n2", "n3")
        self.must("n1", "activate")
        row = self.hand("n1", "prepare", target="n2")[0]
        self.assertEqual((row["state"], row["source"], row["target"]), ("prepared", "n1", "n2"))
        self.refused(self.ask("n3", "activate"), 409)
        self.refused(self.migrate("n1", "commit"), 409)  # nobody is there
        self.refused(self.ask("n2", "activate", mode="exclusive"), 409)
        self.must("n2", "activate")
        self.must("n2", "activate", mode="shared")
        self.assertEqual(self.holders(), {"n1": "shared", "n2": "shared"})
        self.refused(self.ask("n3", "activate"), 409)
        self.refused(self.ask("n1", "deactivate"), 409)
        self.refused(self.migrate("n2", "prepare", target="n3"), 409)
        self.hand("n1", "commit", target="n2")
        self.assertEqual(self.lease(), {"n2": "exclusive"})
        self.assertEqual(self.hand("n2", "commit", target="n2")[0]["state"], "committed")
        self.assertEqual(self.records("tickets"), [])
        self.hand("n1", "commit", target="n2")  # asked twice
        self.refused(self.migrate("n1", "abort", target="n2"), 409)
        self.refused(self.ask("n1", "activate"), 409)

    # Guarantee: one-writer
    def test_migrating_volume_is_not_changed(self):
        """A size that the target does not see when the guest goes on there would be its corruption."""
        self.begin("n1", "n2", "n3")
        self.must("n1", "activate")
        self.hand("n1", "prepare", target="n2")
        self.must("n2", "activate")
        name = VOLUME.split(":")[1]
        for n in ("n1", "n2", "n3"):
            d = self.d = self.nodes[n]
            for r in (d.request("PUT", d.at("sh", "/resize"), {"volume": VOLUME, "size": "2M"}), d.request("DELETE", d.at("sh", "/content/" + name))):
                self.assertRegex(self.fails(r), "is being migrated from node 'n1' to 'n2'" if n != "n3" else "on node 'n1' and, under a migration ticket, on 'n2'")
        self.assertEqual(self.lease(), {"n1": "shared", "n2": "shared"})
        self.hand("n1", "commit", target="n2")
        self.d = self.nodes["n2"]
        self.d.put(self.d.at("sh", "/resize"), volume=VOLUME, size="2M")

    # Guarantee: one-writer
    def test_abort(self):
        self.begin()
        self.must("n1", "activate")
        self.hand("n1", "prepare", target="n2")
        self.hand("n1", "abort")
        self.assertEqual((self.lease(), self.records("tickets")), ({"n1": "exclusive"}, []), "before the target came")
        self.refused(self.ask("n2", "activate"), 409)
        self.hand("n1", "prepare", target="n2")
        self.must("n2", "activate")
        self.hand("n2", "abort")
        self.refused(self.migrate("n1", "commit"), (404, 409))
        self.assertEqual(self.settles(), {"n1": "exclusive"})
        self.hand("n1", "abort")

    def test_peer_completes_migration_automatically(self):
        self.begin()
        self.must("n1", "activate")
        self.hand("n1", "prepare", target="n2")
        self.must("n2", "activate")
        self.assertEqual(self.hand("n2", "commit")[0]["state"], "committing")
        self.assertEqual(self.settles(), {"n2": "exclusive"})
        self.hand("n2", "prepare", target="n1")
        self.must("n1", "activate")
        self.assertEqual(self.hand("n2", "abort")[0]["state"], "aborting")
        self.assertEqual(self.settles(), {"n2": "exclusive"})

    def expire(self):
        folder = self.cluster + "/priv/storaged/tickets"
        for name in os.listdir(folder):
            path = os.path.join(folder, name)
            with open(path, encoding="ascii") as f:
                t = json.load(f)
            t["expires"] = 1
            with open(self.tmp + "/ticket", "w", encoding="ascii") as f:
                json.dump(t, f)
            os.replace(self.tmp + "/ticket", path)

    # Guarantee: one-writer
    def test_expired_migration_returns_to_the_source(self):
        self.begin()
        self.must("n1", "activate")
        self.hand("n1", "prepare", target="n2")
        self.must("n2", "activate")
        self.expire()
        self.assertEqual(self.settles(), {"n1": "exclusive"})

    # Guarantee: one-writer
    def test_expired_migration_follows_the_guest(self):
        self.begin()
        self.must("n1", "activate")
        self.hand("n1", "prepare", target="n2")
        self.must("n2", "activate")
        os.makedirs(self.cluster + "/nodes/n2/qemu-server")
        with open(self.cluster + "/nodes/n2/qemu-server/100.conf", "w", encoding="ascii") as f:
            f.write(f"scsi0: {VOLUME}\n")
        self.expire()
        self.assertEqual(self.settles(), {"n2": "exclusive"})

    def test_an_expired_ticket_admits_nobody(self):
        self.begin()
        self.must("n1", "activate")
        self.hand("n1", "prepare", target="n2")
        self.nodes["n1"].stop()
        self.nodes["n2"].stop()
        self.expire()
        self.node("n2")
        self.refused(self.ask("n2", "activate"), 409)
        self.node("n1")
        self.assertEqual(self.settles(), {"n1": "exclusive"})

    def test_a_guest_with_all_its_disks(self):
        self.begin()
        d = self.nodes["n1"]
        d.add_dir("own", self.tmp + "/own")
        os.makedirs(self.cluster + "/nodes/n1/qemu-server")
        with open(self.cluster + "/nodes/n1/qemu-server/100.conf", "w", encoding="ascii") as f:
            f.write(f"#a guest\nide2: none,media=cdrom\nscsi0: {VOLUME},iothread=1,size=1M\nscsi1: own:100/vm-100-disk-7.raw\n"
                    f"virtio0: file={SECOND},size=1M\nunused0: sh:100/vm-100-disk-5.raw\n[old]\nscsi3: sh:100/vm-100-disk-6.raw\n")
        self.must("n1", "activate")
        self.refused(self.migrate("n1", "prepare", 100, target="n2"), 400)  # the second is not active
        self.assertEqual(self.records("tickets"), [], "what was prepared is taken back")
        self.must("n1", "activate", SECOND)
        rows = {r["volume"]: r["state"] for r in self.hand("n1", "prepare", 100, target="n2")}
        self.assertEqual(rows, {VOLUME: "prepared", "own:100/vm-100-disk-7.raw": "local", SECOND: "prepared"})
        for v in (VOLUME, SECOND):
            self.must("n2", "activate", v)
        out = d.pvesm("migrate", "commit", "100", "--target", "n2").out
        self.assertIn(VOLUME, out)
        self.nodes["n2"].pvesm("migrate", "commit", "100")
        for v in (VOLUME, SECOND):
            self.assertEqual(self.holders("n2", v), {"n2": "exclusive"})
        self.refused(self.migrate("n1", "prepare", 999, target="n2"), 404)

    # Guarantee: one-writer
    def test_a_container_with_all_its_disks(self):
        self.begin()
        os.makedirs(self.cluster + "/nodes/n1/lxc")
        with open(self.cluster + "/nodes/n1/lxc/100.conf", "w", encoding="ascii") as f:
            f.write(f"hostname: web\nmp0: {SECOND},mp=/srv\nmp1: /mnt/host,mp=/host\nrootfs: {VOLUME},size=1M\nunused0: sh:100/vm-100-disk-5.raw\n")
        for v in (VOLUME, SECOND):
            self.must("n1", "activate", v)
        rows = {r["volume"]: r["state"] for r in self.hand("n1", "prepare", 100, target="n2")}
        self.assertEqual(rows, {VOLUME: "prepared", SECOND: "prepared"})
        for v in (VOLUME, SECOND):
            self.must("n2", "activate", v)
        # Nobody decides: where the container's configuration is by the end, there its disks stay.
        os.makedirs(self.cluster + "/nodes/n2/lxc")
        os.rename(self.cluster + "/nodes/n1/lxc/100.conf", self.cluster + "/nodes/n2/lxc/100.conf")
        self.expire()
        for v in (VOLUME, SECOND):
            wait_until(lambda v=v: self.holders("n2", v) == {"n2": "exclusive"}, f"n2 alone has {v}", 30)

    def test_on_the_command_line(self):
        self.begin()
        one, two = self.nodes["n1"], self.nodes["n2"]
        one.pvesm("activate", VOLUME)
        self.cli_refused(two.pvesm("activate", VOLUME, check=False), text="n1")
        self.cli_refused(one.pvesm("migrate", "prepare", VOLUME, check=False))
        one.pvesm("migrate", "prepare", VOLUME, "--target", "n2", "--timeout", "60")
        two.pvesm("activate", VOLUME, "--mode", "shared")
        self.assertRegex(two.pvesm("holders", VOLUME).out, r"n1 +shared[^\n]*\n *n2 +shared")
        one.pvesm("migrate", "commit", VOLUME, "--target", "n2")
        two.pvesm("migrate", "commit", VOLUME, "--target", "n2")
        two.pvesm("deactivate", VOLUME)
        self.assertEqual(one.pvesm("holders", VOLUME, "--output-format", "json").json, [])
        one.pvesm("activate", VOLUME)
        self.cli_refused(two.pvesm("activate", VOLUME, "--force", check=False))
        two.pvesm("activate", VOLUME, "--force", "--dead-node", "n1")


class Kill(Nodes):
    """One hand-over, one of the two nodes, or a third that decides, killed at one step of it."""

    PASSED = set()
    # (node, verb or op): what a guest manager does, in its order
    STORIES = {
        "commit": [("n1", "activate"), ("n1", "prepare"), ("n2", "activate"), ("n1", "commit"), ("n2", "commit"), ("n2", "deactivate")],
        "commit_at_target": [("n1", "activate"), ("n1", "prepare"), ("n2", "activate"), ("n2", "commit"), ("n1", "commit"),
                             ("n2", "deactivate")],
        "abort": [("n1", "activate"), ("n1", "prepare"), ("n2", "activate"), ("n2", "abort"), ("n1", "abort"), ("n1", "deactivate")],
        "abort_at_source": [("n1", "activate"), ("n1", "prepare"), ("n2", "activate"), ("n1", "abort"), ("n2", "abort"),
                            ("n1", "deactivate")],
        "abort_early": [("n1", "activate"), ("n1", "prepare"), ("n1", "abort"), ("n1", "deactivate")],
        # Who decides is neither of the two: all it does is the lock and the write of the ticket.
        "commit_by_a_third": [("n1", "activate"), ("n1", "prepare"), ("n2", "activate"), ("n3", "commit"), ("n2", "deactivate")],
        "abort_by_a_third": [("n1", "activate"), ("n1", "prepare"), ("n2", "activate"), ("n3", "abort"), ("n1", "deactivate")],
    }
    STEPS_OF_A_THIRD = ("lock.acquired", "ticket.before-write", "ticket.after-write")

    def do(self, node, verb):
        """"well", "refused", or "died"."""
        try:
            if verb in ("activate", "deactivate"):
                r = self.ask(node, verb)
            else:
                r = self.migrate(node, verb, **({"target": "n2"} if verb == "prepare" else {}))
        except (OSError, http.client.HTTPException):
            return "died"
        return "well" if r.status == 200 else "refused"

    def check(self, what):
        """What holds at any moment."""
        holders, tickets = self.lease(), self.records("tickets")
        self.assertNotIn("n3", holders, what)
        if len(holders) > 1:
            self.assertEqual((set(holders.values()), len(tickets)), ({"shared"}, 1), what)
        if all(d.is_running() for d in self.nodes.values()):  # else the dead one may have left its lock behind
            self.assertEqual(self.do("n3", "activate") if holders else "refused", "refused", f"{what}: a third node")

    def forget(self):
        for kind in ("leases", "tickets"):
            for folder, _, files in os.walk(f"{self.cluster}/priv/storaged/{kind}"):
                for name in files:
                    os.unlink(os.path.join(folder, name))

    def restart(self, name, faults=""):
        d = self.nodes[name]
        if d.is_running():
            d.stop()
        return self.node(name, faults)

    def one(self, story, victim, step, nth):
        """Plays the story; gives whether the victim died on its way."""
        what = f"{story}: {victim} killed at {step}, {nth}. passing"
        for other in set(self.nodes) - {victim}:
            if self.nodes[other].env["STORAGED_FAULTS"] or not self.nodes[other].is_running():
                self.restart(other)
        if self.nodes[victim].is_running():
            self.nodes[victim].stop()
        self.forget()
        self.node(victim, f"{step}=kill@{nth}")
        has_died = False
        for node, verb in self.STORIES[story]:
            if verb == "deactivate":
                break
            result = self.do(node, verb)
            if not self.nodes[victim].is_running() or result == "died":
                has_died = True
                self.assertEqual(self.nodes[victim].wait_dead(), -9, what)
                self.check(what)
                break
            self.assertEqual(result, "well", f"{what}: {verb} on {node}")
        if not has_died:  # what follows by itself may still kill it
            wait_until(lambda: not self.records("tickets") or not self.nodes[victim].is_running(), f"{what}: ends")
            has_died = not self.nodes[victim].is_running()
        if not has_died:
            return self.die_at_the_end(story, victim, what)
        self.node(victim)
        self.finish(story, what)
        return True

    def die_at_the_end(self, story, victim, what):
        node, verb = self.STORIES[story][-1]
        if node == victim and self.do(node, verb) == "died":
            self.assertEqual(self.nodes[victim].wait_dead(), -9, what)
            self.check(what)
            self.node(victim)
            self.assertEqual(self.do(node, verb), "well", what)
            self.assertEqual(self.lease(), {}, what)
            return True
        return False

    def finish(self, story, what):
        """All run again. A decision that was made is carried out; without one the manager aborts. Then one owner."""
        if [t for t in self.records("tickets") if t["state"] == "prepared"]:
            for node in ("n2", "n1"):
                self.assertEqual(self.do(node, "abort"), "well", f"{what}: abort on {node}")
        holders = self.settles()
        self.assertLessEqual(len(holders), 1, what)
        self.assertNotIn("shared", holders.values(), what)
        self.check(what)
        for node in ("n1", "n2"):
            self.assertEqual(self.do(node, "activate") == "well", node in holders or not holders, f"{what}: then {node}")
            holders = holders or {node: "exclusive"}

    def play(self, story):
        self.begin("n1", "n2", "n3")
        by_third = story.endswith("third")
        for victim in ("n3",) if by_third else ("n1", "n2"):
            for step in self.STEPS_OF_A_THIRD if by_third else named_steps():
                for nth in (1, 2, 3) if story in ("commit", "abort") else (1,):
                    with self.subTest(victim=victim, step=step, nth=nth):
                        if not self.one(story, victim, step, nth):
                            self.assertFalse(by_third, "the third passes it")
                            break
                        Kill.PASSED.add(step)

    # Guarantee: one-writer
    def test_zz_every_step_is_passed(self):
        self.assertEqual([s for s in named_steps() if s not in Kill.PASSED], [], "named steps that no story here passes")


for _story in Kill.STORIES:
    setattr(Kill, "test_" + _story, lambda self, story=_story: self.play(story))


if __name__ == "__main__":
    main()
