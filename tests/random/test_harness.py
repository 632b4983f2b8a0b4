#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The parts of the random tests that need no cluster: a check that can't fail would hide every fault."""
import contextlib
import json
import os
import re
import tempfile
import types
import unittest
from pathlib import Path
from unittest import mock

from tests.lib.base.harness import BUILD, main, run
from tests.random import checks, deaths, findings, generate, image_reader, known, model, volumes
from tests.random import qm  # noqa: F401 (it adds verbs)
from tests.random.history import FLAGS, LAYOUTS, OPTIONS, OWNERS, SHAPES, SURVIVALS, TWO_SICK, History, Step, shrink
from tests.random.model import Run, Violation, mismatch
from tests.random.operations import VERBS
from tests.random.player import Player
from tests.random.timeouts import Timeouts


def written(*runs):
    """The stamps of a disk after these (incarnation, rounds)."""
    stamps = [model.ZEROES] * model.SLOTS
    for incarnation, rounds in runs:
        for number in rounds:
            for slot in model.slots_of(incarnation, number):
                stamps[slot] = (incarnation, number)
    return stamps


class Volumes(unittest.TestCase):
    def test_one_wrong_byte_or_a_wrong_size_is_a_difference(self):
        blocks = bytes([0, 7, 7])
        data = volumes.expand(blocks)
        self.assertIsNone(volumes.difference(blocks, data))
        self.assertIn(f"at byte {len(data) - 1}", volumes.difference(blocks, data[:-1] + b"\0"))
        self.assertIn("bytes instead of", volumes.difference(blocks, data + bytes(512)))

    def test_a_trim_excuses_zeroes_only_in_its_range(self):
        self.assertEqual(volumes.after_trim(bytes([1, 2, 3, 4]), 1, 2, volumes.expand(bytes([0, 0, 9, 0]))), bytes([1, 0, 3, 4]))

    def test_a_rollback_brings_back_data_and_size(self):
        states = [{}]
        for text in "alloc", "write at=1", "snapshot", "resize", "write at=2", "rollback":
            states.append(volumes.carried_out(Step.parse(text), states[-1], 100, 512))
        self.assertEqual([state["a"].blocks == states[2]["a"].blocks for state in states[1:]], [False, True, True, False, False, True])

    def test_the_tours_have_all_verbs_and_what_is_printed_can_be_played(self):
        self.assertEqual({step.verb for text in known.lines_of("model-tours") for step in History.parse(text).steps}, set(volumes.WEIGHTS))
        self.assertEqual(History.parse(str(history := volumes.seeded(1, 50, "rbd"))), history)


