/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Queries the status of several storages in one worker call. Batching is only an optimization.
 *
 * A batch never reports a failure, because a failed or late call does not show which storage caused it. Instead, each
 * requester is told to query its storage separately, with its own deadline. The batch then accepts no new requests
 * until its call has ended.
 */
#include "core/storage/status-batch.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define BATCH_MAX 64
#define LATE_USEC (100 * USEC_PER_MSEC)
#define TIMEOUT_USEC (1 * USEC_PER_SEC)

struct StatusBatch {
        StatusBatch *next;
        const Type *type;
        SharedPool *shared_pool;
        PoolClient pool_client;
        TAILQ_HEAD(, StatusBatchEntry) entries; /* the entries of the running call come first */
        sd_event_source *soon, *late;
        bool is_running, is_held_up;
};

bool status_batch_cancel(StatusBatchEntry *e)
{
        if (!e->batch)
                return false;
        TAILQ_REMOVE(&e->batch->entries, e, link);
        e->batch = NULL;
        return true;
}

static void entry_finish(StatusBatchEntry *e, json_object *status)
{
        (void) status_batch_cancel(e);
        e->done(e->userdata, status);
}

static void hand_back(StatusBatch *s)
{
        s->is_held_up = true;
        while (!TAILQ_EMPTY(&s->entries))
                entry_finish(TAILQ_FIRST(&s->entries), NULL);
}

static void batch_end(StatusBatch *s)
{
        hand_back(s);
        s->is_running = s->is_held_up = false;
        (void) sd_event_source_set_enabled(s->late, SD_EVENT_OFF);
        pool_client_release(&s->pool_client);
}

static void batch_advance(StatusBatch *s);

static void on_reply(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        AUTO_JSON *rows = NULL;
        StatusBatch *s = userdata;
        StatusBatchEntry *e;

        if (err || json_parse(body, len, &rows) < 0 || !json_object_is_type(rows, json_type_array)) {
                batch_end(s);
                return;
        }
        while ((e = TAILQ_FIRST(&s->entries)) && e->index >= 0)
                entry_finish(e, json_object_array_get_idx(rows, (size_t) e->index));
        batch_advance(s);
}

static int send_batch(StatusBatch *s, struct storaged_error *err)
{
        AUTO_JSON *starts = json_array();
        WorkerCall call = {
                .op = "survey", .args = starts, .fd = -1, .timeout_usec = TIMEOUT_USEC, .done = on_reply, .userdata = s
        };
        int n = 0;

        for (StatusBatchEntry *e = TAILQ_FIRST(&s->entries); e && n < BATCH_MAX; e = TAILQ_NEXT(e, link)) {
                json_array_append(starts, json_object_get(e->start));
                e->index = n++;
        }
        return worker_call(s->pool_client.worker, &call, err);
}

static void batch_advance(StatusBatch *s)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        int r;

        if (TAILQ_EMPTY(&s->entries)) {
                batch_end(s);
                return;
        }
        (void) sd_event_source_set_time_relative(s->late, LATE_USEC);
        (void) sd_event_source_set_enabled(s->late, SD_EVENT_ONESHOT);
        r = pool_client_acquire(&s->pool_client, s->shared_pool, POOL_CLIENT_URGENT, &ignored);
        if (r == 0)
                r = send_batch(s, &ignored);
        if (r < 0)
                batch_end(s);
}

static int on_soon(sd_event_source *source, void *userdata)
{
        (void) source;
        batch_advance(userdata);
        return 0;
}

static int on_late(sd_event_source *source, uint64_t usec, void *userdata)
{
        (void) source;
        (void) usec;
        hand_back(userdata);
        return 0;
}

static void on_served(void *userdata, const struct storaged_error *err)
{
        if (err)
                batch_end(userdata);
        else
                batch_advance(userdata);
}

static void on_gone(void *userdata, Worker *w, const struct storaged_error *why)
{
        bool is_unanswered = worker_is_reassigning(w);
        StatusBatch *s = userdata;

        log_warning("%s", why->text);
        pool_client_drop(&s->pool_client);
        if (is_unanswered)
                batch_end(s);
}

bool status_batch_add(StatusBatch *s, StatusBatchEntry *e)
{
        if (!s || s->is_held_up)
                return false;
        /*
         * Start the call from the event loop instead of at once, so that the caller can add the other storages first.
         */
        if (!s->is_running && sd_event_source_set_enabled(s->soon, SD_EVENT_ONESHOT) < 0)
                return false;
        s->is_running = true;
        e->batch = s;
        e->index = -1;
        TAILQ_INSERT_TAIL(&s->entries, e, link);
        return true;
}

void status_batch_free_all(StatusBatch **list)
{
        while (*list) {
                StatusBatch *s = *list;

                *list = s->next;
                pool_client_drop(&s->pool_client);
                json_object_put(s->pool_client.spec.start);
                (void) sd_event_source_disable_unref(s->soon);
                (void) sd_event_source_disable_unref(s->late);
                free(s);
        }
}

StatusBatch *status_batch_get(StatusBatch **list, Core *c, SharedPool *shared_pool, const Type *type)
{
        StatusBatch *s;

        for (s = *list; s; s = s->next)
                if (s->type == type)
                        return s;
        s = xcalloc(1, sizeof(*s));
        *s = (StatusBatch) { .type = type,
                             .shared_pool = shared_pool,
                             .pool_client = { .is_pooled = true, .served = on_served } };
        s->pool_client.spec = (WorkerSpec) { .plugin_path = type->plugin_path,
                                             .label = type->name,
                                             .is_lasting = true,
                                             .start = storage_start_args(c, NULL),
                                             .gone = on_gone,
                                             .userdata = s };
        TAILQ_INIT(&s->entries);
        if (!s->pool_client.spec.start || sd_event_add_defer(c->event, &s->soon, on_soon, s) < 0 ||
            sd_event_add_time(c->event, &s->late, CLOCK_MONOTONIC, UINT64_MAX, USEC_PER_MSEC, on_late, s) < 0) {
                status_batch_free_all(&s);
                return NULL;
        }
        s->next = *list;
        *list = s;
        return s;
}
