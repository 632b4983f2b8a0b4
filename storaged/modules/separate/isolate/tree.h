/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Declarations shared by the steps that turn a cluster member into a standalone node. */
#include "core/job/job.h"

#define DIR_UNDO_NODE "/var/lib/storaged/isolate" /* corosync.conf and authkey, for rejoining */

/* Archives the cluster directory on this node. */
int job_isolate_backup(Job *j, const char *node, struct storaged_error *err);
