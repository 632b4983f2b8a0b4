/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Calls to a helper program that speaks the workers' protocol (host/serve.c). Each call has a process to itself, so one
 * that hangs delays no other. Some idle processes are kept for a while, because starting one can cost far more than a
 * call.
 */
#include "core/job/job.h"
#include "host/worker.h"

#define HELPER_SPARES_MAX 4

typedef struct SpareProcess {
        Worker *worker;
        uint64_t end_usec; /* when it ends unless it gets a call */
} SpareProcess;

/* The processes of one helper program. A zeroed Helper is safe to deinit. The struct must not move in memory. */
typedef struct Helper {
        WorkerPool *pool;
        uint64_t idle_usec;
        SpareProcess spares[HELPER_SPARES_MAX]; /* the one that has been idle longest comes first */
        size_t n_spares;
        sd_event_source *idle_timer;
} Helper;

typedef struct HelperCall {
        const char *label; /* names the process in logs and errors */
        const char *step;  /* the text that shows what the job is doing during the call */
        const char *op;
        json_object *args; /* borrowed */
        uint64_t timeout_usec;
        const char *subject; /* an error of the operation begins with "SUBJECT: "; or NULL */
        /*
         * Optional: keeps the helper process for the caller's next call. *hold receives the process unless it has
         * failed, and the caller frees it.
         */
        Worker **hold;
        bool needs_new_process; /* the call gets a new process, which ends afterwards */
        bool is_essential;      /* the process starts even if too many others hang in the kernel */
        bool is_stoppable;      /* stopping the job's task kills the process; if false, the job waits for the answer */
} HelperCall;

/* Prepares a Helper without starting a process. An idle process will end after `idle_usec`. */
int helper_init(Helper *h, sd_event *event, const char *program, const WorkerLimits *limits, uint64_t idle_usec);
/* Ends the helper's processes. Call this after all jobs have ended. */
void helper_deinit(Helper *h);
/* Makes one call. The optional *ret gets a new reference to the answer. Returns -EAGAIN if too many processes run. */
int job_helper_call(Job *j, Helper *h, const HelperCall *call, json_object **ret, struct storaged_error *err);
