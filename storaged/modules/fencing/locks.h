/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Breaks the cluster locks of a node that has left the cluster, or whose storaged hangs. Only a majority does so, and
 * only on clusterfs. On other file systems the locks have to expire.
 */
#include "base/str.h"
#include "core/job/job.h"

/*
 * Appends the offline members that have locks which job_locks_break() would break. Does no I/O while all members are
 * online.
 */
int job_locks_list_holders(Job *j, StrList *ret, struct storaged_error *err);
/* Breaks all locks of the node. The caller has proved that the node does nothing more under them. */
int job_locks_break(Job *j, const char *node, struct storaged_error *err);
/* Breaks only the node's locks of a storage that has fenced it, and of that storage's volumes. */
int job_locks_break_storage(Job *j, const char *node, const char *storage, struct storaged_error *err);
/*
 * Breaks the locks that a failover needs, of a member whose storaged is silent. The holder checks these locks before
 * each step.
 */
int job_locks_break_hung(Job *j, const char *node, struct storaged_error *err);
