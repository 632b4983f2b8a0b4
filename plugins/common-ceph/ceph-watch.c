/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Why a thread that exits the process? Some calls of librados and librbd wait forever, whatever timeouts are set
 * (docs/dev/decisions/0016). The main thread can't be interrupted in such a call. If we only sent the answer and let
 * the call continue, it could still change the volume after another call has got the lock. So host->give_up() sends the
 * answer and exits the process in one step. The daemon starts a new worker for the next call.
 *
 * Invariant: give_up() runs with the lock held, and every return from a call passes ceph_watch_end(), which takes the
 * lock. So either the call ends in time, or only the watch answers the daemon.
 */
#include "common-ceph/ceph-watch.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <time.h>

#include "base/message.h"

uint64_t ceph_now_ms(void)
{
        struct timespec t;

        (void) clock_gettime(CLOCK_MONOTONIC, &t);
        return (uint64_t) t.tv_sec * 1000 + (uint64_t) t.tv_nsec / 1000000;
}

static void watch_give_up(CephWatch *w)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        char reason[512] = "";

        w->reason(w->userdata, reason, sizeof(reason));
        (void) error_set(&err, -ETIMEDOUT, "storage '%s': could not %s within %.1f s: %s", w->storage, w->what,
                         w->limit_ms / 1000.0,
                         reason[0] ? reason : MSG(NO_ANSWER_CEPH_CLUSTER, "no answer from the Ceph cluster"));
        w->host->give_up(w->host->handle, &err);
}

/* The time of the next step: to call `slow`, or to give up. */
static uint64_t next_ms(const CephWatch *w)
{
        return w->slow && !w->is_slow && w->limit_ms > CEPH_SLOW_MS ? w->due_ms - w->limit_ms + CEPH_SLOW_MS
                                                                    : w->due_ms;
}

static void *watch_main(void *userdata)
{
        CephWatch *w = userdata;

        (void) pthread_mutex_lock(&w->lock);
        while (!w->is_ending) {
                uint64_t next = next_ms(w);
                struct timespec until = { (time_t) (next / 1000), (long) (next % 1000) * 1000000 };

                if (w->due_ms == 0) {
                        (void) pthread_cond_wait(&w->changed, &w->lock);
                } else if (ceph_now_ms() < next) {
                        (void) pthread_cond_timedwait(&w->changed, &w->lock, &until);
                } else if (next < w->due_ms) {
                        w->is_slow = true;
                        w->slow(w->slow_userdata);
                } else {
                        watch_give_up(w);
                }
        }
        (void) pthread_mutex_unlock(&w->lock);
        return NULL;
}

int ceph_watch_init(CephWatch *w, const struct storaged_host *host, const char *storage, ceph_watch_reason_fn reason,
                    void *userdata)
{
        pthread_condattr_t attributes;

        *w = (CephWatch) { .host = host, .storage = storage, .reason = reason, .userdata = userdata };
        (void) pthread_condattr_init(&attributes);
        (void) pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
        (void) pthread_mutex_init(&w->lock, NULL);
        (void) pthread_cond_init(&w->changed, &attributes);
        (void) pthread_condattr_destroy(&attributes);
        return 0;
}

void ceph_watch_deinit(CephWatch *w)
{
        if (w->has_thread) {
                (void) pthread_mutex_lock(&w->lock);
                w->is_ending = true;
                (void) pthread_cond_signal(&w->changed);
                (void) pthread_mutex_unlock(&w->lock);
                (void) pthread_join(w->thread, NULL);
        }
        (void) pthread_cond_destroy(&w->changed);
        (void) pthread_mutex_destroy(&w->lock);
}

/* The first watch starts the thread. If that fails, only the daemon's own deadline applies. */
CephWatch *ceph_watch_set(CephWatch *w, unsigned limit_ms, const char *fmt, ...)
{
        va_list ap;

        assert(limit_ms > 0);
        (void) pthread_mutex_lock(&w->lock);
        va_start(ap, fmt);
        (void) vsnprintf(w->what, sizeof(w->what), fmt, ap);
        va_end(ap);
        w->limit_ms = limit_ms;
        w->due_ms = ceph_now_ms() + limit_ms;
        w->is_slow = false;
        if (!w->has_thread)
                w->has_thread = pthread_create(&w->thread, NULL, watch_main, w) == 0;
        (void) pthread_cond_signal(&w->changed);
        (void) pthread_mutex_unlock(&w->lock);
        return w;
}

void ceph_watch_again(CephWatch *w)
{
        (void) pthread_mutex_lock(&w->lock);
        if (w->due_ms > 0) /* the thread wakes up at the old time, then waits for the new one */
                w->due_ms = ceph_now_ms() + w->limit_ms;
        if (w->due_ms > 0 && w->is_slow) { /* wake it: the old time may be too late to call `slow` */
                w->is_slow = false;
                (void) pthread_cond_signal(&w->changed);
        }
        (void) pthread_mutex_unlock(&w->lock);
}

void ceph_watch_extend(CephWatch *w, unsigned limit_ms)
{
        (void) pthread_mutex_lock(&w->lock);
        if (w->limit_ms < limit_ms)
                w->limit_ms = limit_ms;
        (void) pthread_mutex_unlock(&w->lock);
        ceph_watch_again(w);
}

void ceph_watch_pause(CephWatch *w)
{
        ceph_watch_end(w);
}

void ceph_watch_resume(CephWatch *w)
{
        (void) pthread_mutex_lock(&w->lock);
        w->due_ms = ceph_now_ms() + w->limit_ms;
        w->is_slow = false;
        (void) pthread_cond_signal(&w->changed);
        (void) pthread_mutex_unlock(&w->lock);
}

void ceph_watch_end(CephWatch *w)
{
        (void) pthread_mutex_lock(&w->lock);
        w->due_ms = 0;
        (void) pthread_mutex_unlock(&w->lock);
}
