/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks the state of this node's LUNs. After each kernel event, the LUNs are listed again and compared with the
 * previous list.
 */
#include "modules/health/monitor/lun-watch.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/timer.h"
#include "core/job/record.h"
#include "modules/health/monitor/events.h"
#include "modules/health/monitor/fingerprint.h"
#include "modules/health/monitor/state.h"
#include "modules/health/monitor/storage-watch.h"
#include "modules/health/record-kinds.h"
#include "modules/san/lun/lun.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define SETTLE_USEC (200 * USEC_PER_MSEC) /* the wait for more kernel events, as a lost port causes a burst */

static void watched_remove(LunWatch *table, WatchedLun *w)
{
        LIST_REMOVE(w, entry);
        strmap_remove(&table->by_wwid, &w->by_wwid);
        free(w);
}

static WatchedLun *watched_get(LunWatch *table, const char *wwid)
{
        WatchedLun *w = strmap_get(&table->by_wwid, wwid);
        json_object *loss;

        if (w || !wwid)
                return w;
        w = calloc(1, sizeof(*w) + strlen(wwid) + 1);
        if (!w)
                return NULL;
        memcpy(w->wwid, wwid, strlen(wwid) + 1);
        loss = json_get(table->losses, wwid);
        w->n_expected = json_get_uint(loss, "paths", 0);
        w->lost_usec = json_get_uint(loss, "since", 0);
        w->timeout_s = json_get_uint(loss, "timeout", 0);
        LIST_INSERT_HEAD(&table->items, w, entry);
        strmap_add(&table->by_wwid, &w->by_wwid, w->wwid, w);
        return w;
}

/*
 * Loads the lost paths that the previous daemon has saved. The record is below /run and so from this boot, which keeps
 * its monotonic times valid.
 */
void lun_watch_init(Monitor *m)
{
        (void) record_load(&m->core->paths, &lost_paths_record_kind, NULL, &m->luns->losses, NULL);
}

/*
 * Saves the lost paths across a restart of storaged. The restarted daemon can't see paths that the kernel has deleted,
 * and would otherwise end their alarm.
 */
static int save_losses(Monitor *m, struct storaged_error *err)
{
        AUTO_JSON *losses = json_empty_object();
        const WatchedLun *w;

        LIST_FOREACH (w, &m->luns->items, entry) {
                if (w->lost_usec)
                        JSON_SET(losses, J_VALUE(w->wwid, JSON_OBJECT(J_UINT("paths", w->n_expected),
                                                                      J_UINT("since", w->lost_usec),
                                                                      J_UINT("timeout", w->timeout_s))));
        }
        if (m->luns->losses ? json_object_equal(losses, m->luns->losses) : json_object_object_length(losses) == 0)
                return 0;
        json_object_put(m->luns->losses);
        m->luns->losses = TAKE(losses);
        return record_store(&m->core->paths, &lost_paths_record_kind, NULL, m->luns->losses, NULL, err);
}

void lun_watch_deinit(LunWatch *table)
{
        for (WatchedLun *w = LIST_FIRST(&table->items), *next; w; w = next) {
                next = LIST_NEXT(w, entry);
                watched_remove(table, w);
        }
        json_object_put(TAKE(table->losses));
        json_object_put(TAKE(table->inventory));
        strmap_deinit(&table->by_wwid);
        table->timer = sd_event_source_disable_unref(table->timer);
}

/* Publishes an event about the LUN. `lun` is NULL if the LUN is gone. */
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

/*
 * Updates the LUN's path counts, and remembers how many paths it should have. The kernel deletes a failed Fibre Channel
 * path after dev_loss_tmo, and the LUN would then look complete.
 */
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
        WatchedLun *w = watched_get(m->luns, json_get_string(lun, "wwid"));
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

void lun_watch_request(Monitor *m)
{
        if (!m->core->is_stopping)
                timer_arm(m->core->event, &m->luns->timer, 0, on_settled, m);
}

void job_lun_watch_read(Job *j)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        JobCall *call = job_call_new(j, &err, "reading the LUNs");

        if (!call)
                return;
        luns_query(job_get_core(j), LUNS_CURRENT, job_call_on_reply, call);
        (void) job_call_wait(call, NULL, NULL, NULL, &err);
}

void lun_watch_update(Monitor *m, json_object *inventory)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        json_object *luns = json_get(inventory, "luns");

        if (!luns) {
                if (!m->core->is_stopping)
                        timer_arm(m->core->event, &m->luns->timer, SETTLE_USEC, on_settled, m);
                return;
        }
        for (size_t i = 0; i < json_object_array_length(luns); i++)
                take_lun(m, json_object_array_get_idx(luns, i));
        for (WatchedLun *w = LIST_FIRST(&m->luns->items), *next; w; w = next) {
                next = LIST_NEXT(w, entry);
                if (w->is_listed) {
                        w->is_listed = false;
                        continue;
                }
                publish(m, w->wwid, NULL);
                watched_remove(m->luns, w);
        }
        json_object_put(m->luns->inventory);
        m->luns->inventory = json_object_get(inventory);
        storage_watch_take_luns(m);
        if (save_losses(m, &err) < 0)
                log_warning("can't save the lost paths, so a restart forgets them: %s", err.text);
}
