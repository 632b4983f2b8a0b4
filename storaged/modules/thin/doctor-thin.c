/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The doctor's checks that guests with thin disks can start on all nodes of their storage, and keep running if another
 * node is lost.
 */
#include <errno.h>

#include "cluster/membership.h"
#include "modules/thin/doctor-thin.h"
#include "core/storage/managed.h"
#include "core/storage/storage.h"
#include "core/volume/unleased.h"
#include "modules/fencing/fencing-state.h"
#include "modules/proxmox/thin-nodes.h"
#include "wire/volname.h"

/*
 * Returns advice on how to enable fencing. A two-node cluster first needs a third vote, because a lone survivor has no
 * majority and would fence nobody.
 */
static const char *advise_on_fencing(const Core *c, const FencingState *fencing_state)
{
        if (pve_is_host(c))
                return "run `pvesm ha enable`";
        if (fencing_state->nodes.n + membership_get_device_votes(c->members) < 3)
                return "first add a third node or a quorum device, watchdogs and a second cluster link; only then run "
                       "`pvesm fencing set --mode auto`";
        return "give each node a watchdog and a second cluster link, then run `pvesm fencing set --mode auto`";
}

static void check_fencing(Doctor *d, const char *id)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* another check reports an unreadable fencing state */
        AUTO(fencing_state_deinit) FencingState fencing_state = { 0 };

        if (!unleased_can_be_active(d->core, config_find(d->core->config, id)) ||
            job_fencing_state_load(d->job, &fencing_state, &ignored) < 0)
                return;
        const bool fences_by_itself = fencing_state.options.follows_pve_ha ||
                                      (fencing_state.options.is_automatic && !membership_needs_all(d->core->members));
        if (fencing_state.is_cluster && fencing_state.nodes.n > 1 && !fences_by_itself)
                problem_add(&d->problems,
                            &(Problem) { "THIN_FENCING_MANUAL", SEVERITY_INFO, .storage = id,
                                         .remedy = advise_on_fencing(d->core, &fencing_state) },
                            MSG(IF_NODE_LOST_WHILE_CHANGES_VG,
                                "if a node is lost while it changes the volume group, no "
                                "thin disk can grow until you fence that node"));
}

static void check_storage(Doctor *d, const char *id)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const StorageConfig *s = config_find(d->core->config, id);
        const char *risk = thin_describe_vote_risk(d->core, s);
        char action[STORAGE_ID_MAX + 32];

        if (risk)
                problem_add(&d->problems,
                            &(Problem) { "THIN_TOO_FEW_VOTES", SEVERITY_WARNING, .storage = id,
                                         .remedy = THIN_VOTE_REMEDY },
                            "%s", risk);
        /* Other checks report a node that does not answer. */
        if (s && job_thin_check_nodes(d->job, s, &why) == -EOPNOTSUPP)
                problem_add(&d->problems,
                            &(Problem) { "THIN_NODE_TOO_OLD", SEVERITY_ERROR, .storage = id,
                                         .remedy = MSG(UPGRADE_NODE, "upgrade that node") },
                            "%s", why.text);
        (void) snprintf(action, sizeof(action), PUBLIC_MSG(DO_MANAGE, "run `pvesm manage %s`", storage), id);
        if (pve_is_host(d->core) && job_managed_get(d->job, id, &why) == 0)
                problem_add(&d->problems,
                            &(Problem) { "THIN_NOT_MANAGED", SEVERITY_ERROR, .storage = id, .remedy = action },
                            MSG(NOT_MANAGED_PVE_CANNOT_START,
                                "it is not managed, so Proxmox VE can't start guests on its thin disks"));
        check_fencing(d, id);
}

void check_thin_nodes(Doctor *d)
{
        for (size_t i = 0; i < d->core->config->n_storages; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const StorageConfig *s = d->core->config->storages[i];
                char id[STORAGE_ID_MAX];

                (void) snprintf(id, sizeof(id), "%s", s->id);
                if (!storage_config_is_enabled_on(s, d->core->node) || !sharing_can_be_asked(s))
                        continue;
                if (storage_get_status(d->core, s)->state == STORAGE_ACTIVE &&
                    job_thin_is_used(d->job, s, d->node, &why) > 0)
                        check_storage(d, id);
        }
}
