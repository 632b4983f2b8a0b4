/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One node, the fence's keeper, asks the storages regularly. It does so without the cluster's fencing lock, so that a
 * storage that hangs delays no other fence. It takes the lock only to record a difference: a storage that no longer
 * confirms the fence becomes "lapsed", and a storage that the fence lacks becomes "added". Neither counts as proof.
 * If the keeper's storaged does not answer, the next node becomes the keeper.
 *
 * A second task fences the node on those storages. It does so even for an online node with manual fencing, because
 * that node is meant to be fenced already.
 */
#include "modules/fencing/recheck.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/each.h"
#include "modules/fencing/cutoff-parts.h"
#include "modules/fencing/fence-node.h"
#include "modules/fencing/follow-up.h"
#include "modules/fencing/rules.h"
#include "modules/fencing/silent-nodes.h"
#include "modules/fencing/step.h"
#include "modules/fencing/upkeep.h"
#include "wire/json-literal.h"

#define SOON_USEC (2 * USEC_PER_SEC)

static const BackgroundTask recheck_background_task, repair_background_task, roll_call_background_task;

static const char *get_state(const FencingState *fencing_state, const char *node)
{
        return json_get_string(json_get(fencing_state->fenced, node), "state");
}

/* Lists the fenced nodes whose keeper this node is. */
static int list_kept(Job *j, FencingState *fencing_state, StrList *ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        TRY(job_fencing_state_load(j, fencing_state, err));
        if (fencing_state->is_cluster && !membership_is_quorate(c->members))
                return 0;
        json_object_object_foreach (fencing_state->fenced, node, entry)
                if (fencing_is_in_force(json_get_string(entry, "state")) && follow_up_is_keeper(c, fencing_state, node))
                        strlist_append(ret, node);
        return 0;
}

/* Saves the record, in which the node now lacks its fence on a storage, and has that repaired at once. */
static int save_gap(Job *j, FencingState *locked, const char *node, struct storaged_error *err)
{
        if (str_eq(get_state(locked, node), "fenced"))
                JSON_SET(json_get(locked->fenced, node), J_STRING("state", "incomplete"));
        TRY(job_fencing_state_save(j, locked, err));
        background_task_reset_pause(job_get_core(j), &repair_background_task);
        background_task_schedule(job_get_core(j), &repair_background_task, 0);
        return 0;
}

/* --- finding the storages that were added after the fence */

static int list_uncovered(Job *j, const FencingState *fencing_state, const char *node, StrList *ret,
                          struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList all = STRLIST_INIT;
        const char *state = get_state(fencing_state, node);

        if (!str_eq(state, "fenced") && !str_eq(state, "incomplete"))
                return 0;
        TRY(job_fence_node_list_storages(j, fencing_state->fenced, node, &all, err));
        VEC_EACH (storage, &all)
                if (!fenced_get_row(fencing_state->fenced, node, *storage))
                        strlist_append(ret, *storage);
        return 0;
}

static int cover_new_storages(Job *j, const FencingState *seen, const char *node, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList suspected = STRLIST_INIT, uncovered = STRLIST_INIT;
        AUTO(fencing_state_deinit) FencingState locked = { 0 };

        TRY(list_uncovered(j, seen, node, &suspected, err));
        if (suspected.n == 0)
                return 0;
        TRY(job_fencing_state_lock(j, &locked, err));
        TRY(list_uncovered(j, &locked, node, &uncovered, err));
        VEC_EACH (storage, &uncovered)
                JSON_SET(json_get(json_get(locked.fenced, node), "storages"),
                         J_VALUE(*storage, JSON_OBJECT(J_BOOL01("fenced", false), J_STRING("proof", "not finished"),
                                                       J_BOOL01("added", true))));
        return uncovered.n > 0 ? save_gap(j, &locked, node, err) : 0;
}

/* --- asking the storages whether they still enforce the fence */

