/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Blocking work of a job that does not concern a storage: other programs, name lookups. Each call has its own thread.
 */
#include <stdatomic.h>

#include "base/proc.h"
#include "core/job/job.h"

/* May use only `data`. It must have a time limit, and should return soon after `is_ending` is set: storaged waits. */
typedef int (*job_thread_fn)(void *data, atomic_bool *is_ending, struct storaged_error *err);

/* A stopped task still waits for the result. */
int job_thread(Job *j, const char *what, job_thread_fn run, void *data, struct storaged_error *err);
/* Runs a program. With `ret`, the caller checks its exit status; without, any status but 0 is an error. */
int job_run(Job *j, const char *const *argv, unsigned timeout_s, ProcResult *ret, struct storaged_error *err);
