/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The actions that each node runs when the cluster replaces its keys. */
#include "core/nodes/everywhere.h"

/* "check", "install", "finish" (ring-key.h) and "node-key"; ends with NULL. */
extern const char *const key_actions[];

/* Runs the action on this node. `key` is NULL except for "install" and "finish". */
int job_key_action_here(Job *j, const char *action, const char *key, struct storaged_error *err);
/* Runs the action on all members, also those that Corosync does not see. `ret` may be NULL. */
int job_key_action(Job *j, const char *action, const char *key, Answers *ret, struct storaged_error *err);
