/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `ha` keeps in each Core. Each comment names the file that owns the member. */
#include "core/module.h"

typedef struct HaModuleState {
        struct HaPresence *presence; /* presence.h; NULL: passive */
        struct HaAgent *agent;       /* agent.h */
} HaModuleState;

HaModuleState *ha_module_state(const Core *c);
