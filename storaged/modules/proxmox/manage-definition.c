/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles changes of storage definitions on Proxmox VE. A new storage becomes managed if all nodes have the plugin.
 * Without the plugin, a definition that Proxmox VE would break or delete is refused. The storage is marked as managed
 * before storage.cfg is written, so that no guest ever starts on it unmanaged.
 */
#include <errno.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "core/storage/managed.h"
#include "modules/proxmox/host.h"
#include "modules/proxmox/manage.h"
#include "modules/proxmox/settings-rules.h"
#include "modules/proxmox/settings.h"
#include "wire/json.h"

static void warn(Defining *d, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
static void warn(Defining *d, const char *fmt, ...)
{
        char text[STORAGED_ERROR_TEXT];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        strlist_append(&d->warnings, text);
}

/*
 * Returns 0 if the change works without the plugin. Otherwise returns an error, and *ret says why the plugin is needed.
 */
static int find_need(const Defining *d, struct storaged_error *ret)
{
        if (d->is_new && storage_is_added_type(d->storage))
                return error_set_param(ret, -EOPNOTSUPP, "storage",
                                       MSG(PVE_OWN_CODE_DELETES_STORAGES_TYPE,
                                           "Proxmox VE's own code deletes storages of type '%s' from storage.cfg"),
                                       d->storage->type_name);
        for (size_t i = 0; i < d->given->n; i++) {
                const char *key = d->given->items[i].key;

                if (pve_is_added_property(d->storage, key) && (!str_eq(key, "thin") || storage_is_thin(d->storage)))
                        return error_set_param(ret, -EOPNOTSUPP, key,
                                               MSG(PVE_OWN_CODE_DELETES_PROPERTY,
                                                   "Proxmox VE's own code deletes the property '%s' from storage.cfg"),
                                               key);
        }
        if (d->is_new && d->sharing->locking[0])
                return error_set_param(ret, -EOPNOTSUPP, "storage",
                                       MSG(PVE_OWN_CODE_CANNOT_MIGRATE_GUESTS,
                                           "Proxmox VE's own code can't migrate guests on a storage with %s locks"),
                                       d->sharing->locking);
        return 0;
}

/* Returns 1 if all nodes that could be checked have the plugin, and 0 if the change goes ahead without the plugin. */
static int check_plugin(Job *j, Defining *d, struct storaged_error *err)
{
        struct storaged_error need = STORAGED_ERROR_INIT, why = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList offline = STRLIST_INIT;
        bool is_needed = find_need(d, &need) < 0;
        /*
         * A storage of one of Proxmox VE's own types with iSCSI or NVMe sessions stays unmanaged: the plugin only
         * preserves its properties in storage.cfg.
         */
        bool stays_unmanaged = storage_has_sessions(d->storage) && !storage_is_added_type(d->storage);
        AUTO_JSON *here = NULL;
        int r;

        const bool could_be_managed =
                d->is_new && d->storage->type && d->storage->type->has_plugin && pve_has_package(job_get_core(j));

        if (!is_needed && !could_be_managed)
                return 0;
        /*
         * Go ahead without the plugin if it doesn't know the storage type. Proxmox VE's own code then serves the
         * storage.
         */
        if (!is_needed && job_pve_probe(j, &here, &why) >= 0 &&
            !json_get(json_get(here, "types"), d->storage->type_name))
                return 0;
        r = job_pve_require(j, stays_unmanaged ? NULL : d->storage->type_name,
                            is_needed && !d->is_forced ? NULL : &offline, &why);
        if (r < 0 && is_needed)
                return error_set_param(err, r, need.param, "storage '%s': %.200s, and %.600s%s", d->id, need.text,
                                       why.text, r == -EHOSTDOWN ? ", or use --force" : "");
        if (r < 0)
                warn(d,
                     MSG(NOT_MANAGED_BECAUSE_RUN_MANAGE,
                         "storage '%s' is not managed, because %.600s. Then run `pvesm manage %s`"),
                     d->id, why.text, d->id);
        for (size_t i = 0; r >= 0 && i < offline.n; i++)
                warn(d,
                     MSG(OFFLINE_RUN_DOCTOR_CHECK_PLUGIN,
                         "node '%s' is offline: run `pvesm doctor` there to check its plugin for Proxmox VE"),
                     offline.items[i]);
        return r >= 0 && !stays_unmanaged;
}

int manage_on_defining(Job *j, Defining *d, struct storaged_error *err)
{
        bool is_managed;

        if (!d->storage || !pve_is_host(job_get_core(j)))
                return 0;
        if (d->is_new && d->storage->is_shared && !d->sharing->is_known)
                TRY(job_ask_sharing(j, d->storage, d->sharing, err));
        is_managed = TRY(check_plugin(j, d, err)) > 0;
        if (!d->is_new || d->is_dry_run)
                return 0;
        /* This also clears the managed flag that an earlier storage with this name may have left. */
        return job_managed_set(j, d->id, is_managed, err);
}

void manage_on_defined(Job *j, Defining *d, bool is_written)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        bool is_gone = is_written ? !d->storage : d->is_new;

        if (!pve_is_host(job_get_core(j)))
                return;
        if (is_gone && job_managed_set(j, d->id, false, &why) < 0)
                log_warning("%s", why.text);
        const bool has_lost_settings = is_written && (is_gone || d->removed);
        if (has_lost_settings && job_pve_settings_forget(j, d->id, is_gone ? NULL : d->removed, &why) < 0)
                log_warning("%s", why.text);
        if (is_gone || !d->is_new || !d->sharing->locking[0])
                return;
        /*
         * Prepare the nodes, and have them take leases or deactivate volumes. A volume that is active without a lease
         * keeps its LVM lock, so no other node could use it.
         */
        if (job_manage_prepare_hosts(j, d->storage, &why) < 0)
                warn(d, "storage '%s': " MSG(THEN_RUN_MANAGE, "%.700s. Then run `pvesm manage %s`"), d->id, why.text,
                     d->id);
        else if (job_manage_reconcile(j, d->id, true, &why) < 0)
                warn(d, "%s", why.text);
}
