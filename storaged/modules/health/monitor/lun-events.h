/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Publishes an event for each LUN of this node that has appeared, changed or gone. */
#include "wire/json.h"

typedef struct Monitor Monitor;

/* Compares the array of LUNs from a new inventory with the previous one. */
void lun_events_update(Monitor *m, json_object *luns);
