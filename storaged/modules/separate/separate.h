/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Separates a node from the cluster, with its guests and on a storage of its own. A node that stays runs each command
 * as a task, and asks the leaving node for its parts. Only the last steps run on that node without the others.
 */
#include "core/job/background-task.h"
#include "core/job/steps.h"

enum separate_phase {
        SEPARATE_PREPARE,
        SEPARATE_MOVE,
        SEPARATE_DETACH,
        SEPARATE_VERIFY,
        SEPARATE_ISOLATE,
        SEPARATE_ABORT,
};

/* All steps of all commands. */
extern const Procedure separate_procedure;
/* Resumes this node's own last steps when storaged starts, if they were interrupted. */
extern const BackgroundTask separate_background_task;

/*
 * Makes the plan of a separation. `args` is {"node", "user", "storage"?, "type"?, "wwid"?, "bwlimit"?, "properties",
 * "secrets"}.
 */
int job_separate_plan(Job *j, json_object *args, json_object **ret, struct storaged_error *err);
/* Makes the job a task, and runs a command with such `args`. */
int job_separate_command(Job *j, enum separate_phase phase, json_object *args, struct storaged_error *err);
/* After the node has left, and its LUNs were unmapped: makes the job a task, and releases their reservations. */
int job_separate_release(Job *j, const char *node, const char *user, struct storaged_error *err);
/* These describe the node's separation, and all separations. */
int job_separate_show(Job *j, const char *node, json_object **ret, struct storaged_error *err);
int job_separate_list(Job *j, json_object **ret, struct storaged_error *err);
/* Returns another online cluster member that can run a command of this node's separation, or NULL. */
const char *separate_find_runner(const Core *c);

/* These are the hooks is_being_separated and find_separations; see core/module-hooks.h. */
int job_separation_is_unfinished(Job *j, const char *node, struct storaged_error *err);
int job_separations_find(Job *j, uint64_t since, StrList *unfinished, StrList *left, struct storaged_error *err);

/* Runs the part of a step that another node's task has requested. `work` names that part. */
int job_separate_work(Job *j, const char *work, json_object *args, json_object **ret, struct storaged_error *err);
/* Makes the job a task, and resumes this node's own last steps. */
int job_separate_leave(Job *j, struct storaged_error *err);

/* True if this node has begun to leave, and still has the cluster's keys. */
bool rejoin_is_possible(const Core *c);
/*
 * Makes the job a task, and brings a node back that has begun to leave. The user runs `abort` on the node, then in the
 * cluster.
 */
int job_separate_rejoin(Job *j, struct storaged_error *err);
