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
/*
 * Breaks all cluster locks of the node. The caller must have verified that the node can no longer do the work that
 * these locks protect.
 */
int job_locks_break(Job *j, const char *node, struct storaged_error *err);
/* Breaks only the node's locks of a storage that has fenced it, and of that storage's volumes. */
int job_locks_break_storage(Job *j, const char *node, const char *storage, struct storaged_error *err);
/*
 * Breaks those cluster locks of a member that would block a failover, when that member's storaged does not respond.
 * That is safe because the holder checks before each step that it still has these locks.
 */
int job_locks_break_hung(Job *j, const char *node, struct storaged_error *err);
