/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares each storage's definition and status with their previous values, and publishes the differences. */
#include "modules/health/monitor/storage-watch.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/timer.h"
#include "core/config/traits.h"
#include "core/storage/status.h"
#include "core/storage/storage.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/events.h"
#include "modules/health/monitor/fingerprint.h"
#include "modules/health/monitor/history.h"
#include "modules/health/monitor/namesakes.h"
#include "modules/health/monitor/rounds.h"
#include "modules/health/monitor/state.h"
#include "modules/san/lun/lun-storages.h"
#include "modules/san/lun/lun-watch.h"
#include "modules/san/lun/lun.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define TOUCH_DELAY_USEC (100 * USEC_PER_MSEC)
/*
 * A change in usage below a thousandth of the storage's size is published only after this delay, because the usage of a
 * busy storage differs at every probe.
 */
#define SMALL_CHANGE_USEC (30 * USEC_PER_SEC)

WatchedStorage *storage_watch_find(const Monitor *m, const char *id)
{
        return strmap_get(&m->storages->by_id, id);
}

static void watched_remove(StorageWatch *table, WatchedStorage *w)
{
        LIST_REMOVE(w, entry);
        strmap_remove(&table->by_id, &w->by_id);
        free(w->health);
        json_object_put(w->luns);
        json_object_put(w->lookalikes);
        json_object_put(w->open_twice);
        free(w);
}

static WatchedStorage *watched_add(StorageWatch *table, const char *id)
{
        WatchedStorage *w = xcalloc(1, sizeof(*w) + strlen(id) + 1);

        memcpy(w->id, id, strlen(id) + 1);
        LIST_INSERT_HEAD(&table->items, w, entry);
        strmap_add(&table->by_id, &w->by_id, w->id, w);
        return w;
}

void storage_watch_deinit(StorageWatch *table)
{
        for (WatchedStorage *w = LIST_FIRST(&table->items), *next; w; w = next) {
                next = LIST_NEXT(w, entry);
                watched_remove(table, w);
        }
        strmap_deinit(&table->by_id);
        json_object_put(TAKE(table->unseen_pvs));
        table->timer = sd_event_source_disable_unref(table->timer);
}

static void publish_definition(Monitor *m, const char *id, const char *action)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        jsonw_object_begin(&b);
        jsonw_add_string(&b, "storage", id);
        jsonw_add_string(&b, "action", action);
        jsonw_object_end(&b);
        events_publish(m, EVENT_STORAGE, &b);
}

static void publish_status(Monitor *m, const StorageConfig *s)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        if (m->events->log && status_add_row(&b, m->core, s) >= 0)
                events_publish(m, EVENT_STATUS, &b);
        rounds_recheck(m);
}

void storage_watch_announce(Monitor *m, const char *id)
{
        const StorageConfig *s = config_find(m->core->config, id);

        if (s)
                publish_status(m, s);
}

/* --- assigning LUNs to the storages that use them */

static json_object *describe_lun(const Monitor *m, json_object *lun)
{
        static const char *const keys[] = { "wwid", "state", "reason", "n_paths", "n_active", NULL };
        const WatchedLun *w = strmap_get(&m->luns->by_wwid, json_get_string(lun, "wwid"));
        AUTO_JSON *row = json_empty_object();

        if (json_copy_members(row, lun, keys) < 0)
                return NULL;
        /*
         * Show the remembered number of paths, because the inventory of LUNs lacks the failed paths that the kernel has
         * deleted.
         */
        if (w && w->n_expected > w->n_paths)
                JSON_SET(row, J_UINT("n_paths", w->n_expected),
                         J_IF(str_eq(json_get_string(lun, "state"), "ok"), J_STRING("state", "degraded")));
        return TAKE(row);
}

/*
 * Keeps a LUN that has lost all its paths assigned to its storage. Nothing can be read from such a LUN, so only the
 * previous inventory shows which storage it belongs to.
 */
static void keep_lost_luns(const Monitor *m, const WatchedStorage *w, json_object *by_storage)
{
        const StorageConfig *s = config_find(m->core->config, w->id);
        bool is_active = s && storage_get_status(m->core, s)->state == STORAGE_ACTIVE;
        json_object *old;

        for (size_t i = 0; (old = json_get_row(w->luns, i)); i++) {
                const char *wwid = json_get_string(old, "wwid");
                json_object *lun = json_find_row(json_get(m->luns->inventory, "luns"), "wwid", wwid), *row;

                if (json_find_row(json_get(by_storage, w->id), "wwid", wwid) ||
                    (lun ? json_get_uint(lun, "n_active", 0) > 0
                         : is_active && str_eq(json_get_string(old, "state"), "missing")))
                        continue;
                row = lun ? describe_lun(m, lun) : JSON_OBJECT(J_STRING("wwid", wwid), J_STRING("state", "missing"));

                json_array_append(json_ensure(by_storage, w->id, json_array), row);
        }
}

