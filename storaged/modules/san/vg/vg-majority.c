/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the two sides of a split cluster from both changing a shared volume group.
 *
 * A node changes a group's metadata under the writer lock (plugins/common-lvm/writer.c), but that lock excludes only
 * nodes that see the same cluster directory. With Corosync's two_node and similar options, each side of a split has
 * quorum and a writable directory of its own. So a side without a majority of the votes needs proof that none of the
 * missing nodes can write.
 */
#include "modules/san/vg/vg-majority.h"

#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/nodes/fenced.h"
#include "core/storage/vg-nodes.h"
#include "modules/fencing/record-kinds.h"
#include "modules/guest/lone-side.h"

/* Returns a new reference to the fenced nodes, or NULL. It runs on the event loop, so it waits only briefly. */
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
        MissingNode node = lone_side_describe_node(c, m);

        node.has_access = vg_is_used_on(c->config, group, m->name);
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (str_eq(storage_get_volume_group(s), group) && fenced_is_proven(fenced, m->name, s->id))
                        node.is_fenced = true;
        }
        return node;
}

static int check_missing_nodes(const Core *c, const char *group, struct storaged_error *err)
{
        AUTO_JSON *fenced = read_fenced(c);
        const LoneSide side = lone_side_describe(c);

        MEMBER_EACH (m, c->members) {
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
                        node.has_access = true;
                        node.has_stopped = false;
                }
                if (!lone_side_excludes(&node, &side))
                        return error_set(err, -EROFS,
                                         MSG(SIDE_CLUSTER_NO_MAJORITY,
                                             "this side of the cluster has no majority, and node '%s' may be changing "
                                             "volume group %s, too: make sure that the missing nodes are off, then run "
                                             "`pvecm expected %u`"),
                                         m->name, group, (unsigned) membership_count_votes(c->members, true));
        }
        return 0;
}

int vg_majority_check(void *core, const char *group, struct storaged_error *err)
{
        const Core *c = core;

        TRY(membership_check_quorum(c->members, err));
        if (!membership_is_settled(c->members))
                return error_set(
                        err, -EROFS,
                        MSG(COROSYNC_NOT_KNOW_MEMBERS_YET, "Corosync does not know the members yet: try again"));
        if (membership_is_majority(c->members))
                return 0;
        return check_missing_nodes(c, group, err);
}
