/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by task*.c only. */
#include <sys/queue.h>

#include "base/message.h"
#include "base/str.h"
#include "base/vec.h"
#include "core/job/task.h"
#include "core/job/upid.h"

#define TASK_LOG_MAX (4u << 20) /* maximum size of a log; then follow a note and the last line */
#define TASK_LINE_MAX 4096
#define TASK_STOPPED PUBLIC_MSG(TASK_STOPPED, "received interrupt")
#define TASK_INTERRUPTED PUBLIC_MSG(TASK_INTERRUPTED, "interrupted: storaged was stopped while the task ran")

struct Task {
        TaskStore *store;
        char upid[UPID_MAX];
        Upid fields;
        int fd; /* of the log file while the task runs; -EBADF: none */
        size_t log_size;
        bool is_log_cut; /* the limit was reached or the disk is full: no more lines */
        bool is_running, is_stopping, is_cancel_told;
        char *exit_status;   /* "OK" or the reason, once it is over */
        uint64_t begun_usec; /* CLOCK_MONOTONIC */
        int64_t end_time;
        uint64_t end_order; /* the finished tasks with the lowest numbers are removed first */
        uint64_t seq;
        bool has_progress;
        struct {
                uint64_t usec, done;
        } samples[2]; /* the speed is measured from the first, the older one */
        uint64_t done, total;
        char phase[24]; /* of the progress, or "" */
        json_object *result;
        struct storaged_error *error; /* why it has failed, or NULL */
        const char *step;             /* borrowed; NULL: unknown */
        json_object *object;          /* {"type", "id"}; NULL: what its type and id imply */
        json_object *steps;           /* [{"name", "state"}], or NULL */
        bool is_unstoppable;
        void (*cancel)(void *userdata);
        void *cancel_userdata;
        uint64_t bwlimit;
        task_bwlimit_fn change_bwlimit;
        void *bwlimit_userdata;
};

/* Someone who waits for news of a task. The timer fires at the timeout, or at once if there are news. */
typedef struct TaskWait {
        TAILQ_ENTRY(TaskWait) entry;
        TaskStore *store;
        Task *task; /* only for comparison: it may be freed */
        sd_event_source *timer;
        void (*fn)(void *userdata);
        void *userdata;
} TaskWait;

struct TaskStore {
        sd_event *event;
        char *dir;     /* <lib>/tasks */
        char *results; /* <run>/task-results.json; NULL until it was loaded */
        char *node;
        uint64_t pstart;
        uint32_t last_start;  /* when the last task began, in seconds */
        uint64_t n_in_second; /* tasks that began in that second */
        uint64_t n_ended;
        VEC(Task *) tasks; /* by start time, the oldest first */
        TAILQ_HEAD(, TaskWait) waits;
        uint64_t n_ok, n_failed;
        bool is_closing; /* storaged is shutting down */
        void (*on_news)(void *userdata, const char *upid);
        void *userdata;
};

Task *task_record_free(Task *t);
DEFINE_CLEANUP(Task *, task_record_free)
Task *task_store_find(const TaskStore *s, const char *upid);

/* The path of a task's log file. The caller frees it. */
int task_log_path(const TaskStore *s, const Upid *u, const char *upid, char **ret);
/* Creates the file; -EEXIST: that UPID is taken. */
int task_log_create(const TaskStore *s, Task *t);
/* Writes the last line and closes the file. On a full disk it truncates the log to make room. */
void task_log_end(Task *t, const char *exit_status);
/* Reads how the task ended: 1 with *ret, which the caller frees; 0: the last line does not say so. */
int task_log_read_end(int fd, char **ret);
/* Replaces control characters and bytes that are not UTF-8 by '?', in place. */
void task_log_clean(char *line);

/* Loads all records, closes those of interrupted tasks, and removes the oldest. */
int task_store_load(TaskStore *s);
/* Results are not in the logs: these hand them from one daemon to the next. */
void task_results_load(TaskStore *s, const Paths *paths);
void task_results_save(const TaskStore *s);
/* Removes the finished tasks beyond TASK_KEEP, starting with the one that ended first. */
void task_store_trim(TaskStore *s);
/* Call this after every change: increases seq and wakes those who wait for news. */
void task_news(Task *t);
/* task-outline.c: adds "object", "steps", "can_stop" and "stopped" to a row or a status. */
int task_add_outline(const Task *t, json_object *o);
/* Reads what task_set_storage() has stored with the open log file. */
void task_load_object(Task *t);
/* Gives the running step its last state. */
void task_end_step(Task *t, const char *state);
