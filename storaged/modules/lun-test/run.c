/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/run.h"

#include <inttypes.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/node-call.h"
#include "modules/lun-test/clean-up.h"
#include "modules/lun-test/order.h"
#include "modules/lun-test/refusals.h"
#include "modules/lun-test/steps.h"
#include "modules/lun-test/verdicts.h"
#include "modules/san/lun/lun-job.h"
#include "modules/san/lun/lun.h"
#include "modules/san/multipath/multipath-pve.h"
#include "wire/json-literal.h"
#include "wire/vg-record.h"

/* Runs the steps from `first` on, which may be NULL. Unless the test is then held, it ends with the clean-up. */
static int run_steps(Job *j, LunTest *t, const char *first, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        StepRun run = { &lun_test_procedure, t, first ? steps_find(&lun_test_procedure, first) : NULL };
        const int r = job_steps_run(j, &run, err);

        if (r >= 0 && run.step) {
                *ret = JSON_OBJECT(J_STRING("wwid", t->wwid), J_STRING("fenced", t->nodes.items[t->victim].name));
                return 0;
        }
        if (job_lun_test_clean_up(j, t, false, &why) < 0)
                job_log(j, "warning: %s; storaged tries again by itself", why.text);
        if (r < 0)
                return r;
        *ret = JSON_OBJECT(J_STRING("wwid", t->wwid), J_COPY("result", t->outcome), J_COPY("remaining", t->outcome));
        return 0;
}

/* --- beginning a test */

static int check_confirmation(const Core *c, const char *wwid, const char *confirm, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        char confirmed[WWID_SIZE];

        if (confirm && luns_resolve(c, confirm, confirmed, &ignored) >= 0 && str_eq(confirmed, wwid))
                return 0;
        return error_set_param(err, -EINVAL, "confirm",
                               MSG(LUN_TEST_CONFIRM, "the test writes to LUN %s, and storaged can't see machines "
                                                     "outside the cluster: if none uses the LUN, add --confirm %s"),
                               wwid, wwid);
}

static int make_id(LunTest *t, struct storaged_error *err)
{
        uint64_t number;

        if (getrandom(&number, sizeof(number), 0) != sizeof(number))
                return error_set(err, -EIO, "getrandom: %s", strerror(errno));
        t->id = xasprintf("%016" PRIx64, number);
        return 0;
}

/* Checks the LUN and writes the journal, under the locks of all who could take the LUN in between. */
static int claim_lun(Job *j, LunTest *t, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *groups = NULL, *luns = NULL, *pve = NULL;

        TRY(job_lock(j, VG_LOCK_NAME, false, LOCK_WAIT_LONG_USEC, &groups, err));
        TRY(job_lock(j, LUN_LOCK_NAME, false, LOCK_WAIT_USEC, &luns, err));
        TRY(job_lock_lun_with_pve(j, t->wwid, &pve, err));
        job_log(j, "checking that LUN %s is empty and unused", t->wwid);
        TRY(job_refusals_check_lun(j, t, err));
        return job_lun_test_save(j, t, "facts", err);
}

/* Fills in a new test, and makes the checks that need no lock. */
static int prepare(Job *j, LunTest *t, const char *wwid, const char *nodes, struct storaged_error *err)
{
        TRY(membership_check_quorum(job_get_core(j)->members, err));
        t->wwid = xstrdup(wwid);
        TRY(job_lun_test_check_none(j, wwid, err));
        TRY(job_verdicts_check_readable(j, wwid, err));
        TRY(job_refusals_choose_nodes(j, t, nodes, err));
        if (t->is_held && t->nodes.n < 2)
                return error_set_param(err, -EINVAL, "hold",
                                       MSG(LUN_TEST_HOLD_ALONE, "a single node can't be fenced: leave out --hold"));
        TRY(make_id(t, err));
        checks_init(&t->checks, t->is_held);
        return 0;
}

static int run_prepared(Job *j, LunTest *t, json_object **ret, struct storaged_error *err)
{
        TRY(job_lun_test_lock(j, t->wwid, t, err));
        TRY(job_lun_test_check_none(j, t->wwid, err));
        TRY(claim_lun(j, t, err));
        return run_steps(j, t, NULL, ret, err);
}

int job_lun_test_begin(Job *j, const LunTestRequest *rq, json_object **ret, struct storaged_error *err)
{
        AUTO(lun_test_deinit) LunTest t = { .is_held = rq->is_held };
        const Core *c = job_get_core(j);
        char wwid[WWID_SIZE];

        TRY(luns_resolve(c, rq->wwid, wwid, err));
        TRY(check_confirmation(c, wwid, rq->confirm, err));
        TRY(prepare(j, &t, wwid, rq->nodes, err));
        job_rename(j, NULL, wwid);
        TRY(job_become_task(j, &(TaskSpec) { rq->user }, err));
        return run_prepared(j, &t, ret, err);
}

