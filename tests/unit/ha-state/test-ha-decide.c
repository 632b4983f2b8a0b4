/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests HA's decisions at exact times, its commands and its failure plan. Whole scenarios are in tests/ha. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/ha-state/rules/agent.h"
#include "modules/ha-state/rules/command.h"
#include "modules/ha-state/rules/plan.h"
#include "tests/unit/ha-state/ha-fixture.h"

#define THREE "vm: a\n\nvm: b\n\nvm: c\n"
#define LAST 2 /* the index of the last node, and of the resource on that node */

/*
 * Makes the HA manager decide at `now_usec`, with its last quorum check at the given time, and writes the resulting
 * records.
 */
static void decide_with_quorum_check(Fixture *f, uint64_t now_usec, uint64_t quorum_check_usec)
{
        f->c.now_usec = f->c.wall_usec = now_usec;
        f->c.quorum_check_usec = quorum_check_usec;
        ha_decision_deinit(&f->d);
        assert_int_equal(ha_decide(&f->c, &f->d), 0);
        memcpy(f->node_records, f->d.nodes, (size_t) f->policy.n_nodes * sizeof(*f->d.nodes));
        memcpy(f->records, f->d.records, (size_t) f->policy.n_resources * sizeof(*f->d.records));
}

static void decide(Fixture *f, uint64_t now_usec)
{
        decide_with_quorum_check(f, now_usec, now_usec);
}

static const HaAction *find_action(const Fixture *f, enum ha_action_kind kind)
{
        VEC_EACH (a, &f->d.actions)
                if (a->kind == kind)
                        return a;
        return NULL;
}

static Fixture *with_lost_node(void)
{
        Fixture *f = fixture_new(3, THREE, "", "");

        f->node_facts[LAST] = (HaNodeFacts) { .lost_usec = T0, .has_locks = true, .memory = 1000 };
        return f;
}

static Fixture *with_fenced_node(void)
{
        Fixture *f = with_lost_node();

        decide(f, T0 + 13 * S);
        f->storages[0].fenced = ha_node_bit(LAST);
        f->node_facts[LAST].is_fenced = f->node_facts[LAST].is_fence_complete = true;
        return f;
}

static void a_cluster_at_rest_is_not_written_to(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, THREE, "", "");

        (void) state;
        decide(f, T0);
        for (int i = 0; i < 3; i++)
                assert_true(f->records[i].number == 1 && f->node_records[i].number == 1 && !f->d.statuses[i].reason);
        assert_true(f->d.actions.n == 0 && f->d.wake_usec == 0);
}

static void a_node_has_published_nothing_about_a_guest_that_it_has_not_confirmed(void **state)
{
        AUTO(fixture_freep) Fixture *f = with_lost_node();
        HaRecord *r = &f->records[LAST];

        (void) state;
        r->is_guarded = false;
        f->facts[LAST].found_on = HA_NONE;
        f->node_facts[LAST].published_s = f->node_facts[LAST].member_s = 90;
        decide(f, T0 + 13 * S);
        assert_true(r->state == HA_STATE_FENCE && r->published_s == 0 && r->lost_s == 90);
}

static void the_first_loss_is_remembered_until_the_guest_runs_again(void **state)
{
        AUTO(fixture_freep) Fixture *f = with_lost_node();
        HaRecord *r = &f->records[LAST];

        (void) state;
        f->node_facts[LAST].published_s = 40;
        f->node_facts[LAST].member_s = 90;
        decide(f, T0 + 13 * S);
        assert_true(r->state == HA_STATE_FENCE && r->published_s == 40 && r->lost_s == 90);

        r->state = HA_STATE_STARTED; /* the guest's next node is lost before the guest has started there */
        f->node_facts[LAST].published_s = f->node_facts[LAST].member_s = 200;
        decide(f, T0 + 14 * S);
        assert_true(r->state == HA_STATE_FENCE && r->published_s == 40 && r->lost_s == 90);

        r->state = HA_STATE_STARTED;
        r->owner = 0;
        f->facts[LAST].report = (HaReport) { r->order, HA_OUTCOME_RUNNING };
        decide(f, T0 + 15 * S);
        assert_int_equal(r->lost_s, 0);
}

