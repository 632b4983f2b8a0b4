/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: one-writer */
/*
 * Tests the decisions that are made when a node acquires a volume for a guest: which stale leases and migration tickets
 * may be cleared, how a migration has ended, and what proves that HA has fenced a node.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "modules/guest-claim/claim-rules.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define LENGTH(a) (sizeof(a) / sizeof((a)[0]))
#define VOLUME "st:vm-100-disk-0"
#define NOW UINT64_C(1700000000)

static VolumeRecords records;

/*
 * Gives the volume's lease to the source node "s", with a migration ticket in the given state for the target node "t".
 */
static void hold(enum ticket_state state, bool has_joined)
{
        records.lease = LEASE_INIT;
        records.ticket = TICKET_INIT;
        lease_take(&records.lease, VOLUME, "s", 1);
        if (state != TICKET_NONE)
                assert_int_equal(ticket_prepare(&records.ticket, &records.lease, "s", "t", NOW, 60, NULL), 0);
        records.ticket.state = state;
        if (has_joined)
                assert_int_equal(lease_join(&records.lease, "t"), 0);
}

static void what_is_cleared(void **state)
{
        enum { CONFIGURED = 1, OFFLINE = 2, JOINED = 4, MIGRATING = 8 };
        static const struct {
                const char *here, *target;
                enum ticket_state state;
                unsigned flags;
                enum claim_step step;
        } rows[] = {
                { "s", NULL, TICKET_NONE, CONFIGURED | OFFLINE, CLAIM_PROCEED },
                { "x", NULL, TICKET_NONE, 0, CLAIM_ASK },
                { "x", NULL, TICKET_NONE, CONFIGURED, CLAIM_ASK },
                { "x", NULL, TICKET_NONE, OFFLINE, CLAIM_PROCEED },
                { "x", NULL, TICKET_NONE, CONFIGURED | OFFLINE, CLAIM_TAKE_OVER },
                { "x", NULL, TICKET_PREPARED, JOINED, CLAIM_PROCEED },
                { "x", NULL, TICKET_PREPARED, JOINED | CONFIGURED, CLAIM_DECIDE },
                { "t", NULL, TICKET_PREPARED, JOINED | CONFIGURED | MIGRATING, CLAIM_PROCEED },
                { "t", NULL, TICKET_PREPARED, JOINED | OFFLINE, CLAIM_PROCEED },
                { "t", NULL, TICKET_COMMITTING, JOINED | CONFIGURED | OFFLINE, CLAIM_TAKE_OVER },
                { "x", NULL, TICKET_COMMITTING, JOINED, CLAIM_AWAIT },
                { "s", NULL, TICKET_ABORTING, OFFLINE, CLAIM_AWAIT },
                { "s", "t", TICKET_PREPARED, JOINED | CONFIGURED | MIGRATING, CLAIM_PROCEED },
                { "s", "x", TICKET_PREPARED, JOINED | CONFIGURED | MIGRATING, CLAIM_DECIDE },
                { "t", "s", TICKET_PREPARED, JOINED | CONFIGURED | MIGRATING, CLAIM_DECIDE },
                { "s", "x", TICKET_ABORTING, JOINED | CONFIGURED | OFFLINE, CLAIM_TAKE_OVER },
        };

        (void) state;
        for (size_t i = 0; i < LENGTH(rows); i++) {
                ClaimFacts f = { .records = &records,
                                 .here = rows[i].here,
                                 .target = rows[i].target,
                                 .guest = rows[i].flags & MIGRATING ? TICKET_GUEST_MIGRATING : TICKET_GUEST_STAYED,
                                 .is_configured_here = rows[i].flags & CONFIGURED,
                                 .is_other_online = !(rows[i].flags & OFFLINE) };

                hold(rows[i].state, rows[i].flags & JOINED);
                if (claim_next(&f) != rows[i].step)
                        fail_msg("row %zu: step %d", i, claim_next(&f));
                records.lease.is_split = true;
                assert_int_equal(claim_next(&f), CLAIM_PROCEED);
        }
}

static void the_configuration_decides_a_migration(void **state)
{
        (void) state;
        hold(TICKET_PREPARED, true);
        for (const char *const *here = (const char *const[]) { "s", "t", NULL }; *here; here++) {
                assert_int_equal(claim_decide(&records, false, true, *here), TICKET_COMMITTING);
                assert_int_equal(claim_decide(&records, true, false, *here), TICKET_ABORTING);
                assert_int_equal(claim_decide(&records, false, false, *here), TICKET_ABORTING);
        }
        assert_int_equal(claim_decide(&records, true, true, "s"), TICKET_COMMITTING);
        assert_int_equal(claim_decide(&records, true, true, "t"), TICKET_ABORTING);
        hold(TICKET_PREPARED, false);
        assert_int_equal(claim_decide(&records, false, true, "s"), TICKET_ABORTING);
}

static void each_reason_keeps_a_lease(void **state)
{
        static const struct {
                ReleaseFacts facts;
                const char *text;
        } rows[] = {
                { { .user = "100" }, "guest 100 is running" },
                { { .configured = "101" }, "configuration of guest 101" },
                { { .pid = 42 }, "process 42" },
                { { .is_migrating = true }, "migrated" },
                { { .is_moving = true }, "moved" },
        };
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) state;
        assert_int_equal(claim_check_release(&(ReleaseFacts) { 0 }, VOLUME, "s", &err), 0);
        for (size_t i = 0; i < LENGTH(rows); i++) {
                assert_int_equal(claim_check_release(&rows[i].facts, VOLUME, "s", &err), -EBUSY);
                assert_non_null(strstr(err.text, rows[i].text));
        }
}

