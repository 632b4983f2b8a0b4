/* SPDX-License-Identifier: GPL-2.0-or-later */
/* While events are wanted, each event of the kernel leads to a new inventory, which is compared with the last one. */
#include "core/monitor/lun-watch.h"

#include "base/clock.h"
#include "core/monitor/fingerprint.h"
#include "core/monitor/monitor.h"
#include "core/monitor/timer.h"
#include "core/san/lun.h"
#include "wire/json.h"

#define SETTLE_USEC (200 * USEC_PER_MSEC) /* a lost port is a burst of kernel events */

static void watched_remove(LunWatch *table, WatchedLun *w)
{
        LIST_REMOVE(w, entry);
        strmap_remove(&table->by_wwid, &w->by_wwid);
        free(w);
}

static WatchedLun *watched_get(LunWatch *table, const char *wwid)
{
        WatchedLun *w = strmap_get(&table->by_wwid, wwid);

        if (w || !wwid)
                return w;
        w = calloc(1, sizeof(*w) + strlen(wwid) + 1);
        if (!w)
                return NULL;
        memcpy(w->wwid, wwid, strlen(wwid) + 1);
        LIST_INSERT_HEAD(&table->items, w, entry);
        strmap_add(&table->by_wwid, &w->by_wwid, w->wwid, w);
        return w;
}

void lun_watch_deinit(LunWatch *table)
{
        for (WatchedLun *w = LIST_FIRST(&table->items), *next; w; w = next) {
                next = LIST_NEXT(w, entry);
                watched_remove(table, w);
        }
        strmap_deinit(&table->by_wwid);
        table->timer = sd_event_source_disable_unref(table->timer);
}

/* `lun` NULL: it is gone. */
static void publish(Monitor *m, const char *wwid, json_object *lun)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        jsonw_object_begin(&b);
        jsonw_add_string(&b, "wwid", wwid);
        jsonw_add_string(&b, "state", lun ? json_get_string(lun, "state") : "missing");
        jsonw_add_string(&b, "reason", json_get_string(lun, "reason"));
        jsonw_add_uint(&b, "n_paths", json_get_uint(lun, "n_paths", 0));
        jsonw_add_uint(&b, "n_active", json_get_uint(lun, "n_active", 0));
        jsonw_add_uint(&b, "size", json_get_uint(lun, "size", 0));
        jsonw_object_end(&b);
        events_publish(m, EVENT_LUN, &b);
}

/* The kernel deletes a failed Fibre Channel path after dev_loss_tmo. The LUN then looks complete, but it is not. */
static void count_paths(WatchedLun *w, json_object *lun)
{
        w->n_paths = json_get_uint(lun, "n_paths", 0);
        w->n_active = json_get_uint(lun, "n_active", 0);
        if (w->n_paths > w->n_expected)
                w->n_expected = w->n_paths;
        if (w->n_active >= w->n_expected)
                w->n_expected = w->lost_usec = w->timeout_s = 0;
        else if (w->lost_usec == 0)
                w->lost_usec = now_usec();
}

static void take_lun(Monitor *m, json_object *lun)
{
        static const char *const keys[] = { "state", "reason", "name", "content", "vg" };
        WatchedLun *w = watched_get(&m->luns, json_get_string(lun, "wwid"));
        uint64_t state = FINGERPRINT_INIT + json_get_uint(lun, "size", 0);
        json_object *paths = json_get(lun, "paths");

        if (!w)
                return;
        w->is_listed = true;
        count_paths(w, lun);
        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
                state = fingerprint_add(state, json_get_string(lun, keys[i]));
        for (size_t i = 0; paths && i < json_object_array_length(paths); i++) {
                json_object *path = json_object_array_get_idx(paths, i);

                state = fingerprint_add(state,
                                        json_get_bool(path, "usable", false) ? json_get_string(path, "dev") : "");
                if (json_get_uint(path, "timeout", 0) > w->timeout_s)
                        w->timeout_s = json_get_uint(path, "timeout", 0);
        }
        if (state != w->state)
                publish(m, w->wwid, lun);
        w->state = state;
}

static int on_settled(sd_event_source *source, uint64_t usec, void *userdata)
{
        const Monitor *m = userdata;

        (void) source, (void) usec;
        luns_query(m->core, 0, monitor_ignore_reply, NULL);
        return 0;
}

void lun_watch_update(Monitor *m, json_object *inventory)
{
        json_object *luns = json_get(inventory, "luns");

        if (!luns) {
                if (rounds_are_wanted(m))
                        timer_arm(m->core->event, &m->luns.timer, SETTLE_USEC, on_settled, m);
                return;
        }
        for (size_t i = 0; i < json_object_array_length(luns); i++)
                take_lun(m, json_object_array_get_idx(luns, i));
        for (WatchedLun *w = LIST_FIRST(&m->luns.items), *next; w; w = next) {
                next = LIST_NEXT(w, entry);
                if (w->is_listed) {
                        w->is_listed = false;
                        continue;
                }
                publish(m, w->wwid, NULL);
                watched_remove(&m->luns, w);
        }
}