/* Sets a resource up as if its node had reported it as stopped. */
static void stop(Fixture *f, int resource)
{
        f->records[resource].state = HA_STATE_STOPPED;
        f->facts[resource].report.outcome = HA_OUTCOME_STOPPED;
}

static void memory_never_keeps_a_guest_from_its_own_node(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, THREE, "", "");

        (void) state;
        stop(f, LAST);
        f->facts[LAST].memory = 1001;
        decide(f, T0);
        assert_true(f->records[LAST].state == HA_STATE_STARTED && f->records[LAST].owner == LAST);
}

static void a_guest_with_dead_files_restarts_in_place_if_no_other_node_can_take_it(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, THREE, "", "");

        (void) state;
        f->facts[LAST].memory = 1001;
        f->facts[LAST].reach = HA_REACH_FAILS;
        f->facts[LAST].cut_off_usec = T0;
        decide(f, T0 + (HA_CUT_OFF_S - 1) * S);
        assert_int_equal(f->records[LAST].state, HA_STATE_STARTED);
        decide(f, T0 + HA_CUT_OFF_S * S);
        assert_true(f->records[LAST].state == HA_STATE_REQUEST_STOP && f->records[LAST].owner == LAST);
}

static void a_start_that_waits_returns_to_the_node_that_has_its_definition(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, THREE, "", "");
        HaRecord *r = &f->records[LAST];

        (void) state;
        r->origin = 0;
        r->lost_s = 90;
        assert_int_equal(ha_agent_next(r, f->node_records, 0, &(HaLocal) { .is_defined = true }), HA_STEP_WAIT);
        f->facts[LAST].report.outcome = HA_OUTCOME_BLOCKED;
        decide(f, T0);
        assert_true(r->state == HA_STATE_RELOCATE && r->target == 0 && r->lost_s == 90);
}

static enum ha_step next_on_lost_node(const Fixture *f, enum ha_copy copy)
{
        return ha_agent_next(&f->records[LAST], f->node_records, 0, &(HaLocal) { .copy = copy, .is_defined = true });
}

/* The other nodes are unfit, because the published definition names an overlay that has been merged and removed. */
static void a_lost_node_keeps_its_definition_while_the_guest_is_offered_to_other_nodes(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, THREE, "", "");
        HaRecord *r = &f->records[LAST];

        (void) state;
        r->origin = 0;
        r->lost_s = 90;
        f->facts[LAST].unfit = 6;
        f->facts[LAST].report.outcome = HA_OUTCOME_BLOCKED;
        decide(f, T0);
        assert_int_equal(r->state, HA_STATE_STOPPED);
        assert_int_equal(next_on_lost_node(f, HA_COPY_NONE), HA_STEP_WAIT);
        r->state = HA_STATE_RELOCATE;
        r->target = 1;
        assert_int_equal(next_on_lost_node(f, HA_COPY_NONE), HA_STEP_WAIT);
        r->state = HA_STATE_ERROR;
        r->target = HA_NONE;
        assert_int_equal(next_on_lost_node(f, HA_COPY_NONE), HA_STEP_WAIT);
        assert_int_equal(next_on_lost_node(f, HA_COPY_RUNNING), HA_STEP_EVICT);
        r->lost_s = 0;
        assert_int_equal(next_on_lost_node(f, HA_COPY_NONE), HA_STEP_EVICT);
}

static void a_lost_node_keeps_its_definition_if_the_move_back_to_it_fails(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, THREE, "", "");
        HaRecord *r = &f->records[LAST];

        (void) state;
        r->origin = r->rescued_from = 0;
        r->rescued_fence = 1;
        r->lost_s = 90;
        f->facts[LAST].report.outcome = HA_OUTCOME_BLOCKED;
        decide(f, T0);
        assert_true(r->state == HA_STATE_RELOCATE && r->origin == HA_NONE);
        f->facts[LAST].report.order = r->order;
        f->facts[LAST].report.outcome = HA_OUTCOME_FAILED;
        decide(f, T0);
        assert_true(r->owner == LAST && r->target == HA_NONE);
        assert_int_equal(next_on_lost_node(f, HA_COPY_NONE), HA_STEP_WAIT);
}

