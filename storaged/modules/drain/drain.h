/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Empties a storage for maintenance (docs/drain.md). A request is {"storage", "user", "to": [ids], "parallel"?,
 * "bwlimit"?, "drop_snapshots"?, "partial"?}; these functions copy it.
 */
#include "core/job/background-task.h"

#define DRAIN_PARALLEL_MAX 16

/* Replies with the drain's state, and with its plan if targets are given or recorded. Changes nothing. */
void drain_show(Core *c, json_object *request, reply_fn fn, void *userdata);
/* Starts a drain as a task, and replies with the task's UPID. */
void drain_begin(Core *c, json_object *request, reply_fn fn, void *userdata);
/* Stops a drain and enables the storage. Volumes that have moved stay where they are. */
void drain_undo(Core *c, json_object *request, reply_fn fn, void *userdata);
/* Continues the drains that this node was running when it stopped. */
extern const BackgroundTask drain_resume_background_task;
