/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `guest-claim` keeps in the daemon. */
#include "core/core.h"

typedef struct GuestClaimModuleState {
        json_object *lost_nodes; /* when each other node was last seen and observed (pve-ha.c) */
} GuestClaimModuleState;

GuestClaimModuleState *guest_claim_module_state(const Core *c);
