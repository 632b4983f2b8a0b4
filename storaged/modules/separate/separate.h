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
 * Replies with the plan of a separation. `request` is borrowed: {"node", "user", "storage"?, "type"?, "wwid"?,
 * "bwlimit"?, "properties", "secrets"}.
 */
void separate_plan(Core *c, json_object *request, reply_fn fn, void *userdata);
/* Runs a command; replies with a UPID. */
void separate_begin(Core *c, enum separate_phase phase, json_object *request, reply_fn fn, void *userdata);
/* After the node has left, and its LUNs were unmapped: releases their reservations. Replies with a UPID. */
void separate_release(Core *c, json_object *request, reply_fn fn, void *userdata);
/* Replies with the node's separation, or with an array of all separations if `node` is NULL. */
void separate_status(Core *c, const char *node, reply_fn fn, void *userdata);
/* Returns another online cluster member that can run a command of this node's separation, or NULL. */
const char *separate_find_runner(const Core *c);

/* These are the hooks is_being_separated and find_separations; see core/module-hooks.h. */
int job_separation_is_unfinished(Job *j, const char *node, struct storaged_error *err);
int job_separations_find(Job *j, uint64_t since, StrList *unfinished, StrList *left, struct storaged_error *err);

/* Runs the part of a step that another node's task has requested. `work` names that part. `args` is borrowed. */
void separate_work(Core *c, const char *work, json_object *args, reply_fn fn, void *userdata);
/* Resumes this node's own last steps; replies with a UPID. */
void separate_leave(Core *c, reply_fn fn, void *userdata);

/* True if this node has begun to leave, and still has the cluster's keys. */
bool rejoin_is_possible(const Core *c);
/*
 * Brings a node back that has begun to leave. The user runs `abort` on the node, then in the cluster. Replies with a
 * UPID.
 */
void rejoin_begin(Core *c, reply_fn fn, void *userdata);
