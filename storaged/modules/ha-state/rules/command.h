/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The commands that change records. Each is refused at once, with the reason, or gives a decision without actions. Any
 * node writes that as the manager would (decide.h). `ret` starts zeroed, and always needs ha_decision_deinit(). Pure.
 */
#include "modules/ha-state/rules/decide.h"

/* migrate, or relocate if not `is_live`. Those to keep together with it go along, unless they are disabled. */
int ha_command_move(const HaCluster *c, int resource, int node, bool is_live, HaDecision *ret,
                    struct storaged_error *err);
/* stop with a timeout. Afterwards the caller requests `stopped`, unless the resource is disabled. */
int ha_command_stop(const HaCluster *c, int resource, unsigned timeout_s, HaDecision *ret, struct storaged_error *err);
/* node-maintenance */
int ha_command_maintenance(const HaCluster *c, int node, bool is_on, HaDecision *ret, struct storaged_error *err);
/* confirm-off: the administrator's word is both proofs. It also ends the wait for a node that has shut down. */
int ha_command_confirm_off(const HaCluster *c, int node, HaDecision *ret, struct storaged_error *err);
/* disarm-ha and arm-ha: whether the caller may write the new mode. 0 or -EBUSY. */
int ha_command_check_mode(enum ha_mode present, enum ha_mode wanted, struct storaged_error *err);
