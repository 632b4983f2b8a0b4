/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Processors, memory and load of this machine. */
#include "core/core.h"

/* The release of Proxmox VE whose API we follow. Clients turn features off for older ones. */
#define PVE_RELEASE "9.1"
#define PVE_VERSION PVE_RELEASE ".0"

/* Replies at once, with the answer of GET /nodes/{node}/status. */
void machine_query(Core *c, reply_fn fn, void *userdata);
