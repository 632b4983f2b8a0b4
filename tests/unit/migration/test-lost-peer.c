/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests what the node that is left of a migration does, on every combination of facts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/migration/lost-peer-rules.h"

#define N_COMBINATIONS (3 * 6 * 4 * 64)
#define NEXT(...) lost_peer_next(&(LostPeerFacts) { .has_target_joined = true, __VA_ARGS__ })
#define ON_TARGET(...) NEXT(.ticket = TICKET_PREPARED, __VA_ARGS__)
#define ON_SOURCE(...) NEXT(.is_source = true, .ticket = TICKET_PREPARED, __VA_ARGS__)

static LostPeerFacts make_facts(unsigned n)
{
        const unsigned rest = n / 64;

        return (LostPeerFacts) { .is_source = n & 1,
                                 .has_target_joined = n & 2,
                                 .has_migrate_lock = n & 4,
                                 .has_proof = n & 8,
                                 .is_long_gone = n & 16,
                                 .is_just_lost = n & 32,
                                 .ticket = TICKET_PREPARED + rest % 3,
                                 .copy = rest / 3 % 6,
                                 .config = rest / 18 };
}

static void no_step_endangers_data(void **state)
{
        (void) state;
        for (unsigned n = 0; n < N_COMBINATIONS; n++) {
                const LostPeerFacts f = make_facts(n);
                const enum lost_peer_step step = lost_peer_next(&f);

                if (step == LOST_PEER_TAKE_OVER)
                        assert_true(f.has_proof && f.ticket == (f.is_source ? TICKET_ABORTING : TICKET_COMMITTING));
                if (step == LOST_PEER_END_COPY)
                        assert_true(f.copy == MIGRATING_COPY_INCOMING || f.copy == MIGRATING_COPY_RECEIVED ||
                                    (f.is_source && f.copy == MIGRATING_COPY_SENT));
                if (step == LOST_PEER_RESUME_COPY)
                        assert_true(!f.is_source && f.copy == MIGRATING_COPY_RECEIVED && f.config == CONFIG_ON_TARGET);
                if (step == LOST_PEER_COMMIT || step == LOST_PEER_ABORT)
                        assert_int_equal(f.ticket, TICKET_PREPARED);
                if (step == LOST_PEER_COMMIT)
                        assert_true(f.has_target_joined && (f.has_proof || f.config == CONFIG_ON_TARGET));
                /* The node that has to give the volume up runs no guest on it. */
                if (step == (f.is_source ? LOST_PEER_COMMIT : LOST_PEER_ABORT))
                        assert_true(f.copy == MIGRATING_COPY_NONE || f.copy == MIGRATING_COPY_SENT);
        }
}

static void a_proof_ends_the_wait_unless_qm_is_at_the_switch(void **state)
{
        (void) state;
        for (unsigned n = 0; n < N_COMBINATIONS; n++) {
                const LostPeerFacts f = make_facts(n);

                if (f.has_proof && lost_peer_next(&f) == LOST_PEER_WAIT)
                        assert_true(f.has_migrate_lock && (f.is_just_lost || f.copy == MIGRATING_COPY_SENT));
        }
}

static void the_target_keeps_only_a_guest_that_has_switched(void **state)
{
        (void) state;
        assert_int_equal(ON_TARGET(.copy = MIGRATING_COPY_INCOMING, .config = CONFIG_ON_SOURCE), LOST_PEER_WAIT);
        assert_int_equal(ON_TARGET(.copy = MIGRATING_COPY_INCOMING, .has_proof = true), LOST_PEER_END_COPY);
        assert_int_equal(ON_TARGET(.copy = MIGRATING_COPY_INCOMING, .config = CONFIG_ON_THIRD_NODE),
                         LOST_PEER_END_COPY);
        assert_int_equal(ON_TARGET(.copy = MIGRATING_COPY_RECEIVED, .config = CONFIG_ON_TARGET), LOST_PEER_END_COPY);
        assert_int_equal(ON_TARGET(.copy = MIGRATING_COPY_RECEIVED, .config = CONFIG_ON_TARGET,
                                   .has_migrate_lock = true, .is_just_lost = true),
                         LOST_PEER_RESUME_COPY);
        assert_int_equal(ON_TARGET(.copy = MIGRATING_COPY_IN_USE, .is_long_gone = true), LOST_PEER_WAIT);
        assert_int_equal(ON_TARGET(.copy = MIGRATING_COPY_IN_USE, .has_proof = true), LOST_PEER_COMMIT);
}

static void the_source_keeps_only_a_guest_that_has_not_switched(void **state)
{
        (void) state;
        assert_int_equal(ON_SOURCE(.copy = MIGRATING_COPY_SENDING), LOST_PEER_WAIT);
        assert_int_equal(ON_SOURCE(.copy = MIGRATING_COPY_SENDING, .has_proof = true), LOST_PEER_CANCEL);
        assert_int_equal(ON_SOURCE(.copy = MIGRATING_COPY_IN_USE, .is_long_gone = true), LOST_PEER_ABORT);
        assert_int_equal(ON_SOURCE(.config = CONFIG_ON_SOURCE, .is_long_gone = true), LOST_PEER_WAIT);
        assert_int_equal(ON_SOURCE(.copy = MIGRATING_COPY_SENT, .config = CONFIG_ON_TARGET), LOST_PEER_COMMIT);
        assert_int_equal(ON_SOURCE(.copy = MIGRATING_COPY_SENT, .is_long_gone = true), LOST_PEER_WAIT);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_step_endangers_data),
                cmocka_unit_test(a_proof_ends_the_wait_unless_qm_is_at_the_switch),
                cmocka_unit_test(the_target_keeps_only_a_guest_that_has_switched),
                cmocka_unit_test(the_source_keeps_only_a_guest_that_has_not_switched),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
