/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes the bandwidth limits of tasks. Each limit is recomputed every second, because no event reports changes of
 * datacenter.cfg.
 */
#include "core/storage/limit.h"

#include <errno.h>

#include "access/access.h"
#include "base/alloc.h"
#include "base/clock.h"
#include "base/guard.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/config/options.h"
#include "core/job/aside.h"
#include "wire/config/bwlimit.h"
#include "wire/json.h"
#include "wire/volname.h"

#define REFRESH_USEC USEC_PER_SEC

struct Limit {
        Core *core;
        Task *task;
        const char *operation;
        char storages[2][STORAGE_ID_MAX];
        char *user; /* who made the request */
        int64_t requested;
        uint64_t rate;
        json_object *options; /* the content of datacenter.cfg from the last successful read */
        bool has_warned;
        sd_event_source *timer;
        void (*ready)(void *userdata), (*changed)(void *userdata);
        void *ready_userdata, *changed_userdata;

        Aside read;
        json_object *read_options; /* the result of the background read, which owns it while running */
        bool is_reading, is_dropped;
};

/* --- computing the rate from the request and the limits of the storages and the datacenter */

static uint64_t stricter(uint64_t a, uint64_t b)
{
        return a == 0 || (b > 0 && b < a) ? b : a;
}

/*
 * Tells whether the user may exceed the limit of a storage, or of the datacenter if `storage` is NULL. A user who may
 * change a limit may also exceed it, but only by explicitly requesting a rate.
 */
static bool is_exempt(const Limit *l, const char *storage)
{
        if (l->requested == LIMIT_UNSET)
                return false;
        if (storage)
                return access_may(l->core, l->user, PRIV_DATASTORE_ALLOCATE, "/storage", storage);
        return access_may(l->core, l->user, PRIV_SYS_MODIFY, "/", NULL);
}

static uint64_t datacenter_rate(Limit *l)
{
        const char *text = json_get_string(l->options, "bwlimit");
        uint64_t rate = 0;

        if (bwlimit_find(text, l->operation, &rate) == -EINVAL && l->task && !l->has_warned) {
                l->has_warned = true;
                task_log(l->task, "ignoring invalid bwlimit '%s' in datacenter.cfg: use a list like default=10240",
                         text);
        }
        return rate;
}

uint64_t limit_get_rate_to(Limit *l, const char *target)
{
        const char *storages[] = { l->storages[0], target };
        uint64_t rate = l->requested > 0 ? (uint64_t) l->requested * 1024 : 0;

        if (!l->storages[0][0] && !is_exempt(l, NULL))
                rate = stricter(rate, datacenter_rate(l));
        for (size_t i = 0; i < 2; i++) {
                const StorageConfig *s = config_find(l->core->config, storages[i]);
                uint64_t own = 0;

                if (!s || is_exempt(l, storages[i]))
                        continue;
                if (bwlimit_find(storage_config_get(s, "bwlimit"), l->operation, &own) < 0 && !is_exempt(l, NULL))
                        own = datacenter_rate(l);
                rate = stricter(rate, own);
        }
        return rate;
}

static void update(Limit *l)
{
        uint64_t rate = limit_get_rate_to(l, l->storages[1]);

        if (rate == l->rate)
                return;
        l->rate = rate;
        if (l->task)
                task_set_bwlimit(l->task, (rate + 1023) / 1024);
        if (l->changed)
                l->changed(l->changed_userdata);
}

static int on_request(void *userdata, const char *user, uint64_t kib)
{
        Limit *l = userdata;

        str_assign(&l->user, user);
        l->requested = (int64_t) kib;
        update(l);
        return 0;
}

/* --- rereading the configuration while the task runs */

/*
 * Reads datacenter.cfg, unless the cluster file system hangs: a transfer between local storages must not wait for that.
 */
static void read_run(Aside *work)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Limit *l = work->userdata;

        if (!guard_is_slow())
                (void) options_read(work->core, &l->read_options, &ignored);
}

static void read_done(Aside *work)
{
        Limit *l = work->userdata;
        void (*ready)(void *userdata) = l->ready;

        l->is_reading = false;
        if (l->read_options) {
                json_object_put(l->options);
                l->options = TAKE(l->read_options);
        }
        if (l->is_dropped) {
                (void) limit_free(l);
                return;
        }
        update(l);
        l->ready = NULL;
        if (ready)
                ready(l->ready_userdata);
}

static void read_begin(Limit *l)
{
        l->is_reading = true;
        l->read = (Aside) { .run = read_run, .done = read_done, .userdata = l };
        aside_begin(l->core, &l->read);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
        Limit *l = userdata;

        (void) usec;
        (void) sd_event_source_set_time_relative(source, REFRESH_USEC);
        (void) sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
        if (!l->is_reading)
                read_begin(l);
        return 0;
}

/* --- creating, querying and freeing a Limit */

int limit_new(Core *c, Task *task, const LimitSpec *spec, void (*ready)(void *userdata), void *userdata, Limit **ret)
{
        AUTO(limit_freep) Limit *l = xcalloc(1, sizeof(*l));

        *l = (Limit) { .core = c,
                       .task = task,
                       .operation = spec->operation,
                       .user = xstrdup(spec->user ? spec->user : "root@pam"),
                       .requested = spec->requested,
                       .ready = ready,
                       .ready_userdata = userdata };
        for (size_t i = 0; i < 2 && spec->storages[i]; i++)
                (void) snprintf(l->storages[i], sizeof(l->storages[i]), "%s", spec->storages[i]);
        if (!l->user ||
            sd_event_add_time_relative(c->event, &l->timer, CLOCK_MONOTONIC, REFRESH_USEC, 0, on_timer, l) < 0)
                return -ENOMEM;
        if (task)
                task_on_bwlimit(task, on_request, l);
        *ret = TAKE(l);
        read_begin(*ret);
        return 0;
}

Limit *limit_free(Limit *l)
{
        if (!l)
                return NULL;
        if (l->task)
                task_on_bwlimit(TAKE(l->task), NULL, NULL);
        l->timer = sd_event_source_disable_unref(l->timer);
        l->is_dropped = true;
        if (l->is_reading)
                return NULL; /* read_done() frees the limit */
        json_object_put(l->options);
        free(l->user);
        free(l);
        return NULL;
}

static void on_ready(void *call)
{
        job_call_done(call, NULL, NULL);
}

static enum job_stop stop_waiting(void *limit, bool is_end)
{
        (void) is_end;
        ((Limit *) limit)->ready = NULL;
        return JOB_STOP_OVER;
}

int job_limit_task(Job *j, Task *task, const LimitSpec *spec, Limit **ret, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "reading the bandwidth limits");
        AUTO(limit_freep) Limit *l = NULL;

        if (!call)
                return err->code;
        if (limit_new(job_get_core(j), task, spec, on_ready, call, &l) < 0)
                job_call_fail(call, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        TRY(job_call_wait(call, stop_waiting, l, NULL, err));
        *ret = TAKE(l);
        return 0;
}

int job_limit(Job *j, const LimitSpec *spec, Limit **ret, struct storaged_error *err)
{
        return job_limit_task(j, job_get_task(j), spec, ret, err);
}

uint64_t limit_get_rate(const Limit *l)
{
        return l->rate;
}

int64_t limit_get_requested(const Limit *l)
{
        return l->requested;
}

void limit_watch(Limit *l, void (*fn)(void *userdata), void *userdata)
{
        l->changed = fn;
        l->changed_userdata = userdata;
}