typedef struct Round {
        FencingState fencing_state;
        StrList nodes, storages; /* the pairs to check */
} Round;

static void round_deinit(Round *r)
{
        fencing_state_deinit(&r->fencing_state);
        strlist_deinit(&r->nodes);
        strlist_deinit(&r->storages);
}

/* Whether a check's result still applies: neither this fence nor the set of nodes that may write has changed since. */
static bool is_current(const Cutoff *x, const FencingState *locked)
{
        const FencingState *seen = x->fencing_state;

        if (!fencing_is_in_force(get_state(locked, x->node)) || seen->nodes.n != locked->nodes.n)
                return false;
        VEC_EACH (node, &locked->nodes)
                if (fencing_state_is_out(seen, *node, x->storage) != fencing_state_is_out(locked, *node, x->storage))
                        return false;
        return json_object_equal(fenced_get_row(seen->fenced, x->node, x->storage),
                                 fenced_get_row(locked->fenced, x->node, x->storage));
}

static int record_lapse(const Cutoff *x, const char *reason, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState locked = { 0 };
        json_object *row;

        TRY(job_fencing_state_lock(x->job, &locked, err));
        if (!is_current(x, &locked))
                return 0;
        log_error("storage '%s' no longer confirms the fence of node '%s': %s", x->storage, x->node, reason);
        row = fenced_get_row(locked.fenced, x->node, x->storage);
        json_object_object_del(row, "method");
        json_object_object_del(row, "ends");
        JSON_SET(row, J_BOOL01("fenced", false), J_BOOL01("lapsed", true), J_STRING("proof", reason));
        return save_gap(x->job, &locked, x->node, err);
}

/* Records a new end of the fence, and the keys that a takeover has to expect on the LUNs by now. */
static int record_confirmation(const Cutoff *x, const CutoffProof *proof, json_object *params,
                               struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState locked = { 0 };
        json_object *row = fenced_get_row(x->fencing_state->fenced, x->node, x->storage);
        const bool has_same_end = json_get_uint(row, "ends", 0) == proof->end_s;

        if (has_same_end && json_object_equal(json_get(row, "params"), params))
                return 0;
        TRY(job_fencing_state_lock(x->job, &locked, err));
        if (!is_current(x, &locked))
                return 0;
        row = fenced_get_row(locked.fenced, x->node, x->storage);
        json_object_object_del(row, "ends");
        JSON_SET(row, J_VALUE("params", json_object_get(params)), J_IF(proof->end_s > 0, J_UINT("ends", proof->end_s)),
                 J_IF(!has_same_end, J_STRING("proof", proof->text)));
        return job_fencing_state_save(x->job, &locked, err);
}

static int check_fence(const Cutoff *x, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *params = NULL;
        CutoffProof proof;
        int r = cutoff_confirm(x, &proof, &params, &why);

        /* -EBUSY is a clear "no". After any other failure, the storage gets a second chance to answer. */
        if (r < 0 && r != -EBUSY) {
                TRY(job_sleep(x->job, SOON_USEC, err));
                why = (struct storaged_error) STORAGED_ERROR_INIT;
                r = cutoff_can_confirm(x) ? cutoff_confirm(x, &proof, &params, &why) : -ECANCELED;
        }
        TRY(job_check_stop(x->job, err));
        if (r == -ECANCELED)
                return 0;
        if (r < 0)
                return record_lapse(x, why.text, err);
        background_task_schedule(job_get_core(x->job), &recheck_background_task,
                                 fencing_get_recheck_usec(proof.end_s, clock_usec(CLOCK_REALTIME) / USEC_PER_SEC));
        return record_confirmation(x, &proof, params, err);
}

static int check_pair(Job *j, size_t i, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Round *round = data;
        const Cutoff x = { j, &round->fencing_state, round->nodes.items[i], round->storages.items[i], 0 };

        if (cutoff_can_confirm(&x) && check_fence(&x, &why) < 0 && why.code != -ECANCELED)
                log_warning("can't check the fence of node '%s' on storage '%s': %s", x.node, x.storage, why.text);
        return job_check_stop(j, err);
}

