/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Runs the same function for many items concurrently, within one job. */
#include "core/job/job.h"

typedef int (*job_item)(Job *j, size_t i, void *data, struct storaged_error *err);

/*
 * Calls `fn` for each index from 0 to n - 1, with up to `at_once` calls running concurrently, and returns when all have
 * ended. If one call fails, the others are cancelled. `fn` must use the Job that it receives, and not `j`, for anything
 * that waits.
 */
int job_each(Job *j, size_t n, size_t at_once, job_item fn, void *data, struct storaged_error *err);
