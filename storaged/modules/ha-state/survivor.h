/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Determines whether a lost node may still be running. The watchdog does not reset a node that is on standby, or whose
 * storages can fence it. Such a node may still run, however long it has been lost.
 */
#include "core/job/job.h"

/*
 * Returns -EBUSY if a node that node_check_gone() calls gone may still write to the storage, because the node waits to
 * be fenced there instead of resetting itself. This call blocks.
 */
int ha_check_no_survivor(const Paths *p, const char *node, const char *storage, struct storaged_error *err);
/* Whether a node with these volumes is paused when it loses the cluster, and not reset. */
bool ha_can_fence_all(const StrList *can_fence, const StrList *volumes);

enum ha_end { HA_END_UNKNOWN, HA_END_RESET, HA_END_OFF };

/*
 * Returns what HA knows for certain about how a lost node has stopped. `held` lists the volumes that the node held at
 * that time. This call blocks.
 */
enum ha_end ha_read_end(const Paths *p, const char *node, const StrList *held);
/* Runs node_check_gone() and ha_check_no_survivor() for a volume's storage. The result is as for node_check_gone(). */
int job_check_gone_from(Job *j, const char *node, const char *volid, struct storaged_error *err);