static void only_an_armed_watchdog_and_a_lost_lock_prove_fencing(void **state)
{
        /* `status` and `lock` are in seconds after the node left. */
        static const struct {
                const char *state, *mode, *node_state;
                int status, lock;
                enum ha_verdict verdict;
        } rows[] = {
                { "active", "active", "unknown", -8, 115, HA_FENCED },
                { "active", "active", "gone", -8, 115, HA_FENCED },
                { "active", "active", "unknown", -8, -9, HA_PENDING }, /* the lock is still the node's */
                { "active", "active", "unknown", -8, 60, HA_PENDING }, /* the lock was free, and did not expire */
                { "active", "active", "fence", -8, 115, HA_PENDING },
                { "active", "active", "online", -8, 115, HA_PENDING },
                { "active", "active", NULL, -8, 115, HA_PENDING },
                { "active", "active", "unknown", -3600, 115, HA_UNARMED }, /* a status from an earlier boot */
                { "active", "restart", "unknown", -8, 115, HA_UNARMED },
                { "active", "shutdown", "unknown", -8, 115, HA_UNARMED },
                { "active", "disarm", "unknown", -8, 115, HA_UNARMED },
                { "wait_for_agent_lock", "active", "unknown", -8, 115, HA_UNARMED },
                { "maintenance", "maintenance", "unknown", -8, 115, HA_UNARMED },
        };

        (void) state;
        assert_int_equal(claim_judge_ha(&(HaFacts) { .node = "s", .loss.left_s = NOW, .lock_s = NOW + 115 }),
                         HA_UNARMED);
        for (size_t i = 0; i < LENGTH(rows); i++) {
                AUTO_JSON *agent = json_object_new_object(), *manager = json_object_new_object();
                HaFacts f = { "s", { .left_s = NOW }, true, agent, manager, NOW + (uint64_t) rows[i].lock };

                assert_int_equal(json_add_string(agent, "state", rows[i].state), 0);
                assert_int_equal(json_add_string(agent, "mode", rows[i].mode), 0);
                assert_int_equal(json_add_uint(agent, "timestamp", NOW + (uint64_t) rows[i].status), 0);
                assert_int_equal(json_add_string(json_ensure(manager, "node_status", json_object_new_object), "s",
                                                 rows[i].node_state),
                                 0);
                if (claim_judge_ha(&f) != rows[i].verdict)
                        fail_msg("row %zu: verdict %d", i, claim_judge_ha(&f));
        }
}

static enum ha_verdict judge_agent(const char *state, const char *mode, HaFacts f)
{
        AUTO_JSON *agent = JSON_OBJECT(J_STRING("state", state), J_STRING("mode", mode), J_UINT("timestamp", NOW));
        AUTO_JSON *manager = JSON_OBJECT(J_VALUE("node_status", JSON_OBJECT(J_STRING("s", "unknown"))));

        f.node = "s";
        f.agent = agent;
        f.manager = manager;
        return claim_judge_ha(&f);
}

static void a_node_that_is_evacuated_is_armed_while_it_has_its_lock(void **state)
{
        const HaFacts held = { .loss = { .left_s = NOW + 8, .had_lock = true }, .lock_s = NOW + 125 };
        const HaFacts released = { .loss.left_s = NOW + 8, .lock_s = NOW + 125 };

        (void) state;
        assert_int_equal(judge_agent("maintenance", "maintenance", held), HA_FENCED);
        assert_int_equal(judge_agent("active", "shutdown", held), HA_FENCED);
        assert_int_equal(judge_agent("maintenance", "maintenance", released), HA_UNARMED);
        assert_int_equal(judge_agent("active", "restart", held), HA_UNARMED);
        assert_int_equal(judge_agent("wait_for_agent_lock", "shutdown", held), HA_UNARMED);
}

static void a_node_that_was_down_at_the_loss_needs_a_status_of_the_last_boot(void **state)
{
        HaFacts late = { .loss = { .earliest_s = NOW + 20, .left_s = NOW + 600 }, .lock_s = NOW + 125 };

        (void) state;
        assert_int_equal(judge_agent("active", "active", late), HA_UNARMED);
        late.is_agent_of_last_boot = true;
        assert_int_equal(judge_agent("active", "active", late), HA_FENCED);
        late.lock_s = NOW - 1;
        assert_int_equal(judge_agent("active", "active", late), HA_PENDING);
}

static void a_lease_that_was_taken_by_hand_lasts_longest(void **state)
{
        const IdleFacts by_hand = { 0 }, by_task = { .was_taken_by_task = true }, left = { .has_guest_left = true };
        const IdleFacts both = { .was_taken_by_task = true, .has_guest_left = true };

        (void) state;
        for (enum idle_occasion occasion = IDLE_ROUTINE; occasion <= IDLE_SHUTDOWN; occasion++) {
                assert_true(claim_idle_may_end(&both, occasion));
                assert_int_equal(claim_idle_may_end(&by_task, occasion), occasion != IDLE_ROUTINE);
                assert_int_equal(claim_idle_may_end(&left, occasion), occasion != IDLE_ROUTINE);
                assert_int_equal(claim_idle_may_end(&by_hand, occasion), occasion == IDLE_SHUTDOWN);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_lease_that_was_taken_by_hand_lasts_longest),
                cmocka_unit_test(what_is_cleared),
                cmocka_unit_test(the_configuration_decides_a_migration),
                cmocka_unit_test(each_reason_keeps_a_lease),
                cmocka_unit_test(only_an_armed_watchdog_and_a_lost_lock_prove_fencing),
                cmocka_unit_test(a_node_that_is_evacuated_is_armed_while_it_has_its_lock),
                cmocka_unit_test(a_node_that_was_down_at_the_loss_needs_a_status_of_the_last_boot),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
