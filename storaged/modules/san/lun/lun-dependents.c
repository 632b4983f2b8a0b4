/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Refuses to log out of a target whose LUNs another storage uses. A node without active volumes would log out at once,
 * and the next migration or failover to that node would fail.
 */
#include "modules/san/lun/lun-dependents.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "modules/san/lun/lun-storages.h"
#include "modules/san/lun/lun.h"
#include "wire/guest.h"
#include "wire/json-rows.h"

static bool has_target(const StorageConfig *s, const char *target)
{
        return target && strcasecmp(lun_get_target_of(s) ?: "", target) == 0;
}

static bool is_on(const StorageConfig *user, const StorageConfig *below, json_object *luns)
{
        json_object *lun, *id;

        for (size_t i = 0; (lun = json_get_row(luns, i)); i++)
                for (size_t k = 0; (id = json_get_row(json_get(lun, "storages"), k)); k++)
                        if (str_eq(json_object_get_string(id), user->id) && lun_is_on_target_of(lun, below))
                                return true;
        return volid_is_on(storage_config_get(user, "base"), below->id);
}

static bool logs_out(const Config *config, const Defining *d, const char *node)
{
        const StorageConfig *old = config_find(config, d->id);

        if (!storage_has_sessions(old) || !storage_config_is_enabled_on(old, node))
                return false;
        for (size_t i = 0; i < config->n_storages; i++) {
                const StorageConfig *s = config->storages[i] == old ? d->storage : config->storages[i];

                if (storage_has_sessions(s) && has_target(s, lun_get_target_of(old)) &&
                    storage_config_is_enabled_on(s, node))
                        return false;
        }
        return true;
}

static int list_leaving(const Core *c, const Defining *d, StrList *ret)
{
        if (logs_out(c->config, d, c->node))
                strlist_append(ret, c->node);
        MEMBER_EACH (m, c->members)
                if (logs_out(c->config, d, m->name))
                        strlist_append(ret, m->name);
        return 0;
}

int job_lun_check_dependents(Job *j, const Defining *d, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList leaving = STRLIST_INIT;
        AUTO_JSON *inventory = NULL;
        Core *c = job_get_core(j);
        const StorageConfig *old;
        JobCall *call;

        if (list_leaving(c, d, &leaving) < 0)
                return error_oom(err);
        if (d->is_forced || leaving.n == 0)
                return 0;
        call = job_call_new(j, err, "reading the LUNs of storage %s", d->id);
        if (!call)
                return err->code;
        luns_query(c, LUNS_CURRENT, job_call_on_reply, call);
        /* Ignore a failure to list the LUNs, so that the storage of a dead array can still be removed. */
        (void) job_call_wait(call, NULL, NULL, &inventory, &ignored);
        old = config_find(c->config, d->id);
        for (size_t i = 0; old && i < c->config->n_storages; i++) {
                const StorageConfig *user = c->config->storages[i];
                bool depends = user != old && is_on(user, old, json_get(inventory, "luns"));

                for (size_t k = 0; depends && k < leaving.n; k++)
                        if (storage_config_is_enabled_on(user, leaving.items[k]))
                                return error_set(err, -EBUSY,
                                                 MSG(STORAGE_LUN_NODE_LOSE,
                                                     "storage '%s' is on a LUN of storage '%s', and node "
                                                     "'%s' would lose it: disable or remove it first"),
                                                 user->id, d->id, leaving.items[k]);
        }
        return job_check_stop(j, err);
}
