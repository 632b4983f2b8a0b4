/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Worker processes as the daemon sees them: started, called with a deadline, and written off if they miss it. A worker
 * runs one call at a time; its owner keeps the queue. Only worker_pool_free() blocks.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <json-c/json.h>
#include <storaged/cleanup.h>
#include <storaged/error.h>
#include <systemd/sd-event.h>

typedef struct Worker Worker;
typedef struct WorkerPool WorkerPool;

typedef struct WorkerLimits {
        unsigned max_workers;
        unsigned max_abandoned;
} WorkerLimits;

int worker_pool_new(WorkerPool **ret, sd_event *event, const char *worker_path, const WorkerLimits *limits);
const char *worker_pool_get_program(const WorkerPool *p);
/* Waits up to a second for the workers to end, then kills the remaining ones. */
WorkerPool *worker_pool_free(WorkerPool *p);
DEFINE_CLEANUP(WorkerPool *, worker_pool_free)
unsigned worker_pool_count(const WorkerPool *p);
unsigned worker_pool_count_abandoned(const WorkerPool *p);
WorkerLimits worker_pool_get_limits(const WorkerPool *p);
/* Whether the limit on running workers allows another lasting one. */
bool worker_pool_has_room(const WorkerPool *p);
/* The same, once the processes that were told to end are gone. */
bool worker_pool_will_have_room(const WorkerPool *p);
/* Calls `fn` whenever a process has ended. It must not start or free workers. NULL: no more calls. */
void worker_pool_watch(WorkerPool *p, void (*fn)(void *userdata), void *userdata);
/* Sets the function that answers the host service may_change_group, for all workers. Without one the answer is yes. */
typedef int (*worker_group_fn)(void *userdata, const char *group, struct storaged_error *err);
void worker_pool_set_group_check(WorkerPool *p, worker_group_fn fn, void *userdata);
/* The same for the host service have_all_nodes_release. Without a function the answer is no. */
typedef bool (*worker_release_fn)(void *userdata, const char *release);
void worker_pool_set_release_check(WorkerPool *p, worker_release_fn fn, void *userdata);
/* From now on, workers of this plugin keep only the capabilities that its self-description declares. */
int worker_pool_learn(WorkerPool *p, const char *plugin_path, json_object *description);

/* Called once, when the worker has ended or was written off. It accepts no more calls. */
typedef void (*worker_gone_fn)(void *userdata, Worker *w, const struct storaged_error *why);
/* The result of a call: either `body` (JSON text of `len` bytes) or `err` is set. */
typedef void (*worker_done_fn)(void *userdata, const char *body, size_t len, const struct storaged_error *err);
typedef void (*worker_progress_fn)(void *userdata, uint64_t done, uint64_t total);
enum worker_question {
        WORKER_COMMITS,      /* it is about to change something: does the call's lock still hold? */
        WORKER_WANTS_LOCK,   /* it needs the storage's lock for a moment */
        WORKER_RETURNS_LOCK, /* it does not need that lock any more */
};
/*
 * Returns 0, and may add to `ret` what lets the worker check the lock itself (FRAME_ASK in docs/dev/protocol.md).
 * If it returns -errno with `err`, the worker changes nothing. -EINPROGRESS: the lock is not free yet; the worker asks
 * again.
 */
typedef int (*worker_ask_fn)(void *userdata, enum worker_question question, json_object *ret,
                             struct storaged_error *err);
typedef void (*worker_log_fn)(void *userdata, int level, const char *text);

/*
 * Called when the kernel has released a process that was killed or failed. Only then is it certain that nobody uses
 * what it left behind. The Worker and its owner may be gone long before: `userdata` must outlive the pool. Not called
 * while the pool is being freed.
 */
typedef void (*worker_ended_fn)(void *userdata, const char *label);

typedef struct WorkerSpec {
        const char *plugin_path;
        const char *label; /* for logs and errors: the storage's id, or the type */
        bool is_lasting;   /* serves a storage permanently: a share of the limits is reserved for tasks and checks */
        bool is_essential; /* starts even if too many others hang in the kernel */
        bool sees_all_attributes; /* it keeps CAP_SYS_ADMIN, too: without it, trusted.* is not even listed */
        json_object *start;       /* args of "start" (docs/dev/protocol.md); borrowed */
        worker_gone_fn gone;
        worker_log_fn log;
        void *userdata;
        worker_ended_fn ended; /* or NULL */
        void *ended_userdata;
} WorkerSpec;

/* -EAGAIN with `err`: a limit is reached. */
int worker_new(WorkerPool *p, const WorkerSpec *spec, Worker **ret, struct storaged_error *err);
/*
 * Passes an idle worker of a STORAGED_PLUGIN_POOLED plugin to another owner and storage. Calls no callback. If it
 * fails, free the worker.
 */
int worker_reassign(Worker *w, const WorkerSpec *spec);
/*
 * True until the worker has confirmed that. If it is lost meanwhile, the new storage is not to blame: `gone` is called,
 * but not the `done` of a call, which was never sent and can be repeated elsewhere.
 */
bool worker_is_reassigning(const Worker *w);
/* Kills the worker if a call is running, else closes its socket. Calls no callback. NULL is fine. */
Worker *worker_free(Worker *w);
DEFINE_CLEANUP(Worker *, worker_free)

typedef struct WorkerCall {
        const char *op;
        json_object *args;     /* borrowed; may be NULL */
        int fd;                /* sent along with the call; borrowed; -1: none */
        uint64_t timeout_usec; /* maximum time without a reply or progress; 0: none */
        worker_done_fn done;
        worker_progress_fn progress; /* or NULL */
        worker_ask_fn ask;           /* or NULL: no lock guards the call */
        void *userdata;
} WorkerCall;

/*
 * Starts a call. done is called exactly once, unless the worker is freed, and never before this returns. -EBUSY: a call
 * is running; -EMSGSIZE: the arguments are too large; -EPIPE: the worker has ended.
 */
int worker_call(Worker *w, const WorkerCall *call, struct storaged_error *err);
/* Asks the running call to stop at its next progress point. Kills its process group if it has not after grace_usec. */
void worker_cancel(Worker *w, uint64_t grace_usec);
/* Limits the running call and later ones to this many bytes of progress a second; 0: no limit. */
void worker_set_rate(Worker *w, uint64_t rate);
bool worker_is_idle(const Worker *w);
/* For how long an answer has been outstanding; 0 if none is, or while the process starts. */
uint64_t worker_get_busy_usec(const Worker *w);
int worker_get_pid(const Worker *w);
