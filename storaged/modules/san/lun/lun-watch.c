/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks the state of this node's LUNs. After each kernel event, the LUNs are listed again and compared with the
 * previous list.
 */
#include "modules/san/lun/lun-watch.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/timer.h"
#include "core/job/record.h"
#include "modules/san/lun/lun.h"
#include "modules/san/module-state.h"
#include "modules/san/record-kinds.h"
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
        w = xcalloc(1, sizeof(*w) + strlen(wwid) + 1);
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
LunWatch *lun_watch_new(Core *c)
{
        LunWatch *table = xcalloc(1, sizeof(*table));

        table->core = c;
        (void) record_load(&c->paths, &lost_paths_record_kind, NULL, &table->losses, NULL);
        return table;
}

LunWatch *lun_watch_get(const Core *c)
{
        return san_module_state(c)->watch;
}

/*
 * Saves the lost paths across a restart of storaged. The restarted daemon can't see paths that the kernel has deleted,
 * and would otherwise end their alarm.
 */
static int save_losses(LunWatch *table, struct storaged_error *err)
{
        AUTO_JSON *losses = json_empty_object();
        const WatchedLun *w;

        LIST_FOREACH (w, &table->items, entry) {
                if (w->lost_usec)
                        JSON_SET(losses, J_VALUE(w->wwid, JSON_OBJECT(J_UINT("paths", w->n_expected),
                                                                      J_UINT("since", w->lost_usec),
                                                                      J_UINT("timeout", w->timeout_s))));
        }
        if (table->losses ? json_object_equal(losses, table->losses) : json_object_object_length(losses) == 0)
                return 0;
        json_object_put(table->losses);
        table->losses = TAKE(losses);
        return record_store(&table->core->paths, &lost_paths_record_kind, NULL, table->losses, NULL, err);
}

void lun_watch_free(LunWatch *table)
{
        if (!table)
                return;
        for (WatchedLun *w = LIST_FIRST(&table->items), *next; w; w = next) {
                next = LIST_NEXT(w, entry);
                watched_remove(table, w);
        }
        json_object_put(TAKE(table->losses));
        json_object_put(TAKE(table->inventory));
        strmap_deinit(&table->by_wwid);
        (void) sd_event_source_disable_unref(table->timer);
        free(table);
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

static void take_lun(LunWatch *table, json_object *lun)
{
        WatchedLun *w = watched_get(table, json_get_string(lun, "wwid"));
        json_object *paths = json_get(lun, "paths");

        if (!w)
                return;
        w->is_listed = true;
        count_paths(w, lun);
        for (size_t i = 0; paths && i < json_object_array_length(paths); i++) {
                json_object *path = json_object_array_get_idx(paths, i);

                if (json_get_uint(path, "timeout", 0) > w->timeout_s)
                        w->timeout_s = json_get_uint(path, "timeout", 0);
        }
}

static void ignore_reply(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply, (void) err;
}

static int on_settled(sd_event_source *source, uint64_t usec, void *userdata)
{
        const LunWatch *table = userdata;

        (void) source, (void) usec;
        luns_query(table->core, 0, ignore_reply, NULL);
        return 0;
}

void lun_watch_request(LunWatch *table)
{
        if (!table->core->is_stopping)
                timer_arm(table->core->event, &table->timer, 0, on_settled, table);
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

void lun_watch_update(LunWatch *table, json_object *inventory)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        json_object *luns = json_get(inventory, "luns");

        if (!luns) {
                if (!table->core->is_stopping)
                        timer_arm(table->core->event, &table->timer, SETTLE_USEC, on_settled, table);
                return;
        }
        for (size_t i = 0; i < json_object_array_length(luns); i++)
                take_lun(table, json_object_array_get_idx(luns, i));
        for (WatchedLun *w = LIST_FIRST(&table->items), *next; w; w = next) {
                next = LIST_NEXT(w, entry);
                if (w->is_listed) {
                        w->is_listed = false;
                        continue;
                }
                watched_remove(table, w);
        }
        json_object_put(table->inventory);
        table->inventory = json_object_get(inventory);
        if (save_losses(table, &err) < 0)
                log_warning("can't save the lost paths, so a restart forgets them: %s", err.text);
}
