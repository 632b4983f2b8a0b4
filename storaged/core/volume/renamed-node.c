/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Updates local leases after the node was renamed. The leases of local storages are kept on the node, and no other node
 * writes them. So any node name in them is a current or former name of this node.
 */
#include "core/volume/renamed-node.h"

#include "base/log.h"
#include "core/record-kinds.h"
#include "core/volume/lease.h"
#include "wire/json-literal.h"

static int take_lease(const Core *c, const RecordEntry *lease)
{
        const char *holder = json_get_string(lease->data, "node");

        if (record_is_temporary(lease) || !lease_is_valid(lease->data))
                return 0;
        if (json_get(lease->data, "partner") || str_eq(holder, c->node))
                return 0;
        log_info("volume '%s' stays active on this node, which was called '%s'", json_get_string(lease->data, "volume"),
                 holder);
        JSON_SET(lease->data, J_STRING("node", c->node));
        return record_store_file(&local_lease_record_kind, lease->path, lease->data, FENCE_NONE);
}

void renamed_node_take_leases(const Core *c)
{
        AUTO(record_list_deinit) RecordList leases = { 0 };

        /* Ignore leases that can't be read, because the `doctor` command reports them. */
        (void) record_list(&c->paths, &local_lease_record_kind, &leases, NULL);
        VEC_EACH (lease, &leases) {
                int r = take_lease(c, lease);

                if (r < 0)
                        log_warning("can't write %s: %s", lease->path, strerror(-r));
        }
}
