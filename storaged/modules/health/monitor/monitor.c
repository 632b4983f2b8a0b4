/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/health/monitor/monitor.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "cluster/watch.h"
#include "core/storage/storage.h"
#include "modules/ha-state/store.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/lun-events.h"
#include "modules/health/monitor/notify-file.h"
#include "modules/health/monitor/problems.h"

#define ALARMS_FILE "priv/storaged/alarms.json"

static const StorageFacts storage_facts = { problems_of_storage, storage_watch_get_luns };

/* Allocates the Monitor and its parts in one block, which begins with the Monitor. */
static Monitor *monitor_new(void)
{
        struct {
                Monitor monitor;
                StorageWatch storages;
                DeadHolders holders;
                Events events;
                Changes changes;
                Relay relay;
                History history;
                Rounds rounds;
                Alarms alarms;
                Delivery delivery;
        } *all = xcalloc(1, sizeof(*all));

        all->monitor = (Monitor) { .storages = &all->storages,
                                   .holders = &all->holders,
                                   .events = &all->events,
                                   .changes = &all->changes,
                                   .relay = &all->relay,
                                   .history = &all->history,
                                   .rounds = &all->rounds,
                                   .alarms = &all->alarms,
                                   .delivery = &all->delivery };
        return &all->monitor;
}

int monitor_open(Core *c, const char *worker_path, const ProblemCheck *checks, describe_guests_fn describe_guests)
{
        Monitor *m = monitor_new();

        if (!m)
                return -ENOMEM;
        m->core = c;
        m->luns = lun_watch_get(c);
        m->start_usec = now_usec();
        m->checks = checks;
        m->describe_guests = describe_guests;
        health_module_state(c)->monitor = m;
        storage_table_set_facts(c->storages, &storage_facts);
        TRY(delivery_init(m->delivery, worker_path));
        TRY(notify_config_parse("", 0, &m->config));
        TRY(history_init(m));
        TRY(alarms_init(m));
        events_init(m, rounds_request, rounds_recheck);
        storage_watch_sync(m);
        relay_resume(m);
        dead_holders_request(m);
        rounds_wake(m);
        return 0;
}

void monitor_close(Core *c)
{
        Monitor *m = TAKE(health_module_state(c)->monitor);

        if (!m)
                return;
        delivery_deinit(m->delivery);
        history_deinit(m);
        alarms_deinit(m->alarms);
        relay_deinit(m->relay);
        changes_deinit(m->changes);
        events_deinit(m);
        dead_holders_deinit(m->holders);
        json_object_put(m->lun_fingerprints);
        storage_watch_deinit(m->storages);
        notify_config_deinit(&m->config);
        free(m);
}

int monitor_check(const Core *c, struct storaged_error *err)
{
        return health_module_state(c)->monitor
                       ? 0
                       : error_set(err, -EOPNOTSUPP,
                                   MSG(MONITORING_NEEDS_RUNNING_STORAGED, "monitoring needs a running storaged"));
}

#define FENCES_FILE "priv/storaged/fencing/state.json"

static void on_members(Monitor *m)
{
        events_report_members(m);
        relay_advance(m);
        dead_holders_request(m);
        rounds_wake(m);
}

static void on_file(Monitor *m, const char *name)
{
        if (name && str_skip(name, "priv/storaged/leases/"))
                dead_holders_recheck(m, name);
        if (!name && watch_is_told(m->core->watch))
                dead_holders_request(m);
        if (!name || str_eq(name, "user.cfg"))
                events_check_rights(m);
        /*
         * Run the monitoring checks when HA's resources or node records change, so that a failover raises its alarm at
         * once.
         */
        const bool is_ha_file = name && (str_eq(name, "ha/resources.cfg") || str_skip(name, "priv/storaged/ha/nodes/"));
        if (is_ha_file && ha_is_used(m->core))
                rounds_request(m);
        if (str_eq(name, NOTIFY_FILE) || str_eq(name, FENCES_FILE))
                rounds_request(m);
        if (str_eq(name, ALARMS_FILE)) {
                alarms_request_reading(m);
                rounds_recheck(m); /* another node may have found that a shared problem is gone */
        }
        /* `name` is NULL if any file may have changed, as with pmxcfs. Once rounds run, the next one reads both files.
         */
        if (!name && rounds_are_held_back(m))
                rounds_wake(m);
}

static void on_volume(Monitor *m, const BackgroundEvent *e)
{
        events_report_volume(m, e->storage, e->action, e->volname);
        storage_watch_touch(m, e->storage);
        if (e->volname)
                dead_holders_recheck(m, e->volname);
        if (str_eq(e->action, "repair"))
                rounds_request_inspection(m, e->storage);
}

/* `luns` is NULL if the kernel has only reported that something has changed. */
static void on_luns(Monitor *m, json_object *luns)
{
        if (!luns)
                return;
        lun_events_update(m, luns);
        storage_watch_take_luns(m);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        Monitor *m = health_module_state(c)->monitor;

        if (!m)
                return;
        switch (e->trigger) {
        case WAKE_ON_CONFIG:
                storage_watch_sync(m);
                rounds_recheck(m);
                break;
        case WAKE_ON_MEMBERS:
                on_members(m);
                break;
        case WAKE_ON_FILE:
                on_file(m, e->path);
                break;
        case WAKE_ON_STATUS:
                storage_watch_take_status(m, e->storage);
                break;
        case WAKE_ON_VOLUME:
                on_volume(m, e);
                break;
        case WAKE_ON_LUNS:
                on_luns(m, json_get(e->inventory, "luns"));
                if (e->inventory)
                        rounds_recheck(m);
                break;
        default:
                break;
        }
}

const BackgroundTask monitor_background_task = {
        .wake_on = WAKE_ON_CONFIG | WAKE_ON_MEMBERS | WAKE_ON_STATUS | WAKE_ON_VOLUME | WAKE_ON_LUNS,
        .files = WATCHED_FILES("user.cfg", NOTIFY_FILE, ALARMS_FILE, FENCES_FILE, "ha/resources.cfg",
                               "priv/storaged/ha/nodes/*", "priv/storaged/leases/*"),
        .on_event = on_event,
};
