/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tasks and locks may change thousands of times a second, so only their latest state is published, after a delay. */
#include "core/monitor/changes.h"

#include "base/clock.h"
#include "base/timer.h"
#include "cluster/lock.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/job/task.h"
#include "core/monitor/monitor.h"
#include "wire/json.h"
#include "wire/volname.h"

#define DELAY_USEC (100 * USEC_PER_MSEC)

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        Monitor *m = userdata;

        (void) source, (void) usec;
        for (size_t i = 0; i < m->changes.tasks.n; i++) {
                AUTO_JSON *status = NULL;

                if (task_store_status(m->core->tasks, m->changes.tasks.items[i], &status, NULL) >= 0)
                        json_object_object_del(status, "result"); /* it may have any size */
                events_add(m, EVENT_TASK, status, true);
        }
        strlist_deinit(&m->changes.tasks);
        if (m->changes.have_locks_changed)
                events_publish(m, EVENT_LOCKS, NULL);
        m->changes.have_locks_changed = false;
        return 0;
}

static void on_task(void *userdata, const char *upid)
{
        Monitor *m = userdata;

        if (!m->events.log || strlist_has(&m->changes.tasks, upid))
                return;
        if (strlist_adds(&m->changes.tasks, upid) < 0)
                events_add(m, EVENT_TASK, NULL, true);
        timer_arm(m->core->event, &m->changes.timer, DELAY_USEC, on_timer, m);
}

static void on_locks(void *userdata)
{
        Monitor *m = userdata;

        if (!m->events.log)
                return;
        m->changes.have_locks_changed = true;
        timer_arm(m->core->event, &m->changes.timer, DELAY_USEC, on_timer, m);
}

void changes_init(Monitor *m)
{
        task_store_watch(m->core->tasks, on_task, m);
        cluster_locks_watch(m->core->locks, on_locks, m);
}

void changes_deinit(Monitor *m)
{
        task_store_watch(m->core->tasks, NULL, NULL);
        cluster_locks_watch(m->core->locks, NULL, NULL);
        strlist_deinit(&m->changes.tasks);
        m->changes.timer = sd_event_source_disable_unref(m->changes.timer);
}

void changes_report_volume(Monitor *m, const char *storage, const char *action, const char *volname)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const StorageConfig *s = config_find(m->core->config, storage);
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO(freep) char *volid = NULL;
        struct storaged_volname name;

        if (!m->events.log)
                return;
        jsonw_object_begin(&b);
        jsonw_add_string(&b, "storage", storage);
        jsonw_add_string(&b, "action", action);
        /* The name comes only with its content type and owner, which decide who may see it. */
        if (s && s->type && volname_parse(s->type->naming, volname, &name, &ignored) >= 0 &&
            str_printf(&volid, "%s:%s", storage, volname) >= 0) {
                jsonw_add_string(&b, "volid", volid);
                jsonw_add_string(&b, "content", content_to_string(name.content));
                if (name.vmid)
                        jsonw_add_uint(&b, "vmid", name.vmid);
        }
        jsonw_object_end(&b);
        events_publish(m, EVENT_VOLUME, &b);
}

void changes_report_members(Monitor *m)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        size_t n;
        const Member *members = membership_get_members(m->core->members, &n);

        jsonw_object_begin(&b);
        jsonw_add_uint(&b, "quorate", membership_is_quorate(m->core->members));
        jsonw_key(&b, "nodes");
        jsonw_array_begin(&b);
        for (size_t i = 0; i < n; i++) {
                jsonw_object_begin(&b);
                jsonw_add_string(&b, "name", members[i].name);
                jsonw_add_uint(&b, "online", members[i].is_online);
                jsonw_object_end(&b);
        }
        jsonw_array_end(&b);
        jsonw_object_end(&b);
        events_publish(m, EVENT_CLUSTER, &b);
}
