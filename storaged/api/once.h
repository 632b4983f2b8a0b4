/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Requests of the daemon to itself. */
#include "core/nodes/everywhere.h"

/* The router_fn of everywhere.h. A module may also call it with a target that is not below /nodes. */
void api_route_internal(Core *c, const EverywhereCall *call, const char *target, reply_fn fn, void *userdata);
