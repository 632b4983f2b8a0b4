/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The queue for one lock. Only the first waiter tries to make the directory (lock-dir.c), at once and then on a timer.
 * A cluster file system in user space may block while it has no quorum, so there a thread makes, renews and removes the
 * directory (base/offload.c); elsewhere this happens on the event loop. A release passes the directory on to the next
 * waiter without removing it, but only a few times in a row, so that other nodes get their turn.
 *
 * Callbacks are called from the event loop, one a turn, as the last action of that turn: they may release the lock,
 * request another one or free their owner. For the same reason, waiters that fail are first moved to a list of their
 * own.
 *
 * Invariant: a queue exists as long as somebody waits in it or holds the lock.
 */
#include "cluster/lock-queue.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/guard.h"
#include "base/log.h"
#include "base/message.h"
#include "base/str.h"
#include "cluster/membership.h"

#define RETRY_FIRST_USEC (50 * USEC_PER_MSEC)
#define RETRY_MAX_USEC (500 * USEC_PER_MSEC)
#define RENEWALS_PER_LIFE 4u
#define NEW_USEC USEC_PER_SEC
#define HAND_OVERS_MAX 16
#define PAUSE_USEC (20 * USEC_PER_MSEC) /* then other nodes get their turn */

ClusterLock *lock_free(ClusterLock *lock)
{
        if (!lock)
                return NULL;
        if (lock->first)
                lock->first->second = NULL;
        if (lock->second)
                lock->second->first = NULL;
        (void) sd_event_source_disable_unref(lock->deadline);
        free(lock->reason);
        free(lock);
        return NULL;
}

static LockQueue *queue_free(LockQueue *q)
{
        if (!q)
                return NULL;
        (void) sd_event_source_disable_unref(q->step);
        (void) sd_event_source_disable_unref(q->renew);
        (void) lock_dir_drop(&q->dir);
        lock_dir_deinit(&q->dir);
        closep(&q->file_fd);
        free(q->file);
        free(q->name);
        free(q);
        return NULL;
}
DEFINE_CLEANUP(LockQueue *, queue_free)

void lock_queue_remove(LockQueue *q)
{
        locks_changed(q->locks);
        TAILQ_REMOVE(&q->locks->queues, q, entry);
        (void) queue_free(q);
}

int lock_on_tell_failed(sd_event_source *source, void *userdata)
{
        ClusterLocks *l = userdata;
        ClusterLock *lock = TAILQ_FIRST(&l->failed);
        struct storaged_error error;
        cluster_lock_fn fn;
        void *fn_userdata;

        if (!lock)
                return sd_event_source_set_enabled(source, SD_EVENT_OFF);
        TAILQ_REMOVE(&l->failed, lock, entry);
        error = lock->error;
        fn = lock->fn;
        fn_userdata = lock->userdata;
        (void) lock_free(lock);
        fn(fn_userdata, NULL, &error);
        return 0;
}

void lock_fail(ClusterLock *lock)
{
        ClusterLocks *l = lock->locks;

        TAILQ_REMOVE(&lock->queue->waiting, lock, entry);
        lock->queue = NULL;
        TAILQ_INSERT_TAIL(&l->failed, lock, entry);
        locks_changed(l);
        (void) sd_event_source_set_enabled(l->tell_failed, SD_EVENT_ON);
}

static void queue_try_after(LockQueue *q, uint64_t usec)
{
        (void) sd_event_source_set_time(q->step, usec > 0 ? now_usec() + usec : 0);
        (void) sd_event_source_set_enabled(q->step, SD_EVENT_ONESHOT);
}

bool lock_queue_is_quorate(const LockQueue *q, struct storaged_error *err)
{
        const Membership *m = q->locks->membership;

        return q->is_local || !m || membership_check_quorum(m, err) >= 0;
}

