/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Calls to a helper program that speaks the workers' protocol (host/serve.c). Each call has a process to itself, so one
 * that hangs delays no other. One idle process is kept for a while, for the next call.
 */
#include "core/job/job.h"
#include "host/worker.h"

/* Zeroed is safe to deinit. It must not move. */
typedef struct Helper {
        WorkerPool *pool;
        uint64_t idle_usec;
        Worker *spare;
        sd_event_source *idle_timer;
} Helper;

typedef struct HelperCall {
        const char *label; /* of the process, for logs and errors */
        const char *step;  /* what the job is doing meanwhile */
        const char *op;
        json_object *args; /* borrowed */
        uint64_t timeout_usec;
        const char *subject; /* an error of the operation begins with "SUBJECT: "; or NULL */
        /* Keeps the process here for the caller's next call, unless it fails. The caller frees it. May be NULL. */
        Worker **hold;
        bool needs_new_process; /* and that is not kept */
        bool is_essential;      /* as in WorkerSpec */
        bool is_stoppable;      /* a stopped task kills the process; otherwise it waits for the answer */
} HelperCall;

/* Starts no process yet. The spare one ends after `idle_usec`. */
int helper_init(Helper *h, sd_event *event, const char *program, const WorkerLimits *limits, uint64_t idle_usec);
/* After all jobs have ended. */
void helper_deinit(Helper *h);
/* *ret, unless ret is NULL, is a new reference to the answer. -EAGAIN: too many processes are running. */
int job_helper_call(Job *j, Helper *h, const HelperCall *call, json_object **ret, struct storaged_error *err);
