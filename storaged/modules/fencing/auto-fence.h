/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Without our HA: fences a lost node that guests wait for, and unfences it when it has rebooted. */
#include "core/job/background-task.h"

/*
 * For a node that keeps the others from using these storages. Does nothing unless it counts as gone, one of them can
 * fence, and it answers at none of its addresses: the guests of a node that has only lost Corosync must keep running.
 */
int job_fence_if_silent(Job *j, const char *node, const StrList *storages, struct storaged_error *err);

/* Fences the node that Proxmox VE's HA is about to recover, and ends both kinds of fences. */
extern const BackgroundTask auto_fence_background_task;