static void a_blocked_start_leaves_an_unfit_node_only_for_a_fit_one(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, THREE, "", "");

        (void) state;
        f->facts[LAST].report.outcome = HA_OUTCOME_BLOCKED;
        f->facts[LAST].report.usec = T0;
        f->facts[LAST].unfit = 7;
        decide(f, T0);
        assert_true(f->d.statuses[LAST].reason == HA_REASON_BLOCKED && f->records[LAST].tried == 0);
        f->facts[LAST].unfit = 6;
        decide(f, T0);
        assert_true(f->records[LAST].state == HA_STATE_STOPPED && f->records[LAST].tried == ha_node_bit(LAST));
}

static void a_start_that_hangs_holds_up_later_ones_for_a_while(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, THREE, "", "");

        (void) state;
        f->records[0].order++;
        f->facts[0].order_usec = T0;
        f->facts[0].start_order = 1;
        stop(f, LAST);
        decide(f, T0 + 29 * S);
        assert_true(f->d.statuses[LAST].reason == HA_REASON_START_ORDER && f->d.wake_usec == T0 + 30 * S);
        decide(f, T0 + 30 * S);
        assert_true(f->records[LAST].state == HA_STATE_STARTED && !f->records[LAST].is_queued);
}

static void a_failover_takes_the_delay_the_wait_and_both_proofs(void **state)
{
        AUTO(fixture_freep) Fixture *f = with_lost_node();
        char text[256];

        (void) state;
        decide(f, T0 + 13 * S - 1);
        assert_true(f->d.actions.n == 0 && f->d.wake_usec == T0 + 13 * S + HA_QUORUM_CHECK_INTERVAL_USEC);
        decide(f, T0 + 13 * S);
        assert_non_null(find_action(f, HA_ACTION_FENCE));
        decide(f, T0 + 17 * S - 1);
        assert_true(f->d.statuses[LAST].reason == HA_REASON_MAY_RUN && f->d.statuses[LAST].until_usec == T0 + 17 * S);
        assert_null(find_action(f, HA_ACTION_BREAK_LOCKS));
        decide(f, T0 + 3600 * S);
        assert_null(find_action(f, HA_ACTION_BREAK_LOCKS));
        assert_non_null(strstr(ha_status_describe(&f->c, LAST, f->d.statuses[LAST], text, sizeof(text)),
                               "storage 'san' has not fenced"));
        f->storages[0].fenced = ha_node_bit(LAST);
        f->node_facts[LAST].is_fence_complete = true;
        decide(f, T0 + 3601 * S);
        assert_non_null(find_action(f, HA_ACTION_BREAK_LOCKS));
        assert_int_equal(find_action(f, HA_ACTION_PROVEN)->does_not_run, HA_PROOF_WATCHDOG);
        assert_int_equal(find_action(f, HA_ACTION_PROVEN)->cannot_write, HA_PROOF_STORAGE);
        assert_true(f->records[LAST].owner == 0 && f->records[LAST].state == HA_STATE_STARTED &&
                    !f->records[LAST].is_queued);
}

