/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects HA guests that have lost access to their disks. The storage's state alone does not show that: guests can
 * still do I/O while a lock daemon is down, and stay cut off after sanlock has lost its lease. So once a storage fails,
 * the guests' disks get test reads until both the storage and the disks are back.
 */
#include "modules/ha/agent/reach.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/storage/storage.h"
#include "modules/guest/agent.h"
#include "modules/ha/agent/agent.h"
#include "modules/ha/agent/local-resource.h"
#include "modules/ha/module-state.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define STATUS_AGE_USEC (30 * USEC_PER_SEC)

/* Describes the lost storages of a guest. */
typedef struct Loss {
        bool has_any;
        bool has_devices;       /* a block storage is lost, so its volumes can't be released */
        bool has_silent_server; /* a server that QEMU itself may be connected to does not answer */
} Loss;

static void add_loss(Core *c, const char *storage, Loss *loss)
{
        const StorageConfig *s = core_find_usable(c, storage, NULL);
        enum storage_state state = s && s->is_shared ? storage_get_status(c, s)->state : STORAGE_UNKNOWN;

        if (state == STORAGE_UNKNOWN || state == STORAGE_ACTIVE)
                return;
        loss->has_any = true;
        if (storage_config_get(s, "path"))
                return;
        loss->has_devices = true;
        loss->has_silent_server |= state == STORAGE_UNRESPONSIVE && !storage_get_volume_group(s);
}

static void on_refreshed(void *userdata)
{
        (void) userdata; /* nothing to do, because a change of the storage's state wakes the agent */
}

/*
 * Refreshes the outdated statuses of shared storages, because the HA manager relies on them, and nothing else may be
 * refreshing them.
 */
static Loss refresh_storages(Core *c)
{
        Loss loss = { 0 };

        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = core_find_usable(c, c->config->storages[i]->id, NULL);
                const StorageStatus *status = s && s->is_shared ? storage_get_status(c, s) : NULL;

                if (!status)
                        continue;
                add_loss(c, s->id, &loss);
                if (status->state != STORAGE_UNRESPONSIVE && status->checked_usec + STATUS_AGE_USEC < now_usec())
                        storage_refresh(c, s, on_refreshed, NULL);
        }
        return loss;
}

static enum ha_reach judge(json_object *reading, const Loss *loss)
{
        if (json_get(reading, "reader") || (loss->has_silent_server && json_get_bool(reading, "remote", false)))
                return HA_REACH_STUCK;
        if (json_get_bool(reading, "fails", false))
                return loss->has_devices ? HA_REACH_STUCK : HA_REACH_FAILS;
        return HA_REACH_OK;
}

static json_object *find_reading(const HaAgent *a, pid_t pid)
{
        JSON_EACH (reading, a->readings)
                if (json_get_int(reading, "pid", 0) == pid)
                        return reading;
        return NULL;
}

static int read_disks(Job *j, HaAgent *a, const Loss *loss, struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object(), *answer = NULL;
        json_object *pids = json_ensure(args, "pids", json_array);

        if (a->readings)
                json_set_or_null(args, "before", json_object_get(a->readings));
        const LocalResource *r;

        LIST_FOREACH (r, &a->local_resources, entry)
                if (r->role.is_managed && r->process.pid > 0)
                        json_array_append(pids, json_object_new_int(r->process.pid));
        TRY(job_agent(j, AGENT_QEMU, "reach", NULL, args, &answer, err));
        json_object_put(a->readings);
        a->readings = TAKE(answer);
        a->has_other_guests = false;
        for (size_t i = json_count_rows(pids); i < json_count_rows(a->readings); i++)
                a->has_other_guests |= judge(json_get_row(a->readings, i), loss) == HA_REACH_OK;
        return 0;
}

/* Checks whether one guest reaches its disks. The first guest that needs a test read causes one for all guests. */
static int examine(Job *j, const char *id, const Loss *all, bool *has_read, struct storaged_error *err)
{
        AUTO(ha_profile_deinit) HaProfile profile = { 0 };
        Core *c = job_get_core(j);
        int n = job_ha_profile_read(j, id, &profile, err);
        LocalResource *r = local_resource_find(c, id);
        Loss loss = { 0 };

        VEC_EACH (storage, &profile.storages)
                add_loss(c, *storage, &loss);
        TRY(n);
        if (!r || (!loss.has_any && !r->disks.has_lost_storage))
                return 0;
        if (!*has_read) {
                *has_read = true;
                TRY(read_disks(j, ha_module_state(c)->agent, all, err));
        }
        r = local_resource_find(c, id);
        if (!r)
                return 0;
        r->disks.reach = judge(find_reading(ha_module_state(c)->agent, r->process.pid), &loss);
        r->disks.has_lost_storage = loss.has_any || r->disks.reach != HA_REACH_OK;
        background_task_schedule(c, &ha_agent_background_task, 0);
        return 0;
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        Core *c = job_get_core(j);
        const Loss loss = refresh_storages(c);
        bool has_read = false;
        LocalResource *r;
        int n = 0;

        (void) data;
        LIST_FOREACH (r, &ha_module_state(c)->agent->local_resources, entry)
                if (r->process.pid > 0 && (loss.has_any || r->disks.has_lost_storage))
                        strlist_append(&ids, r->guest.id);
        for (size_t i = 0; n >= 0 && i < ids.n; i++)
                n = examine(j, ids.items[i], &loss, &has_read, err);
        if (n < 0) /* discard the results, because an outdated result must not get a guest killed */
                LIST_FOREACH (r, &ha_module_state(c)->agent->local_resources, entry)
                        r->disks.reach = HA_REACH_OK;
        return n;
}

const BackgroundTask ha_reach_background_task = {
        .name = "ha",
        .id = "reach",
        .run = run,
        .failure = "HA: can't tell whether the guests reach their disks",
};