class Model(unittest.TestCase):
    def test_any_instant_within_the_bounds_is_right(self):
        for last in range(8, 16):
            self.assertEqual(mismatch([Run(7, 10, 13)], written((7, range(1, last + 1)))) is None, 10 <= last <= 13, last)

    def test_only_an_unconfirmed_round_may_be_incomplete(self):
        stamps = written((7, range(1, 12)))
        stamps[model.slots_of(7, 11)[2]] = model.ZEROES
        self.assertIsNone(mismatch([Run(7, 10, 13)], stamps))
        self.assertIn("has zeroes instead of round 11", mismatch([Run(7, 11, 13)], stamps))

    def test_a_copy_with_a_gap_is_no_instant(self):
        stamps = written((7, [1, 2, 5]))
        self.assertIsNotNone(mismatch([Run(7, 2, 9)], stamps))
        self.assertIsNone(mismatch([Run(7, 2, 9)], stamps, is_instant=False))

    def test_stale_foreign_and_torn_sectors_are_found(self):
        state, old, new = [Run(7, 3000, 3000), Run(9, 5, 5)], (7, range(1, 3001)), (9, range(1, 6))
        self.assertIsNone(mismatch(state, written(old, new)))
        self.assertIn("20 sectors are wrong", mismatch(state, written(new, old)))
        self.assertIn("writer 8", mismatch(state, written(old, new, (8, [100]))))
        self.assertEqual(model.stamp_of(model.sector_of((7, 1))[:256] + model.sector_of((7, 2))[256:]), model.GARBAGE)

    def test_a_writer_that_covers_one_lane_does_not_hide_a_loss(self):
        successor = 7 + model.SLOTS
        self.assertEqual(model.slots_of(7, 1)[0], model.slots_of(successor, 1)[0])
        self.assertIsNotNone(mismatch([Run(7, 2, 2), Run(successor, 200, 200)], written((successor, range(1, 201)))))

    def test_a_trim_lasts_until_the_next_write(self):
        slot = model.slots_of(7, 5)[0]
        trim, stamps = model.Trim(frozenset([slot]), 7, 300), written((7, range(1, 401)))
        self.assertIn("instead of zeroes", mismatch([Run(7, 400, 400), trim], stamps))
        stamps[slot] = model.ZEROES
        self.assertIsNone(mismatch([Run(7, 400, 400), trim], stamps))
        self.assertIsNone(mismatch([Run(7, 3000, 3000), trim], written((7, range(1, 3001)))))

    def test_an_unknown_rollback_keeps_both_states(self):
        before, after = written((7, [1])), written((7, [1]), (90, [1, 2]))
        for is_done, expected in ((True, [before]), (False, [after]), (None, [before, after])):
            disk = model.Disk(Run(7, 1, 1))
            disk.snapshots["s"] = disk.watch()()
            disk.confirm(90, 2)
            disk.begin_rollback("s")(is_done)
            self.assertTrue([s for s in (before, after) if not all(mismatch(state, s) for state in disk.watch()())] == expected, is_done)


class Images(unittest.TestCase):
    def setUp(self):
        self.top = self.enterContext(tempfile.TemporaryDirectory())

    def test_the_reader_sees_what_qemu_sees_in_a_chain(self):
        Path(self.top, "0.raw").write_bytes(os.urandom(900 << 10))
        layers = (("0.raw", "raw", "1.qcow2", "cluster_size=64k", ["write -P 1 70k 3k", "write -z 256k 128k", "write -P 2 1000k 8k"]),
                  ("1.qcow2", "qcow2", "2.qcow2", "cluster_size=128k,extended_l2=on", ["write -P 3 72k 9k", "write -z 8k 12k", "write -P 4 252k 8k"]))
        for below, fmt, name, options, commands in layers:
            run("qemu-img", "create", "-f", "qcow2", "-o", options, "-b", below, "-F", fmt, name, "1200k", cwd=self.top)
            run("qemu-io", *(f"-c{command}" for command in commands), name, cwd=self.top)
            run("qemu-img", "convert", name, "flat", cwd=self.top)
            flat = Path(self.top, "flat").read_bytes()
            for spacing in (1, 6):
                expected = [flat[at:at + 512] for at in range(0, len(flat), 512 * spacing)]
                self.assertTrue(image_reader.read_sectors(f"{self.top}/{name}", "qcow2", len(expected), spacing) == expected, name)
        os.unlink(f"{self.top}/0.raw")
        with self.assertRaises(image_reader.Unreadable):
            image_reader.read_sectors(f"{self.top}/2.qcow2", "qcow2", 1, 1)


class ThinDisks(unittest.TestCase):
    def test_only_a_recorded_lead_excuses_a_large_volume(self):
        def passes(mib, record, layer="top"):
            w.peek.return_value = record and json.dumps(record) + "\n"
            with mock.patch.object(checks, "measure_layers", return_value={layer: (mib << 20, 8 << 20, 0)}), contextlib.suppress(Violation):
                checks.layers_are_thin(w, "a", "/copies/top")
                return True
            return False

        w, lead = mock.Mock(leads={}), {"volume": "one:top", "lead": 1}
        w.site.step, w.site.extent, w.guest.volumes = 16 << 20, 4 << 20, {"a": "one:top"}
        self.assertTrue(passes(48, None))
        for record in None, {"volume": "one:top"}, {**lead, "volume": "one:other"}:
            self.assertFalse(passes(52, record), record)
        self.assertFalse(passes(52, lead, "snapshot"))
        self.assertFalse(passes(52 + 16 * 16, lead))
        self.assertTrue(passes(100, lead))
        self.assertTrue(passes(100, None), "the guest has migrated with its lead")
        self.assertFalse(passes(104, None))


