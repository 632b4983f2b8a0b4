/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which nodes clusterfs refuses to synchronize with, because they belong to another cluster or were removed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "clusterfs/engine/foreign-nodes.h"

/*
 * Builds a member's state. The cluster `id` is confirmed if it is a capital, proposed if lower case, and absent if 0.
 */
static MemberState member(uint32_t nodeid, uint64_t term, char id, const char *removed)
{
        MemberState s = { .nodeid = nodeid, .last = { .term = term, .nonce = term }, .has_identity = true };

        memset(s.id.text, id ? id | 0x20 : 0, CLUSTER_ID_LEN);
        s.id.is_confirmed = id && id < 'a';
        removals_parse(removed, strlen(removed), &s.removed);
        return s;
}

/*
 * Checks which of three members are judged to be foreign or removed, in every rotation of their order. `want` has a
 * letter for each member's verdict, or is NULL if no decision is expected.
 */
static void expect(const char *want, MemberState a, MemberState b, MemberState c)
{
        const MemberState states[] = { a, b, c, a, b };
        enum stranger found[SYNC_MEMBERS_MAX];

        for (size_t first = 0; first < 3; first++) {
                assert_int_equal(foreign_nodes_find(states + first, 3, found), want != NULL);
                for (size_t i = 0; want && i < 3; i++)
                        assert_int_equal("-FR"[found[i]], want[(first + i) % 3]);
        }
}

static void another_identity_is_refused_whatever_its_term(void **state)
{
        (void) state;
        expect("F--", member(1, 90, 'B', ""), member(2, 4, 'A', ""), member(3, 4, 'A', ""));
        expect("F--", member(1, 2, 'B', ""), member(2, 4, 'A', ""), member(3, 4, 'A', ""));
}

static void a_tree_without_identity_may_follow_but_not_lead(void **state)
{
        (void) state;
        expect("---", member(1, 2, 0, ""), member(2, 4, 'A', ""), member(3, 4, 'A', ""));
        expect("F--", member(1, 6, 0, ""), member(2, 4, 'A', ""), member(3, 4, 'A', ""));
}

static void a_proposal_refuses_nobody(void **state)
{
        (void) state;
        expect("---", member(1, 2, 'b', ""), member(2, 4, 'a', ""), member(3, 6, 0, ""));
        expect("---", member(1, 2, 'A', ""), member(2, 4, 'a', ""), member(3, 4, 'a', ""));
}

static void a_removed_node_is_refused(void **state)
{
        (void) state;
        expect("--R", member(1, 4, 'A', "3 7 n3\n"), member(2, 2, 'A', ""), member(3, 90, 'A', ""));
        expect("--R", member(1, 4, 'A', "3 7"), member(2, 4, 'A', "3 7"), member(3, 90, 'A', "1 5\n2 6\n"));
}

static void its_id_can_join_anew(void **state)
{
        (void) state;
        expect("---", member(1, 4, 'A', "3 7"), member(2, 4, 'A', "3 7"), member(3, 0, 0, ""));
        expect("---", member(1, 4, 'A', "3 7"), member(2, 4, 'A', "3 7"), member(3, 2, 'A', "3 7"));
}

static void equal_sides_get_no_decision(void **state)
{
        (void) state;
        expect(NULL, member(1, 6, 'B', ""), member(2, 4, 'A', ""), member(3, 0, 0, ""));
}

static void the_newest_removals_are_sent(void **state)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT, wire = STRBUF_INIT;
        MemberState s, got;

        (void) state;
        for (unsigned i = 0; i <= CLUSTER_REMOVED_MAX; i++)
                strbuf_addf(&text, "%u 4294967295 n\n\n1 4294967296\n-1 2\n", i);
        s = member(1, 2, 'A', text.data);
        member_state_encode(&wire, &s);
        assert_int_equal(member_state_decode(wire.data, wire.len, &got), 0);
        assert_memory_equal(&got.id, &s.id, sizeof(s.id));
        assert_int_equal(got.removed.n, CLUSTER_REMOVED_MAX);
        assert_true(removals_has(&got.removed, (Removal) { 1, UINT32_MAX }));
        assert_false(removals_has(&got.removed, (Removal) { 0, UINT32_MAX }));
        assert_true(member_state_decode(wire.data, wire.len - 1, &got) < 0);
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(another_identity_is_refused_whatever_its_term),
                cmocka_unit_test(a_tree_without_identity_may_follow_but_not_lead),
                cmocka_unit_test(a_proposal_refuses_nobody),
                cmocka_unit_test(a_removed_node_is_refused),
                cmocka_unit_test(its_id_can_join_anew),
                cmocka_unit_test(equal_sides_get_no_decision),
                cmocka_unit_test(the_newest_removals_are_sent),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