/* The directory can't be made: all waiters fail, because waiting would not help. */
static void queue_fail_all(LockQueue *q, int error)
{
        while (!TAILQ_EMPTY(&q->waiting)) {
                ClusterLock *lock = TAILQ_FIRST(&q->waiting);

                if (q->file)
                        (void) error_set(&lock->error, error, MSG(CANNOT_TAKE_LOCK, "can't take lock '%s' in %s: %s"),
                                         q->name, q->file, strerror(-error));
                else if (error == -EROFS && !lock_queue_is_quorate(q, &lock->error))
                        ; /* it has set the error */
                else if (error == -EROFS)
                        (void) error_set(
                                &lock->error, -EROFS,
                                MSG(NO_QUORUM_CANNOT_TAKE_CLUSTER_LOCK,
                                    "no quorum: can't take cluster lock '%s', %s is read-only; nothing was changed"),
                                q->name, q->dir.parent);
                else
                        (void) error_set(&lock->error, error,
                                         MSG(CANNOT_TAKE_CLUSTER_LOCK, "can't take cluster lock '%s' in %s: %s"),
                                         q->name, q->dir.parent, fs_strerror(error));
                lock_fail(lock);
        }
        lock_queue_tidy(q);
}

/* --- the directory */

static void work_run(OffloadJob *job)
{
        LockQueue *q = job->userdata;

        if (q->work == LOCK_WORK_TAKE)
                q->result = lock_dir_take(&q->dir);
        else if (q->work == LOCK_WORK_RENEW)
                q->result = lock_dir_renew(&q->dir);
        else
                q->result = lock_dir_drop(&q->dir);
}

/* Two locks are needed to deal with a lost node. Their holders check them with each step, and stop without quorum. */
static bool may_break(const LockQueue *q)
{
        const ClusterLocks *l = q->locks;

        if (!l->membership || !membership_is_majority(l->membership))
                return false;
        return str_eq(q->name, "storaged-ha") || str_eq(q->name, "storaged-fence") ||
               (l->is_breakable && l->is_breakable(l->breakable_userdata, q->name));
}

static void queue_begin(LockQueue *q, enum lock_work work)
{
        ClusterLocks *l = q->locks;

        q->work = work;
        q->dir.may_break = may_break(q);
        q->begun_usec = clock_usec(CLOCK_BOOTTIME);
        if (!l->may_block && guard_covers(q->dir.path)) /* the node has joined a cluster: this notes its boot */
                locks_recover_soon(l);
        l->may_block = l->may_block || guard_covers(q->dir.path) || lock_dir_is_fuse(&q->dir);
        if (l->may_block && offload_submit(l->offload, &q->job) >= 0)
                return;
        work_run(&q->job);
        q->job.done(&q->job);
}

static void renew_after(LockQueue *q, uint64_t usec)
{
        (void) sd_event_source_set_time(q->renew, now_usec() + usec);
        (void) sd_event_source_set_enabled(q->renew, SD_EVENT_ONESHOT);
}

static uint64_t renew_usec(const LockQueue *q)
{
        return LOCK_HELD_USEC(q->locks->life_sec) / RENEWALS_PER_LIFE;
}

uint64_t lock_queue_get_end_usec(const LockQueue *q)
{
        return q->alive_usec + LOCK_HELD_USEC(q->locks->life_sec);
}

/* After the lock has expired, others may have taken it. So it is neither renewed nor removed any more. */
static bool is_alive(const LockQueue *q)
{
        return clock_usec(CLOCK_BOOTTIME) < lock_queue_get_end_usec(q);
}

static int on_renew(sd_event_source *source, uint64_t usec, void *userdata)
{
        LockQueue *q = userdata;

        (void) source;
        (void) usec;
        if (q->work != LOCK_WORK_NONE || !q->has_dir || q->is_lost)
                return 0;
        if (!is_alive(q)) {
                q->is_lost = true;
                log_warning("lost cluster lock '%s': this daemon did not renew it for %u s", q->name,
                            q->locks->life_sec);
                return 0;
        }
        queue_begin(q, LOCK_WORK_RENEW);
        return 0;
}

static void on_renewed(LockQueue *q, int r)
{
        if (r >= 0)
                q->alive_usec = q->begun_usec;
        else if (r == -ESTALE)
                log_warning("lost cluster lock '%s': somebody removed %s or took it over", q->name, q->dir.path);
        else
                log_full(LOG_WARNING, r, NULL, "can't renew cluster lock '%s'", q->name);
        q->is_lost = r == -ESTALE;
        if (!q->is_lost)
                renew_after(q, renew_usec(q));
}

static void queue_try_later(LockQueue *q)
{
        queue_try_after(q, q->pause_usec);
        q->pause_usec = q->pause_usec * 3 / 2 > RETRY_MAX_USEC ? RETRY_MAX_USEC : q->pause_usec * 3 / 2;
}

