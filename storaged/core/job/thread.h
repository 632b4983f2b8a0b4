/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Runs a job's blocking work, such as another program or a name lookup, in a thread of its own. */
#include <stdatomic.h>

#include "base/proc.h"
#include "core/job/job.h"

/*
 * The function that a thread runs. It may use only `data`, and must have a time limit. It should return soon after
 * `is_ending` is set, because the end of storaged waits for it.
 */
typedef int (*job_thread_fn)(void *data, atomic_bool *is_ending, struct storaged_error *err);

/* Calls `run` in a new thread and waits for the result, even if the job's task is stopped. */
int job_thread(Job *j, const char *what, job_thread_fn run, void *data, struct storaged_error *err);
/* Runs a program. With `ret`, the caller checks its exit status; without, any status but 0 is an error. */
int job_run(Job *j, const char *const *argv, unsigned timeout_s, ProcResult *ret, struct storaged_error *err);
