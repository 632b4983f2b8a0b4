/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/core.h"

/* Rewrites the leases of local volumes that this node has taken under another host name. Call it at the start. */
void renamed_node_take_leases(const Core *c);