/* Only the first failure is kept. It has made the cluster directory read-only, so later attempts don't reach others. */
static void note_failed_take(const LockQueue *q)
{
        const uint64_t now = clock_usec(CLOCK_REALTIME), duration = clock_usec(CLOCK_BOOTTIME) - q->begun_usec;
        FailedTake take = { .begun = (time_t) ((now - duration) / USEC_PER_SEC),
                            .ended = (time_t) (now / USEC_PER_SEC) };

        VEC_EACH (earlier, &q->locks->failed_takes)
                if (str_eq(earlier->name, q->name))
                        return;
        (void) snprintf(take.name, sizeof(take.name), "%s", q->name);
        VEC_APPEND(&q->locks->failed_takes, take);
}

/* Returns an error that all waiters must get. */
static int on_taken(LockQueue *q, int r)
{
        if (r == LOCK_DIR_E_BUSY) {
                queue_try_later(q);
                return 0;
        }
        if (r < 0 && guard_covers(q->dir.path))
                note_failed_take(q);
        if (r < 0)
                return r;
        q->has_dir = true;
        q->is_lost = false;
        q->id = q->dir.id;
        q->alive_usec = q->begun_usec;
        q->n_handed_over = 0;
        q->pause_usec = RETRY_FIRST_USEC;
        renew_after(q, renew_usec(q));
        queue_try_after(q, 0);
        return fault_point("lock.acquired");
}

static void on_dropped(LockQueue *q)
{
        q->has_dir = q->is_lost = false;
        q->n_handed_over = 0;
        (void) sd_event_source_set_enabled(q->renew, SD_EVENT_OFF);
        queue_try_after(q, !q->is_yielding ? 0 : q->dir.is_shared ? PAUSE_USEC : USEC_PER_MSEC);
        q->is_yielding = false;
}

/* Handles the result of an operation, and whoever came, left or failed meanwhile. */
static void work_done(OffloadJob *job)
{
        LockQueue *q = job->userdata;
        enum lock_work work = q->work;
        int r = 0;

        q->work = LOCK_WORK_NONE;
        if (work == LOCK_WORK_DROP ? !q->dir.is_removed : q->result < 0)
                locks_recover_soon(q->locks);
        if (work == LOCK_WORK_TAKE)
                r = on_taken(q, q->result);
        else if (work == LOCK_WORK_RENEW)
                on_renewed(q, q->result);
        else
                on_dropped(q);
        if (r < 0)
                queue_fail_all(q, r);
        else if (!q->holder && TAILQ_EMPTY(&q->waiting))
                lock_queue_tidy(q);
        else if (!q->holder && work == LOCK_WORK_RENEW)
                queue_try_after(q, 0);
}

static void queue_give_back(LockQueue *q)
{
        bool keeps = fault_point("lock.before-release") < 0; /* as if it could not be removed */

        if (keeps || q->is_lost || !is_alive(q))
                lock_dir_forget(&q->dir);
        queue_begin(q, LOCK_WORK_DROP);
}

void lock_queue_tidy(LockQueue *q)
{
        if (q->holder || !TAILQ_EMPTY(&q->waiting) || q->work != LOCK_WORK_NONE)
                return;
        if (q->has_dir)
                queue_give_back(q);
        else
                lock_queue_remove(q);
}

void lock_queue_drop_at_end(LockQueue *q)
{
        if (q->work == LOCK_WORK_NONE && q->has_dir && q->locks->may_block)
                queue_give_back(q);
}

/* 1: the directory is still the one that we made; 0: it is not; -ETIMEDOUT: no answer yet. Waits only for a moment. */
static int queue_look(const LockQueue *q)
{
        FileId now;
        int r;

        if (!q->has_dir || q->is_lost || !is_alive(q))
                return 0;
        r = fileid_glance(q->dir.path, &now);
        return r == -ETIMEDOUT ? r : r >= 0 && fileid_equal(&now, &q->id);
}

int lock_queue_check(const LockQueue *q, struct storaged_error *err)
{
        int r = lock_queue_check_known(q, err);

        /*
         * If the file system does not answer now, that is fine: the process that makes the change checks the lock
         * again.
         */
        return r < 0 || q->is_local || queue_look(q) != 0 ? r : lock_error_lost(q->name, is_alive(q), err);
}

