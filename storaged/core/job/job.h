/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A job is work in several steps, written as one function that may wait; the event loop runs meanwhile. A function that
 * takes the job and an `err` may wait. It returns -ECANCELED if the job has to end, because its task was stopped or
 * storaged ends. Then return at once, too: the cleanup of each scope does the rest.
 *
 * Rules for authors:
 *   1. While a job waits, anything may change. After a wait, use no pointer into core's state that was taken before it
 *      (Config, StorageConfig, Member, a borrowed reply): copy the data, or look it up again.
 *   2. Keep what the job owns in `data` or in AUTO() variables.
 *   3. No large local variables: a stack frame may have 8 KiB (the compiler checks it).
 *   4. Call job_undo() before you undo something, and before steps that must all run: until then, every wait of a
 *      stopped task fails.
 *   5. errno does not survive a wait.
 *   6. A loop that retries must end on -ECANCELED, or storaged never ends.
 *   7. Never call sd_event_run() or sd_event_loop() in a job.
 *
 * More waits are declared where their subject is: job_read_config(), job_write_config() (config/config-file.h);
 * job_ask() (nodes/everywhere.h); job_worker(), job_storage() (storage/storage.h); job_act() (storage/action.h);
 * job_lock_storage() (storage/call-lock.h); job_preflight() (storage/preflight.h).
 *
 * Nothing may block the event loop. Choose by what the work touches:
 *   a storage                            job_storage(), job_worker(): a worker process, which may hang for good
 *   a guest, PAM, a directory server     job_helper_call() (job/helper.h): a helper process, likewise
 *   the cluster directory                job_in_io_thread(), or aside_begin() outside a job: one thread, in order
 *   a program, a name lookup             job_run(), job_thread() (job/thread.h): a thread of its own, with a time limit
 *   local files that must keep an order  an Offload (base/offload.h) of the module's own
 * job_write_config() has a thread to itself (Core.writes), so that a write that hangs delays no read.
 *
 * Work that nobody has requested, and that starts on an event or a timer, is a background task (job/background-task.h).
 */
#include <storaged/error.h>

#include "cluster/lock.h"
#include "core/core.h"

#define JOBS_MAX 1024 /* further jobs are refused with -EAGAIN */

typedef struct JobSpec {
        const char *name;              /* what the job does, and the type of its task: "add", "vgcreate" */
        const char *id;                /* the object that the job works on */
        const char *storage, *volname; /* the storage or volume that the job's task works on; else NULL */
        bool has_task;                 /* the job replies with a UPID at once, instead of with its result at the end */
        bool is_sync;                  /* the job replies with its result at the end, although it has a task */
        bool is_vital;                 /* the node counts as dead if this job is late: see job_is_vital() */
        const char *user;              /* the task's owner; NULL for root@pam */
        const char *lock;              /* optional: a string literal that names the cluster lock held around `run` */
        uint64_t lock_wait_usec;
        int (*run)(Job *j, void *data, json_object **ret, struct storaged_error *err);
        void *data;
        void (*free_data)(void *data); /* optional: frees `data` before the reply, in any case */
} JobSpec;

/* Starts a job. `fn` gets the reply exactly once, maybe before this call returns. */
void job_begin(Core *c, const JobSpec *spec, reply_fn fn, void *userdata);
/* Cancels all jobs when storaged ends, and runs them until each has replied. */
void jobs_end(Core *c);
/* Lists the running jobs as [{"name", "step", "seconds" in that step}]. Returns a new reference. */
json_object *jobs_to_json(const Core *c);

/* --- functions that never suspend the job */

typedef struct TaskSpec {
        const char *user;              /* the task's owner; required */
        const char *storage, *volname; /* the storage or volume that the task works on; else NULL */
        bool is_sync;                  /* the job replies with its result at the end, instead of the UPID now */
} TaskSpec;

/*
 * Turns the running job into a background operation with a log (a task), and replies with the task's id (UPID). The
 * job's name and id become the task's type and id. An error before this call is the job's reply, and leaves no task. An
 * error after it ends the task. The strings are copied.
 */
int job_become_task(Job *j, const TaskSpec *spec, struct storaged_error *err);
/*
 * Replaces the job's name and id (see JobSpec) with copies of these. NULL keeps the present one. Call this before
 * job_become_task(), and before taking a lock, which shows them as its reason.
 */
void job_rename(Job *j, const char *name, const char *id);
Core *job_get_core(const Job *j);
const char *job_get_name(const Job *j);  /* what the job does and what it works on, such as "add c2" */
const char *job_get_upid(const Job *j);  /* NULL without a task */
struct Task *job_get_task(const Job *j); /* NULL without a task */
const ClusterLock *job_get_lock(const Job *j);
/*
 * Returns whether the job is vital, which means that the node counts as dead if the job is late. A vital job is exempt
 * from JOBS_MAX and has an I/O thread of its own, in which it may access only a few small files.
 */
