/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Assigns worker processes to clients, such as storages (docs/dev/decisions/0001).
 *
 * The storages of a plugin with STORAGED_PLUGIN_POOLED take turns using POOL_SIZE workers. A worker whose call takes
 * long no longer counts towards that number, so another one is started. A storage that hangs thus keeps its process,
 * and nobody queues behind it. Other plugins get a process for each storage. When the limit on workers is reached, an
 * idle worker is ended to make room.
 *
 * Invariants: a client has a worker exactly while it is on a `busy` or `idle` list. Only idle workers are taken away.
 * `served` is called only from the event loop.
 */
#include "host/shared-pool.h"

#include <errno.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "base/str.h"

#define POOL_SIZE 8u
#define STALL_USEC (20 * USEC_PER_MSEC)
#define BACKGROUND_STALL_USEC (250 * USEC_PER_MSEC)
/*
 * How long a call must run before it counts as stalled, so that waiting background work may get an extra worker. This
 * longer limit applies while other calls are still completing.
 */
#define MOVING_STALL_USEC (2 * USEC_PER_SEC)
#define RECHECK_USEC (5 * USEC_PER_MSEC)
#define WAIT_MAX_USEC (5 * USEC_PER_SEC) /* the longest wait in a queue that does not move */

/* The clients of one plugin. */
struct SharedPoolGroup {
        SharedPoolGroup *next;
        SharedPool *shared_pool;
        const char *plugin_path;
        bool is_pooled;
        PoolClientList urgent, background; /* the clients that wait for a worker */
        PoolClientList busy, idle;         /* the clients with a worker; the first idle client loses its worker first */
        unsigned n_idle;
        uint64_t served_usec, returned_usec;
};

struct SharedPool {
        WorkerPool *pool;
        SharedPoolGroup *groups;
        sd_event_source *soon, *recheck;
};

/* Moves the client to `list`. If `list` is NULL, the client only leaves its current list. */
static void move_to(PoolClient *b, PoolClientList *list)
{
        SharedPoolGroup *g = b->group;

        if (b->list)
                TAILQ_REMOVE(b->list, b, link);
        g->n_idle -= b->list == &g->idle;
        g->n_idle += list == &g->idle;
        b->list = list;
        b->since_usec = now_usec();
        if (list == &g->idle && !(b->flags & POOL_CLIENT_URGENT))
                TAILQ_INSERT_HEAD(list, b, link);
        else if (list)
                TAILQ_INSERT_TAIL(list, b, link);
}

static Worker *evict(PoolClient *b)
{
        Worker *w = TAKE(b->worker);

        move_to(b, NULL);
        if (b->evicted)
                b->evicted(b->spec.userdata);
        return w;
}

static bool has_waiters(const SharedPoolGroup *g)
{
        return !TAILQ_EMPTY(&g->urgent) || !TAILQ_EMPTY(&g->background);
}

static bool has_surplus(const SharedPoolGroup *g)
{
        return g->is_pooled && g->n_idle > POOL_SIZE;
}

static bool has_work(const SharedPool *l)
{
        for (const SharedPoolGroup *g = l->groups; g; g = g->next)
                if (has_waiters(g) || has_surplus(g))
                        return true;
        return false;
}

static void schedule(void *userdata)
{
        SharedPool *l = userdata;

        if (has_work(l))
                (void) sd_event_source_set_enabled(l->soon, SD_EVENT_ONESHOT); /* fails only after the loop's end */
}

/*
 * Counts the busy clients whose call has run for less than `usec`. With `suspects`, counts only the calls that are
 * likely to hang (POOL_CLIENT_SUSPECT), and otherwise only the rest.
 */
static unsigned count_busy(const SharedPoolGroup *g, bool suspects, uint64_t usec)
{
        unsigned n = 0;

        for (const PoolClient *b = TAILQ_FIRST(&g->busy); b; b = TAILQ_NEXT(b, link))
                n += !!(b->flags & POOL_CLIENT_SUSPECT) == suspects && worker_get_busy_usec(b->worker) < usec;
        return n;
}

