/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Maintains this node's own HA record as the node joins, returns and shuts down. */
#include "modules/ha-state/store.h"

/*
 * Fails unless the quorum is a majority of all nodes, not counting those that are confirmed to be off. Also tells
 * storaged-guard the size of that majority.
 */
int job_ha_own_node_check_majority(Job *j, const HaStore *s, struct storaged_error *err);
/* Applies ha_node_join() to a node's record under HA_LOCK. Returns an enum ha_join, or an error. */
int job_ha_node_join(Job *j, const char *node, const char *boot_id, unsigned watchdog_s, struct storaged_error *err);
/*
 * Joins this node to HA if its record in `s` shows that it has to. Returns 1 if this node may act on the records in
 * `s`, else 0.
 */
int job_ha_own_node_keep(Job *j, const HaStore *s, struct storaged_error *err);
/* Reboots a paused node that could never join again. Call this while the node has no quorum. */
int job_ha_own_node_check_stranded(Job *j, struct storaged_error *err);
/* Makes the guard forget the guests that HA no longer manages, and give the watchdog back after the last resource. */
int job_ha_own_node_prune(Job *j, const HaStore *s, struct storaged_error *err);
