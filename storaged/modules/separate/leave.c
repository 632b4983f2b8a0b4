/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tells the node to leave the cluster, which is the point of no return of a separation.
 *
 * The cluster records this step in the separation's journal, and then sends the journal to the node. The node stores
 * it, and runs its remaining steps by itself, even after a reboot. The cluster can continue without an answer, because
 * by now the node has no vote and reaches no shared storage.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "modules/members/services.h"
#include "modules/separate/isolate/isolate.h"
#include "modules/separate/parts.h"

#define LEAVE_WAIT_USEC (180 * USEC_PER_SEC)

static bool is_online(const Job *j, const char *node)
{
        const Member *m = membership_find(job_get_core(j)->members, node);

        return m && m->is_online;
}

/* Sends the journal to the leaving node, which needs it to finish its own steps. */
static int hand_over(Job *j, Separation *s, struct storaged_error *err)
{
        int r = membership_find(job_get_core(j)->members, s->node) ? journal_send(j, s, WORK_LEAVE, err) : 0;

        s->awaits_administrator = true;
        if (r < 0)
                return r;
        return separation_found(s, "node %s is ready for Proxmox VE's steps", s->node);
}

int leave_order(Job *j, void *separation, struct storaged_error *err)
{
        Separation *s = separation;
        struct storaged_error why = STORAGED_ERROR_INIT;
        uint64_t end = now_usec() + LEAVE_WAIT_USEC;
        bool is_told = false;

        if (services_belong_to_pve(job_get_core(j)))
                return hand_over(j, s, err);
        while (is_online(j, s->node) || !membership_is_quorate(job_get_core(j)->members)) {
                if (now_usec() > end)
                        return error_set(err, -ETIMEDOUT,
                                         MSG(NODE_NOT_LEFT_QUORUM_LOST,
                                             "node '%s' has not left, or quorum is lost: check pvesm separate status "
                                             "on that node, then repeat this command"),
                                         s->node);
                is_told = is_told || journal_send(j, s, WORK_LEAVE, &why) >= 0;
                TRY(job_sleep(j, (is_told ? 100 : 500) * USEC_PER_MSEC, err));
        }
        if (is_told)
                return separation_found(s, MSG(NODE_HAS_STOPPED_COROSYNC, "node %s has stopped Corosync"), s->node);
        return separation_found(s,
                                MSG(OFFLINE_IF_NOT_LEFT_ITSELF_RUN,
                                    "node %s is offline; if it has not left by itself, run isolate there, too"),
                                s->node);
}

/* --- running the last steps on the leaving node */

/*
 * Returns true if this node was down when the cluster told it to leave, in which case the administrator may tell it by
 * hand. That is assumed if the node's journal is at the last step before leaving, and the other nodes are gone.
 */
static bool has_missed_order(const Core *c, const Separation *s)
{
        return separation_is_about_to_commit(s) && !membership_is_quorate(c->members) && !separate_find_runner(c);
}

static int leave_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation s = { 0 };
        const Core *c = job_get_core(j);
        ClusterLock *lock = NULL;
        int r;

        (void) data, (void) ret;
        TRY(job_lock(j, "separate-leave", true, LEAVE_WAIT_USEC, &lock, err));
        r = journal_load_copy(c, &s, err);
        const bool has_no_order = r >= 0 && !separation_is_committed(&s) && !has_missed_order(c, &s);
        if (r == -ENOENT || has_no_order)
                r = error_set(err, -EINVAL,
                              MSG(NODE_CANNOT_ISOLATE_ITSELF,
                                  "node '%s' can't isolate itself: run this command on a node that stays"),
                              c->node);
        if (r >= 0) {
                s.is_alone = true;
                s.steps[STEP_LEAVE].state = STEP_DONE;
                r = separation_run(j, &s, SEPARATE_ISOLATE, err);
        }
        (void) cluster_lock_release(lock);
        return r;
}

int job_separate_leave(Job *j, struct storaged_error *err)
{
        TRY(job_become_task(j, &(TaskSpec) { "root@pam" }, err));
        return leave_run(j, NULL, NULL, err);
}

