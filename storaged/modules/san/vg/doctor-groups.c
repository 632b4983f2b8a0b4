/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The doctor's check of whether LVM itself keeps other nodes from activating the disks in shared volume groups. */
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "modules/san/vg/doctor-groups.h"
#include "core/storage/storage.h"
#include "modules/san/vg/vg-protect.h"
#include "wire/volname.h"

static void check_group(Doctor *d, const char *id, const char *vg)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* other checks report why these calls fail */
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;
        size_t n_members = 0;
        char action[192];

        if (job_vg_check_protectable(d->job, vg, &ignored) < 0 ||
            job_vg_list_unprotected(d->job, id, vg, &disks, &ignored) < 0)
                return;
        (void) membership_get_members(d->core->members, &n_members);
        (void) snprintf(action, sizeof(action), "run `pvesm vg protect %s`", vg);
        if (disks.n > 0)
                problem_add(
                        &d->problems,
                        &(Problem) { "VG_UNPROTECTED", n_members > 1 ? SEVERITY_WARNING : SEVERITY_INFO, .storage = id,
                                     .remedy = action },
                        MSG(VGCHANGE_AY_NODE_ACTIVATE_DISKS,
                            "`vgchange -ay` on any node would activate %zu of its disks without a lease, such as %s"),
                        disks.n, disks.items[0]);
        else if (job_vg_is_protected(d->job, vg, &ignored) == 0)
                problem_add(&d->problems,
                            &(Problem) { "VG_UNPROTECTED", SEVERITY_INFO, .storage = id, .remedy = action },
                            "`vgchange -ay` on any node would activate its future disks without a lease");
}

void check_group_protection(Doctor *d)
{
        for (size_t i = 0; i < d->core->config->n_storages; i++) {
                const StorageConfig *s = d->core->config->storages[i];
                char id[STORAGE_ID_MAX], vg[128];

                if (!storage_get_volume_group(s) || !s->is_shared)
                        continue;
                if (!storage_config_is_enabled_on(s, d->core->node) ||
                    storage_get_status(d->core, s)->state != STORAGE_ACTIVE)
                        continue;
                (void) snprintf(id, sizeof(id), "%s", s->id);
                (void) snprintf(vg, sizeof(vg), "%s", storage_get_volume_group(s));
                check_group(d, id, vg);
        }
}
