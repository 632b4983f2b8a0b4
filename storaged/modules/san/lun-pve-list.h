/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lists this node's SAN LUNs in the format of Proxmox VE's GET /nodes/{node}/san/luns, for its clients and scripts. */
#include "core/core.h"

/* Lists the LUNs, and calls `fn` once with an array of rows. */
void luns_query_for_pve(Core *c, reply_fn fn, void *userdata);
