/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The cluster locks of a node that has left the cluster, or whose storaged hangs. Only a majority breaks them, and only
 * on clusterfs; elsewhere none are found, and they expire.
 */
#include "base/str.h"
#include "core/job/job.h"

/* Appends the offline members that have locks which job_locks_break() would break. Free while all are online. */
int job_locks_list_holders(Job *j, StrList *ret, struct storaged_error *err);
/* The caller has shown that the node does nothing more under its locks. */
int job_locks_break(Job *j, const char *node, struct storaged_error *err);
/* Only the locks of that storage, which has fenced the node, and of its volumes. */
int job_locks_break_storage(Job *j, const char *node, const char *storage, struct storaged_error *err);
/* Only those that a failover needs, of a member whose storaged is silent. A holder checks them with each step. */
int job_locks_break_hung(Job *j, const char *node, struct storaged_error *err);
