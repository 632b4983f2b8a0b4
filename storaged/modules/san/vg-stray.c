/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Nothing tells a node that another one has changed the metadata, so a node with active volumes asks its plugin at
 * intervals. While the metadata is unchanged, that costs two small reads of each LUN.
 */
#include "modules/san/vg-stray.h"

#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/storage/storage.h"
#include "modules/guest/inventory.h"
#include "modules/san/module-state.h"
#include "modules/san/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ALARM "stray-disk"
#define INTERVAL_USEC (5 * USEC_PER_SEC)
#define TIMEOUT_USEC (60 * USEC_PER_SEC)

static bool is_watched(const Core *c, const StorageConfig *s)
{
        return s && s->type && type_find_action(s->type, "stray-list") && storage_config_is_usable_on(s, c->node);
}

static void list_watched(const Core *c, StrList *ret)
{
        for (size_t i = 0; c->config && i < c->config->n_storages; i++)
                if (is_watched(c, c->config->storages[i]))
                        strlist_append(ret, c->config->storages[i]->id);
}

static bool has_active_volumes(const StorageConfig *s)
{
        AUTO(freep) char *dir = xasprintf("/dev/%s", storage_get_volume_group(s));

        return access(dir, F_OK) == 0;
}

/* Answers with {"stray": [{"lv"}]}. Leaves *ret NULL if the storage can't be asked now. */
static int ask_plugin(Job *j, const StorageConfig *s, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("action", "stray-list"), J_VALUE("params", json_empty_object()));
        const StorageCall call = { .op = "act", .args = args, .fd = -1, .timeout_usec = TIMEOUT_USEC };

        if (!has_active_volumes(s)) {
                *ret = JSON_OBJECT(J_VALUE("stray", json_array()));
                return 0;
        }
        return storage_get_status(job_get_core(j), s)->state == STORAGE_ACTIVE ? job_storage(j, s, &call, ret, err) : 0;
}

static int publish(Job *j, const char *name, json_object *answer, struct storaged_error *err)
{
        SanModuleState *san = san_module_state(job_get_core(j));
        AUTO_JSON *old = NULL;

        if (json_object_equal(answer, json_get(san->published_stray, name)))
                return 0;
        if (json_count_rows(json_get(answer, "stray")) > 0)
                TRY(job_record_write(j, &stray_devices_record_kind, name, answer, NULL, err));
        else if (job_record_read(j, &stray_devices_record_kind, name, &old, err) < 0 || old)
                TRY(job_record_remove(j, &stray_devices_record_kind, name, NULL, err));
        JSON_SET(san->published_stray, J_VALUE(name, json_object_get(answer)));
        return 0;
}

/* Updates what is known and published about one storage. Returns 1 if it has to be examined again later. */
static int examine(Job *j, const char *id, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, id);
        AUTO(freep) char *name = NULL;
        AUTO_JSON *answer = NULL;
        bool is_in_use;

        if (!is_watched(c, s))
                return 0;
        is_in_use = has_active_volumes(s);
        if (s->is_shared)
                name = xasprintf("%s@%s", storage_get_volume_group(s), c->node);
        TRY(ask_plugin(j, s, &answer, err));
        if (!answer)
                return 1;
        JSON_SET(san_module_state(c)->stray, J_VALUE(id, json_object_get(answer)));
        if (name)
                TRY(publish(j, name, answer, err));
        return is_in_use;
}

static int examine_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        int result = 0;

        (void) data;
        list_watched(job_get_core(j), &ids);
        VEC_EACH (id, &ids) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int r = examine(j, *id, &why);

                if (r < 0)
                        result = error_set(err, r, "%s", why.text);
                else if (r > 0 && result == 0)
                        result = BACKGROUND_E_AGAIN;
        }
        return result;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;

        list_watched(c, &ids);
        if (e->storage ? strlist_has(&ids, e->storage) : ids.n > 0)
                background_task_schedule(c, &vg_stray_background_task, INTERVAL_USEC);
}

const BackgroundTask vg_stray_background_task = {
        .name = "find",
        .id = "stray devices",
        .wake_on = WAKE_ON_READY | WAKE_ON_CONFIG | WAKE_ON_VOLUME,
        .on_event = on_event,
        .run = examine_all,
        .retry_first_usec = INTERVAL_USEC,
        .retry_max_usec = INTERVAL_USEC,
        .failure = "can't look for %s",
};

static void report(Problems *list, const char *storage, const char *lv)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const char *volid = problem_text(list, "%s:%s", storage, lv), *user = "a process";
        Problem p = { "VOLUME_STRAY", SEVERITY_ERROR, storage,
                      .alarm = { .name = ALARM, .detail = lv, .is_immediate = true } };

        (void) job_inventory_here(list->job, &(InventoryQuery) { INVENTORY_PROCESSES, .volid = volid }, &guests,
                                  &ignored);
        INVENTORY_EACH (g, &guests)
                if (guest_find_disk_ref(g, volid))
                        user = problem_text(list, "guest %s", g->id);
        p.remedy = problem_text(list,
                                "don't stop the guest, or it loses the data in that space: copy the disk to another "
                                "storage with `pvesm move %s STORAGE`, or see storaged-lvm(7) to undo a vgcfgrestore",
                                volid);
        p.alarm.text = problem_text(list,
                                    "%s on node '%s' has volume %s open on space that LVM no longer gives to it, as "
                                    "after pvmove or vgcfgrestore, so nothing is allocated in the group; %s",
                                    user, list->core->node, volid, p.remedy);
        problem_add(list, &p,
                    "%s on node '%s' has volume %s open on space that LVM no longer gives to it, as after pvmove or "
                    "vgcfgrestore, so nothing is allocated in the group",
                    user, list->core->node, volid);
}

/* Only the command `doctor` waits for fresh answers. If that fails, the last ones are reported. */
void problems_of_stray_devices(Problems *list)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        Core *c = list->core;

        if (!san_module_state(c)->stray)
                return;
        list_watched(c, &ids);
        VEC_EACH (id, &ids) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                AUTO_JSON *answer = NULL;

                if (list->use == PROBLEMS_EXAMINED)
                        (void) examine(list->job, *id, &ignored);
                answer = json_object_get(json_get(san_module_state(c)->stray, *id));
                if (!answer)
                        problem_undecided(list, ALARM, *id);
                JSON_EACH (row, json_get(answer, "stray"))
                        report(list, *id, json_get_string(row, "lv"));
        }
        if (ids.n > 0) /* a volume may have been activated by hand */
                background_task_schedule(c, &vg_stray_background_task, INTERVAL_USEC);
}
