/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A job's call to one node, and the task that such a call starts. The node may be this one: the call then reaches the
 * same route without a connection (see everywhere_set_router()). To ask several nodes at once, use job_ask().
 */
#include <storaged/types.h>

#include "core/job/job.h"

typedef struct NodeCall {
        const char *node, *method;
        const char *path[6];                    /* the segments after /nodes/{node}, not encoded */
        struct storaged_pair query[6], form[8]; /* not encoded; a pair whose value is NULL is left out */
        const char *user;                       /* the user on whose behalf the call is made; NULL for root@pam */
        /*
         * Optional: the answer must be a list whose rows all have this string member. Otherwise the call fails with
         * -EPROTO.
         */
        const char *row_key;
} NodeCall;

/*
 * Sends an API request to a node. If `ret` is not NULL, *ret gets a new reference to the answer. Even if the calling
 * task is stopped, this function still waits for the answer, unless the method is GET. The request is never retried:
 * after -ETIMEDOUT or -EHOSTDOWN, the node may or may not have carried it out.
 */
int job_node_call(Job *j, const NodeCall *call, json_object **ret, struct storaged_error *err);
/* Makes a call that starts a task. The caller frees *ret_upid. Returns -EPROTO if the answer is not a UPID. */
int job_task_start(Job *j, const NodeCall *call, char **ret_upid, struct storaged_error *err);

typedef struct NodeTask {
        const char *node, *upid;
        const char *user; /* the user on whose behalf the requests are made; NULL for root@pam */
} NodeTask;

typedef struct TaskStatus {
        enum { TASK_RUNNING, TASK_SUCCEEDED, TASK_FAILED } state;
        uint64_t seq; /* grows with each change */
        bool has_progress;
        uint64_t done, total;
        char phase[24];      /* the phase of the progress, or ""; `done` may start again with each phase */
        char *exit_status;   /* "OK", or why the task failed; NULL while it runs, or if it gave no status */
        json_object *result; /* the task's result, or NULL */
} TaskStatus;

/* Frees the members and zeroes the status. */
void task_status_deinit(TaskStatus *s);
/* The part of `size` that the task has done; 0 if that is not known. */
uint64_t task_status_scale(const TaskStatus *s, uint64_t size);

/* Fetches the task's current status into *status, which must be zeroed or hold an earlier status. */
int job_task_status(Job *j, const NodeTask *task, TaskStatus *status, struct storaged_error *err);
/* Changes a task's bandwidth limit, in KiB/s. 0 removes the limit. */
int job_task_limit(Job *j, const NodeTask *task, uint64_t kib, struct storaged_error *err);
/* Asks a task to stop. If the calling job was stopped itself, call job_undo() first. */
int job_task_stop(Job *j, const NodeTask *task, struct storaged_error *err);
/* Waits until a task has ended, with whatever result. */
int job_task_wait(Job *j, const NodeTask *task, struct storaged_error *err);

/*
 * Maps a task's progress into the progress of the job that follows it. Of the job's `total` units, the task covers
 * `size` units, starting at `before`.
 */
typedef struct TaskShare {
        uint64_t before, size, total;
} TaskShare;

typedef struct TaskFollow {
        /* The task's part of the job's progress. If NULL, the job shows the task's progress as its own. */
        const TaskShare *share;
        /* How many seconds the node may delay its answer while the status is unchanged: up to 30, and 10 by default. */
        unsigned wait_s;
        bool copies_log; /* copies the task's log into the job's log when the task has ended */
        /* If the job is stopped, it still waits for the task's end, and succeeds if the task has succeeded anyway. */
        bool outlasts_stop;
} TaskFollow;

/*
 * Waits until the task has ended, and shows its progress as the job's. Stopping the job stops the task, and calls
 * job_undo(). Returns 0 if the task succeeded. A task fails if its node restarts.
 *
 * *status starts zeroed, and receives the last status that was seen. If that is still TASK_RUNNING, the job was stopped
 * (-ECANCELED) or an answer was lost, and the task may still be running.
 */
int job_task_follow(Job *j, const NodeTask *task, const TaskFollow *how, TaskStatus *status,
                    struct storaged_error *err);
