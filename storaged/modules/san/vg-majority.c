/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the two sides of a split cluster from both changing a shared volume group.
 *
 * A node changes a group's metadata under the writer lock (plugins/common-lvm/writer.c), but that lock excludes only
 * nodes that see the same cluster directory. With Corosync's two_node and similar options, each side of a split has
 * quorum and a writable directory of its own. So a side without a majority of the votes needs proof that none of the
 * missing nodes can write.
 */
#include "modules/san/vg-majority.h"

#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/nodes/fenced.h"
#include "core/record-kinds.h"
#include "core/storage/vg-nodes.h"
#include "modules/san/record-kinds.h"

bool vg_majority_excludes(const MissingNode *node, const LoneSide *side)
{
        if (!node->uses_group || node->is_fenced || node->is_declared_off)
                return true;
        return node->has_stopped && !side->has_own_stop_record && !side->may_be_outvoted;
}

/*
 * --- checking whether this node may change a volume group. The check runs on the event loop, so it waits only briefly
 * for a file, and a file that was not read proves nothing.
 */

/* Returns 1 if the node has recorded a clean stop, else 0; or a negative errno. */
static int has_stop_record(const Core *c, const char *node)
{
        AUTO(freep) char *path = NULL;

        TRY(record_path(&c->paths, &stopped_node_record_kind, node, &path));
        return fs_glance_exists(path);
}

/* Returns a new reference to the fenced nodes, or NULL. */
static json_object *read_fenced(const Core *c)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        AUTO_JSON *file = NULL;
        size_t len = 0;

        if (record_path(&c->paths, &fenced_record_kind, NULL, &path) < 0 ||
            fs_glance_file(path, RECORD_SIZE_MAX, &text, &len) < 0 ||
            record_parse(&fenced_record_kind, NULL, text, len, &file) < 0)
                return NULL;
        return json_object_get(json_get(file, "nodes"));
}

static MissingNode describe_node(const Core *c, const Member *m, const char *group, json_object *fenced)
{
        MissingNode node = { .uses_group = vg_is_used_on(c->config, group, m->name),
                             .is_declared_off = m->is_confirmed_off || m->is_unexpected,
                             .has_stopped = has_stop_record(c, m->name) > 0 };

        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (str_eq(storage_get_volume_group(s), group) && fenced_is_proven(fenced, m->name, s->id))
                        node.is_fenced = true;
        }
        return node;
}

static LoneSide describe_side(const Core *c)
{
        const uint64_t missing_votes =
                membership_count_votes(c->members, false) + membership_get_device_votes(c->members);

        return (LoneSide) {
                .has_own_stop_record =
                        background_task_is_running(c, &vg_majority_background_task) || has_stop_record(c, c->node) != 0,
                .may_be_outvoted = missing_votes >= membership_get_majority(c->members),
        };
}

static int check_missing_nodes(const Core *c, const char *group, struct storaged_error *err)
{
        AUTO_JSON *fenced = read_fenced(c);
        const LoneSide side = describe_side(c);
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        for (const Member *m = members; m < members + n; m++) {
                MissingNode node;

                if (m->is_online)
                        continue;
                node = describe_node(c, m, group, fenced);
                /*
                 * If this node is not in the storage's `nodes`, don't rely on the missing node's clean stop. This node
                 * still extends the disks of its running guests, but the other nodes don't count it as a writer. So a
                 * node that had stopped may have restarted, and be changing the group without regard to this node.
                 */
                if (!vg_is_used_on(c->config, group, c->node)) {
                        node.uses_group = true;
                        node.has_stopped = false;
                }
                if (!vg_majority_excludes(&node, &side))
                        return error_set(err, -EROFS,
                                         "this side of the cluster has no majority, and node '%s' may be changing "
                                         "volume group %s, too: make sure that the missing nodes are off, then run "
                                         "`pvecm expected %u`",
                                         m->name, group, (unsigned) membership_count_votes(c->members, true));
        }
        return 0;
}

int vg_majority_check(void *core, const char *group, struct storaged_error *err)
{
        const Core *c = core;

        TRY(membership_check_quorum(c->members, err));
        if (!membership_is_settled(c->members))
                return error_set(err, -EROFS, "Corosync does not know the members yet: try again");
        if (membership_is_majority(c->members))
                return 0;
        return check_missing_nodes(c, group, err);
}

/* --- writing and withdrawing the record of this node's clean stop */

/*
 * Records the clean stop only if this node is part of a majority. Otherwise the other side of the split would not see
 * the record, and this node may only be restarting.
 */
void vg_majority_record_stop(Core *c)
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
                background_task_schedule(c, &vg_majority_background_task, 0);
}

const BackgroundTask vg_majority_background_task = {
        .name = "announce-start",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("priv/storaged/stopped*"),
        .on_event = on_event,
        .run = withdraw_stop_record,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 5 * USEC_PER_SEC,
};
