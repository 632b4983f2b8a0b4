/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Releases the LUN reservations that keep the departed node out. While a LUN is reserved, even the remaining nodes'
 * writes fail on any path that has no registered key. So the reservations are released once the array has unmapped the
 * LUNs from the departed node. That node stays cut off from the other storages.
 */
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/fenced.h"
#include "modules/fencing/cutoff.h"
#include "modules/separate/parts.h"

static int load(Core *c, void *ret, struct storaged_error *err)
{
        return fenced_load(&c->paths, ret, err);
}

int reservations_list(Job *j, const char *node, StrList *ret, struct storaged_error *err)
{
        AUTO_JSON *fenced = NULL;

        TRY(job_in_io_thread(j, load, &fenced, err));
        if (cutoff_list_reserved(job_get_core(j), fenced, node, ret) < 0)
                return error_oom(err);
        return 0;
}

void reservations_release_unmapped(Job *j, Separation *s)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;

        /* Ignore a failure, because the doctor reports any reservations that remain. */
        (void) reservations_list(j, s->node, &storages, &why);
        for (size_t i = 0; i < storages.n; i++) {
                const char *id = storages.items[i];

                if (!separation_is_unmapped(s, id))
                        separation_log(
                                j, s,
                                "  %s stays reserved: unmap its LUNs from node %s, then run pvesm separate release %s",
                                id, s->node, s->node);
                else if (job_cutoff_undo(j, s->node, id, &why) < 0)
                        separation_log(j, s, "  %s stays reserved: %s; run pvesm separate release %s", id, why.text,
                                       s->node);
                else
                        separation_log(j, s, "  %s: the reservation is released, because its LUNs are unmapped", id);
        }
}

int job_separate_release(Job *j, const char *node, const char *user, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        const Core *c = job_get_core(j);
        int r;

        TRY(job_become_task(j, &(TaskSpec) { user }, err));
        TRY(membership_check_quorum(c->members, err));
        if (!membership_is_settled(c->members) || membership_find(c->members, node))
                return error_set(err, -EBUSY,
                                 MSG(NODE_NOT_LEFT_CLUSTER,
                                     "node '%s' has not left the cluster: finish its separation, or abort it"),
                                 node);
        r = TRY(reservations_list(j, node, &storages, err));
        if (storages.n == 0)
                job_log(j, "no LUN is reserved because of a separation of node %s", node);
        for (size_t i = 0; i < storages.n; i++) {
                r = TRY(job_cutoff_undo(j, node, storages.items[i], err));
                job_log(j, "%s: no longer reserved against node %s", storages.items[i], node);
        }
        return r;
}