/*
 * Returns whether the calls that are likely to hang (with `suspects`), or else background calls, have used up their
 * share of the workers. The other workers are reserved for requests.
 */
static bool is_share_used(const SharedPoolGroup *g, bool suspects)
{
        unsigned n = count_busy(g, suspects, UINT64_MAX);

        return n >= POOL_SIZE && n >= worker_pool_get_limits(g->shared_pool->pool).max_workers / 4;
}

/*
 * Returns whether the client's plugin has enough workers, not counting those whose calls have stalled. Only for a
 * user's request does a call count as stalled after a short time. Background work waits longer, because on a busy
 * machine all calls are slow, and more processes make that worse.
 */
static bool has_enough_workers(const PoolClient *b)
{
        const SharedPoolGroup *g = b->group;
        uint64_t stall = STALL_USEC;

        if (!(b->flags & POOL_CLIENT_URGENT)) {
                if (is_share_used(g, false))
                        return true;
                stall = now_usec() - g->returned_usec < BACKGROUND_STALL_USEC ? MOVING_STALL_USEC
                                                                              : BACKGROUND_STALL_USEC;
        }
        return g->n_idle + count_busy(g, false, stall) >= POOL_SIZE;
}

static void free_worker_slot(SharedPool *l)
{
        while (!worker_pool_will_have_room(l->pool)) {
                PoolClient *oldest = NULL;

                for (SharedPoolGroup *g = l->groups; g; g = g->next) {
                        PoolClient *b = TAILQ_FIRST(&g->idle);

                        if (b && (!oldest || b->since_usec < oldest->since_usec))
                                oldest = b;
                }
                if (!oldest)
                        return;
                (void) worker_free(evict(oldest));
        }
}

static bool take_over_idle(PoolClient *b)
{
        while (!b->worker && !TAILQ_EMPTY(&b->group->idle)) {
                b->worker = evict(TAILQ_FIRST(&b->group->idle));
                if (worker_reassign(b->worker, &b->spec) < 0)
                        b->worker = worker_free(b->worker);
        }
        return b->worker;
}

static bool is_overdue(const PoolClient *b)
{
        uint64_t now = now_usec();

        return b->list && now - b->since_usec > WAIT_MAX_USEC && now - b->group->served_usec > WAIT_MAX_USEC;
}

static int find_worker(PoolClient *b, struct storaged_error *err)
{
        SharedPool *l = b->group->shared_pool;
        bool shares = b->is_pooled && !(b->flags & POOL_CLIENT_SUSPECT);
        bool is_complete = shares && has_enough_workers(b);
        bool is_background_retry = b->is_pooled && !shares && !(b->flags & POOL_CLIENT_URGENT);

        if (is_background_retry && is_share_used(b->group, true))
                return error_set(
                        err, -EAGAIN,
                        "%s: " MSG(TOO_MANY_UNRESPONSIVE_STORAGES,
                                   "too many unresponsive storages are being retried; this one is retried later"),
                        b->spec.label);
        if (is_complete || !worker_pool_has_room(l->pool)) {
                if (shares && take_over_idle(b))
                        return 0;
                if (!is_complete)
                        free_worker_slot(l);
                if (!is_overdue(b))
                        return POOL_CLIENT_E_WAITING;
        }
        /* Mark a shared worker as essential, because hung storages may be occupying all earlier shared workers. */
        b->spec.is_essential = shares;
        return worker_new(l->pool, &b->spec, &b->worker, err); /* at the limit on workers, the error names the limit */
}

static int try_serve(PoolClient *b, struct storaged_error *err)
{
        int r = find_worker(b, err);

        if (r == 0)
                b->group->served_usec = now_usec();
        if (r != POOL_CLIENT_E_WAITING)
                move_to(b, r == 0 ? &b->group->busy : NULL);
        return r;
}

static void serve_list(PoolClientList *waiting)
{
        while (!TAILQ_EMPTY(waiting)) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                PoolClient *b = TAILQ_FIRST(waiting);
                int r = try_serve(b, &err);

                if (r == POOL_CLIENT_E_WAITING)
                        return;
                b->served(b->spec.userdata, r < 0 ? &err : NULL);
        }
}

