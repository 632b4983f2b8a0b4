/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The cluster's options in datacenter.cfg. */
#include <storaged/types.h>

#include "core/job/background-task.h"
#include "core/job/job.h"

/* Reads the options as a JSON object, which is empty if the file is missing. */
int job_read_options(Job *j, json_object **ret, struct storaged_error *err);
/* Like job_read_options(), but blocks. Use it in the I/O thread. */
int options_read(Core *c, json_object **ret, struct storaged_error *err);
/* Sets these options, and removes those whose value is NULL. Other lines stay. */
int job_change_options(Job *j, const struct storaged_pair *pairs, size_t n_pairs, struct storaged_error *err);
/*
 * Reads datacenter.cfg in order to log its ignored lines. Without this task, mistakes in the file would go unreported
 * until an option is needed.
 */
extern const BackgroundTask options_background_task;
