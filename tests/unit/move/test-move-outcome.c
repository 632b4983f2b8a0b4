/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which copy is live at the end of a move, and what becomes of leases and move states. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/move/outcome.h"

#define FROM "aa:vm-100-disk-0"
#define TO "bb:vm-100-disk-0"
#define OTHER "bbb:vm-100-disk-0"

static MoveDisk disk;
static Move move;
static struct storaged_error err;

static int setup(void **state)
{
        (void) state;
        disk = (MoveDisk) {
                .from = FROM, .to = TO, .plan.storage = "bb", .source.use.guest = { .id = "100", .vmid = 100 }
        };
        move = (Move) { .id = "ours", .state = MOVE_SWITCHING, .disks = { &disk }, .n_disks = 1 };
        return 0;
}

static void assert_unknown(enum move_side side, int code, const char *words)
{
        assert_int_equal(side, SIDE_UNKNOWN);
        assert_int_equal(err.code, code);
        assert_non_null(strstr(err.text, words));
}

static void copy_follows_the_configuration_once_it_switches(void **state)
{
        (void) state;
        assert_int_equal(outcome_of_copy(&move, GUEST_NAMES_TO, &err), SIDE_TO);
        assert_int_equal(outcome_of_copy(&move, GUEST_NAMES_FROM, &err), SIDE_FROM);
        assert_unknown(outcome_of_copy(&move, GUEST_NAMES_NEITHER, &err), -ESTALE, "names neither");
        move.spec = &(MoveSpec) { 0 }; /* A move with a spec is not being recovered, so storaged was never down. */
        assert_int_equal(outcome_of_copy(&move, GUEST_NAMES_NEITHER, &err), SIDE_FROM);
        move.spec = NULL;
        disk.source.use.guest.vmid = 0;
        assert_int_equal(outcome_of_copy(&move, GUEST_NAMES_NEITHER, &err), SIDE_FROM);
        move.state = MOVE_COPYING;
        assert_int_equal(outcome_of_copy(&move, GUEST_NAMES_TO, &err), SIDE_FROM);
}

static void notes_commit_a_guest_without_a_configuration(void **state)
{
        (void) state;
        assert_true(outcome_is_in_config(&move, &disk));
        disk.source.use.guest.vmid = 0;
        assert_false(outcome_is_in_config(&move, &disk));
        assert_int_equal(outcome_in_notes(&move, &disk), GUEST_NAMES_FROM);
        disk.notes.is_committed = true;
        assert_int_equal(outcome_in_notes(&move, &disk), GUEST_NAMES_TO);
        disk.notes.has_switched = true; /* QEMU has stayed on the source after all */
        assert_int_equal(outcome_in_notes(&move, &disk), GUEST_NAMES_FROM);
        disk.notes.is_switched = true;
        assert_int_equal(outcome_in_notes(&move, &disk), GUEST_NAMES_TO);
        move.state = MOVE_COPYING;
        assert_int_equal(outcome_in_notes(&move, &disk), GUEST_NAMES_FROM);
}

static void running_qemu_outweighs_the_commit(void **state)
{
        (void) state;
        assert_int_equal(outcome_of_qemu(GUEST_NAMES_FROM, true, false), SIDE_TO);
        assert_int_equal(outcome_of_qemu(GUEST_NAMES_TO, false, true), SIDE_FROM);
        assert_int_equal(outcome_of_qemu(GUEST_NAMES_TO, false, false), SIDE_TO);
        assert_int_equal(outcome_of_qemu(GUEST_NAMES_FROM, false, false), SIDE_FROM);
        assert_int_equal(outcome_of_qemu(GUEST_NAMES_NEITHER, false, false), SIDE_FROM);
}

static void commit_counts_after_qemu_unless_the_source_was_used(void **state)
{
        (void) state;
        assert_int_equal(outcome_without_qemu(&disk, GUEST_NAMES_TO, false, &err), SIDE_TO);
        assert_int_equal(outcome_without_qemu(&disk, GUEST_NAMES_FROM, false, &err), SIDE_FROM);
        assert_unknown(outcome_without_qemu(&disk, GUEST_NAMES_TO, true, &err), -EBUSY, "both may have new data");
        assert_unknown(outcome_without_qemu(&disk, GUEST_NAMES_NEITHER, false, &err), -ESTALE, "names neither");
}