class Findings(unittest.TestCase):
    @staticmethod
    def outcome(failure):
        return types.SimpleNamespace(played=History.parse("qemu raw: start"), failure=failure, check=failure.partition(":")[0], folder="/logs")

    def test_a_failure_counts_only_if_it_repeats(self):
        def confirmed(failure, *replays):
            outcomes = map(self.outcome, replays)
            found = findings.confirmed(self.outcome(failure), lambda history: next(outcomes))
            return found and found.failure

        self.assertEqual(confirmed("quorum: scaled", "quorum: real"), "quorum: real")
        self.assertIsNone(confirmed("quorum: scaled", "", "quorum: real"))
        self.assertEqual(confirmed("one-writer: scaled", "", "", "one-writer: real"), "one-writer: real")
        self.assertIsNone(confirmed("one-writer: scaled", "", "", ""))
        self.assertEqual(confirmed("no-crash: scaled"), "no-crash: scaled")

    def test_the_file_of_failures_can_be_played(self):
        with tempfile.TemporaryDirectory() as top:
            findings.Journal(f"{top}/new/file").add("FAIL", "seed 1", self.outcome("harness: two\nlines"))
            self.assertEqual(known.lines_of_file(Path(top, "new/file")), ["qemu raw: start"])

    def test_the_last_line_has_the_rate_of_faults(self):
        self.assertEqual(findings.summary(400, 60, 3, 0), "400 histories in 60.0 minutes: 3 faults, 7.5 per thousand histories")

    def test_timeouts_are_real_unless_scaled(self):
        for scale, expected in (1, [120, 15, 3, 15, 20, 150]), (5, [24, 7, 1, 15, 20, 54]):
            t = Timeouts(scale)
            self.assertEqual([t.lock_life, t.watchdog, t.fence_delay, t.stall, t.pause, t.patience], expected)

    def test_two_sick_nodes_excuse_only_an_outage(self):
        def is_excused(check, had_two_sick):
            player = Player(overlap=1)
            player.play_steps, player.finish_after_outage = mock.Mock(side_effect=Violation(check, "")), mock.Mock()
            with contextlib.suppress(Violation):
                player.play(types.SimpleNamespace(had_two_sick=had_two_sick, had_two_faults=False), None)
            return player.finish_after_outage.called

        self.assertTrue(is_excused("starts-again", True))
        self.assertFalse(is_excused("starts-again", False))
        for check in "one-writer", "no-write-lost", "no-io-error", "still-defined", "true-copy", "clean-refusal", "no-crash":
            self.assertFalse(is_excused(check, True), check)


