/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The storages in use on this node: each has a queue of calls for a worker, and a known state. A storage that does not
 * answer fails its own calls at once and affects no others.
 */
#include "core/core.h"

#include "core/config/config.h"
#include "core/job/job.h"
#include "host/worker.h"

enum storage_state {
        STORAGE_UNKNOWN, /* not known yet */
        STORAGE_ACTIVE,
        STORAGE_INACTIVE,     /* answers, but can't be used: see reason */
        STORAGE_UNRESPONSIVE, /* does not answer */
};

typedef struct StorageStatus {
        enum storage_state state;
        uint64_t total_bytes, avail_bytes, used_bytes;
        struct storaged_space space;
        uint64_t checked_usec;            /* CLOCK_MONOTONIC, 0: never */
        uint64_t since_usec;              /* since when it is in this state */
        char reason[STORAGED_ERROR_TEXT]; /* also of an active one, if something is wrong */
        uint64_t latency_usec;            /* how long the plugin took for the last status */
        uint64_t asked_usec;              /* when the last refresh began */
        char repairs[128];                /* codes of health checks that can be repaired automatically */
        uint64_t since;                   /* in this state, or degraded; seconds since 1970 */
        struct {
                uint64_t total_bytes, avail_bytes, used_bytes;
                uint64_t time; /* seconds since 1970; 0: it was never active */
        } last;                /* the figures when it was last active */
} StorageStatus;

typedef struct StorageCall {
        const char *op;
        json_object *args;     /* borrowed */
        int fd;                /* a copy is sent to the worker; borrowed; -1: none */
        uint64_t timeout_usec; /* without progress; 0: none */
        bool needs_activation;
        bool joins_batch;         /* an activation that the plugin may prepare together with others that wait */
        bool sees_all_attributes; /* as in WorkerSpec; only for a worker for this one call */
        bool is_pure;             /* it only computes, so it is answered even if the storage hangs */
        worker_done_fn done;      /* called exactly once if the call was accepted, maybe before that function returns */
        worker_progress_fn progress;
        worker_ask_fn ask; /* or NULL */
        /* Gets log lines, too, but only of a worker for this one call; or NULL. */
        void (*log)(void *userdata, int level, const char *text);
        void *userdata;
        struct Limit *limit; /* paces a worker for this one call, whose progress must count bytes; or NULL */
        bool is_one_of_many; /* without a storage: more such calls follow, so the worker is kept for some time */
} StorageCall;

int storage_table_new(StorageTable **ret, Core *c);
StorageTable *storage_table_free(StorageTable *t);
DEFINE_CLEANUP(StorageTable *, storage_table_free)

/* What the rooms above know about a storage, for its status. Neither waits. */
struct Problems;
typedef struct StorageFacts {
        void (*find_problems)(struct Problems *list, const StorageConfig *s);
        json_object *(*get_luns)(const Core *c, const char *id);
} StorageFacts;

void storage_table_set_facts(StorageTable *t, const StorageFacts *facts);
/* NULL if there are none. */
const StorageFacts *storage_table_get_facts(const StorageTable *t);

/* After a change of the configuration: retires storages that are gone or have changed, and starts with new ones. */
void storage_table_sync(StorageTable *t);
/* How many storages have not reported a state yet. */
unsigned storage_table_count_unknown(const StorageTable *t);

/*
 * Queues a call for the storage's own worker. Fails at once while the storage is unresponsive; `done` is not called
 * then.
 */
int storage_submit(Core *c, const StorageConfig *s, const StorageCall *call, struct storaged_error *err);

/* Whether a call might fail now, but not in a moment, as during a path failover. */
bool storage_may_be_stalled(Core *c, const char *id);
/* A process other than its worker has had to wait for it. */
void storage_note_stall(Core *c, const char *id);
/* Whether that has happened after that time of now_usec(), or it has ceased to be unresponsive. */
bool storage_has_stalled_since(Core *c, const char *id, uint64_t usec);
/*
 * Asks the storage for its status, and waits until it answers or has been unresponsive for Core.stall_wait_s. It
 * returns 0 in both cases, and at once if the storage is inactive.
 */
int job_storage_await(Job *j, const char *id, struct storaged_error *err);
/* Refreshes the state, once for all callers, and calls `fn` when it is known or has timed out. */
void storage_refresh(Core *c, const StorageConfig *s, void (*fn)(void *userdata), void *userdata);
/* The last known state; never NULL. */
const StorageStatus *storage_get_status(Core *c, const StorageConfig *s);
/* Whether the storage's worker runs a call other than a refresh of the state, or such a call waits for it. */
bool storage_is_busy(Core *c, const char *id);
/* The stored data has changed, so the figures are out of date. */
void storage_touch(Core *c, const char *id);
/* A worker that was killed has ended at last: activates the storage, which cleans up what the worker has left. */
void storage_clean_up(Core *c, const char *id);
const char *storage_state_to_string(enum storage_state state);

/* A worker for one call: for long work, or for a storage that is not defined yet. */
typedef struct OneShot OneShot;

/*
 * Without `s`, only the plugin is loaded (check_config, scan). Before a call with needs_activation, the storage is
 * activated.
 */
int oneshot_run(Core *c, const Type *type, const StorageConfig *s, const StorageCall *call, OneShot **ret,
                struct storaged_error *err);
/* Asks the worker to stop, then kills it; `done` is called with -ECANCELED. */
void oneshot_cancel(OneShot *o);
/* Waits for a call in the storage's own worker. Of its callbacks only `ask` is used, as in job_worker(). */
int job_storage(Job *j, const StorageConfig *s, const StorageCall *call, json_object **ret, struct storaged_error *err);
/*
 * Waits for one call in a worker of its own; `s` NULL: only the plugin is loaded. `done` and `log` of the call are
 * unused; `ask` and `progress` (NULL: the job's) get the JobCall, whose `place` is the call's userdata.
 */
int job_worker(Job *j, const Type *type, const StorageConfig *s, const StorageCall *call, json_object **ret,
               struct storaged_error *err);
/* Ends the worker that was kept for the next call (StorageCall.is_one_of_many). */
void oneshot_drop_spare(Core *c);

/* Arguments of a worker's "start" for this storage; `s` NULL: only the plugin. New reference or NULL. */
json_object *storage_start_args(Core *c, const StorageConfig *s);
