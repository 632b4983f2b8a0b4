/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A node survives the loss of the cluster if it is on standby, or if its storages can fence it. Then time proves
 * nothing. */
#include "core/job/job.h"

/*
 * For a node that node_check_gone() calls gone: -EBUSY if it may still write to the storage, because it waits to be
 * fenced there instead of resetting itself. Blocks.
 */
int ha_check_no_survivor(const Paths *p, const char *node, const char *storage, struct storaged_error *err);
/* Whether a node with these volumes is paused when it loses the cluster, and not reset. */
bool ha_can_fence_all(const StrList *can_fence, const StrList *volumes);

enum ha_end { HA_END_UNKNOWN, HA_END_RESET, HA_END_OFF };

/* What HA has proved about a lost node. `held`: its volumes when it was lost. Blocks. */
enum ha_end ha_read_end(const Paths *p, const char *node, const StrList *held);
/* Both checks, for the storage of a volume. Returns what node_check_gone() does. */
int job_check_gone_from(Job *j, const char *node, const char *volid, struct storaged_error *err);
