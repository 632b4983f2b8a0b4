/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Separates a node from the cluster, with its guests and on a storage of its own. A node that stays runs each command
 * as a task, and asks the leaving node for its parts. Only the last steps run on that node without the others.
 */
#include "core/core.h"

enum separate_phase {
        SEPARATE_PREPARE,
        SEPARATE_MOVE,
        SEPARATE_DETACH,
        SEPARATE_VERIFY,
        SEPARATE_ISOLATE,
        SEPARATE_ABORT,
};

/* `request` is borrowed: {"node", "user", "storage"?, "type"?, "wwid"?, "bwlimit"?, "properties", "secrets"}. */
void separate_plan(Core *c, json_object *request, reply_fn fn, void *userdata);
/* Replies with a UPID. */
void separate_begin(Core *c, enum separate_phase phase, json_object *request, reply_fn fn, void *userdata);
/* After the node has left, and its LUNs were unmapped: releases their reservations. Replies with a UPID. */
void separate_release(Core *c, json_object *request, reply_fn fn, void *userdata);
/* node NULL: an array of all separations. */
void separate_status(Core *c, const char *node, reply_fn fn, void *userdata);
/* Another member that is online, to run a command about this node; or NULL. */
const char *separate_find_runner(const Core *c);

/* A part that the task of another node asks for. `args` is borrowed. */
void separate_work(Core *c, const char *work, json_object *args, reply_fn fn, void *userdata);
/* Resumes this node's own last steps; replies with a UPID. */
void separate_leave(Core *c, reply_fn fn, void *userdata);
/* The same when storaged starts, if they were interrupted. */
int separate_resume(Core *c);

/* The way back for a node that was told to leave, but failed to: `abort` on the node, then in the cluster. */
/* True if this node has begun to leave, and still has the cluster's keys. */
bool rejoin_is_possible(const Core *c);
/* On the node; replies with a UPID. */
void rejoin_begin(Core *c, reply_fn fn, void *userdata);