static void log_verdict(const Job *j, const LunTest *t)
{
        const enum verdict verdict = checks_judge(&t->checks, t->nodes.n);
        AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;

        (void) checks_explain(&t->checks, verdict, &reasons);
        if (verdict == VERDICT_SOUND)
                job_log(j, "the array has passed its test");
        else if (verdict == VERDICT_UNTESTED)
                job_log(j, "one node can't try a fence: test the array again when there are two");
        else if (verdict == VERDICT_WEAK)
                job_log(j, "warning: the array stops a fenced node's writes, but: %s", reasons.data);
        else if (verdict == VERDICT_CANNOT_FENCE)
                job_log(j, "warning: the array can't fence a node: %s", reasons.data);
        else
                job_log(j, "warning: the array can damage data: %s", reasons.data);
}

int job_lun_test_array(Job *j, const char *wwid, const char *nodes, struct storaged_error *err)
{
        AUTO(lun_test_deinit) LunTest t = { 0 };
        AUTO_JSON *outcome = NULL;

        TRY(prepare(j, &t, wwid, nodes, err));
        TRY(run_prepared(j, &t, &outcome, err));
        log_verdict(j, &t);
        return 0;
}

/* --- taking over a test that has begun */

static int load(Job *j, const char *wwid, bool must_be_held, LunTest *ret, struct storaged_error *err)
{
        if (TRY(job_lun_test_load(j, wwid, ret, err)) == 0)
                return error_set_param(err, -ENOENT, "wwid",
                                       MSG(LUN_NOT_BEING_TESTED, "LUN %s is not being tested; see `pvesm work list`"),
                                       wwid);
        if (must_be_held && !str_eq(ret->step, LUN_TEST_STEP_HOLD))
                return error_set(err, -EBUSY,
                                 MSG(LUN_TEST_NOT_HELD, "the test of LUN %s is not held, but at the step '%s': wait "
                                                        "for its end, or use --abort"),
                                 wwid, ret->step);
        return 0;
}

/* A test that is still running keeps its lock until it has cleaned up, so an abort stops its task first. */
static void stop_running_task(Job *j, const LunTest *t)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (t->upid && !t->error && !str_eq(t->step, LUN_TEST_STEP_HOLD))
                (void) job_task_stop(j, &(NodeTask) { t->node, t->upid }, &ignored);
}

/* Makes the job a task. *ret_seen is the journal as it is before the job has the lock. */
static int become_task(Job *j, const LunTestRequest *rq, bool must_be_held, LunTest *ret_seen,
                       struct storaged_error *err)
{
        char wwid[WWID_SIZE];

        TRY(luns_resolve(job_get_core(j), rq->wwid, wwid, err));
        TRY(membership_check_quorum(job_get_core(j)->members, err));
        TRY(load(j, wwid, must_be_held, ret_seen, err));
        job_rename(j, NULL, wwid);
        return job_become_task(j, &(TaskSpec) { rq->user }, err);
}

/* A test whose nodes are not all back stays held, so that the administrator loses nothing by continuing too early. */
static int check_all_are_back(Job *j, LunTest *t, struct storaged_error *err)
{
        AUTO(observations_deinit) Observations reads = { 0 };

        TRY(job_refusals_check_nodes(j, t, err));
        TRY(job_order_find_devices(j, t, err));
        TRY(job_order_all(j, t, NO_NODE, &(Order) { "read", .count = 1 }, &reads, err));
        order_expect_paths(t, &reads);
        return 0;
}

int job_lun_test_continue(Job *j, const LunTestRequest *rq, json_object **ret, struct storaged_error *err)
{
        AUTO(lun_test_deinit) LunTest seen = { 0 }, t = { 0 };

        TRY(become_task(j, rq, true, &seen, err));
        TRY(job_lun_test_lock(j, seen.wwid, &t, err));
        TRY(load(j, seen.wwid, true, &t, err));
        TRY(check_all_are_back(j, &t, err));
        return run_steps(j, &t, LUN_TEST_STEP_AFTER_HOLD, ret, err);
}

int job_lun_test_abort(Job *j, const LunTestRequest *rq, json_object **ret, struct storaged_error *err)
{
        AUTO(lun_test_deinit) LunTest seen = { 0 }, t = { 0 };

        TRY(become_task(j, rq, false, &seen, err));
        stop_running_task(j, &seen);
        TRY(job_lun_test_lock(j, seen.wwid, &t, err));
        if (TRY(job_lun_test_load(j, seen.wwid, &t, err)) > 0 && str_eq(t.id, seen.id))
                TRY(job_lun_test_clean_up(j, &t, true, err));
        *ret = JSON_OBJECT(J_STRING("wwid", seen.wwid));
        return 0;
}
