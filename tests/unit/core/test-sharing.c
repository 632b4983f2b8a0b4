/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: one-writer */
/* Whether the nodes' answers about a volume group make a new storage shared. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/storage/sharing.h"
#include "core/volume/local-group.h"

#define SAN "{'id': 'a', 'luns': '31,32', 'san': 1}"
#define DISK "{'id': 'a', 'luns': '31,32', 'san': 0}"
#define UNNAMED_DISK "{'id': 'a'}" /* a node's answer for a disk without a WWID, or any answer of release 0.4 */
#define FAILS "null"

/* Judges the answers of two nodes, or of one node if `second` is NULL. */
static Sharing judge(const char *first, const char *second)
{
        NodeAnswer items[] = { { .node = "n1", .data = json_tokener_parse(first) },
                               { .node = "n2", .data = second ? json_tokener_parse(second) : NULL } };
        Sharing sharing;

        sharing_judge("ibm", false, &(Answers) { .items = items, .n = second ? 2 : 1 }, &sharing);
        json_object_put(items[0].data);
        json_object_put(items[1].data);
        return sharing;
}

static void a_group_on_a_san_is_shared(void **state)
{
        (void) state;
        assert_true(judge(SAN, NULL).is_meant);
        assert_true(judge(SAN, SAN).is_meant);
        assert_true(judge(UNNAMED_DISK, SAN).is_meant);
        assert_true(judge(DISK, DISK).is_meant);
        assert_string_equal(judge(SAN, SAN).unreached, "");
        assert_string_not_equal(judge(SAN, NULL).warning, ""); /* for a storage that stays local nevertheless */
}

static bool is_meant_for_one_node(const char *answer)
{
        NodeAnswer item = { .node = "n1", .data = json_tokener_parse(answer) };
        Sharing sharing;

        sharing_judge("ibm", true, &(Answers) { .items = &item, .n = 1 }, &sharing);
        json_object_put(item.data);
        return sharing.is_meant;
}

static void a_san_does_not_share_a_storage_that_is_limited_to_one_node(void **state)
{
        (void) state;
        assert_false(is_meant_for_one_node(SAN));
        assert_true(is_meant_for_one_node("{'id': 'a', 'san': 1, 'locking': 'dlm'}"));
        assert_true(is_meant_for_one_node("{'id': 'a', 'san': 1, 'shared': 1}"));
}

static void a_node_without_the_lun_is_named(void **state)
{
        (void) state;
        assert_true(judge(SAN, FAILS).is_meant);
        assert_string_equal(judge(SAN, FAILS).unreached, "n2");
        assert_string_equal(judge("{'id': 'a', 'san': 1, 'shared': 1}", FAILS).unreached, "");
}

static void local_disks_and_name_conflicts_stay_local(void **state)
{
        (void) state;
        assert_false(judge(DISK, NULL).is_meant);
        assert_false(judge(DISK, FAILS).is_meant);
        assert_false(judge(SAN, "{'id': 'b', 'luns': '33', 'san': 1}").is_meant);
        assert_false(judge(SAN, "{'id': 'b'}").is_meant);
}

static void the_clone_of_a_node_has_a_group_of_its_own(void **state)
{
        const Sharing clone = judge(SAN, "{'id': 'a', 'luns': '33,34', 'san': 1}");

        (void) state;
        assert_false(clone.is_meant);
        assert_string_equal(clone.warning, "");
}

static void one_uuid_without_wwids_is_only_a_warning(void **state)
{
        const Sharing unknown = judge(UNNAMED_DISK, UNNAMED_DISK);

        (void) state;
        assert_false(unknown.is_meant);
        assert_true(unknown.is_reached_twice);
        assert_string_not_equal(unknown.warning, "");
}

static enum group_match compare_with(const char *other)
{
        json_object *a = json_tokener_parse("{'uuid': 'a', 'luns': ['31', '32']}"), *b = json_tokener_parse(other);
        const enum group_match match = local_group_compare(a, b);

        json_object_put(a);
        json_object_put(b);
        return match;
}

static void users_of_a_local_group_are_matched_by_its_luns(void **state)
{
        (void) state;
        assert_int_equal(compare_with("{'uuid': 'a', 'luns': ['32']}"), GROUP_SAME_LUNS);
        assert_int_equal(compare_with("{'uuid': 'a', 'luns': []}"), GROUP_SAME_UUID);
        assert_int_equal(compare_with("{'uuid': 'a', 'luns': ['33']}"), GROUP_DIFFERENT);
        assert_int_equal(compare_with("{'uuid': 'b', 'luns': ['31']}"), GROUP_DIFFERENT);
}

static bool claims(const char *record, const char *lv)
{
        json_object *use = json_tokener_parse(record);
        const bool is_claimed = local_group_claims(use, lv);

        json_object_put(use);
        return is_claimed;
}

static void a_record_claims_its_volumes_or_else_the_whole_group(void **state)
{
        (void) state;
        assert_true(claims("{'volumes': ['a', 'b']}", "b"));
        assert_false(claims("{'volumes': ['a', 'b']}", "c"));
        assert_false(claims("{'volumes': []}", "a"));
        assert_true(claims("{}", "a"));
        assert_true(claims("{'volumes': 'b'}", "a"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_group_on_a_san_is_shared),
                cmocka_unit_test(a_san_does_not_share_a_storage_that_is_limited_to_one_node),
                cmocka_unit_test(a_node_without_the_lun_is_named),
                cmocka_unit_test(local_disks_and_name_conflicts_stay_local),
                cmocka_unit_test(the_clone_of_a_node_has_a_group_of_its_own),
                cmocka_unit_test(one_uuid_without_wwids_is_only_a_warning),
                cmocka_unit_test(users_of_a_local_group_are_matched_by_its_luns),
                cmocka_unit_test(a_record_claims_its_volumes_or_else_the_whole_group),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
