/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The same work for many items at once, within one job. */
#include "core/job/job.h"

typedef int (*job_item)(Job *j, size_t i, void *data, struct storaged_error *err);

/*
 * Calls `fn` for 0 to n - 1, up to `at_once` of them concurrently, and returns when all have ended. If one fails, the
 * others are cancelled. Each must wait with the job that it is given.
 */
int job_each(Job *j, size_t n, size_t at_once, job_item fn, void *data, struct storaged_error *err);
