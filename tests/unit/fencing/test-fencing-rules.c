/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the rules that make fencing decisions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include <storaged/types.h>

#include "base/clock.h"
#include "modules/fencing/rules.h"
#include "wire/json.h"

#define S USEC_PER_SEC

static void automatic_fencing_needs_one_quorum_and_a_fitting_timeout(void **state)
{
        static const struct {
                AutomaticFacts facts;
                const char *why;
        } rows[] = {
                { { 60, 150, 8 * S, NULL }, NULL },
                { { 150, 150, 8 * S, NULL }, NULL },
                { { 151, 150, 8 * S, NULL }, "at most the 150 seconds" },
                { { 10, 150, 8 * S, NULL }, NULL },
                { { 10, 150, 8 * S + 1, NULL }, "at least 11 seconds" },
                { { 60, 150, 8 * S, "two_node" }, "with two_node in" },
                { { 7, 150, 3 * S, NULL, true }, NULL },
                { { 7, 150, 3 * S + 1, NULL, true }, "at least 8 seconds" },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
                char why[256] = "";

                assert_int_equal(fencing_may_be_automatic(&rows[i].facts, why, sizeof(why)), !rows[i].why);
                assert_true(rows[i].why ? strstr(why, rows[i].why) != NULL : !*why);
        }
}

static void defaults_are_shorter_with_ha(void **state)
{
        static const struct {
                bool has_ha;
                uint64_t stall_usec;
                unsigned given[2], filled[2]; /* watchdog-timeout, fence-delay */
        } rows[] = {
                { false, 8 * S, { 0, 0 }, { 60, 20 } }, { false, 8 * S, { 30, 0 }, { 30, 20 } },
                { true, 11 * S, { 0, 0 }, { 15, 13 } }, { true, 11 * S + 1, { 0, 0 }, { 16, 14 } },
                { true, 2 * S, { 7, 0 }, { 7, 5 } },    { true, 2 * S, { 0, 1 }, { 15, 1 } },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
                unsigned watchdog_s = rows[i].given[0], delay_s = rows[i].given[1];

                fencing_fill_defaults(rows[i].has_ha, rows[i].stall_usec, &watchdog_s, &delay_s);
                assert_int_equal(watchdog_s, rows[i].filled[0]);
                assert_int_equal(delay_s, rows[i].filled[1]);
        }
}

static void watchdog_is_fed_only_on_recent_evidence(void **state)
{
        (void) state;
        assert_null(fencing_judge_watchdog(&(WatchdogFacts) { 60, false, true, 3 * S, 13 * S }));
        assert_non_null(fencing_judge_watchdog(&(WatchdogFacts) { 60, true, true, 0, 0 }));
        assert_non_null(fencing_judge_watchdog(&(WatchdogFacts) { 60, false, false, 0, 0 }));
        assert_non_null(fencing_judge_watchdog(&(WatchdogFacts) { 60, false, true, 3 * S + 1, 0 }));
        assert_non_null(fencing_judge_watchdog(&(WatchdogFacts) { 60, false, true, 0, 13 * S + 1 }));
}

static json_object *parse(const char *text)
{
        json_object *o = json_tokener_parse(text); /* json-c accepts single quotes */

        assert_non_null(o);
        return o;
}

static void reservation_is_explained_only_by_a_fence_that_reached_its_group(void **state)
{
        AUTO_JSON *fenced = parse("{'n1': {'storages': {'a': {'place': 'ibm'}, 'b': {'place': 'emc', 'params': {}}}}}");

        (void) state;
        assert_true(fencing_explains_reservation(fenced, "emc"));
        assert_false(fencing_explains_reservation(fenced, "ibm"));
        assert_false(fencing_explains_reservation(fenced, "other"));
}

