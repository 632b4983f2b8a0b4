/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The queue for one lock. Internal to lock*.c. */
#include <sys/queue.h>

#include "base/offload.h"
#include "cluster/lock-dir.h"
#include "cluster/lock.h"

typedef struct LockQueue LockQueue;
TAILQ_HEAD(LockList, ClusterLock);

struct ClusterLock {
        TAILQ_ENTRY(ClusterLock) entry;
        ClusterLocks *locks;
        LockQueue *queue; /* NULL: failed, and not yet reported */
        char *reason;
        uint64_t asked_usec, held_usec;
        sd_event_source *deadline;
        struct storaged_error error;
        cluster_lock_fn fn;
        void *userdata;
        ClusterLock *first, *second; /* cluster_lock_couple() */
};

/* The running operation on the directory; `dir` belongs to it until it ends. */
enum lock_work {
        LOCK_WORK_NONE,
        LOCK_WORK_TAKE,
        LOCK_WORK_RENEW,
        LOCK_WORK_DROP,
};

struct LockQueue {
        TAILQ_ENTRY(LockQueue) entry;
        ClusterLocks *locks;
        char *name;
        bool is_local;
        char *file;  /* of a local storage beside Proxmox VE: the holder also has a flock() on it */
        int file_fd; /* while it does */
        LockDir dir;
        enum lock_work work;
        OffloadJob job;
        int result;          /* of the operation */
        uint64_t begun_usec; /* when it started; CLOCK_BOOTTIME, which also runs while the machine sleeps */
        bool has_dir;        /* taken and not yet released */
        bool is_lost;        /* but somebody else removed it or took it over */
        FileId id;           /* of the directory, and so of the lock */
        uint64_t alive_usec; /* last renewal that reached the directory; CLOCK_BOOTTIME */
        ClusterLock *holder;
        struct LockList waiting;
        sd_event_source *step;  /* timer: the next attempt for the first waiter */
        sd_event_source *renew; /* timer while the directory is held */
        uint64_t pause_usec;    /* until the next attempt */
        unsigned n_handed_over;
        bool is_yielding; /* releases the directory so that other nodes get their turn */
};

struct ClusterLocks {
        char *cluster_dir, *state_dir, *node;
        char *pve_dir; /* where Proxmox VE locks local storages; or NULL */
        sd_event *event;
        Offload *offload;
        bool may_block;      /* the directory is on FUSE, where system calls may hang */
        OffloadJob recovery; /* removes the locks that this node has left behind */
        sd_event_source *recovery_timer;
        bool is_recovering;
        StrList in_use, held;     /* the names of all queues, and of those with a directory, when it began */
        FailedTakes failed_takes; /* since the last recovery */
        int n_recovered;
        unsigned life_sec;
        const Membership *membership; /* NULL: only the file system knows about quorum */
        TAILQ_HEAD(, LockQueue) queues;
        struct LockList failed;
        sd_event_source *tell_failed;
        bool is_stopping;
        bool (*is_breakable)(void *userdata, const char *name);
        void *breakable_userdata;
        void (*on_change)(void *userdata);
        void *userdata;
};

static inline void locks_changed(const ClusterLocks *l)
{
        if (l->on_change)
                l->on_change(l->userdata);
}

/* A lock may have been left in the cluster file system: removes it as soon as that can be written. */
void locks_recover_soon(ClusterLocks *l);

ClusterLock *lock_free(ClusterLock *lock);
DEFINE_CLEANUP(ClusterLock *, lock_free)
/* Reports lock->error to the waiter, in the next turn of the event loop. */
void lock_fail(ClusterLock *lock);
/* Handler of ClusterLocks.tell_failed. */
int lock_on_tell_failed(sd_event_source *source, void *userdata);
/* Handler of ClusterLock.deadline. */
int lock_on_deadline(sd_event_source *source, uint64_t usec, void *userdata);

int lock_queue_new(ClusterLocks *l, const char *name, bool is_local, LockQueue **ret);
LockQueue *lock_queue_find(const ClusterLocks *l, const char *name, bool is_local);
/* False, with the reason in `err`, if the lock needs quorum and there is none. */
bool lock_queue_is_quorate(const LockQueue *q, struct storaged_error *err);
/* Releases the lock of the holder; the next waiter is called from the event loop. May free `q`. */
void lock_queue_release(LockQueue *q);
/* Releases the directory and frees the queue if nobody holds the lock or waits for it. */
void lock_queue_tidy(LockQueue *q);
/* Frees the queue and removes its directory. No operation may be running. */
void lock_queue_remove(LockQueue *q);
/* 0 if the directory is still the one that was taken, and not expired. -ESTALE, -EROFS with `err`. */
int lock_queue_check(const LockQueue *q, struct storaged_error *err);
/* The same without accessing the file system. */
int lock_queue_check_known(const LockQueue *q, struct storaged_error *err);
/* When the lock expires; CLOCK_BOOTTIME. */
uint64_t lock_queue_get_end_usec(const LockQueue *q);
/* Returns -ESTALE. */
int lock_error_lost(const char *name, bool is_alive, struct storaged_error *err);
/* Releases the directory in the background when the daemon stops: `done` is not called any more. */
void lock_queue_drop_at_end(LockQueue *q);
