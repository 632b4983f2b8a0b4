/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Conflicts between a guest that is about to start and those of other nodes, where no lease shows them. */
#include "modules/guest/inventory.h"

/* -EBUSY with the other guest. What can't be found out refuses nothing: the guest may have nothing to do with storaged.
 */
int job_conflicts_check(Job *j, const Guest *g, bool is_arriving, struct storaged_error *err);