static void add_pairs(Round *round, const char *node)
{
        json_object_object_foreach (json_get(json_get(round->fencing_state.fenced, node), "storages"), id, row) {
                if (json_get_int(row, "fenced", 0) != 1)
                        continue;
                strlist_append(&round->nodes, node);
                strlist_append(&round->storages, id);
        }
}

static bool is_repairing(const Core *c)
{
        return background_task_is_running(c, &repair_background_task) ||
               background_task_get_pause(c, &repair_background_task) > 0;
}

static int recheck(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList kept = STRLIST_INIT;
        AUTO(round_deinit) Round round = { 0 };
        Core *c = job_get_core(j);

        (void) data;
        if (fault_point("fencing.recheck") < 0)
                return 0;
        TRY(list_kept(j, &round.fencing_state, &kept, err));
        background_task_schedule(c, &roll_call_background_task, 0);
        /* Every node keeps looking, because it may become the keeper. */
        if (json_object_object_length(round.fencing_state.fenced) > 0)
                recheck_schedule(c, false);
        VEC_EACH (node, &kept) {
                if (follow_up_has_due(c, &round.fencing_state, *node) && !is_repairing(c))
                        background_task_schedule(c, &repair_background_task, 0);
                TRY(cover_new_storages(j, &round.fencing_state, *node, err));
                add_pairs(&round, *node);
        }
        return job_each(j, round.nodes.n, FENCING_STEPS_AT_ONCE, check_pair, &round, err);
}

/* --- fencing the node where the fence is missing */

static int list_due(Job *j, StrList *ret, struct storaged_error *err)
{
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };
        AUTO(strlist_deinit) StrList kept = STRLIST_INIT;

        TRY(list_kept(j, &fencing_state, &kept, err));
        VEC_EACH (node, &kept)
                if (follow_up_has_due(job_get_core(j), &fencing_state, *node))
                        strlist_append(ret, *node);
        return 0;
}

static int repair(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList due = STRLIST_INIT, left = STRLIST_INIT;

        (void) data;
        TRY(list_due(j, &due, err));
        VEC_EACH (node, &due) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;

                /* The task also fails because of storages that can never fence, so the record decides on a retry. */
                (void) job_fence_node_task(j, FENCE_NODE_DUE, *node, &ignored);
                TRY(job_check_stop(j, err));
        }
        TRY(list_due(j, &left, err));
        return left.n > 0 ? BACKGROUND_E_AGAIN : 0;
}

/* --- following a change of the keeper */

static int call_roll(Job *j, void *data, struct storaged_error *err)
{
        const int r = TRY(job_silent_nodes_update(j, err));

        (void) data;
        if (r != SILENT_NODES_E_CHANGED)
                return 0;
        recheck_schedule(job_get_core(j), true);
        background_task_schedule(job_get_core(j), &fencing_background_task, 0); /* plans the retries of failed fences */
        return 0;
}

void recheck_schedule(Core *c, bool is_urgent)
{
        background_task_schedule(c, &recheck_background_task, is_urgent ? SOON_USEC : fencing_get_recheck_usec(0, 0));
}

static const BackgroundTask recheck_background_task = {
        .name = "fencing",
        .id = "recheck",
        .run = recheck,
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 30 * USEC_PER_SEC,
        .failure = "can't check the fences",
};

static const BackgroundTask roll_call_background_task = {
        .name = "fencing",
        .id = "roll-call",
        .run = call_roll,
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 30 * USEC_PER_SEC,
        .failure = "can't tell which nodes look after the fences",
};

static const BackgroundTask repair_background_task = {
        .name = "fencing",
        .id = "repair",
        .run = repair,
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 160 * USEC_PER_SEC,
        .failure = "can't restore a fence",
};
