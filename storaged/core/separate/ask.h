/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the task of a separation asks of nodes. Each `ret` may be NULL. */
#include "core/job/job.h"
#include "core/storage/action.h"

/* separate_work() on any node. */
int ask_work(Job *j, const char *node, const char *work, json_object *args, json_object **ret,
             struct storaged_error *err);
/* A request below /nodes/NODE of another node. */
int ask_node(Job *j, const char *node, const char *method, const char *path, const char *form, json_object **ret,
             struct storaged_error *err);
/* The same below /nodes/NODE/tasks/UPID. */
int ask_task(Job *j, const char *node, const char *method, const char *upid, const char *rest, json_object **ret,
             struct storaged_error *err);
/* An action of a plugin on action->node. */
int ask_action(Job *j, const JobAction *action, json_object **ret, struct storaged_error *err);

/* The share of another node's task in the job's progress, in bytes. */
typedef struct Share {
        uint64_t before, size, total;
} Share;

/* Waits for the result of another node's task, and copies its log. Stopping the job stops that task. */
int ask_result(Job *j, const char *node, const char *upid, const Share *share, json_object **ret,
               struct storaged_error *err);
