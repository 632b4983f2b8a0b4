/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* An operation on a volume while it runs. Only the in-use check sees it from outside; others include volume.h. */
#include "core/storage/call-lock.h"
#include "core/storage/limit.h"
#include "core/storage/storage.h"
#include "core/volume/access.h"
#include "core/volume/guest-check.h"
#include "core/volume/lock.h"
#include "core/volume/volume.h"

enum volume_op_flag {
        OP_VOLUME = 1 << 0,        /* on one volume, with a valid name */
        OP_CONTROL = 1 << 1,       /* needs an activated storage, unless the type has a control plane */
        OP_DATA = 1 << 2,          /* needs an activated storage */
        OP_PURE = 1 << 3,          /* needs no access to the storage, which may be disabled or not on this node */
        OP_LOCKED = 1 << 4,        /* runs under the lock; volume_op_get_scope() says which */
        OP_LONG = 1 << 5,          /* runs in a worker of its own, not in the storage's */
        OP_WRITES = 1 << 6,        /* changes the volume's data */
        OP_READS = 1 << 7,         /* keeps others from changing the volume */
        OP_LEASED = 1 << 8,        /* done by activation.c: first the lease, then the plugin */
        OP_ENDS_VOLUME = 1 << 9,   /* afterwards there is no volume of that name; its lease is removed */
        OP_GIVES_VOLUME = 1 << 10, /* the result {"volume"} becomes a volume id */
        OP_USAGE = 1 << 11,        /* changes how much of the storage is used */
        OP_LOST = 1 << 12,         /* works on a lost storage: needs activation only if the type has a control plane */
        OP_LIMITED = 1 << 13,      /* obeys the bandwidth limit for migrations; with OP_MERGES, that for moves */
        OP_COUNTS = 1 << 14,       /* checks a limit over several volumes, so it needs the storage's lock */
        OP_DRY_RUN = 1 << 15,      /* with OP_WRITES: writes nothing, but meets the same leases and guests */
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

/* The storage's lock is for whatever adds or removes a name. */
static inline enum lock_scope volume_op_get_scope(const VolumeOp *op)
{
        if (volume_op_has(op, OP_LEASED))
                return op == &volume_ops[VOLUME_DEACTIVATE] ? LOCK_RELEASE : LOCK_ACTIVATION;
        return volume_op_has(op, OP_VOLUME) && !volume_op_has(op, OP_ENDS_VOLUME | OP_GIVES_VOLUME | OP_COUNTS)
                       ? LOCK_VOLUME
                       : LOCK_STORAGE;
}

static inline bool volume_op_needs_activation(const VolumeOp *op, const StorageConfig *s)
{
        return volume_op_has(op, OP_DATA | (s->type->is_probed ? OP_LOST : OP_CONTROL));
}

typedef struct Relock Relock;
typedef struct Task Task;

typedef struct Merge {
        bool is_leased;   /* this node alone held the lease when the job began */
        bool is_borrowed; /* the job has taken the lease for itself */
        bool is_noted;    /* as a Removal */
        Relock *relock;
} Merge;

struct VolumeJob {
        Core *core;
        const VolumeOp *op;
        char *storage, *volname, *user; /* volname "" where there is none */
        json_object *args;
        char *volid;
        bool is_sync, is_repeated;
        bool is_patient;        /* it waits through a stall of its storage */
        bool is_disk;           /* guests write to it */
        bool is_lease_only;     /* it has only a lease: volname_parse_leased() */
        uint64_t inode;         /* of a loose file or a hand-named LV: same-file.c */
        bool zeroes;            /* its worker zeroes new space, and releases the lock meanwhile: volume-merge.c */
        bool may_yield;         /* the storage's lock: volume-yield.c */
        sd_event_source *yield; /* while the worker has the call */
        VolumeJob **handle;     /* its caller's pointer to it, which is cleared at its end; or NULL */
        VolumeAccess access;
        VolumeRecords *records; /* as read under the lock */
        reply_fn fn;            /* NULL once answered */
        void *userdata;
        Task *task;
        ClusterLock *lock;
        bool wants_storage_lock; /* its activation has asked for that in vain */
        CallLock moment;         /* without OP_LOCKED: the storage's lock, while the worker needs it */
        Merge merge;
        OneShot *oneshot;
        JobCall *worker_wait; /* while a worker has a call of the job */
        Limit *limit;
        bool is_stopped;        /* its task */
        sd_event_source *delay; /* if the operation has not ended by then, the answer is the UPID */
        OpLock *hold;
        int64_t source_ctime;            /* with OP_READS: what it must still be at the end; or 0 */
        bool has_stopped_writers;        /* with OP_READS: as in VolumeCall */
        bool has_unasked_guest;          /* with OP_READS: a guest that takes no lease is on a node that is silent */
        struct storaged_error writer;    /* with OP_READS: names a guest that may write, if the check has found one */
        int stream_fd;                   /* the worker's end of a stream from or to another node; or -EBADF */
        char *body;                      /* the worker's last answer; or NULL */
        struct storaged_error failure;   /* the worker's error, or why it can't get the lock back */
        struct storaged_error job_error; /* why the job has ended before its worker */
        uint64_t repeat_until_usec;      /* after a timeout; 0: never, because the lock is its caller's */
        struct storaged_error timeout;   /* why a change was repeated */
        GuestCheck *guest_check;         /* what the in-use check has found; or NULL */
};

static inline bool volume_job_is(const VolumeJob *v, enum volume_op op)
{
        return v->op == &volume_ops[op];
}

/* Releases the lock, ends the task, answers unless that has happened, and frees the job. `reply` is unused with `err`.
 */
void volume_job_end(VolumeJob *j, const Reply *reply, const struct storaged_error *err);
/* Only frees it. */
void volume_job_free(VolumeJob *j);

/* --- volume-job.c */

/* All steps of an operation, as a JobSpec.run. `request` is the VolumeJob. */
int volume_job_run(Job *j, void *request, json_object **ret, struct storaged_error *err);
/* Runs the in-use check, if a module provides one. */
int volume_check_guests(Job *j, VolumeJob *v, enum guest_check_time time, struct storaged_error *err);

/* --- volume-worker.c */

/* Sends a call with the operation's arguments. Unless this fails, `done` gets the answer, and may free `v`. */
int volume_worker_submit(VolumeJob *v, const char *op, worker_done_fn done, struct storaged_error *err);
/* The same, but waits, and leaves the answer in v->body. */
int volume_worker_run(Job *j, VolumeJob *v, const char *op, struct storaged_error *err);
/* Likewise for an action of the plugin, in a worker of its own. Takes `params`. */
int volume_worker_act(Job *j, VolumeJob *v, const char *action, json_object *params, uint64_t timeout_usec,
                      struct storaged_error *err);
/* Parses v->body, which is the answer to `op`. */
int volume_worker_parse_answer(const VolumeJob *v, const char *op, json_object **ret, struct storaged_error *err);
/* A worker asks before it commits: if the lock expired while it was stopped, it must not. `userdata` is the VolumeJob.
 */
int volume_worker_on_ask(void *userdata, enum worker_question question, json_object *ret, struct storaged_error *err);
/* Only a worker of its own can be cancelled. */
bool volume_job_can_stop(const VolumeJob *v);
/* Stops its work, as far as that can be stopped. `job` is the VolumeJob, which still ends in the usual way. */
void volume_job_cancel(void *job);

/* --- steps that only some operations take */

/* volume-wipe.c: clears the data that the operation has removed, if its storage wants that. It then has no result. */
int volume_wipe(Job *j, VolumeJob *v, struct storaged_error *err);
/* The job has failed: if it was a removal, what it has left is wiped later. */
void volume_wipe_note_failure(const VolumeJob *j, const struct storaged_error *err);
/* volume-merge.c: answers a worker that returns the lock, or has returned it. */
int volume_merge_answer(VolumeJob *v, enum worker_question question, struct storaged_error *err);
/* Its worker has ended. */
void volume_merge_end(VolumeJob *v);
/* volume-copy.c: takes over a checked request for a copy, and answers it. */
void volume_copy_begin(VolumeJob *request);

/* --- admission.c */

/* An activation first finishes the removal of a snapshot that a crash has interrupted. */
int volume_finish_removal(Job *j, const VolumeJob *v, struct storaged_error *err);
/* Takes the lock that the operation needs, unless it has its caller's. */
int volume_take_lock(Job *j, VolumeJob *v, struct storaged_error *err);
/* Reads the volume's records, and decides by them. With OP_LEASED, activation_run() decides instead. */
int volume_check_records(Job *j, VolumeJob *v, struct storaged_error *err);
/* With OP_WRITES: after the in-use check, and after the worker. */
int volume_change_begin(Job *j, VolumeJob *v, struct storaged_error *err);
int volume_change_end(Job *j, VolumeJob *v, struct storaged_error *err);
/* With OP_READS: before and after the worker. -ESTALE at the end: what it has read may be wrong. */
int volume_read_begin(Job *j, VolumeJob *v, struct storaged_error *err);
int volume_read_end(Job *j, VolumeJob *v, struct storaged_error *err);
/* The access is granted: voids the holds that it overrides. */
int volume_job_void_op_locks(Job *j, VolumeJob *v, struct storaged_error *err);

/* volume-yield.c */
bool job_volume_may_yield(Job *j, const VolumeJob *v);
/* Counts the time from now. */
void volume_yield_if_slow(VolumeJob *v);
