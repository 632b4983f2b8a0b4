/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* An operation on a volume while it runs. For this room only; others include core/volume/volume.h. */
#include "core/storage/call-lock.h"
#include "core/storage/limit.h"
#include "core/storage/storage.h"
#include "core/volume/volume.h"

enum volume_op_flag {
        OP_VOLUME = 1 << 0,        /* on one volume, with a valid name */
        OP_CONTROL = 1 << 1,       /* needs an activated storage, unless the type has a control plane */
        OP_DATA = 1 << 2,          /* needs an activated storage */
        OP_PURE = 1 << 3,          /* needs no access to the storage, which may be disabled or not on this node */
        OP_LOCKED = 1 << 4,        /* changes metadata: runs under the storage's lock */
        OP_LONG = 1 << 5,          /* runs in a worker of its own, not in the storage's */
        OP_WRITES = 1 << 6,        /* refused while a task reads the volume */
        OP_READS = 1 << 7,         /* keeps others from changing the volume */
        OP_LEASED = 1 << 8,        /* done by activation.c: first the lease, then the plugin */
        OP_ENDS_VOLUME = 1 << 9,   /* afterwards there is no volume of that name; its lease is removed */
        OP_GIVES_VOLUME = 1 << 10, /* the result {"volume"} becomes a volume id */
        OP_USAGE = 1 << 11,        /* changes how much of the storage is used */
        OP_LOST = 1 << 12,         /* works on a lost storage: needs activation only if the type has a control plane */
        OP_LIMITED = 1 << 13,      /* obeys the bandwidth limit for migrations; with OP_MERGES, that for moves */
        OP_LIVE = 1 << 20,         /* with OP_WRITES: meant for a running guest, so this node must hold the lease */
        OP_MERGES = 1 << 21,       /* with OP_LOCKED: its worker may return the lock for a while (volume-merge.c) */
};

typedef struct VolumeOp {
        const char *name;   /* as the worker knows it */
        const char *task;   /* type of its task; NULL: it has none */
        int schema_op;      /* what the plugin must support; -1: nothing */
        uint32_t timeout_s; /* how long the worker may be silent; 0: forever */
        unsigned flags;     /* enum volume_op_flag */
} VolumeOp;

extern const VolumeOp volume_ops[VOLUME_OP_MAX];

static inline bool volume_op_has(const VolumeOp *op, unsigned flag)
{
        return op->flags & flag;
}

typedef struct Activation Activation;
typedef struct ClusterLock ClusterLock;
typedef struct LeaseCheck LeaseCheck;
typedef struct Task Task;

typedef struct Merge {
        bool is_leased;                /* this node alone held the lease when the job began */
        uint64_t generation;           /* of that lease */
        bool is_borrowed;              /* the job has taken the lease for itself */
        struct storaged_error failure; /* of its worker, while the lease is returned */
        bool is_unlocked;
        LeaseCheck *check;
} Merge;

struct VolumeJob {
        Core *core;
        const VolumeOp *op;
        char *storage, *volname, *user; /* volname "" where there is none */
        json_object *args;
        bool is_sync, is_move, has_hold;
        reply_fn fn; /* NULL once answered */
        void *userdata;
        Task *task;
        ClusterLock *lock;
        CallLock moment; /* without OP_LOCKED: the storage's lock, while the worker needs it */
        void (*group_locked)(VolumeJob *j);
        Merge merge;
        OneShot *oneshot;
        Limit *limit;
        bool is_stopped;        /* its task */
        sd_event_source *delay; /* if the operation has not ended by then, the answer is the UPID */
        VolumeUse *use;
        int stream_fd;          /* the worker's end of a stream from or to another node; or -EBADF */
        Activation *activation; /* with OP_LEASED; without it only while the lease is checked or removed */
        char *body;             /* the worker's answer, kept while the lease is removed */
        bool is_guard_final;    /* false: the guard is asked for the first time, before the lock is taken */
        void *guard;            /* what the guard has found; or NULL */
        void (*guard_free)(void *guard);
        reply_fn before_end; /* or NULL; gets `guard` and the result, and calls volume_job_end() again */
};

/* Releases the lock, ends the task, answers unless that has happened, and frees the job. */
void volume_job_end(VolumeJob *j, json_object *result, const struct storaged_error *err);
/* The job has the storage's lock: takes that of its volume group if it needs one, and calls `then` or ends the job. */
void volume_job_lock_group(VolumeJob *j, void (*then)(VolumeJob *j));
/* The guard (CoreEvents) has no objection. */
void volume_job_proceed(VolumeJob *j);
/* Only frees it. */
void volume_job_free(VolumeJob *j);
/* Callbacks for its worker; userdata is the job. */
void volume_job_on_progress(void *userdata, uint64_t done, uint64_t total);
int volume_job_on_ask(void *userdata, enum worker_question question, json_object *ret, struct storaged_error *err);
/* Has the worker do `op` with the job's args; `done` gets the answer. */
int volume_job_submit(VolumeJob *j, const char *op, worker_done_fn done, struct storaged_error *err);
/* The same as another operation would, which may need less of the storage. */
int volume_job_submit_as(VolumeJob *j, enum volume_op op, worker_done_fn done, struct storaged_error *err);
/* volume-wipe.c: zeroes a volume that was removed, if its storage wants that. True: it does, and will end the job. */
bool volume_wipe_begin(VolumeJob *j);
/* volume-merge.c: answers a worker that returns the lock, or has returned it. */
int volume_merge_answer(VolumeJob *j, enum worker_question question, json_object *ret, struct storaged_error *err);
void volume_merge_deinit(VolumeJob *j);
/* volume-copy.c: takes over a checked request for a copy, and answers it. */
void volume_copy_begin(VolumeJob *request);

/* --- volume-busy.c: who else uses a volume that is about to be changed */

/* A task begins to read the volume. what: the operation, for the error message of whoever wants to change it. */
int volume_use_begin(Core *c, const char *storage, const char *volname, const char *what, VolumeUse **ret);
/* The job merges images of its volume without the storage's lock. */
int volume_use_begin_merge(VolumeJob *j);
/* -EBUSY if another job does that to this job's volume. */
int volume_use_check_merge(const VolumeJob *j, struct storaged_error *err);
/* -EBUSY if a task reads the volume. */
int volume_use_check(Core *c, const char *storage, const char *volname, struct storaged_error *err);
/* Has the other nodes remove devices that they have left of the volume. Calls `then`, or ends the job with an error. */
void volume_leave_elsewhere(VolumeJob *j, void (*then)(VolumeJob *j));
