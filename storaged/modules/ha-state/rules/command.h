/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The administrators' commands that change HA's records. These functions do no I/O.
 *
 * Each command either fails with a reason, or returns an HaDecision that has changed records but no actions. Any node
 * may write that decision in the same way as the manager (decide.h). `ret` must start zeroed, and always needs
 * ha_decision_deinit().
 */
#include "modules/ha-state/rules/decide.h"

/*
 * Requests a migration, or without `is_live` a relocation. Resources that a rule keeps together with this resource move
 * too, unless they are disabled.
 */
int ha_command_move(const HaCluster *c, int resource, int node, bool is_live, HaDecision *ret,
                    struct storaged_error *err);
/* Records the timeout for a stop. Afterwards the caller requests `stopped`, unless the resource is disabled. */
int ha_command_stop(const HaCluster *c, int resource, unsigned timeout_s, HaDecision *ret, struct storaged_error *err);
/* Begins or ends the maintenance of a node. */
int ha_command_maintenance(const HaCluster *c, int node, bool is_on, HaDecision *ret, struct storaged_error *err);
/*
 * Records an administrator's confirmation that the node is off, which proves that its guests neither run nor write.
 * This also ends the wait for a node that has shut down.
 */
int ha_command_confirm_off(const HaCluster *c, int node, HaDecision *ret, struct storaged_error *err);
/* Checks whether disarm-ha or arm-ha may write the new mode. Returns 0 or -EBUSY. */
int ha_command_check_mode(enum ha_mode present, enum ha_mode wanted, struct storaged_error *err);