int lock_queue_check_known(const LockQueue *q, struct storaged_error *err)
{
        if (!lock_queue_is_quorate(q, err))
                return -EROFS;
        if (q->is_local || (q->has_dir && !q->is_lost && is_alive(q)))
                return 0;
        return lock_error_lost(q->name, is_alive(q), err);
}

int lock_error_lost(const char *name, bool is_alive, struct storaged_error *err)
{
        return error_set(err, -ESTALE,
                         MSG(CLUSTER_LOCK_LOST_STEP, "cluster lock '%s' was lost (%s), so this step changed nothing: "
                                                     "check what was done before it, and try again"),
                         name,
                         is_alive ? MSG(SOMEBODY_REMOVED_TOOK_OVER, "somebody removed it or took it over")
                                  : MSG(NODE_NOT_RENEW_TIME, "this node did not renew it in time"));
}

/* --- the line */

/* Takes Proxmox VE's lock of a local storage. It is on a tmpfs, so nothing here blocks. -EAGAIN: it is held. */
static int queue_lock_file(LockQueue *q)
{
        AUTO(closep) int fd = -EBADF;
        int r;

        if (!q->file)
                return 0;
        r = fs_mkdir_p(q->locks->pve_dir, 0755);
        if (r < 0)
                return r;
        fd = open(q->file, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0644);
        if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
                return -errno;
        q->file_fd = TAKE_FD(fd);
        q->pause_usec = RETRY_FIRST_USEC;
        return 0;
}

/* Unlocks it explicitly, as a child that was just forked has a copy of the descriptor. */
static void queue_unlock_file(LockQueue *q)
{
        if (q->file_fd >= 0)
                (void) flock(q->file_fd, LOCK_UN);
        closep(&q->file_fd);
        q->file_fd = -EBADF;
}

/* A cluster file system has confirmed it a moment ago. Each change under it checks it again. */
static bool is_new(const LockQueue *q)
{
        return q->has_dir && q->dir.is_shared && !q->is_lost && q->n_handed_over == 0 &&
               clock_usec(CLOCK_BOOTTIME) < q->alive_usec + NEW_USEC;
}

static int on_step(sd_event_source *source, uint64_t usec, void *userdata)
{
        LockQueue *q = userdata;
        ClusterLock *lock = TAILQ_FIRST(&q->waiting);
        int r;

        (void) source;
        (void) usec;
        if (q->holder || !lock || q->work != LOCK_WORK_NONE)
                return 0;
        if (!lock_queue_is_quorate(q, NULL)) {
                queue_fail_all(q, -EROFS);
                return 0;
        }
        r = q->is_local || is_new(q) ? 1 : queue_look(q);
        if (r < 0) {
                queue_try_after(q, RETRY_FIRST_USEC);
                return 0;
        }
        if (r == 0) {
                if (q->has_dir) { /* somebody took it over, or the file system was mounted again */
                        lock_dir_forget(&q->dir);
                        locks_recover_soon(q->locks);
                }
                q->has_dir = false;
                queue_begin(q, LOCK_WORK_TAKE);
                return 0;
        }
        r = queue_lock_file(q);
        if (r == -EAGAIN)
                queue_try_later(q);
        else if (r < 0)
                queue_fail_all(q, r);
        if (r < 0)
                return 0;
        TAILQ_REMOVE(&q->waiting, lock, entry);
        q->holder = lock;
        lock->deadline = sd_event_source_disable_unref(lock->deadline);
        lock->held_usec = now_usec();
        locks_changed(q->locks);
        lock->fn(lock->userdata, lock, NULL);
        return 0;
}

