/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Prepares the failover of guests that HA was not watching when their node was lost, as after the state `ignored`. HA's
 * copy of such a guest's definition dates from before that time. The node has meanwhile published the guest like any
 * other that is not under HA, so that record is the newer one. This concerns only the separate copies that 0.6.0 has
 * written or still needs (ha-state/definition.h).
 */
#include "modules/ha/manager/view.h"

/*
 * Updates HA's copy of the definition for each such guest that the decision takes from its node. Call it under HA_LOCK,
 * before the resources' records are written. If the manager dies in between, the next one repeats it.
 */
int job_ha_update_unwatched(Job *j, const HaView *v, const HaDecision *d, struct storaged_error *err);