static void libvirt_never_goes_back_to_the_source(void **state)
{
        const DiskRef attached = { .is_attached = true }, defined = { .is_configured = true };

        (void) state;
        assert_int_equal(outcome_of_libvirt(&disk, &attached, NULL, &err), SIDE_FROM);
        assert_int_equal(outcome_of_libvirt(&disk, NULL, NULL, &err), SIDE_FROM);
        assert_int_equal(outcome_of_libvirt(&disk, &defined, &attached, &err), SIDE_TO);
        assert_unknown(outcome_of_libvirt(&disk, &attached, &defined, &err), -EBUSY, "outdated");
        disk.notes.is_switched = true;
        assert_int_equal(outcome_of_libvirt(&disk, NULL, NULL, &err), SIDE_TO);
        assert_unknown(outcome_of_libvirt(&disk, &attached, NULL, &err), -EBUSY, "outdated");
}

static void qm_is_judged_by_what_is_in_the_slot(void **state)
{
        static const struct {
                const char *live, *seen, *configured;
                enum move_side side;
                bool is_foreign;
        } cases[] = {
                { FROM, NULL, FROM, SIDE_FROM, false },  { NULL, NULL, NULL, SIDE_FROM, false },
                { TO, NULL, FROM, SIDE_TO, false },      { NULL, TO, FROM, SIDE_TO, false },
                { NULL, NULL, TO, SIDE_TO, false },      { FROM, TO, TO, SIDE_UNKNOWN, false },
                { FROM, NULL, TO, SIDE_UNKNOWN, false }, { OTHER, NULL, OTHER, SIDE_FROM, true },
                { OTHER, TO, OTHER, SIDE_TO, true },     { "bb:vm-100-disk-7", NULL, NULL, SIDE_FROM, true },
        };

        (void) state;
        disk.notes.before = (StrList) { (char *[]) { "bb:vm-100-disk-7" }, 1 };
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                QmOutcome o;

                disk.notes.live = (char *) cases[i].seen;
                o = outcome_of_qm(&disk, cases[i].live, cases[i].configured, &err);
                if (o.side != cases[i].side || o.is_foreign != cases[i].is_foreign)
                        fail_msg("case %zu: side %d, foreign %d", i, o.side, o.is_foreign);
        }
}

static void lease_stays_only_where_somebody_will_end_it(void **state)
{
        (void) state;
        assert_int_equal(outcome_of_lease(&move, &disk), LEASE_ENDS);
        move.method = METHOD_MIRROR;
        assert_int_equal(outcome_of_lease(&move, &disk), LEASE_STAYS);
        disk.source.use.guest.owner = GUEST_PVE;
        assert_int_equal(outcome_of_lease(&move, &disk), LEASE_IF_MANAGED);
        disk.was_active = true;
        assert_int_equal(outcome_of_lease(&move, &disk), LEASE_STAYS);
}

static void source_switches_only_under_its_own_mark(void **state)
{
        const VolumeMoveState none = { 0 }, ours = { MOVE_PHASE_MOVING, .id = "ours" },
                              theirs = { MOVE_PHASE_MOVED, .node = "n2", .id = "x" };

        (void) state;
        assert_int_equal(outcome_check_move_state(&move, &disk, SIDE_FROM, MOVE_PHASE_MOVING, &none, &err), 0);
        assert_int_equal(outcome_check_move_state(&move, &disk, SIDE_FROM, MOVE_PHASE_MOVING, &theirs, &err), -EBUSY);
        assert_int_equal(outcome_check_move_state(&move, &disk, SIDE_FROM, MOVE_PHASE_SWITCHING, &ours, &err), 0);
        assert_int_equal(outcome_check_move_state(&move, &disk, SIDE_FROM, MOVE_PHASE_SWITCHING, &none, &err), -ESTALE);
        assert_int_equal(outcome_check_move_state(&move, &disk, SIDE_TO, MOVE_PHASE_INCOMPLETE, &theirs, &err), 0);
}

static void marks_keep_their_members(void **state)
{
        static const char *const stored[] = {
                "{'volume':'a:v','state':'moving','from':'a:v','node':'n1','id':'1','since':5}",
                "{'volume':'b:v','state':'incomplete','from':'a:v','to':'b:v','node':'n1','id':'1','since':5}",
                "{'volume':'a:v','state':'moved','from':'a:v','to':'b:v','node':'n1','id':'1','since':5,'identity':0}",
                "{'volume':'a:v','state':'moved','from':'a:v','node':'n','id':'1','since':5,'identity':3,'copy_"
                "identity':4}",
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(stored); i++) {
                AUTO_JSON *o = json_tokener_parse(stored[i]), *written = NULL;
                AUTO(volume_move_state_deinit) VolumeMoveState move_state = { 0 };

                assert_int_equal(volume_move_state_from_json(o, &move_state), 0);
                written = volume_move_state_to_json(&move_state);
                assert_true(json_object_equal(o, written));
                assert_int_equal(volume_move_state_is_stale(&move_state, 3), i == 2);
        }
}