static bool offers_luns(const Core *c, const StorageConfig *s)
{
        return storage_has_trait(s, STORAGED_TRAIT_LUNS) && storage_config_is_enabled_on(s, c->node);
}

/*
 * Adds the multipath maps that are in trouble. A storage of whole LUNs may have thousands, so its status names only
 * these.
 */
static void add_troubled_maps(const Monitor *m, json_object *to)
{
        json_object *lun;

        for (size_t i = 0; (lun = json_get_row(json_get(m->luns->inventory, "luns"), i)); i++) {
                AUTO_JSON *row = json_get(lun, "dm") ? describe_lun(m, lun) : NULL;

                if (row && !str_eq(json_get_string(row, "state"), "ok"))
                        json_array_append(to, TAKE(row));
        }
}

/* Records for each storage the LUNs that have a copy of its volume group, or another group of the same name. */
static void take_lookalikes(Monitor *m, json_object *luns)
{
        AUTO_JSON *by_storage = json_empty_object();
        json_object *lun, *of, *row;
        WatchedStorage *w;

        if (!by_storage)
                return;
        for (size_t i = 0; (lun = json_get_row(luns, i)); i++)
                for (size_t k = 0; (of = json_get_row(json_get(lun, "lookalike_of"), k)); k++) {
                        row = json_push_object(json_ensure(by_storage, json_get_string(of, "storage"), json_array));
                        JSON_SET(row, J_STRING("wwid", json_get_string(lun, "wwid")),
                                 J_STRING("kind", json_get_string(of, "kind")),
                                 J_VALUE("pvs", lun_list_pvs(lun, json_get_string(of, "vg"))));
                }
        LIST_FOREACH (w, &m->storages->items, entry) {
                if (json_object_equal(w->lookalikes, json_get(by_storage, w->id)))
                        continue;
                json_object_put(w->lookalikes);
                w->lookalikes = json_object_get(json_get(by_storage, w->id));
                background_task_schedule(m->core, &namesakes_background_task, 0);
                storage_watch_announce(m, w->id);
        }
}

void storage_watch_take_luns(Monitor *m)
{
        AUTO_JSON *by_storage = json_empty_object();
        json_object *luns = json_get(m->luns->inventory, "luns"), *lun, *id;
        WatchedStorage *w;

        if (!luns || !by_storage || luns_mark_storages(m->core, luns) < 0)
                return;
        for (size_t i = 0; (lun = json_get_row(luns, i)); i++)
                for (size_t k = 0; (id = json_get_row(json_get(lun, "storages"), k)); k++)
                        json_array_append(json_ensure(by_storage, json_object_get_string(id), json_array),
                                          describe_lun(m, lun));
        LIST_FOREACH (w, &m->storages->items, entry) {
                const StorageConfig *s = config_find(m->core->config, w->id);

                if (s && offers_luns(m->core, s))
                        add_troubled_maps(m, json_ensure(by_storage, w->id, json_array));
                else
                        keep_lost_luns(m, w, by_storage);
                if (json_object_equal(w->luns, json_get(by_storage, w->id)))
                        continue;
                json_object_put(w->luns);
                w->luns = json_object_get(json_get(by_storage, w->id));
                storage_watch_announce(m, w->id);
        }
        take_lookalikes(m, luns);
}

json_object *storage_watch_get_luns(const Core *c, const char *id)
{
        const WatchedStorage *w =
                health_module_state(c)->monitor ? storage_watch_find(health_module_state(c)->monitor, id) : NULL;

        return w ? w->luns : NULL;
}

/* --- detecting changes in the definitions and statuses of storages */

static uint64_t definition_of(const StorageConfig *s)
{
        uint64_t hash = fingerprint_add(FINGERPRINT_INIT, s->type_name);

        for (size_t i = 0; i < s->n_pairs; i++)
                hash = fingerprint_add(fingerprint_add(hash, s->pairs[i].key), s->pairs[i].value);
        return hash;
}