static void timers_do_not_run_before_membership_events(void **state)
{
        AUTO(fixture_freep) Fixture *f = with_fenced_node();

        (void) state;
        decide_with_quorum_check(f, T0 + 18 * S, T0 + 17 * S - 1);
        assert_int_equal(f->records[LAST].state, HA_STATE_FENCE);
        /*
         * The quorum check is now late enough, but the failover must still wait, because the check is older than the
         * lost node's record.
         */
        f->node_facts[LAST].record_usec = T0 + 18 * S;
        decide_with_quorum_check(f, T0 + 18 * S, T0 + 17 * S);
        assert_int_equal(f->records[LAST].state, HA_STATE_FENCE);
        decide_with_quorum_check(f, T0 + 20 * S, T0 + 18 * S);
        assert_int_equal(f->d.statuses[LAST].reason, HA_REASON_NO_QUORUM);
        /* The lost node was back for a moment, which restarts the wait. */
        f->node_facts[LAST].lost_usec = T0 + 16 * S;
        decide(f, T0 + 33 * S - 1);
        assert_int_equal(f->records[LAST].state, HA_STATE_FENCE);
        decide(f, T0 + 33 * S);
        assert_int_equal(f->records[LAST].owner, 0);
}

static void a_new_manager_starts_its_own_count(void **state)
{
        AUTO(fixture_freep) Fixture *f = with_fenced_node(), *cold = with_lost_node();

        (void) state;
        f->c.manager_usec = T0 + 15 * S;
        decide(f, T0 + 32 * S - 1);
        assert_int_equal(f->records[LAST].owner, LAST);
        decide(f, T0 + 32 * S);
        assert_int_equal(f->records[LAST].owner, 0);

        cold->c.cold_start_usec = cold->c.manager_usec = T0;
        decide(cold, T0 + 73 * S - 1);
        assert_int_equal(cold->node_records[LAST].state, HA_NODE_UP);
        decide(cold, T0 + 73 * S);
        assert_int_equal(cold->node_records[LAST].state, HA_NODE_DOWN);
}

static void where_a_storage_can_fence_no_clock_stands_in_for_it(void **state)
{
        AUTO(fixture_freep) Fixture *f = with_fenced_node();

        (void) state;
        f->facts[LAST].n_storages = 2;
        f->storages[0].fenced = 0;
        decide(f, T0 + 20 * S);
        assert_int_equal(f->d.statuses[LAST].reason, HA_REASON_MAY_WRITE);
        f->storages[0].fenced = ha_node_bit(LAST);
        decide(f, T0 + 21 * S);
        assert_int_equal(find_action(f, HA_ACTION_PROVEN)->cannot_write, HA_PROOF_WATCHDOG);
}

static void a_power_agent_ends_the_wait_of_its_own_fence(void **state)
{
        AUTO(fixture_freep) Fixture *f = with_lost_node();
        HaNodeRecord *n = &f->node_records[LAST];

        (void) state;
        f->c.fence_delay_s = 1;
        f->node_facts[LAST].has_power_agent = true;
        decide(f, T0 + S);
        assert_non_null(find_action(f, HA_ACTION_POWER_OFF));
        ha_node_note_off(n, n->fences - 1);
        assert_int_equal(n->proof, HA_PROOF_NONE);
        ha_node_note_off(n, n->fences);
        decide(f, T0 + 5 * S);
        assert_null(find_action(f, HA_ACTION_POWER_OFF));
        assert_int_equal(find_action(f, HA_ACTION_PROVEN)->cannot_write, HA_PROOF_POWER);
}

static void a_node_is_unfenced_after_a_reboot_unless_it_was_fenced_by_hand(void **state)
{
        AUTO(fixture_freep) Fixture *f = with_fenced_node();
        HaNodeFacts *facts = &f->node_facts[LAST];

        (void) state;
        facts->is_member = facts->is_answering = true;
        facts->has_locks = false;
        assert_int_equal(ha_node_join(&f->node_records[LAST], "first", 15), HA_JOIN_REBOOT);
        decide(f, T0 + 60 * S);
        assert_true(f->d.actions.n == 0 && f->records[LAST].state == HA_STATE_FENCE);
        assert_int_equal(ha_node_join(&f->node_records[LAST], "second", 15), HA_JOIN_WAIT);
        facts->is_fenced_by_hand = true;
        decide(f, T0 + 61 * S);
        assert_null(find_action(f, HA_ACTION_UNFENCE));
        facts->is_fenced_by_hand = false;
        decide(f, T0 + 62 * S);
        assert_non_null(find_action(f, HA_ACTION_UNFENCE));
        facts->is_fenced = false;
        decide(f, T0 + 63 * S);
        assert_int_equal(ha_node_join(&f->node_records[LAST], "second", 15), HA_JOIN_RESUME);
}

