/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Raises an alarm when an array warns that the pool of a thin LUN is nearly full. */
#include "core/problem/problem.h"
#include "wire/protocol/uevent.h"

/* Records the event if it is such a warning. `inventory` is the last list of LUNs, or NULL. */
void array_space_note_event(Core *c, json_object *inventory, const Uevent *e);
void problems_of_array_space(Problems *list);
