/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Empties a storage for maintenance (docs/howto/move.md). A request is {"storage", "user", "to": [ids], "parallel"?,
 * "bwlimit"?, "drop_snapshots"?, "partial"?}.
 */
#include "core/job/background-task.h"
#include "core/problem/problem.h"

#define DRAIN_PARALLEL_MAX 16

/* Returns the drain's state, and its plan if targets are given or recorded. Changes nothing. */
int job_drain_show(Job *j, json_object *request, json_object **ret, struct storaged_error *err);
/* Turns the job into a task, and runs the drain. An unknown storage is refused without a task. */
int job_drain_run(Job *j, json_object *request, json_object **ret, struct storaged_error *err);
/* Stops a drain and enables the storage. Volumes that have moved stay where they are. */
int job_drain_undo(Job *j, json_object *request, struct storaged_error *err);
/* Reports drains that have stopped, and whose storages still refuse new volumes (problems.c). */
void problems_of_drains(Problems *list);
/* Continues the drains that this node was running when it stopped. */
extern const BackgroundTask drain_resume_background_task;