class Histories(unittest.TestCase):
    pairs = generate.pairs(1)

    def test_only_a_fault_that_the_previous_release_has_alone_is_excused(self):
        def outcome(history, check):
            return types.SimpleNamespace(played=history, check=check, failure=check, discard=lambda: None)

        def is_excused(world, check, all_old, all_new):
            def play(history):
                return outcome(history, {("ha", "old1", "old2", "old3"): all_old, ("ha",): all_new}[history.options])
            return known.is_fault_of_previous_release(outcome(History.parse(f"libvirt raw ha {world}: start"), check), play)

        self.assertTrue(is_excused("old2", "one-writer", "one-writer", ""))
        self.assertFalse(is_excused("old2", "one-writer", "", ""), "only the mixture fails")
        self.assertFalse(is_excused("old2", "one-writer", "no-hang", ""), "the previous release fails in another way")
        self.assertFalse(is_excused("old2", "one-writer", "one-writer", "one-writer"), "this release has the fault, too")
        self.assertFalse(is_excused("old2", "harness", "harness", ""))
        self.assertFalse(is_excused("", "one-writer", "one-writer", ""))

    def test_the_first_pairs_have_each_verb_hold_place_and_world(self):
        text = "\n".join(map(str, self.pairs[:60]))
        words = [*generate.VERBS, *(f"hold {name}" for name in VERBS if VERBS[name].hold), "crash", *FLAGS, *OWNERS, *LAYOUTS, *OPTIONS]
        self.assertEqual([word for word in words if not re.search(rf"(?<![\w-]){word}\b", text)], [])

    def test_what_is_printed_can_be_played(self):
        for history in (*self.pairs[:50], *(generate.seeded(seed, 5) for seed in range(20))):
            self.assertEqual(History.parse(str(history)), history)

    def test_seeds_have_each_shape_and_change_the_site(self):
        histories = [generate.seeded(seed, 5) for seed in range(1000, 1060)] + [generate.seeded(1000, 5, is_lab=True)]
        self.assertLessEqual(set(SHAPES), {option for history in histories for option in history.options})
        self.assertLessEqual({"join", "leave", "add-lun"}, {step.verb for history in histories for step in history.steps})

    def test_only_the_last_range_of_seeds_has_two_sick_nodes(self):
        def histories(first):
            return [generate.seeded(first + i, 5) for i in range(20)]

        self.assertEqual([history for first in (0, 1000, 2 ** 32) for history in histories(first) if TWO_SICK in history.options], [])
        found = [history for history in histories(generate.FIRST_TWO_SICK_SEED) if TWO_SICK in history.options]
        self.assertTrue(found)
        self.assertEqual([History.parse(str(history)) for history in found], found)

    def test_a_seed_decides_the_history(self):
        self.assertEqual(generate.seeded(5, 10), generate.seeded(5, 10))
        self.assertNotEqual(generate.seeded(5, 10), generate.seeded(6, 10))

    def test_a_failure_is_shrunk_to_what_it_needs(self):
        history = History.parse("libvirt raw ha old2: move; hold start; copy b; end; kill there; rescue b alias there; stop; free")
        shortest = shrink(history, lambda h: h if re.search("ha.*start.*rescue.* alias", str(h)) else None)
        self.assertEqual(str(shortest), "libvirt raw ha: start; rescue b alias")

    def test_the_written_histories_have_all_verbs(self):
        histories = [*map(History.parse, known.lines_of("tours") + known.lines_of("mended")), *(entry.history for entry in known.load())]
        histories += map(History.parse, known.lines_of("shape-tours"))
        histories += [generate.year(1, 52, is_lab=True), *deaths.cells(is_lab=False), *deaths.cells(is_lab=True)]
        self.assertEqual({step.verb for history in histories for step in history.steps}, {*VERBS, "end", *SURVIVALS})

    def test_the_table_of_deaths_has_each_operation_under_each_ha(self):
        operations = "migration move drain snapshot merge rollback extension export removal".split()
        rows = {(row.operation, row.world.split()[-1]) for row in deaths.ON_DIRECTORIES + deaths.ON_LVM}
        only_libvirt = {("hot plug", "ha"), ("hot unplug", "ha")}
        self.assertEqual(rows, {(operation, ha) for operation in operations for ha in ("ha", "pve-ha")} | only_libvirt)

    def test_a_known_failure_matches_its_own_history(self):
        for entry in known.load():
            self.assertRegex(str(entry.history), entry.after, entry.name)

    def test_each_route_that_changes_something_has_a_verb_or_an_excuse(self):
        paths = json.loads(Path(BUILD, "openapi.json").read_text())["paths"]
        routes = [f"{method.upper()} {path}" for path in paths for method in paths[path] if method in ("post", "put", "delete")]
        patterns = [re.escape(route).replace("\\ ", " .*") + "$" for verb in VERBS.values() for route in verb.routes]
        patterns += known.lines_of("excused-routes")
        self.assertEqual([route for route in routes if not any(re.search(pattern, route) for pattern in patterns)], [])
        self.assertEqual([pattern for pattern in patterns if not any(re.search(pattern, route) for route in routes)], [])


if __name__ == "__main__":
    main()
