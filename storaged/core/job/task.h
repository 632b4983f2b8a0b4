/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Long work with a record: UPID, log, progress, cancellation, result. A record is the file <lib>/tasks/<last hex digit
 * of the start time>/<UPID>. Its last line says how the task ended ("TASK OK", "TASK ERROR: …"). Without such a line
 * the task was interrupted by the end of storaged, which the next storaged notes when it starts.
 */
#include <stdbool.h>
#include <stdint.h>

#include <json-c/json.h>
#include <storaged/cleanup.h>
#include <storaged/error.h>
#include <systemd/sd-event.h>

#include "base/paths.h"

typedef struct Task Task;
typedef struct TaskStore TaskStore;

#define TASK_KEEP 1000 /* how many finished tasks are kept */

int task_store_new(TaskStore **ret, const Paths *paths, const char *node, sd_event *event, struct storaged_error *err);
/* Call at shutdown: from now on a cancelled task counts as interrupted, unless a user had stopped it. */
void task_store_begin_close(TaskStore *s);
/* Closes running tasks as interrupted. Calls everyone who waits; they may still ask for the status. */
TaskStore *task_store_free(TaskStore *s);
DEFINE_CLEANUP(TaskStore *, task_store_free)

/* `type`: imgdel, imgcopy, …; `id`: a storage, a volume, or "". Both are part of the UPID. */
int task_new(TaskStore *s, const char *type, const char *id, const char *user, Task **ret, struct storaged_error *err);
const char *task_get_upid(const Task *t);
void task_log(Task *t, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void task_progress(Task *t, uint64_t done, uint64_t total);
/* Names the phase that the progress is in, such as "copying"; the text is copied. NULL: none. `t` may be NULL. */
void task_set_phase(Task *t, const char *phase);
/* The result (a JSON value, or NULL) is shown by the status as "result". Set it before task_finish(). */
void task_set_result(Task *t, json_object *result);
/* What the work is doing, shown by status as "step". The text stays the caller's and is read until the task ends. */
void task_set_step(Task *t, const char *step);
/* The task works on this storage, or on this volume of it (NULL or "": none). */
void task_set_storage(Task *t, const char *storage, const char *volname);
/* Announces the steps of the work; NULL ends. */
void task_plan(Task *t, const char *const *steps);
/* This step runs now: those before it are done, those after it wait. */
void task_reach(Task *t, const char *step);
/* Tells clients that a stop has no effect any more. */
void task_set_unstoppable(Task *t);
/* `fn` is called at most once, when somebody stops the task; the work must then call task_finish(). */
void task_on_cancel(Task *t, void (*fn)(void *userdata), void *userdata);
/* While `fn` is set, the task has a bandwidth limit, and users may ask for another one. In KiB/s; 0: none. */
typedef int (*task_bwlimit_fn)(void *userdata, const char *user, uint64_t kib);
void task_on_bwlimit(Task *t, task_bwlimit_fn fn, void *userdata);
void task_set_bwlimit(Task *t, uint64_t kib);
/* Ends the task. err NULL: OK; -ECANCELED: "received interrupt", as in Proxmox VE. Don't use `t` afterwards. */
void task_finish(Task *t, const struct storaged_error *err);

/* `fn` is called when a task begins, has news, or ends. It must not use the store. */
void task_store_watch(TaskStore *s, void (*fn)(void *userdata, const char *upid), void *userdata);
/* How many tasks have succeeded, or else failed or were stopped, since the daemon started. */
uint64_t task_store_count_ended(const TaskStore *s, bool is_ok);
/* How many tasks run that began at or before this time (CLOCK_MONOTONIC). */
unsigned task_store_count_running(const TaskStore *s, uint64_t begun_usec);

/* For the API. All return new references, or -ENOENT (param "upid"): there is no such task. */
typedef struct TaskFilter {
        const char *type, *user, *source; /* source: "active", "archive", "all" */
        uint32_t vmid;
        const char *outcomes; /* a list of "ok", "error", "unknown" (running); NULL: any */
        bool only_errors;
        uint64_t since, until; /* seconds, 0: any */
        uint64_t start, limit;
        bool (*is_visible)(void *userdata, const char *owner); /* NULL: all */
        bool (*shows_row)(void *userdata, json_object *row);   /* the same; it costs a row for each task */
        void *userdata;
} TaskFilter;
int task_store_list(TaskStore *s, const TaskFilter *f, json_object **ret, uint64_t *ret_total,
                    struct storaged_error *err);
int task_store_status(TaskStore *s, const char *upid, json_object **ret, struct storaged_error *err);
/* Borrowed. NULL unless the task has failed since the daemon started. */
const struct storaged_error *task_store_get_error(TaskStore *s, const char *upid);
/* `n` counts from 1. */
typedef void (*task_line_fn)(void *userdata, uint64_t n, const char *text);
int task_store_read_log(TaskStore *s, const char *upid, uint64_t start, uint64_t limit, task_line_fn fn, void *userdata,
                        uint64_t *ret_total, struct storaged_error *err);
/* A task_line_fn that appends {"n": 1, "t": "text"} to a StrBuf. */
void task_write_line(void *strbuf, uint64_t n, const char *text);
/* *ret: the limit that is now in force. */
int task_store_request_bwlimit(TaskStore *s, const char *upid, const char *user, uint64_t kib, uint64_t *ret,
                               struct storaged_error *err);
int task_store_stop(TaskStore *s, const char *upid, struct storaged_error *err);
/*
 * Calls fn once from the event loop, never before this returns: when the task has news (log, progress, end) after
 * `seen`, at once if it has ended, or after timeout_usec.
 */
int task_store_wait(TaskStore *s, const char *upid, uint64_t seen, uint64_t timeout_usec, void (*fn)(void *userdata),
                    void *userdata, struct storaged_error *err);