static void a_decision_is_void_once_a_node_has_joined(void **state)
{
        AUTO(fixture_freep) Fixture *read = with_lost_node(), *now = with_lost_node();

        (void) state;
        assert_true(ha_cluster_is_unchanged(&read->c, &now->c));
        assert_int_equal(ha_node_join(&now->node_records[LAST], "first", 15), HA_JOIN_RESUME);
        assert_false(ha_cluster_is_unchanged(&read->c, &now->c));
}

static void failed_moves_are_repeated_with_growing_pauses(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, "vm: a\n", "", "");
        uint64_t now = T0;

        (void) state;
        f->node_records[0].is_in_maintenance = true;
        for (unsigned pause_s = 10; pause_s <= 80; pause_s *= 2) {
                decide(f, now);
                assert_int_equal(f->records[0].state, HA_STATE_MIGRATE);
                f->facts[0].report = (HaReport) { f->records[0].order, HA_OUTCOME_FAILED, now };
                decide(f, now);
                f->facts[0].report = (HaReport) { f->records[0].order, HA_OUTCOME_RUNNING, now };
                decide(f, now);
                now += pause_s * S;
                assert_int_equal(f->d.wake_usec, pause_s < 80 ? now : 0);
        }
        assert_int_equal(f->d.statuses[0].reason, HA_REASON_MOVE_FAILED);
}

static void two_that_compete_for_a_node_keep_their_failures(void **state)
{
        AUTO(fixture_freep)
        Fixture *f = fixture_new(3, "vm: a\n\tgroup g\n\nvm: b\n\tgroup g\n", "group: g\n\tnodes n02\n", "");

        (void) state;
        f->node_facts[2].memory = 1;
        f->records[1].failed_moves = 2;
        decide(f, T0);
        assert_true(f->records[0].target == 2 && f->records[1].target == HA_NONE && f->records[1].failed_moves == 2);
}

static void a_failed_stop_ends_the_move_that_waited_for_it(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, "vm: a\n\tstate stopped\n", "", "");

        (void) state;
        decide(f, T0);
        f->records[0].wish = 1;
        f->facts[0].report = (HaReport) { f->records[0].order, HA_OUTCOME_FAILED, T0 };
        decide(f, T0);
        assert_true(f->records[0].state == HA_STATE_ERROR && f->records[0].wish == HA_NONE);
        assert_non_null(find_action(f, HA_ACTION_MOVE_FAILED));
}

static void records_may_name_a_node_that_was_removed(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, THREE, "", "");

        (void) state;
        f->records[0].owner = f->facts[0].found_on = HA_NONE;
        f->records[1].state = HA_STATE_MIGRATE;
        assert_int_equal(ha_command_move(&f->c, 0, 1, true, &f->d, NULL), -EBUSY);
        decide(f, T0);
        assert_int_equal(f->d.statuses[0].reason, HA_REASON_NOT_FOUND);
        assert_true(f->records[1].state == HA_STATE_STOPPED && f->records[1].owner == 1);
}

static void assert_refused(Fixture *f, int resource, int node, const char *words)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        assert_true(ha_command_move(&f->c, resource, node, true, &f->d, &err) < 0);
        if (!strstr(err.text, words))
                fail_msg("%s", err.text);
}