static void dlm_is_told_only_of_nodes_that_cannot_write(void **state)
{
        static const struct {
                AwaitedFacts facts;
                enum awaited_verdict verdict;
        } rows[] = {
                { { true, false, false, "fenced", 1 }, AWAITED_BY_GROUPS },
                { { false, false, false, "incomplete", 1 }, AWAITED_BY_GROUPS },
                { { true, false, false, "fenced", 0 }, AWAITED_IF_UNUSED },
                { { false, false, true, NULL, 0 }, AWAITED_TELL },
                { { true, false, true, NULL, 0 }, AWAITED_WAIT }, /* the node's removal has only begun */
                { { false, false, false, NULL, 0 }, AWAITED_WAIT },
                { { true, true, false, "fenced", 1 }, AWAITED_WAIT },
                { { true, false, false, "incomplete", 0 }, AWAITED_WAIT },
                { { true, false, false, "unfencing", 1 }, AWAITED_WAIT },
                { { true, false, false, "separated", 1 }, AWAITED_WAIT },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
                assert_int_equal(fencing_judge_awaited(&rows[i].facts), rows[i].verdict);
}

static void one_node_repeats_a_fence_that_can_still_succeed(void **state)
{
        const KeeperFacts offline = { false, false, true, true }, fenced = { true, true, true, true };
        const KeeperFacts plain = { true, false, false, false }, author = { true, false, false, true };
        const KeeperFacts armed = { true, false, true, false }, silent = { true, false, true, true, true };

        (void) state;
        assert_int_equal(fencing_pick_keeper((KeeperFacts[]) { offline, fenced }, 2), 2);
        assert_int_equal(fencing_pick_keeper((KeeperFacts[]) { offline, plain, plain }, 3), 1);
        assert_int_equal(fencing_pick_keeper((KeeperFacts[]) { plain, author }, 2), 1);
        assert_int_equal(fencing_pick_keeper((KeeperFacts[]) { silent, plain }, 2), 1);
        assert_int_equal(fencing_pick_keeper((KeeperFacts[]) { author, armed, armed }, 3), 1);
        assert_int_equal(fencing_pick_keeper((KeeperFacts[]) { armed, { true, false, true, true } }, 2), 1);

        assert_true(fencing_wants_retry(&(RetryFacts) { "incomplete", false, false, true }));
        assert_true(fencing_wants_retry(&(RetryFacts) { "incomplete", true, true, true }));
        assert_true(fencing_wants_retry(&(RetryFacts) { "fencing", false, false, false }));
        assert_false(fencing_wants_retry(&(RetryFacts) { "incomplete", false, true, true }));
        assert_false(fencing_wants_retry(&(RetryFacts) { "incomplete", true, false, false }));
        assert_false(fencing_wants_retry(&(RetryFacts) { "unfencing", true, false, true }));
        assert_false(fencing_wants_retry(&(RetryFacts) { NULL, true, false, true }));
}

static void storage_with_disks_is_read_only_only_by_its_options(void **state)
{
        (void) state;
        assert_true(fencing_may_be_read_only(STORAGED_CONTENT_ISO | STORAGED_CONTENT_BACKUP, NULL));
        assert_true(fencing_may_be_read_only(STORAGED_CONTENT_IMAGES, "vers=4,ro"));
        assert_true(fencing_may_be_read_only(STORAGED_CONTENT_IMAGES, "ro,vers=4"));
        assert_false(fencing_may_be_read_only(STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ISO, "proto=tcp,root"));
        assert_false(fencing_may_be_read_only(STORAGED_CONTENT_ROOTDIR, NULL));
}

static void node_unfences_itself_only_if_all_others_are_fenced_or_off(void **state)
{
        const RescueFacts fenced = { true, true, false }, off = { false, false, true };
        const RescueFacts silent = { false, false, false }, alive = { false, true, true };

        (void) state;
        assert_int_equal(fencing_find_rescue_obstacle((RescueFacts[]) { fenced, off, fenced }, 3), 3);
        assert_int_equal(fencing_find_rescue_obstacle((RescueFacts[]) { fenced, off, silent }, 3), 2);
        assert_int_equal(fencing_find_rescue_obstacle((RescueFacts[]) { silent, alive, fenced }, 3), 1);
}

static void outage_is_no_refusal_to_fence(void **state)
{
        (void) state;
        for (const int *e = (int[]) { ETIMEDOUT, ENOLINK, ENODEV, EIO, EAGAIN, ECONNREFUSED, ENOMEM, 0 }; *e; e++)
                assert_false(fencing_is_refusal(-*e));
        for (const int *e =
                     (int[]) { EOPNOTSUPP, ENOTBLK, EPERM, EACCES, EBUSY, ENOKEY, ENOSPC, EXDEV, EPROTONOSUPPORT, 0 };
             *e; e++)
                assert_true(fencing_is_refusal(-*e));
}

static void fence_that_ends_is_announced_and_watched(void **state)
{
        const uint64_t now = 1800000000, day = 86400;

        (void) state;
        assert_false(fencing_ends_soon(0, now));
        assert_false(fencing_ends_soon(now + 8 * day, now));
        assert_true(fencing_ends_soon(now + 7 * day, now));
        assert_true(fencing_ends_soon(now - 1, now));

        assert_int_equal(fencing_get_recheck_usec(0, now), 30 * USEC_PER_SEC);
        assert_int_equal(fencing_get_recheck_usec(now + day, now), 30 * USEC_PER_SEC);
        assert_int_equal(fencing_get_recheck_usec(now + 9, now), 9 * USEC_PER_SEC);
        assert_int_equal(fencing_get_recheck_usec(now - 9, now), 2 * USEC_PER_SEC);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(automatic_fencing_needs_one_quorum_and_a_fitting_timeout),
                cmocka_unit_test(outage_is_no_refusal_to_fence),
                cmocka_unit_test(fence_that_ends_is_announced_and_watched),
                cmocka_unit_test(defaults_are_shorter_with_ha),
                cmocka_unit_test(watchdog_is_fed_only_on_recent_evidence),
                cmocka_unit_test(reservation_is_explained_only_by_a_fence_that_reached_its_group),
                cmocka_unit_test(dlm_is_told_only_of_nodes_that_cannot_write),
                cmocka_unit_test(one_node_repeats_a_fence_that_can_still_succeed),
                cmocka_unit_test(storage_with_disks_is_read_only_only_by_its_options),
                cmocka_unit_test(node_unfences_itself_only_if_all_others_are_fenced_or_off),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
