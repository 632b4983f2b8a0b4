/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns on multipath's option recheck_wwid. Without it, a failed path that comes back receives a storage's writes even
 * if it now leads to another LUN.
 *
 * Each node decides for itself whether it needs the option, so it does not matter who has added the storage, or when
 * the node has joined. The option affects all multipath maps of a node, so it is not set on a node that has no storage
 * on a map, or only storages that it must leave alone (core/storage/consent.h).
 *
 * The option would remove the paths of some arrays (wire/wwid.h). The plugin exempts them as their LUNs appear.
 */
#include "modules/san/multipath/multipath-recheck.h"

#include <unistd.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/try.h"
#include "base/vec.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/storage/action.h"
#include "core/storage/consent.h"
#include "modules/san/lun/lun-storages.h"
#include "wire/json-rows.h"
#include "wire/wwid.h"

#define PLUGIN "multipath"
#define DROP_IN "/etc/multipath/conf.d/storaged-recheck.conf"
#define CLUSTER_DROP_IN "/etc/multipath/conf.d/storaged.conf" /* made from multipath.cfg */
#define DROP_IN_MAX (1u << 20)
#define MULTIPATHD_PID_FILE "/run/multipathd.pid"

static bool has_file(const Core *c, const char *name)
{
        AUTO(freep) char *path = xasprintf("%s%s", c->paths.root, name);

        return access(path, F_OK) == 0;
}

/* Whether storaged has written a file that may turn the option on. */
static bool has_drop_in(const Core *c)
{
        return has_file(c, DROP_IN) || has_file(c, CLUSTER_DROP_IN);
}

/* Whether the inventory has a LUN that must be exempt from the option, and that the drop-in file does not name yet. */
static bool lacks_exemption(const Core *c, json_object *inventory)
{
        AUTO(freep) char *path = xasprintf("%s" DROP_IN, c->paths.root), *text = NULL;

        JSON_EACH (lun, json_get(inventory, "luns")) {
                const char *wwid = json_get_string(lun, "wwid") ?: "";

                if (wwid_can_be_rechecked(wwid))
                        continue;
                if (!text && fs_read_file(path, DROP_IN_MAX, &text, NULL) < 0)
                        return true;
                AUTO(freep) char *ending = xasprintf(" %s\n", wwid); /* of the plugin's comment on that LUN */
                if (!strstr(text, ending))
                        return true;
        }
        return false;
}

static bool may_use_luns(const Core *c, const StorageConfig *s)
{
        return s && storage_config_is_enabled_on(s, c->node) &&
               (storage_get_volume_group(s) || storage_has_whole_luns(s));
}

static bool has_storage_for_luns(const Core *c)
{
        for (size_t i = 0; c->config && i < c->config->n_storages; i++)
                if (may_use_luns(c, c->config->storages[i]))
                        return true;
        return false;
}

/*
 * Whether the storage uses the LUN, which luns_mark_storages() has annotated. A storage of whole LUNs that names no
 * target uses all of them.
 */
static bool is_on_lun(const StorageConfig *s, json_object *lun)
{
        if (storage_has_whole_luns(s))
                return !lun_get_target_of(s) || lun_is_on_target_of(lun, s);
        JSON_EACH (id, json_get(lun, "storages"))
                if (str_eq(json_object_get_string(id), s->id))
                        return true;
        return false;
}

/* Appends the ids of this node's storages for whose sake the option may be set. */
static int list_storages(Job *j, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList changeable = STRLIST_INIT;
        const Core *c = job_get_core(j);

        TRY(job_consent_list(j, (ConsentFacts) { CONSENT_UPKEEP }, &changeable, err));
        VEC_EACH (id, &changeable)
                if (may_use_luns(c, config_find(c->config, *id)))
                        strlist_append(ret, *id);
        return 0;
}

/* 1 if one of the storages is on a LUN that has a map, else 0; or an error. */
static int has_storage_on_map(Job *j, const StrList *storages, struct storaged_error *err)
{
        AUTO_JSON *inventory = NULL;
        const Core *c = job_get_core(j);

        TRY(job_act_here(j, &(ActionCall) { .type = PLUGIN, .action = "inventory" }, &inventory, err));
        if (luns_mark_storages(c, json_get(inventory, "luns")) < 0)
                return error_oom(err);
        JSON_EACH (lun, json_get(inventory, "luns"))
                for (size_t i = 0; json_get(lun, "dm") && i < storages->n; i++) {
                        const StorageConfig *s = config_find(c->config, storages->items[i]);

                        if (s && is_on_lun(s, lun))
                                return 1;
                }
        return 0;
}

/*
 * Makes the multipath plugin write the drop-in file that turns on recheck_wwid. The plugin removes that file instead if
 * the administrator has since set the option.
 */
static int update_drop_in(Job *j, struct storaged_error *err)
{
        return job_act_here(j, &(ActionCall) { .type = PLUGIN, .action = "config-recheck" }, NULL, err);
}

/*
 * Writes the drop-in file for recheck_wwid if this node needs it. Asks to be run again as long as multipathd may still
 * start, or a storage's LUN may still get its multipath map.
 */
static int run(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        const Core *c = job_get_core(j);
        int r;

        (void) data;
        if (has_drop_in(c))
                return update_drop_in(j, err);
        TRY(list_storages(j, &storages, err));
        if (storages.n == 0)
                return 0;
        if (!has_file(c, MULTIPATHD_PID_FILE))
                return BACKGROUND_E_AGAIN;

        r = TRY(has_storage_on_map(j, &storages, err));
        return r > 0 ? update_drop_in(j, err) : BACKGROUND_E_AGAIN;
}

void multipath_recheck_soon(Core *c)
{
        if (!has_storage_for_luns(c) && !has_drop_in(c))
                return;
        background_task_reset_pause(c, &recheck_background_task);
        background_task_schedule(c, &recheck_background_task, 0);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        /* Proxmox VE's cluster file system often reports a change without naming a file. That is not worth a scan. */
        if (e->trigger == WAKE_ON_FILE && !e->path)
                return;
        if (e->trigger != WAKE_ON_LUNS || (lacks_exemption(c, e->inventory) && has_drop_in(c)))
                multipath_recheck_soon(c);
}

const BackgroundTask recheck_background_task = {
        .name = "recheck",
        .id = "multipath",
        .wake_on = WAKE_ON_READY | WAKE_ON_CONFIG | WAKE_ON_LUNS,
        .files = WATCHED_FILES(CONSENT_FILES),
        .on_event = on_event,
        .run = run,
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 600 * USEC_PER_SEC,
        .failure = "can't turn on recheck_wwid for %s",
};
