/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests volume_access_next() for every kind of access by each of three nodes, in every state of a volume's records,
 * such as its lease and migration ticket.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "core/volume/access.h"

#define NOW 1000

static const char *const nodes[] = { "n1", "n2", "n3" };
static VolumeRecords v = { .volid = "s:vm-100-disk-0" };

/* Takes the next digit of a number whose digits have different bases. */
static unsigned pick(unsigned *number, unsigned base)
{
        unsigned digit = *number % base;

        *number /= base;
        return digit;
}

/*
 * Sets up combination number `n` of the volume's records, or returns false if there is no such combination. The nodes
 * are interchangeable, so only migration tickets from n1 to n2 are covered.
 */
static bool set_state(unsigned n)
{
        static const Lease leases[] = {
                { .node = "" },
                { .node = "n1", .generation = 7 },
                { .node = "n2", .generation = 7 },
                { .node = "n3", .generation = 8 },
                { .node = "n1", .partner = "n2", .generation = 7 },
                { .node = "n1", .partner = "n2", .generation = 7, .is_split = true },
        };
        unsigned hold = pick(&n, OP_LOCK_KIND_MAX + 1);

        v.holds = (OpLocks) { 0 };
        if (hold < OP_LOCK_KIND_MAX)
                (void) snprintf(v.holds.of[hold].node, NODE_NAME_MAX, "n1");
        v.lease = leases[pick(&n, ELEMENTSOF(leases))];
        v.ticket = (Ticket) { .source = "n1", .target = "n2", .state = pick(&n, TICKET_ABORTING + 1) };
        v.ticket.generation = 6 + pick(&n, 2);
        v.ticket.expires = NOW + pick(&n, 2);
        v.move_state.state = pick(&n, MOVE_PHASE_UNKNOWN + 1);
        (void) snprintf(v.move_state.node, NODE_NAME_MAX, "n1");
        v.conflict.code = pick(&n, 2) ? -EBUSY : 0;
        v.is_shared_disk = pick(&n, 2);
        v.is_fenced = pick(&n, 2);
        return n == 0;
}

static int ask(enum volume_intent intent, const char *node)
{
        bool needs_lease = intent == TO_RESUME || intent == TO_GROW;

        return volume_access_next(&v, &(VolumeAccess) { intent, node, NOW, .needs_lease = needs_lease }, NULL);
}

static bool has_op_lock(enum op_lock_kind kind)
{
        return v.holds.of[kind].node[0] != '\0';
}

static void check_new_holder(enum volume_intent intent, const char *node, int step)
{
        assert_true(step == ACCESS_GRANT || intent == TO_RUN || intent == TO_TAKE_OVER);
        if (step == ACCESS_TAKE)
                assert_false(lease_is_held(&v.lease));
        if (step == ACCESS_TAKE_OVER)
                assert_int_equal(intent, TO_TAKE_OVER);
        if (step != ACCESS_JOIN)
                return;
        assert_string_equal(node, "n2");
        assert_string_equal(v.lease.node, "n1");
        assert_true(v.ticket.state == TICKET_PREPARED && v.ticket.generation == 7 && v.ticket.expires > NOW);
}

static void check_move_state(enum volume_intent intent, bool changes)
{
        switch (v.move_state.state) {
        case MOVE_PHASE_NONE:
        case MOVE_PHASE_MOVING:
                break;
        case MOVE_PHASE_MOVED:
        case MOVE_PHASE_ROLLING_BACK:
                assert_true(changes);
                break;
        case MOVE_PHASE_MERGED:
                assert_int_equal(intent, TO_CHANGE_LIVE);
                break;
        case MOVE_PHASE_MERGING:
                assert_int_not_equal(intent, TO_TAKE_OVER);
                assert_true(intent == TO_CHANGE_LIVE || lease_holds(&v.lease, v.move_state.node));
                break;
        default:
                fail();
        }
}

static void check_grant(enum volume_intent intent, const char *node, int step)
{
        bool starts = intent == TO_RUN || intent == TO_TAKE_OVER;
        bool changes = intent == TO_CHANGE || intent == TO_CHANGE_LIVE;
        bool needs_lease = starts || intent == TO_RESUME || intent == TO_GROW || intent == TO_CHANGE_LIVE;
        unsigned voided = volume_access_get_voided(&(VolumeAccess) { intent, node });

        check_new_holder(intent, node, step);
        if (step == ACCESS_GRANT && needs_lease)
                assert_true(lease_holds(&v.lease, node) || v.is_shared_disk);
        if (starts || changes) {
                assert_false(v.is_fenced || v.conflict.code < 0 || has_op_lock(OP_LOCK_SNAPSHOTS));
                check_move_state(intent, changes);
                assert_true(!has_op_lock(OP_LOCK_READ) || (voided & 1u << OP_LOCK_READ));
                assert_true(!has_op_lock(OP_LOCK_REWRITE) || (voided & 1u << OP_LOCK_REWRITE));
                assert_true(!has_op_lock(OP_LOCK_CLONE) || (intent == TO_TAKE_OVER && (voided & 1u << OP_LOCK_CLONE)));
                assert_true(!v.lease.is_split || intent == TO_TAKE_OVER);
        }
        if (changes) {
                assert_true(!lease_is_held(&v.lease) || str_eq(v.lease.node, node));
                assert_false(lease_is_shared(&v.lease) || ticket_is_for(&v.ticket, &v.lease));
                assert_false(has_op_lock(OP_LOCK_READ_CONSTANT));
        }
        if (intent == TO_MIGRATE)
                assert_false(volume_move_phase_is_of_merge(v.move_state.state) || has_op_lock(OP_LOCK_CLONE));
        if (intent == TO_COPY || intent == TO_VIEW)
                assert_int_not_equal(v.move_state.state, MOVE_PHASE_INCOMPLETE);
        if (intent == TO_COPY)
                assert_false(has_op_lock(OP_LOCK_REWRITE) || has_op_lock(OP_LOCK_SNAPSHOTS));
}

