/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state of the kernel's Distributed Lock Manager, from its daemon dlm_controld. */
#include <stdbool.h>
#include <stddef.h>

#include <storaged/error.h>

#include "base/str.h"

#define DLM_WHY_MAX 160
#define DLM_ACTION "run 'dlm_tool ls' on all nodes to find the node that the others wait for; fence or reboot it"

/*
 * Calls fn for each lockspace that is currently blocked, with the reason (it "waits for Corosync's quorum"). True if
 * there is any; false if there is none, or if dlm_controld doesn't answer.
 */
typedef void (*dlm_fn)(void *userdata, const char *lockspace, const char *why);
bool dlm_each_stopped(dlm_fn fn, void *userdata);
/* -EBUSY if this node has a lockspace that belongs to none of these volume groups. */
int dlm_check_lockspaces(const char *groups, struct storaged_error *err);
/* Appends the volume groups whose lockspaces this node has joined. */
int dlm_list_groups(StrList *ret);
/* Ends DLM's wait for the fencing of a node, in all lockspaces of all nodes. */
int dlm_report_fenced(const char *node_id, struct storaged_error *err);
