/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A target ends a session when the same initiator logs in again, so each of the two nodes only sees that it has to
 * reconnect. The nodes' names are compared only while a storage has such trouble.
 */
#include "modules/health/monitor/initiators.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/nodes/everywhere.h"
#include "core/storage/storage.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/state.h"
#include "modules/health/monitor/storage-watch.h"
#include "wire/json.h"

#define SPACING_USEC (30 * USEC_PER_SEC)

static bool has_trouble(Core *c, const StorageConfig *s)
{
        return s && storage_has_sessions(s) && storage_config_is_usable_on(s, c->node) &&
               storage_get_status(c, s)->reason[0];
}

static WatchedStorage *find_due(Core *c, const char *id)
{
        const Monitor *m = health_module_state(c)->monitor;
        WatchedStorage *w = m && c->config ? storage_watch_find(m, id) : NULL;

        if (!w || !membership_is_cluster(c->members) || !has_trouble(c, config_find(c->config, id)))
                return NULL;
        return w->initiator_usec == 0 || now_usec() - w->initiator_usec >= SPACING_USEC ? w : NULL;
}

static const char *find_namesake(const Answers *answers)
{
        const char *own = NULL;

        for (size_t i = 0; i < answers->n; i++)
                if (answers->items[i].is_local)
                        own = json_get_string(answers->items[i].data, "name");
        for (const NodeAnswer *a = answers->items; own && a < answers->items + answers->n; a++)
                if (!a->is_local && strcasecmp(own, json_get_string(a->data, "name") ?: "") == 0)
                        return a->node;
        return NULL;
}

static void compare(Job *j, const char *id)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        AUTO(freep) char *path = xasprintf("/actions/%s/initiator", config_find(c->config, id)->type_name);
        AUTO(answers_deinit) Answers answers = { 0 };
        WatchedStorage *w;

        (void) job_ask(j, &(EverywhereCall) { .method = "GET", .path = path }, &answers, &ignored);
        w = c->is_stopping ? NULL : storage_watch_find(health_module_state(c)->monitor, id);
        if (!w)
                return;
        w->initiator_usec = now_usec();
        if (str_eq(w->namesake, find_namesake(&answers) ?: ""))
                return;
        (void) snprintf(w->namesake, sizeof(w->namesake), "%s", find_namesake(&answers) ?: "");
        storage_watch_announce(health_module_state(c)->monitor, id);
}

static int compare_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        Core *c = job_get_core(j);

        (void) data;
        for (size_t i = 0; i < c->config->n_storages; i++)
                strlist_append(&ids, c->config->storages[i]->id);
        for (size_t i = 0; i < ids.n; i++) {
                TRY(job_check_stop(j, err));
                if (find_due(c, ids.items[i]))
                        compare(j, ids.items[i]);
        }
        return 0;
}

static void on_status(Core *c, const BackgroundEvent *e)
{
        if (find_due(c, e->storage))
                background_task_schedule(c, &initiators_background_task, 0);
}

const BackgroundTask initiators_background_task = {
        .name = "compare",
        .id = "initiator names",
        .wake_on = WAKE_ON_STATUS,
        .on_event = on_status,
        .run = compare_all,
};

void problems_of_initiator(Problems *list, const StorageConfig *s)
{
        const Monitor *m = health_module_state(list->core)->monitor;
        const WatchedStorage *w = m ? storage_watch_find(m, s->id) : NULL;
        Problem p = { "INITIATOR_NAME_SHARED", SEVERITY_ERROR, s->id,
                      .remedy = PUBLIC_MSG(DO_SHOW_ALL_FINDINGS, "run `pvesm doctor --all`") };

        if (!w || !w->namesake[0] || !has_trouble(list->core, s))
                return;
        p.reason =
                problem_text(list,
                             MSG(NODE_SAME_INITIATOR_NAME,
                                 "node '%s' has the same initiator name, so the nodes push each other off the array"),
                             w->namesake);
        problem_add(list, &p, "%s", p.reason);
}
