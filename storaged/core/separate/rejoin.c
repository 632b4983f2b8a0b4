/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The node withdraws its commit only when it is back, and the cluster only after the node. Until then a crash means
 * leaving. */
#include "core/separate/rejoin.h"

#include "base/clock.h"
#include "core/isolate/isolate.h"
#include "core/separate/parts.h"
#include "core/separate/steps.h"

#define LOCK_WAIT_USEC (180 * USEC_PER_SEC)

static void withdraw_commit(const Separation *s)
{
        StepPlace p;

        for (size_t i = 0; step_at(i, &p); i++)
                if (p.is_final)
                        json_object_object_del(json_get(s->journal, "steps"), p.step->name);
}

bool rejoin_is_possible(const Core *c)
{
        AUTO(separation_deinit) Separation s = { 0 };

        return journal_load_copy(c, &s, NULL) >= 0 && separation_get_state(&s, "local") &&
               !separation_get_state(&s, "node-tree");
}

static int rejoin(Job *j, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation s = { 0 };
        int r = journal_load_copy(job_get_core(j), &s, err);

        if (r < 0)
                return r;
        /* After a crash from here on, that step has to run again. */
        if (rejoin_is_possible(job_get_core(j))) {
                r = json_add_string(json_get(json_get(s.journal, "steps"), "local"), "state", "failed");
                r = r < 0 ? no_memory(err) : journal_store_copy(j, s.journal, err);
        }
        if (r >= 0)
                r = job_isolate_rejoin(j, s.node, err);
        if (r < 0)
                return r;
        withdraw_commit(&s);
        job_log(j, "Node %s is back, without a vote. To undo the rest: pvesm separate abort %s", s.node, s.node);
        return json_add_bool01(s.journal, "has_rejoined", true) < 0 ? no_memory(err)
                                                                    : journal_store_copy(j, s.journal, err);
}

static int rejoin_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        ClusterLock *lock = NULL;
        int r = job_lock(j, "separate-leave", true, LOCK_WAIT_USEC, &lock, err);

        (void) data, (void) ret;
        if (r >= 0)
                r = rejoin(j, err);
        (void) cluster_lock_release(lock);
        return r;
}

void rejoin_begin(Core *c, reply_fn fn, void *userdata)
{
        job_begin(c, &(JobSpec) { .name = "separate", .id = c->node, .has_task = true, .run = rejoin_run }, fn,
                  userdata);
}

int rejoin_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation s = { 0 };
        int r = journal_load_copy(job_get_core(j), &s, err);

        (void) args, (void) ret;
        if (r >= 0 && (separation_is_committed(&s) || !json_get_bool(s.journal, "has_rejoined", false)))
                return error_set(err, -EBUSY, "node '%s' has not rejoined", s.node);
        return r;
}

void rejoin_notice(Job *j, Separation *s)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (separation_is_committed(s) && ask_work(j, s->node, "rejoined", NULL, NULL, &why) >= 0)
                withdraw_commit(s);
}