static void commands_are_refused_with_the_reason(void **state)
{
        AUTO(fixture_freep)
        Fixture *f = fixture_new(4, THREE, "",
                                 "node-affinity: near\n\tresources vm:a\n\tnodes n00:1,n01\n\tstrict 1\n\n"
                                 "resource-affinity: x\n\tresources vm:b,vm:c\n\taffinity negative\n");

        (void) state;
        assert_refused(f, 0, 0, "vm:a is already on node 'n00'");
        assert_refused(f, 0, 1, "can't move vm:a to node 'n01': 'near' prefers another node");
        assert_refused(f, 0, 2, "'near' restricts it");
        assert_refused(f, 1, 2, "apart from vm:c");
        f->node_facts[3].memory = 0;
        assert_refused(f, 1, 3, "not enough free memory");
        f->storages[0].active = 7;
        assert_refused(f, 1, 3, "storage 'san' is not active");
        f->node_records[3].is_in_maintenance = true;
        assert_refused(f, 1, 3, "in maintenance");
        f->node_facts[1].is_member = false;
        assert_refused(f, 2, 1, "the node is not online");
        assert_refused(f, 1, 0, "its node 'n01' is not online");
        f->c.mode = HA_DISARMED_FREEZE;
        assert_refused(f, 2, 0, "disarmed");
        assert_int_equal(ha_command_confirm_off(&f->c, 0, &f->d, NULL), -EBUSY);
        assert_int_equal(ha_command_check_mode(HA_DISARMED_FREEZE, HA_DISARMED_IGNORE, NULL), -EBUSY);
}

/* Plans the failure of the last node, and returns the fate of its last resource. */
static HaFate plan(const Fixture *f, size_t n_lost)
{
        AUTO(ha_plan_deinit) HaPlan p = { 0 };

        assert_int_equal(ha_plan_failure(&f->c, ha_node_bit(LAST), &p), 0);
        assert_int_equal(p.n_lost, n_lost);
        assert_int_equal(p.fates.n, n_lost ?: 1);
        assert_true(n_lost > 0 || p.wait_s == 17);
        return p.fates.items[p.fates.n - 1];
}

static void the_plan_says_what_keeps_a_failure_from_being_absorbed(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, THREE, "", "");

        (void) state;
        assert_int_equal(plan(f, 0).to, 0);
        f->node_facts[0].memory = 1;
        assert_int_equal(plan(f, 0).to, 1);
        f->node_facts[1].memory = 1;
        assert_int_equal(plan(f, 1).status.reason, HA_REASON_MEMORY);
        f->storages[0].active = ha_node_bit(LAST);
        assert_int_equal(plan(f, 1).status.reason, HA_REASON_STORAGE);
        f->node_records[LAST].watchdog_s = 0;
        assert_int_equal(plan(f, 1).status.reason, HA_REASON_NO_WATCHDOG);
        f->c.mode = HA_DISARMED_FREEZE;
        assert_int_equal(plan(f, 1).status.reason, HA_REASON_DISARMED);
        f->node_facts[0].is_member = false;
        assert_int_equal(plan(f, 3).status.reason, HA_REASON_NO_QUORUM);
        f->node_records[0].watchdog_s = f->node_records[1].watchdog_s = 0;
        assert_int_equal(plan(f, 2).status.reason, HA_REASON_NO_QUORUM);
        f->c.device_votes = 1;
        assert_int_equal(plan(f, 1).status.reason, HA_REASON_DISARMED);
}

/* Returns the resources of THREE that lose their failover if the cluster becomes `future`, as a string of letters. */
static const char *losses(const Fixture *now, const Fixture *future)
{
        AUTO(ha_plan_deinit) HaPlan p = { 0 };
        static char letters[4];

        assert_int_equal(ha_plan_losses(&now->c, &future->c, &p), 0);
        memset(letters, 0, sizeof(letters));
        for (size_t i = 0; i < p.fates.n; i++)
                letters[i] = (char) ('a' + p.fates.items[i].resource);
        return letters;
}

static void a_change_names_the_guests_that_lose_their_failover(void **state)
{
        AUTO(fixture_freep) Fixture *now = fixture_new(3, THREE, "", ""), *future = fixture_new(3, THREE, "", "");
        /* The guest `a` is on n00, and is stranded only after it has followed the rule to n01. */
        AUTO(fixture_freep)
        Fixture *pinned = fixture_new(3, THREE, "", "node-affinity: r\n\tresources vm:a\n\tnodes n01\n\tstrict 1\n");

        (void) state;
        assert_string_equal(losses(now, future), "");
        assert_string_equal(losses(now, pinned), "a");
        assert_string_equal(losses(pinned, pinned), "");
        future->node_records[0].is_in_maintenance = true;
        assert_string_equal(losses(now, future), "");
        future->storages[0].active &= ~ha_node_bit(1);
        assert_string_equal(losses(now, future), "ac"); /* `b` keeps its disks on n01, and can still go to n02 */
        assert_string_equal(losses(pinned, future), "c");
}

