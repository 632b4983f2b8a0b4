/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/lone-side.h"

#include "base/log.h"
#include "base/try.h"
#include "core/nodes/proof-rules.h"
#include "modules/guest/record-kinds.h"

bool lone_side_excludes(const MissingNode *node, const LoneSide *side)
{
        const Evidence evidence = { .is_fenced = node->is_fenced,
                                    .is_declared_off = node->is_declared_off,
                                    .has_stopped = node->has_stopped,
                                    .may_restart_unseen = side->has_own_stop_record || side->may_be_outvoted };

        return !node->has_access || proof_judge(&evidence) != PROOF_NONE;
}

/* Returns 1 if the node has recorded a clean stop, else 0; or a negative errno. */
static int has_stop_record(const Core *c, const char *node)
{
        AUTO(freep) char *path = NULL;

        TRY(record_path(&c->paths, &stopped_node_record_kind, node, &path));
        return fs_glance_exists(path);
}

MissingNode lone_side_describe_node(const Core *c, const Member *m)
{
        return (MissingNode) { .has_access = true,
                               .is_declared_off = m->is_confirmed_off || m->is_unexpected,
                               .has_stopped = has_stop_record(c, m->name) > 0 };
}

LoneSide lone_side_describe(const Core *c)
{
        const uint64_t missing_votes =
                membership_count_votes(c->members, false) + membership_get_device_votes(c->members);

        return (LoneSide) {
                .has_own_stop_record =
                        background_task_is_running(c, &lone_side_background_task) || has_stop_record(c, c->node) != 0,
                .may_be_outvoted = missing_votes >= membership_get_majority(c->members),
        };
}

/* --- writing and withdrawing the record of this node's clean stop */

/*
 * Records the clean stop only if this node is part of a majority. Otherwise the other side of the split would not see
 * the record, and this node may only be restarting.
 */
void lone_side_record_stop(Core *c)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (!c->members || !membership_get_split_option(c->members) || !membership_is_majority(c->members))
                return;
        if (record_store_text(&c->paths, &stopped_node_record_kind, c->node, "", FENCE_NONE, &err) < 0)
                log_warning("can't tell the other nodes that storaged stops: %s", err.text);
}

static int withdraw_stop_record(Job *j, void *data, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(freep) char *record = NULL;

        (void) data;
        TRY(job_record_read_text(j, &stopped_node_record_kind, c->node, &record, err));
        if (!record || !membership_is_majority(c->members))
                return 0;
        TRY(job_record_remove(j, &stopped_node_record_kind, c->node, NULL, err));
        if (membership_is_majority(c->members))
                return 0;
        /*
         * Write the record of this node's clean stop again. The cluster has split while the record was being removed,
         * so the other side may still have it and rely on it.
         */
        return job_record_write_text(j, &stopped_node_record_kind, c->node, "", NULL, err);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (membership_is_cluster(c->members) && membership_is_majority(c->members))
                background_task_schedule(c, &lone_side_background_task, 0);
}

const BackgroundTask lone_side_background_task = {
        .name = "announce-start",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("priv/storaged/stopped*"),
        .on_event = on_event,
        .run = withdraw_stop_record,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 5 * USEC_PER_SEC,
};