bool job_is_vital(const Job *j);
/* Returns a buffer into which a job without a task may write a long answer as JSON text, instead of setting *ret. */
struct StrBuf *job_get_text(Job *j);
/* These write a line to the log of the job's task, and set the task's progress. Without a task they do nothing. */
void job_log(const Job *j, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void job_progress(const Job *j, uint64_t done, uint64_t total);
/*
 * Sets the list of steps that clients see for the job's task, and marks the first step as begun. `steps` ends with
 * NULL.
 */
void job_plan(const Job *j, const char *const *steps);
/* Marks one of the steps that were passed to job_plan() as begun. */
void job_reach(const Job *j, const char *step);
/* Sets the text by which `pvesm task show` and gdb show what the job is doing. Every wait sets this text. */
void job_set_step(Job *j, const char *step);
/* Returns -ECANCELED if the job has to end, because its task was stopped or storaged shuts down. */
int job_check_stop(const Job *j, struct storaged_error *err);
/*
 * Makes the job ignore requests to stop its task from now on. Call it before undoing work, or before finishing work
 * that must not stay half done.
 */
void job_undo(Job *j);

/* --- functions that may suspend the job while the event loop runs */

int job_sleep(Job *j, uint64_t usec, struct storaged_error *err);
/*
 * Sleeps until the time is up, or until job_wake(*timer). Outside the sleep, *timer is NULL, which job_wake()
 * ignores.
 */
int job_sleep_until_woken(Job *j, uint64_t usec, sd_event_source **timer, struct storaged_error *err);
void job_wake(sd_event_source *timer);
/* Takes a cluster lock, or with `is_local` a lock of this node. Release the lock with cluster_lock_release(). */
int job_lock(Job *j, const char *name, bool is_local, uint64_t wait_usec, ClusterLock **ret,
             struct storaged_error *err);
/*
 * Takes a cluster lock for the rest of the job, as JobSpec.lock does, and makes it the result of job_get_lock(). A job
 * has at most one such lock. Call job_become_task() first, so that the client need not wait for the lock.
 */
int job_hold_lock(Job *j, const char *name, uint64_t wait_usec, struct storaged_error *err);
/*
 * Calls `run`, which may block on the cluster directory. If that is a file system that can hang, the call is made in
 * the I/O thread. `run` may use only `data` and the core's paths.
 *
 * The call is never cancelled, and works even while storaged shuts down, so it is suitable for undoing changes.
 */
int job_in_io_thread(Job *j, int (*run)(Core *c, void *data, struct storaged_error *err), void *data,
                     struct storaged_error *err);

typedef int (*job_part)(Job *j, void *data, struct storaged_error *err);
/* Runs both functions concurrently and returns when both have ended. If one fails, the other one is cancelled. */
int job_both(Job *j, job_part a, job_part b, void *data, struct storaged_error *err);

/* --- how to wait for any function of core that calls back:
 *
 *      JobCall *call = job_call_new(j, err, "scanning for LUN %s", wwid);
 *
 *      if (!call)
 *              return err->code;
 *      luns_cluster_query(core, wwid, 0, job_call_on_reply, call);
 *      return job_call_wait(call, NULL, NULL, &matrix, err);
 */

typedef struct JobCall {
        Job *job;    /* NULL: the job no longer waits */
        void *place; /* where to store an answer that is not JSON; valid only while the job waits */
        bool is_done;
        json_object *data;
        struct storaged_error err;
} JobCall;

enum job_stop {
        JOB_STOP_LEAVE,  /* stop waiting; the answer may come later and is dropped */
        JOB_STOP_FOLLOW, /* keep waiting for the answer */
        JOB_STOP_OVER,   /* the call was cancelled: no answer will come */
};
/*
 * Decides what happens if the job is cancelled while it waits. `is_end` means that storaged is shutting down, and its
 * event loop no longer runs.
 */
typedef enum job_stop (*job_stop_fn)(void *data, bool is_end);
/*
 * A job_stop_fn for a change that must not be left half done. The job keeps waiting for the result if its task is
 * stopped, and gives up only when storaged shuts down.
 */
enum job_stop job_stop_at_end(void *data, bool is_end);

/*
 * Creates a call to wait for. The text says what the job is doing, such as "reading storage.cfg", for `pvesm task
 * status` and errors. Returns NULL and sets `err` if the job has to end.
 */
JobCall *job_call_new(Job *j, struct storaged_error *err, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/*
 * These functions deliver the answer to the waiting job. Call exactly one of them, once, and don't use `call`
 * afterwards. `data` is borrowed.
 */
void job_call_done(void *call, json_object *data, const struct storaged_error *err);
void job_call_on_reply(void *call, const Reply *reply, const struct storaged_error *err);
void job_call_on_body(void *call, const char *body, size_t len, const struct storaged_error *err);
void job_call_fail(JobCall *call, int code, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* Pass log lines and progress on to the job's task. */
void job_call_on_log(void *call, int level, const char *text);
void job_call_on_progress(void *call, uint64_t done, uint64_t total);
/*
 * Waits for the answer, and returns its code. *ret is a new reference, and may be set even with an error. Without
 * `stop`, a cancelled job stops waiting at once.
 */
int job_call_wait(JobCall *call, job_stop_fn stop, void *stop_data, json_object **ret, struct storaged_error *err);
