/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sanlock gives each host ID one sector of a lockspace: two nodes with the same ID would renew each other's lease. So
 * an ID is never given to a second node, even if the first one has left. The file is an object: {"n1": 1, …}.
 */
#include "modules/san/vg/host-id.h"

#include <errno.h>
#include <stdbool.h>

#include "core/job/record.h"
#include "modules/fencing/record-kinds.h"

/* NULL: no node has it. */
static const char *find_owner(json_object *ids, unsigned id)
{
        json_object_object_foreach (ids, node, value)
                if (json_object_get_int64(value) == (int64_t) id)
                        return node;
        return NULL;
}

static int give(json_object *ids, const char *node, unsigned id, bool *ret_is_new)
{
        *ret_is_new = true;
        return json_add_uint(ids, node, id) < 0 ? -ENOMEM : (int) id;
}

/* An ID in a node's lvmlocal.conf is kept: its locks may be running with it. */
static int take_own(json_object *ids, const char *node, unsigned own, bool *ret_is_new, struct storaged_error *err)
{
        unsigned given = (unsigned) json_get_uint(ids, node, 0);
        const char *owner = find_owner(ids, own);

        if (given == own)
                return (int) own;
        if (owner)
                return error_set(err, -EEXIST,
                                 MSG(NODE_HOST_ID_ETC_LVM_LVMLOCAL_CONF_SAME,
                                     "node %s has host_id %u in /etc/lvm/lvmlocal.conf, but that is the ID of node %s. "
                                     "With the same ID they would take each other's leases: stop the sanlock locks of "
                                     "node %s (vgchange --lock-stop) and remove the line"),
                                 node, own, owner, node);
        if (given)
                return error_set(err, -EEXIST,
                                 MSG(NODE_HOST_ID_ETC_LVM_LVMLOCAL_CONF,
                                     "node %s has host_id %u in /etc/lvm/lvmlocal.conf, but was given %u before: stop "
                                     "its sanlock locks (vgchange --lock-stop) and remove the line"),
                                 node, own, given);
        return give(ids, node, own, ret_is_new);
}

static int id_of(json_object *ids, const char *node, bool *ret_is_new)
{
        unsigned id = (unsigned) json_get_uint(ids, node, 0);

        if (id >= 1 && id <= HOST_ID_MAX)
                return (int) id;
        for (id = 1; id <= HOST_ID_MAX && find_owner(ids, id);)
                id++;
        return id > HOST_ID_MAX ? -ENOSPC : give(ids, node, id, ret_is_new);
}

int host_ids_assign(const Paths *p, const char *const *nodes, size_t n, unsigned *ids, const Fence *fence,
                    struct storaged_error *err)
{
        AUTO_JSON *given = NULL;
        bool is_new = false;
        int r = record_load(p, &host_ids_record_kind, NULL, &given, err);

        if (r >= 0 && !given && !(given = json_object_new_object()))
                r = error_oom(err);
        for (size_t i = 0; i < n && r >= 0; i++) /* before free IDs are given to the others */
                if (ids[i])
                        r = take_own(given, nodes[i], ids[i], &is_new, err);
        if (r < 0)
                return r;
        for (size_t i = 0; i < n; i++) {
                r = id_of(given, nodes[i], &is_new);
                if (r < 0)
                        return error_set(err, r,
                                         MSG(CANNOT_GIVE_NODE_SANLOCK_ID, "can't give node %s a sanlock ID: %s"),
                                         nodes[i], strerror(-r));
                ids[i] = (unsigned) r;
        }
        return is_new ? record_store(p, &host_ids_record_kind, NULL, given, fence, err) : 0;
}
