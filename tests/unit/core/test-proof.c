/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: one-writer */
/* Tests the one function that decides whether a node can still write, on every combination of evidence. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "core/nodes/proof-rules.h"

#define JUDGE(...) proof_judge(&(Evidence) { __VA_ARGS__ })
#define N_FACTS 12

static Evidence make_evidence(unsigned bits)
{
        return (Evidence) { bits & 1,  bits & 2,   bits & 4,   bits & 8,   bits & 16,   bits & 32,
                            bits & 64, bits & 128, bits & 256, bits & 512, bits & 1024, bits & 2048 };
}

static void each_proof_suffices(void **state)
{
        (void) state;
        assert_int_equal(JUDGE(.is_fenced = true), PROOF_FENCE);
        assert_int_equal(JUDGE(.is_powered_off = true), PROOF_POWER_OFF);
        assert_int_equal(JUDGE(.was_reset = true), PROOF_WATCHDOG);
        assert_int_equal(JUDGE(.has_shut_down = true), PROOF_SHUTDOWN);
        assert_int_equal(JUDGE(.has_rebooted = true), PROOF_NEW_BOOT);
        assert_int_equal(JUDGE(.is_declared_off = true), PROOF_DECLARED_OFF);
        assert_int_equal(JUDGE(.is_vouched_for = true, .is_long_gone = true), PROOF_VOUCHED_FOR);
}

static void the_word_of_a_command_waits_and_yields_to_better_knowledge(void **state)
{
        (void) state;
        assert_int_equal(JUDGE(.is_vouched_for = true), PROOF_NONE);
        assert_int_equal(JUDGE(.is_vouched_for = true, .is_long_gone = true, .is_spared = true), PROOF_NONE);
        assert_int_equal(JUDGE(.is_declared_off = true, .is_spared = true), PROOF_DECLARED_OFF);
}

static void time_changes_no_verdict_without_that_word(void **state)
{
        (void) state;
        assert_int_equal(sizeof(Evidence), N_FACTS);
        for (unsigned bits = 0; bits < 1u << N_FACTS; bits++) {
                Evidence early = make_evidence(bits), late;

                early.is_vouched_for = early.is_long_gone = false;
                late = early;
                late.is_long_gone = true;
                assert_int_equal(proof_judge(&early), proof_judge(&late));
        }
}

static void a_member_of_corosync_is_never_taken_for_off(void **state)
{
        (void) state;
        for (unsigned bits = 0; bits < 1u << N_FACTS; bits++) {
                Evidence e = make_evidence(bits);

                e.is_online = true;
                e.has_rebooted = e.has_shut_down = false;
                assert_int_equal(proof_judge(&e), e.is_fenced ? PROOF_FENCE : PROOF_NONE);
        }
}

static void a_fence_does_not_hide_that_the_guests_have_ended(void **state)
{
        (void) state;
        assert_false(proof_shows_end(JUDGE(.is_fenced = true)));
        assert_true(proof_shows_end(JUDGE(.is_fenced = true, .was_reset = true)));
}

static void a_clean_stop_of_storaged_counts_only_while_a_restart_would_be_seen(void **state)
{
        (void) state;
        assert_int_equal(JUDGE(.has_stopped = true), PROOF_CLEAN_STOP);
        assert_int_equal(JUDGE(.has_stopped = true, .may_restart_unseen = true), PROOF_NONE);
        assert_int_equal(JUDGE(.is_fenced = true, .may_restart_unseen = true), PROOF_FENCE);
        assert_false(proof_shows_end(PROOF_CLEAN_STOP)); /* guests run on without storaged */
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(each_proof_suffices),
                cmocka_unit_test(the_word_of_a_command_waits_and_yields_to_better_knowledge),
                cmocka_unit_test(time_changes_no_verdict_without_that_word),
                cmocka_unit_test(a_member_of_corosync_is_never_taken_for_off),
                cmocka_unit_test(a_fence_does_not_hide_that_the_guests_have_ended),
                cmocka_unit_test(a_clean_stop_of_storaged_counts_only_while_a_restart_would_be_seen),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
