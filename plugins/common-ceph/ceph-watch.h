/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A timeout for calls of Ceph's libraries that have none. While a watch is set, a separate thread waits for the
 * timeout. Then it finds out what is wrong with the cluster, answers the daemon in place of the hanging call, and exits
 * the worker, so that the call can't continue after its answer.
 */
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include <storaged/cleanup.h>
#include <storaged/plugin.h>

#define CEPH_SLOW_MS 300 /* after this time `slow` is called */

/* Called once by the watch's thread if a call is slow; must return at once. */
typedef void (*ceph_watch_slow_fn)(void *userdata);
/* Finds out why there is no answer: "mon unreachable: …". Takes at most two seconds. */
typedef void (*ceph_watch_reason_fn)(void *userdata, char *ret, size_t size);

typedef struct CephWatch {
        const struct storaged_host *host;
        const char *storage; /* borrowed, for error messages */
        ceph_watch_reason_fn reason;
        void *userdata;
        ceph_watch_slow_fn slow; /* or NULL; set it before the first watch */
        void *slow_userdata;
        pthread_t thread;
        pthread_mutex_t lock; /* held while giving up: a call that returns meanwhile waits until the process exits */
        pthread_cond_t changed;
        bool has_thread, is_ending, is_slow; /* is_slow: `slow` was called */
        uint64_t due_ms;                     /* 0: no watch is set */
        unsigned limit_ms;
        char what[192];
} CephWatch;

int ceph_watch_init(CephWatch *w, const struct storaged_host *host, const char *storage, ceph_watch_reason_fn reason,
                    void *userdata);
void ceph_watch_deinit(CephWatch *w);

/*
 * Sets the watch until the end of the scope: `CEPH_WATCH(w, 4500, "open image %s", name);` The text is for the error
 * message. If a watch is already set, it restarts with the new text, and ends with the inner scope.
 */
CephWatch *ceph_watch_set(CephWatch *w, unsigned limit_ms, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* Restarts the timeout. For progress callbacks. */
void ceph_watch_again(CephWatch *w);
/* The same, with at least this limit until the next watch is set. */
void ceph_watch_extend(CephWatch *w, unsigned limit_ms);
/* Stops the timeout while we wait for something other than Ceph; it restarts afterwards. */
void ceph_watch_pause(CephWatch *w);
void ceph_watch_resume(CephWatch *w);
void ceph_watch_end(CephWatch *w);
DEFINE_CLEANUP(CephWatch *, ceph_watch_end)

#define CEPH_WATCH(w, ...) \
        AUTO(ceph_watch_endp) __attribute__((unused)) CephWatch *watch_of_scope = ceph_watch_set(w, __VA_ARGS__)

uint64_t ceph_now_ms(void);