static int on_soon(sd_event_source *source, void *userdata)
{
        SharedPool *l = userdata;

        (void) source;
        for (SharedPoolGroup *g = l->groups; g; g = g->next)
                serve_list(&g->urgent);
        for (SharedPoolGroup *g = l->groups; g; g = g->next) {
                serve_list(&g->background);
                while (has_surplus(g))
                        (void) worker_free(evict(TAILQ_FIRST(&g->idle)));
        }
        /* Poll again soon, because no event reports that a call has stalled. */
        (void) sd_event_source_set_time_relative(l->recheck, RECHECK_USEC);
        (void) sd_event_source_set_enabled(l->recheck, has_work(l) ? SD_EVENT_ONESHOT : SD_EVENT_OFF);
        return 0;
}

static int on_recheck(sd_event_source *source, uint64_t usec, void *userdata)
{
        (void) usec;
        return on_soon(source, userdata);
}

static SharedPoolGroup *group_for(SharedPool *l, const PoolClient *b)
{
        SharedPoolGroup *g;

        for (g = l->groups; g; g = g->next)
                if (str_eq(g->plugin_path, b->spec.plugin_path))
                        return g;
        g = malloc(sizeof(*g));
        if (!g)
                return NULL;
        *g = (SharedPoolGroup) {
                .next = l->groups, .shared_pool = l, .plugin_path = b->spec.plugin_path, .is_pooled = b->is_pooled
        };
        TAILQ_INIT(&g->urgent);
        TAILQ_INIT(&g->background);
        TAILQ_INIT(&g->busy);
        TAILQ_INIT(&g->idle);
        l->groups = g;
        return g;
}

int pool_client_acquire(PoolClient *b, SharedPool *l, unsigned flags, struct storaged_error *err)
{
        SharedPoolGroup *g = b->group ? b->group : group_for(l, b);
        PoolClientList *queue;
        int r;

        if (!g)
                return error_set(err, -ENOMEM, "%s: " MSG(OUT_OF_MEMORY, "out of memory"), b->spec.label);
        b->group = g;
        b->flags = flags | (b->list ? b->flags & POOL_CLIENT_URGENT : 0);
        if (b->worker) {
                move_to(b, &g->busy);
                return 0;
        }
        r = has_waiters(g) ? POOL_CLIENT_E_WAITING : try_serve(b, err);
        queue = b->flags & POOL_CLIENT_URGENT ? &g->urgent : &g->background;
        if (r == POOL_CLIENT_E_WAITING && b->list != queue) {
                move_to(b, queue);
                schedule(l);
        }
        return r;
}

void pool_client_release(PoolClient *b)
{
        if (!b->list)
                return;
        if (b->worker)
                b->group->returned_usec = now_usec();
        move_to(b, b->worker ? &b->group->idle : NULL);
        schedule(b->group->shared_pool);
}

void pool_client_drop(PoolClient *b)
{
        b->worker = worker_free(b->worker);
        pool_client_release(b);
}

int shared_pool_new(SharedPool **ret, WorkerPool *pool, sd_event *event)
{
        SharedPool *l = xcalloc(1, sizeof(*l));
        int r;

        l->pool = pool;
        r = sd_event_add_defer(event, &l->soon, on_soon, l);
        if (r >= 0)
                r = sd_event_add_time(event, &l->recheck, CLOCK_MONOTONIC, UINT64_MAX, USEC_PER_MSEC, on_recheck, l);
        if (r < 0) {
                (void) shared_pool_free(l);
                return r;
        }
        worker_pool_watch(pool, schedule, l);
        *ret = l;
        return 0;
}

SharedPool *shared_pool_free(SharedPool *l)
{
        if (!l)
                return NULL;
        worker_pool_watch(l->pool, NULL, NULL);
        while (l->groups) {
                SharedPoolGroup *g = l->groups;

                l->groups = g->next;
                free(g);
        }
        (void) sd_event_source_disable_unref(l->soon);
        (void) sd_event_source_disable_unref(l->recheck);
        free(l);
        return NULL;
}
