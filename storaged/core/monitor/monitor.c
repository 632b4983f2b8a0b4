/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/monitor/monitor.h"

#include "base/clock.h"
#include "core/monitor/notify-file.h"
#include "core/monitor/problems.h"
#include "core/storage/storage.h"

static const StorageFacts storage_facts = { problems_of_storage, storage_watch_get_luns };

int monitor_open(Core *c, const char *worker_path, const ProblemCheck *checks)
{
        Monitor *m = calloc(1, sizeof(*m));
        int r;

        if (!m)
                return -ENOMEM;
        m->core = c;
        m->start_usec = now_usec();
        m->checks = checks;
        c->monitor = m;
        storage_table_set_facts(c->storages, &storage_facts);
        r = delivery_init(&m->delivery, worker_path);
        if (r >= 0)
                r = notify_config_parse("", 0, &m->config);
        if (r >= 0)
                r = history_init(m);
        if (r >= 0)
                r = alarms_init(m);
        if (r < 0)
                return r;
        changes_init(m);
        lun_watch_init(m);
        storage_watch_sync(m);
        relay_resume(m);
        dead_holders_request(m);
        rounds_request(m);
        return 0;
}

void monitor_close(Core *c)
{
        Monitor *m = TAKE(c->monitor);

        if (!m)
                return;
        delivery_deinit(&m->delivery);
        history_deinit(m);
        alarms_deinit(&m->alarms);
        (void) sd_event_source_disable_unref(m->inspection.timer);
        (void) sd_event_source_disable_unref(m->rounds.timer);
        relay_deinit(&m->relay);
        events_deinit(&m->events);
        changes_deinit(m);
        dead_holders_deinit(&m->holders);
        lun_watch_deinit(&m->luns);
        storage_watch_deinit(&m->storages);
        notify_config_deinit(&m->config);
        free(m);
}

int monitor_check(const Core *c, struct storaged_error *err)
{
        return c->monitor ? 0 : error_set(err, -EOPNOTSUPP, "monitoring needs a running storaged");
}

void monitor_on_config(Core *c)
{
        if (c->monitor)
                storage_watch_sync(c->monitor);
}

void monitor_on_members(Core *c)
{
        if (!c->monitor)
                return;
        changes_report_members(c->monitor);
        relay_advance(c->monitor);
        dead_holders_request(c->monitor);
        if (rounds_are_wanted(c->monitor))
                rounds_request(c->monitor);
}

void monitor_on_file(Core *c, const char *name)
{
        Monitor *m = c->monitor;

        if (!m)
                return;
        if (!name || str_eq(name, "user.cfg"))
                events_check_rights(m);
        /* pmxcfs names no files. A monitored node reads the file in its next round anyway. */
        if (name ? str_eq(name, NOTIFY_FILE) : !rounds_are_wanted(m))
                rounds_request(m);
}

void monitor_on_status(Core *c, const char *storage)
{
        if (c->monitor)
                storage_watch_take_status(c->monitor, storage);
}

void monitor_on_volume(Core *c, const char *storage, const char *action, const char *volname)
{
        if (!c->monitor)
                return;
        changes_report_volume(c->monitor, storage, action, volname);
        storage_watch_touch(c->monitor, storage);
        if (c->monitor->holders.found.n > 0)
                dead_holders_request(c->monitor);
        if (str_eq(action, "repair"))
                inspection_request(c->monitor);
}

void monitor_on_luns(Core *c, json_object *inventory)
{
        if (c->monitor)
                lun_watch_update(c->monitor, inventory);
}

void monitor_ignore_reply(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply, (void) err;
}
