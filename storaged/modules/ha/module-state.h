/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `ha` keeps in each Core. Each comment names the file that owns the member. */
#include "core/module.h"

typedef struct HaModuleState {
        struct HaPresence *presence; /* the heartbeats (presence.h), or NULL while HA is not used */
        struct HaAgent *agent;       /* this node's agent (agent.h) */
} HaModuleState;

HaModuleState *ha_module_state(const Core *c);
