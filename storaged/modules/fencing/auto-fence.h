/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Fences a lost node whose volumes guests are waiting for, and unfences the node when it is back. storaged's own HA
 * does that by itself.
 */
#include "core/job/background-task.h"

/*
 * Fences a node that keeps the others from using these storages. Does nothing unless the node counts as gone, one of
 * the storages can fence, and the node answers at none of its addresses: the guests of a node that has only lost
 * Corosync must keep running.
 */
int job_fence_if_silent(Job *j, const char *node, const StrList *storages, struct storaged_error *err);

/* Fences the node that Proxmox VE's HA is about to recover, and ends automatic fences. */
extern const BackgroundTask auto_fence_background_task;
/* The hook `fence_for_recovery`. */
int job_fence_for_recovery(Job *j, const char *node, const StrList *storages, struct storaged_error *err);
/* The hook `fence_before_takeover`. */
void job_fence_before_takeover(Job *j, const char *node, const char *storage);
