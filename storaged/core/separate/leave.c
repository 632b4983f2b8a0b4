/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The point of no return. The cluster notes the step, then hands the journal to the node, which stores it and runs its
 * own steps from then on, also after a reboot. The cluster needs no answer to go on: by now the node has no vote and
 * reaches no shared storage.
 */
#include "base/clock.h"
#include "base/log.h"
#include "cluster/membership.h"
#include "core/separate/parts.h"
#include "core/separate/steps.h"
#include "core/isolate/isolate.h"

#define LEAVE_WAIT_USEC (180 * USEC_PER_SEC)

static bool is_online(const Job *j, const char *node)
{
        const Member *m = membership_find(job_get_core(j)->members, node);

        return m && m->is_online;
}

int leave_order(Job *j, Separation *s, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        uint64_t end = now_usec() + LEAVE_WAIT_USEC;
        bool is_told = false;

        while (is_online(j, s->node) || !membership_is_quorate(job_get_core(j)->members)) {
                int r;

                if (now_usec() > end)
                        return error_set(err, -ETIMEDOUT,
                                         "node '%s' has not left, or quorum is lost: check pvesm separate status on "
                                         "that node, then repeat this command",
                                         s->node);
                is_told = is_told || ask_work(j, s->node, "leave", s->journal, NULL, &why) >= 0;
                r = job_sleep(j, (is_told ? 100 : 500) * USEC_PER_MSEC, err);
                if (r < 0)
                        return r;
        }
        if (is_told)
                return separation_found(s, "node %s has stopped Corosync", s->node);
        return separation_found(s, "node %s is offline; if it has not left by itself, run isolate there, too", s->node);
}

/* --- on the node */

static int commit(Separation *s, struct storaged_error *err)
{
        json_object *entry = json_ensure(json_get(s->journal, "steps"), SEPARATE_COMMIT_STEP, json_object_new_object);

        s->is_alone = true;
        return json_add_string(entry, "state", "done") < 0 ? no_memory(err) : 0;
}

/*
 * A node that was down when it was told to leave may be told by hand: it has got to the last step before the commit,
 * and the others are gone.
 */
static bool has_missed_order(const Core *c, const Separation *s)
{
        StepPlace p;

        for (size_t i = 0; step_at(i, &p) && !p.is_final; i++)
                if (!separation_get_state(s, p.step->name) || str_eq(separation_get_state(s, p.step->name), "failed"))
                        return false;
        return row_is(s->journal, "phase", "isolate") && str_eq(separation_get_state(s, "reverify"), "done") &&
               !membership_is_quorate(c->members) && !separate_find_runner(c);
}

static int leave_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation s = { 0 };
        const Core *c = job_get_core(j);
        ClusterLock *lock = NULL;
        int r = job_lock(j, "separate-leave", true, LEAVE_WAIT_USEC, &lock, err);

        (void) data, (void) ret;
        if (r < 0)
                return r;
        r = journal_load_copy(c, &s, err);
        if (r == -ENOENT || (r >= 0 && !separation_is_committed(&s) && !has_missed_order(c, &s)))
                r = error_set(err, -EINVAL, "node '%s' can't isolate itself: run this command on a node that stays",
                              c->node);
        if (r >= 0)
                r = commit(&s, err);
        if (r >= 0)
                r = steps_run(j, &s, SEPARATE_ISOLATE, err);
        (void) cluster_lock_release(lock);
        return r;
}

void separate_leave(Core *c, reply_fn fn, void *userdata)
{
        job_begin(c, &(JobSpec) { .name = "separate", .id = c->node, .has_task = true, .run = leave_run }, fn,
                  userdata);
}

static void on_begun(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata;
        if (err)
                log_error("can't leave the cluster: %s", err->text);
        else
                log_info("leaving the cluster: %s", json_object_get_string(reply->data));
}

static int on_resume(sd_event_source *source, void *c)
{
        (void) source;
        separate_leave(c, on_begun, NULL);
        return 0;
}

int separate_resume(Core *c)
{
        AUTO(separation_deinit) Separation s = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = journal_load_copy(c, &s, &why);

        if (r < 0 && r != -ENOENT)
                log_warning("%s", why.text);
        if (r < 0 || !separation_is_committed(&s) || separation_is_done(&s))
                return 0;
        return sd_event_add_defer(c->event, NULL, on_resume, c);
}

int leave_work(Job *j, void *journal, json_object **ret, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation own = { 0 }, given = { 0 };
        Core *c = job_get_core(j);
        int r = separation_init(&given, journal, err);

        (void) ret;
        if (r >= 0 && (!str_eq(given.node, c->node) || !separation_is_committed(&given)))
                r = error_set(err, -EINVAL, "this journal does not tell node '%s' to leave", c->node);
        if (r >= 0)
                r = journal_load_copy(c, &own, err);
        if (r >= 0 && !separation_is_committed(&own))
                r = journal_store_copy(j, journal, err);
        return r >= 0 && separate_resume(c) < 0 ? no_memory(err) : r;
}

/* --- the way back. The node withdraws its commit only when it is back, and the cluster only after the node */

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