static void a_node_that_returns_accepts_what_was_settled(void **state)
{
        const VolumeMoveState none = { 0 }, foreign = { .state = MOVE_PHASE_MOVED, .id = "other" };
        const VolumeMoveState switching = { .state = MOVE_PHASE_SWITCHING, .id = "ours" };
        const VolumeMoveState moved = { .state = MOVE_PHASE_MOVED, .id = "ours" };
        const VolumeMoveState incomplete = { .state = MOVE_PHASE_INCOMPLETE, .id = "ours" };
        const VolumeMoveState abandoned = { .state = MOVE_PHASE_INCOMPLETE, .id = "ours", .is_abandoned = true };

        (void) state;
        assert_int_equal(outcome_of_settling("ours", &switching, &incomplete), SIDE_UNKNOWN);
        assert_int_equal(outcome_of_settling("ours", &switching, &none), SIDE_UNKNOWN);
        assert_int_equal(outcome_of_settling("ours", &none, &incomplete), SIDE_UNKNOWN);
        assert_int_equal(outcome_of_settling("ours", &moved, &none), SIDE_TO);
        assert_int_equal(outcome_of_settling("ours", &none, &abandoned), SIDE_FROM);
        assert_int_equal(outcome_of_settling("ours", &none, &none), SIDE_FROM);
        assert_int_equal(outcome_of_settling("ours", &foreign, &none), SIDE_FROM);
}

#define LOST(...) outcome_without_journal(&(LostMoveFacts) { __VA_ARGS__ })

static void a_lost_nodes_switch_needs_a_configuration_that_tells(void **state)
{
        (void) state;
        assert_int_equal(LOST(MOVE_PHASE_MOVING, false, GUEST_NONE, GUEST_NONE), SIDE_FROM);
        assert_int_equal(LOST(MOVE_PHASE_SWITCHING, false, GUEST_QEMU, GUEST_NONE), SIDE_FROM);
        assert_int_equal(LOST(MOVE_PHASE_SWITCHING, false, GUEST_NONE, GUEST_QEMU), SIDE_TO);
        assert_int_equal(LOST(MOVE_PHASE_SWITCHING, false, GUEST_PVE, GUEST_PVE), SIDE_TO);
        assert_int_equal(LOST(MOVE_PHASE_SWITCHING, false, GUEST_PVE, GUEST_NONE), SIDE_UNKNOWN);
        assert_int_equal(LOST(MOVE_PHASE_SWITCHING, false, GUEST_NONE, GUEST_NONE), SIDE_UNKNOWN);
        assert_int_equal(LOST(MOVE_PHASE_SWITCHING, false, GUEST_QEMU, GUEST_QEMU), SIDE_UNKNOWN);
        assert_int_equal(LOST(MOVE_PHASE_SWITCHING, true, GUEST_PVE, GUEST_NONE), SIDE_FROM);
        assert_int_equal(LOST(MOVE_PHASE_SWITCHING, true, GUEST_PVE, GUEST_PVE), SIDE_TO);
        assert_int_equal(LOST(MOVE_PHASE_SWITCHING, true, GUEST_QEMU, GUEST_QEMU), SIDE_UNKNOWN);
        assert_int_equal(LOST(MOVE_PHASE_UNKNOWN, true, GUEST_QEMU, GUEST_NONE), SIDE_UNKNOWN);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_lost_nodes_switch_needs_a_configuration_that_tells),
                cmocka_unit_test_setup(copy_follows_the_configuration_once_it_switches, setup),
                cmocka_unit_test_setup(notes_commit_a_guest_without_a_configuration, setup),
                cmocka_unit_test_setup(running_qemu_outweighs_the_commit, setup),
                cmocka_unit_test_setup(commit_counts_after_qemu_unless_the_source_was_used, setup),
                cmocka_unit_test_setup(libvirt_never_goes_back_to_the_source, setup),
                cmocka_unit_test_setup(qm_is_judged_by_what_is_in_the_slot, setup),
                cmocka_unit_test_setup(lease_stays_only_where_somebody_will_end_it, setup),
                cmocka_unit_test_setup(source_switches_only_under_its_own_mark, setup),
                cmocka_unit_test(marks_keep_their_members),
                cmocka_unit_test(a_node_that_returns_accepts_what_was_settled),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
