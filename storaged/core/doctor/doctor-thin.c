/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether guests with thin disks can start on all nodes of their storage. */
#include <errno.h>

#include "core/doctor/doctor.h"
#include "core/pve/host.h"
#include "core/pve/thin-nodes.h"
#include "core/storage/storage.h"
#include "core/volume/managed.h"
#include "wire/volname.h"

static void check_storage(Doctor *d, const char *id)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const StorageConfig *s = config_find(d->core->config, id);
        char action[STORAGE_ID_MAX + 32];

        /* Other checks report a node that does not answer. */
        if (s && job_thin_check_nodes(d->job, s, &why) == -EOPNOTSUPP)
                doctor_row(d, "error", "THIN_NODE_TOO_OLD", id, "upgrade that node", "%s", why.text);
        (void) snprintf(action, sizeof(action), "run `pvesm manage %s`", id);
        if (pve_is_host(d->core) && job_managed_get(d->job, id, &why) == 0)
                doctor_row(d, "error", "THIN_NOT_MANAGED", id, action,
                           "it is not managed, so Proxmox VE can't start guests on its thin disks");
}

void check_thin_nodes(Doctor *d)
{
        for (size_t i = 0; i < d->core->config->n_storages; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const StorageConfig *s = d->core->config->storages[i];
                char id[STORAGE_ID_MAX];

                (void) snprintf(id, sizeof(id), "%s", s->id);
                if (storage_config_is_enabled_on(s, d->core->node) && sharing_can_be_asked(s) &&
                    storage_get_status(d->core, s)->state == STORAGE_ACTIVE &&
                    job_thin_is_used(d->job, s, d->node, &why) > 0)
                        check_storage(d, id);
        }
}