static void on_begun(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata;
        if (err)
                log_error("can't leave the cluster: %s", err->text);
        else
                log_info("leaving the cluster: %s", json_object_get_string(reply->data));
}

static int resume(Job *j, void *data, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation s = { 0 };
        int r = journal_load_copy(job_get_core(j), &s, err);

        (void) data;
        if (r < 0 && r != -ENOENT)
                log_warning("%s", err->text);
        if (services_belong_to_pve(job_get_core(j)) && s.steps[STEP_LOCAL].state != STEP_DONE)
                return 0;
        if (r >= 0 && separation_is_committed(&s) && s.state != SEPARATION_DONE)
                job_begin(job_get_core(j),
                          &(JobSpec) {
                                  .name = "separate", .id = job_get_core(j)->node, .has_task = true, .run = leave_run },
                          on_begun, NULL);
        return 0;
}

const BackgroundTask separate_background_task = {
        .name = "separate", .id = "resume", .wake_on = WAKE_ON_START, .run = resume
};

int leave_work(Job *j, void *journal, json_object **ret, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation own = { 0 }, given = { 0 };
        Core *c = job_get_core(j);
        int r = separation_from_json(journal, &given);

        (void) ret;
        if (r < 0)
                return error_set(err, r, MSG(INVALID_JOURNAL_SEPARATION, "invalid journal of a separation"));
        if (!str_eq(given.node, c->node) || !separation_is_committed(&given))
                return error_set(err, -EINVAL,
                                 MSG(JOURNAL_NOT_TELL_NODE_LEAVE, "this journal does not tell node '%s' to leave"),
                                 c->node);
        TRY(journal_load_copy(c, &own, err));
        if (!separation_is_committed(&own))
                r = TRY(journal_store_copy(j, &given, err));
        background_task_schedule(c, &separate_background_task, 0);
        return r;
}

/*
 * --- rejoining the cluster. The node removes the order to leave from its journal only once it has rejoined. After
 * that, the cluster removes the order from its own journal.
 */

bool rejoin_is_possible(const Core *c)
{
        AUTO(separation_deinit) Separation s = { 0 };

        return journal_load_copy(c, &s, NULL) >= 0 &&
               s.steps[services_belong_to_pve(c) ? STEP_LEAVE : STEP_LOCAL].state != STEP_PENDING &&
               s.steps[STEP_NODE_TREE].state == STEP_PENDING;
}

static int rejoin(Job *j, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation s = { 0 };

        TRY(journal_load_copy(job_get_core(j), &s, err));
        /*
         * Mark the step that makes the node standalone as failed, so that it is repeated if a crash interrupts the
         * rejoining.
         */
        if (rejoin_is_possible(job_get_core(j))) {
                s.steps[STEP_LOCAL].state = STEP_FAILED;
                TRY(journal_store_copy(j, &s, err));
        }
        TRY(job_isolate_rejoin(j, s.node, err));
        separation_withdraw_commit(&s);
        job_log(j, "Node %s is back%s. To undo the rest: pvesm separate abort %s", s.node,
                services_belong_to_pve(job_get_core(j)) ? "" : ", without a vote", s.node);
        s.has_rejoined = true;
        return journal_store_copy(j, &s, err);
}

int job_separate_rejoin(Job *j, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        TRY(job_become_task(j, &(TaskSpec) { "root@pam" }, err));
        TRY(job_lock(j, "separate-leave", true, LEAVE_WAIT_USEC, &lock, err));
        return rejoin(j, err);
}

int rejoin_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation s = { 0 };

        (void) args, (void) ret;
        TRY(journal_load_copy(job_get_core(j), &s, err));
        if (separation_is_committed(&s) || !s.has_rejoined)
                return error_set(err, -EBUSY, MSG(NODE_HAS_NOT_REJOINED, "node '%s' has not rejoined"), s.node);
        return 0;
}

void rejoin_notice(Job *j, Separation *s)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (separation_is_committed(s) && ask_work(j, s->node, WORK_REJOINED, NULL, NULL, &why) >= 0)
                separation_withdraw_commit(s);
}