/*
 * Builds a cluster with 1000 HA resources, all in one group. Of every hundred resources, rules keep 31 on different
 * nodes, and 4 on the same node.
 */
static Fixture *with_1000_resources(void)
{
        AUTO(strbuf_deinit) StrBuf resources = STRBUF_INIT, rules = STRBUF_INIT;

        for (int i = 0; i < RESOURCES_MAX; i++)
                strbuf_addf(&resources, "vm: %d\n\tgroup g\n\tfailback 0\n\n", 1000 + i);
        for (int i = 1000; i < 1000 + RESOURCES_MAX; i += 100) {
                strbuf_addf(&rules, "resource-affinity: t%d\n\taffinity positive\n\tresources %d,%d,%d,%d\n\n", i, i,
                            i + 32, i + 64, i + 96);
                strbuf_addf(&rules, "resource-affinity: a%d\n\taffinity negative\n\tresources ", i);
                for (int k = 0; k < 31; k++)
                        strbuf_addf(&rules, "%d,", i + k);
                strbuf_adds(&rules, "\n\n");
        }
        return fixture_new(32, resources.data, "group: g\n\tnodes n00:2,n01:2,n02:1\n", rules.data);
}

static void a_large_cluster_takes_milliseconds(void **state)
{
        AUTO(fixture_freep) Fixture *f = with_1000_resources();
        uint64_t begun = clock_usec(CLOCK_THREAD_CPUTIME_ID), each_usec;
        size_t n_moved = 0;

        (void) state;
        assert_int_equal(f->policy.ignored[HA_FILE_RULES].n, 0);
        for (int i = 0; i < 32; i++) {
                AUTO(ha_plan_deinit) HaPlan p = { 0 };

                assert_int_equal(ha_plan_failure(&f->c, ha_node_bit(i), &p), 0);
                assert_int_equal(p.n_lost, 0);
                n_moved += p.fates.n;
        }
        each_usec = (clock_usec(CLOCK_THREAD_CPUTIME_ID) - begun) / 32;
        print_message("%u us of CPU time for each decision\n", (unsigned) each_usec);
        assert_int_equal(n_moved, RESOURCES_MAX);
        assert_true(each_usec < 100 * USEC_PER_MSEC); /* the bound also holds with sanitizers */
}

static void a_manager_stays_in_office_unless_it_is_fenced(void **state)
{
        (void) state;
        assert_int_equal(ha_elect(0, 0, 1), HA_NONE);
        assert_int_equal(ha_elect(6, 0, 1), 1);
        assert_int_equal(ha_elect(7, 0, 4), 2);
        assert_int_equal(ha_elect(7, 0, 6), 1);
        assert_int_equal(ha_elect(7, 1, 1), 1);
        assert_int_equal(ha_elect(4, 4, 0), 2);
}

static void maintenance_waits_for_a_backup_and_can_be_repeated(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(3, "vm: web\n", "", "");

        (void) state;
        f->c.now_usec = f->c.quorum_check_usec = T0;
        f->node_records[0].is_in_maintenance = f->records[0].is_evacuating = true;
        f->records[0].failed_moves = 1;
        for (int is_busy = 1; is_busy >= 0; is_busy--) {
                f->facts[0].has_block_job = is_busy;
                assert_int_equal(ha_decide(&f->c, &f->d), 0);
                assert_int_equal(f->d.records[0].state, is_busy ? HA_STATE_STARTED : HA_STATE_MIGRATE);
                ha_decision_deinit(&f->d);
        }
        assert_int_equal(ha_command_maintenance(&f->c, 0, true, &f->d, NULL), 0);
        assert_int_equal(f->d.records[0].failed_moves, 0);
}