static void error_set_timeout(const LockQueue *q, ClusterLock *lock)
{
        unsigned long long waited = (now_usec() - lock->asked_usec) / USEC_PER_SEC;
        bool is_hanging = q->work != LOCK_WORK_NONE &&
                          (clock_usec(CLOCK_BOOTTIME) - q->begun_usec) * 2 > now_usec() - lock->asked_usec;
        int64_t age = q->is_local || q->work != LOCK_WORK_NONE ? -1 : lock_dir_get_age(&q->dir);

        if (q->holder)
                (void) error_set(
                        &lock->error, -ETIMEDOUT,
                        MSG(LOCK_NOT_FREE_NODE,
                            "lock '%s' was not free within %llu s: held on this node for %llu s%s%s; try again later"),
                        q->name, waited, (unsigned long long) (now_usec() - q->holder->held_usec) / USEC_PER_SEC,
                        q->holder->reason ? " for: " : "", q->holder->reason ? q->holder->reason : "");
        else if (q->file)
                (void) error_set(&lock->error, -ETIMEDOUT,
                                 MSG(LOCK_NOT_FREE_PVE,
                                     "lock '%s' was not free within %llu s: held by Proxmox VE (%s); try again later"),
                                 q->name, waited, q->file);
        else if (is_hanging)
                (void) error_set(&lock->error, -ETIMEDOUT,
                                 MSG(LOCK_NOT_TAKEN, "lock '%s' was not taken within %llu s: the cluster file system "
                                                     "does not answer (%s); try again when it does"),
                                 q->name, waited, q->dir.parent);
        else if (age >= 0)
                (void) error_set(&lock->error, -ETIMEDOUT,
                                 MSG(LOCK_NOT_FREE_PROGRAM,
                                     "lock '%s' was not free within %llu s: held by another node or program (%s, last "
                                     "renewed %lld s ago); try again, the lock of a dead holder expires after %d s"),
                                 q->name, waited, q->dir.path, (long long) age, (int) q->locks->life_sec);
        else
                (void) error_set(&lock->error, -ETIMEDOUT,
                                 MSG(LOCK_NOT_FREE, "lock '%s' was not free within %llu s; try again"), q->name,
                                 waited);
}

int lock_on_deadline(sd_event_source *source, uint64_t usec, void *userdata)
{
        ClusterLock *lock = userdata;
        LockQueue *q = lock->queue;

        (void) source;
        (void) usec;
        if (!q || q->holder == lock)
                return 0;
        error_set_timeout(q, lock);
        lock_fail(lock);
        lock_queue_tidy(q);
        return 0;
}

int lock_queue_new(ClusterLocks *l, const char *name, bool is_local, LockQueue **ret)
{
        AUTO(queue_freep) LockQueue *q = calloc(1, sizeof(*q));
        int r;

        if (!q)
                return -ENOMEM;
        q->locks = l;
        q->is_local = is_local;
        q->file_fd = -EBADF;
        q->pause_usec = RETRY_FIRST_USEC;
        TAILQ_INIT(&q->waiting);
        q->job = (OffloadJob) { .run = work_run, .done = work_done, .userdata = q };
        q->dir = LOCK_DIR_INIT;
        r = lock_dir_init(&q->dir, l->cluster_dir, l->state_dir, name);
        if (r < 0)
                return r;
        q->dir.life_sec = l->life_sec;
        q->name = strdup(name);
        if (!q->name)
                return -ENOMEM;
        if (is_local && l->pve_dir && str_skip(name, "storage-") &&
            str_printf(&q->file, "%s/pve-%s", l->pve_dir, name) < 0)
                return -ENOMEM;
        r = sd_event_add_time(l->event, &q->step, CLOCK_MONOTONIC, 0, USEC_PER_MSEC, on_step, q);
        if (r >= 0)
                r = sd_event_add_time(l->event, &q->renew, CLOCK_MONOTONIC, UINT64_MAX, USEC_PER_SEC, on_renew, q);
        if (r >= 0)
                r = sd_event_source_set_enabled(q->renew, SD_EVENT_OFF);
        if (r < 0)
                return r;
        TAILQ_INSERT_TAIL(&l->queues, q, entry);
        *ret = TAKE(q);
        return 0;
}

LockQueue *lock_queue_find(const ClusterLocks *l, const char *name, bool is_local)
{
        LockQueue *q;

        TAILQ_FOREACH (q, &l->queues, entry)
                if (q->is_local == is_local && strcmp(q->name, name) == 0)
                        break;
        return q;
}

void lock_queue_release(LockQueue *q)
{
        q->holder = NULL;
        queue_unlock_file(q);
        if (TAILQ_EMPTY(&q->waiting)) {
                lock_queue_tidy(q);
        } else if (q->file) { /* a process that waits in flock() needs a moment to wake up */
                queue_try_after(q, ++q->n_handed_over % HAND_OVERS_MAX == 0 ? PAUSE_USEC : 0);
        } else if (q->is_local || q->work != LOCK_WORK_NONE ||
                   (q->n_handed_over < HAND_OVERS_MAX && queue_look(q) > 0)) {
                q->n_handed_over++;
                queue_try_after(q, 0);
        } else {
                q->is_yielding = true;
                queue_give_back(q);
        }
}
