/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/health/monitor/namesakes.h"

#include "base/clock.h"
#include "core/config/traits.h"
#include "core/storage/action.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/storage-watch.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static bool has_namesake(const WatchedStorage *w)
{
        return json_find_row(w->lookalikes, "kind", "namesake");
}

static bool is_any_namesake(const Monitor *m)
{
        const WatchedStorage *w;

        LIST_FOREACH (w, &m->storages->items, entry)
                if (has_namesake(w))
                        return true;
        return false;
}

static bool is_among(json_object *uuids, json_object *uuid)
{
        JSON_EACH (one, uuids)
                if (json_object_equal(one, uuid))
                        return true;
        return false;
}

bool namesake_is_unseen(const Monitor *m, json_object *lookalike)
{
        json_object *pvs = json_get(lookalike, "pvs");

        if (!str_eq(json_get_string(lookalike, "kind"), "namesake") || json_count_rows(pvs) == 0)
                return false;
        JSON_EACH (uuid, pvs)
                if (!is_among(m->storages->unseen_pvs, uuid))
                        return false;
        return true;
}

/* Returns a new array with the namesakes' physical volumes. */
static json_object *list_pvs(const Monitor *m)
{
        json_object *uuids = json_array();
        const WatchedStorage *w;

        LIST_FOREACH (w, &m->storages->items, entry)
                JSON_EACH (lookalike, w->lookalikes)
                        JSON_EACH (uuid, json_get(lookalike, "pvs"))
                                json_array_append(uuids, json_object_get(uuid));
        return uuids;
}

/* If LVM does not answer, it may see all of them. */
static json_object *find_unseen(Job *j, const Monitor *m)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        json_object *unseen = json_array();
        AUTO_JSON *seen = NULL, *asked = list_pvs(m); /* a LUN that appears meanwhile is not in LVM's answer */

        if (!is_any_namesake(m) ||
            job_act_here(j, &(ActionCall) { .type = VOLUME_GROUP_PLUGIN, .action = "host-pvs" }, &seen, &ignored) < 0)
                return unseen;
        JSON_EACH (uuid, asked)
                if (!is_among(seen, uuid))
                        json_array_append(unseen, json_object_get(uuid));
        return unseen;
}

void job_namesakes_read(Job *j)
{
        const Core *c = job_get_core(j);
        Monitor *m = health_module_state(c)->monitor;
        AUTO_JSON *unseen = m ? find_unseen(j, m) : NULL;
        const WatchedStorage *w;

        if (!unseen || c->is_stopping || json_object_equal(unseen, m->storages->unseen_pvs))
                return;
        json_object_put(m->storages->unseen_pvs);
        m->storages->unseen_pvs = TAKE(unseen);
        LIST_FOREACH (w, &m->storages->items, entry)
                if (has_namesake(w))
                        storage_watch_announce(m, w->id);
}

static int read_namesakes(Job *j, void *data, struct storaged_error *err)
{
        (void) data, (void) err;
        job_namesakes_read(j);
        return 0;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        const Monitor *m = health_module_state(c)->monitor;

        (void) e;
        if (m && is_any_namesake(m))
                background_task_schedule(c, &namesakes_background_task, 200 * USEC_PER_MSEC);
}

const BackgroundTask namesakes_background_task = { "read", "LVM's view", .wake_on = WAKE_ON_ACTION,
                                                   .on_event = on_event, .run = read_namesakes };