static void migrations_take_turns(void **state)
{
        AUTO(fixture_freep) Fixture *f = fixture_new(2, "vm: a\n\nvm: b\n\nvm: c\n", "", "");

        (void) state;
        f->c.now_usec = f->c.quorum_check_usec = T0;
        f->c.max_migrations = 1;
        f->node_records[0].shutdown = HA_SHUTDOWN_MIGRATE;
        assert_int_equal(ha_decide(&f->c, &f->d), 0);
        assert_int_equal(f->d.records[0].state, HA_STATE_MIGRATE);
        assert_int_equal(f->d.records[2].state, HA_STATE_STARTED);
        assert_false(f->d.nodes[0].is_evacuated);
}

static void a_member_is_not_called_lost(void **state)
{
        AUTO(fixture_freep) Fixture *f = with_lost_node();
        char text[256];

        (void) state;
        (void) ha_status_describe(&f->c, 0, (HaStatus) { HA_REASON_UNGUARDED, 0 }, text, sizeof(text));
        assert_non_null(strstr(text, "does not guard it yet"));
        (void) ha_status_describe(&f->c, 0, (HaStatus) { HA_REASON_UNGUARDED, LAST }, text, sizeof(text));
        assert_non_null(strstr(text, "confirm-off"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_member_is_not_called_lost),
                cmocka_unit_test(migrations_take_turns),
                cmocka_unit_test(a_start_that_waits_returns_to_the_node_that_has_its_definition),
                cmocka_unit_test(a_guest_with_dead_files_restarts_in_place_if_no_other_node_can_take_it),
                cmocka_unit_test(a_node_has_published_nothing_about_a_guest_that_it_has_not_confirmed),
                cmocka_unit_test(the_first_loss_is_remembered_until_the_guest_runs_again),
                cmocka_unit_test(maintenance_waits_for_a_backup_and_can_be_repeated),
                cmocka_unit_test(a_cluster_at_rest_is_not_written_to),
                cmocka_unit_test(memory_never_keeps_a_guest_from_its_own_node),
                cmocka_unit_test(a_lost_node_keeps_its_definition_while_the_guest_is_offered_to_other_nodes),
                cmocka_unit_test(a_lost_node_keeps_its_definition_if_the_move_back_to_it_fails),
                cmocka_unit_test(a_blocked_start_leaves_an_unfit_node_only_for_a_fit_one),
                cmocka_unit_test(a_start_that_hangs_holds_up_later_ones_for_a_while),
                cmocka_unit_test(a_failover_takes_the_delay_the_wait_and_both_proofs),
                cmocka_unit_test(timers_do_not_run_before_membership_events),
                cmocka_unit_test(a_new_manager_starts_its_own_count),
                cmocka_unit_test(where_a_storage_can_fence_no_clock_stands_in_for_it),
                cmocka_unit_test(a_power_agent_ends_the_wait_of_its_own_fence),
                cmocka_unit_test(a_node_is_unfenced_after_a_reboot_unless_it_was_fenced_by_hand),
                cmocka_unit_test(a_decision_is_void_once_a_node_has_joined),
                cmocka_unit_test(failed_moves_are_repeated_with_growing_pauses),
                cmocka_unit_test(two_that_compete_for_a_node_keep_their_failures),
                cmocka_unit_test(a_failed_stop_ends_the_move_that_waited_for_it),
                cmocka_unit_test(records_may_name_a_node_that_was_removed),
                cmocka_unit_test(commands_are_refused_with_the_reason),
                cmocka_unit_test(the_plan_says_what_keeps_a_failure_from_being_absorbed),
                cmocka_unit_test(a_change_names_the_guests_that_lose_their_failover),
                cmocka_unit_test(a_manager_stays_in_office_unless_it_is_fenced),
                cmocka_unit_test(a_large_cluster_takes_milliseconds),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