static void nothing_unsafe_is_granted(void **state)
{
        unsigned granted[VOLUME_INTENT_MAX] = { 0 }, steps = 0;

        (void) state;
        for (unsigned n = 0; set_state(n); n++)
                for (unsigned i = 0; i < VOLUME_INTENT_MAX * ELEMENTSOF(nodes); i++) {
                        enum volume_intent intent = i % VOLUME_INTENT_MAX;
                        int step = ask(intent, nodes[i / VOLUME_INTENT_MAX]);

                        if (step < 0)
                                continue;
                        check_grant(intent, nodes[i / VOLUME_INTENT_MAX], step);
                        granted[intent]++;
                        steps |= 1u << step;
                }
        for (size_t i = 0; i < VOLUME_INTENT_MAX; i++)
                assert_true(granted[i] > 0);
        assert_int_equal(steps, 0xf);
}

static void a_guest_is_never_kept_down_without_a_reason(void **state)
{
        (void) state;
        for (unsigned n = 0; set_state(n); n++)
                for (size_t i = 0; i < ELEMENTSOF(nodes); i++) {
                        bool is_holder = lease_holds(&v.lease, nodes[i]);
                        bool is_lease_available = is_holder || !lease_is_held(&v.lease);
                        bool is_busy = v.move_state.state != MOVE_PHASE_NONE || has_op_lock(OP_LOCK_SNAPSHOTS);
                        bool is_kept = has_op_lock(OP_LOCK_REWRITE) || has_op_lock(OP_LOCK_CLONE);

                        if (is_holder)
                                assert_true(ask(TO_RESUME, nodes[i]) == 0 && ask(TO_GROW, nodes[i]) == 0);
                        if (v.is_fenced || v.conflict.code < 0 || is_busy)
                                continue;
                        if (!is_kept || i > 0)
                                assert_true(ask(TO_TAKE_OVER, nodes[i]) >= 0);
                        if (!is_kept && !v.lease.is_split && is_lease_available)
                                assert_true(ask(TO_RUN, nodes[i]) >= 0);
                }
}

static void a_guest_resumes_without_a_lease_only_if_something_else_vouches(void **state)
{
        const VolumeAccess vouched = { TO_RESUME, "n1" };

        (void) state;
        assert_true(set_state(OP_LOCK_KIND_MAX));
        assert_int_equal(ask(TO_RESUME, "n1"), -ENOLCK);
        assert_int_equal(volume_access_next(&v, &vouched, NULL), ACCESS_GRANT);
        v.lease = (Lease) { .node = "n2" };
        assert_int_equal(volume_access_next(&v, &vouched, NULL), -EBUSY);
        v.is_shared_disk = true;
        assert_int_equal(ask(TO_RESUME, "n1"), ACCESS_GRANT);
}

static void a_snapshot_is_added_while_another_is_exported(void **state)
{
        VolumeAccess a = { TO_CHANGE, "n2", .keeps_snapshots = true };

        (void) state;
        assert_true(set_state(OP_LOCK_READ));
        assert_int_equal(volume_access_next(&v, &a, NULL), -EBUSY);
        assert_true(set_state(OP_LOCK_READ_CONSTANT));
        assert_int_equal(volume_access_next(&v, &a, NULL), ACCESS_GRANT);
        a.has_op_lock = true;
        assert_int_equal(volume_access_get_voided(&a), 1u << OP_LOCK_READ);
}

static void a_copy_never_reads_what_a_guest_may_write_unseen(void **state)
{
        (void) state;
        assert_int_equal(volume_access_pick_copy_method(&(CopySource) { .takes_snapshots = true }), COPY_DIRECTLY);
        for (unsigned bits = 0; bits < 32; bits++) {
                const CopySource s = { bits & 1, bits & 2, bits & 4, bits & 8, bits & 16 };
                const enum copy_method method = volume_access_pick_copy_method(&s);

                if (s.has_writer)
                        assert_int_equal(method, s.takes_snapshots ? COPY_FROM_SNAPSHOT : COPY_REFUSED);
                else if (s.is_in_doubt)
                        assert_int_not_equal(method, COPY_DIRECTLY);
                else
                        assert_int_not_equal(method, COPY_REFUSED);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(nothing_unsafe_is_granted),
                cmocka_unit_test(a_copy_never_reads_what_a_guest_may_write_unseen),
                cmocka_unit_test(a_snapshot_is_added_while_another_is_exported),
                cmocka_unit_test(a_guest_is_never_kept_down_without_a_reason),
                cmocka_unit_test(a_guest_resumes_without_a_lease_only_if_something_else_vouches),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
