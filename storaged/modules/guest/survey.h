/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A cheap list of this node's guests, for a check that is repeated all the time and nearly always finds nothing. */
#include "modules/guest/inventory.h"

/*
 * Like job_inventory_here() with INVENTORY_VISIBLE. Each guest has its current state and its image files, but its disks
 * on block devices may be missing. So never use the result to decide whether a volume is in use. Defined in local.c.
 */
int job_survey_guests(Job *j, Inventory *ret, struct storaged_error *err);
