/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* This node's own record: it joins, returns, and shuts down. */
#include "modules/ha-state/store.h"

/* Fails unless the quorum is a majority of the nodes that are not confirmed off. Tells the guard how many that are. */
int job_ha_own_node_check_majority(Job *j, const HaStore *s, struct storaged_error *err);
/* ha_node_join() under the lock. Returns its result, or an error. */
int job_ha_node_join(Job *j, const char *node, const char *boot_id, unsigned watchdog_s, struct storaged_error *err);
/* Joins if `s` shows a need to. 1: the node may work on its guests by `s`; 0: not now. */
int job_ha_own_node_keep(Job *j, const HaStore *s, struct storaged_error *err);
/* Without quorum: reboots a paused node that could never join again. */
int job_ha_own_node_check_stranded(Job *j, struct storaged_error *err);
/* The guard forgets the guests that HA no longer manages, and gives the watchdog back after the last resource. */
int job_ha_own_node_prune(Job *j, const HaStore *s, struct storaged_error *err);
