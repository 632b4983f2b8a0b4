/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `guest` keeps in each Core. Each comment names the file that owns the member. */
#include "base/str.h"
#include "core/module.h"

typedef struct GuestModuleState {
        struct GuestAgents *agents; /* the helper processes (agent.h); NULL until the first call */
        struct GuestCache *guests;  /* the cached configuration files (inventory.h); NULL until the first call */
        sd_event_source *definitions_watch; /* watches libvirt's definitions for changes (domain/definitions.c) */
        int publish_error;                  /* why the list of guests does not fit, or 0 (domain/definitions.c) */
} GuestModuleState;

GuestModuleState *guest_module_state(const Core *c);