/*
 * Returns a fingerprint of where the storage is. The history's file has it, so that a storage that reuses an id does
 * not inherit the old history.
 */
static uint64_t location_of(const StorageConfig *s)
{
        static const char *const keys[] = { "path", "export", "vgname", "thinpool", "pool", "fs-name" };
        uint64_t hash = fingerprint_add(FINGERPRINT_INIT, s->type_name);

        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
                hash = fingerprint_add(hash, storage_config_get(s, keys[i]));
        return hash;
}

static void take_definition(Monitor *m, const StorageConfig *s)
{
        WatchedStorage *old = storage_watch_find(m, s->id), *w = old ? old : watched_add(m->storages, s->id);
        uint64_t definition = definition_of(s);

        if (!w || w->definition == definition)
                return;
        if (w->location != location_of(s)) {
                w->minute = (SeriesPoint) { 0 };
                w->forecast = (Forecast) { 0 };
                json_object_put(TAKE(w->luns));
                json_object_put(TAKE(w->open_twice));
        }
        w->definition = definition;
        w->location = location_of(s);
        w->state = 0;
        publish_definition(m, s->id, old ? "changed" : "added");
        publish_status(m, s);
}

void storage_watch_sync(Monitor *m)
{
        const Config *config = m->core->config;
        bool has_removed = false;

        for (WatchedStorage *w = LIST_FIRST(&m->storages->items), *next; w; w = next) {
                next = LIST_NEXT(w, entry);
                if (config_find(config, w->id))
                        continue;
                publish_definition(m, w->id, "removed");
                watched_remove(m->storages, w);
                has_removed = true;
        }
        for (size_t i = 0; i < config->n_storages; i++)
                take_definition(m, config->storages[i]);
        storage_watch_take_luns(m);
        if (has_removed)
                history_prune(m);
}

static bool has_usage_changed(const WatchedStorage *w, const StorageStatus *now)
{
        uint64_t change = now->used_bytes > w->published_used ? now->used_bytes - w->published_used
                                                              : w->published_used - now->used_bytes;

        return now->total_bytes != w->published_total || change > now->total_bytes / 1000 ||
               (change > 0 && (w->published_usec == 0 || now_usec() - w->published_usec > SMALL_CHANGE_USEC));
}

void storage_watch_take_status(Monitor *m, const char *id)
{
        const StorageConfig *s = config_find(m->core->config, id);
        WatchedStorage *w = storage_watch_find(m, id);
        const StorageStatus *now;
        uint64_t state;

        if (!s || !w)
                return;
        now = storage_get_status(m->core, s);
        if (now->state == STORAGE_ACTIVE)
                history_record(m, w, now->total_bytes, now->used_bytes, now->latency_usec);
        state = fingerprint_add(FINGERPRINT_INIT + now->state, now->reason);
        state += strlist_has(&m->core->fenced_storages, id);
        /* Inspect again when the state or its reason changes, because Ceph names its health checks in the reason. */
        if (state != w->state)
                rounds_note_new_state(m, id);
        if (state == w->state && !has_usage_changed(w, now))
                return;
        if (state != w->state && (storage_get_volume_group(s) || offers_luns(m->core, s)))
                lun_watch_request(m->luns);
        w->state = state;
        w->published_used = now->used_bytes;
        w->published_total = now->total_bytes;
        w->published_usec = now_usec();
        publish_status(m, s);
}

static void on_refreshed(void *userdata)
{
        (void) userdata; /* nothing to do, because storage_watch_take_status() receives the result */
}

static int on_touched(sd_event_source *source, uint64_t usec, void *userdata)
{
        Monitor *m = userdata;
        WatchedStorage *w;

        (void) source, (void) usec;
        LIST_FOREACH (w, &m->storages->items, entry) {
                const StorageConfig *s = w->is_touched ? config_find(m->core->config, w->id) : NULL;

                if (!s)
                        continue;
                w->is_touched = false;
                w->published_usec = 0;
                storage_refresh(m->core, s, on_refreshed, NULL);
        }
        return 0;
}

void storage_watch_touch(Monitor *m, const char *id)
{
        WatchedStorage *w = storage_watch_find(m, id);

        if (!w)
                return;
        w->inspected_usec = 0;
        if (!rounds_are_followed(m))
                return;
        w->is_touched = true;
        timer_arm(m->core->event, &m->storages->timer, TOUCH_DELAY_USEC, on_touched, m);
}
