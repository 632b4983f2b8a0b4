/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/follow.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/node-call.h"
#include "modules/lun-test/clean-up.h"
#include "modules/lun-test/order.h"
#include "modules/lun-test/record-kinds.h"
#include "modules/san/lun/lun.h"
#include "wire/lun-test-area.h"

#define PAUSE_USEC (2 * USEC_PER_SEC)

/* --- writing while the test is held */

static int find_own_device(Job *j, const LunTest *t, TestNode *self, struct storaged_error *err)
{
        AUTO_JSON *luns = NULL;

        TRY(job_node_call(j, &(NodeCall) { self->name, "GET", { "luns" }, { { "whole", "1" } } }, &luns, err));
        self->device = order_name_device(luns_find_in(luns, t->wwid));
        return 0;
}

/* Returns 1 if this node has written for a while, and 0 if it has nothing to write. */
static int write_while_held(Job *j, LunTest *t, struct storaged_error *err)
{
        const Order watch = { "watch", LUN_TEST_WATCH_BLOCKS, .blocks_per_node = 1, .mark = 1 };
        const TestNode *self = lun_test_find_node(t, job_get_core(j)->node);
        size_t index;

        if (!self || self == &t->nodes.items[t->victim])
                return 0;
        index = (size_t) (self - t->nodes.items);
        TRY(find_own_device(j, t, &t->nodes.items[index], err));
        TRY(job_order(j, t, index, &watch, NULL, err));
        return 1;
}

/* --- cleaning up after an interrupted test */

static bool is_task_running(Job *j, const LunTest *t)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(task_status_deinit) TaskStatus status = { 0 };

        return t->upid && job_task_status(j, &(NodeTask) { t->node, t->upid }, &status, &ignored) >= 0 &&
               status.state == TASK_RUNNING;
}

/* The journal's own node cleans up. While that node is offline, any other does. */
static bool needs_clean_up(Job *j, const LunTest *t)
{
        const Core *c = job_get_core(j);
        const Member *owner = membership_find(c->members, t->node);

        if (!membership_is_settled(c->members) || !membership_is_quorate(c->members))
                return false;
        if (t->was_cleaned && lun_test_find_absent_node(c, t))
                return false;
        if (str_eq(t->node, c->node))
                return !is_task_running(j, t);
        return !owner || !owner->is_online;
}

static int clean_up(Job *j, const char *wwid, struct storaged_error *err)
{
        AUTO(lun_test_deinit) LunTest t = { 0 };

        TRY(job_lun_test_lock(j, wwid, &t, err));
        if (TRY(job_lun_test_load(j, wwid, &t, err)) == 0)
                return 0;
        if (str_eq(t.step, LUN_TEST_STEP_HOLD) || !needs_clean_up(j, &t))
                return 0;
        log_info("LUN %s: cleaning up after a test that has stopped at the step '%s'", wwid, t.step);
        return job_lun_test_clean_up(j, &t, false, err);
}

/* --- the background tasks */

static int follow_test(Job *j, void *wwid, struct storaged_error *err)
{
        for (;;) {
                AUTO(lun_test_deinit) LunTest t = { 0 };

                if (TRY(job_lun_test_load(j, wwid, &t, err)) == 0)
                        return 0;
                if (str_eq(t.step, LUN_TEST_STEP_HOLD)) {
                        if (TRY(write_while_held(j, &t, err)) > 0)
                                continue;
                } else if (needs_clean_up(j, &t)) {
                        TRY(clean_up(j, wwid, err));
                }
                TRY(job_sleep(j, PAUSE_USEC, err));
        }
}

static const BackgroundTask follow_background_task = {
        .name = "follow-lun-test",
        .run = follow_test,
        .free_data = free,
        .retry_first_usec = PAUSE_USEC,
        .retry_max_usec = 30 * USEC_PER_SEC,
        .failure = "the test of LUN %s",
};

static int find_tests(Job *j, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList journals = { 0 };
        Core *c = job_get_core(j);

        (void) data;
        TRY(job_record_list(j, &lun_test_record_kind, &journals, err));
        VEC_EACH (entry, &journals)
                if (entry->data && !background_task_has(c, &follow_background_task, entry->name))
                        (void) background_task_add(c, &follow_background_task, entry->name, xstrdup(entry->name));
        return 0;
}

const BackgroundTask lun_test_background_task = {
        .name = "find",
        .id = "LUN tests",
        .wake_on = WAKE_ON_READY,
        .files = WATCHED_FILES("priv/storaged/lun-tests*"),
        .run = find_tests,
        .retry_first_usec = PAUSE_USEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
};
