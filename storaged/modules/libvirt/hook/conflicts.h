/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Detects conflicts between a guest that is about to start and the guests of other nodes, in the cases that leases
 * don't cover.
 */
#include "modules/guest/inventory.h"

/*
 * Fails with -EBUSY and names the other guest if there is a conflict. A check that can't be completed does not refuse
 * the start, because the guest may not use storaged at all.
 */
int job_conflicts_check(Job *j, const Guest *g, bool is_arriving, struct storaged_error *err);
