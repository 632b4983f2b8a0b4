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
/* Whether HA has proof that the node is off, or was reset because that storage can't fence it. Blocks. */
bool ha_has_reset(const Paths *p, const char *node, const char *storage);
/* Both checks, for the storage of a volume. Returns what node_check_gone() does. */
int job_check_gone_from(Job *j, const char *node, const char *volid, struct storaged_error *err);
